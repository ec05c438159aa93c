#include "daemon/gc/collect_process.h"

#include "base/memory.h"
#include "daemon/gc/collect_pass.h"
#include "daemon/gc/root_loader.h"
#include "daemon/tasks/cluster_rules.h"
#include "maintenance/executor/original_times.h"
#include "maintenance/storage/files_object.h"

#include <string.h>

/* The kind has one slot. */
static struct hf_collect_shared shared;
static struct hf_collect_tasks marked = STAILQ_HEAD_INITIALIZER(marked);
/* hf_confinement.owners of all tasks. It arrives with the first task of each pass. */
static struct hf_bytes owners;

static bool owners_take(struct hf_bytes taken)
{
    taken.data = hf_memdup(taken.data, taken.size);
    if (taken.data == NULL)
        return false;
    hf_free((void *)(uintptr_t)owners.data);
    owners = taken;
    struct hf_collect_task *task;
    STAILQ_FOREACH(task, &marked, next)
        task->confinement.owners = owners;
    return true;
}

static void task_read(struct hf_wire *request, struct hf_collect_pass *pass)
{
    struct hf_collect_task *task = hf_collect_task_new();

    if (task == NULL) {
        hf_wire_fail(request);
        return;
    }
    STAILQ_INSERT_TAIL(&pass->tasks, task, next);
    pass->count++;
    task->config = shared.slot->config;
    task->shared = &shared;
    hf_collect_task_wire(request, task);
    task->confinement = hf_cluster_rules_read(request);
    struct hf_bytes *directories = &task->confinement.directories;
    directories->data = hf_memdup(directories->data, directories->size);
    if (directories->data == NULL || (pass->count == 1 && !owners_take(task->confinement.owners)))
        hf_wire_fail(request);
    task->confinement.owners = owners;
}

static void pass_run(const struct hf_collect_request *head, struct hf_wire *request,
                     struct hf_wire *result)
{
    struct hf_collect_pass pass = {.reuses_roots = head->reuses_roots,
                                   .tasks = STAILQ_HEAD_INITIALIZER(pass.tasks)};

    if (!head->keeps_marks)
        hf_collect_tasks_free(&marked);
    memcpy(shared.state_dir, head->state_dir, sizeof shared.state_dir);
    hf_original_times_use_state_dir(shared.state_dir);
    while (hf_wire_has_more(request))
        task_read(request, &pass);
    if (hf_wire_is_good(request) && pass.count > 0)
        hf_collect_pass_mark(&pass);
    else
        hf_wire_fail(result);
    for (struct hf_collect_task *task; (task = STAILQ_FIRST(&pass.tasks)) != NULL;) {
        STAILQ_REMOVE_HEAD(&pass.tasks, next);
        task->has_plan = task->plan != NULL;
        hf_collect_task_wire(result, task);
        if (task->has_plan)
            STAILQ_INSERT_TAIL(&marked, task, next);
        else
            hf_collect_task_free(task);
    }
}

static void task_run(uint64_t ticket, struct hf_wire *result)
{
    struct hf_collect_task *task = STAILQ_FIRST(&marked);

    while (task != NULL && task->ticket != ticket)
        task = STAILQ_NEXT(task, next);
    bool is_known = task != NULL;
    HF_WIRE(result, is_known);
    if (task == NULL)
        return;
    STAILQ_REMOVE(&marked, task, hf_collect_task, next);
    hf_collect_task_run(task);
    hf_collect_task_wire(result, task);
    hf_collect_task_free(task);
}

static void collect_run(struct hf_slot *slot, struct hf_wire *request, struct hf_wire *result)
{
    struct hf_collect_request head;

    shared.slot = slot;
    shared.loader = hf_root_loader_of(slot);
    shared.storages.config = slot->config;
    if (shared.cache == NULL)
        shared.cache = hf_reference_cache_new();
    if (shared.stored == NULL)
        shared.stored = hf_stored_roots_new(
            &(struct hf_stored_options){.storages = &shared.storages,
                                        .cache = shared.cache,
                                        .go_on = hf_slot_goes_on,
                                        .arg = slot,
                                        .registrations = hf_registrations_of(slot),
                                        .is_shared = true});
    HF_WIRE(request, head);
    if (!hf_wire_is_good(request) || shared.cache == NULL || shared.stored == NULL)
        return;
    if (head.ticket != 0)
        task_run(head.ticket, result);
    else
        pass_run(&head, request, result);
}

static void collect_release(struct hf_slot *slot)
{
    (void)slot;
    hf_collect_tasks_free(&marked);
    if (shared.bucket != NULL)
        hf_files_object_close(shared.bucket);
    hf_files_by_uri_release(&shared.storages);
    hf_root_index_free(shared.roots);
    hf_stored_roots_free(shared.stored);
    hf_reference_cache_free(shared.cache);
    hf_free((void *)(uintptr_t)owners.data);
    owners = (struct hf_bytes){0};
}

const struct hf_task_kind hf_collect_kind = {.name = "gc",
                                             .slots = 1,
                                             .slots_per_storage = 1,
                                             .retry_ms = 5 * 1000,
                                             .retry_max_ms = 600 * 1000,
                                             .uses_state_dirs = true,
                                             .run = collect_run,
                                             .release = collect_release};
