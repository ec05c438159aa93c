/* gc/sweep/sibling_jobs.h: one pass over all jobs whose folders lie in one folder. They may use
 * each other's files, so each job's plan has to know what all others name there. The pass reads
 * every job once for all plans. */
#ifndef HF_GC_SWEEP_SIBLING_JOBS_H
#define HF_GC_SWEEP_SIBLING_JOBS_H

#include "gc/sweep/checkpoints.h"
#include "gc/sweep/plan.h"

struct hf_gc_beside {
    struct hf_gc_files *files;
    /* The folder of any of the jobs: the pass is over the folder that it lies in. */
    const char *root;
    /* Checkpoints that were read before; may be NULL. `storage` tells them apart from those of
     * other storages. */
    struct hf_gc_recall *recall;
    const char *storage;
    /* By the storage's clock. */
    uint64_t now_ms;
    /* One for each job, in any order; the call sorts them. In all of them the job's *own*
     * checkpoints have been marked already (hf_gc_sweep_mark_own). Two clusters may have a job of
     * one id, and so a plan each. Without any plan nothing is read. */
    struct hf_gc_plan **plans;
    size_t count;
    /* Called before each job and each checkpoint. False ends the pass with HF_CANCELED. May
     * be NULL. */
    bool (*go_on)(void *arg);
    void *arg;
    /* Out: there is a folder .holdfast, which may hold pins. */
    bool has_store;
    /* Out: the first checkpoint that could not be understood, and why; an empty text: none.
     * The plans of all other jobs then keep everything. */
    struct hf_error unreadable;
};

/* HF_CONFLICT: checkpoints come and go faster than they can be read. HF_INVALID: `root` is no
 * whole path. After a failure no plan may be used. */
HF_MUST_USE enum hf_status hf_gc_beside_mark(struct hf_gc_beside *beside, struct hf_error *err);

#endif
