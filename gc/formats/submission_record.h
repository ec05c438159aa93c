/* gc/formats/submission_record.h: the file that the plugin writes beside the JARs of each job, in place of
 * Flink's job graph. Its name has the ID of the metadata store that has the job, and its content has the
 * restore path. docs/internals/storage-format.md describes both. */
#ifndef HF_GC_FORMATS_SUBMISSION_RECORD_H
#define HF_GC_FORMATS_SUBMISSION_RECORD_H

#include "base/bytes.h"

#include <stdbool.h>
#include <stddef.h>

enum { HF_STORE_ID_DIGITS = 32, HF_SUBMISSION_RECORD_MAX = 64 * 1024 };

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

enum hf_submission_record hf_submission_record_of(struct hf_bytes name,
                                                  const struct hf_store_ids *stores);
/* Writes the restore path, or "" for a job without one. False: the content is incomplete, has a newer
 * format, or does not fit. */
bool hf_submission_record_parse(struct hf_bytes content, char *out, size_t size);

#endif
