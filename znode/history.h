/* znode/history.h: derives the events (store/events.h) and runs (store/runs.h) of stock Flink
 * clusters from their znodes. Pure.
 *
 *   another session is first in the cluster's latch   leader-lost, leader-elected
 *   a job's address is written                        job-resumed, from the newest checkpoint that
 *                                                     the session has locked
 *   a checkpoint node is created                      checkpoint-completed, the run's last checkpoint
 *   a job graph's node is created or deleted          a run begins or ends
 *
 * Both join the write's transaction and are stored outside the tree, so responses, zxids and
 * watches stay the same. */
#ifndef HF_ZNODE_HISTORY_H
#define HF_ZNODE_HISTORY_H

#include "znode/tree.h"

/* Who causes a write. */
struct hf_znode_author {
    const char *root; /* Flink's root node; clusters elsewhere have no events */
    uint64_t session;
    uint64_t wall_ms;
    const char *reason;    /* of leader-lost, if this session loses the leadership */
    uint64_t last_seen_ms; /* of this session; 0: unknown */
};

/* Call once for a write that was prepared on `pending`, before it is submitted. */
void hf_znode_history_add(struct hf_znode_write *write, struct hf_keyspace pending,
                          const struct hf_znode_author *author);

#endif
