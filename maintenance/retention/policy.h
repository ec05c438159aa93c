/* maintenance/retention/policy.h: selects the ended jobs, savepoints and job results of a survey
 * that have expired. Expiry only withdraws their own claim to their files: the survey still keeps
 * every file that a root, a pin or another checkpoint needs.
 * See docs/decisions/0028-retention-is-explicit.md. */
#ifndef HF_MAINTENANCE_RETENTION_POLICY_H
#define HF_MAINTENANCE_RETENTION_POLICY_H

#include "maintenance/usage/survey.h"

/* A limit on the time since the last write. Zeroed: no limit. */
struct hf_retention_age {
    bool is_set;
    uint64_t ms;
};

/* Zeroed: nothing expires. */
struct hf_retention {
    /* For ended jobs, and for the result directories of replaced deployments. */
    struct hf_retention_age jobs;
    struct hf_retention_age savepoints;
    /* In each directory, this many restorable ended jobs and this many restorable savepoints never
     * expire, the newest first, and neither does anything newer. */
    uint64_t keep;
    /* The user states that no HA service knows the jobs. */
    bool is_without_ha;
    /* Out: why nothing has expired. HF_CONFLICT: the storage contradicts is_without_ha. */
    struct hf_error failure;
};

static inline uint64_t hf_retention_longest_ms(const struct hf_retention *retention)
{
    const uint64_t jobs_ms = retention->jobs.is_set ? retention->jobs.ms : 0;
    const uint64_t savepoints_ms = retention->savepoints.is_set ? retention->savepoints.ms : 0;

    return jobs_ms > savepoints_ms ? jobs_ms : savepoints_ms;
}

/* The `expire` callback of struct hf_survey_options; `retention` is a struct hf_retention. Check its
 * `failure` after the survey. */
void hf_retention_expire(void *retention, struct hf_survey *survey);

#endif
