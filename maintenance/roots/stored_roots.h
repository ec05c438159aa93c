/* maintenance/roots/stored_roots.h: the storage as a source of roots. Every completed checkpoint on
 * it keeps the files that it references in other directories, whether or not an HA service lists its
 * job. Sweeps, surveys, purges and mirrors all use this collector. See
 * docs/decisions/0036-the-storage-is-evidence.md.
 *
 * Only references between directories take memory, so one instance can serve many sweeps. All calls
 * block, and an instance serves one thread. */
#ifndef HF_MAINTENANCE_ROOTS_STORED_ROOTS_H
#define HF_MAINTENANCE_ROOTS_STORED_ROOTS_H

#include "gc/sweep/checkpoints.h"
#include "maintenance/roots/references.h"

/* How long a job that the metadata store may lack is protected if the run has no retention of its own. */
enum { HF_STORED_LOST_JOB_MS = 7 * 24 * 60 * 60 * 1000 };

struct hf_stored_roots;

struct hf_stored_options {
    /* As in struct hf_references_options. */
    struct hf_files_by_uri *storages;
    struct hf_reference_cache *cache;
    bool (*go_on)(void *arg);
    void *arg;
    bool has_no_misplaced_files;
    /* With a scope, the references of its own checkpoints count too. It must outlive the instance. */
    const char *const *scope;
    size_t scope_count;
    /* The known checkpoint directories and the configured storage roots. */
    struct hf_registrations registrations;
    /* The instance serves the sweeps of several jobs. */
    bool is_shared;
    /* A running cluster does not explain an unlisted job's graph or checkpoint object that is younger. */
    uint64_t recent_ms;
    /* May be NULL. It takes over a `_metadata` that the storage fails to return for another reason than a
     * missing permission, which then neither fails a search nor makes files unknown. It is also called for a
     * corrupt HA file that no source explains. A time of 0 is unknown. */
    void (*on_unread)(void *arg, uint64_t modified_ms, const struct hf_error *why);
};

/* NULL: no memory. */
struct hf_stored_roots *hf_stored_roots_new(const struct hf_stored_options *options);
void hf_stored_roots_free(struct hf_stored_roots *stored); /* accepts NULL */
/* Drops all that was read. Earlier results of hf_stored_roots_find become invalid. */
void hf_stored_roots_forget(struct hf_stored_roots *stored);

/* Takes what the HA sources list. Their checkpoint directories are searched too, and their HA files
 * count as explained. Before the first call, no HA file is read. */
void hf_stored_roots_explain(struct hf_stored_roots *stored, const struct hf_roots *roots);
/* The daemon has recorded the end of this job, which explains the files of the plugin. Files that are newer than
 * `ended_ms` are of a later run with the same IDs on another service. 0: the time is unknown. */
void hf_stored_roots_explain_end(struct hf_stored_roots *stored, const char *cluster,
                                 const char *job, uint64_t ended_ms);
/* Names the directory of such a cluster in high-availability.storageDir. Its ends then explain no files elsewhere. */
void hf_stored_roots_locate(struct hf_stored_roots *stored, const char *directory);

/* ---------------------------------------------------------------------------- reading */

enum hf_stored_start {
    /* The directory of a job whose checkpoints the caller has read. */
    HF_STORED_JOB,
    /* The same, and only the jobs beside it are read. */
    HF_STORED_NEIGHBOURS,
    /* A directory that contains the directories of jobs, at any depth. */
    HF_STORED_JOBS,
    /* The same, but the caller reads everything in it. */
    HF_STORED_SURVEYED_JOBS,
};
/* Reads the checkpoints around `uri`, unless an earlier call has. It covers the widest prefix of a
 * remote storage that may be listed. On a file system it covers the directory above the checkpoint
 * directory, or the recorded root (recorded_sources.h) if that is wider. It also covers the known
 * directories on the same storage, and the configured roots.
 *
 * A failure in the checkpoint directory fails the call. One elsewhere makes shared files unknown,
 * unless the permission is missing and it is not a configured root. Earlier results of hf_stored_roots_find become invalid. */
HF_MUST_USE enum hf_status hf_stored_roots_search(struct hf_stored_roots *stored, const char *uri,
                                                  enum hf_stored_start start, struct hf_error *err);
/* Has the next search cover the directories that the notes in a checkpoint directory lead to
 * (borrower_notes.h). A search does this itself for the directory where it starts. */
void hf_stored_roots_take_notes(struct hf_stored_roots *stored, const char *directory_uri);
/* Has the next search cover the target of a symbolic link in the directory that the caller reads. */
void hf_stored_roots_take_link(struct hf_stored_roots *stored, const char *target);
/* Call before a search. HF_UNAVAILABLE: a note states that a daemon which was not read points to this checkpoint. */
HF_MUST_USE enum hf_status hf_stored_roots_check_daemons(struct hf_stored_roots *stored,
                                                         const char *checkpoint,
                                                         struct hf_error *err);
/* The next search lists everything again, and reads what is new. */
void hf_stored_roots_repeat(struct hf_stored_roots *stored);

/* A `_metadata` that the caller has opened, and reads for a purpose of its own. */
struct hf_stored_checkpoint {
    struct hf_gc_files *files;
    /* Any URI on `files`, and the path of the checkpoint's directory there. */
    const char *storage_uri;
    const char *folder;
    const struct hf_gc_checkpoint *checkpoint;
    const struct hf_metadata_source *source;
    /* Also receives each handle and directory. May be NULL. */
    const struct hf_metadata_visitor *next;
    /* False: it keeps no file yet, but a later search may not have to read it again. */
    bool is_root;
    /* No plan has seen it, so its references into its own job's directory count too. */
    bool is_late;
};
/* Fails as hf_metadata_read does. */
HF_MUST_USE enum hf_status hf_stored_roots_parse(struct hf_stored_roots *stored,
                                                 const struct hf_stored_checkpoint *one,
                                                 struct hf_error *err);
/* Records a `_metadata` that the caller has found corrupt, by its path. HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_stored_roots_note_corrupt(struct hf_stored_roots *stored,
                                                        const char *storage_uri, const char *path,
                                                        const char *cause);
/* Reads files of a high-availability.storageDir that the caller has listed. `uris` has a NUL after
 * each. With `are_required`, a missing permission also makes shared files unknown. */
HF_MUST_USE enum hf_status hf_stored_roots_read_ha(struct hf_stored_roots *stored,
                                                   struct hf_bytes uris, bool are_required,
                                                   struct hf_error *err);

/* Flink recovers a checkpoint from its HA file, even without `_metadata`. Reads the unexplained HA files that
 * point into this job's directory, unless their checkpoint is among `kept`. Their roots are HF_ROOT_HANDLE.
 * With a scope, a search does this itself. Earlier results of hf_stored_roots_find become invalid. */
void hf_stored_roots_read_retainers(struct hf_stored_roots *stored, const char *job,
                                    const struct hf_gc_checkpoints *kept);

/* Identifies a set of checkpoints, as the sum of this function over them. */
static inline uint64_t hf_stored_checkpoint_sum(uint64_t id)
{
    return (id + 1) * (id + 0x9e3779b97f4a7c15u);
}
/* Forgets everything if a search has seen other checkpoints than these in a job's directory. One of
 * them may have been claimed since. */
void hf_stored_roots_expect(struct hf_stored_roots *stored, const char *job_uri, uint64_t sum);

/* ---------------------------------------------------------------------------- results */

/* As hf_references_find_path. The checkpoints in the directory `except` do not count; it may be NULL.
 * The result is valid until the next reading. */
struct hf_need hf_stored_roots_find(struct hf_stored_roots *stored, const char *storage_uri,
                                    const char *path, const char *except);
/* The cluster whose unexplained HA files lead to the snapshot in the directory `path` under any name, such as that of
 * a bind mount. NULL: none. The result is valid until the next reading. */
const char *hf_stored_roots_user(struct hf_stored_roots *stored, const char *storage_uri,
                                 const char *path);
/* The ID of a cluster whose HA files reference this job, and that no source explains. NULL: none.
 * Without `counts_objects`, the plugin's checkpoint objects alone are no evidence. */
const char *hf_stored_roots_unexplained(const struct hf_stored_roots *stored, const char *job,
                                        bool counts_objects);
/* The time of the newest unexplained JAR from a gap (gc/store_gaps.h) whose job has no later checkpoint object beside it,
 * or 0. A checkpoint directory does not count, because jobs of several clusters can have the same ID. */
uint64_t hf_stored_roots_submitted_in_gap(const struct hf_stored_roots *stored);
/* Whether JARs, a job graph or a checkpoint object from a gap were found. */
bool hf_stored_roots_has_gap_files(const struct hf_stored_roots *stored);
/* The ID of such a cluster that may retain any checkpoint in the job directory above `path`: it has the submission record of
 * another store, but no checkpoint objects, which plugins up to 0.7.0 do not write. No source runs the job. NULL: none. */
const char *hf_stored_roots_holder(const struct hf_stored_roots *stored, const char *path);
/* Whether the file is a JAR or a checkpoint object of such a cluster's job. */
bool hf_stored_roots_holds_ha_file(const struct hf_stored_roots *stored, const char *path);
/* As hf_stored_roots_holder, for a job that a source runs. It counts only against a user's deletion of a checkpoint. */
const char *hf_stored_roots_rival(const struct hf_stored_roots *stored, const char *path);
/* The ID of such a cluster whose HA files point to this checkpoint's directory, or else of its holder. NULL: none. */
const char *hf_stored_roots_pointer(const struct hf_stored_roots *stored, const char *checkpoint);
/* Searches around the job's directory, even if another job's directory may not be read. HF_CONFLICT: such
 * a cluster may start a job from this checkpoint. HF_UNAVAILABLE: files that may show that were not read,
 * either because the storage failed or although a note or a configured root leads to them. */
HF_MUST_USE enum hf_status hf_stored_roots_check_borrowers(struct hf_stored_roots *stored,
                                                           const char *job_uri, const char *job,
                                                           const char *checkpoint,
                                                           struct hf_error *err);
/* {URI: cluster ID} of all directories that such HA files point to. It is borrowed. */
json_t *hf_stored_roots_pointers(const struct hf_stored_roots *stored);
/* Why files that may show any starting job were not read, or NULL. A corrupt file is no failure. */
const char *hf_stored_roots_failure(const struct hf_stored_roots *stored);
/* Why a directory to which a note of `lender` leads was not read, or NULL. */
const char *hf_stored_roots_unreached(const struct hf_stored_roots *stored, const char *lender);
/* {path: cluster ID} of the checkpoints that such clusters retain. If an HA file was not read, it also has
 * the restore paths of their job graphs. It is borrowed. */
json_t *hf_stored_roots_retained(const struct hf_stored_roots *stored);
/* Whether the job graph of such a cluster has a restore path in this job's directory that is not among
 * the `kept` checkpoints. */
bool hf_stored_roots_has_lost_restore_path(const struct hf_stored_roots *stored, const char *job,
                                           const char *job_uri,
                                           const struct hf_gc_checkpoints *kept);
/* Why a directory that a note for this job or savepoint (hf_lender_id) leads to was not read. NULL: all were. */
const char *hf_stored_roots_unfollowed(const struct hf_stored_roots *stored, const char *job);
/* The loans (borrower_notes.h) of all checkpoints that were read since hf_stored_roots_explain. The
 * caller may change the set. */
json_t *hf_stored_roots_loans(const struct hf_stored_roots *stored);
/* Why a configured root or an unexplained HA file was not read, so that any job may be in use. NULL:
 * all were read. */
const char *hf_stored_roots_unread(const struct hf_stored_roots *stored);
/* Why a checkpoint of another job in the same checkpoint directory cannot be parsed. NULL: all can. */
const char *hf_stored_roots_corrupt_neighbour(const struct hf_stored_roots *stored,
                                              const char *job_uri);

/* {path: cluster ID} of the restore paths of unexplained jobs that have a job graph, but no checkpoint yet. The
 * caller owns it. NULL: no memory. */
json_t *hf_stored_roots_awaited(const struct hf_stored_roots *stored);
/* Visits the periods of the last HF_STORED_LOST_JOB_MS in which a job with an unknown restore path may have been
 * submitted: each gap, and the moment of each unexplained job that has only JARs. A job whose HA files have
 * an unknown restore path counts at any age, and so does one of listed_starts.h. */
void hf_stored_roots_each_submission(const struct hf_stored_roots *stored,
                                     void (*visit)(void *arg, struct hf_store_gap period),
                                     void *arg);
/* The latest of those jobs. Any earlier snapshot may be its restore path. */
struct hf_stored_waiting {
    uint64_t submitted_ms; /* 0: there is none */
    char text[HF_ERROR_TEXT_MAX];
    /* Set by hf_stored_roots_unknown_start. --unclaimed does not override it. */
    bool is_of_workload;
    /* The same for the jobs whose JARs are too old to keep snapshots. */
    uint64_t lapsed_ms;
    char lapsed[HF_ERROR_TEXT_MAX];
};
/* For the deletion of a snapshot that was written at `written_ms`: if it precedes such old JARs, appends their job to
 * `not_checked`. */
void hf_stored_note_lapse(const struct hf_stored_waiting *waiting, uint64_t written_ms,
                          char not_checked[HF_ERROR_TEXT_MAX]);
/* Considers the listed jobs, and the other submissions up to `until_ms`. */
struct hf_stored_waiting hf_stored_roots_waiting(const struct hf_stored_roots *stored,
                                                 uint64_t until_ms);
/* Whether a workload with an unknown restore path may start from a snapshot in the directory `uri`, of any age. If so,
 * it replaces *out. The rotation of a mirror does not ask, because a standby deployment would keep every restore point. */
bool hf_stored_roots_unknown_start(const struct hf_stored_roots *stored, const char *uri,
                                   struct hf_stored_waiting *out);
/* See hf_listed_starts_other_workloads. */
void hf_stored_roots_other_workloads(const struct hf_stored_roots *stored, char *out, size_t size);
/* A checkpoint in the trash keeps no shared file, but a listed job may need it after an undo. Returns such a job for the files of
 * the job's directory with this name: one with a renamed restore path, or one that starts from a missing checkpoint there. */
struct hf_stored_waiting hf_stored_roots_awaiting_undo(const struct hf_stored_roots *stored,
                                                       const char *directory_name);
/* After a restore of the daemon's store, or with JARs from a gap, a job that the store lacks may use anything from
 * before the daemon's start. Returns until when something that was written at this time is kept for it, or 0. */
uint64_t hf_stored_roots_kept_until(const struct hf_stored_roots *stored, uint64_t written_ms);
/* For the explicit deletion of a snapshot that was written at `written_ms`. HF_CONFLICT: `kept_until_ms` is not 0, or
 * the waiting job may start from the snapshot. */
HF_MUST_USE enum hf_status hf_stored_check_snapshot(uint64_t written_ms, uint64_t kept_until_ms,
                                                    const struct hf_stored_waiting *waiting,
                                                    struct hf_error *err);
/* The same for a snapshot in the directory `uri`, with the results of the functions above. */
HF_MUST_USE enum hf_status hf_stored_roots_check_snapshot(const struct hf_stored_roots *stored,
                                                          const char *uri, uint64_t written_ms,
                                                          bool is_unclaimed, struct hf_error *err);
/* The ID of a store that was not read and has a submission record in that cluster. NULL: none. */
const char *hf_stored_roots_other_store(const struct hf_stored_roots *stored, const char *cluster);
/* The --ha-folder that has the record. For a high-availability.storageDir, it is the placeholder "DIR". */
const char *hf_stored_roots_record_directory(const struct hf_stored_roots *stored,
                                             const char *cluster);
bool hf_stored_roots_has_other_stores(const struct hf_stored_roots *stored);
/* Writes how to remove the unexplained HA files of a cluster, and returns `out`. */
const char *hf_stored_roots_advice(const struct hf_stored_roots *stored, const char *cluster,
                                   char out[HF_ERROR_TEXT_MAX]);

/* The URI of a path on the storage of `storage_uri`, as hf_location_spell writes it. */
bool hf_stored_uri(const char *storage_uri, const char *path, char out[HF_GC_FILES_PATH_MAX]);

struct hf_stored_extent {
    /* The URI of the widest directory that was searched; "": there was no search. */
    char root[HF_ERROR_TEXT_MAX];
    /* Known directories and configured roots outside it. */
    uint64_t further;
    uint64_t checkpoints;
    /* The first thing that was left out; "": nothing. */
    char left_out[HF_ERROR_TEXT_MAX];
    /* Not HF_OK: the storage shows that YARN is in use, and the run lacks it. That also counts as unread. */
    struct hf_error yarn;
};
const struct hf_stored_extent *hf_stored_roots_extent(const struct hf_stored_roots *stored);

#endif
