/* maintenance/executor/put_back.h: moves single files out of the trash, and leaves the other files of
 * their runs there. An undo or a purge of those runs still works afterwards.
 *
 * An entry is {path, from, size, source, run, directory, place, written_ms}: the original URI, the URI in
 * the trash, the ID of the run, the directory with its `.holdfast`, the local `.holdfast` with the lock and
 * the audit log (work_dir.h), and for a `_metadata` its original time. */
#ifndef HF_MAINTENANCE_EXECUTOR_PUT_BACK_H
#define HF_MAINTENANCE_EXECUTOR_PUT_BACK_H

#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

/* Moves the files in their order, and never replaces one. HF_CONFLICT: another run holds the lock, or a
 * file has left the trash. */
HF_MUST_USE enum hf_status hf_executor_put_back(struct hf_files_by_uri *places,
                                                const json_t *entries, struct hf_error *err);

#endif
