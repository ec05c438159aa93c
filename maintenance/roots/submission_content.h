/* maintenance/roots/submission_content.h: the JSON in a submission record (gc/formats/submission_record.h). */
#ifndef HF_MAINTENANCE_ROOTS_SUBMISSION_CONTENT_H
#define HF_MAINTENANCE_ROOTS_SUBMISSION_CONTENT_H

#include "base/bytes.h"

#include <stdbool.h>
#include <stddef.h>

enum { HF_SUBMISSION_RECORD_MAX = 64 * 1024 };

/* Writes the restore path, or "" for a job without one. False: the content is incomplete, has a newer
 * format, or does not fit. */
bool hf_submission_record_parse(struct hf_bytes content, char *out, size_t size);
/* The content of a record. `restore_path` is NULL if it is unknown. The caller frees the result. NULL: no memory. */
char *hf_submission_record_text(const char *restore_path);

#endif
