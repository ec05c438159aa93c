/* maintenance/executor/run_marks.h: each retention run of the daemon leaves its number in the
 * directory, as the empty file `.holdfast/progress/<store ID>.<number>`. All calls block. */
#ifndef HF_MAINTENANCE_EXECUTOR_RUN_MARKS_H
#define HF_MAINTENANCE_EXECUTOR_RUN_MARKS_H

#include "maintenance/storage/files_by_uri.h"

/* The marks of one metadata store in one directory. */
struct hf_run_marks {
    struct hf_files_by_uri *storages;
    const char *uri;
    char store_id[64]; /* in hexadecimal */
};

/* *out is the highest number, or 0 if there is no mark. */
HF_MUST_USE enum hf_status hf_run_marks_read(const struct hf_run_marks *marks, uint64_t *out,
                                             struct hf_error *err);
/* Writes a mark, and removes the lower ones. It does nothing until a run has recorded its sources in the
 * directory, because that may be an absent mount. */
HF_MUST_USE enum hf_status hf_run_marks_write(const struct hf_run_marks *marks, uint64_t run,
                                              struct hf_error *err);

#endif
