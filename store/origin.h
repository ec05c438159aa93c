/* store/origin.h: identifies an installation across restores. A store that is restored from a backup
 * gets a new ID, and keeps that of the first store in its line as its origin. Pure. */
#ifndef HF_STORE_ORIGIN_H
#define HF_STORE_ORIGIN_H

#include "store/keyspace.h"
#include "store/record.h"

/* `store_id` is that of the store with this state. */
struct hf_id hf_origin_of(struct hf_keyspace ks, const struct hf_id *store_id);
/* Prepares the state of the store `store_id` for a new store. False: no memory. */
HF_MUST_USE bool hf_origin_keep(struct hf_keyspace *ks, const struct hf_id *store_id,
                                uint64_t revision);

#endif
