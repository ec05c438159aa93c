/* daemon/candidate.h: this replica's part in the election, and what follows from the election
 * for the log and for sessions.
 *
 *   the lease is granted   the replica takes over: it seals the log and reads the state
 *   the lease is lost      a takeover that is under way is given up. A replica that leads goes on:
 *                          where another one takes over, the log fences this one; where none can,
 *                          because the election backend is away, this one is needed. Without a
 *                          lease it asks the storage once a second for a proof that it still
 *                          leads, and steps down when the answer is another replica's seal.
 *   the leader is dead     its address refuses connections (loop/probe.h): its lease is taken
 *                          from it before it runs out, where the backend can do that
 *
 * The lease decides about time only. Data are fenced by the log in any case: see
 * docs/decisions/0008-a-leader-without-a-lease.md.
 */
#ifndef HF_DAEMON_CANDIDATE_H
#define HF_DAEMON_CANDIDATE_H

#include "daemon/replica.h"
#include "election/lease.h"
#include "rpc/service.h"

struct hf_candidate;

/* proof_of_death: probe the leader's process, and take its lease when it is dead (setting
 * election.proof-of-death). NULL: no memory. */
struct hf_candidate *hf_candidate_new(uv_loop_t *loop, bool proof_of_death);

/* The callbacks to open the lease with. Before hf_candidate_start they do no more than
 * remember who leads. */
struct hf_lease_listener hf_candidate_listener(struct hf_candidate *candidate);

/* Stands for election under `address` ("host:port", copied), by which clients and other
 * replicas find this one. The replica must live until hf_candidate_stop. The candidate owns
 * the lease from here on and closes it. */
void hf_candidate_start(struct hf_candidate *candidate, struct hf_lease *lease,
                        struct hf_replica *replica, const char *address);

/* Tell the candidate that the replica has stepped down, so that it can stand again. This may
 * be called within a step of the journal: the candidate acts in a later turn of the loop. */
void hf_candidate_stepped_down(struct hf_candidate *candidate);

/* "host:port" of another replica that leads, as far as the election shows. NULL: none is
 * known, or the election names this one. */
const char *hf_candidate_leader(const struct hf_candidate *candidate);
/* The IP address that `leader` has published, which replaces a DNS lookup. `leader` can be this
 * replica. NULL: it has published none, or the election names another replica. */
const char *hf_candidate_ip_of(const struct hf_candidate *candidate, const char *leader);
/* Whether clients had better wait here than be sent to another replica. */
enum hf_succession hf_candidate_succession(const struct hf_candidate *candidate);
/* False also for a leader that goes on without a lease, because the election backend is away. */
bool hf_candidate_holds_lease(const struct hf_candidate *candidate);

/* The latest monotonic time at which it was certain that no other replica had taken over.
 * Sessions are promised time from this moment on, not from the present one. While the lease
 * is valid this is now_ms, since a successor needs the lease before it may seal the log; else
 * it is the start of the last proof by the storage. 0: none in this reign. A lease that was
 * lost and given back during one reign counts only after the storage has been asked once
 * more, because another replica may have led in between. */
uint64_t hf_candidate_proof_ms(const struct hf_candidate *candidate, uint64_t now_ms);

/* Hands the lead to a standby: the replica stops leading, the lease is given up, and this
 * replica stands again after a pause of 3 s. Does nothing while such a pause lasts. Must not
 * be called within a step of the replica's journal. */
void hf_candidate_step_down(struct hf_candidate *candidate);

/* Ends proofs and elections; call this before the replica is closed. The lease is still held,
 * so that no other replica takes over while writes are under way. */
void hf_candidate_stop(struct hf_candidate *candidate);

/* Gives the lease up, calls closed and frees the candidate. Call this after
 * hf_candidate_stop, when the replica is closed and nothing of it is on its way to the
 * storage. Fine when hf_candidate_start was never reached. */
void hf_candidate_close(struct hf_candidate *candidate, void (*closed)(void *arg), void *arg);

#endif
