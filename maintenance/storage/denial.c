#include "maintenance/storage/denial.h"

#include "base/memory.h"

#include <string.h>

bool hf_storage_is_denial(const struct hf_error *why)
{
    static const char *const words[] = {
        ": 403 AccessDenied",  /* S3 */
        ": 403 forbidden",     /* GCS */
        ": 403 Authorization", /* Azure */
        "Permission denied",   /* file systems and HDFS */
    };

    for (size_t i = 0; i < HF_COUNT_OF(words); i++) {
        if (strstr(why->text, words[i]) != NULL)
            return true;
    }
    return why->status == HF_FORBIDDEN;
}
