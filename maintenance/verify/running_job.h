/* maintenance/verify/running_job.h: verifies a running job in separate attempts, for callers that
 * check many jobs and cannot wait for one. hf_verify_live_job is the blocking form for one job.
 *
 * Flink deletes files during the check, when it subsumes a checkpoint or the job ends. It removes
 * the pointer from the HA metadata first. A missing file is therefore a fault only if the HA
 * metadata still references it *after* it was found missing. The caller repeats these steps:
 *
 *   1. read the HA metadata into a struct hf_running_job
 *   2. hf_running_job_verify, with the same history as before
 *   3. if the job is suspected, wait briefly and start again
 *
 * Suspects are files, not checkpoints. A missing shared file is therefore confirmed even if every
 * attempt finds another checkpoint. */
#ifndef HF_MAINTENANCE_VERIFY_RUNNING_JOB_H
#define HF_MAINTENANCE_VERIFY_RUNNING_JOB_H

#include "maintenance/verify/verifier.h"

enum {
    /* The newest checkpoints of a job, among which a restorable one is sought. */
    HF_VERIFY_RETAINED_MAX = 32,
    /* Attempts after which a job that is still suspected counts as not checked. */
    HF_VERIFY_SUSPICIONS_MAX = 8,
    HF_VERIFY_SUSPECTS_MAX = 2 * HF_VERIFY_PROBLEMS_MAX,
};

struct hf_retained {
    uint64_t id;
    uint64_t completed_ms; /* 0: unknown */
    bool is_handle;        /* `uri` is a completedCheckpoint file, not an external pointer */
    const char *uri;       /* in recovery.memory, as are the texts below */
    /* See struct hf_job_recovery. */
    const char *object;
    const char *state_id;
    bool lacks_metadata;
};

/* Zero it before use, and release `recovery` afterwards. */
struct hf_running_job {
    struct hf_job_recovery recovery;
    struct hf_retained retained[HF_VERIFY_RETAINED_MAX]; /* oldest first */
    size_t count;
};
/* Adds a retained checkpoint, in any order. The newest becomes that of job->recovery. */
void hf_running_job_add(struct hf_running_job *job, uint64_t id, uint64_t completed_ms,
                        bool is_handle, struct hf_bytes uri);
/* The same for an entry of the plugin. `properties` is the JSON text that it has committed. */
void hf_running_job_add_entry(struct hf_running_job *job, uint64_t id, uint64_t completed_ms,
                              struct hf_bytes pointer, struct hf_bytes properties, bool has_inline);

struct hf_suspect {
    uint64_t path;     /* its hash */
    uint64_t found_at; /* the end of the first attempt that found the fault */
};

/* What earlier attempts have found out about a job. Zero it before use. */
struct hf_job_history {
    struct hf_suspect *suspects;
    size_t count;
    json_t *blobs; /* see hf_verifier_set_blob_cache */
};
void hf_job_history_release(struct hf_job_history *history);

struct hf_job_checkpoint {
    char *path; /* NULL: there is no such checkpoint. "": its directory is unknown. */
    uint64_t id;
    uint64_t completed_ms;
};

struct hf_job_verdict {
    enum hf_restorability verdict;
    /* A fault is not confirmed yet, so the verdict is HF_NOT_CHECKED, or `blocks` is still unknown. */
    bool is_suspected;
    char *reason; /* may be NULL */
    /* On Flink's own HA: HF_VERIFY_BLOCKED for the cluster's other jobs, or NULL. */
    char *blocks;
    struct hf_job_checkpoint checkpoint;
    struct hf_job_checkpoint last_restorable;
};
/* Replaces the verdict and the reason. */
void hf_job_verdict_set(struct hf_job_verdict *v, enum hf_restorability verdict, const char *format,
                        ...) HF_PRINTF(3, 4);
/* New reference: the "recovery" object of docs/reference/http-api.md. */
json_t *hf_job_verdict_json(const struct hf_job_verdict *v, uint64_t checked_ms);
void hf_job_verdict_release(struct hf_job_verdict *v);

/* Blocks. `job` shows the HA metadata as it was at `known_at` (hf_clock_now_ms) or later. Only
 * suspects from before that time are confirmed. `out` must be zeroed. */
void hf_running_job_verify(struct hf_files_by_uri *places, const struct hf_running_job *job,
                           uint64_t known_at, struct hf_job_history *history,
                           struct hf_job_verdict *out);

#endif
