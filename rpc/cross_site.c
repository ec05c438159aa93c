/* Two checks, for requests that come from a browser:
 *
 *    is_known_host  The name in `Host` is one that the daemon is meant to be called by. A foreign
 *                   name that resolves to this machine is an attack (DNS rebinding). Only for
 *                   daemons without credentials and TLS that other machines cannot reach.
 *    is_own_page    The page that sends the request is the daemon's own.
 */
#include "rpc/cross_site.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

/* Length of the host in "host:port", "[::1]:port" or "host". An IPv6 address loses its closing
 * bracket, on both sides of a comparison. */
static size_t host_size(const char *authority)
{
    return authority[0] == '[' ? strcspn(authority, "]") : strcspn(authority, ":");
}

static bool same_host(const char *a, const char *b)
{
    size_t size = host_size(a);

    return size > 0 && size == host_size(b) && strncasecmp(a, b, size) == 0;
}

/* Whether the host is an IP address. No foreign name can be in play then: the browser did not
 * resolve any. */
static bool is_address(const char *authority)
{
    char host[INET6_ADDRSTRLEN + 1];
    struct in_addr address;
    size_t size = host_size(authority);

    if (authority[0] == '[')
        return true;
    if (size >= sizeof host)
        return false;
    memcpy(host, authority, size);
    host[size] = '\0';
    return inet_pton(AF_INET, host, &address) == 1;
}

/* Browsers send Accept-Language with every request, and a page cannot prevent that. The plugin,
 * the CLI, curl and Prometheus send none of the three headers. */
static bool is_of_browser(const struct hf_call *call)
{
    return hf_http_header(call->req, "accept-language") != NULL ||
           hf_http_header(call->req, "origin") != NULL ||
           hf_http_header(call->req, "sec-fetch-site") != NULL;
}

/* With TLS the browser has compared the name with the certificate already. */
static bool is_known_host(const struct hf_call *call)
{
    const struct hf_service *service = call->service;
    const char *host = hf_http_header(call->req, "host");

    if (service->access != NULL || service->name == NULL || host == NULL ||
        hf_http_tls(call->req) != NULL || !is_of_browser(call))
        return true;
    return is_address(host) || same_host(host, "localhost") || same_host(host, service->name);
}

/* Browsers of the last years say in Sec-Fetch-Site whose page asks; for older ones `Origin` is
 * compared with `Host`. Following a link from another site is allowed (a GET that navigates):
 * the page with the link cannot read the answer. */
static bool is_own_page(const struct hf_call *call)
{
    const char *site = hf_http_header(call->req, "sec-fetch-site");
    const char *mode = hf_http_header(call->req, "sec-fetch-mode");
    const char *origin = hf_http_header(call->req, "origin");
    const char *host = hf_http_header(call->req, "host");

    if (site != NULL)
        return strcmp(site, "same-origin") == 0 || strcmp(site, "none") == 0 ||
               (mode != NULL && strcmp(mode, "navigate") == 0 &&
                strcmp(hf_http_method(call->req), "GET") == 0);
    if (origin == NULL)
        return true;
    const char *authority = strstr(origin, "://");
    return authority != NULL && host != NULL && strcasecmp(authority + 3, host) == 0;
}

const char *hf_cross_site_refuses(const struct hf_call *call)
{
    if (!is_known_host(call))
        return "without security.access-file, browsers must use localhost, an IP address or the "
               "host in the `advertise` setting to reach this daemon";
    if (!is_own_page(call))
        return "cross-site requests from a browser are not allowed";
    return NULL;
}
