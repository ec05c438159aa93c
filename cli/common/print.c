/* Prints texts that may hold anything: see print.h for why. The texts of a
 * format are split from its values by base/format.h, and only values are
 * changed. */
#include "cli/common/print.h"

#include "base/bytes.h"
#include "base/format.h"
#include "base/memory.h"
#include "base/text.h"
#include "cli/common/progress.h"

#include <signal.h>
#include <string.h>
#include <unistd.h>
#include <yaml.h>

/* A copy of `size` bytes with each invisible one as %XX, which takes three
 * bytes at most. The caller frees it. Without memory the program ends: an error
 * could not be printed either. */
static char *visible_copy(const char *text, size_t size)
{
    char *copy = hf_strndup(text, size);
    char *out = hf_malloc(3 * size + 1);

    hf_assert(copy != NULL && out != NULL);
    hf_text_show(copy, out, 3 * size + 1);
    hf_free(copy);
    return out;
}

/* Whether a terminal gives the character two cells: Chinese, Japanese, Korean and emoji. */
static bool is_wide(unsigned code)
{
    static const struct {
        unsigned first;
        unsigned last;
    } wide[] = {{0x1100, 0x115f},  {0x2e80, 0x303e},   {0x3041, 0xa4cf},   {0xa960, 0xa97f},
                {0xac00, 0xd7a3},  {0xf900, 0xfaff},   {0xfe30, 0xfe6f},   {0xff00, 0xff60},
                {0xffe0, 0xffe6},  {0x1f300, 0x1f64f}, {0x1f680, 0x1f6ff}, {0x1f900, 0x1f9ff},
                {0x20000, 0x3fffd}};

    for (size_t i = 0; i < sizeof wide / sizeof wide[0]; i++) {
        if (code >= wide[i].first && code <= wide[i].last)
            return true;
    }
    return false;
}

/* How many cells of a terminal a visible text takes. */
static size_t cells_of(const char *text)
{
    size_t count = 0;

    for (size_t size; (size = hf_text_character(text)) > 0; text += size)
        count += is_wide(hf_text_code(text)) ? 2 : 1;
    return count;
}

size_t hf_cli_width(const char *text)
{
    char *visible = visible_copy(text, strlen(text));
    size_t width = cells_of(visible);

    hf_free(visible);
    return width;
}

/* Prints one piece of a format. printf would pad by bytes, so widths are done
 * here: positive to the right, negative to the left. */
static void print_piece(void *out, const struct hf_format_piece *piece)
{
    if (!piece->is_value) {
        fwrite(piece->text, 1, piece->size, out);
        return;
    }
    char *text = visible_copy(piece->text, piece->size);
    int width = (int)cells_of(text);
    if (piece->width > width)
        fprintf(out, "%*s", piece->width - width, "");
    fputs(text, out);
    if (-piece->width > width)
        fprintf(out, "%*s", -piece->width - width, "");
    hf_free(text);
}

void hf_cli_vprint(FILE *out, const char *format, va_list args)
{
    hf_cli_progress_erase();
    hf_format(format, args, print_piece, out);
}

void hf_cli_print(FILE *out, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    hf_cli_vprint(out, format, args);
    va_end(args);
}

void hf_cli_print_made(FILE *out, const char *text, size_t size)
{
    hf_cli_progress_erase();
    if (size > 0)
        fwrite(text, 1, size, out);
}

void hf_cli_print_progress(const char *text, size_t size)
{
    fwrite(text, 1, size, stderr);
}

/* Writes JSON, or YAML whose texts are in double quotes. In both, an invisible
 * character can only stand inside such a text (but for line ends between
 * values), where \uXXXX means the same. */
static void write_escaped(FILE *out, const char *text)
{
    while (*text != '\0') {
        size_t size = *text == '\n' ? 1 : hf_text_visible(text);
        if (size > 0) {
            fwrite(text, 1, size, out);
        } else {
            size = hf_text_character(text);
            hf_assert(size > 0); /* jansson has UTF-8 only */
            fprintf(out, "\\u%04x", hf_text_code(text));
        }
        text += size;
    }
}

bool hf_cli_dump_json(FILE *out, const json_t *value, size_t flags)
{
    char *text = json_dumps(value, flags);

    hf_cli_progress_erase();
    if (text != NULL)
        write_escaped(out, text);
    hf_free(text);
    return text != NULL;
}

/* One text, key or number, in the style given. */
static bool emit_scalar(yaml_emitter_t *emitter, const char *text, yaml_scalar_style_t style)
{
    yaml_event_t event;

    return yaml_scalar_event_initialize(&event, NULL, NULL, (const yaml_char_t *)text,
                                        (int)strlen(text), 1, 1, style) &&
           yaml_emitter_emit(emitter, &event);
}

/* Emits one value with all that is in it. False: no memory, or the output
 * cannot be written. */
static bool emit_yaml(yaml_emitter_t *emitter, const json_t *value)
{
    yaml_event_t event;
    const char *key;
    json_t *item;
    size_t i;
    bool fine = true;

    if (json_is_object(value)) {
        fine =
            yaml_mapping_start_event_initialize(&event, NULL, NULL, 1, YAML_BLOCK_MAPPING_STYLE) &&
            yaml_emitter_emit(emitter, &event);
        json_object_foreach((json_t *)(uintptr_t)value, key, item)
        {
            fine = fine &&
                   emit_scalar(emitter, key,
                               hf_text_is_visible(key) ? YAML_ANY_SCALAR_STYLE
                                                       : YAML_DOUBLE_QUOTED_SCALAR_STYLE) &&
                   emit_yaml(emitter, item);
        }
        return fine && yaml_mapping_end_event_initialize(&event) &&
               yaml_emitter_emit(emitter, &event);
    }
    if (json_is_array(value)) {
        fine = yaml_sequence_start_event_initialize(&event, NULL, NULL, 1,
                                                    YAML_BLOCK_SEQUENCE_STYLE) &&
               yaml_emitter_emit(emitter, &event);
        json_array_foreach(value, i, item) fine = fine && emit_yaml(emitter, item);
        return fine && yaml_sequence_end_event_initialize(&event) &&
               yaml_emitter_emit(emitter, &event);
    }
    /* Text in quotes, always: `no`, `1e3` and the hex id of a job must stay texts. */
    if (json_is_string(value))
        return emit_scalar(emitter, json_string_value(value), YAML_DOUBLE_QUOTED_SCALAR_STYLE);
    char *text = json_dumps(value, JSON_ENCODE_ANY);
    fine = text != NULL && emit_scalar(emitter, text, YAML_PLAIN_SCALAR_STYLE);
    hf_free(text);
    return fine;
}

/* The emitter's output, into a struct hf_buf. */
static int yaml_take(void *out, unsigned char *data, size_t size)
{
    return hf_buf_append(out, data, size);
}

/* libyaml wants a stream and a document around the value. A width of -1 keeps
 * long texts on one line, so that grep finds them whole. */
bool hf_cli_dump_yaml(FILE *out, const json_t *value)
{
    struct hf_buf text;
    yaml_emitter_t emitter;
    yaml_event_t event;

    if (!yaml_emitter_initialize(&emitter))
        return false;
    hf_buf_init(&text, SIZE_MAX);
    yaml_emitter_set_output(&emitter, yaml_take, &text);
    yaml_emitter_set_unicode(&emitter, 1);
    yaml_emitter_set_width(&emitter, -1);
    bool fine = yaml_stream_start_event_initialize(&event, YAML_UTF8_ENCODING) &&
                yaml_emitter_emit(&emitter, &event) &&
                yaml_document_start_event_initialize(&event, NULL, NULL, NULL, 1) &&
                yaml_emitter_emit(&emitter, &event) && emit_yaml(&emitter, value) &&
                yaml_document_end_event_initialize(&event, 1) &&
                yaml_emitter_emit(&emitter, &event) && yaml_stream_end_event_initialize(&event) &&
                yaml_emitter_emit(&emitter, &event);
    yaml_emitter_delete(&emitter);
    fine = fine && hf_buf_append_u8(&text, 0);
    if (fine)
        write_escaped(out, (const char *)text.data);
    hf_buf_release(&text);
    return fine;
}

static const char *interrupt_text;

/* The handler is reset on entry, so the signal then ends the process. */
static void report_interrupt(int number)
{
    (void)!write(STDERR_FILENO, interrupt_text, strlen(interrupt_text));
    raise(number);
}

void hf_cli_print_on_interrupt(const char *literal)
{
    const struct sigaction action = {.sa_handler = report_interrupt, .sa_flags = (int)SA_RESETHAND};
    struct sigaction before;

    interrupt_text = literal;
    if (sigaction(SIGINT, NULL, &before) == 0 && before.sa_handler == SIG_DFL)
        sigaction(SIGINT, &action, NULL);
}
