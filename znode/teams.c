#include "znode/teams.h"

#include "base/assert.h"
#include "base/hash_table.h"

#include <string.h>
#include <sys/queue.h>

struct named_team {
    struct hf_znode_team team; /* first */
    bool not_added;
    UT_hash_handle hh;
    char name[];
};

struct member {
    uint64_t session;
    struct hf_znode_team *team; /* NULL: it is anonymous, and in that list */
    TAILQ_ENTRY(member) entry;
    bool not_added;
    UT_hash_handle hh;
};

struct hf_znode_teams {
    struct named_team *named;
    struct member *members;
    TAILQ_HEAD(, member) anonymous; /* the oldest first */
    uint64_t anonymous_count;
    struct hf_znode_pool sessions;
    struct hf_znode_pool watches;
};

static uint64_t held_by(const struct hf_heap_node *node)
{
    return ((const struct hf_znode_share *)node)->held;
}

static bool holds_more(const struct hf_heap_node *a, const struct hf_heap_node *b)
{
    return held_by(a) > held_by(b);
}

bool hf_znode_share_has_room(const struct hf_znode_share *share, uint64_t limit)
{
    const struct hf_heap *shares = &share->pool->shares;
    uint64_t largest_other = 0;

    /* The two largest shares are among the root of the heap and its children. */
    for (size_t i = 0; i < 3 && i < shares->count; i++) {
        if (shares->nodes[i] != &share->node && held_by(shares->nodes[i]) > largest_other)
            largest_other = held_by(shares->nodes[i]);
    }
    return share->pool->held - largest_other < limit;
}

void hf_znode_share_add(struct hf_znode_share *share, int64_t count)
{
    share->held += (uint64_t)count;
    share->pool->held += (uint64_t)count;
    hf_heap_update(&share->pool->shares, &share->node);
}

struct hf_znode_teams *hf_znode_teams_new(void)
{
    struct hf_znode_teams *teams = hf_calloc(1, sizeof *teams);

    if (teams == NULL)
        return NULL;
    TAILQ_INIT(&teams->anonymous);
    teams->sessions.shares.precedes = holds_more;
    teams->watches.shares.precedes = holds_more;
    return teams;
}

void hf_znode_teams_free(struct hf_znode_teams *teams)
{
    if (teams == NULL)
        return;
    hf_znode_teams_forget_all(teams);
    hf_assert(teams->named == NULL);
    hf_heap_release(&teams->sessions.shares);
    hf_heap_release(&teams->watches.shares);
    hf_free(teams);
}

/* NULL: no memory. */
static struct hf_znode_team *team_make(struct hf_znode_teams *teams, const char *name)
{
    size_t size = strlen(name);
    struct named_team *named;

    HASH_FIND(hh, teams->named, name, size, named);
    if (named != NULL)
        return &named->team;
    named = hf_calloc(1, sizeof *named + size + 1);
    if (named == NULL)
        return NULL;
    struct hf_znode_team *team = &named->team;
    team->name = memcpy(named->name, name, size + 1);
    team->sessions.pool = &teams->sessions;
    team->watches.pool = &teams->watches;
    if (hf_heap_add(&teams->sessions.shares, &team->sessions.node)) {
        if (hf_heap_add(&teams->watches.shares, &team->watches.node)) {
            HASH_ADD_KEYPTR(hh, teams->named, named->name, size, named);
            if (!named->not_added)
                return team;
            hf_heap_remove(&teams->watches.shares, &team->watches.node);
        }
        hf_heap_remove(&teams->sessions.shares, &team->sessions.node);
    }
    hf_free(named);
    return NULL;
}

static void team_free_if_unused(struct hf_znode_teams *teams, struct hf_znode_team *team)
{
    struct named_team *named = (struct named_team *)team;

    if (team->connections > 0 || team->sessions.held > 0)
        return;
    hf_assert(team->watches.held == 0 && teams->named != NULL);
    hf_heap_remove(&teams->sessions.shares, &team->sessions.node);
    hf_heap_remove(&teams->watches.shares, &team->watches.node);
    HASH_DEL(teams->named, named);
    hf_free(named);
}

static struct member *member_find(const struct hf_znode_teams *teams, uint64_t session)
{
    struct member *member;

    HASH_FIND(hh, teams->members, &session, sizeof session, member);
    return member;
}

struct hf_znode_team *hf_znode_teams_enter(struct hf_znode_teams *teams, uint64_t session,
                                           const char *name)
{
    const struct member *member = member_find(teams, session);
    struct hf_znode_team *team =
        member != NULL && member->team != NULL ? member->team : team_make(teams, name);

    if (team != NULL)
        team->connections++;
    return team;
}

void hf_znode_teams_leave(struct hf_znode_teams *teams, struct hf_znode_team *team)
{
    team->connections--;
    team_free_if_unused(teams, team);
}

/* A new member is anonymous. NULL: no memory. */
static struct member *member_make(struct hf_znode_teams *teams, uint64_t session)
{
    struct member *member = member_find(teams, session);

    if (member != NULL)
        return member;
    member = hf_calloc(1, sizeof *member);
    if (member == NULL)
        return NULL;
    member->session = session;
    HASH_ADD(hh, teams->members, session, sizeof session, member);
    if (member->not_added) {
        hf_free(member);
        return NULL;
    }
    TAILQ_INSERT_TAIL(&teams->anonymous, member, entry);
    teams->anonymous_count++;
    return member;
}

bool hf_znode_teams_open(struct hf_znode_teams *teams, uint64_t session)
{
    return member_make(teams, session) != NULL;
}

bool hf_znode_teams_is_anonymous(const struct hf_znode_teams *teams, uint64_t session)
{
    const struct member *member = member_find(teams, session);

    return member != NULL && member->team == NULL;
}

uint64_t hf_znode_teams_surplus(const struct hf_znode_teams *teams, uint64_t max)
{
    return teams->anonymous_count > max ? TAILQ_FIRST(&teams->anonymous)->session : 0;
}

bool hf_znode_teams_assign(struct hf_znode_teams *teams, uint64_t session,
                           struct hf_znode_team *team)
{
    struct member *member = member_make(teams, session);

    if (member == NULL || member->team != NULL)
        return member != NULL;
    TAILQ_REMOVE(&teams->anonymous, member, entry);
    teams->anonymous_count--;
    member->team = team;
    hf_znode_share_add(&team->sessions, 1);
    return true;
}

void hf_znode_teams_forget(struct hf_znode_teams *teams, uint64_t session)
{
    struct member *member = member_find(teams, session);

    if (member == NULL)
        return;
    if (member->team != NULL) {
        hf_znode_share_add(&member->team->sessions, -1);
        team_free_if_unused(teams, member->team);
    } else {
        TAILQ_REMOVE(&teams->anonymous, member, entry);
        teams->anonymous_count--;
    }
    HASH_DEL(teams->members, member);
    hf_free(member);
}

void hf_znode_teams_forget_all(struct hf_znode_teams *teams)
{
    while (teams->members != NULL)
        hf_znode_teams_forget(teams, teams->members->session);
}
