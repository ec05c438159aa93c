#include "daemon/tasks/runner.h"

#include "base/memory.h"
#include "base/metric.h"
#include "base/text.h"
#include "base/uri.h"
#include "daemon/tasks/fair_share.h"
#include "daemon/tasks/supervisor.h"
#include "loop/clock.h"

#include <string.h>
#include <unistd.h>

enum {
    /* Recent use that differs by less does not affect the order. A running task counts as this much. */
    SHARE_STEP_MS = 1000,
    RESTART_MS = 1000, /* between a failure of a process and the next one's start */
    /* A task that has crashed or hung its process waits this long, doubled each time. */
    CULPRIT_MS = 60 * 1000,
    CULPRIT_MAX_MS = 3600 * 1000,
    ALERT_MS = 10 * 60 * 1000, /* after the last failure */
};

struct hf_queue {
    struct hf_runner *runner;
    const struct hf_task_kind *kind;
    const struct hf_queue_ops *ops; /* NULL: the kind is not in use */
    void *owner;
    TAILQ_HEAD(, hf_task) tasks;
    struct hf_run runs[HF_TASK_SLOTS_MAX];
    unsigned busy;
    bool is_active;
    uint64_t term; /* changes when is_active does */
    bool is_paused;
    void (*paused)(void *arg);
    void *paused_arg;
    struct hf_fair_share storages;
    struct hf_fair_share teams;
    uint64_t restarts_at;
    uv_timer_t timer;
    uint64_t ticks_at;
    struct hf_slices picking;
    struct hf_supervisor supervisor;
};

struct hf_runner {
    uv_loop_t *loop;
    struct hf_board *board;
    int board_fd;
    struct hf_worker *worker;
    void (*answer)(void *arg, struct hf_question *question);
    void *answer_arg;
    bool leads;
    bool is_stopped;
    bool is_closing;
    bool is_closed;
    size_t count;
    struct hf_queue queues[HF_TASK_KINDS_MAX];
};

static uint64_t min_of(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t doubled(uint64_t first, unsigned times, uint64_t most)
{
    return times < 32 ? min_of(first << times, most) : most;
}

/* ---------------------------------------------------------------------------- tasks */

void hf_task_add(struct hf_queue *q, struct hf_task *task)
{
    task->queue = q;
    TAILQ_INSERT_TAIL(&q->tasks, task, link);
}

void hf_task_remove(struct hf_task *task)
{
    if (task->queue == NULL)
        return;
    TAILQ_REMOVE(&task->queue->tasks, task, link);
    if (task->run != NULL)
        task->run->task = NULL;
    task->run = NULL;
    task->queue = NULL;
}

uint64_t hf_task_fail(struct hf_task *task)
{
    const struct hf_task_kind *kind = task->queue->kind;

    return doubled(kind->retry_ms, task->failures++, kind->retry_max_ms);
}

/* A mount point is guessed: the first two segments of a local path. */
uint64_t hf_task_storage(const char *uri)
{
    const struct hf_uri parts = hf_uri_parse(uri);
    size_t size = 0;

    for (int i = 0; i < 2 && parts.authority_size == 0 && parts.path[size] == '/'; i++)
        size += 1 + strcspn(parts.path + size + 1, "/");
    return hf_text_hash(hf_text_hash(HF_TEXT_HASH, parts.authority, parts.authority_size),
                        parts.path, size);
}

uint64_t hf_task_team(const char *cluster)
{
    const char *slash = strrchr(cluster, '/');

    return hf_text_hash(HF_TEXT_HASH, cluster, slash != NULL ? (size_t)(slash - cluster) : 0);
}

/* ---------------------------------------------------------------------------- the schedule */

static bool has_room_for_slow(const struct hf_queue *q, uint64_t now)
{
    unsigned slow = 0;

    for (unsigned i = 0; i < q->kind->slots; i++) {
        const struct hf_run *run = &q->runs[i];
        slow +=
            run->state != HF_RUN_FREE && (run->is_slow || now - run->started_at > HF_TASK_SLOW_MS);
    }
    return slow < q->kind->slots - q->kind->slots / 4;
}

/* What the task's storage and team have used, in steps. HF_NEVER: the storage has its share of the
 * slots. */
static uint64_t use_of(struct hf_queue *q, const struct hf_task *task, uint64_t now)
{
    uint64_t used_ms =
        *hf_share_of(&q->storages, task->storage) + *hf_share_of(&q->teams, task->team);
    unsigned on_storage = 0;

    for (unsigned i = 0; q->busy > 0 && i < q->kind->slots; i++) {
        const struct hf_run *run = &q->runs[i];
        if (run->state == HF_RUN_FREE)
            continue;
        on_storage += run->storage == task->storage;
        used_ms += (now - run->started_at + SHARE_STEP_MS) *
                   ((unsigned)(run->storage == task->storage) + (run->team == task->team));
    }
    return on_storage < q->kind->slots_per_storage ? used_ms / SHARE_STEP_MS : HF_NEVER;
}

/* Lowers *wake_at to the time at which the next task becomes due. */
static struct hf_task *task_pick(struct hf_queue *q, uint64_t now, uint64_t *wake_at)
{
    const bool admits_slow = has_room_for_slow(q, now);
    struct hf_task *best = NULL;
    uint64_t best_rank = HF_NEVER;
    uint64_t best_due = HF_NEVER;
    struct hf_task *task;

    hf_share_decay(&q->storages, now);
    hf_share_decay(&q->teams, now);
    TAILQ_FOREACH(task, &q->tasks, link)
    {
        uint64_t due = q->ops->due_at != NULL ? q->ops->due_at(q->owner, task) : task->due_at;
        if (task->run != NULL || (task->is_slow && !admits_slow))
            continue;
        due = due > task->held_until ? due : task->held_until;
        if (due > now) {
            *wake_at = min_of(*wake_at, due);
            continue;
        }
        const uint64_t use = use_of(q, task, now);
        const uint64_t rank = 2 * use + !task->is_urgent;
        if (use != HF_NEVER && (rank < best_rank || (rank == best_rank && due < best_due))) {
            best = task;
            best_rank = rank;
            best_due = due;
        }
    }
    return best;
}

static void run_start(struct hf_queue *q, struct hf_task *task, uint64_t now)
{
    unsigned slot = 0;

    while (q->runs[slot].state != HF_RUN_FREE)
        slot++;
    task->run = &q->runs[slot];
    *task->run = (struct hf_run){.owner = q->owner,
                                 .task = task,
                                 .slot = slot,
                                 .started_at = now,
                                 .queue = q,
                                 .state = HF_RUN_HELD,
                                 .term = q->term,
                                 .storage = task->storage,
                                 .team = task->team,
                                 .is_slow = task->is_slow};
    q->busy++;
    q->ops->start(task->run);
}

static void timer_cb(uv_timer_t *timer);

static void timer_set(struct hf_queue *q, uint64_t wake_at)
{
    const uint64_t at = min_of(wake_at, q->ticks_at);
    const uint64_t now = hf_clock_now_ms();

    /* With a timeout of 0, libuv 1.44 could run the timer again without polling for I/O. */
    if (at != HF_NEVER && q->is_active)
        uv_timer_start(&q->timer, timer_cb, at > now ? at - now : 1, 0);
}

static void pause_report(struct hf_queue *q)
{
    void (*paused)(void *arg) = q->paused;

    q->paused = NULL;
    if (paused != NULL)
        paused(q->paused_arg);
}

/* Starts one task. The end of a run or of a process kicks the queue again. */
static bool picking_step(struct hf_slices *slices)
{
    struct hf_queue *q = HF_CONTAINER_OF(slices, struct hf_queue, picking);
    const uint64_t now = hf_clock_now_ms();
    uint64_t wake_at = now < q->restarts_at ? q->restarts_at : HF_NEVER;
    struct hf_task *task = NULL;

    if (q->busy == 0)
        pause_report(q);
    if (!q->is_paused && q->busy < q->kind->slots && now >= q->restarts_at &&
        q->supervisor.state <= HF_PROCESS_RUNNING)
        task = task_pick(q, now, &wake_at);
    if (task != NULL)
        run_start(q, task, now);
    else
        timer_set(q, wake_at);
    return task != NULL && q->is_active;
}

void hf_queue_kick(struct hf_queue *q)
{
    if (q->is_active)
        hf_slices_start(&q->picking, q->runner->loop);
}

static void timer_cb(uv_timer_t *timer)
{
    struct hf_queue *q = timer->data;
    const uint64_t now = hf_clock_now_ms();

    if (now >= q->ticks_at) {
        q->ticks_at = now + q->ops->tick_ms + hf_background_held_ms();
        hf_background_enter();
        if (hf_background_held_ms() == 0)
            q->ops->tick(q->owner);
        hf_background_leave();
    }
    timer_set(q, HF_NEVER);
    hf_queue_kick(q);
}

void hf_queue_pause(struct hf_queue *q, void (*paused)(void *arg), void *arg)
{
    q->is_paused = q->is_active;
    q->paused = paused;
    q->paused_arg = arg;
    if (q->is_active)
        hf_queue_kick(q);
    else
        pause_report(q);
}

void hf_queue_resume(struct hf_queue *q)
{
    q->is_paused = false;
    pause_report(q);
    hf_queue_kick(q);
}

/* ---------------------------------------------------------------------------- runs */

static struct hf_slot_board *board_of(const struct hf_run *run)
{
    return &run->queue->supervisor.process->slots[run->slot];
}

bool hf_run_is_current(const struct hf_run *run)
{
    return run->term == run->queue->term;
}

static void run_fail(struct hf_run *run, const struct hf_error *why)
{
    run->state = HF_RUN_HELD;
    run->queue->ops->done(run, NULL, why);
}

void hf_run_send(struct hf_run *run, struct hf_wire *request, uint64_t figure)
{
    struct hf_queue *q = run->queue;
    struct hf_error why = {0};

    if (!hf_run_is_current(run))
        hf_error_set(&why, HF_CANCELED, "this replica no longer leads, or is stopping");
    else if (!hf_wire_is_good(request))
        hf_error_set(&why, HF_NO_MEMORY, "out of memory");
    else if (q->supervisor.state > HF_PROCESS_RUNNING)
        hf_error_set(&why, HF_UNAVAILABLE, "the daemon's task process is restarting");
    else if (hf_supervisor_start(&q->supervisor, &why) != HF_OK)
        q->restarts_at = hf_clock_now_ms() + RESTART_MS;
    if (why.status != HF_OK) {
        hf_wire_release(request);
        run_fail(run, &why);
        return;
    }
    struct hf_slot_board *board = board_of(run);
    board->stop = false;
    for (unsigned i = 0; i < HF_TASK_FIGURES; i++)
        board->figures[i] = i == 0 ? figure : 0;
    run->state = HF_RUN_SENT;
    hf_supervisor_send(&q->supervisor, run->slot, request);
}

void hf_run_stop(struct hf_run *run)
{
    if (run->state == HF_RUN_SENT)
        board_of(run)->stop = true;
}

uint64_t hf_run_figure(const struct hf_run *run, unsigned index)
{
    return run->state == HF_RUN_SENT ? board_of(run)->figures[index] : 0;
}

void hf_run_end(struct hf_run *run)
{
    struct hf_queue *q = run->queue;
    const uint64_t took_ms = hf_clock_now_ms() - run->started_at;

    *hf_share_of(&q->storages, run->storage) += took_ms;
    *hf_share_of(&q->teams, run->team) += took_ms;
    if (run->task != NULL) {
        run->task->is_slow = took_ms > HF_TASK_SLOW_MS;
        run->task->run = NULL;
    }
    run->state = HF_RUN_FREE;
    q->busy--;
    hf_queue_kick(q);
}

void hf_question_reply(struct hf_question *question)
{
    struct hf_supervisor *s = &question->run->queue->supervisor;

    if (s->state == HF_PROCESS_RUNNING && s->generation == question->generation)
        hf_supervisor_send(s, question->run->slot, &question->reply);
    hf_wire_release(&question->asked);
    hf_wire_release(&question->reply);
    hf_free(question);
}

static void question_pass(struct hf_queue *q, struct hf_run *run, struct hf_wire *message)
{
    struct hf_question *question = hf_malloc(sizeof *question);

    if (question == NULL) {
        hf_wire_release(message);
        hf_supervisor_send(&q->supervisor, run->slot, message);
        return;
    }
    *question = (struct hf_question){.asked = hf_wire_take(message),
                                     .reply = hf_wire_writer(),
                                     .run = run,
                                     .generation = q->supervisor.generation};
    if (q->ops->answer == NULL || !q->ops->answer(q->owner, question))
        q->runner->answer(q->runner->answer_arg, question);
}

static void on_received(struct hf_supervisor *s, unsigned slot, struct hf_frame frame,
                        struct hf_wire *message)
{
    struct hf_queue *q = HF_CONTAINER_OF(s, struct hf_queue, supervisor);
    struct hf_run *run = &q->runs[slot];

    if (run->state != HF_RUN_SENT)
        return;
    hf_background_enter();
    if (frame.type == HF_FRAME_QUESTION) {
        if (s->state == HF_PROCESS_RUNNING)
            question_pass(q, run, message);
    } else if (frame.type == HF_FRAME_FAILURE) {
        run_fail(run,
                 &(struct hf_error){HF_NO_MEMORY, "the daemon's task process ran out of memory"});
    } else {
        if (run->task != NULL)
            run->task->crashes = 0;
        run->state = HF_RUN_HELD;
        q->ops->done(run, message, NULL);
    }
    hf_background_leave();
}

static void close_check(struct hf_runner *runner);

static void on_ended(struct hf_supervisor *s, const struct hf_error *why, unsigned culprits)
{
    struct hf_queue *q = HF_CONTAINER_OF(s, struct hf_queue, supervisor);
    const uint64_t now = hf_clock_now_ms();

    if (why->status != HF_CANCELED)
        q->restarts_at = now + RESTART_MS;
    for (unsigned i = 0; i < q->kind->slots; i++) {
        struct hf_run *run = &q->runs[i];
        if (run->state != HF_RUN_SENT)
            continue;
        run->is_culprit = (culprits >> i & 1) != 0;
        if (run->is_culprit && run->task != NULL)
            run->task->held_until = now + doubled(CULPRIT_MS, run->task->crashes++, CULPRIT_MAX_MS);
        run_fail(run, why);
    }
    hf_queue_kick(q);
    close_check(q->runner);
}

/* ---------------------------------------------------------------------------- life cycle */

static void queue_activate(struct hf_queue *q)
{
    q->is_active = true;
    q->term++;
    q->ticks_at = q->ops->tick != NULL ? hf_clock_now_ms() + q->ops->tick_ms : HF_NEVER;
    timer_set(q, HF_NEVER);
    hf_queue_kick(q);
}

static void queue_deactivate(struct hf_queue *q)
{
    if (!q->is_active)
        return;
    q->is_active = false;
    q->term++;
    uv_timer_stop(&q->timer);
    hf_slices_stop(&q->picking);
    hf_supervisor_end(&q->supervisor);
}

struct hf_queue *hf_queue_new(struct hf_runner *runner, const struct hf_task_kind *kind,
                              const struct hf_queue_ops *ops, void *owner)
{
    struct hf_queue *q = runner->queues;

    while (q->kind != kind)
        hf_assert(++q < runner->queues + runner->count);
    q->ops = ops;
    q->owner = owner;
    if (kind->runs_on_standby)
        queue_activate(q);
    return q;
}

struct hf_runner *hf_runner_new(const struct hf_runner_options *options)
{
    struct hf_runner *runner = hf_calloc(1, sizeof *runner);

    if (runner == NULL)
        return NULL;
    runner->loop = options->loop;
    runner->board = hf_board_create(options->config, options->settings_files, options->memory_limit,
                                    &runner->board_fd);
    runner->worker = runner->board != NULL ? hf_worker_new_background(options->loop, 1) : NULL;
    if (runner->worker == NULL) {
        hf_runner_free(runner);
        return NULL;
    }
    for (const struct hf_task_kind *kind; (kind = options->kinds[runner->count]) != NULL;) {
        struct hf_queue *q = &runner->queues[runner->count];
        q->runner = runner;
        q->kind = kind;
        TAILQ_INIT(&q->tasks);
        q->picking = (struct hf_slices){.step = picking_step, .is_urgent = kind->is_foreground};
        uv_timer_init(options->loop, &q->timer);
        q->timer.data = q;
        q->supervisor =
            (struct hf_supervisor){.kind = kind,
                                   .board = runner->board,
                                   .board_fd = runner->board_fd,
                                   .process = &runner->board->processes[runner->count++],
                                   .received = on_received,
                                   .ended = on_ended};
        hf_supervisor_init(&q->supervisor, options->loop);
    }
    return runner;
}

void hf_runner_set_answerer(struct hf_runner *runner,
                            void (*answer)(void *arg, struct hf_question *question), void *arg)
{
    runner->answer = answer;
    runner->answer_arg = arg;
}

void hf_runner_lead(struct hf_runner *runner)
{
    hf_runner_lost_lead(runner);
    runner->leads = !runner->is_stopped;
    for (struct hf_queue *q = runner->queues; q < runner->queues + runner->count; q++) {
        if (q->ops == NULL || !runner->leads)
            continue;
        if (!q->kind->runs_on_standby)
            queue_activate(q);
        if (q->ops->lead != NULL)
            q->ops->lead(q->owner);
    }
}

/* Cancels the tasks of all processes before any callback runs, because one can end a pause. */
void hf_runner_lost_lead(struct hf_runner *runner)
{
    if (runner == NULL || !runner->leads)
        return;
    runner->leads = false;
    for (struct hf_queue *q = runner->queues; q < runner->queues + runner->count; q++) {
        if (!q->kind->runs_on_standby)
            queue_deactivate(q);
    }
    for (struct hf_queue *q = runner->queues; q < runner->queues + runner->count; q++) {
        hf_queue_resume(q);
        if (q->ops != NULL && q->ops->lost_lead != NULL)
            q->ops->lost_lead(q->owner);
    }
}

void hf_runner_stop(struct hf_runner *runner)
{
    if (runner == NULL)
        return;
    hf_runner_lost_lead(runner);
    runner->is_stopped = true;
    for (size_t i = 0; i < runner->count; i++)
        queue_deactivate(&runner->queues[i]);
}

static void close_check(struct hf_runner *runner)
{
    for (size_t i = 0; i < runner->count; i++) {
        if (runner->queues[i].supervisor.state != HF_PROCESS_ABSENT)
            return;
    }
    if (!runner->is_closing || runner->is_closed)
        return;
    runner->is_closed = true;
    for (struct hf_queue *q = runner->queues; q < runner->queues + runner->count; q++) {
        hf_supervisor_close(&q->supervisor);
        uv_close((uv_handle_t *)&q->timer, NULL);
        if (q->ops != NULL && q->ops->close != NULL)
            q->ops->close(q->owner);
    }
    hf_worker_close(runner->worker, NULL, NULL);
}

void hf_runner_close(struct hf_runner *runner)
{
    if (runner == NULL)
        return;
    runner->is_closing = true;
    close_check(runner);
}

void hf_runner_free(struct hf_runner *runner)
{
    if (runner == NULL)
        return;
    for (struct hf_queue *q = runner->queues; q < runner->queues + runner->count; q++) {
        if (q->ops != NULL)
            q->ops->free(q->owner);
    }
    if (runner->board != NULL)
        close(runner->board_fd);
    hf_free(runner);
}

bool hf_runner_offload(struct hf_runner *runner, struct hf_job *job)
{
    if (!runner->is_stopped)
        hf_worker_submit(runner->worker, job);
    return !runner->is_stopped;
}

/* ---------------------------------------------------------------------------- reports */

void hf_runner_alert(const struct hf_runner *runner, struct hf_alerts *alerts)
{
    for (const struct hf_queue *q = runner->queues; q < runner->queues + runner->count; q++) {
        const struct hf_supervisor *s = &q->supervisor;
        hf_alerts_set(alerts, s->failures > 0 && uv_now(runner->loop) < s->failed_at + ALERT_MS,
                      HF_ALERT_TASK_PROCESS, &(struct hf_alert_labels){.job = q->kind->name},
                      HF_ALERT_WARNING,
                      "The task process '%s' %s. Its tasks are retried. Elections and checkpoint "
                      "commits are not affected",
                      q->kind->name, s->failure);
    }
}

void hf_runner_metrics(const struct hf_runner *runner, struct hf_buf *out)
{
    hf_metric_head(out, "holdfast_tasks_running", "Number of running background tasks, by kind.");
    for (const struct hf_queue *q = runner->queues; q < runner->queues + runner->count; q++)
        hf_metric_sample(out, "holdfast_tasks_running", "kind", q->kind->name, q->busy);
    hf_metric_head(out, "holdfast_task_process_failures_total",
                   "Number of times that a task process crashed, hung, ran out of memory or could "
                   "not be started, by kind.");
    for (const struct hf_queue *q = runner->queues; q < runner->queues + runner->count; q++)
        hf_metric_sample(out, "holdfast_task_process_failures_total", "kind", q->kind->name,
                         q->supervisor.failures);
}
