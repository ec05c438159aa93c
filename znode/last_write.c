#include "znode/last_write.h"

#include "znode/storage_format.h"

#include <string.h>

enum { ANSWER_MAX = 64 * 1024 };

static const struct hf_field last_fields[] = {HF_FIELD(U64, struct hf_znode_last, relay),
                                              HF_FIELD(U64, struct hf_znode_last, number),
                                              HF_FIELD(BYTES, struct hf_znode_last, places),
                                              HF_FIELD(BYTES, struct hf_znode_last, answer),
                                              {0}};

void hf_znode_last_put(struct hf_znode_write *write, uint64_t session, uint64_t relay,
                       uint64_t number)
{
    struct hf_znode_last last = {.relay = relay, .number = number};

    if (write->answer.size + write->places.size <= ANSWER_MAX) {
        last.places = hf_buf_bytes(&write->places);
        last.answer = hf_buf_bytes(&write->answer);
    }
    hf_value_put(&write->txn, hf_znode_key_session('w', session).text, last_fields, &last,
                 (struct hf_session_id){0});
}

bool hf_znode_last_get(struct hf_keyspace ks, uint64_t session, struct hf_znode_last *out)
{
    struct hf_entry entry;

    if (!hf_key_get(ks, hf_znode_key_session('w', session).text, &entry))
        return false;
    out->revision = entry.mod_revision;
    return hf_value_read(entry.value, last_fields, out);
}

void hf_znode_last_answer(const struct hf_znode_last *last, uint64_t zxid, struct hf_buf *out)
{
    enum { ZXID_AT = 8 }; /* behind size and xid */
    struct hf_reader places;
    size_t begin = out->size;

    if (!hf_buf_append(out, last->answer.data, last->answer.size))
        return;
    hf_reader_init(&places, last->places);
    while (hf_reader_left(&places) > 0) {
        uint32_t at = hf_reader_u32(&places);
        if (at + (uint64_t)8 <= last->answer.size)
            hf_set_number(out->data + begin + at, 8, last->revision);
    }
    if (last->answer.size >= ZXID_AT + 8)
        hf_set_number(out->data + begin + ZXID_AT, 8, zxid);
}
