/* store/former_directories.h: the checkpoint directories that a cluster had registered earlier. Pure.
 *
 *   /runs/directories/<ns>/<cluster>/<hash>
 *
 * A daemon on a copy of the store may have its fallback records there (maintenance/roots/fallbacks.h). The
 * entries last as long as the cluster is registered or has runs. */
#ifndef HF_STORE_FORMER_DIRECTORIES_H
#define HF_STORE_FORMER_DIRECTORIES_H

#include "store/catalog.h"

enum {
    HF_FORMER_DIRECTORIES_MAX = 16, /* of one cluster */
};

struct hf_former_directory {
    uint64_t until_ms;
    /* Borrowed. `uri` is empty for the entry that stands for all those beyond the limit. */
    struct hf_bytes storage_dir, uri;
};

/* Call before the cluster's registration is replaced by `next`, or deleted (NULL). */
void hf_former_directories_add(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                               const struct hf_cluster_info *next, uint64_t wall_ms,
                               struct hf_txn *txn);

void hf_former_directories_walk(struct hf_walk *walk, struct hf_keyspace ks,
                                const struct hf_cluster_ref *ref);
bool hf_former_directories_next(struct hf_walk *walk, struct hf_former_directory *out);

/* Until when a cluster that does not fit `patterns` has had the ID and the storageDir of this one, with another
 * checkpoint directory. 0: never. */
uint64_t hf_former_directories_hidden_ms(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                         bool (*fits)(const char *patterns,
                                                      const char *cluster_path),
                                         const char *patterns, uint64_t wall_ms);

/* Whether the key is that of an entry whose cluster has neither a registration nor a run. */
bool hf_former_directory_has_expired(struct hf_keyspace ks, struct hf_bytes key);

#endif
