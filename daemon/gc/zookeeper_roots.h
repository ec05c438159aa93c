/* daemon/gc/zookeeper_roots.h: the roots in the daemon's own ZooKeeper tree. No I/O. */
#ifndef HF_DAEMON_GC_ZOOKEEPER_ROOTS_H
#define HF_DAEMON_GC_ZOOKEEPER_ROOTS_H

#include "maintenance/roots/roots.h"
#include "store/keyspace.h"

/* Adds each znode that holds a state handle, anywhere in the tree, and the JAR directory of each
 * job graph and application. A cluster below `zookeeper_root` is named by its cluster ID, and any
 * other cluster by its absolute path. */
void hf_zookeeper_tree_roots(struct hf_keyspace ks, const char *zookeeper_root,
                             struct hf_roots *roots);

#endif
