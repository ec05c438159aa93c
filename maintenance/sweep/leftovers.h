/* maintenance/sweep/leftovers.h: reads high-availability.storageDir for gc/sweep/storage_dir.h. */
#ifndef HF_MAINTENANCE_SWEEP_LEFTOVERS_H
#define HF_MAINTENANCE_SWEEP_LEFTOVERS_H

#include "gc/sweep/storage_dir.h"
#include "gc/sweep/sweep.h"

/* Shows each file below `root` to `dir`, and reads the handles that an import may have written. */
HF_MUST_USE enum hf_status hf_leftovers_scan(struct hf_storage_dir *dir, struct hf_gc_files *files,
                                             const char *root, struct hf_error *err);
/* After the scan: lists `root` again, and calls `judged` for each file. */
HF_MUST_USE enum hf_status hf_leftovers_judge(const struct hf_storage_dir *dir,
                                              struct hf_gc_files *files, const char *root,
                                              hf_gc_judged judged, void *arg, struct hf_error *err);

#endif
