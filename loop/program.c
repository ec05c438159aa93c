#include "loop/program.h"

#include <signal.h>
#include <unistd.h>

/* How long output is awaited after the exit. A child of the program may keep the pipe open. */
enum { LAST_BYTES_MS = 1000 };

static void closed_cb(uv_handle_t *handle)
{
    struct hf_program *p = handle->data;

    if (--p->closing > 0)
        return;
    if (p->error.status == HF_OK && p->output->failed != HF_OK)
        hf_error_set(&p->error, p->output->failed, "wrote more than %zu bytes", p->output->limit);
    p->is_running = false;
    p->done(p);
}

static void finish_if_over(struct hf_program *p)
{
    if (!p->has_exited || p->closing > 0 || (!p->is_at_end && p->error.status == HF_OK))
        return;
    p->closing = 3;
    uv_close((uv_handle_t *)&p->process, closed_cb);
    uv_close((uv_handle_t *)&p->pipe, closed_cb);
    uv_close((uv_handle_t *)&p->timer, closed_cb);
}

static void stop(struct hf_program *p, enum hf_status status, const char *why)
{
    if (!p->has_exited) {
        hf_error_set(&p->error, status, "%s", why);
        uv_process_kill(&p->process, SIGKILL);
    }
    p->is_at_end = true;
    finish_if_over(p);
}

static void time_cb(uv_timer_t *timer)
{
    stop(timer->data, HF_TIMEOUT, "timed out");
}

static void exit_cb(uv_process_t *process, int64_t code, int signal)
{
    struct hf_program *p = process->data;

    p->has_exited = true;
    p->exit_code = code;
    if (p->error.status == HF_OK && signal != 0)
        hf_error_set(&p->error, HF_UNAVAILABLE, "was terminated by signal %d", signal);
    else if (p->error.status == HF_OK && code != 0)
        hf_error_set(&p->error, HF_UNAVAILABLE, "failed with exit code %lld", (long long)code);
    uv_timer_start(&p->timer, time_cb, LAST_BYTES_MS, 0);
    finish_if_over(p);
}

static void alloc_cb(uv_handle_t *handle, size_t size, uv_buf_t *out)
{
    struct hf_program *p = handle->data;

    (void)size;
    *out = uv_buf_init(p->piece, sizeof p->piece);
}

static void read_cb(uv_stream_t *stream, ssize_t size, const uv_buf_t *piece)
{
    struct hf_program *p = stream->data;

    if (size > 0)
        hf_buf_append(p->output, piece->base, (size_t)size);
    p->is_at_end |= size < 0;
    finish_if_over(p);
}

void hf_program_start(struct hf_program *p, uv_loop_t *loop, char **arguments, uint64_t limit_ms)
{
    const uv_stdio_container_t ignored = {.flags = UV_IGNORE};
    const uv_stdio_container_t input = {.flags = UV_INHERIT_FD, .data.fd = STDIN_FILENO};
    const uv_stdio_container_t errors = {.flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO};
    const uv_stdio_container_t collected = {.flags = UV_CREATE_PIPE | UV_WRITABLE_PIPE,
                                            .data.stream = (uv_stream_t *)&p->pipe};
    uv_stdio_container_t streams[] = {
        !p->has_no_input && isatty(STDIN_FILENO) == 1 ? input : ignored,
        p->collects_errors ? ignored : collected,
        p->collects_errors ? collected : errors,
    };
    const uv_process_options_t options = {.exit_cb = exit_cb,
                                          .file = arguments[0],
                                          .args = arguments,
                                          .env = p->environment,
                                          .stdio_count = 3,
                                          .stdio = streams};

    hf_assert(!p->is_running);
    hf_buf_clear(p->output);
    p->error = (struct hf_error){0};
    p->is_running = true;
    p->has_exited = p->is_at_end = false;
    p->exit_code = 0;
    p->process.data = p->pipe.data = p->timer.data = p;
    uv_timer_init(loop, &p->timer);
    uv_pipe_init(loop, &p->pipe, 0);
    int failure = uv_spawn(loop, &p->process, &options);
    p->has_started = failure == 0;
    if (failure != 0) {
        hf_error_set(&p->error, HF_UNAVAILABLE, "cannot be run: %s", uv_strerror(failure));
        p->has_exited = true;
        finish_if_over(p);
        return;
    }
    uv_update_time(loop);
    uv_timer_start(&p->timer, time_cb, limit_ms, 0);
    uv_read_start((uv_stream_t *)&p->pipe, alloc_cb, read_cb);
}

void hf_program_cancel(struct hf_program *program)
{
    if (program->is_running)
        stop(program, HF_CANCELED, "was canceled");
}
