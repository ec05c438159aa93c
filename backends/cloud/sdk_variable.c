/* An empty variable counts as not set, as in the clouds' own SDKs: a manifest that sets one to ""
 * switches it off. */
#include "backends/cloud/sdk_variable.h"

#include <stddef.h>
#include <stdlib.h>
#include <strings.h>

const char *hf_sdk_setting(const char *setting, const char *variable)
{
    if (setting != NULL && setting[0] != '\0')
        return setting;
    const char *value = variable != NULL ? getenv(variable) : NULL;
    return value != NULL && value[0] != '\0' ? value : NULL;
}

/* "1" and "yes" do not count: AWS's SDKs take "true" only. */
bool hf_sdk_variable_is_true(const char *variable)
{
    const char *value = getenv(variable);

    return value != NULL && strcasecmp(value, "true") == 0;
}
