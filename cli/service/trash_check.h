/* cli/service/trash_check.h: verifies the jobs of an entry in the daemon's trash. */
#ifndef HF_CLI_SERVICE_TRASH_CHECK_H
#define HF_CLI_SERVICE_TRASH_CHECK_H

#include "cli/common/cli.h"
#include "maintenance/verify/verifier.h"

/* `answer` is that of GET or POST /v1/trash/{id}/restore. Warns about each job that is not known to
 * be restorable, and returns the worst verdict. */
enum hf_restorability hf_cli_trash_check(struct hf_cli *cli, const char *id, const json_t *answer);
/* Ends any undo that has restored HA metadata without a verdict on a job. Returns the exit code. */
int hf_cli_undo_not_checked(struct hf_cli *cli);

#endif
