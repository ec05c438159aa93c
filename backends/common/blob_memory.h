/* backends/common/blob_memory.h: objects in memory, for tests and for trying things out.
 *
 * The same contract as every other backend. A call takes effect when it is made;
 * its callback runs on a later turn of the loop, in the order of the calls. What
 * was called before close is still answered with its true outcome.
 */
#ifndef HF_BACKENDS_COMMON_BLOB_MEMORY_H
#define HF_BACKENDS_COMMON_BLOB_MEMORY_H

#include "store/blob.h"

#include <uv.h>

/* Opens an empty store, which is gone when it is closed. HF_NO_MEMORY is the only failure. */
HF_MUST_USE enum hf_status hf_blob_memory_open(struct hf_blob **out_blob, uv_loop_t *loop,
                                               struct hf_error *err);

#endif
