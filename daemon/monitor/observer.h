/* daemon/monitor/observer.h: asks the JobManagers of Flink clusters by their REST interface for
 * jobs and checkpoints, and records the answers (store/observed.h). Only the leader does this. See
 * docs/concepts/observed.md.
 *
 * A cluster is asked for its jobs about once a second, and for the checkpoints of a job every
 * observe.interval. A JobManager shows only the newest checkpoints (web.checkpoints.history,
 * 10 by default), so a job that makes them quickly is asked more often. Checkpoints that were
 * completed between two looks and never shown are counted as missed.
 *
 * Each cluster gets one request at a time, and at most 32 clusters are asked at once. The
 * polls are background work (loop/background.h). If its budget does not suffice, the clusters take
 * turns and all intervals grow. Loop thread only.
 */
#ifndef HF_DAEMON_MONITOR_OBSERVER_H
#define HF_DAEMON_MONITOR_OBSERVER_H

#include "base/config.h"
#include "daemon/monitor/alerts.h"
#include "rpc/service.h"

#include <uv.h>

struct hf_observer;

/* HF_INVALID: observe.clusters or a certificate is wrong, err says which. */
HF_MUST_USE enum hf_status hf_observer_check(const struct hf_config *config, struct hf_error *err);
/* config has passed hf_observer_check. Every argument must outlive the observer. */
HF_MUST_USE enum hf_status hf_observer_new(struct hf_observer **out_observer, uv_loop_t *loop,
                                           const struct hf_config *config,
                                           struct hf_service *service, struct hf_alerts *alerts,
                                           struct hf_error *err);
/* The replica leads: begins to ask, when observe.clusters or observe.known is set. */
void hf_observer_lead(struct hf_observer *observer);
/* Cancels requests and forgets the clusters. What was recorded stays in the store; alerts
 * stay as they are, since the next leader takes them over. */
void hf_observer_lost_lead(struct hf_observer *observer);
/* Call this after all transactions have come back (the replica is closed). Frees the observer once
 * its requests have ended. NULL is fine. */
void hf_observer_close(struct hf_observer *observer);

/* New reference: state of the cluster at its last look, for GET /v1/observed. NULL: the
 * cluster is not observed, or no memory. cluster_path: "/clusters/<ns>/<cluster>". */
json_t *hf_observer_live(const struct hf_observer *o, const char *cluster_path);
/* Has the cluster's jobs listed before all other polls. */
void hf_observer_poll_now(struct hf_observer *o, const char *cluster_path);
bool hf_observer_watches(const struct hf_observer *o, const char *cluster_path);
/* How far the recorded checkpoints of a job can lag behind its JobManager. False: the lag is
 * unknown, because the polls fail or are late. */
bool hf_observer_lag(const struct hf_observer *o, const char *cluster_path, const char *job,
                     uint64_t *out_ms);
typedef bool (*hf_observer_skips)(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                  const char *job);
/* Moves `ref` to the next observed cluster; an empty path begins. False: there is none. Raises
 * checkpoint-failing and checkpoint-old for its jobs. The latter is omitted where `skips` returns
 * true, because the caller checks the age against the store. Call this within a round of both rules
 * (hf_alerts_begin). All other conditions are raised and cleared after each answer. */
bool hf_observer_alert_checkpoints(const struct hf_observer *observer, struct hf_cluster_ref *ref,
                                   hf_observer_skips skips);
/* Appends Prometheus text. clusters: patterns as in hf_identity; jobs of other clusters get
 * no series. */
void hf_observer_metrics(const struct hf_observer *observer, const char *clusters,
                         struct hf_buf *out);

#endif
