/* The record tells the next leader which jobs have an alert, so that the alert continues until that
 * leader has checked the job. It is written only when an alert begins or ends. */
#include "base/quarantine_reason.h"
#include "daemon/verify/checker_parts.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/text.h"
#include "store/value.h"
#include "store/verify_failures.h"

#include <stdio.h>
#include <string.h>

enum { RECORD_BYTES_MAX = 512 * 1024, REASON_MIN = 100 };

/* ---------------------------------------------------------------------------- the alert */

/* Whether the faulty file is the job graph or a JAR, which no checkpoint replaces. The reason
 * decides, because the next leader inherits nothing else. A job graph is also quarantined for an
 * unreadable checkpoint. */
static bool needs_submission(const char *reason)
{
    static const char *const signs[] = {"/blob_p-",
                                        "/submittedJobGraph",
                                        "/submittedExecutionPlan",
                                        "the job graph is missing",
                                        "the job graph is corrupt",
                                        "the job graph is truncated",
                                        "the job graph belongs"};

    for (size_t i = 0; i < HF_COUNT_OF(signs); i++) {
        if (strstr(reason, signs[i]) != NULL)
            return true;
    }
    return false;
}

/* The advice is a savepoint and never a full checkpoint, which fails a job that uses the state
 * changelog. The end of a long reason has the name of the file, so its beginning is cut. */
static void alert_raise(struct hf_checker *c, const struct hf_checked_job *job)
{
    const struct hf_listed_job *l = &job->entry.listed;
    const struct hf_alert_labels labels = {.path = l->cluster, .job = l->id};
    const struct hf_cluster_label label = hf_cluster_label(l->cluster);
    char advice[2 * HF_ALERT_TEXT_MAX];
    char name[HF_JOB_NAME_SIZE];

    if (needs_submission(job->failure))
        snprintf(advice, sizeof advice,
                 "If the job is still running, take a savepoint now. Then resubmit the job with "
                 "its JAR, from that savepoint or the path from `holdfast recover %s %s`",
                 label.text, l->id);
    else
        snprintf(advice, sizeof advice,
                 "Run `holdfast recover %s %s`. If it cannot put the files back and the job is "
                 "still running, take a savepoint now, and add --folder for it",
                 label.text, l->id);
    if (hf_quarantine_is_for_start_check(job->failure))
        snprintf(advice, sizeof advice, "Run `holdfast checkpoints verify %s %s` for the remedy",
                 label.text, l->id);
    if (strstr(job->failure, HF_VERIFY_REFUSED) != NULL)
        snprintf(advice, sizeof advice,
                 "Add a rule to security.access-file, or change the job's checkpoint directory");
    hf_job_name_get(c->service, c->service->ops->confirmed(c->service, NULL), l->cluster, l->id,
                    name);
    size_t used = strnlen(name, HF_ALERT_NAME_SIZE - 1) + strlen(advice) + sizeof ": .... ";
    size_t room = used + REASON_MIN < HF_ALERT_TEXT_MAX ? HF_ALERT_TEXT_MAX - used : REASON_MIN;
    const char *reason = job->failure;
    while (strlen(reason) > room || ((unsigned char)*reason & 0xc0) == 0x80)
        reason++;
    hf_alerts_set(c->alerts, true, HF_ALERT_NOT_RESTORABLE, &labels, HF_ALERT_CRITICAL, "%s%s. %s",
                  reason != job->failure ? "..." : "", reason, advice);
}

void hf_checker_resolve(struct hf_checker *c, struct hf_checked_job *job, const char *why)
{
    const struct hf_listed_job *l = &job->entry.listed;

    if (!job->is_alerting)
        return;
    hf_log_info("verify.resolved", "cluster=%s job=%s reason=%s", hf_cluster_label(l->cluster).text,
                l->id, hf_log_quote(why).text);
    hf_alerts_clear(c->alerts, HF_ALERT_NOT_RESTORABLE,
                    &(struct hf_alert_labels){.path = l->cluster, .job = l->id});
    hf_free(job->failure);
    job->failure = NULL;
    job->is_alerting = false;
    c->alerting--;
    c->is_dirty = true;
}

void hf_checker_alert(struct hf_checker *c, struct hf_checked_job *job)
{
    if (job->result.verdict == HF_RESTORABLE)
        hf_checker_resolve(c, job, "the job is restorable");
    if (job->result.verdict != HF_NOT_RESTORABLE || c->config->verify_interval == 0 ||
        (!job->is_alerting && c->alerting == HF_VERIFY_ALERTS_MAX))
        return;
    char *failure = hf_strdup(hf_text_or(job->result.reason, "the job is not restorable"));
    if (failure == NULL)
        return;
    hf_free(job->failure);
    job->failure = failure;
    if (!job->is_alerting) {
        job->is_alerting = true;
        c->alerting++;
        c->is_dirty = true;
    }
    alert_raise(c, job);
}

/* ---------------------------------------------------------------------------- the record */

/* False: the record has the job twice, or there is no memory. */
static bool failure_load(struct hf_checker *c, const struct hf_verify_failure *failure)
{
    struct hf_checked_job *job =
        (struct hf_checked_job *)hf_job_table_add(&c->table, failure->cluster, failure->job);

    if (job == NULL)
        return false;
    if (strncmp(failure->reason, HF_VERIFY_REFUSED, strlen(HF_VERIFY_REFUSED)) == 0)
        (void)hf_checker_refusal_set(c, job, failure->reason + strlen(HF_VERIFY_REFUSED));
    job->checked_at = c->leads_at;
    job->checked_ms = failure->checked_ms;
    hf_job_verdict_set(&job->result, HF_NOT_RESTORABLE, "%s", failure->reason);
    hf_checker_alert(c, job);
    return true;
}

/* What cannot be read is dropped from the record: the next checks raise those alerts again. */
void hf_checker_record_load(struct hf_checker *c)
{
    struct hf_verify_failure failure;
    struct hf_entry entry;
    struct hf_reader in;

    if (!hf_key_get(c->service->ops->confirmed(c->service, NULL), HF_VERIFY_FAILURES_KEY, &entry))
        return;
    hf_reader_init(&in, entry.value);
    bool is_valid = c->config->verify_interval != 0;
    while (is_valid && hf_reader_left(&in) > 0)
        is_valid = hf_verify_failure_next(&in, &failure) && failure_load(c, &failure);
    c->is_dirty = !is_valid;
}

static void save_done(struct hf_internal_txn *save, enum hf_status status)
{
    struct hf_checker *c = HF_CONTAINER_OF(save, struct hf_checker, save);

    c->is_saving = false;
    c->is_dirty = c->is_dirty || (status != HF_OK && c->leads);
}

void hf_checker_record_save(struct hf_checker *c)
{
    hf_auto_buf struct hf_buf value = HF_BUF(HF_VALUE_SIZE_MAX);

    if (!c->is_dirty || c->is_saving)
        return;
    for (size_t i = 0; i < c->table.count && value.size < RECORD_BYTES_MAX; i++) {
        const struct hf_checked_job *job = hf_checker_job(c, i);
        if (!job->is_alerting)
            continue;
        struct hf_verify_failure failure = {.checked_ms = job->checked_ms};
        snprintf(failure.cluster, sizeof failure.cluster, "%s", job->entry.listed.cluster);
        memcpy(failure.job, job->entry.listed.id, sizeof failure.job);
        hf_text_copy(failure.reason, sizeof failure.reason, job->failure);
        hf_verify_failure_append(&value, &failure);
    }
    if (value.failed != HF_OK)
        return;
    hf_internal_txn_init(&c->save);
    c->save.submission.makes_room = c->alerting == 0;
    if (c->alerting > 0)
        hf_txn_put(&c->save.txn, HF_VERIFY_FAILURES_KEY, hf_buf_bytes(&value));
    else
        hf_txn_delete(&c->save.txn, HF_VERIFY_FAILURES_KEY);
    if (hf_txn_status(&c->save.txn) != HF_OK) {
        hf_internal_txn_release(&c->save);
        return;
    }
    c->is_dirty = false;
    c->is_saving = true;
    hf_internal_txn_submit(&c->save, c->service, save_done);
}
