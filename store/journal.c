/* Sealed epochs. The header draws the states of a takeover. One append of the leader goes like
 * this:
 *
 *    1. journal_submit() checks the transaction against `pending` and applies it there.
 *    2. When no record is under way, write_next() freezes the queue into the bytes of the next slot
 *       and sends them with put-if-absent. What arrives meanwhile waits for the record after it.
 *       Routine writes may wait longer: see journal_batching.c.
 *    3. Created: write_confirm() makes the state after the record the `confirmed` one and
 *       acknowledges all submissions in it. One record at a time, so in order.
 *    4. Any other answer: write_resolved() reads the slot and compares it. A record that may have
 *       been sent is never packed anew: with other bytes in its slot, both could seem written.
 *
 * Barriers (linearizable reads, refusals, proofs of leadership) wait until what was pending
 * when they came is confirmed. Then one read of the next slot follows, into which nothing was
 * ever sent: "not found" means that no seal stands there, so this epoch was still open at that
 * moment. */
#include "store/journal_parts.h"

#include "base/memory.h"
#include "base/mutant.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Shortest pause between a lost reign and the next takeover of the same replica. */
enum { DUEL_PAUSE_MS = 1500 };

/* ------------------------------------------------------------------ small parts */

const char *hf_journal_state_name(enum hf_journal_state state)
{
    static const char *const names[] = {"follower", "listing", "loading", "replaying",
                                        "settling", "looking", "sealing", "rechecking",
                                        "opening",  "leading", "halted"};

    hf_assert((size_t)state < HF_COUNT_OF(names));
    return names[state];
}

void hf_journal_options_default(struct hf_journal_options *options)
{
    *options = (struct hf_journal_options){
        .batch_bytes_max = 1024 * 1024,
        .batch_txns_max = 4096,
        .removes_max = 8,
        .replay_slice_bytes = 256 * 1024,
        .queue_max = 100000,
        .snapshot_records = 2000,
        .snapshot_bytes = 64 * 1024 * 1024,
        .retry_ms_min = 10,
        .retry_ms_max = 2000,
    };
}

void hf_submission_list_append(struct hf_submission_list *list, struct hf_submission *submission)
{
    submission->next = NULL;
    if (list->last == NULL)
        list->first = submission;
    else
        list->last->next = submission;
    list->last = submission;
    list->count++;
}

struct hf_submission *hf_submission_list_take(struct hf_submission_list *list)
{
    struct hf_submission *submission = list->first;

    if (submission == NULL)
        return NULL;
    list->first = submission->next;
    if (list->first == NULL)
        list->last = NULL;
    list->count--;
    submission->next = NULL;
    return submission;
}

/* Gives a submission back to the caller. That of the opening record is the journal's own and
 * stays. */
static void submission_finish(struct hf_journal *j, struct hf_submission *submission,
                              enum hf_status status)
{
    hf_keyspace_unref(submission->after);
    submission->after = (struct hf_keyspace){0};
    submission->status = status;
    if (submission != &j->opening)
        hf_submission_list_append(&j->fx->done, submission);
}

/* The same status for a whole list, which is empty afterwards. */
static void finish_all(struct hf_journal *j, struct hf_submission_list *list, enum hf_status status)
{
    struct hf_submission *submission;

    while ((submission = hf_submission_list_take(list)) != NULL)
        submission_finish(j, submission, status);
}

struct hf_journal_call *hf_journal_call_new(struct hf_journal *j, enum hf_journal_call_kind kind)
{
    hf_assert(j->fx->call_count < HF_JOURNAL_CALLS_MAX);
    struct hf_journal_call *call = &j->fx->calls[j->fx->call_count++];
    memset(call, 0, sizeof *call);
    call->kind = kind;
    call->id = ++j->last_call;
    return call;
}

uint64_t hf_journal_call_read(struct hf_journal *j, struct hf_position at)
{
    struct hf_journal_call *call = hf_journal_call_new(j, HF_CALL_READ);

    hf_log_name(at, call->name);
    return call->id;
}

uint64_t hf_journal_call_list(struct hf_journal *j, const char *prefix, const char *after)
{
    struct hf_journal_call *call = hf_journal_call_new(j, HF_CALL_LIST);

    snprintf(call->name, sizeof call->name, "%s", prefix);
    snprintf(call->after, sizeof call->after, "%s", after);
    return call->id;
}

uint64_t hf_journal_call_create(struct hf_journal *j, struct hf_position at,
                                const struct hf_buf *bytes, bool uses_reserve)
{
    uint8_t *body = hf_memdup(bytes->data, bytes->size);

    if (body == NULL)
        return 0;
    struct hf_journal_call *call = hf_journal_call_new(j, HF_CALL_CREATE);
    hf_log_name(at, call->name);
    call->uses_reserve = uses_reserve;
    call->body = body;
    call->body_size = bytes->size;
    return call->id;
}

uint64_t hf_journal_backoff(const struct hf_journal *j, uint64_t *backoff_ms)
{
    uint64_t wait = *backoff_ms < j->options.retry_ms_min ? j->options.retry_ms_min : *backoff_ms;

    *backoff_ms = wait * 2 > j->options.retry_ms_max ? j->options.retry_ms_max : wait * 2;
    return j->ev->now_ms + wait;
}

/* Whether this replica's seal opened the current epoch. Clients are served in LEADING only. */
static bool journal_leads(const struct hf_journal *j)
{
    return j->state == HF_JOURNAL_OPENING || j->state == HF_JOURNAL_LEADING;
}

/* ------------------------------------------------------------- end of a reign */

void hf_journal_reign_drop(struct hf_journal *j)
{
    finish_all(j, &j->sent, HF_UNKNOWN);
    finish_all(j, &j->queue, HF_NOT_LEADER);
    finish_all(j, &j->barriers, HF_NOT_LEADER);
    hf_buf_release(&j->write.bytes);
    memset(&j->write, 0, sizeof j->write);
    hf_buf_init(&j->write.bytes, HF_RECORD_SIZE_MAX);
    j->batching = (struct batching){0};
    hf_txn_release(&j->opening_txn);
    hf_buf_release(&j->seal);
    j->seal_at = (struct hf_position){0, 0};
    j->seal_stands = false;
    j->settled = false;
    j->end.step = HF_LOG_END_INTACT;
    j->damage.status = HF_OK;
    hf_journal_reads_drop(j);
    hf_journal_truncation_drop(j);
    hf_keyspace_unref(j->confirmed);
    hf_keyspace_unref(j->pending);
    j->confirmed = (struct hf_keyspace){0};
    j->pending = (struct hf_keyspace){0};
    j->confirmed_revision = 0;
    j->pending_revision = 0;
    j->call = 0;
    j->retry_at_ms = 0;
    j->proving = 0;
    j->proof_call = 0;
    j->proof_retry_at_ms = 0;
    j->snapshot_call = 0;
    j->snapshot_retry_at_ms = 0;
    j->records_since = 0;
    j->bytes_since = 0;
}

/* Back to FOLLOWER. A replica that is still elected tries to take over again after a pause. */
static void step_down(struct hf_journal *j, const char *why)
{
    if (journal_leads(j)) {
        j->fx->stepped_down = true;
        hf_error_set(&j->fx->error, HF_NOT_LEADER, "%s", why);
    }
    hf_journal_reign_drop(j);
    j->state = HF_JOURNAL_FOLLOWER;
    /* Two replicas that both believe in their election would otherwise seal each other's epochs
     * without end. The random part, up to 1 s, lets one of them finish its takeover. */
    if (j->elected)
        j->retry_at_ms = j->ev->now_ms + DUEL_PAUSE_MS + j->ev->random.bytes[0] * 4;
}

/* ------------------------------------------------------------------------- writing */

/* `resolve_next`: an earlier attempt may have been carried out, so the slot is read before the
 * bytes are sent again. */
static void write_wait(struct hf_journal *j, bool resolve_next)
{
    j->write.stage = WRITE_WAITING;
    j->write.call = 0;
    j->write.resolve_next = resolve_next;
    j->write.retry_at_ms = hf_journal_backoff(j, &j->write.backoff_ms);
    j->stats.creates_retried++;
}

/* Sends the frozen bytes to the slot after the last confirmed one, for the first time or again. */
static void write_send(struct hf_journal *j)
{
    struct hf_position at = {j->position.epoch, j->position.index + 1};

    j->write.call = hf_journal_call_create(j, at, &j->write.bytes, j->write.uses_reserve);
    j->write.stage = WRITE_CREATING;
    if (j->write.call == 0)
        write_wait(j, false);
}

static void write_read(struct hf_journal *j)
{
    struct hf_position at = {j->position.epoch, j->position.index + 1};

    j->write.stage = WRITE_RESOLVING;
    j->write.call = hf_journal_call_read(j, at);
}

/* Packs the head of the queue into the bytes of the next slot, up to the limits of a batch but at
 * least one transaction. The record uses the reserve when each transaction in it makes room.
 * Without memory it returns false and the queue is as it was. */
static bool write_pack(struct hf_journal *j)
{
    hf_auto_buf struct hf_buf txns = HF_BUF(HF_RECORD_SIZE_MAX);
    hf_auto_buf struct hf_buf body = HF_BUF(HF_RECORD_SIZE_MAX);
    struct hf_submission *last = NULL;
    uint32_t count = 0;
    bool uses_reserve = true;

    hf_buf_clear(&j->write.bytes);
    for (struct hf_submission *s = j->queue.first; s != NULL; s = s->next) {
        if (count > 0 && (count >= j->options.batch_txns_max ||
                          txns.size + s->txn->ops.size > j->options.batch_bytes_max))
            break;
        hf_buf_append_sized(&txns, hf_buf_bytes(&s->txn->ops));
        uses_reserve = uses_reserve && s->makes_room;
        last = s;
        count++;
    }
    hf_assert(last != NULL); /* callers have looked: the queue is not empty */
    struct hf_batch batch = {
        .first_revision = j->confirmed_revision + 1,
        .txn_count = count,
        .entries = last->after.count,
        .bytes = last->after.bytes,
        .txns = hf_buf_bytes(&txns),
    };
    bool packed = txns.failed == HF_OK && hf_batch_encode(&batch, &body);
    struct hf_record record = {
        .kind = HF_RECORD_DATA,
        .store_id = j->options.store_id,
        .at = {j->position.epoch, j->position.index + 1},
        .nonce = j->nonce,
        .before = j->chain,
        .body = hf_buf_bytes(&body),
    };
    if (!packed || !hf_record_encode(&record, &j->write.bytes))
        return false;
    j->write.hash = record.hash;
    j->write.uses_reserve = uses_reserve;
    for (uint32_t i = 0; i < count; i++)
        hf_submission_list_append(&j->sent, hf_submission_list_take(&j->queue));
    return true;
}

/* Starts the next record. Without memory it is tried again after a pause, with nothing in
 * `sent`. */
static void write_next(struct hf_journal *j)
{
    if (!write_pack(j)) {
        write_wait(j, false);
        return;
    }
    hf_journal_batch_packed(j);
    j->write.may_be_there = false;
    j->write.backoff_ms = 0;
    write_send(j);
}

/* The record under way stands in its slot: acknowledges what is in it, and starts what waited
 * for it. */
static void write_confirm(struct hf_journal *j)
{
    struct hf_submission *submission;
    bool opened = false;

    j->position.index++;
    j->chain = j->write.hash;
    j->stats.records_written++;
    j->stats.bytes_written += j->write.bytes.size;
    j->records_since++;
    j->bytes_since += j->write.bytes.size;
    hf_keyspace_unref(j->confirmed);
    j->confirmed = hf_keyspace_ref(j->sent.last->after);
    j->confirmed_revision = j->sent.last->revision;
    while ((submission = hf_submission_list_take(&j->sent)) != NULL) {
        opened = opened || submission == &j->opening;
        j->stats.txns_written++;
        submission_finish(j, submission, HF_OK);
    }
    if (HF_MUTANT(acknowledged_out_of_order))
        finish_all(j, &j->queue, HF_OK);
    j->fx->confirmed_changed = true;
    j->write.stage = WRITE_IDLE;
    j->write.call = 0;
    /* One large record must not keep its memory for good. */
    if (j->write.bytes.capacity > 4 * j->options.batch_bytes_max)
        hf_buf_release(&j->write.bytes);
    if (opened) {
        hf_txn_release(&j->opening_txn);
        j->state = HF_JOURNAL_LEADING;
        j->backoff_ms = 0;
        j->fx->became_leader = true;
    }
    hf_journal_snapshot_start(j);
    hf_journal_pump(j);
}

/* Whether a submission still makes sense when the `refused` ones before it are not written. It
 * may have been built on one of its own scope, or on one without a scope. */
static bool stands_without(const struct hf_submission *s, const struct hf_submission_list *refused)
{
    if (!s->makes_room || s->scope == NULL)
        return false;
    for (const struct hf_submission *r = refused->first; r != NULL; r = r->next) {
        if (r->scope == NULL || strcmp(r->scope, s->scope) == 0)
            return false;
    }
    return true;
}

enum hf_status hf_journal_queue(struct hf_journal *j, struct hf_submission *submission)
{
    size_t at;
    enum hf_status status = hf_txn_apply(hf_buf_bytes(&submission->txn->ops), &j->pending,
                                         j->pending_revision + 1, &at);

    if (status != HF_OK) {
        hf_assert(status == HF_NO_MEMORY);
        return status;
    }
    submission->revision = ++j->pending_revision;
    submission->after = hf_keyspace_ref(j->pending);
    hf_submission_list_append(&j->queue, submission);
    return HF_OK;
}

/* Submissions that make room are queued again on the confirmed state. Their compares are
 * checked anew, because `pending` lost the refused transactions; one that does not hold ends
 * with HF_FULL. */
static void queue_again(struct hf_journal *j, struct hf_submission_list *again)
{
    struct hf_submission *submission;

    while ((submission = hf_submission_list_take(again)) != NULL) {
        hf_keyspace_unref(submission->after);
        submission->after = (struct hf_keyspace){0};
        enum hf_status status =
            hf_txn_check(submission->txn, j->pending) == HF_OK ? HF_OK : HF_FULL;
        if (status == HF_OK)
            status = hf_journal_queue(j, submission);
        if (status != HF_OK)
            submission_finish(j, submission, status);
    }
}

/* The storage is full and the record is certainly not there. Refuses all that is pending,
 * except what makes room and does not depend on the rest: without deletions the store would
 * stay full. If the record held nothing but such transactions, even the reserve is used up, and
 * all are refused. */
static void write_refuse(struct hf_journal *j)
{
    struct hf_submission_list kept = {0};
    struct hf_submission_list again = {0};
    struct hf_submission_list refused = {0};
    struct hf_submission *submission;

    if (j->state == HF_JOURNAL_OPENING) { /* no client waits yet: try until there is room */
        write_wait(j, false);
        return;
    }
    while ((submission = hf_submission_list_take(&j->sent)) != NULL ||
           (submission = hf_submission_list_take(&j->queue)) != NULL)
        hf_submission_list_append(
            !j->write.uses_reserve && stands_without(submission, &refused) ? &again : &refused,
            submission);
    finish_all(j, &refused, HF_FULL);
    while ((submission = hf_submission_list_take(&j->barriers)) != NULL) {
        if (submission->revision <= j->confirmed_revision)
            hf_submission_list_append(&kept, submission);
        else
            submission_finish(j, submission, HF_FULL);
    }
    j->barriers = kept;
    hf_keyspace_unref(j->pending);
    j->pending = hf_keyspace_ref(j->confirmed);
    j->pending_revision = j->confirmed_revision;
    j->write.stage = WRITE_IDLE;
    j->write.call = 0;
    j->batching.due_ms = 0;
    queue_again(j, &again);
    hf_journal_pump(j);
}

/* The answer to a put-if-absent. Only two answers decide anything at once: HF_OK, and HF_FULL
 * when no earlier attempt is in doubt. EXISTS may be our own record, sent twice. */
static void write_created(struct hf_journal *j)
{
    if (HF_MUTANT(exists_means_lost) && j->ev->status == HF_EXISTS) {
        finish_all(j, &j->sent, HF_NOT_LEADER);
        step_down(j, "the log slot is already taken");
        return;
    }
    if ((HF_MUTANT(exists_means_written) && j->ev->status == HF_EXISTS) ||
        (HF_MUTANT(unknown_means_written) && j->ev->status == HF_UNKNOWN)) {
        write_confirm(j);
        return;
    }
    if (HF_MUTANT(unknown_means_refused) && j->ev->status == HF_UNKNOWN) {
        write_refuse(j);
        return;
    }
    switch (j->ev->status) {
    case HF_OK:
        write_confirm(j);
        break;
    case HF_UNAVAILABLE:
    case HF_NO_MEMORY:
    case HF_CANCELED:
        write_wait(j, j->write.may_be_there);
        break;
    case HF_FULL:
        if (j->write.may_be_there && !HF_MUTANT(full_means_refused))
            write_wait(j, true);
        else
            write_refuse(j);
        break;
    default: /* EXISTS, UNKNOWN and statuses without a rule: read the slot */
        j->write.may_be_there = true;
        write_read(j);
        break;
    }
}

/* What the slot holds after an answer in doubt. Nothing: the same bytes are sent again. Our own
 * bytes: written. Other bytes: a seal, so this replica does not lead any more. */
static void write_resolved(struct hf_journal *j)
{
    if (j->ev->status == HF_NOT_FOUND) {
        write_wait(j, false);
    } else if (j->ev->status == HF_OK) {
        if (hf_bytes_equal(hf_buf_bytes(j->ev->data), hf_buf_bytes(&j->write.bytes)) ||
            HF_MUTANT(slot_not_compared))
            write_confirm(j);
        else
            step_down(j, "another replica has sealed this epoch");
    } else if (j->ev->status == HF_TOO_LARGE) {
        step_down(j, "the next log slot contains an object that is not a record");
    } else {
        write_wait(j, true);
    }
}

/* ------------------------------------------------------------------------- barriers */

/* Reads the next slot, for all barriers at the head of the list whose state is confirmed.
 * Barriers that come after this moment need a proof of their own. */
static void proof_start(struct hf_journal *j)
{
    uint64_t count = 0;

    for (struct hf_submission *s = j->barriers.first;
         s != NULL && s->revision <= j->confirmed_revision; s = s->next)
        count++;
    j->proving = count;
    uint64_t next = j->position.index + 1;
    if (HF_MUTANT(proof_beyond_a_write) && j->write.stage != WRITE_IDLE)
        next++;
    j->proof_call = hf_journal_call_read(j, (struct hf_position){j->position.epoch, next});
    j->stats.proofs++;
}

/* Nothing in the next slot: the epoch was open when it was read, and the barriers get their
 * answers. Anything in it is a successor's seal, since we have sent nothing there. */
static void proof_done(struct hf_journal *j)
{
    j->proof_call = 0;
    if (j->ev->status == HF_NOT_FOUND) {
        for (; j->proving > 0; j->proving--) {
            struct hf_submission *submission = hf_submission_list_take(&j->barriers);
            if (!submission->reads_pending_state)
                submission->revision = j->confirmed_revision;
            submission_finish(j, submission, submission->answer);
        }
        j->proof_backoff_ms = 0;
        hf_journal_pump(j);
        return;
    }
    j->proving = 0;
    if (j->ev->status == HF_OK || j->ev->status == HF_TOO_LARGE) {
        step_down(j, "another replica has sealed this epoch");
        return;
    }
    j->proof_retry_at_ms = hf_journal_backoff(j, &j->proof_backoff_ms);
    hf_journal_pump(j);
}

/* The first barrier waits for nothing but a proof, and no write is under way. With one under
 * way the next slot may hold our own record, so "not found" could not be told from "not yet
 * written". */
static bool proof_is_due(const struct hf_journal *j)
{
    return j->state == HF_JOURNAL_LEADING && j->write.stage == WRITE_IDLE && j->proof_call == 0 &&
           j->barriers.first != NULL && j->barriers.first->revision <= j->confirmed_revision;
}

void hf_journal_pump(struct hf_journal *j)
{
    if (!journal_leads(j) || j->write.stage != WRITE_IDLE || j->proof_call != 0)
        return;
    if (proof_is_due(j) && j->proof_retry_at_ms <= j->ev->now_ms) {
        j->proof_retry_at_ms = 0;
        proof_start(j);
        return;
    }
    if (j->queue.first != NULL && j->batching.due_ms <= j->ev->now_ms)
        write_next(j);
}

/* -------------------------------------------------------------------------- submit */

/* `answer` is given back once the state it rests on is confirmed and leadership is proven. */
static void submit_barrier(struct hf_journal *j, enum hf_status answer)
{
    j->ev->submit->answer = answer;
    j->ev->submit->revision = j->pending_revision;
    if (HF_MUTANT(barrier_without_proof) && j->pending_revision == j->confirmed_revision) {
        submission_finish(j, j->ev->submit, answer);
        return;
    }
    if (HF_MUTANT(proof_beside_a_write) || HF_MUTANT(proof_beyond_a_write))
        j->ev->submit->revision = j->confirmed_revision;
    hf_submission_list_append(&j->barriers, j->ev->submit);
    hf_journal_batch_joined(j, j->ev->submit);
    if ((HF_MUTANT(proof_beside_a_write) || HF_MUTANT(proof_beyond_a_write)) &&
        j->write.stage != WRITE_IDLE && j->proof_call == 0 &&
        j->barriers.first->revision <= j->confirmed_revision)
        proof_start(j);
    hf_journal_pump(j);
}

/* Refuses what cannot be written; everything else is queued, or becomes a barrier. */
static void journal_submit(struct hf_journal *j)
{
    struct hf_submission *submission = j->ev->submit;

    submission->after = (struct hf_keyspace){0};
    submission->revision = 0;
    if (j->state != HF_JOURNAL_LEADING) {
        submission_finish(j, submission, HF_NOT_LEADER);
        return;
    }
    if (j->queue.count + j->sent.count + j->barriers.count >= j->options.queue_max) {
        submission_finish(j, submission, HF_LIMIT);
        return;
    }
    if (submission->txn == NULL && submission->answer != HF_OK &&
        HF_MUTANT(refusal_without_proof)) {
        submission->revision = j->confirmed_revision;
        submission_finish(j, submission, submission->answer);
        return;
    }
    if (submission->txn == NULL) {
        submit_barrier(j, submission->answer);
        return;
    }
    enum hf_status status = hf_txn_status(submission->txn);
    if (status != HF_OK) {
        submission_finish(j, submission, status);
        return;
    }
    status = hf_txn_check(submission->txn, j->pending);
    if (status != HF_OK) {
        /* A refusal tells about the state, so it needs the same proof as a read: a replica that
         * was deposed would refuse on old data. */
        submit_barrier(j, status);
        return;
    }
    status = hf_journal_queue(j, submission);
    if (status != HF_OK) {
        submission_finish(j, submission, status);
        return;
    }
    hf_journal_batch_joined(j, submission);
    hf_journal_pump(j);
}

/* ----------------------------------------------------------------------------- step */

/* Finds what the answer is for by the id of the call. An id that nothing waits for is from an
 * earlier reign and is ignored. */
static void call_done(struct hf_journal *j)
{
    hf_assert(j->ev->call != 0);
    if (j->ev->call == j->write.call) {
        j->write.call = 0;
        if (j->write.stage == WRITE_CREATING)
            write_created(j);
        else
            write_resolved(j);
    } else if (j->ev->call == j->proof_call) {
        proof_done(j);
    } else if (!hf_journal_takeover_call_done(j)) {
        hf_journal_snapshot_call_done(j);
    }
}

/* Does what is due: the next step of a takeover, the record that waits, truncation, a snapshot,
 * a proof. */
static void journal_tick(struct hf_journal *j)
{
    if (j->elected && j->retry_at_ms != 0 && j->retry_at_ms <= j->ev->now_ms)
        hf_journal_takeover_again(j);
    hf_journal_replay_tick(j);
    if (!journal_leads(j))
        return;
    if (j->write.stage == WRITE_WAITING && j->write.retry_at_ms <= j->ev->now_ms) {
        if (j->sent.first == NULL) {
            /* There was no memory to pack a record: start again with the queue. */
            j->write.stage = WRITE_IDLE;
            hf_journal_pump(j);
        } else if (HF_MUTANT(repacked_on_retry) && !j->write.resolve_next) {
            struct hf_submission *submission;
            struct hf_submission_list all = {0};
            while ((submission = hf_submission_list_take(&j->sent)) != NULL)
                hf_submission_list_append(&all, submission);
            while ((submission = hf_submission_list_take(&j->queue)) != NULL)
                hf_submission_list_append(&all, submission);
            j->queue = all;
            write_next(j);
        } else if (j->write.resolve_next) {
            write_read(j);
        } else {
            write_send(j);
        }
    }
    hf_journal_snapshot_tick(j);
    hf_journal_pump(j);
}

void hf_journal_step(struct hf_journal *j, const struct hf_journal_event *ev,
                     struct hf_journal_effects *fx)
{
    j->ev = ev;
    j->fx = fx;
    fx->call_count = 0;
    fx->done = (struct hf_submission_list){0};
    fx->became_leader = false;
    fx->stepped_down = false;
    fx->halted = false;
    fx->confirmed_changed = false;
    fx->error = (struct hf_error){0};
    switch (ev->kind) {
    case HF_JOURNAL_ELECTED:
        if (j->state == HF_JOURNAL_HALTED || j->elected)
            break;
        j->elected = true;
        hf_journal_takeover_start(j);
        break;
    case HF_JOURNAL_UNELECTED:
        j->elected = false;
        if (j->state != HF_JOURNAL_HALTED)
            step_down(j, "the election was lost");
        break;
    case HF_JOURNAL_SUBMIT:
        journal_submit(j);
        break;
    case HF_JOURNAL_CALL_DONE:
        call_done(j);
        break;
    case HF_JOURNAL_TICK:
        journal_tick(j);
        break;
    }
}

/* 0 stands for "not planned", not for the beginning of time. */
static void deadline_min(uint64_t *deadline, uint64_t at_ms)
{
    if (at_ms != 0 && at_ms < *deadline)
        *deadline = at_ms;
}

uint64_t hf_journal_deadline(const struct hf_journal *j)
{
    uint64_t deadline = UINT64_MAX;

    if (j->elected && j->state != HF_JOURNAL_HALTED)
        deadline_min(&deadline, j->retry_at_ms);
    deadline_min(&deadline, j->replay_at_ms);
    if (!journal_leads(j))
        return deadline;
    if (j->write.stage == WRITE_IDLE && j->proof_call == 0 && j->queue.first != NULL)
        deadline_min(&deadline, j->batching.due_ms);
    if (j->write.stage == WRITE_WAITING)
        deadline_min(&deadline, j->write.retry_at_ms);
    /* Only a proof that a tick could start. With a write under way the deadline would lie in
     * the past, and the shell would send ticks without a pause; the end of the write starts the
     * proof. */
    if (proof_is_due(j) ||
        (HF_MUTANT(deadline_in_the_past) && j->barriers.first != NULL && j->proof_call == 0))
        deadline_min(&deadline, j->proof_retry_at_ms);
    deadline_min(&deadline, j->truncation.retry_at_ms);
    if (j->snapshot_call == 0)
        deadline_min(&deadline, j->snapshot_retry_at_ms);
    return deadline;
}

struct hf_journal *hf_journal_new(const struct hf_journal_options *options)
{
    struct hf_journal *j = hf_calloc(1, sizeof *j);

    if (j == NULL)
        return NULL;
    hf_assert(options->removes_max > 0 && options->removes_max <= HF_JOURNAL_REMOVES_MAX);
    j->options = *options;
    j->state = HF_JOURNAL_FOLLOWER;
    hf_buf_init(&j->write.bytes, HF_RECORD_SIZE_MAX);
    hf_buf_init(&j->seal, HF_RECORD_SIZE_MAX);
    hf_txn_init(&j->opening_txn);
    return j;
}

void hf_journal_free(struct hf_journal *j)
{
    if (j == NULL)
        return;
    hf_assert(j->barriers.first == NULL);
    hf_assert(j->queue.first == NULL || j->queue.first == &j->opening);
    hf_assert(j->sent.first == NULL || j->sent.first == &j->opening);
    hf_journal_reign_drop(j);
    hf_buf_release(&j->write.bytes);
    hf_free(j);
}

enum hf_journal_state hf_journal_state(const struct hf_journal *j)
{
    return j->state;
}

uint64_t hf_journal_epoch(const struct hf_journal *j)
{
    return journal_leads(j) ? j->position.epoch : 0;
}

struct hf_position hf_journal_position(const struct hf_journal *j)
{
    return j->position;
}

struct hf_keyspace hf_journal_confirmed(const struct hf_journal *j, uint64_t *out_revision)
{
    if (out_revision != NULL)
        *out_revision = j->confirmed_revision;
    return j->confirmed;
}

struct hf_keyspace hf_journal_pending(const struct hf_journal *j, uint64_t *out_revision)
{
    if (out_revision != NULL)
        *out_revision = j->pending_revision;
    return j->pending;
}

void hf_journal_stats(const struct hf_journal *j, struct hf_journal_stats *out_stats)
{
    *out_stats = j->stats;
    out_stats->queue = j->queue.count + j->sent.count + j->barriers.count;
}
