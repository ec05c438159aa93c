/* POST /v1/backup: the whole state at one moment and the objects that it refers to, as one answer
 * (store/backup.h; docs/decisions/0021-a-backup-through-the-leader.md).
 *
 *    the call is written into the audit trail: once that is durable, this replica has led after
 *    the request arrived, and all that was acknowledged before is in the confirmed state
 *    a reference to that state is kept; while there is one, no object is removed (daemon/purger.c)
 *    snapshot, then object after object, a piece at a time
 *
 * The next piece is made when the client has taken the one before it, and in a turn of its own, so
 * neither memory nor the time of other requests grows with the state. An object that is missing was
 * either lost by the store, or removed by a replica that leads by now: a barrier tells.
 */
#include "rpc/routes/handlers.h"

#include "rpc/rpc_state.h"

#include "base/log.h"
#include "base/memory.h"
#include "loop/clock.h"
#include "store/backup.h"
#include "store/backup_state.h"

#include <inttypes.h>
#include <string.h>

/* ENTRIES_MAX: looked at in one turn. PAUSE_MS: between two pieces, for other requests. */
enum {
    PIECE_SIZE = 128 * 1024,
    OUT_MAX = 4 * 1024 * 1024,
    ENTRIES_MAX = 2000,
    PAUSE_MS = 1,
};

struct backup {
    struct hf_rpc_owner owner;
    struct hf_service *service;
    struct hf_http_exchange *req; /* NULL: the client is gone */
    uv_timer_t turn;
    bool busy; /* storage, journal or server will come back to this */
    struct hf_backup_writer writer;
    struct hf_buf out; /* to be sent next */
    struct hf_buf piece;
    uint64_t sent;
    uint64_t began_ms;
    struct hf_snapshot_encoder state;
    bool state_done;
    /* Over the same state, to find its objects. */
    struct hf_keyspace ks;
    struct hf_keyspace_iter iter;
    struct hf_payload_info payload; /* the object under way; blob "" : none */
    uint64_t offset;
    uint64_t lost;
    struct hf_blob_req blob_req;
    struct hf_service_done done;
    struct hf_submission barrier;
};

static void backup_next(struct backup *b);

static void backup_free(struct backup *b)
{
    b->service->backups--;
    hf_snapshot_encoder_release(&b->state);
    hf_keyspace_unref(b->ks);
    hf_backup_writer_release(&b->writer);
    hf_buf_release(&b->out);
    hf_buf_release(&b->piece);
    hf_blob_req_release(&b->blob_req);
    uv_close((uv_handle_t *)&b->turn, hf_timer_free);
}

/* The client has disconnected. What is busy frees the backup when it comes back. */
static void backup_closed(struct hf_rpc_owner *owner, enum hf_http_end end)
{
    struct backup *b = HF_CONTAINER_OF(owner, struct backup, owner);

    (void)end;
    b->req = NULL;
    if (!b->busy)
        backup_free(b);
}

/* Breaks the answer off: without its end nobody can take it for a backup. */
static void backup_fail(struct backup *b, const char *why)
{
    struct hf_http_exchange *req = b->req;

    hf_log_warn("backup.failed", "bytes=%" PRIu64 " error=%s", b->sent, hf_log_quote(why).text);
    hf_http_set_arg(req, NULL);
    hf_http_abort(req);
    backup_free(b);
}

static void turn_cb(uv_timer_t *timer)
{
    backup_next(timer->data);
}

static void backup_drained(struct hf_http_exchange *req)
{
    struct hf_rpc_owner *owner = hf_http_arg(req);
    struct backup *b = owner != NULL ? HF_CONTAINER_OF(owner, struct backup, owner) : NULL;

    if (b != NULL && !b->busy)
        uv_timer_start(&b->turn, turn_cb, PAUSE_MS, 0);
}

/* Sends what was made, and goes on when it has been taken. A disconnect that is noticed within the
 * call must not free the backup, which is used after it. */
static void backup_send(struct backup *b)
{
    if (b->out.failed != HF_OK) {
        backup_fail(b, "no memory for a part of the backup");
        return;
    }
    b->sent += b->out.size;
    b->busy = true;
    if (b->out.size > 0)
        hf_http_answer_write(b->req, hf_buf_bytes(&b->out));
    b->busy = false;
    hf_buf_clear(&b->out);
    if (b->req == NULL)
        backup_free(b);
    else if (hf_http_queued(b->req) == 0)
        uv_timer_start(&b->turn, turn_cb, PAUSE_MS, 0); /* else backup_drained does */
}

static void backup_end(struct backup *b)
{
    hf_backup_write_end(&b->writer, b->lost, &b->out);
    if (b->out.failed != HF_OK) {
        backup_fail(b, "no memory for the end of the backup");
        return;
    }
    struct hf_http_exchange *req = b->req;
    b->busy = true;
    bool is_open = hf_http_answer_write(req, hf_buf_bytes(&b->out));
    b->busy = false;
    if (is_open && b->req != NULL) {
        hf_log_info("backup.sent", "bytes=%" PRIu64 " ms=%" PRIu64 " lost=%" PRIu64,
                    b->sent + b->out.size, b->service->ops->now_ms(b->service) - b->began_ms,
                    b->lost);
        hf_http_set_arg(req, NULL);
        hf_http_answer_end(req);
    }
    backup_free(b);
}

static void state_next(struct backup *b)
{
    hf_buf_clear(&b->piece);
    if (hf_snapshot_encode(&b->state, PIECE_SIZE, &b->piece, &b->state_done) != HF_OK) {
        backup_fail(b, "no memory for a part of the state");
        return;
    }
    hf_backup_write_piece(&b->writer, hf_buf_bytes(&b->piece), &b->out);
    if (b->state_done)
        hf_backup_write_piece(&b->writer, (struct hf_bytes){0}, &b->out);
    backup_send(b);
}

/* This replica leads, so nobody has removed the object: the store has lost it. A backup of all the
 * others is worth having. */
static void barrier_done(struct hf_service_done *done, struct hf_submission *submission)
{
    struct backup *b = HF_CONTAINER_OF(done, struct backup, done);

    b->busy = false;
    if (b->req == NULL) {
        backup_free(b);
    } else if (submission->status != HF_OK) {
        backup_fail(b, "another replica has become the leader");
    } else {
        hf_log_error("backup.lost", "object=%s note=\"the object no longer exists in the store\"",
                     b->payload.blob);
        b->lost++;
        b->payload.blob[0] = '\0';
        backup_send(b);
    }
}

static void payload_read(struct hf_blob_req *req, enum hf_status status)
{
    struct backup *b = req->arg;

    b->busy = false;
    if (b->req == NULL) {
        backup_free(b);
        return;
    }
    if (status == HF_NOT_FOUND && b->offset == 0) {
        b->busy = true;
        b->done.done = barrier_done;
        b->barrier = (struct hf_submission){.answer = HF_OK, .arg = &b->done};
        b->service->ops->submit(b->service, &b->barrier);
        return;
    }
    if (status != HF_OK) {
        backup_fail(b, req->error.text);
        return;
    }
    if (b->offset == 0)
        hf_backup_write_name(&b->writer, b->payload.blob, &b->out);
    if (req->data.size > 0)
        hf_backup_write_piece(&b->writer, hf_buf_bytes(&req->data), &b->out);
    b->offset += req->data.size;
    if (b->offset >= req->size || req->data.size == 0) {
        hf_backup_write_piece(&b->writer, (struct hf_bytes){0}, &b->out);
        b->payload.blob[0] = '\0';
    }
    backup_send(b);
}

/* Looks for the next object. The end of the state is the end of the backup. */
static void payload_find(struct backup *b)
{
    struct hf_entry entry;

    for (int i = 0; i < ENTRIES_MAX; i++) {
        if (!hf_keyspace_next(&b->iter, &entry)) {
            backup_end(b);
            return;
        }
        if (hf_backup_payload(&entry, &b->payload)) {
            b->offset = 0;
            break;
        }
        b->payload.blob[0] = '\0';
    }
    backup_send(b); /* nothing yet: only takes a turn */
}

static void backup_next(struct backup *b)
{
    if (!b->state_done) {
        state_next(b);
    } else if (b->payload.blob[0] == '\0') {
        payload_find(b);
    } else {
        b->busy = true;
        hf_blob_read(b->service->blob, &b->blob_req, b->payload.blob, b->offset, PIECE_SIZE,
                     PIECE_SIZE, payload_read);
    }
}

/* The store and the epoch of the state, which GET /v1/status has as well. A backup has no use for
 * the rest of the head, which ties a snapshot to the log. False: no memory. */
static bool place_get(struct hf_service *service, struct hf_snapshot_head *out)
{
    json_auto_t *status = service->ops->status(service);
    const char *id = json_string_value(json_object_get(status, "store_id"));

    out->at.epoch = (uint64_t)json_integer_value(json_object_get(status, "epoch"));
    if (id != NULL)
        hf_hex_decode(id, strlen(id), out->store_id.bytes, sizeof out->store_id.bytes);
    return out->at.epoch != 0;
}

static struct backup *backup_new(struct hf_call *call)
{
    struct hf_service *service = call->service;
    struct hf_snapshot_head head = {0};
    struct backup *b = hf_calloc(1, sizeof *b);

    if (b == NULL)
        return NULL;
    struct hf_keyspace ks = service->ops->confirmed(service, &head.revision);
    if (!place_get(service, &head) || !hf_backup_writer_init(&b->writer) ||
        !hf_snapshot_encoder_init(&b->state, &head, ks)) {
        hf_backup_writer_release(&b->writer);
        hf_free(b);
        return NULL;
    }
    char name[HF_LOG_NAME_SIZE];
    hf_snapshot_name(head.at, name);
    hf_buf_init(&b->out, OUT_MAX);
    hf_buf_init(&b->piece, OUT_MAX);
    hf_backup_write_head(&b->writer, service->ops->wall_ms(service), HF_VERSION, &b->out);
    hf_backup_write_name(&b->writer, name, &b->out);
    b->owner.closed = backup_closed;
    b->service = service;
    b->began_ms = service->ops->now_ms(service);
    b->ks = hf_keyspace_ref(ks);
    hf_keyspace_seek(&b->iter, b->ks, (struct hf_bytes){0});
    b->blob_req.arg = b;
    uv_timer_init(call->rpc->sweep.loop, &b->turn);
    b->turn.data = b;
    service->backups++;
    return b;
}

/* Each backup holds on to a state of its own, so there is one at a time. */
static bool is_refused(struct hf_call *call)
{
    if (call->service->backups == 0)
        return false;
    hf_call_refuse(call, HF_LIMIT, "another backup is in progress: retry when it has finished");
    return true;
}

static void backup_begin(struct hf_call *call)
{
    struct hf_http_exchange *req = call->req;

    if (req == NULL) {
        hf_call_free(call);
        return;
    }
    if (is_refused(call))
        return;
    struct backup *b = backup_new(call);
    if (b == NULL) { /* NO_MEMORY would say that nothing was written */
        hf_call_refuse(call, HF_UNKNOWN,
                       "no memory for a backup; only the audit entry was written");
        return;
    }
    b->req = req;
    call->req = NULL;
    hf_call_free(call);
    hf_http_set_arg(req, &b->owner);
    b->busy = true;
    hf_http_answer_begin(req, 200, "application/octet-stream", NULL, -1, backup_drained);
    b->busy = false;
    if (b->req == NULL)
        backup_free(b);
    else
        backup_next(b);
}

void hf_handler_backup(struct hf_call *call)
{
    if (!is_refused(call))
        hf_call_audit(call, backup_begin);
}
