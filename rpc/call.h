/* rpc/call.h: one request on its way through a resource: parameters, body, transaction, answer.
 * Private to rpc/.
 *
 * A handler gets a struct hf_call whose caller is authorised and whose parameters are checked.
 * It must end in exactly one of these functions, each of which takes the call over:
 *
 *    hf_call_answer, hf_call_fail, hf_call_refuse   answer now
 *    hf_call_commit                                 write, then answer
 *    hf_call_read, hf_call_audit                    wait for the journal, then go on in `then`
 *
 * Streams, payloads and files answer the request themselves and free the call before.
 *
 * Stored state is read in two ways. What a transaction is built on is the *pending* state
 * (service->ops->pending), which includes writes that are still under way. What a client is told
 * is the *confirmed* state (hf_call_confirmed), read in `then`. Handlers of routes that only read
 * are called as `then` themselves (HF_ROUTE_PROVEN).
 */
#ifndef HF_RPC_CALL_H
#define HF_RPC_CALL_H

#include "rpc/access.h"
#include "rpc/json.h"
#include "rpc/recent_checkpoints.h"
#include "rpc/rpc.h"

#include <sys/queue.h>

/* Bytes of ?after= with its NUL: the names of any cluster, encoded as in its path, and a job. A
 * marker that is cut would bring the same entry on every page. */
enum { HF_CALL_AFTER_SIZE = HF_PATH_MAX + HF_JOB_ID_SIZE };

/* What hf_http_arg of a request points to: a call, a stream (rpc/streams.c) or a payload's
 * transfer (rpc/routes/payloads.c). `closed` is called when the connection ends before the answer
 * is complete. */
struct hf_rpc_owner {
    void (*closed)(struct hf_rpc_owner *owner, enum hf_http_end end);
};

/* Fields are set before the handler runs, unless their comment says otherwise. */
struct hf_call {
    struct hf_rpc_owner owner;
    /* What submission.arg points to: leads from the journal's answer back to the call. */
    struct hf_service_done done;
    struct hf_rpc *rpc;
    struct hf_service *service;
    /* NULL: the client has disconnected, or was answered because of the deadline. On routes that
     * mutate, functions called as `then` have to check it before they read the request; on all
     * others they are not called then. */
    struct hf_http_exchange *req;
    /* The list of calls that wait for the journal: those with `submitted`. */
    LIST_ENTRY(hf_call) link;
    /* For rpc/held_calls.c, which replaces `owner` while it holds the call. */
    TAILQ_ENTRY(hf_call) held;
    struct hf_rpc_owner owner_before;
    /* When the client is answered though the journal has not: a time of ops->now_ms. */
    uint64_t deadline_ms;
    /* The path's parameters, decoded, in the order of the route's pattern. On routes of a
     * cluster: 0 is the namespace, 1 the cluster, 2 the job, payload, session or component, 3 a
     * checkpoint. */
    char params[HF_CALL_PARAMS_MAX][HF_CALL_PARAM_SIZE];
    /* The cluster's place in the store; an empty path on routes of no cluster. */
    struct hf_cluster_ref ref;
    /* The session and fence of the headers. Routes of sessions keep the session's id of path or
     * body here. */
    struct hf_fence fence;
    /* NULL: no route fits path and method. `path_known` then tells 405 from 404. */
    const struct hf_route *route;
    bool path_known;
    /* Which of several resources with the same handler: "graphs", "results", "app.js"; NULL: the
     * handler has only one. */
    const char *kind;
    struct hf_identity who;
    /* The change is recorded in the audit trail, with the caller's name, in the same
     * transaction. */
    bool audited;
    /* The client is the CLI or a program that people use by hand, whatever its role. */
    bool of_person;
    /* This and the next three belong to rpc/guard.c: what it has to check. */
    enum hf_access_need need;
    bool of_cluster;
    /* A copy of the bearer token while Kubernetes reviews it; wiped afterwards. The call must
     * not be freed while this is set. */
    char *token;
    struct hf_review review;
    /* The parsed object of a route that takes JSON. Borrowed texts of it live as long as the
     * call. */
    json_t *body;
    /* Of hf_call_commit: sent when the submission comes back HF_OK, with "revision" added. */
    json_t *answer;
    /* Filled by the handler, usually by a function of store/catalog.h. */
    struct hf_txn txn;
    struct hf_submission submission;
    /* The journal holds `submission`, so the call must not be freed. */
    bool submitted;
    /* The route can write: an unknown outcome is answered with UNKNOWN. */
    bool mutates;
    bool makes_room; /* see hf_submission; set for routes that delete */
    /* Set by the handler for writes that a running cluster needs to go on, such as a new
     * session: a full quota stops new clusters, not those that work. */
    bool passes_quotas;
    /* The checkpoint that this call commits. It is added to rpc/recent_checkpoints.h once it is
     * durable. */
    bool is_commit;
    struct hf_recent_checkpoint committed;
    /* This call has added the session to the table in memory. If the write fails, the session is
     * taken out again. */
    bool undo;
    /* Appended to the path in the audit trail, for what the path does not say: " quarantine
     * <id>". */
    char note[64];
    char trashed[33]; /* the quarantine that a deployment moved to the trash, or "" */
    struct hf_error error;
    /* Called when the journal answers HF_OK, in place of sending `answer`. Must end the call as
     * a handler does. */
    void (*then)(struct hf_call *call);
    /* The handler's own state. `arg_free` is called with it when the call is freed, also after a
     * failure. */
    void *arg;
    void (*arg_free)(void *arg);
};

/* For rpc/rpc.c: allocates the call of a request whose header is complete. NULL: out of memory,
 * and the client has received that response. */
struct hf_call *hf_call_new(struct hf_rpc *rpc, struct hf_http_exchange *req);
/* For rpc/rpc.c: responds to the calls that have waited for the journal for timeout.request. */
void hf_calls_expire(struct hf_rpc *rpc);
/* For rpc/held_calls.c, once the caller has been let in. */
void hf_call_start(struct hf_call *call);

/* Answers with `status` (not HF_OK) and the text in call->error, and frees the call. */
void hf_call_fail(struct hf_call *call, enum hf_status status);
/* As hf_call_fail, with a text for the client: what is wrong, and what would be right. Returns
 * false, for functions that check something. */
bool hf_call_refuse(struct hf_call *call, enum hf_status status, const char *format, ...)
    HF_PRINTF(3, 4);
/* Answers 200 with the object, whose reference is taken over, and frees the call. An object that
 * could not be built (NULL, or hf_json_out_of_memory) becomes NO_MEMORY, or UNKNOWN when the
 * call mutates, because the write may have taken place by then. */
void hf_call_answer(struct hf_call *call, json_t *object);
/* Frees the call without an answer, for clients that are gone. */
void hf_call_free(struct hf_call *call);

/* Ends a mutating handler. `status` is what the catalog's function returned.
 *
 * HF_OK with operations in call->txn: submits them, and answers `answer` with "revision" added, or
 * calls `then`, once they are durable. HF_OK without operations: all of it was stored before;
 * answers the same after a barrier. Another status: fails with it, also after a barrier where it
 * was read from the state, since that state may not have become durable.
 *
 * Takes over the reference to `answer`, which may be NULL if `then` does not send call->answer. */
void hf_call_commit(struct hf_call *call, enum hf_status status, json_t *answer);
/* For functions called as `then` after a write: sends call->answer, with "revision" added. */
void hf_call_answer_written(struct hf_call *call);
/* HF_LIMIT: the transaction adds more than limit.* allows, and call->error says which.
 * hf_call_commit checks this too; call it earlier before side effects that a refusal would have
 * to undo. */
enum hf_status hf_call_check_quota(struct hf_call *call);
/* Notes the request as a sign of life of the session in call->fence, unless a person sent it. */
void hf_call_heard(struct hf_call *call);
/* Draws the id under which something goes to the trash or into quarantine: 32 hex digits. */
void hf_call_trash_id(struct hf_call *call, char out[33]);
/* For actions that are not a transaction: makes the entry in the audit trail durable, then calls
 * `then`, which carries the action out. */
void hf_call_audit(struct hf_call *call, void (*then)(struct hf_call *call));
/* Waits until everything submitted before is durable and the lead has been proven after the
 * request arrived, then calls `then`. That makes the read linearizable. */
void hf_call_read(struct hf_call *call, void (*then)(struct hf_call *call));
/* For the functions of store/catalog.h: the pending state, and what the call says. */
struct hf_edit hf_call_edit(struct hf_call *call);
/* The two states: see the top of this file. The references stay the journal's, so use them only
 * until the function returns. */
struct hf_keyspace hf_call_pending(struct hf_call *call);
struct hf_keyspace hf_call_confirmed(struct hf_call *call);

/* Takes the fields out of call->body, as json_unpack. A field that the format does not name is
 * refused, so that a misspelt one is not silently ignored. False: the call has been refused. */
bool hf_call_unpack(struct hf_call *call, const char *format, ...);
/* The body {"reason":"…"} of a quarantine. Borrowed from call->body. False as above. */
bool hf_call_reason(struct hf_call *call, const char **out_reason);
/* Copies a parameter of the query, decoded. False: absent, malformed or too long. Needs
 * call->req. */
bool hf_call_query(const struct hf_call *call, const char *name, char *out, size_t size);
/* Whether the query has name=true. */
bool hf_call_query_true(const struct hf_call *call, const char *name);
/* A parameter as a number: `absent` when it is missing or empty, at most `max`. List the names for this
 * function and the previous one in rpc/query_check.c. */
uint64_t hf_call_query_number(const struct hf_call *call, const char *name, uint64_t absent,
                              uint64_t max);

/* Whether the caller may see the cluster that an object names by "namespace" and "cluster". */
bool hf_call_sees(const struct hf_call *call, const json_t *object);
/* Whether the caller's rule is for some clusters only. */
bool hf_call_is_scoped(const struct hf_call *call);

/* Adds "leader" and "leader_ip" as far as they are known. Returns `object`, which may be NULL. */
json_t *hf_leader_add(struct hf_service *service, json_t *object);

/* Writes "sha256=" and 64 hex digits: the format of Holdfast-Digest. */
void hf_digest_text(const struct hf_hash *hash, char out[80]);
/* Parses a session id: 32 lower-case hex digits. False: something else. */
bool hf_sid_parse(const char *text, struct hf_session_id *out);

/* Whether the request comes from the CLI or another tool rather than from the plugin. */
bool hf_call_is_of_person(const struct hf_http_exchange *req);
bool hf_call_is_of_plugin(const struct hf_call *call);
/* Whether the client's Holdfast-Agent header, or without one its User-Agent header, contains this text. */
bool hf_call_agent_has(const struct hf_call *call, const char *text);

#endif
