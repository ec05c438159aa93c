/* Finds the cluster-ids in the settings of a pod. First its own specification is read: arguments
 * and environment. Only when no id under a key of Flink's is in it are the ConfigMaps read that
 * it refers to, as that costs calls.
 *
 * An id can have variables in it, as in "-Dkubernetes.cluster-id=$(NAME)". They are replaced as
 * Kubernetes, a shell and the entry point of Flink's image do. With a variable that is not known
 * the id counts as not read.
 *
 * Anything not read is noted in hf_flink_ids.unread, since it may name another cluster. */
#include "maintenance/sources/flink_kubernetes_settings.h"

#include "backends/common/json_buf.h"
#include "backends/kubernetes/kubernetes_json.h"
#include "backends/kubernetes/kubernetes_names.h"
#include "base/mutant.h"
#include "base/text.h"
#include "gc/formats/cluster_id.h"
#include "gc/formats/variables.h"
#include "maintenance/sources/flink_conf.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum {
    /* ConfigMaps in the cache; when it is full, all are dropped */
    MAPS_MAX = 64,
    MAP_BYTES_MAX = 4 * 1024 * 1024,
    NAME_MAX_SIZE = 256,
    ID_SIZE = 1024,
    WORD_SIZE = 8192,
};

struct reading {
    struct hf_flink_settings *from;
    const struct hf_flink_pod *pod;
    struct hf_flink_ids *out;
    /* name: value; null: set, but to something that is not known */
    json_t *variables;
    bool reads_maps; /* second pass: ConfigMaps are read, too */
    bool has_file;   /* a ConfigMap with Flink's configuration file was read */
    /* what was not read, and matters only if no configuration file was */
    char beside[HF_FLINK_UNREAD_MAX + 1];
    bool failed;
    /* If set, it receives each word. */
    hf_flink_word_visit visit;
    void *arg;
    /* If set, this option is read instead of the cluster-ids. */
    struct hf_flink_pod_option *option;
    /* If set, it receives the texts of Flink's configuration files. */
    json_t *files;
    bool has_argument; /* a -D argument has set the option, and overrides all other places */
};

/* Notes what was not read. The first note stays: one is enough for a person to look. */
static HF_PRINTF(2, 3) void note_unread(struct reading *r, const char *format, ...)
{
    va_list arguments;

    if (r->out->unread[0] != '\0')
        return;
    va_start(arguments, format);
    vsnprintf(r->out->unread, sizeof r->out->unread, format, arguments);
    va_end(arguments);
}

/* ------------------------------------------------------------------------- ConfigMaps */

/* Without its NUL bytes, ASCII text in UTF-16 is readable. */
static json_t *text_of_bytes(struct hf_buf *bytes)
{
    size_t size = 0;

    for (size_t i = 0; i < bytes->size; i++) {
        if (bytes->data[i] != '\0')
            bytes->data[size++] = bytes->data[i] > 0x7f ? '?' : bytes->data[i];
    }
    return json_stringn(size > 0 ? (const char *)bytes->data : "", size);
}

/* kubectl puts a file into binaryData if it is not UTF-8, as with a comment in Latin-1. */
static json_t *text_of_entry(json_t *value, bool is_binary)
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(MAP_BYTES_MAX);
    const char *text = json_string_value(value);

    if (!is_binary && strlen(text) == json_string_length(value))
        return json_incref(value);
    return (is_binary ? hf_base64_decode(&bytes, text)
                      : hf_buf_append(&bytes, text, json_string_length(value)))
               ? text_of_bytes(&bytes)
               : NULL;
}

/* The entries of a ConfigMap as texts. NULL: no memory, or an entry is not base64. */
static json_t *entries_of(json_t *map)
{
    json_auto_t *entries = json_object();
    const char *key;
    json_t *value;

    for (int is_binary = 0; is_binary <= 1; is_binary++) {
        json_object_foreach(json_object_get(map, is_binary ? "binaryData" : "data"), key, value)
        {
            if (json_is_string(value) &&
                json_object_set_new(entries, key, text_of_entry(value, is_binary)) != 0)
                return NULL;
        }
    }
    return json_incref(entries);
}

/* Returns the data of the ConfigMap that a reference names, borrowed from the cache. NULL: it
 * does not exist or may not be read (noted), or this is the first pass. */
static const json_t *map_data(struct reading *r, const json_t *reference)
{
    const char *name = hf_json_text(reference, "name");
    char key[2 * NAME_MAX_SIZE];
    char path[HF_KUBE_MAP_PATH_SIZE];
    struct hf_error err = {0};

    if (!r->reads_maps || name[0] == '\0')
        return NULL;
    snprintf(key, sizeof key, "%s/%s", r->pod->namespace_, name);
    json_t *kept = json_object_get(r->from->maps, key);
    if (kept == NULL && hf_kube_is_name(name) && hf_kube_map_path(r->pod->namespace_, name, path)) {
        struct hf_kube_call call = {.method = "GET", .path = path, .allows_nul = true};
        enum hf_status status = hf_kube_call(r->from->client, &call, &err);
        if (status == HF_OK) {
            kept = entries_of(call.answer);
        } else {
            kept = json_string_nocheck(status == HF_NOT_FOUND ? "" : err.text);
        }
        json_decref(call.answer);
        if (json_object_size(r->from->maps) >= MAPS_MAX)
            json_object_clear(r->from->maps);
        if (json_object_set_new(r->from->maps, key, kept) != 0) {
            r->failed = true;
            return NULL;
        }
    }
    if (json_is_object(kept))
        return kept;
    const char *why = json_string_value(kept);
    r->failed = r->failed || (r->visit != NULL && why != NULL && why[0] != '\0');
    if (why != NULL && why[0] != '\0')
        note_unread(r, "ConfigMap %.100s: %s", name, why);
    else if (!json_is_true(json_object_get(reference, "optional")))
        note_unread(r, "ConfigMap %.100s does not exist", name);
    return NULL;
}

/* ------------------------------------------------------------------------ cluster-ids */

/* No variable can have this name. It exists if `envFrom` has a Secret, and its value is {name: true}. */
#define DEFAULTS "="

bool hf_flink_variable_is_default(const json_t *environment, const char *name)
{
    return json_object_get(json_object_get(environment, DEFAULTS), name) != NULL &&
           !HF_MUTANT(settings_trust_defaults);
}

bool hf_flink_environment_has_secret(const json_t *environment)
{
    return json_object_get(environment, DEFAULTS) != NULL;
}

struct lookup {
    const json_t *variables;
    /* Set if a Secret can override one of the variables that were used. */
    bool *has_default;
};

static bool variable_get(const void *arg, const char *name, const char **out_value)
{
    const struct lookup *lookup = arg;
    const json_t *value = json_object_get(lookup->variables, name);

    *lookup->has_default |= hf_flink_variable_is_default(lookup->variables, name);
    *out_value = json_string_value(value);
    return value != NULL;
}

/* Adds a cluster-id. is_flinks: it stood under a key of Flink's own, so the pod has no other
 * one. */
static void take_id(struct reading *r, const char *text, size_t size, bool is_flinks)
{
    char id[ID_SIZE];
    bool has_default = false;
    struct hf_variables variables = {.get = variable_get,
                                     .arg = &(struct lookup){r->variables, &has_default}};

    if (!hf_variables_expand(&variables, text, size, id, sizeof id)) {
        r->out->has_unknown |= is_flinks;
        if (variables.unknown[0] != '\0')
            note_unread(r, "its cluster-id contains the unknown variable %.100s",
                        variables.unknown);
        note_unread(r, "its cluster-id '%.*s' cannot be parsed", size < 100 ? (int)size : 100,
                    text);
        return;
    }
    r->out->has_unknown |= is_flinks && has_default;
    const char *start = id + strspn(id, "/"); /* Flink allows a leading slash, for a znode */
    if (*start == '\0')
        return;
    r->out->is_known = r->out->is_known || is_flinks;
    r->failed = r->failed || json_array_append_new(r->out->ids, json_string(start)) != 0;
}

static void visit_words(const struct reading *r, const char *text)
{
    static const char separators[] = " \t\r\n'\";";
    char word[WORD_SIZE];

    for (size_t size; *text != '\0'; text += size) {
        size = strcspn(text, separators);
        if (size == 0) {
            if (*text == '\n' || *text == ';')
                r->visit(r->arg, *text == ';' ? ";" : "\n", r->variables);
            text++;
            continue;
        }
        snprintf(word, sizeof word, "%.*s", (int)size, text);
        r->visit(r->arg, word, r->variables);
    }
    r->visit(r->arg, "", r->variables);
}

/* Takes the last "KEY=VALUE" or "KEY: VALUE" outside a comment. */
static void take_option(struct reading *r, const char *text)
{
    struct hf_flink_pod_option *option = r->option;
    struct hf_variables variables = {.get = variable_get,
                                     .arg = &(struct lookup){r->variables, &option->is_default}};

    for (const char *at = strstr(text, option->key); at != NULL; at = strstr(at + 1, option->key)) {
        const char *line = at;
        while (line > text && line[-1] != '\n')
            line--;
        const bool is_argument = at - line >= 2 && strncmp(at - 2, "-D", 2) == 0;
        const char *value = at + strlen(option->key);
        value += strspn(value, " \t\"'");
        if (line[strspn(line, " \t")] == '#' || (*value != '=' && *value != ':') ||
            (r->has_argument && !is_argument))
            continue;
        value += 1 + strspn(value + 1, " \t\"'");
        r->has_argument = is_argument;
        option->is_set = true;
        option->is_default = false;
        if (!hf_variables_expand(&variables, value, strcspn(value, " \t\r\n\"';"), option->value,
                                 sizeof option->value))
            option->value[0] = '\0';
    }
}

/* Adds every cluster-id in a text with settings. In Flink's configuration file each counts as
 * Flink's own. */
static void take_text(struct reading *r, const char *text, bool is_file)
{
    struct hf_cluster_id found;

    if (r->visit != NULL)
        visit_words(r, text);
    if (r->option != NULL && !is_file)
        take_option(r, text);
    while (r->visit == NULL && r->option == NULL && hf_cluster_id_next(&text, &found))
        take_id(r, found.text, found.size, found.is_flinks || is_file);
}

bool hf_flink_setting_is_called(const char *name, const char *letters)
{
    size_t left = strlen(letters);

    for (size_t i = strlen(name); i > 0 && left > 0; i--) {
        char c = (char)tolower((unsigned char)name[i - 1]);
        if (strchr("-_.:=", c) != NULL)
            continue;
        if (c != letters[left - 1])
            return false;
        left--;
    }
    return left == 0;
}

static bool is_cluster_id_of_flink(const char *name)
{
    return hf_flink_setting_is_called(name, "kubernetesclusterid") ||
           hf_flink_setting_is_called(name, "highavailabilityclusterid");
}

/* Takes a variable, or an entry of a ConfigMap. Its value is a text with settings, or a single
 * setting whose key is the name. */
static void take_pair(struct reading *r, const char *name, const char *value, bool is_file)
{
    if (r->option == NULL && hf_flink_setting_is_called(name, "clusterid") && value[0] != '\0')
        take_id(r, value, strcspn(value, " \t\r\n"), is_cluster_id_of_flink(name));
    if (r->visit != NULL) {
        r->visit(r->arg, name, r->variables);
        r->visit(r->arg, "=", r->variables);
    }
    take_text(r, value, is_file);
}

/* Goes through all texts of a container: command, arguments, and the rest. */
static void take_spec(struct reading *r, const json_t *value)
{
    json_t *member;
    const char *key;
    size_t i;

    if (json_is_string(value))
        take_text(r, json_string_value(value), false);
    json_array_foreach((json_t *)(uintptr_t)value, i, member)
    {
        take_spec(r, member);
    }
    json_object_foreach((json_t *)(uintptr_t)value, key, member)
    {
        take_spec(r, member);
        /* An option at the end of the arguments has no value. */
        if (r->visit != NULL && strcmp(key, "args") == 0)
            visit_words(r, "");
    }
}

/* ------------------------------------------------------------------------ environment */

/* The value of a field of the downward API, if it is the same for each pod of a template:
 * namespace and labels. NULL: it differs, such as a pod's name. */
static const char *field_of(const struct hf_flink_pod *pod, const char *path)
{
    static const char labels[] = "metadata.labels['";
    char name[NAME_MAX_SIZE];
    size_t size = strlen(path);

    if (strcmp(path, "metadata.namespace") == 0)
        return pod->namespace_;
    if (strncmp(path, labels, sizeof labels - 1) != 0 || size < sizeof labels + 1 ||
        size - sizeof labels >= sizeof name)
        return NULL;
    snprintf(name, sizeof name, "%.*s", (int)(size - sizeof labels - 1), path + sizeof labels - 1);
    return json_string_value(json_object_get(pod->labels, name));
}

/* Keeps a variable for take_id(), and looks for cluster-ids in its value. value NULL: not
 * known. */
static void set_variable(struct reading *r, const char *name, const char *value)
{
    (void)json_object_del(json_object_get(r->variables, DEFAULTS), name);
    r->failed =
        r->failed || json_object_set_new(r->variables, name,
                                         value != NULL ? json_string(value) : json_null()) != 0;
    if (value != NULL)
        take_pair(r, name, value, false);
    else if (r->visit != NULL && !hf_flink_setting_is_called(name, "clusterid"))
        take_pair(r, name, "$?", false);
}

/* One entry of `env`, with its value or a reference to it. */
static void take_variable(struct reading *r, const json_t *variable)
{
    const char *name = hf_json_text(variable, "name");
    const json_t *from = json_object_get(variable, "valueFrom");
    const json_t *map = json_object_get(from, "configMapKeyRef");
    const json_t *secret = json_object_get(from, "secretKeyRef");

    if (from == NULL) {
        set_variable(r, name, hf_json_text(variable, "value"));
    } else if (map != NULL) {
        const json_t *data = map_data(r, map);
        const char *key = hf_json_text(map, "key");
        const char *value = json_string_value(json_object_get(data, key));
        set_variable(r, name, value);
        if (value == NULL && data != NULL && !json_is_true(json_object_get(map, "optional")))
            note_unread(r, "ConfigMap %.100s has no key %.100s", hf_json_text(map, "name"), key);
    } else {
        set_variable(
            r, name,
            field_of(r->pod, hf_json_text(json_object_get(from, "fieldRef"), "fieldPath")));
        /* Only these two names can hold a cluster-id. Other Secrets are keys and passwords. */
        if (secret != NULL && (strcmp(name, "FLINK_PROPERTIES") == 0 ||
                               hf_flink_setting_is_called(name, "clusterid"))) {
            note_unread(r, "%.100s is in Secret %.100s, which is not read", name,
                        hf_json_text(secret, "name"));
            r->out->has_unknown |= r->reads_maps;
        }
    }
}

/* A Secret in `envFrom` can override each earlier variable of the container that has its prefix. */
static void take_secret(struct reading *r, const json_t *source, json_t *earlier)
{
    const char *prefix = hf_json_text(source, "prefix");
    const char *name;
    json_t *value;

    note_unread(r, "part of its environment is in Secret %.100s, which is not read",
                hf_json_text(json_object_get(source, "secretRef"), "name"));
    r->failed |= hf_json_member(r->variables, DEFAULTS) == NULL;
    json_object_foreach(earlier, name, value)
    {
        if (strncmp(name, prefix, strlen(prefix)) == 0)
            r->failed |= json_object_set(hf_json_member(r->variables, DEFAULTS), name, value) != 0;
    }
}

/* `envFrom` comes before `env`, whose variables win in Kubernetes. */
static void take_environment(struct reading *r, const json_t *container)
{
    json_auto_t *from_maps = json_object();
    char name[2 * NAME_MAX_SIZE];
    const json_t *item;
    const char *key;
    json_t *value;
    size_t i;

    json_array_foreach(json_object_get(container, "envFrom"), i, item)
    {
        if (json_object_get(item, "secretRef") != NULL)
            take_secret(r, item, from_maps);
        const json_t *data = map_data(r, json_object_get(item, "configMapRef"));
        json_object_foreach((json_t *)(uintptr_t)data, key, value)
        {
            snprintf(name, sizeof name, "%s%s", hf_json_text(item, "prefix"), key);
            set_variable(r, name, json_string_value(value));
            r->failed |= json_object_set_new_nocheck(from_maps, name, json_true()) != 0;
        }
    }
    json_array_foreach(json_object_get(container, "env"), i, item)
    {
        take_variable(r, item);
    }
    /* The name of a variable can itself be an option. */
    json_object_foreach(from_maps, key, value)
    {
        if (!hf_flink_variable_is_default(r->variables, key))
            continue;
        if (hf_flink_setting_is_called(key, "clusterid"))
            r->out->has_unknown |= is_cluster_id_of_flink(key);
        else if (r->visit != NULL)
            take_pair(r, key, "$?", false);
    }
}

/* All variables first, then all other texts: an argument can use a variable of any place. */
static void take_containers(struct reading *r)
{
    static const char *const lists[] = {"initContainers", "containers"};
    const json_t *container;
    size_t i;

    for (int round = 0; round < 2; round++) {
        for (size_t list = 0; list < HF_COUNT_OF(lists); list++) {
            json_array_foreach(json_object_get(r->pod->spec, lists[list]), i, container)
            {
                if (round == 0)
                    take_environment(r, container);
                else
                    take_spec(r, container);
            }
        }
    }
}

/* ---------------------------------------------------------------------------- volumes */

/* flink-conf.yaml up to 1.20, config.yaml since 1.19. */
static bool is_file_of_flink(const char *name)
{
    const char *base = strrchr(name, '/') != NULL ? strrchr(name, '/') + 1 : name;

    return strcmp(base, "flink-conf.yaml") == 0 || strcmp(base, "config.yaml") == 0;
}

/* Its example commands are not run. */
static bool is_documentation(const char *name)
{
    return strncasecmp(name, "README", 6) == 0 ||
           strcmp(hf_text_or(strrchr(name, '.'), ""), ".md") == 0;
}

/* Reads a mounted ConfigMap. `items` can give a key another file name, which then decides
 * whether it is Flink's configuration file. */
static void take_mounted(struct reading *r, const json_t *map)
{
    const json_t *data = map_data(r, map);
    const json_t *item;
    const char *key;
    json_t *value;
    size_t i;

    json_object_foreach((json_t *)(uintptr_t)data, key, value)
    {
        const char *name = key;
        json_array_foreach(json_object_get(map, "items"), i, item)
        {
            if (strcmp(hf_json_text(item, "key"), key) == 0)
                name = hf_json_text(item, "path");
        }
        const bool is_file = is_file_of_flink(name);
        r->has_file = r->has_file || is_file;
        if (is_file && r->files != NULL && json_object_set(r->files, name, value) != 0)
            r->failed = true;
        if (json_is_string(value) && (r->visit == NULL || !is_documentation(name)))
            take_pair(r, key, json_string_value(value), is_file);
    }
}

/* Reads a volume if it comes from ConfigMaps. Any other one, except an empty one or the downward
 * API, may have a configuration file in it. */
static void take_volume(struct reading *r, const json_t *volume)
{
    static const char *const empty[] = {"emptyDir", "downwardAPI", "configMap", "projected"};
    const json_t *sources = hf_kube_below(volume, "projected", "sources");
    bool is_read = false;
    const json_t *source;
    size_t i;

    for (size_t kind = 0; kind < HF_COUNT_OF(empty); kind++)
        is_read = is_read || json_object_get(volume, empty[kind]) != NULL;
    if (json_object_get(volume, "configMap") != NULL)
        take_mounted(r, json_object_get(volume, "configMap"));
    json_array_foreach((json_t *)(uintptr_t)sources, i, source)
    {
        if (json_object_get(source, "configMap") != NULL)
            take_mounted(r, json_object_get(source, "configMap"));
        is_read = is_read && json_object_get(source, "secret") == NULL;
    }
    if (!is_read && r->beside[0] == '\0')
        snprintf(r->beside, sizeof r->beside, "its volume %.100s is not read",
                 hf_json_text(volume, "name"));
}

/* ------------------------------------------------------------------------------- all */

/* Second pass: everything again, with the ConfigMaps. Without an id of Flink's and without its
 * configuration file, the id may stand in a place that was not read. */
static void read_maps(struct reading *r)
{
    const json_t *volume;
    size_t i;

    r->reads_maps = true;
    r->out->unread[0] = '\0';
    r->out->has_unknown = false;
    json_array_clear(r->out->ids);
    take_containers(r);
    json_array_foreach(json_object_get(r->pod->spec, "volumes"), i, volume)
    {
        take_volume(r, volume);
    }
    if (r->out->is_known || r->has_file)
        return;
    note_unread(r, "%s",
                r->beside[0] != '\0' ? r->beside : "its configuration file is not in a ConfigMap");
}

bool hf_flink_settings_read(struct hf_flink_settings *settings, const struct hf_flink_pod *pod,
                            struct hf_flink_ids *out)
{
    struct reading r = {.from = settings, .pod = pod, .out = out, .variables = json_object()};

    *out = (struct hf_flink_ids){.ids = json_array()};
    if (settings->maps == NULL)
        settings->maps = json_object();
    if (r.variables != NULL && out->ids != NULL && settings->maps != NULL) {
        take_containers(&r);
        if (!out->is_known)
            read_maps(&r);
    } else {
        r.failed = true;
    }
    json_decref(r.variables);
    if (!r.failed)
        return true;
    json_decref(out->ids);
    *out = (struct hf_flink_ids){0};
    return false;
}

static bool read_all(struct reading r)
{
    json_auto_t *variables = json_object();
    json_auto_t *ids = json_array();

    r.out = &(struct hf_flink_ids){.ids = ids};
    r.variables = variables;
    if (r.from->maps == NULL)
        r.from->maps = json_object();
    if (variables == NULL || ids == NULL || r.from->maps == NULL)
        return false;
    read_maps(&r);
    if (r.option != NULL) {
        r.option->is_complete = r.out->unread[0] == '\0';
        r.option->is_default |=
            !r.has_argument && (json_is_null(json_object_get(variables, "FLINK_PROPERTIES")) ||
                                hf_flink_variable_is_default(variables, "FLINK_PROPERTIES"));
    }
    return !r.failed;
}

bool hf_flink_settings_visit(struct hf_flink_settings *settings, const struct hf_flink_pod *pod,
                             hf_flink_word_visit visit, void *arg, json_t *files)
{
    return read_all(
        (struct reading){.from = settings, .pod = pod, .visit = visit, .arg = arg, .files = files});
}

bool hf_flink_settings_option(struct hf_flink_settings *settings, const struct hf_flink_pod *pod,
                              struct hf_flink_pod_option *option)
{
    return read_all(
        (struct reading){.from = settings, .pod = pod, .option = option, .files = option->files});
}

bool hf_flink_settings_value(struct hf_flink_settings *settings, const struct hf_flink_pod *pod,
                             const char *key, char *out, size_t size, bool *out_is_complete)
{
    json_auto_t *files = json_object();
    struct hf_flink_pod_option option = {.key = key, .files = files};
    const char *name;
    json_t *text;

    if (files == NULL || !hf_flink_settings_option(settings, pod, &option))
        return false;
    if (out_is_complete != NULL)
        *out_is_complete = option.is_complete;
    hf_text_copy(out, size,
                 option.is_default ? HF_FLINK_VALUE_UNREAD
                 : option.is_set   ? hf_text_or(option.value, "$")
                                   : "");
    json_object_foreach(option.is_set ? NULL : files, name, text)
    {
        struct hf_flink_conf conf = {0};
        if (out[0] == '\0' && json_is_string(text) &&
            hf_flink_conf_parse(&conf, hf_flink_conf_form(name),
                                HF_BYTES_OF_STRING(json_string_value(text)),
                                &(struct hf_error){0}) == HF_OK)
            hf_text_copy(
                out, size,
                hf_text_or(hf_flink_conf_get(&conf, (const char *const[]){key, NULL}), ""));
        hf_flink_conf_release(&conf);
    }
    return true;
}

void hf_flink_settings_release(struct hf_flink_settings *settings)
{
    json_decref(settings->maps);
    settings->maps = NULL;
}
