#include "base/shell_word.h"

#include "base/redact.h"
#include "base/text.h"

#include <stdio.h>
#include <string.h>

enum { WORD_SIZE = 16384 };

/* Characters that no shell treats specially: a word of these needs no quotes. */
static const char shell_plain[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/:._-+@%,=";

/* Inside single quotes only the quote itself is special: it becomes '\''.
 * Invisible bytes leave the quotes for $'\xXX' and come back. */
bool hf_shell_word(const char *text, char *out, size_t size)
{
    struct hf_buf word;

    if (text[0] != '\0' && text[strspn(text, shell_plain)] == '\0')
        return snprintf(out, size, "%s", text) < (int)size;
    hf_buf_init(&word, size);
    hf_buf_append_string(&word, "'");
    while (*text != '\0') {
        size_t visible = hf_text_visible(text);
        if (*text == '\'')
            hf_buf_append_string(&word, "'\\''");
        else if (visible > 0)
            hf_buf_append(&word, text, visible);
        else
            hf_buf_append_format(&word, "'$'\\x%02x''", (unsigned char)*text);
        text += visible > 0 ? visible : 1;
    }
    hf_buf_append(&word, "'", 2);
    bool fits = word.failed == HF_OK;
    if (fits)
        memcpy(out, word.data, word.size);
    hf_buf_release(&word);
    return fits;
}

void hf_shell_word_add(struct hf_buf *line, const char *text)
{
    char word[WORD_SIZE];

    if (!hf_shell_word(text, word, sizeof word)) {
        line->failed = HF_TOO_LARGE;
        return;
    }
    hf_redact_urls(word);
    hf_buf_append_format(line, " %s", word);
}
