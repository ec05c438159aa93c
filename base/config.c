/* The settings: one table (base/config.h), and everything that is made from it.
 *
 * A value goes through number_parse() or text_check(), wherever it comes from: a YAML file
 * (hf_config_load), `-D key=value`, or a test. Relations between settings are checked once, by
 * hf_config_check, when all are known.
 *
 * The file is read with libyaml's events, not as a tree: a file of settings is one flat
 * mapping, and every error can name its line. */
#include "base/config.h"

#include "base/config_forms.h"
#include "base/config_mirror.h"
#include "base/config_usage.h"
#include "base/encoding.h"
#include "base/memory.h"
#include "base/quantity.h"
#include "base/redact.h"
#include "base/roff.h"
#include "base/secret_text.h"
#include "base/text.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>
#include <yaml.h>

/* How a value is stored. A SECRET is a STRING that is printed as "***". */
enum kind { KIND_STRING, KIND_SECRET, KIND_UINT, KIND_BYTES, KIND_MSEC, KIND_BOOL };

/* One setting. `offset` is the place of its field in struct hf_config; `low` and `high` bound a
 * number, or the length of a text. */
struct row {
    enum kind kind;
    size_t offset;
    const char *key;
    const char *fallback_text; /* STRING, SECRET */
    uint64_t fallback;
    uint64_t low;
    uint64_t high;
    const char *text;
    const char *type; /* for the reference */
    enum hf_config_form form;
    enum hf_config_file_kind file;
    /* For HF_FORM_CHOICE. */
    const char *values;
    const char *synonyms;
    bool is_checked_by_backend;
    bool is_long; /* the field is a pointer */
};

/* ROW_<kind> expands to the fields of that kind, followed by the macro that takes the default. */
#define TEXT_DEFAULT(value) .fallback_text = value
#define NUMBER_DEFAULT(value) .fallback = value
#define TEXT_ROW(type_, ...) .kind = KIND_STRING, .type = type_, __VA_ARGS__, TEXT_DEFAULT
#define ROW_UINT .kind = KIND_UINT, .type = "integer", NUMBER_DEFAULT
#define ROW_BYTES .kind = KIND_BYTES, .type = "size", NUMBER_DEFAULT
#define ROW_MSEC .kind = KIND_MSEC, .type = "duration", NUMBER_DEFAULT
#define ROW_BOOL .kind = KIND_BOOL, .type = "boolean", NUMBER_DEFAULT
#define ROW_SECRET .kind = KIND_SECRET, .type = "secret", TEXT_DEFAULT
#define ROW_STRING TEXT_ROW("string", .form = HF_FORM_TEXT)
#define ROW_LIST TEXT_ROW("list", .form = HF_FORM_LIST)
#define ROW_LONG_STRING .is_long = true, ROW_STRING
#define ROW_LONG_LIST .is_long = true, ROW_LIST
#define ROW_ADDRESS TEXT_ROW("address", .form = HF_FORM_ADDRESS)
#define ROW_LISTEN_ADDRESS TEXT_ROW("address", .form = HF_FORM_LISTEN_ADDRESS)
#define ROW_STORAGE_URI TEXT_ROW("URI", .form = HF_FORM_STORAGE_URI)
#define ROW_FILE TEXT_ROW("file", .file = HF_CONFIG_PUBLIC_FILE)
#define ROW_SECRET_FILE TEXT_ROW("secret file", .file = HF_CONFIG_SECRET_FILE)
#define ROW_CERTIFICATE_FILE TEXT_ROW("file", .file = HF_CONFIG_CERTIFICATE_FILE)
#define ROW_CA_FILE TEXT_ROW("file", .file = HF_CONFIG_CA_FILE)
#define ROW_CHOICE(values_, synonyms_) \
    TEXT_ROW("choice", .form = HF_FORM_CHOICE, .values = values_, .synonyms = synonyms_)
#define ROW_BACKEND_CHOICE(values, synonyms) \
    .is_checked_by_backend = true, ROW_CHOICE(values, synonyms)
#define ROW(kind, name, key_, value, low_, high_, text_) \
    {.offset = offsetof(struct hf_config, name),         \
     .key = key_,                                        \
     .low = low_,                                        \
     .high = high_,                                      \
     .text = text_,                                      \
     ROW_##kind(value)},
static const struct row rows[] = {HF_CONFIG_TABLE(ROW)};

/* A unit with its factor. Tables are ordered from the largest, so that 60000 is printed as
 * 1min. */
struct unit {
    const char *name;
    uint64_t factor;
};
static const struct unit byte_units[] = {{"GiB", 1024 * HF_MIB},
                                         {"MiB", HF_MIB},
                                         {"KiB", HF_KIB},
                                         {"B", 1},
                                         {NULL, 0}};
/* Of two names with one factor, the first is printed. */
static const struct unit time_units[] = {{"d", HF_DAY}, {"h", 3600 * HF_SEC}, {"min", 60 * HF_SEC},
                                         {"s", HF_SEC}, {"sec", HF_SEC},      {"ms", 1},
                                         {NULL, 0}};

/* A row for each of Flink's names that is accepted. */
static const struct {
    const char *alias;
    const char *key;
} aliases[] = {
#define ALIAS(alias, key) {alias, key},
    HF_CONFIG_ALIASES(ALIAS)};

/* By the setting's own name or Flink's; NULL: there is none. */
static const struct row *row_of(const char *name)
{
    for (size_t i = 0; i < HF_COUNT_OF(aliases); i++) {
        if (strcmp(aliases[i].alias, name) == 0)
            name = aliases[i].key;
    }
    for (size_t i = 0; i < HF_COUNT_OF(rows); i++) {
        if (strcmp(rows[i].key, name) == 0)
            return &rows[i];
    }
    return NULL;
}

static bool is_text(const struct row *row)
{
    return row->kind == KIND_STRING || row->kind == KIND_SECRET;
}

/* The field in the struct. The cast from const is safe: only functions that were given a config
 * to change write to it. */
static void *field_at(const struct hf_config *config, const struct row *row)
{
    return (char *)(uintptr_t)config + row->offset;
}

static uint64_t *number_at(const struct hf_config *config, const struct row *row)
{
    return field_at(config, row);
}

static const char *text_at(const struct hf_config *config, const struct row *row)
{
    return row->is_long ? *(const char **)field_at(config, row) : field_at(config, row);
}

void hf_config_init(struct hf_config *config)
{
    config->from_files = 0;
    config->hadoop_properties[0] = config->zookeeper_identity[0] = '\0';
    memset(config->is_given, 0, sizeof config->is_given);
    for (size_t i = 0; i < HF_COUNT_OF(rows); i++) {
        if (rows[i].is_long)
            *(const char **)field_at(config, &rows[i]) = rows[i].fallback_text;
        else if (is_text(&rows[i]))
            snprintf(field_at(config, &rows[i]), HF_CONFIG_TEXT_MAX, "%s", rows[i].fallback_text);
        else
            *number_at(config, &rows[i]) = rows[i].fallback;
    }
}

/* Numbers without a unit have a table without entries, so that no caller has to know them. */
static const struct unit *units_of(enum kind kind)
{
    static const struct unit none[] = {{NULL, 0}};

    return kind == KIND_BYTES ? byte_units : kind == KIND_MSEC ? time_units : none;
}

/* Writes a number so that number_parse reads it back: in the largest unit that leaves no rest. */
static void number_text(enum kind kind, uint64_t value, char *out, size_t size)
{
    if (kind == KIND_BOOL) {
        snprintf(out, size, "%s", value != 0 ? "true" : "false");
        return;
    }
    for (const struct unit *unit = units_of(kind); unit->name != NULL; unit++) {
        if (value >= unit->factor && value % unit->factor == 0 && value > 0) {
            snprintf(out, size, "%" PRIu64 "%s", value / unit->factor, unit->name);
            return;
        }
    }
    snprintf(out, size, "%" PRIu64, value);
}

/* The numbers of a row, as its messages and the documentation show them. */
struct row_text {
    char fallback[32];
    char low[32];
    char high[32];
};

static struct row_text row_text(const struct row *row)
{
    struct row_text text;

    number_text(row->kind, row->fallback, text.fallback, sizeof text.fallback);
    number_text(row->kind, row->low, text.low, sizeof text.low);
    number_text(row->kind, row->high, text.high, sizeof text.high);
    return text;
}

static bool number_parse(enum kind kind, const char *text, uint64_t *out)
{
    bool truth = false;

    switch (kind) {
    case KIND_BOOL:
        if (!hf_truth_parse(text, &truth))
            return false;
        *out = truth;
        return true;
    case KIND_MSEC:
        return hf_time_parse(text, 1, out);
    case KIND_BYTES:
        return hf_size_parse(text, out);
    default:
        return hf_count_parse(text, out);
    }
}

/* The error names the setting that is nearest in spelling, if one is near. */
static enum hf_status unknown_key(const char *key, struct hf_error *err)
{
    /* Beyond three changes a suggestion is rather another setting than a typing error. */
    struct hf_text_near near = {.typed = key, .distance = 4};

    for (size_t i = 0; i < HF_COUNT_OF(rows); i++)
        hf_text_near(&near, rows[i].key);
    if (near.word != NULL)
        return hf_error_set(err, HF_INVALID, "unknown setting '%s'; did you mean '%s'?", key,
                            near.word);
    return hf_error_set(err, HF_INVALID,
                        "unknown setting '%s'; docs/reference/settings.md lists them", key);
}

/* Bytes of the character at the beginning of the text, if YAML shows it as it is; 0 if not.
 * Excluded are control characters, the line ends of Unicode, the byte order mark and code points
 * that are no characters: a printed value with one of them could not be read back. */
static size_t printable_size(const char *text)
{
    unsigned c = hf_text_code(text);

    if (c < ' ' || (c >= 0x7f && c < 0xa0) || c == 0x2028 || c == 0x2029 || c == 0xfeff ||
        (c & 0xfffe) == 0xfffe)
        return 0;
    return hf_text_character(text);
}

/* The length is counted in bytes. Only text that YAML can show is taken, so that
 * hf_config_print writes a file which can be read back. */
static enum hf_status text_check(const struct row *row, const char *value, struct hf_error *err)
{
    const char *at = value;
    size_t size = strlen(value);

    if (size < row->low || size > row->high)
        return hf_error_set(err, HF_INVALID,
                            "%s: '%.64s' must be %" PRIu64 " to %" PRIu64 " bytes long", row->key,
                            row->kind == KIND_SECRET ? "***" : value, row->low, row->high);
    while (printable_size(at) > 0)
        at += printable_size(at);
    if (*at != '\0')
        return hf_error_set(err, HF_INVALID,
                            "%s: byte %zu (0x%02x) is not a printable character in UTF-8", row->key,
                            (size_t)(at - value) + 1, (unsigned char)*at);
    return HF_OK;
}

/* A text that is refused leaves `out` as it was. */
static enum hf_status text_set(char *out, const struct row *row, const char *value,
                               struct hf_error *err)
{
    char tidy[HF_CONFIG_TEXT_MAX];
    enum hf_status status = text_check(row, value, err);

    if (status != HF_OK)
        return status;
    if (row->kind == KIND_SECRET) {
        snprintf(out, HF_CONFIG_SECRET_MAX, "%s", value);
        return HF_OK;
    }
    snprintf(tidy, sizeof tidy, "%s", value);
    hf_config_tidy(row->form, row->synonyms, tidy);
    if (row->form == HF_FORM_CHOICE && !row->is_checked_by_backend &&
        !hf_config_is_one_of(row->values, tidy))
        return hf_error_set(err, HF_INVALID, "%s: '%.64s' is not one of %s", row->key, value,
                            row->values);
    memcpy(out, tidy, sizeof tidy);
    return HF_OK;
}

/* Long texts are never freed, so that a configuration can be copied and needs no release. Each is
 * kept once, so a reload of unchanged settings takes no memory. */
static struct long_text {
    struct long_text *next;
    char text[];
} * long_texts;

static enum hf_status long_text_set(const char **out, const struct row *row, const char *value,
                                    struct hf_error *err)
{
    enum hf_status status = text_check(row, value, err);
    size_t size = strlen(value) + 1;

    if (status != HF_OK)
        return status;
    if (strcmp(value, row->fallback_text) == 0) {
        *out = row->fallback_text; /* equal settings have equal bytes */
        return HF_OK;
    }
    struct long_text *made = hf_malloc(sizeof *made + size);
    if (made == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "%s: no memory for the value", row->key);
    memcpy(made->text, value, size);
    if (row->form == HF_FORM_LIST)
        hf_config_list_tidy(made->text);
    struct long_text *known = long_texts;
    while (known != NULL && strcmp(known->text, made->text) != 0)
        known = known->next;
    if (known != NULL) {
        hf_free(made);
    } else {
        made->next = long_texts;
        known = long_texts = made;
    }
    *out = known->text;
    return HF_OK;
}

bool hf_config_is_secret(const char *key)
{
    const struct row *row = row_of(key);

    return row != NULL && row->kind == KIND_SECRET;
}

bool hf_config_has_secret(const struct hf_config *config)
{
    for (size_t i = 0; i < HF_COUNT_OF(rows); i++) {
        if (rows[i].kind == KIND_SECRET && text_at(config, &rows[i])[0] != '\0')
            return true;
    }
    return false;
}

bool hf_config_next_file(const struct hf_config *config, size_t *cursor, struct hf_config_file *out)
{
    while (*cursor < HF_COUNT_OF(rows)) {
        const struct row *row = &rows[(*cursor)++];
        if (row->file != HF_CONFIG_NO_FILE && text_at(config, row)[0] != '\0') {
            *out = (struct hf_config_file){row->key, text_at(config, row), row->file};
            return true;
        }
    }
    return false;
}

/* An unknown setting is refused, not ignored: a typing error would leave a default in force
 * unseen. */
enum hf_status hf_config_set(struct hf_config *config, const char *key, const char *value,
                             struct hf_error *err)
{
    static const char *const what[] = {
        [KIND_UINT] = "a number", [KIND_BYTES] = "a size", [KIND_MSEC] = "a time"};
    const struct row *row = row_of(key);
    enum hf_status status = HF_OK;
    uint64_t number = 0;

    if (row == NULL)
        return unknown_key(key, err);
    if (row->file == HF_CONFIG_SECRET_FILE && hf_secret_is_pasted(value))
        return hf_error_set(err, HF_INVALID, "%s: " HF_SECRET_NOT_A_PATH, row->key);
    if (strcmp(row->key, "store") == 0 && hf_secret_is_in_uri(value))
        return hf_error_set(err, HF_INVALID, "store: " HF_SECRET_IN_URI);
    /* Only the periods for which something is kept can last for years. */
    if (row->kind == KIND_MSEC && row->high > 365 * HF_DAY && hf_time_may_mean_months(value))
        return hf_error_set(err, HF_INVALID, "%s: '%.64s' " HF_TIME_IS_AMBIGUOUS, row->key, value);
    if (is_text(row)) {
        status = row->is_long ? long_text_set(field_at(config, row), row, value, err)
                              : text_set(field_at(config, row), row, value, err);
    } else if (number_parse(row->kind, value, &number) && number >= row->low &&
               number <= row->high) {
        *number_at(config, row) = number;
    } else if (row->kind == KIND_BOOL) {
        status = hf_error_set(err, HF_INVALID, "%s: '%.64s' is not true or false", row->key, value);
    } else {
        struct row_text text = row_text(row);
        status = hf_error_set(err, HF_INVALID, "%s: '%.64s' is not %s from %s to %s", row->key,
                              value, what[row->kind], text.low, text.high);
    }
    config->is_given[row - rows] |= status == HF_OK;
    return status;
}

/* `null` of YAML, which charts and yq write for a value that nobody has set. */
static bool is_null(const char *text)
{
    return strcmp(text, "~") == 0 || strcasecmp(text, "null") == 0;
}

enum hf_status hf_config_set_plain(struct hf_config *config, const char *key, const char *value,
                                   struct hf_error *err)
{
    return is_null(value) && row_of(key) != NULL ? HF_OK : hf_config_set(config, key, value, err);
}

/* "log.level" as HOLDFASTD_LOG_LEVEL. */
static bool is_variable_of(const char *name, size_t size, const char *key)
{
    if (strlen(key) != size)
        return false;
    for (size_t i = 0; i < size; i++) {
        char c = key[i] == '.' || key[i] == '-' ? '_' : (char)toupper((unsigned char)key[i]);
        if (name[i] != c)
            return false;
    }
    return true;
}

/* A pod gets HOLDFASTD_SERVICE_HOST and HOLDFASTD_PORT… when a Service is called holdfastd. */
enum hf_status hf_config_environment(struct hf_config *config, char *const *variables,
                                     const char **out_unknown, struct hf_error *err)
{
    static const char prefix[] = "HOLDFASTD_";
    enum hf_status status = HF_OK;

    *out_unknown = NULL;
    for (; *variables != NULL && status == HF_OK; variables++) {
        const char *name = *variables + sizeof prefix - 1;
        const char *value = strchr(*variables, '=');
        size_t i = 0;
        if (strncmp(*variables, prefix, sizeof prefix - 1) != 0 || value == NULL || value < name)
            continue;
        while (i < HF_COUNT_OF(rows) && !is_variable_of(name, (size_t)(value - name), rows[i].key))
            i++;
        if (i < HF_COUNT_OF(rows) && value[1] != '\0')
            status = hf_config_set_plain(config, rows[i].key, value + 1, err);
        else if (i == HF_COUNT_OF(rows) && strncmp(name, "SERVICE_", 8) != 0 &&
                 strncmp(name, "PORT", 4) != 0)
            *out_unknown = *variables;
    }
    return status;
}

void hf_config_difference(const struct hf_config *a, const struct hf_config *b, char *out,
                          size_t size)
{
    size_t used = 0;

    out[0] = '\0';
    for (size_t i = 0; i < HF_COUNT_OF(rows) && used < size; i++) {
        const struct row *row = &rows[i];
        bool same = is_text(row) ? strcmp(text_at(a, row), text_at(b, row)) == 0
                                 : *number_at(a, row) == *number_at(b, row);
        if (!same && !(row->kind == KIND_SECRET && text_at(b, row)[0] == '\0'))
            used +=
                (size_t)snprintf(out + used, size - used, "%s%s", used > 0 ? ", " : "", row->key);
    }
}

/* ---------------------------------------------------------------------------- YAML */

/* One file on its way through the parser. */
struct load {
    struct hf_config *config;
    const char *path;
    FILE *file;
    size_t left; /* bytes that may still be read */
    bool too_large;
    const char *hidden; /* of hf_encoding_hidden */
    /* Settings that the file has given: a second one would silently win. */
    bool seen[HF_COUNT_OF(rows)];
    char key[128];
    int documents;
    int depth;
    bool has_key; /* a key was read and its value comes next */
};

/* libyaml's reader, with a bound, since the path may name a device or a pipe without an end.
 * Asks for one byte more than is allowed, to see whether there is more. */
static int load_read(void *arg, unsigned char *buffer, size_t size, size_t *out_size)
{
    struct load *load = arg;

    *out_size = fread(buffer, 1, size <= load->left ? size : load->left + 1, load->file);
    load->too_large = *out_size > load->left;
    load->left -= load->too_large ? 0 : *out_size;
    if (load->hidden == NULL)
        load->hidden = hf_encoding_hidden((struct hf_bytes){buffer, *out_size});
    return !load->too_large && !ferror(load->file);
}

/* Puts "file:line: " in front. libyaml counts lines from 0. */
static enum hf_status load_error(const struct load *load, const yaml_mark_t *at, const char *what,
                                 struct hf_error *err)
{
    return hf_error_set(err, HF_INVALID, "%s:%zu: %s", load->path, at->line + 1, what);
}

/* In quotes null is a text. `key:` alone is null as well, where an empty text is no value. */
static bool is_unset(const yaml_event_t *event, const struct row *row)
{
    const char *text = (const char *)event->data.scalar.value;

    return event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
           (is_null(text) || (text[0] == '\0' && (!is_text(row) || row->low > 0)));
}

/* In a flat mapping, scalars are keys and values in turn. */
static enum hf_status load_scalar(struct load *load, const yaml_event_t *event,
                                  struct hf_error *err)
{
    const char *text = (const char *)event->data.scalar.value;
    struct hf_error inner;

    /* A value with a NUL inside would be cut there without a word. */
    if (strlen(text) != event->data.scalar.length)
        return load_error(load, &event->start_mark, "a value contains a NUL byte", err);
    if (load->depth == 0)
        return load_error(load, &event->start_mark,
                          load->hidden != NULL
                              ? load->hidden
                              : "the file must be a mapping of settings (key: value)",
                          err);
    if (!load->has_key) {
        if (strlen(text) >= sizeof load->key)
            return load_error(load, &event->start_mark, "a setting's name is too long", err);
        snprintf(load->key, sizeof load->key, "%s", text);
        load->has_key = true;
        return HF_OK;
    }
    load->has_key = false;
    const struct row *row = row_of(load->key);
    enum hf_status status = HF_OK;
    /* Also found when one is given under Flink's name and the other under ours. */
    if (row != NULL && load->seen[row - rows])
        status = hf_error_set(&inner, HF_INVALID, "the setting is given twice: %s", load->key);
    else if (row == NULL || !is_unset(event, row))
        status = hf_config_set(load->config, load->key, text, &inner);
    if (row != NULL) {
        load->seen[row - rows] = true;
        load->config->from_files++;
    }
    return status == HF_OK ? HF_OK : load_error(load, &event->start_mark, inner.text, err);
}

/* Refuses everything of YAML that a list of settings does not need. */
static enum hf_status load_event(struct load *load, const yaml_event_t *event, struct hf_error *err)
{
    switch (event->type) {
    case YAML_DOCUMENT_START_EVENT:
        if (load->documents++ > 0)
            return load_error(
                load, &event->start_mark,
                "found a second YAML document; the file must contain a single mapping of settings",
                err);
        return HF_OK;
    case YAML_MAPPING_START_EVENT:
        if (load->depth++ > 0)
            return load_error(load, &event->start_mark,
                              "settings cannot be nested; write a.b: value", err);
        return HF_OK;
    case YAML_MAPPING_END_EVENT:
        load->depth--;
        return HF_OK;
    case YAML_SEQUENCE_START_EVENT:
        return load_error(load, &event->start_mark,
                          "YAML lists are not supported; separate the entries with commas", err);
    case YAML_ALIAS_EVENT:
        return load_error(load, &event->start_mark, "aliases are not supported", err);
    case YAML_SCALAR_EVENT:
        return load_scalar(load, event, err);
    default:
        return HF_OK;
    }
}

/* Why the parser stopped. Our own reader's reasons come first, since libyaml reports them only
 * as a failed read. */
static enum hf_status load_problem(const struct load *load, const yaml_parser_t *parser,
                                   struct hf_error *err)
{
    if (load->too_large)
        return hf_error_set(err, HF_INVALID, "%s: larger than %d bytes", load->path,
                            HF_CONFIG_FILE_MAX);
    if (ferror(load->file))
        return hf_error_set(err, HF_INVALID, "%s: %s", load->path, strerror(errno));
    if (parser->error == YAML_MEMORY_ERROR)
        return hf_error_set(err, HF_NO_MEMORY, "%s: no memory to read it", load->path);
    if (parser->error == YAML_READER_ERROR)
        return hf_error_set(err, HF_INVALID, "%s: byte %zu: %s", load->path, parser->problem_offset,
                            parser->problem);
    const char *problem = parser->problem != NULL ? parser->problem : "not YAML";
    if (load->hidden != NULL)
        problem = load->hidden;
    else if (strncmp(problem, "mapping values are not allowed", 30) == 0)
        problem = "a value that contains a colon must be put in quotes";
    return load_error(load, &parser->problem_mark, problem, err);
}

enum hf_status hf_config_load(struct hf_config *config, const char *path, struct hf_error *err)
{
    struct load load = {.config = config, .path = path, .left = HF_CONFIG_FILE_MAX};
    enum hf_status status = HF_OK;
    yaml_parser_t parser;
    bool done = false;

    load.file = fopen(path, "re");
    if (load.file == NULL)
        return hf_error_set(err, HF_INVALID, "%s: %s", path, strerror(errno));
    if (!yaml_parser_initialize(&parser)) {
        fclose(load.file);
        return hf_error_set(err, HF_NO_MEMORY, "%s: no memory to read it", path);
    }
    yaml_parser_set_input(&parser, load_read, &load);
    while (!done && status == HF_OK) {
        yaml_event_t event;
        if (!yaml_parser_parse(&parser, &event)) {
            status = load_problem(&load, &parser, err);
            break;
        }
        status = load_event(&load, &event, err);
        done = event.type == YAML_STREAM_END_EVENT;
        yaml_event_delete(&event);
    }
    yaml_parser_delete(&parser);
    fclose(load.file);
    return status;
}

/* ------------------------------------------------------------------------- implied */

/* With ZooKeeper clients at a port of its own, the daemon looks after their clusters as after all
 * others. */
static const char *const implied[] = {"orphans.zookeeper.quorum", "observe.known"};

static bool is_implied(const struct hf_config *config, const struct row *row)
{
    bool is_one = false;

    for (size_t i = 0; i < HF_COUNT_OF(implied); i++)
        is_one = is_one || strcmp(implied[i], row->key) == 0;
    return is_one && !config->is_given[row - rows] && config->door_listen[0] != '\0' &&
           config->door_upstream[0] == '\0';
}

void hf_config_imply(struct hf_config *config)
{
    for (size_t i = 0; i < HF_COUNT_OF(rows); i++) {
        if (!is_implied(config, &rows[i]))
            continue;
        if (is_text(&rows[i]))
            hf_config_own_door(config, field_at(config, &rows[i]), HF_CONFIG_TEXT_MAX);
        else
            *number_at(config, &rows[i]) = true;
    }
}

bool hf_config_is_given(const struct hf_config *config, const char *key)
{
    for (size_t i = 0; i < HF_COUNT_OF(rows); i++) {
        if (strcmp(rows[i].key, key) == 0)
            return config->is_given[i];
    }
    return false;
}

void hf_config_implied(const struct hf_config *config, char *out, size_t size)
{
    size_t used = 0;

    out[0] = '\0';
    for (size_t i = 0; i < HF_COUNT_OF(rows) && used < size; i++) {
        if (is_implied(config, &rows[i]))
            used += (size_t)snprintf(out + used, size - used, "%s%s: %s", used > 0 ? ", " : "",
                                     rows[i].key,
                                     is_text(&rows[i]) ? text_at(config, &rows[i]) : "true");
    }
}

/* ----------------------------------------------------------------------------- checks */

/* Settings of alerts that need or exclude each other. Found at the start rather than when the
 * first alert cannot be sent. */
static enum hf_status alerts_check(const struct hf_config *config, struct hf_error *err)
{
    const char *server = config->alerts_email_server;

    if (config->alerts_webhook_url[0] == '\0' &&
        (config->alerts_webhook_template[0] != '\0' || config->alerts_webhook_token[0] != '\0'))
        return hf_error_set(err, HF_INVALID,
                            "alerts.webhook.template-file and alerts.webhook.token-file need "
                            "alerts.webhook.url-file");
    if (config->alerts_dingtalk_url[0] == '\0' && config->alerts_dingtalk_secret[0] != '\0')
        return hf_error_set(err, HF_INVALID,
                            "alerts.dingtalk.secret-file needs alerts.dingtalk.url-file");
    if (config->alerts_feishu_url[0] == '\0' && config->alerts_feishu_secret[0] != '\0')
        return hf_error_set(err, HF_INVALID,
                            "alerts.feishu.secret-file needs alerts.feishu.url-file");
    if (server[0] == '\0')
        return HF_OK;
    if (strncmp(server, "smtp://", 7) != 0 && strncmp(server, "smtps://", 8) != 0)
        return hf_error_set(err, HF_INVALID,
                            "alerts.email.server: '%.64s' must start with smtp:// or smtps://",
                            server);
    if (strchr(server, '@') != NULL)
        return hf_error_set(err, HF_INVALID,
                            "alerts.email.server: the URL must not contain credentials; use "
                            "alerts.email.user and alerts.email.password-file");
    if (config->alerts_email_from[0] == '\0' || config->alerts_email_to[0] == '\0')
        return hf_error_set(err, HF_INVALID,
                            "alerts.email.server needs alerts.email.from and alerts.email.to");
    if ((config->alerts_email_user[0] == '\0') != (config->alerts_email_password[0] == '\0'))
        return hf_error_set(
            err, HF_INVALID,
            "alerts.email.user and alerts.email.password-file must be set together");
    if (config->alerts_email_user[0] != '\0' && config->alerts_email_plain)
        return hf_error_set(err, HF_INVALID,
                            "alerts.email.user cannot be combined with "
                            "alerts.email.allow-plaintext: the password is never sent unencrypted");
    return HF_OK;
}

/* "a, b", with names as Kubernetes allows them (RFC 1123 labels, at most 63 characters). An
 * empty entry is refused, since it would stand for all namespaces. */
static bool is_list_of_namespaces(const char *list)
{
    for (;;) {
        size_t size = strspn(list, "abcdefghijklmnopqrstuvwxyz0123456789-");
        if (size == 0 || size > 63)
            return false;
        list += size + strspn(list + size, " ");
        if (*list == '\0')
            return true;
        if (*list++ != ',')
            return false;
        list += strspn(list, " ");
    }
}

static enum hf_status door_check(const struct hf_config *config, struct hf_error *err)
{
    if (config->door_timeout_min > config->door_timeout_max)
        return hf_error_set(err, HF_INVALID,
                            "door.session-timeout-min is greater than door.session-timeout-max");
    if (config->door_listen[0] == '\0' && config->door_upstream[0] != '\0')
        return hf_error_set(err, HF_INVALID,
                            "door.upstream needs door.listen, for example 0.0.0.0:2181");
    if (config->door_tls && config->door_upstream[0] != '\0')
        return hf_error_set(
            err, HF_INVALID,
            "door.tls applies only to server mode and cannot be combined with door.upstream");
    if (config->door_tls && config->tls_certificate[0] == '\0')
        return hf_error_set(err, HF_INVALID, "door.tls needs listen.tls.certificate-file");
    if (config->door_credentials && config->door_upstream[0] != '\0')
        return hf_error_set(err, HF_INVALID,
                            "door.credentials cannot be combined with door.upstream: in proxy "
                            "mode, the ZooKeeper servers authenticate clients");
    if (config->door_credentials && config->access_file[0] == '\0')
        return hf_error_set(err, HF_INVALID, "door.credentials needs security.access-file");
    if (config->door_keytab[0] != '\0' &&
        (config->door_listen[0] == '\0' || config->door_upstream[0] != '\0'))
        return hf_error_set(err, HF_INVALID,
                            "door.kerberos.keytab requires door.listen without door.upstream: "
                            "ZooKeeper servers have their own keytabs");
    if (config->door_principal[0] != '\0' && config->door_keytab[0] == '\0')
        return hf_error_set(err, HF_INVALID, "door.kerberos.principal needs door.kerberos.keytab");
    size_t root_size = strlen(config->door_path_root);
    if (config->door_path_root[0] != '/' ||
        (root_size > 1 && config->door_path_root[root_size - 1] == '/'))
        return hf_error_set(err, HF_INVALID,
                            "door.path.root: '%s' must start with a slash and must not end with "
                            "one, for example /flink",
                            config->door_path_root);
    return HF_OK;
}

enum hf_status hf_config_check(const struct hf_config *config, struct hf_error *err)
{
    if (config->session_ttl_min > config->session_ttl_max)
        return hf_error_set(err, HF_INVALID, "session.ttl-min is greater than session.ttl-max");
    /* Metadata is removed only after an archive of it was written, and a temporary folder would
     * lose that. */
    if (strcmp(config->orphans_policy, "report") != 0 && config->orphans_state_dir[0] == '\0')
        return hf_error_set(err, HF_INVALID,
                            "orphans.policy: %s needs orphans.state-dir, where archives are kept",
                            config->orphans_policy);
    if (config->orphans_namespace[0] != '\0' && !is_list_of_namespaces(config->orphans_namespace))
        return hf_error_set(err, HF_INVALID,
                            "orphans.kubernetes.namespace: '%.200s' is not a valid namespace name; "
                            "write several as a,b",
                            config->orphans_namespace);
    if (strcmp(config->admission_policy, "off") != 0 && !config->orphans_kubernetes)
        return hf_error_set(err, HF_INVALID, "admission.policy needs orphans.kubernetes: true");
    if (config->extra_access_file[0] != '\0' && config->access_file[0] == '\0')
        return hf_error_set(err, HF_INVALID,
                            "security.extra-access-file needs security.access-file");
    if (config->token_audience[0] != '\0' && config->access_file[0] == '\0')
        return hf_error_set(err, HF_INVALID,
                            "security.kubernetes.audience needs security.access-file");
    if (config->gc_state_dir[0] != '\0' && config->gc_state_dir[0] != '/')
        return hf_error_set(err, HF_INVALID, "gc.state-dir is not an absolute path");
    enum hf_status status = alerts_check(config, err);
    if (status == HF_OK)
        status = door_check(config, err);
    if (status == HF_OK)
        status = hf_config_usage_check(config, err);
    if (status == HF_OK)
        status = hf_config_mirror_check(config, err);
    if (status != HF_OK)
        return status;
    if ((config->tls_certificate[0] == '\0') != (config->tls_key[0] == '\0'))
        return hf_error_set(
            err, HF_INVALID,
            "listen.tls.certificate-file and listen.tls.key-file must be set together");
    if (config->tls_client_ca[0] != '\0' && config->tls_certificate[0] == '\0')
        return hf_error_set(err, HF_INVALID,
                            "listen.tls.client-ca-file needs listen.tls.certificate-file");
    if (config->tls_client_required && config->tls_client_ca[0] == '\0')
        return hf_error_set(err, HF_INVALID,
                            "listen.tls.client-certificate-required needs "
                            "listen.tls.client-ca-file");
    return HF_OK;
}

/* A port that only this machine reaches needs no protection from others. */
static bool is_own(const char *address)
{
    return strncmp(address, "127.", 4) == 0 || strncmp(address, "[::1]:", 6) == 0;
}

bool hf_config_door_is_open(const struct hf_config *config)
{
    return config->door_listen[0] != '\0' && !is_own(config->door_listen) &&
           !(config->door_tls && config->door_credentials);
}

/* A listener on all addresses is reached by 127.0.0.1, also one on [::]. The ZooKeeper library
 * wants IPv6 addresses without their brackets. */
void hf_config_own_door(const struct hf_config *config, char *out, size_t size)
{
    const char *listen = config->door_listen;
    const char *colon = strrchr(listen, ':');
    bool is_all = strncmp(listen, "0.0.0.0:", 8) == 0 || strncmp(listen, "[::]:", 5) == 0;
    int brackets = listen[0] == '[';

    if (config->door_upstream[0] != '\0' || colon == NULL)
        out[0] = '\0';
    else if (is_all)
        snprintf(out, size, "127.0.0.1%s", colon);
    else
        snprintf(out, size, "%.*s%s", (int)(colon - listen) - 2 * brackets, listen + brackets,
                 colon);
}

const char *hf_config_unprotected(const struct hf_config *config)
{
    bool open = config->access_file[0] == '\0';
    bool plain = config->tls_certificate[0] == '\0';

    if (is_own(config->listen))
        return NULL;
    if (open && plain)
        return "security.access-file and listen.tls.certificate-file are not set";
    if (open)
        return "security.access-file is not set";
    return plain ? "listen.tls.certificate-file is not set" : NULL;
}

/* The address at which clients reach this daemon. With 0.0.0.0 or [::] it listens on all of them,
 * and clients cannot call those, so the host's name takes their place. */
void hf_config_address(const struct hf_config *config, int port, char *out, size_t size)
{
    const char *own_port = strrchr(config->advertise, ':');
    const char *colon = strrchr(config->listen, ':');
    int host_size = colon != NULL ? (int)(colon - config->listen) : 0;
    char host[256] = "";

    if (config->advertise[0] != '\0') {
        bool has_port = own_port != NULL && strchr(own_port, ']') == NULL;
        snprintf(out, size, has_port ? "%s" : "%s:%d", config->advertise, port);
        return;
    }
    if (strncmp(config->listen, "0.0.0.0:", 8) == 0 || strncmp(config->listen, "[::]:", 5) == 0)
        gethostname(host, sizeof host - 1);
    if (host[0] != '\0')
        snprintf(out, size, "%s:%d", host, port);
    else
        snprintf(out, size, "%.*s:%d", host_size, config->listen, port);
}

/* As YAML writes a text in double quotes. text_check has refused what would need other escapes. */
static void print_quoted(const char *text, FILE *out)
{
    fputc('"', out);
    for (const char *at = text; *at != '\0'; at++) {
        if (*at == '"' || *at == '\\')
            fputc('\\', out);
        fputc(*at, out);
    }
    fputs("\"\n", out);
}

/* A proxy can be given without a scheme. */
static void print_redacted(const struct row *row, const char *value, FILE *out)
{
    const char *scheme =
        strstr(row->key, ".proxy") != NULL && strstr(value, "://") == NULL ? "://" : "";
    size_t size = strlen(value) + HF_CONFIG_TEXT_MAX;

    if (strchr(value, '@') == NULL) {
        print_quoted(value, out);
        return;
    }
    char *text = hf_malloc(size);
    if (text == NULL) {
        print_quoted("***", out);
        return;
    }
    snprintf(text, size, "%s%s", scheme, value);
    hf_redact_urls(text);
    print_quoted(text + strlen(scheme), out);
    hf_free(text);
}

/* Every setting with its present value, defaults included. */
void hf_config_print(const struct hf_config *config, FILE *out)
{
    for (size_t i = 0; i < HF_COUNT_OF(rows); i++) {
        char text[32];
        fprintf(out, "%s: ", rows[i].key);
        if (rows[i].kind == KIND_SECRET && text_at(config, &rows[i])[0] != '\0') {
            print_quoted("***", out);
        } else if (is_text(&rows[i])) {
            print_redacted(&rows[i], text_at(config, &rows[i]), out);
        } else {
            number_text(rows[i].kind, *number_at(config, &rows[i]), text, sizeof text);
            fprintf(out, "%s\n", text);
        }
    }
}

/* The default and the allowed values of a row, for the reference. Each may be empty. */
struct row_reference {
    char fallback[HF_CONFIG_TEXT_MAX];
    char allowed[HF_CONFIG_TEXT_MAX];
};

static struct row_reference row_reference(const struct row *row)
{
    const struct row_text text = row_text(row);
    struct row_reference reference = {0};

    snprintf(reference.fallback, sizeof reference.fallback, "%s",
             is_text(row) ? row->fallback_text : text.fallback);
    if (row->form == HF_FORM_CHOICE)
        snprintf(reference.allowed, sizeof reference.allowed, "%s", row->values);
    else if (!is_text(row) && row->kind != KIND_BOOL)
        snprintf(reference.allowed, sizeof reference.allowed, "%s to %s", text.low, text.high);
    return reference;
}

/* docs/reference/settings.md is this output. */
void hf_config_markdown(FILE *out)
{
    fputs(
        "# Settings reference\n\n"
        "This page is generated by `holdfastd --config-reference`. Do not edit it.\n\n"
        "holdfastd reads its settings from these sources. A later source overrides an earlier "
        "one.\n\n"
        "1. `--config FILE`, a flat YAML mapping of `key: value`. Without `--config` and `-D`, "
        "the daemon reads\n   `/etc/holdfast/holdfastd.yaml` if it exists, or else the same path "
        "below the installation prefix.\n"
        "2. Environment variables, for example `HOLDFASTD_LOG_LEVEL` for `log.level`.\n"
        "3. `-D key=value`.\n\n"
        "## Types\n\n"
        "| Type | Format |\n|---|---|\n"
        "| duration | `300ms`, `15s`, `10min`, `1h30m` or `7 days`. A number without a unit is "
        "in milliseconds. |\n"
        "| size | `4KiB`, `64MiB`, `64mb` or `1Gi`. Units are powers of 1024, as in Flink. |\n"
        "| list | Entries separated by commas or semicolons. |\n"
        "| secret | A string that is never printed. |\n"
        "| file | The path of a file that other users must not be able to write. |\n"
        "| secret file | The path of a file that other users must not be able to read. |\n\n"
        "Durations, sizes, booleans and choices are case-insensitive. `null` leaves a setting "
        "unchanged. `holdfast doctor`\nchecks the permissions of the files.\n\n"
        "## Settings\n\n"
        "| Setting | Type | Default | Values | Description |\n|---|---|---|---|---|\n",
        out);
    for (size_t i = 0; i < HF_COUNT_OF(rows); i++) {
        const struct row *row = &rows[i];
        const struct row_reference reference = row_reference(row);
        const char *tick = reference.fallback[0] != '\0' ? "`" : "";
        fprintf(out, "| `%s` | %s | %s%s%s | %s | %s |\n", row->key, row->type, tick,
                reference.fallback, tick, reference.allowed, row->text);
    }
    fputs(
        "\n## Flink option names\n\nThese Flink options are accepted as aliases.\n\n"
        "| Flink option | Setting |\n|---|---|\n",
        out);
    for (size_t i = 0; i < HF_COUNT_OF(aliases); i++)
        fprintf(out, "| `%s` | `%s` |\n", aliases[i].alias, aliases[i].key);
}

/* holdfastd.yaml(5). The page has the form of man(7): .TP begins a setting, \& keeps its text
 * from being a command. */
void hf_config_manual(FILE *out)
{
    fprintf(out,
            ".TH HOLDFASTD.YAML 5 \"\" \"holdfast %s\"\n.SH NAME\n"
            "holdfastd.yaml \\- settings of holdfastd\n.SH DESCRIPTION\n"
            "A YAML file of lines\n.IR \"key\" : \" value\" .\n"
            "Environment variables (HOLDFASTD_LOG_LEVEL for log.level) override the file, and\n"
            ".B holdfastd \\-D\n.IR key = value\noverrides both. "
            "Durations: 300ms, 15s, 10min, 2h, 7d. Sizes: 4KiB, 64MiB. "
            "Lists are separated by commas.\n.SH SETTINGS\n",
            HF_VERSION);
    for (size_t i = 0; i < HF_COUNT_OF(rows); i++) {
        const struct row *row = &rows[i];
        const struct row_reference reference = row_reference(row);
        fputs(".TP\n.B ", out);
        hf_roff(out, row->key);
        fputs("\n\\&", out);
        hf_roff(out, row->text);
        fprintf(out, "\n.br\nType: %s.", row->type);
        if (reference.fallback[0] != '\0') {
            fputs(" Default: ", out);
            hf_roff(out, reference.fallback);
            fputc('.', out);
        }
        if (reference.allowed[0] != '\0') {
            fputs(" Values: ", out);
            hf_roff(out, reference.allowed);
            fputc('.', out);
        }
        fputc('\n', out);
    }
    fputs(".SH FLINK OPTION NAMES\nThese Flink options are accepted as aliases.\n", out);
    for (size_t i = 0; i < HF_COUNT_OF(aliases); i++) {
        fputs(".TP\n.B ", out);
        hf_roff(out, aliases[i].alias);
        fputs("\nAlias of\n.B ", out);
        hf_roff(out, aliases[i].key);
        fputc('\n', out);
    }
    fputs(".SH SEE ALSO\n.BR holdfastd (8)\n", out);
}
