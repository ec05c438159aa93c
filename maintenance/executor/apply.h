/* maintenance/executor/apply.h: carries out a stored GC plan, and writes an audit line for each
 * file. It keeps every file that has changed or has become needed since the plan was made. */
#ifndef HF_MAINTENANCE_EXECUTOR_APPLY_H
#define HF_MAINTENANCE_EXECUTOR_APPLY_H

#include "maintenance/executor/recheck.h"

/* What a run has done so far. */
struct hf_gc_done {
    uint64_t files;
    uint64_t bytes;
    uint64_t folders;
    /* Kept because their size or time differs from the plan. */
    uint64_t changed;
    /* Kept because the bucket cannot copy objects of their size to the trash. */
    uint64_t large;
    /* Kept because a root or a pin needs them, or may need them. */
    uint64_t needed;
    /* A planned `_metadata` was kept, or was already gone. */
    bool has_skipped_checkpoint;
    /* The reason for the first needed file (hf_need_text). */
    char needed_why[HF_ERROR_TEXT_MAX];
};

struct hf_gc_apply {
    /* The open store that has the plan. */
    struct hf_gc_store *store;
    const char *id;
    /* The URI of the plan's first directory. */
    const char *uri;
    struct hf_executor_sources sources;
    /* Files per second; 0: no limit. */
    uint64_t rate;
    /* Called before each file. False stops the run with HF_CANCELED. May be NULL. */
    bool (*go_on)(void *arg, const struct hf_gc_done *done);
    void *arg;
};
/* Moves the plan's files to the trash or deletes them, as the plan says, and marks it as done. Empty
 * directories of an ended job are removed too. *done is also valid after a failure. */
HF_MUST_USE enum hf_status hf_gc_apply(const struct hf_gc_apply *apply, struct hf_gc_done *done,
                                       struct hf_error *err);

/* HF_OK also if the directory does not exist. HF_CONFLICT: it is not an empty directory. */
HF_MUST_USE enum hf_status hf_gc_remove_empty_directory(struct hf_gc_files *files, const char *path,
                                                        struct hf_error *err);

#endif
