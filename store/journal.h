/* store/journal.h: sealed epochs, the commit protocol, as a pure step.
 *
 * Events in, effects out; no clock, no randomness, no I/O inside. The rules and
 * the counterexamples that the obvious designs fail on are in
 * docs/decisions/0002-sealed-epochs.md. In short:
 *
 *   follower   ELECTED
 *      │
 *   listing    list snap/                          ◄────────────┐
 *   loading    the newest snapshot F                            │
 *   replaying  slots after F, in order; a seal opens the next epoch
 *   settling   what was read is made durable (file stores)      │
 *   looking    no object shows a loss at the first free slot    │
 *   sealing    first free slot: put-if-absent of our seal       │
 *   rechecking list snap/ again; newest is not F ───────────────┘
 *   opening    the first record of our own epoch
 *   leading    one record under way, what arrives meanwhile goes into the next
 *
 * A put that is not plainly "created" is resolved by reading the slot: own
 * bytes = written; nothing = the same bytes again; a seal or foreign bytes =
 * deposed. Seals are never deleted. Data is deleted only at or below the second
 * newest snapshot. Acknowledged in order. A free slot with something behind it is
 * a hole, not the end: the object was lost by the store.
 *
 * The shell is daemon/replica.c: it turns the answers of the storage into events, carries the
 * effects out, and hands submissions back to their owners. The simulator (tests/sim) is another
 * shell of the same code, with a storage that fails at will. */
#ifndef HF_STORE_JOURNAL_H
#define HF_STORE_JOURNAL_H

#include "store/blob.h"
#include "store/snapshot.h"
#include "store/txn.h"

/* A request to the journal, in the caller's memory until it comes back in the effects' `done`
 * list, exactly once. With a transaction it is a write, without one a barrier: a read or a
 * refusal that must not come from a replica that was deposed.
 *
 * Status of a write:
 *   HF_OK          durable; `revision` is its own
 *   HF_UNKNOWN     may have been written: leadership ended while its record was under way
 *   anything else  certainly not written. HF_NOT_LEADER, HF_LIMIT (queue_max) and HF_FULL (no room
 *                  on the storage) come from the journal, the rest from the transaction: a
 *                  compare that did not hold, or its own hf_txn_status
 *
 * Status of a barrier: `answer`, once every transaction submitted before it is durable and
 * leadership was proven after the submission; HF_NOT_LEADER when it could not be proven;
 * HF_FULL when the storage refused a transaction before it. */
struct hf_submission {
    struct hf_txn *txn;    /* NULL: a barrier. Its buffers stay the caller's */
    enum hf_status answer; /* of a barrier: its status if all goes well */
    /* Ends or deletes something, so it may use the room that a store keeps back for when it is
     * full. If a submission before it is refused for want of room, this one is tried again,
     * unless the two have the same scope or the refused one has none: then this one may have
     * been built on it. */
    bool makes_room;
    /* A barrier whose answer was computed from the pending state when it was submitted.
     * `revision` is then that state's, not the one that is confirmed when the barrier ends: a
     * later state may contradict the answer. */
    bool reads_pending_state;
    /* No failover depends on it, so it may wait up to batch_interval_ms for others to share its
     * record. Any other submission, also a barrier, starts the record for everything before it. */
    bool is_routine;
    uint64_t writer; /* of a routine write: tells clients apart; 0: not a client */
    /* No client waits for it: it may stay queued so long, on any store, unless another submission
     * starts a record. */
    uint64_t delay_ms;
    const char *scope; /* what it changes, like the path of a cluster; NULL: unknown; borrowed */
    enum hf_status status; /* out */
    uint64_t revision;     /* out: of the transaction, or of the state that a barrier answers for */
    void *arg;
    /* private */
    struct hf_submission *next;
    struct hf_keyspace after; /* the state with this transaction and all before it */
};

/* First in, first out. The list links the submissions themselves, so each is in one list at a
 * time. */
struct hf_submission_list {
    struct hf_submission *first;
    struct hf_submission *last;
    uint64_t count;
};
void hf_submission_list_append(struct hf_submission_list *list, struct hf_submission *submission);
/* Removes and returns the first one; NULL when the list is empty. */
struct hf_submission *hf_submission_list_take(struct hf_submission_list *list);

/* In the order of a takeover; the drawing at the top has the steps. Storage errors repeat a step
 * after a pause; only HALTED is final. Clients are served in LEADING alone: in all other states a
 * submission comes back with HF_NOT_LEADER at once. */
enum hf_journal_state {
    HF_JOURNAL_FOLLOWER,
    HF_JOURNAL_LISTING,
    HF_JOURNAL_LOADING,
    HF_JOURNAL_REPLAYING,
    HF_JOURNAL_SETTLING,
    HF_JOURNAL_LOOKING,
    HF_JOURNAL_SEALING,
    HF_JOURNAL_RECHECKING,
    HF_JOURNAL_OPENING,
    HF_JOURNAL_LEADING,
    HF_JOURNAL_HALTED, /* damaged or foreign data, or a moved store; left only by a restart */
};
/* "follower", "listing" and so on; a constant. */
const char *hf_journal_state_name(enum hf_journal_state state);

/* What the shell tells the journal. ELECTED starts a takeover, UNELECTED ends it or the reign.
 * SUBMIT brings a submission, CALL_DONE the answer to a call, and TICK is due at
 * hf_journal_deadline. */
enum hf_journal_event_kind {
    HF_JOURNAL_ELECTED,
    HF_JOURNAL_UNELECTED,
    HF_JOURNAL_SUBMIT,
    HF_JOURNAL_CALL_DONE,
    HF_JOURNAL_TICK,
};

/* One event. Fields after the first four belong to the kind that is named with them. Nothing in
 * an event is kept after the step, except `submit` and what is taken out of `data` and
 * `loaded`. */
struct hf_journal_event {
    enum hf_journal_event_kind kind;
    uint64_t now_ms;              /* monotonic, for pauses and deadlines */
    uint64_t wall_ms;             /* wall clock, written into seals for people; no rule uses it */
    struct hf_id random;          /* fresh with each event of kind ELECTED, CALL_DONE, TICK */
    struct hf_submission *submit; /* SUBMIT */

    /* CALL_DONE */
    uint64_t call; /* id of the call that has ended */
    enum hf_status status;
    const struct hf_error *error;        /* says why, for LOAD; else not used */
    struct hf_buf *data;                 /* READ: may be stolen */
    const struct hf_blob_entry *entries; /* LIST */
    size_t entry_count;
    bool more;                          /* LIST: there are names after the last entry */
    struct hf_snapshot_decoder *loaded; /* LOAD: finished; the keyspace may be taken out of it */
};

/* Calls to the storage that the shell carries out. Each is answered by one event CALL_DONE with its
 * id, in any order, also when the journal has stepped down meanwhile: it ignores what it does not
 * wait for. */
enum hf_journal_call_kind {
    HF_CALL_LIST,     /* one page of `name` as prefix, after `after` */
    HF_CALL_LOAD,     /* read and decode the snapshot `name` */
    HF_CALL_READ,     /* the object `name`, at most HF_RECORD_SIZE_MAX bytes */
    HF_CALL_CREATE,   /* put-if-absent of body */
    HF_CALL_SETTLE,   /* make everything that can be read durable */
    HF_CALL_SNAPSHOT, /* write `snapshot` as `name`, read it back, verify */
    HF_CALL_REMOVE,   /* delete `name` */
};

/* One call. Statuses are those of store/blob.h. */
struct hf_journal_call {
    enum hf_journal_call_kind kind;
    uint64_t id;
    char name[HF_LOG_NAME_SIZE];
    /* LIST: only names after this one; "" for the first page. Any name that a store gives fits,
     * since a page may end in one that is not ours. */
    char after[HF_BLOB_NAME_MAX + 1];
    bool uses_reserve; /* CREATE: may use the room that a full store keeps back (hf_blob_req) */
    uint8_t *body;     /* CREATE: owned by the shell, hf_free when the call is done */
    size_t body_size;
    struct hf_snapshot_encoder snapshot; /* SNAPSHOT: owned by the shell */
};

/* Calls that one step can ask for, slots that a takeover reads ahead, and slots that a truncation
 * can delete at a time. The last leaves connections to an object store free for commits. */
enum { HF_JOURNAL_CALLS_MAX = 64, HF_JOURNAL_READ_AHEAD = 32, HF_JOURNAL_REMOVES_MAX = 24 };

/* What a step asks for. The shell starts all calls, returns each submission in `done` to its
 * owner, and acts on the flags. Nearly 100 KB large: allocate it once and reuse it. */
struct hf_journal_effects {
    struct hf_journal_call calls[HF_JOURNAL_CALLS_MAX];
    size_t call_count;
    struct hf_submission_list done; /* ended submissions, in the order of their answers */
    bool became_leader; /* confirmed keyspace is complete; requests are served from now on */
    /* Only after this replica had opened an epoch; a failed takeover is silent. */
    bool stepped_down;
    bool halted;
    bool confirmed_changed; /* hf_journal_confirmed returns another state than before */
    struct hf_error error;  /* why: stepped down, halted */
};

/* Limits and pauses. hf_journal_options_default sets all but `store_id` and `address`. */
struct hf_journal_options {
    struct hf_id store_id;  /* from meta/store; records of another store are refused as foreign */
    char address[256];      /* of this replica, written into its seals for people */
    size_t batch_bytes_max; /* of the transactions in one record; a single one may be larger */
    uint32_t batch_txns_max;
    /* Routine writes of many clients cause one record in this time on average; 0: they never wait. */
    uint64_t batch_interval_ms;
    uint32_t removes_max;      /* slots deleted at a time: 1 to HF_JOURNAL_REMOVES_MAX */
    size_t replay_slice_bytes; /* a takeover pauses for 1 ms after so many bytes of records */
    uint64_t queue_max;        /* submissions that wait at a time; one more gets HF_LIMIT */
    /* Records between two snapshots: at least so many, more for a large state. */
    uint64_t snapshot_records;
    uint64_t snapshot_bytes; /* ... or after so many bytes of records, whichever comes first */
    uint64_t retry_ms_min;   /* first pause after a storage call that failed, doubled each time */
    uint64_t retry_ms_max;
};
void hf_journal_options_default(struct hf_journal_options *options);

/* Has neither threads nor timers: nothing happens between two steps. */
struct hf_journal;
/* A journal is used by one thread. NULL: no memory. */
struct hf_journal *hf_journal_new(const struct hf_journal_options *options);
/* Every submission must have come back before: send UNELECTED first. Calls that are under way
 * must not be answered any more. */
void hf_journal_free(struct hf_journal *journal);

/* Takes one event and says what to do next. `fx` is overwritten. All state changes happen here,
 * so a test can replay any order of events. */
void hf_journal_step(struct hf_journal *journal, const struct hf_journal_event *ev,
                     struct hf_journal_effects *fx);

/* When to send TICK, on the clock of now_ms; UINT64_MAX: not needed. Ask again after each step. */
uint64_t hf_journal_deadline(const struct hf_journal *journal);

enum hf_journal_state hf_journal_state(const struct hf_journal *journal);
/* The epoch that this replica opened; 0 while it does not lead. */
uint64_t hf_journal_epoch(const struct hf_journal *journal);
/* Of the last record that was confirmed or replayed; index 0: none of that epoch yet. */
struct hf_position hf_journal_position(const struct hf_journal *journal);
/* The durable state: what reads are answered from, after a barrier. This keyspace and the next
 * are borrowed: take a reference with hf_keyspace_ref to keep one beyond the next step.
 * out_revision may be NULL. */
struct hf_keyspace hf_journal_confirmed(const struct hf_journal *journal, uint64_t *out_revision);
/* The state after everything submitted so far, durable or not. Build transactions on this one:
 * it is what their compares will find. */
struct hf_keyspace hf_journal_pending(const struct hf_journal *journal, uint64_t *out_revision);

/* Counted since the journal was made, except `queue`. */
struct hf_journal_stats {
    uint64_t records_written;
    uint64_t txns_written;
    uint64_t bytes_written;
    uint64_t creates_retried; /* pauses before a record was read or sent again */
    uint64_t proofs;          /* reads that prove leadership for barriers */
    uint64_t snapshots;
    uint64_t records_removed;
    uint64_t takeovers; /* attempts, also those that failed */
    uint64_t queue;     /* submissions that wait at this moment */
};
/* Cheap: nothing is walked over. */
void hf_journal_stats(const struct hf_journal *journal, struct hf_journal_stats *out_stats);

#endif
