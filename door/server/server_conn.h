/* door/server/server_conn.h: one client of the port that holdfastd serves itself, and what it
 * shares with the others. For server.c and server_conn.c alone.
 *
 * Bytes are read into a buffer that all share, cut into frames, and given to the core of znode/,
 * which answers through hf_server_conn_send. One write is under way at a time; what comes meanwhile
 * is the next one.
 *
 * All of it runs on the loop's thread, and each client is bounded in what it can make the others
 * wait for: it is not read while its answers pile up, and is closed when it does not take them at
 * all. */
#ifndef HF_DOOR_SERVER_SERVER_CONN_H
#define HF_DOOR_SERVER_SERVER_CONN_H

#include "door/server/leader_address.h"
#include "door/socket.h"
#include "door/server/server.h"
#include "base/memory.h"
#include "loop/pacer.h"

#include <sys/queue.h>

struct hf_absent_leader;
struct hf_kerberos;
struct hf_link;
struct hf_proof;
struct hf_relay;

/* Freed when its handle is closed, by the loop. Only then does the core hear that the client has
 * gone, never from within a call of the core. */
struct hf_server_conn {
    struct hf_door_server *server;
    LIST_ENTRY(hf_server_conn) entry;
    TAILQ_ENTRY(hf_server_conn) deferral;
    bool is_deferred; /* it has bytes, and waits in server->deferred for a later turn */
    bool is_due;      /* it has waited there, so its next read is not deferred */
    uv_tcp_t tcp;
    uv_write_t write;
    /* Both NULL: it has not sent a frame. */
    struct hf_znode_client *client; /* of this replica */
    struct hf_relay *relay;         /* of the one that leads */
    struct hf_buf in; /* a frame that has not come as a whole, or waits for room in next_out */
    /* To be written, and being written. From 1 MiB in the first on, no request of the client is
     * looked at. Answers and events still come; at 64 MiB the client is closed. */
    struct hf_buf next_out;
    struct hf_buf flight;
    struct hf_tls *tls; /* NULL: none, or nothing has come yet */
    struct hf_door_process process;
    struct hf_ticket ticket;
    uint64_t resumed;   /* the session that its first frame names; 0: a new one */
    bool is_rank_stale; /* it has sent a request since it was ranked */
    /* In the lobby: when it connected or last sent bytes, up to its first frame. */
    uint64_t heard_ms;
    uint64_t told_ms;       /* when something was last sent to it */
    struct hf_proof *proof; /* by Kerberos, while it is under way; NULL: none is */
    uint64_t proof_end_ms;  /* it is closed then, if the proof is still under way */
    /* It is closed then, for want of a first frame, or since it does not take its last answers. 0:
     * never. */
    uint64_t end_ms;
    bool is_held;  /* its first frame waits in `in` for the next leader */
    bool is_begun; /* its first bytes have come */
    /* Whether libuv is writing for it, and whether it is being read. */
    bool writes;
    bool reads;
    bool is_unwanted; /* the core takes no more for now */
    bool is_last;     /* to be closed when all was written */
    bool is_closing;  /* the handle is, and nothing may be done with it */
    /* The connection has ended, and the handle stays open until its process is judged. */
    bool is_probed;
    bool is_killed; /* its process is proven dead */
    char address[HF_SOCKET_ADDRESS_MAX];
};

/* Lives from hf_door_server_new until all handles and connections are closed. The listener comes
 * and goes with the leadership. */
struct hf_door_server {
    uv_loop_t *loop;
    uv_tcp_t listener;
    uv_timer_t tick;       /* for time-outs, and for what has to be tried again */
    uv_timer_t due;        /* for the core: see hf_door_server_due */
    struct hf_pacer pacer; /* of new connections */
    uv_check_t turn_end;
    unsigned handles; /* of the five above and Kerberos, those that are open */
    unsigned turn_reads;
    TAILQ_HEAD(, hf_server_conn) deferred;
    const struct hf_config *config;
    const struct hf_znode_users *users; /* NULL: no credentials are required */
    int port;
    const struct hf_tls_context *tls;
    struct hf_kerberos *kerberos; /* NULL: none */
    struct hf_door_journal daemon;
    struct hf_znode_core *core;
    LIST_HEAD(, hf_server_conn) conns;
    struct hf_door_clients clients;
    struct hf_absent_leader *absent; /* a hash table, by session */
    /* The listener is opened and closed by the loop, so what is wanted may be ahead of what is. */
    bool wants;   /* to listen */
    bool listens; /* the listener is open */
    bool leads;
    bool serves; /* as the leading replica */
    /* Passes clients on while another replica leads. */
    bool relays;
    struct hf_door_leader leader;
    unsigned distrusted; /* the leader's version, if its certificate is nobody's */
    bool is_leader_lost; /* a connection to it has ended: it may have moved */
    LIST_HEAD(, hf_link) links;
    /* Relays that wait for a link, and how many may open one: see hf_relays_link. */
    TAILQ_HEAD(, hf_relay) unlinked;
    unsigned link_credit;
    struct hf_tls_ticket *link_ticket; /* NULL: none */
    bool is_paced;                     /* a connection waits at the listener for the pacer */
    uint64_t moved;                    /* clients that went on with another leading replica */
    bool is_closed;                    /* by hf_door_server_close */
    bool is_waiting;       /* a connection waits for memory or for a place in the lobby */
    uint64_t listen_at_ms; /* when to try again, as the port could not be opened; 0: not planned */
    uint64_t sent;
    uint64_t limited[HF_ZNODE_LIMIT_COUNT];    /* refusals */
    uint64_t limited_ms[HF_ZNODE_LIMIT_COUNT]; /* when the next one may be logged */
    /* All connections read into this buffer: its frames are handled before the next read. */
    char chunk[64 * 1024];
    uint8_t plain[80 * 1024]; /* the same without TLS: see hf_tls_read */
};

/* Frees a closed server once nothing refers to it. Call it after freeing a handle, connection or
 * link. */
static inline void hf_door_server_maybe_free(struct hf_door_server *server)
{
    if (!server->is_closed || server->handles > 0 || !LIST_EMPTY(&server->conns) ||
        !LIST_EMPTY(&server->links) || server->leader.looks)
        return;
    hf_znode_core_free(server->core);
    hf_tls_ticket_free(server->link_ticket);
    hf_free(server);
}

/* Until the next leader is known, new clients wait and get little CPU, and no link is opened. */
static inline bool hf_door_server_holds(const struct hf_door_server *server)
{
    return server->daemon.expects_leader(server->daemon.journal.arg);
}

/* Accepts a pending connection. Returns false if memory or the lobby is exhausted; the connection
 * then stays in the listen queue. */
bool hf_server_conn_accept(struct hf_door_server *server);
/* Copies the bytes, and seals them where TLS is spoken. A client that has too much unread is
 * closed. Nothing happens on a connection that is to be closed. */
void hf_server_conn_send(struct hf_server_conn *conn, struct hf_bytes bytes);
/* Closes it when all was sent, or after some seconds, and reads no more requests. */
void hf_server_conn_finish(struct hf_server_conn *conn);
/* The same, and tells the log why. NULL: as the client wanted. */
void hf_server_conn_leave(struct hf_server_conn *conn, const char *why);
/* At once. May be called twice. */
void hf_server_conn_close(struct hf_server_conn *conn);
/* Has the next token of its proof by Kerberos looked at, and tells the core what came of it. */
void hf_server_conn_prove(struct hf_server_conn *conn, struct hf_bytes token);
/* As hf_znode_shell.admit. */
bool hf_server_conn_admit(struct hf_server_conn *conn, const struct hf_znode_arrival *arrival);
/* Reads from it, or does not, as the moment demands. */
void hf_server_conn_flow(struct hf_server_conn *conn);
/* The callback of server->turn_end: lets some of the deferred connections be read. */
void hf_server_conns_resume(uv_check_t *turn_end);
/* Closes it if it has been waited for long enough. */
void hf_server_conn_tick(struct hf_server_conn *conn, uint64_t now_ms);

/* Sets the timer for what is due in the core. To be called after whatever may have changed that. */
void hf_door_server_due(struct hf_door_server *server);

#endif
