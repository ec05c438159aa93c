/* A job can complete its first checkpoint and end between two listings. Such a checkpoint is therefore
 * noted when it is written, until a listing of a later state shows what has become of the job. The
 * same transaction writes the job's record, so that the next leader knows the job too. */
#include "daemon/mirror/mirrorer_parts.h"

#include "base/memory.h"
#include "loop/clock.h"
#include "rpc/patterns.h"

#include <string.h>

/* Leaves room in a transaction for a record. */
enum { TXN_SIZE_MAX = HF_TXN_SIZE_MAX - 64 * 1024 };

struct hf_mirror_arrival {
    struct hf_mirror_arrival *next;
    struct hf_mirror_order *order;
    uint64_t revision;
    bool is_recorded;
};

struct writing {
    struct hf_mirrorer *mirrorer;
    const struct hf_txn *txn;
    /* The state before the transaction, and afterwards once `is_applied` is set. */
    struct hf_keyspace ks;
    uint64_t revision;
    bool is_applied;
    /* The job of the previous key. */
    char cluster[HF_PATH_MAX];
    char id[HF_JOB_ID_SIZE];
};

static bool is_followed(const struct hf_mirrorer *m, const char *cluster, const char *id)
{
    const struct hf_tabled_job *entry = hf_job_table_find(&m->table, cluster, id);

    return entry != NULL && entry->is_listed && entry->listed.after_newest != 0;
}

static void on_put(void *arg, struct hf_bytes key)
{
    struct writing *w = arg;
    struct hf_mirrorer *m = w->mirrorer;
    char cluster[HF_PATH_MAX];
    struct hf_listed_job job = {.cluster = cluster};
    size_t at;

    if (!hf_stored_job_of_key(w->ks, m->config, key, cluster, job.id) ||
        hf_listed_job_order(&job, w->cluster, w->id) == 0 || is_followed(m, cluster, job.id) ||
        !hf_clusters_fit_path(m->clusters, cluster))
        return;
    memcpy(w->cluster, cluster, strlen(cluster) + 1);
    memcpy(w->id, job.id, sizeof w->id);
    w->is_applied = w->is_applied ||
                    (hf_txn_check(w->txn, w->ks) == HF_OK &&
                     hf_txn_apply(hf_buf_bytes(&w->txn->ops), &w->ks, w->revision, &at) == HF_OK);
    hf_auto_free struct hf_mirror_order *order = hf_malloc(sizeof *order);
    if (!w->is_applied || order == NULL || !hf_mirrorer_order(m, w->ks, &job, order))
        return;
    struct hf_mirror_arrival *arrival = hf_malloc(sizeof *arrival);
    if (arrival == NULL)
        return;
    *arrival = (struct hf_mirror_arrival){m->arrivals, order, w->revision, false};
    order = NULL;
    m->arrivals = arrival;
}

/* The record of an earlier run with the same job ID must stay. */
static void record(const struct hf_mirrorer *m, struct hf_mirror_arrival *arrival,
                   struct hf_txn *txn)
{
    const struct hf_mirror_order *order = arrival->order;
    const struct hf_mirrored_job *known =
        (const struct hf_mirrored_job *)hf_job_table_find(&m->table, order->cluster, order->id);

    arrival->is_recorded =
        (known == NULL || known->last_order == NULL) && txn->ops.size < TXN_SIZE_MAX;
    if (arrival->is_recorded)
        hf_mirrorer_record_put(txn, order, order->id, &(struct hf_mirrored_job){.ended_ms = 0});
}

void hf_mirrorer_note(struct hf_mirrorer *m, struct hf_txn *txn, struct hf_keyspace pending,
                      uint64_t revision)
{
    if (hf_txn_status(txn) != HF_OK)
        return;
    struct writing w = {
        .mirrorer = m, .txn = txn, .ks = hf_keyspace_ref(pending), .revision = revision + 1};
    const struct hf_mirror_arrival *earlier = m->arrivals;
    hf_txn_each_put(txn, on_put, &w);
    hf_keyspace_unref(w.ks);
    for (struct hf_mirror_arrival *arrival = m->arrivals; arrival != earlier;
         arrival = arrival->next)
        record(m, arrival, txn);
}

/* `first` is the first element of m->displaced that an arrival has become. */
static void end_add(struct hf_mirrorer *m, size_t first, struct hf_mirror_arrival *arrival)
{
    struct hf_mirror_order *order = arrival->order;

    for (size_t i = first; i < m->displaced_count; i++) {
        const struct hf_mirror_order *newer = m->displaced[i].last_order;
        if (strcmp(newer->id, order->id) == 0 && strcmp(newer->cluster, order->cluster) == 0)
            return;
    }
    struct hf_mirrored_job *list = hf_grow(m->displaced, m->displaced_count, sizeof *list);
    if (list == NULL)
        return;
    order->has_ended = true;
    order->held_id = 0;
    m->displaced = list;
    list[m->displaced_count++] =
        (struct hf_mirrored_job){.last_order = order, .ended_ms = hf_clock_wall_ms()};
    arrival->order = NULL;
}

/* The job's entry replaces or deletes the record. */
static void record_adopt(struct hf_mirrorer *m, const struct hf_mirror_order *order)
{
    struct hf_tabled_job *entry = hf_job_table_find(&m->table, order->cluster, order->id);

    entry = entry != NULL ? entry : hf_job_table_add(&m->table, order->cluster, order->id);
    if (entry != NULL)
        ((struct hf_mirrored_job *)entry)->saved_version = UINT64_MAX;
}

static void arrival_remove(struct hf_mirror_arrival **link)
{
    struct hf_mirror_arrival *arrival = *link;

    *link = arrival->next;
    hf_free(arrival->order);
    hf_free(arrival);
}

void hf_mirrorer_arrivals_settle(struct hf_mirrorer *m)
{
    const size_t first = m->displaced_count;

    for (struct hf_mirror_arrival **link = &m->arrivals; *link != NULL;) {
        struct hf_mirror_arrival *arrival = *link;
        const bool is_known = is_followed(m, arrival->order->cluster, arrival->order->id);
        if (!is_known && arrival->revision > m->table.revision) {
            link = &arrival->next;
            continue;
        }
        if (arrival->is_recorded)
            record_adopt(m, arrival->order);
        if (!is_known)
            end_add(m, first, arrival);
        arrival_remove(link);
    }
}

void hf_mirrorer_arrivals_clear(struct hf_mirrorer *m)
{
    while (m->arrivals != NULL)
        arrival_remove(&m->arrivals);
}
