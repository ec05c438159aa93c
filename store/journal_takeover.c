/* From an election to the first record of an own epoch; the header draws the states.
 *
 *    1. The newest snapshot is loaded, and the records after it are replayed.
 *    2. At the first free slot, what was read is made durable, and a look behind the slot tells
 *       the end of the log from a record that the store has lost.
 *    3. Our seal in that slot ends the epoch before ours.
 *    4. If the newest snapshot is still the same, the free slot was really the end.
 *    5. The first record of the new epoch is written, and clients are served. */
#include "store/journal_parts.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "store/moved.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define EPOCH_KEY "/meta/epoch"
#define REMEDY                                                                                     \
    "; nothing was changed. Restore this object from a backup of the store. If you can afford to " \
    "lose all later changes, see docs/operations/README.md"

static void replay_go_on(struct hf_journal *j);
static void epoch_open(struct hf_journal *j);

void hf_journal_reads_drop(struct hf_journal *j)
{
    for (size_t i = 0; i < HF_JOURNAL_READ_AHEAD; i++)
        hf_free(j->reads[i].data);
    memset(j->reads, 0, sizeof j->reads);
    j->replay_at_ms = 0;
}

/* Stops for good: damaged or foreign data need a person, and a new takeover would read the same
 * bytes. `object` is the name to restore; the error tells it together with the remedy. */
static void takeover_halt(struct hf_journal *j, enum hf_status status, const char *object,
                          const struct hf_error *error)
{
    char text[HF_ERROR_TEXT_MAX];

    snprintf(text, sizeof text, "%s", error->text);
    hf_journal_reign_drop(j);
    j->state = HF_JOURNAL_HALTED;
    j->fx->halted = true;
    /* The note of a move and a missing log have their own remedies. */
    if (status == HF_FENCED || object[0] == '\0')
        hf_error_set(&j->fx->error, status, "%s", text);
    else
        hf_error_set(
            &j->fx->error, status, "%s: %.200s" REMEDY ", '%s'", object, text,
            error == &j->damage && j->damage_is_hole ? "A missing record" : "Corrupt store");
}

/* --------------------------------------------------------------------------- snapshots */

/* The state is LISTING for the first look, RECHECKING for the one after the seal. */
static void snapshots_list(struct hf_journal *j)
{
    j->snap_count = 0;
    j->call = hf_journal_call_list(j, "snap/", "");
}

static void snapshot_load(struct hf_journal *j)
{
    struct hf_journal_call *call = hf_journal_call_new(j, HF_CALL_LOAD);

    hf_snapshot_name(j->base, call->name);
    j->state = HF_JOURNAL_LOADING;
    j->call = call->id;
}

/* A storage call of the takeover failed. After the pause, hf_journal_takeover_again() repeats the
 * step. */
static void takeover_retry(struct hf_journal *j)
{
    j->call = 0;
    j->retry_at_ms = hf_journal_backoff(j, &j->backoff_ms);
}

/* Every attempt gets a nonce of its own: it tells our seal from one that this same replica left
 * in an earlier attempt, whose epoch is not ours. */
void hf_journal_takeover_start(struct hf_journal *j)
{
    hf_journal_reign_drop(j);
    j->nonce = j->ev->random;
    if (HF_MUTANT(nonce_of_the_address)) {
        memset(j->nonce.bytes, 0, sizeof j->nonce.bytes);
        memcpy(j->nonce.bytes, j->options.address, 10);
    }
    j->stats.takeovers++;
    j->state = HF_JOURNAL_LISTING;
    snapshots_list(j);
}

/* Makes what was replayed durable. This comes before the seal: after it, a loss of power could
 * take back a seal that was read and keep ours, which follows it (docs/model/settle.pml,
 * SETTLE=2). */
static void replay_settle(struct hf_journal *j)
{
    j->state = HF_JOURNAL_SETTLING;
    j->call = hf_journal_call_new(j, HF_CALL_SETTLE)->id;
}

/* Reads on from slot `at`. Answers to earlier reads are dropped, since a slot that was empty
 * then may be filled by this time. */
static void replay_start(struct hf_journal *j)
{
    j->state = HF_JOURNAL_REPLAYING;
    j->call = 0;
    hf_journal_reads_drop(j);
    replay_go_on(j);
}

/* One page of snap/. After the last one, LISTING goes on with the newest snapshot, or with slot
 * 1 of epoch 0 where there is none. RECHECKING decides the takeover: start anew, halt, or open
 * the epoch. */
static void snapshots_listed(struct hf_journal *j)
{
    if (j->ev->status != HF_OK) {
        takeover_retry(j);
        return;
    }
    for (size_t i = 0; i < j->ev->entry_count; i++) {
        struct hf_position at;
        struct hf_error error;
        if (!hf_snapshot_name_parse(j->ev->entries[i].name, &at)) {
            hf_error_set(&error, HF_FOREIGN, HF_SNAPSHOT_NAME_INVALID);
            takeover_halt(j, HF_FOREIGN, j->ev->entries[i].name, &error);
            return;
        }
        hf_journal_snapshot_listed(j, at);
    }
    if (j->ev->more && j->ev->entry_count > 0) {
        j->call = hf_journal_call_list(j, "snap/", j->ev->entries[j->ev->entry_count - 1].name);
        return;
    }
    struct hf_position newest = j->snap_count > 0 ? j->snaps[0] : (struct hf_position){0, 0};
    if (j->state == HF_JOURNAL_RECHECKING) {
        /* Another leader wrote a snapshot meanwhile, and may have truncated the log behind it.
         * Then the free slot that was taken for the end is only a deleted one, and a seal in it
         * proves nothing. */
        bool moved = hf_position_compare(newest, j->base) != 0;
        if (HF_MUTANT(floor_not_checked))
            moved = false;
        if (HF_MUTANT(only_own_seal_checked))
            moved = hf_position_compare(newest, j->at) >= 0;
        if (moved)
            hf_journal_takeover_start(j);
        else if (j->damage.status != HF_OK)
            takeover_halt(j, j->damage.status, j->damaged, &j->damage);
        else
            epoch_open(j);
        return;
    }
    j->base = newest;
    j->base_is_restored = false;
    if (j->snap_count > 0) {
        snapshot_load(j);
        return;
    }
    j->at = (struct hf_position){0, 1};
    j->position = (struct hf_position){0, 0};
    memset(&j->chain, 0, sizeof j->chain);
    memset(&j->owner, 0, sizeof j->owner);
    replay_start(j);
}

/* The snapshot is the state after the record `head->at`; replay begins with the slot after that
 * one. */
static void snapshot_loaded(struct hf_journal *j)
{
    char name[HF_LOG_NAME_SIZE];
    struct hf_error error;

    hf_snapshot_name(j->base, name);
    if (j->ev->status == HF_NOT_FOUND) {
        hf_journal_takeover_start(j); /* deleted since the listing, as newer snapshots exist */
        return;
    }
    if (j->ev->status == HF_CORRUPT || j->ev->status == HF_FOREIGN) {
        takeover_halt(j, j->ev->status, name, j->ev->error);
        return;
    }
    if (j->ev->status != HF_OK) {
        takeover_retry(j);
        return;
    }
    const struct hf_snapshot_head *head = &j->ev->loaded->head;
    if (hf_snapshot_head_check(head, &j->options.store_id, j->base, &error) != HF_OK) {
        takeover_halt(j, HF_FOREIGN, name, &error);
        return;
    }
    j->confirmed = j->ev->loaded->ks;
    j->ev->loaded->ks = (struct hf_keyspace){0};
    j->confirmed_revision = head->revision;
    j->base_is_restored = hf_log_end_is_restored(head);
    j->position = head->at;
    j->chain = head->hash;
    j->owner = head->nonce;
    j->at = (struct hf_position){head->at.epoch, head->at.index + 1};
    replay_start(j);
}

/* ------------------------------------------------------------------------------ replay */

/* The window moves with the log: slot N + HF_JOURNAL_READ_AHEAD takes the place of slot N. */
static struct slot_read *replay_read_of(struct hf_journal *j, uint64_t index)
{
    return &j->reads[index % HF_JOURNAL_READ_AHEAD];
}

/* Keeps the next HF_JOURNAL_READ_AHEAD slots under way, so that a takeover does not pay one
 * round trip for each record. */
static void replay_read_ahead(struct hf_journal *j)
{
    for (uint64_t i = 0; i < HF_JOURNAL_READ_AHEAD; i++) {
        struct slot_read *read = replay_read_of(j, j->at.index + i);
        if (read->call == 0 && !read->done)
            read->call =
                hf_journal_call_read(j, (struct hf_position){j->at.epoch, j->at.index + i});
    }
}

/* Applies the transactions of a record. The size of the state is compared with what the writer
 * had: a program that computes another state must stop, not serve it. */
static enum hf_status replay_batch(struct hf_journal *j, const struct hf_record *record,
                                   struct hf_error *err)
{
    struct hf_batch batch;
    struct hf_reader reader;

    enum hf_status status = hf_batch_decode(record->body, &batch, err);
    if (status != HF_OK)
        return status;
    if (batch.first_revision != j->confirmed_revision + 1 && !HF_MUTANT(revision_not_checked))
        return hf_error_set(err, HF_CORRUPT,
                            "body byte 0: found revision %" PRIu64 ", expected %" PRIu64,
                            batch.first_revision, j->confirmed_revision + 1);
    struct hf_keyspace next = hf_keyspace_ref(j->confirmed);
    hf_reader_init(&reader, batch.txns);
    for (uint32_t i = 0; i < batch.txn_count; i++) {
        size_t at = 0;
        struct hf_bytes ops = hf_reader_sized(&reader);
        status = hf_txn_apply(ops, &next, batch.first_revision + i, &at);
        if (status != HF_OK) {
            hf_keyspace_unref(next);
            return hf_error_set(err, status, "transaction %" PRIu32 ", byte %zu: %s", i, at,
                                hf_status_text(status));
        }
    }
    if ((next.count != batch.entries || next.bytes != batch.bytes) &&
        !HF_MUTANT(totals_not_checked)) {
        hf_keyspace_unref(next);
        return hf_error_set(err, HF_CORRUPT,
                            "body byte 12: the state after this record differs from the writer's");
    }
    hf_keyspace_unref(j->confirmed);
    j->confirmed = next;
    j->confirmed_revision += batch.txn_count;
    return HF_OK;
}

/* Sends our seal for slot `at`. The bytes are made once for each slot and a second attempt
 * sends the same ones: either attempt may have been carried out, and the next record needs the
 * hash of what stands in the slot. */
static void epoch_seal(struct hf_journal *j)
{
    j->state = HF_JOURNAL_SEALING;
    if (hf_position_compare(j->seal_at, j->at) != 0) {
        hf_auto_buf struct hf_buf body = HF_BUF(1024);
        hf_buf_release(&j->seal);
        hf_buf_init(&j->seal, HF_RECORD_SIZE_MAX);
        bool encoded = hf_seal_encode(j->options.address, j->ev->wall_ms, &body);
        struct hf_record record = {
            .kind = HF_RECORD_SEAL,
            .store_id = j->options.store_id,
            .at = j->at,
            .nonce = j->nonce,
            .before = j->chain,
            .body = hf_buf_bytes(&body),
        };
        if (!encoded || !hf_record_encode(&record, &j->seal)) {
            takeover_retry(j);
            return;
        }
        j->seal_at = j->at;
        j->seal_hash = record.hash;
    }
    j->call = hf_journal_call_create(j, j->at, &j->seal, true);
    if (j->call == 0)
        takeover_retry(j);
}

/* Our seal stands in slot `at`, so the next epoch belongs to us. Whether it continues the real
 * end of the log is known after RECHECKING. */
static void epoch_sealed(struct hf_journal *j)
{
    hf_journal_reads_drop(j);
    j->chain = j->seal_hash;
    j->owner = j->nonce;
    j->position = (struct hf_position){j->at.epoch + 1, 0};
    j->state = HF_JOURNAL_RECHECKING;
    snapshots_list(j);
}

/* Takes one slot of the history into the state and moves `at` on: after DATA to the next slot,
 * after a seal to slot 1 of the next epoch. After our own seal `at` stays, and replay_go_on() ends
 * there. */
static enum hf_status replay_slot(struct hf_journal *j, const struct slot_read *read,
                                  bool *out_sealed, struct hf_error *err)
{
    const struct hf_bytes bytes = {read->data, read->size};
    const struct hf_log_slot slot = {
        .store_id = j->options.store_id, .at = j->at, .chain = j->chain, .owner = j->owner};
    struct hf_record record;

    *out_sealed = false;
    if (hf_moved_is_note(bytes))
        return hf_moved_error(bytes, err);
    enum hf_status status = hf_record_decode(bytes, &record, err);
    if (status == HF_OK)
        status = hf_record_check(&record, &slot, err);
    if (status == HF_OK && record.kind == HF_RECORD_DATA)
        status = replay_batch(j, &record, err);
    if (status != HF_OK)
        return status;
    j->settled = false;
    j->end.step = HF_LOG_END_INTACT;
    if (record.kind == HF_RECORD_DATA) {
        j->chain = record.hash;
        j->position = j->at;
        j->at.index++;
        j->records_since++;
        j->bytes_since += read->size;
        return HF_OK;
    }
    *out_sealed = true;
    if (hf_id_equal(&record.nonce, &j->nonce)) /* our own seal; the answer to its create was lost */
        return HF_OK;
    j->chain = record.hash;
    j->owner = record.nonce;
    j->at = (struct hf_position){j->at.epoch + 1, 1};
    return HF_OK;
}

/* The log seems damaged, but a truncated log looks the same: in an emptied slot another
 * candidate may have left its seal, and what comes after it does not follow it. So the
 * snapshots are listed again before anything is called damage. When the newest one has moved,
 * the takeover starts anew. */
static void takeover_suspect(struct hf_journal *j, const char *name, const struct hf_error *error,
                             bool is_hole)
{
    hf_journal_reads_drop(j);
    j->damage = *error;
    j->damage_is_hole = is_hole;
    snprintf(j->damaged, sizeof j->damaged, "%s", name);
    j->state = HF_JOURNAL_RECHECKING;
    snapshots_list(j);
}

/* -------------------------------------------------- what is behind the first free slot */

static void end_request(struct hf_journal *j)
{
    j->call = j->end.step == HF_LOG_END_READ ? hf_journal_call_read(j, j->end.first)
                                             : hf_journal_call_list(j, j->end.prefix, j->end.after);
}

/* The first free slot is the end of the log only if no other object shows a loss (decision 9). */
static void end_look_behind(struct hf_journal *j)
{
    const struct hf_log_replayed replayed = {
        .snapshot = j->base,
        .is_restored = j->base_is_restored,
        .has_data = hf_position_compare(j->position, j->base) != 0,
        .free_slot = j->at,
    };

    j->state = HF_JOURNAL_LOOKING;
    hf_log_end_begin(&j->end, &replayed);
    end_request(j);
}

/* Slot `at` is empty, and is not the end. Either the log was truncated, and then the newest snapshot
 * has moved, or the store has lost data. */
static void replay_found_hole(struct hf_journal *j)
{
    char missing[HF_LOG_NAME_SIZE] = "";
    struct hf_error error;

    if (j->end.step == HF_LOG_END_HOLE)
        hf_log_name(j->at, missing);
    hf_log_end_error(&j->end, &error);
    takeover_suspect(j, missing, &error, true);
}

/* False: the request must be repeated. */
static bool end_take_response(struct hf_journal *j)
{
    const struct hf_journal_event *ev = j->ev;

    if (j->end.step == HF_LOG_END_LIST)
        return ev->status == HF_OK &&
               hf_log_end_listed(&j->end, ev->entries, ev->entry_count, ev->more, j->confirmed);
    if (ev->status == HF_OK)
        return hf_log_end_read(&j->end, hf_buf_bytes(ev->data));
    return (ev->status == HF_NOT_FOUND || ev->status == HF_TOO_LARGE) &&
           hf_log_end_read(&j->end, (struct hf_bytes){0});
}

/* If nothing shows a loss, slot `at` is sealed. Otherwise it is read again. */
static void end_looked_behind(struct hf_journal *j)
{
    if (!end_take_response(j))
        takeover_retry(j);
    else if (j->end.step == HF_LOG_END_INTACT)
        epoch_seal(j);
    else if (!hf_log_end_is_loss(&j->end))
        end_request(j);
    else if (HF_MUTANT(hole_not_read_again))
        replay_found_hole(j);
    else /* a leader may have filled slot `at` since it was read, and continued */
        replay_start(j);
}

/* Walks the log as far as the answers reach, then asks for more. An absent slot leads to
 * SETTLING, then to LOOKING, and, when another object shows a loss, to replay_found_hole(). Our own
 * seal leads to SETTLING as well. */
static void replay_go_on(struct hf_journal *j)
{
    while (j->replay_at_ms == 0 && replay_read_of(j, j->at.index)->done) {
        struct slot_read *read = replay_read_of(j, j->at.index);
        struct hf_position at = j->at;
        struct hf_error error = {0};
        bool is_seal = false;
        char name[HF_LOG_NAME_SIZE];

        hf_log_name(at, name);
        if (read->status == HF_NOT_FOUND) {
            hf_journal_reads_drop(j);
            if (hf_log_end_is_loss(&j->end))
                replay_found_hole(j);
            else if (!j->settled && !HF_MUTANT(settle_dropped))
                replay_settle(j);
            else if (HF_MUTANT(hole_is_the_end))
                epoch_seal(j);
            else
                end_look_behind(j);
            return;
        }
        enum hf_status status = read->status;
        if (status == HF_OK)
            status = replay_slot(j, read, &is_seal, &error);
        else if (status == HF_TOO_LARGE)
            status = hf_error_set(&error, HF_CORRUPT,
                                  "byte %d: the object exceeds the maximum record size",
                                  HF_RECORD_SIZE_MAX);
        if (HF_MUTANT(damage_is_the_end) && status == HF_CORRUPT) {
            hf_journal_reads_drop(j);
            j->at.index++;
            epoch_seal(j);
            return;
        }
        if (status == HF_CORRUPT || status == HF_FOREIGN || status == HF_FENCED) {
            takeover_suspect(j, name, &error, false);
            return;
        }
        if (status != HF_OK) {
            hf_journal_reads_drop(j);
            takeover_retry(j);
            return;
        }
        if (is_seal && hf_position_compare(at, j->at) == 0) {
            j->seal_stands = true;
            replay_settle(j);
            return;
        }
        j->backoff_ms = 0;
        if (is_seal) {
            hf_journal_reads_drop(j); /* the answers are for slots of the epoch that ended */
        } else {
            j->replayed_bytes += read->size;
            hf_free(read->data);
            *read = (struct slot_read){0};
        }
        if (j->replayed_bytes >= j->options.replay_slice_bytes) {
            j->replayed_bytes = 0;
            j->replay_at_ms = j->ev->now_ms + 1;
        }
    }
    replay_read_ahead(j);
}

void hf_journal_replay_tick(struct hf_journal *j)
{
    if (j->replay_at_ms == 0 || j->replay_at_ms > j->ev->now_ms)
        return;
    j->replay_at_ms = 0;
    replay_go_on(j);
}

/* No crash can take back what was replayed. Next: RECHECKING when our seal is there, else
 * LOOKING. */
static void replay_settled(struct hf_journal *j)
{
    if (j->ev->status != HF_OK) {
        takeover_retry(j);
        return;
    }
    j->settled = true;
    if (j->seal_stands)
        epoch_sealed(j);
    else if (HF_MUTANT(hole_is_the_end))
        epoch_seal(j);
    else
        end_look_behind(j);
}

static void epoch_seal_answered(struct hf_journal *j)
{
    if (j->ev->status == HF_OK)
        epoch_sealed(j);
    else if (j->ev->status == HF_EXISTS)
        replay_start(j); /* another replica's record or seal, or our own seal sent twice */
    else
        takeover_retry(j); /* the slot is read again; if empty, it gets the same bytes */
}

/* ----------------------------------------------------------------------- the own epoch */

/* The first record of our epoch proves to later candidates that its owner led, since only then
 * does the epoch have a second slot (decision 9). When it is confirmed, write_confirm() moves
 * on to LEADING. */
static void epoch_open(struct hf_journal *j)
{
    char text[512];

    hf_keyspace_unref(j->pending);
    j->pending = hf_keyspace_ref(j->confirmed);
    j->pending_revision = j->confirmed_revision;
    j->state = HF_JOURNAL_OPENING;
    j->call = 0;
    snprintf(text, sizeof text, "epoch %" PRIu64 " address %s wall_ms %" PRIu64, j->position.epoch,
             j->options.address, j->ev->wall_ms);
    hf_txn_release(&j->opening_txn);
    hf_txn_init(&j->opening_txn);
    hf_txn_put(&j->opening_txn, EPOCH_KEY, HF_BYTES_OF_STRING(text));
    j->opening = (struct hf_submission){.txn = &j->opening_txn, .makes_room = true};
    if (hf_txn_status(&j->opening_txn) != HF_OK || hf_journal_queue(j, &j->opening) != HF_OK) {
        j->state = HF_JOURNAL_RECHECKING;
        takeover_retry(j);
        return;
    }
    hf_journal_pump(j);
}

/* ------------------------------------------------------------------------------- steps */

/* What the states of a takeover do, also when they try again after a pause, and what with the
 * answer to their call. At most one such call is under way, so the state tells what an answer is
 * for. */
static const struct {
    void (*begin)(struct hf_journal *j);
    void (*answered)(struct hf_journal *j);
} steps[HF_JOURNAL_HALTED + 1] = {
    [HF_JOURNAL_FOLLOWER] = {hf_journal_takeover_start, NULL},
    [HF_JOURNAL_LISTING] = {snapshots_list, snapshots_listed},
    [HF_JOURNAL_LOADING] = {snapshot_load, snapshot_loaded},
    [HF_JOURNAL_REPLAYING] = {replay_start, NULL},
    [HF_JOURNAL_SETTLING] = {replay_settle, replay_settled},
    [HF_JOURNAL_LOOKING] = {end_look_behind, end_looked_behind},
    [HF_JOURNAL_SEALING] = {replay_start, epoch_seal_answered},
    [HF_JOURNAL_RECHECKING] = {snapshots_list, snapshots_listed},
};

void hf_journal_takeover_again(struct hf_journal *j)
{
    j->retry_at_ms = 0;
    if (steps[j->state].begin != NULL)
        steps[j->state].begin(j);
}

/* False: the call was no read of the replay, or belongs to an attempt that ended. */
static bool replay_read_done(struct hf_journal *j)
{
    for (size_t i = 0; i < HF_JOURNAL_READ_AHEAD; i++) {
        struct slot_read *read = &j->reads[i];
        if (read->call != j->ev->call)
            continue;
        read->call = 0;
        read->done = true;
        read->status = j->ev->status;
        if (j->ev->status == HF_OK)
            read->data = hf_buf_steal(j->ev->data, &read->size);
        replay_go_on(j);
        return true;
    }
    return false;
}

bool hf_journal_takeover_call_done(struct hf_journal *j)
{
    if (j->ev->call == j->call) {
        j->call = 0;
        hf_assert(steps[j->state].answered != NULL);
        steps[j->state].answered(j);
        return true;
    }
    return j->state == HF_JOURNAL_REPLAYING && replay_read_done(j);
}
