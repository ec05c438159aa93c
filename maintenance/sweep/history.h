/* maintenance/sweep/history.h: the plans of a store after they were made: lists what was run,
 * brings files back, and empties the trash. Files are moved on store->files.
 *
 * A plan is a folder that never changes once it is written; what has become of it is told by
 * empty files beside it (maintenance/sweep/work_dir.h). So a run, an undo or a purge that was
 * killed can be seen, and the same command completes it. */
#ifndef HF_MAINTENANCE_SWEEP_HISTORY_H
#define HF_MAINTENANCE_SWEEP_HISTORY_H

#include "maintenance/sweep/work_dir.h"
#include "gc/sweep/sweep.h"

/* One plan, as its first line and the marks beside it tell. */
struct hf_gc_history {
    char id[HF_GC_ID_SIZE];
    char roots[HF_GC_ROOTS_MAX][HF_GC_FILES_PATH_MAX];
    size_t root_count;
    char created[32];
    /* "done", "undone", "purged", or "interrupted" if the run did not reach its end. */
    const char *state;
    bool trash;
    /* The trash is within the folder, see hf_gc_store_trash. */
    bool inside;
    uint64_t files;
    uint64_t bytes;
};

/* `plan` is valid during the call. An answer other than HF_OK ends the list with that
 * status. */
typedef enum hf_status (*hf_gc_history_visit)(void *arg, const struct hf_gc_history *plan);
/* A plan may name millions of files. HF_GC_HEADS reads the first line of each alone, and leaves
 * `files` and `bytes` at 0. */
enum hf_gc_history_depth { HF_GC_SUMS, HF_GC_HEADS };
/* Lists all plans, in no order. Damaged ones are left out, so that they do not hide the
 * others. */
HF_MUST_USE enum hf_status hf_gc_history_list(struct hf_gc_store *store,
                                              enum hf_gc_history_depth depth,
                                              hf_gc_history_visit visit, void *arg,
                                              struct hf_error *err);

/* Reads one plan. HF_NOT_FOUND: there is no such plan. */
HF_MUST_USE enum hf_status hf_gc_history_read(struct hf_gc_store *store, const char *id,
                                              enum hf_gc_history_depth depth,
                                              struct hf_gc_history *out, struct hf_error *err);
/* Whether the plan belongs to the job with this ID. NULL matches every plan. */
bool hf_gc_history_is_of(const struct hf_gc_history *plan, const char *job);

enum hf_gc_history_mode {
    /* Moves or deletes the files. The store must be open. */
    HF_GC_PERFORM,
    /* Counts the files in the trash, with one request for each, and writes nothing. */
    HF_GC_COUNT,
    /* The same, but assumes without a request that a completed run has moved all of its files. */
    HF_GC_ESTIMATE,
};

struct hf_gc_undone {
    uint64_t files;
    /* Not set by HF_GC_PERFORM. */
    uint64_t bytes;
    /* Files that stay in the trash because another file has their name. */
    uint64_t taken;
};

/* Whether a plan can be undone. HF_NOT_FOUND: there is no such plan. HF_CONFLICT: its
 * trash has been emptied, or it deleted its files without one. */
HF_MUST_USE enum hf_status hf_gc_history_check(struct hf_gc_store *store, const char *id,
                                               struct hf_error *err);
/* Moves the files of a plan back from the trash. Also works for an interrupted run, and can be
 * repeated after a failure. */
HF_MUST_USE enum hf_status hf_gc_history_undo(struct hf_gc_store *store, const char *id,
                                              enum hf_gc_history_mode mode,
                                              struct hf_gc_undone *out, struct hf_error *err);

/* Which plans to purge, and what came of it. Times are in milliseconds. */
struct hf_gc_purge {
    /* Only plans whose id ends like this; NULL: all. */
    const char *suffix;
    /* Only this plan, and only the plans of this job; NULL: all. */
    const char *id;
    const char *job;
    uint64_t now_ms;
    uint64_t older_ms;
    enum hf_gc_history_mode mode;
    /* Out: plans whose trash was emptied, and files that were deleted. */
    uint64_t plans;
    uint64_t files;
    /* Not set by HF_GC_PERFORM. */
    uint64_t bytes;
};
/* Deletes the trash of all plans whose folder was last changed `older_ms` before
 * `now_ms`. This cannot be undone. */
HF_MUST_USE enum hf_status hf_gc_history_purge(struct hf_gc_store *store, struct hf_gc_purge *purge,
                                               struct hf_error *err);

#endif
