/* How work goes through this file:
 *
 *   tick_cb        once a second: notes for some hundred jobs what is due (collector_jobs.c)
 *   picking_step   picks the next job that has something due, and starts a pass; or runs the next
 *                  task that is marked
 *   pass_start     takes other jobs of the same folder along, and submits a barrier
 *   barrier_done   the state is durable and this replica leads: copies the facts of each job, and
 *                  gives the pass to the worker, which makes the marks (daemon/gc/collect_pass.c)
 *   pass_done      the tasks are marked, and wait in `ready`
 *   run_ready      gives one of them to the worker, which judges and deletes
 *                  (daemon/gc/collect_task.c)
 *   task_end       logs and counts, sets the job's next times, strikes finished deletions off the
 *                  state, and kicks again
 *
 * What must hold: files are deleted only by a state that was durable at a moment when this
 * replica led, so that a deposed leader never deletes what its successor retains. One pass or one
 * task at a time is under way, a task until its last transaction is back.
 */
#include "daemon/gc/collector_parts.h"

#include "maintenance/storage/files_object.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "daemon/gc/collect_zookeeper.h"
#include "daemon/gc/collect_facts.h"
#include "daemon/gc/collect_folder.h"
#include "loop/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TICK_MS = 1000,
    PICKS_MAX = 500,         /* jobs that one step checks */
    FILLS_MAX = 10,          /* tasks whose facts are copied in one turn */
    PAUSE_MIN_MS = 5 * 1000, /* after the first failure; doubled by each */
    PAUSE_MAX_MS = 600 * 1000,
    FINAL_TRIES_MAX = 10,   /* of the sweep after a job has left the state */
    ROOTS_MS = 30 * 1000,   /* how long later passes may use the roots of one pass */
    IN_USE_MS = 300 * 1000, /* before discards are tried again whose files a checkpoint uses */
    WAIT_MS = 10 * 1000,    /* before discards are tried again that could not be finished */
};

static void collector_kick(struct hf_collector *c);

/* ---------------------------------------------------------------------------- a task's end */

static void outcome_fill(const struct hf_collector *c, const struct hf_collect_task *task,
                         struct hf_outcome *o)
{
    *o = (struct hf_outcome){
        .what = task->what,
        .status = task->status,
        .at_ms = c->service->ops->wall_ms(c->service),
        .took_ms = task->marks_ms + hf_clock_now_ms() - c->busy_since,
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

/* 5 s, 10 s, 20 s and so on, 10 min at most. */
static uint64_t pause_of(unsigned failures)
{
    uint64_t pause = PAUSE_MIN_MS;

    for (unsigned i = 1; i < failures && pause < PAUSE_MAX_MS; i++)
        pause *= 2;
    return pause < PAUSE_MAX_MS ? pause : PAUSE_MAX_MS;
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
           task->marks_ms + hf_clock_now_ms() - c->busy_since,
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
    w->failures[kind] = failed ? w->failures[kind] + 1 : 0;
    uint64_t again = now + pause_of(w->failures[kind]);
    bool idle = kind == 0 && !failed && task->discards_given == 0;
    if (idle)
        w->discards_due = false; /* until the next look finds more */
    if (kind == 0)
        w->discards_at = failed ? again
                         : !idle && (task->result.waiting > 0 || task->discard_count == 0)
                             ? now + WAIT_MS
                             : now;
    else if (w->final_directory != NULL ? task->is_final && !task->is_asked
                                        : !task->is_asked || !failed)
        w->sweep_at = failed ? again : now + c->config->gc_interval;
    if (task->is_final && !task->is_asked && w->final_directory != NULL)
        w->is_swept = !failed || w->failures[kind] >= FINAL_TRIES_MAX;
    if (task->discards_given > 0 && (failed || struck_by(task) < task->discards_given) &&
        !HF_MUTANT(gc_discard_blocks_later_ones))
        w->discards_from = task->given[task->discards_given - 1].id + 1;
    else if (kind == 0)
        w->discards_from = task->discards_from;
    if (task->discards_given > 0 && !failed &&
        (task->in_use_count > 0 || task->given[0].id < w->in_use_below))
        w->in_use_below = task->in_use_below;
    if (task->in_use_count > 0 && task->in_use_count >= task->discards_given && !failed)
        w->discards_at = now + IN_USE_MS;
    if (idle)
        return;
    if (w->last[kind] == NULL)
        w->last[kind] = hf_calloc(1, sizeof *w->last[kind]);
    if (w->last[kind] != NULL)
        outcome_fill(c, task, w->last[kind]);
}

/* The task is over, and has nothing on its way to the state. */
static void task_free(struct hf_collector *c)
{
    hf_collect_task_free(c->task);
    c->task = NULL;
    if (!c->closing)
        collector_kick(c);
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
    bool ours = c->leads && c->busy_reign == c->reign && !c->closing;
    if (ours && w != NULL)
        watched_reschedule(c, w, task);
    if (ours)
        strike_off(c);
    else
        task_free(c);
}

static void task_done(struct hf_job *job)
{
    const struct hf_collect_task *task = HF_CONTAINER_OF(job, struct hf_collect_task, job);

    task_end(HF_CONTAINER_OF(task->shared, struct hf_collector, shared));
}

/* ---------------------------------------------------------------------------- work that is due */

/* Whether discards (kind 0) or a sweep (1) of the job are due, and not waiting already. */
static bool is_due(const struct hf_collector *c, const struct hf_watched *w, size_t kind,
                   uint64_t now)
{
    if (hf_collector_is_off(c) || w->waits[kind])
        return false;
    return kind == 0 ? w->discards_due && w->discards_at <= now
                     : hf_collector_sweep_at(c, w) <= now;
}

/* What to do for this job; false: nothing is due. A person's request comes first, also with
 * gc.policy: off. Discards come before sweeps, since they were ordered; so they also go before
 * sweeps that are marked already. */
static bool watched_pick(const struct hf_collector *c, const struct hf_watched *w, uint64_t now,
                         enum hf_collect_what *out)
{
    if (w->asked) {
        *out = w->asked_what;
        return true;
    }
    *out = HF_COLLECT_DISCARDS;
    if (is_due(c, w, 0, now))
        return true;
    *out = strcmp(c->config->gc_policy, "clean") == 0 ? HF_COLLECT_SWEEP : HF_COLLECT_PLAN;
    return STAILQ_EMPTY(&c->ready) && is_due(c, w, 1, now);
}

/* Adds a job to the pass. Its facts are copied later. False: no memory. */
static bool pass_take(struct hf_collector *c, struct hf_watched *w, enum hf_collect_what what)
{
    struct hf_collect_task *task = hf_collect_task_new();

    if (task == NULL)
        return false;
    task->what = what;
    task->config = c->config;
    task->shared = &c->shared;
    task->hides_names = c->service->access != NULL;
    task->discards_from = w->discards_from;
    task->is_final = w->final_directory != NULL && what != HF_COLLECT_DISCARDS;
    if (task->is_final && !hf_collect_task_root(task, HF_BYTES_OF_STRING(w->final_directory))) {
        hf_collect_task_free(task);
        return false;
    }
    task->is_asked = w->asked;
    task->is_on_door = w->is_on_door && what != HF_COLLECT_DISCARDS;
    snprintf(task->cluster, sizeof task->cluster, "%s", w->cluster);
    snprintf(task->id, sizeof task->id, "%s", w->id);
    STAILQ_INSERT_TAIL(&c->pass->tasks, task, next);
    c->pass->count++;
    w->waits[kind_of(what)] = true;
    return true;
}

/* Adds the other jobs of the folder for which the same is due, or a sweep before long: the
 * checkpoints of all of them are read anyway. From then on they are due together. */
static void pass_gather(struct hf_collector *c, const struct hf_watched *w,
                        enum hf_collect_what what, uint64_t now)
{
    uint64_t ahead = what == HF_COLLECT_DISCARDS ? 0 : c->config->gc_interval / 2;

    for (size_t i = 0; i < c->count && c->pass->count < HF_COLLECT_PASS_MAX; i++) {
        struct hf_watched *other = c->jobs[i];
        if (other != w && other->folder == w->folder && !other->asked &&
            is_due(c, other, kind_of(what), other->final_directory != NULL ? now : now + ahead) &&
            !pass_take(c, other, what))
            return;
    }
}

/* The pass is over, and its tasks wait for their turn; or it was given up. */
static void pass_end(struct hf_collector *c, bool is_good)
{
    struct hf_collect_pass *pass = c->pass;
    struct hf_collect_task *task;

    c->pass = NULL;
    c->filling = NULL;
    if (!is_good)
        c->roots_since = 0;
    uint64_t now = hf_clock_now_ms();
    STAILQ_FOREACH(task, &pass->tasks, next)
        task->marks_ms = (now - c->busy_since) / pass->count;
    if (is_good) { /* before those that are ready already */
        STAILQ_CONCAT(&pass->tasks, &c->ready);
        STAILQ_CONCAT(&c->ready, &pass->tasks);
    }
    STAILQ_FOREACH(task, &pass->tasks, next)
        let_go(c, task);
    hf_collect_tasks_free(&pass->tasks);
    hf_free(pass);
}

static void pass_done(struct hf_job *job)
{
    struct hf_collect_pass *pass = HF_CONTAINER_OF(job, struct hf_collect_pass, job);
    struct hf_collector *c =
        HF_CONTAINER_OF(STAILQ_FIRST(&pass->tasks)->shared, struct hf_collector, shared);

    pass_end(c, c->leads && c->busy_reign == c->reign && !c->closing);
    if (!c->closing)
        collector_kick(c);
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

    task->state = hf_keyspace_ref(ks);
    bool filled = task->is_on_door
                      ? hf_collect_zookeeper_task_fill(task, ks)
                      : hf_collect_task_fill(task, ks, c->service->ops->wall_ms(c->service));
    if (!task->is_on_door && task->status == HF_OK)
        heed_move(c, task);
    if (!filled)
        task->status = hf_error_set(&task->err, HF_NO_MEMORY, "no memory");
    else if (task->status == HF_OK && (task->root != NULL || task->is_on_door) &&
             !hf_state_dir_make(&c->state_dir, c->config->gc_state_dir, "gc"))
        task->status = hf_error_set(&task->err, HF_UNAVAILABLE,
                                    "cannot create a temporary directory; check gc.state-dir");
    task->state_dir = c->state_dir.path;
}

/* HF_OK: the durable state is of this moment, and this replica leads. The facts of many tasks
 * are copied in several turns of the loop, which has others to serve. */
static void barrier_done(struct hf_internal_txn *barrier, enum hf_status status)
{
    struct hf_collector *c = HF_CONTAINER_OF(barrier, struct hf_collector, barrier);

    if (status != HF_OK || !c->leads || c->busy_reign != c->reign || c->closing) {
        pass_end(c, false); /* tried again with the next tick */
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
    c->pass->job.done = pass_done;
    hf_worker_submit(c->worker, &c->pass->job);
}

/* Begins a pass for this job, and for others beside it. */
static void pass_start(struct hf_collector *c, struct hf_watched *w, enum hf_collect_what what,
                       uint64_t now)
{
    c->pass = hf_malloc(sizeof *c->pass);
    if (c->pass == NULL)
        return; /* tried again with the next tick */
    hf_collect_pass_init(c->pass);
    if (!pass_take(c, w, what)) {
        pass_end(c, false);
        return;
    }
    if (!w->asked && w->folder != 0)
        pass_gather(c, w, what, now);
    /* Sweeps that are due together share one load, which began after they became due. */
    c->pass->reuses_roots = what != HF_COLLECT_DISCARDS && !w->asked &&
                            w->sweep_at < c->roots_since && now - c->roots_since < ROOTS_MS;
    if (!c->pass->reuses_roots)
        c->roots_since = now;
    w->asked = false;
    c->busy_since = now;
    c->busy_reign = c->reign;
    c->filling = STAILQ_FIRST(&c->pass->tasks);
    hf_internal_barrier(&c->barrier, c->service, barrier_done);
}

/* The next task that is marked. Those without anything to do, and those that have failed
 * already, end here without the worker. */
static void run_ready(struct hf_collector *c)
{
    struct hf_collect_task *task = STAILQ_FIRST(&c->ready);

    STAILQ_REMOVE_HEAD(&c->ready, next);
    c->task = task;
    c->busy_since = hf_clock_now_ms();
    if (task->is_put_off) {
        let_go(c, task);
        task_free(c);
        return;
    }
    if (task->plan == NULL) {
        if (task->status != HF_OK)
            task->discard_count = 0;
        task_end(c);
        return;
    }
    task->job.done = task_done;
    hf_worker_submit(c->worker, &task->job);
}

static bool looking_step(struct hf_slices *slices)
{
    struct hf_collector *c = HF_CONTAINER_OF(slices, struct hf_collector, looking);

    if (hf_collector_look_on(c))
        return true;
    hf_collector_note_time(c);
    collector_kick(c);
    return false;
}

static void tick_cb(uv_timer_t *timer)
{
    struct hf_collector *c = timer->data;

    c->looks = 0;
    c->steps = 0;
    hf_slices_start(&c->looking, timer->loop);
    hf_root_pages_expire(&c->pages, false);
}

/* Looks for the next job with something due, and otherwise runs a task that is marked. */
static bool picking_step(struct hf_slices *slices)
{
    struct hf_collector *c = HF_CONTAINER_OF(slices, struct hf_collector, picking);
    uint64_t now = hf_clock_now_ms();
    enum hf_collect_what what;

    if (c->paused != NULL && !hf_collector_is_busy(c)) {
        void (*paused)(void *arg) = c->paused;
        c->paused = NULL;
        paused(c->paused_arg);
    }
    for (int i = 0; c->leads && !c->is_paused && !hf_collector_is_busy(c); i++) {
        if (c->unpicked == 0 || c->count == 0) {
            if (!STAILQ_EMPTY(&c->ready))
                run_ready(c);
            break;
        }
        if (i == PICKS_MAX)
            return true;
        c->unpicked--;
        c->next = c->next + 1 < c->count ? c->next + 1 : 0;
        if (watched_pick(c, c->jobs[c->next], now, &what))
            pass_start(c, c->jobs[c->next], what, now);
    }
    return false;
}

/* Has picking_step run soon, over all jobs unless it is in the middle of them. */
static void collector_kick(struct hf_collector *c)
{
    if (!c->leads || hf_collector_is_busy(c))
        return;
    if (!c->picking.is_queued)
        c->unpicked = c->count;
    hf_slices_start(&c->picking, c->timer.loop);
}

/* ---------------------------------------------------------------------------- life */

static void collector_free(void *arg)
{
    struct hf_collector *c = arg;

    if (c->lister != NULL)
        hf_root_lister_close(c->lister);
    hf_root_index_free(c->shared.roots);
    hf_gc_recall_free(c->shared.recall);
    hf_reference_cache_free(c->shared.cache);
    hf_free(c->jobs);
    hf_closed_free(c, c->closed);
}

struct hf_collector *hf_collector_new(uv_loop_t *loop, const struct hf_config *config,
                                      struct hf_service *service, struct hf_external_roots external)
{
    struct hf_collector *c = hf_calloc(1, sizeof *c);

    if (c == NULL)
        return NULL;
    c->config = config;
    c->service = service;
    c->round = 1;
    c->looking.step = looking_step;
    c->picking.step = picking_step;
    STAILQ_INIT(&c->ready);
    c->shared = (struct hf_collect_shared){.loader = &c->loader.roots,
                                           .storages.config = config,
                                           .cache = hf_reference_cache_new(),
                                           .recall = hf_gc_recall_new()};
    if (c->shared.cache != NULL && c->shared.recall != NULL)
        c->lister = hf_root_lister_new(loop, service);
    c->pages = (struct hf_root_pages){.service = service, .lister = c->lister};
    if (c->lister == NULL || !hf_root_loader_init(&c->loader, loop, service, c->lister, external)) {
        collector_free(c);
        return NULL;
    }
    c->worker = hf_worker_new_background(loop, 1);
    if (c->worker == NULL) {
        hf_root_loader_close(&c->loader, collector_free, c);
        return NULL;
    }
    uv_timer_init(loop, &c->timer);
    c->timer.data = c;
    return c;
}

void hf_collector_lead(struct hf_collector *c)
{
    c->leads = true;
    c->reign++;
    uv_timer_start(&c->timer, tick_cb, TICK_MS, TICK_MS);
}

void hf_collector_lost_lead(struct hf_collector *c)
{
    struct hf_collect_task *task;

    c->leads = c->is_paused = false;
    c->paused = NULL;
    c->roots_since = 0;
    uv_timer_stop(&c->timer);
    hf_slices_stop(&c->looking);
    hf_slices_stop(&c->picking);
    if (c->task != NULL)
        atomic_store(&c->task->stop, true);
    if (c->pass != NULL) {
        STAILQ_FOREACH(task, &c->pass->tasks, next)
            atomic_store(&task->stop, true);
    }
    hf_root_lister_cancel(c->lister);
    hf_root_pages_expire(&c->pages, true);
    hf_collector_forget_all(c);
}

void hf_collector_pause(struct hf_collector *c, void (*paused)(void *arg), void *arg)
{
    c->is_paused = true;
    c->paused = paused;
    c->paused_arg = arg;
    collector_kick(c);
}

void hf_collector_resume(struct hf_collector *c)
{
    c->is_paused = false;
    collector_kick(c);
}

static void timer_closed(uv_handle_t *handle)
{
    struct hf_collector *c = handle->data;

    hf_collector_forget_all(c);
    hf_root_loader_close(&c->loader, collector_free, c);
}

/* The last task is back: its bucket and its folder are not in use. */
static void worker_closed(void *arg)
{
    struct hf_collector *c = arg;

    if (c->shared.bucket != NULL)
        hf_files_object_close(c->shared.bucket);
    hf_files_by_uri_release(&c->shared.storages);
    hf_state_dir_close(&c->state_dir);
    uv_close((uv_handle_t *)&c->timer, timer_closed);
}

void hf_collector_close(struct hf_collector *c, void (*closed)(void *arg), void *arg)
{
    if (c == NULL) {
        closed(arg);
        return;
    }
    c->closing = true;
    c->closed = (struct hf_closed){closed, arg};
    hf_collector_lost_lead(c);
    hf_worker_close(c->worker, worker_closed, c);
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
    collector_kick(c);
    return HF_OK;
}
