/* Sorts the entries of one listing into directories. The entries come in any order, so a directory
 * whose kind is not certain is resolved at the end. */
#include "maintenance/executor/original_times.h"
#include "maintenance/usage/survey_parts.h"

#include "gc/sweep/job_results.h"
#include "maintenance/usage/layout.h"
#include "maintenance/usage/problems.h"
#include "maintenance/verify/lineage.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct listing {
    struct hf_surveying *s;
    size_t top;
    bool keeps_files;
    bool may_have_restored_times;
    /* In a bucket: the paths of the listed directories that have a `.holdfast`. */
    json_t *work_parents;
    struct hf_original_times times;
    /* Consecutive entries are mostly in one directory. */
    struct hf_surveyed *last;
    size_t record_bytes;
    struct hf_error err;
};

static enum hf_status directory_new(struct listing *l, enum hf_survey_kind kind,
                                    struct hf_bytes path)
{
    struct hf_survey *survey = &l->s->is;

    if (survey->count == HF_SURVEY_DIRECTORIES_MAX)
        return hf_error_set(&l->err, HF_TOO_LARGE,
                            "%.300s has more than %d directories (limit "
                            "HF_SURVEY_DIRECTORIES_MAX); specify a subdirectory",
                            survey->uri, HF_SURVEY_DIRECTORIES_MAX);
    struct hf_survey_directory **all =
        hf_grow((void *)survey->directories, survey->count, sizeof *all);
    if (all == NULL)
        return hf_surveying_no_memory(&l->err);
    survey->directories = all;
    struct hf_surveyed *d = hf_calloc(1, sizeof *d + path.size + 2);
    if (d == NULL)
        return hf_surveying_no_memory(&l->err);
    d->key[0] = (char)('a' + kind);
    memcpy(d->key + 1, path.data, path.size);
    d->is = (struct hf_survey_directory){.kind = kind,
                                         .path = d->key + 1,
                                         .cluster = "",
                                         .name = "",
                                         .result = "",
                                         .note = "",
                                         .problem = "",
                                         .run = "",
                                         .run_folder = ""};
    all[survey->count++] = &d->is;
    HASH_ADD_KEYPTR(hh, l->s->by_key, d->key, path.size + 1, d);
    l->last = d;
    return d->not_added ? hf_surveying_no_memory(&l->err) : HF_OK;
}

/* Sets l->last. */
static enum hf_status directory_select(struct listing *l, enum hf_survey_kind kind,
                                       struct hf_bytes path)
{
    const struct hf_surveyed *last = l->last;

    if (last != NULL && last->is.kind == kind && last->hh.keylen == path.size + 1 &&
        memcmp(last->is.path, path.data, path.size) == 0)
        return HF_OK;
    l->last = hf_surveying_find(l->s, kind, path);
    return l->last != NULL ? HF_OK : directory_new(l, kind, path);
}

static void sum_add(struct hf_survey_sum *sum, const struct hf_gc_entry *entry)
{
    sum->files++;
    sum->bytes += entry->size;
}

static enum hf_status checkpoint_add(struct listing *l, uint64_t id,
                                     const struct hf_gc_entry *entry)
{
    struct hf_survey_directory *d = &l->last->is;
    struct hf_survey_checkpoint *all = hf_grow(d->checkpoints, d->checkpoint_count, sizeof *all);

    if (all == NULL)
        return hf_surveying_no_memory(&l->err);
    d->checkpoints = all;
    all[d->checkpoint_count++] = (struct hf_survey_checkpoint){.id = id,
                                                               .size = entry->size,
                                                               .modified_ms = entry->modified_ms,
                                                               .written_ms = entry->modified_ms};
    return HF_OK;
}

static enum hf_status trash_take(struct listing *l, const struct hf_gc_entry *entry)
{
    static const char pins[] = "/.holdfast/pins/";
    const char *pin = strstr(entry->path, pins);
    char name[HF_GC_FILES_PATH_MAX];

    if (l->s->options->finds_problems && !hf_survey_note_run(l->s, entry->path))
        return hf_surveying_no_memory(&l->err);
    if (strstr(entry->path, "/.holdfast/trash/") != NULL ||
        strstr(entry->path, "/.holdfast/replaced/") != NULL) {
        sum_add(&l->last->trash, entry);
        return HF_OK;
    }
    l->last->is.has_recorded_sources |= strstr(entry->path, "/.holdfast/sources/") != NULL;
    if (pin == NULL)
        return HF_OK;
    snprintf(name, sizeof name, "%.*s/%s", (int)(pin - entry->path), entry->path,
             pin + sizeof pins - 1);
    return hf_gc_refs_add(&l->s->pins, HF_BYTES_OF_STRING(name)) == HF_OK
               ? HF_OK
               : hf_surveying_no_memory(&l->err);
}

/* The files behind a link are not counted, but Flink's checkpoints there keep what they reference. */
static enum hf_status link_take(struct listing *l, const char *path)
{
    struct hf_surveying *s = l->s;
    char target[HF_GC_FILES_PATH_MAX];
    struct hf_error why;

    if (!hf_surveying_leads_outside(s, path, target))
        return HF_OK;
    hf_error_set(&why, HF_UNAVAILABLE, "%.200s is a symbolic link to %.200s, which is not counted",
                 path, target);
    hf_surveying_skip(s, why.text, false);
    s->is.skipped_links++;
    return hf_surveying_follow(s, path, target) ? HF_OK : hf_surveying_no_memory(&l->err);
}

/* A sweep reads a chk-N that is a symbolic link as one of the job's checkpoints. */
static enum hf_status linked_checkpoint_take(struct listing *l, const char *link)
{
    struct hf_gc_files *files = l->s->is.files;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    struct hf_error ignored;

    if (hf_gc_path_in(path, NULL, link, "_metadata") != HF_OK)
        return HF_OK;
    const struct hf_layout layout = hf_layout_of(HF_BYTES_OF_STRING(path), l->top, false);
    if (layout.kind != HF_SURVEY_JOB || !layout.is_metadata ||
        files->ops->stat(files, path, &entry, &ignored) != HF_OK)
        return HF_OK;
    const size_t skip = l->top + (layout.size > l->top);
    enum hf_status status = directory_select(
        l, HF_SURVEY_JOB, (struct hf_bytes){(const uint8_t *)path + skip, layout.size - skip});
    if (status == HF_OK)
        status = checkpoint_add(l, layout.id, &entry);
    if (status != HF_OK)
        return status;
    struct hf_surveyed *d = l->last;
    d->is.checkpoints[d->is.checkpoint_count - 1].is_linked = true;
    d->is_certain = d->has_state = true;
    if (entry.modified_ms > d->is.last_write_ms)
        d->is.last_write_ms = entry.modified_ms;
    return HF_OK;
}

static enum hf_status record_add(struct listing *l, const struct hf_gc_entry *entry, size_t size)
{
    struct hf_records *records = &l->last->records;
    struct hf_gc_entry below = *entry;

    below.path += size + (entry->path[size] == '/');
    l->record_bytes -= records->bytes.capacity;
    if (!hf_records_add(records, &below))
        return hf_surveying_no_memory(&l->err);
    l->record_bytes += records->bytes.capacity;
    if (l->record_bytes <= HF_SURVEY_LISTING_MAX)
        return HF_OK;
    return hf_error_set(&l->err, HF_TOO_LARGE,
                        "%.300s has too many files (limit HF_SURVEY_LISTING_MAX); specify a "
                        "subdirectory",
                        l->s->is.uri);
}

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    struct listing *l = arg;
    struct hf_bytes path = HF_BYTES_OF_STRING(entry->path);
    /* Some clients create an empty object "name/" for each directory of a bucket. */
    const bool is_marker = path.data[path.size - 1] == '/';
    const bool is_directory = entry->kind == HF_GC_DIRECTORY || is_marker;

    path.size -= is_marker;
    l->may_have_restored_times |=
        strstr(entry->path, l->s->options->skips_state ? "/.holdfast" : HF_RESTORED_TIMES) != NULL;
    const char *work = l->s->is.files->ops->flat ? strstr(entry->path, "/.holdfast") : NULL;
    if (work != NULL &&
        json_object_setn_new_nocheck(l->work_parents, entry->path, (size_t)(work - entry->path),
                                     json_true()) != 0)
        return hf_surveying_no_memory(&l->err);
    const struct hf_layout layout = hf_layout_of(path, l->top, is_directory);
    const size_t skip = l->top + (layout.size > l->top);
    enum hf_status status =
        directory_select(l, layout.kind, (struct hf_bytes){path.data + skip, layout.size - skip});
    if (status != HF_OK)
        return status;
    struct hf_surveyed *d = l->last;
    d->is_certain = d->is_certain || layout.is_certain;
    d->has_changelog = d->has_changelog || layout.is_changelog;
    d->is.has_copy = d->is.has_copy || layout.is_of_copy;
    d->has_state = d->has_state || (!layout.is_changelog && path.size > layout.size);
    if (entry->kind != HF_GC_DIRECTORY)
        sum_add(&d->is.total, entry);
    if (!is_directory) {
        d->lacks_time = d->lacks_time || entry->modified_ms == 0;
        if (entry->modified_ms > d->is.last_write_ms)
            d->is.last_write_ms = entry->modified_ms;
    }
    if (layout.kind == HF_SURVEY_TRASH)
        return entry->kind != HF_GC_DIRECTORY ? trash_take(l, entry) : HF_OK;
    if (layout.is_metadata && !(layout.kind == HF_SURVEY_JOB && l->s->options->skips_state))
        status = checkpoint_add(l, layout.id, entry);
    if (status == HF_OK && entry->kind == HF_GC_OTHER)
        status = link_take(l, entry->path);
    if (status == HF_OK && l->keeps_files && layout.kind < HF_SURVEY_TRASH)
        status = record_add(l, entry, layout.size);
    if (status == HF_OK && entry->kind == HF_GC_OTHER && !l->s->options->skips_state)
        status = linked_checkpoint_take(l, entry->path);
    return status;
}

/* ---------------------------------------------------------------------------- afterwards */

/* Adds the files of a directory that only resembled one of Flink's to the other files. */
static enum hf_status dissolve(struct listing *l, struct hf_surveyed *d)
{
    const struct hf_bytes first = {(const uint8_t *)d->is.path, strcspn(d->is.path, "/")};
    enum hf_status status = directory_select(l, HF_SURVEY_OTHER, first);

    if (status != HF_OK)
        return status;
    struct hf_surveyed *other = l->last;
    other->is_certain = true;
    other->is.total.files += d->is.total.files;
    other->is.total.bytes += d->is.total.bytes;
    if (d->is.last_write_ms > other->is.last_write_ms)
        other->is.last_write_ms = d->is.last_write_ms;
    return HF_OK;
}

static enum hf_status drop_uncertain(struct listing *l)
{
    struct hf_survey *survey = &l->s->is;
    size_t kept = 0;

    for (size_t i = 0; i < survey->count; i++) {
        struct hf_surveyed *d = HF_SURVEYED(survey->directories[i]);
        enum hf_status status = d->is_certain ? HF_OK : dissolve(l, d);
        if (status != HF_OK)
            return status;
    }
    for (size_t i = 0; i < survey->count; i++) {
        struct hf_surveyed *d = HF_SURVEYED(survey->directories[i]);
        if (d->is_certain && (d->is.kind < HF_SURVEY_TRASH || d->is.total.files > 0 ||
                              (d->is.kind == HF_SURVEY_MIRROR && l->s->options->skips_state))) {
            survey->directories[kept++] = &d->is;
            continue;
        }
        hf_assert(l->s->by_key != NULL);
        HASH_DEL(l->s->by_key, d);
        hf_buf_release(&d->records.bytes);
        hf_free(d->is.checkpoints);
        hf_free(d);
    }
    survey->count = kept;
    return HF_OK;
}

static int by_id(const void *a, const void *b)
{
    const struct hf_survey_checkpoint *one = a;
    const struct hf_survey_checkpoint *other = b;

    return (one->id > other->id) - (one->id < other->id);
}

static int by_path(const void *a, const void *b)
{
    const struct hf_survey_directory *one = *(struct hf_survey_directory *const *)a;
    const struct hf_survey_directory *other = *(struct hf_survey_directory *const *)b;
    int order = strcmp(one->path, other->path);

    return order != 0 ? order : (int)one->kind - (int)other->kind;
}

static int by_job(const void *a, const void *b)
{
    return strcmp((*(struct hf_surveyed *const *)a)->is.job,
                  (*(struct hf_surveyed *const *)b)->is.job);
}

static enum hf_status date_checkpoints(void *arg, size_t index, struct hf_error *err)
{
    struct listing *l = arg;
    struct hf_survey_directory *d = l->s->is.directories[index];
    const struct hf_error *denied = &l->times.notes.denied;
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = HF_OK;

    if (d->checkpoint_count == 0)
        return HF_OK;
    const size_t size = strlen(hf_survey_path(&l->s->is, d, path));
    for (size_t i = 0; status == HF_OK && i < d->checkpoint_count; i++) {
        struct hf_survey_checkpoint *checkpoint = &d->checkpoints[i];
        path[size] = '\0';
        if (checkpoint->id != 0 || d->kind == HF_SURVEY_JOB)
            snprintf(path + size, sizeof path - size, "/chk-%" PRIu64, checkpoint->id);
        status = hf_original_times_get(&l->times, path, &checkpoint->written_ms, err);
    }
    return status == HF_OK && denied->status != HF_OK &&
                   (d->checkpoint_count > 1 || l->s->is.count > 1)
               ? hf_error_set(err, denied->status, "%s", denied->text)
               : status;
}

static bool may_have_plans(const void *arg, const char *directory)
{
    const struct listing *l = arg;

    return strlen(directory) < l->top || json_object_get(l->work_parents, directory) != NULL;
}

static enum hf_status date_all(struct listing *l, struct hf_error *err)
{
    const struct hf_surveying *s = l->s;

    l->times = (struct hf_original_times){.notes.files = s->is.files,
                                          .has_no_notes = !l->may_have_restored_times,
                                          .may_have_plans = may_have_plans,
                                          .arg = l};
    /* The notes of the listed directory's own checkpoints are outside the listing. */
    for (size_t i = 0; i < s->is.count; i++) {
        if (s->is.directories[i]->path[0] == '\0' && s->is.directories[i]->checkpoint_count > 0)
            l->times.has_no_notes = false;
    }
    const enum hf_status status =
        hf_gc_files_each(s->is.files, s->is.count, date_checkpoints, l, err);
    hf_original_times_release(&l->times);
    return status;
}

static enum hf_status rank_checkpoints(void *arg, size_t index, struct hf_error *err)
{
    const struct hf_survey *survey = arg;
    struct hf_survey_directory *d = survey->directories[index];
    char uri[HF_GC_FILES_PATH_MAX];

    d->newest = d->checkpoint_count > 0 ? d->checkpoints : NULL;
    if (d->checkpoint_count < 2)
        return HF_OK;
    hf_auto_free struct hf_dated_checkpoint *dated = hf_calloc(d->checkpoint_count, sizeof *dated);
    if (dated == NULL)
        return hf_surveying_no_memory(err);
    for (size_t i = 0; i < d->checkpoint_count; i++)
        dated[i] =
            (struct hf_dated_checkpoint){d->checkpoints[i].id, d->checkpoints[i].written_ms, i};
    hf_lineage_sort(
        &(struct hf_lineage_directory){survey->storages, d->job, hf_survey_uri(survey, d, uri),
                                       d->checkpoint_count},
        dated);
    for (size_t i = 0; i < d->checkpoint_count; i++)
        d->checkpoints[dated[i].index].rank = (uint32_t)i;
    d->newest = &d->checkpoints[dated[0].index];
    return HF_OK;
}

/* Sets what the path and the whole content show. False: no memory. */
static bool describe(struct hf_surveying *s, struct hf_surveyed *d)
{
    char path[HF_GC_FILES_PATH_MAX];
    const char *name = strrchr(hf_survey_path(&s->is, &d->is, path), '/') + 1;
    struct hf_bytes cluster;

    if (d->lacks_time)
        d->is.last_write_ms = 0;
    if (d->is.checkpoint_count > 1)
        qsort(d->is.checkpoints, d->is.checkpoint_count, sizeof *d->is.checkpoints, by_id);
    if (d->is.kind == HF_SURVEY_JOB) {
        memcpy(d->is.job, name, HF_GC_JOB_SIZE);
        if (d->has_changelog && !d->has_state)
            d->is.kind = HF_SURVEY_CHANGELOG;
        s->jobs[s->job_count++] = d;
    } else if (d->is.kind == HF_SURVEY_HA) {
        d->is.cluster = hf_surveying_text(s, name);
    } else if (d->is.kind == HF_SURVEY_RESULTS) {
        char *id = path + (hf_layout_results(path) - path);
        d->is.is_per_deployment = hf_job_results_is_deployment(HF_BYTES_OF_STRING(id), &cluster);
        if (d->is.is_per_deployment)
            id[cluster.size] = '\0';
        d->is.cluster = hf_surveying_text(s, id);
    }
    return d->is.cluster != NULL;
}

/* A changelog belongs to a job if their ID is unique. Unrelated applications share the ID of zeros. */
static void pair_namesakes(struct hf_surveying *s)
{
    for (size_t first = 0, end = 0; first < s->job_count; first = end) {
        struct hf_surveyed *one = s->jobs[first];
        while (end < s->job_count && strcmp(s->jobs[end]->is.job, one->is.job) == 0)
            end++;
        for (size_t i = first; end - first > 1 && i < end; i++)
            s->jobs[i]->has_namesake = true;
        if (end - first == 2 && one->is.kind != s->jobs[first + 1]->is.kind &&
            strspn(one->is.job, "0") < HF_GC_JOB_SIZE) {
            one->partner = s->jobs[first + 1];
            one->partner->partner = one;
        }
    }
}

enum hf_status hf_survey_list(struct hf_surveying *s, bool keeps_files, struct hf_error *err)
{
    json_auto_t *work_parents = json_object();
    struct listing l = {.s = s,
                        .work_parents = work_parents,
                        .top = strlen(s->is.path),
                        .keeps_files = keeps_files};

    enum hf_status status = hf_survey_walk(s, s->is.path, true, on_entry, &l, err);
    if (status == HF_OK)
        status = drop_uncertain(&l);
    if (status == HF_OK && s->is.files->ops->flat)
        status = date_all(&l, err);
    if (status != HF_OK)
        return l.err.status != HF_OK ? hf_error_set(err, status, "%s", l.err.text) : status;
    if (s->is.count > 0)
        qsort((void *)s->is.directories, s->is.count, sizeof *s->is.directories, by_path);
    s->jobs = hf_calloc(s->is.count + 1, sizeof *s->jobs);
    for (size_t i = 0; s->jobs != NULL && i < s->is.count; i++) {
        if (!describe(s, HF_SURVEYED(s->is.directories[i])))
            return hf_surveying_no_memory(err);
    }
    if (s->jobs == NULL)
        return hf_surveying_no_memory(err);
    qsort((void *)s->jobs, s->job_count, sizeof *s->jobs, by_job);
    pair_namesakes(s);
    return hf_gc_files_each(s->is.files, s->is.count, rank_checkpoints, &s->is, err);
}
