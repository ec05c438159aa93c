#include "maintenance/inventory/daemon_api.h"

#include <stdarg.h>
#include <stdio.h>

enum hf_status hf_daemon_get(const struct hf_daemon_api *api, json_t **out, struct hf_error *err,
                             const char *format, ...)
{
    char path[2 * HF_DAEMON_PATH_MAX];
    va_list args;

    va_start(args, format);
    vsnprintf(path, sizeof path, format, args);
    va_end(args);
    return api->get(api->arg, path, out, err);
}
