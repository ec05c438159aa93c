/* daemon/usage/store_progress.h: recognizes a metadata store that may be an old copy. Such a store lacks
 * the jobs that were submitted since, so the retention waits as it does for a restored store. There are
 * two signs (docs/decisions/0028):
 *
 *   - A directory has the mark of a retention run that the store does not know (run_marks.h).
 *   - No leader has used the store for half a retention period.
 *
 * Each daemon, with or without a retention, also records the periods without a leader (stored_gaps.h). */
#ifndef HF_DAEMON_USAGE_STORE_PROGRESS_H
#define HF_DAEMON_USAGE_STORE_PROGRESS_H

#include "daemon/tasks/runner.h"
#include "rpc/service.h"
#include "store/progress_record.h"

/* In the task process, before each retention run. `marked_run` is the directory's newest mark, or 0.
 * On HF_OK, *out is durable, and out->run is higher than `marked_run`. */
HF_MUST_USE enum hf_status hf_store_progress_advance(struct hf_slot *slot, uint64_t marked_run,
                                                     struct hf_store_progress *out,
                                                     struct hf_error *err);

/* The rest is called in the leading replica. These are wall times. */
struct hf_takeover {
    uint64_t at_ms;
    /* When the store was created or restored. */
    uint64_t store_made_ms;
};

/* Replies to HF_ASK_PROGRESS, possibly in a later turn. */
void hf_store_progress_answer(struct hf_service *service, struct hf_takeover takeover,
                              struct hf_question *question);
/* Call it at a takeover, before any roots are listed, and then every HF_STORE_PROGRESS_TICK_MS. It writes
 * only if the store's time of use is missing or has aged. */
enum { HF_STORE_PROGRESS_TICK_MS = 60 * 1000 };
void hf_store_progress_tick(struct hf_service *service, struct hf_takeover takeover);

#endif
