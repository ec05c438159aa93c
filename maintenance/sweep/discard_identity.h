/* maintenance/sweep/discard_identity.h: distinguishes a discarded checkpoint from another one at its path.
 * See struct hf_gc_discard. */
#ifndef HF_MAINTENANCE_SWEEP_DISCARD_IDENTITY_H
#define HF_MAINTENANCE_SWEEP_DISCARD_IDENTITY_H

#include "maintenance/sweep/target_roots.h"

/* Jobs with the same ID share a directory, and one of them may be on an HA service that was not named. */
struct hf_gc_pointers {
    /* A cluster whose HA files point to the checkpoint, and that no source explains. NULL: none. */
    const char *cluster;
    /* Why HA files that may point to it were not read. NULL: all were. */
    const char *unread;
    /* See hf_stored_roots_rival. */
    const char *rival;
};
/* Searches the storage, once for a target. *out is valid until the next search. */
HF_MUST_USE enum hf_status hf_gc_discard_find_pointers(const struct hf_gc_target *target,
                                                       uint64_t id, struct hf_gc_pointers *out,
                                                       struct hf_error *err);
struct hf_gc_limit;
/* Call for each accepted discard, before the checkpoints are read. */
HF_MUST_USE enum hf_status hf_gc_discard_prepare(const struct hf_gc_target *target,
                                                 struct hf_gc_limit *limit, struct hf_error *err);
/* Call before a plan is applied without a trash, because no purge will check its checkpoints. HF_CONFLICT:
 * HA files point to one. HF_UNAVAILABLE: HA files that may do so were not read. */
HF_MUST_USE enum hf_status hf_gc_discard_check_permanent(const struct hf_gc_target *target,
                                                         struct hf_error *err);
/* The callback `identify` of struct hf_gc_review; `arg` is the target. */
HF_MUST_USE enum hf_status hf_gc_discard_identify(void *arg, const char *folder,
                                                  const struct hf_gc_checkpoint *checkpoint,
                                                  bool *out_is_discarded, struct hf_error *err);
/* Whether a file of chk-<id> may belong to another checkpoint. Call after the checkpoints were read. */
bool hf_gc_discard_spares(const struct hf_gc_needs *needs, uint64_t id, uint64_t modified_ms);
/* Call after the files were listed. A checkpoint that is still in place shows that the marks and the listing
 * were its own. HF_CONFLICT: it was replaced in between. */
HF_MUST_USE enum hf_status hf_gc_discard_confirm(const struct hf_gc_target *target,
                                                 struct hf_error *err);
/* Whether a discard lacks a state ID, so that only file times identify its checkpoint. */
bool hf_gc_discard_relies_on_time(const struct hf_gc_needs *needs);

#endif
