/* daemon/daemon_parts.h: one holdfastd, for the files that its life is told in. Include
 * daemon/daemon.h elsewhere.
 *
 *   daemon.c            start-up and signals
 *   shutdown.c          drain and stop
 *   background.c        the task runner and the features that use it
 *   leadership.c        what this replica does when it wins the lead, loses it or gives it up
 *   daemon_sessions.c   JobManagers' sessions and leaderships are written and told
 *   service.c           what rpc/ and the parts of the daemon ask
 *   service_metrics.c   the answer to GET /metrics
 */
#ifndef HF_DAEMON_DAEMON_PARTS_H
#define HF_DAEMON_DAEMON_PARTS_H

#include "backends/common/blob_meter.h"
#include "daemon/orphans/admission_scans.h"
#include "daemon/alert_sources.h"
#include "daemon/candidate.h"
#include "daemon/cpu_budget.h"
#include "daemon/gc/collector.h"
#include "daemon/records/recorder.h"
#include "daemon/gc/root_answers.h"
#include "daemon/zookeeper_port.h"
#include "daemon/monitor/observer.h"
#include "daemon/common/internal_txn.h"
#include "daemon/job_names.h"
#include "daemon/purger.h"
#include "daemon/recover/searches.h"
#include "daemon/replica.h"
#include "daemon/orphans/scanner.h"
#include "daemon/security.h"
#include "daemon/store_start.h"
#include "daemon/usage/surveyor.h"
#include "daemon/mirror/mirrorer.h"
#include "daemon/verify/checker.h"
#include "rpc/rpc.h"

/* One for each process. Its parts are closed one after the other, each when the one before it has
 * gone: the port, so that every request has its answer; the replica, so that every transaction has
 * come back; then those that had written, the candidate with its lease, and the store as the last.
 *
 * A part is NULL as long as the start has not reached it. One that the stop has closed must not be
 * asked any more; the candidate, of which the door may still ask who leads, is NULL then. */
struct hf_daemon {
    struct hf_service service; /* what the functions of hf_service_ops get: see hf_daemon_of */
    const struct hf_config *config;
    uv_loop_t loop;
    struct hf_blob *blob;
    struct hf_blob_meter meter;
    struct hf_store_start store;
    struct hf_replica *replica;
    struct hf_candidate *candidate;
    const char *const *settings_files;
    struct hf_runner *runner;
    struct hf_root_answers roots;
    struct hf_collector *collector;
    struct hf_recorder *recorder;
    struct hf_surveyor *surveyor;
    struct hf_observer *observer;
    struct hf_checker *checker;
    struct hf_searches *searches;
    struct hf_mirrorer *mirrorer; /* NULL without mirror.target */
    struct hf_rpc *rpc;
    struct hf_security *security;
    struct hf_scanner *scanner;
    struct hf_admission_scans *admission_scans;
    struct hf_alerts *alerts;
    struct hf_alert_sources *alert_sources;
    struct hf_zookeeper_port *door;
    uint64_t admissions[3]; /* of the webhook: allowed, warned, refused */
    char address[300];      /* "host:port" by which clients and replicas find this one */
    void (*reload)(void);   /* for SIGHUP */
    uint64_t started_wall_ms;
    uint64_t leads_since_ms; /* wall */
    /* Due when a session ends by itself. Used for the drain and the stop as well: by then no
     * session is looked at. */
    uv_timer_t sessions_timer;
    uv_timer_t housekeeping;
    struct hf_cpu_budget cpu;
    uv_signal_t signals[3]; /* SIGTERM, SIGINT and SIGHUP */
    bool leads;
    bool stopping;       /* hf_daemon_stop was called; never unset */
    int closed_parts;    /* how far the stop has come */
    bool draining;       /* takes no requests; waits for the storage */
    bool steps_down;     /* on request, see hf_daemon_step_down */
    uv_timer_cb drained; /* what follows the drain */
    /* A barrier: comes back when every transaction that was submitted before it is durable. */
    struct hf_internal_txn drain;
    struct hf_purger *purger;
    struct hf_job_names *job_names;
    unsigned capacity_logged; /* for hf_capacity_log */
    int exit_code;
};

/* shutdown.c */

/* A leader only: takes no more requests and waits until the transactions of those that were taken
 * are durable, a second at most. Then `drained` runs, as the callback of sessions_timer. */
void hf_daemon_drain(struct hf_daemon *d, uv_timer_cb drained);
/* Begins to stop; the first exit code counts. Returns at once, and may be called from any
 * callback. */
void hf_daemon_stop(struct hf_daemon *d, int exit_code);
/* Tells why the daemon cannot serve, and stops it with the exit code of the status. what: the
 * setting or the part that has failed. */
void hf_daemon_start_failed(struct hf_daemon *d, enum hf_status status, const char *what,
                            const char *text);

/* background.c */

/* Requires the alerts and the observer. */
HF_MUST_USE enum hf_status hf_daemon_background_start(struct hf_daemon *d, struct hf_error *err);
/* Ends the work that only the leader does, including the observer's. */
void hf_daemon_background_lost_lead(struct hf_daemon *d);
/* Call it after hf_runner_stop, when all transactions have come back. It waits for nothing. */
void hf_daemon_background_close(struct hf_daemon *d);

/* leadership.c */

/* The callbacks to make the replica with. */
struct hf_replica_listener hf_daemon_replica_listener(struct hf_daemon *d);
/* A leader only: drains, and hands the lead to a standby. Returns at once. */
void hf_daemon_step_down(struct hf_daemon *d);

/* daemon_sessions.c */

/* After a takeover: fills the table of sessions from the state. Without memory for all of them the
 * daemon stops. */
void hf_daemon_sessions_load(struct hf_daemon *d);
/* Carries out all that is due among sessions and leaderships. To be called after whatever can
 * change that: a session that was opened, attached or closed, an effect that was written. */
void hf_daemon_sessions_kick(struct hf_daemon *d);

/* service.c */

/* The daemon that a function of hf_service_ops is asked of. */
static inline struct hf_daemon *hf_daemon_of(struct hf_service *service)
{
    return HF_CONTAINER_OF(service, struct hf_daemon, service);
}

extern const struct hf_service_ops hf_daemon_service_ops;

/* service_metrics.c */

/* The JobManagers at both ports. */
struct hf_probe_counts hf_daemon_probes(const struct hf_daemon *d);
/* All of GET /metrics, in the text format of Prometheus. `clusters` has the patterns of what the
 * caller may see. */
bool hf_daemon_metrics(struct hf_service *service, struct hf_metrics_cursor *cursor,
                       struct hf_buf *out);

#endif
