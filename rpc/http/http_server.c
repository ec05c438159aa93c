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

#include "base/date.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/memory.h"
#include "loop/clock.h"
#include "loop/listen.h"
#include "loop/probe.h"
#include "rpc/http/handshakes.h"
#include "rpc/http/http_conn.h"
#include "rpc/http/http_limits.h"

#include <linux/sockios.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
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
    /* Unread bytes of an event stream before its connection is closed. */
    STREAM_BYTES_MAX = 256 * 1024,
    /* How much of a streamed body counts for limit.bodies: the part that an object store buffers by
     * default. */
    STREAM_PART_SIZE = 8 * 1024 * 1024,
    /* How exact the time-outs are. */
    SWEEP_MS = 250,
    ACCEPTS_PER_TURN = 64,
    SHAKE_TURN_NS = 10 * 1000 * 1000,
    /* In each period of a takeover: one connection and the two steps of its handshake. */
    TAKEOVER_STEPS = 3,
    /* With more waiting handshakes, the server is behind. */
    SHAKES_BEHIND = 32,
    /* A hello waits for its turn for so many times timeout.header. Its client would only repeat it. */
    HELLO_WAIT_FACTOR = 3,
};

static void lobby_refill(struct hf_http_server *server);
static void conn_read_start(struct hf_http_conn *conn);
static void conn_run(struct hf_http_conn *conn, const char *data, size_t size);

void hf_http_options_default(struct hf_http_options *options, const struct hf_config *config)
{
    *options = (struct hf_http_options){
        .config = config, .idle_crowded_ms = 75000, .stream_bytes_max = STREAM_BYTES_MAX};
}

static uint64_t now_ms(const struct hf_http_server *server)
{
    return uv_now(server->loop);
}

/* Starts a new time-out, in the place of any other; 0: none. */
static void conn_deadline(struct hf_http_conn *conn, uint64_t ms)
{
    conn->idle_since_ms = 0;
    conn->deadline_ms = ms == 0 ? 0 : now_ms(conn->server) + ms;
}

/* Between two requests. Such a connection may be closed sooner when there are many, see
 * is_crowded. */
static void conn_idles(struct hf_http_conn *conn)
{
    conn_deadline(conn, conn->server->options.config->idle_timeout);
    conn->idle_since_ms = now_ms(conn->server);
}

/* ------------------------------------------------------------------------- closing */

/* Frees what the handler may read of the request only until its answer begins. Streams last for
 * days, and need none of it. */
static void request_forget_head(struct hf_http_exchange *req)
{
    hf_body_share_release(&req->share);
    hf_buf_release(&req->body);
    hf_buf_release(&req->head);
    hf_free(req->headers);
    req->headers = NULL;
    req->header_count = 0;
    req->query = 0;
}

static void request_free(struct hf_http_exchange *req)
{
    if (req != NULL)
        request_forget_head(req);
    hf_free(req);
}

/* Tells the handler that its request has ended early; at most once, and never after a complete
 * answer. */
static void request_gone(struct hf_http_exchange *req, enum hf_http_end end)
{
    if (!req->handed_over || req->ended || req->gone)
        return;
    req->gone = true;
    req->conn->server->handler.on_closed(req, end);
}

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
    request_free(conn->req);
    hf_buf_release(&conn->tail);
    hf_buf_release(&conn->sealed);
    hf_tls_free(conn->tls);
    if (conn->client != NULL) {
        conn->client->connections--;
        conn->client->watch_credit -= conn->watch_credit;
    }
    hf_free(conn);
    lobby_refill(server);
    server_maybe_closed(server);
}

/* Ends the connection. on_closed is called within, if a request is under way. Returns false, for
 * functions that return whether the connection is still open. */
static bool conn_close(struct hf_http_conn *conn, enum hf_http_end end)
{
    struct hf_http_exchange *req = conn->req;

    if (conn->closing)
        return false;
    conn->closing = true;
    hf_admission_release(conn->server->options.admission, &conn->ticket);
    hf_handshakes_remove(conn);
    uv_close((uv_handle_t *)&conn->tcp, conn_closed_cb);
    if (req != NULL)
        request_gone(req, end);
    return false;
}

/* ------------------------------------------------------------------ local requests */

struct hf_http_exchange *hf_http_local_request(struct hf_http_server *server, const char *target,
                                               struct hf_http_local *local)
{
    struct hf_http_exchange *req = hf_calloc(1, sizeof *req);
    const size_t path_size = strcspn(target, "?");

    if (req == NULL)
        return NULL;
    *req = (struct hf_http_exchange){.local = local,
                                     .method = "GET",
                                     .head = HF_BUF(HF_HTTP_HEAD_MAX),
                                     .query = target[path_size] != '\0' ? path_size + 1 : 0};
    if (!hf_buf_append(&req->head, target, strlen(target) + 1)) {
        hf_buf_release(&req->head);
        hf_free(req);
        return NULL;
    }
    req->head.data[path_size] = 0;
    local->server = server;
    local->req = req;
    LIST_INSERT_HEAD(&server->locals, local, link);
    return req;
}

static void local_end(struct hf_http_local *local)
{
    LIST_REMOVE(local, link);
    hf_buf_release(&local->req->head);
    hf_free(local->req);
    local->done(local);
}

static void local_abort(struct hf_http_local *local)
{
    local->code = 0;
    local->server->handler.on_closed(local->req, HF_HTTP_SERVER_CLOSED);
    local_end(local);
}

/* ----------------------------------------------------------------------- responses */

/* Bytes are written at once, as far as the kernel accepts them. The rest is copied and queued in
 * libuv, and conn_wrote continues when the queue is empty. */

/* Bytes that the kernel did not take at once, copied until it has. */
struct write {
    uv_write_t uv;
    struct hf_http_conn *conn;
    size_t size;
    uint8_t data[];
};

/* The value of the header Date, RFC 9110 section 5.6.7. */
static const char *date_text(struct hf_http_server *server)
{
    uint64_t now_s = hf_clock_wall_ms() / 1000;

    if (now_s != server->date_s)
        hf_date_text(now_s * 1000, "%a, %d %b %Y %H:%M:%S GMT", server->date, sizeof server->date);
    server->date_s = now_s;
    return server->date;
}

/* The kernel has taken everything that was queued: goes on with whatever has waited for that.
 * While lingering, the client gets a new time-out; an answer in pieces asks its handler for
 * more; else the next request may come. */
static void conn_wrote(struct hf_http_conn *conn)
{
    struct hf_http_exchange *req = conn->req;

    if (conn->closing || conn->queued > 0)
        return;
    if (conn->lingering) {
        conn_deadline(conn, HF_HTTP_LINGER_MS);
        return;
    }
    if (req != NULL && req->begun && !req->ended) {
        conn->deadline_ms = 0;
        if (req->on_drained != NULL)
            req->on_drained(req);
        return;
    }
    conn_run(conn, NULL, 0);
}

static void write_cb(uv_write_t *uv, int status)
{
    struct write *write = HF_CONTAINER_OF(uv, struct write, uv);
    struct hf_http_conn *conn = write->conn;

    conn->queued -= write->size;
    hf_free(write);
    if (status < 0)
        conn_close(conn, status == UV_ECANCELED ? HF_HTTP_SERVER_CLOSED : HF_HTTP_PEER_CLOSED);
    else
        conn_wrote(conn);
}

/* Writes bytes to the socket as they are; for TLS they are encrypted already. First without a
 * copy, as most answers fit into the kernel's buffer; the rest is copied and queued. False: the
 * connection is being closed, and on_closed has been called. */
static bool conn_send(struct hf_http_conn *conn, struct hf_bytes bytes)
{
    if (conn->closing)
        return false;
    conn->written += bytes.size;
    if (conn->queued == 0 && bytes.size > 0) {
        uv_buf_t buf = {.base = (char *)(uintptr_t)bytes.data, .len = bytes.size};
        int n = uv_try_write((uv_stream_t *)&conn->tcp, &buf, 1);
        if (n < 0 && n != UV_EAGAIN)
            return conn_close(conn, HF_HTTP_PEER_CLOSED);
        if (n > 0)
            bytes = (struct hf_bytes){bytes.data + n, bytes.size - (size_t)n};
    }
    if (bytes.size == 0)
        return true;
    struct write *write = hf_malloc(sizeof *write + bytes.size);
    if (write == NULL)
        return conn_close(conn, HF_HTTP_SERVER_CLOSED);
    memcpy(write->data, bytes.data, bytes.size);
    write->conn = conn;
    write->size = bytes.size;
    uv_buf_t buf = {.base = (char *)write->data, .len = bytes.size};
    if (uv_write(&write->uv, (uv_stream_t *)&conn->tcp, &buf, 1, write_cb) != 0) {
        hf_free(write);
        return conn_close(conn, HF_HTTP_PEER_CLOSED);
    }
    if (conn->queued == 0 || conn->deadline_ms == 0)
        conn_deadline(conn, conn->server->options.config->stall_timeout);
    conn->queued += bytes.size;
    if (conn->queued > conn->server->stats.queued_bytes_peak)
        conn->server->stats.queued_bytes_peak = conn->queued;
    return true;
}

/* Sends what TLS has produced: encrypted answers, parts of the handshake, alerts. False: the
 * connection has ended. */
static bool conn_flush(struct hf_http_conn *conn)
{
    struct hf_buf *out = hf_tls_out(conn->tls);

    bool sent = out->failed == HF_OK;
    if (!sent)
        conn_close(conn, HF_HTTP_SERVER_CLOSED);
    else if (out->size > 0)
        sent = conn_send(conn, hf_buf_bytes(out));
    hf_buf_release(out); /* not kept: most connections are idle */
    return sent;
}

/* Encrypts where needed, and sends. False as conn_send. */
static bool conn_write(struct hf_http_conn *conn, struct hf_bytes bytes)
{
    if (conn->tls == NULL || conn->closing)
        return conn_send(conn, bytes);
    if (!hf_tls_write(conn->tls, bytes))
        return conn_close(conn, HF_HTTP_SERVER_CLOSED);
    return conn_flush(conn);
}

/* Sends what was put together in `out`. False as conn_send. */
static bool buf_send(struct hf_http_conn *conn, const struct hf_buf *out)
{
    return out->failed == HF_OK ? conn_write(conn, hf_buf_bytes(out))
                                : conn_close(conn, HF_HTTP_SERVER_CLOSED);
}

/* The phrase after a status code: RFC 9110 section 15, RFC 6585. For the codes of base/status.h
 * and those of this server. */
static const char *reason_of(int code)
{
    static const struct {
        int code;
        const char *phrase;
    } reasons[] = {
        {200, "OK"},
        {304, "Not Modified"},
        {400, "Bad Request"},
        {401, "Unauthorized"},
        {403, "Forbidden"},
        {404, "Not Found"},
        {405, "Method Not Allowed"},
        {408, "Request Timeout"},
        {409, "Conflict"},
        {410, "Gone"},
        {413, "Content Too Large"},
        {414, "URI Too Long"},
        {415, "Unsupported Media Type"},
        {421, "Misdirected Request"},
        {428, "Precondition Required"},
        {429, "Too Many Requests"},
        {431, "Request Header Fields Too Large"},
        {500, "Internal Server Error"},
        {503, "Service Unavailable"},
        {504, "Gateway Timeout"},
        {507, "Insufficient Storage"},
    };

    for (size_t i = 0; i < HF_COUNT_OF(reasons); i++) {
        if (reasons[i].code == code)
            return reasons[i].phrase;
    }
    return ""; /* RFC 9112 section 4: the phrase may be empty */
}

/* Writes the header of an answer, and decides whether the connection can serve another request:
 * not when a part of the request's body was not read, since the rest would be taken for the next
 * request. */
static void head_write(struct hf_http_exchange *req, int code, const char *content_type,
                       const char *headers, int64_t length, struct hf_buf *out)
{
    struct hf_http_conn *conn = req->conn;

    if ((!req->complete && hf_http_has_body(req)) || conn->eof || conn->server->closing)
        conn->keep_alive = false;
    req->head_only = conn->parser.method == HTTP_HEAD;
    hf_buf_append_format(out, "HTTP/1.1 %d %s\r\nDate: %s\r\n", code, reason_of(code),
                         date_text(conn->server));
    if (content_type != NULL)
        hf_buf_append_format(out, "Content-Type: %s\r\n", content_type);
    if (headers != NULL)
        hf_buf_append_string(out, headers);
    /* 304 has no body. A Content-Length would be that of the answer 200 (RFC 9110 section 8.6). */
    if (code == 304)
        length = 0;
    else if (length >= 0)
        hf_buf_append_format(out, "Content-Length: %lld\r\n", (long long)length);
    else if (conn->parser.http_minor >= 1)
        hf_buf_append_string(out, "Transfer-Encoding: chunked\r\n");
    if (length < 0) {
        req->chunked = conn->parser.http_minor >= 1;
        if (!req->chunked) /* HTTP/1.0 marks the end of the body by closing */
            conn->keep_alive = false;
    }
    hf_buf_append_string(out, "X-Content-Type-Options: nosniff\r\n");
    hf_buf_append_string(out, conn->keep_alive ? "\r\n" : "Connection: close\r\n\r\n");
    req->begun = true;
}

/* The answer is complete: conn_step frees the request, and takes the next one or ends the
 * connection. */
static void answer_finished(struct hf_http_exchange *req)
{
    struct hf_http_conn *conn = req->conn;

    req->ended = true;
    if (!conn->closing)
        conn_run(conn, NULL, 0);
}

void hf_http_answer(struct hf_http_exchange *req, int code, const char *content_type,
                    const char *headers, struct hf_bytes body)
{
    struct hf_http_conn *conn = req->conn;
    hf_auto_buf struct hf_buf out = HF_BUF(SIZE_MAX / 4);

    hf_assert(!req->begun);
    if (req->local != NULL) {
        req->local->code = code;
        hf_buf_append(&req->local->body, body.data, body.size);
        local_end(req->local);
        return;
    }
    if (code == 401) /* slows down clients that guess credentials */
        hf_http_peer_charge_costly(conn);
    if (conn->closing)
        return;
    head_write(req, code, content_type, headers, (int64_t)body.size, &out);
    if (!req->head_only)
        hf_buf_append(&out, body.data, body.size);
    request_forget_head(req);
    if (buf_send(conn, &out))
        answer_finished(req);
}

bool hf_http_answer_begin(struct hf_http_exchange *req, int code, const char *content_type,
                          const char *headers, int64_t length,
                          void (*on_drained)(struct hf_http_exchange *req))
{
    struct hf_http_conn *conn = req->conn;
    hf_auto_buf struct hf_buf out = HF_BUF(SIZE_MAX / 4);

    hf_assert(!req->begun);
    if (req->local != NULL) {
        req->local->code = code;
        return true;
    }
    req->on_drained = on_drained;
    if (conn->closing)
        return false;
    conn->deadline_ms = 0;
    head_write(req, code, content_type, headers, length, &out);
    request_forget_head(req);
    return buf_send(conn, &out);
}

bool hf_http_answer_write(struct hf_http_exchange *req, struct hf_bytes piece)
{
    struct hf_http_conn *conn = req->conn;
    hf_auto_buf struct hf_buf out = HF_BUF(SIZE_MAX / 4);

    if (req->local != NULL) {
        hf_buf_append(&req->local->body, piece.data, piece.size);
        return true;
    }
    if (conn->closing)
        return false;
    if (req->head_only || piece.size == 0)
        return true;
    /* A reader that does not keep up is disconnected, so that it cannot fill the memory. A
     * single piece of any size is allowed: it can only be queued as a whole. */
    if (conn->queued + piece.size > conn->server->options.stream_bytes_max && conn->queued > 0)
        return conn_close(conn, HF_HTTP_SERVER_CLOSED);
    if (!req->chunked)
        return conn_write(conn, piece);
    hf_buf_append_format(&out, "%zx\r\n", piece.size);
    hf_buf_append(&out, piece.data, piece.size);
    hf_buf_append(&out, "\r\n", 2);
    return buf_send(conn, &out);
}

size_t hf_http_queued(const struct hf_http_exchange *req)
{
    return req->local != NULL ? 0 : req->conn->queued;
}

void hf_http_answer_end(struct hf_http_exchange *req)
{
    struct hf_http_conn *conn = req->conn;

    if (req->local != NULL) {
        local_end(req->local);
        return;
    }
    if (conn->closing)
        return;
    if (req->chunked && !req->head_only && !conn_write(conn, HF_BYTES_OF_STRING("0\r\n\r\n")))
        return;
    answer_finished(req);
}

void hf_http_abort(struct hf_http_exchange *req)
{
    if (req->local != NULL)
        local_abort(req->local);
    else
        conn_close(req->conn, HF_HTTP_SERVER_CLOSED);
}

/* Answers with an error of the server's own, and ends the connection after it. Made on the
 * stack, so that it works without memory too. If the request was handed over, on_closed is
 * called first. */
static void conn_refuse(struct hf_http_conn *conn, int code, const char *why)
{
    const char *status = code == 408                  ? "TIMEOUT"
                         : code == 413                ? "TOO_LARGE"
                         : code == 431 || code == 414 ? "HEADERS"
                         : code == 429                ? "LIMIT"
                         : code == 503                ? "NO_MEMORY"
                                                      : "INVALID";
    bool may_retry = code == 408 || code == 429 || code == 503;
    char body[256];
    char out[640];
    struct hf_http_exchange *req = conn->req;

    if (conn->closing || conn->lingering)
        return;
    if (code < 500)
        conn->server->stats.bad_requests++;
    if (req != NULL) {
        if (req->begun) { /* a second answer inside the first would be garbage */
            conn_close(conn, HF_HTTP_SERVER_CLOSED);
            return;
        }
        conn->req = NULL;
        request_gone(req, HF_HTTP_SERVER_CLOSED);
        request_free(req);
    }
    int body_size =
        snprintf(body, sizeof body, "{\"status\":\"%s\",\"message\":\"%s\",\"retry\":%s}\n", status,
                 why, may_retry ? "true" : "false");
    hf_assert(body_size > 0 && (size_t)body_size < sizeof body);
    int size = snprintf(out, sizeof out,
                        "HTTP/1.1 %d %s\r\nDate: %s\r\nContent-Type: application/json\r\n"
                        "Content-Length: %d\r\nConnection: close\r\n\r\n%s",
                        code, reason_of(code), date_text(conn->server), body_size, body);
    hf_assert(size > 0 && (size_t)size < sizeof out);
    conn->keep_alive = false;
    conn->refused = true;
    if (conn_write(conn, (struct hf_bytes){(const uint8_t *)out, (size_t)size}))
        conn_run(conn, NULL, 0);
}

/* ---------------------------------------------------------------- parsing requests */

/* Nothing may be sent from inside a callback of llhttp. An error found there is kept in
 * refuse_code, and conn_step responds with it. */

bool hf_http_has_body(const struct hf_http_exchange *req)
{
    if (req->local != NULL)
        return false;
    const llhttp_t *parser = &req->conn->parser;
    return (parser->flags & F_CHUNKED) != 0 ||
           ((parser->flags & F_CONTENT_LENGTH) != 0 && parser->content_length > 0);
}

bool hf_http_decode(const char *text, size_t size, char *out, size_t out_size)
{
    size_t at = 0;

    for (size_t i = 0; i < size; i++) {
        unsigned char c = (unsigned char)text[i];
        if (c == '%') {
            if (i + 2 >= size || hf_hex_digit(text[i + 1]) < 0 || hf_hex_digit(text[i + 2]) < 0)
                return false;
            c = (unsigned char)(hf_hex_digit(text[i + 1]) << 4 | hf_hex_digit(text[i + 2]));
            i += 2;
        }
        if (c < 0x20 || c == 0x7f || c == '/' || at + 1 >= out_size)
            return false;
        out[at++] = (char)c;
    }
    out[at] = '\0';
    return true;
}

/* For callbacks of llhttp: stops the parser, and has conn_step answer with this code. */
static int parser_refuse(struct hf_http_conn *conn, int code, const char *why)
{
    conn->refuse_code = code;
    conn->refuse_why = why;
    return HPE_USER;
}

/* The first byte of a request: from here on it has header_timeout_ms. */
static int on_message_begin(llhttp_t *parser)
{
    struct hf_http_conn *conn = parser->data;

    hf_assert(conn->req == NULL);
    struct hf_http_exchange *req = hf_calloc(1, sizeof *req);
    if (req == NULL)
        return parser_refuse(conn, 503, "out of memory");
    req->conn = conn;
    hf_buf_init(&req->head, HF_HTTP_HEAD_MAX + 4096);
    hf_buf_init(&req->body, 0);
    conn->server->stats.requests++;
    conn->req = req;
    conn->value_last = false;
    conn_deadline(conn, conn->server->options.config->header_timeout);
    return 0;
}

/* Collects target and headers in one buffer. llhttp delivers them in pieces, as they arrive. */
static int head_append(struct hf_http_conn *conn, const char *data, size_t size, size_t limit,
                       int code)
{
    struct hf_buf *head = &conn->req->head;

    if (head->size + size > limit)
        return parser_refuse(
            conn, code,
            code == 414 ? "the request target is too long" : "the header section is too large");
    return hf_buf_append(head, data, size) ? 0 : parser_refuse(conn, 503, "out of memory");
}

/* A new header line begins at the end of `head`. */
static int field_begin(struct hf_http_conn *conn)
{
    struct hf_http_exchange *req = conn->req;

    if (req->header_count == HF_HTTP_HEADERS_MAX)
        return parser_refuse(conn, 431, "too many header fields");
    struct hf_http_line *grown = hf_realloc(req->headers, (req->header_count + 1) * sizeof *grown);
    if (grown == NULL)
        return parser_refuse(conn, 503, "out of memory");
    req->headers = grown;
    req->headers[req->header_count++] = (struct hf_http_line){.name = req->head.size};
    return 0;
}

static int on_url(llhttp_t *parser, const char *at, size_t size)
{
    struct hf_http_conn *conn = parser->data;

    return head_append(conn, at, size, HF_HTTP_TARGET_MAX, 414);
}

/* The target, a name or a value is complete. */
static int on_head_text_complete(llhttp_t *parser)
{
    struct hf_http_conn *conn = parser->data;

    if (conn->req->handed_over)
        return 0;
    return hf_buf_append_u8(&conn->req->head, 0) ? 0 : parser_refuse(conn, 503, "out of memory");
}

/* Headers after a chunked body are dropped, but not without limit. The handler has read the
 * header already, and must not see it change. */
static int trailer_count(struct hf_http_conn *conn, size_t size)
{
    conn->req->trailer_size += size;
    if (conn->req->trailer_size > HF_HTTP_HEAD_MAX)
        return parser_refuse(conn, 431, "the trailer section is too large");
    return 0;
}

/* Names are stored in lower case, so that hf_http_header needs no other comparison. */
static int on_header_field(llhttp_t *parser, const char *at, size_t size)
{
    struct hf_http_conn *conn = parser->data;
    struct hf_http_exchange *req = conn->req;

    if (req->handed_over)
        return trailer_count(conn, size);
    if (req->header_count == 0 || conn->value_last) {
        int refused = field_begin(conn);
        if (refused != 0)
            return refused;
        conn->value_last = false;
    }
    size_t start = req->head.size;
    int result = head_append(conn, at, size, HF_HTTP_HEAD_MAX, 431);
    for (size_t i = start; i < req->head.size; i++) {
        uint8_t *c = &req->head.data[i];
        if (*c >= 'A' && *c <= 'Z')
            *c = (uint8_t)(*c + 'a' - 'A');
    }
    return result;
}

static int on_header_field_complete(llhttp_t *parser)
{
    struct hf_http_conn *conn = parser->data;
    struct hf_http_exchange *req = conn->req;
    int refused = on_head_text_complete(parser);

    if (refused == 0 && !req->handed_over) {
        req->headers[req->header_count - 1].value = req->head.size;
        conn->value_last = true;
    }
    return refused;
}

static int on_header_value(llhttp_t *parser, const char *at, size_t size)
{
    struct hf_http_conn *conn = parser->data;

    if (conn->req->handed_over)
        return trailer_count(conn, size);
    return head_append(conn, at, size, HF_HTTP_HEAD_MAX, 431);
}

/* Characters outside of printable ASCII are refused: RFC 3986 has them percent-encoded, and
 * other programs on the way might read them in another way. */
static const char *target_wrong(const char *target)
{
    if (target[0] != '/')
        return "the request target must be a path, or http://host/path";
    for (const char *c = target; *c != '\0'; c++) {
        if (*c == '#' || (unsigned char)*c <= 0x20 || (unsigned char)*c >= 0x7f)
            return "the request target contains a character that must be percent-encoded";
    }
    return NULL;
}

/* A target "http://host/path" means /path on that host, whatever the header Host says (RFC 9112
 * section 3.2.2). The host is moved to the front of the buffer, into the room of the scheme, so
 * that both parts can end with a NUL; Host then points there. Any other target stays as it is,
 * and target_wrong judges it. */
static void target_take_host(struct hf_http_exchange *req)
{
    char *head = (char *)req->head.data;
    size_t scheme = strncasecmp(head, "http://", 7) == 0    ? 7
                    : strncasecmp(head, "https://", 8) == 0 ? 8
                                                            : 0;
    size_t host = strcspn(head + scheme, "/?#@");

    if (scheme == 0 || host == 0 || head[scheme + host] == '@')
        return;
    memmove(head, head + scheme, host);
    head[host] = '\0';
    req->target = scheme + host;
    if (head[req->target] != '/') /* "http://host?query" means the path "/" */
        head[--req->target] = '/';
    for (unsigned i = 0; i < req->header_count; i++) {
        if (strcmp(head + req->headers[i].name, "host") == 0)
            req->headers[i].value = 0;
    }
}

/* What llhttp leaves to its user. NULL: the header is fine. An ambiguous length, or two hosts,
 * could make a proxy in front see other requests than this server does (request smuggling). */
static const char *head_wrong(const llhttp_t *parser, struct hf_http_exchange *req)
{
    unsigned hosts = 0;

    if (parser->http_major != 1 || parser->http_minor > 1)
        return "only HTTP/1.1 and HTTP/1.0 are supported";
    target_take_host(req);
    const char *wrong = target_wrong(hf_http_path(req));
    if (wrong != NULL)
        return wrong;
    for (unsigned i = 0; i < req->header_count; i++) {
        const char *name = (const char *)req->head.data + req->headers[i].name;
        const char *value = (const char *)req->head.data + req->headers[i].value;
        hosts += strcmp(name, "host") == 0;
        if (strcmp(name, "transfer-encoding") == 0 &&
            (strcasecmp(value, "chunked") != 0 || parser->http_minor == 0))
            return "the only supported transfer coding is chunked, in HTTP/1.1";
    }
    if (hosts > 1 || (hosts == 0 && parser->http_minor == 1))
        return "exactly one Host header is required";
    return NULL;
}

/* Separates the query from the path. */
static void head_finish(struct hf_http_exchange *req)
{
    char *head = (char *)req->head.data;
    char *mark = strchr(head + req->target, '?');

    if (mark != NULL) {
        *mark = '\0';
        req->query = (size_t)(mark + 1 - head);
    }
    const char *expect = hf_http_header(req, "expect");
    req->expects_continue = expect != NULL && strcasecmp(expect, "100-continue") == 0;
}

/* The header is complete and valid: hands the request to the handler, which may answer at once. */
static int on_headers_complete(llhttp_t *parser)
{
    struct hf_http_conn *conn = parser->data;
    struct hf_http_exchange *req = conn->req;

    const char *wrong = head_wrong(parser, req);
    if (wrong != NULL)
        return parser_refuse(conn, 400, wrong);
    parser->upgrade = 0; /* an offer to change the protocol is ignored */
    head_finish(req);
    req->method = llhttp_method_name((llhttp_method_t)parser->method);
    conn->keep_alive = llhttp_should_keep_alive(parser) != 0;
    conn_deadline(conn, hf_http_has_body(req) ? conn->server->options.config->body_timeout : 0);
    req->handed_over = true;
    conn->server->handler.on_request(conn->server->handler.arg, req);
    if (conn->req != req || !req->paused)
        return 0;
    conn->halted = true; /* rpc/guard.c waits for a review of the token */
    return HPE_PAUSED;
}

/* A piece of the body for a handler that has asked for it. */
static int body_take(struct hf_http_conn *conn, const char *data, size_t size)
{
    const uint64_t limit = conn->server->options.config->bodies_max;
    const uint64_t part = limit / 10 < STREAM_PART_SIZE ? limit / 10 : STREAM_PART_SIZE;
    struct hf_http_exchange *req = conn->req;

    req->body_size += size;
    if (req->body_size > req->body_limit)
        return parser_refuse(conn, 413, "the body exceeds the size limit of this route");
    const bool is_stream = req->mode == HF_BODY_STREAM;
    if (!hf_body_share_grow(&req->share, is_stream && req->body_size > part ? part : req->body_size,
                            limit))
        return parser_refuse(conn, 429,
                             "too many request bodies are being received at once; retry, or raise "
                             "limit.bodies");
    if (is_stream)
        req->on_piece(req, (struct hf_bytes){(const uint8_t *)data, size});
    else if (!hf_buf_append(&req->body, data, size))
        return parser_refuse(conn, 503, "out of memory");
    return 0;
}

static int on_body(llhttp_t *parser, const char *at, size_t size)
{
    struct hf_http_conn *conn = parser->data;
    struct hf_http_exchange *req = conn->req;

    if (size == 0 || conn->closing || req == NULL || req->ended || req->begun ||
        req->mode == HF_BODY_NONE)
        return 0; /* dropped: the handler has not asked for it */
    conn_deadline(conn, conn->server->options.config->body_timeout);
    int refused = body_take(conn, at, size);
    if (refused != 0)
        return refused;
    if (!req->paused)
        return 0;
    conn->halted = true; /* the rest of this read stays in the tail */
    return HPE_PAUSED;
}

/* The whole request is there. The pause holds pipelined requests back until this one is
 * answered. */
static int on_message_complete(llhttp_t *parser)
{
    struct hf_http_conn *conn = parser->data;
    struct hf_http_exchange *req = conn->req;

    req->complete = true;
    if (conn->queued == 0) /* else the deadline is for reading the answer */
        conn->deadline_ms = 0;
    return HPE_PAUSED;
}

/* Hands over the end of the body. Runs outside of the parser, since the handler usually answers
 * now. */
static void body_end(struct hf_http_exchange *req)
{
    enum hf_body_mode mode = req->mode;

    req->mode = HF_BODY_NONE;
    if (req->begun || req->conn->closing)
        return;
    if (mode == HF_BODY_COLLECT)
        req->on_body(req, &req->body);
    else if (mode == HF_BODY_STREAM)
        req->on_end(req);
}

/* The handler wants the body. A Content-Length above the limit is refused before any of the body
 * is read. */
static void body_ask(struct hf_http_exchange *req, enum hf_body_mode mode, uint64_t limit)
{
    struct hf_http_conn *conn = req->conn;

    hf_assert(req->mode == HF_BODY_NONE);
    req->mode = mode;
    req->body_limit = limit;
    if (req->complete) { /* has no body, and was parsed to its end during a token review */
        body_end(req);
        return;
    }
    req->share.budget = mode == HF_BODY_STREAM ? &conn->server->streamed : &conn->server->collected;
    req->share.tenant = conn->ticket.tenant;
    if ((conn->parser.flags & F_CONTENT_LENGTH) != 0 &&
        conn->parser.content_length > req->body_limit) {
        conn->refuse_code = 413;
        conn->refuse_why = "the body exceeds the size limit of this route";
        return;
    }
    if (req->expects_continue && hf_http_has_body(req)) {
        req->expects_continue = false;
        conn_write(conn, HF_BYTES_OF_STRING("HTTP/1.1 100 Continue\r\n\r\n"));
    }
}

void hf_http_collect(struct hf_http_exchange *req, size_t limit,
                     void (*cb)(struct hf_http_exchange *req, struct hf_buf *body))
{
    req->on_body = cb;
    req->body.limit = limit;
    body_ask(req, HF_BODY_COLLECT, limit);
}

void hf_http_stream_body(struct hf_http_exchange *req, uint64_t limit,
                         void (*on_piece)(struct hf_http_exchange *req, struct hf_bytes piece),
                         void (*on_end)(struct hf_http_exchange *req))
{
    req->on_piece = on_piece;
    req->on_end = on_end;
    body_ask(req, HF_BODY_STREAM, limit);
}

/* ------------------------------------------------------------ requests, as handlers see them */

const char *hf_http_method(const struct hf_http_exchange *req)
{
    return req->method;
}

const char *hf_http_path(const struct hf_http_exchange *req)
{
    return (const char *)req->head.data + req->target;
}

const char *hf_http_query(const struct hf_http_exchange *req)
{
    return req->query != 0 ? (const char *)req->head.data + req->query : "";
}

const char *hf_http_header(const struct hf_http_exchange *req, const char *lower_case_name)
{
    for (unsigned i = 0; i < req->header_count; i++) {
        if (strcmp((const char *)req->head.data + req->headers[i].name, lower_case_name) == 0)
            return (const char *)req->head.data + req->headers[i].value;
    }
    return NULL;
}

bool hf_http_claim(struct hf_http_exchange *req, struct hf_claim claim, bool is_watch)
{
    struct hf_http_conn *conn = req->conn;

    conn->client->watch_credit -= conn->watch_credit;
    conn->watch_credit = 0;
    bool is_favored = is_watch && conn->client->watch_credit > 0;
    if (is_favored)
        claim.rank = HF_RANK_STANDBY;
    if (!hf_admission_claim(conn->server->options.admission, &conn->ticket, claim)) {
        conn->server->stats.refused++;
        conn->keep_alive = false;
        return false;
    }
    conn->watch_credit = is_favored ? -1 : claim.files > 0;
    conn->client->watch_credit += conn->watch_credit;
    lobby_refill(conn->server);
    return true;
}

void hf_http_set_arg(struct hf_http_exchange *req, void *arg)
{
    req->arg = arg;
}

void *hf_http_arg(const struct hf_http_exchange *req)
{
    return req->arg;
}

static const llhttp_settings_t parser_settings = {
    .on_message_begin = on_message_begin,
    .on_url = on_url,
    .on_url_complete = on_head_text_complete,
    .on_header_field = on_header_field,
    .on_header_field_complete = on_header_field_complete,
    .on_header_value = on_header_value,
    .on_header_value_complete = on_head_text_complete,
    .on_headers_complete = on_headers_complete,
    .on_body = on_body,
    .on_message_complete = on_message_complete,
};

/* ----------------------------------------------------------------- the connection */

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
        if (!conn_flush(conn))
            return;
    }
    if (conn->eof || uv_shutdown(&conn->shutdown, (uv_stream_t *)&conn->tcp, shutdown_cb) != 0) {
        conn_close(conn, HF_HTTP_SERVER_CLOSED);
        return;
    }
    conn_deadline(conn, HF_HTTP_LINGER_MS);
    conn_read_start(conn);
}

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
        conn_deadline(conn, conn->server->options.config->body_timeout);
    conn_read_start(conn);
    conn_run(conn, NULL, 0);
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
        conn->refuse_why = "the request is not valid HTTP/1.1 (RFC 9112)";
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
    request_free(req);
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
            conn_refuse(conn, code, conn->refuse_why);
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
                conn_close(conn, HF_HTTP_PEER_CLOSED);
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
            body_end(conn->req); /* here the handler may answer */
    }
}

/* The entry after every event: adds what has arrived, and goes on with all that waits, unless that
 * is under way already. May close the connection. */
static void conn_run(struct hf_http_conn *conn, const char *data, size_t size)
{
    if (size > 0 && !hf_buf_append(&conn->tail, data, size)) {
        conn_close(conn, HF_HTTP_SERVER_CLOSED);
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
        conn_close(conn, HF_HTTP_PEER_CLOSED);
}

/* Plain bytes. The first ones of a request start the time-out for its header. */
static void conn_received(struct hf_http_conn *conn, const char *data, size_t size)
{
    if (size > 0 && conn->req == NULL && conn->tail.size == 0)
        conn_deadline(conn, conn->server->options.config->header_timeout);
    conn_run(conn, data, size);
}

/* Decrypts, sends what TLS answers (handshake, alerts), and passes the plain bytes on. */
static void conn_received_tls(struct hf_http_conn *conn, const char *data, size_t size)
{
    struct hf_http_server *server = conn->server;
    size_t plain_size = 0;

    enum hf_tls_state state =
        hf_tls_read(conn->tls, (struct hf_bytes){(const uint8_t *)data, size},
                    (uint8_t *)server->plain_buffer, sizeof server->plain_buffer, &plain_size);
    if (!conn_flush(conn))
        return;
    /* A client can ask for new keys again and again and read none of the answers. */
    if (conn->queued > server->options.stream_bytes_max) {
        conn_close(conn, HF_HTTP_SERVER_CLOSED);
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
        conn_close(conn, HF_HTTP_PEER_CLOSED);
    else
        conn_linger(conn); /* the alert says why; closing at once could lose it */
}

/* Whether the client has closed, even if that has not been read yet. Saves a handshake for a client
 * that has given up. */
static bool peer_has_left(const struct hf_http_conn *conn)
{
    uv_os_fd_t fd;
    char next;

    if (uv_fileno((const uv_handle_t *)&conn->tcp, &fd) != 0)
        return true;
    ssize_t n = recv(fd, &next, 1, MSG_PEEK | MSG_DONTWAIT);
    return n == 0 || (n < 0 && errno != EAGAIN);
}

bool hf_http_has_left(const struct hf_http_exchange *req)
{
    return req->conn->eof || peer_has_left(req->conn);
}

static bool yields_cpu(const struct hf_http_server *server)
{
    return server->handler.needs_cpu != NULL && server->handler.needs_cpu(server->handler.arg);
}

static bool takeover_step_take(struct hf_http_server *server)
{
    return hf_pacer_take(&server->pacer, TAKEOVER_STEPS, HF_PACER_TAKEOVER_MS);
}

/* One step of one handshake. False: none may continue now. */
static bool shake_step(struct hf_http_server *server)
{
    bool may = server->shakes_waiting > 0 && (!yields_cpu(server) || takeover_step_take(server));
    struct hf_http_conn *conn = may ? hf_handshakes_next(server) : NULL;

    if (conn == NULL)
        return false;
    if (!conn->shaken && peer_has_left(conn)) {
        conn_close(conn, HF_HTTP_PEER_CLOSED);
        return true;
    }
    if (!conn->shaken) {
        hf_http_peer_charge_costly(conn);
        conn_deadline(conn, server->options.config->header_timeout);
    }
    conn->shaken = true;
    conn->lobby_since_ms = now_ms(server);
    struct hf_buf sealed = conn->sealed;
    hf_buf_init(&conn->sealed, HF_HTTP_READ_SIZE);
    conn_read_start(conn);
    conn_received_tls(conn, (const char *)sealed.data, sealed.size);
    hf_buf_release(&sealed);
    return true;
}

/* Handshakes get as much time as the rest of the previous turn took, and at least one step. With
 * one step only, clients that connect and give up again would leave them almost none. */
static void shake_cb(uv_idle_t *idle)
{
    struct hf_http_server *server = idle->data;
    uint64_t now = uv_hrtime();
    uint64_t others = server->shaken_at_ns != 0 ? now - server->shaken_at_ns : 0;
    uint64_t until = now + (others < SHAKE_TURN_NS ? others : SHAKE_TURN_NS);

    do {
        if (!shake_step(server)) {
            server->shaken_at_ns = 0;
            uv_idle_stop(idle);
            return;
        }
        server->shaken_at_ns = uv_hrtime();
    } while (server->shaken_at_ns < until);
}

/* Keeps the received bytes until the connection's turn. Reading stops meanwhile, which bounds
 * them, except after a hello: a client that gives up waiting must free its descriptor. */
static void conn_shakes(struct hf_http_conn *conn, const char *data, size_t size)
{
    if (!hf_buf_append(&conn->sealed, data, size)) {
        conn_close(conn, HF_HTTP_SERVER_CLOSED);
        return;
    }
    if (!conn->shaken && !conn->in_line)
        conn_deadline(conn, HELLO_WAIT_FACTOR * conn->server->options.config->header_timeout);
    if (conn->shaken || conn->sealed.size >= SHAKE_SIZE)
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
    conn_refuse(conn, 400, "this port requires TLS: use https://");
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
        conn_close(conn, HF_HTTP_SERVER_CLOSED);
    } else if (hf_http_peer_may(conn)) {
        hf_http_peer_charge(conn);
        conn_deadline(conn, conn->server->options.config->idle_timeout);
        /* The probe has no credentials, so it only takes a place that is free. */
        struct hf_admission *admission = conn->server->options.admission;
        if (conn->ticket.rank == HF_RANK_LOBBY && admission->operators < admission->reserve / 2)
            hf_admission_claim(admission, &conn->ticket,
                               (struct hf_claim){.rank = HF_RANK_OPERATOR});
        conn_write(conn, HF_BYTES_OF_STRING(reply));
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
        conn_close(conn, HF_HTTP_PEER_CLOSED);
    } else if (conn->lingering) {
        conn->lingered += (size_t)n;
        if (conn->lingered > HF_HTTP_LINGER_BYTES)
            conn_close(conn, HF_HTTP_SERVER_CLOSED);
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
    struct sockaddr_storage from;

    memset(out_key, 0, 16);
    if (!hf_tcp_peer(&conn->tcp, &from))
        return; /* the client has disconnected already */
    if (from.ss_family == AF_INET6) {
        const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)(const void *)&from;
        uv_ip6_name(six, conn->address, sizeof conn->address);
        memcpy(out_key, six->sin6_addr.s6_addr, 8);
    } else {
        const struct sockaddr_in *four = (const struct sockaddr_in *)(const void *)&from;
        uv_ip4_name(four, conn->address, sizeof conn->address);
        memcpy(out_key + 12, &four->sin_addr, 4);
    }
}

/* A sidecar proxy brings all clients, and the health checks, from a loopback address. */
static bool is_exempt(const struct hf_http_conn *conn)
{
    return (strncmp(conn->address, "127.", 4) == 0 || strcmp(conn->address, "::1") == 0 ||
            strncmp(conn->address, "::ffff:127.", 11) == 0) &&
           !hf_config_is_given(conn->server->options.config, "limit.connections-per-address");
}

/* Registers the connection with its address. False: its limit is reached, or there is no memory. */
static bool conn_fits(struct hf_http_conn *conn)
{
    struct hf_http_server *server = conn->server;
    uint8_t key[16];

    address_read(conn, key);
    conn->client = hf_http_peer_of(server, key);
    if (conn->client == NULL)
        return false;
    conn->client->connections++;
    return server->options.config->address_max == 0 ||
           conn->client->connections <= server->options.config->address_max || is_exempt(conn);
}

static void conn_evict(struct hf_ticket *ticket)
{
    conn_close(HF_CONTAINER_OF(ticket, struct hf_http_conn, ticket), HF_HTTP_SERVER_CLOSED);
}

static void lobby_refill(struct hf_http_server *server)
{
    if (server->is_lobby_full)
        connection_cb((uv_stream_t *)&server->listener, 0);
}

/* A new connection. libuv reports no other until this one is accepted, so while the lobby is full
 * they wait in the kernel's queue, in order. */
static void connection_cb(uv_stream_t *listener, int status)
{
    struct hf_http_server *server = listener->data;

    if (status < 0 || server->closing)
        return;
    server->is_lobby_full = !hf_admission_is_open(server->options.admission, HF_PORT_HTTP);
    if (server->is_lobby_full)
        return;
    server->is_accept_paced =
        !(yields_cpu(server) ? takeover_step_take(server)
                             : hf_pacer_take(&server->pacer, ACCEPTS_PER_TURN, HF_PACER_TURN_MS));
    if (server->is_accept_paced)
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
    hf_admission_enter(server->options.admission, &conn->ticket, HF_PORT_HTTP, conn_evict);
    conn->lobby_since_ms = now_ms(server);
    hf_buf_init(&conn->tail, 2 * HF_HTTP_READ_SIZE);
    hf_buf_init(&conn->sealed, HF_HTTP_READ_SIZE);
    llhttp_init(&conn->parser, HTTP_REQUEST, &parser_settings);
    conn->parser.data = conn;
    conn->keep_alive = true;
    if (uv_accept(listener, (uv_stream_t *)&conn->tcp) != 0 || !conn_fits(conn)) {
        server->stats.refused++;
        conn_close(conn, HF_HTTP_SERVER_CLOSED);
        return;
    }
    uv_tcp_nodelay(&conn->tcp, 1);
    conn_deadline(conn, server->options.config->header_timeout);
    conn_read_start(conn);
}

static void pacer_resume(struct hf_pacer *pacer)
{
    struct hf_http_server *server = HF_CONTAINER_OF(pacer, struct hf_http_server, pacer);
    bool accepts = server->is_accept_paced;

    server->is_accept_paced = false;
    if (server->shakes_waiting > 0)
        uv_idle_start(&server->shake, shake_cb);
    if (accepts)
        connection_cb((uv_stream_t *)&server->listener, 0);
}

bool hf_http_server_was_behind(struct hf_http_server *server)
{
    return hf_pacer_was_behind(&server->pacer) || server->shakes_waiting > SHAKES_BEHIND;
}

/* More than half of all connections, or of those of this address, are in use: idle ones have to
 * make room sooner. */
static bool is_crowded(const struct hf_http_conn *conn)
{
    const struct hf_config *config = conn->server->options.config;

    return (config->connections_max > 0 &&
            conn->server->stats.connections > config->connections_max / 2) ||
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
    conn_deadline(conn, conn->server->options.config->stall_timeout);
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
        conn_close(conn, HF_HTTP_SERVER_CLOSED);
        return;
    }
    conn_refuse(conn, 408, "the request did not arrive in time");
}

/* Others wait for its place, and it does not wait for this server. */
static bool is_loitering(const struct hf_http_conn *conn, uint64_t now)
{
    return conn->server->is_lobby_full && conn->ticket.rank == HF_RANK_LOBBY && !conn->in_line &&
           (conn->req == NULL || !conn->req->paused) &&
           conn->lobby_since_ms +
                   (conn->greeted && conn->idle_since_ms == 0 ? HF_LOBBY_BEGUN_MS : HF_LOBBY_MS) <=
               now &&
           !hf_tcp_has_input(&conn->tcp);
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
        if (is_loitering(conn, now))
            conn_close(conn, HF_HTTP_SERVER_CLOSED);
        if (is_over_time(conn, now))
            conn_timed_out(conn);
        if (conn->in_line) { /* its address may have requests left again */
            hf_handshakes_add(conn);
            uv_idle_start(&server->shake, shake_cb);
        }
        if (!conn->closing && conn->throttled) {
            conn->throttled = false;
            conn_deadline(conn, server->options.config->header_timeout);
            conn_run(conn, NULL, 0);
        }
    }
    hf_http_peers_forget(server, false);
    lobby_refill(server);
}

const uv_tcp_t *hf_http_connection(const struct hf_http_exchange *req)
{
    return &req->conn->tcp;
}

const char *hf_http_address(const struct hf_http_exchange *req)
{
    return req->local != NULL ? "" : req->conn->address;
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
    uv_timer_init(loop, &server->sweep);
    server->sweep.data = server;
    uv_timer_start(&server->sweep, sweep_cb, SWEEP_MS, SWEEP_MS);
    uv_idle_init(loop, &server->shake);
    server->shake.data = server;
    uv_timer_init(loop, &server->pacer.timer);
    server->pacer.timer.data = server;
    server->pacer.resume = pacer_resume;
    server->handles_open = 3;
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
    while (!LIST_EMPTY(&server->locals))
        local_abort(LIST_FIRST(&server->locals));
    if (server->listening)
        uv_close((uv_handle_t *)&server->listener, handle_closed_cb);
    uv_close((uv_handle_t *)&server->sweep, handle_closed_cb);
    uv_close((uv_handle_t *)&server->shake, handle_closed_cb);
    uv_close((uv_handle_t *)&server->pacer.timer, handle_closed_cb);
    for (struct hf_http_conn *conn = LIST_FIRST(&server->conns); conn != NULL;
         conn = LIST_NEXT(conn, link))
        conn_close(conn, HF_HTTP_SERVER_CLOSED);
}

void hf_http_server_stats(const struct hf_http_server *server, struct hf_http_stats *out_stats)
{
    *out_stats = server->stats;
}
