/* backends/kubernetes/kubernetes_lease.h: reads a Lease of Kubernetes (coordination.k8s.io/v1), and
 * makes the one that replaces it. Pure: no clock and no call. election_kubernetes.c decides when to
 * use which.
 *
 * Taking a Lease, renewing it and giving it up are one step: hf_kube_lease_claim turns the Lease as
 * it was read into the one to be written. Of two replicas that start from the same version the API
 * server lets one through, and answers the other with a conflict (409). */
#ifndef HF_BACKENDS_KUBERNETES_KUBERNETES_LEASE_H
#define HF_BACKENDS_KUBERNETES_KUBERNETES_LEASE_H

#include "base/bytes.h"
#include "base/error.h"
#include "election/lease.h"

#include <jansson.h>

enum {
    HF_KUBE_NAME_MAX = 253,       /* a DNS subdomain, as Kubernetes takes it */
    HF_KUBE_REPLICA_MAX = 63,     /* replica.name, the first part of holderIdentity */
    HF_KUBE_INCARNATION_SIZE = 8, /* hex digits, the last part of holderIdentity */
    HF_KUBE_HOLDER_MAX = 400,     /* longer ones, which this software does not write, are cut */
    HF_KUBE_VERSION_MAX = 63,     /* of uid and resourceVersion */
};

/* A Lease as it was read. Zeroed: there is none. */
struct hf_kube_lease {
    json_t *object; /* owned; the whole object as the API server gave it */
    char uid[HF_KUBE_VERSION_MAX + 1];
    char version[HF_KUBE_VERSION_MAX + 1]; /* resourceVersion */
    char holder[HF_KUBE_HOLDER_MAX + 1];   /* holderIdentity; "": the Lease was given up */
    char ip[HF_LEASE_IP_MAX + 1];          /* that the holder has published, or "" */
    uint64_t duration_ms;                  /* leaseDurationSeconds; 0: not stated */
    int64_t transitions;                   /* leaseTransitions: how often the holder has changed */
};

/* Read a Lease from JSON text, or from a parsed object, of which _take keeps a reference. What
 * *out_lease held before is overwritten and not released. HF_CORRUPT: this is no Lease;
 * HF_NO_MEMORY. */
HF_MUST_USE enum hf_status hf_kube_lease_parse(struct hf_kube_lease *out_lease,
                                               struct hf_bytes text, struct hf_error *err);
HF_MUST_USE enum hf_status hf_kube_lease_take(struct hf_kube_lease *out_lease, json_t *object,
                                              struct hf_error *err);
void hf_kube_lease_release(struct hf_kube_lease *lease); /* zeroes it */

/* True when a is a later state than b, so that an old event of a watch does not replace the answer
 * to a newer call. Kubernetes promises since 1.35 that a resourceVersion is a number that grows,
 * and it was one before. If one of the two is no number, any difference counts as later. */
bool hf_kube_lease_is_later(const struct hf_kube_lease *a, const struct hf_kube_lease *b);

/* What a claim writes into the Lease. */
struct hf_kube_claim {
    const char *lease_namespace;
    const char *lease_name;
    const char *holder;  /* "" gives it up */
    const char *ip;      /* of the holder's pod; NULL or "": none */
    uint64_t duration_s; /* must not be 0: the API server refuses it */
    /* since 1970; must differ from the last claim, or the version stays the same */
    uint64_t now_us;
};

/* Writes the claim into `out`, which is emptied before, as JSON for a PUT. It keeps all other
 * fields of `seen`, such as labels and those of later versions of Kubernetes, and names
 * its uid and resourceVersion, so that the API server refuses it when the Lease has changed
 * since. With seen->object NULL it is a new Lease, for a POST. HF_NO_MEMORY; HF_TOO_LARGE:
 * longer than the limit of `out`. */
HF_MUST_USE enum hf_status hf_kube_lease_claim(const struct hf_kube_lease *seen,
                                               const struct hf_kube_claim *claim,
                                               struct hf_buf *out);

/* Whether the text is an IPv4 or IPv6 address. */
bool hf_kube_is_ip(const char *text);

/* Formats holderIdentity: "name/address/incarnation". '/' and blanks in the name become '_'. False:
 * a part is too long, or the incarnation has not HF_KUBE_INCARNATION_SIZE digits. */
bool hf_kube_holder_format(char *out, size_t size, const char *name, const char *address,
                           const char *incarnation);
/* Takes the address out of a holderIdentity, for the clients that look for the leader. "": another
 * program wrote it, or the address is too long for `out`. */
void hf_kube_holder_address(const char *holder, char *out, size_t size);

#endif
