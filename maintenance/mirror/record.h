/* maintenance/mirror/record.h: reads the record of a restore point as a stream. Its list of files can
 * have millions of entries, and a JSON tree takes many times the size of its text. */
#ifndef HF_MAINTENANCE_MIRROR_RECORD_H
#define HF_MAINTENANCE_MIRROR_RECORD_H

#include "gc/formats/metadata.h"

#include <jansson.h>

enum {
    HF_MIRROR_FORMAT = 1,
    HF_MIRROR_RECORD_MAX = 256 * 1024 * 1024,
};

/* Calls `file` for each entry of "files", and returns the other members. A failure can follow those
 * calls. HF_FOREIGN: the record is corrupt, too large, or has another format. Otherwise it fails as
 * `source` or `file` does. */
HF_MUST_USE enum hf_status hf_mirror_record_read(const struct hf_metadata_source *source,
                                                 enum hf_status (*file)(void *arg, const char *name,
                                                                        uint64_t size),
                                                 void *arg, json_t **out, struct hf_error *err);

#endif
