/* maintenance/storage/restored_times.h: the notes of an undo about the times of the checkpoints that it
 * restores in a bucket. Read them through maintenance/executor/original_times.h.
 *
 * The undo leaves an empty object in `.holdfast/restored`, whose name has both times of the `_metadata`
 * (docs/internals/storage-format.md). It applies only while the `_metadata` has the new time, so it never
 * dates a later checkpoint of the same name.
 *
 * The new time is known only after the copy. Before it, the undo therefore leaves a note with the digest
 * of the `_metadata`, which applies until the other note exists. */
#ifndef HF_MAINTENANCE_STORAGE_RESTORED_TIMES_H
#define HF_MAINTENANCE_STORAGE_RESTORED_TIMES_H

#include "gc/sweep/checkpoints.h"

#include <jansson.h>

/* In the path of each note. */
#define HF_RESTORED_TIMES "/.holdfast/restored"
#define HF_ORDER_IS_UNKNOWN \
    "the order of the checkpoints is unknown, because an undo may have changed their times"

/* Set `files`, and zero the rest. The checkpoints of one directory share one listing. */
struct hf_restored_times {
    struct hf_gc_files *files;
    json_t *listings;
    /* Set once this user may not list the notes. An order by the times is then unknown. */
    struct hf_error denied;
};
void hf_restored_times_release(struct hf_restored_times *times);

/* `checkpoint` is the path of a directory whose `_metadata` has the time *ms. Replaces that with the
 * original time if there is a note. Notes that this user may not list
 * count as absent, so check times->denied. */
HF_MUST_USE enum hf_status hf_restored_times_get(struct hf_restored_times *times,
                                                 const char *checkpoint, uint64_t *ms,
                                                 struct hf_error *err);
/* Call before the copy of the `_metadata` at `from`, which had the time `written_ms`, to `metadata`. */
HF_MUST_USE enum hf_status hf_restored_times_announce(struct hf_gc_files *files, const char *from,
                                                      const char *metadata, uint64_t written_ms,
                                                      struct hf_error *err);
/* Records that the `_metadata` at this path, with the time `restored_ms`, had the time `written_ms`. */
HF_MUST_USE enum hf_status hf_restored_times_add(struct hf_gc_files *files, const char *metadata,
                                                 uint64_t restored_ms, uint64_t written_ms,
                                                 struct hf_error *err);

#endif
