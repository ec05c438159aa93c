/* daemon/tasks/cluster_rules.h: carries a cluster's `folder` rules to the task process, where they
 * confine the task (maintenance/storage/confinement.h). */
#ifndef HF_DAEMON_TASKS_CLUSTER_RULES_H
#define HF_DAEMON_TASKS_CLUSTER_RULES_H

#include "daemon/tasks/wire.h"
#include "maintenance/storage/confinement.h"

struct hf_access;

/* `access` may be NULL. `cluster` is a path, "/clusters/<namespace>/<name>". */
void hf_cluster_rules_write(struct hf_wire *w, const struct hf_access *access, const char *cluster);
void hf_named_cluster_rules_write(struct hf_wire *w, const struct hf_access *access, const char *ns,
                                  const char *name);
/* The result borrows from the message. */
struct hf_confinement hf_cluster_rules_read(struct hf_wire *w);

#endif
