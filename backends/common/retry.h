/* backends/common/retry.h: calls to a server that have failed and are made again after a pause.
 *
 * A pause is drawn between 0 and a bound that doubles from try to try, so that clients which a
 * server put off together do not come back together. The time for tries counts from the first
 * failure, so that a call that has waited long for a connection has its tries too.
 */
#ifndef HF_BACKENDS_COMMON_RETRY_H
#define HF_BACKENDS_COMMON_RETRY_H

#include "base/closed.h"

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

/* Part of the call's own struct. Zeroed before its first use. */
struct hf_retry {
    void (*again)(struct hf_retry *retry); /* while it sleeps: what is called then */
    uint64_t due_ms;
    uint64_t failed_ms; /* when the first try failed; 0: none has */
    unsigned pauses;
    struct hf_retry *next;
};

/* All that sleep, for one store. */
struct hf_retries {
    uint64_t tried_ms; /* so long after the first failure no try begins any more */
    /* Bounds of the first pause and of all. */
    uint64_t pause_ms;
    uint64_t pause_max_ms;
    uint64_t count; /* pauses so far, for the metrics */
    /* private */
    uv_timer_t timer;
    struct hf_retry *asleep; /* the next one that is due comes first */
    struct hf_closed closed;
};

/* The caller has set the times. */
void hf_retries_init(struct hf_retries *retries, uv_loop_t *loop);
/* Calls `again` after a pause. False: there is no time for another try, or the store closes. */
bool hf_retry_later(struct hf_retries *retries, struct hf_retry *retry,
                    void (*again)(struct hf_retry *retry));
/* Calls `again` on the next turn of the loop. Is no try, so nothing is counted. */
void hf_retry_soon(struct hf_retries *retries, struct hf_retry *retry,
                   void (*again)(struct hf_retry *retry));
/* Wakes all that sleep, within this call, and calls `closed` on a later turn. */
void hf_retries_close(struct hf_retries *retries, void (*closed)(void *arg), void *arg);

#endif
