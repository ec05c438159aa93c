/* maintenance/sweep/target_roots.h: fills a target from the roots. The CLI and the daemon both call
 * hf_gc_target_fill, after the target has its directories and settings and before
 * hf_gc_target_ready.
 *
 * The plan (gc/sweep/plan.h) classifies a file by the checkpoints in the job's directory. review.h
 * then overrides each verdict that would delete a file that anything else needs. */
#ifndef HF_MAINTENANCE_SWEEP_TARGET_ROOTS_H
#define HF_MAINTENANCE_SWEEP_TARGET_ROOTS_H

#include "maintenance/roots/stored_roots.h"
#include "maintenance/sweep/target.h"

enum hf_gc_discard_result {
    HF_GC_DISCARD_ACCEPTED,
    /* A root needs the checkpoint, or may need it. */
    HF_GC_DISCARD_HELD,
    /* The checkpoint is not in the target's directory. */
    HF_GC_DISCARD_ELSEWHERE,
};

enum { HF_GC_STATE_ID_SIZE = 64 };

/* An order to delete one checkpoint. */
struct hf_gc_discard {
    /* The checkpoint's directory, "…/chk-N". */
    const char *uri;
    /* The latest time at which its _metadata can have been written, such as the checkpoint's
     * completion. A later _metadata is another checkpoint with the same number: the sweep keeps it
     * and every later file in that directory, so nothing is left to do for the discard. 0: any. */
    uint64_t written_by_ms;
    /* A random name that its _metadata contains. Any other _metadata is kept too. NULL or "": none, so
     * a checkpoint is also kept if HA files that no source explains point to it. */
    const char *state_id;
    /* Set by hf_gc_target_fill. With HELD, `need` says why, and is valid as long as target->needs. */
    enum hf_gc_discard_result result;
    struct hf_need need;
};

/* All but a sweep are permitted in a directory that several clusters write to. */
enum hf_gc_goal {
    HF_GC_SWEEP,
    /* The exclusive files of a checkpoint that a user deletes. */
    HF_GC_DELETE_CHECKPOINT,
    /* Recorded discards, without or with the shared files that they release. */
    HF_GC_DISCARD_EXCLUSIVE,
    HF_GC_DISCARD_ALL,
};

struct hf_gc_target_facts {
    const struct hf_roots *roots;
    /* The job that the sweep is about, as its roots name it. NULL: only the directory is known. */
    const char *source;
    const char *cluster;
    const char *job;
    /* The job's directory as its cluster spells it, if the target has a mount of it; else NULL. */
    const char *registered_uri;
    struct hf_gc_discard *discards;
    size_t discard_count;
    enum hf_gc_goal goal;
    /* The user states that no job has claimed a checkpoint that is gone (claims.h). */
    bool is_unclaimed;
    /* Searched when the first file is about to be deleted. It must outlive target->needs. NULL: the
     * caller applies the evidence on the storage itself. */
    struct hf_stored_roots *stored;
    /* Without `stored`, receives the loans of the roots (borrower_notes.h). May be NULL. */
    json_t *loans;
    /* See struct hf_references_options. It costs a second read of each _metadata without an object. */
    bool finds_misplaced_files;
    /* Read when the first changelog file is about to be deleted. Its `arg` must outlive
     * target->needs. */
    struct hf_registrations registrations;
    /* See struct hf_references_options. `storages` must outlive target->needs. */
    struct hf_files_by_uri *storages;
    struct hf_reference_cache *cache;
};

/* Sets the listed checkpoints, the discards, `needs`, `writer` and `shared_with`, and in the settings
 * begun_ms. If a job other than the named one writes to the directory, the state becomes
 * HF_GC_RUNNING. Uses sweep.go_on.
 *
 * HF_CONFLICT: several clusters write to the directory, and the goal is a sweep; the message does
 * not name them. Other failures are those of hf_references_read. */
HF_MUST_USE enum hf_status hf_gc_target_fill(struct hf_gc_target *target,
                                             const struct hf_gc_target_facts *facts,
                                             struct hf_error *err);

/* Adds one more discard to a filled target, and sets its result. */
HF_MUST_USE enum hf_status hf_gc_target_add_discard(struct hf_gc_target *target,
                                                    struct hf_gc_discard *discard,
                                                    struct hf_error *err);

#endif
