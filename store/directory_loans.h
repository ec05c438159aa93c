/* store/directory_loans.h: records which checkpoint directories may reference files in which others.
 *
 * Job IDs do not identify a directory: many jobs have a fixed ID, and a job may claim a checkpoint
 * of a job with the same ID. A loan is therefore a pair of directories. It outlives both jobs, so
 * it also covers the retained checkpoint of a cancelled job. */
#ifndef HF_STORE_DIRECTORY_LOANS_H
#define HF_STORE_DIRECTORY_LOANS_H

#include "store/catalog.h"

enum { HF_LOAN_NAME_SIZE = 2 * 32 + 2 };

/* The URIs point into the keyspace, and are spelled as in the checkpoint pointers. */
struct hf_loan {
    struct hf_bytes lender;
    struct hf_bytes borrower;
    bool is_corrupt; /* both URIs are empty */
    char name[HF_LOAN_NAME_SIZE];
    uint64_t revision;
};

/* Call when the checkpoint at `pointer` follows a snapshot in a job's list. `lender_uri` is the directory
 * of a savepoint, or the parent of a chk-N. If the checkpoint is in another directory, that one borrows
 * from the lender and from all its lenders. Otherwise, or if the pointer is not "<directory>/chk-N",
 * nothing is written. */
void hf_loans_note(struct hf_keyspace ks, struct hf_bytes lender_uri, struct hf_bytes pointer,
                   struct hf_txn *txn);
/* Call when Flink has deleted a claimed savepoint. Ends all loans of its directory. */
void hf_loans_end_of(struct hf_keyspace ks, struct hf_bytes lender, struct hf_txn *txn);

/* Visits the loans of the directory `lender`, or all loans if `lender` is NULL. */
void hf_loans_walk(struct hf_walk *walk, struct hf_keyspace ks, const char *lender);
bool hf_loans_next(struct hf_walk *walk, struct hf_loan *out);

/* Call when the borrower's directory no longer exists. A loan that was recorded again after
 * `revision` is kept, because a new job has created the directory again. */
void hf_loan_end(struct hf_keyspace ks, const char *name, uint64_t revision, struct hf_txn *txn);

#endif
