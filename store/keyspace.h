/* store/keyspace.h: the ordered map of path to value, as a value itself.
 *
 * A keyspace is an immutable balanced tree. A change makes a new keyspace that
 * shares all untouched nodes with the old one, so that the confirmed state, the
 * state with writes under way, and a snapshot being written are three cheap
 * references side by side. Words are etcd's: create and mod revision, version.
 *
 * What a reader gets out of a keyspace points into it, and stays valid and
 * unchanged as long as the reader holds a reference, whatever is written
 * meanwhile. So a list that takes many turns of the loop still shows one moment.
 * A change costs a few new nodes for each key, however large the state is.
 */
#ifndef HF_STORE_KEYSPACE_H
#define HF_STORE_KEYSPACE_H

#include "base/bytes.h"
#include "base/session_id.h"
#include "store/weight.h"

/* Bytes. Callers check names before they make a key of them: a longer key stops the program. A
 * larger value ends its transaction with HF_TOO_LARGE. */
enum { HF_KEY_SIZE_MAX = 1024, HF_VALUE_SIZE_MAX = 1024 * 1024 };

/* One key with its value. Revisions are numbers of transactions, counted over the whole store,
 * not times; store/write_times.h tells roughly when one was written. */
struct hf_entry {
    struct hf_bytes key;
    struct hf_bytes value;
    /* Of the put that created the key; a delete and a new put begin anew. */
    uint64_t create_revision;
    uint64_t mod_revision; /* of the last put */
    uint64_t version;      /* 1 at creation, grows with each put */
    /* The session that the key belongs to; all zero: none. A transaction can require it: that is
     * how writes are fenced to the JobManager that leads (store/catalog.h). */
    struct hf_session_id owner;
};

/* NULL is the empty keyspace. */
struct hf_node;
/* A reference to one state. Copying the struct does not make a second reference:
 * hf_keyspace_ref does, and each reference is given back by hf_keyspace_unref. References are
 * counted without locks, so all those that share nodes belong to one thread. */
struct hf_keyspace {
    struct hf_node *root;
    uint64_t count;
    uint64_t bytes; /* keys and values */
};

/* One more reference; no copy of the data. */
struct hf_keyspace hf_keyspace_ref(struct hf_keyspace ks);
/* Frees what no other reference shares. For the last reference to a large state that takes a
 * while. */
void hf_keyspace_unref(struct hf_keyspace ks);

/* Puts or replaces. Consumes the reference in *ks and stores that of the new state there; other
 * references keep the old state. False: no memory, and *ks is as it was. Replacing keeps
 * create_revision and adds one to version. */
HF_MUST_USE bool hf_keyspace_put(struct hf_keyspace *ks, struct hf_bytes key, struct hf_bytes value,
                                 struct hf_session_id owner, uint64_t revision);
/* Puts an entry with all its fields, as read from a snapshot. False: no memory, and *ks is as it
 * was. */
HF_MUST_USE bool hf_keyspace_restore(struct hf_keyspace *ks, const struct hf_entry *entry);
/* An absent key is no failure. False: no memory, and *ks is as it was. */
HF_MUST_USE bool hf_keyspace_delete(struct hf_keyspace *ks, struct hf_bytes key);

/* False: no such key. The entry's bytes are borrowed from the keyspace and valid as long as a
 * reference to it is held. */
bool hf_keyspace_get(struct hf_keyspace ks, struct hf_bytes key, struct hf_entry *out_entry);

/* The sum over all keys that start with `prefix`; "" stands for all keys. Costs two look-ups,
 * however many keys there are. */
struct hf_weight hf_keyspace_weight(struct hf_keyspace ks, struct hf_bytes prefix);

/* Walks keys in the order of memcmp. The keyspace reference must outlive the iterator; changes
 * made meanwhile go to another state and are not seen. An AVL tree of 2^64 nodes is at most 92
 * high. */
enum { HF_KEYSPACE_DEPTH_MAX = 96 };
/* Nothing to release. A copy of it is a second iterator at the same place. */
struct hf_keyspace_iter {
    const struct hf_node *stack[HF_KEYSPACE_DEPTH_MAX];
    int depth;
};
/* Positions before the first key >= from. */
void hf_keyspace_seek(struct hf_keyspace_iter *iter, struct hf_keyspace ks, struct hf_bytes from);
/* False: there are no more keys. The caller checks whether the key still has the prefix that it
 * wants. */
bool hf_keyspace_next(struct hf_keyspace_iter *iter, struct hf_entry *out_entry);

#endif
