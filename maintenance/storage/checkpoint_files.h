/* maintenance/storage/checkpoint_files.h: the files that a checkpoint's `_metadata` names, and
 * whether they are all there. */
#ifndef HF_MAINTENANCE_STORAGE_CHECKPOINT_FILES_H
#define HF_MAINTENANCE_STORAGE_CHECKPOINT_FILES_H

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

/* Reads <folder>/_metadata and looks for each file that it names. HF_OK: all are there
 * and long enough. HF_NOT_FOUND, HF_CORRUPT: one is not, or `_metadata` is damaged; err
 * says which. HF_INVALID: the storage is not set up here, or `_metadata` has a form that is
 * not known. HF_FOREIGN: it has a version that is not known. Any other status: the storage
 * did not answer. */
HF_MUST_USE enum hf_status hf_checkpoint_is_whole(struct hf_files_by_uri *places,
                                                  const char *folder, struct hf_error *err);

#endif
