/* maintenance/inventory/tree/storage_search.h: finds the completed checkpoints below some directories
 * while jobs replace them, and has each one read.
 *
 * A file that no checkpoint references stays unreferenced, because a new checkpoint references only
 * young files and those of the checkpoint that its job continues from. While a job takes over a
 * claimed checkpoint, the files are referenced by the old checkpoint, then by both, and then by the
 * new one alone. A reader that visits the new job first and the old one later could miss both. So:
 *
 * 1. The caller reads the checkpoints of the directory that it sweeps.
 * 2. hf_gc_search_add visits each other job once.
 * 3. hf_gc_search_confirm visits each job again, until nothing is new.
 *
 * The result stays valid, as long as ages count from before step 1 (hf_gc_settings.now_ms). */
#ifndef HF_MAINTENANCE_INVENTORY_TREE_STORAGE_SEARCH_H
#define HF_MAINTENANCE_INVENTORY_TREE_STORAGE_SEARCH_H

#include "maintenance/inventory/tree/walker.h"

/* Zero the private members. The callbacks may run as concurrent tasks (gc/files.h), and a status
 * other than HF_OK ends the search. Paths are absolute; the root of the storage is "". */
struct hf_gc_search {
    struct hf_gc_files *files;
    /* Reads the `_metadata` in `folder`. The ID is 0 unless the directory is called chk-N.
     * HF_NOT_FOUND: it has been deleted, and the search looks for a successor. Another failure is
     * passed to `failed`. */
    enum hf_status (*read)(void *arg, const char *folder, const struct hf_gc_checkpoint *checkpoint,
                           struct hf_error *err);
    /* Decides whether a directory that could not be read ends the search. NULL: it does. */
    enum hf_status (*failed)(void *arg, const char *directory, const struct hf_error *why);
    /* False: the directory is skipped. May be NULL. */
    bool (*enters)(void *arg, const char *directory);
    /* Receives each file that is listed on the way. Must not call the storage. May be NULL. */
    enum hf_status (*file)(void *arg, const char *path);
    /* As in struct hf_tree_walk. May be NULL. */
    enum hf_status (*unfollowed)(void *arg, const char *path);
    enum hf_status (*followed)(void *arg, const char *path, const char *target);
    /* False ends the search with HF_CANCELED. May be NULL. */
    bool (*go_on)(void *arg);
    void *arg;
    /* A directory whose checkpoints the caller has read (step 1). Other jobs may be inside it. May be
     * NULL. */
    const char *own;

    /* Private. */
    struct hf_tree_walk walk;
    struct hf_gc_search_job **jobs;
    size_t count;
};

/* Searches a directory as hf_tree_add does with HF_TREE_REFERENCES. */
HF_MUST_USE enum hf_status hf_gc_search_add(struct hf_gc_search *search, const char *directory,
                                            bool is_deep, struct hf_error *err);
/* Call once, after the last hf_gc_search_add. */
HF_MUST_USE enum hf_status hf_gc_search_confirm(struct hf_gc_search *search, struct hf_error *err);
void hf_gc_search_release(struct hf_gc_search *search);

#endif
