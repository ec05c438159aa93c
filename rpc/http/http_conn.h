/* rpc/http/http_conn.h: the state of the server, a connection and a request. Private to
 * http_server.c, http_limits.c and handshakes.c. The top of http_server.c describes the states.
 */
#ifndef HF_RPC_HTTP_HTTP_CONN_H
#define HF_RPC_HTTP_HTTP_CONN_H

#include "base/closed.h"
#include "loop/pacer.h"
#include "rpc/http/body_budget.h"
#include "rpc/http/http_server.h"

#include <llhttp.h>
#include <sys/queue.h>

/* Sizes in bytes, unless the comment says otherwise. */
enum {
    /* Read from a socket at a time. What waits for the parser is bounded by twice this. */
    HF_HTTP_READ_SIZE = 64 * 1024,
    /* Read and dropped after the last answer, before the connection is closed. Closing with
     * unread bytes would make the kernel send a reset, and the client could lose the answer. */
    HF_HTTP_LINGER_BYTES = 1024 * 1024,
    /* Not bytes: how long a client may take to close after the last answer. */
    HF_HTTP_LINGER_MS = 1000,
    /* Of a request's header, and of its path and query. */
    HF_HTTP_HEAD_MAX = 16 * 1024,
    HF_HTTP_TARGET_MAX = 4 * 1024,
    HF_HTTP_HEADERS_MAX = 100, /* not bytes: lines */
    /* Buckets of the table of addresses. */
    HF_HTTP_PEER_PLACES = 16384,
    /* "Sun, 06 Nov 1994 08:49:37 GMT" and its NUL. */
    HF_HTTP_DATE_SIZE = 32,
    /* Not bytes: as many requests a TLS handshake, or an answer 401, counts for in rate_max. */
    HF_HTTP_COSTLY = 50
};

struct hf_http_conn;

/* TLS handshakes, in the order in which they are served: rpc/http/handshakes.h. */
enum hf_shake_class {
    HF_SHAKE_BEGUN, /* the expensive step is done, and is wasted if the client gives up */
    HF_SHAKE_RENEWAL,
    HF_SHAKE_OTHER,
    HF_SHAKE_WATCH,
    HF_SHAKE_CLASSES
};

/* The waiting handshakes of one address in one class. Begins zeroed. */
struct hf_shake_place {
    struct hf_http_peer *client;
    TAILQ_HEAD(, hf_http_conn) conns;
    STAILQ_ENTRY(hf_shake_place) turn;
    bool in_turn; /* it stands in the line of its class */
};
STAILQ_HEAD(hf_shake_line, hf_shake_place);

/* What one address uses of the server: an IPv4 address, or the /64 of an IPv6 one, since a
 * single customer usually has a whole /64. Limits count against this. */
struct hf_http_peer {
    /* The next address of the same bucket. */
    struct hf_http_peer *next;
    /* IPv4: the last four bytes. IPv6: the first eight, the rest is zero. */
    uint8_t address[16];
    unsigned connections;
    /* Its session streams minus its favored watches: see hf_http_claim. */
    int watch_credit;
    /* Requests that may begin at once: refilled by rate_max a second, up to rate_max. Below zero
     * the address waits until the debt is paid by time. */
    double tokens;
    uint64_t refilled_ms;
    struct hf_shake_place shaking[HF_SHAKE_CLASSES];
    unsigned in_turn; /* how many of these stand in a line */
};

/* One header line: offsets into the request's `head`, which may move while it grows. */
struct hf_http_line {
    size_t name;
    size_t value;
};

/* What the handler has asked for: nothing (the body is read and dropped), all of it at once, or
 * pieces. */
enum hf_body_mode { HF_BODY_NONE, HF_BODY_COLLECT, HF_BODY_STREAM };

/* Allocated when the first byte of a request is parsed, freed when its answer has been sent. */
struct hf_http_exchange {
    struct hf_http_conn *conn;
    /* Set in place of `conn`. */
    struct hf_http_local *local;
    /* hf_http_set_arg */
    void *arg;
    const char *method;
    size_t target; /* offset into the head */
    /* The target, then the headers' names (in lower case) and values, each ended by a NUL. Freed
     * when the answer begins. */
    struct hf_buf head;
    struct hf_http_line *headers; /* NULL once the answer has begun */
    unsigned header_count;
    size_t query; /* the same; 0: there is none */
    enum hf_body_mode mode;
    /* Of the handler; `body_size` is what has come so far. */
    uint64_t body_limit;
    uint64_t body_size;
    /* Bytes of headers after a chunked body. They are dropped, but count against head_bytes_max. */
    size_t trailer_size;
    /* The body of HF_BODY_COLLECT. */
    struct hf_buf body;
    struct hf_body_share share;
    void (*on_body)(struct hf_http_exchange *req, struct hf_buf *body);
    void (*on_piece)(struct hf_http_exchange *req, struct hf_bytes piece);
    void (*on_end)(struct hf_http_exchange *req);
    void (*on_drained)(struct hf_http_exchange *req);
    /* on_request has been called, so the handler has to be told by on_closed if the connection
     * ends. */
    bool handed_over;
    bool complete; /* the message has been read to its end */
    /* The first byte of the answer is on its way: no other answer can be given. */
    bool begun;
    /* The answer is complete. */
    bool ended;
    bool gone; /* on_closed has been called */
    /* The answer's body is sent in chunks, since its length was not known. */
    bool chunked;
    bool head_only; /* HEAD: no body is sent */
    /* The client waits for "100 Continue" before it sends the body (RFC 9110 section 10.1.1). */
    bool expects_continue;
    /* Between hf_http_pause and hf_http_resume: nothing is read or parsed. */
    bool paused;
};

/* One connection. Freed by conn_closed_cb only. */
struct hf_http_conn {
    uv_tcp_t tcp;
    /* Paused at the end of each message, so that the next one waits for the answer. */
    llhttp_t parser;
    struct hf_http_server *server;
    /* All connections of the server. */
    LIST_ENTRY(hf_http_conn) link;
    struct hf_http_exchange *req;
    struct hf_tls *tls; /* NULL: plain */
    struct hf_http_peer *client;
    struct hf_ticket ticket;
    uint64_t lobby_since_ms; /* not counting the wait for its TLS handshake */
    int watch_credit;        /* its part of that of its address */
    /* Its handshake waits in `place` while `in_line` is set. */
    struct hf_shake_place *place;
    TAILQ_ENTRY(hf_http_conn) shaking;
    bool in_line;
    /* Received bytes of a TLS handshake that wait for their turn. */
    struct hf_buf sealed;
    uv_shutdown_t shutdown;
    /* Received and not yet parsed: pipelined requests, or the rest of a body that is paused. */
    struct hf_buf tail;
    /* When the connection has waited too long, for whatever it is waiting for at the moment; 0:
     * no limit. */
    uint64_t deadline_ms;
    /* Bytes of answers that libuv holds because the kernel's buffer is full. */
    size_t queued;
    /* Bytes of all answers so far; `taken_seen`: how many of them had reached the client when
     * the deadline was last checked. Progress since then gives a slow reader more time. */
    uint64_t written;
    /* See `written`. */
    uint64_t taken_seen;
    /* Bytes dropped so far while lingering, see HF_HTTP_LINGER_BYTES. */
    size_t lingered;
    /* libuv delivers what arrives. */
    bool reading;
    bool running; /* inside conn_run */
    /* The parser was stopped inside a message. It has to run again even without another byte,
     * since the message may be complete. */
    bool halted;
    /* Another request may follow this one. */
    bool keep_alive;
    /* The client has closed its direction. It may still wait for an answer. */
    bool eof;
    /* The last answer is out; what still comes is dropped until the client closes, or
     * HF_HTTP_LINGER_MS are over. */
    bool lingering;
    bool closing;
    /* The address has used up its rate. A later sweep lets the connection go on. */
    bool throttled;
    /* The first byte has been seen, which tells TLS from plain HTTP. */
    bool greeted;
    bool is_probe; /* of another replica: see conn_probed */
    /* The handshake has begun, and was counted in the address's rate. */
    bool shaken;
    /* Answered with an error of the server's own, after which the connection ends. */
    bool refused;
    /* llhttp may deliver a name or a value in several pieces. Set after a value: the next piece
     * of a name begins another header. */
    bool value_last;
    /* An error found inside a callback of the parser, from where nothing may be sent; 0: none.
     * conn_step answers with it. */
    int refuse_code;
    const char *refuse_why;
    /* Since when no request is under way; 0: one is. */
    uint64_t idle_since_ms;
    char address[HF_HTTP_ADDRESS_SIZE];
};

/* The server. Freed when all its handles and connections are closed. */
struct hf_http_server {
    uv_loop_t *loop;
    uv_tcp_t listener;
    /* Checks deadlines and throttled connections, four times a second. */
    uv_timer_t sweep;
    /* Runs parts of handshakes in each turn of the loop; stopped when none waits. */
    uv_idle_t shake;
    bool listening;
    bool closing;
    bool is_lobby_full; /* a connection waits at the listener */
    /* Handles of libuv that are not closed yet, connections excluded. */
    int handles_open;
    struct hf_http_options options;
    struct hf_http_handler handler;
    LIST_HEAD(, hf_http_conn) conns;
    LIST_HEAD(, hf_http_local) locals;
    struct hf_http_peer *clients[HF_HTTP_PEER_PLACES];
    /* The addresses whose handshakes wait, in the order of their turns. */
    struct hf_shake_line shaking[HF_SHAKE_CLASSES];
    unsigned shakes_waiting;
    unsigned shake_steps;
    uint64_t shaken_at_ns; /* the end of the last step; 0: none has waited since */
    /* Of new connections, and during a takeover also of handshakes. */
    struct hf_pacer pacer;
    bool is_accept_paced; /* a connection waits at the listener for the pacer */
    /* Separate, so that uploads of job graphs cannot block commits. */
    struct hf_body_budget collected;
    struct hf_body_budget streamed;
    /* Takes a connection for which there is no memory, only to close it at once. */
    uv_tcp_t turned_away;
    /* `turned_away` is in use until libuv has closed it. */
    bool turning_away;
    bool
        waiting_in_queue; /* another one to turn away waits in the kernel's queue; accept it next */
    struct hf_http_stats stats;
    /* `date` is the header Date for this second (since 1970); made once a second. */
    uint64_t date_s;
    char date[HF_HTTP_DATE_SIZE];
    struct hf_closed closed;
    /* Shared by all connections: each read is worked on before the next one. */
    char read_buffer[HF_HTTP_READ_SIZE];
    /* What was in read_buffer, decrypted. */
    char plain_buffer[HF_HTTP_READ_SIZE];
};

#endif
