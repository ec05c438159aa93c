#include "door/proxy/upstream.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Splits at the last colon that is not within brackets, and not one of several: "::1" has no
 * port. */
static enum hf_status server_parse(char *text, struct hf_upstream_server *out, struct hf_error *err)
{
    char *end;
    char *colon = strrchr(text, ':');
    const char *port = "2181";

    if (colon != NULL && (colon == strchr(text, ':') || (colon > text && colon[-1] == ']'))) {
        *colon = '\0';
        port = colon + 1;
    }
    size_t size = strlen(text);
    if (size > 1 && text[0] == '[' && text[size - 1] == ']') {
        text[size - 1] = '\0';
        text++;
    }
    long number = strtol(port, &end, 10);
    if (*end != '\0' || number < 1 || number > 65535)
        return hf_error_set(err, HF_INVALID, "door.upstream: '%s' is not a port from 1 to 65535",
                            port);
    if (text[0] == '\0' || strlen(text) >= sizeof out->host)
        return hf_error_set(err, HF_INVALID,
                            "door.upstream: a host is empty or too long; write "
                            "zk1:2181,zk2:2181");
    snprintf(out->host, sizeof out->host, "%s", text);
    snprintf(out->port, sizeof out->port, "%ld", number);
    out->is_down = false;
    return HF_OK;
}

enum hf_status hf_upstream_parse(const char *text, struct hf_upstream *out, struct hf_error *err)
{
    char one[HF_UPSTREAM_HOST_MAX + 16];

    out->count = 0;
    if (strchr(text, '/') != NULL)
        return hf_error_set(err, HF_INVALID,
                            "door.upstream: '%s' has a path; put the path in Flink's "
                            "high-availability.zookeeper.path.root",
                            text);
    while (true) {
        text += strspn(text, " ");
        size_t size = strcspn(text, ",");
        size_t end = size;
        while (end > 0 && text[end - 1] == ' ')
            end--;
        if (out->count == HF_UPSTREAM_SERVERS_MAX)
            return hf_error_set(err, HF_INVALID, "door.upstream: more than %d servers",
                                HF_UPSTREAM_SERVERS_MAX);
        if (end >= sizeof one)
            end = sizeof one - 1; /* still too long for a host */
        memcpy(one, text, end);
        one[end] = '\0';
        enum hf_status status = server_parse(one, &out->at[out->count], err);
        if (status != HF_OK)
            return status;
        out->count++;
        if (text[size] == '\0')
            return HF_OK;
        text += size + 1;
    }
}
