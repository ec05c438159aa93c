/* What entries count as, and what a namespace may keep. */
#include "tests/lib/hf_test.h"

#include "store/quota.h"

#include <stdio.h>
#include <string.h>

#define JOB "0123456789abcdef0123456789abcdef"

/* A payload's value up to its size: 1025 bytes. */
static const uint8_t payload[] = {1, 0, 0, 0, 1, 'x', 0, 0, 0, 0, 0, 0, 4, 1};

static struct hf_weight weight_of(const char *key)
{
    return hf_weight_of(HF_BYTES_OF_STRING(key), (struct hf_bytes){payload, sizeof payload});
}

HF_TEST(quota, entries_count_as_what_they_are)
{
    static const struct {
        const char *key;
        uint64_t stored_kib;
        uint32_t clusters;
        uint32_t results;
    } cases[] = {
        {"/clusters/a/orders", 0, 1, 0},
        {"/clusters/graphs/results", 0, 1, 0},
        {"/clusters/a/orders/owner", 0, 0, 0},
        {"/clusters/a/orders/graphs/" JOB, 2, 0, 0},
        {"/clusters/a/orders/applications/" JOB, 2, 0, 0},
        {"/clusters/a/orders/former/" JOB "/graphs/" JOB, 2, 0, 0},
        {"/clusters/a/orders/former/" JOB, 0, 0, 0},
        {"/clusters/a/orders/results/" JOB, 0, 0, 1},
        {"/clusters/a/orders/application-results/" JOB, 0, 0, 1},
        {"/clusters/a/orders/leaders/results", 0, 0, 0},
        {"/clusters/a/orders/jobs/" JOB "/checkpoints/0000000000000000001", 0, 0, 0},
        {"/trash/" JOB, 0, 0, 0},
        {"/trash/" JOB "/graph", 2, 0, 0},
        {"/trash/" JOB "/former/applications/" JOB, 2, 0, 0},
        {"/sessions/" JOB, 0, 0, 0},
        {"/times", 0, 0, 0},
    };

    for (size_t i = 0; i < HF_COUNT_OF(cases); i++) {
        struct hf_weight weight = weight_of(cases[i].key);
        cr_assert_eq(weight.bytes, strlen(cases[i].key) + sizeof payload);
        cr_assert_eq(weight.stored_kib, cases[i].stored_kib, "%s", cases[i].key);
        cr_assert_eq(weight.clusters, cases[i].clusters, "%s", cases[i].key);
        cr_assert_eq(weight.results, cases[i].results, "%s", cases[i].key);
    }
}

static struct hf_keyspace ks;
static struct hf_txn txn;
static struct hf_error err;
static const char *job_of_check = JOB;

/* An entry that takes as much memory as said; applied. */
static void keep(const char *key, size_t bytes)
{
    static uint8_t value[40960] = {1};

    cr_assert(hf_keyspace_put(&ks, HF_BYTES_OF_STRING(key),
                              (struct hf_bytes){value, bytes - strlen(key) - HF_ENTRY_OVERHEAD},
                              (struct hf_session_id){{0}}, 1));
}

static enum hf_status check(struct hf_quotas *quotas, const char *cluster, const char *key,
                            size_t bytes)
{
    static const uint8_t value[40960] = {1};

    hf_txn_init(&txn);
    hf_txn_put(&txn, key, (struct hf_bytes){value, bytes - strlen(key) - HF_ENTRY_OVERHEAD});
    enum hf_status status = hf_quota_check(ks, quotas, cluster, job_of_check, &txn, &err);
    hf_txn_release(&txn);
    return status;
}

HF_TEST(quota, running_jobs_go_on_for_a_quarter_more)
{
    struct hf_quotas quotas = {.of_namespace = {.state = 10000}};
    static const char ours[] = "/clusters/a/orders";

    keep(ours, 9000);
    keep("/clusters/ab/orders", 30000);
    cr_assert_eq(check(&quotas, ours, "/clusters/a/payments", 1000), HF_OK);
    cr_assert_eq(check(&quotas, ours, "/clusters/a/payments", 1001), HF_LIMIT);
    cr_assert_not_null(strstr(err.text, "limit.namespace.state is 10000, and 9000 are in use"));
    cr_assert_eq(check(&quotas, ours, "/clusters/a/orders/jobs/" JOB "/counter", 3500), HF_OK);
    cr_assert_eq(check(&quotas, ours, "/clusters/a/orders/jobs/" JOB "/counter", 3501), HF_LIMIT);
    cr_assert_eq(check(&quotas, "/clusters/c/x", "/clusters/c/x", 10000), HF_OK);
    keep(ours, 20000);
    cr_assert_eq(check(&quotas, ours, ours, 19000), HF_OK, "less is always taken");
    hf_keyspace_unref(ks);
}

/* Adds entries of 500 bytes to the namespace's stored job until one is rejected, or `count`. */
static int grow(struct hf_quotas *quotas, const char *cluster, int count)
{
    static int serial;
    char key[128];
    int done = 0;

    snprintf(key, sizeof key, "%s/jobs/" JOB "/counter", cluster);
    keep(key, 300);
    for (; done < count; done++) {
        snprintf(key, sizeof key, "%s/jobs/" JOB "/%d", cluster, serial++);
        if (check(quotas, cluster, key, 500) != HF_OK)
            break;
        keep(key, 500);
    }
    return done;
}

static uint64_t memory_used(void)
{
    return hf_weight_memory(hf_quota_weight(ks));
}

HF_TEST(quota, a_growing_namespace_stops_no_job_of_a_larger_or_a_smaller_one)
{
    struct hf_quotas quotas = {.all = {.state = 100000}};

    cr_assert_eq(grow(&quotas, "/clusters/large/c", 150), 150);
    cr_assert_eq(grow(&quotas, "/clusters/small/c", 10), 10);
    grow(&quotas, "/clusters/hog/c", 1000);
    cr_assert_not_null(strstr(err.text, "cannot grow further"));
    cr_assert(memory_used() > 124000 && memory_used() <= 125000);
    cr_assert_eq(grow(&quotas, "/clusters/large/c", 8), 8);
    cr_assert_eq(grow(&quotas, "/clusters/small/c", 8), 8);
    cr_assert_eq(grow(&quotas, "/clusters/hog/c", 1), 0);
    hf_keyspace_unref(ks);
}

HF_TEST(quota, no_number_of_namespaces_or_leaders_exceeds_one_and_a_half_times_the_quota)
{
    struct hf_quotas quotas = {.all = {.state = 100000}};
    char cluster[64];

    for (int i = 0; i < 20; i++) {
        snprintf(cluster, sizeof cluster, "/clusters/%d/c", i);
        grow(&quotas, cluster, 0);
    }
    for (int i = 0; i < 400; i++) {
        if (i % 20 == 0)
            quotas.state_overdraft = (struct hf_overdraft){0};
        snprintf(cluster, sizeof cluster, "/clusters/%d/c", i % 20);
        grow(&quotas, cluster, 1000);
    }
    cr_assert_leq(memory_used(), 150000);
    hf_keyspace_unref(ks);
}

HF_TEST(quota, small_namespaces_add_a_tenth_whatever_stored_jobs_have_taken)
{
    struct hf_quotas quotas = {.all = {.state = 100000}};
    char cluster[64];

    grow(&quotas, "/clusters/hog/c", 1000);
    for (int i = 0; i < 100; i++)
        cr_assert_eq(check(&quotas, "/clusters/0/c", "/clusters/0/c", 1000), HF_OK, "it pays once");
    for (int i = 1; i <= 10; i++) {
        snprintf(cluster, sizeof cluster, "/clusters/%d/c", i);
        cr_assert_eq(check(&quotas, cluster, cluster, 1000), i < 10 ? HF_OK : HF_LIMIT);
        keep(cluster, 1000);
    }
    hf_keyspace_unref(ks);
}

HF_TEST(quota, what_a_namespace_has_in_the_trash_is_its_own)
{
    static const uint8_t random[16] = {1, 2, 3, 4, 5, 6};
    struct hf_quotas quotas = {.of_namespace = {.state = 10000}, .all = {.state = 25000}};
    char key[64] = "/trash/";
    char other[33];

    hf_trash_id("/clusters/a/orders", random, key + strlen(key));
    hf_trash_id("/clusters/b/orders", random, other);
    cr_assert_eq(strlen(key), strlen("/trash/") + 32);
    cr_assert_str_eq(key + strlen("/trash/") + 8, other + 8);
    cr_assert_neq(strncmp(key + strlen("/trash/"), other, 8), 0);
    keep(key, 9500);
    cr_assert_eq(check(&quotas, "/clusters/a/x", "/clusters/a/x", 1000), HF_LIMIT);
    cr_assert_eq(check(&quotas, "/clusters/b/x", "/clusters/b/x", 1000), HF_OK);
    keep("/clusters/b/x", 9000);
    keep("/clusters/c/x", 6000);
    cr_assert_eq(check(&quotas, "/clusters/c/y", "/clusters/c/y", 1000), HF_LIMIT);
    cr_assert_not_null(strstr(err.text, "limit.state is 25000"));
    hf_keyspace_unref(ks);
}

HF_TEST(quota, numbers_and_graphs_have_their_own)
{
    struct hf_quotas quotas = {.all = {.clusters = 1, .graphs = 3072}, .graph_max = 2048};
    static const char graph[] = "/clusters/a/x/graphs/" JOB;

    cr_assert_eq(check(&quotas, "/clusters/a/x", "/clusters/a/x", 1000), HF_OK);
    keep("/clusters/a/x", 1000);
    cr_assert_eq(check(&quotas, "/clusters/a/y", "/clusters/a/y", 1000), HF_LIMIT);
    cr_assert_eq(check(&quotas, "/clusters/a/x", "/clusters/a/x", 2000), HF_OK, "it is there");
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(hf_quota_check_graph(ks, &quotas, "/clusters/a/x", &err), HF_OK);
        hf_txn_init(&txn);
        hf_txn_put(&txn, i == 0 ? graph : "/clusters/a/x/graphs/b",
                   (struct hf_bytes){payload, sizeof payload});
        enum hf_status status = hf_quota_check(ks, &quotas, "/clusters/a/x", JOB, &txn, &err);
        cr_assert_eq(status, i == 0 ? HF_OK : HF_LIMIT);
        hf_txn_release(&txn);
        cr_assert(hf_keyspace_put(&ks, HF_BYTES_OF_STRING(graph),
                                  (struct hf_bytes){payload, sizeof payload},
                                  (struct hf_session_id){{0}}, 1));
    }
    quotas.all.graphs = 2048;
    cr_assert_eq(hf_quota_check_graph(ks, &quotas, "/clusters/a/x", &err), HF_LIMIT);
    hf_keyspace_unref(ks);
}

HF_TEST(quota, a_store_that_is_full_of_small_entries_lets_its_jobs_run)
{
    struct hf_quotas quotas = {.all.state = 10000};
    static const char ours[] = "/clusters/a/orders";
    char key[64];

    keep(ours, 200);
    keep("/clusters/a/orders/graphs/" JOB, 220);
    for (int i = 0; i < 150; i++) {
        snprintf(key, sizeof key, "/clusters/b/%d", i);
        keep(key, 200);
    }
    cr_assert_lt(ks.bytes, quotas.all.state);
    cr_assert_eq(check(&quotas, ours, "/clusters/a/orders/jobs/" JOB "/counter", 300), HF_OK);
    cr_assert_eq(check(&quotas, ours, "/clusters/a/orders/results/" JOB, 300), HF_OK);
    cr_assert_eq(check(&quotas, "/clusters/a/new", "/clusters/a/new", 200), HF_LIMIT);
    job_of_check = "ffffffffffffffffffffffffffffffff";
    cr_assert_eq(check(&quotas, ours, "/clusters/a/orders/jobs/f/counter", 300), HF_LIMIT);
    job_of_check = NULL;
    cr_assert_eq(check(&quotas, ours, "/clusters/a/orders/leaders/dispatcher", 300), HF_OK);
    hf_keyspace_unref(ks);
}

HF_TEST(quota, the_last_tenth_is_for_small_namespaces)
{
    struct hf_quotas quotas = {.all.state = 10000};

    keep("/clusters/a/x", 8700);
    cr_assert_eq(check(&quotas, "/clusters/a/y", "/clusters/a/y", 300), HF_OK);
    cr_assert_eq(check(&quotas, "/clusters/a/y", "/clusters/a/y", 301), HF_LIMIT);
    cr_assert_not_null(strstr(err.text, "reserved for smaller namespaces"));
    cr_assert_eq(check(&quotas, "/clusters/b/y", "/clusters/b/y", 1300), HF_OK);
    quotas.of_namespace.state = 10000;
    cr_assert_eq(check(&quotas, "/clusters/a/y", "/clusters/a/y", 1300), HF_OK);
    hf_keyspace_unref(ks);
}
