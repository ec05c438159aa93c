/* maintenance/roots/borrower_notes.h: a note in `.holdfast/borrowers` leads from a job's directory to a
 * directory elsewhere whose checkpoints or HA files reference it. Every later search covers that
 * directory, whichever sources and roots it is given, or else keeps the job's files.
 *
 * The lender can also be a savepoint. If only a daemon has the pointer to a snapshot, the note names that daemon
 * and the snapshot in place of a directory.
 *
 * A *loan* is such a reference between two checkpoint directories. A set of loans is a JSON object:
 * {lender's URI: {borrower's URI: true}}. */
#ifndef HF_MAINTENANCE_ROOTS_BORROWER_NOTES_H
#define HF_MAINTENANCE_ROOTS_BORROWER_NOTES_H

#include "maintenance/storage/files_by_uri.h"

#include <jansson.h>

/* Both are results of hf_location_spell. Ignores a `file` that is in no job's directory, and a
 * `borrower` that is no absolute path or URI. `loans` may be NULL. False: no memory. */
HF_MUST_USE bool hf_loan_set_add(json_t *loans, const char *borrower, const char *file);

/* The same for the directory of a snapshot that the borrower points to, which may be a savepoint. */
HF_MUST_USE bool hf_loan_set_add_snapshot(json_t *loans, const char *borrower,
                                          const char *snapshot);
/* Writes the borrower that stands for a daemon. `store_id` "": any daemon. False: it is too long. */
HF_MUST_USE bool hf_borrower_of_daemon(const char *store_id, const char *snapshot,
                                       char out[HF_GC_FILES_PATH_MAX]);
/* If the borrower is a daemon, returns the snapshot and writes the ID. Otherwise NULL. */
enum { HF_BORROWER_ID_SIZE = 101 };
const char *hf_borrower_daemon(const char *borrower, char out_store_id[HF_BORROWER_ID_SIZE]);
/* What identifies a lender in its notes: the job's ID, or a digest of the savepoint's name. Returns `out`. */
const char *hf_lender_id(const char *lender, char out[HF_DIGEST_SIZE]);

/* Writes a note for each lender at or below the directory `uri`, which is `path` on `files`, and
 * removes it from `loans`. After a failure the run must stop, because a later one could miss the claim. */
HF_MUST_USE enum hf_status hf_borrower_notes_write(json_t *loans, struct hf_gc_files *files,
                                                   const char *uri, const char *path,
                                                   struct hf_error *err);

/* HF_OK also if the note exists. The daemon cannot use a mounted `.holdfast` of another user, so
 * without `may_create` only root and its rightful owner create one. Other users write to the nearest one above. */
HF_MUST_USE enum hf_status hf_borrower_note_add(struct hf_files_by_uri *storages,
                                                const char *lender, const char *borrower,
                                                bool may_create, struct hf_error *err);
/* Predicts that call without `may_create`, and changes nothing. With `is_created`, the caller creates the lender
 * first. HF_CONFLICT: the note cannot be written. HF_UNAVAILABLE: its storage cannot be read. HF_UNKNOWN: only
 * a write would show the permission. */
HF_MUST_USE enum hf_status hf_borrower_note_check(struct hf_files_by_uri *storages,
                                                  const char *lender, const char *borrower,
                                                  bool is_created, struct hf_error *err);

struct hf_borrower_note {
    const char *name;
    /* See hf_lender_id. "": any job. */
    const char *job;
    /* "": the note cannot be read. */
    const char *borrower;
};
typedef enum hf_status (*hf_borrower_note_visit)(void *arg, const struct hf_borrower_note *note);

#define HF_BORROWER_NOTES ".holdfast/borrowers"
/* `path` is that of the notes' directory, which may be missing. */
HF_MUST_USE enum hf_status hf_borrower_notes_each(struct hf_gc_files *files, const char *path,
                                                  hf_borrower_note_visit visit, void *arg,
                                                  struct hf_error *err);

#endif
