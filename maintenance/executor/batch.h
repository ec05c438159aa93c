/* maintenance/executor/batch.h: removes or moves files, many in one call where the storage can do
 * that, else one by one. Callers add files and get a callback for each, whichever way
 * it went. */
#ifndef HF_MAINTENANCE_EXECUTOR_BATCH_H
#define HF_MAINTENANCE_EXECUTOR_BATCH_H

#include "maintenance/executor/work_dir.h"
#include "maintenance/storage/destructive.h"

/* One file and what is to become of it. */
struct hf_gc_batched {
    char *from;
    /* The new place; NULL: the file is removed. */
    char *to;
    /* For the callback. */
    size_t tag;
    uint64_t size;
    uint64_t written_ms; /* see struct hf_gc_move */
    char reason[24];
    /* What is checked just before the call, for all files together. A file that fails the check is
     * not touched: its status is HF_NOT_FOUND, or HF_CONFLICT with `has_changed`. */
    enum { HF_GC_CHECK_NOTHING, HF_GC_CHECK_EXISTS, HF_GC_CHECK_UNCHANGED } check;
    uint64_t modified_ms;
    bool has_changed;
};

struct hf_gc_batch;

/* Tells what became of one file. An answer other than HF_OK ends the run with that
 * status, after the callbacks of all files of the same call. Set err then, or leave
 * what the storage has put there. */
typedef enum hf_status (*hf_gc_batch_cb)(void *arg, const struct hf_gc_batched *item,
                                         enum hf_status status, struct hf_error *err);

/* moves: every file has a `to`. fresh: see move_many in maintenance/storage/destructive.h. most: files in one call, so
 * that a rate is kept; 0: as many as it takes. NULL: no memory. */
struct hf_gc_batch *hf_gc_batch_new(struct hf_gc_files *files, bool moves, bool fresh,
                                    uint64_t most, hf_gc_batch_cb cb, void *arg);
/* Frees the batch; NULL is fine. Files that wait in it are forgotten and stay where
 * they are, so flush it first. */
void hf_gc_batch_free(struct hf_gc_batch *batch);

/* Whether files go many at a time, as on remote storage. */
bool hf_gc_batch_is_many(const struct hf_gc_batch *batch);

/* Adds a file; everything in `item` is copied. Makes the call when enough files wait,
 * so its answer may be that of other files. */
HF_MUST_USE enum hf_status hf_gc_batch_add(struct hf_gc_batch *batch,
                                           const struct hf_gc_batched *item, struct hf_error *err);
/* Makes the call for all files that still wait. Call it at the end. */
HF_MUST_USE enum hf_status hf_gc_batch_flush(struct hf_gc_batch *batch, struct hf_error *err);

/* Writes the audit line for a file that run `id` has deleted or moved to the trash. */
HF_MUST_USE enum hf_status hf_gc_batched_audit(struct hf_gc_store *store, const char *id,
                                               const struct hf_gc_batched *item,
                                               struct hf_error *err);

#endif
