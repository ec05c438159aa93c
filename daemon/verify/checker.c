/* One attempt to verify a job:
 *
 *   check_start    the runner has given the job a slot
 *   graph_read     has read the job graph from the metadata store, if the job has one there
 *   barrier_done   only for a suspected job: this replica still leads, so its state is current
 *   check_send     copies the job's checkpoint pointers, as late as possible
 *   check_done     records the result, or schedules another attempt */
#include "daemon/verify/checker_parts.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/text.h"
#include "daemon/tasks/cluster_rules.h"
#include "loop/clock.h"
#include "rpc/access.h"

#include <inttypes.h>
#include <string.h>

enum {
    TICK_MS = 1000,
    /* A job keeps its last result if the task process fails during fewer of its checks in a row. */
    FAILURES_MAX = 3,
    /* limit.payload may have been higher when a graph was stored. A Java array holds no more. */
    GRAPH_BYTES_MAX = INT32_MAX,
};

/* NULL: the job has ended, or the lead has changed, since the attempt began. */
static struct hf_checked_job *job_of(const struct hf_attempt *check)
{
    struct hf_task *task = check->run->task;

    return task != NULL ? HF_CONTAINER_OF(task, struct hf_checked_job, entry.task) : NULL;
}

/* ---------------------------------------------------------------------------- an attempt's end */

/* The job, if it still exists, is due again at that time. */
static void check_end(struct hf_attempt *check, uint64_t due_at)
{
    struct hf_checked_job *job = job_of(check);

    if (job != NULL) {
        job->entry.task.due_at = due_at;
        /* So that a backlog does not delay an alert twice. */
        job->entry.task.is_urgent = job->attempts > 0;
    }
    check->waits_for_graph = false;
    hf_blob_req_release(&check->graph);
    hf_run_end(check->run);
}

/* Only changes are logged. */
static void result_log(const struct hf_checked_job *job, const struct hf_job_verdict *now)
{
    const struct hf_cluster_label cluster = hf_cluster_label(job->entry.listed.cluster);
    const struct hf_log_text reason = hf_log_quote(hf_text_or(now->reason, ""));

    if (job->checked_ms != 0 && job->result.verdict == now->verdict)
        return;
    if (now->verdict == HF_NOT_RESTORABLE)
        hf_log_error("verify.not_restorable",
                     "cluster=%s job=%s checkpoint=%" PRIu64 " last_restorable=%s reason=%s",
                     cluster.text, job->entry.listed.id, now->checkpoint.id,
                     hf_text_or(now->last_restorable.path, "-"), reason.text);
    else if (now->verdict == HF_NOT_CHECKED)
        hf_log_info("verify.not_checked", "cluster=%s job=%s reason=%s", cluster.text,
                    job->entry.listed.id, reason.text);
}

/* How long the HA metadata that the daemon has of this job may lag behind Flink. HF_NEVER: its
 * JobManager does not respond, so the lag is unknown. */
static uint64_t lag_of(const struct hf_checker *c, const struct hf_listed_job *job)
{
    uint64_t lag = 0;

    if (job->kind == HF_SOURCE_OBSERVED &&
        !hf_observer_lag(c->observer, job->cluster, job->id, &lag))
        return HF_NEVER;
    return lag + hf_checker_pause_ms(c);
}

/* Takes over the verdict, and returns when the job is due next. */
static uint64_t verdict_take(struct hf_checker *c, const struct hf_attempt *check,
                             struct hf_job_verdict *verdict, enum hf_run_status end)
{
    struct hf_checked_job *job = job_of(check);
    struct hf_listed_job *listed = &job->entry.listed;
    const uint64_t lag = verdict->is_suspected ? lag_of(c, listed) : 0;

    if (lag == HF_NEVER)
        hf_job_verdict_set(verdict, HF_NOT_CHECKED,
                           "the JobManager does not respond, and Flink may have replaced the last "
                           "checkpoint that it reported");
    else if (verdict->is_suspected && ++job->attempts < HF_VERIFY_SUSPICIONS_MAX)
        return hf_clock_now_ms() + lag + 1;
    result_log(job, verdict);
    hf_job_verdict_release(&job->result);
    job->result = *verdict;
    *verdict = (struct hf_job_verdict){.reason = NULL};
    job->checked_at = check->run->started_at;
    job->checked_ms = check->started_ms;
    job->attempts = 0;
    c->checks_total++;
    job->end = end;
    if (end != HF_RUN_OPEN)
        hf_checker_resolve(c, job, "the job has ended");
    hf_checker_alert(c, job);
    hf_checker_record_save(c);
    /* The next listing then shows what has changed during the check as news. */
    if (listed->graph_revision != check->graph_revision)
        listed->graph_revision = 0;
    listed->after_newest = check->after_newest;
    listed->absence = check->absence;
    return hf_checker_next_due(c, job);
}

static void check_done(struct hf_run *run, struct hf_wire *result, const struct hf_error *failure)
{
    struct hf_checker *c = run->owner;
    struct hf_attempt *check = &c->checks[run->slot];
    struct hf_checked_job *job = job_of(check);
    struct hf_job_verdict verdict = {0};
    enum hf_run_status end = HF_RUN_OPEN;
    uint64_t due_at = 0;

    if (job != NULL && result != NULL)
        hf_check_result_wire(result, &job->history, &verdict, &end);
    if (job != NULL && result != NULL && hf_wire_is_good(result)) {
        job->entry.task.failures = 0;
        due_at = verdict_take(c, check, &verdict, end);
    } else if (job != NULL) {
        due_at = hf_clock_now_ms() + hf_task_fail(&job->entry.task);
        hf_job_verdict_release(&verdict);
        hf_job_verdict_set(&verdict, HF_NOT_CHECKED, "%s",
                           failure != NULL ? failure->text : "out of memory");
        if (run->is_culprit || job->entry.task.failures >= FAILURES_MAX)
            due_at = verdict_take(c, check, &verdict, HF_RUN_OPEN);
    }
    hf_job_verdict_release(&verdict);
    check_end(check, due_at);
}

/* ---------------------------------------------------------------------------- an attempt */

/* False: the attempt has ended, because the job has. The next listing removes the job. */
static bool source_read(struct hf_attempt *check, struct hf_stored_job *out)
{
    const struct hf_checker *c = check->run->owner;
    const struct hf_checked_job *job = job_of(check);

    if (job != NULL && hf_stored_job_read(c->service->ops->confirmed(c->service, NULL), c->config,
                                          job->entry.listed.cluster, job->entry.listed.id, out))
        return true;
    check_end(check, hf_clock_now_ms() + TICK_MS);
    return false;
}

static bool is_allowed(const struct hf_checker *c, const struct hf_checked_job *job)
{
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];

    return c->service->access == NULL ||
           (hf_cluster_ref_names(job->entry.listed.cluster, ns, name, sizeof ns) &&
            hf_access_allows_folder(c->service->access, ns, name, job->refused));
}

static void refusal_apply(const struct hf_checker *c, struct hf_checked_job *job,
                          struct hf_stored_job *source)
{
    if (job->refused == NULL)
        return;
    if (is_allowed(c, job) || job->refused_graph_revision != source->graph_revision ||
        job->refused_after_newest != hf_stored_job_after_newest(source)) {
        hf_free(job->refused);
        job->refused = NULL;
    }
    if (job->refused != NULL)
        hf_error_set(&source->job.recovery.obstacle, HF_CORRUPT, HF_VERIFY_REFUSED "%.400s",
                     job->refused);
}

static void order_send(struct hf_attempt *check, struct hf_stored_job *source)
{
    const struct hf_checker *c = check->run->owner;
    struct hf_checked_job *job = job_of(check);
    const uint64_t lag = lag_of(c, &job->entry.listed);
    const uint64_t started_at = check->run->started_at;
    struct hf_wire request = hf_wire_writer();
    struct hf_check_order order = {.job = &source->job,
                                   .history = &job->history,
                                   .known_at = started_at > lag ? started_at - lag : 0,
                                   .absence = source->absence,
                                   .result_stores = job->result_stores,
                                   .graph_uri = source->job.recovery.graph_uri,
                                   .payload = check->payload,
                                   .graph = hf_buf_bytes(&check->graph.data),
                                   .graph_error = check->graph.error};
    char ns[HF_NAME_MAX + 1];

    if (!hf_cluster_ref_names(job->entry.listed.cluster, ns, order.cluster_id, sizeof ns))
        order.cluster_id[0] = '\0';
    /* Stock Flink deletes the job graph last, and its result store may be unknown. The restore path
     * in that graph may be long gone. */
    if (source->kind == HF_SOURCE_ZOOKEEPER && source->job.count == 0 && job->had_checkpoints &&
        job->entry.listed.graph_revision == source->graph_revision) {
        source->job.recovery.graph_uri = NULL;
        hf_error_set(
            &source->job.recovery.obstacle, HF_CONFLICT,
            "the job's checkpoints were removed from the HA metadata, as Flink does when a "
            "job ends");
    }
    refusal_apply(c, job, source);
    hf_stored_job_seek_newer_state(c->service, job->entry.listed.cluster, source);
    check->graph_revision = source->graph_revision;
    check->absence = source->absence;
    job->has_new_stores = false;
    check->after_newest = hf_stored_job_after_newest(source);
    hf_check_order_wire(&request, &order);
    hf_cluster_rules_write(&request, c->service, job->entry.listed.cluster, true);
    hf_blob_req_release(&check->graph);
    hf_run_send(check->run, &request, 0);
}

static void check_send(struct hf_attempt *check)
{
    struct hf_stored_job source;

    if (!source_read(check, &source))
        return;
    /* Since the listing, a first checkpoint may have moved the job to a storage with no free slot. */
    struct hf_task *task = check->run->task;
    task->storage = hf_stored_job_storage(&source);
    if (strcmp(source.graph.blob, check->payload.blob) == 0 && task->storage == check->run->storage)
        order_send(check, &source);
    else
        check_end(check, 0); /* the job graph or the storage has changed */
    hf_job_recovery_release(&source.job.recovery);
}

static void barrier_done(struct hf_internal_txn *barrier, enum hf_status status)
{
    struct hf_attempt *check = HF_CONTAINER_OF(barrier, struct hf_attempt, barrier);

    if (status == HF_OK)
        check_send(check);
    else
        check_end(check, hf_clock_now_ms() + TICK_MS);
}

/* A deposed leader still has checkpoints that Flink has deleted since. */
static void check_prove(struct hf_attempt *check)
{
    const struct hf_checker *c = check->run->owner;

    if (job_of(check) != NULL && job_of(check)->history.count > 0)
        hf_internal_barrier(&check->barrier, c->service, barrier_done);
    else
        check_send(check);
}

static void graph_read_next(struct hf_checker *c);

static void graph_read(struct hf_blob_req *req, enum hf_status status)
{
    struct hf_attempt *check = req->arg;
    struct hf_checker *c = check->run->owner;

    c->reads_graph = false;
    req->error.status = status;
    check_prove(check);
    graph_read_next(c);
}

static void graph_read_next(struct hf_checker *c)
{
    struct hf_attempt *next = NULL;

    for (size_t i = 0; i < HF_VERIFY_SLOTS && !c->reads_graph; i++) {
        struct hf_attempt *check = &c->checks[i];
        if (check->waits_for_graph &&
            (next == NULL || check->run->started_at < next->run->started_at))
            next = check;
    }
    if (next == NULL)
        return;
    c->reads_graph = true;
    next->waits_for_graph = false;
    hf_blob_read(c->service->blob, &next->graph, next->payload.blob, 0, 0, GRAPH_BYTES_MAX,
                 graph_read);
}

static void check_start(struct hf_run *run)
{
    struct hf_checker *c = run->owner;
    struct hf_attempt *check = &c->checks[run->slot];
    struct hf_stored_job source;

    *check = (struct hf_attempt){.run = run, .started_ms = hf_clock_wall_ms(), .graph.arg = check};
    if (!source_read(check, &source))
        return;
    check->payload = source.graph;
    hf_job_recovery_release(&source.job.recovery);
    check->waits_for_graph = check->payload.blob[0] != '\0';
    if (check->waits_for_graph)
        graph_read_next(c);
    else
        check_prove(check);
}

bool hf_checker_refusal_set(const struct hf_checker *c, struct hf_checked_job *job, const char *uri)
{
    struct hf_stored_job source;

    if (!hf_stored_job_read(c->service->ops->confirmed(c->service, NULL), c->config,
                            job->entry.listed.cluster, job->entry.listed.id, &source))
        return false;
    hf_free(job->refused);
    job->refused = hf_strndup(uri, strnlen(uri, HF_ERROR_TEXT_MAX));
    job->refused_graph_revision = source.graph_revision;
    job->refused_after_newest = hf_stored_job_after_newest(&source);
    hf_job_recovery_release(&source.job.recovery);
    return true;
}

void hf_checker_commit_refused(struct hf_checker *c, const char *cluster_path, const char *id,
                               const char *uri)
{
    if (!c->leads || !hf_job_id_is_valid(id))
        return;
    struct hf_tabled_job *known = hf_job_table_find(&c->table, cluster_path, id);
    struct hf_tabled_job *entry =
        known != NULL ? known : hf_job_table_add(&c->table, cluster_path, id);
    struct hf_checked_job *job = (struct hf_checked_job *)entry;
    if (job == NULL)
        return;
    const bool is_new = job->refused == NULL;
    if (!hf_checker_refusal_set(c, job, uri)) {
        if (known == NULL)
            hf_job_table_remove(&c->table, entry);
    } else if (!entry->is_listed) {
        c->lists_at = 0;
    } else if (is_new) {
        entry->task.due_at = 0;
    }
}

json_t *hf_checker_request(struct hf_checker *c, const struct hf_verify_query *query)
{
    uint64_t now = hf_clock_now_ms();
    uint64_t now_ms = hf_clock_wall_ms();
    uint64_t since_ms = now_ms > query->max_age_ms ? now_ms - query->max_age_ms : 1;
    json_int_t jobs = 0;
    json_int_t pending = 0;

    if (query->since_ms != 0 && query->since_ms < since_ms)
        since_ms = query->since_ms;
    for (size_t i = 0; i < c->table.count; i++) {
        struct hf_checked_job *job = hf_checker_job(c, i);
        if (!hf_checker_is_selected(job, query))
            continue;
        jobs++;
        if (job->checked_ms >= since_ms && !hf_checker_is_stale(c, job))
            continue;
        pending++;
        if (job->entry.is_listed && job->attempts == 0 && job->entry.task.due_at > now)
            job->entry.task.due_at = now;
    }
    bool is_listed = c->listed_ms >= since_ms;
    if (!is_listed && c->leads)
        hf_job_table_refresh(&c->table);
    hf_queue_kick(c->table.queue);
    return json_pack("{s:I, s:I, s:I, s:b}", "since_ms", (json_int_t)since_ms, "jobs", jobs,
                     "pending", pending, "done", is_listed && pending == 0);
}

/* ---------------------------------------------------------------------------- life cycle */

static void checker_tick(void *owner)
{
    struct hf_checker *c = owner;

    if (c->lists_at <= hf_clock_now_ms())
        hf_job_table_refresh(&c->table);
    hf_checker_record_save(c);
}

static void checker_lead(void *owner)
{
    struct hf_checker *c = owner;

    c->leads = true;
    c->leads_at = c->lists_at = hf_clock_now_ms();
    hf_checker_record_load(c);
}

static void checker_lost_lead(void *owner)
{
    struct hf_checker *c = owner;

    c->leads = c->is_dirty = false;
    c->alerting = c->listed_ms = 0;
    hf_job_table_clear(&c->table);
    for (size_t i = 0; i < HF_VERIFY_SLOTS; i++) {
        if (c->checks[i].waits_for_graph)
            check_end(&c->checks[i], 0);
    }
}

struct hf_checker *hf_checker_new(struct hf_runner *runner, struct hf_service *service,
                                  struct hf_alerts *alerts, const struct hf_observer *observer,
                                  const struct hf_scanner *scanner)
{
    static const struct hf_queue_ops ops = {.start = check_start,
                                            .done = check_done,
                                            .tick = checker_tick,
                                            .tick_ms = TICK_MS,
                                            .lead = checker_lead,
                                            .lost_lead = checker_lost_lead,
                                            .free = hf_free};
    struct hf_checker *c = hf_calloc(1, sizeof *c);

    if (c == NULL)
        return NULL;
    c->config = service->config;
    c->has_interval = hf_config_is_given(c->config, "verify.interval");
    c->service = service;
    c->alerts = alerts;
    c->observer = observer;
    c->scanner = scanner;
    c->table = (struct hf_job_table){.ops = &hf_checker_table_ops,
                                     .service = service,
                                     .runner = runner,
                                     .queue = hf_queue_new(runner, &hf_verify_kind, &ops, c),
                                     .clusters = "*"};
    return c;
}
