/* maintenance/verify/verifier.h: the one answer to "can this job be restored?". See
 * docs/concepts/restorability.md.
 *
 * The verifier reads what Flink reads to start a job, resolves paths as Flink will, and checks that
 * each state file exists with its recorded size. Of their content, it detects only certain
 * zeros (gc/formats/blank_files.h). All calls block, and one verifier serves one thread. */
#ifndef HF_MAINTENANCE_VERIFY_VERIFIER_H
#define HF_MAINTENANCE_VERIFY_VERIFIER_H

#include "maintenance/storage/files_by_uri.h"
#include "maintenance/verify/newer_state.h"

#include <jansson.h>

/* Verifications that one command overlaps (maintenance/storage/concurrent.h). */
enum { HF_VERIFY_CONCURRENT_MAX = 16 };

enum {
    /* Entries of `problems`. `problem_count` counts all. */
    HF_VERIFY_PROBLEMS_MAX = 1000,
    /* Discards and retained checkpoints in which misplaced files are sought, oldest first. */
    HF_VERIFY_SNAPSHOTS_MAX = 64,
    /* Entries of `outside`. */
    HF_VERIFY_OUTSIDE_MAX = 8,
    /* Files that are checked together, and files that a verifier remembers. */
    HF_VERIFY_FILES_MAX = 250 * 1000,
    /* User JARs and artifacts of one job, and entries of a blob cache. */
    HF_VERIFY_BLOBS_MAX = 10 * 1000,
    /* Checks of a job that keeps replacing its checkpoint. */
    HF_VERIFY_ATTEMPTS_MAX = 4,
};

/* The reason of a job whose checkpoint the daemon has refused. The checkpoint's URI follows. */
#define HF_VERIFY_REFUSED \
    "the daemon refuses the job's checkpoints, because no `folder` rule allows "

/* Why a job on Flink's own HA is blocked. Takes the other job's ID and its fault. */
#define HF_VERIFY_BLOCKED                                                                      \
    "the next JobManager would recover no job, because it fails on job %s: %s. See `holdfast " \
    "repair`"

/* How the problem of a file that does not exist begins. */
#define HF_VERIFY_MISSING "is missing"

enum hf_restorability { HF_RESTORABLE, HF_NOT_RESTORABLE, HF_NOT_CHECKED };
/* "restorable", "not restorable", "not checked": the words of tables and JSON. */
const char *hf_restorability_name(enum hf_restorability verdict);

/* The part of a job that the reason is about. An older checkpoint can replace only
 * HF_VERIFY_CHECKPOINT. */
enum hf_verify_part {
    HF_VERIFY_CHECKPOINT,
    HF_VERIFY_GRAPH,
    HF_VERIFY_BLOB,
    HF_VERIFY_OLDER_HANDLE
};

/* Every hf_verify_ function initializes it. Release it afterwards. */
struct hf_verification {
    enum hf_restorability verdict;
    /* The first problem that decides the verdict. Its status is HF_OK, HF_CORRUPT (not restorable)
     * or HF_UNAVAILABLE (not checked), so hf_status_exit gives 0, 10 or 8. */
    struct hf_error reason;
    enum hf_verify_part part;
    /* That problem is a result that waits on the storage, or a failed search for one. */
    bool is_about_end;
    /* [{path, problem, verdict}] */
    json_t *problems;
    uint64_t problem_count;
    /* [text]: remedies, and findings that do not change the verdict. */
    json_t *notes;
    /* [{directory, files}]: state files outside the checkpoint's job directory. */
    json_t *outside;
    /* Of the checkpoint; 0 if there is none or it cannot be read. */
    uint64_t checkpoint_id, references, bytes, inline_bytes;
    /* checkpoint_id is known. A savepoint of the State Processor API has the ID 0. */
    bool has_checkpoint_id;
    /* "checkpoint", "savepoint", or "-" if it is not recorded. */
    const char *type;
    /* `_metadata` records a savepoint of `flink stop`. */
    bool stops_job;
    /* The checkpoint's directory; "" if there is none. */
    char directory[HF_GC_FILES_PATH_MAX];
    /* From the completedCheckpoint file, or else the time of `_metadata`. 0: not known. */
    uint64_t completed_ms;
    bool is_metadata_read;
    /* It has changelog state, which Flink refuses to restore in NO_CLAIM mode. */
    bool has_changelog;
    /* A state file is in an archive storage class, so the checkpoint can become restorable again. */
    bool is_archived;
    /* The directory does not exist here. */
    bool is_absent;
    /* Private: identifies the file of the reason. */
    uint64_t culprit;
};
void hf_verification_release(struct hf_verification *v);
/* Sets "verdict" and "reason" in a JSON object. The reason is "" if the verdict is restorable. */
void hf_verification_to_json(const struct hf_verification *v, json_t *object);

/* Appends {id: job, verdict, reason} to a JSON array. */
void hf_verification_append(const struct hf_verification *v, const char *job, json_t *jobs);

/* A verifier remembers the state files that it has found, so use a new one for each command or
 * round of checks. `places` is borrowed. NULL: out of memory; a NULL verifier is accepted
 * everywhere, and its verdict is "not checked". */
struct hf_verifier *hf_verifier_new(struct hf_files_by_uri *places);
void hf_verifier_free(struct hf_verifier *verifier);
struct hf_files_by_uri *hf_verifier_places(const struct hf_verifier *verifier);

/* States that a job's directory, whose last segment is the job ID, is the one that Flink reaches by
 * another path. HF_INVALID: the last segment is not a job ID. */
HF_MUST_USE enum hf_status hf_verifier_set_mount(struct hf_verifier *verifier,
                                                 const char *job_directory, struct hf_error *err);
/* A blob is read completely to verify its hash. To read it again only after its size or time has
 * changed, give successive verifiers the same JSON object, which is empty at first. */
void hf_verifier_set_blob_cache(struct hf_verifier *verifier, json_t *cache);

/* Whether `flink run -s URI` can read the state. uri: the directory of a checkpoint or savepoint,
 * or its `_metadata`. */
void hf_verify_checkpoint(struct hf_verifier *verifier, const char *uri,
                          struct hf_verification *out);
/* The same as if `metadata`, which must be readable, were the `_metadata` in that directory. */
void hf_verify_metadata_bytes(struct hf_verifier *verifier, const char *uri,
                              struct hf_bytes metadata, struct hf_verification *out);
/* The same for an outline, and only for the handles that `is_wanted` accepts. `written_ms` is the
 * time of its `_metadata` on the storage, or 0. */
struct hf_metadata_handle;
struct hf_outline;
void hf_verify_outline(struct hf_verifier *verifier, const char *uri, uint64_t written_ms,
                       const struct hf_outline *outline,
                       bool (*is_wanted)(const void *arg, const struct hf_metadata_handle *handle),
                       const void *arg, struct hf_verification *out);
/* Reads only `_metadata`, for its numbers. The verdict is "not restorable" if that file is missing
 * or corrupt, and otherwise "not checked". Returns whether the file was read. */
bool hf_verify_metadata(struct hf_verifier *verifier, const char *uri, struct hf_verification *out);

/* Whether another file that Flink needs exists with at least this size. */
void hf_verify_file(struct hf_verifier *verifier, const char *uri, uint64_t size,
                    struct hf_verification *out);

/* What a JobManager reads to recover one job. Absent parts are NULL, empty or 0, and are not
 * checked: with only a checkpoint, the verdict is that of one retained checkpoint. */
struct hf_job_recovery {
    const char *job;
    struct hf_bytes graph; /* the serialized job graph, if Holdfast stores it */
    const char *graph_uri; /* or its file, with stock Flink's HA */
    const char *blob_dir;  /* hf_ha_blob_directory */
    /* `job` and the graph are those of an application (Flink 2.3). */
    bool is_application;
    /* The newest checkpoint. Stock Flink recovers from its completedCheckpoint file, `handle_uri`.
     * The plugin recovers from `object`, or else from the _metadata in `checkpoint`, the external
     * pointer. With only an ID, the state is in the HA store. Without any of them, the job starts
     * from the graph's restore path, if it has one. */
    uint64_t checkpoint_id;
    bool is_checkpoint_zero; /* otherwise the ID 0 means that none is given */
    const char *handle_uri;
    const char *object;
    const char *checkpoint;
    /* See hf_verify_state_id. A _metadata without this text is of another job or run. */
    const char *state_id;
    /* Without `checkpoint`: the HA store has no copy of the _metadata either. */
    bool lacks_metadata;
    /* [uri]: the pointers of the job's discards and retained checkpoints, where the plugin looks for
     * the files that a _metadata misplaces. NULL: _metadata is taken as it is, as by Flink. */
    json_t *snapshots;
    /* [uri]: the other retained completedCheckpoint files. Stock Flink fails if one is unreadable. */
    json_t *older_handles;
    /* What the HA store already shows: HF_CORRUPT if the job cannot be recovered, such as with a
     * quarantined graph, or another status if part of the HA metadata is unknown. */
    struct hf_error obstacle;
    /* Becomes one note for each sentence that begins with "To". */
    const char *note;
    /* See hf_newer_state_request. */
    const char *objects_dir;
    struct hf_newer_state_search newer;
    /* Why that search may be needed, but could not be requested. */
    const char *newer_state_failure;
    /* Owns the members above, if a function has filled the struct. */
    json_t *memory;
};
/* Releases `older_handles`, `snapshots` and `memory`. */
void hf_job_recovery_release(struct hf_job_recovery *job);
/* Copies bytes into job->memory, and appends a NUL. NULL: out of memory, which sets the obstacle. */
const char *hf_job_recovery_keep(struct hf_job_recovery *job, struct hf_bytes bytes);

/* Sets the checkpoint to an entry of the daemon, and `snapshots` to those in `lists`, which has the
 * API's "checkpoints" and "discards". The texts are copied. */
void hf_job_recovery_set_entry(struct hf_job_recovery *job, const json_t *entry,
                               const json_t *lists);
/* The state ID in an entry's properties, which is borrowed, or "" if `_metadata` need not contain it.
 * The snapshot that a job was started from has no completion time, and Flink may have given its
 * handles new IDs. */
const char *hf_verify_state_id(const json_t *properties, uint64_t completed_ms);
/* Appends to `snapshots`. A pointer that is not a path is skipped. */
void hf_job_recovery_add_snapshot(struct hf_job_recovery *job, struct hf_bytes pointer);

/* For a job on Flink's own HA: omits the state files, so that a fault is one that stops the JobManager.
 * Replaces `older_handles` with a new list. */
void hf_job_recovery_omit_state(struct hf_job_recovery *job);

/* Sets the obstacle of a job whose graph is quarantined for this reason. */
void hf_job_recovery_quarantine(struct hf_job_recovery *job, const char *reason);

/* A running job deletes the files of a subsumed checkpoint. If the job may run, use
 * hf_verify_live_job, or check afterwards that the checkpoint is still retained. */
void hf_verify_job(struct hf_verifier *verifier, const struct hf_job_recovery *job,
                   struct hf_verification *out);

/* Only the part of hf_verify_job that compares the HA metadata with the storage (newer_state.h), including
 * a recorded refusal. It reads no state file. */
void hf_verify_newer_state(struct hf_verifier *verifier, const struct hf_job_recovery *job,
                           struct hf_verification *out);

/* Reads the job's current HA metadata into a zeroed struct. */
typedef enum hf_status (*hf_job_loader)(void *arg, struct hf_job_recovery *job,
                                        struct hf_error *err);
/* As hf_verify_job, but "not restorable" is confirmed: either `reload` shows the same checkpoints
 * after the check, or the next checkpoint needs the same faulty file. */
void hf_verify_live_job(struct hf_verifier *verifier, const struct hf_job_recovery *job,
                        hf_job_loader reload, void *arg, struct hf_verification *out);

#endif
