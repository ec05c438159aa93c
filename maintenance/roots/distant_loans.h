/* maintenance/roots/distant_loans.h: the claims that a search from the lender's directory can miss. That
 * search depends on its host's mounts, so a run in the borrower's directory leaves a note (borrower_notes.h)
 * with the lender. */
#ifndef HF_MAINTENANCE_ROOTS_DISTANT_LOANS_H
#define HF_MAINTENANCE_ROOTS_DISTANT_LOANS_H

#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

/* Notes the loans of the borrowers at or below the directory `uri`. The run deletes nothing in the lender's
 * directory, and may have no access to it, so a failure is ignored. */
void hf_distant_loans_note(json_t *loans, struct hf_files_by_uri *storages, const char *uri);

#endif
