/* maintenance/mirror/mirror.h: keeps restorable copies of a job's checkpoints in a second location.
 * See docs/concepts/mirroring.md, and docs/decisions/0031-mirror-without-locks.md for the protocol.
 *
 * All calls block, and a mirror serves one thread at a time. Any number of threads and processes can
 * use the same target, and can be killed or paused at any point. */
#ifndef HF_MAINTENANCE_MIRROR_MIRROR_H
#define HF_MAINTENANCE_MIRROR_MIRROR_H

#include "maintenance/copy/transfer.h"
#include "maintenance/roots/roots.h"

enum {
    /* Checkpoints that one call tries while the job deletes each before it is copied. */
    HF_MIRROR_ATTEMPTS_MAX = 20,
    /* Restore points that a retention may ask for. */
    HF_MIRROR_KEPT_MAX = 1000,
    /* The newest copy is verified completely at this interval, also without a new checkpoint. */
    HF_MIRROR_RECHECK_MS = 10 * 60 * 1000,
};

/* Ages count from the newest restore point, so nothing expires while a job takes no checkpoint. */
struct hf_mirror_retention {
    /* The newest restore points; at least 1. */
    uint64_t count;
    /* Also the first of each period of every_ms, for for_ms. Both or neither are 0. */
    uint64_t every_ms;
    uint64_t for_ms;
};

/* Pointers are borrowed until hf_mirror_close. */
struct hf_mirror_options {
    /* A URI or an absolute path, as Flink will access it. */
    const char *to;
    /* Storage access; NULL: mounted directories only. If both are the same pointer, files are copied
     * by the server where the storage can do that. */
    const struct hf_config *source_config;
    const struct hf_config *target_config;
    struct hf_mirror_retention retention;
    /* The daemon records its retention in each restore point. A command that was given no retention
     * keeps at least what the recorded one keeps. */
    bool is_daemon;
    bool has_default_retention;
    /* The cleanup keeps what these roots need, and they lead to the files behind wrong paths
     * (maintenance/copy/wrong_paths.h). May be NULL. */
    const struct hf_roots_loader *roots;
    /* For a loader that reuses what it has read; otherwise NULL. Called with the argument of `roots`.
     * Returns the earliest monotonic time at which a read that the next load reuses has begun, or UINT64_MAX if it
     * reuses none. Reads that began at or before `rejected_until` are no longer reused. */
    uint64_t (*reused_at)(void *arg, uint64_t rejected_until);
    /* hf_yarn_starts_check, called with the argument of `roots`. While it fails, no restore point expires. */
    enum hf_status (*check_starts)(void *arg, uint64_t loaded_at, struct hf_roots *roots,
                                   struct hf_error *err);
    /* Further storage that is searched for restored jobs (maintenance/mirror/claimants.h). */
    struct hf_registrations registrations;
    /* May be NULL, and may be shared by mirrors on several threads. */
    struct hf_copy_rate *rate;
    /* The job's team reads its errors, so they name no cluster or path of another namespace. Such a
     * cause is logged instead. */
    bool hides_names;
    /* Only count what would be copied and deleted. */
    bool dry_run;
    /* Called often, from any thread of the call but one at a time, with the bytes that the current
     * attempt has copied and has to copy. False ends the call with HF_CANCELED. May be NULL. */
    bool (*go_on)(void *arg, uint64_t bytes, uint64_t total);
    void *arg;
};

struct hf_mirror_checkpoint {
    /* The directory with the _metadata. */
    char uri[HF_GC_FILES_PATH_MAX];
    uint64_t completed_ms;
};

struct hf_mirror_job {
    /* The job's own checkpoint directory. Together with `owner` it identifies the job in the mirror,
     * so both must be the same in every call. */
    const char *directory;
    /* Tells apart clusters and jobs that use the same directory. May be NULL. */
    const char *owner;
    /* The directory below `to` for a new series: the namespace, percent-encoded as in the cluster's
     * key. NULL: the namespace in `owner`, if it has one. A series that exists directly below `to` is continued there. */
    const char *prefix;
    /* Recorded for restore-advice. Any may be NULL; the previous restore point's value then stays. */
    const char *id;
    const char *name;
    const char *cluster; /* "namespace/cluster" */
    const char *flink_version;
    /* {kind, namespace, name} of the FlinkDeployment or FlinkSessionJob. */
    const json_t *resource;
    /* The checkpoint may be of any of several jobs, so no previous value stays. */
    bool has_several_jobs;
    /* With `has_several_jobs`: {ID of a listed job: "chk-N" of its newest checkpoint}. May be NULL. */
    const json_t *writers;
    /* The listed job has no checkpoint of its own, so the one in the directory is that of its predecessor. */
    bool is_starting;
    /* The job's newest checkpoint by an HA source, or 0. A listing ignores earlier ones with a higher ID, as another job's. */
    uint64_t listed_id, listed_ms;
    /* When the job's current run started without state. 0: it has restored state, or that is unknown. */
    uint64_t started_empty_ms;
    /* A listing ignores the checkpoints that were written later. 0: none is ignored. */
    uint64_t until_ms;
    /* No further call is expected, so no cleanup waits for the roots. */
    bool has_ended;
    /* Returns the newest checkpoint, and may hold it until `release`, which follows each HF_OK.
     * HF_NOT_FOUND: the job has none. NULL: `directory` is listed. Both run on the calling thread. */
    enum hf_status (*acquire)(void *arg, struct hf_mirror_checkpoint *out, struct hf_error *err);
    void (*release)(void *arg);
    void *arg;
};

/* One for each job; initially zero. It owns no memory. */
struct hf_mirror_state {
    /* The newest complete restore point, also after a failure of the source. 0: none is known. */
    uint64_t newest_ms; /* when the job completed the checkpoint */
    uint64_t newest_id;
    char newest[256]; /* its path below `to` */
    uint64_t points;
    /* Restore points whose files are kept because a job has claimed them. */
    uint64_t claimed;

    /* Of the last call, also if it failed. */
    struct hf_mirror_work {
        bool has_published;
        uint64_t published_id; /* of the checkpoint; it need not be the newest */
        uint64_t files_copied, bytes_copied, files_reused;
        /* Checkpoints that the job deleted before they were copied. */
        uint64_t skipped;
        uint64_t points_deleted, files_deleted, bytes_deleted;
        /* Until then, expired files are kept for unlisted jobs whose restore path is unknown. 0: none are. */
        uint64_t postponed_until_ms;
        /* The latest of those jobs; "": the cause is an outdated store. */
        char awaited[HF_ERROR_TEXT_MAX];
        /* Deletions wait for newer roots, or for a newer search. */
        bool has_garbage;
        /* hf_mirror_resume_cleanup can continue them. */
        bool has_deferred;
        /* Why the cleanup failed, or kept files that may be unused. The call still succeeds. */
        struct hf_error cleanup;
        /* The first thing that the search for restored jobs could not read before it released
         * files; "": nothing. It can name another team's path. */
        char not_searched[HF_ERROR_TEXT_MAX];
        /* Why a listing may not have found the newest checkpoint. HF_UNAVAILABLE: a checkpoint
         * is newer than the newest copy. HF_CONFLICT: that is only possible. */
        struct hf_error doubt;
    } work;

    /* Private: the last checkpoint that needs no further attempt, and the outcome. */
    char settled[HF_DIGEST_SIZE];
    uint64_t settled_at_ms;
    struct hf_error settled_as;
    /* Private: when the newest copy is next verified, and a hidden cause next logged. */
    uint64_t verify_at_ms;
    uint64_t log_at_ms;
    /* Private: when a restore point was last deleted. */
    uint64_t expired_at_ms;
    /* Private: the name of the newest restore point at a cleanup, and that cleanup's time. `awaited` is the first
     * cleanup after which the roots and the storage have not both been read. */
    struct hf_mirror_seen {
        char point[256];
        uint64_t at_ms;
    } latest, awaited;
};

struct hf_mirror;

/* Makes no request to a storage. HF_INVALID: a bad retention or URI. */
HF_MUST_USE enum hf_status hf_mirror_open(const struct hf_mirror_options *options,
                                          struct hf_mirror **out, struct hf_error *err);
void hf_mirror_close(struct hf_mirror *mirror); /* accepts NULL */

/* HF_INVALID: the target is inside the directory `from`, or where Flink deletes files. hf_mirror_run
 * checks this for the job's directory before it writes. */
HF_MUST_USE enum hf_status hf_mirror_check(struct hf_mirror *mirror, const char *from,
                                           struct hf_error *err);

/* Copies the job's newest checkpoint unless the mirror has it, and applies the retention.
 *
 *   HF_NOT_FOUND   the job has no checkpoint; nothing was changed
 *   HF_GONE        the job deleted each checkpoint before it was copied; the next call continues
 *   HF_CORRUPT     the verifier rejects the newest checkpoint or its copy
 *   HF_FOREIGN     it has a path that may not be copied (maintenance/copy/source_guard.h)
 *   HF_CONFLICT    another process interfered; the next call continues
 *   HF_CANCELED, HF_INVALID, and the failures of the storages
 *
 * After HF_CORRUPT and HF_FOREIGN, further calls for the same checkpoint return that failure without
 * another attempt, for HF_MIRROR_RECHECK_MS. */
HF_MUST_USE enum hf_status hf_mirror_run(struct hf_mirror *mirror, const struct hf_mirror_job *job,
                                         struct hf_mirror_state *state, struct hf_error *err);

/* For a process that does not run its jobs again. In each round, call hf_mirror_reload_roots, and then
 * resume each job with `work.has_deferred`, so that all jobs share one load. The first round deletes the
 * restore points, and the second their files. The results are added to `work`. */
enum { HF_MIRROR_CLEANUP_ROUNDS = 2 };
void hf_mirror_reload_roots(struct hf_mirror *mirror);
void hf_mirror_resume_cleanup(struct hf_mirror *mirror, const struct hf_mirror_job *job,
                              struct hf_mirror_state *state);

/* The target as it is written into _metadata, and the access to the source. Both are borrowed.
 * hf_mirror_source and hf_mirror_run may close the source's storages, so no file may be open then. */
const char *hf_mirror_uri(const struct hf_mirror *mirror);
struct hf_files_by_uri *hf_mirror_source(struct hf_mirror *mirror);

#endif
