/* What earlier owners of a cluster left: quarantines, docs/reference/http-api.md sections 2 (Owners) and
 * 7. A quarantine keeps the graphs, jobs and results of a JobManager whose cluster-id was taken
 * over by another owner or by a new deployment of the application, until a person adopts or
 * discards them.
 */
#include "rpc/routes/handlers.h"

#include "rpc/routes/trashed_jars.h"
#include "base/log.h"
#include "rpc/rpc_state.h"
#include "store/catalog_deletion.h"

#include <stdio.h>
#include <string.h>

/* In place of a quarantine's ID: the data of the current owner. */
#define CURRENT "current"

/* The last part of every key below path/suffix, which is the id of a graph or an application. */
static json_t *ids_below(struct hf_keyspace ks, const char *path, const char *suffix)
{
    struct hf_walk walk;
    json_t *list = json_array();

    hf_walk_init(&walk, ks, path, suffix);
    while (hf_walk_step(&walk))
        json_array_append_new(list, json_string(walk.rest));
    return list;
}

/* A quarantine has the same structure as a cluster, below <cluster>/former/<id>. So the
 * functions for clusters work on it. */
static json_t *quarantine_json(struct hf_call *call, struct hf_keyspace ks,
                               const struct hf_cluster_ref *ref, const char *id,
                               const struct hf_former_info *info)
{
    struct hf_cluster_ref below;

    snprintf(below.path, sizeof below.path, "%.*s/former/%s", HF_PATH_MAX - 1, ref->path, id);
    return json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:I, s:o, s:o, s:o}", "id", id, "owner", info->owner.id,
        "owner_name", info->owner.name, "next_owner", info->next.id, "next_owner_name",
        info->next.name, "since_ms", (json_int_t)info->next.since_ms, "graphs",
        ids_below(ks, below.path, "/graphs/"), "applications",
        ids_below(ks, below.path, "/applications/"), "jobs", hf_jobs_json(call, &below));
}

void hf_handler_quarantines(struct hf_call *call)
{
    struct hf_keyspace ks = hf_call_confirmed(call);
    struct hf_former_info info;
    char id[33] = "";
    json_t *list = json_array();

    while (hf_former_next(ks, &call->ref, id, &info))
        json_array_append_new(list, quarantine_json(call, ks, &call->ref, id, &info));
    json_auto_t *trashed = hf_trash_as_quarantines(call, ks);
    json_array_extend(list, trashed);
    uint64_t until_ms =
        hf_bequest_until(ks, &call->ref, call->service->ops->wall_ms(call->service));
    hf_call_answer(call, json_pack("{s:o, s:o*}", "quarantines", list, "next_owner_until_ms",
                                   until_ms != 0 ? json_integer((json_int_t)until_ms) : NULL));
}

static void quarantine_adopted(struct hf_call *call)
{
    struct hf_service *service = call->service;
    struct hf_rpc *rpc = call->rpc;
    struct hf_cluster_ref ref = call->ref;
    struct hf_session_id fenced = call->fence.session;
    bool has_fenced = json_is_true(json_object_get(call->answer, "revoked"));

    /* A bequest is counted when the next owner arrives. */
    rpc->stats.owner_adoptions += strcmp(call->params[2], CURRENT) != 0;
    hf_log_info("owner.adopted", "cluster=%s quarantine=%s who=%s", hf_cluster_label(ref.path).text,
                call->params[2], hf_log_quote(call->who.name).text);
    hf_call_answer(call, json_incref(call->answer));
    if (!has_fenced)
        return;
    hf_rpc_leader_changed(rpc, ref.path);
    hf_sessions_revoke(service->sessions, fenced);
    service->ops->sessions_kick(service);
}

static enum hf_status quarantine_adopt(struct hf_call *call, uint64_t now_ms, json_t *answer)
{
    struct hf_replacement replacement = {.wall_ms = now_ms};
    bool replaces = hf_call_query_true(call, "replace");

    if (replaces)
        hf_call_trash_id(call, replacement.id);
    enum hf_status status = hf_catalog_former_adopt(hf_call_edit(call), call->params[2],
                                                    replaces ? &replacement : NULL);
    if (replacement.has_replaced) {
        json_object_set_new(answer, "replaced", json_string(replacement.id));
        snprintf(call->note, sizeof call->note, " quarantine %s", replacement.id);
    }
    if (replacement.has_fenced) {
        json_object_set_new(answer, "revoked", json_true());
        call->fence.session = replacement.fenced;
    }
    return status;
}

static enum hf_status current_adopt(struct hf_call *call, uint64_t now_ms)
{
    struct hf_edit e = hf_call_edit(call);

    if (hf_call_query_true(call, "replace"))
        return hf_error_set(e.err, HF_INVALID, "replace requires the ID of a quarantine");
    return hf_catalog_current_adopt(e, now_ms);
}

/* The next leading JobManager recovers the jobs. Without a running JobManager, that leader may
 * belong to a new owner. */
void hf_handler_quarantine_adopt(struct hf_call *call)
{
    uint64_t now_ms = call->service->ops->wall_ms(call->service);
    bool is_current = strcmp(call->params[2], CURRENT) == 0;
    struct hf_deployment_info deployment;
    struct hf_session_id living;
    json_t *answer = json_pack("{s:b}", "adopted", 1);

    if (hf_deployment_get(hf_call_pending(call), &call->ref, &deployment))
        json_object_set_new(answer, "application", json_true());
    enum hf_status status =
        is_current ? current_adopt(call, now_ms) : quarantine_adopt(call, now_ms, answer);
    if (is_current ||
        (status == HF_OK && !hf_sessions_living(call->service->sessions, call->ref.path, &living) &&
         hf_catalog_bequeath(hf_call_edit(call), now_ms)))
        json_object_set_new(answer, "next_owner_until_ms",
                            json_integer((json_int_t)(now_ms + HF_BEQUEST_MS)));
    call->then = quarantine_adopted;
    hf_call_commit(call, status != HF_OK ? status : hf_txn_status(&call->txn), answer);
}

/* Moves the quarantine to the trash, under the same id. */
void hf_handler_quarantine_discard(struct hf_call *call)
{
    uint64_t now_ms = call->service->ops->wall_ms(call->service);

    hf_call_commit(call, hf_catalog_former_discard(hf_call_edit(call), call->params[2], now_ms),
                   json_pack("{s:s}", "trash", call->params[2]));
}

static void deployment_quarantined(struct hf_call *call)
{
    hf_log_warn("deployment.quarantined", "cluster=%s quarantine=%s trashed=%s",
                hf_cluster_label(call->ref.path).text,
                json_string_value(json_object_get(call->answer, "quarantine")),
                call->trashed[0] != '\0' ? call->trashed : "-");
    hf_call_answer_written(call);
}

static void deployment_trashed(struct hf_call *call)
{
    hf_log_warn("deployment.discarded", "cluster=%s trash=%s",
                hf_cluster_label(call->ref.path).text, call->trashed);
    hf_call_answer_written(call);
}

static bool marker_parse(struct hf_call *call, const char *text, enum hf_marker *out)
{
    static const char *const names[] = {[HF_MARKER_UNCHECKED] = "unchecked",
                                        [HF_MARKER_PRESENT] = "present",
                                        [HF_MARKER_MISSING] = "missing"};

    *out = HF_MARKER_UNUSED;
    for (size_t i = HF_MARKER_UNCHECKED; text != NULL && i < HF_COUNT_OF(names); i++) {
        if (strcmp(text, names[i]) == 0)
            *out = (enum hf_marker)i;
    }
    return text == NULL || *out != HF_MARKER_UNUSED ||
           hf_call_refuse(call, HF_INVALID, "marker must be unchecked, present or missing");
}

/* The route is exempt from quotas, because the application cannot recover its job without it. */
void hf_handler_deployment(struct hf_call *call)
{
    struct hf_deployment_info deployment = {0};
    struct hf_owner_report report;
    const char *job = "";
    const char *id = "";
    const char *marker_text = NULL;
    enum hf_marker marker;
    char quarantine[33];

    if (!hf_call_unpack(call, "{s?:s, s?:s, s?:s}", "job", &job, "id", &id, "marker",
                        &marker_text) ||
        !marker_parse(call, marker_text, &marker))
        return;
    if ((job[0] != '\0' && !hf_job_id_is_valid(job)) || strlen(id) > HF_DEPLOYMENT_ID_MAX) {
        hf_call_refuse(call, HF_INVALID,
                       "job must be 32 lower-case hex digits, and id at most %d bytes",
                       HF_DEPLOYMENT_ID_MAX);
        return;
    }
    snprintf(deployment.job, sizeof deployment.job, "%s", job);
    snprintf(deployment.id, sizeof deployment.id, "%s", id);
    hf_call_trash_id(call, quarantine);
    const uint64_t deleted_ms = hf_cluster_deleted_ms(hf_call_pending(call), &call->ref);
    enum hf_status status =
        hf_catalog_deployment_declare(hf_call_edit(call), &deployment, marker, quarantine,
                                      call->service->ops->wall_ms(call->service), &report);
    if (report.change == HF_OWNER_QUARANTINED) {
        call->then = deployment_quarantined;
        call->audited = true;
        snprintf(call->note, sizeof call->note, " quarantine %s", quarantine);
        memcpy(call->trashed, report.trashed, sizeof call->trashed);
    } else if (report.trashed[0] != '\0') {
        call->then = deployment_trashed;
        call->audited = true;
        snprintf(call->note, sizeof call->note, " trash %s", report.trashed);
        memcpy(call->trashed, report.trashed, sizeof call->trashed);
    }
    const char *set = deployment.quarantine[0] != '\0' ? deployment.quarantine : NULL;
    bool is_trashed = deployment.flags.is_trashed;
    hf_call_commit(
        call, status,
        json_pack("{s:s?, s:s*, s:o*, s:I}", "quarantine", is_trashed ? NULL : set, "trash",
                  is_trashed ? set : NULL, "first", report.is_first ? json_true() : NULL,
                  "deleted_ms", (json_int_t)deleted_ms));
}
