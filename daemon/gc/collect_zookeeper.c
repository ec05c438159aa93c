#include "daemon/gc/collect_zookeeper.h"

#include "base/memory.h"
#include "maintenance/sources/flink_files.h"
#include "daemon/gc/collect_facts.h"
#include "store/observed.h"
#include "znode/flink_paths.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define COUNTS "/zk/c"

bool hf_collect_zookeeper_has_jobs(const struct hf_config *config)
{
    return config->door_listen[0] != '\0' && config->door_upstream[0] == '\0';
}

/* ---------------------------------------------------------------------------- finding */

/* Recognizes the parent of a job's checkpoints. `root` is the length of the root's path. */
static bool job_of(const char *path, size_t root, struct hf_flink_path *out,
                   char id[HF_JOB_ID_SIZE], char cluster_id[HF_NAME_MAX + 1])
{
    return hf_flink_path_is(HF_BYTES_OF_STRING(path), HF_FLINK_CHECKPOINTS, out) &&
           out->cluster.size > root + 1 && hf_bytes_text(out->id, id, HF_JOB_ID_SIZE) &&
           hf_bytes_text(
               (struct hf_bytes){out->cluster.data + root + 1, out->cluster.size - root - 1},
               cluster_id, HF_NAME_MAX + 1);
}

/* Every node that has had children has an entry with their number, and there are far fewer of those
 * than nodes. */
bool hf_collect_zookeeper_job_next(struct hf_keyspace ks, const struct hf_config *config,
                                   char cursor[HF_KEY_SIZE_MAX + 2], uint64_t *steps, uint64_t most,
                                   struct hf_collect_zookeeper_job *out)
{
    char prefix[HF_CONFIG_TEXT_MAX + 16];
    char key[HF_KEY_SIZE_MAX + 1];
    char name[HF_NAME_MAX + 1];
    struct hf_flink_path job;
    struct hf_keyspace_iter iter;
    struct hf_cluster_ref ref;
    struct hf_entry entry;
    struct hf_znode_node node;
    int root = (int)hf_path_size(config->orphans_zookeeper_root, 0);

    snprintf(prefix, sizeof prefix, COUNTS "%.*s/", root, config->orphans_zookeeper_root);
    hf_keyspace_seek(&iter, ks, HF_BYTES_OF_STRING(cursor[0] != '\0' ? cursor : prefix));
    while ((*steps)++ < most) {
        if (!hf_keyspace_next(&iter, &entry) ||
            !hf_bytes_start_with(entry.key, HF_BYTES_OF_STRING(prefix))) {
            cursor[0] = '\0';
            return false;
        }
        snprintf(key, sizeof key, "%.*s", (int)entry.key.size, (const char *)entry.key.data);
        snprintf(cursor, HF_KEY_SIZE_MAX + 2, "%s\x01", key);
        const char *at = key + strlen(COUNTS);
        if (!job_of(at, (size_t)root, &job, out->id, name) ||
            hf_znode_counts_get(ks, HF_BYTES_OF_STRING(at)).children == 0 ||
            !hf_observed_ref_find(&ref, ks, "default", name))
            continue;
        memcpy(out->cluster, ref.path, sizeof out->cluster);
        out->led_since =
            hf_flink_node_get(ks, &job, HF_FLINK_REST_ADDRESS, &node) ? node.created : 0;
        return true;
    }
    return false;
}

/* ---------------------------------------------------------------------------- on the loop */

static bool has_plan(const struct hf_collect_task *task, struct hf_keyspace ks)
{
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];
    char text[HF_ZNODE_PATH_MAX + 1];
    struct hf_flink_path job;
    struct hf_znode_node node;

    return hf_cluster_ref_names(task->cluster, ns, name, sizeof ns) &&
           hf_flink_path_init(&job, task->config->orphans_zookeeper_root, name, task->id, text) &&
           hf_flink_node_get(ks, &job, HF_FLINK_JOB_GRAPH, &node);
}

/* When the tasks were last restarted is not known to the tree: folders of merged files that a
 * retained checkpoint uses stay. */
bool hf_collect_zookeeper_task_fill(struct hf_collect_task *task, struct hf_keyspace ks)
{
    hf_collect_settings(task, has_plan(task, ks) ? HF_GC_RUNNING : HF_GC_UNKNOWN);
    return hf_collect_borrowers(task, ks, task->id);
}

/* ---------------------------------------------------------------------------- in the task process */

/* Writes the job directory of a handle's checkpoint; "" if the checkpoint is in none. */
static enum hf_status directory_read(struct hf_collect_task *task, const struct hf_root *handle,
                                     char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    struct hf_ev_pointer row = {.kind = HF_EV_CHECKPOINT, .path = handle->uri};
    struct hf_flink_files_reader reader;
    struct hf_bytes directory;

    out[0] = '\0';
    hf_flink_files_init(&reader, &task->shared->storages, NULL);
    enum hf_status status = reader.files.look(reader.files.arg, &row, true, err);
    if (hf_confinement_check(handle->uri, err) != HF_OK)
        return HF_INVALID;
    if (status != HF_OK || row.external == NULL || row.external[0] == '\0')
        status = hf_error_set(err, HF_UNAVAILABLE,
                              "checkpoint %" PRIu64
                              " is retained, but %.300s %s: the files that it references are "
                              "unknown, so all files are kept",
                              handle->checkpoint, handle->uri,
                              row.file == HF_EV_MISSING ? "is missing" : "could not be read");
    else if (hf_collect_root(HF_BYTES_OF_STRING(row.external), task->id, &directory))
        snprintf(out, HF_GC_FILES_PATH_MAX, "%.*s", (int)directory.size,
                 (const char *)directory.data);
    return status;
}

/* A cluster that has moved from the plugin to the tree still has its old entries. Its checkpoints
 * stay needed, but Flink may have deleted them, and that job no longer writes. */
static void predecessor_retire(const struct hf_collect_task *task, struct hf_roots *roots)
{
    const struct hf_cluster_label label = hf_cluster_label(task->cluster);

    for (size_t i = 0; i < roots->count; i++) {
        struct hf_root *root = &roots->at[i];
        if (root->state == HF_ROOT_ACTIVE && strcmp(root->job, task->id) == 0 &&
            strcmp(root->source, "holdfast") == 0 && strcmp(root->cluster, label.text) == 0)
            root->state = HF_ROOT_QUARANTINED;
    }
}

/* The handles of one job are adjacent and in ascending order. A handle of another cluster that
 * cannot be read is left to the references, which report it as unknown. */
void hf_collect_zookeeper_roots_complete(struct hf_collect_task *task, struct hf_roots *roots)
{
    const struct hf_cluster_label own = hf_collect_task_cluster(task);
    char directory[HF_GC_FILES_PATH_MAX];
    const char *found = NULL; /* the cluster that was added last */
    struct hf_error ignored;

    if (task->is_on_door)
        predecessor_retire(task, roots);
    for (size_t i = roots->count; i-- > 0 && task->status == HF_OK;) {
        struct hf_root root = roots->at[i];
        if (root.kind != HF_ROOT_HANDLE || !hf_root_has_checkpoint(&root) ||
            strcmp(root.job, task->id) != 0 || strcmp(root.source, "zookeeper") != 0 ||
            (found != NULL && strcmp(root.cluster, found) == 0))
            continue;
        bool is_own = task->is_on_door && strcmp(root.cluster, own.text) == 0;
        hf_confinement_set(is_own ? &task->confinement : NULL);
        enum hf_status status =
            directory_read(task, &root, directory, is_own ? &task->err : &ignored);
        hf_confinement_set(NULL);
        if (is_own)
            task->status = status;
        if (directory[0] == '\0')
            continue;
        found = root.cluster;
        root.kind = HF_ROOT_WRITER;
        root.uri = directory;
        root.checkpoint = 0;
        root.is_checkpoint_zero = false;
        hf_roots_add(roots, &root);
        if (is_own && !hf_collect_task_root(task, HF_BYTES_OF_STRING(directory)))
            task->status = hf_error_set(&task->err, HF_NO_MEMORY, "no memory");
    }
    if (task->status == HF_OK && task->root == NULL)
        task->status = hf_error_set(&task->err, HF_NOT_FOUND,
                                    "no retained checkpoint shows the job's checkpoint directory");
}
