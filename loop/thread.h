/* loop/thread.h: a thread that does part of the calling thread's blocking work. It inherits the
 * caller's CPU budget and pulse (background.h). Its stack does not count towards the memory limit of
 * a task process. */
#ifndef HF_LOOP_THREAD_H
#define HF_LOOP_THREAD_H

#include "base/status.h"

#include <pthread.h>
#include <stdbool.h>

/* All fields are private. It must stay in place until hf_thread_join. */
struct hf_thread {
    pthread_t id;
    void *stack;
    void (*run)(void *arg);
    void *arg;
    bool is_background;
    struct hf_pulse *pulse;
};

/* False: the system has refused the thread. */
HF_MUST_USE bool hf_thread_start(struct hf_thread *thread, void (*run)(void *arg), void *arg);
void hf_thread_join(struct hf_thread *thread);

#endif
