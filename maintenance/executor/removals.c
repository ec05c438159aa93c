#include "maintenance/executor/removals.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "maintenance/executor/history.h"
#include "maintenance/executor/original_times.h"
#include "maintenance/roots/locations.h"

#include <string.h>

struct reading {
    struct hf_removals *removals;
    struct hf_gc_store *store;
    const struct hf_gc_history *run;
    /* The jobs in its mark `metadata-skipped`. NULL: any. */
    const json_t *skipped;
    /* The result of has_removed_all. */
    enum { COUNT_UNREAD, COUNT_COMPLETE, COUNT_INCOMPLETE } count;
};

static uint64_t time_of(const json_t *times, const char *job_path)
{
    return (uint64_t)json_integer_value(json_object_get(times, job_path));
}

static void raise_time(json_t *times, const char *job_path, uint64_t time_ms)
{
    if (time_of(times, job_path) < time_ms)
        json_object_set_new_nocheck(times, job_path, json_integer((json_int_t)time_ms));
}

/* Creates the member if necessary. */
static json_t *member_of(json_t *object, const char *key)
{
    if (json_object_get(object, key) == NULL)
        json_object_set_new_nocheck(object, key, json_object());
    return json_object_get(object, key);
}

static void add_removed(struct hf_removals *removals, const char *metadata, uint64_t written_ms,
                        uint64_t last_run_ms)
{
    char checkpoint[HF_GC_FILES_PATH_MAX];
    char job_path[HF_GC_FILES_PATH_MAX];

    hf_location_parent(metadata, checkpoint);
    hf_location_parent(checkpoint, job_path);
    raise_time(member_of(removals->checkpoint_times, job_path), checkpoint, written_ms);
    raise_time(removals->run_times, job_path, last_run_ms);
}

static bool is_own(const struct hf_removals *removals, const char *run)
{
    return removals->own_run != NULL && strcmp(removals->own_run, run) == 0;
}

/* Older versions record at most how many files a run has removed. */
static bool has_removed_all(struct reading *r)
{
    if (r->count == COUNT_UNREAD) {
        json_auto_t *done = hf_gc_plan_get_mark(r->store, r->run->id, "done");
        struct hf_gc_history planned;
        struct hf_error ignored;
        const bool is_complete =
            done != NULL &&
            hf_gc_history_read(r->store, r->run->id, HF_GC_SUMS, &planned, &ignored) == HF_OK &&
            planned.files == (uint64_t)hf_json_int(done, "files");
        r->count = is_complete ? COUNT_COMPLETE : COUNT_INCOMPLETE;
    }
    return r->count == COUNT_COMPLETE;
}

/* Whether the marks of the run show that it has removed the planned checkpoints of this job. */
static bool is_marked_removed(struct reading *r, const struct hf_gc_plan_entry *metadata)
{
    const struct hf_gc_plan_state *marks = &r->run->marks;
    char key[HF_GC_JOB_KEY_SIZE];

    if (marks->restoring)
        return false;
    if (marks->metadata_skipped)
        return json_is_object(r->skipped) &&
               json_object_get(r->skipped, hf_gc_plan_job_key(metadata->path, key)) == NULL;
    if (marks->metadata_done || is_own(r->removals, r->run->id))
        return true;
    /* The trash is better evidence than the count, because it also shows what was put back. */
    const bool has_trash = r->run->head.trash && !marks->purging && !marks->purged;
    const bool is_discard = metadata->modified_ms == 0;
    return marks->done && (is_discard || (!has_trash && has_removed_all(r)));
}

static enum hf_status add_planned_checkpoint(struct reading *r,
                                             const struct hf_gc_plan_entry *entry)
{
    const struct hf_gc_history *run = r->run;
    const uint64_t last_run_ms =
        run->head.is_tree || run->head.removes_last ? run->marks.changed_ms : 0;
    char path[HF_GC_FILES_PATH_MAX];
    char trash[HF_GC_FILES_PATH_MAX];
    char job_path[HF_GC_FILES_PATH_MAX];

    if (hf_gc_path_in(path, NULL, run->head.roots[0], entry->path) != HF_OK)
        return HF_OK;
    if (is_marked_removed(r, entry) || HF_MUTANT(gc_plan_counts_as_done)) {
        add_removed(r->removals, path, entry->modified_ms, last_run_ms);
        return HF_OK;
    }
    const enum hf_status status =
        hf_gc_store_trash(run->head.roots[0], run->head.inside, run->id, entry->path, trash, NULL);
    if (status != HF_OK)
        return status;
    hf_location_parent(path, job_path);
    hf_location_parent(job_path, job_path);
    json_t *planned =
        json_pack("{s:o, s:I, s:I}", "trash", json_string_nocheck(trash), "written_ms",
                  (json_int_t)entry->modified_ms, "last_run_ms", (json_int_t)last_run_ms);
    return json_object_set_new_nocheck(
               member_of(member_of(r->removals->unconfirmed, job_path), run->id), path, planned) ==
                   0
               ? HF_OK
               : HF_NO_MEMORY;
}

enum { PLANNED_KEY_SIZE = HF_GC_ID_SIZE + 64 };

static struct hf_bytes planned_key(const char *run, const char *path, char out[PLANNED_KEY_SIZE])
{
    snprintf(out, PLANNED_KEY_SIZE, "%.31s/%.63s", run, hf_location_name(path));
    return HF_BYTES_OF_STRING(out);
}

static bool is_unfinished(const struct hf_gc_history *run)
{
    return run->head.is_tree && !run->marks.done;
}

static enum hf_status on_entry(void *arg, const struct hf_gc_plan_entry *entry)
{
    struct reading *r = arg;
    char key[PLANNED_KEY_SIZE];

    if (!entry->is_file)
        return HF_OK;
    if (is_unfinished(r->run) && hf_gc_is_uuid(HF_BYTES_OF_STRING(hf_location_name(entry->path))))
        return hf_gc_refs_add(&r->removals->planned, planned_key(r->run->id, entry->path, key));
    return entry->root == 0 && hf_gc_is_metadata(entry->path) ? add_planned_checkpoint(r, entry)
                                                              : HF_OK;
}

/* Flink never uses the name of a shared file twice. */
static enum hf_status on_restored_entry(void *arg, const struct hf_gc_plan_entry *entry)
{
    const struct reading *r = arg;
    char path[HF_GC_FILES_PATH_MAX];

    if (!entry->is_file || entry->root > 0 ||
        hf_gc_path_in(path, NULL, r->run->head.roots[0], entry->path) != HF_OK)
        return HF_OK;
    if (hf_gc_is_metadata(entry->path)) {
        hf_location_parent(path, path);
        hf_location_parent(path, path);
        json_object_set_new_nocheck(r->removals->restored_jobs, path, json_true());
        return HF_OK;
    }
    if (!r->store->files->ops->flat || !hf_gc_is_uuid(HF_BYTES_OF_STRING(hf_location_name(path))))
        return HF_OK;
    const uint64_t known_ms = time_of(r->removals->original_times, path);
    if (known_ms == 0 || entry->modified_ms < known_ms)
        json_object_set_new_nocheck(r->removals->original_times, path,
                                    json_integer((json_int_t)entry->modified_ms));
    return HF_OK;
}

static enum hf_status on_run(void *arg, const struct hf_gc_history *run)
{
    struct reading *r = arg;
    struct hf_gc_plan_head head;
    struct hf_error ignored;

    json_auto_t *skipped = run->marks.metadata_skipped
                               ? hf_gc_plan_get_mark(r->store, run->id, "metadata-skipped")
                               : NULL;
    r->run = run;
    r->skipped = skipped;
    r->count = COUNT_UNREAD;
    if (run->marks.undone) {
        (void)!hf_gc_plan_read(r->store, run->id, &head, on_restored_entry, r, &ignored);
    } else if (hf_gc_plan_read(r->store, run->id, &head, on_entry, r, &ignored) == HF_OK &&
               is_unfinished(run)) {
        json_object_set_new(r->removals->unfinished, run->id, json_true());
    }
    return HF_OK;
}

/* A plan that cannot be read releases no file. */
static void read_plans(struct hf_removals *removals, struct hf_gc_store *store)
{
    struct hf_error ignored;

    if (json_object_get(removals->read, store->home) != NULL)
        return;
    json_object_set_new_nocheck(removals->read, store->home, json_true());
    (void)!hf_gc_history_list(store, HF_GC_HEADS, on_run,
                              &(struct reading){.removals = removals, .store = store}, &ignored);
}

static void on_store(void *arg, const char *directory, struct hf_gc_store *store)
{
    struct hf_removals *removals = arg;

    if (removals->may_have_plans == NULL || removals->may_have_plans(removals->arg, directory))
        read_plans(removals, store);
}

static bool is_known_removed(const struct hf_removals *removals, const char *metadata,
                             uint64_t written_ms)
{
    char checkpoint[HF_GC_FILES_PATH_MAX];
    char job_path[HF_GC_FILES_PATH_MAX];

    hf_location_parent(metadata, checkpoint);
    hf_location_parent(checkpoint, job_path);
    return written_ms != 0 &&
           time_of(json_object_get(removals->checkpoint_times, job_path), checkpoint) == written_ms;
}

/* `checkpoints` are those that one run has planned to remove from one job. Each must be unchanged, removed by
 * another run, or in the run's trash. Otherwise a job may have claimed it since, and the run explains nothing. */
static bool confirm(struct hf_removals *removals, struct hf_gc_files *files, json_t *checkpoints)
{
    struct hf_error ignored;
    struct hf_gc_entry found;
    const char *path;
    json_t *planned;
    void *next;

    json_object_foreach_safe(checkpoints, next, path, planned)
    {
        const uint64_t written_ms = time_of(planned, "written_ms");
        if (is_known_removed(removals, path, written_ms) ||
            (files->ops->stat(files, path, &found, &ignored) == HF_OK &&
             found.modified_ms == written_ms))
            json_object_del(checkpoints, path);
        else if (files->ops->stat(files, hf_json_text(planned, "trash"), &found, &ignored) != HF_OK)
            return false;
    }
    json_object_foreach(checkpoints, path, planned)
    {
        add_removed(removals, path, time_of(planned, "written_ms"),
                    time_of(planned, "last_run_ms"));
    }
    return true;
}

static void confirm_runs(struct hf_removals *removals, struct hf_gc_files *files,
                         const char *job_path)
{
    json_t *runs = json_object_get(removals->unconfirmed, job_path);
    const char *run;
    json_t *checkpoints;
    void *next;

    json_object_foreach_safe(runs, next, run, checkpoints)
    {
        if (confirm(removals, files, checkpoints))
            json_object_del(runs, run);
    }
}

uint64_t hf_removals_find(struct hf_removals *removals, struct hf_gc_files *files,
                          struct hf_gc_store *store, const char *job_path)
{
    if (removals->read == NULL) {
        removals->read = json_object();
        removals->run_times = json_object();
        removals->checkpoint_times = json_object();
        removals->original_times = json_object();
        removals->unconfirmed = json_object();
        removals->unfinished = json_object();
        removals->restored_jobs = json_object();
        hf_gc_refs_init(&removals->planned, HF_GC_REFS_MAX);
    }
    if (store != NULL)
        read_plans(removals, store);
    hf_gc_history_each_store(files, job_path, on_store, removals);
    confirm_runs(removals, files, job_path);
    return time_of(removals->run_times, job_path);
}

/* The time in a plan may be that of an earlier undo. A time that cannot be checked releases no file. */
uint64_t hf_removals_checkpoint_ms(const struct hf_removals *removals, struct hf_gc_files *files,
                                   const char *job_path)
{
    struct hf_original_times times = {
        .notes.files = files, .may_have_plans = removals->may_have_plans, .arg = removals->arg};
    struct hf_error ignored;
    const char *checkpoint;
    const json_t *planned;
    uint64_t latest_ms = 0;

    json_object_foreach(json_object_get(removals->checkpoint_times, job_path), checkpoint, planned)
    {
        uint64_t ms = (uint64_t)json_integer_value(planned);
        if (hf_original_times_get(&times, checkpoint, &ms, &ignored) != HF_OK ||
            times.notes.denied.status != HF_OK)
            break;
        if (latest_ms < ms)
            latest_ms = ms;
    }
    hf_original_times_release(&times);
    return latest_ms;
}

uint64_t hf_removals_original_ms(const struct hf_removals *removals, const char *job_path,
                                 const struct hf_gc_entry *entry)
{
    char path[HF_GC_FILES_PATH_MAX];
    const uint64_t ms = json_object_size(removals->original_times) > 0 &&
                                hf_gc_path_in(path, NULL, job_path, entry->path) == HF_OK
                            ? time_of(removals->original_times, path)
                            : 0;

    return ms != 0 ? ms : entry->modified_ms;
}

bool hf_removals_is_planned(const struct hf_removals *removals, const char *job_path,
                            const struct hf_gc_entry *entry)
{
    const json_t *unconfirmed = json_object_get(removals->unconfirmed, job_path);
    /* An earlier plan may rely on the removal of a checkpoint that has been restored since. */
    const bool is_outdated = json_object_size(unconfirmed) > 0 ||
                             json_object_get(removals->restored_jobs, job_path) != NULL;
    char key[PLANNED_KEY_SIZE];

    for (void *at = json_object_iter(removals->unfinished); at != NULL;
         at = json_object_iter_next(removals->unfinished, at)) {
        const char *run = json_object_iter_key(at);
        if ((is_own(removals, run) ? json_object_get(unconfirmed, run) == NULL : !is_outdated) &&
            hf_gc_refs_has(&removals->planned, planned_key(run, entry->path, key)))
            return true;
    }
    return false;
}

void hf_removals_release(struct hf_removals *removals)
{
    hf_gc_refs_release(&removals->planned);
    json_decref(removals->read);
    json_decref(removals->run_times);
    json_decref(removals->checkpoint_times);
    json_decref(removals->original_times);
    json_decref(removals->unconfirmed);
    json_decref(removals->unfinished);
    json_decref(removals->restored_jobs);
    *removals = (struct hf_removals){.may_have_plans = removals->may_have_plans,
                                     .arg = removals->arg,
                                     .own_run = removals->own_run};
}
