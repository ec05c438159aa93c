/* The nodes of a job, below orphans.zookeeper.path.root:
 *
 *   <cluster-id>/jobs/<job>/checkpoints/<19 digits>    names the file of a retained checkpoint
 *   <cluster-id>/jobgraphs/<job>, execution-plans/…    the job runs, or will with the next leader
 *   <cluster-id>/leader/rest_server/connection_info    a JobManager leads */
#include "daemon/gc/collect_zookeeper.h"

#include "base/memory.h"
#include "maintenance/sources/flink_files.h"
#include "daemon/gc/collect_facts.h"
#include "store/observed.h"
#include "znode/storage_format.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define COUNTS "/zk/c"
#define CHECKPOINTS "/checkpoints"
#define JOBS "/jobs/"

bool hf_collect_zookeeper_has_jobs(const struct hf_config *config)
{
    return config->door_listen[0] != '\0' && config->door_upstream[0] == '\0';
}

/* ---------------------------------------------------------------------------- finding */

/* Takes a path like "/flink/orders/jobs/<job>/checkpoints" apart. `name`: the cluster-id. */
static bool job_of(const char *path, size_t root, char id[HF_JOB_ID_SIZE],
                   char name[HF_NAME_MAX + 1])
{
    size_t size = strlen(path);
    size_t end = strlen(JOBS) + HF_JOB_ID_SIZE - 1 + strlen(CHECKPOINTS);

    if (size <= root + 1 + end || strcmp(path + size - strlen(CHECKPOINTS), CHECKPOINTS) != 0 ||
        strncmp(path + size - end, JOBS, strlen(JOBS)) != 0 || size - end - root - 1 > HF_NAME_MAX)
        return false;
    snprintf(id, HF_JOB_ID_SIZE, "%s", path + size - end + strlen(JOBS));
    snprintf(name, HF_NAME_MAX + 1, "%.*s", (int)(size - end - root - 1), path + root + 1);
    return hf_job_id_is_valid(id);
}

static bool node_get(struct hf_keyspace ks, const char *path, struct hf_znode_node *out)
{
    return hf_znode_node_get(ks, HF_BYTES_OF_STRING(path), out);
}

/* Every node that has had children has an entry with their number, and there are far fewer of those
 * than nodes. */
bool hf_collect_zookeeper_job_next(struct hf_keyspace ks, const struct hf_config *config,
                                   char cursor[HF_KEY_SIZE_MAX + 2], uint64_t *steps, uint64_t most,
                                   struct hf_collect_zookeeper_job *out)
{
    char prefix[HF_CONFIG_TEXT_MAX + 16];
    char key[HF_KEY_SIZE_MAX + 1];
    char path[HF_KEY_SIZE_MAX + 64];
    char name[HF_NAME_MAX + 1];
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
        if (!job_of(at, (size_t)root, out->id, name) ||
            hf_znode_counts_get(ks, HF_BYTES_OF_STRING(at)).children == 0 ||
            !hf_observed_ref_find(&ref, ks, "default", name))
            continue;
        memcpy(out->cluster, ref.path, sizeof out->cluster);
        snprintf(path, sizeof path, "%.*s/%s/leader/rest_server/connection_info", root,
                 config->orphans_zookeeper_root, name);
        out->led_since = node_get(ks, path, &node) ? node.created : 0;
        return true;
    }
    return false;
}

/* ---------------------------------------------------------------------------- on the loop */

/* The cluster's node, of a path like "/clusters/default/orders". False: it is none. */
static bool base_of(const struct hf_collect_task *task, const char *cluster,
                    char out[HF_KEY_SIZE_MAX])
{
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];

    if (!hf_cluster_ref_names(cluster, ns, name, sizeof ns))
        return false;
    const char *root = task->config->orphans_zookeeper_root;
    int n = snprintf(out, HF_KEY_SIZE_MAX, "%.*s/%s", (int)hf_path_size(root, 0), root, name);
    return n > 0 && n < HF_KEY_SIZE_MAX - 128;
}

static bool has_plan(const struct hf_collect_task *task, struct hf_keyspace ks)
{
    static const char *const folders[] = {"jobgraphs", "execution-plans"};
    char base[HF_KEY_SIZE_MAX];
    char path[HF_KEY_SIZE_MAX + 64];
    struct hf_znode_node node;
    bool has = false;

    for (size_t i = 0; base_of(task, task->cluster, base) && i < HF_COUNT_OF(folders); i++) {
        snprintf(path, sizeof path, "%s/%s/%s", base, folders[i], task->id);
        has = has || node_get(ks, path, &node);
    }
    return has;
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
