/* The life of one call, in the order in which it runs:
 *
 *    on_request       (rpc/rpc.c) allocates the call and finds its route
 *    hf_guard         identifies the caller, and checks the role against the route
 *                     (during a takeover, rpc/held_calls.c then holds the call)
 *    hf_call_start    checks leadership, path parameters, fence and Content-Type; reads a JSON body
 *    the handler      (rpc/routes/) fills the transaction and the answer, or asks for a read
 *    call_submit      hands the transaction, or a barrier for a read, to the journal
 *    submission_done  the outcome is certain: sends the answer, or calls `then`
 *
 * Answers that report stored state wait for submission_done: until then another replica may have
 * taken the lead. A call is freed together with its answer. When the client disconnects first, a
 * submitted call stays until the journal gives it back, since the journal uses its memory.
 */
#include "rpc/call.h"

#include "base/log.h"
#include "base/memory.h"
#include "rpc/query_check.h"
#include "rpc/rpc_state.h"
#include "store/observed.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SMALL_BODY_MAX = 999 };

/* ------------------------------------------------------------------------ answers */

void hf_call_free(struct hf_call *call)
{
    hf_assert(!call->submitted);
    if (call->arg_free != NULL)
        call->arg_free(call->arg);
    json_decref(call->body);
    json_decref(call->answer);
    hf_txn_release(&call->txn);
    hf_free(call);
}

/* The reason is in the log, under json.not_built. */
#define UNBUILT "cannot encode the response as JSON; see the daemon's log for the cause"

/* Takes over the reference to `object` and sends it; `req` NULL only counts the answer.
 *
 * When the object could not be built, one of three constant texts is sent instead, which need no
 * memory. `in_doubt` says that a write may have taken place: the answer is then UNKNOWN, since
 * "nothing was written" could be false. Where memory was not the cause, the next attempt would
 * fail in the same way, so that answer (INTERNAL) does not ask for a retry. */
static void answer_json(struct hf_rpc *rpc, struct hf_http_exchange *req, enum hf_status status,
                        json_t *object, bool in_doubt)
{
    static const char none[] =
        "{\"status\":\"NO_MEMORY\",\"message\":\"out of memory; nothing was "
        "written\",\"retry\":true}";
    static const char doubt[] =
        "{\"status\":\"UNKNOWN\",\"message\":\"out of memory; the outcome of the write is "
        "unknown\",\"retry\":true}";
    static const char unbuilt[] =
        "{\"status\":\"INTERNAL\",\"message\":\"" UNBUILT "\",\"retry\":false}";
    bool failed = hf_json_failed() && !hf_json_out_of_memory();
    char allow[HF_ROUTER_ALLOW_SIZE];
    hf_auto_free char *text = NULL;

    if (object != NULL && !failed && !hf_json_out_of_memory())
        text = hf_json_text(object, JSON_COMPACT);
    json_decref(object);
    hf_json_begin();
    struct hf_bytes body = HF_BYTES_OF_STRING(text != NULL ? text
                                              : failed     ? unbuilt
                                              : in_doubt   ? doubt
                                                           : none);
    if (text == NULL)
        status = failed ? HF_INTERNAL : in_doubt ? HF_UNKNOWN : HF_NO_MEMORY;
    rpc->stats.answers[status]++;
    if (req != NULL)
        hf_http_answer(req, hf_status_http(status), "application/json",
                       status == HF_UNAUTHENTICATED ? "WWW-Authenticate: Bearer\r\n"
                       : status == HF_METHOD
                           ? hf_router_allow(rpc->routes, hf_http_path(req), allow)
                           : NULL,
                       body);
}

void hf_call_answer(struct hf_call *call, json_t *object)
{
    struct hf_http_exchange *req = call->req;
    struct hf_rpc *rpc = call->rpc;
    bool in_doubt = call->mutates;

    hf_call_free(call);
    if (req != NULL)
        hf_http_set_arg(req, NULL);
    answer_json(rpc, req, HF_OK, object, in_doubt);
}

json_t *hf_leader_add(struct hf_service *service, json_t *object)
{
    const char *leader = service->ops->leader(service);
    const char *ip = hf_service_leader_ip(service);

    if (object != NULL && leader != NULL)
        json_object_set_new(object, "leader", json_string(leader));
    if (object != NULL && ip != NULL)
        json_object_set_new(object, "leader_ip", json_string(ip));
    return object;
}

/* The body of every error: docs/reference/http-api.md section 1. */
static json_t *error_object(struct hf_service *service, enum hf_status status, const char *text)
{
    json_t *object = json_pack("{s:s, s:s, s:b}", "status", hf_status_name(status), "message",
                               text[0] != '\0' ? text : hf_status_text(status), "retry",
                               hf_status_retry(status) ? 1 : 0);

    return status == HF_NOT_LEADER ? hf_leader_add(service, object) : object;
}

void hf_call_fail(struct hf_call *call, enum hf_status status)
{
    struct hf_http_exchange *req = call->req;
    struct hf_rpc *rpc = call->rpc;
    char text[HF_ERROR_TEXT_MAX];

    /* A verdict such as INVALID or NOT_FOUND is not reliable once JSON ran out of memory. */
    bool ran_out = hf_json_out_of_memory() && status != HF_UNKNOWN;
    if (ran_out)
        status = HF_NO_MEMORY;
    snprintf(text, sizeof text, "%s", ran_out ? "" : call->error.text);
    hf_json_begin();
    json_t *object = error_object(call->service, status, text);
    hf_call_free(call);
    if (req != NULL)
        hf_http_set_arg(req, NULL);
    answer_json(rpc, req, status, object, status == HF_UNKNOWN);
}

bool hf_call_refuse(struct hf_call *call, enum hf_status status, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    hf_error_vset(&call->error, status, format, args);
    va_end(args);
    hf_call_fail(call, status);
    return false;
}

/* -------------------------------------------------------------------- submissions */

/* The journal gives the submission back, exactly once. HF_OK: durable, or for a barrier: this
 * replica still led after the call was submitted. The client may be gone by then (call->req is
 * NULL). */
static void submission_done(struct hf_service_done *done, struct hf_submission *submission)
{
    struct hf_call *call = HF_CONTAINER_OF(done, struct hf_call, done);
    enum hf_status status = submission->status;

    hf_json_begin();
    LIST_REMOVE(call, link);
    call->rpc->stats.calls_waiting--;
    call->submitted = false;
    if (status != HF_OK) {
        if (call->error.text[0] == '\0' && status == HF_NOT_LEADER)
            hf_error_set(&call->error, status, "this replica is not, or is no longer, the leader");
        hf_call_fail(call, status);
        return;
    }
    if (call->is_commit)
        hf_recent_add(call->rpc->recent, call->ref.path, call->params[2], &call->committed);
    if (call->is_commit && call->service->ops->committed != NULL)
        call->service->ops->committed(call->service, call->ref.path, call->params[2]);
    if (call->req == NULL && !call->mutates) /* nobody waits for what was to be read */
        hf_call_free(call);
    else if (call->then != NULL)
        call->then(call);
    else
        hf_call_answer_written(call);
}

void hf_call_answer_written(struct hf_call *call)
{
    json_object_set_new(call->answer, "revision",
                        json_integer((json_int_t)call->submission.revision));
    hf_call_answer(call, json_incref(call->answer));
}

/* Hands the call to the journal; `txn` NULL makes it a barrier that comes back with the status
 * `answer`. Too many waiting calls are refused with LIMIT before anything is submitted. */
static void call_submit(struct hf_call *call, struct hf_txn *txn, enum hf_status answer)
{
    struct hf_rpc *rpc = call->rpc;

    if (rpc->stats.calls_waiting >= call->service->config->requests_max) {
        hf_call_refuse(call, HF_LIMIT, "%" PRIu64 " requests are already waiting for the store",
                       rpc->stats.calls_waiting);
        return;
    }
    call->done.done = submission_done;
    call->submission =
        (struct hf_submission){.txn = txn,
                               .answer = answer,
                               .makes_room = call->makes_room,
                               .reads_pending_state = call->submission.reads_pending_state,
                               .scope = call->ref.path[0] != '\0' ? call->ref.path : NULL,
                               .arg = &call->done};
    call->submission.is_routine = (call->route->flags & HF_ROUTE_ROUTINE) != 0;
    for (size_t i = 0; i < sizeof call->fence.session.bytes; i++)
        call->submission.writer = call->submission.writer * 257 + call->fence.session.bytes[i];
    call->submitted = true;
    call->deadline_ms =
        call->service->ops->now_ms(call->service) + call->service->config->request_timeout;
    LIST_INSERT_HEAD(&rpc->waiting, call, link);
    rpc->stats.calls_waiting++;
    call->service->ops->submit(call->service, &call->submission);
}

/* Adds an entry to the audit trail in the same transaction as the change, so that neither exists
 * without the other. Called before submission: later the client may be gone, and with it address
 * and path. */
static void call_audit(struct hf_call *call)
{
    struct hf_service *service = call->service;
    struct hf_audit_info info = {.at_ms = service->ops->wall_ms(service)};

    snprintf(info.who, sizeof info.who, "%s", call->who.name);
    if (call->req != NULL) {
        snprintf(info.address, sizeof info.address, "%s", hf_http_address(call->req));
        snprintf(info.method, sizeof info.method, "%s", hf_http_method(call->req));
        snprintf(info.path, sizeof info.path, "%.*s%s", HF_AUDIT_PATH_MAX - (int)sizeof call->note,
                 hf_http_path(call->req), call->note);
    }
    hf_log_info("audit", "who=%s address=%s method=%s path=%s", hf_log_quote(info.who).text,
                info.address, info.method, hf_log_quote(info.path).text);
    hf_catalog_audit(hf_call_pending(call), &info, &call->txn);
}

void hf_call_audit(struct hf_call *call, void (*then)(struct hf_call *call))
{
    call->then = then;
    call_audit(call);
    call->submission.reads_pending_state = false;
    call_submit(call, &call->txn, HF_OK);
}

enum hf_status hf_call_check_quota(struct hf_call *call)
{
    if (call->txn.op_count == 0 || call->makes_room || call->passes_quotas ||
        call->ref.path[0] == '\0')
        return HF_OK;
    const char *job = hf_job_id_is_valid(call->params[2]) ? call->params[2] : NULL;
    return hf_quota_check(hf_call_pending(call), &call->service->quotas, call->ref.path, job,
                          &call->txn, &call->error);
}

void hf_call_commit(struct hf_call *call, enum hf_status status, json_t *answer)
{
    call->answer = answer;
    if (hf_json_out_of_memory())
        status = HF_NO_MEMORY; /* answer or arguments may be incomplete */
    else if (hf_json_failed() && status == HF_OK)
        status = hf_error_set(&call->error, HF_INTERNAL, UNBUILT "; nothing was written");
    else if (status == HF_OK)
        status = hf_call_check_quota(call);
    if (status == HF_NO_MEMORY || status == HF_INVALID || status == HF_TOO_LARGE ||
        status == HF_INTERNAL) {
        /* These statuses do not depend on the stored state, so no barrier is needed to prove the
         * lead. */
        hf_call_fail(call, status);
        return;
    }
    /* A transaction without operations means that all of it is stored already, and a refusal
     * such as FENCED or EXISTS was read from the pending state. Both are true only once
     * everything before is durable. */
    bool write = status == HF_OK && call->txn.op_count > 0;
    if (write && call->audited)
        call_audit(call);
    call->submission.reads_pending_state = !write;
    call_submit(call, write ? &call->txn : NULL, status);
}

void hf_call_heard(struct hf_call *call)
{
    struct hf_service *service = call->service;

    if (!call->of_person)
        hf_sessions_heard(service->sessions, call->fence.session, service->ops->now_ms(service));
}

void hf_call_trash_id(struct hf_call *call, char out[33])
{
    uint8_t random[16];

    call->service->ops->random(call->service, random, sizeof random);
    hf_trash_id(call->ref.path, random, out);
}

void hf_call_read(struct hf_call *call, void (*then)(struct hf_call *call))
{
    call->then = then;
    call->submission.reads_pending_state = false;
    call_submit(call, NULL, HF_OK);
}

struct hf_edit hf_call_edit(struct hf_call *call)
{
    return (struct hf_edit){.ks = hf_call_pending(call),
                            .ref = &call->ref,
                            .fence = &call->fence,
                            .txn = &call->txn,
                            .err = &call->error};
}

struct hf_keyspace hf_call_pending(struct hf_call *call)
{
    return call->service->ops->pending(call->service);
}

struct hf_keyspace hf_call_confirmed(struct hf_call *call)
{
    return call->service->ops->confirmed(call->service, NULL);
}

/* The connection ended before the answer. A call that something will still come back to stays,
 * and is freed there: a submission, an operation that holds call->arg, or the review of its
 * token. */
static void call_closed(struct hf_rpc_owner *owner, enum hf_http_end end)
{
    struct hf_call *call = HF_CONTAINER_OF(owner, struct hf_call, owner);

    (void)end;
    call->req = NULL;
    if (!call->submitted && call->arg_free == NULL && call->token == NULL)
        hf_call_free(call);
}

/* Answers the client; the call itself stays until the journal gives it back. A mutating call
 * gets UNKNOWN, because its transaction may still be written. */
static void call_timed_out(struct hf_call *call)
{
    struct hf_http_exchange *req = call->req;
    enum hf_status status = call->mutates ? HF_UNKNOWN : HF_UNAVAILABLE;

    call->deadline_ms = UINT64_MAX;
    call->req = NULL;
    if (req == NULL)
        return;
    hf_json_begin();
    hf_http_set_arg(req, NULL);
    answer_json(call->rpc, req, status,
                error_object(call->service, status,
                             "the metadata store did not respond in time; retry the request"),
                status == HF_UNKNOWN);
}

void hf_calls_expire(struct hf_rpc *rpc)
{
    uint64_t now = rpc->service->ops->now_ms(rpc->service);

    for (struct hf_call *call = LIST_FIRST(&rpc->waiting); call != NULL;
         call = LIST_NEXT(call, link)) {
        if (call->deadline_ms <= now)
            call_timed_out(call);
    }
}

/* -------------------------------------------------------------------------- parts */

bool hf_call_query(const struct hf_call *call, const char *name, char *out, size_t size)
{
    const char *at = hf_http_query(call->req);
    size_t n = strlen(name);

    while (*at != '\0') {
        size_t length = strcspn(at, "&");
        if (length > n && strncmp(at, name, n) == 0 && at[n] == '=')
            return hf_http_decode(at + n + 1, length - n - 1, out, size);
        at += length;
        at += *at == '&';
    }
    return false;
}

bool hf_call_query_true(const struct hf_call *call, const char *name)
{
    char text[8];

    return hf_call_query(call, name, text, sizeof text) && strcmp(text, "true") == 0;
}

uint64_t hf_call_query_number(const struct hf_call *call, const char *name, uint64_t absent,
                              uint64_t max)
{
    char text[32];
    char *end;

    if (!hf_call_query(call, name, text, sizeof text))
        return absent;
    unsigned long long value = strtoull(text, &end, 10);
    if (*end != '\0' || text[0] < '0' || text[0] > '9')
        return absent;
    return value > max ? max : value;
}

bool hf_call_sees(const struct hf_call *call, const json_t *object)
{
    const char *ns = json_string_value(json_object_get(object, "namespace"));
    const char *cluster = json_string_value(json_object_get(object, "cluster"));

    return ns != NULL && cluster != NULL && hf_clusters_fit(call->who.clusters, ns, cluster);
}

bool hf_call_is_scoped(const struct hf_call *call)
{
    return strcmp(call->who.clusters, "*") != 0;
}

bool hf_call_unpack(struct hf_call *call, const char *format, ...)
{
    json_error_t where;
    va_list args;

    va_start(args, format);
    bool is_right = json_vunpack_ex(call->body, &where, JSON_STRICT, format, args) == 0;
    va_end(args);
    return is_right || hf_call_refuse(call, HF_INVALID, "%s", where.text);
}

bool hf_call_reason(struct hf_call *call, const char **out_reason)
{
    if (!hf_call_unpack(call, "{s:s}", "reason", out_reason))
        return false;
    bool fits = (*out_reason)[0] != '\0' && strlen(*out_reason) < HF_REASON_MAX;
    return fits ||
           hf_call_refuse(call, HF_INVALID, "reason must be 1 to %d bytes long", HF_REASON_MAX - 1);
}

void hf_digest_text(const struct hf_hash *hash, char out[80])
{
    memcpy(out, "sha256=", 7);
    hf_hex_encode(hash->bytes, sizeof hash->bytes, out + 7);
}

bool hf_sid_parse(const char *text, struct hf_session_id *out)
{
    return hf_job_id_is_valid(text) &&
           hf_hex_decode(text, strlen(text), out->bytes, sizeof out->bytes);
}

/* --------------------------------------------------------------------------- start */

struct hf_call *hf_call_new(struct hf_rpc *rpc, struct hf_http_exchange *req)
{
    hf_json_begin();
    struct hf_call *call = hf_calloc(1, sizeof *call);
    if (call == NULL) {
        answer_json(rpc, req, HF_NO_MEMORY, NULL, false);
        return NULL;
    }
    call->owner.closed = call_closed;
    call->rpc = rpc;
    call->service = rpc->service;
    call->req = req;
    hf_txn_init(&call->txn);
    hf_http_set_arg(req, &call->owner);
    return call;
}

/* Only reads the two headers into call->fence. Whether they are still valid is decided by the
 * compares of the transaction, so a leader that was replaced meanwhile cannot write. */
static bool fence_parse(struct hf_call *call)
{
    const char *session = hf_http_header(call->req, "holdfast-session");
    const char *fence = hf_http_header(call->req, "holdfast-fence");
    char *end;

    if (session == NULL || fence == NULL)
        return hf_call_refuse(call, HF_UNFENCED,
                              "this request writes HA data and requires the headers "
                              "Holdfast-Session and Holdfast-Fence from the leadership grant");
    if (!hf_sid_parse(session, &call->fence.session))
        return hf_call_refuse(call, HF_INVALID,
                              "Holdfast-Session must be 32 lower-case hex digits");
    call->fence.revision = strtoull(fence, &end, 10);
    if (fence[0] < '0' || fence[0] > '9' || *end != '\0')
        return hf_call_refuse(call, HF_INVALID, "Holdfast-Fence must be a number");
    hf_call_heard(call);
    return true;
}

/* Sets call->ref, and refuses names and ids that could not be stored. Answers the call when it
 * returns false. */
static bool params_check(struct hf_call *call, const struct hf_route *route)
{
    if (!hf_route_is_of_cluster(route))
        return true;
    struct hf_keyspace ks = hf_call_pending(call);
    bool allows_slashes = strstr(route->pattern, "/observed") != NULL ||
                          strstr(route->pattern, "/gc") != NULL ||
                          strstr(route->pattern, "{cluster}/events") != NULL;
    bool is_valid = allows_slashes
                        ? hf_observed_ref_find(&call->ref, ks, call->params[0], call->params[1])
                        : hf_cluster_ref_find(&call->ref, ks, call->params[0], call->params[1]);
    if (!is_valid)
        return hf_call_refuse(
            call, HF_INVALID,
            "namespace and cluster must be 1 to %d bytes of UTF-8 without '/', control characters "
            "or invisible characters, and must not be '.' or '..'",
            HF_NAME_MAX);
    bool job = strstr(route->pattern, "{job}") != NULL;
    bool id = route->kind != NULL && strstr(route->pattern, "{id}") != NULL;
    if ((job || id) && !hf_job_id_is_valid(call->params[2]))
        return hf_call_refuse(call, HF_INVALID,
                              "'%.40s' is not a valid id: expected 32 lower-case hex digits",
                              call->params[2]);
    return true;
}

static void handler_run(struct hf_call *call)
{
    if ((call->route->flags & HF_ROUTE_PROVEN) != 0)
        hf_call_read(call, call->route->handler);
    else
        call->route->handler(call);
}

/* The whole body has arrived; hf_http_collect has bounded its size. Clients send "{}" or "null"
 * in place of no body. */
static void body_cb(struct hf_http_exchange *req, struct hf_buf *body)
{
    struct hf_call *call =
        HF_CONTAINER_OF((struct hf_rpc_owner *)hf_http_arg(req), struct hf_call, owner);
    bool wanted = (call->route->flags & HF_ROUTE_BODY) != 0;

    hf_json_begin();
    if ((call->route->flags & HF_ROUTE_REPLACES_NUL) != 0)
        hf_json_replace_nul(body->data, body->size);
    if (wanted)
        call->body = hf_json_load(hf_buf_bytes(body), &call->error);
    if (wanted && call->body == NULL)
        hf_call_fail(call, call->error.status);
    else if (!wanted && hf_route_is_strict(call->route) && body->size > strlen("null"))
        hf_call_refuse(call, HF_INVALID, "this route takes no body; see docs/openapi.yaml");
    else
        handler_run(call);
}

/* For a route without a body. A small body is read so that the connection can serve another request.
 * A strict route reads any body, because the headers do not show the size of a chunked one. */
static bool reads_unwanted_body(const struct hf_call *call)
{
    const char *length = hf_http_header(call->req, "content-length");

    return hf_http_has_body(call->req) &&
           (hf_route_is_strict(call->route) || (length != NULL && strlen(length) <= 3));
}

/* Parameters after the type are ignored: "application/json; charset=utf-8" is application/json. */
static bool content_type_is(const char *value, const char *wanted)
{
    size_t n = strlen(wanted);

    return value != NULL && strncmp(value, wanted, n) == 0 &&
           (value[n] == '\0' || value[n] == ';' || value[n] == ' ');
}

/* A proxy may replace User-Agent. */
static const char *agent_of(const struct hf_http_exchange *req)
{
    const char *agent = hf_http_header(req, "holdfast-agent");

    return agent != NULL ? agent : hf_http_header(req, "user-agent");
}

/* Whether a person is behind the request: our CLI says so, and so does the name of the program with
 * which people call a server by hand. The plugin sends its own name; older ones sent that of Java's
 * client. */
bool hf_call_is_of_person(const struct hf_http_exchange *req)
{
    static const char *const programs[] = {
        "curl/",           "Wget/",     "HTTPie/",          "xh/",
        "PostmanRuntime/", "insomnia/", "python-requests/", "Mozilla/"};
    const char *agent = agent_of(req);

    if (hf_http_header(req, "holdfast-by-hand") != NULL)
        return true;
    for (size_t i = 0; agent != NULL && i < HF_COUNT_OF(programs); i++) {
        if (strncmp(agent, programs[i], strlen(programs[i])) == 0)
            return true;
    }
    return false;
}

/* Decides whether the change goes to the audit trail: on routes for admins, and on any route
 * when the caller has the role admin, even with a JobManager's session and fence. JobManagers'
 * own calls are not recorded. Without an access file nobody has a role, and the client's program
 * decides. */
static bool is_by_hand(const struct hf_call *call)
{
    const struct hf_route *route = call->route;

    if (route->need == HF_NEED_ADMIN || route->need == HF_NEED_ADMIN_ALL)
        return true;
    if (call->service->access == NULL)
        return call->of_person;
    return call->who.role == HF_ROLE_ADMIN;
}

/* Checks leadership, path parameters, fence and type of the body, in this order. Paths that do not
 * exist are refused only here: a caller without credentials learns nothing about which there are.
 * False: the call has been refused. */
static bool call_check(struct hf_call *call)
{
    const struct hf_route *route = call->route;
    const char *type = hf_http_header(call->req, "content-type");

    if (route == NULL)
        return hf_call_refuse(call, call->path_known ? HF_METHOD : HF_NOT_FOUND,
                              "%s: see docs/reference/http-api.md",
                              call->path_known ? "method not allowed" : "no such path");
    call->of_person = hf_call_is_of_person(call->req);
    call->audited = is_by_hand(call);
    if ((route->flags & HF_ROUTE_LEADER) != 0 && !call->service->ops->leads(call->service))
        return hf_call_refuse(call, HF_NOT_LEADER, "this replica is not the leader");
    if (!params_check(call, route) || !hf_query_check(call) ||
        ((route->flags & HF_ROUTE_FENCED) != 0 && !fence_parse(call)))
        return false;
    if ((route->flags & HF_ROUTE_BODY) != 0 && !content_type_is(type, "application/json"))
        return hf_call_refuse(call, HF_WRONG_TYPE, "Content-Type must be application/json");
    if ((route->flags & HF_ROUTE_RAW) != 0 && !content_type_is(type, "application/octet-stream"))
        return hf_call_refuse(call, HF_WRONG_TYPE, "Content-Type must be application/octet-stream");
    return true;
}

void hf_call_start(struct hf_call *call)
{
    if (!call_check(call))
        return;
    if ((call->route->flags & HF_ROUTE_BODY) != 0)
        hf_http_collect(call->req, call->service->config->body_max, body_cb);
    else if ((call->route->flags & HF_ROUTE_RAW) == 0 && reads_unwanted_body(call))
        hf_http_collect(call->req, SMALL_BODY_MAX, body_cb);
    else
        handler_run(call);
}

bool hf_call_agent_has(const struct hf_call *call, const char *text)
{
    const char *agent = call->req != NULL ? agent_of(call->req) : NULL;

    return agent != NULL && strstr(agent, text) != NULL;
}

/* Without an access file there are no roles. */
bool hf_call_is_of_plugin(const struct hf_call *call)
{
    return call->who.role == HF_ROLE_JOBMANAGER || hf_call_agent_has(call, "holdfast-flink");
}
