/* cli/common/yarn_check.h: keeps the commands from deleting a cluster on the plugin that a YARN
 * application may need (maintenance/sources/yarn_use.h). */
#ifndef HF_CLI_COMMON_YARN_CHECK_H
#define HF_CLI_COMMON_YARN_CHECK_H

#include "cli/common/command.h"

struct hf_flink_yarn;

/* clang-format off */
#define HF_CLI_YARN_RULE \
    {"standalone", .help = "declare that the cluster's YARN application has ended, if no ResourceManager knows it"}
#define HF_CLI_UNRELATED_APPLICATION_RULE \
    {"unrelated", .help = "confirm that the YARN application with this ID does not use the cluster ID (repeatable)"}
/* clang-format on */

/* The query of a deletion whose cluster the command has checked itself. */
#define HF_CLI_YARN_ENDED "?yarn_ended=true"
/* Follows it if the command knows that the last leader does not run in failsafe mode. */
#define HF_CLI_FAILSAFE_ENDED "&failsafe_ended=true"

/* For hf_flink_yarn.list_clusters: the daemon's clusters. */
void hf_cli_yarn_list_clusters(void *cli, struct hf_flink_yarn *yarn);

/* `plan` is the daemon's plan for the cluster in the first argument. HF_CONFLICT: an application needs
 * the cluster. HF_UNAVAILABLE: that was not checked. With `reads_storage`, --config has another use. */
HF_MUST_USE enum hf_status hf_cli_yarn_check(struct hf_cli *cli, const json_t *plan,
                                             bool reads_storage, struct hf_error *err);

#endif
