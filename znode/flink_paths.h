/* znode/flink_paths.h: recognizes the nodes of Flink's ZooKeeper HA. Pure.
 *
 * A node is recognized by the end of its path, because a cluster's own path can have any depth.
 * In a form such as "/checkpoints/<job>/<number>", `*` stands for the job ID and `#` for the
 * checkpoint's number. */
#ifndef HF_ZNODE_FLINK_PATHS_H
#define HF_ZNODE_FLINK_PATHS_H

#include "znode/tree.h"

/* The forms of all Flink versions, newest first. */
extern const char *const hf_flink_checkpoints[2];
extern const char *const hf_flink_checkpoint_stores[2];
extern const char *const hf_flink_counters[2];
extern const char *const hf_flink_job_graphs[2];
/* Those without `*` elect the cluster's leader, the others the leader of one job. */
extern const char *const hf_flink_latches[5];

/* The parts of a recognized path, borrowed from it. */
struct hf_flink_path {
    struct hf_bytes cluster;    /* path */
    struct hf_bytes id;         /* of the job */
    struct hf_bytes checkpoint; /* the whole path, if it is that of a checkpoint; else empty */
};
enum { HF_FLINK_NUMBER_SIZE = 19 }; /* digits of a checkpoint's number */

bool hf_flink_path_match(struct hf_bytes path, const char *form, struct hf_flink_path *out_job);
/* The path of that form for the same cluster and job, in `text`. A `#` is copied. Empty: too long
 * for a node. */
struct hf_bytes hf_flink_path_make(const struct hf_flink_path *job, const char *form,
                                   char text[HF_ZNODE_PATH_MAX + 1]);

/* Whether the write is one that each checkpoint causes: it sets the counter, creates a checkpoint,
 * or deletes a checkpoint or its locks. A new leader's lock on a checkpoint is not. */
bool hf_flink_write_is_routine(const struct hf_znode_write *write);

/* The session of the latch's first node, which leads; 0: there is none. `out_waits`: `session` has
 * another node in the latch. */
uint64_t hf_flink_latch_first(struct hf_keyspace ks, struct hf_bytes latch, uint64_t session,
                              bool *out_waits);

#endif
