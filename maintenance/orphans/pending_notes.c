#include "maintenance/orphans/pending_notes.h"

#include "backends/common/json_buf.h"
#include "backends/common/safe_folder.h"
#include "base/memory.h"
#include "base/uri.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/mounts.h"
#include "maintenance/storage/work_dir_owner.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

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

static bool is_deleted(const char *lender)
{
    return !hf_uri_is_remote(lender) && access(lender, F_OK) != 0 && errno == ENOENT &&
           hf_mount_of_directory(lender) == HF_MOUNT_IN_USE;
}

enum hf_status hf_pending_notes_write(struct hf_files_by_uri *storages, json_t *loans,
                                      struct hf_error *err)
{
    enum hf_status status = HF_OK;
    const char *lender;
    const char *borrower;
    json_t *borrowers;
    json_t *unused;

    json_object_foreach(loans, lender, borrowers)
    {
        json_object_foreach(borrowers, borrower, unused)
        {
            struct hf_error why = {0};
            const enum hf_status noted =
                hf_borrower_note_add(storages, lender, borrower, false, &why);
            if (noted == HF_OK)
                mark_volume(borrower);
            else if (status == HF_OK && !is_deleted(lender))
                status = hf_error_set(err, noted, "%s", why.text);
        }
    }
    return status;
}

static int severity_of(enum hf_status status)
{
    return status == HF_OK ? 0 : status == HF_UNKNOWN ? 1 : status == HF_UNAVAILABLE ? 2 : 3;
}

enum hf_status hf_pending_notes_check(struct hf_files_by_uri *storages, json_t *loans,
                                      const json_t *created, struct hf_error *err)
{
    enum hf_status status = HF_OK;
    const char *lender;
    const char *borrower;
    json_t *borrowers;
    json_t *unused;

    json_object_foreach(loans, lender, borrowers)
    {
        const bool is_created = json_object_get(created, lender) != NULL;
        if (!is_created && is_deleted(lender))
            continue;
        json_object_foreach(borrowers, borrower, unused)
        {
            struct hf_error why = {0};
            const enum hf_status checked =
                hf_borrower_note_check(storages, lender, borrower, is_created, &why);
            if (severity_of(checked) > severity_of(status))
                status = hf_error_set(err, checked, "%s", why.text);
        }
    }
    return status;
}

/* The server is not part of the name, because its address has many spellings. */
static enum hf_status path_of(const struct hf_gc_store *store, const char *backend,
                              const char *cluster, const char *import_id,
                              char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    char digest[HF_DIGEST_SIZE];

    snprintf(out, HF_GC_FILES_PATH_MAX, "%s %s", backend, cluster + strspn(cluster, "/"));
    hf_digest_of(HF_BYTES_OF_STRING(out), digest);
    digest[16] = '\0';
    return hf_gc_store_path(store, "pending-notes", digest, import_id, out, err);
}

enum hf_status hf_pending_notes_record(const struct hf_gc_store *store, const json_t *export,
                                       const char *import_id, json_t *loans, const char *reason,
                                       struct hf_error *err)
{
    char cluster[HF_GC_FILES_PATH_MAX];
    char next[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];

    snprintf(cluster, sizeof cluster, "%s/%s", hf_json_text(export, "namespace"),
             hf_json_text(export, "cluster_id"));
    if (path_of(store, hf_json_text(export, "backend"), cluster, import_id, path, err) != HF_OK)
        return err->status;
    if (reason == NULL)
        return unlink(path) == 0 || errno == ENOENT ? HF_OK : hf_safe_errno(err, path);
    json_auto_t *record = json_pack("{s:o*, s:O*}", "reason", json_string(reason), "loans", loans);
    hf_auto_free char *text = json_dumps(record, JSON_COMPACT);
    if (text == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (hf_gc_path(next, err, "%s.new", path) != HF_OK)
        return err->status;
    unlink(next);
    if (hf_files_folder_create(next, HF_BYTES_OF_STRING(text), HF_FILES_PRIVATE, err) != HF_OK)
        return err->status;
    return rename(next, path) == 0 ? hf_files_folder_sync(path, err) : hf_safe_errno(err, path);
}

static enum hf_status settle(struct hf_files_by_uri *storages, const char *path, bool dry_run,
                             struct hf_error *err)
{
    json_auto_t *record = json_load_file(path, 0, NULL);
    json_t *loans = json_object_get(record, "loans");
    struct hf_error why;

    hf_error_set(&why, HF_UNAVAILABLE, "%s",
                 record != NULL ? hf_json_text(record, "reason") : "its record cannot be read");
    /* A repeated import may replace a record that has no loans. */
    if (dry_run && hf_pending_notes_check(storages, loans, NULL, &why) != HF_CONFLICT)
        return HF_OK;
    if (!dry_run && json_is_object(loans) &&
        hf_pending_notes_write(storages, loans, &why) == HF_OK) {
        unlink(path);
        return HF_OK;
    }
    return hf_error_set(
        err, HF_UNAVAILABLE,
        "the cluster is kept, because its import to another HA service could not leave a note "
        "beside the checkpoints. "
        "Correct the cause, or name that service in each cleanup and delete %s. Cause: %s",
        path, why.text);
}

static enum hf_status settle_all(const struct hf_gc_store *store, struct hf_files_by_uri *storages,
                                 const char *backend, const char *cluster, bool dry_run,
                                 struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    const struct dirent *entry;
    enum hf_status status = path_of(store, backend, cluster, "", path, err);

    if (status != HF_OK)
        return status;
    DIR *dir = opendir(path);
    if (dir == NULL)
        return errno == ENOENT || errno == ENOTDIR ? HF_OK : hf_safe_errno(err, path);
    while (status == HF_OK && (entry = readdir(dir)) != NULL) {
        if (!hf_gc_store_id_is_valid(entry->d_name) ||
            (hf_gc_store_path(store, "imports", entry->d_name, "undone", path, NULL) == HF_OK &&
             access(path, F_OK) == 0))
            continue;
        status = path_of(store, backend, cluster, entry->d_name, path, err);
        if (status == HF_OK)
            status = settle(storages, path, dry_run, err);
    }
    closedir(dir);
    return status;
}

enum hf_status hf_pending_notes_settle(const struct hf_gc_store *store,
                                       struct hf_files_by_uri *storages, const char *backend,
                                       const char *cluster, struct hf_error *err)
{
    return settle_all(store, storages, backend, cluster, false, err);
}

enum hf_status hf_pending_notes_check_recorded(const struct hf_gc_store *store,
                                               struct hf_files_by_uri *storages,
                                               const char *backend, const char *cluster,
                                               struct hf_error *err)
{
    return settle_all(store, storages, backend, cluster, true, err);
}
