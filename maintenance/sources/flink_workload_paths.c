#include "maintenance/sources/flink_workload_paths.h"

#include "backends/kubernetes/kubernetes_json.h"
#include "maintenance/sources/restore_words.h"

#include <string.h>

static bool may_start_flink(const json_t *value)
{
    static const char *const words[] = {"flink", "jobmanager", "standalone-job", "savepoint"};
    json_t *member;
    const char *key;
    size_t i;

    for (i = 0; json_is_string(value) && i < HF_COUNT_OF(words); i++) {
        if (strcasestr(json_string_value(value), words[i]) != NULL)
            return true;
    }
    json_array_foreach(value, i, member)
    {
        if (may_start_flink(member))
            return true;
    }
    json_object_foreach((json_t *)(uintptr_t)value, key, member)
    {
        if (may_start_flink(member))
            return true;
    }
    return false;
}

/* A resource that repeats an owner which is read too, or that has succeeded and does not start again. */
static bool is_redundant(const struct hf_workload_kind *kind, const json_t *workload)
{
    static const char *const owners[] = {"FlinkDeployment", "StatefulSet", "Job"};
    const json_t *meta = json_object_get(workload, "metadata");
    const char *owner = hf_json_text(hf_kube_owner(meta), "kind");
    const json_t *status = json_object_get(workload, "status");

    for (size_t i = 0; i < HF_COUNT_OF(owners); i++) {
        if (strcmp(owner, owners[i]) == 0)
            return true;
    }
    if (hf_workload_is_revision(kind->evidence, workload))
        return true;
    /* Only a ReplicaSet that a Deployment has created has that label. */
    if (strcmp(owner, "ReplicaSet") == 0 &&
        hf_kube_below(meta, "labels", "pod-template-hash") != NULL)
        return true;
    return json_is_string(json_object_get(status, "completionTime")) ||
           strcmp(hf_json_text(status, "phase"), "Succeeded") == 0;
}

static bool is_running(const json_t *workload)
{
    const json_t *status = json_object_get(workload, "status");

    return hf_json_int(status, "readyReplicas") > 0 || hf_json_int(status, "ready") > 0 ||
           hf_json_int(status, "numberReady") > 0 ||
           strcmp(hf_json_text(status, "phase"), "Running") == 0;
}

static void take_arguments(struct hf_restore_words *s, const json_t *containers)
{
    const json_t *container;
    size_t i;

    json_array_foreach(containers, i, container)
    {
        hf_restore_words_take_arguments(s, json_object_get(container, "command"), 1);
        hf_restore_words_take_arguments(s, json_object_get(container, "args"), 0);
    }
}

/* `is_resource`: the operator starts the job, so the pod submits none, and the resource shows its cluster. */
static bool visit_paths(struct hf_flink_settings *settings, const struct hf_flink_pod *pod,
                        bool is_resource, bool has_started, hf_workload_path_visit visit, void *arg)
{
    json_auto_t *paths = json_object();
    json_auto_t *variables = json_object();
    json_auto_t *files = json_object();
    struct hf_restore_words s = {.paths = paths,
                                 .variables = variables,
                                 .has_no_wrapper = is_resource,
                                 .lacks_flink = !is_resource && !may_start_flink(pod->spec)};
    bool is_read = hf_flink_settings_visit(settings, pod, hf_restore_words_take, &s, files);
    const char *path;
    json_t *is_renamed;

    /* A script can read its variables from a later file. */
    if (is_read && s.has_unknown_variable && json_object_size(variables) > 0) {
        s.has_unknown_path = false;
        is_read = hf_flink_settings_visit(settings, pod, hf_restore_words_take, &s, files);
    }
    const bool is_submitted = s.has_client && !is_resource;
    if (s.has_unknown_path && (is_submitted || !has_started))
        visit(arg, &(struct hf_workload_path){0});
    take_arguments(&s, json_object_get(pod->spec, "initContainers"));
    take_arguments(&s, json_object_get(pod->spec, "containers"));
    hf_restore_words_take_files(&s, files);
    json_object_foreach(paths, path, is_renamed)
    {
        struct hf_flink_ids ids = {0};
        const bool has_id = !is_resource && json_is_true(is_renamed) &&
                            hf_flink_settings_read(settings, pod, &ids) && ids.is_known &&
                            json_array_size(ids.ids) > 0;
        visit(arg,
              &(struct hf_workload_path){
                  path, json_is_true(is_renamed), is_submitted,
                  has_id ? json_string_value(json_array_get(ids.ids, 0)) : NULL, s.lacks_flink});
        json_decref(ids.ids);
    }
    return is_read && !s.has_failed;
}

bool hf_flink_workload_paths(struct hf_flink_settings *settings,
                             const struct hf_workload_kind *kind, const json_t *workload,
                             hf_workload_path_visit visit, void *arg)
{
    const json_t *meta = json_object_get(workload, "metadata");
    const json_t *template = hf_workload_template(workload);
    const struct hf_flink_pod pod = {hf_json_text(meta, "namespace"),
                                     hf_kube_below(template, "metadata", "labels"),
                                     json_object_get(template, "spec")};

    return is_redundant(kind, workload) ||
           visit_paths(settings, &pod, false, is_running(workload), visit, arg);
}

/* One PodSpec with the lists of all templates, and a container with the job's arguments and settings. NULL: no memory. */
static json_t *pod_of_resource(const json_t *spec)
{
    static const char *const lists[] = {"initContainers", "containers", "volumes"};
    const json_t *const owners[] = {spec, json_object_get(spec, "jobManager"),
                                    json_object_get(spec, "taskManager")};
    json_auto_t *pod = json_pack("{s:[], s:[], s:[]}", lists[0], lists[1], lists[2]);

    for (size_t i = 0; i < HF_COUNT_OF(owners) * HF_COUNT_OF(lists); i++) {
        const char *name = lists[i % HF_COUNT_OF(lists)];
        json_t *list = json_object_get(
            hf_kube_below(owners[i / HF_COUNT_OF(lists)], "podTemplate", "spec"), name);
        if (json_is_array(list) && json_array_extend(json_object_get(pod, name), list) != 0)
            return NULL;
    }
    json_t *container =
        json_pack("{s:O*, s:O*}", "args", json_object_get(json_object_get(spec, "job"), "args"),
                  "settings", json_object_get(spec, "flinkConfiguration"));
    return json_array_append_new(json_object_get(pod, "containers"), container) == 0
               ? json_incref(pod)
               : NULL;
}

bool hf_flink_resource_paths(struct hf_flink_settings *settings, const json_t *resource,
                             hf_workload_path_visit visit, void *arg)
{
    json_auto_t *spec = pod_of_resource(json_object_get(resource, "spec"));
    const struct hf_flink_pod pod = {
        hf_json_text(json_object_get(resource, "metadata"), "namespace"), NULL, spec};
    const char *state = hf_json_text(hf_kube_below(resource, "status", "jobStatus"), "state");

    return spec != NULL &&
           visit_paths(settings, &pod, true, strcmp(state, "RUNNING") == 0, visit, arg);
}
