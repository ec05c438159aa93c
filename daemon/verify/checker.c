/* One attempt to verify a job:
 *
 *   check_start    loop     takes a free slot
 *   graph_read     loop     has read the job graph from the metadata store, if the job has one there
 *   barrier_done   loop     only for a suspected job: this replica still leads, so its state is current
 *   check_submit   loop     copies the job's checkpoint pointers, as late as possible
 *   check_run      worker   hf_running_job_verify
 *   check_done     loop     records the result, or schedules another attempt
 *
 * A worker gets no pointer into the table. A storage call cannot be interrupted, and on a mounted
 * file system it may never return. Nothing waits for a worker, except the stop for STOP_MS. */
#include "daemon/verify/checker_parts.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/text.h"
#include "loop/background.h"
#include "loop/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    TICK_MS = 1000,
    /* The pause after a listing is this many times its duration, and at least TICK_MS. */
    LISTING_PAUSE_FACTOR = 50,
    LISTING_PAUSE_MAX_MS = 30 * 1000,
    STOP_MS = 1000,
    STOP_POLL_MS = 10,
    OPEN_STORAGES_MAX = 2, /* that a slot keeps between attempts */
    /* limit.payload may have been higher when a graph was stored. A Java array holds no more. */
    GRAPH_BYTES_MAX = INT32_MAX,
};

static void timer_cb(uv_timer_t *timer);

/* Has timer_cb run soon. With a timeout of 0, libuv 1.44 could run it without polling for I/O. */
static void checker_kick(struct hf_checker *c)
{
    if (c->leads)
        uv_timer_start(&c->timer, timer_cb, 1, 0);
}

/* ---------------------------------------------------------------------------- the listing */

static void listing_run(struct hf_job *job)
{
    struct hf_checker *c = HF_CONTAINER_OF(job, struct hf_checker, listing.job);

    hf_stored_jobs_list(c->listing.ks, c->config, "*", &c->listing.jobs);
}

static void listing_done(struct hf_job *job)
{
    struct hf_checker *c = HF_CONTAINER_OF(job, struct hf_checker, listing.job);

    hf_keyspace_unref(c->listing.ks);
    c->listing.is_busy = false;
    hf_background_enter();
    if (c->listing.term == c->term) {
        if (!c->listing.jobs.is_incomplete && hf_checker_merge(c))
            c->listed_ms = c->listing.started_ms;
        uint64_t now = hf_clock_now_ms();
        uint64_t pause = (now - c->listing.started_at) * LISTING_PAUSE_FACTOR;
        uint64_t most = c->config->verify_interval / 4;
        if (most == 0 || most > LISTING_PAUSE_MAX_MS)
            most = LISTING_PAUSE_MAX_MS;
        pause = pause < most ? pause : most;
        c->listing.due_at = now + (pause > TICK_MS ? pause : TICK_MS);
    }
    hf_job_listing_release(&c->listing.jobs);
    hf_background_leave();
    checker_kick(c);
}

static void listing_start(struct hf_checker *c, uint64_t now)
{
    c->listing.is_busy = true;
    c->listing.term = c->term;
    c->listing.started_at = now;
    c->listing.started_ms = hf_clock_wall_ms();
    c->listing.ks = hf_keyspace_ref(c->service->ops->confirmed(c->service, NULL));
    c->listing.job.run = listing_run;
    c->listing.job.done = listing_done;
    hf_worker_submit(c->lister, &c->listing.job);
}

/* ---------------------------------------------------------------------------- an attempt's end */

/* NULL: the job has ended, or the lead has changed, since the attempt began. */
static struct hf_checked_job *job_of(const struct hf_attempt *check)
{
    const struct hf_checker *c = check->checker;
    struct hf_checked_job *job =
        check->term == c->term ? hf_checker_find(c, check->cluster, check->id) : NULL;

    return job != NULL && job->is_busy ? job : NULL;
}

/* Frees the slot. The job, if it still exists, is due again after `pause_ms`. */
static void check_end(struct hf_attempt *check, uint64_t pause_ms)
{
    struct hf_checked_job *job = job_of(check);

    if (job != NULL) {
        job->is_busy = false;
        job->due_at = pause_ms == HF_NEVER ? HF_NEVER : hf_clock_now_ms() + pause_ms;
        job->history = check->history;
        check->history = (struct hf_job_history){.count = 0};
    }
    hf_job_history_release(&check->history);
    hf_job_verdict_release(&check->result);
    hf_job_recovery_release(&check->source.job.recovery);
    hf_blob_req_release(&check->graph);
    check->state = HF_ATTEMPT_IDLE;
    checker_kick(check->checker);
}

/* Only changes are logged. */
static void result_log(const struct hf_checked_job *job, const struct hf_job_verdict *now)
{
    const struct hf_cluster_label cluster = hf_cluster_label(job->listed.cluster);
    const struct hf_log_text reason = hf_log_quote(hf_text_or(now->reason, ""));

    if (job->checked_ms != 0 && job->result.verdict == now->verdict)
        return;
    if (now->verdict == HF_NOT_RESTORABLE)
        hf_log_error("verify.not_restorable",
                     "cluster=%s job=%s checkpoint=%" PRIu64 " last_restorable=%s reason=%s",
                     cluster.text, job->listed.id, now->checkpoint.id,
                     hf_text_or(now->last_restorable.path, "-"), reason.text);
    else if (now->verdict == HF_NOT_CHECKED)
        hf_log_info("verify.not_checked", "cluster=%s job=%s reason=%s", cluster.text,
                    job->listed.id, reason.text);
}

/* How long the HA metadata that the daemon has of this job may lag behind Flink. HF_NEVER: its
 * JobManager does not respond, so the lag is unknown. */
static uint64_t lag_of(const struct hf_attempt *check)
{
    const struct hf_checker *c = check->checker;
    uint64_t lag = 0;

    if (check->source.kind == HF_SOURCE_OBSERVED &&
        !hf_observer_lag(c->observer, check->cluster, check->id, &lag))
        return HF_NEVER;
    return lag + hf_checker_pause_ms(c);
}

static void check_done(struct hf_job *done)
{
    struct hf_attempt *check = HF_CONTAINER_OF(done, struct hf_attempt, job);
    struct hf_checker *c = check->checker;
    struct hf_checked_job *job = job_of(check);

    if (job == NULL) {
        check_end(check, 0);
        return;
    }
    uint64_t lag = check->result.is_suspected ? lag_of(check) : 0;
    if (lag == HF_NEVER) {
        hf_job_verdict_set(&check->result, HF_NOT_CHECKED,
                           "the JobManager does not respond, and Flink may have replaced the last "
                           "checkpoint that it reported");
    } else if (check->result.is_suspected && ++job->attempts < HF_VERIFY_SUSPICIONS_MAX) {
        check_end(check, lag + 1);
        return;
    }
    result_log(job, &check->result);
    hf_job_verdict_release(&job->result);
    job->result = check->result;
    check->result = (struct hf_job_verdict){.reason = NULL};
    job->checked_at = check->started_at;
    job->checked_ms = check->started_ms;
    job->attempts = 0;
    c->checks_total++;
    hf_checker_alert(c, job);
    /* The next listing then shows what has changed during the check as news. */
    if (job->listed.graph_revision != check->source.graph_revision)
        job->listed.graph_revision = 0;
    job->listed.after_newest = hf_stored_job_after_newest(&check->source);
    check_end(check, 0);
    job->due_at = hf_checker_next_due(c, job);
}

/* ---------------------------------------------------------------------------- an attempt */

static void graph_take(const struct hf_attempt *check, struct hf_job_recovery *recovery)
{
    const struct hf_bytes bytes = hf_buf_bytes(&check->graph.data);
    const struct hf_hash digest = hf_hash_of(bytes);
    enum hf_status status = check->graph.error.status;

    if (status == HF_OK && hf_hash_equal(&digest, &check->payload.digest))
        recovery->graph = bytes;
    else if (status == HF_OK || status == HF_NOT_FOUND)
        hf_error_set(&recovery->obstacle, HF_CORRUPT,
                     "the job graph is %s in the metadata store (%s)",
                     status == HF_OK ? "corrupt" : "missing", check->payload.blob);
    else
        hf_error_set(&recovery->obstacle, HF_UNAVAILABLE, "the job graph was not checked: %s",
                     check->graph.error.text);
}

static void check_run(struct hf_job *job)
{
    struct hf_attempt *check = HF_CONTAINER_OF(job, struct hf_attempt, job);
    struct hf_running_job *running = &check->source.job;

    if (check->payload.blob[0] != '\0' && running->recovery.obstacle.status == HF_OK)
        graph_take(check, &running->recovery);
    hf_running_job_verify(&check->places, running, check->known_at, &check->history,
                          &check->result);
    if (check->places.count > OPEN_STORAGES_MAX)
        hf_files_by_uri_release(&check->places);
}

/* False: the attempt has ended, because the job has. The next listing removes the job. */
static bool source_read(struct hf_attempt *check)
{
    struct hf_checker *c = check->checker;

    hf_job_recovery_release(&check->source.job.recovery);
    if (job_of(check) != NULL &&
        hf_stored_job_read(c->service->ops->confirmed(c->service, NULL), c->config, check->cluster,
                           check->id, &check->source))
        return true;
    check_end(check, TICK_MS);
    return false;
}

static void check_submit(struct hf_attempt *check)
{
    if (!source_read(check))
        return;
    struct hf_running_job *running = &check->source.job;
    const struct hf_checked_job *job = job_of(check);
    if (strcmp(check->source.graph.blob, check->payload.blob) != 0) {
        check_end(check, 0); /* the job graph was replaced */
        return;
    }
    /* The daemon cannot see the job results of stock Flink, which deletes the job graph last. The
     * restore path in that graph may be long gone. */
    if (check->source.kind == HF_SOURCE_ZOOKEEPER && running->count == 0 && job->had_checkpoints &&
        job->listed.graph_revision == check->source.graph_revision) {
        running->recovery.graph_uri = NULL;
        hf_error_set(
            &running->recovery.obstacle, HF_CONFLICT,
            "the job's checkpoints were removed from the HA metadata, as Flink does when a "
            "job ends");
    }
    uint64_t lag = lag_of(check);
    check->known_at = check->started_at > lag ? check->started_at - lag : 0;
    check->job.run = check_run;
    check->job.done = check_done;
    hf_worker_submit(check->checker->pool, &check->job);
}

static void barrier_done(struct hf_internal_txn *barrier, enum hf_status status)
{
    struct hf_attempt *check = HF_CONTAINER_OF(barrier, struct hf_attempt, barrier);

    if (status == HF_OK)
        check_submit(check);
    else
        check_end(check, TICK_MS);
}

/* A deposed leader still has checkpoints that Flink has deleted since. */
static void check_prove(struct hf_attempt *check)
{
    if (check->history.count > 0 && job_of(check) != NULL)
        hf_internal_barrier(&check->barrier, check->checker->service, barrier_done);
    else
        check_submit(check);
}

static void graph_read(struct hf_blob_req *req, enum hf_status status)
{
    struct hf_attempt *check = req->arg;

    check->checker->reads_graph = false;
    req->error.status = status;
    checker_kick(check->checker);
    check_prove(check);
}

static void graph_read_next(struct hf_checker *c)
{
    struct hf_attempt *next = NULL;

    for (size_t i = 0; i < HF_VERIFY_THREADS && !c->reads_graph; i++) {
        struct hf_attempt *check = &c->checks[i];
        if (check->state == HF_ATTEMPT_WAITS_FOR_GRAPH &&
            (next == NULL || check->started_at < next->started_at))
            next = check;
    }
    if (next == NULL)
        return;
    c->reads_graph = true;
    next->state = HF_ATTEMPT_BUSY;
    hf_blob_read(c->service->blob, &next->graph, next->payload.blob, 0, 0, GRAPH_BYTES_MAX,
                 graph_read);
}

static void check_start(struct hf_attempt *check, struct hf_checked_job *job, uint64_t now)
{
    check->state = HF_ATTEMPT_BUSY;
    check->term = check->checker->term;
    snprintf(check->cluster, sizeof check->cluster, "%s", job->listed.cluster);
    memcpy(check->id, job->listed.id, sizeof check->id);
    check->storage = job->listed.storage;
    check->started_at = now;
    check->started_ms = hf_clock_wall_ms();
    check->graph = (struct hf_blob_req){.arg = check};
    check->history = job->history;
    job->history = (struct hf_job_history){.count = 0};
    job->is_busy = true;
    if (!source_read(check))
        return;
    check->payload = check->source.graph;
    if (check->payload.blob[0] != '\0')
        check->state = HF_ATTEMPT_WAITS_FOR_GRAPH;
    else
        check_prove(check);
}

/* ---------------------------------------------------------------------------- the timer */

static bool storage_has_room(const struct hf_checker *c, uint64_t storage)
{
    unsigned busy = 0;

    for (size_t i = 0; i < HF_VERIFY_THREADS; i++)
        busy += c->checks[i].state != HF_ATTEMPT_IDLE && c->checks[i].storage == storage;
    return busy < HF_VERIFY_THREADS_PER_STORAGE;
}

/* The job that has been due for longest. Suspected jobs come first, so that a backlog does not
 * delay an alert twice. Lowers *wake_at to the time at which the next job becomes due. */
static struct hf_checked_job *job_pick(const struct hf_checker *c, uint64_t now, uint64_t *wake_at)
{
    struct hf_checked_job *best = NULL;
    uint64_t best_rank = HF_NEVER;

    for (size_t i = 0; i < c->count; i++) {
        struct hf_checked_job *job = &c->jobs[i];
        uint64_t rank = job->attempts > 0 ? 0 : job->due_at;
        if (job->is_busy || !job->is_listed)
            continue;
        if (job->due_at > now) {
            *wake_at = job->due_at < *wake_at ? job->due_at : *wake_at;
        } else if (rank < best_rank && storage_has_room(c, job->listed.storage)) {
            best = job;
            best_rank = rank;
        }
    }
    return best;
}

static void timer_cb(uv_timer_t *timer)
{
    struct hf_checker *c = timer->data;
    uint64_t now = hf_clock_now_ms();
    uint64_t wake_at = now + TICK_MS;

    hf_background_enter();
    if (!c->listing.is_busy && c->listing.due_at <= now)
        listing_start(c, now);
    for (size_t i = 0; i < HF_VERIFY_THREADS; i++) {
        if (c->checks[i].state != HF_ATTEMPT_IDLE)
            continue;
        struct hf_checked_job *job = job_pick(c, now, &wake_at);
        if (job != NULL && c->pool == NULL)
            c->pool = hf_worker_new_background(c->loop, HF_VERIFY_THREADS);
        if (job == NULL || c->pool == NULL)
            break;
        check_start(&c->checks[i], job, now);
    }
    graph_read_next(c);
    hf_checker_record_save(c);
    hf_background_leave();
    if (c->leads && !uv_is_active((uv_handle_t *)timer))
        uv_timer_start(timer, timer_cb, wake_at - now, 0);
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
    for (size_t i = 0; i < c->count; i++) {
        struct hf_checked_job *job = &c->jobs[i];
        if (!hf_checker_is_selected(job, query))
            continue;
        jobs++;
        if (job->checked_ms >= since_ms && !hf_checker_is_stale(c, job))
            continue;
        pending++;
        if (job->attempts == 0 && job->due_at > now)
            job->due_at = now;
    }
    bool is_listed = c->listed_ms >= since_ms;
    if (!is_listed)
        c->listing.due_at = now;
    checker_kick(c);
    return json_pack("{s:I, s:I, s:I, s:b}", "since_ms", (json_int_t)since_ms, "jobs", jobs,
                     "pending", pending, "done", is_listed && pending == 0);
}

/* ---------------------------------------------------------------------------- life cycle */

struct hf_checker *hf_checker_new(uv_loop_t *loop, struct hf_service *service,
                                  struct hf_alerts *alerts, const struct hf_observer *observer)
{
    struct hf_checker *c = hf_calloc(1, sizeof *c);

    if (c == NULL)
        return NULL;
    c->lister = hf_worker_new_background(loop, 1);
    if (c->lister == NULL) {
        hf_free(c);
        return NULL;
    }
    c->loop = loop;
    c->config = service->config;
    c->has_interval = hf_config_is_given(c->config, "verify.interval");
    c->service = service;
    c->alerts = alerts;
    c->observer = observer;
    for (size_t i = 0; i < HF_VERIFY_THREADS; i++) {
        c->checks[i].checker = c;
        c->checks[i].places.config = c->config;
    }
    uv_timer_init(loop, &c->timer);
    c->timer.data = c;
    return c;
}

void hf_checker_lead(struct hf_checker *c)
{
    hf_checker_lost_lead(c);
    c->leads = true;
    c->leads_at = c->listing.due_at = hf_clock_now_ms();
    hf_checker_record_load(c);
    uv_timer_start(&c->timer, timer_cb, TICK_MS + hf_background_held_ms(), 0);
}

void hf_checker_lost_lead(struct hf_checker *c)
{
    if (!c->leads)
        return;
    c->leads = false;
    c->term++;
    uv_timer_stop(&c->timer);
    hf_checker_forget_all(c);
    for (size_t i = 0; i < HF_VERIFY_THREADS; i++) {
        if (c->checks[i].state == HF_ATTEMPT_WAITS_FOR_GRAPH)
            check_end(&c->checks[i], 0);
    }
}

static bool is_idle(const struct hf_checker *c)
{
    for (size_t i = 0; i < HF_VERIFY_THREADS; i++) {
        if (c->checks[i].state != HF_ATTEMPT_IDLE)
            return false;
    }
    return true;
}

static void stop_cb(uv_timer_t *timer)
{
    struct hf_checker *c = timer->data;

    if (!is_idle(c) && hf_clock_now_ms() < c->stops_at)
        return;
    if (c->pool != NULL && !is_idle(c))
        hf_worker_abandon(c->pool);
    else if (c->pool != NULL)
        hf_worker_close(c->pool, NULL, NULL);
    c->is_abandoned = c->pool != NULL && !is_idle(c);
    uv_close((uv_handle_t *)timer, NULL);
}

void hf_checker_stop(struct hf_checker *c)
{
    if (c == NULL)
        return;
    hf_checker_lost_lead(c);
    hf_worker_close(c->lister, NULL, NULL);
    c->stops_at = hf_clock_now_ms() + STOP_MS;
    uv_timer_start(&c->timer, stop_cb, 0, STOP_POLL_MS);
}

bool hf_checker_free(struct hf_checker *c)
{
    if (c == NULL)
        return true;
    if (c->is_abandoned)
        return false;
    for (size_t i = 0; i < HF_VERIFY_THREADS; i++)
        hf_files_by_uri_release(&c->checks[i].places);
    hf_free(c);
    return true;
}
