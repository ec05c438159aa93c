#include "gc/newest.h"

#include <stdlib.h>
#include <string.h>

/* Flink's application mode uses zero, or a hash of the cluster ID in one half of the job ID. */
bool hf_job_id_is_fixed(const char *job)
{
    return job[0] == '\0' || strstr(job, "000000000000") != NULL;
}

uint64_t hf_newest_tolerance_ms(const char *job)
{
    return hf_job_id_is_fixed(job) ? HF_NEWEST_SAME_TIME_MS : HF_NEWEST_TOLERANCE_MS;
}

static int by_id(const void *a, const void *b)
{
    const struct hf_dated_checkpoint *one = a;
    const struct hf_dated_checkpoint *other = b;

    return (one->id < other->id) - (one->id > other->id);
}

static int by_time(const void *a, const void *b)
{
    const struct hf_dated_checkpoint *one = a;
    const struct hf_dated_checkpoint *other = b;

    return (one->written_ms < other->written_ms) - (one->written_ms > other->written_ms);
}

void hf_sort_newest_first(const char *job, struct hf_dated_checkpoint *all, size_t count)
{
    const uint64_t tolerance_ms = hf_newest_tolerance_ms(job);

    if (count > 1)
        qsort(all, count, sizeof *all, by_time);
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && all[first].written_ms - all[end].written_ms <= tolerance_ms)
            end++;
        qsort(all + first, end - first, sizeof *all, by_id);
    }
}
