/* Leaves notes (maintenance/roots/borrower_notes.h) in the directories that the imported jobs start
 * from. The next cleanup there may not know the new HA service yet. */
#include "maintenance/migrate/import.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "base/text.h"
#include "maintenance/migrate/archived_checkpoint.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/roots/locations.h"
#include "maintenance/roots/stored_roots.h"
#include "maintenance/storage/file_source.h"

#include <string.h>

/* The URI of the HA file at the target that points to the checkpoint, which may be NULL. Without a
 * serialized checkpoint, the job graph has a restore path. "": only the daemon has the pointer. */
static const char *ha_file_of(const struct hf_import *m, const json_t *job,
                              const json_t *checkpoint)
{
    return hf_text_or(hf_json_text(hf_import_planned(m, checkpoint, "entry"), "uri"),
                      hf_json_text(hf_import_planned(m, job, "plan"), "uri"));
}

struct borrowing {
    json_t *loans;
    const char *cluster;
};

static enum hf_status add_file(void *arg, const struct hf_state_file *file, struct hf_error *err)
{
    const struct borrowing *b = arg;
    char uri[HF_GC_FILES_PATH_MAX];
    char snapshot[HF_GC_FILES_PATH_MAX];

    if (!hf_location_spell(HF_BYTES_OF_STRING(file->uri), uri))
        return HF_OK;
    hf_location_parent(uri, snapshot);
    return hf_loan_set_add_snapshot(b->loans, b->cluster, snapshot)
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

/* Leads from each directory of the snapshot's files to the cluster's HA files. Flink recovers from the serialized
 * checkpoint, which can have other paths than the `_metadata`. */
static bool add_cluster_loans(const struct hf_import *m, const json_t *checkpoint,
                              const char *snapshot, const char *cluster, json_t *loans)
{
    json_auto_t *all = json_object();
    struct hf_completed_file completed = {.file = add_file,
                                          .arg = &(struct borrowing){all, cluster}};
    const char *object = hf_json_text(hf_import_planned(m, checkpoint, "entry"), "uri");
    struct hf_file_source file;
    struct hf_error ignored;
    bool is_added = all != NULL && hf_loan_set_add_snapshot(all, cluster, snapshot);
    const char *lender;
    json_t *unused;
    void *next;

    /* The verification of the target reports an object that cannot be read. */
    if (is_added && object[0] != '\0' &&
        hf_file_source_open(&file, m->places, object, 0, &ignored) == HF_OK) {
        is_added = hf_completed_file_read(&file.source, &completed, &ignored) != HF_NO_MEMORY;
        hf_file_source_close(&file);
    }
    json_object_foreach_safe(all, next, lender, unused)
    {
        if (hf_stored_search_reaches(lender, cluster))
            json_object_del(all, lender);
    }
    return is_added && json_object_update_recursive(loans, all) == 0;
}

/* `checkpoint` is NULL for the job's restore path. */
static void add_snapshot(const struct hf_import *m, const json_t *job, const json_t *checkpoint,
                         const char *store_id, json_t *loans, struct hf_roots *roots)
{
    const char *directory =
        checkpoint != NULL ? hf_archived_directory(checkpoint) : hf_json_text(job, "restore_path");
    const char *ha_file = ha_file_of(m, job, checkpoint);
    char snapshot[HF_GC_FILES_PATH_MAX];
    char cluster[HF_GC_FILES_PATH_MAX];
    bool is_added = true;

    if (directory[0] == '\0' || !hf_location_spell(HF_BYTES_OF_STRING(directory), snapshot))
        return;
    if (strcmp(hf_location_name(snapshot), "_metadata") == 0)
        hf_location_parent(snapshot, snapshot);
    hf_roots_add(roots, &(struct hf_root){.state = HF_ROOT_DECLARED, .uri = directory});
    if (ha_file[0] == '\0') {
        is_added = m->target != HF_HA_HOLDFAST || hf_loan_set_add_daemon(loans, store_id, snapshot);
    } else if (hf_location_spell(HF_BYTES_OF_STRING(ha_file), cluster)) {
        hf_location_parent(cluster, cluster);
        if (strncmp(hf_location_name(cluster), "checkpoints_", 12) == 0)
            hf_location_parent(cluster, cluster);
        is_added = add_cluster_loans(m, checkpoint, snapshot, cluster, loans);
    }
    if (!is_added)
        hf_roots_fail(roots, HF_NO_MEMORY, "out of memory");
}

/* The cleanup of a mirror reads no notes. */
static enum hf_status find_restore_point(void *impossible, const json_t *job, const char *directory,
                                         struct hf_error *err)
{
    const char *series = strstr(directory, "/mirror-");

    (void)job;
    (void)err;
    if (series != NULL && strstr(series, "/point-") != NULL)
        hf_error_set(impossible, HF_INVALID, "%.300s is in a mirror", directory);
    return HF_OK;
}

static enum hf_status find_loans(const struct hf_import *m, const char *store_id, json_t *loans,
                                 struct hf_error *err)
{
    const struct hf_references_options options = {.storages = m->places, .loans = loans};
    struct hf_references *references = NULL;
    struct hf_roots roots = {0};
    const json_t *job;
    const json_t *checkpoint;
    size_t i;
    size_t k;

    json_array_foreach(json_object_get(m->plan, "jobs"), i, job)
    {
        const json_t *checkpoints = json_object_get(job, "checkpoints");
        if (hf_export_has_ended(m->plan, job, false))
            continue;
        if (json_array_size(checkpoints) == 0)
            add_snapshot(m, job, NULL, store_id, loans, &roots);
        json_array_foreach(checkpoints, k, checkpoint)
        {
            add_snapshot(m, job, checkpoint, store_id, loans, &roots);
        }
    }
    enum hf_status status = hf_references_read(&roots, &options, &references, err);
    hf_references_free(references);
    hf_roots_release(&roots);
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

enum hf_status hf_import_note_loans(const struct hf_import *m, const char *store_id,
                                    struct hf_error *impossible, struct hf_error *err)
{
    json_auto_t *loans = json_object();
    const char *lender;
    const char *borrower;
    json_t *borrowers;
    json_t *unused;

    if (loans == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status =
        HF_MUTANT(import_leaves_no_note) ? HF_OK : find_loans(m, store_id, loans, err);
    (void)!hf_import_each_checkpoint(m->plan, find_restore_point, impossible, err);
    json_object_foreach(loans, lender, borrowers)
    {
        json_object_foreach(borrowers, borrower, unused)
        {
            struct hf_error why = {0};
            const enum hf_status noted =
                hf_borrower_note_add(m->places, lender, borrower, false, &why);
            if (status != HF_OK || noted == HF_OK)
                continue;
            if (is_readable(m, lender))
                status = hf_error_set(err, noted, "%s", why.text);
            else
                hf_error_set(impossible, noted, "%s", why.text);
        }
    }
    return status;
}
