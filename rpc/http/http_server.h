/* rpc/http/http_server.h: HTTP/1.1 on libuv, parsed by llhttp. Routes, JSON and Holdfast are
 * unknown here; rpc/rpc.c is the only user.
 *
 * A request is handed over when its header is complete. The handler then asks for the body
 * (whole, or in pieces) or not, and answers, now or later. Once the answer is complete, or
 * on_closed was called, the request must not be used. Everything runs on the loop thread.
 */
#ifndef HF_RPC_HTTP_HTTP_SERVER_H
#define HF_RPC_HTTP_HTTP_SERVER_H

#include "base/bytes.h"
#include "base/config.h"
#include "base/error.h"
#include "loop/admission.h"
#include "loop/tls.h"

#include <sys/queue.h>
#include <uv.h>

struct hf_http_server;
struct hf_http_exchange;

/* Why a connection ended before the answer was complete. A session's stream that the peer closed
 * may mean a killed JobManager; one that the server closed says nothing about it. */
enum hf_http_end {
    HF_HTTP_PEER_CLOSED,   /* FIN or RST was seen */
    HF_HTTP_SERVER_CLOSED, /* by this server: shutdown, a limit, a slow reader */
};

/* Room for an IPv6 address as text, with its zone and the NUL. */
enum { HF_HTTP_ADDRESS_SIZE = 48 };

/* What clients may take of the server. Of the settings it reads
 *
 *   limit.connections-per-address                      more are closed at once
 *   limit.requests-per-second                          what exceeds it waits, and only connections
 *                                                      of that address do
 *   limit.bodies                                       answered with 429
 *   timeout.header, timeout.body                       408
 *   timeout.idle, timeout.stall                        closed
 *
 * Its own limits are in rpc/http/http_conn.h: too large a header is answered with 431, and too long
 * a path with its query with 414. */
struct hf_http_options {
    const struct hf_config *config;   /* borrowed, like `tls`, until the server is closed */
    const struct hf_tls_context *tls; /* NULL: plain HTTP */
    struct hf_admission *admission;   /* borrowed; the caller must set it */
    /* 75 s; takes the place of timeout.idle while more than half of the connections, or of those
     * of one address, are in use, so that idle connections make room. */
    uint64_t idle_crowded_ms;
    /* 256 KiB of an answer queued for one slow reader; closed. */
    size_t stream_bytes_max;
};
void hf_http_options_default(struct hf_http_options *options, const struct hf_config *config);

/* The user of the server; `arg` is passed to on_request. */
struct hf_http_handler {
    void *arg;
    /* A request whose header is complete. The handler owns the answer: each request needs one,
     * unless on_closed comes first. */
    void (*on_request)(void *arg, struct hf_http_exchange *req);
    /* The connection ended before the answer was complete. Called once; the request must not be
     * used after it returns. */
    void (*on_closed)(struct hf_http_exchange *req, enum hf_http_end end);
    /* True: a takeover needs the CPU, so few connections and handshakes are taken. May be NULL. */
    bool (*needs_cpu)(void *arg);
};

/* NULL: no memory. The options are copied. */
struct hf_http_server *hf_http_server_new(uv_loop_t *loop, const struct hf_http_options *options,
                                          const struct hf_http_handler *handler);
/* Listens on "127.0.0.1:port", "[::1]:port" or the like; host names are refused. Port 0 takes
 * any free one, and *out_port is the port in use. HF_INVALID: not an address. HF_UNAVAILABLE:
 * the port is taken. */
HF_MUST_USE enum hf_status hf_http_listen(struct hf_http_server *server, const char *address,
                                          int *out_port, struct hf_error *err);
/* Stops listening and ends every connection (on_closed is called for requests under way).
 * `closed` is called once all of it is gone, after which the server is freed. */
void hf_http_server_close(struct hf_http_server *server, void (*closed)(void *arg), void *arg);

/* Since the start, except `connections`, which are those open at this moment. */
struct hf_http_stats {
    uint64_t connections;
    uint64_t accepted;
    uint64_t refused;
    uint64_t requests;
    uint64_t bad_requests;
    uint64_t timeouts;
    uint64_t handshakes_failed;
    /* How often a connection had to wait because its address had used up rate_max. */
    uint64_t throttled;
    /* The most that one connection ever had waiting for its reader. */
    uint64_t queued_bytes_peak;
};
void hf_http_server_stats(const struct hf_http_server *server, struct hf_http_stats *out_stats);

/* Whether many clients wait to connect, or have done so since the last call. */
bool hf_http_server_was_behind(struct hf_http_server *server);

/* These five are valid until the answer begins: the header's memory is freed then. */
const char *hf_http_method(const struct hf_http_exchange *req);
const char *hf_http_path(const struct hf_http_exchange *req);  /* without the query, as sent */
const char *hf_http_query(const struct hf_http_exchange *req); /* "" when there is none */
const char *hf_http_header(const struct hf_http_exchange *req, const char *lower_case_name);
bool hf_http_has_body(const struct hf_http_exchange *req);
/* The client's IP address as text, without the port. This and the functions below work until the
 * request is gone. */
const char *hf_http_address(const struct hf_http_exchange *req);
const uv_tcp_t *hf_http_connection(const struct hf_http_exchange *req);
/* A number that is the same for all connections that share limits: those of one IPv4 address, or
 * of one IPv6 /64. */
uint64_t hf_http_peer_id(const struct hf_http_exchange *req);
/* The connection's TLS, with the client's certificate; NULL: plain HTTP. */
const struct hf_tls *hf_http_tls(const struct hf_http_exchange *req);
/* Whether the client has closed its direction of the connection. */
bool hf_http_has_left(const struct hf_http_exchange *req);
/* Ranks the request's connection (loop/admission.h). False: there is no room for it; the handler
 * must answer with a refusal, after which the connection is closed. `is_watch` marks a leader
 * watch: an address may have as many at the rank of a JobManager as it has session streams, which
 * are the claims with `files`. */
bool hf_http_claim(struct hf_http_exchange *req, struct hf_claim claim, bool is_watch);
/* A pointer of the handler's own. NULL at first. */
void hf_http_set_arg(struct hf_http_exchange *req, void *arg);
void *hf_http_arg(const struct hf_http_exchange *req);

/* Reads the whole body and calls `cb` with it, which must answer. The bytes may be changed, and are
 * borrowed until the answer begins.
 *
 * A body of more than `limit` bytes is answered with 413 here, after on_closed, and cb is not
 * called. `cb` may run, and the request be gone, before this function returns: call it last. */
void hf_http_collect(struct hf_http_exchange *req, size_t limit,
                     void (*cb)(struct hf_http_exchange *req, struct hf_buf *body));
/* Reads the body in pieces of at most 128 KiB, then calls on_end once. hf_http_pause holds the
 * pieces back until hf_http_resume. A request that was paused within on_request keeps its body
 * until then too: call this function before resuming, or the body is dropped. More than `limit`
 * bytes are answered with 413, after on_closed. */
void hf_http_stream_body(struct hf_http_exchange *req, uint64_t limit,
                         void (*on_piece)(struct hf_http_exchange *req, struct hf_bytes piece),
                         void (*on_end)(struct hf_http_exchange *req));
/* Stop and go on reading from the client. A paused request has no time-out of its own. */
void hf_http_pause(struct hf_http_exchange *req);
void hf_http_resume(struct hf_http_exchange *req);

/* Sends a whole answer; `body` is copied. `headers` holds further header lines, each ended by
 * CRLF, or is NULL. The request must not be used afterwards. When the connection breaks,
 * on_closed is called within this function: a caller that frees its own state first sets the arg
 * to NULL. */
void hf_http_answer(struct hf_http_exchange *req, int code, const char *content_type,
                    const char *headers, struct hf_bytes body);
/* Begins an answer in pieces. `length` < 0: not known, the body is sent in chunks. `on_drained`
 * is called whenever the kernel has taken all that was queued; NULL: not wanted. False: the
 * connection is being closed, and on_closed has been called. */
bool hf_http_answer_begin(struct hf_http_exchange *req, int code, const char *content_type,
                          const char *headers, int64_t length,
                          void (*on_drained)(struct hf_http_exchange *req));
/* Sends a piece; the bytes are copied. False: the reader is too slow or there is no memory, and
 * the connection is being closed (on_closed has been called). */
bool hf_http_answer_write(struct hf_http_exchange *req, struct hf_bytes piece);
/* Bytes written and not yet taken by the kernel. With 0 there is nothing to drain, and
 * on_drained will not be called for what was written. */
size_t hf_http_queued(const struct hf_http_exchange *req);
/* Completes an answer in pieces. The request must not be used afterwards. */
void hf_http_answer_end(struct hf_http_exchange *req);
/* Breaks the connection off, so that the client sees that the answer is not complete. on_closed
 * is called. */
void hf_http_abort(struct hf_http_exchange *req);

/* A GET without a connection, whose response is collected in memory. Set the first two members. */
struct hf_http_local {
    struct hf_buf body;
    /* Called once, when the response is complete or the server closes. */
    void (*done)(struct hf_http_local *local);
    int code; /* 0: the response was broken off */
    /* private */
    struct hf_http_server *server;
    struct hf_http_exchange *req;
    LIST_ENTRY(hf_http_local) link;
};
/* The caller responds to the request in place of on_request. It has no headers, body or peer, and cannot
 * be paused or claimed. NULL: no memory, and `done` is not called. */
struct hf_http_exchange *hf_http_local_request(struct hf_http_server *server, const char *target,
                                               struct hf_http_local *local);

/* Decodes the %XX of a path segment or query value. False: malformed, too long for `out`, or it
 * holds a NUL, '/' or control character, which no name in Holdfast may have. */
bool hf_http_decode(const char *text, size_t size, char *out, size_t out_size);

#endif
