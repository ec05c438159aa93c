/* The worker's side of garbage collection for one job, in two steps. hf_collect_task_mark
 * describes the job to maintenance/sweep/target.h (folder, retained checkpoints, other jobs and clusters
 * that use its files, discards) and reads its own checkpoints. Then the jobs beside it are read,
 * for many tasks at once (daemon/gc/collect_pass.c). work() judges the files and carries the plan
 * out.
 *
 * The loop has given all facts with the task; here only the storage is asked. Whenever
 * something cannot be read, nothing is deleted: the task ends with the reason and is tried
 * again later.
 */
#include "daemon/gc/collect_task.h"

#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/files_object.h"
#include "base/memory.h"
#include "base/uri.h"
#include "maintenance/executor/apply.h"
#include "maintenance/executor/history.h"
#include "maintenance/sweep/planning.h"
#include "loop/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* The ids of the daemon's plans end like this, so that it empties only its own trash, and
 * never that of `holdfast gc run`. */
#define PLAN_SUFFIX "-auto"

enum { PINS_MS = 60 * 1000 }; /* age of the marks from which pins are looked for again */

static void task_run(struct hf_job *job);

struct hf_collect_task *hf_collect_task_new(void)
{
    struct hf_collect_task *task = hf_calloc(1, sizeof *task);

    if (task != NULL) {
        task->job.run = task_run;
        hf_gc_found_init(&task->found);
    }
    return task;
}

/* Forgets what the marks have left, so that the task can be marked again. */
static void task_unmark(struct hf_collect_task *task)
{
    hf_gc_plan_free(task->plan);
    task->plan = NULL;
    hf_gc_found_release(&task->found);
    for (size_t i = 0; i < task->borrower_path_count; i++)
        hf_free(task->borrower_paths[i]);
    hf_free(task->borrower_paths);
    task->borrower_paths = NULL;
    task->borrower_path_count = 0;
    hf_free(task->path);
    task->path = NULL;
}

static void places_free(struct hf_collect_places *places)
{
    for (size_t i = 0; i < places->count; i++) {
        hf_free(places->at[i].uri);
        hf_free(places->at[i].cluster);
    }
    hf_free(places->at);
}

void hf_collect_task_free(struct hf_collect_task *task)
{
    if (task == NULL)
        return;
    task_unmark(task);
    places_free(&task->handles);
    places_free(&task->listed);
    places_free(&task->borrowers);
    places_free(&task->others);
    hf_free(task->discards);
    hf_free(task->root);
    hf_free(task);
}

void hf_collect_tasks_free(struct hf_collect_tasks *tasks)
{
    while (!STAILQ_EMPTY(tasks)) {
        struct hf_collect_task *task = STAILQ_FIRST(tasks);
        STAILQ_REMOVE_HEAD(tasks, next);
        hf_collect_task_free(task);
    }
}

struct hf_collect_place *hf_collect_add(struct hf_collect_places *places, const char *cluster,
                                        struct hf_bytes uri, uint64_t id, uint64_t started_ms)
{
    struct hf_collect_place *at = hf_grow(places->at, places->count, sizeof *at);

    if (at == NULL)
        return NULL;
    places->at = at;
    at += places->count;
    *at = (struct hf_collect_place){.uri = hf_strndup(uri.data, uri.size),
                                    .cluster = hf_strdup(cluster),
                                    .id = id,
                                    .started_ms = started_ms};
    if (at->uri == NULL || at->cluster == NULL) {
        hf_free(at->uri);
        hf_free(at->cluster);
        return NULL;
    }
    places->count++;
    return at;
}

bool hf_collect_task_list(struct hf_collect_task *task, const struct hf_checkpoint_info *info)
{
    struct hf_collect_place *place =
        hf_collect_add(&task->listed, "", info->pointer, info->id, info->started_ms);

    if (place != NULL)
        place->quarantined = info->quarantined.size > 0;
    return place != NULL;
}

bool hf_collect_task_discard(struct hf_collect_task *task, uint64_t id)
{
    uint64_t *list = hf_grow(task->discards, task->discard_count, sizeof *list);

    if (list == NULL)
        return false;
    task->discards = list;
    list[task->discard_count++] = id;
    return true;
}

bool hf_collect_task_root(struct hf_collect_task *task, struct hf_bytes root)
{
    hf_free(task->root);
    task->root = hf_strndup(root.data, root.size);
    return task->root != NULL;
}

/* "<root>/chk-<id>", where the last part of the root has to be the job's id. Slashes at the
 * end do not count. */
bool hf_collect_root(struct hf_bytes pointer, const char *job, struct hf_bytes *out_root)
{
    size_t size = pointer.size;
    uint64_t id;

    while (size > 0 && pointer.data[size - 1] == '/')
        size--;
    size_t slash = size;
    while (slash > 0 && pointer.data[slash - 1] != '/')
        slash--;
    struct hf_bytes name = {pointer.data + slash, size - slash};
    if (slash < strlen(job) + 2 || !hf_gc_chk_parse(name, &id))
        return false;
    *out_root = (struct hf_bytes){pointer.data, slash - 1};
    return memcmp(pointer.data + slash - 1 - strlen(job), job, strlen(job)) == 0 &&
           pointer.data[slash - 2 - strlen(job)] == '/';
}

void hf_collect_storage(const char *root, char out[HF_COLLECT_STORAGE_SIZE])
{
    if (hf_uri_is_remote(root))
        (void)hf_uri_storage(root, out, HF_COLLECT_STORAGE_SIZE); /* an invalid one is not opened */
    else
        snprintf(out, HF_COLLECT_STORAGE_SIZE, "file");
}

/* ---------------------------------------------------------------------------- on the worker */

bool hf_collect_task_goes_on(void *arg)
{
    struct hf_collect_task *task = arg;

    return !atomic_load_explicit(&task->stop, memory_order_relaxed);
}

/* Asked before each file that is deleted. */
static bool apply_goes_on(void *arg, const struct hf_gc_done *done)
{
    struct hf_collect_task *task = arg;

    atomic_store_explicit(&task->done, done->files, memory_order_relaxed);
    return hf_collect_task_goes_on(arg);
}

/* Lends the target the bucket that is open, or opens another one. Buckets stay open between
 * tasks, since credentials may have to be fetched from another service. */
static enum hf_status bucket_take(struct hf_collect_task *task, struct hf_gc_target *target)
{
    char path[HF_GC_FILES_PATH_MAX];

    if (!hf_uri_is_remote(task->root))
        return HF_OK;
    if (*task->bucket != NULL && !hf_files_object_path(*task->bucket, task->root, path)) {
        hf_files_object_close(*task->bucket);
        *task->bucket = NULL;
    }
    if (*task->bucket == NULL) {
        enum hf_status status =
            hf_files_object_open(task->bucket, task->root, task->config, path, &task->err);
        if (status != HF_OK)
            return status;
    }
    hf_gc_target_lend(target, *task->bucket);
    return HF_OK;
}

/* "<namespace>/<cluster>", decoded, for texts. */
static void name_of(const char *cluster, char out[2 * HF_NAME_MAX + 2])
{
    char ns[HF_NAME_MAX + 1] = "?";
    char name[HF_NAME_MAX + 1] = "?";

    hf_cluster_ref_names(cluster, ns, name, sizeof ns);
    snprintf(out, 2 * HF_NAME_MAX + 2, "%s/%s", ns, name);
}

/* Looks whether another cluster's job uses this very folder. When it does, what it retains
 * there is retained, and this job counts as running, since the other one may be writing. The
 * same path on a storage that is reached by another protocol (PERHAPS) counts only when its
 * checkpoint is found here. */
static enum hf_status heed_other(struct hf_collect_task *task, struct hf_gc_target *target,
                                 const struct hf_collect_place *other)
{
    enum hf_gc_same same = hf_gc_target_compare(target, other->uri);
    bool retains = false;

    if (same == HF_GC_ELSEWHERE)
        return HF_OK;
    if (other->id != 0) {
        enum hf_status status =
            hf_gc_target_other(target, other->id, other->started_ms, &retains, &task->err);
        if (status != HF_OK)
            return status;
    }
    if (same == HF_GC_PERHAPS && !retains)
        return HF_OK;
    task->settings.state = HF_GC_RUNNING;
    name_of(other->cluster, task->shared_with);
    return HF_OK;
}

/* A folder that two clusters use is not swept: the catalog does not know what the other job
 * is writing just then. Recorded deletions are still finished. */
static enum hf_status heed_others(struct hf_collect_task *task, struct hf_gc_target *target)
{
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < task->others.count; i++)
        status = heed_other(task, target, &task->others.at[i]);
    if (status == HF_OK && task->shared_with[0] != '\0' && task->what != HF_COLLECT_DISCARDS)
        return hf_error_set(&task->err, HF_CONFLICT,
                            "%.300s is the folder of a job of another cluster as well: it is not "
                            "swept as long as both have that job",
                            task->root);
    return status;
}

/* A checkpoint that any cluster retains is not deleted, even if its deletion is recorded.
 * When nothing else is left to delete, that is reported as the reason. The text goes to
 * routes and alerts, whose readers may not see the other cluster, so it has no name. */
static enum hf_status discards_fill(struct hf_collect_task *task, struct hf_gc_target *target)
{
    enum hf_status status = HF_OK;
    uint64_t held = 0;

    for (size_t i = 0; status == HF_OK && i < task->discard_count; i++) {
        if (hf_gc_target_lists(target, task->discards[i]))
            held = task->discards[i];
        else
            status = hf_gc_target_discard(target, task->discards[i], &task->err);
    }
    if (status == HF_OK && held != 0 && target->discard_count == 0)
        return hf_error_set(&task->err, HF_CONFLICT,
                            "checkpoint %" PRIu64
                            " is retained elsewhere as well: its files stay "
                            "until it is given up there",
                            held);
    return status;
}

/* Describes the job to the target, in the order that maintenance/sweep/target.h asks for. begun_ms,
 * when the newest checkpoint was begun, is found by the target while checkpoints are listed,
 * so it survives the change of settings. */
static enum hf_status target_fill(struct hf_collect_task *task, struct hf_gc_target *target)
{
    enum hf_status status = bucket_take(task, target);

    if (status == HF_OK)
        status = hf_gc_target_root(target, task->root, task->config, task->state_dir, &task->err);
    if (status == HF_OK)
        status = heed_others(task, target);
    for (size_t i = 0; status == HF_OK && i < task->listed.count; i++) {
        const struct hf_collect_place *one = &task->listed.at[i];
        status = hf_gc_target_listed(target, one->id, one->started_ms, one->uri, one->quarantined,
                                     &task->err);
    }
    for (size_t i = 0; status == HF_OK && i < task->borrowers.count; i++)
        status = hf_gc_target_borrower(target, task->borrowers.at[i].uri,
                                       &task->borrowers.at[i].is_gone, &task->err);
    if (status == HF_OK)
        status = discards_fill(task, target);
    if (status != HF_OK)
        return status;
    uint64_t begun_ms = target->sweep.settings.begun_ms;
    target->sweep.settings = task->settings;
    target->sweep.settings.begun_ms = begun_ms;
    target->sweep.settings.now_ms = hf_clock_wall_ms();
    target->sweep.settings.refs_max = HF_COLLECT_NAMES_MAX;
    target->sweep.go_on = hf_collect_task_goes_on;
    target->sweep.arg = task;
    target->managed = true;
    target->pins_later = true;
    return hf_gc_target_ready(target, &task->err);
}

/* Whether the storage has the job's folder: asked only when nothing was found in it. */
static enum hf_status folder_look(struct hf_collect_task *task, const struct hf_gc_target *target,
                                  enum hf_status status)
{
    if (status == HF_OK) {
        struct hf_gc_marks marks = hf_gc_plan_marks(task->plan);
        if (marks.kept + marks.discarded > 0)
            return HF_OK;
    } else if (status != HF_CONFLICT) {
        return status;
    }
    struct hf_error why = task->err;
    enum hf_status seen = hf_gc_target_look(target, target->roots[0], &task->is_gone, &task->err);
    if (seen != HF_OK || task->is_gone)
        return seen;
    task->err = why;
    return status;
}

/* The discards that are left: the target leaves out those that something else retains. */
static void take_discards(struct hf_collect_task *task, const struct hf_gc_target *target)
{
    task->discard_count = target->discard_count;
    if (target->discard_count > 0)
        memcpy(task->discards, target->discards, target->discard_count * sizeof *task->discards);
}

static enum hf_status task_mark(struct hf_collect_task *task, struct hf_gc_target *target,
                                struct hf_gc_recall *recall)
{
    struct hf_gc_sweep *sweep = &target->sweep;
    char storage[HF_COLLECT_STORAGE_SIZE];

    enum hf_status status = target_fill(task, target);
    if (status != HF_OK)
        return status;
    take_discards(task, target);
    if (task->what == HF_COLLECT_DISCARDS && task->discard_count == 0)
        return HF_OK;
    hf_collect_storage(task->root, storage);
    sweep->recall = recall;
    sweep->storage = storage;
    if (task->what == HF_COLLECT_DISCARDS)
        sweep->found = &task->found;
    status = folder_look(task, target, hf_gc_sweep_mark_own(sweep, &task->plan, &task->err));
    if (status != HF_OK || task->is_gone)
        return status;
    task->path = hf_strdup(target->roots[0]);
    if (task->path == NULL)
        return hf_error_set(&task->err, HF_NO_MEMORY, "no memory");
    task->settings = sweep->settings;
    task->unreadable = sweep->unreadable;
    task->borrower_paths = target->borrowers;
    task->borrower_path_count = target->borrower_count;
    target->borrowers = NULL;
    target->borrower_count = 0;
    return HF_OK;
}

void hf_collect_task_mark(struct hf_collect_task *task, struct hf_gc_recall *recall)
{
    struct hf_gc_target *target = hf_gc_target_new();

    task_unmark(task);
    if (target == NULL)
        task->status = hf_error_set(&task->err, HF_NO_MEMORY, "no memory");
    else
        task->status = task_mark(task, target, recall);
    hf_gc_target_free(target);
    if (task->status != HF_OK || task->is_gone)
        task_unmark(task);
}

struct hf_gc_files *hf_collect_task_files(const struct hf_collect_task *task)
{
    return hf_uri_is_remote(task->root) ? *task->bucket : hf_files_folder();
}

/* A target that knows where the files are, and nothing else. */
static enum hf_status target_place(struct hf_collect_task *task, struct hf_gc_target *target)
{
    enum hf_status status = bucket_take(task, target);

    if (status == HF_OK)
        status = hf_gc_target_root(target, task->root, task->config, task->state_dir, &task->err);
    return status == HF_OK ? hf_gc_target_ready(target, &task->err) : status;
}

bool hf_collect_task_heed_pins(struct hf_collect_task *task)
{
    struct hf_gc_target *target = hf_gc_target_new();
    size_t before = task->discard_count;

    if (target == NULL)
        task->status = hf_error_set(&task->err, HF_NO_MEMORY, "no memory");
    else
        task->status = target_place(task, target);
    if (task->status == HF_OK)
        task->status =
            hf_gc_target_heed_pins(target, task->discards, &task->discard_count, &task->err);
    hf_gc_target_free(target);
    if (task->status == HF_OK && task->discard_count == before)
        return false;
    task_unmark(task);
    return true;
}

/* Also for a plan that failed: the counts say how far it came. */
static void take_counts(struct hf_collect_task *task, const struct hf_gc_planning *p)
{
    task->result.to_go = hf_gc_planning_sum(p->count, HF_GC_DELETE);
    task->result.to_go_bytes = hf_gc_planning_sum(p->bytes, HF_GC_DELETE);
    task->result.kept = hf_gc_planning_sum(p->count, HF_GC_KEEP);
    task->result.uncertain = hf_gc_planning_sum(p->count, HF_GC_UNCERTAIN);
    memcpy(task->result.reasons, p->count, sizeof task->result.reasons);
    atomic_store_explicit(&task->planned, task->result.to_go, memory_order_relaxed);
}

/* The plan is on disk already. Files are counted also when the run ends early. */
static enum hf_status carry_out(struct hf_collect_task *task, const struct hf_gc_planning *planning)
{
    struct hf_gc_done done;
    const struct hf_gc_apply apply = {
        .store = &planning->target->store,
        .id = task->result.plan_id,
        .uri = planning->target->uri,
        .rate = task->config->gc_rate,
        .go_on = apply_goes_on,
        .arg = task,
    };
    enum hf_status status = hf_gc_apply(&apply, &done, &task->err);

    task->result.files = done.files;
    task->result.bytes = done.bytes;
    if (status == HF_OK && done.needed > 0)
        return hf_error_set(&task->err, HF_CONFLICT,
                            "%" PRIu64 " file(s) were kept because they have become needed",
                            done.needed);
    return status;
}

/* Makes the plan, writes it down, and carries it out. Nothing is deleted when a checkpoint's
 * _metadata could not be read, since it may name any file. Discards wait when files that they
 * alone share are too young: a checkpoint under way may still name them. */
static enum hf_status run_stored(struct hf_collect_task *task, struct hf_gc_target *target,
                                 struct hf_gc_planning *p)
{
    struct hf_error ignored;
    char id[HF_GC_ID_SIZE];

    enum hf_status status = hf_gc_store_open(&target->store, &task->err);
    if (status != HF_OK)
        return status;
    hf_gc_store_id(id);
    snprintf(task->result.plan_id, sizeof task->result.plan_id, "%.25s" PLAN_SUFFIX, id);
    status = hf_gc_planning_store(p, task->result.plan_id, task->result.trash, &task->err);
    take_counts(task, p);
    task->result.waiting = p->waiting;
    if (status == HF_OK && p->marks.unreadable > 0)
        status = hf_error_set(&task->err, HF_CORRUPT, "nothing is deleted: %.400s",
                              target->sweep.unreadable.text);
    bool discards = task->what == HF_COLLECT_DISCARDS;
    bool runs =
        status == HF_OK && task->result.to_go > 0 && !(discards && task->result.waiting > 0);
    if (runs)
        status = carry_out(task, p);
    if (!runs || (discards && status == HF_OK)) {
        /* Drops a plan that was not carried out, and one of discards once it is done: a
         * recorded deletion is not undone, and the audit keeps a line for each file. */
        (void)!hf_gc_planning_forget(p, task->result.plan_id, &ignored);
        task->result.plan_id[0] = '\0';
    }
    return status;
}

/* Files that sweeps have moved to the trash go for good after trash.keep. */
static enum hf_status empty_trash(struct hf_collect_task *task, struct hf_gc_target *target)
{
    struct hf_gc_purge purge = {
        .now_ms = hf_clock_wall_ms(), .older_ms = task->config->trash_keep, .suffix = PLAN_SUFFIX};

    return hf_gc_history_purge(&target->store, &purge, &task->err);
}

/* The marks are there; the files are judged now. */
static enum hf_status task_collect(struct hf_collect_task *task, struct hf_gc_target *target)
{
    struct hf_gc_planning p = {.target = target, .marked_plan = task->plan};

    enum hf_status status = target_place(task, target);
    if (status != HF_OK)
        return status;
    target->store.guarded = true;
    target->sweep.settings = task->settings;
    target->sweep.unreadable = task->unreadable;
    target->sweep.borrowers = task->borrower_paths;
    target->sweep.borrower_count = task->borrower_path_count;
    target->sweep.go_on = hf_collect_task_goes_on;
    target->sweep.arg = task;
    status = hf_gc_sweep_mark_borrowers(&target->sweep, task->plan, &task->err);
    if (status != HF_OK)
        return status;
    /* The marks stay right while others have their turn, but a person may pin a checkpoint. Then
     * its discard waits for the next pass. */
    if (task->what == HF_COLLECT_DISCARDS && hf_clock_now_ms() - task->marked_at > PINS_MS &&
        hf_collect_task_heed_pins(task)) {
        task->discard_count = 0;
        return task->status;
    }
    if (task->what == HF_COLLECT_DISCARDS) {
        target->sweep.found = &task->found;
        p.discarded = p.released = true;
        return run_stored(task, target, &p);
    }
    if (task->what == HF_COLLECT_PLAN) {
        status = hf_gc_planning_make(&p, &task->err);
        take_counts(task, &p);
        if (status == HF_OK && p.marks.unreadable > 0)
            status = hf_error_set(&task->err, HF_CORRUPT, "nothing would be deleted: %.400s",
                                  target->sweep.unreadable.text);
        return status;
    }
    task->result.trash = true;
    status = run_stored(task, target, &p);
    return status == HF_OK ? empty_trash(task, target) : status;
}

/* After a failure no deletion is struck off, whatever was finished: the next task finds out. */
static void task_run(struct hf_job *job)
{
    struct hf_collect_task *task = HF_CONTAINER_OF(job, struct hf_collect_task, job);
    struct hf_gc_target *target = hf_gc_target_new();

    if (target == NULL)
        task->status = hf_error_set(&task->err, HF_NO_MEMORY, "no memory");
    else
        task->status = task_collect(task, target);
    hf_gc_target_free(target);
    if (task->status != HF_OK)
        task->discard_count = 0;
}
