/* daemon/alert_sources.h: the conditions that the daemon can see by itself, raised and
 * cleared through daemon/monitor/alerts.h.
 *
 *   every replica    storage, leader, lease, certificate, task processes
 *   the leader only  leader changes, lost sessions, changes of JobManagers, jobs, quotas, garbage
 *                    collection, orphaned HA metadata
 *
 * Conditions of jobs come from daemon/monitor/job_alerts.c, those of garbage collection from
 * daemon/gc/collector_status.c. What each rule means to an operator is in docs/operations/alerts.md.
 */
#ifndef HF_DAEMON_ALERT_SOURCES_H
#define HF_DAEMON_ALERT_SOURCES_H

#include <stdbool.h>

struct hf_alert_sources;

/* The parts of the daemon that the sources read. Alerts are raised through `alerts`. */
struct hf_alert_inputs {
    struct uv_loop_s *loop;
    const struct hf_config *config;
    struct hf_service *service;
    struct hf_alerts *alerts;
    const struct hf_blob_meter *meter;
    const struct hf_candidate *candidate;
    const struct hf_runner *runner;
    const struct hf_collector *collector;
    const struct hf_observer *observer;
    struct hf_scanner *scanner;
    const struct hf_security *security;
    const struct hf_zookeeper_port *door; /* NULL: none */
    bool is_store_not_atomic;             /* see store_start.h */
};

/* Copies `inputs`. The parts must live until the last call of hf_alert_sources_tick.
 * NULL: no memory. */
struct hf_alert_sources *hf_alert_sources_new(const struct hf_alert_inputs *inputs);
/* Ends the round over all clusters, before the parts are closed. Both accept NULL. */
void hf_alert_sources_stop(struct hf_alert_sources *sources);
void hf_alert_sources_free(struct hf_alert_sources *sources);
/* Call this about twice a second. Each source has a pace of its own, and a large installation
 * is walked a part at a time, so that one call never holds up the loop. */
void hf_alert_sources_tick(struct hf_alert_sources *sources);
/* Call this when the replica begins to lead. Forgets what was counted in an earlier reign:
 * sessions of another leader's time would raise alerts that say nothing about this
 * one. */
void hf_alert_sources_reset(struct hf_alert_sources *sources);
/* Counts a session that ended by silence or by a broken connection, for session-churn.
 * Sessions that their JobManager closed must not be counted. */
void hf_alert_sources_session_lost(struct hf_alert_sources *sources);

#endif
