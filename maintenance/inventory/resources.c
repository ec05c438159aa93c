#include "maintenance/inventory/resources.h"

#include "backends/common/json_buf.h"
#include "backends/kubernetes/kubernetes_json.h"
#include "base/text.h"
#include "gc/formats/ha_factories.h"
#include "maintenance/sources/flink_operator.h"
#include "maintenance/sources/observation.h"

#include <string.h>
#include <strings.h>

static const char api[] = "/apis/flink.apache.org/v1beta1";

struct listing {
    const char *kind;
    json_t *resources;
    /* "namespace/name" of each session cluster, with its spec. */
    json_t *sessions;
};

/* A FlinkSessionJob inherits the options of its session cluster. */
static const char *option(const json_t *spec, const json_t *session, const char *key,
                          const char *deprecated_key)
{
    const char *value = hf_text_or(hf_flink_operator_option(spec, key),
                                   hf_flink_operator_option(spec, deprecated_key));

    return value[0] != '\0' || session == NULL ? value : option(session, NULL, key, deprecated_key);
}

/* The operator also writes placeholders, such as KUBERNETES_OPERATOR_LAST_STATE, into these fields.
 * The status outlives a job, so a path can be of an earlier job of the resource. */
static void declare(json_t *declared, const char *job, const char *path, json_int_t completed_ms)
{
    char name[32];

    if (strchr(path, '/') == NULL)
        return;
    snprintf(name, sizeof name, "/savepoint-%.6s-", job);
    bool is_own = job[0] == '\0' || strstr(path, name) != NULL || strstr(path, job) != NULL;
    json_array_append_new(
        declared,
        json_pack("{s:s, s:I, s:b, s:s*}", "path", path, "completed_ms", completed_ms, "savepoint",
                  strstr(path, "/chk-") == NULL, "warning",
                  is_own ? NULL
                         : "the path is from the resource's status, and was written by an earlier "
                           "job of the resource"));
}

static json_t *declared_in(const json_t *status, const char *job)
{
    const json_t *last = hf_kube_below(status, "savepointInfo", "lastSavepoint");
    json_t *declared = json_array();
    const json_t *savepoint;
    size_t i;

    declare(declared, job, hf_json_text(last, "location"), hf_json_int(last, "timeStamp"));
    json_array_foreach(hf_kube_below(status, "savepointInfo", "savepointHistory"), i, savepoint)
        declare(declared, job, hf_json_text(savepoint, "location"),
                hf_json_int(savepoint, "timeStamp"));
    declare(declared, job, hf_json_text(status, "upgradeSavepointPath"), 0);
    return declared;
}

static json_t *directory_of(const json_t *spec, const json_t *session, const char *job)
{
    const char *all = option(spec, session, "execution.checkpointing.dir", "state.checkpoints.dir");
    const char *subdirectory = option(spec, session, "execution.checkpointing.create-subdir",
                                      "state.checkpoints.create-subdir");

    if (all[0] == '\0' || job[0] == '\0')
        return NULL;
    return strcasecmp(subdirectory, "false") == 0
               ? json_string(all)
               : json_sprintf("%.*s/%s", (int)hf_path_size(all, 0), all, job);
}

/* `spec` is that of the FlinkDeployment. The plugin's class for the operator differs from Flink's own
 * only in the case of "HA". */
static json_t *ha_of(const json_t *spec)
{
    const char *type = option(spec, NULL, "high-availability.type", "high-availability");
    bool is_plugin =
        strcmp(type, HF_FLINK_OPERATOR_FACTORY) == 0 || strcmp(type, HF_FLINK_PLUGIN_FACTORY) == 0;
    bool is_zookeeper = strcasestr(type, "zookeeper") != NULL;

    return json_pack(
        "{s:s, s:s, s:s}", "type",
        is_plugin      ? "holdfast"
        : is_zookeeper ? "zookeeper"
                       : type,
        "namespace", hf_flink_operator_option(spec, "holdfast.namespace"), "address",
        hf_flink_operator_option(
            spec, is_zookeeper ? "high-availability.zookeeper.quorum" : "holdfast.endpoints"));
}

static enum hf_status on_resource(void *arg, json_t *item)
{
    const struct listing *l = arg;
    const json_t *meta = json_object_get(item, "metadata");
    json_t *spec = json_object_get(item, "spec");
    const json_t *wanted = json_object_get(spec, "job");
    const json_t *status = hf_kube_below(item, "status", "jobStatus");
    const char *cluster =
        hf_text_or(hf_json_text(spec, "deploymentName"), hf_json_text(meta, "name"));
    const char *job = hf_json_text(status, "jobId");
    const json_t *parent = json_array_get(json_object_get(meta, "ownerReferences"), 0);
    char key[HF_RESOURCE_NAME_SIZE];

    snprintf(key, sizeof key, "%s/%s", hf_json_text(meta, "namespace"), cluster);
    if (!json_is_object(wanted))
        return spec == NULL || json_object_set(l->sessions, key, spec) == 0 ? HF_OK : HF_NO_MEMORY;
    const json_t *session = json_object_get(l->sessions, key);
    job = hf_observation_is_id(job) ? job : "";
    json_t *resource = json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:o*, s:s, s:o, s:s, s:I, s:b, s:s, s:s}", "kind",
        l->kind, "namespace", hf_json_text(meta, "namespace"), "name", hf_json_text(meta, "name"),
        "cluster", cluster, "job", job, "job_name", hf_json_text(status, "jobName"), "state",
        hf_json_text(status, "state"), "directory", directory_of(spec, session, job),
        "savepoint_directory",
        option(spec, session, "execution.checkpointing.savepoint-dir", "state.savepoints.dir"),
        "declared", declared_in(status, job), "start", hf_json_text(wanted, "initialSavepointPath"),
        "nonce", hf_json_int(wanted, "savepointRedeployNonce"), "suspended",
        strcasecmp(hf_json_text(wanted, "state"), "suspended") == 0, "parent",
        hf_json_text(parent, "kind"), "zookeeper_root",
        hf_flink_operator_option(session != NULL ? session : spec,
                                 "high-availability.zookeeper.path.root"));
    return json_array_append_new(l->resources, resource) == 0 &&
                   json_object_set_new(resource, "ha", ha_of(session != NULL ? session : spec)) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

enum hf_status hf_resources_read(struct hf_kube_client *client, const char *namespace_,
                                 json_t *resources, struct hf_error *err)
{
    static const char *const kinds[][2] = {{"FlinkDeployment", "flinkdeployments"},
                                           {"FlinkSessionJob", "flinksessionjobs"}};
    json_auto_t *sessions = json_object();

    for (size_t i = 0; i < HF_COUNT_OF(kinds); i++) {
        char path[HF_RESOURCE_NAME_SIZE];
        struct listing l = {.kind = kinds[i][0], .resources = resources, .sessions = sessions};
        struct hf_kube_list list = {.path = path, .visit = on_resource, .arg = &l};
        snprintf(path, sizeof path, "%s%s%s/%s", api, namespace_ != NULL ? "/namespaces/" : "",
                 hf_text_or(namespace_, ""), kinds[i][1]);
        enum hf_status status = hf_flink_list_optional(client, api, &list, err);
        /* Code 0: saved files that do not prove that the list is complete. */
        if (status != HF_OK && (status != HF_INVALID || list.code != 0))
            return hf_error_wrap(err, status, "cannot list %s", kinds[i][1]);
    }
    return HF_OK;
}

json_t *hf_resource_of_owner(const char *owner_name)
{
    static const char kind[] = "FlinkDeployment ";
    const char *slash = strchr(owner_name, '/');

    if (strncmp(owner_name, kind, sizeof kind - 1) != 0 || slash == NULL)
        return NULL;
    const char *namespace_ = owner_name + sizeof kind - 1;
    return json_pack("{s:s, s:s%, s:s}", "kind", "FlinkDeployment", "namespace", namespace_,
                     (size_t)(slash - namespace_), "name", slash + 1);
}

const char *hf_resource_cluster(const json_t *resource, char out[HF_RESOURCE_NAME_SIZE])
{
    snprintf(out, HF_RESOURCE_NAME_SIZE, "%s/%s", hf_json_text(resource, "namespace"),
             hf_json_text(resource, "cluster"));
    return out;
}
