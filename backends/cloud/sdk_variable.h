/* backends/cloud/sdk_variable.h: settings that the clouds' own SDKs know as environment variables. Empty
 * counts as not set, as in those SDKs: a manifest can switch a variable off with "".
 */
#ifndef HF_BACKENDS_CLOUD_SDK_VARIABLE_H
#define HF_BACKENDS_CLOUD_SDK_VARIABLE_H

#include <stdbool.h>

/* The setting, or the variable when the setting is NULL or "". variable may be NULL. NULL when
 * neither says anything. The result belongs to the settings or to the environment. */
const char *hf_sdk_setting(const char *setting, const char *variable);
/* Whether the variable is "true", in any case. "1" and "yes" are not, as in AWS's SDKs. */
bool hf_sdk_variable_is_true(const char *variable);

#endif
