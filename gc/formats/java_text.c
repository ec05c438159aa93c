#include "gc/formats/java_text.h"

#include "base/text.h"
#include "base/uri.h"

#include <string.h>

/* Java's modified UTF-8 writes a character beyond the basic plane as two surrogates. */
void hf_modified_utf8_decode(char *text)
{
    uint8_t *to = (uint8_t *)text;

    for (const uint8_t *at = to; *at != 0;) {
        if (at[0] != 0xed || (at[1] & 0xf0) != 0xa0 || at[2] == 0 || at[3] != 0xed ||
            (at[4] & 0xf0) != 0xb0 || at[5] == 0) {
            *to++ = *at++;
            continue;
        }
        uint32_t c = 0x10000 + ((at[1] & 0x0fu) << 16 | (at[2] & 0x3fu) << 10 |
                                (at[4] & 0x0fu) << 6 | (at[5] & 0x3fu));
        at += 6;
        *to++ = (uint8_t)(0xf0 | c >> 18);
        for (int shift = 12; shift >= 0; shift -= 6)
            *to++ = (uint8_t)(0x80 | (c >> shift & 0x3f));
    }
    *to = 0;
}

void hf_append_modified_utf8(struct hf_buf *out, struct hf_bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        const uint8_t *c = text.data + i;
        if (c[0] < 0xf0 || text.size - i < 4) {
            hf_buf_append_u8(out, c[0]);
            continue;
        }
        uint32_t code =
            ((c[0] & 7u) << 18 | (c[1] & 0x3fu) << 12 | (c[2] & 0x3fu) << 6 | (c[3] & 0x3fu)) -
            0x10000;
        const uint32_t units[] = {0xd800 | (code >> 10 & 0x3ff), 0xdc00 | (code & 0x3ff)};
        for (size_t k = 0; k < HF_COUNT_OF(units); k++) {
            hf_buf_append_u8(out, 0xed);
            hf_buf_append_u8(out, (uint8_t)(0x80 | (units[k] >> 6 & 0x3f)));
            hf_buf_append_u8(out, (uint8_t)(0x80 | (units[k] & 0x3f)));
        }
        i += 3;
    }
}

/* The size of the character at the start of `text` if java.net.URI encodes it, and otherwise 0. Beyond
 * ASCII it encodes only control characters and spaces. */
static size_t quoted_size(struct hf_bytes text)
{
    const uint8_t *c = text.data;

    if (c[0] < 0x80)
        return c[0] <= ' ' || c[0] == 0x7f || strchr("\"#%<>?[]^`{|}", c[0]) != NULL ? 1 : 0;
    if (c[0] == 0xc2 && text.size >= 2)
        return c[1] <= 0xa0 ? 2 : 0;
    if ((c[0] & 0xf0) != 0xe0 || text.size < 3)
        return 0;
    const unsigned code = (c[0] & 0x0fu) << 12 | (c[1] & 0x3fu) << 6 | (c[2] & 0x3fu);
    const bool is_space = code == 0x1680 || (code >= 0x2000 && code <= 0x200a) || code == 0x2028 ||
                          code == 0x2029 || code == 0x202f || code == 0x205f || code == 0x3000;
    return is_space ? 3 : 0;
}

void hf_append_quoted_uri(struct hf_buf *out, struct hf_bytes uri)
{
    size_t at = uri.size - hf_uri_parse_bytes(uri).path_size;

    hf_buf_append(out, uri.data, at);
    while (at < uri.size) {
        size_t size = quoted_size((struct hf_bytes){uri.data + at, uri.size - at});
        if (size == 0)
            hf_buf_append_u8(out, uri.data[at++]);
        for (; size > 0; size--)
            hf_buf_append_format(out, "%%%02X", uri.data[at++]);
    }
}

bool hf_java_string(const struct hf_java *string, char *out, size_t size)
{
    if (string == NULL || string->kind != HF_JAVA_STRING || !hf_bytes_text(string->text, out, size))
        return false;
    hf_modified_utf8_decode(out);
    return true;
}

bool hf_java_path(const struct hf_java *path, char *out, size_t size)
{
    if (!hf_java_string(hf_java_child(hf_java_child(path, "uri"), "string"), out, size))
        return false;
    hf_percent_decode(out, "");
    return true;
}
