/* maintenance/executor/history.h: lists the runs of a store, restores their files, and purges their
 * trash. The marks of a plan (plan_file.h) show a run or a purge that was interrupted. */
#ifndef HF_MAINTENANCE_EXECUTOR_HISTORY_H
#define HF_MAINTENANCE_EXECUTOR_HISTORY_H

#include "maintenance/executor/plan_file.h"
#include "maintenance/executor/recheck.h"
#include "maintenance/roots/fallbacks.h"
#include "maintenance/executor/undo_verdict.h"

/* One plan, as its first line and the marks beside it tell. */
struct hf_gc_history {
    char id[HF_GC_ID_SIZE];
    struct hf_gc_plan_head head;
    struct hf_gc_plan_state marks;
    /* "interrupted", "done", "undone", "purging" or "purged". */
    const char *state;
    /* Only with HF_GC_SUMS, which counts the planned files, and from hf_gc_history_measure. */
    bool has_metadata;
    uint64_t files;
    uint64_t bytes;
};

/* `plan` is valid during the call. An answer other than HF_OK ends the list with that
 * status. */
typedef enum hf_status (*hf_gc_history_visit)(void *arg, const struct hf_gc_history *plan);
/* A plan may name millions of files. HF_GC_HEADS reads the first line of each alone, and leaves
 * `files` and `bytes` at 0. With HF_GC_ALL_HEADS, a list also fails at its end if it has left out a plan
 * that is closed to this user. */
enum hf_gc_history_depth { HF_GC_SUMS, HF_GC_HEADS, HF_GC_ALL_HEADS };
/* Lists all plans, in no order. Damaged ones are left out, so that they do not hide the
 * others. */
HF_MUST_USE enum hf_status hf_gc_history_list(struct hf_gc_store *store,
                                              enum hf_gc_history_depth depth,
                                              hf_gc_history_visit visit, void *arg,
                                              struct hf_error *err);

struct hf_gc_history_filter {
    /* NULL: any. */
    const char *id;
    const char *job;
    /* Only the runs with a trash that is neither undone nor purged. */
    bool has_trash;
};
/* Lists runs for a report. `files` and `bytes` are what a run still has in the trash. For a run without a
 * trash, or one whose trash cannot be read from here, they are what it has moved or deleted, or else planned. */
HF_MUST_USE enum hf_status hf_gc_history_measure(struct hf_gc_store *store,
                                                 const struct hf_gc_history_filter *filter,
                                                 hf_gc_history_visit visit, void *arg,
                                                 struct hf_error *err);

/* Calls `visit` with the store of each directory above `path`, whether or not it exists. */
void hf_gc_history_each_store(struct hf_gc_files *files, const char *path,
                              void (*visit)(void *arg, const char *directory,
                                            struct hf_gc_store *store),
                              void *arg);

/* Reads one plan. HF_NOT_FOUND: there is no such plan. */
HF_MUST_USE enum hf_status hf_gc_history_read(struct hf_gc_store *store, const char *id,
                                              enum hf_gc_history_depth depth,
                                              struct hf_gc_history *out, struct hf_error *err);
/* Whether the plan belongs to the job with this ID. NULL matches every plan. */
bool hf_gc_history_is_of(const struct hf_gc_history *plan, const char *job);

enum hf_gc_history_mode {
    /* Moves or deletes the files. The store must be open. */
    HF_GC_PERFORM,
    /* Counts the files in the trash, and writes nothing. */
    HF_GC_COUNT,
};

struct hf_gc_undone {
    uint64_t files;
    uint64_t bytes;
    /* Files that stay in the trash because another file has their name. */
    uint64_t taken;
    /* Files that the run moved, and that are neither in the trash nor at their original path. */
    uint64_t lost;
    /* An earlier undo had completed, and nothing was left to restore. */
    bool was_undone;
    /* Of the restored checkpoints. */
    struct hf_undo_verdicts verdicts;
};
/* Fails unless the undo has restored everything. HF_UNDO_BAD_METADATA is no failure. HF_CORRUPT: a
 * restored checkpoint has a corrupt file. HF_UNAVAILABLE: one was not checked. */
HF_MUST_USE enum hf_status hf_gc_undone_check(const struct hf_gc_undone *undone,
                                              struct hf_error *err);

/* Whether a plan can be undone. HF_NOT_FOUND: there is no such plan. HF_CONFLICT: its
 * trash has been emptied, or it deleted its files without one. */
HF_MUST_USE enum hf_status hf_gc_history_check(struct hf_gc_store *store, const char *id,
                                               struct hf_error *err);
/* Moves the files of a plan back from the trash. Also works for an interrupted run, and can be
 * repeated after a failure. It never overwrites a file. `others` opens the further storages that a
 * restored checkpoint references, and may be NULL. Pass the result to hf_gc_undone_check. */
HF_MUST_USE enum hf_status hf_gc_history_undo(struct hf_gc_store *store,
                                              struct hf_files_by_uri *others, const char *id,
                                              enum hf_gc_history_mode mode,
                                              struct hf_gc_undone *out, struct hf_error *err);

/* How many plans a purge has kept, the first of them, and a file with the reason. */
struct hf_gc_held {
    uint64_t count;
    char id[HF_GC_ID_SIZE];
    /* "": the whole run is kept, and `why` follows its ID. */
    char path[HF_ERROR_TEXT_MAX];
    char why[2 * HF_ERROR_TEXT_MAX];
};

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
    /* A plan is not purged while a root needs or may need a file in its trash. `uri` is any URI on the store's
     * storage. */
    struct hf_executor_sources sources;
    const char *uri;
    /* The user states that no unlisted job waits to start from a snapshot in the trash. */
    bool is_unclaimed;
    /* Called for a JAR or a checkpoint object in the trash. NULL: no daemon is named. */
    enum hf_status (*get_fallbacks)(void *arg, struct hf_fallbacks **out, struct hf_error *err);
    void *fallbacks_arg;
    /* A metadata store that the user declares lost or out of use, or NULL. */
    const char *ended_store;
    /* Out: a plan that is due belongs to a deletion in that store. */
    bool has_ended_store;
    /* Out: the plans that were kept for a root that needs a file, and for one that cannot be read. */
    struct hf_gc_held needed;
    struct hf_gc_held unknown;
    /* Out: clusters whose unreadable roots have kept no plan; "": none. */
    char not_checked[HF_ERROR_TEXT_MAX];
    /* Out: the first plan that was skipped because it ran on another server or as another user. With `id`, the purge
     * fails instead. */
    struct hf_error elsewhere;
    /* Out: plans whose trash was emptied, and files that were deleted. */
    uint64_t plans;
    uint64_t files;
    uint64_t bytes;
};
/* Whether the purge covers this run, and the run is old enough. */
bool hf_gc_purge_selects(const struct hf_gc_purge *purge, const struct hf_gc_history *run);
/* Deletes the trash of all plans whose folder was last changed `older_ms` before
 * `now_ms`. Without `id` and `suffix`, it also deletes the files of that age in `replaced`.
 * This cannot be undone. */
HF_MUST_USE enum hf_status hf_gc_history_purge(struct hf_gc_store *store, struct hf_gc_purge *purge,
                                               struct hf_error *err);

#endif
