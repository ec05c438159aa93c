/* gc/newest.h: the one order of the checkpoints in a job's directory, for all commands and the daemon.
 * Pure.
 *
 * IDs start again when a job ID is reused, so the time of the `_metadata` decides. Times that are close
 * do not order checkpoints, because clocks differ and a copy or an undo writes files in any order.
 * Among those, the ID decides, unless the files show otherwise (maintenance/verify/lineage.h). HA metadata
 * needs no such rule: Flink recovers from its highest ID. */
#ifndef HF_GC_NEWEST_H
#define HF_GC_NEWEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    /* The tolerance for a random job ID, which is rarely reused. */
    HF_NEWEST_TOLERANCE_MS = 60 * 1000,
    /* The tolerance for a fixed job ID. No redeployment is faster. */
    HF_NEWEST_SAME_TIME_MS = 2000,
};

struct hf_dated_checkpoint {
    uint64_t id;
    uint64_t written_ms;
    /* For the caller. */
    size_t index;
};

/* Whether each deployment of an application gets this ID again. "": the directory has no job ID. */
bool hf_job_id_is_fixed(const char *job);
uint64_t hf_newest_tolerance_ms(const char *job);
void hf_sort_newest_first(const char *job, struct hf_dated_checkpoint *all, size_t count);

#endif
