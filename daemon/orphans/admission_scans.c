/* The request's own scan decides what the HA metadata is, whether it has an owner, and what it would
 * do. One scan cannot prove that metadata is orphaned, so a refusal also requires that the periodic
 * scans have confirmed that for the same metadata.
 *
 * A query that times out is answered at once. Its scan keeps its place until the task process returns it. */
#include "daemon/orphans/admission_scans.h"

#include "backends/kubernetes/kubernetes_names.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/text.h"
#include "daemon/orphans/admission_task.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>

enum { ADMISSION_SCANS_MAX = 64 };

struct scan {
    struct hf_task task;
    struct hf_admission_scans *scans;
    LIST_ENTRY(scan) link;
    struct hf_admission_query *query; /* NULL: it has been answered */
    struct hf_admission_scan is;
};

struct hf_admission_scans {
    const struct hf_config *config;
    const struct hf_scanner *scanner;
    struct hf_queue *queue;
    uv_timer_t timer;
    LIST_HEAD(, scan) list;
    size_t count;
    bool is_stopped;
};

static void scan_free(struct scan *scan)
{
    LIST_REMOVE(scan, link);
    scan->scans->count--;
    hf_task_remove(&scan->task);
    hf_free(scan);
}

static void query_end(struct hf_admission_query *query, const struct hf_admission_result *result)
{
    if (result->error.status != HF_OK)
        hf_log_warn("admission.not_checked", "namespace=%s cluster=%s error=%s", query->subject.ns,
                    query->subject.clusters[result->cluster],
                    hf_log_quote(result->error.text).text);
    query->done(query, result);
}

static void query_give_up(struct hf_admission_query *query, const char *why)
{
    struct hf_admission_result result = {.cluster = 0};

    hf_error_set(&result.error, HF_UNAVAILABLE, "%s", why);
    query_end(query, &result);
}

/* Answers the queries that are due at `now_ms`, and starts the timer for the next. */
static void scans_expire(struct hf_admission_scans *scans, uint64_t now_ms, const char *why);

static void timer_cb(uv_timer_t *timer)
{
    scans_expire(timer->data, hf_clock_now_ms(),
                 "the scan did not finish within the webhook's timeout");
}

static void scans_expire(struct hf_admission_scans *scans, uint64_t now_ms, const char *why)
{
    uint64_t next_ms = UINT64_MAX;

    for (struct scan *scan = LIST_FIRST(&scans->list), *next; scan != NULL; scan = next) {
        struct hf_admission_query *query = scan->query;
        next = LIST_NEXT(scan, link);
        if (query != NULL && scan->is.deadline_ms <= now_ms) {
            scan->query = NULL;
            if (scan->task.run != NULL)
                hf_run_stop(scan->task.run);
            else
                scan_free(scan);
            query_give_up(query, why);
            next = LIST_FIRST(&scans->list); /* the response may have started another query */
        } else if (query != NULL && scan->is.deadline_ms < next_ms) {
            next_ms = scan->is.deadline_ms;
        }
    }
    if (next_ms != UINT64_MAX)
        uv_timer_start(&scans->timer, timer_cb, next_ms - now_ms, 0);
}

static bool is_confirmed(const struct scan *scan, size_t index)
{
    const struct hf_scanner *scanner = scan->scans->scanner;
    const json_t *last =
        hf_scanner_knows(scanner)
            ? hf_scanner_find(scanner, scan->is.subject.ns, scan->is.subject.clusters[index])
            : NULL;
    const json_t *jobs = json_object_get(last, "jobs");
    const struct hf_admission_summary *now = &scan->is.summaries[index];
    uint64_t checkpoints = 0;

    for (size_t i = 0; i < json_array_size(jobs); i++)
        checkpoints +=
            (uint64_t)json_integer_value(json_object_get(json_array_get(jobs, i), "checkpoint"));
    return json_is_true(json_object_get(last, "orphan")) &&
           (uint64_t)json_integer_value(json_object_get(last, "changed_ms")) == now->changed_ms &&
           json_array_size(jobs) == now->jobs && checkpoints == now->checkpoints;
}

/* A refusal outweighs a warning of harm, which outweighs "not checked". */
static int severity_of(const struct hf_admission_result *result)
{
    if (result->finding.effect == HF_START_HARMED)
        return result->doubt[0] == '\0' ? 4 : 3;
    return result->error.status != HF_OK ? 2 : result->finding.effect != HF_START_UNAFFECTED;
}

static void scan_start(struct hf_run *run)
{
    struct hf_wire request = hf_wire_writer();

    HF_WIRE(&request, HF_CONTAINER_OF(run->task, struct scan, task)->is);
    hf_run_send(run, &request, 0);
}

static void scan_done(struct hf_run *run, struct hf_wire *reply, const struct hf_error *failure)
{
    struct scan *scan = HF_CONTAINER_OF(run->task, struct scan, task);
    const struct hf_admission_result *worst = &scan->is.results[0];

    hf_run_end(run);
    if (reply != NULL)
        HF_WIRE(reply, scan->is);
    else
        scan->is.results[0].error = *failure;
    for (size_t i = 0; scan->query != NULL && i < scan->is.subject.count; i++) {
        struct hf_admission_result *result = &scan->is.results[i];
        result->cluster = i;
        if (result->doubt[0] == '\0' && !is_confirmed(scan, i))
            snprintf(result->doubt, sizeof result->doubt,
                     "the periodic scans have not found it unchanged for orphans.min-age");
        if (severity_of(result) > severity_of(worst))
            worst = result;
    }
    struct hf_admission_query *query = scan->query;
    scan->query = NULL;
    if (query != NULL)
        query_end(query, worst);
    scan_free(scan);
}

/* A name that Kubernetes does not allow has no ConfigMaps. */
static bool is_covered(const struct hf_config *config, const struct hf_admission_subject *subject)
{
    const char *list = config->orphans_namespace;
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];

    if (!hf_kube_is_namespace(subject->ns) || !hf_kube_is_name(subject->clusters[0]))
        return false;
    while (hf_kube_next_namespace(&list, namespace_)) {
        if (namespace_[0] == '\0' || strcmp(namespace_, subject->ns) == 0)
            return true;
    }
    return false;
}

void hf_admission_scans_start(struct hf_admission_scans *scans, struct hf_admission_query *query)
{
    if (!is_covered(scans->config, &query->subject)) {
        query->done(query, &(struct hf_admission_result){.cluster = 0});
        return;
    }
    if (scans->is_stopped || scans->count == ADMISSION_SCANS_MAX) {
        query_give_up(query, scans->is_stopped
                                 ? "the daemon is stopping"
                                 : "too many admission requests are waiting for a scan");
        return;
    }
    struct scan *scan = hf_calloc(1, sizeof *scan);
    if (scan == NULL) {
        query_give_up(query, "out of memory");
        return;
    }
    scan->task.due_at = uv_now(scans->timer.loop);
    scan->task.team = hf_text_hash(HF_TEXT_HASH, query->subject.ns, strlen(query->subject.ns));
    scan->scans = scans;
    scan->query = query;
    scan->is.deadline_ms = hf_clock_now_ms() + query->wait_ms;
    scan->is.subject = query->subject;
    LIST_INSERT_HEAD(&scans->list, scan, link);
    scans->count++;
    hf_task_add(scans->queue, &scan->task);
    hf_queue_kick(scans->queue);
    timer_cb(&scans->timer);
}

static void scans_close(void *owner)
{
    uv_close((uv_handle_t *)&((struct hf_admission_scans *)owner)->timer, NULL);
}

struct hf_admission_scans *hf_admission_scans_new(uv_loop_t *loop, struct hf_runner *runner,
                                                  const struct hf_config *config,
                                                  const struct hf_scanner *scanner)
{
    static const struct hf_queue_ops ops = {
        .start = scan_start, .done = scan_done, .close = scans_close, .free = hf_free};
    struct hf_admission_scans *scans = hf_calloc(1, sizeof *scans);

    if (scans == NULL)
        return NULL;
    *scans = (struct hf_admission_scans){.config = config, .scanner = scanner};
    scans->queue = hf_queue_new(runner, &hf_admission_kind, &ops, scans);
    uv_timer_init(loop, &scans->timer);
    scans->timer.data = scans;
    return scans;
}

void hf_admission_scans_stop(struct hf_admission_scans *scans)
{
    if (scans == NULL)
        return;
    scans->is_stopped = true;
    scans_expire(scans, UINT64_MAX, "the daemon is stopping");
}
