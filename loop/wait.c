/* A prepare handle runs in each turn after the timers and before the loop waits for events.
 * There `done` is looked at once more, and the wait is skipped.
 */
#include "loop/wait.h"

#include "loop/background.h"

struct wait {
    uv_prepare_t prepare;
    const bool *done;
    bool is_closed;
};

static void prepare_cb(uv_prepare_t *prepare)
{
    const struct wait *wait = prepare->data;

    if (*wait->done)
        uv_stop(prepare->loop);
}

static void closed_cb(uv_handle_t *handle)
{
    ((struct wait *)handle->data)->is_closed = true;
}

void hf_loop_run_until(uv_loop_t *loop, const bool *done)
{
    struct wait wait = {.done = done};

    if (*done)
        return;
    uv_prepare_init(loop, &wait.prepare);
    wait.prepare.data = &wait;
    uv_prepare_start(&wait.prepare, prepare_cb);
    /* Not counted as work: libuv must not wait because of this handle alone. */
    uv_unref((uv_handle_t *)&wait.prepare);
    hf_pulse_wait_begin();
    while (!*done)
        uv_run(loop, UV_RUN_ONCE);
    hf_pulse_wait_end();
    uv_close((uv_handle_t *)&wait.prepare, closed_cb);
    /* libuv uses the handle, which is on this stack, until closed_cb. */
    while (!wait.is_closed)
        uv_run(loop, UV_RUN_NOWAIT);
}
