#include "maintenance/sources/restore_words.h"

#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/files.h"
#include "gc/paths.h"
#include "maintenance/mirror/series.h"
#include "maintenance/sources/flink_conf.h"
#include "maintenance/sources/flink_kubernetes_settings.h"
#include "maintenance/sources/script_variables.h"

#include <ctype.h>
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

    return strcmp(suffix, ".sh") == 0 || strcmp(suffix, ".jar") == 0 || strcmp(suffix, ".py") == 0;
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
    return strchr("-/~%", text[0]) == NULL && strncmp(text, "__", 2) != 0 &&
           strpbrk(text, "$`<>{}[]()|&*:!") == NULL && !is_program(text) &&
           !HF_MUTANT(sources_ignore_relative_paths);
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
            strcasestr(path, "point") != NULL || strstr(path, "/chk-") != NULL) &&
           !is_program(path);
}

/* "-s", also as in "${FROM:+-s" or "OPTIONS+=(-s". */
static bool is_short_option(const char *word)
{
    const size_t size = strlen(word);

    return size >= 2 && strcmp(word + size - 2, "-s") == 0 &&
           (size == 2 || strchr("+(=", word[size - 3]) != NULL);
}

/* The option of Beam and of the REST API. */
static bool is_savepoint_path(const char *key)
{
    const char *at = strstr(key, "savepointPath");

    return at != NULL &&
           at[strlen("savepointPath") + strspn(at + strlen("savepointPath"), "\\:=")] == '\0';
}

/* Applications have a "savepointPath" for the directory that they write to. */
static bool is_parent_directory(const char *path)
{
    return hf_flink_setting_is_called(path, "points");
}

static bool is_restore_option(const struct hf_restore_words *s, const char *key, const char *path)
{
    char nested[2 * HF_RESTORE_KEY_SIZE];

    /* `echo` and `set` have no such option, so they build the arguments of another command. */
    if (is_short_option(key) && s->outline.builds_arguments && path[0] != '\0' &&
        strchr("$`%", path[0]) != NULL)
        return !s->lacks_flink;
    if (is_short_option(key))
        return !s->is_in_substitution && !s->lacks_flink &&
               (s->owner == HF_OPTION_OF_FLINK ||
                (s->owner == HF_OPTION_OF_ANY && !s->has_no_wrapper &&
                 (may_be_data(path) || ((s->is_assigned || s->outline.calls_wrapper) &&
                                        (path[0] == '$' || path[0] == '`')))));
    snprintf(nested, sizeof nested, "%s%s", s->section, key);
    return hf_flink_setting_is_called(key, "fromsavepoint") ||
           hf_flink_setting_is_called(key, "executionsavepointpath") ||
           hf_flink_setting_is_called(nested, "staterecoverypath") ||
           (is_savepoint_path(key) && !(s->has_stop && key[0] == '-') &&
            !is_parent_directory(path)) ||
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
    return s->has_client && strcasestr(word, word[0] == '$' ? "jar" : ".jar") != NULL &&
           (s->previous[0] != '-' || strcmp(s->previous, "-d") == 0);
}

static bool is_plain_word(const char *word)
{
    return isalpha((unsigned char)word[0]) != 0 &&
           word[1 + strspn(word + 1, "abcdefghijklmnopqrstuvwxyz")] == '\0';
}

/* In prose, as in "submits jobs with flink run", a plain word precedes the program's name on its line. */
static bool is_flink_command(const struct hf_restore_words *s, const char *word)
{
    static const char *const prefixes[] = {"exec", "then",  "do",   "else", "if",
                                           "sudo", "nohup", "time", "flink"};

    return hf_flink_setting_is_called(word, "flink") &&
           (strchr(word, '/') != NULL || s->distance > 0 || !is_plain_word(s->previous) ||
            is_one_of(s->previous, prefixes, HF_COUNT_OF(prefixes)));
}

static void note_word(struct hf_restore_words *s, const char *word)
{
    static const char *const others[] = {"ln", "test", "[", "[[", "ls", "du", "curl", "cancel"};
    const bool is_client = strcmp(word, "run") == 0 || strcmp(word, "run-application") == 0;
    const bool is_option = word[0] == '-' || strcmp(word, "!") == 0;

    s->is_in_substitution =
        !is_client && strchr(word, ')') == NULL && strstr(word, "standalone-job") == NULL &&
        (s->is_in_substitution || (s->owner == HF_OPTION_OF_FLINK && strstr(word, "$(") != NULL));
    s->lacks_flink &= !(is_client && s->follows_flink) && strcmp(word, "--job-classname") != 0 &&
                      strstr(word, "standalone-job") == NULL;
    s->follows_flink = is_flink_command(s, word);
    s->has_client |= is_client;
    s->has_application |=
        strstr(word, "standalone-job") != NULL || strcmp(word, "kubernetes-application") == 0;
    s->has_xargs = (s->has_xargs && s->distance == 0) || strcmp(word, "xargs") == 0;
    s->has_unknown_path |= s->has_xargs && word[0] == '-' && is_restore_option(s, word, "");
    s->is_assigned = (s->is_assigned && s->distance == 0) || word[strcspn(word, "=/")] == '=';
    s->has_stop = !is_client && (s->has_stop || strcmp(word, "stop") == 0);
    if (is_client || strstr(word, "standalone-job") != NULL || strcmp(word, "--job-classname") == 0)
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

static bool is_absolute(const char *path)
{
    return path[0] == '/' || strstr(path, ":/") != NULL;
}

/* False: the path does not identify a snapshot by its name. */
static bool take_snapshot(struct hf_restore_words *s, const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;

    if (is_absolute(path) && is_snapshot_name(name))
        add_path(s, path, false);
    else if (is_savepoint_name(name))
        add_path(s, name, false);
    else
        return false;
    return true;
}

enum hf_restore_text hf_restore_words_classify(const char *text, size_t size,
                                               char out[HF_GC_FILES_PATH_MAX])
{
    const size_t quotes = strspn(text, "\"'");
    char word[HF_GC_FILES_PATH_MAX];

    while (size > quotes && strchr("\"' \t", text[size - 1]) != NULL)
        size--;
    snprintf(word, sizeof word, "%.*s", (int)(size - quotes), text + quotes);
    clean_path(word, out);
    if (!is_absolute(out) || size >= sizeof word || strpbrk(word, "$`*?{[<;") != NULL ||
        strstr(out, " /") != NULL || (out[0] != '/' && strcspn(out, " =") < strcspn(out, ":")) ||
        strstr(strchr(out, '/'), ":/") != NULL)
        return HF_RESTORE_OTHER;
    return is_snapshot_name(strrchr(out, '/') + 1) ? HF_RESTORE_SNAPSHOT : HF_RESTORE_DIRECTORY;
}

/* The snapshots in a list, in markup, or at the start of a longer path such as "PATH/x". */
static void take_embedded(struct hf_restore_words *s, const char *word)
{
    static const char delimiters[] = ",<>()[]{}|&?`\\";
    char item[HF_GC_FILES_PATH_MAX];

    for (size_t size; *word != '\0' && !HF_MUTANT(workloads_need_whole_words);
         word += size + (word[size] != '\0')) {
        size = strcspn(word, delimiters);
        snprintf(item, sizeof item, "%.*s", (int)size, word);
        char *path = item;
        while (path[strcspn(path, "=/")] == '=')
            path += strcspn(path, "=") + 1;
        while (!take_snapshot(s, path) && strchr(path, '/') != NULL)
            *strrchr(path, '/') = '\0';
    }
}

/* A key and its value. */
struct setting {
    const char *key;
    char value[HF_GC_FILES_PATH_MAX];
    /* No empty value can be between them. */
    bool is_adjacent;
    bool has_separator;
    bool is_computed;
    /* A bracket or a comma follows it, as in program code. */
    bool has_punctuation;
};

/* Almost any word can be a relative path, so it counts only where prose and program code cannot be. */
static bool has_relative_path(const struct hf_restore_words *s, const struct setting *t)
{
    if (!t->is_adjacent || !hf_restore_words_is_relative(t->value) ||
        (t->has_punctuation && t->key[0] != '-' && strchr(t->value, '/') == NULL))
        return false;
    if (is_short_option(t->key))
        return s->owner == HF_OPTION_OF_FLINK || t->value[0] == '.' ||
               strchr(t->value, '/') != NULL;
    if (strstr(t->key, "--") != NULL)
        return s->owner == HF_OPTION_OF_FLINK || t->has_separator || s->distance > 0 ||
               strchr(t->value, '/') != NULL;
    return t->has_separator &&
           (strchr(t->value, '/') != NULL ||
            (!is_savepoint_path(t->key) && !hf_flink_setting_is_called(t->key, "fromsavepoint")));
}

/* A variable or a call in program code, as in `{"savepointPath": path}`. */
static bool is_expression(const struct hf_restore_words *s, const struct setting *t)
{
    return t->has_separator && t->has_punctuation && isalpha((unsigned char)t->value[0]) != 0 &&
           !is_absolute(t->value) &&
           (strchr(t->value, '(') != NULL ||
            (hf_restore_words_is_relative(t->value) && !has_relative_path(s, t)));
}

/* An injector replaces such a value when the pod starts, as in "vault:secret/data/orders#path". */
static bool is_reference(const char *value)
{
    const char *rest = value + strspn(value, "abcdefghijklmnopqrstuvwxyz-");

    return rest != value && rest[0] == ':' && isalpha((unsigned char)rest[1]) != 0 &&
           strncmp(value, "file:", 5) != 0;
}

static void take_setting(struct hf_restore_words *s, const struct setting *t)
{
    const char *path = t->value;
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    /* A program follows an option whose value is empty. */
    const bool is_restored =
        s->comment == HF_IN_CODE && is_restore_option(s, t->key, path) &&
        (path[0] == '$' || !is_program(path)) &&
        !(s->outline.is_printed && strstr(path, "path/to/") != NULL && t->key[0] == '-') &&
        strncmp(path, "http://", 7) != 0 && strncmp(path, "https://", 8) != 0;

    if (!take_snapshot(s, path) && is_restored && (is_absolute(path) || has_relative_path(s, t)) &&
        !HF_MUTANT(workloads_need_snapshot_names))
        add_path(s, path, true);
    s->lacks_flink &= !is_restored;
    s->has_variable_path |= is_restored && t->is_adjacent && s->has_variable;
    s->has_unknown_path |= is_restored && t->is_adjacent &&
                           (t->is_computed || is_expression(s, t) || is_reference(path)) &&
                           (strchr(path, '$') == NULL || !is_savepoint_name(name));
}

/* Two different values make the ID unknown. */
static void take_job_id(struct hf_restore_words *s, const struct setting *t)
{
    static const char *const keys[] = {"--job-id", "--job-id=", "-jid", "-jid="};
    const char *key = hf_text_or(strchr(t->key, '-'), "");

    if (s->comment == HF_IN_CODE && t->is_adjacent && is_one_of(key, keys, HF_COUNT_OF(keys)))
        hf_text_copy(s->job_id, sizeof s->job_id,
                     t->is_computed || (s->job_id[0] != '\0' && strcmp(s->job_id, t->value) != 0)
                         ? "$"
                         : t->value);
}

static void assign(struct hf_restore_words *s, const struct setting *t)
{
    static const char *const readers[] = {"read", "-r", "for"};
    const size_t size = strcspn(t->key, "=");

    if (!t->is_adjacent || s->comment != HF_IN_CODE)
        return;
    if (strcmp(t->key + size, "=") == 0)
        s->has_failed |= !hf_script_assign(s->variables, t->key, size, t->value, t->is_computed);
    else if (is_one_of(t->key, readers, HF_COUNT_OF(readers)))
        s->has_failed |= !hf_script_assign(s->variables, t->value, strlen(t->value), "", true);
}

/* A value in a list of arguments follows its option at a distance of 1. */
static unsigned reach_of(const char *key)
{
    return key[0] == '-' && strchr(key, '=') == NULL;
}

/* The word is a value, KEY=VALUE, or "-sPATH". */
static void take_word(struct hf_restore_words *s, const char *word, bool is_computed)
{
    const bool is_joined = s->owner == HF_OPTION_OF_FLINK && strncmp(word, "-s", 2) == 0 &&
                           word[2] != '\0' &&
                           (strchr("/=", word[2]) != NULL || strstr(word, ":/") != NULL);
    const size_t size = is_joined ? 1 : strcspn(word, "=/");
    const bool has_key = is_joined || word[size] == '=';
    const char *value = has_key ? word + size + 1 + (is_joined && word[2] == '=') : word;
    const char *last = s->previous + strlen(s->previous) - (s->previous[0] != '\0');
    char key[HF_RESTORE_KEY_SIZE];
    struct setting t = {
        .key = has_key ? key : s->previous,
        .is_adjacent = has_key || s->distance <= reach_of(s->previous),
        .has_separator = has_key || s->has_separator || *last == '=' || *last == ':',
        .is_computed = is_computed,
        .has_punctuation = strpbrk(value, ")]},") != NULL};

    snprintf(key, sizeof key, "%.*s", (int)size + 1, word);
    clean_path(value, t.value);
    /* The placeholders of printf, xargs and templates, and a shell's wildcard. */
    if (t.value[0] == '%' || t.value[0] == '{' || strncmp(t.value, "__", 2) == 0 ||
        strstr(t.value, "/__") != NULL || strstr(t.value, "/{") != NULL ||
        strchr(t.value, '*') != NULL)
        t.is_computed = true;
    take_setting(s, &t);
    take_job_id(s, &t);
    assign(s, &t);
}

/* The URL of a request to Flink's REST API. Its other parts often have unknown variables. */
static void take_query(struct hf_restore_words *s, const char *word, const json_t *environment)
{
    const char *query = strpbrk(word, "?&");
    const char *at = query != NULL ? strstr(query, "savepointPath=") : NULL;
    char parameter[HF_GC_FILES_PATH_MAX];
    struct hf_script_word expanded;

    if (at == NULL)
        return;
    snprintf(parameter, sizeof parameter, "%.*s", (int)strcspn(at, "&"), at);
    hf_script_word_expand(s->variables, environment, parameter, &expanded);
    for (size_t i = 0; i < expanded.count; i++) {
        hf_percent_decode(expanded.values[i], "");
        take_word(s, expanded.values[i], expanded.is_computed);
    }
}

/* The comments of a shell and of YAML, and those of SQL at the start of a line. */
static void note_comment(struct hf_restore_words *s, const char *word)
{
    if (s->comment == HF_IN_BLOCK_COMMENT)
        s->comment = strstr(word, "*/") != NULL ? HF_IN_CODE : s->comment;
    else if (word[0] == '#' || (!s->is_in_line && strcmp(word, "--") == 0))
        s->comment = HF_IN_LINE_COMMENT;
    else if (!s->is_in_line && strcmp(word, "/*") == 0)
        s->comment = HF_IN_BLOCK_COMMENT;
    s->is_in_line = true;
}

static void end_line(struct hf_restore_words *s, bool is_end_of_text)
{
    if (is_end_of_text || s->comment == HF_IN_LINE_COMMENT)
        s->comment = HF_IN_CODE;
    if (is_end_of_text || !s->is_continued) {
        s->distance += is_end_of_text ? 1 : 2;
        s->is_in_line = s->is_in_substitution = false;
    }
    /* Only an option has its value in the next text. */
    if (is_end_of_text && s->distance > reach_of(s->previous))
        s->previous[0] = '\0';
    s->is_continued = false;
}

void hf_restore_words_take(void *arg, const char *word, const json_t *environment)
{
    static const char *const separators[] = {"=", ":", ":\\", ">", ">-", "|", "|-"};
    struct hf_restore_words *s = arg;
    struct hf_script_word expanded;

    if (s->environment != environment) {
        json_decref(s->environment);
        s->environment = json_incref((json_t *)(uintptr_t)environment);
    }
    s->has_failed |= s->comment == HF_IN_CODE && !hf_script_outline_take(&s->outline, word);
    if (word[0] == '\0' || word[0] == '\n') {
        s->outline.is_in_command &= s->comment == HF_IN_CODE;
        end_line(s, word[0] == '\0');
        return;
    }
    /* The next command has its own options, unless a variable collects them. */
    if (strcmp(word, ";") == 0) {
        s->owner = s->is_assigned ? s->owner : HF_OPTION_OF_ANY;
        s->distance += 2;
        return;
    }
    s->is_continued = strcmp(word, "\\") == 0;
    if (s->is_continued || is_one_of(word, separators, HF_COUNT_OF(separators))) {
        s->has_separator |= word[0] == '=' || word[0] == ':';
        s->is_in_line &= word[0] != '=';
        return;
    }
    if (strcmp(word, "--") == 0)
        s->owner = HF_OPTION_OF_ANY;
    note_comment(s, word);
    hf_script_word_expand(s->variables, environment, word, &expanded);
    s->has_unknown_variable |= expanded.is_computed;
    s->has_variable = strchr(word, '$') != NULL;
    s->has_parameter |= expanded.has_parameter;
    s->has_failed |= expanded.has_failed;
    for (size_t i = 0; i < expanded.count; i++) {
        take_query(s, expanded.values[i], environment);
        take_embedded(s, expanded.values[i]);
        take_word(s, expanded.values[i], expanded.is_computed);
    }
    s->has_variable = false;
    if (s->comment != HF_IN_CODE)
        return;
    note_word(s, expanded.values[0]);
    /* An empty variable ends the setting. In `KEY="$NAME"`, the variable is the next word. */
    if (word[strlen(word) - 1] != '=' && strcmp(s->previous + strcspn(s->previous, "="), "=") == 0)
        s->previous[0] = '\0';
}

static bool may_be_restore_argument(const char *previous, const char *path)
{
    return (previous[0] != '-' || strcmp(previous, "--") == 0 ||
            strcasestr(previous, "restore") != NULL) &&
           strpbrk(path, " \n$=") == NULL && strchr(path, '/') != NULL && may_be_data(path);
}

void hf_restore_words_take_arguments(struct hf_restore_words *s, const json_t *arguments,
                                     size_t first)
{
    const char *previous = "";

    for (size_t i = first;
         s->has_unknown_path && s->has_parameter && i < json_array_size(arguments); i++) {
        const char *word = hf_text_or(json_string_value(json_array_get(arguments, i)), "");
        struct setting t = {.key = "--fromSavepoint", .is_adjacent = true, .has_separator = true};
        clean_path(word, t.value);
        if (may_be_restore_argument(previous, t.value))
            take_setting(s, &t);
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
        struct hf_script_word expanded = {.count = 0};
        if (path != NULL)
            hf_script_word_expand(s->variables, s->environment, path, &expanded);
        s->has_variable = path != NULL && strchr(path, '$') != NULL;
        for (size_t i = 0; i < expanded.count; i++) {
            struct setting t = {.key = keys[0],
                                .is_adjacent = true,
                                .has_separator = true,
                                .is_computed = expanded.is_computed};
            clean_path(expanded.values[i], t.value);
            take_setting(s, &t);
        }
        hf_flink_conf_release(&conf);
    }
}

void hf_restore_words_finish(struct hf_restore_words *s)
{
    s->has_unknown_path |= s->has_variable_path &&
                           hf_script_outline_has_unread_variables(&s->outline) &&
                           !HF_MUTANT(scripts_source_nothing);
    hf_script_outline_release(&s->outline);
    json_decref(s->environment);
    s->environment = NULL;
}
