/* maintenance/sweep/needs.h: what target_roots.c finds out for review.c. Private to this directory. */
#ifndef HF_MAINTENANCE_SWEEP_NEEDS_H
#define HF_MAINTENANCE_SWEEP_NEEDS_H

#include "maintenance/roots/locations.h"
#include "maintenance/sweep/review.h"
#include "maintenance/sweep/storage_review.h"

struct hf_gc_limit {
    uint64_t id;
    uint64_t written_by_ms;
    char state_id[HF_GC_STATE_ID_SIZE];
    bool has_state_id; /* the `_metadata` in place contains it */
    /* No state ID shows whose checkpoint this is, so the HA files on the storage count. */
    bool is_anonymous;
    /* HA files that no source explains point to the checkpoint, so the discard spares it. */
    bool is_pointed_to;
};

struct hf_gc_needs {
    /* Of the HA sources' roots. */
    struct hf_references *references;
    struct hf_files_by_uri *storages;
    enum hf_gc_goal goal;
    /* The target's first directory, and its spelling in the job's own records. */
    struct hf_location here;
    struct hf_location registered;
    /* One for each accepted discard. */
    struct hf_gc_limit *limits;
    size_t limit_count;
    bool has_searched_pointers;
    /* Its root and its cause are copies in `unknown_copy`. */
    struct hf_need unknown;
    struct hf_roots unknown_copy;
    /* The references of the jobs that share the changelog, or why they could not be read. */
    struct hf_registrations registrations;
    struct hf_references *sharers;
    struct hf_error sharers_error;

    /* The job's own checkpoints: those that are kept, and the sum for hf_stored_roots_expect. */
    struct hf_gc_checkpoints kept;
    uint64_t own_sum;
    /* How many of `kept` have their times before any undo, and when the latest undo restored one. */
    size_t dated_count;
    uint64_t restored_ms;
    /* The names of the directories of merged files that those use which no source lists. */
    struct hf_gc_refs unlisted_merged;
    struct hf_stored_roots *stored;
    enum { HF_GC_NOT_SEARCHED, HF_GC_SEARCHED_NEIGHBOURS, HF_GC_SEARCHED_WIDELY } searched;
    /* The index of the last changelog directory around which the storage was searched. */
    size_t searched_changelog;
    struct hf_error search_error;
    struct hf_error corrupt; /* a checkpoint of a job beside it */
    /* Files that only another root needs. */
    uint64_t needed_count;

    /* For storage_review.h */
    uint64_t idle_since_ms;
    bool is_unclaimed;
    bool has_recorded_claim;
    struct hf_claim_evidence claims;
};

struct hf_gc_scope_uris {
    char uris[HF_GC_ROOTS_MAX][HF_GC_FILES_PATH_MAX];
    const char *at[HF_GC_ROOTS_MAX];
};
/* Sets the options that follow from the target. They point into *out_scope, which the caller frees. */
HF_MUST_USE enum hf_status hf_gc_needs_options(const struct hf_gc_target *target,
                                               struct hf_gc_scope_uris **out_scope,
                                               struct hf_references_options *out,
                                               struct hf_error *err);

#endif
