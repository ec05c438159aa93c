/* backends/kubernetes/kubernetes_json.h: short ways into the JSON of Kubernetes' objects. Most
 * fields are optional there: a missing one, or one of another type, reads as "" (hf_json_text),
 * NULL or 0. A NULL object has no fields, so calls can be nested. All results are borrowed from the
 * object.
 *
 * Nothing here tells "missing" from "empty". Where that decides whether something may be deleted,
 * the caller asks for the JSON itself: an object of another form then counts as one that was not
 * seen. */
#ifndef HF_BACKENDS_KUBERNETES_KUBERNETES_JSON_H
#define HF_BACKENDS_KUBERNETES_KUBERNETES_JSON_H

#include "backends/common/json_buf.h"
#include "base/date.h"

/* object[a][b], e.g. "spec", "template". */
static inline const json_t *hf_kube_below(const json_t *object, const char *a, const char *b)
{
    return json_object_get(json_object_get(object, a), b);
}

/* The first entry of ownerReferences in the metadata of an object. Later entries are not looked
 * at. */
static inline const json_t *hf_kube_owner(const json_t *meta)
{
    return json_array_get(json_object_get(meta, "ownerReferences"), 0);
}

/* A time of RFC 3339 as milliseconds since 1970; 0: none, or one that cannot be read. Kubernetes
 * writes most times in whole seconds, by the clock of whoever wrote the field: ages are good to
 * some seconds, and objects of the same second have no order. */
static inline uint64_t hf_kube_time(const json_t *object, const char *key)
{
    uint64_t ms = 0;

    hf_date_parse(hf_json_text(object, key), &ms);
    return ms;
}

#endif
