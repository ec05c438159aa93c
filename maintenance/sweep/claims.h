/* maintenance/sweep/claims.h: Flink deletes a claimed checkpoint when it is subsumed, and leaves the
 * shared files that the claiming job still uses. Shared files of a checkpoint that is missing from its
 * job's directory are therefore evidence of a claim, unless its claimant is known or Holdfast has removed that
 * checkpoint itself. The GC plans show the latter, with their marks or their trash. storage_review.c applies this rule. */
#ifndef HF_MAINTENANCE_SWEEP_CLAIMS_H
#define HF_MAINTENANCE_SWEEP_CLAIMS_H

#include "gc/sweep/refs.h"
#include "gc/sweep/sweep.h"
#include "maintenance/executor/work_dir.h"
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
