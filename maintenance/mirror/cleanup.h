/* maintenance/mirror/cleanup.h: deletes the expired restore points of a series, its abandoned
 * attempts, and the files that none of the others has. */
#ifndef HF_MAINTENANCE_MIRROR_CLEANUP_H
#define HF_MAINTENANCE_MIRROR_CLEANUP_H

#include "maintenance/mirror/claimants.h"
#include "maintenance/mirror/freshness.h"
#include "maintenance/mirror/mirror.h"
#include "maintenance/mirror/series.h"
#include "maintenance/mirror/teams.h"

/* Adds to the counts of state->work, and sets its `cleanup`. What the verifier rejects is added to
 * series->faults. False: deletions were left for a later call. */
bool hf_mirror_clean(struct hf_mirror_series *series, const struct hf_mirror_job *job,
                     const struct hf_mirror_retention *retention,
                     const struct hf_mirror_freshness *freshness, struct hf_mirror_teams *teams,
                     struct hf_mirror_claimants *claimants, struct hf_mirror_state *state);

#endif
