#include "maintenance/roots/checkpoint_object.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"

const char *hf_checkpoint_object(const json_t *entry)
{
    return hf_json_text(json_object_get(entry, "properties"), "object");
}

enum hf_status hf_checkpoint_object_stored(struct hf_bytes properties, char **out_uri)
{
    json_auto_t *parsed = properties.size > 0
                              ? json_loadb((const char *)properties.data, properties.size, 0, NULL)
                              : json_object();
    char *uri = parsed != NULL ? hf_strdup(hf_json_text(parsed, "object")) : NULL;

    if (uri == NULL)
        return HF_NO_MEMORY;
    *out_uri = uri;
    return HF_OK;
}
