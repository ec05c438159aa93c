/* cli/ha/undo_owners.h: reports the owners that an undo of any kind could not restore. */
#ifndef HF_CLI_HA_UNDO_OWNERS_H
#define HF_CLI_HA_UNDO_OWNERS_H

#include "cli/common/cli.h"

/* Whether the command line undoes an operation. */
bool hf_cli_is_undo(const struct hf_cli *cli);
/* Runs that command. It fails unless the original owners are known to have their access. */
int hf_cli_undo_with_owners(struct hf_cli *cli);

#endif
