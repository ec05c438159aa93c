/* Quotas are checked on what a transaction would lead to, not on what it says: it can replace,
 * move and delete, so its size tells little. hf_quota_check applies it to a copy of the
 * keyspace and compares the weights before and after, for the namespace and for the whole
 * store. Only growth is refused, and what runs already may pass its limit by a quarter.
 *
 * That copy costs as much as the write itself. is_far() avoids it while there is room for the
 * worst case. */
#include "store/quota.h"

#include "base/hash.h"
#include "base/text.h"
#include "store/catalog_parts.h"
#include "store/clusters.h"
#include "store/events.h"
#include "store/runs.h"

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
    return hf_weight_less(hf_weight_less(weight_below(ks, ""), hf_events_weight(ks)),
                          hf_runs_weight(ks));
}

static void uses_of(struct hf_weight weight, const struct hf_quota *quota,
                    struct hf_quota_use out[HF_QUOTA_MAX])
{
    out[HF_QUOTA_STATE] = (struct hf_quota_use){"state", hf_weight_memory(weight), quota->state};
    out[HF_QUOTA_GRAPHS] = (struct hf_quota_use){"graphs", weight.stored_kib * 1024, quota->graphs};
    out[HF_QUOTA_CLUSTERS] = (struct hf_quota_use){"clusters", weight.clusters, quota->clusters};
    out[HF_QUOTA_RESULTS] = (struct hf_quota_use){"results", weight.results, quota->results};
}

void hf_quota_uses(struct hf_keyspace ks, const struct hf_quotas *quotas, const char *cluster_path,
                   struct hf_quota_use out[HF_QUOTA_MAX])
{
    if (cluster_path != NULL)
        uses_of(weight_of_namespace(ks, cluster_path), &quotas->of_namespace, out);
    else
        uses_of(hf_quota_weight(ks), &quotas->all, out);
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

static enum hf_status growth_refuse(const struct hf_quota_use *all, const struct hf_quota_use *own,
                                    struct hf_error *err)
{
    return hf_error_set(err, HF_LIMIT,
                        "additional data is rejected: limit.%s is %" PRIu64 ", and %" PRIu64
                        " are in use, %" PRIu64
                        " of them by this namespace, whose jobs cannot grow further. Retain fewer "
                        "checkpoints, delete unneeded data, or raise the limit",
                        all->what, all->limit, all->used, own->used);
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

/* Of one state. */
struct uses {
    struct hf_quota_use own[HF_QUOTA_MAX];
    struct hf_quota_use all[HF_QUOTA_MAX];
    uint64_t own_bytes; /* keys and values */
    uint64_t all_bytes;
};

static struct uses uses_get(struct hf_keyspace ks, const struct hf_quotas *quotas,
                            const char *cluster_path)
{
    struct hf_weight own = weight_of_namespace(ks, cluster_path);
    struct hf_weight all = hf_quota_weight(ks);
    struct uses uses = {.own_bytes = own.bytes, .all_bytes = all.bytes};

    uses_of(own, &quotas->of_namespace, uses.own);
    uses_of(all, &quotas->all, uses.all);
    return uses;
}

/* Only a new cluster or job graph adds to the other two quotas. */
static bool has_overdraft(int quota)
{
    return quota == HF_QUOTA_STATE || quota == HF_QUOTA_RESULTS;
}

struct change {
    const char *cluster_path;
    struct uses old;
    struct uses new;
    bool is_new;     /* adds a cluster or a job graph */
    bool is_running; /* keeps a stored job running */
};

static enum hf_status namespace_check(const struct change *c, int quota, struct hf_error *err)
{
    bool is_net = c->is_running && quota == HF_QUOTA_STATE;
    struct hf_quota_use old = c->old.own[quota];
    uint64_t used = is_net ? c->new.own_bytes : c->new.own[quota].used;

    if (is_net)
        old.used = c->old.own_bytes;
    if (old.limit == 0 || !(c->is_new || used > old.used) ||
        used <= old.limit + (c->is_new ? 0 : old.limit / 4))
        return HF_OK;
    return quota_refuse(&old, c->cluster_path, c->is_new, err);
}

static enum hf_status global_check(const struct change *c, struct hf_quotas *quotas, int quota,
                                   struct hf_error *err)
{
    const struct hf_quota_use *all = &c->old.all[quota];
    const struct hf_quota_use *own = &c->old.own[quota];
    struct hf_overdraft *overdraft =
        quota == HF_QUOTA_STATE ? &quotas->state_overdraft : &quotas->results_overdraft;
    struct hf_bytes ns = hf_cluster_namespace(c->cluster_path);
    const struct hf_growth growth = {
        .limit = all->limit,
        .team = hf_text_hash(HF_TEXT_HASH, (const char *)ns.data, ns.size),
        .used_before = all->used,
        .used = c->new.all[quota].used,
        .own_before = own->used,
        .own = c->new.own[quota].used,
        .net = quota == HF_QUOTA_STATE ? c->new.all_bytes : c->new.all[quota].used};
    uint64_t plain = all->limit + (c->is_new ? 0 : all->limit / 4);

    if (all->limit == 0 || !(c->is_new || growth.used > all->used))
        return HF_OK;
    if (c->is_running && has_overdraft(quota))
        return hf_overdraft_lets_run(overdraft, &growth) ? HF_OK : growth_refuse(all, own, err);
    bool fits = growth.used <= plain;
    if (fits && own->limit == 0 && hf_quota_is_reserved(all->limit, growth.used, own->used))
        return share_refuse(all, own, err);
    if (has_overdraft(quota) && (c->is_new || !fits))
        fits = hf_overdraft_lets_add(overdraft, &growth, plain, false);
    return fits ? HF_OK : quota_refuse(all, NULL, c->is_new, err);
}

/* A new cluster or job graph must fit into every limit, since its job will need state and
 * results as well. */
static enum hf_status quota_compare(struct hf_keyspace before, struct hf_keyspace after,
                                    struct hf_quotas *quotas, const char *cluster_path,
                                    const char *job, struct hf_error *err)
{
    /* The checks that take from a reserve come last, so that a rejected write takes nothing. */
    static const int order[] = {HF_QUOTA_GRAPHS, HF_QUOTA_CLUSTERS, HF_QUOTA_RESULTS,
                                HF_QUOTA_STATE};
    struct change c = {.cluster_path = cluster_path,
                       .old = uses_get(before, quotas, cluster_path),
                       .new = uses_get(after, quotas, cluster_path)};
    enum hf_status status = HF_OK;

    c.is_new = c.new.all[HF_QUOTA_GRAPHS].used > c.old.all[HF_QUOTA_GRAPHS].used ||
               c.new.all[HF_QUOTA_CLUSTERS].used > c.old.all[HF_QUOTA_CLUSTERS].used;
    c.is_running = !c.is_new && is_stored(before, cluster_path, job);
    for (int i = 0; status == HF_OK && i < HF_QUOTA_MAX; i++)
        status = namespace_check(&c, i, err);
    for (int i = 0; status == HF_OK && i < HF_QUOTA_MAX; i++)
        status = global_check(&c, quotas, order[i], err);
    return status;
}

enum hf_status hf_quota_check(struct hf_keyspace ks, struct hf_quotas *quotas,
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
    struct uses uses = uses_get(ks, quotas, cluster_path);

    for (int i = 0; i < HF_QUOTA_MAX; i++) {
        const struct hf_quota_use *own = &uses.own[i];
        const struct hf_quota_use *all = &uses.all[i];
        /* A graph needs some room of its own; for clusters and results it is enough that they
         * are not over the limit. */
        bool grows = i == HF_QUOTA_STATE || i == HF_QUOTA_GRAPHS;
        bool may_use_reserve = has_overdraft(i) && own->used <= all->limit / 10;
        if (own->limit > 0 && own->used + grows > own->limit)
            return quota_refuse(own, cluster_path, true, err);
        if (all->limit > 0 && all->used + grows > all->limit && !may_use_reserve)
            return quota_refuse(all, NULL, true, err);
    }
    return HF_OK;
}
