/* `holdfast gc undo`: restores the files of a GC run from the trash. */
#include "cli/checkpoints/gc_runs.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/output.h"
#include "maintenance/executor/retirement_note.h"

#include <inttypes.h>

static enum hf_status undo_run(struct hf_cli *cli, const struct hf_gc_runs *runs,
                               struct hf_files_by_uri *others, struct hf_gc_undone *out,
                               struct hf_error *err)
{
    struct hf_gc_store *store = &runs->target->store;
    int code;

    enum hf_status status = hf_gc_history_check(store, runs->id, err);
    if (status == HF_OK && !cli->opt.dry_run)
        status = hf_gc_store_open(store, err);
    if (status == HF_OK)
        status = hf_gc_history_undo(store, others, runs->id, HF_GC_COUNT, out, err);
    if (status != HF_OK)
        return status;
    const struct hf_cli_change change = {.action = "Restore from the trash",
                                         .count = out->files,
                                         .unit = "file",
                                         .bytes = out->bytes,
                                         .scope = runs->folder,
                                         .never_asks = true};
    if (!hf_cli_confirm(cli, &change, &code))
        return HF_OK; /* a dry run */
    return hf_gc_history_undo(store, others, runs->id, HF_GC_PERFORM, out, err);
}

int hf_gc_undo(struct hf_cli *cli, const struct hf_gc_runs *runs)
{
    struct hf_error err = {0};
    struct hf_gc_undone undone = {0};
    struct hf_gc_evidence evidence = {0};
    json_auto_t *note = hf_retirement_note_get(&runs->target->store, runs->id);

    if (note != NULL && cli->opt.folder == NULL && cli->opt.job_folder == NULL &&
        cli->opt.ha_folder == NULL)
        return hf_cli_refuse(
            HF_INVALID,
            "this run is part of the deletion of a cluster. To undo all of it, "
            "run `holdfast undo %.32s`; for the files of one directory, add --folder",
            hf_cli_text(note, "trash", "ID"));
    enum hf_status status = hf_gc_evidence_open(cli, runs->folder, &evidence, &err);
    if (status == HF_OK)
        status = undo_run(cli, runs, &evidence.storages, &undone, &err);
    hf_gc_evidence_release(&evidence);
    if (status != HF_OK)
        return hf_cli_end(status, &err);
    hf_cli_print(cli->out, "%" PRIu64 " file(s) %s\n", undone.files,
                 cli->opt.dry_run ? "would be restored" : "restored");
    if (undone.verdicts.text[HF_UNDO_BAD_METADATA][0] != '\0')
        hf_cli_warn("%s. The checkpoint is not restorable, and this run is not the cause",
                    undone.verdicts.text[HF_UNDO_BAD_METADATA]);
    status = hf_gc_undone_check(&undone, &err);
    if (status == HF_OK && undone.was_undone)
        hf_cli_warn("run %s was already undone", runs->id);
    return hf_cli_end(status, &err);
}

static int run_gc_undo(struct hf_cli *cli)
{
    struct hf_error err = {0};
    struct hf_gc_runs runs;

    if (hf_gc_undo_find(cli, cli->args[0], &runs, &err) != HF_OK)
        return hf_cli_fail(&err);
    int code = hf_gc_undo(cli, &runs);
    hf_gc_target_free(runs.target);
    return code;
}

const struct hf_cli_command hf_command_gc_undo = {
    .name = "gc undo",
    .args = "ID",
    .summary = "Restore the files of a GC run from the trash",
    .description =
        "`gc run` prints the run ID, and `holdfast undo` lists it. Without a directory option, the "
        "run is searched for in the directories that this user has cleaned, those that the daemon "
        "knows, and the context's storage. Existing files are never overwritten.",
    .run = run_gc_undo,
    .options = HF_CLI_DAEMON "config state-dir job-folder folder ha-folder",
    .ignored = "namespace",
    .changes = true,
    .rules = {{"folder", .excludes = "ha-folder"},
              {"job-folder",
               .help = "the checkpoint directory of one job; runs of other jobs are excluded"},
              {"ha-folder",
               .help = "the high-availability.storageDir directory of `gc run --ha-folder`"}},
    .examples = {{"gc undo 20261223T171500Z-04d2", "Restore the files of a run"}},
    .exits = {{4, "the run does not exist, or belongs to another job than --job-folder"},
              {5,
               "not all files could be restored, a restored checkpoint lacks a shared file, "
               "another run holds the lock, or Flink's user is locked out"},
              {8,
               "a directory is not mounted here, a restored checkpoint was not checked, or Flink's "
               "user may be locked out"},
              {10, "a restored checkpoint has a corrupt file"}},
};
