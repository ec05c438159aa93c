/* maintenance/sweep/target_roots.h: fills a target from the roots. The CLI and the daemon both call
 * hf_gc_target_fill, after the target has its directories and settings and before
 * hf_gc_target_ready.
 *
 * The plan (gc/sweep/plan.h) classifies a file by the checkpoints in and beside the job's directory.
 * The references of all roots (maintenance/roots/references.h) then override each verdict that would
 * delete it. */
#ifndef HF_MAINTENANCE_SWEEP_TARGET_ROOTS_H
#define HF_MAINTENANCE_SWEEP_TARGET_ROOTS_H

#include "maintenance/roots/references.h"
#include "maintenance/sweep/changelog_sharers.h"

enum hf_gc_discard_result {
    HF_GC_DISCARD_ACCEPTED,
    /* A root needs the checkpoint, or may need it. */
    HF_GC_DISCARD_HELD,
    /* The checkpoint is not in the target's directory. */
    HF_GC_DISCARD_ELSEWHERE,
};

/* An order to delete one checkpoint. */
struct hf_gc_discard {
    /* The checkpoint's directory, "…/chk-N". */
    const char *uri;
    /* The latest time at which its _metadata can have been written, such as the checkpoint's
     * completion. A later _metadata is another checkpoint with the same number: the sweep keeps it
     * and every later file in that directory, so nothing is left to do for the discard. 0: any. */
    uint64_t written_by_ms;
    /* Set by hf_gc_target_fill. With HELD, `need` says why, and is valid as long as target->needs. */
    enum hf_gc_discard_result result;
    struct hf_need need;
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
    /* Only discards will be carried out, which is permitted in a directory that several clusters
     * write to. */
    bool discards_only;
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
 * HF_CONFLICT: several clusters write to the directory, and discards_only is false; the message does
 * not name them. Other failures are those of hf_references_read. */
HF_MUST_USE enum hf_status hf_gc_target_fill(struct hf_gc_target *target,
                                             const struct hf_gc_target_facts *facts,
                                             struct hf_error *err);

/* Adds one more discard to a filled target, and sets its result. */
HF_MUST_USE enum hf_status hf_gc_target_add_discard(struct hf_gc_target *target,
                                                    struct hf_gc_discard *discard,
                                                    struct hf_error *err);

/* target->needs may be moved to another target of the same directories, which then judges files in
 * the same way. */
void hf_gc_needs_free(struct hf_gc_needs *needs); /* accepts NULL */
/* The first root that could not be read and has kept a file; kind HF_NOT_NEEDED if there is none.
 * Call after the files were judged. Accepts NULL. */
struct hf_need hf_gc_needs_unknown(const struct hf_gc_needs *needs);
/* See hf_references_not_checked. Accepts NULL. */
const char *hf_gc_needs_not_checked(const struct hf_gc_needs *needs);

/* The callbacks of struct hf_gc_review; `arg` is the target. */
bool hf_gc_needs_is_discarded(void *arg, const struct hf_gc_checkpoint *checkpoint);
enum hf_gc_reason hf_gc_needs_review(void *arg, size_t root, const struct hf_gc_entry *entry,
                                     enum hf_gc_reason reason);

#endif
