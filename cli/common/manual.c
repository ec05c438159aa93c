/* What the program tells about itself: --help and the manual page (`holdfast manual | man -l -`).
 * Both are made from hf_cli_verbs and hf_cli_options in cli.c, so that an option cannot be
 * forgotten in one of them. */
#include "cli/cli.h"

#include "base/error.h"
#include "base/roff.h"

#include <string.h>
#include <unistd.h>

/* Columns of --help, which is to fit on any terminal. */
enum { WIDTH = 80, OPTIONS_AT = 28, VERBS_AT = 30 };

/* The exit codes of base/status.h in words. */
static const char *const exit_codes =
    "Exit codes: 0 success, 1 a check or drill found a problem, 2 invalid usage or request, 3 "
    "access denied, "
    "4 not found, 5 conflict, 6 fenced, 7 not the leader, 8 unavailable, 9 outcome unknown, "
    "10 damaged data, 70 internal error";

bool hf_cli_is_option_of(const struct hf_cli_verb *verb, const struct hf_cli_option_row *row)
{
    if (verb == NULL || row->verbs == NULL)
        return verb == NULL && row->verbs == NULL;
    return hf_cli_has_word(verb->options, row->name) &&
           (row->verbs[0] == '\0' || hf_cli_has_word(row->verbs, verb->name));
}

/* "-n, --namespace NS" */
static int option_text(const struct hf_cli_option_row *row, char *out, size_t size)
{
    char letter[8] = "";

    if (row->key < 256 && row->key > 0)
        snprintf(letter, sizeof letter, "-%c, ", row->key);
    return snprintf(out, size, "%s--%s%s%s", letter, row->name, row->value != NULL ? " " : "",
                    row->value != NULL ? row->value : "");
}

/* Writes a text from column `at` on, in lines of 80 characters that begin at `column`. */
static void print_wrapped(FILE *out, const char *text, int at, int column)
{
    if (at >= column) {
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

static void print_options(FILE *out, const struct hf_cli_verb *verb)
{
    char text[96];

    for (const struct hf_cli_option_row *row = hf_cli_options; row->name != NULL; row++) {
        if (!hf_cli_is_option_of(verb, row))
            continue;
        int width = option_text(row, text, sizeof text);
        hf_cli_print(out, "  %s", text);
        print_wrapped(out, row->help, 2 + width, OPTIONS_AT);
    }
}

void hf_cli_usage(FILE *out)
{
    hf_cli_print(out,
                 "holdfast: inspect and operate a Holdfast installation\n\n"
                 "  holdfast [options] VERB [ARGUMENTS]\n\n");
    for (const struct hf_cli_verb *verb = hf_cli_verbs; verb->name != NULL; verb++) {
        hf_cli_print(out, "  %-12s %s", verb->name, verb->args);
        print_wrapped(out, verb->help, 15 + (int)strlen(verb->args), VERBS_AT);
    }
    fputc('\n', out);
    print_options(out, NULL);
    fputs("\n`holdfast VERB --help` shows the options of a command, and examples.\n", out);
    print_wrapped(out, exit_codes, 0, 0);
}

void hf_cli_verb_usage(const struct hf_cli_verb *verb, FILE *out)
{
    const char *line;
    const char *text;

    hf_cli_print(out, "holdfast %s%s%s\n", verb->name, verb->args[0] != '\0' ? " " : "",
                 verb->args);
    print_wrapped(out, verb->help, 0, 2);
    if (verb->options != NULL) {
        fputc('\n', out);
        print_options(out, verb);
    }
    fputs("\nExamples:\n", out);
    for (size_t i = 0; hf_cli_example(verb->name, i, &line, &text); i++)
        hf_cli_print(out, "  # %s\n  holdfast %s\n", text, line);
    fputs("\n`holdfast --help` shows the options that all commands have.\n", out);
}

/* ---------------------------------------------------------------------------- the manual page */

/* The same for the manual page, as paragraphs with a hanging tag (.TP). */
static void roff_options(FILE *out, const struct hf_cli_verb *verb)
{
    char text[96];

    for (const struct hf_cli_option_row *row = hf_cli_options; row->name != NULL; row++) {
        if (!hf_cli_is_option_of(verb, row))
            continue;
        option_text(row, text, sizeof text);
        fputs(".TP\n.B ", out);
        hf_roff(out, text);
        fputc('\n', out);
        hf_roff(out, row->help);
        fputc('\n', out);
    }
}

static void roff_examples(FILE *out, const struct hf_cli_verb *verb)
{
    const char *line;
    const char *text;

    for (size_t i = 0; hf_cli_example(verb->name, i, &line, &text); i++) {
        hf_cli_print(out, i == 0 ? ".PP\nExamples:\n.TP\n\\fBholdfast " : ".TP\n\\fBholdfast ");
        hf_roff(out, line);
        fputs("\\fR\n", out);
        hf_roff(out, text);
        fputc('\n', out);
    }
}

/* A terminal gets the same as text, since the commands of troff are no reading.
 *
 * Written by hf_roff where a text may hold what troff takes for a command: a
 * leading dot, a backslash, a minus. */
int hf_cmd_manual(struct hf_cli *cli)
{
    FILE *out = cli->out;

    if (isatty(fileno(out))) {
        hf_cli_usage(out);
        for (const struct hf_cli_verb *verb = hf_cli_verbs; verb->name != NULL; verb++) {
            fputc('\n', out);
            hf_cli_verb_usage(verb, out);
        }
        return 0;
    }
    hf_cli_print(
        out,
        ".TH HOLDFAST 1 \"\" \"holdfast %s\"\n.SH NAME\n"
        "holdfast \\- inspects and operates a Holdfast installation\n.SH SYNOPSIS\n.B holdfast\n"
        "[options] VERB [ARGUMENTS]\n.SH DESCRIPTION\n",
        HF_VERSION);
    hf_roff(out,
            "Asks holdfastd, or reads folders, buckets, Kubernetes and ZooKeeper by itself. "
            "Commands that "
            "change something first show what they would do, and ask for confirmation; --yes gives "
            "it.\n");
    fputs(".SH VERBS\n", out);
    for (const struct hf_cli_verb *verb = hf_cli_verbs; verb->name != NULL; verb++) {
        hf_cli_print(out, ".SS %s ", verb->name);
        hf_roff(out, verb->args);
        fputc('\n', out);
        hf_roff(out, verb->help);
        fputc('\n', out);
        roff_options(out, verb);
        roff_examples(out, verb);
    }
    fputs(".SH OPTIONS\n", out);
    roff_options(out, NULL);
    fputs(".SH EXIT STATUS\n", out);
    hf_roff(out, exit_codes);
    fputs(".\n.SH SEE ALSO\n.BR holdfastd (8),\n.BR holdfastd.yaml (5)\n", out);
    return 0;
}
