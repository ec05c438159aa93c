#include "maintenance/inventory/tree/storage_search.h"

#include "base/memory.h"
#include "base/mutant.h"

#include <string.h>

/* A directory in which a job may complete checkpoints. */
struct hf_gc_search_job {
    struct hf_gc_reading reading;
    char path[];
};

struct reader {
    const struct hf_gc_search *search;
    struct hf_error *err;
};

static enum hf_status read_one(void *arg, const char *folder, const struct hf_gc_checkpoint *one)
{
    const struct reader *r = arg;

    return r->search->read(r->search->arg, folder, one, r->err);
}

static enum hf_status failed(const struct hf_gc_search *s, const char *path,
                             const struct hf_error *why)
{
    return s->failed != NULL && why->status != HF_NO_MEMORY && why->status != HF_CANCELED
               ? s->failed(s->arg, path, why)
               : why->status;
}

/* ---------------------------------------------------------------------------- the first visit */

/* Takes the reading over. */
static enum hf_status job_add(struct hf_gc_search *s, const char *path,
                              struct hf_gc_reading *reading)
{
    struct hf_gc_search_job **all = hf_grow((void *)s->jobs, s->count, sizeof *all);

    if (all == NULL)
        return HF_NO_MEMORY;
    s->jobs = all;
    struct hf_gc_search_job *job = hf_calloc(1, sizeof *job + strlen(path) + 1);
    if (job == NULL)
        return HF_NO_MEMORY;
    job->reading = *reading;
    *reading = (struct hf_gc_reading){0};
    memcpy(job->path, path, strlen(path) + 1);
    all[s->count++] = job;
    return HF_OK;
}

static enum hf_status on_directory(void *arg, const struct hf_tree_directory *d,
                                   struct hf_error *err)
{
    struct hf_gc_search *s = arg;
    struct hf_gc_reading reading = {0};
    bool has_lost_one = false;

    if (s->own != NULL && strcmp(d->path, s->own) == 0)
        return HF_OK;
    enum hf_status status =
        d->metadata != NULL ? s->read(s->arg, d->path, d->metadata, err) : HF_OK;
    if (status != HF_OK && status != HF_NOT_FOUND)
        return status;
    if (!d->is_named_job && HF_MUTANT(gc_skips_neighbours_without_subdirectory))
        return HF_OK;
    status = hf_gc_checkpoints_read(d->path, &d->checkpoints, &reading.read, read_one,
                                    &(struct reader){s, err}, &has_lost_one, err);
    reading.is_whole = !has_lost_one;
    if (status == HF_OK && d->may_get_checkpoints && !d->is_incomplete)
        status = job_add(s, d->path, &reading);
    hf_gc_reading_release(&reading);
    return status;
}

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    const struct hf_gc_search *s = arg;

    return s->file != NULL && entry->kind == HF_GC_FILE ? s->file(s->arg, entry->path) : HF_OK;
}

static enum hf_status on_failure(void *arg, const struct hf_tree_directory *d,
                                 const struct hf_error *why)
{
    return why->status == HF_NOT_FOUND ? HF_OK : failed(arg, d->path, why);
}

static enum hf_status on_unfollowed(void *arg, const char *path)
{
    const struct hf_gc_search *s = arg;

    return s->unfollowed != NULL ? s->unfollowed(s->arg, path) : HF_OK;
}

static enum hf_status on_followed(void *arg, const char *path, const char *target)
{
    const struct hf_gc_search *s = arg;

    return s->followed != NULL ? s->followed(s->arg, path, target) : HF_OK;
}

static bool enters(void *arg, const char *path)
{
    const struct hf_gc_search *s = arg;

    return s->enters == NULL || s->enters(s->arg, path);
}

static bool goes_on(void *arg)
{
    const struct hf_gc_search *s = arg;

    return s->go_on == NULL || s->go_on(s->arg);
}

enum hf_status hf_gc_search_add(struct hf_gc_search *search, const char *directory, bool is_deep,
                                struct hf_error *err)
{
    if (search->walk.files == NULL)
        search->walk = (struct hf_tree_walk){.files = search->files,
                                             .goal = HF_TREE_REFERENCES,
                                             .entry = on_entry,
                                             .visit = on_directory,
                                             .failed = on_failure,
                                             .unfollowed = on_unfollowed,
                                             .followed = on_followed,
                                             .enters = enters,
                                             .go_on = goes_on,
                                             .arg = search};
    return HF_MUTANT(gc_skips_neighbours) ? HF_OK
                                          : hf_tree_add(&search->walk, directory, is_deep, err);
}

/* ---------------------------------------------------------------------------- the last visit */

/* A job that outruns the reader has no further references to other directories in its later
 * checkpoints, so one checkpoint of this round is enough. */
static enum hf_status visit_last(void *arg, size_t index, struct hf_error *err)
{
    struct hf_gc_search *s = arg;
    struct hf_gc_search_job *job = s->jobs[index];
    const size_t known = job->reading.read.count;
    struct hf_error why = {0};

    if (!goes_on(s))
        return hf_error_set(err, HF_CANCELED, "cancelled on request");
    enum hf_status status = hf_gc_reading_finish(&job->reading, s->files, job->path, NULL, read_one,
                                                 &(struct reader){s, &why}, &why);
    if (status == HF_OK || (status == HF_CONFLICT && job->reading.read.count > known))
        return HF_OK;
    if (why.text[0] == '\0')
        hf_error_set(&why, status, "%.300s: %s", job->path, hf_status_text(status));
    why.status = status;
    status = failed(s, job->path, &why);
    return status == HF_OK ? HF_OK : hf_error_set(err, status, "%s", why.text);
}

/* Without another job, no job can have taken files over. */
enum hf_status hf_gc_search_confirm(struct hf_gc_search *search, struct hf_error *err)
{
    if (search->count == 0)
        return HF_OK;
    enum hf_status status = hf_tree_add_new_jobs(&search->walk, err);
    return status == HF_OK ? hf_gc_files_each(search->files, search->count, visit_last, search, err)
                           : status;
}

void hf_gc_search_release(struct hf_gc_search *search)
{
    for (size_t i = 0; i < search->count; i++) {
        hf_gc_reading_release(&search->jobs[i]->reading);
        hf_free(search->jobs[i]);
    }
    hf_free((void *)search->jobs);
    hf_tree_walk_release(&search->walk);
}
