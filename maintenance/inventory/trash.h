/* maintenance/inventory/trash.h: the checkpoints and files that GC runs have moved to the trash
 * (maintenance/executor/work_dir.h). A file's trash is in a `.holdfast` of any directory above it. The
 * results are cached in the index. All calls block. */
#ifndef HF_MAINTENANCE_INVENTORY_TRASH_H
#define HF_MAINTENANCE_INVENTORY_TRASH_H

#include "maintenance/inventory/storage_index.h"

/* Reads the runs in the `.holdfast` of a directory and of those above it. Above its parent, a
 * `.holdfast` that this user may not read counts as empty. Afterwards index->trashed has, by the URI of
 * each trashed `_metadata`, a candidate (maintenance/selection/selection.h) with the original path. */
HF_MUST_USE enum hf_status hf_trash_read(struct hf_storage_index *index,
                                         struct hf_files_by_uri *places, const char *directory,
                                         struct hf_error *err);

/* Looks for a file of at least this size in the runs that have been read. `uri` is a result of
 * hf_location_spell. The run `preferred` comes first, and then the newest. *out is a new entry for
 * maintenance/executor/put_back.h. HF_NOT_FOUND. */
HF_MUST_USE enum hf_status hf_trash_find(const struct hf_storage_index *index,
                                         struct hf_files_by_uri *places, const char *uri,
                                         uint64_t size, const char *preferred, json_t **out,
                                         struct hf_error *err);

#endif
