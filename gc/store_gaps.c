#include "gc/store_gaps.h"

/* A gap that ends further in the future was recorded by a wrong clock. */
enum { SKEW_MAX_MS = 24 * 3600 * 1000 };
enum { VALUE_VERSION = 1, PAIR_SIZE = 2 * sizeof(uint64_t) };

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

void hf_store_gaps_encode(const struct hf_store_gaps *gaps, struct hf_buf *out)
{
    hf_buf_append_u8(out, VALUE_VERSION);
    for (size_t i = 0; i < gaps->count; i++) {
        hf_buf_append_u64(out, gaps->at[i].from_ms);
        hf_buf_append_u64(out, gaps->at[i].until_ms);
    }
}

bool hf_store_gaps_decode(struct hf_store_gaps *gaps, struct hf_bytes value, uint64_t now_ms)
{
    struct hf_reader reader;

    hf_reader_init(&reader, value);
    if (hf_reader_u8(&reader) != VALUE_VERSION || hf_reader_left(&reader) % PAIR_SIZE != 0) {
        hf_store_gaps_add(gaps, (struct hf_store_gap){0, now_ms});
        return false;
    }
    while (hf_reader_left(&reader) > 0) {
        const uint64_t from_ms = hf_reader_u64(&reader);
        hf_store_gaps_add(gaps, (struct hf_store_gap){from_ms, hf_reader_u64(&reader)});
    }
    return true;
}

uint64_t hf_store_gaps_restored_ms(const struct hf_store_gaps *gaps, uint64_t now_ms)
{
    uint64_t latest_ms = 0;

    for (const struct hf_store_gap *gap = gaps->at; gap < gaps->at + gaps->count; gap++) {
        if (gap->from_ms == gap->until_ms && gap->until_ms > latest_ms &&
            gap->until_ms <= now_ms + SKEW_MAX_MS)
            latest_ms = gap->until_ms;
    }
    return latest_ms;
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
