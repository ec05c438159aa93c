/* backends/common/blob_probe.h: does this store keep the promises the log rests on?
 *
 * Some stores ignore the condition of a put, or check it only on the server that
 * was asked. On such a store two leaders would overwrite each other's records.
 * The daemon probes at each start and does not serve when the probe fails.
 *
 * The probe knows new names only. Whether the store still refuses a name that was taken long ago is
 * asked by blob_guard.h.
 */
#ifndef HF_BACKENDS_COMMON_BLOB_PROBE_H
#define HF_BACKENDS_COMMON_BLOB_PROBE_H

#include "store/blob.h"

/* HF_OK: the promises were kept. HF_INVALID: one was broken, err says which. HF_CONFLICT: the
 * only known fault of this object store is that concurrent puts both succeed. Else the status with
 * which the store failed to answer. err is valid during the call only. */
typedef void (*hf_blob_probe_cb)(void *arg, enum hf_status status, const struct hf_error *err);

/* Puts twice, races 16 puts for one name, reads, lists and removes, under names below
 * probe/ that are removed again. On S3, it also races pairs (blob_pairs.h). Works with any
 * backend; the callback runs on the loop.
 *
 * A failure that a bad network can cause as well is probed again, five times in all. The names are
 * random: several replicas may probe one store at a time, and what a killed one left does no harm.
 * Closing the store ends the probe with HF_CANCELED. Without memory the process ends. */
void hf_blob_probe(struct hf_blob *blob, hf_blob_probe_cb cb, void *arg);

#endif
