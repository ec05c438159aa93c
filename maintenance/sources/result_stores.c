#include "maintenance/sources/result_stores.h"

#include "backends/kubernetes/kubernetes_json.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/orphans/cluster_path.h"
#include "maintenance/sources/flink_conf.h"
#include "maintenance/sources/flink_kubernetes.h"
#include "maintenance/sources/flink_kubernetes_settings.h"
#include "maintenance/sources/workload_kinds.h"

#include <string.h>

/* The values that several places give to one option. "" stands for Flink's default. */
struct values {
    const char *key;
    char first[HF_GC_FILES_PATH_MAX];
    size_t count;
    bool is_unknown; /* a place was not read, or two differ */
    bool is_set;     /* in at least one place */
};

/* job-result-store/<cluster-id>/<UUID>, which is read with the default location. */
static bool is_of_operator(const char *directory)
{
    const char *name = strrchr(directory, '/');

    return strstr(directory, "/job-result-store/") != NULL && name != NULL &&
           strspn(name + 1, "0123456789abcdef-") == 36 && name[37] == '\0';
}

static void values_add(struct values *v, const char *value)
{
    value = is_of_operator(value) ? "" : value;
    v->is_set = v->is_set || value[0] != '\0';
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
    const json_t *template = hf_workload_template(item);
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
        v->is_set = v->is_set || option.is_set;
    } else if (option.is_set) {
        values_add(v, option.value);
    } else {
        json_object_foreach(files, name, text) add_file(v, name, text, option.is_complete);
    }
}

/* For an application, the operator replaces the job result store with a new directory below the default
 * one. */
static void add_flink_deployments(struct values *v, const struct hf_evidence *evidence,
                                  bool is_application)
{
    for (size_t i = 0; i < evidence->count_resource; i++) {
        const struct hf_ev_resource *row = &evidence->rows_resource[i];
        if (row->kind == HF_EV_FLINK_DEPLOYMENT)
            values_add(v, is_application            ? row->application_results
                          : row->desired[0] == '\0' ? row->job_results
                                                    : "");
    }
}

static bool is_same_uri(const char *a, const char *b)
{
    char of_a[HF_GC_FILES_PATH_MAX];
    char of_b[HF_GC_FILES_PATH_MAX];

    return hf_uri_canonical(a, of_a, sizeof of_a) && hf_uri_canonical(b, of_b, sizeof of_b) &&
           strcmp(of_a, of_b) == 0;
}

/* Another cluster's results could have the same job IDs, and would end this cluster's jobs. */
static bool identifies(const json_t *configuration, const char *cluster, const char *storage)
{
    const char *id = hf_json_text(configuration, "cluster");
    const char *own = hf_json_text(configuration, "storage");
    const bool has_both = own[0] != '\0' && storage[0] != '\0';

    id += strspn(id, "/");
    if (has_both && !is_same_uri(own, storage))
        return false;
    if (id[0] == '\0')
        return has_both;
    return strcmp(id, cluster) == 0 || strcmp(id, hf_cluster_path_name(cluster)) == 0;
}

static void store_set(struct hf_result_store *store, const struct values *v)
{
    if (is_known(v))
        store->location = v->first[0] != '\0' ? HF_RESULTS_CONFIGURED : HF_RESULTS_DEFAULT;
    else
        store->location = v->is_set ? HF_RESULTS_UNDETERMINED : HF_RESULTS_ASSUMED;
    hf_text_copy(store->directory, sizeof store->directory, is_known(v) ? v->first : "");
}

void hf_result_stores_find(struct hf_kube_client *client, const struct hf_evidence *evidence,
                           struct hf_result_stores *out)
{
    struct hf_flink_settings settings = {.client = client};
    json_auto_t *workloads = NULL;
    const json_t *item;
    size_t i;

    for (size_t kind = 0; kind < HF_COUNT_OF(out->of); kind++) {
        struct values v = {.key = hf_result_store_option(kind == 1)};
        add_flink_deployments(&v, evidence, kind == 1);
        if (kind == 0 && v.count == 0 && client != NULL)
            workloads = hf_flink_kubernetes_workloads(client, evidence);
        json_array_foreach(workloads, i, item) add_workload(&v, &settings, item);
        store_set(&out->of[kind], &v);
    }
    hf_flink_settings_release(&settings);
}

void hf_result_stores_complete(struct hf_result_stores *stores, const json_t *configurations,
                               const char *cluster, const char *storage)
{
    const json_t *entry;
    size_t i;

    for (size_t kind = 0; kind < HF_COUNT_OF(stores->of); kind++) {
        struct hf_result_store *store = &stores->of[kind];
        struct values v = {.key = hf_result_store_option(kind == 1),
                           .is_set = store->location == HF_RESULTS_UNDETERMINED};
        if (store->location == HF_RESULTS_DEFAULT || store->location == HF_RESULTS_CONFIGURED)
            continue;
        json_array_foreach(configurations, i, entry)
        {
            if (identifies(entry, cluster, storage))
                values_add(&v, hf_json_text(entry, v.key));
        }
        store_set(store, &v);
    }
}

json_t *hf_result_stores_json(const struct hf_result_stores *stores)
{
    json_t *options = json_object();

    for (size_t kind = 0; kind < HF_COUNT_OF(stores->of); kind++) {
        const struct hf_result_store *store = &stores->of[kind];
        if (store->location == HF_RESULTS_CONFIGURED || store->location == HF_RESULTS_UNDETERMINED)
            json_object_set_new(options, hf_result_store_option(kind == 1),
                                json_string(store->directory));
    }
    return options;
}

void hf_result_stores_of_json(const json_t *options, struct hf_result_stores *out)
{
    for (size_t kind = 0; kind < HF_COUNT_OF(out->of); kind++) {
        struct values v = {.key = hf_result_store_option(kind == 1)};
        const char *directory = json_string_value(json_object_get(options, v.key));
        v.is_set = directory != NULL;
        if (v.is_set && directory[0] != '\0')
            values_add(&v, directory);
        store_set(&out->of[kind], &v);
    }
}

bool hf_result_store_ignores(const json_t *configurations, const char *cluster, const char *storage,
                             bool is_application, const char *directory)
{
    const json_t *entry;
    bool is_set = false;
    size_t i;

    json_array_foreach(configurations, i, entry)
    {
        const char *value = hf_json_text(entry, hf_result_store_option(is_application));
        if (value[0] == '\0' || is_of_operator(value)) {
            if (identifies(entry, cluster, storage))
                return false;
        } else if (is_same_uri(value, directory)) {
            return false;
        } else {
            is_set = true;
        }
    }
    return is_set;
}

enum hf_status hf_result_store_default(const char *storage, const char *cluster,
                                       bool is_application, char out[HF_GC_FILES_PATH_MAX],
                                       struct hf_error *err)
{
    return hf_gc_path(out, err, "%.*s/%s-result-store/%s", (int)hf_path_size(storage, 0), storage,
                      is_application ? "application" : "job", cluster);
}

enum hf_status hf_result_file_uri(const char *directory, const char *id, bool is_dirty,
                                  char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    return hf_gc_path(out, err, "%.*s/%s%s.json", (int)hf_path_size(directory, 0), directory, id,
                      is_dirty ? "_DIRTY" : "");
}

enum hf_status hf_result_file_find(struct hf_files_by_uri *places, const char *directory,
                                   const char *id, char out[HF_GC_FILES_PATH_MAX],
                                   struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry;
    enum hf_status status = HF_NOT_FOUND;

    for (int is_dirty = 1; status == HF_NOT_FOUND && is_dirty >= 0; is_dirty--) {
        status = hf_result_file_uri(directory, id, is_dirty, out, err);
        if (status == HF_OK)
            status = hf_files_by_uri_find(places, out, &files, path, err);
        if (status == HF_OK)
            status = files->ops->stat(files, path, &entry, err);
    }
    return status;
}

bool hf_result_is_at_default(struct hf_files_by_uri *places, const char *storage,
                             const char *cluster, bool is_application, const char *id,
                             char out[HF_GC_FILES_PATH_MAX])
{
    char directory[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;

    return storage[0] != '\0' &&
           hf_result_store_default(storage, cluster, is_application, directory, &ignored) ==
               HF_OK &&
           hf_result_file_find(places, directory, id, out, &ignored) == HF_OK;
}
