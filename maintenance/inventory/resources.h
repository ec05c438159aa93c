/* maintenance/inventory/resources.h: what the Flink Kubernetes Operator's resources record about a
 * job's checkpoints.
 *
 * A resource is summarized as a JSON object. Only the first three members are always present.
 *
 *   kind, namespace, name
 *   cluster               the cluster ID: the name, or a FlinkSessionJob's deploymentName
 *   job, job_name, state  from status.jobStatus
 *   directory             the job's own checkpoint directory
 *   savepoint_directory
 *   declared, start       as in struct hf_job_history
 *   ha                    type ("holdfast", "zookeeper", another, or "" if the spec sets none),
 *                         namespace (in Holdfast) and address
 *   nonce, suspended, parent */
#ifndef HF_MAINTENANCE_INVENTORY_RESOURCES_H
#define HF_MAINTENANCE_INVENTORY_RESOURCES_H

#include "backends/kubernetes/kubernetes_client.h"

/* Holds "namespace/cluster". */
enum { HF_RESOURCE_NAME_SIZE = 1024 };

/* Appends the FlinkDeployments and FlinkSessionJobs that define a job. namespace_ NULL: of all
 * namespaces. A cluster without the operator has none. */
HF_MUST_USE enum hf_status hf_resources_read(struct hf_kube_client *client, const char *namespace_,
                                             json_t *resources, struct hf_error *err);
/* The resource that the plugin has registered as its cluster's owner. NULL: the owner is not a
 * FlinkDeployment. */
json_t *hf_resource_of_owner(const char *owner_name);
/* Writes "namespace/cluster", and returns `out`. */
const char *hf_resource_cluster(const json_t *resource, char out[HF_RESOURCE_NAME_SIZE]);

#endif
