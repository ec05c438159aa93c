#include "rpc/liveness.h"

#include "base/hash_table.h"
#include "base/memory.h"
#include "base/text.h"
#include "loop/clock.h"
#include "rpc/rpc_state.h"
#include "store/probe_records.h"

#include <stdio.h>
#include <string.h>

enum { ADDRESS_SIZE = HF_PROBE_ADDRESS_SIZE, LOST_NODE_MIN_MS = 1000 };

struct hf_jobmanager {
    struct hf_session_id sid;
    struct hf_rpc *rpc;
    struct hf_monitor *monitor;
    hf_liveness_send send_event; /* NULL: inherited, and it has not attached a stream here */
    /* The session that it was told to probe; all zeros: none. */
    struct hf_session_id peer;
    uint64_t report;       /* number of the latest one */
    bool needs_peer_event; /* its stream is new */
    bool line_changed;     /* since the monitor's last step */
    bool is_peer_new;      /* it has not received `peer` yet */
    /* From the submission of an armed record until a later, unarmed record is durable. */
    bool is_promise_stored;
    const struct record_write *last_write; /* NULL: it has returned */
    bool is_indexed;                       /* in rpc->jobmanager_addresses */
    bool not_added;                        /* set by uthash: no memory */
    UT_hash_handle hh;
    UT_hash_handle by_address;
    char address[]; /* of its RPC service; "": it does not probe, and is probed once it leads */
};

struct record_write {
    struct hf_service_done done;
    struct hf_submission submission;
    struct hf_txn txn;
    struct hf_rpc *rpc;
    struct hf_session_id sid;
    bool is_armed;
};

static const struct hf_session_id no_session;

static bool is_same(struct hf_session_id a, struct hf_session_id b)
{
    return memcmp(a.bytes, b.bytes, sizeof a.bytes) == 0;
}

static struct hf_jobmanager *find(struct hf_rpc *rpc, struct hf_session_id sid)
{
    struct hf_jobmanager *jm;

    HASH_FIND(hh, rpc->jobmanagers, sid.bytes, sizeof sid.bytes, jm);
    return jm;
}

static struct hf_jobmanager *leader_of(struct hf_rpc *rpc, const char *cluster)
{
    struct hf_session_id sid;

    return hf_sessions_leader(rpc->service->sessions, cluster, &sid) ? find(rpc, sid) : NULL;
}

/* ----------------------------------------------------------------------- probe records */

static void promise_removed(struct hf_jobmanager *jm)
{
    if (!jm->is_promise_stored)
        return;
    jm->is_promise_stored = false;
    jm->line_changed = true; /* for a peer event that was held back */
    hf_monitor_event(jm->monitor);
}

static void record_written(struct hf_service_done *done, struct hf_submission *submission)
{
    struct record_write *write = HF_CONTAINER_OF(done, struct record_write, done);
    struct hf_jobmanager *jm = find(write->rpc, write->sid);

    if (jm != NULL && jm->last_write == write) {
        jm->last_write = NULL;
        if (submission->status == HF_OK && !write->is_armed)
            promise_removed(jm);
    }
    hf_txn_release(&write->txn);
    hf_free(write);
}

/* Writes the record if it differs from the stored one; NULL deletes it. The number of records is
 * bounded by the sessions, so they may use the reserve of a full store. */
static void record_write(struct hf_rpc *rpc, struct hf_session_id sid,
                         const struct hf_probe_record *record)
{
    struct hf_service *service = rpc->service;
    struct hf_jobmanager *jm = find(rpc, sid);
    struct record_write *write = hf_calloc(1, sizeof *write);

    if (write == NULL)
        return;
    write->is_armed = record != NULL && record->lost_node_ms != 0;
    hf_txn_init(&write->txn);
    hf_probe_record_put(service->ops->pending(service), hf_probe_key(sid).text, record,
                        &write->txn);
    if (write->txn.op_count == 0 || hf_txn_status(&write->txn) != HF_OK) {
        /* An armed record that was rejected leaves nothing to remove. */
        if (jm != NULL && jm->last_write == NULL && hf_txn_status(&write->txn) == HF_OK &&
            !write->is_armed)
            promise_removed(jm);
        hf_txn_release(&write->txn);
        hf_free(write);
        return;
    }
    write->done.done = record_written;
    write->rpc = rpc;
    write->sid = sid;
    write->submission = (struct hf_submission){
        .txn = &write->txn,
        .makes_room = true,
        .is_routine = write->is_armed || jm == NULL || !jm->is_promise_stored,
        .scope = "",
        .arg = &write->done};
    if (jm != NULL) {
        jm->last_write = write;
        jm->is_promise_stored |= write->is_armed;
    }
    service->ops->submit(service, &write->submission);
}

/* A failed write is repeated after the monitor's next step, which each renewal causes. */
static void record_update(struct hf_jobmanager *jm)
{
    struct hf_service *service = jm->rpc->service;
    struct hf_probe_record record;
    struct hf_session_view view;

    if (!service->ops->leads(service) || !hf_sessions_view(service->sessions, jm->sid, &view) ||
        !view.leads)
        return;
    hf_probe_record_get(service->ops->pending(service), hf_probe_key(jm->sid).text, &record);
    hf_monitor_record(jm->monitor, &record);
    snprintf(record.address, sizeof record.address, "%s", jm->address);
    record.standby = record.standby_result != 0 || record.lost_node_ms != 0 ? jm->peer : no_session;
    record_write(jm->rpc, jm->sid, &record);
}

bool hf_liveness_is_promise_stored(struct hf_call *call)
{
    const struct hf_jobmanager *jm = find(call->rpc, call->fence.session);

    return jm != NULL && jm->is_promise_stored;
}

bool hf_liveness_withdraws(struct hf_call *call)
{
    return hf_liveness_is_promise_stored(call) &&
           hf_call_query_number(call, "lost_node_ms", 0, HF_DAY) == 0;
}

/* ------------------------------------------------------------------ leader and standby */

/* peer NULL: there is none any more. */
static void peer_send(struct hf_jobmanager *jm, const struct hf_jobmanager *peer)
{
    struct hf_session_view view;
    char sid[33];

    if (jm->send_event == NULL || !hf_sessions_view(jm->rpc->service->sessions, jm->sid, &view) ||
        view.stream == NULL)
        return;
    jm->needs_peer_event = false;
    jm->is_peer_new = false;
    hf_hex_encode(jm->peer.bytes, sizeof jm->peer.bytes, sid);
    hf_json_begin();
    jm->send_event(view.stream, json_pack("{s:s, s:s?, s:s?}", "event", "peer", "session",
                                          peer != NULL ? sid : NULL, "address",
                                          peer != NULL ? peer->address : NULL));
}

static void peer_set(struct hf_jobmanager *jm, const struct hf_jobmanager *peer)
{
    struct hf_session_id sid = peer != NULL ? peer->sid : no_session;
    bool is_new = !is_same(jm->peer, sid);

    jm->peer = sid;
    if (is_new) {
        jm->is_peer_new = true;
        hf_detector_standby_changed(hf_monitor_event(jm->monitor));
        record_update(jm);
    }
    /* A new peer disarms the leader. */
    if (jm->is_peer_new ? !jm->is_promise_stored : jm->needs_peer_event && jm->address[0] != '\0')
        peer_send(jm, peer);
}

void hf_rpc_line_changed(struct hf_rpc *rpc, const char *cluster)
{
    struct hf_jobmanager *leader = leader_of(rpc, cluster);
    struct hf_jobmanager *standby = NULL;
    struct hf_session_view view;
    struct hf_session_id sid;

    if (leader == NULL || leader->address[0] == '\0')
        return;
    struct hf_jobmanager *former = find(rpc, leader->peer);
    /* After a takeover, the stored pair stays until both have reconnected or one has ended. */
    if (former == NULL && !is_same(leader->peer, no_session) &&
        hf_sessions_view(rpc->service->sessions, leader->peer, &view))
        return;
    if (former != NULL && leader->send_event == NULL)
        standby = former;
    else if (hf_sessions_successor(rpc->service->sessions, cluster, &sid))
        standby = find(rpc, sid);
    if (standby != NULL && standby->address[0] == '\0')
        standby = NULL;
    if (former != NULL && former != standby)
        peer_set(former, NULL);
    peer_set(leader, standby);
    if (standby != NULL)
        peer_set(standby, leader);
}

/* A standby that does not reach the leader makes the leader renew at once: a leader that reaches
 * this daemon is not lost, even where this daemon cannot probe it. */
static void standby_reported(struct hf_jobmanager *leader, enum hf_probe_result result)
{
    hf_detector_reported(hf_monitor_event(leader->monitor), result, hf_clock_now_ms());
    if (result == HF_PROBE_UNREACHABLE) {
        leader->needs_peer_event = true;
        leader->line_changed = true;
    }
}

bool hf_liveness_renewal(struct hf_call *call)
{
    struct hf_jobmanager *jm = find(call->rpc, call->fence.session);
    enum hf_probe_result result = HF_PROBE_NONE;
    struct hf_session_id peer = no_session;
    uint64_t lost_node_ms = hf_call_query_number(call, "lost_node_ms", 0, HF_DAY);
    uint64_t report = hf_call_query_number(call, "report", UINT64_MAX, UINT64_MAX);
    char text[40];

    if (hf_call_query(call, "peer", text, sizeof text) && !hf_sid_parse(text, &peer))
        return hf_call_refuse(call, HF_INVALID,
                              "peer must be the session id of the latest peer event");
    if (lost_node_ms != 0 && lost_node_ms < LOST_NODE_MIN_MS)
        return hf_call_refuse(call, HF_INVALID, "lost_node_ms must be 0 or at least %d",
                              LOST_NODE_MIN_MS);
    /* The kernel can deliver a renewal that its client has given up after a later one. */
    if (jm == NULL || report < jm->report)
        return true;
    jm->report = report != UINT64_MAX ? report : jm->report;
    /* A report may still be about an earlier peer. */
    bool is_current = !is_same(peer, no_session) && is_same(peer, jm->peer);
    if (is_current && hf_call_query(call, "probe", text, sizeof text))
        result = hf_probe_result_of(text);
    struct hf_jobmanager *leader = leader_of(call->rpc, call->ref.path);
    hf_monitor_heard(jm->monitor);
    if (leader == jm) {
        hf_detector_armed(hf_monitor_event(jm->monitor), is_current ? lost_node_ms : 0);
        record_update(jm);
    } else if (leader != NULL) {
        standby_reported(leader, is_same(leader->peer, jm->sid) ? result : HF_PROBE_NONE);
    }
    return true;
}

/* ---------------------------------------------------------------------------- monitors */

/* Events are sent from here, in a turn of their own, since sending can end a stream. */
static void verdict_cb(void *arg, enum hf_liveness verdict)
{
    struct hf_jobmanager *jm = arg;
    struct hf_service *service = jm->rpc->service;
    struct hf_session_view view;
    char cluster[HF_SESSION_CLUSTER_MAX];

    if (hf_liveness_is_final(verdict)) {
        hf_sessions_give_up(service->sessions, jm->sid, verdict);
        service->ops->sessions_kick(service);
        return;
    }
    record_update(jm);
    if (jm->line_changed && hf_sessions_view(service->sessions, jm->sid, &view)) {
        jm->line_changed = false;
        memcpy(cluster, view.cluster, strlen(view.cluster) + 1);
        hf_rpc_line_changed(jm->rpc, cluster);
    }
}

static bool is_busy_cb(void *arg)
{
    const struct hf_jobmanager *jm = arg;

    return hf_sessions_are_postponed(jm->rpc->service->sessions, hf_clock_now_ms());
}

static struct hf_jobmanager *jobmanager_new(struct hf_rpc *rpc, struct hf_session_id sid,
                                            const char *cluster, const char *address)
{
    struct hf_cluster_label label = hf_cluster_label(cluster);
    size_t size = strlen(address) + 1;
    struct hf_jobmanager *jm = hf_calloc(1, sizeof *jm + size);
    struct hf_monitor_options options = {.grace_ms = rpc->service->config->session_close_grace,
                                         .name = label.text,
                                         .counts = &rpc->stats.probes,
                                         .arg = jm,
                                         .verdict = verdict_cb,
                                         .is_busy = is_busy_cb};

    if (jm == NULL)
        return NULL;
    jm->sid = sid;
    jm->rpc = rpc;
    memcpy(jm->address, address, size);
    jm->monitor = hf_monitor_new(rpc->heartbeat.loop, &options);
    if (jm->monitor != NULL)
        HASH_ADD(hh, rpc->jobmanagers, sid.bytes, sizeof jm->sid.bytes, jm);
    if (jm->monitor != NULL && !jm->not_added)
        return jm;
    hf_monitor_close(jm->monitor);
    hf_free(jm);
    return NULL;
}

static void address_unindex(struct hf_jobmanager *jm)
{
    if (jm->is_indexed)
        HASH_DELETE(by_address, jm->rpc->jobmanager_addresses, jm);
    jm->is_indexed = false;
}

/* Makes `jm` the holder of its address. Returns the previous holder if both are probed at the same
 * host, or NULL. */
static struct hf_jobmanager *address_index(struct hf_jobmanager *jm)
{
    const struct hf_probe_target *target = hf_monitor_current_target(jm->monitor);
    size_t size = strlen(jm->address);
    struct hf_jobmanager *previous;

    if (size == 0 || target == NULL || jm->is_indexed)
        return NULL;
    HASH_FIND(by_address, jm->rpc->jobmanager_addresses, jm->address, size, previous);
    if (previous != NULL)
        address_unindex(previous);
    jm->not_added = false;
    HASH_ADD_KEYPTR(by_address, jm->rpc->jobmanager_addresses, jm->address, size, jm);
    jm->is_indexed = !jm->not_added;
    return previous != NULL &&
                   strcmp(hf_monitor_current_target(previous->monitor)->host, target->host) == 0
               ? previous
               : NULL;
}

/* A restarted container, or a pod with a reused IP address, answers the probes that are meant for
 * its predecessor. */
static void address_take(struct hf_jobmanager *jm, const char *cluster)
{
    struct hf_jobmanager *previous = address_index(jm);
    struct hf_session_view view;

    if (previous != NULL && hf_sessions_view(jm->rpc->service->sessions, previous->sid, &view))
        hf_detector_displaced(hf_monitor_event(previous->monitor),
                              strcmp(view.cluster, cluster) == 0 ? HF_DISPLACED_BY_SAME_CLUSTER
                                                                 : HF_DISPLACED_BY_OTHER_CLUSTER);
}

/* Without memory, the session timeout applies. */
static void jobmanager_inherit(struct hf_rpc *rpc, struct hf_session_id sid, const char *cluster,
                               struct hf_probe_record *record)
{
    const struct hf_config *config = rpc->service->config;
    struct hf_jobmanager *jm = jobmanager_new(rpc, sid, cluster, record->address);

    if (jm == NULL)
        return;
    jm->peer = record->standby;
    jm->is_promise_stored = record->lost_node_ms != 0;
    if (!config->session_proof_of_death)
        record->host[0] = '\0';
    hf_monitor_inherit(jm->monitor, record, config->session_close_grace > 0,
                       HASH_COUNT(rpc->jobmanagers));
    address_index(jm);
}

void hf_rpc_sessions_inherited(struct hf_rpc *rpc)
{
    struct hf_service *service = rpc->service;
    struct hf_keyspace ks = hf_keyspace_ref(service->ops->pending(service));
    struct hf_probe_record record;
    struct hf_session_view view;
    struct hf_session_id sid;
    struct hf_walk walk;

    hf_walk_init(&walk, ks, HF_PROBES_PREFIX, "");
    while (hf_walk_step(&walk)) {
        if (!hf_sid_parse(walk.rest, &sid))
            continue;
        if (hf_sessions_view(service->sessions, sid, &view) && view.leads &&
            hf_probe_record_get(ks, hf_probe_key(sid).text, &record))
            jobmanager_inherit(rpc, sid, view.cluster, &record);
        else
            record_write(rpc, sid, NULL);
    }
    hf_keyspace_unref(ks);
}

static void target_set(struct hf_jobmanager *jm, const char *address,
                       const struct hf_http_exchange *req)
{
    struct hf_probe_target target;

    if (jm->rpc->service->config->session_proof_of_death &&
        hf_probe_target_of_jobmanager(address, hf_http_connection(req), &target))
        hf_monitor_target(jm->monitor, &target);
}

/* From the parameters rpc and rpc_tls, in the form in which Flink publishes addresses. */
static enum hf_status address_of(struct hf_call *call, char out[ADDRESS_SIZE])
{
    char host_and_port[ADDRESS_SIZE - 32];
    struct hf_probe_target target;

    out[0] = '\0';
    if (strstr(hf_http_query(call->req), "rpc=") == NULL)
        return HF_OK;
    if (!hf_call_query(call, "rpc", host_and_port, sizeof host_and_port) ||
        !hf_text_is_visible(host_and_port) || !hf_probe_target_of_replica(host_and_port, &target))
        return hf_error_set(&call->error, HF_INVALID,
                            "rpc must be the host:port of the JobManager's RPC service");
    snprintf(out, ADDRESS_SIZE, "pekko%s.tcp://flink@%s",
             hf_call_query_true(call, "rpc_tls") ? ".ssl" : "", host_and_port);
    return HF_OK;
}

enum hf_status hf_liveness_attaching(struct hf_call *call, hf_liveness_send send_event)
{
    struct hf_jobmanager *jm = find(call->rpc, call->fence.session);
    char address[ADDRESS_SIZE];

    if (address_of(call, address) != HF_OK)
        return HF_INVALID;
    if (jm == NULL)
        jm = jobmanager_new(call->rpc, call->fence.session, call->ref.path, address);
    if (jm == NULL)
        return HF_NO_MEMORY;
    jm->send_event = send_event;
    jm->needs_peer_event = true;
    jm->line_changed = true;
    hf_detector_connected(hf_monitor_event(jm->monitor), hf_clock_now_ms());
    target_set(jm, jm->address, call->req);
    address_take(jm, call->ref.path);
    struct hf_jobmanager *leader = leader_of(call->rpc, call->ref.path);
    if (leader != NULL && leader != jm)
        standby_reported(leader, HF_PROBE_NONE);
    return HF_OK;
}

void hf_liveness_published(struct hf_rpc *rpc, struct hf_session_id sid,
                           const struct hf_http_exchange *stream)
{
    struct hf_service *service = rpc->service;
    struct hf_jobmanager *jm = find(rpc, sid);
    struct hf_address_info published;
    struct hf_address_info chosen = {{0}, {0}};
    struct hf_probe_target target = {0};
    struct hf_session_view view;
    struct hf_walk walk;

    if (jm == NULL || jm->address[0] != '\0' || !hf_sessions_view(service->sessions, sid, &view) ||
        !view.leads)
        return;
    hf_walk_init(&walk, service->ops->confirmed(service, NULL), view.cluster, "/leaders/");
    while (!target.is_rpc && hf_walk_step(&walk)) {
        if (hf_address_decode(walk.entry.value, &published) &&
            hf_probe_target_of_jobmanager(published.address, hf_http_connection(stream), &target))
            chosen = published;
    }
    target_set(jm, chosen.address, stream);
}

void hf_liveness_detached(struct hf_rpc *rpc, struct hf_session_id sid, bool by_peer)
{
    struct hf_jobmanager *jm = find(rpc, sid);

    if (jm == NULL)
        return;
    jm->line_changed = true;
    struct hf_detector *detector = hf_monitor_event(jm->monitor);
    if (rpc->service->config->session_close_grace > 0)
        hf_detector_closed(detector, by_peer, hf_clock_now_ms());
}

static void jobmanager_free(struct hf_rpc *rpc, struct hf_jobmanager *jm)
{
    HASH_DEL(rpc->jobmanagers, jm);
    address_unindex(jm);
    hf_monitor_close(jm->monitor);
    hf_free(jm);
}

void hf_liveness_forget(struct hf_rpc *rpc, struct hf_session_id sid)
{
    struct hf_jobmanager *jm = find(rpc, sid);

    if (jm != NULL)
        jobmanager_free(rpc, jm);
}

void hf_liveness_forget_all(struct hf_rpc *rpc)
{
    struct hf_jobmanager *jm;
    struct hf_jobmanager *next;

    HASH_ITER(hh, rpc->jobmanagers, jm, next)
    {
        jobmanager_free(rpc, jm);
    }
}
