#include "backends/common/blob_deferred.h"

#include "base/memory.h"

/* What callbacks ask for is answered on the turn after this one. */
static void turn_cb(uv_timer_t *timer)
{
    struct hf_blob_turn *turn = timer->data;
    struct hf_blob_req *req = turn->first;

    turn->first = NULL;
    turn->last = NULL;
    while (req != NULL) {
        struct hf_blob_req *next = req->impl;
        hf_blob_req_finish(req, req->error.status);
        req = next;
    }
}

void hf_blob_turn_init(struct hf_blob_turn *turn, struct hf_blob *blob, uv_loop_t *loop)
{
    turn->blob = blob;
    uv_timer_init(loop, &turn->timer);
    turn->timer.data = turn;
}

void hf_blob_turn_answer(struct hf_blob_turn *turn, struct hf_blob_req *req, enum hf_status status)
{
    req->error.status = status;
    req->impl = NULL;
    if (turn->last == NULL)
        turn->first = req;
    else
        turn->last->impl = req;
    turn->last = req;
    int started = uv_timer_start(&turn->timer, turn_cb, 0, 0);
    hf_assert(started == 0);
}

static void turn_closed_cb(uv_handle_t *handle)
{
    struct hf_blob_turn *turn = handle->data;
    struct hf_blob *blob = turn->blob;

    turn_cb(&turn->timer);
    hf_closed_free(blob, blob->closed);
}

void hf_blob_turn_close(struct hf_blob_turn *turn)
{
    uv_close((uv_handle_t *)&turn->timer, turn_closed_cb);
}

void hf_blob_turn_part_closed_cb(void *arg)
{
    struct hf_blob_turn *turn = arg;

    if (--turn->parts_open == 0)
        hf_blob_turn_close(turn);
}
