/* store/probe_records.h: stores a struct hf_probe_record for the session of a leading JobManager.
 *
 * The transaction that ends a session deletes its record. Versions up to 0.7.0 do not, so a replica
 * that takes over deletes the records that have no session. */
#ifndef HF_STORE_PROBE_RECORDS_H
#define HF_STORE_PROBE_RECORDS_H

#include "base/probe_record.h"
#include "store/txn.h"

/* The records of plugin sessions. znode/storage_format.h has the keys for ZooKeeper sessions. */
#define HF_PROBES_PREFIX "/probes/"

struct hf_probe_key {
    char text[sizeof HF_PROBES_PREFIX + 32];
};
struct hf_probe_key hf_probe_key(struct hf_session_id sid);

/* False: there is no readable record, and *out is zeroed. */
bool hf_probe_record_get(struct hf_keyspace ks, const char *key, struct hf_probe_record *out);
/* Adds an operation only if the stored value changes. A record without evidence, or NULL, deletes
 * the key. */
void hf_probe_record_put(struct hf_keyspace ks, const char *key,
                         const struct hf_probe_record *record, struct hf_txn *txn);

#endif
