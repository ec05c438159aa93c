/* Goes over the jobs with a cursor that jumps from job to job, so that of all keys of the
 * state only checkpoints are read. Series are gathered first and printed metric by metric,
 * since Prometheus wants all samples of one metric together.
 */
#include "daemon/job_metrics.h"

#include "base/memory.h"
#include "base/metric.h"
#include "rpc/access.h"
#include "store/clusters.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Jobs that are looked at for one scrape, so that it has a bounded cost. Sums leave out the
 * rest. */
enum { JOBS_MAX = 100 * 1000 };

/* The metrics that each job has. */
static const struct {
    const char *name;
    const char *help;
    bool is_ms; /* shown as seconds with three digits */
} metrics[] = {
    {"holdfast_job_checkpoint_id", "ID of the job's latest checkpoint.", false},
    {"holdfast_job_checkpoint_completed_seconds",
     "Completion time of the job's latest checkpoint, in seconds since the Unix epoch.", true},
    {"holdfast_job_checkpoint_bytes", "Size of the job's latest checkpoint in bytes.", false},
    {"holdfast_job_checkpoints", "Number of checkpoints that the job retains.", false},
};

struct row {
    char labels[1024]; /* flink_namespace="...",flink_cluster="...",flink_job="..." */
    uint64_t values[HF_COUNT_OF(metrics)];
};

struct rows {
    struct row *rows;
    size_t count; /* jobs with series of their own */
    uint64_t max;
    uint64_t jobs; /* all jobs that have checkpoints */
    uint64_t checkpoints;
    uint64_t oldest_ms; /* wall; least of all jobs' newest checkpoints */
};

/* The labels are not called `job` and `namespace`, since Prometheus sets these itself. */
static void labels_print(const char *path, const char *job, char *out, size_t size)
{
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];
    char ns_label[2 * HF_NAME_MAX + 1];
    char name_label[2 * HF_NAME_MAX + 1];

    if (!hf_cluster_ref_names(path, ns, name, sizeof ns))
        ns[0] = name[0] = '\0';
    snprintf(out, size, "flink_namespace=\"%s\",flink_cluster=\"%s\",flink_job=\"%s\"",
             hf_metric_label(ns, ns_label, sizeof ns_label),
             hf_metric_label(name, name_label, sizeof name_label), job);
}

/* Counts a job; over the limit, or without memory for a row, it adds to the sums only. */
static void job_add(struct rows *rows, struct hf_keyspace ks, const char *path, const char *job)
{
    struct hf_checkpoint_info newest;
    uint64_t count = hf_checkpoints_of(ks, path, job, true, &newest);

    if (count == 0)
        return;
    rows->jobs++;
    rows->checkpoints += count;
    if (newest.completed_ms < rows->oldest_ms)
        rows->oldest_ms = newest.completed_ms;
    struct row *list =
        rows->count < rows->max ? hf_grow(rows->rows, rows->count, sizeof *list) : NULL;
    if (list == NULL)
        return;
    rows->rows = list;
    struct row *row = &list[rows->count++];
    *row = (struct row){.values = {newest.id, newest.completed_ms, newest.size, count}};
    labels_print(path, job, row->labels, sizeof row->labels);
}

void hf_job_metrics(struct hf_keyspace ks, const char *clusters, uint64_t jobs_max,
                    struct hf_buf *out)
{
    char cursor[HF_KEY_SIZE_MAX + 2] = "";
    char path[HF_PATH_MAX];
    char job[HF_JOB_ID_SIZE];
    struct rows rows = {.max = jobs_max, .oldest_ms = UINT64_MAX};
    uint64_t steps = 0;

    for (int jobs = 0;
         jobs < JOBS_MAX && hf_job_next(ks, false, cursor, &steps, UINT64_MAX, path, job);) {
        if (hf_clusters_fit_path(clusters, path)) {
            job_add(&rows, ks, path, job);
            jobs++;
        }
    }
    hf_metric(out, "holdfast_jobs", "Number of jobs on Holdfast that have at least one checkpoint.",
              rows.jobs);
    hf_metric(out, "holdfast_jobs_checkpoints",
              "Number of checkpoints retained by all jobs on Holdfast.", rows.checkpoints);
    hf_metric(out, "holdfast_jobs_oldest_checkpoint_seconds",
              "Completion time of the oldest of all jobs' latest checkpoints, in seconds since the "
              "Unix epoch; 0 if no job has a checkpoint.",
              rows.jobs > 0 ? rows.oldest_ms / 1000 : 0);
    hf_metric(
        out, "holdfast_jobs_without_series",
        "Number of jobs on Holdfast that have no per-job series because of metrics.jobs.limit.",
        rows.jobs - rows.count);
    for (size_t i = 0; jobs_max > 0 && i < HF_COUNT_OF(metrics); i++) {
        hf_metric_head(out, metrics[i].name, metrics[i].help);
        for (size_t k = 0; k < rows.count; k++)
            hf_metric_value(out, metrics[i].name, rows.rows[k].labels, rows.rows[k].values[i],
                            metrics[i].is_ms);
    }
    hf_free(rows.rows);
}
