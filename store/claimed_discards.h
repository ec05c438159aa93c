/* store/claimed_discards.h: recognizes the discards that a job may still use.
 *
 * A snapshot that was restored in CLAIM mode becomes a discard when it is subsumed. Flink deletes it
 * only after the job has stopped using its files, which can take months. The plugin then reports the
 * deletion. Until then the snapshot is a root, and the collector leaves it alone. */
#ifndef HF_STORE_CLAIMED_DISCARDS_H
#define HF_STORE_CLAIMED_DISCARDS_H

#include "store/catalog.h"

/* Whether the job was restored from the snapshot, and did not write it. */
bool hf_discard_is_claimed(const struct hf_checkpoint_info *discard);
/* Whether the discard is claimed, and its job has not ended and retains a later checkpoint. */
bool hf_discard_is_in_use(struct hf_keyspace ks, const char *cluster_path, const char *job,
                          const struct hf_checkpoint_info *discard);

#endif
