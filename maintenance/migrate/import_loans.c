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

#include <string.h>

/* The URI of the HA file at the target that points to the checkpoint, which may be NULL. Without a
 * serialized checkpoint, the job graph has a restore path. "": only the daemon has the pointer. */
static const char *ha_file_of(const struct hf_import *m, const json_t *job,
                              const json_t *checkpoint)
{
    return hf_text_or(hf_json_text(hf_import_planned(m, checkpoint, "entry"), "uri"),
                      hf_json_text(hf_import_planned(m, job, "plan"), "uri"));
}

static void add_checkpoint(const char *directory, const char *ha_file, json_t *loans,
                           struct hf_roots *roots, struct hf_error *impossible)
{
    char checkpoint[HF_GC_FILES_PATH_MAX];
    char cluster[HF_GC_FILES_PATH_MAX];

    if (directory[0] == '\0')
        return;
    hf_roots_add(roots, &(struct hf_root){.state = HF_ROOT_DECLARED, .uri = directory});
    if (ha_file[0] == '\0') {
        hf_error_set(impossible, HF_NOT_FOUND, "no HA file at the target points to %.300s",
                     directory);
        return;
    }
    if (!hf_location_spell(HF_BYTES_OF_STRING(directory), checkpoint) ||
        !hf_location_spell(HF_BYTES_OF_STRING(ha_file), cluster))
        return;
    hf_location_parent(cluster, cluster);
    if (strncmp(hf_location_name(cluster), "checkpoints_", 12) == 0)
        hf_location_parent(cluster, cluster);
    if (!hf_stored_search_reaches(checkpoint, cluster) &&
        !hf_loan_set_add(loans, cluster, checkpoint))
        hf_roots_fail(roots, HF_NO_MEMORY, "out of memory");
}

static enum hf_status find_loans(const struct hf_import *m, json_t *loans,
                                 struct hf_error *impossible, struct hf_error *err)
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
            add_checkpoint(hf_json_text(job, "restore_path"), ha_file_of(m, job, NULL), loans,
                           &roots, impossible);
        json_array_foreach(checkpoints, k, checkpoint)
        {
            add_checkpoint(hf_archived_directory(checkpoint), ha_file_of(m, job, checkpoint), loans,
                           &roots, impossible);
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

enum hf_status hf_import_note_loans(const struct hf_import *m, struct hf_error *impossible,
                                    struct hf_error *err)
{
    json_auto_t *loans = json_object();
    const char *lender;
    const char *borrower;
    json_t *borrowers;
    json_t *unused;

    if (loans == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status =
        HF_MUTANT(import_leaves_no_note) ? HF_OK : find_loans(m, loans, impossible, err);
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
