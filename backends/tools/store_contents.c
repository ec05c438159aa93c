#include "backends/tools/store_contents.h"

#include "backends/common/blob_wait.h"
#include "store/backup_state.h"
#include "store/log_end.h"
#include "store/txn.h"

#include <string.h>

enum { PIECE = 4 * 1024 * 1024, DIGEST_SIZE = 2 * sizeof(struct hf_hash) + 1 };

void hf_store_contents_release(struct hf_store_contents *contents)
{
    hf_keyspace_unref(contents->state);
    json_decref(contents->unverified);
    *contents = (struct hf_store_contents){.unverified = NULL};
}

static enum hf_status decode_snapshot(uv_loop_t *loop, struct hf_blob *blob, const char *name,
                                      struct hf_snapshot_decoder *decoder, struct hf_error *err)
{
    struct hf_blob_waited call = {0};
    enum hf_status status;
    uint64_t offset = 0;

    do {
        hf_blob_read(blob, &call.req, name, offset, PIECE, PIECE, hf_blob_waited_cb);
        status = hf_blob_wait(loop, &call, err);
        if (status == HF_OK)
            status = hf_snapshot_decode(decoder, hf_buf_bytes(&call.req.data), err);
        offset += call.req.data.size;
    } while (status == HF_OK && call.req.data.size > 0 && offset < call.req.size);
    hf_blob_req_release(&call.req);
    return status == HF_OK ? hf_snapshot_decode_end(decoder, err) : status;
}

enum hf_status hf_store_contents_load(struct hf_store_contents *contents, uv_loop_t *loop,
                                      struct hf_blob *blob, struct hf_position snapshot,
                                      struct hf_error *err)
{
    struct hf_snapshot_decoder decoder;
    char name[HF_LOG_NAME_SIZE];

    hf_store_contents_release(contents);
    if (snapshot.index == 0)
        return HF_OK;
    if (!hf_snapshot_decoder_init(&decoder))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while reading the store");
    hf_snapshot_name(snapshot, name);
    const enum hf_status status = decode_snapshot(loop, blob, name, &decoder, err);
    if (status == HF_OK) {
        contents->state = hf_keyspace_ref(decoder.ks);
        contents->head = decoder.head;
        contents->is_restored = hf_log_end_is_restored(&decoder.head);
    }
    hf_snapshot_decoder_release(&decoder);
    if (status == HF_NOT_FOUND)
        return hf_error_set(err, HF_CONFLICT, "a daemon has deleted a snapshot; stop all replicas");
    return status == HF_OK
               ? HF_OK
               : hf_error_wrap(err, status == HF_FOREIGN ? HF_CORRUPT : status, "%s", name);
}

enum hf_status hf_store_contents_apply(struct hf_store_contents *contents,
                                       const struct hf_record *record, struct hf_error *err)
{
    struct hf_reader reader;
    struct hf_batch batch;
    size_t at;

    if (record->kind != HF_RECORD_DATA)
        return HF_OK;
    contents->has_data = true;
    enum hf_status status = hf_batch_decode(record->body, &batch, err);
    if (status != HF_OK)
        return status;
    hf_reader_init(&reader, batch.txns);
    for (uint32_t i = 0; status == HF_OK && i < batch.txn_count; i++)
        status =
            hf_txn_apply(hf_reader_sized(&reader), &contents->state, batch.first_revision + i, &at);
    return status == HF_OK ? HF_OK : hf_error_set(err, status, "a transaction cannot be applied");
}

bool hf_store_contents_list_payloads(struct hf_store_contents *contents)
{
    struct hf_payload_info payload;
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    char digest[DIGEST_SIZE];
    bool ok = (contents->unverified = json_object()) != NULL;

    hf_keyspace_seek(&iter, contents->state, (struct hf_bytes){0});
    while (ok && hf_keyspace_next(&iter, &entry)) {
        if (!hf_backup_payload(&entry, &payload))
            continue;
        hf_hex_encode(payload.digest.bytes, sizeof payload.digest.bytes, digest);
        ok =
            json_object_set_new_nocheck(
                contents->unverified, payload.blob,
                json_pack("[s, o]", digest,
                          json_stringn_nocheck((const char *)entry.key.data, entry.key.size))) == 0;
    }
    return ok;
}

void hf_store_contents_verify(struct hf_store_contents *contents, const char *name,
                              struct hf_hash hash)
{
    const char *wanted =
        json_string_value(json_array_get(json_object_get(contents->unverified, name), 0));
    char digest[DIGEST_SIZE];

    hf_hex_encode(hash.bytes, sizeof hash.bytes, digest);
    if (wanted != NULL && strcmp(wanted, digest) == 0)
        (void)json_object_del(contents->unverified, name);
}

enum hf_status hf_store_contents_check(const struct hf_store_contents *contents,
                                       struct hf_error *err)
{
    void *first = json_object_iter(contents->unverified);

    if (first == NULL)
        return HF_OK;
    return hf_error_set(
        err, HF_CORRUPT,
        "%zu job graph(s) or application(s) are missing or corrupt, such as %.100s of %.200s",
        json_object_size(contents->unverified), json_object_iter_key(first),
        json_string_value(json_array_get(json_object_iter_value(first), 1)));
}
