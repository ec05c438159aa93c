#include "maintenance/sources/pod_roles.h"

#include "backends/kubernetes/kubernetes_json.h"
#include "base/text.h"
#include "gc/orphans/cluster_path.h"

#include <string.h>

bool hf_pod_spec_has(const json_t *value, const char *word)
{
    json_t *member;
    const char *key;
    size_t i;

    if (json_is_string(value))
        return strcasestr(json_string_value(value), word) != NULL;
    json_array_foreach((json_t *)(uintptr_t)value, i, member)
    {
        if (hf_pod_spec_has(member, word))
            return true;
    }
    json_object_foreach((json_t *)(uintptr_t)value, key, member)
    {
        if (hf_pod_spec_has(member, word))
            return true;
    }
    return false;
}

/* These arguments start a JobManager in Flink's image. */
bool hf_pod_has_job_manager(const json_t *containers)
{
    return hf_pod_spec_has(containers, "jobmanager") ||
           hf_pod_spec_has(containers, "standalone-job");
}

bool hf_pod_is_chore(const json_t *containers)
{
    static const char *const tools[] = {"holdfast", "kubectl", "curl",  "busybox",
                                        "aws-cli",  "mc",      "rclone"};
    const json_t *container;
    size_t i;

    json_array_foreach(containers, i, container)
    {
        const json_t *command = json_object_get(container, "command");
        const char *program =
            hf_text_or(json_string_value(json_array_get(
                           command != NULL ? command : json_object_get(container, "args"), 0)),
                       "");
        const char *image = hf_cluster_path_name(hf_json_text(container, "image"));
        const size_t size = strcspn(image, ":@");
        bool is_tool = strcmp(hf_cluster_path_name(program), "holdfast") == 0;
        for (size_t k = 0; k < HF_COUNT_OF(tools); k++)
            is_tool |= strlen(tools[k]) == size && strncmp(image, tools[k], size) == 0;
        if (!is_tool)
            return false;
    }
    return !hf_pod_spec_has(containers, "kubernetes.cluster-id");
}

enum hf_ev_component hf_pod_component(const json_t *labels, const json_t *containers)
{
    const char *label = hf_json_text(labels, "component");

    if (strcmp(label, "jobmanager") == 0)
        return HF_EV_JOB_MANAGER;
    if (strcmp(label, "taskmanager") == 0)
        return HF_EV_TASK_MANAGER;
    bool manager = hf_pod_has_job_manager(containers);
    bool task = hf_pod_spec_has(containers, "taskmanager");
    return manager == task ? HF_EV_COMPONENT_UNKNOWN
           : manager       ? HF_EV_JOB_MANAGER
                           : HF_EV_TASK_MANAGER;
}
