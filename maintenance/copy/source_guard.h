/* maintenance/copy/source_guard.h: decides whether a file that a _metadata references may be copied.
 *
 * The author of a _metadata can put any path into it, and can usually read the copy. Besides
 * maintenance/storage/confinement.h, a local file must therefore look like a state file: it is below
 * the checkpoint's directory, is named by a UUID, or is in one of Flink's directories or in those of
 * a copy. The same applies to the file that a symbolic link leads to. */
#ifndef HF_MAINTENANCE_COPY_SOURCE_GUARD_H
#define HF_MAINTENANCE_COPY_SOURCE_GUARD_H

#include "base/error.h"

/* `checkpoint` is the URI of the directory with the _metadata. HF_FOREIGN: the file is refused. */
HF_MUST_USE enum hf_status hf_source_guard_check(const char *uri, const char *checkpoint,
                                                 struct hf_error *err);
/* For a link that has been resolved to the path `real`. */
HF_MUST_USE enum hf_status hf_source_guard_check_link(const char *uri, const char *real,
                                                      const char *checkpoint, struct hf_error *err);

#endif
