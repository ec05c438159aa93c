/* `holdfast checkpoints copy`: the command line of maintenance/copy/copy.h. */
#include "cli/checkpoints/checkpoint.h"
#include "cli/checkpoints/copy_access.h"
#include "cli/common/confirm.h"
#include "cli/common/ha_sources.h"
#include "cli/common/output.h"
#include "cli/common/roots.h"
#include "maintenance/copy/copy.h"

#include <unistd.h>

enum { LOG_PERIOD_MS = 30 * 1000 };

struct progress {
    struct hf_cli_progress line;
    const struct hf_copy *copy;
    bool is_quiet;
    uint64_t logged_ms;
};

/* A copy can take hours, so a log gets a line now and then too. */
static void on_progress(void *arg, uint64_t bytes)
{
    struct progress *p = arg;
    const uint64_t total = bytes > p->copy->bytes ? bytes : p->copy->bytes;
    char texts[2][32];

    if (p->is_quiet)
        return;
    hf_cli_progress(&p->line, bytes >> 20, total >> 20);
    if (hf_clock_now_ms() - p->logged_ms < LOG_PERIOD_MS || isatty(STDERR_FILENO))
        return;
    p->logged_ms = hf_clock_now_ms();
    hf_cli_print(stderr, "Copied %s of %s\n", hf_cli_bytes((json_int_t)bytes, texts[0]),
                 hf_cli_bytes((json_int_t)total, texts[1]));
}

static int print_json(struct hf_cli *cli, const struct hf_copy *c)
{
    return hf_cli_end_json(
        cli, json_pack("{s:s, s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:b, s:s?}", "from", c->from, "to",
                       c->to, "id", (json_int_t)c->checkpoint_id, "files", (json_int_t)c->count,
                       "bytes", (json_int_t)c->bytes, "files_already_copied",
                       (json_int_t)c->count_there, "files_found_beside", (json_int_t)c->count_moved,
                       "paths_corrected", (json_int_t)c->count_corrected, "dry_run",
                       cli->opt.dry_run, "verdict", cli->opt.dry_run ? NULL : "restorable"));
}

static int fail(enum hf_status status, struct hf_error *err)
{
    int code = hf_cli_end(status, err);

    if (status == HF_GONE)
        hf_cli_print(stderr,
                     "A running job deletes a checkpoint when newer ones replace it. Copy a "
                     "savepoint instead, stop the job, or raise "
                     "execution.checkpointing.num-retained.\n");
    return code;
}

static int fail_unfinished(const struct hf_copy *c, enum hf_status status, struct hf_error *err)
{
    int code = fail(status, err);

    if (c->has_marker)
        hf_cli_print(stderr, "%s holds an unfinished copy of %s. %s\n", c->to, c->from,
                     status == HF_GONE
                         ? "Delete that directory."
                         : "To resume, copy from the same source again; otherwise delete the "
                           "directory.");
    return code;
}

static int carry_out(struct hf_cli *cli, struct hf_copy *c)
{
    char moved[160];
    char bytes[32];
    const struct hf_cli_change change = {.action = "Create",
                                         .count = c->count - c->count_there + !c->has_metadata,
                                         .unit = "file",
                                         .bytes = c->bytes - c->bytes_there,
                                         .scope = c->to,
                                         .warnings = {c->count_moved > 0 ? moved : NULL}};
    struct progress progress = {{.what = "Copying MiB"}, c, cli->opt.quiet, hf_clock_now_ms()};
    struct hf_error err = {0};
    int code;

    snprintf(moved, sizeof moved,
             "the source was moved or replicated: %zu file(s) are read from beside it, not from "
             "the paths in its _metadata",
             c->count_moved);
    if (c->count_there > 0 && !cli->opt.quiet)
        hf_cli_print(stderr, "%zu of %zu file(s) were copied earlier.\n", c->count_there, c->count);
    if (c->count_corrected > 0 && !cli->opt.quiet)
        hf_cli_print(stderr,
                     "The source's _metadata has wrong paths for %zu file(s) (FLINK-39964). The "
                     "copy gets the right ones.\n",
                     c->count_corrected);
    if (!hf_cli_confirm(cli, &change, &code))
        return code == 0 && cli->output == HF_CLI_JSON ? print_json(cli, c) : code;
    enum hf_status status =
        hf_copy_run(c, &(struct hf_copy_progress){on_progress, &progress}, &err);
    hf_cli_progress_end(&progress.line);
    if (status != HF_OK)
        return fail_unfinished(c, status, &err);
    if (c->leftover.status != HF_OK)
        hf_cli_warn("%s. The copy is complete; repeat the command to delete that file",
                    c->leftover.text);
    if (cli->output == HF_CLI_JSON)
        return print_json(cli, c);
    hf_cli_print(cli->out, "Copied %s: %zu state file(s), %s\n%s is restorable\n", c->from,
                 c->count, hf_cli_bytes((json_int_t)c->bytes, bytes), c->to);
    return 0;
}

static int run_copy(struct hf_cli *cli)
{
    const char *target = cli->args[--cli->arg_count];
    char from[HF_GC_FILES_PATH_MAX];
    char to[HF_GC_FILES_PATH_MAX];
    char object[HF_GC_FILES_PATH_MAX];
    const struct hf_roots_loader roots = hf_cli_roots_loader(cli);
    const struct hf_object_sources objects = {object, &roots};
    struct hf_copy_access access = {0};
    struct hf_copy copy = {0};
    struct hf_error err = {0};

    cli->args[cli->arg_count] = NULL; /* the others name the source */
    enum hf_status status = hf_copy_take_target(target, to, &err);
    if (status == HF_OK && hf_ha_sources_given(cli) && !hf_cli_checkpoint_is_path(cli))
        status = hf_error_set(&err, HF_INVALID,
                              "CLUSTER is a cluster of the daemon; with Kubernetes HA or ZooKeeper "
                              "HA, specify the checkpoint's directory");
    if (status == HF_OK)
        status = hf_cli_checkpoint_to_read(cli, from, object, &err);
    if (status == HF_OK)
        status = hf_copy_access_open(cli, from, to, &access, &err);
    struct hf_files_by_uri target_places = {.config = access.target};
    if (status == HF_OK)
        status = hf_copy_plan(&copy, &access.evidence.storages, &target_places, from, &objects, to,
                              &err);
    int code = status == HF_OK ? carry_out(cli, &copy) : fail(status, &err);
    hf_copy_release(&copy);
    hf_files_by_uri_release(&target_places);
    hf_copy_access_release(&access);
    return code;
}

const struct hf_cli_command hf_command_checkpoints_copy = {
    .name = "checkpoints copy",
    .args = HF_CLI_CHECKPOINT_ARGS " TO",
    .summary = "Copy a checkpoint or savepoint with all its files to another location",
    .description =
        "DIR is the path or URI of a checkpoint or savepoint. Without ID, the job's latest "
        "checkpoint is copied. TO is an empty or new directory on any storage, and becomes the "
        "restore path. It is written into _metadata, so specify it as Flink will access it. The "
        "copy is verified. To resume an interrupted copy, run the command again. An HA source is "
        "read only if _metadata has wrong paths (FLINK-39964), to find the right ones.",
    .run = run_copy,
    .options = HF_CLI_CHECKPOINT_OPTIONS HF_CLI_HA_SOURCE "holdfast all-namespaces to-config",
    .outputs = "json",
    .changes = true,
    .has_ha_source = true,
    .rules = {HF_CLI_HA_SOURCE_RULES, HF_COPY_ACCESS_RULE},
    .examples = {{"checkpoints copy /checkpoints/JOB_ID/chk-16 s3://backups/orders-16",
                  "Copy a checkpoint to a bucket"},
                 {"checkpoints copy flink/orders /backups/orders",
                  "Copy the latest checkpoint of the cluster's job"}},
    .exits = {{4, "the source does not exist, or was deleted during the copy"},
              {5, "TO contains something other than this copy"},
              {8, "a storage failed, or the source could not be checked"},
              {10, "the source is not restorable"}},
};
