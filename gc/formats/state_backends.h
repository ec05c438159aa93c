/* gc/formats/state_backends.h: the IDs of the RocksDB and ForSt backends in a `_metadata`. A backend
 * draws its ID when it starts without state or is rescaled, and keeps it in any other restore. */
#ifndef HF_GC_FORMATS_STATE_BACKENDS_H
#define HF_GC_FORMATS_STATE_BACKENDS_H

#include "gc/formats/metadata.h"

/* As hf_metadata_read, and also calls `backend` with visitor->arg for each incremental handle. */
HF_MUST_USE enum hf_status hf_metadata_read_backends(
    const struct hf_metadata_source *source, const struct hf_metadata_visitor *visitor,
    enum hf_status (*backend)(void *arg, struct hf_bytes id), struct hf_error *err);

#endif
