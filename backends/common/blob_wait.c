#include "backends/common/blob_wait.h"

#include "backends/common/blob_probe.h"
#include "base/text.h"
#include "loop/wait.h"

enum { PIECE = 1024 * 1024 }; /* bytes read at a time */

void hf_blob_waited_cb(struct hf_blob_req *req, enum hf_status status)
{
    req->error.status = status;
    HF_CONTAINER_OF(req, struct hf_blob_waited, req)->is_done = true;
}

enum hf_status hf_blob_wait(uv_loop_t *loop, struct hf_blob_waited *call, struct hf_error *err)
{
    hf_loop_run_until(loop, &call->is_done);
    call->is_done = false;
    enum hf_status status = call->req.error.status;
    if (status != HF_OK)
        hf_error_set(err, status, "%s", hf_text_or(call->req.error.text, hf_status_text(status)));
    return status;
}

static void probed_cb(void *arg, enum hf_status status, const struct hf_error *err)
{
    struct hf_blob_waited *call = arg;

    if (err != NULL)
        call->req.error = *err;
    hf_blob_waited_cb(&call->req, status);
}

enum hf_status hf_blob_probe_wait(uv_loop_t *loop, struct hf_blob *blob, struct hf_error *err)
{
    struct hf_blob_waited call = {0};

    hf_blob_probe(blob, probed_cb, &call);
    return hf_blob_wait(loop, &call, err);
}

enum hf_status hf_blob_hash_wait(uv_loop_t *loop, struct hf_blob *blob, struct hf_blob_waited *call,
                                 const char *name, struct hf_hash *out_hash, struct hf_error *err)
{
    struct hf_hash_state *state = hf_hash_new();
    enum hf_status status = HF_OK;
    uint64_t at = 0;

    if (state == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for a hash");
    do {
        hf_blob_read(blob, &call->req, name, at, PIECE, PIECE, hf_blob_waited_cb);
        status = hf_blob_wait(loop, call, err);
        if (status != HF_OK)
            break;
        hf_hash_update(state, hf_buf_bytes(&call->req.data));
        at += call->req.data.size;
    } while (at < call->req.size && call->req.data.size > 0);
    *out_hash = hf_hash_finish(state);
    hf_hash_free(state);
    return status;
}

void hf_blob_loop_close(uv_loop_t *loop, struct hf_blob *blob)
{
    if (blob != NULL)
        hf_blob_close(blob, NULL, NULL);
    uv_run(loop, UV_RUN_DEFAULT);
    uv_loop_close(loop);
}
