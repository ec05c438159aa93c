/* znode/storage_format.h: the keys and values of the tree, as docs/internals/storage-format.md has them.
 * Pure.
 *
 *   /zk/n<parent>//<name>       a node; that of the root is /zk/n//
 *   /zk/c<path>                 how many children it has, and has had
 *   /zk/a<path>                 its ACL, if that is not the usual one
 *   /zk/s/<session>             a session; 16 hex digits
 *   /zk/j/<session>             the probe record of a leading JobManager (store/probe_records.h)
 *   /zk/e/<session><path>       an ephemeral node, found by its session
 *
 * No name has a slash, so "//" stands only between a parent and its child, and the children of a
 * node stand side by side, without what is below them.
 *
 * All that a key's entry knows anyway is not in its value: revisions of creation and of the last
 * change are zxids, and how often it was put is the node's version. Borrowed bytes are the
 * keyspace's. */
#ifndef HF_ZNODE_STORAGE_FORMAT_H
#define HF_ZNODE_STORAGE_FORMAT_H

#include "store/probe_records.h"
#include "store/value.h"
#include "znode/tree.h"

/* For hf_txn_put and its like. Room for the longest valid path. */
struct hf_znode_key {
    char text[HF_KEY_SIZE_MAX + 1];
};
/* Paths have to be valid (hf_znode_path_is_valid), as the sizes of the keys follow from it. */
struct hf_znode_key hf_znode_key_node(struct hf_bytes path);
struct hf_znode_key hf_znode_key_counts(struct hf_bytes path);
struct hf_znode_key hf_znode_key_acl(struct hf_bytes path);
/* `kind` is 's' for the session itself, 'w' for its last write (znode/last_write.h), 'p' for its
 * Kerberos principal, and 'j' for its probe record. */
struct hf_znode_key hf_znode_key_session(char kind, uint64_t session);
/* An ephemeral node's entry below its session; an empty path gives what all of them begin with, but
 * for the slash. */
struct hf_znode_key hf_znode_key_ephemeral(uint64_t session, struct hf_bytes path);
/* The way back, from the key of a node to its path, which is put together in `text`. Empty: the key
 * is of no node. */
struct hf_bytes hf_znode_key_path(struct hf_bytes key, char text[HF_ZNODE_PATH_MAX + 1]);
/* What the keys of all children begin with. */
struct hf_znode_key hf_znode_key_children(struct hf_bytes path);

/* ZooKeeper's rule for names, and HF_ZNODE_PATH_MAX. A path begins with a slash and, but for the
 * root, ends with none. No name in it is empty, "." or "..", or has a control character or one
 * above U+FFFF. */
bool hf_znode_path_is_valid(struct hf_bytes path);
/* Up to the last slash, so empty for a node below the root; `path` has a slash. */
struct hf_bytes hf_znode_parent(struct hf_bytes path);

/* A node. What ZooKeeper's clients see of it is a struct hf_znode_stat. */
struct hf_znode_node {
    bool is_container;
    uint64_t ctime_ms;
    uint64_t mtime_ms;
    struct hf_bytes data; /* NULL: null */
    uint64_t owner;       /* session of an ephemeral node, or 0 */
    uint64_t created;     /* revision */
    uint64_t modified;    /* revision */
    uint64_t puts;        /* version + 1 */
};
/* False: there is none, also for a path that is not valid. An empty path is the root, as it is for
 * ZooKeeper's reads. */
bool hf_znode_node_get(struct hf_keyspace ks, struct hf_bytes path, struct hf_znode_node *out_node);
/* A session by the number of 8 bytes that ZooKeeper's protocol has for it, which is the first half
 * of its id; 0: none. */
uint64_t hf_znode_session_of(const struct hf_session_id *id);
struct hf_session_id hf_znode_session_id(uint64_t session);
/* Of the node only container, times, data and owner are written. `value` is used to build it in. */
void hf_znode_node_put(struct hf_txn *txn, struct hf_bytes path, const struct hf_znode_node *node,
                       struct hf_buf *value);

/* A node without this entry never had a child. Whoever makes or deletes a node writes that of its
 * parent in the same transaction: reads trust the number without counting. */
struct hf_znode_counts {
    uint32_t creates;  /* of children, since the node was created */
    uint32_t children; /* now */
    uint64_t revision; /* by which a child came or went last; 0: never */
};
struct hf_znode_counts hf_znode_counts_get(struct hf_keyspace ks, struct hf_bytes path);
void hf_znode_counts_put(struct hf_txn *txn, struct hf_bytes path, struct hf_znode_counts counts);

/* A node without this entry has the usual ACL, and it was never set. */
struct hf_znode_access {
    int32_t version;
    struct hf_bytes acl; /* as znode/acl.h has it */
};
struct hf_znode_access hf_znode_access_get(struct hf_keyspace ks, struct hf_bytes path);
void hf_znode_access_put(struct hf_txn *txn, struct hf_bytes path, struct hf_znode_access access,
                         struct hf_buf *value);

/* Marks an entry below its session, so that its end finds all of its nodes without a walk over the
 * tree. */
void hf_znode_ephemeral_put(struct hf_txn *txn, uint64_t session, struct hf_bytes path);

/* The principal that a client has proven to be by Kerberos, if another replica passes it on. The
 * next leader knows it by this, since the proof cannot be given twice. relay: id of struct
 * hf_znode_relayed. */
void hf_znode_proven_put(struct hf_txn *txn, uint64_t session, uint64_t relay,
                         struct hf_bytes principal);
/* Empty: nobody on that connection. */
struct hf_bytes hf_znode_proven_get(struct hf_keyspace ks, uint64_t session, uint64_t relay);

/* As hf_probe_record_get. */
bool hf_znode_probe_get(struct hf_keyspace ks, uint64_t session, struct hf_probe_record *out);
/* Advances *session to the next session ID that has a probe record. Begin with 0. */
bool hf_znode_probe_next(struct hf_keyspace ks, uint64_t *session);

/* Put together from the node, its counts and its ACL, all of this state. */
struct hf_znode_stat hf_znode_stat_of(struct hf_keyspace ks, struct hf_bytes path,
                                      const struct hf_znode_node *node);

#endif
