/* cli/commands.h: the list of all commands. */
#ifndef HF_CLI_COMMANDS_H
#define HF_CLI_COMMANDS_H

#include "cli/common/command.h"

/* In the order of the manual page, with the subcommands of a verb together. Ends with NULL. */
extern const struct hf_cli_command *const hf_cli_commands[];

/* What `holdfast --help` shows. `names` ends with NULL, and the list with a group without a title. */
struct hf_cli_group {
    const char *title;
    const char *names[8];
};
extern const struct hf_cli_group hf_cli_groups[];

/* The command that has replaced this one, which keeps working; NULL: the command is current. */
const char *hf_cli_replacement(const struct hf_cli_command *command);

/* Finds the current commands with this subcommand, as `checkpoints verify` for "verify". Stores at
 * most `max` of them, and returns their total number. */
size_t hf_cli_commands_of_word(const char *word, const struct hf_cli_command **out, size_t max);

#endif
