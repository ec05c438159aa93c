/* backends/kubernetes/election_kubernetes.h: an election among replicas by a Lease of Kubernetes
 * (coordination.k8s.io/v1), with the timing rules of client-go.
 *
 * The holder renews the Lease once each retry period. Other replicas watch it, and take it when
 * they have seen no change for the duration that it states, by their own clock. Each write names
 * the uid and the resourceVersion that it replaces, so that of two writers one is refused.
 *
 * The holder's lease is valid for the renew deadline, counted from when its last confirmed
 * renewal was sent. That ends before the lease duration does for any replica that saw the
 * renewal.
 *
 * holderIdentity is "name/host:port/incarnation": the replica's name, the address that it
 * campaigns under, and 8 random hex digits of the process. Example:
 * "holdfast-0/10.0.0.7:7070/3f9a01bc".
 *
 * Rights: get, create, update and watch of leases in the Lease's namespace. Without watch the
 * replicas read the Lease several times within its duration, and take over later after a
 * resignation. */
#ifndef HF_BACKENDS_KUBERNETES_ELECTION_KUBERNETES_H
#define HF_BACKENDS_KUBERNETES_ELECTION_KUBERNETES_H

#include "election/lease.h"

#include <uv.h>

struct hf_config;

/* Opens the backend with the settings election.kubernetes.*; *out_lease is then driven and closed
 * through election/lease.h. Reads files, and waits for the program that a kubeconfig may name for
 * its token, but makes no call: an API server that is away shows later, in the log.
 *
 * A resignation and a close write an empty holder into the Lease, and try for 3 s. So `closed` may
 * come that late, and after a longer failure the other replicas wait until the Lease runs out.
 *
 * HF_INVALID: a setting is wrong, the kubeconfig or the service account cannot be read, or it
 * asks for what is not supported (docs/concepts/election.md, "Credentials"). */
HF_MUST_USE enum hf_status hf_election_kubernetes_open(struct hf_lease **out_lease, uv_loop_t *loop,
                                                       const struct hf_config *config,
                                                       const struct hf_lease_listener *listener,
                                                       struct hf_error *err);

#endif
