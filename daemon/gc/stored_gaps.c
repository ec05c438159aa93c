#include "daemon/gc/stored_gaps.h"

#include "loop/clock.h"
#include "store/progress_record.h"

bool hf_stored_gaps_read(struct hf_keyspace ks, struct hf_store_gaps *gaps)
{
    struct hf_entry entry;

    return !hf_key_get(ks, HF_GAPS_KEY, &entry) ||
           hf_store_gaps_decode(gaps, entry.value, hf_clock_wall_ms());
}

void hf_stored_gaps_put(struct hf_keyspace ks, struct hf_store_gap gap, bool is_restore,
                        struct hf_txn *txn)
{
    struct hf_store_gaps gaps = {.count = 0};
    hf_auto_buf struct hf_buf value = HF_BUF(1 + sizeof gaps.at);

    hf_stored_gaps_read(ks, &gaps);
    hf_store_gaps_add(&gaps, gap);
    if (is_restore)
        hf_store_gaps_add(&gaps, (struct hf_store_gap){gap.until_ms, gap.until_ms});
    hf_store_gaps_encode(&gaps, &value);
    hf_txn_put_buf(txn, HF_GAPS_KEY, &value, (struct hf_session_id){0});
}
