/* The transactions of a job's checkpoints: the list with its retention, and discards.
 *
 * A checkpoint that leaves the list becomes a discard in the same transaction. The discard
 * names its files until they are deleted, so a crash in between leaves no files without a
 * record. Its way:
 *
 *   /jobs/<job>/checkpoints/<id>   in the list
 *   /jobs/<job>/discards/<id>      its JobManager deletes the files, and strikes it off
 *   /discards/…/<job>/<id>         the daemon does: the job is gone for good, or its list was full
 *
 * Both lists of discards are bounded. A commit that would overflow the daemon's list is
 * refused. */
#include "store/catalog_parts.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "store/borrowed_files.h"
#include "store/discard_times.h"
#include "store/write_times.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static struct hf_key checkpoint_key(const struct hf_cluster_ref *ref, const char *job, uint64_t id)
{
    return hf_key_of(ref->path, "/jobs/%s/checkpoints/%019" PRIu64, job, id);
}

static struct hf_key discard_key(const struct hf_cluster_ref *ref, const char *job, uint64_t id)
{
    return hf_key_of(ref->path, "/jobs/%s/discards/%019" PRIu64, job, id);
}

static bool is_unusable(const struct hf_checkpoint_info *entry)
{
    return entry->quarantined.size > 0 && !HF_MUTANT(quarantined_counts_as_retained);
}

/* A savepoint belongs to the user, who may delete it at any time. So the newest plain
 * checkpoint stays as well, unless the job is being stopped with a savepoint and will not
 * recover. */
size_t hf_retention_plan(const struct hf_checkpoint_info *entries, size_t count,
                         uint64_t num_retained, bool *out_leaves)
{
    size_t usable = 0;
    size_t newest_plain = count; /* newest that is no savepoint */
    size_t leaving = 0;

    for (size_t i = 0; i < count; i++) {
        if (is_unusable(&entries[i]))
            continue;
        usable++;
        if (!entries[i].is_savepoint)
            newest_plain = i;
    }
    if (HF_MUTANT(retains_one_less) && num_retained > 1)
        num_retained--;
    size_t left = usable;
    size_t newer = usable;
    for (size_t i = 0; i < count; i++) {
        bool newest = i + 1 == count;
        bool keeps = i == newest_plain && !entries[count - 1].is_synchronous;
        if (is_unusable(&entries[i])) {
            out_leaves[i] = !newest && newer >= num_retained;
        } else {
            newer--;
            out_leaves[i] = left > num_retained && newer > 0 && !keeps;
            left -= out_leaves[i];
        }
        leaving += out_leaves[i];
    }
    return leaving;
}

/* Whether a commit is a repeated one. A quarantine that came in between does not make it
 * another checkpoint, and neither does the start time of a restored one (hf_discard_record_times). */
static bool checkpoint_same(const struct hf_checkpoint_info *a, const struct hf_checkpoint_info *b)
{
    return a->id == b->id &&
           (a->started_ms == b->started_ms || (a->completed_ms == 0 && b->started_ms == 0)) &&
           a->completed_ms == b->completed_ms && a->size == b->size &&
           a->discard_on_subsume == b->discard_on_subsume &&
           hf_bytes_equal(a->pointer, b->pointer) && hf_bytes_equal(a->properties, b->properties) &&
           hf_bytes_equal(a->inline_, b->inline_);
}

/* Takes one entry out of the list. It becomes a discard, unless its files are not the job's to
 * delete. */
static void checkpoint_leave(struct hf_edit e, const char *job,
                             const struct hf_checkpoint_info *info)
{
    struct hf_key key = checkpoint_key(e.ref, job, info->id);
    struct hf_key discard = discard_key(e.ref, job, info->id);

    if (!info->discard_on_subsume || HF_MUTANT(discard_not_recorded)) {
        hf_txn_delete(e.txn, key.text);
    } else if (info->inline_.size > 0) {
        /* Moved, not written anew: inline metadata has up to 512 KiB, and a few of them would
         * fill a transaction. */
        hf_txn_move_prefix(e.txn, key.text, discard.text);
    } else {
        hf_txn_delete(e.txn, key.text);
        hf_value_put(e.txn, discard.text, hf_checkpoint_fields, info, hf_nobody);
    }
}

/* Takes back what retention has planned for a held checkpoint, and for all newer ones: Flink
 * deletes shared, changelog and merged files by the oldest id that it retains, and by the newest
 * that it has subsumed. Returns the oldest id that stays for this reason, or 0. */
static uint64_t hold_apply(const struct hf_checkpoint_info *entries, size_t count,
                           const struct hf_commit *commit, bool *leaves)
{
    const bool can_hold = commit->held != 0 && count <= commit->num_retained + HF_HELD_MAX &&
                          count + 1 < HF_CHECKPOINTS_MAX;
    uint64_t keep_from = 0;
    size_t leaving = 0;

    for (size_t i = 0; i < count; i++) {
        if (keep_from == 0 && leaves[i] &&
            ((can_hold && entries[i].id == commit->held) || leaving++ == HF_HELD_RELEASE_MAX))
            keep_from = entries[i].id;
        leaves[i] = leaves[i] && keep_from == 0;
    }
    return keep_from;
}

/* Decides on the list as it will be, with the new checkpoint at its place by id. Savepoints and
 * checkpoints can complete out of order, so this is not always the end. */
static enum hf_status retention_apply(struct hf_edit e, const char *job,
                                      const struct hf_commit *commit, bool is_there,
                                      struct hf_commit_result *out)
{
    hf_auto_free struct hf_checkpoint_info *entries =
        hf_calloc(HF_CHECKPOINTS_MAX + 1, sizeof *entries);
    hf_auto_free bool *leaves = hf_calloc(HF_CHECKPOINTS_MAX + 1, sizeof *leaves);
    struct hf_walk walk;
    size_t count = 0;
    bool placed = is_there;

    if (entries == NULL || leaves == NULL)
        return hf_error_set(e.err, HF_NO_MEMORY, "no memory for the list of checkpoints");
    hf_walk_init(&walk, e.ks, hf_key_of(e.ref->path, "/jobs/%s", job).text, "/checkpoints/");
    while (hf_walk_step(&walk) && count < HF_CHECKPOINTS_MAX) {
        struct hf_checkpoint_info info;
        if (!hf_checkpoint_decode(walk.entry.value, &info))
            return hf_error_set(e.err, HF_CORRUPT, "the stored entry of checkpoint %s is corrupt",
                                walk.rest);
        if (!placed && info.id > commit->checkpoint.id) {
            entries[count++] = commit->checkpoint;
            placed = true;
        }
        entries[count++] = info;
    }
    if (count >= HF_CHECKPOINTS_MAX)
        return hf_error_set(e.err, HF_LIMIT, "a job can retain at most %d checkpoints",
                            HF_CHECKPOINTS_MAX - 1);
    if (!placed)
        entries[count++] = commit->checkpoint;
    if (commit->num_retained > 0)
        hf_retention_plan(entries, count, commit->num_retained, leaves);
    if (commit->can_hold)
        out->keep_from = hold_apply(entries, count, commit, leaves);
    for (size_t i = 0; i < count; i++) {
        if (!leaves[i])
            continue;
        /* The newest entry never leaves. */
        const struct hf_checkpoint_info *next = &entries[i + 1];
        hf_discard_record_times(
            &entries[i],
            next->completed_ms != 0 ? next->completed_ms : commit->checkpoint.completed_ms,
            next->id == entries[i].id + 1);
        checkpoint_leave(e, job, &entries[i]);
        out->subsumed[out->subsumed_count++] = entries[i].id;
    }
    return HF_OK;
}

/* Walks the keys: the lists are bounded, so this is at most HF_HANDED_MAX steps. */
static size_t count_below(struct hf_keyspace ks, const char *prefix)
{
    struct hf_walk walk;
    size_t count = 0;

    hf_walk_init(&walk, ks, prefix, "");
    while (hf_walk_step(&walk))
        count++;
    return count;
}

/* Makes room in the job's list of discards for `more`: a full one gives its oldest to the
 * daemon. HF_LIMIT: the daemon's list is full too. Then no files are being deleted, and the
 * storage would fill up unseen. */
static enum hf_status discards_hand_over(struct hf_edit e, const char *job, size_t more)
{
    struct hf_key below = hf_key_of(e.ref->path, "/jobs/%s/discards/", job);
    char handed[HF_KEY_SIZE_MAX];
    struct hf_walk walk;

    if (more == 0 || count_below(e.ks, below.text) + more <= HF_DISCARDS_MAX)
        return HF_OK;
    hf_handed_path(e.ref->path, job, handed);
    if (count_below(e.ks, handed) + HF_HANDED_BLOCK > HF_HANDED_MAX)
        return hf_error_set(e.err, HF_LIMIT,
                            "%d checkpoints of this job are waiting for deletion, and neither its "
                            "JobManager nor Holdfast can delete them: see `holdfast gc status`",
                            HF_DISCARDS_MAX + HF_HANDED_MAX);
    hf_walk_init(&walk, e.ks, below.text, "");
    for (int i = 0; i < HF_HANDED_BLOCK && hf_walk_step(&walk); i++) {
        struct hf_key to = hf_key_of(handed, "%s", walk.rest);
        hf_txn_move_prefix(e.txn, hf_key_of(below.text, "%s", walk.rest).text, to.text);
    }
    return HF_OK;
}

static struct hf_key discards_of(const char *cluster_path, const char *job)
{
    return hf_key_of(cluster_path, "/jobs/%s/discards/", job);
}

/* Returns how many of them were in the list. Unknown ids are skipped: a JobManager reports a
 * discard again when the answer was lost. */
static uint64_t discards_strike(struct hf_keyspace ks, const char *list, const uint64_t *ids,
                                size_t count, struct hf_txn *txn)
{
    struct hf_entry entry;
    uint64_t struck = 0;

    for (size_t i = 0; i < count; i++) {
        struct hf_key key = hf_key_of(list, "%019" PRIu64, ids[i]);
        if (!hf_key_get(ks, key.text, &entry))
            continue;
        hf_txn_delete(txn, key.text);
        struck++;
    }
    return struck;
}

bool hf_run_begin(struct hf_edit e, const char *before, const char *job)
{
    char handed[HF_KEY_SIZE_MAX];

    if (hf_any_below(e.ks, hf_key_of(before, "/checkpoints/").text))
        return false;
    hf_counter_reset(e, job);
    hf_handed_path(e.ref->path, job, handed);
    hf_txn_move_prefix(e.txn, discards_of(e.ref->path, job).text, handed);
    return true;
}

/* Whether the commit is the snapshot that a job is being restored from. Its ID comes from another
 * run, so a discard with that ID does not make the commit a repetition or a conflict. */
static bool is_restore(struct hf_edit e, const char *job, const struct hf_checkpoint_info *info)
{
    return info->started_ms == 0 && info->completed_ms == 0 &&
           !hf_any_below(e.ks, hf_key_of(e.ref->path, "/jobs/%s/checkpoints/", job).text);
}

/* The JobManager has deleted the files. The daemon also strikes off a claimed savepoint whose files
 * it leaves. */
static uint64_t discards_deleted(struct hf_edit e, const char *job, const uint64_t *ids,
                                 size_t count)
{
    struct hf_entry entry;

    for (size_t i = 0; i < count; i++) {
        if (hf_key_get(e.ks, discard_key(e.ref, job, ids[i]).text, &entry))
            hf_restored_note_deletion(e.ks, entry.value, e.txn);
    }
    return discards_strike(e.ks, discards_of(e.ref->path, job).text, ids, count, e.txn);
}

enum hf_status hf_catalog_commit(struct hf_edit e, const char *job, const struct hf_commit *commit,
                                 struct hf_commit_result *out)
{
    struct hf_checkpoint_info there;
    struct hf_entry entry;
    uint64_t id = commit->checkpoint.id;
    struct hf_key key = checkpoint_key(e.ref, job, id);
    enum hf_status status;

    out->subsumed_count = 0;
    out->keep_from = 0;
    out->from = 0;
    out->to = 0;
    if (HF_MUTANT(dedupe_before_fence) && hf_key_get(e.ks, key.text, &entry) &&
        hf_checkpoint_decode(entry.value, &there) && checkpoint_same(&there, &commit->checkpoint))
        return HF_OK;
    if (!hf_catalog_fence(e))
        return HF_FENCED;
    bool is_discarded = hf_key_get(e.ks, discard_key(e.ref, job, id).text, &entry);
    if (is_discarded && is_restore(e, job, &commit->checkpoint)) {
        /* Unlike a JobManager, the daemon keeps the files while a job needs them. */
        char handed[HF_KEY_SIZE_MAX];
        hf_handed_path(e.ref->path, job, handed);
        hf_txn_move_prefix(e.txn, discard_key(e.ref, job, id).text,
                           hf_key_of(handed, "%019" PRIu64, id).text);
        is_discarded = false;
    }
    if (is_discarded) {
        if (!hf_checkpoint_decode(entry.value, &there) ||
            !checkpoint_same(&there, &commit->checkpoint))
            return hf_error_set(
                e.err, HF_EXISTS,
                "checkpoint %" PRIu64 " was already committed with different content", id);
        /* Committed and subsumed already: the answer was lost, the work is done. */
    } else {
        bool is_there = hf_key_get(e.ks, key.text, &entry);
        if (is_there && (!hf_checkpoint_decode(entry.value, &there) ||
                         !checkpoint_same(&there, &commit->checkpoint)))
            return hf_error_set(e.err, HF_EXISTS,
                                "checkpoint %" PRIu64 " exists with different content", id);
        if (!is_there) {
            hf_value_put(e.txn, key.text, hf_checkpoint_fields, &commit->checkpoint, hf_nobody);
            hf_borrowed_note(e.ks, job, &commit->checkpoint, e.txn);
            hf_restored_note(e.ks, hf_key_of(e.ref->path, "/jobs/%s", job).text,
                             hf_counter_get(e.ks, e.ref, job), &commit->checkpoint, e.txn);
        }
        status = retention_apply(e, job, commit, is_there, out);
        if (status == HF_OK)
            status = discards_hand_over(e, job, out->subsumed_count);
        if (status != HF_OK)
            return status;
    }
    discards_deleted(e, job, commit->discarded, commit->discarded_count);
    status = hf_counter_advance(e, job, id + 1, commit->reserve, &out->from, &out->to);
    return status == HF_OK ? hf_catalog_finish(e) : status;
}

enum hf_status hf_catalog_checkpoint_delete(struct hf_edit e, const char *job, uint64_t id,
                                            bool *out_removed)
{
    struct hf_checkpoint_info info;
    struct hf_entry entry;
    struct hf_key key = checkpoint_key(e.ref, job, id);
    enum hf_status status = HF_OK;

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    *out_removed = hf_key_get(e.ks, key.text, &entry) && hf_checkpoint_decode(entry.value, &info);
    if (*out_removed) {
        uint64_t noted_ms;
        /* A time that is too early only keeps the files. */
        if (!hf_times_last(e.ks, &(uint64_t){0}, &noted_ms))
            noted_ms = HF_DISCARD_EARLIEST_MS;
        hf_discard_record_times(
            &info, noted_ms,
            hf_key_get(e.ks, checkpoint_key(e.ref, job, id + 1).text, &(struct hf_entry){0}));
        checkpoint_leave(e, job, &info);
        status = discards_hand_over(e, job, 1);
    }
    return status == HF_OK ? hf_catalog_finish(e) : status;
}

enum hf_status hf_catalog_checkpoints_clear(struct hf_edit e, const char *job,
                                            uint64_t *out_removed)
{
    struct hf_key below = hf_key_of(e.ref->path, "/jobs/%s/checkpoints/", job);

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    *out_removed = count_below(e.ks, below.text);
    if (*out_removed > 0)
        hf_txn_delete_prefix(e.txn, below.text);
    return hf_catalog_finish(e);
}

enum hf_status hf_catalog_checkpoint_quarantine(struct hf_edit e, const char *job, uint64_t id,
                                                const char *reason)
{
    struct hf_checkpoint_info info;
    struct hf_entry entry;
    struct hf_key key = checkpoint_key(e.ref, job, id);

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    if (!hf_key_get(e.ks, key.text, &entry) || !hf_checkpoint_decode(entry.value, &info))
        return hf_error_set(e.err, HF_NOT_FOUND, "checkpoint %" PRIu64 " is not in the list", id);
    info.quarantined = HF_BYTES_OF_STRING(reason);
    hf_value_put(e.txn, key.text, hf_checkpoint_fields, &info, hf_nobody);
    return hf_catalog_finish(e);
}

enum hf_status hf_catalog_discards_done(struct hf_edit e, const char *job, const uint64_t *ids,
                                        size_t count, uint64_t *out_struck)
{
    if (!hf_catalog_fence(e))
        return HF_FENCED;
    *out_struck = discards_deleted(e, job, ids, count);
    return hf_catalog_finish(e);
}

/* A discard may have moved from the job's list to the daemon's while its files were being
 * deleted, so both are looked at. A restored snapshot can have the ID of an earlier run's discard.
 * Then both lists have that ID, and the collector has taken the one in the daemon's list. */
void hf_catalog_discards_collected(struct hf_keyspace ks, const char *cluster_path, const char *job,
                                   const uint64_t *ids, size_t count, struct hf_txn *txn)
{
    char handed[HF_KEY_SIZE_MAX];

    hf_handed_path(cluster_path, job, handed);
    for (size_t i = 0; i < count; i++) {
        if (discards_strike(ks, handed, &ids[i], 1, txn) == 0)
            discards_strike(ks, discards_of(cluster_path, job).text, &ids[i], 1, txn);
    }
}

enum hf_job_state hf_job_state_get(struct hf_keyspace ks, const struct hf_cluster_ref *ref,
                                   const char *job)
{
    struct hf_payload_info graph;
    struct hf_result_info result;
    bool has_graph = hf_payload_get(ks, ref, "graphs", job, &graph);

    /* A tombstone with a graph: the job was submitted again under its id, and runs. */
    if (hf_result_get(ks, ref, "results", job, &result)) {
        if (result.state == HF_RESULT_DIRTY)
            return HF_JOB_ENDING;
        if (result.state == HF_RESULT_CLEAN || !has_graph)
            return HF_JOB_ENDED;
    }
    if (!has_graph)
        return HF_JOB_NO_GRAPH;
    return graph.quarantined[0] != '\0' ? HF_JOB_QUARANTINED : HF_JOB_RUNNING;
}

enum hf_status hf_catalog_counter_raise(struct hf_edit e, const char *job, uint64_t to,
                                        uint64_t *out_next)
{
    uint64_t from = 0;
    uint64_t last = 0;

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    enum hf_status status = hf_counter_advance(e, job, to, 0, &from, &last);
    if (status != HF_OK)
        return status;
    uint64_t next = hf_counter_get(e.ks, e.ref, job);
    *out_next = next < to ? to : next;
    hf_restored_note_raise(e.ks, hf_key_of(e.ref->path, "/jobs/%s", job).text, to, e.txn);
    return hf_catalog_finish(e);
}
