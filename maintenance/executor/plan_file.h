/* maintenance/executor/plan_file.h: stored GC plans and their marks (docs/internals/storage-format.md).
 *
 * A plan is in the `.holdfast` directory of the storage that it applies to. A run on remote storage
 * also has a copy in the local state directory, which is the only copy for runs of older versions.
 * The local copy is preferred, and the marks of both copies count. */
#ifndef HF_MAINTENANCE_EXECUTOR_PLAN_FILE_H
#define HF_MAINTENANCE_EXECUTOR_PLAN_FILE_H

#include "gc/sweep/sweep.h"
#include "maintenance/executor/work_dir.h"

/* The first line of a plan. */
struct hf_gc_plan_head {
    /* The directories that the other lines refer to, relative to where `.holdfast` is now.
     * "": the directory cannot be located from here. */
    char roots[HF_GC_ROOTS_MAX][HF_GC_FILES_PATH_MAX];
    size_t root_count;
    char created[32];
    bool trash;
    /* `.holdfast` is in the first root, not next to it. */
    bool inside;
    /* The first root has checkpoint directories below it (nested_directories.h). */
    bool is_tree;
    /* It removes the last checkpoint of a job on a user's request (maintenance/sweep/claims.h). */
    bool removes_last;
    bool job_has_ended;
};

/* One of the other lines. The texts are valid during the callback. */
struct hf_gc_plan_entry {
    size_t root;
    const char *path;
    bool is_file;
    uint64_t size;
    uint64_t modified_ms;
    const char *reason;
};

bool hf_gc_is_metadata(const char *path);
/* Identifies the job directory of a planned `_metadata` in the mark `metadata-skipped`, without
 * revealing its name. Returns `out`. */
enum { HF_GC_JOB_KEY_SIZE = 9 };
const char *hf_gc_plan_job_key(const char *metadata, char out[HF_GC_JOB_KEY_SIZE]);

/* Creates the local copy of a plan, which must not exist, and writes its path. Write the head and
 * the lines, and call hf_gc_store_sync before closing the file. */
HF_MUST_USE enum hf_status hf_gc_plan_create(const struct hf_gc_store *store, const char *id,
                                             char out_path[HF_GC_FILES_PATH_MAX], FILE **out,
                                             struct hf_error *err);
/* The path of a part of the plan on store->files. The parts count from 0. */
HF_MUST_USE enum hf_status hf_gc_plan_part_path(const struct hf_gc_store *store, const char *id,
                                                unsigned part, char *out, struct hf_error *err);
/* Whether the path is UTF-8 and does not contain "..". */
bool hf_gc_plan_can_hold(const char *path);
/* HF_INVALID: a plan cannot hold the path, so the file must be left out.
 * HF_FULL: the line could not be written. */
HF_MUST_USE enum hf_status hf_gc_plan_line(FILE *file, size_t root, const struct hf_gc_entry *entry,
                                           enum hf_gc_reason reason);

/* Reads the head, and then calls `visit` for each entry unless it is NULL. A status other than
 * HF_OK stops the reading. HF_NOT_FOUND: there is no such plan. HF_CORRUPT: a line is truncated, or
 * names a path outside its root. */
typedef enum hf_status (*hf_gc_plan_visit)(void *arg, const struct hf_gc_plan_entry *entry);
HF_MUST_USE enum hf_status hf_gc_plan_read(const struct hf_gc_store *store, const char *id,
                                           struct hf_gc_plan_head *head, hf_gc_plan_visit visit,
                                           void *arg, struct hf_error *err);

/* Sets the error for a plan that does not exist, and returns HF_NOT_FOUND. */
enum hf_status hf_gc_plan_missing(const struct hf_gc_store *store, const char *id,
                                  struct hf_error *err);

/* Durably adds whole lines to the plan on store->files. The first call creates the plan. */
HF_MUST_USE enum hf_status hf_gc_plan_append(const struct hf_gc_store *store, const char *id,
                                             struct hf_bytes lines, struct hf_error *err);
/* Copies a local plan to remote storage, and records the server in the local mark `server`. Does
 * nothing on a mounted file system. */
HF_MUST_USE enum hf_status hf_gc_plan_publish(const struct hf_gc_store *store, const char *id,
                                              struct hf_error *err);
/* Removes the local or the remote copy of a plan, with its marks. HF_OK also if there is none. */
enum hf_status hf_gc_plan_forget(const struct hf_gc_store *store, const char *id,
                                 struct hf_error *err);
enum hf_status hf_gc_plan_unpublish(const struct hf_gc_store *store, const char *id,
                                    struct hf_error *err);

struct hf_gc_plan_state {
    bool is_local;
    bool is_remote;
    bool done;
    /* The run has removed all `_metadata` files of its plan. */
    bool metadata_done;
    /* The run has kept a `_metadata` of its plan, or has not found it. */
    bool metadata_skipped;
    /* An undo or a recovery has begun to move `_metadata` files back. */
    bool restoring;
    bool undone;
    bool purging;
    bool purged;
    /* When the plan or a mark other than `restoring` was last written. */
    uint64_t changed_ms;
    uint64_t undone_ms;
};
/* HF_OK also if there is no such plan. local_only: makes no request to remote storage. */
HF_MUST_USE enum hf_status hf_gc_plan_state(const struct hf_gc_store *store, const char *id,
                                            bool local_only, struct hf_gc_plan_state *out,
                                            struct hf_error *err);
/* Durably adds a mark to each copy that `state` lists. An existing mark is kept. */
HF_MUST_USE enum hf_status hf_gc_plan_set_mark(const struct hf_gc_store *store, const char *id,
                                               const struct hf_gc_plan_state *state,
                                               const char *mark, const char *content,
                                               struct hf_error *err);
/* Sets the mark `restoring`. Without it, the plan would hide a later claim of a restored checkpoint. */
HF_MUST_USE enum hf_status hf_gc_plan_mark_restoring(const struct hf_gc_store *store,
                                                     const char *id, struct hf_error *err);
/* The JSON content of a mark. NULL: it is missing, empty or unreadable. */
json_t *hf_gc_plan_get_mark(const struct hf_gc_store *store, const char *id, const char *mark);
/* Appends the JSON content of each mark whose name begins with `prefix`, from both copies. A mark that is not JSON yields null. */
HF_MUST_USE enum hf_status hf_gc_plan_get_marks(const struct hf_gc_store *store, const char *id,
                                                const char *prefix, json_t *out,
                                                struct hf_error *err);

/* Calls `visit` once for each plan, as concurrent tasks (gc/files.h). Remote plans that were created
 * after `until_ms` may be omitted. */
typedef enum hf_status (*hf_gc_plan_task)(void *arg, const char *id, struct hf_error *err);
HF_MUST_USE enum hf_status hf_gc_plan_each(const struct hf_gc_store *store, uint64_t until_ms,
                                           hf_gc_plan_task visit, void *arg, struct hf_error *err);

#endif
