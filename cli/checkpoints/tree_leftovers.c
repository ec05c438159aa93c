#include "cli/checkpoints/tree_leftovers.h"

#include "cli/checkpoints/gc_plan.h"

#include <string.h>

enum { DAY_MS = 24 * 3600 * 1000 };

static enum hf_status on_judged(void *reasons, size_t root, const struct hf_gc_entry *entry,
                                enum hf_gc_reason reason)
{
    (void)root;
    if (hf_gc_reason_verdict(reason) == HF_GC_DELETE)
        json_object_set_new_nocheck(reasons, entry->path, json_integer(reason));
    return HF_OK;
}

/* Flink writes a file before its HA metadata references it, so only --min-age can lower the age. */
static enum hf_status judge_storage_dir(const struct hf_cli *cli, const char *uri, json_t *reasons,
                                        struct hf_error *err)
{
    const struct hf_gc_scope scope = {.ha_folder = uri};
    struct hf_cli for_directory = *cli;
    struct hf_gc_cli_plan p;

    for_directory.arg_count = 0;
    for_directory.opt.ha_folder = uri;
    for_directory.opt.min_age =
        (struct hf_cli_number){true, hf_cli_number_or(cli->opt.min_age, DAY_MS)};
    if (!hf_gc_cli_plan_find(&p, &for_directory, &scope, err))
        return err->status;
    p.plan.marked = NULL;
    p.plan.judged = on_judged;
    p.plan.arg = reasons;
    enum hf_status status = hf_gc_planning_make(&p.plan, err);
    if (status == HF_OK)
        hf_gc_warn_of_fallbacks(&p);
    hf_gc_cli_plan_release(&p);
    return status;
}

void hf_tree_leftovers_judge(void *leftovers, const struct hf_survey *survey,
                             const struct hf_survey_directory *directory,
                             const struct hf_gc_entry *entry, enum hf_gc_reason *reason)
{
    struct hf_tree_leftovers *l = leftovers;
    char uri[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error err = {0};

    if (directory->path[0] == '\0' || l->failure.status != HF_OK)
        return;
    char *slash = strrchr(hf_survey_uri(survey, directory, uri), '/');
    if (slash == NULL || hf_gc_path_in(path, NULL, slash + 1, entry->path) != HF_OK)
        return;
    *slash = '\0';
    if (l->reasons == NULL)
        l->reasons = json_object();
    json_t *reasons = json_object_get(l->reasons, uri);
    if (reasons == NULL) {
        reasons = json_object();
        json_object_set_new_nocheck(l->reasons, uri, reasons);
        enum hf_status status = judge_storage_dir(l->cli, uri, reasons, &err);
        if (status != HF_OK)
            hf_error_set(&l->failure, status, "HA files in %.200s: %.400s", uri, err.text);
    }
    const json_t *found = json_object_get(reasons, path);
    if (found != NULL)
        *reason = (enum hf_gc_reason)json_integer_value(found);
}
