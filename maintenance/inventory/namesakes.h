/* maintenance/inventory/namesakes.h: finds another cluster whose job can be mistaken for a given one. */
#ifndef HF_MAINTENANCE_INVENTORY_NAMESAKES_H
#define HF_MAINTENANCE_INVENTORY_NAMESAKES_H

#include "maintenance/inventory/inventory.h"

/* The digits of a job ID in the name of a savepoint. */
enum { HF_SAVEPOINT_PREFIX_SIZE = 6 };

/* As hf_job_history.other_cluster, for a job that has a cluster. The result points into `roots`. */
const char *hf_namesake_among_roots(const struct hf_roots *roots,
                                    const struct hf_inventory_job *own, const char *directory);

#endif
