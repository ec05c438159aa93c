/* maintenance/retention/run.h: deletes what a survey finds reclaimable, in one run for all
 * directories below its URI. The plan and the trash are in the `.holdfast` of the URI.
 *
 * Call hf_retention_survey, hf_retention_store_init, hf_gc_store_open, hf_retention_write_plan and
 * hf_retention_apply, in this order. All calls block. */
#ifndef HF_MAINTENANCE_RETENTION_RUN_H
#define HF_MAINTENANCE_RETENTION_RUN_H

#include "maintenance/executor/apply.h"
#include "maintenance/retention/policy.h"

struct hf_retention_run {
    struct hf_retention retention;
    /* Loads the current roots and runs a survey. `options` has `expire`, `expire_arg`,
     * `is_without_ha` and `is_for_deletion`, and the callback adds the rest. */
    enum hf_status (*survey)(void *arg, struct hf_survey_options options, struct hf_survey **out,
                             struct hf_error *err);
    void *arg;
    /* Private; initially zero. The checkpoints that had expired when the plan was made. */
    struct hf_gc_refs expired;
};

/* The survey that a plan is made from. It writes nothing. */
HF_MUST_USE enum hf_status hf_retention_survey(struct hf_retention_run *run, struct hf_survey **out,
                                               struct hf_error *err);

/* HF_CONFLICT: an earlier run in, above or below the URI has read an HA service that the survey has not
 * (maintenance/roots/recorded_sources.h). hf_retention_apply checks this too. */
HF_MUST_USE enum hf_status hf_retention_check_sources(const struct hf_survey *survey,
                                                      struct hf_error *err);

/* Whether hf_retention_record has sources to record. A directory without any file may be an absent
 * mount, and gets no record. */
bool hf_retention_has_new_sources(const struct hf_survey *survey);
/* Records the survey's sources and claims, while the store is open. hf_retention_apply does this
 * itself, so it is for a run that has no file to delete. */
HF_MUST_USE enum hf_status hf_retention_record(const struct hf_survey *survey,
                                               struct hf_error *err);

/* Sets the place of the store, which borrows the survey's storage. `state_dir` is used for remote
 * storage. HF_INVALID: the URI is the directory of one job. */
HF_MUST_USE enum hf_status hf_retention_store_init(struct hf_gc_store *store,
                                                   const struct hf_survey *survey,
                                                   const char *state_dir, struct hf_error *err);

struct hf_retention_planned {
    uint64_t files;
    uint64_t bytes;
    uint64_t empty_directories;
    /* Reclaimable files whose path a plan cannot hold (hf_gc_plan_can_hold). They are kept. */
    uint64_t left_out;
    uint64_t maybe_claimed; /* HF_GC_MAYBE_CLAIMED */
    /* Files that a root which cannot be read may reference, and the note of the first one's directory.
     * The note belongs to the survey. */
    uint64_t unreadable;
    const char *unreadable_why;
};
/* Durably writes the plan. With a NULL store, it only counts. The survey may be freed afterwards.
 * Remove a plan that is not applied with hf_gc_plan_forget. */
HF_MUST_USE enum hf_status hf_retention_write_plan(struct hf_retention_run *run,
                                                   const struct hf_survey *survey,
                                                   const struct hf_gc_store *store, const char *id,
                                                   bool trash, struct hf_retention_planned *out,
                                                   struct hf_error *err);

/* hf_gc_apply for that plan. It first locks every checkpoint directory that the plan changes, and
 * surveys again. A file that is no longer reclaimable is kept, and counts in done->needed.
 * HF_CONFLICT: another process holds one of the locks, and nothing was deleted. */
HF_MUST_USE enum hf_status hf_retention_apply(struct hf_retention_run *run,
                                              const struct hf_gc_apply *apply,
                                              struct hf_gc_done *done, struct hf_error *err);

void hf_retention_run_release(struct hf_retention_run *run);

#endif
