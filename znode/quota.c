#include "znode/quota.h"

#include "base/text.h"
#include "store/catalog.h"
#include "store/quota.h"
#include "znode/storage_format.h"

#include <stdio.h>
#include <string.h>

/* Whether the node <cluster><name><job> exists. */
static bool has_node(struct hf_keyspace ks, struct hf_bytes cluster, const char *name,
                     const char *job)
{
    char path[HF_KEY_SIZE_MAX];
    struct hf_znode_node node;

    snprintf(path, sizeof path, "%.*s%s%s", (int)cluster.size, (const char *)cluster.data, name,
             job);
    return hf_znode_node_get(ks, HF_BYTES_OF_STRING(path), &node);
}

/* The last job ID among the names of the path, or "". */
static void job_of(struct hf_bytes path, char out[HF_JOB_ID_SIZE])
{
    for (; path.size > 0; path = hf_znode_parent(path)) {
        size_t name = hf_znode_parent(path).size + 1;
        if (hf_bytes_text((struct hf_bytes){path.data + name, path.size - name}, out,
                          HF_JOB_ID_SIZE) &&
            hf_job_id_is_valid(out))
            return;
    }
    out[0] = '\0';
}

/* Whether the node belongs to a job that a Flink cluster has stored, or to that cluster's election
 * or directories. */
static bool keeps_running(struct hf_keyspace ks, struct hf_bytes path)
{
    static const char *const job_homes[] = {"/jobgraphs/", "/execution-plans/", "/jobs/",
                                            "/checkpoints/"};
    static const char *const parts[] = {"/leader", "/jobs", "/checkpoint", "/running_job_registry"};
    char job[HF_JOB_ID_SIZE];

    for (struct hf_bytes cluster = hf_znode_parent(path); cluster.size > 0;
         cluster = hf_znode_parent(cluster)) {
        struct hf_bytes below = {path.data + cluster.size, path.size - cluster.size};
        job_of(below, job);
        for (size_t i = 0; job[0] != '\0' && i < HF_COUNT_OF(job_homes); i++) {
            if (has_node(ks, cluster, job_homes[i], job))
                return true;
        }
        for (size_t i = 0; job[0] == '\0' && i < HF_COUNT_OF(parts); i++) {
            if (hf_bytes_start_with(below, HF_BYTES_OF_STRING(parts[i])) &&
                (has_node(ks, cluster, "/leader", "") || has_node(ks, cluster, "/leaderlatch", "")))
                return true;
        }
    }
    return false;
}

/* Of the nodes below the directories that start with <root><name><end>. */
static uint64_t memory_below(struct hf_keyspace ks, const char *root, struct hf_bytes name,
                             const char *end)
{
    char prefix[HF_KEY_SIZE_MAX];
    uint64_t sum = 0;

    for (const char *kind = "nca"; *kind != '\0'; kind++) {
        snprintf(prefix, sizeof prefix, "/zk/%c%s%.*s%s", *kind, root, (int)name.size,
                 (const char *)name.data, end);
        sum += hf_weight_memory(hf_keyspace_weight(ks, HF_BYTES_OF_STRING(prefix)));
    }
    return sum;
}

/* The patterns of the client's access rule. NULL: it may access everything. */
static const char *rule_of(const struct hf_znode_login *login)
{
    const char *rule = login != NULL && login->users != NULL ? login->rights.clusters : NULL;

    return rule != NULL && strcmp(rule, "*") != 0 ? rule : NULL;
}

/* The first two levels of the path. */
static struct hf_bytes cluster_of(struct hf_bytes path)
{
    size_t size = 0;

    for (int slashes = 0; size < path.size && (path.data[size] != '/' || ++slashes < 3);)
        size++;
    return (struct hf_bytes){path.data, size};
}

static uint64_t tenant_memory(struct hf_keyspace ks, struct hf_bytes path,
                              const struct hf_znode_login *login)
{
    const char *rule = rule_of(login);
    char root[HF_KEY_SIZE_MAX];
    uint64_t sum = 0;

    if (rule == NULL)
        return memory_below(ks, "", cluster_of(path), "/");
    snprintf(root, sizeof root, "%s/", login->users->root[1] != '\0' ? login->users->root : "");
    /* Patterns "namespace/cluster" between commas; a cluster may end in '*'. */
    for (const char *at = strchr(rule, '/'); at != NULL; at = strchr(at + 1, '/')) {
        size_t size = strcspn(at + 1, ",");
        bool is_prefix = at[size] == '*';
        sum += memory_below(ks, root, (struct hf_bytes){(const uint8_t *)at + 1, size - is_prefix},
                            is_prefix ? "" : "/");
    }
    return sum;
}

static bool is_write(const struct hf_znode_request *request)
{
    return request->type != HF_ZNODE_OP_DELETE && request->type != HF_ZNODE_OP_CHECK;
}

static bool path_is_rejected(struct hf_keyspace before, struct hf_keyspace after,
                             struct hf_bytes path, const struct hf_znode_caller *caller)
{
    const char *rule = rule_of(caller->login);
    struct hf_bytes team = rule != NULL ? HF_BYTES_OF_STRING(rule) : cluster_of(path);
    struct hf_weight weight = hf_quota_weight(after);
    uint64_t max = caller->quotas->all.state;
    struct hf_overdraft *overdraft = &caller->quotas->state_overdraft;
    const struct hf_growth growth = {
        .limit = max,
        .team = hf_text_hash(HF_TEXT_HASH, (const char *)team.data, team.size),
        .used_before = hf_weight_memory(hf_quota_weight(before)),
        .used = hf_weight_memory(weight),
        .own_before = tenant_memory(before, path, caller->login),
        .own = tenant_memory(after, path, caller->login),
        .net = weight.bytes};

    if (path.size > 0 && path.data[0] == '/' && keeps_running(before, path))
        return !hf_overdraft_lets_run(overdraft, &growth);
    bool is_tree_large =
        hf_weight_memory(hf_keyspace_weight(before, HF_BYTES_OF_STRING(HF_ZNODE_SCOPE))) > max / 10;
    return hf_quota_is_reserved(max, growth.used, growth.own_before) ||
           !hf_overdraft_lets_add(overdraft, &growth, is_tree_large ? max - max / 20 : max,
                                  is_tree_large);
}

bool hf_znode_quota_rejects(struct hf_keyspace before, struct hf_keyspace after,
                            const struct hf_znode_request *request,
                            const struct hf_znode_caller *caller)
{
    uint64_t max = caller->quotas != NULL ? caller->quotas->all.state : 0;
    struct hf_znode_request part;
    struct hf_reader parts;

    if (max == 0 || after.bytes <= before.bytes ||
        after.bytes + after.count * HF_ENTRY_OVERHEAD <= max - max / 10)
        return false;
    if (request->type != HF_ZNODE_OP_MULTI)
        return is_write(request) && path_is_rejected(before, after, request->path, caller);
    hf_reader_init(&parts, request->parts);
    while (hf_znode_decode_part(&parts, &part)) {
        if (is_write(&part) && path_is_rejected(before, after, part.path, caller))
            return true;
    }
    return false;
}
