/* Keys that are known from the start and never change: none, those of the settings, those of the
 * environment. They have no `next`, so they are never refreshed, and a refusal by the server is
 * final.
 */
#include "backends/cloud/keys.h"

/* Without is_there: "auto" must not fall back to unsigned requests, as a missing key would show as
 * a puzzling 403. */
const struct hf_s3_source_type hf_s3_keys_anonymous = {.name = "anonymous"};

static bool static_is_there(const struct hf_s3_source *source)
{
    return hf_sdk_setting(source->options->access_key, NULL) != NULL;
}

static enum hf_status static_prepare(struct hf_s3_source *source, struct hf_s3_keys *keys,
                                     struct hf_error *err)
{
    const struct hf_s3_credentials_options *options = source->options;
    const char *settings = source->words->settings;

    if (hf_sdk_setting(options->access_key, NULL) == NULL ||
        hf_sdk_setting(options->secret_key, NULL) == NULL)
        return hf_error_set(err, HF_INVALID, "%s.access-key and %s.secret-key must be set together",
                            settings, settings);
    if (!hf_s3_keys_set(keys, options->access_key, options->secret_key, options->session_token))
        return hf_error_set(
            err, HF_INVALID,
            "%s.access-key, its secret key or its token is too long or contains invalid characters",
            settings);
    return HF_OK;
}

const struct hf_s3_source_type hf_s3_keys_static = {
    .name = "static",
    .is_there = static_is_there,
    .prepare = static_prepare,
};

static bool environment_is_there(const struct hf_s3_source *source)
{
    const char *const *variables = source->words->access_key_variables;

    return hf_sdk_setting(NULL, variables[0]) != NULL || hf_sdk_setting(NULL, variables[1]) != NULL;
}

/* Access key, secret and token come from one family of names, never mixed: Aliyun has two. */
static enum hf_status environment_prepare(struct hf_s3_source *source, struct hf_s3_keys *keys,
                                          struct hf_error *err)
{
    const struct hf_s3_words *w = source->words;

    for (size_t i = 0; i < HF_COUNT_OF(w->access_key_variables); i++) {
        const char *access_key = hf_sdk_setting(NULL, w->access_key_variables[i]);
        const char *secret_key = hf_sdk_setting(NULL, w->secret_key_variables[i]);
        if (access_key == NULL || secret_key == NULL)
            continue;
        if (!hf_s3_keys_set(keys, access_key, secret_key,
                            hf_sdk_setting(NULL, w->session_token_variables[i])))
            return hf_error_set(
                err, HF_INVALID,
                "%s, its secret key or its token is too long or contains invalid characters",
                w->access_key_variables[i]);
        return HF_OK;
    }
    return hf_error_set(err, HF_INVALID, "%s.credentials: environment requires %s and %s",
                        w->settings, w->access_key_variables[0], w->secret_key_variables[0]);
}

const struct hf_s3_source_type hf_s3_keys_environment = {
    .name = "environment",
    .is_there = environment_is_there,
    .prepare = environment_prepare,
};
