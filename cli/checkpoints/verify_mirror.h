/* cli/checkpoints/verify_mirror.h: `holdfast checkpoints verify` for the jobs in a mirror. */
#ifndef HF_CLI_CHECKPOINTS_VERIFY_MIRROR_H
#define HF_CLI_CHECKPOINTS_VERIFY_MIRROR_H

#include "cli/common/cli.h"
#include "maintenance/verify/verifier.h"

/* Verifies the newest restore point of each job, prints the result, and sets the exit code. False:
 * `uri` is no mirror, no namespace in one and no job's directory in one, and nothing was printed. */
bool hf_cli_verify_mirror(struct hf_cli *cli, struct hf_files_by_uri *places,
                          struct hf_verifier *verifier, const char *uri, int *out_code);

#endif
