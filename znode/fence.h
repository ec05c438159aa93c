/* znode/fence.h: refuses what a JobManager that leads no more would spoil for its successor. Pure.
 *
 * Flink on ZooKeeper has no fence:
 *
 *   JobManager A leads, and its machine falls asleep when it is about to add checkpoint 17
 *   A's session ends, B leads, and its job goes on from 16
 *   A wakes, has a new session at once, and adds 17, before it hears about B
 *
 * ZooKeeper accepts that. If B's job fails before its next checkpoint, it restores from 17, a
 * state that it never had. Here it is known who leads: each JobManager has an ephemeral node in the
 * same folder, the latch (Curator's LeaderLatch), and leads while its own has the lowest number. So
 * a checkpoint that comes from one session while another one leads is refused, and so is a change
 * of the counter that hands out their numbers.
 *
 * It may also clean up. While A slept, its job lost its tasks; on waking A takes the job for
 * failed, and deletes its HA data, or in application mode those of the whole cluster. Then B
 * completes no checkpoint any more, and who leads next begins without any. So a JobManager that
 * waits in line deletes nothing of the cluster but what concerns the election, and the nodes of its
 * own session.
 *
 * The answer is that of the pending state, on which the write is prepared in the same step. So it
 * holds at the moment of the write, without a compare (znode/tree.h).
 *
 * In case of doubt a write passes, since a leader that is refused cannot complete checkpoints:
 *
 *   nobody leads               whoever repairs, imports or cleans up a cluster that rests has no
 *                              node in a latch
 *   the first is not connected its session may be an earlier one of the process that writes.
 *                              Curator 5.4 (Flink 1.18 to 2.2) goes on to lead with the old node
 *                              when it is still there after an outage
 *   several latches            up to 1.14 each component and each job has one. It is enough to be
 *                              the first in that of the job or of the dispatcher: Flink 1.12 makes
 *                              a job from a savepoint, and adds that, before it leads the job
 *
 * Deletions pass in more cases, since what should have gone would revive its job:
 *
 *   it never stood in line     an operator or a person deletes a cluster, whose JobManager may have
 *                              died without a word
 *   it led when it left it     a JobManager that ends its cluster gives its latch back first
 *
 * All else that Flink writes passes. A job graph that a deposed JobManager adds is one that a
 * client has submitted, and the leader takes it up. */
#ifndef HF_ZNODE_FENCE_H
#define HF_ZNODE_FENCE_H

#include "znode/tree.h"

/* The client that sends a request. */
struct hf_znode_asker {
    uint64_t session;
    /* Kept for it from one request to the next: it stood in line behind another one when it last
     * deleted a node. A latch is given back by deleting one. */
    bool waits;
    /* Whether a session has a connection now. */
    bool (*is_connected)(void *arg, uint64_t session);
    void *arg;
};
/* The session that leads instead of the one that asks, if this request is not to be carried out;
 * else 0. */
uint64_t hf_znode_fence(struct hf_keyspace pending, const struct hf_znode_request *request,
                        struct hf_znode_asker *asker);

/* The error for a request that hf_znode_fence refuses; `write` is that request, prepared on
 * `pending`. HF_ZNODE_OK: the write fails or changes nothing anyway, and keeps its own response.
 *
 * Curator retries a write whose response was lost, even in a new session, and Flink deletes a
 * checkpoint's files after NO_AUTH. So a fenced checkpoint gets:
 *
 *   NODE_EXISTS    its node exists. As on ZooKeeper, Flink concludes that it was stored
 *   SYSTEM_ERROR   a newer checkpoint exists, so this one may have been stored and subsumed, and
 *                  the newer one may share its files. Flink keeps them, and Curator does not retry
 *   NO_AUTH        otherwise: it was never stored */
enum hf_znode_error hf_znode_fence_error(struct hf_keyspace pending,
                                         const struct hf_znode_request *request,
                                         const struct hf_znode_write *write);

/* Whether this is the node from which Flink numbers the checkpoints of a job. */
bool hf_znode_is_counter(struct hf_bytes path);

#endif
