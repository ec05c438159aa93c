/* maintenance/roots/listed_starts.h: the jobs that a source lists, and whose restore path does not show here which snapshot
 * it is (ha_pointers.h), is unknown, or is missing. Their roots protect nothing then. Private to this directory. */
#ifndef HF_MAINTENANCE_ROOTS_LISTED_STARTS_H
#define HF_MAINTENANCE_ROOTS_LISTED_STARTS_H

#include "maintenance/roots/references.h"

struct hf_listed_starts;

/* `storages` must outlive the result, and `cache` may be NULL. NULL: no memory. */
struct hf_listed_starts *hf_listed_starts_new(struct hf_files_by_uri *storages,
                                              struct hf_reference_cache *cache);
void hf_listed_starts_free(struct hf_listed_starts *starts); /* accepts NULL */

/* Replaces the roots. */
void hf_listed_starts_take(struct hf_listed_starts *starts, const struct hf_roots *roots);
/* Reports a directory that the caller cleans. A restore path can rename only a snapshot on a file system. */
void hf_listed_starts_cover(struct hf_listed_starts *starts, const char *uri);

/* Returns a list of {cluster, job, path, ms, is_of_resource} for the jobs without a checkpoint of their own. `ms` is no earlier than the
 * submission, or 0 if that time is unknown. The result is borrowed. Blocks. */
const json_t *hf_listed_starts_find(struct hf_listed_starts *starts);

struct hf_unknown_start {
    /* A root with `workload`, or an inaccessible job graph. It is borrowed. NULL: there is none. */
    const struct hf_root *root;
    /* It matches only because its directory is empty, or may have another path on this host. */
    bool is_doubtful;
};
/* Finds a workload or a job without a checkpoint that may start from a snapshot in the directory `uri`. Blocks. */
struct hf_unknown_start hf_listed_starts_unknown(struct hf_listed_starts *starts, const char *uri);
/* After that call, names the workloads besides the first that may start from any directory. "": there is none. */
void hf_listed_starts_other_workloads(const struct hf_listed_starts *starts, char *out,
                                      size_t size);

/* The restore path of a job without a checkpoint of its own, if that is a missing checkpoint in a directory of this name.
 * NULL: there is none. The result is borrowed. Blocks. */
const char *hf_listed_starts_missing(struct hf_listed_starts *starts, const char *directory_name);

#endif
