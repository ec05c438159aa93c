/* election/lease.h: what the daemon asks of an election among its replicas.
 *
 * A backend is one file in backends/ and one line in backends/registry.c. The lease decides how
 * soon a dead leader is replaced, never what is written: the log fences a replica that leads by
 * mistake, so a mistaken grant costs an epoch, not data (docs/concepts/election.md). All calls and
 * callbacks are on the loop thread. No callback runs within a call, and none after close. */
#ifndef HF_ELECTION_LEASE_H
#define HF_ELECTION_LEASE_H

#include "base/closed.h"
#include "base/error.h"

#include <stdint.h>

/* Bytes of the address under which the other replicas and clients reach this one, like
 * hf-1:9123. */
enum { HF_LEASE_ADDRESS_MAX = 255, HF_LEASE_IP_MAX = 45 };

/* The right to lead, for some time. It is opened by hf_registry_election_open, stands for election,
 * is granted and lost in turn, and is closed. After it was resigned and `lost` has come, it may
 * stand again. */
struct hf_lease;

/* What the backend tells the daemon. Every callback gets `arg`. Losing the lease ends a
 * takeover, but a leader goes on serving as long as the log proves that it leads (decision 8). */
struct hf_lease_listener {
    void *arg;
    /* This replica holds the lease, until `lost` or until valid_until_ms has passed, whichever
     * comes first: a process that was paused learns of its loss late. The daemon begins a
     * takeover. */
    void (*granted)(void *arg);
    /* The replica does not hold the lease any more (once for each grant), and `reason` says
     * why, for people. The backend goes on campaigning unless it was resigned. */
    void (*lost)(void *arg, const struct hf_error *reason);
    /* The address of the present leader, as far as this replica can see; "" when none is known. It
     * may be this replica's own. Standbys send clients there. The text is borrowed during the
     * call. */
    void (*leader_changed)(void *arg, const char *address);
};

/* The port that a backend fills. */
struct hf_lease_ops {
    /* Stands for election under an address, which is copied, until resigned or closed. Calling
     * it again while it stands, or after a resignation before `lost` has come, is a mistake of
     * the caller. */
    void (*campaign)(struct hf_lease *lease, const char *address);

    /* Up to when the lease is certainly held, in milliseconds of CLOCK_BOOTTIME, which also
     * counts while the machine sleeps. Counted from when the last confirmed renewal was sent,
     * not answered. 0: not held. UINT64_MAX: for as long as the process lives. */
    uint64_t (*valid_until_ms)(const struct hf_lease *lease);

    /* Gives the lease up and stands no more, so that another replica need not wait for its end.
     * `lost` follows when it was held. */
    void (*resign)(struct hf_lease *lease);

    /* The process at `address`, the leader as last told, is known to be dead: its lease may be
     * taken before it runs out. NULL: the backend cannot, or has nothing to take. A mistake does no
     * harm to data: the leader that lives is fenced by the log. */
    void (*depose)(struct hf_lease *lease, const char *address);

    /* The IP address that the leader has published beside its name, or "". A change of it causes
     * `leader_changed` too. NULL: the backend publishes none. */
    const char *(*leader_ip)(const struct hf_lease *lease);

    /* Resigns without telling the listener, frees the lease, then calls its `closed` once. That may
     * take a moment, since the lease is given back first. */
    void (*close)(struct hf_lease *lease);
};

/* A member of each backend's own struct. The backend sets the first two fields when it is made. */
struct hf_lease {
    const struct hf_lease_ops *ops;
    struct hf_lease_listener listener;
    struct hf_closed closed;
};

/* The calls of the daemon. They only pass on; the contracts are above. */
static inline void hf_lease_campaign(struct hf_lease *lease, const char *address)
{
    lease->ops->campaign(lease, address);
}

static inline uint64_t hf_lease_valid_until_ms(const struct hf_lease *lease)
{
    return lease->ops->valid_until_ms(lease);
}

static inline void hf_lease_resign(struct hf_lease *lease)
{
    lease->ops->resign(lease);
}

/* Does nothing where the backend cannot depose: the lease then runs out by itself. */
static inline void hf_lease_depose(struct hf_lease *lease, const char *address)
{
    if (lease->ops->depose != NULL)
        lease->ops->depose(lease, address);
}

static inline const char *hf_lease_leader_ip(const struct hf_lease *lease)
{
    return lease->ops->leader_ip != NULL ? lease->ops->leader_ip(lease) : "";
}

static inline void hf_lease_close(struct hf_lease *lease, void (*closed)(void *arg), void *arg)
{
    lease->closed = (struct hf_closed){closed, arg};
    lease->ops->close(lease);
}

#endif
