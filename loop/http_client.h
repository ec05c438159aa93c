/* loop/http_client.h: HTTP requests on the loop, for everything that the daemon calls: object
 * stores, WebHDFS, Kubernetes, Flink's REST interface, webhooks. HTTP/1.1 over libcurl's multi
 * interface; connections are kept and used again, no thread waits.
 *
 * Rules of a request:
 *
 *   - it lives in the caller's memory until `done` has been entered; after that the client does
 *     not touch it;
 *   - `done` runs exactly once, on the loop thread, never within a call of the caller's;
 *   - method, URL, headers and wanted names are copied or consumed before hf_http_start returns;
 *     body, `fields` and what `pull` hands out are borrowed until `done`.
 *
 * HF_OK means that a whole response came, whatever its code. For every other outcome
 * `may_have_arrived` tells whether the server can have got the request (all or part of it) and
 * can have carried it out, or still will. It is false only where not one byte of it was written:
 * resolving, connecting or the TLS handshake failed, or the request never left the queue.
 *
 * Redirects are not followed. Certificates are verified unless `is_insecure` is set. When a kept
 * connection turns out to be dead, the request is not sent a second time, unless `may_resend` says
 * that this does no harm.
 */
#ifndef HF_LOOP_HTTP_CLIENT_H
#define HF_LOOP_HTTP_CLIENT_H

#include "base/bytes.h"
#include "base/error.h"

#include <sys/queue.h>
#include <uv.h>

/* Numbers of requests, and sizes in bytes. */
enum {
    /* See connections_max and queue_max of the options. */
    HF_HTTP_CONNECTIONS_DEFAULT = 32,
    HF_HTTP_CONNECTIONS_MAX = 1024,
    HF_HTTP_QUEUE_DEFAULT = 65536,
    /* Of a request: longer ones end with HF_INVALID. Of an answer's header: HF_TOO_LARGE. */
    HF_HTTP_URL_MAX = 8192,
    HF_HTTP_HEADERS_OUT_MAX = 64 * 1024,
    HF_HTTP_HEADERS_IN_MAX = 64 * 1024,
};

struct hf_http_client;
struct hf_http_request;

/* One client for each service, since all requests of a client share its trust and its
 * connections. Everything is copied. NULL, 0 and empty bytes mean the default. */
struct hf_http_client_options {
    /* Requests that are with servers at a time. An endless answer (a watch) takes one for as
     * long as it lasts. */
    unsigned connections_max;
    /* Requests that may wait for a connection; more end with HF_LIMIT. */
    unsigned queue_max;
    /* PEM file of the certificate authorities to trust; NULL or "": the system's. */
    const char *ca_file;
    /* The same as text; counts more than the file. */
    struct hf_bytes ca_pem;
    /* The name to send in the TLS handshake and to expect in the server's certificate; NULL or "":
     * the host of the URL. no_proxy is compared with this name. */
    const char *tls_name;
    /* Accept any certificate. Only for a kubeconfig's insecure-skip-tls-verify. */
    bool is_insecure;
    /* The client's own certificate and its key, PEM; NULL or "": none is shown. */
    const char *cert_file;
    const char *key_file; /* PEM */
    /* The same as text; count more than the files. */
    struct hf_bytes cert_pem;
    struct hf_bytes key_pem;
    /* URL of a proxy for all hosts; "": none; NULL: what the variables https_proxy, http_proxy
     * and no_proxy say. */
    const char *proxy;
    /* Asked about each resolved address before it is connected to, so a host's name cannot hide
     * a forbidden address. NULL: all are allowed. With a proxy it sees the proxy's address only. */
    bool (*may_connect)(const struct sockaddr *address);
    /* The client's CPU time counts for the loop's budget (loop/background.h). */
    bool is_background;
};

struct hf_http_header {
    const char *name;
    /* Must not contain CR or LF, which could add headers: HF_INVALID. */
    const char *value;
};

/* A header of the response that the caller wants to see. The name is compared without regard to
 * case; of several headers of one name the last counts. */
struct hf_http_field {
    const char *name;
    /* The caller's memory, of value_size bytes. "" when the header was not there. */
    char *value;
    size_t value_size;
    /* The value was longer than value_size - 1 bytes. */
    bool is_cut;
};

/* What stood in the way: lets a caller name the setting that is probably wrong. */
enum hf_http_cause {
    HF_HTTP_CAUSE_NONE,    /* HF_OK */
    HF_HTTP_CAUSE_URL,     /* the URL or a header is not valid */
    HF_HTTP_CAUSE_RESOLVE, /* the host's name has no address */
    HF_HTTP_CAUSE_CONNECT, /* refused, unreachable, or the proxy failed */
    HF_HTTP_CAUSE_TRUST,   /* the server's certificate is not trusted, or of another name */
    HF_HTTP_CAUSE_TLS,     /* the handshake, or the client's own certificate or CA file */
    HF_HTTP_CAUSE_TIME, /* a deadline; `may_have_arrived` and `is_connected` say how far it was */
    HF_HTTP_CAUSE_CUT,  /* the connection ended before the response did */
    HF_HTTP_CAUSE_PROTOCOL, /* what came is not HTTP, or longer than the bounds */
    HF_HTTP_CAUSE_LOCAL,    /* memory, queue, canceled, or the caller's own callback */
};

/* What `pull` may return in the place of a number of bytes. */
#define HF_HTTP_PULL_WAIT \
    ((size_t)-1) /* nothing now; hf_http_request_resume tells when to ask again */
#define HF_HTTP_PULL_ABORT ((size_t)-2) /* ends the request with HF_CANCELED */

typedef void (*hf_http_done_cb)(struct hf_http_request *request, enum hf_status status);

/* Zeroed before its first use; fields that are zero take their default. The caller fills the
 * first three parts and reads the outcome in `done`. A request can be used again after `done`. */
struct hf_http_request {
    /* What to send. `arg` is the caller's own. */
    void *arg;
    const char *method; /* "GET", "PUT", ... */
    /* http or https, percent-encoded already: sent as it is, with "." and ".." in it. */
    const char *url;
    const struct hf_http_header *headers;
    size_t header_count;
    /* Sent as a whole. Borrowed until `done`. */
    struct hf_bytes body;
    /* Or the body in pieces, sent in chunks: fills `out` with up to `size` bytes and returns how
     * many; 0: that was all. Called on the loop thread while the request is under way. Leave
     * `body` empty then. */
    size_t (*pull)(struct hf_http_request *request, uint8_t *out, size_t size);
    /* Carrying the request out twice does no harm: reads, deletes, puts of the same bytes. */
    bool may_resend;
    /* Authenticate by SPNEGO with the Kerberos credentials of the process. */
    bool negotiate;

    /* Time limits; 0: none, except for connect_ms, where it means 10 s. connect_ms: from leaving
     * the queue to a usable connection. */
    uint64_t connect_ms;
    /* From hf_http_start to the end of the response, time in the queue included. */
    uint64_t total_ms;
    /* The longest time in which no byte moves in either direction, once there is a connection.
     * Without total_ms, bytes also count that only the kernel has sent or received so far. */
    uint64_t stall_ms;

    /* What to receive. A body of a 2xx response goes to on_line, else to `response`; that of
     * another response always to `response`, as far as it fits (response_is_cut).
     *
     * The caller initialises `response` with its limit; a longer 2xx body ends the request with
     * HF_TOO_LARGE. A caller that must not fail for want of memory once the request is out
     * reserves the room before. */
    struct hf_buf response;
    struct hf_http_field *fields;
    size_t field_count;
    /* The response's header is complete, and `code` and `fields` are set. Called before any
     * line. May be NULL. */
    void (*on_head)(struct hf_http_request *request);
    /* Each line of the body without its line feed; a last line without one counts as well. A
     * line longer than line_max ends the request with HF_TOO_LARGE, returning false with
     * HF_CANCELED. */
    bool (*on_line)(struct hf_http_request *request, struct hf_bytes line);
    /* Longest line for on_line in bytes; 0: 1 MiB. */
    size_t line_max;

    /* The outcome. `code`: the HTTP status; 0: none came. May be set though the request has
     * failed, when the answer broke off. */
    int code;
    enum hf_http_cause cause;
    /* See the top of this file. */
    bool may_have_arrived;
    /* There was a usable connection: name, address, TLS and credentials of the connection are
     * right. */
    bool is_connected;
    bool response_is_cut; /* the body of an error did not fit into `response` */
    /* Of the bodies, without headers. */
    uint64_t sent_bytes;
    uint64_t got_bytes; /* of the response's body */
    /* Names host and cause when the status is not HF_OK; never the path, which may hold a
     * credential. */
    struct hf_error error;

    /* private */
    hf_http_done_cb done;
    void *impl;
    struct hf_http_client *client;
    TAILQ_ENTRY(hf_http_request) link;
    uint64_t started_ms;
    int state;
};

/* Validates the files that the options name, as hf_http_client_new does. */
HF_MUST_USE enum hf_status hf_http_client_check(const struct hf_http_client_options *options,
                                                struct hf_error *err);
/* HF_INVALID: a certificate or key cannot be read, or a setting is out of bounds. HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_http_client_new(struct hf_http_client **out_client, uv_loop_t *loop,
                                              const struct hf_http_client_options *options,
                                              struct hf_error *err);

/* Queues the request. Never fails by itself: every outcome comes through `done`.
 *
 *    HF_OK           a whole response, see `code`
 *    HF_INVALID      URL, method or header are not valid
 *    HF_LIMIT        the queue is full
 *    HF_UNAVAILABLE  resolving, connecting, TLS, or the connection broke
 *    HF_TIMEOUT      one of the time limits
 *    HF_TOO_LARGE    the response, or a line of it
 *    HF_CANCELED     hf_http_cancel, a callback, or the client's end
 *    HF_NO_MEMORY */
void hf_http_start(struct hf_http_client *client, struct hf_http_request *request,
                   hf_http_done_cb done);

/* Ends a request that is under way with HF_CANCELED; `done` is called in a later turn of the
 * loop. May be called from any callback of the request but `done`. Calling it after `done` is a
 * mistake that ends the process. */
void hf_http_cancel(struct hf_http_request *request);

/* After HF_HTTP_PULL_WAIT: there is something to pull again. Harmless when the request does not
 * wait. */
void hf_http_request_resume(struct hf_http_request *request);

/* Frees the response's memory. Only for requests that are not under way. */
void hf_http_request_release(struct hf_http_request *request);

/* Requests that wait, are under way, or have ended and wait for `done`. */
unsigned hf_http_client_load(const struct hf_http_client *client);

/* Cancels all requests, whose `done` is still called; then calls `closed` once, on the loop, and
 * frees the client. Nothing may be started after this call. */
void hf_http_client_close(struct hf_http_client *client, void (*closed)(void *arg), void *arg);

#endif
