/* Finds Flink's HA ConfigMaps among all others, in two lists:
 *
 *    1. those with the label type=flink-native-kubernetes, whole;
 *    2. the names of all others. Of those that are called like one of Flink's, each is read and
 *       kept if its content is Flink's, too.
 *
 * The second list is needed because Flink finds its ConfigMaps by name alone: one that was
 * restored from a backup without its labels is still used. */
#include "maintenance/sources/flink_kubernetes_maps.h"

#include "backends/kubernetes/kubernetes_json.h"
#include "backends/kubernetes/kubernetes_names.h"
#include "maintenance/sources/observation.h"

#include <stdio.h>
#include <string.h>

enum { NAMES_PAGE = 1000 }; /* such objects are small: metadata only */

/* ------------------------------------------------------------------------ names and keys */

/* Cuts a suffix off a name. False: the name does not end with it, or is nothing else. */
static bool suffix_strip(char *name, const char *suffix)
{
    size_t size = strlen(name);
    size_t end = strlen(suffix);

    if (size <= end || strcmp(name + size - end, suffix) != 0)
        return false;
    name[size - end] = '\0';
    return true;
}

/* Splits "<cluster-id>-<job id>" into its parts. */
static bool split_job(struct hf_flink_map_name *n)
{
    size_t size = strlen(n->id);

    if (size < 34 || n->id[size - 33] != '-' || !hf_observation_is_id(n->id + size - 32))
        return false;
    memcpy(n->job, n->id + size - 32, sizeof n->job);
    n->id[size - 33] = '\0';
    return true;
}

bool hf_flink_map_name(const char *name, struct hf_flink_map_name *n)
{
    /* The names that Flink builds: the cluster-id, in some the id of a job, and one of these. Those
     * of 1.15 stand for all later versions. */
    static const struct {
        const char *suffix;
        enum hf_ev_role role;
        enum hf_ev_layout layout;
        const char *component;
    } kinds[] = {
        {"-cluster-config-map", HF_EV_ROLE_CLUSTER, HF_EV_LAYOUT_1_15, ""},
        {"-config-map", HF_EV_ROLE_JOB, HF_EV_LAYOUT_1_15, ""},
        {"-jobmanager-leader", HF_EV_ROLE_JOB, HF_EV_LAYOUT_1_14, "job"},
        {"-restserver-leader", HF_EV_ROLE_LEADER, HF_EV_LAYOUT_1_14, "restserver"},
        {"-resourcemanager-leader", HF_EV_ROLE_LEADER, HF_EV_LAYOUT_1_14, "resourcemanager"},
        {"-dispatcher-leader", HF_EV_ROLE_LEADER, HF_EV_LAYOUT_1_14, "dispatcher"},
    };

    *n = (struct hf_flink_map_name){.component = ""};
    if (strlen(name) > HF_FLINK_ID_MAX)
        return false;
    memcpy(n->id, name, strlen(name) + 1);
    for (size_t i = 0; i < HF_COUNT_OF(kinds); i++) {
        if (!suffix_strip(n->id, kinds[i].suffix))
            continue;
        n->role = kinds[i].role;
        n->layout = kinds[i].layout;
        n->component = kinds[i].component;
        return n->role != HF_EV_ROLE_JOB || split_job(n);
    }
    return false;
}

/* A known prefix is not enough: the rest must be an id, or the 19 digits of a checkpoint. Any
 * other key is foreign, which keeps its ConfigMap from being deleted. */
enum hf_flink_map_key hf_flink_map_key(const char *key, const char **rest)
{
    static const struct {
        const char *prefix;
        enum hf_flink_map_key key;
    } prefixes[] = {
        {"org.apache.flink.k8s.leader.", HF_FLINK_KEY_ADDRESS},
        {"jobGraph-", HF_FLINK_KEY_JOB_GRAPH},
        {"executionPlan-", HF_FLINK_KEY_EXECUTION_PLAN},
        {"application-", HF_FLINK_KEY_APPLICATION},
        {"checkpointID-", HF_FLINK_KEY_CHECKPOINT},
        {"runningJobsRegistry-", HF_FLINK_KEY_REGISTRY},
    };

    *rest = key;
    if (strcmp(key, "counter") == 0)
        return HF_FLINK_KEY_COUNTER;
    if (strcmp(key, "address") == 0 || strcmp(key, "sessionId") == 0)
        return HF_FLINK_KEY_OLD_LEADER;
    for (size_t i = 0; i < HF_COUNT_OF(prefixes); i++) {
        size_t size = strlen(prefixes[i].prefix);
        if (strncmp(key, prefixes[i].prefix, size) != 0)
            continue;
        *rest = key + size;
        bool digits = strlen(*rest) == 19 && strspn(*rest, "0123456789") == 19;
        bool fits =
            prefixes[i].key == HF_FLINK_KEY_ADDRESS ||
            (prefixes[i].key == HF_FLINK_KEY_CHECKPOINT ? digits : hf_observation_is_id(*rest));
        return fits ? prefixes[i].key : HF_FLINK_KEY_FOREIGN;
    }
    return HF_FLINK_KEY_FOREIGN;
}

/* --------------------------------------------------------------------------------- lists */

/* A name can match by chance. A ConfigMap without the label is Flink's if its name has the id of
 * a job, if it has the annotation of a leader, or if it has a key of Flink's. */
static bool is_flinks(const json_t *item, const struct hf_flink_map_name *name)
{
    const json_t *notes = hf_kube_below(item, "metadata", "annotations");
    const char *key;
    const char *rest;
    json_t *value;

    if (name->job[0] != '\0' ||
        hf_json_text(notes, "control-plane.alpha.kubernetes.io/leader")[0] != '\0')
        return true;
    json_object_foreach(json_object_get(item, "data"), key, value)
    {
        if (hf_flink_map_key(key, &rest) != HF_FLINK_KEY_FOREIGN)
            return true;
    }
    return false;
}

static const char label[] = "flink-native-kubernetes";

/* Paths of the ConfigMaps that have to be read one by one. */
struct unlabelled {
    const struct hf_flink_map_list *list;
    json_t *paths;
};

/* Second list: remembers the ConfigMaps that are called like Flink's and have no label. */
static enum hf_status name_visit(void *arg, json_t *item)
{
    struct unlabelled *u = arg;
    const json_t *meta = json_object_get(item, "metadata");
    const char *called = hf_json_text(meta, "name");
    struct hf_flink_map_name name;
    char path[HF_KUBE_MAP_PATH_SIZE];

    if (strcmp(hf_json_text(json_object_get(meta, "labels"), "type"), label) == 0 ||
        !hf_flink_map_name(called, &name) ||
        (u->list->cluster != NULL && strcmp(u->list->cluster, name.id) != 0) ||
        !hf_kube_map_path(hf_json_text(meta, "namespace"), called, path))
        return HF_OK;
    return json_array_append_new(u->paths, json_string(path)) == 0 ? HF_OK : HF_NO_MEMORY;
}

static void name_restart(void *arg)
{
    json_array_clear(((struct unlabelled *)arg)->paths);
}

/* Reads them one by one, as they are rare. One that has gone since the list is passed over. */
static enum hf_status read_unlabelled(struct hf_kube_client *client, struct hf_flink_map_list *list,
                                      const json_t *paths, struct hf_error *err)
{
    enum hf_status status = HF_OK;
    const json_t *path;
    size_t i;

    json_array_foreach((json_t *)(uintptr_t)paths, i, path)
    {
        struct hf_kube_call call = {.method = "GET", .path = json_string_value(path)};
        struct hf_flink_map_name name;
        if (status != HF_OK)
            break;
        status = hf_kube_call(client, &call, err);
        list->code = call.code;
        const char *called = hf_json_text(json_object_get(call.answer, "metadata"), "name");
        if (status == HF_NOT_FOUND) {
            status = HF_OK;
        } else if (status == HF_OK && hf_flink_map_name(called, &name) &&
                   is_flinks(call.answer, &name)) {
            status = list->visit(list->arg, call.answer);
            if (status != HF_OK)
                hf_error_set(err, status, "%s: %s", call.path, hf_status_text(status));
        }
        json_decref(call.answer);
    }
    return status;
}

enum hf_status hf_flink_map_list(struct hf_kube_client *client, struct hf_flink_map_list *list,
                                 struct hf_error *err)
{
    char path[HF_KUBE_MAP_PATH_SIZE] = "/api/v1/configmaps";
    struct hf_kube_list labelled = {.path = path,
                                    .selector = "type=flink-native-kubernetes",
                                    .arg = list->arg,
                                    .visit = list->visit,
                                    .restart = list->restart};
    json_auto_t *paths = json_array();
    struct unlabelled u = {.list = list, .paths = paths};
    struct hf_kube_list names = {.path = path,
                                 .selector = "type notin (flink-native-kubernetes)",
                                 .page = NAMES_PAGE,
                                 .metadata_only = true,
                                 .arg = &u,
                                 .visit = name_visit,
                                 .restart = name_restart};

    if (list->namespace_ != NULL && !hf_kube_map_path(list->namespace_, NULL, path))
        return hf_error_set(err, HF_INVALID, "'%.100s' is not a namespace", list->namespace_);
    enum hf_status status = hf_kube_list(client, &labelled, err);
    list->code = labelled.code;
    if (status != HF_OK)
        return status;
    if (paths == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while listing ConfigMaps");
    status = hf_kube_list(client, &names, err);
    list->code = names.code;
    return status == HF_OK ? read_unlabelled(client, list, paths, err) : status;
}
