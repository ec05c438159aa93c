/* store/write_times.h: when a key was written, by the clock of the daemon that led.
 *
 * Keys have revisions, not times, and the times in their values are what clients said. So the
 * leader notes from time to time which revision was the newest. A key of that revision or a
 * lower one existed when the note was made. Recorded deletions wait by this clock: a client
 * whose clock is wrong cannot make the daemon delete files early. */
#ifndef HF_STORE_WRITE_TIMES_H
#define HF_STORE_WRITE_TIMES_H

#include "store/txn.h"

enum { HF_TIMES_MAX = 64 }; /* notes that are kept; of more the oldest go */

/* Adds the note that `revision` was the newest one at now_ms (wall clock). Of the notes older than
 * needed_ms only the newest is kept, since every later question is answered by it or by a younger
 * one. needed_ms is therefore the present moment less the longest age that anybody asks for. */
void hf_times_note(struct hf_keyspace ks, uint64_t revision, uint64_t now_ms, uint64_t needed_ms,
                   struct hf_txn *txn);
/* The newest note; false: there is none. */
bool hf_times_last(struct hf_keyspace ks, uint64_t *out_revision, uint64_t *out_ms);
/* The earliest time, by the clocks of the leaders, at which the entry written at `revision` is
 * known to have existed: it is at least as old as that. Notes of clocks that were behind or ahead
 * for a while do not count, as far as the others and now_ms (wall clock) show them. 0: nothing
 * that counts was noted since it was written, so its age is not known yet. */
uint64_t hf_times_of(struct hf_keyspace ks, uint64_t revision, uint64_t now_ms);

#endif
