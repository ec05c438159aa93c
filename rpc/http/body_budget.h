/* rpc/http/body_budget.h: divides the memory for request bodies between tenants (limit.bodies).
 *
 * As with connections (loop/admission.h), the last tenth is closed to a tenant that holds more than a
 * tenth. One team's unfinished requests therefore cannot block the commits and renewals of the others. */
#ifndef HF_RPC_HTTP_BODY_BUDGET_H
#define HF_RPC_HTTP_BODY_BUDGET_H

#include "loop/admission.h"

/* Begins zeroed. */
struct hf_body_budget {
    uint64_t used;
    uint64_t of_tenant[HF_ADMISSION_TENANTS];
};

/* What one request holds. Set `budget` and `tenant` before its first byte. */
struct hf_body_share {
    struct hf_body_budget *budget;
    uint16_t tenant;
    uint64_t bytes;
};

/* Raises the share to `bytes`. False: there is no room, and the share is unchanged. */
bool hf_body_share_grow(struct hf_body_share *share, uint64_t bytes, uint64_t limit);
/* May be called twice, and for a zeroed share. */
void hf_body_share_release(struct hf_body_share *share);

#endif
