/* One client and its connection to a server. Its states, in their order:
 *
 *   HELLO     the client is to say what it wants: a session, or an administrator's command
 *   REACHING  a server is looked for; what the client sends meanwhile waits
 *   GREETING  the server has the client's first frame; if it closes now, the next one gets it
 *   OPEN      bytes pass in both directions
 *   LAST      the server has closed, and the client gets what it had sent
 *   LEAVING   the client has ended its session and gone; the server gets what it had sent
 *   PROBING   the client's connection has ended, and its process is probed
 *   ASKING    the process is dead; the server is asked whether the session was resumed elsewhere
 *   ENDING    the server is told to end the session, and closes the connection when it has
 *
 * The server gets whole frames alone, so that closeSession can follow at any time on the
 * connection that has authenticated itself, if it had to. Only a frame too large to be held is
 * passed on in pieces.
 */
#include "door/proxy/proxy_conn.h"

#include "base/log.h"
#include "base/memory.h"
#include "door/socket.h"
#include "znode/proto.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Bytes, and times in ms. */
enum {
    /* Frames up to this are held until they are whole. */
    HOLD_MAX = 64 * 1024,
    /* Nothing is read while so much waits for the other side. More than HOLD_MAX. */
    WINDOW = 128 * 1024,
    BUFFER_MAX = WINDOW + 2 * 64 * 1024,
    KEEP_MAX = 128, /* larger buffers are freed when they are empty */
    HELLO_MS = 10000,
    REACH_MS = 3000, /* to connect to one server */
    /* For the server's first answer, which needs its ensemble's agreement. */
    GREET_MS = 10000,
    WORD_MS = 30000,
    REST_MS = 5000, /* for everything after the client or the server has gone */
    ATTEMPTS_MIN = 3,
};

enum state { HELLO, REACHING, GREETING, OPEN, LAST, LEAVING, PROBING, ASKING, ENDING };

struct side {
    uv_tcp_t tcp;
    uv_write_t write;
    struct hf_buf next;   /* to be written; its first `whole` bytes may go */
    struct hf_buf flight; /* being written */
    size_t whole;
    bool is_open; /* the handle is, and is not closing */
    bool is_connected;
    bool writes;
    bool reads;
};

struct hf_proxy_conn {
    struct hf_door_proxy *door;
    LIST_ENTRY(hf_proxy_conn) entry;
    enum state state;
    bool closing;
    unsigned refs; /* handles and requests that libuv still knows */
    struct side client;
    struct side server;
    uv_timer_t timer;
    uv_connect_t connect;
    uv_getaddrinfo_t resolve;
    struct hf_frames requests;
    struct hf_frames answers;
    uint8_t hello[4 + HF_FRAME_CONNECT_MAX]; /* the client's first frame */
    size_t hello_size;
    bool is_word;       /* an administrator's command: no frames */
    bool client_ended;  /* sends nothing more, but reads on */
    bool in_pieces;     /* the server has a part of a frame */
    bool is_greeted;    /* the server's first frame was read */
    bool is_unreadable; /* the server's frames cannot be told apart */
    unsigned turn;
    unsigned attempt;
    bool leaves;       /* it has asked to end its session */
    bool is_read_only; /* its session exists on one server only */
    struct hf_door_process process;
    struct hf_ticket ticket;
    uint64_t accepted_ms;
    uint64_t session;
    uint64_t timeout_ms;                 /* of the session */
    char address[HF_SOCKET_ADDRESS_MAX]; /* of the client, for the log */
};

static void reach(struct hf_proxy_conn *conn);

/* ------------------------------------------------------------------------------ life */

static void lobby_refill(struct hf_door_proxy *door)
{
    if (door->is_waiting && !door->closing)
        door->is_waiting = !hf_proxy_conn_accept(door);
}

static void unref(struct hf_proxy_conn *conn)
{
    struct hf_door_proxy *door = conn->door;

    if (--conn->refs > 0)
        return;
    LIST_REMOVE(conn, entry);
    door->clients.connections--;
    hf_buf_release(&conn->client.next);
    hf_buf_release(&conn->client.flight);
    hf_buf_release(&conn->server.next);
    hf_buf_release(&conn->server.flight);
    hf_free(conn);
    lobby_refill(door);
    hf_door_proxy_maybe_free(door);
}

static void closed_cb(uv_handle_t *handle)
{
    unref(handle->data);
}

static void side_close(struct side *side)
{
    if (side->is_open)
        uv_close((uv_handle_t *)&side->tcp, closed_cb);
    side->is_open = false;
    side->is_connected = false;
}

static void conn_close(struct hf_proxy_conn *conn)
{
    if (conn->closing)
        return;
    conn->closing = true;
    hf_admission_release(conn->door->admission, &conn->ticket);
    hf_door_process_release(&conn->process);
    side_close(&conn->client);
    side_close(&conn->server);
    uv_close((uv_handle_t *)&conn->timer, closed_cb);
}

void hf_proxy_conns_close(struct hf_door_proxy *door)
{
    struct hf_proxy_conn *conn;

    LIST_FOREACH(conn, &door->conns, entry)
        conn_close(conn);
}

static void refuse(struct hf_proxy_conn *conn, const char *why)
{
    hf_door_refused(&conn->door->clients, conn->address, why);
    conn_close(conn);
}

static void conn_evict(struct hf_ticket *ticket)
{
    refuse(HF_CONTAINER_OF(ticket, struct hf_proxy_conn, ticket), HF_DOOR_EVICTED);
}

/* A client also has a connection to a server, and a leader has its probe. */
static bool conn_claim(struct hf_proxy_conn *conn, enum hf_rank rank)
{
    return hf_admission_claim(
        conn->door->admission, &conn->ticket,
        (struct hf_claim){.rank = rank, .files = rank == HF_RANK_LEADER ? 2 : 1});
}

void hf_proxy_lobby_clear(struct hf_door_proxy *door)
{
    struct hf_proxy_conn *conn;

    LIST_FOREACH(conn, &door->conns, entry) {
        if (conn->ticket.rank == HF_RANK_LOBBY && conn->state == HELLO &&
            conn->accepted_ms + HF_LOBBY_MS <= uv_now(door->loop))
            refuse(conn, HF_DOOR_SILENT);
    }
}

/* ----------------------------------------------------------------------------- bytes */

static void alloc_cb(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct hf_proxy_conn *conn = handle->data;

    (void)suggested;
    *buf = uv_buf_init(conn->door->chunk, sizeof conn->door->chunk);
}

static void read_cb(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf);

static void side_read(struct side *side, bool wanted)
{
    if (!side->is_connected || side->reads == wanted)
        return;
    side->reads = wanted;
    if (wanted)
        side->reads = uv_read_start((uv_stream_t *)&side->tcp, alloc_cb, read_cb) == 0;
    else
        uv_read_stop((uv_stream_t *)&side->tcp);
}

/* Each side is read while the other has room for it. After the client has gone the server's
 * answers are read and dropped. */
static void flow(struct hf_proxy_conn *conn)
{
    if (conn->closing)
        return;
    side_read(&conn->client, !conn->client_ended && conn->server.next.size < WINDOW);
    side_read(&conn->server, conn->client.next.size < WINDOW);
}

static void write_cb(uv_write_t *write, int status);

static void flight_start(struct hf_proxy_conn *conn, struct side *side)
{
    uv_buf_t buf = uv_buf_init((char *)side->flight.data, (unsigned)side->flight.size);

    side->writes = true;
    side->write.data = conn;
    conn->refs++;
    if (uv_write(&side->write, (uv_stream_t *)&side->tcp, &buf, 1, write_cb) != 0) {
        side->writes = false;
        conn->refs--;
        conn_close(conn);
    }
}

/* Writes what may go, if nothing is being written. What the client sends before the server has
 * answered waits, since another server may have to get it. */
static void push(struct hf_proxy_conn *conn, struct side *side)
{
    if (conn->closing || !side->is_connected || side->writes || side->whole == 0 ||
        (side == &conn->server && conn->state < OPEN))
        return;
    if (side->whole == side->next.size) {
        struct hf_buf empty = side->flight;
        side->flight = side->next;
        side->next = empty;
    } else if (hf_buf_append(&side->flight, side->next.data, side->whole)) {
        hf_buf_consume(&side->next, side->whole);
    } else {
        conn_close(conn);
        return;
    }
    side->whole = 0;
    flight_start(conn, side);
}

static void write_cb(uv_write_t *write, int status)
{
    struct hf_proxy_conn *conn = write->data;
    struct side *side = HF_CONTAINER_OF(write, struct side, write);

    side->writes = false;
    hf_buf_clear_to(&side->flight, KEEP_MAX);
    if (!conn->closing && side->is_connected) {
        /* After an error the end of that side is still to be read, behind what it had sent. */
        if (status == 0)
            push(conn, side);
        if (conn->state == LAST && !conn->client.writes)
            conn_close(conn);
        flow(conn);
    }
    unref(conn);
}

/* Appends and lets all of it go. */
static void say(struct hf_proxy_conn *conn, struct side *side, struct hf_bytes bytes)
{
    if (!hf_buf_append(&side->next, bytes.data, bytes.size)) {
        conn_close(conn);
        return;
    }
    side->whole = side->next.size;
    push(conn, side);
}

static void timer_start(struct hf_proxy_conn *conn, uint64_t ms);

/* ----------------------------------------------------------------------- the client */

/* The first four bytes decide what the client is. `taken` are those that were read last. */
static void hello_read(struct hf_proxy_conn *conn, enum hf_frames_found found,
                       struct hf_bytes taken)
{
    const struct hf_frames *frame = &conn->requests;
    struct hf_buf hello = {
        .data = conn->hello, .capacity = sizeof conn->hello, .limit = sizeof conn->hello};
    uint8_t word[4];

    if (frame->have < 4)
        return;
    if (hf_frame_is_word(frame->size)) {
        hf_set_number(word, sizeof word, frame->size);
        size_t more = (size_t)(frame->have - 4);
        conn->is_word = true;
        reach(conn);
        say(conn, &conn->server, (struct hf_bytes){word, sizeof word});
        if (more > 0 && !conn->closing)
            say(conn, &conn->server, (struct hf_bytes){taken.data + taken.size - more, more});
    } else if (hf_frame_is_tls(frame->size)) {
        refuse(conn,
               "the client uses TLS, which proxy mode does not support: set "
               "zookeeper.client.secure to false, or connect to ZooKeeper directly");
    } else if (found == HF_FRAMES_BAD || frame->size < HF_FRAME_CONNECT_MIN ||
               frame->size > HF_FRAME_CONNECT_MAX) {
        refuse(conn, "the client does not use the ZooKeeper protocol");
    } else if (found == HF_FRAMES_WHOLE) {
        struct hf_znode_connect connect;
        bool resumes =
            hf_znode_decode_connect((struct hf_bytes){frame->head, frame->size}, &connect) &&
            connect.session != 0;
        if (!conn_claim(conn, resumes ? HF_RANK_FOLLOWER : HF_RANK_NEW)) {
            refuse(conn, HF_DOOR_FULL);
            return;
        }
        lobby_refill(conn->door);
        hf_buf_append_u32(&hello, frame->size);
        hf_buf_append(&hello, frame->head, frame->size);
        conn->hello_size = hello.size;
        reach(conn);
    }
}

/* A request stands at the end of server.next, or its end does if it was sent on in pieces. */
static void request_read(struct hf_proxy_conn *conn)
{
    const struct hf_frames *request = &conn->requests;
    struct hf_buf *next = &conn->server.next;
    uint8_t made[HF_FRAME_MADE_MAX];

    hf_door_process_heard(&conn->process);
    if (conn->process.monitor != NULL && conn->ticket.rank == HF_RANK_FOLLOWER)
        conn_claim(conn, HF_RANK_LEADER);
    conn->in_pieces = false;
    if (request->size < HF_FRAME_REQUEST_MIN) {
        refuse(conn, "the client sent a frame that is too short for a request");
        return;
    }
    if (hf_frame_is_close(request))
        conn->leaves = true;
    /* Curator follows the addresses that an ensemble publishes: the client would leave the door
     * for the servers themselves. */
    if (hf_frame_reads_config(request)) {
        next->size -= 4 + request->size;
        hf_buf_append(next, made, hf_frame_make_no_config(request, made)); /* is shorter */
    }
    conn->server.whole = next->size;
}

static void client_read(struct hf_proxy_conn *conn, struct hf_bytes bytes)
{
    size_t size;

    if (conn->state == LAST)
        return; /* there is no server to get it */
    if (conn->is_word) {
        say(conn, &conn->server, bytes);
        return;
    }
    while (bytes.size > 0 && !conn->closing) {
        enum hf_frames_found found = hf_frames_take(&conn->requests, bytes, &size);
        struct hf_bytes taken = {bytes.data, size};
        bytes = (struct hf_bytes){bytes.data + size, bytes.size - size};
        if (conn->state == HELLO) {
            hello_read(conn, found, taken);
            continue;
        }
        if (found == HF_FRAMES_BAD) {
            refuse(conn, "the client sent a frame with a negative size");
            return;
        }
        if (!hf_buf_append(&conn->server.next, taken.data, taken.size)) {
            conn_close(conn);
            return;
        }
        if (found == HF_FRAMES_WHOLE) {
            request_read(conn);
        } else if (conn->requests.have >= 4 && conn->requests.size > HOLD_MAX) {
            conn->in_pieces = true;
            conn->server.whole = conn->server.next.size;
        }
    }
    push(conn, &conn->server);
}

/* The client is not there any more; only what is said to the server still matters. */
static void client_forget(struct hf_proxy_conn *conn, enum state state, uint64_t ms)
{
    conn->state = state;
    side_close(&conn->client);
    hf_buf_release(&conn->client.next);
    conn->client.whole = 0;
    conn->server.next.size = conn->server.whole; /* half a request */
    flow(conn);
    timer_start(conn, ms);
}

/* closeSession cannot follow a part of a frame. */
static void process_judged_cb(struct hf_door_process *process, bool is_dead)
{
    struct hf_proxy_conn *conn = HF_CONTAINER_OF(process, struct hf_proxy_conn, process);
    uint8_t made[HF_FRAME_MADE_MAX];

    if (!is_dead || conn->in_pieces || conn->is_unreadable) {
        conn_close(conn);
        return;
    }
    conn->state = ASKING;
    timer_start(conn, REST_MS);
    say(conn, &conn->server, (struct hf_bytes){made, hf_frame_make_question(made)});
}

static void client_gone(struct hf_proxy_conn *conn, int status)
{
    struct hf_door_session session = {.id = conn->is_read_only ? 0 : conn->session,
                                      .timeout_ms = conn->timeout_ms,
                                      .leaves = conn->leaves};

    if (conn->is_word && status == UV_EOF) {
        conn->client_ended = true; /* as `echo ruok | nc` does, which still waits for its answer */
        flow(conn);
        return;
    }
    if (conn->state != OPEN || conn->is_word) {
        conn_close(conn);
        return;
    }
    if (hf_door_process_disconnected(&conn->process, session, process_judged_cb))
        client_forget(conn, PROBING, REST_MS);
    else if (conn->leaves)
        client_forget(conn, LEAVING, REST_MS);
    else
        conn_close(conn);
}

/* ----------------------------------------------------------------------- the server */

static struct hf_upstream_server *server_of(struct hf_proxy_conn *conn)
{
    struct hf_upstream *servers = &conn->door->servers;

    return &servers->at[(conn->turn + conn->attempt) % servers->count];
}

/* Whether the server is reached is logged when it changes. */
static void server_log(struct hf_proxy_conn *conn, const char *why)
{
    struct hf_upstream_server *server = server_of(conn);

    if (why != NULL && !server->is_down)
        hf_log_warn("door.server_failed", "server=%s port=%s error=%s", server->host, server->port,
                    hf_log_quote(why).text);
    else if (why == NULL && server->is_down)
        hf_log_info("door.server_back", "server=%s port=%s", server->host, server->port);
    server->is_down = why != NULL;
}

/* The handle of the last attempt is closed, so that the next one can use its memory. */
static void server_closed_cb(uv_handle_t *handle)
{
    struct hf_proxy_conn *conn = handle->data;

    if (!conn->closing)
        reach(conn);
    unref(conn);
}

static void attempt_failed(struct hf_proxy_conn *conn, const char *why)
{
    struct hf_door_proxy *door = conn->door;
    unsigned attempts = door->servers.count < ATTEMPTS_MIN ? ATTEMPTS_MIN : door->servers.count;
    bool was_open = conn->server.is_open;

    door->attempts_failed++;
    server_log(conn, why);
    conn->state = REACHING;
    if (++conn->attempt >= attempts) {
        door->unserved++;
        conn_close(conn);
        return;
    }
    conn->server.is_open = false;
    conn->server.is_connected = false;
    conn->server.reads = false;
    if (was_open)
        uv_close((uv_handle_t *)&conn->server.tcp, server_closed_cb);
    else
        reach(conn);
}

static void connect_cb(uv_connect_t *connect, int status)
{
    struct hf_proxy_conn *conn = connect->data;

    if (conn->closing || !conn->server.is_open)
        return; /* the attempt was given up */
    if (status != 0) {
        attempt_failed(conn, uv_strerror(status));
        return;
    }
    uv_tcp_nodelay(&conn->server.tcp, 1);
    conn->server.is_connected = true;
    conn->state = conn->is_word ? OPEN : GREETING;
    timer_start(conn, conn->is_word ? WORD_MS : GREET_MS);
    if (conn->is_word) {
        push(conn, &conn->server);
    } else if (hf_buf_append(&conn->server.flight, conn->hello, conn->hello_size)) {
        flight_start(conn, &conn->server);
    } else {
        conn_close(conn);
    }
    flow(conn);
}

static void connect_to(struct hf_proxy_conn *conn, const struct sockaddr *address)
{
    uv_tcp_init(conn->door->loop, &conn->server.tcp);
    conn->server.tcp.data = conn;
    conn->server.is_open = true;
    conn->refs++;
    conn->connect.data = conn;
    int result = uv_tcp_connect(&conn->connect, &conn->server.tcp, address, connect_cb);
    if (result != 0)
        attempt_failed(conn, uv_strerror(result));
}

/* A name may have several addresses: each attempt takes the next one. */
static void resolved_cb(uv_getaddrinfo_t *resolve, int status, struct addrinfo *found)
{
    struct hf_proxy_conn *conn = resolve->data;
    unsigned count = 0;

    if (!conn->closing && status != 0) {
        attempt_failed(conn, uv_strerror(status));
    } else if (!conn->closing) {
        hf_assert(found != NULL);
        for (const struct addrinfo *at = found; at != NULL; at = at->ai_next)
            count++;
        const struct addrinfo *one = found;
        for (unsigned i = (conn->turn + conn->attempt) / conn->door->servers.count % count; i > 0;
             i--)
            one = one->ai_next;
        connect_to(conn, one->ai_addr);
    }
    uv_freeaddrinfo(found);
    unref(conn);
}

/* Looks for the server whose turn it is. */
static void reach(struct hf_proxy_conn *conn)
{
    static const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_ADDRCONFIG};
    const struct hf_upstream_server *server = server_of(conn);
    struct sockaddr_storage address = {0};
    int port = (int)strtol(server->port, NULL, 10);

    conn->state = REACHING;
    timer_start(conn, REACH_MS);
    if (uv_ip4_addr(server->host, port, (struct sockaddr_in *)(void *)&address) == 0 ||
        uv_ip6_addr(server->host, port, (struct sockaddr_in6 *)(void *)&address) == 0) {
        connect_to(conn, (const struct sockaddr *)&address);
        return;
    }
    conn->resolve.data = conn;
    conn->refs++;
    if (uv_getaddrinfo(conn->door->loop, &conn->resolve, resolved_cb, server->host, server->port,
                       &hints) != 0) {
        conn->refs--;
        conn_close(conn);
    }
}

static void session_log(const struct hf_proxy_conn *conn, enum hf_log_level level,
                        const char *event, const char *note)
{
    hf_log(level, event, "client=%s session=0x%" PRIx64 " note=%s", conn->address, conn->session,
           hf_log_quote(note).text);
}

static void ended(struct hf_proxy_conn *conn)
{
    conn->door->clients.ended++;
    session_log(conn, HF_LOG_INFO, "door.session_ended", "the client process is dead");
    conn_close(conn);
}

static void resumed(struct hf_proxy_conn *conn)
{
    conn->door->resumed++;
    session_log(conn, HF_LOG_INFO, "door.session_kept",
                "the session was resumed elsewhere, or its server is unreachable");
    conn_close(conn);
}

static void own_answer_read(struct hf_proxy_conn *conn, int32_t error)
{
    uint8_t made[HF_FRAME_MADE_MAX];

    if (conn->state == ENDING) {
        ended(conn);
    } else if (conn->state == ASKING &&
               (error == HF_ZNODE_SESSION_MOVED || error == HF_ZNODE_SESSION_EXPIRED)) {
        resumed(conn);
    } else if (conn->state == ASKING) {
        conn->state = ENDING;
        timer_start(conn, REST_MS);
        say(conn, &conn->server, (struct hf_bytes){made, hf_frame_make_close(made)});
    }
}

/* A whole frame of the server. */
static void answer_read(struct hf_proxy_conn *conn)
{
    struct hf_connect_answer answer = {0};
    int32_t error;

    if (conn->is_greeted) {
        if (hf_frame_is_own_answer(&conn->answers, &error))
            own_answer_read(conn, error);
        else if (conn->state == OPEN && conn->answers.size <= HF_FRAME_HEAD_MAX)
            hf_door_process_response(&conn->process, conn->session,
                                     (struct hf_bytes){conn->answers.head, conn->answers.size});
        return;
    }
    conn->is_greeted = true;
    conn->is_unreadable = !hf_frame_connect_answer(&conn->answers, &answer);
    conn->session = answer.session;
    conn->timeout_ms = answer.timeout_ms;
    conn->is_read_only = answer.is_read_only;
}

static void answers_scan(struct hf_proxy_conn *conn, struct hf_bytes bytes)
{
    size_t size;

    while (bytes.size > 0 && !conn->closing && !conn->is_unreadable) {
        enum hf_frames_found found = hf_frames_take(&conn->answers, bytes, &size);
        bytes = (struct hf_bytes){bytes.data + size, bytes.size - size};
        if (found == HF_FRAMES_BAD)
            conn->is_unreadable = true;
        else if (found == HF_FRAMES_WHOLE)
            answer_read(conn);
    }
}

static void server_read(struct hf_proxy_conn *conn, struct hf_bytes bytes)
{
    if (conn->state == GREETING) {
        conn->state = OPEN;
        uv_timer_stop(&conn->timer);
        server_log(conn, NULL);
        push(conn, &conn->server);
    }
    if (!conn->is_word)
        answers_scan(conn, bytes);
    if (conn->state == OPEN && !conn->closing)
        say(conn, &conn->client, bytes);
}

static void server_gone(struct hf_proxy_conn *conn, const char *why)
{
    switch (conn->state) {
    case GREETING:
        attempt_failed(conn,
                       "the server closed the connection without a response: it is not serving, or "
                       "maxClientCnxns in its zoo.cfg is too low for all proxied clients");
        break;
    case OPEN:
        hf_log_debug("door.server_closed", "client=%s session=0x%" PRIx64 " reason=%s",
                     conn->address, conn->session, hf_log_quote(why).text);
        if (conn->leaves)
            conn->door->clients.gone[HF_GONE_LEFT]++;
        conn->state = LAST;
        side_close(&conn->server);
        timer_start(conn, REST_MS);
        if (!conn->client.writes)
            conn_close(conn);
        break;
    case PROBING:
    case ASKING:
        resumed(conn);
        break;
    case ENDING:
        ended(conn);
        break;
    default:
        conn_close(conn);
    }
}

/* ------------------------------------------------------------------------ the events */

static void read_cb(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct hf_proxy_conn *conn = stream->data;
    bool is_client = stream == (uv_stream_t *)&conn->client.tcp;
    struct hf_bytes bytes = {(const uint8_t *)buf->base, n > 0 ? (size_t)n : 0};

    if (n == 0 || conn->closing)
        return;
    if (is_client && n < 0)
        client_gone(conn, (int)n);
    else if (is_client)
        client_read(conn, bytes);
    else if (n < 0)
        server_gone(conn, uv_strerror((int)n));
    else
        server_read(conn, bytes);
    flow(conn);
}

static void timer_cb(uv_timer_t *timer)
{
    struct hf_proxy_conn *conn = timer->data;

    switch (conn->state) {
    case HELLO:
        refuse(conn, "the client sent no ZooKeeper handshake within 10 s");
        break;
    case REACHING:
        if (conn->server.is_open) {
            attempt_failed(conn, "no connection within 3 s");
        } else { /* its name is still looked up */
            server_log(conn, "the server's name was not resolved within 3 s");
            conn->door->unserved++;
            conn_close(conn);
        }
        break;
    case GREETING:
        server_log(conn, "no response within 10 s");
        conn->door->unserved++;
        conn_close(conn);
        break;
    case ASKING:
    case ENDING:
        conn->door->unended++;
        session_log(
            conn, HF_LOG_WARN, "door.session_not_ended",
            "the server did not respond within 5 s; the session will expire at its timeout");
        conn_close(conn);
        break;
    default:
        conn_close(conn);
    }
}

static void timer_start(struct hf_proxy_conn *conn, uint64_t ms)
{
    if (!conn->closing)
        uv_timer_start(&conn->timer, timer_cb, ms, 0);
}

bool hf_proxy_conn_accept(struct hf_door_proxy *door)
{
    bool is_open = hf_admission_is_open(door->admission, HF_PORT_DOOR);
    struct hf_proxy_conn *conn = is_open ? hf_calloc(1, sizeof *conn) : NULL;
    char host[HF_SOCKET_HOST_MAX];

    if (conn == NULL)
        return false;
    conn->door = door;
    conn->accepted_ms = uv_now(door->loop);
    hf_admission_enter(door->admission, &conn->ticket, HF_PORT_DOOR, conn_evict);
    LIST_INSERT_HEAD(&door->conns, conn, entry);
    door->clients.connections++;
    door->clients.accepted++;
    conn->turn = door->turn++;
    hf_buf_init(&conn->client.next, BUFFER_MAX);
    hf_buf_init(&conn->client.flight, BUFFER_MAX);
    hf_buf_init(&conn->server.next, BUFFER_MAX);
    hf_buf_init(&conn->server.flight, BUFFER_MAX);
    uv_timer_init(door->loop, &conn->timer);
    uv_tcp_init(door->loop, &conn->client.tcp);
    conn->timer.data = conn;
    conn->client.tcp.data = conn;
    conn->client.is_open = true;
    conn->refs = 2;
    if (uv_accept((uv_stream_t *)&door->listener, (uv_stream_t *)&conn->client.tcp) != 0) {
        conn_close(conn);
        return true;
    }
    conn->client.is_connected = true;
    hf_socket_peer(&conn->client.tcp, host, conn->address);
    conn->process = (struct hf_door_process){.clients = &door->clients,
                                             .config = door->config,
                                             .connection = &conn->client.tcp,
                                             .address = conn->address};
    uv_tcp_nodelay(&conn->client.tcp, 1);
    timer_start(conn, HELLO_MS);
    flow(conn);
    return true;
}

void hf_door_proxy_maybe_free(struct hf_door_proxy *door)
{
    if (door->closing && door->handles == 0 && LIST_EMPTY(&door->conns))
        hf_free(door);
}
