#include "cli/checkpoints/file_removal.h"

#include "base/text.h"
#include "base/uri.h"
#include "cli/common/list.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "maintenance/executor/local_place.h"
#include "maintenance/sweep/target.h"
#include "maintenance/usage/report.h"

#include <string.h>

void hf_cli_file_sets_json(const struct hf_file_sets *sets, json_t *list)
{
    for (size_t i = 0; i < sets->count; i++) {
        const struct hf_file_set *set = sets->at[i];
        const bool keeps = set->why.status != HF_OK;
        if (set->count > 0 || keeps)
            json_array_append_new(
                list,
                json_pack("{s:s, s:s?, s:o, s:I, s:I, s:o?}", "kind", set->kind, "job",
                          hf_text_or(set->job, NULL), "directory", hf_survey_text_json(set->uri),
                          "files", (json_int_t)set->count, "bytes", (json_int_t)set->bytes, "kept",
                          keeps ? hf_survey_text_json(set->why.text) : NULL));
    }
}

void hf_cli_file_sets_print(struct hf_cli *cli, const json_t *list)
{
    static const struct hf_cli_list columns = {
        .columns = {{"TO THE TRASH", .key = "kind"},
                    {"FILES", .key = "files", HF_CLI_NUMBER},
                    {"SIZE", .key = "bytes", HF_CLI_BYTES},
                    {"DIRECTORY", .key = "directory"}},
    };
    json_auto_t *moved = json_array();
    json_t *set;
    size_t i;

    json_array_foreach(list, i, set)
    {
        if (hf_json_int(set, "files") > 0)
            json_array_append(moved, set);
    }
    if (json_array_size(moved) > 0) {
        struct hf_cli_table *table = hf_cli_list_table(cli, &columns, moved);
        hf_cli_table_print(table, cli->out);
        hf_cli_table_free(table);
    }
    json_array_foreach(list, i, set)
    {
        if (hf_cli_text(set, "kept", NULL) != NULL)
            hf_cli_print(cli->out, "kept: %s%s in %s: %s\n",
                         hf_json_int(set, "files") > 0 ? "some files of the " : "",
                         hf_json_text(set, "kind"), hf_json_text(set, "directory"),
                         hf_json_text(set, "kept"));
    }
    fflush(cli->out);
}

enum hf_status hf_cli_file_sets_check(const struct hf_file_sets *sets, struct hf_error *err)
{
    for (size_t i = 0; i < sets->count; i++) {
        const struct hf_file_set *set = sets->at[i];
        if (set->why.status == HF_UNAVAILABLE)
            return hf_error_set(err, HF_UNAVAILABLE, "the %s in %.150s are kept: %.330s", set->kind,
                                set->uri, set->why.text);
    }
    return HF_OK;
}

struct hf_cli hf_cli_for_mirror(const struct hf_cli *cli)
{
    struct hf_cli copy = *cli;

    if (cli->opt.to_config != NULL) {
        copy.opt.config = cli->opt.to_config;
        copy.opt.flink_conf = NULL;
        copy.flink_access = NULL;
    }
    return copy;
}

enum hf_status hf_cli_audit_open(const struct hf_cli *cli, const char *home,
                                 struct hf_gc_store *audit, struct hf_executor_run *run,
                                 struct hf_error *err)
{
    char state_dir[HF_GC_FILES_PATH_MAX];
    char inside[HF_GC_FILES_PATH_MAX];
    char place[HF_GC_FILES_PATH_MAX];

    if (!hf_uri_is_remote(home) || run->audit != NULL)
        return HF_OK;
    enum hf_status status = hf_cli_state_dir(cli, state_dir, err);
    if (status == HF_OK)
        status = hf_gc_path_in(inside, err, home, "x");
    if (status == HF_OK)
        status = hf_gc_target_place(inside, state_dir, place, err);
    if (status != HF_OK)
        return status;
    hf_gc_store_init(audit, place);
    run->audit = audit;
    return hf_gc_store_open(audit, err);
}
