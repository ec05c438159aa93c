#include "backends/common/json_buf.h"

/* Called by jansson for each piece of the text; -1 ends the dump. */
static int append_cb(const char *text, size_t size, void *arg)
{
    return hf_buf_append(arg, text, size) ? 0 : -1;
}

bool hf_json_append(struct hf_buf *out, const json_t *value, size_t flags)
{
    return json_dump_callback(value, append_cb, out, flags) == 0;
}

json_t *hf_json_member(json_t *object, const char *key)
{
    if (json_object_get(object, key) == NULL &&
        json_object_set_new(object, key, json_object()) != 0)
        return NULL;
    return json_object_get(object, key);
}
