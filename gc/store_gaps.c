#include "gc/store_gaps.h"

/* A gap that ends further in the future was recorded by a wrong clock. */
enum { SKEW_MAX_MS = 24 * 3600 * 1000 };

static struct hf_store_gap *first_ended(struct hf_store_gaps *gaps)
{
    struct hf_store_gap *first = gaps->at;

    for (struct hf_store_gap *gap = gaps->at; gap < gaps->at + gaps->count; gap++) {
        if (gap->until_ms < first->until_ms)
            first = gap;
    }
    return first;
}

static void merge_oldest(struct hf_store_gaps *gaps)
{
    struct hf_store_gap *first = first_ended(gaps);
    const uint64_t from_ms = first->from_ms;

    *first = gaps->at[--gaps->count];
    struct hf_store_gap *second = first_ended(gaps);
    if (from_ms < second->from_ms)
        second->from_ms = from_ms;
}

/* A gap within another one is added too, because the other one may be that of a wrong clock. */
void hf_store_gaps_add(struct hf_store_gaps *gaps, struct hf_store_gap gap)
{
    for (size_t i = 0; i < gaps->count; i++) {
        if (gaps->at[i].from_ms == gap.from_ms && gaps->at[i].until_ms == gap.until_ms)
            return;
    }
    if (gaps->count == HF_STORE_GAPS_MAX)
        merge_oldest(gaps);
    gaps->at[gaps->count++] = gap;
}

void hf_store_gaps_append(struct hf_store_gaps *gaps, const struct hf_store_gaps *more)
{
    for (size_t i = 0; i < more->count; i++)
        hf_store_gaps_add(gaps, more->at[i]);
}

uint64_t hf_store_gaps_age_start(const struct hf_store_gaps *gaps, uint64_t written_ms,
                                 uint64_t now_ms)
{
    uint64_t start_ms = written_ms;

    for (const struct hf_store_gap *gap = gaps->at; gap < gaps->at + gaps->count; gap++) {
        if (gap->from_ms <= written_ms && gap->until_ms > start_ms &&
            gap->until_ms <= now_ms + SKEW_MAX_MS)
            start_ms = gap->until_ms;
    }
    return start_ms;
}
