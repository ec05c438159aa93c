/* maintenance/inventory/succession.h: decides whether several runs are one job, and which of them has
 * its newest state.
 *
 * Two runs are one job if one was restored from the other. Without such a record, they must have the same
 * name, place and operators, and one must have ended before the other began. If only the storage knows
 * them, the last one must also continue the checkpoint IDs. All calls block. */
#ifndef HF_MAINTENANCE_INVENTORY_SUCCESSION_H
#define HF_MAINTENANCE_INVENTORY_SUCCESSION_H

#include "maintenance/inventory/advice.h"

/* How a run matches the user's request, in rising order of precision. */
enum hf_match { HF_MATCH_NONE, HF_MATCH_CLUSTER, HF_MATCH_SUCCESSOR, HF_MATCH_JOB };

struct hf_found_run {
    /* It has no history but `job` and `runs`, and no `recovery`. */
    struct hf_inventory_job job;
    struct hf_advice advice;
    enum hf_match match;
    /* Owns what `job` points to. */
    json_t *memory;
};

/* Sorts the runs, the last one first. HF_CONFLICT: they are not one job, and `err` has the reason. */
HF_MUST_USE enum hf_status hf_succession_order(struct hf_files_by_uri *places,
                                               struct hf_found_run **runs, size_t count,
                                               struct hf_error *err);
/* Makes the advice of the first of the sorted runs that of the whole job. A candidate of another run
 * gets the member "job". */
void hf_succession_combine(struct hf_files_by_uri *places, struct hf_found_run **runs,
                           size_t count);

/* Whether a run that was restored from `parent` may be a clone instead of its continuation: the parent was
 * not stopped, and either ran beside it, or had newer state and is in another cluster. Both are records. */
bool hf_run_may_be_clone(const json_t *child, const json_t *parent);

/* The run's cluster, or "". */
const char *hf_found_run_cluster(const struct hf_found_run *run);
/* The newest candidate that the run has written, restorable or not; or NULL. */
const json_t *hf_found_run_newest(const struct hf_found_run *run);

#endif
