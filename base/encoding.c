#include "base/encoding.h"

#include <string.h>

static bool append_character(struct hf_buf *out, unsigned code)
{
    uint8_t bytes[4];
    size_t size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;

    for (size_t i = size; i > 1; i--, code >>= 6)
        bytes[i - 1] = (uint8_t)(0x80 | (code & 0x3f));
    bytes[0] = (uint8_t)(size == 1 ? code : ((0xf00U >> size) & 0xff) | code);
    return hf_buf_append(out, bytes, size);
}

/* UTF-16 as UTF-8. Half a pair of surrogates becomes U+FFFD. */
static bool from_utf16(struct hf_buf *out, struct hf_bytes in, bool is_little)
{
    unsigned high = 0;

    for (size_t i = 0; i + 1 < in.size; i += 2) {
        unsigned unit = is_little ? in.data[i] | (unsigned)in.data[i + 1] << 8
                                  : (unsigned)in.data[i] << 8 | in.data[i + 1];
        bool is_low = unit >= 0xdc00 && unit < 0xe000;
        if (high != 0 && is_low)
            unit = 0x10000 + ((high - 0xd800) << 10) + (unit - 0xdc00);
        else if (high != 0 || is_low)
            unit = 0xfffd;
        high = unit >= 0xd800 && unit < 0xdc00 ? unit : 0;
        if (high == 0 && !append_character(out, unit))
            return false;
    }
    return true;
}

bool hf_encoding_utf8(struct hf_buf *out, struct hf_bytes in, struct hf_bytes *out_text)
{
    const uint8_t *b = in.data;
    bool is_little = in.size >= 2 && ((b[0] == 0xff && b[1] == 0xfe) || (b[0] != 0 && b[1] == 0));
    bool is_big = in.size >= 2 && ((b[0] == 0xfe && b[1] == 0xff) || (b[0] == 0 && b[1] != 0));

    *out_text = in;
    if (is_little || is_big) {
        /* Room for all of it at once: a buffer that grows would leave its old memory behind. */
        if (!hf_buf_reserve(out, in.size + in.size / 2) || !from_utf16(out, in, is_little))
            return false;
        *out_text = hf_buf_bytes(out);
    }
    if (out_text->size >= 3 && memcmp(out_text->data, "\xef\xbb\xbf", 3) == 0)
        *out_text = (struct hf_bytes){out_text->data + 3, out_text->size - 3};
    return true;
}

const char *hf_encoding_hidden(struct hf_bytes text)
{
    return text.size > 0 && memmem(text.data, text.size, "\xc2\xa0", 2) != NULL
               ? "not YAML: the file contains a no-break space, probably copied from a web page; "
                 "replace it with a normal space"
               : NULL;
}

size_t hf_encoding_mend(char *text, size_t size, size_t room)
{
    struct hf_bytes found = {0};
    hf_auto_buf struct hf_buf converted = HF_BUF(2 * size);

    if (hf_encoding_utf8(&converted, (struct hf_bytes){(const uint8_t *)text, size}, &found) &&
        found.size < room) {
        memmove(text, found.data, found.size);
        size = found.size;
    }
    if (converted.data != NULL)
        explicit_bzero(converted.data, converted.capacity);
    text[size] = '\0';
    return size;
}
