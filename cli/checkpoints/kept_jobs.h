/* cli/checkpoints/kept_jobs.h: explains why the jobs of a survey that no HA service lists keep their files. */
#ifndef HF_CLI_CHECKPOINTS_KEPT_JOBS_H
#define HF_CLI_CHECKPOINTS_KEPT_JOBS_H

#include "cli/common/cli.h"
#include "cli/common/table.h"
#include "maintenance/usage/survey.h"

/* Whether the directory is that of such a job, and has a reason to keep files. */
bool hf_kept_job_is(const struct hf_survey_directory *d);
/* The directory's note, or else the options that keep the job. "": there is neither. */
const char *hf_kept_job_note(const struct hf_cli *cli, const struct hf_survey_directory *d,
                             char out[HF_CLI_CELL_SIZE]);
/* Prints one line for each combination of reasons, and one for the savepoints that a gap keeps. */
void hf_kept_jobs_print(const struct hf_cli *cli, const struct hf_survey *survey, FILE *out);

#endif
