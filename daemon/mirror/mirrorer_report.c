/* The progress of the mirror as an alert, as JSON and as metrics. */
#include "daemon/mirror/mirrorer_parts.h"

#include "base/metric.h"
#include "base/text.h"
#include "loop/clock.h"
#include "maintenance/mirror/marks.h"
#include "rpc/patterns.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static uint64_t lag_of(const struct hf_mirrored_job *job)
{
    return job->behind_at != 0 ? hf_clock_now_ms() - job->behind_at : 0;
}

/* Requires a copy. */
static uint64_t age_of(const struct hf_mirrored_job *job)
{
    const uint64_t now_ms = hf_clock_wall_ms();

    return now_ms > job->progress.state.newest_ms ? now_ms - job->progress.state.newest_ms : 0;
}

/* ---------------------------------------------------------------------------- the alert */

/* A new leader does not know the lag, so its predecessor's alert continues until a copy succeeds. */
void hf_mirrorer_alert(const struct hf_mirrorer *m)
{
    size_t raised = 0;

    hf_alerts_begin(m->alerts, HF_ALERT_MIRROR_BEHIND);
    for (size_t i = 0; i < m->table.count && raised < HF_MIRROR_ALERTS_MAX; i++) {
        const struct hf_mirrored_job *job = hf_mirrorer_job(m, i);
        const struct hf_alert_labels labels = {.path = job->entry.listed.cluster,
                                               .job = hf_mirrored_job_id(job)};
        char copy[80] = "no complete copy is known";
        if (job->behind_at == 0 ||
            (lag_of(job) < m->config->alerts_mirror_lag &&
             (job->has_succeeded ||
              hf_alerts_find(m->alerts, HF_ALERT_MIRROR_BEHIND, &labels) == NULL)))
            continue;
        if (job->progress.state.newest_ms != 0)
            snprintf(copy, sizeof copy, "the newest complete copy is %" PRIu64 " s old",
                     age_of(job) / 1000);
        hf_alerts_set(m->alerts, true, HF_ALERT_MIRROR_BEHIND, &labels, HF_ALERT_WARNING, "%s: %s",
                      copy,
                      hf_text_or(job->error,
                                 "copying is slower than checkpointing; check "
                                 "mirror.bandwidth and the network"));
        raised++;
    }
    hf_alerts_end(m->alerts, HF_ALERT_MIRROR_BEHIND);
}

/* ---------------------------------------------------------------------------- JSON */

static json_t *copy_json(const struct hf_mirrorer *m, const struct hf_mirrored_job *job)
{
    const char *to = m->config->mirror_target;

    if (job->progress.state.newest_ms == 0)
        return json_null();
    return json_pack(
        "{s:I, s:I, s:I, s:o?}", "checkpoint", (json_int_t)job->progress.state.newest_id,
        "completed_ms", (json_int_t)job->progress.state.newest_ms, "age_ms",
        (json_int_t)age_of(job), "path",
        json_sprintf("%.*s/%s", (int)hf_path_size(to, 0), to, job->progress.state.newest));
}

static json_t *job_json(const struct hf_mirrorer *m, const struct hf_mirrored_job *job)
{
    char ns[HF_NAME_MAX + 1] = "";
    char name[HF_NAME_MAX + 1] = "";
    char job_name[HF_JOB_NAME_SIZE];
    uint64_t held;

    hf_cluster_ref_names(job->entry.listed.cluster, ns, name, sizeof ns);
    hf_job_name_get(m->service, m->service->ops->confirmed(m->service, NULL),
                    job->entry.listed.cluster, job->entry.listed.id, job_name);
    hf_mirrorer_hold(m, job->entry.listed.cluster, job->entry.listed.id, &held);
    return json_pack(
        "{s:s, s:s, s:s, s:s?, s:s, s:o, s:I, s:I, s:b, s:o?, s:o?}", "namespace", ns, "cluster",
        name, "id", hf_mirrored_job_id(job), "name", hf_text_or(job_name, NULL), "ha",
        hf_job_source_name(job->entry.listed.kind), "copy", copy_json(m, job), "restore_points",
        (json_int_t)job->progress.state.points, "lag_ms", (json_int_t)lag_of(job), "copying",
        job->entry.task.run != NULL, "held", held != 0 ? json_integer((json_int_t)held) : NULL,
        "error", job->error != NULL ? hf_json_bytes(HF_BYTES_OF_STRING(job->error)) : NULL);
}

json_t *hf_mirrorer_jobs(const struct hf_mirrorer *m, const char *clusters, const char *after,
                         uint64_t limit)
{
    json_t *list = json_array();
    json_t *page = json_pack("{s:s?, s:o}", "target", m != NULL ? m->config->mirror_target : NULL,
                             "jobs", list);
    const struct hf_mirrored_job *last = NULL;
    char cluster[HF_PATH_MAX];
    const char *id = hf_listed_job_marker_parse(after, cluster);

    if (m == NULL || page == NULL)
        return page;
    json_t *marks = json_array();
    for (void *at = json_object_iter(m->marks); at != NULL;
         at = json_object_iter_next(m->marks, at)) {
        const char *name = json_object_iter_key(at);
        if (strcmp(clusters, "*") == 0 || strcmp(name, HF_MIRROR_TOP) == 0)
            json_array_append_new(marks, json_string(name));
    }
    json_object_set_new(page, "marks", marks);
    for (size_t i = hf_job_table_place(&m->table, cluster, id); i < m->table.count; i++) {
        const struct hf_mirrored_job *job = hf_mirrorer_job(m, i);
        if (hf_listed_job_order(&job->entry.listed, cluster, id) == 0 ||
            !hf_mirrored_job_is_shown(job) ||
            !hf_clusters_fit_path(clusters, job->entry.listed.cluster))
            continue;
        if (last != NULL && json_array_size(list) >= limit) {
            json_object_set_new(page, "next", hf_listed_job_marker(&last->entry.listed));
            break;
        }
        last = job;
        json_array_append_new(list, job_json(m, job));
    }
    return page;
}

/* ---------------------------------------------------------------------------- metrics */

void hf_mirrorer_metrics(const struct hf_mirrorer *m, const char *clusters, struct hf_buf *out)
{
    char labels[HF_LISTED_JOB_LABELS_SIZE];
    uint64_t jobs = 0;
    uint64_t uncopied = 0;
    uint64_t late = 0;
    uint64_t age_max = 0;

    if (m == NULL)
        return;
    hf_metric_head(out, "holdfast_mirror_copy_age_seconds",
                   "Age of the newest checkpoint of a job that is complete in the mirror. It is "
                   "omitted if more than metrics.jobs.limit jobs are mirrored.");
    for (size_t i = 0; i < m->table.count; i++) {
        const struct hf_mirrored_job *job = hf_mirrorer_job(m, i);
        if (!hf_mirrored_job_is_shown(job) ||
            !hf_clusters_fit_path(clusters, job->entry.listed.cluster))
            continue;
        jobs++;
        late += lag_of(job) >= m->config->alerts_mirror_lag;
        uncopied += job->progress.state.newest_ms == 0;
        if (job->progress.state.newest_ms == 0)
            continue;
        age_max = age_of(job) > age_max ? age_of(job) : age_max;
        if (m->table.count <= m->config->metrics_jobs &&
            strcmp(hf_mirrored_job_id(job), job->entry.listed.id) == 0)
            hf_metric_value(out, "holdfast_mirror_copy_age_seconds",
                            hf_listed_job_labels(&job->entry.listed, labels), age_of(job), true);
    }
    hf_metric(out, "holdfast_mirror_copy_age_max_seconds",
              "Highest age of the newest complete copy among all mirrored jobs.", age_max / 1000);
    hf_metric(out, "holdfast_mirror_jobs",
              "Number of unfinished jobs in mirror.clusters. Only the leading replica counts jobs.",
              jobs);
    hf_metric(out, "holdfast_mirror_uncopied_jobs",
              "Number of mirrored jobs for which no complete copy is known.", uncopied);
    hf_metric(out, "holdfast_mirror_behind_jobs",
              "Number of jobs whose mirror has lacked a checkpoint for alerts.mirror-lag.", late);
    if (strcmp(clusters, "*") != 0)
        return;
    hf_metric(out, "holdfast_mirror_copies_total",
              "Number of restore points that the daemon has completed in the mirror.",
              m->copies_total);
    hf_metric(out, "holdfast_mirror_copied_bytes_total",
              "Bytes of the state files that the daemon has copied to the mirror.", m->bytes_total);
    hf_metric(out, "holdfast_mirror_failures_total", "Number of failed copies to the mirror.",
              m->failures_total);
}
