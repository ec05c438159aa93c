/* maintenance/storage/object_digests.h: the MD5 digests in the listing of a bucket. */
#ifndef HF_MAINTENANCE_STORAGE_OBJECT_DIGESTS_H
#define HF_MAINTENANCE_STORAGE_OBJECT_DIGESTS_H

#include "gc/files.h"

/* As hf_gc_files_stat_many, for remote storage only. `md5s` is NULL, or receives hf_blob_entry.md5 for
 * each item that a bucket lists. */
HF_MUST_USE enum hf_status hf_object_files_stat_digests(struct hf_gc_files *files,
                                                        struct hf_gc_stat *items, size_t count,
                                                        uint64_t *md5s, struct hf_error *err);

#endif
