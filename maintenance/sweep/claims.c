#include "maintenance/sweep/claims.h"

#include "maintenance/roots/locations.h"

#include <string.h>

bool hf_claim_is_recorded(const struct hf_root *root, const char *job_uri)
{
    struct hf_location here = {0};
    struct hf_location lender = {0};
    bool is_same = root->kind == HF_ROOT_BORROWER && hf_location_init(&here, job_uri) &&
                   strcmp(root->job, hf_location_name(here.spelled)) == 0 &&
                   (root->lender[0] == '\0' || (hf_location_init(&lender, root->lender) &&
                                                strcmp(lender.resolved, here.resolved) == 0));

    hf_location_release(&here);
    hf_location_release(&lender);
    return is_same;
}

uint64_t hf_claim_idle_since(const struct hf_gc_sweep *sweep)
{
    const struct hf_gc_settings *s = &sweep->settings;

    if (s->state == HF_GC_ENDED)
        return UINT64_MAX;
    return sweep->listed_count > 0 || s->now_ms < s->min_age_ms ? 0 : s->now_ms - s->min_age_ms;
}
