/* Stops the daemon: drains the requests (leader only), steps down, and then closes the parts one
 * after the other, each in the callback of the previous one, until the loop has no handle left.
 *
 * The order of closing matters. Requests are answered before the replica goes. The parts that
 * submit transactions are closed after the replica, when all their submissions have come
 * back. The lease is given up only after that, so that no other replica leads while a write
 * is in progress. The daemon cancels all tasks first, and no step waits for them.
 */
#include "daemon/daemon_parts.h"

#include "base/log.h"
#include "daemon/systemd.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

/* How long a leader that stops waits for the storage. Clients whose write takes longer hear that
 * its outcome is unknown, and ask the next leader. */
enum { DRAIN_MS = 1000 };

enum { UPLOADS_MS = 10 }; /* between two checks for unfinished uploads */

/* The barrier is back, whatever its status: nothing is left to wait for. A timer of 0 ms
 * brings the next step into a turn of its own, since this runs within a step of the journal. */
static void drain_done(struct hf_internal_txn *drain, enum hf_status status)
{
    struct hf_daemon *d = HF_CONTAINER_OF(drain, struct hf_daemon, drain);

    (void)status;
    if (d->draining)
        uv_timer_start(&d->sessions_timer, d->drained, 0, 0);
}

/* The clients of what is under way hear yes or no, and not that the outcome is unknown. The record
 * of alerts is submitted before the barrier, to be durable as well. */
void hf_daemon_drain(struct hf_daemon *d, uv_timer_cb drained)
{
    d->leads = false;
    hf_zookeeper_port_drain(d->door);
    hf_daemon_background_lost_lead(d);
    d->draining = true;
    d->drained = drained;
    uv_timer_start(&d->sessions_timer, drained, DRAIN_MS, 0);
    hf_alerts_flush(d->alerts);
    d->drain.submission = (struct hf_submission){.answer = HF_OK}; /* not routine: ends a batch */
    hf_internal_txn_submit(&d->drain, &d->service, drain_done);
}

/* The last step of a stop, once the store has done with uploads that were broken off. The loop ends
 * by itself when the last handle is closed. */
static void stop_handles(uv_timer_t *timer)
{
    struct hf_daemon *d = timer->data;

    if (d->service.uploads > 0) {
        uv_timer_start(timer, stop_handles, UPLOADS_MS, 0);
        return;
    }
    uv_close((uv_handle_t *)&d->sessions_timer, NULL);
    uv_close((uv_handle_t *)&d->housekeeping, NULL);
    /* The task processes may still be ending, and a further signal must not change the exit code. */
    for (size_t i = 0; i < HF_COUNT_OF(d->signals); i++) {
        const int number = d->signals[i].signum;
        uv_close((uv_handle_t *)&d->signals[i], NULL);
        signal(number, SIG_IGN);
    }
    hf_zookeeper_port_close(d->door);
    d->door = NULL;
    hf_security_close(d->security);
    if (d->blob != NULL)
        hf_blob_close(d->blob, NULL, NULL);
}

/* Closes the next parts, and runs again when the one is gone that the others have to wait for.
 * Those that the start has not reached are NULL, and gone at once. */
static void stop_next(void *arg)
{
    struct hf_daemon *d = arg;

    switch (d->closed_parts++) {
    case 0: /* all requests are answered and all connections closed */
        hf_replica_close(d->replica, stop_next, d);
        break;
    case 1: /* all transactions have come back, also those of the parts that are closed here */
        hf_job_names_close(d->job_names);
        d->job_names = NULL;
        hf_daemon_background_close(d);
        hf_alerts_close(d->alerts);
        /* Nothing of this replica is on its way to the store, so the lease can be released. */
        hf_candidate_close(d->candidate, stop_next, d);
        break;
    default:
        d->candidate = NULL;
        stop_handles(&d->sessions_timer);
    }
}

/* Runs in a turn of its own, since a stop may be asked for within a callback of a part that
 * is to be closed. */
static void stop_now(uv_timer_t *timer)
{
    struct hf_daemon *d = timer->data;

    uv_timer_stop(timer);
    d->draining = false;
    hf_candidate_stop(d->candidate);
    hf_alerts_stop(d->alerts);
    hf_alert_sources_stop(d->alert_sources);
    /* hf_replica_unelected brings back every submission, so that requests that wait for the
     * storage get an answer before their connections are closed. */
    if (d->replica != NULL)
        hf_replica_unelected(d->replica);
    if (d->rpc != NULL)
        hf_rpc_close(d->rpc, stop_next, d);
    else
        stop_next(d);
}

void hf_daemon_stop(struct hf_daemon *d, int exit_code)
{
    if (d->stopping)
        return;
    d->stopping = true;
    hf_cpu_budget_close(&d->cpu);
    hf_admission_scans_stop(d->admission_scans);
    hf_runner_stop(d->runner);
    d->exit_code = exit_code;
    hf_systemd_notify("STOPPING=1");
    d->draining = false; /* the end of a step-down's drain must not take the stop's timer */
    if (d->leads)
        hf_daemon_drain(d, stop_now);
    else
        uv_timer_start(&d->sessions_timer, stop_now, 0, 0);
}

/* People and scripts get a sentence; programs that read the log get a line of it. */
void hf_daemon_start_failed(struct hf_daemon *d, enum hf_status status, const char *what,
                            const char *text)
{
    bool is_read = strcmp(d->config->log_format, "json") == 0 || hf_log_priority(HF_LOG_ERROR)[0];

    if (!is_read)
        fprintf(stderr, "holdfastd: %s: %s\n", what, text);
    else
        hf_log_error("daemon.start_failed", "status=%s at=%s error=%s", hf_status_name(status),
                     what, hf_log_quote(text).text);
    hf_daemon_stop(d, hf_status_exit(status));
}
