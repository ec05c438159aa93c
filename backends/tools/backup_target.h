/* backends/tools/backup_target.h: where a backup is written to: a file, a folder that gets files
 * named after the time, or a pipe.
 *
 * The file is written as FILE.part, flushed, and gets its name last, so what bears the name is
 * whole. Each byte also goes through the reader of backups: one that did not arrive whole is never
 * taken for one. Only the file's owner may read it, as job graphs are in it.
 *
 * FILE.part is locked as long as it is written: a second backup to the same file is refused, and
 * what a killed run has left is replaced by the next one.
 *
 *   open    refuses a name that is taken, makes FILE.part
 *   begin   once for each attempt: another replica may have to be asked for the backup
 *   write   the bytes as they come
 *   close   checks that the end has come, and names the file or removes it
 *   tidy    after that: makes room by deleting old backups
 */
#ifndef HF_BACKENDS_TOOLS_BACKUP_TARGET_H
#define HF_BACKENDS_TOOLS_BACKUP_TARGET_H

#include "store/backup.h"

#include <limits.h>

struct hf_backup_target {
    char path[PATH_MAX]; /* the file's name at the end; "-": standard output */
    bool in_folder;      /* a folder was given, and the name was made here */
    bool overwrites;
    struct hf_backup_reader reader; /* offset, taken_ms and lost say what was written */
    int fd;
    char folder[PATH_MAX]; /* that `path` lies in */
    char part[PATH_MAX + 8];
};

/* given: the path of a file, a folder that exists, or "-" for standard output.
 *
 * HF_EXISTS: the file is there, and overwrites is false. HF_CONFLICT: another backup is being
 * written to it. HF_NOT_FOUND: there is no such folder. After HF_OK hf_backup_target_close has to
 * follow. */
HF_MUST_USE enum hf_status hf_backup_target_open(struct hf_backup_target *target, const char *given,
                                                 bool overwrites, struct hf_error *err);
/* Makes the checks of hf_backup_target_open and fills in the names, but creates nothing. No close
 * follows. */
HF_MUST_USE enum hf_status hf_backup_target_check(struct hf_backup_target *target,
                                                  const char *given, bool overwrites,
                                                  struct hf_error *err);
/* Before the first byte, and before each new attempt: empties the file. HF_INVALID: a pipe has got
 * bytes already. */
HF_MUST_USE enum hf_status hf_backup_target_begin(struct hf_backup_target *target,
                                                  struct hf_error *err);
/* HF_FULL; HF_CORRUPT and HF_FOREIGN: these bytes are of no backup. After a failure a new attempt
 * may begin, or the target is closed with that status. */
HF_MUST_USE enum hf_status hf_backup_target_write(struct hf_backup_target *target,
                                                  struct hf_bytes bytes, struct hf_error *err);
/* With HF_OK as `status` the backup is whole as far as the caller knows: it is checked and gets its
 * name. With any other no file stays; what went into a pipe cannot be taken back, but has no valid
 * end. Returns what came of it.
 *
 * HF_EXISTS: the name was taken meanwhile; that file stays, and this backup is gone. HF_CONFLICT:
 * another program has removed or replaced FILE.part. When only the flush of the folder fails, the
 * file keeps its name, and a loss of power may take it away. */
HF_MUST_USE enum hf_status hf_backup_target_close(struct hf_backup_target *target,
                                                  enum hf_status status, struct hf_error *err);

/* Deletes all but the newest `keep` files with names that were made here, and what is left of
 * backups that were killed; one that is being written stays. Only for a target with in_folder,
 * after its close has returned HF_OK, and with `keep` from 1 on: the backup just taken counts as
 * one of them. HF_UNAVAILABLE: one of them cannot be deleted. */
HF_MUST_USE enum hf_status hf_backup_target_tidy(const struct hf_backup_target *target,
                                                 unsigned long keep, struct hf_error *err);

typedef enum hf_status (*hf_backup_visit_fn)(void *arg, const char *path, struct hf_error *err);
/* Visits the files that hf_backup_target_tidy deletes, in no particular order. The target's own
 * backup counts as kept, whether or not it exists yet. */
HF_MUST_USE enum hf_status hf_backup_target_expired(const struct hf_backup_target *target,
                                                    unsigned long keep, hf_backup_visit_fn visit,
                                                    void *arg, struct hf_error *err);

#endif
