/* The znodes of a cluster:
 *
 *                 Flink 1.13 and later                   Flink 1.12
 *   leader        leader/rest_server/connection_info     leader/rest_server_lock
 *   job graph     jobgraphs/<job>, execution-plans/<job> jobgraphs/<job>
 *   checkpoint    jobs/<job>/checkpoints/<id>            checkpoints/<job>/<id> */
#include "rpc/jobs/zookeeper_jobs.h"

#include "base/text.h"
#include "gc/formats/handle.h"
#include "znode/storage_format.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const graph_parents[HF_ZOOKEEPER_GRAPH_PARENTS] = {"jobgraphs",
                                                                      "execution-plans"};

struct path {
    char text[HF_ZNODE_PATH_MAX + 1];
    size_t size;
};

static struct hf_bytes path_bytes(const struct path *path)
{
    return (struct hf_bytes){(const uint8_t *)path->text, path->size};
}

/* False: no znode can have this path. */
static bool path_init(struct path *out, const struct hf_config *config, const char *cluster,
                      const char *rest)
{
    const char *root = config->orphans_zookeeper_root;

    out->size = (size_t)snprintf(out->text, sizeof out->text, "%.*s/%s/%s",
                                 (int)hf_path_size(root, 0), root, cluster, rest);
    return out->size < sizeof out->text && hf_znode_path_is_valid(path_bytes(out));
}

bool hf_zookeeper_graphs_prefix(const struct hf_config *config, const char *cluster, size_t parent,
                                char out[HF_KEY_SIZE_MAX + 1])
{
    struct path path;

    if (!path_init(&path, config, cluster, graph_parents[parent]))
        return false;
    struct hf_znode_key key = hf_znode_key_children(path_bytes(&path));
    memcpy(out, key.text, sizeof key.text);
    return true;
}

bool hf_zookeeper_leader(struct hf_keyspace ks, const struct hf_config *config, const char *cluster,
                         char *out, size_t size)
{
    static const char *const nodes[] = {"leader/rest_server/connection_info",
                                        "leader/rest_server_lock"};
    char address[HF_HANDLE_ADDRESS_MAX];
    struct hf_znode_node node;
    struct hf_error ignored;
    struct path path;

    out[0] = '\0';
    for (size_t i = 0; i < HF_COUNT_OF(nodes); i++) {
        if (!path_init(&path, config, cluster, nodes[i]) ||
            !hf_znode_node_get(ks, path_bytes(&path), &node) || node.data.size == 0)
            continue;
        if (hf_handle_leader_read(node.data, address, &ignored) == HF_OK) {
            hf_text_mend(address);
            hf_text_copy(out, size, address);
        }
        return true;
    }
    return false;
}

uint64_t hf_zookeeper_checkpoints(struct hf_keyspace ks, const struct hf_config *config,
                                  const char *cluster, const char *job,
                                  struct hf_checkpoint_info *out_newest)
{
    char parents[2][64];
    char text[HF_ZNODE_PATH_MAX + 1];
    struct hf_znode_node node;
    struct hf_walk walk;
    struct path path;
    uint64_t count = 0;

    snprintf(parents[0], sizeof parents[0], "jobs/%.32s/checkpoints", job);
    snprintf(parents[1], sizeof parents[1], "checkpoints/%.32s", job);
    for (size_t i = 0; i < HF_COUNT_OF(parents) && count == 0; i++) {
        if (!path_init(&path, config, cluster, parents[i]))
            continue;
        hf_walk_init(&walk, ks, hf_znode_key_children(path_bytes(&path)).text, "");
        while (hf_walk_step(&walk)) {
            char *end;
            uint64_t id = strtoull(walk.rest, &end, 10);
            count++;
            if (end != walk.rest && id >= out_newest->id && id <= INT64_MAX &&
                hf_znode_node_get(ks, hf_znode_key_path(walk.entry.key, text), &node))
                *out_newest = (struct hf_checkpoint_info){.id = id, .completed_ms = node.ctime_ms};
        }
    }
    return count;
}
