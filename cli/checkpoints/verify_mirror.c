#include "cli/checkpoints/verify_mirror.h"

#include "base/text.h"
#include "cli/common/output.h"
#include "cli/common/space.h"
#include "maintenance/mirror/layout.h"
#include "maintenance/mirror/series.h"
#include "maintenance/storage/concurrent.h"

#include <string.h>

/* A running mirror can expire a restore point while it is verified. */
enum { ROUNDS_MAX = 3 };

struct checking {
    struct hf_files_by_uri *places;
    struct hf_verifier *verifier;
    const json_t *uris;
    /* An object for each URI. */
    json_t *jobs;
    /* The worst verdict, and its first reason. */
    enum hf_restorability verdict;
    struct hf_error reason;
};

static void add_verdict(struct checking *c, enum hf_restorability verdict, const char *reason)
{
    if (verdict == HF_RESTORABLE || verdict == c->verdict || c->verdict == HF_NOT_RESTORABLE)
        return;
    c->verdict = verdict;
    hf_error_set(&c->reason, verdict == HF_NOT_RESTORABLE ? HF_CORRUPT : HF_UNAVAILABLE, "%s",
                 reason);
}

/* Writes the URI of the newest restore point, or "", and describes it in `job`. */
static enum hf_status find_newest(const struct checking *c, const char *uri, json_t *job,
                                  char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    struct hf_mirror_series series;
    enum hf_status status = hf_mirror_series_read(&series, c->places, uri, err);

    out[0] = '\0';
    for (size_t i = 0; status == HF_OK && i < series.point_count; i++) {
        const struct hf_mirror_point *point = &series.points[i];
        const json_t *names = json_object_get(point->record, "job");
        if (names != NULL)
            json_object_update_new(job, json_pack("{s:s, s:s}", "id", hf_json_text(names, "id"),
                                                  "cluster", hf_json_text(names, "cluster")));
        if (point->is_visible)
            status = hf_gc_path_in(out, err, uri, point->name);
    }
    hf_mirror_series_release(&series);
    return status;
}

static enum hf_status series_task(void *arg, size_t index, struct hf_error *err)
{
    struct checking *c = arg;
    const char *uri = json_string_value(json_array_get(c->uris, index));
    json_t *job = json_array_get(c->jobs, index);
    struct hf_verification v = {.verdict = HF_NOT_RESTORABLE};
    char point[HF_GC_FILES_PATH_MAX] = "";
    char newest[HF_GC_FILES_PATH_MAX];

    hf_error_set(&v.reason, HF_CORRUPT, "%.300s has no restore point", uri);
    for (int round = 0; round < ROUNDS_MAX && v.verdict == HF_NOT_RESTORABLE; round++) {
        if (find_newest(c, uri, job, newest, err) != HF_OK) {
            v.verdict = HF_NOT_CHECKED;
            hf_error_set(&v.reason, HF_UNAVAILABLE, "%s", err->text);
        } else if (newest[0] != '\0' && strcmp(newest, point) != 0) {
            memcpy(point, newest, sizeof point);
            hf_verification_release(&v);
            hf_verify_checkpoint(c->verifier, point, &v);
        } else {
            break;
        }
    }
    json_object_set_new(job, "directory", json_string(uri));
    json_object_update_new(
        job, json_pack("{s:s?, s:o?}", "path", hf_text_or(point, NULL), "checkpoint",
                       v.has_checkpoint_id ? json_integer((json_int_t)v.checkpoint_id) : NULL));
    hf_verification_to_json(&v, job);
    add_verdict(c, v.verdict, v.reason.text);
    hf_verification_release(&v);
    return HF_OK;
}

static void print_text(const struct hf_cli *cli, const struct checking *c, const char *uri)
{
    const json_t *job;
    size_t i;

    json_array_foreach(c->jobs, i, job)
    {
        const char *reason = hf_json_text(job, "reason");
        hf_cli_print(cli->out, "%s: %s%s%s\n",
                     hf_text_or(hf_json_text(job, "path"), hf_json_text(job, "directory")),
                     hf_json_text(job, "verdict"), reason[0] != '\0' ? ": " : "", reason);
    }
    if (c->verdict == HF_NOT_RESTORABLE)
        hf_cli_print(
            cli->out, "note: `holdfast checkpoints restore-advice %s` finds older restore points\n",
            hf_cli_trash_arguments(cli, "folder", uri, (char[HF_CLI_TRASH_ARGUMENTS_SIZE]){0}));
    hf_cli_print(cli->out, "the newest restore points of %zu job(s): %s\n",
                 json_array_size(c->jobs), hf_restorability_name(c->verdict));
}

bool hf_cli_verify_mirror(struct hf_cli *cli, struct hf_files_by_uri *places,
                          struct hf_verifier *verifier, const char *uri, int *out_code)
{
    json_auto_t *uris = json_array();
    json_auto_t *jobs = json_array();
    struct checking c = {.places = places, .verifier = verifier, .uris = uris, .jobs = jobs};
    struct hf_error err = {0};

    enum hf_status status = hf_mirror_list_series(places, uri, uris, &err);
    if (json_array_size(uris) == 0)
        return false;
    for (size_t i = 0; i < json_array_size(uris); i++)
        json_array_append_new(jobs, json_pack("{s:s, s:s}", "id", "", "cluster", ""));
    (void)!hf_concurrent_each_limited(json_array_size(jobs), HF_VERIFY_CONCURRENT_MAX, series_task,
                                      &c, NULL);
    if (status != HF_OK) {
        hf_cli_warn("a part of the mirror was not searched: %s", err.text);
        add_verdict(&c, HF_NOT_CHECKED, err.text);
    }
    *out_code = 0;
    if (cli->output == HF_CLI_JSON)
        *out_code = hf_cli_end_json(
            cli,
            json_pack("{s:s, s:s, s:O, s:s, s:s}", "folder", uri, "type", "mirror", "jobs", jobs,
                      "verdict", hf_restorability_name(c.verdict), "reason", c.reason.text));
    else
        print_text(cli, &c, uri);
    if (*out_code == 0)
        *out_code = hf_status_exit(c.reason.status);
    return true;
}
