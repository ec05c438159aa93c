/* backends/tools/store_copy.h: copies all objects of one store into another, of the same kind or
 * not: to move a store, to back it up and to bring it back. For `holdfast store copy`: blocks until
 * the end.
 */
#ifndef HF_BACKENDS_TOOLS_STORE_COPY_H
#define HF_BACKENDS_TOOLS_STORE_COPY_H

#include "base/config.h"
#include "store/record.h"

enum { HF_STORE_COPY_NAME_SIZE = 3072 };

/* Order and progress of one copy. The caller fills in the first five fields; the rest counts. */
struct hf_store_copy {
    /* Settings of both sides; only those of the store count. */
    const struct hf_config *from;
    const struct hf_config *to;
    /* Closes `from` to all daemons (store_fence.h) before a daemon can start on `to`. Otherwise,
     * both stores are usable, so `to` gets its own ID (HF_STORE_COPY_META_NAME). */
    bool moves;
    /* Called before each object, to show the progress; false ends the copy with HF_CANCELED. Small
     * objects go many at a time. May be NULL. */
    bool (*go_on)(void *arg, const struct hf_store_copy *copy);
    void *arg;

    /* Objects to be copied, known before the first call of go_on. */
    uint64_t all;
    uint64_t copied;
    uint64_t copied_bytes;
    uint64_t there; /* objects that `to` had already, with the same bytes */

    /* Set by hf_store_copy_plan. */
    char store_id[2 * HF_ID_SIZE + 1]; /* of `from`, in hex; "": its marker is corrupt */
    struct hf_position log_end;        /* the newest record of `from` */
    bool was_moved;                    /* `from` has the note of a move, which is not copied */
    /* Set by a copy that is no move, and by its plan with `compares`. HF_CORRUPT: the log or the newest snapshot of `from` is corrupt. */
    struct hf_error log_fault;
    /* Set by a copy, which completes nevertheless. HF_CORRUPT: a payload of `from` is missing or corrupt. */
    struct hf_error payload_fault;
    /* For messages: the URI, and the server if the URI does not name it. */
    char from_name[HF_STORE_COPY_NAME_SIZE];
    char to_name[HF_STORE_COPY_NAME_SIZE];
};

/* Call hf_store_copy_plan first.
 *
 * Each object is read back and compared. The store's mark goes last, so no daemon starts on half a
 * copy. An earlier copy loses its mark while it is updated. A copy that failed can be started again, and continues.
 *
 * No daemon may run on either store: a folder is locked meanwhile, a bucket cannot be.
 *   HF_INVALID     `to` is `from` or is inside it, or has failed the probe (blob_probe.h)
 *   HF_NOT_FOUND   `from` is no store of Holdfast
 *   HF_EXISTS      `to` holds something else, or `moves` is set and `from` was already moved
 *   HF_CORRUPT     an object is read back with other bytes than were written, `from` has lost its whole
 *                  log, or `moves` is set and the log or the newest snapshot of `from` is corrupt
 *                  (store_fence.h)
 *   HF_CONFLICT    `from` has changed since the plan, or concurrent puts both succeed on `to`
 * Any other status comes from one of the stores. */
HF_MUST_USE enum hf_status hf_store_copy(struct hf_store_copy *copy, struct hf_error *err);
/* Makes the checks of hf_store_copy that need no write, and counts what it would copy.
 * compares: also compare the objects that `to` has already, and count them as `there`. */
HF_MUST_USE enum hf_status hf_store_copy_plan(struct hf_store_copy *copy, bool compares,
                                              struct hf_error *err);

#endif
