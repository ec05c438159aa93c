/* One operation on a bucket: its tries, its request, and what the answers mean.
 *
 *   hf_object_op_start    lets the protocol prepare the body
 *   hf_object_op_try      waits for the bucket's check and for keys, then sends
 *   op_http_cb            a whole answer goes to op_judge, anything less to op_cut
 *   op_judge              picks the judge of the call, which ends the operation in one of these:
 *     hf_object_op_end        with its outcome
 *     hf_object_op_failed     another try after a pause while there is time, else the end
 *     op_refused              an error that no call has a meaning for: sorts it into the two above
 *
 * `maybe_done` keeps HF_UNAVAILABLE honest: that status promises the journal that nothing was
 * written. Once a try of a write may have been carried out, the operation can end as written, as
 * existing or as unknown, but no longer as "not written".
 */
#include "backends/bucket/object_op.h"

#include "base/log.h"
#include "base/memory.h"
#include "loop/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    CONNECT_MS = 5 * 1000,
    /* For a server that shows signs of life while it copies an object or assembles an upload. */
    WORK_MS = 15 * 60 * 1000,
    ANSWER_MAX = 64 * 1024, /* of errors and short results; reads and lists set their own */
    MESSAGE_MIN = 40,       /* bytes of the server's message that an error always has */
    /* A full batch of removals, with every character of its names escaped. */
    FORM_MAX = 8 * 1024 * 1024,
    /* See op_renew_retries. */
    LONG_TRY_MS = 1000,
    LONG_TRIES_MAX = 8,
};

/* For errors. */
static const char *const call_names[HF_OBJECT_CALLS] = {
    [HF_OBJECT_CREATE] = "create",
    [HF_OBJECT_READ] = "read",
    [HF_OBJECT_SIZE] = "size",
    [HF_OBJECT_LIST] = "list",
    [HF_OBJECT_REMOVE] = "remove",
    [HF_OBJECT_REMOVE_MANY] = "remove-many",
    [HF_OBJECT_VERSIONING] = "versioning",
    [HF_OBJECT_INITIATE] = "initiate",
    [HF_OBJECT_PART] = "part",
    [HF_OBJECT_COMPLETE] = "complete",
    [HF_OBJECT_ABORT] = "abort",
    [HF_OBJECT_COPY] = "copy",
    [HF_OBJECT_SOFT_DELETE] = "soft-delete",
    [HF_OBJECT_LIFECYCLE] = "lifecycle",
};

struct hf_object_store *hf_object_store_of(const struct hf_blob *blob)
{
    return HF_CONTAINER_OF((uintptr_t)blob, struct hf_object_store, base);
}

/* ------------------------------------------------------------------ beginning and end */

/* Concurrent creates of one name would take turns at the rate limit, for many seconds. */
static bool op_yields(const struct hf_object_op *op)
{
    return op->store->protocol->limits_writes_per_name && op->req != NULL && op->req->may_yield &&
           op->http.code == 429;
}

/* The `done` of calls that are one operation. */
static void op_answer(struct hf_object_op *op, enum hf_status status)
{
    struct hf_blob_req *req = op->req;
    struct hf_blob_turn *turn = &op->store->turn;

    if (status != HF_OK)
        req->error = op->error;
    req->forbidden = status != HF_OK && op->http.code == 403;
    req->archived = status != HF_OK && op->refusal == HF_OBJECT_ARCHIVED;
    req->key_failed = status != HF_OK && (strcasestr(op->said.code, "kms") != NULL ||
                                          strstr(op->said.code, "KeyVault") != NULL);
    req->throttled = op_yields(op);
    hf_object_op_free(op);
    hf_blob_turn_answer(turn, req, status);
}

struct hf_object_op *hf_object_op_new(struct hf_object_store *store, enum hf_object_call call,
                                      struct hf_blob_req *req, const char *name)
{
    const struct hf_object_dialect *dialect = store->dialect;
    struct hf_object_op *op = hf_calloc(1, sizeof *op);

    if (op == NULL && req != NULL) {
        hf_error_set(&req->error, HF_NO_MEMORY, "%s: no memory for a request", dialect->name);
        hf_blob_turn_answer(&store->turn, req, HF_NO_MEMORY);
    }
    if (op == NULL)
        return NULL;
    op->store = store;
    op->call = call;
    op->req = req;
    op->done = op_answer;
    op->if_absent =
        call == HF_OBJECT_CREATE || call == HF_OBJECT_COMPLETE || call == HF_OBJECT_COPY;
    snprintf(op->name, sizeof op->name, "%s", name);
    hf_buf_init(&op->from, HF_HTTP_URL_MAX);
    hf_buf_init(&op->token, HF_HTTP_URL_MAX);
    hf_buf_init(&op->source, HF_HTTP_URL_MAX);
    hf_buf_init(&op->path, HF_HTTP_URL_MAX);
    hf_buf_init(&op->query_text, HF_HTTP_URL_MAX);
    hf_buf_init(&op->url, HF_HTTP_URL_MAX);
    hf_buf_init(&op->authorization, HF_HTTP_HEADERS_OUT_MAX);
    hf_buf_init(&op->prefix, HF_HTTP_URL_MAX);
    hf_buf_init(&op->after, HF_HTTP_URL_MAX);
    hf_buf_init(&op->seen, HF_HTTP_URL_MAX);
    hf_buf_init(&op->form, FORM_MAX);
    hf_buf_init(&op->http.response, ANSWER_MAX);
    return op;
}

void hf_object_op_free(struct hf_object_op *op)
{
    hf_buf_release(&op->from);
    hf_buf_release(&op->token);
    hf_buf_release(&op->source);
    hf_buf_release(&op->path);
    hf_buf_release(&op->query_text);
    hf_buf_release(&op->url);
    hf_buf_release(&op->authorization);
    hf_buf_release(&op->prefix);
    hf_buf_release(&op->after);
    hf_buf_release(&op->seen);
    hf_buf_release(&op->form);
    hf_buf_release(&op->http.response);
    hf_free(op);
}

/* Requests that make an object visible. Only these can end as HF_UNKNOWN: a part without its
 * completion shows nothing, and a copy is repeated by its caller. */
static bool op_is_write(const struct hf_object_op *op)
{
    return op->call == HF_OBJECT_CREATE || op->call == HF_OBJECT_COMPLETE;
}

bool hf_object_op_may_repeat(const struct hf_object_op *op)
{
    return !op_is_write(op) || op->store->base.has_foreign_names;
}

/* The journal always reads an object that exists. For Flink's files, HF_EXISTS means that another
 * writer has the name, so it must not stand for an earlier try. */
void hf_object_op_end(struct hf_object_op *op, enum hf_status status)
{
    if (op_is_write(op) && op->maybe_done && status != HF_OK &&
        (status != HF_EXISTS || op->store->base.has_foreign_names))
        status = HF_UNKNOWN;
    op->error.status = status;
    op->done(op, status);
}

void hf_object_op_no_memory(struct hf_object_op *op)
{
    hf_object_op_end(op, hf_error_set(&op->error, HF_NO_MEMORY, "%s: no memory for a request",
                                      op->store->dialect->name));
}

static void op_again_cb(struct hf_retry *retry)
{
    hf_object_op_try(HF_CONTAINER_OF(retry, struct hf_object_op, retry));
}

void hf_object_op_failed(struct hf_object_op *op, enum hf_status status, bool again)
{
    if (!again || !hf_retry_later(&op->store->retries, &op->retry, op_again_cb))
        hf_object_op_end(op, status);
}

/* ------------------------------------------------------------------------- the request */

void hf_object_op_ask(struct hf_object_op *op, const char *name, const char *value)
{
    hf_assert(op->query_count < HF_COUNT_OF(op->query));
    op->query[op->query_count++] = (struct hf_s3_pair){name, value};
}

void hf_object_op_header(struct hf_object_op *op, const char *name, const char *value)
{
    hf_assert(op->header_count < HF_OBJECT_HEADERS_MAX);
    op->headers[op->header_count++] = (struct hf_s3_pair){name, value};
}

void hf_object_op_want(struct hf_object_op *op, const char *name, char *value, size_t value_size)
{
    hf_assert(op->http.field_count < HF_COUNT_OF(op->fields));
    value[0] = '\0';
    if (name != NULL)
        op->fields[op->http.field_count++] = (struct hf_http_field){name, value, value_size, false};
}

void hf_object_op_set_path(struct hf_object_op *op)
{
    struct hf_object_store *store = op->store;

    hf_buf_append_string(&op->path, store->root);
    hf_buf_append_u8(&op->path, '/');
    op->key_at = op->path.size;
    if (op->name[0] != '\0') {
        hf_s3_encode(&op->path, store->prefix, true);
        hf_s3_encode(&op->path, op->name, true);
    }
}

/* A signature is made from the same bytes, so a difference in encoding cannot make the server
 * refuse it. */
bool hf_object_op_make_url(struct hf_object_op *op)
{
    struct hf_object_store *store = op->store;

    /* A query that was lost for want of memory would turn the upload of a part into a put of the
     * object. */
    if (!hf_s3_query(&op->query_text, op->query, op->query_count,
                     store->dialect->has_bare_parameters) ||
        !hf_buf_append_u8(&op->path, 0) || !hf_buf_append_u8(&op->query_text, 0))
        return false;
    return hf_buf_append_format(&op->url, "%s%s%s%s", store->base_url, (char *)op->path.data,
                                op->query_count > 0 ? "?" : "", (char *)op->query_text.data) &&
           hf_buf_append_u8(&op->url, 0);
}

/* Sets the deadlines of one try. A body gets a second for each MiB beyond request_ms. What the
 * server does by itself (assemble, copy, remove many) can take minutes, in which S3 sends white
 * space: so the bound is on silence there, and long enough for a server that says nothing until it
 * is done. Flink's files share a link of unknown speed, so only silence ends their transfers. */
static void op_set_times(struct hf_object_op *op)
{
    struct hf_http_request *http = &op->http;
    uint64_t request_ms = op->store->request_ms;
    uint64_t whole_ms = request_ms + (op->body.size + op->want) / 1024; /* at 1 MiB a second */
    bool is_work = op->call == HF_OBJECT_COMPLETE || op->call == HF_OBJECT_COPY ||
                   op->call == HF_OBJECT_REMOVE_MANY;

    http->connect_ms = CONNECT_MS;
    http->stall_ms = is_work ? whole_ms : request_ms;
    http->total_ms = is_work ? whole_ms + WORK_MS : whole_ms;
    if (op->store->base.has_foreign_names &&
        (!is_work ||
         (op->call == HF_OBJECT_COMPLETE && op->store->protocol->completes_with_last_part)))
        http->total_ms = 0;
}

static void op_http_cb(struct hf_http_request *http, enum hf_status status);

/* Clears the previous try, and asks for the response headers that every protocol uses. */
static void op_reset(struct hf_object_op *op)
{
    const struct hf_object_dialect *dialect = op->store->dialect;

    hf_buf_clear(&op->http.response);
    hf_buf_clear(&op->path);
    hf_buf_clear(&op->query_text);
    hf_buf_clear(&op->url);
    op->query_count = 0;
    op->header_count = 0;
    op->refusal = HF_OBJECT_BY_CODE;
    op->http.field_count = 0;
    hf_object_op_want(op, "etag", op->etag, sizeof op->etag);
    hf_object_op_want(op, "content-range", op->content_range, sizeof op->content_range);
    hf_object_op_want(op, "content-length", op->content_length, sizeof op->content_length);
    hf_object_op_want(op, dialect->request_id_field, op->request_id, sizeof op->request_id);
    hf_object_op_want(op, dialect->version_field, op->version_id, sizeof op->version_id);
    hf_object_op_want(op, dialect->region_field, op->region, sizeof op->region);
}

/* Sends one try. The room for the answer is reserved before: a write whose answer did not fit into
 * memory would end as HF_UNKNOWN. A write is never sent a second time by the HTTP client, since the
 * second one could be refused because of the first. False: no memory, and nothing was sent. */
static bool op_send(struct hf_object_op *op, const struct hf_s3_keys *keys)
{
    struct hf_object_store *store = op->store;
    struct hf_http_header headers[HF_OBJECT_HEADERS_MAX];
    struct hf_http_request *http = &op->http;

    op_reset(op);
    if (!store->protocol->request(op, keys) || !hf_buf_reserve(&http->response, ANSWER_RESERVED))
        return false;
    for (size_t i = 0; i < op->header_count; i++)
        headers[i] = (struct hf_http_header){op->headers[i].name, op->headers[i].value};
    http->arg = op;
    http->url = (char *)op->url.data;
    http->headers = headers;
    http->header_count = op->header_count;
    http->body = op->body;
    http->may_resend = !op_is_write(op);
    http->fields = op->fields;
    op_set_times(op);
    store->requests++;
    hf_http_start(store->client, http, op_http_cb);
    return true;
}

/* The keys have come, or their source has failed; only a source that is unreachable is asked again.
 */
static void op_wait_cb(struct hf_s3_wait *wait, enum hf_status status, const struct hf_error *err)
{
    struct hf_object_op *op = HF_CONTAINER_OF(wait, struct hf_object_op, wait);

    if (status == HF_OK) {
        hf_object_op_try(op);
        return;
    }
    op->error = *err;
    /* A metadata store keeps trying, because the permissions of a new role take effect late. */
    bool is_final =
        op->store->base.has_foreign_names && hf_s3_credentials_are_refused(op->store->credentials);
    hf_object_op_failed(op, status, status == HF_UNAVAILABLE && !is_final);
}

static void op_wait_for_check(struct hf_object_op *op);

/* For Flink's files, only conditional writes depend on the bucket's versioning. */
static bool op_needs_check(const struct hf_object_op *op)
{
    return op->store->fitness != IS_FIT && op->call != HF_OBJECT_VERSIONING && op->policy == NULL &&
           (op->if_absent || !op->store->base.has_foreign_names);
}

void hf_object_op_try(struct hf_object_op *op)
{
    struct hf_object_store *store = op->store;

    if (store->base.is_closing) { /* after a pause, or the next step of a call */
        hf_object_op_end(op,
                         hf_error_set(&op->error, HF_CANCELED, "%s: closed", store->dialect->name));
    } else if (op_needs_check(op)) {
        op_wait_for_check(op);
    } else {
        const struct hf_s3_keys *keys = hf_s3_credentials_now(store->credentials);
        if (keys == NULL) {
            op->wait.cb = op_wait_cb;
            hf_s3_credentials_wait(store->credentials, &op->wait);
        } else if (!op_send(op, keys)) {
            hf_object_op_no_memory(op);
        }
    }
}

/* The protocol's first step depends on the outcome of the check. */
static void op_begin(struct hf_object_op *op)
{
    if (op->store->protocol->start != NULL && !op_needs_check(op))
        op->store->protocol->start(op);
    else
        hf_object_op_try(op);
}

void hf_object_op_start(struct hf_object_op *op, struct hf_bytes body)
{
    const struct hf_object_protocol *protocol = op->store->protocol;

    op->body = body;
    if (protocol->prepare != NULL && !protocol->prepare(op))
        hf_object_op_no_memory(op);
    else
        op_begin(op);
}

/* -------------------------------------------------------------------------- the answer */

/* What a person can do about a refusal, from the dialect's table; "" when no row fits. */
static const char *advice_for(const struct hf_object_dialect *dialect, int code, const char *said)
{
    const struct hf_object_advice *row = dialect->advice;

    for (; row->advice != NULL; row++) {
        if ((row->said == NULL || strcmp(row->said, said) == 0) &&
            (row->code == 0 || row->code == code))
            return row->advice;
    }
    return "";
}

/* Advice to check a setting must say where its value came from. */
static void origin_add(struct hf_object_op *op, const char *advice)
{
    const struct hf_error bare = op->error;

    if (op->store->origin[0] != '\0' && strstr(advice, "check ") != NULL)
        hf_error_set(&op->error, bare.status, "%s (%s)", bare.text, op->store->origin);
}

/* "s3: create bucket/name at host: 403 AccessDenied: the server's message; advice; region; request
 * id". */
void hf_object_op_set_refusal(struct hf_object_op *op, enum hf_status status)
{
    const struct hf_s3_error *said = &op->said;
    const char *region = said->region[0] != '\0' ? said->region : op->region;
    bool names_source = op->store->has_own_chain && (op->http.code == 401 || op->http.code == 403);
    char hint[HF_ERROR_TEXT_MAX / 2] = "";
    char head[HF_ERROR_TEXT_MAX];

    if (op->store->protocol->advise != NULL)
        op->store->protocol->advise(op, hint, sizeof hint);
    const char *advice = advice_for(op->store->dialect, op->http.code, said->code);
    snprintf(head, sizeof head, "%s: %s %.63s%s%.200s at %.100s: %d%s%s", op->store->dialect->name,
             call_names[op->call], op->store->bucket, op->name[0] != '\0' ? "/" : "", op->name,
             op->store->host, op->http.code, said->code[0] != '\0' ? " " : "", said->code);
    /* A long message of the server must not displace the remedy. */
    size_t used = strlen(head) + strlen(hint) + strlen(advice) + strlen(": ");
    size_t room =
        used + MESSAGE_MIN < HF_ERROR_TEXT_MAX ? HF_ERROR_TEXT_MAX - 1 - used : MESSAGE_MIN;
    hf_error_set(&op->error, status, "%s%s%.*s%s%s%s%s%s%s%s%s%s%s", head,
                 said->message[0] != '\0' ? ": " : "", (int)room, said->message, hint, advice,
                 names_source ? "; credentials from " : "",
                 names_source ? hf_s3_credentials_origin(op->store->credentials) : "",
                 region[0] != '\0' ? "; region: " : "", region,
                 said->endpoint[0] != '\0' ? "; endpoint: " : "", said->endpoint,
                 op->request_id[0] != '\0' ? "; request " : "", op->request_id);
    origin_add(op, advice);
}

/* The same for a request without an answer: names the setting that the failed step depends on. */
static void advise_for_cause(struct hf_object_op *op, enum hf_http_cause cause,
                             enum hf_status status)
{
    const char *name = op->store->dialect->name;
    const char *endpoint = op->store->endpoint_setting;
    char advice[128] = "";

    switch (cause) {
    case HF_HTTP_CAUSE_RESOLVE:
    case HF_HTTP_CAUSE_CONNECT:
    case HF_HTTP_CAUSE_PROTOCOL:
    case HF_HTTP_CAUSE_URL:
        snprintf(advice, sizeof advice, "; check %s.%s", name, endpoint);
        break;
    case HF_HTTP_CAUSE_TRUST:
        snprintf(advice, sizeof advice, "; check %s.ca-file and %s.%s", name, name, endpoint);
        break;
    case HF_HTTP_CAUSE_TLS:
        snprintf(advice, sizeof advice, "; check that %s.%s uses TLS, and check %s.ca-file", name,
                 endpoint, name);
        break;
    case HF_HTTP_CAUSE_TIME:
        if (!op->http.is_connected)
            snprintf(advice, sizeof advice, "; check %s.%s", name, endpoint);
        break;
    case HF_HTTP_CAUSE_NONE:
    case HF_HTTP_CAUSE_CUT:
    case HF_HTTP_CAUSE_LOCAL:
        break;
    }
    hf_error_set(&op->error, status, "%s: %s %s%s%s: %s%s", name, call_names[op->call],
                 op->store->bucket, op->name[0] != '\0' ? "/" : "", op->name, op->http.error.text,
                 advice);
    origin_add(op, advice);
}

/* No whole answer came. A wrong URL or an untrusted certificate is not retried, since a person has to mend it. */
static void op_cut(struct hf_object_op *op)
{
    const struct hf_http_request *http = &op->http;
    enum hf_status status = http->error.status;
    bool is_lasting = http->cause == HF_HTTP_CAUSE_URL || http->cause == HF_HTTP_CAUSE_TRUST;
    bool again = !is_lasting && (status == HF_UNAVAILABLE || status == HF_TIMEOUT);

    op->maybe_done = op->maybe_done || http->may_have_arrived;
    if (status == HF_CANCELED)
        hf_error_set(&op->error, status, "%s: closed", op->store->dialect->name);
    else
        advise_for_cause(op, http->cause, status);
    if (status != HF_CANCELED && status != HF_NO_MEMORY && status != HF_TOO_LARGE)
        status = HF_UNAVAILABLE;
    hf_object_op_failed(op, status,
                        again && (hf_object_op_may_repeat(op) || !http->may_have_arrived));
}

void hf_object_op_refuse(struct hf_object_op *op, enum hf_status status)
{
    hf_object_op_set_refusal(op, status);
    hf_object_op_end(op, status);
}

void hf_object_op_exists(struct hf_object_op *op)
{
    hf_object_op_end(op, hf_error_set(&op->error, HF_EXISTS, "%s: '%s' exists",
                                      op->store->dialect->name, op->name));
}

/* Sorts an error answer that has no special meaning for its call: no room, keys that expired,
 * throttled, a server error after which a write is in doubt, and refusals for good. */
static void op_refused(struct hf_object_op *op)
{
    struct hf_object_store *store = op->store;
    int code = op->http.code;

    if (code == 507 || op->refusal == HF_OBJECT_FULL) {
        hf_object_op_refuse(op, HF_FULL);
        return;
    }
    hf_object_op_set_refusal(op, HF_UNAVAILABLE);
    if (op->refusal == HF_OBJECT_BAD_CREDENTIALS) {
        hf_object_op_failed(op, HF_UNAVAILABLE, hf_s3_credentials_reject(store->credentials));
        return;
    }
    if (op->refusal != HF_OBJECT_BY_CODE) {
        store->throttled += op->refusal == HF_OBJECT_THROTTLED;
        hf_object_op_failed(
            op, HF_UNAVAILABLE,
            op->refusal == HF_OBJECT_THROTTLED || op->refusal == HF_OBJECT_TRANSIENT);
        return;
    }
    if (code == 429 || code == 503) {
        /* The server says that it has not begun. But a proxy in front of it may say so of a request
         * that it has passed on: tried again, and no longer certain to be unwritten. */
        op->store->throttled++;
        op->maybe_done = true;
        hf_object_op_failed(op, HF_UNAVAILABLE, !op_yields(op));
        return;
    }
    if (code >= 500 && code != 501) {
        op->maybe_done = true;
        hf_object_op_failed(op, HF_UNAVAILABLE, hf_object_op_may_repeat(op));
        return;
    }
    /* Worth another try: 409, another request to this name was under way; 408, the body came too
     * slowly. Not a completion: after its 409, S3 wants the whole upload anew. */
    hf_object_op_failed(op, HF_UNAVAILABLE,
                        (code == 409 && op->call != HF_OBJECT_COMPLETE) || code == 408);
}

bool hf_object_number(const char *text, const char **out_end, uint64_t *out)
{
    char *end;

    if (text[0] < '0' || text[0] > '9')
        return false;
    *out = strtoull(text, &end, 10);
    *out_end = end;
    return *out != UINT64_MAX;
}

/* "bytes 0-9/100": first and last byte of the answer, and the size of the whole object (RFC 9110,
 * 14.4). */
static bool content_range_parse(const char *text, uint64_t *out_from, uint64_t *out_to,
                                uint64_t *out_size)
{
    return strncmp(text, "bytes ", 6) == 0 && hf_object_number(text + 6, &text, out_from) &&
           *text++ == '-' && hf_object_number(text, &text, out_to) && *text++ == '/' &&
           hf_object_number(text, &text, out_size) && *text == '\0';
}

void hf_object_op_odd_answer(struct hf_object_op *op, const char *what)
{
    hf_error_set(&op->error, HF_UNAVAILABLE, "%s: %s %s/%s at %s: %s", op->store->dialect->name,
                 call_names[op->call], op->store->bucket, op->name, op->store->host, what);
    hf_object_op_failed(op, HF_UNAVAILABLE, true);
}

/* ------------------------------------------------------ is the bucket fit for us? */

void hf_object_store_set_unfit(struct hf_object_store *store, enum hf_status status)
{
    if (store->base.has_foreign_names) {
        store->fitness = IS_FIT;
        store->ignores_conditions = true;
        return;
    }
    store->fitness = IS_UNFIT;
    hf_error_set(&store->unfit, status,
                 "%s: bucket %s has versioning, so put-if-absent is not enforced: use a bucket on "
                 "which versioning was never enabled (suspending it is not enough)",
                 store->dialect->name, store->bucket);
    hf_log_error("objects.bucket_is_versioned", "store=%s bucket=%s", store->dialect->name,
                 store->bucket);
}

/* Looks for the version header that a bucket with versioning adds to its answers. True when
 * put-if-absent does not work there, so that this answer must not count. Elsewhere versions only
 * cost money: one warning. */
static bool op_tell_versioned(struct hf_object_op *op)
{
    struct hf_object_store *store = op->store;

    if (op->version_id[0] == '\0')
        return false;
    if (store->dialect->is_unfit_with_versions) {
        if (store->fitness != IS_UNFIT)
            hf_object_store_set_unfit(store, HF_UNAVAILABLE);
        if (store->fitness == IS_UNFIT)
            return true;
    }
    if (store->has_told_versioned || strcmp(op->version_id, "null") == 0)
        return false;
    store->has_told_versioned = true;
    hf_log_warn("objects.bucket_is_versioned",
                "store=%s bucket=%s advice=\"deleted objects are kept as versions and still incur "
                "storage costs; disable versioning or add a lifecycle rule for old versions\"",
                store->dialect->name, store->bucket);
    return false;
}

/* Continues the operations that waited for the check, or ends them with its failure; the next call
 * then asks again. */
static void versioning_done_cb(struct hf_object_op *check, enum hf_status status)
{
    struct hf_object_store *store = check->store;
    struct hf_error error = check->error;
    struct hf_object_ops waiting = STAILQ_HEAD_INITIALIZER(waiting);
    struct hf_object_op *op;

    hf_object_op_free(check);
    STAILQ_CONCAT(&waiting, &store->unchecked);
    while ((op = STAILQ_FIRST(&waiting)) != NULL) {
        STAILQ_REMOVE_HEAD(&waiting, link);
        if (status == HF_OK) {
            op_begin(op);
        } else {
            op->error = error;
            hf_object_op_end(op, status);
        }
    }
}

/* Parks the operation until the bucket's fitness is known. The first one to come here asks the
 * server; the rest wait for that answer. */
static void op_wait_for_check(struct hf_object_op *op)
{
    struct hf_object_store *store = op->store;

    if (store->fitness == IS_UNFIT) {
        op->error = store->unfit;
        hf_object_op_end(op, store->unfit.status);
        return;
    }
    bool is_asked = !STAILQ_EMPTY(&store->unchecked);
    STAILQ_INSERT_TAIL(&store->unchecked, op, link);
    if (is_asked)
        return;
    struct hf_object_op *check = hf_object_op_new(store, HF_OBJECT_VERSIONING, NULL, "");
    if (check == NULL) {
        STAILQ_INIT(&store->unchecked); /* nobody else waits */
        hf_object_op_no_memory(op);
        return;
    }
    check->done = versioning_done_cb;
    hf_object_op_start(check, (struct hf_bytes){0});
}

/* Hands the bytes over without a copy, once their number is the one that was asked for. `size` is
 * that of the whole object. A short answer is never HF_OK: the journal would take it for a damaged
 * record. */
static void read_take(struct hf_object_op *op, uint64_t size)
{
    uint64_t left = size - op->offset;
    uint64_t wanted = op->length == 0 || op->length > left ? left : op->length;

    op->req->size = size;
    if (wanted > op->limit) {
        hf_object_op_end(
            op, hf_error_set(&op->error, HF_TOO_LARGE,
                             "%s: '%s' has %" PRIu64 " bytes to read, more than the limit of %zu",
                             op->store->dialect->name, op->name, wanted, op->limit));
    } else if (op->http.response.size != wanted) {
        hf_object_op_odd_answer(op, "the body size differs from the length in the response header");
    } else {
        op->req->data = op->http.response;
        op->req->data.limit = SIZE_MAX / 4;
        hf_buf_init(&op->http.response, ANSWER_MAX);
        hf_object_op_end(op, HF_OK);
    }
}

/* A read always asks for a range, since Content-Range tells the size of the whole object as well.
 */
static void read_judge(struct hf_object_op *op)
{
    uint64_t from, to, size;
    const char *end;

    if (op->http.code == 206) {
        if (!content_range_parse(op->content_range, &from, &to, &size) || from != op->offset ||
            to < from || to - from + 1 != op->http.response.size || to >= size ||
            (to - from + 1 != op->want && to + 1 != size))
            hf_object_op_odd_answer(op, "the response has a different byte range than requested");
        else
            read_take(op, size);
    } else if (op->http.code == 200) {
        /* The server ignored the range and sent the whole object: good if that is what was wanted.
         */
        if (op->offset > 0 || op->http.response.size > op->want ||
            !hf_object_number(op->content_length, &end, &size) || size != op->http.response.size)
            hf_object_op_odd_answer(
                op, "the server does not support range requests, or sent no content length");
        else
            read_take(op, size);
    } else if (op->http.code == 416) {
        /* Servers answer so both to an empty object read from 0 and to an offset past the end: the
         * size tells which. */
        op->call = HF_OBJECT_SIZE;
        op->range[0] = '\0';
        hf_object_op_try(op);
    } else if (op->refusal == HF_OBJECT_MISSING) {
        hf_object_op_refuse(op, HF_NOT_FOUND);
    } else {
        op_refused(op);
    }
}

void hf_object_op_take_size(struct hf_object_op *op, uint64_t size)
{
    if (op->offset > size) {
        hf_object_op_end(op,
                         hf_error_set(&op->error, HF_INVALID, "%s: '%s' ends before byte %" PRIu64,
                                      op->store->dialect->name, op->name, op->offset));
    } else if (op->offset == size) {
        op->req->size = size;
        hf_object_op_end(op, HF_OK);
    } else {
        hf_object_op_odd_answer(op, "the server rejected a valid byte range");
    }
}

static void size_judge(struct hf_object_op *op)
{
    uint64_t size;
    const char *end;

    if (op->refusal == HF_OBJECT_MISSING)
        hf_object_op_refuse(op, HF_NOT_FOUND);
    else if (op->http.code != 200)
        op_refused(op);
    else if (!hf_object_number(op->content_length, &end, &size))
        hf_object_op_odd_answer(op, "the response has no content length");
    else
        hf_object_op_take_size(op, size);
}

bool hf_object_op_is_good(const struct hf_object_op *op)
{
    return op->http.code >= 200 && op->http.code < 300;
}

/* The rules for responses that the protocol has not handled. */
static void op_judge_shared(struct hf_object_op *op)
{
    bool is_good = hf_object_op_is_good(op);
    bool is_missing = op->refusal == HF_OBJECT_MISSING;

    if (op->call == HF_OBJECT_READ) {
        read_judge(op);
    } else if (op->call == HF_OBJECT_SIZE) {
        size_judge(op);
    } else if (is_good && op->call == HF_OBJECT_LIST) {
        hf_object_list_judge(op);
    } else if (op->call == HF_OBJECT_LIST && op->http.code == 400 && op->token.size > 0 &&
               op->seen.size > 0 && op->refusal == HF_OBJECT_BY_CODE) {
        hf_object_list_without_token(op);
    } else if (is_good && op->call == HF_OBJECT_REMOVE_MANY) {
        hf_object_batch_judge(op);
    } else if (is_missing && op->call == HF_OBJECT_COPY) {
        hf_object_op_refuse(op, HF_NOT_FOUND);
    } else if (is_good ||
               (is_missing && (op->call == HF_OBJECT_REMOVE || op->call == HF_OBJECT_ABORT))) {
        /* An object or upload that does not exist is what the removal was for. */
        hf_object_op_end(op, HF_OK);
    } else {
        op_refused(op);
    }
}

static void op_judge(struct hf_object_op *op)
{
    const struct hf_object_protocol *protocol = op->store->protocol;

    op->said = (struct hf_s3_error){0};
    if (!hf_object_op_is_good(op))
        op->refusal = protocol->parse_error(op);
    if (op_tell_versioned(op)) {
        /* The server ignored the condition, so this write may have replaced another leader's
         * object. */
        op->maybe_done = true;
        op->error = op->store->unfit;
        hf_object_op_end(op, HF_UNAVAILABLE);
    } else if (op->if_absent && op->refusal == HF_OBJECT_TAKEN) {
        hf_object_op_exists(op);
    } else if (!protocol->judge(op)) {
        op_judge_shared(op);
    }
}

/* On a slow link, one try for a Flink file outlasts the time for retries, so a second transient
 * error would be final. That time therefore starts again after a long try, unless the try was only
 * silent. */
static void op_renew_retries(struct hf_object_op *op)
{
    const struct hf_http_request *http = &op->http;
    uint64_t silent_ms = !http->is_connected                 ? CONNECT_MS
                         : http->cause == HF_HTTP_CAUSE_TIME ? http->stall_ms
                                                             : 0;

    if (op->store->base.has_foreign_names && op->retry.pauses < LONG_TRIES_MAX &&
        hf_clock_now_ms() >= op->retry.due_ms + silent_ms + LONG_TRY_MS)
        op->retry.failed_ms = 0;
}

static void op_http_cb(struct hf_http_request *http, enum hf_status status)
{
    struct hf_object_op *op = http->arg;

    op->store->sent_bytes += http->sent_bytes;
    op->store->got_bytes += http->got_bytes;
    op_renew_retries(op);
    if (status == HF_OK)
        op_judge(op);
    else if (status == HF_TOO_LARGE && op->call == HF_OBJECT_READ)
        hf_object_op_odd_answer(op, "the response has more bytes than requested");
    else
        op_cut(op);
}
