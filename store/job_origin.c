#include "store/job_origin.h"

#include "store/catalog_parts.h"

#include <string.h>

static const struct hf_field origin_fields[] = {HF_FIELD(TEXT, struct hf_job_origin, store_id),
                                                {0}};

static struct hf_key origin_key(struct hf_edit e, const char *job)
{
    return hf_key_of(e.ref->path, "/jobs/%s/origin", job);
}

bool hf_job_origin_get(struct hf_keyspace ks, const char *data, struct hf_job_origin *out)
{
    return hf_value_get(ks, hf_key_of(data, "/origin").text, origin_fields, out);
}

enum hf_status hf_catalog_origin_put(struct hf_edit e, const char *job,
                                     const struct hf_job_origin *origin)
{
    const struct hf_key key = origin_key(e, job);
    const bool is_import = origin->store_id[0] == '\0';
    struct hf_payload_info graph;
    struct hf_job_origin there;

    if (!hf_catalog_fence(e))
        return HF_FENCED;
    if (!is_import && !hf_payload_get(e.ks, e.ref, "graphs", job, &graph))
        return hf_error_set(e.err, HF_NOT_FOUND, "graphs/%s does not exist", job);
    if (hf_value_get(e.ks, key.text, origin_fields, &there) &&
        (is_import || strcmp(there.store_id, origin->store_id) == 0))
        return HF_OK;
    hf_value_put(e.txn, key.text, origin_fields, origin, hf_nobody);
    return hf_catalog_finish(e);
}

void hf_job_origin_drop(struct hf_edit e, const char *job)
{
    const struct hf_key key = origin_key(e, job);
    struct hf_entry entry;

    if (hf_key_get(e.ks, key.text, &entry))
        hf_txn_delete(e.txn, key.text);
}
