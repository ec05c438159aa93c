/*   holdfast -n flink gc plan orders --min-age 2h
 *            |        |       |      |
 *            |        |       |      an option of the command: cli->opt.min_age
 *            |        |       an argument: cli->args[0]
 *            |        the command: a row of cli/commands.c
 *            an option that all commands know
 *
 * Options may appear anywhere, so the line is split first and checked against the command's row
 * afterwards (cli/usage.c). All checks precede the command: a mistyped line changes nothing. */
#include "cli/dispatch.h"

#include "base/memory.h"
#include "base/text.h"
#include "base/version.h"
#include "cli/commands.h"
#include "cli/common/contexts.h"
#include "cli/common/installation.h"
#include "cli/common/settings.h"
#include "cli/common/table.h"
#include "cli/common/progress.h"
#include "cli/common/watch.h"
#include "cli/completion.h"
#include "cli/ha/undo_archives.h"
#include "cli/ha/undo_owners.h"
#include "cli/help.h"
#include "cli/usage.h"
#include "maintenance/executor/original_times.h"

#include <errno.h>
#include <getopt.h>
#include <string.h>
#include <unistd.h>

/* What getopt_long returns for an option without a letter. With one value for all of them, an
 * ambiguous abbreviation selects the first match. */
enum { LONG_OPTION = 256, OPTIONS_KNOWN_MAX = 128 };

/* An option that getopt_long refused: its value is missing or unexpected, or its name is unknown. */
static enum hf_status unknown_option(const char *typed, struct hf_error *err)
{
    size_t size = strcspn(typed, "=");
    char name[64];
    struct hf_text_near near = {.typed = name + 2, .distance = 3};

    snprintf(name, sizeof name, "%.*s", (int)size, typed);
    if (strncmp(name, "--", 2) != 0 || size >= sizeof name)
        return hf_error_set(err, HF_INVALID,
                            "unknown option or missing value: '%.200s'; see `holdfast --help`",
                            typed);
    for (const struct hf_cli_option *option = hf_cli_options; option->name != NULL; option++) {
        if (strcmp(option->name, near.typed) == 0)
            return hf_error_set(err, HF_INVALID, "'%s' %s", name,
                                option->value != NULL ? "needs a value" : "takes no value");
        hf_text_near(&near, option->name);
    }
    if (near.word != NULL)
        return hf_error_set(err, HF_INVALID, "unknown option '%s' (did you mean '--%s'?)", name,
                            near.word);
    return hf_error_set(err, HF_INVALID, "unknown option '%s'; see `holdfast --help`", name);
}

static const struct hf_cli_option *option_of_letter(int letter)
{
    const struct hf_cli_option *option = hf_cli_options;

    while (option->letter != letter)
        option++;
    return option;
}

/* Splits the line, and reorders argv as getopt_long does. After an error, the line is still split
 * as far as possible, for --help and the completion. */
static enum hf_status line_split(struct hf_cli_line *line, int argc, char **argv,
                                 struct hf_error *err)
{
    struct option known[OPTIONS_KNOWN_MAX] = {{NULL, 0, NULL, 0}};
    char letters[OPTIONS_KNOWN_MAX] = "";
    enum hf_status status = HF_OK;
    int which = 0;
    int key;

    for (size_t i = 0, used = 0; hf_cli_options[i].name != NULL; i++) {
        const struct hf_cli_option *option = &hf_cli_options[i];
        hf_assert(i + 1 < OPTIONS_KNOWN_MAX);
        known[i] =
            (struct option){option->name, option->value != NULL ? required_argument : no_argument,
                            NULL, option->letter != 0 ? option->letter : LONG_OPTION};
        if (option->letter != 0)
            letters[used++] = option->letter;
        if (option->letter != 0 && option->value != NULL)
            letters[used++] = ':';
    }
    *line = (struct hf_cli_line){.option_count = 0};
    opterr = 0;
    optind = 0; /* resets getopt_long */
    while ((key = getopt_long(argc, argv, letters, known, &which)) != -1) {
        if (key != '?' && line->option_count < HF_CLI_OPTIONS_MAX)
            line->options[line->option_count++] = (struct hf_cli_typed_option){
                key == LONG_OPTION ? &hf_cli_options[which] : option_of_letter(key),
                optarg != NULL ? optarg : ""};
        else if (status == HF_OK)
            status = key == '?' ? unknown_option(argv[optind - 1], err)
                                : hf_error_set(err, HF_INVALID, "too many options; the limit is %d",
                                               HF_CLI_OPTIONS_MAX);
    }
    line->words = (const char *const *)argv + optind;
    line->word_count = optind < argc ? (size_t)(argc - optind) : 0;
    return status;
}

static bool line_has(const struct hf_cli_line *line, const char *name)
{
    for (size_t i = 0; i < line->option_count; i++) {
        if (strcmp(line->options[i].option->name, name) == 0)
            return true;
    }
    return false;
}

/* check_only: stop before the command runs. `holdfast __check LINE…` does so, to test the examples
 * of --help without the servers and files that they name. */
static int run_line(struct hf_cli *cli, int argc, char **argv, bool check_only)
{
    struct hf_cli_line line;
    struct hf_error err;
    enum hf_status status = line_split(&line, argc, argv, &err);
    size_t help = line.word_count > 0 && strcmp(line.words[0], "help") == 0;

    if (line_has(&line, "version")) {
        hf_cli_print(cli->out, "holdfast %s%s (commit %s)\n", HF_VERSION, hf_version_suffix(),
                     hf_version_commit());
        return 0;
    }
    if (help > 0 || line_has(&line, "help")) {
        hf_cli_help(cli, line.words + help, line.word_count - help, line_has(&line, "all"));
        return 0;
    }
    if (check_only && line_has(&line, "flink-conf")) /* stands in for the file */
        cli->flink_access = json_pack("{s:s}", "quorum", "zookeeper:2181");
    if (status == HF_OK)
        status = hf_cli_global_options_take(cli, &line, &err);
    if (status == HF_OK)
        status = hf_cli_command_take(cli, &line, &err);
    if (status == HF_OK && !check_only && !cli->command->without_context)
        status = hf_cli_installation_take(cli, &err);
    if (status == HF_OK)
        status = hf_cli_command_check(cli, &err);
    if (status == HF_OK && check_only) {
        hf_cli_print(cli->out, "%s\n", cli->command->name);
        return 0;
    }
    if (status != HF_OK)
        return hf_cli_fail(&err);
    char state_dir[HF_GC_FILES_PATH_MAX];
    if (hf_cli_state_dir(cli, state_dir, NULL) == HF_OK)
        hf_original_times_use_state_dir(state_dir);
    hf_cli_progress_start(cli);
    int (*run)(struct hf_cli *) = hf_cli_is_undo(cli) ? hf_cli_undo_with_owners : cli->command->run;
    int code = cli->opt.watch ? hf_cli_watch(cli, run) : hf_undo_archives_run(cli, run);
    hf_cli_progress_stop();
    return code == 0 && cli->skips_service ? hf_status_exit(HF_UNAVAILABLE) : code;
}

/* `holdfast __complete WORDS…`. The last word is being typed. The words before it are split on a
 * copy, and provide the endpoint, token and namespace as far as they are valid. */
static int complete_line(struct hf_cli *cli, int count, char **words)
{
    char **copy = hf_calloc((size_t)count + 1, sizeof *copy);
    struct hf_cli_line line;
    struct hf_error err;

    hf_assert(copy != NULL);
    memcpy(copy, words, (size_t)(count - 1) * sizeof *copy);
    (void)!line_split(&line, count - 1, copy, &err);
    (void)!hf_cli_global_options_take(cli, &line, &err);
    int code =
        hf_cli_installation_take(cli, &err) == HF_OK
            ? hf_cli_complete(cli, &line, count > 1 ? words[count - 2] : "", words[count - 1])
            : hf_cli_fail(&err);
    hf_free(copy);
    return code;
}

/* jansson silently omits from lists and copies what it cannot allocate. A command that continued
 * would delete or write on the basis of incomplete data, so the process exits as if killed. */
static void *json_malloc(size_t size)
{
    static const char why[] = "holdfast: out of memory\n";
    void *memory = hf_malloc(size);

    if (memory == NULL) {
        hf_cli_print_made(stderr, why, sizeof why - 1);
        _exit(hf_status_exit(HF_NO_MEMORY));
    }
    return memory;
}

int hf_cli_main(int argc, char **argv)
{
    struct hf_cli cli = {.commands = hf_cli_commands,
                         .output = HF_CLI_TABLE,
                         .timeout_ms = 10000,
                         .out = stdout,
                         .notes = stderr,
                         .terminal_width = hf_cli_terminal_width(stdout)};
    int code;

    json_set_alloc_funcs(json_malloc, hf_free); /* first: hf_free frees the texts of json_dumps */
    if (argc > 2 && strcmp(argv[1], "__complete") == 0)
        code = complete_line(&cli, argc - 2, argv + 2);
    else if (argc == 2 && strcmp(argv[1], "__commands") == 0)
        code = hf_cli_print_table(&cli);
    else if (argc == 2 && strcmp(argv[1], "__reference") == 0)
        code = hf_cli_print_reference(&cli);
    else if (argc > 2 && strcmp(argv[1], "__check") == 0)
        code = run_line(&cli, argc - 1, argv + 1, true);
    else
        code = run_line(&cli, argc, argv, false);
    hf_free(cli.endpoint_storage);
    hf_installation_free(cli.installation);
    json_decref(cli.contexts);
    json_decref(cli.flink_access);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        hf_cli_print(stderr, "holdfast: cannot write the output: %s\n", strerror(errno));
        code = hf_status_exit(HF_INTERNAL);
    }
    return code;
}
