/* maintenance/sources/flink_yarn.h: adds YARN's knowledge to the clusters whose ID is an application ID.
 * Between two attempts, such a cluster has no JobManager for an unbounded time, and only the
 * ResourceManager knows that it has not ended. */
#ifndef HF_MAINTENANCE_SOURCES_FLINK_YARN_H
#define HF_MAINTENANCE_SOURCES_FLINK_YARN_H

#include "base/config.h"
#include "maintenance/sources/observation.h"

/* Call it after the search for owners on Kubernetes. It makes no request unless such a cluster is idle.
 * `is_declared_ended`: the user has named the clusters as ended, which counts only for applications that
 * no ResourceManager knows. `config` may be NULL. A failure becomes a part of the evidence. */
void hf_flink_yarn_observe(const struct hf_config *config, bool is_declared_ended,
                           struct hf_observation *observation);

#endif
