/* The way of a request:
 *
 *    hf_http_start       has a transfer made for it, which checks and copies it
 *    queue               waits until fewer than connections_max requests are under way
 *    transfer_launch     hands it to curl, whose callbacks fill in the response
 *    client_collect      takes it back, and puts it on the list `ended`
 *    client_deliver      calls `done`
 *
 * A cancel or a time limit moves the request from the queue, or from curl, to `ended`. What is
 * sent and what comes back is the matter of http_transfer.c.
 *
 * The queue is our own because curl does not count time limits for requests that wait for a
 * connection. No call into curl may be made from its callbacks, so what the caller asks for
 * there (in_curl > 0) is noted, and done when curl has returned.
 */
#include "loop/http_client.h"

#include "base/closed.h"
#include "base/memory.h"
#include "loop/background.h"
#include "loop/clock.h"
#include "loop/http_transfer.h"

#include <inttypes.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sys/ioctl.h>

/* Sockets of one transfer: its own, for a moment a second one of the other address family (RFC
 * 8305), and the resolver's. */
enum { POLLS_PER_TRANSFER = 4 };

/* NONE: the caller's. QUEUED, RUNNING (with curl) and ENDED (`done` is still to be called): on
 * the list of that name. */
enum request_state { STATE_NONE, STATE_QUEUED, STATE_RUNNING, STATE_ENDED };

TAILQ_HEAD(request_list, hf_http_request);

/* A socket of curl's that libuv watches. Most come from a pool that is allocated with the
 * client, so that a request does not fail for want of memory after it was sent. */
struct poll {
    uv_poll_t handle;
    struct hf_http_client *client;
    struct poll *next_free;
    curl_socket_t fd;
    bool is_of_pool;
};

/* One client. `turn` is a timer of 0 ms: it does what must not happen within a call of the
 * caller's. */
struct hf_http_client {
    uv_loop_t *loop;
    CURLM *multi;
    uv_timer_t curl_timer;
    /* Fires in the next turn of the loop. */
    uv_timer_t turn;
    uv_timer_t deadline;
    uint64_t deadline_ms; /* when `deadline` fires; 0: not running */
    unsigned handles_open;
    /* Depth of calls into curl. While it is not 0, curl's functions must not be called. */
    unsigned in_curl;
    bool has_notes; /* a running transfer wants to be canceled or resumed */
    struct request_list queue;
    struct request_list running;
    struct request_list ended;
    unsigned queue_count;
    unsigned running_count;
    unsigned ended_count;
    /* curl's handles that can be used again. */
    CURL **idle;
    unsigned idle_count;
    struct poll *polls; /* the pool, in one piece */
    struct poll *free_polls;
    unsigned connections_max;
    unsigned queue_max;
    struct hf_http_settings settings;
    bool is_background;
    bool closing;
    struct hf_closed closed;
};

static void client_turn_cb(uv_timer_t *turn);
static void client_after_curl(struct hf_http_client *client);

/* client_turn_cb will run in the next turn of the loop. Any number of calls make one turn. */
static void client_want_turn(struct hf_http_client *client)
{
    int started = uv_timer_start(&client->turn, client_turn_cb, 0, 0);
    hf_assert(started == 0);
}

/* ------------------------------------------------------------- the end of a request */

/* Takes the request from its list to `ended`. The text of its error is set already. */
static void request_end(struct hf_http_request *request, enum hf_status status,
                        enum hf_http_cause cause)
{
    struct hf_http_client *client = request->client;
    struct hf_transfer *t = request->impl;

    if (request->state == STATE_QUEUED) {
        TAILQ_REMOVE(&client->queue, request, link);
        client->queue_count--;
    } else if (request->state == STATE_RUNNING) {
        /* The number tells a request that was written in part from one of which nothing left
         * this machine. */
        long request_bytes = 0;
        curl_easy_getinfo(t->easy, CURLINFO_REQUEST_SIZE, &request_bytes);
        request->is_connected = t->sendings > 0;
        request->may_have_arrived = t->sendings > 0 && request_bytes > 0;
        curl_multi_remove_handle(client->multi, t->easy);
        curl_easy_reset(t->easy); /* it points into the transfer, which is freed */
        if (client->idle_count < client->connections_max)
            client->idle[client->idle_count++] = t->easy;
        else
            curl_easy_cleanup(t->easy);
        TAILQ_REMOVE(&client->running, request, link);
        client->running_count--;
    }
    hf_transfer_free(t);
    request->impl = NULL;
    request->cause = cause;
    request->error.status = status;
    request->state = STATE_ENDED;
    TAILQ_INSERT_TAIL(&client->ended, request, link);
    client->ended_count++;
}

/* Calls `done` for all requests that have ended. Those callbacks may start, cancel and end
 * requests; what ends meanwhile has its turn later, so that a caller who starts again after each
 * failure does not stop the loop. */
static void client_deliver(struct hf_http_client *client)
{
    for (unsigned n = client->ended_count; n > 0; n--) {
        struct hf_http_request *request = TAILQ_FIRST(&client->ended);
        TAILQ_REMOVE(&client->ended, request, link);
        client->ended_count--;
        request->state = STATE_NONE;
        request->done(request, request->error.status);
    }
    if (client->ended_count > 0 || client->closing)
        client_want_turn(client);
}

/* ------------------------------------------------------------------------ deadlines */

/* When the request runs into a time limit; UINT64_MAX: never. The limit on connecting is curl's
 * own. */
static uint64_t request_due_ms(const struct hf_http_request *request)
{
    const struct hf_transfer *t = request->impl;
    uint64_t due_ms = UINT64_MAX;

    if (request->total_ms != 0)
        due_ms = request->started_ms + request->total_ms;
    if (request->stall_ms != 0 && request->state == STATE_RUNNING && t->sendings > 0 &&
        !t->is_waiting && t->moved_ms + request->stall_ms < due_ms)
        due_ms = t->moved_ms + request->stall_ms;
    return due_ms;
}

static void client_deadline_cb(uv_timer_t *deadline);

/* One timer serves all requests: it is set to the earliest time limit. */
static void client_want_deadline(struct hf_http_client *client, uint64_t due_ms, uint64_t now_ms)
{
    if (due_ms == UINT64_MAX || (client->deadline_ms != 0 && client->deadline_ms <= due_ms))
        return;
    client->deadline_ms = due_ms;
    int started = uv_timer_start(&client->deadline, client_deadline_cb,
                                 due_ms > now_ms ? due_ms - now_ms : 1, 0);
    hf_assert(started == 0);
}

/* curl does not see all progress. On a slow link, the kernel sends from its buffer for a long time
 * after curl's last write, and a response waits there while the loop's thread does other work.
 * Sending counts only with acknowledgements, which excludes retransmissions to a dead peer and probes
 * of a closed window. */
static void transfer_ask_kernel(struct hf_transfer *t, uint64_t now_ms)
{
    struct tcp_info info;
    socklen_t size = sizeof info;
    int unread = 0;

    if (!t->has_socket || getsockopt(t->socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
        return;
    uint64_t silent_ms = info.tcpi_last_data_sent > info.tcpi_last_ack_recv
                             ? info.tcpi_last_data_sent
                             : info.tcpi_last_ack_recv;
    if (ioctl(t->socket, FIONREAD, &unread) == 0 && unread > 0)
        silent_ms = 0;
    if (silent_ms < now_ms - t->moved_ms)
        t->moved_ms = now_ms - silent_ms;
}

/* Ends the requests whose time is over. Returns when to look again. */
static uint64_t list_expire(struct request_list *list, uint64_t now_ms)
{
    struct hf_http_request *next;
    uint64_t first_ms = UINT64_MAX;

    for (struct hf_http_request *request = TAILQ_FIRST(list); request != NULL; request = next) {
        struct hf_transfer *t = request->impl;
        if (request->total_ms == 0 && request_due_ms(request) <= now_ms)
            transfer_ask_kernel(t, now_ms);
        uint64_t due_ms = request_due_ms(request);
        next = TAILQ_NEXT(request, link);
        if (due_ms > now_ms) {
            /* stall_ms counts from the first connection; until then look again in time. */
            if (request->stall_ms != 0 && now_ms + request->stall_ms < due_ms)
                due_ms = now_ms + request->stall_ms;
            first_ms = due_ms < first_ms ? due_ms : first_ms;
            continue;
        }
        hf_error_set(&request->error, HF_TIMEOUT, "%s %s: %s %" PRIu64 " ms", t->method, t->host,
                     request->state == STATE_QUEUED ? "no free connection after"
                     : t->sendings == 0             ? "no connection after"
                     : request->code == 0           ? "no response after"
                                                    : "response incomplete after",
                     now_ms - request->started_ms);
        request_end(request, HF_TIMEOUT, HF_HTTP_CAUSE_TIME);
    }
    return first_ms;
}

static void client_deadline_cb(uv_timer_t *deadline)
{
    struct hf_http_client *client = deadline->data;
    uint64_t now_ms = hf_clock_now_ms();
    uint64_t running_ms = list_expire(&client->running, now_ms);
    uint64_t queued_ms = list_expire(&client->queue, now_ms);

    client->deadline_ms = 0;
    client_want_deadline(client, running_ms < queued_ms ? running_ms : queued_ms, now_ms);
    client_after_curl(client);
}

/* ------------------------------------------------------------------ queue and curl */

/* Takes the request from the queue to curl. */
static void transfer_launch(struct hf_http_client *client, struct hf_http_request *request)
{
    struct hf_transfer *t = request->impl;
    hf_assert(t != NULL);
    CURL *easy = client->idle_count > 0 ? client->idle[--client->idle_count] : curl_easy_init();

    if (easy == NULL) {
        hf_error_set(&request->error, HF_NO_MEMORY, "%s %s: no memory", t->method, t->host);
        request_end(request, HF_NO_MEMORY, HF_HTTP_CAUSE_LOCAL);
        client_want_turn(client);
        return;
    }
    hf_transfer_prepare(t, easy);
    CURLMcode added = curl_multi_add_handle(client->multi, easy);
    if (added != CURLM_OK) {
        client->idle[client->idle_count++] = easy;
        hf_error_set(&request->error, HF_NO_MEMORY, "%s %s: %s", t->method, t->host,
                     curl_multi_strerror(added));
        request_end(request, HF_NO_MEMORY, HF_HTTP_CAUSE_LOCAL);
        client_want_turn(client);
        return;
    }
    TAILQ_REMOVE(&client->queue, request, link);
    client->queue_count--;
    request->state = STATE_RUNNING;
    TAILQ_INSERT_TAIL(&client->running, request, link);
    client->running_count++;
    t->moved_ms = hf_clock_now_ms();
    if (request->stall_ms != 0)
        client_want_deadline(client, t->moved_ms + request->stall_ms, t->moved_ms);
}

/* Launches requests as long as there is room. */
static void client_pump(struct hf_http_client *client)
{
    if (client->in_curl > 0) {
        client_want_turn(client);
        return;
    }
    while (!TAILQ_EMPTY(&client->queue) && client->running_count < client->connections_max)
        transfer_launch(client, TAILQ_FIRST(&client->queue));
}

/* Takes back the requests that curl has finished. */
static void client_collect(struct hf_http_client *client)
{
    CURLMsg *message;
    int left;

    while ((message = curl_multi_info_read(client->multi, &left)) != NULL) {
        char *private_data = NULL;
        CURLcode code = message->data.result;
        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &private_data);
        struct hf_transfer *t = (struct hf_transfer *)(void *)private_data;
        struct hf_http_request *request = t->request;
        /* The reader gets a last line without a line feed here, and may cancel the request. */
        client->in_curl++;
        hf_transfer_judge(t, code);
        client->in_curl--;
        request_end(request, request->error.status, request->cause);
    }
}

/* curl asks `pull` again, maybe within this call. */
static void transfer_resume(struct hf_transfer *t)
{
    struct hf_http_client *client = t->request->client;

    t->is_waiting = false;
    t->resume_noted = false;
    t->moved_ms = hf_clock_now_ms();
    client->in_curl++;
    curl_easy_pause(t->easy, CURLPAUSE_CONT);
    client->in_curl--;
}

/* Cancels and resumes that were asked for within curl's callbacks. */
static void client_heed_notes(struct hf_http_client *client)
{
    struct hf_http_request *next;

    if (!client->has_notes)
        return;
    client->has_notes = false;
    for (struct hf_http_request *request = TAILQ_FIRST(&client->running); request != NULL;
         request = next) {
        struct hf_transfer *t = request->impl;
        hf_assert(t != NULL);
        next = TAILQ_NEXT(request, link);
        if (t->cancel_noted)
            request_end(request, HF_CANCELED, HF_HTTP_CAUSE_LOCAL);
        else if (t->resume_noted)
            transfer_resume(t);
    }
}

/* After every call into curl that can have ended something, and in each turn of its own. */
static void client_after_curl(struct hf_http_client *client)
{
    client_collect(client);
    client_heed_notes(client);
    client_pump(client);
    client_deliver(client);
}

/* Time is over, or something can be done on a socket. */
static void client_call_curl(struct hf_http_client *client, curl_socket_t fd, int what)
{
    int running;

    if (client->is_background)
        hf_background_enter();
    client->in_curl++;
    curl_multi_socket_action(client->multi, fd, what, &running);
    client->in_curl--;
    client_after_curl(client);
    if (client->is_background)
        hf_background_leave();
}

static void client_curl_timer_cb(uv_timer_t *timer)
{
    client_call_curl(timer->data, CURL_SOCKET_TIMEOUT, 0);
}

/* curl says when it wants to be called again; -1: not by time. */
static int client_set_timer_cb(CURLM *multi, long timeout_ms, void *arg)
{
    struct hf_http_client *client = arg;

    (void)multi;
    if (timeout_ms < 0)
        uv_timer_stop(&client->curl_timer);
    else
        uv_timer_start(&client->curl_timer, client_curl_timer_cb, (uint64_t)timeout_ms, 0);
    return 0;
}

static void client_release(struct hf_http_client *client);

/* Back to the pool with it, if it is from there. */
static void poll_free(struct poll *poll)
{
    if (!poll->is_of_pool) {
        hf_free(poll);
        return;
    }
    poll->next_free = poll->client->free_polls;
    poll->client->free_polls = poll;
}

static void poll_closed_cb(uv_handle_t *handle)
{
    struct poll *poll = handle->data;
    struct hf_http_client *client = poll->client;

    poll_free(poll);
    client_release(client);
}

static void poll_cb(uv_poll_t *handle, int status, int events)
{
    const struct poll *poll = handle->data;
    int what = status < 0 ? CURL_CSELECT_ERR : 0;

    if (events & UV_READABLE)
        what |= CURL_CSELECT_IN;
    if (events & UV_WRITABLE)
        what |= CURL_CSELECT_OUT;
    client_call_curl(poll->client, poll->fd, what);
}

/* NULL: no memory or no handle. The socket is not watched then, and its request ends by its time
 * limit. */
static struct poll *poll_new(struct hf_http_client *client, curl_socket_t fd)
{
    struct poll *poll = client->free_polls;

    if (poll != NULL)
        client->free_polls = poll->next_free;
    else
        poll = hf_calloc(1, sizeof *poll);
    if (poll == NULL)
        return NULL;
    poll->client = client;
    poll->fd = fd;
    if (uv_poll_init_socket(client->loop, &poll->handle, fd) != 0) {
        poll_free(poll);
        return NULL;
    }
    poll->handle.data = poll;
    client->handles_open++;
    return poll;
}

/* curl says what it waits for on a socket. */
static int client_socket_cb(CURL *easy, curl_socket_t fd, int what, void *arg, void *socket_arg)
{
    struct hf_http_client *client = arg;
    struct poll *poll = socket_arg;
    char *transfer = NULL;
    int events = 0;

    /* curl's own handle for closing connections has no transfer. */
    if (what != CURL_POLL_REMOVE &&
        curl_easy_getinfo(easy, CURLINFO_PRIVATE, &transfer) == CURLE_OK && transfer != NULL) {
        struct hf_transfer *t = (void *)transfer;
        t->socket = fd;
        t->has_socket = true;
    }
    if (what == CURL_POLL_REMOVE) {
        if (poll != NULL) {
            curl_multi_assign(client->multi, fd, NULL);
            uv_poll_stop(&poll->handle);
            uv_close((uv_handle_t *)&poll->handle, poll_closed_cb);
        }
        return 0;
    }
    if (poll == NULL) {
        poll = poll_new(client, fd);
        if (poll == NULL)
            return 0;
        curl_multi_assign(client->multi, fd, poll);
    }
    if (what & CURL_POLL_IN)
        events |= UV_READABLE;
    if (what & CURL_POLL_OUT)
        events |= UV_WRITABLE;
    uv_poll_start(&poll->handle, events, poll_cb);
    return 0;
}

/* --------------------------------------------------------------- starting a request */

void hf_http_start(struct hf_http_client *client, struct hf_http_request *request,
                   hf_http_done_cb done)
{
    hf_assert(!client->closing);
    hf_assert(request->state == STATE_NONE);
    hf_assert(request->pull == NULL || request->body.size == 0);
    request->client = client;
    request->done = done;
    request->impl = NULL;
    request->code = 0;
    request->cause = HF_HTTP_CAUSE_NONE;
    request->may_have_arrived = false;
    request->is_connected = false;
    request->response_is_cut = false;
    request->sent_bytes = 0;
    request->got_bytes = 0;
    request->error = (struct hf_error){0};
    request->started_ms = hf_clock_now_ms();
    hf_buf_clear(&request->response);
    enum hf_status status = hf_transfer_new(request, &client->settings);
    const struct hf_transfer *t = request->impl;
    if (status == HF_OK && client->queue_count >= client->queue_max)
        status = hf_error_set(&request->error, HF_LIMIT,
                              "%s %s: %u requests are already waiting for a connection", t->method,
                              t->host, client->queue_count);
    if (status != HF_OK) {
        request_end(request, status,
                    status == HF_INVALID ? HF_HTTP_CAUSE_URL : HF_HTTP_CAUSE_LOCAL);
        client_want_turn(client);
        return;
    }
    request->state = STATE_QUEUED;
    TAILQ_INSERT_TAIL(&client->queue, request, link);
    client->queue_count++;
    if (request->total_ms != 0)
        client_want_deadline(client, request->started_ms + request->total_ms, request->started_ms);
    client_pump(client);
}

/* curl must not lose a handle while one of its callbacks runs: the cancel is noted then. */
void hf_http_cancel(struct hf_http_request *request)
{
    struct hf_http_client *client = request->client;
    struct hf_transfer *t = request->impl;

    hf_assert(request->state != STATE_NONE);
    if (request->state != STATE_QUEUED && request->state != STATE_RUNNING)
        return;
    hf_transfer_fail(t, HF_CANCELED, HF_HTTP_CAUSE_LOCAL, "canceled");
    if (request->state == STATE_RUNNING && client->in_curl > 0) {
        t->cancel_noted = true;
        client->has_notes = true;
    } else {
        request_end(request, HF_CANCELED, HF_HTTP_CAUSE_LOCAL);
    }
    client_want_turn(client);
}

void hf_http_request_resume(struct hf_http_request *request)
{
    struct hf_http_client *client = request->client;
    struct hf_transfer *t = request->impl;

    if (request->state != STATE_RUNNING || !t->is_waiting)
        return;
    if (client->in_curl > 0) {
        t->resume_noted = true;
        client->has_notes = true;
        client_want_turn(client);
        return;
    }
    transfer_resume(t);
    /* If the request has ended by this, its `done` runs in the next turn, not within this call. */
    client_want_turn(client);
}

void hf_http_request_release(struct hf_http_request *request)
{
    hf_assert(request->state == STATE_NONE);
    hf_buf_release(&request->response);
}

unsigned hf_http_client_load(const struct hf_http_client *client)
{
    return client->queue_count + client->running_count + client->ended_count;
}

/* --------------------------------------------------------------------- the client */

static void client_free(struct hf_http_client *client)
{
    for (unsigned i = 0; i < client->idle_count; i++)
        curl_easy_cleanup(client->idle[i]);
    if (client->multi != NULL)
        curl_multi_cleanup(client->multi);
    hf_http_settings_release(&client->settings);
    hf_free(client->idle);
    hf_free(client->polls);
    hf_free(client);
}

/* libuv has closed a handle. The last one frees the client. */
static void client_release(struct hf_http_client *client)
{
    if (--client->handles_open > 0)
        return;
    struct hf_closed closed = client->closed;
    client_free(client);
    hf_closed_tell(closed);
}

static void client_gone_cb(uv_handle_t *handle)
{
    client_release(handle->data);
}

/* All requests have ended. The client is freed when libuv has closed the last handle. */
static void client_close_handles(struct hf_http_client *client)
{
    for (unsigned i = 0; i < client->idle_count; i++)
        curl_easy_cleanup(client->idle[i]);
    client->idle_count = 0;
    /* Closes the kept connections; client_socket_cb is told to stop watching their sockets. */
    curl_multi_cleanup(client->multi);
    client->multi = NULL;
    uv_close((uv_handle_t *)&client->curl_timer, client_gone_cb);
    uv_close((uv_handle_t *)&client->deadline, client_gone_cb);
    uv_close((uv_handle_t *)&client->turn, client_gone_cb);
}

/* What was put off: deliveries, notes, launches, and the client's end. */
static void client_turn_cb(uv_timer_t *turn)
{
    struct hf_http_client *client = turn->data;

    client_after_curl(client);
    if (client->closing && hf_http_client_load(client) == 0)
        client_close_handles(client);
}

void hf_http_client_close(struct hf_http_client *client, void (*closed)(void *arg), void *arg)
{
    hf_assert(!client->closing);
    client->closing = true;
    client->closed = (struct hf_closed){closed, arg};
    for (struct hf_http_request *request = TAILQ_FIRST(&client->running), *next; request != NULL;
         request = next) {
        next = TAILQ_NEXT(request, link);
        hf_http_cancel(request);
    }
    while (!TAILQ_EMPTY(&client->queue))
        hf_http_cancel(TAILQ_FIRST(&client->queue));
    client_want_turn(client);
}

/* curl_global_init is not safe to run twice at a time, so pthread_once calls this. */
static void curl_begin(void)
{
    CURLcode code = curl_global_init(CURL_GLOBAL_DEFAULT);
    hf_assert(code == CURLE_OK);
}

/* Allocates what requests need later, so that few of them can fail for want of memory. */
static enum hf_status client_make_pools(struct hf_http_client *client,
                                        const struct hf_http_client_options *options,
                                        struct hf_error *err)
{
    client->connections_max =
        options->connections_max != 0 ? options->connections_max : HF_HTTP_CONNECTIONS_DEFAULT;
    client->queue_max = options->queue_max != 0 ? options->queue_max : HF_HTTP_QUEUE_DEFAULT;
    if (client->connections_max > HF_HTTP_CONNECTIONS_MAX)
        return hf_error_set(err, HF_INVALID, "more than %d connections", HF_HTTP_CONNECTIONS_MAX);
    unsigned polls = client->connections_max * POLLS_PER_TRANSFER;
    client->idle = hf_calloc(client->connections_max, sizeof(CURL *));
    client->polls = hf_calloc(polls, sizeof *client->polls);
    client->multi = curl_multi_init();
    if (client->idle == NULL || client->polls == NULL || client->multi == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for an HTTP client");
    for (unsigned i = 0; i < polls; i++) {
        client->polls[i].is_of_pool = true;
        client->polls[i].client = client;
        poll_free(&client->polls[i]);
    }
    curl_multi_setopt(client->multi, CURLMOPT_SOCKETFUNCTION, client_socket_cb);
    curl_multi_setopt(client->multi, CURLMOPT_SOCKETDATA, client);
    curl_multi_setopt(client->multi, CURLMOPT_TIMERFUNCTION, client_set_timer_cb);
    curl_multi_setopt(client->multi, CURLMOPT_TIMERDATA, client);
    curl_multi_setopt(client->multi, CURLMOPT_MAXCONNECTS, (long)client->connections_max);
    return HF_OK;
}

enum hf_status hf_http_client_check(const struct hf_http_client_options *options,
                                    struct hf_error *err)
{
    struct hf_http_settings settings = {0};
    enum hf_status status = hf_http_settings_take(&settings, options, err);

    hf_http_settings_release(&settings);
    return status;
}

enum hf_status hf_http_client_new(struct hf_http_client **out_client, uv_loop_t *loop,
                                  const struct hf_http_client_options *options,
                                  struct hf_error *err)
{
    static const struct hf_http_client_options defaults;
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct hf_http_client *client;
    enum hf_status status;

    pthread_once(&once, curl_begin);
    client = hf_calloc(1, sizeof *client);
    if (client == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for an HTTP client");
    client->loop = loop;
    TAILQ_INIT(&client->queue);
    TAILQ_INIT(&client->running);
    TAILQ_INIT(&client->ended);
    if (options == NULL)
        options = &defaults;
    client->is_background = options->is_background;
    status = client_make_pools(client, options, err);
    if (status == HF_OK)
        status = hf_http_settings_take(&client->settings, options, err);
    if (status != HF_OK) {
        client_free(client);
        return status;
    }
    uv_timer_init(loop, &client->curl_timer);
    uv_timer_init(loop, &client->turn);
    uv_timer_init(loop, &client->deadline);
    client->curl_timer.data = client;
    client->turn.data = client;
    client->deadline.data = client;
    client->handles_open = 3;
    *out_client = client;
    return HF_OK;
}
