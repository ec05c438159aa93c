/* loop/http_transfer.h: one HTTP request as curl carries it out. Only http_client.c includes this
 * header; all other code includes loop/http_client.h.
 *
 * The client decides when a request goes to curl, and watches its time. A transfer knows neither
 * queue nor other requests: it checks and copies what is sent, takes the answer in, and says how
 * the request ended.
 *
 * Order of calls, all on the loop's thread:
 *
 *   hf_transfer_new             when the request is queued, so that its texts may go at once
 *   hf_transfer_prepare         when its turn has come; curl then calls back with data, both ways
 *   hf_transfer_judge           when curl has finished with it; _fail when it was not let
 *   hf_transfer_free            before the caller hears of the end, and may use the request again
 */
#ifndef HF_LOOP_HTTP_TRANSFER_H
#define HF_LOOP_HTTP_TRANSFER_H

#include "loop/http_client.h"

#include <curl/curl.h>

/* Sizes in bytes. */
enum { HF_TRANSFER_METHOD_MAX = 15, HF_TRANSFER_HOST_SIZE = 288 };

/* What all requests of a client share: copies of the fields of struct hf_http_client_options. */
struct hf_http_settings {
    char *ca_file;
    char *cert_file;
    char *key_file;
    char *proxy;
    char tls_name[HF_TRANSFER_HOST_SIZE];
    bool is_insecure;
    bool (*may_connect)(const struct sockaddr *address);
    struct hf_buf ca_pem;
    struct hf_buf cert_pem;
    struct hf_buf key_pem;
};

/* One request while it is under way: everything that the caller does not see. */
struct hf_transfer {
    struct hf_http_request *request;
    const struct hf_http_settings *settings;
    CURL *easy;           /* the client's; NULL while the request waits in the queue */
    curl_socket_t socket; /* the client's: the one that curl last waited for */
    bool has_socket;
    struct curl_slist *headers;
    struct curl_slist *connect_to; /* with a tls_name: the real host */
    char *url;
    char method[HF_TRANSFER_METHOD_MAX + 1];
    char host[HF_TRANSFER_HOST_SIZE];
    /* curl's own message about a failure. */
    char text[CURL_ERROR_SIZE];
    /* For on_line: the beginning of a line whose end has not come yet. */
    struct hf_buf line;
    /* Bytes of `body` that curl has taken. */
    size_t body_at;
    size_t header_bytes;
    uint64_t moved_ms; /* when a byte moved last, in either direction */
    /* How often the request was begun on a connection. */
    unsigned sendings;
    /* The empty line after the header has been read. */
    bool head_is_whole;
    /* The server has answered something since the last sending. If not, curl may send again by
     * itself. */
    bool heard;
    bool resend_refused;
    /* may_connect has refused the address that was tried last. */
    bool is_barred;
    /* `pull` had nothing; curl does not ask again before hf_http_request_resume. */
    bool is_waiting;
    /* The client's: asked for inside a callback of curl's, and done when curl has returned. */
    bool cancel_noted;
    bool resume_noted;
    /* `pull` has returned 0. */
    bool out_is_done;
};

/* HF_INVALID: a file cannot be read. HF_NO_MEMORY. The settings are released after a failure,
 * too. */
HF_MUST_USE enum hf_status hf_http_settings_take(struct hf_http_settings *settings,
                                                 const struct hf_http_client_options *options,
                                                 struct hf_error *err);
void hf_http_settings_release(struct hf_http_settings *settings);

/* Checks and copies method, URL and headers, and sets request->impl to a new transfer. Any failure
 * is in request->error; request->impl may be set nevertheless, and is freed as usual. */
HF_MUST_USE enum hf_status hf_transfer_new(struct hf_http_request *request,
                                           const struct hf_http_settings *settings);
void hf_transfer_free(struct hf_transfer *t); /* NULL is fine */

/* Sets all options of `easy`, which points into the transfer until it is reset. */
void hf_transfer_prepare(struct hf_transfer *t, CURL *easy);

/* Sets why the request fails. The first failure counts: later ones follow from it. A callback of
 * curl's that calls this makes curl stop by what it returns. */
void hf_transfer_fail(struct hf_transfer *t, enum hf_status status, enum hf_http_cause cause,
                      const char *text);

/* curl has finished with the request, well or badly: sets `cause` and `error` of the
 * request. */
void hf_transfer_judge(struct hf_transfer *t, CURLcode code);

#endif
