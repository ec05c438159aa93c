/* maintenance/mirror/attempt.h: turns a plan into a restore point. */
#ifndef HF_MAINTENANCE_MIRROR_ATTEMPT_H
#define HF_MAINTENANCE_MIRROR_ATTEMPT_H

#include "maintenance/mirror/plan.h"
#include "maintenance/mirror/source_metadata.h"

/* Copies the plan's files with `transfer`, whose directory and files it sets, and then makes _metadata
 * visible. HF_GONE: a source file was deleted. HF_CONFLICT: another process or a job has deleted
 * something that the plan relies on. HF_CORRUPT: the verifier rejects the copy. After a failure, a
 * later attempt can reuse the files. It adds "metadata_size" to the record. */
HF_MUST_USE enum hf_status hf_mirror_attempt(struct hf_mirror_series *series,
                                             const struct hf_mirror_plan *plan,
                                             struct hf_source_metadata *metadata, json_t *record,
                                             struct hf_copy_transfer *transfer,
                                             struct hf_error *err);

#endif
