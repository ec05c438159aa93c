/* store/backup_state.h: what a backup needs to know of the state in it, and what of an old state
 * comes back when it is restored (docs/decisions/0021-a-backup-through-the-leader.md). Pure. */
#ifndef HF_STORE_BACKUP_STATE_H
#define HF_STORE_BACKUP_STATE_H

#include "store/catalog.h"

/* False: the entry refers to no object of the store. Else *out has the object's name, size and
 * digest: a job graph or application, also one that was set aside or is in the trash. */
bool hf_backup_payload(const struct hf_entry *entry, struct hf_payload_info *out);

/* What a state holds, for people. Counting walks over all of its keys. */
struct hf_backup_counts {
    uint64_t clusters;
    uint64_t jobs; /* graphs and applications that a JobManager finds when it comes */
    uint64_t checkpoints;
    uint64_t trash;    /* entries that can be brought back */
    uint64_t nodes;    /* of ZooKeeper's clients */
    uint64_t sessions; /* of JobManagers, which are not restored */
};
void hf_backup_count(struct hf_keyspace ks, struct hf_backup_counts *out);

/* Clients may still know epochs, revisions and checkpoint ids that were given after the backup. So
 * a restored store numbers on from the time of the restore, which is above all of them, and above
 * those of a store that was restored earlier. */
struct hf_restored_from {
    /* So that a daemon of the old store that sleeps cannot write where the new one does. */
    uint64_t epoch;
    uint64_t revision;   /* so that no fence or watch of that time fits again */
    uint64_t checkpoint; /* at least; so that no folder of a checkpoint is used twice */
    /* When the backup was taken. It becomes the time of use of a state that has none. 0: unknown. */
    uint64_t taken_ms;
};
/* epoch, revision: the newest in the backup. With a clock that is behind, both still are a large
 * step above the backup's. */
struct hf_restored_from hf_restored_from(uint64_t epoch, uint64_t revision, uint64_t wall_ms);
/* The id that the checkpoints of a job go on with. `next`: in the backup. */
uint64_t hf_restored_checkpoint(const struct hf_restored_from *from, uint64_t next);

/* The state to begin with: without sessions, leaderships and the addresses of leaders, and with the
 * counters of checkpoint IDs raised, unless the job's plugin skips existing directories. A job
 * without a counter gets one. *out is a new reference, and
 * `old` stays the caller's. False: no memory. ZooKeeper's tree comes first: znode/restore.h. */
HF_MUST_USE bool hf_restored_state(struct hf_keyspace old, const struct hf_restored_from *from,
                                   struct hf_keyspace *out);

#endif
