#include "maintenance/inventory/stock_flink.h"

#include "backends/common/json_buf.h"
#include "backends/kubernetes/kubernetes_names.h"
#include "base/text.h"
#include "gc/orphans/cluster_path.h"
#include "maintenance/inventory/resources.h"
#include "maintenance/migrate/id_counter.h"
#include "maintenance/orphans/archive.h"
#include "maintenance/sources/ha_roots.h"
#include "maintenance/sources/job_graph.h"
#include "maintenance/sources/job_result.h"
#include "maintenance/verify/stock_flink.h"

struct source {
    struct hf_inventory *inventory;
    /* A resource gets the member "visited" when its job is visited. */
    json_t *resources;
    bool is_one_of_many;
    struct hf_other_ha *other;
    bool is_end_unseen;
};

static void visit(const struct source *s, struct hf_inventory_job *job, json_t *resource)
{
    const char *savepoints = hf_json_text(resource, "savepoint_directory");
    json_auto_t *directories = savepoints[0] != '\0' ? json_pack("[s]", savepoints) : NULL;

    if (s->is_one_of_many)
        job->shown_cluster = job->cluster;
    json_object_set_new(resource, "visited", json_true());
    job->resource = resource;
    job->history.declared = json_object_get(resource, "declared");
    /* The resource is better evidence than a cluster's default, but not than the job's history. */
    if (json_object_get(resource, "directory") != NULL && job->history.other_directory == NULL) {
        job->history.directory = hf_json_text(resource, "directory");
        job->history.assumption = NULL;
    }
    job->history.savepoint_directories = directories;
    if (hf_text_or(job->history.start, NULL) == NULL) {
        job->history.start = hf_json_text(resource, "start");
        job->history.start_doubt =
            "nothing shows that this job was started from the resource's initialSavepointPath. The "
            "field remains after upgrades, so it can be much older than the job's state";
    }
    s->inventory->visit(s->inventory, job);
}

/* ---------------------------------------------------------------------------- HA metadata */

/* A killed JobManager leaves its lease behind, which then expires. */
static bool is_led(const struct hf_evidence *e)
{
    for (size_t i = 0; i < e->count_leader; i++) {
        const struct hf_ev_leader *leader = &e->rows_leader[i];
        if (leader->ephemeral || (leader->holder[0] != '\0' &&
                                  leader->renewed_ms + leader->lease_ms > e->cluster.observed_ms))
            return true;
    }
    return false;
}

const char *hf_inventory_job_result(const struct hf_evidence *e, const char *job)
{
    return hf_job_result_of_evidence(e, job, is_led(e));
}

/* Why the evidence may lack pointers. NULL: it has all of them. */
static json_t *unchecked_entries(const struct hf_evidence *e)
{
    if (e->incomplete != HF_OK)
        return json_string(
            "part of the HA metadata was not checked (limits HF_EVIDENCE_ROWS_MAX "
            "and HF_EVIDENCE_BYTES_MAX)");
    for (size_t i = 0; i < e->count_failure; i++) {
        const struct hf_ev_failure *failure = &e->rows_failure[i];
        if (failure->domain == HF_EV_DOMAIN_OBJECTS || failure->domain == HF_EV_DOMAIN_ENTRIES)
            return json_sprintf("%s was not checked: %s", failure->what, failure->why);
    }
    return NULL;
}

/* The same for pointers and job results. */
static json_t *unchecked_parts(const struct hf_evidence *e)
{
    json_t *entries = unchecked_entries(e);
    const char *results = hf_evidence_unread_results(e);

    return entries != NULL || results == NULL
               ? entries
               : json_sprintf("whether the job has ended was not checked: %s", results);
}

/* Why the pointer's file was not read. NULL: it was read, or it is missing. */
static const char *why_unread(const struct hf_evidence *e, const struct hf_ev_pointer *p)
{
    if (p->file != HF_EV_NOT_LOOKED)
        return NULL;
    for (size_t i = 0; i < e->count_failure; i++) {
        if (strcmp(e->rows_failure[i].what, p->path) == 0)
            return e->rows_failure[i].why;
    }
    return "its storage cannot be read here; mount it, or use --flink-conf FILE or --config FILE";
}

/* Flink recovers from the highest ID. */
static void record(json_t *recorded, const struct hf_evidence *e, const struct hf_ev_pointer *p)
{
    size_t at = 0;

    while ((uint64_t)hf_json_int(json_array_get(recorded, at), "id") > p->checkpoint)
        at++;
    json_array_insert_new(
        recorded, at,
        json_pack("{s:s*, s:I, s:I, s:b, s:s, s:s*, s:s}", "path",
                  strchr(p->external, '/') != NULL ? p->external : NULL, "id",
                  (json_int_t)p->checkpoint, "completed_ms", (json_int_t)p->completed_ms,
                  "savepoint", p->savepoint, "handle", p->path, "unread", why_unread(e, p), "why",
                  "it is the newest checkpoint that the HA metadata references"));
}

/* On ZooKeeper, resources of several namespaces can have the cluster's name and job ID. */
static json_t *resource_of(const struct source *s, const struct hf_evidence *e, const char *job)
{
    const struct hf_ev_cluster *cluster = &e->cluster;
    json_t *found = NULL;
    size_t count = 0;
    json_t *resource;
    size_t i;

    json_array_foreach(s->resources, i, resource)
    {
        const char *namespace_ = hf_json_text(resource, "namespace");
        if (strcmp(hf_json_text(resource, "job"), job) != 0 ||
            strcmp(hf_json_text(resource, "cluster"), hf_cluster_path_name(cluster->id)) != 0 ||
            (cluster->namespace_[0] != '\0' && strcmp(namespace_, cluster->namespace_) != 0) ||
            !hf_cluster_path_may_belong_to(cluster->store, cluster->id, namespace_,
                                           hf_json_text(resource, "zookeeper_root")))
            continue;
        if (hf_cluster_path_is_in(cluster->id, namespace_))
            return resource;
        found = resource;
        count++;
    }
    return count == 1 ? found : NULL;
}

/* Only a job without a checkpoint needs its restore path. A savepoint takes an ID from the counter. */
static void read_graph(const struct source *s, const struct hf_ev_pointer *graph,
                       const struct hf_inventory_job *job, struct hf_job_start *start,
                       char out_savepoints[HF_GC_FILES_PATH_MAX])
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    const json_t *last = json_array_get(job->history.recorded, 0);
    const bool has_gap = !job->history.runs && job->issued_id > (uint64_t)hf_json_int(last, "id");
    const bool wants_start =
        hf_inventory_wants_start(s->inventory, job->history.job, job->history.recorded);

    if (graph == NULL || graph->file != HF_EV_THERE || (!wants_start && !has_gap) ||
        hf_files_by_uri_read(s->inventory->places, graph->path, &bytes, NULL) != HF_OK)
        return;
    if (wants_start)
        hf_job_start_of_graph(hf_buf_bytes(&bytes), start);
    if (has_gap)
        hf_savepoint_directory_of_graph(hf_buf_bytes(&bytes), out_savepoints);
}

static void visit_ha_job(const struct source *s, const struct hf_evidence *e, const char *id)
{
    const struct hf_ev_pointer *graph = NULL;
    const char *result = hf_inventory_job_result(e, id);
    struct hf_job_start start = {0};
    char savepoints[HF_GC_FILES_PATH_MAX] = "";
    char repair[HF_REPAIR_ARGUMENTS_SIZE];
    char cluster[HF_RESOURCE_NAME_SIZE];
    json_auto_t *recorded = json_array();
    json_auto_t *unchecked = unchecked_parts(e);
    struct hf_inventory_job job = {.history = {.job = id,
                                               .recorded = recorded,
                                               .start = start.directory,
                                               .not_checked = json_string_value(unchecked),
                                               .runs = result == NULL && is_led(e)},
                                   .cluster = cluster,
                                   .is_unfinished = result == NULL,
                                   .result = result,
                                   .is_end_unseen = s->is_end_unseen};

    for (size_t i = 0; i < e->count_pointer; i++) {
        const struct hf_ev_pointer *p = &e->rows_pointer[i];
        if (strcmp(p->job, id) != 0 || p->marked)
            continue;
        if (p->kind == HF_EV_CHECKPOINT)
            record(recorded, e, p);
        else if (p->kind != HF_EV_POINTER_APPLICATION)
            graph = p;
    }
    for (size_t i = 0; i < e->count_counter; i++) {
        if (strcmp(e->rows_counter[i].job, id) == 0)
            job.history.next_id = e->rows_counter[i].next;
    }
    job.issued_id = job.history.next_id > 0 ? job.history.next_id - 1 : 0;
    job.savepoint_directory = savepoints;
    job.history.repair_arguments = hf_repair_arguments(e, repair);
    read_graph(s, graph, &job, &start, savepoints);
    snprintf(cluster, sizeof cluster, "%s%s%s", e->cluster.namespace_,
             e->cluster.namespace_[0] != '\0' ? "/" : "", e->cluster.id);
    job.state = result != NULL ? "ending" : job.history.runs ? "running" : "no leader";
    job.name = graph != NULL ? graph->name : NULL;
    job.lacks_graph = graph == NULL;
    struct hf_error results = {0};
    if (hf_evidence_check_dirty_results(e, &results) != HF_OK)
        job.blocked = results.text;
    struct hf_job_recovery recovery = {0};
    /* Reading the JARs of all clusters would take long. */
    if (graph != NULL && result == NULL && (!s->is_one_of_many || graph->file != HF_EV_THERE)) {
        hf_job_recovery_set_graph_file(&recovery, graph->path);
        job.recovery = &recovery;
    }
    visit(s, &job, resource_of(s, e, id));
    hf_job_recovery_release(&recovery);
}

static void visit_cluster(const struct source *s, const struct hf_evidence *e)
{
    json_auto_t *seen = json_object();

    for (size_t i = 0; i < e->count_pointer; i++) {
        const struct hf_ev_pointer *p = &e->rows_pointer[i];
        if (p->kind == HF_EV_POINTER_APPLICATION || p->job[0] == '\0' ||
            json_object_get(seen, p->job) != NULL || !hf_inventory_wants(s->inventory, p->job))
            continue;
        json_object_set_new(seen, p->job, json_true());
        visit_ha_job(s, e, p->job);
    }
}

/* ------------------------------------------- resources without HA metadata in these sources */

static void visit_from_other_ha(const void *arg, struct hf_inventory_job *job, json_t *resource)
{
    visit(arg, job, resource);
}

static void visit_resource(const struct source *s, json_t *resource)
{
    struct hf_error unread = {0};

    if (s->other->find(s->other, resource, &(struct hf_resource_visit){visit_from_other_ha, s},
                       &unread))
        return;
    const char *id = hf_json_text(resource, "job");
    const char *state = hf_json_text(resource, "state");
    bool has_directory = id[0] == '\0' || json_object_get(resource, "directory") != NULL ||
                         s->inventory->has_directory;
    char cluster[HF_RESOURCE_NAME_SIZE];
    struct hf_inventory_job job = {.history = {.job = id, .runs = strcmp(state, "RUNNING") == 0},
                                   .state = hf_text_or(state, "no status"),
                                   .name = hf_json_text(resource, "job_name"),
                                   .cluster = hf_resource_cluster(resource, cluster)};

    if (unread.status != HF_OK)
        job.history.not_checked = unread.text;
    else if (!has_directory)
        job.history.not_checked =
            "the resource does not set execution.checkpointing.dir; specify "
            "the checkpoint directory with --folder";
    visit(s, &job, resource);
}

/* `name` is that of the cluster or of a FlinkSessionJob. On ZooKeeper it may include the namespace. */
static bool has_name(const json_t *resource, const char *name)
{
    if (hf_cluster_path_is_in(name, hf_json_text(resource, "namespace")))
        name = hf_cluster_path_name(name);
    return strcmp(hf_json_text(resource, "cluster"), name) == 0 ||
           strcmp(hf_json_text(resource, "name"), name) == 0;
}

/* The name of a cluster on ZooKeeper may start with a namespace, or with any other word. */
static void read_named_namespace(const struct source *s, const struct hf_orphans *orphans)
{
    const struct hf_orphans_settings *settings = &orphans->settings;
    char namespace_[HF_RESOURCE_NAME_SIZE];
    struct hf_error why = {0};

    if (settings->cluster == NULL || settings->namespace_ == NULL ||
        hf_cluster_path_is_in(settings->cluster, settings->namespace_) ||
        !hf_bytes_text(hf_cluster_path_namespace(settings->cluster), namespace_,
                       sizeof namespace_) ||
        !hf_kube_is_name(namespace_))
        return;
    if (hf_resources_read(hf_orphans_kubernetes(orphans), namespace_, s->resources, &why) != HF_OK)
        s->inventory->warn("the operator's resources in namespace %s were not checked: %s",
                           namespace_, why.text);
}

/* Returns how many resources have the name. */
static size_t select_resources(const struct source *s, const char *name, bool *out_is_ambiguous)
{
    const char *namespace_ = NULL;
    size_t count = 0;
    json_t *resource;
    size_t i;

    json_array_foreach(s->resources, i, resource)
    {
        if (name != NULL && !has_name(resource, name)) {
            json_object_set_new(resource, "visited", json_true());
            continue;
        }
        if (name != NULL && count > 0 &&
            strcmp(namespace_, hf_json_text(resource, "namespace")) != 0)
            *out_is_ambiguous = true;
        namespace_ = hf_json_text(resource, "namespace");
        count++;
    }
    return count;
}

/* A resource shows its job ID and directory even if its job has no HA metadata. */
static void add_resource_roots(const struct source *s, const struct hf_orphans *orphans)
{
    struct hf_kube_client *kube = hf_orphans_kubernetes(orphans);
    json_auto_t *everywhere = json_array();
    struct hf_error ignored;
    const json_t *resource;
    size_t i;

    /* The user may be limited to one namespace. */
    bool has_all = kube != NULL && orphans->settings.namespace_ != NULL &&
                   hf_resources_read(kube, NULL, everywhere, &ignored) == HF_OK;
    const json_t *resources = has_all ? everywhere : s->resources;
    json_array_foreach(resources, i, resource)
    {
        const char *directory = hf_json_text(resource, "directory");
        char cluster[HF_RESOURCE_NAME_SIZE];
        hf_roots_add(
            &s->inventory->roots,
            &(struct hf_root){.kind = directory[0] != '\0' ? HF_ROOT_WRITER : HF_ROOT_FILES,
                              .uri = directory,
                              .source = "kubernetes",
                              .cluster = hf_resource_cluster(resource, cluster),
                              .job = hf_json_text(resource, "job")});
    }
}

static enum hf_status visit_all(const struct source *s, const struct hf_orphans *orphans,
                                const struct hf_evidence *e, struct hf_error *err)
{
    struct hf_kube_client *kube = hf_orphans_kubernetes(orphans);
    const char *name = orphans->settings.cluster;
    bool is_missing = name != NULL && e == NULL;
    bool is_ambiguous = false;
    struct hf_error why = {0};
    json_t *resource;
    size_t i;

    if (kube != NULL &&
        hf_resources_read(kube, orphans->settings.namespace_, s->resources, &why) != HF_OK) {
        if (is_missing)
            return hf_error_set(err, why.status, "cluster '%.200s' has no HA metadata; %s", name,
                                why.text);
        s->inventory->warn("the operator's resources were not checked: %s", why.text);
    }
    if (kube != NULL)
        read_named_namespace(s, orphans);
    if (select_resources(s, name, &is_ambiguous) == 0 && is_missing) {
        why = *err;
        return hf_error_set(err, HF_NOT_FOUND,
                            "%s%s. To search its checkpoint directory, use `holdfast checkpoints "
                            "restore-advice --folder DIR`. For a cluster in the daemon, name no "
                            "other source",
                            why.text, kube != NULL ? ", and no FlinkDeployment with a job" : "");
    }
    if (is_ambiguous && is_missing)
        return hf_error_set(err, HF_CONFLICT,
                            "several namespaces have a resource '%.200s'; use NAMESPACE/CLUSTER",
                            name);
    hf_observation_add_roots(&orphans->found, &s->inventory->roots);
    add_resource_roots(s, orphans);
    if (e != NULL)
        visit_cluster(s, e);
    for (i = 0; name == NULL && i < orphans->found.count; i++)
        visit_cluster(s, orphans->found.clusters[i]);
    json_array_foreach(s->resources, i, resource)
    {
        if (!is_ambiguous && json_object_get(resource, "visited") == NULL &&
            hf_inventory_wants(s->inventory, hf_json_text(resource, "job")))
            visit_resource(s, resource);
    }
    return HF_OK;
}

bool hf_inventory_newer_pointers(const struct hf_evidence *e, const char *job, json_t *recorded,
                                 bool *out_is_led)
{
    uint64_t known = (uint64_t)hf_json_int(json_array_get(recorded, 0), "id");
    bool has_job = false;

    for (size_t i = 0; i < e->count_pointer; i++) {
        const struct hf_ev_pointer *p = &e->rows_pointer[i];
        if (strcmp(p->job, job) != 0 || p->marked)
            continue;
        has_job = true;
        if (p->kind == HF_EV_CHECKPOINT &&
            (p->checkpoint > known || json_array_size(recorded) == 0))
            record(recorded, e, p);
    }
    *out_is_led = is_led(e);
    return has_job;
}

enum hf_status hf_inventory_of_stock_flink(struct hf_inventory *inventory,
                                           const struct hf_orphans *orphans,
                                           const struct hf_evidence *named, bool is_one_of_many,
                                           struct hf_other_ha *other, struct hf_error *err)
{
    json_auto_t *resources = json_array();
    const struct source s = {inventory, resources, is_one_of_many, other, false};

    return visit_all(&s, orphans, named, err);
}

void hf_inventory_of_evidence(struct hf_inventory *inventory, const struct hf_evidence *e,
                              bool is_one_of_many, bool is_end_unseen)
{
    visit_cluster(&(struct source){inventory, NULL, is_one_of_many, NULL, is_end_unseen}, e);
}
