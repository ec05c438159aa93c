/* Each coroutine is a thread that sleeps on its semaphore unless it has the turn. Unlike
 * swapcontext, this works with the sanitizers. The coroutine that is about to wait selects the next
 * one, and runs the event loops if none is ready. Threads are created only at that point. */
#include "maintenance/storage/concurrent.h"

#include "loop/background.h"
#include "loop/thread.h"
#include "loop/wait.h"
#include "maintenance/storage/confinement.h"

#include <errno.h>
#include <poll.h>
#include <semaphore.h>
#include <sys/queue.h>
#include <uv.h>

/* Older versions of libuv do not report descriptors that a loop has yet to register. */
enum { POLL_MS_MAX = 5 };

/* One call of hf_concurrent_each. */
struct group {
    hf_gc_task task;
    void *arg;
    const struct hf_confinement *confinement; /* of the caller */
    size_t count;
    size_t next;
    unsigned workers;
    unsigned workers_max;
    bool is_done;
    enum hf_status status;
    size_t failed_index;
    struct hf_error error;
    LIST_ENTRY(group) link;
};

struct coroutine {
    struct scheduler *scheduler;
    struct hf_thread thread;
    sem_t turn;
    struct group *group; /* NULL: idle */
    /* What it waits for. `loop` may be NULL. */
    uv_loop_t *loop;
    const bool *flag;
    bool value;
    TAILQ_ENTRY(coroutine) link;
};

struct scheduler {
    /* The first is the thread that made the outermost call. */
    struct coroutine all[HF_CONCURRENT_TASKS_MAX];
    size_t count;
    size_t count_max;
    TAILQ_HEAD(, coroutine) waiting;
    TAILQ_HEAD(, coroutine) idle;
    /* The newest is first, so that work in progress is finished before more begins. */
    LIST_HEAD(, group) groups;
};

static _Thread_local struct coroutine *current;
static _Thread_local bool is_woken;

static bool group_has_work(const struct group *group)
{
    return group->next < group->count && group->status == HF_OK;
}

static void group_work(struct group *group)
{
    hf_confinement_set(group->confinement);
    group->workers++;
    while (group_has_work(group)) {
        size_t index = group->next++;
        hf_background_yield();
        struct hf_error error = {0};
        enum hf_status status = group->task(group->arg, index, &error);
        if (status != HF_OK && (group->status == HF_OK || index < group->failed_index)) {
            group->status = status;
            group->failed_index = index;
            group->error = error;
        }
    }
    group->is_done = --group->workers == 0;
}

static void loop_run(uv_loop_t *loop)
{
    is_woken = false;
    hf_loop_run_until(loop, &is_woken);
}

/* Returns after a callback has called hf_concurrent_wake. */
static void loops_run(const struct scheduler *s)
{
    uv_loop_t *loops[HF_CONCURRENT_TASKS_MAX];
    struct pollfd descriptors[HF_CONCURRENT_TASKS_MAX];
    const struct coroutine *c;
    size_t count = 0;

    TAILQ_FOREACH(c, &s->waiting, link)
    {
        size_t i = 0;
        while (i < count && loops[i] != c->loop)
            i++;
        if (i == count && c->loop != NULL)
            loops[count++] = c->loop;
    }
    hf_assert(count > 0); /* a deadlock */
    if (count == 1) {
        loop_run(loops[0]);
        return;
    }
    hf_pulse_wait_begin();
    for (is_woken = false; !is_woken;) {
        int timeout_ms = POLL_MS_MAX;
        for (size_t i = 0; i < count; i++) {
            uv_run(loops[i], UV_RUN_NOWAIT);
            int due_ms = uv_backend_timeout(loops[i]);
            if (due_ms >= 0 && due_ms < timeout_ms)
                timeout_ms = due_ms;
            descriptors[i] = (struct pollfd){.fd = uv_backend_fd(loops[i]), .events = POLLIN};
        }
        if (!is_woken)
            poll(descriptors, count, timeout_ms);
    }
    hf_pulse_wait_end();
}

static void turn_await(struct coroutine *c)
{
    while (sem_wait(&c->turn) != 0)
        hf_assert(errno == EINTR);
}

static void turn_pass(struct coroutine *self);

static void coroutine_main(void *arg)
{
    struct coroutine *self = arg;

    current = self;
    turn_await(self);
    while (self->group != NULL) {
        group_work(self->group);
        self->group = NULL;
        TAILQ_INSERT_HEAD(&self->scheduler->idle, self, link);
        turn_pass(self);
    }
}

/* NULL: all are busy. If the system refuses a thread, the work continues with fewer. */
static struct coroutine *coroutine_take(struct scheduler *s)
{
    struct coroutine *c = TAILQ_FIRST(&s->idle);

    if (c != NULL) {
        TAILQ_REMOVE(&s->idle, c, link);
        return c;
    }
    if (s->count == s->count_max)
        return NULL;
    c = &s->all[s->count];
    c->scheduler = s;
    sem_init(&c->turn, 0, 0);
    if (!hf_thread_start(&c->thread, coroutine_main, c)) {
        sem_destroy(&c->turn);
        s->count_max = s->count;
        return NULL;
    }
    s->count++;
    return c;
}

/* NULL: nothing can run before a response arrives. */
static struct coroutine *coroutine_select(struct scheduler *s)
{
    struct coroutine *c;
    struct group *group = LIST_FIRST(&s->groups);

    TAILQ_FOREACH(c, &s->waiting, link)
    {
        if (*c->flag == c->value) {
            TAILQ_REMOVE(&s->waiting, c, link);
            return c;
        }
    }
    while (group != NULL && (!group_has_work(group) || group->workers >= group->workers_max))
        group = LIST_NEXT(group, link);
    c = group != NULL ? coroutine_take(s) : NULL;
    if (c != NULL)
        c->group = group;
    return c;
}

/* Returns when `self`, which is waiting or idle, has the turn again. */
static void turn_pass(struct coroutine *self)
{
    struct coroutine *next;

    while ((next = coroutine_select(self->scheduler)) == NULL)
        loops_run(self->scheduler);
    if (next != self) {
        sem_post(&next->turn);
        turn_await(self);
    }
}

void hf_concurrent_wait(uv_loop_t *loop, const bool *flag, bool value)
{
    struct coroutine *self = current;

    while (*flag != value) {
        if (self == NULL) {
            hf_assert(loop != NULL);
            loop_run(loop);
            continue;
        }
        self->loop = loop;
        self->flag = flag;
        self->value = value;
        TAILQ_INSERT_TAIL(&self->scheduler->waiting, self, link);
        turn_pass(self);
    }
}

void hf_concurrent_wake(void)
{
    is_woken = true;
}

void hf_concurrent_lock(struct hf_concurrent_lock *lock)
{
    hf_concurrent_wait(NULL, &lock->is_held, false);
    lock->is_held = true;
}

void hf_concurrent_unlock(struct hf_concurrent_lock *lock)
{
    lock->is_held = false;
}

static void group_run(struct scheduler *s, struct group *group)
{
    LIST_INSERT_HEAD(&s->groups, group, link);
    group_work(group);
    hf_concurrent_wait(NULL, &group->is_done, true);
    LIST_REMOVE(group, link);
    group->link.le_prev = NULL; /* the group outlives the scheduler */
}

static void scheduler_run(struct group *group)
{
    struct scheduler s = {.count = 1, .count_max = HF_CONCURRENT_TASKS_MAX};

    TAILQ_INIT(&s.waiting);
    TAILQ_INIT(&s.idle);
    current = &s.all[0];
    current->scheduler = &s;
    sem_init(&current->turn, 0, 0);
    group_run(&s, group);
    current = NULL;
    for (size_t i = 1; i < s.count; i++)
        sem_post(&s.all[i].turn);
    for (size_t i = 1; i < s.count; i++)
        hf_thread_join(&s.all[i].thread);
    for (size_t i = 0; i < s.count; i++)
        sem_destroy(&s.all[i].turn);
}

enum hf_status hf_concurrent_each(size_t count, hf_gc_task task, void *arg, struct hf_error *err)
{
    return hf_concurrent_each_limited(count, HF_CONCURRENT_TASKS_MAX, task, arg, err);
}

enum hf_status hf_concurrent_each_limited(size_t count, unsigned tasks_max, hf_gc_task task,
                                          void *arg, struct hf_error *err)
{
    struct group group = {.task = task,
                          .arg = arg,
                          .confinement = hf_confinement_get(),
                          .count = count,
                          .workers_max = tasks_max};

    if (current != NULL)
        group_run(current->scheduler, &group);
    else
        scheduler_run(&group);
    /* A task without a message may have written one to `err` through `arg`. */
    if (err != NULL && group.status != HF_OK && group.error.text[0] != '\0')
        *err = group.error;
    return group.status;
}
