/* maintenance/sweep/order.h: the newest checkpoint of a target, for a sweep and for a survey. */
#ifndef HF_MAINTENANCE_SWEEP_ORDER_H
#define HF_MAINTENANCE_SWEEP_ORDER_H

#include "maintenance/sweep/target.h"

/* By maintenance/verify/lineage.h, with the times that the checkpoints have. 0: there is none. */
HF_MUST_USE enum hf_status hf_gc_target_newest(struct hf_gc_target *target,
                                               const struct hf_gc_checkpoints *checkpoints,
                                               uint64_t *out_id, struct hf_error *err);
/* For struct hf_gc_review. It first corrects the times that an undo has changed. */
HF_MUST_USE enum hf_status hf_gc_target_order(void *target, struct hf_gc_checkpoints *checkpoints,
                                              uint64_t *out_id, struct hf_error *err);

#endif
