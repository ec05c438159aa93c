#include "store/job_origin.h"

#include "base/uri.h"
#include "store/catalog_parts.h"

#include <string.h>

enum { DIRECTORY_SIZE = sizeof((struct hf_cluster_info *)0)->storage_dir };

struct value {
    struct hf_job_origin origin;
    char storage_dir[DIRECTORY_SIZE];
};

static const struct hf_field value_fields[] = {HF_FIELD(TEXT, struct value, origin.store_id),
                                               HF_FIELD(TEXT, struct value, origin.run),
                                               HF_FIELD(TEXT, struct value, storage_dir),
                                               {0}};

static struct hf_key origin_key(struct hf_edit e, const char *job)
{
    return hf_key_of(e.ref->path, "/jobs/%s/origin", job);
}

static bool is_same_directory(const char *a, const char *b)
{
    char one[2 * DIRECTORY_SIZE];
    char other[2 * DIRECTORY_SIZE];

    return strcmp(a, b) == 0 ||
           (hf_uri_canonical(a, one, sizeof one) && hf_uri_canonical(b, other, sizeof other) &&
            strcmp(one, other) == 0);
}

bool hf_job_origin_get(struct hf_keyspace ks, const char *data, const char *storage_dir,
                       struct hf_job_origin *out)
{
    struct value value;

    if (!hf_value_get(ks, hf_key_of(data, "/origin").text, value_fields, &value) ||
        (value.origin.run[0] != '\0' && !is_same_directory(value.storage_dir, storage_dir)))
        return false;
    *out = value.origin;
    return true;
}

enum hf_status hf_catalog_origin_put(struct hf_edit e, const char *job,
                                     const struct hf_job_origin *origin)
{
    const struct hf_key key = origin_key(e, job);
    const bool is_import = origin->run[0] == '\0';
    struct value value = {.origin = *origin};
    struct hf_cluster_info cluster;
    struct hf_payload_info graph;
    struct hf_entry there;

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    if (is_import && hf_key_get(e.ks, key.text, &there))
        return HF_OK;
    if (!is_import && !hf_payload_get(e.ks, e.ref, "graphs", job, &graph))
        return hf_error_set(e.err, HF_NOT_FOUND, "graphs/%s does not exist", job);
    if (!is_import && hf_cluster_get(e.ks, e.ref, &cluster))
        memcpy(value.storage_dir, cluster.storage_dir, sizeof value.storage_dir);
    hf_value_put(e.txn, key.text, value_fields, &value, hf_nobody);
    return hf_catalog_finish(e);
}

void hf_job_origin_drop(struct hf_edit e, const char *job)
{
    const struct hf_key key = origin_key(e, job);
    struct hf_entry entry;

    if (hf_key_get(e.ks, key.text, &entry))
        hf_txn_delete(e.txn, key.text);
}
