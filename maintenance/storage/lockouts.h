/* maintenance/storage/lockouts.h: the files and directories whose owner an undo could not restore,
 * because only a superuser can set one. They are created in many places, so the record is one for the
 * process. Not for the daemon, whose threads would share it. */
#ifndef HF_MAINTENANCE_STORAGE_LOCKOUTS_H
#define HF_MAINTENANCE_STORAGE_LOCKOUTS_H

#include "base/file_access.h"
#include "gc/files.h"

#include <jansson.h>

/* What the original owner can do with an entry, in rising order of harm. */
enum hf_lockout {
    HF_LOCKOUT_NONE,
    /* It depends on the owner's groups, which this host does not know. */
    HF_LOCKOUT_POSSIBLE,
    HF_LOCKOUT_CERTAIN,
};

/* Starts the record. */
void hf_lockouts_begin(void);
/* Call after creating an entry that replaces one with the access `wanted`. Does nothing without a
 * record, and for `.holdfast`. */
HF_MUST_USE enum hf_status hf_lockouts_check(struct hf_gc_files *files, const char *path,
                                             const struct hf_file_access *wanted,
                                             struct hf_error *err);

/* A repeated undo does not create an entry again, and must still report its owner. An undo therefore
 * stores a note before it creates a directory below `top` whose owner it may be unable to set. */
struct hf_lockout_notes {
    const char *top;
    /* `name` is unique for the directory, and `text` is JSON. */
    enum hf_status (*store)(void *arg, const char *name, const char *text, struct hf_error *err);
    void *arg;
};
/* The notes are borrowed until the next call. NULL: none are stored. */
void hf_lockouts_set_notes(const struct hf_lockout_notes *notes);
/* Call before creating a directory. */
HF_MUST_USE enum hf_status hf_lockouts_expect(struct hf_gc_files *files, const char *path,
                                              const struct hf_file_access *wanted,
                                              struct hf_error *err);
/* Checks the directory of a stored note. */
HF_MUST_USE enum hf_status hf_lockouts_check_note(struct hf_gc_files *files, const char *top,
                                                  const json_t *note, struct hf_error *err);

/* Ends the record, and returns the worst case. *out_entries is the caller's: {owner, now} by path or
 * URI, without the entries below another one of the same owner. */
enum hf_lockout hf_lockouts_end(json_t **out_entries);

#endif
