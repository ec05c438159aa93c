/* Flink stores handles in these znodes. Their parents' names are configurable, so a handle is
 * recognized by its content, and the path only tells which job it belongs to. */
#include "daemon/gc/zookeeper_roots.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "gc/formats/ha_files.h"
#include "gc/formats/handle.h"
#include "loop/background.h"
#include "store/catalog.h"
#include "znode/flink_paths.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* What the path of a znode tells about its handle. */
struct place {
    char cluster[HF_ZNODE_PATH_MAX + 1]; /* an absolute path */
    char job[HF_JOB_ID_SIZE];
    uint64_t checkpoint;
    bool is_checkpoint;
    bool is_application;
};

/* Cuts the last segment off the path and returns it; "" if there is none. */
static const char *segment_cut(char *path)
{
    char *slash = strrchr(path, '/');

    if (slash == NULL)
        return "";
    *slash = '\0';
    return slash + 1;
}

static void place_parse(const char *path, struct place *out)
{
    const struct hf_bytes whole = HF_BYTES_OF_STRING(path);
    struct hf_flink_path parts;

    *out = (struct place){.checkpoint = 0};
    snprintf(out->cluster, sizeof out->cluster, "%s", path);
    const char *name = segment_cut(out->cluster);
    const char *parent = segment_cut(out->cluster);

    if (hf_job_id_is_valid(name)) {
        memcpy(out->job, name, sizeof out->job);
        out->is_application = hf_flink_path_is(whole, HF_FLINK_APPLICATION, &parts);
        return;
    }
    if (name[strspn(name, "0123456789")] != '\0')
        return;
    const char *above = segment_cut(out->cluster);
    const char *job = hf_job_id_is_valid(parent) ? parent : above;
    if (!hf_job_id_is_valid(job))
        return;
    memcpy(out->job, job, sizeof out->job);
    out->checkpoint = strtoull(name, NULL, 10);
    out->is_checkpoint = hf_flink_path_is(hf_znode_parent(whole), HF_FLINK_CHECKPOINTS, &parts);
    if (job == above)
        segment_cut(out->cluster);
}

/* See struct hf_root: the latest revision at which a JobManager became leader or the job was
 * submitted. 0: the cluster has no leader. */
static uint64_t run_of(struct hf_keyspace ks, const struct place *place)
{
    const struct hf_flink_path job = {.cluster = HF_BYTES_OF_STRING(place->cluster),
                                      .id = HF_BYTES_OF_STRING(place->job)};
    struct hf_znode_node leader;
    struct hf_znode_node graph;

    if (!hf_flink_node_get(ks, &job, HF_FLINK_REST_ADDRESS, &leader))
        return 0;
    return hf_flink_node_get(ks, &job, HF_FLINK_JOB_GRAPH, &graph) &&
                   graph.modified > leader.modified
               ? graph.modified
               : leader.modified;
}

/* Flink writes the file of a handle to "<storageDir>/<cluster-id>". */
static void jars_add(struct hf_roots *roots, struct hf_root root, const struct place *place)
{
    char directory[HF_HANDLE_PATH_MAX];
    char uri[HF_GC_FILES_PATH_MAX];
    const char *slash = strrchr(root.uri, '/');

    if (slash == NULL)
        return;
    snprintf(directory, sizeof directory, "%.*s", (int)(slash - root.uri), root.uri);
    hf_ha_jar_directory(directory, "", place->is_application ? "application" : "job", place->job,
                        uri, sizeof uri);
    root.kind = HF_ROOT_FILES;
    root.uri = uri;
    hf_roots_add(roots, &root);
}

static const char *cluster_name(const char *path, const char *zookeeper_root)
{
    size_t size = hf_path_size(zookeeper_root, 0);

    return strncmp(path, zookeeper_root, size) == 0 && path[size] == '/' ? path + size + 1 : path;
}

static void node_add(struct hf_keyspace ks, const char *path, const struct hf_znode_node *node,
                     const char *zookeeper_root, struct hf_roots *roots)
{
    struct hf_handle handle;
    struct hf_error why = {0};
    struct place place;

    place_parse(path, &place);
    enum hf_status status = hf_handle_read(node->data, &handle, &why);
    if (status != HF_OK || handle.kind != HF_HANDLE_FILE) {
        if (status == HF_NO_MEMORY)
            hf_roots_fail(roots, status, "no memory for the handles in the ZooKeeper tree");
        else if (place.is_checkpoint)
            hf_roots_fail(roots, HF_CORRUPT,
                          "the znode %.300s is not understood, so the files of checkpoint %llu are "
                          "unknown (%.100s); delete the znode if its job has ended",
                          path, (unsigned long long)place.checkpoint,
                          status == HF_OK ? "its state is not in a file" : why.text);
        return;
    }
    uint64_t run = run_of(ks, &place);
    const struct hf_root root = {.kind = HF_ROOT_HANDLE,
                                 .uri = handle.path,
                                 .source = "zookeeper",
                                 .cluster = cluster_name(place.cluster, zookeeper_root),
                                 .job = place.job,
                                 .checkpoint = place.checkpoint,
                                 .is_checkpoint_zero = place.is_checkpoint && place.checkpoint == 0,
                                 .run = run != 0 ? run : node->modified};
    hf_roots_add(roots, &root);
    if (place.job[0] != '\0' && !hf_root_has_checkpoint(&root))
        jars_add(roots, root, &place);
}

void hf_zookeeper_tree_roots(struct hf_keyspace ks, const char *zookeeper_root,
                             struct hf_roots *roots)
{
    char text[HF_ZNODE_PATH_MAX + 1];
    char path[HF_ZNODE_PATH_MAX + 1];
    struct hf_znode_node node;
    struct hf_walk walk;

    hf_walk_init(&walk, ks, "/zk/n", "");
    while (hf_walk_step(&walk) && !HF_MUTANT(roots_skip_zookeeper_tree)) {
        struct hf_bytes bytes = hf_znode_key_path(walk.entry.key, text);
        hf_background_yield();
        if (bytes.size == 0)
            continue;
        snprintf(path, sizeof path, "%.*s", (int)bytes.size, (const char *)bytes.data);
        if (!hf_znode_node_get(ks, bytes, &node))
            hf_roots_fail(roots, HF_CORRUPT,
                          "the znode %.300s is corrupt, so the files that it needs are unknown; "
                          "restore a backup",
                          path);
        else if (node.data.size > 0 && node.owner == 0)
            node_add(ks, path, &node, zookeeper_root, roots);
    }
}
