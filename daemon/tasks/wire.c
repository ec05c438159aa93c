#include "daemon/tasks/wire.h"

#include "base/memory.h"

#include <string.h>

enum { NO_JSON = 0xff };

struct hf_wire hf_wire_writer(void)
{
    return (struct hf_wire){.message = HF_BUF(HF_WIRE_MAX)};
}

struct hf_wire hf_wire_reader(struct hf_buf *message)
{
    struct hf_wire w = {.message = *message, .reads = true};

    hf_reader_init(&w.reader, hf_buf_bytes(message));
    *message = HF_BUF(HF_WIRE_MAX);
    return w;
}

struct hf_wire hf_wire_take(struct hf_wire *w)
{
    const struct hf_wire taken = *w;

    *w = hf_wire_writer();
    return taken;
}

void hf_wire_release(struct hf_wire *w)
{
    hf_buf_release(&w->message);
    *w = hf_wire_writer();
}

bool hf_wire_is_good(const struct hf_wire *w)
{
    return !w->has_failed && !w->reader.failed && w->message.failed == HF_OK;
}

void hf_wire_fail(struct hf_wire *w)
{
    w->has_failed = w->reader.failed = true;
}

bool hf_wire_has_more(const struct hf_wire *w)
{
    return hf_wire_is_good(w) && hf_reader_left(&w->reader) > 0;
}

struct hf_wire hf_wire_over(struct hf_bytes bytes)
{
    return (struct hf_wire){.reads = true, .reader.bytes = bytes};
}

void hf_wire_plain(struct hf_wire *w, void *value, size_t size)
{
    if (!w->reads) {
        hf_buf_append(&w->message, value, size);
        return;
    }
    const struct hf_bytes bytes = hf_reader_take(&w->reader, size);
    if (bytes.size == size && size > 0)
        memcpy(value, bytes.data, size);
    else
        memset(value, 0, size);
}

void hf_wire_bytes(struct hf_wire *w, struct hf_bytes *bytes)
{
    if (w->reads)
        *bytes = hf_reader_sized(&w->reader);
    else
        hf_buf_append_sized(&w->message, *bytes);
}

void hf_wire_borrowed(struct hf_wire *w, const char **text)
{
    struct hf_bytes bytes = {0};

    if (!w->reads && *text != NULL)
        bytes = (struct hf_bytes){(const uint8_t *)*text, strlen(*text) + 1};
    hf_wire_bytes(w, &bytes);
    if (w->reads)
        *text = bytes.size > 0 && bytes.data[bytes.size - 1] == 0 ? (const char *)bytes.data : NULL;
}

void hf_wire_chars(struct hf_wire *w, char *text, size_t size)
{
    struct hf_bytes bytes = {(const uint8_t *)text, w->reads ? 0 : strnlen(text, size - 1)};

    hf_wire_bytes(w, &bytes);
    if (w->reads && !hf_bytes_text(bytes, text, size)) {
        text[0] = '\0';
        hf_wire_fail(w);
    }
}

void hf_wire_error(struct hf_wire *w, struct hf_error *error)
{
    HF_WIRE(w, error->status);
    HF_WIRE_CHARS(w, error->text);
}

void hf_wire_text(struct hf_wire *w, char **text)
{
    const char *borrowed = *text;

    hf_wire_borrowed(w, &borrowed);
    if (!w->reads)
        return;
    hf_free(*text);
    *text = borrowed != NULL ? hf_strdup(borrowed) : NULL;
    if (borrowed != NULL && *text == NULL)
        hf_wire_fail(w);
}

void *hf_wire_list(struct hf_wire *w, void *list, size_t *count, size_t size)
{
    struct hf_bytes bytes = {list, *count * size};
    size_t capacity = 1;

    hf_wire_bytes(w, &bytes);
    if (!w->reads)
        return list;
    hf_free(list);
    *count = bytes.size / size;
    while (capacity < *count)
        capacity *= 2;
    list = *count > 0 ? hf_calloc(capacity, size) : NULL;
    if (list != NULL)
        return memcpy(list, bytes.data, *count * size);
    if (*count > 0)
        hf_wire_fail(w);
    *count = 0;
    return NULL;
}

/* ---------------------------------------------------------------------------- JSON */

/* Not as JSON text, because a path need not be UTF-8. */
static void json_write(struct hf_wire *w, json_t *json)
{
    const char *key;
    json_t *member;

    hf_buf_append_u8(&w->message, json != NULL ? (uint8_t)json_typeof(json) : NO_JSON);
    if (json_is_string(json)) {
        hf_buf_append_sized(&w->message, (struct hf_bytes){(const uint8_t *)json_string_value(json),
                                                           json_string_length(json)});
    } else if (json_is_integer(json)) {
        hf_buf_append_u64(&w->message, (uint64_t)json_integer_value(json));
    } else if (json_is_real(json)) {
        hf_wire_plain(w, &(double){json_real_value(json)}, sizeof(double));
    } else if (json_is_array(json) || json_is_object(json)) {
        hf_buf_append_u32(&w->message, (uint32_t)(json_array_size(json) + json_object_size(json)));
        for (size_t i = 0; i < json_array_size(json); i++)
            json_write(w, json_array_get(json, i));
        json_object_foreach(json, key, member)
        {
            hf_wire_borrowed(w, &key);
            json_write(w, member);
        }
    }
}

static json_t *json_read(struct hf_wire *w);

static json_t *members_read(struct hf_wire *w, json_t *json)
{
    for (uint32_t left = hf_reader_u32(&w->reader); left > 0 && hf_wire_is_good(w); left--) {
        const char *key = NULL;
        if (json_is_object(json))
            hf_wire_borrowed(w, &key);
        json_t *member = json_read(w);
        if ((json_is_object(json) ? json_object_set_new_nocheck(json, key, member)
                                  : json_array_append_new(json, member)) != 0)
            hf_wire_fail(w);
    }
    return json;
}

static json_t *json_read(struct hf_wire *w)
{
    const uint8_t type = hf_reader_u8(&w->reader);
    struct hf_bytes bytes;
    json_t *json;
    double real;

    switch (hf_wire_is_good(w) ? type : NO_JSON) {
    case NO_JSON:
        return NULL;
    case JSON_OBJECT:
    case JSON_ARRAY:
        json = members_read(w, type == JSON_OBJECT ? json_object() : json_array());
        break;
    case JSON_STRING:
        bytes = hf_reader_sized(&w->reader);
        json = json_stringn_nocheck(bytes.size > 0 ? (const char *)bytes.data : "", bytes.size);
        break;
    case JSON_INTEGER:
        json = json_integer((json_int_t)hf_reader_u64(&w->reader));
        break;
    case JSON_REAL:
        HF_WIRE(w, real);
        json = json_real(real);
        break;
    default:
        return type == JSON_NULL ? json_null() : json_boolean(type == JSON_TRUE);
    }
    if (json == NULL)
        hf_wire_fail(w);
    return json;
}

void hf_wire_json(struct hf_wire *w, json_t **json)
{
    if (!w->reads) {
        json_write(w, *json);
        return;
    }
    json_decref(*json);
    *json = json_read(w);
}
