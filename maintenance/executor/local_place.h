/* maintenance/executor/local_place.h: where this host keeps the `.holdfast` (work_dir.h) of a job. */
#ifndef HF_MAINTENANCE_EXECUTOR_LOCAL_PLACE_H
#define HF_MAINTENANCE_EXECUTOR_LOCAL_PLACE_H

#include "base/error.h"

/* Writes the path for hf_gc_store_init: the job's directory itself, or for remote storage a path below
 * `state_dir`. `out` has HF_GC_FILES_PATH_MAX bytes. */
HF_MUST_USE enum hf_status hf_gc_target_place(const char *uri, const char *state_dir, char *out,
                                              struct hf_error *err);

#endif
