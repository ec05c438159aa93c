/* cli/commands.h: the list of all commands. */
#ifndef HF_CLI_COMMANDS_H
#define HF_CLI_COMMANDS_H

#include "cli/common/command.h"

/* In the order of --help, with the subcommands of a verb together. Ends with NULL. */
extern const struct hf_cli_command *const hf_cli_commands[];

#endif
