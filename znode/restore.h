/* znode/restore.h: what of ZooKeeper's tree comes back when a backup is restored
 * (docs/decisions/0021-a-backup-through-the-leader.md). Pure.
 *
 * A client that still runs has seen a later state than the one that comes back. It must not go on
 * as if nothing had happened, and what it makes next must not bear a number that was given out
 * before. */
#ifndef HF_ZNODE_RESTORE_H
#define HF_ZNODE_RESTORE_H

#include "store/backup_state.h"

/* Ends all sessions, as if their clients had closed them: a JobManager that was replaced since
 * would take its latch up again and lead. Raises the counters from which Flink numbers checkpoints.
 * *in_out_ks becomes the new state. False: no memory, and it is a state in between, still the
 * caller's. */
HF_MUST_USE bool hf_znode_restored(struct hf_keyspace *in_out_ks,
                                   const struct hf_restored_from *from);

#endif
