/* znode/watch.h: which client is told of which node's changes. Pure.
 *
 * A watch stands at a path, whether a node is there or not. Its kind says what it is told of:
 *
 *                created, data changed   deleted   children changed
 *   DATA                 once              once
 *   CHILDREN                               once          once
 *   PERSISTENT            x                 x             x
 *   RECURSIVE             x                 x                         and so for all nodes below
 *
 * A client hears of a change once, however many of its watches fit.
 */
#ifndef HF_ZNODE_WATCH_H
#define HF_ZNODE_WATCH_H

#include "znode/proto.h"
#include "znode/teams.h"

#include <sys/queue.h>

/* Several make a mask. */
enum hf_watch_kind {
    HF_WATCH_DATA = 1,
    HF_WATCH_CHILDREN = 2,
    HF_WATCH_PERSISTENT = 4,
    HF_WATCH_RECURSIVE = 8,
    HF_WATCH_ANY = 15,
};
/* The kinds that a request to check or remove watches means by its mode. 0: there is no such
 * mode. */
unsigned hf_watch_kinds(int32_t mode);

struct hf_watch;
struct hf_watches;

/* One client, in its owner's memory. Begins zeroed, and is to be forgotten before it goes. */
struct hf_watcher {
    /* Of its team. NULL: the limit applies to the total. Set it while it has no watches. */
    struct hf_znode_share *share;
    /* Private. */
    LIST_HEAD(, hf_watch) watches;
    uint64_t told; /* the last change that it was told of */
};

/* watches_max: of all clients. NULL: no memory. */
struct hf_watches *hf_watches_new(uint64_t watches_max);
void hf_watches_free(struct hf_watches *watches);
/* Paths at which a client watches, over all clients. */
uint64_t hf_watches_count(const struct hf_watches *watches);

/* `kinds` come to those that the client has at this path. False: no memory, or watches_max is
 * reached; then nothing has changed. */
bool hf_watches_add(struct hf_watches *watches, struct hf_watcher *watcher, struct hf_bytes path,
                    unsigned kinds);
/* Whether the client has any of `kinds` at this very path. */
bool hf_watches_has(const struct hf_watches *watches, const struct hf_watcher *watcher,
                    struct hf_bytes path, unsigned kinds);
/* Takes `kinds` away. False: it had none of them. */
bool hf_watches_remove(struct hf_watches *watches, struct hf_watcher *watcher, struct hf_bytes path,
                       unsigned kinds);
/* All that the client has. */
void hf_watches_forget(struct hf_watches *watches, struct hf_watcher *watcher);

/* Calls `found` for each path at which the client watches. `found` must not change the watches. */
void hf_watches_each(const struct hf_watcher *watcher,
                     void (*found)(void *arg, struct hf_bytes path, unsigned kinds), void *arg);

/* Calls `tell` for each client that is to hear of the change, and takes away the watches that are
 * used up by it. `tell` must not change the watches; it may be NULL. */
void hf_watches_changed(struct hf_watches *watches, enum hf_znode_event_type event,
                        struct hf_bytes path, void (*tell)(void *arg, struct hf_watcher *watcher),
                        void *arg);

#endif
