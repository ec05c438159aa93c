/* cli/completion.h: shell completion. */
#ifndef HF_CLI_COMPLETION_H
#define HF_CLI_COMPLETION_H

#include "cli/usage.h"

/* Prints the candidates for `current`, the word that is being typed. line: the words before it, of
 * which `previous` is the last. Returns the exit code. */
int hf_cli_complete(struct hf_cli *cli, const struct hf_cli_line *line, const char *previous,
                    const char *current);

#endif
