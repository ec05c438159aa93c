/* The messages show a good value, since these settings are the first that a new user changes. */
#include "loop/listen.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

/* Connections that the kernel accepts before the loop does. */
enum { BACKLOG = 1024 };

enum hf_status hf_listen_address(const char *setting, const char *address,
                                 struct sockaddr_storage *out, struct hf_error *err)
{
    char host[256];
    char *end;
    const char *colon = strrchr(address, ':');
    int example = strcmp(setting, "door.listen") == 0 ? 2181 : 7070;

    if (colon == NULL || (size_t)(colon - address) >= sizeof host)
        return hf_error_set(err, HF_INVALID,
                            "%s: '%s' is not host:port; use for example 127.0.0.1:%d for local "
                            "clients only, or 0.0.0.0:%d for all interfaces",
                            setting, address, example, example);
    memcpy(host, address, (size_t)(colon - address));
    host[colon - address] = '\0';
    long port = strtol(colon + 1, &end, 10);
    if (colon[1] == '\0' || *end != '\0' || port < 0 || port > 65535)
        return hf_error_set(err, HF_INVALID, "%s: '%s' is not a port from 0 to 65535", setting,
                            colon + 1);
    size_t size = strlen(host);
    if (size > 2 && host[0] == '[' && host[size - 1] == ']') {
        host[size - 1] = '\0';
        if (uv_ip6_addr(host + 1, (int)port, (struct sockaddr_in6 *)(void *)out) == 0)
            return HF_OK;
    } else if (uv_ip4_addr(host, (int)port, (struct sockaddr_in *)(void *)out) == 0) {
        return HF_OK;
    }
    return hf_error_set(err, HF_INVALID,
                        "%s: '%s' is not an IPv4 address or an IPv6 address in brackets; use for "
                        "example 127.0.0.1, 0.0.0.0 or [::1]",
                        setting, host);
}

bool hf_address_split(const char *address, char *host, size_t size, const char **out_port)
{
    const char *colon = strrchr(address, ':');
    size_t length = colon != NULL ? (size_t)(colon - address) : 0;

    if (length == 0 || length >= size)
        return false;
    bool bracketed = length > 2 && address[0] == '[' && address[length - 1] == ']';
    memcpy(host, address + bracketed, length);
    host[length - 2 * (size_t)bracketed] = '\0';
    *out_port = colon + 1;
    return true;
}

enum hf_status hf_listen(uv_tcp_t *listener, const char *setting, const char *address,
                         uv_connection_cb connected, int *out_port, struct hf_error *err)
{
    struct sockaddr_storage to = {0};
    int size = sizeof to;

    enum hf_status status = hf_listen_address(setting, address, &to, err);
    if (status != HF_OK)
        return status;
    int result = uv_tcp_bind(listener, (const struct sockaddr *)&to, 0);
    if (result == 0)
        result = uv_listen((uv_stream_t *)listener, BACKLOG, connected);
    if (result != 0)
        return hf_error_set(
            err, HF_UNAVAILABLE, "%s on %s: %s%s%s%s", setting, address, uv_strerror(result),
            result == UV_EADDRINUSE ? "; another program is using this port: stop it, or set `"
                                    : "",
            result == UV_EADDRINUSE ? setting : "", result == UV_EADDRINUSE ? "`" : "");
    uv_tcp_getsockname(listener, (struct sockaddr *)&to, &size);
    *out_port = ntohs(to.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)(void *)&to)->sin6_port
                                               : ((struct sockaddr_in *)(void *)&to)->sin_port);
    return HF_OK;
}
