#include "maintenance/roots/kubernetes_scope.h"

#include "backends/kubernetes/kubernetes_names.h"
#include "base/assert.h"
#include "base/memory.h"

#include <stdio.h>
#include <string.h>

#define ALL "*"

static const char *const resources[] = {"configmaps",
                                        "flinkdeployments",
                                        "flinksessionjobs",
                                        "flinkstatesnapshots",
                                        "deployments",
                                        "statefulsets",
                                        "jobs",
                                        "cronjobs",
                                        "deploymentconfigs",
                                        "pods",
                                        "daemonsets",
                                        "replicasets",
                                        "replicationcontrollers"};

/* 0: the kind is not known. */
static unsigned bit_of(const char *resource)
{
    for (size_t i = 0; i < HF_COUNT_OF(resources); i++) {
        if (strcmp(resources[i], resource) == 0)
            return 1u << i;
    }
    return 0;
}

static bool has_namespace(const struct hf_kubernetes_scope *scope, const char *wanted)
{
    char name[HF_KUBE_NAMESPACE_MAX + 1];

    for (const char *at = scope->namespaces; hf_kube_next_namespace(&at, name);) {
        if (strcmp(name, wanted) == 0)
            return true;
    }
    return false;
}

/* A namespace that does not fit counts as not read. */
static void add_namespaces(struct hf_kubernetes_scope *scope, const char *list)
{
    char name[HF_KUBE_NAMESPACE_MAX + 1];

    while (hf_kube_next_namespace(&list, name)) {
        const size_t used = strlen(scope->namespaces);
        if (!has_namespace(scope, name) && used + strlen(name) + 2 <= sizeof scope->namespaces)
            snprintf(scope->namespaces + used, sizeof scope->namespaces - used, "%s%s",
                     used > 0 ? "," : "", name);
    }
}

void hf_kubernetes_scope_add(struct hf_kubernetes_scope *scope, const char *resource,
                             const char *namespaces)
{
    hf_assert(bit_of(resource) != 0);
    scope->needed |= bit_of(resource);
    if (namespaces == NULL)
        return;
    scope->narrowed |= bit_of(resource);
    add_namespaces(scope, namespaces);
}

void hf_kubernetes_scope_add_unread(struct hf_kubernetes_scope *scope, const char *resource)
{
    hf_kubernetes_scope_add(scope, resource, NULL);
    scope->unread |= bit_of(resource);
}

void hf_kubernetes_scope_append(struct hf_kubernetes_scope *scope,
                                const struct hf_kubernetes_scope *more)
{
    scope->needed |= more->needed;
    scope->narrowed |= more->narrowed;
    scope->unread |= more->unread;
    scope->needs_confirmation |= more->needs_confirmation;
    if (scope->namespaces[0] == '\0')
        memcpy(scope->namespaces, more->namespaces, sizeof scope->namespaces);
}

bool hf_kubernetes_scope_is_partial(const struct hf_kubernetes_scope *scope, const char *resource)
{
    return ((scope->narrowed | scope->unread) & (resource != NULL ? bit_of(resource) : ~0u)) != 0;
}

void hf_kubernetes_scope_text(const struct hf_kubernetes_scope *scope, char out[HF_SCOPE_TEXT_SIZE])
{
    size_t used = 0;

    _Static_assert(HF_COUNT_OF(resources) * (HF_SCOPE_NAMESPACES_SIZE + 32) < HF_SCOPE_TEXT_SIZE,
                   "every line fits");
    out[0] = '\0';
    for (size_t i = 0; i < HF_COUNT_OF(resources); i++) {
        if ((scope->needed & ~scope->unread & 1u << i) != 0)
            used += (size_t)snprintf(out + used, HF_SCOPE_TEXT_SIZE - used, "%s %s\n", resources[i],
                                     (scope->narrowed & 1u << i) != 0 ? scope->namespaces : ALL);
    }
}

bool hf_kubernetes_scope_has_workloads(const char *recorded)
{
    return strstr(recorded, "\ndeployments ") != NULL;
}

bool hf_kubernetes_scope_lacks(const struct hf_kubernetes_scope *scope, const char *recorded,
                               char *out, size_t size)
{
    char resource[32];
    char list[HF_SCOPE_NAMESPACES_SIZE];
    char name[HF_KUBE_NAMESPACE_MAX + 1];

    for (int length; sscanf(recorded, "%31s %1023s%n", resource, list, &length) == 2;
         recorded += length) {
        for (const char *at = list; hf_kubernetes_scope_is_partial(scope, resource) &&
                                    hf_kube_next_namespace(&at, name);) {
            const bool is_all = strcmp(name, ALL) == 0;
            if (is_all || (scope->unread & bit_of(resource)) != 0 || !has_namespace(scope, name)) {
                snprintf(out, size, "the %s of %s%s", resource,
                         is_all ? "all namespaces" : "namespace ", is_all ? "" : name);
                return true;
            }
        }
    }
    return false;
}
