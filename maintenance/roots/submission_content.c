#include "maintenance/roots/submission_content.h"

#include <jansson.h>
#include <string.h>

bool hf_submission_record_parse(struct hf_bytes content, char *out, size_t size)
{
    json_auto_t *record = json_loadb((const char *)content.data, content.size, 0, NULL);
    const char *path = json_string_value(json_object_get(record, "restore_path"));

    if (json_integer_value(json_object_get(record, "format")) != 1 || path == NULL ||
        strlen(path) >= size)
        return false;
    memcpy(out, path, strlen(path) + 1);
    return true;
}

char *hf_submission_record_text(const char *restore_path)
{
    json_auto_t *record = json_pack("{s:i, s:s?}", "format", 1, "restore_path", restore_path);

    return json_dumps(record, JSON_COMPACT);
}
