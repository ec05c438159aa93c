#include "maintenance/roots/distant_loans.h"

#include "base/mutant.h"
#include "base/uri.h"
#include "maintenance/roots/borrower_notes.h"
#include "maintenance/roots/locations.h"

#include <string.h>

static bool is_in(const char *spelled, const char *directory)
{
    return strcmp(spelled, directory) == 0 || hf_path_is_below(spelled, directory);
}

/* The path comes from a user's `_metadata`, so a symbolic link must lead to a job's directory too. */
static bool is_job_directory(const char *lender)
{
    struct hf_location location;

    if (!hf_location_init(&location, lender))
        return false;
    const bool result = location.is_visible &&
                        hf_gc_job_is_valid(HF_BYTES_OF_STRING(hf_location_name(location.resolved)));
    hf_location_release(&location);
    return result;
}

void hf_distant_loans_note(json_t *loans, struct hf_files_by_uri *storages, const char *uri)
{
    struct hf_location here;
    const char *lender;
    json_t *borrowers;

    if (json_object_size(loans) == 0 || HF_MUTANT(borrowers_leave_no_note) ||
        !hf_location_init(&here, uri))
        return;
    json_object_foreach(loans, lender, borrowers)
    {
        const char *borrower;
        json_t *unused;
        json_object_foreach(borrowers, borrower, unused)
        {
            struct hf_error ignored;
            if ((is_in(borrower, here.spelled) || is_in(borrower, here.resolved)) &&
                is_job_directory(lender))
                (void)!hf_borrower_note_add(storages, lender, borrower, false, &ignored);
        }
    }
    hf_location_release(&here);
}
