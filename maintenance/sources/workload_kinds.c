#include "maintenance/sources/workload_kinds.h"

#include "backends/kubernetes/kubernetes_json.h"

#include <string.h>

const struct hf_workload_kind hf_workload_kinds[HF_WORKLOAD_KIND_COUNT] = {
    {"Deployment", "/apis/apps/v1", "deployments", HF_EV_DEPLOYMENT, false},
    {"StatefulSet", "/apis/apps/v1", "statefulsets", HF_EV_STATEFUL_SET, false},
    {"CronJob", "/apis/batch/v1", "cronjobs", HF_EV_CRON_JOB, true},
    {"Job", "/apis/batch/v1", "jobs", HF_EV_BATCH_JOB, false},
    {"DeploymentConfig", "/apis/apps.openshift.io/v1", "deploymentconfigs", HF_EV_DEPLOYMENT_CONFIG,
     false},
    {"DaemonSet", "/apis/apps/v1", "daemonsets", HF_EV_DAEMON_SET, true},
    {"ReplicaSet", "/apis/apps/v1", "replicasets", HF_EV_REPLICA_SET, true},
    {"ReplicationController", "/api/v1", "replicationcontrollers", HF_EV_REPLICATION_CONTROLLER,
     true},
};

const json_t *hf_workload_template(const json_t *workload)
{
    const json_t *job = hf_kube_below(workload, "spec", "jobTemplate");
    const json_t *template = hf_kube_below(job != NULL ? job : workload, "spec", "template");

    return template != NULL ? template : workload;
}

const char *hf_workload_annotation(const json_t *workload, size_t level, const char *key)
{
    const json_t *template = hf_workload_template(workload);
    const json_t *const holders[HF_WORKLOAD_LEVELS] = {
        workload, hf_kube_below(workload, "spec", "jobTemplate"),
        template != workload ? template : NULL};

    return hf_json_text(hf_kube_below(holders[level], "metadata", "annotations"), key);
}

const char *hf_workload_cluster_id(const json_t *workload)
{
    const char *id = "";

    for (size_t level = 0; level < HF_WORKLOAD_LEVELS && id[0] == '\0'; level++)
        id = hf_workload_annotation(workload, level, "holdfast.io/cluster-id");
    return id;
}

bool hf_workload_is_revision(enum hf_ev_workload_kind kind, const json_t *workload)
{
    const char *owner = hf_json_text(hf_kube_owner(json_object_get(workload, "metadata")), "kind");

    return kind == HF_EV_REPLICA_SET
               ? strcmp(owner, "Deployment") == 0
               : kind == HF_EV_REPLICATION_CONTROLLER && strcmp(owner, "DeploymentConfig") == 0;
}
