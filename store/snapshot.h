/* store/snapshot.h: the whole keyspace after one record, as an object.
 *
 * Written and read piece by piece, so that neither needs the whole object in memory beside the
 * keyspace. Its bytes depend on the history alone: two leaders that snapshot the same position
 * write the same bytes. So when the object exists already and verifies, there is nothing left
 * to write.
 *
 * Order of calls: hf_snapshot_encoder_init on the loop's thread; hf_snapshot_encode on a thread of
 * the shell's choice, again and again until it has given the last piece; the release on the loop's
 * thread again, since references to a keyspace are counted without locks. A decoder takes pieces of
 * any size and yields the keyspace only when the hash at the end is right. */
#ifndef HF_STORE_SNAPSHOT_H
#define HF_STORE_SNAPSHOT_H

#include "store/keyspace.h"
#include "store/record.h"

enum { HF_SNAPSHOT_VERSION = 1 };

/* What a takeover needs to go on after the snapshot without the records before it. The next record
 * has to follow `hash`, and to bear `nonce` while the epoch is the same. */
struct hf_snapshot_head {
    struct hf_id store_id;
    struct hf_position at; /* the last record in it, a DATA */
    struct hf_hash hash;   /* of that record */
    struct hf_id nonce;    /* owner of that record's epoch */
    uint64_t revision;     /* of the last transaction in it */
};

/* HF_FOREIGN: the snapshot is not the one of this store at the position `at` of its name. */
HF_MUST_USE enum hf_status hf_snapshot_head_check(const struct hf_snapshot_head *head,
                                                  const struct hf_id *store_id,
                                                  struct hf_position at, struct hf_error *err);

/* Holds a reference of its own to the keyspace, so writes may go on while the snapshot is encoded.
 * The fields are private. It may be moved by copying the struct, as into an effect of the journal;
 * then only the copy is released. */
struct hf_snapshot_encoder {
    struct hf_snapshot_head head;
    struct hf_keyspace ks;
    struct hf_keyspace_iter iter;
    struct hf_hash_state *hash;
    int stage;
};

/* False: no memory; there is nothing to release then. */
HF_MUST_USE bool hf_snapshot_encoder_init(struct hf_snapshot_encoder *encoder,
                                          const struct hf_snapshot_head *head,
                                          struct hf_keyspace ks);
/* Gives the reference back, whether the snapshot is complete or not. Call it on the thread of the
 * keyspace: references are counted without locks. */
void hf_snapshot_encoder_release(struct hf_snapshot_encoder *encoder);
/* Appends the next piece to `out`: about `about` bytes (not 0), up to one entry more.
 * *out_done: this was the last piece, and no further call is allowed. HF_OK, HF_NO_MEMORY,
 * HF_TOO_LARGE (for the limit of `out`). After a failure the snapshot has to be begun anew, since
 * an entry is missing in it. */
HF_MUST_USE enum hf_status hf_snapshot_encode(struct hf_snapshot_encoder *encoder, size_t about,
                                              struct hf_buf *out, bool *out_done);

/* Reads a snapshot in pieces of any size. `head` and `ks` are complete and verified only after
 * hf_snapshot_decode_end has returned HF_OK: the checksum is at the end of the object. */
struct hf_snapshot_decoder {
    struct hf_snapshot_head head;
    struct hf_keyspace ks; /* what has been read so far */
    bool only_verifies;    /* set after init: everything is checked, and `ks` stays empty */
    struct hf_buf rest;    /* an entry cut by the end of a piece */
    struct hf_buf last_key;
    struct hf_hash_state *hash;
    uint64_t offset; /* of `rest` in the object */
    uint64_t entries_left;
    int stage;
};

/* False: no memory; there is nothing to release then. */
HF_MUST_USE bool hf_snapshot_decoder_init(struct hf_snapshot_decoder *decoder);
/* A caller that keeps the keyspace takes it out before, and leaves {0} in its place. */
void hf_snapshot_decoder_release(struct hf_snapshot_decoder *decoder);
/* Takes the next piece, which is copied as far as needed. HF_CORRUPT and HF_FOREIGN name the
 * byte in the object; HF_NO_MEMORY can be tried again from the beginning. */
HF_MUST_USE enum hf_status hf_snapshot_decode(struct hf_snapshot_decoder *decoder,
                                              struct hf_bytes piece, struct hf_error *err);
/* After the last piece: HF_OK, or HF_CORRUPT when something is missing. */
HF_MUST_USE enum hf_status hf_snapshot_decode_end(struct hf_snapshot_decoder *decoder,
                                                  struct hf_error *err);

#endif
