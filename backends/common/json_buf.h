/* backends/common/json_buf.h: what jansson lacks: JSON written into a struct hf_buf, whose size has
 * a limit, where json_dumps would take as much memory as the value needs; members that are made
 * when they are missing, and texts that are never NULL. */
#ifndef HF_BACKENDS_COMMON_JSON_BUF_H
#define HF_BACKENDS_COMMON_JSON_BUF_H

#include "base/bytes.h"

#include <jansson.h>

/* Appends the value as text; flags as for json_dumps. False: the buffer's limit is reached
 * (out->failed says so), there is no memory, or the value cannot be written. A part of it may be
 * in the buffer then. */
bool hf_json_append(struct hf_buf *out, const json_t *value, size_t flags);

/* The object below a key, borrowed, which is made when it is missing. NULL: no memory. `object` may
 * be such a NULL, so calls can be nested. */
json_t *hf_json_member(json_t *object, const char *key);

/* object[key], borrowed; "": it is missing, or no text. */
static inline const char *hf_json_text(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text != NULL ? text : "";
}

/* The same for a number; 0: it is missing, or no whole number. */
static inline json_int_t hf_json_int(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

#endif
