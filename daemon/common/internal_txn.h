/* daemon/common/internal_txn.h: a transaction, or a barrier, that the daemon itself submits. No
 * client waits for it. Most end or delete something, and may use the room that a full store keeps
 * back: else a full store could never be emptied.
 */
#ifndef HF_DAEMON_COMMON_INTERNAL_TXN_H
#define HF_DAEMON_COMMON_INTERNAL_TXN_H

#include "rpc/service.h"

/* In the caller's memory until `back` has been entered. Embed it in a struct of your own, to which
 * HF_CONTAINER_OF leads back. */
struct hf_internal_txn {
    struct hf_txn txn;
    /* For a transaction that only adds something, set makes_room to false behind the init. */
    struct hf_submission submission;
    /* private */
    struct hf_service_done done;
    void (*back)(struct hf_internal_txn *own, enum hf_status status);
};

/* Call init, add operations to `txn`, then submit, or release if there is nothing to submit. */
void hf_internal_txn_init(struct hf_internal_txn *own);
void hf_internal_txn_release(struct hf_internal_txn *own);
/* `back` is called exactly once, possibly before this returns: then the caller's memory may be
 * gone. By then the transaction is released. HF_OK: it is durable; others: see hf_submission in
 * store/journal.h. */
void hf_internal_txn_submit(struct hf_internal_txn *own, struct hf_service *service,
                            void (*back)(struct hf_internal_txn *own, enum hf_status status));
/* The same without a transaction, and without an init. HF_OK: all that was submitted before is
 * durable, and this replica leads. */
void hf_internal_barrier(struct hf_internal_txn *own, struct hf_service *service,
                         void (*back)(struct hf_internal_txn *own, enum hf_status status));

#endif
