/* maintenance/inventory/other_runs.h: recognizes the checkpoints of another run of a job by the
 * cluster's failover history.
 *
 * While a run is in a quarantine or in the trash, another run with the same job ID can write to its
 * directory. Once that run has ended, the daemon has no record of its checkpoints. Pure. */
#ifndef HF_MAINTENANCE_INVENTORY_OTHER_RUNS_H
#define HF_MAINTENANCE_INVENTORY_OTHER_RUNS_H

#include "maintenance/verify/selection.h"

/* events: those of GET …/events, oldest first. `found` is a checkpoint in the job's directory that
 * history->recorded lacks. False also if the events do not show it. */
bool hf_is_of_other_run(const json_t *events, const struct hf_job_history *history,
                        const json_t *found);

#endif
