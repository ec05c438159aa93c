/* door/clients.h: what proxy mode and server mode share about their ZooKeeper clients: the
 * counters, and the probing of a client's process when its connection ends.
 *
 * ZooKeeper promises that a session lasts for its timeout, and Flink's safety depends on that. So a
 * session ends early only if its process is proven dead (election/detector.h). Only a JobManager
 * that has published its address in an ephemeral node can be probed; TaskManagers, standbys and
 * other clients always keep their sessions. The replica that a client is connected to probes it;
 * door/server/absent_leaders.h covers the loss of that replica.
 */
#ifndef HF_DOOR_CLIENTS_H
#define HF_DOOR_CLIENTS_H

#include "base/bytes.h"
#include "base/config.h"
#include "loop/admission.h"
#include "loop/process_monitor.h"

enum {
    HF_DOOR_TICK_MS = 250, /* of timeouts and retries */
    /* A live client has reconnected by then. Shorter sessions are left to time out. */
    HF_DOOR_PROBING_MS = 3000,
};

/* What became of a client. The words are labels of holdfast_door_clients_gone_total. Only the first
 * verdict ends a session early. */
/* clang-format off */
#define HF_GONE_TABLE(X)                                                             \
    X(KILLED, "killed", "its process is dead")                                       \
    X(LEFT, "left", "it closed its session")                                         \
    X(NO_SESSION, "no-session", "it had no session yet, or only a read-only one")    \
    X(NO_ADDRESS, "no-address", "it is not a leading JobManager, or probing is off") \
    X(SHORT, "short", "its session times out within seconds")                        \
    X(BROKEN, "broken", "only the connection broke")                                 \
    X(SILENT, "silent", "its port accepts connections, but it does not reply")       \
    X(UNHEARD, "unheard", "its host does not answer")                                \
    X(UNSURE, "unsure", "its port could not be probed")
/* clang-format on */
enum hf_door_gone {
#define HF_GONE_ENUM(name, word, text) HF_GONE_##name,
    HF_GONE_TABLE(HF_GONE_ENUM) HF_GONE_COUNT
#undef HF_GONE_ENUM
};

/* Begins zeroed. */
struct hf_door_clients {
    unsigned connections; /* at present */
    struct hf_probe_counts probes;
    uint64_t accepted;
    uint64_t refused; /* no room, or not ZooKeeper's protocol */
    uint64_t gone[HF_GONE_COUNT];
    uint64_t ended;     /* sessions of dead clients */
    uint64_t logged_ms; /* one refusal a second is logged */
};

#define HF_DOOR_FULL "the connection limit is reached (door.connections)"
#define HF_DOOR_EVICTED HF_DOOR_FULL ", and a JobManager needs the place"
#define HF_DOOR_ANONYMOUS HF_DOOR_FULL ", and the client has not authenticated"
#define HF_DOOR_SILENT HF_DOOR_FULL ", and the client sent no ZooKeeper handshake"

/* Whether the settings allow the probes that end ZooKeeper sessions early. */
bool hf_door_probes(const struct hf_config *config);
/* Counts and logs a client that is rejected. */
void hf_door_refused(struct hf_door_clients *clients, const char *address, const char *why);
/* Appends the metrics of both modes. Call it once for each scrape. */
void hf_door_client_metrics(const struct hf_door_clients *clients, struct hf_buf *out);

struct hf_door_session {
    uint64_t id; /* 0: none */
    uint64_t timeout_ms;
    bool leaves; /* the client has asked to close it */
};

/* The process behind one connection. The owner sets the first group of fields, and zeroes the rest. */
struct hf_door_process {
    struct hf_door_clients *clients;
    const struct hf_config *config;
    const uv_tcp_t *connection;
    const char *address; /* of the client, for the log */
    /* A standby replica forwards the connection and judges the process. This replica's probes only
     * gather evidence, and are not counted. */
    bool is_relayed;
    /* Called after each step of the monitor while the client is connected. May be NULL. */
    void (*stepped)(struct hf_door_process *process);

    struct hf_monitor *monitor;                                    /* NULL: its port is not known */
    void (*judged)(struct hf_door_process *process, bool is_dead); /* NULL: it is connected */
    uint64_t session;
    uint64_t until_ms;
};

/* A whole frame for the client, without its size. It may show the port to probe. */
void hf_door_process_response(struct hf_door_process *process, uint64_t session,
                              struct hf_bytes frame);
/* A request has arrived. */
void hf_door_process_heard(struct hf_door_process *process);
/* The connection has ended. True: the process is probed, and `judged` is called once, after about
 * HF_DOOR_PROBING_MS at most. False: its session is not to be ended. The verdict is counted and
 * logged either way. */
bool hf_door_process_disconnected(struct hf_door_process *process, struct hf_door_session session,
                                  void (*judged)(struct hf_door_process *process, bool is_dead));
/* Stops probing; `judged` is not called afterwards. May be called twice, and on a zeroed struct. */
void hf_door_process_release(struct hf_door_process *process);

/* For the daemon's status, in either mode. The metrics have the other counters. */
struct hf_door_stats {
    int port;             /* of `listen` */
    unsigned connections; /* at present */
    uint64_t sessions_ended;
    struct hf_probe_counts probes;
    uint64_t sessions; /* this and the next in server mode only */
    uint64_t watches;
};

#endif
