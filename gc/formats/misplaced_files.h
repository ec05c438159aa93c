/* gc/formats/misplaced_files.h: recognizes the wrong paths that FLINK-39964 leaves in a _metadata.
 *
 * Flink records a checkpoint's exclusive files by their names alone. A later checkpoint can reuse
 * such a file: an SST file of a claimed native savepoint, or any keyed state after the changelog
 * backend was enabled. Its _metadata then has only the name too, which Flink resolves in the later
 * checkpoint's directory. The serialized CompletedCheckpoint has the correct path. The name is a
 * UUID, so it still identifies the file. */
#ifndef HF_GC_FORMATS_MISPLACED_FILES_H
#define HF_GC_FORMATS_MISPLACED_FILES_H

#include "gc/formats/metadata.h"

/* Whether the file may be in the directory of another checkpoint or savepoint. `directory` contains
 * the _metadata, and does not end with a slash. */
bool hf_handle_may_be_misplaced(const struct hf_metadata_handle *handle, const char *directory);

#endif
