/* gc/store_age.h: recognizes what a job wrote before its metadata store was restored from a backup.
 * The plugin applies the same rule (OutdatedBackup.java). Pure. */
#ifndef HF_GC_STORE_AGE_H
#define HF_GC_STORE_AGE_H

#include <stdbool.h>
#include <stdint.h>

struct hf_store_age {
    uint64_t made_ms;
    uint64_t revision; /* the current one */
};

/* A restore raises the revisions, and thus the fencing tokens, by this step. A busy store also covers
 * that distance, so it is no proof alone. */
static inline bool hf_is_restore_step(uint64_t earlier, uint64_t later)
{
    return later >= earlier && later - earlier >= 1000000000;
}

/* `revision` is a revision or a fencing token from the time `ms`. */
static inline bool hf_is_from_backup(struct hf_store_age store, uint64_t revision, uint64_t ms)
{
    return ms < store.made_ms && hf_is_restore_step(revision, store.revision);
}

#endif
