/* znode/tree.h: ZooKeeper's tree of nodes, as keys below /zk/ of the keyspace. Pure.
 *
 * A write is prepared on the *pending* state and submitted in the same step of the loop:
 *
 *   hf_znode_prepare     pending state, request, caller  ─►  transaction, events, answer
 *   the journal          confirms the transaction, and gives it its revision, which is the zxid
 *   hf_znode_write_done  zxid  ─►  the answer as a whole frame
 *
 * The answer is complete when the write is prepared, but for the zxids that are the write's own:
 * hf_znode_write_done fills them in. So neither the frame of the request nor the state that the
 * write left has to be kept for it. (The core keeps that state for the reads that wait behind the
 * write.)
 *
 * A refusal is a write too: its transaction is empty, so it is submitted as a barrier that
 * `reads_pending_state`, and `done` gets the revision of that barrier.
 *
 * Each part of a `multi` is applied to a private reference of the state before the next is looked
 * at. If one fails, the transaction is empty and there are no events.
 *
 * Transactions have no compares, as they are built on the state that they are checked against. All
 * submissions of the tree need one scope (HF_ZNODE_SCOPE): if one is refused for want of room, so
 * are those behind it, which may be built on it. */
#ifndef HF_ZNODE_TREE_H
#define HF_ZNODE_TREE_H

#include "store/quota.h"
#include "znode/acl.h"
#include "znode/login.h"

#define HF_ZNODE_SCOPE "/zk/"
/* Bytes of a path. A longer one is answered with BAD_ARGUMENTS. */
enum { HF_ZNODE_PATH_MAX = 960 };

struct hf_znode_caller {
    uint64_t session;
    bool is_administrator; /* has no session, and ACLs do not apply (znode/edit.h) */
    const struct hf_znode_auth *auth;
    struct hf_znode_login *login; /* NULL: all nodes are open to it */
    uint64_t now_ms;              /* wall clock, for ctime and mtime */
    /* limit.state. A write that znode/quota.h rejects gets TIMEOUT. NULL: no limit. */
    struct hf_quotas *quotas;
};

/* One write, from its preparation to its answer. Owned by the caller, who can use it again for
 * another one. */
struct hf_znode_write {
    struct hf_txn txn; /* op_count 0: nothing to write, submit a barrier */
    /* What the request is answered with. OK for a `multi` that failed, whose answer has the errors
     * of its parts; look at op_count. */
    enum hf_znode_error error;
    /* Of a `multi` that failed; otherwise OK. */
    enum hf_znode_error part_error;
    uint32_t failed_part;
    /* Ends or deletes something, as hf_submission.makes_room wants to know. */
    bool makes_room;
    bool is_over_quota;
    struct hf_buf events; /* for hf_znode_event_next; empty for a refusal */
    /* private */
    struct hf_buf answer;
    struct hf_buf places; /* offsets of the write's own zxid in `answer`, 4 bytes each */
};
void hf_znode_write_init(struct hf_znode_write *write);
void hf_znode_write_release(struct hf_znode_write *write);

/* The functions that prepare a write overwrite what `write` held. HF_NO_MEMORY: it holds nothing to
 * be submitted. */

/* A request of kind WRITE or REFUSED. A caller whose session is not in `pending` gets
 * SESSION_EXPIRED. Nothing of the request is needed afterwards. */
HF_MUST_USE enum hf_status hf_znode_prepare(struct hf_znode_write *write,
                                            struct hf_keyspace pending,
                                            const struct hf_znode_request *request,
                                            const struct hf_znode_caller *caller);
/* The end of a session, with all its ephemeral nodes, for whatever reason. The answer is the one to
 * closeSession with that xid; forget it where nobody asked. A session that is not there: an empty
 * transaction. */
HF_MUST_USE enum hf_status hf_znode_prepare_end(struct hf_znode_write *write,
                                                struct hf_keyspace pending, uint64_t session,
                                                int32_t xid);
/* Removes a container that had children and has none; an empty transaction if that does not hold
 * (any more). */
HF_MUST_USE enum hf_status hf_znode_prepare_container(struct hf_znode_write *write,
                                                      struct hf_keyspace pending,
                                                      struct hf_bytes path);
/* The nodes that are always there: /, /zookeeper, its `quota` and `config`. An empty transaction if
 * they are. A replica that begins to lead writes this before it serves the first client. */
HF_MUST_USE enum hf_status hf_znode_prepare_root(struct hf_znode_write *write,
                                                 struct hf_keyspace pending);

/* The answer of a write that is durable, or of a refusal whose barrier has ended: the whole frame,
 * borrowed from `write`. */
struct hf_bytes hf_znode_write_done(struct hf_znode_write *write, uint64_t zxid);

/* One change that watches may wait for. `acl` is that of the node, or the one it had when it was
 * deleted: who may not read by it does not get the event. */
struct hf_znode_event {
    enum hf_znode_event_type type;
    struct hf_bytes path;
    struct hf_bytes acl;
};
/* Begin with hf_reader_init(&events, hf_buf_bytes(&write.events)). False: that was all. In
 * ZooKeeper's order: a node, then the CHILDREN_CHANGED of its parent. A DELETED concerns watches of
 * data and of children, and a connection that has both gets it once. */
bool hf_znode_event_next(struct hf_reader *events, struct hf_znode_event *out_event);

/* The watch that a read asks for and gets. */
enum hf_znode_watch { HF_ZNODE_WATCH_NONE, HF_ZNODE_WATCH_DATA, HF_ZNODE_WATCH_CHILD };
/* Answers a request of kind READ or SYNC from this state: appends the whole frame to `out`, whose
 * `failed` says whether it fitted. Returns the watch that has to be set on request->path at the
 * same moment; `exists` gets one on a node that is not there as well. */
enum hf_znode_watch hf_znode_read(struct hf_keyspace ks, const struct hf_znode_request *request,
                                  const struct hf_znode_caller *caller, uint64_t zxid,
                                  struct hf_buf *out);

/* False: no such node. For setWatches, which compares mzxid and pzxid. out_acl may be NULL; the ACL
 * is borrowed from the keyspace. */
bool hf_znode_look(struct hf_keyspace ks, struct hf_bytes path, struct hf_znode_stat *out_stat,
                   struct hf_bytes *out_acl);
/* The next container behind the path *in_out_path that had children and has none. Begin with an
 * empty buffer. Each node that ever had children costs one of *steps. False: there is none, or
 * *steps is 0 and the search can continue behind *in_out_path. */
bool hf_znode_idle_container(struct hf_keyspace ks, struct hf_buf *in_out_path, unsigned *steps);

/* A session as it is stored, from its opening to its end. */
struct hf_znode_session {
    uint64_t id;
    uint8_t password[HF_ZNODE_PASSWORD_SIZE];
    uint64_t timeout_ms;     /* as agreed */
    uint64_t opened_ms;      /* wall clock */
    struct hf_bytes address; /* of the client, for people */
};
/* Writes the session, new or with another time-out or address. */
void hf_znode_session_put(struct hf_txn *txn, const struct hf_znode_session *session);
/* `address` is borrowed from the keyspace. */
bool hf_znode_session_get(struct hf_keyspace ks, uint64_t id, struct hf_znode_session *out_session);
/* All of them, at a takeover: the next one with a higher id than `after`; 0 for the first. */
bool hf_znode_session_next(struct hf_keyspace ks, uint64_t after,
                           struct hf_znode_session *out_session);

#endif
