/* base/bytes.h: borrowed bytes, growing buffers with a limit, and checked readers and writers
 * of the stored formats.
 *
 * All integers are big-endian, and a "sized" field is its size (4 bytes) followed by its bytes,
 * as in docs/internals/storage-format.md. Nothing here trusts what it reads: a size from a damaged object
 * can neither pass the end of the bytes nor the limit of a buffer.
 *
 *   hf_buf_init(&out, LIMIT);                     hf_reader_init(&in, bytes);
 *   hf_buf_append_u32(&out, count);               count = hf_reader_u32(&in);
 *   hf_buf_append_sized(&out, name);              name = hf_reader_sized(&in);
 *   if (out.failed != HF_OK) ...                  if (in.failed) ...
 *
 * Nothing is locked: a buffer and a reader belong to one thread at a time. */
#ifndef HF_BASE_BYTES_H
#define HF_BASE_BYTES_H

#include "base/assert.h"
#include "base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Borrowed bytes: valid as long as the memory of their owner. No NUL at the end. `data` may be
 * NULL when size is 0. */
struct hf_bytes {
    const uint8_t *data;
    size_t size;
};

/* Without the NUL. Evaluates its argument twice, so it must have no side effects. */
#define HF_BYTES_OF_STRING(text) ((struct hf_bytes){(const uint8_t *)(text), strlen(text)})

bool hf_bytes_equal(struct hf_bytes a, struct hf_bytes b);
/* Negative, 0 or positive. memcmp order, the shorter first: that of keys and of names in the
 * log. */
int hf_bytes_compare(struct hf_bytes a, struct hf_bytes b);
bool hf_bytes_start_with(struct hf_bytes bytes, struct hf_bytes prefix);
/* Copies them as a text. False: they do not fit, or have a NUL, which would end the text early;
 * `out` is as it was then. */
bool hf_bytes_text(struct hf_bytes bytes, char *out, size_t size);
/* The length of a path without the slashes at its end. least: 1 where "/" is a path of its own,
 * else 0. */
size_t hf_path_size(const char *path, size_t least);
/* Whether the path goes through the folder, at any depth. Slashes at the folder's end do not
 * count. */
bool hf_path_is_below(const char *path, const char *folder);

/* A buffer that grows up to a limit fixed when it is made, so that no input can take all
 * memory. An append that would pass the limit, or finds no memory, leaves the buffer as it was,
 * sets `failed`, and returns false. Later appends fail as well, so a chain of appends needs one
 * check at its end. `failed` is HF_OK, HF_TOO_LARGE or HF_NO_MEMORY. */
struct hf_buf {
    uint8_t *data;
    size_t size;
    size_t capacity;
    size_t limit; /* in bytes */
    enum hf_status failed;
};

/* Allocates nothing, so it cannot fail. */
void hf_buf_init(struct hf_buf *buf, size_t limit);
void hf_buf_release(struct hf_buf *buf); /* frees; the buffer can be used again */
/* A local buffer that is released when it goes out of scope:
 *   hf_auto_buf struct hf_buf text = HF_BUF(LIMIT); */
#define HF_BUF(limit_bytes) ((struct hf_buf){.limit = (limit_bytes)})
#define hf_auto_buf __attribute__((cleanup(hf_buf_release)))
void hf_buf_clear(struct hf_buf *buf); /* empties, keeps the memory, forgets the failure */
/* The same, but memory of more than `keep` bytes is freed. */
void hf_buf_clear_to(struct hf_buf *buf, size_t keep);
/* Borrowed: valid until the buffer grows, is consumed or released. */
struct hf_bytes hf_buf_bytes(const struct hf_buf *buf);
/* Makes room for `more` bytes beyond the size, so that the following appends of so much cannot
 * fail. */
bool hf_buf_reserve(struct hf_buf *buf, size_t more);
bool hf_buf_append(struct hf_buf *buf, const void *data, size_t size);
bool hf_buf_append_string(struct hf_buf *buf, const char *text);
/* As printf. Needs room for one byte more than the text, which the size does not count. */
bool hf_buf_append_format(struct hf_buf *buf, const char *format, ...) HF_PRINTF(2, 3);
/* Writes the last `size` bytes of the value, big-endian, over those that are there. */
void hf_set_number(uint8_t *at, size_t size, uint64_t value);
/* Integers are appended big-endian, as all stored formats have them. */
bool hf_buf_append_u8(struct hf_buf *buf, uint8_t value);
bool hf_buf_append_u32(struct hf_buf *buf, uint32_t value);
bool hf_buf_append_u64(struct hf_buf *buf, uint64_t value);
bool hf_buf_append_sized(struct hf_buf *buf, struct hf_bytes bytes); /* u32 size, bytes */
/* Removes the first n bytes by moving the rest: consume once for each piece read, not for each
 * item in it. */
void hf_buf_consume(struct hf_buf *buf, size_t n);
/* Gives the memory away, to be freed by the caller with hf_free, and leaves the buffer empty.
 * NULL if it never held anything. */
uint8_t *hf_buf_steal(struct hf_buf *buf, size_t *out_size);

/* Reads a stored format without a check after each field. After the first read past the end
 * `failed` is true, `failed_at` is the offset of that read, and every read yields zero or
 * empty. Check `failed` before the values are used. */
struct hf_reader {
    struct hf_bytes bytes;
    size_t at;
    size_t failed_at;
    bool failed;
};

/* The bytes are borrowed: what is read out of them is valid as long as they are. */
void hf_reader_init(struct hf_reader *reader, struct hf_bytes bytes);
size_t hf_reader_left(const struct hf_reader *reader);
/* Integers are big-endian. */
uint8_t hf_reader_u8(struct hf_reader *reader);
uint32_t hf_reader_u32(struct hf_reader *reader);
uint64_t hf_reader_u64(struct hf_reader *reader);
struct hf_bytes hf_reader_take(struct hf_reader *reader, size_t size); /* borrowed */
struct hf_bytes hf_reader_sized(struct hf_reader *reader);             /* u32 size, bytes */

/* Lower-case hex with a NUL. `out` holds 2 * size + 1 bytes. */
void hf_hex_encode(const void *data, size_t size, char *out);
/* Whether these are so many lower-case digits, as ids are written. */
bool hf_hex_is(struct hf_bytes text, size_t digits);
/* The value of a lower- or upper-case digit; -1 for anything else. */
int hf_hex_digit(char c);
/* False: text_size is not 2 * size, or there is another character than a lower- or upper-case
 * digit. Then a part of `out` may have been written. */
bool hf_hex_decode(const char *text, size_t text_size, void *out, size_t size);

/* Appends the standard alphabet of RFC 4648, section 4, on one line with its padding. */
bool hf_base64_encode(struct hf_buf *out, struct hf_bytes bytes);
/* Appends the decoded bytes. Line breaks, blanks and missing padding are accepted: people paste
 * keys from files. False: not base64, or `out` takes no more; then a part may have been
 * appended. */
bool hf_base64_decode(struct hf_buf *out, const char *text);

/* Turns each \u0000 of a JSON text into \ufffd, in place; the size stays. jansson refuses \u0000 in
 * a text, and Flink writes it into stack traces that quote a broken record: without this, the
 * result of such a job could not be stored. */
void hf_json_replace_nul(uint8_t *json, size_t size);

#endif
