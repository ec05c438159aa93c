/* daemon/gc/root_lister.h: lists the daemon's current roots for the task processes and for
 * GET /v1/roots. It reads the confirmed state after a barrier, so a list is never older than its
 * request. A worker thread does the work, so the size of the state does not stall the loop.
 *
 * All functions run on the loop thread. */
#ifndef HF_DAEMON_GC_ROOT_LISTER_H
#define HF_DAEMON_GC_ROOT_LISTER_H

#include "maintenance/roots/roots.h"
#include "rpc/service.h"

#include <sys/queue.h>
#include <uv.h>

/* In the caller's memory until `done` has been entered. */
struct hf_root_request {
    const char *clusters; /* patterns as in struct hf_identity */
    /* Called exactly once, possibly before hf_root_lister_request returns. With HF_OK the caller
     * owns `roots`, which may be incomplete. Other statuses: HF_NOT_LEADER, or that of a barrier. */
    void (*done)(struct hf_root_request *request, enum hf_status status);
    struct hf_roots roots;
    uint64_t revision;
    STAILQ_ENTRY(hf_root_request) next; /* private */
};

struct hf_root_lister;

/* NULL: no memory or no thread. */
struct hf_root_lister *hf_root_lister_new(uv_loop_t *loop, struct hf_service *service);
void hf_root_lister_request(struct hf_root_lister *lister, struct hf_root_request *request);
/* Ends all requests with HF_NOT_LEADER. */
void hf_root_lister_cancel(struct hf_root_lister *lister);
/* Call after hf_root_lister_cancel, when all transactions have returned. The lister frees itself
 * when its worker and its read from the store have finished. */
void hf_root_lister_close(struct hf_root_lister *lister);

#endif
