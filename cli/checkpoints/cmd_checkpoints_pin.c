/* `holdfast checkpoints pin` and `unpin`. */
#include "cli/checkpoints/checkpoint.h"
#include "cli/common/confirm.h"
#include "cli/common/output.h"
#include "maintenance/executor/pins.h"

#include <inttypes.h>

static int change_pin(struct hf_cli *cli, struct hf_cli_checkpoint *c, bool set)
{
    const struct hf_cli_change change = {
        .action = set ? "Pin" : "Unpin", .count = 1, .unit = "checkpoint", .scope = c->uri};
    char path[HF_GC_FILES_PATH_MAX];
    char metadata[HF_GC_FILES_PATH_MAX + 16];
    struct hf_gc_store *store = &c->target->store;
    struct hf_gc_entry entry;
    struct hf_error err = {0};
    int code;

    enum hf_status status = hf_cli_checkpoint_job_folder(c, path, &err);
    snprintf(metadata, sizeof metadata, "%s/_metadata", c->folder);
    /* A pin can outlive its checkpoint. */
    if (status == HF_OK && (set || !hf_cli_checkpoint_is_pinned(c)))
        status = c->files->ops->stat(c->files, metadata, &entry, &err);
    if (status == HF_OK && !hf_cli_confirm(cli, &change, &code))
        return code;
    if (status == HF_OK)
        status = hf_gc_store_open(store, &err);
    if (status == HF_OK)
        status = (set ? hf_pin_set : hf_pin_remove)(store, path, c->id, &err);
    if (status != HF_OK)
        return hf_cli_end(status, &err);
    if (cli->output == HF_CLI_TABLE || cli->output == HF_CLI_WIDE)
        hf_cli_print(cli->out, "chk-%" PRIu64 " is %s\n", c->id,
                     set ? "pinned; Holdfast keeps it until it is unpinned" : "no longer pinned");
    return 0;
}

static int pin(struct hf_cli *cli, struct hf_cli_checkpoint *c)
{
    return change_pin(cli, c, true);
}

static int unpin(struct hf_cli *cli, struct hf_cli_checkpoint *c)
{
    return change_pin(cli, c, false);
}

static int run_pin(struct hf_cli *cli)
{
    return hf_cli_checkpoint_run(cli, pin);
}

static int run_unpin(struct hf_cli *cli)
{
    return hf_cli_checkpoint_run(cli, unpin);
}

const struct hf_cli_command hf_command_checkpoints_pin = {
    .name = "checkpoints pin",
    .args = HF_CLI_CHECKPOINT_ARGS,
    .summary = "Protect a checkpoint from deletion by Holdfast",
    .description =
        "Specify the checkpoint's directory, or CLUSTER JOB ID. Flink ignores pins: a running job "
        "still deletes its own subsumed checkpoints.",
    .run = run_pin,
    .options = HF_CLI_CHECKPOINT_OPTIONS "state-dir",
    .changes = true,
    .rules = {{"quiet", .help = "print nothing"}},
    .examples = {{"checkpoints pin /checkpoints/JOB_ID/chk-16", "Pin a checkpoint"}},
    .exits = {{4, "the cluster, job or checkpoint does not exist"},
              {5, "a GC run is in progress and may be deleting the checkpoint"}},
};

const struct hf_cli_command hf_command_checkpoints_unpin = {
    .name = "checkpoints unpin",
    .args = HF_CLI_CHECKPOINT_ARGS,
    .summary = "Remove the pin of a checkpoint",
    .description = "Specify the checkpoint's directory, or CLUSTER JOB ID.",
    .run = run_unpin,
    .options = HF_CLI_CHECKPOINT_OPTIONS "state-dir",
    .changes = true,
    .rules = {{"quiet", .help = "print nothing"}},
    .examples = {{"checkpoints unpin /checkpoints/JOB_ID/chk-16",
                  "Allow the checkpoint's deletion again"}},
    .exits = {{4,
               "the cluster or job does not exist, or the checkpoint neither exists nor is pinned"},
              {5, "another GC run holds the lock of the checkpoint directory"}},
};
