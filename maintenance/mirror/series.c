#include "maintenance/mirror/series.h"

#include "backends/common/json_buf.h"
#include "base/date.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "maintenance/copy/copy.h"
#include "maintenance/executor/mirror_files.h"
#include "maintenance/storage/checkpoint_files.h"
#include "maintenance/storage/concurrent.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TIME_END = sizeof "point-20260101T000000Z" - 1, RECORDS_AT_A_TIME = 16 };

static bool is_hex(const void *text, size_t size)
{
    return hf_hex_is((struct hf_bytes){text, size}, size);
}

bool hf_mirror_is_series_name(struct hf_bytes name)
{
    const size_t job = name.size > 7 + HF_MIRROR_KEY_SIZE ? HF_GC_JOB_SIZE + 1 : 0;

    return name.size == 7 + job + HF_MIRROR_KEY_SIZE && memcmp(name.data, "mirror-", 7) == 0 &&
           (job == 0 || (is_hex(name.data + 7, job - 1) && name.data[6 + job] == '-')) &&
           is_hex(name.data + 7 + job, HF_MIRROR_KEY_SIZE);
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

static bool is_state_file(const char *name)
{
    const size_t key = strlen("files/") + HF_MIRROR_TAG_SIZE + 1;

    return strncmp(name, "files/", 6) == 0 &&
           strcspn(name + 6, "/") == HF_MIRROR_TAG_SIZE + 1 + HF_MIRROR_KEY_SIZE &&
           is_hex(name + 6, HF_MIRROR_TAG_SIZE) && is_hex(name + key, HF_MIRROR_KEY_SIZE);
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

struct hf_mirror_point *hf_mirror_series_find(const struct hf_mirror_series *s, const char *name,
                                              size_t size)
{
    for (size_t i = s->point_count; i-- > 0;) {
        if (strncmp(s->points[i].name, name, size) == 0 && s->points[i].name[size] == '\0')
            return &s->points[i];
    }
    return NULL;
}

const struct hf_mirror_point *hf_mirror_series_newest(const struct hf_mirror_series *s)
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
    *point = (struct hf_mirror_point){.missing = json_array()};
    memcpy(point->name, name, size);
    return point->missing != NULL ? point : NULL;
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
        return is_state_file(entry->path) ? file_add(s, entry) : HF_OK;
    if (entry->kind == HF_GC_DIRECTORY ? rest[0] == '\0' : hf_gc_path_temporary(entry->path) > 0)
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
    if (is_pending)
        point->pending_ms = entry->modified_ms;
    else if (!is_record)
        point->metadata_size = entry->size;
    return HF_OK;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct hf_mirror_file *)a)->name,
                  ((const struct hf_mirror_file *)b)->name);
}

/* ---------------------------------------------------------------------------- the points */

struct reading {
    const struct hf_mirror_series *series;
    struct hf_mirror_point *point;
};

static int has_name(const void *name, const void *file)
{
    return strcmp(name, ((const struct hf_mirror_file *)file)->name);
}

static enum hf_status point_use(const struct reading *r, const char *name, uint64_t size)
{
    const struct hf_mirror_series *s = r->series;
    struct hf_mirror_point *point = r->point;
    const size_t at = hf_search(name, s->files, s->file_count, sizeof *s->files, has_name);

    if (at == s->file_count || has_name(name, &s->files[at]) != 0 || s->files[at].size < size)
        return json_array_append_new(point->missing, json_string_nocheck(name)) == 0 ? HF_OK
                                                                                     : HF_NO_MEMORY;
    size_t *files = hf_grow(point->files, point->file_count, sizeof *files);
    if (files == NULL)
        return HF_NO_MEMORY;
    point->files = files;
    files[point->file_count++] = at;
    return HF_OK;
}

static enum hf_status on_reference(void *arg, const char *uri, uint64_t size, struct hf_error *err)
{
    const char *name = NULL;

    (void)err;
    for (const char *at = uri; (at = strstr(at, "/files/")) != NULL; at++)
        name = is_state_file(at + 1) ? at + 1 : name;
    return name != NULL ? point_use(arg, name, size) : HF_OK;
}

static enum hf_status take_record(const struct reading *r, json_t *record)
{
    enum hf_status status = HF_OK;
    const char *name;
    json_t *size;

    json_object_foreach(json_object_get(record, "files"), name, size)
    {
        if (status == HF_OK)
            status = point_use(r, name, (uint64_t)json_integer_value(size));
    }
    r->point->record = json_copy(record);
    json_object_del(r->point->record, "files");
    return r->point->record != NULL ? status : HF_NO_MEMORY;
}

static enum hf_status point_read(const struct hf_mirror_series *s, struct hf_mirror_point *point,
                                 struct hf_error *err)
{
    hf_auto_buf struct hf_buf bytes =
        HF_BUF(point->has_record ? HF_MIRROR_RECORD_MAX : HF_COPY_METADATA_MAX);
    const char *suffix = point->has_record   ? HF_MIRROR_RECORD
                         : point->is_visible ? "/_metadata"
                                             : HF_MIRROR_PENDING;
    struct reading r = {s, point};
    char path[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_path(path, err, "%s/%s%s", s->path, point->name, suffix);
    if (status == HF_OK)
        status = hf_files_read(s->storage, path, &bytes, err);
    if (status != HF_OK)
        return status;
    if (!point->has_record)
        return hf_checkpoint_files(hf_buf_bytes(&bytes), s->uri, on_reference, &r, err);
    json_auto_t *record = json_loadb((const char *)bytes.data, bytes.size, 0, NULL);
    if (hf_json_int(record, "format") != HF_MIRROR_FORMAT ||
        !json_is_object(json_object_get(record, "files")))
        return hf_error_set(err, HF_FOREIGN,
                            "its record is corrupt, or from a newer version of Holdfast");
    return take_record(&r, record);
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

/* A restore point that lacks a file for no known reason may be one that Flink has begun to delete. */
static enum hf_mirror_point_state state_of(const struct hf_mirror_point *point,
                                           const json_t *explained)
{
    const json_t *name;
    size_t i;

    if (point->record == NULL)
        return HF_POINT_UNRECORDED;
    if (!point->is_visible)
        return point->has_pending || HF_MUTANT(mirror_ignores_removed_metadata) ? HF_POINT_PENDING
                                                                                : HF_POINT_CLAIMED;
    json_array_foreach(point->missing, i, name)
    {
        if (json_object_get(explained, json_string_value(name)) == NULL &&
            !HF_MUTANT(mirror_ignores_partial_discard))
            return HF_POINT_CLAIMED;
    }
    const uint64_t size = (uint64_t)hf_json_int(point->record, "metadata_size");
    if (size != 0 && size != point->metadata_size && !HF_MUTANT(mirror_trusts_metadata))
        return HF_POINT_DAMAGED;
    return i > 0 && !HF_MUTANT(mirror_trusts_records) ? HF_POINT_DAMAGED : HF_POINT_COMPLETE;
}

static void judge(struct hf_mirror_series *s)
{
    json_auto_t *explained = json_object();
    const json_t *name;
    size_t k;

    for (size_t i = 0; i < s->point_count; i++) {
        if (s->points[i].is_visible || s->points[i].has_pending)
            continue;
        json_array_foreach(s->points[i].missing, k, name)
            json_object_set_new_nocheck(explained, json_string_value(name), json_true());
    }
    for (size_t i = 0; i < s->point_count; i++) {
        struct hf_mirror_point *point = &s->points[i];
        point->state = state_of(point, explained);
        for (k = 0; point->state == HF_POINT_CLAIMED && k < point->file_count; k++)
            s->files[point->files[k]].is_claimed = true;
    }
}

enum hf_status hf_mirror_series_read(struct hf_mirror_series *s, struct hf_files_by_uri *places,
                                     const char *uri, struct hf_error *err)
{
    *s = (struct hf_mirror_series){0};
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
    status = hf_concurrent_each_limited(s->point_count, RECORDS_AT_A_TIME, point_task, s, err);
    if (status != HF_OK || s->point_count == 0)
        return status;
    qsort(s->points, s->point_count, sizeof *s->points, by_age);
    judge(s);
    return HF_OK;
}

enum hf_status hf_mirror_series_imagine(struct hf_mirror_series *s, json_t *record)
{
    struct hf_mirror_point *point = point_add(s, "", 0);

    return point != NULL ? take_record(&(struct reading){s, point}, record) : HF_NO_MEMORY;
}

void hf_mirror_series_release(struct hf_mirror_series *s)
{
    for (size_t i = 0; i < s->point_count; i++) {
        json_decref(s->points[i].record);
        json_decref(s->points[i].missing);
        hf_free(s->points[i].files);
    }
    for (size_t i = 0; i < s->file_count; i++)
        hf_free(s->files[i].name);
    hf_free(s->points);
    hf_free(s->files);
    *s = (struct hf_mirror_series){0};
}
