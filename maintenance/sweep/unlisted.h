/* maintenance/sweep/unlisted.h: `gc run --unlisted` deletes the completed checkpoints of a running job
 * that its HA service does not list. Either a JobManager was killed between writing `_metadata` and
 * storing the pointer, or a user has retained them from an earlier run. Both look the same, so only a user
 * can order their deletion. */
#ifndef HF_MAINTENANCE_SWEEP_UNLISTED_H
#define HF_MAINTENANCE_SWEEP_UNLISTED_H

#include "maintenance/sweep/target.h"

/* Adds a discard for each such checkpoint that is older than the newest listed one, is old enough, and
 * is not needed by a root. Call after hf_gc_target_fill.
 *
 * HF_INVALID: the job is not running. HF_CONFLICT: it writes to another directory, such a checkpoint has
 * other operators, or HA files that no source explains point to it. HF_UNAVAILABLE: HA files that could
 * not be read may. */
HF_MUST_USE enum hf_status hf_gc_discard_unlisted(struct hf_gc_target *target,
                                                  struct hf_error *err);

#endif
