/* znode/flink_paths.h: finds the nodes of Flink's ZooKeeper HA (base/flink_znodes.h) in the tree. Pure. */
#ifndef HF_ZNODE_FLINK_PATHS_H
#define HF_ZNODE_FLINK_PATHS_H

#include "base/flink_znodes.h"
#include "znode/storage_format.h"
#include "znode/tree.h"

/* Describes a cluster below `root`, and one of its jobs or "". The result borrows `text` and `job`.
 * False: no node can have the cluster's path. */
bool hf_flink_path_init(struct hf_flink_path *out, const char *root, const char *cluster_id,
                        const char *job, char text[HF_ZNODE_PATH_MAX + 1]);
/* The path of that form for the same cluster and job, in `text`. A `#` is copied. Empty: too long
 * for a node. */
struct hf_bytes hf_flink_path_make(const struct hf_flink_path *job, const char *form,
                                   char text[HF_ZNODE_PATH_MAX + 1]);

/* Finds the cluster's or the job's node of a kind, in the first form that exists. Returns its path,
 * which is in `text`. Empty: there is none. */
struct hf_bytes hf_flink_node_find(struct hf_keyspace ks, const struct hf_flink_path *job,
                                   enum hf_flink_znode kind, char text[HF_ZNODE_PATH_MAX + 1],
                                   struct hf_znode_node *out_node);
bool hf_flink_node_get(struct hf_keyspace ks, const struct hf_flink_path *job,
                       enum hf_flink_znode kind, struct hf_znode_node *out_node);

/* Whether the write is one that each checkpoint causes: it sets the counter, creates a checkpoint,
 * or deletes a checkpoint or its locks. A new leader's lock on a checkpoint is not. */
bool hf_flink_write_is_routine(const struct hf_znode_write *write);

/* The session of the latch's first node, which leads; 0: there is none. `out_waits`: `session` has
 * another node in the latch. */
uint64_t hf_flink_latch_first(struct hf_keyspace ks, struct hf_bytes latch, uint64_t session,
                              bool *out_waits);

#endif
