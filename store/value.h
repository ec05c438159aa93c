/* store/value.h: the values of the keyspace, each described by a table of its fields.
 *
 * A value is a version byte, then the fields in the order of their table, as docs/internals/storage-format.md
 * has them:
 *
 *   static const struct hf_field owner_fields[] = {
 *       HF_FIELD(TEXT, struct hf_cluster_owner, name),
 *       HF_FIELD(U64, struct hf_cluster_owner, since_ms), {0}};
 *
 *   hf_value_put(txn, key, owner_fields, &owner, session);
 *   if (hf_value_read(entry.value, owner_fields, &owner)) ... */
#ifndef HF_STORE_VALUE_H
#define HF_STORE_VALUE_H

#include "store/txn.h"

#include <stddef.h>

/* What a field is in memory, and how it is stored. Integers are big-endian; a size has 4 bytes. */
enum hf_field_kind {
    HF_FIELD_END,
    HF_FIELD_U64,
    HF_FIELD_ENUM,  /* 1 byte */
    HF_FIELD_FLAGS, /* an array of bool: the bits of 1 byte, the first one the lowest */
    HF_FIELD_RAW,   /* its bytes as they are */
    HF_FIELD_TEXT,  /* an array of char with a NUL: size and text */
    HF_FIELD_BYTES, /* a struct hf_bytes: size and bytes; borrowed from the value when it is read */
    HF_FIELD_REST,  /* the same without a size, as the last field */
};

struct hf_field {
    enum hf_field_kind kind;
    size_t at; /* in the struct */
    size_t size;
};
#define HF_FIELD(kind, type, name)                                             \
    {                                                                          \
        HF_FIELD_##kind, offsetof(type, name), sizeof(((const type *)0)->name) \
    }

/* As hf_keyspace_get, for a key that is a text. */
bool hf_key_get(struct hf_keyspace ks, const char *key, struct hf_entry *out);
/* Begins the buffer, which the caller releases, and writes the fields of *info. `failed` is as for
 * any append. */
void hf_value_encode(struct hf_buf *out, const struct hf_field *fields, const void *info);
/* Adds an entry with that value. A failure ends up in hf_txn_status, as for any put. */
void hf_value_put(struct hf_txn *txn, const char *key, const struct hf_field *fields,
                  const void *info, struct hf_session_id owner);
/* False: the value is of another version, does not end where it should, or has a text for which
 * there is no room. Then nothing in *out counts: half of a value could be taken for the whole. */
bool hf_value_read(struct hf_bytes value, const struct hf_field *fields, void *out);
/* The same for the value of a key. False: also if there is no such key. */
bool hf_value_get(struct hf_keyspace ks, const char *key, const struct hf_field *fields, void *out);

#endif
