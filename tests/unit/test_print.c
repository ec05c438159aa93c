#include "base/shell_word.h"
#include "cli/common/print.h"
#include "cli/common/table.h"
#include "tests/lib/hf_test.h"

#include <stdlib.h>
#include <string.h>

/* Acts on a terminal, begins a line, hides: ESC, an end of line, DEL, C1's CSI, and what turns the direction of writing. */
#define HOSTILE                  \
    "a\033]0;x\a\nb\x7f\xc2\x9b" \
    "2K\xe2\x80\xae"             \
    "c"
#define SHOWN "a%1B]0;x%07%0Ab%7F%C2%9B2K%E2%80%AEc"

/* The test reads back all that was printed to the file, and closes it. */
static const char *written(FILE *file)
{
    static char text[4096];

    rewind(file);
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    fclose(file);
    return text;
}

HF_TEST(print, a_text_of_others_cannot_act_and_keeps_its_width)
{
    FILE *file = tmpfile();

    hf_cli_print(file, "\033[32m%-4s\033[0m|%4s|%d\n", "\xe8\xae\xa2", "\n", 7);
    hf_cli_print(file, "%s %.3s|%c\n", HOSTILE, "\xe8\xae\xa2\xe5\x8d\x95", '\033');
    cr_assert_str_eq(written(file),
                     "\033[32m\xe8\xae\xa2  \033[0m| %0A|7\n" SHOWN " \xe8\xae\xa2|%1B\n");
}

HF_TEST(print, columns_of_a_table_stay_in_line)
{
    static const char *const headers[] = {"NAME", "X"};
    static const char *const cells[] = {"\033\xe8\xae\xa2\xe5\x8d\x95", HOSTILE};
    struct hf_cli_table *table = hf_cli_table_new(headers, 2);
    FILE *file = tmpfile();

    hf_cli_table_row(table, cells);
    hf_cli_table_print(table, file);
    hf_cli_table_free(table);
    cr_assert_str_eq(written(file), "NAME      X\n%1B\xe8\xae\xa2\xe5\x8d\x95   " SHOWN "\n");
}

HF_TEST(print, json_and_yaml_mean_the_same_text)
{
    json_t *value =
        json_pack("{s:s, s:s, s:[i]}", "key", HOSTILE "\xe8\xae\xa2", HOSTILE, "v", "n", 3);
    FILE *file = tmpfile();

    cr_assert(hf_cli_dump_json(file, value, JSON_INDENT(2)));
    const char *text = written(file);
    json_t *read = json_loads(text, 0, NULL);
    cr_expect(json_equal(read, value), "%s", text);
    cr_expect(strpbrk(text, "\033\x7f\xc2") == NULL && strstr(text, "\xe2\x80") == NULL, "%s",
              text);
    cr_expect_not_null(strstr(text, "\\u009b2K\\u202ec\xe8\xae\xa2\""), "%s", text);

    file = tmpfile();
    cr_assert(hf_cli_dump_yaml(file, value));
    cr_expect_str_eq(written(file),
                     "key: \"a\\e]0;x\\a\\nb\\x7F\\x9B2K\\u202ec\xe8\xae\xa2\"\n"
                     "? \"a\\e]0;x\\a\\nb\\x7F\\x9B2K\\u202ec\"\n: \"v\"\n"
                     "n:\n- 3\n");
    json_decref(read);
    json_decref(value);
}

HF_TEST(print, a_shell_reads_a_word_as_it_was)
{
    static const struct {
        const char *text, *word;
    } cases[] = {
        {"s3://flink/chk-1", "s3://flink/chk-1"},
        {"", "''"},
        {"a b;$(c)`d`", "'a b;$(c)`d`'"},
        {"it's", "'it'\\''s'"},
        {"~", "'~'"},
        {"\xe8\xae\xa2\n\xc2\x9b", "'\xe8\xae\xa2'$'\\x0a'''$'\\xc2'''$'\\x9b'''"},
    };
    char out[64];

    for (size_t i = 0; i < HF_COUNT_OF(cases); i++) {
        cr_assert(hf_shell_word(cases[i].text, out, sizeof out));
        cr_expect_str_eq(out, cases[i].word);
        cr_expect(!hf_shell_word(cases[i].text, out, strlen(cases[i].word)));
    }
}
