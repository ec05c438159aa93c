/* maintenance/inventory/namesakes.h: finds another cluster whose job can be mistaken for a given one. */
#ifndef HF_MAINTENANCE_INVENTORY_NAMESAKES_H
#define HF_MAINTENANCE_INVENTORY_NAMESAKES_H

#include "maintenance/inventory/daemon_api.h"
#include "maintenance/inventory/inventory.h"
#include "maintenance/inventory/resources.h"

/* The digits of a job ID in the name of a savepoint. */
enum { HF_SAVEPOINT_PREFIX_SIZE = 6 };

/* As hf_job_history.other_cluster, for a job that has a cluster. The result points into `roots`. */
const char *hf_namesake_among_roots(const struct hf_roots *roots,
                                    const struct hf_inventory_job *own, const char *directory);

struct hf_daemon_namesakes {
    struct hf_daemon_api api;
    /* The entries of GET /v1/jobs, which also cache each job's directory. */
    json_t *jobs;
    /* `own` was read from Flink's own HA metadata. */
    bool is_from_stock_flink;
};
/* The same among the daemon's jobs, including ended ones. Returns `out` or NULL. */
const char *hf_namesake_at_daemon(const struct hf_daemon_namesakes *daemon,
                                  const struct hf_inventory_job *own, const char *directory,
                                  char out[HF_RESOURCE_NAME_SIZE]);

/* The same among the records of runs, which outlive a job: one that has written to `directory` after the
 * last recorded checkpoint of `own`. Returns `out` or NULL. */
const char *hf_namesake_among_runs(const struct hf_run_records *runs,
                                   const struct hf_inventory_job *own, const char *directory,
                                   char out[HF_RESOURCE_NAME_SIZE]);

#endif
