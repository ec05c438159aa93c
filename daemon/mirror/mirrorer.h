/* daemon/mirror/mirrorer.h: the leading replica copies the checkpoints of running jobs to
 * mirror.target, in a task process. See docs/concepts/mirroring.md. Loop thread only.
 *
 * Without mirror.target there is no mirrorer, and all functions accept NULL. */
#ifndef HF_DAEMON_MIRROR_MIRRORER_H
#define HF_DAEMON_MIRROR_MIRRORER_H

#include "daemon/monitor/observer.h"
#include "daemon/tasks/runner.h"

struct hf_mirrorer;

/* Checks the mirror.* settings and reads mirror.target-config. Sends no request. */
HF_MUST_USE enum hf_status hf_mirrorer_check(const struct hf_config *config, struct hf_error *err);

/* The runner frees the mirrorer. */
HF_MUST_USE enum hf_status hf_mirrorer_new(struct hf_mirrorer **out, struct hf_runner *runner,
                                           struct hf_service *service, struct hf_alerts *alerts,
                                           const struct hf_observer *observer,
                                           struct hf_error *err);

/* Call it before a transaction is submitted on the state `pending`, which has that revision. It may add
 * a write to the transaction. `m` is not NULL. */
void hf_mirrorer_note(struct hf_mirrorer *m, struct hf_txn *txn, struct hf_keyspace pending,
                      uint64_t revision);

/* As `mirror_hold` and `mirror_jobs` of struct hf_service_ops. */
bool hf_mirrorer_hold(const struct hf_mirrorer *m, const char *cluster_path, const char *job,
                      uint64_t *out_id);
json_t *hf_mirrorer_jobs(const struct hf_mirrorer *m, const char *clusters, const char *after,
                         uint64_t limit);
/* Appends Prometheus text. clusters: patterns as in hf_identity. */
void hf_mirrorer_metrics(const struct hf_mirrorer *m, const char *clusters, struct hf_buf *out);

#endif
