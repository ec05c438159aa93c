/* maintenance/storage/confinement.h: restricts the paths that the daemon accesses for a cluster.
 *
 * A team controls the paths in its checkpoints, job graphs and handles, and the daemon accesses them
 * with its own permissions. The storage layer therefore checks each URI that it resolves, and each
 * directory and link that it follows on a mounted file system. The CLI has no confinement. */
#ifndef HF_MAINTENANCE_STORAGE_CONFINEMENT_H
#define HF_MAINTENANCE_STORAGE_CONFINEMENT_H

#include "base/bytes.h"
#include "base/error.h"

/* Denies a file or directory to all threads. Call it before they start. False: no memory. */
HF_MUST_USE bool hf_confinement_protect(const char *uri);

struct hf_directory_owner {
    uint64_t directory; /* hf_confinement_hash */
    uint64_t team;
};

struct hf_confinement {
    /* The access file has `folder` rules. */
    bool has_rules;
    /* The cluster's directories, as canonical URIs that each end with a NUL. */
    struct hf_bytes directories;
    /* Without rules: an array of struct hf_directory_owner, sorted by directory. The directories of teams other
     * than `team` are denied. */
    struct hf_bytes owners;
    uint64_t team;
    /* Returns the end of a path that no link may change, from a slash on, or NULL. It applies to paths
     * from the daemon's settings too. May be NULL. */
    const char *(*fixed_end)(const char *path);
};

/* Identifies a directory, or its entry `child` unless that is NULL. A child that ends with its only '-' stands for
 * all entries with that prefix. Performs no I/O. */
uint64_t hf_confinement_hash(const char *directory, const char *child);

/* The calling thread works for this cluster from now on. NULL: it works for no cluster. The
 * confinement is borrowed. Returns the previous one. Coroutines inherit it (concurrent.h). */
const struct hf_confinement *hf_confinement_set(const struct hf_confinement *confinement);
const struct hf_confinement *hf_confinement_get(void);

/* HF_INVALID, as for a storage that is not configured: the URI is protected, is another team's, is outside the
 * cluster's directories, or leads there through a symbolic link. */
HF_MUST_USE enum hf_status hf_confinement_check(const char *uri, struct hf_error *err);
/* The same after `path` has been resolved to `real`. It passes if `path` itself is not the
 * cluster's: such a path comes from the daemon's settings. */
HF_MUST_USE enum hf_status hf_confinement_check_link(const char *path, const char *real,
                                                     struct hf_error *err);
/* The same for the entry `name` in an open directory, which no link can redirect any more. */
HF_MUST_USE enum hf_status hf_confinement_check_open(const char *path, int directory,
                                                     const char *name, struct hf_error *err);

#endif
