/* maintenance/selection/selection.h: chooses the checkpoint or savepoint to restore one job from.
 *
 * This module decides which candidates belong to the job and in which order they were written. Only
 * the verifier decides whether a candidate is restorable. All calls block.
 *
 * A candidate is a JSON object, and the result retains any further members:
 *
 *   path          the directory. Absent: the source knows only the ID.
 *   id, completed_ms, savepoint
 *   handle        stock Flink's completedCheckpoint file, which explains an absent path
 *   state_id      see hf_verify_state_id
 *   unread        why the source could not read that file
 *   why           replaces the default explanation if the candidate is the newest
 *   warning       reported if the candidate is chosen
 *   doubt         why it may be another job's; it is then skipped as not checked
 *   rival         the path of a checkpoint with a lower ID that may be newer
 *   trash         the GC run that has its `_metadata`; it is then skipped as not restorable
 *
 * The result adds "requires_claim" to a checkpoint that Flink refuses in NO_CLAIM mode, and "stops_job"
 * to a savepoint whose `_metadata` records whether `flink stop` took it. */
#ifndef HF_MAINTENANCE_SELECTION_SELECTION_H
#define HF_MAINTENANCE_SELECTION_SELECTION_H

#include "maintenance/storage/files_by_uri.h"
#include "maintenance/verify/verifier.h"

/* Checkpoints or savepoints in one directory. With more, the directory is "not checked". */
enum { HF_SELECTION_FOUND_MAX = 10000 };

/* Which run of a job has written a checkpoint. */
enum hf_run {
    HF_RUN_OWN,
    HF_RUN_OTHER,
    HF_RUN_UNKNOWN,
    /* Nothing shows the run. The checkpoint counts as the job's, unless the files contradict that. */
    HF_RUN_ASSUMED,
};

/* What the sources know about a job. Every member may be NULL or 0. */
struct hf_job_history {
    const char *job;
    /* The candidates that the job's HA metadata or observed history lists, newest first. */
    json_t *recorded;
    /* They may be of several runs, as the restore points in a mirror. */
    bool spans_runs;
    /* Further candidates of the job in any order, such as those in an operator's status. */
    json_t *declared;
    /* The job's restore points in mirrors, and its checkpoints and savepoints in the trash. Each follows
     * the job's own candidate with the same ID. */
    json_t *copies;
    /* The path that the job was started from. It precedes only candidates that were written before it. */
    const char *start;
    /* Why the job may not have been started from `start`. It is then only the fallback. */
    const char *start_doubt;
    /* The job's own directory. It is used if no recorded checkpoint shows one. */
    const char *directory;
    /* Why `directory` is only assumed to be the job's. It is reported as a warning. */
    const char *assumption;
    /* A second directory that may be the job's. Its checkpoints are not candidates, but a newer
     * one makes the selection incomplete. */
    const char *other_directory;
    /* URIs of directories that may contain savepoints of the job. */
    json_t *savepoint_directories;
    /* The paths of checkpoints that another job or an earlier one with the same ID wrote. */
    json_t *foreign;
    /* The run of a checkpoint in the directory that `recorded` lacks. */
    enum hf_run (*run_of)(const struct hf_job_history *history, const json_t *found);
    void *source;
    /* Why the sources may lack checkpoints of the job. */
    const char *not_checked;
    /* The checkpoint ID counter. */
    uint64_t next_id;
    /* The arguments of `holdfast repair` that select the HA metadata with that counter. */
    const char *repair_arguments;
    bool runs;
    /* The name of another cluster that may write to `directory` with the same job ID, or NULL. With
     * directory NULL: of a cluster with another job whose savepoints have the same prefix. It is
     * called only for a candidate that no source lists, or that was written again after its record.
     * Without this function, the job is defined by its directory and not by a cluster. */
    const char *(*other_cluster)(void *arg, const char *job, const char *directory,
                                 const json_t *candidate);
    void *arg;
};

struct hf_selection {
    /* The verdict of `chosen`. If nothing was chosen, HF_NOT_CHECKED or HF_NOT_RESTORABLE. */
    enum hf_restorability verdict;
    struct hf_error reason;
    /* The newest candidate that is not known to be unrestorable, with "why"; or NULL. */
    json_t *chosen;
    /* If the verdict is HF_NOT_CHECKED: the newest restorable candidate, or NULL. */
    json_t *fallback;
    /* The newer candidates, newest first, each with "verdict" and "reason". */
    json_t *skipped;
    /* The savepoints that were not considered, because their prefix does not identify the job. */
    json_t *unowned;
    /* Texts that the user must see before restoring. */
    json_t *warnings;
    /* Why a newer restorable candidate may exist. HF_OK: none does. */
    struct hf_error incomplete;
    /* `chosen` may be of another run, so the user must decide. `incomplete` has the choices. */
    bool is_undecided;
    /* Whether the _metadata of any candidate exists. */
    bool has_metadata;
};

void hf_select_checkpoint(struct hf_files_by_uri *places, const struct hf_job_history *history,
                          struct hf_selection *out);
void hf_selection_release(struct hf_selection *selection);
/* When a candidate was written, by the storage's clock where possible. 0: unknown. */
json_int_t hf_candidate_time(const json_t *candidate);
/* Whether the selection for a job's directory alone names this checkpoint, also as an alternative. */
bool hf_selection_names(struct hf_files_by_uri *places, const char *job, const char *directory,
                        uint64_t id);

/* Appends a candidate for each directory directly below `directory` that has a _metadata and whose
 * name begins with `prefix`. "written_ms" is the time of the _metadata. HF_NOT_FOUND: a local
 * directory does not exist, and nothing shows that the storage is mounted. HF_UNAVAILABLE also if there
 * are several checkpoints, and this user cannot see whether an undo has changed their times. */
HF_MUST_USE enum hf_status hf_checkpoints_in(struct hf_files_by_uri *places, const char *directory,
                                             const char *prefix, json_t *found,
                                             struct hf_error *err);
/* The same, but only sets `undated` if the times may have been changed. */
HF_MUST_USE enum hf_status hf_checkpoints_list(struct hf_files_by_uri *places,
                                               const char *directory, const char *prefix,
                                               json_t *found, struct hf_error *undated,
                                               struct hf_error *err);
/* Puts the checkpoints of one directory into the order of gc/newest.h. False: no memory. */
HF_MUST_USE bool hf_checkpoints_sort(const char *job, json_t *found);
/* Writes "DIR/JOB" if `path` is "DIR/JOB/chk-N". */
bool hf_job_directory_of(const char *path, const char *job, char out[HF_GC_FILES_PATH_MAX]);
/* Whether the first six digits of a job ID, which Flink puts into the names of savepoints, identify
 * the job. They are the same for most IDs that Flink does not draw at random. */
bool hf_savepoint_prefix_is_unique(const char *job);

#endif
