#include "loop/admission.h"

#include "base/text.h"

#include <string.h>

enum { VICTIM_STEPS = 1024 }; /* the newest connections of a rank that a search examines */

static bool is_client(enum hf_rank rank)
{
    return rank >= HF_RANK_FOLLOWER && rank <= HF_RANK_LEADER;
}

static void tenant_count(struct hf_admission *a, uint16_t index, int sign)
{
    struct hf_tenant *tenant = &a->tenants[index];

    a->of_tenants += (uint64_t)sign;
    tenant->held += (uint32_t)sign;
    uint32_t peak_max = tenant->held + tenant->held / 4 + 1;
    tenant->peak = tenant->peak < tenant->held ? tenant->held
                   : tenant->peak > peak_max   ? peak_max
                                               : tenant->peak;
    if (tenant->held > a->tenants[a->largest].held)
        a->largest = index;
}

/* Adds the ticket to the counts (1) or takes it out (-1). */
static void ticket_count(struct hf_admission *a, struct hf_ticket *ticket, int sign)
{
    if (ticket->rank == HF_RANK_LOBBY)
        a->lobby[ticket->port] += (uint64_t)sign;
    if (ticket->rank == HF_RANK_OPERATOR)
        a->operators += (uint64_t)sign;
    if (!is_client(ticket->rank))
        return;
    a->clients[ticket->port] += (uint64_t)sign;
    a->files += (uint64_t)(sign * ticket->files);
    if (ticket->tenant != 0)
        tenant_count(a, ticket->tenant, sign);
    if (sign > 0)
        LIST_INSERT_HEAD(&a->ranks[ticket->port][ticket->rank], ticket, link);
    else
        LIST_REMOVE(ticket, link);
}

void hf_admission_release(struct hf_admission *a, struct hf_ticket *ticket)
{
    ticket_count(a, ticket, -1);
    ticket->rank = HF_RANK_NONE;
}

void hf_admission_enter(struct hf_admission *a, struct hf_ticket *ticket, enum hf_port port,
                        void (*evict)(struct hf_ticket *ticket))
{
    *ticket = (struct hf_ticket){.evict = evict, .port = port, .rank = HF_RANK_LOBBY};
    ticket_count(a, ticket, 1);
}

/* Connections beyond the lobby's own places take those of clients. */
static uint64_t overflow_of(const struct hf_admission *a, enum hf_port port)
{
    return a->lobby[port] > a->reserve ? a->lobby[port] - a->reserve : 0;
}

static int64_t room_below(uint64_t limit, uint64_t used)
{
    return limit == 0 ? INT32_MAX : (int64_t)limit - (int64_t)used;
}

/* Negative while the headroom is in use. */
static int64_t port_room(const struct hf_admission *a, enum hf_port port)
{
    return room_below(a->port_max[port], a->clients[port] + overflow_of(a, port));
}

static int64_t room_of(const struct hf_admission *a, enum hf_port port)
{
    uint64_t overflow = overflow_of(a, HF_PORT_HTTP) + overflow_of(a, HF_PORT_DOOR);
    int64_t own = port_room(a, port);
    int64_t files = room_below(a->files_max, a->files + overflow);
    int64_t shared =
        room_below(a->shared_max, a->clients[HF_PORT_HTTP] + a->clients[HF_PORT_DOOR] + overflow);

    shared = files < shared ? files : shared;
    return own < shared ? own : shared;
}

bool hf_admission_is_open(const struct hf_admission *a, enum hf_port port)
{
    return a->lobby[port] < a->reserve || room_of(a, port) > 0;
}

struct hf_admission_use hf_admission_use(const struct hf_admission *a, enum hf_port port)
{
    uint64_t used = a->clients[port] + overflow_of(a, port);
    int64_t limit = (int64_t)used + room_of(a, port);

    if (a->port_max[port] == 0 && a->shared_max == 0 && a->files_max == 0)
        return (struct hf_admission_use){used, 0};
    return (struct hf_admission_use){used, limit > 1 ? (uint64_t)limit : 1};
}

/* A connection that asks for a place. */
struct claimant {
    enum hf_port port;
    enum hf_rank rank;
    uint16_t tenant;
    uint64_t held; /* by its tenant, with the absent sessions */
    uint64_t absent;
    uint64_t tenth;
};

static bool is_large(const struct claimant *c)
{
    return c->tenant != 0 && c->held > c->tenth;
}

enum victims { VICTIMS_BORROWED, VICTIMS_LARGER, VICTIMS_OWN_OR_LARGER, VICTIMS_ANY };

static bool is_victim(const struct hf_admission *a, const struct claimant *c,
                      const struct hf_ticket *ticket, enum victims victims)
{
    uint64_t held = a->tenants[ticket->tenant].held;

    if (victims == VICTIMS_BORROWED)
        return ticket->is_borrowed && held > c->tenth;
    if (victims == VICTIMS_ANY || (held > c->tenth && held > c->held))
        return true;
    return victims == VICTIMS_OWN_OR_LARGER && (ticket->tenant == c->tenant || ticket->tenant == 0);
}

/* Closes the newest such connection of the lowest rank. A connection of the other port makes room
 * only in the limits that the ports share. False: there is none. */
static bool victim_evict(struct hf_admission *a, const struct claimant *c, enum hf_rank below,
                         enum victims victims)
{
    bool is_port_full = port_room(a, c->port) + (int64_t)a->reserve <= 0;

    for (int rank = HF_RANK_FOLLOWER; rank < (int)below; rank++) {
        for (unsigned i = 0; i < (is_port_full ? 1u : HF_PORT_COUNT); i++) {
            struct hf_ticket *victim = LIST_FIRST(&a->ranks[(c->port + i) % HF_PORT_COUNT][rank]);
            for (int steps = 0; victim != NULL && steps < VICTIM_STEPS; steps++) {
                if (is_victim(a, c, victim, victims)) {
                    a->evicted++;
                    hf_admission_release(a, victim);
                    victim->evict(victim);
                    return true;
                }
                victim = LIST_NEXT(victim, link);
            }
        }
    }
    return false;
}

/* Connections in the lobby are closed when their places are needed, so they take no share. */
static int64_t room_beside_lobby(const struct hf_admission *a, enum hf_port port)
{
    return room_of(a, port) + (int64_t)overflow_of(a, port);
}

static bool newcomer_fits(struct hf_admission *a, const struct claimant *c)
{
    const struct hf_tenant *tenant = &a->tenants[c->tenant];
    int64_t room = room_of(a, c->port);

    if (is_large(c)) {
        bool is_alone = c->port == HF_PORT_DOOR && a->of_tenants == tenant->held;
        return room > 0 && (is_alone || c->held < tenant->peak ||
                            room_beside_lobby(a, c->port) > (int64_t)(c->tenth + c->absent));
    }
    if (room > 0 || c->tenant == 0)
        return room > 0;
    uint64_t limit = hf_admission_use(a, c->port).limit;
    return (c->port == HF_PORT_HTTP && victim_evict(a, c, HF_RANK_LEADER, VICTIMS_BORROWED)) ||
           (a->tenants[a->largest].held > limit - c->tenth && room + (int64_t)a->reserve / 2 > 0);
}

static bool place_take(struct hf_admission *a, const struct claimant *c)
{
    if (is_large(c))
        return victim_evict(a, c, c->rank, VICTIMS_OWN_OR_LARGER);
    return victim_evict(a, c, HF_RANK_LEADER, VICTIMS_BORROWED) ||
           victim_evict(a, c, c->rank, VICTIMS_OWN_OR_LARGER) ||
           victim_evict(a, c, c->rank, VICTIMS_ANY) ||
           (c->tenant != 0 && victim_evict(a, c, c->rank + 1, VICTIMS_LARGER));
}

static bool room_make(struct hf_admission *a, const struct claimant *c)
{
    if (c->rank == HF_RANK_NEW)
        return newcomer_fits(a, c);
    while (room_of(a, c->port) + (int64_t)a->reserve <= 0) {
        if (!place_take(a, c))
            return false;
    }
    return true;
}

static uint16_t tenant_of(const char *name)
{
    return (uint16_t)(1 +
                      hf_text_hash(HF_TEXT_HASH, name, strlen(name)) % (HF_ADMISSION_TENANTS - 1));
}

bool hf_admission_claim(struct hf_admission *a, struct hf_ticket *ticket, struct hf_claim claim)
{
    uint16_t tenant = claim.keeps_tenant     ? ticket->tenant
                      : claim.tenant != NULL ? tenant_of(claim.tenant)
                                             : 0;
    enum hf_rank before = ticket->rank;

    if (before == HF_RANK_NONE)
        return false;
    hf_admission_release(a, ticket);
    /* With their own places taken, operators compete as JobManagers do. */
    if (claim.rank == HF_RANK_OPERATOR && a->operators >= a->reserve)
        claim.rank = HF_RANK_STANDBY;
    const struct claimant c = {.port = ticket->port,
                               .rank = claim.rank,
                               .tenant = tenant,
                               .held = a->tenants[tenant].held + claim.absent,
                               .absent = claim.absent,
                               .tenth = hf_admission_use(a, ticket->port).limit / 10};
    if (!is_client(before))
        ticket->is_borrowed = c.port == HF_PORT_HTTP && claim.rank == HF_RANK_STANDBY &&
                              is_large(&c) && room_beside_lobby(a, c.port) <= (int64_t)c.tenth;
    bool fits = claim.rank == HF_RANK_OPERATOR || is_client(before) || room_make(a, &c);
    ticket->rank = !fits                       ? HF_RANK_LOBBY
                   : claim.rank == HF_RANK_NEW ? HF_RANK_FOLLOWER
                                               : claim.rank;
    ticket->tenant = tenant;
    ticket->files = (uint16_t)(1 + claim.files);
    ticket_count(a, ticket, 1);
    return fits;
}
