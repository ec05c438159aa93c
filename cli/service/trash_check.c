#include "cli/service/trash_check.h"

#include "base/quarantine_reason.h"
#include "cli/checkpoints/checkpoint.h"
#include "cli/checkpoints/gc.h"
#include "cli/common/daemon_api.h"
#include "cli/common/names.h"
#include "cli/common/output.h"
#include "maintenance/inventory/daemon_recovery.h"

/* The checkpoint and the JARs can be on different storages. Releases the job. */
static void job_check(struct hf_cli *cli, struct hf_gc_evidence *storage,
                      struct hf_job_recovery *job, enum hf_restorability *worst)
{
    const char *const uris[] = {job->checkpoint, job->blob_dir};
    struct hf_verification v;
    struct hf_error why;

    for (size_t i = 0; i < HF_COUNT_OF(uris); i++) {
        if (hf_gc_evidence_open(cli, uris[i] != NULL ? uris[i] : "", storage, &why) != HF_OK)
            hf_error_set(&job->obstacle, HF_UNAVAILABLE, "%s", why.text);
    }
    struct hf_verifier *verifier = hf_verifier_new(&storage->storages);
    hf_verify_job(verifier, job, &v);
    hf_verifier_free(verifier);
    if (v.verdict != HF_RESTORABLE)
        hf_cli_warn("%s %s is %s: %s", job->is_application ? "application" : "job", job->job,
                    hf_restorability_name(v.verdict), v.reason.text);
    for (size_t i = 0; hf_quarantine_is_refusal(v.reason.text) && i < json_array_size(v.notes); i++)
        hf_cli_warn("%s", json_string_value(json_array_get(v.notes, i)));
    if (v.verdict != HF_RESTORABLE && *worst != HF_NOT_RESTORABLE)
        *worst = v.verdict;
    hf_verification_release(&v);
    hf_job_recovery_release(job);
}

enum hf_restorability hf_cli_trash_check(struct hf_cli *cli, const char *id, const json_t *answer)
{
    const json_t *jobs = json_object_get(answer, "jobs");
    bool is_in_cluster = !cli->opt.dry_run && !json_is_true(json_object_get(answer, "quarantined"));
    enum hf_restorability worst = HF_RESTORABLE;
    struct hf_gc_evidence storage = {0};
    char path[HF_CLI_PATH_MAX];
    json_t *each;
    size_t i;

    if (jobs == NULL || !hf_cli_entry_path(cli, answer, path, sizeof path)) {
        hf_cli_warn("not checked: whether the jobs can be recovered; the daemon is too old");
        return HF_NOT_CHECKED;
    }
    json_array_foreach(jobs, i, each)
    {
        struct hf_job_recovery job = {0};
        struct hf_error unread;
        const enum hf_status status =
            hf_cli_failsafe_records_add(cli, hf_cli_text(each, "id", ""), each, &unread);
        hf_daemon_trashed_job_recovery(hf_cli_daemon_api(cli), path, is_in_cluster ? NULL : id,
                                       answer, each, &job);
        if (status != HF_OK && job.obstacle.status == HF_OK)
            hf_error_set(&job.obstacle, HF_UNAVAILABLE, "%s", unread.text);
        job_check(cli, &storage, &job, &worst);
    }
    json_array_foreach(json_object_get(answer, "applications"), i, each)
    {
        struct hf_job_recovery application = {0};
        hf_daemon_application_recovery(hf_cli_daemon_api(cli), path, is_in_cluster ? NULL : id,
                                       answer, each, &application);
        job_check(cli, &storage, &application, &worst);
    }
    hf_gc_evidence_release(&storage);
    return worst;
}

int hf_cli_undo_not_checked(struct hf_cli *cli)
{
    fflush(cli->out);
    return hf_cli_refuse(HF_UNAVAILABLE,
                         "the HA metadata %s restored, but a job was not checked. Before you "
                         "start a JobManager, run `holdfast checkpoints verify` on a host that "
                         "can read the job's files",
                         cli->opt.dry_run ? "would be" : "was");
}
