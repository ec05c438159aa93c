#include "maintenance/inventory/restore_paths.h"

#include "backends/common/json_buf.h"
#include "gc/paths.h"
#include "maintenance/orphans/archive.h"
#include "maintenance/roots/hidden_clusters.h"
#include "maintenance/roots/locations.h"
#include "maintenance/sources/job_graph.h"
#include "maintenance/storage/concurrent.h"

#include <stdio.h>

/* A job graph can be large. */
enum { READS_MAX = 8 };

struct reading {
    struct hf_inventory *inventory;
    const char *job;
};

/* The daemon's record of a restored run is better evidence than its job graph. */
static bool is_other_graph(const struct reading *r, const struct hf_root *root)
{
    return root->kind == HF_ROOT_HANDLE && !hf_root_has_checkpoint(root) && root->uri[0] != '\0' &&
           root->job[0] != '\0' && strcmp(root->job, r->job) != 0 &&
           !hf_cluster_is_alias(root->cluster) &&
           hf_json_text(hf_run_record_of(&r->inventory->runs, root->cluster, root->job, NULL),
                        "previous_job_id")[0] == '\0';
}

/* A job graph that cannot be read is reported with its own job. */
static enum hf_status read_graph(void *arg, size_t index, struct hf_error *err)
{
    const struct reading *r = arg;
    struct hf_inventory *inventory = r->inventory;
    const struct hf_root *root = &inventory->roots.at[index];
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    struct hf_job_start start = {0};

    (void)err;
    if (!is_other_graph(r, root) || json_object_get(inventory->restore_paths, root->uri) != NULL)
        return HF_OK;
    if (hf_files_by_uri_read(inventory->places, root->uri, &bytes, NULL) == HF_OK)
        hf_job_start_of_graph(hf_buf_bytes(&bytes), &start);
    hf_storage_index_set(
        &inventory->restore_paths, root->uri,
        json_pack("{s:s, s:s}", "job_id", root->job, "restored_from", start.directory));
    return HF_OK;
}

/* In the daemon, a job graph is read with the `folder` rules of its cluster, which is one of the
 * ZooKeeper tree. The graph of a hidden cluster counts as read, and has no restore path. */
static void enter_clusters(const struct reading *r)
{
    struct hf_inventory *inventory = r->inventory;
    char cluster[HF_RUN_CLUSTER_SIZE];

    for (size_t i = 0; inventory->gate != NULL && i < inventory->roots.count; i++) {
        const struct hf_root *root = &inventory->roots.at[i];
        snprintf(cluster, sizeof cluster, "default/%s", root->cluster);
        if (is_other_graph(r, root) && !hf_inventory_enters(inventory, cluster, NULL))
            hf_storage_index_set(&inventory->restore_paths, root->uri, json_object());
    }
}

/* Two jobs that were started from the same path do not continue each other. */
static bool is_own(const char *path, const char *job, const struct hf_advice *advice)
{
    char name[32];

    snprintf(name, sizeof name, "/savepoint-%.6s-", job);
    return hf_is_within_directory(path, advice->directory) ||
           (hf_savepoint_prefix_is_unique(job) && strstr(path, name) != NULL);
}

/* A job that has claimed a checkpoint deletes it later, so that an older one is chosen. */
static bool continues(const char *start, const struct hf_advice *advice)
{
    const json_t *chosen = advice->selection.chosen;
    uint64_t id;

    return hf_is_same_directory(start, hf_json_text(chosen, "path")) ||
           (hf_is_within_directory(start, advice->directory) &&
            hf_gc_chk_parse(HF_BYTES_OF_STRING(hf_location_name(start)), &id) &&
            id > (uint64_t)hf_json_int(chosen, "id"));
}

const json_t *hf_restore_paths_successor(struct hf_inventory *inventory, const char *job,
                                         const struct hf_advice *advice)
{
    struct reading r = {inventory, job};
    struct hf_error ignored;

    if (!is_own(hf_json_text(advice->selection.chosen, "path"), job, advice))
        return NULL;
    enter_clusters(&r);
    if (hf_concurrent_each_limited(inventory->roots.count, READS_MAX, read_graph, &r, &ignored) !=
        HF_OK)
        return NULL;
    for (size_t i = 0; i < inventory->roots.count; i++) {
        const struct hf_root *root = &inventory->roots.at[i];
        const json_t *entry = json_object_get(inventory->restore_paths, root->uri);
        const char *start = hf_json_text(entry, "restored_from");
        if (start[0] != '\0' && is_other_graph(&r, root) && continues(start, advice))
            return entry;
    }
    return NULL;
}
