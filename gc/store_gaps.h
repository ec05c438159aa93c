/* gc/store_gaps.h: the periods in which a daemon's metadata store had no leader. An
 * outage cannot be told from a start on an old copy of the store, which lacks the jobs of that period.
 * See docs/decisions/0028-retention-is-explicit.md. This module does no I/O. */
#ifndef HF_GC_STORE_GAPS_H
#define HF_GC_STORE_GAPS_H

#include "base/bytes.h"

#include <stddef.h>
#include <stdint.h>

enum { HF_STORE_GAPS_MAX = 64 };

/* Wall times, by the daemon's clock. */
struct hf_store_gap {
    uint64_t from_ms;
    uint64_t until_ms;
};

/* Zeroed: none. */
struct hf_store_gaps {
    struct hf_store_gap at[HF_STORE_GAPS_MAX];
    size_t count;
};

/* A full list merges its two oldest gaps, which can only delay a deletion. */
void hf_store_gaps_add(struct hf_store_gaps *gaps, struct hf_store_gap gap);
void hf_store_gaps_append(struct hf_store_gaps *gaps, const struct hf_store_gaps *more);

/* The value of the key /gaps (docs/internals/storage-format.md). */
void hf_store_gaps_encode(const struct hf_store_gaps *gaps, struct hf_buf *out);
/* Adds the gaps of such a value. False: its format is unknown, so all time until `now_ms` was added. */
bool hf_store_gaps_decode(struct hf_store_gaps *gaps, struct hf_bytes value, uint64_t now_ms);

/* An empty gap marks the first takeover of a restored store. Returns the time of the latest one, or 0. */
uint64_t hf_store_gaps_restored_ms(const struct hf_store_gaps *gaps, uint64_t now_ms);

/* The time from which the age of a job or file counts: the end of a gap that has its last write, or else that
 * write. */
uint64_t hf_store_gaps_age_start(const struct hf_store_gaps *gaps, uint64_t written_ms,
                                 uint64_t now_ms);

#endif
