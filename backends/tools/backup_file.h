/* backends/tools/backup_file.h: reads a backup file (store/backup.h) and checks all of it. Blocks
 * until the end. The state is in memory afterwards, as it would be in the daemon; job graphs are
 * not.
 *
 * A restore reads the file twice: here, so that a damaged one is found out before anything is
 * written, and then for its job graphs (store_restore.h).
 */
#ifndef HF_BACKENDS_TOOLS_BACKUP_FILE_H
#define HF_BACKENDS_TOOLS_BACKUP_FILE_H

#include "store/backup.h"
#include "store/backup_state.h"
#include "store/snapshot.h"

#include <stdio.h>

/* What a backup holds. The keyspace is its own memory, which hf_backup_file_release frees. */
struct hf_backup_file {
    uint64_t taken_ms;
    char by[HF_BACKUP_BY_MAX]; /* version of the daemon that wrote it */
    uint64_t bytes;            /* of the file */
    struct hf_snapshot_head head;
    struct hf_keyspace ks; /* the state as it was */
    struct hf_backup_counts counts;
    uint64_t objects; /* job graphs and applications in the file */
    /* Those that the state refers to and that are not in the file, or not as they were stored: they
     * were lost before the backup. `example` is the key of one. */
    uint64_t unusable;
    char example[HF_KEY_SIZE_MAX + 1];
};

/* Reads from the present place of `file` to its end.
 *   HF_OK           the file is as it was written; `unusable` may still be above 0
 *   HF_FOREIGN      something else, or a later format
 *   HF_CORRUPT      damaged, or cut short
 *   HF_UNAVAILABLE  the file cannot be read
 *   HF_NO_MEMORY
 * Release it in any case. */
HF_MUST_USE enum hf_status hf_backup_file_read(FILE *file, struct hf_backup_file *out,
                                               struct hf_error *err);
/* A zeroed one is fine. */
void hf_backup_file_release(struct hf_backup_file *backup);

/* Gives the bytes of the file to a reader of the caller, up to the end of the file, and checks the
 * hash there. Only HF_OK verifies what the reader's visitor was told. A failure comes from the
 * file, the reader or the visitor. */
HF_MUST_USE enum hf_status hf_backup_file_pump(FILE *file, struct hf_backup_reader *reader,
                                               struct hf_error *err);

#endif
