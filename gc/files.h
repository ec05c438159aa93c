/* gc/files.h: the file system as garbage collection needs it. Mounted folders, S3, OSS
 * and HDFS implement it (maintenance/storage/). All calls block, so the daemon makes them
 * on a worker thread. Paths are absolute, in the file system's own form, with '/'.
 *
 * An unreachable storage and a missing file must never be confused: HF_NOT_FOUND is the
 * answer of a storage that has no such file, and every other failure has another
 * status. */
#ifndef HF_GC_FILES_H
#define HF_GC_FILES_H

#include "base/bytes.h"
#include "base/error.h"

/* Bytes of a whole path, its NUL included. */
enum { HF_GC_FILES_PATH_MAX = 8192 };

/* HF_GC_OTHER is a symbolic link, a socket or a device. It is never followed or
 * deleted. */
enum hf_gc_kind { HF_GC_FILE, HF_GC_DIRECTORY, HF_GC_OTHER };

struct hf_gc_entry {
    /* Relative to the folder that was listed. Valid during the call. */
    const char *path;
    enum hf_gc_kind kind;
    uint64_t size;
    /* Milliseconds since 1970 by the storage's clock; 0: not known. */
    uint64_t modified_ms;
    /* The file exists, but is in an archive storage class and must be restored before a read. */
    bool is_archived;
};

/* Called for each entry. An answer other than HF_OK ends the listing with that status. */
typedef enum hf_status (*hf_gc_visit)(void *arg, const struct hf_gc_entry *entry);

/* The content of a new file. `next` returns one piece, which is valid until the next call, and an
 * empty piece at the end. A failure of `next` abandons the file. */
struct hf_gc_content {
    enum hf_status (*next)(void *arg, struct hf_bytes *out, struct hf_error *err);
    void *arg;
};

/* One of many pieces of work that are independent of each other. */
typedef enum hf_status (*hf_gc_task)(void *arg, size_t index, struct hf_error *err);

struct hf_gc_stat {
    const char *path;
    /* Out. HF_NOT_FOUND: there is no regular file of this name. HF_INVALID: the storage does not
     * accept the name. HF_UNAVAILABLE: the call failed before it got to this file. */
    enum hf_status status;
    uint64_t size;
    uint64_t modified_ms;
    /* With HF_NOT_FOUND: a directory or a link has the name. Never in a bucket. */
    bool is_other;
    bool is_archived;
};

/* A file system, and a file of it that is open. Read and close a stream through the file system
 * that opened it: each implementation has a struct of its own. */
struct hf_gc_files;
struct hf_gc_stream;

/* Defined in maintenance/storage/destructive.h, which only the executor can include. */
struct hf_destructive_ops;
/* Defined in maintenance/storage/access.h. */
struct hf_access_ops;

struct hf_gc_files_ops {
    /* There are no folders, only names with slashes, as in a bucket. */
    bool flat;

    /* Lists a folder. deep false: its own entries. deep true: all files below it, and the
     * folders without any entry, the folder itself (path "") included. The order is open,
     * and what comes or goes meanwhile may be missed. A listing that is not deep reports a
     * chk-N that has just been deleted, with the time 0. HF_NOT_FOUND: no such folder. */
    enum hf_status (*list)(struct hf_gc_files *files, const char *folder, bool deep,
                           hf_gc_visit visit, void *arg, struct hf_error *err);

    /* Lists the files in those folders right below `folder` whose names begin with `prefix`;
     * with `name` only files of that name, which takes fewer calls. entry->path is
     * "<folder>/<name>". Without `name`, it includes the files in their subdirectories. HF_OK also if
     * there is none. NULL: use `list` and `stat`. */
    enum hf_status (*list_within)(struct hf_gc_files *files, const char *folder, const char *prefix,
                                  const char *name, hf_gc_visit visit, void *arg,
                                  struct hf_error *err);

    /* Whether a listing since the last call has left out an object whose name is not a path, such
     * as "a//b". `out` then receives the start of its URI. NULL: listings are complete. */
    bool (*take_omitted)(struct hf_gc_files *files, char *out, size_t size);

    /* Size, time and kind of one file. entry->path is the path that was given.
     * HF_NOT_FOUND. */
    enum hf_status (*stat)(struct hf_gc_files *files, const char *path, struct hf_gc_entry *entry,
                           struct hf_error *err);

    /* Optional; call hf_gc_files_stat_many and hf_gc_files_each. */
    enum hf_status (*stat_many)(struct hf_gc_files *files, struct hf_gc_stat *items, size_t count,
                                struct hf_error *err);
    enum hf_status (*each)(size_t count, hf_gc_task task, void *arg, struct hf_error *err);

    /* Writes the path that a symbolic link to a directory leads to (HF_GC_FILES_PATH_MAX bytes),
     * for reading only. False: it leads to no directory. NULL: the storage has no links. */
    bool (*resolve)(struct hf_gc_files *files, const char *path, char *out);

    /* Whether a directory contains a symbolic link, or cannot be listed. NULL as for `resolve`. */
    bool (*may_have_links)(struct hf_gc_files *files, const char *folder);
    /* Writes the absolute path that a symbolic link leads to (HF_GC_FILES_PATH_MAX bytes). The
     * target may be on a file system that is not mounted here. False: `path` is no link. NULL as for
     * `resolve`. */
    bool (*read_link)(struct hf_gc_files *files, const char *path, char *out);

    /* Opens a file to be read to its end. HF_NOT_FOUND. Close every stream that was opened. */
    enum hf_status (*open)(struct hf_gc_files *files, const char *path,
                           struct hf_gc_stream **out_stream, struct hf_error *err);
    /* The same for a part of a file that may still grow. The stream begins at `offset`. It ends early
     * only if the file does, and may continue beyond `size` bytes. */
    enum hf_status (*open_range)(struct hf_gc_files *files, const char *path, uint64_t offset,
                                 uint64_t size, struct hf_gc_stream **out_stream,
                                 struct hf_error *err);
    /* Reads up to `size` bytes. *out_size is 0 only at the end of the file, as
     * hf_metadata_source needs it. */
    enum hf_status (*read)(struct hf_gc_stream *stream, void *out, size_t size, size_t *out_size,
                           struct hf_error *err);
    void (*close)(struct hf_gc_stream *stream);

    /* Reads the first byte of a file that is not empty, which shows what a listing does not, such as
     * a disabled encryption key. HF_NOT_FOUND. HF_GONE: the file is archived. HF_FORBIDDEN: the
     * credentials may not read it. NULL: the storage has neither archives nor keys. */
    enum hf_status (*probe)(struct hf_gc_files *files, const char *path, struct hf_error *err);

    /* Creates a file that must not exist, with the folders above it. Durable on HF_OK.
     * HF_EXISTS: there is one, and it stays as it was. */
    enum hf_status (*create)(struct hf_gc_files *files, const char *path, struct hf_bytes body,
                             struct hf_error *err);
    /* The same with bounded memory, and with the permissions that the storage gives to other users
     * by default. The name appears only when the file is complete. A process that is killed can
     * leave a temporary file beside it (hf_gc_path_temporary). HF_UNKNOWN: the file may exist. */
    enum hf_status (*create_from)(struct hf_gc_files *files, const char *path,
                                  const struct hf_gc_content *content, struct hf_error *err);
    /* Creates a file as the server's copy of a file of `source`, which has about `size` bytes. Not
     * every server detects that `path` exists. HF_NOT_FOUND: `from` does not exist. HF_FOREIGN, or
     * NULL: the server cannot make this copy. */
    enum hf_status (*create_copy)(struct hf_gc_files *files, const char *path,
                                  struct hf_gc_files *source, const char *from, uint64_t size,
                                  struct hf_error *err);
    /* The size of the largest file that create_from can write. NULL: no limit. */
    uint64_t (*create_max)(const struct hf_gc_files *files);

    const struct hf_destructive_ops *destructive;
    /* NULL: the storage has no owners. */
    const struct hf_access_ops *access;
};

/* The first member of each implementation's own struct. */
struct hf_gc_files {
    const struct hf_gc_files_ops *ops;
};

/* Calls `task` for each index until one fails. On remote storage the tasks take turns at each call to
 * the storage, so that their requests overlap (maintenance/storage/concurrent.h). */
HF_MUST_USE enum hf_status hf_gc_files_each(struct hf_gc_files *files, size_t count,
                                            hf_gc_task task, void *arg, struct hf_error *err);
/* Looks up many files, given in any order. On remote storage, neighbouring files share a request. */
HF_MUST_USE enum hf_status hf_gc_files_stat_many(struct hf_gc_files *files,
                                                 struct hf_gc_stat *items, size_t count,
                                                 struct hf_error *err);
/* For implementations of stat_many. */
void hf_gc_stat_set(struct hf_gc_stat *item, const struct hf_gc_entry *entry);

#endif
