#include "rpc/http/body_budget.h"

bool hf_body_share_grow(struct hf_body_share *share, uint64_t bytes, uint64_t limit)
{
    struct hf_body_budget *budget = share->budget;
    uint64_t *held = &budget->of_tenant[share->tenant];

    if (bytes <= share->bytes)
        return true;
    const uint64_t more = bytes - share->bytes;
    /* A tenant's only request may use the reserve, because limit.body can be as high as the limit. */
    const bool is_large = *held + more > limit / 10 && *held > share->bytes;
    if (budget->used + more > (is_large ? limit - limit / 10 : limit))
        return false;
    budget->used += more;
    *held += more;
    share->bytes = bytes;
    return true;
}

void hf_body_share_release(struct hf_body_share *share)
{
    if (share->budget == NULL)
        return;
    share->budget->used -= share->bytes;
    share->budget->of_tenant[share->tenant] -= share->bytes;
    share->bytes = 0;
}
