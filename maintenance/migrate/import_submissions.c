#include "maintenance/migrate/import_submissions.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "gc/formats/ha_files.h"
#include "gc/formats/submission_record.h"
#include "maintenance/migrate/import_listing.h"
#include "maintenance/roots/submission_content.h"
#include "maintenance/storage/files_folder.h"

#include <string.h>

struct record {
    const char *storage;
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_bytes content;
    char digest[HF_DIGEST_SIZE];
};

typedef enum hf_status (*record_visit)(const struct hf_import *m, const struct record *record,
                                       struct hf_error *err);

/* The name follows from the plan, so a repetition and an undo find the file. */
static enum hf_status each_record(const struct hf_import *m, const char *store_id,
                                  record_visit visit, struct hf_error *err)
{
    struct record record = {.storage = m->storage != NULL
                                           ? m->storage
                                           : hf_json_text(m->archive.manifest, "storage_dir")};
    char directory[HF_GC_FILES_PATH_MAX];
    enum hf_status status = HF_OK;
    const json_t *job;
    size_t i;

    if (m->target != HF_HA_HOLDFAST || store_id[0] == '\0' || record.storage[0] == '\0')
        return HF_OK;
    json_array_foreach(json_object_get(m->plan, "jobs"), i, job)
    {
        if (status != HF_OK || hf_export_has_ended(m->plan, job, false))
            continue;
        hf_auto_free char *content = hf_submission_record_text(hf_import_restore_path(m, job));
        if (content == NULL)
            return hf_error_set(err, HF_NO_MEMORY, "out of memory");
        record.content = HF_BYTES_OF_STRING(content);
        hf_digest_of(record.content, record.digest);
        hf_ha_jar_directory(record.storage, m->cluster_id, "job", hf_json_text(job, "id"),
                            directory, sizeof directory);
        status = hf_gc_path(record.uri, err, "%s/" HF_SUBMISSION_RECORD_PREFIX "%s-%.8s-00000000",
                            directory, store_id, record.digest);
        if (status == HF_OK && directory[0] != '\0')
            status = visit(m, &record, err);
    }
    return status;
}

/* An import that has no file in high-availability.storageDir does not require access to it. */
static bool needs_records(const struct hf_import *m)
{
    const json_t *file;
    size_t i;

    if (strcmp(hf_json_text(m->archive.manifest, "backend"), "holdfast") != 0)
        return false;
    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        if (hf_import_is_ha_file(m, hf_json_text(file, "uri")))
            return true;
    }
    return false;
}

static enum hf_status predict(const struct hf_import *m, const struct record *record,
                              struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;

    if (hf_files_folder_path(record->uri, path) == NULL ||
        hf_files_by_uri_look(m->places, record->uri, &entry, NULL) == HF_OK ||
        hf_files_folder_check_create(path, err) == HF_OK)
        return HF_OK;
    return hf_error_wrap(err, HF_CONFLICT,
                         "cannot write a submission record beside the job's JARs");
}

static enum hf_status create(const struct hf_import *m, const struct record *record,
                             struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry;
    enum hf_status status = hf_files_by_uri_find(m->places, record->uri, &files, path, err);

    if (status == HF_OK && hf_files_by_uri_look(m->places, record->uri, &entry, NULL) != HF_OK)
        status = files->ops->create(files, path, record->content, err);
    return status == HF_OK
               ? HF_OK
               : hf_error_wrap(err, status,
                               "cannot write a submission record beside the job's JARs");
}

enum hf_status hf_import_submissions_write(const struct hf_import *m, const char *store_id,
                                           bool dry_run, struct hf_error *err)
{
    if (m->target != HF_HA_HOLDFAST || !needs_records(m))
        return HF_OK;
    if (store_id[0] == '\0')
        return hf_error_set(
            err, HF_CONFLICT,
            "a submission record needs the ID of the target's store, but GET /v1/status "
            "has failed. Use a token with the role admin");
    return each_record(m, store_id, dry_run ? predict : create, err);
}

/* No roots are given, because the source needs the directory of its JARs, but not this file in it. Most imports write no
 * record, so an undo does not require access to that directory. */
static enum hf_status trash(const struct hf_import *m, const struct record *record,
                            struct hf_error *err)
{
    char id[HF_GC_ID_SIZE];
    const struct hf_executor_run run = {
        .id = id, .reason = "import-undo", .sources.storages = m->places};
    struct hf_executor_file file = {
        .uri = record->uri, .directory = record->storage, .digest = record->digest};
    struct hf_executor_result result = {0};
    struct hf_gc_entry entry;

    if (hf_files_by_uri_look(m->places, record->uri, &entry, NULL) != HF_OK)
        return HF_OK;
    hf_gc_store_id(id);
    return hf_executor_trash(&run, &file, 1, &result, err);
}

enum hf_status hf_import_submissions_remove(const struct hf_import *m, const char *store_id,
                                            struct hf_error *err)
{
    return each_record(m, store_id, trash, err);
}
