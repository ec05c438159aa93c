/* A ConfigMap has a whole file of Flink's as a text. The other sources have options, which are
 * written into a file here, in the form that the cluster gets, and then read as Flink reads it. */
#include "cli/common/flink_manifest.h"

#include "backends/kubernetes/kubernetes_documents.h"
#include "backends/kubernetes/kubernetes_json.h"
#include "base/memory.h"
#include "cli/common/flink_compose.h"
#include "cli/common/flink_volumes.h"

#include <string.h>

enum { NAME_SIZE = 400 };

struct search {
    const struct hf_flink_operator *installed;
    void (*find)(void *arg, const struct hf_flink_object *object);
    void *arg;
    json_t *objects; /* all Kubernetes objects of the file */
    bool is_manifest;
    size_t count;
};

static enum hf_status unknown_found(struct search *s, const char *name, const char *reason)
{
    s->find(s->arg, &(struct hf_flink_object){.name = name, .unknown = reason});
    s->count++;
    return HF_OK;
}

static void file_found(struct search *s, struct hf_flink_object object, enum hf_flink_form form,
                       struct hf_bytes text)
{
    struct hf_flink_conf conf;
    struct hf_error err;

    object.conf = &conf;
    object.err = hf_flink_conf_parse(&conf, form, text, &err) == HF_OK ? NULL : &err;
    s->find(s->arg, &object);
    hf_flink_conf_release(&conf);
    s->count++;
}

/* Versions before `yaml_since` get a flink-conf.yaml, in which '#' cuts a value off. JSON is valid
 * YAML. options: NULL if there was no memory. */
static enum hf_status options_found(struct search *s, struct hf_flink_object object,
                                    json_t *options, int yaml_since)
{
    const bool is_flat = object.deployment.version > 0 && object.deployment.version < yaml_since;
    hf_auto_buf struct hf_buf text = HF_BUF(2 * (size_t)HF_FLINK_CONF_BYTES_MAX);
    hf_auto_free char *dumped = is_flat ? NULL : json_dumps(options, JSON_INDENT(1));
    const char *key;
    json_t *value;

    if (options == NULL || (!is_flat && dumped == NULL))
        return HF_NO_MEMORY;
    json_object_foreach(is_flat ? options : NULL, key, value)
    {
        if (json_string_length(value) > 0)
            hf_buf_append_format(&text, "%s: %s\n", key, json_string_value(value));
    }
    if (text.failed == HF_TOO_LARGE)
        return unknown_found(s, object.name, "its options are too large");
    if (text.failed == HF_OK)
        file_found(s, object, is_flat ? HF_FLINK_FLAT : HF_FLINK_YAML,
                   is_flat ? hf_buf_bytes(&text) : HF_BYTES_OF_STRING(dumped));
    return text.failed;
}

/* ------------------------------------------------------------------------------- Kubernetes */

/* suffix: what the operator appends to the resource's name for the cluster ID. */
static enum hf_status deployment_take(struct search *s, const char *label, const json_t *meta,
                                      const json_t *spec, const char *suffix)
{
    char name[NAME_SIZE + 20];
    char id[300];
    struct hf_flink_object object = {.name = name};

    snprintf(name, sizeof name, suffix[0] != '\0' ? "%s (%s)" : "%s%s", label,
             suffix + (suffix[0] != '\0'));
    snprintf(id, sizeof id, "%.255s%s", hf_json_text(meta, "name"), suffix);
    json_auto_t *options = hf_flink_operator_options(
        s->installed, spec, id, hf_json_text(meta, "namespace"), &object.deployment);
    json_auto_t *containers =
        hf_containers_of_deployment(spec, options, &object.deployment, s->objects);
    object.deployment.containers = containers;
    return options_found(s, object, options, 200);
}

static enum hf_status config_map_take(struct search *s, const char *label, const json_t *object)
{
    const json_t *data = json_object_get(object, "data");
    const char *old = json_string_value(json_object_get(data, "flink-conf.yaml"));
    const char *text = old != NULL ? old : json_string_value(json_object_get(data, "config.yaml"));

    if (text == NULL)
        return HF_OK;
    json_auto_t *containers = hf_containers_of_config_map(object, s->objects);
    /* Flink 1.19 and 1.20 read flink-conf.yaml alone when both are there. */
    file_found(s,
               (struct hf_flink_object){
                   .name = label, .is_config_map = true, .deployment.containers = containers},
               old != NULL ? HF_FLINK_FLAT : HF_FLINK_YAML, HF_BYTES_OF_STRING(text));
    return HF_OK;
}

static enum hf_status object_take(struct search *s, const json_t *object)
{
    const char *kind = hf_json_text(object, "kind");
    const char *api = hf_json_text(object, "apiVersion");
    const json_t *meta = json_object_get(object, "metadata");
    const json_t *spec = json_object_get(object, "spec");
    const char *namespace_ = hf_json_text(meta, "namespace");
    char label[NAME_SIZE];
    char reason[300];

    snprintf(label, sizeof label, "%.50s %.63s%s%.255s", kind, namespace_,
             namespace_[0] != '\0' ? "/" : "", hf_json_text(meta, "name"));
    if (strcmp(kind, "ConfigMap") == 0)
        return config_map_take(s, label, object);
    if (strncmp(kind, "Flink", 5) != 0 || strcmp(kind, "FlinkStateSnapshot") == 0)
        return HF_OK;
    if (api[0] == '\0' || strncmp(api, "flink.apache.org/", 17) == 0) {
        if (strcmp(hf_json_text(json_object_get(meta, "labels"), "flink.apache.org/canary"),
                   "true") == 0)
            return unknown_found(s, label, "the operator starts no cluster for a canary resource");
        if (strcmp(kind, "FlinkDeployment") == 0)
            return deployment_take(s, label, meta, spec, "");
        if (strcmp(kind, "FlinkSessionJob") == 0)
            return unknown_found(
                s, label, "a session job has the HA options of its cluster's FlinkDeployment");
        if (strcmp(kind, "FlinkBlueGreenDeployment") == 0) {
            spec = hf_kube_below(spec, "template", "spec");
            enum hf_status status = deployment_take(s, label, meta, spec, "-blue");
            return status == HF_OK ? deployment_take(s, label, meta, spec, "-green") : status;
        }
    }
    snprintf(reason, sizeof reason,
             "this kind of %.100s is not a known format; pass the ConfigMap or the configuration "
             "file of the running cluster",
             api);
    return unknown_found(s, label, reason);
}

/* ---------------------------------------------------------------------------------- Compose */

static enum hf_status service_take(struct search *s, const json_t *document, const char *name,
                                   const json_t *service)
{
    const char *unknown = NULL;
    json_auto_t *options = hf_compose_options(service, &unknown);
    json_auto_t *containers = hf_compose_containers(document, name);
    char label[NAME_SIZE];
    struct hf_flink_object object = {
        .name = label,
        .deployment = {.version = hf_compose_flink_version(service), .containers = containers}};

    snprintf(label, sizeof label, "Compose service %.255s", name);
    return unknown != NULL ? unknown_found(s, label, unknown)
                           : options_found(s, object, options, 119);
}

/* TaskManagers and clients often have only a part of the options, so they are not reported. */
static enum hf_status compose_take(struct search *s, const json_t *document)
{
    json_t *services = json_object_get(document, "services");
    enum hf_compose_role wanted = HF_COMPOSE_FLINK;
    enum hf_status status = HF_OK;
    const char *name;
    json_t *service;

    json_object_foreach(services, name, service)
    {
        if (hf_compose_role(service) == HF_COMPOSE_JOBMANAGER)
            wanted = HF_COMPOSE_JOBMANAGER;
    }
    json_object_foreach(services, name, service)
    {
        if (status == HF_OK && hf_compose_role(service) == wanted)
            status = service_take(s, document, name, service);
    }
    return status;
}

/* ------------------------------------------------------------------------------------- both */

static enum hf_status document_cb(void *arg, json_t *document)
{
    struct search *s = arg;
    json_t *services = json_object_get(document, "services");
    enum hf_status status = HF_OK;
    const json_t *item;
    size_t i;

    if (hf_json_text(document, "kind")[0] == '\0' ||
        hf_json_text(document, "apiVersion")[0] == '\0') {
        if (!json_is_object(services))
            return s->is_manifest ? HF_OK : HF_NOT_FOUND;
        s->is_manifest = true;
        return compose_take(s, document);
    }
    s->is_manifest = true;
    if (!json_is_array(json_object_get(document, "items")))
        return object_take(s, document);
    json_array_foreach(json_object_get(document, "items"), i, item)
    {
        status = status == HF_OK ? object_take(s, item) : status;
    }
    return status;
}

static enum hf_status collect_cb(void *objects, json_t *document)
{
    json_t *items = json_object_get(document, "items");

    return (json_is_array(items) ? json_array_extend(objects, items)
                                 : json_array_append(objects, document)) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

enum hf_status hf_flink_manifest(struct hf_bytes bytes, const struct hf_flink_operator *installed,
                                 void (*find)(void *arg, const struct hf_flink_object *object),
                                 void *arg, struct hf_error *err)
{
    json_auto_t *objects = json_array();
    struct search s = {.installed = installed, .find = find, .arg = arg, .objects = objects};
    /* A workload or a claim may follow the configuration that it belongs to. */
    enum hf_status status = hf_kube_documents(bytes, collect_cb, objects, &(struct hf_error){0});

    if (status != HF_NO_MEMORY)
        status = hf_kube_documents(bytes, document_cb, &s, err);
    if (status == HF_NO_MEMORY)
        return hf_error_set(err, status, "out of memory");
    if (!s.is_manifest)
        return hf_error_set(err, HF_NOT_FOUND, "the file contains no Kubernetes objects");
    if (status == HF_OK && s.count == 0)
        return unknown_found(&s, "the file",
                             "it contains neither a FlinkDeployment nor a ConfigMap with Flink's "
                             "configuration, nor a Compose service that runs a JobManager");
    return status;
}
