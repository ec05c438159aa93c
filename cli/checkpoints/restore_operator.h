/* cli/checkpoints/restore_operator.h: the command that makes the Flink Kubernetes Operator restore the
 * job of a resource (maintenance/inventory/resources.h). */
#ifndef HF_CLI_CHECKPOINTS_RESTORE_OPERATOR_H
#define HF_CLI_CHECKPOINTS_RESTORE_OPERATOR_H

#include "cli/common/cli.h"

/* The `kubectl patch` command line, as a JSON string. Appends its preconditions to `notes`. NULL: the
 * path is too long. */
json_t *hf_restore_patch_command(const struct hf_cli *cli, const json_t *resource, const char *path,
                                 bool claims, json_t *notes);

#endif
