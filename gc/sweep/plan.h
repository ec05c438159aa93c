/* gc/sweep/plan.h: decides which files of one job may be deleted, and why. Pure: the caller
 * reports what the storage holds and what the checkpoints name, and the time comes with
 * the settings.
 *
 * Use: make a plan; mark every checkpoint that may still be restored, and those that
 * are to be deleted; then ask about each file. Rules, in this order:
 *
 * - If one `_metadata` could not be read completely, no file of the job is deleted: it
 *   may name any of them.
 * - A file that a kept checkpoint names is kept. Only the place of a name in
 *   `_metadata` makes it a file: inline state has names that look like paths and are
 *   none. A misplaced file (gc/formats/misplaced_files.h) is kept in every chk-N.
 * - A complete checkpoint (one with `_metadata`) is deleted only if its discard is
 *   recorded or a person asks for it. Its own files then go at once.
 * - chk-N without `_metadata` is garbage once a newer checkpoint is complete, since
 *   Flink then gives up N. Until then, N may be under way.
 * - Any other file is deleted if it is too old for a checkpoint under way to name it:
 *   written at least the minimum age before the newest complete checkpoint was begun,
 *   or before now if that moment is not known. Files that TaskManagers own need a
 *   greater age, because they may be named by a checkpoint long after they were
 *   written.
 * - A file with a name that Flink does not give is unknown, and stays.
 *
 * Files are identified by job id and path below the job's folder, whatever stands
 * before that. The same bucket has several spellings (s3, s3a, a mount, another name of
 * the name service), and mistaking two files for one can only keep a file too many. */
#ifndef HF_GC_SWEEP_PLAN_H
#define HF_GC_SWEEP_PLAN_H

#include "gc/formats/metadata.h"
#include "gc/paths.h"
#include "gc/sweep/refs.h"

enum {
    /* File names that one plan can hold, at 16 bytes each in a table that is at most 7/8
     * full. */
    HF_GC_REFS_MAX = 64 * 1024 * 1024,
};

/* Whether the job may still write. UNKNOWN is treated as running, with the minimum age
 * counted from now. ENDED has to be certain: files may then go even if there is no
 * complete checkpoint to compare their age with. */
enum hf_gc_state {
    HF_GC_UNKNOWN,
    HF_GC_RUNNING,
    HF_GC_ENDED,
};

struct hf_gc_settings {
    /* The job id: 32 lower-case hex digits, which are also the name of its folder. */
    char job[33];
    enum hf_gc_state state;
    /* By the clock of the storage, since it is compared with the times of files. Taken before
     * the first checkpoint is read. Files that were written after that then look young, and
     * the plan stays right however long it takes to carry it out. */
    uint64_t now_ms;
    /* When the newest complete checkpoint was triggered. It ended all older checkpoints, so
     * a file from before it that it does not name is garbage. 0: not known. */
    uint64_t begun_ms;
    /* All tasks were started after this moment, so no TaskManager has an older merged file
     * open. 0: not known. */
    uint64_t restarted_ms;
    /* Longer than any checkpoint takes, with its timeout and the difference of the clocks
     * included. Too small a value deletes files of a checkpoint under way. */
    uint64_t min_age_ms;
    /* The same for files that TaskManagers write beside checkpoints (taskowned/, dstl/),
     * which are named only later. Callers take seven times min_age_ms. */
    uint64_t task_owned_age_ms;
    /* Limit for the files that checkpoints name; 0: HF_GC_REFS_MAX. Beyond it the reading of
     * a checkpoint ends with HF_TOO_LARGE, and the plan deletes nothing. */
    size_t refs_max;
};

/* UNCERTAIN keeps the file too; it tells people that something was not known. */
enum hf_gc_verdict { HF_GC_KEEP, HF_GC_DELETE, HF_GC_UNCERTAIN };

/* clang-format off: a table is read by its columns. */
/* Why a file stays or goes, and for people in words. The HA_… reasons are those of
 * gc/sweep/storage_dir.h. Names are stored in plans and audits, so they do not change. */
#define HF_GC_REASONS(X)                                                                           \
    X(NAMED, KEEP, "referenced by a retained checkpoint")                                          \
    X(METADATA, KEEP, "belongs to a retained checkpoint")                                          \
    X(PENDING, KEEP, "its checkpoint may be in progress: no newer one has completed")              \
    X(YOUNG, KEEP, "too young: a checkpoint in progress may reference it")                         \
    X(RELEASED_YOUNG, KEEP, "too young: discarded, but a checkpoint in progress may reference it") \
    X(FOLDER_IN_USE, KEEP, "in a file-merging directory that a retained checkpoint uses")          \
    X(FOLDER, KEEP, "a directory of the job")                                                      \
    X(UNREADABLE, UNCERTAIN, "an unreadable checkpoint may reference it")                          \
    X(FOREIGN, UNCERTAIN, "not a file that Flink writes")                                          \
    X(HA_NAMED, KEEP, "referenced by HA metadata")                                                 \
    X(HA_JOB, KEEP, "belongs to a job in the HA metadata")                                         \
    X(HA_RESULT, KEEP, "a job result: without it the job would run again")                         \
    X(HA_WAITING, KEEP, "the only record that its job has ended during an outage")                 \
    X(HA_YOUNG, KEEP, "too young: HA metadata may be about to reference it")                       \
    X(HA_NOT_READ, UNCERTAIN, "the HA metadata was not read")                                      \
    X(HA_UNREADABLE, UNCERTAIN, "its cluster's HA metadata could not be read or parsed")           \
    X(HA_PARTIAL, UNCERTAIN, "its cluster may be in a namespace or znode that was not read")       \
    X(HA_UNPROVEN, UNCERTAIN, "the HA metadata that was read references nothing in its directory") \
    X(HA_IMPORTED, UNCERTAIN, "an import may have moved its cluster to another HA service")        \
    X(HA_OTHER_JOB, UNCERTAIN, "its directory has a job of an HA service that was not read")       \
    X(HA_LACKING, UNCERTAIN, "the store that is out of use may have had later state of its job")   \
    X(HA_NO_OBJECTS, UNCERTAIN, "no daemon that lists checkpoint objects was read")                \
    X(HA_NO_JOB, UNCERTAIN, "belongs to no job, but its cluster may be running")                   \
    X(HA_LEFT, DELETE, "not referenced by HA metadata")                                            \
    X(HA_ENDED, DELETE, "its cluster has ended, and no HA metadata references it")                 \
    X(HA_ENDED_STORE, DELETE, "the submission record of a metadata store that is out of use")      \
    X(HA_SUPERSEDED, DELETE, "a job result of an earlier deployment")                              \
    X(NO_TIME, UNCERTAIN, "its age is unknown")                                                    \
    X(NO_CHECKPOINT, UNCERTAIN,                                                                    \
      "no completed checkpoint to compare with, and the job may be running")                       \
    X(MAYBE_CLAIMED, UNCERTAIN, "one of its checkpoints is gone, so a job may have claimed it")    \
    X(HA_UNEXPLAINED, UNCERTAIN, "a job with this ID may run on an HA service that was not named") \
    X(DISCARDED, DELETE, "its checkpoint is discarded")                                            \
    X(RELEASED, DELETE, "shared, but referenced only by discarded checkpoints")                    \
    X(ABORTED, DELETE, "belongs to a checkpoint that never completed")                             \
    X(UNNAMED, DELETE, "not referenced by any checkpoint")                                         \
    X(EMPTY, DELETE, "an empty directory")                                                         \
    X(EXPIRED, DELETE, "older than the retention period")                                          \
    X(HA_GAP, UNCERTAIN,                                                                           \
      "the daemon's store may lack its job; needs --ended-cluster, or --sole after 30 days")       \
    X(HA_LATER, UNCERTAIN, "written after its cluster stopped, perhaps on another HA service")     \
    X(HA_NO_FALLBACK, UNCERTAIN,                                                                   \
      "a directory where another daemon may have recorded its job was not read")
/* clang-format on */

enum hf_gc_reason {
#define HF_GC_REASON_ENUM(name, verdict, text) HF_GC_##name,
    HF_GC_REASONS(HF_GC_REASON_ENUM) HF_GC_REASON_COUNT
#undef HF_GC_REASON_ENUM
};
/* The columns of the table above for one reason, which must be below HF_GC_REASON_COUNT. The
 * name is for programs and files, the text for people. */
const char *hf_gc_reason_name(enum hf_gc_reason reason); /* "NAMED" */
const char *hf_gc_reason_text(enum hf_gc_reason reason);
enum hf_gc_verdict hf_gc_reason_verdict(enum hf_gc_reason reason);

/* A file, or an empty folder, as a listing shows it. */
struct hf_gc_file {
    /* Below the job's folder: "chk-7/_metadata", "shared/<uuid>", "dstl/<uuid>". */
    struct hf_bytes path;
    /* By the storage's clock; 0: not known, so a file that may go only at a certain age
     * stays. */
    uint64_t modified_ms;
    /* An empty folder, which a listing shows because it has no entries. */
    bool folder;
};

/* What the checkpoints name, as sets of hashes. No file is touched through it: the caller
 * deletes what hf_gc_plan_judge lets go. Used by one thread at a time. */
struct hf_gc_plan;
/* gc/sweep/checkpoints.h */
struct hf_gc_checkpoint;
struct hf_gc_checkpoints;
struct hf_gc_found;

/* An empty plan. The settings are copied; the job id must be valid. NULL: no memory. */
struct hf_gc_plan *hf_gc_plan_new(const struct hf_gc_settings *settings);
void hf_gc_plan_free(struct hf_gc_plan *plan); /* NULL is fine */

/* Begins to mark a complete checkpoint. folder: that of its `_metadata`, as a URI or a
 * path; copied. discarded: its discard is recorded, so its files may go.
 *
 * Read the `_metadata` with *out_visitor, then call hf_gc_plan_mark_end with the status
 * of that; one checkpoint at a time, and all of them before the first file is judged.
 * HF_INVALID: the folder is too long or has ".." in it; what its checkpoint names is not
 * known then, and this plan deletes nothing at all. HF_TOO_LARGE, HF_NO_MEMORY.
 * After a failure there is no mark to end. */
HF_MUST_USE enum hf_status hf_gc_plan_mark(struct hf_gc_plan *plan, const char *folder,
                                           bool discarded, struct hf_metadata_visitor *out_visitor);
/* Ends a mark. status: what hf_metadata_read answered. If it is not HF_OK, this plan
 * deletes nothing at all. */
void hf_gc_plan_mark_end(struct hf_gc_plan *plan, enum hf_status status);

/* Notes when a kept checkpoint in the job's directory was written. A checkpoint younger than the
 * minimum age shows that a job with this ID may be running, even if no source shows that job. */
HF_MUST_USE enum hf_status hf_gc_plan_written(struct hf_gc_plan *plan,
                                              const struct hf_gc_checkpoint *checkpoint);
/* Those checkpoints. Before they are ordered, the caller corrects the times that an undo has changed. */
struct hf_gc_checkpoints *hf_gc_plan_checkpoints(struct hf_gc_plan *plan);
/* Call after the marks, with the ID of the newest of those checkpoints, because an earlier run may have
 * left a higher ID. 0: gc/newest.h decides. HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_gc_plan_order(struct hf_gc_plan *plan, uint64_t newest);
/* Whether this checkpoint of the job was marked as kept. */
bool hf_gc_plan_keeps(const struct hf_gc_plan *plan, uint64_t id);
/* Marks a checkpoint whose discard is recorded and whose `_metadata` is gone already:
 * the rest of its folder may go. Call after the marks; a checkpoint that was marked as
 * kept stays kept. */
HF_MUST_USE enum hf_status hf_gc_plan_discarded(struct hf_gc_plan *plan, uint64_t id);

/* From the next mark on, notes there the files that only a discarded checkpoint owns; NULL ends
 * that. */
void hf_gc_plan_found(struct hf_gc_plan *plan, struct hf_gc_found *found);
/* Whether discarded checkpoints name shared files that no kept one does. These go by their
 * age, which only a listing tells. */
bool hf_gc_plan_releases(const struct hf_gc_plan *plan);

/* Names that the plan holds, at some 32 bytes each. */
size_t hf_gc_plan_size(const struct hf_gc_plan *plan);
/* The job's id, valid as long as the plan. */
const char *hf_gc_plan_job(const struct hf_gc_plan *plan);

/* Whether a file may go, and why. Call after the marks. The answer depends only on the
 * plan and the file, so files may come in any order. */
enum hf_gc_reason hf_gc_plan_judge(const struct hf_gc_plan *plan, const struct hf_gc_file *file);

/* What was marked, for reports. */
struct hf_gc_marks {
    /* Complete checkpoints in this job's folder that are kept, and those that are to go. */
    uint64_t kept;
    uint64_t discarded;
    /* Checkpoints and savepoints outside of the job's folder that were read as well. */
    uint64_t elsewhere;
    /* Marks of any kind that ended with a failure. One is enough to keep everything. */
    uint64_t unreadable;
    /* Id of the newest kept checkpoint in the job's folder; without one, of the highest discarded. */
    uint64_t newest;
    /* Different files of this job that kept checkpoints name. */
    uint64_t names;
    /* References of kept checkpoints to files that may be in another checkpoint's folder. */
    uint64_t misplaced;
};
struct hf_gc_marks hf_gc_plan_marks(const struct hf_gc_plan *plan);

#endif
