/* maintenance/copy/copy.h: copies a checkpoint or savepoint, with every file that it references,
 * into a directory of its own on any storage.
 *
 *   TO/_metadata              with rewritten paths; written last
 *   TO/<name>                 a file that _metadata references by a relative path
 *   TO/files/<key>/<name>     any other file; <key> is a hash of the file's original directory
 *   TO/_copy-in-progress      names the source until the copy is complete
 *
 * Flink deletes a directory of merged files recursively, so each original directory keeps a
 * directory of its own. No sweep deletes a file below files/, because Flink writes no such path.
 *
 * A file gets its name only when it is complete, and nothing is overwritten. To resume after a
 * failure or a kill, plan and run the same copy again. All calls block. */
#ifndef HF_MAINTENANCE_COPY_COPY_H
#define HF_MAINTENANCE_COPY_COPY_H

#include "maintenance/copy/transfer.h"
#include "maintenance/copy/wrong_paths.h"

enum {
    /* The source's _metadata and the rewritten one are both in memory. */
    HF_COPY_METADATA_MAX = 1024 * 1024 * 1024,
};

struct hf_copy {
    struct hf_files_by_uri *places;
    struct hf_files_by_uri *target_places;
    /* The directories. `to` is spelled as the new _metadata has it, and is the restore path. */
    char from[HF_GC_FILES_PATH_MAX];
    char to[HF_GC_FILES_PATH_MAX];
    uint64_t checkpoint_id;
    /* Sorted by name. */
    struct hf_copy_file *files;
    size_t count;
    uint64_t bytes;
    /* The part of these that an earlier attempt has copied. */
    size_t count_there;
    uint64_t bytes_there;
    /* Files that are read beside the source, because it was moved by other means. */
    size_t count_moved;
    /* Files whose path in _metadata is wrong (wrong_paths.h). */
    size_t count_corrected;
    /* TO contains the marker, and the new _metadata. */
    bool has_marker;
    bool has_metadata;
    /* After a successful run: why the marker or a temporary file could not be removed, if so. */
    struct hf_error leftover;

    /* For maintenance/copy/ only. */
    struct hf_buf metadata;
    char digest[HF_DIGEST_SIZE];
    struct hf_gc_files *storage;
    char path[HF_GC_FILES_PATH_MAX];
    char **temporaries;
    size_t temporary_count;
};

/* Reads the source and the target, and writes nothing. `from` is a directory or its _metadata. Both
 * are URIs or absolute paths. `target_places` may be `places`. Without `objects`, wrong paths count as
 * missing files. Release `copy` in any case.
 *
 *   HF_NOT_FOUND     there is no such checkpoint
 *   HF_GONE          it was deleted during the call
 *   HF_CORRUPT       the source is not restorable
 *   HF_UNAVAILABLE   the source could not be checked
 *   HF_FOREIGN       the source has a path that cannot be copied
 *   HF_INVALID       `to` is no place for a copy
 *   HF_CONFLICT      `to` contains something else
 *   HF_TOO_LARGE     the target's storage cannot take one of the files */
HF_MUST_USE enum hf_status hf_copy_plan(struct hf_copy *copy, struct hf_files_by_uri *places,
                                        struct hf_files_by_uri *target_places, const char *from,
                                        const struct hf_object_sources *objects, const char *to,
                                        struct hf_error *err);

/* The first step of hf_copy_plan: sets `files`, and fails as the plan does for the source. If only
 * the verdict is the cause, `files` is complete all the same. */
HF_MUST_USE enum hf_status hf_copy_read_source(struct hf_copy *copy, struct hf_files_by_uri *places,
                                               const char *from,
                                               const struct hf_object_sources *objects,
                                               struct hf_error *err);

/* Receives the bytes that are done, of about copy->bytes. Any thread may call it, one at a time. */
struct hf_copy_progress {
    void (*report)(void *arg, uint64_t bytes);
    void *arg;
};

/* Carries out the plan. HF_OK: the verifier finds the copy restorable. HF_GONE: a file of the source
 * was deleted or truncated meanwhile. After a failure, has_marker says whether TO holds an
 * unfinished copy. */
HF_MUST_USE enum hf_status hf_copy_run(struct hf_copy *copy,
                                       const struct hf_copy_progress *progress,
                                       struct hf_error *err);

void hf_copy_release(struct hf_copy *copy);

#endif
