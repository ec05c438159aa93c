/* cli/usage.h: checks a command line against the command's row, and fills struct hf_cli. */
#ifndef HF_CLI_USAGE_H
#define HF_CLI_USAGE_H

#include "cli/common/cli.h"

struct hf_cli_typed_option {
    const struct hf_cli_option *option;
    const char *value; /* "" for a flag */
};

/* A command line, split into options and words but not yet checked. */
struct hf_cli_line {
    struct hf_cli_typed_option options[HF_CLI_OPTIONS_MAX];
    size_t option_count;
    /* The verb, the subcommand and the arguments. */
    const char *const *words;
    size_t word_count;
};

/* Takes the options that all commands know. HF_INVALID: a value is wrong. */
HF_MUST_USE enum hf_status hf_cli_global_options_take(struct hf_cli *cli,
                                                      const struct hf_cli_line *line,
                                                      struct hf_error *err);

/* Finds the command, then takes its arguments and its own options. Prints a warning for each option
 * that a read-only command does not use. HF_INVALID: the command must not run. */
HF_MUST_USE enum hf_status hf_cli_command_take(struct hf_cli *cli, const struct hf_cli_line *line,
                                               struct hf_error *err);
/* Takes the HA sources, also those of the context, and checks the command's rules. Load the context
 * before. Warns and fails as hf_cli_command_take does. */
HF_MUST_USE enum hf_status hf_cli_command_check(struct hf_cli *cli, struct hf_error *err);

#endif
