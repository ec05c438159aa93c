#include "gc/sweep/newest_times.h"

#include "base/hash_table.h"

struct hf_newest_time {
    struct hf_gc_ref name;
    uint64_t ms;
    bool not_added;
    UT_hash_handle hh;
};

static struct hf_newest_time *find(const struct hf_newest_times *times, struct hf_bytes name)
{
    const struct hf_gc_ref ref = hf_gc_ref_of(name);
    struct hf_newest_time *entry;

    HASH_FIND(hh, times->entries, &ref, sizeof ref, entry);
    return entry;
}

bool hf_newest_times_raise(struct hf_newest_times *times, struct hf_bytes name, uint64_t ms)
{
    struct hf_newest_time *entry = find(times, name);

    if (entry == NULL) {
        entry = hf_calloc(1, sizeof *entry);
        if (entry == NULL)
            return false;
        entry->name = hf_gc_ref_of(name);
        HASH_ADD(hh, times->entries, name, sizeof entry->name, entry);
        if (entry->not_added) {
            hf_free(entry);
            return false;
        }
    }
    if (ms > entry->ms)
        entry->ms = ms;
    return true;
}

uint64_t hf_newest_times_get(const struct hf_newest_times *times, struct hf_bytes name)
{
    const struct hf_newest_time *entry = find(times, name);

    return entry != NULL ? entry->ms : 0;
}

void hf_newest_times_release(struct hf_newest_times *times)
{
    struct hf_newest_time *entry = times->entries;

    HASH_CLEAR(hh, times->entries);
    while (entry != NULL) {
        struct hf_newest_time *next = entry->hh.next;
        hf_free(entry);
        entry = next;
    }
}
