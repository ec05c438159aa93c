/* Writes a large object piece by piece, with one part (store->part_bytes) in memory at a time.
 *
 *   write     pieces fill `part`; a full part with more behind it is uploaded (writer_flush)
 *   commit    nothing uploaded yet: one plain put. Else the last part, then the completion
 *   abort     gives up the upload, so that its parts cost nothing
 *
 * The put and the completion carry the condition of a create: the object appears at once, whole,
 * and only when its name is free. A failed write is remembered and answered again by every later
 * call; the upload is given up by commit or abort. Parts of a killed process stay until a lifecycle
 * rule of the bucket removes them (docs/concepts/stores.md).
 */
#include "backends/bucket/object_op.h"

#include "base/log.h"
#include "base/memory.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>

enum {
    FORM_BYTES_PER_PART = ETAG_MAX * 6 + 64,
    GROWN_BYTES_MAX = 1024 * 1024, /* beyond this, the whole part is allocated */
};

/* Freed when its commit or abort is answered. */
struct hf_object_writer {
    struct hf_blob_writer base;
    struct hf_blob_req *req;
    /* Collects store->part_bytes before anything is sent, so a small object is one plain put. */
    struct hf_buf part;
    /* What `part` had no room for yet of the caller's piece; borrowed until the caller is answered.
     */
    struct hf_bytes piece;
    struct hf_object_upload upload;
    /* Commit or abort has been called: the next answer frees the writer. */
    bool is_committing;
    /* Outcome of the first write that failed, which every later call answers; during a commit, the
     * outcome to report once the upload has been given up. */
    enum hf_status failed;
    struct hf_error error;
    char name[HF_BLOB_PATH_MAX + 1];
};

static void writer_feed(struct hf_object_writer *w);
static void writer_complete(struct hf_object_writer *w);

static const struct hf_object_protocol *writer_protocol(const struct hf_object_writer *w)
{
    return hf_object_store_of(w->base.blob)->protocol;
}

static struct hf_object_writer *writer_of(struct hf_blob_writer *writer)
{
    return HF_CONTAINER_OF(writer, struct hf_object_writer, base);
}

uint64_t hf_object_writer_max(const struct hf_blob *blob)
{
    const struct hf_object_store *store = hf_object_store_of(blob);

    return (uint64_t)store->protocol->parts_max * store->part_bytes;
}

/* Allocates nothing for the buffers yet: hf_buf_init sets their bounds only. */
struct hf_blob_writer *hf_object_writer_open(struct hf_blob *blob, const char *name)
{
    struct hf_object_writer *w = hf_calloc(1, sizeof *w);

    if (w == NULL)
        return NULL;
    w->base.blob = blob;
    hf_buf_init(&w->part, hf_object_store_of(blob)->part_bytes);
    hf_buf_init(&w->upload.form, (size_t)writer_protocol(w)->parts_max * FORM_BYTES_PER_PART);
    snprintf(w->name, sizeof w->name, "%s", name);
    return &w->base;
}

/* Answers the caller's request. Frees the writer when commit or abort asked, so w is not to be
 * touched afterwards. */
static void writer_answer(struct hf_object_writer *w, enum hf_status status)
{
    struct hf_blob_turn *turn = &hf_object_store_of(w->base.blob)->turn;
    struct hf_blob_req *req = w->req;

    if (status != HF_OK)
        req->error = w->error;
    if (w->is_committing) {
        hf_buf_release(&w->part);
        hf_buf_release(&w->upload.form);
        hf_free(w);
    }
    hf_blob_turn_answer(turn, req, status);
}

/* An upload that could not be given up is only logged: the caller gets the outcome of its own call.
 */
static void writer_gave_up_cb(struct hf_object_op *op, enum hf_status status)
{
    struct hf_object_writer *w = op->writer;

    if (status != HF_OK)
        hf_log_warn("objects.upload_left", "store=%s name=%s error=%s", w->base.blob->ops->scheme,
                    w->name, hf_log_quote(op->error.text).text);
    hf_object_op_free(op);
    writer_answer(w, w->failed);
}

/* Ends commit or abort with w->failed. Parts on the server cost money until the upload is given up,
 * so that is asked for first. */
static void writer_give_up(struct hf_object_writer *w)
{
    struct hf_object_op *op = NULL;

    if (w->upload.id[0] != '\0' && !writer_protocol(w)->has_no_sessions &&
        !w->base.blob->is_closing)
        op = hf_object_op_new(hf_object_store_of(w->base.blob), HF_OBJECT_ABORT, NULL, w->name);
    if (op == NULL) {
        writer_answer(w, w->failed);
        return;
    }
    op->writer = w;
    op->done = writer_gave_up_cb;
    op->upload = &w->upload;
    hf_object_op_start(op, (struct hf_bytes){0});
}

/* A step has failed. During a commit the upload is given up; else the caller hears of the failure,
 * and decides between commit (which answers the same) and abort. */
static void writer_failed(struct hf_object_writer *w, enum hf_status status,
                          const struct hf_error *err)
{
    w->failed = status;
    w->error = *err;
    if (w->is_committing)
        writer_give_up(w);
    else
        writer_answer(w, status);
}

static void writer_no_memory(struct hf_object_writer *w)
{
    struct hf_error error;

    hf_error_set(&error, HF_NO_MEMORY, "%s: no memory to write '%s'", w->base.blob->ops->scheme,
                 w->name);
    writer_failed(w, HF_NO_MEMORY, &error);
}

/* The next step. NULL: no memory, which the caller's request is answered with. */
static struct hf_object_op *writer_op(struct hf_object_writer *w, enum hf_object_call call,
                                      void (*done)(struct hf_object_op *op, enum hf_status status))
{
    struct hf_object_op *op =
        hf_object_op_new(hf_object_store_of(w->base.blob), call, NULL, w->name);

    if (op == NULL) {
        writer_no_memory(w);
        return NULL;
    }
    op->writer = w;
    op->upload = &w->upload;
    op->done = done;
    return op;
}

/* The end of a plain put or of a completion. */
static void writer_put_cb(struct hf_object_op *op, enum hf_status status)
{
    struct hf_object_writer *w = op->writer;
    struct hf_error error = op->error;

    hf_object_op_free(op);
    if (status == HF_OK)
        writer_answer(w, HF_OK);
    else
        writer_failed(w, status, &error);
}

/* A part is on the server. Continues with the rest of the piece, or completes. */
static void writer_part_cb(struct hf_object_op *op, enum hf_status status)
{
    struct hf_object_writer *w = op->writer;
    struct hf_error error = op->error;

    if (status == HF_OK && ++w->upload.parts > writer_protocol(w)->parts_max)
        status = hf_error_set(&error, HF_TOO_LARGE, "%s: '%s' has too many parts",
                              w->base.blob->ops->scheme, w->name);
    hf_object_op_free(op);
    if (status != HF_OK) {
        writer_failed(w, status, &error);
        return;
    }
    w->upload.bytes += w->part.size;
    hf_buf_clear(&w->part);
    if (w->is_committing)
        writer_complete(w);
    else
        writer_feed(w);
}

static void writer_send_part(struct hf_object_writer *w)
{
    struct hf_object_op *op = writer_op(w, HF_OBJECT_PART, writer_part_cb);

    if (op != NULL)
        hf_object_op_start(op, hf_buf_bytes(&w->part));
}

static void writer_initiated_cb(struct hf_object_op *op, enum hf_status status)
{
    struct hf_object_writer *w = op->writer;
    struct hf_error error = op->error;

    if (status == HF_OK && w->upload.id[0] == '\0')
        status =
            hf_error_set(&error, HF_UNAVAILABLE, "%s: the server returned no upload ID for '%s'",
                         w->base.blob->ops->scheme, w->name);
    hf_object_op_free(op);
    if (status != HF_OK)
        writer_failed(w, status, &error);
    else
        writer_send_part(w);
}

/* Sends the collected part. The first one needs an upload to belong to, which is begun before. */
static void writer_flush(struct hf_object_writer *w)
{
    if (w->upload.id[0] == '\0' && writer_protocol(w)->has_no_sessions)
        hf_random_hex(w->upload.id, 16);
    if (w->upload.id[0] != '\0') {
        writer_send_part(w);
        return;
    }
    struct hf_object_op *op = writer_op(w, HF_OBJECT_INITIATE, writer_initiated_cb);
    if (op != NULL)
        hf_object_op_start(op, (struct hf_bytes){0});
}

/* Moves as much of the piece into the part as fits, and answers the write once all of it is taken.
 * A part that is just full waits: only the last part may be small, and commit needs one to send. */
static void writer_feed(struct hf_object_writer *w)
{
    size_t room = w->part.limit - w->part.size;
    size_t n = w->piece.size < room ? w->piece.size : room;

    /* Growing a large buffer would hold the old and the new one at once. */
    if ((w->part.size + n > GROWN_BYTES_MAX && !hf_buf_reserve(&w->part, room)) ||
        !hf_buf_append(&w->part, w->piece.data, n)) {
        writer_no_memory(w);
        return;
    }
    w->piece = (struct hf_bytes){w->piece.data + n, w->piece.size - n};
    if (w->piece.size > 0)
        writer_flush(w);
    else
        writer_answer(w, HF_OK);
}

void hf_object_writer_write(struct hf_blob_writer *writer, struct hf_blob_req *req,
                            struct hf_bytes piece)
{
    struct hf_object_writer *w = writer_of(writer);

    w->req = req;
    w->piece = piece;
    if (w->failed != HF_OK)
        writer_answer(w, w->failed);
    else
        writer_feed(w);
}

/* The object appears with this request, under the condition that its name is free. */
static void writer_complete(struct hf_object_writer *w)
{
    struct hf_object_op *op = writer_op(w, HF_OBJECT_COMPLETE, writer_put_cb);

    if (op == NULL)
        return;
    op->want = w->upload.parts * w->part.limit / 8;
    hf_object_op_start(op, hf_buf_bytes(&w->part));
}

/* After an earlier failure it answers that one, and gives up the upload. */
void hf_object_writer_commit(struct hf_blob_writer *writer, struct hf_blob_req *req)
{
    struct hf_object_writer *w = writer_of(writer);

    w->req = req;
    w->is_committing = true;
    if (w->failed != HF_OK) {
        writer_give_up(w);
    } else if (w->upload.id[0] != '\0' && writer_protocol(w)->completes_with_last_part) {
        writer_complete(w);
    } else if (w->upload.id[0] != '\0') {
        writer_flush(w);
    } else {
        struct hf_object_op *op = writer_op(w, HF_OBJECT_CREATE, writer_put_cb);
        if (op != NULL)
            hf_object_op_start(op, hf_buf_bytes(&w->part));
    }
}

void hf_object_writer_abort(struct hf_blob_writer *writer, struct hf_blob_req *req)
{
    struct hf_object_writer *w = writer_of(writer);

    w->req = req;
    w->is_committing = true;
    w->failed = HF_OK;
    writer_give_up(w);
}
