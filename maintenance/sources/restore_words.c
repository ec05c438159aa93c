#include "maintenance/sources/restore_words.h"

#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/files.h"
#include "gc/paths.h"
#include "maintenance/mirror/series.h"
#include "maintenance/sources/flink_conf.h"
#include "maintenance/sources/flink_kubernetes_settings.h"

#include <stdio.h>
#include <string.h>

/* "savepoint-", six digits of the job ID, "-" and twelve random digits; "chk-N"; or a mirror's restore point. */
static bool is_snapshot_name(const char *name)
{
    uint64_t id;
    int size = 0;

    (void)sscanf(name, "savepoint-%*6[0-9a-f]-%*12[0-9a-f]%n", &size);
    return (size > 0 && name[size] == '\0') ||
           (name[0] != '\0' && name[hf_mirror_point_name_size(name)] == '\0') ||
           hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id);
}

static bool is_one_of(const char *word, const char *const *words, size_t count)
{
    while (count > 0 && strcmp(word, words[count - 1]) != 0)
        count--;
    return count > 0;
}

/* A local path that is no program or system file, unlike those of `useradd -s` and `tini -s`. */
static bool may_be_data(const char *path)
{
    static const char *const system[] = {"/bin/", "/sbin/",    "/usr/",
                                         "/etc/", "/dev/null", "/proc/"};
    const char *suffix = hf_text_or(strrchr(path, '.'), "");

    for (size_t i = 0; i < HF_COUNT_OF(system); i++) {
        if (strncmp(path, system[i], strlen(system[i])) == 0)
            return false;
    }
    return hf_uri_local_path(path) != NULL && strcmp(suffix, ".sh") != 0 &&
           strcmp(suffix, ".jar") != 0;
}

/* "-s", also as in "${FROM:+-s" or "OPTIONS+=(-s". */
static bool is_short_option(const char *word)
{
    const size_t size = strlen(word);

    return size >= 2 && strcmp(word + size - 2, "-s") == 0 &&
           (size == 2 || strchr("+(=", word[size - 3]) != NULL);
}

static bool is_restore_option(const struct hf_restore_words *s, const char *key, const char *path)
{
    char nested[2 * HF_RESTORE_KEY_SIZE];

    if (is_short_option(key))
        return s->owner == HF_OPTION_OF_FLINK ||
               (s->owner == HF_OPTION_OF_ANY && may_be_data(path));
    snprintf(nested, sizeof nested, "%s%s", s->section, key);
    return hf_flink_setting_is_called(key, "fromsavepoint") ||
           hf_flink_setting_is_called(key, "executionsavepointpath") ||
           hf_flink_setting_is_called(nested, "staterecoverypath") ||
           (strstr(key, "savepointPath") != NULL && !s->has_stop) ||
           strcmp(key, "savepoint.path:") == 0 ||
           (strcmp(key, "path:") == 0 && hf_flink_setting_is_called(s->section, "savepoint"));
}

static bool is_yaml_key(const char *word)
{
    return word[0] != '\0' && word[strlen(word) - 1] == ':';
}

/* The job's own arguments follow its JAR, unless an option names that. */
static bool is_jar_of_job(const struct hf_restore_words *s, const char *word)
{
    return s->has_client && strstr(word, ".jar") != NULL &&
           (s->previous[0] != '-' || strcmp(s->previous, "-d") == 0);
}

static void note_word(struct hf_restore_words *s, const char *word)
{
    static const char *const others[] = {"ln", "test", "[", "[[", "ls", "du", "curl", "cancel"};
    const bool is_client = strcmp(word, "run") == 0 || strcmp(word, "run-application") == 0;
    const bool is_option = word[0] == '-' || strcmp(word, "!") == 0;

    s->has_client |= is_client;
    s->has_stop = !is_client && (s->has_stop || strcmp(word, "stop") == 0);
    if (is_client || strstr(word, "standalone-job") != NULL)
        s->owner = HF_OPTION_OF_FLINK;
    else if (is_one_of(word, others, HF_COUNT_OF(others)))
        s->owner = HF_OPTION_OF_ANOTHER_PROGRAM;
    else if (!is_option && (s->owner != HF_OPTION_OF_FLINK || is_jar_of_job(s, word)))
        s->owner = HF_OPTION_OF_ANY;
    if (is_yaml_key(word) && is_yaml_key(s->previous))
        memcpy(s->section, s->previous, sizeof s->section);
    hf_text_copy(s->previous, sizeof s->previous, word);
}

/* The word is a path, or KEY=PATH. It may have the punctuation of a shell or of JSON. */
static void take_path(struct hf_restore_words *s, const char *word)
{
    const size_t key = strcspn(word, "=/");
    char option[HF_RESTORE_KEY_SIZE];
    char path[HF_GC_FILES_PATH_MAX];
    size_t size = 0;

    for (const char *at = word[key] == '=' ? word + key + 1 : word;
         *at != '\0' && size + 1 < sizeof path; at++) {
        if (*at != '\\')
            path[size++] = *at;
    }
    while (size > 0 && strchr(")]}`&|,/", path[size - 1]) != NULL)
        size--;
    path[size] = '\0';
    char *slash = strrchr(path, '/');
    if (slash != NULL && strcmp(slash, "/_metadata") == 0) {
        *slash = '\0';
        slash = strrchr(path, '/');
    }
    if (slash == NULL || (path[0] != '/' && strstr(path, ":/") == NULL))
        return;
    snprintf(option, sizeof option, "%.*s", (int)key + 1, word);
    const char *name = word[key] == '=' ? option : s->previous;
    const size_t name_size = strcspn(name, "=");
    const bool is_renamed = !is_snapshot_name(slash + 1);
    if (!is_renamed || (!s->is_in_comment && is_restore_option(s, name, path) &&
                        !HF_MUTANT(workloads_need_snapshot_names)))
        s->has_failed |= json_object_set_new_nocheck(s->paths, path, json_boolean(is_renamed)) != 0;
    if (name[name_size] == '=' && !s->is_in_comment)
        s->has_failed |= json_object_setn_new_nocheck(s->variables, name, name_size,
                                                      json_string_nocheck(path)) != 0;
}

/* "$NAME" or "${NAME}". NULL: no script has assigned a path to it. */
static const char *assigned(const struct hf_restore_words *s, const char *word)
{
    const char *name = word + strspn(word, "${");

    return word[0] == '$'
               ? json_string_value(json_object_getn(s->variables, name, strcspn(name, "}")))
               : NULL;
}

void hf_restore_words_take(void *arg, const char *word)
{
    static const char *const fillers[] = {"", "\\", "=", ":", ">", ">-", "|", "|-"};
    struct hf_restore_words *s = arg;

    s->is_in_comment = word[0] == '#' || (s->is_in_comment && word[0] != '\0');
    word = hf_text_or(assigned(s, word), word);
    s->has_unknown_variable |= word[0] == '$';
    if (strchr(word, '/') != NULL)
        take_path(s, word);
    if (!s->is_in_comment && !is_one_of(word, fillers, HF_COUNT_OF(fillers)))
        note_word(s, word);
}

void hf_restore_words_take_files(struct hf_restore_words *s, json_t *files)
{
    static const char *const keys[] = {"execution.state-recovery.path", "execution.savepoint.path",
                                       NULL};
    const char *name;
    json_t *text;

    json_object_foreach(files, name, text)
    {
        struct hf_flink_conf conf = {0};
        const char *path =
            json_is_string(text) && hf_flink_conf_parse(&conf, hf_flink_conf_form(name),
                                                        HF_BYTES_OF_STRING(json_string_value(text)),
                                                        &(struct hf_error){0}) == HF_OK
                ? hf_flink_conf_get(&conf, keys)
                : NULL;
        hf_text_copy(s->previous, sizeof s->previous, keys[0]);
        if (path != NULL && strchr(path, '$') == NULL)
            take_path(s, path);
        hf_flink_conf_release(&conf);
    }
}
