/* maintenance/sweep/leftover_fallbacks.h: a daemon that cannot write to high-availability.storageDir records its jobs in
 * their cluster's checkpoint directory (HF_FALLBACK_RECORDS). The cleanup of that storageDir reads those records too. */
#ifndef HF_MAINTENANCE_SWEEP_LEFTOVER_FALLBACKS_H
#define HF_MAINTENANCE_SWEEP_LEFTOVER_FALLBACKS_H

#include "gc/sweep/storage_dir.h"
#include "maintenance/roots/roots.h"
#include "maintenance/storage/files_by_uri.h"
#include "maintenance/sweep/target.h"

#include <jansson.h>

/* What shows the checkpoint directories of the clusters. All is borrowed. */
struct hf_fallback_sources {
    /* The storageDir, and its URI. */
    const struct hf_gc_target *target;
    const char *uri;
    /* The lists of GET /v1/clusters and GET /v1/runs. */
    const json_t *clusters;
    const json_t *runs;
    const struct hf_roots *roots;
    /* The ID of --ended-cluster, or NULL. */
    const char *ended;
};

/* Whether an entry of GET /v1/clusters has the target as its storageDir. */
bool hf_leftovers_is_registered(const struct hf_gc_target *target, const json_t *cluster);

/* Reports to `dir` each record, and each directory that was not read. The cleanup must not depend on every storage of a
 * fleet, so it fails only if the storage of the storageDir fails for another reason than a missing permission. Blocks. */
HF_MUST_USE enum hf_status hf_leftover_fallbacks_read(struct hf_storage_dir *dir,
                                                      const struct hf_fallback_sources *sources,
                                                      struct hf_files_by_uri *storages,
                                                      struct hf_error *err);

#endif
