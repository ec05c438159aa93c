/* maintenance/copy/wrong_paths.h: corrects the wrong relative paths in a _metadata (FLINK-39964).
 *
 * A checkpoint can reuse files of a claimed native savepoint or, with the changelog backend, of an
 * earlier checkpoint. Flink then writes their names as paths relative to the new checkpoint's
 * directory, where the files are not. Flink's serialized checkpoint has the right absolute paths. It
 * is the plugin's checkpoint object, or a completedCheckpoint file of Flink's own HA.
 *
 * The functions replace each wrong path in `metadata` by the absolute one, and count these files
 * in *out_count. They leave an unreadable _metadata unchanged, for the caller to report. */
#ifndef HF_MAINTENANCE_COPY_WRONG_PATHS_H
#define HF_MAINTENANCE_COPY_WRONG_PATHS_H

#include "gc/formats/outline.h"
#include "maintenance/roots/roots.h"
#include "maintenance/storage/files_by_uri.h"

/* `object` is the serialized form of the same checkpoint. Does no I/O. Fails as
 * hf_completed_file_read does. */
HF_MUST_USE enum hf_status hf_wrong_paths_correct(struct hf_bytes object, struct hf_buf *metadata,
                                                  size_t *out_count, struct hf_error *err);

/* Where serialized checkpoints are found. Either may be NULL. */
struct hf_object_sources {
    const char *object;
    /* Loaded only if a file is missing and `object` does not reference it. */
    const struct hf_roots_loader *roots;
};

/* For the checkpoint in `directory`. Any checkpoint of the same job can show where a file is, because
 * Flink names state files by UUIDs. HF_CORRUPT: a reused file was not found. HF_UNAVAILABLE: it was
 * not found, and a source could not be read. */
HF_MUST_USE enum hf_status hf_wrong_paths_search(struct hf_files_by_uri *places,
                                                 const char *directory,
                                                 const struct hf_object_sources *sources,
                                                 struct hf_buf *metadata, size_t *out_count,
                                                 struct hf_error *err);
/* The same for the outline of a _metadata. */
HF_MUST_USE enum hf_status hf_wrong_paths_search_outline(struct hf_files_by_uri *places,
                                                         const char *directory,
                                                         const struct hf_object_sources *sources,
                                                         struct hf_outline *outline,
                                                         size_t *out_count, struct hf_error *err);

#endif
