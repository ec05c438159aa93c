/* `holdfast checkpoints pin` and `unpin`. */
#include "cli/checkpoints/checkpoint.h"
#include "cli/checkpoints/gc_plan.h"
#include "cli/checkpoints/pin_check.h"
#include "cli/common/confirm.h"
#include "cli/common/ha_sources.h"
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
    enum hf_pin_outcome outcome = HF_PIN_PROTECTS;
    bool is_pinned = false;
    int code;

    enum hf_status status = hf_cli_checkpoint_job_folder(c, path, &err);
    if (status == HF_INVALID && set)
        return hf_cli_refuse(
            status,
            "%s, so a pin has no effect. Flink may delete it, if a job has written "
            "or claimed it; to keep the state, use `holdfast checkpoints copy`",
            err.text);
    snprintf(metadata, sizeof metadata, "%s/_metadata", c->folder);
    if (status == HF_OK && !set)
        status = hf_cli_checkpoint_read_pin(c, &is_pinned, &err);
    /* A pin can outlive its checkpoint. */
    if (status == HF_OK && !is_pinned)
        status = c->files->ops->stat(c->files, metadata, &entry, &err);
    if (status == HF_OK && set && cli->arg_count == 1)
        status = hf_gc_check_namespace(cli, false, &err);
    if (status == HF_OK && set)
        status = hf_cli_pin_check(cli, c, &outcome, &err);
    if (status == HF_OK && !hf_cli_confirm(cli, &change, &code))
        return code == 0 && outcome == HF_PIN_UNCERTAIN ? hf_status_exit(HF_UNAVAILABLE) : code;
    if (status == HF_OK)
        status = hf_gc_store_open(store, &err);
    if (status == HF_OK)
        status = (set ? hf_pin_set : hf_pin_remove)(store, path, c->id, &err);
    if (status != HF_OK)
        return hf_cli_end(status, &err);
    if (outcome == HF_PIN_UNCERTAIN || (set && !hf_cli_pin_precedes_discards(cli, c)))
        return hf_cli_refuse(HF_UNAVAILABLE,
                             "the pin of chk-%" PRIu64
                             " is set, but may not protect it. Correct the "
                             "cause in the warning and repeat the command, or use `holdfast "
                             "checkpoints copy`",
                             c->id);
    if (cli->output == HF_CLI_TABLE || cli->output == HF_CLI_WIDE)
        hf_cli_print(cli->out, "chk-%" PRIu64 " is %s\n", c->id,
                     !set ? "no longer pinned"
                     : outcome == HF_PIN_LIMITED
                         ? "pinned against deletion by Holdfast only; see the warnings"
                         : "pinned; Holdfast keeps it until it is unpinned, but a "
                           "restore in CLAIM mode lets Flink delete it");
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
        "DIR is the path or URI of the checkpoint. Flink ignores pins, so the command refuses a "
        "checkpoint that a running or recoverable job can delete, such as the one of CLUSTER JOB "
        "ID. Flink also deletes a pinned checkpoint's files after a restore in CLAIM mode, from "
        "this checkpoint or from any other that shares files with it. To keep the state in these "
        "cases, use `checkpoints copy`.",
    .run = run_pin,
    .options = HF_CLI_CHECKPOINT_OPTIONS HF_CLI_HA_SOURCE "state-dir holdfast all-namespaces ended",
    .changes = true,
    .has_ha_source = true,
    .context_sources = HF_SOURCES_OF_DIRECTORY,
    .rules = {HF_CLI_HA_SOURCE_RULES,
              {"all-namespaces", .needs = "kubernetes kubeconfig context"},
              {"quiet", .help = "print only warnings"},
              {"ended", .help = "confirm that the job has ended, if no HA service shows it"}},
    .examples = {{"checkpoints pin /checkpoints/JOB_ID/chk-16 --kubernetes",
                  "Pin a checkpoint, unless a job on Kubernetes HA can delete it"}},
    .exits = {{4, "the cluster, job or checkpoint does not exist"},
              {5, "a job can delete the checkpoint, or a GC run may be deleting it"},
              {8,
               "a source, a file or the note in another directory has failed; the message states "
               "whether the pin is set"},
              {10, "the checkpoint is not restorable"}},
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
