/* maintenance/storage/destructive.h: the storage operations that remove, move or replace a file.
 *
 * gc/files.h declares the struct without its members, so other code cannot call them.
 * CMakeLists.txt defines HF_MAY_DELETE for maintenance/executor/ and for the two implementations
 * only. See docs/decisions/0026-one-rule-for-deletion.md. */
#ifndef HF_MAINTENANCE_STORAGE_DESTRUCTIVE_H
#define HF_MAINTENANCE_STORAGE_DESTRUCTIVE_H

#ifndef HF_MAY_DELETE
#error "only maintenance/executor/ may delete files: use maintenance/executor/file_list.h"
#endif

#include "gc/files.h"

/* `size` is the expected size of the file, because a bucket limits the size of a copy. */
struct hf_gc_move {
    const char *from;
    const char *to;
    uint64_t size;
    /* For a `_metadata` that returns from the trash: its time before the deletion, which move_many
     * preserves in a bucket (restored_times.h). Otherwise 0. */
    uint64_t written_ms;
};

struct hf_destructive_ops {
    /* Moves a file, and creates the directories of `to` as access.h describes. HF_NOT_FOUND: `from`
     * does not exist. HF_EXISTS: `to` exists, and nothing was changed. */
    enum hf_status (*move)(struct hf_gc_files *files, const char *from, const char *to,
                           struct hf_error *err);
    /* Moves many files. out_each receives the status of each file, and the call fails if one of them
     * does. NULL: use `move`.
     *
     * In a bucket a move is a copy and a removal, so a crash can leave both objects. Another move in
     * either direction repairs that. fresh: `to` cannot exist, so it is not checked. HF_TOO_LARGE:
     * the storage cannot move a file of this size. */
    enum hf_status (*move_many)(struct hf_gc_files *files, const struct hf_gc_move *moves,
                                size_t count, bool fresh, enum hf_status *out_each,
                                struct hf_error *err);
    /* Moves a file over an existing file. At any time, `to` has either its old or its new content. */
    enum hf_status (*overwrite)(struct hf_gc_files *files, const struct hf_gc_move *move,
                                struct hf_error *err);
    /* Removes a file. HF_OK also if it does not exist. */
    enum hf_status (*remove)(struct hf_gc_files *files, const char *path, struct hf_error *err);
    /* Removes many files, with results as for move_many. NULL: use `remove`. */
    enum hf_status (*remove_many)(struct hf_gc_files *files, const char *const *paths, size_t count,
                                  enum hf_status *out_each, struct hf_error *err);
    /* Removes an empty directory. HF_OK also if it does not exist. HF_CONFLICT: it is not empty. */
    enum hf_status (*remove_folder)(struct hf_gc_files *files, const char *path,
                                    struct hf_error *err);
};

#endif
