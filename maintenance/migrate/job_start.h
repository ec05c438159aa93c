/* maintenance/migrate/job_start.h: determines the state from which Flink would recover a job of an
 * export: its newest checkpoint, or else the restore path in its job graph. */
#ifndef HF_MAINTENANCE_MIGRATE_JOB_START_H
#define HF_MAINTENANCE_MIGRATE_JOB_START_H

#include "maintenance/orphans/archive.h"

struct hf_job_start {
    /* The checkpoint's directory. "": the job starts without state, or the state is not in files. */
    char directory[HF_GC_FILES_PATH_MAX];
    /* Flink deletes the checkpoint when it is subsumed. */
    bool is_claimed;
    /* The job graph has no claim mode, which Flink 1.15 introduced. */
    bool predates_claim_mode;
    /* Why the job graph could not be read. HF_OK: it was read, or there is none. */
    struct hf_error not_checked;
};

/* `job` is an item of the manifest's "jobs". Fails only if the archive cannot be read. */
HF_MUST_USE enum hf_status hf_job_start_read(const struct hf_archive *archive, const json_t *job,
                                             struct hf_job_start *out, struct hf_error *err);

#endif
