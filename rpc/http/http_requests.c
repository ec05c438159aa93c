/* From llhttp's callbacks to a request with its body, as handlers see it.
 *
 * Nothing may be sent from inside a callback. An error found there is kept in refuse_code, and
 * conn_step answers with it. */
#include "rpc/http/http_conn.h"

#include "base/memory.h"

#include <string.h>
#include <strings.h>

void hf_http_request_forget_head(struct hf_http_exchange *req)
{
    req->conn->server->bodies_bytes -= req->body.size;
    hf_buf_release(&req->body);
    hf_buf_release(&req->head);
    hf_free(req->headers);
    req->headers = NULL;
    req->header_count = 0;
    req->query = 0;
}

void hf_http_request_free(struct hf_http_exchange *req)
{
    if (req != NULL)
        hf_http_request_forget_head(req);
    hf_free(req);
}

bool hf_http_has_body(const struct hf_http_exchange *req)
{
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

void hf_http_request_gone(struct hf_http_exchange *req, enum hf_http_end end)
{
    if (!req->handed_over || req->ended || req->gone)
        return;
    req->gone = true;
    req->conn->server->handler.on_closed(req, end);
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
    hf_http_conn_deadline(conn, conn->server->options.config->header_timeout);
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
            return "the request target holds a character that must be percent-encoded";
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
        return "only HTTP/1.1 and HTTP/1.0 are spoken here";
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
            return "the only transfer coding spoken here is chunked, in HTTP/1.1";
    }
    if (hosts > 1 || (hosts == 0 && parser->http_minor == 1))
        return "one Host header is needed";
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
    hf_http_conn_deadline(conn,
                          hf_http_has_body(req) ? conn->server->options.config->body_timeout : 0);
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
    struct hf_http_server *server = conn->server;
    struct hf_http_exchange *req = conn->req;

    req->body_size += size;
    if (req->body_size > req->body_limit)
        return parser_refuse(conn, 413, "the body is larger than this call takes");
    if (req->mode == HF_BODY_STREAM) {
        req->on_piece(req, (struct hf_bytes){(const uint8_t *)data, size});
        return 0;
    }
    if (server->bodies_bytes + size > server->options.config->bodies_max)
        return parser_refuse(conn, 429, "there are too many bodies at a time");
    if (!hf_buf_append(&req->body, data, size))
        return parser_refuse(conn, 503, "out of memory");
    server->bodies_bytes += size;
    return 0;
}

static int on_body(llhttp_t *parser, const char *at, size_t size)
{
    struct hf_http_conn *conn = parser->data;
    struct hf_http_exchange *req = conn->req;

    if (size == 0 || conn->closing || req == NULL || req->ended || req->begun ||
        req->mode == HF_BODY_NONE)
        return 0; /* dropped: the handler has not asked for it */
    hf_http_conn_deadline(conn, conn->server->options.config->body_timeout);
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

void hf_http_body_end(struct hf_http_exchange *req)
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
        hf_http_body_end(req);
        return;
    }
    if ((conn->parser.flags & F_CONTENT_LENGTH) != 0 &&
        conn->parser.content_length > req->body_limit) {
        conn->refuse_code = 413;
        conn->refuse_why = "the body is larger than this call takes";
        return;
    }
    if (req->expects_continue && hf_http_has_body(req)) {
        req->expects_continue = false;
        hf_http_conn_write(conn, HF_BYTES_OF_STRING("HTTP/1.1 100 Continue\r\n\r\n"));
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

void hf_http_set_arg(struct hf_http_exchange *req, void *arg)
{
    req->arg = arg;
}

void *hf_http_arg(const struct hf_http_exchange *req)
{
    return req->arg;
}

const llhttp_settings_t hf_http_parser_settings = {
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
