#include "daemon/gc/stored_gaps.h"

#include "store/value.h"

#define KEY "/gaps"

enum { VALUE_VERSION = 1 };

struct stored_gaps {
    struct hf_bytes pairs;
};
static const struct hf_field fields[] = {HF_FIELD(REST, struct stored_gaps, pairs), {0}};

void hf_stored_gaps_read(struct hf_keyspace ks, struct hf_store_gaps *gaps)
{
    struct stored_gaps stored;
    struct hf_reader reader;

    if (!hf_value_get(ks, KEY, fields, &stored))
        return;
    hf_reader_init(&reader, stored.pairs);
    while (hf_reader_left(&reader) >= 2 * sizeof(uint64_t)) {
        const uint64_t from_ms = hf_reader_u64(&reader);
        hf_store_gaps_add(gaps, (struct hf_store_gap){from_ms, hf_reader_u64(&reader)});
    }
}

void hf_stored_gaps_put(struct hf_keyspace ks, struct hf_store_gap gap, struct hf_txn *txn)
{
    struct hf_store_gaps gaps = {.count = 0};
    hf_auto_buf struct hf_buf value = HF_BUF(1 + sizeof gaps.at);

    hf_stored_gaps_read(ks, &gaps);
    hf_store_gaps_add(&gaps, gap);
    hf_buf_append_u8(&value, VALUE_VERSION);
    for (size_t i = 0; i < gaps.count; i++) {
        hf_buf_append_u64(&value, gaps.at[i].from_ms);
        hf_buf_append_u64(&value, gaps.at[i].until_ms);
    }
    hf_txn_put_buf(txn, KEY, &value, (struct hf_session_id){0});
}
