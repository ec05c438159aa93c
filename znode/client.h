/* znode/client.h: one client's queue, and what it shares with the core. For core.c and client.c
 * alone.
 *
 * A frame that may be looked at becomes an answer at once, or a call in `queue`: a write that is
 * with the journal, or a read that waits for one. A frame that may not be looked at yet, because a
 * barrier is before it, waits in `held`. Answers are collected in `out`, and leave at the end of
 * the event.
 *
 * ZooKeeper promises each client that its answers come in the order of its requests, and that an
 * event of a watch comes before any answer that shows the change. Both hold because nothing leaves
 * by another way than `out`, and a queue lets out only what is at its head. */
#ifndef HF_ZNODE_CLIENT_H
#define HF_ZNODE_CLIENT_H

#include "election/sessions.h"
#include "znode/edit.h"
#include "znode/fence.h"
#include "znode/tree.h"
#include "znode/watch.h"

#include <sys/queue.h>

enum hf_znode_call_kind {
    HF_ZNODE_CALL_FRAME,   /* is with a client: not looked at yet, or a read that waits */
    HF_ZNODE_CALL_WRITE,   /* or the refusal of one */
    HF_ZNODE_CALL_AGAIN,   /* a write that was carried out before: see znode/last_write.h */
    HF_ZNODE_CALL_SYNC,    /* answered by its frame */
    HF_ZNODE_CALL_PROVEN,  /* who the client is: see hf_znode_proven_put */
    HF_ZNODE_CALL_OPEN,    /* a session */
    HF_ZNODE_CALL_RESUME,  /* ... goes on when what it wrote before is there */
    HF_ZNODE_CALL_EXPIRED, /* a client is told that its session has ended */
    HF_ZNODE_CALL_END,     /* of a session; the frame is a struct hf_sessions_effect */
    HF_ZNODE_CALL_ROOT,
    HF_ZNODE_CALL_CONTAINER,
    HF_ZNODE_CALL_PROBE, /* see hf_znode_core_probe_put */
    HF_ZNODE_CALL_EDIT,  /* see znode/edit.h */
};

/* A request in a client's queue, or a transaction of the core's own. Freed when it has been
 * answered. One that is with the journal outlives its client: the submission is in it. */
struct hf_znode_call {
    enum hf_znode_call_kind kind;
    struct hf_znode_client *client; /* NULL: nobody waits */
    struct hf_znode_edit *edit;     /* EDIT */
    STAILQ_ENTRY(hf_znode_call) entry;
    struct hf_submission submission;
    struct hf_znode_write write;
    struct hf_keyspace after; /* the state that the write left */
    /* The write's, as it was submitted. If the submission comes back with another one, the journal
     * has submitted it anew, and `after` is not its state. */
    uint64_t revision;
    uint64_t session; /* OPEN; EXPIRED: 0 if it never was the client's */
    uint64_t number;  /* AGAIN: of the client's requests */
    uint64_t came_ms; /* its frame */
    int32_t xid;
    /* There is nothing to write: the answer waits for a proof that this replica leads. What the
     * client sent behind it is not looked at before. */
    bool is_barrier;
    bool is_back; /* the submission has come back, and its answer waits for its turn */
    size_t frame_size;
    uint8_t frame[];
};

STAILQ_HEAD(hf_znode_calls, hf_znode_call);

/* One connection. Its session may outlive it, and goes on in another one. */
struct hf_znode_client {
    struct hf_znode_core *core;
    void *connection; /* the shell's */
    LIST_ENTRY(hf_znode_client) entry;
    /* In the list of those that hf_znode_core_leave looks at. */
    bool is_touched;
    LIST_ENTRY(hf_znode_client) touched;
    char address[64];
    struct hf_znode_auth auth;
    struct hf_znode_login login;
    struct hf_znode_team *team; /* NULL: it has not been admitted by the access file */
    struct hf_watcher watcher;
    /* Its own as soon as it is asked for, though the client hears of it when it is durable. 0: none
     * yet. */
    uint64_t session;
    uint64_t timeout_ms; /* as agreed */
    uint8_t password[HF_ZNODE_PASSWORD_SIZE];
    bool has_read_only;
    struct hf_znode_relayed relayed;
    uint64_t number;  /* of the request that was looked at last, if it is relayed */
    uint64_t came_ms; /* the frame that is looked at */
    bool is_greeted;  /* its first frame has come */
    bool is_open;     /* it has its session */
    /* It has sent closeSession, with that xid. The answer comes when the end is durable. */
    bool leaves;
    int32_t leaves_xid;
    bool is_blocked; /* frames are not looked at */
    /* The shell looks at a token of SASL, which came with that xid. What the client has sent behind
     * it is blocked until then: it counts as of whoever the client proves to be. */
    bool is_proving;
    int32_t proving_xid;
    bool is_closed;  /* nothing more is done for it */
    bool is_told;    /* ... and the shell knows */
    bool goes_on;    /* with another replica, or later with this one */
    const char *why; /* see hf_znode_shell.close */
    /* A ping waits for its answer, since the last proof that this replica leads is too old to
     * promise the session its time. */
    bool owes_ping;
    bool is_fenced; /* see hf_znode_shell.fenced */
    enum hf_znode_role role;
    bool is_unread;              /* the shell was told not to read */
    struct hf_znode_calls queue; /* looked at, in order */
    struct hf_znode_calls held;  /* not looked at */
    /* Calls in both, and the bytes of their frames. From a bound on, nothing is read from the
     * client. */
    uint64_t waiting;
    uint64_t waiting_bytes;
    /* Whole frames for the shell. A client for whom they do not fit, or find no memory, is closed:
     * with an answer missing, all behind it would be taken for others. */
    struct hf_buf out;
};

/* What all clients share. Everything runs on the thread of the shell. */
struct hf_znode_core {
    struct hf_znode_options options;
    struct hf_znode_shell shell;
    struct hf_znode_times times; /* of the present event */
    struct hf_sessions *sessions;
    struct hf_watches *watches;
    struct hf_znode_teams *teams;
    LIST_HEAD(, hf_znode_client) clients;
    LIST_HEAD(, hf_znode_client) touched;
    uint64_t client_count;
    unsigned depth; /* of calls into the core */
    /* Submissions that have come back and are not gone through yet: the journal may answer within
     * `submit`. */
    struct hf_submission_list back;
    /* The state up to which all events were sent. Reads are answered from it. */
    struct hf_keyspace shown;
    uint64_t zxid; /* its revision, which each answer bears */
    bool leads;
    bool serves;     /* sessions are taken over, the fixed nodes are there, and clients may come */
    uint64_t loaded; /* the last session that was taken over */
    uint64_t begin_at_ms;      /* when to go on with what precedes `serves`; 0: not now */
    uint64_t containers_at_ms; /* when to look for idle ones */
    struct hf_buf container;   /* the path at which that search has paused */
    uint64_t pings_owed;
    uint64_t under_way; /* submissions */
    uint64_t orphans;   /* of these, the ones whose client has gone */
    uint64_t requests;
    uint64_t events;
    uint64_t fenced;
    struct hf_znode_latency latency;
};

/* core.c */

/* For election/sessions.h: nobody is elected in it. */
#define HF_ZNODE_CLUSTER "/clusters/zookeeper/clients"

/* The state with all writes so far, durable or not. */
struct hf_keyspace hf_znode_core_pending(const struct hf_znode_core *core);
/* Each event stands between these two. The outermost `leave` carries out what came of it:
 * submissions that have come back, sessions to end, frames to send. A client may be closed within
 * it, but not freed. */
void hf_znode_core_enter(struct hf_znode_core *core);
void hf_znode_core_leave(struct hf_znode_core *core);
/* Makes the confirmed state the one that is shown. For events that come from outside of the
 * journal: all writes of clients that are confirmed were gone through by then, and their events
 * sent. */
void hf_znode_core_show_confirmed(struct hf_znode_core *core);
/* For struct hf_znode_asker; `arg` is the core. */
bool hf_znode_session_is_connected(void *arg, uint64_t session);
/* NULL: no memory. */
struct hf_znode_call *hf_znode_call_new(struct hf_znode_client *client,
                                        enum hf_znode_call_kind kind, struct hf_bytes frame);
void hf_znode_call_free(struct hf_znode_call *call);
/* Adds the events (znode/history.h) of a write that `session` causes. `reason` and `last_seen_ms`
 * apply if the session loses a leadership by it. */
void hf_znode_call_record(struct hf_znode_core *core, struct hf_znode_call *call, uint64_t session,
                          const char *reason, uint64_t last_seen_ms);
/* Submits call->write.txn, or a barrier if that is empty. The call may come back, and wait in
 * core->back, before this function returns. */
void hf_znode_call_submit(struct hf_znode_core *core, struct hf_znode_call *call);

/* client.c */

/* Has `leave` look at it, and give the shell what there is. Cheap, and of no effect when it was
 * called before. */
void hf_znode_client_touch(struct hf_znode_client *client);
/* Sends what there is and closes the connection. The session lives on. `why` is for the log, and a
 * constant; NULL: as the client wanted. The client itself is freed by hf_znode_client_gone only. */
void hf_znode_client_close(struct hf_znode_client *client, const char *why);
/* The same because this replica does not lead, or cannot tell. A client that another replica passes
 * on goes on there with whoever leads next. */
void hf_znode_client_part(struct hf_znode_client *client, const char *why);
/* Gives the shell what there is for it. */
void hf_znode_client_flush(struct hf_znode_client *client);
/* A submission of this client has come back, and the state that it left is shown. The call is in
 * the client's queue, and freed with its answer. */
void hf_znode_client_done(struct hf_znode_client *client, struct hf_znode_call *call);
/* The end of its session is durable; `answer` is for a client that asked for it. */
void hf_znode_client_ended(struct hf_znode_client *client, struct hf_bytes answer);
/* A change that it watches. Nothing is sent if it may not read the node. zxid: as for
 * hf_znode_encode_event. */
void hf_znode_client_tell(struct hf_znode_client *client, const struct hf_znode_event *event,
                          uint64_t zxid);
/* Tries again to answer a ping for which the proof was too old. */
void hf_znode_client_ping(struct hf_znode_client *client);

#endif
