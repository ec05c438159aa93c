/* maintenance/inventory/other_runs.h: recognizes the checkpoints of another run of a job by the
 * cluster's failover history.
 *
 * While a run is in a quarantine or in the trash, another run with the same job ID can write to its
 * directory. Once that run has ended, the daemon has no record of its checkpoints. Pure. */
#ifndef HF_MAINTENANCE_INVENTORY_OTHER_RUNS_H
#define HF_MAINTENANCE_INVENTORY_OTHER_RUNS_H

#include "maintenance/selection/selection.h"

/* response: that of GET …/events, or an empty object. cluster: the response for the cluster itself. */
bool hf_history_is_complete(const json_t *response, const json_t *cluster);

/* `found` is a checkpoint in the directory of an unfinished job that history->recorded lacks. */
enum hf_run hf_run_of(const json_t *response, const json_t *cluster,
                      const struct hf_job_history *history, const json_t *found, uint64_t now_ms);

/* Whether the cluster has no leader, and the daemon has not heard from the last one since its own start. */
bool hf_history_lacks_end(const json_t *response);

#endif
