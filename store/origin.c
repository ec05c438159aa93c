#include "store/origin.h"

#include <string.h>

#define ORIGIN_KEY HF_BYTES_OF_STRING("/meta/origin")

struct hf_id hf_origin_of(struct hf_keyspace ks, const struct hf_id *store_id)
{
    struct hf_id origin = *store_id;
    struct hf_entry entry;

    if (hf_keyspace_get(ks, ORIGIN_KEY, &entry) && entry.value.size == sizeof origin.bytes)
        memcpy(origin.bytes, entry.value.data, sizeof origin.bytes);
    return origin;
}

bool hf_origin_keep(struct hf_keyspace *ks, const struct hf_id *store_id, uint64_t revision)
{
    static const struct hf_session_id no_session;
    const struct hf_id origin = hf_origin_of(*ks, store_id);

    return hf_keyspace_put(ks, ORIGIN_KEY, (struct hf_bytes){origin.bytes, sizeof origin.bytes},
                           no_session, revision);
}
