/* Leaves notes (maintenance/roots/borrower_notes.h) in the directories that the imported jobs start
 * from. The next cleanup there may not know the new HA service yet. */
#include "maintenance/migrate/import_submissions.h"

#include "backends/common/json_buf.h"
#include "backends/registry.h"
#include "base/mutant.h"
#include "base/text.h"
#include "gc/formats/metadata.h"
#include "maintenance/migrate/archived_checkpoint.h"
#include "maintenance/orphans/pending_notes.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/roots/locations.h"
#include "maintenance/roots/references.h"

#include <string.h>

const char *hf_import_restore_path(const struct hf_import *m, const json_t *job)
{
    return hf_text_or(
        hf_json_text(job, "restore_path"),
        hf_json_text(json_object_get(m->plan, "unread_paths"), hf_json_text(job, "id")));
}

/* The loans of one snapshot to the target: the directory of the cluster's HA files, or the daemon. */
struct borrowing {
    json_t *loans;
    char target[HF_GC_FILES_PATH_MAX];
    bool has_failed;
};

/* `store_id` NULL: the HA service is not Holdfast. */
static bool name_target(const char *ha_file, const char *store_id, const char *snapshot,
                        char out[HF_GC_FILES_PATH_MAX])
{
    if (ha_file[0] == '\0')
        return store_id != NULL && hf_borrower_of_daemon(store_id, snapshot, out);
    if (!hf_location_spell(HF_BYTES_OF_STRING(ha_file), out))
        return false;
    hf_location_parent(out, out);
    if (strncmp(hf_location_name(out), "checkpoints_", 12) == 0)
        hf_location_parent(out, out);
    return true;
}

static void add_file(void *arg, const char *uri)
{
    struct borrowing *b = arg;
    char directory[HF_GC_FILES_PATH_MAX];

    hf_location_parent(uri, directory);
    b->has_failed |= !hf_loan_set_add_snapshot(b->loans, b->target, directory);
}

/* False: the job has no such snapshot. */
static bool add_own_directory(struct borrowing *b, const char *directory, const char *ha_file,
                              const char *store_id)
{
    char snapshot[HF_GC_FILES_PATH_MAX];

    if (directory[0] == '\0' || !hf_location_spell(HF_BYTES_OF_STRING(directory), snapshot))
        return false;
    if (strcmp(hf_location_name(snapshot), "_metadata") == 0)
        hf_location_parent(snapshot, snapshot);
    if (!name_target(ha_file, store_id, snapshot, b->target))
        b->target[0] = '\0';
    b->has_failed |= !hf_loan_set_add_snapshot(b->loans, b->target, snapshot);
    return true;
}

/* Each directory with a file of the snapshot must lead to the target, because Flink deletes the snapshot and
 * reuses its files. `object` and `graph` are the URIs of the serialized checkpoint and the job graph, or "". */
static enum hf_status add_snapshot(const struct hf_import *m, const char *directory,
                                   const char *object, const char *graph, const char *store_id,
                                   json_t *loans, struct hf_error *err)
{
    struct borrowing b = {.loans = loans};
    const struct hf_references_options options = {
        .storages = m->places, .loans = loans, .on_borrowed = add_file, .on_borrowed_arg = &b};
    struct hf_references *references = NULL;
    struct hf_roots roots = {0};

    if (!add_own_directory(&b, directory, hf_text_or(object, graph), store_id))
        return HF_OK;
    hf_roots_add(&roots,
                 &(struct hf_root){.state = HF_ROOT_DECLARED, .uri = directory, .object = object});
    const enum hf_status status = hf_references_read(&roots, &options, &references, err);
    hf_references_free(references);
    hf_roots_release(&roots);
    return b.has_failed ? hf_error_set(err, HF_NO_MEMORY, "out of memory") : status;
}

struct planned_files {
    const struct hf_import *import;
    struct borrowing borrowing;
};

static enum hf_status on_handle(void *borrowing, const struct hf_metadata_handle *handle)
{
    char uri[HF_GC_FILES_PATH_MAX];

    if ((handle->kind == HF_METADATA_FILE || handle->kind == HF_METADATA_SEGMENT) &&
        hf_location_spell(handle->path, uri))
        add_file(borrowing, uri);
    return HF_OK;
}

static enum hf_status on_state_file(void *arg, const struct hf_state_file *file,
                                    struct hf_error *err)
{
    struct planned_files *p = arg;
    char moved[HF_GC_FILES_PATH_MAX];
    char uri[HF_GC_FILES_PATH_MAX];

    (void)err;
    if (hf_import_moved(p->import, file->uri, moved) &&
        hf_location_spell(HF_BYTES_OF_STRING(moved), uri))
        add_file(&p->borrowing, uri);
    return HF_OK;
}

/* The same before the import has written its files. The serialized checkpoint and a rewritten _metadata
 * are then only in the archive. */
static enum hf_status add_planned_snapshot(const struct hf_import *m, const json_t *checkpoint,
                                           const char *directory, const char *object,
                                           const char *graph, const char *store_id, json_t *loans,
                                           struct hf_error *err)
{
    struct planned_files p = {m, {.loans = loans}};
    struct hf_completed_file completed = {.file = on_state_file, .arg = &p};
    const json_t *metadata = hf_import_planned_metadata(m, directory);
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    enum hf_status status = HF_OK;

    if (!add_own_directory(&p.borrowing, directory, hf_text_or(object, graph), store_id))
        return HF_OK;
    if (object[0] != '\0')
        status = hf_archived_copy_read(&m->archive, checkpoint, &completed, err);
    if (status == HF_OK && !completed.has_states)
        status = metadata != NULL ? hf_import_bytes(m, metadata, &bytes, err)
                                  : add_snapshot(m, directory, object, graph, store_id, loans, err);
    if (status == HF_OK && bytes.size > 0) {
        struct hf_bytes left = hf_buf_bytes(&bytes);
        const struct hf_metadata_source source = hf_metadata_source_of(&left);
        status = hf_metadata_read(
            &source, &(struct hf_metadata_visitor){.arg = &p.borrowing, .handle = on_handle}, err);
    }
    return p.borrowing.has_failed ? hf_error_set(err, HF_NO_MEMORY, "out of memory") : status;
}

static enum hf_status find_loans(const struct hf_import *m, const char *store_id, bool is_written,
                                 json_t *loans, struct hf_error *err)
{
    const char *daemon = m->target == HF_HA_HOLDFAST ? store_id : NULL;
    enum hf_status status = HF_OK;
    const json_t *job;
    size_t i;

    if (loans == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    json_array_foreach(json_object_get(m->plan, "jobs"), i, job)
    {
        const json_t *checkpoints = json_object_get(job, "checkpoints");
        const char *graph = hf_json_text(hf_import_planned(m, job, "plan"), "uri");
        if (hf_export_has_ended(m->plan, job, false))
            continue;
        for (size_t k = 0; status == HF_OK && (k == 0 || k < json_array_size(checkpoints)); k++) {
            const json_t *checkpoint = json_array_get(checkpoints, k);
            const char *directory = checkpoint != NULL ? hf_archived_directory(checkpoint)
                                                       : hf_import_restore_path(m, job);
            const char *object = hf_json_text(hf_import_planned(m, checkpoint, "entry"), "uri");
            status = is_written ? add_snapshot(m, directory, object, graph, daemon, loans, err)
                                : add_planned_snapshot(m, checkpoint, directory, object, graph,
                                                       daemon, loans, err);
        }
    }
    return status;
}

/* The import creates this directory if it is missing, and reports a failure to do so. */
static bool is_written_to(const struct hf_import *m, const char *directory)
{
    const json_t *file;
    size_t i;

    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        if (hf_files_by_uri_is_below(m->places, directory, hf_json_text(file, "uri")))
            return true;
    }
    return false;
}

static enum hf_status check_driver(const struct hf_import *m, const char *uri, struct hf_error *err)
{
    const struct hf_config *config = m->places->config;

    if ((config != NULL ? hf_registry_find_storage(uri, config) : hf_registry_find(uri)) != NULL)
        return HF_OK;
    return hf_error_set(
        err, HF_CONFLICT,
        "Holdfast has no driver for %.300s. If that is S3, add its scheme to s3.schemes", uri);
}

static enum hf_status refuse_restore_point(void *plan, const json_t *job, const char *directory,
                                           struct hf_error *err)
{
    const char *series = strstr(directory, "/mirror-");

    if (series == NULL || strstr(series, "/point-") == NULL ||
        hf_export_has_ended(plan, job, false))
        return HF_OK;
    return hf_error_set(err, HF_CONFLICT,
                        "a job may restore %.250s until its own checkpoints have replaced it, and "
                        "a mirror's cleanup reads no notes",
                        directory);
}

enum hf_status hf_import_check_lenders(const struct hf_import *m, const char *store_id,
                                       struct hf_error *err)
{
    json_auto_t *loans = json_object();
    json_auto_t *created = json_object();
    struct hf_error why = {0};
    const char *lender;
    json_t *unused;

    if (hf_import_each_pointer(m->plan, refuse_restore_point, m->plan, err) != HF_OK ||
        hf_import_submissions_write(m, store_id, true, err) != HF_OK)
        return err->status;
    const enum hf_status found = find_loans(m, store_id, false, loans, &why);
    json_object_foreach(loans, lender, unused)
    {
        if (check_driver(m, lender, err) != HF_OK)
            return err->status;
        if (is_written_to(m, lender) &&
            json_object_set_new_nocheck(created, lender, json_true()) != 0)
            return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    }
    const enum hf_status status = hf_pending_notes_check(m->places, loans, created, err);
    return status == HF_CONFLICT || found == HF_OK
               ? status
               : hf_error_set(err, HF_UNAVAILABLE, "%s", why.text);
}

enum hf_status hf_import_note_loans(const struct hf_import *m, const char *store_id,
                                    json_t **out_pending, struct hf_error *err)
{
    json_auto_t *loans = json_object();
    struct hf_error why = {0};

    enum hf_status status =
        HF_MUTANT(import_leaves_no_note) ? HF_OK : find_loans(m, store_id, true, loans, err);
    const enum hf_status noted = hf_pending_notes_write(m->places, loans, &why);
    if (status == HF_OK)
        status = hf_import_each_pointer(m->plan, refuse_restore_point, m->plan, err);
    struct hf_error unrecorded = {0};
    const enum hf_status recorded = hf_import_submissions_write(m, store_id, false, &unrecorded);
    if (status == HF_OK && noted == HF_OK && recorded != HF_OK)
        return hf_error_set(err, recorded, "%s", unrecorded.text);
    if (status != HF_OK || noted == HF_OK)
        return status;
    *out_pending = json_incref(loans);
    return hf_error_set(err, noted, "%s", why.text);
}

static const char *exported_uri(const json_t *export, const json_t *item, const char *key)
{
    const json_t *index = json_object_get(item, key);

    return json_is_integer(index) ? hf_json_text(json_array_get(json_object_get(export, "files"),
                                                                (size_t)json_integer_value(index)),
                                                 "uri")
                                  : "";
}

enum hf_status hf_import_note_source(const struct hf_import *m, const char *store_id, bool dry_run,
                                     struct hf_error *err)
{
    const json_t *source = json_object_get(m->archive.manifest, "source");
    const bool is_daemon = strcmp(hf_json_text(source, "backend"), "holdfast") == 0;
    json_auto_t *export = hf_archive_manifest(hf_json_text(m->archive.manifest, "archive"));
    json_auto_t *loans = json_object();
    const json_t *start;
    size_t i;

    if (export == NULL || loans == NULL)
        return hf_error_set(err, HF_UNAVAILABLE, "the import's export cannot be read");
    json_array_foreach(json_object_get(source, "checkpoints"), i, start)
    {
        json_auto_t *key = json_pack("{s:s}", "id", hf_json_text(start, "job"));
        const json_t *job = hf_json_find_id(json_object_get(export, "jobs"), key);
        const json_t *checkpoints = json_object_get(job, "checkpoints");
        /* An older retained checkpoint may be in another job's directory. */
        const size_t count = json_array_size(checkpoints);
        for (size_t k = 0; k == 0 || k < count; k++) {
            const json_t *checkpoint = json_array_get(checkpoints, k);
            if (add_snapshot(m,
                             k + 1 < count ? hf_archived_directory(checkpoint)
                                           : hf_json_text(start, "directory"),
                             is_daemon ? hf_json_text(checkpoint, "object")
                                       : exported_uri(export, checkpoint, "copy"),
                             is_daemon ? "" : exported_uri(export, job, "plan"),
                             is_daemon ? store_id : NULL, loans, err) != HF_OK)
                return err->status;
        }
    }
    return dry_run ? hf_pending_notes_check(m->places, loans, NULL, err)
                   : hf_pending_notes_write(m->places, loans, err);
}
