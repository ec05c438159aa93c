/* store/overdraft.h: divides the last tenth of a global quota, and what stored jobs take beyond the
 * quota, between the teams. Pure.
 *
 * The state does not show which team has grown, so the leader keeps this record while more than
 * 90 % of the quota is in use. It is not stored: a new leader divides the room that is left.
 *
 *   stored jobs   All of them write up to 125 % of the quota. Beyond that, each team has an allowance
 *                 in proportion to what it held at its first write above 90 %. A team that has grown
 *                 has used its allowance by then, and the others have not.
 *   new data      Small teams can add a tenth of the quota in all, whatever stored jobs have taken.
 *
 * Nothing passes beyond 150 %, except in a store that was already fuller (see store/quota.h). */
#ifndef HF_STORE_OVERDRAFT_H
#define HF_STORE_OVERDRAFT_H

#include "base/bytes.h"

/* Teams that hold less than 1/64 of the quota have no allowance and need none, so the others fit. */
enum { HF_OVERDRAFT_TEAMS = 256 };

/* Begins zeroed, and may be zeroed at any time. The fields are private. */
struct hf_overdraft {
    uint64_t opened_at; /* the use when the record began; 0: it is closed */
    uint64_t added;     /* from the reserve */
    size_t count;
    struct hf_overdraft_team {
        uint64_t id;
        uint64_t ceiling;  /* for its stored jobs */
        uint64_t admitted; /* its use up to here has been taken from the reserve */
    } teams[HF_OVERDRAFT_TEAMS];
};

/* What a write does to one global quota. */
struct hf_growth {
    uint64_t limit; /* not 0 */
    uint64_t team;  /* a hash of the writer's team */
    uint64_t used_before;
    uint64_t used;
    uint64_t own_before; /* of the writer's team */
    uint64_t own;
    uint64_t net; /* `used` without the overhead of entries */
};

/* Whether a write of a stored job passes. */
bool hf_overdraft_lets_run(struct hf_overdraft *overdraft, const struct hf_growth *growth);
/* Whether another write passes, which it always does up to `plain`. It is taken from the reserve, or
 * with `is_halved` from the first half of that. */
bool hf_overdraft_lets_add(struct hf_overdraft *overdraft, const struct hf_growth *growth,
                           uint64_t plain, bool is_halved);

#endif
