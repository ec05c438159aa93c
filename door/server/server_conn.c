/* Connections of ZooKeeper's clients: bytes to frames, and back. One is closed in three ways:
 *
 *   by the client     its process is probed (door/clients.h), and a dead one loses its session
 *   by the core       when all that was sent to it has gone
 *   by this file      it does not speak the protocol, or takes no answers
 *
 * The core is told by closed_cb, which the loop runs, so never from within the core.
 */
#include "door/server/server_conn.h"

#include "base/log.h"
#include "base/memory.h"
#include "door/frames.h"
#include "door/server/absent_leaders.h"
#include "door/server/kerberos.h"
#include "door/server/relay_conn.h"
#include "door/server/four_letter_words.h"
#include "loop/clock.h"
#include "loop/listen.h"
#include "znode/session_role.h"
#include "znode/tree.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

/* Bytes, and times in ms. */
enum {
    FRAME_MAX = 1024 * 1024, /* ZooKeeper's jute.maxbuffer */
    /* No request of a client is looked at while so much waits for it to be read. Events come all
     * the same, up to OUT_MAX. */
    WINDOW = 1024 * 1024,
    OUT_MAX = 64 * 1024 * 1024,
    KEEP_MAX = 128, /* larger buffers are freed when they are empty; enough for a ping */
    HELLO_MS = 10000,
    PROOF_MS = 30000,
    /* For what was sent to a client that is to be closed. */
    LAST_MS = 5000,
};

static void client_read(struct hf_server_conn *conn, struct hf_bytes bytes);

static void lobby_refill(struct hf_door_server *server)
{
    if (server->is_waiting && server->wants)
        server->is_waiting = !hf_server_conn_accept(server);
}

static void conn_closed_cb(uv_handle_t *handle)
{
    struct hf_server_conn *conn = handle->data;
    struct hf_door_server *server = conn->server;

    if (conn->client != NULL) {
        struct hf_znode_client_view view = hf_znode_client_view(conn->client);
        hf_znode_client_gone(conn->client, conn->is_killed);
        hf_absent_leaders_disconnected(server, view.session, view.is_relayed && !conn->is_killed);
    }
    hf_relay_free(conn->relay, conn->is_killed);
    hf_proof_free(conn->proof);
    LIST_REMOVE(conn, entry);
    server->clients.connections--;
    hf_buf_release(&conn->in);
    hf_buf_release(&conn->next_out);
    hf_buf_release(&conn->flight);
    hf_tls_free(conn->tls);
    hf_free(conn);
    lobby_refill(server);
    hf_door_server_due(server);
    hf_door_server_maybe_free(server);
}

static void deferral_end(struct hf_server_conn *conn)
{
    if (conn->is_deferred)
        TAILQ_REMOVE(&conn->server->deferred, conn, deferral);
    conn->is_deferred = false;
}

void hf_server_conn_close(struct hf_server_conn *conn)
{
    deferral_end(conn);
    hf_door_process_release(&conn->process);
    hf_admission_release(conn->server->daemon.admission, &conn->ticket);
    if (!conn->is_closing)
        uv_close((uv_handle_t *)&conn->tcp, conn_closed_cb);
    conn->is_closing = true;
}

static void conn_refuse(struct hf_server_conn *conn, const char *why)
{
    hf_door_refused(&conn->server->clients, conn->address, why);
    hf_server_conn_close(conn);
}

static void write_cb(uv_write_t *write, int status);

static void conn_push(struct hf_server_conn *conn)
{
    if (conn->is_closing || conn->writes)
        return;
    if (conn->next_out.size == 0) {
        if (conn->is_last)
            hf_server_conn_close(conn);
        return;
    }
    struct hf_buf empty = conn->flight;
    conn->flight = conn->next_out;
    conn->next_out = empty;
    uv_buf_t buf = uv_buf_init((char *)conn->flight.data, (unsigned)conn->flight.size);
    conn->writes = uv_write(&conn->write, (uv_stream_t *)&conn->tcp, &buf, 1, write_cb) == 0;
    if (!conn->writes)
        hf_server_conn_close(conn);
}

/* After an error the end of the connection is still to be read, and judged. */
static void write_cb(uv_write_t *write, int status)
{
    struct hf_server_conn *conn = write->data;

    conn->writes = false;
    hf_buf_clear_to(&conn->flight, KEEP_MAX);
    if (status != 0) {
        if (conn->is_last)
            hf_server_conn_close(conn);
        /* The client takes no more answers, and those left would keep the end from being read. */
        hf_buf_clear(&conn->next_out);
        hf_server_conn_flow(conn);
        return;
    }
    conn->told_ms = hf_clock_now_ms();
    conn_push(conn);
    if (conn->in.size > 0 && !conn->is_closing && !conn->is_last && !conn->is_probed)
        client_read(conn, (struct hf_bytes){0}); /* what was held back */
    hf_server_conn_flow(conn);
}

/* Takes over what TLS has for the client. False: no memory. */
static bool sealed_take(struct hf_server_conn *conn)
{
    struct hf_buf *sealed = hf_tls_out(conn->tls);
    bool ok = sealed->failed == HF_OK &&
              (sealed->size == 0 || hf_buf_append(&conn->next_out, sealed->data, sealed->size));

    hf_buf_clear_to(sealed, KEEP_MAX);
    return ok;
}

static struct hf_znode_client_view client_view(const struct hf_server_conn *conn)
{
    if (conn->client != NULL)
        return hf_znode_client_view(conn->client);
    return conn->relay != NULL ? hf_relay_view(conn->relay) : (struct hf_znode_client_view){0};
}

static void responses_scan(struct hf_server_conn *conn, struct hf_bytes frames)
{
    struct hf_znode_client_view view = client_view(conn);
    struct hf_reader reader;

    hf_reader_init(&reader, frames);
    conn->process.is_relayed = view.is_relayed;
    while (view.session != 0 && !reader.failed && hf_reader_left(&reader) > 0)
        hf_door_process_response(&conn->process, view.session, hf_reader_sized(&reader));
}

void hf_server_conn_send(struct hf_server_conn *conn, struct hf_bytes bytes)
{
    if (conn->is_closing || conn->is_last || conn->is_probed)
        return;
    responses_scan(conn, bytes);
    if (conn->tls != NULL ? hf_tls_write(conn->tls, bytes) && sealed_take(conn)
                          : hf_buf_append(&conn->next_out, bytes.data, bytes.size))
        conn_push(conn);
    else
        conn_refuse(conn, "the client does not read its responses");
}

/* When all was sent. */
void hf_server_conn_finish(struct hf_server_conn *conn)
{
    if (conn->tls != NULL && !conn->is_last) {
        hf_tls_end(conn->tls);
        sealed_take(conn);
    }
    conn->is_last = true;
    conn->end_ms = hf_clock_now_ms() + LAST_MS;
    conn_push(conn);
}

void hf_server_conn_leave(struct hf_server_conn *conn, const char *why)
{
    if (why == NULL)
        conn->server->clients.gone[HF_GONE_LEFT]++;
    else
        hf_log_info("door.client_closed", "client=%s reason=%s", conn->address,
                    hf_log_quote(why).text);
    hf_server_conn_finish(conn);
}

/* ---------------------------------------------------------------------------- Kerberos */

/* The client may begin another proof within the call of the core, so conn->proof is cleared
 * before. */
static void proof_stepped(void *arg, const struct hf_znode_proof *step, const char *why)
{
    struct hf_server_conn *conn = arg;
    struct hf_proof *done = NULL;
    char text[320];

    if (step->is_refused || step->principal.size > 0) {
        done = conn->proof;
        conn->proof = NULL;
    }
    if (why != NULL) {
        snprintf(text, sizeof text, "Kerberos: %s", why);
        hf_door_refused(&conn->server->clients, conn->address, text);
    }
    bool is_known = hf_znode_client_proven(conn->client, step);
    if (step->principal.size > 0) {
        snprintf(text, sizeof text, "%.*s", (int)step->principal.size,
                 (const char *)step->principal.data);
        hf_log(is_known ? HF_LOG_INFO : HF_LOG_WARN, "door.client_proven",
               "client=%s principal=%s known=%s", conn->address, hf_log_quote(text).text,
               is_known ? "yes" : "\"no: the principal matches no rule in security.access-file\"");
    }
    hf_proof_free(done);
}

void hf_server_conn_prove(struct hf_server_conn *conn, struct hf_bytes token)
{
    if (conn->proof == NULL) {
        conn->proof = hf_proof_new(conn->server->kerberos, proof_stepped, conn);
        conn->proof_end_ms = hf_clock_now_ms() + PROOF_MS;
    }
    if (conn->proof != NULL)
        hf_proof_step(conn->proof, token);
    else
        conn_refuse(conn, "no memory for the connection");
}

/* ------------------------------------------------------------------------------ frames */

static uint64_t nodes_count(const struct hf_door_server *server)
{
    const struct hf_znode_journal *journal = &server->daemon.journal;

    return hf_keyspace_weight(journal->confirmed(journal->arg, NULL), HF_BYTES_OF_STRING("/zk/n"))
        .entries;
}

/* Writes when the program was made: the time of its file, which packages keep. The form is that of
 * ZooKeeper up to 3.6: go-zookeeper's FLWSrvr takes no server for healthy that writes another. */
static void built_when(char *out, size_t size)
{
    struct stat program;
    struct tm utc;

    if (stat("/proc/self/exe", &program) == 0 && gmtime_r(&program.st_mtime, &utc) != NULL)
        strftime(out, size, "%m/%d/%Y %H:%M GMT", &utc);
}

static void word_answer(struct hf_server_conn *conn, uint32_t word)
{
    struct hf_door_server *server = conn->server;
    bool has_nodes = server->serves && hf_words_has_nodes(word);
    struct hf_words_facts facts = {.sent = server->sent,
                                   .follows = !server->serves,
                                   .nodes = has_nodes ? nodes_count(server) : 0};
    hf_auto_buf struct hf_buf answer = HF_BUF(4096);

    built_when(facts.built, sizeof facts.built);
    hf_znode_core_stats(server->core, &facts.core);
    facts.received = facts.core.requests;
    hf_words_answer(word, &facts, &answer);
    hf_server_conn_send(conn, hf_buf_bytes(&answer));
    hf_server_conn_finish(conn);
}

/* The first four bytes say what the client is. False: it is no client, and was dealt with. */
static bool hello_read(struct hf_server_conn *conn, uint32_t size)
{
    if (hf_frame_is_word(size))
        word_answer(conn, size);
    else if (hf_frame_is_tls(size))
        conn_refuse(conn,
                    "the client uses TLS, but this port does not: set door.tls to true, or the "
                    "client's zookeeper.client.secure to false");
    else if (size < HF_FRAME_CONNECT_MIN || size > HF_FRAME_CONNECT_MAX + HF_ZNODE_RELAYED_SIZE)
        conn_refuse(conn, "the client does not use the ZooKeeper protocol");
    else
        return true;
    return false;
}

static void conn_evict(struct hf_ticket *ticket)
{
    conn_refuse(HF_CONTAINER_OF(ticket, struct hf_server_conn, ticket), HF_DOOR_EVICTED);
}

/* A standby has no current state, and recognizes a leader by the address that it probes. */
static bool conn_claim(struct hf_server_conn *conn, uint64_t session, struct hf_claim claim)
{
    static const enum hf_rank ranks[] = {[HF_ZNODE_READER] = HF_RANK_FOLLOWER,
                                         [HF_ZNODE_CONTENDER] = HF_RANK_STANDBY,
                                         [HF_ZNODE_LEADER] = HF_RANK_LEADER};
    struct hf_door_server *server = conn->server;
    const struct hf_znode_journal *journal = &server->daemon.journal;
    bool is_relay = conn->relay != NULL || !server->serves;
    enum hf_rank rank = HF_RANK_NEW;

    if (session != 0 && is_relay)
        rank = conn->process.monitor != NULL ? HF_RANK_LEADER : HF_RANK_FOLLOWER;
    else if (session != 0)
        rank = ranks[hf_znode_session_role(journal->pending(journal->arg), session)];
    claim.rank = rank;
    claim.files = (unsigned)is_relay + (rank >= HF_RANK_STANDBY);
    return hf_admission_claim(server->daemon.admission, &conn->ticket, claim);
}

bool hf_server_conn_admit(struct hf_server_conn *conn, const struct hf_znode_arrival *arrival)
{
    struct hf_claim claim = {.tenant = arrival->team[0] != '\0' ? arrival->team : NULL,
                             .absent = arrival->absent};

    if (!conn_claim(conn, arrival->is_new ? 0 : client_view(conn).session, claim)) {
        hf_door_refused(&conn->server->clients, conn->address, HF_DOOR_FULL);
        return false;
    }
    lobby_refill(conn->server);
    return true;
}

/* The session that the client resumes; 0: a new one, or one that is not the client's. */
static uint64_t session_resumed(struct hf_door_server *server, struct hf_bytes frame)
{
    const struct hf_znode_journal *journal = &server->daemon.journal;
    struct hf_znode_relayed relayed;
    struct hf_znode_connect hello;
    struct hf_znode_session stored;

    (void)!hf_znode_take_relayed(&frame, &relayed);
    if (!hf_znode_decode_connect(frame, &hello))
        return 0;
    bool is_its_own =
        !server->serves ||
        (hf_znode_session_get(journal->pending(journal->arg), hello.session, &stored) &&
         hf_bytes_equal(hello.password,
                        (struct hf_bytes){stored.password, sizeof stored.password}));
    return is_its_own ? hello.session : 0;
}

/* Its first frame is there. False: it is refused. */
static bool client_begin(struct hf_server_conn *conn, struct hf_bytes hello)
{
    struct hf_door_server *server = conn->server;
    struct hf_znode_relayed relayed;
    char host[HF_SOCKET_HOST_MAX];
    char address[HF_SOCKET_ADDRESS_MAX]; /* conn->address stays, as the client may have gone */

    if (!server->serves && hf_znode_take_relayed(&hello, &relayed)) {
        hf_server_conn_close(conn); /* another replica takes this one for the leading one */
        return false;
    }
    conn->resumed = session_resumed(server, hello);
    /* With credentials, it stays in the lobby until it has authenticated. */
    if (server->users == NULL && !conn_claim(conn, conn->resumed, (struct hf_claim){0})) {
        conn_refuse(conn, HF_DOOR_FULL);
        return false;
    }
    lobby_refill(server);
    conn->end_ms = 0;
    hf_socket_peer(&conn->tcp, host, address);
    if (server->serves)
        conn->client = hf_znode_client_new(server->core, conn, host);
    else
        conn->relay = hf_relay_new(conn);
    if (conn->client == NULL && conn->relay == NULL)
        conn_refuse(conn, "no memory for the connection");
    return !conn->is_closing;
}

/* Takes a forwarded client out of the lobby if this frame authenticates it. Only the leading replica
 * checks Kerberos, so such a client has no team here. False: it is refused. */
static bool relayed_admit(struct hf_server_conn *conn, struct hf_bytes frame)
{
    struct hf_znode_login login = {.users = conn->server->users};
    struct hf_znode_request request;

    if (!hf_znode_decode(frame, &request) || request.error != HF_ZNODE_OK)
        return true;
    bool has_token = request.kind == HF_ZNODE_KIND_AUTH &&
                     hf_znode_scheme_has_password(request.scheme) &&
                     hf_znode_login_prove(&login, request.data);
    if (!has_token && request.kind != HF_ZNODE_KIND_SASL)
        return true;
    struct hf_claim claim = {.tenant = has_token ? hf_znode_login_team(&login) : NULL};
    if (conn_claim(conn, conn->resumed, claim))
        lobby_refill(conn->server);
    else
        conn_refuse(conn, HF_DOOR_FULL);
    return !conn->is_closing;
}

/* Passes a complete frame to the znode core, or to the relay on a standby. */
static void frame_forward(struct hf_server_conn *conn, struct hf_bytes frame)
{
    if (conn->relay != NULL && conn->ticket.rank == HF_RANK_LOBBY && !relayed_admit(conn, frame))
        return;
    if (conn->client == NULL && conn->relay == NULL && !client_begin(conn, frame))
        return;
    struct hf_znode_client_view view = client_view(conn);
    hf_door_process_heard(&conn->process);
    conn->is_rank_stale |= frame.size > HF_FRAME_REQUEST_MIN; /* not a ping */
    if (conn->relay != NULL) {
        hf_relay_frame(conn->relay, frame);
    } else if (view.is_relayed && hf_znode_is_killed(frame)) {
        conn->is_killed = true;
        hf_server_conn_close(conn);
    } else {
        hf_znode_client_frame(conn->client, frame);
    }
}

/* Hands out the whole frames in `bytes`, as long as there is room for answers, and says how much of
 * `bytes` they were. */
static size_t frames_split(struct hf_server_conn *conn, struct hf_bytes bytes)
{
    size_t at = 0;

    while (!conn->is_closing && !conn->is_last && conn->next_out.size < WINDOW &&
           bytes.size - at >= 4) {
        struct hf_reader reader;
        hf_reader_init(&reader, (struct hf_bytes){bytes.data + at, 4});
        uint32_t size = hf_reader_u32(&reader);
        if (conn->client == NULL && conn->relay == NULL && !hello_read(conn, size))
            break;
        if (size > FRAME_MAX) {
            conn_refuse(
                conn,
                "the client sent a frame of more than 1 MiB, probably for a znode of that size");
            break;
        }
        if (bytes.size - at - 4 < size)
            break;
        conn->is_held =
            conn->client == NULL && conn->relay == NULL && hf_door_server_holds(conn->server);
        if (conn->is_held)
            break;
        frame_forward(conn, (struct hf_bytes){bytes.data + at + 4, size});
        at += 4 + size;
    }
    return at;
}

static void client_read(struct hf_server_conn *conn, struct hf_bytes bytes)
{
    if (conn->in.size == 0) {
        size_t taken = frames_split(conn, bytes);
        bytes = (struct hf_bytes){bytes.data + taken, bytes.size - taken};
        if (conn->is_closing || conn->is_last || bytes.size == 0)
            return;
    }
    if (bytes.size > 0 && !hf_buf_append(&conn->in, bytes.data, bytes.size)) {
        conn_refuse(conn, "no memory for the connection");
        return;
    }
    hf_buf_consume(&conn->in, frames_split(conn, hf_buf_bytes(&conn->in)));
    if (conn->in.size == 0 && conn->in.capacity > KEEP_MAX)
        hf_buf_release(&conn->in);
}

/* The first byte of a client says whether it speaks TLS. False: it has to, and was refused.
 * Programs on this machine may do without, as holdfastd itself does (daemon/orphans/scanner.c). */
static bool secure_begin(struct hf_server_conn *conn, uint8_t first)
{
    enum { HANDSHAKE = 0x16 };

    conn->is_begun = true;
    if (conn->server->tls == NULL || (first != HANDSHAKE && hf_socket_is_local(&conn->tcp)))
        return true;
    if (first != HANDSHAKE) {
        conn_refuse(conn,
                    "the client does not use TLS, which door.tls requires: set the client's "
                    "zookeeper.client.secure to true");
        return false;
    }
    conn->tls = hf_tls_new(conn->server->tls);
    if (conn->tls == NULL)
        conn_refuse(conn, "no memory for the connection");
    return conn->tls != NULL;
}

/* After the end of TLS comes that of the connection, which is judged as without TLS. */
static void sealed_read(struct hf_server_conn *conn, struct hf_bytes bytes)
{
    struct hf_door_server *server = conn->server;
    char why[256];
    size_t size = 0;
    enum hf_tls_state state =
        hf_tls_read(conn->tls, bytes, server->plain, sizeof server->plain, &size);

    if (!sealed_take(conn)) {
        conn_refuse(conn, "no memory for the connection");
        return;
    }
    conn_push(conn);
    if (size > 0 && !conn->is_closing)
        client_read(conn, (struct hf_bytes){server->plain, size});
    if (state != HF_TLS_FAILED || conn->is_closing || conn->is_last)
        return;
    snprintf(why, sizeof why, "TLS: %s", hf_tls_why(conn->tls));
    hf_door_refused(&server->clients, conn->address, why);
    hf_server_conn_finish(conn); /* with the alert that tells the client why */
}

static void process_judged_cb(struct hf_door_process *process, bool is_dead)
{
    struct hf_server_conn *conn = HF_CONTAINER_OF(process, struct hf_server_conn, process);

    conn->is_killed = is_dead;
    hf_server_conn_close(conn);
}

/* The client keeps its place in the core, or its link to the leading replica, while its process is
 * probed. If it resumes its session meanwhile, the core closes this connection. */
static void client_gone(struct hf_server_conn *conn)
{
    struct hf_znode_client_view view = client_view(conn);
    struct hf_door_session session = {view.session, view.timeout_ms, view.leaves};

    conn->is_probed = (conn->client != NULL || conn->relay != NULL) && !view.is_relayed &&
                      hf_door_process_disconnected(&conn->process, session, process_judged_cb);
    if (conn->is_probed)
        uv_read_stop((uv_stream_t *)&conn->tcp);
    else
        hf_server_conn_close(conn);
}

/* After a takeover, thousands of clients have a handshake or their watches ready at once. One turn
 * reads only so many of them, and so many that an earlier turn has deferred. */
enum { TURN_READS = 32 };

/* An empty buffer makes libuv report UV_ENOBUFS instead of reading. */
static void alloc_cb(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct hf_server_conn *conn = handle->data;
    bool may_read = conn->is_due || conn->is_last || conn->server->turn_reads++ < TURN_READS;

    (void)suggested;
    conn->is_due = false;
    *buf = uv_buf_init(conn->server->chunk, may_read ? sizeof conn->server->chunk : 0);
}

void hf_server_conns_resume(uv_check_t *turn_end)
{
    struct hf_door_server *server = turn_end->data;
    struct hf_server_conn *conn;

    server->turn_reads = 0;
    for (unsigned count = 0;
         count < TURN_READS && (conn = TAILQ_FIRST(&server->deferred)) != NULL;) {
        deferral_end(conn);
        conn->is_due = true;
        hf_server_conn_flow(conn);
        count += conn->reads && !conn->is_closing;
    }
}

static void read_cb(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct hf_server_conn *conn = stream->data;

    if (n == 0 || conn->is_closing)
        return;
    if (n == UV_ENOBUFS && buf->len == 0) {
        TAILQ_INSERT_TAIL(&conn->server->deferred, conn, deferral);
        conn->is_deferred = true;
        conn->reads = false;
        uv_read_stop(stream);
    } else if (n < 0 && conn->is_last) {
        /* As `echo ruok | nc` does, which still waits for its answer. */
        uv_read_stop(stream);
        conn->reads = false;
    } else if (n < 0) {
        client_gone(conn);
    } else if (!conn->is_last) {
        struct hf_bytes bytes = {(const uint8_t *)buf->base, (size_t)n};
        if (conn->ticket.rank == HF_RANK_LOBBY && conn->client == NULL && conn->relay == NULL)
            conn->heard_ms = hf_clock_now_ms();
        if (!conn->is_begun && !secure_begin(conn, bytes.data[0]))
            return;
        if (conn->tls != NULL)
            sealed_read(conn, bytes);
        else
            client_read(conn, bytes);
        hf_server_conn_flow(conn);
    }
}

/* A client that has too much waiting is not read until it has less. */
void hf_server_conn_flow(struct hf_server_conn *conn)
{
    bool is_taken = conn->relay != NULL    ? !hf_relay_is_full(conn->relay)
                    : conn->client != NULL ? conn->server->leads
                                           : !conn->is_held;
    bool wanted =
        !conn->is_unwanted && !conn->is_deferred && conn->next_out.size < WINDOW && is_taken;

    if (conn->relay != NULL)
        hf_relay_flow(conn->relay);
    if (conn->is_closing || conn->is_last || conn->is_probed || conn->reads == wanted)
        return;
    conn->reads = wanted;
    if (!wanted)
        uv_read_stop((uv_stream_t *)&conn->tcp);
    else if (uv_read_start((uv_stream_t *)&conn->tcp, alloc_cb, read_cb) != 0)
        hf_server_conn_close(conn);
}

/* ------------------------------------------------------------------------ the listener */

bool hf_server_conn_accept(struct hf_door_server *server)
{
    char host[HF_SOCKET_HOST_MAX];

    if (!hf_admission_is_open(server->daemon.admission, HF_PORT_DOOR))
        return false;
    struct hf_server_conn *conn = hf_calloc(1, sizeof *conn);
    if (conn == NULL)
        return false;
    hf_admission_enter(server->daemon.admission, &conn->ticket, HF_PORT_DOOR, conn_evict);
    conn->heard_ms = hf_clock_now_ms();
    conn->server = server;
    uv_tcp_init(server->loop, &conn->tcp);
    conn->tcp.data = conn;
    conn->write.data = conn;
    LIST_INSERT_HEAD(&server->conns, conn, entry);
    server->clients.connections++;
    hf_buf_init(&conn->in, FRAME_MAX + 4 + sizeof server->plain);
    hf_buf_init(&conn->next_out, OUT_MAX);
    hf_buf_init(&conn->flight, OUT_MAX);
    if (uv_accept((uv_stream_t *)&server->listener, (uv_stream_t *)&conn->tcp) != 0) {
        hf_server_conn_close(conn);
        return true;
    }
    server->clients.accepted++;
    hf_socket_peer(&conn->tcp, host, conn->address);
    conn->process = (struct hf_door_process){.clients = &server->clients,
                                             .config = server->config,
                                             .connection = &conn->tcp,
                                             .address = conn->address,
                                             .stepped = hf_absent_leaders_record};
    conn->end_ms = hf_clock_now_ms() + HELLO_MS;
    uv_tcp_nodelay(&conn->tcp, 1);
    hf_server_conn_flow(conn);
    return true;
}

/* Whether it has had its time in a full lobby. Bytes that have not been read yet, or a Kerberos
 * exchange, prolong that time. */
static bool has_overstayed(const struct hf_server_conn *conn, uint64_t now_ms)
{
    uint64_t stay_ms = now_ms > conn->heard_ms ? now_ms - conn->heard_ms : 0;

    if (conn->is_held || stay_ms < (conn->is_begun ? HF_LOBBY_BEGUN_MS : HF_LOBBY_MS))
        return false;
    return stay_ms >= PROOF_MS || (conn->proof == NULL && !hf_tcp_has_input(&conn->tcp));
}

void hf_server_conn_tick(struct hf_server_conn *conn, uint64_t now_ms)
{
    if (conn->is_held && !conn->is_closing && !hf_door_server_holds(conn->server)) {
        client_read(conn, (struct hf_bytes){0});
        hf_server_conn_flow(conn);
    }
    if (conn->relay != NULL)
        hf_relay_tick(conn->relay, now_ms);
    bool is_in_lobby = conn->ticket.rank == HF_RANK_LOBBY;
    if (conn->is_rank_stale && !is_in_lobby && client_view(conn).session != 0) {
        conn->is_rank_stale = false;
        conn_claim(conn, client_view(conn).session, (struct hf_claim){.keeps_tenant = true});
    }
    if (is_in_lobby && conn->server->is_waiting && has_overstayed(conn, now_ms))
        conn_refuse(
            conn, conn->client != NULL || conn->relay != NULL ? HF_DOOR_ANONYMOUS : HF_DOOR_SILENT);
    if (conn->proof != NULL && now_ms >= conn->proof_end_ms && !conn->is_closing)
        conn_refuse(conn, "the client did not complete Kerberos authentication within 30 s");
    if (conn->end_ms == 0 || now_ms < conn->end_ms || conn->is_closing)
        return;
    if (conn->is_last || conn->is_held)
        hf_server_conn_close(conn);
    else
        conn_refuse(conn, "the client sent no ZooKeeper handshake within 10 s");
}

static void due_cb(uv_timer_t *timer)
{
    struct hf_door_server *server = timer->data;

    hf_znode_core_tick(server->core);
    hf_door_server_due(server);
}

void hf_door_server_due(struct hf_door_server *server)
{
    hf_timer_at(&server->due, due_cb,
                server->is_closed ? UINT64_MAX : hf_znode_core_deadline(server->core));
}
