#include "maintenance/sources/script_variables.h"

#include "backends/common/json_buf.h"
#include "base/text.h"
#include "gc/formats/variables.h"
#include "maintenance/sources/flink_kubernetes_settings.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

struct lookup {
    json_t *assigned;
    const json_t *environment;
    bool prefers_script;
    struct hf_script_word *word;
};

/* An unknown variable counts as unset, so that the default in "${NAME:-default}" is a value of the word. */
static bool get_variable(const void *arg, const char *name, const char **out_value)
{
    const struct lookup *lookup = arg;
    const json_t *variable = json_object_get(lookup->assigned, name);
    const json_t *inherited = json_object_get(lookup->environment, name);
    const char *own = json_string_value(json_object_get(variable, "value"));

    *out_value = own != NULL && (lookup->prefers_script || !json_is_string(inherited))
                     ? own
                     : json_string_value(inherited);
    lookup->word->is_computed |= *out_value == NULL || json_is_null(inherited) ||
                                 hf_flink_variable_is_default(lookup->environment, name) ||
                                 json_object_get(variable, "computed") != NULL;
    /* A later assignment may only be the default for the value of a Secret. */
    if (variable == NULL && inherited == NULL &&
        hf_flink_environment_has_secret(lookup->environment))
        lookup->word->has_failed |=
            !hf_script_assign(lookup->assigned, name, strlen(name), "", true);
    lookup->word->has_parameter |= name[0] >= '0' && name[0] <= '9';
    return *out_value != NULL;
}

void hf_script_word_expand(json_t *assigned, const json_t *environment, const char *word,
                           struct hf_script_word *out)
{
    const bool has_variable = strpbrk(word, "$`") != NULL;

    out->count = has_variable ? 2 : 1;
    out->is_computed = out->has_parameter = out->has_failed = false;
    for (size_t i = 0; i < out->count; i++) {
        struct hf_variables variables = {
            .get = get_variable, .arg = &(struct lookup){assigned, environment, i == 1, out}};
        if (has_variable && hf_variables_expand(&variables, word, strlen(word), out->values[i],
                                                sizeof out->values[i]))
            continue;
        hf_text_copy(out->values[i], sizeof out->values[i], word);
        out->is_computed |= has_variable;
    }
    if (out->count == 2 && strcmp(out->values[0], out->values[1]) == 0)
        out->count = 1;
}

bool hf_script_assign(json_t *assigned, const char *name, size_t size, const char *value,
                      bool is_computed)
{
    char key[HF_VARIABLE_NAME_SIZE];

    snprintf(key, sizeof key, "%.*s", (int)size, name);
    for (const char *at = key; *at != '\0'; at++) {
        if (isalnum((unsigned char)*at) == 0 && *at != '_')
            return true;
    }
    json_t *variable = hf_json_member(assigned, key);
    /* The known start of a path is enough to show its storage. */
    const bool is_usable = value[0] != '\0' && (strpbrk(value, "$`") == NULL || value[0] == '/' ||
                                                strstr(value, ":/") != NULL);

    return variable != NULL &&
           (!is_computed || json_object_set_new(variable, "computed", json_true()) == 0) &&
           (!is_usable || json_object_set_new(variable, "value", json_string_nocheck(value)) == 0);
}
