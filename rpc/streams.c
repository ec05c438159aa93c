/* Answers that never end: the events of a session, and the watch of a cluster's leader map
 * (docs/reference/http-api.md sections 2 and 3). One JSON object a line, and heartbeats in between, so
 * that both sides notice a dead connection.
 *
 * A stream begins as a call and takes its request over. It ends when the client disconnects,
 * when its session ends or gets another stream, when this replica loses the lead, when the client
 * loses its access, or when a line cannot be sent.
 */
#include "rpc/streams.h"

#include "base/hash_table.h"
#include "rpc/liveness.h"
#include "rpc/rpc_state.h"
#include "rpc/session_life.h"
#include "rpc/stream_guard.h"
#include "store/failsafe.h"

#include <string.h>

enum {
    /* The timer runs so many times in each session.heartbeat, and sends the heartbeats that are
     * due. */
    TICKS_PER_HEARTBEAT = 8,
    ENDED_AT_ONCE = 256, /* streams, in the turn in which the leadership is lost */
};

/* The streams of one cluster. Freed with the last of them. */
struct stream_group {
    LIST_HEAD(, stream) streams;
    bool not_added;
    UT_hash_handle hh;
    char cluster[];
};

/* Small, since each JobManager and each TaskManager has one. */
struct stream {
    struct hf_rpc_owner owner;
    struct hf_rpc *rpc;
    struct hf_http_exchange *req;
    struct stream_group *group;
    LIST_ENTRY(stream) of_group;
    TAILQ_ENTRY(stream) link;
    uint64_t beat_ms;     /* of the next heartbeat, by uv_now */
    uint64_t lead_number; /* an earlier one than the server's: the stream is about to be ended */
    bool is_watch;
    bool knows_failsafe;      /* its JobManager has declared that it supports failsafe mode */
    struct hf_session_id sid; /* of a session's stream */
    struct hf_stream_guard guard;
};

/* Takes over the reference to `object`, and returns its text with a final newline in place of the
 * NUL, to be freed. NULL: no memory. */
static char *line_of(json_t *object, size_t *out_size)
{
    char *text =
        object != NULL && !hf_json_out_of_memory() ? hf_json_text(object, JSON_COMPACT) : NULL;

    json_decref(object);
    hf_json_begin();
    *out_size = text != NULL ? strlen(text) + 1 : 0;
    if (text != NULL)
        text[*out_size - 1] = '\n';
    return text;
}

/* False: the connection is being closed, and the stream has been freed. A line that could not be
 * built ends the stream too: a client that missed an event would act on an old state. Clients
 * connect again. */
static bool line_send(struct stream *stream, const char *line, size_t size)
{
    if (line != NULL)
        return hf_http_answer_write(stream->req, (struct hf_bytes){(const uint8_t *)line, size});
    hf_http_abort(stream->req);
    return false;
}

/* Takes over the reference to `object`. False as for line_send. */
static bool stream_send(struct stream *stream, json_t *object)
{
    size_t size;
    hf_auto_free char *line = line_of(object, &size);

    return line_send(stream, line, size);
}

static struct stream_group *group_find(struct hf_rpc *rpc, const char *cluster)
{
    struct stream_group *group;

    HASH_FIND(hh, rpc->stream_groups, cluster, strlen(cluster), group);
    return group;
}

/* NULL: no memory. */
static struct stream_group *group_make(struct hf_rpc *rpc, const char *cluster)
{
    struct stream_group *group = group_find(rpc, cluster);
    size_t size = strlen(cluster);

    if (group != NULL)
        return group;
    group = hf_calloc(1, sizeof *group + size + 1);
    if (group == NULL)
        return NULL;
    memcpy(group->cluster, cluster, size + 1);
    HASH_ADD_KEYPTR(hh, rpc->stream_groups, group->cluster, size, group);
    if (!group->not_added)
        return group;
    hf_free(group);
    return NULL;
}

static void beat_schedule(struct stream *stream)
{
    struct hf_rpc *rpc = stream->rpc;

    stream->beat_ms = uv_now(rpc->heartbeat.loop) + rpc->service->config->session_heartbeat;
    TAILQ_INSERT_TAIL(&rpc->streams, stream, link);
}

/* Does not touch the request. */
static void stream_free(struct stream *stream)
{
    struct hf_rpc *rpc = stream->rpc;
    struct stream_group *group = stream->group;

    TAILQ_REMOVE(&rpc->streams, stream, link);
    LIST_REMOVE(stream, of_group);
    rpc->stats.streams--;
    hf_stream_guard_release(&stream->guard);
    hf_free(stream);
    if (!LIST_EMPTY(&group->streams))
        return;
    hf_assert(rpc->stream_groups != NULL);
    HASH_DEL(rpc->stream_groups, group);
    hf_free(group);
}

/* Ends the answer properly. This is no sign of the client's death. */
static void stream_end(struct stream *stream)
{
    struct hf_http_exchange *req = stream->req;

    hf_http_set_arg(req, NULL);
    stream_free(stream);
    hf_http_answer_end(req);
}

/* The connection has ended. If it was a session's, the failure detector takes over. */
static void stream_closed(struct hf_rpc_owner *owner, enum hf_http_end end)
{
    struct stream *stream = HF_CONTAINER_OF(owner, struct stream, owner);
    struct hf_service *service = stream->rpc->service;

    if (!stream->is_watch && hf_sessions_detach(service->sessions, stream->sid, stream))
        hf_liveness_detached(stream->rpc, stream->sid, end == HF_HTTP_PEER_CLOSED);
    stream_free(stream);
    service->ops->sessions_kick(service);
}

/* A session keeps its leadership, so a JobManager whose token was rotated attaches again with the
 * new one. Without a stream, a standby is not elected. */
static void stream_revoke(struct stream *stream)
{
    if (!stream->is_watch)
        hf_sessions_detach(stream->rpc->service->sessions, stream->sid, stream);
    stream_end(stream);
}

static struct stream *stream_new(struct hf_call *call, bool is_watch)
{
    struct stream *stream = hf_calloc(1, sizeof *stream);

    if (stream == NULL)
        return NULL;
    struct stream_group *group = hf_stream_guard_init(&stream->guard, call, is_watch)
                                     ? group_make(call->rpc, call->ref.path)
                                     : NULL;
    if (group == NULL) {
        hf_stream_guard_release(&stream->guard);
        hf_free(stream);
        return NULL;
    }
    stream->is_watch = is_watch;
    stream->owner.closed = stream_closed;
    stream->rpc = call->rpc;
    stream->req = call->req;
    stream->group = group;
    stream->lead_number = call->rpc->lead_number;
    LIST_INSERT_HEAD(&group->streams, stream, of_group);
    beat_schedule(stream);
    call->rpc->stats.streams++;
    return stream;
}

/* The call becomes a stream: the call is freed, and the request belongs to the stream. False:
 * the stream has ended already, and is freed. */
static bool stream_begin(struct stream *stream, struct hf_call *call)
{
    call->rpc->stats.answers[HF_OK]++;
    hf_http_set_arg(stream->req, &stream->owner);
    call->req = NULL;
    hf_call_free(call);
    /* Without X-Accel-Buffering nginx would hold back events until some KiB are there. */
    return hf_http_answer_begin(stream->req, 200, "application/x-ndjson",
                                "Cache-Control: no-store\r\nX-Accel-Buffering: no\r\n", -1, NULL);
}

/* ------------------------------------------------------------------------- sessions */

/* What a successor must know about the last adoption. */
static json_t *failsafe_json(const struct stream *stream)
{
    struct hf_keyspace ks = stream->rpc->service->ops->confirmed(stream->rpc->service, NULL);
    const char *cluster = stream->group->cluster;
    struct hf_failsafe last;
    struct hf_walk graphs;

    if (!hf_failsafe_get(ks, cluster, &last))
        return json_object();
    hf_walk_init(&graphs, ks, cluster, "/graphs/");
    const bool is_lost = last.state == HF_FAILSAFE_LOST;
    return json_pack("{s:b, s:b, s:b, s:I, s:I, s:s, s:b}", "enabled",
                     last.state != HF_FAILSAFE_OFF, "stopped",
                     last.state == HF_FAILSAFE_STOPPED || is_lost, "lost", is_lost, "token",
                     (json_int_t)last.token, "lease_ms", (json_int_t)last.lease_ms, "directory",
                     last.directory, "has_jobs", hf_walk_step(&graphs));
}

/* The event that tells a JobManager that it leads, docs/reference/http-api.md section 2. */
static json_t *event_granted(const struct stream *stream, const char *leader_session,
                             uint64_t fence, uint64_t remaining_ms)
{
    json_t *event =
        json_pack("{s:s, s:s, s:I, s:I}", "event", "granted", "leader_session", leader_session,
                  "fence", (json_int_t)fence, "remaining_ms", (json_int_t)remaining_ms);

    if (event != NULL && stream->knows_failsafe)
        json_object_set_new(event, "failsafe", failsafe_json(stream));
    return event;
}

/* A leader that ignored the records would resume from an old checkpoint, or revive an ended job. */
static enum hf_status failsafe_check(struct hf_call *call)
{
    struct hf_session_view view;

    if (!hf_failsafe_is_on(hf_call_pending(call), call->ref.path) ||
        (hf_sessions_view(call->service->sessions, call->fence.session, &view) && view.leads))
        return HF_OK;
    return hf_error_set(&call->error, HF_CONFLICT,
                        "cluster %s uses failsafe mode, so only a JobManager with a plugin that "
                        "supports holdfast.failsafe can lead it. To turn the mode off, let such a "
                        "JobManager lead once with holdfast.failsafe: false",
                        hf_cluster_label(call->ref.path).text);
}

void hf_rpc_dismiss_unaware(struct hf_rpc *rpc, const char *cluster_path)
{
    struct hf_sessions *sessions = rpc->service->sessions;
    struct hf_session_view view;
    struct hf_session_id sid;
    void *replaced;

    for (bool is_first = true; hf_sessions_member_next(sessions, cluster_path, is_first, &sid);
         is_first = false) {
        if (!hf_sessions_view(sessions, sid, &view) || view.leads || view.stream == NULL)
            continue;
        struct stream *stream = view.stream;
        if (!stream->knows_failsafe &&
            hf_sessions_attach(sessions, sid, NULL, false, &replaced) == HF_OK)
            stream_end(stream);
    }
}

/* The confirmed state has the last word on whether the session has ended. */
static void session_gone_read(struct hf_call *call)
{
    struct hf_session_info session;

    if (hf_session_get(hf_call_confirmed(call), call->fence.session, &session))
        hf_call_refuse(call, HF_UNAVAILABLE, "the session is about to end");
    else
        hf_call_refuse(call, HF_GONE, "the session has ended; open a new one with a new id");
}

void hf_call_session_gone(struct hf_call *call)
{
    hf_call_read(call, session_gone_read);
}

static void stream_event(void *stream, json_t *event)
{
    stream_send(stream, event);
}

void hf_rpc_stream_session(struct hf_call *call)
{
    struct hf_service *service = call->service;
    struct hf_sessions *sessions = service->sessions;
    uint64_t now = service->ops->now_ms(service);
    uint64_t remaining = 0;
    void *replaced = NULL;
    struct hf_session_id sid = call->fence.session;
    struct hf_session_view view;

    bool contends = hf_call_query_true(call, "contend");
    struct stream *stream = stream_new(call, false);
    if (stream == NULL) {
        hf_call_fail(call, HF_NO_MEMORY);
        return;
    }
    stream->sid = sid;
    stream->knows_failsafe = hf_call_query_true(call, "failsafe");
    enum hf_status status =
        hf_sessions_renew(sessions, sid, now, service->ops->proof_ms(service), &remaining);
    if (status == HF_OK && contends && !stream->knows_failsafe)
        status = failsafe_check(call);
    if (status == HF_OK)
        status = hf_liveness_attaching(call, stream_event);
    if (status == HF_OK)
        status = hf_sessions_attach(sessions, sid, stream, contends, &replaced);
    if (status != HF_OK) {
        stream_free(stream);
        if (status == HF_GONE)
            hf_call_session_gone(call);
        else
            hf_call_fail(call, status);
        return;
    }
    /* A session has one stream. The old one is usually a dead connection that has not been
     * noticed yet. */
    if (replaced != NULL) {
        struct stream *old = replaced;
        if (stream_send(old, json_pack("{s:s}", "event", "replaced")))
            stream_end(old);
    }
    /* "attached" is always the first line. */
    bool open = stream_begin(stream, call) &&
                stream_send(stream, hf_session_life_add(
                                        service, sid, remaining,
                                        json_pack("{s:s, s:I}", "event", "attached", "heartbeat_ms",
                                                  (json_int_t)service->config->session_heartbeat)));
    /* The JobManager has connected again while it led: it compares session and fence with those
     * that it has. */
    if (open && hf_sessions_view(sessions, sid, &view) && view.leads) {
        struct hf_leader_info leader;
        struct hf_keyspace ks = service->ops->confirmed(service, NULL);
        if (hf_leader_get(ks, view.cluster, &leader) && leader.fence == view.fence &&
            stream_send(stream,
                        event_granted(stream, leader.leader_session, leader.fence, remaining)))
            hf_liveness_published(stream->rpc, sid, stream->req);
    }
    service->ops->sessions_kick(service);
}

void hf_rpc_session_granted(void *arg, const char *leader_session, uint64_t fence,
                            uint64_t remaining_ms)
{
    hf_json_begin();
    stream_send(arg, event_granted(arg, leader_session, fence, remaining_ms));
}

void hf_rpc_session_ended(struct hf_rpc *rpc, struct hf_session_id sid, void *arg,
                          const char *reason)
{
    struct stream *stream = arg;

    hf_liveness_forget(rpc, sid);
    hf_json_begin();
    if (stream != NULL &&
        stream_send(stream, json_pack("{s:s, s:s}", "event", "ended", "reason", reason)))
        stream_end(stream);
}

/* -------------------------------------------------------------------------- watches */

json_t *hf_leader_map(struct hf_keyspace ks, const char *cluster_path)
{
    struct hf_leader_info leader;
    struct hf_address_info address;
    struct hf_walk walk;
    char decoded[HF_KEY_SIZE_MAX];
    uint64_t revision = 0;
    json_t *components = json_object();

    bool led = hf_leader_get(ks, cluster_path, &leader);
    if (led)
        revision = leader.fence;
    hf_walk_init(&walk, ks, cluster_path, "/leaders/");
    while (hf_walk_step(&walk)) {
        if (!hf_address_decode(walk.entry.value, &address) ||
            !hf_name_decode(walk.rest, strlen(walk.rest), decoded, sizeof decoded))
            continue;
        if (walk.entry.mod_revision > revision)
            revision = walk.entry.mod_revision;
        json_object_set_new(components, decoded,
                            json_pack("{s:s, s:s}", "leader_session", address.leader_session,
                                      "address", address.address));
    }
    return json_pack("{s:s, s:I, s:s?, s:s?, s:o}", "event", "leader", "revision",
                     (json_int_t)revision, "holder", led ? leader.holder : NULL, "leader_session",
                     led ? leader.leader_session : NULL, "components", components);
}

/* Always the whole map, so a client that missed some changes is correct again with the next
 * line. */
static void watch_send(struct stream *stream)
{
    struct hf_keyspace ks = stream->rpc->service->ops->confirmed(stream->rpc->service, NULL);

    hf_json_begin();
    stream_send(stream, hf_leader_map(ks, stream->group->cluster));
}

static void watch_start(struct hf_call *call)
{
    struct stream *stream = stream_new(call, true);

    if (stream == NULL) {
        hf_call_fail(call, HF_NO_MEMORY);
        return;
    }
    if (stream_begin(stream, call))
        watch_send(stream);
}

void hf_rpc_stream_watch(struct hf_call *call)
{
    hf_call_read(call, watch_start);
}

void hf_rpc_leader_changed(struct hf_rpc *rpc, const char *cluster_path)
{
    struct stream_group *group = group_find(rpc, cluster_path);
    hf_auto_free char *line = NULL;
    size_t size = 0;
    struct stream *next;

    for (struct stream *stream = group != NULL ? LIST_FIRST(&group->streams) : NULL; stream != NULL;
         stream = next) {
        next = LIST_NEXT(stream, of_group); /* sending may free this stream, never another */
        if (!stream->is_watch) {
            hf_liveness_published(rpc, stream->sid, stream->req);
            continue;
        }
        if (line == NULL) {
            struct hf_keyspace ks = rpc->service->ops->confirmed(rpc->service, NULL);
            hf_json_begin();
            line = line_of(hf_leader_map(ks, cluster_path), &size);
        }
        line_send(stream, line, size);
    }
}

/* ----------------------------------------------------------------------- heartbeats */

static uint64_t tick_ms(const struct hf_rpc *rpc)
{
    return rpc->service->config->session_heartbeat / TICKS_PER_HEARTBEAT + 1;
}

/* Serves the first stream. Those of an earlier leadership precede all others. A heartbeat also
 * finds a dead connection: what it does not take piles up until the server closes it. */
static bool beat_step(struct hf_slices *slices)
{
    struct hf_rpc *rpc = HF_CONTAINER_OF(slices, struct hf_rpc, beats);
    struct stream *stream = TAILQ_FIRST(&rpc->streams);

    if (stream != NULL && stream->lead_number != rpc->lead_number) {
        stream_end(stream);
        return true;
    }
    if (stream == NULL || stream->beat_ms >= uv_now(rpc->heartbeat.loop) + tick_ms(rpc) / 2)
        return false;
    if (!hf_stream_guard_allows(&stream->guard, rpc->service, stream->req,
                                stream->group->cluster)) {
        stream_revoke(stream);
        return true;
    }
    TAILQ_REMOVE(&rpc->streams, stream, link);
    beat_schedule(stream);
    hf_http_answer_write(stream->req, HF_BYTES_OF_STRING("{\"event\":\"heartbeat\"}\n"));
    return true;
}

static void heartbeat_cb(uv_timer_t *timer)
{
    struct hf_rpc *rpc = timer->data;

    if (beat_step(&rpc->beats))
        hf_slices_start(&rpc->beats, timer->loop);
}

void hf_rpc_lost_lead(struct hf_rpc *rpc)
{
    hf_recent_forget(rpc->recent);
    hf_liveness_forget_all(rpc);
    rpc->lead_number++;
    for (int i = 0; i < ENDED_AT_ONCE; i++) {
        if (!beat_step(&rpc->beats))
            return;
    }
    hf_slices_start(&rpc->beats, rpc->heartbeat.loop);
}

void hf_rpc_streams_init(struct hf_rpc *rpc, uv_loop_t *loop)
{
    TAILQ_INIT(&rpc->streams);
    rpc->beats = (struct hf_slices){.step = beat_step, .is_urgent = true};
    uv_timer_init(loop, &rpc->heartbeat);
    rpc->heartbeat.data = rpc;
    uv_timer_start(&rpc->heartbeat, heartbeat_cb, tick_ms(rpc), tick_ms(rpc));
}
