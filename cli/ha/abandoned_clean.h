/* cli/ha/abandoned_clean.h: `orphans clean --holdfast` moves the orphaned clusters on the plugin to the
 * daemon's trash, as `clusters delete` does for one. */
#ifndef HF_CLI_HA_ABANDONED_CLEAN_H
#define HF_CLI_HA_ABANDONED_CLEAN_H

#include "cli/ha/orphans_command.h"

/* Returns the exit code. */
int hf_abandoned_clean(struct hf_orphans_command *c);

#endif
