#include "maintenance/roots/waiting_result.h"

#include "backends/common/json_buf.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/formats/ha_files.h"
#include "gc/formats/submission_record.h"
#include "maintenance/roots/failsafe_records.h"
#include "maintenance/storage/mounts.h"

#include <string.h>

enum { FORMAT = 1, FILE_BYTES_MAX = 1024 * 1024 };

/* A local file also seems absent if its volume is not mounted here. An empty storageDir looks like an
 * unused mount point, so it counts as mounted only if the cluster need not have files. */
static enum hf_status mount_check(const char *blob_dir, bool has_files, struct hf_error *err)
{
    const char *local = hf_uri_local_path(blob_dir);
    char directory[HF_GC_FILES_PATH_MAX];

    if (local == NULL)
        return HF_OK;
    hf_text_copy(directory, sizeof directory, local);
    for (int level = has_files ? 1 : 2; level > 0 && strrchr(directory, '/') != NULL; level--)
        *strrchr(directory, '/') = '\0';
    if (directory[0] != '\0' &&
        hf_mount_of_directory(directory) < (has_files ? HF_MOUNT_EMPTY : HF_MOUNT_PRESENT))
        return hf_error_set(err, HF_INVALID, "%.300s is not mounted here, or it was deleted",
                            directory);
    return hf_mount_require(local, err);
}

/* A missing file is no failure. */
static enum hf_status file_read(struct hf_files_by_uri *places, struct hf_waiting_result_query q,
                                json_t **out, struct hf_error *err)
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(FILE_BYTES_MAX);
    char uri[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry;

    enum hf_status status =
        hf_gc_path(uri, err, "%s/no_job/" HF_WAITING_RESULT_PREFIX "%s", q.blob_dir, q.run);
    if (status == HF_OK)
        status = hf_files_by_uri_find(places, uri, &files, path, err);
    if (status == HF_OK)
        status = files->ops->stat(files, path, &entry, err);
    if (status == HF_OK)
        status = hf_files_read(files, path, &bytes, err);
    if (status != HF_OK)
        return status == HF_NOT_FOUND ? HF_OK : status;
    json_auto_t *file = json_loadb((const char *)bytes.data, bytes.size, 0, NULL);
    const char *owner = hf_text_or(hf_json_text(file, "job"), hf_json_text(file, "application"));
    if (hf_json_int(file, "format") != FORMAT || !json_is_object(json_object_get(file, "result"))) {
        /* A bucket's times have whole seconds. */
        if (*out == NULL && q.since_ms / 1000 <= entry.modified_ms / 1000)
            *out = json_object();
    } else if (strcmp(owner, q.job) == 0 && q.since_ms <= (uint64_t)hf_json_int(file, "ended_ms")) {
        json_decref(*out);
        *out = hf_unreported_end(file);
    }
    return HF_OK;
}

static enum hf_status outcome(enum hf_status status, const struct hf_error *why,
                              struct hf_error *err)
{
    return status == HF_OK
               ? HF_OK
               : hf_error_set(err, HF_UNAVAILABLE,
                              "the job was not checked for an end during an outage: %s", why->text);
}

enum hf_status hf_waiting_result_read(struct hf_files_by_uri *places,
                                      struct hf_waiting_result_query query, json_t **out,
                                      struct hf_error *err)
{
    struct hf_error why = {0};

    enum hf_status status = file_read(places, query, out, &why);
    if (status == HF_OK)
        status = mount_check(query.blob_dir, true, &why);
    return outcome(status, &why, err);
}

static enum hf_status stop_at_entry(void *arg, const struct hf_gc_entry *entry)
{
    (void)arg;
    (void)entry;
    return HF_EXISTS;
}

/* An unfinished job has at least its run file there. Another volume or server can have the same path. */
static enum hf_status content_check(struct hf_files_by_uri *places, const char *blob_dir,
                                    struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    enum hf_status status = hf_files_by_uri_find(places, blob_dir, &files, path, err);
    if (status == HF_OK)
        status = files->ops->list(files, path, false, stop_at_entry, NULL, err);
    if (status == HF_OK || status == HF_NOT_FOUND)
        return hf_error_set(err, HF_INVALID, "%.300s has none of the job's files here", blob_dir);
    return status == HF_EXISTS ? HF_OK : status;
}

enum hf_status hf_waiting_result_of_job(struct hf_files_by_uri *places, const json_t *cluster,
                                        const char *job, const json_t *lists, json_t **out,
                                        struct hf_error *err)
{
    const json_t *origin = json_object_get(lists, "origin");
    const json_t *checkpoints = json_object_get(lists, "checkpoints");
    const json_t *newest = json_array_get(checkpoints, json_array_size(checkpoints) - 1);
    const char *storage_dir = hf_json_text(cluster, "storage_dir");
    char blobs[HF_GC_FILES_PATH_MAX];
    const struct hf_waiting_result_query query = {
        blobs, job, hf_text_or(hf_json_text(origin, "run"), hf_json_text(origin, "former_run")),
        (uint64_t)hf_json_int(newest, "completed_ms")};
    struct hf_error why = {0};

    if (query.run[0] == '\0' || storage_dir[0] == '\0' ||
        !hf_ha_blob_directory(storage_dir, hf_json_text(cluster, "cluster"), blobs, sizeof blobs))
        return HF_OK;
    const enum hf_status status = hf_waiting_result_read(places, query, out, err);
    return status != HF_OK || *out != NULL ? status
                                           : outcome(content_check(places, blobs, &why), &why, err);
}

static enum hf_status on_entry(void *names, const struct hf_gc_entry *entry)
{
    return !hf_is_waiting_result(HF_BYTES_OF_STRING(entry->path)) ||
                   json_array_append_new(names, json_string(entry->path)) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

/* A deleted cluster is no longer registered, but its record has the last storageDir. */
static const char *storage_dir_of(const json_t *cluster, const json_t *run)
{
    const json_t *former = json_object_get(run, "former_checkpoint_dirs");
    const json_t *last = NULL;

    for (size_t i = 0; i < json_array_size(former); i++) {
        const json_t *each = json_array_get(former, i);
        if (hf_json_text(each, "storage_dir")[0] != '\0' &&
            hf_json_int(each, "until") >= hf_json_int(last, "until"))
            last = each;
    }
    return hf_text_or(hf_json_text(cluster, "storage_dir"), hf_json_text(last, "storage_dir"));
}

static enum hf_status directory_read(struct hf_files_by_uri *places,
                                     struct hf_waiting_result_query query, json_t **out,
                                     struct hf_error *err)
{
    json_auto_t *names = json_array();
    char uri[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    enum hf_status status = hf_gc_path_in(uri, err, query.blob_dir, "no_job");
    if (status == HF_OK)
        status = hf_files_by_uri_find(places, uri, &files, path, err);
    if (status == HF_OK)
        status = files->ops->list(files, path, false, on_entry, names, err);
    for (size_t i = 0; status == HF_OK && i < json_array_size(names); i++) {
        query.run = json_string_value(json_array_get(names, i)) + strlen(HF_WAITING_RESULT_PREFIX);
        status = file_read(places, query, out, err);
    }
    return status == HF_NOT_FOUND ? HF_OK : status;
}

enum hf_status hf_waiting_result_of_run(struct hf_files_by_uri *places, const json_t *cluster,
                                        const json_t *run, bool has_files, json_t **out,
                                        struct hf_error *err)
{
    const json_int_t started_ms = hf_json_int(run, "started_at");
    const json_int_t completed_ms = hf_json_int(json_object_get(run, "last_checkpoint"), "time");
    const char *storage_dir = storage_dir_of(cluster, run);
    char blobs[HF_GC_FILES_PATH_MAX];
    char records[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};
    const struct hf_waiting_result_query query = {
        .blob_dir = blobs,
        .job = hf_json_text(run, "job_id"),
        .since_ms = (uint64_t)(completed_ms > started_ms ? completed_ms : started_ms)};

    if (storage_dir[0] == '\0' ||
        !hf_ha_blob_directory(storage_dir, hf_json_text(run, "cluster"), blobs, sizeof blobs))
        return HF_OK;
    enum hf_status status = directory_read(places, query, out, &why);
    if (status == HF_OK)
        status = mount_check(blobs, has_files, &why);
    if (status != HF_OK || *out != NULL)
        return outcome(status, &why, err);
    status =
        hf_gc_path(records, &why, "%.*s/holdfast-failsafe/%s/%s", (int)hf_path_size(storage_dir, 0),
                   storage_dir, hf_json_text(run, "namespace"), hf_json_text(run, "cluster"));
    if (status == HF_OK)
        status = hf_failsafe_end_read(places, records, query.job, out, &why);
    return outcome(status == HF_NOT_FOUND ? HF_OK : status, &why, err);
}
