#include "cli/common/flink_compose.h"

#include "backends/kubernetes/kubernetes_json.h"
#include "base/memory.h"
#include "base/text.h"
#include "cli/common/flink_volumes.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define VARIABLE "FLINK_PROPERTIES"
#define BLANKS " \t\r\n"

/* json_object_get that follows YAML's merge key, with which services share their definitions. */
static json_t *field(const json_t *object, const char *key)
{
    const json_t *merged = json_object_get(object, "<<");
    json_t *value = json_object_get(object, key);

    if (value == NULL && json_is_object(merged))
        return field(merged, key);
    for (size_t i = 0; value == NULL && i < json_array_size(merged); i++)
        value = field(json_array_get(merged, i), key);
    return value;
}

/* `environment` is a map, or a list of NAME=VALUE. */
static const char *properties_of(const json_t *service)
{
    const json_t *environment = field(service, "environment");
    const char *found = json_string_value(field(environment, VARIABLE));

    for (size_t i = 0; i < json_array_size(environment); i++) {
        const char *entry = json_string_value(json_array_get(environment, i));
        if (entry != NULL && strncmp(entry, VARIABLE "=", sizeof VARIABLE) == 0)
            found = entry + sizeof VARIABLE;
    }
    return found;
}

/* `command` is a list, or a string that is split at blanks outside quotes. NULL: no memory. */
static json_t *command_of(const json_t *service)
{
    json_t *command = field(service, "command");
    const char *at = json_is_string(command) ? json_string_value(command) : "";

    if (json_is_array(command))
        return json_incref(command);
    hf_auto_free char *word = hf_calloc(strlen(at) + 1, 1);
    json_auto_t *words = word != NULL ? json_array() : NULL;
    while (words != NULL && *(at += strspn(at, BLANKS)) != '\0') {
        size_t size = 0;
        for (char quote = '\0'; *at != '\0' && (quote != '\0' || strchr(BLANKS, *at) == NULL);
             at++) {
            if (*at == quote)
                quote = '\0';
            else if (quote == '\0' && (*at == '"' || *at == '\''))
                quote = *at;
            else
                word[size++] = *at;
        }
        if (json_array_append_new(words, json_stringn_nocheck(word, size)) != 0)
            return NULL;
    }
    return json_incref(words);
}

static const char *word_at(const json_t *words, size_t index)
{
    const char *word = json_string_value(json_array_get(words, index));

    return word != NULL ? word : "";
}

enum hf_compose_role hf_compose_role(const json_t *service)
{
    json_auto_t *words = command_of(service);

    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *word = word_at(words, i);
        if (strcmp(word, "jobmanager") == 0 || strcmp(word, "standalone-job") == 0)
            return HF_COMPOSE_JOBMANAGER;
        if (strcmp(word, "taskmanager") == 0)
            return HF_COMPOSE_TASKMANAGER;
    }
    return properties_of(service) != NULL ? HF_COMPOSE_FLINK : HF_COMPOSE_OTHER;
}

int hf_compose_flink_version(const json_t *service)
{
    const char *image = json_string_value(field(service, "image"));
    const char *slash = image != NULL ? strrchr(image, '/') : NULL;
    char *end;

    image = slash != NULL ? slash + 1 : image;
    if (image == NULL || strncmp(image, "flink:", 6) != 0)
        return 0;
    long major = strtol(image + 6, &end, 10);
    long minor = *end == '.' && isdigit((unsigned char)end[1]) ? strtol(end + 1, NULL, 10) : -1;
    return major > 0 && major < 10 && minor >= 0 && minor < 100 ? (int)(major * 100 + minor) : 0;
}

static size_t size_without_blanks(const char *text, size_t size)
{
    while (size > 0 && strchr(BLANKS, text[size - 1]) != NULL)
        size--;
    return size;
}

/* Adds "KEY<separator>VALUE". Other text is no option, and is skipped. False: no memory. */
static bool option_add(json_t *options, const char *text, size_t size, const char *separator)
{
    const char *middle = memmem(text, size, separator, strlen(separator));

    if (middle == NULL || middle == text || text[0] == '#')
        return true;
    const char *value = middle + strlen(separator);
    while (value < text + size && strchr(BLANKS, *value) != NULL)
        value++;
    hf_auto_free char *key = hf_strndup(text, size_without_blanks(text, (size_t)(middle - text)));
    size = size_without_blanks(value, (size_t)(text + size - value));
    return key != NULL &&
           json_object_set_new_nocheck(options, key, json_stringn_nocheck(value, size)) == 0;
}

static bool mounts_configuration(const json_t *service)
{
    const json_t *volumes = field(service, "volumes");

    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *volume = json_array_get(volumes, i);
        const char *text =
            json_is_string(volume) ? json_string_value(volume) : hf_json_text(volume, "target");
        const char *target = strstr(text, "/opt/flink/conf");
        if (target == NULL)
            continue;
        target += strlen("/opt/flink/conf");
        target += *target == '/';
        if (*target == '\0' || *target == ':' || strncmp(target, "config.yaml", 11) == 0 ||
            strncmp(target, "flink-conf.yaml", 15) == 0)
            return true;
    }
    return false;
}

/* Variables in other options, such as storage credentials, do not affect the checks. */
static bool has_variable(json_t *options)
{
    const char *key;
    json_t *value;

    json_object_foreach(options, key, value)
    {
        if (key[0] == '$'
                ? strncmp(key, "$internal", 9) != 0 && strncmp(key, "$$internal", 10) != 0
                : hf_flink_is_option(key) && strchr(json_string_value(value), '$') != NULL)
            return true;
    }
    return false;
}

#define RESOLVE "; pass the output of `docker compose config`"

static const char *unknown_because(const json_t *service, const char *properties, json_t *options)
{
    if (mounts_configuration(service))
        return "the service mounts its own configuration; pass that file";
    if (properties == NULL && json_object_size(options) == 0 &&
        field(service, "env_file") == NULL && field(service, "extends") == NULL)
        return "the service has no " VARIABLE "; pass the configuration file of its image";
    if (properties == NULL &&
        (field(service, "env_file") != NULL || field(service, "extends") != NULL))
        return VARIABLE " may come from another file" RESOLVE;
    if (has_variable(options) || (properties != NULL && properties[0] == '$'))
        return "the options contain variables" RESOLVE;
    return NULL;
}

json_t *hf_compose_options(const json_t *service, const char **out_unknown)
{
    const char *properties = properties_of(service);
    const int version = hf_compose_flink_version(service);
    /* Before 1.19 the lines are appended to flink-conf.yaml, which requires the space. */
    const char *separator = version > 0 && version < 119 ? ": " : ":";
    json_auto_t *options = json_object();
    json_auto_t *words = command_of(service);
    bool ok = options != NULL && words != NULL;

    for (const char *at = properties; ok && at != NULL && *(at += strspn(at, BLANKS)) != '\0';) {
        size_t size = strcspn(at, "\n");
        ok = option_add(options, at, size, separator);
        at += size;
    }
    for (size_t i = 0; ok && i < json_array_size(words); i++) {
        const char *word = word_at(words, i);
        if (strncmp(word, "-D", 2) != 0)
            continue;
        word = word[2] != '\0' ? word + 2 : word_at(words, i + 1);
        ok = option_add(options, word, strlen(word), "=");
    }
    if (!ok)
        return NULL;
    *out_unknown = unknown_because(service, properties, options);
    return json_incref(options);
}

/* ---------------------------------------------------------------------------------- volumes */

static void mount_add(json_t *container, const json_t *document, const char *source,
                      const char *target, const char *sub_path, bool is_read_only)
{
    const json_t *declared = field(json_object_get(document, "volumes"), source);
    const json_t *driver = field(declared, "driver_opts");
    const bool is_bind = source[0] != '\0' && strchr("/.~", source[0]) != NULL;
    char label[400];
    char identity[400];
    struct hf_volume volume = {HF_VOLUME_SHARED, label, is_bind ? source : identity,
                               driver != NULL || strchr(source, '$') != NULL, is_bind};

    snprintf(label, sizeof label, "the %s %.300s", is_bind ? "host directory" : "volume", source);
    snprintf(identity, sizeof identity, "volume %.300s",
             hf_text_or(json_string_value(field(declared, "name")), source));
    if (source[0] == '\0')
        snprintf(label, sizeof label, "an anonymous volume or a tmpfs");
    if (source[0] == '\0' || strcmp(hf_json_text(driver, "type"), "tmpfs") == 0)
        volume.kind = HF_VOLUME_TEMPORARY;
    if (is_read_only)
        volume.kind = HF_VOLUME_READ_ONLY;
    if (strchr(target, '$') != NULL)
        json_object_set_new(container, "is_complete", json_false());
    hf_container_mount(container, target, volume, sub_path);
}

/* "[SOURCE:]TARGET[:MODES]". A colon within ${…} separates nothing. */
static void short_mount_add(json_t *container, const json_t *document, const char *text)
{
    char copy[1024];
    const char *parts[3] = {copy, "", ""};
    size_t count = 1;
    bool is_variable = false;

    hf_text_copy(copy, sizeof copy, text);
    for (char *at = copy; *at != '\0' && count < HF_COUNT_OF(parts); at++) {
        is_variable = *at == '{' || (is_variable && *at != '}');
        if (*at == ':' && !is_variable) {
            *at = '\0';
            parts[count++] = at + 1;
        }
    }
    const size_t modes = strlen(parts[2]);
    mount_add(
        container, document, count > 1 ? parts[0] : "", parts[count > 1], "",
        strncmp(parts[2], "ro", 2) == 0 || (modes > 3 && strcmp(parts[2] + modes - 3, ",ro") == 0));
}

static void container_add(json_t *containers, const json_t *document, const char *name,
                          const json_t *service)
{
    const json_t *tmpfs = field(service, "tmpfs");
    char text[400];
    const json_t *entry;
    size_t i;

    snprintf(text, sizeof text, "the service %.255s", name);
    json_t *container = hf_container_add(
        containers, text, hf_compose_role(service) == HF_COMPOSE_TASKMANAGER,
        field(service, "extends") == NULL && field(service, "volumes_from") == NULL);
    json_array_foreach(field(service, "volumes"), i, entry)
    {
        if (json_is_string(entry))
            short_mount_add(container, document, json_string_value(entry));
        else
            mount_add(container, document, hf_json_text(entry, "source"),
                      hf_json_text(entry, "target"),
                      hf_json_text(json_object_get(entry, "volume"), "subpath"),
                      json_is_true(json_object_get(entry, "read_only")));
    }
    for (i = 0; i < (json_is_string(tmpfs) ? 1 : json_array_size(tmpfs)); i++) {
        const char *target = json_is_string(tmpfs) ? json_string_value(tmpfs) : word_at(tmpfs, i);
        snprintf(text, sizeof text, "%.*s", (int)strcspn(target, ":"), target);
        mount_add(container, document, "", text, "", false);
    }
}

static bool has_same(const json_t *a, const json_t *b, const char *option)
{
    return json_equal(json_object_get(a, option), json_object_get(b, option));
}

json_t *hf_compose_containers(const json_t *document, const char *name)
{
    json_t *services = json_object_get(document, "services");
    json_t *containers = json_array();
    const char *unknown;
    json_auto_t *own = hf_compose_options(json_object_get(services, name), &unknown);
    bool has_other_jobmanager = false;
    const char *other;
    json_t *service;

    container_add(containers, document, name, json_object_get(services, name));
    json_object_foreach(services, other, service)
    {
        has_other_jobmanager |=
            hf_compose_role(service) == HF_COMPOSE_JOBMANAGER && strcmp(other, name) != 0;
    }
    json_object_foreach(services, other, service)
    {
        const enum hf_compose_role role = hf_compose_role(service);
        if ((role != HF_COMPOSE_JOBMANAGER && role != HF_COMPOSE_TASKMANAGER) ||
            strcmp(other, name) == 0)
            continue;
        json_auto_t *options = hf_compose_options(service, &unknown);
        /* A file can define several clusters. */
        if (!has_other_jobmanager || has_same(own, options, "high-availability.cluster-id") ||
            (role == HF_COMPOSE_TASKMANAGER &&
             (has_same(own, options, "jobmanager.rpc.address") ||
              strcmp(hf_json_text(options, "jobmanager.rpc.address"), name) == 0)))
            container_add(containers, document, other, service);
    }
    return containers;
}
