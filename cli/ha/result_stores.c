#include "cli/ha/result_stores.h"

#include "backends/kubernetes/kubernetes_json.h"
#include "base/text.h"
#include "cli/common/flink_access.h"
#include "cli/common/flink_conf.h"
#include "cli/common/installation.h"
#include "gc/orphans/cluster_path.h"
#include "maintenance/sources/flink_kubernetes.h"
#include "maintenance/sources/flink_kubernetes_settings.h"
#include "maintenance/sources/flink_operator.h"

#include <string.h>

/* The values that several places give to one option. "" stands for Flink's default. */
struct values {
    const char *key;
    char first[HF_GC_FILES_PATH_MAX];
    size_t count;
    bool is_unknown; /* a place was not read, or two differ */
};

static void values_add(struct values *v, const char *value)
{
    if (v->count++ == 0)
        hf_text_copy(v->first, sizeof v->first, value);
    v->is_unknown = v->is_unknown || strcmp(v->first, value) != 0;
}

static bool is_known(const struct values *v)
{
    return v->count > 0 && !v->is_unknown;
}

static void add_file(struct values *v, const char *name, const json_t *text, bool is_complete)
{
    struct hf_flink_conf conf = {0};
    struct hf_error ignored;
    const bool is_read =
        json_is_string(text) &&
        hf_flink_conf_parse(&conf, hf_flink_conf_form(name),
                            HF_BYTES_OF_STRING(json_string_value(text)), &ignored) == HF_OK;
    const char *value =
        is_read ? hf_flink_conf_get(&conf, (const char *const[]){v->key, NULL}) : NULL;

    if (value != NULL && hf_flink_value_is_set(&conf, value))
        values_add(v, value);
    else if (is_read && is_complete)
        values_add(v, "");
    else
        v->is_unknown = true;
    hf_flink_conf_release(&conf);
}

static void add_workload(struct values *v, struct hf_flink_settings *settings, const json_t *item)
{
    const json_t *template = hf_kube_below(item, "spec", "template");
    const struct hf_flink_pod pod = {hf_json_text(json_object_get(item, "metadata"), "namespace"),
                                     hf_kube_below(template, "metadata", "labels"),
                                     json_object_get(template, "spec")};
    json_auto_t *files = json_object();
    struct hf_flink_pod_option option = {.key = v->key, .files = files};
    const char *name;
    json_t *text;

    if (!hf_flink_settings_option(settings, &pod, &option) ||
        (option.is_set ? option.value[0] == '\0' : json_object_size(files) == 0)) {
        v->is_unknown = true;
    } else if (option.is_set) {
        values_add(v, option.value);
    } else {
        json_object_foreach(files, name, text) add_file(v, name, text, option.is_complete);
    }
}

/* Only a FlinkDeployment has no pod template. For an application, the operator replaces the job result
 * store with a new directory below the default one. */
static void add_owner(struct values *v, struct hf_flink_settings *settings, const json_t *item)
{
    const json_t *spec = json_object_get(item, "spec");

    if (json_object_get(spec, "template") != NULL)
        add_workload(v, settings, item);
    else if (json_is_object(json_object_get(spec, "job")) &&
             strcmp(v->key, HF_JOB_RESULTS_OPTION) == 0)
        values_add(v, "");
    else
        values_add(v, hf_flink_operator_option(spec, v->key));
}

/* Another cluster's results could have the same job IDs, and would end this cluster's jobs. */
static void add_flink_conf(struct values *v, const struct hf_cli *cli, const char *cluster)
{
    const json_t *access = NULL;
    const json_t *entry;
    struct hf_error ignored;
    size_t i;

    if (hf_installation_flink_access(cli, &access, &ignored) != HF_OK)
        return;
    json_array_foreach(hf_flink_access_results(access), i, entry)
    {
        const char *id = hf_json_text(entry, "cluster");
        id += strspn(id, "/");
        if (id[0] == '\0' || strcmp(id, cluster) == 0 ||
            strcmp(id, hf_cluster_path_name(cluster)) == 0)
            values_add(v, hf_json_text(entry, v->key));
    }
}

/* job-result-store/<cluster-id>/<UUID>, whose results the operator's next deployment does not read. */
static bool is_of_operator(const char *directory)
{
    const char *name = strrchr(directory, '/');

    return strstr(directory, "/job-result-store/") != NULL && name != NULL &&
           strspn(name + 1, "0123456789abcdef-") == 36 && name[37] == '\0';
}

void hf_result_stores_find(const struct hf_cli *cli, const struct hf_ha_place *place,
                           struct hf_result_stores *out)
{
    static const char *const keys[] = {HF_JOB_RESULTS_OPTION, HF_APPLICATION_RESULTS_OPTION};
    struct hf_flink_settings settings = {.client = place->sources->orphans.kube};
    json_auto_t *owners = hf_flink_kubernetes_owner_objects(settings.client, place->evidence);
    const json_t *item;
    size_t i;

    for (size_t kind = 0; kind < HF_COUNT_OF(keys); kind++) {
        struct values v = {.key = keys[kind]};
        json_array_foreach(owners, i, item) add_owner(&v, &settings, item);
        if (!is_known(&v)) {
            v = (struct values){.key = keys[kind]};
            add_flink_conf(&v, cli, place->cluster);
        }
        out->of[kind].unknown_option = is_known(&v) ? NULL : v.key;
        hf_text_copy(out->of[kind].directory, sizeof out->of[kind].directory,
                     is_known(&v) && !is_of_operator(v.first) ? v.first : "");
    }
    hf_flink_settings_release(&settings);
}
