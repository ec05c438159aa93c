/* maintenance/executor/record_files.h: writes and removes the submission records (gc/formats/submission_record.h) of one
 * job, for the daemon and for imports. A record holds no state, so it is removed without the trash. All calls block. */
#ifndef HF_MAINTENANCE_EXECUTOR_RECORD_FILES_H
#define HF_MAINTENANCE_EXECUTOR_RECORD_FILES_H

#include "maintenance/storage/files_by_uri.h"

/* How the metadata store has the job. */
enum hf_record_role {
    /* A JobManager has started it. The records that other stores wrote before are replaced, as by the plugin. */
    HF_RECORD_STARTED,
    /* It has also completed a checkpoint under that JobManager, so the record of its restore or import is replaced too. */
    HF_RECORD_RUNNING,
    /* It gets no record if another store has started it since. */
    HF_RECORD_STOPPED,
    /* A restore has copied it, and it has not run since. It gets no record if Flink has deleted its cluster's files. */
    HF_RECORD_RESTORED,
    HF_RECORD_IMPORTED,
};

struct hf_record_job {
    struct hf_files_by_uri *storages;
    const char *directory; /* of the job's JARs */
    const char *store_id;
    const char *restore_path; /* "": none. NULL: unknown. */
    enum hf_record_role role;
    /* When a JobManager was last elected in this store. 0: unknown. */
    uint64_t elected_ms;
    /* The job's newest checkpoint, or "". It can show that a file system is mounted. */
    const char *checkpoint;
};

/* Does nothing if the job has a record of this store with its restore path. A restored or imported job gets a lasting
 * record, which other stores do not replace. After a failure, *out_is_missing is whether the record is known
 * to be missing. */
HF_MUST_USE enum hf_status hf_record_files_write(const struct hf_record_job *job,
                                                 bool *out_is_missing, struct hf_error *err);
/* Whether the job has that record. */
bool hf_record_files_exist(const struct hf_record_job *job);
/* Removes the records of this store. Uses the first three members. HF_OK also if the directory cannot be listed. */
HF_MUST_USE enum hf_status hf_record_files_remove(const struct hf_record_job *job,
                                                  struct hf_error *err);

#endif
