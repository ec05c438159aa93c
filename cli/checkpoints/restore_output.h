/* cli/checkpoints/restore_output.h: turns the choice for one job into its entry in the output of
 * `checkpoints restore-advice`, and prints the entry. */
#ifndef HF_CLI_CHECKPOINTS_RESTORE_OUTPUT_H
#define HF_CLI_CHECKPOINTS_RESTORE_OUTPUT_H

#include "cli/checkpoints/restore.h"
#include "maintenance/inventory/advice.h"

/* Returns the job's entry, as a new reference. */
json_t *hf_restore_describe(const struct hf_cli *cli, const struct hf_inventory_job *job,
                            const struct hf_advice *advice);
/* Prints a completed entry as text. With -o name, everything but the path goes to stderr. */
void hf_restore_print(const struct hf_cli *cli, const json_t *entry);

#endif
