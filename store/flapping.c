#include "store/flapping.h"

#include "store/events.h"

#include <string.h>

/* A leadership that has ended. */
struct term {
    struct hf_bytes place;
    bool is_short;
    bool is_orderly;
};

/* The part of a holder that a restart keeps. The plugin's is "ADDRESS [pod NAME] pid N", and a
 * ZooKeeper client's is "HOST:PORT". */
static struct hf_bytes place_of(struct hf_bytes holder)
{
    size_t size = holder.size;

    while (size > 0 && holder.data[size - 1] >= '0' && holder.data[size - 1] <= '9')
        size--;
    bool is_cut = size > 0 && (holder.data[size - 1] == ' ' || holder.data[size - 1] == ':');
    return is_cut ? (struct hf_bytes){holder.data, size} : holder;
}

static bool is_orderly(struct hf_bytes reason)
{
    return hf_bytes_equal(reason, HF_BYTES_OF_STRING("closed")) ||
           hf_bytes_equal(reason, HF_BYTES_OF_STRING("released")) ||
           hf_bytes_equal(reason, HF_BYTES_OF_STRING("manual"));
}

/* `last` has the two latest terms, newest first, because a standby takes turns with the leader. */
static bool follows_failure(const struct term last[2], struct hf_bytes place)
{
    return !last[0].is_orderly ||
           (last[0].is_short && (hf_bytes_equal(last[0].place, place) ||
                                 (last[1].is_short && hf_bytes_equal(last[1].place, place))));
}

static void term_end(struct term last[2], const struct hf_event *loss, uint64_t elected_ms)
{
    last[1] = last[0];
    last[0] =
        (struct term){place_of(loss->subject), loss->time_ms < elected_ms + HF_FLAPPING_SHORT_MS,
                      is_orderly(loss->detail)};
}

bool hf_flapping_has_ended_in_order(struct hf_keyspace ks, const char *cluster_path)
{
    struct term last[2] = {{.is_orderly = true}, {.is_orderly = true}};
    struct hf_events_walk walk;
    struct hf_event event;
    uint64_t elected_ms = 0;
    bool is_retry = false;
    bool is_in_order = true;

    hf_events_leader_walk_init(&walk, ks, cluster_path);
    while (hf_events_walk_next(&walk, &event)) {
        if (event.type == HF_EVENT_LEADER_LOST) {
            term_end(last, &event, elected_ms);
            is_in_order = last[0].is_orderly &&
                          !hf_bytes_equal(event.detail, HF_BYTES_OF_STRING("manual")) &&
                          !(is_retry && last[0].is_short);
        } else {
            elected_ms = event.time_ms;
            is_retry = follows_failure(last, place_of(event.subject));
            is_in_order = false;
        }
    }
    return is_in_order;
}

size_t hf_flapping_count(struct hf_keyspace ks, const char *cluster_path, uint64_t since_ms)
{
    struct term last[2] = {{.is_orderly = true}, {.is_orderly = true}};
    struct hf_events_walk walk;
    struct hf_event event;
    uint64_t elected_ms = 0;
    size_t count = 0;

    if (hf_events_leader_changed_ms(ks, cluster_path) < since_ms)
        return 0;
    uint64_t deployed_ms = hf_events_deployed_ms(ks, cluster_path);
    hf_events_leader_walk_init(&walk, ks, cluster_path);
    while (hf_events_walk_next(&walk, &event)) {
        if (event.type == HF_EVENT_LEADER_LOST) {
            term_end(last, &event, elected_ms);
        } else {
            elected_ms = event.time_ms;
            count += event.time_ms >= since_ms && event.time_ms > deployed_ms &&
                     follows_failure(last, place_of(event.subject));
        }
    }
    return count;
}
