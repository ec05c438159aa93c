/* maintenance/storage/checkpoint_files.h: the files that a checkpoint's `_metadata` references. */
#ifndef HF_MAINTENANCE_STORAGE_CHECKPOINT_FILES_H
#define HF_MAINTENANCE_STORAGE_CHECKPOINT_FILES_H

#include "gc/formats/metadata.h"
#include "maintenance/storage/files_by_uri.h"

/* Called for each file. size: it has at least so many bytes; for a part of a merged
 * file that is the end of the part, and the same file may come again. An answer other
 * than HF_OK ends the walk. */
typedef enum hf_status (*hf_checkpoint_file)(void *arg, const char *uri, uint64_t size,
                                             struct hf_error *err);

/* Goes through the files that `metadata` names. folder: URI of the checkpoint's folder,
 * without a slash at its end; relative paths are below it. HF_INVALID, HF_FOREIGN: see
 * hf_metadata_read. Otherwise what `visit` answered. */
HF_MUST_USE enum hf_status hf_checkpoint_files(struct hf_bytes metadata, const char *folder,
                                               hf_checkpoint_file visit, void *arg,
                                               struct hf_error *err);
/* The same for a `_metadata` that is streamed. */
HF_MUST_USE enum hf_status hf_checkpoint_files_read(const struct hf_metadata_source *source,
                                                    const char *folder, hf_checkpoint_file visit,
                                                    void *arg, struct hf_error *err);

#endif
