/* The requests of the JSON API. Create-if-absent is ifGenerationMatch=0. A large object is a
 * resumable upload: the condition is given when the session starts, and is checked when the last
 * chunk arrives. */
#include "backends/bucket/multipart.h"
#include "backends/gcs/gcs_documents.h"
#include "backends/gcs/gcs_protocol.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Appends "/b/BUCKET/o/KEY". The key is one segment, so its slashes are encoded too. */
static void object_append(struct hf_buf *out, const struct hf_object_store *store, const char *name)
{
    hf_buf_append_format(out, "/b/%s/o/", store->bucket);
    hf_s3_encode(out, store->prefix, false);
    hf_s3_encode(out, name, false);
}

static void object_path(struct hf_object_op *op, const char *method, const char *api,
                        const char *name)
{
    op->http.method = method;
    hf_buf_append_string(&op->path, api);
    object_append(&op->path, op->store, name);
}

/* The parts inherit the Authorization header of the batch. */
static bool batch_write(struct hf_object_op *batch)
{
    const struct hf_gcs_state *state = batch->store->state;
    struct hf_buf *form = &batch->form;
    unsigned id = 0;

    for (struct hf_object_op *op = STAILQ_FIRST(&batch->members); op != NULL;
         op = STAILQ_NEXT(op, link)) {
        hf_multipart_begin_part(form, id++);
        hf_buf_append_string(form, "DELETE /storage/v1");
        object_append(form, batch->store, op->name);
        if (state->user_project[0] != '\0') {
            hf_buf_append_string(form, "?userProject=");
            hf_s3_encode(form, state->user_project, false);
        }
        hf_buf_append_string(form, " HTTP/1.1\r\n\r\n");
    }
    if (!hf_multipart_end(form))
        return false;
    batch->body = hf_buf_bytes(form);
    return true;
}

/* The checksum of the whole object, which the server verifies before it stores the object. */
static bool hash_write(struct hf_object_op *op)
{
    hf_auto_buf struct hf_buf text = HF_BUF(64);
    uint8_t crc[4];

    hf_set_number(crc, sizeof crc, op->checksum);
    if (!hf_base64_encode(&text, (struct hf_bytes){crc, sizeof crc}))
        return false;
    snprintf(op->body_hash, sizeof op->body_hash, "crc32c=%.*s", (int)text.size, (char *)text.data);
    return true;
}

bool hf_gcs_prepare(struct hf_object_op *op)
{
    if (op->call == HF_OBJECT_REMOVE_MANY)
        return batch_write(op);
    if (op->call == HF_OBJECT_INITIATE)
        return hf_buf_reserve(&op->form, HF_GCS_LOCATION_MAX);
    op->checksum = hf_gcs_crc32c(op->upload != NULL ? op->upload->checksum : 0, op->body);
    return (op->call != HF_OBJECT_CREATE && op->call != HF_OBJECT_COMPLETE) || hash_write(op);
}

/* `key` must outlive the building of the URL. */
static void upload_path(struct hf_object_op *op, const char *method, const char *key)
{
    const struct hf_gcs_state *state = op->store->state;

    op->http.method = method;
    hf_buf_append_format(&op->path, "/upload/storage/v1/b/%s/o", op->store->bucket);
    hf_object_op_ask(op, "uploadType", op->call == HF_OBJECT_CREATE ? "media" : "resumable");
    hf_object_op_ask(op, "name", key);
    if (op->call != HF_OBJECT_CREATE && op->call != HF_OBJECT_INITIATE) {
        hf_object_op_ask(op, "upload_id", op->upload->id);
        return;
    }
    hf_object_op_ask(op, "ifGenerationMatch", "0");
    hf_object_op_ask(op, "fields", "size");
    if (state->kms_key[0] != '\0')
        hf_object_op_ask(op, "kmsKeyName", state->kms_key);
}

/* Only the last chunk states the size of the object. */
static void chunk_headers(struct hf_object_op *op)
{
    uint64_t end = op->upload->bytes + op->body.size;
    char total[24] = "*";

    if (op->call == HF_OBJECT_COMPLETE)
        snprintf(total, sizeof total, "%" PRIu64, end);
    snprintf(op->notes[1], sizeof op->notes[1], "bytes %" PRIu64 "-%" PRIu64 "/%s",
             op->upload->bytes, end - 1, total);
    hf_object_op_header(op, "Content-Range", op->notes[1]);
    hf_object_op_want(op, "range", op->notes[0], sizeof op->notes[0]);
}

static void list_path(struct hf_object_op *op)
{
    op->http.method = "GET";
    hf_buf_append_format(&op->path, "/storage/v1/b/%s/o", op->store->bucket);
    hf_object_op_ask(op, "maxResults", hf_gcs_looks_for_marker(op) ? "2" : "1000");
    hf_object_op_ask(op, "fields",
                     "kind,nextPageToken,prefixes,items(name,size,timeCreated,md5Hash)");
    hf_object_op_ask(op, "prefix", (char *)op->prefix.data);
    if (op->by_folder)
        hf_object_op_ask(op, "delimiter", "/");
    if (op->after.size > 0)
        hf_object_op_ask(op, "startOffset", (char *)op->after.data);
    if (op->token.size > 0)
        hf_object_op_ask(op, "pageToken", (char *)op->token.data);
}

/* Without destinationKmsKeyName, the copy would get the bucket's default key. */
static void copy_path(struct hf_object_op *op)
{
    const char *from = (char *)op->from.data;

    if (!hf_gcs_copy_knows_source(op)) {
        object_path(op, "GET", "/storage/v1", from);
        hf_object_op_ask(op, "fields", "size,kmsKeyName");
        return;
    }
    object_path(op, "POST", "/storage/v1", from);
    hf_buf_append_string(&op->path, "/rewriteTo");
    object_append(&op->path, op->store, op->name);
    hf_object_op_ask(op, "fields", "done,rewriteToken");
    if (op->if_absent)
        hf_object_op_ask(op, "ifGenerationMatch", "0");
    if (op->source.data[0] != '\0')
        hf_object_op_ask(op, "destinationKmsKeyName", (char *)op->source.data);
    if (op->token.size > 0)
        hf_object_op_ask(op, "rewriteToken", (char *)op->token.data);
    hf_object_op_header(op, "Content-Type", "application/json");
}

static void call_build(struct hf_object_op *op, const char *key)
{
    switch (hf_gcs_looks_for_marker(op) ? HF_OBJECT_LIST : op->call) {
    case HF_OBJECT_CREATE:
        upload_path(op, "POST", key);
        hf_object_op_header(op, "Content-Type", "application/octet-stream");
        break;
    case HF_OBJECT_INITIATE:
        upload_path(op, "POST", key);
        hf_object_op_header(op, "Content-Type", "application/json");
        hf_object_op_header(op, "X-Upload-Content-Type", "application/octet-stream");
        hf_object_op_want(op, "location", (char *)op->form.data, HF_GCS_LOCATION_MAX);
        break;
    case HF_OBJECT_PART:
    case HF_OBJECT_COMPLETE:
        upload_path(op, "PUT", key);
        hf_object_op_header(op, "Content-Type", "application/octet-stream");
        chunk_headers(op);
        break;
    case HF_OBJECT_ABORT:
        upload_path(op, "DELETE", key);
        hf_object_op_header(op, "Content-Length", "0");
        break;
    case HF_OBJECT_READ:
        object_path(op, "GET", "/download/storage/v1", op->name);
        hf_object_op_ask(op, "alt", "media");
        hf_object_op_header(op, "Range", op->range);
        break;
    case HF_OBJECT_SIZE:
        object_path(op, "GET", "/storage/v1", op->name);
        hf_object_op_ask(op, "fields", "size");
        break;
    case HF_OBJECT_LIST:
        list_path(op);
        break;
    case HF_OBJECT_REMOVE:
        object_path(op, "DELETE", "/storage/v1", op->name);
        break;
    case HF_OBJECT_REMOVE_MANY:
        op->http.method = "POST";
        hf_buf_append_string(&op->path, "/batch/storage/v1");
        hf_object_op_header(op, "Content-Type", HF_MULTIPART_TYPE);
        break;
    case HF_OBJECT_COPY:
        copy_path(op);
        break;
    default:
        hf_assert(op->call == HF_OBJECT_SOFT_DELETE);
        op->http.method = "GET";
        hf_buf_append_format(&op->path, "/storage/v1/b/%s", op->store->bucket);
        hf_object_op_ask(op, "fields", "kind,lifecycle,softDeletePolicy,versioning");
        break;
    }
}

bool hf_gcs_request(struct hf_object_op *op, const struct hf_s3_keys *keys)
{
    const struct hf_gcs_state *state = op->store->state;
    char key[KEY_MAX];

    snprintf(key, sizeof key, "%s%s", op->store->prefix, op->name);
    call_build(op, key);
    if (state->user_project[0] != '\0' && op->call != HF_OBJECT_REMOVE_MANY)
        hf_object_op_ask(op, "userProject", state->user_project);
    if (op->body_hash[0] != '\0')
        hf_object_op_header(op, "X-Goog-Hash", op->body_hash);
    bool has_url = hf_object_op_make_url(op);
    op->query_count = 0; /* it points to `key` */
    if (!has_url || !keys->is_bearer)
        return has_url;
    hf_buf_clear(&op->authorization);
    if (!hf_buf_append_format(&op->authorization, "Bearer %s", keys->session_token))
        return false;
    hf_object_op_header(op, "Authorization", (char *)op->authorization.data);
    return true;
}
