#include "gc/formats/blank_files.h"

#include <string.h>

enum { HEAD_SIZE_MIN = 8 };

bool hf_blank_is_fault(const struct hf_metadata_handle *handle)
{
    return handle->part != HF_METADATA_OPERATOR_RAW && handle->part != HF_METADATA_KEYED_RAW &&
           !hf_bytes_start_with(handle->local_name, HF_BYTES_OF_STRING("OPTIONS-"));
}

bool hf_blank_is_head(struct hf_bytes head)
{
    static const uint8_t zeros[HF_BLANK_HEAD_SIZE];

    return head.size >= HEAD_SIZE_MIN &&
           memcmp(head.data, zeros, head.size < sizeof zeros ? head.size : sizeof zeros) == 0;
}
