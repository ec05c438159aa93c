/* daemon/gc/borrower_roots.h: lists the catalog's loans between jobs (store/borrowed_files.h) and
 * between directories (store/directory_loans.h) as roots. A loan
 * outlives its job, so it protects the checkpoints that a cancelled job has retained. */
#ifndef HF_DAEMON_GC_BORROWER_ROOTS_H
#define HF_DAEMON_GC_BORROWER_ROOTS_H

#include "maintenance/roots/roots.h"
#include "store/catalog.h"

/* Adds an HF_ROOT_BORROWER for each loan. A corrupt loan between jobs becomes a root without a
 * URI. A corrupt loan between directories makes the roots incomplete. */
void hf_borrower_roots(struct hf_keyspace ks, struct hf_roots *roots);

#endif
