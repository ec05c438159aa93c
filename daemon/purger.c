/* Six kinds of things to remove, each in its own way. All of it is done by the leader only,
 * and all of it may be repeated without harm.
 *
 *   payloads   hf_purger_kick finds tombstones in the durable state -> remove their objects side
 *              by side -> delete the tombstones in one transaction -> look for more
 *   results    tombstones of ended jobs, between one and two trash.keep old (store/tombstones.h)
 *   trash      each entry when it is older than trash.keep, in a transaction of its own
 *   clusters   once a minute, from tick to tick CLUSTERS_MAX of them, until all were looked at
 *   events     once an hour the expired ones, and at any tick the oldest beyond the total size
 *   runs       once an hour the expired ones, and once a minute those beyond the total size
 *
 * The order for payloads matters: a tombstone that went first would leave an object that
 * nothing names.
 */
#include "daemon/purger.h"

#include "base/log.h"
#include "base/memory.h"
#include "daemon/common/internal_txn.h"
#include "rpc/jobs/run_view.h"
#include "store/clusters.h"
#include "store/events.h"
#include "store/tombstones.h"
#include "store/former_directories.h"

#include <stdio.h>
#include <string.h>

enum {
    EVERY_MS = 60000,
    EVENTS_EVERY_MS = 60 * EVERY_MS,
    TRASH_OPS_MAX = 1000, /* in one round; the rest goes in the next one */
    CLUSTERS_MAX = 1000,  /* looked at in one tick, so that the loop is not held up */
    RESULT_STEPS = 2000,  /* the same */
    REMOVALS = 8,         /* requests at a time; more would delay commits */
    BATCH_MAX = 256,      /* payloads whose tombstones go in one transaction */
};

struct removal {
    struct hf_purger *purger;
    struct hf_blob_req req;
    char name[HF_BLOB_NAME_MAX + 1];
    bool is_busy;
};

struct hf_purger {
    struct hf_service *service;
    uint64_t next_ms;    /* when to look through the clusters again */
    uint64_t trash_ms;   /* when to look through the trash again */
    uint64_t events_ms;  /* when to delete expired events again */
    bool walks_clusters; /* a round is under way; `cluster` was its last one */
    struct hf_cluster_ref cluster;
    uint64_t results_ms; /* when to check the expiry mark again */
    bool walks_results;
    uint64_t expired_revision;
    struct hf_tombstone_walk results;
    /* One batch at a time: the calls to the storage, then the transaction. */
    bool removes_payload;
    bool is_starting;                  /* inside removals_start */
    bool has_failure;                  /* in this batch */
    unsigned batch_left;               /* removals that it may still begin */
    char payload[HF_KEY_SIZE_MAX + 1]; /* the name that was taken last, or "" */
    struct removal removals[REMOVALS];
    struct hf_internal_txn payload_txn;
    bool trims_events;
    struct hf_events_trim trim;
    uint64_t runs_ms; /* when the last trim of the runs began, or the first tick */
    bool trims_runs;
    struct hf_runs_trim runs;
};

struct hf_purger *hf_purger_new(struct hf_service *service)
{
    struct hf_purger *p = hf_calloc(1, sizeof *p);

    if (p == NULL)
        return NULL;
    p->service = service;
    return p;
}

void hf_purger_free(struct hf_purger *p)
{
    if (p == NULL)
        return;
    hf_assert(!p->removes_payload);
    for (size_t i = 0; i < REMOVALS; i++)
        hf_blob_req_release(&p->removals[i].req);
    hf_free(p);
}

static bool purger_leads(const struct hf_purger *p)
{
    return p->service->ops->leads(p->service);
}

/* ------------------------------------------------------------------ payloads */

/* Starts the next batch. After a failure, the next tick retries. */
static void tombstones_removed(struct hf_internal_txn *own, enum hf_status status)
{
    struct hf_purger *p = HF_CONTAINER_OF(own, struct hf_purger, payload_txn);

    p->removes_payload = false;
    if (status == HF_OK && !p->has_failure)
        hf_purger_kick(p);
}

/* Looks at the confirmed state: a tombstone that is not durable might vanish with a failover,
 * while its job graph is still needed. A name that is not valid cannot be one of the store's
 * objects and is skipped. The scan resumes after the last name, so that an object that cannot be
 * removed does not block the others. */
static bool payload_next(struct hf_purger *p)
{
    char from[HF_KEY_SIZE_MAX + 32];
    struct hf_bytes prefix = HF_BYTES_OF_STRING(HF_DELETING_PREFIX);
    struct hf_keyspace_iter iter;
    struct hf_entry entry;

    snprintf(from, sizeof from, HF_DELETING_PREFIX "%s\x01", p->payload);
    hf_keyspace_seek(&iter, p->service->ops->confirmed(p->service, NULL), HF_BYTES_OF_STRING(from));
    while (hf_keyspace_next(&iter, &entry) && hf_bytes_start_with(entry.key, prefix)) {
        snprintf(p->payload, sizeof p->payload, "%.*s", (int)(entry.key.size - prefix.size),
                 (const char *)entry.key.data + prefix.size);
        if (hf_blob_name_is_valid(p->payload))
            return true;
    }
    p->payload[0] = '\0';
    return false;
}

static void payload_removed(struct hf_blob_req *req, enum hf_status status);

/* Fills the free places, and ends the batch when nothing is under way. A backup under way may still
 * need the objects; the next tick looks again. */
static void removals_start(struct hf_purger *p)
{
    bool is_busy = false;

    if (p->is_starting)
        return;
    p->is_starting = true;
    for (size_t i = 0; i < REMOVALS; i++) {
        struct removal *removal = &p->removals[i];
        while (!removal->is_busy && p->batch_left > 0) {
            if (p->has_failure || p->service->backups > 0 || !purger_leads(p) || !payload_next(p)) {
                p->batch_left = 0;
                break;
            }
            p->batch_left--;
            snprintf(removal->name, sizeof removal->name, "%.*s", HF_BLOB_NAME_MAX, p->payload);
            removal->purger = p;
            removal->is_busy = true;
            hf_blob_remove(p->service->blob, &removal->req, removal->name, payload_removed);
        }
        is_busy = is_busy || removal->is_busy;
    }
    p->is_starting = false;
    if (is_busy)
        return;
    if (p->payload_txn.txn.op_count > 0 && purger_leads(p)) {
        hf_internal_txn_submit(&p->payload_txn, p->service, tombstones_removed);
    } else {
        hf_txn_release(&p->payload_txn.txn);
        p->removes_payload = false;
    }
}

/* The object is gone, so its tombstone may go. A removal that failed, or a lead that was
 * lost, leaves the tombstone, and the removal is repeated later, perhaps by the next leader. */
static void payload_removed(struct hf_blob_req *req, enum hf_status status)
{
    struct removal *removal = HF_CONTAINER_OF(req, struct removal, req);
    struct hf_purger *p = removal->purger;
    char key[HF_BLOB_NAME_MAX + 32];

    removal->is_busy = false;
    snprintf(key, sizeof key, HF_DELETING_PREFIX "%s", removal->name);
    if (status == HF_OK)
        hf_txn_delete(&p->payload_txn.txn, key);
    else
        p->has_failure = true;
    removals_start(p);
}

void hf_purger_kick(struct hf_purger *p)
{
    if (p->removes_payload || !purger_leads(p))
        return;
    /* At the end of the names, begin again: new tombstones can be anywhere. */
    char last[sizeof p->payload];
    memcpy(last, p->payload, strlen(p->payload) + 1);
    if (payload_next(p))
        memcpy(p->payload, last, strlen(last) + 1);
    else if (last[0] == '\0')
        return;
    p->removes_payload = true;
    p->has_failure = false;
    p->batch_left = BATCH_MAX;
    hf_internal_txn_init(&p->payload_txn);
    removals_start(p);
}

/* ------------------------------------------------------------------ trash, clusters */

/* A purge that failed is not repeated here: the next round finds the same things. */
static void purge_done(struct hf_internal_txn *own, enum hf_status status)
{
    (void)status;
    hf_free(own);
}

/* Takes over the transaction. An empty one is dropped. */
static void purge_submit(struct hf_purger *p, struct hf_txn *txn)
{
    struct hf_internal_txn *own = txn->op_count > 0 ? hf_calloc(1, sizeof *own) : NULL;

    if (own == NULL) {
        hf_txn_release(txn);
        return;
    }
    hf_internal_txn_init(own);
    own->txn = *txn;
    hf_internal_txn_submit(own, p->service, purge_done);
}

/* Keys below "/trash/<id>/" are the data of the entry "/trash/<id>", and go with it.
 * Returns the time until the next round. It is at most trash.keep, so no new entry expires unseen. */
static uint64_t purge_trash(struct hf_purger *p)
{
    const struct hf_service_ops *ops = p->service->ops;
    struct hf_keyspace ks = hf_keyspace_ref(ops->pending(p->service));
    uint64_t wall = ops->wall_ms(p->service);
    uint64_t keep = p->service->config->trash_keep;
    uint64_t pause = keep < EVERY_MS ? keep : EVERY_MS;
    struct hf_trash_info info;
    struct hf_walk walk;
    struct hf_txn txn;
    uint32_t op_count = 0;

    hf_walk_init(&walk, ks, "/trash/", "");
    while (op_count < TRASH_OPS_MAX && purger_leads(p) && hf_walk_step(&walk)) {
        if (strchr(walk.rest, '/') != NULL || !hf_trash_decode(walk.entry.value, &info))
            continue;
        uint64_t expiry = info.deleted_ms + keep;
        if (expiry > wall) {
            pause = expiry - wall < pause ? expiry - wall : pause;
            continue;
        }
        hf_txn_init(&txn);
        hf_catalog_trash_purge(ks, walk.rest, &txn);
        op_count += txn.op_count;
        purge_submit(p, &txn);
    }
    hf_keyspace_unref(ks);
    return op_count < TRASH_OPS_MAX ? pause : 0;
}

/* Nothing is kept for this cluster, no JobManager has a session, and it was registered long
 * ago. */
static bool is_forgotten(const struct hf_purger *p, struct hf_keyspace ks)
{
    struct hf_cluster_info info;
    struct hf_session_id living;

    return hf_cluster_get(ks, &p->cluster, &info) &&
           info.registered_ms + p->service->config->trash_keep <=
               p->service->ops->wall_ms(p->service) &&
           !hf_sessions_living(p->service->sessions, p->cluster.path, &living) &&
           hf_cluster_is_empty(ks, &p->cluster);
}

/* The cluster's own key and all keys below it. Built on the pending state, so that a
 * registration that is under way is seen. */
static void purge_clusters(struct hf_purger *p)
{
    char below[HF_PATH_MAX + 64];
    struct hf_keyspace ks = p->service->ops->pending(p->service);
    struct hf_txn txn;

    hf_txn_init(&txn);
    for (int i = 0; i < CLUSTERS_MAX && p->walks_clusters; i++) {
        p->walks_clusters = hf_cluster_next(ks, &p->cluster);
        if (!p->walks_clusters || !is_forgotten(p, ks))
            continue;
        snprintf(below, sizeof below, "%s/", p->cluster.path);
        hf_former_directories_add(ks, &p->cluster, NULL, p->service->ops->wall_ms(p->service),
                                  &txn);
        hf_txn_delete(&txn, p->cluster.path);
        hf_txn_delete_prefix(&txn, below);
        hf_log_info("cluster.forgotten",
                    "cluster=%s reason=\"the cluster has no data and no session\"",
                    hf_cluster_label(p->cluster.path).text);
    }
    purge_submit(p, &txn);
}

/* A round begins when the mark has expired, or when there are results but no mark. It ends with a
 * new mark if tombstones remain, so an idle store writes at most one record in each trash.keep. */
static void purge_results(struct hf_purger *p, uint64_t now)
{
    const struct hf_service_ops *ops = p->service->ops;
    struct hf_keyspace ks = ops->pending(p->service);
    uint64_t keep = p->service->config->trash_keep;
    struct hf_expiry_mark mark = {0};
    struct hf_txn txn;

    if (!p->walks_results) {
        if (now < p->results_ms)
            return;
        p->results_ms = now + (keep < EVERY_MS ? keep : EVERY_MS);
        if (hf_keyspace_weight(ks, HF_BYTES_OF_STRING("/clusters/")).results == 0 ||
            (hf_expiry_mark_get(ks, &mark) && mark.ms + keep > ops->wall_ms(p->service)))
            return;
        p->walks_results = true;
        p->expired_revision = mark.revision;
        p->results = (struct hf_tombstone_walk){0};
    }
    hf_txn_init(&txn);
    p->walks_results =
        hf_tombstones_expire(ks, &p->results, p->expired_revision, RESULT_STEPS, &txn);
    if (!p->walks_results && p->results.left > 0) {
        ops->confirmed(p->service, &mark.revision);
        mark.ms = ops->wall_ms(p->service);
        hf_expiry_mark_put(&txn, &mark);
    }
    purge_submit(p, &txn);
}

/* Events and runs count toward no quota, so their limits also follow the memory that limit.state
 * allows. Returns an eighth of that memory, in bytes of keys and values, or at most `bytes_max`. */
static uint64_t history_bytes_max(const struct hf_purger *p, struct hf_weight history,
                                  uint64_t bytes_max)
{
    uint64_t share = p->service->quotas.all.state / 8 *
                     (1 + history.bytes * 1000 / (hf_weight_memory(history) + 1)) / 1000;

    return share > 0 && share < bytes_max ? share : bytes_max;
}

static void purge_events(struct hf_purger *p, uint64_t now)
{
    struct hf_keyspace ks = p->service->ops->pending(p->service);
    uint64_t bytes_max = history_bytes_max(p, hf_events_weight(ks), HF_EVENTS_BYTES_MAX);
    struct hf_txn txn;

    if (!p->trims_events) {
        if (now < p->events_ms && hf_events_bytes(ks) <= bytes_max)
            return;
        p->events_ms = now + EVENTS_EVERY_MS;
        p->trim = (struct hf_events_trim){.bytes_max = bytes_max};
        p->service->ops->confirmed(p->service, &p->trim.revision);
    }
    hf_txn_init(&txn);
    p->trims_events = hf_events_trim_step(&p->trim, ks, p->service->ops->wall_ms(p->service), &txn);
    purge_submit(p, &txn);
}

static bool job_exists(void *service, struct hf_keyspace ks, const struct hf_cluster_ref *cluster,
                       const struct hf_job_run *run)
{
    return hf_run_job_exists(service, ks, cluster, run);
}

static void purge_runs(struct hf_purger *p, uint64_t now)
{
    struct hf_keyspace ks = p->service->ops->pending(p->service);
    struct hf_weight runs = hf_runs_weight(ks);
    uint64_t bytes_max = history_bytes_max(p, runs, HF_RUNS_BYTES_MAX);
    struct hf_txn txn;

    if (p->runs_ms == 0)
        p->runs_ms = now;
    if (!p->trims_runs) {
        if (now < p->runs_ms + (runs.bytes > bytes_max ? EVERY_MS : EVENTS_EVERY_MS))
            return;
        p->runs_ms = now;
        p->runs =
            (struct hf_runs_trim){.bytes_max = bytes_max, .exists = job_exists, .arg = p->service};
    }
    hf_txn_init(&txn);
    p->trims_runs = hf_runs_trim_step(&p->runs, ks, p->service->ops->wall_ms(p->service), &txn);
    purge_submit(p, &txn);
}

void hf_purger_tick(struct hf_purger *p)
{
    uint64_t now = p->service->ops->now_ms(p->service);

    if (!purger_leads(p))
        return;
    hf_purger_kick(p);
    if (p->trash_ms <= now)
        p->trash_ms = now + purge_trash(p);
    if (p->next_ms <= now) {
        p->next_ms = now + EVERY_MS;
        p->walks_clusters = true;
        p->cluster.path[0] = '\0';
    }
    if (p->walks_clusters && purger_leads(p))
        purge_clusters(p);
    if (purger_leads(p))
        purge_results(p, now);
    purge_events(p, now);
    if (purger_leads(p))
        purge_runs(p, now);
}
