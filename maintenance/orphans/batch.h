/* maintenance/orphans/batch.h: cleans up several orphaned clusters of one HA service, and undoes
 * that, under one ID. The requests grow linearly with the number of clusters. Calls block.
 *
 * Each cluster has an ordinary archive (archive.h), and an outcome of its own: a cluster that is
 * skipped or fails does not stop the others. Use: scan, plan, clean, release; or load, undo,
 * release. */
#ifndef HF_MAINTENANCE_ORPHANS_BATCH_H
#define HF_MAINTENANCE_ORPHANS_BATCH_H

#include "maintenance/orphans/orphans.h"

enum hf_batch_outcome {
    HF_BATCH_PLANNED,
    HF_BATCH_DONE,
    HF_BATCH_DONE_BEFORE, /* an earlier undo has restored it */
    HF_BATCH_SKIPPED,     /* it is not orphaned, has changed, or its ID is in use again */
    HF_BATCH_FAILED,
};

struct hf_batch_item {
    char *name; /* see hf_orphans_name */
    enum hf_batch_outcome outcome;
    /* Why it was skipped or has failed, or why a job that was restored cannot be recovered. */
    struct hf_error why;
    /* Why files were kept, or what an undo has not checked; or "". */
    char note[384];
    char verdict[32];
    /* In the scan; SIZE_MAX: the cluster has no HA metadata. */
    size_t index;
    /* The ID of its archive; "": it has none. */
    char archive[HF_GC_ID_SIZE];
    /* It finishes the archive of a clean-up that was interrupted. */
    bool is_resumed;
    /* This or an interrupted clean-up has deleted HA metadata of the cluster. */
    bool has_deleted;
    /* An earlier undo has restored it, and it has not changed since. */
    bool is_as_restored;
    /* An undo has restored it, and could not check a job. */
    bool is_unchecked;
    /* What was deleted or restored. Until then, what is expected. */
    uint64_t objects;
    uint64_t files;
    uint64_t bytes;
    uint64_t left;
};

struct hf_orphans_batch {
    bool on_zookeeper;
    /* See hf_orphans_is_older. */
    uint64_t older_than_ms;
    /* If it finishes an interrupted batch, it takes over that batch's ID. */
    bool continues;
    /* Plan only the interrupted clean-up of the one cluster in settings.only, also if it was not part
     * of a batch. */
    bool only_resumes;
    /* Called before the objects of each cluster are deleted. False skips all remaining clusters
     * with HF_CANCELED. May be NULL. */
    bool (*go_on)(void *arg);
    /* May be NULL. */
    void (*progress)(void *arg, const char *what, size_t done, size_t total);
    void *arg;

    /* Out; initially zero. */
    char id[HF_GC_ID_SIZE];
    struct hf_batch_item *items;
    size_t count;
    /* Clusters without an owner that are left out: they need a second scan, or are too young. */
    size_t unconfirmed_count;
    size_t young_count;
    /* Interrupted clean-ups that have deleted HA metadata and cannot be finished, as
     * [{cluster, archive, reason}]. May be NULL. */
    json_t *unfinished;
};

/* Plans the orphaned clusters of the last scan, and the clusters that an interrupted batch has left
 * unfinished. With settings.only, every other cluster named there is a skipped item. Writes
 * nothing. */
HF_MUST_USE enum hf_status hf_orphans_batch_plan(struct hf_orphans *orphans,
                                                 struct hf_orphans_batch *batch,
                                                 struct hf_error *err);
/* Gives every planned item its outcome. A failure of the call means that nothing was changed. */
HF_MUST_USE enum hf_status hf_orphans_batch_clean(struct hf_orphans *orphans,
                                                  struct hf_orphans_batch *batch,
                                                  struct hf_error *err);

/* Plans the undo of a batch, newest archive first. HF_NOT_FOUND: the ID is not that of a batch. */
HF_MUST_USE enum hf_status hf_orphans_batch_load(const struct hf_gc_store *store, const char *id,
                                                 struct hf_orphans_batch *batch,
                                                 struct hf_error *err);
/* Restores each planned item as hf_orphans_undo does. A failure of the call means that nothing was
 * changed. */
HF_MUST_USE enum hf_status hf_orphans_batch_undo(struct hf_orphans *orphans,
                                                 struct hf_orphans_batch *batch,
                                                 struct hf_error *err);

void hf_orphans_batch_release(struct hf_orphans_batch *batch);

#endif
