#include "maintenance/sources/flink_workload_paths.h"

#include "backends/kubernetes/kubernetes_json.h"
#include "base/mutant.h"
#include "base/text.h"
#include "gc/files.h"
#include "gc/paths.h"
#include "maintenance/mirror/series.h"
#include "maintenance/sources/flink_conf.h"

#include <stdio.h>
#include <string.h>

enum { KEY_SIZE = 96 };

struct search {
    /* {path: is_renamed} */
    json_t *paths;
    bool has_failed;
    /* {name: path} of the variables that a script has assigned. */
    json_t *variables;
    /* What the preceding words have shown. `section` is the last YAML key that had nested keys. */
    char previous[KEY_SIZE], section[KEY_SIZE];
    bool is_in_comment, is_in_flink_command, has_client;
};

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

static bool is_restore_option(const struct search *s, const char *key)
{
    char nested[2 * KEY_SIZE];

    snprintf(nested, sizeof nested, "%s%s", s->section, key);
    return hf_flink_setting_is_called(key, "fromsavepoint") ||
           hf_flink_setting_is_called(key, "executionsavepointpath") ||
           hf_flink_setting_is_called(nested, "staterecoverypath") ||
           (strcmp(key, "-s") == 0 && s->is_in_flink_command) ||
           strcmp(key, "savepoint.path:") == 0 ||
           (strcmp(key, "path:") == 0 && hf_flink_setting_is_called(s->section, "savepoint"));
}

static bool is_yaml_key(const char *word)
{
    return word[0] != '\0' && word[strlen(word) - 1] == ':';
}

/* The arguments of a client's job follow its JAR. */
static bool ends_flink_command(const struct search *s, const char *word)
{
    const char *suffix = strrchr(word, '.');

    return strcmp(word, "ln") == 0 || strcmp(word, "test") == 0 || strcmp(word, "[") == 0 ||
           (s->has_client && suffix != NULL && strcmp(suffix, ".jar") == 0 && word[0] != '-' &&
            (s->previous[0] != '-' || strcmp(s->previous, "-d") == 0 ||
             strcmp(s->previous, "--detached") == 0));
}

static void note_word(struct search *s, const char *word)
{
    const bool is_client = strcmp(word, "run") == 0 || strcmp(word, "run-application") == 0;

    s->has_client |= is_client;
    if (is_client || strstr(word, "standalone-job") != NULL)
        s->is_in_flink_command = true;
    else if (ends_flink_command(s, word))
        s->is_in_flink_command = false;
    if (is_yaml_key(word) && is_yaml_key(s->previous))
        memcpy(s->section, s->previous, sizeof s->section);
    hf_text_copy(s->previous, sizeof s->previous, word);
}

/* The word is a path, or KEY=PATH. It may have the punctuation of a shell or of JSON. */
static void take_path(struct search *s, const char *word)
{
    const size_t key = strcspn(word, "=/");
    char option[KEY_SIZE];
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
    if (!is_renamed || (!s->is_in_comment && is_restore_option(s, name) &&
                        !HF_MUTANT(workloads_need_snapshot_names)))
        s->has_failed |= json_object_set_new_nocheck(s->paths, path, json_boolean(is_renamed)) != 0;
    if (name[name_size] == '=' && !s->is_in_comment)
        s->has_failed |= json_object_setn_new_nocheck(s->variables, name, name_size,
                                                      json_string_nocheck(path)) != 0;
}

/* "$NAME" or "${NAME}". NULL: no script has assigned a path to it. */
static const char *assigned(const struct search *s, const char *word)
{
    const char *name = word + strspn(word, "${");

    return word[0] == '$'
               ? json_string_value(json_object_getn(s->variables, name, strcspn(name, "}")))
               : NULL;
}

static void on_word(void *arg, const char *word)
{
    static const char *const fillers[] = {"", "\\", "=", ">", ">-", "|", "|-"};
    struct search *s = arg;

    s->is_in_comment = word[0] == '#' || (s->is_in_comment && word[0] != '\0');
    word = hf_text_or(assigned(s, word), word);
    if (strchr(word, '/') != NULL)
        take_path(s, word);
    for (size_t i = 0; i < HF_COUNT_OF(fillers); i++) {
        if (strcmp(word, fillers[i]) == 0)
            return;
    }
    if (!s->is_in_comment)
        note_word(s, word);
}

/* Words do not show every form of YAML. */
static void take_files(struct search *s, json_t *files)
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

static bool may_start_flink(const json_t *value)
{
    static const char *const words[] = {"flink", "jobmanager", "standalone-job", "savepoint"};
    json_t *member;
    const char *key;
    size_t i;

    for (i = 0; json_is_string(value) && i < HF_COUNT_OF(words); i++) {
        if (strcasestr(json_string_value(value), words[i]) != NULL)
            return true;
    }
    json_array_foreach(value, i, member)
    {
        if (may_start_flink(member))
            return true;
    }
    json_object_foreach((json_t *)(uintptr_t)value, key, member)
    {
        if (may_start_flink(member))
            return true;
    }
    return false;
}

/* A pod is its own template. */
static const json_t *template_of(const json_t *workload)
{
    const json_t *job = hf_kube_below(workload, "spec", "jobTemplate");
    const json_t *template = hf_kube_below(job != NULL ? job : workload, "spec", "template");

    return template != NULL ? template : workload;
}

/* A resource that repeats an owner which is read too, or that has succeeded and does not start again. */
static bool is_redundant(const json_t *workload)
{
    static const char *const owners[] = {"FlinkDeployment", "ReplicaSet", "StatefulSet", "Job"};
    const char *owner = hf_json_text(hf_kube_owner(json_object_get(workload, "metadata")), "kind");
    const json_t *status = json_object_get(workload, "status");

    for (size_t i = 0; i < HF_COUNT_OF(owners); i++) {
        if (strcmp(owner, owners[i]) == 0)
            return true;
    }
    return json_is_string(json_object_get(status, "completionTime")) ||
           strcmp(hf_json_text(status, "phase"), "Succeeded") == 0;
}

bool hf_flink_workload_paths(struct hf_flink_settings *settings, const json_t *workload,
                             hf_workload_path_visit visit, void *arg)
{
    const json_t *meta = json_object_get(workload, "metadata");
    const json_t *template = template_of(workload);
    const struct hf_flink_pod pod = {hf_json_text(meta, "namespace"),
                                     hf_kube_below(template, "metadata", "labels"),
                                     json_object_get(template, "spec")};

    if (is_redundant(workload) || !may_start_flink(pod.spec))
        return true;
    json_auto_t *paths = json_object();
    json_auto_t *variables = json_object();
    json_auto_t *files = json_object();
    struct search s = {.paths = paths, .variables = variables};
    const bool is_read = hf_flink_settings_visit(settings, &pod, on_word, &s, files);
    const char *path;
    json_t *is_renamed;

    take_files(&s, files);
    json_object_foreach(paths, path, is_renamed)
    {
        struct hf_flink_ids ids = {0};
        const bool has_id = json_is_true(is_renamed) &&
                            hf_flink_settings_read(settings, &pod, &ids) && ids.is_known &&
                            json_array_size(ids.ids) > 0;
        visit(arg, &(struct hf_workload_path){
                       path, json_is_true(is_renamed), s.has_client,
                       has_id ? json_string_value(json_array_get(ids.ids, 0)) : NULL});
        json_decref(ids.ids);
    }
    return is_read && !s.has_failed;
}
