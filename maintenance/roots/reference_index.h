/* maintenance/roots/reference_index.h: the contents of struct hf_references. It is filled while the
 * roots are read, and reference_index.c answers the queries. Private to this directory. */
#ifndef HF_MAINTENANCE_ROOTS_REFERENCE_INDEX_H
#define HF_MAINTENANCE_ROOTS_REFERENCE_INDEX_H

#include "maintenance/roots/locations.h"
#include "maintenance/roots/references.h"

/* An empty index. NULL: no memory, or a directory of the scope is too long. */
struct hf_references *hf_reference_index_new(const struct hf_references_options *options);
/* Call between an addition and the next query. Returns the first failure of an
 * addition: HF_NO_MEMORY or HF_TOO_LARGE. */
HF_MUST_USE enum hf_status hf_reference_index_finish(struct hf_references *index);

/* Whether nothing was added, and no addition has failed. */
bool hf_reference_index_is_empty(const struct hf_references *index);
/* For an index without a scope. A query can then leave out one job's checkpoints. A file also matches
 * by its path from the job ID on, so that a copy of a directory counts as the original does. */
void hf_reference_index_serve_all_jobs(struct hf_references *index);
/* The following queries ignore the roots in this job's directory; NULL: none. False: no memory. */
HF_MUST_USE bool hf_reference_index_except(struct hf_references *index, const char *job_uri);

const struct hf_location *hf_reference_index_scope(const struct hf_references *index,
                                                   size_t *out_count);
/* All URIs below are results of hf_location_spell. */
bool hf_reference_index_covers(struct hf_references *index, const char *directory);
/* Also true if the directory may contain a directory of the scope. */
bool hf_reference_index_overlaps(struct hf_references *index, const char *directory);

/* Additions outside the scope are ignored. The root is copied. */
void hf_reference_index_add_file(struct hf_references *index, const struct hf_root *root,
                                 const char *uri);
/* A state file that is in the directory of an unknown checkpoint or savepoint
 * (gc/formats/misplaced_files.h). */
void hf_reference_index_add_name(struct hf_references *index, const struct hf_root *root,
                                 const char *name);
/* A file, or a directory with everything in it. */
void hf_reference_index_add_tree(struct hf_references *index, const struct hf_root *root,
                                 const char *uri);
/* A root that could not be read. `within` is the only directory that it can reference, or NULL. */
void hf_reference_index_add_unknown(struct hf_references *index, const struct hf_root *root,
                                    const char *within, const char *cause);
/* A borrower that could not be read. It can reference only the files of its lender. */
void hf_reference_index_add_unknown_loan(struct hf_references *index,
                                         const struct hf_root *borrower, const char *cause);
/* See hf_references_not_checked. */
void hf_reference_index_add_not_checked(struct hf_references *index, const struct hf_root *root,
                                        const char *why);

/* Whether the path contains the ID of the root's job. The ID of zeros does not count, because
 * unrelated applications share it. */
bool hf_root_is_named_in(const struct hf_root *root, const char *directory);

#endif
