#include "loop/probe.h"

#include "base/bytes.h"
#include "loop/clock.h"
#include "loop/listen.h"
#include "loop/near_address.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    CONNECT_MS = 1500, /* leaves time for one repeated SYN */
    /* A proxy closes at once when the process refuses, and only after its own connect timeout, one
     * second or more, when the network fails. This limit separates the two. */
    REPLY_MS = 500,
    REPLY_SIZE = 12, /* bytes that identify a reply */
};

/* A heartbeat frame of Pekko's and Akka's classic remoting. On a connection without a handshake
 * the process answers with a disassociate frame and closes. It logs this at DEBUG only. */
static const char pekko_request[] = {0, 0, 0, 4, 0x12, 2, 8, 3};
static const char pekko_reply[] = {0, 0, 0, 4, 0x12, 2, 8};

/* One connection. libuv closes handles and cancels lookups in a later turn of the loop, so a
 * dropped attempt lives until both are done. */
struct attempt {
    uv_tcp_t tcp;
    uv_connect_t connect;
    uv_getaddrinfo_t lookup;
    struct hf_probe *probe; /* NULL: dropped */
    bool is_looking_up;
    bool is_kept; /* a replica has replied on it */
    bool is_closed;
};

struct hf_probe {
    uv_timer_t timer;
    struct hf_probe_listener listener;
    struct hf_probe_target target;
    struct attempt *attempt;
    bool is_running;
    bool has_worked;
    bool uses_fallback;
    enum hf_probe_result at_timeout;
    size_t reply_size;
    char reply[REPLY_SIZE];
};

/* ------------------------------------------------------------------------------- targets */

static bool ip_parse(const char *host, int port, struct sockaddr_storage *out)
{
    return uv_ip4_addr(host, port, (struct sockaddr_in *)(void *)out) == 0 ||
           uv_ip6_addr(host, port, (struct sockaddr_in6 *)(void *)out) == 0;
}

static bool host_and_port(const char *address, struct hf_probe_target *out)
{
    const char *digits;
    char *end;

    if (!hf_address_split(address, out->host, sizeof out->host, &digits))
        return false;
    unsigned long port = strtoul(digits, &end, 10);
    out->port = (int)(port & UINT16_MAX);
    return *end == '\0' && port > 0 && port <= UINT16_MAX;
}

bool hf_probe_target_of_replica(const char *address, struct hf_probe_target *out)
{
    *out = (struct hf_probe_target){.protocol = HF_PROBE_REPLICA};
    return host_and_port(address, out);
}

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* False: the client has disconnected already. */
static bool source_of(const uv_tcp_t *tcp, char *out, size_t size, bool *out_is_local)
{
    struct sockaddr_storage peer;
    struct sockaddr_storage own;
    char own_name[48];

    if (!hf_tcp_peer(tcp, &peer) || !hf_tcp_local(tcp, &own) ||
        uv_ip_name((struct sockaddr *)&peer, out, size) != 0 ||
        uv_ip_name((struct sockaddr *)&own, own_name, sizeof own_name) != 0)
        return false;
    /* Istio's sidecar connects from 127.0.0.6 or ::6, Linkerd's from the pod's own address. */
    *out_is_local =
        strcmp(out, own_name) == 0 || starts_with(out, "127.") || strcmp(out, "::6") == 0;
    return true;
}

static bool jobmanager_target(const char *address, const uv_tcp_t *connection, bool is_relayed,
                              struct hf_probe_target *out)
{
    struct sockaddr_storage published = {0};
    char authority[sizeof out->host + 8];
    bool is_local;
    const char *at = strstr(address, "://");

    at = at != NULL ? at + 3 : address;
    size_t size = strcspn(at, "/");
    const char *user = memchr(at, '@', size);
    if (user != NULL) {
        size -= (size_t)(user + 1 - at);
        at = user + 1;
    }
    bool is_plain = starts_with(address, "pekko.tcp://") || starts_with(address, "akka.tcp://");
    *out = (struct hf_probe_target){
        .protocol = is_plain ? HF_PROBE_PEKKO : HF_PROBE_CONNECT,
        .is_rpc = starts_with(address, "pekko.") || starts_with(address, "akka.")};
    if (!hf_bytes_text((struct hf_bytes){(const uint8_t *)at, size}, authority, sizeof authority) ||
        !host_and_port(authority, out) ||
        !source_of(connection, out->fallback, sizeof out->fallback, &is_local))
        return false;
    bool is_usable = ip_parse(out->host, out->port, &published) &&
                     !hf_address_is_near((struct sockaddr *)&published);
    if (is_relayed && !is_local) {
        out->fallback[0] = '\0';
        return is_usable;
    }
    if (!is_local || !is_usable) {
        memcpy(out->host, out->fallback, sizeof out->fallback);
        out->fallback[0] = '\0';
    }
    return true;
}

bool hf_probe_target_of_jobmanager(const char *address, const uv_tcp_t *connection,
                                   struct hf_probe_target *out)
{
    return jobmanager_target(address, connection, false, out);
}

bool hf_probe_target_of_relayed(const char *address, const uv_tcp_t *connection,
                                struct hf_probe_target *out)
{
    return jobmanager_target(address, connection, true, out);
}

/* ------------------------------------------------------------------------ one connection */

/* Called at the end of the lookup and at the end of the handle; the later call frees. */
static void attempt_free(struct attempt *attempt)
{
    if (attempt->is_closed && !attempt->is_looking_up)
        hf_free(attempt);
}

static void attempt_closed_cb(uv_handle_t *handle)
{
    struct attempt *attempt = handle->data;

    attempt->is_closed = true;
    attempt_free(attempt);
}

static void attempt_drop(struct hf_probe *probe)
{
    struct attempt *attempt = probe->attempt;

    probe->attempt = NULL;
    if (attempt == NULL)
        return;
    attempt->probe = NULL;
    if (attempt->is_looking_up)
        uv_cancel((uv_req_t *)&attempt->lookup);
    uv_close((uv_handle_t *)&attempt->tcp, attempt_closed_cb);
}

/* A replica's connection is kept even if a reply is late: an overloaded replica may close new
 * connections at its limit, which would look like a proxy in front of a dead one. */
static void finish(struct hf_probe *probe, enum hf_probe_result result)
{
    struct attempt *attempt = probe->attempt;

    probe->is_running = false;
    uv_timer_stop(&probe->timer);
    if (attempt != NULL && probe->target.protocol == HF_PROBE_REPLICA && result == HF_PROBE_REPLIED)
        attempt->is_kept = true;
    else if (attempt != NULL && (!attempt->is_kept || result != HF_PROBE_ACCEPTED))
        attempt_drop(probe);
    if (result == HF_PROBE_REPLIED || result == HF_PROBE_ACCEPTED)
        probe->has_worked = true;
    else if (!probe->has_worked && probe->target.fallback[0] != '\0')
        probe->uses_fallback = !probe->uses_fallback;
    probe->listener.done(probe->listener.arg, result);
}

static void timeout_cb(uv_timer_t *timer)
{
    struct hf_probe *probe = timer->data;

    finish(probe, probe->at_timeout);
}

/* Reports `result` after `ms`, unless something else happens first. */
static void finish_in(struct hf_probe *probe, enum hf_probe_result result, uint64_t ms)
{
    probe->at_timeout = result;
    uv_timer_start(&probe->timer, timeout_cb, ms, 0);
}

/* A lack of local resources says nothing about the target. */
static enum hf_probe_result result_of_error(int error)
{
    if (error == UV_ECONNREFUSED)
        return HF_PROBE_REFUSED;
    if (error == UV_ECONNRESET)
        return HF_PROBE_CLOSED;
    if (error == UV_EMFILE || error == UV_ENFILE || error == UV_ENOMEM || error == UV_ENOBUFS ||
        error == UV_EADDRNOTAVAIL)
        return HF_PROBE_NONE;
    return HF_PROBE_UNREACHABLE;
}

/* All connections share one buffer. Loop thread only. */
static void alloc_cb(uv_handle_t *handle, size_t size, uv_buf_t *out)
{
    static char buffer[1024];

    (void)handle;
    (void)size;
    *out = uv_buf_init(buffer, sizeof buffer);
}

/* HF_PROBE_NONE: more bytes are needed. A proxy that speaks HTTP answers 502, 503 or 504 for a
 * dead replica. Any other status comes from a replica, or from a proxy that has not tried one. */
static enum hf_probe_result reply_result(const struct hf_probe *probe)
{
    bool is_pekko = probe->target.protocol == HF_PROBE_PEKKO;

    if (probe->reply_size < (is_pekko ? sizeof pekko_reply : REPLY_SIZE))
        return HF_PROBE_NONE;
    if (is_pekko)
        return memcmp(probe->reply, pekko_reply, sizeof pekko_reply) == 0 ? HF_PROBE_REPLIED
                                                                          : HF_PROBE_ACCEPTED;
    if (memcmp(probe->reply, "HTTP/1.1 200", REPLY_SIZE) == 0)
        return HF_PROBE_REPLIED;
    return memcmp(probe->reply, "HTTP/1.1 50", REPLY_SIZE - 1) == 0 ? HF_PROBE_CLOSED
                                                                    : HF_PROBE_ACCEPTED;
}

static void read_cb(uv_stream_t *stream, ssize_t size, const uv_buf_t *buf)
{
    struct hf_probe *probe = ((struct attempt *)stream->data)->probe;

    if (probe == NULL || size == 0)
        return;
    if (size < 0 && probe->is_running) {
        finish(probe, HF_PROBE_CLOSED);
    } else if (size < 0) {
        attempt_drop(probe);
        probe->listener.disconnected(probe->listener.arg);
    } else if (probe->is_running) {
        size_t room = REPLY_SIZE - probe->reply_size;
        size_t taken = (size_t)size < room ? (size_t)size : room;
        memcpy(probe->reply + probe->reply_size, buf->base, taken);
        probe->reply_size += taken;
        enum hf_probe_result result = reply_result(probe);
        if (result != HF_PROBE_NONE)
            finish(probe, result);
    }
}

/* If the write fails, the end of the connection is read next. */
static void request_send(struct hf_probe *probe)
{
    const struct hf_probe_target *target = &probe->target;
    char bytes[sizeof HF_PROBE_REPLICA_REQUEST + sizeof target->host + 32];
    uv_buf_t request = uv_buf_init(bytes, sizeof pekko_request);
    bool is_ipv6 = strchr(target->host, ':') != NULL;

    if (target->protocol == HF_PROBE_PEKKO)
        memcpy(bytes, pekko_request, sizeof pekko_request);
    else
        request.len = (size_t)snprintf(
            bytes, sizeof bytes, HF_PROBE_REPLICA_REQUEST "Host: %s%s%s:%d\r\n\r\n",
            is_ipv6 ? "[" : "", target->host, is_ipv6 ? "]" : "", target->port);
    uv_try_write((uv_stream_t *)&probe->attempt->tcp, &request, 1);
    finish_in(probe, HF_PROBE_ACCEPTED, REPLY_MS);
}

static void connect_cb(uv_connect_t *connect, int error)
{
    struct attempt *attempt = HF_CONTAINER_OF(connect, struct attempt, connect);
    struct hf_probe *probe = attempt->probe;

    if (probe == NULL)
        return;
    if (error != 0) {
        finish(probe, result_of_error(error));
    } else if (probe->target.protocol == HF_PROBE_CONNECT) {
        finish(probe, HF_PROBE_ACCEPTED);
    } else if (uv_read_start((uv_stream_t *)&attempt->tcp, alloc_cb, read_cb) != 0) {
        finish(probe, HF_PROBE_NONE);
    } else {
        request_send(probe);
    }
}

static void connect_to(struct hf_probe *probe, const struct sockaddr *address)
{
    struct attempt *attempt = probe->attempt;
    int error = uv_tcp_connect(&attempt->connect, &attempt->tcp, address, connect_cb);

    if (error != 0)
        finish_in(probe, result_of_error(error), 0);
    else
        finish_in(probe, HF_PROBE_UNREACHABLE, CONNECT_MS);
}

/* Of several addresses the first one is probed. */
static void lookup_cb(uv_getaddrinfo_t *lookup, int error, struct addrinfo *found)
{
    struct attempt *attempt = HF_CONTAINER_OF(lookup, struct attempt, lookup);
    struct hf_probe *probe = attempt->probe;

    attempt->is_looking_up = false;
    if (probe == NULL)
        attempt_free(attempt);
    else if (error != 0)
        finish(probe, HF_PROBE_UNREACHABLE);
    else
        connect_to(probe, found->ai_addr);
    uv_freeaddrinfo(found);
}

/* An IP address needs no lookup, which could wait behind other work in the thread pool. A lookup
 * has the resolver's own timeout. */
static void attempt_start(struct hf_probe *probe)
{
    static const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    const char *host = probe->uses_fallback ? probe->target.fallback : probe->target.host;
    struct attempt *attempt = hf_calloc(1, sizeof *attempt);
    struct sockaddr_storage address = {0};
    char port[8];

    if (attempt == NULL) {
        finish_in(probe, HF_PROBE_NONE, 0);
        return;
    }
    uv_tcp_init(probe->timer.loop, &attempt->tcp);
    attempt->tcp.data = attempt;
    attempt->probe = probe;
    probe->attempt = attempt;
    if (ip_parse(host, probe->target.port, &address)) {
        connect_to(probe, (struct sockaddr *)&address);
        return;
    }
    snprintf(port, sizeof port, "%u", (unsigned)probe->target.port & UINT16_MAX);
    attempt->is_looking_up =
        uv_getaddrinfo(probe->timer.loop, &attempt->lookup, lookup_cb, host, port, &hints) == 0;
    if (!attempt->is_looking_up)
        finish_in(probe, HF_PROBE_NONE, 0);
}

void hf_probe_start(struct hf_probe *probe)
{
    if (probe->is_running)
        attempt_drop(probe);
    uv_timer_stop(&probe->timer);
    uv_update_time(probe->timer.loop); /* timeouts count from now, also after a long turn */
    probe->is_running = true;
    probe->reply_size = 0;
    if (probe->attempt != NULL)
        request_send(probe);
    else
        attempt_start(probe);
}

struct hf_probe *hf_probe_new(uv_loop_t *loop, const struct hf_probe_target *target,
                              struct hf_probe_listener listener)
{
    struct hf_probe *probe = hf_calloc(1, sizeof *probe);

    if (probe == NULL)
        return NULL;
    probe->listener = listener;
    probe->target = *target;
    uv_timer_init(loop, &probe->timer);
    probe->timer.data = probe;
    return probe;
}

const struct hf_probe_target *hf_probe_target(const struct hf_probe *probe)
{
    return &probe->target;
}

void hf_probe_close(struct hf_probe *probe)
{
    if (probe == NULL)
        return;
    attempt_drop(probe);
    uv_close((uv_handle_t *)&probe->timer, hf_timer_free);
}
