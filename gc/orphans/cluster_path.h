/* gc/orphans/cluster_path.h: relates a cluster on ZooKeeper to a Kubernetes namespace and name.
 *
 * A cluster's ID is its path below the scanned root. With high-availability.zookeeper.path.root
 * /flink/team, the FlinkDeployment team/orders has the ID "team/orders" below /flink, but Flink's own
 * cluster ID, which names its directory in the storageDir, is "orders". Pure. */
#ifndef HF_GC_ORPHANS_CLUSTER_PATH_H
#define HF_GC_ORPHANS_CLUSTER_PATH_H

#include "base/bytes.h"

#include <stdbool.h>

/* The last segment: the name of the FlinkDeployment. */
const char *hf_cluster_path_name(const char *id);
/* The segment before the name, which by convention is the namespace. Empty if there is none. */
struct hf_bytes hf_cluster_path_namespace(const char *id);
bool hf_cluster_path_is_in(const char *id, const char *namespace_);

/* Whether a resource with the cluster's name may own it. `store` ends with the scanned root. `root` is
 * the path.root that the resource sets; "" if it sets none, because the operator's defaults may. */
bool hf_cluster_path_may_belong_to(const char *store, const char *id, const char *namespace_,
                                   const char *root);

#endif
