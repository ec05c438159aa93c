/* maintenance/roots/kubernetes_scope.h: the namespaces in which a run has read each kind of resource.
 * This module does no I/O.
 *
 * The stored form (recorded_sources.h) has one line for each kind that was read:
 *
 *   configmaps *                in all namespaces
 *   flinkdeployments a,b        in these namespaces */
#ifndef HF_MAINTENANCE_ROOTS_KUBERNETES_SCOPE_H
#define HF_MAINTENANCE_ROOTS_KUBERNETES_SCOPE_H

#include <stdbool.h>
#include <stddef.h>

enum { HF_SCOPE_NAMESPACES_SIZE = 1024, HF_SCOPE_TEXT_SIZE = 14 * 1024 };

/* The value of --unrelated for the namespaces that the credentials do not cover. */
#define HF_OTHER_NAMESPACES "other-namespaces"

/* Zeroed: nothing was read. The sets have one bit for each kind. */
struct hf_kubernetes_scope {
    /* The kinds that can name something that the run deletes. */
    unsigned needed;
    /* Those that were read only in `namespaces`, and those that were not read even there. */
    unsigned narrowed;
    unsigned unread;
    char namespaces[HF_SCOPE_NAMESPACES_SIZE];
    /* The run deletes what a stopped workload could need, and the user has not passed HF_OTHER_NAMESPACES. */
    bool needs_confirmation;
};

/* `resource` is a plural such as "pods". `namespaces` is a list, or NULL for all. */
void hf_kubernetes_scope_add(struct hf_kubernetes_scope *scope, const char *resource,
                             const char *namespaces);
void hf_kubernetes_scope_add_unread(struct hf_kubernetes_scope *scope, const char *resource);
/* The result is no wider than either. */
void hf_kubernetes_scope_append(struct hf_kubernetes_scope *scope,
                                const struct hf_kubernetes_scope *more);

/* Whether the kind was not read in all namespaces. NULL: any needed kind. */
bool hf_kubernetes_scope_is_partial(const struct hf_kubernetes_scope *scope, const char *resource);
void hf_kubernetes_scope_text(const struct hf_kubernetes_scope *scope,
                              char out[HF_SCOPE_TEXT_SIZE]);
/* Whether the stored form is that of a run that has read workloads, and could therefore delete snapshots. */
bool hf_kubernetes_scope_has_workloads(const char *recorded);
/* Whether the stored form `recorded` has more of a needed kind. `out` then describes that, as in "the
 * pods of all namespaces". */
bool hf_kubernetes_scope_lacks(const struct hf_kubernetes_scope *scope, const char *recorded,
                               char *out, size_t size);

#endif
