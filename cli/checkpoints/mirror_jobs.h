/* cli/checkpoints/mirror_jobs.h: the jobs below the source directory of `checkpoints mirror`, with
 * the names that the HA sources of the command line have for them. */
#ifndef HF_CLI_CHECKPOINTS_MIRROR_JOBS_H
#define HF_CLI_CHECKPOINTS_MIRROR_JOBS_H

#include "cli/checkpoints/restore.h"
#include "maintenance/mirror/mirror.h"

struct hf_cli_mirrored {
    char *directory;
    char id[HF_GC_JOB_SIZE + 1]; /* "": the directory is not named after a job */
    struct hf_mirror_state state;
    struct hf_error outcome; /* of the last hf_mirror_run */
    /* The hash of the problem that was last reported. */
    uint64_t reported;
    bool has_doubted;
    /* In a directory without a job ID: the time of its last checkpoint, and the newest one of the job that the sources
     * list there. 0: none. */
    uint64_t checked_ms, listed_id, listed_ms;
};

/* Set `cli`, `places` and `from`, and zero the rest. */
struct hf_cli_mirror_jobs {
    struct hf_cli *cli;
    struct hf_files_by_uri *places;
    const char *from;
    struct hf_cli_mirrored *at;
    size_t count;
    /* A directory could not be searched, which has been reported. */
    bool is_incomplete;
    /* What the HA sources do not cover has been reported. */
    bool has_reported_gap;
    json_t *names;
    uint64_t named_at_ms;
    bool are_names_new; /* the last search has read them */
};

/* Searches the directory again. A job that is still there keeps its state. */
HF_MUST_USE enum hf_status hf_cli_mirror_jobs_find(struct hf_cli_mirror_jobs *jobs,
                                                   struct hf_error *err);
/* Call before the job is mirrored. Sets its `checked_ms` and the listed checkpoint, for which it may read the HA sources again. */
void hf_cli_mirror_job_check(struct hf_cli_mirror_jobs *jobs, size_t index);
/* Valid until the next search or check. */
struct hf_mirror_job hf_cli_mirror_job(const struct hf_cli_mirror_jobs *jobs, size_t index);
/* HF_UNAVAILABLE: the HA sources list several jobs with different checkpoints in that directory, or one job
 * that has not written the last checkpoint there. */
HF_MUST_USE enum hf_status hf_cli_mirror_job_require_sole(const struct hf_cli_mirror_jobs *jobs,
                                                          size_t index, struct hf_error *err);
/* The roots of the HA sources, and the checkpoints of the jobs, which may have been restored from
 * the mirror. */
struct hf_roots_loader hf_cli_mirror_roots(struct hf_cli_mirror_jobs *jobs);
void hf_cli_mirror_jobs_release(struct hf_cli_mirror_jobs *jobs);
/* For hf_mirror_options.check_starts. */
HF_MUST_USE enum hf_status hf_cli_mirror_check_starts(void *jobs, uint64_t loaded_at,
                                                      struct hf_roots *roots, struct hf_error *err);

#endif
