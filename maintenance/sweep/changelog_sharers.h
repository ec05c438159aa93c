/* maintenance/sweep/changelog_sharers.h: Flink names a changelog directory by the job ID alone, so
 * jobs with the same ID share it. It may also be the checkpoint directory of one of them. An ended
 * job has no roots, but its cluster's registration shows where its checkpoints are. */
#ifndef HF_MAINTENANCE_SWEEP_CHANGELOG_SHARERS_H
#define HF_MAINTENANCE_SWEEP_CHANGELOG_SHARERS_H

#include "maintenance/roots/roots.h"
#include "maintenance/sweep/target.h"

/* Whether a file, given by its path below the target's directory `root`, belongs to a changelog. */
bool hf_changelog_has(size_t root, const char *path);
/* Adds an HF_ROOT_BORROWER for each directory in which a job with the target's ID may have
 * checkpoints. A failure makes the roots incomplete. */
void hf_changelog_sharers_add(const struct hf_gc_target *target,
                              const struct hf_registrations *registrations, struct hf_roots *roots);

#endif
