/* maintenance/sweep/apply.h: carries out a stored plan: file by file, or a thousand objects to a
 * request, with a line in the audit for each. A file that is gone already is passed
 * over, so a plan can be carried out again after a crash. */
#ifndef HF_MAINTENANCE_SWEEP_APPLY_H
#define HF_MAINTENANCE_SWEEP_APPLY_H

#include "maintenance/sweep/planning.h"

/* What a run has done so far. */
struct hf_gc_done {
    uint64_t files;
    uint64_t bytes;
    uint64_t folders;
    /* Files whose size or time is not that of the plan. They were written again since, and
     * are left alone. */
    uint64_t changed;
    /* Objects that are too large for the bucket to copy into the trash. Left alone as well. */
    uint64_t large;
};

/* What to carry out: the plan `id`, which hf_gc_planning_store has made of `planning`. Folders of
 * an ended job that are left empty go too. Those of a running job stay, because TaskManagers write
 * into them. */
struct hf_gc_apply {
    const struct hf_gc_planning *planning;
    const char *id;
    /* Move the files into the trash. False: delete them for good. */
    bool trash;
    /* Files a second; 0: no limit. */
    uint64_t rate;
    /* Called before each file with what was done so far, to show progress. False ends the
     * run with HF_CANCELED; the next run finishes it. May be NULL. */
    bool (*go_on)(void *arg, const struct hf_gc_done *done);
    void *arg;
};
/* Carries out the plan and marks it as done. After a failure, *done tells how far it
 * came, and calling it again continues. */
HF_MUST_USE enum hf_status hf_gc_apply(const struct hf_gc_apply *apply, struct hf_gc_done *done,
                                       struct hf_error *err);

/* Writes one line of a plan. HF_INVALID: a name that is not UTF-8 or has ".." in it;
 * leave that file out of the plan. HF_FULL: the line could not be written. */
HF_MUST_USE enum hf_status hf_gc_plan_line(FILE *file, size_t root, const struct hf_gc_entry *entry,
                                           enum hf_gc_reason reason);

#endif
