/* maintenance/sweep/planning.h: makes the plan for one job's sweep, or for leftovers in
 * high-availability.storageDir. Marks, judges every file, and writes down those that
 * are to be deleted. The plan is durable before the first file is deleted
 * (maintenance/executor/apply.h), so that every deletion can be explained and undone. */
#ifndef HF_MAINTENANCE_SWEEP_PLANNING_H
#define HF_MAINTENANCE_SWEEP_PLANNING_H

#include "maintenance/sweep/leftovers.h"
#include "maintenance/sweep/target.h"
#include "gc/sweep/storage_dir.h"

struct hf_gc_planning {
    struct hf_gc_target *target;
    /* The marks, when they were made already; the caller frees
     * them. NULL: they are made here. */
    const struct hf_gc_plan *marked_plan;
    /* Only files of discarded checkpoints, not the whole sweep. */
    bool discarded;
    /* Not NULL: the target's folder is high-availability.storageDir and not a job's. This
     * judges the files then, and has been told what HA metadata holds. The trash is within
     * the folder. */
    struct hf_storage_dir *leftovers;
    struct hf_leftover_fallbacks fallbacks;
    /* Callbacks; each may be NULL. `marked` is called once the checkpoints were read.
     * `judged` gets each file that counts; an answer other than HF_OK ends the plan with
     * that status. */
    void (*marked)(void *arg);
    enum hf_status (*judged)(void *arg, size_t root, const struct hf_gc_entry *entry,
                             enum hf_gc_reason reason);
    /* Called after HF_CONFLICT, when listed checkpoints were gone before they could be
     * read: returns a target with a fresh list to replace `target` and its store. NULL: not
     * possible, and err says why. */
    struct hf_gc_target *(*again)(void *arg, struct hf_error *err);
    void *arg;
    /* With `discarded`: also files that discarded checkpoints share with no other. */
    bool released;
    /* Out: what was marked, and files and bytes for each reason. */
    struct hf_gc_marks marks;
    uint64_t count[HF_GC_REASON_COUNT];
    uint64_t bytes[HF_GC_REASON_COUNT];
    FILE *file;                      /* private */
    struct hf_plan_readers *readers; /* private */
    /* Out: files that discarded checkpoints share with no other, and that are too young to
     * go. The discard is not finished before they are gone. */
    uint64_t waiting;
};

/* Marks and judges. Writes nothing, so it serves as a dry run. */
HF_MUST_USE enum hf_status hf_gc_planning_make(struct hf_gc_planning *p, struct hf_error *err);
/* The same, and writes the plan into the target's store, which has to be open. trash:
 * whether the files will be moved to the trash or deleted. */
HF_MUST_USE enum hf_status hf_gc_planning_store(struct hf_gc_planning *p, const char *id,
                                                bool trash, struct hf_error *err);
/* Removes a plan that is not going to be carried out. HF_OK also if there is none. */
enum hf_status hf_gc_planning_forget(struct hf_gc_planning *p, const char *id,
                                     struct hf_error *err);

/* Call after leftovers were deleted: removes folders that have become empty and that
 * Flink does not use. *folders is raised by their number. */
HF_MUST_USE enum hf_status hf_gc_planning_tidy(struct hf_gc_planning *p, uint64_t *folders,
                                               struct hf_error *err);

/* Adds up `count` or `bytes` over all reasons of one verdict. */
uint64_t hf_gc_planning_sum(const uint64_t list[HF_GC_REASON_COUNT], enum hf_gc_verdict verdict);

#endif
