/* backends/common/blob_deferred.h: answers that a store gives on the next turn of the loop, since a
 * call of the port (store/blob.h) must not be answered before it has returned. And the last step of
 * its close.
 *
 * Nothing here allocates, so want of memory can be answered too.
 */
#ifndef HF_BACKENDS_COMMON_BLOB_DEFERRED_H
#define HF_BACKENDS_COMMON_BLOB_DEFERRED_H

#include "store/blob.h"

#include <uv.h>

/* Part of the store's own struct, which begins with its struct hf_blob. */
struct hf_blob_turn {
    struct hf_blob *blob;
    uv_timer_t timer; /* of 0 ms, runs while an answer is owed */
    /* In the order of their answers, linked through req->impl; the status is in req->error. */
    struct hf_blob_req *first;
    struct hf_blob_req *last;
    unsigned parts_open; /* of the store, while it closes: see hf_blob_turn_part_closed_cb */
};

void hf_blob_turn_init(struct hf_blob_turn *turn, struct hf_blob *blob, uv_loop_t *loop);
/* Ends the request on the next turn. Its results are in it, and so is the text of a failure. */
void hf_blob_turn_answer(struct hf_blob_turn *turn, struct hf_blob_req *req, enum hf_status status);
/* To be called once everything else of the store has ended. Gives the answers that are still owed,
 * frees the store's memory and calls blob->closed, all on a later turn. */
void hf_blob_turn_close(struct hf_blob_turn *turn);
/* For each of several parts that close side by side: the last of parts_open calls the above. arg:
 * the turn. */
void hf_blob_turn_part_closed_cb(void *arg);

#endif
