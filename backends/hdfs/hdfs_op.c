/* An operation's beginning and end, and its pauses. */
#include "backends/hdfs/hdfs_op.h"

#include "base/memory.h"

#include <stdio.h>

struct hf_hdfs *hf_hdfs_of(const struct hf_blob *blob)
{
    return HF_CONTAINER_OF((uintptr_t)blob, struct hf_hdfs, base);
}

struct hf_hdfs_op *hf_hdfs_op_new(struct hf_hdfs *hdfs, struct hf_blob_req *req, const char *name)
{
    struct hf_hdfs_op *op = hf_calloc(1, sizeof *op);

    if (op == NULL && req != NULL) {
        hf_error_set(&req->error, HF_NO_MEMORY, "hdfs: no memory for the call");
        hf_blob_turn_answer(&hdfs->turn, req, HF_NO_MEMORY);
    }
    if (op == NULL)
        return NULL;
    op->hdfs = hdfs;
    op->req = req;
    op->fields[0] = (struct hf_http_field){"Set-Cookie", op->cookie, sizeof op->cookie, false};
    snprintf(op->name, sizeof op->name, "%s", name);
    return op;
}

void hf_hdfs_level_free(struct hf_hdfs_level *level)
{
    hf_blob_list_window_release(&level->window);
    hf_free(level);
}

void hf_hdfs_op_free(struct hf_hdfs_op *op)
{
    while (op->depth > 0)
        hf_hdfs_level_free(op->levels[--op->depth]);
    json_decref(op->answer);
    hf_http_request_release(&op->http);
    hf_free(op);
}

void hf_hdfs_op_finish(struct hf_hdfs_op *op, enum hf_status status)
{
    struct hf_hdfs *hdfs = op->hdfs;
    struct hf_blob_req *req = op->req;
    struct hf_hdfs_writer *writer = op->writer;
    void (*writer_ended)(struct hf_hdfs_writer *, enum hf_status, const struct hf_error *) =
        op->writer_ended;
    struct hf_error error = op->error;

    hf_hdfs_op_free(op);
    if (writer != NULL) {
        writer_ended(writer, status, &error);
    } else if (req != NULL) {
        if (status != HF_OK)
            req->error = error;
        hf_blob_turn_answer(&hdfs->turn, req, status);
    }
}

enum hf_status hf_hdfs_status_of(const struct hf_hdfs_op *op, enum hf_hdfs_answer answer)
{
    switch (answer) {
    case ANSWER_OK:
        return HF_OK;
    case ANSWER_NOT_FOUND:
        return HF_NOT_FOUND;
    case ANSWER_EXISTS:
        return HF_EXISTS;
    case ANSWER_FULL:
        return HF_FULL;
    default:
        return op->hdfs->base.is_closing ? HF_CANCELED
               : op->no_memory           ? HF_NO_MEMORY
                                         : HF_UNAVAILABLE;
    }
}

static void again_cb(struct hf_retry *retry)
{
    struct hf_hdfs_op *op = HF_CONTAINER_OF(retry, struct hf_hdfs_op, retry);

    op->again(op);
}

bool hf_hdfs_op_again(struct hf_hdfs_op *op, void (*again)(struct hf_hdfs_op *op))
{
    op->again = again;
    return hf_retry_later(&op->hdfs->retries, &op->retry, again_cb);
}

void hf_hdfs_op_failed(struct hf_hdfs_op *op, enum hf_hdfs_answer answer,
                       void (*again)(struct hf_hdfs_op *op))
{
    if ((answer == ANSWER_ELSEWHERE || answer == ANSWER_LOST) && hf_hdfs_op_again(op, again))
        return;
    hf_hdfs_op_finish(op, op->hdfs->base.is_closing ? HF_CANCELED : hf_hdfs_status_of(op, answer));
}
