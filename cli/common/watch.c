/* --watch: runs a list again and again and prints what is new.
 *
 *   a terminal     the whole list, over the one before
 *   anything else  lines that were not there before, for `grep` and logs; the ages in them change
 *                  all the time, and are no news
 *   -o json, yaml  the whole answer, when it has changed
 *
 * Interrupting it is the way to end it, and no failure. */
#include "cli/common/watch.h"

#include "base/memory.h"
#include "cli/common/client.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* TEXT_MAX: bytes of one list. */
enum { PERIOD_S = 1, TEXT_MAX = 64 * 1024 * 1024 };

/* What one look has printed, and its lines in order. */
struct look {
    struct hf_buf text;
    /* For stderr: that the list is empty. */
    struct hf_buf notes;
    char **lines;
    size_t count;
};

/* Nothing is left unwritten between two looks, and a look changes nothing. */
static void end_now(int signal_number)
{
    (void)signal_number;
    _exit(0);
}

/* The next character that counts: a run of blanks is one, since columns become wider, and an age
 * ("12s") is '~'. */
static int next_character(const char **line, bool *starts_word)
{
    const char *c = *line;

    if (*c == ' ') {
        *line += strspn(c, " ");
        *starts_word = true;
        return ' ';
    }
    size_t digits = *starts_word ? strspn(c, "0123456789") : 0;
    *starts_word = false;
    if (digits > 0 && c[digits] != '\0' && strchr("smhd", c[digits]) != NULL &&
        (c[digits + 1] == ' ' || c[digits + 1] == '\0')) {
        *line += digits + 1;
        return '~';
    }
    *line += *c != '\0';
    return (unsigned char)*c;
}

/* For qsort and bsearch. */
static int line_compare(const void *a, const void *b)
{
    const char *first = *(char *const *)a;
    const char *second = *(char *const *)b;
    bool first_starts = true;
    bool second_starts = true;

    for (;;) {
        int one = next_character(&first, &first_starts);
        int other = next_character(&second, &second_starts);
        if (one != other || one == '\0')
            return one - other;
    }
}

static void look_free(struct look *look)
{
    hf_buf_release(&look->text);
    hf_buf_release(&look->notes);
    hf_free(look->lines);
    *look = (struct look){0};
}

/* Cuts the text into lines. */
static void lines_cut(struct look *look)
{
    char *save = NULL;
    size_t count = 0;

    for (size_t i = 0; i < look->text.size; i++)
        count += look->text.data[i] == '\n';
    look->lines = hf_calloc(count + 1, sizeof *look->lines);
    bool fine = hf_buf_append(&look->text, "", 1);
    hf_assert(look->lines != NULL && fine);
    for (char *line = strtok_r((char *)look->text.data, "\n", &save);
         line != NULL && look->count < count; line = strtok_r(NULL, "\n", &save))
        look->lines[look->count++] = line;
}

static void print_new_lines(FILE *out, struct look *now, const struct look *before)
{
    lines_cut(now);
    for (size_t i = 0; i < now->count; i++) {
        if (before->count == 0 || bsearch(&now->lines[i], before->lines, before->count,
                                          sizeof *before->lines, line_compare) == NULL) {
            hf_cli_print_made(out, now->lines[i], strlen(now->lines[i]));
            fputc('\n', out);
        }
    }
    qsort(now->lines, now->count, sizeof *now->lines, line_compare);
}

static bool is_same(const struct hf_buf *a, const struct hf_buf *b)
{
    return a->size == b->size && (a->size == 0 || memcmp(a->data, b->data, a->size) == 0);
}

/* Writes of a stream that go into a buffer. */
static ssize_t stream_keep(void *buffer, const char *data, size_t size)
{
    return hf_buf_append(buffer, data, size) ? (ssize_t)size : 0;
}

static int look_once(const struct hf_cli *cli, int (*list)(struct hf_cli *cli), struct look *out)
{
    struct hf_cli once = *cli; /* verbs complete their arguments */

    *out = (struct look){0};
    hf_buf_init(&out->text, TEXT_MAX);
    hf_buf_init(&out->notes, TEXT_MAX);
    once.out = fopencookie(&out->text, "w", (cookie_io_functions_t){.write = stream_keep});
    once.notes = fopencookie(&out->notes, "w", (cookie_io_functions_t){.write = stream_keep});
    hf_assert(once.out != NULL && once.notes != NULL);
    int code = list(&once);
    fclose(once.out);
    fclose(once.notes);
    return code;
}

/* Prints what differs from the look before; first: there was none. */
static void changes_show(const struct hf_cli *cli, struct look *now, const struct look *before,
                         bool first)
{
    bool is_json = cli->output == HF_CLI_JSON;
    bool is_news = first || !is_same(&now->notes, &before->notes);

    if (is_json || isatty(fileno(cli->out))) {
        if (is_news || !is_same(&now->text, &before->text)) {
            hf_cli_print(cli->out, is_json ? "" : "\033[H\033[J");
            hf_cli_print_made(cli->out, (const char *)now->text.data, now->text.size);
        }
    } else {
        print_new_lines(cli->out, now, before);
    }
    fflush(cli->out);
    if (is_news)
        hf_cli_print_made(cli->notes, (const char *)now->notes.data, now->notes.size);
}

static bool is_away(int code)
{
    return code == hf_status_exit(HF_UNAVAILABLE) || code == hf_status_exit(HF_NOT_LEADER);
}

/* Waits until a daemon answers that was there before: it is restarted, or another one takes its
 * place. Returns false after an answer that time does not mend. */
static bool wait_for_daemon(struct hf_cli *cli)
{
    struct hf_error err;
    json_t *answer;
    enum hf_status status;

    hf_cli_print(stderr, "holdfast: waiting for the daemon; the watch resumes when it responds\n");
    do {
        sleep(PERIOD_S);
        status = hf_cli_get(cli, "/readyz", &answer, &err);
    } while (status == HF_UNAVAILABLE || status == HF_NOT_LEADER);
    if (status == HF_OK)
        json_decref(answer);
    return status == HF_OK;
}

int hf_cli_watch(struct hf_cli *cli, int (*list)(struct hf_cli *cli))
{
    struct look before = {0};
    struct look now;
    bool first = true;
    int code;

    signal(SIGINT, end_now);
    while ((code = look_once(cli, list, &now)) == 0 ||
           (!first && is_away(code) && wait_for_daemon(cli))) {
        if (code == 0) {
            changes_show(cli, &now, &before, first);
            first = false;
            look_free(&before);
            before = now;
            sleep(PERIOD_S);
        } else {
            look_free(&now);
        }
    }
    look_free(&now);
    look_free(&before);
    return code;
}
