/* store/progress_record.h: the key /retention, which shows whether a metadata store may be an old copy.
 * docs/internals/storage-format.md has its format. */
#ifndef HF_STORE_PROGRESS_RECORD_H
#define HF_STORE_PROGRESS_RECORD_H

#include "store/value.h"

#define HF_PROGRESS_KEY "/retention"
/* The periods in which that key shows no leader (gc/store_gaps.h). */
#define HF_GAPS_KEY "/gaps"

struct hf_store_progress {
    /* Wall time at which a leader last used the store. */
    uint64_t used_ms;
    /* The number of the newest run. No mark is higher, unless the store is outdated. */
    uint64_t run;
    /* Wall time at which the store was last found to be possibly outdated; 0: never. */
    uint64_t outdated_ms;
};

extern const struct hf_field hf_progress_fields[];

#endif
