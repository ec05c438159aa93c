/* Keys in a profile of a file in INI form. Another tool may replace the keys there, so the file is
 * read again every minute. AWS has two such files: ~/.aws/credentials counts first, ~/.aws/config
 * may have keys as well, and names its sections differently.
 */
#include "backends/cloud/keys.h"

#include "base/log.h"
#include "base/memory.h"

#include <string.h>

/* Without white space at its ends, in place. */
static char *text_trim(char *text)
{
    text += strspn(text, " \t");
    size_t size = strlen(text);
    while (size > 0 && strchr(" \t\r", text[size - 1]) != NULL)
        text[--size] = '\0';
    return text;
}

/* Whether a line is the head of the profile: "[name]", or in ~/.aws/config "[profile name]" and
 * "[default]". */
static bool section_is(char *line, const char *profile, bool is_config)
{
    char *end = line + strlen(line) - 1;

    if (*end != ']')
        return false;
    *end = '\0';
    const char *name = text_trim(line + 1);
    if (is_config && strncmp(name, "profile", 7) == 0 && (name[7] == ' ' || name[7] == '\t'))
        name += 7 + strspn(name + 7, " \t");
    else if (is_config && strcmp(profile, "default") != 0)
        return false;
    return strcmp(name, profile) == 0;
}

struct profile {
    bool is_there;
    const char *way; /* the field that shows another way to its keys; NULL: none */
};

/* Reads one profile, and takes the text apart. HF_NOT_FOUND: no keys in it; `profile` tells whether
 * the section exists, and which field shows that its keys come in another way. A section may occur
 * twice: later values win. */
static enum hf_status profile_parse(const struct hf_s3_words *words, char *text, const char *name,
                                    bool is_config, struct profile *profile, struct hf_s3_keys *out,
                                    struct hf_error *err)
{
    const char *const *fields = words->file_fields;
    bool is_ours = false;
    bool fits = true;

    *out = (struct hf_s3_keys){0};
    *profile = (struct profile){0};
    for (char *line = strsep(&text, "\n"); line != NULL; line = strsep(&text, "\n")) {
        line = text_trim(line);
        if (line[0] == '[') {
            is_ours = section_is(line, name, is_config);
            profile->is_there |= is_ours;
            continue;
        }
        char *value = strchr(line, '=');
        if (!is_ours || value == NULL || line[0] == '#' || line[0] == ';')
            continue;
        *value = '\0';
        value = text_trim(value + 1);
        const char *key = text_trim(line);
        if (strcmp(key, fields[0]) == 0)
            fits &= hf_s3_text_copy(out->access_key, sizeof out->access_key, value);
        else if (strcmp(key, fields[1]) == 0)
            fits &= hf_s3_text_copy(out->secret_key, sizeof out->secret_key, value);
        else if (strcmp(key, fields[2]) == 0)
            fits &= hf_s3_text_copy(out->session_token, sizeof out->session_token, value);
        for (size_t i = 0; i < HF_COUNT_OF(words->file_ways) && words->file_ways[i] != NULL; i++) {
            if (strcmp(key, words->file_ways[i]) == 0)
                profile->way = words->file_ways[i];
        }
    }
    if (!fits)
        return hf_error_set(err, HF_CORRUPT,
                            "a key of profile '%.64s' is too long or contains a carriage return",
                            name);
    if (out->access_key[0] != '\0' && out->secret_key[0] != '\0')
        return HF_OK;
    if (profile->way != NULL)
        return hf_error_set(err, HF_NOT_FOUND,
                            "profile '%.64s' uses %s, which is not supported: add static keys to "
                            "the profile, or select another source with %s.credentials",
                            name, profile->way, words->settings);
    return hf_error_set(err, HF_NOT_FOUND, "no %s and %s in profile '%.64s'", fields[0], fields[1],
                        name);
}

enum hf_status hf_s3_keys_of_file(enum hf_s3_vendor vendor, char *text, const char *profile,
                                  struct hf_s3_keys *out, struct hf_error *err)
{
    struct profile found;

    return profile_parse(hf_s3_words(vendor), text, profile, false, &found, out, err);
}

static enum hf_status file_look(const struct hf_s3_source *source, const char *path,
                                struct profile *profile, struct hf_s3_keys *out,
                                struct hf_error *err)
{
    char *text = NULL;
    enum hf_status status = hf_s3_file_read(path, &text, err);

    if (status != HF_OK)
        return status;
    status = profile_parse(source->words, text, source->profile, path == source->config_file,
                           profile, out, err);
    hf_s3_file_free(text);
    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "'%.200s'", path);
}

/* Looks into both files. The error is that of the first, unless the second says how the profile
 * gets its keys, which helps more. */
static enum hf_status files_look(const struct hf_s3_source *source, struct profile *found,
                                 struct hf_s3_keys *out, struct hf_error *err)
{
    struct profile second = {0};
    struct hf_error error;

    *found = (struct profile){0};
    enum hf_status status = file_look(source, source->file, found, out, err);
    if (status == HF_OK || source->config_file == NULL)
        return status;
    if (file_look(source, source->config_file, &second, out, &error) == HF_OK)
        return HF_OK;
    if (found->way == NULL && second.way != NULL) {
        *err = error;
        found->way = second.way;
    }
    found->is_there |= second.is_there;
    return status;
}

/* As in AWS's SDKs: a profile without keys leaves the turn to the next source, but a profile that
 * is named and does not exist is an error, which this source then reports. */
static bool file_is_there(const struct hf_s3_source *source)
{
    struct hf_s3_keys keys;
    struct profile found;
    struct hf_error err;

    if (source->file == NULL)
        return false;
    enum hf_status status = files_look(source, &found, &keys, &err);
    explicit_bzero(&keys, sizeof keys);
    if (status == HF_OK || status == HF_CORRUPT)
        return true;
    if (source->profile_is_named && status == HF_NOT_FOUND && (!found.is_there || found.way))
        return true;
    if ((source->profile_is_named && !found.is_there) || found.way != NULL)
        hf_log_warn("credentials.passed_over", "store=%s source=file profile=%s error=%s",
                    source->words->settings, source->profile, hf_log_quote(err.text).text);
    return false;
}

static enum hf_status file_prepare(struct hf_s3_source *source, struct hf_s3_keys *keys,
                                   struct hf_error *err)
{
    (void)keys;
    return source->file != NULL ? HF_OK
                                : hf_error_set(err, HF_INVALID, "%s.credentials-file is not set",
                                               source->words->settings);
}

static enum hf_status file_next(struct hf_s3_source *source, const struct hf_http_request *answer,
                                struct hf_s3_keys *out, struct hf_error *err)
{
    struct profile found;

    (void)answer;
    return files_look(source, &found, out, err);
}

const struct hf_s3_source_type hf_s3_keys_file = {
    .name = "file",
    .is_there = file_is_there,
    .prepare = file_prepare,
    .next = file_next,
};
