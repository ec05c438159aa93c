/* tests/sim/zk.h: ZooKeeper's clients in a world, and the doors of the replicas that serve them.
 *
 *   wire.c    connections: whole frames in order, or a silence that nobody is told of
 *   door.c    a replica's port for them: what door/server/server.c, server_conn.c and relay.c do around znode/
 *   zk.c      a client's library: its session, answers in order, watches, reconnects
 *   flink.c   what a JobManager does with that, and requests of all kinds beside it
 *   tree.c    the tree of nodes as H has it: what each answer has to say
 *
 * Frames are written and read here by ZooKeeper's description of them, not by znode/proto.c. */
#ifndef HF_TESTS_SIM_ZK_H
#define HF_TESTS_SIM_ZK_H

#include "sim.h"

/* ---------------------------------------------------------------------------- wires */

enum message_kind {
    MESSAGE_BYTES,
    MESSAGE_END,   /* the other side has closed, or its process is gone */
    MESSAGE_BROKEN /* something between the two has ended it */
};

struct message {
    struct message *next;
    enum message_kind kind;
    uint64_t said_us; /* when the leading replica said so, wherever it passed on its way */
    uint8_t *data;
    size_t size;
};

/* End 0 belongs to who opened it. */
struct wire {
    struct wire *next;
    int proc[2];
    uint32_t life[2];
    void *user[2];     /* what the process has there; NULL: nothing yet */
    bool is_closed[2]; /* by this end */
    bool is_deaf[2];   /* something for this end was lost, so nothing more gets there */
    uint64_t last_at_us[2];
    struct message *first[2];
    struct message *last[2];
};

struct wire *wire_open(int from, int to, void *user);
void wire_send(struct wire *wire, int end, struct hf_bytes bytes, uint64_t said_us);
void wire_close(struct wire *wire, int end);
/* The next message for this end; NULL: it does not listen any more. */
struct message *wire_take(struct wire *wire, int end);
/* The process is gone, and its machine closes what it had. */
void wires_die(int proc);
/* One of the wires, any, breaks. */
void wires_break(void);

/* ----------------------------------------------------------------------------- doors */

struct door;
struct door *door_new(struct replica *r);
void door_lead(struct door *door);
void door_lost(struct door *door);
void door_event(struct door *door, const struct event *ev);

/* -------------------------------------------------------------------------- requests */

enum { ZK_PATH = 192, ZK_PARTS = 3 };

enum zk_type {
    ZK_CREATE = 1,
    ZK_DELETE = 2,
    ZK_EXISTS = 3,
    ZK_GET = 4,
    ZK_SET = 5,
    ZK_SYNC = 9,
    ZK_CHILDREN = 12, /* getChildren2 */
    ZK_CHECK = 13,
    ZK_MULTI = 14,
    ZK_CONTAINER = 19,
    ZK_CLOSE = -11,
};

enum zk_error {
    ZK_OK = 0,
    ZK_SYSTEM_ERROR = -1,
    ZK_NOT_TRIED = -2,
    ZK_TIMEOUT = -7,
    ZK_NO_NODE = -101,
    ZK_NO_AUTH = -102,
    ZK_BAD_VERSION = -103,
    ZK_NO_CHILDREN_FOR_EPHEMERALS = -108,
    ZK_NODE_EXISTS = -110,
    ZK_NOT_EMPTY = -111,
    ZK_SESSION_EXPIRED = -112,
};

enum { ZK_EPHEMERAL = 1, ZK_SEQUENTIAL = 2 };

struct zk_stat {
    uint64_t created, modified;
    int32_t version, changes; /* of children */
    uint64_t owner;
    int32_t size, children;
    uint64_t child_changed;
};

/* One write, read or check; several make a `multi`. Each write has data of its own, so that the
 * node that it leaves on H tells whose it is. */
struct zk_part {
    enum zk_type type;
    char path[ZK_PATH];
    int32_t flags;
    int32_t version;
    uint64_t data;
    uint64_t on_h; /* revision; 0: not there */
    /* The answer. */
    int32_t error;
    char made[ZK_PATH]; /* with its number */
    bool has_stat;
    struct zk_stat stat;
};

struct zk_op {
    struct zk_part parts[ZK_PARTS];
    unsigned count;
    bool is_multi;
    bool watch;
    bool is_refused;
    int step; /* of flink.c: what it is for */
    int32_t xid;
    int client;
    uint64_t session;
    uint64_t floor; /* what anybody had been told of when it was sent */
};

struct zk_answer {
    uint64_t zxid;
    int32_t error;
    uint64_t data;
    uint32_t name_count;
    struct hf_bytes names; /* sized each */
};

/* ------------------------------------------------------------------------- the tree of H */

enum zk_watch_kind { WATCH_DATA, WATCH_MISSING, WATCH_CHILD };

void tree_start(void);
/* A transaction came onto H. */
void tree_grow(uint64_t revision, struct hf_bytes ops);
/* With the power all behind this revision is gone. */
void tree_rewind(uint64_t revision);
/* Gives it its data. */
void tree_op_new(struct zk_op *op);
/* Is this what the store had to say? */
void tree_answered(struct zk_op *op, const struct zk_answer *answer);
/* Has what a watch waits for happened behind `after`, up to `upto`? */
bool tree_changed(const char *path, enum zk_watch_kind kind, uint64_t after, uint64_t upto);
bool tree_session_lives(uint64_t session);
/* Are all sessions that H has those of a living client? */
bool tree_sessions_are_used(void);
/* A replica is about to submit this write on this state: does it add a checkpoint while another
 * one leads? */
void tree_fence_check(struct hf_keyspace pending, struct hf_bytes ops,
                      bool (*is_connected)(void *arg, uint64_t session), void *arg);

/* ---------------------------------------------------------------------------- clients */

enum { ZK_SENT_MAX = 4, ZK_WATCHES_MAX = 64, ZK_PASSWORD = 16 };

struct zk_watch {
    bool is_set;
    enum zk_watch_kind kind;
    char path[ZK_PATH];
    uint64_t since; /* zxid of the answer that set it */
};

struct zk {
    int index; /* its process is REPLICAS + index */
    struct wire *wire;
    bool is_connected; /* it has its session */
    int server;
    uint64_t try_at_us; /* all by its own clock, but for the last */
    uint64_t heard_us;
    uint64_t sent_us;
    uint64_t said_us; /* true time: when the leading replica gave the last answer */
    uint64_t session; /* 0: none */
    uint8_t password[ZK_PASSWORD];
    uint64_t timeout_ms;
    uint64_t zxid;
    int32_t xid;
    bool leaves;
    struct zk_op *sent[ZK_SENT_MAX]; /* without an answer, in order */
    unsigned sent_count;
    struct zk_watch watches[ZK_WATCHES_MAX];
    uint64_t acks; /* writes */
    /* The JobManager's own memory: see flink.c. */
    struct {
        unsigned parents; /* nodes that all need, made so far */
        char id[12];
        char latch[ZK_PATH]; /* its own node; empty: none that it knows of */
        bool is_in_doubt;    /* whether its node was made */
        bool has_looked;
        bool waits; /* for the one before it */
        char before[ZK_PATH];
        bool leads;
        bool has_recovered;
        int32_t counter; /* version; -1: not known */
        uint64_t next;   /* checkpoint */
        char oldest[ZK_PATH];
        unsigned retained;
        bool is_late; /* it was about to add a checkpoint, and does that before it looks again */
    } app;
};

void zk_start(int index);
void zk_event(struct zk *c, const struct event *ev);
/* Sends it; `op` is copied. */
void zk_send(struct zk *c, const struct zk_op *op);
/* By what the store has promised, at this moment of true time. */
bool zk_counts_on_session(const struct zk *c);
/* After all faults: the ZooKeeper clients get their work done, and nothing of dead ones is left. */
void zks_healed(void);
bool zks_work(void);

void flink_turn(struct zk *c);
void flink_answered(struct zk *c, struct zk_op *op, const struct zk_answer *answer);
/* No answer will come; it may have been carried out. */
void flink_lost(struct zk *c, struct zk_op *op);
void flink_event(struct zk *c, const char *path, int type);
void flink_disconnected(struct zk *c);
void flink_expired(struct zk *c);

#endif
