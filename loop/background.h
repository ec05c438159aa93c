/* loop/background.h: keeps long work from delaying HA traffic.
 *
 * On the event loop, long work is a struct hf_slices: its steps run for about a millisecond in
 * each turn. On a background thread (hf_worker_new_background), it calls hf_background_yield.
 *
 * The loop and the threads each have a CPU budget for the whole daemon. Work that has exceeded
 * its budget waits. Without hf_background_limit there is no budget. */
#ifndef HF_LOOP_BACKGROUND_H
#define HF_LOOP_BACKGROUND_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <uv.h>

/* Embed it in a struct of your own, zeroed, and set the first two fields. It needs no memory and
 * no closing. All slices of a thread must use one loop at a time. */
struct hf_slices {
    /* Does one small unit of work, well under a millisecond. True: there is more. A step that
     * returns false may free the struct, or start it again. A step may stop other slices. */
    bool (*step)(struct hf_slices *slices);
    /* A client waits for the work, so the budget and hf_background_hold do not apply. */
    bool is_urgent;
    bool is_queued; /* read-only: a step is waiting */
    /* private */
    TAILQ_ENTRY(hf_slices) link;
};

/* Runs steps, never within this call, until one returns false. Does nothing if they already run. */
void hf_slices_start(struct hf_slices *slices, uv_loop_t *loop);
/* No further step runs. Does nothing if they do not run. */
void hf_slices_stop(struct hf_slices *slices);

/* Sets the budgets for a process that may use so many thousandths of a core. With `is_quota`, the
 * kernel suspends the whole process above that, so no budget is saved up for bursts. 0 removes the
 * budgets. */
void hf_background_limit(uint64_t millicores, bool is_quota);
/* No background step runs on this thread's loop for the next `ms`. */
void hf_background_hold(uint64_t ms);
uint64_t hf_background_held_ms(void);

/* Charges the loop's budget for work in a callback, between these two calls. They can be nested. */
void hf_background_enter(void);
void hf_background_leave(void);

/* Makes the calling thread a background thread. */
void hf_background_thread_begin(void);
bool hf_background_is_thread(void);
/* On a background thread: charges the CPU time used, and sleeps while the budget is exceeded.
 * Elsewhere it does nothing. Cheap enough for each item of a list. Hold no lock that the loop
 * takes. */
void hf_background_yield(void);
/* The same with a pause of at most a millisecond, for loops over bytes while requests are in flight.
 * The kernel lets a running thread finish its time slice, so a commit would wait for several
 * milliseconds at each wake-up behind a thread that never pauses. */
void hf_background_give_way(void);

/* Shows a supervisor whether the threads of one task are blocked. */
struct hf_pulse {
    _Atomic uint64_t beats; /* counts the calls of hf_background_yield */
    _Atomic unsigned waits; /* threads in a wait that has a timeout of its own */
};
/* For the calling thread. NULL, the default: it has no supervisor. */
void hf_pulse_set(struct hf_pulse *pulse);
struct hf_pulse *hf_pulse_get(void);
void hf_pulse_wait_begin(void);
void hf_pulse_wait_end(void);

/* All fields are private. */
struct hf_cpu_share {
    _Atomic uint64_t millicores; /* 0: unlimited */
    _Atomic uint64_t burst_ns;
    _Atomic uint64_t paid_at; /* uv_hrtime */
    _Atomic uint64_t used_ns;
};
/* Keeps the threads' budget in memory that several processes share. Call it before any background
 * thread starts. The memory must be zeroed by the first process, and must stay mapped. */
void hf_background_share(struct hf_cpu_share *share);

/* CPU time charged since the process started. */
struct hf_background_stats {
    uint64_t loop_ms;
    uint64_t threads_ms;
};
struct hf_background_stats hf_background_stats(void);

/* CPU time of the calling thread. */
uint64_t hf_thread_cpu_ns(void);

#endif
