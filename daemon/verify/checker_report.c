/* The results of the checks, as JSON and as metrics. */
#include "daemon/verify/checker_parts.h"

#include "base/metric.h"
#include "base/text.h"
#include "loop/clock.h"
#include "maintenance/roots/checkpoint_object.h"
#include "rpc/patterns.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    GRACE_MIN_MS = 10 * 1000,
    /* With verify.interval: 0, how long the result of a requested check counts. */
    REQUESTED_MS = 3600 * 1000,
};

static uint64_t age_of(const struct hf_checked_job *job)
{
    return hf_clock_now_ms() - job->checked_at;
}

bool hf_checker_is_stale(const struct hf_checker *c, const struct hf_checked_job *job)
{
    uint64_t interval = hf_checker_interval_ms(c);

    if (interval == 0)
        return job->checked_ms != 0 && age_of(job) > REQUESTED_MS;
    return age_of(job) > interval + (interval > GRACE_MIN_MS ? interval : GRACE_MIN_MS);
}

bool hf_checker_is_selected(const struct hf_checked_job *job, const struct hf_verify_query *query)
{
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];

    return hf_cluster_ref_names(job->entry.listed.cluster, ns, name, sizeof ns) &&
           hf_clusters_fit(query->clusters, ns, name) &&
           (query->ns[0] == '\0' || strcmp(query->ns, ns) == 0);
}

/* This is not part of the result, because it can begin and end between two checks. */
static bool may_be_superseded(const struct hf_checker *c, const struct hf_checked_job *job)
{
    return job->entry.listed.kind == HF_SOURCE_PLUGIN && job->result.verdict == HF_RESTORABLE &&
           hf_cluster_awaits_adoption(c->service, c->service->ops->confirmed(c->service, NULL),
                                      job->entry.listed.cluster);
}

static enum hf_restorability verdict_of(const struct hf_checker *c,
                                        const struct hf_checked_job *job)
{
    return job->checked_ms == 0 || hf_checker_is_stale(c, job) || may_be_superseded(c, job)
               ? HF_NOT_CHECKED
               : job->result.verdict;
}

/* ---------------------------------------------------------------------------- JSON */

static json_t *result_json(const struct hf_checker *c, const struct hf_checked_job *job)
{
    struct hf_job_verdict shown = job->result;
    char reason[200] = "the first check has not finished";

    if (job->checked_ms != 0 && !hf_checker_is_stale(c, job)) {
        if (!may_be_superseded(c, job))
            return hf_job_verdict_json(&shown, job->checked_ms);
        snprintf(reason, sizeof reason, HF_AWAITS_ADOPTION);
    } else if (job->checked_ms != 0) {
        snprintf(reason, sizeof reason, "the last result (%s) is %" PRIu64 " s old%s",
                 hf_restorability_name(shown.verdict), age_of(job) / 1000,
                 c->config->verify_interval != 0
                     ? "; the checkpoint storage is too slow for verify.interval"
                     : "");
    }
    shown.verdict = HF_NOT_CHECKED;
    shown.reason = reason;
    return hf_job_verdict_json(&shown, job->checked_ms);
}

/* Why another job of the cluster would stop the next JobManager, or NULL. */
static const char *blockage_of(const struct hf_checker *c, const struct hf_checked_job *job)
{
    const char *cluster = job->entry.listed.cluster;

    if (job->entry.listed.kind != HF_SOURCE_ZOOKEEPER)
        return NULL;
    const size_t end = hf_job_table_place(&c->table, cluster, "g"); /* after every job ID */
    for (size_t i = hf_job_table_place(&c->table, cluster, ""); i < end; i++) {
        const struct hf_checked_job *other = hf_checker_job(c, i);
        if (other != job && other->result.blocks != NULL && !hf_checker_is_stale(c, other))
            return other->result.blocks;
    }
    return NULL;
}

static json_t *recovery_json(const struct hf_checker *c, const struct hf_checked_job *job)
{
    const char *blockage = blockage_of(c, job);
    json_t *recovery = result_json(c, job);

    if (blockage != NULL)
        json_object_set_new(recovery, "blocked", json_string(blockage));
    return recovery;
}

json_t *hf_checker_recovery(const struct hf_checker *c, const char *cluster_path, const char *id)
{
    const struct hf_checked_job *job =
        (struct hf_checked_job *)hf_job_table_find(&c->table, cluster_path, id);

    /* Without periodic checks, a requested result would soon misrepresent the job's health. */
    return job != NULL && c->config->verify_interval != 0 && job->end == HF_RUN_OPEN &&
                   (job->checked_ms != 0 || hf_checker_is_stale(c, job))
               ? recovery_json(c, job)
               : NULL;
}

enum hf_run_status hf_checker_job_end(const struct hf_checker *c, const char *cluster_path,
                                      const char *id)
{
    const struct hf_checked_job *job =
        (struct hf_checked_job *)hf_job_table_find(&c->table, cluster_path, id);

    return job != NULL && !hf_checker_is_stale(c, job) ? job->end : HF_RUN_OPEN;
}

static json_t *job_json(const struct hf_checker *c, const struct hf_checked_job *job)
{
    char ns[HF_NAME_MAX + 1] = "";
    char name[HF_NAME_MAX + 1] = "";
    char job_name[HF_JOB_NAME_SIZE];

    hf_cluster_ref_names(job->entry.listed.cluster, ns, name, sizeof ns);
    hf_job_name_get(c->service, c->service->ops->confirmed(c->service, NULL),
                    job->entry.listed.cluster, job->entry.listed.id, job_name);
    return json_pack("{s:s, s:s, s:s, s:s?, s:s, s:o}", "namespace", ns, "cluster", name, "id",
                     job->entry.listed.id, "name", hf_text_or(job_name, NULL), "ha",
                     hf_job_source_name(job->entry.listed.kind), "recovery", recovery_json(c, job));
}

static size_t page_start(const struct hf_checker *c, const char *after)
{
    char cluster[HF_PATH_MAX];
    const char *id = hf_listed_job_marker_parse(after, cluster);

    return hf_job_table_place(&c->table, cluster, id) +
           (hf_job_table_find(&c->table, cluster, id) != NULL);
}

json_t *hf_checker_jobs(const struct hf_checker *c, const struct hf_verify_query *query)
{
    json_t *list = json_array();
    const struct hf_checked_job *last = NULL;
    bool has_more = false;

    for (size_t i = page_start(c, query->after); i < c->table.count && !has_more; i++) {
        if (!hf_checker_is_selected(hf_checker_job(c, i), query) ||
            hf_checker_job(c, i)->end != HF_RUN_OPEN)
            continue;
        has_more = last != NULL && json_array_size(list) >= query->limit;
        if (!has_more) {
            last = hf_checker_job(c, i);
            json_array_append_new(list, job_json(c, last));
        }
    }
    json_t *page =
        json_pack("{s:I, s:o}", "interval_ms", (json_int_t)hf_checker_interval_ms(c), "jobs", list);
    if (has_more)
        json_object_set_new(page, "next", hf_listed_job_marker(&last->entry.listed));
    return page;
}

/* ---------------------------------------------------------------------------- metrics */

void hf_checker_metrics(const struct hf_checker *c, const char *clusters, struct hf_buf *out)
{
    static const enum hf_restorability verdicts[] = {HF_RESTORABLE, HF_NOT_RESTORABLE,
                                                     HF_NOT_CHECKED};
    uint64_t counts[HF_COUNT_OF(verdicts)] = {0};
    uint64_t overdue = 0;
    char labels[HF_LISTED_JOB_LABELS_SIZE];

    hf_metric_head(out, "holdfast_job_not_restorable",
                   "1 for each job that has the alert job-not-restorable. Other jobs have no "
                   "series.");
    for (size_t i = 0; i < c->table.count; i++) {
        const struct hf_checked_job *job = hf_checker_job(c, i);
        if (!hf_clusters_fit_path(clusters, job->entry.listed.cluster) || job->end != HF_RUN_OPEN)
            continue;
        counts[verdict_of(c, job)]++;
        overdue += c->config->verify_interval != 0 && age_of(job) > hf_checker_interval_ms(c);
        if (job->is_alerting)
            hf_metric_value(out, "holdfast_job_not_restorable",
                            hf_listed_job_labels(&job->entry.listed, labels), 1, false);
    }
    hf_metric_head(out, "holdfast_verify_jobs",
                   "Number of unfinished jobs, by the verdict of their last restorability check. "
                   "Only the leading replica counts jobs.");
    for (size_t i = 0; i < HF_COUNT_OF(verdicts); i++)
        hf_metric_sample(out, "holdfast_verify_jobs", "verdict", hf_restorability_name(verdicts[i]),
                         counts[verdicts[i]]);
    hf_metric(out, "holdfast_verify_overdue_jobs",
              "Number of jobs whose restorability was not checked within verify.interval.",
              overdue);
    hf_metric(out, "holdfast_verify_checks_total",
              "Number of completed restorability checks of all jobs.", c->checks_total);
}
