/* backends/common/backend.h: the row in which a storage backend describes itself. A backend
 * defines `const struct hf_backend hf_backend_NAME` in its own directory, and backends/registry.c
 * lists NAME. Other code reads the row and does not test for a scheme. See docs/internals/add-a-backend.md.
 */
#ifndef HF_BACKENDS_COMMON_BACKEND_H
#define HF_BACKENDS_COMMON_BACKEND_H

#include "base/config.h"
#include "base/file_access.h"
#include "base/uri.h"
#include "store/blob.h"

#include <uv.h>

/* For the directory store (backends/folder/blob_file.h). */
struct hf_blob_file_options {
    /* Threads, up to HF_WORKER_THREADS_MAX (loop/worker.h): so many calls can be with the disk at a
     * time. 0: 4. */
    unsigned workers;
    /* Bytes kept free for records and snapshots without which the daemon could not free space:
     * given up when the disk is full, made again when twice as much is free. 0: none. */
    uint64_t ballast_bytes;
    /* Several processes use the folder, each with this option; an election among them decides which
     * one writes the log. False: the folder is locked for this process alone. */
    bool shared;
    /* For dry runs: opening makes the usual checks, but creates, deletes and holds nothing. A
     * directory that opening would create is an empty store. The caller must only read and list.
     * With `shared`, the lock of a daemon is ignored. */
    bool read_only;
};

/* Zero selects the defaults. */
struct hf_backend_options {
    struct hf_blob_file_options folder;
    /* The storage holds Flink's files, not a metadata store. The backend must accept the root of
     * the storage and must not delete anything when it opens. */
    bool plain;
    /* Required by backends that connect to a server. */
    const struct hf_config *config;
};

/* There is no default: the registry rejects a row without a kind. */
enum hf_backend_kind {
    HF_BACKEND_MEMORY = 1,   /* not durable */
    HF_BACKEND_LOCAL,        /* a mounted file system */
    HF_BACKEND_FILE_SYSTEM,  /* remote, with directories and an atomic rename */
    HF_BACKEND_OBJECT_STORE, /* remote, without directories; protected by the overwrite guard */
};

/* The calls that garbage collection and `holdfast doctor` need from an object store, in addition to
 * store/blob.h. */
struct hf_bucket_ops {
    /* Lists the objects and directories directly below `prefix`, which ends with '/'. Directory
     * names end with '/'. Objects and directories are each sorted, but not merged. To continue
     * after a directory, `after` must be greater than every name in it. Otherwise as
     * hf_blob_list. */
    void (*list_folder)(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                        const char *after, hf_blob_cb cb);
    /* Copies an object on the server. `size` is its size in bytes, if known, and extends the
     * timeout. HF_NOT_FOUND: `from` does not exist. HF_EXISTS: `to` exists. Not all servers detect
     * that, so the caller must also check before the copy. overwrites: an existing `to` is replaced
     * atomically instead. */
    void (*copy)(struct hf_blob *blob, struct hf_blob_req *req, const char *from, const char *to,
                 uint64_t size, bool overwrites, hf_blob_cb cb);
    /* Copies an object of `source`, a store of the same backend, to a new object with this store's
     * encryption. `source` is read only within the call. HF_FOREIGN: the stores are on different
     * servers, or the protocol has no such copy. Otherwise as `copy`. */
    void (*copy_across)(struct hf_blob *blob, struct hf_blob_req *req, struct hf_blob *source,
                        const char *from, const char *to, uint64_t size, hf_blob_cb cb);
    /* The size of the largest object that `copy` accepts, in bytes. */
    uint64_t (*copy_max)(const struct hf_blob *blob);
    /* The size of the largest object that a writer (store/blob.h) accepts, in bytes. */
    uint64_t (*upload_max)(const struct hf_blob *blob);
    /* The host and port of the endpoint, without the bucket. Borrowed. */
    const char *(*server)(const struct hf_blob *blob);
    /* How many requests the driver sends at a time. */
    unsigned (*connections_max)(const struct hf_blob *blob);
    /* Whether a response has shown that the bucket retains deleted objects as versions. */
    bool (*has_versions)(const struct hf_blob *blob);
    /* Sets req->size to the time for which the bucket retains and bills deleted objects (soft
     * delete), in seconds; 0: it does not. A failure means that the time is unknown. With
     * req->forbidden, the credentials may not read the bucket's configuration. */
    void (*soft_delete)(struct hf_blob *blob, struct hf_blob_req *req, hf_blob_cb cb);
};

/* The permission that `holdfast doctor` suggests when an operation is denied. */
struct hf_backend_permissions {
    const char *create;
    const char *read;
    const char *list;
    const char *remove;
};

enum hf_access_call {
    HF_ACCESS_GET,
    HF_ACCESS_MAKE_DIRECTORY, /* with the mode; HF_OK also if it exists */
    HF_ACCESS_SET_OWNER,      /* and the group; an empty name stays as it is */
    HF_ACCESS_SET_MODE,
};

enum { HF_BACKEND_ALIASES_MAX = 8 };

struct hf_backend {
    /* Both in lower case. An alias is another scheme for the same authority and path. */
    const char *scheme;
    const char *aliases[HF_BACKEND_ALIASES_MAX];
    /* Optional, for a storage that has several host names. Writes the spelling of the authority by
     * which URIs are compared. False: the host is not known, so it may be any storage's. */
    bool (*canonical_authority)(const struct hf_uri *uri, char out[HF_URI_AUTHORITY_SIZE]);
    const char *example; /* for messages: "s3://bucket/prefix" */
    enum hf_backend_kind kind;

    /* Opens `url`, whose scheme is `scheme` or an alias, without sending a request. HF_INVALID
     * names the wrong setting. Garbage collection opens "scheme://authority/" with `plain`. */
    enum hf_status (*open)(struct hf_blob **out_blob, uv_loop_t *loop, const char *url,
                           const struct hf_backend_options *options, struct hf_error *err);

    /* Optional. Does the part of `open` that changes the whole process, such as its environment.
     * The daemon calls it before it starts threads, which may then open the backend. */
    void (*prepare)(const struct hf_config *config);

    /* Required for HF_BACKEND_OBJECT_STORE. */
    const struct hf_bucket_ops *bucket;
    /* The server cannot start a listing after a name, so that takes a request for each earlier page. */
    bool lists_from_start;
    /* Optional, for an object store whose directories outlast their files. Deletes an empty
     * directory, and never a file. HF_EXISTS: `name` is a file, or is not empty. */
    void (*remove_directory)(struct hf_blob *blob, struct hf_blob_req *req, const char *name,
                             hf_blob_cb cb);
    /* Required for HF_BACKEND_FILE_SYSTEM. Renames a file atomically and creates the directory of
     * `to`. HF_NOT_FOUND: `from` does not exist. HF_EXISTS: `to` exists, and nothing has changed.
     * HF_UNKNOWN: the response was lost, and the file has one of the two names.
     * overwrites: an existing `to` is replaced atomically instead. */
    void (*rename)(struct hf_blob *blob, struct hf_blob_req *req, const char *from, const char *to,
                   bool overwrites, hf_blob_cb cb);

    /* Required for HF_BACKEND_FILE_SYSTEM. One page of the entries of the directory `prefix`, which
     * is "" or ends with '/', in the file system's own order. Directory names end with '/'. `after`
     * is the last entry of the previous page, or "". A missing directory has no entries. */
    void (*list_folder)(struct hf_blob *blob, struct hf_blob_req *req, const char *prefix,
                        const char *after, hf_blob_cb cb);

    /* Required for HF_BACKEND_FILE_SYSTEM. Reads or sets the owner, group and mode of `name`, which is
     * "" for the root. `access` is borrowed until the callback. HF_NOT_FOUND. HF_FORBIDDEN: the
     * server does not let this user set them. */
    void (*access)(struct hf_blob *blob, struct hf_blob_req *req, enum hf_access_call call,
                   const char *name, struct hf_file_access *access, hf_blob_cb cb);

    /* For HF_BACKEND_FILE_SYSTEM: an address that a failover does not change. Borrowed. */
    const char *(*server)(const struct hf_blob *blob);

    /* Required, except for HF_BACKEND_MEMORY. */
    struct hf_backend_permissions permissions;

    /* How to disable soft delete, for `holdfast doctor`. NULL: the storage has no soft delete. */
    const char *soft_delete_remedy;
    /* The response to `soft_delete` also decides `has_versions`. Otherwise only a write does. */
    bool soft_delete_shows_versions;

    /* The subdirectory of the state directory for garbage collection plans; NULL: the scheme. Set
     * only by backends whose released versions use another name. */
    const char *plan_directory;
};

#endif
