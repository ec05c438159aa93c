/* maintenance/mirror/replaced_jobs.h: in a directory without a job ID, another job can follow, and nothing shows whether it has
 * its predecessor's state. The predecessor's last restore point therefore does not expire. This module does no I/O. */
#ifndef HF_MAINTENANCE_MIRROR_REPLACED_JOBS_H
#define HF_MAINTENANCE_MIRROR_REPLACED_JOBS_H

#include "maintenance/mirror/series.h"

#define HF_MIRROR_UNLISTED "unlisted"

/* The ID of the job that has written the checkpoint, as far as known. HF_MIRROR_UNLISTED: a source lists other jobs in the
 * directory. "": no source has shown a job. */
const char *hf_mirror_point_job(const struct hf_mirror_point *point);
/* Identifies the checkpoint's set of operators. "": the record is of version 0.8.0 or earlier. */
const char *hf_mirror_point_operators(const struct hf_mirror_point *point);
/* Whether the checkpoint IDs may have restarted after this restore point: a record lists it, or the checkpoint that was
 * written next has no higher ID. Each new record lists all those, so the result outlasts that checkpoint. */
bool hf_mirror_is_last_of_run(const struct hf_mirror_series *series,
                              const struct hf_mirror_point *point);
/* True for at most three restore points of each job ID, and three of the jobs that no source has listed. It is also
 * true for the last one with each set of operators, and for the last one before each restart of the checkpoint IDs. */
bool hf_mirror_is_last_of_replaced_job(const struct hf_mirror_series *series, size_t index);
/* Lowers *index to the last complete or archived restore point of the next job or application that another one has replaced. Start with
 * `point_count`. False: there is none. */
bool hf_mirror_previous_job(const struct hf_mirror_series *series, size_t *index);

#endif
