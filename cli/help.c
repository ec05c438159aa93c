#include "cli/help.h"

#include "base/install_path.h"
#include "base/roff.h"
#include "cli/commands.h"
#include "cli/common/command.h"
#include "cli/common/output.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

/* Columns of --help, which fits any terminal. */
enum { WIDTH = 80, TEXT_AT = 30, EXIT_AT = 7, EXIT_CODES = 128 };
/* The column of the summaries of the everyday commands, and the longest list of options that is not
 * divided. */
enum { SUMMARY_AT = 22, UNDIVIDED_MAX = 8 };

/* The exit codes of base/status.h. */
static const char exit_codes[] =
    "Exit codes: 0 success, 1 a check or drill found a problem, 2 invalid usage or not confirmed, "
    "3 access denied by the daemon or Kubernetes, 4 not found, 5 conflict, 6 fenced, 7 not the "
    "leader, 8 unavailable (also for rejected storage credentials and a missing bucket), "
    "9 outcome unknown, 10 corrupt data, 70 internal error. `doctor` exits with 2 if a check "
    "fails.";

static const char introduction[] =
    "A command that changes anything takes --dry-run, and rejects options that it would not use. "
    "Name a cluster as CLUSTER or NAMESPACE/CLUSTER.";

/* Plain text for a terminal, roff for the manual page, and Markdown for docs/reference/commands.md. */
enum form { TEXT, ROFF, MARKDOWN };

struct page {
    FILE *out;
    enum form form;
};

/* kubectl runs the plugin `kubectl holdfast` as a program with the name kubectl-holdfast. */
static const char *program_name(void)
{
    return strcmp(program_invocation_short_name, "kubectl-holdfast") == 0 ? "kubectl holdfast"
                                                                          : "holdfast";
}

/* Writes text and ends the line. Outside `code`, characters that Markdown interprets are escaped. */
static void print_markdown(FILE *out, const char *text)
{
    for (bool is_code = false; *text != '\0'; text++) {
        is_code = is_code != (*text == '`');
        if (!is_code && strchr("*<$~\\", *text) != NULL)
            fputc('\\', out);
        hf_cli_print(out, "%c", *text);
    }
    fputc('\n', out);
}

/* Writes text from column `at` on, in lines that begin at `column`. */
static void print_wrapped(FILE *out, const char *text, int at, int column)
{
    if (at >= column && at > 0) {
        fputc('\n', out);
        at = 0;
    }
    hf_cli_print(out, "%*s", column - at, "");
    for (at = column; *text != '\0'; text += *text == ' ') {
        size_t size = strcspn(text, " ");
        if (at > column && at + 1 + (int)size >= WIDTH) {
            hf_cli_print(out, "\n%*s", column, "");
            at = column;
        }
        if (at > column)
            fputc(' ', out);
        hf_cli_print(out, "%.*s", (int)size, text);
        at += (at > column) + (int)size;
        text += size;
    }
    fputc('\n', out);
}

static void paragraph(const struct page *page, const char *text)
{
    if (page->form == ROFF) {
        fputs(".PP\n", page->out);
        hf_roff(page->out, text);
        fputc('\n', page->out);
    } else if (page->form == MARKDOWN) {
        fputc('\n', page->out);
        print_markdown(page->out, text);
    } else {
        fputc('\n', page->out);
        print_wrapped(page->out, text, 0, 0);
    }
}

/* Introduces a list of entries or examples. */
static void list_title(const struct page *page, const char *text)
{
    paragraph(page, text);
    if (page->form == MARKDOWN)
        fputc('\n', page->out);
}

/* A term with its description, which plain text begins at `column`. */
static void entry(const struct page *page, const char *term, const char *text, int column)
{
    if (page->form == ROFF) {
        fputs(".TP\n\\fB", page->out);
        hf_roff(page->out, term);
        fputs("\\fR\n", page->out);
        hf_roff(page->out, text);
        fputc('\n', page->out);
    } else if (page->form == MARKDOWN) {
        hf_cli_print(page->out, "* `%s`: ", term);
        print_markdown(page->out, text);
    } else {
        hf_cli_print(page->out, "  %s", term);
        print_wrapped(page->out, text, 2 + (int)strlen(term), column);
    }
}

/* Appends a list of a rule: " (requires --ha-folder or JOB)". */
static void append_names(char *out, size_t size, const char *label, const char *names)
{
    char name[64];
    bool first = true;

    for (; hf_cli_next_word(&names, name, sizeof name); first = false) {
        size_t used = strlen(out);
        snprintf(out + used, size - used, "%s%s%s", first ? label : " or ",
                 hf_cli_option_named(name) != NULL ? "--" : "", name);
    }
}

/* command: NULL in the list of global options. */
static void option_entry(const struct page *page, const struct hf_cli_command *command,
                         const struct hf_cli_option *shared)
{
    struct hf_cli_option option =
        command != NULL ? hf_cli_command_option(command, shared) : *shared;
    char letter[8] = "";
    char term[96];
    char text[1024];

    if (option.letter != 0)
        snprintf(letter, sizeof letter, "-%c, ", option.letter);
    snprintf(term, sizeof term, "%s--%s%s%s", letter, option.name, option.value != NULL ? " " : "",
             option.value != NULL ? option.value : "");
    snprintf(text, sizeof text, "%s", option.help);
    if (command != NULL && option.letter == 'o') {
        snprintf(text, sizeof text, "output format: table");
        append_names(text, sizeof text, " or ", command->outputs);
        if (hf_cli_has_word(command->outputs, "json"))
            append_names(text, sizeof text, " or ", "yaml");
    }
    for (size_t i = 0; command != NULL && command->rules[i].name != NULL; i++) {
        if (strcmp(command->rules[i].name, option.name) != 0)
            continue;
        append_names(text, sizeof text, "; requires ", command->rules[i].needs);
        append_names(text, sizeof text, "; not with ", command->rules[i].excludes);
    }
    entry(page, term, text, TEXT_AT);
}

/* Connection options are described once, in the list of global options. */
static bool is_listed(const struct hf_cli_command *command, const struct hf_cli_option *option)
{
    bool is_global =
        hf_cli_has_word(HF_CLI_DAEMON "help version", option->name) && !command->without_context;

    return !is_global && option->letter != 'h' && option->letter != 'v' &&
           hf_cli_command_takes(command, option);
}

/* A command's examples show which of its own options are the usual ones. */
static bool is_common(const struct hf_cli_command *command, const struct hf_cli_option *option)
{
    const char letter[] = {'-', option->letter, '\0'};
    char name[64];

    snprintf(name, sizeof name, "--%s", option->name);
    for (const struct hf_cli_example *example = command->examples; example->line != NULL;
         example++) {
        if (hf_cli_has_word(example->line, name) ||
            (option->letter != 0 && hf_cli_has_word(example->line, letter)))
            return true;
    }
    return hf_cli_has_word("namespace all-namespaces output yes dry-run flink-conf", option->name);
}

enum selection { ALL_OPTIONS, COMMON_OPTIONS, OTHER_OPTIONS };

static void print_selection(const struct page *page, const struct hf_cli_command *command,
                            enum selection selection, const char *title)
{
    for (const struct hf_cli_option *option = hf_cli_options; option->name != NULL; option++) {
        if (!is_listed(command, option) ||
            (selection != ALL_OPTIONS &&
             is_common(command, option) != (selection == COMMON_OPTIONS)))
            continue;
        if (title != NULL)
            list_title(page, title);
        title = NULL;
        option_entry(page, command, option);
    }
}

static void print_options(const struct page *page, const struct hf_cli_command *command)
{
    size_t count = 0;

    for (const struct hf_cli_option *option = hf_cli_options; option->name != NULL; option++)
        count += is_listed(command, option);
    if (page->form != TEXT || count <= UNDIVIDED_MAX) {
        print_selection(page, command, ALL_OPTIONS, "Options:");
        return;
    }
    print_selection(page, command, COMMON_OPTIONS, "Common options:");
    print_selection(page, command, OTHER_OPTIONS, "Other options:");
}

static void print_global_options(const struct page *page)
{
    for (const struct hf_cli_option *option = hf_cli_options; option->name != NULL; option++) {
        if (option->class != HF_OPTION_OWN)
            option_entry(page, NULL, option);
    }
}

static void print_example(const struct page *page, const struct hf_cli_example *example)
{
    char line[512];

    snprintf(line, sizeof line, "%s %s", program_name(), example->line);
    if (page->form == ROFF)
        entry(page, line, example->text, 0);
    else if (page->form == MARKDOWN)
        hf_cli_print(page->out, "# %s\n%s\n", example->text, line);
    else
        hf_cli_print(page->out, "  # %s\n  %s\n", example->text, line);
}

static void print_exits(const struct page *page, const struct hf_cli_command *command)
{
    const char *texts[EXIT_CODES] = {"success"};
    char code[8];

    texts[2] =
        command->confirms ? "invalid usage, or the change was not confirmed" : "invalid usage";
    if (hf_cli_has_word(command->options, "endpoint") && !command->without_context &&
        !command->tolerates_failed_requests) {
        texts[3] = "access denied";
        texts[8] = "the daemon is unavailable";
        texts[9] = command->changes ? "outcome unknown: check the state before you retry" : NULL;
    }
    for (const struct hf_cli_exit *own = command->exits; own->text != NULL; own++)
        texts[own->code] = own->text;
    list_title(page, "Exit codes:");
    for (int i = 0; i < EXIT_CODES; i++) {
        snprintf(code, sizeof code, "%d", i);
        if (texts[i] != NULL)
            entry(page, code, texts[i], EXIT_AT);
    }
}

/* "gc run [CLUSTER] [JOB]", or "alerts [list]" for a default subcommand. */
static const char *synopsis(const struct hf_cli_command *command, char *out, size_t size)
{
    const char *args = command->args != NULL ? command->args : "";
    const char *space = args[0] != '\0' ? " " : "";

    if (command->is_default)
        snprintf(out, size, "%.*s [%s]%s%s", (int)strcspn(command->name, " "), command->name,
                 hf_cli_command_word(command), space, args);
    else
        snprintf(out, size, "%s%s%s", command->name, space, args);
    return out;
}

static void print_command(const struct page *page, const struct hf_cli_command *command)
{
    char line[256];

    synopsis(command, line, sizeof line);
    if (page->form == ROFF) {
        fputs(".SS ", page->out);
        hf_roff(page->out, line);
        fputc('\n', page->out);
    } else if (page->form == MARKDOWN) {
        hf_cli_print(page->out, "\n## holdfast %s\n\nUsage: `holdfast %s`\n", command->name, line);
    } else {
        hf_cli_print(page->out, "Usage: %s %s\n", program_name(), line);
    }
    snprintf(line, sizeof line, "%s.", command->summary);
    paragraph(page, line);
    if (command->description != NULL)
        paragraph(page, command->description);
    print_options(page, command);
    list_title(page, "Examples:");
    if (page->form == MARKDOWN)
        fputs("```sh\n", page->out);
    for (const struct hf_cli_example *example = command->examples; example->line != NULL; example++)
        print_example(page, example);
    if (page->form == MARKDOWN)
        fputs("```\n", page->out);
    print_exits(page, command);
}

static bool is_everyday(const struct hf_cli_command *command)
{
    for (const struct hf_cli_group *group = hf_cli_groups; group->title != NULL; group++) {
        for (const char *const *name = group->names; *name != NULL; name++) {
            if (strcmp(*name, command->name) == 0)
                return true;
        }
    }
    return false;
}

static void print_groups(const struct page *page, const struct hf_cli_command *const *commands)
{
    for (const struct hf_cli_group *group = hf_cli_groups; group->title != NULL; group++) {
        hf_cli_print(page->out, "\n%s:\n", group->title);
        for (const char *const *name = group->names; *name != NULL; name++) {
            for (const struct hf_cli_command *const *row = commands; *row != NULL; row++) {
                if (strcmp((*row)->name, *name) == 0)
                    entry(page, *name, (*row)->summary, SUMMARY_AT);
            }
        }
    }
}

static void print_rest(const struct page *page, const struct hf_cli_command *const *commands)
{
    char text[128];

    list_title(page, "Other commands:");
    for (const struct hf_cli_command *const *row = commands; *row != NULL; row++) {
        if (!is_everyday(*row) && hf_cli_replacement(*row) == NULL)
            entry(page, (*row)->name, (*row)->summary, SUMMARY_AT);
    }
    list_title(page, "Old spellings, which keep working:");
    for (const struct hf_cli_command *const *row = commands; *row != NULL; row++) {
        if (hf_cli_replacement(*row) == NULL)
            continue;
        snprintf(text, sizeof text, "Use `%s`", hf_cli_replacement(*row));
        entry(page, (*row)->name, text, SUMMARY_AT);
    }
    list_title(page, "Global options:");
    print_global_options(page);
    paragraph(page, exit_codes);
}

static void print_overview(const struct page *page, const struct hf_cli_command *const *commands,
                           bool with_all)
{
    char text[PATH_MAX];

    hf_cli_print(page->out,
                 "holdfast: inspect and operate a Holdfast installation\n\n"
                 "Usage: %s [OPTIONS] COMMAND [ARGUMENTS]\n",
                 program_name());
    print_groups(page, commands);
    if (with_all)
        print_rest(page, commands);
    paragraph(page, introduction);
    hf_cli_print(page->out, "\n`%s COMMAND --help` shows a command's options and examples.\n",
                 program_name());
    if (!with_all)
        hf_cli_print(page->out,
                     "`%s --help --all` shows all commands, global options and exit codes.\n",
                     program_name());
    hf_cli_print(page->out, "\n" HF_MANUAL_NOTE, hf_manual_index("holdfast", text));
}

/* The subcommands of a verb. If the verb alone is a command, its help comes first. */
static void print_verb(const struct page *page, const struct hf_cli_command *const *rows,
                       size_t count)
{
    char line[256];
    const struct hf_cli_command *shown = NULL;

    /* The verb's own row, or else its default subcommand. */
    for (size_t i = 0; i < count; i++) {
        if (hf_cli_command_word(rows[i]) == NULL || (rows[i]->is_default && shown == NULL))
            shown = rows[i];
    }
    if (shown != NULL) {
        print_command(page, shown);
        fputc('\n', page->out);
    }
    fputs("Subcommands:\n", page->out);
    for (size_t i = 0; i < count; i++)
        entry(page, synopsis(rows[i], line, sizeof line), rows[i]->summary, TEXT_AT);
    if (shown == NULL)
        paragraph(page, "Examples:");
    for (size_t i = 0; shown == NULL && i < count; i++)
        print_example(page, &rows[i]->examples[0]);
    snprintf(line, sizeof line, "`%s %.*s SUBCOMMAND --help` shows a subcommand's options.",
             program_name(), (int)strcspn(rows[0]->name, " "), rows[0]->name);
    paragraph(page, line);
}

void hf_cli_help(const struct hf_cli *cli, const char *const *words, size_t count, bool with_all)
{
    const struct page page = {cli->out, TEXT};
    const struct hf_cli_command *const *rows = cli->commands;
    size_t siblings = 0;
    size_t used;
    const struct hf_cli_command *command = hf_cli_command_find(rows, words, count, &used);

    while (*rows != NULL && (count == 0 || !hf_cli_command_has_verb(*rows, words[0])))
        rows++;
    while (rows[siblings] != NULL && hf_cli_command_is_sibling(rows[siblings], rows[0]))
        siblings++;
    if (siblings == 0)
        command = count > 0 && hf_cli_commands_of_word(words[0], &command, 1) == 1 ? command : NULL;
    else if (used != 2)
        command = siblings == 1 ? rows[0] : NULL;
    if (command != NULL) {
        print_command(&page, command);
        hf_cli_print(page.out, "\n`%s --help --all` shows the global options.\n", program_name());
    } else if (siblings == 0) {
        print_overview(&page, cli->commands, with_all);
    } else {
        print_verb(&page, rows, siblings);
    }
}

/* ---------------------------------------------------------------------------- the manual page */

/* A terminal gets plain text instead of roff. */
static int run_manual(struct hf_cli *cli)
{
    const struct page page = {cli->out, isatty(fileno(cli->out)) ? TEXT : ROFF};

    if (page.form == ROFF) {
        hf_cli_print(page.out,
                     ".TH HOLDFAST 1 \"\" \"holdfast %s\"\n.SH NAME\n"
                     "holdfast \\- inspect and operate a Holdfast installation\n"
                     ".SH SYNOPSIS\n.B holdfast\n[OPTIONS] COMMAND [ARGUMENTS]\n.SH DESCRIPTION\n",
                     HF_VERSION);
        paragraph(&page,
                  "holdfast sends requests to holdfastd, and reads checkpoint storage, Kubernetes "
                  "and ZooKeeper directly.");
        paragraph(&page, introduction);
        fputs(".SH COMMANDS\n", page.out);
    } else {
        print_overview(&page, cli->commands, true);
    }
    for (const struct hf_cli_command *const *row = cli->commands; *row != NULL; row++) {
        if (page.form == TEXT)
            fputc('\n', page.out);
        print_command(&page, *row);
    }
    if (page.form == TEXT)
        return 0;
    fputs(".SH OPTIONS\n", page.out);
    print_global_options(&page);
    fputs(".SH EXIT STATUS\n", page.out);
    paragraph(&page, exit_codes);
    fputs(".SH FILES\n", page.out);
    entry(&page, "/usr/share/doc/holdfast/docs/",
          "The manual, which messages refer to as docs/PAGE.md. With another installation prefix, "
          "`holdfast --help` prints the location.",
          0);
    fputs(".SH SEE ALSO\n.BR holdfastd (8),\n.BR holdfastd.yaml (5)\n", page.out);
    return 0;
}

const struct hf_cli_command hf_command_manual = {
    .name = "manual",
    .summary = "Print the manual page",
    .run = run_manual,
    .examples = {{"manual | man -l -", "Read the manual page without installing it"}},
};

/* ------------------------------------------------------------------------ the reference page */

static void print_index_row(FILE *out, const struct hf_cli_command *command)
{
    hf_cli_print(out, "| [`%s`](#holdfast-", command->name);
    for (const char *c = command->name; *c != '\0'; c++)
        hf_cli_print(out, "%c", *c == ' ' ? '-' : *c);
    hf_cli_print(out, ") | %s | ", command->changes ? "no" : "yes");
    print_markdown(out, command->summary);
}

int hf_cli_print_reference(const struct hf_cli *cli)
{
    const struct page page = {cli->out, MARKDOWN};

    fputs(
        "<!-- Generated from the command table. Do not edit; run: python3 -m scripts.reference "
        "-->\n"
        "# Command reference\n",
        page.out);
    paragraph(&page, introduction);
    paragraph(&page, "[The command line](cli.md) describes contexts, lists and shell completion.");
    paragraph(&page, exit_codes);
    fputs("\n| Command | Read-only | Summary\n|---|---|---\n", page.out);
    for (const struct hf_cli_command *const *row = cli->commands; *row != NULL; row++)
        print_index_row(page.out, *row);
    fputs("\n## Global options\n\n", page.out);
    print_global_options(&page);
    for (const struct hf_cli_command *const *row = cli->commands; *row != NULL; row++)
        print_command(&page, *row);
    return 0;
}

/* ------------------------------------------------------------------------- the table as JSON */

static json_t *command_json(const struct hf_cli_command *command)
{
    json_t *options = json_array();
    json_t *rules = json_array();
    json_t *examples = json_array();

    for (const struct hf_cli_option *option = hf_cli_options; option->name != NULL; option++) {
        if (hf_cli_command_takes(command, option))
            json_array_append_new(options, json_string(option->name));
    }
    for (const struct hf_cli_rule *rule = command->rules; rule->name != NULL; rule++)
        json_array_append_new(rules, json_pack("{s:s, s:s?, s:s?}", "name", rule->name, "needs",
                                               rule->needs, "excludes", rule->excludes));
    for (const struct hf_cli_example *example = command->examples; example->line != NULL; example++)
        json_array_append_new(examples, json_string(example->line));
    return json_pack("{s:s, s:s?, s:b, s:b, s:s?, s:s?, s:s?, s:o, s:o, s:o}", "name",
                     command->name, "args", command->args, "changes", command->changes, "confirms",
                     command->confirms, "outputs", command->outputs, "declared", command->options,
                     "ignored", command->ignored, "options", options, "rules", rules, "examples",
                     examples);
}

int hf_cli_print_table(struct hf_cli *cli)
{
    json_t *commands = json_array();
    json_t *options = json_array();

    for (const struct hf_cli_command *const *row = cli->commands; *row != NULL; row++)
        json_array_append_new(commands, command_json(*row));
    for (const struct hf_cli_option *option = hf_cli_options; option->name != NULL; option++)
        json_array_append_new(
            options, json_pack("{s:s, s:s?, s:b}", "name", option->name, "value", option->value,
                               "global", option->class == HF_OPTION_GLOBAL));
    return hf_cli_end_json(cli, json_pack("{s:o, s:o}", "commands", commands, "options", options));
}
