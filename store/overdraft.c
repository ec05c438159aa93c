#include "store/overdraft.h"

/* A share of the limit. Limits are far below 2^64 / 150. */
static uint64_t percent(const struct hf_growth *g, uint64_t share)
{
    return g->limit * share / 100;
}

static bool is_small(const struct hf_growth *g)
{
    return g->own_before <= g->limit / 10;
}

static uint64_t room_above(const struct hf_growth *g, uint64_t used)
{
    return percent(g, 150) > used ? percent(g, 150) - used : 0;
}

/* False: the write stays out of the last tenth. */
static bool record_open(struct hf_overdraft *o, const struct hf_growth *g)
{
    uint64_t start = g->limit - g->limit / 10;

    if (g->used_before <= start)
        o->opened_at = 0;
    if (g->used > start && o->opened_at == 0) {
        o->opened_at = g->used_before > start ? g->used_before : start;
        o->added = 0;
        o->count = 0;
    }
    return g->used > start;
}

/* The allowances of all teams add up to a third of the room that is left. */
static uint64_t ceiling_of(const struct hf_growth *g, uint64_t own)
{
    double share = (double)own / (double)g->used;

    return own + 1 + (uint64_t)(share * (double)room_above(g, g->used_before) / 3);
}

static struct hf_overdraft_team *team_find(struct hf_overdraft *o, const struct hf_growth *g)
{
    for (size_t i = 0; i < o->count; i++) {
        if (o->teams[i].id == g->team)
            return &o->teams[i];
    }
    return NULL;
}

/* NULL: the record has `count_max` teams. */
static struct hf_overdraft_team *team_add(struct hf_overdraft *o, const struct hf_growth *g,
                                          size_t count_max)
{
    if (o->count >= count_max)
        return NULL;
    o->teams[o->count] = (struct hf_overdraft_team){g->team, ceiling_of(g, g->own_before), 0};
    return &o->teams[o->count++];
}

bool hf_overdraft_lets_run(struct hf_overdraft *o, const struct hf_growth *g)
{
    if (!record_open(o, g))
        return true;
    if (o->opened_at > percent(g, 150))
        return g->used <= o->opened_at + o->opened_at / 4 &&
               g->net <= percent(g, is_small(g) ? 135 : 125);
    bool is_tiny = g->own <= g->limit / 64;
    struct hf_overdraft_team *team = team_find(o, g);
    if (team == NULL && !is_tiny)
        team = team_add(o, g, HF_OVERDRAFT_TEAMS);
    if (g->used <= percent(g, is_small(g) ? 135 : 125))
        return true;
    return g->used <= percent(g, 150) && (is_tiny || (team != NULL && g->own <= team->ceiling));
}

bool hf_overdraft_lets_add(struct hf_overdraft *o, const struct hf_growth *g, uint64_t plain,
                           bool is_halved)
{
    if (!record_open(o, g))
        return true;
    struct hf_overdraft_team *team = team_find(o, g);
    /* A new cluster adds no result yet, but its job will. */
    uint64_t cost = g->used > g->used_before ? g->used - g->used_before : 1;
    /* A team that deletes and adds in turn pays once. */
    if (team != NULL && g->own > g->own_before && g->own <= team->admitted)
        cost = 0;
    /* A tenth of the limit at 90 %, and less for a leader that has taken over a fuller store. */
    uint64_t reserve = room_above(g, o->opened_at) / (is_halved ? 12 : 6);
    if (g->used > plain && (!is_small(g) || g->used > percent(g, 145) || o->added + cost > reserve))
        return false;
    uint64_t above = g->used - (g->limit - g->limit / 10);
    o->added += cost < above ? cost : above;
    if (team == NULL)
        team = team_add(o, g, HF_OVERDRAFT_TEAMS / 2);
    if (team != NULL && g->own > team->admitted)
        team->admitted = g->own;
    if (team != NULL && ceiling_of(g, g->own) > team->ceiling)
        team->ceiling = ceiling_of(g, g->own);
    return true;
}
