/* maintenance/sweep/review.h: overrides the plan's verdict for a file that anything outside the job's
 * own checkpoints needs or may need. It asks the roots of the HA sources first, and then searches the
 * storage for storage_review.h. */
#ifndef HF_MAINTENANCE_SWEEP_REVIEW_H
#define HF_MAINTENANCE_SWEEP_REVIEW_H

#include "maintenance/sweep/target_roots.h"

/* The callbacks of struct hf_gc_review; `arg` is the target. */
enum hf_status hf_gc_review_read(void *arg, const char *folder,
                                 const struct hf_gc_checkpoint *checkpoint, bool is_discarded,
                                 const struct hf_metadata_source *source,
                                 const struct hf_metadata_visitor *plan, struct hf_error *err);
enum hf_gc_reason hf_gc_review_file(void *arg, size_t root, const struct hf_gc_entry *entry,
                                    enum hf_gc_reason reason);
/* Call after the files were judged. Adds what the review has read to the marks, and fails if the
 * search of the storage has. */
HF_MUST_USE enum hf_status hf_gc_review_end(struct hf_gc_target *target, struct hf_gc_marks *marks,
                                            struct hf_error *err);
/* Leaves a note for each claim on the job's files that the review has seen (borrower_notes.h). Call while
 * the target's store is open. */
HF_MUST_USE enum hf_status hf_gc_review_note_claims(const struct hf_gc_target *target,
                                                    struct hf_error *err);

/* target->needs may be moved to another target of the same directories, which then judges files in
 * the same way. */
void hf_gc_needs_free(struct hf_gc_needs *needs); /* accepts NULL */
enum hf_gc_goal hf_gc_needs_goal(const struct hf_gc_needs *needs);
/* The first root that could not be read and has kept a file; kind HF_NOT_NEEDED if there is none.
 * Call after the files were judged. Accepts NULL. */
struct hf_need hf_gc_needs_unknown(const struct hf_gc_needs *needs);
/* See hf_references_not_checked. Accepts NULL. */
const char *hf_gc_needs_not_checked(const struct hf_gc_needs *needs);

#endif
