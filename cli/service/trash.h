/* cli/service/trash.h: restores entries of the daemon's trash. */
#ifndef HF_CLI_SERVICE_TRASH_H
#define HF_CLI_SERVICE_TRASH_H

#include "cli/common/cli.h"

/* Restores the job or quarantine with this trash ID, and prints the result. Honours --dry-run and
 * -n, and never asks for confirmation. Returns the exit code. */
int hf_cli_trash_restore(struct hf_cli *cli, const char *id);

#endif
