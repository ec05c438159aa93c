/* maintenance/migrate/import_commit.h: turns a checkpoint of an import's plan into what the plugin
 * would have committed: an entry with a checkpoint object in the target's storage directory. */
#ifndef HF_MAINTENANCE_MIGRATE_IMPORT_COMMIT_H
#define HF_MAINTENANCE_MIGRATE_IMPORT_COMMIT_H

#include "maintenance/migrate/import.h"

/* Sets the "pointer", "inline" and "properties" of `checkpoint`, and the "uri" of `file`. `file` is the
 * planned copy of the serialized checkpoint, or NULL if there is none. HF_CONFLICT: the checkpoint's
 * state is then lost. */
HF_MUST_USE enum hf_status hf_import_commit_plan(struct hf_import *m, const char *job,
                                                 json_t *checkpoint, json_t *file,
                                                 struct hf_error *err);

/* New reference: the body of the commit. */
json_t *hf_import_commit_body(const json_t *checkpoint);
/* Whether an entry of the daemon is this checkpoint of the plan, and is not quarantined. */
bool hf_import_commit_matches(const json_t *checkpoint, const json_t *entry);

#endif
