/* Finds the names of all files that HA metadata refers to, wherever it is.
 *
 * ConfigMaps are searched as bytes. Java writes a path unchanged into a serialized
 * handle, so looking for "/completedCheckpoint<12 digits>" and the like finds names
 * even in a form that a later Flink writes. For znodes the observer has decoded the
 * pointers already. */
#include "maintenance/orphans/referenced_files.h"

#include "maintenance/sources/flink_kubernetes_maps.h"
#include "maintenance/sources/flink_zookeeper.h"
#include "gc/sweep/storage_dir.h"

#include <string.h>

/* Adds every name of a file of HA metadata that stands behind a slash. */
static enum hf_status take_bytes(struct hf_gc_refs *names, struct hf_bytes bytes)
{
    enum hf_status status = HF_OK;

    while (status == HF_OK && bytes.size > 0) {
        const uint8_t *slash = memchr(bytes.data, '/', bytes.size);
        if (slash == NULL)
            break;
        bytes.size -= (size_t)(slash + 1 - bytes.data);
        bytes.data = slash + 1;
        size_t size = hf_storage_dir_state_name(bytes);
        if (size > 0)
            status = hf_gc_refs_add(names, (struct hf_bytes){bytes.data, size});
    }
    return status;
}

/* ---------------------------------------------------------------------------- ConfigMaps */

/* A value of a ConfigMap: as it is, and decoded if it is base64. */
static enum hf_status take_value(struct hf_gc_refs *names, const char *text)
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_KUBE_ANSWER_BYTES_MAX);
    enum hf_status status = take_bytes(names, HF_BYTES_OF_STRING(text));

    if (status == HF_OK && hf_base64_decode(&bytes, text))
        status = take_bytes(names, hf_buf_bytes(&bytes));
    if (status == HF_OK && bytes.failed == HF_NO_MEMORY)
        status = HF_NO_MEMORY;
    return status;
}

static enum hf_status map_visit(void *arg, json_t *item)
{
    static const char *const parts[] = {"data", "binaryData"};
    enum hf_status status = HF_OK;
    const char *key;
    json_t *value;

    for (size_t i = 0; i < HF_COUNT_OF(parts); i++) {
        json_object_foreach(json_object_get(item, parts[i]), key, value)
        {
            if (status == HF_OK && json_is_string(value))
                status = take_value(arg, json_string_value(value));
        }
    }
    return status == HF_TOO_LARGE ? HF_LIMIT : status;
}

static enum hf_status take_maps(struct hf_kube_client *kube, struct hf_gc_refs *names,
                                struct hf_error *err)
{
    /* Names stay when the list is begun again: they can only keep a file too many. */
    struct hf_flink_map_list list = {.arg = names, .visit = map_visit};
    enum hf_status status = hf_flink_map_list(kube, &list, err);

    if (status == HF_INVALID && (list.code == 401 || list.code == 403))
        return hf_error_set(err, HF_FORBIDDEN,
                            "the ConfigMaps of all namespaces may not be listed here");
    return status;
}

/* -------------------------------------------------------------------------------- znodes */

static enum hf_status take_evidence(const struct hf_evidence *e, struct hf_gc_refs *names,
                                    struct hf_error *err)
{
    enum hf_status status = HF_OK;

    if (e->incomplete != HF_OK || !hf_evidence_knows(e, HF_EV_DOMAIN_OBJECTS) ||
        !hf_evidence_knows(e, HF_EV_DOMAIN_ENTRIES))
        return hf_error_set(err, HF_FORBIDDEN,
                            "not all znodes of cluster %.200s could be read and understood",
                            e->cluster.id);
    for (size_t i = 0; status == HF_OK && i < e->count_pointer; i++)
        status = take_bytes(names, HF_BYTES_OF_STRING(e->rows_pointer[i].path));
    return status;
}

static enum hf_status take_znodes(const struct hf_ha_stores *stores, struct hf_gc_refs *names,
                                  struct hf_error *err)
{
    const struct hf_flink_zookeeper options = {.store = "", .root = stores->zookeeper_root};
    struct hf_observation seen = {0};
    enum hf_status status = hf_flink_zookeeper_observe(stores->zookeeper, &options, &seen, err);

    for (size_t i = 0; status == HF_OK && i < seen.count; i++)
        status = take_evidence(seen.clusters[i], names, err);
    hf_observation_release(&seen);
    return status;
}

enum hf_status hf_referenced_files(const struct hf_ha_stores *stores, struct hf_gc_refs *names,
                                   struct hf_error *err)
{
    enum hf_status status = HF_OK;

    *err = (struct hf_error){0};
    if (stores->kube != NULL)
        status = take_maps(stores->kube, names, err);
    if (status == HF_OK && stores->zookeeper != NULL)
        status = take_znodes(stores, names, err);
    if (status != HF_OK && err->status == HF_OK)
        hf_error_set(err, status, "HA metadata names too many files");
    return status;
}
