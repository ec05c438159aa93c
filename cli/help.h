/* cli/help.h: --help and the manual page, generated from the rows of the commands. */
#ifndef HF_CLI_HELP_H
#define HF_CLI_HELP_H

#include "cli/common/cli.h"

/* Prints the help of the command or verb that the words name, or else the list of the everyday
 * commands. with_all: that list has all commands and global options. */
void hf_cli_help(const struct hf_cli *cli, const char *const *words, size_t count, bool with_all);

/* `holdfast __commands`: prints all rows as JSON, for tests. The format is not an interface. */
int hf_cli_print_table(struct hf_cli *cli);

/* `holdfast __reference`: prints docs/reference/commands.md. Returns the exit code. */
int hf_cli_print_reference(const struct hf_cli *cli);

#endif
