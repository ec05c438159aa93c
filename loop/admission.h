/* loop/admission.h: decides which connections of the two ports are served when there are too many.
 *
 * A server cannot know who is calling before it has read a request. So a connection starts in its
 * port's lobby, and gets a rank with each request:
 *
 *   lobby        `reserve` places for each port. While it is full, connections wait in the
 *                kernel's queue. Health checks are answered here.
 *   clients      up to the limit of the port, and of both ports together
 *   headroom     `reserve` more places for clients that have a session. When these are taken too, a
 *                JobManager replaces the newest connection of the lowest rank below its own.
 *   operators    `reserve` places for metrics, administrators and replicas
 *
 * A tenant that holds more than a tenth of a limit is large. The last tenth is closed to its new
 * clients, unless they replace connections that it has just lost. It replaces only its own
 * connections, or those of a larger tenant. A small tenant also replaces a large one's connection of
 * the same rank.
 *
 * On the HTTP port, a JobManager of a large tenant borrows its place in the last tenth, and gives it
 * up to a small tenant unless it leads. On the other port, a tenant that is alone may fill the limit,
 * and the next tenant begins in the first half of the headroom.
 */
#ifndef HF_LOOP_ADMISSION_H
#define HF_LOOP_ADMISSION_H

#include "base/bytes.h"

#include <sys/queue.h>

enum hf_port { HF_PORT_HTTP, HF_PORT_DOOR, HF_PORT_COUNT };

enum hf_rank {
    HF_RANK_NONE,     /* not counted: a zeroed or released ticket */
    HF_RANK_LOBBY,    /* not identified yet */
    HF_RANK_NEW,      /* has no session; a follower once it is admitted */
    HF_RANK_FOLLOWER, /* a TaskManager or another reader */
    HF_RANK_STANDBY,  /* a JobManager */
    HF_RANK_LEADER,   /* a leading JobManager */
    HF_RANK_OPERATOR,
    HF_RANK_COUNT
};

enum {
    /* How long a connection may stay in a full lobby: if it has sent nothing, and otherwise.
     * Closing one in its TLS handshake wastes CPU when it is scarcest. */
    HF_LOBBY_MS = 1000,
    HF_LOBBY_BEGUN_MS = 5000,
    /* Tenants are counted by a hash of their name. Two with the same hash share their tenth. */
    HF_ADMISSION_TENANTS = 16384,
};

/* Embedded in a connection. The fields are private, except for reading `rank` and `tenant`. */
struct hf_ticket {
    LIST_ENTRY(hf_ticket) link;
    /* Closes the connection. The ticket has been released. */
    void (*evict)(struct hf_ticket *ticket);
    enum hf_port port;
    enum hf_rank rank;
    uint16_t tenant; /* 0: none */
    uint16_t files;
    bool is_borrowed;
};

/* Begins zeroed, which means no limits. The owner sets the first four fields. */
struct hf_admission {
    uint64_t port_max[HF_PORT_COUNT]; /* connections; 0: no limit */
    uint64_t shared_max;              /* connections of both ports; 0: no limit */
    uint64_t files_max;               /* their descriptors; 0: no limit */
    uint64_t reserve;

    uint64_t lobby[HF_PORT_COUNT];
    uint64_t clients[HF_PORT_COUNT];
    uint64_t operators;
    uint64_t files; /* of clients */
    uint64_t evicted;
    uint64_t of_tenants; /* clients whose tenant is known */
    uint16_t largest;    /* the tenant that held most when one last grew */
    struct hf_tenant {
        uint32_t held;
        uint32_t peak; /* what it held recently; never much more than `held` */
    } tenants[HF_ADMISSION_TENANTS];
    LIST_HEAD(, hf_ticket) ranks[HF_PORT_COUNT][HF_RANK_COUNT];
};

/* What a connection is, by its latest request. */
struct hf_claim {
    enum hf_rank rank;
    unsigned files;     /* descriptors beside its own, such as the probe of a JobManager */
    const char *tenant; /* NULL: not known */
    bool keeps_tenant;  /* that of the previous claim, in place of `tenant` */
    uint64_t absent;    /* sessions of the tenant that may come back, and then need a place */
};

/* Whether the port may accept another connection. If not, it closes those that have been in the
 * lobby for too long, and asks again whenever a connection is ranked or closed. */
bool hf_admission_is_open(const struct hf_admission *admission, enum hf_port port);
void hf_admission_enter(struct hf_admission *admission, struct hf_ticket *ticket, enum hf_port port,
                        void (*evict)(struct hf_ticket *ticket));
/* False: there is no room, and the caller refuses the client. A connection that was admitted as a
 * client is never refused later. May evict other connections, of either port. */
bool hf_admission_claim(struct hf_admission *admission, struct hf_ticket *ticket,
                        struct hf_claim claim);
/* May be called twice. */
void hf_admission_release(struct hf_admission *admission, struct hf_ticket *ticket);

/* The client connections of a port, and how many it can have beside the present ones of the other
 * port. A limit of 0 means none. */
struct hf_admission_use {
    uint64_t used;
    uint64_t limit;
};
struct hf_admission_use hf_admission_use(const struct hf_admission *admission, enum hf_port port);

#endif
