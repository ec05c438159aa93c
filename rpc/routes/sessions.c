/* Sessions, leadership and published addresses: docs/reference/http-api.md sections 2 and 3.
 *
 * Sessions live in two places. The store knows which there are and who leads; the table in
 * memory (election/sessions.h) knows for how long each has been promised life, and decides who
 * is next.
 *
 *    open    into the table first, then the transaction; if that fails, out of the table again
 *    renew   memory only, so that thousands of JobManagers cost the storage nothing
 *    close   the table ends the session and grants the leadership on, in one transaction
 *
 * A client hears of a session's end only when that end is durable.
 */
#include "rpc/routes/handlers.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/text.h"
#include "rpc/guard.h"
#include "rpc/routes/run_facts.h"
#include "rpc/routes/waiting_import.h"
#include "rpc/session_life.h"
#include "rpc/streams.h"
#include "rpc/liveness.h"
#include "rpc/rpc_state.h"
#include "store/catalog_events.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* False: too long. NULL is copied as "". */
static bool copy_text(char *out, size_t size, const char *text)
{
    return (size_t)snprintf(out, size, "%s", hf_text_or(text, "")) < size;
}

/* A session that is being opened, and what the owner it names means for the cluster
 * (docs/reference/http-api.md section 2, Owners). */
struct opening {
    struct hf_call *call;
    struct hf_cluster_owner owner;
    struct hf_owner_report report;
    char id[33]; /* of the quarantine, if there is one */
};

/* Runs whenever the call ends. If the session did not become durable, it is taken out of the
 * table: otherwise it could be granted a leadership that no client holds. */
static void session_not_opened(void *arg)
{
    struct opening *opening = arg;
    struct hf_call *call = opening->call;

    if (call->undo) {
        hf_sessions_close(call->service->sessions, call->fence.session);
        call->service->ops->sessions_kick(call->service);
    }
    hf_free(opening);
}

/* One line for each change of owner, with whatever is needed to undo it. */
static void owner_log(enum hf_log_level level, const char *event, const struct opening *opening)
{
    const struct hf_owner_report *report = &opening->report;

    hf_log(
        level, event,
        "cluster=%s owner=%s owner_name=%s former=%s former_name=%s quarantine=%s graphs=%" PRIu64
        " jobs=%" PRIu64 " trashed=%s",
        hf_cluster_label(opening->call->ref.path).text, hf_log_quote(opening->owner.id).text,
        hf_log_quote(opening->owner.name).text, hf_log_quote(report->before.id).text,
        hf_log_quote(report->before.name).text,
        report->change == HF_OWNER_QUARANTINED ? opening->id : "-", report->graphs, report->jobs,
        report->trashed[0] != '\0' ? report->trashed : "-");
}

/* The session and what happened to the earlier owner's state are durable: counts, logs, and
 * tells the client. */
static void owner_came(const struct opening *opening)
{
    const struct hf_owner_report *report = &opening->report;
    struct hf_rpc_stats *stats = &opening->call->rpc->stats;

    switch (report->change) {
    case HF_OWNER_SAME:
        break;
    case HF_OWNER_FIRST:
        owner_log(HF_LOG_INFO, "owner.recorded", opening);
        break;
    case HF_OWNER_REPLACED:
        owner_log(HF_LOG_INFO, "owner.replaced", opening);
        break;
    case HF_OWNER_ADOPTED:
        stats->owner_adoptions++;
        owner_log(HF_LOG_WARN, "owner.adopted", opening);
        break;
    case HF_OWNER_QUARANTINED:
        stats->owner_quarantines++;
        owner_log(HF_LOG_WARN, "owner.quarantined", opening);
        json_object_set_new(
            opening->call->answer, "quarantine",
            json_pack("{s:s, s:s, s:s, s:I, s:I}", "id", opening->id, "owner", report->before.id,
                      "owner_name", report->before.name, "graphs", (json_int_t)report->graphs,
                      "jobs", (json_int_t)report->jobs));
        break;
    }
}

/* The session is durable. Its time-to-live is promised from here on, since the write may have
 * taken long. */
static void session_opened(struct hf_call *call)
{
    struct hf_service *service = call->service;
    uint64_t remaining = 0;

    call->undo = false;
    enum hf_status status =
        hf_sessions_renew(service->sessions, call->fence.session, service->ops->now_ms(service),
                          service->ops->proof_ms(service), &remaining);
    if (status != HF_OK) {
        hf_call_refuse(call, status == HF_GONE ? HF_GONE : HF_UNKNOWN,
                       status == HF_GONE
                           ? "the session has ended; open a new one with a new id"
                           : "leadership cannot be confirmed at the moment; retry the request");
        return;
    }
    hf_session_life_add(service, call->fence.session, remaining, call->answer);
    json_object_set_new(call->answer, "revision",
                        json_integer((json_int_t)call->submission.revision));
    owner_came(call->arg);
    hf_call_answer(call, json_incref(call->answer));
}

/* Adds to the transaction what a new owner of the cluster causes: HF_CONFLICT while a JobManager
 * of another owner lives, else quarantine or adoption. Nothing when the transaction is empty:
 * the same session was opened before. */
static enum hf_status owner_comes(struct opening *opening)
{
    struct hf_call *call = opening->call;
    struct hf_service *service = call->service;

    if (call->txn.op_count == 0 || opening->owner.id[0] == '\0')
        return HF_OK;
    hf_call_trash_id(call, opening->id);
    struct hf_session_id living;
    bool lives = hf_sessions_living(service->sessions, call->ref.path, &living);
    bool adopts = strcmp(service->config->orphans_on_new_owner, "adopt") == 0;
    enum hf_status status =
        hf_catalog_owner_comes(hf_call_edit(call), &opening->owner, adopts, lives ? &living : NULL,
                               opening->id, &opening->report);
    if (status == HF_CONFLICT) {
        call->rpc->stats.owner_refusals++;
        hf_log_warn("owner.refused", "cluster=%s error=%s", hf_cluster_label(call->ref.path).text,
                    hf_log_quote(call->error.text).text);
    }
    bool told = opening->report.change == HF_OWNER_QUARANTINED ||
                opening->report.change == HF_OWNER_ADOPTED;
    if (status == HF_OK && told) {
        call->audited = true;
        if (opening->report.change == HF_OWNER_ADOPTED)
            snprintf(call->note, sizeof call->note, " adopted by a new owner");
        else
            snprintf(call->note, sizeof call->note, " quarantine %s", opening->id);
    }
    return status;
}

/* call->undo is set only if this call has put the session there: a repeated open must not end it
 * by failing. */
static enum hf_status session_to_table(struct hf_call *call, uint64_t ttl_ms)
{
    struct hf_service *service = call->service;
    struct hf_session_id sid = call->fence.session;
    struct hf_session_view view;

    bool there = hf_sessions_view(service->sessions, sid, &view);
    if (!there && hf_sessions_are_reserved(service->sessions, call->ref.path, call->passes_quotas))
        return hf_error_set(&call->error, HF_LIMIT,
                            "the last tenth of limit.sessions is reserved for smaller namespaces. "
                            "Raise the limit, or set limit.namespace.sessions");
    enum hf_status status = hf_sessions_open(service->sessions, sid, call->ref.path, ttl_ms,
                                             service->ops->now_ms(service));
    /* The registered clusters of a large namespace can fill the last tenth, so small namespaces get
     * a tenth beyond the limit. */
    uint64_t max = service->config->sessions_max;
    if (status == HF_LIMIT && service->config->namespace_sessions_max == 0 &&
        hf_sessions_count(service->sessions) < max + max / 10 &&
        !hf_sessions_are_reserved(service->sessions, call->ref.path, false))
        status = hf_sessions_load(service->sessions, sid, call->ref.path, ttl_ms,
                                  service->ops->now_ms(service));
    call->undo = status == HF_OK && !there;
    if (status == HF_LIMIT)
        hf_error_set(&call->error, status,
                     "the session limit is reached (limit.sessions or limit.namespace.sessions)");
    return status;
}

/* Registers the cluster too when it is new. All checks come before the table is changed. */
void hf_handler_session_open(struct hf_call *call)
{
    const struct hf_config *config = call->service->config;
    struct hf_session_info session = {0};
    struct hf_cluster_info cluster = {0};
    struct hf_cluster_info known;
    const char *sid;
    const char *holder;
    const char *version = NULL;
    const char *storage = NULL;
    const char *checkpoints = NULL;
    const char *owner = NULL;
    const char *owner_name = NULL;
    json_int_t ttl;

    if (!hf_call_unpack(call, "{s:s, s:s, s:I, s?:s, s?:s, s?:s, s?:s, s?:s}", "session", &sid,
                        "holder", &holder, "ttl_ms", &ttl, "flink_version", &version, "storage_dir",
                        &storage, "checkpoint_dir", &checkpoints, "owner", &owner, "owner_name",
                        &owner_name))
        return;
    if (!hf_sid_parse(sid, &call->fence.session)) {
        hf_call_refuse(call, HF_INVALID, "session must be 32 random lower-case hex digits");
        return;
    }
    if (ttl < (json_int_t)config->session_ttl_min || ttl > (json_int_t)config->session_ttl_max) {
        hf_call_refuse(call, HF_INVALID,
                       "ttl_ms: %" PRId64 " is not a number from %" PRIu64 " to %" PRIu64
                       " (session.ttl-min, session.ttl-max)",
                       (int64_t)ttl, config->session_ttl_min, config->session_ttl_max);
        return;
    }
    if (!hf_guard_folder(call, storage) || !hf_guard_folder(call, checkpoints))
        return;
    struct opening *opening = hf_calloc(1, sizeof *opening);
    if (opening == NULL) {
        hf_call_fail(call, HF_NO_MEMORY);
        return;
    }
    opening->call = call;
    call->arg = opening;
    call->arg_free = session_not_opened;
    if (!copy_text(opening->owner.id, sizeof opening->owner.id, owner) ||
        !copy_text(opening->owner.name, sizeof opening->owner.name, owner_name)) {
        hf_call_refuse(call, HF_INVALID, "owner (%d bytes) or owner_name (%d) is too long",
                       HF_OWNER_ID_MAX, HF_OWNER_NAME_MAX);
        return;
    }
    if (!copy_text(session.holder, sizeof session.holder, holder) ||
        !copy_text(cluster.flink_version, sizeof cluster.flink_version, version) ||
        !copy_text(cluster.storage_dir, sizeof cluster.storage_dir, storage) ||
        !copy_text(cluster.checkpoint_dir, sizeof cluster.checkpoint_dir, checkpoints)) {
        hf_call_refuse(call, HF_INVALID,
                       "holder (255 bytes), flink_version (63) or a directory (1023) is too long");
        return;
    }
    session.ttl_ms = (uint64_t)ttl;
    session.opened_ms = call->service->ops->wall_ms(call->service);
    cluster.registered_ms = session.opened_ms;
    opening->owner.since_ms = session.opened_ms;
    call->then = session_opened;
    struct hf_keyspace ks = hf_call_pending(call);
    /* A quota never keeps a known cluster from opening sessions: its jobs could not fail over otherwise. */
    call->passes_quotas = hf_cluster_get(ks, &call->ref, &known);
    enum hf_status status = hf_waiting_import_check(call, holder, &cluster);
    if (status == HF_OK)
        status =
            hf_catalog_session_open(hf_call_edit(call), call->fence.session, &session, &cluster);
    if (status == HF_OK)
        status = owner_comes(opening);
    if (status == HF_OK)
        status = hf_call_check_quota(call);
    /* The table first: only it can end the session again once the session is durable. */
    if (status == HF_OK)
        status = session_to_table(call, session.ttl_ms);
    call->passes_quotas = true; /* they have been checked */
    hf_call_commit(
        call, status,
        hf_store_json_add(call->service, json_pack("{s:s, s:I}", "session", sid, "ttl_ms", ttl)));
}

bool hf_call_session_of_path(struct hf_call *call)
{
    struct hf_session_view view;

    if (!hf_sid_parse(call->params[2], &call->fence.session))
        return hf_call_refuse(call, HF_INVALID, "a session id must be 32 lower-case hex digits");
    if (hf_sessions_view(call->service->sessions, call->fence.session, &view) &&
        strcmp(view.cluster, call->ref.path) != 0)
        return hf_call_refuse(call, HF_NOT_FOUND, "this session belongs to another cluster");
    hf_call_heard(call);
    return true;
}

/* Answered from memory, without the storage. What is promised counts from the last proof of
 * leadership, so it ends before another replica of the daemon could grant the leadership to a
 * second JobManager. */
static void session_renew(struct hf_call *call)
{
    struct hf_service *service = call->service;
    uint64_t remaining = 0;

    enum hf_status status =
        hf_sessions_renew(service->sessions, call->fence.session, service->ops->now_ms(service),
                          service->ops->proof_ms(service), &remaining);
    if (status == HF_GONE) {
        hf_call_session_gone(call);
        return;
    }
    if (status != HF_OK) {
        hf_call_refuse(call, status, "leadership cannot be confirmed at the moment");
        return;
    }
    hf_call_answer(call,
                   hf_session_life_add(service, call->fence.session, remaining, json_object()));
}

static void withdrawal_written(struct hf_call *call)
{
    if (hf_liveness_is_promise_stored(call))
        hf_call_refuse(call, HF_UNAVAILABLE,
                       "the withdrawal of lost_node_ms could not be stored yet; retry the request");
    else
        session_renew(call);
}

void hf_handler_session_renew(struct hf_call *call)
{
    if (!hf_call_session_of_path(call) || !hf_liveness_renewal(call))
        return;
    if (hf_liveness_withdraws(call))
        hf_call_read(call, withdrawal_written);
    else
        session_renew(call);
}

void hf_handler_session_events(struct hf_call *call)
{
    if (!hf_call_session_of_path(call))
        return;
    if (call->service->ops->attached != NULL && hf_call_is_of_plugin(call))
        call->service->ops->attached(call->service, &call->ref,
                                     hf_call_agent_has(call, "submission-records"));
    hf_rpc_stream_session(call);
}

/* This read was submitted after the session's end, so the confirmed state shows whether that was
 * written. */
static void session_close_written(struct hf_call *call)
{
    struct hf_session_info session;

    if (hf_session_get(hf_call_confirmed(call), call->fence.session, &session))
        hf_call_refuse(call, HF_UNKNOWN,
                       "the end of the session could not be written yet; retry the request");
    else
        hf_call_answer(call, json_pack("{s:b}", "ended", 1));
}

/* A session that has ended before is a success: the call may be a repetition. */
static void session_close_read(struct hf_call *call)
{
    struct hf_service *service = call->service;
    struct hf_session_info session;

    if (!hf_session_get(hf_call_confirmed(call), call->fence.session, &session)) {
        hf_call_answer(call, json_pack("{s:b}", "ended", 0));
        return;
    }
    /* By the table, so that the next contender is granted the leadership in the same
     * transaction. */
    if (call->of_person)
        hf_sessions_revoke(service->sessions, call->fence.session);
    else
        hf_sessions_close(service->sessions, call->fence.session);
    service->ops->sessions_kick(service);
    hf_call_read(call, session_close_written);
}

void hf_handler_session_close(struct hf_call *call)
{
    struct hf_session_info session;

    if (!hf_call_session_of_path(call))
        return;
    /* An administrator ends a JobManager's session: recorded, if there is a session to end. */
    if (call->audited && hf_session_get(hf_call_pending(call), call->fence.session, &session))
        hf_call_audit(call, session_close_read);
    else
        hf_call_read(call, session_close_read);
}

/* ---------------------------------------------------------------------- leader map */

void hf_handler_leader_get(struct hf_call *call)
{
    hf_call_answer(call, hf_leader_map(hf_call_confirmed(call), call->ref.path));
}

void hf_handler_leader_watch(struct hf_call *call)
{
    hf_rpc_stream_watch(call);
}

/* Watchers are told after the answer, and only of a real change: an empty transaction means that
 * the address was published before. */
static void address_written(struct hf_call *call)
{
    struct hf_rpc *rpc = call->rpc;
    struct hf_cluster_ref ref = call->ref;
    bool changed = call->submission.txn != NULL;

    hf_call_answer_written(call);
    if (changed)
        hf_rpc_leader_changed(rpc, ref.path);
}

/* Publishes the address of a component, "dispatcher" for example, for TaskManagers and clients
 * to find. */
void hf_handler_leader_put(struct hf_call *call)
{
    struct hf_address_info address = {{0}, {0}};
    const char *leader_session;
    const char *text;

    if (!hf_call_unpack(call, "{s:s, s:s}", "leader_session", &leader_session, "address", &text))
        return;
    if (!copy_text(address.leader_session, sizeof address.leader_session, leader_session) ||
        !copy_text(address.address, sizeof address.address, text)) {
        hf_call_refuse(call, HF_INVALID,
                       "leader_session must be a UUID, and address at most 2047 bytes");
        return;
    }
    enum hf_status status = hf_catalog_publish(hf_call_edit(call), call->params[2], &address);
    const char *job = hf_component_job(call->params[2]);
    if (status == HF_OK && job != NULL && call->txn.op_count > 0) {
        struct hf_run_facts facts;
        json_t *header = hf_run_facts_read(call, job, &facts);
        hf_catalog_publish_events(hf_call_edit(call), job, facts.wall_ms);
        hf_catalog_runs_started(hf_call_edit(call), &facts);
        json_decref(header);
    }
    call->then = address_written;
    hf_call_commit(call, status, json_object());
}

/* An address that is not there is a success with "removed":false. */
void hf_handler_leader_delete(struct hf_call *call)
{
    bool removed = false;

    enum hf_status status = hf_catalog_withdraw(hf_call_edit(call), call->params[2], &removed);
    call->then = address_written;
    hf_call_commit(call, status, json_pack("{s:b}", "removed", removed));
}
