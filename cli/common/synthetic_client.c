/* The probe: a client that leads a cluster, as a JobManager does
 * (docs/reference/http-api.md, section 2).
 *
 *   1. POST .../sessions                 a session with an id drawn at random
 *   2. GET .../events?contend=true       a stream that never ends: the probe
 *                                        stands in line for the leadership
 *   3. {"event":"granted", "fence":…}    the line that it waits for
 *   4. calls with the headers Holdfast-Session and Holdfast-Fence
 *   5. DELETE .../sessions/<id>          the next in line can lead at once
 *
 * Meanwhile the keeper, a thread with connections of its own, reads the stream
 * and renews the session: between two calls an import may read archives for
 * minutes.
 *
 * When the stream's connection is closed, the daemon takes the client for dead
 * and ends its session after a short grace. After a failover of the daemon the
 * stream is gone, and the session lives on for its time-to-live. */
#include "cli/common/synthetic_client.h"

#include "base/bytes.h"
#include "base/memory.h"
#include "cli/common/client.h"
#include "cli/common/output.h"
#include "cli/common/response.h"

#include <curl/curl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

/* Times in milliseconds. */
enum {
    /* Life of the session after a renewal. */
    TTL_MS = 60 * 1000,
    /* The session is renewed when a third of its life is over, so that two
     * attempts may fail, ... */
    RENEWALS_PER_LIFE = 3,
    /* ... and after a failure so soon. No wait is shorter. */
    RENEW_AGAIN_MS = 500,
    /* A replica that does not answer within this is left for the next endpoint:
     * the gap that a drill measures must not be our own patience. */
    ATTEMPT_MS = 1000,
    /* For a call under the fence, and for an attempt that carries a payload; ... */
    BYTES_MS = 60 * 1000,
    /* ... longer by a second for each MB of it. */
    BYTES_PER_MS = 1000,
    /* Between two attempts; it bounds how exactly a drill measures. */
    PAUSE_MS = 5,
    /* For the leadership of a cluster that is new, and has no other contenders. */
    GRANT_MS = 15 * 1000,
    /* For that of a user's cluster: the session of a killed JobManager may have
     * to run out first. */
    GRANT_LATE_MS = 60 * 1000,
    /* Bytes of one line of the stream. */
    EVENT_MAX = 65536
};

struct hf_probe {
    /* For calls, which keep one connection. */
    struct hf_cli cli;
    /* Of the cluster: "/v1/clusters/<ns>/<cluster>". */
    char path[HF_CLI_PATH_MAX];
    /* The session's id, 32 hex digits. */
    char sid[33];
    uint64_t writes;
    pthread_t keeper;
    bool is_kept;
    atomic_bool ends;

    /* The keeper's own: for renewals, and the stream with what has come of a line. */
    struct hf_cli renewals;
    CURLM *multi;
    CURL *stream;
    struct curl_slist *route;
    struct hf_buf events;

    /* Written by the keeper before `granted`: session and fence, for the headers
     * of all further calls, and Flink's leader session id, which each entry of the
     * leader map must carry. */
    atomic_bool granted;
    /* Why the stream has last ended before the grant. Read it only after the keeper has ended. */
    struct hf_error refusal;
    const char *headers[3];
    char session[64];
    char fence[64];
    char leader_session[64];
};

const char *hf_probe_endpoint(const struct hf_probe *probe)
{
    return probe->cli.answered;
}

/* Sends a request whose path is below the cluster's until it is done, refused for
 * good, or limit_ms have passed. HF_UNKNOWN is tried again as well, which is safe:
 * the protocol answers the same content a second time with success. */
static enum hf_status call_do(struct hf_probe *p, struct hf_cli_request request, uint64_t limit_ms,
                              struct hf_error *err)
{
    uint64_t end = hf_clock_now_ms() + limit_ms;
    char path[HF_CLI_PATH_MAX];
    json_t *answer = NULL;

    if (snprintf(path, sizeof path, "%s%s", p->path, request.path) >= (int)sizeof path)
        return hf_error_set(err, HF_INVALID, "%.300s: the path is too long", request.path);
    request.path = path;
    request.headers = p->headers;
    for (;;) {
        enum hf_status status = hf_cli_send(&p->cli, &request, &answer, err);
        json_decref(answer);
        if (status == HF_FENCED || status == HF_GONE)
            return hf_error_wrap(err, status, "the leadership of the cluster was lost");
        if ((status != HF_UNKNOWN && !hf_status_retry(status)) || hf_clock_now_ms() >= end)
            return status;
        usleep(PAUSE_MS * 1000);
    }
}

enum hf_status hf_probe_send(struct hf_probe *p, const char *method, const char *path, json_t *body,
                             struct hf_error *err)
{
    char *text = json_dumps(body, JSON_COMPACT);
    const struct hf_cli_request request = {.method = method, .path = path, .body = text};

    enum hf_status status =
        text != NULL ? call_do(p, request, BYTES_MS, err)
                     : hf_error_set(err, HF_NO_MEMORY, "out of memory while building a request");
    hf_free(text);
    json_decref(body);
    return status;
}

enum hf_status hf_probe_put(struct hf_probe *p, const char *path, struct hf_bytes bytes,
                            struct hf_error *err)
{
    uint64_t limit_ms = BYTES_MS + bytes.size / BYTES_PER_MS;
    const struct hf_cli_request request = {
        .method = "PUT", .path = path, .bytes = &bytes, .timeout_ms = (long)limit_ms};

    return call_do(p, request, limit_ms, err);
}

/* Writes an address into the leader map, under the component "probe". The
 * number in it makes each write another content, so that none is answered from
 * what is there. */
enum hf_status hf_probe_write(struct hf_probe *p, uint64_t limit_ms, struct hf_error *err)
{
    char body[256];
    const struct hf_cli_request request = {.method = "PUT", .path = "/leader/probe", .body = body};

    snprintf(body, sizeof body, "{\"leader_session\":\"%s\",\"address\":\"write-%" PRIu64 "\"}",
             p->leader_session, ++p->writes);
    return call_do(p, request, limit_ms, err);
}

/* ------------------------------------------------------------------------ the keeper */

static void grant_take(struct hf_probe *p, const json_t *event)
{
    snprintf(p->leader_session, sizeof p->leader_session, "%s",
             hf_cli_text(event, "leader_session", ""));
    snprintf(p->session, sizeof p->session, "Holdfast-Session: %s", p->sid);
    snprintf(p->fence, sizeof p->fence, "Holdfast-Fence: %" JSON_INTEGER_FORMAT,
             hf_json_int(event, "fence"));
    p->headers[0] = p->session;
    p->headers[1] = p->fence;
    atomic_store(&p->granted, true);
}

/* CURLOPT_WRITEFUNCTION of the stream. Nobody reads what comes after the grant. */
static size_t on_event(char *data, size_t size, size_t count, void *arg)
{
    struct hf_probe *p = arg;
    const uint8_t *end;

    if (!atomic_load(&p->granted) && !hf_buf_append(&p->events, data, size * count))
        return 0;
    while (p->events.size > 0 && (end = memchr(p->events.data, '\n', p->events.size)) != NULL) {
        size_t line = (size_t)(end - p->events.data);
        json_t *event = json_loadb((const char *)p->events.data, line, 0, NULL);
        if (strcmp(hf_cli_text(event, "event", ""), "granted") == 0)
            grant_take(p, event);
        json_decref(event);
        hf_buf_consume(&p->events, line + 1);
    }
    return size * count;
}

/* Returns how long the next renewal has time. When the session is gone the next
 * call under the fence is refused, and that is what stops the work. */
static uint64_t session_renew(struct hf_probe *p)
{
    char path[HF_CLI_PATH_MAX + 64];
    const struct hf_cli_request request = {
        .method = "POST", .path = path, .body = "{}", .headers = (const char *const[]){NULL}};
    struct hf_error ignored;
    json_t *answer = NULL;

    snprintf(path, sizeof path, "%s/sessions/%s/renew", p->path, p->sid);
    enum hf_status status = hf_cli_send(&p->renewals, &request, &answer, &ignored);
    uint64_t wait_ms = (uint64_t)hf_json_int(answer, "remaining_ms") / RENEWALS_PER_LIFE;
    json_decref(answer);
    if (status == HF_GONE)
        return INT64_MAX;
    return wait_ms > RENEW_AGAIN_MS ? wait_ms : RENEW_AGAIN_MS;
}

/* The stream goes where the last request of the session has found the leader. */
static enum hf_status stream_open(struct hf_probe *p, struct hf_error *err)
{
    char url[HF_CLI_PATH_MAX + 1024];

    curl_slist_free_all(p->route);
    if (hf_cli_curl_prepare(&p->renewals, p->stream, p->renewals.answered, &p->route, err) != HF_OK)
        return err->status;
    snprintf(url, sizeof url, "%s%s/sessions/%s/events?contend=true", p->renewals.answered, p->path,
             p->sid);
    curl_easy_setopt(p->stream, CURLOPT_URL, url);
    return curl_multi_add_handle(p->multi, p->stream) == CURLM_OK
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory while opening a connection");
}

/* Opens the stream again if it has ended before the grant: the leader may have changed, and behind a
 * load balancer each connection may reach another replica. */
static void stream_check(struct hf_probe *p)
{
    enum hf_status status = HF_UNAVAILABLE;
    long code = 0;
    int left;
    const CURLMsg *end = curl_multi_info_read(p->multi, &left);

    if (end == NULL || atomic_load(&p->granted))
        return;
    json_auto_t *answer = json_loadb((const char *)p->events.data, p->events.size, 0, NULL);
    curl_easy_getinfo(p->stream, CURLINFO_RESPONSE_CODE, &code);
    const bool is_refused = hf_response_is_error(code, answer, &status);
    hf_error_set(&p->refusal, HF_UNAVAILABLE, "%s",
                 is_refused                     ? hf_cli_text(answer, "message", "")
                 : end->data.result != CURLE_OK ? curl_easy_strerror(end->data.result)
                                                : "the connection was closed");
    if (is_refused && !hf_status_retry(status))
        return;
    (void)hf_cli_leader_take(&p->renewals, p->renewals.answered, answer, p->renewals.answered,
                             sizeof p->renewals.answered);
    hf_buf_clear(&p->events);
    usleep(PAUSE_MS * 1000);
    curl_multi_remove_handle(p->multi, p->stream);
    (void)session_renew(p);
    (void)!stream_open(p, &p->refusal);
}

/* The keeper's thread. curl_multi_wakeup ends its wait. */
static void *keeper_run(void *arg)
{
    struct hf_probe *p = arg;
    uint64_t renew_at_ms = 0;
    int running;

    while (!atomic_load(&p->ends)) {
        curl_multi_perform(p->multi, &running);
        stream_check(p);
        if (hf_clock_now_ms() >= renew_at_ms)
            renew_at_ms = hf_clock_now_ms() + session_renew(p);
        curl_multi_poll(p->multi, NULL, 0, RENEW_AGAIN_MS, NULL);
    }
    return NULL;
}

/* Opens the event stream. From here on the session lives until the probe is
 * freed. */
static enum hf_status keeper_start(struct hf_probe *p, struct hf_error *err)
{
    curl_easy_setopt(p->stream, CURLOPT_FORBID_REUSE, 1L); /* a second try has another connection */
    curl_easy_setopt(p->stream, CURLOPT_DNS_CACHE_TIMEOUT, 0L);
    curl_easy_setopt(p->stream, CURLOPT_WRITEFUNCTION, on_event);
    curl_easy_setopt(p->stream, CURLOPT_WRITEDATA, p);
    p->renewals = p->cli;
    p->renewals.connection = NULL;
    if (stream_open(p, err) != HF_OK)
        return err->status;
    if (pthread_create(&p->keeper, NULL, keeper_run, p) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "cannot start the thread that renews the session");
    p->is_kept = true;
    return HF_OK;
}

static void keeper_stop(struct hf_probe *p)
{
    if (!p->is_kept)
        return;
    atomic_store(&p->ends, true);
    curl_multi_wakeup(p->multi);
    pthread_join(p->keeper, NULL);
    p->is_kept = false;
}

/* -------------------------------------------------------------------- begin and end */

/* Closes the connections. Without a call before, the daemon ends the session
 * when it sees the stream closed. */
static void probe_free(struct hf_probe *p)
{
    keeper_stop(p);
    /* Removing a handle that was not added is no error. */
    curl_multi_remove_handle(p->multi, p->stream);
    curl_easy_cleanup(p->stream);
    curl_slist_free_all(p->route);
    curl_multi_cleanup(p->multi);
    curl_easy_cleanup(p->cli.connection);
    hf_buf_release(&p->events);
    hf_free(p);
}

/* Draws the session's id, registers (which makes the cluster when it is new)
 * and waits for the leadership. HF_UNAVAILABLE: another JobManager leads the
 * cluster and keeps it, for grant_ms. */
static enum hf_status probe_lead(struct hf_probe *p, const struct hf_probe_identity *identity,
                                 uint64_t grant_ms, struct hf_error *err)
{
    hf_random_hex(p->sid, 16);
    if (p->path[0] == '\0')
        snprintf(p->path, sizeof p->path, "/v1/clusters/" HF_PROBE_NAMESPACE "/probe-%.12s",
                 p->sid);
    json_auto_t *session = json_pack("{s:s, s:s, s:i, s:s*, s:s*}", "session", p->sid, "holder",
                                     identity->holder, "ttl_ms", TTL_MS, "flink_version",
                                     identity->flink_version, "storage_dir", identity->storage_dir);
    hf_auto_free char *body = json_dumps(session, JSON_COMPACT);
    const struct hf_cli_request request = {.method = "POST", .path = "/sessions", .body = body};
    enum hf_status status =
        body != NULL ? call_do(p, request, GRANT_MS, err)
                     : hf_error_set(err, HF_NO_MEMORY, "out of memory while building a request");
    if (status == HF_OK)
        status = keeper_start(p, err);
    uint64_t end = hf_clock_now_ms() + grant_ms;
    while (status == HF_OK && !atomic_load(&p->granted)) {
        if (hf_clock_now_ms() >= end) {
            keeper_stop(p);
            status = hf_error_set(
                err, HF_UNAVAILABLE, "%s: no leadership was granted within %" PRIu64 " s%s%s",
                p->cli.answered, grant_ms / 1000,
                p->refusal.status != HF_OK ? "; the event stream has failed: " : "",
                p->refusal.text);
        }
        usleep(PAUSE_MS * 1000);
    }
    return status;
}

enum hf_status hf_probe_open(struct hf_probe **out, struct hf_cli *cli, const char *path,
                             const struct hf_probe_identity *identity, struct hf_error *err)
{
    struct hf_probe *p = hf_calloc(1, sizeof *p);

    if (p == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while creating a client");
    curl_global_init(CURL_GLOBAL_DEFAULT);
    hf_buf_init(&p->events, EVENT_MAX);
    snprintf(p->path, sizeof p->path, "%s", path);
    p->cli = *cli;
    p->cli.timeout_ms = ATTEMPT_MS;
    p->cli.connection = curl_easy_init();
    p->stream = curl_easy_init();
    p->multi = curl_multi_init();
    enum hf_status status =
        p->cli.connection == NULL || p->stream == NULL || p->multi == NULL
            ? hf_error_set(err, HF_NO_MEMORY, "out of memory while opening a connection")
            : probe_lead(p, identity, path[0] != '\0' ? GRANT_LATE_MS : GRANT_MS, err);
    if (status == HF_OK)
        *out = p;
    else
        probe_free(p);
    return status;
}

enum hf_status hf_probe_leave(struct hf_probe *p, enum hf_status status, struct hf_error *err)
{
    char path[64];
    const struct hf_cli_request request = {.method = "DELETE", .path = path};
    struct hf_error ignored;

    snprintf(path, sizeof path, "/sessions/%s", p->sid);
    enum hf_status left = call_do(p, request, GRANT_MS, status == HF_OK ? err : &ignored);
    probe_free(p);
    return status == HF_OK ? left : status;
}

/* The cluster first: that call needs the leadership, which ends with the
 * session. */
enum hf_status hf_probe_close(struct hf_probe *p, bool purges, struct hf_error *err)
{
    const struct hf_cli_request request = {.method = "DELETE", .path = purges ? "?purge=true" : ""};
    enum hf_status status = call_do(p, request, GRANT_MS, err);

    if (status == HF_OK)
        return hf_probe_leave(p, HF_OK, err);
    probe_free(p);
    return status;
}
