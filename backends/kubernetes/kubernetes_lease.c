/* Reads a Lease, and writes the one that replaces it. A claim starts from a copy of what the API
 * server gave, and changes only the fields of an election: labels, annotations and fields of
 * later Kubernetes versions stay. The copy keeps uid and resourceVersion, too, so the API server
 * refuses the claim (409) when the Lease has changed or was made anew meanwhile. */
#include "backends/kubernetes/kubernetes_lease.h"

#include "backends/common/json_buf.h"
#include "base/date.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* "<IP address> <holderIdentity>". Versions up to 0.7.0 keep the annotation when they take the
 * Lease, so it counts only for the holder that it names. */
#define IP_ANNOTATION "holdfast.io/holder-ip"

bool hf_kube_is_ip(const char *text)
{
    struct in6_addr address;

    return strlen(text) <= HF_LEASE_IP_MAX &&
           (inet_pton(AF_INET, text, &address) == 1 || inet_pton(AF_INET6, text, &address) == 1);
}

static void ip_take(struct hf_kube_lease *lease, const json_t *metadata)
{
    const char *text =
        json_string_value(json_object_get(json_object_get(metadata, "annotations"), IP_ANNOTATION));
    size_t size = text != NULL ? strcspn(text, " ") : 0;

    if (size == 0 || size >= sizeof lease->ip || text[size] == '\0' ||
        strcmp(text + size + 1, lease->holder) != 0)
        return;
    memcpy(lease->ip, text, size);
    if (!hf_kube_is_ip(lease->ip))
        lease->ip[0] = '\0';
}

/* False: no text, or too long for `out`. A version that was cut would never match again. */
static bool text_copy(char *out, size_t size, const json_t *value)
{
    const char *text = json_string_value(value);

    if (text == NULL || strlen(text) >= size)
        return false;
    memcpy(out, text, strlen(text) + 1);
    return true;
}

/* Without uid and resourceVersion no claim could be tied to this Lease, so one without them is
 * refused. Other fields may be missing: a person can have edited it. */
enum hf_status hf_kube_lease_take(struct hf_kube_lease *out_lease, json_t *object,
                                  struct hf_error *err)
{
    const json_t *metadata = json_object_get(object, "metadata");
    const json_t *spec = json_object_get(object, "spec");
    const json_t *seconds = json_object_get(spec, "leaseDurationSeconds");
    const json_t *holder = json_object_get(spec, "holderIdentity");
    struct hf_kube_lease lease = {0};

    if (!text_copy(lease.uid, sizeof lease.uid, json_object_get(metadata, "uid")) ||
        !text_copy(lease.version, sizeof lease.version,
                   json_object_get(metadata, "resourceVersion")))
        return hf_error_set(err, HF_CORRUPT, "the Lease has no uid or resourceVersion");
    if (spec != NULL && !json_is_object(spec))
        return hf_error_set(err, HF_CORRUPT, "the spec of the Lease is not an object");
    if (json_is_string(holder))
        snprintf(lease.holder, sizeof lease.holder, "%s", json_string_value(holder));
    if (json_integer_value(seconds) > 0 && json_integer_value(seconds) <= INT32_MAX)
        lease.duration_ms = (uint64_t)json_integer_value(seconds) * 1000;
    ip_take(&lease, metadata);
    lease.transitions = json_integer_value(json_object_get(spec, "leaseTransitions"));
    lease.object = json_incref(object);
    *out_lease = lease;
    return HF_OK;
}

enum hf_status hf_kube_lease_parse(struct hf_kube_lease *out_lease, struct hf_bytes text,
                                   struct hf_error *err)
{
    json_error_t at;
    json_auto_t *object =
        json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, &at);

    if (object == NULL) {
        if (json_error_code(&at) == json_error_out_of_memory)
            return hf_error_set(err, HF_NO_MEMORY, "no memory to read a lease");
        return hf_error_set(err, HF_CORRUPT, "the response is not JSON: %s", at.text);
    }
    return hf_kube_lease_take(out_lease, object, err);
}

void hf_kube_lease_release(struct hf_kube_lease *lease)
{
    json_decref(lease->object);
    *lease = (struct hf_kube_lease){0};
}

/* Versions are compared as texts, so that they may have any number of digits. A leading zero
 * would spoil that. */
static bool is_number(const char *text)
{
    return text[0] >= '1' && text[0] <= '9' && text[strspn(text, "0123456789")] == '\0';
}

bool hf_kube_lease_is_later(const struct hf_kube_lease *a, const struct hf_kube_lease *b)
{
    size_t a_size = strlen(a->version), b_size = strlen(b->version);

    if (!is_number(a->version) || !is_number(b->version))
        return strcmp(a->version, b->version) != 0;
    return a_size != b_size ? a_size > b_size : strcmp(a->version, b->version) > 0;
}

/* -------------------------------------------------------------------------------- claims */

/* Formats a time as Kubernetes' MicroTime, which takes exactly six digits of a second:
 * "2026-01-02T03:04:05.000001Z". */
static json_t *micro_time(uint64_t us)
{
    char date[40], text[64];

    snprintf(text, sizeof text, "%s.%06uZ",
             hf_date_text(us / 1000, "%Y-%m-%dT%H:%M:%S", date, sizeof date),
             (unsigned)(us % 1000000));
    return json_string(text);
}

static bool claim_metadata(json_t *object, const struct hf_kube_claim *claim)
{
    json_t *metadata = hf_json_member(object, "metadata");

    /* managedFields is the API server's own record of who wrote which field. It keeps what is
     * not sent. */
    json_object_del(metadata, "managedFields");
    if (claim->ip == NULL || claim->ip[0] == '\0' || claim->holder[0] == '\0')
        json_object_del(json_object_get(metadata, "annotations"), IP_ANNOTATION);
    else if (json_object_set_new(hf_json_member(metadata, "annotations"), IP_ANNOTATION,
                                 json_sprintf("%s %s", claim->ip, claim->holder)) != 0)
        return false;
    return json_object_update_new(
               metadata, json_pack("{s:s, s:s}", "namespace", claim->lease_namespace, "name",
                                   claim->lease_name)) == 0;
}

/* Sets the fields as client-go does: acquireTime changes with the holder, renewTime with each
 * claim, leaseTransitions counts the changes of the holder. */
static bool claim_spec(json_t *object, const struct hf_kube_lease *seen,
                       const struct hf_kube_claim *claim)
{
    json_t *spec = hf_json_member(object, "spec");
    bool gives_up = claim->holder[0] == '\0';
    bool is_new_holder = !gives_up && strcmp(seen->holder, claim->holder) != 0;
    /* the first holder of a new Lease is no transition */
    int64_t transitions = seen->transitions + (is_new_holder && seen->object != NULL);

    if ((gives_up || is_new_holder || json_object_get(spec, "acquireTime") == NULL) &&
        json_object_set_new(spec, "acquireTime", micro_time(claim->now_us)) != 0)
        return false;
    return json_object_update_new(
               spec,
               json_pack("{s:s, s:I, s:I, s:o}", "holderIdentity", claim->holder,
                         "leaseDurationSeconds", (json_int_t)claim->duration_s, "leaseTransitions",
                         (json_int_t)transitions, "renewTime", micro_time(claim->now_us))) == 0;
}

/* jansson's functions fail on a NULL value, so a lack of memory anywhere above ends here. */
enum hf_status hf_kube_lease_claim(const struct hf_kube_lease *seen,
                                   const struct hf_kube_claim *claim, struct hf_buf *out)
{
    json_auto_t *object =
        seen->object != NULL
            ? json_deep_copy(seen->object)
            : json_pack("{s:s, s:s}", "apiVersion", "coordination.k8s.io/v1", "kind", "Lease");

    hf_buf_clear(out);
    if (object != NULL && claim_metadata(object, claim) && claim_spec(object, seen, claim) &&
        hf_json_append(out, object, JSON_COMPACT))
        return HF_OK;
    return out->failed != HF_OK ? out->failed : HF_NO_MEMORY;
}

/* ------------------------------------------------------------------------------- holders */

/* "/" separates the parts and a blank would split the column of kubectl: both become "_" in the
 * name. */
bool hf_kube_holder_format(char *out, size_t size, const char *name, const char *address,
                           const char *incarnation)
{
    char plain[HF_KUBE_REPLICA_MAX + 1];
    size_t at = 0;

    if (strlen(name) > HF_KUBE_REPLICA_MAX || strlen(incarnation) != HF_KUBE_INCARNATION_SIZE)
        return false;
    for (; name[at] != '\0'; at++)
        plain[at] = name[at] == '/' || name[at] == ' ' ? '_' : name[at];
    plain[at] = '\0';
    return (size_t)snprintf(out, size, "%s/%s/%s", plain, address, incarnation) < size;
}

/* The address lies between the first and the last slash; an incarnation of 8 hex digits shows
 * that this software wrote the holder. */
void hf_kube_holder_address(const char *holder, char *out, size_t size)
{
    const char *first = strchr(holder, '/');
    const char *last = strrchr(holder, '/');

    out[0] = '\0';
    if (first == last || strlen(last + 1) != HF_KUBE_INCARNATION_SIZE ||
        strspn(last + 1, "0123456789abcdef") != HF_KUBE_INCARNATION_SIZE ||
        (size_t)(last - first) > size)
        return;
    memcpy(out, first + 1, (size_t)(last - first - 1));
    out[last - first - 1] = '\0';
}
