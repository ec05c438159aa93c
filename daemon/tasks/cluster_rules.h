/* daemon/tasks/cluster_rules.h: carries a cluster's `folder` rules, or else the owners of directories, to
 * the task process, where they confine the task (maintenance/storage/confinement.h). */
#ifndef HF_DAEMON_TASKS_CLUSTER_RULES_H
#define HF_DAEMON_TASKS_CLUSTER_RULES_H

#include "daemon/tasks/wire.h"
#include "maintenance/storage/confinement.h"

struct hf_service;

/* `cluster` is a path, "/clusters/<namespace>/<name>". The owners are equal for all clusters, so a message needs
 * them only once. */
void hf_cluster_rules_write(struct hf_wire *w, struct hf_service *service, const char *cluster,
                            bool with_owners);
void hf_named_cluster_rules_write(struct hf_wire *w, struct hf_service *service, const char *ns,
                                  const char *name);
/* The result borrows from the message. */
struct hf_confinement hf_cluster_rules_read(struct hf_wire *w);

#endif
