#include "maintenance/inventory/daemon_search.h"

#include "backends/common/json_buf.h"
#include "maintenance/inventory/daemon_jobs.h"
#include "maintenance/inventory/daemon_roots.h"

#include <stdio.h>

enum hf_status hf_daemon_records_load(struct hf_inventory *inventory,
                                      const struct hf_daemon_api *api, const char *namespace_,
                                      char out_mirror[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    json_auto_t *mirror = NULL;

    enum hf_status status = hf_run_records_load(&inventory->runs, api, namespace_, err);
    if (status == HF_OK)
        status = api->get(api->arg, "/v1/mirror/jobs?limit=1", &mirror, err);
    snprintf(out_mirror, HF_GC_FILES_PATH_MAX, "%s", hf_json_text(mirror, "target"));
    if (out_mirror[0] != '\0')
        hf_storage_index_add_mirror(&inventory->index, out_mirror);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

/* An older daemon reports no names. A current one reports "name_unread" for a graph that it has not read. */
static void fill_name(void *api, const char *cluster_path, json_t *job)
{
    char path[HF_DAEMON_PATH_MAX + 64];

    if (!json_is_object(json_object_get(job, "graph")) ||
        (json_object_get(job, "name") != NULL &&
         !json_is_true(json_object_get(job, "name_unread"))))
        return;
    snprintf(path, sizeof path, "%s/graphs/%.32s", cluster_path, hf_json_text(job, "id"));
    json_object_set_new(job, "name", hf_daemon_graph_name(api, path));
}

/* The plugin's HA metadata is newer than the last poll of a JobManager. */
static enum hf_status visit_cluster(struct hf_inventory *inventory, struct hf_daemon_api api,
                                    const json_t *cluster, struct hf_error *err)
{
    const char *ha = hf_json_text(cluster, "ha");
    char path[HF_DAEMON_PATH_MAX];
    const struct hf_daemon_cluster_request request = {.api = api,
                                                      .path = path,
                                                      .skips_observed = strcmp(ha, "holdfast") == 0,
                                                      .fill_name = fill_name,
                                                      .arg = &api};

    if (!hf_daemon_cluster_path(cluster, path))
        return hf_error_set(err, HF_INVALID, "the name of a cluster is too long");
    inventory->jobs = json_object_get(cluster, "jobs");
    enum hf_status status = hf_inventory_of_daemon(inventory, &request, err);
    if (status == HF_NOT_FOUND && strcmp(ha, "zookeeper") == 0)
        status = hf_inventory_of_daemon_tree(inventory, &api, hf_json_text(cluster, "cluster"),
                                             false, err);
    inventory->jobs = NULL;
    return status == HF_NOT_FOUND ? HF_OK : status;
}

/* A job in any cluster of the ZooKeeper tree may continue the one that is sought (restore_paths.h). */
static void add_tree_graphs(struct hf_inventory *inventory, const struct hf_daemon_api *api,
                            const json_t *jobs)
{
    struct hf_roots roots = {0};
    struct hf_error why = {0};
    bool has_tree = false;

    for (size_t i = 0; i < json_array_size(jobs); i++)
        has_tree |= strcmp(hf_json_text(json_array_get(jobs, i), "ha"), "zookeeper") == 0;
    if (has_tree && hf_daemon_roots_read(api, &roots, &why) != HF_OK)
        inventory->warn("whether another job was restored from this job was not checked: %s",
                        why.text);
    for (size_t i = 0; i < roots.count; i++) {
        const struct hf_root *root = &roots.at[i];
        if (root->kind == HF_ROOT_HANDLE && !hf_root_has_checkpoint(root) &&
            strcmp(root->source, "zookeeper") == 0)
            hf_roots_add(&inventory->roots, root);
    }
    hf_roots_release(&roots);
}

enum hf_status hf_daemon_search(struct hf_job_search *search, const struct hf_daemon_api *api,
                                const char *namespace_, struct hf_error *err)
{
    struct hf_daemon_api own = *api;
    char path[HF_DAEMON_PATH_MAX];
    json_auto_t *jobs = NULL;
    const char *name;
    json_t *each;
    size_t i;

    search->namespace_ = namespace_;
    enum hf_status status = hf_daemon_get_list(api, "jobs", namespace_, &jobs, err);
    json_array_foreach(jobs, i, each)
    {
        if (hf_daemon_cluster_path(each, path))
            fill_name(&own, path, each);
    }
    add_tree_graphs(search->inventory, api, jobs);
    json_auto_t *clusters = hf_job_search_select(search, jobs);
    json_object_foreach(clusters, name, each)
    {
        if (status == HF_OK && hf_inventory_enters(search->inventory, name, NULL))
            status = visit_cluster(search->inventory, own, each, err);
    }
    if (status == HF_OK)
        hf_job_search_records(search, api);
    return status;
}

/* The latest entry that may have the job, or NULL. */
static const json_t *deletion_of(const json_t *trash, const char *cluster, const char *job)
{
    char name[HF_RUN_CLUSTER_SIZE];
    const json_t *of_job = NULL;
    const json_t *of_cluster = NULL;

    for (size_t i = 0; i < json_array_size(trash); i++) {
        const json_t *entry = json_array_get(trash, i);
        const bool is_cluster = strcmp(hf_json_text(entry, "kind"), "cluster") == 0;
        const json_t **last = is_cluster ? &of_cluster : &of_job;
        if ((is_cluster || strcmp(hf_json_text(entry, "job"), job) == 0) &&
            strcmp(hf_run_record_cluster(entry, name), cluster) == 0 &&
            hf_json_int(entry, "deleted_ms") > hf_json_int(*last, "deleted_ms"))
            *last = entry;
    }
    return of_job != NULL ? of_job : of_cluster;
}

/* The record of a deleted job has no end. Only the roots show the jobs of a deleted cluster. */
void hf_daemon_note_deletion(const struct hf_daemon_api *api, const char *options, json_t *answer)
{
    const char *cluster = hf_json_text(answer, "cluster");
    const char *job = hf_json_text(answer, "id");
    json_auto_t *trash = NULL;
    struct hf_roots roots = {0};
    struct hf_error ignored;

    if (strcmp(hf_json_text(answer, "state"), "state unknown") != 0 ||
        hf_daemon_get_list(api, "trash", NULL, &trash, &ignored) != HF_OK)
        return;
    const json_t *entry = deletion_of(trash, cluster, job);
    const bool is_deleted =
        entry != NULL && (hf_json_text(entry, "job")[0] != '\0' ||
                          (hf_daemon_roots_read(api, &roots, &ignored) == HF_OK &&
                           hf_roots_job_is_deleted(&roots, cluster, job)));
    hf_roots_release(&roots);
    if (!is_deleted)
        return;
    json_object_set_new(answer, "state", json_string("deleted"));
    for (size_t i = 0; i < json_array_size(json_object_get(answer, "runs")); i++) {
        json_t *run = json_array_get(json_object_get(answer, "runs"), i);
        if (strcmp(hf_json_text(run, "id"), job) == 0 &&
            strcmp(hf_json_text(run, "cluster"), cluster) == 0)
            json_object_set_new(run, "state", json_string("deleted"));
    }
    json_array_append_new(
        json_object_get(answer, "notes"),
        json_sprintf("the job was deleted, and its HA metadata is in the daemon's trash. To "
                     "restore the HA metadata, run `holdfast undo %s%s`",
                     hf_json_text(entry, "id"), options));
}
