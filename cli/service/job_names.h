/* cli/service/job_names.h: Flink's names of jobs. */
#ifndef HF_CLI_SERVICE_JOB_NAMES_H
#define HF_CLI_SERVICE_JOB_NAMES_H

#include "cli/common/cli.h"

/* Adds a member "name" to each job of a cluster, whose path is given: Flink's name of it, or null
 * where it is not known. */
void hf_cli_job_names(struct hf_cli *cli, const char *cluster, json_t *jobs);

#endif
