/* cli/checkpoints/restore_output.h: prints the entries of maintenance/inventory/answer.h. */
#ifndef HF_CLI_CHECKPOINTS_RESTORE_OUTPUT_H
#define HF_CLI_CHECKPOINTS_RESTORE_OUTPUT_H

#include "cli/common/cli.h"

/* Adds the member "command", as a line for a shell, to the entry, its "put_back" and its "runs". `stock`
 * has the options that reach Kubernetes. `directory` is the one that was searched, or NULL. */
void hf_restore_add_commands(const struct hf_cli *cli, const struct hf_cli *stock,
                             const char *directory, json_t *entry);
/* Prints such an entry as text. With -o name, everything but the path goes to stderr. */
void hf_restore_print(const struct hf_cli *cli, const json_t *entry);
/* Reports a failure of hf_restore_search, with the jobs to choose from. Returns the exit code. */
int hf_restore_refuse(struct hf_cli *cli, const json_t *answer, const struct hf_error *err);

#endif
