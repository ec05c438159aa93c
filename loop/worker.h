/* loop/worker.h: a pool of threads for calls that block, and the way back.
 *
 * The loop thread owns all state. A worker sees only the job that it was handed, and hands it
 * back by mail. Each thing that can be slow (the store, reviews of tokens, mails) has a pool of
 * its own, so that it does not delay the others; libuv's own pool is shared by everything.
 */
#ifndef HF_LOOP_WORKER_H
#define HF_LOOP_WORKER_H

#include "loop/mailbox.h"

/* A mistake in a setting should not start thousands of threads. */
enum { HF_WORKER_THREADS_MAX = 64 };

struct hf_worker;

/* Embedded in the caller's own struct, which stays in place until `done` has been entered. The
 * caller sets run and done. */
struct hf_job {
    /* Runs on a worker thread. May block, and may touch nothing but the job. */
    void (*run)(struct hf_job *job);
    /* Runs on the loop thread, once, never within hf_worker_submit. May free the job. */
    void (*done)(struct hf_job *job);
    /* private */
    struct hf_worker *worker;
    struct hf_mail mail;
};

/* Starts 1 to HF_WORKER_THREADS_MAX threads. NULL: no memory, no threads or no descriptors. The
 * queue has no limit: callers bound what they submit. */
struct hf_worker *hf_worker_new(uv_loop_t *loop, unsigned threads);
/* The same for work that no HA request waits for: the threads share the budget of
 * loop/background.h. */
struct hf_worker *hf_worker_new_background(uv_loop_t *loop, unsigned threads);

/* Call on the loop thread. With one thread, jobs run in the order of submission. */
void hf_worker_submit(struct hf_worker *worker, struct hf_job *job);

/* Call on the loop thread; nothing may be submitted afterwards. Jobs that were submitted before
 * still run, and their `done` is called. Then `closed` is called, and the pool is freed. */
void hf_worker_close(struct hf_worker *worker, void (*closed)(void *arg), void *arg);

#endif
