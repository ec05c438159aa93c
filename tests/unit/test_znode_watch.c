#include "tests/lib/hf_test.h"

#include "znode/watch.h"

#include <string.h>

#define AT(path) HF_BYTES_OF_STRING(path)

enum { CLIENTS = 4 };

static struct hf_watcher clients[CLIENTS];
static unsigned heard[CLIENTS];

static void hear(void *arg, struct hf_watcher *watcher)
{
    (void)arg;
    heard[watcher - clients]++;
}

static struct hf_watches *table(uint64_t max)
{
    struct hf_watches *w = hf_watches_new(max);

    cr_assert_not_null(w);
    memset(clients, 0, sizeof clients);
    return w;
}

/* How many of the clients heard of it, client 0 in the ones, client 1 in the tens and so on. */
static unsigned change(struct hf_watches *w, enum hf_znode_event_type event, struct hf_bytes path)
{
    memset(heard, 0, sizeof heard);
    hf_watches_changed(w, event, path, hear, NULL);
    return heard[0] + 10 * heard[1] + 100 * heard[2] + 1000 * heard[3];
}

static void done(struct hf_watches *w)
{
    for (int i = 0; i < CLIENTS; i++)
        hf_watches_forget(w, &clients[i]);
    cr_assert_eq(hf_watches_count(w), 0);
    hf_watches_free(w);
}

HF_TEST(znode_watch, one_shot_watches_tell_once_and_of_their_own_table)
{
    struct hf_watches *w = table(100);

    cr_assert(hf_watches_add(w, &clients[0], AT("/a"), HF_WATCH_DATA));
    cr_assert(hf_watches_add(w, &clients[1], AT("/a"), HF_WATCH_CHILDREN));
    cr_assert_eq(change(w, HF_ZNODE_DATA_CHANGED, AT("/a")), 1);
    cr_assert_eq(change(w, HF_ZNODE_DATA_CHANGED, AT("/a")), 0);
    cr_assert_eq(change(w, HF_ZNODE_CHILDREN_CHANGED, AT("/b")), 0);
    cr_assert_eq(change(w, HF_ZNODE_CHILDREN_CHANGED, AT("/a")), 10);
    cr_assert_eq(hf_watches_count(w), 0);
    cr_assert(hf_watches_add(w, &clients[2], AT("/a"), HF_WATCH_DATA));
    cr_assert_eq(change(w, HF_ZNODE_CREATED, AT("/a")), 100, "as after `exists` of a missing node");
    done(w);
}

HF_TEST(znode_watch, a_deleted_node_is_told_once_to_who_watches_data_and_children)
{
    struct hf_watches *w = table(100);

    cr_assert(hf_watches_add(w, &clients[0], AT("/a"), HF_WATCH_DATA | HF_WATCH_CHILDREN));
    cr_assert(hf_watches_add(w, &clients[0], AT("/"), HF_WATCH_RECURSIVE));
    cr_assert(hf_watches_add(w, &clients[1], AT("/a"), HF_WATCH_CHILDREN));
    cr_assert_eq(change(w, HF_ZNODE_DELETED, AT("/a")), 11);
    cr_assert_eq(change(w, HF_ZNODE_DELETED, AT("/a")), 1, "the recursive watch stays");
    done(w);
}

HF_TEST(znode_watch, persistent_watches_stay_and_recursive_ones_see_all_below)
{
    struct hf_watches *w = table(100);

    cr_assert(hf_watches_add(w, &clients[0], AT("/a/b"), HF_WATCH_PERSISTENT));
    cr_assert(hf_watches_add(w, &clients[1], AT("/a"), HF_WATCH_RECURSIVE));
    cr_assert(hf_watches_add(w, &clients[2], AT("/"), HF_WATCH_RECURSIVE));
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(change(w, HF_ZNODE_DATA_CHANGED, AT("/a/b")), 111);
        cr_assert_eq(change(w, HF_ZNODE_CREATED, AT("/a/b/c/d")), 110);
        cr_assert_eq(change(w, HF_ZNODE_CREATED, AT("/ab")), 100);
        cr_assert_eq(change(w, HF_ZNODE_DATA_CHANGED, AT("/")), 100);
        cr_assert_eq(change(w, HF_ZNODE_CHILDREN_CHANGED, AT("/a/b")), 1,
                     "recursive ones hear none");
    }
    done(w);
}

HF_TEST(znode_watch, kinds_are_found_and_removed_by_themselves)
{
    struct hf_watches *w = table(100);

    cr_assert(hf_watches_add(w, &clients[0], AT("/a"), HF_WATCH_DATA));
    cr_assert(hf_watches_add(w, &clients[0], AT("/a"), HF_WATCH_PERSISTENT));
    cr_assert_eq(hf_watches_count(w), 1);
    cr_assert(hf_watches_has(w, &clients[0], AT("/a"), HF_WATCH_DATA));
    cr_assert_not(hf_watches_has(w, &clients[0], AT("/a"), HF_WATCH_CHILDREN));
    cr_assert_not(hf_watches_has(w, &clients[1], AT("/a"), HF_WATCH_ANY));
    cr_assert_not(hf_watches_remove(w, &clients[0], AT("/a"), HF_WATCH_CHILDREN));
    cr_assert(hf_watches_remove(w, &clients[0], AT("/a"), HF_WATCH_DATA));
    cr_assert_eq(change(w, HF_ZNODE_DATA_CHANGED, AT("/a")), 1, "the persistent one is there");
    cr_assert(hf_watches_remove(w, &clients[0], AT("/a"), HF_WATCH_ANY));
    cr_assert_not(hf_watches_remove(w, &clients[0], AT("/a"), HF_WATCH_ANY));
    cr_assert_eq(change(w, HF_ZNODE_DATA_CHANGED, AT("/a")), 0);
    done(w);
}

HF_TEST(znode_watch, a_client_that_goes_leaves_those_of_the_others)
{
    struct hf_watches *w = table(100);

    for (int i = 0; i < CLIENTS; i++) {
        cr_assert(hf_watches_add(w, &clients[i], AT("/a"), HF_WATCH_PERSISTENT));
        cr_assert(hf_watches_add(w, &clients[i], AT("/b"), HF_WATCH_DATA));
    }
    hf_watches_forget(w, &clients[1]);
    hf_watches_forget(w, &clients[3]);
    cr_assert_eq(hf_watches_count(w), 4);
    cr_assert_eq(change(w, HF_ZNODE_DATA_CHANGED, AT("/a")), 101);
    cr_assert_eq(change(w, HF_ZNODE_DATA_CHANGED, AT("/b")), 101);
    done(w);
}

HF_TEST(znode_watch, the_limit_and_missing_memory_change_nothing)
{
    struct hf_watches *w = table(2);

    cr_assert(hf_watches_add(w, &clients[0], AT("/a"), HF_WATCH_DATA));
    for (long k = 0;; k++) {
        hf_test_fail_allocation(k);
        bool added = hf_watches_add(w, &clients[0], AT("/b"), HF_WATCH_DATA);
        if (!hf_test_allocations_restore()) {
            cr_assert(added);
            break;
        }
        cr_assert_not(added);
        cr_assert_eq(hf_watches_count(w), 1);
        cr_assert_eq(change(w, HF_ZNODE_DATA_CHANGED, AT("/b")), 0);
    }
    cr_assert_not(hf_watches_add(w, &clients[1], AT("/c"), HF_WATCH_DATA));
    cr_assert(hf_watches_add(w, &clients[0], AT("/a"), HF_WATCH_CHILDREN), "no further watch");
    cr_assert_eq(hf_watches_count(w), 2);
    done(w);
}

static bool watch_number(struct hf_watches *w, int client, int number)
{
    return hf_watches_add(w, &clients[client],
                          (struct hf_bytes){(const uint8_t *)&number, sizeof number},
                          HF_WATCH_DATA);
}

HF_TEST(znode_watch, the_watches_of_one_team_do_not_count_against_the_others)
{
    static const char *const names[CLIENTS] = {"a", "b", "c", "hog"};
    struct hf_znode_teams *teams = hf_znode_teams_new();
    struct hf_znode_team *team[CLIENTS];
    struct hf_watches *w = table(100);
    int taken = 0;

    for (int i = 0; i < CLIENTS; i++) {
        team[i] = hf_znode_teams_enter(teams, 0, names[i]);
        clients[i].share = &team[i]->watches;
    }
    for (int i = 0; i < 60; i++)
        cr_assert(watch_number(w, 0, i));
    cr_assert(hf_watches_add(w, &clients[0], AT("/a"), HF_WATCH_DATA));
    while (watch_number(w, 3, taken))
        taken++;
    cr_assert_eq(taken, 100);
    cr_assert_eq(change(w, HF_ZNODE_CREATED, AT("/a")), 1);
    cr_assert(hf_watches_add(w, &clients[0], AT("/a"), HF_WATCH_DATA), "it is set again");
    for (int i = 0; i < 39; i++)
        cr_assert(watch_number(w, 1 + i % 2, i));
    cr_assert_not(watch_number(w, 1, 99), "the others have reached the limit by themselves");
    done(w);
    for (int i = 0; i < CLIENTS; i++)
        hf_znode_teams_leave(teams, team[i]);
    hf_znode_teams_free(teams);
}

HF_TEST(znode_watch, a_team_that_finds_no_memory_leaves_nothing_behind)
{
    bool is_done = false;

    for (long nth = 0; !is_done; nth++) {
        struct hf_znode_teams *teams = hf_znode_teams_new();
        hf_test_fail_allocation(nth);
        struct hf_znode_team *team = hf_znode_teams_enter(teams, 1, "a");
        is_done = team != NULL && hf_znode_teams_assign(teams, 1, team);
        hf_test_allocations_restore();
        if (team != NULL)
            hf_znode_teams_leave(teams, team);
        hf_znode_teams_free(teams);
    }
}
