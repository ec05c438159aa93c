/* `gc status`, `gc undo` and `gc purge`: what was run on a folder, taking it
 * back, and emptying the trash. No daemon is needed: all of it is in
 * `.holdfast` beside the jobs' folders (maintenance/sweep/work_dir.h), or for buckets in
 * --state-dir on the machine that ran it.
 *
 *   $ holdfast gc status --folder /checkpoints
 *   ID                      STATE   CREATED                FILES   BYTES     HOW     FOLDER
 *   20261121T081700Z-1f2e   done    2026-11-21T08:17:00Z   12      3.4 GiB   trash   … */
#include "cli/checkpoints/gc.h"
#include "cli/common/list.h"
#include "cli/common/output.h"
#include "cli/common/settings.h"
#include "maintenance/sweep/history.h"

#include <inttypes.h>
#include <string.h>

/* How long files stay in the trash without --older-than: 7 days. */
enum { PURGE_MS = 7 * 24 * 3600 * 1000 };

/* Opens the store of the folder that is named. NULL: it failed.
 *
 * The store is found as for a job: beside the job's folder. --job-folder names
 * such a folder. --folder and --ha-folder name the one that has the store in
 * it, so a job "x" is appended to them. */
static struct hf_gc_target *store_of(struct hf_cli *cli, struct hf_error *err)
{
    const char *job = cli->opt.job_folder;
    const char *ha = cli->opt.ha_folder;
    const char *folder = ha != NULL ? ha : cli->opt.folder;
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_gc_target *target = hf_gc_target_new();
    enum hf_status status = HF_OK;

    if (target == NULL) {
        hf_error_set(err, HF_NO_MEMORY, "no memory");
        return NULL;
    }
    if ((folder == NULL) == (job == NULL))
        status = hf_error_set(err, HF_INVALID,
                              "give --job-folder, or --folder with the folder that the jobs' are "
                              "in, or --ha-folder");
    if (status == HF_OK)
        status =
            hf_gc_path(uri, err, "%s%s", folder != NULL ? folder : job, folder != NULL ? "/x" : "");
    if (status == HF_OK)
        status = hf_gc_add_root(cli, target, uri, err);
    if (status == HF_OK)
        status = hf_gc_target_ready(target, err);
    if (status == HF_OK)
        return target;
    hf_gc_target_free(target);
    err->status = status;
    return NULL;
}

/* Moves the files of one plan back. A file whose name is in use stays in the
 * trash, and the exit code says so; the others are back. */
int hf_gc_undo(struct hf_cli *cli)
{
    struct hf_error err = {0};
    const char *id = cli->arg_count == 2 ? cli->args[1] : "";
    uint64_t back = 0;
    uint64_t taken = 0;
    bool dry = cli->opt.dry_run;
    enum hf_status status = HF_OK;
    struct hf_gc_target *target = store_of(cli, &err);

    if (target == NULL)
        return hf_cli_fail(&err);
    struct hf_gc_store *store = &target->store;
    if (!hf_gc_store_id_is_valid(id))
        status = hf_error_set(&err, HF_INVALID, "gc undo ID: `holdfast gc status` tells the ids");
    if (status == HF_OK)
        status = hf_gc_history_check(store, id, &err);
    if (status == HF_OK)
        status = hf_gc_store_open(store, &err);
    if (status == HF_OK)
        status = hf_gc_history_undo(store, id, dry, &back, &taken, &err);
    hf_gc_target_free(target);
    if (status != HF_OK)
        return hf_cli_end(status, &err);
    hf_cli_print(cli->out, "%" PRIu64 " file(s) %s back\n", back, dry ? "would come" : "are");
    if (taken == 0)
        return 0;
    return hf_cli_refuse(
        HF_EXISTS, "%" PRIu64 " file(s) stay in the trash: something else has their name", taken);
}

static enum hf_status on_status(void *arg, const struct hf_gc_history *plan)
{
    json_array_append_new(
        arg, json_pack("{s:s, s:s, s:s, s:I, s:I, s:b, s:s}", "id", plan->id, "state", plan->state,
                       "created", plan->created, "files", (json_int_t)plan->files, "bytes",
                       (json_int_t)plan->bytes, "trash", plan->trash, "folder",
                       plan->root_count > 0 ? plan->roots[0] : "-"));
    return HF_OK;
}

static const char *how_cell(const json_t *plan, char *out)
{
    (void)out;
    return json_is_true(json_object_get(plan, "trash")) ? "trash" : "deleted";
}

/* Without a folder the daemon's own collection is meant. */
int hf_gc_status(struct hf_cli *cli)
{
    static const struct hf_cli_list plans = {
        .name = {.key = "id"},
        .spare = "HOW,CREATED",
        .columns = {{"ID", .key = "id"},
                    {"STATE", .key = "state"},
                    {"CREATED", .key = "created"},
                    {"FILES", .key = "files", HF_CLI_NUMBER},
                    {"BYTES", .key = "bytes", HF_CLI_BYTES},
                    {"HOW", .cell = how_cell},
                    {"FOLDER", .key = "folder"}},
    };
    struct hf_error err = {0};

    if (cli->opt.folder == NULL && cli->opt.job_folder == NULL && cli->opt.ha_folder == NULL)
        return hf_gc_daemon_status(cli);
    struct hf_gc_target *target = store_of(cli, &err);
    if (target == NULL)
        return hf_cli_fail(&err);
    json_auto_t *list = json_array();
    enum hf_status status = hf_gc_history_list(&target->store, HF_GC_SUMS, on_status, list, &err);
    hf_gc_target_free(target);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    return hf_cli_list_print(cli, &plans, json_pack("{s:O}", "plans", list), "plans",
                             "nothing was collected in that folder, or its record is gone");
}

/* Deletes what has been in the trash for longer than --older-than (7 days).
 * This cannot be undone, so it asks before anything is opened. */
int hf_gc_purge(struct hf_cli *cli)
{
    struct hf_error err = {0};
    bool dry = cli->opt.dry_run;
    struct hf_gc_purge purge = {.now_ms = hf_clock_wall_ms(),
                                .older_ms = hf_cli_number_or(cli->opt.older_than, PURGE_MS),
                                .look_only = dry};

    if (!dry && !hf_cli_ask(cli, "Empty the trash for good?"))
        return hf_status_exit(HF_INVALID);
    struct hf_gc_target *target = store_of(cli, &err);
    if (target == NULL)
        return hf_cli_fail(&err);
    enum hf_status status = hf_gc_store_open(&target->store, &err);
    if (status == HF_OK)
        status = hf_gc_history_purge(&target->store, &purge, &err);
    hf_gc_target_free(target);
    if (status != HF_OK)
        return hf_cli_end(status, &err);
    hf_cli_print(cli->out, "%" PRIu64 " file(s) of %" PRIu64 " plan(s) %s\n", purge.files,
                 purge.plans, dry ? "would go" : "are gone");
    return 0;
}
