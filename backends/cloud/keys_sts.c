/* Keys for a web identity: Kubernetes mounts a signed token of the pod's service account, and STS
 * gives the keys of a role for that token. AWS calls the request AssumeRoleWithWebIdentity (IRSA),
 * Aliyun AssumeRoleWithOIDC (RRSA). The request is not signed: the token is the proof.
 */
#include "backends/cloud/keys.h"

#include "backends/cloud/s3_endpoint.h"
#include "backends/cloud/s3_sign.h"
#include "backends/cloud/xml.h"
#include "base/date.h"
#include "base/memory.h"
#include "base/text.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>

enum { STS_MS = 10 * 1000 };

struct sts_answer {
    const struct hf_s3_words *words;
    struct hf_s3_keys *keys;
};

/* An odd value ends the parsing: half a set of keys would fail later, and less clearly. */
static bool sts_take_cb(void *arg, const char *path, const char *text, struct hf_error *err)
{
    const struct sts_answer *answer = arg;
    const char *const *fields = answer->words->sts_fields;
    struct hf_s3_keys *out = answer->keys;
    size_t prefix_size = strlen(answer->words->sts_path);
    uint64_t expires_ms = 0;
    bool ok = true;

    if (strncmp(path, answer->words->sts_path, prefix_size) != 0)
        return true;
    path += prefix_size;
    if (strcmp(path, fields[0]) == 0)
        ok = hf_s3_text_copy(out->access_key, sizeof out->access_key, text);
    else if (strcmp(path, fields[1]) == 0)
        ok = hf_s3_text_copy(out->secret_key, sizeof out->secret_key, text);
    else if (strcmp(path, fields[2]) == 0)
        ok = hf_s3_text_copy(out->session_token, sizeof out->session_token, text);
    else if (strcmp(path, "Expiration") == 0)
        ok = hf_date_parse(text, &expires_ms);
    if (expires_ms > 0)
        out->expires_s = expires_ms / 1000;
    if (!ok)
        hf_error_set(err, HF_CORRUPT, "STS: invalid %.32s in the response", path);
    return ok;
}

enum hf_status hf_s3_keys_of_sts(enum hf_s3_vendor vendor, const void *data, size_t size,
                                 struct hf_s3_keys *out, struct hf_error *err)
{
    struct sts_answer answer = {hf_s3_words(vendor), out};

    *out = (struct hf_s3_keys){0};
    enum hf_status status =
        hf_s3_xml_parse((struct hf_bytes){data, size}, sts_take_cb, &answer, err);
    if (status != HF_OK)
        return status;
    if (out->access_key[0] == '\0' || out->secret_key[0] == '\0' || out->expires_s == 0)
        return hf_error_set(err, HF_CORRUPT, "STS: the response contains no credentials");
    return HF_OK;
}

/* The role, and the file with the token. */
static bool sts_is_there(const struct hf_s3_source *source)
{
    return hf_sdk_setting(NULL, source->words->role_variable) != NULL &&
           hf_sdk_setting(NULL, source->words->token_file_variable) != NULL;
}

/* The endpoint: the setting, the variables in their order, or the vendor's own host in the region.
 */
static enum hf_status sts_prepare(struct hf_s3_source *source, struct hf_s3_keys *keys,
                                  struct hf_error *err)
{
    const struct hf_s3_words *w = source->words;
    const char *region = source->options->region;
    const char *endpoint = hf_sdk_setting(source->options->sts_endpoint, w->sts_variables[0]);
    char text[HF_S3_ENDPOINT_MAX];

    (void)keys;
    if (!sts_is_there(source) ||
        (w->provider_variable != NULL && hf_sdk_setting(NULL, w->provider_variable) == NULL))
        return hf_error_set(err, HF_INVALID, "%s.credentials: web-identity requires %s%s%s and %s",
                            w->settings, w->role_variable, w->provider_variable != NULL ? ", " : "",
                            w->provider_variable != NULL ? w->provider_variable : "",
                            w->token_file_variable);
    if (endpoint == NULL)
        endpoint = hf_sdk_setting(NULL, w->sts_variables[1]);
    if (w->vendor == HF_S3_AWS)
        hf_s3_endpoint(HF_S3_OF_TOKENS, region, text);
    else
        snprintf(text, sizeof text, "https://sts%s.%.64s.aliyuncs.com",
                 hf_sdk_variable_is_true("ALIBABA_CLOUD_VPC_ENDPOINT_ENABLED") ? "-vpc" : "",
                 region);
    source->endpoint = hf_strdup(endpoint != NULL ? endpoint : text);
    return source->endpoint != NULL ? HF_OK
                                    : hf_error_set(err, HF_NO_MEMORY, "no memory for credentials");
}

/* Aliyun wants these parameters in the URL, with a time and a nonce even though nothing is signed.
 */
static void aliyun_query_append(struct hf_buf *url)
{
    char time[32];
    char nonce[33];

    hf_date_text(hf_clock_wall_ms(), "%Y-%m-%dT%H%%3A%M%%3A%SZ", time, sizeof time);
    hf_random_hex(nonce, 16);
    hf_buf_append_format(url,
                         "?Action=AssumeRoleWithOIDC&Format=XML&SignatureNonce=%s&Timestamp=%s"
                         "&Version=2015-04-01",
                         nonce, time);
}

/* Reads the token for each request, since Kubernetes replaces the file before the token ends. */
static enum hf_status sts_ask(struct hf_s3_source *source, struct hf_error *err)
{
    const struct hf_s3_words *w = source->words;
    const char *name = hf_text_or(hf_sdk_setting(NULL, w->session_name_variable), "holdfast");
    const char *role = hf_sdk_setting(NULL, w->role_variable);
    bool is_aws = w->vendor == HF_S3_AWS;
    char *token = NULL;
    enum hf_status status =
        hf_s3_file_read(hf_sdk_setting(NULL, w->token_file_variable), &token, err);

    if (status != HF_OK)
        return status;
    token[strcspn(token, "\r\n")] = '\0';
    struct hf_s3_pair aws[] = {
        {"Action", "AssumeRoleWithWebIdentity"},
        {"Version", "2011-06-15"},
        {"RoleArn", role},
        {"RoleSessionName", name},
        {"WebIdentityToken", token},
    };
    struct hf_s3_pair aliyun[] = {
        {"RoleArn", role},
        {"OIDCProviderArn", hf_sdk_setting(NULL, w->provider_variable)},
        {"OIDCToken", token},
        {"RoleSessionName", name},
    };
    hf_s3_ask(source, "POST", "/");
    if (!is_aws)
        aliyun_query_append(&source->url);
    source->headers[source->header_count++] =
        (struct hf_http_header){"Content-Type", "application/x-www-form-urlencoded"};
    hf_buf_clear(&source->body);
    if (!hf_s3_query(&source->body, is_aws ? aws : aliyun,
                     is_aws ? HF_COUNT_OF(aws) : HF_COUNT_OF(aliyun), false))
        status = hf_error_set(err, HF_NO_MEMORY, "no memory for a request to STS");
    hf_s3_file_free(token);
    return status;
}

static enum hf_status sts_next(struct hf_s3_source *source, const struct hf_http_request *answer,
                               struct hf_s3_keys *out, struct hf_error *err)
{
    if (answer == NULL)
        return sts_ask(source, err);
    enum hf_status status = hf_s3_answer_check(source, answer, err);
    return status != HF_OK ? status
                           : hf_s3_keys_of_sts(source->words->vendor, answer->response.data,
                                               answer->response.size, out, err);
}

const struct hf_s3_source_type hf_s3_keys_web_identity = {
    .name = "web-identity",
    .connect_ms = STS_MS,
    .total_ms = STS_MS,
    .is_there = sts_is_there,
    .prepare = sts_prepare,
    .next = sts_next,
};
