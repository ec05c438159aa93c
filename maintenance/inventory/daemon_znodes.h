/* maintenance/inventory/daemon_znodes.h: the ZooKeeper tree that the daemon stores, reached through its
 * HTTP API. Callers use it through hf_zk_client, like an ensemble. All calls block. */
#ifndef HF_MAINTENANCE_INVENTORY_DAEMON_ZNODES_H
#define HF_MAINTENANCE_INVENTORY_DAEMON_ZNODES_H

#include "backends/zookeeper/zookeeper_client.h"
#include "maintenance/inventory/daemon_api.h"

/* Replaces ZooKeeper's hosts on the command line. */
#define HF_DAEMON_TREE "daemon"

struct hf_daemon_znodes {
    struct hf_zk_remote remote;
    char name[64];  /* "daemon@STORE_ID" */
    char root[256]; /* the daemon's orphans.zookeeper.path.root */
    /* private */
    struct hf_daemon_api api;
    size_t body_bytes_max;
    size_t operations_max;
    bool reads_ahead;
    bool reads_siblings;
    json_t *page; /* by path: the znodes of the last response, or null for a missing one */
    uint64_t page_ms;
    struct hf_buf result;
};

/* Close it also after a failure. HF_UNAVAILABLE: the daemon is unreachable or too old. HF_CONFLICT: it
 * stores no tree. */
HF_MUST_USE enum hf_status hf_daemon_znodes_open(struct hf_daemon_znodes *tree,
                                                 const struct hf_daemon_api *api,
                                                 struct hf_error *err);
/* Accepts a zeroed struct. */
void hf_daemon_znodes_close(struct hf_daemon_znodes *tree);

/* The cluster ID that `name` has in the tree: a part of `name`, because the daemon lists these clusters
 * in the namespace "default". NULL: there is no such cluster, or the tree cannot be read. */
const char *hf_daemon_znodes_find(const struct hf_daemon_api *api, const char *name);

#endif
