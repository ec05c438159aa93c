/* daemon/gc/stored_gaps.h: the key /gaps, which has the periods in which the metadata store had no leader.
 * docs/internals/storage-format.md has its format. */
#ifndef HF_DAEMON_GC_STORED_GAPS_H
#define HF_DAEMON_GC_STORED_GAPS_H

#include "gc/store_gaps.h"
#include "store/txn.h"

/* Adds the recorded gaps. False: the value has an unknown format, so all time until now was added. */
bool hf_stored_gaps_read(struct hf_keyspace ks, struct hf_store_gaps *gaps);
/* Records one more gap, and with `is_restore` the mark of a restore at its end. A failure ends up in hf_txn_status. */
void hf_stored_gaps_put(struct hf_keyspace ks, struct hf_store_gap gap, bool is_restore,
                        struct hf_txn *txn);

#endif
