/* store/log_end.h: decides whether the first free slot is the end of the log, or whether the store
 * has lost data (docs/decisions/0009-a-hole-is-not-the-end.md).
 *
 * The check does no I/O: the caller sends the request that `step` names, and passes the response in.
 * A running leader causes the same findings as a loss. A finding therefore counts only if the slot
 * is still free afterwards, and the newest snapshot is then still the same. */
#ifndef HF_STORE_LOG_END_H
#define HF_STORE_LOG_END_H

#include "store/blob.h"
#include "store/snapshot.h"

enum hf_log_end_step {
    HF_LOG_END_LIST,   /* list one page of `prefix` after `after` */
    HF_LOG_END_READ,   /* read the slot `first` */
    HF_LOG_END_INTACT, /* nothing shows a loss */
    HF_LOG_END_HOLE,   /* the record `witness` follows the free slot */
    HF_LOG_END_NO_LOG, /* the snapshot or payload `witness` needs records, and none exists */
};

/* What a replay has found. */
struct hf_log_replayed {
    struct hf_position snapshot; /* (0,0): none */
    bool is_restored;            /* hf_log_end_is_restored of that snapshot */
    bool has_data;               /* a DATA record follows the snapshot */
    struct hf_position free_slot;
};

struct hf_log_end {
    enum hf_log_end_step step;
    const char *prefix;
    char after[HF_BLOB_NAME_MAX + 1];
    struct hf_position first; /* the last first slot of a later epoch; (0,0): none */
    char witness[HF_BLOB_NAME_MAX + 1];
    /* private */
    struct hf_log_replayed replayed;
    bool may_end_here; /* the log reaches the snapshot, or the operator has accepted its loss */
};

/* Whether `holdfast restore` wrote the snapshot. No log precedes such a snapshot. */
bool hf_log_end_is_restored(const struct hf_snapshot_head *head);

void hf_log_end_begin(struct hf_log_end *end, const struct hf_log_replayed *replayed);
/* `state` is the replayed state. False: no memory, so repeat the request. */
HF_MUST_USE bool hf_log_end_listed(struct hf_log_end *end, const struct hf_blob_entry *entries,
                                   size_t count, bool more, struct hf_keyspace state);
/* `bytes` is empty if the slot is free or too large for a record. False: as above. */
HF_MUST_USE bool hf_log_end_read(struct hf_log_end *end, struct hf_bytes bytes);

bool hf_log_end_is_loss(const struct hf_log_end *end);
/* Describes a loss, and returns HF_CORRUPT. For a hole, the caller adds the name of the free slot and
 * the remedy. */
enum hf_status hf_log_end_error(const struct hf_log_end *end, struct hf_error *err);

#endif
