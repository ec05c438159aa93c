/* gc/sweep/newest_times.h: the newest time that was reported for each name. Pure. */
#ifndef HF_GC_SWEEP_NEWEST_TIMES_H
#define HF_GC_SWEEP_NEWEST_TIMES_H

#include "gc/sweep/refs.h"

/* Zeroed: empty. */
struct hf_newest_times {
    struct hf_newest_time *entries;
};

/* False: no memory. */
HF_MUST_USE bool hf_newest_times_raise(struct hf_newest_times *times, struct hf_bytes name,
                                       uint64_t ms);
/* 0: the name has no time. */
uint64_t hf_newest_times_get(const struct hf_newest_times *times, struct hf_bytes name);
void hf_newest_times_release(struct hf_newest_times *times);

#endif
