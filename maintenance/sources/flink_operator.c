#include "maintenance/sources/flink_operator.h"

#include "backends/kubernetes/kubernetes_json.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/formats/ha_files.h"
#include "maintenance/mirror/series.h"
#include "maintenance/sources/flink_workload_paths.h"
#include "maintenance/sources/observation.h"
#include "maintenance/sources/restore_words.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { NAME_SIZE = 1024, URI_SIZE = 2 * HF_EVIDENCE_TEXT_MAX };

static const char api[] = "/apis/flink.apache.org/v1beta1";

/* Each dot of the key may stand for a level of nesting. */
static const json_t *option_in(const json_t *options, const char *key)
{
    const json_t *value = json_object_get(options, key);

    for (const char *dot = strchr(key, '.'); value == NULL && options != NULL && dot != NULL;
         dot = strchr(dot + 1, '.'))
        value = option_in(json_object_getn(options, key, (size_t)(dot - key)), dot + 1);
    return value;
}

const char *hf_flink_operator_option(const json_t *spec, const char *key)
{
    const json_t *value = option_in(json_object_get(spec, "flinkConfiguration"), key);

    if (json_is_boolean(value))
        return json_is_true(value) ? "true" : "false";
    return hf_text_or(json_string_value(value), "");
}

static const char *option_or(const json_t *spec, const char *key, const char *deprecated_key)
{
    const char *value = hf_flink_operator_option(spec, key);

    return value[0] != '\0' ? value : hf_flink_operator_option(spec, deprecated_key);
}

/* ------------------------------------------------------------------------------- roots */

struct listing {
    struct hf_roots *roots;
    /* The fields that all roots of the current resource share. */
    struct hf_root root;
    /* "namespace/name" of each session cluster, with its spec. */
    json_t *sessions;
    struct hf_workload_reader reader;
    /* The current object, such as "Deployment flink/orders". */
    char workload[NAME_SIZE];
    enum hf_workload_roots workloads;
    const struct hf_workload_kind *kind;
    /* The kind in the Kubernetes scope that a failure counts against. */
    const char *resource;
    const char *namespace_, *fallback;
    /* The kinds that may not be listed. */
    char forbidden[256];
};

/* The operator also writes placeholders, such as KUBERNETES_OPERATOR_LAST_STATE, into these
 * fields. */
static void add_restore_path(const struct listing *l, const char *path)
{
    static const char placeholder[] = "KUBERNETES_OPERATOR_";
    struct hf_root root = l->root;

    if ((strchr(path, '/') == NULL && !hf_restore_words_is_relative(path)) ||
        strncmp(path, placeholder, sizeof placeholder - 1) == 0 ||
        HF_MUTANT(sources_forget_declared_paths))
        return;
    root.kind = HF_ROOT_CHECKPOINT;
    root.state = HF_ROOT_DECLARED;
    root.uri = path;
    /* A savepoint references no file outside its own directory. */
    root.self_contained |=
        (strncmp(path, "savepoint-", 10) == 0 || strstr(path, "/savepoint-") != NULL) &&
        strstr(path, "/chk-") == NULL;
    hf_roots_add(l->roots, &root);
}

static void add_spec(const struct listing *l, const json_t *spec)
{
    add_restore_path(l, hf_json_text(json_object_get(spec, "job"), "initialSavepointPath"));
    add_restore_path(l, hf_flink_operator_option(spec, "execution.state-recovery.path"));
    add_restore_path(l, hf_flink_operator_option(spec, "execution.savepoint.path"));
}

/* The status holds earlier specs as JSON text. The operator rolls back to them. */
static void add_earlier_spec(const struct listing *l, const json_t *status, const char *key)
{
    const char *text = hf_json_text(json_object_get(status, "reconciliationStatus"), key);
    json_auto_t *earlier = json_loads(text, 0, NULL);

    if (text[0] != '\0' && earlier == NULL)
        hf_roots_fail(l->roots, HF_FOREIGN,
                      "status.reconciliationStatus.%s of Flink resource %s is not valid JSON", key,
                      l->root.cluster);
    add_spec(l, earlier);
    add_spec(l, json_object_get(earlier, "spec"));
}

/* The operator restores the job from upgradeSavepointPath, which older versions lack, and at first from the path in the
 * spec. A new savepointRedeployNonce selects that path again. A job that is suspended, or has no ID yet, is submitted
 * anew. The resource's roots begin at `first`, and those of its spec end at `spec_end`. */
static void mark_start(const struct listing *l, const json_t *spec, const json_t *status,
                       size_t first, size_t spec_end)
{
    static const char nonce[] = "savepointRedeployNonce";
    json_auto_t *earlier = json_loads(
        hf_json_text(json_object_get(status, "reconciliationStatus"), "lastReconciledSpec"), 0,
        NULL);
    const json_t *wrapped = json_object_get(earlier, "spec");
    const json_t *reconciled = json_object_get(wrapped != NULL ? wrapped : earlier, "job");
    const json_t *job = json_object_get(spec, "job");
    const json_t *job_status = json_object_get(status, "jobStatus");
    const char *path = hf_text_or(
        hf_json_text(job_status, "upgradeSavepointPath"),
        hf_json_text(hf_kube_below(job_status, "savepointInfo", "lastSavepoint"), "location"));
    const bool is_redeployed =
        json_is_integer(json_object_get(job, nonce)) &&
        !json_equal(json_object_get(job, nonce), json_object_get(reconciled, nonce));
    const enum hf_root_start start =
        is_redeployed || l->root.job[0] == '\0' ||
                strcasecmp(hf_json_text(job, "state"), "suspended") == 0 ||
                strcasecmp(hf_json_text(reconciled, "state"), "suspended") == 0
            ? HF_START_NEXT
            : HF_START_FIRST;

    for (size_t i = first; i < l->roots->count; i++) {
        struct hf_root *root = &l->roots->at[i];
        if (is_redeployed || path[0] == '\0' ? i < spec_end : strcmp(root->uri, path) == 0)
            root->start = start;
    }
}

static void add_status(const struct listing *l, const json_t *status)
{
    const json_t *job = json_object_get(status, "jobStatus");
    const json_t *savepoint;
    size_t i;

    add_restore_path(l, hf_json_text(job, "upgradeSavepointPath"));
    add_restore_path(
        l, hf_json_text(hf_kube_below(job, "savepointInfo", "lastSavepoint"), "location"));
    add_restore_path(
        l, hf_json_text(hf_kube_below(job, "checkpointInfo", "lastCheckpoint"), "location"));
    json_array_foreach(hf_kube_below(job, "savepointInfo", "savepointHistory"), i, savepoint)
    {
        add_restore_path(l, hf_json_text(savepoint, "location"));
    }
    add_earlier_spec(l, status, "lastReconciledSpec");
    add_earlier_spec(l, status, "lastStableSpec");
}

static bool has_ended(const json_t *status)
{
    const char *state = hf_json_text(json_object_get(status, "jobStatus"), "state");

    return strcmp(state, "FINISHED") == 0 || strcmp(state, "FAILED") == 0 ||
           strcmp(state, "CANCELED") == 0;
}

/* A FlinkSessionJob inherits the options of its session cluster. */
static void add_job(const struct listing *l, const char *id, const json_t *spec,
                    const json_t *cluster_spec, bool is_suspended)
{
    static const char key[] = "execution.checkpointing.dir";
    const char *storage = hf_flink_operator_option(cluster_spec, "high-availability.storageDir");
    const char *directory = option_or(spec, key, "state.checkpoints.dir");
    const char *subdirectory = option_or(cluster_spec, "execution.checkpointing.create-subdir",
                                         "state.checkpoints.create-subdir");
    bool is_flat = strcasecmp(subdirectory, "false") == 0;
    struct hf_root root = l->root;
    char uri[URI_SIZE] = "";

    if (directory[0] == '\0')
        directory = option_or(cluster_spec, key, "state.checkpoints.dir");
    if (strlen(storage) > HF_EVIDENCE_TEXT_MAX || strlen(directory) > HF_EVIDENCE_TEXT_MAX) {
        hf_roots_fail(l->roots, HF_TOO_LARGE,
                      "a directory in the flinkConfiguration of %s is longer than %d bytes",
                      root.cluster, HF_EVIDENCE_TEXT_MAX);
        return;
    }
    if (storage[0] != '\0')
        hf_ha_jar_directory(storage, id, "job", root.job, uri, sizeof uri);
    root.kind = HF_ROOT_FILES;
    root.uri = uri;
    hf_roots_add(l->roots, &root);
    if (is_suspended || directory[0] == '\0')
        return;
    snprintf(uri, sizeof uri, "%s%s%s", directory, is_flat ? "" : "/", is_flat ? "" : root.job);
    root.kind = HF_ROOT_WRITER;
    hf_roots_add(l->roots, &root);
}

/* Nothing on the storage shows which snapshot a stopped resource needs. A run that does not read
 * workloads deletes no snapshot, and the search of the storage protects the shared files. */
static void add_gap(const struct listing *l, const char *what, const char *why)
{
    if (l->workloads != HF_WORKLOAD_ROOTS_NONE)
        hf_roots_fail(l->roots, HF_UNAVAILABLE,
                      "not checked: %s (%s). A stopped job may need a checkpoint or savepoint that "
                      "is named there; use credentials that may read them",
                      what, why);
    else
        hf_roots_not_checked(l->roots, "%s (%s)", what, why);
}

static void narrow(const struct listing *l, const char *why)
{
    hf_kubernetes_scope_add(&l->roots->services.kubernetes, l->resource, l->fallback);
    /* Otherwise the whole of the other namespaces is already reported. */
    if (!hf_kubernetes_scope_is_partial(&l->roots->services.kubernetes, "configmaps"))
        hf_roots_not_checked(l->roots, "%s outside namespace %s (%s)", l->resource, l->fallback,
                             why);
}

/* Credentials can list the workloads of all namespaces, but read only their own ConfigMaps. */
static bool is_out_of_scope(const struct listing *l, const char *namespace_)
{
    return l->fallback != NULL && strcmp(namespace_, l->fallback) != 0 &&
           hf_kubernetes_scope_is_partial(&l->roots->services.kubernetes, "configmaps");
}

static void add_unknown_path(const struct listing *l, const struct hf_workload_path *found)
{
    struct hf_root root = l->root;

    root.kind = HF_ROOT_CHECKPOINT;
    root.state = HF_ROOT_DECLARED;
    root.workload = l->workload;
    root.lender = found->directory;
    hf_roots_add(l->roots, &root);
}

static void name_workload(struct listing *l, const char *kind, const json_t *meta)
{
    snprintf(l->workload, sizeof l->workload, "%s %s/%s", kind, hf_json_text(meta, "namespace"),
             hf_json_text(meta, "name"));
}

/* Only a link or a mount can give a restore point another name. */
static void on_workload_path(void *arg, const struct hf_workload_path *found)
{
    struct listing l = *(const struct listing *)arg;
    char cluster[NAME_SIZE];

    l.root.start = found->is_overridden  ? HF_START_NEVER
                   : found->is_submitted ? HF_START_NEXT
                                         : HF_START_FIRST;
    l.root.self_contained =
        found->is_mention || (found->is_overridden && !hf_uri_is_remote(found->path));
    l.root.activity = found->runs_application ? HF_OF_RUNNING_APPLICATION : HF_OF_IDLE_WORKLOAD;
    l.root.own_job = found->own_job;
    l.root.owner = found->owner;
    if (found->cluster_id != NULL) {
        snprintf(cluster, sizeof cluster, "%.*s/%s", (int)strcspn(l.root.cluster, "/"),
                 l.root.cluster, found->cluster_id);
        l.root.cluster = cluster;
    }
    if (found->path == NULL)
        add_unknown_path(&l, found);
    else if (l.workloads != HF_WORKLOAD_ROOTS_IN_MIRRORS ||
             hf_mirror_series_part(found->path) != NULL ||
             (found->is_renamed && !hf_uri_is_remote(found->path)))
        add_restore_path(&l, found->path);
}

static void note_unread_maps(const struct listing *l, const json_t *meta)
{
    if (is_out_of_scope(l, hf_json_text(meta, "namespace")))
        narrow(l, "their ConfigMaps cannot be read");
    else {
        hf_kubernetes_scope_add_unread(&l->roots->services.kubernetes, l->resource);
        add_gap(l, l->root.cluster, "a ConfigMap of this workload cannot be read");
    }
}

/* The annotation states what a local path of the spec or the status stands for. */
static void override_renamed(const struct listing *l, size_t first, size_t end)
{
    char path[HF_GC_FILES_PATH_MAX];

    for (size_t i = first; i < end; i++) {
        struct hf_root *root = &l->roots->at[i];
        if (hf_uri_is_remote(root->uri))
            continue;
        root->start = HF_START_NEVER;
        root->self_contained |=
            hf_restore_words_classify(root->uri, strlen(root->uri), path) != HF_RESTORE_SNAPSHOT;
    }
}

/* A FlinkDeployment or a FlinkSessionJob. */
static enum hf_status visit_job(void *arg, json_t *item)
{
    struct listing *l = arg;
    const json_t *meta = json_object_get(item, "metadata");
    json_t *spec = json_object_get(item, "spec");
    const json_t *status = json_object_get(item, "status");
    const char *session = hf_json_text(spec, "deploymentName");
    const char *id = session[0] != '\0' ? session : hf_json_text(meta, "name");
    const char *job = hf_json_text(json_object_get(status, "jobStatus"), "jobId");
    char cluster[NAME_SIZE];

    snprintf(cluster, sizeof cluster, "%s/%s", hf_json_text(meta, "namespace"), id);
    l->root = (struct hf_root){
        .source = "kubernetes", .cluster = cluster, .job = hf_observation_is_id(job) ? job : ""};
    const size_t first = l->roots->count;
    add_spec(l, spec);
    const size_t spec_end = l->roots->count;
    add_status(l, status);
    mark_start(l, spec, status, first, spec_end);
    const char *kind = session[0] != '\0' ? "FlinkSessionJob" : "FlinkDeployment";
    const size_t status_end = l->roots->count;
    name_workload(l, kind, meta);
    if (l->workloads != HF_WORKLOAD_ROOTS_NONE && !hf_flink_resource_paths(&l->reader, kind, item))
        note_unread_maps(l, meta);
    if (l->reader.is_annotated)
        override_renamed(l, first, status_end);
    if (l->root.job[0] != '\0' && !has_ended(status))
        add_job(l, id, spec, session[0] != '\0' ? json_object_get(l->sessions, cluster) : spec,
                strcmp(hf_json_text(status, "lifecycleState"), "SUSPENDED") == 0);
    l->root = (struct hf_root){0};
    if (session[0] != '\0' || json_is_object(json_object_get(spec, "job")) || spec == NULL)
        return HF_OK;
    return json_object_set(l->sessions, cluster, spec) == 0 ? HF_OK : HF_NO_MEMORY;
}

static enum hf_status visit_snapshot(void *arg, json_t *item)
{
    struct listing *l = arg;

    l->root = (struct hf_root){.source = "kubernetes"};
    add_restore_path(l, hf_json_text(json_object_get(item, "status"), "path"));
    /* Otherwise spec.savepoint.path is the directory in which the savepoint is to be created. */
    const json_t *savepoint = hf_kube_below(item, "spec", "savepoint");
    if (json_is_true(json_object_get(savepoint, "alreadyExists")))
        add_restore_path(l, hf_json_text(savepoint, "path"));
    return HF_OK;
}

static enum hf_status visit_workload(void *arg, json_t *item)
{
    struct listing *l = arg;
    const json_t *meta = json_object_get(item, "metadata");
    char name[NAME_SIZE];

    snprintf(name, sizeof name, "%s/%s", hf_json_text(meta, "namespace"),
             hf_json_text(meta, "name"));
    l->root = (struct hf_root){.source = "kubernetes", .cluster = name};
    name_workload(l, l->kind->name, meta);
    if (!hf_flink_workload_paths(&l->reader, l->kind, item))
        note_unread_maps(l, meta);
    l->root = (struct hf_root){0};
    return HF_OK;
}

/* Kubernetes returns 403 to a user without permission even if the group does not exist, but every
 * user may ask whether a group exists. */
enum hf_status hf_flink_list_optional(struct hf_kube_client *client, const char *group,
                                      struct hf_kube_list *list, struct hf_error *err)
{
    char path[NAME_SIZE];
    enum hf_status status = hf_kube_list(client, list, err);

    if (status == HF_OK || status == HF_NOT_FOUND)
        return HF_OK;
    if (list->code != 403)
        return status;
    snprintf(path, sizeof path, "%.*s", (int)(strrchr(group, '/') - group), group);
    struct hf_kube_call call = {.method = "GET", .path = path};
    bool is_absent = hf_kube_call(client, &call, NULL) == HF_NOT_FOUND;
    json_decref(call.answer);
    return is_absent ? HF_OK : status;
}

/* Returns the status of the list in `namespace_`, or if that is forbidden, in the fallback namespace. */
static enum hf_status list_kind(struct listing *l, const char *group, const char *resource,
                                struct hf_kube_list *list, bool *out_is_narrowed,
                                struct hf_error *err)
{
    const char *const namespaces[] = {l->namespace_, l->fallback};
    enum hf_status status = HF_OK;
    char path[NAME_SIZE];

    for (size_t i = 0;
         i == 0 || (i == 1 && l->fallback != NULL && status == HF_FORBIDDEN && list->code == 403);
         i++) {
        snprintf(path, sizeof path, "%s%s%s/%s", group, namespaces[i] != NULL ? "/namespaces/" : "",
                 hf_text_or(namespaces[i], ""), resource);
        *list = (struct hf_kube_list){.path = path, .visit = list->visit, .arg = l};
        status = hf_flink_list_optional(l->reader.settings.client, group, list, err);
        *out_is_narrowed = i == 1 && status == HF_OK;
    }
    list->path = NULL;
    return status;
}

static void note_forbidden(struct listing *l)
{
    const size_t used = strlen(l->forbidden);

    hf_kubernetes_scope_add_unread(&l->roots->services.kubernetes, l->resource);
    snprintf(l->forbidden + used, sizeof l->forbidden - used, "%s%s", used > 0 ? ", " : "",
             l->resource);
}

static void add_kind(struct listing *l, const char *group, const char *resource,
                     enum hf_status (*visit)(void *arg, json_t *item))
{
    struct hf_kube_list list = {.visit = visit};
    struct hf_error err = {0};
    bool is_narrowed;

    l->resource = resource;
    hf_kubernetes_scope_add(&l->roots->services.kubernetes, resource, l->namespace_);
    const enum hf_status status = list_kind(l, group, resource, &list, &is_narrowed, &err);
    if (is_narrowed)
        narrow(l, "no permission");
    else if (status == HF_FORBIDDEN && list.code == 403)
        note_forbidden(l);
    else if (status == HF_INVALID && list.code == 0) /* saved files that may be incomplete */
        hf_roots_not_checked(l->roots, "%s (not in the files)", resource);
    else if (status != HF_OK)
        hf_roots_fail(l->roots, status, "cannot list %s: %s", resource, err.text);
}

static void add_workloads(struct listing *l)
{
    static const struct hf_workload_kind pods = {"Pod", "/api/v1", "pods", HF_EV_WORKLOAD_OTHER,
                                                 false};

    for (size_t i = 0; i <= HF_WORKLOAD_KIND_COUNT; i++) {
        l->kind = i < HF_WORKLOAD_KIND_COUNT ? &hf_workload_kinds[i] : &pods;
        if (!l->kind->is_optional || !HF_MUTANT(sources_omit_optional_kinds))
            add_kind(l, l->kind->group, l->kind->resource, visit_workload);
    }
}

void hf_flink_operator_add_roots(struct hf_kube_client *client, const char *namespace_,
                                 const char *fallback, enum hf_workload_roots workloads,
                                 struct hf_roots *roots)
{
    json_auto_t *sessions = json_object();
    struct listing l = {.roots = roots,
                        .sessions = sessions,
                        .reader = {.settings.client = client, .visit = on_workload_path, .arg = &l},
                        .workloads = workloads,
                        .namespace_ = namespace_,
                        .fallback = fallback};

    add_kind(&l, api, "flinkdeployments", visit_job);
    add_kind(&l, api, "flinksessionjobs", visit_job);
    add_kind(&l, api, "flinkstatesnapshots", visit_snapshot);
    if (workloads != HF_WORKLOAD_ROOTS_NONE)
        add_workloads(&l);
    if (l.forbidden[0] != '\0')
        add_gap(&l, l.forbidden, "no permission to list them");
    hf_workload_reader_release(&l.reader);
}

static enum hf_status visit_nothing(void *arg, json_t *item)
{
    (void)arg;
    (void)item;
    return HF_OK;
}

/* One request shows that the credentials have only Roles, which spares the API server a refusal for each kind. */
void hf_flink_operator_add_restore_points(struct hf_kube_client *client, struct hf_roots *roots)
{
    struct hf_kube_list probe = {.path = "/apis/apps/v1/deployments",
                                 .name = "holdfast",
                                 .metadata_only = true,
                                 .visit = visit_nothing};
    struct hf_roots all = {0};

    if (hf_kube_list(client, &probe, &(struct hf_error){0}) == HF_FORBIDDEN && probe.code == 403)
        return;
    hf_flink_operator_add_roots(client, NULL, NULL, HF_WORKLOAD_ROOTS_IN_MIRRORS, &all);
    if (all.incomplete.status != HF_OK && all.services.kubernetes.unread == 0)
        hf_roots_fail(roots, all.incomplete.status, "%s", all.incomplete.text);
    for (size_t i = 0; i < all.count; i++) {
        if (all.at[i].kind == HF_ROOT_CHECKPOINT && hf_mirror_series_part(all.at[i].uri) != NULL)
            hf_roots_add(roots, &all.at[i]);
    }
    hf_roots_release(&all);
}
