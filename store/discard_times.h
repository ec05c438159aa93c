/* store/discard_times.h: the time limit of a discard.
 *
 * A JobManager can delete a checkpoint without reporting it, and another cluster with the same job ID can
 * then reuse the path. If the entry has no state ID, only the modification time of `_metadata` distinguishes
 * the two checkpoints. The collector uses this limit, and the API reports it to the CLI and the plugin. */
#ifndef HF_STORE_DISCARD_TIMES_H
#define HF_STORE_DISCARD_TIMES_H

#include "store/catalog.h"

/* A limit that covers no file. A sweep reads 0 as no limit. */
enum { HF_DISCARD_EARLIEST_MS = 1 };

/* Turns a checkpoint that leaves the list into its discard. `listed_ms` is a time at which the checkpoint was
 * still in the list, or 0. `has_successor`: the list has the next ID. */
void hf_discard_record_times(struct hf_checkpoint_info *entry, uint64_t listed_ms,
                             bool has_successor);

/* The latest time at which the `_metadata` of a discard can have been written. Never 0. `at` is the walk
 * that has found the discard. */
uint64_t hf_discard_written_by(struct hf_keyspace ks, const struct hf_walk *at,
                               const struct hf_checkpoint_info *discard, uint64_t now_ms);

#endif
