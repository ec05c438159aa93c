/* znode/last_write.h: the last write of a client that another replica passes on (znode/relay.h),
 * kept with its answer. It is written in the same transaction, so whoever leads next knows whether
 * the write was carried out, and can give the answer once more. Pure. */
#ifndef HF_ZNODE_LAST_WRITE_H
#define HF_ZNODE_LAST_WRITE_H

#include "znode/tree.h"

struct hf_znode_last {
    uint64_t relay;  /* id of struct hf_znode_relayed */
    uint64_t number; /* among the client's requests */
    /* The rest is borrowed from the keyspace. */
    struct hf_bytes places;
    struct hf_bytes answer; /* empty: it was too large to be kept */
    uint64_t revision;      /* the write's */
};

/* Adds it to a write that is prepared and changes something. */
void hf_znode_last_put(struct hf_znode_write *write, uint64_t session, uint64_t relay,
                       uint64_t number);
/* False: no write of this session is kept. */
bool hf_znode_last_get(struct hf_keyspace ks, uint64_t session, struct hf_znode_last *out);
/* Appends the whole frame. zxid: of the answer; those in it are the write's. */
void hf_znode_last_answer(const struct hf_znode_last *last, uint64_t zxid, struct hf_buf *out);

#endif
