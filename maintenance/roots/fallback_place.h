/* maintenance/roots/fallback_place.h: where the fallback records (HF_FALLBACK_RECORDS) for a snapshot are. */
#ifndef HF_MAINTENANCE_ROOTS_FALLBACK_PLACE_H
#define HF_MAINTENANCE_ROOTS_FALLBACK_PLACE_H

#include "gc/paths.h"

/* Writes the directory of the snapshot's job or mirror series, or else of the snapshot. False: it is no absolute URI. */
bool hf_fallback_home(const char *snapshot, char out[HF_GC_FILES_PATH_MAX], bool *out_is_snapshot);
/* Writes the parent of that directory, which contains HF_FALLBACK_RECORDS, or "". */
void hf_fallback_parent(const char *snapshot, char out[HF_GC_FILES_PATH_MAX]);

#endif
