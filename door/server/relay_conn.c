#include "door/server/relay_conn.h"

#include "base/log.h"
#include "base/memory.h"
#include "door/server/leader_link.h"
#include "loop/clock.h"

#include <inttypes.h>

/* Bytes, and times in ms. */
enum {
    WINDOW = 1024 * 1024,
    OUT_MAX = 64 * 1024 * 1024,
    /* A client without a session goes to its next address then. */
    GREET_MS = 10000,
};

struct hf_relay {
    struct hf_server_conn *conn;
    struct hf_znode_relay *state;
    struct hf_link *link; /* NULL: none */
    unsigned leader;      /* to which it leads: version in struct hf_door_leader */
    uint64_t alone_ms;    /* since when no leading replica has answered; 0: one does */
    bool is_over;
    bool is_queued; /* in server->unlinked */
    TAILQ_ENTRY(hf_relay) entry;
    struct hf_buf out; /* for the client, from the frames of one read */
};

/* The client is let go when it has got the answers that were made for it. */
static void relay_over(struct hf_relay *relay)
{
    if (!relay->is_over)
        hf_server_conn_leave(relay->conn, hf_znode_relay_why(relay->state));
    relay->is_over = true;
}

static void send_all(struct hf_relay *relay)
{
    if (relay->conn->told_ms != 0)
        hf_znode_relay_note_silence(relay->state, hf_clock_now_ms() - relay->conn->told_ms);
    if (relay->out.size > 0)
        hf_server_conn_send(relay->conn, hf_buf_bytes(&relay->out));
    hf_buf_release(&relay->out);
}

/* ------------------------------------------------------------------ the leading replica */

static void link_frame(void *arg, struct hf_bytes frame)
{
    struct hf_relay *relay = arg;
    bool was_served = hf_znode_relay_is_served(relay->state);

    if (relay->is_over)
        return;
    bool had_session = hf_znode_relay_view(relay->state).session != 0;
    bool goes_on = hf_znode_relay_answer(relay->state, frame, &relay->out);
    if (!was_served && hf_znode_relay_is_served(relay->state)) {
        relay->alone_ms = 0;
        relay->conn->server->moved += had_session && goes_on;
        relay->conn->server->link_credit++;
        hf_relays_link(relay->conn->server);
    }
    if (goes_on)
        return;
    send_all(relay);
    relay_over(relay);
}

static void link_pause(void *arg)
{
    struct hf_relay *relay = arg;

    send_all(relay);
    hf_server_conn_flow(relay->conn);
}

/* A client that has no session yet is better off at its next address: this replica may be cut off
 * from the leading one. */
static void link_lost(void *arg, const char *why)
{
    struct hf_relay *relay = arg;
    struct hf_znode_client_view view = hf_znode_relay_view(relay->state);

    relay->link = NULL;
    relay->conn->server->is_leader_lost = true;
    send_all(relay);
    if (relay->alone_ms == 0)
        relay->alone_ms = hf_clock_now_ms();
    hf_log_debug("door.leader_lost", "client=%s session=0x%" PRIx64 " reason=%s",
                 relay->conn->address, view.session, hf_log_quote(why).text);
    if (view.session == 0)
        hf_server_conn_finish(relay->conn);
}

/* Nothing is tried before the client has said hello. */
static void link_begin(struct hf_relay *relay)
{
    struct hf_door_server *server = relay->conn->server;
    struct hf_link_user user = {relay, link_frame, link_pause, link_lost};
    hf_auto_buf struct hf_buf first = HF_BUF(OUT_MAX);

    if (server->leader.version == 0 || relay->is_over)
        return;
    relay->link = hf_link_open(server, (const struct sockaddr *)&server->leader.at, user);
    if (relay->link == NULL)
        return;
    relay->leader = server->leader.version;
    uint64_t silent_ms = hf_clock_now_ms() - relay->conn->told_ms;
    if (!hf_znode_relay_begin(relay->state, silent_ms, &first) ||
        !hf_link_write(relay->link, hf_buf_bytes(&first)))
        relay_over(relay);
}

static bool is_ending(const struct hf_relay *relay)
{
    const struct hf_server_conn *conn = relay->conn;

    return conn->is_closing || conn->is_last || conn->is_probed || relay->is_over;
}

static void relay_dequeue(struct hf_relay *relay)
{
    if (relay->is_queued)
        TAILQ_REMOVE(&relay->conn->server->unlinked, relay, entry);
    relay->is_queued = false;
}

void hf_relays_link(struct hf_door_server *server)
{
    struct hf_relay *relay;

    while (server->link_credit > 0 && (relay = TAILQ_FIRST(&server->unlinked)) != NULL &&
           !hf_door_server_holds(server)) {
        relay_dequeue(relay);
        if (is_ending(relay))
            continue;
        server->link_credit--;
        link_begin(relay);
    }
}

void hf_relay_tick(struct hf_relay *relay, uint64_t now_ms)
{
    struct hf_server_conn *conn = relay->conn;
    struct hf_znode_client_view view = hf_znode_relay_view(relay->state);
    uint64_t patience = view.session != 0 ? view.timeout_ms : GREET_MS;

    if (is_ending(relay))
        return;
    if (relay->link != NULL && relay->leader != conn->server->leader.version) {
        hf_link_close(relay->link);
        relay->link = NULL;
        relay->alone_ms = relay->alone_ms != 0 ? relay->alone_ms : now_ms;
    }
    if (relay->alone_ms != 0 && now_ms >= relay->alone_ms + patience) {
        hf_log_warn("door.client_closed", "client=%s reason=%s", conn->address,
                    hf_log_quote("no leading replica responded in time").text);
        hf_server_conn_finish(conn);
    } else if (relay->link == NULL && !relay->is_queued) {
        relay->is_queued = true;
        TAILQ_INSERT_TAIL(&conn->server->unlinked, relay, entry);
    } else if (relay->link != NULL && !hf_znode_relay_is_served(relay->state)) {
        conn->server->link_credit -= conn->server->link_credit > 0;
    }
}

/* ------------------------------------------------------------------------------ the client */

struct hf_relay *hf_relay_new(struct hf_server_conn *conn)
{
    struct hf_relay *relay = hf_calloc(1, sizeof *relay);
    uint64_t id;

    if (relay == NULL)
        return NULL;
    hf_random_bytes(&id, sizeof id);
    relay->conn = conn;
    relay->alone_ms = hf_clock_now_ms();
    relay->state = hf_znode_relay_new(id | 1);
    hf_buf_init(&relay->out, OUT_MAX);
    if (relay->state != NULL)
        return relay;
    hf_free(relay);
    return NULL;
}

void hf_relay_frame(struct hf_relay *relay, struct hf_bytes frame)
{
    hf_auto_buf struct hf_buf out = HF_BUF(OUT_MAX);
    bool is_first = !hf_znode_relay_is_greeted(relay->state);

    if (relay->is_over)
        return;
    if (!hf_znode_relay_request(relay->state, frame, relay->link != NULL ? &out : NULL))
        relay_over(relay);
    else if (is_first)
        link_begin(relay);
    else if (relay->link != NULL && !hf_link_write(relay->link, hf_buf_bytes(&out)))
        relay_over(relay);
}

bool hf_relay_is_full(const struct hf_relay *relay)
{
    return hf_znode_relay_is_full(relay->state) ||
           (relay->link != NULL && hf_link_waiting(relay->link) >= WINDOW);
}

void hf_relay_flow(struct hf_relay *relay)
{
    if (relay->link != NULL)
        hf_link_read(relay->link, relay->conn->next_out.size < WINDOW);
}

struct hf_znode_client_view hf_relay_view(const struct hf_relay *relay)
{
    return hf_znode_relay_view(relay->state);
}

void hf_relay_free(struct hf_relay *relay, bool killed)
{
    hf_auto_buf struct hf_buf last = HF_BUF(64);

    if (relay == NULL)
        return;
    relay_dequeue(relay);
    if (relay->link != NULL) {
        if (killed)
            hf_znode_relay_killed(&last);
        hf_link_write(relay->link, hf_buf_bytes(&last));
        hf_link_finish(relay->link);
    }
    hf_buf_release(&relay->out);
    hf_znode_relay_free(relay->state);
    hf_free(relay);
}
