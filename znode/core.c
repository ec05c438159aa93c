/* Sessions, and what the journal gives back. A client's queue is in client.c.
 *
 * The shell may be called at any time, and the journal may answer within `submit`. So what comes
 * back while the core is at work waits in a list, and hf_znode_core_leave goes on until nothing is
 * left: submissions, sessions to end, clients to send to.
 */
#include "znode/client.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "znode/flink_paths.h"
#include "znode/history.h"
#include "znode/storage_format.h"

#include <string.h>

enum {
    BEGIN_RETRY_MS = 500,
    PING_RETRY_MS = 100,
    CONTAINERS_MS = 60 * 1000,
    /* The search for idle containers examines so many nodes, and then pauses. */
    CONTAINER_STEPS = 512,
    CONTAINER_PAUSE_MS = 10,
    STEPS_PER_REMOVAL = 16,
};

struct hf_keyspace hf_znode_core_pending(const struct hf_znode_core *core)
{
    return core->shell.journal.pending(core->shell.journal.arg);
}

/* ------------------------------------------------------------------------------ calls */

struct hf_znode_call *hf_znode_call_new(struct hf_znode_client *client,
                                        enum hf_znode_call_kind kind, struct hf_bytes frame)
{
    struct hf_znode_call *call = hf_calloc(1, sizeof *call + frame.size);

    if (call == NULL)
        return NULL;
    call->kind = kind;
    call->client = client;
    call->frame_size = frame.size;
    if (frame.size > 0)
        memcpy(call->frame, frame.data, frame.size);
    hf_znode_write_init(&call->write);
    return call;
}

void hf_znode_call_free(struct hf_znode_call *call)
{
    hf_znode_write_release(&call->write);
    hf_keyspace_unref(call->after);
    hf_free(call);
}

void hf_znode_call_record(struct hf_znode_core *core, struct hf_znode_call *call, uint64_t session,
                          const char *reason, uint64_t last_seen_ms)
{
    struct hf_znode_author author = {.root = core->options.config->orphans_zookeeper_root,
                                     .session = session,
                                     .wall_ms = core->times.wall_ms,
                                     .reason = reason,
                                     .last_seen_ms = last_seen_ms};

    hf_znode_history_add(&call->write, hf_znode_core_pending(core), &author);
}

void hf_znode_call_submit(struct hf_znode_core *core, struct hf_znode_call *call)
{
    struct hf_txn *txn = &call->write.txn;

    call->is_barrier = txn->op_count == 0 && hf_txn_status(txn) == HF_OK;
    call->submission = (struct hf_submission){
        .txn = call->is_barrier ? NULL : txn,
        .answer = HF_OK,
        .makes_room = call->write.makes_room,
        .reads_pending_state =
            call->is_barrier && !HF_MUTANT(refused_by_a_later_state) &&
            (call->kind == HF_ZNODE_CALL_WRITE || call->kind == HF_ZNODE_CALL_AGAIN ||
             call->kind == HF_ZNODE_CALL_EDIT),
        .is_routine =
            call->kind == HF_ZNODE_CALL_PROBE ||
            (call->kind == HF_ZNODE_CALL_WRITE && hf_flink_write_is_routine(&call->write)),
        .writer = call->client != NULL ? call->client->session : 0,
        .scope = HF_ZNODE_SCOPE,
    };
    core->under_way++;
    core->shell.journal.submit(core->shell.journal.arg, &call->submission);
    call->revision = call->submission.revision;
    if (!call->is_barrier)
        call->after = hf_keyspace_ref(hf_znode_core_pending(core));
}

/* ------------------------------------------------------------------- what is confirmed */

static void state_show(struct hf_znode_core *core, struct hf_keyspace ks, uint64_t revision)
{
    struct hf_keyspace old = core->shown;

    core->shown = hf_keyspace_ref(ks);
    core->zxid = revision;
    hf_keyspace_unref(old);
}

void hf_znode_core_show_confirmed(struct hf_znode_core *core)
{
    uint64_t revision;
    struct hf_keyspace ks = core->shell.journal.confirmed(core->shell.journal.arg, &revision);

    state_show(core, ks, revision);
}

static void event_tell(void *arg, struct hf_watcher *watcher)
{
    struct hf_znode_client *client = HF_CONTAINER_OF(watcher, struct hf_znode_client, watcher);

    hf_znode_client_tell(client, arg, client->core->zxid);
}

/* Of all that a record confirms, this write alone is shown now. A write that was refused for want
 * of room and submitted again by the journal has another revision than before, and its state was
 * not kept. That happens to ends and deletions alone. */
static void write_show(struct hf_znode_core *core, struct hf_znode_call *call)
{
    uint64_t revision = call->submission.revision;
    struct hf_znode_event event;
    struct hf_reader events;

    if (revision == call->revision && !HF_MUTANT(later_state_shown))
        state_show(core, call->after, revision);
    else
        state_show(core, core->shell.journal.confirmed(core->shell.journal.arg, NULL), revision);
    hf_reader_init(&events, hf_buf_bytes(&call->write.events));
    while (hf_znode_event_next(&events, &event))
        hf_watches_changed(core->watches, event.type, event.path, event_tell, &event);
}

/* --------------------------------------------------------------------------- sessions */

/* The connection of a session, if it has one. */
static struct hf_znode_client *client_of(struct hf_znode_core *core, struct hf_session_id id)
{
    struct hf_session_view view;

    return hf_sessions_view(core->sessions, id, &view) ? view.stream : NULL;
}

bool hf_znode_session_is_connected(void *arg, uint64_t session)
{
    const struct hf_znode_core *core = arg;
    struct hf_session_view view;

    return hf_sessions_view(core->sessions, hf_znode_session_id(session), &view) &&
           view.stream != NULL;
}

static void end_start(struct hf_znode_core *core, const struct hf_sessions_effect *effect)
{
    const struct hf_znode_client *client = client_of(core, effect->ended);
    struct hf_bytes copy = {(const uint8_t *)effect, sizeof *effect};
    struct hf_znode_call *call = hf_znode_call_new(NULL, HF_ZNODE_CALL_END, copy);

    if (call != NULL && hf_znode_prepare_end(&call->write, hf_znode_core_pending(core),
                                             hf_znode_session_of(&effect->ended),
                                             client != NULL ? client->leaves_xid : 0) == HF_OK) {
        hf_znode_call_record(core, call, hf_znode_session_of(&effect->ended), effect->cause,
                             hf_sessions_last_seen_ms(effect, core->times.wall_ms));
        hf_znode_call_submit(core, call);
        return;
    }
    if (call != NULL)
        hf_znode_call_free(call);
    hf_sessions_done(core->sessions, effect, false, 0, core->times.now_ms);
}

/* An end that was not written is tried again by the table of sessions. */
static void end_done(struct hf_znode_core *core, struct hf_znode_call *call)
{
    struct hf_sessions_effect effect;
    bool is_durable = call->submission.status == HF_OK;
    uint64_t revision = call->submission.revision;

    memcpy(&effect, call->frame, sizeof effect);
    struct hf_znode_client *client = client_of(core, effect.ended);
    hf_sessions_done(core->sessions, &effect, is_durable, revision, core->times.now_ms);
    if (!is_durable)
        return;
    hf_znode_teams_forget(core->teams, hf_znode_session_of(&effect.ended));
    core->shell.ended(core->shell.arg, hf_znode_session_of(&effect.ended), effect.reason);
    if (client != NULL)
        hf_znode_client_ended(client, hf_znode_write_done(&call->write, revision));
}

/* Each gets its full time-out again: see hf_sessions_load. False: no memory; to be called again,
 * since a session that is not in the table would never end. */
static bool sessions_load(struct hf_znode_core *core)
{
    struct hf_znode_session session = {0};

    while (!HF_MUTANT(sessions_left_behind) &&
           hf_znode_session_next(core->shown, core->loaded, &session)) {
        if (hf_sessions_load(core->sessions, hf_znode_session_id(session.id), HF_ZNODE_CLUSTER,
                             session.timeout_ms, core->times.now_ms) != HF_OK)
            return false;
        core->loaded = session.id;
    }
    return true;
}

/* -------------------------------------------------------------------- the core's own */

static void core_serve(struct hf_znode_core *core)
{
    core->serves = true;
    core->containers_at_ms = core->times.now_ms + CONTAINERS_MS;
    core->shell.serves(core->shell.arg);
}

/* False: no memory. */
static bool root_start(struct hf_znode_core *core)
{
    struct hf_znode_call *call = hf_znode_call_new(NULL, HF_ZNODE_CALL_ROOT, (struct hf_bytes){0});

    if (call == NULL)
        return false;
    enum hf_status status = hf_znode_prepare_root(&call->write, hf_znode_core_pending(core));
    if (status == HF_OK && call->write.txn.op_count > 0) {
        hf_znode_call_submit(core, call);
        return true;
    }
    hf_znode_call_free(call);
    if (status == HF_OK)
        core_serve(core);
    return status == HF_OK;
}

/* What has to be there before the first client comes. */
static void core_begin(struct hf_znode_core *core)
{
    bool begun = sessions_load(core) && root_start(core);

    core->begin_at_ms = begun ? 0 : core->times.now_ms + BEGIN_RETRY_MS;
}

/* A container that cannot be removed now is found again by the next search. */
static void containers_remove(struct hf_znode_core *core)
{
    struct hf_buf *path = &core->container;
    unsigned steps = CONTAINER_STEPS;

    while (hf_znode_idle_container(core->shown, path, &steps)) {
        steps -= steps < STEPS_PER_REMOVAL ? steps : STEPS_PER_REMOVAL;
        struct hf_znode_call *call =
            hf_znode_call_new(NULL, HF_ZNODE_CALL_CONTAINER, (struct hf_bytes){0});
        if (call == NULL)
            break;
        if (hf_znode_prepare_container(&call->write, hf_znode_core_pending(core),
                                       hf_buf_bytes(path)) == HF_OK &&
            call->write.txn.op_count > 0)
            hf_znode_call_submit(core, call);
        else
            hf_znode_call_free(call);
    }
    if (steps > 0)
        hf_buf_release(path);
    core->containers_at_ms = core->times.now_ms + (steps > 0 ? CONTAINERS_MS : CONTAINER_PAUSE_MS);
}

/* ----------------------------------------------------------------------------- events */

static void submission_back(struct hf_znode_core *core, struct hf_submission *submission)
{
    struct hf_znode_call *call = HF_CONTAINER_OF(submission, struct hf_znode_call, submission);

    core->under_way--;
    core->orphans -= call->client == NULL && call->kind < HF_ZNODE_CALL_END;
    if (core->leads && submission->status == HF_OK && submission->txn != NULL) {
        write_show(core, call);
    } else if (core->leads && submission->status == HF_OK && submission->reads_pending_state &&
               submission->revision > core->zxid) {
        /* A refusal bears the revision of the state that it was made on. Where that came of another
         * write than those of ZooKeeper's clients, the tree is the one that is shown already. */
        core->zxid = submission->revision;
    }
    if (call->client != NULL) {
        hf_znode_client_done(call->client, call);
        return;
    }
    if (call->kind == HF_ZNODE_CALL_EDIT) {
        call->edit->status = submission->status;
        call->edit->revision = submission->revision;
        call->edit->done(call->edit);
    } else if (core->leads && call->kind == HF_ZNODE_CALL_END) {
        end_done(core, call);
    } else if (core->leads && call->kind == HF_ZNODE_CALL_ROOT) {
        if (submission->status == HF_OK)
            core_serve(core);
        else
            core->begin_at_ms = core->times.now_ms + BEGIN_RETRY_MS;
    } else if (core->leads && call->kind == HF_ZNODE_CALL_OPEN) {
        /* Its client has gone without having heard of it. */
        hf_sessions_close(core->sessions, hf_znode_session_id(call->session));
    }
    hf_znode_call_free(call);
}

void hf_znode_core_enter(struct hf_znode_core *core)
{
    if (core->depth++ == 0)
        core->shell.times(core->shell.arg, &core->times);
}

void hf_znode_core_leave(struct hf_znode_core *core)
{
    struct hf_submission *submission;
    struct hf_sessions_effect effect;

    while (core->depth == 1) {
        if ((submission = hf_submission_list_take(&core->back)) != NULL)
            submission_back(core, submission);
        else if (core->leads && hf_sessions_next(core->sessions, core->times.now_ms, &effect))
            end_start(core, &effect);
        else if (!LIST_EMPTY(&core->touched))
            hf_znode_client_flush(LIST_FIRST(&core->touched));
        else
            break;
    }
    core->depth--;
}

void hf_znode_core_done(struct hf_znode_core *core, struct hf_submission *submission)
{
    hf_submission_list_append(&core->back, submission);
    if (core->depth > 0)
        return;
    hf_znode_core_enter(core);
    hf_znode_core_leave(core);
}

void hf_znode_core_lead(struct hf_znode_core *core)
{
    hf_znode_core_enter(core);
    core->leads = true;
    hf_znode_core_show_confirmed(core);
    core->loaded = 0;
    core_begin(core);
    hf_znode_core_leave(core);
}

void hf_znode_core_lost(struct hf_znode_core *core)
{
    struct hf_znode_client *client;

    hf_znode_core_enter(core);
    core->leads = false;
    core->serves = false;
    core->begin_at_ms = 0;
    LIST_FOREACH(client, &core->clients, entry)
        hf_znode_client_part(client, "this replica is no longer the leader");
    hf_sessions_reset(core->sessions);
    hf_znode_teams_forget_all(core->teams);
    state_show(core, (struct hf_keyspace){0}, 0);
    hf_znode_core_leave(core);
}

void hf_znode_core_postpone(struct hf_znode_core *core, uint64_t now_ms)
{
    hf_sessions_postpone(core->sessions, now_ms);
}

bool hf_znode_core_is_postponed(const struct hf_znode_core *core, uint64_t now_ms)
{
    return hf_sessions_are_postponed(core->sessions, now_ms);
}

bool hf_znode_core_is_absent(const struct hf_znode_core *core, uint64_t session)
{
    struct hf_session_view view;

    return hf_sessions_view(core->sessions, hf_znode_session_id(session), &view) &&
           view.stream == NULL;
}

void hf_znode_core_session_dead(struct hf_znode_core *core, uint64_t session)
{
    hf_znode_core_enter(core);
    hf_sessions_give_up(core->sessions, hf_znode_session_id(session), HF_LIVENESS_DEAD);
    hf_znode_core_leave(core);
}

void hf_znode_core_probe_put(struct hf_znode_core *core, uint64_t session,
                             const struct hf_probe_record *record)
{
    struct hf_znode_call *call = hf_znode_call_new(NULL, HF_ZNODE_CALL_PROBE, (struct hf_bytes){0});
    struct hf_keyspace ks = hf_znode_core_pending(core);
    struct hf_znode_session stored;

    if (call == NULL)
        return;
    hf_probe_record_put(ks, hf_znode_key_session('j', session).text,
                        hf_znode_session_get(ks, session, &stored) ? record : NULL,
                        &call->write.txn);
    if (call->write.txn.op_count == 0 || hf_txn_status(&call->write.txn) != HF_OK) {
        hf_znode_call_free(call);
        return;
    }
    call->write.makes_room = true; /* the sessions bound the number of records */
    hf_znode_core_enter(core);
    hf_znode_call_submit(core, call);
    hf_znode_core_leave(core);
}

void hf_znode_core_tick(struct hf_znode_core *core)
{
    struct hf_znode_client *client;

    if (!core->leads)
        return;
    hf_znode_core_enter(core);
    hf_znode_core_show_confirmed(core);
    if (core->begin_at_ms != 0 && core->times.now_ms >= core->begin_at_ms)
        core_begin(core);
    LIST_FOREACH(client, &core->clients, entry) {
        if (core->pings_owed == 0)
            break;
        if (client->owes_ping)
            hf_znode_client_ping(client);
    }
    if (core->serves && core->times.now_ms >= core->containers_at_ms)
        containers_remove(core);
    hf_znode_core_leave(core);
}

uint64_t hf_znode_core_deadline(const struct hf_znode_core *core)
{
    struct hf_znode_times times;

    if (!core->leads)
        return UINT64_MAX;
    core->shell.times(core->shell.arg, &times);
    uint64_t at = hf_sessions_deadline(core->sessions, times.now_ms);
    if (core->serves && core->containers_at_ms < at)
        at = core->containers_at_ms;
    if (core->begin_at_ms != 0 && core->begin_at_ms < at)
        at = core->begin_at_ms;
    if (core->pings_owed > 0 && times.now_ms + PING_RETRY_MS < at)
        at = times.now_ms + PING_RETRY_MS;
    return at;
}

/* ------------------------------------------------------------------------------- life */

struct hf_znode_core *hf_znode_core_new(const struct hf_znode_options *options,
                                        const struct hf_znode_shell *shell)
{
    struct hf_znode_core *core = hf_calloc(1, sizeof *core);
    const struct hf_config *config = options->config;
    /* With teams, the limit is applied when a client authenticates. The table then has room for
     * their sessions and the anonymous ones, and for as many that are taken over or ending. */
    struct hf_sessions_options sessions = {.sessions_max = config->sessions_max *
                                                           (options->users != NULL ? 5 : 1)};

    if (core == NULL)
        return NULL;
    core->options = *options;
    core->shell = *shell;
    hf_buf_init(&core->container, HF_ZNODE_PATH_MAX);
    core->sessions = hf_sessions_new(&sessions);
    core->watches = hf_watches_new(config->door_watches);
    core->teams = hf_znode_teams_new();
    if (core->sessions == NULL || core->watches == NULL || core->teams == NULL) {
        hf_znode_core_free(core);
        return NULL;
    }
    return core;
}

void hf_znode_core_free(struct hf_znode_core *core)
{
    if (core == NULL)
        return;
    hf_assert(LIST_EMPTY(&core->clients) && core->under_way == 0);
    hf_keyspace_unref(core->shown);
    hf_buf_release(&core->container);
    hf_sessions_free(core->sessions);
    hf_watches_free(core->watches);
    hf_znode_teams_free(core->teams);
    hf_free(core);
}

void hf_znode_core_stats(const struct hf_znode_core *core, struct hf_znode_stats *out)
{
    *out = (struct hf_znode_stats){
        .clients = core->client_count,
        .sessions = hf_sessions_count(core->sessions),
        .watches = hf_watches_count(core->watches),
        .waiting = core->under_way,
        .zxid = core->zxid,
        .requests = core->requests,
        .events = core->events,
        .fenced = core->fenced,
        .latency = core->latency,
    };
}
