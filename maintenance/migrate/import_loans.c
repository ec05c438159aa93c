/* Leaves notes (maintenance/roots/borrower_notes.h) in the directories that the imported jobs start
 * from. The next cleanup there may not know the new HA service yet. */
#include "maintenance/migrate/import.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "maintenance/migrate/archived_checkpoint.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/roots/locations.h"
#include "maintenance/roots/stored_roots.h"

#include <string.h>

/* `ha_file` is the file of the plan that points to the checkpoint, or NULL. */
static void add_checkpoint(const char *directory, const json_t *ha_file, json_t *loans,
                           struct hf_roots *roots)
{
    char checkpoint[HF_GC_FILES_PATH_MAX];
    char cluster[HF_GC_FILES_PATH_MAX];

    if (directory[0] == '\0')
        return;
    hf_roots_add(roots, &(struct hf_root){.state = HF_ROOT_DECLARED, .uri = directory});
    if (ha_file == NULL || !hf_location_spell(HF_BYTES_OF_STRING(directory), checkpoint) ||
        !hf_location_spell(HF_BYTES_OF_STRING(hf_json_text(ha_file, "uri")), cluster))
        return;
    hf_location_parent(cluster, cluster);
    if (strncmp(hf_location_name(cluster), "checkpoints_", 12) == 0)
        hf_location_parent(cluster, cluster);
    if (!hf_stored_search_reaches(checkpoint, cluster) &&
        !hf_loan_set_add(loans, cluster, checkpoint))
        hf_roots_fail(roots, HF_NO_MEMORY, "out of memory");
}

static enum hf_status find_loans(const struct hf_import *m, json_t *loans, struct hf_error *err)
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
            add_checkpoint(hf_json_text(job, "restore_path"), hf_import_planned(m, job, "plan"),
                           loans, &roots);
        json_array_foreach(checkpoints, k, checkpoint)
        {
            add_checkpoint(hf_archived_directory(checkpoint),
                           hf_import_planned(m, checkpoint, "entry"), loans, &roots);
        }
    }
    enum hf_status status = hf_references_read(&roots, &options, &references, err);
    hf_references_free(references);
    hf_roots_release(&roots);
    return status;
}

enum hf_status hf_import_note_loans(const struct hf_import *m, struct hf_error *err)
{
    json_auto_t *loans = json_object();
    const char *lender;
    const char *borrower;
    json_t *borrowers;
    json_t *unused;

    if (loans == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status = HF_MUTANT(import_leaves_no_note) ? HF_OK : find_loans(m, loans, err);
    json_object_foreach(loans, lender, borrowers)
    {
        json_object_foreach(borrowers, borrower, unused)
        {
            struct hf_error why = {0};
            const enum hf_status noted =
                hf_borrower_note_add(m->places, lender, borrower, false, &why);
            if (status == HF_OK && noted != HF_OK)
                status = hf_error_set(err, noted, "%s", why.text);
        }
    }
    return status;
}
