/* A scan finds clusters by their HA metadata. This finds the owners of clusters that have none. */
#include "maintenance/orphans/orphans_parts.h"

#include "maintenance/sources/flink_kubernetes.h"

#include <string.h>

/* Returns {namespace: {cluster-id: true}}. NULL: no memory. */
static json_t *by_namespace(const json_t *names, bool on_zookeeper)
{
    json_auto_t *groups = json_object();
    const json_t *name;
    size_t i;

    json_array_foreach(names, i, name)
    {
        char namespace_[HF_KUBE_NAMESPACE_MAX + 1];
        const char *id = hf_orphans_split(on_zookeeper, json_string_value(name), namespace_);
        if (json_object_get(groups, namespace_) == NULL)
            json_object_set_new_nocheck(groups, namespace_, json_object());
        if (json_object_set_new_nocheck(json_object_get(groups, namespace_), id, json_true()) != 0)
            return NULL;
    }
    return json_incref(groups);
}

/* False: no memory. */
static bool add_reason(const struct hf_evidence *evidence, bool includes_unknown, json_t *out)
{
    const struct hf_verdict_settings defaults = {0};
    struct hf_verdict verdict;
    char name[HF_ORPHANS_NAME_SIZE];
    bool ok = hf_verdict_of(evidence, NULL, &defaults, &verdict) == HF_OK;

    hf_orphans_name(&evidence->cluster, name);
    if (ok && verdict.kind != HF_VERDICT_NOTHING &&
        (includes_unknown || verdict.kind != HF_VERDICT_UNKNOWN))
        ok = json_object_set_new_nocheck(
                 out, name, json_string_nocheck(hf_orphans_first_reason(&verdict))) == 0;
    hf_verdict_free(&verdict);
    return ok;
}

/* False: no memory. */
static bool add_namespace(const struct hf_orphans *o, const char *namespace_, json_t *ids,
                          bool includes_unknown, json_t *out)
{
    bool on_zookeeper = namespace_[0] == '\0';
    struct hf_ev_cluster cluster = {
        .store = "",
        .namespace_ = namespace_,
        .backend = on_zookeeper ? HF_EV_ZOOKEEPER : HF_EV_KUBERNETES,
        .place = o->kube != NULL          ? HF_EV_ON_KUBERNETES
                 : o->settings.standalone ? HF_EV_STANDALONE
                                          : HF_EV_PLACE_UNKNOWN,
        .observed_ms = hf_clock_wall_ms(),
    };
    struct hf_observation seen = {0};
    bool ok = true;
    json_t *value;

    json_object_foreach(ids, cluster.id, value)
    {
        struct hf_evidence *evidence = hf_observation_get(&seen, &cluster);
        ok = ok && evidence != NULL;
        if (ok)
            hf_observation_finish(evidence, NULL);
    }
    if (ok && o->kube != NULL)
        hf_flink_kubernetes_owners(o->kube, on_zookeeper ? NULL : namespace_,
                                   o->settings.owner_kinds, &seen);
    if (ok && o->kube != NULL && !on_zookeeper && o->settings.owner_namespaces != NULL)
        hf_flink_kubernetes_owners_elsewhere(o->kube, o->settings.owner_namespaces, &seen);
    for (size_t i = 0; ok && i < seen.count; i++)
        ok = add_reason(seen.clusters[i], includes_unknown, out);
    hf_observation_release(&seen);
    return ok;
}

json_t *hf_orphans_absent_owners(const struct hf_orphans *o, bool on_zookeeper, const json_t *names,
                                 bool includes_unknown)
{
    json_auto_t *groups = by_namespace(names, on_zookeeper);
    json_auto_t *owners = groups != NULL ? json_object() : NULL;
    const char *namespace_;
    json_t *ids;

    json_object_foreach(groups, namespace_, ids)
    {
        if (!add_namespace(o, namespace_, ids, includes_unknown, owners))
            return NULL;
    }
    return json_incref(owners);
}
