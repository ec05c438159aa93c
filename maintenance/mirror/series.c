#include "maintenance/mirror/series.h"

#include "backends/common/json_buf.h"
#include "base/date.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "maintenance/executor/mirror_files.h"
#include "maintenance/mirror/record.h"
#include "maintenance/storage/checkpoint_files.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/file_source.h"
#include "maintenance/inventory/tree/names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TIME_END = sizeof "point-20260101T000000Z" - 1, RECORDS_AT_A_TIME = 16, PROBES_MAX = 4 };

static bool is_hex(const void *text, size_t size)
{
    return hf_hex_is((struct hf_bytes){text, size}, size);
}

bool hf_mirror_is_series_name(struct hf_bytes name)
{
    _Static_assert((int)HF_MIRROR_KEY_SIZE == (int)HF_SERIES_KEY_SIZE, "one name");
    return hf_name_is_series(name);
}

const char *hf_mirror_series_part(const char *path)
{
    for (const char *at = path; (at = strstr(at, "/mirror-")) != NULL; at++) {
        if (hf_mirror_is_series_name(
                (struct hf_bytes){(const uint8_t *)at + 1, strcspn(at + 1, "/")}))
            return at;
    }
    return NULL;
}

size_t hf_mirror_point_name_size(const char *text)
{
    if (strncmp(text, "point-", 6) != 0)
        return 0;
    const size_t size = 6 + strspn(text + 6, "0123456789abcdefTZ-");
    return size > TIME_END + HF_MIRROR_TAG_SIZE && size < HF_MIRROR_NAME_SIZE &&
                   text[TIME_END - 1] == 'Z' &&
                   is_hex(text + size - HF_MIRROR_TAG_SIZE, HF_MIRROR_TAG_SIZE)
               ? size
               : 0;
}

enum { NOTE_DIGITS = 13 };

static bool is_state_file(const char *name)
{
    const size_t key = strlen("files/") + HF_MIRROR_TAG_SIZE + 1;

    return strncmp(name, "files/", 6) == 0 &&
           strcspn(name + 6, "/") == HF_MIRROR_TAG_SIZE + 1 + HF_MIRROR_KEY_SIZE &&
           is_hex(name + 6, HF_MIRROR_TAG_SIZE) && is_hex(name + key, HF_MIRROR_KEY_SIZE);
}

const char *hf_mirror_file_name(const char *uri)
{
    const char *name = NULL;

    for (const char *at = uri; (at = strstr(at, "/files/")) != NULL; at++)
        name = is_state_file(at + 1) ? at + 1 : name;
    return name;
}

/* `size` is the length of the name without the suffix of a temporary file. */
static bool is_note(const char *name, size_t size)
{
    const size_t head = strlen(HF_MIRROR_NOTE);

    return strncmp(name, HF_MIRROR_NOTE, head) == 0 && size == head + NOTE_DIGITS &&
           strspn(name + head, "0123456789") == NOTE_DIGITS;
}

bool hf_mirror_note_time(const char *name, uint64_t *out_ms)
{
    if (!is_note(name, strlen(name)))
        return false;
    *out_ms = strtoull(name + strlen(HF_MIRROR_NOTE), NULL, 10);
    return true;
}

uint64_t hf_mirror_point_time(const struct hf_mirror_point *point)
{
    uint64_t ms = (uint64_t)hf_json_int(point->record, "completed_ms");
    char text[TIME_END];

    snprintf(text, sizeof text, "%.*s", TIME_END - 6, point->name + 6);
    if (point->record == NULL)
        (void)hf_date_parse(text, &ms);
    return ms;
}

uint64_t hf_mirror_point_written(const struct hf_mirror_point *point)
{
    const uint64_t ms = (uint64_t)hf_json_int(point->record, "written_ms");

    return ms != 0 ? ms : hf_mirror_point_time(point);
}

struct hf_mirror_point *hf_mirror_series_find(const struct hf_mirror_series *s, const char *name,
                                              size_t size)
{
    for (size_t i = s->point_count; i-- > 0;) {
        if (strncmp(s->points[i].name, name, size) == 0 && s->points[i].name[size] == '\0')
            return &s->points[i];
    }
    return NULL;
}

json_t *hf_mirror_series_names(const struct hf_mirror_series *s)
{
    for (size_t i = s->point_count; i-- > 0;) {
        if (s->points[i].record != NULL)
            return json_object_get(s->points[i].record, "job");
    }
    return NULL;
}

struct hf_mirror_point *hf_mirror_series_newest(const struct hf_mirror_series *s)
{
    for (size_t i = s->point_count; i-- > 0;) {
        if (s->points[i].state == HF_POINT_COMPLETE)
            return &s->points[i];
    }
    return NULL;
}

/* ---------------------------------------------------------------------------- the listing */

static struct hf_mirror_point *point_add(struct hf_mirror_series *s, const char *name, size_t size)
{
    struct hf_mirror_point *points = hf_grow(s->points, s->point_count, sizeof *points);

    if (points == NULL)
        return NULL;
    s->points = points;
    struct hf_mirror_point *point = &points[s->point_count++];
    *point = (struct hf_mirror_point){0};
    memcpy(point->name, name, size);
    return point;
}

static enum hf_status file_add(struct hf_mirror_series *s, const struct hf_gc_entry *entry)
{
    if (s->file_count == HF_MIRROR_FILES_MAX)
        return HF_LIMIT;
    struct hf_mirror_file *files = hf_grow(s->files, s->file_count, sizeof *files);
    if (files == NULL)
        return HF_NO_MEMORY;
    s->files = files;
    files[s->file_count] = (struct hf_mirror_file){.name = hf_strdup(entry->path),
                                                   .size = entry->size,
                                                   .modified_ms = entry->modified_ms,
                                                   .is_archived = entry->is_archived,
                                                   .is_directory = entry->kind == HF_GC_DIRECTORY};
    return files[s->file_count++].name != NULL ? HF_OK : HF_NO_MEMORY;
}

/* Whatever a mirror does not write is ignored, and so never deleted. */
static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    struct hf_mirror_series *s = arg;
    const size_t size = hf_mirror_point_name_size(entry->path);
    const char *rest = entry->path + size;

    if (entry->kind == HF_GC_OTHER || entry->path[0] == '\0' ||
        entry->path[strlen(entry->path) - 1] == '/')
        return HF_OK;
    if (entry->modified_ms > s->last_write_ms)
        s->last_write_ms = entry->modified_ms;
    if (size == 0)
        return is_state_file(entry->path) || is_note(entry->path, strlen(entry->path)) ||
                       is_note(entry->path, hf_gc_path_temporary(entry->path))
                   ? file_add(s, entry)
                   : HF_OK;
    if (entry->kind == HF_GC_DIRECTORY
            ? rest[0] == '\0'
            : hf_gc_path_temporary(entry->path) > 0 || strcmp(rest, HF_MIRROR_KEEP_NOTE) == 0)
        return file_add(s, entry);
    const bool is_record = strcmp(rest, HF_MIRROR_RECORD) == 0;
    const bool is_pending = strcmp(rest, HF_MIRROR_PENDING) == 0;
    if (!is_record && !is_pending && strcmp(rest, "/_metadata") != 0)
        return HF_OK;
    struct hf_mirror_point *point = hf_mirror_series_find(s, entry->path, size);
    if (point == NULL && (point = point_add(s, entry->path, size)) == NULL)
        return HF_NO_MEMORY;
    point->has_record |= is_record;
    point->has_pending |= is_pending;
    point->is_visible |= !is_record && !is_pending;
    if (is_record) {
        point->is_record_archived = entry->is_archived;
    } else if (is_pending) {
        point->pending_ms = entry->modified_ms;
        point->is_metadata_archived |= entry->is_archived && !point->is_visible;
    } else {
        point->published_ms = entry->modified_ms;
        point->metadata_size = entry->size;
        point->is_metadata_archived = entry->is_archived;
    }
    return HF_OK;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct hf_mirror_file *)a)->name,
                  ((const struct hf_mirror_file *)b)->name);
}

/* ---------------------------------------------------------------------------- archives */

static bool is_readable(const struct hf_mirror_series *s, const char *name, const char *suffix)
{
    char path[HF_GC_FILES_PATH_MAX];

    if (s->storage->ops->probe == NULL ||
        hf_gc_path(path, NULL, "%s/%s%s", s->path, name, suffix) != HF_OK)
        return false;
    return s->storage->ops->probe(s->storage, path, NULL) == HF_OK;
}

static const char *source_suffix(const struct hf_mirror_point *point)
{
    return point->has_record   ? HF_MIRROR_RECORD
           : point->is_visible ? "/_metadata"
                               : HF_MIRROR_PENDING;
}

/* Some servers read objects of an archive storage class directly. A few of them show that. */
static bool serves_archives(const struct hf_mirror_series *s)
{
    unsigned probes = 0;

    for (size_t i = 0; i < s->file_count && probes < PROBES_MAX - 1; i++) {
        if (!s->files[i].is_archived || s->files[i].size == 0)
            continue;
        if (!is_readable(s, s->files[i].name, ""))
            return false;
        probes++;
    }
    for (size_t i = 0; i < s->point_count && probes < PROBES_MAX; i++) {
        const struct hf_mirror_point *point = &s->points[i];
        if (!point->is_record_archived && !point->is_metadata_archived)
            continue;
        if (!is_readable(s, point->name,
                         point->is_record_archived ? HF_MIRROR_RECORD
                         : point->is_visible       ? "/_metadata"
                                                   : HF_MIRROR_PENDING))
            return false;
        probes++;
    }
    return true;
}

static void confirm_archives(struct hf_mirror_series *s)
{
    const bool is_served = serves_archives(s);

    for (size_t i = 0; i < s->file_count; i++)
        s->files[i].is_unusable = s->files[i].is_archived && !is_served;
    for (size_t i = 0; is_served && i < s->point_count; i++)
        s->points[i].is_record_archived = s->points[i].is_metadata_archived = false;
}

/* ---------------------------------------------------------------------------- the points */

struct reading {
    struct hf_mirror_series *series;
    struct hf_mirror_point *point;
    struct hf_error *err;
};

static int has_name(const void *name, const void *file)
{
    return strcmp(name, ((const struct hf_mirror_file *)file)->name);
}

const struct hf_mirror_file *hf_mirror_series_file(const struct hf_mirror_series *s,
                                                   const char *name)
{
    const size_t at = hf_search(name, s->files, s->file_count, sizeof *s->files, has_name);

    return at < s->file_count && has_name(name, &s->files[at]) == 0 ? &s->files[at] : NULL;
}

static enum hf_status point_add_file(const struct reading *r, size_t index)
{
    struct hf_mirror_point *point = r->point;

    if (point->files == NULL &&
        (point->files = hf_calloc(r->series->file_count / 8 + 1, 1)) == NULL)
        return hf_error_set(r->err, HF_NO_MEMORY, "out of memory");
    point->file_count += !hf_mirror_point_has(point, index);
    point->files[index / 8] |= (uint8_t)(1u << index % 8);
    return HF_OK;
}

static enum hf_status point_use(void *arg, const char *name, uint64_t size)
{
    const struct reading *r = arg;
    struct hf_mirror_series *s = r->series;
    struct hf_mirror_point *point = r->point;
    const struct hf_mirror_file *file = hf_mirror_series_file(s, name);

    if (file != NULL && file->size >= size)
        return point_add_file(r, (size_t)(file - s->files));
    if (s->missing_count == HF_MIRROR_FILES_MAX)
        return hf_error_set(r->err, HF_TOO_LARGE,
                            "too many files are missing (limit HF_MIRROR_FILES_MAX)");
    uint64_t *missing = hf_grow(point->missing, point->missing_count, sizeof *missing);
    if (missing == NULL)
        return hf_error_set(r->err, HF_NO_MEMORY, "out of memory");
    point->missing = missing;
    missing[point->missing_count++] = hf_text_hash(HF_TEXT_HASH, name, strlen(name));
    s->missing_count++;
    return HF_OK;
}

static enum hf_status on_reference(void *arg, const char *uri, uint64_t size, struct hf_error *err)
{
    const char *name = hf_mirror_file_name(uri);

    (void)err;
    return name != NULL ? point_use(arg, name, size) : HF_OK;
}

/* Its list of files cannot be read, but it has no file that was written after it appeared. A claimed
 * restore point does not expire, so it would keep all files for ever. */
static enum hf_status point_assume(const struct reading *r)
{
    const struct hf_mirror_point *point = r->point;
    enum hf_status status = HF_OK;

    if (!point->is_visible && !point->has_pending)
        return hf_error_set(r->err, HF_FOREIGN,
                            "a job has claimed it, and its record is archived. Restore the record "
                            "from its storage class, or delete it if no job uses its files");
    for (size_t i = 0; status == HF_OK && i < r->series->file_count; i++) {
        if (point->published_ms == 0 || r->series->files[i].modified_ms <= point->published_ms)
            status = point_add_file(r, i);
    }
    return status;
}

static enum hf_status point_read(struct hf_mirror_series *s, struct hf_mirror_point *point,
                                 struct hf_error *err)
{
    struct reading r = {s, point, err};
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_file_source file;

    if (point->has_record ? point->is_record_archived : point->is_metadata_archived)
        return point_assume(&r);
    enum hf_status status =
        hf_gc_path(path, err, "%s/%s%s", s->path, point->name, source_suffix(point));
    if (status == HF_OK)
        status = hf_file_source_open_at(&file, s->storage, path, 0, err);
    if (status != HF_OK)
        return status;
    status = point->has_record
                 ? hf_mirror_record_read(&file.source, point_use, &r, &point->record, err)
                 : hf_checkpoint_files_read(&file.source, s->uri, on_reference, &r, err);
    hf_file_source_close(&file);
    if (status != HF_OK) {
        s->missing_count -= point->missing_count;
        point->missing_count = 0;
    }
    return status;
}

/* One unreadable restore point must not stop the copying of new ones. */
static enum hf_status point_task(void *arg, size_t index, struct hf_error *err)
{
    struct hf_mirror_series *s = arg;
    enum hf_status status = point_read(s, &s->points[index], err);

    if (status != HF_NOT_FOUND && status != HF_FOREIGN && status != HF_INVALID &&
        status != HF_TOO_LARGE)
        return status;
    hf_error_set(&s->unread, status == HF_NOT_FOUND ? HF_CONFLICT : HF_CORRUPT,
                 "cannot read %.200s/%s: %.200s", s->uri, s->points[index].name, err->text);
    return HF_OK;
}

static int by_age(const void *a, const void *b)
{
    static const char *const keys[] = {"completed_ms", "checkpoint", "started_ms"};
    const struct hf_mirror_point *one = a;
    const struct hf_mirror_point *other = b;
    int order = strncmp(one->name, other->name, TIME_END);

    for (size_t i = 0; order == 0 && i < HF_COUNT_OF(keys); i++) {
        const json_int_t first = hf_json_int(one->record, keys[i]);
        const json_int_t second = hf_json_int(other->record, keys[i]);
        order = (first > second) - (first < second);
    }
    return order != 0 ? order : strcmp(one->name, other->name);
}

/* The missing files of the restore points that Flink has deleted, sorted. */
struct explained {
    uint64_t *hashes;
    size_t count;
};

static int by_value(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) -
           (*(const uint64_t *)a < *(const uint64_t *)b);
}

/* A restore point that lacks a file for no known reason may be one that Flink has begun to delete. */
static enum hf_mirror_point_state state_of(const struct hf_mirror_point *point,
                                           struct explained explained)
{
    if (point->is_record_archived && (point->is_visible || point->has_pending))
        return point->is_visible ? HF_POINT_UNUSABLE : HF_POINT_PENDING;
    if (point->record == NULL)
        return HF_POINT_UNRECORDED;
    if (!point->is_visible)
        return point->has_pending || HF_MUTANT(mirror_ignores_removed_metadata) ? HF_POINT_PENDING
                                                                                : HF_POINT_CLAIMED;
    for (size_t i = 0; i < point->missing_count; i++) {
        if (bsearch(&point->missing[i], explained.hashes, explained.count, sizeof(uint64_t),
                    by_value) == NULL &&
            !HF_MUTANT(mirror_ignores_partial_discard))
            return HF_POINT_CLAIMED;
    }
    const uint64_t size = (uint64_t)hf_json_int(point->record, "metadata_size");
    if (size != 0 && size != point->metadata_size && !HF_MUTANT(mirror_trusts_metadata))
        return HF_POINT_DAMAGED;
    if (point->missing_count > 0 && !HF_MUTANT(mirror_trusts_records))
        return HF_POINT_DAMAGED;
    return point->is_metadata_archived ? HF_POINT_UNUSABLE : HF_POINT_COMPLETE;
}

static enum hf_status judge(struct hf_mirror_series *s, struct hf_error *err)
{
    hf_auto_free uint64_t *hashes = hf_calloc(s->missing_count + 1, sizeof *hashes);
    struct explained explained = {hashes, 0};

    if (hashes == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    for (size_t i = 0; i < s->point_count; i++) {
        const struct hf_mirror_point *point = &s->points[i];
        for (size_t k = 0; !point->is_visible && !point->has_pending && k < point->missing_count;
             k++)
            hashes[explained.count++] = point->missing[k];
    }
    qsort(hashes, explained.count, sizeof *hashes, by_value);
    for (size_t i = 0; i < s->point_count; i++) {
        struct hf_mirror_point *point = &s->points[i];
        point->state = state_of(point, explained);
        for (size_t k = 0; point->state == HF_POINT_CLAIMED && k < s->file_count; k++)
            s->files[k].is_claimed |= hf_mirror_point_has(point, k);
    }
    hf_mirror_series_apply_faults(s);
    return HF_OK;
}

void hf_mirror_series_apply_faults(struct hf_mirror_series *s)
{
    for (size_t k = 0; k < s->file_count; k++) {
        s->files[k].is_unusable |= json_object_get(s->faults, s->files[k].name) != NULL;
        for (size_t i = 0; s->files[k].is_unusable && i < s->point_count; i++) {
            if (s->points[i].state == HF_POINT_COMPLETE && hf_mirror_point_has(&s->points[i], k))
                s->points[i].state = HF_POINT_UNUSABLE;
        }
    }
    for (size_t i = 0; i < s->point_count; i++) {
        if (s->points[i].state == HF_POINT_COMPLETE &&
            json_object_get(s->faults, s->points[i].name) != NULL)
            s->points[i].state = HF_POINT_UNUSABLE;
    }
}

enum hf_status hf_mirror_series_read(struct hf_mirror_series *s, struct hf_files_by_uri *places,
                                     const char *uri, struct hf_error *err)
{
    *s = (struct hf_mirror_series){.places = places};
    enum hf_status status = hf_gc_path(s->uri, err, "%s", uri);
    if (status == HF_OK)
        status = hf_files_by_uri_find(places, uri, &s->storage, s->path, err);
    if (status == HF_OK)
        status = s->storage->ops->list(s->storage, s->path, true, on_entry, s, err);
    if (status == HF_LIMIT)
        return hf_error_set(err, status,
                            "%.300s has more than %d files (limit HF_MIRROR_FILES_MAX)", uri,
                            HF_MIRROR_FILES_MAX);
    if (status != HF_OK && (status != HF_NOT_FOUND || s->point_count + s->file_count > 0))
        return status == HF_NOT_FOUND ? HF_CONFLICT : status;
    if (s->file_count > 0)
        qsort(s->files, s->file_count, sizeof *s->files, by_name);
    confirm_archives(s);
    status = hf_concurrent_each_limited(s->point_count, RECORDS_AT_A_TIME, point_task, s, err);
    if (status != HF_OK || s->point_count == 0)
        return status;
    qsort(s->points, s->point_count, sizeof *s->points, by_age);
    return judge(s, err);
}

const struct hf_mirror_point *hf_mirror_series_rival(const struct hf_mirror_series *s)
{
    const struct hf_mirror_point *newest = hf_mirror_series_newest(s);
    const struct hf_mirror_point *rival = NULL;
    json_int_t latest_ms = newest != NULL ? (json_int_t)hf_mirror_point_time(newest) : 0;

    for (size_t i = 0; i < s->point_count; i++) {
        const struct hf_mirror_point *point = &s->points[i];
        if (point->state == HF_POINT_COMPLETE && point != newest &&
            hf_json_int(point->record, "written_ms") > latest_ms) {
            rival = point;
            latest_ms = hf_json_int(point->record, "written_ms");
        }
    }
    return rival;
}

enum hf_status hf_mirror_series_imagine(struct hf_mirror_series *s, json_t *record)
{
    struct hf_mirror_point *point = point_add(s, "", 0);
    enum hf_status status = HF_OK;
    const char *name;
    json_t *size;

    if (point == NULL || (point->record = json_copy(record)) == NULL)
        return HF_NO_MEMORY;
    point->is_verified = true;
    json_object_del(point->record, "files");
    json_object_foreach(json_object_get(record, "files"), name, size)
    {
        if (status == HF_OK)
            status = point_use(&(struct reading){s, point, NULL}, name,
                               (uint64_t)json_integer_value(size));
    }
    struct hf_mirror_point *before = s->point_count > 1 ? point - 1 : NULL;
    if (before != NULL && hf_mirror_point_time(before) == hf_mirror_point_time(point) &&
        hf_json_int(before->record, "checkpoint") > hf_json_int(record, "checkpoint")) {
        const struct hf_mirror_point newest = *before;
        *before = *point;
        *point = newest;
    }
    return status;
}

void hf_mirror_series_release(struct hf_mirror_series *s)
{
    for (size_t i = 0; i < s->point_count; i++) {
        json_decref(s->points[i].record);
        hf_free(s->points[i].missing);
        hf_free(s->points[i].files);
    }
    for (size_t i = 0; i < s->file_count; i++)
        hf_free(s->files[i].name);
    hf_free(s->points);
    hf_free(s->files);
    *s = (struct hf_mirror_series){0};
}
