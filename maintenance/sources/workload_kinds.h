/* maintenance/sources/workload_kinds.h: the built-in kinds of Kubernetes and OpenShift that start pods from a template. Each
 * can restart a cluster, and can name the snapshot that its job starts from. */
#ifndef HF_MAINTENANCE_SOURCES_WORKLOAD_KINDS_H
#define HF_MAINTENANCE_SOURCES_WORKLOAD_KINDS_H

#include "base/error.h"
#include "gc/orphans/evidence.h"

#include <jansson.h>

struct hf_workload_kind {
    const char *name;
    /* The path of its API, such as "/apis/apps/v1". */
    const char *group;
    const char *resource;
    enum hf_ev_workload_kind evidence;
    /* The RBAC roles of version 0.8.0 may lack it, so a scan that deletes nothing only warns of a missing permission. */
    bool is_optional;
};

enum { HF_WORKLOAD_KIND_COUNT = 8 };
/* The first is the Deployment. A kind precedes those that it creates. */
extern const struct hf_workload_kind hf_workload_kinds[HF_WORKLOAD_KIND_COUNT];

/* A pod is its own template. */
const json_t *hf_workload_template(const json_t *workload);
/* An annotation of the workload (level 0), of its job template or of its pod template. "": there is none. */
enum { HF_WORKLOAD_LEVELS = 3 };
const char *hf_workload_annotation(const json_t *workload, size_t level, const char *key);
/* The first holdfast.io/cluster-id of those levels, or "". */
const char *hf_workload_cluster_id(const json_t *workload);
/* Whether it is a current or an earlier revision of a Deployment or a DeploymentConfig. */
bool hf_workload_is_revision(enum hf_ev_workload_kind kind, const json_t *workload);

#endif
