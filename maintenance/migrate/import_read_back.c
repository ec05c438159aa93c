/* Compares an export of the target with the export of the source. It does not use the plan, so it
 * also finds what the plan has lost. */
#include "maintenance/migrate/import.h"

#include "backends/common/json_buf.h"
#include "maintenance/migrate/archived_checkpoint.h"
#include "maintenance/migrate/job_start.h"

#include <string.h>

static enum hf_status differs(const char *what, const char *name, struct hf_error *err)
{
    return hf_error_set(
        err, HF_CORRUPT,
        "the target differs from the source in %s %.300s; do not start the cluster there", what,
        name);
}

static bool is_moved_to(const struct hf_import *m, const char *source, const char *target)
{
    char uri[HF_GC_FILES_PATH_MAX];

    return hf_import_moved(m, source, uri) && strcmp(uri, target) == 0;
}

static bool has_plan(const json_t *item)
{
    return json_is_integer(json_object_get(item, "plan"));
}

/* Flink's own HA gets only the checkpoints with a serialized copy, and none if the newest has become
 * the restore path. */
static bool has_checkpoints(const struct hf_import *m, const json_t *source, const json_t *target)
{
    const bool has_entries =
        hf_archived_has_copy(json_array_get(source, json_array_size(source) - 1));
    const json_t *checkpoint;
    size_t count = 0;
    size_t i;

    json_array_foreach(source, i, checkpoint)
    {
        const json_t *other = hf_json_find_id(target, checkpoint);
        if (m->target != HF_HA_HOLDFAST && !(has_entries && hf_archived_has_copy(checkpoint)))
            continue;
        if (other == NULL ||
            !is_moved_to(m, hf_archived_directory(checkpoint), hf_archived_directory(other)))
            return false;
        count++;
    }
    return count == json_array_size(target);
}

static enum hf_status compare_job(const struct hf_import *m, const json_t *source,
                                  const struct hf_export *x, struct hf_error *err)
{
    const char *id = hf_json_text(source, "id");
    const json_t *checkpoints = json_object_get(source, "checkpoints");
    const json_t *target = hf_json_find_id(x->jobs, source);
    struct hf_job_start before;
    struct hf_job_start after;

    if (hf_export_has_ended(m->archive.manifest, source, false))
        return has_plan(target) ? differs("the end of job", id, err) : HF_OK;
    if (!has_plan(source) && json_array_size(checkpoints) == 0)
        return HF_OK; /* only a counter, which an export from Holdfast omits */
    if (target == NULL || has_plan(source) != has_plan(target))
        return differs("the job graph of job", id, err);
    if (hf_json_int(target, "counter") < hf_json_int(source, "counter"))
        return differs("the checkpoint counter of job", id, err);
    if (!has_checkpoints(m, checkpoints, json_object_get(target, "checkpoints")))
        return differs("the checkpoints of job", id, err);
    enum hf_status status = hf_job_start_read(&m->archive, source, &before, err);
    if (status == HF_OK)
        status = hf_job_start_read(&x->archive, target, &after, err);
    if (status == HF_OK && !is_moved_to(m, before.directory, after.directory))
        return differs("the restore path of job", id, err);
    if (status == HF_OK && before.is_claimed != after.is_claimed)
        return differs("the claim mode of job", id, err);
    return status;
}

static enum hf_status compare_jar(const struct hf_import *m, const json_t *blob,
                                  const char *storage, struct hf_error *err)
{
    const char *name = hf_json_text(blob, "name");
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry = {0};
    enum hf_status status =
        hf_import_blob_uri(m, storage, name, uri)
            ? HF_OK
            : hf_error_set(err, HF_INVALID, "%.200s…: the path is too long", storage);

    if (status == HF_OK)
        status = hf_files_by_uri_look(m->places, uri, &entry, err);
    if (status == HF_NOT_FOUND ||
        (status == HF_OK &&
         entry.size !=
             (uint64_t)hf_json_int(hf_import_archived(m, hf_json_int(blob, "file")), "size")))
        return differs("the user jar", name, err);
    return status;
}

enum hf_status hf_import_read_back(const struct hf_import *m, const struct hf_export *x,
                                   const json_t *head, struct hf_error *err)
{
    const json_t *source = m->archive.manifest;
    const char *storage = hf_json_text(head, "storage");
    const char *major = m->flink != NULL ? m->flink : hf_json_text(source, "flink");
    const json_t *item;
    bool has_graph = false;
    size_t i;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(source, "jobs"), i, item)
    {
        has_graph = has_graph || (has_plan(item) && !hf_export_has_ended(source, item, false));
        if (status == HF_OK)
            status = compare_job(m, item, x, err);
    }
    json_array_foreach(json_object_get(source, "applications"), i, item)
    {
        if (status == HF_OK && hf_json_find_id(x->applications, item) == NULL &&
            !hf_export_has_ended(source, item, true))
            status = differs("the application", hf_json_text(item, "id"), err);
    }
    json_array_foreach(json_object_get(source, "results"), i, item)
    {
        if (status == HF_OK && m->target == HF_HA_HOLDFAST &&
            hf_json_find_id(x->results, item) == NULL)
            status = differs("the result of", hf_json_text(item, "id"), err);
    }
    json_array_foreach(json_object_get(source, "blobs"), i, item)
    {
        if (status == HF_OK && m->storage != NULL)
            status = compare_jar(m, item, storage[0] != '\0' ? storage : m->storage, err);
    }
    if (status == HF_OK && has_graph && major[0] != '\0' &&
        strcmp(major, hf_json_text(head, "flink")) != 0)
        status = differs("the Flink version of cluster", m->cluster_id, err);
    return status;
}
