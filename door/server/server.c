/* What the core of znode/ asks of the world, the listener, and the timers. What happens on a
 * connection is in server_conn.c.
 */
#include "door/server/absent_leaders.h"
#include "door/server/kerberos.h"
#include "door/server/leader_link.h"
#include "door/server/relay_conn.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/metric.h"
#include "election/sessions.h"
#include "loop/clock.h"
#include "loop/listen.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    LISTEN_RETRY_MS = 1000,
    /* In each turn of the loop. A TLS handshake takes about a millisecond. */
    ACCEPTS = 128,
    TLS_ACCEPTS = 8,
    /* Links that the leading replica has not answered yet, as far as they replace lost ones. */
    LINKS_OPENING = 64,
};

static void tick_cb(uv_timer_t *tick);

/* ------------------------------------------------------------------- what the core asks */

static void shell_times(void *arg, struct hf_znode_times *out)
{
    struct hf_door_server *server = arg;

    out->now_ms = hf_clock_now_ms();
    out->wall_ms = hf_clock_wall_ms();
    out->proof_ms = server->leads ? server->daemon.proof_ms(server->daemon.journal.arg) : 0;
}

static void shell_random(void *arg, void *out, size_t size)
{
    (void)arg;
    hf_random_bytes(out, size);
}

static void shell_send(void *connection, struct hf_bytes frames)
{
    struct hf_server_conn *conn = connection;

    conn->server->sent++;
    hf_server_conn_send(conn, frames);
}

static void shell_close(void *connection, const char *why)
{
    struct hf_server_conn *conn = connection;

    if (!conn->is_closing)
        hf_server_conn_leave(conn, why);
}

static void shell_read(void *connection, bool wanted)
{
    struct hf_server_conn *conn = connection;

    conn->is_unwanted = !wanted;
    hf_server_conn_flow(conn);
}

static void shell_ended(void *arg, uint64_t session, const char *reason)
{
    struct hf_door_server *server = arg;
    bool is_closed = strcmp(reason, HF_SESSIONS_CLOSED) == 0;

    if (strcmp(reason, HF_SESSIONS_DEAD) == 0)
        server->clients.ended++;
    hf_log(is_closed ? HF_LOG_DEBUG : HF_LOG_INFO, "door.session_ended",
           "session=0x%" PRIx64 " reason=%s", session, hf_log_quote(reason).text);
}

static void shell_fenced(void *connection, uint64_t leader)
{
    const struct hf_server_conn *conn = connection;

    hf_log_warn("door.fenced", "client=%s session=0x%" PRIx64 " leader=0x%" PRIx64 " note=%s",
                conn->address, hf_znode_client_view(conn->client).session, leader,
                hf_log_quote("the client cannot add checkpoints or delete HA data, because another "
                             "JobManager is the leader")
                    .text);
}

static bool shell_admit(void *connection, const struct hf_znode_arrival *arrival)
{
    return hf_server_conn_admit(connection, arrival);
}

static const struct {
    const char *quota; /* as in holdfast_quota_used */
    const char *remedy;
} limits[HF_ZNODE_LIMIT_COUNT] = {
    [HF_ZNODE_LIMIT_CONNECTIONS] = {"door-connections",
                                    "close unused clients, or raise door.connections"},
    [HF_ZNODE_LIMIT_SESSIONS] = {"door-sessions", "close unused sessions, or raise limit.sessions"},
    [HF_ZNODE_LIMIT_WATCHES] = {"door-watches", "remove unused watches, or raise door.watches"},
    [HF_ZNODE_LIMIT_STATE] = {"state",
                              "retain fewer checkpoints, delete unneeded znodes, or raise "
                              "limit.state"},
};

static void shell_limited(void *connection, enum hf_znode_limit limit, const char *team)
{
    const struct hf_server_conn *conn = connection;
    struct hf_door_server *server = conn->server;
    uint64_t now = hf_clock_now_ms();

    server->limited[limit]++;
    if (now < server->limited_ms[limit])
        return;
    server->limited_ms[limit] = now + 1000;
    hf_log_warn("door.limit_reached", "client=%s identity=%s quota=%s remedy=%s", conn->address,
                hf_log_quote(team != NULL ? team : "").text, limits[limit].quota,
                hf_log_quote(limits[limit].remedy).text);
}

static void shell_prove(void *connection, struct hf_bytes token)
{
    hf_server_conn_prove(connection, token);
}

/* ---------------------------------------------------------------------------- listener */

static void connected_cb(uv_stream_t *listener, int status)
{
    struct hf_door_server *server = listener->data;

    /* libuv reports the next connection only after this one was accepted. */
    if (status != 0 || !server->wants)
        return;
    server->is_paced =
        !(hf_door_server_holds(server)
              ? hf_pacer_take(&server->pacer, 1, HF_PACER_TAKEOVER_MS)
              : hf_pacer_take(&server->pacer, server->tls != NULL ? TLS_ACCEPTS : ACCEPTS,
                              HF_PACER_TURN_MS));
    server->is_waiting = !server->is_paced && !hf_server_conn_accept(server);
}

static void pacer_resume(struct hf_pacer *pacer)
{
    struct hf_door_server *server = HF_CONTAINER_OF(pacer, struct hf_door_server, pacer);

    if (server->is_paced)
        connected_cb((uv_stream_t *)&server->listener, 0);
}

static void listener_closed_cb(uv_handle_t *handle);

static void listener_close(struct hf_door_server *server)
{
    server->is_paced = false;
    if (server->listens && !uv_is_closing((uv_handle_t *)&server->listener))
        uv_close((uv_handle_t *)&server->listener, listener_closed_cb);
}

/* With the port that was found at the start, also if the setting leaves it to the system. */
static enum hf_status listener_open(struct hf_door_server *server, struct hf_error *err)
{
    char address[HF_CONFIG_TEXT_MAX];
    const char *listen = server->config->door_listen;

    snprintf(address, sizeof address, "%s", listen);
    if (server->port != 0)
        snprintf(address, sizeof address, "%.*s:%d", (int)(strrchr(listen, ':') - listen), listen,
                 server->port);
    uv_tcp_init(server->loop, &server->listener);
    server->listener.data = server;
    server->handles++;
    server->listens = true;
    server->is_waiting = false;
    return hf_listen(&server->listener, "door.listen", address, connected_cb, &server->port, err);
}

static void listen_when_wanted(struct hf_door_server *server)
{
    struct hf_error err;

    if (!server->wants || server->listens || server->is_closed)
        return;
    if (listener_open(server, &err) == HF_OK) {
        hf_log_info("door.listening", "address=%s port=%d", server->config->door_listen,
                    server->port);
        return;
    }
    hf_log_error("door.not_listening", "error=%s", hf_log_quote(err.text).text);
    server->listen_at_ms = hf_clock_now_ms() + LISTEN_RETRY_MS;
    listener_close(server);
}

static void listener_closed_cb(uv_handle_t *handle)
{
    struct hf_door_server *server = handle->data;

    server->handles--;
    server->listens = false;
    if (server->listen_at_ms == 0)
        listen_when_wanted(server);
    hf_door_server_maybe_free(server);
}

static void shell_serves(void *arg)
{
    struct hf_door_server *server = arg;

    server->serves = true;
    server->wants = true;
    listen_when_wanted(server);
    uv_timer_start(&server->tick, tick_cb, 0, HF_DOOR_TICK_MS); /* for the clients that wait */
}

/* ------------------------------------------------------------------- while another one leads */

static void relays_tick(struct hf_door_server *server)
{
    uint64_t now = hf_clock_now_ms();
    struct hf_server_conn *conn;

    server->link_credit = LINKS_OPENING;
    LIST_FOREACH(conn, &server->conns, entry) {
        if (conn->relay != NULL)
            hf_relay_tick(conn->relay, now);
    }
    hf_relays_link(server);
}

static void leader_looked_cb(struct hf_door_leader *leader)
{
    struct hf_door_server *server = HF_CONTAINER_OF(leader, struct hf_door_server, leader);

    if (server->is_closed)
        hf_door_server_maybe_free(server);
    else
        relays_tick(server);
}

/* Clients that were passed on go on so when this replica leads itself. */
static void leader_follow(struct hf_door_server *server)
{
    struct sockaddr_storage own;
    struct hf_error err;
    const char *address = server->leads ? NULL : server->daemon.leader(server->daemon.journal.arg);
    const char *ip = address != NULL ? server->daemon.leader_ip(server->daemon.journal.arg) : NULL;

    if (!server->relays ||
        hf_listen_address("door.listen", server->config->door_listen, &own, &err) != HF_OK)
        return;
    if (server->serves)
        hf_door_leader_own(&server->leader, &own);
    else if (ip != NULL)
        hf_door_leader_set_ip(&server->leader, address, ip, server->port);
    else if (address != NULL &&
             (server->is_leader_lost || !hf_door_leader_is(&server->leader, address)))
        hf_door_leader_look(&server->leader, server->loop, address, server->port, leader_looked_cb);
    server->is_leader_lost = false;
    if (!server->leads && server->wants && server->distrusted == server->leader.version) {
        server->wants = false;
        listener_close(server);
    }
    if (server->distrusted == server->leader.version || server->wants || server->leads ||
        !hf_door_leader_is(&server->leader, address) || hf_door_leader_is_at(&server->leader, &own))
        return;
    server->wants = true;
    listen_when_wanted(server);
}

/* ------------------------------------------------------------------------------- timers */

static void tick_cb(uv_timer_t *tick)
{
    struct hf_door_server *server = tick->data;
    struct hf_server_conn *conn;
    uint64_t now = hf_clock_now_ms();

    if (server->listen_at_ms != 0 && now >= server->listen_at_ms) {
        server->listen_at_ms = 0;
        listen_when_wanted(server);
    }
    if (server->is_waiting)
        connected_cb((uv_stream_t *)&server->listener, 0);
    if (hf_pacer_was_behind(&server->pacer))
        hf_znode_core_postpone(server->core, now);
    leader_follow(server);
    server->link_credit = LINKS_OPENING;
    LIST_FOREACH(conn, &server->conns, entry)
        hf_server_conn_tick(conn, now);
    hf_relays_link(server);
    hf_door_server_due(server);
}

/* --------------------------------------------------------------------------------- life */

static void part_closed(void *arg)
{
    struct hf_door_server *server = arg;

    server->handles--;
    hf_door_server_maybe_free(server);
}

static void handle_closed_cb(uv_handle_t *handle)
{
    part_closed(handle->data);
}

enum hf_status hf_door_server_new(struct hf_door_server **out_server, uv_loop_t *loop,
                                  const struct hf_znode_options *options,
                                  const struct hf_tls_context *tls,
                                  const struct hf_door_journal *journal, struct hf_error *err)
{
    struct hf_door_server *server = hf_calloc(1, sizeof *server);
    const struct hf_config *config = options->config;
    const struct hf_znode_shell shell = {
        .journal = journal->journal,
        .arg = server,
        .times = shell_times,
        .random = shell_random,
        .serves = shell_serves,
        .send = shell_send,
        .close = shell_close,
        .read = shell_read,
        .ended = shell_ended,
        .fenced = shell_fenced,
        .admit = shell_admit,
        .limited = shell_limited,
        .prove = config->door_keytab[0] != '\0' ? shell_prove : NULL};
    enum hf_status status = HF_OK;

    if (server != NULL)
        server->core = hf_znode_core_new(options, &shell);
    if (server == NULL || server->core == NULL)
        status = hf_error_set(err, HF_NO_MEMORY, "door.listen: no memory");
    else if (config->door_keytab[0] != '\0')
        status = hf_kerberos_new(&server->kerberos, loop, config->door_keytab,
                                 config->door_principal, err);
    if (status != HF_OK) {
        if (server != NULL)
            hf_znode_core_free(server->core);
        hf_free(server);
        return status;
    }
    server->loop = loop;
    server->daemon = *journal;
    server->config = config;
    server->users = options->users;
    server->tls = tls;
    uv_timer_init(loop, &server->tick);
    uv_timer_init(loop, &server->due);
    server->tick.data = server;
    server->due.data = server;
    uv_timer_init(loop, &server->pacer.timer);
    server->pacer.timer.data = server;
    server->pacer.resume = pacer_resume;
    TAILQ_INIT(&server->unlinked);
    TAILQ_INIT(&server->deferred);
    uv_check_init(loop, &server->turn_end);
    server->turn_end.data = server;
    uv_check_start(&server->turn_end, hf_server_conns_resume);
    server->handles = 4;
    status = listener_open(server, err);
    listener_close(server);
    if (status != HF_OK) {
        hf_door_server_close(server);
        return status;
    }
    /* Where each replica gets a port from the system, none of them knows that of another one. */
    server->relays = config->door_standbys && strcmp(strrchr(config->door_listen, ':'), ":0") != 0;
    uv_timer_start(&server->tick, tick_cb, HF_DOOR_TICK_MS, HF_DOOR_TICK_MS);
    *out_server = server;
    return HF_OK;
}

void hf_door_server_lead(struct hf_door_server *server)
{
    server->leads = true;
    hf_znode_core_lead(server->core);
    hf_absent_leaders_load(server);
    hf_door_server_due(server);
}

void hf_door_server_drain(struct hf_door_server *server)
{
    struct hf_server_conn *conn;

    server->leads = false;
    server->serves = false;
    server->wants = false;
    listener_close(server);
    hf_absent_leaders_clear(server);
    LIST_FOREACH(conn, &server->conns, entry)
        hf_server_conn_flow(conn);
}

void hf_door_server_lost(struct hf_door_server *server)
{
    struct hf_server_conn *conn;

    hf_door_server_drain(server);
    hf_znode_core_lost(server->core);
    LIST_FOREACH(conn, &server->conns, entry) {
        if (conn->client == NULL && conn->relay == NULL)
            hf_server_conn_close(conn);
    }
    hf_door_server_due(server);
}

void hf_door_server_done(struct hf_door_server *server, struct hf_submission *submission)
{
    hf_znode_core_done(server->core, submission);
}

void hf_door_server_edit(struct hf_door_server *server, struct hf_znode_edit *edit)
{
    if (server->serves) {
        hf_znode_core_edit(server->core, edit);
        return;
    }
    edit->status = HF_NOT_LEADER;
    edit->done(edit);
}

void hf_door_server_close(struct hf_door_server *server)
{
    struct hf_server_conn *conn;

    server->is_closed = true;
    hf_door_server_lost(server);
    LIST_FOREACH(conn, &server->conns, entry)
        hf_server_conn_close(conn);
    hf_links_close(server);
    if (server->kerberos != NULL) {
        server->handles++;
        hf_kerberos_close(server->kerberos, part_closed, server);
    }
    uv_close((uv_handle_t *)&server->tick, handle_closed_cb);
    uv_close((uv_handle_t *)&server->due, handle_closed_cb);
    uv_close((uv_handle_t *)&server->turn_end, handle_closed_cb);
    uv_close((uv_handle_t *)&server->pacer.timer, handle_closed_cb);
}

/* ------------------------------------------------------------------------------ figures */

void hf_door_server_stats(const struct hf_door_server *server, struct hf_door_stats *out)
{
    struct hf_znode_stats core;

    hf_znode_core_stats(server->core, &core);
    *out = (struct hf_door_stats){server->port,          server->clients.connections,
                                  server->clients.ended, server->clients.probes,
                                  core.sessions,         core.watches};
}

void hf_door_server_metrics(const struct hf_door_server *server, struct hf_buf *out)
{
    struct hf_znode_stats stats;

    hf_znode_core_stats(server->core, &stats);
    hf_door_client_metrics(&server->clients, out);
    hf_metric(out, "holdfast_door_sessions",
              "Number of sessions on the ZooKeeper-compatible endpoint, including those of "
              "disconnected clients.",
              stats.sessions);
    hf_metric(out, "holdfast_door_watches", "Number of paths that ZooKeeper clients watch.",
              stats.watches);
    hf_metric(out, "holdfast_door_requests_total", "Number of requests from ZooKeeper clients.",
              stats.requests);
    hf_metric(out, "holdfast_door_events_total",
              "Number of watch events sent to ZooKeeper clients.", stats.events);
    hf_metric(
        out, "holdfast_door_fenced_total",
        "Number of writes by ZooKeeper clients rejected because another JobManager is the leader.",
        stats.fenced);
    hf_metric_head(out, "holdfast_door_limit_refusals_total",
                   "Number of ZooKeeper clients and requests rejected because a limit, or the "
                   "team's share of it, was reached.");
    for (int i = 0; i < HF_ZNODE_LIMIT_COUNT; i++)
        hf_metric_sample(out, "holdfast_door_limit_refusals_total", "quota", limits[i].quota,
                         server->limited[i]);
    hf_metric(out, "holdfast_door_clients_moved_total",
              "Number of times a ZooKeeper client was handed to a new leading replica without "
              "losing its connection.",
              server->moved);
}
