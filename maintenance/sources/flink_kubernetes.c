/* Gathers the evidence of Flink clusters on Kubernetes, in this order:
 *
 *    1. all HA ConfigMaps, each with its leader, addresses, pointers and, where the caller has
 *       access to them, the files that these name;
 *    2. everything that could own a cluster (flink_kubernetes_owners.c), compared with the
 *       clusters found.
 *
 * Metadata comes before owners: a cluster that is started meanwhile then shows its owner. The
 * other way round its metadata would seem to have none. Objects that belong to no cluster are
 * not kept. */
#include "maintenance/sources/flink_kubernetes.h"

#include "maintenance/sources/flink_kubernetes_maps.h"
#include "backends/kubernetes/kubernetes_json.h"
#include "backends/kubernetes/kubernetes_names.h"
#include "base/memory.h"
#include "base/quantity.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct observer {
    struct hf_kube_client *client;
    const struct hf_flink_kubernetes *options;
    struct hf_observation *out;
};

/* -------------------------------------------------------------------------- one ConfigMap */

struct map {
    struct observer *o;
    struct hf_evidence *evidence;
    const json_t *item;
    const json_t *data;
    struct hf_flink_map_name named;
    uint64_t object; /* row of the ConfigMap in the evidence */
    uint64_t newest; /* greatest id of a checkpoint: only its file is read */
};

/* When the ConfigMap was last written: the newest time in managedFields, as Kubernetes has no
 * field for that. Renewals of the leader count, too. */
static uint64_t modified_of(const json_t *meta)
{
    const json_t *entry;
    size_t i;
    uint64_t newest = hf_kube_time(meta, "creationTimestamp");

    json_array_foreach(json_object_get(meta, "managedFields"), i, entry)
    {
        uint64_t at = hf_kube_time(entry, "time");
        newest = at > newest ? at : newest;
    }
    return newest;
}

/* Which versions of Flink write this layout: by the name up to 1.14, by a key since 2.3, by the
 * label configmap-type from 1.15 to 1.20. */
static enum hf_ev_layout layout_of(const struct map *m)
{
    const char *key;
    json_t *value;
    const char *rest;

    if (m->named.layout == HF_EV_LAYOUT_1_14)
        return HF_EV_LAYOUT_1_14;
    json_object_foreach((json_t *)(uintptr_t)m->data, key, value)
    {
        if (hf_flink_map_key(key, &rest) == HF_FLINK_KEY_APPLICATION)
            return HF_EV_LAYOUT_2_3;
    }
    return hf_json_text(hf_kube_below(m->item, "metadata", "labels"), "configmap-type")[0] != '\0'
               ? HF_EV_LAYOUT_1_15
               : HF_EV_LAYOUT_2_0;
}

/* Checks the value as it is, and decoded from base64. */
static bool names_file(const json_t *value)
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_KUBE_ANSWER_BYTES_MAX);
    const char *text = json_string_value(value);

    if (text == NULL)
        return false;
    if (hf_base64_decode(&bytes, text) && hf_observation_names_file(hf_buf_bytes(&bytes)))
        return true;
    return bytes.failed == HF_NO_MEMORY || hf_observation_names_file(HF_BYTES_OF_STRING(text));
}

/* Adds the ConfigMap itself. One with a key that is not Flink's is marked as foreign, and is
 * never deleted. */
static void add_object(struct map *m)
{
    const json_t *meta = json_object_get(m->item, "metadata");
    const json_t *owner = hf_kube_owner(meta);
    const char *key;
    json_t *value;
    const char *rest;
    struct hf_ev_object row = {
        .role = m->named.role,
        .layout = layout_of(m),
        .name = hf_json_text(meta, "name"),
        .uid = hf_json_text(meta, "uid"),
        .version = hf_json_text(meta, "resourceVersion"),
        .created_ms = hf_kube_time(meta, "creationTimestamp"),
        .modified_ms = modified_of(meta),
        .deleted_ms = hf_kube_time(meta, "deletionTimestamp"),
        .job = m->named.job,
        .owner_kind = hf_json_text(owner, "kind"),
        .owner_uid = hf_json_text(owner, "uid"),
        .kept_for = hf_json_text(json_object_get(meta, "annotations"), "holdfast.io/keep"),
        .foreign = json_object_size(json_object_get(m->item, "binaryData")) > 0,
    };

    json_object_foreach((json_t *)(uintptr_t)m->data, key, value)
    {
        enum hf_flink_map_key kind = hf_flink_map_key(key, &rest);
        row.size += strlen(key) + json_string_length(value);
        row.foreign = row.foreign || kind == HF_FLINK_KEY_FOREIGN;
        row.hides_file = row.hides_file || (kind == HF_FLINK_KEY_FOREIGN && names_file(value));
        uint64_t id = kind == HF_FLINK_KEY_CHECKPOINT ? strtoull(rest, NULL, 10) : 0;
        m->newest = id > m->newest ? id : m->newest;
    }
    json_object_foreach(json_object_get(m->item, "binaryData"), key, value)
    {
        row.hides_file = row.hides_file || names_file(value);
    }
    (void)hf_evidence_add_object(m->evidence, &row);
    m->object = m->evidence->count_object - 1;
}

/* leaseDuration of the annotation in milliseconds. Flink up to 1.20 writes a number of seconds
 * (15.000000000), later versions a text ("PT15S"). */
static uint64_t lease_ms_of(const json_t *duration)
{
    const char *text = json_string_value(duration);
    uint64_t ms = 0;

    if (text == NULL)
        return (uint64_t)(json_number_value(duration) * 1000);
    hf_time_parse(text, 0, &ms);
    return ms;
}

/* Adds the leader from the annotation that fabric8's leader election keeps in the ConfigMap. An
 * annotation that cannot be read is a failure: a leader may live. */
static void add_leader(struct map *m)
{
    const json_t *notes = hf_kube_below(m->item, "metadata", "annotations");
    const char *text = hf_json_text(notes, "control-plane.alpha.kubernetes.io/leader");

    if (text[0] == '\0')
        return;
    json_auto_t *leader = json_loads(text, 0, NULL);
    if (!json_is_object(leader)) {
        hf_evidence_fail(m->evidence, HF_EV_DOMAIN_LEADERS,
                         hf_json_text(json_object_get(m->item, "metadata"), "name"),
                         "its leader annotation is not a JSON object");
        return;
    }
    struct hf_ev_leader row = {
        .object = m->object,
        .component = m->named.component,
        .holder = hf_json_text(leader, "holderIdentity"),
        .acquired_ms = hf_kube_time(leader, "acquireTime"),
        .renewed_ms = hf_kube_time(leader, "renewTime"),
        .lease_ms = lease_ms_of(json_object_get(leader, "leaseDuration")),
        .transitions = (uint64_t)json_integer_value(json_object_get(leader, "leaderTransitions")),
    };
    (void)hf_evidence_add_leader(m->evidence, &row);
}

/* For hf_observation_pointer.again: reads the ConfigMap once more. HF_OK: it still has the key
 * with the same value. */
static enum hf_status read_again(void *arg, const char *key, struct hf_error *err)
{
    struct map *m = arg;
    const json_t *meta = json_object_get(m->item, "metadata");
    char path[HF_KUBE_MAP_PATH_SIZE];

    if (!hf_kube_map_path(hf_json_text(meta, "namespace"), hf_json_text(meta, "name"), path))
        return hf_error_set(err, HF_INVALID, "its name is too long");
    struct hf_kube_call call = {.method = "GET", .path = path};
    enum hf_status status = hf_kube_call(m->o->client, &call, err);
    if (status == HF_OK && strcmp(hf_json_text(json_object_get(call.answer, "data"), key),
                                  hf_json_text(m->data, key)) != 0)
        status = hf_error_set(err, HF_CONFLICT, "it changed during the scan");
    json_decref(call.answer);
    return status;
}

/* Adds a pointer to a job graph, a plan, an application or a checkpoint. Its value is a
 * serialized Java handle in base64. Of the checkpoints only the newest file is read, as each
 * read costs a call to the storage. */
static void add_pointer(struct map *m, enum hf_flink_map_key kind, const char *key,
                        const char *rest, const char *value)
{
    static const enum hf_ev_pointer_kind kinds[] = {
        [HF_FLINK_KEY_JOB_GRAPH] = HF_EV_JOB_GRAPH,
        [HF_FLINK_KEY_EXECUTION_PLAN] = HF_EV_EXECUTION_PLAN,
        [HF_FLINK_KEY_APPLICATION] = HF_EV_POINTER_APPLICATION,
        [HF_FLINK_KEY_CHECKPOINT] = HF_EV_CHECKPOINT,
    };
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_KUBE_ANSWER_BYTES_MAX);
    uint64_t id = kind == HF_FLINK_KEY_CHECKPOINT ? strtoull(rest, NULL, 10) : 0;

    if (!hf_base64_decode(&bytes, value)) {
        hf_evidence_fail(m->evidence, HF_EV_DOMAIN_ENTRIES, key, "its value is not base64");
        return;
    }
    struct hf_observation_pointer pointer = {
        .row = {.object = m->object,
                .kind = kinds[kind],
                .key = key,
                .job = kind == HF_FLINK_KEY_CHECKPOINT ? m->named.job : rest,
                .checkpoint = id},
        .bytes = hf_buf_bytes(&bytes),
        .whole = kind != HF_FLINK_KEY_CHECKPOINT || id == m->newest,
        .files = m->o->options->files,
        .again = read_again,
        .again_arg = m,
    };
    hf_observation_add_pointer(m->evidence, &pointer);
}

/* Adds the address of a component. Flink writes "<session uuid>,<address>". */
static void add_address(struct map *m, const char *component, const char *value)
{
    const char *comma = strchr(value, ',');
    char session[64] = "";
    struct hf_ev_address row = {.object = m->object,
                                .component = component,
                                .session = session,
                                .address = comma != NULL ? comma + 1 : value};

    if (comma != NULL)
        snprintf(session, sizeof session, "%.*s", (int)(comma - value), value);
    hf_observation_add_address(m->evidence, &row);
}

/* Adds one key of the ConfigMap, by its kind. Foreign keys were noted by add_object. */
static void add_entry(struct map *m, const char *key, const char *value)
{
    const char *rest;
    enum hf_flink_map_key kind = hf_flink_map_key(key, &rest);

    switch (kind) {
    case HF_FLINK_KEY_FOREIGN:
    case HF_FLINK_KEY_OLD_LEADER:
        return;
    case HF_FLINK_KEY_ADDRESS:
        add_address(m, rest, value);
        return;
    case HF_FLINK_KEY_COUNTER: {
        struct hf_ev_counter row = {m->object, m->named.job, strtoull(value, NULL, 10)};
        (void)hf_evidence_add_counter(m->evidence, &row);
        return;
    }
    case HF_FLINK_KEY_REGISTRY: {
        struct hf_ev_registry row = {m->object, rest, value};
        (void)hf_evidence_add_registry(m->evidence, &row);
        return;
    }
    case HF_FLINK_KEY_JOB_GRAPH:
    case HF_FLINK_KEY_EXECUTION_PLAN:
    case HF_FLINK_KEY_APPLICATION:
    case HF_FLINK_KEY_CHECKPOINT:
        add_pointer(m, kind, key, rest, value);
        return;
    }
}

/* Up to 1.14 a leader's address and session stand in two keys of its ConfigMap. */
static void add_old_address(struct map *m)
{
    const char *address = hf_json_text(m->data, "address");
    struct hf_ev_address row = {m->object, m->named.component, m->named.job,
                                hf_json_text(m->data, "sessionId"), address};

    if (m->named.layout == HF_EV_LAYOUT_1_14 && address[0] != '\0')
        (void)hf_evidence_add_address(m->evidence, &row);
}

/* One ConfigMap of the list. */
static enum hf_status map_visit(void *arg, json_t *item)
{
    struct observer *o = arg;
    const json_t *meta = json_object_get(item, "metadata");
    struct map m = {.o = o, .item = item, .data = json_object_get(item, "data")};
    const char *key;
    json_t *value;

    hf_observation_count(o->out);
    if (!hf_flink_map_name(hf_json_text(meta, "name"), &m.named) ||
        (o->options->cluster != NULL && strcmp(o->options->cluster, m.named.id) != 0))
        return HF_OK;
    const struct hf_ev_cluster cluster = {
        .store = hf_kube_client_server(o->client),
        .namespace_ = hf_json_text(meta, "namespace"),
        .id = m.named.id,
        .backend = HF_EV_KUBERNETES,
        .place = HF_EV_ON_KUBERNETES,
        .observed_ms = o->options->now_ms,
    };
    m.evidence = hf_observation_get(o->out, &cluster);
    if (m.evidence == NULL)
        return HF_NO_MEMORY;
    add_object(&m);
    if (m.evidence->incomplete != HF_OK)
        return HF_OK; /* the evidence itself says that it is incomplete */
    add_leader(&m);
    add_old_address(&m);
    json_object_foreach((json_t *)(uintptr_t)m.data, key, value)
    {
        if (json_is_string(value))
            add_entry(&m, key, json_string_value(value));
    }
    return HF_OK;
}

/* The list starts again, so everything found so far is dropped; only the count of items stays. */
static void map_restart(void *arg)
{
    struct observer *o = arg;
    uint64_t items = o->out->items;

    hf_observation_release(o->out);
    o->out->items = items;
}

enum hf_status hf_flink_kubernetes_observe(struct hf_kube_client *client,
                                           const struct hf_flink_kubernetes *options,
                                           struct hf_observation *out, struct hf_error *err)
{
    struct observer o = {client, options, out};
    struct hf_flink_map_list list = {.namespace_ = options->namespace_,
                                     .cluster = options->cluster,
                                     .arg = &o,
                                     .visit = map_visit,
                                     .restart = map_restart};
    uint64_t requests = hf_kube_client_requests(client);

    hf_assert(out->count == 0);
    enum hf_status status = hf_flink_map_list(client, &list, err);
    if (status != HF_OK)
        return status;
    for (size_t i = 0; i < out->count; i++) {
        struct hf_evidence *evidence = out->clusters[i];
        struct hf_error why;
        if (hf_kube_client_prove(client, "configmaps", evidence->cluster.namespace_, &why) != HF_OK)
            hf_evidence_fail(evidence, HF_EV_DOMAIN_OBJECTS, "configmaps", "%s", why.text);
        hf_observation_finish(evidence, options->files);
    }
    out->requests += hf_kube_client_requests(client) - requests;
    if (!options->skips_owners)
        hf_flink_kubernetes_owners(client, options->namespace_, options->kinds, out);
    return HF_OK;
}
