#include "cli/common/confirm.h"

#include "cli/common/command.h"
#include "cli/common/output.h"

#include <inttypes.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

static void print_change(const struct hf_cli_change *change)
{
    char bytes[32];

    hf_cli_print(stderr, "%s: %" PRIu64 " %s%s", change->action, change->count, change->unit,
                 change->count == 1 ? "" : "s");
    if (change->files > 0)
        hf_cli_print(stderr, " and %" PRIu64 " file%s", change->files,
                     change->files == 1 ? "" : "s");
    if (change->bytes > 0)
        hf_cli_print(stderr, " (%s)", hf_cli_bytes((json_int_t)change->bytes, bytes));
    hf_cli_print(stderr, " in %s\n", change->scope);
    if (change->next != NULL)
        print_change(change->next);
}

/* Everything but "y" and "yes" declines, including the end of the input. */
static bool user_agrees(void)
{
    char reply[16];

    hf_cli_print(stderr, "Continue? [y/N] ");
    if (fgets(reply, sizeof reply, stdin) == NULL)
        return false;
    reply[strcspn(reply, " \t\r\n")] = '\0';
    return strcasecmp(reply, "y") == 0 || strcasecmp(reply, "yes") == 0;
}

bool hf_cli_confirm(struct hf_cli *cli, const struct hf_cli_change *change, int *out_code)
{
    bool asks = cli->command->confirms && !change->never_asks && !cli->opt.yes && !cli->opt.dry_run;

    *out_code = 0;
    fflush(cli->out); /* the plan comes before the question */
    if (asks || !cli->opt.quiet)
        print_change(change);
    for (size_t i = 0; i < HF_CLI_WARNINGS_MAX; i++) {
        if (change->warnings[i] != NULL)
            hf_cli_warn("%s", change->warnings[i]);
    }
    if (cli->opt.dry_run) {
        hf_cli_print(stderr, "Dry run: nothing was changed.\n");
        return false;
    }
    if (asks && !isatty(STDIN_FILENO))
        *out_code = hf_cli_refuse(HF_INVALID,
                                  "cannot ask for confirmation because stdin is not a terminal. "
                                  "Nothing was changed. Use --yes.");
    else if (asks && !user_agrees())
        *out_code = hf_cli_refuse(HF_INVALID, "cancelled. Nothing was changed.");
    return *out_code == 0;
}

int hf_cli_dry_run(struct hf_cli *cli, const struct hf_cli_change *change)
{
    int code;

    hf_assert(cli->opt.dry_run);
    (void)!hf_cli_confirm(cli, change, &code);
    return code;
}
