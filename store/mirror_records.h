/* store/mirror_records.h: what the next leader needs to continue the daemon's mirror. The restore
 * points themselves are recorded only in the mirror. docs/internals/storage-format.md has the format. */
#ifndef HF_STORE_MIRROR_RECORDS_H
#define HF_STORE_MIRROR_RECORDS_H

#include "store/catalog.h"

/* Below it is a key for each directory that has a mark (maintenance/mirror/marks.h). Its value is the
 * canonical URI of the mirror. */
#define HF_MIRROR_MARKS_PREFIX "/mirror/marks/"

/* A job whose last checkpoint has not been copied. The bytes are borrowed. */
struct hf_mirror_duty {
    struct hf_bytes id, name, flink_version, owner;
    /* One of the job's checkpoints, and after the job's end its last one. */
    struct hf_bytes checkpoint;
    struct {
        bool is_handle;
        bool was_mirrored; /* at its end, the mirror had its last known checkpoint */
    } flags;
    uint64_t completed_ms;
    struct hf_bytes directory; /* the job's checkpoint directory; empty: unknown */
    uint64_t ended_ms;         /* 0: no leader has seen the job end */
};

/* `cluster` is a path. `job` is the ID, or a substitute if a later run has the same. */
void hf_mirror_duty_put(struct hf_txn *txn, const char *cluster, const char *job,
                        const struct hf_mirror_duty *duty);
void hf_mirror_duty_delete(struct hf_txn *txn, const char *cluster, const char *job);

/* Skips the records that cannot be read. */
void hf_mirror_duties_each(struct hf_keyspace ks,
                           void (*visit)(void *arg, const char *cluster, const char *job,
                                         const struct hf_mirror_duty *duty),
                           void *arg);

#endif
