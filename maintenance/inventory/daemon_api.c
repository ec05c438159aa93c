#include "maintenance/inventory/daemon_api.h"

#include "backends/common/json_buf.h"
#include "base/text.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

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

static bool add_parameter(char path[HF_DAEMON_PATH_MAX], const char *start, const char *value)
{
    return hf_text_or(value, NULL) == NULL ||
           (hf_percent_encode(path, HF_DAEMON_PATH_MAX, start, "&=") &&
            hf_percent_encode(path, HF_DAEMON_PATH_MAX, value, HF_UNRESERVED));
}

enum hf_status hf_daemon_get_list(const struct hf_daemon_api *api, const char *name,
                                  const char *namespace_, json_t **out, struct hf_error *err)
{
    char after[HF_DAEMON_PATH_MAX] = "";
    json_auto_t *all = json_array();

    do {
        char path[HF_DAEMON_PATH_MAX];
        json_auto_t *page = NULL;
        snprintf(path, sizeof path, "/v1/%s?limit=5000", name);
        if (!add_parameter(path, "&namespace=", namespace_) ||
            !add_parameter(path, "&after=", after))
            return hf_error_set(err, HF_INVALID, "the name of the namespace is too long");
        enum hf_status status = api->get(api->arg, path, &page, err);
        if (status == HF_NOT_FOUND && after[0] != '\0')
            return hf_error_set(err, HF_UNAVAILABLE, "GET /v1/%s has no further page", name);
        if (status != HF_OK)
            return status;
        const char *next = hf_json_text(page, "next");
        if (json_array_extend(all, json_object_get(page, name)) != 0 ||
            (next[0] != '\0' && strcmp(next, after) == 0))
            return hf_error_set(err, HF_UNAVAILABLE, "GET /v1/%s repeats or omits a page", name);
        snprintf(after, sizeof after, "%s", next);
    } while (after[0] != '\0');
    *out = json_incref(all);
    return HF_OK;
}

/* A slash in the cluster ID is escaped twice, because no segment of a path may contain one. */
bool hf_daemon_cluster_path(const json_t *entry, char out[HF_DAEMON_PATH_MAX])
{
    const char *namespace_ = hf_json_text(entry, "namespace");
    const char *id = hf_json_text(entry, "cluster");

    snprintf(out, HF_DAEMON_PATH_MAX, "/v1/clusters/");
    bool fits = namespace_[0] != '\0' && id[0] != '\0' &&
                hf_percent_encode(out, HF_DAEMON_PATH_MAX, namespace_, HF_UNRESERVED) &&
                hf_percent_encode(out, HF_DAEMON_PATH_MAX, "/", "/");
    for (; fits && *id != '\0'; id++)
        fits = hf_percent_encode(out, HF_DAEMON_PATH_MAX, *id == '/' ? "%2F" : (char[]){*id, '\0'},
                                 HF_UNRESERVED);
    return fits;
}
