#include "maintenance/inventory/tree/names.h"

#include <string.h>

#define IS(name, text) \
    ((name).size == sizeof(text) - 1 && memcmp((name).data, text, sizeof(text) - 1) == 0)

enum hf_job_part hf_job_part_of(struct hf_bytes name, uint64_t *out_id)
{
    if (hf_gc_chk_parse(name, out_id))
        return HF_PART_CHECKPOINT;
    *out_id = 0;
    if (IS(name, "shared") || IS(name, "taskowned"))
        return HF_PART_STATE;
    return IS(name, "dstl") ? HF_PART_CHANGELOG : HF_PART_NONE;
}

bool hf_name_is_in_work_dir(struct hf_bytes name)
{
    return IS(name, "trash") || IS(name, "replaced") || IS(name, "plans") || IS(name, "pins") ||
           IS(name, "running") || IS(name, "sources") || IS(name, "borrowers") ||
           IS(name, "restored") || IS(name, "progress") || IS(name, "audit") ||
           IS(name, "audit.1") || IS(name, "lock");
}

bool hf_name_is_result_store(struct hf_bytes name)
{
    return IS(name, "job-result-store") || IS(name, "application-result-store");
}

bool hf_name_is_series(struct hf_bytes name)
{
    const size_t key = HF_SERIES_KEY_SIZE;
    const size_t job = name.size > 7 + key ? HF_GC_JOB_SIZE + 1 : 0;

    return name.size == 7 + job + key && memcmp(name.data, "mirror-", 7) == 0 &&
           (job == 0 || (hf_gc_job_is_valid((struct hf_bytes){name.data + 7, job - 1}) &&
                         name.data[6 + job] == '-')) &&
           hf_hex_is((struct hf_bytes){name.data + 7 + job, key}, key);
}

bool hf_name_is_savepoint(struct hf_bytes name)
{
    return name.size == 29 && memcmp(name.data, "savepoint-", 10) == 0 &&
           hf_hex_is((struct hf_bytes){name.data + 10, 6}, 6) && name.data[16] == '-' &&
           hf_hex_is((struct hf_bytes){name.data + 17, 12}, 12);
}
