/* maintenance/orphans/pending_notes.h: the notes (maintenance/roots/borrower_notes.h) that an import without
 * --move could not write. The source protects the jobs' files until it is deleted, so its deletion must write
 * them first. They are recorded in the state directory (docs/internals/storage-format.md). */
#ifndef HF_MAINTENANCE_ORPHANS_PENDING_NOTES_H
#define HF_MAINTENANCE_ORPHANS_PENDING_NOTES_H

#include "maintenance/executor/work_dir.h"
#include "maintenance/storage/files_by_uri.h"

/* Writes the notes for a set of loans to HA files. Returns the first failure, and still writes the others. */
HF_MUST_USE enum hf_status hf_pending_notes_write(struct hf_files_by_uri *storages, json_t *loans,
                                                  struct hf_error *err);

/* Predicts that write, and changes nothing. The keys of `created`, which may be NULL, are the lenders that the
 * caller creates first. Returns the most certain failure of hf_borrower_note_check. */
HF_MUST_USE enum hf_status hf_pending_notes_check(struct hf_files_by_uri *storages, json_t *loans,
                                                  const json_t *created, struct hf_error *err);

/* Replaces the record of an import. `export` is the manifest of the imported archive. `reason` NULL: no note is
 * pending. Without `loans`, no note can protect the jobs. */
HF_MUST_USE enum hf_status hf_pending_notes_record(const struct hf_gc_store *store,
                                                   const json_t *export, const char *import_id,
                                                   json_t *loans, const char *reason,
                                                   struct hf_error *err);

/* Call before HA metadata of `cluster` ([NAMESPACE/]CLUSTER) is deleted. HF_UNAVAILABLE: a note is still missing. */
HF_MUST_USE enum hf_status hf_pending_notes_settle(const struct hf_gc_store *store,
                                                   struct hf_files_by_uri *storages,
                                                   const char *backend, const char *cluster,
                                                   struct hf_error *err);
/* Predicts that call, and changes nothing. HF_UNAVAILABLE: it is certain to fail. */
HF_MUST_USE enum hf_status hf_pending_notes_check_recorded(const struct hf_gc_store *store,
                                                           struct hf_files_by_uri *storages,
                                                           const char *backend, const char *cluster,
                                                           struct hf_error *err);

#endif
