/* store/record.h: the objects of the log, their names and their bytes.
 *
 * docs/internals/storage-format.md shows the layout. A record is DATA (a batch of transactions) or a
 * SEAL, which ends an epoch and opens the next one for the nonce in it. Each record carries
 * what is needed to notice damage (its own hash), foreign origin (the store id), a wrong place
 * (its position) and a break in the chain (the hash of the record before it).
 *
 * A reader that finds one of these wrong stops and says where. It never skips a record, and never
 * takes a shorter log for the whole: what came after might have been acknowledged. */
#ifndef HF_STORE_RECORD_H
#define HF_STORE_RECORD_H

#include "base/bytes.h"
#include "base/error.h"
#include "base/hash.h"

/* A record is read as a whole, so its largest size bounds the memory for one read. Another version
 * is refused as HF_FOREIGN: an older program stops rather than misread what a newer one wrote. */
enum { HF_ID_SIZE = 16, HF_RECORD_VERSION = 1, HF_RECORD_SIZE_MAX = 16 * 1024 * 1024 };
enum { HF_LOG_NAME_SIZE = 48 }; /* names of the log and of snapshots, with NUL */

/* 16 random bytes: the id of a store, or the nonce of one takeover attempt. */
struct hf_id {
    uint8_t bytes[HF_ID_SIZE];
};

bool hf_id_equal(const struct hf_id *a, const struct hf_id *b);

/* A place in the log: the slot `index` of an epoch. (0,0) is before everything; slots count
 * from 1. */
struct hf_position {
    uint64_t epoch;
    uint64_t index;
};

/* Negative, 0 or positive, as memcmp: by epoch, then by index. Names sort in the same order. */
int hf_position_compare(struct hf_position a, struct hf_position b);

/* "log/<epoch>/<index>" and "snap/<epoch>-<index>", each number as 16 hex digits, so that a list in
 * the order of names is in the order of the log. `out` holds HF_LOG_NAME_SIZE bytes. */
void hf_log_name(struct hf_position at, char *out);
void hf_snapshot_name(struct hf_position at, char *out);
/* False for any other name, also for one with upper-case digits: that is another object. */
bool hf_log_name_parse(const char *name, struct hf_position *out_at);
bool hf_snapshot_name_parse(const char *name, struct hf_position *out_at);
/* The error for any other name in snap/. */
#define HF_SNAPSHOT_NAME_INVALID "this is not a valid Holdfast snapshot name"

/* Values are stored, so they never change. */
enum hf_record_kind { HF_RECORD_DATA = 1, HF_RECORD_SEAL = 2 };

/* In memory; the stored order of the fields is in docs/internals/storage-format.md. To write one, set all
 * fields but `hash`. */
struct hf_record {
    enum hf_record_kind kind;
    struct hf_id store_id;
    struct hf_position at;
    /* Of the takeover attempt that wrote it. DATA has to bear that of the seal which opened its
     * epoch: anything else was written by a replica that did not lead. */
    struct hf_id nonce;
    /* Hash of the record before it; zero for the first; not checked for a seal. */
    struct hf_hash before;
    struct hf_bytes body; /* borrowed */
    struct hf_hash hash;  /* of this record, header and body */
};

/* Appends the stored bytes of a record and sets record->hash, which the next record needs as
 * `before`. False: no memory, or the record is larger than the limit of `out`. */
HF_MUST_USE bool hf_record_encode(struct hf_record *record, struct hf_buf *out);

/* Checks magic, version, lengths and hash. hf_record_check compares the store id, the
 * position and the chain. HF_CORRUPT: damaged, and err names the byte. HF_FOREIGN: no record, or
 * one of another format version. HF_NO_MEMORY. `err` may be NULL. The body is borrowed from
 * `bytes`. */
HF_MUST_USE enum hf_status hf_record_decode(struct hf_bytes bytes, struct hf_record *out_record,
                                            struct hf_error *err);

/* What the history before a slot requires of the record in it. */
struct hf_log_slot {
    struct hf_id store_id;
    struct hf_position at;
    struct hf_hash chain; /* of the previous record */
    struct hf_id owner;   /* of the slot's epoch */
};

/* Checks that the record is the next one of this history. HF_FOREIGN: it belongs to another store.
 * HF_CORRUPT. */
HF_MUST_USE enum hf_status hf_record_check(const struct hf_record *record,
                                           const struct hf_log_slot *slot, struct hf_error *err);

/* The body of DATA: a batch. `entries` and `bytes` are the size of the keyspace after it: a
 * successor that computes another state stops instead of serving it. */
struct hf_batch {
    uint64_t first_revision; /* of the first transaction; each further one has one more */
    uint32_t txn_count;
    uint64_t entries;     /* keys of the keyspace after this batch */
    uint64_t bytes;       /* of all keys and values then */
    struct hf_bytes txns; /* txn_count times: u32 size, ops */
};

/* Decoding checks that all transactions are there in full, not what they contain: hf_txn_apply does
 * that. HF_CORRUPT names the byte, counted from the start of the body. `txns` is borrowed from
 * `body`. Encoding appends; false: the buffer failed. */
HF_MUST_USE bool hf_batch_encode(const struct hf_batch *batch, struct hf_buf *out);
HF_MUST_USE enum hf_status hf_batch_decode(struct hf_bytes body, struct hf_batch *out_batch,
                                           struct hf_error *err);

/* The body of a SEAL: for people only, so nothing reads it. What makes it a seal are kind, position
 * and nonce of the record.
 *   address  of the replica that seals */
HF_MUST_USE bool hf_seal_encode(const char *address, uint64_t wall_ms, struct hf_buf *out);

/* The object "meta/store", written once when a store is made. It holds the store id, which
 * every record and snapshot repeats: objects copied from another store are found out by it. */
enum { HF_STORE_VERSION = 1 };
#define HF_STORE_META_NAME "meta/store"
/* Only in a copy, and in the same format: the ID and the creation time that the store has for clients and
 * cleanups, which must not mistake it for its source. Its records and snapshots keep the marker's ID. */
#define HF_STORE_COPY_META_NAME "meta/copy"
#define HF_STORE_COPY_META_ADVICE \
    "Copy the store with `holdfast store copy`, which gives the copy a new ID"
/* HF_FOREIGN: something else has this name, or a later version made the store. HF_CORRUPT. */
HF_MUST_USE bool hf_store_meta_encode(const struct hf_id *store_id, uint64_t wall_ms,
                                      struct hf_buf *out);
HF_MUST_USE enum hf_status hf_store_meta_decode(struct hf_bytes bytes, struct hf_id *out_store_id,
                                                uint64_t *out_wall_ms, struct hf_error *err);

#endif
