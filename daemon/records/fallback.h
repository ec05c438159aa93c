/* daemon/records/fallback.h: keeps a job's submission record beside its snapshots, for a job whose record in
 * high-availability.storageDir is missing or may be on the wrong file system. Each cleanup of those snapshots searches
 * their directory, and so finds the record. */
#ifndef HF_DAEMON_RECORDS_FALLBACK_H
#define HF_DAEMON_RECORDS_FALLBACK_H

#include "maintenance/executor/record_files.h"

/* The job's directories below HF_FALLBACK_RECORDS: for its newest checkpoint, for its restore path, and
 * in its cluster's checkpoint directory. "": none. */
enum { HF_FALLBACK_PLACES = 3 };
struct hf_fallback {
    char at[HF_FALLBACK_PLACES][HF_GC_FILES_PATH_MAX];
    /* The job would start from a symbolic link. */
    bool is_linked;
};

/* `cluster` is the path of the job's cluster. `checkpoint` is the job's newest, or "". A job without any snapshot needs no record.
 * `expected_home` is that of held_jobs.h. With `has_ha_files`, a record beside it protects those files. Blocks. */
HF_MUST_USE enum hf_status hf_fallback_write(const struct hf_record_job *job, const char *cluster,
                                             const char *checkpoint, const char *expected_home,
                                             bool has_ha_files, struct hf_fallback *out,
                                             struct hf_error *err);
/* As hf_record_files_remove. Blocks. */
HF_MUST_USE enum hf_status hf_fallback_remove(const struct hf_record_job *job, const char *cluster,
                                              const struct hf_fallback *fallback,
                                              const struct hf_store_gaps *gaps,
                                              struct hf_error *err);

#endif
