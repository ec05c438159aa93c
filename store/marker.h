/* store/marker.h: decides from the marker (HF_STORE_META_NAME) whether a location is a store that
 * this program may use. The daemon's start and `holdfast doctor` read the objects, and share these
 * checks. Each error names the store, `url`, and the remedy. */
#ifndef HF_STORE_MARKER_H
#define HF_STORE_MARKER_H

#include "store/record.h"

/* Decodes the marker. HF_FOREIGN or HF_CORRUPT, as hf_store_meta_decode. */
HF_MUST_USE enum hf_status hf_marker_check(const char *url, struct hf_bytes marker,
                                           struct hf_id *out_id, uint64_t *out_wall_ms,
                                           struct hf_error *err);

/* The same for HF_STORE_COPY_META_NAME. */
HF_MUST_USE enum hf_status hf_marker_check_copy(const char *url, struct hf_bytes marker,
                                                struct hf_id *out_id, uint64_t *out_wall_ms,
                                                struct hf_error *err);

/* Returns HF_FOREIGN, for a location that has the object `example` but no marker. Read the marker
 * again after the listing, because another replica may have just created the store. */
enum hf_status hf_marker_missing_error(const char *url, const char *example, struct hf_error *err);

#endif
