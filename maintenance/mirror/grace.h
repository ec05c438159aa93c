/* maintenance/mirror/grace.h: the grace period of a mirror's shared files.
 *
 * A job that claims a restore point keeps using its shared files. If its HA service is not known, only
 * its first checkpoint shows that. An unused shared file is therefore first listed in a note, and is
 * deleted when that note is HF_MIRROR_GRACE_MS old. */
#ifndef HF_MAINTENANCE_MIRROR_GRACE_H
#define HF_MAINTENANCE_MIRROR_GRACE_H

#include "maintenance/executor/mirror_files.h"
#include "maintenance/mirror/series.h"

enum {
    HF_MIRROR_GRACE_MS = 60 * 60 * 1000,
    /* The least time between two notes. */
    HF_MIRROR_NOTE_MS = 15 * 60 * 1000,
};

/* Removes the files that are in their grace period from `garbage`, and the notes that are still needed.
 * Writes a new note if one is due. */
HF_MUST_USE enum hf_status hf_mirror_grace_apply(const struct hf_mirror_series *series,
                                                 bool dry_run, struct hf_mirror_garbage *garbage,
                                                 size_t *count, struct hf_error *err);

#endif
