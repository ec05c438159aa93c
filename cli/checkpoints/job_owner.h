/* cli/checkpoints/job_owner.h: determines which cluster a job belongs to. Clusters may share a
 * checkpoint directory, so a job's directory does not show that. */
#ifndef HF_CLI_CHECKPOINTS_JOB_OWNER_H
#define HF_CLI_CHECKPOINTS_JOB_OWNER_H

#include "cli/common/cli.h"
#include "maintenance/roots/roots.h"

/* The cluster that has the job, if that is not `cluster`. NULL: `cluster` has the job, or no
 * cluster has it. Clusters are named as in hf_root.cluster. */
const char *hf_gc_other_owner(const struct hf_roots *roots, const char *cluster, const char *job);
/* HF_NOT_FOUND if the job belongs to another cluster. */
HF_MUST_USE enum hf_status hf_gc_check_owner(const struct hf_roots *roots, const char *cluster,
                                             const char *job, struct hf_error *err);

/* Queries the daemon for a job of the cluster that the user named. *out_job is the caller's.
 * HF_NOT_FOUND: err names the cluster that has the job, or the directory to use for an ended job. */
HF_MUST_USE enum hf_status hf_gc_get_job(struct hf_cli *cli, const char *cluster, const char *job,
                                         json_t **out_job, struct hf_error *err);

#endif
