/* What is remembered of jobs that unmodified Flink runs, and what to restore them from.
 *
 * A JobManager's REST interface shows counters and the newest few checkpoints, so a look may
 * come too late for some. One merge goes like this:
 *
 *    1. Another start time, or counters that went down: a new life of the job, with counters at 0.
 *    2. An id that is used once more, for a younger checkpoint: a new run (begins_again).
 *    3. Unknown checkpoints are recorded, at most as many as the counter has grown by.
 *    4. What the counter has grown by and no entry shows was missed, or, at the first look,
 *       completed before the job was watched.
 *
 * All that the next look needs is in the job's record, so another replica can go on with it. */
#include "store/observed.h"

#include "base/memory.h"
#include "base/text.h"
#include "store/catalog_parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FOLDER "/observed"

/* ------------------------------------------------------------------------------- keys */

/* "/<ns>/<cluster>" from a cluster's path: the same names stand below each prefix of this file. */
static const char *names_of(const struct hf_cluster_ref *ref)
{
    return ref->path + strlen("/clusters");
}

bool hf_observed_ref_find(struct hf_cluster_ref *ref, struct hf_keyspace ks, const char *ns,
                          const char *cluster)
{
    char ns_part[3 * HF_NAME_MAX + 4];
    char name[3 * HF_NAME_MAX + 4] = "";
    char copy[HF_NAME_MAX + 1];
    char *rest = copy;
    char *at;

    if (strchr(cluster, '/') == NULL && strstr(cluster, "%2F") == NULL)
        return hf_cluster_ref_find(ref, ks, ns, cluster);
    if (strlen(cluster) > HF_NAME_MAX || !hf_name_encode(ns, ns_part, sizeof ns_part))
        return false;
    memcpy(copy, cluster, strlen(cluster) + 1);
    while ((at = strstr(copy, "%2F")) != NULL) {
        *at = '/';
        memmove(at + 1, at + 3, strlen(at + 3) + 1);
    }
    /* Each part has to be a name. Encoded, all of them together have room. */
    for (char *part; (part = strsep(&rest, "/")) != NULL;) {
        char *end = name + strlen(name);
        if (!hf_name_encode(part, end, sizeof name - (size_t)(end - name)) ||
            !hf_percent_encode(name, sizeof name, rest != NULL ? "/" : "", ""))
            return false;
    }
    return snprintf(ref->path, sizeof ref->path, "/clusters/%s/%s", ns_part, name) < HF_PATH_MAX;
}

static struct hf_key cluster_key(const struct hf_cluster_ref *ref)
{
    return hf_key_of(FOLDER, "%s", ref->path);
}

static struct hf_key job_key(const struct hf_cluster_ref *ref, const char *job)
{
    return hf_key_of(FOLDER "/jobs", "%s/%s", names_of(ref), job);
}

/* What the keys of all checkpoints of a job begin with; job "": of the cluster. */
static struct hf_key checkpoints_prefix(const struct hf_cluster_ref *ref, const char *job)
{
    return hf_key_of(FOLDER "/checkpoints", "%s/%s%s", names_of(ref), job,
                     job[0] != '\0' ? "/" : "");
}

static struct hf_key checkpoint_key(const struct hf_cluster_ref *ref, const char *job, uint64_t run,
                                    uint64_t id)
{
    return hf_key_of(FOLDER "/checkpoints", "%s/%s/%010" PRIu64 "/%019" PRIu64, names_of(ref), job,
                     run, id);
}

void hf_observed_walk_jobs(struct hf_walk *walk, struct hf_keyspace ks,
                           const struct hf_cluster_ref *ref)
{
    hf_walk_init(walk, ks, job_key(ref, "").text, "");
}

void hf_observed_walk_checkpoints(struct hf_walk *walk, struct hf_keyspace ks,
                                  const struct hf_cluster_ref *ref, const char *job)
{
    hf_walk_init(walk, ks, checkpoints_prefix(ref, job != NULL ? job : "").text, "");
}

/* ----------------------------------------------------------------------------- values */

static const struct hf_field cluster_fields[] = {
    HF_FIELD(TEXT, struct hf_observed_cluster, url),
    HF_FIELD(TEXT, struct hf_observed_cluster, flink_version),
    HF_FIELD(U64, struct hf_observed_cluster, since_ms),
    {0}};

/* A job with its states, which are behind the fields: their number, then time and name of each. */
struct stored_job {
    struct hf_observed_job job;
    struct hf_bytes states;
};
#define NUMBER(name) HF_FIELD(U64, struct stored_job, job.name)
static const struct hf_field job_fields[] = {
    HF_FIELD(TEXT, struct stored_job, job.name),
    NUMBER(started_ms),
    NUMBER(ended_ms),
    NUMBER(first_ms),
    NUMBER(run),
    NUMBER(newest_id),
    NUMBER(newest_started_ms),
    NUMBER(completed),
    NUMBER(failed),
    NUMBER(recorded),
    NUMBER(before),
    NUMBER(missed),
    NUMBER(maybe_missed),
    NUMBER(failures),
    NUMBER(lives),
    NUMBER(interval_ms),
    NUMBER(savepoint_id),
    /* and the three behind it: retains_failed, is_final, is_counted */
    {HF_FIELD_FLAGS, offsetof(struct stored_job, job.retains), 4},
    HF_FIELD(REST, struct stored_job, states),
    {0}};

static const struct hf_field checkpoint_fields[] = {
    /* and the two behind it: is_discarded, was_restored */
    {HF_FIELD_FLAGS, offsetof(struct hf_observed_checkpoint, is_savepoint), 3},
    HF_FIELD(U64, struct hf_observed_checkpoint, started_ms),
    HF_FIELD(U64, struct hf_observed_checkpoint, completed_ms),
    HF_FIELD(U64, struct hf_observed_checkpoint, size),
    HF_FIELD(U64, struct hf_observed_checkpoint, written),
    HF_FIELD(TEXT, struct hf_observed_checkpoint, type),
    HF_FIELD(BYTES, struct hf_observed_checkpoint, path),
    {0}};

/* Writes a value unless it is there already. */
static void value_put_new(struct hf_keyspace ks, struct hf_txn *txn, const char *key,
                          const struct hf_field *fields, const void *info)
{
    struct hf_entry entry;
    hf_auto_buf struct hf_buf value = {0};

    hf_value_encode(&value, fields, info);
    if (value.failed != HF_OK || !hf_key_get(ks, key, &entry) ||
        !hf_bytes_equal(entry.value, hf_buf_bytes(&value)))
        hf_txn_put_buf(txn, key, &value, hf_nobody);
}

bool hf_observed_cluster_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                             struct hf_observed_cluster *out)
{
    return hf_value_get(ks, cluster_key(ref).text, cluster_fields, out);
}

static void job_put(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *id,
                    const struct hf_observed_job *job, struct hf_txn *txn)
{
    struct stored_job stored = {.job = *job};
    hf_auto_buf struct hf_buf states = HF_BUF(HF_VALUE_SIZE_MAX);

    hf_buf_append_u8(&states, (uint8_t)job->state_count);
    for (unsigned i = 0; i < job->state_count; i++) {
        hf_buf_append_u64(&states, job->states[i].at_ms);
        hf_buf_append_sized(&states, HF_BYTES_OF_STRING(job->states[i].name));
    }
    stored.states = hf_buf_bytes(&states);
    if (states.failed != HF_OK)
        txn->ops.failed = states.failed;
    else
        value_put_new(ks, txn, job_key(ref, id).text, job_fields, &stored);
}

bool hf_observed_job_decode(struct hf_bytes value, struct hf_observed_job *out)
{
    struct stored_job stored = {0};
    struct hf_reader reader;

    if (!hf_value_read(value, job_fields, &stored))
        return false;
    *out = stored.job;
    hf_text_mend(out->name); /* it may have been cut inside a character */
    hf_reader_init(&reader, stored.states);
    out->state_count = hf_reader_u8(&reader);
    if (out->state_count > HF_OBSERVED_STATES_MAX)
        return false;
    for (unsigned i = 0; i < out->state_count; i++) {
        out->states[i].at_ms = hf_reader_u64(&reader);
        struct hf_bytes name = hf_reader_sized(&reader);
        snprintf(out->states[i].name, sizeof out->states[i].name, "%.*s", (int)name.size,
                 (const char *)name.data);
    }
    return !reader.failed && hf_reader_left(&reader) == 0;
}

bool hf_observed_job_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *job,
                         struct hf_observed_job *out)
{
    struct hf_key key = job_key(ref, job);
    struct hf_entry entry;

    return hf_key_get(ks, key.text, &entry) && hf_observed_job_decode(entry.value, out);
}

static void checkpoint_put(const struct hf_cluster_ref *ref, const char *job,
                           const struct hf_observed_checkpoint *checkpoint, struct hf_txn *txn)
{
    struct hf_observed_checkpoint c = *checkpoint;

    if (c.path.size > HF_OBSERVED_PATH_MAX)
        c.path.size = 0;
    hf_value_put(txn, checkpoint_key(ref, job, c.run, c.id).text, checkpoint_fields, &c, hf_nobody);
}

bool hf_observed_checkpoint_decode(const struct hf_entry *entry, struct hf_observed_checkpoint *out)
{
    char tail[10 + 1 + 19 + 1];

    if (entry->key.size < sizeof tail || !hf_value_read(entry->value, checkpoint_fields, out))
        return false;
    memcpy(tail, entry->key.data + entry->key.size - (sizeof tail - 1), sizeof tail - 1);
    tail[sizeof tail - 1] = '\0';
    out->run = strtoull(tail, NULL, 10);
    out->id = strtoull(tail + 11, NULL, 10);
    out->outcome = HF_OBSERVED_COMPLETED;
    return true;
}

/* ---------------------------------------------------------------------------- clusters */

enum hf_status hf_observed_cluster_put(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                       const struct hf_observed_cluster *cluster,
                                       struct hf_txn *txn, struct hf_error *err)
{
    value_put_new(ks, txn, cluster_key(ref).text, cluster_fields, cluster);
    return hf_catalog_finish((struct hf_edit){.txn = txn, .err = err});
}

/* A cluster's key is its path below the folder "/observed". */
bool hf_observed_next(struct hf_keyspace ks, struct hf_cluster_ref *ref)
{
    const char *path = ref->path[0] != '\0' ? ref->path : "/clusters/";
    struct hf_keyspace_iter iter;
    struct hf_entry entry;

    hf_keyspace_seek(&iter, ks, HF_BYTES_OF_STRING(hf_key_of(FOLDER, "%s\x01", path).text));
    if (!hf_keyspace_next(&iter, &entry) ||
        !hf_bytes_start_with(entry.key, HF_BYTES_OF_STRING(FOLDER "/clusters/")))
        return false;
    snprintf(ref->path, sizeof ref->path, "%.*s", (int)(entry.key.size - strlen(FOLDER)),
             (const char *)entry.key.data + strlen(FOLDER));
    return true;
}

static const struct hf_field absent_fields[] = {{HF_FIELD_U64, 0, sizeof(uint64_t)}, {0}};

static struct hf_key absent_key(const struct hf_cluster_ref *ref)
{
    return hf_key_of(FOLDER "/absent", "%s", names_of(ref));
}

uint64_t hf_observed_absent_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref)
{
    uint64_t since_ms;

    return hf_value_get(ks, absent_key(ref).text, absent_fields, &since_ms) ? since_ms : 0;
}

void hf_observed_absent_put(const struct hf_cluster_ref *ref, uint64_t since_ms, struct hf_txn *txn)
{
    if (since_ms != 0)
        hf_value_put(txn, absent_key(ref).text, absent_fields, &since_ms, hf_nobody);
    else
        hf_txn_delete(txn, absent_key(ref).text);
}

void hf_observed_forget(const struct hf_cluster_ref *ref, struct hf_txn *txn)
{
    hf_observed_absent_put(ref, 0, txn);
    hf_txn_delete(txn, cluster_key(ref).text);
    hf_txn_delete_prefix(txn, job_key(ref, "").text);
    hf_txn_delete_prefix(txn, checkpoints_prefix(ref, "").text);
}

/* ----------------------------------------------------------------------------- merging */

/* What the steps of one merge share. `now` is the job's record, changed in place and written at
 * the end. */
struct merge {
    struct hf_keyspace ks;
    const struct hf_cluster_ref *ref;
    const char *job;
    const struct hf_observed_look *look;
    struct hf_observed_job *now;
    bool is_first; /* the checkpoints of this job were never looked at before */
    struct hf_txn *txn;
};

/* Whether this checkpoint is recorded. */
static bool checkpoint_stored(const struct merge *m, uint64_t run, uint64_t id,
                              struct hf_observed_checkpoint *out)
{
    struct hf_key key = checkpoint_key(m->ref, m->job, run, id);
    struct hf_entry entry;

    return hf_key_get(m->ks, key.text, &entry) && hf_observed_checkpoint_decode(&entry, out);
}

/* Adds a state only when it differs from the last one. A full list loses its oldest. */
static void state_note(struct hf_observed_job *job, const char *state, uint64_t at_ms)
{
    if (strcmp(hf_observed_state_of(job), state) == 0)
        return;
    if (job->state_count == HF_OBSERVED_STATES_MAX) {
        memmove(job->states, job->states + 1, sizeof job->states - sizeof job->states[0]);
        job->state_count--;
    }
    struct hf_observed_state *last = &job->states[job->state_count++];
    last->at_ms = at_ms;
    snprintf(last->name, sizeof last->name, "%s", state);
}

/* Whether the job was submitted anew under the same id. Ids of checkpoints only grow, also over
 * a failover, so an id that comes once more, for a checkpoint that began later, belongs to
 * another run. */
static bool begins_again(const struct merge *m)
{
    for (size_t i = 0; i < m->look->count; i++) {
        const struct hf_observed_checkpoint *c = &m->look->entries[i];
        if (c->outcome == HF_OBSERVED_COMPLETED && c->id <= m->now->newest_id &&
            c->started_ms > m->now->newest_started_ms)
            return true;
    }
    return false;
}

static int newest_first(const void *a, const void *b)
{
    const struct hf_observed_checkpoint *one = *(const struct hf_observed_checkpoint *const *)a;
    const struct hf_observed_checkpoint *other = *(const struct hf_observed_checkpoint *const *)b;

    return one->id < other->id ? 1 : one->id > other->id ? -1 : 0;
}

/* Records checkpoints that are not known yet, newest first, at most `fresh` of them: the
 * counter has grown by that many. The others were recorded once and have been pruned. Known
 * ones are written again only when they are discarded since. */
static uint64_t record_entries(struct merge *m, uint64_t fresh)
{
    const struct hf_observed_look *look = m->look;
    hf_auto_free const struct hf_observed_checkpoint **order =
        hf_calloc(look->count + 1, sizeof(void *));
    uint64_t last = UINT64_MAX;
    uint64_t recorded = 0;
    size_t count = 0;

    if (order == NULL) {
        m->txn->ops.failed = HF_NO_MEMORY;
        return 0;
    }
    for (size_t i = 0; i < look->count; i++) {
        if (look->entries[i].outcome == HF_OBSERVED_COMPLETED)
            order[count++] = &look->entries[i];
    }
    qsort(order, count, sizeof(void *), newest_first);
    for (size_t i = 0; i < count; i++) {
        struct hf_observed_checkpoint c = *order[i];
        struct hf_observed_checkpoint before;
        if (c.id == last)
            continue;
        last = c.id;
        c.run = m->now->run;
        bool known = checkpoint_stored(m, c.run, c.id, &before);
        if (known && (before.is_discarded || !c.is_discarded))
            continue;
        if (!known && recorded == fresh)
            continue;
        checkpoint_put(m->ref, m->job, &c, m->txn);
        recorded += !known;
        if (!known && c.id > m->now->newest_id) {
            m->now->newest_id = c.id;
            m->now->newest_started_ms = c.started_ms;
        }
    }
    return recorded;
}

/* A new life began with a checkpoint that no look has shown: the life before completed it after
 * the last look. Ids between the newest known one and this one may have been completed as well,
 * or have failed. */
static void record_restored(struct merge *m, struct hf_observed_merged *out)
{
    struct hf_observed_job *now = m->now;
    struct hf_observed_checkpoint known;
    uint64_t id = m->look->restored_id;
    bool is_new_zero = now->newest_id == 0 && m->look->restored_path.size > 0 &&
                       !checkpoint_stored(m, now->run, 0, &known);

    if (m->is_first || now->is_counted || (id <= now->newest_id && !is_new_zero))
        return;
    const struct hf_observed_checkpoint c = {
        .run = now->run,
        .id = id,
        .is_savepoint = m->look->restored_savepoint,
        .was_restored = true,
        .type = "",
        .path = m->look->restored_path,
    };
    out->maybe_missed = now->newest_id > 0 ? id - now->newest_id - 1 : 0;
    now->maybe_missed += out->maybe_missed;
    now->newest_id = id;
    out->recorded++;
    now->recorded++;
    checkpoint_put(m->ref, m->job, &c, m->txn);
}

/* Steps 2 to 4 of the merge. A JobManager counts from the beginning of its life, so `fresh`
 * cannot be negative here: a counter that went down has begun a new life. */
static void merge_counts(struct merge *m, struct hf_observed_merged *out)
{
    const struct hf_observed_look *look = m->look;
    struct hf_observed_job *now = m->now;

    if (begins_again(m)) {
        now->run++;
        now->newest_id = 0;
        now->newest_started_ms = 0;
    } else {
        record_restored(m, out);
    }
    uint64_t fresh = look->completed - now->completed;
    uint64_t found = fresh > 0 ? record_entries(m, fresh) : 0;
    if (m->is_first) {
        now->before = fresh - found;
    } else {
        out->missed = fresh - found;
        now->missed += out->missed;
    }
    out->recorded += found;
    now->recorded += found;
    now->completed = look->completed;
    now->failures += look->failed - now->failed;
    now->failed = look->failed;
    now->is_counted = true;
    now->savepoint_id = 0;
    for (size_t i = 0; i < look->count; i++) {
        const struct hf_observed_checkpoint *c = &look->entries[i];
        if (c->outcome == HF_OBSERVED_UNDER_WAY && c->is_savepoint && c->id > now->savepoint_id)
            now->savepoint_id = c->id;
    }
}

void hf_observed_job_give_up(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                             const char *job, uint64_t wall_ms, struct hf_txn *txn)
{
    struct hf_observed_job record;

    if (!hf_observed_job_get(ks, ref, job, &record) ||
        hf_observed_state_is_final(hf_observed_state_of(&record)))
        return;
    state_note(&record, HF_OBSERVED_GONE, wall_ms);
    job_put(ks, ref, job, &record, txn);
}

enum hf_status hf_observed_merge(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                 const char *job, const struct hf_observed_look *look,
                                 struct hf_txn *txn, struct hf_observed_merged *out,
                                 struct hf_error *err)
{
    struct merge m = {ks, ref, job, look, &out->job, false, txn};
    struct hf_observed_job *now = &out->job;

    memset(out, 0, sizeof *out);
    bool known = hf_observed_job_get(ks, ref, job, now);
    if (!known) {
        memset(now, 0, sizeof *now);
        now->first_ms = look->at_ms;
        now->run = 1;
    }
    /* Before `lives` grows below: the first life that is looked at has no earlier one whose end
     * could be missed. */
    m.is_first = now->lives <= 1 && !now->is_counted;
    out->is_new_life =
        !known || look->started_ms != now->started_ms ||
        (look->has_counts && (look->completed < now->completed || look->failed < now->failed));
    if (out->is_new_life) {
        now->lives++;
        now->completed = 0;
        now->failed = 0;
        now->is_final = false;
        now->is_counted = false;
    }
    now->started_ms = look->started_ms;
    now->ended_ms = look->ended_ms;
    snprintf(now->name, sizeof now->name, "%s", look->name);
    state_note(now, look->state, look->at_ms);
    if (look->has_config) {
        now->interval_ms = look->interval_ms;
        now->retains = look->retains;
        now->retains_failed = look->retains_failed;
    }
    if (look->is_last)
        now->is_final = true;
    if (look->has_counts)
        merge_counts(&m, out);
    job_put(ks, ref, job, now, txn);
    return hf_catalog_finish((struct hf_edit){.txn = txn, .err = err});
}

/* ----------------------------------------------------------------------------- pruning */

/* How many checkpoints a job has, and how many of them are to go. */
struct share {
    char job[HF_JOB_ID_SIZE];
    uint64_t savepoints;
    uint64_t plain;
    uint64_t drop_plain; /* the oldest of each */
    uint64_t drop_savepoints;
};

struct shares {
    struct share rows[HF_OBSERVED_JOBS_MAX + 1];
    size_t count;
    uint64_t all;
};

/* The row of the job that the rest of a key begins with. Keys of one job follow each other, so
 * only the last row is compared. NULL: more jobs than hf_observed_prune lets exist. */
static struct share *share_of(struct shares *shares, const char *rest)
{
    struct share *last = shares->count > 0 ? &shares->rows[shares->count - 1] : NULL;

    if (last != NULL && strncmp(last->job, rest, HF_JOB_ID_SIZE - 1) == 0)
        return last;
    if (shares->count == HF_COUNT_OF(shares->rows))
        return NULL;
    last = &shares->rows[shares->count++];
    snprintf(last->job, sizeof last->job, "%.32s", rest);
    return last;
}

static void shares_count(struct shares *shares, struct hf_keyspace ks,
                         const struct hf_cluster_ref *ref)
{
    struct hf_observed_checkpoint c;
    struct hf_walk walk;

    hf_observed_walk_checkpoints(&walk, ks, ref, NULL);
    while (hf_walk_step(&walk)) {
        struct share *share = share_of(shares, walk.rest);
        if (share == NULL)
            break;
        bool is_savepoint = hf_observed_checkpoint_decode(&walk.entry, &c) && c.is_savepoint;
        share->savepoints += is_savepoint;
        share->plain += !is_savepoint;
        shares->all++;
    }
}

/* How many checkpoints each job may keep, so that all together are no more than `max`. Jobs
 * that have fewer keep them all. Found by halving: the sum grows with the level. */
static uint64_t level_of(const struct shares *shares, uint64_t max)
{
    uint64_t low = 1; /* each job keeps at least one */
    uint64_t high = max > 1 ? max : 1;

    while (low < high) {
        uint64_t middle = low + (high - low + 1) / 2;
        uint64_t sum = 0;
        for (size_t i = 0; i < shares->count; i++) {
            uint64_t has = shares->rows[i].plain + shares->rows[i].savepoints;
            sum += has < middle ? has : middle;
        }
        if (sum <= max)
            low = middle;
        else
            high = middle - 1;
    }
    return low;
}

/* Plain checkpoints go first, down to one: savepoints were made on purpose, and Flink never
 * deletes them. */
static void share_cut(struct share *share, uint64_t level)
{
    uint64_t has = share->plain + share->savepoints;
    uint64_t drop = has > level ? has - level : 0;
    uint64_t spare = share->plain > 0 ? share->plain - 1 : 0;

    share->drop_plain = drop < spare ? drop : spare;
    share->drop_savepoints = drop - share->drop_plain;
    if (share->drop_savepoints > share->savepoints)
        share->drop_savepoints = share->savepoints;
}

/* Keys are in the order of run and id, so the first ones of a job are its oldest. */
static void shares_drop(struct shares *shares, struct hf_keyspace ks,
                        const struct hf_cluster_ref *ref, struct hf_txn *txn)
{
    struct hf_observed_checkpoint c;
    struct hf_walk walk;
    size_t at = 0;

    hf_observed_walk_checkpoints(&walk, ks, ref, NULL);
    while (hf_walk_step(&walk)) {
        while (at < shares->count &&
               strncmp(shares->rows[at].job, walk.rest, HF_JOB_ID_SIZE - 1) != 0)
            at++;
        if (at == shares->count)
            return;
        struct share *share = &shares->rows[at];
        bool is_savepoint = hf_observed_checkpoint_decode(&walk.entry, &c) && c.is_savepoint;
        uint64_t *left = is_savepoint ? &share->drop_savepoints : &share->drop_plain;
        if (*left == 0)
            continue;
        (*left)--;
        hf_txn_delete(txn,
                      hf_key_of("", "%.*s", (int)walk.entry.key.size, walk.entry.key.data).text);
    }
}

/* Forgets one job, with all that is known of it, when there are more than `max`: the one that
 * ended first. Running jobs stay. */
static void jobs_drop(struct hf_keyspace ks, const struct hf_cluster_ref *ref, uint64_t max,
                      struct hf_txn *txn)
{
    struct hf_observed_job job;
    struct hf_walk walk;
    char oldest[HF_JOB_ID_SIZE] = "";
    uint64_t oldest_ms = UINT64_MAX;
    uint64_t count = 0;

    hf_observed_walk_jobs(&walk, ks, ref);
    while (hf_walk_step(&walk)) {
        count++;
        if (hf_observed_job_decode(walk.entry.value, &job) && job.is_final &&
            job.ended_ms < oldest_ms) {
            oldest_ms = job.ended_ms;
            snprintf(oldest, sizeof oldest, "%.32s", walk.rest);
        }
    }
    if (count <= max || oldest[0] == '\0')
        return;
    hf_txn_delete(txn, job_key(ref, oldest).text);
    hf_txn_delete_prefix(txn, checkpoints_prefix(ref, oldest).text);
}

enum hf_status hf_observed_prune(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                 uint64_t checkpoints_max, uint64_t more, struct hf_txn *txn,
                                 struct hf_error *err)
{
    hf_auto_free struct shares *shares = hf_calloc(1, sizeof *shares);
    uint64_t jobs_max =
        checkpoints_max < HF_OBSERVED_JOBS_MAX ? checkpoints_max : HF_OBSERVED_JOBS_MAX;

    if (shares == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory to trim the checkpoint history");
    shares_count(shares, ks, ref);
    if (shares->all + more > checkpoints_max) {
        uint64_t level = level_of(shares, checkpoints_max > more ? checkpoints_max - more : 1);
        for (size_t i = 0; i < shares->count; i++)
            share_cut(&shares->rows[i], level);
        shares_drop(shares, ks, ref, txn);
    }
    jobs_drop(ks, ref, jobs_max, txn);
    return hf_txn_status(txn);
}

/* ------------------------------------------------------------------------------ advice */

const char *hf_observed_state_of(const struct hf_observed_job *job)
{
    return job->state_count > 0 ? job->states[job->state_count - 1].name : "";
}

bool hf_observed_state_is_final(const char *state)
{
    return strcmp(state, "FINISHED") == 0 || strcmp(state, "CANCELED") == 0 ||
           strcmp(state, "FAILED") == 0;
}

const char *hf_observed_why_text(enum hf_observed_why why)
{
    switch (why) {
    case HF_OBSERVED_STOPPED_WITH:
        return "the job was stopped with this savepoint: nothing was processed after it";
    case HF_OBSERVED_NEWEST:
        return "the latest completed checkpoint or savepoint";
    case HF_OBSERVED_CHECKPOINTS_GONE:
        return "the latest savepoint: Flink deleted the job's checkpoints when the job ended";
    case HF_OBSERVED_NOTHING:
        return "no restorable checkpoint or savepoint is known";
    }
    return "";
}

/* Flink's rule: when a job ends, its checkpoints are deleted unless it is configured to retain
 * them. FINISHED deletes them in any case. */
static bool checkpoints_remain(const struct hf_observed_job *job, const char *state)
{
    if (strcmp(state, "FINISHED") == 0)
        return false;
    if (strcmp(state, "CANCELED") == 0)
        return job->retains;
    return strcmp(state, "FAILED") != 0 || job->retains_failed;
}

void hf_observed_advise(struct hf_keyspace ks, const struct hf_cluster_ref *ref, const char *job,
                        const struct hf_observed_job *record, struct hf_observed_advice *out)
{
    const char *state = hf_observed_state_of(record);
    bool remain = checkpoints_remain(record, state);
    struct hf_observed_checkpoint c;
    struct hf_walk walk;
    bool newest_is_it = false;
    /* The job ended while no look could see how. */
    bool may_be_gone = !record->retains &&
                       (strcmp(state, "SUSPENDED") == 0 || strcmp(state, HF_OBSERVED_GONE) == 0);

    memset(out, 0, sizeof *out);
    out->why = HF_OBSERVED_NOTHING;
    out->runs = !hf_observed_state_is_final(state) && strcmp(state, "SUSPENDED") != 0 &&
                strcmp(state, HF_OBSERVED_GONE) != 0;
    out->savepoint_under_way = record->savepoint_id != 0 && !record->is_final;
    hf_observed_walk_checkpoints(&walk, ks, ref, job);
    while (hf_walk_step(&walk)) {
        if (!hf_observed_checkpoint_decode(&walk.entry, &c))
            continue;
        bool can = c.path.size > 0 && (c.is_savepoint || remain) && !c.is_discarded;
        /* The walk goes from old to new: in the end this is true if the newest checkpoint of
         * all is the advised one. */
        newest_is_it = can;
        if (!can)
            continue;
        out->checkpoint = c;
        out->why = HF_OBSERVED_NEWEST;
        if (c.is_savepoint) {
            out->or_else = c;
            out->has_or_else = true;
        }
    }
    out->has_or_else = out->has_or_else && may_be_gone && !out->checkpoint.is_savepoint;
    if (out->why == HF_OBSERVED_NOTHING)
        return;
    if (strcmp(out->checkpoint.type, "SYNC_SAVEPOINT") == 0 && newest_is_it &&
        strcmp(state, "FINISHED") == 0)
        out->why = HF_OBSERVED_STOPPED_WITH;
    else if (!remain)
        out->why = HF_OBSERVED_CHECKPOINTS_GONE;
}
