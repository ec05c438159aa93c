/* maintenance/inventory/tree/walker.h: the one walk over a tree of directories. The survey
 * (maintenance/usage/survey.h) and the search for references (storage_search.h) are its visitors.
 *
 * It lists directory by directory, nearer ones first, so that one without read permission does not end
 * the walk. It calls only gc/files.h, so the simulator can run it. Paths are absolute, without a slash
 * at the end; the root of the storage is "". */
#ifndef HF_MAINTENANCE_INVENTORY_TREE_WALKER_H
#define HF_MAINTENANCE_INVENTORY_TREE_WALKER_H

#include "gc/sweep/checkpoints.h"

enum hf_tree_goal {
    /* Every file. A storage without symbolic links is listed with one recursive listing. */
    HF_TREE_FILES,
    /* Every directory that may have checkpoints. It does not enter the trash, mirrors, or the
     * directories of a job's state files. */
    HF_TREE_DIRECTORIES,
    /* The search that precedes each deletion. It also enters the directories of state files, but no
     * `.holdfast` and no result store, and follows symbolic links. */
    HF_TREE_REFERENCES,
};

struct hf_tree_directory {
    const char *path;
    /* It was passed to hf_tree_add. */
    bool is_added;
    bool is_named_job;
    /* For `visit`. It is named after a job, or has a chk-N. */
    bool may_get_checkpoints;
    /* The chk-N with a `_metadata`. If `is_incomplete`, `failed` follows, and there may be more. */
    struct hf_gc_checkpoints checkpoints;
    bool is_incomplete;
    /* The directory's own `_metadata`, with the ID 0. NULL: it has none, or it is such a chk-N. */
    const struct hf_gc_checkpoint *metadata;
};

struct hf_tree_queue {
    struct hf_tree_node **at;
    size_t count;
};

/* Zero the private members. The callbacks may run as concurrent tasks (gc/files.h), and each may be
 * NULL. */
struct hf_tree_walk {
    struct hf_gc_files *files;
    enum hf_tree_goal goal;
    /* A directory with more levels above it, up to an added one, fails. 0: no limit. */
    size_t depth_max;
    /* Receives, with an absolute path, each file and link that a listing shows, each empty directory,
     * and each directory that is not entered. Must not wait for the storage. A failure ends the walk. */
    hf_gc_visit entry;
    /* Called after a directory was listed, except with HF_TREE_FILES. A failure is passed to `failed`. */
    enum hf_status (*visit)(void *arg, const struct hf_tree_directory *directory,
                            struct hf_error *err);
    /* Returns HF_OK if the walk continues without the directory. NULL: it does not. HF_NOT_FOUND is
     * reported only for an added directory. */
    enum hf_status (*failed)(void *arg, const struct hf_tree_directory *directory,
                             const struct hf_error *why);
    /* With HF_TREE_REFERENCES and `is_deep`, receives each link that leads to no directory, or to one
     * above itself. A failure ends the walk. */
    enum hf_status (*unfollowed)(void *arg, const char *path);
    /* Receives each link that is followed. A failure ends the walk. May be NULL. */
    enum hf_status (*followed)(void *arg, const char *path, const char *target);
    /* False: the subdirectory is skipped. */
    bool (*enters)(void *arg, const char *path);
    /* Called often. False ends the walk with HF_CANCELED. */
    bool (*go_on)(void *arg);
    void *arg;

    /* Private. */
    struct hf_tree_queue waiting;
    struct hf_tree_queue with_jobs;
    struct hf_gc_refs known;
};

/* Walks a directory. Without `is_deep`, it enters only the subdirectories that are named after a job, and
 * with HF_TREE_REFERENCES nothing below them. That goal also skips what an earlier call has walked. */
HF_MUST_USE enum hf_status hf_tree_add(struct hf_tree_walk *walk, const char *directory,
                                       bool is_deep, struct hf_error *err);
/* For HF_TREE_REFERENCES: lists the directories that had jobs again, and walks what is new in them. */
HF_MUST_USE enum hf_status hf_tree_add_new_jobs(struct hf_tree_walk *walk, struct hf_error *err);
void hf_tree_walk_release(struct hf_tree_walk *walk);

#endif
