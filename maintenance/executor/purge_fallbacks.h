/* maintenance/executor/purge_fallbacks.h: a store that was restored after a run may hold a job whose HA files are in the
 * run's trash. Its only record may be a fallback outside the purge's search. */
#ifndef HF_MAINTENANCE_EXECUTOR_PURGE_FALLBACKS_H
#define HF_MAINTENANCE_EXECUTOR_PURGE_FALLBACKS_H

#include "maintenance/executor/history.h"

/* Writes why the trashed file `path` of the run `id` must be kept, or "". May set purge->not_checked. */
HF_MUST_USE enum hf_status hf_purge_check_fallbacks(struct hf_gc_purge *purge, const char *id,
                                                    const char *path, char out[HF_ERROR_TEXT_MAX],
                                                    struct hf_error *err);

#endif
