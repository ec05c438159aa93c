/* Job graphs and applications: bytes that stream through, never whole in memory.
 *
 *    upload    fence, condition and quota are checked against the pending state
 *              pieces go to a new object as they come; the client is paused while one is written
 *              the digest is compared with Holdfast-Digest, and the object committed
 *              a transaction makes the record point to the object; the fence is checked again
 *    download  the object is read once to check its digest, then again for the client, since bytes
 *              that were sent cannot be taken back
 *
 * Objects have random names, so uploads of the same graph never meet. An object that no record
 * points to is removed; if that fails, a sweep finds it later.
 *
 * A transfer is in use by up to three sides: the request, the call, and one operation of the
 * store (`busy`). It is freed when the last of them is done.
 */
#include "rpc/routes/handlers.h"

#include "base/memory.h"
#include "rpc/routes/run_facts.h"
#include "store/failsafe.h"
#include "store/trash_payloads.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* PIECE_SIZE: read from the store at a time. PENDING_MAX: bounds what has arrived while a piece
 * is written; a piece of the server has at most 128 KiB. */
enum { PIECE_SIZE = 128 * 1024, PENDING_MAX = 256 * 1024 };

struct transfer {
    /* Hears of a disconnect while the request belongs to the transfer and not to the call. */
    struct hf_rpc_owner owner;
    struct hf_call *call; /* NULL: the client has disconnected, or was answered */
    struct hf_service *service;
    struct hf_http_exchange *req;
    /* One operation of the store at a time; `busy` while it is under way. */
    struct hf_blob_req blob_req;
    struct hf_blob_writer *writer;
    struct hf_payload_info payload;
    struct hf_hash_state *hash;
    /* Holdfast-Digest, if the client has sent one. */
    struct hf_hash wanted;
    bool has_wanted;
    /* Holdfast-If: what must be stored at the moment for the upload to count. */
    enum hf_payload_if condition;
    uint64_t revision;
    struct hf_buf pending; /* has arrived, not yet handed to the writer */
    struct hf_buf writing; /* the store is writing this */
    bool busy;
    /* The whole body has arrived. */
    bool body_done;
    /* No answer can be sent: the client has disconnected, or has its answer. */
    bool client_gone;
    /* Of a download: where the next piece begins. */
    uint64_t offset;
    bool checking; /* a download's first reading, for the digest */
};

/* Only when no operation of the store is under way. */
static void transfer_free(void *arg)
{
    struct transfer *t = arg;

    t->service->uploads -= t->writer != NULL;
    hf_hash_free(t->hash);
    hf_buf_release(&t->pending);
    hf_buf_release(&t->writing);
    hf_blob_req_release(&t->blob_req);
    hf_free(t);
}

/* NULL: no memory. The request stays the call's until it is handed over by hf_http_set_arg. */
static struct transfer *transfer_new(struct hf_call *call,
                                     void (*closed)(struct hf_rpc_owner *owner,
                                                    enum hf_http_end end))
{
    struct transfer *t = hf_calloc(1, sizeof *t);

    if (t == NULL || (t->hash = hf_hash_new()) == NULL) {
        hf_free(t);
        return NULL;
    }
    t->owner.closed = closed;
    t->call = call;
    t->service = call->service;
    t->req = call->req;
    t->blob_req.arg = t;
    hf_buf_init(&t->pending, PENDING_MAX);
    hf_buf_init(&t->writing, PENDING_MAX);
    return t;
}

/* ------------------------------------------------------------------------- upload */

static void upload_pump(struct transfer *t);

static void upload_removed(struct hf_blob_req *req, enum hf_status status)
{
    (void)status; /* if this failed, a sweep finds the object */
    transfer_free(req->arg);
}

/* With an operation under way its callback does this. */
static void upload_give_up(struct transfer *t)
{
    if (t->busy)
        return;
    t->busy = true;
    hf_blob_writer_abort(t->writer, &t->blob_req, upload_removed);
}

/* Answers the client, if it is still there, and gives the object up. */
static void upload_fail(struct transfer *t, enum hf_status status, const char *why)
{
    struct hf_call *call = t->call;

    t->call = NULL;
    t->client_gone = true;
    if (call != NULL) {
        hf_http_set_arg(call->req, &call->owner);
        hf_call_refuse(call, status, "%s", why);
    }
    upload_give_up(t);
}

/* The client has disconnected in the middle of the upload. */
static void upload_closed(struct hf_rpc_owner *owner, enum hf_http_end end)
{
    struct transfer *t = HF_CONTAINER_OF(owner, struct transfer, owner);
    struct hf_call *call = t->call;

    (void)end;
    t->call = NULL;
    t->client_gone = true;
    if (call != NULL) {
        call->req = NULL;
        hf_call_free(call);
    }
    upload_give_up(t);
}

/* Adds the name that the records of failsafe mode give the job's run. Returns `object`. */
static json_t *run_add(struct hf_call *call, const char *job, json_t *object)
{
    struct hf_keyspace ks = hf_call_confirmed(call);
    struct hf_payload_info graph;
    char run[HF_RUN_NAME_SIZE];

    if (object != NULL && strcmp(call->kind, "graphs") == 0 &&
        hf_failsafe_is_on(ks, call->ref.path) &&
        hf_payload_get(ks, &call->ref, "graphs", job, &graph)) {
        hf_run_name(&graph, run);
        json_object_set_new(object, "run", json_string(run));
    }
    return object;
}

/* The record is durable and points to the object. */
static void upload_referred(struct hf_call *call)
{
    struct transfer *t = call->arg;
    char digest[80];

    if (strcmp(call->kind, "graphs") == 0 && call->service->ops->submitted != NULL &&
        hf_call_is_of_plugin(call) && !hf_call_agent_has(call, "submission-records"))
        call->service->ops->submitted(call->service, call->ref.path, call->params[2]);
    hf_digest_text(&t->payload.digest, digest);
    json_t *answer = json_pack("{s:I, s:I, s:s}", "revision", (json_int_t)call->submission.revision,
                               "size", (json_int_t)t->payload.size, "digest", digest);
    hf_call_answer(call, run_add(call, call->params[2], answer));
}

/* Called when the call ends, however it ends. Removes the object unless a record points to it,
 * or may do so: after HF_UNKNOWN the transaction may have been written. */
static void upload_release(void *arg)
{
    struct transfer *t = arg;
    struct hf_call *call = t->call;

    bool referred = call->submission.txn != NULL && call->submission.status == HF_OK;
    bool in_doubt = call->submission.txn != NULL && call->submission.status == HF_UNKNOWN;
    t->call = NULL;
    if (referred || in_doubt)
        transfer_free(t);
    else
        hf_blob_remove(t->service->blob, &t->blob_req, t->payload.blob, upload_removed);
}

/* The object is complete in the store. From here on the request belongs to the call again. */
static void upload_committed(struct hf_blob_req *req, enum hf_status status)
{
    struct transfer *t = req->arg;
    struct hf_call *call = t->call;

    t->busy = false;
    /* The client has disconnected while the object was being committed. */
    if (call == NULL) {
        t->busy = true;
        hf_blob_remove(t->service->blob, &t->blob_req, t->payload.blob, upload_removed);
        return;
    }
    hf_http_set_arg(call->req, &call->owner);
    call->arg = t;
    call->arg_free = upload_release;
    call->then = upload_referred;
    if (status != HF_OK) {
        /* The name is random, so EXISTS means that a retry has met its own first attempt. */
        bool unclear = status == HF_UNKNOWN || status == HF_EXISTS;
        hf_call_refuse(call, unclear ? HF_UNAVAILABLE : status,
                       "the payload could not be stored: %s", req->error.text);
        return;
    }
    hf_json_begin();
    status = hf_catalog_payload_put(hf_call_edit(call), call->kind, call->params[2], t->condition,
                                    t->revision, &t->payload);
    if (status == HF_OK && call->txn.op_count > 0 && strcmp(call->kind, "graphs") == 0) {
        struct hf_run_facts facts;
        json_t *header = hf_run_facts_read(call, call->params[2], &facts);
        hf_catalog_runs_graph(hf_call_edit(call), &facts);
        json_decref(header);
    }
    hf_call_commit(call, status, NULL);
}

/* A piece is in the store: goes on with what has arrived meanwhile. */
static void upload_wrote(struct hf_blob_req *req, enum hf_status status)
{
    struct transfer *t = req->arg;
    char why[HF_ERROR_TEXT_MAX + 64];

    t->busy = false;
    if (t->client_gone) {
        upload_give_up(t);
        return;
    }
    if (status != HF_OK) {
        snprintf(why, sizeof why, "the payload could not be stored: %s", req->error.text);
        upload_fail(t, status, why);
        return;
    }
    upload_pump(t);
}

/* Does the next step of an upload, unless one is under way: writes what has arrived, or commits
 * the object when all has. */
static void upload_pump(struct transfer *t)
{
    if (t->busy)
        return;
    if (t->pending.size > 0) {
        /* Two buffers change places, so the next pieces can arrive while this one is written. */
        struct hf_buf swap = t->writing;
        t->writing = t->pending;
        t->pending = swap;
        hf_buf_clear(&t->pending);
        t->busy = true;
        hf_blob_writer_write(t->writer, &t->blob_req, hf_buf_bytes(&t->writing), upload_wrote);
        if (!t->body_done)
            hf_http_resume(t->req);
        return;
    }
    if (!t->body_done)
        return;
    t->payload.digest = hf_hash_finish(t->hash);
    if (t->has_wanted && !hf_hash_equal(&t->wanted, &t->payload.digest)) {
        upload_fail(t, HF_INVALID, "the body does not match Holdfast-Digest");
        return;
    }
    t->busy = true;
    hf_blob_writer_commit(t->writer, &t->blob_req, upload_committed);
}

/* A piece of the body has arrived. The client is paused when a write is under way already. */
static void upload_piece(struct hf_http_exchange *req, struct hf_bytes piece)
{
    struct transfer *t =
        HF_CONTAINER_OF((struct hf_rpc_owner *)hf_http_arg(req), struct transfer, owner);

    if (t->client_gone)
        return;
    hf_hash_update(t->hash, piece);
    t->payload.size += piece.size;
    if (!hf_buf_append(&t->pending, piece.data, piece.size)) {
        upload_fail(t, t->pending.failed, "no memory for the body");
        return;
    }
    if (t->busy)
        hf_http_pause(req);
    else
        upload_pump(t);
}

static void upload_end(struct hf_http_exchange *req)
{
    struct transfer *t =
        HF_CONTAINER_OF((struct hf_rpc_owner *)hf_http_arg(req), struct transfer, owner);

    t->body_done = true;
    upload_pump(t);
}

/* Reads Holdfast-If and Holdfast-Digest. False: one of them is malformed. */
static bool upload_headers(struct hf_call *call, struct transfer *t)
{
    const char *condition = hf_http_header(call->req, "holdfast-if");
    const char *digest = hf_http_header(call->req, "holdfast-digest");
    char *end;

    if (condition == NULL || strcmp(condition, "absent") == 0) {
        t->condition = HF_IF_ABSENT;
    } else if (strcmp(condition, "any") == 0) {
        t->condition = HF_IF_ANY;
    } else if (strncmp(condition, "revision=", 9) == 0 && condition[9] >= '0' &&
               condition[9] <= '9') {
        t->condition = HF_IF_REVISION;
        t->revision = strtoull(condition + 9, &end, 10);
        if (*end != '\0')
            return false;
    } else {
        return false;
    }
    if (digest == NULL)
        return true;
    t->has_wanted = true;
    return strncmp(digest, "sha256=", 7) == 0 &&
           hf_hex_decode(digest + 7, strlen(digest + 7), t->wanted.bytes, HF_HASH_SIZE);
}

/* Checks all that can be known before the body: a refused upload of 64 MiB would be a waste. The
 * transaction at the end checks again. */
void hf_handler_payload_put(struct hf_call *call)
{
    struct hf_service *service = call->service;
    uint8_t random[16];
    char hex[33];

    struct transfer *t = transfer_new(call, upload_closed);
    if (t == NULL) {
        hf_call_fail(call, HF_NO_MEMORY);
        return;
    }
    if (!upload_headers(call, t)) {
        transfer_free(t);
        hf_call_refuse(call, HF_INVALID,
                       "Holdfast-If must be absent, any or revision=<n>; Holdfast-Digest must be "
                       "sha256=<64 hex digits>");
        return;
    }
    enum hf_status status =
        hf_catalog_payload_check(hf_call_edit(call), call->kind, call->params[2], t->condition);
    if (status == HF_OK)
        status = hf_quota_check_graph(hf_call_pending(call), &service->quotas, call->ref.path,
                                      &call->error);
    if (status != HF_OK) {
        transfer_free(t);
        hf_call_commit(call, status, NULL);
        return;
    }
    service->ops->random(service, random, sizeof random);
    hf_hex_encode(random, sizeof random, hex);
    /* Two digits as a folder, so that no folder holds too many files. */
    snprintf(t->payload.blob, sizeof t->payload.blob, "payload/%.2s/%s", hex, hex);
    t->writer = hf_blob_writer_open(service->blob, t->payload.blob);
    if (t->writer == NULL) {
        transfer_free(t);
        hf_call_fail(call, HF_NO_MEMORY);
        return;
    }
    service->uploads++;
    hf_http_set_arg(call->req, &t->owner);
    hf_http_stream_body(call->req, service->config->payload_max, upload_piece, upload_end);
}

/* ----------------------------------------------------------------------- download */

static void download_read(struct transfer *t);
static void payload_get_again(struct hf_call *call);

/* The client has disconnected. With a read under way its callback frees the transfer. */
static void download_closed(struct hf_rpc_owner *owner, enum hf_http_end end)
{
    struct transfer *t = HF_CONTAINER_OF(owner, struct transfer, owner);

    (void)end;
    t->client_gone = true;
    t->req = NULL;
    if (t->call != NULL) {
        t->call->req = NULL;
        hf_call_free(t->call);
        t->call = NULL;
    }
    if (!t->busy)
        transfer_free(t);
}

#define REMEDY                                                                            \
    "; the job cannot be recovered from it: restore the object from a backup, or submit " \
    "the job again"

/* Before the answer has begun the client gets the reason; later the connection is broken off, so
 * that it cannot take the part for the whole. */
static void download_fail(struct transfer *t, enum hf_status status, const char *why)
{
    struct hf_call *call = t->call;
    struct hf_http_exchange *req = t->req;

    if (call != NULL) {
        hf_http_set_arg(req, &call->owner);
        hf_call_refuse(call, status, "the stored payload %s: %s%s", t->payload.blob, why,
                       status == HF_CORRUPT ? REMEDY : "");
    } else {
        hf_http_set_arg(req, NULL);
        hf_http_abort(req);
    }
    transfer_free(t);
}

/* The client has taken everything: the next piece can be read. */
static void download_drained(struct hf_http_exchange *req)
{
    struct hf_rpc_owner *owner = hf_http_arg(req);

    if (owner == NULL)
        return;
    struct transfer *t = HF_CONTAINER_OF(owner, struct transfer, owner);
    if (!t->busy)
        download_read(t);
}

/* The digest is right. Sends the header, and reads the object again from its start. */
static void download_begin(struct transfer *t)
{
    char digest[80];
    char headers[256];
    struct hf_call *call = t->call;
    struct hf_http_exchange *req = t->req;

    hf_digest_text(&t->payload.digest, digest);
    snprintf(headers, sizeof headers, "Holdfast-Revision: %" PRIu64 "\r\nHoldfast-Digest: %s\r\n",
             t->payload.revision, digest);
    t->checking = false;
    t->offset = 0;
    t->call = NULL;
    call->req = NULL;
    hf_call_free(call);
    /* A disconnect noticed inside the next call must not free the transfer, which is used after
     * it. */
    t->busy = true;
    hf_http_answer_begin(req, 200, "application/octet-stream", headers, (int64_t)t->payload.size,
                         download_drained);
    t->busy = false;
    if (t->client_gone)
        transfer_free(t);
    else
        download_read(t);
}

static void download_end(struct transfer *t)
{
    struct hf_http_exchange *req = t->req;

    hf_http_set_arg(req, NULL);
    transfer_free(t);
    hf_http_answer_end(req);
}

/* The object is missing. A newer payload may have replaced it since this call read the record;
 * then the new one is sent. */
static void download_look_again(struct transfer *t)
{
    struct hf_call *call = t->call;

    hf_http_set_arg(t->req, &call->owner);
    t->call = NULL;
    t->req = NULL;
    call->arg = t;
    call->arg_free = transfer_free;
    hf_call_read(call, payload_get_again);
}

/* A piece was read: of the first reading for the digest, of the second for the client. */
static void download_piece(struct hf_blob_req *blob_req, enum hf_status status)
{
    struct transfer *t = blob_req->arg;

    t->busy = false;
    if (t->client_gone) {
        transfer_free(t);
        return;
    }
    if (status == HF_NOT_FOUND && t->checking) {
        download_look_again(t);
        return;
    }
    if (status != HF_OK) {
        download_fail(t, status, blob_req->error.text);
        return;
    }
    struct hf_bytes piece = hf_buf_bytes(&blob_req->data);
    if (blob_req->size != t->payload.size) {
        download_fail(t, HF_CORRUPT, "does not have the recorded size");
        return;
    }
    t->offset += piece.size;
    if (t->checking) {
        hf_hash_update(t->hash, piece);
        if (t->offset < t->payload.size) {
            download_read(t);
            return;
        }
        struct hf_hash hash = hf_hash_finish(t->hash);
        if (!hf_hash_equal(&hash, &t->payload.digest))
            download_fail(t, HF_CORRUPT, "does not match its digest");
        else
            download_begin(t);
        return;
    }
    /* As in download_begin: a disconnect noticed inside the next call must not free the
     * transfer. */
    t->busy = true;
    bool open = hf_http_answer_write(t->req, piece);
    t->busy = false;
    if (!open || t->client_gone) {
        if (t->client_gone)
            transfer_free(t);
        return;
    }
    if (t->offset >= t->payload.size)
        download_end(t);
    else if (hf_http_queued(t->req) == 0)
        download_read(t); /* else download_drained goes on */
}

static void download_read(struct transfer *t)
{
    if (t->payload.size == 0 && !t->checking) {
        download_end(t);
        return;
    }
    t->busy = true;
    hf_blob_read(t->service->blob, &t->blob_req, t->payload.blob, t->offset, PIECE_SIZE, PIECE_SIZE,
                 download_piece);
}

/* The record as it is now. False: there is none, and the call has been refused. */
static bool payload_lookup(struct hf_call *call, struct hf_payload_info *out)
{
    struct hf_keyspace ks = hf_call_confirmed(call);
    char trash[HF_CALL_PARAM_SIZE];

    if (call->req != NULL && strstr(hf_http_query(call->req), "trash=") != NULL)
        return hf_call_query(call, "trash", trash, sizeof trash) &&
               hf_trash_payload_get(ks, call->ref.path, trash, call->kind, call->params[2], out);
    return hf_payload_get(ks, &call->ref, call->kind, call->params[2], out);
}

static bool payload_find(struct hf_call *call, struct hf_payload_info *out)
{
    if (payload_lookup(call, out))
        return true;
    hf_call_refuse(call, HF_NOT_FOUND, "%s/%s does not exist", call->kind, call->params[2]);
    return false;
}

/* Begins a download with the record as it is now. */
static void payload_get_read(struct hf_call *call)
{
    struct hf_payload_info payload;

    if (!payload_find(call, &payload))
        return;
    struct transfer *t = transfer_new(call, download_closed);
    if (t == NULL) {
        hf_call_fail(call, HF_NO_MEMORY);
        return;
    }
    t->payload = payload;
    t->checking = true;
    hf_http_set_arg(call->req, &t->owner);
    download_read(t);
}

/* If the record still points to the missing object, the object is lost. */
static void payload_get_again(struct hf_call *call)
{
    struct transfer *missing = call->arg;
    struct hf_payload_info payload;

    if (payload_lookup(call, &payload) && strcmp(payload.blob, missing->payload.blob) == 0) {
        hf_call_refuse(call, HF_CORRUPT, "the stored payload %s: is missing" REMEDY, payload.blob);
        return;
    }
    call->arg = NULL;
    call->arg_free = NULL;
    transfer_free(missing);
    payload_get_read(call);
}

void hf_handler_payload_get(struct hf_call *call)
{
    hf_call_read(call, payload_get_read);
}

/* -------------------------------------------------------------------------- others */

json_t *hf_payload_json(const char *id, const struct hf_payload_info *payload)
{
    char digest[80];

    hf_digest_text(&payload->digest, digest);
    return json_pack("{s:s, s:I, s:I, s:s, s:s?}", "id", id, "revision",
                     (json_int_t)payload->revision, "size", (json_int_t)payload->size, "digest",
                     digest, "quarantined",
                     payload->quarantined[0] != '\0' ? payload->quarantined : NULL);
}

/* Graphs of jobs that have ended are left out: a JobManager would start them again. */
void hf_handler_payload_list(struct hf_call *call)
{
    char suffix[64];
    struct hf_keyspace ks = hf_call_confirmed(call);
    struct hf_walk walk;
    struct hf_payload_info payload;
    json_t *list = json_array();

    snprintf(suffix, sizeof suffix, "/%s/", call->kind);
    hf_walk_init(&walk, ks, call->ref.path, suffix);
    while (hf_walk_step(&walk)) {
        if (hf_payload_decode(&walk.entry, &payload) &&
            !hf_payload_is_ended(ks, &call->ref, call->kind, walk.rest, &payload))
            json_array_append_new(list,
                                  run_add(call, walk.rest, hf_payload_json(walk.rest, &payload)));
    }
    hf_call_answer(call, json_pack("{s:o}", call->kind, list));
}

void hf_handler_payload_info(struct hf_call *call)
{
    struct hf_payload_info payload;

    if (payload_find(call, &payload))
        hf_call_answer(call, hf_payload_json(call->params[2], &payload));
}

void hf_handler_payload_delete(struct hf_call *call)
{
    bool removed = false;

    enum hf_status status =
        hf_catalog_payload_delete(hf_call_edit(call), call->kind, call->params[2], &removed);
    hf_call_commit(call, status, json_pack("{s:b}", "removed", removed));
}

/* For a payload that Flink cannot read: it is kept, but recovery ignores it. */
void hf_handler_payload_quarantine(struct hf_call *call)
{
    const char *reason;

    if (hf_call_reason(call, &reason))
        hf_call_commit(
            call,
            hf_catalog_payload_quarantine(hf_call_edit(call), call->kind, call->params[2], reason),
            json_object());
}
