/* backends/zookeeper/election_zookeeper.h: an election among replicas by ZooKeeper.
 *
 * Each candidate has one ephemeral node with a growing number in the folder
 * <chroot><path_root>/replicas; its data is the candidate's address. The lowest number leads,
 * and every other candidate watches the one before it, so that the end of one wakes one.
 *
 * The lease lasts as long as ZooKeeper's session is known to live. That is shown by writes to
 * this candidate's node that a majority of the ensemble confirmed, never by what the client
 * library believes. Each such write carries for 0.7 of the session timeout, so a leader that is cut
 * off knows of its loss before the servers remove its node.
 *
 * A resignation ends the session, and the next candidate leads at once. After a crash the node
 * stays until the session times out, unless another replica knows that the process is dead and
 * removes the node (hf_lease_depose). */
#ifndef HF_BACKENDS_ZOOKEEPER_ELECTION_ZOOKEEPER_H
#define HF_BACKENDS_ZOOKEEPER_ELECTION_ZOOKEEPER_H

#include "election/lease.h"

#include <uv.h>

struct hf_config;

/* Opens the backend; *out_lease is then driven and closed through election/lease.h. The settings
 * (election.zookeeper.*) are borrowed until then. Does not wait for ZooKeeper and looks up no
 * names: servers that are away show later, in the log.
 *
 * HF_INVALID: a setting is wrong, or asks for SASL or TLS, which the ZooKeeper library of this
 * build does not have. HF_NO_MEMORY: also when no thread or file descriptor is left. */
HF_MUST_USE enum hf_status hf_election_zookeeper_open(struct hf_lease **out_lease, uv_loop_t *loop,
                                                      const struct hf_config *config,
                                                      const struct hf_lease_listener *listener,
                                                      struct hf_error *err);

#endif
