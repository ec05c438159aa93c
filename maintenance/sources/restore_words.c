#include "maintenance/sources/restore_words.h"

#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/files.h"
#include "gc/formats/variables.h"
#include "gc/paths.h"
#include "maintenance/mirror/series.h"
#include "maintenance/sources/flink_conf.h"
#include "maintenance/sources/flink_kubernetes_settings.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* "savepoint-", six digits of the job ID, "-" and twelve random digits. */
static bool is_savepoint_name(const char *name)
{
    int size = 0;

    (void)sscanf(name, "savepoint-%*6[0-9a-f]-%*12[0-9a-f]%n", &size);
    return size > 0 && name[size] == '\0';
}

/* That of a savepoint, of a mirror's restore point, or "chk-N". */
static bool is_snapshot_name(const char *name)
{
    uint64_t id;

    return is_savepoint_name(name) ||
           (name[0] != '\0' && name[hf_mirror_point_name_size(name)] == '\0') ||
           hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id);
}

static bool is_program(const char *path)
{
    const char *suffix = hf_text_or(strrchr(path, '.'), "");

    return strcmp(suffix, ".sh") == 0 || strcmp(suffix, ".jar") == 0;
}

bool hf_restore_words_is_relative(const char *text)
{
    static const char *const unset[] = {"", "null", "none", "nil", "true", "false"};

    if (strncmp(text, "file:", 5) == 0)
        text += 5;
    for (size_t i = 0; i < HF_COUNT_OF(unset); i++) {
        if (strcasecmp(text, unset[i]) == 0)
            return false;
    }
    return strchr("-/~%", text[0]) == NULL && strpbrk(text, "$`<>{}[]()|&*:!") == NULL &&
           !is_program(text) && !HF_MUTANT(sources_ignore_relative_paths);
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

    for (size_t i = 0; i < HF_COUNT_OF(system); i++) {
        if (strncmp(path, system[i], strlen(system[i])) == 0)
            return false;
    }
    return (hf_uri_local_path(path) != NULL || strncmp(path + strspn(path, "."), "/", 1) == 0 ||
            strcasestr(path, "point") != NULL) &&
           !is_program(path);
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
    s->distance = 0;
    s->has_separator = false;
}

/* Removes the punctuation of a shell or of JSON, and "/_metadata". */
static void clean_path(const char *text, char path[HF_GC_FILES_PATH_MAX])
{
    size_t size = 0;

    for (; *text != '\0' && size + 1 < HF_GC_FILES_PATH_MAX; text++) {
        if (*text != '\\')
            path[size++] = *text;
    }
    while (size > 0 && strchr(")]}`&|,/", path[size - 1]) != NULL)
        size--;
    path[size] = '\0';
    char *slash = strrchr(path, '/');
    if (slash != NULL && strcmp(slash, "/_metadata") == 0)
        *slash = '\0';
}

static void add_path(struct hf_restore_words *s, const char *path, bool is_renamed)
{
    s->has_failed |= json_object_set_new_nocheck(s->paths, path, json_boolean(is_renamed)) != 0;
}

/* A key and its value. */
struct setting {
    const char *key;
    char value[HF_GC_FILES_PATH_MAX];
    /* No empty value can be between them. */
    bool is_adjacent;
    bool has_separator;
    bool is_computed;
};

/* Almost any word can be a relative path, so it counts only where prose and program code cannot be. */
static bool has_relative_path(const struct hf_restore_words *s, const struct setting *t)
{
    if (!t->is_adjacent || !hf_restore_words_is_relative(t->value))
        return false;
    if (is_short_option(t->key))
        return s->owner == HF_OPTION_OF_FLINK || t->value[0] == '.' ||
               strchr(t->value, '/') != NULL;
    if (strstr(t->key, "--") != NULL)
        return s->owner == HF_OPTION_OF_FLINK || t->has_separator || s->distance > 0 ||
               strchr(t->value, '/') != NULL;
    return t->has_separator && (strchr(t->value, '/') != NULL ||
                                (strstr(t->key, "savepointPath") == NULL &&
                                 !hf_flink_setting_is_called(t->key, "fromsavepoint")));
}

static void take_setting(struct hf_restore_words *s, const struct setting *t)
{
    const char *path = t->value;
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    const bool is_absolute = path[0] == '/' || strstr(path, ":/") != NULL;
    const bool is_restored = !s->is_in_comment && is_restore_option(s, t->key, path);

    if (is_absolute && is_snapshot_name(name))
        add_path(s, path, false);
    else if (is_savepoint_name(name))
        add_path(s, name, false);
    else if (is_restored && (is_absolute || has_relative_path(s, t)) &&
             !HF_MUTANT(workloads_need_snapshot_names))
        add_path(s, path, true);
    s->has_unknown_path |=
        is_restored && t->is_adjacent && t->is_computed && !is_savepoint_name(name);
}

static void assign(struct hf_restore_words *s, const struct setting *t)
{
    const size_t size = strcspn(t->key, "=");

    if (t->key[size] != '=' || !t->is_adjacent || s->is_in_comment)
        return;
    if (t->is_computed)
        s->has_failed |= json_object_set_nocheck(s->variables, t->key, json_true()) != 0;
    if (t->value[0] != '\0' &&
        (!t->is_computed || t->value[0] == '/' || strstr(t->value, ":/") != NULL))
        s->has_failed |= json_object_setn_new_nocheck(s->variables, t->key, size,
                                                      json_string_nocheck(t->value)) != 0;
}

/* The word is a value, or KEY=VALUE. A value in a list of arguments follows its option at a distance of 1. */
static void take_word(struct hf_restore_words *s, const char *word, bool is_computed)
{
    const size_t size = strcspn(word, "=/");
    const bool has_key = word[size] == '=';
    const char *last = s->previous + strlen(s->previous) - (s->previous[0] != '\0');
    char key[HF_RESTORE_KEY_SIZE];
    struct setting t = {
        .key = has_key ? key : s->previous,
        .is_adjacent = has_key || s->distance <= (s->previous[0] == '-' && *last != '='),
        .has_separator = has_key || s->has_separator || *last == '=' || *last == ':',
        .is_computed = is_computed};

    snprintf(key, sizeof key, "%.*s", (int)size + 1, word);
    clean_path(has_key ? word + size + 1 : word, t.value);
    take_setting(s, &t);
    assign(s, &t);
}

struct lookup {
    const json_t *variables;
    bool *is_computed;
};

static bool get_variable(const void *arg, const char *name, const char **out_value)
{
    const struct lookup *lookup = arg;
    char mark[HF_VARIABLE_NAME_SIZE + 1];

    snprintf(mark, sizeof mark, "%s=", name);
    *lookup->is_computed |= json_object_get(lookup->variables, mark) != NULL;
    *out_value = json_string_value(json_object_get(lookup->variables, name));
    return *out_value != NULL;
}

void hf_restore_words_take(void *arg, const char *word)
{
    static const char *const separators[] = {"=", ":", ">", ">-", "|", "|-"};
    struct hf_restore_words *s = arg;
    const bool was_continued = s->is_continued;
    char expanded[HF_GC_FILES_PATH_MAX];
    bool is_computed = false;
    struct hf_variables variables = {.get = get_variable,
                                     .arg = &(struct lookup){s->variables, &is_computed}};

    s->is_continued = strcmp(word, "\\") == 0;
    if (word[0] == '\0' || word[0] == '\n') {
        s->is_in_comment = false;
        s->distance += word[0] == '\0' ? 1 : was_continued ? 0 : 2;
        return;
    }
    s->is_in_comment |= word[0] == '#';
    if (s->is_continued || is_one_of(word, separators, HF_COUNT_OF(separators))) {
        s->has_separator |= word[0] == '=' || word[0] == ':';
        return;
    }
    if (strpbrk(word, "$`") != NULL) {
        const bool is_known =
            hf_variables_expand(&variables, word, strlen(word), expanded, sizeof expanded);
        word = is_known ? expanded : word;
        is_computed |= !is_known;
        s->has_unknown_variable |= !is_known;
        s->has_parameter |= !is_known && variables.unknown[0] >= '1' && variables.unknown[0] <= '9';
    }
    take_word(s, word, is_computed);
    if (!s->is_in_comment)
        note_word(s, word);
}

void hf_restore_words_take_arguments(struct hf_restore_words *s, const json_t *arguments,
                                     size_t first)
{
    const char *previous = "";

    for (size_t i = first;
         s->has_unknown_path && s->has_parameter && i < json_array_size(arguments); i++) {
        const char *word = hf_text_or(json_string_value(json_array_get(arguments, i)), "");
        char path[HF_GC_FILES_PATH_MAX];
        clean_path(word, path);
        if ((previous[0] != '-' || strcmp(previous, "--") == 0) && strpbrk(path, " \n$=") == NULL &&
            hf_uri_local_path(path) != NULL && may_be_data(path) &&
            !is_snapshot_name(strrchr(path, '/') + 1))
            add_path(s, path, true);
        previous = word;
    }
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
        if (path != NULL && strchr(path, '$') == NULL) {
            struct setting t = {.key = keys[0], .is_adjacent = true, .has_separator = true};
            clean_path(path, t.value);
            take_setting(s, &t);
        }
        hf_flink_conf_release(&conf);
    }
}
