/* cli/service/yarn_check.h: keeps `clusters delete` and `jobs delete` from deleting the HA metadata of a
 * YARN application that is between two attempts. */
#ifndef HF_CLI_SERVICE_YARN_CHECK_H
#define HF_CLI_SERVICE_YARN_CHECK_H

#include "cli/common/command.h"

/* clang-format off */
#define HF_CLI_YARN_RULE \
    {"standalone", .help = "declare that the cluster's YARN application has ended, if no ResourceManager knows it"}
/* clang-format on */

/* `plan` is the daemon's plan for the cluster in the first argument. HF_CONFLICT: the application has not
 * ended. HF_UNAVAILABLE: that was not checked. */
HF_MUST_USE enum hf_status hf_cli_yarn_check(struct hf_cli *cli, const json_t *plan,
                                             struct hf_error *err);

#endif
