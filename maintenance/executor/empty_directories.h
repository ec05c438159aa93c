/* maintenance/executor/empty_directories.h: removes directories if they are empty. On remote
 * storage they are collected, and removed with concurrent requests, the deepest first. */
#ifndef HF_MAINTENANCE_EXECUTOR_EMPTY_DIRECTORIES_H
#define HF_MAINTENANCE_EXECUTOR_EMPTY_DIRECTORIES_H

#include "gc/files.h"

struct hf_empty_directories {
    struct hf_gc_files *files;
    /* Out. */
    uint64_t removed;
    /* Private; initially zero. */
    struct hf_empty_directory *waiting;
    size_t count;
};

/* Add a directory after those below it. It is first copied to the path `trash`, unless that is NULL.
 * One that is not empty stays. Any other failure is returned, now or by a later call, unless
 * `is_optional`. */
HF_MUST_USE enum hf_status hf_empty_directories_add(struct hf_empty_directories *d,
                                                    const char *path, const char *trash,
                                                    bool is_optional, struct hf_error *err);
/* Removes those that still wait, and frees the memory. */
HF_MUST_USE enum hf_status hf_empty_directories_flush(struct hf_empty_directories *d,
                                                      struct hf_error *err);

#endif
