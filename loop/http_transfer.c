/* What curl is told about a request, and what it tells:
 *
 *    hf_transfer_new       checks and copies what the caller wants to send
 *    hf_transfer_prepare   sets curl's options: trust, body, callbacks
 *    transfer_*_cb         curl asks for the body and brings the answer
 *    hf_transfer_judge     makes a status, a cause and a text of curl's result
 *
 * curl sends a request again when a kept connection dies before the first byte of an answer. No
 * option prevents that, but the callback before each sending can refuse:
 * transfer_before_sending_cb. */
#include "loop/http_transfer.h"

#include "base/memory.h"
#include "loop/background.h"
#include "loop/clock.h"
#include "loop/system_ca.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

/* Defaults of the options, and sizes in bytes. */
enum {
    CONNECT_MS_DEFAULT = 10 * 1000,
    LINE_MAX_DEFAULT = 1024 * 1024,
    /* How much curl asks for at a time in large uploads. Its default is 64 KiB. */
    UPLOAD_BUFFER = 128 * 1024,
    /* Seconds, not bytes. Connections that were idle for longer are closed, not used again: it has
     * to be less than a server's own idle time, or requests would meet its close. */
    IDLE_MAX_S = 15,
};

/* ------------------------------------------------------------------------ settings */

/* Copies a path. curl would tell of a missing file only with the first request. */
static enum hf_status option_file(char **out, const char *path, const char *what,
                                  struct hf_error *err)
{
    if (path == NULL || path[0] == '\0')
        return HF_OK;
    if (access(path, R_OK) != 0)
        return hf_error_set(err, HF_INVALID, "the %s '%.200s' cannot be read", what, path);
    *out = hf_strdup(path);
    return *out != NULL ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "no memory");
}

static bool option_pem(struct hf_buf *buf, struct hf_bytes pem)
{
    hf_buf_init(buf, pem.size);
    return pem.size == 0 || hf_buf_append(buf, pem.data, pem.size);
}

enum hf_status hf_http_settings_take(struct hf_http_settings *settings,
                                     const struct hf_http_client_options *options,
                                     struct hf_error *err)
{
    enum hf_status status = option_file(&settings->ca_file, options->ca_file, "CA file", err);

    if (status == HF_OK)
        status = option_file(&settings->cert_file, options->cert_file, "certificate", err);
    if (status == HF_OK)
        status = option_file(&settings->key_file, options->key_file, "key", err);
    if (status != HF_OK)
        return status;
    settings->may_connect = options->may_connect;
    settings->is_insecure = options->is_insecure;
    if (options->tls_name != NULL)
        snprintf(settings->tls_name, sizeof settings->tls_name,
                 strchr(options->tls_name, ':') != NULL ? "[%s]" : "%s", options->tls_name);
    if (options->proxy != NULL)
        settings->proxy = hf_strdup(options->proxy);
    if ((options->proxy != NULL && settings->proxy == NULL) ||
        !option_pem(&settings->ca_pem, options->ca_pem) ||
        !option_pem(&settings->cert_pem, options->cert_pem) ||
        !option_pem(&settings->key_pem, options->key_pem))
        return hf_error_set(err, HF_NO_MEMORY, "no memory");
    return HF_OK;
}

void hf_http_settings_release(struct hf_http_settings *settings)
{
    hf_buf_release(&settings->ca_pem);
    hf_buf_release(&settings->cert_pem);
    hf_buf_release(&settings->key_pem);
    hf_free(settings->ca_file);
    hf_free(settings->cert_file);
    hf_free(settings->key_file);
    hf_free(settings->proxy);
}

/* ------------------------------------------------------------------- what is sent */

/* Blanks and control characters would let a URL add headers to the request. */
static bool url_is_valid(const char *url)
{
    size_t size = strlen(url);

    if (size > HF_HTTP_URL_MAX ||
        (strncmp(url, "http://", 7) != 0 && strncmp(url, "https://", 8) != 0))
        return false;
    for (size_t i = 0; i < size; i++) {
        if ((unsigned char)url[i] <= ' ' || (unsigned char)url[i] >= 0x7f)
            return false;
    }
    return true;
}

static bool token_is_valid(const char *text, size_t size_max)
{
    size_t size = strlen(text);

    return size > 0 && size <= size_max &&
           strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.") ==
               size;
}

/* Host and port for messages, without user and password. */
static void host_of_url(const char *url, char *out, size_t size)
{
    const char *start = strstr(url, "://") + 3;
    size_t n = strcspn(start, "/?#");
    const char *at = memchr(start, '@', n);

    if (at != NULL) {
        n -= (size_t)(at + 1 - start);
        start = at + 1;
    }
    snprintf(out, size, "%.*s", (int)(n < size ? n : size - 1), start);
}

/* An answer may have several headers (100 Continue, a proxy's, 401 before SPNEGO): the last one
 * counts. */
static void fields_clear(struct hf_http_request *request)
{
    for (size_t i = 0; i < request->field_count; i++) {
        request->fields[i].value[0] = '\0';
        request->fields[i].is_cut = false;
    }
}

static enum hf_status transfer_headers(struct hf_transfer *t)
{
    struct hf_http_request *request = t->request;
    struct hf_error *err = &request->error;
    hf_auto_buf struct hf_buf line = HF_BUF(HF_HTTP_HEADERS_OUT_MAX);
    size_t total = 0;

    /* Without this, curl sends "Expect: 100-continue" before a large body, and waits a second
     * where the server does not answer that. */
    t->headers = curl_slist_append(NULL, "Expect:");
    if (t->headers == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "%s %s: no memory", t->method, t->host);
    for (size_t i = 0; i < request->header_count; i++) {
        const struct hf_http_header *header = &request->headers[i];
        if (!token_is_valid(header->name, 256) || strpbrk(header->value, "\r\n") != NULL)
            return hf_error_set(err, HF_INVALID, "%s %s: header %.100s contains invalid characters",
                                t->method, t->host, header->name);
        hf_buf_clear(&line);
        /* "Name;" is how curl is told to send a header without a value. */
        if (header->value[0] == '\0')
            hf_buf_append_format(&line, "%s;", header->name);
        else
            hf_buf_append_format(&line, "%s: %s", header->name, header->value);
        hf_buf_append_u8(&line, 0);
        total += line.size;
        if (line.failed == HF_TOO_LARGE || total > HF_HTTP_HEADERS_OUT_MAX)
            return hf_error_set(err, HF_INVALID, "%s %s: too many headers", t->method, t->host);
        struct curl_slist *longer =
            line.failed != HF_OK ? NULL : curl_slist_append(t->headers, (char *)line.data);
        if (longer == NULL)
            return hf_error_set(err, HF_NO_MEMORY, "%s %s: no memory", t->method, t->host);
        t->headers = longer;
    }
    return HF_OK;
}

/* curl takes the TLS name from the URL. The URL therefore gets that name, while the connection and
 * the Host header keep the real host. */
static bool tls_name_apply(struct hf_transfer *t)
{
    const char *authority = t->request->url + strlen("https://");
    size_t host_size = t->host[0] == '[' ? strcspn(t->host, "]") + 1 : strcspn(t->host, ":");
    const char *port = t->host + strnlen(t->host, host_size);
    size_t size = strlen(t->url) + sizeof t->settings->tls_name;
    char text[HF_TRANSFER_HOST_SIZE + 8];

    hf_free(t->url);
    t->url = hf_malloc(size);
    if (t->url == NULL)
        return false;
    snprintf(t->url, size, "https://%s%s%s", t->settings->tls_name, port,
             authority + strcspn(authority, "/?#"));
    snprintf(text, sizeof text, "::%.*s:", (int)host_size, t->host);
    t->connect_to = curl_slist_append(NULL, text);
    snprintf(text, sizeof text, "Host: %s", t->host);
    return t->connect_to != NULL && curl_slist_append(t->headers, text) != NULL;
}

enum hf_status hf_transfer_new(struct hf_http_request *request,
                               const struct hf_http_settings *settings)
{
    struct hf_error *err = &request->error;

    fields_clear(request);
    if (!token_is_valid(request->method, HF_TRANSFER_METHOD_MAX) || !url_is_valid(request->url))
        return hf_error_set(err, HF_INVALID, "invalid method or URL: %.16s %.100s", request->method,
                            request->url);
    struct hf_transfer *t = hf_calloc(1, sizeof *t);
    if (t == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for a request");
    t->settings = settings;
    t->request = request;
    request->impl = t;
    snprintf(t->method, sizeof t->method, "%s", request->method);
    host_of_url(request->url, t->host, sizeof t->host);
    hf_buf_init(&t->line, request->line_max != 0 ? request->line_max : LINE_MAX_DEFAULT);
    t->url = hf_strdup(request->url);
    if (t->url == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "%s %s: no memory", t->method, t->host);
    enum hf_status status = transfer_headers(t);
    if (status == HF_OK && settings->tls_name[0] != '\0' && strncmp(t->url, "https://", 8) == 0 &&
        !tls_name_apply(t))
        return hf_error_set(err, HF_NO_MEMORY, "%s %s: no memory", t->method, t->host);
    return status;
}

void hf_transfer_free(struct hf_transfer *t)
{
    if (t == NULL)
        return;
    curl_slist_free_all(t->headers);
    curl_slist_free_all(t->connect_to);
    hf_buf_release(&t->line);
    hf_free(t->url);
    hf_free(t);
}

/* ------------------------------------------------------------- curl asks and tells */

void hf_transfer_fail(struct hf_transfer *t, enum hf_status status, enum hf_http_cause cause,
                      const char *text)
{
    if (t->request->error.status != HF_OK)
        return;
    t->request->cause = cause;
    hf_error_set(&t->request->error, status, "%s %s: %s", t->method, t->host, text);
}

/* curl asks for a socket once the name is resolved, so a name cannot hide an address that may
 * not be called. */
static curl_socket_t transfer_open_socket_cb(void *arg, curlsocktype purpose,
                                             struct curl_sockaddr *address)
{
    struct hf_transfer *t = arg;

    (void)purpose;
    t->is_barred = !t->settings->may_connect(&address->addr);
    if (t->is_barred)
        return CURL_SOCKET_BAD;
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

/* Connected, and about to send. If an earlier sending got no answer, this is curl's own retry
 * after the connection died, and the server may have carried the request out already: refused,
 * unless the caller allows it. */
static int transfer_before_sending_cb(void *arg, char *primary_ip, char *local_ip, int primary_port,
                                      int local_port)
{
    struct hf_transfer *t = arg;
    long request_bytes = 0;

    (void)primary_ip;
    (void)local_ip;
    (void)primary_port;
    (void)local_port;
    curl_easy_getinfo(t->easy, CURLINFO_REQUEST_SIZE, &request_bytes);
    if (t->sendings > 0 && !t->heard && request_bytes > 0 && !t->request->may_resend) {
        t->resend_refused = true;
        return CURL_PREREQFUNC_ABORT;
    }
    t->sendings++;
    t->heard = false;
    t->moved_ms = hf_clock_now_ms();
    return CURL_PREREQFUNC_OK;
}

/* curl wants the next part of the request's body. */
static size_t transfer_read_cb(char *out, size_t one, size_t size, void *arg)
{
    struct hf_transfer *t = arg;
    struct hf_http_request *request = t->request;
    size_t n;

    size *= one;
    t->moved_ms = hf_clock_now_ms();
    if (request->pull == NULL) {
        size_t left = request->body.size - t->body_at;
        n = left < size ? left : size;
        if (n > 0)
            memcpy(out, request->body.data + t->body_at, n);
        t->body_at += n;
        request->sent_bytes = t->body_at;
        return n;
    }
    if (t->out_is_done)
        return 0;
    n = request->pull(request, (uint8_t *)out, size);
    if (n == HF_HTTP_PULL_WAIT) {
        t->is_waiting = true;
        return CURL_READFUNC_PAUSE;
    }
    if (n == HF_HTTP_PULL_ABORT) {
        hf_transfer_fail(t, HF_CANCELED, HF_HTTP_CAUSE_LOCAL,
                         "the source of the request body aborted the transfer");
        return CURL_READFUNC_ABORT;
    }
    hf_assert(n <= size);
    t->out_is_done = n == 0;
    request->sent_bytes += n;
    return n;
}

/* For a second sending, where that is allowed: back to the start of the body. Pieces of `pull`
 * cannot be had again. */
static int transfer_seek_cb(void *arg, curl_off_t offset, int origin)
{
    struct hf_transfer *t = arg;

    if (t->request->pull != NULL || origin != SEEK_SET || offset < 0 ||
        (uint64_t)offset > t->request->body.size)
        return CURL_SEEKFUNC_FAIL;
    t->body_at = (size_t)offset;
    return CURL_SEEKFUNC_OK;
}

/* "Name: value" of the response, for the fields that the caller wants. */
static void fields_take(struct hf_http_request *request, const char *line, size_t size)
{
    const char *colon = memchr(line, ':', size);
    const char *end = line + size;

    if (colon == NULL)
        return;
    const char *value = colon + 1;
    while (value < end && (*value == ' ' || *value == '\t'))
        value++;
    while (end > value && (end[-1] == ' ' || end[-1] == '\t'))
        end--;
    for (size_t i = 0; i < request->field_count; i++) {
        struct hf_http_field *field = &request->fields[i];
        size_t name_size = strlen(field->name);
        if (name_size != (size_t)(colon - line) || strncasecmp(field->name, line, name_size) != 0)
            continue;
        size_t n = (size_t)(end - value);
        field->is_cut = n >= field->value_size;
        if (field->is_cut)
            n = field->value_size - 1;
        memcpy(field->value, value, n);
        field->value[n] = '\0';
    }
}

/* MinIO closes the connection after it has rejected a request with a body, and does not announce that.
 * The next write on that connection would have an unknown outcome. */
static void connection_check(const struct hf_transfer *t, const char *line, size_t size)
{
    static const char minio[] = "Server: MinIO";

    if (t->request->code >= 400 && t->request->body.size > 0 && size >= sizeof minio - 1 &&
        strncasecmp(line, minio, sizeof minio - 1) == 0)
        curl_easy_setopt(t->easy, CURLOPT_FORBID_REUSE, 1L);
}

/* One line of the response's header, with its line end. Returning 0 ends the transfer. */
static size_t transfer_header_cb(char *line, size_t one, size_t size, void *arg)
{
    struct hf_transfer *t = arg;
    struct hf_http_request *request = t->request;
    size_t text_size;

    size *= one;
    t->heard = true;
    t->moved_ms = hf_clock_now_ms();
    t->header_bytes += size;
    if (t->header_bytes > HF_HTTP_HEADERS_IN_MAX) {
        hf_transfer_fail(t, HF_TOO_LARGE, HF_HTTP_CAUSE_PROTOCOL, "the header is too long");
        return 0;
    }
    for (text_size = size; text_size > 0; text_size--) {
        if (line[text_size - 1] != '\r' && line[text_size - 1] != '\n')
            break;
    }
    if (text_size > 5 && memcmp(line, "HTTP/", 5) == 0) {
        long code = 0;
        curl_easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &code);
        request->code = (int)code;
        fields_clear(request);
    } else if (text_size > 0) {
        fields_take(request, line, text_size);
        connection_check(t, line, text_size);
    } else if (request->code >= 200) {
        t->head_is_whole = true;
        if (request->on_head != NULL)
            request->on_head(request);
    }
    return size;
}

/* Splits the body at its line feeds. Lines that lie within one piece are not copied. False ends
 * the transfer. */
static bool transfer_take_lines(struct hf_transfer *t, const uint8_t *data, size_t size)
{
    struct hf_http_request *request = t->request;
    const uint8_t *feed;

    while (size > 0 && (feed = memchr(data, '\n', size)) != NULL) {
        size_t n = (size_t)(feed - data);
        struct hf_bytes line = {data, n};
        if (t->line.size > 0) {
            if (!hf_buf_append(&t->line, data, n))
                break;
            line = hf_buf_bytes(&t->line);
        } else if (n > t->line.limit) {
            t->line.failed = HF_TOO_LARGE;
            break;
        }
        if (!request->on_line(request, line))
            hf_transfer_fail(t, HF_CANCELED, HF_HTTP_CAUSE_LOCAL, "canceled by the reader");
        if (request->error.status != HF_OK) /* on_line may have canceled the request */
            return false;
        hf_buf_clear(&t->line);
        data += n + 1;
        size -= n + 1;
    }
    if (t->line.failed != HF_OK || !hf_buf_append(&t->line, data, size)) {
        hf_transfer_fail(t, t->line.failed, HF_HTTP_CAUSE_PROTOCOL, "a line is too long");
        return false;
    }
    return true;
}

/* Where a piece of the body goes: see `response` in the header file. False ends the transfer. */
static bool transfer_take(struct hf_transfer *t, const uint8_t *data, size_t size)
{
    struct hf_http_request *request = t->request;
    struct hf_buf *buf = &request->response;
    bool is_good = request->code >= 200 && request->code < 300;

    if (is_good && request->on_line != NULL)
        return transfer_take_lines(t, data, size);
    if (is_good) {
        if (hf_buf_append(buf, data, size))
            return true;
        hf_transfer_fail(t, buf->failed, HF_HTTP_CAUSE_PROTOCOL,
                         buf->failed == HF_NO_MEMORY ? "no memory for the response"
                                                     : "the response is too long");
        return false;
    }
    /* The body of an error is kept as far as it fits: the code matters more than the text. */
    size_t room = buf->limit - buf->size;
    if (size > room) {
        size = room;
        request->response_is_cut = true;
    }
    if (!hf_buf_append(buf, data, size)) {
        buf->failed = HF_OK;
        request->response_is_cut = true;
    }
    return true;
}

/* Returning another number than `size` ends the transfer. */
static size_t transfer_write_cb(char *data, size_t one, size_t size, void *arg)
{
    struct hf_transfer *t = arg;

    hf_background_give_way();
    size *= one;
    t->heard = true;
    t->moved_ms = hf_clock_now_ms();
    t->request->got_bytes += size;
    if (t->request->error.status != HF_OK || !transfer_take(t, (const uint8_t *)data, size))
        return size + 1;
    return size;
}

/* ------------------------------------------------------------------ curl's options */

static void easy_set_blob(CURL *easy, CURLoption option, const struct hf_buf *buf)
{
    struct curl_blob blob = {buf->data, buf->size, CURL_BLOB_NOCOPY};

    if (buf->size > 0)
        curl_easy_setopt(easy, option, &blob);
}

/* Which servers are trusted, and which certificate this client shows. */
static void easy_set_trust(CURL *easy, const struct hf_http_settings *settings)
{
    curl_easy_setopt(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    hf_system_ca_select(easy);
    if (settings->is_insecure) {
        curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L);
    }
    if (settings->ca_pem.size > 0)
        easy_set_blob(easy, CURLOPT_CAINFO_BLOB, &settings->ca_pem);
    else if (settings->ca_file != NULL)
        curl_easy_setopt(easy, CURLOPT_CAINFO, settings->ca_file);
    /* With a list of its own, the client does not trust the system's certificates as well. */
    if (settings->ca_pem.size > 0 || settings->ca_file != NULL)
        curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
    if (settings->cert_pem.size > 0)
        easy_set_blob(easy, CURLOPT_SSLCERT_BLOB, &settings->cert_pem);
    else if (settings->cert_file != NULL)
        curl_easy_setopt(easy, CURLOPT_SSLCERT, settings->cert_file);
    if (settings->key_pem.size > 0)
        easy_set_blob(easy, CURLOPT_SSLKEY_BLOB, &settings->key_pem);
    else if (settings->key_file != NULL)
        curl_easy_setopt(easy, CURLOPT_SSLKEY, settings->key_file);
}

/* UPLOAD and HTTPGET tell curl whether there is a body, and imply a method of their own.
 * CUSTOMREQUEST after them sets the request's. */
static void easy_set_body(CURL *easy, struct hf_transfer *t)
{
    struct hf_http_request *request = t->request;
    bool has_body = request->pull != NULL || request->body.size > 0 ||
                    strcmp(t->method, "PUT") == 0 || strcmp(t->method, "POST") == 0;

    curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, t->method);
    if (strcmp(t->method, "HEAD") == 0) {
        curl_easy_setopt(easy, CURLOPT_NOBODY, 1L);
        return;
    }
    if (!has_body) {
        curl_easy_setopt(easy, CURLOPT_HTTPGET, 1L);
        curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, t->method);
        return;
    }
    curl_easy_setopt(easy, CURLOPT_UPLOAD, 1L);
    curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, t->method);
    curl_easy_setopt(easy, CURLOPT_READFUNCTION, transfer_read_cb);
    curl_easy_setopt(easy, CURLOPT_READDATA, t);
    curl_easy_setopt(easy, CURLOPT_SEEKFUNCTION, transfer_seek_cb);
    curl_easy_setopt(easy, CURLOPT_SEEKDATA, t);
    if (request->pull == NULL)
        curl_easy_setopt(easy, CURLOPT_INFILESIZE_LARGE, (curl_off_t)request->body.size);
    if (request->pull != NULL || request->body.size > UPLOAD_BUFFER / 2)
        curl_easy_setopt(easy, CURLOPT_UPLOAD_BUFFERSIZE, (long)UPLOAD_BUFFER);
}

void hf_transfer_prepare(struct hf_transfer *t, CURL *easy)
{
    const struct hf_http_settings *settings = t->settings;
    struct hf_http_request *request = t->request;
    uint64_t connect_ms = request->connect_ms != 0 ? request->connect_ms : CONNECT_MS_DEFAULT;

    t->easy = easy;
    curl_easy_reset(easy);
    curl_easy_setopt(easy, CURLOPT_PRIVATE, t);
    curl_easy_setopt(easy, CURLOPT_URL, t->url);
    curl_easy_setopt(easy, CURLOPT_CONNECT_TO, t->connect_to);
    /* Object stores sign the path: it must arrive as it was signed. */
    curl_easy_setopt(easy, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(easy, CURLOPT_HTTP09_ALLOWED, 0L);
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, t->headers);
    curl_easy_setopt(easy, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    /* Signals would hit the whole process. */
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(easy, CURLOPT_MAXAGE_CONN, (long)IDLE_MAX_S);
    curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, (long)connect_ms);
    curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, t->text);
    curl_easy_setopt(easy, CURLOPT_USERAGENT, "holdfast/" HF_VERSION);
    if (settings->proxy != NULL) {
        curl_easy_setopt(easy, CURLOPT_PROXY, settings->proxy);
        curl_easy_setopt(easy, CURLOPT_NOPROXY,
                         ""); /* one that is named is used, whatever no_proxy says */
    }
    if (request->negotiate) {
        curl_easy_setopt(easy, CURLOPT_HTTPAUTH, (long)CURLAUTH_NEGOTIATE);
        curl_easy_setopt(easy, CURLOPT_USERPWD, ":");
    }
    if (settings->may_connect != NULL) {
        curl_easy_setopt(easy, CURLOPT_OPENSOCKETFUNCTION, transfer_open_socket_cb);
        curl_easy_setopt(easy, CURLOPT_OPENSOCKETDATA, t);
    }
    curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, transfer_before_sending_cb);
    curl_easy_setopt(easy, CURLOPT_PREREQDATA, t);
    curl_easy_setopt(easy, CURLOPT_HEADERFUNCTION, transfer_header_cb);
    curl_easy_setopt(easy, CURLOPT_HEADERDATA, t);
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, transfer_write_cb);
    curl_easy_setopt(easy, CURLOPT_WRITEDATA, t);
    easy_set_trust(easy, settings);
    easy_set_body(easy, t);
}

/* ------------------------------------------------------------------- how it ended */

struct verdict {
    enum hf_status status;
    enum hf_http_cause cause;
};

/* curl's result as a status and a cause. `is_connected`: the same code can mean a wrong address
 * or a broken connection. */
static struct verdict verdict_of(CURLcode code, bool is_connected)
{
    switch (code) {
    case CURLE_OK:
        return (struct verdict){HF_OK, HF_HTTP_CAUSE_NONE};
    case CURLE_UNSUPPORTED_PROTOCOL:
        if (is_connected) /* the server does not speak HTTP */
            return (struct verdict){HF_UNAVAILABLE, HF_HTTP_CAUSE_PROTOCOL};
        return (struct verdict){HF_INVALID, HF_HTTP_CAUSE_URL};
    case CURLE_URL_MALFORMAT:
        return (struct verdict){HF_INVALID, HF_HTTP_CAUSE_URL};
    case CURLE_COULDNT_RESOLVE_PROXY:
    case CURLE_COULDNT_RESOLVE_HOST:
        return (struct verdict){HF_UNAVAILABLE, HF_HTTP_CAUSE_RESOLVE};
    case CURLE_COULDNT_CONNECT:
    case CURLE_PROXY:
    case CURLE_INTERFACE_FAILED:
        return (struct verdict){HF_UNAVAILABLE, HF_HTTP_CAUSE_CONNECT};
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_ISSUER_ERROR:
    case CURLE_SSL_INVALIDCERTSTATUS:
        return (struct verdict){HF_UNAVAILABLE, HF_HTTP_CAUSE_TRUST};
    case CURLE_SSL_CONNECT_ERROR:
    case CURLE_SSL_CERTPROBLEM:
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_SSL_CIPHER:
    case CURLE_SSL_CLIENTCERT:
        return (struct verdict){HF_UNAVAILABLE, HF_HTTP_CAUSE_TLS};
    case CURLE_OPERATION_TIMEDOUT:
        return (struct verdict){HF_TIMEOUT, HF_HTTP_CAUSE_TIME};
    case CURLE_OUT_OF_MEMORY:
        return (struct verdict){HF_NO_MEMORY, HF_HTTP_CAUSE_LOCAL};
    case CURLE_SEND_ERROR:
    case CURLE_RECV_ERROR:
        if (!is_connected)
            return (struct verdict){HF_UNAVAILABLE, HF_HTTP_CAUSE_CONNECT};
        return (struct verdict){HF_UNAVAILABLE, HF_HTTP_CAUSE_CUT};
    case CURLE_GOT_NOTHING:
    case CURLE_PARTIAL_FILE:
    case CURLE_SEND_FAIL_REWIND:
        return (struct verdict){HF_UNAVAILABLE, HF_HTTP_CAUSE_CUT};
    default:
        return (struct verdict){HF_UNAVAILABLE, HF_HTTP_CAUSE_PROTOCOL};
    }
}

void hf_transfer_judge(struct hf_transfer *t, CURLcode code)
{
    struct hf_http_request *request = t->request;
    struct verdict verdict = verdict_of(code, t->sendings > 0);
    long os_error = 0;
    const char *text = t->text[0] != '\0' ? t->text : curl_easy_strerror(code);

    if (code == CURLE_OK && t->head_is_whole && t->line.size > 0 &&
        request->error.status == HF_OK && !request->on_line(request, hf_buf_bytes(&t->line)))
        hf_transfer_fail(t, HF_CANCELED, HF_HTTP_CAUSE_LOCAL, "canceled by the reader");
    if (request->error.status != HF_OK) /* a callback has set the text as well */
        return;
    if (code == CURLE_OK && !t->head_is_whole) {
        /* curl accepts a header that breaks off in the middle of a line as a whole answer. */
        verdict = (struct verdict){HF_UNAVAILABLE, HF_HTTP_CAUSE_CUT};
        text = "the connection was closed in the middle of the response header";
    }
    if (t->resend_refused) {
        verdict = (struct verdict){HF_UNAVAILABLE, HF_HTTP_CAUSE_CUT};
        text = "the connection was closed before a response arrived; the request was not resent";
    }
    /* curl quotes the URL with its password, and has no result code for this failure. */
    if (strstr(text, "Unsupported proxy") == text) {
        verdict = (struct verdict){HF_INVALID, HF_HTTP_CAUSE_LOCAL};
        text = "the proxy URL is malformed, or its scheme is not http, https or socks5";
    }
    if (verdict.cause == HF_HTTP_CAUSE_CONNECT && t->is_barred) {
        text = "connections to this address are not allowed";
    } else if (verdict.cause == HF_HTTP_CAUSE_CONNECT) {
        curl_easy_getinfo(t->easy, CURLINFO_OS_ERRNO, &os_error);
        if (os_error != 0)
            text = uv_strerror((int)-os_error);
    }
    if (verdict.status != HF_OK)
        hf_error_set(&request->error, verdict.status, "%s %s: %s%s", t->method, t->host,
                     verdict.cause == HF_HTTP_CAUSE_CONNECT && os_error != 0 ? "connect: " : "",
                     text);
    request->cause = verdict.cause;
}
