/* The credential_process of an AWS profile: a program that prints keys as JSON. credentials.c runs
 * it. Errors name only the program, because its arguments and output may contain secrets. */
#include "backends/cloud/keys.h"

#include "backends/common/json_buf.h"
#include "base/date.h"

#include <string.h>

enum { ARGUMENTS_MAX = 128 };

struct process {
    char text[HF_PROFILE_VALUE_SIZE];
    char *arguments[ARGUMENTS_MAX + 1];
};

bool hf_s3_command_split(char *text, char **out, size_t max)
{
    char *to = text;
    size_t count = 0;

    for (text += strspn(text, " \t"); *text != '\0'; text += strspn(text, " \t")) {
        char quote = '\0';
        if (count == max)
            return false;
        out[count++] = to;
        for (; *text != '\0' && (quote != '\0' || (*text != ' ' && *text != '\t')); text++) {
            if (*text == '\\' && text[1] != '\0' &&
                (quote == '\0' || (quote == '"' && strchr("\"\\", text[1]) != NULL)))
                *to++ = *++text;
            else if (*text == quote)
                quote = '\0';
            else if (quote == '\0' && (*text == '"' || *text == '\''))
                quote = *text;
            else
                *to++ = *text;
        }
        if (quote != '\0')
            return false;
        text += *text != '\0';
        *to++ = '\0';
    }
    out[count] = NULL;
    return count > 0;
}

enum hf_status hf_s3_keys_of_process(const void *data, size_t size, struct hf_s3_keys *out,
                                     struct hf_error *err)
{
    json_auto_t *json = size == 0 ? NULL : json_loadb(data, size, 0, NULL);
    const char *expires = hf_json_text(json, "Expiration");
    uint64_t expires_ms = 0;

    *out = (struct hf_s3_keys){0};
    if (hf_json_int(json, "Version") != 1)
        return hf_error_set(err, HF_CORRUPT, "the output is not a JSON object with \"Version\": 1");
    if (!hf_s3_keys_set(out, hf_json_text(json, "AccessKeyId"),
                        hf_json_text(json, "SecretAccessKey"),
                        hf_json_text(json, "SessionToken")) ||
        out->access_key[0] == '\0' || out->secret_key[0] == '\0')
        return hf_error_set(err, HF_CORRUPT,
                            "the output has no valid AccessKeyId and SecretAccessKey");
    if (expires[0] != '\0' && !hf_date_parse(expires, &expires_ms))
        return hf_error_set(err, HF_CORRUPT, "the Expiration is not an RFC 3339 time");
    out->expires_s = expires_ms / 1000;
    return HF_OK;
}

static enum hf_status process_prepare(struct hf_s3_source *source, struct hf_s3_keys *keys,
                                      struct hf_error *err)
{
    struct process *process = source->state;

    (void)keys;
    hf_profile_get(&source->loaded, "credential_process", process->text);
    if (!hf_s3_command_split(process->text, process->arguments, ARGUMENTS_MAX))
        return hf_error_set(
            err, HF_INVALID,
            "profile '%.64s': credential_process is too long or has an unclosed quote",
            source->profile);
    source->arguments = process->arguments;
    return HF_OK;
}

static enum hf_status process_next(struct hf_s3_source *source,
                                   const struct hf_http_request *answer, struct hf_s3_keys *out,
                                   struct hf_error *err)
{
    (void)source;
    return hf_s3_keys_of_process(answer->response.data, answer->response.size, out, err);
}

const struct hf_s3_source_type hf_s3_keys_process = {
    .name = "credential-process",
    .is_of_profile = true,
    .state_size = sizeof(struct process),
    .identity_size = offsetof(struct process, arguments),
    .prepare = process_prepare,
    .next = process_next,
};
