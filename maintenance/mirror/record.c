/* The text is only split here. Jansson parses everything outside "files", and names with escapes. */
#include "maintenance/mirror/record.h"

#include "backends/common/json_buf.h"
#include "gc/files.h"

#include <ctype.h>
#include <string.h>

enum {
    WINDOW_SIZE = 16 * 1024,
    /* The text, and the number of values, outside "files". */
    HEAD_SIZE_MAX = 64 * 1024,
    HEAD_VALUES_MAX = 256,
    END = -1,
};

struct reader {
    const struct hf_metadata_source *source;
    enum hf_status (*file)(void *arg, const char *name, uint64_t size);
    void *arg;
    /* A failure of the source or of `file`. */
    enum hf_status status;
    struct hf_error *err;
    uint8_t window[WINDOW_SIZE];
    size_t at, size;
    uint64_t total;
    bool has_files;
};

static int peek(struct reader *r)
{
    if (r->at == r->size && r->status == HF_OK && r->total <= HF_MIRROR_RECORD_MAX) {
        r->at = 0;
        r->status = r->source->read(r->source->arg, r->window, WINDOW_SIZE, &r->size, r->err);
        r->size = r->status == HF_OK ? r->size : 0;
        r->total += r->size;
    }
    return r->at < r->size ? r->window[r->at] : END;
}

static int peek_token(struct reader *r)
{
    int c;

    while ((c = peek(r)) == ' ' || c == '\n' || c == '\r' || c == '\t')
        r->at++;
    return c;
}

static bool take(struct reader *r, int c)
{
    const bool is_next = peek_token(r) == c;

    r->at += is_next;
    return is_next;
}

/* Appends a string with its quotes. */
static bool string_copy(struct reader *r, struct hf_buf *out)
{
    bool is_escaped = false;
    int c;

    if (!take(r, '"') || !hf_buf_append_u8(out, '"'))
        return false;
    while ((c = peek(r)) != END && hf_buf_append_u8(out, (uint8_t)c)) {
        r->at++;
        if (c == '"' && !is_escaped)
            return true;
        is_escaped = c == '\\' && !is_escaped;
    }
    return false;
}

static bool size_read(struct reader *r, uint64_t *out)
{
    if (!isdigit(peek_token(r)))
        return false;
    for (*out = 0; isdigit(peek(r)); r->at++) {
        if (*out > INT64_MAX / 10)
            return false;
        *out = *out * 10 + (uint64_t)(peek(r) - '0');
    }
    return true;
}

static bool file_read(struct reader *r, struct hf_buf *name)
{
    json_auto_t *decoded = NULL;
    uint64_t size;

    hf_buf_clear(name);
    if (!string_copy(r, name) || !take(r, ':') || !size_read(r, &size))
        return false;
    if (memchr(name->data, '\\', name->size) != NULL &&
        (decoded = json_loadb((const char *)name->data, name->size, JSON_DECODE_ANY, NULL)) == NULL)
        return false;
    name->data[name->size - 1] = '\0';
    r->status = r->file(
        r->arg, decoded != NULL ? json_string_value(decoded) : (const char *)name->data + 1, size);
    return r->status == HF_OK;
}

static bool files_read(struct reader *r)
{
    hf_auto_buf struct hf_buf name = HF_BUF((size_t)2 * HF_GC_FILES_PATH_MAX);

    if (!take(r, '{'))
        return false;
    if (take(r, '}'))
        return true;
    do {
        if (!file_read(r, &name))
            return false;
    } while (take(r, ','));
    return take(r, '}');
}

/* Appends the record with null in the place of its files. */
static bool head_copy(struct reader *r, struct hf_buf *head)
{
    size_t values = 0;
    int depth = 0;

    for (int c; (c = peek_token(r)) != END && values <= HEAD_VALUES_MAX && head->failed == HF_OK;) {
        const size_t before = head->size;
        if (c != '"') {
            depth += (c == '{' || c == '[') - (c == '}' || c == ']');
            values += c == '{' || c == '[' || c == ',';
            hf_buf_append_u8(head, r->window[r->at++]);
        } else if (!string_copy(r, head)) {
            return false;
        } else if (depth == 1 &&
                   hf_bytes_equal((struct hf_bytes){head->data + before, head->size - before},
                                  HF_BYTES_OF_STRING("\"files\"")) &&
                   take(r, ':')) {
            r->has_files = files_read(r);
            if (!r->has_files)
                return false;
            hf_buf_append_string(head, ":null");
        }
    }
    return peek(r) == END && head->failed == HF_OK && r->total <= HF_MIRROR_RECORD_MAX;
}

enum hf_status hf_mirror_record_read(const struct hf_metadata_source *source,
                                     enum hf_status (*file)(void *arg, const char *name,
                                                            uint64_t size),
                                     void *arg, json_t **out, struct hf_error *err)
{
    hf_auto_buf struct hf_buf head = HF_BUF(HEAD_SIZE_MAX);
    struct reader r = {.source = source, .file = file, .arg = arg, .err = err};
    json_auto_t *record =
        head_copy(&r, &head) ? json_loadb((const char *)head.data, head.size, 0, NULL) : NULL;

    if (r.status != HF_OK)
        return r.status;
    if (hf_json_int(record, "format") != HF_MIRROR_FORMAT || !r.has_files)
        return hf_error_set(err, HF_FOREIGN,
                            "its record is corrupt, or from a newer version of Holdfast");
    json_object_del(record, "files");
    *out = json_incref(record);
    return HF_OK;
}
