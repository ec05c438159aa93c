/* The order of the steps replaces a lock; see docs/decisions/0031-mirror-without-locks.md. */
#include "maintenance/mirror/attempt.h"

#include "backends/common/json_buf.h"
#include "base/date.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "maintenance/executor/mirror_files.h"
#include "maintenance/mirror/inspection.h"
#include "maintenance/mirror/record.h"
#include "maintenance/storage/files_folder.h"

#include <inttypes.h>
#include <string.h>

static enum hf_status write_pending(const struct hf_mirror_series *s,
                                    const struct hf_mirror_plan *plan,
                                    struct hf_source_metadata *metadata, json_t *record,
                                    const char *point, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    uint64_t size = 0;
    enum hf_status status = hf_gc_path(path, err, "%s" HF_MIRROR_PENDING, point);

    if (status == HF_OK)
        status = hf_source_metadata_write(metadata, &plan->outline, s->storage, path, &size, err);
    /* The name is new, so only a repeated request can have created it. */
    if (status == HF_OK || status == HF_EXISTS)
        json_object_set_new(record, "metadata_size", json_integer((json_int_t)size));
    return status == HF_EXISTS ? HF_OK : status;
}

static enum hf_status write_record(const struct hf_mirror_series *s, const json_t *record,
                                   const char *point, struct hf_error *err)
{
    hf_auto_buf struct hf_buf text = HF_BUF(HF_MIRROR_RECORD_MAX);
    char path[HF_GC_FILES_PATH_MAX];

    if (!hf_json_append(&text, record, JSON_COMPACT))
        return hf_error_set(err, HF_TOO_LARGE,
                            "the checkpoint has too many files (limit HF_MIRROR_RECORD_MAX)");
    struct hf_bytes bytes = hf_buf_bytes(&text);
    const struct hf_gc_content content = hf_files_content_of(&bytes);
    enum hf_status status = hf_gc_path(path, err, "%s" HF_MIRROR_RECORD, point);
    if (status == HF_OK)
        status = hf_files_create_inheriting(s->storage, path, &content, err);
    return status == HF_EXISTS ? HF_OK : status;
}

/* Fails with HF_CONFLICT unless each file of {name: size} exists, under its name and this suffix. */
static enum hf_status require(const struct hf_mirror_series *s, json_t *files, const char *suffix,
                              struct hf_error *err)
{
    hf_auto_free struct hf_gc_stat *items = hf_calloc(json_object_size(files) + 1, sizeof *items);
    json_auto_t *paths = json_array();
    size_t count = 0;
    const char *name;
    json_t *size;

    json_object_foreach(files, name, size)
    {
        char path[HF_GC_FILES_PATH_MAX];
        if (hf_gc_path(path, err, "%s/%s%s", s->path, name, suffix) != HF_OK)
            return HF_INVALID;
        if (items == NULL || json_array_append_new(paths, json_string_nocheck(path)) != 0)
            return hf_error_set(err, HF_NO_MEMORY, "out of memory");
        items[count].path = json_string_value(json_array_get(paths, count));
        count++;
    }
    if (count == 0)
        return HF_OK;
    enum hf_status status = hf_gc_files_stat_many(s->storage, items, count, err);
    const struct hf_gc_stat *item = items;
    json_object_foreach(files, name, size)
    {
        if (status == HF_OK && item->status != HF_OK)
            status = hf_error_set(err, HF_CONFLICT, "%.200s/%.200s%s was deleted during the copy",
                                  s->uri, name, suffix);
        if (status == HF_OK && item->size < (uint64_t)json_integer_value(size))
            status = hf_error_set(err, HF_GONE, "the source of %.200s/%.200s is truncated", s->uri,
                                  name);
        item++;
    }
    return status;
}

/* The pending _metadata protects the reused files from now on. If their restore points still exist,
 * no cleanup has given these files up. The record then allows other attempts to reuse them too. */
static enum hf_status begin(const struct hf_mirror_series *s, const struct hf_mirror_plan *plan,
                            struct hf_source_metadata *metadata, json_t *record, const char *point,
                            struct hf_error *err)
{
    enum hf_status status = write_pending(s, plan, metadata, record, point, err);

    if (status == HF_OK && !HF_MUTANT(mirror_trusts_lenders))
        status = require(s, plan->lenders, HF_MIRROR_RECORD, err);
    return status == HF_OK ? write_record(s, record, point, err) : status;
}

enum hf_status hf_mirror_attempt(struct hf_mirror_series *s, const struct hf_mirror_plan *plan,
                                 struct hf_source_metadata *metadata, json_t *record,
                                 struct hf_copy_transfer *transfer, struct hf_error *err)
{
    char point[HF_GC_FILES_PATH_MAX];
    char time[32];

    hf_date_text((uint64_t)hf_json_int(record, "completed_ms"), "%Y%m%dT%H%M%SZ", time,
                 sizeof time);
    transfer->to = s->uri;
    transfer->path = s->path;
    transfer->files = plan->copies;
    transfer->count = plan->copy_count;
    transfer->owns_names = true;
    transfer->inherits_permissions = true;
    enum hf_status status = hf_gc_path(point, err, "%s/point-%s-%" PRIu64 "-%s", s->path, time,
                                       plan->outline.head.checkpoint_id, plan->tag);
    if (status == HF_OK)
        status = begin(s, plan, metadata, record, point, err);
    if (status == HF_OK)
        status = hf_copy_transfer(transfer, err);
    if (status == HF_OK && !HF_MUTANT(mirror_publishes_unchecked))
        status = require(s, plan->files, "", err);
    if (status == HF_OK)
        status = hf_mirror_inspect_copies(s, plan, err);
    if (status == HF_OK)
        status = hf_mirror_publish(s->storage, point, err);
    return status == HF_NOT_FOUND
               ? hf_error_wrap(err, HF_CONFLICT, "another process has abandoned this copy")
               : status;
}
