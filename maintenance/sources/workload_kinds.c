#include "maintenance/sources/workload_kinds.h"

#include "backends/kubernetes/kubernetes_json.h"

#include <stdio.h>
#include <string.h>

const struct hf_workload_kind hf_workload_kinds[HF_WORKLOAD_KIND_COUNT] = {
    {"Deployment", "/apis/apps/v1", "deployments", HF_EV_DEPLOYMENT, HF_REQUIRED_ALWAYS},
    {"StatefulSet", "/apis/apps/v1", "statefulsets", HF_EV_STATEFUL_SET, HF_REQUIRED_ALWAYS},
    {"CronJob", "/apis/batch/v1", "cronjobs", HF_EV_CRON_JOB, HF_REQUIRED_FOR_ROOTS},
    {"Job", "/apis/batch/v1", "jobs", HF_EV_BATCH_JOB, HF_REQUIRED_ALWAYS},
    {"DeploymentConfig", "/apis/apps.openshift.io/v1", "deploymentconfigs", HF_EV_DEPLOYMENT_CONFIG,
     HF_REQUIRED_ALWAYS},
    {"DaemonSet", "/apis/apps/v1", "daemonsets", HF_EV_DAEMON_SET, HF_REQUIRED_NEVER},
    {"ReplicaSet", "/apis/apps/v1", "replicasets", HF_EV_REPLICA_SET, HF_REQUIRED_NEVER},
    {"ReplicationController", "/api/v1", "replicationcontrollers", HF_EV_REPLICATION_CONTROLLER,
     HF_REQUIRED_NEVER},
};

const json_t *hf_workload_template(const json_t *workload)
{
    const json_t *job = hf_kube_below(workload, "spec", "jobTemplate");
    const json_t *template = hf_kube_below(job != NULL ? job : workload, "spec", "template");

    return template != NULL ? template : workload;
}

bool hf_workload_is_revision(enum hf_ev_workload_kind kind, const json_t *workload)
{
    const char *owner = hf_json_text(hf_kube_owner(json_object_get(workload, "metadata")), "kind");

    return kind == HF_EV_REPLICA_SET
               ? strcmp(owner, "Deployment") == 0
               : kind == HF_EV_REPLICATION_CONTROLLER && strcmp(owner, "DeploymentConfig") == 0;
}

void hf_unlisted_kinds_add(char list[HF_KIND_LIST_SIZE], const struct hf_workload_kind *kind)
{
    const size_t used = strlen(list);

    snprintf(list + used, HF_KIND_LIST_SIZE - used, "%s%s", used > 0 ? ", " : "", kind->resource);
}

void hf_unlisted_kinds_text(const struct hf_unlisted_kinds *kinds, char *out, size_t size)
{
    const char *const parts[][2] = {{kinds->forbidden, "(no permission to list them)"},
                                    {kinds->narrowed, "of other namespaces (no permission)"},
                                    {kinds->not_in_files, "(not in the files)"}};

    out[0] = '\0';
    for (size_t i = 0; i < HF_COUNT_OF(parts); i++) {
        const size_t used = strlen(out);
        if (parts[i][0][0] != '\0')
            snprintf(out + used, size - used, "%s%s %s", used > 0 ? "; " : "", parts[i][0],
                     parts[i][1]);
    }
}
