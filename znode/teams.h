/* znode/teams.h: how many sessions and watches each identity of the access file holds. Pure.
 *
 * A team may take one more while the total, without the largest other team, is below the limit. So a
 * single team has the whole limit, no team is refused because of what one other team holds, and the
 * total stays within twice the limit.
 *
 * ZooKeeper opens a session before the client authenticates. Until then the session is anonymous,
 * and counts toward no team. */
#ifndef HF_ZNODE_TEAMS_H
#define HF_ZNODE_TEAMS_H

#include "base/bytes.h"
#include "base/heap.h"

struct hf_znode_teams;

/* All shares of one resource. */
struct hf_znode_pool {
    struct hf_heap shares; /* the largest first */
    uint64_t held;
};

struct hf_znode_share {
    struct hf_heap_node node; /* first */
    struct hf_znode_pool *pool;
    uint64_t held;
};

bool hf_znode_share_has_room(const struct hf_znode_share *share, uint64_t limit);
void hf_znode_share_add(struct hf_znode_share *share, int64_t count);

/* Exists while it has a session or a connection. */
struct hf_znode_team {
    const char *name;
    struct hf_znode_share sessions;
    struct hf_znode_share watches;
    uint64_t connections;
};

/* NULL: no memory. */
struct hf_znode_teams *hf_znode_teams_new(void);
/* Every team has been left. NULL is fine. */
void hf_znode_teams_free(struct hf_znode_teams *teams);

/* Adds a connection to the session's team, or else to the team `name`. NULL: no memory. */
struct hf_znode_team *hf_znode_teams_enter(struct hf_znode_teams *teams, uint64_t session,
                                           const char *name);
/* Removes that connection, which has no watches. */
void hf_znode_teams_leave(struct hf_znode_teams *teams, struct hf_znode_team *team);

/* Notes a new session as anonymous. False: no memory. */
bool hf_znode_teams_open(struct hf_znode_teams *teams, uint64_t session);
/* False also for a session of the previous leader, which is unknown until its client is back. */
bool hf_znode_teams_is_anonymous(const struct hf_znode_teams *teams, uint64_t session);
/* The oldest anonymous session if there are more than `max`, otherwise 0. */
uint64_t hf_znode_teams_surplus(const struct hf_znode_teams *teams, uint64_t max);
/* Counts the session toward the team, unless it has one. False: no memory. */
bool hf_znode_teams_assign(struct hf_znode_teams *teams, uint64_t session,
                           struct hf_znode_team *team);
/* The session has ended. It need not be known. */
void hf_znode_teams_forget(struct hf_znode_teams *teams, uint64_t session);
void hf_znode_teams_forget_all(struct hf_znode_teams *teams);

#endif
