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
/* The first entries below the directory `top` as JSON of at most HF_LOCKOUTS_TEXT_MAX bytes, for a later
 * undo of the same run. The caller's. NULL: there are none. */
enum { HF_LOCKOUTS_TEXT_MAX = 60 * 1000 };
char *hf_lockouts_save(const char *top);
/* Checks those entries again. */
HF_MUST_USE enum hf_status hf_lockouts_check_saved(struct hf_gc_files *files, const char *top,
                                                   const json_t *saved, struct hf_error *err);

/* Ends the record, and returns the worst case. *out_entries is the caller's: {owner, now, path, mode} by path or
 * URI, without the entries below another one of the same owner. */
enum hf_lockout hf_lockouts_end(json_t **out_entries);

#endif
