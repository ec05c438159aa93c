/* store/journal_parts.h: what the files of the journal share. All other code includes
 * store/journal.h.
 *
 * journal.c has the leader's writes, reads and proofs; journal_takeover.c the way from an election
 * to the first record of an own epoch; journal_snapshots.c the snapshots, and the deletion of
 * records that they replace; journal_batching.c the wait for more transactions. */
#ifndef HF_STORE_JOURNAL_PARTS_H
#define HF_STORE_JOURNAL_PARTS_H

#include "store/journal.h"
#include "store/log_end.h"

enum {
    /* Newest snapshots that are remembered from a listing. Older ones are met by a later
     * takeover. */
    HF_SNAPSHOTS_TRACKED = 8,
    /* Routine writes wait for each other only while so many clients write. */
    HF_BATCH_WRITERS = 16
};

/* The answer for one slot that was read ahead. Answers arrive in any order, and the replay takes
 * them in the order of the log. */
struct slot_read {
    uint64_t call; /* 0: none under way */
    bool done;     /* the answer is there and waits for its turn */
    enum hf_status status;
    uint8_t *data; /* owned; NULL unless status is HF_OK */
    size_t size;
};

/* CREATING: put-if-absent is under way. RESOLVING: the slot is being read, since the answer to
 * the put was in doubt. WAITING: pause before one of the two is done again. */
enum write_stage { WRITE_IDLE, WRITE_CREATING, WRITE_RESOLVING, WRITE_WAITING };

/* The record under way: frozen bytes of one slot. They are sent again unchanged until the slot
 * shows what became of them. With other bytes, two records could seem to be written in one slot. */
struct write {
    enum write_stage stage;
    bool may_be_there; /* an attempt ended in doubt, so the record may still appear */
    bool resolve_next; /* WAITING: read the slot, rather than send again */
    bool uses_reserve; /* may use the room that a full store keeps back: see write_pack() */
    uint64_t call;
    uint64_t retry_at_ms;
    uint64_t backoff_ms; /* the next pause; 0: the first one */
    struct hf_buf bytes;
    struct hf_hash hash; /* becomes `chain` when the record is confirmed */
};

/* One slot of the log on its way out: read first where a seal may stand in it, then deleted. */
struct remove_slot {
    uint64_t call; /* 0: free */
    bool reading;  /* its epoch was another replica's, which may have ended with a seal there */
    struct hf_position at;
};

/* Deletes the records up to `floor`, the position of the second newest snapshot. `cursor` is
 * the last name up to there that a listing had, ours or not. It stays for the whole reign, so
 * that each run begins where the one before it ended. */
struct truncation {
    bool active;
    bool page_more;       /* list again after this page */
    uint64_t list_call;   /* 0: none under way */
    uint64_t retry_at_ms; /* after a list that failed; 0: not planned */
    struct hf_position floor;
    char cursor[HF_BLOB_NAME_MAX + 1];
    struct hf_position *todo; /* one page */
    size_t todo_count;
    size_t todo_at;
    struct remove_slot slots[HF_JOURNAL_REMOVES_MAX];
};

struct batch_writer {
    uint64_t id;
    uint64_t until_ms; /* it counts as active until then */
};

struct batching {
    uint64_t due_ms;  /* the queue becomes a record then; 0: now */
    size_t bytes;     /* of the queue, while due_ms is set */
    uint64_t paid_ms; /* the records so far have used the budget up to this time */
    struct batch_writer writers[HF_BATCH_WRITERS]; /* the most recent ones */
};

/* One replica's journal. Nothing in it waits or calls out: hf_journal_step changes it by one event,
 * and names the calls that the shell is to make. So all of it can be copied, compared and run again
 * by the simulator.
 *
 * The parts of it follow the states. Times are on the clock of now_ms, and 0 stands for "not
 * planned". For ids of calls 0 stands for "none under way", so an answer that nothing waits for is
 * never taken for another. */
struct hf_journal {
    /* Of the step under way: what has happened, and what is asked for because of it. */
    const struct hf_journal_event *ev;
    struct hf_journal_effects *fx;

    struct hf_journal_options options;
    enum hf_journal_state state;
    bool elected;       /* since ELECTED, also between a lost reign and the next takeover */
    uint64_t last_call; /* ids count up, so that a late answer is recognised */
    struct hf_id nonce; /* of this takeover attempt */

    /* takeover */
    uint64_t call; /* awaited: a list, load, settle or seal call; 0: none */
    uint64_t retry_at_ms;
    uint64_t backoff_ms;
    /* Newest first. Filled anew by each listing of a takeover, and kept up to date by the leader,
     * who deletes all but the first two. */
    struct hf_position snaps[HF_SNAPSHOTS_TRACKED];
    size_t snap_count;
    struct hf_position base; /* F; (0,0) when there was no snapshot */
    bool base_is_restored;
    struct hf_position at; /* the slot looked at */
    /* A window over the slots from `at` on: slot N of the epoch has place N %
     * HF_JOURNAL_READ_AHEAD. */
    struct slot_read reads[HF_JOURNAL_READ_AHEAD];
    size_t replayed_bytes; /* since the last pause */
    uint64_t replay_at_ms; /* the end of that pause, in which the shell serves others */
    struct hf_buf seal;    /* frozen bytes for slot seal_at */
    struct hf_position seal_at;
    struct hf_hash seal_hash;
    bool seal_stands; /* our seal was read in slot `at` */
    bool settled;     /* what was read is durable */
    /* The check of slot `at`, after it was read as empty. */
    struct hf_log_end end;
    /* Damage that was read, in the object `damaged`. Reported once the newest snapshot is known
     * not to have moved: see takeover_suspect(). */
    struct hf_error damage;
    char damaged[HF_LOG_NAME_SIZE];
    bool damage_is_hole; /* that object is missing */

    /* the history so far */
    struct hf_position position; /* of the last confirmed record */
    struct hf_hash chain;        /* that record's hash: `before` of the next one */
    struct hf_id owner;          /* of the current epoch; all zero in epoch 0 */
    struct hf_keyspace confirmed;
    uint64_t confirmed_revision;

    /* leading: `pending` is the confirmed state with everything on top that is queued or sent. New
     * transactions are checked against it, so none can contradict one that is still on its way. */
    struct hf_keyspace pending;
    uint64_t pending_revision;
    struct hf_submission_list queue; /* in no record yet */
    struct hf_submission_list sent;  /* in the record under way */
    /* In the order of their revisions: each waits until that is confirmed, and then for a proof. */
    struct hf_submission_list barriers;
    uint64_t proving; /* barriers at the head of the list that the proof under way is for */
    uint64_t proof_call;
    uint64_t proof_retry_at_ms;
    uint64_t proof_backoff_ms;
    struct write write;
    struct batching batching;
    /* The first record of the epoch, queued like any other, but never handed to the shell. */
    struct hf_submission opening;
    struct hf_txn opening_txn;

    /* snapshots: one at a time, beside the writes */
    uint64_t snapshot_call;
    struct hf_position snapshot_at; /* the record after which the state is being written */
    uint64_t snapshot_retry_at_ms;
    /* Records since the last snapshot, and their bytes: when the next one is due. */
    uint64_t records_since;
    uint64_t bytes_since;
    struct truncation truncation;
    struct hf_journal_stats stats;
};

/* ------------------------------------------------------------------------ journal.c */

/* The shell carries the call out and answers with its id in an event of kind CALL_DONE. Valid
 * during the step. Only the id and the kind are set. */
struct hf_journal_call *hf_journal_call_new(struct hf_journal *j, enum hf_journal_call_kind kind);
/* These return the id of their call. */
uint64_t hf_journal_call_read(struct hf_journal *j, struct hf_position at);
uint64_t hf_journal_call_list(struct hf_journal *j, const char *prefix, const char *after);
/* 0: there is no memory, and no call was made. The shell owns the copy of the bytes, since the
 * call may outlive this reign. */
uint64_t hf_journal_call_create(struct hf_journal *j, struct hf_position at,
                                const struct hf_buf *bytes, bool uses_reserve);

/* The moment at which to try again. Each pause is twice the one before it, up to retry_ms_max. Set
 * *backoff_ms to 0 when a call has succeeded. */
uint64_t hf_journal_backoff(const struct hf_journal *j, uint64_t *backoff_ms);

/* Forgets everything of the present attempt or reign. The record under way may still be written,
 * so its submissions end with HF_UNKNOWN; the rest was never sent and is certainly not written.
 * Answers to calls that are under way find no call of their id and are ignored. */
void hf_journal_reign_drop(struct hf_journal *j);

/* Applies the transaction to `pending` and queues it. HF_NO_MEMORY: nothing has changed. */
enum hf_status hf_journal_queue(struct hf_journal *j, struct hf_submission *submission);
/* Starts what can be started: first a proof, so that writes do not starve reads; then the next
 * record. Never both at once, since both use the next slot. */
void hf_journal_pump(struct hf_journal *j);

/* --------------------------------------------------------------- journal_batching.c */

/* A transaction has been queued, or a barrier waits for the queue. Updates batching.due_ms. */
void hf_journal_batch_joined(struct hf_journal *j, const struct hf_submission *submission);
/* A record has been packed. What did not fit into it waits no longer. */
void hf_journal_batch_packed(struct hf_journal *j);

/* --------------------------------------------------------------- journal_takeover.c */

/* Begins a takeover, or begins it anew. Each attempt takes its nonce from the event: it tells the
 * own seal from one that this replica left behind in an earlier attempt. */
void hf_journal_takeover_start(struct hf_journal *j);
/* Repeats the step that failed, after its pause. Reads and the seal begin with a new read of slot
 * `at`: it may hold our own seal by this time. */
void hf_journal_takeover_again(struct hf_journal *j);
/* Continues the replay if its pause is over. */
void hf_journal_replay_tick(struct hf_journal *j);
/* The answer to the call `j->call`, or to a slot that was read ahead. False: it is none of
 * these. */
bool hf_journal_takeover_call_done(struct hf_journal *j);
/* Frees the answers for slots that were read ahead. Those that are still to come are ignored
 * then. */
void hf_journal_reads_drop(struct hf_journal *j);

/* -------------------------------------------------------------- journal_snapshots.c */

/* Keeps the newest HF_SNAPSHOTS_TRACKED positions, newest first, each once. */
void hf_journal_snapshot_listed(struct hf_journal *j, struct hf_position at);
/* Starts a snapshot of the confirmed state when one is due: after snapshot_bytes of records, or
 * after snapshot_records and more of them where the state is large. Writes go on beside it, since
 * the encoder holds a reference to a keyspace that never changes. */
void hf_journal_snapshot_start(struct hf_journal *j);
/* The answer to a call of a snapshot or a truncation. One that is none of these is ignored. */
void hf_journal_snapshot_call_done(struct hf_journal *j);
/* Does what is due at this time: the next page of a truncation whose list had failed, or a
 * snapshot. */
void hf_journal_snapshot_tick(struct hf_journal *j);
/* Gives up a truncation, at the end of a reign. Records that are left are found by a later one. */
void hf_journal_truncation_drop(struct hf_journal *j);

#endif
