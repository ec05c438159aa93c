/* maintenance/migrate/import_record.h: records what imports have done, so that an undo reverts that
 * and nothing else. The records are in the archive, by target and server, and in the note of each
 * import (hf_import_note):
 *
 *   <archive>/imported/<16 digits>         the files that imports into this cluster have written
 *   <archive>/imported/<16 digits>.steps   the progress of the latest import or undo
 *   <note>/steps                           the same */
#ifndef HF_MAINTENANCE_MIGRATE_IMPORT_RECORD_H
#define HF_MAINTENANCE_MIGRATE_IMPORT_RECORD_H

#include "maintenance/migrate/import.h"

/* What an import does to a file of its plan. */
enum hf_import_change {
    HF_IMPORT_FOUND, /* nothing: the file already has the planned content */
    HF_IMPORT_MADE,
    HF_IMPORT_REPLACED,        /* a copy of the source's _metadata */
    HF_IMPORT_REPLACED_SHARED, /* a _metadata that the source may use too */
};
/* `file` may be NULL. */
enum hf_import_change hf_import_record_get(const json_t *file);
void hf_import_record_set(json_t *file, enum hf_import_change change);

HF_MUST_USE enum hf_status hf_import_record_path(const struct hf_import *m,
                                                 char out[HF_GC_FILES_PATH_MAX],
                                                 struct hf_error *err);
/* Records the change of a file, durably, before it is made. */
HF_MUST_USE enum hf_status hf_import_record_file(const struct hf_import *m, const json_t *file,
                                                 struct hf_error *err);
/* Sets the change of each file of the plan that an earlier import from this archive into this
 * cluster has recorded. The plan of a note already has its changes. */
HF_MUST_USE enum hf_status hf_import_record_mark(struct hf_import *m, struct hf_error *err);
/* After an undo that left no file: later files of the same names are not an import's. */
void hf_import_record_reset(const struct hf_import *m);

#endif
