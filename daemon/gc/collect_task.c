/* The task process's side of garbage collection for one job, in two steps. hf_collect_task_mark fills a
 * target from the roots (maintenance/sweep/target_roots.h) and reads the job's own checkpoints.
 * hf_collect_task_run judges the files, searches the storage if any is unreferenced, and gives the
 * plan to the executor, which loads the roots again.
 *
 * If something cannot be read, the task fails with the cause and is retried later. */
#include "daemon/gc/collect_task.h"

#include "maintenance/executor/pins.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/files_object.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "daemon/gc/root_loader.h"
#include "maintenance/executor/apply.h"
#include "maintenance/executor/history.h"
#include "maintenance/request/request.h"
#include "maintenance/sweep/discard_identity.h"
#include "maintenance/sweep/planning.h"
#include "loop/clock.h"
#include "store/clusters.h"
#include "maintenance/sweep/review.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct hf_collect_task *hf_collect_task_new(void)
{
    struct hf_collect_task *task = hf_calloc(1, sizeof *task);

    if (task != NULL)
        hf_gc_found_init(&task->found);
    return task;
}

/* Forgets what the marks have left, so that the task can be marked again. */
static void task_unmark(struct hf_collect_task *task)
{
    hf_gc_plan_free(task->plan);
    task->plan = NULL;
    hf_gc_needs_free(task->needs);
    task->needs = NULL;
    hf_gc_found_release(&task->found);
}

void hf_collect_task_free(struct hf_collect_task *task)
{
    if (task == NULL)
        return;
    task_unmark(task);
    for (size_t i = 0; i < task->borrower_count; i++)
        hf_free(task->borrowers[i].uri);
    hf_free(task->borrowers);
    hf_free(task->given);
    hf_free(task->discards);
    hf_free(task->root);
    hf_free((void *)(uintptr_t)task->confinement.directories.data);
    hf_task_remove(&task->marked);
    hf_free(task);
}

static void borrowers_wire(struct hf_wire *w, struct hf_collect_task *task)
{
    for (size_t i = 0; w->reads && i < task->borrower_count; i++)
        hf_free(task->borrowers[i].uri);
    HF_WIRE_LIST(w, task->borrowers, task->borrower_count);
    for (size_t i = 0; i < task->borrower_count; i++) {
        if (w->reads)
            task->borrowers[i].uri = NULL;
        hf_wire_text(w, &task->borrowers[i].uri);
    }
}

void hf_collect_task_wire(struct hf_wire *w, struct hf_collect_task *task)
{
    bool *flags[] = {&task->is_on_door, &task->is_foreign, &task->finds_misplaced_files,
                     &task->is_final,   &task->has_plan,   &task->is_put_off,
                     &task->hides_names};

    for (size_t i = 0; i < HF_COUNT_OF(flags); i++)
        HF_WIRE(w, *flags[i]);
    HF_WIRE(w, task->ticket);
    HF_WIRE(w, task->what);
    HF_WIRE_CHARS(w, task->cluster);
    HF_WIRE_CHARS(w, task->id);
    hf_wire_text(w, &task->root);
    HF_WIRE(w, task->settings);
    borrowers_wire(w, task);
    HF_WIRE_CHARS(w, task->shared_with);
    HF_WIRE_LIST(w, task->given, task->discards_given);
    HF_WIRE_LIST(w, task->discards, task->discard_count);
    HF_WIRE(w, task->in_use_count);
    HF_WIRE(w, task->in_use_below);
    HF_WIRE(w, task->status);
    hf_wire_error(w, &task->err);
    HF_WIRE(w, task->result);
}

void hf_collect_tasks_free(struct hf_collect_tasks *tasks)
{
    while (!STAILQ_EMPTY(tasks)) {
        struct hf_collect_task *task = STAILQ_FIRST(tasks);
        STAILQ_REMOVE_HEAD(tasks, next);
        hf_collect_task_free(task);
    }
}

bool hf_collect_task_borrower(struct hf_collect_task *task, const struct hf_borrower *borrower)
{
    struct hf_collect_borrower *at = hf_grow(task->borrowers, task->borrower_count, sizeof *at);

    if (at == NULL)
        return false;
    task->borrowers = at;
    at += task->borrower_count;
    *at = (struct hf_collect_borrower){.uri = hf_strndup(borrower->root.data, borrower->root.size)};
    memcpy(at->job, borrower->job, sizeof at->job);
    task->borrower_count += at->uri != NULL;
    return at->uri != NULL;
}

bool hf_collect_task_loan(struct hf_collect_task *task, const struct hf_loan *loan)
{
    if (!hf_collect_task_borrower(task, &(struct hf_borrower){.root = loan->borrower}))
        return false;
    struct hf_collect_borrower *added = &task->borrowers[task->borrower_count - 1];
    memcpy(added->loan, loan->name, sizeof added->loan);
    added->loan_revision = loan->revision;
    return true;
}

bool hf_collect_task_discard(struct hf_collect_task *task, const struct hf_collect_discard *discard)
{
    struct hf_collect_discard *given = hf_grow(task->given, task->discards_given, sizeof *given);

    if (given == NULL)
        return false;
    task->given = given;
    uint64_t *ids = hf_grow(task->discards, task->discard_count, sizeof *ids);
    if (ids == NULL)
        return false;
    task->discards = ids;
    given[task->discards_given++] = *discard;
    ids[task->discard_count++] = discard->id;
    return true;
}

struct hf_cluster_label hf_collect_task_cluster(const struct hf_collect_task *task)
{
    struct hf_cluster_label label = hf_cluster_label(task->cluster);
    const char *slash = strchr(label.text, '/');

    if (task->is_on_door && slash != NULL)
        memmove(label.text, slash + 1, strlen(slash));
    return label;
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

/* ---------------------------------------------------------------------------- in the task process */

/* Called before each file that is deleted. */
static bool apply_goes_on(void *arg, const struct hf_gc_done *done)
{
    struct hf_slot *slot = arg;

    slot->figures[HF_COLLECT_DONE] = done->files;
    return hf_slot_goes_on(slot);
}

/* Lends the target the bucket that is open, or opens another one. Buckets stay open between
 * tasks, since credentials may have to be fetched from another service. */
static enum hf_status bucket_take(struct hf_collect_task *task, struct hf_gc_target *target)
{
    char path[HF_GC_FILES_PATH_MAX];

    if (!hf_uri_is_remote(task->root))
        return HF_OK;
    if (task->shared->bucket != NULL &&
        !hf_files_object_path(task->shared->bucket, task->root, path)) {
        hf_files_object_close(task->shared->bucket);
        task->shared->bucket = NULL;
    }
    if (task->shared->bucket == NULL) {
        enum hf_status status =
            hf_files_object_open(&task->shared->bucket, task->root, task->config, path, &task->err);
        if (status != HF_OK)
            return status;
    }
    hf_gc_target_lend(target, task->shared->bucket);
    return HF_OK;
}

/* Fails because of a root that needs a file, or that could not be read. */
static enum hf_status need_fail(struct hf_collect_task *task, const struct hf_need *need,
                                uint64_t discard)
{
    const struct hf_root *root = need->root;
    char why[HF_ERROR_TEXT_MAX];
    bool is_other = root != NULL && strcmp(root->cluster, hf_collect_task_cluster(task).text) != 0;

    if (is_other)
        snprintf(task->shared_with, sizeof task->shared_with, "%s", root->cluster);
    if (need->kind == HF_NEEDED)
        return hf_error_set(
            &task->err, HF_CONFLICT,
            "checkpoint %" PRIu64
            " is also retained elsewhere: its files are kept until it is released there",
            discard);
    hf_need_text(need, why, sizeof why);
    const bool is_own_file = !is_other && (root == NULL || root->uri[0] == '\0' ||
                                           hf_confinement_check(root->uri, NULL) == HF_OK);
    if (is_own_file || !task->hides_names)
        return hf_error_set(&task->err, HF_UNAVAILABLE, "not checked: a file is kept because %s",
                            why);
    hf_log_warn("gc.not_checked", "job=%s cause=%s", task->id, why);
    return hf_error_set(&task->err, HF_UNAVAILABLE,
                        "not checked: a checkpoint %s cannot be read and may "
                        "reference these files; the daemon's log has the cause (gc.not_checked)",
                        is_other ? "of another cluster" : "outside the cluster's directories");
}

/* Whether a later checkpoint uses a file of the discarded one, as opposed to retaining it. */
static bool is_in_use(const struct hf_need *need, uint64_t discard)
{
    return need->kind == HF_NEEDED &&
           (need->root->kind == HF_ROOT_BORROWER || need->root->checkpoint > discard);
}

/* A checkpoint that a root needs is not deleted, even if its discard is recorded. That is a failure
 * only if it is not in use, and nothing else can be deleted. */
static enum hf_status discards_fill(struct hf_collect_task *task, struct hf_gc_target *target)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_need held = {.kind = HF_NOT_NEEDED};
    uint64_t held_id = 0;
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && i < task->discards_given; i++) {
        const struct hf_collect_discard *given = &task->given[i];
        struct hf_gc_discard discard = {
            .uri = uri, .written_by_ms = given->written_by_ms, .state_id = given->state_id};
        if (!hf_gc_ids_have(task->discards, task->discard_count, given->id))
            continue; /* pinned, or held in an earlier mark */
        status = hf_gc_path(uri, &task->err, "%s/chk-%" PRIu64, task->root, given->id);
        if (status == HF_OK)
            status = hf_gc_target_add_discard(target, &discard, &task->err);
        if (status != HF_OK || discard.result != HF_GC_DISCARD_HELD)
            continue;
        if (is_in_use(&discard.need, given->id)) {
            task->in_use_count++;
            if (task->in_use_below <= given->id)
                task->in_use_below = given->id + 1;
        } else {
            held = discard.need;
            held_id = given->id;
        }
    }
    if (status == HF_OK && held.kind != HF_NOT_NEEDED && target->discard_count == 0)
        return need_fail(task, &held, held_id);
    return status;
}

/* Finds the loans that can be removed. One whose directory cannot be seen stays. */
static void borrowers_check(struct hf_collect_task *task, const struct hf_gc_target *target)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;

    for (size_t i = 0; i < task->borrower_count; i++) {
        struct hf_collect_borrower *borrower = &task->borrowers[i];
        if (hf_gc_target_path(target, borrower->uri, path) == NULL ||
            hf_gc_target_look(target, path, &borrower->is_gone, &ignored) != HF_OK)
            borrower->is_gone = false;
    }
}

/* A discard can be permanent. The shared files of an ended job, or in another job's directory, may have been
 * claimed, so they are left to a sweep and its trash. */
static enum hf_gc_goal goal_of(const struct hf_collect_task *task)
{
    const bool has_ended = task->settings.state == HF_GC_ENDED || task->is_final;

    if (task->what != HF_COLLECT_DISCARDS)
        return HF_GC_SWEEP;
    return task->is_foreign || (has_ended && !HF_MUTANT(gc_discard_releases_after_the_end))
               ? HF_GC_DISCARD_EXCLUSIVE
               : HF_GC_DISCARD_ALL;
}

static enum hf_status target_fill(struct hf_collect_task *task, struct hf_gc_target *target,
                                  const struct hf_roots *roots)
{
    const struct hf_cluster_label cluster = hf_collect_task_cluster(task);
    const struct hf_gc_target_facts facts = {
        .roots = roots,
        .source = task->is_on_door ? "zookeeper" : "holdfast",
        .cluster = task->is_foreign ? NULL : cluster.text,
        .job = task->id,
        .goal = goal_of(task),
        .stored = task->shared->stored,
        .finds_misplaced_files = task->finds_misplaced_files || task->is_foreign,
        .registrations = hf_registrations_of(task->shared->slot),
        .storages = &task->shared->storages,
        .cache = task->shared->cache,
    };
    enum hf_status status = bucket_take(task, target);

    target->sweep.settings = task->settings;
    target->sweep.settings.now_ms = hf_clock_wall_ms();
    target->sweep.settings.refs_max = HF_COLLECT_NAMES_MAX;
    target->sweep.go_on = hf_slot_goes_on;
    target->sweep.arg = task->shared->slot;
    target->managed = true;
    if (status == HF_OK)
        status = hf_gc_target_root(target, task->root, task->config, task->shared->state_dir,
                                   &task->err);
    if (status == HF_OK)
        status = hf_gc_target_fill(target, &facts, &task->err);
    snprintf(task->shared_with, sizeof task->shared_with, "%s", target->shared_with);
    if (status == HF_OK)
        borrowers_check(task, target);
    if (status == HF_OK)
        status = discards_fill(task, target);
    return status == HF_OK ? hf_gc_target_ready(target, &task->err) : status;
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
    if (seen == HF_UNAVAILABLE && task->is_final) {
        task->is_gone = true;
        return HF_OK;
    }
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
                                const struct hf_roots *roots)
{
    struct hf_gc_sweep *sweep = &target->sweep;

    enum hf_status status = target_fill(task, target, roots);
    if (status != HF_OK)
        return status;
    take_discards(task, target);
    if (task->what == HF_COLLECT_DISCARDS && task->discard_count == 0)
        return HF_OK;
    if (task->what == HF_COLLECT_DISCARDS)
        sweep->found = &task->found;
    status = folder_look(task, target, hf_gc_sweep_mark(sweep, &task->plan, &task->err));
    if (status == HF_TOO_LARGE)
        return hf_error_set(&task->err, status,
                            "not checked: %.200s exceeds the daemon's limit of %d referenced files "
                            "or %d checkpoints; use `holdfast gc run`",
                            task->root, HF_COLLECT_NAMES_MAX, HF_GC_CHECKPOINTS_MAX);
    if (status != HF_OK || task->is_gone)
        return status;
    task->needs = target->needs;
    target->needs = NULL;
    task->settings = sweep->settings;
    task->unreadable = sweep->unreadable;
    return HF_OK;
}

static void mark_once(struct hf_collect_task *task, const struct hf_roots *roots)
{
    struct hf_gc_target *target = hf_gc_target_new();

    task_unmark(task);
    if (target == NULL)
        task->status = hf_error_set(&task->err, HF_NO_MEMORY, "no memory");
    else
        task->status = task_mark(task, target, roots);
    hf_gc_target_free(target);
    if (task->status != HF_OK || task->is_gone)
        task_unmark(task);
}

/* The plan keeps a misplaced file, but its discard has to stay recorded as well. */
void hf_collect_task_mark(struct hf_collect_task *task, const struct hf_roots *roots)
{
    hf_confinement_set(&task->confinement);
    mark_once(task, roots);
    if (task->plan != NULL && task->what == HF_COLLECT_DISCARDS && !task->finds_misplaced_files &&
        hf_gc_plan_marks(task->plan).misplaced > 0) {
        task->finds_misplaced_files = true;
        mark_once(task, roots);
    }
    hf_confinement_set(NULL);
}

/* A target that knows where the files are, and nothing else. */
static enum hf_status target_place(struct hf_collect_task *task, struct hf_gc_target *target)
{
    enum hf_status status = bucket_take(task, target);

    if (status == HF_OK)
        status = hf_gc_target_root(target, task->root, task->config, task->shared->state_dir,
                                   &task->err);
    return status == HF_OK ? hf_gc_target_ready(target, &task->err) : status;
}

/* Also for a plan that failed: the counts say how far it came. */
static void take_counts(struct hf_collect_task *task, const struct hf_gc_planning *p)
{
    task->result.to_go = hf_gc_planning_sum(p->count, HF_GC_DELETE);
    task->result.to_go_bytes = hf_gc_planning_sum(p->bytes, HF_GC_DELETE);
    task->result.kept = hf_gc_planning_sum(p->count, HF_GC_KEEP);
    task->result.uncertain = hf_gc_planning_sum(p->count, HF_GC_UNCERTAIN);
    memcpy(task->result.reasons, p->count, sizeof task->result.reasons);
    task->shared->slot->figures[HF_COLLECT_PLANNED] = task->result.to_go;
}

static struct hf_executor_sources sources_of(const struct hf_collect_task *task)
{
    return (struct hf_executor_sources){
        .roots = HF_MUTANT(gc_daemon_skips_recheck) ? NULL : &task->shared->loader,
        .storages = &task->shared->storages,
        .cache = task->shared->cache,
        .registrations = hf_registrations_of(task->shared->slot)};
}

/* The plan is on disk already. Files are counted also when the run ends early. */
static enum hf_status carry_out(struct hf_collect_task *task, const struct hf_gc_planning *planning)
{
    struct hf_gc_done done;
    const struct hf_gc_apply apply = {
        .store = &planning->target->store,
        .id = task->result.plan_id,
        .uri = planning->target->uri,
        .sources = sources_of(task),
        .rate = task->config->gc_rate,
        .go_on = apply_goes_on,
        .arg = task->shared->slot,
    };
    enum hf_status status = hf_gc_apply(&apply, &done, &task->err);

    task->result.files = done.files;
    task->result.bytes = done.bytes;
    if (done.large > 0)
        hf_log_warn("gc.too_large", "job=%s files=%" PRIu64, task->id, done.large);
    if (status == HF_OK && done.needed > 0)
        return hf_error_set(&task->err, HF_CONFLICT,
                            "%" PRIu64 " file(s) were kept because they have become needed",
                            done.needed);
    return status;
}

/* A sweep ends with the cause if a root that could not be read has kept a file. A discard does not:
 * it leaves such a file to a later sweep. */
static enum hf_status unknown_fail(struct hf_collect_task *task, const struct hf_gc_target *target)
{
    const struct hf_need unknown = hf_gc_needs_unknown(target->needs);

    return unknown.kind == HF_NOT_NEEDED ? HF_OK : need_fail(task, &unknown, 0);
}

/* The text may name another team's directory, so only the log has it. */
static void log_left_out(const struct hf_collect_task *task)
{
    static _Atomic uint64_t due_at;
    const char *left_out = hf_stored_roots_extent(task->shared->stored)->left_out;

    if (left_out[0] == '\0' || hf_clock_now_ms() < due_at)
        return;
    due_at = hf_clock_now_ms() + (uint64_t)3600 * 1000;
    hf_log_warn("gc.not_checked", "job=%s cause=the search for claims left out %s", task->id,
                left_out);
}

/* The cause may name another team's files, so only the log has it. */
static enum hf_status check_permanent(struct hf_collect_task *task,
                                      const struct hf_gc_target *target)
{
    const enum hf_status status = hf_gc_discard_check_permanent(target, &task->err);

    if (status == HF_OK)
        return HF_OK;
    hf_log_warn("gc.not_checked", "job=%s cause=%s", task->id, task->err.text);
    return hf_error_set(&task->err, status,
                        "not checked: another cluster may use a discarded checkpoint; the daemon's "
                        "log has the cause (gc.not_checked). Let the daemon write to .holdfast, so "
                        "that it can use the trash");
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
    snprintf(task->result.plan_id, sizeof task->result.plan_id, "%.25s" HF_COLLECT_PLAN_SUFFIX, id);
    status = hf_gc_planning_store(p, task->result.plan_id, task->result.trash, &task->err);
    if (status == HF_OK)
        status = hf_gc_review_note_claims(p->target, &task->err);
    take_counts(task, p);
    task->result.waiting = p->released ? p->waiting : 0;
    if (status == HF_OK && p->marks.unreadable > 0)
        status = hf_error_set(&task->err, HF_CORRUPT, "nothing is deleted: %.400s",
                              target->sweep.unreadable.text);
    bool discards = task->what == HF_COLLECT_DISCARDS;
    if (status == HF_OK && task->result.to_go > 0 && !discards)
        status = hf_gc_check_recorded_sources(target, &task->shared->services, &task->err);
    if (status == HF_OK && task->result.to_go > 0 && !task->result.trash)
        status = check_permanent(task, target);
    bool runs =
        status == HF_OK && task->result.to_go > 0 && !(discards && task->result.waiting > 0);
    if (runs)
        status = carry_out(task, p);
    if (!runs || (!task->result.trash && status == HF_OK)) {
        /* The plan has nothing to undo. The audit log has a line for each deleted file. */
        (void)!hf_gc_planning_forget(p, task->result.plan_id, &ignored);
        task->result.plan_id[0] = '\0';
    }
    return status;
}

struct purge_roots {
    const struct hf_collect_task *task;
    bool waits_for_yarn;
};

static enum hf_status load_for_purge(void *arg, struct hf_roots *out, struct hf_error *err)
{
    struct purge_roots *p = arg;
    const struct hf_roots_loader *loader = sources_of(p->task).roots;
    const uint64_t loaded_at = hf_clock_now_ms();
    enum hf_status status = loader != NULL ? loader->load(loader->arg, out, err) : HF_OK;

    if (status == HF_OK)
        status = hf_root_loader_add_workloads(p->task->shared->slot, out, err);
    if (status != HF_OK)
        return status;
    status = hf_root_loader_check_yarn(p->task->shared->slot, loaded_at, out, err);
    p->waits_for_yarn = status != HF_OK;
    return status;
}

/* Purges the daemon's runs that are older than trash.keep. */
static enum hf_status empty_trash(struct hf_collect_task *task, struct hf_gc_target *target)
{
    struct purge_roots roots = {.task = task};
    const struct hf_roots_loader loader = {load_for_purge, &roots};
    struct hf_gc_purge purge = {.now_ms = hf_clock_wall_ms(),
                                .older_ms = task->config->trash_keep,
                                .suffix = HF_COLLECT_PLAN_SUFFIX,
                                .sources = sources_of(task),
                                .uri = target->uri};

    purge.sources.roots = &loader;
    enum hf_status status = hf_gc_history_purge(&target->store, &purge, &task->err);
    if (roots.waits_for_yarn) {
        hf_log_warn("gc.not_checked", "job=%s cause=the trash is kept because %s", task->id,
                    task->err.text);
        task->err = (struct hf_error){0};
        return HF_OK;
    }
    if (purge.unknown.count > 0)
        hf_log_warn("gc.not_checked", "job=%s cause=the trash of run %s is kept because %s",
                    task->id, purge.unknown.id, purge.unknown.why);
    if (status != HF_OK || purge.needed.count == 0)
        return status;
    return hf_error_set(&task->err, HF_CONFLICT,
                        "a job needs a file in the trash of run %s. Restore the file with "
                        "`holdfast undo %s --folder %.*s`",
                        purge.needed.id, purge.needed.id,
                        (int)(strrchr(task->root, '/') - task->root), task->root);
}

/* The record of an HA service may be outside the cluster's directories. */
static enum hf_status hide_record(struct hf_collect_task *task, enum hf_status status)
{
    if (status == HF_OK || !task->hides_names ||
        strstr(task->err.text, "/.holdfast/sources/") == NULL)
        return status;
    hf_log_warn("gc.not_checked", "job=%s cause=%s", task->id, task->err.text);
    return hf_error_set(&task->err, status,
                        "not checked: the storage has recorded an HA service that the daemon does "
                        "not read; the daemon's log has the cause (gc.not_checked)");
}

/* Released versions finish discards with credentials that may delete but not write. */
static bool may_use_trash(const struct hf_collect_task *task, const struct hf_gc_store *store)
{
    char path[HF_GC_FILES_PATH_MAX] = "";
    struct hf_error ignored;

    if (!hf_gc_store_is_remote(store))
        return true;
    const bool is_denied =
        hf_pins_announce(store, task->id, "discard", path, &ignored) == HF_OK && path[0] == '\0';
    hf_pins_withdraw(store, path);
    return !is_denied;
}

/* File times can mistake another cluster's checkpoint for the discarded one, so such a discard must be reversible.
 * It also purges, because the default policy runs no sweep that would. */
static enum hf_status run_discards(struct hf_collect_task *task, struct hf_gc_target *target,
                                   struct hf_gc_planning *p)
{
    task->result.trash =
        hf_gc_discard_relies_on_time(target->needs) && may_use_trash(task, &target->store);
    const enum hf_status status = run_stored(task, target, p);

    if (status == HF_OK && task->result.plan_id[0] != '\0' && empty_trash(task, target) != HF_OK) {
        hf_log_warn("gc.not_checked", "job=%s cause=the trash is kept: %s", task->id,
                    task->err.text);
        task->err = (struct hf_error){0};
    }
    return status;
}

/* The marks are there; the files are judged now. */
static enum hf_status task_collect(struct hf_collect_task *task, struct hf_gc_target *target)
{
    struct hf_gc_planning p = {.target = target, .marked_plan = task->plan};

    enum hf_status status = target_place(task, target);
    if (status != HF_OK)
        return status;
    target->store.guarded = true;
    target->needs = task->needs;
    task->needs = NULL;
    target->sweep.settings = task->settings;
    target->sweep.unreadable = task->unreadable;
    target->sweep.go_on = hf_slot_goes_on;
    target->sweep.arg = task->shared->slot;
    const char *not_checked = hf_gc_needs_not_checked(target->needs);
    if (not_checked[0] != '\0')
        hf_log_warn("gc.not_checked", "job=%s cause=%s", task->id, not_checked);
    if (task->what == HF_COLLECT_DISCARDS) {
        target->sweep.found = &task->found;
        p.discarded = true;
        /* After an incomplete check, the shared files are left to a sweep too. */
        p.released = hf_gc_needs_goal(target->needs) == HF_GC_DISCARD_ALL &&
                     (not_checked[0] == '\0' || HF_MUTANT(gc_discard_ignores_not_checked));
        return run_discards(task, target, &p);
    }
    if (task->what == HF_COLLECT_PLAN) {
        status = hf_gc_planning_make(&p, &task->err);
        take_counts(task, &p);
        if (status == HF_OK && p.marks.unreadable > 0)
            status = hf_error_set(&task->err, HF_CORRUPT, "nothing would be deleted: %.400s",
                                  target->sweep.unreadable.text);
        return status == HF_OK ? unknown_fail(task, target) : status;
    }
    task->result.trash = true;
    status = run_stored(task, target, &p);
    log_left_out(task);
    if (status == HF_OK)
        status = empty_trash(task, target);
    return status == HF_OK ? unknown_fail(task, target) : hide_record(task, status);
}

/* After a failure no deletion is struck off, whatever was finished: the next task finds out. */
void hf_collect_task_run(struct hf_collect_task *task)
{
    struct hf_gc_target *target = hf_gc_target_new();

    hf_confinement_set(&task->confinement);
    if (target == NULL)
        task->status = hf_error_set(&task->err, HF_NO_MEMORY, "no memory");
    else
        task->status = task_collect(task, target);
    hf_confinement_set(NULL);
    hf_gc_target_free(target);
    if (task->status != HF_OK)
        task->discard_count = 0;
}
