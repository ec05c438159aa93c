/* Checks and writes the files of an import's plan. Each file is recorded before it is created or
 * replaced (import_record.h), so that an undo reverts only what an import has done. */
#include "gc/formats/ha_files.h"
#include "maintenance/migrate/import.h"

#include "backends/common/json_buf.h"
#include "maintenance/migrate/import_listing.h"
#include "maintenance/migrate/import_record.h"
#include "maintenance/migrate/import_results.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/verify/verifier.h"
#include "gc/sweep/plan.h"

#include <stdio.h>
#include <string.h>

/* Whether a folder of the path is one that Flink makes: "<job id>", or "savepoint-<6
 * digits of the job id>-<random>". */
static bool is_in_flinks_folder(const char *uri)
{
    static const char savepoint[] = "savepoint-";

    for (const char *at = strchr(uri, '/'); at != NULL; at = strchr(at + 1, '/')) {
        size_t size = strcspn(at + 1, "/");
        if (at[1 + size] == '/' &&
            (hf_gc_job_is_valid((struct hf_bytes){(const uint8_t *)at + 1, size}) ||
             strncmp(at + 1, savepoint, sizeof savepoint - 1) == 0))
            return true;
    }
    return false;
}

/* Whether a file goes below the target's storage folder. If the user has named that
 * folder, all of it counts; if it comes from the archive, only the folder for user jars
 * does. */
static bool is_in_storage(const struct hf_import *m, const char *uri)
{
    char folder[HF_GC_FILES_PATH_MAX];
    bool was_named = json_object_get(m->plan, "storage") == NULL;

    if (m->storage == NULL)
        return false;
    return (was_named && hf_files_by_uri_is_below(m->places, m->storage, uri)) ||
           (hf_ha_blob_directory(m->storage, m->cluster_id, folder, sizeof folder) &&
            hf_files_by_uri_is_below(m->places, folder, uri));
}

/* The archive says where its state files go, and it may have been written by anybody.
 * Unless the user has seen the places, only folders that Flink makes for jobs and
 * savepoints, or that the user has named, are written to. */
static enum hf_status check_place(const struct hf_import *m, const json_t *file,
                                  struct hf_error *err)
{
    const char *uri = hf_json_text(file, "uri");
    const json_t *ref = hf_import_archived(m, hf_json_int(file, "file"));
    const bool is_from_archive = json_is_true(json_object_get(file, "from_archive")) ||
                                 (strcmp(hf_json_text(file, "how"), "copy") == 0 &&
                                  strcmp(uri, hf_json_text(ref, "uri")) == 0);

    if (m->agreed || !is_from_archive || is_in_flinks_folder(uri) || is_in_storage(m, uri))
        return HF_OK;
    return hf_error_set(
        err, HF_INVALID,
        "the archive has a file for %.300s, which is not a job's directory; name the directory "
        "with --rewrite OLD=NEW, or omit --yes to confirm interactively",
        uri);
}

/* The target's place for a file may hold one already. AS_IN_ARCHIVE: the file before its paths were
 * rewritten, as it is after its folder was copied by hand. */
enum there { ABSENT, SAME, AS_IN_ARCHIVE, OTHER };

static enum hf_status look_at(struct hf_import *m, const json_t *file, enum there *out,
                              struct hf_error *err)
{
    const json_t *ref = hf_import_archived(m, hf_json_int(file, "file"));
    char digest[HF_DIGEST_SIZE];
    enum hf_status status = hf_import_is_result(file)
                                ? hf_import_result_find(m, file, err)
                                : hf_files_by_uri_digest(m->places, hf_json_text(file, "uri"),
                                                         HF_ARCHIVE_FILE_BYTES_MAX, digest, err);

    *out = status == HF_NOT_FOUND                              ? ABSENT
           : hf_import_is_result(file)                         ? SAME
           : strcmp(digest, hf_json_text(file, "sha256")) == 0 ? SAME
           : strcmp(digest, hf_json_text(ref, "sha256")) == 0  ? AS_IN_ARCHIVE
                                                               : OTHER;
    return status == HF_NOT_FOUND ? HF_OK : status;
}

/* HF_CONFLICT: another file is there. A _metadata that was copied with its folder may
 * be replaced by the one with rewritten paths; any other file that is there stays. */
static enum hf_status check_file(struct hf_import *m, const json_t *file, enum there *out,
                                 struct hf_error *err)
{
    enum hf_status status = look_at(m, file, out, err);

    if (status == HF_OK && (*out == OTHER || (*out == AS_IN_ARCHIVE &&
                                              strcmp(hf_json_text(file, "how"), "metadata") != 0)))
        return hf_error_set(err, HF_CONFLICT, "%.1000s already exists with different content",
                            hf_json_text(file, "uri"));
    return status;
}

bool hf_import_is_file(const json_t *file)
{
    return hf_json_text(file, "uri")[0] != '\0';
}

static const char *source_uri_of(const struct hf_import *m, const json_t *file)
{
    return hf_json_text(hf_import_archived(m, hf_json_int(file, "file")), "uri");
}

/* Whether the file at the target may be the source's own file, which can be read here too. */
static bool is_shared(const struct hf_import *m, const json_t *file)
{
    const char *uris[] = {hf_json_text(file, "uri"), source_uri_of(m, file)};
    struct hf_location directories[2] = {0};
    char path[HF_GC_FILES_PATH_MAX];
    bool is_known = true;

    for (size_t i = 0; is_known && i < HF_COUNT_OF(uris); i++) {
        is_known = hf_location_spell(HF_BYTES_OF_STRING(uris[i]), path);
        if (is_known)
            hf_location_parent(path, path);
        is_known = is_known && hf_location_init(&directories[i], path);
    }
    bool shared = !is_known || hf_location_compare(m->places, &directories[0], &directories[1],
                                                   "_metadata") != HF_LOCATION_DIFFERENT;
    hf_location_release(&directories[0]);
    hf_location_release(&directories[1]);
    return shared;
}

/* hf_import_verify_target would find a missing file only after the source has lost its _metadata. With
 * state files in the archive, the import itself puts them in place. */
static enum hf_status check_stays_restorable(const struct hf_import *m, const json_t *file,
                                             struct hf_error *err)
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    char directory[HF_GC_FILES_PATH_MAX];
    struct hf_verification before = {.verdict = HF_NOT_RESTORABLE};
    struct hf_verification after;

    if (json_array_size(json_object_get(m->archive.manifest, "state")) > 0)
        return HF_OK;
    if (hf_import_bytes(m, file, &bytes, err) != HF_OK)
        return err->status;
    hf_location_parent(hf_json_text(file, "uri"), directory);
    struct hf_verifier *verifier = hf_verifier_new(m->places);
    hf_verify_metadata_bytes(verifier, directory, hf_buf_bytes(&bytes), &after);
    hf_verification_release(&after);
    /* The checkpoint of an ended job may be broken already, and must not stop the import. */
    if (after.verdict == HF_NOT_RESTORABLE) {
        hf_verify_checkpoint(verifier, directory, &before);
        hf_verification_release(&before);
    }
    hf_verifier_free(verifier);
    if (before.verdict == HF_NOT_RESTORABLE)
        return HF_OK;
    return hf_error_set(err, HF_CONFLICT,
                        "the source may use %.150s/_metadata, and with the new paths that "
                        "checkpoint is not restorable. Copy its files, or use --with-files: %s",
                        directory, after.reason.text);
}

/* Records how a file is written, and warns if that replaces a _metadata of the source. The record of an
 * interrupted import shows what it has replaced. */
static enum hf_status plan_change(struct hf_import *m, json_t *file, enum there there,
                                  struct hf_error *err)
{
    const char *uri = hf_json_text(file, "uri");
    struct hf_gc_entry entry;
    const bool is_unchecked =
        there == AS_IN_ARCHIVE &&
        hf_files_by_uri_look(m->places, source_uri_of(m, file), &entry, NULL) != HF_OK;

    if (there != SAME)
        hf_import_record_set(file, there == ABSENT                       ? HF_IMPORT_MADE
                                   : !is_unchecked && is_shared(m, file) ? HF_IMPORT_REPLACED_SHARED
                                                                         : HF_IMPORT_REPLACED);
    if (is_unchecked)
        hf_import_warn(m,
                       "%s is replaced; not checked: whether it is the source's own file, because "
                       "%s cannot be read from here",
                       uri, source_uri_of(m, file));
    else if (hf_import_record_get(file) == HF_IMPORT_REPLACED_SHARED)
        hf_import_warn(m, "%s is replaced, and the source may use it too", uri);
    else
        return HF_OK;
    m->source_metadata++;
    return there != SAME ? check_stays_restorable(m, file, err) : HF_OK;
}

enum hf_status hf_import_check_files(struct hf_import *m, struct hf_error *err)
{
    json_t *file;
    enum there there = ABSENT;
    size_t i;
    enum hf_status status = hf_import_record_mark(m, err);

    if (status == HF_OK && m->target != HF_HA_HOLDFAST)
        status = hf_import_results_check(m, err);
    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        if (status != HF_OK || !hf_import_is_file(file))
            continue;
        /* A result that the target has is not written, wherever it is. */
        if (!hf_import_is_result(file) || hf_import_result_find(m, file, err) != HF_OK)
            status = check_place(m, file, err);
        if (status == HF_OK)
            status = check_file(m, file, &there, err);
        if (status != HF_OK)
            continue;
        *(there == SAME ? &m->there : &m->created) += 1;
        m->missing += there != SAME;
        m->unwritten += there != SAME && strcmp(hf_json_text(file, "how"), "java") != 0 &&
                        !hf_import_is_result(file);
        status = plan_change(m, file, there, err);
    }
    return status;
}

struct hf_executor_run hf_import_replace_run(const struct hf_import *m, const json_t *file,
                                             char id[HF_GC_ID_SIZE])
{
    snprintf(id, HF_GC_ID_SIZE, "import-%.16s", hf_json_text(file, "sha256"));
    return (struct hf_executor_run){.id = id, .reason = "import", .sources.storages = m->places};
}

static enum hf_status predict_write(struct hf_import *m, const json_t *file, struct hf_error *err)
{
    const char *uri = hf_json_text(file, "uri");
    char path[HF_GC_FILES_PATH_MAX];
    char id[HF_GC_ID_SIZE];
    struct hf_gc_files *files;
    enum there there;

    enum hf_status status = hf_files_by_uri_find(m->places, uri, &files, path, err);
    if (status != HF_OK || files != hf_files_folder())
        return status;
    status = check_file(m, file, &there, err);
    if (status != HF_OK || there == SAME)
        return status;
    const struct hf_executor_run run = hf_import_replace_run(m, file, id);
    status = there == AS_IN_ARCHIVE
                 ? hf_executor_check_replace(&run, &(struct hf_executor_file){.uri = uri}, err)
                 : hf_files_folder_check_create(path, err);
    return status == HF_OK ? HF_OK
                           : hf_error_wrap(err, status, "the import could not write %.200s", uri);
}

enum hf_status hf_import_predict_writes(struct hf_import *m, struct hf_error *err)
{
    const json_t *file;
    size_t i;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        if (status == HF_OK && hf_import_is_file(file))
            status = predict_write(m, file, err);
    }
    return status;
}

/* Writes one file, unless it is there already. */
static enum hf_status write_file(struct hf_import *m, const json_t *file, struct hf_error *err)
{
    const char *uri = hf_json_text(file, "uri");
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    enum there there;
    enum hf_status status = check_file(m, file, &there, err);

    if (status != HF_OK || there == SAME) {
        m->there += status == HF_OK;
        return status;
    }
    status = hf_files_by_uri_find(m->places, uri, &files, path, err);
    if (status == HF_OK)
        status = hf_import_record_file(m, file, err);
    if (status == HF_OK)
        status = hf_import_is_result(file) ? hf_import_result_bytes(m, file, &bytes, err)
                                           : hf_import_bytes(m, file, &bytes, err);
    if (status == HF_OK && there == AS_IN_ARCHIVE) {
        char id[HF_GC_ID_SIZE];
        const struct hf_executor_run run = hf_import_replace_run(m, file, id);
        const struct hf_executor_file old = {
            .uri = uri,
            .digest = hf_json_text(hf_import_archived(m, hf_json_int(file, "file")), "sha256")};
        status = hf_executor_replace(&run, &old, hf_buf_bytes(&bytes), err);
    } else if (status == HF_OK) {
        status = files->ops->create(files, path, hf_buf_bytes(&bytes), err);
    }
    m->created += status == HF_OK;
    return status;
}

enum hf_status hf_import_write_files(struct hf_import *m, struct hf_error *err)
{
    const json_t *file;
    size_t i;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        if (status == HF_OK && hf_import_is_file(file))
            status = write_file(m, file, err);
    }
    if (status != HF_OK)
        return status;
    hf_import_listing_add(m);
    return hf_import_verify_target(m, err);
}

static enum hf_status return_object(struct hf_import *m, const json_t *file, struct hf_error *err)
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    enum there there;
    enum hf_status status = check_file(m, file, &there, err);

    if (status != HF_OK || there == SAME)
        return status;
    status = hf_files_by_uri_find(m->places, hf_json_text(file, "uri"), &files, path, err);
    if (status == HF_OK)
        status = hf_import_bytes(m, file, &bytes, err);
    return status == HF_OK ? files->ops->create(files, path, hf_buf_bytes(&bytes), err) : status;
}

enum hf_status hf_import_return_objects(struct hf_import *m, struct hf_error *err)
{
    const json_t *job;
    const json_t *checkpoint;
    size_t i;
    size_t k;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(m->plan, "jobs"), i, job)
    {
        json_array_foreach(json_object_get(job, "checkpoints"), k, checkpoint)
        {
            const json_t *file = hf_import_planned(m, checkpoint, "entry");
            if (status == HF_OK && file != NULL)
                status = return_object(m, file, err);
        }
    }
    return status;
}
