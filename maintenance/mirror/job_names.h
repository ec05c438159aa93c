/* maintenance/mirror/job_names.h: decides which job a new restore point belongs to. `_metadata` has no job ID, so in a
 * directory without one, only the HA sources, the checkpoint IDs and the operator IDs are evidence. This module does no I/O. */
#ifndef HF_MAINTENANCE_MIRROR_JOB_NAMES_H
#define HF_MAINTENANCE_MIRROR_JOB_NAMES_H

#include "gc/formats/outline.h"
#include "maintenance/mirror/mirror.h"
#include "maintenance/mirror/series.h"

/* Returns the member "job" of the record for the checkpoint whose _metadata has this outline and digest. */
json_t *hf_mirror_job_names(const struct hf_mirror_series *series, const struct hf_mirror_job *job,
                            const struct hf_mirror_options *options,
                            const struct hf_outline *outline, const char *digest);

#endif
