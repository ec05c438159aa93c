#include "store/discard_times.h"

#include "store/catalog_parts.h"
#include "store/write_times.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A restored checkpoint has no times, and its discard needs one that survives the job. A quarantined
 * checkpoint may have lost its path at any time. */
void hf_discard_record_times(struct hf_checkpoint_info *entry, uint64_t listed_ms,
                             bool has_successor)
{
    const bool had_path = entry->quarantined.size == 0;

    entry->had_successor = had_path && has_successor;
    if (entry->started_ms == 0 && entry->completed_ms == 0)
        entry->started_ms = had_path ? listed_ms : HF_DISCARD_EARLIEST_MS;
}

/* The completion time of the next ID, or 0. The daemon's own list may continue with a later run of the job. */
static uint64_t successor_time(struct hf_keyspace ks, const char *discards, uint64_t id)
{
    static const char *const lists[] = {"checkpoints", "discards"};
    struct hf_checkpoint_info next;
    char key[HF_KEY_SIZE_MAX + 1];

    if (strncmp(discards, HF_HANDED_PREFIX, strlen(HF_HANDED_PREFIX)) == 0)
        return 0;
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        snprintf(key, sizeof key, "%.*s%s/%019" PRIu64,
                 (int)(strlen(discards) - strlen("discards/")), discards, lists[i], id + 1);
        if (hf_value_get(ks, key, hf_checkpoint_fields, &next))
            return next.completed_ms;
    }
    return 0;
}

/* No other checkpoint had the path between the completions of this checkpoint and its successor. That
 * interval allows for a storage clock that is ahead. Its end is reserved for a clock that is behind. */
uint64_t hf_discard_written_by(struct hf_keyspace ks, const struct hf_walk *at,
                               const struct hf_checkpoint_info *discard, uint64_t now_ms)
{
    enum { RESERVE_MAX_MS = 3600 * 1000 };
    const uint64_t own_ms = discard->completed_ms;

    if (own_ms == 0)
        return discard->started_ms != 0 ? discard->started_ms : HF_DISCARD_EARLIEST_MS;
    const uint64_t next_ms =
        discard->had_successor ? successor_time(ks, at->prefix, discard->id) : 0;
    if (next_ms <= own_ms)
        return own_ms;
    const uint64_t third_ms = (next_ms - own_ms) / 3;
    const uint64_t allowed_ms = next_ms - (third_ms < RESERVE_MAX_MS ? third_ms : RESERVE_MAX_MS);
    /* The clock of the successor's JobManager may be ahead too. */
    const uint64_t noted_ms = hf_times_of(ks, at->entry.mod_revision, now_ms);
    const uint64_t recorded_ms = noted_ms != 0 ? noted_ms : now_ms;
    const uint64_t limit_ms = allowed_ms < recorded_ms ? allowed_ms : recorded_ms;
    return limit_ms > own_ms ? limit_ms : own_ms;
}
