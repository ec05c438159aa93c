#include "backends/common/retry.h"

#include "base/assert.h"
#include "loop/clock.h"

#include <stddef.h>

static void timer_cb(uv_timer_t *timer);

static void timer_set(struct hf_retries *retries)
{
    uint64_t now_ms = hf_clock_now_ms();
    uint64_t due_ms = retries->asleep->due_ms;
    int started =
        uv_timer_start(&retries->timer, timer_cb, due_ms > now_ms ? due_ms - now_ms : 0, 0);

    hf_assert(started == 0);
}

/* The first call leaves the list before it is tried, since it may sleep again, and wake others. */
static void first_wake(struct hf_retries *retries)
{
    struct hf_retry *retry = retries->asleep;

    retries->asleep = retry->next;
    retry->again(retry);
}

static void timer_cb(uv_timer_t *timer)
{
    struct hf_retries *retries = timer->data;
    uint64_t now_ms = hf_clock_now_ms();

    while (retries->asleep != NULL && retries->asleep->due_ms <= now_ms)
        first_wake(retries);
    if (retries->asleep != NULL)
        timer_set(retries);
}

static void sleep_until(struct hf_retries *retries, struct hf_retry *retry, uint64_t due_ms,
                        void (*again)(struct hf_retry *retry))
{
    struct hf_retry **link = &retries->asleep;

    while (*link != NULL && (*link)->due_ms <= due_ms)
        link = &(*link)->next;
    retry->again = again;
    retry->due_ms = due_ms;
    retry->next = *link;
    *link = retry;
    timer_set(retries);
}

void hf_retries_init(struct hf_retries *retries, uv_loop_t *loop)
{
    uv_timer_init(loop, &retries->timer);
    retries->timer.data = retries;
}

bool hf_retry_later(struct hf_retries *retries, struct hf_retry *retry,
                    void (*again)(struct hf_retry *retry))
{
    uint64_t now_ms = hf_clock_now_ms();
    uint64_t most_ms = retries->pause_ms << (retry->pauses < 16 ? retry->pauses : 16);
    uint32_t random;

    if (retry->failed_ms == 0)
        retry->failed_ms = now_ms;
    if (now_ms - retry->failed_ms >= retries->tried_ms ||
        uv_is_closing((uv_handle_t *)&retries->timer))
        return false;
    if (most_ms > retries->pause_max_ms)
        most_ms = retries->pause_max_ms;
    hf_random_bytes(&random, sizeof random);
    retry->pauses++;
    retries->count++;
    sleep_until(retries, retry, now_ms + random % (most_ms + 1), again);
    return true;
}

void hf_retry_soon(struct hf_retries *retries, struct hf_retry *retry,
                   void (*again)(struct hf_retry *retry))
{
    sleep_until(retries, retry, hf_clock_now_ms(), again);
}

static void closed_cb(uv_handle_t *handle)
{
    struct hf_retries *retries = handle->data;

    hf_closed_tell(retries->closed);
}

void hf_retries_close(struct hf_retries *retries, void (*closed)(void *arg), void *arg)
{
    retries->closed = (struct hf_closed){closed, arg};
    uv_close((uv_handle_t *)&retries->timer, closed_cb);
    while (retries->asleep != NULL)
        first_wake(retries);
}
