/* Finds what owns each cluster of an observation: what runs its JobManagers, or would start them
 * again. docs/concepts/orphans.md, "Matching workloads to clusters", has the rules.
 *
 * Every kind is listed once (owners_list), and each object is looked up among the clusters. A
 * workload belongs to a cluster when one of these is the cluster-id:
 *
 *    1. its label `app`, or its name, as Flink and its operator write them;
 *    2. the annotation holdfast.io/cluster-id, set by a person;
 *    3. kubernetes.cluster-id or high-availability.cluster-id in its settings.
 *
 * A JobManager at rest whose settings cannot be read may own any cluster of its namespace. Such
 * doubts are collected, and in the end told of each cluster that has no other owner: it is then
 * unknown, not left over. */
#include "maintenance/sources/flink_kubernetes.h"
#include "maintenance/sources/application_job.h"
#include "maintenance/sources/flink_kubernetes_maps.h"
#include "maintenance/sources/flink_kubernetes_settings.h"
#include "maintenance/sources/flink_operator.h"
#include "maintenance/sources/pod_roles.h"
#include "maintenance/sources/result_stores.h"
#include "maintenance/sources/workload_kinds.h"
#include "backends/kubernetes/kubernetes_json.h"
#include "backends/kubernetes/kubernetes_names.h"
#include "base/mutant.h"
#include "base/text.h"
#include "gc/orphans/cluster_path.h"
#include "gc/paths.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

enum {
    PATH_SIZE = 1024,
    KIND_LIST_SIZE = 96,
    IP_SIZE_MAX = 45,  /* characters of an IPv6 address */
    MATCHES_MAX = 256, /* clusters that match one workload */
    DOUBTS_MAX = 3,    /* per namespace and per cluster: a few are enough to keep a cluster */
};

/* A kind of objects, which is listed and shown to `visit`, whose arg is the observer. */
struct kind {
    const char *group; /* path of its API: "/apis/apps/v1", or "/api/v1" for the core group */
    const char *resource;
    bool is_extra; /* not every Kubernetes has it: when it is not installed, there are none */
    enum hf_ev_domain domain;
    enum hf_status (*visit)(void *arg, json_t *item);
    unsigned is; /* enum hf_ev_resource_kind or hf_ev_workload_kind */
};

struct observer {
    struct hf_kube_client *client;
    const char *namespace_; /* to look in; NULL: all */
    /* An earlier pass has matched the workloads with the clusters of their own namespaces. */
    bool is_second_pass;
    const struct kind *kind; /* the one that is being listed */
    struct hf_observation *out;
    bool any_namespace; /* the clusters have none, as they come from ZooKeeper */
    /* See index_key. Each value is an array of positions in `out`, in ascending order. */
    json_t *index;
    struct hf_flink_settings settings;
    /* In place of a cluster each namespace, with the workloads at rest that may own any cluster
     * there, as their settings were not read. */
    struct hf_observation doubts;
    /* "namespace/name" of each FlinkDeployment that sets a ZooKeeper root, with that root. */
    json_t *zookeeper_roots;
    json_t *used_roots; /* the same roots as keys, without outer slashes */
    /* "namespace/name" of each FlinkDeployment with its running_backend, if that is known. */
    json_t *backends;
    enum hf_owner_kinds kinds;
    /* The optional kinds that may not be listed, and those that saved files lack. */
    char forbidden[KIND_LIST_SIZE], not_in_files[KIND_LIST_SIZE];
};

/* ------------------------------------------------------------------------------- index */

/* What a cluster can be found by. */
enum key {
    BY_LAST_NAME = 'l', /* "orders" of the ID "team/orders" */
    BY_HOST = 'h',      /* of a JobManager's address */
    BY_UID = 'u',       /* of a workload */
    BY_MAKER = 'm',     /* the name of a workload that makes_others */
};

/* A key that is cut matches more clusters, which only keeps more. */
static void index_key(const struct observer *o, enum key by, const char *namespace_,
                      const char *text, size_t size, char out[PATH_SIZE])
{
    snprintf(out, PATH_SIZE, "%c%s/%.*s", by, o->any_namespace ? "" : namespace_, (int)size, text);
}

/* A cluster that cannot be indexed gets a failure, since its owner could be missed. */
static void index_add(struct observer *o, enum key by, const char *text, size_t size, size_t at)
{
    struct hf_evidence *evidence = o->out->clusters[at];
    char key[PATH_SIZE];

    index_key(o, by, evidence->cluster.namespace_, text, size, key);
    if (json_object_get(o->index, key) == NULL)
        json_object_set_new_nocheck(o->index, key, json_array());
    if (json_array_append_new(json_object_get(o->index, key), json_integer((json_int_t)at)) != 0)
        hf_evidence_fail(evidence, HF_EV_DOMAIN_PODS, "its owners", "out of memory");
}

static const json_t *index_get(const struct observer *o, enum key by, const char *namespace_,
                               const char *text, size_t size)
{
    char key[PATH_SIZE];

    index_key(o, by, namespace_, text, size, key);
    return json_object_get(o->index, key);
}

/* ---------------------------------------------------------------------------- whose it is */

/* The clusters that one object belongs to: usually none or one. In ZooKeeper each folder can have
 * one of the same name. */
struct owners {
    struct hf_evidence *found[MATCHES_MAX];
    size_t count;
    enum hf_status status; /* HF_LIMIT: more than fit, which ends the list as a failure */
};

/* Adds a cluster once; NULL is no cluster. */
static void owners_take(struct owners *owners, struct hf_evidence *evidence)
{
    for (size_t i = 0; i < owners->count; i++) {
        if (owners->found[i] == evidence)
            return;
    }
    if (evidence == NULL)
        return;
    if (owners->count == HF_COUNT_OF(owners->found))
        owners->status = HF_LIMIT;
    else
        owners->found[owners->count++] = evidence;
}

/* Whether the znode of a cluster whose ID has a slash is a child of a root that a FlinkDeployment
 * sets. The root may be relative to a chroot, so only the end of the path is compared. */
static bool is_root_used(const struct observer *o, const struct hf_ev_cluster *cluster)
{
    char parent[2 * HF_EVIDENCE_TEXT_MAX + 2];

    snprintf(parent, sizeof parent, "%.*s/%.*s", (int)hf_path_size(cluster->store, 0),
             cluster->store, (int)(strrchr(cluster->id, '/') - cluster->id), cluster->id);
    for (const char *slash = strchr(parent, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        if (slash[1] != '\0' && json_object_get(o->used_roots, slash + 1) != NULL)
            return true;
    }
    return false;
}

static bool note_root(struct observer *o, const char *deployment, const char *root)
{
    const char *path = root + strspn(root, "/");

    return json_object_set_new(o->zookeeper_roots, deployment, json_string(root)) == 0 &&
           json_object_setn_new(o->used_roots, path, hf_path_size(path, 0), json_true()) == 0;
}

/* Whether the FlinkDeployment of this name sets another root than the cluster's. If no
 * FlinkDeployment sets the cluster's root, tell_other_roots then keeps the cluster. */
static bool has_other_root(const struct observer *o, const char *namespace_, const char *name,
                           const struct hf_ev_cluster *cluster)
{
    char key[PATH_SIZE];

    snprintf(key, sizeof key, "%s/%s", namespace_, name);
    const char *root = json_string_value(json_object_get(o->zookeeper_roots, key));
    return cluster->place == HF_EV_ON_KUBERNETES && root != NULL &&
           (!is_root_used(o, cluster) ||
            !hf_cluster_path_may_belong_to(cluster->store, cluster->id, namespace_, root));
}

/* Whether the FlinkDeployment of this name has left this HA metadata behind, as
 * after an import without --move. Its pods then show nothing about them. */
static bool has_moved(const struct observer *o, const char *namespace_, const char *name,
                      const struct hf_evidence *evidence)
{
    char key[PATH_SIZE];

    snprintf(key, sizeof key, "%s/%s", namespace_, name);
    const json_t *backend = json_object_get(o->backends, key);
    enum hf_ev_backend here = evidence->cluster.backend;
    return backend != NULL && evidence->count_object > 0 &&
           (here == HF_EV_KUBERNETES || here == HF_EV_ZOOKEEPER) &&
           json_integer_value(backend) != here;
}

/* Adds the cluster of that id in that namespace. In ZooKeeper "team/orders" is taken for "orders"
 * as well: the folder may come from high-availability.zookeeper.path.root, which Flink's operator
 * can have among its own defaults, where nobody else sees it. */
static void owners_take_id(const struct observer *o, struct owners *owners, const char *namespace_,
                           const char *id)
{
    if (id[0] == '\0')
        return;
    struct hf_evidence *exact = hf_observation_find(o->out, o->any_namespace ? "" : namespace_, id);
    if (exact != NULL && !has_moved(o, namespace_, id, exact))
        owners_take(owners, exact);
    const json_t *nested = index_get(o, BY_LAST_NAME, namespace_, id, strlen(id));
    for (size_t i = 0; i < json_array_size(nested); i++) {
        struct hf_evidence *evidence =
            o->out->clusters[json_integer_value(json_array_get(nested, i))];
        if (!has_other_root(o, namespace_, id, &evidence->cluster) &&
            !has_moved(o, namespace_, id, evidence))
            owners_take(owners, evidence);
    }
}

/* A workload or a pod whose labels and name have been compared; its settings are next. */
struct candidate {
    enum hf_ev_workload_kind kind;
    const json_t *item, *meta;
    struct hf_flink_pod pod;
    /* It runs nothing but may do so later. Only then do unread settings matter: a running
     * JobManager renews its lease, and a cluster that changes is never left over. */
    bool rests;
    uint64_t wanted; /* replicas */
};

/* What its metadata tells of a workload. */
static struct hf_ev_workload workload_row(enum hf_ev_workload_kind kind, const json_t *meta)
{
    return (struct hf_ev_workload){
        .kind = kind,
        .namespace_ = hf_json_text(meta, "namespace"),
        .name = hf_json_text(meta, "name"),
        .uid = hf_json_text(meta, "uid"),
        .created_ms = hf_kube_time(meta, "creationTimestamp"),
        .deleted_ms = hf_kube_time(meta, "deletionTimestamp"),
    };
}

/* Remembers a workload at rest that may own this cluster, or with `id` "" any cluster of the namespace, with what could not be
 * read. */
static void owners_doubt(struct observer *o, struct owners *owners, const struct candidate *c,
                         const char *namespace_, const char *id, const char *unread)
{
    const struct hf_ev_cluster place = {.namespace_ = o->any_namespace ? "" : namespace_, .id = id};
    struct hf_evidence *there = hf_observation_get(&o->doubts, &place);
    struct hf_ev_workload row = workload_row(c->kind, c->meta);

    row.wanted = c->wanted;
    row.unread = unread;
    if (there == NULL ||
        (there->count_workload < DOUBTS_MAX && hf_evidence_add_workload(there, &row) != HF_OK))
        owners->status = HF_NO_MEMORY;
}

static bool sees_other_namespaces(const struct observer *o)
{
    return !o->any_namespace && (o->namespace_ == NULL || o->is_second_pass);
}

static enum hf_status note_ha_map(void *is_found, json_t *item)
{
    struct hf_flink_map_name name;

    *(bool *)is_found |=
        hf_flink_map_name(hf_json_text(json_object_get(item, "metadata"), "name"), &name);
    return HF_OK;
}

/* Whether the namespace has HA ConfigMaps with this cluster ID. False also if that cannot be read. */
static bool has_cluster(const struct observer *o, const char *namespace_, const char *id)
{
    char path[HF_KUBE_MAP_PATH_SIZE];
    char selector[PATH_SIZE];
    bool is_found = hf_observation_find(o->out, namespace_, id) != NULL;
    struct hf_kube_list list = {.path = path,
                                .selector = selector,
                                .metadata_only = true,
                                .may_be_partial = true,
                                .visit = note_ha_map,
                                .arg = &is_found};

    snprintf(selector, sizeof selector, "type=flink-native-kubernetes,app=%s", id);
    if (!is_found && o->is_second_pass && hf_kube_is_name(id) &&
        hf_kube_map_path(namespace_, NULL, path))
        (void)!hf_kube_list(o->client, &list, &(struct hf_error){0});
    return is_found;
}

/* Adds the cluster with this ID in the pod's namespace, and in the one that its settings name. One from an unknown variable
 * can be any. So can one in unread settings, unless the pod's namespace has that cluster, as namespaces often share IDs. */
static void owners_take_configured(struct observer *o, struct owners *owners,
                                   const struct candidate *c, const char *id)
{
    char configured[HF_KUBE_NAMESPACE_MAX + 1] = "";

    if (!o->is_second_pass)
        owners_take_id(o, owners, c->pod.namespace_, id);
    if (!sees_other_namespaces(o) || id[0] == '\0')
        return;
    if (!hf_application_namespace(&o->settings, &c->pod, configured, sizeof configured))
        owners->status = HF_NO_MEMORY;
    else if (hf_kube_is_namespace(configured) && strcmp(configured, c->pod.namespace_) != 0)
        owners_take_id(o, owners, configured, id);
    for (size_t i = 0; c->rests && strchr(configured, '$') != NULL && i < o->out->count; i++) {
        const struct hf_ev_cluster *cluster = &o->out->clusters[i]->cluster;
        if (strcmp(cluster->id, id) != 0 || strcmp(cluster->namespace_, c->pod.namespace_) == 0)
            continue;
        if (strcmp(configured, HF_FLINK_VALUE_UNREAD) != 0)
            owners_take(owners, o->out->clusters[i]);
        else if (has_cluster(o, c->pod.namespace_, id))
            return;
        else
            owners_doubt(o, owners, c, cluster->namespace_, id,
                         "its kubernetes.namespace may be in settings that are not read");
    }
}

/* Whether an annotation or the labels of Flink and its operator identify the cluster. The caller has compared the labels. */
static bool is_labelled(struct observer *o, struct owners *owners, const struct candidate *c)
{
    const char *said = hf_workload_cluster_id(c->item);
    const char *type = hf_json_text(c->pod.labels, "type");
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];

    owners_take_configured(o, owners, c, said);
    /* The CLI names a cluster as NAMESPACE/ID. */
    snprintf(namespace_, sizeof namespace_, "%.*s", (int)strcspn(said, "/"), said);
    if (!o->any_namespace && strchr(said, '/') != NULL)
        owners_take_id(o, owners, namespace_, strchr(said, '/') + 1);
    return said[0] != '\0' || strcmp(type, "flink-native-kubernetes") == 0 ||
           strcmp(type, "flink-standalone-kubernetes") == 0;
}

/* Looks for cluster-ids in the settings. That may cost calls, so it is done only for what looks
 * like a JobManager or mentions a cluster-id. */
static void owners_by_settings(struct observer *o, struct owners *owners, const struct candidate *c)
{
    const json_t *containers = json_object_get(c->pod.spec, "containers");
    enum hf_ev_component component = hf_pod_component(c->pod.labels, containers);
    bool manages = component == HF_EV_JOB_MANAGER || hf_pod_has_job_manager(containers);
    char configured[HF_KUBE_NAMESPACE_MAX + 1] = "";
    struct hf_flink_ids ids;
    const json_t *id;
    size_t i;

    if (is_labelled(o, owners, c))
        return;
    /* A custom image may start a JobManager without any argument that says so. */
    const bool may_be_custom =
        c->rests && !(c->kind == HF_EV_CRON_JOB && hf_pod_is_chore(containers));
    if (!manages && !hf_pod_spec_has(containers, "cluster-id") &&
        !(c->rests && component != HF_EV_TASK_MANAGER && hf_pod_spec_has(containers, "flink")))
        return;
    if (!hf_flink_settings_read(&o->settings, &c->pod, &ids)) {
        owners->status = HF_NO_MEMORY;
        return;
    }
    json_array_foreach(ids.ids, i, id) owners_take_configured(o, owners, c, json_string_value(id));
    json_decref(ids.ids);
    if (!(may_be_custom || (c->rests && manages)) || component == HF_EV_TASK_MANAGER ||
        ids.unread[0] == '\0' || !(ids.has_unknown || (owners->count == 0 && !ids.is_known)))
        return;
    if (!o->is_second_pass)
        owners_doubt(o, owners, c, c->pod.namespace_, "", ids.unread);
    if (sees_other_namespaces(o) &&
        !hf_application_namespace(&o->settings, &c->pod, configured, sizeof configured))
        owners->status = HF_NO_MEMORY;
    else if (hf_kube_is_namespace(configured) && strcmp(configured, c->pod.namespace_) != 0)
        owners_doubt(o, owners, c, configured, "", ids.unread);
}

/* Adds the doubts of its namespace to each cluster without an owner. Runs after all lists, as a
 * cluster with an owner needs none. */
static void tell_doubts(struct observer *o)
{
    for (size_t i = 0; i < o->out->count; i++) {
        struct hf_evidence *evidence = o->out->clusters[i];
        if (evidence->count_workload > 0 || evidence->count_resource > 0)
            continue;
        const char *const ids[] = {"", evidence->cluster.id};
        for (size_t k = 0; k < HF_COUNT_OF(ids); k++) {
            const struct hf_evidence *there = hf_observation_find(
                &o->doubts, o->any_namespace ? "" : evidence->cluster.namespace_, ids[k]);
            for (size_t row = 0; there != NULL && row < there->count_workload; row++)
                (void)hf_evidence_add_workload(evidence, &there->rows_workload[row]);
        }
    }
}

/* Several Kubernetes clusters can share one ZooKeeper, each with its own root. If FlinkDeployments
 * here state their roots, a cluster below any other root may have its owner elsewhere. */
static void tell_other_roots(const struct observer *o)
{
    for (size_t i = 0; json_object_size(o->zookeeper_roots) > 0 && i < o->out->count; i++) {
        struct hf_evidence *e = o->out->clusters[i];
        if (e->cluster.place == HF_EV_ON_KUBERNETES && strchr(e->cluster.id, '/') != NULL &&
            e->count_workload + e->count_resource == 0 && !is_root_used(o, &e->cluster) &&
            !HF_MUTANT(orphans_ignore_zookeeper_roots))
            hf_evidence_fail(
                e, HF_EV_DOMAIN_RESOURCES, "its ZooKeeper root",
                "no FlinkDeployment here uses it, so the owner may be in another "
                "Kubernetes cluster; if it is not, pass that root with --zookeeper-root");
    }
}

/* --------------------------------------------------------------------------- workloads */

/* Desired and ready replicas; Kubernetes' default is 1. A Job and a DaemonSet have their own fields, and a CronJob
 * runs nothing itself. */
static void workload_count(const json_t *item, struct hf_ev_workload *row)
{
    const json_t *spec = json_object_get(item, "spec");
    const json_t *status = json_object_get(item, "status");
    const json_t *wanted = json_object_get(spec, "replicas");
    const json_t *condition;
    size_t i;

    row->ready = (uint64_t)json_integer_value(json_object_get(status, "readyReplicas"));
    row->wanted = wanted != NULL ? (uint64_t)json_integer_value(wanted) : 1;
    if (row->kind == HF_EV_CRON_JOB || row->kind == HF_EV_DAEMON_SET) {
        row->wanted = (uint64_t)hf_json_int(status, "desiredNumberScheduled");
        row->ready = (uint64_t)hf_json_int(status, "numberReady");
    }
    if (row->kind != HF_EV_BATCH_JOB)
        return;
    wanted = json_object_get(spec, "parallelism");
    row->wanted = wanted != NULL ? (uint64_t)json_integer_value(wanted) : 1;
    if (json_is_true(json_object_get(spec, "suspend")))
        row->wanted = 0;
    row->ready = (uint64_t)json_integer_value(json_object_get(status, "ready"));
    json_array_foreach(json_object_get(status, "conditions"), i, condition)
    {
        const char *type = hf_json_text(condition, "type");
        if (strcmp(hf_json_text(condition, "status"), "True") == 0 &&
            (strcmp(type, "Complete") == 0 || strcmp(type, "Failed") == 0))
            row->ended = true;
    }
}

/* Adds a workload to its cluster. Its arguments also tell whether this is a session or an
 * application cluster. */
static void workload_add(struct hf_evidence *evidence, const struct hf_ev_workload *row,
                         const json_t *containers)
{
    if (evidence->cluster.mode == HF_EV_MODE_UNKNOWN) {
        if (hf_pod_spec_has(containers, "kubernetes-session"))
            evidence->cluster.mode = HF_EV_SESSION;
        else if (hf_pod_spec_has(containers, "kubernetes-application") ||
                 hf_pod_spec_has(containers, "standalone-job"))
            evidence->cluster.mode = HF_EV_APPLICATION;
    }
    (void)hf_evidence_add_workload(evidence, row);
}

/* Adds a workload to the clusters that it belongs to. */
static enum hf_status workload_visit(void *arg, json_t *item)
{
    struct observer *o = arg;
    const json_t *meta = json_object_get(item, "metadata");
    const json_t *template = hf_workload_template(item);
    const json_t *labels = hf_kube_below(template, "metadata", "labels");
    const json_t *containers = hf_kube_below(template, "spec", "containers");
    struct hf_ev_workload row = workload_row((enum hf_ev_workload_kind)o->kind->is, meta);
    struct owners owners = {.status = HF_OK};

    hf_observation_count(o->out);
    if (hf_workload_is_revision(row.kind, item))
        return HF_OK;
    row.component = hf_pod_component(labels, containers);
    row.owner_uid = hf_json_text(hf_kube_owner(meta), "uid");
    row.kept_for = hf_json_text(json_object_get(meta, "annotations"), "holdfast.io/keep");
    workload_count(item, &row);
    const char *const names[] = {hf_json_text(json_object_get(meta, "labels"), "app"),
                                 hf_json_text(labels, "app"), row.name};
    for (size_t i = 0; i < HF_COUNT_OF(names) && !o->is_second_pass; i++)
        owners_take_id(o, &owners, row.namespace_, names[i]);
    const struct candidate candidate = {
        .kind = row.kind,
        .meta = meta,
        .item = item,
        .pod = {row.namespace_, labels, json_object_get(template, "spec")},
        .rests = row.ready == 0 && !row.ended,
        .wanted = row.wanted,
    };
    owners_by_settings(o, &owners, &candidate);
    for (size_t i = 0; i < owners.count; i++)
        workload_add(owners.found[i], &row, containers);
    return owners.status;
}

/* -------------------------------------------------------------------------------- pods */

/* A container runs. The phase "Running" is not enough: it stays while a container is restarted. */
static bool is_started(const json_t *item)
{
    const json_t *state;
    size_t i;

    json_array_foreach(hf_kube_below(item, "status", "containerStatuses"), i, state)
    {
        if (hf_kube_below(state, "state", "running") != NULL)
            return true;
    }
    return false;
}

/* These workloads own their pods through another object, which is named after them: a ReplicaSet
 * is called like its Deployment with a hash behind, a ReplicationController like its
 * DeploymentConfig with a number. */
static bool makes_others(enum hf_ev_workload_kind kind)
{
    return kind == HF_EV_DEPLOYMENT || kind == HF_EV_DEPLOYMENT_CONFIG;
}

/* The uid of the workload that a pod belongs to, by its ownerReference; "": none of this
 * cluster. */
static const char *workload_of(const struct hf_evidence *evidence, const char *owner_name,
                               const char *owner_uid)
{
    for (size_t i = 0; i < evidence->count_workload; i++) {
        const struct hf_ev_workload *w = &evidence->rows_workload[i];
        size_t size = strlen(w->name);
        if (strcmp(w->uid, owner_uid) == 0)
            return w->uid;
        if (makes_others(w->kind) && strncmp(owner_name, w->name, size) == 0 &&
            owner_name[size] == '-' && strchr(owner_name + size + 1, '-') == NULL)
            return w->uid;
    }
    return "";
}

static void pod_add(struct hf_evidence *evidence, const json_t *item)
{
    const json_t *meta = json_object_get(item, "metadata");
    const json_t *owner = hf_kube_owner(meta);
    struct hf_ev_pod row = {
        .component = hf_pod_component(json_object_get(meta, "labels"),
                                      hf_kube_below(item, "spec", "containers")),
        .namespace_ = hf_json_text(meta, "namespace"),
        .name = hf_json_text(meta, "name"),
        .uid = hf_json_text(meta, "uid"),
        .phase = hf_json_text(json_object_get(item, "status"), "phase"),
        .started = is_started(item),
        .created_ms = hf_kube_time(meta, "creationTimestamp"),
        .deleted_ms = hf_kube_time(meta, "deletionTimestamp"),
        .owner_uid = hf_json_text(owner, "uid"),
        .workload_uid =
            workload_of(evidence, hf_json_text(owner, "name"), hf_json_text(owner, "uid")),
    };

    (void)hf_evidence_add_pod(evidence, &row);
}

/* Indexes what can be the host in "http://10.0.0.1:8081", "http://[fd00::1]:8081" or
 * "pekko.tcp://flink@10.0.0.1:6123/user/…". An IPv6 address may lack its brackets, so each colon
 * can end it. */
static void index_hosts(struct observer *o, const char *address, size_t at)
{
    for (const char *c = strpbrk(address, "/@["); c != NULL; c = strpbrk(c + 1, "/@[")) {
        size_t most = strspn(c + 1, "0123456789abcdefABCDEF.:");
        for (size_t size = 1; size <= most && size <= IP_SIZE_MAX; size++) {
            if (strchr(":/]", c[1 + size]) != NULL)
                index_add(o, BY_HOST, c + 1, size, at);
        }
    }
}

/* Call when the workloads are known. */
static void index_for_pods(struct observer *o)
{
    for (size_t at = 0; at < o->out->count; at++) {
        const struct hf_evidence *evidence = o->out->clusters[at];
        for (size_t i = 0; i < evidence->count_address; i++)
            index_hosts(o, evidence->rows_address[i].address, at);
        for (size_t i = 0; i < evidence->count_workload; i++) {
            const struct hf_ev_workload *w = &evidence->rows_workload[i];
            if (w->uid[0] != '\0')
                index_add(o, BY_UID, w->uid, strlen(w->uid), at);
            if (makes_others(w->kind))
                index_add(o, BY_MAKER, w->name, strlen(w->name), at);
        }
    }
}

/* The first cluster that has the pod's address or its workload, or NULL. */
static struct hf_evidence *cluster_of_pod(const struct observer *o, const json_t *meta,
                                          const char *ip)
{
    const char *namespace_ = hf_json_text(meta, "namespace");
    const char *uid = hf_json_text(hf_kube_owner(meta), "uid");
    const char *name = hf_json_text(hf_kube_owner(meta), "name");
    const char *hyphen = strrchr(name, '-');
    const json_t *matches[] = {
        index_get(o, BY_HOST, namespace_, ip, strlen(ip)),
        index_get(o, BY_UID, namespace_, uid, strlen(uid)),
        hyphen != NULL ? index_get(o, BY_MAKER, namespace_, name, (size_t)(hyphen - name)) : NULL,
    };
    size_t first = SIZE_MAX;

    for (size_t i = 0; i < HF_COUNT_OF(matches); i++) {
        const json_t *at = json_array_get(matches[i], 0);
        if (at != NULL && (size_t)json_integer_value(at) < first)
            first = (size_t)json_integer_value(at);
    }
    return first != SIZE_MAX ? o->out->clusters[first] : NULL;
}

/* One pod. It belongs to a cluster by its label, by a JobManager's address that is its own, by
 * its workload, or by its settings, in this order. */
static enum hf_status pod_visit(void *arg, json_t *item)
{
    struct observer *o = arg;
    const json_t *meta = json_object_get(item, "metadata");
    const char *namespace_ = hf_json_text(meta, "namespace");
    const char *ip = hf_json_text(json_object_get(item, "status"), "podIP");
    struct owners owners = {.status = HF_OK};

    hf_observation_count(o->out);
    if (o->is_second_pass &&
        (hf_kube_owner(meta) != NULL ||
         strcmp(hf_json_text(json_object_get(item, "status"), "phase"), "Pending") != 0))
        return HF_OK;
    if (!o->is_second_pass)
        owners_take_id(o, &owners, namespace_,
                       hf_json_text(json_object_get(meta, "labels"), "app"));
    if (owners.count == 0)
        owners_take(&owners, cluster_of_pod(o, meta, ip));
    if (owners.count == 0) {
        const struct candidate candidate = {
            .kind = HF_EV_WORKLOAD_OTHER,
            .item = item,
            .meta = meta,
            .pod = {namespace_, json_object_get(meta, "labels"), json_object_get(item, "spec")},
            .rests = strcmp(hf_json_text(json_object_get(item, "status"), "phase"), "Pending") == 0,
            .wanted = 1,
        };
        owners_by_settings(o, &owners, &candidate);
    }
    for (size_t i = 0; i < owners.count; i++)
        pod_add(owners.found[i], item);
    return owners.status;
}

/* -------------------------------------------------------- resources of Flink's operator */

static bool is_one_of(const char *text, const char *a, const char *b)
{
    return strcmp(text, a) == 0 || strcmp(text, b) == 0;
}

/* The HA service that a FlinkDeployment's pods use. It is known only if the spec sets it, and the
 * operator has deployed that spec. */
static enum hf_ev_backend running_backend(const json_t *item)
{
    const json_t *status = json_object_get(item, "status");
    const char *type =
        hf_flink_operator_option(json_object_get(item, "spec"), "high-availability.type");

    if (strcmp(hf_json_text(status, "lifecycleState"), "STABLE") != 0 ||
        !json_equal(json_object_get(status, "observedGeneration"),
                    hf_kube_below(item, "metadata", "generation")))
        return HF_EV_BACKEND_UNKNOWN;
    /* The plugin's class for the operator differs from Flink's own only in the case of "HA". */
    if (strstr(type, ".KubernetesHAServicesFactory") != NULL ||
        strcasestr(type, "holdfast") != NULL)
        return HF_EV_HOLDFAST;
    return strcasecmp(type, "zookeeper") == 0    ? HF_EV_ZOOKEEPER
           : strcasecmp(type, "kubernetes") == 0 ? HF_EV_KUBERNETES
                                                 : HF_EV_BACKEND_UNKNOWN;
}

/* Adds a FlinkDeployment or FlinkSessionJob with the state that the operator reports. Without
 * spec.job.state the operator runs the job. */
static void resource_add(struct hf_evidence *evidence, const json_t *item,
                         enum hf_ev_resource_kind kind, bool moved)
{
    const json_t *meta = json_object_get(item, "metadata");
    const json_t *spec = json_object_get(item, "spec");
    const json_t *status = json_object_get(item, "status");
    const json_t *job = json_object_get(spec, "job");
    const json_t *job_status = json_object_get(status, "jobStatus");
    const char *lifecycle = hf_json_text(status, "lifecycleState");
    const char *reconciliation =
        hf_json_text(json_object_get(status, "reconciliationStatus"), "state");
    json_int_t generation = json_integer_value(json_object_get(meta, "generation"));
    json_int_t seen = json_integer_value(json_object_get(status, "observedGeneration"));
    struct hf_ev_resource row = {
        .kind = kind,
        .namespace_ = hf_json_text(meta, "namespace"),
        .name = hf_json_text(meta, "name"),
        .uid = hf_json_text(meta, "uid"),
        .created_ms = hf_kube_time(meta, "creationTimestamp"),
        .deleted_ms = hf_kube_time(meta, "deletionTimestamp"),
        .job = hf_json_text(job_status, "jobId"),
        .desired = job == NULL                             ? ""
                   : hf_json_text(job, "state")[0] != '\0' ? hf_json_text(job, "state")
                                                           : "running",
        .job_state = hf_json_text(job_status, "state"),
        .lifecycle = lifecycle,
        .reconciliation = reconciliation,
        .manager = hf_json_text(status, "jobManagerDeploymentStatus"),
        .upgrade_mode = hf_json_text(job, "upgradeMode"),
        .suspended = strcmp(hf_json_text(job, "state"), "suspended") == 0 ||
                     strcmp(lifecycle, "SUSPENDED") == 0,
        .upgrading = is_one_of(lifecycle, "UPGRADING", "ROLLING_BACK") ||
                     is_one_of(reconciliation, "UPGRADING", "ROLLING_BACK") ||
                     (seen != 0 && seen != generation),
        .moved = moved,
        .savepoint = hf_json_text(job_status, "upgradeSavepointPath"),
        .job_results = hf_flink_operator_option(spec, HF_JOB_RESULTS_OPTION),
        .application_results = hf_flink_operator_option(spec, HF_APPLICATION_RESULTS_OPTION),
        .kept_for = hf_json_text(json_object_get(meta, "annotations"), "holdfast.io/keep"),
    };

    if (row.job[0] != '\0' && !hf_observation_is_id(row.job))
        row.job = "";
    if (kind == HF_EV_FLINK_DEPLOYMENT && evidence->cluster.mode == HF_EV_MODE_UNKNOWN)
        evidence->cluster.mode = json_is_object(job) ? HF_EV_APPLICATION : HF_EV_SESSION;
    (void)hf_evidence_add_resource(evidence, &row);
}

/* A FlinkDeployment: its name is the cluster-id; one in its flinkConfiguration counts as well. Or a
 * FlinkSessionJob, which runs in the session cluster that deploymentName names. */
static enum hf_status resource_visit(void *arg, json_t *item)
{
    struct observer *o = arg;
    const json_t *meta = json_object_get(item, "metadata");
    const json_t *spec = json_object_get(item, "spec");
    const char *namespace_ = hf_json_text(meta, "namespace");
    const char *name = hf_json_text(meta, "name");
    struct owners owners = {.status = HF_OK};

    hf_observation_count(o->out);
    if (o->kind->is == HF_EV_FLINK_SESSION_JOB) {
        owners_take_id(o, &owners, namespace_, hf_json_text(spec, "deploymentName"));
    } else {
        const char *root = hf_flink_operator_option(spec, "high-availability.zookeeper.path.root");
        char key[PATH_SIZE];
        snprintf(key, sizeof key, "%s/%s", namespace_, name);
        if (root[0] != '\0' && !note_root(o, key, root))
            return HF_NO_MEMORY;
        (void)json_object_del(o->backends, key); /* the list may have started again */
        owners_take_id(o, &owners, namespace_, name);
        owners_take_id(o, &owners, namespace_,
                       hf_flink_operator_option(spec, "kubernetes.cluster-id"));
        enum hf_ev_backend backend = running_backend(item);
        if (backend != HF_EV_BACKEND_UNKNOWN &&
            json_object_set_new(o->backends, key, json_integer(backend)) != 0)
            return HF_NO_MEMORY;
    }
    for (size_t i = 0; i < owners.count; i++)
        resource_add(owners.found[i], item, (enum hf_ev_resource_kind)o->kind->is,
                     o->kind->is == HF_EV_FLINK_DEPLOYMENT &&
                         has_moved(o, namespace_, name, owners.found[i]));
    return owners.status;
}

/* --------------------------------------------------------------------------- the rounds */

static enum hf_status kind_list(struct hf_kube_client *client, const struct kind *kind,
                                const char *namespace_, struct hf_kube_list *list,
                                struct hf_error *err)
{
    char path[PATH_SIZE];

    snprintf(path, sizeof path, "%s%s%s/%s", kind->group, namespace_ != NULL ? "/namespaces/" : "",
             hf_text_or(namespace_, ""), kind->resource);
    list->path = path;
    const enum hf_status status = kind->is_extra
                                      ? hf_flink_list_optional(client, kind->group, list, err)
                                      : hf_kube_list(client, list, err);
    list->path = NULL;
    return status;
}

/* Lists one kind, and records the result in the evidence of every cluster. A list that starts again may add an owner
 * twice, which does no harm. Returns where to note an optional kind that could not be listed, or else NULL. */
static char *owners_list(struct observer *o, const struct kind *kind, bool is_optional)
{
    struct hf_kube_list list = {
        .visit = kind->visit, .arg = o, .may_be_partial = o->is_second_pass};
    struct hf_error err = {0};

    o->kind = kind;
    const enum hf_status status = kind_list(o->client, kind, o->namespace_, &list, &err);
    if (is_optional && status == HF_FORBIDDEN && list.code == 403)
        return o->forbidden;
    if (is_optional && status == HF_INVALID && list.code == 0)
        return o->not_in_files;
    for (size_t i = 0; i < o->out->count; i++) {
        if (status != HF_OK)
            hf_evidence_fail(o->out->clusters[i], kind->domain, kind->resource, "%s", err.text);
        else
            hf_evidence_looked(o->out->clusters[i], kind->domain);
    }
    return NULL;
}

static const struct kind resources[] = {
    {"/apis/flink.apache.org/v1beta1", "flinkdeployments", true, HF_EV_DOMAIN_RESOURCES,
     resource_visit, HF_EV_FLINK_DEPLOYMENT},
    {"/apis/flink.apache.org/v1beta1", "flinksessionjobs", true, HF_EV_DOMAIN_RESOURCES,
     resource_visit, HF_EV_FLINK_SESSION_JOB},
};

static const struct kind pods = {"/api/v1", "pods", false, HF_EV_DOMAIN_PODS, pod_visit, 0};

static struct kind kind_of(const struct hf_workload_kind *kind)
{
    return (struct kind){kind->group,
                         kind->resource,
                         kind->evidence == HF_EV_DEPLOYMENT_CONFIG,
                         HF_EV_DOMAIN_WORKLOADS,
                         workload_visit,
                         kind->evidence};
}

static void note_skipped(const struct observer *o, const char *kinds, const char *cause)
{
    char *text = o->out->skipped;
    const size_t used = strlen(text);

    if (kinds[0] != '\0' && strstr(text, kinds) == NULL)
        snprintf(text + used, sizeof o->out->skipped - used, "%s%s (%s)", used > 0 ? "; " : "",
                 kinds, cause);
}

/* During an upgrade by the operator, only the FlinkDeployment shows the owner. Pods are found through their workloads,
 * so they come last. */
static void owners_list_all(struct observer *o)
{
    for (size_t i = 0; i < HF_COUNT_OF(resources); i++)
        owners_list(o, &resources[i], false);
    for (size_t i = 0; i < HF_WORKLOAD_KIND_COUNT; i++) {
        const struct hf_workload_kind *each = &hf_workload_kinds[i];
        const struct kind kind = kind_of(each);
        if (each->is_optional && HF_MUTANT(orphans_omit_optional_kinds))
            continue;
        char *unlisted = owners_list(o, &kind,
                                     each->is_optional && (o->kinds == HF_OWNERS_FOR_REPORT ||
                                                           HF_MUTANT(orphans_clean_with_old_role)));
        const size_t used = unlisted != NULL ? strlen(unlisted) : 0;
        if (unlisted != NULL)
            snprintf(unlisted + used, KIND_LIST_SIZE - used, "%s%s", used > 0 ? ", " : "",
                     each->resource);
    }
    index_for_pods(o);
    owners_list(o, &pods, false);
    note_skipped(o, o->forbidden, "no permission to list them");
    note_skipped(o, o->not_in_files, "not in the files");
}

/* Credentials often cover only some namespaces, so a missing permission is no failure. */
static void owners_list_elsewhere(struct observer *o, const char *namespaces)
{
    char namespace_[HF_KUBE_NAMESPACE_MAX + 1];

    for (size_t i = 0; i <= HF_WORKLOAD_KIND_COUNT; i++) {
        const struct kind kind = i < HF_WORKLOAD_KIND_COUNT ? kind_of(&hf_workload_kinds[i]) : pods;
        o->namespace_ = NULL;
        if (owners_list(o, &kind, true) != o->forbidden)
            continue;
        o->out->lacks_namespaces = true;
        note_skipped(o, "owners in other namespaces", "no permission");
        if (strchr(namespaces, ',') == NULL)
            continue;
        o->namespace_ = namespace_;
        for (const char *at = namespaces; hf_kube_next_namespace(&at, namespace_);)
            owners_list(o, &kind, true);
    }
    o->namespace_ = NULL;
}

static void find_owners(struct hf_kube_client *client, const char *namespace_,
                        enum hf_owner_kinds kinds, bool is_second_pass, struct hf_observation *out)
{
    uint64_t requests = hf_kube_client_requests(client);
    json_auto_t *zookeeper_roots = json_object();
    json_auto_t *used_roots = json_object();
    json_auto_t *index = json_object();
    json_auto_t *backends = json_object();
    struct observer o = {.client = client,
                         .index = index,
                         .backends = backends,
                         .used_roots = used_roots,
                         .zookeeper_roots = zookeeper_roots,
                         .namespace_ = namespace_,
                         .is_second_pass = is_second_pass,
                         .kinds = kinds,
                         .out = out,
                         .settings = {.client = client}};

    for (size_t i = 0; i < out->count; i++)
        o.any_namespace = o.any_namespace || out->clusters[i]->cluster.namespace_[0] == '\0';
    for (size_t i = 0; i < out->count; i++) {
        const char *name = hf_cluster_path_name(out->clusters[i]->cluster.id);
        if (name != out->clusters[i]->cluster.id)
            index_add(&o, BY_LAST_NAME, name, strlen(name), i);
    }
    if (is_second_pass)
        owners_list_elsewhere(&o, namespace_);
    else if (out->count > 0)
        owners_list_all(&o);
    tell_other_roots(&o);
    tell_doubts(&o);
    hf_flink_settings_release(&o.settings);
    hf_observation_release(&o.doubts);
    out->requests += hf_kube_client_requests(client) - requests;
}

void hf_flink_kubernetes_owners(struct hf_kube_client *client, const char *namespace_,
                                enum hf_owner_kinds kinds, struct hf_observation *out)
{
    find_owners(client, namespace_, kinds, false, out);
}

void hf_flink_kubernetes_owners_elsewhere(struct hf_kube_client *client, const char *namespaces,
                                          struct hf_observation *out)
{
    bool has_ownerless = false;

    for (size_t i = 0; i < out->count; i++)
        has_ownerless |= out->clusters[i]->count_workload + out->clusters[i]->count_resource == 0;
    if (has_ownerless && !HF_MUTANT(orphans_ignore_other_namespaces))
        find_owners(client, namespaces, HF_OWNERS_FOR_REPORT, true, out);
}

static enum hf_status append_item(void *items, json_t *item)
{
    return json_array_append(items, item) == 0 ? HF_OK : HF_NO_MEMORY;
}

/* The list of saved files fails if they may lack other workloads, although it has found this one. */
static bool fetch_workload(struct hf_kube_client *client, const struct hf_ev_workload *row,
                           json_t *items)
{
    struct hf_kube_list list = {.name = row->name, .visit = append_item, .arg = items};
    const size_t count = json_array_size(items);
    struct hf_error ignored;

    for (size_t i = 0; i < HF_WORKLOAD_KIND_COUNT; i++) {
        const struct kind kind = kind_of(&hf_workload_kinds[i]);
        if (kind.is == row->kind)
            return kind_list(client, &kind, row->namespace_, &list, &ignored) == HF_OK ||
                   json_array_size(items) > count;
    }
    return true;
}

json_t *hf_flink_kubernetes_workloads(struct hf_kube_client *client,
                                      const struct hf_evidence *evidence)
{
    json_auto_t *items = json_array();
    bool is_read = true;

    for (size_t i = 0; is_read && i < evidence->count_workload; i++) {
        const struct hf_ev_workload *row = &evidence->rows_workload[i];
        const bool is_other = row->component != HF_EV_JOB_MANAGER &&
                              (row->kind == HF_EV_CRON_JOB || row->kind == HF_EV_DAEMON_SET);
        if (row->component != HF_EV_TASK_MANAGER && !is_other && row->unread[0] == '\0')
            is_read = fetch_workload(client, row, items);
    }
    return is_read ? json_incref(items) : NULL;
}

static enum hf_status note_found(void *arg, json_t *item)
{
    (void)item;
    *(bool *)arg = true;
    return HF_OK;
}

bool hf_flink_kubernetes_may_have_owner(struct hf_kube_client *client, const char *namespace_,
                                        const char *name)
{
    bool is_found = false;
    const struct kind kinds[] = {resources[0], kind_of(&hf_workload_kinds[0])};
    struct hf_error err;

    for (size_t i = 0; !is_found && hf_kube_is_name(name) && i < HF_COUNT_OF(kinds); i++) {
        struct hf_kube_list list = {
            .name = name, .metadata_only = true, .visit = note_found, .arg = &is_found};
        if (kind_list(client, &kinds[i], namespace_, &list, &err) != HF_OK)
            return true;
    }
    return is_found;
}
