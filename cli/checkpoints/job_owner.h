/* cli/checkpoints/job_owner.h: queries the daemon for a job, and explains why a cluster lacks it. */
#ifndef HF_CLI_CHECKPOINTS_JOB_OWNER_H
#define HF_CLI_CHECKPOINTS_JOB_OWNER_H

#include "cli/common/cli.h"
#include "maintenance/request/job_owner.h"

/* Queries the daemon for a job of the cluster that the user named. *out_job is the caller's.
 * HF_NOT_FOUND: err names the cluster that has the job, or the directory to use for an ended job. */
HF_MUST_USE enum hf_status hf_gc_get_job(struct hf_cli *cli, const char *cluster, const char *job,
                                         json_t **out_job, struct hf_error *err);

#endif
