/* maintenance/sweep/storage_review.h: the last step of the decision "is this file needed?", for sweeps
 * and surveys alike. It applies the evidence on the storage to a file that neither the job's own
 * checkpoints nor the roots of the HA sources keep. The first of these rules keeps the file:
 *
 * 1. A checkpoint in another directory, or an HA file that no source explains, references it.
 * 2. A checkpoint that could not be read may reference it.
 * 3. HA files that no source explains show another job with this ID, which may still write or need it.
 * 4. A checkpoint that the job may have retained is gone, so an unknown job may have claimed it (claims.h).
 * 5. Holdfast has removed a checkpoint of the job, and a listed job may be waiting for its undo.
 *
 * The caller searches the storage first. A sweep does that at its first unreferenced file, and a survey
 * once for all jobs. */
#ifndef HF_MAINTENANCE_SWEEP_STORAGE_REVIEW_H
#define HF_MAINTENANCE_SWEEP_STORAGE_REVIEW_H

#include "gc/sweep/sweep.h"
#include "maintenance/roots/stored_roots.h"
#include "maintenance/sweep/claims.h"

/* The review of one job. All pointers are borrowed. */
struct hf_storage_review {
    struct hf_stored_roots *stored;
    struct hf_gc_files *files;
    const char *job_uri;
    /* The paths of the job's directories. The first has the checkpoints, the others the changelog. */
    const char *const *directories;
    /* The job's ID and state. */
    const char *job;
    enum hf_gc_state state;
    /* Rule 4 does not apply, because the job expires. */
    bool is_expired;
    /* Rules 4 and 5 do not apply: the user states that no other job uses the files. */
    bool is_unclaimed;
    /* The daemon has recorded a job that was restored from this one, and reuses its files. */
    bool has_recorded_claim;
    /* The job is known to have completed no checkpoint after those in `kept`. */
    bool has_last_checkpoint;
    /* The checkpoints that the job keeps, in any order, with their times before any undo. */
    struct hf_gc_checkpoints kept;
    /* When an undo in a bucket last restored one of those. 0: never. */
    uint64_t restored_ms;
    /* The job is active if one of those was written later. See hf_claim_idle_since. */
    uint64_t idle_since_ms;
    /* For rule 4. `store` may be NULL. */
    struct hf_removals *removals;
    struct hf_gc_store *store;
    /* For rule 4: visits each file of the directories, with HF_GC_NAMED if a root needs it. */
    void (*each_file)(void *arg, hf_gc_judged visit, void *visit_arg);
    void *arg;

    /* Private, and zeroed at first. */
    struct hf_claim_evidence {
        bool is_known;
        bool has_changelog_claimant;
        /* When the latest state file that a claimant uses was written. 0: none was found. */
        uint64_t claimed_ms;
        /* The same for the unreferenced files of missing checkpoints that no claimant explains. */
        uint64_t unreferenced_ms;
        /* An undo has given one of those files a new time. */
        bool has_restored_trace;
        struct hf_removal removed;
    } claims;
    bool knows_awaited;
    /* Rule 5 keeps the files up to this time. 0: none. */
    uint64_t awaited_ms;
};

/* Whether a file, given by its path below the job's directory `root`, belongs to a changelog. Flink names
 * a changelog directory by the job ID alone, so all jobs with that ID share it. */
bool hf_is_changelog_file(size_t root, const char *path);

/* For an idle job: whether a checkpoint is gone, and no known claimant explains that. */
bool hf_storage_review_finds_claim(struct hf_storage_review *review);

/* Returns `reason`, or one that keeps the file. *out_need is the result of rules 1 and 2, and is valid
 * until the next search. */
enum hf_gc_reason hf_storage_review_file(struct hf_storage_review *review, size_t root,
                                         const struct hf_gc_entry *entry, enum hf_gc_reason reason,
                                         struct hf_need *out_need);

#endif
