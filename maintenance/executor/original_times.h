/* maintenance/executor/original_times.h: when a checkpoint in a bucket was written, if an undo has
 * restored it since. A bucket gives each copy a new time, with which a checkpoint of an earlier run would
 * count as the newest (gc/newest.h), and would hide a claim (maintenance/sweep/claims.h).
 *
 * An undo leaves a note (maintenance/storage/restored_times.h). Version 0.7.0 and earlier left none, so
 * the plans of undone runs count too. Use the original time to order checkpoints, and never to decide that
 * a file is old enough to be deleted. */
#ifndef HF_MAINTENANCE_EXECUTOR_ORIGINAL_TIMES_H
#define HF_MAINTENANCE_EXECUTOR_ORIGINAL_TIMES_H

#include "gc/sweep/checkpoints.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/restored_times.h"

/* Sets the state directory of this process, which has the only copy of the oldest versions' plans. No
 * other call may be in progress. */
void hf_original_times_use_state_dir(const char *path);

/* Only `notes.files` is required. Concurrent tasks may share an instance. */
struct hf_original_times {
    /* `notes.denied` also covers a plan that cannot be read. */
    struct hf_restored_times notes;
    /* The caller's listing has shown no note. */
    bool has_no_notes;
    /* An HA source lists the checkpoints, so their order does not justify reading plans. */
    bool skips_plans;
    /* Whether the directory with this path may have a `.holdfast`. NULL: any may. */
    bool (*may_have_plans)(const void *arg, const char *directory);
    const void *arg;
    struct hf_concurrent_lock reading;
};
void hf_original_times_release(struct hf_original_times *times);

/* `checkpoint` is the path of a directory whose `_metadata` has or had the time *ms. Replaces that with the
 * original time. Makes no request on a storage whose moves keep the times. Check `notes.denied` too. */
HF_MUST_USE enum hf_status hf_original_times_get(struct hf_original_times *times,
                                                 const char *checkpoint, uint64_t *ms,
                                                 struct hf_error *err);
/* The same for the checkpoints in a job's directory, unless there are too few to have an order. A denial
 * is a failure. */
HF_MUST_USE enum hf_status hf_original_times_apply(struct hf_original_times times, const char *job,
                                                   struct hf_gc_checkpoints *checkpoints,
                                                   struct hf_error *err);
/* The same for a JAR in a high-availability.storageDir, which has no note. An unreadable plan leaves *ms unchanged. */
HF_MUST_USE enum hf_status hf_original_time_of_jar(struct hf_gc_files *files, const char *jar,
                                                   uint64_t *ms, struct hf_error *err);

#endif
