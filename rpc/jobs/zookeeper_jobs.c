#include "rpc/jobs/zookeeper_jobs.h"

#include "base/text.h"
#include "gc/formats/handle.h"
#include "znode/flink_paths.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool hf_zookeeper_jobs_prefix(const struct hf_config *config, const char *cluster,
                              const struct hf_flink_form *form, char out[HF_KEY_SIZE_MAX + 1])
{
    char base[HF_ZNODE_PATH_MAX + 1];
    char text[HF_ZNODE_PATH_MAX + 1];
    char parent[32];
    struct hf_flink_path of;

    if (!hf_flink_path_init(&of, config->orphans_zookeeper_root, cluster, "", base))
        return false;
    snprintf(parent, sizeof parent, "%.*s", (int)strcspn(form->path, "*") - 1, form->path);
    const struct hf_bytes path = hf_flink_path_make(&of, parent, text);
    if (path.size == 0)
        return false;
    struct hf_znode_key key = hf_znode_key_children(path);
    memcpy(out, key.text, sizeof key.text);
    return true;
}

bool hf_zookeeper_job_has(struct hf_keyspace ks, const struct hf_config *config,
                          const char *cluster, const char *job, enum hf_flink_znode kind)
{
    char base[HF_ZNODE_PATH_MAX + 1];
    char text[HF_ZNODE_PATH_MAX + 1];
    struct hf_znode_node node;
    struct hf_flink_path of;

    if (!hf_flink_path_init(&of, config->orphans_zookeeper_root, cluster, job, base))
        return false;
    const struct hf_bytes path = hf_flink_node_find(ks, &of, kind, text, &node);
    if (path.size > 0 && kind == HF_FLINK_CHECKPOINTS)
        return hf_znode_counts_get(ks, path).children > 0;
    return path.size > 0 && (kind != HF_FLINK_JOB_ADDRESS || node.data.size > 0);
}

uint64_t hf_zookeeper_counter_writes(struct hf_keyspace ks, const struct hf_config *config,
                                     const char *cluster, const char *job)
{
    char base[HF_ZNODE_PATH_MAX + 1];
    struct hf_znode_node node;
    struct hf_flink_path of;

    return hf_flink_path_init(&of, config->orphans_zookeeper_root, cluster, job, base) &&
                   hf_flink_node_get(ks, &of, HF_FLINK_COUNTER, &node)
               ? node.puts
               : 0;
}

bool hf_zookeeper_leader(struct hf_keyspace ks, const struct hf_config *config, const char *cluster,
                         char *out, size_t size)
{
    char address[HF_HANDLE_ADDRESS_MAX];
    char base[HF_ZNODE_PATH_MAX + 1];
    struct hf_znode_node node;
    struct hf_error ignored;
    struct hf_flink_path of;

    out[0] = '\0';
    if (!hf_flink_path_init(&of, config->orphans_zookeeper_root, cluster, "", base) ||
        !hf_flink_node_get(ks, &of, HF_FLINK_REST_ADDRESS, &node) || node.data.size == 0)
        return false;
    if (hf_handle_leader_read(node.data, address, &ignored) == HF_OK) {
        hf_text_mend(address);
        hf_text_copy(out, size, address);
    }
    return true;
}

uint64_t hf_zookeeper_checkpoints(struct hf_keyspace ks, const struct hf_config *config,
                                  const char *cluster, const char *job,
                                  struct hf_checkpoint_info *out_newest)
{
    char base[HF_ZNODE_PATH_MAX + 1];
    char text[HF_ZNODE_PATH_MAX + 1];
    struct hf_znode_node node;
    struct hf_flink_path of;
    struct hf_walk walk;
    uint64_t count = 0;

    if (!hf_flink_path_init(&of, config->orphans_zookeeper_root, cluster, job, base))
        return 0;
    const struct hf_bytes parent = hf_flink_node_find(ks, &of, HF_FLINK_CHECKPOINTS, text, &node);
    if (parent.size == 0)
        return 0;
    for (hf_walk_init(&walk, ks, hf_znode_key_children(parent).text, ""); hf_walk_step(&walk);) {
        char *end;
        uint64_t id = strtoull(walk.rest, &end, 10);
        count++;
        if (end != walk.rest && id >= out_newest->id && id <= INT64_MAX &&
            hf_znode_node_get(ks, hf_znode_key_path(walk.entry.key, text), &node))
            *out_newest = (struct hf_checkpoint_info){.id = id, .completed_ms = node.ctime_ms};
    }
    return count;
}
