/* daemon/replica.h: connects the journal, which decides, to the blob store, which acts:
 * carries the journal's effects out as calls and gives it the answers as events. One per
 * process, on the loop thread.
 *
 * Order of calls: hf_replica_new, hf_replica_guard for a store that needs it, then
 * hf_replica_elected and hf_replica_unelected as often as the election changes, and
 * hf_replica_close. Submissions are taken at any time before the end. While this replica does not
 * lead, they come back with HF_NOT_LEADER.
 */
#ifndef HF_DAEMON_REPLICA_H
#define HF_DAEMON_REPLICA_H

#include "backends/common/blob_guard.h"
#include "store/journal.h"

#include <uv.h>

struct hf_replica;

/* What the daemon is told. The callbacks may submit more; they must not call
 * hf_replica_elected, hf_replica_unelected or hf_replica_close, which take a step of the
 * journal. */
struct hf_replica_listener {
    void *arg;
    /* The confirmed state is complete and writes are accepted. */
    void (*became_leader)(void *arg);
    /* A leader only: another replica has taken over, or the election was lost or given up.
     * The replica follows; while it is still elected it takes over again after a pause. */
    void (*stepped_down)(void *arg, const struct hf_error *why);
    /* Damaged or foreign data in the store, or (HF_UNAVAILABLE) data that this process's user may
     * not touch: the daemon must stop, and a person has to look. */
    void (*halted)(void *arg, const struct hf_error *why);
    /* The durable state has changed. Called before the answers that go with the change, so
     * that they are built on the new state. */
    void (*changed)(void *arg);
    /* A submission has come back, exactly once, with its status and revision. */
    void (*done)(void *arg, struct hf_submission *submission);
};

/* blob and loop must outlive the replica; options and listener are copied. NULL: no memory. */
struct hf_replica *hf_replica_new(uv_loop_t *loop, struct hf_blob *blob,
                                  const struct hf_journal_options *options,
                                  const struct hf_replica_listener *listener);
/* Has the guard check a bucket before a record is written, whenever its last answer is too
 * old (backends/common/blob_guard.h). The guard must outlive the replica. Without this call nothing
 * is checked. */
void hf_replica_guard(struct hf_replica *replica, struct hf_blob_guard *guard);
/* The election's word. Elected starts a takeover; unelected ends a takeover or a lead. Not
 * from within a callback of the listener. */
void hf_replica_elected(struct hf_replica *replica);
void hf_replica_unelected(struct hf_replica *replica);
/* Takes a transaction or a barrier: see hf_submission. It comes back through `done`, possibly
 * before this returns. */
void hf_replica_submit(struct hf_replica *replica, struct hf_submission *submission);
/* For reading the state. Borrowed for as long as the replica lives. */
const struct hf_journal *hf_replica_journal(const struct hf_replica *replica);

/* Steps down, so that every submission comes back; waits for the calls that are with the
 * storage; then calls closed and frees the replica. With NULL, closed runs at once. */
void hf_replica_close(struct hf_replica *replica, void (*closed)(void *arg), void *arg);

#endif
