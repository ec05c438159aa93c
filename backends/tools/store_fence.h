/* backends/tools/store_fence.h: closes a store to all daemons, for a move (store/moved.h). The
 * calls block until the end. */
#ifndef HF_BACKENDS_TOOLS_STORE_FENCE_H
#define HF_BACKENDS_TOOLS_STORE_FENCE_H

#include "backends/tools/store_contents.h"
#include "store/blob.h"
#include "store/record.h"

#include <uv.h>

/* The caller sets the first four fields, and zeroes the others. */
struct hf_store_fence {
    uv_loop_t *loop;
    struct hf_blob *blob;
    /* Not NULL: read the newest snapshot and every later record into this, and check
     * that the store has lost none. NULL: read only the last records. */
    struct hf_store_contents *contents;
    /* Not NULL, only with `contents`: also check, as a takeover does, that the snapshots' names are
     * valid and that the objects are one history of the store with this ID. */
    const struct hf_id *store_id;

    /* Set by hf_store_fence_find. */
    struct hf_position snapshot; /* the newest one */
    char slot[HF_LOG_NAME_SIZE]; /* the first slot without a record */
    bool is_set;                 /* that slot has the note of a move */
    bool has_no_log; /* with HF_CORRUPT: the finding is HF_LOG_END_NO_LOG (store/log_end.h) */
    /* The note in the slot, or else in HF_MOVED_NAME; empty if the store has neither. */
    struct hf_buf note;

    struct hf_log_slot next; /* private */
};

/* Finds the end of the log, and writes nothing.
 *   HF_CORRUPT    an object that it reads is missing or cannot be decoded
 *   HF_CONFLICT   a daemon has extended or truncated the log meanwhile
 * Any other status comes from the store. */
HF_MUST_USE enum hf_status hf_store_fence_find(struct hf_store_fence *fence, struct hf_error *err);

/* Writes `note` to the slot that was found, and then to HF_MOVED_NAME. Can be repeated.
 *   HF_OK        no write was acknowledged since hf_store_fence_find, and none will be
 *   HF_EXISTS    a daemon or another move has taken the slot; nothing was written
 * After any other status, the store may be closed. */
HF_MUST_USE enum hf_status hf_store_fence_set(struct hf_store_fence *fence, struct hf_bytes note,
                                              struct hf_error *err);

void hf_store_fence_release(struct hf_store_fence *fence);

#endif
