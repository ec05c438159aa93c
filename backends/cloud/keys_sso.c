/* Keys for the login that `aws sso login` has cached in ~/.aws/sso/cache. The access token of the
 * cache is exchanged for the keys of the profile's account and role.
 *
 * The token of an sso-session lasts an hour, and is renewed with its refresh token. The service may
 * replace that token too, so the cache is written back, as the AWS SDKs do. */
#include "backends/cloud/keys.h"

#include "backends/cloud/s3_endpoint.h"
#include "backends/cloud/s3_sign.h"
#include "backends/common/json_buf.h"
#include "backends/common/new_entry.h"
#include "base/date.h"
#include "base/memory.h"
#include "base/sha1.h"
#include "base/text.h"
#include "loop/clock.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { SSO_MS = 10 * 1000, EARLY_MS = 60 * 1000, PATH_SIZE = 1200 };

enum step { STEP_TOKEN, STEP_KEYS };

struct sso {
    char cache[PATH_SIZE];
    char account[HF_PROFILE_VALUE_SIZE];
    char role[HF_PROFILE_VALUE_SIZE];
    char portal[HF_PROFILE_VALUE_SIZE];
    char oidc[HF_PROFILE_VALUE_SIZE];
};

static enum hf_status login_needed(const struct hf_s3_source *source, struct hf_error *err)
{
    struct hf_error why = *err;

    return hf_error_set(err, HF_FORBIDDEN, "%.300s; run `aws sso login --profile %.64s`", why.text,
                        source->profile);
}

/* ---------------------------------------------------------------------------- the cache */

/* Version 2 of the AWS CLI used to write "2021-01-01T00:00:00UTC". */
static bool lasts_until(const json_t *cache, const char *key, uint64_t wall_ms)
{
    char text[64];
    uint64_t end_ms;

    hf_text_copy(text, sizeof text, hf_json_text(cache, key));
    char *zone = strstr(text, "UTC");
    if (zone != NULL)
        memcpy(zone, "Z", 2);
    return hf_date_parse(text, &end_ms) && end_ms > wall_ms;
}

static bool can_renew(const json_t *cache)
{
    return hf_json_text(cache, "refreshToken")[0] != '\0' &&
           lasts_until(cache, "registrationExpiresAt", hf_clock_wall_ms());
}

/* NULL: there is no usable login. The file is read for each refresh, since the user may have logged
 * in again. */
static json_t *cache_read(const struct hf_s3_source *source, struct hf_error *err)
{
    const struct sso *sso = source->state;
    char *text = NULL;

    if (hf_s3_file_read(sso->cache, &text, err) != HF_OK) {
        hf_error_wrap(err, HF_FORBIDDEN, "no cached SSO login");
        login_needed(source, err);
        return NULL;
    }
    json_t *cache = json_loads(text, 0, NULL);
    hf_s3_file_free(text);
    if (can_renew(cache) || lasts_until(cache, "expiresAt", hf_clock_wall_ms()))
        return cache;
    hf_error_set(err, HF_FORBIDDEN, "the SSO login in '%.200s' %s", sso->cache,
                 cache != NULL ? "has expired" : "is not JSON");
    login_needed(source, err);
    json_decref(cache);
    return NULL;
}

/* A read-only cache is not an error: the new token is used all the same. */
static void cache_write(const struct sso *sso, json_t *cache, const json_t *renewed)
{
    const json_int_t seconds = hf_json_int(renewed, "expiresIn");
    json_t *refresh_token = json_object_get(renewed, "refreshToken");
    char temporary[PATH_SIZE + 8];
    char end[32];

    hf_date_text(
        hf_clock_wall_ms() + (seconds > 0 && seconds < INT32_MAX ? (uint64_t)seconds * 1000 : 0),
        HF_DATE_RFC3339, end, sizeof end);
    if (json_object_set(cache, "accessToken", json_object_get(renewed, "accessToken")) != 0 ||
        json_object_set_new(cache, "expiresAt", json_string(end)) != 0 ||
        (json_is_string(refresh_token) &&
         json_object_set(cache, "refreshToken", refresh_token) != 0))
        return;
    snprintf(temporary, sizeof temporary, "%s.XXXXXX", sso->cache);
    int fd = mkostemp(temporary, O_CLOEXEC);
    if (fd < 0)
        return;
    hf_new_entry_give(fd, temporary);
    bool is_written = json_dumpfd(cache, fd, 0) == 0;
    if (close(fd) != 0 || !is_written || rename(temporary, sso->cache) != 0)
        unlink(temporary);
}

/* ---------------------------------------------------------------------------- requests */

static enum hf_status request_begin(struct hf_s3_source *source, enum step step, const char *path,
                                    struct hf_error *err)
{
    const struct sso *sso = source->state;
    char *endpoint = hf_strdup(step == STEP_TOKEN ? sso->oidc : sso->portal);

    if (endpoint == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory for credentials");
    endpoint[hf_path_size(endpoint, 0)] = '\0';
    hf_free(source->endpoint);
    source->endpoint = endpoint;
    source->step = (int)step;
    hf_buf_clear(&source->body);
    hf_s3_ask(source, step == STEP_TOKEN ? "POST" : "GET", path);
    return HF_OK;
}

static enum hf_status token_ask(struct hf_s3_source *source, const json_t *cache,
                                struct hf_error *err)
{
    json_auto_t *body = json_pack("{s:s, s:s, s:s, s:s}", "grantType", "refresh_token", "clientId",
                                  hf_json_text(cache, "clientId"), "clientSecret",
                                  hf_json_text(cache, "clientSecret"), "refreshToken",
                                  hf_json_text(cache, "refreshToken"));

    if (request_begin(source, STEP_TOKEN, "/token", err) != HF_OK || body == NULL ||
        !hf_json_append(&source->body, body, JSON_COMPACT))
        return hf_error_set(err, HF_NO_MEMORY, "no memory for credentials");
    source->headers[source->header_count++] =
        (struct hf_http_header){"Content-Type", "application/json"};
    return HF_OK;
}

static enum hf_status keys_ask(struct hf_s3_source *source, const json_t *login,
                               struct hf_error *err)
{
    const struct sso *sso = source->state;
    const struct hf_s3_pair query[] = {{"account_id", sso->account}, {"role_name", sso->role}};
    const char *token = hf_json_text(login, "accessToken");

    hf_buf_clear(&source->token);
    if (request_begin(source, STEP_KEYS, "/federation/credentials?", err) != HF_OK ||
        !hf_s3_query(&source->url, query, HF_COUNT_OF(query), false) ||
        !hf_buf_append(&source->token, token, strlen(token) + 1))
        return hf_error_set(err, HF_NO_MEMORY, "no memory for credentials");
    source->headers[source->header_count++] =
        (struct hf_http_header){"x-amz-sso_bearer_token", (const char *)source->token.data};
    return HF_OK;
}

enum hf_status hf_s3_keys_of_sso(const void *data, size_t size, struct hf_s3_keys *out,
                                 struct hf_error *err)
{
    json_auto_t *json = size == 0 ? NULL : json_loadb(data, size, 0, NULL);
    const json_t *keys = json_object_get(json, "roleCredentials");

    *out = (struct hf_s3_keys){0};
    if (!hf_s3_keys_set(out, hf_json_text(keys, "accessKeyId"),
                        hf_json_text(keys, "secretAccessKey"),
                        hf_json_text(keys, "sessionToken")) ||
        out->access_key[0] == '\0' || out->secret_key[0] == '\0' ||
        hf_json_int(keys, "expiration") < 1000)
        return hf_error_set(err, HF_CORRUPT, "the response contains no credentials");
    out->expires_s = (uint64_t)hf_json_int(keys, "expiration") / 1000;
    return HF_OK;
}

static enum hf_status sso_next(struct hf_s3_source *source, const struct hf_http_request *answer,
                               struct hf_s3_keys *out, struct hf_error *err)
{
    enum hf_status status = answer != NULL ? hf_s3_answer_check(source, answer, err) : HF_OK;

    if (status != HF_OK)
        return status == HF_FORBIDDEN && answer->code != 403 ? login_needed(source, err) : status;
    if (answer != NULL && source->step == STEP_KEYS)
        return hf_s3_keys_of_sso(answer->response.data, answer->response.size, out, err);
    json_auto_t *cache = cache_read(source, err);
    if (cache == NULL)
        return HF_FORBIDDEN;
    if (answer == NULL)
        return can_renew(cache) && !lasts_until(cache, "expiresAt", hf_clock_wall_ms() + EARLY_MS)
                   ? token_ask(source, cache, err)
                   : keys_ask(source, cache, err);
    json_auto_t *renewed =
        json_loadb((const char *)answer->response.data, answer->response.size, 0, NULL);
    if (hf_json_text(renewed, "accessToken")[0] == '\0')
        return hf_error_set(err, HF_CORRUPT, "%s returned no access token", source->endpoint);
    cache_write(source->state, cache, renewed);
    return keys_ask(source, renewed, err);
}

/* ---------------------------------------------------------------------------- the profile */

/* The file is named by the SHA-1 of the session's name, or of the start URL without a session. */
static bool cache_locate(struct sso *sso, const char *name)
{
    struct hf_sha1_state *state = hf_sha1_begin();
    uint8_t digest[HF_SHA1_SIZE];
    char hex[2 * HF_SHA1_SIZE + 1];

    if (state == NULL)
        return false;
    hf_sha1_update(state, HF_BYTES_OF_STRING(name));
    hf_sha1_end(state, digest);
    hf_hex_encode(digest, sizeof digest, hex);
    snprintf(sso->cache, sizeof sso->cache, "%.1024s/.aws/sso/cache/%s.json",
             hf_text_or(getenv("HOME"), ""), hex);
    return true;
}

/* The endpoint for all services is skipped: it names an S3 server, which must not get the token. */
static void endpoint_take(const struct hf_profile *profile, const char *service, const char *host,
                          const char *region, char out[HF_PROFILE_VALUE_SIZE])
{
    char own[HF_PROFILE_VALUE_SIZE];
    const char *url = hf_profile_endpoint(profile, service, false, own);

    if (url != NULL)
        hf_text_copy(out, HF_PROFILE_VALUE_SIZE, url);
    else
        snprintf(out, HF_PROFILE_VALUE_SIZE, "https://%s.%.64s.%s", host, region,
                 hf_s3_partition_domain(region));
}

static enum hf_status sso_prepare(struct hf_s3_source *source, struct hf_s3_keys *keys,
                                  struct hf_error *err)
{
    const struct hf_profile *p = &source->loaded;
    struct sso *sso = source->state;
    char name[HF_PROFILE_VALUE_SIZE];
    char region[HF_PROFILE_VALUE_SIZE];

    (void)keys;
    if (hf_profile_get(p, "sso_session", name) != NULL) {
        hf_profile_get_linked(p, "sso_session", "sso-session", "sso_region", region);
    } else {
        hf_profile_get(p, "sso_start_url", name);
        hf_profile_get(p, "sso_region", region);
    }
    if (name[0] == '\0' || region[0] == '\0' ||
        hf_profile_get(p, "sso_account_id", sso->account) == NULL ||
        hf_profile_get(p, "sso_role_name", sso->role) == NULL)
        return hf_error_set(err, HF_INVALID,
                            "profile '%.64s' requires sso_account_id, sso_role_name, and either an "
                            "sso_session with sso_region, or sso_start_url and sso_region",
                            p->name);
    if (!cache_locate(sso, name))
        return hf_error_set(err, HF_INVALID,
                            "profile '%.64s': the SSO cache cannot be located without SHA-1",
                            p->name);
    endpoint_take(p, "sso", "portal.sso", region, sso->portal);
    endpoint_take(p, "sso_oidc", "oidc", region, sso->oidc);
    return request_begin(source, STEP_KEYS, "", err);
}

const struct hf_s3_source_type hf_s3_keys_sso = {
    .name = "sso",
    .is_of_profile = true,
    .connect_ms = SSO_MS,
    .total_ms = SSO_MS,
    .state_size = sizeof(struct sso),
    .prepare = sso_prepare,
    .next = sso_next,
};
