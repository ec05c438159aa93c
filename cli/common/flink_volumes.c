#include "cli/common/flink_volumes.h"

#include "backends/kubernetes/kubernetes_json.h"
#include "base/text.h"

#include <string.h>
#include <strings.h>

enum { TEXT_SIZE = 600 };

/* Appends the segments of `path`, each with a leading slash, and omits empty ones and ".". */
static void path_append(char *out, size_t size, const char *path)
{
    while (*(path += strspn(path, "/")) != '\0') {
        const size_t length = strcspn(path, "/");
        const size_t used = strlen(out);
        if (length != 1 || path[0] != '.')
            snprintf(out + used, size - used, "/%.*s", (int)length, path);
        path += length;
    }
}

json_t *hf_container_add(json_t *containers, const char *name, bool is_taskmanager,
                         bool is_complete)
{
    json_array_append_new(
        containers,
        json_pack("{s:o, s:b, s:b, s:[]}", "name", json_string_nocheck(name), "is_taskmanager",
                  is_taskmanager, "is_complete", is_complete, "mounts"));
    return json_array_get(containers, json_array_size(containers) - 1);
}

void hf_container_mount(json_t *container, const char *path, struct hf_volume volume,
                        const char *sub_path)
{
    char target[TEXT_SIZE] = "";
    char source[TEXT_SIZE] = "";

    path_append(target, sizeof target, path);
    if (volume.source[0] != '/')
        source[0] = '.';
    path_append(source, sizeof source, volume.source);
    path_append(source, sizeof source, sub_path);
    json_array_append_new(
        json_object_get(container, "mounts"),
        json_pack("{s:o, s:i, s:o, s:o, s:b, s:b}", "path", json_string_nocheck(target), "kind",
                  (int)volume.kind, "label", json_string_nocheck(volume.label), "source",
                  json_string_nocheck(source), "may_have_alias", volume.may_have_alias,
                  "is_host_path", volume.is_host_path));
}

void hf_container_locate(const json_t *container, const char *path, struct hf_volume_location *out)
{
    const bool is_complete = json_is_true(json_object_get(container, "is_complete"));
    char wanted[TEXT_SIZE] = "";
    size_t longest = 0;
    const json_t *mount;
    size_t i;

    path_append(wanted, sizeof wanted, path);
    *out = (struct hf_volume_location){
        .container = hf_json_text(container, "name"),
        .is_taskmanager = json_is_true(json_object_get(container, "is_taskmanager")),
        .volume = {is_complete ? HF_VOLUME_NONE : HF_VOLUME_HIDDEN, "", "", false, false}};
    json_array_foreach(json_object_get(container, "mounts"), i, mount)
    {
        const size_t size = strlen(hf_json_text(mount, "path"));
        if (size == 0 || size < longest ||
            strncmp(wanted, hf_json_text(mount, "path"), size) != 0 ||
            (wanted[size] != '\0' && wanted[size] != '/'))
            continue;
        longest = size;
        out->volume = (struct hf_volume){
            (enum hf_volume_kind)hf_json_int(mount, "kind"), hf_json_text(mount, "label"),
            hf_json_text(mount, "source"), json_is_true(json_object_get(mount, "may_have_alias")),
            json_is_true(json_object_get(mount, "is_host_path"))};
        snprintf(out->file, sizeof out->file, "%s%s", out->volume.source, wanted + size);
    }
}

/* ------------------------------------------------------------------------------------- pods */

static const json_t *named(const json_t *array, const char *name)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        if (strcmp(hf_json_text(json_array_get(array, i), "name"), name) == 0)
            return json_array_get(array, i);
    }
    return NULL;
}

static const char *meta_text(const json_t *object, const char *key)
{
    return hf_json_text(json_object_get(object, "metadata"), key);
}

struct pod {
    const char *name; /* for messages; differs between the pods of a cluster */
    const char *namespace_;
    const json_t *spec;
    const json_t *claim_templates; /* of a StatefulSet */
    const json_t *objects;
};

static bool is_in_namespace(const json_t *object, const char *namespace_)
{
    const char *own = meta_text(object, "namespace");

    return own[0] == '\0' || namespace_[0] == '\0' || strcmp(own, namespace_) == 0;
}

static enum hf_volume_kind claim_kind(const struct pod *pod, const char *name)
{
    const json_t *object;
    size_t i;

    json_array_foreach(pod->objects, i, object)
    {
        const json_t *modes = hf_kube_below(object, "spec", "accessModes");
        if (strcmp(hf_json_text(object, "kind"), "PersistentVolumeClaim") != 0 ||
            strcmp(meta_text(object, "name"), name) != 0 ||
            !is_in_namespace(object, pod->namespace_))
            continue;
        for (size_t k = 0; k < json_array_size(modes); k++) {
            if (strcmp(hf_text_or(json_string_value(json_array_get(modes, k)), ""),
                       "ReadWriteMany") == 0)
                return HF_VOLUME_SHARED;
        }
        return HF_VOLUME_EXCLUSIVE;
    }
    return HF_VOLUME_CLAIM;
}

static bool is_claim_template(const struct pod *pod, const char *name)
{
    for (size_t i = 0; i < json_array_size(pod->claim_templates); i++) {
        if (strcmp(meta_text(json_array_get(pod->claim_templates, i), "name"), name) == 0)
            return true;
    }
    return false;
}

static void pod_mount(json_t *container, const struct pod *pod, const json_t *mount)
{
    static const struct {
        const char *type;
        enum hf_volume_kind kind;
        const char *keys[2]; /* that identify the files */
    } types[] = {
        {"emptyDir", HF_VOLUME_TEMPORARY, {"", ""}},
        {"ephemeral", HF_VOLUME_TEMPORARY, {"", ""}},
        {"configMap", HF_VOLUME_READ_ONLY, {"", ""}},
        {"secret", HF_VOLUME_READ_ONLY, {"", ""}},
        {"projected", HF_VOLUME_READ_ONLY, {"", ""}},
        {"hostPath", HF_VOLUME_OF_NODE, {"path", ""}},
        {"persistentVolumeClaim", HF_VOLUME_CLAIM, {"claimName", ""}},
        {"nfs", HF_VOLUME_SHARED, {"server", "path"}},
        {"azureFile", HF_VOLUME_SHARED, {"secretName", "shareName"}},
    };
    const char *name = hf_json_text(mount, "name");
    const json_t *given = named(json_object_get(pod->spec, "volumes"), name);
    bool is_read_only = json_is_true(json_object_get(mount, "readOnly"));
    char label[TEXT_SIZE];
    char source[TEXT_SIZE] = "";
    struct hf_volume volume = {HF_VOLUME_UNKNOWN, label, source, false, false};

    snprintf(label, sizeof label, "the volume %.100s", name);
    for (size_t i = 0; i < HF_COUNT_OF(types) && volume.kind == HF_VOLUME_UNKNOWN; i++) {
        const json_t *details = json_object_get(given, types[i].type);
        const char *first = hf_json_text(details, types[i].keys[0]);
        if (details == NULL)
            continue;
        volume.kind = types[i].kind;
        volume.may_have_alias = volume.kind == HF_VOLUME_SHARED;
        is_read_only |= json_is_true(json_object_get(details, "readOnly"));
        snprintf(source, sizeof source, "%.250s/%.250s", first,
                 hf_json_text(details, types[i].keys[1]));
        snprintf(label, sizeof label, "the %s volume %.100s", types[i].type, name);
        if (volume.kind == HF_VOLUME_CLAIM) {
            snprintf(label, sizeof label, "the PersistentVolumeClaim %.253s", first);
            volume.kind = claim_kind(pod, first);
        }
    }
    if (is_claim_template(pod, name)) {
        volume.kind = HF_VOLUME_EXCLUSIVE;
        snprintf(label, sizeof label, "its own claim %.100s", name);
        snprintf(source, sizeof source, "%.100s of %.400s", name, pod->name);
    }
    if (is_read_only)
        volume.kind = HF_VOLUME_READ_ONLY;
    else if (json_object_get(mount, "subPathExpr") != NULL && volume.kind > HF_VOLUME_READ_ONLY)
        volume.kind = HF_VOLUME_UNKNOWN;
    hf_container_mount(container, hf_json_text(mount, "mountPath"), volume,
                       hf_json_text(mount, "subPath"));
}

/* Two pods stand for any number of replicas. */
static void pods_add(json_t *containers, struct pod pod, const json_t *container,
                     bool is_taskmanager, bool is_complete, bool has_replicas)
{
    const json_t *mounts = json_object_get(container, "volumeMounts");
    char second[TEXT_SIZE];

    snprintf(second, sizeof second, "another pod of %.400s", pod.name);
    for (int replica = 0; replica <= has_replicas; replica++, pod.name = second) {
        json_t *added = hf_container_add(containers, pod.name, is_taskmanager, is_complete);
        for (size_t i = 0; i < json_array_size(mounts); i++)
            pod_mount(added, &pod, json_array_get(mounts, i));
    }
}

/* ------------------------------------------------------------------------- FlinkDeployments */

static bool all_have_names(const json_t *array)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        if (hf_json_text(json_array_get(array, i), "name")[0] == '\0')
            return false;
    }
    return true;
}

static void template_merge(json_t *to, json_t *from, bool by_name);

static void array_merge(json_t *to, json_t *from, bool by_name)
{
    const bool has_names = by_name && all_have_names(to) && all_have_names(from);
    json_t *item;
    size_t i;

    json_array_foreach(from, i, item)
    {
        size_t at = has_names ? 0 : i;
        while (has_names && at < json_array_size(to) &&
               strcmp(hf_json_text(json_array_get(to, at), "name"), hf_json_text(item, "name")) !=
                   0)
            at++;
        if (at < json_array_size(to))
            template_merge(json_array_get(to, at), item, by_name);
        else
            json_array_append(to, item);
    }
}

/* As the operator merges a component's pod template into the common one: arrays by position, unless
 * it is configured otherwise. The depth is bounded by that of the parsed document. */
static void template_merge(json_t *to, json_t *from, bool by_name)
{
    const char *key;
    json_t *value;

    json_object_foreach(json_is_object(to) ? from : NULL, key, value)
    {
        json_t *old = json_object_get(to, key);
        if (json_is_array(old) && json_is_array(value))
            array_merge(old, value, by_name);
        else if (json_is_object(old))
            template_merge(old, value, by_name);
        else
            json_object_set_new(to, key, json_deep_copy(value));
    }
}

static bool names_template_file(const json_t *options)
{
    return json_object_get(options, "kubernetes.pod-template-file") != NULL ||
           json_object_get(options, "kubernetes.pod-template-file.default") != NULL ||
           json_object_get(options, "kubernetes.pod-template-file.jobmanager") != NULL ||
           json_object_get(options, "kubernetes.pod-template-file.taskmanager") != NULL;
}

json_t *hf_containers_of_deployment(const json_t *spec, const json_t *options,
                                    const struct hf_flink_deployment *deployment,
                                    const json_t *objects)
{
    const bool by_name =
        strcasecmp(hf_json_text(options, "kubernetes.operator.pod-template.merge-arrays-by-name"),
                   "true") == 0;
    json_t *containers = json_array();

    for (int is_taskmanager = 0; is_taskmanager <= 1; is_taskmanager++) {
        json_auto_t *merged = json_object();
        json_auto_t *own = json_deep_copy(
            hf_kube_below(spec, is_taskmanager ? "taskManager" : "jobManager", "podTemplate"));
        template_merge(merged, json_object_get(spec, "podTemplate"), by_name);
        template_merge(merged, own, by_name);
        const struct pod pod = {is_taskmanager ? "the TaskManager" : "the JobManager",
                                deployment->namespace_, json_object_get(merged, "spec"), NULL,
                                objects};
        pods_add(containers, pod,
                 named(json_object_get(pod.spec, "containers"), "flink-main-container"),
                 is_taskmanager,
                 pod.spec != NULL ||
                     (!deployment->has_unknown_defaults && !names_template_file(options)),
                 !is_taskmanager && deployment->jobmanagers > 1);
    }
    return containers;
}

/* -------------------------------------------------------------------------- other workloads */

static bool mounts_config_map(const json_t *spec, const char *name)
{
    const json_t *volumes = json_object_get(spec, "volumes");

    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *map = json_object_get(json_array_get(volumes, i), "configMap");
        if (map != NULL && strcmp(hf_json_text(map, "name"), name) == 0)
            return true;
    }
    return false;
}

/* By the argument of the image's entry point, or by the script that a command starts. */
static bool runs(const json_t *container, const char *process)
{
    static const char *const keys[] = {"command", "args"};
    char script[32];

    snprintf(script, sizeof script, "%s.sh", process);
    for (size_t k = 0; k < HF_COUNT_OF(keys); k++) {
        const json_t *words = json_object_get(container, keys[k]);
        for (size_t i = 0; i < json_array_size(words); i++) {
            const char *word = hf_text_or(json_string_value(json_array_get(words, i)), "");
            if (strcmp(word, process) == 0 || strstr(word, script) != NULL)
                return true;
        }
    }
    return false;
}

json_t *hf_containers_of_config_map(const json_t *config_map, const json_t *objects)
{
    json_t *containers = json_array();
    const json_t *object;
    size_t i;

    json_array_foreach(objects, i, object)
    {
        const json_t *spec = json_object_get(object, "spec");
        const json_t *templated = hf_kube_below(spec, "template", "spec");
        char name[TEXT_SIZE];
        const struct pod pod = {name, meta_text(object, "namespace"),
                                templated != NULL ? templated : spec,
                                json_object_get(spec, "volumeClaimTemplates"), objects};
        const json_t *container;
        size_t k;

        if (!is_in_namespace(config_map, pod.namespace_) ||
            !mounts_config_map(pod.spec, meta_text(config_map, "name")))
            continue;
        snprintf(name, sizeof name, "%.50s %.253s", hf_json_text(object, "kind"),
                 meta_text(object, "name"));
        json_array_foreach(json_object_get(pod.spec, "containers"), k, container)
        {
            if (runs(container, "taskmanager") || runs(container, "jobmanager") ||
                runs(container, "standalone-job"))
                pods_add(containers, pod, container, runs(container, "taskmanager"), true,
                         hf_json_int(spec, "replicas") > 1 || hf_json_int(spec, "parallelism") > 1);
        }
    }
    return containers;
}
