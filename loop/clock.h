/* loop/clock.h: the time and the random bytes that the shells hand to the pure folders with each
 * event, and timers by that time.
 */
#ifndef HF_LOOP_CLOCK_H
#define HF_LOOP_CLOCK_H

#include "base/bytes.h"
#include "base/memory.h"

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

/* The tolerated difference between the clocks of two hosts or storages. */
enum { HF_CLOCK_SKEW_MS = 60 * 1000 };

/* For leases and time limits: milliseconds since the machine started. Never set back, and goes
 * on while the machine is suspended, so that a replica that wakes up does not trust a lease that
 * has run out. */
uint64_t hf_clock_now_ms(void);

/* Has the timer run `cb` once, at this moment of hf_clock_now_ms, or soon if that is over.
 * UINT64_MAX: stops it. */
static inline void hf_timer_at(uv_timer_t *timer, uv_timer_cb cb, uint64_t at_ms)
{
    uint64_t now = hf_clock_now_ms();

    if (at_ms == UINT64_MAX)
        uv_timer_stop(timer);
    else
        uv_timer_start(timer, cb, at_ms > now ? at_ms - now : 0, 0);
}

/* For uv_close of a timer that is a part of the memory that its `data` points to: frees that. */
static inline void hf_timer_free(uv_handle_t *timer)
{
    hf_free(timer->data);
}

/* Milliseconds since 1970, for people and for what is stored. May jump in both directions when
 * the clock is set. */
uint64_t hf_clock_wall_ms(void);

/* Bytes fit for keys and ids, from the kernel. Blocks until the kernel has gathered enough
 * randomness, which happens early while a machine starts. */
void hf_random_bytes(void *out, size_t size);

/* So many random bytes, 16 at most, as hex with a NUL: for names that must not meet. */
static inline void hf_random_hex(char *out, size_t size)
{
    uint8_t random[16];

    hf_assert(size <= sizeof random);
    hf_random_bytes(random, size);
    hf_hex_encode(random, size, out);
}

#endif
