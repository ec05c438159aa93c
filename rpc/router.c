#include "rpc/router.h"

#include "rpc/http/http_server.h"

#include <stdio.h>
#include <string.h>

enum { SEGMENTS_MAX = 12 }; /* the longest route has 9 */

/* The decoded parts of a path: "/v1/clusters/default/my%20job" has four. */
struct segments {
    char text[SEGMENTS_MAX][HF_CALL_PARAM_SIZE];
    size_t count;
};

/* False: malformed, too long, or with an empty segment, as in "//" or a trailing slash. "/" has
 * no segments. */
static bool path_split(const char *path, struct segments *out)
{
    out->count = 0;
    if (strcmp(path, "/") == 0)
        return true;
    while (*path == '/') {
        path++;
        size_t n = strcspn(path, "/");
        if (out->count == SEGMENTS_MAX || n == 0 ||
            !hf_http_decode(path, n, out->text[out->count], HF_CALL_PARAM_SIZE))
            return false;
        out->count++;
        path += n;
    }
    return out->count > 0;
}

/* Compares segment by segment. Copies the parameters to `out_params` unless it is NULL. */
static bool route_fits(const struct hf_route *route, const struct segments *segments,
                       char (*out_params)[HF_CALL_PARAM_SIZE])
{
    const char *at = route->pattern;
    size_t params = 0;

    if (segments->count == 0)
        return strcmp(at, "/") == 0;
    for (size_t i = 0; i < segments->count; i++) {
        if (*at != '/')
            return false;
        at++;
        size_t n = strcspn(at, "/");
        if (at[0] == '{') {
            if (out_params != NULL && params < HF_CALL_PARAMS_MAX)
                memcpy(out_params[params], segments->text[i], HF_CALL_PARAM_SIZE);
            params++;
        } else if (strlen(segments->text[i]) != n || strncmp(at, segments->text[i], n) != 0) {
            return false;
        }
        at += n;
    }
    return *at == '\0';
}

static const struct hf_route *route_find(const struct hf_route *routes, const char *method,
                                         const struct segments *segments, bool *out_path_known)
{
    *out_path_known = false;
    for (size_t i = 0; routes[i].method != NULL; i++) {
        if (!route_fits(&routes[i], segments, NULL))
            continue;
        *out_path_known = true;
        if (strcmp(routes[i].method, method) == 0 ||
            (strcmp(method, "HEAD") == 0 && strcmp(routes[i].method, "GET") == 0))
            return &routes[i];
    }
    return NULL;
}

const struct hf_route *hf_router_find(const struct hf_route *routes, const char *method,
                                      const char *path,
                                      char params[HF_CALL_PARAMS_MAX][HF_CALL_PARAM_SIZE],
                                      bool *out_path_known)
{
    struct segments segments;

    *out_path_known = false;
    if (!path_split(path, &segments))
        return NULL;
    const struct hf_route *route = route_find(routes, method, &segments, out_path_known);
    if (route != NULL)
        route_fits(route, &segments, params);
    return route;
}

const char *hf_router_allow(const struct hf_route *routes, const char *path,
                            char out[HF_ROUTER_ALLOW_SIZE])
{
    static const char *const methods[] = {"GET", "HEAD", "PUT", "POST", "DELETE"};
    struct segments segments;
    bool is_known;

    int size = snprintf(out, HF_ROUTER_ALLOW_SIZE, "Allow:");
    for (size_t i = 0; path_split(path, &segments) && i < HF_COUNT_OF(methods); i++) {
        if (route_find(routes, methods[i], &segments, &is_known) != NULL)
            size += snprintf(out + size, HF_ROUTER_ALLOW_SIZE - (size_t)size, "%s %s",
                             out[size - 1] == ':' ? "" : ",", methods[i]);
    }
    snprintf(out + size, HF_ROUTER_ALLOW_SIZE - (size_t)size, "\r\n");
    return out;
}

bool hf_route_is_of_cluster(const struct hf_route *route)
{
    return strncmp(route->pattern, HF_ROUTE_CLUSTER, strlen(HF_ROUTE_CLUSTER)) == 0;
}
