/* Keeps the records of runs within their limits. A cluster's limit is enforced when one of its runs
 * ends, and the total size by a trim in the background. */
#include "store/former_directories.h"
#include "store/runs_parts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    EVICTED = HF_RUNS_ENDED_MAX / 8, /* at a time, so that the search for them is rare */
    TRIM_STEPS = 4096,               /* entries that one step of a trim reads ... */
    TRIM_OPS = 512,                  /* ... and changes */
    HOUR_MS = 60 * 60 * 1000,
};

/* Runs with a lower value are deleted first. */
enum worth { WITHOUT_STATE, HAS_SUCCESSOR, LAST_STATE };

static bool is_newest(struct hf_keyspace ks, const char *cluster_path, const struct hf_job_run *run)
{
    struct hf_job_run newest;

    return hf_runs_newest(ks, cluster_path, run->job, &newest) &&
           newest.started_ms == run->started_ms;
}

static bool is_last_of_name(struct hf_keyspace ks, const char *cluster_path,
                            const struct hf_job_run *run)
{
    char job[HF_JOB_ID_SIZE];

    return hf_runs_named(ks, cluster_path, run->name, job) && strcmp(job, run->job) == 0;
}

static enum worth worth_of(struct hf_keyspace ks, const char *cluster_path,
                           const struct hf_job_run *run)
{
    if (hf_runs_state_left(run).size == 0)
        return run->status == HF_RUN_FAILED && run->flags.has_checkpoint ? HAS_SUCCESSOR
                                                                         : WITHOUT_STATE;
    return is_newest(ks, cluster_path, run) &&
                   (run->name.size == 0 || is_last_of_name(ks, cluster_path, run))
               ? LAST_STATE
               : HAS_SUCCESSOR;
}

static struct hf_key key_of(const struct hf_entry *entry)
{
    return hf_key_of("", "%.*s", (int)entry->key.size, (const char *)entry->key.data);
}

void hf_runs_delete(struct hf_keyspace ks, const struct hf_entry *entry, struct hf_txn *txn)
{
    struct hf_cluster_ref cluster;
    struct hf_job_run newest;
    struct hf_job_run run;

    hf_txn_delete(txn, key_of(entry).text);
    if (!hf_runs_decode(entry, &cluster, &run) ||
        !hf_runs_newest(ks, cluster.path, run.job, &newest))
        return;
    bool has_successor = newest.started_ms != run.started_ms;
    if (!has_successor)
        hf_runs_notices_delete(ks, cluster.path, run.job, txn);
    if (is_last_of_name(ks, cluster.path, &run) &&
        !(has_successor && hf_bytes_equal(newest.name, run.name)))
        hf_txn_delete(txn, hf_runs_name_key(cluster.path, run.name).text);
}

/* ------------------------------------------------------------------------------ a cluster */

struct candidate {
    enum worth worth;
    uint64_t revision;
    struct hf_bytes key;
    struct hf_bytes value;
};

static int by_worth(const void *a, const void *b)
{
    const struct candidate *one = a;
    const struct candidate *other = b;

    if (one->worth != other->worth)
        return one->worth < other->worth ? -1 : 1;
    return (one->revision > other->revision) - (one->revision < other->revision);
}

void hf_runs_make_room(struct hf_keyspace ks, const char *cluster_path, struct hf_txn *txn)
{
    struct hf_key prefix = hf_runs_key(HF_RUNS_ENDED, cluster_path, "");
    struct candidate all[HF_RUNS_ENDED_MAX];
    struct hf_job_run run;
    struct hf_walk walk;
    size_t count = 0;

    if (hf_keyspace_weight(ks, HF_BYTES_OF_STRING(prefix.text)).entries < HF_RUNS_ENDED_MAX)
        return;
    for (hf_walk_init(&walk, ks, prefix.text, ""); count < HF_COUNT_OF(all) && hf_walk_step(&walk);)
        all[count++] = (struct candidate){
            hf_runs_decode(&walk.entry, NULL, &run) ? worth_of(ks, cluster_path, &run)
                                                    : HAS_SUCCESSOR,
            walk.entry.create_revision, walk.entry.key, walk.entry.value};
    qsort(all, count, sizeof *all, by_worth);
    for (size_t i = 0; i < EVICTED && i < count; i++)
        hf_runs_delete(ks, &(struct hf_entry){.key = all[i].key, .value = all[i].value}, txn);
}

/* ------------------------------------------------------------------------- the total size */

/* The first pass reads all entries. Each further pass reads one namespace, and deletes its runs up
 * to that worth and from that age on, until the namespace has reached its goal. */
static const struct {
    enum worth worth;
    uint64_t hours;
} passes[] = {
    {WITHOUT_STATE, 24 * HF_RUNS_DAYS_MAX},
    {WITHOUT_STATE, 24 * 7},
    {WITHOUT_STATE, 24},
    {WITHOUT_STATE, 1},
    {WITHOUT_STATE, 0},
    {HAS_SUCCESSOR, 24 * 7},
    {HAS_SUCCESSOR, 0},
    {LAST_STATE, 24 * 30},
    {LAST_STATE, 24 * 7},
    {LAST_STATE, 24},
    {LAST_STATE, 1},
    {LAST_STATE, 0},
};

static uint64_t bytes_below(struct hf_keyspace ks, const char *prefix)
{
    return hf_keyspace_weight(ks, HF_BYTES_OF_STRING(prefix)).bytes;
}

static bool is_below(const struct hf_entry *entry, const char *prefix)
{
    return hf_bytes_start_with(entry->key, HF_BYTES_OF_STRING(prefix));
}

static bool is_old(const struct hf_job_run *run, unsigned pass, uint64_t wall_ms)
{
    return passes[pass].hours == 0 || run->ended_ms + passes[pass].hours * HOUR_MS <= wall_ms;
}

static void entry_expire(const struct hf_runs_trim *trim, struct hf_keyspace ks,
                         const struct hf_entry *entry, uint64_t wall_ms, struct hf_txn *txn)
{
    struct hf_run_notice notice;
    struct hf_cluster_ref cluster;
    struct hf_job_run run;

    if (is_below(entry, HF_RUNS_NOTICES)) {
        if (hf_value_read(entry->value, hf_notice_fields, &notice) && notice.until_ms <= wall_ms)
            hf_txn_delete(txn, key_of(entry).text);
    } else if (is_below(entry, HF_RUNS_ENDED)) {
        if (hf_runs_decode(entry, NULL, &run) && is_old(&run, 0, wall_ms))
            hf_runs_delete(ks, entry, txn);
    } else if (hf_former_directory_has_expired(ks, entry->key)) {
        hf_txn_delete(txn, key_of(entry).text);
    } else if (is_below(entry, HF_RUNS_OPEN) && hf_runs_decode(entry, &cluster, &run) &&
               !trim->exists(trim->arg, ks, &cluster, &run)) {
        struct hf_run_edit edit = {
            .ks = ks, .cluster_path = cluster.path, .txn = txn, .wall_ms = wall_ms};
        hf_runs_abandon(&edit, run.job);
    }
}

/* False: the pass is complete. */
static bool pass_continue(struct hf_runs_trim *trim, struct hf_keyspace ks, uint64_t wall_ms,
                          struct hf_txn *txn)
{
    uint64_t bytes = trim->pass > 0 ? bytes_below(ks, trim->range) : 0;
    struct hf_cluster_ref cluster;
    struct hf_job_run run;
    struct hf_walk walk;

    hf_walk_init(&walk, ks, trim->pass > 0 ? trim->range : HF_RUNS, "");
    if (trim->cursor[0] != '\0')
        hf_keyspace_seek(&walk.iter, ks, HF_BYTES_OF_STRING(trim->cursor));
    for (unsigned steps = 0; hf_walk_step(&walk); steps++) {
        const struct hf_entry *entry = &walk.entry;
        if (steps == TRIM_STEPS || txn->op_count >= TRIM_OPS) {
            snprintf(trim->cursor, sizeof trim->cursor, "%s", key_of(entry).text);
            return true;
        }
        if (trim->pass == 0) {
            entry_expire(trim, ks, entry, wall_ms, txn);
        } else if (bytes <= trim->range_bytes) {
            break;
        } else if (!hf_runs_decode(entry, &cluster, &run) ||
                   (is_old(&run, trim->pass, wall_ms) &&
                    worth_of(ks, cluster.path, &run) <= passes[trim->pass].worth)) {
            hf_runs_delete(ks, entry, txn);
            bytes -= entry->key.size + entry->value.size;
        }
    }
    trim->cursor[0] = '\0';
    return false;
}

/* Chooses the namespace with the most ended runs, which loses at most an eighth of them before the
 * next choice. False: there is nothing to trim. */
static bool range_choose(struct hf_runs_trim *trim, struct hf_keyspace ks)
{
    uint64_t goal = trim->is_over ? trim->bytes_max - trim->bytes_max / 8 : trim->bytes_max;
    uint64_t total = bytes_below(ks, HF_RUNS);
    uint64_t most = 0;
    struct hf_walk walk;

    if (total <= goal)
        return false;
    trim->is_over = true;
    for (hf_walk_init(&walk, ks, HF_RUNS_ENDED, ""); hf_walk_step(&walk);) {
        struct hf_key ns =
            hf_key_of(HF_RUNS_ENDED, "%.*s/", (int)strcspn(walk.rest, "/"), walk.rest);
        uint64_t bytes = bytes_below(ks, ns.text);
        if (bytes > most) {
            most = bytes;
            snprintf(trim->range, sizeof trim->range, "%s", ns.text);
        }
        /* '0' follows '/' in ASCII. */
        ns.text[strlen(ns.text) - 1] = '0';
        hf_keyspace_seek(&walk.iter, ks, HF_BYTES_OF_STRING(ns.text));
    }
    uint64_t excess = total - goal < most / 8 + 1 ? total - goal : most / 8 + 1;
    trim->range_bytes = most > excess ? most - excess : 0;
    trim->pass = 1;
    return most > 0;
}

/* A choice begins a step, so that it sees the deletions of the step before. */
bool hf_runs_trim_step(struct hf_runs_trim *trim, struct hf_keyspace ks, uint64_t wall_ms,
                       struct hf_txn *txn)
{
    bool is_done = trim->pass == HF_COUNT_OF(passes) ||
                   (trim->pass > 0 && bytes_below(ks, trim->range) <= trim->range_bytes);

    if (is_done) {
        trim->cursor[0] = '\0';
        if (!range_choose(trim, ks))
            return false;
    }
    if (!pass_continue(trim, ks, wall_ms, txn))
        trim->pass = trim->pass > 0 ? trim->pass + 1 : HF_COUNT_OF(passes);
    return true;
}
