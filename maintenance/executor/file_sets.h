/* maintenance/executor/file_sets.h: a plan that removes whole directories, such as those of a retired
 * cluster. It is held in memory, and can span several storages. All calls block. */
#ifndef HF_MAINTENANCE_EXECUTOR_FILE_SETS_H
#define HF_MAINTENANCE_EXECUTOR_FILE_SETS_H

#include "maintenance/executor/file_list.h"

/* The files of one directory. */
struct hf_file_set {
    const char *kind; /* static text, such as "checkpoints" */
    char job[HF_GC_JOB_SIZE + 1];
    char *uri;
    /* The directory above it that has the plan and the trash. */
    char *home;
    struct hf_executor_file *files;
    size_t count;
    uint64_t bytes;
    /* Why other files are kept. HF_CONFLICT: they are in use, or may be. HF_UNAVAILABLE: something
     * could not be read. */
    struct hf_error why;
};

/* Zeroed: empty. */
struct hf_file_sets {
    struct hf_file_set **at;
    size_t count;
    /* An addition has failed for lack of memory. */
    bool is_incomplete;
};

/* NULL: no memory. */
struct hf_file_set *hf_file_sets_add(struct hf_file_sets *sets, const char *kind, const char *job,
                                     const char *uri, const char *home);
/* entry->path is relative to the set's directory. */
void hf_file_set_add(struct hf_file_sets *sets, struct hf_file_set *set,
                     const struct hf_gc_entry *entry);
/* Takes all files out of the plan. Only the first reason is recorded. */
void hf_file_set_keep(struct hf_file_set *set, enum hf_status status, const char *format, ...)
    HF_PRINTF(3, 4);
void hf_file_sets_release(struct hf_file_sets *sets);

/* Keeps each set of `now` that has a file which `confirmed` lacks. HF_CONFLICT: less is removed than was
 * confirmed. */
HF_MUST_USE enum hf_status hf_file_sets_limit(struct hf_file_sets *now,
                                              const struct hf_file_sets *confirmed,
                                              struct hf_error *err);

/* Moves the files to the trash, and removes the directories that become empty. It begins with the files
 * that make a checkpoint visible, and stops with HF_CONFLICT if one of those is needed. Adds to *sum. */
HF_MUST_USE enum hf_status hf_file_sets_trash(const struct hf_executor_run *run,
                                              const struct hf_file_sets *sets,
                                              struct hf_executor_result *sum, struct hf_error *err);

#endif
