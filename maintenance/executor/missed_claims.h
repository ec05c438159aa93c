/* maintenance/executor/missed_claims.h: a job can claim a checkpoint between the plan of a run and its
 * removal. Version 0.7.0 and earlier then skipped the missing `_metadata`, and still moved the shared files to
 * the trash. A purge must keep those files. */
#ifndef HF_MAINTENANCE_EXECUTOR_MISSED_CLAIMS_H
#define HF_MAINTENANCE_EXECUTOR_MISSED_CLAIMS_H

#include "maintenance/executor/history.h"

/* `run` was read with HF_GC_SUMS. HF_EXISTS: its trash has such a file, and `held` counts the run. */
HF_MUST_USE enum hf_status hf_missed_claims_check(const struct hf_gc_store *store,
                                                  const struct hf_gc_history *run,
                                                  struct hf_gc_held *held, struct hf_error *err);

#endif
