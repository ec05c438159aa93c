/* maintenance/roots/borrower_notes.h: a note in `.holdfast/borrowers` of a checkpoint directory leads to
 * a job elsewhere whose checkpoints reference files in it. The search of a file system then covers that
 * job, however far away it is. Remote storage needs no notes, because it is searched as a whole. */
#ifndef HF_MAINTENANCE_ROOTS_BORROWER_NOTES_H
#define HF_MAINTENANCE_ROOTS_BORROWER_NOTES_H

#include "maintenance/roots/roots.h"

/* Both are absolute paths of mounted directories. HF_OK also if the note exists. */
HF_MUST_USE enum hf_status hf_borrower_note_add(const char *checkpoint_directory,
                                                const char *borrower, struct hf_error *err);
/* Visits the directory in each note that can be read. Does nothing for a remote URI. */
void hf_borrower_notes_each(const char *checkpoint_directory, hf_registration_visit visit,
                            void *arg);

#endif
