/* Tables, and how they fit a terminal. A script gets all columns, with one line for each row. A
 * terminal that is too narrow for them goes without those that hf_cli_table_spare names, as
 * kubectl does, and has a long text at the end of a row in several lines; -o wide shows all. */
#include "cli/common/table.h"

#include "base/memory.h"
#include "cli/common/output.h"

#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

/* GAP: blanks between columns. LAST_MIN: a last column narrower than this is not broken up. */
enum { GAP = 3, LAST_MIN = 20 };

/* A row with its own copies of the cells. */
struct row {
    struct row *next;
    char *cells[HF_CLI_COLUMNS_MAX];
};

/* A list of rows, the headers first; `last` points to where the next row is
 * linked. */
struct hf_cli_table {
    size_t columns;
    size_t widths[HF_CLI_COLUMNS_MAX];
    bool hidden[HF_CLI_COLUMNS_MAX];
    struct row *first;
    struct row **last;
    /* Of hf_cli_table_spare, or NULL. */
    const char *spare;
    /* Of hf_cli_list_empty, or "". */
    char empty[512];
};

struct hf_cli_table *hf_cli_table_new(const char *const *headers, size_t columns)
{
    struct hf_cli_table *table = hf_calloc(1, sizeof *table);

    hf_assert(columns <= HF_CLI_COLUMNS_MAX);
    hf_assert(table != NULL);
    table->columns = columns;
    table->last = &table->first;
    hf_cli_table_row(table, headers);
    return table;
}

void hf_cli_table_spare(struct hf_cli_table *table, const char *headers)
{
    table->spare = headers;
}

/* Widths count characters as they will be printed, so that a name in Chinese or
 * with an escape sequence in it keeps the columns in line. */
void hf_cli_table_row(struct hf_cli_table *table, const char *const *cells)
{
    struct row *row = hf_calloc(1, sizeof *row);

    hf_assert(row != NULL);
    for (size_t i = 0; i < table->columns; i++) {
        row->cells[i] = hf_strdup(cells[i]);
        hf_assert(row->cells[i] != NULL);
        size_t width = hf_cli_width(row->cells[i]);
        if (width > table->widths[i])
            table->widths[i] = width;
    }
    *table->last = row;
    table->last = &row->next;
}

/* ------------------------------------------------------------------------- narrow terminals */

unsigned hf_cli_terminal_width(FILE *out)
{
    struct winsize size;

    return isatty(fileno(out)) && ioctl(fileno(out), TIOCGWINSZ, &size) == 0 ? size.ws_col : 0;
}

static size_t width_of(const struct hf_cli_table *table)
{
    size_t width = 0;

    for (size_t i = 0; i < table->columns; i++)
        width += table->hidden[i] ? 0 : table->widths[i] + GAP;
    return width - GAP;
}

/* Whether no row has anything to say there. */
static bool is_idle(const struct hf_cli_table *table, size_t column)
{
    for (const struct row *row = table->first->next; row != NULL; row = row->next) {
        const char *cell = row->cells[column];
        if (cell[0] != '\0' && strcmp(cell, "-") != 0 && strcmp(cell, "0") != 0)
            return false;
    }
    return true;
}

static size_t column_of(const struct hf_cli_table *table, const char *header, size_t size)
{
    size_t i = 0;

    while (i < table->columns && (strlen(table->first->cells[i]) != size ||
                                  memcmp(table->first->cells[i], header, size) != 0))
        i++;
    return i;
}

void hf_cli_table_hide(struct hf_cli_table *table, const char *header)
{
    table->hidden[column_of(table, header, strlen(header))] = true;
}

/* Hides columns until the table fits: first those that say nothing, then in the order given. */
static void table_narrow(struct hf_cli_table *table, size_t width)
{
    for (int only_idle = 1; only_idle >= 0; only_idle--) {
        for (const char *at = table->spare; at != NULL && *at != '\0';) {
            size_t size = strcspn(at, ",");
            size_t column = column_of(table, at, size);
            if (width_of(table) <= width)
                return;
            if (column < table->columns && (!only_idle || is_idle(table, column)))
                table->hidden[column] = true;
            at += size + (at[size] == ',');
        }
    }
}

/* Prints a text in lines that are broken at blanks, each below the first. */
static void print_broken(const char *text, size_t indent, size_t width, FILE *out)
{
    char *copy = hf_strdup(text);
    size_t at = 0;

    hf_assert(copy != NULL);
    for (char *word = copy; *word != '\0';) {
        char *end = word + 1 + strcspn(word + 1, " ");
        char behind = *end;
        *end = '\0';
        size_t cells = hf_cli_width(word);
        /* The blank before the word goes. A path that fits no line may as well begin on this
         * one. */
        bool breaks = at > 0 && at + cells > width && cells <= width + 1;
        if (breaks)
            hf_cli_print(out, "\n%*s%s", (int)indent, "", word + 1);
        else
            hf_cli_print(out, "%s", word);
        at = breaks ? cells - 1 : at + cells;
        *end = behind;
        word = end;
    }
    hf_free(copy);
}

/* ----------------------------------------------------------------------------------- printing */

/* No blanks at the end of a line: they would wrap it on a narrow terminal. width: of the terminal;
 * 0: lines may have any length. */
static void print_rows(const struct hf_cli_table *table, const struct row *row, size_t width,
                       FILE *out)
{
    size_t last = table->columns - 1;

    while (last > 0 && table->hidden[last])
        last--;
    size_t before = width_of(table) - table->widths[last];
    for (; row != NULL; row = row->next) {
        int blanks = 0;
        for (size_t i = 0; i <= last; i++) {
            const char *cell = row->cells[i];
            if (table->hidden[i])
                continue;
            if (cell[0] != '\0')
                hf_cli_print(out, "%*s", blanks, "");
            if (i == last && width >= before + LAST_MIN)
                print_broken(cell, before, width - before, out);
            else
                hf_cli_print(out, "%s", cell);
            blanks = (cell[0] != '\0' ? 0 : blanks) + GAP + (int)table->widths[i] -
                     (int)hf_cli_width(cell);
        }
        fputc('\n', out);
    }
}

void hf_cli_table_print(const struct hf_cli_table *table, FILE *out)
{
    print_rows(table, table->first, 0, out);
}

void hf_cli_list_empty(struct hf_cli_table *table, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(table->empty, sizeof table->empty, format, args);
    va_end(args);
}

int hf_cli_list_end(struct hf_cli *cli, struct hf_cli_table *table, json_t *answer)
{
    bool is_empty = table->first->next == NULL;
    size_t width = cli->output == HF_CLI_WIDE ? 0 : cli->terminal_width;
    int code = 0;

    if (cli->output == HF_CLI_JSON) {
        code = hf_cli_print_json(cli, answer);
    } else if (is_empty && table->empty[0] != '\0' && !cli->opt.quiet) {
        hf_cli_print(cli->notes, "holdfast: %s\n", table->empty);
    } else if (!is_empty && cli->output != HF_CLI_NAME) {
        if (width > 0)
            table_narrow(table, width);
        print_rows(table, cli->opt.no_headers ? table->first->next : table->first, width, cli->out);
    }
    hf_cli_table_free(table);
    json_decref(answer);
    return code;
}

void hf_cli_table_free(struct hf_cli_table *table)
{
    while (table->first != NULL) {
        struct row *row = table->first;
        table->first = row->next;
        for (size_t i = 0; i < table->columns; i++)
            hf_free(row->cells[i]);
        hf_free(row);
    }
    hf_free(table);
}
