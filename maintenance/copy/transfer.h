/* maintenance/copy/transfer.h: copies a list of files into a directory, for copies and mirrors. A
 * file gets its name only when it is complete. All calls block. */
#ifndef HF_MAINTENANCE_COPY_TRANSFER_H
#define HF_MAINTENANCE_COPY_TRANSFER_H

#include "maintenance/storage/files_by_uri.h"

/* A transfer always copies on the calling thread. Further threads, the helpers, start as far as the
 * limits of the process allow, so a transfer that is stuck only slows the others down. */
enum {
    /* Files that one transfer copies at the same time. */
    HF_COPY_THREADS_MAX = 16,
    /* Helpers of all transfers of the process. */
    HF_COPY_HELPERS_MAX = 40,
    /* The buffers of the files in progress, at the default part size. No helper begins a file that
     * would exceed it. */
    HF_COPY_BYTES_MAX = 192 * 1024 * 1024,
};

struct hf_copy_file {
    /* The URI that is read. */
    char *source;
    /* The path below TO. */
    char *name;
    /* According to _metadata. A changelog file or a merged file can be longer. */
    uint64_t size;
    /* Only `size` bytes from `offset` on are copied. */
    bool is_range;
    uint64_t offset;
    /* It has segments, so a TaskManager may still append to it. */
    bool is_merged;
    bool is_shared;
    bool is_relative;
    /* It is corrupt if it begins with zeros (gc/formats/blank_files.h). */
    bool rejects_zeros;
    /* TO has a file with this name, of `size_there` bytes. */
    bool is_there;
    uint64_t size_there;
};

/* A limit on the bandwidth. Transfers on several threads can share it. */
struct hf_copy_rate {
    uint64_t bytes_per_s;        /* 0: no limit */
    _Atomic uint64_t free_at_us; /* private; initially zero */
};

struct hf_copy_transfer {
    /* The calling thread's storages. Each helper opens its own with the same settings, and closes
     * them when it ends. Opening HDFS changes the environment the first time, so the caller must
     * have accessed both sides before. */
    struct hf_files_by_uri *source;
    struct hf_files_by_uri *target;
    /* The checkpoint's directory (source_guard.h). */
    const char *from;
    /* The directory: its URI, and its path on the storage. */
    const char *to;
    const char *path;
    const struct hf_copy_file *files;
    size_t count;
    /* Nothing else creates these names, and a later transfer can use the files. Existing files are
     * then not compared, the server makes the copies where it can, and files in progress are
     * completed after HF_GONE. */
    bool owns_names;
    /* See hf_files_create_inheriting. */
    bool inherits_permissions;
    struct hf_copy_rate *rate; /* may be NULL */
    /* Any thread may call it, one at a time. False ends the transfer with HF_CANCELED. */
    bool (*go_on)(void *arg, uint64_t bytes);
    /* Runs on the calling thread before the exclusive files, and again before the shared files. A
     * failure ends the transfer. May be NULL. */
    enum hf_status (*admit)(void *arg, bool is_shared, struct hf_error *err);
    void *arg;
    /* Out, also after a failure: the files that were created. */
    uint64_t files_copied;
    uint64_t bytes_copied;
};

/* HF_GONE: a source was deleted or truncated. HF_CORRUPT: a source is filled with zeros. HF_CONFLICT:
 * an existing file differs. HF_FOREIGN: a symbolic link leads to a file that may not be copied. */
HF_MUST_USE enum hf_status hf_copy_transfer(struct hf_copy_transfer *transfer,
                                            struct hf_error *err);

#endif
