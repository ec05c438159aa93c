/* Signatures of Aliyun OSS. Version 4 builds its own canonical request and leaves the rest to
 * hf_s3_sign_hash. Version 1 is an HMAC-SHA1 of a few lines of text, for private clouds that know
 * no other. Both are described in the API reference of OSS, "Signature". */
#include "backends/cloud/oss_sign.h"

#include "base/date.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum {
    CANONICAL_MAX = 128 * 1024,
    SECRET_MAX = 1024,
    SHA1_SIZE = 20,
};

void hf_oss_date(uint64_t seconds, char out[HF_OSS_DATE_SIZE])
{
    hf_date_text(seconds * 1000, "%a, %d %b %Y %H:%M:%S GMT", out, HF_OSS_DATE_SIZE);
}

/* ---------------------------------------------------------------- what both versions need */

/* "" for a header that is not sent: its line of the text stays empty. */
static const char *header_value(const struct hf_s3_signing *signing, const char *name)
{
    for (size_t i = 0; i < signing->header_count; i++) {
        if (strcasecmp(signing->headers[i].name, name) == 0)
            return signing->headers[i].value;
    }
    return "";
}

/* Appends the x-oss- headers in order; with_content adds content-type and content-md5, which
 * version 4 signs in the same way. */
static void append_headers(struct hf_buf *out, const struct hf_s3_signing *signing,
                           bool with_content)
{
    struct hf_s3_pair sorted[HF_S3_SIGN_PAIRS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < signing->header_count; i++) {
        const char *name = signing->headers[i].name;
        bool is_content =
            strcasecmp(name, "content-type") == 0 || strcasecmp(name, "content-md5") == 0;
        if (strncasecmp(name, "x-oss-", 6) == 0 || (with_content && is_content))
            sorted[count++] = signing->headers[i];
    }
    hf_s3_sort(sorted, count);
    for (size_t i = 0; i < count; i++)
        hf_s3_append_header(out, &sorted[i]);
}

/* ---------------------------------------------------------------------------- version 4 */

static bool canonical_hash(const struct hf_s3_signing *signing, struct hf_hash *out_hash)
{
    hf_auto_buf struct hf_buf text = HF_BUF(CANONICAL_MAX);

    hf_buf_append_format(&text, "%s\n/", signing->method);
    hf_s3_encode(&text, signing->bucket, false);
    hf_buf_append_format(&text, "/%s\n", signing->key);
    bool ok = hf_s3_query(&text, signing->parameters, signing->parameter_count, true);
    hf_buf_append_u8(&text, '\n');
    append_headers(&text, signing, true);
    /* No other headers are signed, so the line that would list them is empty. */
    hf_buf_append_string(&text, "\n\n" HF_OSS_UNSIGNED_PAYLOAD);
    ok = ok && text.failed == HF_OK;
    if (ok)
        *out_hash = hf_hash_of(hf_buf_bytes(&text));
    return ok;
}

bool hf_oss_sign_v4(const struct hf_s3_signing *signing, struct hf_buf *out)
{
    static const struct hf_s3_scheme scheme = {
        .algorithm = "OSS4-HMAC-SHA256",
        .secret_prefix = "aliyun_v4",
        .request = "aliyun_v4_request",
    };
    struct hf_s3_signing tail = *signing;
    struct hf_hash hash;

    hf_assert(signing->header_count <= HF_S3_SIGN_PAIRS_MAX);
    hf_assert(signing->parameter_count <= HF_S3_SIGN_PAIRS_MAX);
    tail.header_count = 0; /* their names are not listed */
    return canonical_hash(signing, &hash) && hf_s3_sign_hash(&scheme, &tail, hash, out);
}

/* ---------------------------------------------------------------------------- version 1 */

/* Version 1 signs some query parameters only. These are the ones of that list which requests of
 * this store have. */
static bool parameter_is_signed(const char *name)
{
    static const char *const names[] = {"continuation-token", "delete",  "lifecycle", "partNumber",
                                        "uploadId",           "uploads", "versioning"};

    for (size_t i = 0; i < HF_COUNT_OF(names); i++) {
        if (strcmp(names[i], name) == 0)
            return true;
    }
    return false;
}

/* "/bucket/key?uploadId=…": key and values as they are, not encoded. */
static void append_resource(struct hf_buf *out, const struct hf_s3_signing *signing)
{
    struct hf_s3_pair sorted[HF_S3_SIGN_PAIRS_MAX];
    size_t count = 0;

    hf_buf_append_format(out, "/%s/", signing->bucket);
    for (const char *at = signing->key; *at != '\0'; at++) { /* decoded, unlike in version 4 */
        uint8_t byte = (uint8_t)*at;
        if (*at == '%' && at[1] != '\0' && hf_hex_decode(at + 1, 2, &byte, 1))
            at += 2;
        hf_buf_append_u8(out, byte);
    }
    for (size_t i = 0; i < signing->parameter_count; i++) {
        if (parameter_is_signed(signing->parameters[i].name))
            sorted[count++] = signing->parameters[i];
    }
    hf_s3_sort(sorted, count);
    for (size_t i = 0; i < count; i++)
        hf_buf_append_format(out, "%s%s%s%s", i == 0 ? "?" : "&", sorted[i].name,
                             sorted[i].value[0] != '\0' ? "=" : "", sorted[i].value);
}

bool hf_oss_sign_v1(const struct hf_s3_signing *signing, struct hf_buf *out)
{
    hf_auto_buf struct hf_buf text = HF_BUF(CANONICAL_MAX);
    uint8_t mac[EVP_MAX_MD_SIZE];
    char base64[32];
    unsigned size = 0;

    hf_assert(signing->header_count <= HF_S3_SIGN_PAIRS_MAX);
    hf_assert(signing->parameter_count <= HF_S3_SIGN_PAIRS_MAX);
    hf_buf_append_format(&text, "%s\n%s\n%s\n%s\n", signing->method,
                         header_value(signing, "content-md5"),
                         header_value(signing, "content-type"), signing->time);
    append_headers(&text, signing, false);
    append_resource(&text, signing);
    if (text.failed != HF_OK || strlen(signing->secret_key) > SECRET_MAX ||
        HMAC(EVP_sha1(), signing->secret_key, (int)strlen(signing->secret_key), text.data,
             text.size, mac, &size) == NULL ||
        size != SHA1_SIZE)
        return false;
    EVP_EncodeBlock((unsigned char *)base64, mac, SHA1_SIZE);
    hf_buf_clear(out);
    hf_buf_append_format(out, "OSS %s:%s", signing->access_key, base64);
    hf_buf_append_u8(out, 0);
    return out->failed == HF_OK;
}
