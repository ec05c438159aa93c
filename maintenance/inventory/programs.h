/* maintenance/inventory/programs.h: whether two checkpoints or savepoints are of one program. Blocks. */
#ifndef HF_MAINTENANCE_INVENTORY_PROGRAMS_H
#define HF_MAINTENANCE_INVENTORY_PROGRAMS_H

#include "maintenance/storage/files_by_uri.h"

/* True unless they share more than half of their operator IDs. One common ID shows nothing, because
 * Flink derives the ID of an operator without a UID from its place in the graph. False if a `_metadata`
 * cannot be read. */
bool hf_programs_differ(struct hf_files_by_uri *places, const char *one, const char *other);

#endif
