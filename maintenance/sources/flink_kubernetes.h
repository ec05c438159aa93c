/* maintenance/sources/flink_kubernetes.h: observes stock Flink on Kubernetes: the HA ConfigMaps of every version, and
 * everything that could own them: workloads (workload_kinds.h), pods, and the resources of Flink's operator.
 *
 * docs/concepts/orphans.md lists the permissions. A required kind that cannot be listed becomes a failure in the
 * evidence, so that no cluster is called orphaned because a permission is missing. */
#ifndef HF_MAINTENANCE_SOURCES_FLINK_KUBERNETES_H
#define HF_MAINTENANCE_SOURCES_FLINK_KUBERNETES_H

#include "backends/kubernetes/kubernetes_client.h"
#include "maintenance/sources/observation.h"

/* Whether a missing permission for an optional kind of workload is only noted in the observation's `skipped`, or is a failure. */
enum hf_owner_kinds { HF_OWNERS_FOR_REPORT, HF_OWNERS_FOR_DELETION };

struct hf_flink_kubernetes {
    const char *namespace_;             /* NULL: all namespaces */
    const char *cluster;                /* cluster-id; NULL: all clusters */
    const struct hf_flink_files *files; /* NULL: files are not looked for */
    uint64_t now_ms;                    /* time of the observation, since 1970 */
    bool skips_owners; /* read only the ConfigMaps; no cluster can be judged then */
    enum hf_owner_kinds kinds;
};

/* Fills an empty observation with the evidence of each cluster that has an HA ConfigMap. The
 * REST interfaces are not asked: see flink_rest.h. Fails only when the ConfigMaps cannot be
 * listed or there is no memory; all else that fails is told in the evidence. After a failure the
 * observation holds a part of the clusters, and is to be released without being judged.
 *
 * For several namespaces observe one after the other, each into an observation of its own, and
 * join them with hf_observation_take: a Role gives rights in one namespace only. */
HF_MUST_USE enum hf_status hf_flink_kubernetes_observe(struct hf_kube_client *client,
                                                       const struct hf_flink_kubernetes *options,
                                                       struct hf_observation *observation,
                                                       struct hf_error *err);

/* Adds to each cluster what owns it, or may own it: workloads, pods and resources of Flink's
 * operator, by the rules in docs/concepts/orphans.md, "Matching workloads". hf_flink_kubernetes_observe
 * does it itself; call it for clusters that keep their metadata in ZooKeeper and run on this
 * Kubernetes. Their namespace is not known, so all are searched, and namespace_ is NULL.
 *
 * Call it after the HA metadata was read. A cluster that is started between the two then has an
 * owner; in the other order it would have metadata and no owner, as a leftover has. Cannot fail as
 * a whole: a kind that could not be listed is a failure in the evidence of each cluster. */
void hf_flink_kubernetes_owners(struct hf_kube_client *client, const char *namespace_,
                                enum hf_owner_kinds kinds, struct hf_observation *out);
/* Call it after the owners were found in single namespaces. If a cluster has none, this adds the workloads that configure a
 * cluster in another namespace than their own. It lists all namespaces, or if that is forbidden, those in `namespaces`. */
void hf_flink_kubernetes_owners_elsewhere(struct hf_kube_client *client, const char *namespaces,
                                          struct hf_observation *out);

/* The workloads of the JobManagers in the evidence, as a new array of Kubernetes objects. NULL: one
 * could not be read. */
json_t *hf_flink_kubernetes_workloads(struct hf_kube_client *client,
                                      const struct hf_evidence *evidence);

/* Whether a Deployment or FlinkDeployment has this name, as Flink and its operator name the owner
 * of a cluster. The responses contain no other object. True also if a request fails. namespace_
 * NULL: in any namespace. */
bool hf_flink_kubernetes_may_have_owner(struct hf_kube_client *client, const char *namespace_,
                                        const char *name);

#endif
