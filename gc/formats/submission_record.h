/* gc/formats/submission_record.h: the file that the plugin or the daemon writes beside the JARs of each job, in place of
 * Flink's job graph. Its name has the ID of the metadata store that has the job, and its content has the
 * restore path (maintenance/roots/submission_content.h). docs/internals/storage-format.md describes both. */
#ifndef HF_GC_FORMATS_SUBMISSION_RECORD_H
#define HF_GC_FORMATS_SUBMISSION_RECORD_H

#include "base/bytes.h"

#define HF_SUBMISSION_RECORD_PREFIX "blob_holdfast-"
/* The empty run file beside a record (RunFiles.java). The ID of the run follows. */
#define HF_RUN_FILE_PREFIX "blob_holdfast_run-"
/* A result in blob/no_job that the daemon has not received (maintenance/roots/waiting_result.h). */
#define HF_WAITING_RESULT_PREFIX "blob_holdfast_result-"
enum { HF_STORE_ID_DIGITS = 32 };

/* A directory beside a job's snapshots that has the layout of high-availability.storageDir, and contains only records. */
#define HF_FALLBACK_RECORDS ".holdfast-records"
/* Whether the last segment of a path is that directory. */
bool hf_is_fallback_records(struct hf_bytes directory);

/* The metadata stores that a run has read. "": none. */
struct hf_store_ids {
    char at[2][HF_STORE_ID_DIGITS + 1];
};

enum hf_submission_record {
    HF_NO_RECORD,
    HF_OWN_RECORD,
    /* Of a store that was not read. */
    HF_FOREIGN_RECORD,
};

/* A run file can be written long after the submission, so unlike a JAR it does not date one. */
bool hf_is_run_file(const char *name);
bool hf_is_waiting_result(struct hf_bytes name);

enum hf_submission_record hf_submission_record_of(struct hf_bytes name,
                                                  const struct hf_store_ids *stores);
/* Writes the store ID in the name of a record. */
void hf_submission_record_store(struct hf_bytes name, char out[HF_STORE_ID_DIGITS + 1]);

/* Follows the name of a cluster or a job. The arguments are the store's ID, the directory, and the ID again. */
#define HF_OTHER_STORE_ADVICE                                                                      \
    "has a submission record of the metadata store %.32s, which was not read. Name the daemon of " \
    "that store. If the store is lost or out of use, run `holdfast gc run --ha-folder %.300s "     \
    "--holdfast --ended-store %.32s`"

#endif
