/* The limits and the stored form of store/runs.h. tests/rpc/test_runs.py checks what is recorded. */
#include "store/former_directories.h"
#include "store/quota.h"
#include "store/runs.h"
#include "tests/lib/hf_test.h"

#include <stdio.h>
#include <string.h>

#define SESSION "/clusters/default/session"
#define OTHER "/clusters/default/other"
#define DAY_MS (24 * 60 * 60 * 1000ull)

/* The sanitizers make a job ten times slower. The bound is reached after 512 jobs. */
#ifdef __SANITIZE_ADDRESS__
enum { JOBS = 10 * 1000 };
#else
enum { JOBS = 100 * 1000 };
#endif

static struct hf_keyspace ks;
static struct hf_txn txn;
static uint64_t revision;
static uint64_t wall_ms = 1000 * DAY_MS;
static bool jobs_exist = true;

static void apply(void)
{
    size_t at;

    cr_assert_eq(hf_txn_status(&txn), HF_OK);
    cr_assert_eq(hf_txn_apply(hf_buf_bytes(&txn.ops), &ks, ++revision, &at), HF_OK);
    hf_txn_release(&txn);
}

/* One run in one transaction. With `has_state`, it leaves a checkpoint unless it finishes. */
static void run(const char *cluster, unsigned number, const char *name, bool has_state,
                enum hf_run_status status)
{
    struct hf_run_edit edit = {
        .ks = ks, .cluster_path = cluster, .txn = &txn, .wall_ms = ++wall_ms};
    char job[HF_JOB_ID_SIZE];

    snprintf(job, sizeof job, "%032x", number);
    hf_txn_init(&txn);
    hf_runs_begin(&edit, job, HF_RUN_OF_PLUGIN, 0);
    edit.run.flags.is_start_known = true;
    hf_runs_name(&edit, name != NULL ? name : job);
    if (has_state)
        hf_runs_checkpoint(&edit, (struct hf_run_snapshot){1, 2, HF_BYTES_OF_STRING("/c/chk-1")});
    edit.run.status = status;
    hf_runs_save(&edit);
    apply();
}

static bool exists(void *arg, struct hf_keyspace state, const struct hf_cluster_ref *cluster,
                   const struct hf_job_run *open)
{
    (void)arg, (void)state, (void)cluster, (void)open;
    return jobs_exist;
}

static void trim(uint64_t bytes_max)
{
    struct hf_runs_trim state = {.bytes_max = bytes_max, .exists = exists};

    for (bool has_more = true; has_more;) {
        hf_txn_init(&txn);
        has_more = hf_runs_trim_step(&state, ks, wall_ms, &txn);
        apply();
    }
}

static bool has(const char *cluster, unsigned number)
{
    struct hf_job_run found;
    char job[HF_JOB_ID_SIZE];

    snprintf(job, sizeof job, "%032x", number);
    return hf_runs_newest(ks, cluster, job, &found);
}

static uint64_t count_below(const char *prefix)
{
    return hf_keyspace_weight(ks, HF_BYTES_OF_STRING(prefix)).entries;
}

HF_TEST(runs, a_hundred_thousand_short_jobs_stay_within_the_bound_and_displace_nothing)
{
    enum { BYTES_MAX = 200 * 1024 };

    run(OTHER, 1, "batch", false, HF_RUN_FINISHED);
    run(SESSION, 1, "orders", true, HF_RUN_FAILED);
    run(SESSION, 2, "clicks", true, HF_RUN_OPEN);
    for (unsigned i = 10; i < 10 + JOBS; i++) {
        run(SESSION, i, NULL, false, i % 100 == 0 ? HF_RUN_FAILED : HF_RUN_FINISHED);
        if (ks.bytes > BYTES_MAX)
            cr_assert_fail("%llu bytes after job %u", (unsigned long long)ks.bytes, i);
    }
    cr_assert_leq(count_below("/runs/ended/default/session/"), HF_RUNS_ENDED_MAX);
    cr_assert_leq(count_below("/runs/names/default/session/"), HF_RUNS_ENDED_MAX + 1);
    cr_assert(has(OTHER, 1) && has(SESSION, 1) && has(SESSION, 2) && has(SESSION, 9 + JOBS));
    cr_assert_eq(hf_quota_weight(ks).bytes, 0);
    hf_keyspace_unref(ks);
}

HF_TEST(runs, a_crash_loop_under_one_job_id_keeps_its_newest_run_and_the_last_state_of_others)
{
    run(SESSION, 1, "orders", true, HF_RUN_CANCELED);
    for (unsigned i = 0; i < 3 * HF_RUNS_ENDED_MAX; i++)
        run(SESSION, 2, "loop", true, HF_RUN_FAILED);
    cr_assert_leq(count_below("/runs/ended/"), HF_RUNS_ENDED_MAX);
    cr_assert(has(SESSION, 1));
    cr_assert_eq(count_below("/runs/names/"), 2);
    cr_assert_eq(count_below("/runs/notices/"), 1);
    hf_keyspace_unref(ks);
}

/* On YARN, each job has a cluster of its own. */
HF_TEST(runs, many_clusters_displace_neither_another_namespace_nor_the_last_state)
{
    enum { BYTES_MAX = 256 * 1024 };
    char cluster[64];

    run(OTHER, 1, "batch", false, HF_RUN_FINISHED);
    run("/clusters/yarn/streaming", 1, "orders", true, HF_RUN_FAILED);
    for (unsigned i = 0; i < 10 * 1000; i++) {
        snprintf(cluster, sizeof cluster, "/clusters/yarn/application_%u", i);
        run(cluster, 1, NULL, false, HF_RUN_FINISHED);
    }
    trim(BYTES_MAX);
    cr_assert(ks.bytes <= BYTES_MAX && ks.bytes > BYTES_MAX / 2, "%llu",
              (unsigned long long)ks.bytes);
    cr_assert(has(OTHER, 1) && has("/clusters/yarn/streaming", 1));
    run(SESSION, 1, "running", true, HF_RUN_OPEN);
    trim(1);
    cr_assert_eq(count_below("/runs/"), 2, "only the open run and its name are left");
    hf_keyspace_unref(ks);
}

HF_TEST(runs, a_namespace_that_outruns_the_trim_gets_no_new_records)
{
    static const uint8_t megabyte[HF_VALUE_SIZE_MAX];
    char key[64];

    run(SESSION, 1, "orders", true, HF_RUN_OPEN);
    for (unsigned i = 0; i <= 40; i++) {
        snprintf(key, sizeof key, "/runs/open/default/flood/%032x", i);
        hf_txn_init(&txn);
        hf_txn_put(&txn, key, (struct hf_bytes){megabyte, sizeof megabyte});
        apply();
    }
    run(SESSION, 2, "clicks", true, HF_RUN_OPEN);
    run("/clusters/team/a", 2, "clicks", true, HF_RUN_OPEN);
    cr_assert(has(SESSION, 1) && !has(SESSION, 2) && has("/clusters/team/a", 2));
    hf_keyspace_unref(ks);
}

HF_TEST(runs, notices_and_ended_runs_expire_and_runs_without_a_job_end)
{
    const char *job = "00000000000000000000000000000001";

    run(SESSION, 1, "orders", true, HF_RUN_FAILED);
    run(SESSION, 2, "clicks", true, HF_RUN_OPEN);
    cr_assert(hf_runs_notice_is(ks, SESSION, job, HF_NOTICE_FAILED, wall_ms + DAY_MS / 2));
    cr_assert_not(hf_runs_notice_is(ks, SESSION, job, HF_NOTICE_FAILED, wall_ms + DAY_MS));
    wall_ms += DAY_MS;
    trim(HF_RUNS_BYTES_MAX);
    cr_assert(count_below("/runs/notices/") == 0 && has(SESSION, 1));
    wall_ms += HF_RUNS_DAYS_MAX * DAY_MS;
    trim(HF_RUNS_BYTES_MAX);
    cr_assert(!has(SESSION, 1) && count_below("/runs/open/") == 1);
    jobs_exist = false;
    trim(HF_RUNS_BYTES_MAX);
    cr_assert(has(SESSION, 2) && count_below("/runs/open/") == 0);
    wall_ms += HF_RUNS_DAYS_MAX * DAY_MS;
    trim(HF_RUNS_BYTES_MAX);
    cr_assert_eq(ks.count, 0);
    hf_keyspace_unref(ks);
}

HF_TEST(runs, a_record_is_stored_as_the_format_page_states)
{
    static const char expected[] =
        "\1\1\3\0\6"
        "\0\0\0\0\0\0\0\x10\0\0\0\0\0\0\0\x10" /* started, ended */
        "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"     /* life, owner */
        "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"     /* attempts */
        "\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\2\0\0\0\x08/c/chk-1"
        "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
        "\0\0\0\6orders"
        "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0";
    static const char key[] =
        "/runs/ended/default/session/00000000000000000000000000000001/9223372036854775791";
    struct hf_entry entry;

    wall_ms = 15;
    run(SESSION, 1, "orders", true, HF_RUN_FAILED);
    cr_assert(hf_keyspace_get(ks, HF_BYTES_OF_STRING(key), &entry));
    cr_assert_eq(entry.value.size, sizeof expected - 1);
    cr_assert_arr_eq(entry.value.data, expected, sizeof expected - 1);
    hf_keyspace_unref(ks);
}

static void deploy(unsigned number)
{
    const struct hf_cluster_ref ref = {SESSION};
    const struct hf_session_id sid = {{(uint8_t)number}};
    struct hf_cluster_info cluster = {0};
    struct hf_error err = {0};

    snprintf(cluster.checkpoint_dir, sizeof cluster.checkpoint_dir, "/cp%u", number);
    hf_txn_init(&txn);
    cr_assert_eq(
        hf_catalog_session_open((struct hf_edit){ks, &ref, NULL, &txn, &err}, sid,
                                &(struct hf_session_info){.opened_ms = ++wall_ms}, &cluster),
        HF_OK);
    apply();
}

Test(runs, former_directories_are_bounded_and_last_as_long_as_the_cluster_or_its_runs)
{
    for (unsigned number = 1; number <= 3 * HF_FORMER_DIRECTORIES_MAX; number++)
        deploy(number);
    wall_ms += 2 * HF_RUNS_DAYS_MAX * DAY_MS;
    trim(HF_RUNS_BYTES_MAX);
    cr_assert_eq(count_below("/runs/directories/"), HF_FORMER_DIRECTORIES_MAX + 1);
    run(SESSION, 1, NULL, false, HF_RUN_FINISHED);
    hf_txn_init(&txn);
    hf_txn_delete(&txn, SESSION);
    apply();
    trim(HF_RUNS_BYTES_MAX);
    cr_assert_eq(count_below("/runs/directories/"), HF_FORMER_DIRECTORIES_MAX + 1);
    wall_ms += 2 * HF_RUNS_DAYS_MAX * DAY_MS;
    trim(HF_RUNS_BYTES_MAX);
    trim(HF_RUNS_BYTES_MAX);
    cr_assert_eq(count_below("/runs/"), 0);
}
