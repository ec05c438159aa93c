/* cli/common/table.h: tables that fit the terminal. */
#ifndef HF_CLI_COMMON_TABLE_H
#define HF_CLI_COMMON_TABLE_H

#include "cli/common/cli.h"

/* A table for people. All rows are kept until it is printed, since a column is
 * as wide as its longest cell; for lists without a bound print several tables,
 * as cmd_metadata.c does. Cells are copied. Without memory the program ends. */
struct hf_cli_table;
struct hf_cli_table *hf_cli_table_new(const char *const *headers, size_t columns);
void hf_cli_table_row(struct hf_cli_table *table, const char *const *cells);
/* Names the columns that a narrow terminal goes without, by their headers with commas between, the
 * least useful first. The text is borrowed. */
void hf_cli_table_spare(struct hf_cli_table *table, const char *headers);
/* Leaves a column out, by its header: it would say the same in each row. */
void hf_cli_table_hide(struct hf_cli_table *table, const char *header);
void hf_cli_table_print(const struct hf_cli_table *table, FILE *out);
void hf_cli_table_free(struct hf_cli_table *table);

/* What stderr says if the list stays empty: "no jobs of default/orders". */
void hf_cli_list_empty(struct hf_cli_table *table, const char *format, ...) HF_PRINTF(2, 3);

/* The width of the terminal that the stream goes to, in cells; 0: none, or not known. */
unsigned hf_cli_terminal_width(FILE *out);
/* Ends a command that lists: prints the answer as JSON, or the table, in the width of the terminal
 * unless it is for -o wide. With -o name nothing, as
 * the caller has printed each name itself. A table without rows is not printed, headers neither:
 * what hf_cli_list_empty was given goes to stderr. Frees both; returns the exit code. */
int hf_cli_list_end(struct hf_cli *cli, struct hf_cli_table *table, json_t *answer);

#endif
