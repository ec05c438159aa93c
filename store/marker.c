#include "store/marker.h"

enum hf_status hf_marker_check(const char *url, struct hf_bytes marker, struct hf_id *out_id,
                               uint64_t *out_wall_ms, struct hf_error *err)
{
    struct hf_error why = {0};

    if (hf_store_meta_decode(marker, out_id, out_wall_ms, &why) == HF_OK)
        return HF_OK;
    return hf_error_set(
        err, why.status,
        HF_STORE_META_NAME
        " in %.250s: %.100s; nothing was changed. Use another directory, restore this "
        "object from a backup, or run the version that wrote it",
        url, why.text);
}

enum hf_status hf_marker_check_copy(const char *url, struct hf_bytes marker, struct hf_id *out_id,
                                    uint64_t *out_wall_ms, struct hf_error *err)
{
    struct hf_error why = {0};

    if (hf_store_meta_decode(marker, out_id, out_wall_ms, &why) == HF_OK)
        return HF_OK;
    return hf_error_set(err, why.status,
                        HF_STORE_COPY_META_NAME
                        " in %.250s: %.100s; nothing was changed. " HF_STORE_COPY_META_ADVICE,
                        url, why.text);
}

enum hf_status hf_marker_missing_error(const char *url, const char *example, struct hf_error *err)
{
    return hf_error_set(
        err, HF_FOREIGN,
        "%.250s is not empty (for example '%.90s') and has no %s: it is not a Holdfast store, or "
        "its marker was lost; use an empty directory, or restore the marker from a backup",
        url, example, HF_STORE_META_NAME);
}
