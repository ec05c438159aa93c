/* maintenance/sweep/leftover_fallbacks.h: a daemon that cannot write to high-availability.storageDir records its jobs in
 * their cluster's checkpoint directory (HF_FALLBACK_RECORDS). The cleanup of that storageDir reads those records too. */
#ifndef HF_MAINTENANCE_SWEEP_LEFTOVER_FALLBACKS_H
#define HF_MAINTENANCE_SWEEP_LEFTOVER_FALLBACKS_H

#include "gc/sweep/storage_dir.h"
#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

/* `uri` is that of the storageDir, and `clusters` is {checkpoint directory: {cluster ID: true}}. The cleanup must not
 * depend on every storage of a fleet, so the failure of another storage only sets `not_checked`. Blocks. */
HF_MUST_USE enum hf_status hf_leftover_fallbacks_read(struct hf_storage_dir *dir, const char *uri,
                                                      json_t *clusters,
                                                      struct hf_files_by_uri *storages,
                                                      struct hf_error *not_checked,
                                                      struct hf_error *err);

#endif
