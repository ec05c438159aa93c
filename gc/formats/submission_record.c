#include "gc/formats/submission_record.h"

#include "base/mutant.h"
#include "base/text.h"

#include <string.h>

bool hf_is_fallback_records(struct hf_bytes directory)
{
    static const char name[] = "/" HF_FALLBACK_RECORDS;
    const size_t size = sizeof name - 1;

    return directory.size >= size &&
           memcmp(directory.data + directory.size - size, name, size) == 0;
}

bool hf_is_waiting_result(struct hf_bytes name)
{
    return hf_bytes_start_with(name, HF_BYTES_OF_STRING(HF_WAITING_RESULT_PREFIX));
}

bool hf_is_run_file(const char *name)
{
    return strncmp(name, HF_RUN_FILE_PREFIX, strlen(HF_RUN_FILE_PREFIX)) == 0;
}

enum hf_submission_record hf_submission_record_of(struct hf_bytes name,
                                                  const struct hf_store_ids *stores)
{
    const size_t start = strlen(HF_SUBMISSION_RECORD_PREFIX);

    if (name.size < start + HF_STORE_ID_DIGITS ||
        !hf_bytes_start_with(name, HF_BYTES_OF_STRING(HF_SUBMISSION_RECORD_PREFIX)) ||
        HF_MUTANT(records_count_as_jars))
        return HF_NO_RECORD;
    const struct hf_bytes store = {name.data + start, HF_STORE_ID_DIGITS};
    return hf_bytes_equal(store, HF_BYTES_OF_STRING(stores->at[0])) ||
                   hf_bytes_equal(store, HF_BYTES_OF_STRING(stores->at[1]))
               ? HF_OWN_RECORD
               : HF_FOREIGN_RECORD;
}

void hf_submission_record_store(struct hf_bytes name, char out[HF_STORE_ID_DIGITS + 1])
{
    const uint8_t *id = name.data + strlen(HF_SUBMISSION_RECORD_PREFIX);

    /* The ID appears in messages and in suggested commands. */
    for (size_t i = 0; i < HF_STORE_ID_DIGITS; i++)
        out[i] = hf_hex_is((struct hf_bytes){id + i, 1}, 1) ? (char)id[i] : '_';
    out[HF_STORE_ID_DIGITS] = '\0';
}
