/* znode/core.h: serves ZooKeeper's clients from the tree: sessions, the order of answers, and who
 * is told of what when. Pure: time, connections and the journal are functions of the shell.
 *
 * What clients rely on, and how it is kept:
 *
 *   answers in order      each client has a queue. Writes are submitted as they come; a read behind
 *                         them waits. Pings and `auth` stand outside of the order
 *   events before news    confirmed writes are gone through one by one: the state that this one
 *                         left is shown, its events are sent, then its answer; then the reads that
 *                         waited for it are answered, and set their watches. Only then the next
 *   nothing is missed     an answer's zxid is the revision up to which all events were sent. A
 *                         client that comes back names the last one, and is told what changed since
 *   refusals are true     they wait for a proof that this replica leads, as does `sync`. What the
 *                         client sent behind them is not looked at before
 *
 * A write that the store has no room for is answered with TIMEOUT. Where the outcome is unknown the
 * connection is closed, which is how ZooKeeper says it. */
#ifndef HF_ZNODE_CORE_H
#define HF_ZNODE_CORE_H

#include "base/config.h"
#include "base/probe_record.h"
#include "store/journal.h"
#include "store/quota.h"
#include "znode/login.h"

struct hf_znode_core;
/* One connection. */
struct hf_znode_client;

/* Asked for at the beginning of each event, which then goes by these throughout. */
struct hf_znode_times {
    uint64_t now_ms;   /* monotonic */
    uint64_t proof_ms; /* by the same clock: when the last proof that this replica leads began */
    uint64_t wall_ms;
};

/* How the core reaches the journal. */
struct hf_znode_journal {
    void *arg;
    /* As hf_journal_pending and hf_journal_confirmed. */
    struct hf_keyspace (*pending)(void *arg);
    struct hf_keyspace (*confirmed)(void *arg, uint64_t *out_revision);
    /* The submission comes back through hf_znode_core_done. */
    void (*submit)(void *arg, struct hf_submission *submission);
};

enum hf_znode_limit {
    HF_ZNODE_LIMIT_CONNECTIONS,
    HF_ZNODE_LIMIT_SESSIONS,
    HF_ZNODE_LIMIT_WATCHES,
    HF_ZNODE_LIMIT_STATE,
    HF_ZNODE_LIMIT_COUNT
};

/* A client that has authenticated by the access file. */
struct hf_znode_arrival {
    const char *team; /* as of hf_znode_login_team */
    bool is_new;      /* its session has not been admitted before */
    uint64_t absent;  /* sessions of the team that have no connection */
};

/* All functions run within those below. They may not call them, but for `submit`, which may lead to
 * hf_znode_core_done. `connection` is what hf_znode_client_new got. */
struct hf_znode_shell {
    struct hf_znode_journal journal;
    void *arg; /* for the functions that get no connection */
    void (*times)(void *arg, struct hf_znode_times *out);
    void (*random)(void *arg, void *out, size_t size);
    /* Clients can be taken from now on. Once in each reign. */
    void (*serves)(void *arg);
    void (*send)(void *connection, struct hf_bytes frames);
    /* To be closed when all was sent. hf_znode_client_gone has to be called all the same. `why` is
     * for people; NULL: as the client wanted. */
    void (*close)(void *connection, const char *why);
    /* false: the client has too much waiting, so that nothing more is to be read from it. */
    void (*read)(void *connection, bool wanted);
    /* The end of a session is durable. `reason` is for people. */
    void (*ended)(void *arg, uint64_t session, const char *reason);
    /* A write was refused because the session `leader` leads this client's Flink cluster
     * (znode/fence.h). Told once for each connection. */
    void (*fenced)(void *connection, uint64_t leader);
    /* Whether there is room for the client's connection. NULL: there always is. */
    bool (*admit)(void *connection, const struct hf_znode_arrival *arrival);
    /* The client or one of its requests is refused. team: NULL if it has none. May be NULL. */
    void (*limited)(void *connection, enum hf_znode_limit limit, const char *team);
    /* Passes a client's next SASL token (borrowed) for Kerberos authentication. The result is
     * reported through hf_znode_client_proven, never within this call. NULL: clients that attempt
     * Kerberos are refused. */
    void (*prove)(void *connection, struct hf_bytes token);
};

/* Copied by hf_znode_core_new; what it points to outlives the core. */
struct hf_znode_options {
    const struct hf_config *config;     /* door.* and limit.sessions */
    struct hf_quotas *quotas;           /* as in struct hf_znode_caller */
    const struct hf_znode_users *users; /* NULL: all nodes are open to everybody */
};

/* NULL: no memory. `shell` is copied. */
struct hf_znode_core *hf_znode_core_new(const struct hf_znode_options *options,
                                        const struct hf_znode_shell *shell);
/* Every submission has come back and every client has gone. NULL is fine. */
void hf_znode_core_free(struct hf_znode_core *core);

/* This replica leads from now on: takes the sessions over, and makes the nodes that are always
 * there. No client may come before `serves`. */
void hf_znode_core_lead(struct hf_znode_core *core);
/* It does not any more: all connections are closed, and sessions are forgotten, not ended. The next
 * leader takes them over from the store. Submissions that are with the journal still have to come
 * back through hf_znode_core_done. */
void hf_znode_core_lost(struct hf_znode_core *core);
/* A submission has come back. */
void hf_znode_core_done(struct hf_znode_core *core, struct hf_submission *submission);
/* Clients are waiting to connect: see hf_sessions_postpone. */
void hf_znode_core_postpone(struct hf_znode_core *core, uint64_t now_ms);
bool hf_znode_core_is_postponed(const struct hf_znode_core *core, uint64_t now_ms);
/* Whether the session exists and has no connection. */
bool hf_znode_core_is_absent(const struct hf_znode_core *core, uint64_t session);
/* Ends an absent session whose process is proven dead. */
void hf_znode_core_session_dead(struct hf_znode_core *core, uint64_t session);
/* Stores the session's probe record if it has changed; see hf_probe_record_put. A failed write is
 * not retried. */
void hf_znode_core_probe_put(struct hf_znode_core *core, uint64_t session,
                             const struct hf_probe_record *record);
/* Looks for what is due. */
void hf_znode_core_tick(struct hf_znode_core *core);
/* When to call it, on the clock of now_ms; UINT64_MAX: never. Ask again after each call. */
uint64_t hf_znode_core_deadline(const struct hf_znode_core *core);

/* address: the client's, in numbers. NULL: no memory. */
struct hf_znode_client *hf_znode_client_new(struct hf_znode_core *core, void *connection,
                                            const char *address);
/* A whole frame, without its size; copied if it has to wait. Not within a callback of the
 * journal. */
void hf_znode_client_frame(struct hf_znode_client *client, struct hf_bytes frame);
/* The outcome of a token that hf_znode_shell.prove got. */
struct hf_znode_proof {
    bool is_refused;
    struct hf_bytes token;     /* for the client, while the exchange goes on */
    struct hf_bytes principal; /* who it is, at the end of the exchange; otherwise empty */
};
/* Call once for each token, unless the client is gone. False: the client is known, but the access
 * file does not have it, so no node is open to it. */
bool hf_znode_client_proven(struct hf_znode_client *client, const struct hf_znode_proof *proof);

/* The connection is closed, by whomever. killed: its process is proven dead, so the
 * session ends now, unless it has been resumed on another connection. Frees the client. */
void hf_znode_client_gone(struct hf_znode_client *client, bool killed);

/* What the shell needs to know when the connection ends. */
struct hf_znode_client_view {
    uint64_t session;    /* 0: none yet */
    uint64_t timeout_ms; /* of the session */
    bool leaves;         /* it asked to end its session */
    bool is_relayed;     /* another replica passes it on: see znode/relay.h */
};
struct hf_znode_client_view hf_znode_client_view(const struct hf_znode_client *client);

/* From a request to its answer, in ms; of all answers since the start. */
struct hf_znode_latency {
    uint64_t answers;
    uint64_t total;
    uint64_t min;
    uint64_t max;
};

/* The first five are of this moment. */
struct hf_znode_stats {
    uint64_t clients;
    uint64_t sessions;
    uint64_t watches;
    uint64_t waiting; /* writes and barriers that are with the journal */
    uint64_t zxid;
    uint64_t requests; /* since the start */
    uint64_t events;
    uint64_t fenced; /* writes */
    struct hf_znode_latency latency;
};
void hf_znode_core_stats(const struct hf_znode_core *core, struct hf_znode_stats *out);

#endif
