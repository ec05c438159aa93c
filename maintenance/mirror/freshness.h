/* maintenance/mirror/freshness.h: whether the roots of the next deletion were read after a given time.
 * A new load is not enough if the loader reuses an earlier read of a source. Times are monotonic. */
#ifndef HF_MAINTENANCE_MIRROR_FRESHNESS_H
#define HF_MAINTENANCE_MIRROR_FRESHNESS_H

#include "maintenance/executor/mirror_files.h"
#include "maintenance/mirror/mirror.h"

struct hf_mirror_freshness {
    struct hf_mirror_deleter *deleter;
    const struct hf_mirror_options *options;
    /* Private: options->reused_at before the deleter's last load. */
    uint64_t reused_at;
};

/* Call it before each load of the deleter's roots. */
void hf_mirror_freshness_note_load(struct hf_mirror_freshness *freshness);
/* Whether the read of every source began after `at`. */
bool hf_mirror_freshness_is_after(const struct hf_mirror_freshness *freshness, uint64_t at);
/* Tries to make that so, and returns the result. Unless `is_forced`, it causes no early read of a
 * source that the loader reuses, and keeps to the limit of hf_mirror_deleter_refresh. */
bool hf_mirror_freshness_renew(const struct hf_mirror_freshness *freshness, uint64_t at,
                               bool is_forced);

#endif
