/* maintenance/sources/flink_operator.h: reads the custom resources of the Flink Kubernetes
 * Operator. A suspended FlinkDeployment may have no HA metadata at all: its spec or status is then
 * the only record of the checkpoint that its job resumes from. */
#ifndef HF_MAINTENANCE_SOURCES_FLINK_OPERATOR_H
#define HF_MAINTENANCE_SOURCES_FLINK_OPERATOR_H

#include "backends/kubernetes/kubernetes_client.h"
#include "maintenance/roots/roots.h"

/* Which paths of flink_workload_paths.h are roots. To find any of them, all workloads are listed. */
enum hf_workload_roots {
    HF_WORKLOAD_ROOTS_NONE,
    HF_WORKLOAD_ROOTS_IN_MIRRORS,
    HF_WORKLOAD_ROOTS_ALL,
};

/* Adds the restore paths, checkpoint directories and JAR directories of all FlinkDeployments,
 * FlinkSessionJobs and FlinkStateSnapshots in a namespace (NULL: in all namespaces). A kind that the
 * caller has no permission to list is added to not_checked. With workloads, it makes the roots
 * incomplete, as any other failure does. What was read is added to the roots' Kubernetes scope.
 * fallback: the namespace to list if the first list is forbidden, or NULL. */
void hf_flink_operator_add_roots(struct hf_kube_client *client, const char *namespace_,
                                 const char *fallback, enum hf_workload_roots workloads,
                                 struct hf_roots *roots);

/* For a mirror that reads only some namespaces: adds the restore points that the resources and workloads of any namespace
 * name, as far as the credentials may list those. */
void hf_flink_operator_add_restore_points(struct hf_kube_client *client, struct hf_roots *roots);

/* A Flink option in the flinkConfiguration of a spec, in flat or nested form. "": it is not set. */
const char *hf_flink_operator_option(const json_t *spec, const char *key);

/* Lists a custom resource like hf_kube_list. A kind that is not installed has no objects. */
HF_MUST_USE enum hf_status hf_flink_list_optional(struct hf_kube_client *client, const char *group,
                                                  struct hf_kube_list *list, struct hf_error *err);

#endif
