/* cli/common/watch.h: --watch. */
#ifndef HF_CLI_COMMON_WATCH_H
#define HF_CLI_COMMON_WATCH_H

#include "cli/common/cli.h"

/* --watch: runs a verb that lists every second, until the user interrupts it. A terminal has the
 * whole list, written over again; elsewhere lines that are new are appended. A daemon that is away
 * is waited for, once it has answered. Returns the exit code of what ended it. */
int hf_cli_watch(struct hf_cli *cli, int (*list)(struct hf_cli *cli));

#endif
