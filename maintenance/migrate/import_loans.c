/* Leaves notes (maintenance/roots/borrower_notes.h) in the directories that the imported jobs start
 * from. The next cleanup there may not know the new HA service yet. */
#include "maintenance/migrate/import.h"

#include "backends/common/json_buf.h"
#include "backends/registry.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "maintenance/migrate/archived_checkpoint.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/roots/locations.h"
#include "maintenance/roots/stored_roots.h"
#include "maintenance/storage/denial.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/mounts.h"
#include "maintenance/storage/work_dir_owner.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

/* The URI of the HA file at the target that points to the checkpoint, which may be NULL. Without a
 * serialized checkpoint, the job graph has a restore path. "": only the daemon has the pointer. */
static const char *ha_file_of(const struct hf_import *m, const json_t *job,
                              const json_t *checkpoint)
{
    return hf_text_or(hf_json_text(hf_import_planned(m, checkpoint, "entry"), "uri"),
                      hf_json_text(hf_import_planned(m, job, "plan"), "uri"));
}

static const char *restore_path_of(const struct hf_import *m, const json_t *job)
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

static bool name_target(const struct hf_import *m, const char *ha_file, const char *store_id,
                        const char *snapshot, char out[HF_GC_FILES_PATH_MAX])
{
    if (ha_file[0] == '\0')
        return m->target == HF_HA_HOLDFAST && hf_borrower_of_daemon(store_id, snapshot, out);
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

/* Whether the users who may delete in `lender` can list `directory`. With an ACL, the mode does not show that. */
static bool is_listable(const char *directory, const struct stat *lender)
{
    struct stat st;

    if (stat(directory, &st) != 0 || getxattr(directory, "system.posix_acl_access", NULL, 0) > 0)
        return false;
    const mode_t writers = lender->st_mode & 0222;
    const mode_t needed = writers << 1 | writers >> 1;
    return (st.st_mode & 0555) == 0555 ||
           (st.st_uid == lender->st_uid && st.st_gid == lender->st_gid &&
            (st.st_mode & needed) == needed);
}

/* A note may be missing if the lender has been deleted, or if its write is denied and a cleanup with the mounts
 * of this host finds the target anyway. On remote storage, credentials may confine the search. */
static bool is_tolerable(const struct hf_error *why, const char *lender, const char *target)
{
    char directory[HF_GC_FILES_PATH_MAX];
    struct stat st;

    if (hf_uri_is_remote(lender) || !hf_stored_search_reaches(lender, target))
        return false;
    if (stat(lender, &st) != 0)
        return errno == ENOENT && hf_mount_of_directory(lender) == HF_MOUNT_IN_USE;
    if (!hf_storage_is_denial(why) && strstr(why->text, strerror(EROFS)) == NULL)
        return false;
    hf_text_copy(directory, sizeof directory, target);
    while (is_listable(directory, &st)) {
        if (strlen(directory) <= 1 || hf_path_is_below(lender, directory))
            return true;
        hf_location_parent(directory, directory);
    }
    return false;
}

/* Flink deletes the HA directory of a cluster that ends. If that left high-availability.storageDir empty, it
 * would look like a missing mount, and the note would keep the checkpoints. */
static void mark_volume(const char *target)
{
    struct hf_gc_files *files = hf_files_folder();
    char parent[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];

    if (target[0] != '/' || hf_mount_of_directory(target) != HF_MOUNT_PRESENT)
        return;
    hf_location_parent(target, parent);
    if (hf_work_dir_may_create(parent) &&
        hf_gc_path(path, NULL, "%s/.holdfast/volume", parent) == HF_OK)
        (void)!files->ops->create(files, path, HF_BYTES_OF_STRING(""), &(struct hf_error){0});
}

/* Each directory with a file of the snapshot must lead to the target, because Flink deletes the snapshot and
 * reuses its files. `checkpoint` is NULL for the job's restore path. */
static enum hf_status add_snapshot(const struct hf_import *m, const json_t *job,
                                   const json_t *checkpoint, const char *store_id, json_t *loans,
                                   struct hf_error *err)
{
    const char *directory =
        checkpoint != NULL ? hf_archived_directory(checkpoint) : restore_path_of(m, job);
    struct borrowing b = {.loans = loans};
    const struct hf_references_options options = {
        .storages = m->places, .loans = loans, .on_borrowed = add_file, .on_borrowed_arg = &b};
    char snapshot[HF_GC_FILES_PATH_MAX];
    struct hf_references *references = NULL;
    struct hf_roots roots = {0};

    if (directory[0] == '\0' || !hf_location_spell(HF_BYTES_OF_STRING(directory), snapshot))
        return HF_OK;
    if (strcmp(hf_location_name(snapshot), "_metadata") == 0)
        hf_location_parent(snapshot, snapshot);
    if (!name_target(m, ha_file_of(m, job, checkpoint), store_id, snapshot, b.target))
        b.target[0] = '\0';
    b.has_failed |= !hf_loan_set_add_snapshot(loans, b.target, snapshot);
    hf_roots_add(&roots, &(struct hf_root){.state = HF_ROOT_DECLARED,
                                           .uri = directory,
                                           .object = hf_json_text(
                                               hf_import_planned(m, checkpoint, "entry"), "uri")});
    const enum hf_status status = hf_references_read(&roots, &options, &references, err);
    hf_references_free(references);
    hf_roots_release(&roots);
    return b.has_failed ? hf_error_set(err, HF_NO_MEMORY, "out of memory") : status;
}

static enum hf_status find_loans(const struct hf_import *m, const char *store_id, json_t *loans,
                                 struct hf_error *err)
{
    enum hf_status status = HF_OK;
    const json_t *job;
    size_t i;

    if (loans == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    json_array_foreach(json_object_get(m->plan, "jobs"), i, job)
    {
        const json_t *checkpoints = json_object_get(job, "checkpoints");
        if (hf_export_has_ended(m->plan, job, false))
            continue;
        for (size_t k = 0; status == HF_OK && (k == 0 || k < json_array_size(checkpoints)); k++)
            status = add_snapshot(m, job, json_array_get(checkpoints, k), store_id, loans, err);
    }
    return status;
}

static enum hf_status on_entry(void *is_found, const struct hf_gc_entry *entry)
{
    (void)entry;
    *(bool *)is_found = true;
    return HF_EXISTS;
}

static bool is_readable(const struct hf_import *m, const char *directory)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error ignored;
    bool is_found = false;

    if (hf_files_by_uri_find(m->places, directory, &files, path, &ignored) == HF_OK)
        (void)!files->ops->list(files, path, false, on_entry, &is_found, &ignored);
    return is_found;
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

enum hf_status hf_import_check_lenders(const struct hf_import *m, struct hf_error *err)
{
    json_auto_t *loans = json_object();
    const char *lender;
    json_t *unused;

    enum hf_status status = hf_import_each_pointer(m->plan, refuse_restore_point, m->plan, err);
    if (status == HF_OK)
        status = find_loans(m, "", loans, err);
    if (status != HF_OK)
        return status;
    json_object_foreach(loans, lender, unused)
    {
        if (check_driver(m, lender, err) != HF_OK)
            return err->status;
        if (status == HF_OK && !is_readable(m, lender) && !is_written_to(m, lender))
            status = hf_error_set(err, HF_UNAVAILABLE, "%.300s cannot be read from here", lender);
    }
    return status;
}

enum hf_status hf_import_note_loans(const struct hf_import *m, const char *store_id,
                                    struct hf_error *tolerated, struct hf_error *err)
{
    json_auto_t *loans = json_object();
    const char *lender;
    const char *borrower;
    json_t *borrowers;
    json_t *unused;

    enum hf_status status =
        HF_MUTANT(import_leaves_no_note) ? HF_OK : find_loans(m, store_id, loans, err);
    json_object_foreach(loans, lender, borrowers)
    {
        json_object_foreach(borrowers, borrower, unused)
        {
            struct hf_error why = {0};
            const enum hf_status noted =
                hf_borrower_note_add(m->places, lender, borrower, false, &why);
            if (noted == HF_OK)
                mark_volume(borrower);
            if (status != HF_OK || noted == HF_OK)
                continue;
            if (!is_tolerable(&why, lender, borrower))
                status = hf_error_set(err, noted, "%s", why.text);
            else
                hf_error_set(tolerated, noted, "%s", why.text);
        }
    }
    return status == HF_OK ? hf_import_each_pointer(m->plan, refuse_restore_point, m->plan, err)
                           : status;
}
