/* znode/work.h: a write while it is prepared, for tree.c and the files that carry out its parts.
 * Pure.
 *
 * tree.c takes a private reference of the pending state. For each part of the request,
 * hf_znode_change checks it against that state and appends operations and events, and tree.c then
 * applies the operations there. So the next part sees what this one has done. */
#ifndef HF_ZNODE_WORK_H
#define HF_ZNODE_WORK_H

#include "znode/storage_format.h"

/* In the private state, the revision of the transaction that is being filled. The journal gives the
 * real one, which hf_znode_write_done puts in its place. */
#define HF_ZNODE_OWN UINT64_MAX

/* On the stack of the function that prepares the write. */
struct hf_znode_work {
    struct hf_znode_write *write;
    const struct hf_znode_caller *caller; /* NULL: the tree itself */
    struct hf_keyspace ks;                /* with all parts so far */
    size_t applied;                       /* bytes of the operations that `ks` has seen */
    uint32_t acl_at[2];                   /* in `events`: the last ACL of a node, and of a parent */
    struct hf_buf value;
    struct hf_buf acl;
    char path[HF_ZNODE_PATH_MAX + 1]; /* of a sequential node, which gets its name here */
    enum hf_status status;            /* HF_NO_MEMORY: nothing of this is to be used */
};

/* Adds the operations and events of one request that is no `multi`. *out_path: the node that it is
 * about, which may have got a number; borrowed from the request or from `work`. */
enum hf_znode_error hf_znode_change(struct hf_znode_work *work,
                                    const struct hf_znode_request *request,
                                    struct hf_bytes *out_path);
/* Deletes a node with its counts and its ACL. The entry of an ephemeral node below its session is
 * the caller's, and here so are the counts of the parent: when a session ends with thousands of
 * nodes below one parent, those are written once. */
void hf_znode_remove(struct hf_znode_work *work, struct hf_bytes path);
/* The same, with the counts of the parent. */
void hf_znode_remove_child(struct hf_znode_work *work, struct hf_bytes path);

/* An event of a node with this ACL. */
void hf_znode_add_event(struct hf_znode_work *work, enum hf_znode_event_type type,
                        struct hf_bytes path, struct hf_bytes acl);
/* The same, and that of its parent, since the node comes or goes. */
void hf_znode_add_events(struct hf_znode_work *work, enum hf_znode_event_type type,
                         struct hf_bytes path, struct hf_bytes acl);

#endif
