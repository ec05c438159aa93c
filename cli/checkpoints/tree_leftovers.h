/* cli/checkpoints/tree_leftovers.h: gives a survey the verdicts of `gc plan --ha-folder` for each
 * high-availability.storageDir below its URI, so that one plan covers checkpoints and HA leftovers. */
#ifndef HF_CLI_CHECKPOINTS_TREE_LEFTOVERS_H
#define HF_CLI_CHECKPOINTS_TREE_LEFTOVERS_H

#include "cli/common/cli.h"
#include "maintenance/usage/survey.h"

/* For one survey. Set only `cli`. */
struct hf_tree_leftovers {
    struct hf_cli *cli;
    /* Out: the first failure. The survey must then not be used. */
    struct hf_error failure;
    /* For each storageDir, the reasons of its leftovers by path. The caller releases it. */
    json_t *reasons;
};

/* The `judge_ha_file` callback of struct hf_survey_options. */
void hf_tree_leftovers_judge(void *leftovers, const struct hf_survey *survey,
                             const struct hf_survey_directory *directory,
                             const struct hf_gc_entry *entry, enum hf_gc_reason *reason);

#endif
