#include "maintenance/mirror/freshness.h"

#include "base/mutant.h"
#include "loop/clock.h"

static uint64_t next_reused_at(const struct hf_mirror_freshness *f, uint64_t rejected_until)
{
    const struct hf_mirror_options *options = f->options;

    return options->reused_at != NULL && !HF_MUTANT(mirror_trusts_reused_roots)
               ? options->reused_at(options->roots->arg, rejected_until)
               : UINT64_MAX;
}

void hf_mirror_freshness_note_load(struct hf_mirror_freshness *f)
{
    f->reused_at = next_reused_at(f, 0);
}

bool hf_mirror_freshness_is_after(const struct hf_mirror_freshness *f, uint64_t at)
{
    const bool will_load = hf_mirror_deleter_is_newer(f->deleter, hf_clock_now_ms());

    return hf_mirror_deleter_is_newer(f->deleter, at) &&
           (will_load ? next_reused_at(f, 0) : f->reused_at) > at;
}

/* A load that would reuse an old read is still made if the deleter's own is older than `at`, because it
 * renews the other sources for the deletions that are due from earlier cleanups. */
bool hf_mirror_freshness_renew(const struct hf_mirror_freshness *f, uint64_t at, bool is_forced)
{
    if (hf_mirror_freshness_is_after(f, at))
        return true;
    const bool would_be_after = next_reused_at(f, is_forced ? at : 0) > at;
    return hf_mirror_deleter_refresh(f->deleter, would_be_after ? hf_clock_now_ms() : at,
                                     is_forced) &&
           would_be_after;
}
