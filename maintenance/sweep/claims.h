/* maintenance/sweep/claims.h: Flink deletes a claimed checkpoint when it is subsumed, and leaves the
 * shared files that the claiming job still uses. Shared files of a checkpoint that is missing from its
 * job's directory are therefore evidence of a claim, unless its claimant is known or Holdfast has removed that
 * checkpoint itself (maintenance/executor/removals.h). storage_review.c applies this rule. */
#ifndef HF_MAINTENANCE_SWEEP_CLAIMS_H
#define HF_MAINTENANCE_SWEEP_CLAIMS_H

#include "gc/sweep/sweep.h"
#include "maintenance/executor/removals.h"
#include "maintenance/roots/roots.h"

#define HF_CLAIM_NOTE                                                                           \
    "a checkpoint of the job is gone, so another job may have claimed its shared files. If "    \
    "none has, and none waits to start from that checkpoint, pass --unclaimed to `holdfast gc " \
    "run JOB_DIRECTORY`"

/* Whether the root is the daemon's record of a job that was restored from this directory. */
bool hf_claim_is_recorded(const struct hf_root *root, const char *job_uri);

/* A job that still completes checkpoints leaves the same traces as a claim, and none of its checkpoints
 * can be claimed. It counts as such if a source lists a checkpoint in its directory, or if it has written
 * one within the minimum age. Returns the time after which a checkpoint shows that. */
uint64_t hf_claim_idle_since(const struct hf_gc_sweep *sweep);

#endif
