/* maintenance/sources/flink_kubernetes_maps.h: the ConfigMaps in which Flink keeps its HA metadata:
 * finds them all, and tells what their names and keys mean.
 *
 * Every Flink since 1.12 is known, since clusters of several versions stand side by side, and what
 * an old one has left behind is read by a new one of the same cluster-id. A key that no version is
 * known to write is somebody else's, and keeps its ConfigMap. */
#ifndef HF_MAINTENANCE_SOURCES_FLINK_KUBERNETES_MAPS_H
#define HF_MAINTENANCE_SOURCES_FLINK_KUBERNETES_MAPS_H

#include "backends/kubernetes/kubernetes_client.h"
#include "gc/orphans/evidence.h"

enum { HF_FLINK_ID_MAX = 253 }; /* a DNS subdomain, as names in Kubernetes are */

/* What the name of a ConfigMap says about it. */
struct hf_flink_map_name {
    enum hf_ev_role role;
    /* HF_EV_LAYOUT_1_14, or _1_15 for all later ones: the keys tell those apart */
    enum hf_ev_layout layout;
    char id[HF_FLINK_ID_MAX + 1]; /* cluster-id */
    char job[33];                 /* id of the job; "": it belongs to the whole cluster */
    const char *component;        /* 1.14: whose leader it names, "restserver", …; else "" */
};

/* False: no HA ConfigMap has such a name. True does not prove that this is one: another program may
 * call its ConfigMap "team-a-cluster-config-map". hf_flink_map_list looks at label and keys too. */
bool hf_flink_map_name(const char *name, struct hf_flink_map_name *out);

/* Keys of an HA ConfigMap. The prefixes are those of Flink's class
 * org.apache.flink.kubernetes.utils.Constants. One foreign key keeps its ConfigMap from being
 * deleted, since it may be another program's data. */
enum hf_flink_map_key {
    HF_FLINK_KEY_FOREIGN,        /* not written by any known Flink */
    HF_FLINK_KEY_ADDRESS,        /* org.apache.flink.k8s.leader.<component> */
    HF_FLINK_KEY_JOB_GRAPH,      /* jobGraph-<job>, up to 1.20 */
    HF_FLINK_KEY_EXECUTION_PLAN, /* executionPlan-<job>, since 2.0 */
    HF_FLINK_KEY_APPLICATION,    /* application-<id>, since 2.3 */
    HF_FLINK_KEY_CHECKPOINT,     /* checkpointID-<19 digits> */
    HF_FLINK_KEY_COUNTER,        /* counter: id of the next checkpoint */
    HF_FLINK_KEY_REGISTRY,       /* runningJobsRegistry-<job>, up to 1.14 */
    HF_FLINK_KEY_OLD_LEADER,     /* 1.14: address, sessionId */
};

/* The kind of a key. *rest points behind its prefix: the id, the number or the component. It lies
 * in `key`, and is all of it for a key without a known prefix. */
enum hf_flink_map_key hf_flink_map_key(const char *key, const char **rest);

/* Lists all HA ConfigMaps with their data. A ConfigMap without Flink's label is listed as well
 * when its name and its keys are Flink's, since Flink itself finds them by name.
 *
 * Rights: list of configmaps, and get for those without the label. The callbacks are those of
 * struct hf_kube_list, and so are the statuses. `visit` sees the labelled ones first, then the
 * others one by one; what it has seen counts only when hf_flink_map_list returns HF_OK. */
struct hf_flink_map_list {
    const char *namespace_; /* NULL: all namespaces */
    const char *cluster;    /* NULL: all clusters. With an id, `visit` may still see others */
    void *arg;
    enum hf_status (*visit)(void *arg, json_t *item);
    void (*restart)(void *arg);
    int code; /* HTTP code of the last answer: 403 tells a missing right */
};
HF_MUST_USE enum hf_status hf_flink_map_list(struct hf_kube_client *client,
                                             struct hf_flink_map_list *list, struct hf_error *err);

#endif
