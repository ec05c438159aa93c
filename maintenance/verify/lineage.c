#include "maintenance/verify/lineage.h"

#include "base/memory.h"
#include "gc/formats/state_backends.h"
#include "maintenance/storage/file_source.h"
#include "maintenance/verify/verifier.h"

#include <inttypes.h>
#include <string.h>

enum {
    /* No job starts and completes a checkpoint faster. */
    START_MS_MIN = 100,
    /* Flink's shortest checkpoint interval. */
    INTERVAL_MS_MIN = 10,
    /* A higher ID that is later by more than this counts as the newer one without a read. */
    COPY_MS_MAX = 60 * 60 * 1000,
};

struct profile {
    const char *uri;
    uint64_t id;
    /* {uri: time} of the shared and the exclusive state. The time is 0 if it is unknown. */
    json_t *shared, *exclusive;
    /* {name: 0} of the shared state in `_metadata` itself, and {ID: 0} of the state backends. */
    json_t *inlined, *backends;
    /* Of `_metadata`. NULL: it was not read. */
    struct hf_gc_files *storage;
    uint64_t modified_ms;
    /* It is missing, corrupt, or of another checkpoint. */
    bool is_lost;
};

static enum hf_status add(json_t *set, struct hf_bytes key)
{
    return json_object_size(set) < HF_VERIFY_FILES_MAX &&
                   json_object_setn_new_nocheck(set, (const char *)key.data, key.size,
                                                json_integer(0)) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

static enum hf_status on_head(void *arg, const struct hf_metadata_head *head)
{
    return head->checkpoint_id == ((const struct profile *)arg)->id ? HF_OK : HF_INVALID;
}

static enum hf_status on_backend(void *arg, struct hf_bytes id)
{
    return add(((const struct profile *)arg)->backends, id);
}

/* Flink closes a merged file at any time, so its time shows nothing. */
static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    const struct profile *p = arg;
    const bool is_shared = handle->role == HF_METADATA_SHARED;
    const bool is_relative = handle->kind == HF_METADATA_RELATIVE;
    char uri[HF_GC_FILES_PATH_MAX];

    if (handle->kind == HF_METADATA_INLINE || handle->kind == HF_METADATA_SEGMENT)
        return handle->role != HF_METADATA_EXCLUSIVE ? add(p->inlined, handle->path) : HF_OK;
    const enum hf_status status =
        hf_gc_path(uri, NULL, "%s%s%.*s", is_relative ? p->uri : "", is_relative ? "/" : "",
                   (int)handle->path.size, (const char *)handle->path.data);
    return status == HF_OK ? add(is_shared ? p->shared : p->exclusive, HF_BYTES_OF_STRING(uri))
                           : status;
}

static void profile_release(struct profile *p)
{
    json_decref(p->shared);
    json_decref(p->exclusive);
    json_decref(p->inlined);
    json_decref(p->backends);
    *p = (struct profile){0};
}

static void profile_read(struct hf_files_by_uri *places,
                         const struct hf_listed_checkpoint *checkpoint, struct profile *p)
{
    const struct hf_metadata_visitor visitor = {.arg = p, .head = on_head, .handle = on_handle};
    char metadata[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_file_source file = {0};
    struct hf_gc_entry entry;
    struct hf_error ignored;

    *p = (struct profile){.uri = checkpoint->uri,
                          .id = checkpoint->id,
                          .shared = json_object(),
                          .exclusive = json_object(),
                          .inlined = json_object(),
                          .backends = json_object()};
    enum hf_status status = hf_gc_path_in(metadata, &ignored, p->uri, "_metadata");
    if (status == HF_OK)
        status = hf_files_by_uri_find(places, metadata, &p->storage, path, &ignored);
    if (status == HF_OK)
        status = p->storage->ops->stat(p->storage, path, &entry, &ignored);
    if (status == HF_OK)
        status = hf_file_source_open_at(&file, p->storage, path, entry.size, &ignored);
    if (status == HF_OK) {
        p->modified_ms = entry.modified_ms;
        status = hf_metadata_read_backends(&file.source, &visitor, on_backend, &ignored);
        hf_file_source_close(&file);
    }
    if (status != HF_OK)
        profile_release(p);
    p->is_lost = status == HF_NOT_FOUND || (status == HF_INVALID && !file.failed);
}

/* Another storage has another clock. */
static void date_files(struct hf_files_by_uri *places, struct hf_gc_files *storage, json_t *files)
{
    hf_auto_free struct hf_gc_stat *items = hf_calloc(json_object_size(files) + 1, sizeof *items);
    json_auto_t *paths = json_array();
    json_auto_t *times = json_array();
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *other;
    struct hf_error ignored;
    size_t count = 0;
    const char *uri;
    json_t *time;

    json_object_foreach(files, uri, time)
    {
        if (items == NULL || hf_files_by_uri_find(places, uri, &other, path, &ignored) != HF_OK ||
            other != storage)
            continue;
        if (json_array_append_new(paths, json_string_nocheck(path)) != 0 ||
            json_array_append(times, time) != 0)
            return;
        items[count].path = json_string_value(json_array_get(paths, count));
        count++;
    }
    if (count == 0 || hf_gc_files_stat_many(storage, items, count, &ignored) != HF_OK)
        return;
    for (size_t i = 0; i < count; i++) {
        if (items[i].status == HF_OK)
            json_integer_set(json_array_get(times, i), (json_int_t)items[i].modified_ms);
    }
}

/* After an undo in a bucket, only the time of `_metadata` is the original one. */
static void profile_date(struct hf_files_by_uri *places, const struct profile *p,
                         uint64_t written_ms)
{
    if (p->storage != NULL && p->modified_ms == written_ms) {
        date_files(places, p->storage, p->shared);
        date_files(places, p->storage, p->exclusive);
    }
}

/* The number of files that `except`, which may be NULL, lacks, and whose time is in the range. */
static size_t count_between(json_t *files, const json_t *except, uint64_t first_ms,
                            uint64_t last_ms)
{
    size_t count = 0;
    const char *uri;
    const json_t *time;

    json_object_foreach(files, uri, time)
    {
        const uint64_t ms = (uint64_t)json_integer_value(time);
        count += ms >= first_ms && ms <= last_ms && json_object_get(except, uri) == NULL;
    }
    return count;
}

static size_t count_own(json_t *set, const json_t *other)
{
    return count_between(set, other, 0, UINT64_MAX);
}

static bool has_file_after(const struct profile *p, const json_t *except, uint64_t ms)
{
    return count_between(p->shared, except, ms + 1, UINT64_MAX) > 0 ||
           count_between(p->exclusive, NULL, ms + 1, UINT64_MAX) > 0;
}

static enum hf_kinship kinship_of(const struct profile *one, const struct profile *other)
{
    if (count_own(one->shared, other->shared) < json_object_size(one->shared) ||
        count_own(one->backends, other->backends) < json_object_size(one->backends))
        return HF_RELATED;
    return json_object_size(one->backends) > 0 && json_object_size(other->backends) > 0
               ? HF_UNRELATED
               : HF_KINSHIP_UNKNOWN;
}

enum hf_kinship hf_lineage_kinship(struct hf_files_by_uri *places,
                                   const struct hf_checkpoint_pair *pair)
{
    struct profile first;
    struct profile second;

    profile_read(places, &pair->higher, &first);
    profile_read(places, &pair->lower, &second);
    const enum hf_kinship kinship = kinship_of(&first, &second);
    profile_release(&first);
    profile_release(&second);
    return kinship;
}

/* Flink retains the last checkpoints of a run, so their IDs are usually consecutive. */
static bool are_neighbours(const struct hf_checkpoint_pair *pair)
{
    return pair->higher.id - pair->lower.id < pair->count;
}

static bool seem_one_run(const struct hf_checkpoint_pair *pair, enum hf_kinship kinship)
{
    return kinship == HF_RELATED || (kinship == HF_KINSHIP_UNKNOWN && are_neighbours(pair));
}

/* Whether Flink cannot have written the files at these times, in one run or in two. */
static bool is_copy(const struct hf_checkpoint_pair *pair, const struct profile *higher,
                    const struct profile *lower)
{
    const uint64_t higher_ms = pair->higher.written_ms;
    const uint64_t lower_ms = pair->lower.written_ms;
    const bool has_seconds = higher->storage != NULL && higher->storage->ops->flat &&
                             higher_ms % 1000 == 0 && lower_ms % 1000 == 0;
    const uint64_t start_ms = has_seconds ? 1000 : START_MS_MIN;

    if (has_file_after(higher, NULL, higher_ms) || has_file_after(lower, NULL, lower_ms))
        return true;
    /* A new state backend starts after the last checkpoint of the previous one. */
    if (lower_ms <= higher_ms && kinship_of(higher, lower) == HF_UNRELATED &&
        (higher_ms - lower_ms <= start_ms || count_between(higher->shared, NULL, 1, lower_ms) > 0))
        return true;
    if (lower_ms <= higher_ms)
        return pair->higher.id - pair->lower.id >
               (higher_ms - lower_ms + (has_seconds ? 1000 : INTERVAL_MS_MIN)) / INTERVAL_MS_MIN;
    return lower_ms - higher_ms <= start_ms ||
           (higher_ms > 0 && count_between(lower->exclusive, NULL, 1, higher_ms - 1) > 0);
}

static enum hf_status stop_at_later_file(void *arg, const struct hf_gc_entry *entry)
{
    return entry->kind == HF_GC_FILE && entry->modified_ms > *(const uint64_t *)arg &&
                   strcmp(entry->path, "_metadata") != 0
               ? HF_EXISTS
               : HF_OK;
}

/* The damage to a `_metadata` may have changed its time, but not that of the files beside it. */
static enum hf_newer judge_lost(struct hf_files_by_uri *places,
                                const struct hf_checkpoint_pair *pair)
{
    uint64_t higher_ms = pair->higher.written_ms;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error ignored;

    return pair->lower.written_ms > higher_ms &&
                   hf_files_by_uri_find(places, pair->lower.uri, &files, path, &ignored) == HF_OK &&
                   files->ops->list(files, path, false, stop_at_later_file, &higher_ms, &ignored) ==
                       HF_EXISTS
               ? HF_NEWER_IS_UNKNOWN
               : HF_NEWER_IS_HIGHER;
}

static enum hf_newer judge(const struct hf_checkpoint_pair *pair, const struct profile *higher,
                           const struct profile *lower)
{
    const uint64_t higher_ms = pair->higher.written_ms;
    const uint64_t lower_ms = pair->lower.written_ms;
    const enum hf_kinship kinship = kinship_of(higher, lower);
    const size_t shared = json_object_size(lower->shared);
    /* A run that was restored from an older checkpoint is related too, but adds shared state. */
    const bool is_continued = kinship == HF_RELATED && shared > 0 &&
                              count_between(lower->shared, NULL, 1, higher_ms) == shared &&
                              count_own(lower->inlined, higher->inlined) == 0;

    if (lower_ms > higher_ms + hf_newest_tolerance_ms(pair->job))
        return is_continued || has_file_after(higher, lower->shared, lower_ms) ? HF_NEWER_IS_UNKNOWN
                                                                               : HF_NEWER_IS_LOWER;
    if (is_copy(pair, higher, lower))
        return seem_one_run(pair, kinship) ? HF_NEWER_IS_HIGHER : HF_NEWER_IS_UNKNOWN;
    if (lower_ms <= higher_ms || is_continued)
        return HF_NEWER_IS_HIGHER;
    /* A copy writes the one directory of shared files before or after the checkpoints. */
    return kinship == HF_UNRELATED && shared > 0 &&
                   count_between(lower->shared, NULL, higher_ms + 1, lower_ms) == shared &&
                   count_between(higher->shared, NULL, 1, higher_ms) > 0
               ? HF_NEWER_IS_LOWER
               : HF_NEWER_IS_UNKNOWN;
}

enum hf_newer hf_lineage_order(struct hf_files_by_uri *places,
                               const struct hf_checkpoint_pair *pair)
{
    const uint64_t close_ms = are_neighbours(pair) ? HF_NEWEST_SAME_TIME_MS : COPY_MS_MAX;
    enum hf_newer newer = HF_NEWER_IS_HIGHER;
    struct profile higher;
    struct profile lower;

    if (pair->lower.written_ms + close_ms < pair->higher.written_ms)
        return newer;
    profile_read(places, &pair->higher, &higher);
    profile_read(places, &pair->lower, &lower);
    const enum hf_kinship kinship = kinship_of(&higher, &lower);
    if (lower.is_lost && are_neighbours(pair)) {
        newer = judge_lost(places, pair);
    } else if (pair->lower.written_ms > pair->higher.written_ms || !seem_one_run(pair, kinship)) {
        profile_date(places, &higher, pair->higher.written_ms);
        profile_date(places, &lower, pair->lower.written_ms);
        newer = judge(pair, &higher, &lower);
    }
    profile_release(&higher);
    profile_release(&lower);
    return newer;
}

/* ---------------------------------------------------------------------------- a directory */

static struct hf_checkpoint_pair pair_of(const struct hf_lineage_directory *d,
                                         const struct hf_dated_checkpoint *one,
                                         const struct hf_dated_checkpoint *other)
{
    const struct hf_dated_checkpoint *higher = one->id > other->id ? one : other;
    const struct hf_dated_checkpoint *lower = higher == one ? other : one;

    return (struct hf_checkpoint_pair){d->job,
                                       {NULL, higher->id, higher->written_ms},
                                       {NULL, lower->id, lower->written_ms},
                                       d->count};
}

/* A `_metadata` outside a chk-N has the ID 0. */
static enum hf_newer order_in(const struct hf_lineage_directory *d, struct hf_checkpoint_pair pair)
{
    const int size = (int)hf_path_size(d->uri, 0);
    char higher[HF_GC_FILES_PATH_MAX];
    char lower[HF_GC_FILES_PATH_MAX];

    if (pair.lower.id == 0 ||
        hf_gc_path(higher, NULL, "%.*s/chk-%" PRIu64, size, d->uri, pair.higher.id) != HF_OK ||
        hf_gc_path(lower, NULL, "%.*s/chk-%" PRIu64, size, d->uri, pair.lower.id) != HF_OK)
        return HF_NEWER_IS_UNKNOWN;
    pair.higher.uri = higher;
    pair.lower.uri = lower;
    return hf_lineage_order(d->places, &pair);
}

/* Other evidence can make the order of the listing uncertain, but never reverses it. */
static bool may_be_reversed(const struct hf_checkpoint_pair *pair)
{
    const uint64_t higher_ms = pair->higher.written_ms;

    return pair->lower.written_ms > higher_ms &&
           (pair->lower.written_ms <= higher_ms + hf_newest_tolerance_ms(pair->job) ||
            are_neighbours(pair));
}

/* Moves each checkpoint that is newer than the one at `at` to that place. Returns whether there was one. */
static bool settle(const struct hf_lineage_directory *d, struct hf_dated_checkpoint *all, size_t at)
{
    bool has_moved = false;

    for (size_t i = at + 1; i < d->count; i++) {
        const struct hf_dated_checkpoint other = all[i];
        const struct hf_checkpoint_pair pair = pair_of(d, &all[at], &other);
        if (!may_be_reversed(&pair) ||
            order_in(d, pair) != (other.id > all[at].id ? HF_NEWER_IS_HIGHER : HF_NEWER_IS_LOWER))
            continue;
        memmove(&all[at + 1], &all[at], (i - at) * sizeof *all);
        all[at] = other;
        has_moved = true;
    }
    return has_moved;
}

void hf_lineage_sort(const struct hf_lineage_directory *d, struct hf_dated_checkpoint *all)
{
    size_t at = 0;

    hf_sort_newest_first(d->job, all, d->count);
    while (settle(d, all, at))
        at++;
}

bool hf_lineage_is_undecided(const struct hf_lineage_directory *d,
                             const struct hf_dated_checkpoint *one,
                             const struct hf_dated_checkpoint *other)
{
    return one->id != 0 && other->id != 0 &&
           order_in(d, pair_of(d, one, other)) == HF_NEWER_IS_UNKNOWN;
}
