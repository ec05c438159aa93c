/* A job's checkpoint IDs (I9 in docs/internals/invariants.md).
 *
 * A run of a job starts at 1, or after its savepoint, as in Flink. Runs with the same job ID write
 * to the same directory, so a run skips the IDs that are held: those of the checkpoints and
 * discards in the cluster's quarantines, in the trash and in the daemon's list. It must not skip
 * more, because KafkaSink opens a transaction for each skipped ID.
 *
 *   /jobs/<job>/counter   above every ID that the run has used, and above every held ID
 *   /jobs/<job>/next      the run's real position; present only while held IDs lie ahead
 *
 * Versions up to 0.7.0 skip nothing and know only `counter`, so they continue safely above the
 * held IDs. `next` repeats the value of `counter`, and is void once such a version, or the restore
 * of a backup, has changed that value.
 *
 * Only the current run creates IDs, so no ID becomes held ahead of it. The holders are therefore
 * searched only when a run starts or returns, and when it reaches a held ID. */
#include "store/catalog_parts.h"

#include "base/mutant.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define NO_ID UINT64_MAX

struct position {
    uint64_t next;
    uint64_t free_below; /* no ID from `next` up to this one, exclusive, is held */
    uint64_t counter;
};

static const struct hf_field position_fields[] = {HF_FIELD(U64, struct position, next),
                                                  HF_FIELD(U64, struct position, free_below),
                                                  HF_FIELD(U64, struct position, counter),
                                                  {0}};

static struct hf_key data_of(const char *place, const char *job)
{
    return hf_key_of(place, "/jobs/%s", job);
}

/* The lowest ID in the list that is at least `from`, or NO_ID. The key decides, so an entry that
 * cannot be read holds its ID too. */
static uint64_t list_first(struct hf_keyspace ks, const char *list, uint64_t from)
{
    struct hf_key key = hf_key_of(list, "%019" PRIu64, from);
    struct hf_keyspace_iter iter;
    struct hf_entry entry;

    hf_keyspace_seek(&iter, ks, HF_BYTES_OF_STRING(key.text));
    if (!hf_keyspace_next(&iter, &entry) ||
        !hf_bytes_start_with(entry.key, HF_BYTES_OF_STRING(list)) ||
        !hf_bytes_text(entry.key, key.text, sizeof key.text))
        return NO_ID;
    uint64_t id = strtoull(key.text + strlen(list), NULL, 10);
    return id >= from && id <= INT64_MAX ? id : NO_ID;
}

/* Bisects, because a list can have 100,000 entries. `id` is in the list. */
static uint64_t list_last(struct hf_keyspace ks, const char *list, uint64_t id)
{
    for (uint64_t end = (uint64_t)INT64_MAX + 1; id + 1 < end;) {
        uint64_t middle = id + (end - id) / 2;
        uint64_t found = list_first(ks, list, middle);
        if (found < end)
            id = found;
        else
            end = middle;
    }
    return id;
}

static struct position position_read(struct hf_keyspace ks, const char *data)
{
    struct position stored;
    struct hf_entry entry;
    uint64_t counter;

    if (!hf_value_get(ks, hf_key_of(data, "/counter").text, hf_counter_fields, &counter))
        return (struct position){.next = 1, .free_below = 1, .counter = 1};
    if (!hf_key_get(ks, hf_key_of(data, "/next").text, &entry) ||
        !hf_value_read(entry.value, position_fields, &stored) || stored.counter != counter)
        return (struct position){.next = counter, .free_below = NO_ID, .counter = counter};
    /* A move creates the key anew. An older version may have adopted the run beside other IDs. */
    if (entry.version == 1)
        stored.free_below = stored.next;
    return stored;
}

/* Versions up to 0.7.0 wrote no counter for a restored snapshot below the one that they inherited. */
static struct position position_of(struct hf_keyspace ks, const char *data)
{
    struct position position = position_read(ks, data);
    struct hf_key list = hf_key_of(data, "/checkpoints/");
    uint64_t ahead = list_first(ks, list.text, position.next);

    if (ahead != NO_ID)
        position.next = position.free_below = list_last(ks, list.text, ahead) + 1;
    return position;
}

/* `before` is where the job's keys are in `ks`. The transaction may have moved them to `data`. */
static void position_put(struct hf_edit e, const char *before, const char *data,
                         const struct position *position)
{
    struct hf_entry entry;

    hf_value_put(e.txn, hf_key_of(data, "/counter").text, hf_counter_fields, &position->counter,
                 hf_nobody);
    if (position->next < position->counter)
        hf_value_put(e.txn, hf_key_of(data, "/next").text, position_fields, position, hf_nobody);
    else if (hf_key_get(e.ks, hf_key_of(before, "/next").text, &entry))
        hf_txn_delete(e.txn, hf_key_of(data, "/next").text);
}

/* ---------------------------------------------------------------------------- held IDs */

struct search {
    struct hf_keyspace ks;
    uint64_t free;    /* advances over held IDs */
    uint64_t lowest;  /* the lowest held ID above `free`, or NO_ID */
    uint64_t highest; /* the highest one, or 0 */
};

static void list_search(struct search *s, const char *list)
{
    uint64_t id;

    while ((id = list_first(s->ks, list, s->free)) == s->free)
        s->free++;
    if (id == NO_ID)
        return;
    uint64_t last = list_last(s->ks, list, id);
    s->lowest = id < s->lowest ? id : s->lowest;
    s->highest = last > s->highest ? last : s->highest;
}

static void run_search(struct search *s, const char *data)
{
    list_search(s, hf_key_of(data, "/checkpoints/").text);
    list_search(s, hf_key_of(data, "/discards/").text);
}

/* Reads the head of each trash entry, because the trash has no index by job. */
static void holders_search(struct search *s, const char *cluster_path, const char *job)
{
    struct hf_former_walk former = {0};
    struct hf_trash_info info;
    struct hf_entry entry;
    char handed[HF_KEY_SIZE_MAX];
    char id[33] = "";

    hf_handed_path(cluster_path, job, handed);
    if (!HF_MUTANT(discarded_id_reused))
        list_search(s, handed);
    run_search(s, data_of(cluster_path, job).text);
    while (hf_former_walk_next(s->ks, cluster_path, &former))
        run_search(s, data_of(former.prefix, job).text);
    while (!HF_MUTANT(trashed_id_reused) && hf_named_next(s->ks, "/trash/", id, &entry)) {
        if (hf_trash_decode(entry.value, &info) && strcmp(info.job, job) == 0 &&
            strcmp(info.cluster, cluster_path) == 0)
            run_search(s, hf_key_of("/trash/", "%s/job", id).text);
    }
}

/* The position at the first ID from `from` on that is not held. */
static struct position position_find(struct hf_edit e, const char *job, uint64_t from)
{
    struct search s;

    for (;; from = s.free) {
        s = (struct search){.ks = e.ks, .free = from, .lowest = NO_ID};
        holders_search(&s, e.ref->path, job);
        if (s.free == from)
            break;
    }
    return (struct position){
        .next = from, .free_below = s.lowest, .counter = s.lowest == NO_ID ? from : s.highest + 1};
}

/* ------------------------------------------------------------------------- the counter */

uint64_t hf_counter_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *job)
{
    return position_of(ks, data_of(ref->path, job).text).next;
}

enum hf_status hf_counter_advance(struct hf_edit e, const char *job, uint64_t at_least,
                                  uint64_t count, uint64_t *out_from, uint64_t *out_to)
{
    struct hf_key data = data_of(e.ref->path, job);
    struct position position = position_of(e.ks, data.text);

    if (count > HF_RESERVE_MAX)
        return hf_error_set(e.err, HF_INVALID, "at most %d ids can be reserved in one call",
                            HF_RESERVE_MAX);
    if (count == 0 && at_least <= position.next && !HF_MUTANT(counter_lowered))
        return HF_OK;
    if (at_least > position.next || count == 0)
        position.next = at_least;
    if (position.next >= position.free_below)
        position = position_find(e, job, position.next);
    uint64_t from = position.next;
    if (from > (uint64_t)INT64_MAX - count - 1)
        return hf_error_set(e.err, HF_LIMIT, "the checkpoint ids of this job are exhausted");
    if (count > position.free_below - from && !HF_MUTANT(range_covers_held_id))
        count = position.free_below - from;
    position.next = HF_MUTANT(last_id_reused) && count > 0 ? from + count - 1 : from + count;
    if (position.counter < position.next)
        position.counter = position.next;
    position_put(e, data.text, data.text, &position);
    if (count > 0) {
        *out_from = from;
        *out_to = from + count - 1;
    }
    return HF_OK;
}

enum hf_status hf_catalog_counter_reserve(struct hf_edit e, const char *job, uint64_t count,
                                          uint64_t *out_from, uint64_t *out_to)
{
    if (!hf_catalog_fence(e))
        return HF_FENCED;
    if (count == 0)
        return hf_error_set(e.err, HF_INVALID, "count must be at least 1");
    enum hf_status status = hf_counter_advance(e, job, 1, count, out_from, out_to);
    return status == HF_OK ? hf_catalog_finish(e) : status;
}

void hf_counter_resume(struct hf_edit e, const char *before, const char *job)
{
    struct position stored = position_of(e.ks, before);
    struct position position = position_find(e, job, stored.next);

    if (position.counter != stored.counter || position.next != stored.next)
        position_put(e, before, data_of(e.ref->path, job).text, &position);
}

void hf_counter_reset(struct hf_edit e, const char *job)
{
    struct hf_key data = data_of(e.ref->path, job);

    hf_txn_delete(e.txn, hf_key_of(data.text, "/counter").text);
    hf_txn_delete(e.txn, hf_key_of(data.text, "/next").text);
}

uint64_t hf_counter_revision(struct hf_edit e, const char *job)
{
    struct hf_entry entry;

    return hf_key_get(e.ks, hf_key_of(e.ref->path, "/jobs/%s/counter", job).text, &entry)
               ? entry.mod_revision
               : 0;
}

uint64_t hf_counter_bound(struct hf_keyspace ks, const char *data)
{
    return position_of(ks, data).counter;
}

void hf_counter_bound_raise(struct hf_edit e, const char *data, uint64_t bound)
{
    struct position position = position_of(e.ks, data);

    if (bound <= position.counter)
        return;
    position.free_below = position.next;
    position.counter = bound;
    position_put(e, data, data, &position);
}
