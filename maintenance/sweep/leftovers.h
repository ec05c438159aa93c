/* maintenance/sweep/leftovers.h: reads high-availability.storageDir for gc/sweep/storage_dir.h. */
#ifndef HF_MAINTENANCE_SWEEP_LEFTOVERS_H
#define HF_MAINTENANCE_SWEEP_LEFTOVERS_H

#include "gc/sweep/storage_dir.h"
#include "gc/sweep/sweep.h"
#include "maintenance/roots/fallbacks.h"

struct hf_leftover_fallbacks {
    /* NULL: no daemon is named, or the directory is itself a fallback. */
    struct hf_fallbacks *known;
    /* Of the storageDir. */
    const char *uri;
    /* Out: the first unread directory that keeps files, and the first that does not; "": none. */
    char keeping[HF_ERROR_TEXT_MAX];
    char not_checked[HF_ERROR_TEXT_MAX];
};

/* Shows each file below `root` to `dir`. Then reads the handles that an import may have written, and the fallbacks of the
 * clusters with spare JARs or checkpoint objects. */
HF_MUST_USE enum hf_status hf_leftovers_scan(struct hf_storage_dir *dir, struct hf_gc_files *files,
                                             const char *root,
                                             struct hf_leftover_fallbacks *fallbacks,
                                             struct hf_error *err);
/* After the scan: lists `root` again, and calls `judged` for each file. */
HF_MUST_USE enum hf_status hf_leftovers_judge(const struct hf_storage_dir *dir,
                                              struct hf_gc_files *files, const char *root,
                                              hf_gc_judged judged, void *arg, struct hf_error *err);

#endif
