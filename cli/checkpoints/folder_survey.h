/* cli/checkpoints/folder_survey.h: runs the survey of a directory (maintenance/usage/survey.h) with
 * the sources and options of the command line. */
#ifndef HF_CLI_CHECKPOINTS_FOLDER_SURVEY_H
#define HF_CLI_CHECKPOINTS_FOLDER_SURVEY_H

#include "cli/checkpoints/gc.h"
#include "maintenance/usage/survey.h"

/* The caller sets `uri` in the options, and may set the minimum age, `is_without_ha`,
 * `is_for_deletion` and `expire`. Loads the evidence unless it is loaded, and the daemon's jobs if
 * the daemon is a source. The evidence must outlive the survey. */
HF_MUST_USE enum hf_status hf_cli_survey(struct hf_cli *cli, struct hf_survey_options options,
                                         struct hf_gc_evidence *evidence, struct hf_survey **out,
                                         struct hf_error *err);

/* Warns that the files do not show which of two checkpoints is the newest. */
void hf_cli_warn_of_order(const char *uri, uint64_t newest_id, uint64_t rival_id);
/* Does so if that holds for the directory. It may read its checkpoints. */
void hf_cli_survey_check_order(const struct hf_survey *survey, const struct hf_survey_directory *d);

/* Call after the output. Reports what was not checked, and returns the exit code: that of
 * HF_UNAVAILABLE if the survey skipped anything, and otherwise 0. */
int hf_cli_survey_end(const struct hf_survey *survey);

#endif
