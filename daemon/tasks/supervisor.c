/* A process has ended when it has been reaped and its sockets have been read to their end. A killed
 * process that a mount keeps in the kernel counts as ended too: it runs no further code. */
#include "daemon/tasks/supervisor.h"

#include "base/log.h"
#include "base/memory.h"

#include <errno.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum { WATCH_MS = 1000, ENDING_WATCH_MS = 50, REAP_MS = 300 };

/* The socket of one slot. */
struct hf_channel {
    uv_pipe_t pipe;
    struct hf_supervisor *supervisor;
    unsigned slot;
    /* The incoming message. */
    struct hf_frame frame;
    size_t frame_size;
    struct hf_buf body;
    /* The process owes a message. */
    bool is_busy;
    uint64_t beats;
    uint64_t quiet_ms;
};

struct sending {
    uv_write_t write;
    struct hf_frame frame;
    struct hf_wire message;
};

static void watch_cb(uv_timer_t *timer);

/* The watch must not be misled by an adjusted clock. */
static uint64_t raw_ms(void)
{
    struct timespec time = {0};

    clock_gettime(CLOCK_MONOTONIC_RAW, &time);
    return (uint64_t)time.tv_sec * 1000 + (uint64_t)time.tv_nsec / 1000000;
}

static void failure_record(struct hf_supervisor *s, const char *text)
{
    snprintf(s->failure, sizeof s->failure, "%s", text);
    s->failures++;
    s->failed_at = uv_now(s->timer.loop);
    hf_log_warn("tasks.process_failed", "kind=%s pid=%d cause=%s", s->kind->name, s->pid,
                hf_log_quote(text).text);
}

/* ---------------------------------------------------------------------------- the end */

static void channel_free(uv_handle_t *handle)
{
    struct hf_channel *channel = handle->data;

    hf_buf_release(&channel->body);
    hf_free(channel);
}

static void channels_close(struct hf_supervisor *s)
{
    for (unsigned i = 0; i < s->kind->slots; i++) {
        if (s->channels[i] != NULL)
            uv_close((uv_handle_t *)&s->channels[i]->pipe, channel_free);
        s->channels[i] = NULL;
    }
}

static bool has_hung(const struct hf_channel *channel)
{
    return channel->is_busy && channel->quiet_ms >= HF_TASK_HUNG_MS;
}

static void process_ended(struct hf_supervisor *s)
{
    struct hf_error why;
    char cause[sizeof s->failure];
    unsigned culprits = 0;

    for (unsigned i = 0; i < s->kind->slots; i++)
        culprits |= (unsigned)(s->process->slots[i].has_crashed || has_hung(s->channels[i])) << i;
    channels_close(s);
    uv_timer_stop(&s->timer);
    s->state = HF_PROCESS_ABSENT;
    if (s->kill_reason != NULL)
        snprintf(cause, sizeof cause, "%s", s->kill_reason);
    else if (WIFSIGNALED(s->wait_status))
        snprintf(cause, sizeof cause, "ended with signal %d (%s)", WTERMSIG(s->wait_status),
                 strsignal(WTERMSIG(s->wait_status)));
    else
        snprintf(cause, sizeof cause, "exited with code %d", WEXITSTATUS(s->wait_status));
    if (!s->was_told || (s->kill_reason == NULL && s->wait_status != 0))
        failure_record(s, cause);
    if (s->was_told)
        hf_error_set(&why, HF_CANCELED, "this replica no longer leads, or is stopping");
    else
        hf_error_set(&why, HF_UNAVAILABLE, "the daemon's task process %s", cause);
    s->ended(s, &why, culprits);
}

static void ending_begin(struct hf_supervisor *s)
{
    s->state = HF_PROCESS_ENDING;
    s->quiet_ms = 0;
    s->watched_at = raw_ms();
    uv_timer_start(&s->timer, watch_cb, ENDING_WATCH_MS, ENDING_WATCH_MS);
}

static void process_kill(struct hf_supervisor *s, const char *reason)
{
    if (!s->is_reaped) {
        kill(s->pid, SIGKILL);
        s->kill_reason = reason;
    }
    ending_begin(s);
    s->state = HF_PROCESS_KILLED;
}

static void end_check(struct hf_supervisor *s)
{
    if (s->is_reaped && s->open_channels == 0)
        process_ended(s);
    else if (s->state == HF_PROCESS_RUNNING)
        ending_begin(s);
}

static void exit_cb(uv_signal_t *handle, int number)
{
    struct hf_supervisor *s = handle->data;

    (void)number;
    for (size_t i = s->unreaped_count; i-- > 0;) {
        if (waitpid(s->unreaped[i], NULL, WNOHANG) != 0)
            s->unreaped[i] = s->unreaped[--s->unreaped_count];
    }
    if (s->state == HF_PROCESS_ABSENT || s->is_reaped ||
        waitpid(s->pid, &s->wait_status, WNOHANG) == 0)
        return;
    s->is_reaped = true;
    end_check(s);
}

static void process_abandon(struct hf_supervisor *s)
{
    int *unreaped = s->is_reaped ? NULL : hf_grow(s->unreaped, s->unreaped_count, sizeof(int));

    if (unreaped != NULL) {
        s->unreaped = unreaped;
        unreaped[s->unreaped_count++] = s->pid;
    }
    process_ended(s);
}

void hf_supervisor_end(struct hf_supervisor *s)
{
    uv_os_fd_t fd;

    if (s->state != HF_PROCESS_RUNNING)
        return;
    for (unsigned i = 0; i < s->kind->slots; i++) {
        s->process->slots[i].stop = true;
        if (uv_fileno((uv_handle_t *)&s->channels[i]->pipe, &fd) == 0)
            shutdown(fd, SHUT_WR);
    }
    s->was_told = true;
    ending_begin(s);
}

/* ---------------------------------------------------------------------------- the watch */

/* A hung task is reported at once, but the process is killed only when that interrupts no other. */
static void tasks_watch(struct hf_supervisor *s, uint64_t passed_ms)
{
    static const char hang[] =
        "has a task that was blocked for 2 minutes, probably on a mounted file system";
    unsigned hung = 0;
    unsigned busy = 0;

    for (unsigned i = 0; i < s->kind->slots; i++) {
        struct hf_channel *channel = s->channels[i];
        const struct hf_pulse *pulse = &s->process->slots[i].pulse;
        const uint64_t beats = pulse->beats;
        const bool had_hung = has_hung(channel);
        channel->quiet_ms = channel->is_busy && beats == channel->beats && pulse->waits == 0
                                ? channel->quiet_ms + passed_ms
                                : 0;
        channel->beats = beats;
        busy += channel->is_busy;
        hung += has_hung(channel);
        if (has_hung(channel) && !had_hung)
            failure_record(s, hang);
    }
    if (hung > 0)
        s->failed_at = uv_now(s->timer.loop);
    if (hung > 0 && hung == busy)
        process_kill(s, hang);
}

/* A pause of the daemon itself does not count. */
static void watch_cb(uv_timer_t *timer)
{
    struct hf_supervisor *s = timer->data;
    const uint64_t now = raw_ms();
    const uint64_t passed_ms = now - s->watched_at < WATCH_MS ? now - s->watched_at : WATCH_MS;
    const uint64_t beats = s->process->beats;

    s->watched_at = now;
    s->quiet_ms = s->state == HF_PROCESS_RUNNING && beats != s->beats ? 0 : s->quiet_ms + passed_ms;
    s->beats = beats;
    if (s->state == HF_PROCESS_KILLED && s->quiet_ms >= REAP_MS)
        process_abandon(s);
    else if (s->state == HF_PROCESS_ENDING && s->quiet_ms >= HF_PROCESS_END_MS)
        process_kill(s, "did not exit");
    else if (s->state == HF_PROCESS_RUNNING && s->quiet_ms >= HF_PROCESS_SILENT_MS)
        process_kill(s, "did not run for 10 s, and was killed");
    else if (s->state == HF_PROCESS_RUNNING)
        tasks_watch(s, passed_ms);
}

/* ---------------------------------------------------------------------------- messages */

static void allocate_cb(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct hf_channel *c = handle->data;

    (void)suggested;
    *buf = c->frame_size < sizeof c->frame
               ? uv_buf_init((char *)&c->frame + c->frame_size,
                             (unsigned)(sizeof c->frame - c->frame_size))
               : uv_buf_init((char *)c->body.data + c->body.size,
                             (unsigned)(c->frame.size - c->body.size));
}

static void message_deliver(struct hf_channel *c)
{
    struct hf_supervisor *s = c->supervisor;
    hf_auto_wire struct hf_wire message = hf_wire_reader(&c->body);
    const uint64_t memory_failures = s->process->memory_failures;

    c->frame_size = 0;
    c->is_busy = false;
    if (memory_failures != s->memory_failures)
        failure_record(s, "ran out of memory");
    s->memory_failures = memory_failures;
    s->received(s, c->slot, c->frame, &message);
}

static void read_cb(uv_stream_t *stream, ssize_t size, const uv_buf_t *buf)
{
    struct hf_channel *c = stream->data;
    struct hf_supervisor *s = c->supervisor;

    (void)buf;
    if (size > 0 && c->frame_size == sizeof c->frame)
        c->body.size += (size_t)size;
    else if (size > 0 && (c->frame_size += (size_t)size) == sizeof c->frame &&
             !hf_buf_reserve(&c->body, c->frame.size))
        process_kill(s, "sent a result for which the daemon has no memory");
    if (size < 0 || c->body.failed != HF_OK) {
        uv_read_stop(stream);
        s->open_channels--;
        end_check(s);
    } else if (c->frame_size == sizeof c->frame && c->body.size == c->frame.size) {
        message_deliver(c);
    }
}

/* A write fails only if the process is ending. */
static void sent_cb(uv_write_t *write, int status)
{
    struct sending *sending = HF_CONTAINER_OF(write, struct sending, write);

    (void)status;
    hf_wire_release(&sending->message);
    hf_free(sending);
}

void hf_supervisor_send(struct hf_supervisor *s, unsigned slot, struct hf_wire *message)
{
    struct sending *sending = hf_calloc(1, sizeof *sending);
    int level = HF_LOG_DEBUG;

    if (sending == NULL) {
        hf_wire_release(message);
        process_kill(s, "was killed because the daemon is out of memory");
        return;
    }
    while (level < HF_LOG_ERROR && !hf_log_enabled((enum hf_log_level)level))
        level++;
    s->board->log_level = level;
    s->channels[slot]->is_busy = true;
    s->channels[slot]->quiet_ms = 0;
    sending->message = hf_wire_take(message);
    if (hf_wire_is_good(&sending->message))
        sending->frame.size = (uint32_t)sending->message.message.size;
    const uv_buf_t parts[] = {
        uv_buf_init((char *)&sending->frame, sizeof sending->frame),
        uv_buf_init((char *)sending->message.message.data, sending->frame.size)};
    if (uv_write(&sending->write, (uv_stream_t *)&s->channels[slot]->pipe, parts,
                 sending->frame.size > 0 ? 2 : 1, sent_cb) != 0) {
        sent_cb(&sending->write, 0);
        ending_begin(s);
    }
}

/* ---------------------------------------------------------------------------- the start */

/* Returns 0 or an errno. The process's end of the socket is on the board. */
static int channel_open(struct hf_supervisor *s, unsigned slot)
{
    hf_auto_free struct hf_channel *c = hf_calloc(1, sizeof *c);
    int pair[2];

    if (c == NULL)
        return ENOMEM;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return errno;
    *c = (struct hf_channel){.supervisor = s, .slot = slot, .body = HF_BUF(HF_WIRE_MAX)};
    s->process->slots[slot].socket = pair[1];
    uv_pipe_init(s->timer.loop, &c->pipe, 0);
    c->pipe.data = c;
    uv_pipe_open(&c->pipe, pair[0]);
    uv_read_start((uv_stream_t *)&c->pipe, allocate_cb, read_cb);
    s->channels[slot] = c;
    c = NULL;
    return 0;
}

/* /proc/self/exe is this build even after a package upgrade. Unlike fork, posix_spawn does not copy
 * the page tables of a large daemon. */
static int process_spawn(struct hf_supervisor *s)
{
    char texts[][32] = {"holdfastd", HF_TASK_PROCESS_OPTION, "", ""};
    char *arguments[] = {texts[0], texts[1], texts[2], texts[3], NULL};
    posix_spawn_file_actions_t actions;

    snprintf(texts[2], sizeof texts[2], "%s", s->kind->name);
    snprintf(texts[3], sizeof texts[3], "%d", s->board_fd);
    posix_spawn_file_actions_init(&actions);
    int error = posix_spawn_file_actions_adddup2(&actions, s->board_fd, s->board_fd);
    for (unsigned i = 0; error == 0 && i < s->kind->slots; i++)
        error = posix_spawn_file_actions_adddup2(&actions, s->process->slots[i].socket,
                                                 s->process->slots[i].socket);
    if (error == 0)
        error = posix_spawn(&s->pid, "/proc/self/exe", &actions, NULL, arguments, environ);
    if (error == ENOENT) /* NOLINTNEXTLINE(performance-no-int-to-ptr) */
        error = posix_spawn(&s->pid, (const char *)getauxval(AT_EXECFN), &actions, NULL, arguments,
                            environ);
    posix_spawn_file_actions_destroy(&actions);
    return error;
}

enum hf_status hf_supervisor_start(struct hf_supervisor *s, struct hf_error *err)
{
    char cause[sizeof s->failure];
    int error = 0;

    if (s->state != HF_PROCESS_ABSENT)
        return HF_OK;
    memset(s->process, 0, sizeof *s->process);
    for (unsigned i = 0; error == 0 && i < s->kind->slots; i++)
        error = channel_open(s, i);
    s->pid = 0;
    if (error == 0)
        error = process_spawn(s);
    for (unsigned i = 0; i < s->kind->slots && s->channels[i] != NULL; i++)
        close(s->process->slots[i].socket);
    if (error != 0) {
        channels_close(s);
        snprintf(cause, sizeof cause, "could not be started: %s", strerror(error));
        failure_record(s, cause);
        return hf_error_set(err, HF_UNAVAILABLE, "the daemon's task process %s", cause);
    }
    hf_log_debug("tasks.process_started", "kind=%s pid=%d", s->kind->name, s->pid);
    s->state = HF_PROCESS_RUNNING;
    s->generation++;
    s->open_channels = s->kind->slots;
    s->is_reaped = s->was_told = false;
    s->kill_reason = NULL;
    s->quiet_ms = s->memory_failures = 0;
    s->watched_at = raw_ms();
    uv_timer_start(&s->timer, watch_cb, WATCH_MS, WATCH_MS);
    return HF_OK;
}

void hf_supervisor_init(struct hf_supervisor *s, uv_loop_t *loop)
{
    uv_timer_init(loop, &s->timer);
    uv_signal_init(loop, &s->exits);
    s->timer.data = s->exits.data = s;
    uv_signal_start(&s->exits, exit_cb, SIGCHLD);
}

void hf_supervisor_close(struct hf_supervisor *s)
{
    uv_close((uv_handle_t *)&s->timer, NULL);
    uv_close((uv_handle_t *)&s->exits, NULL);
    hf_free(s->unreaped);
}
