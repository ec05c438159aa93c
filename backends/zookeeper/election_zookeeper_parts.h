/* backends/zookeeper/election_zookeeper_parts.h: what the files of this election share. All other code
 * includes backends/zookeeper/election_zookeeper.h.
 *
 * election_zookeeper.c reads the settings, tells the listener what has changed, and opens and
 * closes. election_zookeeper_seat.c has the session, and the candidate's place among the others.
 *
 * All of it runs on the loop's thread. The ZooKeeper library has threads of its own, whose news
 * come through the mailbox. Opening and closing a session may block, so the worker does both. */
#ifndef HF_BACKENDS_ZOOKEEPER_ELECTION_ZOOKEEPER_PARTS_H
#define HF_BACKENDS_ZOOKEEPER_ELECTION_ZOOKEEPER_PARTS_H

#include "backends/zookeeper/election_zookeeper.h"
#include "backends/zookeeper/zookeeper_session.h"

enum {
    HF_ZK_HOSTS_MAX = 2048, /* of election.zookeeper.quorum with its ports, bytes */
    HF_ZK_FOLDER_MAX = 512, /* of the path in which the candidates have their nodes */
    HF_ZK_NODE_MAX = 63,    /* "candidate-<token>-<number>" */
    HF_ZK_TOKEN_SIZE = 24,  /* 16 digits of the process, 8 of the attempt */
    HF_ZK_PROCESS_SIZE = 16,
};

/* Calls of a candidate that wait for each other, one at a time. step_choose says which one is
 * next. Writes to this candidate's node and removals of old ones run beside them. */
enum step {
    STEP_FOLDER,       /* makes one part of the folder's path; repeated until all are there */
    STEP_CREATE,       /* this candidate's node */
    STEP_SYNC,         /* after a lost answer: the next list then sees what was created */
    STEP_LIST,         /* reads all candidates: which is first, which stands before this one */
    STEP_LEADER,       /* reads the leader's address */
    STEP_WATCH_BEFORE, /* the end of that node makes this candidate the next, or the leader */
    STEP_WATCH_LEADER, /* its end changes the address that clients are told */
};

/* A session of ZooKeeper, and everything that ends with it: the node, the watches, the lease.
 * Zeroed by hf_zk_election_left_cb before the next session opens. Times are those of
 * hf_clock_now_ms.
 *
 * Its three calls run beside each other, each at most once. A renewal must not wait for a step: the
 * lease depends on it. */
struct seat {
    struct hf_zk_session *zk; /* NULL: none */
    bool closing;             /* no new call; hf_zk_election_left_cb will come */
    bool connected;           /* calls are made only then; the session outlives the connection */
    int64_t id;
    uint64_t timeout_ms; /* as the servers have granted it; 0: not known yet */
    uint64_t unconnected_since_ms;
    unsigned mute_connections; /* in a row, without an answer to any call */
    struct hf_zk_call call;    /* of the step */
    struct hf_zk_call renewal; /* the first candidate's write to its own node */
    struct hf_zk_call removal; /* of the election's `doomed` node */
    enum step step;            /* the one under way, or the last one */
    uint64_t step_at_ms;       /* no step before this time, after a failure */
    uint64_t step_pause_ms;    /* the last pause; 0 after a success */
    size_t folder_done;        /* bytes of the folder's path that are known to exist */
    bool folder_missing;
    /* Part of the node's name, new for each attempt to make one: so a list shows whether an attempt
     * without an answer has succeeded. */
    char token[HF_ZK_TOKEN_SIZE + 1];
    bool create_unknown;          /* a create had no answer: a node with the token may exist */
    bool synced;                  /* the server has caught up since then */
    char own[HF_ZK_NODE_MAX + 1]; /* name of this candidate's node; "": none yet */
    bool first;                   /* this candidate's node has the lowest number */
    bool list_due;                /* something has changed: list the candidates */
    uint64_t list_at_ms;          /* the next list without a cause, as a sign of life */
    bool folder_watched;          /* by the first candidate, whom a lower number would overtake */
    /* The node before its own, and the leader's; beside each, the name that a watch is set on.
     * When the two differ, the watch has to be set. */
    char before[HF_ZK_NODE_MAX + 1];
    char before_watched[HF_ZK_NODE_MAX + 1];
    char leader[HF_ZK_NODE_MAX + 1];
    char leader_watched[HF_ZK_NODE_MAX + 1];
    char leader_read[HF_ZK_NODE_MAX + 1]; /* node whose data is in leader_address */
    char leader_address[HF_LEASE_ADDRESS_MAX + 1];
    uint64_t renew_at_ms;    /* when the next renewal is due */
    uint64_t remove_at_ms;   /* no removal before, after one that was refused */
    uint64_t ghosts_at_ms;   /* earlier nodes of this process are left alone until then */
    uint64_t answered_ms;    /* when the last call that a server answered was sent */
    uint64_t valid_until_ms; /* until when the last confirmed write carries */
};

/* One candidate, from hf_election_zookeeper_open until `closed` is called. It outlives its
 * sessions: what a new one has to know of the last is here. */
struct election {
    struct hf_lease base;
    uv_loop_t *loop;
    struct hf_mailbox box;    /* for the library's threads */
    struct hf_worker *worker; /* of one thread: one handle is opened or closed at a time */
    uv_timer_t timer;
    struct hf_zk_login login;
    char hosts[HF_ZK_HOSTS_MAX];   /* with ports, without the chroot */
    char folder[HF_ZK_FOLDER_MAX]; /* with the chroot in front */
    /* Random hex digits: tell this process's nodes from others. */
    char process[HF_ZK_PROCESS_SIZE + 1];
    uint32_t attempts;                      /* to make a node: the rest of a token */
    char address[HF_LEASE_ADDRESS_MAX + 1]; /* under which this replica stands */
    bool stands;
    bool holds; /* what the listener was told last */
    bool closing;
    struct hf_error reason; /* told with the next `lost`; "": no write was confirmed in time */
    /* The leader's address as it is known, and as the listener was told it; "": none. */
    char leader[HF_LEASE_ADDRESS_MAX + 1];
    char leader_told[HF_LEASE_ADDRESS_MAX + 1];
    /* A node to remove: an earlier one of this process, or that of a leader known to be dead. */
    char doomed[HF_ZK_NODE_MAX + 1];
    /* No session is opened before; the pause doubles until a server answers. */
    uint64_t open_at_ms;
    uint64_t open_pause_ms;
    struct seat seat;
};

/* -------------------------------------------------------------- election_zookeeper.c */

/* Runs after each event: tells the listener what has changed, and starts what is due. */
void hf_zk_election_run(struct election *e);

/* The session is closed, and the seat is free for the next one. */
void hf_zk_election_left_cb(void *arg);

/* --------------------------------------------------------- election_zookeeper_seat.c */

/* Opens a session. Without memory there is none, and e->open_at_ms says when to try again. */
void hf_zk_seat_open(struct election *e, uint64_t now);

/* Ends the session, and with it the node. hf_zk_election_left_cb follows. If the replica still
 * stands, the next session is opened from open_at_ms on. */
void hf_zk_seat_leave(struct election *e);

/* Gives up a session whose library hangs. It tells of an expired session only once it has
 * reached a server, and where it hangs itself (in a look-up of names) it tells nothing at all. */
void hf_zk_seat_check(struct election *e, uint64_t now);

/* Starts every call that is due; only with a connection. Returns when to be called again, if no
 * answer comes before. */
uint64_t hf_zk_seat_act(struct election *e, uint64_t now);

#endif
