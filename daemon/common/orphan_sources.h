/* daemon/common/orphan_sources.h: the HA services that the orphans.* settings name. */
#ifndef HF_DAEMON_COMMON_ORPHAN_SOURCES_H
#define HF_DAEMON_COMMON_ORPHAN_SOURCES_H

#include "maintenance/orphans/orphans.h"

enum { HF_ORPHAN_SESSION_MS = 15 * 1000 }; /* of a ZooKeeper session */

/* Whether orphans.zookeeper.quorum is this daemon's own ZooKeeper-compatible endpoint. */
bool hf_orphan_sources_are_own_door(const struct hf_config *config);
/* Whether orphans.* names an HA service outside the daemon. */
bool hf_orphan_sources_are_external(const struct hf_config *config);
/* `zookeeper` may be NULL. Both arguments are borrowed. */
struct hf_orphans_settings hf_orphan_sources_of(const struct hf_config *config,
                                                const struct hf_zk_login *zookeeper);
/* Blocks. Adds the roots of Kubernetes and of an external ZooKeeper. */
void hf_orphan_sources_add_roots(const struct hf_config *config, enum hf_workload_roots workloads,
                                 struct hf_roots *roots);

#endif
