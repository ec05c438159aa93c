/* What the core of znode/ asks of the world, the listener, and the timers. What happens on a
 * connection is in server_conn.c.
 */
#include "door/server/kerberos.h"
#include "door/server/leader_link.h"
#include "door/server/relay.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/metric.h"
#include "election/sessions.h"
#include "loop/clock.h"
#include "loop/listen.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { LISTEN_RETRY_MS = 1000 };

/* ------------------------------------------------------------------- what the core asks */

static void shell_times(void *arg, struct hf_znode_times *out)
{
    struct hf_door_tree *tree = arg;

    out->now_ms = hf_clock_now_ms();
    out->wall_ms = hf_clock_wall_ms();
    out->proof_ms = tree->leads ? tree->daemon.proof_ms(tree->daemon.journal.arg) : 0;
}

static void shell_random(void *arg, void *out, size_t size)
{
    (void)arg;
    hf_random_bytes(out, size);
}

static void shell_send(void *connection, struct hf_bytes frames)
{
    struct hf_tree_conn *conn = connection;

    conn->tree->sent++;
    hf_tree_conn_send(conn, frames);
}

static void shell_close(void *connection, const char *why)
{
    struct hf_tree_conn *conn = connection;

    if (!conn->is_closing)
        hf_tree_conn_leave(conn, why);
}

static void shell_read(void *connection, bool wanted)
{
    struct hf_tree_conn *conn = connection;

    conn->is_unwanted = !wanted;
    hf_tree_conn_flow(conn);
}

static void shell_ended(void *arg, uint64_t session, const char *reason)
{
    struct hf_door_tree *tree = arg;
    bool is_closed = strcmp(reason, HF_SESSIONS_CLOSED) == 0;

    if (strcmp(reason, HF_SESSIONS_DEAD) == 0)
        tree->clients.ended++;
    hf_log(is_closed ? HF_LOG_DEBUG : HF_LOG_INFO, "door.session_ended",
           "session=0x%" PRIx64 " reason=%s", session, hf_log_quote(reason).text);
}

static void shell_fenced(void *connection, uint64_t leader)
{
    const struct hf_tree_conn *conn = connection;

    hf_log_warn(
        "door.fenced", "client=%s session=0x%" PRIx64 " leader=0x%" PRIx64 " note=%s",
        conn->address, hf_znode_client_view(conn->client).session, leader,
        hf_log_quote("it may add no checkpoints and delete no HA data, as another JobManager leads")
            .text);
}

static void shell_prove(void *connection, struct hf_bytes token)
{
    hf_tree_conn_prove(connection, token);
}

/* ---------------------------------------------------------------------------- listener */

static void connected_cb(uv_stream_t *listener, int status)
{
    struct hf_door_tree *tree = listener->data;

    /* libuv reports the next connection only after this one was accepted. */
    if (status == 0 && tree->wants)
        tree->is_waiting = !hf_tree_conn_accept(tree);
}

static void listener_closed_cb(uv_handle_t *handle);

static void listener_close(struct hf_door_tree *tree)
{
    if (tree->listens && !uv_is_closing((uv_handle_t *)&tree->listener))
        uv_close((uv_handle_t *)&tree->listener, listener_closed_cb);
}

/* With the port that was found at the start, also if the setting leaves it to the system. */
static enum hf_status listener_open(struct hf_door_tree *tree, struct hf_error *err)
{
    char address[HF_CONFIG_TEXT_MAX];
    const char *listen = tree->config->door_listen;

    snprintf(address, sizeof address, "%s", listen);
    if (tree->port != 0)
        snprintf(address, sizeof address, "%.*s:%d", (int)(strrchr(listen, ':') - listen), listen,
                 tree->port);
    uv_tcp_init(tree->loop, &tree->listener);
    tree->listener.data = tree;
    tree->handles++;
    tree->listens = true;
    tree->is_waiting = false;
    return hf_listen(&tree->listener, "door.listen", address, connected_cb, &tree->port, err);
}

static void listen_when_wanted(struct hf_door_tree *tree)
{
    struct hf_error err;

    if (!tree->wants || tree->listens || tree->is_closed)
        return;
    if (listener_open(tree, &err) == HF_OK) {
        hf_log_info("door.listening", "address=%s port=%d", tree->config->door_listen, tree->port);
        return;
    }
    hf_log_error("door.not_listening", "error=%s", hf_log_quote(err.text).text);
    tree->listen_at_ms = hf_clock_now_ms() + LISTEN_RETRY_MS;
    listener_close(tree);
}

static void listener_closed_cb(uv_handle_t *handle)
{
    struct hf_door_tree *tree = handle->data;

    tree->handles--;
    tree->listens = false;
    if (tree->listen_at_ms == 0)
        listen_when_wanted(tree);
    hf_door_tree_maybe_free(tree);
}

static void shell_serves(void *arg)
{
    struct hf_door_tree *tree = arg;

    tree->serves = true;
    tree->wants = true;
    listen_when_wanted(tree);
}

/* ------------------------------------------------------------------- while another one leads */

static void relays_tick(struct hf_door_tree *tree)
{
    uint64_t now = hf_clock_now_ms();
    struct hf_tree_conn *conn;

    LIST_FOREACH(conn, &tree->conns, entry) {
        if (conn->relay != NULL)
            hf_relay_tick(conn->relay, now);
    }
}

static void leader_looked_cb(struct hf_door_leader *leader)
{
    struct hf_door_tree *tree = HF_CONTAINER_OF(leader, struct hf_door_tree, leader);

    if (tree->is_closed)
        hf_door_tree_maybe_free(tree);
    else
        relays_tick(tree);
}

/* Clients that were passed on go on so when this replica leads itself. */
static void leader_follow(struct hf_door_tree *tree)
{
    struct sockaddr_storage own;
    struct hf_error err;
    const char *address = tree->leads ? NULL : tree->daemon.leader(tree->daemon.journal.arg);

    if (!tree->relays ||
        hf_listen_address("door.listen", tree->config->door_listen, &own, &err) != HF_OK)
        return;
    if (tree->serves)
        hf_door_leader_own(&tree->leader, &own);
    else if (address != NULL &&
             (tree->is_leader_lost || !hf_door_leader_is(&tree->leader, address)))
        hf_door_leader_look(&tree->leader, tree->loop, address, tree->port, leader_looked_cb);
    tree->is_leader_lost = false;
    if (!tree->leads && tree->wants && tree->distrusted == tree->leader.version) {
        tree->wants = false;
        listener_close(tree);
    }
    if (tree->distrusted == tree->leader.version || tree->wants || tree->leads ||
        !hf_door_leader_is(&tree->leader, address) || hf_door_leader_is_at(&tree->leader, &own))
        return;
    tree->wants = true;
    listen_when_wanted(tree);
}

/* ------------------------------------------------------------------------------- timers */

static void tick_cb(uv_timer_t *tick)
{
    struct hf_door_tree *tree = tick->data;
    struct hf_tree_conn *conn;
    uint64_t now = hf_clock_now_ms();

    if (tree->listen_at_ms != 0 && now >= tree->listen_at_ms) {
        tree->listen_at_ms = 0;
        listen_when_wanted(tree);
    }
    if (tree->is_waiting)
        connected_cb((uv_stream_t *)&tree->listener, 0);
    leader_follow(tree);
    LIST_FOREACH(conn, &tree->conns, entry)
        hf_tree_conn_tick(conn, now);
    hf_door_tree_due(tree);
}

/* --------------------------------------------------------------------------------- life */

static void part_closed(void *arg)
{
    struct hf_door_tree *tree = arg;

    tree->handles--;
    hf_door_tree_maybe_free(tree);
}

static void handle_closed_cb(uv_handle_t *handle)
{
    part_closed(handle->data);
}

enum hf_status hf_door_tree_new(struct hf_door_tree **out_tree, uv_loop_t *loop,
                                const struct hf_znode_options *options,
                                const struct hf_tls_context *tls,
                                const struct hf_door_journal *journal, struct hf_error *err)
{
    struct hf_door_tree *tree = hf_calloc(1, sizeof *tree);
    const struct hf_config *config = options->config;
    const struct hf_znode_shell shell = {
        .journal = journal->journal,
        .arg = tree,
        .times = shell_times,
        .random = shell_random,
        .serves = shell_serves,
        .send = shell_send,
        .close = shell_close,
        .read = shell_read,
        .ended = shell_ended,
        .fenced = shell_fenced,
        .prove = config->door_keytab[0] != '\0' ? shell_prove : NULL};
    enum hf_status status = HF_OK;

    if (tree != NULL)
        tree->core = hf_znode_core_new(options, &shell);
    if (tree == NULL || tree->core == NULL)
        status = hf_error_set(err, HF_NO_MEMORY, "door.listen: no memory");
    else if (config->door_keytab[0] != '\0')
        status = hf_kerberos_new(&tree->kerberos, loop, config->door_keytab, config->door_principal,
                                 err);
    if (status != HF_OK) {
        if (tree != NULL)
            hf_znode_core_free(tree->core);
        hf_free(tree);
        return status;
    }
    tree->loop = loop;
    tree->daemon = *journal;
    tree->config = config;
    tree->tls = tls;
    uv_timer_init(loop, &tree->tick);
    uv_timer_init(loop, &tree->due);
    tree->tick.data = tree;
    tree->due.data = tree;
    tree->handles = 2;
    status = listener_open(tree, err);
    listener_close(tree);
    if (status != HF_OK) {
        hf_door_tree_close(tree);
        return status;
    }
    /* Where each replica gets a port from the system, none of them knows that of another one. */
    tree->relays = config->door_standbys && strcmp(strrchr(config->door_listen, ':'), ":0") != 0;
    uv_timer_start(&tree->tick, tick_cb, HF_DOOR_TICK_MS, HF_DOOR_TICK_MS);
    *out_tree = tree;
    return HF_OK;
}

void hf_door_tree_lead(struct hf_door_tree *tree)
{
    tree->leads = true;
    hf_znode_core_lead(tree->core);
    hf_door_tree_due(tree);
}

void hf_door_tree_drain(struct hf_door_tree *tree)
{
    struct hf_tree_conn *conn;

    tree->leads = false;
    tree->serves = false;
    tree->wants = false;
    listener_close(tree);
    LIST_FOREACH(conn, &tree->conns, entry)
        hf_tree_conn_flow(conn);
}

void hf_door_tree_lost(struct hf_door_tree *tree)
{
    struct hf_tree_conn *conn;

    hf_door_tree_drain(tree);
    hf_znode_core_lost(tree->core);
    LIST_FOREACH(conn, &tree->conns, entry) {
        if (conn->client == NULL && conn->relay == NULL)
            hf_tree_conn_close(conn);
    }
    hf_door_tree_due(tree);
}

void hf_door_tree_done(struct hf_door_tree *tree, struct hf_submission *submission)
{
    hf_znode_core_done(tree->core, submission);
}

void hf_door_tree_close(struct hf_door_tree *tree)
{
    struct hf_tree_conn *conn;

    tree->is_closed = true;
    hf_door_tree_lost(tree);
    LIST_FOREACH(conn, &tree->conns, entry)
        hf_tree_conn_close(conn);
    hf_links_close(tree);
    if (tree->kerberos != NULL) {
        tree->handles++;
        hf_kerberos_close(tree->kerberos, part_closed, tree);
    }
    uv_close((uv_handle_t *)&tree->tick, handle_closed_cb);
    uv_close((uv_handle_t *)&tree->due, handle_closed_cb);
}

/* ------------------------------------------------------------------------------ figures */

void hf_door_tree_stats(const struct hf_door_tree *tree, struct hf_door_stats *out)
{
    *out = (struct hf_door_stats){tree->port, tree->clients.connections, tree->clients.ended,
                                  tree->clients.probes};
}

void hf_door_tree_metrics(const struct hf_door_tree *tree, struct hf_buf *out)
{
    struct hf_znode_stats stats;

    hf_znode_core_stats(tree->core, &stats);
    hf_door_client_metrics(&tree->clients, out);
    hf_metric(out, "holdfast_door_sessions", "Sessions of ZooKeeper clients, connected or not.",
              stats.sessions);
    hf_metric(out, "holdfast_door_watches", "Paths that ZooKeeper clients watch.", stats.watches);
    hf_metric(out, "holdfast_door_requests_total", "Requests of ZooKeeper clients.",
              stats.requests);
    hf_metric(out, "holdfast_door_events_total", "Changes that ZooKeeper clients were told of.",
              stats.events);
    hf_metric(out, "holdfast_door_fenced_total", "Writes refused because another JobManager leads.",
              stats.fenced);
    hf_metric(out, "holdfast_door_clients_moved_total",
              "Times that a client went on with another leading replica, on the same connection.",
              tree->moved);
}
