/* Mark and sweep for one job.
 *
 * 1. check_roots: every folder has to be named by the same job id.
 * 2. Mark the job's own checkpoints first. Without a list from the daemon, list and
 *    read the folder again and again until two listings in a row show nothing unread.
 * 3. Mark the checkpoints in `also`.
 * 4. hf_gc_sweep_list goes through the files and has each judged by the plan and the review.
 *
 * What must hold: no checkpoint that can still be restored is left unread. A file may
 * be left over by mistake, as the next sweep finds it again; the reverse loses data. */
#include "gc/sweep/sweep.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "gc/sweep/linked_files.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct marking {
    struct hf_gc_sweep *sweep;
    struct hf_gc_plan *plan;
    struct hf_error *err;
};

/* The name of a folder, without slashes at its end. Points into `path`. */
static struct hf_bytes last_segment(const char *path)
{
    size_t size = hf_path_size(path, 0);

    size_t start = size;
    while (start > 0 && path[start - 1] != '/')
        start--;
    return (struct hf_bytes){(const uint8_t *)path + start, size - start};
}

static enum hf_status go_on(const struct hf_gc_sweep *sweep, struct hf_error *err)
{
    if (sweep->go_on == NULL || sweep->go_on(sweep->arg))
        return HF_OK;
    return hf_error_set(err, HF_CANCELED, "cancelled on request");
}

/* A discarded checkpoint does not own the targets of symbolic links. */
static enum hf_status checkpoint_read(const struct hf_gc_sweep *sweep, const char *folder,
                                      bool discarded, const struct hf_metadata_source *source,
                                      const struct hf_gc_checkpoint *one,
                                      const struct hf_metadata_visitor *plan, struct hf_error *why)
{
    if (sweep->review.read != NULL)
        return sweep->review.read(sweep->review.arg, folder, one, discarded, source, plan, why);
    return hf_gc_metadata_read_linked(discarded ? NULL : sweep->files, folder, source, plan, why);
}

/* Reads one checkpoint into the plan. HF_NOT_FOUND: its `_metadata` has been deleted,
 * which the caller has to cope with. A `_metadata` that cannot be understood is HF_OK
 * here: the plan remembers it and then deletes nothing, and the first one is named in
 * sweep->unreadable. A storage that does not answer ends the sweep. one: NULL if size and
 * time are not known. */
static enum hf_status checkpoint_mark(struct marking *m, const char *folder, bool discarded,
                                      const struct hf_gc_checkpoint *one)
{
    struct hf_gc_source file;
    struct hf_metadata_visitor plan;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};

    enum hf_status status = hf_gc_path(path, m->err, "%s/_metadata", folder);
    if (status == HF_OK)
        status = hf_gc_source_open(&file, m->sweep->files, path, m->err);
    if (status != HF_OK)
        return status;
    status = hf_gc_plan_mark(m->plan, folder, discarded, &plan);
    if (status == HF_OK) {
        status = checkpoint_read(m->sweep, folder, discarded, &file.source, one, &plan, &why);
        hf_gc_plan_mark_end(m->plan, status);
    }
    hf_gc_source_close(&file);
    if (status == HF_INVALID || status == HF_FOREIGN) {
        if (m->sweep->unreadable.text[0] == '\0')
            hf_error_set(&m->sweep->unreadable, status, "%s: %s", path,
                         why.text[0] != '\0'
                             ? why.text
                             : "its path, or a path in it, is too long or contains \"..\"");
        return HF_OK;
    }
    if (status != HF_OK)
        return hf_error_set(m->err, status, "%s: %s", path,
                            why.text[0] != '\0' ? why.text : hf_status_text(status));
    return HF_OK;
}

/* ---------------------------------------------------------------------------- own checkpoints */

static enum hf_status read_one(void *arg, const char *folder, const struct hf_gc_checkpoint *one)
{
    struct marking *m = arg;
    const struct hf_gc_sweep *sweep = m->sweep;
    enum hf_status status = go_on(sweep, m->err);
    bool discarded = hf_gc_ids_have(sweep->discards, sweep->discard_count, one->id);

    if (status == HF_OK && discarded && sweep->review.identify != NULL)
        status = sweep->review.identify(sweep->review.arg, folder, one, &discarded, m->err);
    if (status == HF_OK && !discarded)
        status = hf_gc_plan_written(m->plan, one);
    return status == HF_OK ? checkpoint_mark(m, folder, discarded, one) : status;
}

static uint64_t first_unread(const struct hf_gc_checkpoints *listed,
                             const struct hf_gc_checkpoints *done)
{
    for (size_t i = 0; i < listed->count; i++) {
        if (hf_gc_checkpoints_find(done, listed->list[i].id) == NULL)
            return listed->list[i].id;
    }
    return 0;
}

/* Reads the checkpoints that the daemon listed, and those that are in the folder beside
 * them, which stay as well. The list is of one moment, so once all of it was read, newer
 * checkpoints do not matter: they can only build on these. */
static enum hf_status mark_listed(struct marking *m)
{
    const struct hf_gc_sweep *sweep = m->sweep;
    struct hf_gc_checkpoints there = {0};
    struct hf_gc_checkpoints listed = {0};
    struct hf_gc_checkpoints done = {0};
    bool gone = false;

    enum hf_status status =
        hf_gc_checkpoints_list(sweep->files, sweep->roots[0], sweep->found, &there, m->err);
    for (size_t i = 0; status == HF_OK && i < sweep->listed_count; i++) {
        const struct hf_gc_checkpoint *seen = hf_gc_checkpoints_find(&there, sweep->listed[i]);
        const struct hf_gc_checkpoint one = {.id = sweep->listed[i]};
        status = hf_gc_checkpoints_add(&listed, seen != NULL ? seen : &one);
    }
    if (status == HF_OK)
        status =
            hf_gc_checkpoints_read(sweep->roots[0], &listed, &done, read_one, m, &gone, m->err);
    if (status == HF_OK && gone && !HF_MUTANT(gc_passes_over_gone))
        status = hf_error_set(m->err, HF_CONFLICT,
                              "%s: a listed checkpoint no longer exists: chk-%" PRIu64
                              "/_metadata is missing or empty",
                              sweep->roots[0], first_unread(&listed, &done));
    if (status == HF_OK)
        status = hf_gc_checkpoints_read(sweep->roots[0], &there, &done, read_one, m, &gone, m->err);
    hf_free(there.list);
    hf_free(listed.list);
    hf_free(done.list);
    return status;
}

struct also {
    struct marking *marking;
    const char *folder;
    size_t found;
};

/* A folder of savepoints: reads each folder in it that has `_metadata`. */
static enum hf_status on_also(void *arg, const struct hf_gc_entry *entry)
{
    struct also *also = arg;
    char folder[HF_GC_FILES_PATH_MAX];

    if (entry->kind != HF_GC_DIRECTORY)
        return HF_OK;
    enum hf_status status =
        hf_gc_path(folder, also->marking->err, "%s/%s", also->folder, entry->path);
    if (status == HF_OK)
        status = checkpoint_mark(also->marking, folder, false, NULL);
    also->found += status == HF_OK;
    return status == HF_NOT_FOUND ? HF_OK : status;
}

/* Marks a place that the user named: a checkpoint or savepoint itself, or a folder of
 * such. */
static enum hf_status mark_also(struct marking *m, const char *folder)
{
    struct hf_gc_files *files = m->sweep->files;
    struct also also = {m, folder, 0};

    enum hf_status status = checkpoint_mark(m, folder, false, NULL);
    if (status != HF_NOT_FOUND)
        return status;
    status = files->ops->list(files, folder, false, on_also, &also, m->err);
    /* The user named this folder to protect what is in it. Nothing is in it, so the path is
     * probably mistyped, and going on would delete what was to be kept. */
    if (status == HF_NOT_FOUND || (status == HF_OK && also.found == 0))
        return hf_error_set(m->err, HF_NOT_FOUND, "%s contains no checkpoint or savepoint", folder);
    return status;
}

/* ---------------------------------------------------------------------------- calls */

/* Takes the job id from the folders' names. Without that name it is not known whose
 * files a folder holds. */
static enum hf_status check_roots(struct hf_gc_sweep *sweep, struct hf_error *err)
{
    struct hf_bytes job = last_segment(sweep->roots[0]);

    for (size_t i = 0; i < sweep->root_count; i++) {
        struct hf_bytes name = last_segment(sweep->roots[i]);
        if (!hf_gc_job_is_valid(name))
            return hf_error_set(err, HF_INVALID,
                                "%s is not a job's directory: its name is not a job ID. If several "
                                "jobs share a directory (execution.checkpointing.create-subdir: "
                                "false), the owner of a file is unknown, so nothing is deleted",
                                sweep->roots[i]);
        if (!hf_bytes_equal(name, job))
            return hf_error_set(err, HF_INVALID, "%s and %s belong to different jobs",
                                sweep->roots[0], sweep->roots[i]);
    }
    memcpy(sweep->settings.job, job.data, job.size);
    sweep->settings.job[job.size] = '\0';
    return HF_OK;
}

/* Reads a folder to its end. Without a list of the daemon's that is how the job's own
 * checkpoints are found. */
static enum hf_status mark_folder(struct marking *m, const char *root, struct hf_gc_found *found)
{
    struct hf_gc_reading reading = {0};
    enum hf_status status =
        hf_gc_reading_finish(&reading, m->sweep->files, root, found, read_one, m, m->err);

    hf_gc_reading_release(&reading);
    return status;
}

static enum hf_status mark_own(struct marking *m)
{
    struct hf_gc_sweep *sweep = m->sweep;
    uint64_t newest = 0;
    enum hf_status status =
        sweep->listed_count > 0 ? mark_listed(m) : mark_folder(m, sweep->roots[0], sweep->found);

    for (size_t i = 0; status == HF_OK && i < sweep->discard_count; i++)
        status = hf_gc_plan_discarded(m->plan, sweep->discards[i]);
    for (size_t i = 0; status == HF_OK && i < sweep->also_count; i++)
        status = mark_also(m, sweep->also[i]);
    /* A discard follows each commit, and deletes only the files of checkpoints that it names. */
    if (status == HF_OK && sweep->found == NULL && sweep->review.order != NULL)
        status = sweep->review.order(sweep->review.arg, hf_gc_plan_checkpoints(m->plan), &newest,
                                     m->err);
    return status == HF_OK ? hf_gc_plan_order(m->plan, newest) : status;
}

/* The names are the reason why there is no room for more. */
static enum hf_status failure_tell(const struct hf_gc_sweep *sweep, enum hf_status status,
                                   struct hf_error *err)
{
    if (status == HF_NO_MEMORY || status == HF_TOO_LARGE)
        hf_error_set(err, status, "the checkpoints of %s reference too many files",
                     sweep->roots[0]);
    return status;
}

enum hf_status hf_gc_sweep_mark(struct hf_gc_sweep *sweep, struct hf_gc_plan **out_plan,
                                struct hf_error *err)
{
    struct marking m = {.sweep = sweep, .err = err};

    hf_assert(sweep->root_count > 0 && sweep->root_count <= HF_GC_ROOTS_MAX);
    enum hf_status status = check_roots(sweep, err);
    if (status != HF_OK)
        return status;
    sweep->unreadable.text[0] = '\0';
    m.plan = hf_gc_plan_new(&sweep->settings);
    if (m.plan == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while building the plan");
    if (sweep->found != NULL) {
        sweep->found->discards = sweep->discards;
        sweep->found->discard_count = sweep->discard_count;
        hf_gc_plan_found(m.plan, sweep->found);
    }
    status = mark_own(&m);
    hf_gc_plan_found(m.plan, NULL);
    if (status != HF_OK) {
        hf_gc_plan_free(m.plan);
        return failure_tell(sweep, status, err);
    }
    *out_plan = m.plan;
    return HF_OK;
}

struct listing {
    const struct hf_gc_sweep *sweep;
    const struct hf_gc_plan *plan;
    struct hf_error *err;
    hf_gc_judged judged;
    void *arg;
    size_t root;
};

/* Links and sockets are never Flink's. */
enum hf_gc_reason hf_gc_sweep_judge(const struct hf_gc_sweep *sweep, const struct hf_gc_plan *plan,
                                    size_t root, const struct hf_gc_entry *entry)
{
    const struct hf_gc_file file = {HF_BYTES_OF_STRING(entry->path), entry->modified_ms,
                                    entry->kind == HF_GC_DIRECTORY};
    enum hf_gc_reason reason =
        entry->kind == HF_GC_OTHER ? HF_GC_FOREIGN : hf_gc_plan_judge(plan, &file);
    const struct hf_gc_review *review = &sweep->review;

    return review->file != NULL ? review->file(review->arg, root, entry, reason) : reason;
}

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    struct listing *listing = arg;
    enum hf_gc_reason reason =
        hf_gc_sweep_judge(listing->sweep, listing->plan, listing->root, entry);
    enum hf_status status = go_on(listing->sweep, listing->err);

    return status == HF_OK ? listing->judged(listing->arg, listing->root, entry, reason) : status;
}

/* Whether all files that the discards free are known already. */
static bool has_found(const struct hf_gc_sweep *sweep, const struct hf_gc_plan *plan)
{
    return sweep->found != NULL && sweep->files->ops->list_within != NULL &&
           sweep->found->inside.failed == HF_OK && sweep->found->owned.failed == HF_OK &&
           !hf_gc_plan_releases(plan);
}

enum hf_status hf_gc_sweep_list(const struct hf_gc_sweep *sweep, const struct hf_gc_plan *plan,
                                hf_gc_judged judged, void *arg, struct hf_error *err)
{
    if (has_found(sweep, plan)) {
        struct listing listing = {sweep, plan, err, judged, arg, 0};
        return hf_gc_found_walk(sweep->found, on_entry, &listing);
    }
    for (size_t i = 0; i < sweep->root_count; i++) {
        struct listing listing = {sweep, plan, err, judged, arg, i};
        enum hf_status status =
            sweep->files->ops->list(sweep->files, sweep->roots[i], true, on_entry, &listing, err);
        if (status != HF_OK && status != HF_NOT_FOUND)
            return status;
    }
    return HF_OK;
}
