/* cli/common/confirm.h: the one confirmation that every command uses before it changes something. */
#ifndef HF_CLI_COMMON_CONFIRM_H
#define HF_CLI_COMMON_CONFIRM_H

#include "cli/common/cli.h"

enum { HF_CLI_WARNINGS_MAX = 4 };

/* Printed as "Move to the trash: 12 files (3.4 GiB) in /checkpoints/0a1b". */
struct hf_cli_change {
    const char *action;
    uint64_t count;
    /* In the singular; the plural adds "s". */
    const char *unit;
    /* Files in addition to the units: "2 objects and 4 files". */
    uint64_t files;
    /* 0: the size is unknown or does not apply. */
    uint64_t bytes;
    /* The directory, cluster or server that is changed. */
    const char *scope;
    /* Printed with --yes, --quiet and --dry-run too. NULL entries are skipped. */
    const char *warnings[HF_CLI_WARNINGS_MAX];
    /* A further change that the same answer confirms, or NULL. Its warnings are not printed. */
    const struct hf_cli_change *next;
    /* The change needs no confirmation, even in a command that confirms other changes. */
    bool never_asks;
};

/* Prints the change and its warnings on stderr, and asks unless --yes was given. True: make the
 * change. False: stop with *out_code, which is 0 after --dry-run, and 2 if the user declined or
 * stdin is not a terminal. A command without hf_cli_command.confirms is never asked about. */
HF_MUST_USE bool hf_cli_confirm(struct hf_cli *cli, const struct hf_cli_change *change,
                                int *out_code);
/* Ends a --dry-run of a command that reports its real run itself. Returns the exit code. */
int hf_cli_dry_run(struct hf_cli *cli, const struct hf_cli_change *change);

#endif
