/* Keys of a role, from STS.
 *
 * With a web identity, the proof is a token that Kubernetes mounts for the pod's service account,
 * and the request is not signed. AWS calls it AssumeRoleWithWebIdentity (IRSA), Aliyun
 * AssumeRoleWithOIDC (RRSA). AWS's AssumeRole is signed with the keys of another source.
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
#include <strings.h>

enum { STS_MS = 10 * 1000, ROLE_DEPTH_MAX = 8 };

#define FORM_TYPE "application/x-www-form-urlencoded"
#define ASSUME_ROLE_PATH "AssumeRoleResponse/AssumeRoleResult/Credentials/"

struct sts {
    char role[HF_PROFILE_VALUE_SIZE];
    char session_name[HF_PROFILE_VALUE_SIZE];
    char token_file[HF_PROFILE_VALUE_SIZE];
    /* For AssumeRole. */
    char external_id[HF_PROFILE_VALUE_SIZE];
    char duration[HF_PROFILE_VALUE_SIZE];
    char region[64];
    char host[HF_PROFILE_VALUE_SIZE];
    char source_profile[HF_PROFILE_VALUE_SIZE];
    struct hf_s3_credentials_options base;
    char time[HF_S3_TIME_SIZE];
    char session_token[HF_S3_SESSION_TOKEN_MAX];
};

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
    const char *prefix = strncmp(path, ASSUME_ROLE_PATH, strlen(ASSUME_ROLE_PATH)) == 0
                             ? ASSUME_ROLE_PATH
                             : answer->words->sts_path;
    size_t prefix_size = strlen(prefix);
    uint64_t expires_ms = 0;
    bool ok = true;

    if (strncmp(path, prefix, prefix_size) != 0)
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

/* The setting, the variables, the profile, or the vendor's own host in the region. */
static enum hf_status endpoint_take(struct hf_s3_source *source, struct hf_error *err)
{
    const struct hf_s3_credentials_options *options = source->options;
    const struct hf_profile *profile =
        hf_s3_takes_profile_settings(source) ? &source->loaded : &hf_s3_no_profile;
    bool is_aws = source->words->vendor == HF_S3_AWS;
    const char *endpoint =
        hf_sdk_setting(options->sts_endpoint, is_aws ? NULL : "ALIBABA_CLOUD_STS_ENDPOINT");
    const char *region = hf_text_or(options->region, "us-east-1");
    char configured[HF_PROFILE_VALUE_SIZE];
    char text[HF_S3_ENDPOINT_MAX];

    if (endpoint == NULL && is_aws)
        endpoint = hf_profile_endpoint(profile, "sts", true, configured);
    if (is_aws)
        hf_s3_endpoint(HF_S3_OF_TOKENS, region, profile, text);
    else
        snprintf(text, sizeof text, "https://sts%s.%.64s.aliyuncs.com",
                 hf_sdk_variable_is_true("ALIBABA_CLOUD_VPC_ENDPOINT_ENABLED") ? "-vpc" : "",
                 region);
    source->endpoint = hf_strdup(endpoint != NULL ? endpoint : text);
    return source->endpoint != NULL ? HF_OK
                                    : hf_error_set(err, HF_NO_MEMORY, "no memory for credentials");
}

static enum hf_status sts_prepare(struct hf_s3_source *source, struct hf_s3_keys *keys,
                                  struct hf_error *err)
{
    const struct hf_s3_words *w = source->words;
    struct sts *sts = source->state;

    (void)keys;
    if (!sts_is_there(source) ||
        (w->provider_variable != NULL && hf_sdk_setting(NULL, w->provider_variable) == NULL))
        return hf_error_set(err, HF_INVALID, "%s.credentials: web-identity requires %s%s%s and %s",
                            w->settings, w->role_variable, w->provider_variable != NULL ? ", " : "",
                            w->provider_variable != NULL ? w->provider_variable : "",
                            w->token_file_variable);
    hf_text_copy(sts->role, sizeof sts->role, hf_sdk_setting(NULL, w->role_variable));
    hf_text_copy(sts->token_file, sizeof sts->token_file,
                 hf_sdk_setting(NULL, w->token_file_variable));
    hf_text_copy(sts->session_name, sizeof sts->session_name,
                 hf_text_or(hf_sdk_setting(NULL, w->session_name_variable), ""));
    return endpoint_take(source, err);
}

static enum hf_status profile_identity_prepare(struct hf_s3_source *source, struct hf_s3_keys *keys,
                                               struct hf_error *err)
{
    struct sts *sts = source->state;

    (void)keys;
    hf_profile_get(&source->loaded, "role_arn", sts->role);
    hf_profile_get(&source->loaded, "role_session_name", sts->session_name);
    hf_profile_get(&source->loaded, "web_identity_token_file", sts->token_file);
    return endpoint_take(source, err);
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
    const struct sts *sts = source->state;
    const char *name = hf_text_or(sts->session_name, "holdfast");
    const char *role = sts->role;
    bool is_aws = w->vendor == HF_S3_AWS;
    char *token = NULL;
    enum hf_status status = hf_s3_file_read(sts->token_file, &token, err);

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
    source->headers[source->header_count++] = (struct hf_http_header){"Content-Type", FORM_TYPE};
    hf_buf_clear(&source->body);
    if (!hf_s3_query(&source->body, is_aws ? aws : aliyun,
                     is_aws ? HF_COUNT_OF(aws) : HF_COUNT_OF(aliyun), false))
        status = hf_error_set(err, HF_NO_MEMORY, "no memory for a request to STS");
    hf_s3_file_free(token);
    return status;
}

/* ------------------------------------------------------------------------------ AssumeRole */

/* Every role of a chain is assumed at the same STS, as in the AWS CLI. */
static void base_prepare(struct hf_s3_source *source)
{
    const struct hf_s3_credentials_options *options = source->options;
    struct sts *sts = source->state;

    hf_text_copy(sts->region, sizeof sts->region, hf_text_or(options->region, "us-east-1"));
    sts->base = *options;
    sts->base.role_arn = NULL;
    sts->base.sts_endpoint = source->endpoint;
    if (!options->ca_is_for_aws && hf_sdk_setting(options->sts_endpoint, NULL) == NULL)
        sts->base.ca_file = NULL;
    source->base = &sts->base;
}

static enum hf_status role_prepare(struct hf_s3_source *source, struct hf_s3_keys *keys,
                                   struct hf_error *err)
{
    struct sts *sts = source->state;

    (void)keys;
    hf_text_copy(sts->role, sizeof sts->role, source->options->role_arn);
    enum hf_status status = endpoint_take(source, err);
    base_prepare(source);
    return status;
}

static enum hf_status profile_role_prepare(struct hf_s3_source *source, struct hf_s3_keys *keys,
                                           struct hf_error *err)
{
    static const char *const sources[][2] = {{"Environment", "environment"},
                                             {"Ec2InstanceMetadata", "instance"},
                                             {"EcsContainer", "container"}};
    const struct hf_profile *p = &source->loaded;
    struct sts *sts = source->state;
    char name[HF_PROFILE_VALUE_SIZE];

    if (profile_identity_prepare(source, keys, err) != HF_OK)
        return HF_NO_MEMORY;
    hf_profile_get(p, "external_id", sts->external_id);
    hf_profile_get(p, "duration_seconds", sts->duration);
    base_prepare(source);
    sts->base.profile = hf_profile_get(p, "source_profile", sts->source_profile);
    sts->base.source = sts->base.profile != NULL ? "file" : NULL;
    if (hf_profile_get(p, "credential_source", name) != NULL && sts->base.profile != NULL)
        return hf_error_set(err, HF_INVALID,
                            "profile '%.64s' has both source_profile and credential_source",
                            p->name);
    if (++sts->base.role_depth > ROLE_DEPTH_MAX)
        return hf_error_set(
            err, HF_INVALID,
            "profile '%.64s': source_profile forms a loop, or a chain of more than %d", p->name,
            ROLE_DEPTH_MAX);
    for (size_t i = 0; i < HF_COUNT_OF(sources); i++) {
        if (strcasecmp(name, sources[i][0]) == 0)
            sts->base.source = sources[i][1];
    }
    if (sts->base.source == NULL)
        return hf_error_set(err, HF_INVALID,
                            "profile '%.64s': credential_source is not Environment, "
                            "Ec2InstanceMetadata or EcsContainer",
                            p->name);
    if (strcmp(sts->base.source, "instance") == 0 &&
        hf_sdk_variable_is_true(source->words->metadata_off_variable))
        return hf_error_set(
            err, HF_INVALID,
            "profile '%.64s' needs the instance metadata service, which %s disables", p->name,
            source->words->metadata_off_variable);
    return HF_OK;
}

/* The Host header is sent as it is signed. The signature is kept in source->token. */
static bool role_sign(struct hf_s3_source *source)
{
    const struct hf_s3_keys *keys = source->base_keys;
    const char *scheme_end = strstr(source->endpoint, "://");
    const char *authority = scheme_end != NULL ? scheme_end + 3 : source->endpoint;
    const struct hf_hash hash = hf_hash_of(hf_buf_bytes(&source->body));
    struct sts *sts = source->state;
    char hex[2 * HF_HASH_SIZE + 1];
    char path[HF_PROFILE_VALUE_SIZE];

    snprintf(sts->host, sizeof sts->host, "%.*s", (int)strcspn(authority, "/"), authority);
    snprintf(path, sizeof path, "%s/", authority + strcspn(authority, "/"));
    hf_hex_encode(hash.bytes, HF_HASH_SIZE, hex);
    hf_s3_time(hf_clock_wall_ms() / 1000, sts->time);
    memcpy(sts->session_token, keys->session_token, sizeof sts->session_token);
    const struct hf_s3_pair headers[] = {{"content-type", FORM_TYPE},
                                         {"host", sts->host},
                                         {"x-amz-date", sts->time},
                                         {"x-amz-security-token", sts->session_token}};
    const struct hf_s3_signing signing = {.access_key = keys->access_key,
                                          .secret_key = keys->secret_key,
                                          .region = sts->region,
                                          .service = "sts",
                                          .time = sts->time,
                                          .method = "POST",
                                          .path = path,
                                          .query = "",
                                          .headers = headers,
                                          .header_count = sts->session_token[0] != '\0' ? 4 : 3,
                                          .payload_hash = hex};
    if (!hf_s3_sign(&signing, &source->token))
        return false;
    for (size_t i = 0; i < signing.header_count; i++)
        source->headers[source->header_count++] =
            (struct hf_http_header){headers[i].name, headers[i].value};
    source->headers[source->header_count++] =
        (struct hf_http_header){"Authorization", (const char *)source->token.data};
    return true;
}

static enum hf_status role_ask(struct hf_s3_source *source, struct hf_error *err)
{
    const struct sts *sts = source->state;
    struct hf_s3_pair form[6] = {{"Action", "AssumeRole"},
                                 {"Version", "2011-06-15"},
                                 {"RoleArn", sts->role},
                                 {"RoleSessionName", hf_text_or(sts->session_name, "holdfast")}};
    size_t count = 4;

    if (sts->external_id[0] != '\0')
        form[count++] = (struct hf_s3_pair){"ExternalId", sts->external_id};
    if (sts->duration[0] != '\0')
        form[count++] = (struct hf_s3_pair){"DurationSeconds", sts->duration};
    hf_s3_ask(source, "POST", "/");
    hf_buf_clear(&source->body);
    return hf_s3_query(&source->body, form, count, false) && role_sign(source)
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "no memory for a request to STS");
}

static enum hf_status sts_next(struct hf_s3_source *source, const struct hf_http_request *answer,
                               struct hf_s3_keys *out, struct hf_error *err)
{
    if (answer == NULL)
        return source->base != NULL ? role_ask(source, err) : sts_ask(source, err);
    enum hf_status status = hf_s3_answer_check(source, answer, err);
    return status != HF_OK ? status
                           : hf_s3_keys_of_sts(source->words->vendor, answer->response.data,
                                               answer->response.size, out, err);
}

const struct hf_s3_source_type hf_s3_keys_web_identity = {
    .name = "web-identity",
    .connect_ms = STS_MS,
    .total_ms = STS_MS,
    .state_size = sizeof(struct sts),
    .identity_size = offsetof(struct sts, base),
    .is_there = sts_is_there,
    .prepare = sts_prepare,
    .next = sts_next,
};

const struct hf_s3_source_type hf_s3_keys_profile_web_identity = {
    .name = "web-identity",
    .is_of_profile = true,
    .connect_ms = STS_MS,
    .total_ms = STS_MS,
    .state_size = sizeof(struct sts),
    .identity_size = offsetof(struct sts, base),
    .prepare = profile_identity_prepare,
    .next = sts_next,
};

const struct hf_s3_source_type hf_s3_keys_role = {
    .name = "assume-role",
    .connect_ms = STS_MS,
    .total_ms = STS_MS,
    .state_size = sizeof(struct sts),
    .identity_size = offsetof(struct sts, base),
    .prepare = role_prepare,
    .next = sts_next,
};

const struct hf_s3_source_type hf_s3_keys_profile_role = {
    .name = "assume-role",
    .is_of_profile = true,
    .connect_ms = STS_MS,
    .total_ms = STS_MS,
    .state_size = sizeof(struct sts),
    .identity_size = offsetof(struct sts, base),
    .prepare = profile_role_prepare,
    .next = sts_next,
};
