/* maintenance/roots/lenders.h: decides whether an HF_ROOT_BORROWER was restored from the
 * directories in the scope. Unrelated jobs with a fixed ID have directories of the same name. */
#ifndef HF_MAINTENANCE_ROOTS_LENDERS_H
#define HF_MAINTENANCE_ROOTS_LENDERS_H

#include "maintenance/roots/root_reader.h"

/* Compares the borrower's lender with the scope. A directory inside the other counts as the same. */
enum hf_location_match hf_lender_match(const struct hf_root_reader *r,
                                       const struct hf_root *borrower);

/* Whether a job writes to the scope under the scope's own spelling. If so, the scope is not just
 * another mount of a lender that cannot be seen here. */
bool hf_scope_is_named(const struct hf_root_reader *r, const struct hf_roots *roots);

#endif
