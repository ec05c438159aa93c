/* backends/tools/store_restore.h: makes a new store of a backup, for `holdfast restore`. Blocks
 * until the end. What of the old state comes back is decided in store/backup_state.h and
 * znode/restore.h.
 *
 * The new store has an id of its own. Records and replicas of the old store, which may still exist,
 * do not belong to it.
 */
#ifndef HF_BACKENDS_TOOLS_STORE_RESTORE_H
#define HF_BACKENDS_TOOLS_STORE_RESTORE_H

#include "backends/tools/backup_file.h"
#include "base/config.h"

/* The caller fills in the fields before `written`. */
struct hf_store_restore {
    const struct hf_config *to;
    const struct hf_backup_file *backup; /* read before, and whole */
    FILE *file;                          /* the same file again, from its beginning */
    /* Called before each object, to show the progress. `of` counts the job graphs, the state and
     * the mark; `done` is `written`, so it stays below `of` when an earlier try is continued. May
     * be NULL. */
    void (*told)(void *arg, uint64_t done, uint64_t of);
    void *arg;
    bool dry_run;     /* only checks that the target is usable and empty */
    uint64_t written; /* objects, those of an earlier try not counted */
};

/* The store's mark is written last, so no daemon starts on a part. The same call goes on after one
 * that was cut short.
 *   HF_EXISTS   a store or something else is there, or a daemon uses the folder
 *   HF_CORRUPT  the file has changed since it was read, or an object is read back with other bytes
 * Any other status comes from the store. */
HF_MUST_USE enum hf_status hf_store_restore(struct hf_store_restore *restore, struct hf_error *err);

#endif
