/* maintenance/usage/survey.h: finds Flink's directories at any depth below a URI, and classifies
 * every file in them. `holdfast usage`, `gc plan|run --folder` and the daemon share it.
 *
 * The survey has no rules of its own. A job's files are judged by gc/sweep/plan.h and reviewed
 * against the roots by maintenance/sweep/target_roots.h, as in a sweep of that job. In addition,
 * each checkpoint and savepoint on the storage keeps what it references in any other directory
 * (maintenance/sweep/storage_review.h).
 *
 * It writes nothing. All calls block, and a survey serves one thread at a time. */
#ifndef HF_MAINTENANCE_USAGE_SURVEY_H
#define HF_MAINTENANCE_USAGE_SURVEY_H

#include "gc/sweep/plan.h"
#include "maintenance/roots/stored_roots.h"

enum {
    HF_SURVEY_DIRECTORIES_MAX = 1000 * 1000,
    /* Memory for the listing. One of Flink's files takes about 30 bytes. */
    HF_SURVEY_LISTING_MAX = 1024 * 1024 * 1024,
};

enum hf_survey_kind {
    HF_SURVEY_JOB,
    /* Named after a job, with nothing but dstl/. */
    HF_SURVEY_CHANGELOG,
    /* Checkpoints without a job directory (create-subdir: false). They are never swept. */
    HF_SURVEY_CHECKPOINTS,
    HF_SURVEY_SAVEPOINT,
    /* One cluster's directory in high-availability.storageDir. */
    HF_SURVEY_HA,
    /* A directory of job or application results. */
    HF_SURVEY_RESULTS,
    /* `.holdfast`, with the trash. */
    HF_SURVEY_TRASH,
    /* Holdfast's metadata store. */
    HF_SURVEY_STORE,
    /* One job's restore points in a mirror, which only the mirror cleans up. */
    HF_SURVEY_MIRROR,
    /* The remaining files below one entry of the URI's directory. */
    HF_SURVEY_OTHER,
};
const char *hf_survey_kind_name(enum hf_survey_kind kind); /* "job" */

enum hf_survey_state {
    /* No source was read; or a source lists the ID for another directory; or no source lists the
     * job, but it has written within the minimum age. */
    HF_SURVEY_UNKNOWN,
    HF_SURVEY_RUNNING,
    /* A source could restore the job, which does not run. */
    HF_SURVEY_SUSPENDED,
    /* None of the sources lists the job. */
    HF_SURVEY_ENDED,
};
const char *hf_survey_state_name(enum hf_survey_state state); /* "running" */

/* Why a job that a source lists will not resume. Of several jobs in one directory, the lowest counts. */
enum hf_survey_end {
    HF_SURVEY_MAY_RESUME,
    /* It has a job result, and Flink has not finished its cleanup. */
    HF_SURVEY_ENDING,
    /* Its HA metadata is in the daemon's trash. */
    HF_SURVEY_DELETED,
    /* It has ended, and only the daemon's observed history lists it. */
    HF_SURVEY_OBSERVED,
};

/* Why a job that no source lists has not expired. Several can apply. */
enum hf_survey_hold {
    HF_SURVEY_NO_RETENTION = 1,
    HF_SURVEY_WITHIN_RETENTION = 2,
    HF_SURVEY_AMONG_NEWEST = 4,
    /* Its state is UNKNOWN only because it has written within the minimum age. */
    HF_SURVEY_WITHIN_MIN_AGE = 8,
    HF_SURVEY_HOLDS_END = 16,
};

/* Each file is in exactly one class. */
enum hf_survey_class {
    HF_SURVEY_NEEDED,      /* the verdict HF_GC_KEEP */
    HF_SURVEY_RECLAIMABLE, /* HF_GC_DELETE */
    HF_SURVEY_UNCERTAIN,   /* HF_GC_UNCERTAIN */
    HF_SURVEY_IN_SAVEPOINTS,
    HF_SURVEY_IN_TRASH,
    HF_SURVEY_NOT_FLINKS,
    HF_SURVEY_CLASS_COUNT,
};
const char *hf_survey_class_name(enum hf_survey_class class); /* "needed" */

/* Directories are not counted as files. */
struct hf_survey_sum {
    uint64_t files;
    uint64_t bytes;
};

/* A directory with a `_metadata` file, whose size and time these are. */
struct hf_survey_checkpoint {
    uint64_t id; /* N of chk-N; 0 for a savepoint */
    uint64_t size;
    uint64_t modified_ms;
    /* Earlier than that if an undo has restored it in a bucket. */
    uint64_t written_ms;
    /* Its place in the order of gc/newest.h; 0 for the directory's newest checkpoint. */
    uint32_t rank;
    /* Its job has expired, and no root or pin holds it. */
    bool is_discarded;
    /* chk-N is a symbolic link, so its files are not listed and it does not expire. */
    bool is_linked;
};

/* No text is NULL; "" means unknown. Texts are untrusted, and need not be UTF-8. */
struct hf_survey_directory {
    enum hf_survey_kind kind;
    /* Relative to the URI. "": the URI itself. */
    const char *path;
    char job[HF_GC_JOB_SIZE + 1];
    /* As a source names it. For HA and RESULTS, the cluster ID in the path. */
    const char *cluster;
    const char *name;
    /* Decides what may be deleted. Reports use hf_survey_state_of. */
    enum hf_survey_state state;
    /* It is only reported, and keeps the files of `state`. */
    enum hf_survey_end end;
    /* How the job has ended according to the record of its run, such as "canceled". It is only reported. */
    const char *result;
    /* Of enum hf_survey_hold. The `expire` callback adds its own. */
    unsigned holds;
    /* The time of the newest file. 0: there is no file, or the time of one is unknown. */
    uint64_t last_write_ms;
    /* RESULTS: the path ends with CLUSTER/UUID, as the operator creates it for each deployment. */
    bool is_per_deployment;
    /* It has files of a copy that `holdfast checkpoints copy` has made. */
    bool has_copy;
    /* TRASH: it records HA sources (maintenance/roots/recorded_sources.h). */
    bool has_recorded_sources;
    /* In ascending order of IDs. */
    struct hf_survey_checkpoint *checkpoints;
    size_t checkpoint_count;
    /* By gc/newest.h. NULL: there is no checkpoint. */
    const struct hf_survey_checkpoint *newest;
    /* The cause if a workload with an unknown restore path may start from it (hf_stored_roots_unknown_start), or NULL. */
    const char *unknown_start;
    /* Set by the `expire` callback for a JOB in state ENDED, a SAVEPOINT or RESULTS. The files with
     * Flink's names then get HF_GC_EXPIRED, unless they are needed. The survey clears it if a job
     * writes to the directory or may have claimed a checkpoint there, or if any file of a savepoint
     * may be needed. */
    bool is_expired;
    /* Set by `expire`, with a note: it is old enough, but waits because of a gap (gc/store_gaps.h) or of the
     * survey's `waiting` job. */
    bool is_postponed;
    /* Set by `expire` if it knows that the job completed no checkpoint after `newest`. */
    bool has_last_checkpoint;

    /* The remaining members are set after `expire`, which may set a static `note`. */
    struct hf_survey_sum total;
    struct hf_survey_sum sums[HF_SURVEY_CLASS_COUNT];
    /* Why files are kept that might be reclaimable. */
    const char *note;
    /* With `finds_problems`: its newest checkpoint lacks files, or a run in this TRASH was
     * interrupted. Then the ID of the run whose undo restores the files, and the URI of the directory
     * with that run's `.holdfast`. */
    const char *problem;
    const char *run;
    const char *run_folder;
};

/* Whether no source lists the job, which has ended or has written within the minimum age. */
static inline bool hf_survey_is_unlisted(const struct hf_survey_directory *d)
{
    return d->state == HF_SURVEY_ENDED ||
           (d->state == HF_SURVEY_UNKNOWN && (d->holds & HF_SURVEY_WITHIN_MIN_AGE) != 0);
}

struct hf_survey {
    /* Without a slash at the end. */
    char uri[HF_GC_FILES_PATH_MAX];
    /* The storage (borrowed), and the URI's path on it: "" for the root of a storage. */
    struct hf_gc_files *files;
    char path[HF_GC_FILES_PATH_MAX];
    /* As in the options. */
    struct hf_files_by_uri *storages;
    /* When the survey began. */
    uint64_t now_ms;
    /* Sorted by path. */
    struct hf_survey_directory **directories;
    size_t count;
    struct hf_survey_sum total;
    struct hf_survey_sum sums[HF_SURVEY_CLASS_COUNT];
    /* How many directories and checkpoints were skipped or unreadable, and the first cause. */
    size_t skipped;
    /* Of those, the symbolic links that lead out of the URI's directory, and their targets. */
    size_t skipped_links;
    const char **linked;
    size_t linked_count;
    char skipped_why[HF_ERROR_TEXT_MAX];
    /* What the sources do not cover (hf_roots.not_checked, hf_references_not_checked). */
    char not_checked[HF_ERROR_TEXT_MAX];
    /* As in the roots. */
    struct hf_services services;
    /* The note of the first job that HA files have kept from counting as ended; "": none. */
    const char *unexplained;
    /* When the last job was submitted that only its JARs from a gap show (gc/store_gaps.h), and that has no
     * checkpoint since, or else the last moment of a restored store's gap. Any earlier snapshot may be a restore
     * path. 0: neither exists. */
    uint64_t lost_submission_ms;
    /* Zeroed with `is_unclaimed`. */
    struct hf_stored_waiting waiting;
    /* Of hf_stored_roots_other_workloads. */
    char other_workloads[4 * HF_ERROR_TEXT_MAX];
    /* HA files from a gap belong to a job that no source lists. */
    bool has_gap_files;
    /* The failure of `check_sources`, which has kept jobs from counting as ended. */
    struct hf_error unread_source;
    /* Why a job that counts as suspended may have ended. It is only reported. */
    struct hf_error unread_results;
    struct hf_stored_extent extent;
    /* The claims that it has seen (maintenance/roots/borrower_notes.h). */
    json_t *loans;
};

#define HF_SURVEY_UNEXPLAINED                                                                     \
    "cluster %.200s has HA files that no named HA service explains. Name its service. If those "  \
    "jobs "                                                                                       \
    "have ended on every service, run `holdfast gc run --ha-folder DIR --ended-cluster ID` with " \
    "your HA sources, or with --sole instead if a new cluster has that ID and no other HA "       \
    "service uses DIR"

#define HF_SURVEY_OBSERVED_NOTE                                                                \
    "the daemon's history lists its snapshots; it can expire after `holdfast observed forget " \
    "CLUSTER`"

#define HF_SURVEY_ABANDONED_NOTE \
    "its YARN application has ended; it can expire after `holdfast orphans clean` has retired it"

/* A job that the daemon knows. Roots have no job names, do not show whether a JobManager runs, and
 * do not include an ended job. */
struct hf_survey_known_job {
    const char *job;
    const char *cluster;
    const char *name;
    /* It comes from the record of a run, which describes a directory and never releases a file. */
    bool is_run;
    /* Of a run: its status in the API, its job's directory or "", and its end or 0. */
    const char *status;
    const char *directory;
    uint64_t ended_ms;
    /* The cluster's directory in high-availability.storageDir. NULL: unknown. */
    const char *ha_directory;
    bool has_ended;
    bool is_ending;
    /* Its YARN application has ended, and has left HA metadata. */
    bool is_abandoned;
    /* Of a job that has not ended. */
    enum hf_survey_state state;
};
/* Sets `has_ended`, `is_ending` and `state` from the job's state in the API, such as "no leader", and from whether a
 * JobManager leads its cluster. */
void hf_survey_known_job_set_state(struct hf_survey_known_job *job, const char *state, bool is_led);

struct hf_observation;

struct hf_survey_options {
    const char *uri;
    /* Must outlive the survey. */
    struct hf_files_by_uri *storages;
    /* Loaded before the call. NULL: no source. Incomplete roots fail the survey. */
    const struct hf_roots *roots;
    /* Loads them again if a retained checkpoint seems to have been subsumed. Required with `roots`. */
    struct hf_roots_loader loader;
    /* The user states that no HA service knows the jobs, which then count as ended. */
    bool is_without_ha;
    /* The user states that no job has claimed a checkpoint that is gone (maintenance/sweep/claims.h), and that
     * none waits to start from a snapshot. */
    bool is_unclaimed;
    /* The store and ID of the run that is deleting, or NULL. Its plan may be only in the state directory. */
    struct hf_gc_store *store;
    const char *run_id;
    const struct hf_survey_known_job *known;
    size_t known_count;
    /* Flink configurations that locate result stores, as in hf_result_stores_complete. May be NULL. */
    const json_t *configurations;
    /* Scans the clusters on Flink's own HA whose names are the keys of `clusters`, because their workloads
     * may locate their result stores. The result is borrowed until the survey returns. May be NULL. */
    enum hf_status (*observe_stopped)(void *arg, json_t *clusters,
                                      const struct hf_observation **out, struct hf_error *err);
    void *observe_arg;
    struct hf_registrations registrations;
    /* May be NULL. */
    struct hf_reference_cache *cache;
    /* The minimum age of a reclaimable file. Without has_min_age it is an hour for an expired job,
     * and otherwise a day. */
    bool has_min_age;
    uint64_t min_age_ms;
    /* Files will be deleted by the result. A listing can miss a checkpoint that is being replaced,
     * so the tree is listed twice more for new checkpoints. */
    bool is_for_deletion;
    /* Only for hf_survey_find: finds the same directories without listing their state files. A JOB
     * then has no checkpoints, and the totals and times mean nothing. */
    bool skips_state;
    /* With `skips_state`: enters only those subdirectories of the URI that are named after a job. */
    bool is_shallow;
    /* Sets the `problem` of the directories. */
    bool finds_problems;
    /* Fails if the jobs may use an HA service that was not read. No job then counts as ended, and nothing
     * expires. May be NULL. */
    enum hf_status (*check_sources)(const struct hf_survey *survey, struct hf_error *err);
    /* Called once, when directories and states are known. May be NULL. */
    void (*expire)(void *arg, struct hf_survey *survey);
    void *expire_arg;
    /* The longest period of `expire`. For this long, the HA files of an unlisted job keep its snapshots
     * although its cluster runs. */
    uint64_t retention_ms;
    /* Called for each file of an HA directory that the roots alone leave uncertain, and may replace
     * the reason. May be NULL. */
    void (*judge_ha_file)(void *arg, const struct hf_survey *survey,
                          const struct hf_survey_directory *directory,
                          const struct hf_gc_entry *entry, enum hf_gc_reason *reason);
    void *judge_arg;
    /* Called often. False ends the survey with HF_CANCELED. May be NULL. */
    bool (*go_on)(void *arg);
    void *arg;
};

/* HF_NOT_FOUND: the directory does not exist. HF_TOO_LARGE: a limit above is exceeded. */
HF_MUST_USE enum hf_status hf_survey_run(const struct hf_survey_options *options,
                                         struct hf_survey **out, struct hf_error *err);
/* Only lists. It uses `uri`, `storages`, `skips_state` and `go_on`, and sets the directories with their kind, path,
 * job, last write, checkpoints and total. */
HF_MUST_USE enum hf_status hf_survey_find(const struct hf_survey_options *options,
                                          struct hf_survey **out, struct hf_error *err);
void hf_survey_free(struct hf_survey *survey); /* accepts NULL */

/* After hf_survey_run: calls `visit` for each file and empty directory of a JOB, CHANGELOG,
 * CHECKPOINTS, SAVEPOINT, HA or RESULTS directory. entry->path is relative to that directory. A
 * status other than HF_OK ends the walk. */
typedef enum hf_status (*hf_survey_visit)(void *arg, const struct hf_gc_entry *entry,
                                          enum hf_gc_reason reason);
HF_MUST_USE enum hf_status hf_survey_each_file(const struct hf_survey_directory *directory,
                                               hf_survey_visit visit, void *arg);

/* The cause if a waiting job may start from a checkpoint or savepoint in the directory, or NULL. */
const char *hf_survey_awaited_by(const struct hf_survey *survey,
                                 const struct hf_survey_directory *directory);
/* How many of those directories a retention has postponed. If any, *out_cause is the cause of one. */
size_t hf_survey_count_awaited(const struct hf_survey *survey, const char **out_cause);
/* Calls hf_stored_note_lapse for each expired snapshot. */
void hf_survey_note_lapse(const struct hf_survey *survey, char not_checked[HF_ERROR_TEXT_MAX]);

/* Frees the listing, for a caller that needs only the sums. hf_survey_each_file then finds no file. */
void hf_survey_forget_files(struct hf_survey *survey);

/* Write the directory's URI, or its path on survey->files. They return `out`. */
const char *hf_survey_uri(const struct hf_survey *survey,
                          const struct hf_survey_directory *directory,
                          char out[HF_GC_FILES_PATH_MAX]);
const char *hf_survey_path(const struct hf_survey *survey,
                           const struct hf_survey_directory *directory,
                           char out[HF_GC_FILES_PATH_MAX]);

#endif
