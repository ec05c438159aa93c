#include "cli/service/retired_files.h"

#include "cli/checkpoints/file_removal.h"
#include "cli/checkpoints/gc_runs.h"
#include "cli/common/output.h"
#include "cli/common/space.h"

#include <inttypes.h>
#include <string.h>

json_t *hf_cli_retired_files_find(struct hf_cli *cli, const char *trash_id)
{
    json_auto_t *runs = json_array();
    struct hf_error ignored;
    json_t *run;
    size_t i;

    (void)!hf_gc_runs_list(cli, runs, &ignored);
    json_array_foreach(runs, i, run)
    {
        if (strcmp(hf_json_text(run, "id"), trash_id) == 0)
            return json_incref(json_object_get(run, "files"));
    }
    return NULL;
}

static struct hf_cli access_to(const struct hf_cli *cli, const json_t *directory)
{
    return json_is_true(json_object_get(directory, "mirror")) ? hf_cli_for_mirror(cli) : *cli;
}

/* Each directory got its plan before the cluster was deleted. */
static enum hf_status restore_in(const struct hf_cli *typed, const char *id,
                                 const json_t *directory, uint64_t *files, bool *has_conflict,
                                 struct hf_error *err)
{
    struct hf_cli cli = access_to(typed, directory);
    const char *uri = hf_json_text(directory, "uri");
    struct hf_gc_evidence evidence = {0};
    struct hf_gc_undone undone = {0};
    struct hf_gc_runs runs;

    enum hf_status status =
        hf_gc_runs_open(&cli, &(struct hf_gc_scope){.ha_folder = uri}, id, &runs, err);
    if (status == HF_NOT_FOUND)
        return hf_error_set(err, HF_UNAVAILABLE,
                            "the run's plan was not found. Mount the directory, or specify its "
                            "storage with --config, or for a mirror with --to-config");
    if (status != HF_OK)
        return status;
    struct hf_gc_store *store = &runs.target->store;
    status = hf_gc_evidence_open(&cli, uri, &evidence, err);
    if (status == HF_OK)
        status = hf_gc_history_check(store, id, err);
    if (status == HF_OK && !cli.opt.dry_run)
        status = hf_gc_store_open(store, err);
    if (status == HF_OK)
        status = hf_gc_history_undo(store, &evidence.storages, id,
                                    cli.opt.dry_run ? HF_GC_COUNT : HF_GC_PERFORM, &undone, err);
    *files += undone.files;
    /* A job can be recovered without its restore points. */
    const bool is_missing =
        undone.lost > 0 || hf_status_exit(status) == hf_status_exit(HF_CONFLICT);
    if (has_conflict != NULL &&
        (undone.taken > 0 || (is_missing && !json_is_true(json_object_get(directory, "mirror")))))
        *has_conflict = true;
    hf_gc_evidence_release(&evidence);
    hf_gc_target_free(runs.target);
    return status == HF_OK ? hf_gc_undone_check(&undone, err) : status;
}

/* A checkpoint can use files in a directory that is restored later, so a failure gets a second attempt. */
int hf_cli_retired_files_restore(struct hf_cli *cli, const json_t *note, bool *has_conflict)
{
    const char *id = hf_json_text(note, "run");
    char folder[HF_CLI_TRASH_ARGUMENTS_SIZE];
    json_auto_t *failed = json_array();
    struct hf_error err = {0};
    json_t *directory;
    uint64_t files = 0;
    int code = 0;
    size_t i;

    json_array_foreach(json_object_get(note, "directories"), i, directory)
    {
        if (restore_in(cli, id, directory, &files, NULL, &err) != HF_OK)
            json_array_append(failed, directory);
    }
    json_array_foreach(failed, i, directory)
    {
        const struct hf_cli access = access_to(cli, directory);
        const char *uri = hf_json_text(directory, "uri");
        enum hf_status status = restore_in(
            cli, id, directory, cli->opt.dry_run ? &(uint64_t){0} : &files, has_conflict, &err);
        if (status == HF_OK)
            continue;
        const int own = hf_cli_refuse(status, "the files in %.150s: %s", uri, err.text);
        code = code != 0 ? code : own;
        hf_cli_print(stderr, "to retry them, run: holdfast undo %s %s\n", id,
                     hf_cli_trash_arguments(&access, "folder", uri, folder));
    }
    hf_cli_print(cli->out, "%" PRIu64 " file(s) %s\n", files,
                 cli->opt.dry_run ? "would be restored" : "restored");
    fflush(cli->out);
    return code;
}
