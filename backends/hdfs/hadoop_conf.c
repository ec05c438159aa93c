#include "backends/hdfs/hadoop_conf.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/text.h"

#include <errno.h>
#include <expat.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

enum {
    EXPANSIONS_MAX = 20, /* as in Hadoop */
    PATH_SIZE = 2 * HF_CONFIG_TEXT_MAX,
};

enum field { NAME, VALUE, FINAL, FIELD_COUNT };
static const char *const field_names[FIELD_COUNT] = {"name", "value", "final"};

struct parse {
    struct hf_hadoop_conf *conf;
    XML_Parser parser;
    struct hf_buf fields[FIELD_COUNT]; /* of the open property */
    struct hf_buf *open;               /* the field that receives text; NULL: none */
    unsigned depth;
    /* Why the file of the open xi:include is missing. An xi:fallback makes that acceptable. */
    struct hf_error missing;
    bool included; /* the open xi:include was read, so its xi:fallback does not apply */
    struct hf_error error;
};

static enum hf_status file_add(struct hf_hadoop_conf *conf, const char *name, struct hf_error *err);

static char *trim(char *text)
{
    text += strspn(text, " \t\r\n");
    for (size_t size = strlen(text); size > 0 && strchr(" \t\r\n", text[size - 1]) != NULL;)
        text[--size] = '\0';
    return text;
}

static bool property_set(struct hf_hadoop_conf *conf, const char *name, const char *value)
{
    if (conf->values == NULL)
        conf->values = json_object();
    return json_object_set_new_nocheck(conf->values, name, json_string_nocheck(value)) == 0;
}

/* ------------------------------------------------------------------------------------ XML */

static const char *local_name(const char *name)
{
    const char *colon = strrchr(name, ':');

    return colon != NULL ? colon + 1 : name;
}

static const char *attribute(const XML_Char **attributes, const char *name)
{
    for (; *attributes != NULL; attributes += 2) {
        if (strcmp(attributes[0], name) == 0)
            return attributes[1];
    }
    return "";
}

static void include_begin(struct parse *p, const char *href)
{
    struct hf_error why;

    if (p->conf->directory[0] == '\0' || ++p->conf->includes > HF_HADOOP_INCLUDES_MAX) {
        hf_error_set(&p->error, HF_INVALID, "more than %d included files", HF_HADOOP_INCLUDES_MAX);
        return;
    }
    enum hf_status status =
        file_add(p->conf, href + (strncmp(href, "file:", 5) == 0 ? 5 : 0), &why);
    p->included = status == HF_OK;
    if (status != HF_OK)
        *(status == HF_NOT_FOUND ? &p->missing : &p->error) = why;
}

static void start_cb(void *arg, const XML_Char *element, const XML_Char **attributes)
{
    struct parse *p = arg;
    const char *name = local_name(element);

    if (p->error.status != HF_OK || p->included) {
        p->depth++;
        return;
    }
    if (p->depth++ == 0 && strcmp(name, "configuration") != 0 && strcmp(name, "property") != 0)
        hf_error_set(&p->error, HF_INVALID, "the root element is not <configuration>");
    else if (strcmp(name, "include") == 0)
        include_begin(p, attribute(attributes, "href"));
    else if (strcmp(name, "fallback") == 0)
        p->missing.status = HF_OK;
    for (size_t i = 0; i < FIELD_COUNT; i++) {
        if (strcmp(name, "property") == 0) {
            hf_buf_clear(&p->fields[i]);
            hf_buf_append_string(&p->fields[i], attribute(attributes, field_names[i]));
        } else if (strcmp(name, field_names[i]) == 0) {
            p->open = &p->fields[i];
            hf_buf_clear(p->open);
        }
    }
}

static void text_cb(void *arg, const XML_Char *text, int size)
{
    struct parse *p = arg;

    if (p->open != NULL)
        hf_buf_append(p->open, text, (size_t)size);
}

static bool property_end(struct parse *p)
{
    struct hf_hadoop_conf *conf = p->conf;
    const char *texts[FIELD_COUNT];

    for (size_t i = 0; i < FIELD_COUNT; i++) {
        if (!hf_buf_append_u8(&p->fields[i], 0))
            return false;
        texts[i] = trim((char *)p->fields[i].data);
    }
    if (texts[VALUE][0] == '\0' || json_object_get(conf->finals, texts[NAME]) != NULL)
        return true;
    if (conf->finals == NULL)
        conf->finals = json_object();
    return property_set(conf, texts[NAME], texts[VALUE]) &&
           (strcmp(texts[FINAL], "true") != 0 ||
            json_object_set_new_nocheck(conf->finals, texts[NAME], json_true()) == 0);
}

static void end_cb(void *arg, const XML_Char *element)
{
    struct parse *p = arg;
    const char *name = local_name(element);

    p->depth--;
    p->open = NULL;
    if (p->error.status == HF_OK && strcmp(name, "include") == 0) {
        p->included = false;
        if (p->missing.status != HF_OK)
            hf_error_set(&p->error, HF_INVALID, "%s", p->missing.text);
    } else if (p->error.status == HF_OK && !p->included && strcmp(name, "property") == 0 &&
               !property_end(p)) {
        hf_error_set(&p->error, HF_NO_MEMORY, "out of memory");
    }
    if (p->error.status != HF_OK)
        XML_StopParser(p->parser, XML_FALSE);
}

/* Expat would skip an external entity, and with it the properties that it defines. */
static void entity_cb(void *arg, const XML_Char *name, int is_parameter, const XML_Char *value,
                      int size, const XML_Char *base, const XML_Char *system_id,
                      const XML_Char *public_id, const XML_Char *notation)
{
    struct parse *p = arg;

    (void)name, (void)is_parameter, (void)value, (void)size, (void)base, (void)system_id;
    (void)public_id, (void)notation;
    hf_error_set(&p->error, HF_INVALID, "entity declarations are not supported; use xi:include");
    XML_StopParser(p->parser, XML_FALSE);
}

enum hf_status hf_hadoop_conf_parse(struct hf_hadoop_conf *conf, struct hf_bytes xml,
                                    struct hf_error *err)
{
    static const XML_Memory_Handling_Suite memory = {hf_malloc, hf_realloc, hf_free};
    struct parse p = {.conf = conf, .parser = XML_ParserCreate_MM(NULL, &memory, NULL)};

    hf_assert(xml.size <= HF_HADOOP_FILE_MAX);
    if (p.parser == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    for (size_t i = 0; i < FIELD_COUNT; i++)
        hf_buf_init(&p.fields[i], 2 * (size_t)HF_HADOOP_FILE_MAX);
    XML_SetUserData(p.parser, &p);
    XML_SetElementHandler(p.parser, start_cb, end_cb);
    XML_SetCharacterDataHandler(p.parser, text_cb);
    XML_SetEntityDeclHandler(p.parser, entity_cb);
    if (XML_Parse(p.parser, (const char *)xml.data, (int)xml.size, 1) != XML_STATUS_OK &&
        p.error.status == HF_OK)
        hf_error_set(&p.error, HF_INVALID, "%s", XML_ErrorString(XML_GetErrorCode(p.parser)));
    if (p.error.status != HF_OK)
        hf_error_set(err, p.error.status, "line %lu: %s", XML_GetCurrentLineNumber(p.parser),
                     p.error.text);
    for (size_t i = 0; i < FIELD_COUNT; i++)
        hf_buf_release(&p.fields[i]);
    XML_ParserFree(p.parser);
    return p.error.status;
}

/* ---------------------------------------------------------------------------------- files */

/* HF_NOT_FOUND: the file does not exist. */
static enum hf_status file_add(struct hf_hadoop_conf *conf, const char *name, struct hf_error *err)
{
    hf_auto_buf struct hf_buf xml = HF_BUF(HF_HADOOP_FILE_MAX);
    enum hf_status status = HF_OK;
    char path[PATH_SIZE];
    char piece[4096];
    size_t size;

    snprintf(path, sizeof path, "%s%s%.1000s", name[0] == '/' ? "" : conf->directory,
             name[0] == '/' ? "" : "/", name);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return hf_error_set(err, errno == ENOENT ? HF_NOT_FOUND : HF_INVALID, "%.300s: %s", path,
                            strerror(errno));
    while (!feof(file) && !ferror(file) && xml.failed == HF_OK) {
        size = fread(piece, 1, sizeof piece, file);
        hf_buf_append(&xml, piece, size);
    }
    if (ferror(file))
        status = hf_error_set(err, HF_INVALID, "%s", strerror(errno));
    else if (xml.failed != HF_OK)
        status = hf_error_set(err, HF_INVALID, "larger than %d bytes", HF_HADOOP_FILE_MAX);
    fclose(file);
    if (status == HF_OK && xml.size > 0)
        status = hf_hadoop_conf_parse(conf, hf_buf_bytes(&xml), err);
    return status == HF_OK ? HF_OK : hf_error_wrap(err, status, "%.300s", path);
}

static bool directory_try(struct hf_hadoop_conf *conf, const char *parent, const char *name)
{
    snprintf(conf->directory, sizeof conf->directory, "%s%s", hf_text_or(parent, ""), name);
    return hf_text_or(parent, NULL) != NULL && access(conf->directory, F_OK) == 0;
}

/* A directory that is named is used even if it does not exist: another one may describe another
 * cluster. */
static void directory_find(struct hf_hadoop_conf *conf, const struct hf_config *config)
{
    const char *named = hf_text_or(config->hdfs_conf_dir, getenv("HADOOP_CONF_DIR"));

    if (hf_text_or(named, NULL) != NULL)
        snprintf(conf->directory, sizeof conf->directory, "%s", named);
    else if (!directory_try(conf, getenv("HADOOP_HOME"), "/etc/hadoop") &&
             !directory_try(conf, getenv("HADOOP_HOME"), "/conf") &&
             !directory_try(conf, "/etc/hadoop", "/conf"))
        conf->directory[0] = '\0';
}

enum hf_status hf_hadoop_conf_load(struct hf_hadoop_conf *conf, const struct hf_config *config,
                                   struct hf_error *err)
{
    const char *const files[] = {"core-site.xml",
                                 conf->is_for_yarn ? "yarn-site.xml" : "hdfs-site.xml"};
    hf_auto_free char *overrides = hf_strdup(config->hadoop_properties);
    bool has_memory = overrides != NULL;
    struct hf_error why;

    directory_find(conf, config);
    for (size_t i = 0; conf->directory[0] != '\0' && i < HF_COUNT_OF(files); i++) {
        enum hf_status status = file_add(conf, files[i], &why);
        if (status != HF_OK && status != HF_NOT_FOUND)
            return hf_error_set(err, status, "%s", why.text);
    }
    for (char *rest = overrides; has_memory && rest != NULL;) {
        char *value = strsep(&rest, "\n");
        const char *name = strsep(&value, "=");
        has_memory = value == NULL || property_set(conf, name, trim(value));
    }
    return has_memory ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

void hf_hadoop_conf_release(struct hf_hadoop_conf *conf)
{
    json_decref(conf->values);
    json_decref(conf->finals);
    conf->values = conf->finals = NULL;
}

/* --------------------------------------------------------------------------------- values */

/* `name` is what stands between "${" and "}". NULL: it has no value. */
static const char *variable_value(const struct hf_hadoop_conf *conf, char *name)
{
    if (strncmp(name, "env.", 4) != 0)
        return json_string_value(json_object_get(conf->values, name));
    char *fallback = strstr(name, ":-");
    if (fallback == NULL)
        return getenv(name + 4);
    *fallback = '\0';
    return hf_text_or(getenv(name + 4), fallback + 2);
}

bool hf_hadoop_expand(const struct hf_hadoop_conf *conf, char text[HF_HADOOP_VALUE_SIZE])
{
    char name[HF_HADOOP_VALUE_SIZE];
    char result[HF_HADOOP_VALUE_SIZE];

    for (int i = 0; i < EXPANSIONS_MAX; i++) {
        const char *begin = strstr(text, "${");
        const char *end = begin != NULL ? strchr(begin, '}') : NULL;
        if (end == NULL)
            break;
        snprintf(name, sizeof name, "%.*s", (int)(end - begin - 2), begin + 2);
        const char *value = variable_value(conf, name);
        if (value == NULL)
            break;
        if ((size_t)snprintf(result, sizeof result, "%.*s%s%s", (int)(begin - text), text, value,
                             end + 1) >= sizeof result)
            return false;
        memcpy(text, result, strlen(result) + 1);
    }
    return true;
}

bool hf_hadoop_get(const struct hf_hadoop_conf *conf, char out[HF_HADOOP_VALUE_SIZE],
                   const char *name_format, ...)
{
    char name[HF_HADOOP_VALUE_SIZE];
    const char *key;
    json_t *other;
    va_list args;

    va_start(args, name_format);
    vsnprintf(name, sizeof name, name_format, args);
    va_end(args);
    const char *value = hf_json_text(conf->values, name);
    json_object_foreach(conf->values, key, other)
    {
        if (value[0] == '\0' && strcasecmp(key, name) == 0)
            value = json_string_value(other);
    }
    if ((size_t)snprintf(out, HF_HADOOP_VALUE_SIZE, "%s", value) >= HF_HADOOP_VALUE_SIZE ||
        !hf_hadoop_expand(conf, out))
        out[0] = '\0';
    return out[0] != '\0';
}
