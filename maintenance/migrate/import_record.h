/* maintenance/migrate/import_record.h: records of imports, by which an undo removes what they have
 * made and nothing else. They lie in the archive, by target and server, and in the note of each
 * import (hf_import_note):
 *
 *   <archive>/imported/<16 digits>         files that imports into this cluster have made
 *   <archive>/imported/<16 digits>.steps   how far the last import or undo has come
 *   <note>/steps                           the same */
#ifndef HF_MAINTENANCE_MIGRATE_IMPORT_RECORD_H
#define HF_MAINTENANCE_MIGRATE_IMPORT_RECORD_H

#include "maintenance/migrate/import.h"

/* Adds a file, durably, before it is written. A crash in between leaves a URI without a file,
 * which does no harm. */
HF_MUST_USE enum hf_status hf_import_record_file(const struct hf_import *m, const char *uri,
                                                 struct hf_error *err);
/* Sets `made` of each file of the plan that an earlier import from this archive into this cluster
 * has written. A note has that already, of an import that was to write them. */
HF_MUST_USE enum hf_status hf_import_record_mark(struct hf_import *m, struct hf_error *err);

#endif
