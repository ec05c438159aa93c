/* The dialect of Aliyun OSS for object_store.h, in both versions of its signature, and the settings
 * of an OSS store. The region and the endpoint can each be derived from the other; one of the two
 * is enough. */
#include "backends/oss/blob_oss.h"

#include "backends/bucket/object_op.h"
#include "backends/bucket/s3_terms.h"
#include "backends/cloud/oss_sign.h"
#include "backends/cloud/sdk_variable.h"
#include "base/text.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>

enum { ENDPOINT_MAX = 256 }; /* bytes with the end; built from a region */

/* Version 4 does not sign a hash of the body. It signs this header, which has one. */
static void oss_hash_body(struct hf_object_op *op)
{
    op->body_md5[0] = '\0';
    if (op->body.size > 0 || op->call == HF_OBJECT_CREATE)
        (void)hf_s3_md5(op->body, op->body_md5);
}

/* Everything but the date and the signature, which differ between the versions. */
static void oss_headers(struct hf_object_op *op, const struct hf_s3_keys *keys)
{
    bool is_document = op->call == HF_OBJECT_REMOVE_MANY || op->call == HF_OBJECT_COMPLETE;
    bool has_type = is_document || op->call == HF_OBJECT_CREATE || op->call == HF_OBJECT_PART ||
                    op->call == HF_OBJECT_INITIATE;

    hf_object_op_header(op, "Host", op->store->host);
    if (has_type)
        hf_object_op_header(op, "Content-Type",
                            is_document ? "application/xml" : "application/octet-stream");
    if (op->body_md5[0] != '\0')
        hf_object_op_header(op, "Content-MD5", op->body_md5);
    if (op->if_absent)
        hf_object_op_header(op, "x-oss-forbid-overwrite", "true");
    if (op->range[0] != '\0') {
        hf_object_op_header(op, "Range", op->range);
        /* Without this header OSS answers a range past the end with the whole object. */
        hf_object_op_header(op, "x-oss-range-behavior", "standard");
    }
    if (op->source.size > 0)
        hf_object_op_header(op, "x-oss-copy-source", (char *)op->source.data);
    if (keys->session_token[0] != '\0')
        hf_object_op_header(op, "x-oss-security-token", keys->session_token);
}

/* Without an access key the request goes unsigned (credentials "anonymous"). */
static bool oss_sign(struct hf_object_op *op, const struct hf_s3_keys *keys)
{
    bool is_old = op->store->has_old_signature;
    uint64_t now_s = hf_clock_wall_ms() / 1000;

    oss_headers(op, keys);
    if (keys->access_key[0] == '\0')
        return true;
    if (is_old) {
        hf_oss_date(now_s, op->time);
        hf_object_op_header(op, "Date", op->time);
    } else {
        hf_s3_time(now_s, op->time);
        hf_object_op_header(op, "x-oss-date", op->time);
        hf_object_op_header(op, "x-oss-content-sha256", HF_OSS_UNSIGNED_PAYLOAD);
    }
    struct hf_s3_signing signing = hf_object_op_signing(op, keys);
    if (!(is_old ? hf_oss_sign_v1 : hf_oss_sign_v4)(&signing, &op->authorization))
        return false;
    hf_object_op_header(op, "Authorization", (char *)op->authorization.data);
    return true;
}

/* The error code decides, since OSS answers 409 to other conflicts too. FileImmutable: the object
 * exists, and a retention rule protects it. */
static bool oss_is_taken(int code, const char *said)
{
    (void)code;
    return strcmp(said, "FileAlreadyExists") == 0 || strcmp(said, "FileImmutable") == 0;
}

#define CHECK_KEYS "; check oss.access-key, or the source selected by oss.credentials"
#define CHECK_TOKEN "; check oss.security-token, or the source selected by oss.credentials"
#define CHECK_PLACE "; check oss.region and oss.endpoint"

/* Codes of OSS first, since they say more than the HTTP codes at the end. */
static const struct hf_object_advice oss_advice[] = {
    {"NoSuchBucket", 0, "; check the bucket's name in the URI, and oss.endpoint"},
    {"InvalidBucketName", 0, "; check the bucket's name in the URI"},
    {"InvalidAccessKeyId", 0, CHECK_KEYS},
    {"SecurityTokenExpired", 0, CHECK_TOKEN},
    {"InvalidSecurityToken", 0, CHECK_TOKEN},
    {"SignatureDoesNotMatch", 0, "; check oss.secret-key"},
    {"RequestTimeTooSkewed", 0, "; this host's clock is wrong"},
    {"RequestExpired", 0, "; this host's clock is wrong"},
    {"SecondLevelDomainForbidden", 0, "; check oss.address-style: OSS requires virtual"},
    {"UserDisable", 0, "; the account is disabled: check for overdue payments"},
    {"FileImmutable", 0,
     "; a retention rule (WORM) of the bucket forbids this request: use a bucket without retention "
     "rules"},
    {"AccessDenied", 0,
     "; check that this is the bucket's endpoint and that the credentials allow oss:PutObject, "
     "oss:GetObject, oss:DeleteObject, oss:AbortMultipartUpload, oss:ListObjects, "
     "oss:GetBucketVersioning"},
    /* OSS reports a wrong region in the signature with this code as well. */
    {"InvalidArgument", 400, CHECK_PLACE},
    {"InvalidObjectState", 0, "; the object is archived: restore it with ossutil restore"},
    {"MethodNotAllowed", 0, "; the bucket, or a proxy in front of it, is read-only"},
    {"NotImplemented", 0, "; check that oss.endpoint is an OSS server"},
    {NULL, 301, CHECK_PLACE},
    {NULL, 307, CHECK_PLACE},
    {NULL, 401, CHECK_KEYS},
    {NULL, 403, CHECK_KEYS},
    {"", 400, "; check that oss.endpoint is an OSS server"},
    {"", 404, "; check that oss.endpoint is an OSS server"},
    {NULL, 0, NULL},
};

static const struct hf_s3_vocabulary oss_vocabulary = {
    .encryption_fields = {"x-oss-server-side-encryption", "x-oss-server-side-encryption-key-id",
                          "x-oss-server-side-data-encryption"},
    .payer_field = "x-oss-request-payer",
    .algorithms = {{"aes256", "AES256", false}, {"kms", "KMS", true}, {"sm4", "SM4", false}},
};

static const struct hf_object_dialect oss_dialect = {
    .name = "oss",
    .protocol = &hf_object_protocol_s3,
    .request_id_field = "x-oss-request-id",
    .version_field = "x-oss-version-id",
    .region_field = "x-oss-bucket-region",
    .copy_max = 1024ull * 1024 * 1024,
    .is_unfit_with_versions = true,
    .vocabulary = &oss_vocabulary,
    .hash_body = oss_hash_body,
    .archive_classes = {"Archive", "ColdArchive", "DeepColdArchive"},
    .encodes_tokens = true,
    .has_bare_parameters = true,
    .sign = oss_sign,
    .is_taken = oss_is_taken,
    .advice = oss_advice,
};

/* ------------------------------------------------------------------------- settings */

bool hf_oss_region_of_endpoint(const char *endpoint, char out[HF_OBJECT_REGION_MAX])
{
    static const char internal[] = "-internal";
    const char *host = strstr(endpoint, "://");
    char name[HF_OBJECT_REGION_MAX + 16];
    int end = 0;

    host = host != NULL ? host + 3 : endpoint;
    if (sscanf(host, "%79[^.:/].aliyuncs.com%n", name, &end) != 1 || end == 0 ||
        strchr(":/", host[end]) == NULL)
        return false;
    size_t size = strlen(name);
    if (size >= strlen(internal) && strcmp(name + size - strlen(internal), internal) == 0)
        name[size - strlen(internal)] = '\0';
    /* oss-accelerate.aliyuncs.com serves all regions, so its name tells none. */
    if (strncmp(name, "oss-", 4) != 0 || name[4] == '\0' ||
        strlen(name + 4) >= HF_OBJECT_REGION_MAX || strncmp(name + 4, "accelerate", 10) == 0)
        return false;
    snprintf(out, HF_OBJECT_REGION_MAX, "%s", name + 4);
    return true;
}

/* The settings that are words: oss.address-style and oss.signature. */
static enum hf_status words_take(struct hf_object_options *out, struct hf_error *err)
{
    const char *style = hf_text_or(out->address_style, "virtual");
    const char *signature = hf_text_or(out->signature, "v4");

    out->style = strcmp(style, "path") == 0    ? HF_OBJECT_PATH
                 : strcmp(style, "cname") == 0 ? HF_OBJECT_CNAME
                                               : HF_OBJECT_VIRTUAL_HOST;
    if (out->style == HF_OBJECT_VIRTUAL_HOST && strcmp(style, "virtual") != 0)
        return hf_error_set(err, HF_INVALID,
                            "oss.address-style: '%.32s' is not virtual, path or cname", style);
    out->has_old_signature = strcmp(signature, "v1") == 0;
    if (!out->has_old_signature && strcmp(signature, "v4") != 0)
        return hf_error_set(err, HF_INVALID, "oss.signature: '%.32s' is not v4 or v1", signature);
    return HF_OK;
}

/* Derives the endpoint from the region, or the region from the name of OSS's own endpoints.
 * `region` and `endpoint` are room for the result. */
static enum hf_status place_take(struct hf_object_options *out, char region[HF_OBJECT_REGION_MAX],
                                 char endpoint[ENDPOINT_MAX], struct hf_error *err)
{
    out->endpoint = hf_sdk_setting(out->endpoint, "OSS_ENDPOINT");
    out->region = hf_sdk_setting(out->region, "OSS_REGION");
    if (out->endpoint == NULL && out->region == NULL)
        return hf_error_set(err, HF_INVALID,
                            "oss.endpoint: required, for example oss-cn-hangzhou.aliyuncs.com");
    if (out->endpoint == NULL) {
        snprintf(endpoint, ENDPOINT_MAX, "https://oss-%.*s%s.aliyuncs.com", HF_OBJECT_REGION_MAX,
                 out->region, out->is_internal ? "-internal" : "");
        out->endpoint = endpoint;
    }
    if (out->region == NULL && hf_oss_region_of_endpoint(out->endpoint, region))
        out->region = region;
    if (out->region == NULL && out->has_old_signature)
        out->region = "cn-hangzhou"; /* version 1 does not sign the region; STS needs one */
    if (out->region == NULL)
        return hf_error_set(
            err, HF_INVALID,
            "oss.region: required, because oss.endpoint '%.100s' contains no region",
            out->endpoint);
    return HF_OK;
}

enum hf_status hf_blob_oss_open(struct hf_blob **out_blob, uv_loop_t *loop,
                                const struct hf_object_options *options, struct hf_error *err)
{
    struct hf_object_options objects = *options;
    char region[HF_OBJECT_REGION_MAX];
    char endpoint[ENDPOINT_MAX];

    objects.dialect = &oss_dialect;
    objects.credentials.vendor = HF_S3_ALIYUN;
    enum hf_status status = words_take(&objects, err);
    if (status == HF_OK)
        status = place_take(&objects, region, endpoint, err);
    return status == HF_OK ? hf_object_store_open(out_blob, loop, &objects, err) : status;
}

static enum hf_status open_url(struct hf_blob **out_blob, uv_loop_t *loop, const char *url,
                               const struct hf_backend_options *options, struct hf_error *err)
{
    struct hf_object_options oss =
        HF_OBJECT_OPTIONS(options->config, oss, address_style, security_token);
    struct hf_s3_terms terms = {.requester_pays = options->config->oss_requester_pays != 0};

    enum hf_status status = hf_s3_terms_set_encryption(
        &terms, &oss_dialect, options->config->oss_encryption, options->config->oss_kms_key, err);
    if (status != HF_OK)
        return status;
    oss.protocol_state = &terms;
    oss.is_internal = options->config->oss_internal != 0;
    oss.signature = options->config->oss_signature;
    return hf_object_store_open_url(out_blob, loop, url, oss, hf_blob_oss_open, err);
}

const struct hf_backend hf_backend_oss = {
    .scheme = "oss",
    .example = "oss://bucket/prefix",
    .kind = HF_BACKEND_OBJECT_STORE,
    .open = open_url,
    .bucket = &hf_object_store_bucket_ops,
    .permissions = {.create = "oss:PutObject",
                    .read = "oss:GetObject",
                    .list = "oss:ListObjects",
                    .remove = "oss:DeleteObject"},
    .plan_directory = "os",
};
