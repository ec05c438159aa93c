/* What the collector tells: routes, alerts and metrics. */
#include "daemon/gc/collector_parts.h"

#include "base/metric.h"
#include "loop/clock.h"
#include "rpc/access.h"
#include "rpc/patterns.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

const char *hf_collector_what_name(enum hf_collect_what what)
{
    static const char *const names[] = {"discards", "plan", "sweep"};

    return names[what];
}

static json_t *names_of(const char *cluster, const char *id)
{
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];

    if (!hf_cluster_ref_names(cluster, ns, name, sizeof ns))
        return NULL;
    return json_pack("{s:s, s:s, s:s}", "namespace", ns, "cluster", name, "job", id);
}

/* What the task process is doing, with its progress in files. `planned` is 0 until the plan is
 * made. */
static json_t *busy_json(const struct hf_collector *c)
{
    const struct hf_collect_task *task = c->pass.count > 0 ? STAILQ_FIRST(&c->pass.tasks) : c->task;

    if (task == NULL)
        return json_null();
    json_t *now = names_of(task->cluster, task->id);
    json_object_update_new(
        now, json_pack("{s:s, s:I, s:I, s:I}", "what", hf_collector_what_name(task->what),
                       "took_ms", (json_int_t)(hf_clock_now_ms() - c->run->started_at), "planned",
                       (json_int_t)hf_run_figure(c->run, HF_COLLECT_PLANNED), "done",
                       (json_int_t)hf_run_figure(c->run, HF_COLLECT_DONE)));
    return now;
}

struct sums {
    uint64_t jobs;
    uint64_t discards;
    uint64_t failing;  /* jobs whose last task of either kind failed */
    uint64_t requests; /* that the sweeps or plans of one gc.interval need */
};

static struct sums sums_of(const struct hf_collector *c, const char *clusters)
{
    struct sums sums = {0};

    for (size_t i = 0; i < c->count; i++) {
        const struct hf_watched *w = c->jobs[i];
        if (!hf_clusters_fit_path(clusters, w->cluster))
            continue;
        sums.jobs++;
        sums.discards += w->discards;
        sums.failing +=
            w->tasks[HF_OF_DISCARDS].failures > 0 || w->tasks[HF_OF_SWEEPS].failures > 0;
        sums.requests += hf_collector_is_off(c) ? 0 : w->requests;
    }
    return sums;
}

json_t *hf_collector_status(const struct hf_collector *c, const char *clusters)
{
    struct sums sums = sums_of(c, clusters);

    return json_pack("{s:s, s:o, s:I, s:I, s:I, s:I, s:I, s:{s:I, s:I, s:I, s:I, s:I, s:I}}",
                     "policy", c->config->gc_policy, "now", busy_json(c), "jobs",
                     (json_int_t)sums.jobs, "discards", (json_int_t)sums.discards, "failing",
                     (json_int_t)sums.failing, "not_planned", (json_int_t)0, "requests_expected",
                     (json_int_t)sums.requests, "totals", "discards_finished",
                     (json_int_t)c->struck, "files", (json_int_t)c->files, "bytes",
                     (json_int_t)c->bytes, "plans", (json_int_t)c->runs[HF_COLLECT_PLAN], "sweeps",
                     (json_int_t)c->runs[HF_COLLECT_SWEEP], "failures", (json_int_t)c->failures);
}

static json_t *outcome_json(const struct hf_outcome *o)
{
    if (o == NULL)
        return json_null();
    const struct hf_collect_result *result = &o->result;
    json_t *reasons = json_object();
    for (int i = 0; i < HF_GC_REASON_COUNT; i++) {
        if (result->reasons[i] > 0)
            json_object_set_new(reasons, hf_gc_reason_name((enum hf_gc_reason)i),
                                json_integer((json_int_t)result->reasons[i]));
    }
    return json_pack(
        "{s:s, s:s, s:s?, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:s?, "
        "s:b, s:o}",
        "what", hf_collector_what_name(o->what), "status", hf_status_name(o->status), "message",
        o->text[0] != '\0' ? o->text : NULL, "at_ms", (json_int_t)o->at_ms, "took_ms",
        (json_int_t)o->took_ms, "discards", (json_int_t)o->struck, "to_go",
        (json_int_t)result->to_go, "to_go_bytes", (json_int_t)result->to_go_bytes, "files",
        (json_int_t)result->files, "bytes", (json_int_t)result->bytes, "kept",
        (json_int_t)result->kept, "uncertain", (json_int_t)result->uncertain, "waiting",
        (json_int_t)result->waiting, "plan", result->plan_id[0] != '\0' ? result->plan_id : NULL,
        "trash", result->trash, "reasons", reasons);
}

static json_t *job_json(const struct hf_collector *c, const struct hf_watched *w)
{
    json_t *job = names_of(w->cluster, w->id);
    uint64_t now = hf_clock_now_ms();
    uint64_t sweep_at = hf_collector_sweep_at(c, w);

    json_object_update_new(
        job, json_pack("{s:I, s:b, s:I, s:o, s:o}", "discards", (json_int_t)w->discards, "due",
                       (int)w->discards_due, "next_sweep_in_ms",
                       (json_int_t)(sweep_at > now ? sweep_at - now : 0), "last_discards",
                       outcome_json(w->last[0]), "last_sweep", outcome_json(w->last[1])));
    return job;
}

bool hf_collector_job(const struct hf_collector *c, const char *cluster_path, const char *job,
                      json_t **out_job)
{
    const struct hf_watched *w = hf_collector_find(c, cluster_path, job);

    if (w != NULL && out_job != NULL)
        *out_job = job_json(c, w);
    return w != NULL;
}

/* `after` and "next" are "<ns> <cluster> <job>", with names encoded as in keys: a '/' would
 * need escaping in a query. The job `after` may have disappeared meanwhile: the page then
 * begins where it would have been. */
json_t *hf_collector_jobs(const struct hf_collector *c, const char *clusters, const char *after,
                          uint64_t limit)
{
    char cluster[HF_PATH_MAX];
    char next[HF_PATH_MAX + HF_JOB_ID_SIZE];
    size_t at = 0;
    bool is = false;
    json_t *list = json_array();
    const char *job = strrchr(after, ' ');

    if (job != NULL) {
        snprintf(cluster, sizeof cluster, "/clusters/%.*s", (int)(job - after), after);
        for (char *s = cluster; *s != '\0'; s++)
            *s = *s == ' ' ? '/' : *s;
        at = hf_collector_place(c, cluster, job + 1, &is) + 0u;
        at += is;
    }
    const struct hf_watched *last = NULL;
    bool more = false;
    for (; at < c->count; at++) {
        if (!hf_clusters_fit_path(clusters, c->jobs[at]->cluster))
            continue;
        more = json_array_size(list) == limit;
        if (more)
            break;
        last = c->jobs[at];
        json_array_append_new(list, job_json(c, last));
    }
    json_t *answer = json_pack("{s:o}", "jobs", list);
    if (more && last != NULL) {
        snprintf(next, sizeof next, "%s %s", last->cluster + strlen("/clusters/"), last->id);
        for (char *s = next; *s != '\0'; s++)
            *s = *s == '/' ? ' ' : *s;
        json_object_set_new(answer, "next", json_string(next));
    }
    return answer;
}

/* Tells of the kind of task that has failed more often in a row. */
static void job_alert(const struct hf_collector *c, const struct hf_watched *w,
                      struct hf_alerts *alerts)
{
    const struct hf_alert_labels labels = {.path = w->cluster, .job = w->id};
    uint64_t wall = hf_clock_wall_ms();
    int worse = w->tasks[HF_OF_SWEEPS].failures > w->tasks[HF_OF_DISCARDS].failures;

    if (w->tasks[worse].failures >= c->config->alerts_gc_failures)
        hf_alerts_set(alerts, true, HF_ALERT_GC_FAILING, &labels, HF_ALERT_WARNING,
                      "%u consecutive failures: %s", w->tasks[worse].failures,
                      w->last[worse] != NULL ? w->last[worse]->text : "");
    if (w->oldest_ms > 0 &&
        w->oldest_ms + c->config->gc_grace + c->config->alerts_discards_age < wall)
        hf_alerts_set(alerts, true, HF_ALERT_DISCARDS_STUCK, &labels, HF_ALERT_WARNING,
                      "%" PRIu64 " deletions are pending, the oldest for %" PRIu64 " h",
                      w->discards, (wall - w->oldest_ms) / 3600000);
}

void hf_collector_alert(const struct hf_collector *c, struct hf_alerts *alerts)
{
    if (!c->has_all)
        return;
    hf_alerts_begin(alerts, HF_ALERT_GC_FAILING);
    hf_alerts_begin(alerts, HF_ALERT_DISCARDS_STUCK);
    for (size_t i = 0; i < c->count; i++)
        job_alert(c, c->jobs[i], alerts);
    hf_alerts_end(alerts, HF_ALERT_GC_FAILING);
    hf_alerts_end(alerts, HF_ALERT_DISCARDS_STUCK);
}

void hf_collector_metrics(const struct hf_collector *c, const char *clusters, struct hf_buf *out)
{
    struct sums sums = sums_of(c, clusters);

    hf_metric(out, "holdfast_gc_jobs", "Number of jobs that the garbage collector tracks.",
              sums.jobs);
    hf_metric(out, "holdfast_gc_discards",
              "Number of checkpoints whose deletion is recorded but not finished.", sums.discards);
    hf_metric(out, "holdfast_gc_failing_jobs",
              "Number of jobs whose last garbage collection failed.", sums.failing);
    hf_metric(out, "holdfast_gc_requests_expected",
              "Estimated number of requests to checkpoint storage that the sweeps of one "
              "gc.interval require.",
              sums.requests);
    hf_metric(out, "holdfast_gc_working",
              "1 while a garbage collection task is running, otherwise 0.", c->run != NULL);
    hf_metric(out, "holdfast_gc_discards_finished_total",
              "Number of pending checkpoint deletions that the daemon finished.", c->struck);
    hf_metric(out, "holdfast_gc_files_total",
              "Number of files that garbage collection deleted or moved to the trash.", c->files);
    hf_metric(out, "holdfast_gc_bytes_total",
              "Bytes of the files that garbage collection deleted or moved to the trash.",
              c->bytes);
    hf_metric(out, "holdfast_gc_plans_total",
              "Number of read-only garbage collection scans of a job's checkpoint directory.",
              c->runs[HF_COLLECT_PLAN]);
    hf_metric(out, "holdfast_gc_sweeps_total",
              "Number of garbage collection sweeps of a job's checkpoint directory.",
              c->runs[HF_COLLECT_SWEEP]);
    hf_metric(out, "holdfast_gc_failures_total", "Number of failed garbage collection tasks.",
              c->failures);
}
