#include "gc/sweep/storage_search.h"

#include "base/memory.h"
#include "base/mutant.h"

#include <string.h>

struct hf_gc_search_directory {
    struct hf_gc_reading reading;
    bool is_given;
    bool is_deep;
    /* It is named after a job, or has chk-N directories. */
    bool has_checkpoints;
    bool is_named_job;
    /* A new job may appear in it. */
    bool has_jobs;
    /* No checkpoint was found in it, so Flink's names below it may be a user's directories. */
    bool may_be_tenant;
    /* It is called "shared" or "taskowned", and its first state file ends its listing. */
    bool may_be_state;
    bool has_failed;
    char path[];
};

struct visit {
    struct hf_gc_search *search;
    struct hf_gc_search_directory *d;
    bool is_first;
    /* The subdirectories, each as its kind, its name and a NUL. */
    struct hf_buf below;
    bool has_metadata;
    struct hf_gc_checkpoint metadata;
    struct hf_error why;
};

bool hf_gc_is_series_name(struct hf_bytes name)
{
    const size_t key = HF_GC_SERIES_KEY_SIZE;
    const size_t job = name.size > 7 + key ? HF_GC_JOB_SIZE + 1 : 0;

    return name.size == 7 + job + key && memcmp(name.data, "mirror-", 7) == 0 &&
           (job == 0 || (hf_gc_job_is_valid((struct hf_bytes){name.data + 7, job - 1}) &&
                         name.data[6 + job] == '-')) &&
           hf_hex_is((struct hf_bytes){name.data + 7 + job, key}, key);
}

static bool is_job(const char *name)
{
    return hf_gc_job_is_valid(HF_BYTES_OF_STRING(name));
}

/* Does nothing for a directory that is already queued. */
static enum hf_status enqueue(struct hf_gc_search *s, const char *path,
                              struct hf_gc_search_directory kind)
{
    const size_t size = hf_path_size(path, 0);
    const size_t known = s->paths.count;

    s->paths.count_max = SIZE_MAX;
    enum hf_status status =
        hf_gc_refs_add(&s->paths, (struct hf_bytes){(const uint8_t *)path, size});
    if (status != HF_OK || s->paths.count == known)
        return status;
    struct hf_gc_search_directory **all = hf_grow((void *)s->directories, s->count, sizeof *all);
    if (all == NULL)
        return HF_NO_MEMORY;
    s->directories = all;
    struct hf_gc_search_directory *d = hf_calloc(1, sizeof *d + size + 1);
    if (d == NULL)
        return HF_NO_MEMORY;
    *d = kind;
    memcpy(d->path, path, size);
    all[s->count++] = d;
    return HF_OK;
}

/* ---------------------------------------------------------------------------- one directory */

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    struct visit *v = arg;
    struct hf_gc_search *s = v->search;
    char path[HF_GC_FILES_PATH_MAX];
    uint64_t id;

    if (v->d->may_be_state && entry->kind == HF_GC_FILE &&
        hf_gc_is_uuid(HF_BYTES_OF_STRING(entry->path)))
        return HF_EXISTS;
    if (entry->kind == HF_GC_FILE && strcmp(entry->path, "_metadata") == 0) {
        v->has_metadata = true;
        v->metadata = (struct hf_gc_checkpoint){0, entry->size, entry->modified_ms};
    } else if (entry->kind == HF_GC_FILE) {
        if (v->is_first && s->file != NULL &&
            hf_gc_path(path, NULL, "%s/%s", v->d->path, entry->path) == HF_OK)
            return s->file(s->arg, path);
    } else if (hf_gc_chk_parse(HF_BYTES_OF_STRING(entry->path), &id) &&
               (!v->d->may_be_tenant || v->d->is_named_job)) {
        v->d->has_checkpoints |= !HF_MUTANT(gc_skips_neighbours_without_subdirectory);
    } else {
        v->d->has_jobs |= is_job(entry->path);
        hf_buf_append_u8(&v->below, (uint8_t)entry->kind);
        hf_buf_append(&v->below, entry->path, strlen(entry->path) + 1);
    }
    return v->below.failed;
}

static bool is_state(const char *name)
{
    return strcmp(name, "shared") == 0 || strcmp(name, "taskowned") == 0;
}

/* Only fsck writes to lost+found. ForSt and file merging create op_* and job_* in shared/. */
static bool may_have_checkpoints(const struct visit *v, const char *name)
{
    static const char *const anywhere[] = {".holdfast", "lost+found", "job-result-store",
                                           "application-result-store"};

    for (size_t i = 0; i < HF_COUNT_OF(anywhere); i++) {
        if (strcmp(name, anywhere[i]) == 0)
            return false;
    }
    if (v->d->has_checkpoints &&
        (strcmp(name, "dstl") == 0 || (is_state(name) && !v->d->may_be_tenant)))
        return false;
    if (v->d->may_be_state && (strncmp(name, "op_", 3) == 0 || strncmp(name, "job_", 4) == 0))
        return false;
    return is_job(name) || (v->d->is_deep && (v->d->is_given || !v->has_metadata) &&
                            !hf_gc_is_series_name(HF_BYTES_OF_STRING(name)));
}

static enum hf_status enqueue_below(struct visit *v, enum hf_gc_kind kind, const char *name)
{
    struct hf_gc_search *s = v->search;
    const struct hf_gc_files_ops *ops = s->files->ops;
    char path[HF_GC_FILES_PATH_MAX];
    char resolved[HF_GC_FILES_PATH_MAX];
    const char *at = path;

    if (!may_have_checkpoints(v, name) ||
        hf_gc_path(path, NULL, "%s/%s", v->d->path, name) != HF_OK)
        return HF_OK;
    if (kind == HF_GC_OTHER) {
        if (!(v->d->is_given || is_job(name)) || ops->resolve == NULL ||
            !ops->resolve(s->files, path, resolved) || HF_MUTANT(gc_skips_linked_neighbours) ||
            hf_path_is_below(v->d->path, resolved))
            return HF_OK;
        at = resolved;
    }
    if (s->enters != NULL && !s->enters(s->arg, at))
        return HF_OK;
    return enqueue(
        s, at,
        (struct hf_gc_search_directory){.is_deep = v->d->is_deep,
                                        .has_checkpoints = is_job(name),
                                        .is_named_job = is_job(name),
                                        .may_be_state = v->d->has_checkpoints && is_state(name)});
}

static enum hf_status list(struct visit *v)
{
    struct hf_gc_search *s = v->search;
    const char *path = v->d->path[0] != '\0' ? v->d->path : "/";

    enum hf_status status = s->files->ops->list(s->files, path, false, on_entry, v, &v->why);
    if (status == HF_EXISTS)
        status = HF_OK;
    for (size_t at = 0; status == HF_OK && at < v->below.size;) {
        const char *name = (const char *)v->below.data + at + 1;
        status = enqueue_below(v, (enum hf_gc_kind)v->below.data[at], name);
        at += strlen(name) + 2;
    }
    if (status == HF_OK && v->has_metadata && v->is_first)
        status = s->read(s->arg, v->d->path, &v->metadata, &v->why);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

static enum hf_status read_one(void *arg, const char *folder, const struct hf_gc_checkpoint *one)
{
    struct visit *v = arg;

    return v->search->read(v->search->arg, folder, one, &v->why);
}

/* A name of 32 hex digits, "shared" or "chk-1" may also be that of a tenant, with checkpoint
 * directories below it. */
static enum hf_status visit_first(struct visit *v)
{
    struct hf_gc_search_directory *d = v->d;
    enum hf_status status = HF_OK;

    if (!d->is_named_job)
        status = list(v);
    if (status == HF_OK && d->has_checkpoints)
        status =
            hf_gc_reading_go_on(&d->reading, v->search->files, d->path, NULL, read_one, v, &v->why);
    d->may_be_tenant = d->has_checkpoints && d->is_deep && d->reading.read.count == 0;
    if (status == HF_OK && d->may_be_tenant)
        status = list(v);
    return status;
}

/* A job that outruns the reader has no further references to other directories in its later
 * checkpoints, so one checkpoint of this round is enough. */
static enum hf_status visit_last(struct visit *v)
{
    struct hf_gc_reading *reading = &v->d->reading;
    const size_t known = reading->read.count;

    if (!v->d->has_checkpoints)
        return HF_OK;
    enum hf_status status =
        hf_gc_reading_finish(reading, v->search->files, v->d->path, NULL, read_one, v, &v->why);
    return status == HF_CONFLICT && reading->read.count > known ? HF_OK : status;
}

static enum hf_status visit_again(struct visit *v)
{
    return v->d->has_jobs ? list(v) : HF_OK;
}

/* ---------------------------------------------------------------------------- rounds */

struct round {
    struct hf_gc_search *search;
    size_t first;
    enum hf_status (*step)(struct visit *v);
};

static enum hf_status visit_task(void *arg, size_t index, struct hf_error *err)
{
    const struct round *round = arg;
    struct hf_gc_search *s = round->search;
    struct visit v = {.search = s,
                      .d = s->directories[round->first + index],
                      .is_first = round->step == visit_first,
                      .below = HF_BUF(SIZE_MAX / 2)};

    if (s->go_on != NULL && !s->go_on(s->arg))
        return hf_error_set(err, HF_CANCELED, "cancelled on request");
    enum hf_status status = v.d->has_failed ? HF_OK : round->step(&v);
    hf_buf_release(&v.below);
    if (status == HF_OK)
        return HF_OK;
    v.d->has_failed = true;
    if (v.why.text[0] == '\0')
        hf_error_set(&v.why, status, "%.300s: %s", v.d->path, hf_status_text(status));
    v.why.status = status;
    if (s->failed != NULL && status != HF_NO_MEMORY && status != HF_CANCELED)
        status = s->failed(s->arg, v.d->path, &v.why);
    return status == HF_OK ? HF_OK : hf_error_set(err, status, "%s", v.why.text);
}

static enum hf_status visit_from(struct hf_gc_search *s, size_t first,
                                 enum hf_status (*step)(struct visit *v), struct hf_error *err)
{
    return hf_gc_files_each(s->files, s->count - first, visit_task, &(struct round){s, first, step},
                            err);
}

static enum hf_status visit_new(struct hf_gc_search *s, struct hf_error *err)
{
    enum hf_status status = HF_OK;

    while (status == HF_OK && s->visited < s->count) {
        const size_t first = s->visited;
        s->visited = s->count;
        status = visit_from(s, first, visit_first, err);
    }
    return status;
}

enum hf_status hf_gc_search_add(struct hf_gc_search *search, const char *directory, bool is_deep,
                                struct hf_error *err)
{
    const struct hf_gc_search_directory given = {.is_given = true, .is_deep = is_deep};

    if (!HF_MUTANT(gc_skips_neighbours) && enqueue(search, directory, given) != HF_OK)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    return visit_new(search, err);
}

/* Without another job, no job can have taken files over. */
enum hf_status hf_gc_search_confirm(struct hf_gc_search *search, struct hf_error *err)
{
    bool has_job = false;

    for (size_t i = 0; i < search->count; i++)
        has_job = has_job || search->directories[i]->has_checkpoints;
    if (!has_job)
        return HF_OK;
    enum hf_status status = visit_from(search, 0, visit_again, err);
    if (status == HF_OK)
        status = visit_new(search, err);
    return status == HF_OK ? visit_from(search, 0, visit_last, err) : status;
}

void hf_gc_search_release(struct hf_gc_search *search)
{
    for (size_t i = 0; i < search->count; i++) {
        hf_gc_reading_release(&search->directories[i]->reading);
        hf_free(search->directories[i]);
    }
    hf_free((void *)search->directories);
    hf_gc_refs_release(&search->paths);
}
