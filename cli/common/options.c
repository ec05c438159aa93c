#include "cli/common/options.h"

#include "base/assert.h"
#include "base/quantity.h"
#include "cli/common/output.h"

#include <string.h>

#define ROW(member, name, letter, type, class, value, help) \
    {name,                                                  \
     value,                                                 \
     help,                                                  \
     offsetof(struct hf_cli_options, member),               \
     HF_OPTION_##type,                                      \
     HF_OPTION_##class,                                     \
     letter},

const struct hf_cli_option hf_cli_options[] = {HF_CLI_OPTIONS(ROW){.name = NULL}};

const struct hf_cli_option *hf_cli_option_named(const char *name)
{
    for (const struct hf_cli_option *option = hf_cli_options; option->name != NULL; option++) {
        if (strcmp(option->name, name) == 0)
            return option;
    }
    return NULL;
}

/* Settings accept forms such as 1e+07 because Helm writes them. On a command line they are typos. */
bool hf_cli_count(const char *text, uint64_t *out)
{
    return text[strspn(text, "0123456789")] == '\0' && hf_count_parse(text, out);
}

static bool is_age(const struct hf_cli_option *option)
{
    return strstr(option->name, "older-than") != NULL || strcmp(option->name, "keep-for") == 0 ||
           strcmp(option->name, "min-age") == 0;
}

enum hf_status hf_cli_option_set(struct hf_cli_options *options, const struct hf_cli_option *option,
                                 const char *value, struct hf_error *err)
{
    void *member = (char *)options + option->offset;
    struct hf_cli_number *number = member;
    struct hf_cli_values *values = member;

    switch (option->type) {
    case HF_OPTION_FLAG:
        *(bool *)member = true;
        break;
    case HF_OPTION_TEXT:
    case HF_OPTION_TARGET:
        *(const char **)member = value;
        break;
    case HF_OPTION_LIST:
        hf_assert(values->count < HF_CLI_OPTIONS_MAX);
        values->at[values->count++] = value;
        break;
    case HF_OPTION_TIME:
        if (!hf_time_parse(value, 0, &number->value))
            return hf_error_set(err, HF_INVALID,
                                "--%s '%s' is not a duration such as 90s, 24h or 7d", option->name,
                                value);
        if (is_age(option) && hf_time_may_mean_months(value))
            return hf_error_set(err, HF_INVALID, "--%s '%s' " HF_TIME_IS_AMBIGUOUS, option->name,
                                value);
        number->given = true;
        break;
    case HF_OPTION_COUNT:
        if (!hf_cli_count(value, &number->value))
            return hf_error_set(err, HF_INVALID, "--%s '%s' is not a number; use digits only",
                                option->name, value);
        number->given = true;
        break;
    }
    return HF_OK;
}

bool hf_cli_option_is_set(const struct hf_cli_options *options, const struct hf_cli_option *option)
{
    const void *member = (const char *)options + option->offset;

    switch (option->type) {
    case HF_OPTION_FLAG:
        return *(const bool *)member;
    case HF_OPTION_TEXT:
    case HF_OPTION_TARGET:
        return *(const char *const *)member != NULL;
    case HF_OPTION_LIST:
        return ((const struct hf_cli_values *)member)->count > 0;
    default:
        return ((const struct hf_cli_number *)member)->given;
    }
}
