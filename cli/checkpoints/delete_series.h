/* cli/checkpoints/delete_series.h: `checkpoints delete` for a job's directory in a mirror. */
#ifndef HF_CLI_CHECKPOINTS_DELETE_SERIES_H
#define HF_CLI_CHECKPOINTS_DELETE_SERIES_H

#include "cli/common/cli.h"

/* Whether the only argument is a path with such a directory. */
bool hf_cli_names_series(const struct hf_cli *cli);
/* Returns the exit code. */
int hf_cli_delete_series(struct hf_cli *cli);

#endif
