#include "rpc/query_check.h"

#include <string.h>
#include <strings.h>

/* The names that handlers pass to hf_call_query_number and hf_call_query_true. */
static const struct parameter {
    const char *name;
    enum { NUMBER, SWITCH } type;
    const char *route; /* NULL: any */
} parameters[] = {
    {"after", NUMBER, "/v1/audit"},
    {"after", NUMBER, "/v1/usage"},
    {"directory", NUMBER, "/v1/usage"},
    {"failsafe_ms", NUMBER, NULL},
    {"limit", NUMBER, NULL},
    {"lost_node_ms", NUMBER, NULL},
    {"newest", NUMBER, NULL},
    {"offset", NUMBER, NULL},
    {"report", NUMBER, NULL},
    {"contend", SWITCH, NULL},
    {"counts", SWITCH, NULL},
    {"failed", SWITCH, NULL},
    {"failsafe", SWITCH, NULL},
    {"failsafe_ended", SWITCH, NULL},
    {"others", SWITCH, NULL},
    {"paged", SWITCH, NULL},
    {"purge", SWITCH, NULL},
    {"recent", SWITCH, NULL},
    {"replace", SWITCH, NULL},
    {"reverse", SWITCH, NULL},
    {"rpc_tls", SWITCH, NULL},
    {"siblings", SWITCH, NULL},
    {"trash", SWITCH, HF_ROUTE_CLUSTER "/jobs/{job}"},
    {"yarn_ended", SWITCH, NULL},
};

static const struct parameter *parameter_find(const char *route, const char *name, size_t size)
{
    for (size_t i = 0; i < HF_COUNT_OF(parameters); i++) {
        const struct parameter *p = &parameters[i];
        if (strncmp(p->name, name, size) == 0 && p->name[size] == '\0' &&
            (p->route == NULL || strcmp(p->route, route) == 0))
            return p;
    }
    return NULL;
}

/* An empty value and the usual spellings of false mean the same as an absent parameter. */
static bool is_valid(const struct parameter *p, const char *encoded, size_t size)
{
    char text[32];

    if (!hf_http_decode(encoded, size, text, sizeof text))
        return false;
    if (p->type == NUMBER || text[0] == '\0')
        return text[strspn(text, "0123456789")] == '\0';
    return strcmp(text, "true") == 0 || strcasecmp(text, "false") == 0 ||
           strcasecmp(text, "no") == 0 || strcasecmp(text, "off") == 0 || strcmp(text, "0") == 0;
}

bool hf_query_check(struct hf_call *call)
{
    for (const char *at = hf_http_query(call->req); *at != '\0'; at += *at == '&') {
        const size_t size = strcspn(at, "&");
        const size_t name_size = strcspn(at, "=&");
        const struct parameter *p = parameter_find(call->route->pattern, at, name_size);
        if (p != NULL &&
            (name_size == size || !is_valid(p, at + name_size + 1, size - name_size - 1)))
            return hf_call_refuse(
                call, HF_INVALID, "?%s= must be %s", p->name,
                p->type == NUMBER ? "a decimal number without a sign" : "true or false");
        at += size;
    }
    return true;
}
