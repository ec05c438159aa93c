/* tests/lib/znode_world.h: ZooKeeper's tree in one process, asked in words and answering in words.
 *
 *   create /a x            create2, container; flags e, s, es behind the data; acl=SCHEME:ID:PERMISSIONS,...
 *   delete /a v=0          set /a x v=0    set-acl /a acl=... v=0
 *   get /a                 exists, acl, children, children2, ephemerals, count, sync, whoami; w: with a watch
 *   multi create /a x; check /b v=1; delete /c
 *   reads get /a; children /b
 *
 * A write is confirmed at once, and its revision is one more than that of the last one. `-` stands
 * for null, `.` for empty data. */
#ifndef HF_TESTS_LIB_ZNODE_WORLD_H
#define HF_TESTS_LIB_ZNODE_WORLD_H

#include "znode/tree.h"

struct hf_znode_world {
    struct hf_keyspace ks;
    uint64_t revision;
    uint64_t session; /* who asks: a session that is open */
    uint64_t now_ms;
    struct hf_quotas quotas;
    struct hf_znode_auth auth;
    struct hf_znode_login *login; /* NULL: all nodes are open */
    struct hf_znode_write write;  /* the last one */
    enum hf_znode_watch watch;    /* that the last read set */
    struct hf_buf text;
};

/* With the fixed nodes (revision 1) and session 1 (revision 2), from 127.0.0.1. */
void hf_znode_world_open(struct hf_znode_world *world);
void hf_znode_world_close(struct hf_znode_world *world);
/* Opens one more session, and asks from it. */
void hf_znode_world_session(struct hf_znode_world *world, uint64_t session);

/* The request as a frame without its size. */
void hf_znode_world_encode(const char *words, int32_t xid, struct hf_buf *out);
/* The answer: the name of an error, or what the body holds. A Stat is
 * "z=CZXID,MZXID,PZXID v=VERSION c=CVERSION a=AVERSION e=OWNER d=BYTES n=CHILDREN". Valid until the
 * next call. */
const char *hf_znode_world_ask(struct hf_znode_world *world, const char *words);
/* Events of the last write: "created /a, children /". */
const char *hf_znode_world_events(struct hf_znode_world *world);
/* Applies what was prepared in `write`, with the next revision. */
void hf_znode_world_confirm(struct hf_znode_world *world);

#endif
