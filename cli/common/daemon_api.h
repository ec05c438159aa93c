/* cli/common/daemon_api.h: lends the CLI's client to the inventory. */
#ifndef HF_CLI_COMMON_DAEMON_API_H
#define HF_CLI_COMMON_DAEMON_API_H

#include "cli/common/cli.h"
#include "maintenance/inventory/daemon_api.h"

struct hf_daemon_api hf_cli_daemon_api(struct hf_cli *cli);

#endif
