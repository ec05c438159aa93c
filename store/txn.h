/* store/txn.h: a transaction: compares, then puts and deletes, whole or not at all.
 *
 * All domain logic (adding a checkpoint, granting leadership, ending a job) is code that builds
 * one of these. The leader checks the compares against the pending state. Only the puts and
 * deletes reach the log, so a replay applies them without checking anything.
 *
 *   hf_txn_init(&txn);
 *   hf_txn_compare_owner(&txn, leader_key, session, HF_FENCED);   only while this session leads
 *   hf_txn_put(&txn, key, value);
 *   if (hf_txn_status(&txn) == HF_OK)                             one check for all calls above
 *       submit it: the answer comes when it is durable, or refused
 *
 * The caller keeps the transaction until that answer, and releases it then. */
#ifndef HF_STORE_TXN_H
#define HF_STORE_TXN_H

#include "store/keyspace.h"

/* Bytes of the compares, and as many of the operations. */
enum { HF_TXN_SIZE_MAX = 4 * 1024 * 1024 };

/* What must hold for the transaction to be accepted. The numbers are not stored: compares never
 * reach the log. */
enum hf_compare_kind {
    HF_COMPARE_EXISTS,
    HF_COMPARE_ABSENT,
    HF_COMPARE_MOD_REVISION, /* the key exists and was last put at this revision */
    HF_COMPARE_OWNER         /* the key exists and belongs to this session */
};

/* Both buffers hold encoded bytes. The operations go into the log as they are
 * (docs/internals/storage-format.md).
 *   ops:      u8 kind (1 put, 2 delete, 3 delete prefix, 4 move prefix), sized key;
 *             for a put: owner 16 bytes, sized value; for a move: the sized prefix of the new keys
 *   compares: u8 kind, u8 status answered when it fails, sized key, u64 revision, owner 16 bytes */
struct hf_txn {
    struct hf_buf compares;
    struct hf_buf ops;
    uint32_t op_count; /* 0: nothing to write */
};

/* Releasing frees the memory. The transaction is empty then and can be filled again. */
void hf_txn_init(struct hf_txn *txn);
void hf_txn_release(struct hf_txn *txn);

/* `status` is what the whole transaction is answered with when the compare does not hold. The
 * first one that fails decides, so put the one with the most useful answer first. */
void hf_txn_compare_exists(struct hf_txn *txn, const char *key, enum hf_status status);
void hf_txn_compare_absent(struct hf_txn *txn, const char *key, enum hf_status status);
void hf_txn_compare_mod_revision(struct hf_txn *txn, const char *key, uint64_t revision,
                                 enum hf_status status);
void hf_txn_compare_owner(struct hf_txn *txn, const char *key, struct hf_session_id owner,
                          enum hf_status status);
/* Operations are applied in the order in which they are added. None of these functions reports
 * a failure: hf_txn_status does, once for all of them. Keys and values are copied. */
void hf_txn_put(struct hf_txn *txn, const char *key, struct hf_bytes value);
void hf_txn_put_owned(struct hf_txn *txn, const char *key, struct hf_bytes value,
                      struct hf_session_id owner);
/* The same for a value that was put together: if an append to the buffer had failed, so has the
 * transaction. */
void hf_txn_put_buf(struct hf_txn *txn, const char *key, const struct hf_buf *value,
                    struct hf_session_id owner);
/* An absent key is no failure. `prefix` may not be empty: one mistake would delete everything. It
 * is compared as text, so that of a folder ends in '/'. */
void hf_txn_delete(struct hf_txn *txn, const char *key);
void hf_txn_delete_prefix(struct hf_txn *txn, const char *prefix);
/* Everything below `from` is put below `to`, and the rest of each key stays. The log holds only
 * the two prefixes, so moving a large job takes no more room there than moving a small one.
 * Owners are not kept, and the moved entries count as created at this revision. Neither prefix
 * may start with the other, and no key may become longer than HF_KEY_SIZE_MAX. */
void hf_txn_move_prefix(struct hf_txn *txn, const char *from, const char *to);

/* HF_OK, HF_TOO_LARGE or HF_NO_MEMORY: whether everything asked for above fitted. */
enum hf_status hf_txn_status(const struct hf_txn *txn);

/* Calls `visit` with the key of each put. The transaction's status must be HF_OK. */
void hf_txn_each_put(const struct hf_txn *txn, void (*visit)(void *arg, struct hf_bytes key),
                     void *arg);

/* HF_OK, or the status of the first compare that does not hold in this keyspace. */
enum hf_status hf_txn_check(const struct hf_txn *txn, struct hf_keyspace ks);
/* Applies encoded operations; all puts get `revision`. HF_CORRUPT: the operation at byte
 * *out_at cannot be decoded or carried out. HF_NO_MEMORY. On failure *ks is as it was. */
HF_MUST_USE enum hf_status hf_txn_apply(struct hf_bytes ops, struct hf_keyspace *ks,
                                        uint64_t revision, size_t *out_at);

#endif
