/* A replica's port for ZooKeeper's clients: what door/server/ and door/clients.c do
 * around the cores of znode/ and the failure detector, with wires for sockets. While another
 * replica leads, each client has a link to that one. */
#include "zk.h"

#include "base/memory.h"
#include "znode/core.h"
#include "znode/proto.h"
#include "znode/relay.h"

#include <inttypes.h>
#include <string.h>

enum { GREET_MS = 10000, OUT_MAX = 1 << 20 };
enum { TICK_MS = 250, PROBING_MS = 3000 }; /* as in door/clients.h */

struct conn {
    struct conn *next;
    struct door *door;
    struct wire *wire; /* its end 1 */
    /* Both NULL: no frame has come. */
    struct hf_znode_client *client;
    struct hf_znode_relay *relay;
    struct wire *link;        /* its end 0; NULL: none */
    int leader;               /* where the link leads */
    uint64_t alone_ms;        /* since when no leading replica has answered; 0: one does */
    uint64_t told_ms;         /* when something was last sent to it */
    struct monitor *monitor;  /* NULL: no session yet, or another replica probes it */
    uint64_t probed_until_ms; /* 0: the client is connected */
    bool is_last;             /* nothing more is taken or sent */
    bool is_closing;
    bool is_killed;
};

struct door {
    struct replica *replica;
    struct hf_znode_core *core;
    struct conn *conns;
    bool serves;
    int leader; /* the last one that was known; -1: none yet */
    uint64_t due_at_us;
};

static uint64_t now_ms(const struct door *door)
{
    return local_ms(door->replica->index);
}

/* Sets the timer for what is due in the core. */
static void door_due(struct door *door)
{
    int index = door->replica->index;
    uint64_t deadline = hf_znode_core_deadline(door->core);

    if (deadline == UINT64_MAX || door->replica->crash)
        return;
    uint64_t at = local_to_world_us(index, deadline * 1000);
    if (door->due_at_us > sim->now_us && door->due_at_us <= at)
        return;
    door->due_at_us = at;
    event_at(at, EV_DOOR_DUE, index, NULL, at);
}

/* ------------------------------------------------------------------------- connections */

static void conn_close(struct conn *conn)
{
    if (conn->is_closing)
        return;
    conn->is_closing = true;
    conn->is_last = true;
    if (conn->monitor != NULL)
        conn->monitor->is_stopped = true;
    wire_close(conn->wire, 1);
    event_in(0, EV_DOOR_GONE, conn->door->replica->index, conn, 0);
}

static void conn_send(struct conn *conn, struct hf_bytes frames, uint64_t said_us)
{
    if (conn->is_last || conn->probed_until_ms != 0 || conn->door->replica->crash)
        return;
    if (conn->relay != NULL && conn->told_ms != 0)
        hf_znode_relay_note_silence(conn->relay, now_ms(conn->door) - conn->told_ms);
    conn->told_ms = now_ms(conn->door);
    wire_send(conn->wire, 1, frames, said_us);
}

/* --------------------------------------------------------------------- what the core asks */

static void shell_times(void *arg, struct hf_znode_times *out)
{
    struct door *door = arg;
    struct replica *r = door->replica;

    *out = (struct hf_znode_times){.now_ms = now_ms(door),
                                   .proof_ms = r->leads ? replica_proof_ms(r) : 0,
                                   .wall_ms = wall_ms(r->index)};
}

static void shell_random(void *arg, void *out, size_t size)
{
    uint8_t *to = out;

    (void)arg;
    for (size_t i = 0; i < size; i++)
        to[i] = (uint8_t)rng_next(&sim->rng_core);
}

static struct hf_keyspace shell_pending(void *arg)
{
    const struct door *door = arg;
    uint64_t revision;

    return hf_journal_pending(door->replica->journal, &revision);
}

static struct hf_keyspace shell_confirmed(void *arg, uint64_t *out_revision)
{
    const struct door *door = arg;

    return hf_journal_confirmed(door->replica->journal, out_revision);
}

static bool is_connected(void *arg, uint64_t session)
{
    const struct door *door = arg;

    for (const struct conn *conn = door->conns; conn != NULL; conn = conn->next) {
        if (conn->client != NULL && !conn->is_last &&
            hf_znode_client_view(conn->client).session == session)
            return true;
    }
    return false;
}

static void submission_done(struct replica *r, struct task *task)
{
    hf_znode_core_done(r->door->core, task->foreign);
    door_due(r->door);
}

static void shell_submit(void *arg, struct hf_submission *submission)
{
    struct door *door = arg;

    if (submission->txn != NULL)
        tree_fence_check(shell_pending(door), hf_buf_bytes(&submission->txn->ops), is_connected,
                         door);
    replica_submit_foreign(door->replica, submission, submission_done);
}

static void shell_serves(void *arg)
{
    struct door *door = arg;

    door->serves = true;
}

static void shell_send(void *connection, struct hf_bytes frames)
{
    conn_send(connection, frames, sim->now_us);
}

static void shell_close(void *connection, const char *why)
{
    struct conn *conn = connection;

    if (!conn->is_closing && why != NULL)
        trace("replica %d: closes a client of ZooKeeper: %s", conn->door->replica->index, why);
    conn_close(conn);
}

/* No client here has so much waiting. */
static void shell_read(void *connection, bool wanted)
{
    (void)connection;
    hf_assert(wanted);
}

static void shell_ended(void *arg, uint64_t session, const char *reason)
{
    const struct door *door = arg;

    trace("replica %d: ended session %016" PRIx64 ": %s", door->replica->index, session, reason);
}

static void shell_fenced(void *connection, uint64_t leader)
{
    const struct conn *conn = connection;

    sim->counters->zk_fenced++;
    trace("replica %d: fences session %016" PRIx64 ", as %016" PRIx64 " leads",
          conn->door->replica->index, hf_znode_client_view(conn->client).session, leader);
}

/* ------------------------------------------------------- while another replica leads */

static void relay_over(struct conn *conn)
{
    const char *why = hf_znode_relay_why(conn->relay);

    trace("replica %d: lets go of a client that it passed on: %s", conn->door->replica->index,
          why != NULL ? why : "it wanted so");
    conn_close(conn);
}

static void link_write(struct conn *conn, struct hf_buf *frames)
{
    hf_assert(frames->failed == HF_OK);
    if (frames->size > 0 && !conn->door->replica->crash)
        wire_send(conn->link, 0, hf_buf_bytes(frames), 0);
    hf_buf_release(frames);
}

static void link_begin(struct conn *conn)
{
    const struct door *door = conn->door;
    struct hf_buf first;

    if (door->leader < 0)
        return;
    conn->leader = door->leader;
    conn->link = wire_open(door->replica->index, door->leader, conn);
    hf_buf_init(&first, OUT_MAX);
    bool goes_on = hf_znode_relay_begin(conn->relay, now_ms(door) - conn->told_ms, &first);
    link_write(conn, &first);
    if (!goes_on)
        relay_over(conn);
}

static void link_lost(struct conn *conn)
{
    wire_close(conn->link, 0);
    conn->link = NULL;
    if (conn->alone_ms == 0)
        conn->alone_ms = now_ms(conn->door);
    if (hf_znode_relay_view(conn->relay).session == 0)
        conn_close(conn);
}

static void link_frame(struct conn *conn, struct hf_bytes frame, uint64_t said_us)
{
    struct hf_buf out;
    bool was_served = hf_znode_relay_is_served(conn->relay);
    bool had_session = hf_znode_relay_view(conn->relay).session != 0;

    hf_buf_init(&out, OUT_MAX);
    bool goes_on = hf_znode_relay_answer(conn->relay, frame, &out);
    if (!was_served && hf_znode_relay_is_served(conn->relay)) {
        conn->alone_ms = 0;
        sim->counters->zk_moved += had_session && goes_on;
    }
    if (out.size > 0)
        conn_send(conn, hf_buf_bytes(&out), said_us);
    hf_buf_release(&out);
    if (!goes_on)
        relay_over(conn);
}

static void relay_tick(struct conn *conn)
{
    struct hf_znode_client_view view = hf_znode_relay_view(conn->relay);
    uint64_t patience = view.session != 0 ? view.timeout_ms : GREET_MS;

    if (conn->is_last)
        return;
    if (conn->link != NULL && conn->leader != conn->door->leader) {
        wire_close(conn->link, 0);
        conn->link = NULL;
        conn->alone_ms = conn->alone_ms != 0 ? conn->alone_ms : now_ms(conn->door);
    }
    if (conn->alone_ms != 0 && now_ms(conn->door) >= conn->alone_ms + patience)
        conn_close(conn);
    else if (conn->link == NULL)
        link_begin(conn);
}

static void relay_frame(struct conn *conn, struct hf_bytes frame)
{
    struct hf_buf out;
    bool is_first = !hf_znode_relay_is_greeted(conn->relay);

    hf_buf_init(&out, OUT_MAX);
    bool goes_on = hf_znode_relay_request(conn->relay, frame, conn->link != NULL ? &out : NULL);
    if (conn->link != NULL)
        link_write(conn, &out);
    if (!goes_on)
        relay_over(conn);
    else if (is_first)
        link_begin(conn);
}

static void relay_free(struct conn *conn)
{
    struct hf_buf last;

    if (conn->link != NULL) {
        hf_buf_init(&last, 64);
        if (conn->is_killed)
            hf_znode_relay_killed(&last);
        link_write(conn, &last);
        wire_close(conn->link, 0);
    }
    hf_znode_relay_free(conn->relay);
}

/* Clients go on with this replica itself when it leads. */
static void leader_follow(struct door *door)
{
    int holder = sim->election->holder;

    if (door->serves)
        door->leader = door->replica->index;
    else if (holder >= 0 && holder != door->replica->index && !door->replica->leads)
        door->leader = holder;
}

/* ------------------------------------------------------------------------ what comes in */

/* False: another replica takes this one for the leading one. */
static bool client_begin(struct conn *conn, struct hf_bytes hello)
{
    struct door *door = conn->door;
    struct hf_znode_relayed relayed;

    if (!door->serves && hf_znode_take_relayed(&hello, &relayed)) {
        conn_close(conn);
        return false;
    }
    if (door->serves) {
        conn->client = hf_znode_client_new(door->core, conn, "10.0.0.1");
    } else {
        conn->relay = hf_znode_relay_new(rng_next(&sim->rng_core) | 1);
        conn->alone_ms = now_ms(door);
    }
    return true;
}

static struct hf_znode_client_view client_view(const struct conn *conn)
{
    if (conn->client != NULL)
        return hf_znode_client_view(conn->client);
    return conn->relay != NULL ? hf_znode_relay_view(conn->relay)
                               : (struct hf_znode_client_view){0};
}

static void verdict_cb(struct monitor *m, enum hf_liveness verdict)
{
    struct conn *conn = m->arg;

    if (conn->probed_until_ms == 0 ||
        (verdict != HF_LIVENESS_DEAD && verdict != HF_LIVENESS_ALIVE &&
         now_ms(conn->door) < conn->probed_until_ms))
        return;
    conn->is_killed = verdict == HF_LIVENESS_DEAD;
    trace("replica %d: a client of ZooKeeper is gone: %s", m->proc,
          conn->is_killed ? "dead" : "no proof");
    conn_close(conn);
}

static void client_heard(struct conn *conn, struct hf_znode_client_view view)
{
    if (view.session == 0 || view.is_relayed || sim->profile.close_grace_ms == 0)
        return;
    if (conn->monitor == NULL)
        conn->monitor = monitor_new((struct monitor){.proc = conn->door->replica->index,
                                                     .target = conn->wire->proc[0],
                                                     .target_life = conn->wire->life[0],
                                                     .arg = conn,
                                                     .probe = monitor_probe_client,
                                                     .verdict = verdict_cb});
    hf_detector_heard(&conn->monitor->detector, now_ms(conn->door));
}

static void frame_read(struct conn *conn, struct hf_bytes frame)
{
    if (conn->client == NULL && conn->relay == NULL && !client_begin(conn, frame))
        return;
    struct hf_znode_client_view view = client_view(conn);
    client_heard(conn, view);
    if (conn->relay != NULL) {
        relay_frame(conn, frame);
    } else if (view.is_relayed && hf_znode_is_killed(frame)) {
        conn->is_killed = true;
        conn_close(conn);
    } else {
        hf_znode_client_frame(conn->client, frame);
    }
}

/* The client keeps its place in the core, or its link, while its process is probed. */
static void client_ended(struct conn *conn)
{
    struct hf_znode_client_view view = client_view(conn);

    if (conn->monitor == NULL || view.leaves || view.timeout_ms <= PROBING_MS) {
        conn_close(conn);
    } else if (conn->probed_until_ms == 0) {
        conn->probed_until_ms = now_ms(conn->door) + PROBING_MS;
        hf_detector_closed(monitor_event(conn->monitor), true, now_ms(conn->door));
    }
}

/* The port is closed while nobody is known to lead. */
static struct conn *conn_accept(struct door *door, struct wire *wire)
{
    if (!door->serves && (door->leader < 0 || door->leader == door->replica->index)) {
        wire_close(wire, 1);
        return NULL;
    }
    struct conn *conn = sim_alloc(sizeof *conn);
    conn->door = door;
    conn->wire = wire;
    conn->next = door->conns;
    door->conns = conn;
    wire->user[1] = conn;
    return conn;
}

static void message_read(struct conn *conn, int end, const struct message *message)
{
    struct hf_reader reader;

    if (message->kind != MESSAGE_BYTES) {
        if (end == 0)
            link_lost(conn);
        else
            client_ended(conn);
        return;
    }
    hf_reader_init(&reader, (struct hf_bytes){message->data, message->size});
    while (!conn->is_last && hf_reader_left(&reader) > 0) {
        struct hf_bytes frame = hf_reader_sized(&reader);
        if (end == 1)
            frame_read(conn, frame);
        else if (conn->link != NULL)
            link_frame(conn, frame, message->said_us);
    }
}

static void wire_arrives(struct door *door, struct wire *wire, int end)
{
    struct message *message = wire_take(wire, end);
    struct conn *conn = wire->user[end];

    if (message == NULL)
        return;
    if (conn == NULL && message->kind == MESSAGE_BYTES)
        conn = conn_accept(door, wire);
    if (conn != NULL && !conn->is_last)
        message_read(conn, end, message);
    hf_free(message->data);
    hf_free(message);
}

static void conn_gone(struct door *door, struct conn *conn)
{
    struct conn **at = &door->conns;

    while (*at != conn)
        at = &(*at)->next;
    *at = conn->next;
    if (conn->client != NULL)
        hf_znode_client_gone(conn->client, conn->is_killed);
    if (conn->relay != NULL)
        relay_free(conn);
    hf_free(conn);
}

static void tick(struct door *door)
{
    leader_follow(door);
    for (struct conn *conn = door->conns; conn != NULL; conn = conn->next) {
        if (conn->relay != NULL)
            relay_tick(conn);
    }
    event_at(
        local_to_world_us(door->replica->index, local_us(door->replica->index) + TICK_MS * 1000),
        EV_DOOR_TICK, door->replica->index, NULL, 0);
}

void door_event(struct door *door, const struct event *ev)
{
    switch (ev->kind) {
    case EV_WIRE:
        wire_arrives(door, ev->data, (int)ev->number);
        break;
    case EV_DOOR_GONE:
        conn_gone(door, ev->data);
        break;
    case EV_DOOR_DUE:
        if (ev->number == door->due_at_us)
            door->due_at_us = 0;
        hf_znode_core_tick(door->core);
        break;
    default:
        tick(door);
    }
    if (!door->replica->crash)
        door_due(door);
}

/* -------------------------------------------------------------------------------- life */

void door_lead(struct door *door)
{
    hf_znode_core_lead(door->core);
    door_due(door);
}

void door_lost(struct door *door)
{
    door->serves = false;
    hf_znode_core_lost(door->core);
}

struct door *door_new(struct replica *r)
{
    struct door *door = sim_alloc(sizeof *door);
    static struct hf_config config; /* the same for all replicas */
    struct hf_znode_options options = {.config = &config};
    struct hf_znode_shell shell = {.arg = door,
                                   .times = shell_times,
                                   .random = shell_random,
                                   .journal = {door, shell_pending, shell_confirmed, shell_submit},
                                   .serves = shell_serves,
                                   .send = shell_send,
                                   .close = shell_close,
                                   .read = shell_read,
                                   .ended = shell_ended,
                                   .fenced = shell_fenced};

    snprintf(config.orphans_zookeeper_root, sizeof config.orphans_zookeeper_root, "/flink");
    config.door_fence = true;
    config.door_ends_sessions = true;
    config.door_timeout_min = 1000;
    config.door_timeout_max = 10000;
    config.session_close_grace = sim->profile.close_grace_ms;
    config.sessions_max = 1000;
    config.door_watches = 1000;
    door->replica = r;
    door->leader = -1;
    door->core = hf_znode_core_new(&options, &shell);
    event_in(roll(TICK_MS * 1000), EV_DOOR_TICK, r->index, NULL, 0);
    return door;
}
