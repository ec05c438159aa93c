/* The dialect of S3 for object_store.h: put-if-absent is `If-None-Match: *`, refused with 412
 * PreconditionFailed. And the settings of an S3 store, with the defaults that AWS's own tools take
 * from the environment. */
#include "backends/s3/blob_s3.h"

#include "backends/bucket/object_op.h"
#include "backends/bucket/s3_terms.h"
#include "backends/cloud/aws_settings.h"
#include "backends/cloud/s3_endpoint.h"
#include "backends/s3/s3_schemes.h"
#include "base/text.h"
#include "loop/clock.h"

#include <string.h>

enum { MD5_ALWAYS_MAX = 1024 * 1024 };

/* The hash is part of the signature, and the server checks it. DeleteObjects also requires
 * Content-MD5, and so do puts and parts in a bucket with Object Lock. MD5 takes most of the CPU time
 * of a copy, so a large body has it only after the bucket has refused one without it. */
static void s3_hash_body(struct hf_object_op *op)
{
    struct hf_hash hash = hf_hash_of(op->body);

    hf_hex_encode(hash.bytes, HF_HASH_SIZE, op->body_hash);
    const bool is_upload = op->call == HF_OBJECT_CREATE || op->call == HF_OBJECT_PART;
    op->omits_md5 = is_upload && op->body.size > MD5_ALWAYS_MAX &&
                    op->store->base.has_foreign_names && !op->store->requires_md5;
    if (op->call == HF_OBJECT_REMOVE_MANY || (is_upload && !op->omits_md5))
        (void)hf_s3_md5(op->body, op->body_md5);
}

/* All headers but Authorization are signed, so their order and case do not matter. Without an
 * access key the request goes unsigned (credentials "anonymous"). */
static bool s3_sign(struct hf_object_op *op, const struct hf_s3_keys *keys)
{
    hf_s3_time(hf_clock_wall_ms() / 1000, op->time);
    hf_object_op_header(op, "host", op->store->host);
    hf_object_op_header(op, "x-amz-content-sha256", op->body_hash);
    hf_object_op_header(op, "x-amz-date", op->time);
    if (keys->session_token[0] != '\0')
        hf_object_op_header(op, "x-amz-security-token", keys->session_token);
    if (op->if_absent)
        hf_object_op_header(op, "if-none-match", "*");
    if (op->range[0] != '\0')
        hf_object_op_header(op, "range", op->range);
    if (op->source.size > 0)
        hf_object_op_header(op, "x-amz-copy-source", (char *)op->source.data);
    if (op->body_md5[0] != '\0')
        hf_object_op_header(op, "content-md5", op->body_md5);
    if (op->call == HF_OBJECT_CREATE || op->call == HF_OBJECT_INITIATE)
        hf_object_op_header(op, "content-type", "application/octet-stream");
    if (keys->access_key[0] == '\0')
        return true;
    struct hf_s3_signing signing = hf_object_op_signing(op, keys);
    if (!hf_s3_sign(&signing, &op->authorization))
        return false;
    hf_object_op_header(op, "Authorization", (char *)op->authorization.data);
    return true;
}

/* The code alone, where an error follows a 200 (the completion of an upload). */
static bool s3_is_taken(int code, const char *said)
{
    return code == 412 || strcmp(said, "PreconditionFailed") == 0;
}

#define NOT_A_STORE                                                            \
    "; this server cannot hold a store: it does not support conditional puts " \
    "(If-None-Match)"

/* S3's error codes first, since they say more than the HTTP codes at the end. MinIO has one of its
 * own (XAdminUserNotFound). */
static const struct hf_object_advice s3_advice[] = {
    {"NoSuchBucket", 0, "; check the bucket's name in the URI"},
    {"InvalidBucketName", 0, "; check the bucket's name in the URI"},
    {"InvalidAccessKeyId", 0, "; check s3.access-key, or the source selected by s3.credentials"},
    {"XAdminUserNotFound", 0, "; check s3.access-key, or the source selected by s3.credentials"},
    {"SignatureDoesNotMatch", 0, "; check s3.secret-key and s3.region"},
    {"AuthorizationHeaderMalformed", 0, "; check s3.region"},
    {"IllegalLocationConstraintException", 0, "; check s3.region and s3.endpoint"},
    {"PermanentRedirect", 0, "; check s3.region and s3.endpoint"},
    {"TemporaryRedirect", 0, "; check s3.region and s3.endpoint"},
    {"RequestTimeTooSkewed", 0, "; this host's clock is wrong"},
    {"RequestExpired", 0, "; this host's clock is wrong"},
    {"ExpiredToken", 0, "; check s3.session-token, or the source selected by s3.credentials"},
    {"InvalidToken", 0, "; check s3.session-token, or the source selected by s3.credentials"},
    {"AccessDenied", 0,
     "; the credentials lack a permission: allow s3:PutObject, s3:GetObject, s3:DeleteObject, "
     "s3:AbortMultipartUpload and s3:ListBucket"},
    {"InvalidObjectState", 0, "; the object is archived: restore it with aws s3api restore-object"},
    {"MethodNotAllowed", 0, "; the bucket, or a proxy in front of it, is read-only"},
    {"NotImplemented", 0, NOT_A_STORE},
    {NULL, 301, "; check s3.region and s3.endpoint"},
    {NULL, 307, "; check s3.region and s3.endpoint"},
    {NULL, 501, NOT_A_STORE},
    {NULL, 401, "; check s3.access-key and s3.secret-key"},
    {NULL, 403, "; check s3.access-key and s3.secret-key"},
    {"", 400, "; check that s3.endpoint is an S3 server"},
    {"", 404, "; check that s3.endpoint is an S3 server"},
    {NULL, 0, NULL},
};

static const struct hf_s3_vocabulary s3_vocabulary = {
    .encryption_fields = {"x-amz-server-side-encryption",
                          "x-amz-server-side-encryption-aws-kms-key-id",
                          "x-amz-server-side-encryption-bucket-key-enabled"},
    .payer_field = "x-amz-request-payer",
    .algorithms = {{"sse-s3", "AES256", false},
                   {"sse-kms", "aws:kms", true},
                   {"dsse-kms", "aws:kms:dsse", true}},
};

static const struct hf_object_dialect s3_dialect = {
    .name = "s3",
    .protocol = &hf_object_protocol_s3,
    .request_id_field = "x-amz-request-id",
    .version_field = "x-amz-version-id",
    .region_field = "x-amz-bucket-region",
    .copy_max = 5ull * 1024 * 1024 * 1024,
    .vocabulary = &s3_vocabulary,
    .archive_classes = {"GLACIER", "DEEP_ARCHIVE"},
    .attributes_field = "x-amz-optional-object-attributes",
    .hash_body = s3_hash_body,
    .sign = s3_sign,
    .is_taken = s3_is_taken,
    .advice = s3_advice,
};

/* "auto" prefers the bucket in the host's name, which AWS asks for, wherever that name can work. */
static enum hf_status style_take(struct hf_object_options *out, struct hf_error *err)
{
    const char *path_style = hf_text_or(out->address_style, "auto");
    bool is_path;

    if (strcmp(path_style, "auto") == 0)
        is_path = !hf_s3_bucket_fits_host(out->bucket, out->endpoint);
    else if (strcmp(path_style, "true") == 0 || strcmp(path_style, "false") == 0)
        is_path = path_style[0] == 't';
    else
        return hf_error_set(err, HF_INVALID,
                            "s3.path.style.access: '%.32s' is not auto, true or false", path_style);
    out->style = is_path ? HF_OBJECT_PATH : HF_OBJECT_VIRTUAL_HOST;
    return HF_OK;
}

enum hf_status hf_blob_s3_open(struct hf_blob **out_blob, uv_loop_t *loop,
                               const struct hf_object_options *options, struct hf_error *err)
{
    struct hf_object_options objects = *options;
    struct hf_aws_settings aws = {.endpoint = objects.endpoint,
                                  .region = objects.region,
                                  .path_style = objects.address_style,
                                  .ca_file = objects.ca_file};
    enum hf_status status = hf_aws_settings_complete(&aws, &objects.credentials, err);

    objects.dialect = &s3_dialect;
    objects.endpoint = aws.endpoint;
    objects.region = aws.region;
    objects.address_style = aws.path_style;
    objects.ca_file = aws.ca_file;
    objects.origin = hf_text_or(aws.origin, objects.origin);
    if (status == HF_OK)
        status = style_take(&objects, err);
    if (status == HF_OK)
        status = hf_object_store_open(out_blob, loop, &objects, err);
    if (status == HF_INVALID && err != NULL && hf_text_or(objects.origin, NULL) != NULL) {
        const struct hf_error bare = *err;
        hf_error_set(err, status, "%s (%s)", bare.text, objects.origin);
    }
    return status;
}

static enum hf_status refusals_check(const struct hf_config *config, const struct hf_uri *uri,
                                     struct hf_error *err)
{
    for (const char *line = config->s3_refusals; *line != '\0';) {
        size_t bucket = strcspn(line, " \n");
        size_t size = strcspn(line, "\n");
        if (line[0] == '*' ||
            (bucket == uri->authority_size && strncmp(line, uri->authority, bucket) == 0))
            return hf_error_set(err, HF_INVALID, "s3://%.*s:%.*s", (int)uri->authority_size,
                                uri->authority, (int)(size - bucket), line + bucket);
        line += size + (line[size] != '\0');
    }
    return HF_OK;
}

static enum hf_status open_url(struct hf_blob **out_blob, uv_loop_t *loop, const char *url,
                               const struct hf_backend_options *options, struct hf_error *err)
{
    struct hf_object_options s3 = HF_OBJECT_OPTIONS(options->config, s3, path_style, session_token);
    const struct hf_config *config = options->config;
    const struct hf_uri uri = hf_uri_parse(url);
    struct hf_s3_terms terms = {.requester_pays = config->s3_requester_pays != 0};
    struct hf_s3_mapping mapping;

    enum hf_status status = hf_s3_terms_set_encryption(&terms, &s3_dialect, config->s3_encryption,
                                                       config->s3_kms_key, err);
    if (status != HF_OK)
        return status;
    if (hf_s3_schemes_find(config, uri.scheme, NULL, &mapping, NULL) == HF_OK) {
        s3.endpoint = mapping.endpoint;
        s3.endpoint_setting = "schemes";
        terms.lacks_conditions = true;
    } else if (uri.has_authority && refusals_check(config, &uri, err) != HF_OK) {
        return HF_INVALID;
    }
    s3.origin = config->s3_origin;
    s3.protocol_state = &terms;
    s3.credentials.role_arn = config->s3_role_arn;
    return hf_object_store_open_url(out_blob, loop, url, s3, hf_blob_s3_open, err);
}

const struct hf_backend hf_backend_s3 = {
    .scheme = "s3",
    .aliases = {"s3a", "s3n", "s3p"}, /* of the Hadoop and Presto file systems */
    .example = "s3://bucket/prefix",
    .kind = HF_BACKEND_OBJECT_STORE,
    .open = open_url,
    .bucket = &hf_object_store_bucket_ops,
    .permissions = {.create = "s3:PutObject",
                    .read = "s3:GetObject",
                    .list = "s3:ListBucket",
                    .remove = "s3:DeleteObject"},
};
