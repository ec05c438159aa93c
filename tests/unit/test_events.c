/* The limits of store/events.h. tests/rpc/test_events.py checks what is recorded. */
#include "store/events.h"
#include "store/flapping.h"
#include "store/quota.h"
#include "tests/lib/hf_test.h"

#include <stdio.h>

#define ORDERS "/clusters/default/orders"
#define DAY_MS (24 * 60 * 60 * 1000ull)

static struct hf_keyspace ks;
static struct hf_txn txn;
static uint64_t revision;

static void apply(void)
{
    size_t at;

    cr_assert_eq(hf_txn_status(&txn), HF_OK);
    cr_assert_eq(hf_txn_apply(hf_buf_bytes(&txn.ops), &ks, ++revision, &at), HF_OK);
    hf_txn_release(&txn);
}

static void fail_over(const char *cluster, uint64_t time_ms)
{
    struct hf_leader_change change = {time_ms, "old", "crash", time_ms - 1, "new"};

    hf_txn_init(&txn);
    hf_events_leader_changed(ks, cluster, &change, &txn);
    apply();
}

static void resume(unsigned number)
{
    char job[HF_JOB_ID_SIZE];

    snprintf(job, sizeof job, "%032x", number);
    struct hf_event event = {
        .source = HF_SOURCE_CHECKPOINT, .checkpoint = 1, .subject = HF_BYTES_OF_STRING(job)};
    hf_txn_init(&txn);
    hf_events_job_started(ks, ORDERS, event, 0, &txn);
    apply();
}

/* Returns the number of steps. */
static unsigned trim(uint64_t bytes_max, uint64_t wall_ms)
{
    struct hf_events_trim state = {.bytes_max = bytes_max, .revision = revision};
    unsigned steps = 0;

    for (bool has_more = true; has_more; steps++) {
        hf_txn_init(&txn);
        has_more = hf_events_trim_step(&state, ks, wall_ms, &txn);
        apply();
    }
    return steps;
}

static uint64_t count_of(const char *cluster, enum hf_event_type type)
{
    struct hf_events_walk walk;
    struct hf_event event;
    uint64_t count = 0;

    hf_events_walk_init(&walk, ks, cluster);
    while (hf_events_walk_next(&walk, &event))
        count += event.type == type;
    return count;
}

HF_TEST(events, many_jobs_do_not_displace_leadership_events)
{
    struct hf_events_walk walk;

    for (uint64_t i = 0; i < HF_EVENTS_LEADER_MAX / 2 + 1; i++)
        fail_over(ORDERS, 100 + i);
    for (unsigned i = 0; i < HF_EVENTS_JOB_MAX + 5; i++)
        resume(i);
    cr_assert_eq(count_of(ORDERS, HF_EVENT_LEADER_LOST), HF_EVENTS_LEADER_MAX / 2);
    cr_assert_eq(count_of(ORDERS, HF_EVENT_JOB_RESUMED), HF_EVENTS_JOB_MAX);
    cr_assert_eq(ks.count, HF_EVENTS_LEADER_MAX + 2 * HF_EVENTS_JOB_MAX, "with the waiting jobs");
    hf_events_walk_init(&walk, ks, ORDERS);
    cr_assert_eq(walk.dropped, 2 + 5);
    hf_keyspace_unref(ks);
}

HF_TEST(events, the_oldest_of_all_clusters_are_trimmed_and_all_expire)
{
    char cluster[64];

    for (unsigned i = 0; i < 100; i++) {
        snprintf(cluster, sizeof cluster, "/clusters/default/%03u", 99 - i);
        fail_over(cluster, DAY_MS);
    }
    uint64_t bytes = hf_events_bytes(ks);
    trim(bytes, (1 + HF_EVENTS_DAYS_MAX) * DAY_MS - 1);
    cr_assert_eq(hf_events_bytes(ks), bytes);
    trim(bytes / 2, DAY_MS);
    cr_assert(hf_events_bytes(ks) <= bytes / 2 && hf_events_bytes(ks) > bytes / 3);
    cr_assert_eq(count_of("/clusters/default/099", HF_EVENT_LEADER_LOST), 0);
    cr_assert_eq(count_of("/clusters/default/000", HF_EVENT_LEADER_LOST), 1);
    trim(bytes, (1 + HF_EVENTS_DAYS_MAX) * DAY_MS);
    cr_assert_eq(ks.count, 0);
    hf_keyspace_unref(ks);
}

HF_TEST(events, a_large_history_is_trimmed_in_steps)
{
    char cluster[64];

    for (unsigned i = 0; i < 6000; i++) {
        snprintf(cluster, sizeof cluster, "/clusters/default/%04u", 5999 - i);
        fail_over(cluster, DAY_MS);
    }
    uint64_t half = hf_events_bytes(ks) / 2;
    cr_assert_gt(trim(half, DAY_MS), 2);
    cr_assert(hf_events_bytes(ks) <= half - half / 8 && hf_events_bytes(ks) > half - half / 7);
    cr_assert_eq(count_of("/clusters/default/2800", HF_EVENT_LEADER_LOST), 0);
    cr_assert_eq(count_of("/clusters/default/2500", HF_EVENT_LEADER_LOST), 1);
    hf_keyspace_unref(ks);
}

HF_TEST(events, no_quota_rejects_an_event)
{
    struct hf_quotas quotas = {.all.state = 1, .of_namespace.state = 1};
    struct hf_leader_change change = {.time_ms = 200, .elected = "next"};
    struct hf_error err;

    fail_over(ORDERS, 100);
    hf_events_leader_changed(ks, ORDERS, &change, &txn);
    cr_assert_eq(txn.op_count, 1);
    cr_assert_eq(hf_quota_check(ks, &quotas, ORDERS, NULL, &txn, &err), HF_OK);
    hf_txn_release(&txn);
    hf_keyspace_unref(ks);
}

HF_TEST(events, a_full_transaction_goes_without_its_event)
{
    static const uint8_t value[4096];
    struct hf_leader_change change = {.time_ms = 200, .elected = "next"};

    hf_txn_init(&txn);
    while (txn.ops.size + 2 * sizeof value < HF_TXN_SIZE_MAX)
        hf_txn_put(&txn, "/key", (struct hf_bytes){value, sizeof value});
    uint32_t count = txn.op_count;
    hf_events_leader_changed(ks, ORDERS, &change, &txn);
    cr_assert(hf_txn_status(&txn) == HF_OK && txn.op_count == count);
    hf_txn_release(&txn);
}

/* Six leaders, each for `term_ms`. `form` makes the holder from its place and its number. */
static size_t flapping_after(const char *reason, uint64_t term_ms, unsigned places,
                             const char *form)
{
    hf_keyspace_unref(ks);
    ks = (struct hf_keyspace){0};
    for (unsigned i = 0; i < 6; i++) {
        char holders[2][64];
        snprintf(holders[0], sizeof holders[0], "10.0.0.%u%s%u", (i - 1) % places, form, i - 1);
        snprintf(holders[1], sizeof holders[1], "10.0.0.%u%s%u", i % places, form, i);
        struct hf_leader_change change = {DAY_MS + i * term_ms, i > 0 ? holders[0] : NULL, reason,
                                          0, holders[1]};
        hf_txn_init(&txn);
        hf_events_leader_changed(ks, ORDERS, &change, &txn);
        apply();
    }
    return hf_flapping_count(ks, ORDERS, DAY_MS);
}

HF_TEST(events, upgrades_are_not_flapping_and_crash_loops_are)
{
    static const char *const forms[] = {":6123 pid ", ":"};

    for (size_t i = 0; i < HF_COUNT_OF(forms); i++) {
        cr_assert_eq(flapping_after("closed", 1000, 6, forms[i]), 0, "new pods");
        cr_assert_eq(flapping_after("released", HF_FLAPPING_SHORT_MS, 1, forms[i]), 0, "on a host");
        cr_assert_eq(flapping_after("closed", 1000, 1, forms[i]), 5, "it exits with an error");
        cr_assert_eq(flapping_after("closed", 1000, 2, forms[i]), 4, "and so does its standby");
        cr_assert_eq(flapping_after("crash", DAY_MS, 6, forms[i]), 5);
    }
    cr_assert_eq(hf_flapping_count(ks, ORDERS, 5 * DAY_MS), 2);
    cr_assert_eq(hf_flapping_count(ks, ORDERS, 6 * DAY_MS + 1), 0);
    hf_txn_init(&txn);
    hf_events_deployed(ORDERS, 5 * DAY_MS, &txn);
    apply();
    cr_assert_eq(hf_flapping_count(ks, ORDERS, DAY_MS), 1);
    hf_keyspace_unref(ks);
}

HF_TEST(events, each_history_is_found_once_with_its_newest_change)
{
    static const char *const clusters[] = {ORDERS "-blue", ORDERS, ORDERS "0", "/clusters/z/a"};
    struct hf_cluster_ref ref = {""};

    for (size_t i = 0; i < HF_COUNT_OF(clusters); i++)
        fail_over(clusters[i], 100);
    for (uint64_t i = 0; i < HF_EVENTS_LEADER_MAX; i++)
        fail_over(ORDERS, 200 + i);
    cr_assert_eq(hf_events_leader_changed_ms(ks, ORDERS), 199 + HF_EVENTS_LEADER_MAX);
    for (size_t i = 0; i < HF_COUNT_OF(clusters); i++) {
        cr_assert(hf_events_cluster_next(ks, &ref));
        cr_assert_str_eq(ref.path, clusters[i]);
    }
    cr_assert_not(hf_events_cluster_next(ks, &ref));
    hf_keyspace_unref(ks);
}
