/* maintenance/mirror/marks.h: an absent mount leaves an empty directory, or none. A mark file
 * distinguishes that from a mirror in a directory.
 *
 * `to` is the mirror's URI. `name` is HF_MIRROR_TOP for the mirror itself, or the directory of a
 * namespace, which gets a mark only if it is a mount or a link. */
#ifndef HF_MAINTENANCE_MIRROR_MARKS_H
#define HF_MAINTENANCE_MIRROR_MARKS_H

#include "base/error.h"

#include <stdbool.h>

#define HF_MIRROR_TOP "."

/* Returns whether the directory now has a mark. */
bool hf_mirror_mark(const char *to, const char *name);
/* HF_UNAVAILABLE: the directory is local, and lacks its mark. */
HF_MUST_USE enum hf_status hf_mirror_require_mark(const char *to, const char *name,
                                                  struct hf_error *err);
/* For a process that has copied to the mirror, and keeps no marks. HF_UNAVAILABLE: the mirror is
 * local, and is missing or empty. */
HF_MUST_USE enum hf_status hf_mirror_require_content(const char *to, struct hf_error *err);

#endif
