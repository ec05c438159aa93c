/* The nodes of a job, below orphans.zookeeper.path.root:
 *
 *   <cluster-id>/jobs/<job>/checkpoints/<19 digits>    names the file of a retained checkpoint
 *   <cluster-id>/jobgraphs/<job>, execution-plans/…    the job runs, or will with the next leader
 *   <cluster-id>/leader/rest_server/connection_info    a JobManager leads */
#include "daemon/gc/collect_zookeeper.h"

#include "base/memory.h"
#include "maintenance/sources/flink_files.h"
#include "daemon/gc/collect_facts.h"
#include "gc/formats/handle.h"
#include "store/observed.h"
#include "znode/storage_format.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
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

/* A checkpoint's node names the file in which Flink has written down where the checkpoint is. A
 * node of another form keeps everything. */
static bool handle_take(struct hf_collect_task *task, const char *cluster, uint64_t id,
                        struct hf_bytes data)
{
    hf_auto_free struct hf_handle *handle = hf_calloc(1, sizeof *handle);
    struct hf_error why = {0};
    bool added = true;

    if (handle == NULL)
        return false;
    enum hf_status status = hf_handle_read(data, handle, &why);
    if (status == HF_OK && handle->kind == HF_HANDLE_FILE) {
        struct hf_collect_place *place =
            hf_collect_add(&task->handles, cluster, HF_BYTES_OF_STRING(handle->path), id, 0);
        added = place != NULL;
        if (added)
            place->size = handle->size;
    } else {
        task->status = hf_error_set(&task->err, HF_CORRUPT,
                                    "what ZooKeeper's tree has of checkpoint %" PRIu64
                                    " is not understood, so everything stays: %.200s",
                                    id, status == HF_OK ? "it is in no file" : why.text);
    }
    return added;
}

bool hf_collect_zookeeper_task_other(struct hf_collect_task *task, struct hf_keyspace ks,
                                     const char *cluster)
{
    char path[HF_KEY_SIZE_MAX];
    struct hf_keyspace_iter iter;
    struct hf_znode_node node;
    struct hf_entry entry;

    if (!base_of(task, cluster[0] != '\0' ? cluster : task->cluster, path))
        return true;
    size_t size = strlen(path);
    size += (size_t)snprintf(path + size, sizeof path - size, JOBS "%s" CHECKPOINTS, task->id);
    struct hf_znode_key key = hf_znode_key_children(HF_BYTES_OF_STRING(path));
    struct hf_bytes prefix = HF_BYTES_OF_STRING(key.text);
    hf_keyspace_seek(&iter, ks, prefix);
    while (hf_keyspace_next(&iter, &entry) && hf_bytes_start_with(entry.key, prefix)) {
        snprintf(path + size, sizeof path - size, "/%.*s", (int)(entry.key.size - prefix.size),
                 (const char *)entry.key.data + prefix.size);
        if (node_get(ks, path, &node) &&
            !handle_take(task, cluster, strtoull(path + size + 1, NULL, 10), node.data))
            return false;
    }
    return true;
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
    return hf_collect_zookeeper_task_other(task, ks, "") && hf_collect_others_take(task, ks);
}

/* ---------------------------------------------------------------------------- on the worker */

/* Adds one checkpoint to what is retained, here or by another cluster. */
static enum hf_status handle_find(struct hf_collect_task *task,
                                  struct hf_flink_files_reader *reader,
                                  const struct hf_collect_place *handle)
{
    struct hf_ev_pointer row = {
        .kind = HF_EV_CHECKPOINT, .path = handle->uri, .file_size = handle->size};
    struct hf_bytes root = {0};
    enum hf_status status = reader->files.look(reader->files.arg, &row, true, &task->err);

    if (status == HF_NO_MEMORY)
        return status;
    if (status != HF_OK || row.external == NULL || row.external[0] == '\0')
        return hf_error_set(&task->err, HF_UNAVAILABLE,
                            "checkpoint %" PRIu64
                            " is retained, and %.300s %s: what it names is "
                            "not known, so everything stays",
                            handle->id, handle->uri,
                            row.file == HF_EV_MISSING ? "is gone" : "could not be read");
    struct hf_checkpoint_info info = {.id = handle->id,
                                      .started_ms = row.triggered_ms,
                                      .pointer = HF_BYTES_OF_STRING(row.external)};
    bool is_inside = hf_collect_root(info.pointer, task->id, &root);
    bool added = true;
    if (handle->cluster[0] != '\0')
        added = !is_inside || hf_collect_add(&task->others, handle->cluster, root, info.id,
                                             info.started_ms) != NULL;
    else
        added = hf_collect_task_list(task, &info);
    if (added && handle->cluster[0] == '\0' && is_inside)
        added = hf_collect_task_root(task, root); /* the newest one is the last */
    return added ? HF_OK : hf_error_set(&task->err, HF_NO_MEMORY, "no memory");
}

static int by_id(const void *a, const void *b)
{
    const struct hf_collect_place *one = a;
    const struct hf_collect_place *other = b;

    return (one->id > other->id) - (one->id < other->id);
}

/* A cluster that has moved may have the same checkpoints here and on Holdfast. What is retained
 * here has to be there, whatever is known of the other. */
static void listed_sort(struct hf_collect_places *listed)
{
    size_t kept = 0;

    if (listed->count > 0)
        qsort(listed->at, listed->count, sizeof *listed->at, by_id);
    for (size_t i = 0; i < listed->count; i++) {
        struct hf_collect_place *one = &listed->at[i];
        struct hf_collect_place *last = kept > 0 ? &listed->at[kept - 1] : NULL;
        if (last != NULL && last->id == one->id && strcmp(last->uri, one->uri) == 0) {
            last->quarantined = last->quarantined && one->quarantined;
            hf_free(one->uri);
            hf_free(one->cluster);
        } else {
            listed->at[kept++] = *one;
        }
    }
    listed->count = kept;
}

void hf_collect_zookeeper_task_find(struct hf_collect_task *task)
{
    struct hf_files_by_uri places = {.config = task->config};
    struct hf_flink_files_reader reader;

    hf_flink_files_init(&reader, &places, NULL);
    for (size_t i = 0; task->status == HF_OK && i < task->handles.count; i++)
        task->status = handle_find(task, &reader, &task->handles.at[i]);
    if (task->status == HF_OK && task->root == NULL)
        task->status = hf_error_set(&task->err, HF_NOT_FOUND,
                                    "no retained checkpoint tells where the job's files are");
    listed_sort(&task->listed);
    hf_flink_files_release(&reader);
    hf_files_by_uri_release(&places);
}
