/* A job can end while no replica leads, and its last copy can outlast a leader. Each mirrored job
 * therefore has a record. It is written when the job has its first checkpoint, when its directory
 * becomes known and when it ends, and is deleted after the last copy. */
#include "daemon/mirror/mirrorer_parts.h"

#include "base/memory.h"
#include "base/text.h"
#include "loop/clock.h"
#include "rpc/patterns.h"
#include "store/mirror_records.h"
#include "store/value.h"

#include <stdio.h>
#include <string.h>

enum { RECORDS_PER_TXN = 200, SAVE_PAUSE_MS = 1000 };

/* Changes whenever the record has to be written. 0: the job needs no record. */
static uint64_t record_version(const struct hf_mirrored_job *job)
{
    if (job->last_order == NULL && (!job->entry.is_listed || job->entry.listed.after_newest == 0))
        return 0;
    return (job->directory + job->ended_ms) | 1;
}

static void job_load(void *arg, const char *cluster, const char *id,
                     const struct hf_mirror_duty *duty)
{
    struct hf_mirrorer *m = arg;
    struct hf_mirror_order *order = hf_calloc(1, sizeof *order);
    struct hf_mirrored_job *job =
        order != NULL ? (struct hf_mirrored_job *)hf_job_table_add(&m->table, cluster, id) : NULL;

    if (job == NULL || !hf_clusters_fit_path(m->clusters, cluster) ||
        !hf_bytes_text(duty->checkpoint, order->uri, sizeof order->uri)) {
        hf_free(order);
        if (job != NULL)
            job->saved_version = UINT64_MAX;
        return;
    }
    snprintf(order->cluster, sizeof order->cluster, "%s", cluster);
    (void)hf_bytes_text(duty->id, order->id, sizeof order->id);
    (void)hf_bytes_text(duty->name, order->name, sizeof order->name);
    (void)hf_bytes_text(duty->flink_version, order->flink_version, sizeof order->flink_version);
    (void)hf_bytes_text(duty->owner, order->owner.name, sizeof order->owner.name);
    order->is_handle = duty->flags.is_handle;
    order->completed_ms = duty->completed_ms;
    order->has_ended = true; /* unless the first listing has a checkpoint of the job */
    job->last_order = order;
    job->ended_ms = duty->ended_ms;
    job->was_mirrored = duty->flags.was_mirrored;
    job->is_inherited = true;
    job->entry.task.storage = hf_task_storage(order->uri);
    if (duty->directory.size > 0)
        job->progress.directory =
            hf_strndup((const char *)duty->directory.data, duty->directory.size);
    hf_mirrored_job_note_directory(job);
    job->saved_version = record_version(job);
}

void hf_mirrorer_records_load(struct hf_mirrorer *m)
{
    const struct hf_keyspace ks = m->service->ops->confirmed(m->service, NULL);
    struct hf_walk walk;

    json_object_clear(m->marks);
    for (hf_walk_init(&walk, ks, HF_MIRROR_MARKS_PREFIX, ""); hf_walk_step(&walk);) {
        if (hf_bytes_equal(walk.entry.value, HF_BYTES_OF_STRING(m->canonical)))
            json_object_set_new(m->marks, walk.rest, json_true());
    }
    hf_mirror_duties_each(ks, job_load, m);
}

void hf_mirrorer_record_put(struct hf_txn *txn, const struct hf_mirror_order *order,
                            const char *key, const struct hf_mirrored_job *job)
{
    const struct hf_mirror_duty duty = {
        .id = HF_BYTES_OF_STRING(order->id),
        .name = HF_BYTES_OF_STRING(order->name),
        .flink_version = HF_BYTES_OF_STRING(order->flink_version),
        .owner = HF_BYTES_OF_STRING(order->owner.name),
        .checkpoint = HF_BYTES_OF_STRING(order->uri),
        .flags = {order->is_handle, job->was_mirrored},
        .completed_ms = order->completed_ms,
        .directory = HF_BYTES_OF_STRING(hf_text_or(job->progress.directory, "")),
        .ended_ms = job->ended_ms};

    hf_mirror_duty_put(txn, order->cluster, key, &duty);
}

/* False: the job has just ended, which the next listing shows. */
static bool job_put(struct hf_mirrorer *m, const struct hf_mirrored_job *job)
{
    struct hf_mirror_order current;
    const struct hf_mirror_order *order = job->last_order != NULL ? job->last_order : &current;

    if (order == &current && !hf_mirrorer_order(m, m->service->ops->confirmed(m->service, NULL),
                                                &job->entry.listed, &current))
        return false;
    hf_mirrorer_record_put(&m->save.txn, order, job->entry.listed.id, job);
    return true;
}

/* After a change of the leader, the table has no entry that is being saved. */
static void save_done(struct hf_internal_txn *save, enum hf_status status)
{
    struct hf_mirrorer *m = HF_CONTAINER_OF(save, struct hf_mirrorer, save);

    m->is_saving = false;
    m->saves_at = status == HF_OK ? 0 : hf_clock_now_ms() + SAVE_PAUSE_MS;
    for (void *at = json_object_iter(m->marks); at != NULL && status != HF_OK;
         at = json_object_iter_next(m->marks, at))
        json_object_iter_set_new(m->marks, at, json_false());
    for (size_t i = 0; i < m->table.count; i++) {
        struct hf_mirrored_job *job = hf_mirrorer_job(m, i);
        if (job->is_saving && status != HF_OK)
            job->saved_version = UINT64_MAX;
        job->is_saving = false;
    }
}

static void marks_put(struct hf_mirrorer *m)
{
    char key[sizeof HF_MIRROR_MARKS_PREFIX + HF_MIRROR_PREFIX_SIZE];

    for (void *at = json_object_iter(m->marks); at != NULL;
         at = json_object_iter_next(m->marks, at)) {
        if (json_is_true(json_object_iter_value(at)))
            continue;
        snprintf(key, sizeof key, HF_MIRROR_MARKS_PREFIX "%s", json_object_iter_key(at));
        hf_txn_put(&m->save.txn, key, HF_BYTES_OF_STRING(m->canonical));
        json_object_iter_set_new(m->marks, at, json_true());
    }
}

void hf_mirrorer_records_save(struct hf_mirrorer *m)
{
    const size_t count = m->table.count;
    bool adds = false;

    if (m->is_saving || hf_clock_now_ms() < m->saves_at)
        return;
    hf_internal_txn_init(&m->save);
    marks_put(m);
    /* A record may be deleted only after that of its substitute has been written. */
    for (size_t k = 2 * count; k-- > 0 && m->save.txn.op_count < RECORDS_PER_TXN;) {
        struct hf_mirrored_job *job = hf_mirrorer_job(m, k % count);
        const uint64_t version = record_version(job);
        if ((version != 0) != (k >= count))
            continue;
        if (version == 0 && job->saved_version == 0 && !job->entry.is_listed) {
            hf_job_table_remove(&m->table, &job->entry);
        } else if (version != job->saved_version && (version == 0 || job_put(m, job))) {
            if (version == 0)
                hf_mirror_duty_delete(&m->save.txn, job->entry.listed.cluster,
                                      job->entry.listed.id);
            adds = adds || version != 0;
            job->saved_version = version;
            job->is_saving = true;
        }
    }
    m->save.submission.makes_room = !adds;
    if (m->save.txn.op_count > 0 && hf_txn_status(&m->save.txn) == HF_OK) {
        m->is_saving = true;
        hf_internal_txn_submit(&m->save, m->service, save_done);
        return;
    }
    if (hf_txn_status(&m->save.txn) != HF_OK)
        save_done(&m->save, HF_NO_MEMORY);
    hf_internal_txn_release(&m->save);
}
