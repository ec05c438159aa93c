/* maintenance/sources/workload_kinds.h: the built-in kinds of Kubernetes and OpenShift that start pods from a template. Each
 * can restart a cluster, and can name the snapshot that its job starts from. */
#ifndef HF_MAINTENANCE_SOURCES_WORKLOAD_KINDS_H
#define HF_MAINTENANCE_SOURCES_WORKLOAD_KINDS_H

#include "base/error.h"
#include "gc/orphans/evidence.h"

#include <jansson.h>

struct hf_workload_kind {
    const char *name;
    /* The path of its API, such as "/apis/apps/v1". */
    const char *group;
    const char *resource;
    enum hf_ev_workload_kind evidence;
    /* The readers that must be able to list it. The RBAC roles of version 0.8.0 lack the other kinds, so a missing
     * permission for those is only a warning. */
    enum { HF_REQUIRED_ALWAYS, HF_REQUIRED_FOR_ROOTS, HF_REQUIRED_NEVER } required;
};

enum { HF_WORKLOAD_KIND_COUNT = 8, HF_KIND_LIST_SIZE = 96 };
/* The first is the Deployment. A kind precedes those that it creates. */
extern const struct hf_workload_kind hf_workload_kinds[HF_WORKLOAD_KIND_COUNT];

/* A pod is its own template. */
const json_t *hf_workload_template(const json_t *workload);
/* Whether it is a current or an earlier revision of a Deployment or a DeploymentConfig. */
bool hf_workload_is_revision(enum hf_ev_workload_kind kind, const json_t *workload);

/* The kinds that were not required and not listed, by cause. Zeroed at first. */
struct hf_unlisted_kinds {
    char forbidden[HF_KIND_LIST_SIZE], narrowed[HF_KIND_LIST_SIZE], not_in_files[HF_KIND_LIST_SIZE];
};
/* Appends the kind's resource to one of those members. */
void hf_unlisted_kinds_add(char list[HF_KIND_LIST_SIZE], const struct hf_workload_kind *kind);
/* Writes the text of the warning; "" if all kinds were listed. */
void hf_unlisted_kinds_text(const struct hf_unlisted_kinds *kinds, char *out, size_t size);

#endif
