/* gc/sweep/linked_files.h: a checkpoint that references a symbolic link also needs the link's
 * target. Flink creates no links, but a user may replace a state file by one. */
#ifndef HF_GC_SWEEP_LINKED_FILES_H
#define HF_GC_SWEEP_LINKED_FILES_H

#include "gc/files.h"
#include "gc/formats/metadata.h"

/* As hf_metadata_read, but a handle that is a symbolic link on `files` is followed by a second
 * handle with the absolute path of its target. `directory` contains the _metadata. Only the
 * visitor's `handle` and `folder` are called. With `files` NULL, no link is followed. */
HF_MUST_USE enum hf_status hf_gc_metadata_read_linked(struct hf_gc_files *files,
                                                      const char *directory,
                                                      const struct hf_metadata_source *source,
                                                      const struct hf_metadata_visitor *visitor,
                                                      struct hf_error *err);

#endif
