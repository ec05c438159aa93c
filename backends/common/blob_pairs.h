/* backends/common/blob_pairs.h: races pairs of puts, each pair for a new name. A part of blob_probe.h.
 *
 * MinIO with several pools first looks for the name in all pools, and then locks it in one pool that
 * it chooses at random. Two puts both succeed only if both have searched before either has the lock. A
 * put that arrives later waits in its search, so one race of many puts rarely shows the defect. */
#ifndef HF_BACKENDS_COMMON_BLOB_PAIRS_H
#define HF_BACKENDS_COMMON_BLOB_PAIRS_H

#include "store/blob.h"

/* HF_OK: exactly one put of each of 64 pairs succeeded. HF_CONFLICT: both puts of a pair succeeded.
 * Any other status: too many requests failed, and `error` describes one of them. */
typedef void (*hf_blob_pairs_cb)(void *arg, enum hf_status status, const char *error);

/* `done` is called once, on the loop. The names, which begin with `prefix`, are removed again. A pair
 * with a failed put proves nothing, and is replaced by another. Without memory the process ends. */
void hf_blob_pairs_race(struct hf_blob *blob, const char *prefix, hf_blob_pairs_cb done, void *arg);

#endif
