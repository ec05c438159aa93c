/* Answers to clients, whole or in pieces, and errors of the server's own.
 *
 * Bytes go to the kernel at once as far as it takes them. The rest is copied and held by libuv, and
 * conn_wrote goes on when it is gone. */
#include "base/date.h"
#include "rpc/http/http_conn.h"

#include "base/memory.h"
#include "loop/clock.h"
#include "rpc/http/http_limits.h"

#include <stdio.h>
#include <string.h>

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
        hf_http_conn_deadline(conn, HF_HTTP_LINGER_MS);
        return;
    }
    if (req != NULL && req->begun && !req->ended) {
        conn->deadline_ms = 0;
        if (req->on_drained != NULL)
            req->on_drained(req);
        return;
    }
    hf_http_conn_run(conn, NULL, 0);
}

static void write_cb(uv_write_t *uv, int status)
{
    struct write *write = HF_CONTAINER_OF(uv, struct write, uv);
    struct hf_http_conn *conn = write->conn;

    conn->queued -= write->size;
    hf_free(write);
    if (status < 0)
        hf_http_conn_close(conn,
                           status == UV_ECANCELED ? HF_HTTP_SERVER_CLOSED : HF_HTTP_PEER_CLOSED);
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
            return hf_http_conn_close(conn, HF_HTTP_PEER_CLOSED);
        if (n > 0)
            bytes = (struct hf_bytes){bytes.data + n, bytes.size - (size_t)n};
    }
    if (bytes.size == 0)
        return true;
    struct write *write = hf_malloc(sizeof *write + bytes.size);
    if (write == NULL)
        return hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
    memcpy(write->data, bytes.data, bytes.size);
    write->conn = conn;
    write->size = bytes.size;
    uv_buf_t buf = {.base = (char *)write->data, .len = bytes.size};
    if (uv_write(&write->uv, (uv_stream_t *)&conn->tcp, &buf, 1, write_cb) != 0) {
        hf_free(write);
        return hf_http_conn_close(conn, HF_HTTP_PEER_CLOSED);
    }
    if (conn->queued == 0 || conn->deadline_ms == 0)
        hf_http_conn_deadline(conn, conn->server->options.config->stall_timeout);
    conn->queued += bytes.size;
    if (conn->queued > conn->server->stats.queued_bytes_peak)
        conn->server->stats.queued_bytes_peak = conn->queued;
    return true;
}

bool hf_http_conn_flush(struct hf_http_conn *conn)
{
    struct hf_buf *out = hf_tls_out(conn->tls);

    bool sent = out->failed == HF_OK;
    if (!sent)
        hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
    else if (out->size > 0)
        sent = conn_send(conn, hf_buf_bytes(out));
    hf_buf_release(out); /* not kept: most connections are idle */
    return sent;
}

/* Encrypts where needed, and sends. False as conn_send. */
bool hf_http_conn_write(struct hf_http_conn *conn, struct hf_bytes bytes)
{
    if (conn->tls == NULL || conn->closing)
        return conn_send(conn, bytes);
    if (!hf_tls_write(conn->tls, bytes))
        return hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
    return hf_http_conn_flush(conn);
}

/* Sends what was put together in `out`. False as conn_send. */
static bool buf_send(struct hf_http_conn *conn, const struct hf_buf *out)
{
    return out->failed == HF_OK ? hf_http_conn_write(conn, hf_buf_bytes(out))
                                : hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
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
        hf_http_conn_run(conn, NULL, 0);
}

void hf_http_answer(struct hf_http_exchange *req, int code, const char *content_type,
                    const char *headers, struct hf_bytes body)
{
    struct hf_http_conn *conn = req->conn;
    hf_auto_buf struct hf_buf out = HF_BUF(SIZE_MAX / 4);

    hf_assert(!req->begun);
    if (code == 401) /* slows down clients that guess credentials */
        hf_http_peer_charge_costly(conn);
    if (conn->closing)
        return;
    head_write(req, code, content_type, headers, (int64_t)body.size, &out);
    if (!req->head_only)
        hf_buf_append(&out, body.data, body.size);
    hf_http_request_forget_head(req);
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
    req->on_drained = on_drained;
    if (conn->closing)
        return false;
    conn->deadline_ms = 0;
    head_write(req, code, content_type, headers, length, &out);
    hf_http_request_forget_head(req);
    return buf_send(conn, &out);
}

bool hf_http_answer_write(struct hf_http_exchange *req, struct hf_bytes piece)
{
    struct hf_http_conn *conn = req->conn;
    hf_auto_buf struct hf_buf out = HF_BUF(SIZE_MAX / 4);

    if (conn->closing)
        return false;
    if (req->head_only || piece.size == 0)
        return true;
    /* A reader that does not keep up is disconnected, so that it cannot fill the memory. A
     * single piece of any size is allowed: it can only be queued as a whole. */
    if (conn->queued + piece.size > conn->server->options.stream_bytes_max && conn->queued > 0)
        return hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
    if (!req->chunked)
        return hf_http_conn_write(conn, piece);
    hf_buf_append_format(&out, "%zx\r\n", piece.size);
    hf_buf_append(&out, piece.data, piece.size);
    hf_buf_append(&out, "\r\n", 2);
    return buf_send(conn, &out);
}

size_t hf_http_queued(const struct hf_http_exchange *req)
{
    return req->conn->queued;
}

void hf_http_answer_end(struct hf_http_exchange *req)
{
    struct hf_http_conn *conn = req->conn;

    if (conn->closing)
        return;
    if (req->chunked && !req->head_only &&
        !hf_http_conn_write(conn, HF_BYTES_OF_STRING("0\r\n\r\n")))
        return;
    answer_finished(req);
}

void hf_http_abort(struct hf_http_exchange *req)
{
    hf_http_conn_close(req->conn, HF_HTTP_SERVER_CLOSED);
}

void hf_http_conn_refuse(struct hf_http_conn *conn, int code, const char *why)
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
            hf_http_conn_close(conn, HF_HTTP_SERVER_CLOSED);
            return;
        }
        conn->req = NULL;
        hf_http_request_gone(req, HF_HTTP_SERVER_CLOSED);
        hf_http_request_free(req);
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
    if (hf_http_conn_write(conn, (struct hf_bytes){(const uint8_t *)out, (size_t)size}))
        hf_http_conn_run(conn, NULL, 0);
}
