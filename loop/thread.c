#include "loop/thread.h"

#include "loop/background.h"

#include <sys/mman.h>

enum { STACK_SIZE = 8 * 1024 * 1024, GUARD_SIZE = 256 * 1024 };

static void *thread_main(void *arg)
{
    struct hf_thread *thread = arg;

    if (thread->is_background)
        hf_background_thread_begin();
    hf_pulse_set(thread->pulse);
    thread->run(thread->arg);
    hf_background_yield();
    return NULL;
}

/* RLIMIT_DATA counts the whole stacks that the C library allocates, but no mapping that grows down. */
bool hf_thread_start(struct hf_thread *thread, void (*run)(void *arg), void *arg)
{
    pthread_attr_t attributes;

    *thread = (struct hf_thread){.run = run,
                                 .arg = arg,
                                 .is_background = hf_background_is_thread(),
                                 .pulse = hf_pulse_get()};
    thread->stack = mmap(NULL, GUARD_SIZE + STACK_SIZE, PROT_READ | PROT_WRITE,
                         MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_GROWSDOWN, -1, 0);
    if (thread->stack == MAP_FAILED)
        return false;
    pthread_attr_init(&attributes);
    const bool is_started =
        mprotect(thread->stack, GUARD_SIZE, PROT_NONE) == 0 &&
        pthread_attr_setstack(&attributes, (char *)thread->stack + GUARD_SIZE, STACK_SIZE) == 0 &&
        pthread_create(&thread->id, &attributes, thread_main, thread) == 0;
    pthread_attr_destroy(&attributes);
    if (!is_started)
        munmap(thread->stack, GUARD_SIZE + STACK_SIZE);
    return is_started;
}

void hf_thread_join(struct hf_thread *thread)
{
    pthread_join(thread->id, NULL);
    munmap(thread->stack, GUARD_SIZE + STACK_SIZE);
}
