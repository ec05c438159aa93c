/* How work goes through this file:
 *
 *   collector_tick   once a second: notes for some hundred jobs what is due (collector_jobs.c)
 *   pass_start       takes other jobs of the same directory along, and submits a barrier
 *   barrier_done     the state is durable and this replica leads: copies the facts of each job, and
 *                    sends the pass to the task process, which makes the marks
 *   pass_done        the tasks are marked, and wait in `ready` and in the runner's queue
 *   marked_start     has the task process judge and delete for one of them
 *   task_end         logs and counts, sets the job's next times, and removes finished deletions from
 *                    the state
 *
 * Files are deleted only by a state that was durable at a moment when this replica led, so a deposed
 * leader never deletes what its successor retains. One pass or one task runs at a time, a task until
 * its last transaction is back. */
#include "daemon/gc/collector_parts.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "daemon/common/state_dir.h"
#include "daemon/gc/collect_zookeeper.h"
#include "daemon/gc/collect_facts.h"
#include "daemon/gc/collect_folder.h"
#include "daemon/gc/collect_process.h"
#include "daemon/tasks/cluster_rules.h"
#include "loop/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TICK_MS = 1000,
    FILLS_MAX = 10,         /* tasks whose facts are copied in one turn */
    FINAL_TRIES_MAX = 10,   /* of the sweep after a job has left the state */
    ROOTS_MS = 30 * 1000,   /* how long later passes may use the roots of one pass */
    IN_USE_MS = 300 * 1000, /* before discards are tried again whose files a checkpoint uses */
    WAIT_MS = 10 * 1000,    /* before discards are tried again that could not be finished */
};

/* ---------------------------------------------------------------------------- a task's end */

static void outcome_fill(const struct hf_collector *c, const struct hf_collect_task *task,
                         struct hf_outcome *o)
{
    *o = (struct hf_outcome){
        .what = task->what,
        .status = task->status,
        .at_ms = c->service->ops->wall_ms(c->service),
        .took_ms = task->marks_ms + hf_clock_now_ms() - c->run->started_at,
        .struck = task->status == HF_OK && task->result.waiting == 0 ? task->discard_count : 0,
        .result = task->result,
    };
    if (task->status != HF_OK)
        hf_text_copy(o->text, sizeof o->text, task->err.text);
}

static uint64_t struck_by(const struct hf_collect_task *task)
{
    return task->result.waiting == 0 ? task->discard_count : 0;
}

/* One line for each task; a task that had nothing to do is logged at level debug. */
static void task_log(const struct hf_collector *c, const struct hf_collect_task *task)
{
    bool quiet = task->status == HF_OK && task->result.files == 0 && task->discard_count == 0;

    hf_log(task->status != HF_OK && task->status != HF_CANCELED ? HF_LOG_WARN
           : quiet                                              ? HF_LOG_DEBUG
                                                                : HF_LOG_INFO,
           "gc.done",
           "what=%s cluster=%s job=%s status=%s to_go=%" PRIu64 " files=%" PRIu64 " bytes=%" PRIu64
           " discards=%zu waiting=%" PRIu64 " took_ms=%" PRIu64 " plan=%s shared_with=%s error=%s",
           hf_collector_what_name(task->what), hf_cluster_label(task->cluster).text, task->id,
           hf_status_name(task->status), task->result.to_go, task->result.files, task->result.bytes,
           task->discard_count, task->result.waiting,
           task->marks_ms + hf_clock_now_ms() - c->run->started_at,
           task->result.plan_id[0] != '\0' ? task->result.plan_id : "-",
           task->shared_with[0] != '\0' ? hf_log_quote(task->shared_with).text : "-",
           hf_log_quote(task->status != HF_OK ? task->err.text : "").text);
}

/* Clusters on door.listen do not say where their checkpoints are: a task has found out. */
static void folder_learn(struct hf_watched *w, const char *root)
{
    char folder[HF_GC_FILES_PATH_MAX];

    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(root, '/') - root), root);
    w->folder = hf_collect_folder(folder);
    w->tasks[HF_OF_SWEEPS].storage = hf_task_storage(folder);
    w->requests = hf_collect_requests(folder, 0);
}

/* Sets when the job's next discards or sweep are due, and keeps the outcome for the routes. A
 * job may have more discards than one task takes: then the next block follows at once. A
 * sweep that a person asked for and that failed does not put off the regular one. */
static void watched_reschedule(struct hf_collector *c, struct hf_watched *w,
                               const struct hf_collect_task *task)
{
    size_t kind = task->what != HF_COLLECT_DISCARDS;
    uint64_t now = hf_clock_now_ms();
    bool failed = task->status != HF_OK;

    if (task->is_on_door && task->root != NULL)
        folder_learn(w, task->root);
    w->is_prompt = w->is_prompt && (kind == 0 || task->is_asked);
    uint64_t again = failed ? now + hf_task_fail(&w->tasks[kind]) : now;
    if (!failed)
        w->tasks[kind].failures = 0;
    bool idle = kind == 0 && !failed && task->discards_given == 0;
    if (idle)
        w->discards_due = false; /* until the next look finds more */
    if (kind == 0)
        w->tasks[HF_OF_DISCARDS].due_at =
            failed                                                            ? again
            : !idle && (task->result.waiting > 0 || task->discard_count == 0) ? now + WAIT_MS
                                                                              : now;
    else if (w->final_directory != NULL ? task->is_final && !task->is_asked
                                        : !task->is_asked || !failed)
        w->tasks[HF_OF_SWEEPS].due_at = failed ? again : now + c->config->gc_interval;
    if (task->is_final && !task->is_asked && w->final_directory != NULL)
        w->is_swept = !failed || w->tasks[kind].failures >= FINAL_TRIES_MAX;
    if (task->discards_given > 0 && (failed || struck_by(task) < task->discards_given) &&
        !HF_MUTANT(gc_discard_blocks_later_ones))
        w->discards_from = task->given[task->discards_given - 1].id + 1;
    else if (kind == 0)
        w->discards_from = task->discards_from;
    if (task->discards_given > 0 && !failed &&
        (task->in_use_count > 0 || task->given[0].id < w->in_use_below))
        w->in_use_below = task->in_use_below;
    if (task->in_use_count > 0 && task->in_use_count >= task->discards_given && !failed)
        w->tasks[HF_OF_DISCARDS].due_at = now + IN_USE_MS;
    if (idle)
        return;
    if (w->last[kind] == NULL)
        w->last[kind] = hf_calloc(1, sizeof *w->last[kind]);
    if (w->last[kind] != NULL)
        outcome_fill(c, task, w->last[kind]);
}

static void run_end(struct hf_collector *c)
{
    hf_run_end(c->run);
    c->run = NULL;
}

/* The task is over, and has nothing on its way to the state. */
static void task_free(struct hf_collector *c)
{
    hf_collect_task_free(c->task);
    c->task = NULL;
    run_end(c);
}

/* A transaction that failed is no loss: see strike_off. */
static void strike_done(struct hf_internal_txn *strike, enum hf_status status)
{
    struct hf_collector *c = HF_CONTAINER_OF(strike, struct hf_collector, strike);

    if (status == HF_OK)
        c->struck += struck_by(c->task);
    task_free(c);
}

/* Removes the records of deletions whose files are gone, and of borrowers whose folders are
 * gone. When this is not written, the records are found again the next time and struck off
 * then, as nothing is left to delete. */
static void strike_off(struct hf_collector *c)
{
    const struct hf_collect_task *task = c->task;
    struct hf_txn *txn = &c->strike.txn;

    hf_internal_txn_init(&c->strike);
    hf_catalog_discards_collected(c->service->ops->pending(c->service), task->cluster, task->id,
                                  task->discards, struck_by(task), txn);
    for (size_t i = 0; i < task->borrower_count; i++) {
        const struct hf_collect_borrower *borrower = &task->borrowers[i];
        if (borrower->is_gone && borrower->loan[0] != '\0')
            hf_loan_end(c->service->ops->pending(c->service), borrower->loan,
                        borrower->loan_revision, txn);
        else if (borrower->is_gone)
            hf_borrowed_return(task->lender, borrower->job, txn);
    }
    if (txn->op_count > 0) {
        hf_internal_txn_submit(&c->strike, c->service, strike_done);
    } else {
        hf_internal_txn_release(&c->strike);
        task_free(c);
    }
}

static size_t kind_of(enum hf_collect_what what)
{
    return what != HF_COLLECT_DISCARDS;
}

/* The task no longer keeps its job from being picked. */
static void let_go(struct hf_collector *c, const struct hf_collect_task *task)
{
    struct hf_watched *w = hf_collector_find(c, task->cluster, task->id);

    if (w != NULL)
        w->waits[kind_of(task->what)] = false;
}

/* For a task that has no outcome. The request of a user, which it has consumed, is due again. */
static void hand_back(struct hf_collector *c, const struct hf_collect_task *task)
{
    struct hf_watched *w = hf_collector_find(c, task->cluster, task->id);

    let_go(c, task);
    if (w != NULL && task->is_asked && !w->asked) {
        w->asked = true;
        w->asked_what = task->what;
    }
}

/* The end of each task, also of one that never ran. Results of an earlier lead are counted
 * and logged, but change neither table nor state. */
static void task_end(struct hf_collector *c)
{
    const struct hf_collect_task *task = c->task;
    struct hf_watched *w = hf_collector_find(c, task->cluster, task->id);

    let_go(c, task);
    task_log(c, task);
    c->files += task->result.files;
    c->bytes += task->result.bytes;
    c->runs[task->what]++;
    c->failures += task->status != HF_OK && task->status != HF_CANCELED;
    bool ours = hf_run_is_current(c->run);
    if (ours && w != NULL)
        watched_reschedule(c, w, task);
    if (ours)
        strike_off(c);
    else
        task_free(c);
}

/* ---------------------------------------------------------------------------- a marked task */

/* The task's job is due again, and gets new marks. */
static void task_put_off(struct hf_collector *c)
{
    hand_back(c, c->task);
    task_free(c);
}

static void task_fail(struct hf_collect_task *task, const struct hf_error *failure)
{
    task->err = failure != NULL ? *failure : (struct hf_error){HF_NO_MEMORY, "no memory"};
    task->status = task->err.status;
    task->has_plan = task->is_put_off = false;
    task->discard_count = 0;
}

/* Tasks without anything to do, and those that have failed already, end without the task process. */
static void marked_start(struct hf_collector *c, struct hf_collect_task *task)
{
    struct hf_collect_request head = {.ticket = task->ticket};

    STAILQ_REMOVE(&c->ready, task, hf_collect_task, next);
    c->task = task;
    if (task->is_put_off) {
        task_put_off(c);
    } else if (!task->has_plan) {
        if (task->status != HF_OK)
            task->discard_count = 0;
        task_end(c);
    } else {
        HF_WIRE(&c->request, head);
        hf_run_send(c->run, &c->request, 0);
    }
}

static void marked_done(struct hf_collector *c, struct hf_wire *result,
                        const struct hf_error *failure)
{
    struct hf_collect_task *task = c->task;
    struct hf_collect_task *other;
    bool is_known = true;

    if (result != NULL)
        HF_WIRE(result, is_known);
    if (!is_known) { /* the process has been replaced since the pass */
        task_put_off(c);
        return;
    }
    if (result != NULL)
        hf_collect_task_wire(result, task);
    if (result == NULL || !hf_wire_is_good(result))
        task_fail(task, failure);
    if (hf_collect_is_silence(task->status, hf_clock_now_ms() - c->run->started_at) &&
        task->result.files == 0) {
        STAILQ_FOREACH(other, &c->ready, next)
            other->is_put_off |= other->has_plan && other->marked.storage == task->marked.storage;
    }
    task_end(c);
}

/* ---------------------------------------------------------------------------- a pass */

/* When the job's discards or its sweep are due. HF_NEVER: they are not, or are in a pass already. */
static uint64_t due_of(const struct hf_collector *c, const struct hf_watched *w, size_t kind)
{
    if (hf_collector_is_off(c) || w->waits[kind])
        return HF_NEVER;
    if (kind == HF_OF_SWEEPS)
        return hf_collector_sweep_at(c, w);
    return w->discards_due ? w->tasks[kind].due_at : HF_NEVER;
}

/* A person's request takes the place of the urgent task, also with gc.policy: off. Other sweeps wait
 * for the marked tasks, which limits the memory of the marks. Those are due at 0, before all others. */
static uint64_t task_due_at(void *owner, const struct hf_task *task)
{
    const struct hf_collector *c = owner;
    size_t kind;
    const struct hf_watched *w = hf_collector_job_of(task, &kind);

    if (w == NULL)
        return task->due_at;
    if (c->retries_at > uv_now(c->loop))
        return c->retries_at;
    if (w->asked)
        return kind == HF_OF_DISCARDS ? 1 : HF_NEVER;
    return kind == HF_OF_DISCARDS || STAILQ_EMPTY(&c->ready) ? due_of(c, w, kind) : HF_NEVER;
}

/* Adds a job to the pass. Its facts are copied later. False: no memory. */
static bool pass_take(struct hf_collector *c, struct hf_watched *w, enum hf_collect_what what)
{
    struct hf_collect_task *task = hf_collect_task_new();

    if (task == NULL)
        return false;
    task->ticket = ++c->tickets;
    task->what = what;
    task->config = c->config;
    task->hides_names = c->service->access != NULL;
    task->discards_from = w->discards_from;
    task->is_final = w->final_directory != NULL && what != HF_COLLECT_DISCARDS;
    if (task->is_final && !hf_collect_task_root(task, HF_BYTES_OF_STRING(w->final_directory))) {
        hf_collect_task_free(task);
        return false;
    }
    task->is_asked = w->asked;
    task->is_on_door = w->is_on_door && what != HF_COLLECT_DISCARDS;
    task->marked = (struct hf_task){.storage = w->tasks[kind_of(what)].storage,
                                    .team = w->tasks[kind_of(what)].team,
                                    .is_urgent = w->asked || what == HF_COLLECT_DISCARDS};
    snprintf(task->cluster, sizeof task->cluster, "%s", w->cluster);
    snprintf(task->id, sizeof task->id, "%s", w->id);
    STAILQ_INSERT_TAIL(&c->pass.tasks, task, next);
    c->pass.count++;
    w->waits[kind_of(what)] = true;
    return true;
}

/* Adds the other jobs of the directory for which the same is due, or a sweep before long: the
 * checkpoints of all of them are read anyway. From then on they are due together. */
static void pass_gather(struct hf_collector *c, const struct hf_watched *w,
                        enum hf_collect_what what, uint64_t now)
{
    uint64_t ahead = what == HF_COLLECT_DISCARDS ? 0 : c->config->gc_interval / 2;

    for (size_t i = 0; i < c->count && c->pass.count < HF_COLLECT_PASS_MAX; i++) {
        struct hf_watched *other = c->jobs[i];
        if (other != w && other->folder == w->folder && !other->asked &&
            due_of(c, other, kind_of(what)) <=
                (other->final_directory != NULL ? now : now + ahead) &&
            !pass_take(c, other, what))
            return;
    }
}

/* The pass is over, and its tasks wait for their turn; or it was given up. */
static void pass_end(struct hf_collector *c, bool is_good)
{
    const uint64_t took_ms = hf_clock_now_ms() - c->run->started_at;
    struct hf_collect_task *task;

    STAILQ_FOREACH(task, &c->pass.tasks, next) {
        task->marks_ms = took_ms / c->pass.count;
        if (is_good)
            hf_task_add(c->queue, &task->marked);
        else
            hand_back(c, task);
    }
    if (is_good)
        STAILQ_CONCAT(&c->ready, &c->pass.tasks);
    else
        c->roots_since = 0;
    hf_collect_tasks_free(&c->pass.tasks);
    hf_wire_release(&c->request);
    c->pass.count = 0;
    c->filling = NULL;
    run_end(c);
}

static void pass_done(struct hf_collector *c, struct hf_wire *result,
                      const struct hf_error *failure)
{
    struct hf_collect_task *task;

    STAILQ_FOREACH(task, &c->pass.tasks, next) {
        if (result != NULL)
            hf_collect_task_wire(result, task);
        if (result == NULL || !hf_wire_is_good(result))
            task_fail(task, failure);
    }
    pass_end(c, hf_run_is_current(c->run));
}

/* A cluster that has moved between Holdfast and door.listen may run at both by mistake. */
static void heed_move(struct hf_collector *c, struct hf_collect_task *task)
{
    const struct hf_watched *w = hf_collector_find(c, task->cluster, task->id);

    if (task->what != HF_COLLECT_DISCARDS && w != NULL && hf_collector_met_on_door(c, w))
        task->status = hf_error_set(&task->err, HF_CONFLICT,
                                    "this job has a leading JobManager that uses the plugin, and "
                                    "also exists on the ZooKeeper-compatible endpoint "
                                    "(door.listen): its directory is not swept while both exist");
}

/* Copies the facts of a task from the durable state. */
static void task_fill(struct hf_collector *c, struct hf_collect_task *task)
{
    struct hf_keyspace ks = c->service->ops->confirmed(c->service, NULL);

    bool filled = task->is_on_door
                      ? hf_collect_zookeeper_task_fill(task, ks)
                      : hf_collect_task_fill(task, ks, c->service->ops->wall_ms(c->service));
    if (!task->is_on_door && task->status == HF_OK)
        heed_move(c, task);
    if (!filled)
        task->status = hf_error_set(&task->err, HF_NO_MEMORY, "no memory");
    else if (task->status == HF_OK && (task->root != NULL || task->is_on_door) &&
             hf_state_dir(c->config->gc_state_dir)[0] == '\0')
        task->status = hf_error_set(&task->err, HF_UNAVAILABLE,
                                    "cannot create a temporary directory; check gc.state-dir");
    hf_collect_task_wire(&c->request, task);
    hf_cluster_rules_write(&c->request, c->service, task->cluster,
                           task == STAILQ_FIRST(&c->pass.tasks));
}

static void pass_give_up(struct hf_collector *c)
{
    c->retries_at = hf_clock_now_ms() + TICK_MS;
    pass_end(c, false);
}

/* HF_OK: the durable state is of this moment, and this replica leads. The facts of many tasks
 * are copied in several turns of the loop, which has others to serve. */
static void barrier_done(struct hf_internal_txn *barrier, enum hf_status status)
{
    struct hf_collector *c = HF_CONTAINER_OF(barrier, struct hf_collector, barrier);

    if (status != HF_OK || !hf_run_is_current(c->run)) {
        pass_give_up(c);
        return;
    }
    for (int i = 0; i < FILLS_MAX && c->filling != NULL; i++) {
        task_fill(c, c->filling);
        c->filling = STAILQ_NEXT(c->filling, next);
    }
    if (c->filling != NULL) {
        hf_internal_barrier(&c->barrier, c->service, barrier_done);
        return;
    }
    hf_run_send(c->run, &c->request, 0);
}

/* Begins a pass for this job, and for others beside it. */
static void pass_start(struct hf_collector *c, struct hf_watched *w, enum hf_collect_what what)
{
    const uint64_t now = c->run->started_at;
    struct hf_collect_request head = {.keeps_marks = !STAILQ_EMPTY(&c->ready)};

    if (!pass_take(c, w, what)) {
        pass_give_up(c);
        return;
    }
    if (!w->asked && w->folder != 0)
        pass_gather(c, w, what, now);
    /* Sweeps that are due together share one load, which began after they became due. */
    head.reuses_roots = what != HF_COLLECT_DISCARDS && !w->asked &&
                        w->tasks[HF_OF_SWEEPS].due_at < c->roots_since &&
                        now - c->roots_since < ROOTS_MS;
    if (!head.reuses_roots)
        c->roots_since = now;
    snprintf(head.state_dir, sizeof head.state_dir, "%s", hf_state_dir(c->config->gc_state_dir));
    HF_WIRE(&c->request, head);
    w->asked = false;
    c->filling = STAILQ_FIRST(&c->pass.tasks);
    hf_internal_barrier(&c->barrier, c->service, barrier_done);
}

/* ---------------------------------------------------------------------------- the queue */

static void run_start(struct hf_run *run)
{
    struct hf_collector *c = run->owner;
    size_t kind;
    struct hf_watched *w = hf_collector_job_of(run->task, &kind);

    c->run = run;
    if (w == NULL)
        marked_start(c, HF_CONTAINER_OF(run->task, struct hf_collect_task, marked));
    else if (w->asked || kind == HF_OF_DISCARDS)
        pass_start(c, w, w->asked ? w->asked_what : HF_COLLECT_DISCARDS);
    else
        pass_start(c, w,
                   strcmp(c->config->gc_policy, "clean") == 0 ? HF_COLLECT_SWEEP : HF_COLLECT_PLAN);
}

static void run_done(struct hf_run *run, struct hf_wire *result, const struct hf_error *failure)
{
    struct hf_collector *c = run->owner;

    if (c->task != NULL)
        marked_done(c, result, failure);
    else
        pass_done(c, result, failure);
}

static bool looking_step(struct hf_slices *slices)
{
    struct hf_collector *c = HF_CONTAINER_OF(slices, struct hf_collector, looking);

    if (hf_collector_look_on(c))
        return true;
    hf_collector_note_time(c);
    hf_queue_kick(c->queue);
    return false;
}

static void collector_tick(void *owner)
{
    struct hf_collector *c = owner;

    c->looks = 0;
    c->steps = 0;
    hf_slices_start(&c->looking, c->loop);
    hf_root_pages_expire(&c->pages, false);
}

static void collector_lost_lead(void *owner)
{
    struct hf_collector *c = owner;

    c->roots_since = 0;
    hf_slices_stop(&c->looking);
    hf_root_pages_expire(&c->pages, true);
    hf_collector_forget_all(c);
}

static void collector_free(void *owner)
{
    struct hf_collector *c = owner;

    hf_root_pages_expire(&c->pages, true);
    hf_free(c->jobs);
    hf_free(c);
}

struct hf_collector *hf_collector_new(uv_loop_t *loop, struct hf_runner *runner,
                                      struct hf_service *service, struct hf_root_lister *lister)
{
    static const struct hf_queue_ops ops = {.start = run_start,
                                            .done = run_done,
                                            .due_at = task_due_at,
                                            .tick = collector_tick,
                                            .tick_ms = TICK_MS,
                                            .lost_lead = collector_lost_lead,
                                            .free = collector_free};
    struct hf_collector *c = hf_calloc(1, sizeof *c);

    if (c == NULL)
        return NULL;
    c->config = service->config;
    c->service = service;
    c->loop = loop;
    c->queue = hf_queue_new(runner, &hf_collect_kind, &ops, c);
    c->pages = (struct hf_root_pages){.service = service, .lister = lister};
    c->round = 1;
    c->looking.step = looking_step;
    c->request = hf_wire_writer();
    STAILQ_INIT(&c->ready);
    STAILQ_INIT(&c->pass.tasks);
    return c;
}

struct hf_queue *hf_collector_queue(const struct hf_collector *c)
{
    return c->queue;
}

/* ---------------------------------------------------------------------------- asked by a person */

void hf_collector_roots(struct hf_collector *c, struct hf_roots_query *query)
{
    hf_root_pages_get(&c->pages, query);
}

enum hf_status hf_collector_ask(struct hf_collector *c, const char *cluster_path, const char *job,
                                bool run, struct hf_error *err)
{
    struct hf_watched *w = hf_collector_find(c, cluster_path, job);

    if (run && strcmp(c->config->gc_policy, "clean") != 0)
        return hf_error_set(err, HF_CONFLICT,
                            "gc.policy is '%s', so the daemon does not sweep; request a plan, or "
                            "use `holdfast gc run`",
                            c->config->gc_policy);
    if (w == NULL)
        return hf_error_set(err, HF_NOT_FOUND,
                            "job %s is not tracked by garbage collection (yet): retry in a moment",
                            job);
    w->asked = true;
    w->asked_what = run ? HF_COLLECT_SWEEP : HF_COLLECT_PLAN;
    hf_queue_kick(c->queue);
    return HF_OK;
}
