/* maintenance/executor/removals.h: the checkpoints that Holdfast itself has removed, as the GC plans show them with their marks or
 * their trash. */
#ifndef HF_MAINTENANCE_EXECUTOR_REMOVALS_H
#define HF_MAINTENANCE_EXECUTOR_REMOVALS_H

#include "gc/sweep/refs.h"
#include "gc/sweep/sweep.h"
#include "maintenance/executor/work_dir.h"

#include <jansson.h>

/* What runs have removed in one job's directory. 0: no plan that can be read shows it. */
struct hf_removal {
    /* When the latest run that may have left the job without a checkpoint was written. */
    uint64_t last_run_ms;
    /* When the latest of the removed checkpoints was written. */
    uint64_t checkpoint_ms;
};

/* The removals of many jobs. Zeroed at first. */
struct hf_removals {
    /* Whether the directory with this path may have a `.holdfast`. NULL: any may. */
    bool (*may_have_plans)(const void *arg, const char *directory);
    const void *arg;
    /* The ID of the run that this process is applying, or NULL. */
    const char *own_run;
    /* Private: the directories whose plans were read, and the times by the path of the job. */
    json_t *read;
    json_t *run_times;
    json_t *checkpoint_times; /* and then by the path of the checkpoint */
    /* Private: planned removals that may not have happened, by job, run ID and path of the `_metadata`. */
    json_t *unconfirmed;
    /* Private: the paths of the jobs in which an undo has restored a checkpoint. */
    json_t *restored_jobs;
    /* Read-only: the IDs of unfinished runs, and the files that each is to remove with their checkpoints. */
    json_t *unfinished;
    struct hf_gc_refs planned;
    /* Read-only: the earlier time of each file that an undo has restored in a bucket, by its path. */
    json_t *original_times;
};
/* Reads the plans of `store`, which may be NULL, and those in all directories above. Returns the
 * last_run_ms of struct hf_removal. */
uint64_t hf_removals_find(struct hf_removals *removals, struct hf_gc_files *files,
                          struct hf_gc_store *store, const char *job_path);
/* Its checkpoint_ms, after hf_removals_find. Takes a listing in a bucket. */
uint64_t hf_removals_checkpoint_ms(const struct hf_removals *removals, struct hf_gc_files *files,
                                   const char *job_path);
/* A bucket gives a restored file a new time. Returns the time that an undone run has recorded for it, or
 * else its own. Only the plans that hf_removals_find has read count. */
uint64_t hf_removals_original_ms(const struct hf_removals *removals, const char *job_path,
                                 const struct hf_gc_entry *entry);
/* An unfinished run has removed the checkpoints first, which explained its other files. May be false
 * until hf_removals_find has been called for the job. */
bool hf_removals_is_planned(const struct hf_removals *removals, const char *job_path,
                            const struct hf_gc_entry *entry);
void hf_removals_release(struct hf_removals *removals);

#endif
