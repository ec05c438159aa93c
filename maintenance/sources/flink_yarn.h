/* maintenance/sources/flink_yarn.h: YARN's knowledge of the clusters whose ID is an application ID.
 * Between two attempts, such a cluster has no JobManager for an unbounded time, and only the
 * ResourceManager knows that it has not ended. Calls block. */
#ifndef HF_MAINTENANCE_SOURCES_FLINK_YARN_H
#define HF_MAINTENANCE_SOURCES_FLINK_YARN_H

#include "base/config.h"
#include "base/yarn.h"
#include "maintenance/sources/observation.h"

#include <jansson.h>

/* One reading of the ResourceManager, made when it is first needed. Zero the other members. */
struct hf_flink_yarn {
    const struct hf_config *config; /* NULL: the defaults */
    const char *only;               /* the only application ID that is needed, or NULL */
    /* After the reading. HF_NOT_FOUND: no ResourceManager is configured. */
    struct hf_error error;
    /* private */
    bool has_read;
    json_t *applications;
    json_t *waiting;
};

/* `cluster` is an application ID, or a path that ends with one. */
void hf_flink_yarn_get(struct hf_flink_yarn *yarn, const char *cluster,
                       struct hf_yarn_application *out);
void hf_flink_yarn_release(struct hf_flink_yarn *yarn);

/* Call it after the search for owners on Kubernetes. It makes no request unless such a cluster is idle.
 * `is_declared_ended`: the user has named the clusters as ended, which counts only for applications that
 * no ResourceManager knows. A failure becomes a part of the evidence. */
void hf_flink_yarn_observe(struct hf_flink_yarn *yarn, bool is_declared_ended,
                           struct hf_observation *observation);

#endif
