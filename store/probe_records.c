#include "store/probe_records.h"

#include "store/catalog_parts.h"

#include <string.h>

static const struct hf_field fields[] = {HF_FIELD(TEXT, struct hf_probe_record, host),
                                         HF_FIELD(TEXT, struct hf_probe_record, fallback),
                                         HF_FIELD(U64, struct hf_probe_record, port),
                                         HF_FIELD(ENUM, struct hf_probe_record, protocol),
                                         HF_FIELD(FLAGS, struct hf_probe_record, flags),
                                         HF_FIELD(ENUM, struct hf_probe_record, own),
                                         HF_FIELD(TEXT, struct hf_probe_record, address),
                                         HF_FIELD(RAW, struct hf_probe_record, standby),
                                         HF_FIELD(ENUM, struct hf_probe_record, standby_result),
                                         HF_FIELD(U64, struct hf_probe_record, lost_node_ms),
                                         {0}};

struct hf_probe_key hf_probe_key(struct hf_session_id sid)
{
    struct hf_probe_key key = {HF_PROBES_PREFIX};

    hf_hex_encode(sid.bytes, sizeof sid.bytes, key.text + strlen(HF_PROBES_PREFIX));
    return key;
}

bool hf_probe_record_get(struct hf_keyspace ks, const char *key, struct hf_probe_record *out)
{
    if (hf_value_get(ks, key, fields, out))
        return true;
    *out = (struct hf_probe_record){0};
    return false;
}

void hf_probe_record_put(struct hf_keyspace ks, const char *key,
                         const struct hf_probe_record *record, struct hf_txn *txn)
{
    hf_auto_buf struct hf_buf value = {0};
    struct hf_entry stored;
    bool exists = hf_key_get(ks, key, &stored);

    if (record == NULL ||
        (record->own == 0 && record->standby_result == 0 && record->lost_node_ms == 0)) {
        if (exists)
            hf_txn_delete(txn, key);
        return;
    }
    hf_value_encode(&value, fields, record);
    if (!exists || !hf_bytes_equal(stored.value, hf_buf_bytes(&value)))
        hf_txn_put_buf(txn, key, &value, hf_nobody);
}
