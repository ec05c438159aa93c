/* What a replica answers to clients: rpc/routes/ and rpc/streams.c without HTTP and JSON. */
#include "sim.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "store/failsafe.h"

#include <inttypes.h>
#include <string.h>

enum { NAME_MAX_LOCAL = 32 };

/* The process behind a session, as in rpc/liveness.c. */
struct jobmanager {
    struct jobmanager *next;
    struct hf_session_id session;
    struct monitor *monitor;
    uint64_t closed_ms; /* when its stream was closed; 0: it has one */
};

void cluster_ref(int cluster, struct hf_cluster_ref *out)
{
    snprintf(out->path, sizeof out->path, "/clusters/ns/c%d", cluster);
}

void job_id(int cluster, int job, char out[HF_JOB_ID_SIZE])
{
    snprintf(out, HF_JOB_ID_SIZE, "%032x", cluster * 16 + job + 1);
}

/* ----------------------------------------------------------------------------- network */

static void reply_send(struct replica *r, const struct reply *reply)
{
    int to = REPLICAS + reply->request.client;

    if (reply->request.number == 0 || sim->procs[to].life != reply->request.client_life)
        return;
    if (!reaches(r->index, to) || fault(FAULT_REPLY_LOST))
        return;
    struct reply *copy = sim_alloc(sizeof *copy);
    *copy = *reply;
    copy->replica = r->index;
    copy->leader = sim->election->holder;
    uint64_t us = latency(sim->profile.net_us);
    if (fault(FAULT_NET_SLOW))
        us += roll(3000000);
    event_in(us, EV_REPLY, to, copy, 0);
}

static void refuse(struct replica *r, const struct request *request, enum hf_status status)
{
    struct reply reply = {.request = *request, .status = status};

    reply_send(r, &reply);
}

static void last_adoption_add(const struct replica *r, int cluster, struct line *line)
{
    struct hf_cluster_ref ref;
    struct hf_failsafe last;
    uint64_t revision;

    cluster_ref(cluster, &ref);
    hf_failsafe_get(hf_journal_confirmed(r->journal, &revision), ref.path, &last);
    line->adopted = last.token;
    line->has_stopped = last.state == HF_FAILSAFE_STOPPED;
}

void service_line(struct replica *r, struct stream *stream, const struct line *line)
{
    int to = REPLICAS + stream->client;
    uint64_t at = sim->now_us + latency(sim->profile.net_us);

    if (!reaches(r->index, to))
        stream->broken = true;
    if (stream->broken || sim->procs[to].life != stream->client_life)
        return;
    if (fault(FAULT_NET_SLOW))
        at += roll(3000000);
    if (at <= stream->last_at_us)
        at = stream->last_at_us + 1;
    stream->last_at_us = at;
    struct line *copy = sim_alloc(sizeof *copy);
    *copy = *line;
    copy->stream = stream->id;
    copy->replica = r->index;
    if (line->kind == LINE_GRANTED)
        last_adoption_add(r, sim->clients[stream->client]->cluster, copy);
    event_at(at, EV_LINE, to, copy, 0);
}

static void stream_unlink(struct replica *r, struct stream *stream)
{
    for (struct stream **at = &r->streams; *at != NULL; at = &(*at)->next) {
        if (*at == stream) {
            *at = stream->next;
            return;
        }
    }
}

/* Closed from our side. */
void service_stream_end(struct replica *r, struct stream *stream)
{
    int to = REPLICAS + stream->client;

    stream_unlink(r, stream);
    if (!stream->broken && reaches(r->index, to) && sim->procs[to].life == stream->client_life)
        event_at(stream->last_at_us > sim->now_us ? stream->last_at_us + 1
                                                  : sim->now_us + latency(sim->profile.net_us),
                 EV_SERVER_CLOSED, to, NULL, stream->id);
}

void service_lost_lead(struct replica *r)
{
    for (; r->jobmanagers != NULL; r->jobmanagers = r->jobmanagers->next)
        r->jobmanagers->monitor->is_stopped = true;
    while (r->streams != NULL)
        service_stream_end(r, r->streams);
}

void service_heartbeat(struct replica *r)
{
    struct line line = {.kind = LINE_HEARTBEAT};

    for (struct stream *s = r->streams; s != NULL; s = s->next)
        service_line(r, s, &line);
}

static struct stream *stream_find(struct replica *r, uint64_t id)
{
    for (struct stream *s = r->streams; s != NULL; s = s->next) {
        if (s->id == id)
            return s;
    }
    return NULL;
}

/* -------------------------------------------------------------------- failure detection */

static struct jobmanager *jobmanager_find(struct replica *r, struct hf_session_id session)
{
    for (struct jobmanager *jm = r->jobmanagers; jm != NULL; jm = jm->next) {
        if (!jm->monitor->is_stopped &&
            memcmp(jm->session.bytes, session.bytes, sizeof session.bytes) == 0)
            return jm;
    }
    return NULL;
}

static void verdict_cb(struct monitor *m, enum hf_liveness verdict)
{
    const struct jobmanager *jm = m->arg;
    struct replica *r = sim->replicas[m->proc];

    if (!hf_liveness_is_final(verdict))
        return;
    if (jm->closed_ms == 0)
        fail("grace", "a session with a stream is ended early");
    else if (verdict != HF_LIVENESS_DEAD &&
             local_ms(r->index) < jm->closed_ms + sim->profile.close_grace_ms)
        fail("grace", "a session is ended within the grace, without proof");
    hf_sessions_give_up(r->sessions, jm->session, verdict);
    replica_sessions_kick(r);
}

/* These JobManagers do not probe each other, so they report no results. */
static void jobmanager_heard(struct replica *r, const struct request *request)
{
    struct jobmanager *jm = jobmanager_find(r, request->session);
    struct hf_session_id leads;
    struct hf_cluster_ref ref;

    if (jm == NULL)
        return;
    hf_detector_heard(&jm->monitor->detector, local_ms(r->index));
    cluster_ref(request->cluster, &ref);
    struct jobmanager *leader =
        hf_sessions_leader(r->sessions, ref.path, &leads) ? jobmanager_find(r, leads) : NULL;
    if (leader != NULL && leader != jm)
        hf_detector_reported(monitor_event(leader->monitor), HF_PROBE_NONE, local_ms(r->index));
}

static void jobmanager_attached(struct replica *r, const struct request *request)
{
    struct jobmanager *jm = jobmanager_find(r, request->session);

    if (jm == NULL) {
        jm = sim_alloc(sizeof *jm);
        *jm = (struct jobmanager){.next = r->jobmanagers, .session = request->session};
        jm->monitor = monitor_new((struct monitor){.detector.grace_ms = sim->profile.close_grace_ms,
                                                   .proc = r->index,
                                                   .target = REPLICAS + request->client,
                                                   .target_life = request->client_life,
                                                   .arg = jm,
                                                   .probe = monitor_probe_client,
                                                   .verdict = verdict_cb});
        r->jobmanagers = jm;
    }
    jm->closed_ms = 0;
    hf_detector_connected(monitor_event(jm->monitor), local_ms(r->index));
    jobmanager_heard(r, request);
}

void service_session_ended(struct replica *r, struct hf_session_id session)
{
    struct jobmanager *jm = jobmanager_find(r, session);

    if (jm != NULL)
        jm->monitor->is_stopped = true;
}

void service_peer_closed(struct replica *r, uint64_t id)
{
    struct stream *stream = stream_find(r, id);

    if (stream == NULL)
        return;
    stream_unlink(r, stream);
    struct jobmanager *jm = jobmanager_find(r, stream->session);
    if (hf_sessions_detach(r->sessions, stream->session, stream) && jm != NULL &&
        sim->profile.close_grace_ms > 0) {
        jm->closed_ms = local_ms(r->index);
        hf_detector_closed(monitor_event(jm->monitor), true, jm->closed_ms);
    }
    replica_sessions_kick(r);
}

/* ---------------------------------------------------------------------------- sessions */

static struct task *task_of(const struct request *request,
                            void (*done)(struct replica *r, struct task *task))
{
    struct task *task = task_new(done);

    task->request = *request;
    task->reply.request = *request;
    return task;
}

/* As hf_call_commit: a transaction, or a barrier for a refusal and for work that is done. */
static void commit(struct replica *r, struct task *task, enum hf_status status)
{
    if (status == HF_NO_MEMORY || status == HF_INVALID || status == HF_TOO_LARGE) {
        refuse(r, &task->request, status);
        return;
    }
    task->op = history_op_new(&task->request, r->index);
    task->has_op = true;
    struct op *op = history_op(task->op);
    op->from = task->reply.from;
    op->to = task->reply.to;
    replica_submit(r, task, status == HF_OK && task->txn.op_count > 0, status);
}

static void plain_done(struct replica *r, struct task *task)
{
    task->reply.status = task->submission.status;
    task->reply.revision = task->submission.revision;
    reply_send(r, &task->reply);
}

static uint64_t opened_ms(struct replica *r, struct hf_session_id sid)
{
    struct hf_session_info session;
    uint64_t revision;

    return hf_session_get(hf_journal_confirmed(r->journal, &revision), sid, &session)
               ? session.opened_ms
               : 0;
}

static void session_opened(struct replica *r, struct task *task)
{
    struct hf_session_id sid = task->request.session;
    enum hf_status status = task->submission.status;

    if (status == HF_OK && HF_MUTANT(session_table_after_commit)) {
        struct hf_cluster_ref ref;
        cluster_ref(task->request.cluster, &ref);
        status =
            hf_sessions_open(r->sessions, sid, ref.path, sim->profile.ttl_ms, local_ms(r->index));
    }
    if (status == HF_OK) {
        status = hf_sessions_renew(r->sessions, sid, local_ms(r->index), replica_proof_ms(r),
                                   &task->reply.remaining_ms);
        task->reply.opened_ms = opened_ms(r, sid);
        if (status == HF_UNAVAILABLE)
            status = HF_UNKNOWN;
    } else if (task->undo) {
        /* It did not become durable: what was put into the table for it ends. */
        hf_sessions_close(r->sessions, sid);
        replica_sessions_kick(r);
    }
    task->reply.status = status;
    reply_send(r, &task->reply);
}

/* The table first: once the session is durable there must be somebody who ends it. */
static enum hf_status session_to_table(struct replica *r, struct task *task, const char *path)
{
    struct hf_session_id sid = task->request.session;
    struct hf_session_view view;

    bool there = hf_sessions_view(r->sessions, sid, &view);
    enum hf_status status =
        hf_sessions_open(r->sessions, sid, path, sim->profile.ttl_ms, local_ms(r->index));
    task->undo = status == HF_OK && !there;
    return status;
}

static void session_open(struct replica *r, const struct request *request)
{
    struct task *task = task_of(request, session_opened);
    struct hf_session_info session = {.ttl_ms = sim->profile.ttl_ms};
    struct hf_cluster_info cluster = {.flink_version = "1.20"};
    struct hf_cluster_ref ref;
    uint64_t revision;

    cluster_ref(request->cluster, &ref);
    snprintf(session.holder, sizeof session.holder, "jm-%d", request->client);
    session.opened_ms = wall_ms(r->index);
    enum hf_status status = hf_catalog_session_open(
        (struct hf_edit){hf_journal_pending(r->journal, &revision), &ref, NULL, &task->txn, NULL},
        request->session, &session, &cluster);
    if (status == HF_OK && !HF_MUTANT(session_table_after_commit))
        status = session_to_table(r, task, ref.path);
    commit(r, task, status);
}

/* The end of a session is told once nothing can undo it. */
static void session_gone_read(struct replica *r, struct task *task)
{
    struct hf_session_info session;
    uint64_t revision;

    task->reply.status = task->submission.status;
    if (task->reply.status == HF_OK)
        task->reply.status = hf_session_get(hf_journal_confirmed(r->journal, &revision),
                                            task->request.session, &session)
                                 ? HF_UNAVAILABLE
                                 : HF_GONE;
    reply_send(r, &task->reply);
}

static void session_renew(struct replica *r, const struct request *request)
{
    struct reply reply = {.request = *request};

    jobmanager_heard(r, request);
    reply.status = hf_sessions_renew(r->sessions, request->session, local_ms(r->index),
                                     replica_proof_ms(r), &reply.remaining_ms);
    reply.opened_ms = opened_ms(r, request->session);
    struct hf_session_info info;
    uint64_t revision;
    if (reply.status == HF_OK && sim->fault_seen[FAULT_FULL] == 0 &&
        sim->fault_seen[FAULT_OUT_OF_MEMORY] == 0 &&
        !hf_session_get(hf_journal_pending(r->journal, &revision), request->session, &info))
        fail("phantom", "a session is renewed that does not exist");
    if (reply.status == HF_GONE)
        commit(r, task_of(request, session_gone_read), HF_OK);
    else
        reply_send(r, &reply);
}

static void session_attach(struct replica *r, const struct request *request)
{
    struct hf_session_id sid = request->session;
    struct hf_session_view view;
    struct hf_leader_info leader;
    struct line line = {.kind = LINE_REPLACED, .session = request->session};
    uint64_t remaining = 0;
    uint64_t revision;
    void *replaced = NULL;
    uint64_t now = local_ms(r->index);

    if (stream_find(r, request->stream) != NULL)
        return; /* the same bytes of one connection do not come twice */
    struct stream *stream = sim_alloc(sizeof *stream);
    *stream = (struct stream){.id = request->stream,
                              .client = request->client,
                              .client_life = request->client_life,
                              .session = request->session};
    enum hf_status status =
        hf_sessions_renew(r->sessions, sid, now, replica_proof_ms(r), &remaining);
    if (status == HF_OK)
        status = hf_sessions_attach(r->sessions, sid, stream, request->contend, &replaced);
    if (status == HF_GONE) {
        commit(r, task_of(request, session_gone_read), HF_OK);
        return;
    }
    if (status != HF_OK) {
        refuse(r, request, status);
        return;
    }
    stream->next = r->streams;
    r->streams = stream;
    jobmanager_attached(r, request);
    if (replaced != NULL) {
        service_line(r, replaced, &line);
        service_stream_end(r, replaced);
    }
    line.kind = LINE_ATTACHED;
    line.remaining_ms = remaining;
    line.opened_ms = opened_ms(r, sid);
    service_line(r, stream, &line);
    struct hf_keyspace ks = hf_journal_confirmed(r->journal, &revision);
    if (hf_sessions_view(r->sessions, sid, &view) && view.leads &&
        hf_leader_get(ks, view.cluster, &leader) && leader.fence == view.fence) {
        line.kind = LINE_GRANTED;
        line.fence = leader.fence;
        memcpy(line.leader_session, leader.leader_session, sizeof line.leader_session);
        service_line(r, stream, &line);
    }
    replica_sessions_kick(r);
}

/* The second read came after the session's end in the queue, so it tells how that went. */
static void session_close_written(struct replica *r, struct task *task)
{
    struct hf_session_info session;
    uint64_t revision;

    task->reply.status = task->submission.status;
    if (task->reply.status == HF_OK && hf_session_get(hf_journal_confirmed(r->journal, &revision),
                                                      task->request.session, &session))
        task->reply.status = HF_UNKNOWN;
    reply_send(r, &task->reply);
}

static void session_close_read(struct replica *r, struct task *task)
{
    struct hf_session_info session;
    uint64_t revision;
    enum hf_status status = task->submission.status;

    if (status == HF_OK && hf_session_get(hf_journal_confirmed(r->journal, &revision),
                                          task->request.session, &session)) {
        hf_sessions_close(r->sessions, task->request.session);
        replica_sessions_kick(r);
        commit(r, task_of(&task->request, session_close_written), HF_OK);
        return;
    }
    task->reply.status = status;
    reply_send(r, &task->reply);
}

static void resume_repeated(struct replica *r, struct task *task)
{
    task->reply.status = task->submission.status;
    reply_send(r, &task->reply);
}

static void resume_written(struct replica *r, struct task *task)
{
    if (r->leads) {
        hf_sessions_done(r->sessions, &task->effect, task->submission.status == HF_OK,
                         task->submission.revision, local_ms(r->index));
        replica_sessions_kick(r);
    }
    plain_done(r, task);
}

static void session_resume(struct replica *r, const struct request *request)
{
    const struct hf_fence fence = {request->session, 0};
    struct hf_session_view view;
    struct hf_cluster_ref ref;
    uint64_t revision;

    cluster_ref(request->cluster, &ref);
    struct hf_keyspace ks = hf_journal_pending(r->journal, &revision);
    if (!hf_sessions_view(r->sessions, request->session, &view)) {
        commit(r, task_of(request, session_gone_read), HF_OK);
        return;
    }
    if (view.leads && hf_failsafe_token(ks, ref.path, view.fence) == request->token) {
        struct task *task = task_of(request, resume_repeated);
        task->reply.revision = view.fence;
        commit(r, task, HF_OK);
        return;
    }
    if (hf_sessions_is_changing(r->sessions, request->session)) {
        refuse(r, request, HF_UNAVAILABLE);
        return;
    }
    struct task *task = task_of(request, plain_done);
    const enum hf_status status = hf_failsafe_resume(
        (struct hf_edit){ks, &ref, &fence, &task->txn, NULL}, request->token, wall_ms(r->index));
    if (status == HF_OK) {
        hf_sessions_claim(r->sessions, request->session);
        task->effect =
            (struct hf_sessions_effect){.kind = HF_SESSIONS_GRANT, .granted = request->session};
        memcpy(task->effect.cluster, ref.path, strlen(ref.path) + 1);
        task->done = resume_written;
    }
    commit(r, task, status);
}

/* -------------------------------------------------------------------------------- reads */

static void job_read(struct hf_keyspace ks, int cluster, int job, struct job_view *out)
{
    struct hf_cluster_ref ref;
    struct hf_payload_info graph;
    struct hf_result_info result;
    struct hf_walk walk;
    char id[HF_JOB_ID_SIZE];
    char below[HF_PATH_MAX + 64];

    cluster_ref(cluster, &ref);
    job_id(cluster, job, id);
    *out = (struct job_view){.next_id = hf_counter_get(ks, &ref, id)};
    bool has_graph = hf_payload_get(ks, &ref, "graphs", id, &graph);
    struct hf_checkpoint_info newest;
    out->run = has_graph ? graph.create_revision : 0;
    out->newest = hf_checkpoints_of(ks, ref.path, id, true, &newest) > 0 ? newest.id : 0;
    out->offered = has_graph && !hf_payload_is_ended(ks, &ref, "graphs", id, &graph);
    if (hf_result_get(ks, &ref, "results", id, &result)) {
        out->result = (int)result.state;
        if (out->offered &&
            (result.state != HF_RESULT_TOMBSTONE || graph.create_revision < result.mod_revision))
            fail("I5 ended job offered", "job %s of cluster %d", id, cluster);
    }
    snprintf(below, sizeof below, "%s/jobs/%s", ref.path, id);
    hf_walk_init(&walk, ks, below, "/checkpoints/");
    while (out->checkpoint_count < 8 && hf_walk_step(&walk)) {
        struct hf_checkpoint_info info;
        if (hf_checkpoint_decode(walk.entry.value, &info))
            out->checkpoints[out->checkpoint_count++] = info.id;
    }
    hf_walk_init(&walk, ks, below, "/discards/");
    while (out->discard_count < 4 && hf_walk_step(&walk)) {
        struct hf_checkpoint_info info;
        if (hf_checkpoint_decode(walk.entry.value, &info))
            out->discards[out->discard_count++] = info.id;
    }
}

static void read_done(struct replica *r, struct task *task)
{
    uint64_t revision;

    task->reply.status = task->submission.status;
    if (task->reply.status == HF_OK) {
        struct hf_keyspace ks = hf_journal_confirmed(r->journal, &revision);
        history_read_done(task->op, revision, ks);
        for (int job = 0; job < JOBS; job++)
            job_read(ks, task->request.cluster, job, &task->reply.jobs[job]);
    }
    reply_send(r, &task->reply);
}

static void barrier(struct replica *r, const struct request *request,
                    void (*done)(struct replica *r, struct task *task))
{
    struct task *task = task_of(request, done);

    commit(r, task, HF_OK);
}

/* ----------------------------------------------------------------------------- payloads */

static void removed_anyway(struct call *call)
{
    (void)call; /* an object nobody refers to is found by a sweep */
}

static void blob_remove(struct replica *r, const char *name)
{
    struct call *call = sim_alloc(sizeof *call);

    call->replica = r->index;
    call->life = sim->procs[r->index].life;
    call->kind = HF_CALL_REMOVE;
    call->done = removed_anyway;
    snprintf(call->name, sizeof call->name, "%s", name);
    storage_call(call);
}

static void graph_referred(struct replica *r, struct task *task)
{
    bool is_txn = task->submission.txn != NULL;
    enum hf_status status = task->submission.status;
    bool in_doubt = is_txn && status == HF_UNKNOWN && !HF_MUTANT(upload_removed_in_doubt);

    if (!(is_txn && status == HF_OK) && !in_doubt)
        blob_remove(r, task->payload.blob);
    plain_done(r, task);
}

static struct hf_fence fence_of(const struct request *request)
{
    return (struct hf_fence){request->session, request->fence};
}

static void graph_uploaded(struct call *call)
{
    struct replica *r = sim->replicas[call->replica];
    struct task *task = call->arg;
    struct hf_cluster_ref ref;
    struct hf_fence fence = fence_of(&task->request);
    char job[HF_JOB_ID_SIZE];
    uint64_t revision;

    if (call->status != HF_OK) {
        refuse(r, &task->request, call->status == HF_UNKNOWN ? HF_UNAVAILABLE : call->status);
        return;
    }
    cluster_ref(task->request.cluster, &ref);
    job_id(task->request.cluster, task->request.job, job);
    commit(r, task,
           hf_catalog_payload_put((struct hf_edit){hf_journal_pending(r->journal, &revision), &ref,
                                                   &fence, &task->txn, NULL},
                                  "graphs", job, HF_IF_ANY, 0, &task->payload));
}

static void graph_put(struct replica *r, const struct request *request)
{
    struct task *task = task_of(request, graph_referred);
    struct hf_cluster_ref ref;
    struct hf_fence fence = fence_of(request);
    char job[HF_JOB_ID_SIZE];
    char content[NAME_MAX_LOCAL];
    uint64_t revision;

    cluster_ref(request->cluster, &ref);
    job_id(request->cluster, request->job, job);
    enum hf_status status = hf_catalog_payload_check(
        (struct hf_edit){hf_journal_pending(r->journal, &revision), &ref, &fence, NULL, NULL},
        "graphs", job, HF_IF_ANY);
    if (status != HF_OK) {
        commit(r, task, status);
        return;
    }
    int size = snprintf(content, sizeof content, "graph %016" PRIx64, request->content);
    uint64_t random = rng_next(&sim->rng_core);
    snprintf(task->payload.blob, sizeof task->payload.blob, "payload/%02x/%016" PRIx64,
             (unsigned)(random & 255), random);
    task->payload.size = (uint64_t)size;
    task->payload.digest = hf_hash_of((struct hf_bytes){(uint8_t *)content, (size_t)size});
    struct call *call = sim_alloc(sizeof *call);
    call->replica = r->index;
    call->life = sim->procs[r->index].life;
    call->kind = HF_CALL_CREATE;
    call->done = graph_uploaded;
    call->arg = task;
    memcpy(call->name, task->payload.blob, sizeof call->name);
    call->body = hf_memdup(content, (size_t)size);
    call->body_size = (size_t)size;
    storage_call(call);
}

/* ------------------------------------------------------------------------------- writes */

static void checkpoint_of(const struct request *request, struct hf_checkpoint_info *out,
                          char pointer[NAME_MAX_LOCAL])
{
    snprintf(pointer, NAME_MAX_LOCAL, "file:/c/%d/%" PRIu64, request->job, request->id);
    *out = (struct hf_checkpoint_info){
        .id = request->id,
        .started_ms = request->content,
        .completed_ms = request->content + 5,
        .size = 100,
        .discard_on_subsume = true,
        .is_savepoint = request->is_savepoint,
        .pointer = HF_BYTES_OF_STRING(pointer),
        .properties = HF_BYTES_OF_STRING("{}"),
    };
}

static enum hf_status checkpoint_commit(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                        const char *job, struct task *task)
{
    const struct request *request = &task->request;
    struct hf_fence fence = fence_of(request);
    char pointer[NAME_MAX_LOCAL];
    struct hf_commit commit = {.num_retained = request->num_retained,
                               .discarded = request->discarded,
                               .discarded_count = request->discarded_count,
                               .reserve = request->reserve};

    task->commit = hf_malloc(sizeof *task->commit);
    checkpoint_of(request, &commit.checkpoint, pointer);
    enum hf_status status = hf_catalog_commit((struct hf_edit){ks, ref, &fence, &task->txn, NULL},
                                              job, &commit, task->commit);
    if (status == HF_OK) {
        task->reply.from = task->commit->from;
        task->reply.to = task->commit->to;
    }
    return status;
}

static enum hf_status record_merge(struct hf_edit e, const char *job, const struct request *request)
{
    struct hf_checkpoint_info checkpoint;
    char pointer[NAME_MAX_LOCAL];
    char run[NAME_MAX_LOCAL];
    bool is_current;
    const struct hf_record_part part = {
        .run = run,
        .checkpoint = request->id != 0 ? &checkpoint : NULL,
        .next_id = request->record.next_id,
        .result = request->record.has_ended ? HF_BYTES_OF_STRING("{}") : (struct hf_bytes){0}};

    snprintf(run, sizeof run, "%" PRIu64 "-", request->record.run);
    checkpoint_of(request, &checkpoint, pointer);
    return hf_failsafe_merge(e, job, &part, &is_current);
}

static enum hf_status fenced_write(struct hf_keyspace ks, struct replica *r, struct task *task)
{
    const struct request *request = &task->request;
    struct hf_cluster_ref ref;
    struct hf_fence fence = fence_of(request);
    struct hf_address_info address;
    char job[HF_JOB_ID_SIZE];
    char text[64];
    char trash[33];
    bool removed;
    bool trashed;
    uint64_t number;

    cluster_ref(request->cluster, &ref);
    job_id(request->cluster, request->job, job);
    switch (request->kind) {
    case OP_PUBLISH:
        memcpy(address.leader_session, request->leader_session, sizeof address.leader_session);
        snprintf(address.address, sizeof address.address, "pekko://jm/%" PRIu64, request->content);
        return hf_catalog_publish((struct hf_edit){ks, &ref, &fence, &task->txn, NULL},
                                  "dispatcher", &address);
    case OP_ADOPT:
        return hf_failsafe_adopt((struct hf_edit){ks, &ref, &fence, &task->txn, NULL},
                                 &(struct hf_failsafe){.state = HF_FAILSAFE_ON, .lease_ms = 1});
    case OP_MERGE:
        return record_merge((struct hf_edit){ks, &ref, &fence, &task->txn, NULL}, job, request);
    case OP_GRAPH_DELETE:
        return hf_catalog_payload_delete((struct hf_edit){ks, &ref, &fence, &task->txn, NULL},
                                         "graphs", job, &removed);
    case OP_COMMIT:
        return checkpoint_commit(ks, &ref, job, task);
    case OP_CHECKPOINT_DELETE:
        return hf_catalog_checkpoint_delete((struct hf_edit){ks, &ref, &fence, &task->txn, NULL},
                                            job, request->id, &removed);
    case OP_DISCARDS:
        return hf_catalog_discards_done((struct hf_edit){ks, &ref, &fence, &task->txn, NULL}, job,
                                        request->discarded, request->discarded_count, &number);
    case OP_RESERVE:
        return hf_catalog_counter_reserve((struct hf_edit){ks, &ref, &fence, &task->txn, NULL}, job,
                                          request->reserve, &task->reply.from, &task->reply.to);
    case OP_RAISE:
        return hf_catalog_counter_raise((struct hf_edit){ks, &ref, &fence, &task->txn, NULL}, job,
                                        request->id, &number);
    case OP_RESULT_PUT:
        snprintf(text, sizeof text, "{\"job\":%d}", request->job);
        return hf_catalog_result_put((struct hf_edit){ks, &ref, &fence, &task->txn, NULL},
                                     "results", job, HF_BYTES_OF_STRING(text));
    case OP_RESULT_CLEAN:
        return hf_catalog_result_clean((struct hf_edit){ks, &ref, &fence, &task->txn, NULL},
                                       "results", job, request->keep);
    case OP_JOB_CLEAN:
        snprintf(trash, sizeof trash, "%032" PRIx64, rng_next(&sim->rng_core));
        return hf_catalog_job_clean((struct hf_edit){ks, &ref, &fence, &task->txn, NULL}, job,
                                    false, trash, wall_ms(r->index), &removed, &trashed);
    default:
        hf_assert(!"a write");
        return HF_INTERNAL;
    }
}

static void write_done(struct replica *r, struct task *task)
{
    if (task->submission.status != HF_OK) {
        task->reply.from = 0;
        task->reply.to = 0;
    }
    plain_done(r, task);
}

void service_request(struct replica *r, const struct request *request)
{
    uint64_t revision;

    if (!r->leads) {
        refuse(r, request, HF_NOT_LEADER);
        return;
    }
    switch (request->kind) {
    case OP_OPEN:
        session_open(r, request);
        return;
    case OP_RENEW:
        session_renew(r, request);
        return;
    case OP_ATTACH:
        session_attach(r, request);
        return;
    case OP_CLOSE:
        barrier(r, request, session_close_read);
        return;
    case OP_RESUME:
        session_resume(r, request);
        return;
    case OP_READ:
        barrier(r, request, read_done);
        return;
    case OP_GRAPH_PUT:
        graph_put(r, request);
        return;
    default:
        break;
    }
    struct task *task = task_of(request, write_done);
    struct hf_keyspace ks = HF_MUTANT(built_on_confirmed)
                                ? hf_journal_confirmed(r->journal, &revision)
                                : hf_journal_pending(r->journal, &revision);
    commit(r, task, fenced_write(ks, r, task));
}
