/* Marking may take minutes, and the last task may run hours later. The marks are still right then,
 * because a file that no checkpoint references is never referenced again. */
#include "daemon/gc/collect_pass.h"

#include "base/memory.h"
#include "daemon/gc/collect_zookeeper.h"
#include "loop/clock.h"

#include <string.h>

/* Whether two jobs' folders lie in one. */
static bool are_beside(const char *a, const char *b)
{
    size_t size_a = (size_t)(strrchr(a, '/') - a);
    size_t size_b = (size_t)(strrchr(b, '/') - b);

    return size_a == size_b && memcmp(a, b, size_a) == 0;
}

static void task_give_up(struct hf_collect_task *task, enum hf_status status,
                         const struct hf_error *err)
{
    hf_gc_plan_free(task->plan);
    task->plan = NULL;
    task->status = status;
    task->err = *err;
}

static void task_put_off(struct hf_collect_task *task)
{
    hf_gc_plan_free(task->plan);
    task->plan = NULL;
    task->is_put_off = true;
}

static void roots_forget(struct hf_collect_shared *shared)
{
    hf_root_index_free(shared->roots);
    shared->roots = NULL;
    hf_stored_roots_forget(shared->stored);
}

/* Fails the task if the roots cannot be loaded. */
static bool roots_load(struct hf_collect_task *task)
{
    struct hf_collect_shared *shared = task->shared;
    struct hf_roots roots = {0};

    if (shared->roots != NULL)
        return true;
    task->status = shared->loader.load(shared->loader.arg, &roots, &task->err);
    if (task->status == HF_OK) {
        hf_stored_roots_explain(shared->stored, &roots);
        shared->services = roots.services;
        shared->roots = hf_root_index_new(&roots);
    }
    if (task->status == HF_OK && shared->roots == NULL)
        task->status = hf_error_set(&task->err, HF_NO_MEMORY, "no memory");
    hf_roots_release(&roots);
    return task->status == HF_OK;
}

/* Replaces *roots by those with the task's job ID. They show the directory of a job in the
 * ZooKeeper tree. */
static bool own_roots_take(struct hf_collect_task *task, struct hf_roots *roots)
{
    hf_roots_release(roots);
    if (!roots_load(task))
        return false;
    hf_root_index_add_job(task->shared->roots, task->id, roots);
    hf_collect_zookeeper_roots_complete(task, roots);
    return task->status == HF_OK;
}

static void mark_with_others(struct hf_collect_task *task, struct hf_roots *roots)
{
    struct hf_collect_shared *shared = task->shared;
    const struct hf_references_options options = {.storages = &shared->storages,
                                                  .cache = shared->cache,
                                                  .go_on = hf_slot_goes_on,
                                                  .arg = shared->slot};

    hf_root_index_add_others(shared->roots, task->id, task->root, &options, roots);
    hf_collect_task_mark(task, roots);
}

/* Flink deletes checkpoints during the pass. If a task misses one of an earlier load, it is marked
 * once more with the current roots. `roots` is the result of own_roots_take. */
static void task_mark(struct hf_collect_task *task, struct hf_roots *roots, bool is_fresh)
{
    mark_with_others(task, roots);
    if (task->status != HF_CONFLICT || task->shared_with[0] != '\0' || is_fresh)
        return;
    roots_forget(task->shared);
    if (own_roots_take(task, roots))
        mark_with_others(task, roots);
}

/* Marks each job's own checkpoints, as far as there is room for the names. A job in
 * another checkpoint directory waits for a pass of its own. */
static void mark_own(struct hf_collect_pass *pass)
{
    const struct hf_collect_task *first = NULL;
    size_t names = 0;
    struct hf_collect_task *task;
    const struct hf_collect_task *failed = NULL;
    const struct hf_collect_task *previous = NULL;
    uint64_t previous_at = 0;
    struct hf_roots roots = {0};

    STAILQ_FOREACH(task, &pass->tasks, next) {
        bool is_fresh = task->shared->roots == NULL;
        if (task->status != HF_OK || (task->root == NULL && !task->is_on_door))
            continue;
        if (failed != NULL) {
            task_give_up(task, failed->status, &failed->err);
            continue;
        }
        if (previous != NULL &&
            hf_collect_is_silence(previous->status, hf_clock_now_ms() - previous_at)) {
            task_put_off(task);
            continue;
        }
        if (!roots_load(task)) {
            failed = task;
            continue;
        }
        previous = task;
        previous_at = hf_clock_now_ms();
        if (!own_roots_take(task, &roots) && task->status == HF_UNAVAILABLE && !is_fresh) {
            roots_forget(task->shared); /* a handle was deleted since */
            own_roots_take(task, &roots);
        }
        if (task->status != HF_OK)
            continue;
        if (first == NULL)
            first = task;
        if (names > HF_COLLECT_NAMES_MAX || !are_beside(first->root, task->root)) {
            task_put_off(task);
            continue;
        }
        task_mark(task, &roots, is_fresh);
        if (task->plan != NULL)
            names += hf_gc_plan_size(task->plan) +
                     (task->found.inside.size + task->found.owned.size) / 32;
    }
    hf_roots_release(&roots);
}

void hf_collect_pass_mark(struct hf_collect_pass *pass)
{
    if (!pass->reuses_roots)
        roots_forget(STAILQ_FIRST(&pass->tasks)->shared);
    mark_own(pass);
}
