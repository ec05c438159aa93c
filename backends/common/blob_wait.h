/* backends/common/blob_wait.h: calls of a store for code that waits for each answer, on a loop of
 * its own.
 *
 *   struct hf_blob_waited call = {0};
 *   hf_blob_read(blob, &call.req, name, 0, 0, size, hf_blob_waited_cb);
 *   status = hf_blob_wait(&loop, &call, &err);
 *   hf_blob_req_release(&call.req);
 */
#ifndef HF_BACKENDS_COMMON_BLOB_WAIT_H
#define HF_BACKENDS_COMMON_BLOB_WAIT_H

#include "base/hash.h"
#include "store/blob.h"

#include <uv.h>

/* One call. Zeroed before its first use; can be used again once it was waited for. */
struct hf_blob_waited {
    struct hf_blob_req req;
    bool is_done;
};

/* The callback of such calls. */
void hf_blob_waited_cb(struct hf_blob_req *req, enum hf_status status);
/* Runs the loop until the call is done, and returns its status. Several can be started before the
 * first is waited for: they go on meanwhile. */
HF_MUST_USE enum hf_status hf_blob_wait(uv_loop_t *loop, struct hf_blob_waited *call,
                                        struct hf_error *err);

/* Reads an object piece by piece. call->req.size is its size afterwards. */
HF_MUST_USE enum hf_status hf_blob_hash_wait(uv_loop_t *loop, struct hf_blob *blob,
                                             struct hf_blob_waited *call, const char *name,
                                             struct hf_hash *out_hash, struct hf_error *err);

/* Runs hf_blob_probe to its end. */
HF_MUST_USE enum hf_status hf_blob_probe_wait(uv_loop_t *loop, struct hf_blob *blob,
                                              struct hf_error *err);

/* Closes the store, on which no call may be under way, and then its loop. NULL: it could not be
 * opened, and what was made of it still has to end. */
void hf_blob_loop_close(uv_loop_t *loop, struct hf_blob *blob);

#endif
