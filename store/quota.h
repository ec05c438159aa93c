/* store/quota.h: how much each namespace, and all together, may keep in the store.
 *
 * Every replica holds the whole state in memory, and the quota `state` counts that memory. At a
 * quota, new clusters and job graphs are rejected, and other writes may exceed it by a quarter.
 * Unless namespaces have a quota of their own, the last tenth of a global quota is reserved for
 * those that hold less than a tenth. store/overdraft.h divides what lies beyond. Deletions always
 * pass.
 *
 * For a namespace's quota, the writes that keep a stored job running are measured by keys and values
 * alone. So they are for the global quota in a store that version 0.5, which counted nothing else,
 * has filled to several times that quota. */
#ifndef HF_STORE_QUOTA_H
#define HF_STORE_QUOTA_H

#include "base/error.h"
#include "store/overdraft.h"
#include "store/txn.h"

/* Limits from limit.* and limit.namespace.*. 0 stands for no limit. */
struct hf_quota {
    uint64_t state;    /* bytes of memory */
    uint64_t graphs;   /* bytes of job graphs and applications, on the storage */
    uint64_t clusters; /* registered ones */
    uint64_t results;  /* of jobs and applications */
};

/* The limits of the whole store, and those that hold for each namespace by itself. */
struct hf_quotas {
    struct hf_quota all;
    struct hf_quota of_namespace;
    uint64_t graph_max; /* bytes of the largest one that is taken */
    /* Of the two global quotas that stored jobs can exceed. The checks change them. */
    struct hf_overdraft state_overdraft;
    struct hf_overdraft results_overdraft;
};

/* Places in the array that hf_quota_uses fills. */
enum { HF_QUOTA_STATE, HF_QUOTA_GRAPHS, HF_QUOTA_CLUSTERS, HF_QUOTA_RESULTS, HF_QUOTA_MAX };

/* One of the four, and what is used of it. `used` may be above the limit: running jobs pass it by a
 * quarter, and a limit may have been lowered. */
struct hf_quota_use {
    const char *what; /* "state", as in limit.state and limit.namespace.state */
    uint64_t used;
    uint64_t limit;
};

/* Of the namespace of a cluster's path, its share of the trash included; path NULL: of the
 * whole store. */
void hf_quota_uses(struct hf_keyspace ks, const struct hf_quotas *quotas, const char *cluster_path,
                   struct hf_quota_use out[HF_QUOTA_MAX]);

/* The weight of all that counts toward the global quotas. */
struct hf_weight hf_quota_weight(struct hf_keyspace ks);
/* Whether `used` of a global limit reaches into the part that a tenant with `own` must leave. */
static inline bool hf_quota_is_reserved(uint64_t limit, uint64_t used, uint64_t own)
{
    return limit >= 10 && used > limit - limit / 10 && own > limit / 10;
}

/* HF_LIMIT: the transaction adds something to the cluster's namespace, or to the whole store, for
 * which there is no room. Cheap while the store is far from its limits; near them the transaction
 * is applied to a copy to see what it adds.
 *
 * `job` is the job or application that the transaction is about, or NULL.
 * `ks` is the pending state, so that transactions under way count. HF_NO_MEMORY: there was none for
 * the copy. A transaction that failed itself passes: its own status is the better answer. */
enum hf_status hf_quota_check(struct hf_keyspace ks, struct hf_quotas *quotas,
                              const char *cluster_path, const char *job, const struct hf_txn *txn,
                              struct hf_error *err);

/* HF_LIMIT: no job graph would be accepted, however small. Ask before the client sends its
 * bytes. */
enum hf_status hf_quota_check_graph(struct hf_keyspace ks, const struct hf_quotas *quotas,
                                    const char *cluster_path, struct hf_error *err);

/* A new id (32 hex digits) for an entry of the trash. Its first 8 digits depend on the
 * namespace alone, so that the namespace's share of the trash is the weight of one prefix. */
void hf_trash_id(const char *cluster_path, const uint8_t random[16], char out[33]);

#endif
