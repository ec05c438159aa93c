/* maintenance/inventory/run_times.h: what the times in a job's directory show about a run that has no
 * record. Flink creates `shared` and `taskowned` when the run starts. Blocks. */
#ifndef HF_MAINTENANCE_INVENTORY_RUN_TIMES_H
#define HF_MAINTENANCE_INVENTORY_RUN_TIMES_H

#include "maintenance/storage/files_by_uri.h"

struct hf_run_times {
    /* The run had started by then. 0: unknown. */
    uint64_t oldest_ms;
    /* The storage keeps empty directories, so `oldest_ms` is about when the run started. */
    bool shows_start;
    /* The run has never begun a checkpoint. Only a file system shows that. */
    bool is_unused;
};

struct hf_run_times hf_run_times_of(struct hf_files_by_uri *places, const char *directory);

#endif
