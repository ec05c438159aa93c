/* `holdfast clusters undo`. */
#include "cli/common/client.h"
#include "cli/common/command.h"
#include "cli/common/confirm.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "cli/service/retired_files.h"
#include "cli/service/trash.h"
#include "cli/service/trash_check.h"

#include <string.h>

enum { ID_DIGITS = 32 };

/* Finds the entry, which must be in the namespace of -n if that option was typed. The caller owns
 * *out_entry. */
static enum hf_status entry_find(struct hf_cli *cli, const char *id, json_t **out_entry,
                                 struct hf_error *err)
{
    const char *wanted = cli->opt.namespace_;
    json_auto_t *answer = NULL;
    json_t *entry;
    size_t i;

    if (hf_cli_get_all(cli, "/v1/trash", &answer, err) != HF_OK)
        return err->status;
    json_array_foreach(json_object_get(answer, "trash"), i, entry)
    {
        if (strcmp(hf_cli_text(entry, "id", ""), id) == 0 &&
            (wanted == NULL || strcmp(hf_cli_text(entry, "namespace", ""), wanted) == 0)) {
            *out_entry = json_incref(entry);
            return HF_OK;
        }
    }
    return hf_error_set(err, HF_NOT_FOUND,
                        "there is no '%s' in the trash%s%s; `holdfast undo` lists the trash", id,
                        wanted != NULL ? " of the namespace " : "", wanted != NULL ? wanted : "");
}

static int verdict_exit(struct hf_cli *cli, const json_t *answer, enum hf_restorability verdict)
{
    if (verdict == HF_RESTORABLE)
        return 0;
    if (json_is_true(json_object_get(answer, "quarantined")))
        return hf_cli_refuse(verdict == HF_NOT_CHECKED ? HF_UNAVAILABLE : HF_CORRUPT,
                             "the HA metadata %s restored as a quarantine, but a job %s before you "
                             "run `holdfast clusters adopt`",
                             cli->opt.dry_run ? "would be" : "was",
                             verdict == HF_NOT_CHECKED
                                 ? "was not checked. Check that its files exist"
                                 : "cannot be recovered. Remove the cause above");
    if (verdict == HF_NOT_CHECKED)
        return hf_cli_undo_not_checked(cli);
    if (json_object_get(answer, "application") != NULL)
        return hf_cli_refuse(
            HF_CORRUPT,
            "the application %s restored, but cannot be recovered. Restore its files before you "
            "start a JobManager, or drop it again with `holdfast repair --drop-job`",
            cli->opt.dry_run ? "would be" : "was");
    return hf_cli_refuse(
        HF_CORRUPT,
        "the HA metadata %s restored, but a job cannot be recovered. Unless it has ended, remove "
        "the "
        "cause above before you start a JobManager, or delete the job with `holdfast "
        "jobs delete`",
        cli->opt.dry_run ? "would be" : "was");
}

/* A daemon that reports no "kind" cannot check a restore, and has no deleted clusters. */
static int dry_run(struct hf_cli *cli, const json_t *entry)
{
    const char *job = hf_cli_text(entry, "job", NULL);
    char cluster[HF_CLI_CELL_SIZE];
    char path[HF_CLI_PATH_MAX] = "";
    struct hf_error err = {0};
    json_auto_t *plan = NULL;
    enum hf_status status = HF_OK;

    hf_cli_entry_path(cli, entry, path, sizeof path);
    if (json_object_get(entry, "kind") != NULL)
        status =
            hf_cli_get_at(cli, &plan, &err, "/v1/trash/%s/restore", hf_cli_text(entry, "id", ""));
    else if (job != NULL)
        status = hf_cli_job_expect_absent(cli, path, job, &err);
    if (status != HF_OK)
        return hf_cli_fail(&err);
    bool is_quarantined = strcmp(hf_cli_trash_kind(entry), "quarantine") != 0 &&
                          json_is_true(json_object_get(plan, "quarantined"));
    const struct hf_cli_change change = {
        .action = is_quarantined ? "Move from the trash to quarantine" : "Restore from the trash",
        .count = 1,
        .unit = hf_cli_trash_kind(entry),
        .scope = hf_cli_cluster_cell(entry, cluster)};
    int code = hf_cli_dry_run(cli, &change);
    fflush(cli->out);
    if (code == 0 && json_object_get(plan, "files") != NULL) {
        hf_cli_warn(
            "not checked: whether the jobs can be recovered, because their files are still in the "
            "trash");
        return hf_cli_retired_files_restore(cli, json_object_get(plan, "files"), NULL);
    }
    return code != 0 ? code
                     : verdict_exit(cli, plan,
                                    hf_cli_trash_check(cli, hf_cli_text(entry, "id", ""), plan));
}

const char *hf_cli_trash_kind(const json_t *entry)
{
    return hf_cli_text(entry, "kind",
                       hf_cli_text(entry, "job", NULL) != NULL ? "job" : "quarantine");
}

bool hf_cli_trash_id_is_valid(const char *id)
{
    return strlen(id) == ID_DIGITS && strspn(id, "0123456789abcdef") == ID_DIGITS;
}

/* The files of a retired cluster stay in the storage's trash after its entry has expired. */
static int restore_only_files(struct hf_cli *cli, const char *id, const struct hf_error *err)
{
    json_auto_t *note = err->status == HF_NOT_FOUND && cli->opt.namespace_ == NULL
                            ? hf_cli_retired_files_find(cli, id)
                            : NULL;

    if (note == NULL)
        return hf_cli_fail(err);
    const int code = hf_cli_retired_files_restore(cli, note, NULL);
    const int own =
        hf_cli_refuse(HF_CONFLICT,
                      "the cluster's HA metadata is not in the daemon's trash: the deletion was "
                      "interrupted before it began, an earlier "
                      "undo has restored it, or it has expired (trash.keep). If `holdfast clusters "
                      "list` lacks the cluster, `holdfast recover NAME` shows how to start "
                      "each job from the restored files");
    return code != 0 ? code : own;
}

static enum hf_status check_options(const struct hf_cli *cli, const json_t *note,
                                    struct hf_error *err)
{
    const struct hf_cli_options *opt = &cli->opt;
    const char *unused = opt->folder != NULL      ? "folder"
                         : note != NULL           ? NULL
                         : opt->to_config != NULL ? "to-config"
                         : opt->state_dir != NULL ? "state-dir"
                                                  : NULL;

    return unused != NULL
               ? hf_cli_unused(cli, err, "--%s for an entry of the daemon's trash", unused)
               : HF_OK;
}

static int report_restored(struct hf_cli *cli, const char *id, const json_t *done)
{
    const char *kind = hf_cli_trash_kind(done);
    const char *job = hf_cli_text(done, "job", hf_cli_text(done, "application", NULL));
    enum hf_restorability verdict = hf_cli_trash_check(cli, id, done);
    bool is_recovered =
        verdict == HF_RESTORABLE && json_array_size(json_object_get(done, "jobs")) > 0;
    if (strcmp(kind, "cluster") == 0)
        hf_cli_print(cli->out, "the cluster is restored%s\n",
                     is_recovered ? "; its next leader recovers the jobs" : "");
    else if (job == NULL)
        hf_cli_print(cli->out, "quarantined again as %s\n", id);
    else if (json_is_true(json_object_get(done, "quarantined")))
        hf_cli_print(cli->out,
                     "%s %s is restored as quarantine %s, because the cluster has another owner "
                     "or deployment now; to run the %s, use `holdfast clusters adopt`\n",
                     kind, job, id, kind);
    else
        hf_cli_print(cli->out, "%s %s is restored%s\n", kind, job,
                     is_recovered ? "; the next leader recovers it" : "");
    fflush(cli->out);
    return verdict_exit(cli, done, verdict);
}

/* The files return first, so that no JobManager finds the HA metadata without them. */
int hf_cli_trash_restore(struct hf_cli *cli, const char *id)
{
    char path[HF_CLI_PATH_MAX];
    struct hf_error err;
    json_auto_t *entry = NULL;
    json_auto_t *plan = NULL;
    json_auto_t *done = NULL;
    bool has_conflict = false;
    int code = 0;

    if (!hf_cli_trash_id_is_valid(id))
        return hf_cli_refuse(HF_NOT_FOUND, "unknown ID '%.100s'; `holdfast undo` lists the IDs",
                             id);
    if ((cli->opt.dry_run || cli->opt.namespace_ != NULL) &&
        entry_find(cli, id, &entry, &err) != HF_OK)
        return restore_only_files(cli, id, &err);
    snprintf(path, sizeof path, "/v1/trash/%s/restore", id);
    const enum hf_status status = hf_cli_get(cli, path, &plan, &err);
    const json_t *note = json_object_get(plan, "files");
    if (status == HF_UNAVAILABLE || (status == HF_OK && check_options(cli, note, &err) != HF_OK))
        return hf_cli_fail(&err);
    if (cli->opt.dry_run)
        return dry_run(cli, entry);
    if (note != NULL)
        code = hf_cli_retired_files_restore(cli, note, &has_conflict);
    if (has_conflict)
        return hf_cli_refuse(HF_CONFLICT,
                             "the cluster stays in the trash, because its HA metadata could point "
                             "to the files of another run. "
                             "Resolve the conflict above, and repeat `holdfast undo %s`",
                             id);
    struct hf_cli_request request = {.method = "POST", .path = path};
    if (hf_cli_send(cli, &request, &done, &err) != HF_OK)
        return restore_only_files(cli, id, &err);
    if (note == NULL && json_object_get(done, "files") != NULL)
        code = hf_cli_retired_files_restore(cli, json_object_get(done, "files"), NULL);
    const int verdict = report_restored(cli, id, done);
    /* Here, the code of a conflict would mean that the cluster is still in the trash. */
    if (note != NULL && code == hf_status_exit(HF_CONFLICT))
        code = hf_status_exit(HF_CORRUPT);
    return code != 0 ? code : verdict;
}

static int clusters_undo(struct hf_cli *cli)
{
    return hf_cli_trash_restore(cli, cli->args[0]);
}

const struct hf_cli_command hf_command_clusters_undo = {
    .name = "clusters undo",
    .args = "ID",
    .summary = "Restore a cluster, job, application or quarantine from the daemon's trash",
    .description =
        "A discarded quarantine returns to quarantine. `holdfast undo` lists the IDs. The jobs are "
        "verified as by `checkpoints verify`, also with --dry-run unless their files are in the "
        "trash.",
    .run = clusters_undo,
    .options = HF_CLI_DAEMON "namespace",
    .changes = true,
    .rules = {{"namespace", .help = "restore the entry only if it belongs to this namespace"}},
    .examples = {{"clusters undo 5f3a0c1d9e7b4a6f8c2d1e0b3a4f5c6d", "Undo a `clusters discard`"}},
    .exits =
        {{4, "the ID is not in the trash"},
         {5, "the cluster or job has newer data, or a JobManager prevents the undo of a deletion"},
         {8, "the HA metadata was restored, but a job was not checked"},
         {10, "the HA metadata was restored, but a job or a checkpoint is not restorable"}},
};
