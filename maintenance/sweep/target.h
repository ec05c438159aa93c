/* maintenance/sweep/target.h: one job as a sweep sees it: where its files are, and what
 * Holdfast's catalog knows of it. The CLI fills it from answers of the daemon, and the
 * daemon from its own state, in this order: new, roots, what is listed, discards,
 * settings, ready.
 *
 * A target, with the storage that it has opened, serves one sweep on one thread. Opening a
 * bucket may take seconds, so the daemon does it on its worker, and copies what it knows of the
 * job before. */
#ifndef HF_MAINTENANCE_SWEEP_TARGET_H
#define HF_MAINTENANCE_SWEEP_TARGET_H

#include "base/config.h"
#include "maintenance/executor/work_dir.h"
#include "gc/sweep/sweep.h"

/* Further checkpoints and savepoints that are kept. */
enum { HF_GC_ALSO_MAX = 64 };

/* The target is large (some 100 KiB), so it is always allocated. */
struct hf_gc_target {
    struct hf_gc_sweep sweep;
    /* The bucket that the job is in; NULL: a mounted folder. */
    struct hf_gc_files *opened;
    /* The bucket is the caller's, and is not closed here. */
    bool lent;
    struct hf_gc_store store;
    /* The catalog knows the job. */
    bool managed;
    uint64_t newest_listed;
    /* With `checks_order`, a plan finds a checkpoint that may be newer than its newest; 0: none. */
    bool checks_order;
    uint64_t rival_id;
    uint64_t *discards;
    size_t discard_count;
    /* What the roots need here (target_roots.h). Owned; NULL until the target is filled. */
    struct hf_gc_needs *needs;
    /* A job other than the target's own that writes to the directory, as hf_root_text names it, and
     * its cluster if two clusters do. "": there is none. */
    char writer[HF_ERROR_TEXT_MAX];
    char shared_with[HF_ERROR_TEXT_MAX];
    char *also[HF_GC_ALSO_MAX]; /* owned */
    /* The first root, as it was given. */
    char uri[HF_GC_FILES_PATH_MAX];
    char store_place[HF_GC_FILES_PATH_MAX];
    char roots[HF_GC_ROOTS_MAX][HF_GC_FILES_PATH_MAX];
    /* The user deletes the only checkpoint in the directory. */
    bool removes_last;
    /* The user states that no job runs in the directory. */
    bool is_declared_ended;
};

/* NULL: no memory. */
struct hf_gc_target *hf_gc_target_new(void);
void hf_gc_target_free(struct hf_gc_target *target); /* NULL is fine */

/* Adds a folder of the job. The first one has its checkpoints, and decides on which
 * file system or in which bucket the others have to be. config: for buckets; NULL:
 * defaults. state_dir: where plans for buckets are kept. */
HF_MUST_USE enum hf_status hf_gc_target_root(struct hf_gc_target *target, const char *uri,
                                             const struct hf_config *config, const char *state_dir,
                                             struct hf_error *err);
/* Call before the first root to use a bucket that is open already. It stays the
 * caller's. */
void hf_gc_target_lend(struct hf_gc_target *target, struct hf_gc_files *bucket);
/* Adds a checkpoint, a savepoint, or a folder of such, that is kept. HF_INVALID: it
 * cannot be read from here, so the sweep would not know what it names. */
HF_MUST_USE enum hf_status hf_gc_target_also(struct hf_gc_target *target, const char *uri,
                                             struct hf_error *err);

/* Whether a job's directory has been deleted. An unmounted storage looks the same, so the result is HF_UNAVAILABLE unless
 * the parent directory has another job's directory or the plan of a retirement. */
HF_MUST_USE enum hf_status hf_gc_target_look(const struct hf_gc_target *target, const char *root,
                                             bool *out_gone, struct hf_error *err);

/* The path of a URI on the target's storage; NULL: it is elsewhere. `out` has
 * HF_GC_FILES_PATH_MAX bytes. */
const char *hf_gc_target_path(const struct hf_gc_target *target, const char *uri, char *out);

/* Call last, before the sweep: removes pinned checkpoints from the discards, and gives
 * the lists to `sweep`. */
HF_MUST_USE enum hf_status hf_gc_target_ready(struct hf_gc_target *target, struct hf_error *err);

#endif
