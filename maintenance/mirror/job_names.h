/* maintenance/mirror/job_names.h: decides which job a new restore point belongs to. `_metadata` has no job ID, so in a
 * directory without one, only the HA sources and the checkpoint IDs are evidence. This module does no I/O. */
#ifndef HF_MAINTENANCE_MIRROR_JOB_NAMES_H
#define HF_MAINTENANCE_MIRROR_JOB_NAMES_H

#include "maintenance/mirror/mirror.h"
#include "maintenance/mirror/series.h"

/* Returns the member "job" of the record for the checkpoint `id`, whose _metadata has this digest. */
json_t *hf_mirror_job_names(const struct hf_mirror_series *series, const struct hf_mirror_job *job,
                            const struct hf_mirror_options *options, uint64_t id,
                            const char *digest);

#endif
