/* Kubernetes calls for code that waits. Each call starts an HTTP request on the client's own
 * loop and runs that loop until the answer is there.
 *
 * hf_kube_call repeats a failed call within its time (call_ms), with growing pauses, but only
 * when a second one does no harm: reads, calls that the caller marked, and calls that the API
 * server did not carry out. A 401 is repeated once, with new credentials.
 *
 * hf_kube_list reads a list in pages. Three answers change its course:
 *
 *    too large          the same page again with an eighth of the objects; later pages grow again
 *    410 Gone           the list is too old to go on: from the start, RESTARTS_MAX times at most
 *    any other failure  ends the list */
#include "backends/kubernetes/kubernetes_client.h"

#include "backends/common/json_buf.h"
#include "backends/kubernetes/kubernetes_files.h"
#include "base/memory.h"
#include "base/text.h"
#include "loop/clock.h"
#include "loop/wait.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    CALL_MS = 30 * 1000, /* for a call with all its tries */
    TRY_MS = 15 * 1000,  /* for one try: a server that hangs leaves time for another one */
    PAUSE_MS_MIN = 100,
    PAUSE_MS_MAX = 3000,
    PATH_MAX_SIZE = 2048, /* of a call, encoded */
    URL_MAX_SIZE = HF_KUBE_SERVER_MAX + 2 * PATH_MAX_SIZE,
    TOKEN_MAX = PATH_MAX_SIZE, /* of `continue`, encoded */
    RESTARTS_MAX = 5,          /* a list that is too old each time would never end */
};

struct hf_kube_client {
    struct hf_kube_files *files; /* not NULL: they answer, and `server` alone is used below */
    uv_loop_t loop;
    struct hf_kube_access access;
    struct hf_http_client *http;
    /* access.certificates when http was opened; http is replaced when it has changed */
    unsigned certificates;
    uint64_t call_ms;
    uint64_t requests;
    bool is_done; /* ends hf_loop_run_until */
    /* The call under way, and the answer to its last try. */
    struct hf_http_request request;
    enum hf_status status;
    char url[URL_MAX_SIZE];
    char retry_after[16];
    struct hf_buf body;
};

/* ------------------------------------------------------------------------ open, close */

/* Without a call under way, nothing but what closes keeps the loop running. */
static void http_close(struct hf_kube_client *client)
{
    if (client->http != NULL)
        hf_http_client_close(client->http, NULL, NULL);
    uv_run(&client->loop, UV_RUN_DEFAULT);
}

/* Opens an HTTP client with the present certificate, in place of the old one, which stays when
 * this fails. */
static enum hf_status http_open(struct hf_kube_client *client, struct hf_error *err)
{
    const struct hf_http_client_options options = hf_kube_access_client(&client->access);
    struct hf_http_client *http;
    enum hf_status status = hf_http_client_new(&http, &client->loop, &options, err);

    client->certificates = client->access.certificates;
    if (status != HF_OK)
        return status;
    http_close(client);
    client->http = http;
    return HF_OK;
}

void hf_kube_client_close(struct hf_kube_client *client)
{
    if (client == NULL || client->files != NULL) {
        hf_free(client);
        return;
    }
    http_close(client);
    uv_loop_close(&client->loop);
    hf_kube_access_release(&client->access);
    hf_free(client);
}

enum hf_status hf_kube_client_open(struct hf_kube_client **out_client,
                                   const struct hf_kube_client_options *options,
                                   struct hf_error *err)
{
    struct hf_kube_client *client = hf_calloc(1, sizeof *client);

    if (client == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for a client");
    if (options->files != NULL) {
        client->files = options->files;
        snprintf(client->access.server, sizeof client->access.server, "files");
        *out_client = client;
        return HF_OK;
    }
    client->call_ms = options->call_ms != 0 ? options->call_ms : CALL_MS;
    if (uv_loop_init(&client->loop) != 0) {
        hf_free(client);
        return hf_error_set(err, HF_NO_MEMORY, "cannot create an event loop");
    }
    const struct hf_kube_lookup lookup = {.kubeconfig = options->kubeconfig,
                                          .context = options->context,
                                          .prefers_pod = options->prefers_pod};
    enum hf_status status = hf_kube_access_find(&client->access, &lookup, err);
    if (status == HF_OK)
        status = http_open(client, err);
    if (status == HF_OK)
        *out_client = client;
    else
        hf_kube_client_close(client);
    return status;
}

const char *hf_kube_client_server(const struct hf_kube_client *client)
{
    return client->access.server;
}

const char *hf_kube_client_namespace(const struct hf_kube_client *client)
{
    return client->access.lease_namespace;
}

enum hf_status hf_kube_client_prove(const struct hf_kube_client *client, const char *resource,
                                    const char *namespace_, struct hf_error *err)
{
    return client->files == NULL ? HF_OK
                                 : hf_kube_files_prove(client->files, resource, namespace_, err);
}

uint64_t hf_kube_client_requests(const struct hf_kube_client *client)
{
    return client->requests;
}

/* ----------------------------------------------------------------------------- calls */

static void attempt_cb(struct hf_http_request *request, enum hf_status status)
{
    struct hf_kube_client *client = request->arg;

    client->status = status;
    client->is_done = true;
}

/* Makes one try, whose answer lies in client->request. headers and fields live on this stack, so
 * their pointers are cleared at the end. */
static enum hf_status attempt_run(struct hf_kube_client *client, struct hf_kube_call *call,
                                  uint64_t left_ms)
{
    struct hf_http_header headers[HF_KUBE_HEADERS_MAX];
    struct hf_http_field fields[] = {
        {"retry-after", client->retry_after, sizeof client->retry_after, false},
        {"date", call->date, sizeof call->date, false},
    };
    struct hf_http_request *http = &client->request;

    *http = (struct hf_http_request){
        .arg = client,
        .method = call->method,
        .url = client->url,
        .headers = headers,
        .header_count =
            hf_kube_access_headers(&client->access, hf_text_or(call->accept, "application/json"),
                                   client->body.size > 0, headers),
        .body = hf_buf_bytes(&client->body),
        .may_resend = strcmp(call->method, "GET") == 0 || call->may_repeat,
        .total_ms = left_ms < TRY_MS ? left_ms : TRY_MS,
        .fields = fields,
        .field_count = HF_COUNT_OF(fields),
    };
    hf_buf_init(&http->response, HF_KUBE_ANSWER_BYTES_MAX);
    client->is_done = false;
    client->requests++;
    hf_http_start(client->http, http, attempt_cb);
    hf_loop_run_until(&client->loop, &client->is_done);
    http->headers = NULL;
    http->fields = NULL;
    return client->status;
}

/* The status for an answer that is not 2xx, whose body is a Status object (meta/v1). 409 has two
 * meanings, which only the reason tells apart. */
static enum hf_status call_refused(const struct hf_kube_client *client,
                                   const struct hf_kube_call *call, struct hf_error *err)
{
    const struct hf_buf *text = &client->request.response;
    json_auto_t *body = json_loadb((const char *)text->data, text->size, 0, NULL);
    const char *reason = hf_json_text(body, "reason");
    int code = client->request.code;
    enum hf_status status = HF_INVALID;

    if (code == 401 || code == 403)
        status = HF_FORBIDDEN;
    else if (code == 404)
        status = HF_NOT_FOUND;
    else if (code == 409)
        status = strcmp(reason, "AlreadyExists") == 0 ? HF_EXISTS : HF_CONFLICT;
    else if (code == 410)
        status = HF_GONE;
    else if (code == 413)
        status = HF_TOO_LARGE;
    else if (code == 429 || code >= 500)
        status = HF_UNAVAILABLE;
    hf_error_set(err, status, "%s %.*s: %d %.300s", call->method, (int)strcspn(call->path, "?"),
                 call->path, code, hf_text_or(hf_json_text(body, "message"), reason));
    return status;
}

/* Parses a 2xx answer. Anything but a JSON object comes from something else than an API server. */
static enum hf_status call_accepted(const struct hf_kube_client *client, struct hf_kube_call *call,
                                    struct hf_error *err)
{
    const struct hf_buf *text = &client->request.response;
    json_error_t where;

    call->answer = json_loadb((const char *)text->data, text->size,
                              call->allows_nul ? JSON_ALLOW_NUL : 0, &where);
    if (json_is_object(call->answer))
        return HF_OK;
    json_decref(call->answer);
    call->answer = NULL;
    return hf_error_set(err, HF_CORRUPT, "%s %.*s: the response is not a JSON object: %s",
                        call->method, (int)strcspn(call->path, "?"), call->path, where.text);
}

/* The status of one try. A change whose answer was lost is HF_UNKNOWN: it may have been carried
 * out. */
static enum hf_status call_outcome(const struct hf_kube_client *client, enum hf_status status,
                                   struct hf_kube_call *call, struct hf_error *err)
{
    const struct hf_http_request *http = &client->request;

    call->code = http->code;
    if (status == HF_OK)
        return http->code >= 200 && http->code < 300 ? call_accepted(client, call, err)
                                                     : call_refused(client, call, err);
    hf_error_set(err, status, "%s %.*s: %s", call->method, (int)strcspn(call->path, "?"),
                 call->path, http->error.text);
    if (!http->may_resend && http->may_have_arrived)
        return hf_error_wrap(err, HF_UNKNOWN, "the request may have been applied");
    return status;
}

/* A second try is safe for calls that may be repeated. For others only after a 429 or when the
 * request never arrived: nothing was done then. After a 500 it may have been. */
static bool may_try_again(const struct hf_kube_client *client, enum hf_status status)
{
    return (status == HF_UNAVAILABLE || status == HF_TIMEOUT) &&
           client->request.cause != HF_HTTP_CAUSE_TRUST &&
           (client->request.may_resend || client->request.code == 429 ||
            !client->request.may_have_arrived);
}

/* Milliseconds before the next try: twice the last pause, or what Retry-After of a 429 asks for,
 * in both cases PAUSE_MS_MAX at most. */
static uint64_t pause_of(const struct hf_kube_client *client, unsigned tries)
{
    uint64_t ms = (uint64_t)PAUSE_MS_MIN << (tries < 5 ? tries : 5);
    long said_s = client->request.code == 429 ? strtol(client->retry_after, NULL, 10) : 0;

    if (said_s > 0 && said_s < 60)
        ms = (uint64_t)said_s * 1000;
    return ms < PAUSE_MS_MAX ? ms : PAUSE_MS_MAX;
}

/* Names the source of the credentials after a 401. The API server's answer cannot, and a user
 * has to know which file or program to mend. */
static enum hf_status unknown_user(const struct hf_kube_client *client, enum hf_status status,
                                   struct hf_error *err)
{
    const char *source = hf_kube_access_source(&client->access);

    return source[0] == '\0'
               ? status
               : hf_error_wrap(err, status, "the API server rejected the credentials from %.200s",
                               source);
}

/* Renews the credentials. True: they have changed. A program that gives them may have to talk to
 * a person, so the time that it takes is added to that of the call. */
static bool credentials_refresh(struct hf_kube_client *client, bool is_refused, uint64_t *end_ms)
{
    uint64_t began_ms = hf_clock_now_ms();
    bool is_new = hf_kube_access_refresh(&client->access, is_refused, began_ms, NULL);

    *end_ms += hf_clock_now_ms() - began_ms;
    return client->certificates == client->access.certificates ? is_new
                                                               : http_open(client, NULL) == HF_OK;
}

/* Tries until there is an answer, no further try is safe, or the time is over. */
static enum hf_status call_run(struct hf_kube_client *client, struct hf_kube_call *call,
                               struct hf_error *err)
{
    uint64_t end_ms = hf_clock_now_ms() + client->call_ms;
    bool asked_again = false;

    for (unsigned tries = 0;; tries++) {
        credentials_refresh(client, false, &end_ms);
        uint64_t now_ms = hf_clock_now_ms();
        /* 0 would mean no limit. */
        enum hf_status status = attempt_run(client, call, now_ms < end_ms ? end_ms - now_ms : 1);
        status = call_outcome(client, status, call, err);
        bool again = may_try_again(client, status);
        if (call->code == 401 && !asked_again) {
            asked_again = true;
            again = credentials_refresh(client, true, &end_ms);
        }
        uint64_t pause_ms = call->code == 401 ? 0 : pause_of(client, tries);
        hf_http_request_release(&client->request);
        again = again && hf_clock_now_ms() + pause_ms < end_ms;
        if (again)
            uv_sleep((unsigned)pause_ms);
        /* The pause may have been longer than asked for. */
        if (!again || hf_clock_now_ms() >= end_ms)
            return call->code == 401 ? unknown_user(client, status, err) : status;
    }
}

enum hf_status hf_kube_call(struct hf_kube_client *client, struct hf_kube_call *call,
                            struct hf_error *err)
{
    call->answer = NULL;
    call->code = 0;
    if (client->files != NULL)
        return hf_kube_files_call(client->files, call, err);
    enum hf_status status = HF_OK;
    int n = snprintf(client->url, sizeof client->url, "%s%s", client->access.server, call->path);
    if (n < 0 || (size_t)n >= sizeof client->url)
        status = hf_error_set(err, HF_INVALID, "%.200s…: the path is too long", call->path);
    hf_buf_init(&client->body, HF_KUBE_ANSWER_BYTES_MAX);
    if (status == HF_OK && call->body != NULL &&
        !hf_json_append(&client->body, call->body, JSON_COMPACT))
        status = hf_error_set(err, HF_NO_MEMORY, "no memory for a call");
    if (status == HF_OK)
        status = call_run(client, call, err);
    hf_buf_release(&client->body);
    return status;
}

/* ----------------------------------------------------------------------------- lists */

/* Asks for objects without spec and data (PartialObjectMetadataList); a server that cannot do
 * that sends them whole. */
static const char metadata_type[] =
    "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json";

struct page {
    char path[PATH_MAX_SIZE + TOKEN_MAX];
    char selector[PATH_MAX_SIZE / 2];
    char token[TOKEN_MAX]; /* encoded; "": the first page, or none after this one */
};

/* Reads one page and shows its items to the caller. page->token is that of the next page
 * afterwards. HF_TOO_LARGE and HF_GONE are handled by pages_get. */
static enum hf_status page_get(struct hf_kube_client *client, struct hf_kube_list *list,
                               struct page *page, unsigned limit, struct hf_error *err)
{
    int n = snprintf(page->path, sizeof page->path, "%s?limit=%u%s%s%s%s%s%s", list->path, limit,
                     list->name != NULL ? "&fieldSelector=metadata.name%3D" : "",
                     hf_text_or(list->name, ""), page->selector[0] != '\0' ? "&labelSelector=" : "",
                     page->selector, page->token[0] != '\0' ? "&continue=" : "", page->token);
    if (n < 0 || (size_t)n >= sizeof page->path)
        return hf_error_set(err, HF_INVALID, "%.200s…: the path is too long", list->path);
    struct hf_kube_call call = {
        .method = "GET", .path = page->path, .accept = list->metadata_only ? metadata_type : NULL};
    enum hf_status status = hf_kube_call(client, &call, err);
    list->code = call.code;
    if (status != HF_OK)
        return status;
    json_t *items = json_object_get(call.answer, "items");
    const char *token = hf_json_text(json_object_get(call.answer, "metadata"), "continue");
    json_t *item;
    size_t i;

    page->token[0] = '\0';
    if (!hf_percent_encode(page->token, sizeof page->token, token, HF_UNRESERVED))
        status = hf_error_set(err, HF_CORRUPT, "%s: the continue token is too long (%zu bytes)",
                              list->path, strlen(token));
    /* The API server writes a list without objects as null. */
    if (status == HF_OK && !json_is_array(items) && !json_is_null(items))
        status = hf_error_set(err, HF_CORRUPT, "%s: the response is not a list", list->path);
    json_array_foreach(items, i, item)
    {
        if (status != HF_OK)
            break;
        status = list->visit(list->arg, item);
        if (status != HF_OK)
            hf_error_set(err, status, "%s: %s", list->path, hf_status_text(status));
    }
    json_decref(call.answer);
    return status;
}

static enum hf_status pages_get(struct hf_kube_client *client, struct hf_kube_list *list,
                                struct page *page, struct hf_error *err)
{
    unsigned most = list->page != 0 ? list->page : HF_KUBE_PAGE_DEFAULT;
    unsigned limit = most;
    unsigned restarts = 0;
    bool more = true;

    while (more) {
        enum hf_status status = page_get(client, list, page, limit, err);
        if (status == HF_TOO_LARGE && limit > 1) {
            limit = limit / 8 > 0 ? limit / 8 : 1;
        } else if (status == HF_GONE && restarts < RESTARTS_MAX) {
            restarts++;
            page->token[0] = '\0';
            if (list->restart != NULL)
                list->restart(list->arg);
        } else if (status == HF_TOO_LARGE) {
            return hf_error_wrap(err, status, "not checked (limit HF_KUBE_ANSWER_BYTES_MAX)");
        } else if (status != HF_OK) {
            return status;
        } else {
            more = page->token[0] != '\0';
            limit = limit * 2 < most ? limit * 2 : most;
        }
    }
    return HF_OK;
}

enum hf_status hf_kube_list(struct hf_kube_client *client, struct hf_kube_list *list,
                            struct hf_error *err)
{
    list->code = 0;
    if (client->files != NULL)
        return hf_kube_files_list(client->files, list, err);
    hf_auto_free struct page *page = hf_calloc(1, sizeof *page);
    if (page == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for a list");
    if (!hf_percent_encode(page->selector, sizeof page->selector, hf_text_or(list->selector, ""),
                           HF_UNRESERVED))
        return hf_error_set(err, HF_INVALID, "the label selector is too long");
    return pages_get(client, list, page, err);
}
