/* The XML protocol of S3, which OSS shares. The dialect adds the headers and the signature. */
#include "backends/bucket/bucket_policy.h"
#include "backends/bucket/object_op.h"
#include "backends/bucket/s3_documents.h"
#include "backends/bucket/s3_terms.h"
#include "base/log.h"

#include <stdio.h>
#include <string.h>

/* ---------------------------------------------------------------------------- requests */

static const char *const methods[HF_OBJECT_CALLS] = {
    [HF_OBJECT_CREATE] = "PUT",     [HF_OBJECT_READ] = "GET",      [HF_OBJECT_SIZE] = "HEAD",
    [HF_OBJECT_LIST] = "GET",       [HF_OBJECT_REMOVE] = "DELETE", [HF_OBJECT_REMOVE_MANY] = "POST",
    [HF_OBJECT_VERSIONING] = "GET", [HF_OBJECT_INITIATE] = "POST", [HF_OBJECT_PART] = "PUT",
    [HF_OBJECT_COMPLETE] = "POST",  [HF_OBJECT_ABORT] = "DELETE",  [HF_OBJECT_COPY] = "PUT",
    [HF_OBJECT_LIFECYCLE] = "GET",
};

struct hf_s3_signing hf_object_op_signing(const struct hf_object_op *op,
                                          const struct hf_s3_keys *keys)
{
    return (struct hf_s3_signing){
        .access_key = keys->access_key,
        .secret_key = keys->secret_key,
        .region = op->store->region,
        .service = op->store->dialect->name,
        .time = op->time,
        .method = op->http.method,
        .path = (char *)op->path.data,
        .query = (char *)op->query_text.data,
        .headers = op->headers,
        .header_count = op->header_count,
        .payload_hash = op->body_hash,
        .bucket = op->store->bucket,
        .key = (char *)op->path.data + op->key_at,
        .parameters = op->query,
        .parameter_count = op->query_count,
    };
}

static bool s3_prepare(struct hf_object_op *op)
{
    const struct hf_object_store *store = op->store;

    if (op->call == HF_OBJECT_REMOVE_MANY) {
        if (!hf_s3_write_batch(op))
            return false;
        op->body = hf_buf_bytes(&op->form);
    } else if (op->call == HF_OBJECT_COMPLETE) {
        if (!hf_buf_append_string(&op->upload->form, "</CompleteMultipartUpload>"))
            return false;
        op->body = hf_buf_bytes(&op->upload->form);
    } else if (op->call == HF_OBJECT_COPY) {
        hf_buf_append_u8(&op->source, '/');
        if (!op->is_across) {
            hf_s3_encode(&op->source, store->bucket, true);
            hf_buf_append_u8(&op->source, '/');
            hf_s3_encode(&op->source, store->prefix, true);
        }
        hf_s3_encode(&op->source, (char *)op->from.data, true);
        if (!hf_buf_append_u8(&op->source, 0))
            return false;
    }
    store->dialect->hash_body(op);
    return true;
}

/* max-keys is the port's page (HF_BLOB_LIST_PAGE_MAX) and the most that S3 gives. */
static void list_set_query(struct hf_object_op *op)
{
    hf_object_op_ask(op, "list-type", "2");
    hf_object_op_ask(op, "max-keys", "1000");
    hf_object_op_ask(op, "prefix", (char *)op->prefix.data);
    if (op->by_folder)
        hf_object_op_ask(op, "delimiter", "/");
    if (op->store->base.has_foreign_names) /* XML 1.0 cannot carry some characters */
        hf_object_op_ask(op, "encoding-type", "url");
    if (op->after.size > 0)
        hf_object_op_ask(op, "start-after", (char *)op->after.data);
    if (op->token.size > 0)
        hf_object_op_ask(op, "continuation-token", (char *)op->token.data);
    /* Only once it is needed, because not every server knows the header. */
    op->asks_restore_status =
        op->store->has_archives && op->store->dialect->attributes_field != NULL;
    if (op->asks_restore_status)
        hf_object_op_header(op, op->store->dialect->attributes_field, "RestoreStatus");
}

static bool s3_request(struct hf_object_op *op, const struct hf_s3_keys *keys)
{
    op->http.method = methods[op->call];
    if (op->call == HF_OBJECT_LIST)
        list_set_query(op);
    if (op->call == HF_OBJECT_REMOVE_MANY)
        hf_object_op_ask(op, "delete", "");
    if (op->call == HF_OBJECT_VERSIONING)
        hf_object_op_ask(op, "versioning", "");
    if (op->call == HF_OBJECT_LIFECYCLE)
        hf_object_op_ask(op, "lifecycle", "");
    if (op->call == HF_OBJECT_INITIATE)
        hf_object_op_ask(op, "uploads", "");
    if (op->call == HF_OBJECT_PART) {
        snprintf(op->notes[0], sizeof op->notes[0], "%u", op->upload->parts + 1);
        hf_object_op_ask(op, "partNumber", op->notes[0]);
    }
    if (op->call == HF_OBJECT_PART || op->call == HF_OBJECT_COMPLETE || op->call == HF_OBJECT_ABORT)
        hf_object_op_ask(op, "uploadId", op->upload->id);
    hf_object_op_set_path(op);
    hf_s3_terms_add_headers(op);
    return hf_object_op_make_url(op) && op->store->dialect->sign(op, keys);
}

/* --------------------------------------------------------------------------- responses */

static bool said_is(const struct hf_object_op *op, const char *code)
{
    return strcmp(op->said.code, code) == 0;
}

/* Whether the error's code is one of these, of which the last is NULL. */
static bool said_is_of(const struct hf_object_op *op, const char *const *codes)
{
    while (*codes != NULL && !said_is(op, *codes))
        codes++;
    return *codes != NULL;
}

static enum hf_object_refusal s3_parse_error(struct hf_object_op *op)
{
    static const char *const full[] = {"XMinioStorageFull", "QuotaExceeded", "InsufficientStorage",
                                       NULL};
    static const char *const bad_keys[] = {"XAdminUserNotFound",   "ExpiredToken",
                                           "InvalidToken",         "InvalidAccessKeyId",
                                           "TokenRefreshRequired", "SecurityTokenExpired",
                                           "InvalidSecurityToken", NULL};
    int code = op->http.code;

    hf_s3_error_parse(hf_buf_bytes(&op->http.response), &op->said);
    if (op->if_absent && op->store->dialect->is_taken(code, op->said.code))
        return HF_OBJECT_TAKEN;
    /* Other 404s are about the bucket, and some servers answer so to unknown keys. A HEAD has no
     * error document, so any 404 has to count. */
    if (code == 404 && (op->call == HF_OBJECT_SIZE || said_is(op, "NoSuchKey") ||
                        (op->call == HF_OBJECT_ABORT && said_is(op, "NoSuchUpload"))))
        return HF_OBJECT_MISSING;
    if (said_is(op, "InvalidObjectState"))
        return HF_OBJECT_ARCHIVED;
    if (said_is_of(op, full))
        return HF_OBJECT_FULL;
    if (said_is_of(op, bad_keys))
        return HF_OBJECT_BAD_CREDENTIALS;
    if (code == 400 && said_is(op, "RequestTimeout")) /* the body came too slowly */
        return HF_OBJECT_TRANSIENT;
    /* Servers use different codes to demand Content-MD5, and so can a bucket policy. */
    if ((code == 400 || code == 403) && op->omits_md5) {
        op->store->requires_md5 = true;
        op->store->dialect->hash_body(op);
        return HF_OBJECT_TRANSIENT;
    }
    return HF_OBJECT_BY_CODE;
}

/* <VersioningConfiguration><Status>Enabled</Status></…>: any status, "Suspended" too, means
 * versions. False for another document, a proxy's page for example, which says nothing of the
 * bucket. */
static bool versioning_take_cb(void *arg, const char *path, const char *text, struct hf_error *err)
{
    (void)err;
    if (strcmp(path, "VersioningConfiguration/Status") == 0 && text[0] != '\0')
        *(bool *)arg = true;
    else if (strcmp(path, "VersioningConfiguration") != 0 &&
             strncmp(path, "VersioningConfiguration/", 24) != 0)
        return false;
    return true;
}

/* The answer to GET ?versioning, which decides the fitness of a bucket on OSS. */
static bool versioning_judge(struct hf_object_op *op)
{
    struct hf_object_store *store = op->store;
    int code = op->http.code;
    bool is_versioned = false;
    struct hf_error error = {0};

    if (code == 200) {
        enum hf_status status = hf_s3_xml_parse(hf_buf_bytes(&op->http.response),
                                                versioning_take_cb, &is_versioned, &error);
        if (status == HF_NO_MEMORY) {
            op->error = error;
            hf_object_op_end(op, status);
        } else if (status != HF_OK) {
            hf_object_op_odd_answer(op,
                                    "the response does not show whether the bucket has versioning");
        } else {
            if (is_versioned)
                hf_object_store_set_unfit(store, HF_INVALID);
            else
                store->fitness = IS_FIT;
            hf_object_op_end(op, HF_OK);
        }
    } else if (said_is(op, "AccessDenied") || code == 405 || code == 501) {
        /* Keys without the right to ask: the store is used all the same, since the probe and the
         * version header of each answer show the fault as well. */
        hf_object_op_set_refusal(op, HF_UNAVAILABLE);
        hf_log_warn("objects.versioning_not_told", "store=%s bucket=%s error=%s",
                    store->dialect->name, store->bucket, hf_log_quote(op->error.text).text);
        store->fitness = IS_FIT;
        store->ignores_conditions = store->base.has_foreign_names;
        hf_object_op_end(op, HF_OK);
    } else {
        return false;
    }
    return true;
}

/* The element that tells a result from an error. */
struct result {
    const char *path;
    bool is_there;
};

static bool result_take_cb(void *arg, const char *path, const char *text, struct hf_error *err)
{
    struct result *result = arg;

    (void)text;
    (void)err;
    result->is_there |= strncmp(path, result->path, strlen(result->path)) == 0;
    return true;
}

/* Copies and completions of uploads take long, so S3 sends the code 200 at once and may still end
 * with an error document: the body decides. False: op->said has the error. */
static bool op_has_result(struct hf_object_op *op, const char *path)
{
    struct hf_bytes document = hf_buf_bytes(&op->http.response);
    struct result result = {.path = path};

    /* Some servers send white space before the XML declaration, where a parser takes none. */
    while (document.size > 0 && memchr(" \r\n\t", document.data[0], 4) != NULL) {
        document.data++;
        document.size--;
    }
    if (hf_s3_xml_parse(document, result_take_cb, &result, NULL) == HF_OK && result.is_there)
        return true;
    hf_s3_error_parse(document, &op->said);
    return false;
}

static void complete_judge(struct hf_object_op *op)
{
    if (op_has_result(op, "CompleteMultipartUploadResult/")) {
        hf_object_op_end(op, HF_OK);
    } else if (op->store->dialect->is_taken(0, op->said.code)) {
        hf_object_op_exists(op);
    } else {
        op->maybe_done = true;
        hf_object_op_set_refusal(op, HF_UNKNOWN);
        hf_object_op_failed(op, HF_UNKNOWN, hf_object_op_may_repeat(op));
    }
}

static void copy_judge(struct hf_object_op *op)
{
    if (op_has_result(op, "CopyObjectResult/")) {
        hf_object_op_end(op, HF_OK);
    } else {
        hf_object_op_set_refusal(op, HF_UNAVAILABLE);
        hf_object_op_failed(op, HF_UNAVAILABLE, true);
    }
}

/* An id that does not fit is treated as absent: a cut one would belong to no upload. */
static bool upload_take_cb(void *arg, const char *path, const char *text, struct hf_error *err)
{
    (void)err;
    if (strcmp(path, "InitiateMultipartUploadResult/UploadId") == 0 && strlen(text) < UPLOAD_ID_MAX)
        snprintf(arg, UPLOAD_ID_MAX, "%s", text);
    return true;
}

static void initiate_judge(struct hf_object_op *op)
{
    op->error = (struct hf_error){0};
    enum hf_status status = hf_s3_xml_parse(hf_buf_bytes(&op->http.response), upload_take_cb,
                                            op->upload->id, &op->error);

    hf_object_op_end(op, status == HF_CORRUPT ? HF_UNAVAILABLE : status);
}

/* The ETag has to go into the completion as it came, so a part without one, or with one that was
 * cut, is a failure. */
static void part_judge(struct hf_object_op *op)
{
    struct hf_object_upload *upload = op->upload;

    if (op->etag[0] == '\0' || op->fields[0].is_cut) {
        hf_object_op_end(op, hf_error_set(&op->error, HF_UNAVAILABLE,
                                          "%s: the server returned no ETag for a part of '%s'",
                                          op->store->dialect->name, op->name));
        return;
    }
    hf_buf_append_format(&upload->form, "%s<Part><PartNumber>%u</PartNumber><ETag>",
                         upload->parts == 0 ? "<CompleteMultipartUpload>" : "", upload->parts + 1);
    hf_s3_xml_append(&upload->form, op->etag);
    hf_buf_append_string(&upload->form, "</ETag></Part>");
    hf_object_op_end(op, HF_OK);
}

static bool s3_judge(struct hf_object_op *op)
{
    static void (*const judges[HF_OBJECT_CALLS])(struct hf_object_op * op) = {
        [HF_OBJECT_INITIATE] = initiate_judge,
        [HF_OBJECT_PART] = part_judge,
        [HF_OBJECT_COMPLETE] = complete_judge,
        [HF_OBJECT_COPY] = copy_judge,
    };

    if (op->policy != NULL)
        return hf_bucket_policy_judge_xml(op);
    if (op->call == HF_OBJECT_VERSIONING)
        return versioning_judge(op);
    if (hf_s3_terms_judge(op))
        return true;
    if (!hf_object_op_is_good(op) || judges[op->call] == NULL)
        return false;
    judges[op->call](op);
    return true;
}

const struct hf_object_protocol hf_object_protocol_s3 = {
    .state_size = sizeof(struct hf_s3_terms),
    .prepare = s3_prepare,
    .start = hf_s3_terms_start,
    .advise = hf_s3_terms_advise,
    .request = s3_request,
    .parse_error = s3_parse_error,
    .judge = s3_judge,
    .parse_page = hf_s3_parse_page,
    .batch_max = 1000,
    .fits_batch = hf_s3_fits_batch,
    .parse_batch = hf_s3_parse_batch,
    .copies_across = true,
    .parts_max = 10000,
};
