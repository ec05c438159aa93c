/* cli/common/print.h: the only way to the terminal. Names, paths and messages come
 * from JobManagers, storage and files, and may hold anything: an escape
 * sequence in a job's name could clear the screen or hide a line of a plan that
 * a person is asked to agree to. So what would act on the terminal, begin a
 * line or be invisible is printed as its code (base/text.h). */
#ifndef HF_CLI_COMMON_PRINT_H
#define HF_CLI_COMMON_PRINT_H

#include "base/assert.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>

/* fprintf for people. Each invisible byte of a value (%s, %c) becomes %XX; a
 * width counts cells of the terminal, not bytes. The format itself is printed as it is:
 * line ends and colours belong there. */
void hf_cli_print(FILE *out, const char *format, ...) HF_PRINTF(2, 3);
void hf_cli_vprint(FILE *out, const char *format, va_list args) HF_PRINTF(2, 0);

/* How many cells of a terminal the text takes that hf_cli_print writes: the width of a column. */
size_t hf_cli_width(const char *text);

/* Writes a value as JSON (flags: those of jansson, JSON_INDENT(2) for instance)
 * or as YAML. Invisible characters become \uXXXX, which a parser reads as the
 * same text. False: no memory. */
bool hf_cli_dump_json(FILE *out, const json_t *value, size_t flags);
bool hf_cli_dump_yaml(FILE *out, const json_t *value);

/* Writes lines that the functions above have made already, for --watch. */
void hf_cli_print_made(FILE *out, const char *text, size_t size);

/* Writes to stderr in one piece and without escaping, for progress.c, which has no foreign text. */
void hf_cli_print_progress(const char *text, size_t size);

/* Writes a string literal to stderr if SIGINT ends the process. */
void hf_cli_print_on_interrupt(const char *literal);

#endif
