/* Flink does not record the namespace of a cluster's JobManagers, and some credentials cannot list other namespaces.
 * The sighting of each cluster therefore records where earlier scans have found its owner:
 *
 *   owner_namespace   that of the last owner, or UNSEEN if the cluster has since run without a visible owner
 *   ownerless_ms      since when it has run without one */
#include "maintenance/orphans/orphans_parts.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "base/text.h"

#include <string.h>

/* A lease stays fresh for a while after the workload is deleted. */
enum { OWNERLESS_MS = 5 * 60 * 1000 };

#define UNSEEN "?"

/* Prefers an owner in another namespace. NULL: the scan has found none. */
static const char *place_of(const struct hf_evidence *e)
{
    const char *place = e->count_resource > 0 ? e->rows_resource[0].namespace_ : NULL;

    for (size_t i = 0; i < e->count_workload; i++) {
        const struct hf_ev_workload *row = &e->rows_workload[i];
        if (row->unread[0] == '\0' && row->component != HF_EV_TASK_MANAGER &&
            (place == NULL || strcmp(row->namespace_, e->cluster.namespace_) != 0))
            place = row->namespace_;
    }
    for (size_t i = 0; place == NULL && i < e->count_pod; i++) {
        if (e->rows_pod[i].component != HF_EV_TASK_MANAGER)
            place = e->rows_pod[i].namespace_;
    }
    return place;
}

bool hf_owner_place_note(const json_t *earlier, const struct hf_evidence *evidence,
                         const struct hf_verdict *verdict, json_t *sighting)
{
    const uint64_t now_ms = evidence->cluster.ended_ms;
    const uint64_t since_ms = (uint64_t)hf_json_int(earlier, "ownerless_ms");
    const char *place = place_of(evidence);
    const bool runs_alone = place == NULL && verdict->living && evidence->count_failure == 0;

    if (evidence->cluster.backend != HF_EV_KUBERNETES)
        return true;
    if (runs_alone && since_ms != 0 && since_ms + OWNERLESS_MS <= now_ms)
        place = UNSEEN;
    else if (place == NULL)
        place = json_string_value(json_object_get(earlier, "owner_namespace"));
    return (place == NULL ||
            json_object_set_new(sighting, "owner_namespace", json_string(place)) == 0) &&
           (!runs_alone || json_object_set_new(
                               sighting, "ownerless_ms",
                               json_integer((json_int_t)(since_ms != 0 ? since_ms : now_ms))) == 0);
}

static bool is_scanned(const struct hf_orphans *o, const char *namespace_)
{
    char each[HF_KUBE_NAMESPACE_MAX + 1];

    for (const char *at = hf_text_or(o->settings.namespace_, "");
         hf_kube_next_namespace(&at, each);) {
        if (strcmp(each, namespace_) == 0)
            return true;
    }
    return false;
}

enum hf_status hf_orphans_check_namespace(const struct hf_orphans *o, size_t index,
                                          struct hf_error *err)
{
    const struct hf_ev_cluster *cluster = &o->evidences[index]->cluster;
    const char *place = hf_json_text(hf_orphans_sighting(o, cluster), "owner_namespace");

    if (!o->found.lacks_namespaces || o->settings.excludes_other_namespaces ||
        (place[0] != '\0' ? is_scanned(o, place) : strcmp(cluster->namespace_, "default") != 0) ||
        HF_MUTANT(orphans_trust_their_namespace))
        return HF_OK;
    return hf_error_set(
        err, HF_CONFLICT,
        "its owner may be in a namespace that the credentials do not cover, because %s. Use "
        "credentials for all "
        "namespaces. If it has no such owner, run `holdfast orphans clean` with "
        "--unrelated " HF_OTHER_NAMESPACES,
        place[0] != '\0' ? "it has run without an owner in its own namespace"
                         : "Flink uses the namespace 'default' unless kubernetes.namespace is set");
}
