/* gc/sweep/sweep.h: mark and sweep for one job. Finds the checkpoints, reads what each of
 * them names, then goes through all files of the job and gives a reason for each
 * (gc/sweep/plan.h). Deletes nothing.
 *
 * The plan knows only the job's own checkpoints. Other jobs may use its files too, so the caller's
 * review has to search the storage after the marks (maintenance/inventory/tree/storage_search.h).
 *
 * Memory grows with the number of files that checkpoints name, some 32 bytes for each,
 * and not with the files that are there. */
#ifndef HF_GC_SWEEP_SWEEP_H
#define HF_GC_SWEEP_SWEEP_H

#include "gc/sweep/checkpoints.h"
#include "gc/sweep/plan.h"

enum { HF_GC_ROOTS_MAX = 8 };

/* Lets the caller keep more than the plan does. Each function may be NULL. */
struct hf_gc_review {
    /* Finds the newest of the kept checkpoints in the job's directory, and corrects their times. */
    enum hf_status (*order)(void *arg, struct hf_gc_checkpoints *checkpoints, uint64_t *out_newest,
                            struct hf_error *err);
    /* Clears *out_is_discarded if the checkpoint only has the number of a discarded one. */
    enum hf_status (*identify)(void *arg, const char *folder,
                               const struct hf_gc_checkpoint *checkpoint, bool *out_is_discarded,
                               struct hf_error *err);
    /* Replaces hf_gc_metadata_read_linked for each checkpoint. `checkpoint` is NULL for one that
     * the user has named. */
    enum hf_status (*read)(void *arg, const char *folder, const struct hf_gc_checkpoint *checkpoint,
                           bool is_discarded, const struct hf_metadata_source *source,
                           const struct hf_metadata_visitor *plan, struct hf_error *err);
    /* Returns the plan's reason for a file, or one that keeps the file. */
    enum hf_gc_reason (*file)(void *arg, size_t root, const struct hf_gc_entry *entry,
                              enum hf_gc_reason reason);
    void *arg;
};

struct hf_gc_sweep {
    /* The file system or bucket that all folders below are on. Borrowed, like all pointers
     * here. */
    struct hf_gc_files *files;
    /* For the plan. `job` is filled from the name of roots[0]. */
    struct hf_gc_settings settings;
    /* The job's folders, each with the job id as its name. The first one holds the
     * checkpoints, the others belong to the changelog. */
    const char *roots[HF_GC_ROOTS_MAX];
    size_t root_count;
    /* Checkpoints and savepoints that are kept as well: their folders, or folders that hold
     * such folders. One that names nothing to keep ends the sweep, because it is probably
     * mistyped. */
    const char *const *also;
    size_t also_count;
    /* Ids of the retained checkpoints in roots[0], as the daemon listed them at one moment
     * before the sweep. None: the folder alone shows what there is. */
    uint64_t *listed;
    size_t listed_count;
    /* Ids of the checkpoints whose discard is recorded. */
    const uint64_t *discards;
    size_t discard_count;
    struct hf_gc_review review;
    /* NULL, or for a sweep that is only about `discards`: gets their files, which
     * hf_gc_sweep_list then goes through instead of the whole folder, where that is enough. */
    struct hf_gc_found *found;
    /* Called before each checkpoint that is read and for each file. False ends the sweep
     * with HF_CANCELED. May be NULL. */
    bool (*go_on)(void *arg);
    void *arg;
    /* Out: the first checkpoint that could not be understood, and why; an empty text: none.
     * The plan then keeps everything. */
    struct hf_error unreadable;
};

/* Reads the checkpoints of this job, and those in `also`.
 *
 * Checkpoints may come and go meanwhile. With a list, all of it has to be read; a newer
 * checkpoint names only files that one of these names, or young ones. Without a list,
 * two listings of the folder in a row must show nothing unread, so a complete
 * checkpoint has to stay for longer than these take.
 *
 * HF_CONFLICT: checkpoints went before they could be read; ask for the list again, or
 * try later. HF_INVALID: a root is no job's folder. HF_NOT_FOUND: nothing is at a place
 * of `also`. On HF_OK, free *out_plan with hf_gc_plan_free. */
HF_MUST_USE enum hf_status hf_gc_sweep_mark(struct hf_gc_sweep *sweep, struct hf_gc_plan **out_plan,
                                            struct hf_error *err);

/* The plan's reason for one file or empty directory of roots[root], after the review. */
enum hf_gc_reason hf_gc_sweep_judge(const struct hf_gc_sweep *sweep, const struct hf_gc_plan *plan,
                                    size_t root, const struct hf_gc_entry *entry);

/* Called for each file and each empty folder of the job. root: index of the root that
 * it is in. `entry` is valid during the call. An answer other than HF_OK ends the
 * listing. */
typedef enum hf_status (*hf_gc_judged)(void *arg, size_t root, const struct hf_gc_entry *entry,
                                       enum hf_gc_reason reason);
/* Lists all roots and judges every file by the plan of hf_gc_sweep_mark. A root that is
 * not there is empty. */
HF_MUST_USE enum hf_status hf_gc_sweep_list(const struct hf_gc_sweep *sweep,
                                            const struct hf_gc_plan *plan, hf_gc_judged judged,
                                            void *arg, struct hf_error *err);

#endif
