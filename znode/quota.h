/* znode/quota.h: limit.state for the znode tree, by the rules of store/quota.h. Pure.
 *
 * ZooKeeper has no namespaces. A tenant is the clusters of the client's access rule or, for a client
 * that may access everything, the first two levels of the path, such as /flink/orders. The tree as a
 * whole leaves half of the reserve to the plugin's clusters.
 */
#ifndef HF_ZNODE_QUOTA_H
#define HF_ZNODE_QUOTA_H

#include "znode/tree.h"

/* Whether the write that turns `before` into `after` is rejected. */
bool hf_znode_quota_rejects(struct hf_keyspace before, struct hf_keyspace after,
                            const struct hf_znode_request *request,
                            const struct hf_znode_caller *caller);

#endif
