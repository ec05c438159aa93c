/* One connection at a time through its life:
 *
 *    idle → head → (body) → answering → idle …            keep-alive
 *                                     → lingering → closed
 *
 * What arrives goes to `tail`, and conn_step feeds it to llhttp, which calls the handler when
 * the header is complete. llhttp is paused at the end of each message until its answer is
 * complete, so that pipelined requests wait their turn. Reading stops while more than one read's
 * worth waits in `tail`; otherwise it goes on while an answer is pending, because that is how a
 * client's disconnect is noticed.
 *
 * With TLS, bytes pass loop/tls.h in both directions, and handshakes take turns
 * (rpc/http/handshakes.h).
 *
 * Closing a connection only marks it; conn_closed_cb, in a later turn of the loop, frees it. So
 * a connection stays valid for the rest of any function that may have closed it.
 */
#include "rpc/http/http_server.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/memory.h"
#include "loop/listen.h"
#include "loop/probe.h"
#include "rpc/http/handshakes.h"
#include "rpc/http/http_limits.h"

#include <linux/sockios.h>
#include <string.h>
#include <sys/ioctl.h>

enum {
    /* The largest TLS record with its header. Room in plain_buffer for one that arrived in part
     * before. */
    RECORD_SIZE = 17 * 1024,
    /* First byte of a TLS connection: the content type of RFC 8446 section 5.1. */
    TLS_HANDSHAKE = 0x16,
    /* Read at a time during a handshake. A client's hello is smaller, and what is read has to
     * wait. */
    SHAKE_SIZE = 4 * 1024,
    /* How exact the time-outs are. */
    SWEEP_MS = 250,
};

static void conn_read_start(struct hf_http_conn *conn);

void hf_http_options_default(struct hf_http_options *options, const struct hf_config *config)
{
    *options = (struct hf_http_options){
        .config = config, .idle_crowded_ms = 75000, .stream_bytes_max = 256 * 1024};
}

static uint64_t now_ms(const struct hf_http_server *server)
{
    return uv_now(server->loop);
}

void hf_http_conn_deadline(struct hf_http_conn *conn, uint64_t ms)
{
    conn->idle_since_ms = 0;
    conn->deadline_ms = ms == 0 ? 0 : now_ms(conn->server) + ms;
}

/* Between two requests. Such a connection may be closed sooner when there are many, see
 * is_crowded. */
static void conn_idles(struct hf_http_conn *conn)
{
    hf_http_conn_deadline(conn, conn->server->options.config->idle_timeout);
    conn->idle_since_ms = now_ms(conn->server);
}

/* ------------------------------------------------------------------------- closing */

/* The last handle or connection to go frees the server and calls `closed`. */
static void server_maybe_closed(struct hf_http_server *server)
{
    if (!server->closing || !LIST_EMPTY(&server->conns) || server->handles_open > 0)
        return;
    hf_http_peers_forget(server, true);
    hf_closed_free(server, server->closed);
}

/* libuv has let go of the socket: the only place where a connection is freed. */
static void conn_closed_cb(uv_handle_t *handle)
{
    struct hf_http_conn *conn = handle->data;
    struct hf_http_server *server = conn->server;

    LIST_REMOVE(conn, link);
    server->stats.connections--;
    hf_http_request_free(conn->req);
    hf_buf_release(&conn->tail);
    hf_buf_release(&conn->sealed);
    hf_tls_free(conn->tls);
    if (conn->client != NULL)
        conn->client->connections--;
    hf_free(conn);
    server_maybe_closed(server);
}

bool hf_http_conn_close(struct hf_http_conn *conn, enum hf_http_end end)
{
    struct hf_http_exchange *req = conn->req;

    if (conn->closing)
        return false;
    conn->closing = true;
    hf_handshakes_remove(conn);
    uv_close((uv_handle_t *)&conn->tcp, conn_closed_cb);
    if (req != NULL)
        hf_http_request_gone(req, end);
    return false;
}

static void shutdown_cb(uv_shutdown_t *shutdown, int status)
{
    (void)shutdown; /* embedded in the connection, nothing to free */
    (void)status;
}

/* The last answer is out. Closes the sending direction only, and reads on until the client
 * closes too: closing at once, with bytes unread, would make the kernel send a reset, which can
 * destroy the answer on its way (RFC 9112 section 9.6). */
static void conn_linger(struct hf_http_conn *conn)
{
    conn->lingering = true;
    hf_buf_release(&conn->tail);
    if (conn->tls != NULL) {
        hf_tls_end(conn->tls);
        if (!hf_http_conn_flush(conn))
            return;
    }
    if (conn->eof || uv_shutdown(&conn->shutdown, (uv_stream_t *)&conn->tcp, shutdown_cb) != 0) {
        hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
        return;
    }
    hf_http_conn_deadline(conn, HF_HTTP_LINGER_MS);
    conn_read_start(conn);
}

/* ----------------------------------------------------------------- the connection */

static void conn_read_stop(struct hf_http_conn *conn)
{
    if (conn->reading) {
        uv_read_stop((uv_stream_t *)&conn->tcp);
        conn->reading = false;
    }
}

void hf_http_pause(struct hf_http_exchange *req)
{
    req->paused = true;
    req->conn->deadline_ms = 0;
    conn_read_stop(req->conn);
}

void hf_http_resume(struct hf_http_exchange *req)
{
    struct hf_http_conn *conn = req->conn;

    req->paused = false;
    if (conn->closing || conn->lingering)
        return;
    if (!req->complete)
        hf_http_conn_deadline(conn, conn->server->options.config->body_timeout);
    conn_read_start(conn);
    hf_http_conn_run(conn, NULL, 0);
}

/* Feeds the parser. Returns how many bytes it has used, less than `size` when it was paused.
 * After an error refuse_code is set. */
static size_t conn_parse(struct hf_http_conn *conn, const char *data, size_t size)
{
    llhttp_errno_t result = llhttp_execute(&conn->parser, data, size);
    if (result == HPE_OK)
        return size;
    if (result == HPE_PAUSED) {
        size_t used = (size_t)(llhttp_get_error_pos(&conn->parser) - data);
        llhttp_resume(&conn->parser);
        return used;
    }
    if (conn->refuse_code == 0) {
        conn->refuse_code = 400;
        conn->refuse_why = "this is not HTTP/1.1 as RFC 9112 has it";
    }
    return size;
}

/* Frees the answered request. True: the connection can serve the next one. False: it ends, or
 * the client has not read the answer yet. */
static bool conn_next(struct hf_http_conn *conn)
{
    struct hf_http_exchange *req = conn->req;

    if (!conn->keep_alive || (req != NULL && !req->complete)) {
        if (conn->queued == 0 && !conn->lingering)
            conn_linger(conn);
        return false;
    }
    if (conn->queued > 0)
        return false; /* conn_wrote goes on when the answer has been taken */
    conn->req = NULL;
    hf_http_request_free(req);
    conn_idles(conn);
    return true;
}

/* Does what can be done with what has arrived, in this order: answer an error of the parser,
 * finish an answered request, wait for a handler, check the address's rate, parse. Returns when
 * there is nothing to do before the next event. */
static void conn_step(struct hf_http_conn *conn)
{
    while (!conn->closing && !conn->lingering) {
        struct hf_http_exchange *req = conn->req;
        if (conn->refuse_code != 0) {
            int code = conn->refuse_code;
            conn->refuse_code = 0;
            hf_http_conn_refuse(conn, code, conn->refuse_why);
            continue;
        }
        if (conn->refused) {
            if (conn->queued == 0)
                conn_linger(conn);
            return;
        }
        if (req != NULL && req->ended) {
            if (!conn_next(conn))
                return;
            continue;
        }
        if (req != NULL && (req->complete || req->paused))
            return;
        if (conn->tail.size == 0 && !conn->halted) {
            if (conn->eof)
                hf_http_conn_close(conn, HF_HTTP_PEER_CLOSED);
            return;
        }
        if (req == NULL && !hf_http_peer_may(conn)) {
            conn->server->stats.throttled++;
            conn->throttled = true;
            /* The client is throttled by the server, so it must not time out. */
            conn->deadline_ms = 0;
            return;
        }
        if (req == NULL)
            hf_http_peer_charge(conn);
        struct hf_buf data = conn->tail; /* taken out: callbacks may release the tail */
        hf_buf_init(&conn->tail, 2 * HF_HTTP_READ_SIZE);
        conn->halted = false;
        size_t used = conn_parse(conn, data.size > 0 ? (const char *)data.data : "", data.size);
        hf_assert(conn->tail.size == 0); /* libuv cannot have read inside the parser */
        hf_buf_consume(&data, used);
        if (conn->refuse_code == 0 && data.size > 0 && !conn->closing && !conn->lingering)
            conn->tail = data;
        else
            hf_buf_release(&data);
        if (conn->refuse_code == 0 && conn->req != NULL && conn->req->complete)
            hf_http_body_end(conn->req); /* here the handler may answer */
    }
}

void hf_http_conn_run(struct hf_http_conn *conn, const char *data, size_t size)
{
    if (size > 0 && !hf_buf_append(&conn->tail, data, size)) {
        hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
        return;
    }
    /* Handlers that answer inside a callback end up here again: the conn_step further up goes on
     * with it. */
    if (conn->running || conn->throttled)
        return;
    conn->running = true;
    conn_step(conn);
    conn->running = false;
    if (conn->closing)
        return;
    if (conn->tail.size > HF_HTTP_READ_SIZE || conn->throttled)
        conn_read_stop(conn);
    else if (conn->req == NULL || !conn->req->paused)
        conn_read_start(conn);
}

/* The TLS handshake is not over. */
static bool is_shaking(const struct hf_http_conn *conn)
{
    return conn->tls != NULL && !hf_tls_is_established(conn->tls);
}

/* All connections share one buffer: read_cb works on the bytes before libuv reads for another
 * connection. */
static void alloc_cb(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct hf_http_conn *conn = handle->data;

    (void)suggested;
    *buf = uv_buf_init(conn->server->read_buffer, conn->tls == NULL ? HF_HTTP_READ_SIZE
                                                  : is_shaking(conn)
                                                      ? SHAKE_SIZE
                                                      : HF_HTTP_READ_SIZE - RECORD_SIZE);
}

/* The client has closed its sending direction, or all of the connection; both look the same. */
static void conn_eof(struct hf_http_conn *conn)
{
    struct hf_http_exchange *req = conn->req;

    conn->eof = true;
    conn_read_stop(conn);
    /* A client that has only finished sending still gets the answer to a whole request. An
     * answer in pieces is ended: a stream of events would otherwise never notice that its reader
     * is gone. */
    bool answer_owed = req != NULL && req->complete && !req->begun;
    if (conn->lingering || (!answer_owed && conn->queued == 0) ||
        (req != NULL && req->begun && !req->ended))
        hf_http_conn_close(conn, HF_HTTP_PEER_CLOSED);
}

/* Plain bytes. The first ones of a request start the time-out for its header. */
static void conn_received(struct hf_http_conn *conn, const char *data, size_t size)
{
    if (size > 0 && conn->req == NULL && conn->tail.size == 0)
        hf_http_conn_deadline(conn, conn->server->options.config->header_timeout);
    hf_http_conn_run(conn, data, size);
}

/* Decrypts, sends what TLS answers (handshake, alerts), and passes the plain bytes on. */
static void conn_received_tls(struct hf_http_conn *conn, const char *data, size_t size)
{
    struct hf_http_server *server = conn->server;
    size_t plain_size = 0;

    enum hf_tls_state state =
        hf_tls_read(conn->tls, (struct hf_bytes){(const uint8_t *)data, size},
                    (uint8_t *)server->plain_buffer, sizeof server->plain_buffer, &plain_size);
    if (!hf_http_conn_flush(conn))
        return;
    /* A client can ask for new keys again and again and read none of the answers. */
    if (conn->queued > server->options.stream_bytes_max) {
        hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
        return;
    }
    if (plain_size > 0)
        conn_received(conn, server->plain_buffer, plain_size);
    if (conn->closing || conn->lingering || state == HF_TLS_OPEN)
        return;
    if (state == HF_TLS_ENDED) {
        conn_eof(conn);
        return;
    }
    server->stats.handshakes_failed += conn->req == NULL;
    hf_log_debug("rpc.tls_failed", "address=%s error=%s", conn->address,
                 hf_log_quote(hf_tls_why(conn->tls)).text);
    if (conn->req != NULL)
        hf_http_conn_close(conn, HF_HTTP_PEER_CLOSED);
    else
        conn_linger(conn); /* the alert says why; closing at once could lose it */
}

/* Looks whether the client has closed while its hello waited: nothing was read from it in that
 * time, so no other event tells. Saves a handshake for a client that has given up. */
static bool peer_has_left(const struct hf_http_conn *conn)
{
    uv_os_fd_t fd;
    char next;

    if (uv_fileno((const uv_handle_t *)&conn->tcp, &fd) != 0)
        return true;
    ssize_t n = recv(fd, &next, 1, MSG_PEEK | MSG_DONTWAIT);
    return n == 0 || (n < 0 && errno != EAGAIN);
}

/* One step of one handshake in each turn of the loop. */
static void shake_cb(uv_idle_t *idle)
{
    struct hf_http_server *server = idle->data;
    struct hf_http_conn *conn = hf_handshakes_next(server);

    if (conn == NULL) {
        uv_idle_stop(idle);
        return;
    }
    if (!conn->shaken && peer_has_left(conn)) {
        hf_http_conn_close(conn, HF_HTTP_PEER_CLOSED);
        return;
    }
    if (!conn->shaken)
        hf_http_peer_charge_costly(conn);
    conn->shaken = true;
    struct hf_buf sealed = conn->sealed;
    hf_buf_init(&conn->sealed, HF_HTTP_READ_SIZE);
    conn_read_start(conn);
    conn_received_tls(conn, (const char *)sealed.data, sealed.size);
    hf_buf_release(&sealed);
}

/* Keeps the received bytes until the connection's turn. Reading stops meanwhile, which bounds
 * them. */
static void conn_shakes(struct hf_http_conn *conn, const char *data, size_t size)
{
    if (!hf_buf_append(&conn->sealed, data, size)) {
        hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
        return;
    }
    conn_read_stop(conn);
    hf_handshakes_add(conn);
    uv_idle_start(&conn->server->shake, shake_cb);
}

/* The first byte. A client that speaks plain HTTP to a TLS port gets a readable answer; an alert
 * of TLS would look like garbage to it. False: the connection was refused. */
static bool conn_greet(struct hf_http_conn *conn, const char *data)
{
    conn->greeted = true;
    if (conn->tls == NULL || data[0] == TLS_HANDSHAKE)
        return true;
    hf_tls_free(conn->tls);
    conn->tls = NULL;
    hf_http_conn_refuse(conn, 400, "this port speaks TLS: use https://");
    return false;
}

/* Answers the liveness probe of another replica (loop/probe.h). The probe is plain text on a TLS
 * port too, so it never reaches a route, and its connection serves nothing else. False: the
 * connection is not a probe's. */
static bool conn_probed(struct hf_http_conn *conn, struct hf_bytes bytes)
{
    static const char reply[] = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
    bool is_request = hf_bytes_start_with(bytes, HF_BYTES_OF_STRING(HF_PROBE_REPLICA_REQUEST));

    if (!conn->is_probe && (conn->greeted || !is_request))
        return false;
    conn->is_probe = true;
    hf_tls_free(conn->tls);
    conn->tls = NULL;
    if (!is_request || conn->queued > conn->server->options.stream_bytes_max) {
        hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
    } else if (hf_http_peer_may(conn)) {
        hf_http_peer_charge(conn);
        hf_http_conn_deadline(conn, conn->server->options.config->idle_timeout);
        hf_http_conn_write(conn, HF_BYTES_OF_STRING(reply));
    }
    return true;
}

/* Every received byte comes through here. */
static void read_cb(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct hf_http_conn *conn = stream->data;

    if (n == 0 || conn->closing)
        return;
    if (n == UV_EOF) {
        conn_eof(conn);
    } else if (n < 0) {
        hf_http_conn_close(conn, HF_HTTP_PEER_CLOSED);
    } else if (conn->lingering) {
        conn->lingered += (size_t)n;
        if (conn->lingered > HF_HTTP_LINGER_BYTES)
            hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
    } else if (conn_probed(conn, (struct hf_bytes){(const uint8_t *)buf->base, (size_t)n})) {
        return;
    } else if (conn->greeted || conn_greet(conn, buf->base)) {
        if (is_shaking(conn))
            conn_shakes(conn, buf->base, (size_t)n);
        else if (conn->tls != NULL)
            conn_received_tls(conn, buf->base, (size_t)n);
        else
            conn_received(conn, buf->base, (size_t)n);
    }
}

static void conn_read_start(struct hf_http_conn *conn)
{
    if (conn->reading || conn->closing || conn->eof)
        return;
    conn->reading = uv_read_start((uv_stream_t *)&conn->tcp, alloc_cb, read_cb) == 0;
}

static void connection_cb(uv_stream_t *listener, int status);

/* The connection is closed. Takes up the next one, if it arrived meanwhile. */
static void turned_away_cb(uv_handle_t *handle)
{
    struct hf_http_server *server = handle->data;
    bool waiting = server->waiting_in_queue;

    server->turning_away = false;
    server->waiting_in_queue = false;
    server->handles_open--;
    if (waiting)
        connection_cb((uv_stream_t *)&server->listener, 0);
    server_maybe_closed(server);
}

/* There is no memory for a new connection: accepts it, and closes it at once. Left in the
 * kernel's queue it would block all others, since libuv reports the next one only after this one
 * was accepted. */
static void turn_away(struct hf_http_server *server)
{
    if (server->turning_away) {
        server->waiting_in_queue = true;
        return;
    }
    server->stats.refused++;
    server->turning_away = true;
    server->handles_open++;
    uv_tcp_init(server->loop, &server->turned_away);
    server->turned_away.data = server;
    uv_accept((uv_stream_t *)&server->listener, (uv_stream_t *)&server->turned_away);
    uv_close((uv_handle_t *)&server->turned_away, turned_away_cb);
}

/* Fills conn->address for people, and the key by which limits are counted. An IPv6 /64 is one
 * key. */
static void address_read(struct hf_http_conn *conn, uint8_t out_key[16])
{
    struct sockaddr_storage from = {0};
    int size = sizeof from;

    memset(out_key, 0, 16);
    if (uv_tcp_getpeername(&conn->tcp, (struct sockaddr *)&from, &size) != 0)
        return; /* the client has disconnected already */
    if (from.ss_family == AF_INET6) {
        const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)(const void *)&from;
        uv_ip6_name(six, conn->address, sizeof conn->address);
        memcpy(out_key, six->sin6_addr.s6_addr, IN6_IS_ADDR_V4MAPPED(&six->sin6_addr) ? 16 : 8);
    } else {
        const struct sockaddr_in *four = (const struct sockaddr_in *)(const void *)&from;
        uv_ip4_name(four, conn->address, sizeof conn->address);
        memcpy(out_key + 12, &four->sin_addr, 4);
    }
}

/* Registers the connection with its address. False: one of the limits is reached, or there is no
 * memory. */
static bool conn_fits(struct hf_http_conn *conn)
{
    struct hf_http_server *server = conn->server;
    uint8_t key[16];

    address_read(conn, key);
    conn->client = hf_http_peer_of(server, key);
    if (conn->client == NULL)
        return false;
    conn->client->connections++;
    return server->stats.connections <= server->options.config->connections_max &&
           (server->options.config->address_max == 0 ||
            conn->client->connections <= server->options.config->address_max);
}

/* A new connection. One that exceeds a limit is closed without an answer. */
static void connection_cb(uv_stream_t *listener, int status)
{
    struct hf_http_server *server = listener->data;

    if (status < 0 || server->closing)
        return;
    struct hf_http_conn *conn = hf_calloc(1, sizeof *conn);
    if (conn != NULL && server->options.tls != NULL) {
        conn->tls = hf_tls_new(server->options.tls);
        if (conn->tls == NULL) {
            hf_free(conn);
            conn = NULL;
        }
    }
    if (conn == NULL) {
        turn_away(server);
        return;
    }
    conn->server = server;
    conn->tcp.data = conn;
    uv_tcp_init(server->loop, &conn->tcp);
    LIST_INSERT_HEAD(&server->conns, conn, link);
    server->stats.connections++;
    server->stats.accepted++;
    hf_buf_init(&conn->tail, 2 * HF_HTTP_READ_SIZE);
    hf_buf_init(&conn->sealed, HF_HTTP_READ_SIZE);
    llhttp_init(&conn->parser, HTTP_REQUEST, &hf_http_parser_settings);
    conn->parser.data = conn;
    conn->keep_alive = true;
    if (uv_accept(listener, (uv_stream_t *)&conn->tcp) != 0 || !conn_fits(conn)) {
        server->stats.refused++;
        hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
        return;
    }
    uv_tcp_nodelay(&conn->tcp, 1);
    hf_http_conn_deadline(conn, server->options.config->header_timeout);
    conn_read_start(conn);
}

/* More than half of all connections, or of those of this address, are in use: idle ones have to
 * make room sooner. */
static bool is_crowded(const struct hf_http_conn *conn)
{
    const struct hf_config *config = conn->server->options.config;

    return conn->server->stats.connections > config->connections_max / 2 ||
           (config->address_max > 0 && conn->client != NULL &&
            conn->client->connections > config->address_max / 2);
}

static bool is_over_time(const struct hf_http_conn *conn, uint64_t now)
{
    if (conn->closing || conn->deadline_ms == 0)
        return false;
    return conn->deadline_ms <= now ||
           (conn->idle_since_ms != 0 && is_crowded(conn) &&
            conn->idle_since_ms + conn->server->options.idle_crowded_ms <= now);
}

/* Whether the client has taken a part of the answer since the last look; it gets more time then.
 * Bytes in our own kernel's buffer count as not taken: that may be megabytes, and a socket
 * accepts more only when much of its buffer is free again. */
static bool reader_goes_on(struct hf_http_conn *conn)
{
    uv_os_fd_t fd;
    int held = 0;

    if (conn->queued == 0 || uv_fileno((const uv_handle_t *)&conn->tcp, &fd) != 0 ||
        ioctl(fd, SIOCOUTQ, &held) != 0)
        return false;
    /* SIOCOUTQ: bytes that the client's kernel has not confirmed yet. */
    uint64_t left = uv_stream_get_write_queue_size((const uv_stream_t *)&conn->tcp) +
                    (uint64_t)held; /* FIN counts as a byte, after all others */
    uint64_t taken = conn->written > left ? conn->written - left : 0;
    if (taken <= conn->taken_seen)
        return false;
    conn->taken_seen = taken;
    hf_http_conn_deadline(conn, conn->server->options.config->stall_timeout);
    return true;
}

/* A request that is incomplete gets an answer 408. All else is closed: idle connections, readers
 * that have stopped, clients that do not close after the last answer. */
static void conn_timed_out(struct hf_http_conn *conn)
{
    struct hf_http_exchange *req = conn->req;

    if (reader_goes_on(conn))
        return;
    conn->server->stats.timeouts++;
    conn->deadline_ms = 0;
    bool in_request = req != NULL ? !req->complete && !req->begun : conn->tail.size > 0;
    if (!in_request || conn->queued > 0 || conn->lingering) {
        hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
        return;
    }
    hf_http_conn_refuse(conn, 408, "the request did not arrive in time");
}

/* Four times a second: time-outs, and connections that wait because their address had used up
 * its rate. */
static void sweep_cb(uv_timer_t *timer)
{
    struct hf_http_server *server = timer->data;
    uint64_t now = now_ms(server);

    /* Safe while connections are closed: conn_closed_cb takes them off the list in a later turn. */
    for (struct hf_http_conn *conn = LIST_FIRST(&server->conns); conn != NULL;
         conn = LIST_NEXT(conn, link)) {
        if (is_over_time(conn, now))
            conn_timed_out(conn);
        if (conn->in_line) { /* its address may have requests left again */
            hf_handshakes_add(conn);
            uv_idle_start(&server->shake, shake_cb);
        }
        if (!conn->closing && conn->throttled) {
            conn->throttled = false;
            hf_http_conn_deadline(conn, server->options.config->header_timeout);
            hf_http_conn_run(conn, NULL, 0);
        }
    }
    hf_http_peers_forget(server, false);
}

const uv_tcp_t *hf_http_connection(const struct hf_http_exchange *req)
{
    return &req->conn->tcp;
}

const char *hf_http_address(const struct hf_http_exchange *req)
{
    return req->conn->address;
}

uint64_t hf_http_peer_id(const struct hf_http_exchange *req)
{
    struct hf_hash hash = hf_hash_of((struct hf_bytes){req->conn->client->address, 16});
    uint64_t id;

    memcpy(&id, hash.bytes, sizeof id);
    return id;
}

const struct hf_tls *hf_http_tls(const struct hf_http_exchange *req)
{
    return req->conn->tls;
}

/* -------------------------------------------------------------------------- server */

struct hf_http_server *hf_http_server_new(uv_loop_t *loop, const struct hf_http_options *options,
                                          const struct hf_http_handler *handler)
{
    struct hf_http_server *server = hf_calloc(1, sizeof *server);

    if (server == NULL)
        return NULL;
    server->loop = loop;
    server->options = *options;
    server->handler = *handler;
    STAILQ_INIT(&server->shaking);
    uv_timer_init(loop, &server->sweep);
    server->sweep.data = server;
    uv_timer_start(&server->sweep, sweep_cb, SWEEP_MS, SWEEP_MS);
    uv_idle_init(loop, &server->shake);
    server->shake.data = server;
    server->handles_open = 2;
    return server;
}

/* The server is freed, and `closed` called, with the last of its handles and connections. */
static void handle_closed_cb(uv_handle_t *handle)
{
    struct hf_http_server *server = handle->data;

    server->handles_open--;
    server_maybe_closed(server);
}

enum hf_status hf_http_listen(struct hf_http_server *server, const char *address, int *out_port,
                              struct hf_error *err)
{
    uv_tcp_init(server->loop, &server->listener);
    server->listener.data = server;
    server->listening = true;
    server->handles_open++;
    return hf_listen(&server->listener, "listen", address, connection_cb, out_port, err);
}

void hf_http_server_close(struct hf_http_server *server, void (*closed)(void *arg), void *arg)
{
    server->closing = true;
    server->closed = (struct hf_closed){closed, arg};
    if (server->listening)
        uv_close((uv_handle_t *)&server->listener, handle_closed_cb);
    uv_close((uv_handle_t *)&server->sweep, handle_closed_cb);
    uv_close((uv_handle_t *)&server->shake, handle_closed_cb);
    for (struct hf_http_conn *conn = LIST_FIRST(&server->conns); conn != NULL;
         conn = LIST_NEXT(conn, link))
        hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
}

void hf_http_server_stats(const struct hf_http_server *server, struct hf_http_stats *out_stats)
{
    *out_stats = server->stats;
}
