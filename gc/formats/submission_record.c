#include "gc/formats/submission_record.h"

#include "base/mutant.h"

#include <jansson.h>
#include <string.h>

#define PREFIX "blob_holdfast-"

enum hf_submission_record hf_submission_record_of(struct hf_bytes name,
                                                  const struct hf_store_ids *stores)
{
    const size_t start = strlen(PREFIX);

    if (name.size < start + HF_STORE_ID_DIGITS ||
        !hf_bytes_start_with(name, HF_BYTES_OF_STRING(PREFIX)) || HF_MUTANT(records_count_as_jars))
        return HF_NO_RECORD;
    const struct hf_bytes store = {name.data + start, HF_STORE_ID_DIGITS};
    return hf_bytes_equal(store, HF_BYTES_OF_STRING(stores->at[0])) ||
                   hf_bytes_equal(store, HF_BYTES_OF_STRING(stores->at[1]))
               ? HF_OWN_RECORD
               : HF_FOREIGN_RECORD;
}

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
