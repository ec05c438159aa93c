/* backends/common/blob_pairs.h: races pairs of puts, each pair for a new name. A part of blob_probe.h.
 *
 * MinIO with several pools first looks for the name in all pools, and then locks it in one pool that
 * it chooses at random. Two puts both succeed only if both have searched before either has the lock. A
 * put that arrives later waits in its search, so one race of many puts rarely shows the defect. */
#ifndef HF_BACKENDS_COMMON_BLOB_PAIRS_H
#define HF_BACKENDS_COMMON_BLOB_PAIRS_H

#include "store/blob.h"

/* Called once, on the loop. The names, which begin with `prefix`, are removed again. A failed request
 * proves nothing, and repeated failures end the race early. Without memory the process ends. */
void hf_blob_pairs_race(struct hf_blob *blob, const char *prefix,
                        void (*done)(void *arg, bool have_both_succeeded), void *arg);

#endif
