#include "rpc/json.h"

#include "base/log.h"
#include "base/memory.h"

#include <stdarg.h>

/* More values than any legitimate request of 1 MiB has. Each costs memory far beyond its text. */
enum { JSON_VALUES_MAX = 50000 };

/* Since hf_json_begin: an allocation failed (`ran_out`), or a value could not be built
 * (`failed`). `loading` is set while a text is parsed. */
static _Thread_local bool ran_out;
static _Thread_local bool failed;
static _Thread_local bool loading;

/* While a text is parsed, every allocation after a failed one fails as well. jansson 2.14 drops
 * the byte for which a token could not grow, and would go on to look for the closing quote
 * behind the token's end. */
static void *json_malloc(size_t size)
{
    void *memory = loading && ran_out ? NULL : hf_malloc(size);

    if (memory == NULL)
        ran_out = true;
    return memory;
}

void hf_json_set_up(void)
{
    json_set_alloc_funcs(json_malloc, hf_free);
}

void hf_json_begin(void)
{
    ran_out = false;
    failed = false;
}

bool hf_json_out_of_memory(void)
{
    return ran_out;
}

bool hf_json_failed(void)
{
    return failed;
}

/* Passes the value through, and records the failure when it is NULL and memory was not the
 * reason. */
static json_t *value_built(json_t *value, const char *function, const char *why)
{
    if (value == NULL && !ran_out) {
        failed = true;
        hf_log_error("json.not_built", "in=%s error=%s", function, hf_log_quote(why).text);
    }
    return value;
}

json_t *hf_json_pack(const char *function, const char *format, ...)
{
    json_error_t where;
    va_list args;

    va_start(args, format);
    json_t *value = json_vpack_ex(&where, 0, format, args);
    va_end(args);
    return value_built(value, function, where.text);
}

/* Parses, and lets no value through that was built in spite of a failed allocation. A failure
 * that was recorded before stays recorded. */
static json_t *value_load(struct hf_bytes bytes, size_t flags, json_error_t *where)
{
    bool before = ran_out;

    ran_out = false;
    loading = true;
    json_t *value = json_loadb((const char *)bytes.data, bytes.size, flags, where);
    loading = false;
    if (ran_out) {
        json_decref(value);
        value = NULL;
    }
    ran_out = ran_out || before;
    return value;
}

/* Counts the signs that begin a value or separate two, outside of texts: an upper bound that
 * needs no memory. */
static size_t values_in(struct hf_bytes bytes)
{
    bool in_text = false;
    size_t values = 0;

    for (size_t i = 0; i < bytes.size; i++) {
        uint8_t c = bytes.data[i];
        if (in_text && c == '\\')
            i++;
        else if (c == '"')
            in_text = !in_text;
        else if (!in_text)
            values += c == '{' || c == '[' || c == ',' || c == ':';
    }
    return values;
}

json_t *hf_json_load(struct hf_bytes bytes, struct hf_error *err)
{
    json_error_t where;

    /* Counted before parsing: "{}" in memory is 79 times as large as its text. */
    if (values_in(bytes) > JSON_VALUES_MAX) {
        hf_error_set(err, HF_INVALID, "the JSON contains more than %d values", JSON_VALUES_MAX);
        return NULL;
    }
    json_t *object = value_load(bytes, JSON_REJECT_DUPLICATES, &where);
    if (object == NULL && ran_out) {
        hf_error_set(err, HF_NO_MEMORY, "no memory for the body");
    } else if (object == NULL) {
        hf_error_set(err, HF_INVALID, "the body is not a JSON object: line %d, column %d: %s",
                     where.line, where.column, where.text);
    } else if (!json_is_object(object)) {
        json_decref(object);
        object = NULL;
        hf_error_set(err, HF_INVALID, "the body must be a JSON object");
    }
    return object;
}

/* json_dumps can return a text that lacks bytes, so the result counts only if no allocation
 * failed. */
char *hf_json_text(const json_t *value, size_t flags)
{
    bool before = ran_out;

    ran_out = false;
    char *text = json_dumps(value, flags);
    if (ran_out) {
        hf_free(text);
        text = NULL;
    }
    ran_out = ran_out || before;
    return text;
}

json_t *hf_json_stored(struct hf_bytes bytes)
{
    return bytes.size == 0 ? NULL : value_load(bytes, JSON_DECODE_ANY, NULL);
}

json_t *hf_json_bytes(struct hf_bytes bytes)
{
    return bytes.size == 0 ? json_null()
                           : value_built(json_stringn((const char *)bytes.data, bytes.size),
                                         __func__, "the text is not UTF-8");
}
