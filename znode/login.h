/* znode/login.h: who a client is by the access file, and which nodes are open to it for that. The
 * ACLs of the nodes (znode/acl.h) count on top. Pure.
 *
 *   node                        read               create, delete     set data or ACL
 *   a cluster's node and below  by its cluster-id  by its cluster-id  by its cluster-id
 *   between it and Flink's root by its cluster-id  by its cluster-id  *
 *   that root, and above it     whoever is known   whoever may write  *
 *   /zookeeper, and below it    whoever is known   *                  *
 *   all others                  *                  *                  *
 *
 * `*` stands for those whose line in the file is for all clusters. The cluster-id is a path
 * below the root: a line for "team" covers "team/orders", and one for "team/orders" does not cover
 * "team/billing". */
#ifndef HF_ZNODE_LOGIN_H
#define HF_ZNODE_LOGIN_H

#include "base/bytes.h"
#include "base/hash.h"

/* What a line of the access file gives. The text is borrowed from the file, and valid until its
 * version changes. */
struct hf_znode_rights {
    const char *clusters; /* for `fits`; "*": all nodes; NULL: nobody of that name and token */
    bool may_write;
    const char *team; /* the line's name; NULL: the daemon itself */
};

/* The access file, by functions of the daemon. */
struct hf_znode_users {
    void *arg;
    const char *root; /* "/flink" */
    /* Another number after each change of the file, when the texts of `find` are gone. */
    uint64_t version;
    struct hf_znode_rights (*find)(void *arg, const char *user, const struct hf_hash *token);
    /* The rights of a principal that Kerberos has proven, NAME@REALM. */
    struct hf_znode_rights (*find_principal)(void *arg, const char *principal);
    bool (*fits)(const char *clusters, const char *cluster);
    /* Whether one of the clusters is below `path`, as "team/orders" is below "team". */
    bool (*is_parent)(const char *clusters, const char *path);
};

/* Bytes of a name or a principal. A longer one is in no line. */
enum { HF_ZNODE_USER_MAX = 255 };

/* Of one connection. Begins zeroed but for `users`. */
struct hf_znode_login {
    const struct hf_znode_users *users; /* NULL: there is no file, and all nodes are open */
    /* Private. */
    char user[HF_ZNODE_USER_MAX + 1]; /* empty: it has proven nothing */
    bool is_principal;                /* `user` is one, and has no token */
    struct hf_hash token;
    struct hf_znode_rights rights;
    uint64_t version; /* of the file that gave them */
};

/* USER:TOKEN, as the schemes `digest` and `token` have it. False: the file does not have them. Without a file it
 * is true. */
bool hf_znode_login_prove(struct hf_znode_login *login, struct hf_bytes proof);

/* Kerberos has proven who it is. False: the file does not have that principal. Then what was proven
 * before goes on to hold, or else nothing is open until the file has it. Without a file it is
 * true. */
bool hf_znode_login_principal(struct hf_znode_login *login, struct hf_bytes principal);

/* The name of its line, valid like the texts of struct hf_znode_rights; "" for the daemon itself.
 * NULL: it has none, or there is no file. */
const char *hf_znode_login_team(struct hf_znode_login *login);

/* The columns of the table above. */
enum hf_znode_use {
    HF_ZNODE_USE_READ,
    HF_ZNODE_USE_MAKE, /* or delete */
    HF_ZNODE_USE_SET,
};
/* Whether the node is open to it. Looks into the access file again when that has changed, so a line
 * that was taken out ends the rights of open connections too. login NULL: true. */
bool hf_znode_login_permits(struct hf_znode_login *login, struct hf_bytes path,
                            enum hf_znode_use use);

#endif
