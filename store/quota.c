/* Quotas are checked on what a transaction would lead to, not on what it says: it can replace,
 * move and delete, so its size tells little. hf_quota_check applies it to a copy of the
 * keyspace and compares the weights before and after, for the namespace and for the whole
 * store. Only growth is refused, and what runs already may pass its limit by a quarter.
 *
 * That copy costs as much as the write itself. is_far() avoids it while there is room for the
 * worst case. */
#include "store/quota.h"

#include "base/hash.h"
#include "store/catalog_parts.h"
#include "store/clusters.h"
#include "store/events.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { SHARE_DIGITS = 8 }; /* of a trash id, from the hash of the namespace */

void hf_trash_id(const char *cluster_path, const uint8_t random[16], char out[33])
{
    struct hf_hash hash = hf_hash_of(hf_cluster_namespace(cluster_path));

    hf_hex_encode(random, 16, out);
    for (int i = 0; i < SHARE_DIGITS / 2; i++) {
        char digits[3];
        hf_hex_encode(&hash.bytes[i], 1, digits);
        memcpy(out + 2 * i, digits, 2);
    }
}

static struct hf_weight weight_below(struct hf_keyspace ks, const char *prefix)
{
    return hf_keyspace_weight(ks, HF_BYTES_OF_STRING(prefix));
}

/* A namespace has keys in three places: its clusters, the daemon's discards, and its share of
 * the trash. */
static struct hf_weight weight_of_namespace(struct hf_keyspace ks, const char *cluster_path)
{
    static const uint8_t any[16];
    struct hf_bytes ns = hf_cluster_namespace(cluster_path);
    char prefix[HF_KEY_SIZE_MAX];
    char id[33];

    snprintf(prefix, sizeof prefix, "/clusters/%.*s/", (int)ns.size, (const char *)ns.data);
    struct hf_weight sum = weight_below(ks, prefix);
    snprintf(prefix, sizeof prefix, "/discards/%.*s/", (int)ns.size, (const char *)ns.data);
    hf_weight_add(&sum, weight_below(ks, prefix));
    /* Ids in the trash begin with digits that stand for the namespace; the rest is random. */
    hf_trash_id(cluster_path, any, id);
    snprintf(prefix, sizeof prefix, "/trash/%.*s", SHARE_DIGITS, id);
    hf_weight_add(&sum, weight_below(ks, prefix));
    return sum;
}

struct hf_weight hf_quota_weight(struct hf_keyspace ks)
{
    return hf_weight_less(weight_below(ks, ""), hf_events_weight(ks));
}

/* `is_running`: for a write that keeps a stored job running. */
static void uses_get(struct hf_keyspace ks, const struct hf_quotas *quotas,
                     const char *cluster_path, bool is_running,
                     struct hf_quota_use out[HF_QUOTA_MAX])
{
    const struct hf_quota *quota = cluster_path != NULL ? &quotas->of_namespace : &quotas->all;
    struct hf_weight weight =
        cluster_path != NULL ? weight_of_namespace(ks, cluster_path) : hf_quota_weight(ks);
    uint64_t state = is_running ? weight.bytes : hf_weight_memory(weight);

    out[HF_QUOTA_STATE] = (struct hf_quota_use){"state", state, quota->state};
    out[HF_QUOTA_GRAPHS] = (struct hf_quota_use){"graphs", weight.stored_kib * 1024, quota->graphs};
    out[HF_QUOTA_CLUSTERS] = (struct hf_quota_use){"clusters", weight.clusters, quota->clusters};
    out[HF_QUOTA_RESULTS] = (struct hf_quota_use){"results", weight.results, quota->results};
}

void hf_quota_uses(struct hf_keyspace ks, const struct hf_quotas *quotas, const char *cluster_path,
                   struct hf_quota_use out[HF_QUOTA_MAX])
{
    uses_get(ks, quotas, cluster_path, false, out);
}

static bool limit_fits(uint64_t used, uint64_t limit, uint64_t limit_of_namespace)
{
    return (limit == 0 || used <= limit - limit / 10) &&
           (limit_of_namespace == 0 || used <= limit_of_namespace);
}

/* Whether there is room even if one namespace had everything, and each operation of the
 * transaction added as much as it can. */
static bool is_far(struct hf_keyspace ks, const struct hf_quotas *q, const struct hf_txn *txn)
{
    const struct hf_quota *all = &q->all;
    const struct hf_quota *one = &q->of_namespace;
    struct hf_weight sum = weight_below(ks, "");
    uint64_t ops = txn->op_count;

    return limit_fits(
               hf_weight_memory(sum) + txn->ops.size + ops * (HF_ENTRY_OVERHEAD + HF_JOB_OVERHEAD),
               all->state, one->state) &&
           limit_fits(sum.stored_kib * 1024 + ops * q->graph_max, all->graphs, one->graphs) &&
           limit_fits(sum.clusters + ops, all->clusters, one->clusters) &&
           limit_fits(sum.results + ops, all->results, one->results);
}

static enum hf_status quota_refuse(const struct hf_quota_use *use, const char *cluster_path,
                                   bool is_new, struct hf_error *err)
{
    return hf_error_set(
        err, HF_LIMIT,
        "%s: limit.%s%s is %" PRIu64 ", and %" PRIu64
        " are in use. Delete unneeded data, or raise the limit",
        is_new ? "new clusters and job graphs are rejected" : "additional data is rejected",
        cluster_path != NULL ? "namespace." : "", use->what, use->limit, use->used);
}

static enum hf_status share_refuse(const struct hf_quota_use *all, const struct hf_quota_use *own,
                                   struct hf_error *err)
{
    return hf_error_set(err, HF_LIMIT,
                        "additional data is rejected: limit.%s is %" PRIu64 ", and %" PRIu64
                        " are in use, %" PRIu64
                        " of them by this namespace. The last tenth is reserved for smaller "
                        "namespaces. Delete unneeded data, raise the limit, or set "
                        "limit.namespace.%s",
                        all->what, all->limit, all->used, own->used, all->what);
}

/* Without a job, the write is about the cluster itself, such as the address of its leader. */
static bool is_stored(struct hf_keyspace ks, const char *cluster_path, const char *job)
{
    static const char *const parts[] = {"graphs", "applications", "results", "jobs"};
    struct hf_entry entry;

    if (job == NULL)
        return hf_key_get(ks, cluster_path, &entry);
    for (size_t i = 0; i < HF_COUNT_OF(parts); i++) {
        if (hf_any_below(ks, hf_key_of(cluster_path, "/%s/%.64s", parts[i], job).text))
            return true;
    }
    return false;
}

/* The namespace's uses, then the global ones. */
static void both_uses_get(struct hf_keyspace ks, const struct hf_quotas *quotas,
                          const char *cluster_path, bool is_running,
                          struct hf_quota_use out[2 * HF_QUOTA_MAX])
{
    uses_get(ks, quotas, cluster_path, is_running, out);
    uses_get(ks, quotas, NULL, is_running, out + HF_QUOTA_MAX);
}

/* A new cluster or job graph must fit into every limit, since its job will need state and
 * results as well. */
static enum hf_status quota_compare(struct hf_keyspace before, struct hf_keyspace after,
                                    const struct hf_quotas *quotas, const char *cluster_path,
                                    const char *job, struct hf_error *err)
{
    struct hf_quota_use old[2 * HF_QUOTA_MAX];
    struct hf_quota_use new[2 * HF_QUOTA_MAX];
    struct hf_weight was = weight_below(before, "");
    struct hf_weight is = weight_below(after, "");
    bool is_new = is.stored_kib > was.stored_kib || is.clusters > was.clusters;
    bool is_running = !is_new && is_stored(before, cluster_path, job);

    both_uses_get(before, quotas, cluster_path, is_running, old);
    both_uses_get(after, quotas, cluster_path, is_running, new);
    for (int i = 0; i < 2 * HF_QUOTA_MAX; i++) {
        const struct hf_quota_use *own = &new[i % HF_QUOTA_MAX];
        uint64_t limit = new[i].limit;
        if (limit == 0 || !(is_new || new[i].used > old[i].used))
            continue;
        const struct hf_quota_use *had = &old[i % HF_QUOTA_MAX];
        const uint64_t ceiling = is_running && i >= HF_QUOTA_MAX
                                     ? hf_quota_ceiling(limit, had->used)
                                     : limit + limit / 4;
        if (new[i].used > (is_new ? limit : ceiling))
            return quota_refuse(&old[i], i < HF_QUOTA_MAX ? cluster_path : NULL, is_new, err);
        if (!is_running && own->limit == 0 && hf_quota_is_reserved(limit, new[i].used, had->used))
            return share_refuse(&old[i], had, err);
    }
    return HF_OK;
}

enum hf_status hf_quota_check(struct hf_keyspace ks, const struct hf_quotas *quotas,
                              const char *cluster_path, const char *job, const struct hf_txn *txn,
                              struct hf_error *err)
{
    size_t at;

    if (hf_txn_status(txn) != HF_OK || is_far(ks, quotas, txn))
        return HF_OK;
    struct hf_keyspace after = hf_keyspace_ref(ks);
    /* Any revision will do: the copy is only weighed. */
    enum hf_status status = hf_txn_apply(hf_buf_bytes(&txn->ops), &after, 1, &at);
    if (status == HF_OK)
        status = quota_compare(ks, after, quotas, cluster_path, job, err);
    hf_keyspace_unref(after);
    return status;
}

enum hf_status hf_quota_check_graph(struct hf_keyspace ks, const struct hf_quotas *quotas,
                                    const char *cluster_path, struct hf_error *err)
{
    struct hf_quota_use uses[2 * HF_QUOTA_MAX];

    both_uses_get(ks, quotas, cluster_path, false, uses);
    for (int i = 0; i < 2 * HF_QUOTA_MAX; i++) {
        /* A graph needs some room of its own; for clusters and results it is enough that they
         * are not over the limit. */
        bool grows = i % HF_QUOTA_MAX == HF_QUOTA_STATE || i % HF_QUOTA_MAX == HF_QUOTA_GRAPHS;
        if (uses[i].limit > 0 && uses[i].used + grows > uses[i].limit)
            return quota_refuse(&uses[i], i < HF_QUOTA_MAX ? cluster_path : NULL, true, err);
    }
    return HF_OK;
}
