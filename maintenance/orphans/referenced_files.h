/* maintenance/orphans/referenced_files.h: lists the files that the HA metadata of all clusters
 * names, so that the clean-up of one cluster leaves the files that another one needs.
 *
 * Files are identified by their last segment, as in gc/sweep/storage_dir.h, because the same
 * folder has several spellings. */
#ifndef HF_MAINTENANCE_ORPHANS_REFERENCED_FILES_H
#define HF_MAINTENANCE_ORPHANS_REFERENCED_FILES_H

#include "backends/kubernetes/kubernetes_client.h"
#include "backends/zookeeper/zookeeper_client.h"
#include "gc/sweep/refs.h"

/* The places with HA metadata; NULL: there is none of this kind. Borrowed. */
struct hf_ha_stores {
    struct hf_kube_client *kube;
    struct hf_zk_client *zookeeper;
    const char *zookeeper_root;
};

/* Adds the last segments of all files to `names`. HF_FORBIDDEN: some metadata could not
 * be read or understood, and err says which. A file that is not in `names` may then
 * still be needed, so remove none. */
HF_MUST_USE enum hf_status hf_referenced_files(const struct hf_ha_stores *stores,
                                               struct hf_gc_refs *names, struct hf_error *err);

#endif
