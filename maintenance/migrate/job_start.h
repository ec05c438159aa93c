/* maintenance/migrate/job_start.h: determines the state from which Flink would recover a job of an
 * export: its newest checkpoint, or else the restore path in its job graph. */
#ifndef HF_MAINTENANCE_MIGRATE_JOB_START_H
#define HF_MAINTENANCE_MIGRATE_JOB_START_H

#include "maintenance/orphans/archive.h"
#include "maintenance/sources/job_graph.h"

/* `job` is an item of the manifest's "jobs". Fails only if the archive cannot be read. */
HF_MUST_USE enum hf_status hf_job_start_read(const struct hf_archive *archive, const json_t *job,
                                             struct hf_job_start *out, struct hf_error *err);

#endif
