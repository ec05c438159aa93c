/* A cluster's owners: what a new one is not handed, what it takes to give it back, and what is needed meanwhile. */
#include "tests/lib/hf_test.h"

#include "store/catalog_parts.h"
#include "store/clusters.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define JOB "0123456789abcdef0123456789abcdef"
#define ENDED "00000000000000000000000000000001"
#define APP "00000000000000000000000000000002"
#define ID "ffffffffffffffffffffffffffffff01"

static struct hf_keyspace ks;
static uint64_t revision;
static struct hf_cluster_ref ref;
static struct hf_fence fence;
static struct hf_txn txn;
static struct hf_error err;
static struct hf_owner_report report;

static const struct hf_cluster_owner first = {.id = "uid-1",
                                              .name = "Deployment flink/a",
                                              .since_ms = 100};
static const struct hf_cluster_owner second = {.id = "uid-2",
                                               .name = "Deployment flink/a",
                                               .since_ms = 200};
static const struct hf_cluster_owner third = {.id = "uid-3", .name = "", .since_ms = 300};

/* What the catalog's functions are called with. */
#define EDIT ((struct hf_edit){ks, &ref, &fence, &txn, &err})

static void apply(enum hf_status status)
{
    size_t at;

    cr_assert_eq(status, HF_OK, "%s", err.text);
    cr_assert_eq(hf_txn_check(&txn, ks), HF_OK);
    if (txn.op_count > 0)
        cr_assert_eq(hf_txn_apply(hf_buf_bytes(&txn.ops), &ks, ++revision, &at), HF_OK);
    hf_txn_release(&txn);
    hf_txn_init(&txn);
}

static void refused(enum hf_status status, enum hf_status expected, const char *text)
{
    cr_assert_eq(status, expected, "%s, not %s", hf_status_name(status), hf_status_name(expected));
    cr_assert_not_null(strstr(err.text, text), "'%s' is not in: %s", text, err.text);
    hf_txn_release(&txn);
    hf_txn_init(&txn);
}

static struct hf_session_id sid;

static enum hf_status come(const struct hf_cluster_owner *owner, bool adopts, const char *id)
{
    return hf_catalog_owner_comes(EDIT, owner, adopts, &sid, id, &report);
}

static void comes(const struct hf_cluster_owner *owner, const char *id,
                  enum hf_owner_change expected)
{
    apply(come(owner, false, id));
    cr_assert_eq(report.change, expected, "change %d, not %d", report.change, expected);
}

static void lead(uint8_t number)
{
    static const uint8_t uuid[16] = {9};
    struct hf_session_info session = {.holder = "jm-1", .ttl_ms = 10000};
    struct hf_cluster_info cluster = {.checkpoint_dir = "s3://b"};
    struct hf_leader_info leader;

    sid = (struct hf_session_id){{number}};
    apply(hf_catalog_session_open(EDIT, sid, &session, &cluster));
    hf_catalog_grant(ks, ref.path, sid, uuid, 7, &txn);
    apply(HF_OK);
    cr_assert(hf_leader_get(ks, ref.path, &leader));
    fence = (struct hf_fence){sid, leader.fence};
}

static void leave(void)
{
    hf_catalog_session_end(ks, sid, &txn);
    apply(HF_OK);
}

static void begin(void)
{
    ks = (struct hf_keyspace){0};
    revision = 0;
    hf_txn_init(&txn);
    cr_assert(hf_cluster_ref_init(&ref, "flink", "a b"));
}

static void end(void)
{
    hf_txn_release(&txn);
    hf_keyspace_unref(ks);
    ks = (struct hf_keyspace){0};
}

static void put(const char *kind, const char *id, char digit)
{
    struct hf_payload_info info = {.size = 10};

    memset(info.digest.bytes, digit, sizeof info.digest.bytes);
    snprintf(info.blob, sizeof info.blob, "payload/%c", digit);
    apply(hf_catalog_payload_put(EDIT, kind, id, HF_IF_ABSENT, 0, &info));
}

static void commit(const char *job, uint64_t id)
{
    static struct hf_commit_result result;
    struct hf_commit c = {.checkpoint = {.id = id,
                                         .completed_ms = 2,
                                         .discard_on_subsume = true,
                                         .pointer = HF_BYTES_OF_STRING("s3://b/j/chk"),
                                         .properties = HF_BYTES_OF_STRING("{}")},
                          .num_retained = 2,
                          .reserve = 8};

    apply(hf_catalog_commit(EDIT, job, &c, &result));
}

static void result_put(const char *id, bool clean)
{
    apply(hf_catalog_result_put(EDIT, "results", id, HF_BYTES_OF_STRING("{}")));
    if (clean)
        apply(hf_catalog_result_clean(EDIT, "results", id, false));
}

static size_t count(const char *path, const char *part)
{
    struct hf_walk walk;
    size_t n = 0;

    hf_walk_init(&walk, ks, path, part);
    while (hf_walk_step(&walk))
        n++;
    return n;
}

static size_t own(const char *part)
{
    char suffix[128];

    snprintf(suffix, sizeof suffix, "/%s", part);
    return count(ref.path, suffix);
}

static size_t set_aside(const char *part)
{
    char suffix[128];

    snprintf(suffix, sizeof suffix, "/former/" ID "/%s", part);
    return count(ref.path, suffix);
}

/* The first owner's cluster: a running job with three checkpoints, an application, a graph whose tombstone is there. */
static void first_owners_cluster(void)
{
    begin();
    comes(&first, ID, HF_OWNER_FIRST);
    lead(1);
    put("graphs", JOB, 'g');
    for (uint64_t id = 1; id <= 3; id++)
        commit(JOB, id);
    put("applications", APP, 'a');
    put("graphs", ENDED, 'e');
    result_put(ENDED, true);
}

/* All keys but those of sessions and leaders, with their values, as one hash. */
static struct hf_hash hash_of_all(void)
{
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    struct hf_buf all;

    hf_buf_init(&all, 1024 * 1024);
    hf_keyspace_seek(&iter, ks, HF_BYTES_OF_STRING("/"));
    while (hf_keyspace_next(&iter, &entry)) {
        hf_buf_append_sized(&all, entry.key);
        hf_buf_append_sized(&all, entry.value);
    }
    struct hf_hash hash = hf_hash_of(hf_buf_bytes(&all));
    hf_buf_release(&all);
    return hash;
}

HF_TEST(owners, the_same_one_sees_everything_after_each_restart)
{
    first_owners_cluster();
    leave();
    struct hf_hash before = hash_of_all();
    struct hf_cluster_owner renamed = first;
    snprintf(renamed.name, sizeof renamed.name, "another name");
    comes(&first, ID, HF_OWNER_SAME);
    comes(&renamed, ID, HF_OWNER_SAME);
    comes(&(struct hf_cluster_owner){0}, ID, HF_OWNER_SAME);
    struct hf_hash after = hash_of_all();
    cr_assert(hf_hash_equal(&before, &after));
    end();
}

HF_TEST(owners, the_first_that_names_itself_is_recorded_and_keeps_what_is_there)
{
    struct hf_cluster_owner owner;

    begin();
    lead(1);
    put("graphs", JOB, 'g');
    cr_assert(!hf_cluster_owner_get(ks, &ref, &owner));
    comes(&first, ID, HF_OWNER_FIRST); /* though a JobManager lives: it is not known whose */
    cr_assert(hf_cluster_owner_get(ks, &ref, &owner));
    cr_assert_str_eq(owner.id, "uid-1");
    cr_assert_str_eq(owner.name, "Deployment flink/a");
    cr_assert_eq(owner.since_ms, 100);
    cr_assert_eq(own("graphs/"), 1);
    cr_assert_eq(own("former/"), 0);
    end();
}

HF_TEST(owners, another_one_is_not_let_in_while_a_job_manager_lives)
{
    first_owners_cluster();
    refused(come(&second, false, ID), HF_CONFLICT, "whose JobManager jm-1 is running");
    cr_assert_eq(own("graphs/"), 2);
    leave();
    comes(&second, ID, HF_OWNER_QUARANTINED);
    end();
}

HF_TEST(owners, what_the_former_one_left_is_set_aside_and_nothing_of_it_is_deleted)
{
    struct hf_former_info info;
    struct hf_former_walk walk = {0};
    char id[33] = "";

    first_owners_cluster();
    leave();
    comes(&second, ID, HF_OWNER_QUARANTINED);
    cr_assert_str_eq(report.before.id, "uid-1");
    cr_assert_eq(report.graphs, 2); /* with the application; the other graph has ended */
    cr_assert_eq(report.jobs, 1);
    for (const char *const *part =
             (const char *const[]){"graphs/", "applications/", "jobs/", "results/", NULL};
         *part != NULL; part++)
        cr_assert_eq(own(*part), 0, "%s", *part);
    cr_assert_eq(set_aside("graphs/"), 1);
    cr_assert_eq(set_aside("applications/"), 1);
    cr_assert_eq(set_aside("jobs/" JOB "/checkpoints/"), 2);
    cr_assert_eq(set_aside("jobs/" JOB "/discards/"), 1);
    cr_assert_eq(set_aside("results/"), 1);
    cr_assert(hf_former_next(ks, &ref, id, &info));
    cr_assert_str_eq(id, ID);
    cr_assert_str_eq(info.owner.id, "uid-1");
    cr_assert_str_eq(info.next.id, "uid-2");
    cr_assert_eq(info.next.since_ms, 200);
    cr_assert(!hf_former_next(ks, &ref, id, &info));
    cr_assert(hf_former_walk_next(ks, ref.path, &walk));
    cr_assert_not_null(strstr(walk.prefix, "/former/" ID));
    cr_assert(!hf_former_walk_next(ks, ref.path, &walk));
    /* Only the payload of the graph whose tombstone was there: it would never have been offered again. */
    cr_assert_eq(count("/deleting/", ""), 1);
    end();
}

HF_TEST(owners, nothing_left_is_nothing_to_set_aside)
{
    begin();
    comes(&first, ID, HF_OWNER_FIRST);
    comes(&second, ID, HF_OWNER_REPLACED);
    cr_assert_eq(own("former/"), 0);
    end();
}

HF_TEST(owners, by_policy_the_new_one_takes_all_over)
{
    struct hf_cluster_owner owner;

    first_owners_cluster(); /* whose JobManager lives */
    apply(come(&second, true, ID));
    cr_assert_eq(report.change, HF_OWNER_ADOPTED);
    cr_assert(hf_cluster_owner_get(ks, &ref, &owner));
    cr_assert_str_eq(owner.id, "uid-2");
    cr_assert_eq(own("graphs/"), 2);
    cr_assert_eq(own("former/"), 0);
    end();
}

HF_TEST(owners, adopted_it_is_what_it_was)
{
    struct hf_payload_info graph;
    struct hf_cluster_owner owner;

    first_owners_cluster();
    leave();
    comes(&second, ID, HF_OWNER_QUARANTINED);
    lead(2);
    put("graphs", ENDED, 'n'); /* a job of the new owner under an id that has ended before */
    refused(hf_catalog_former_adopt(EDIT, "0123", NULL), HF_NOT_FOUND, "0123");
    refused(hf_catalog_former_adopt(EDIT, ENDED, NULL), HF_NOT_FOUND, ENDED);
    refused(hf_catalog_former_adopt(EDIT, ID, NULL), HF_EXISTS, "has not ended");
    cr_assert_eq(own("graphs/"), 1);
    result_put(ENDED, false);
    refused(hf_catalog_former_adopt(EDIT, ID, NULL), HF_EXISTS, "has ended but");
    bool removed;
    apply(hf_catalog_payload_delete(EDIT, "graphs", ENDED, &removed));
    refused(hf_catalog_former_adopt(EDIT, ID, NULL), HF_EXISTS, "has ended but");
    apply(hf_catalog_result_clean(EDIT, "results", ENDED, true));
    apply(hf_catalog_former_adopt(EDIT, ID, NULL));
    cr_assert_eq(own("former/"), 0);
    cr_assert_eq(own("graphs/"), 1);
    cr_assert_eq(own("applications/"), 1);
    cr_assert_eq(own("jobs/" JOB "/checkpoints/"), 2);
    cr_assert_eq(hf_counter_get(ks, &ref, JOB), 26);
    cr_assert_eq(hf_job_state_get(ks, &ref, JOB), HF_JOB_RUNNING);
    cr_assert_eq(hf_job_state_get(ks, &ref, ENDED), HF_JOB_ENDED);
    cr_assert(hf_payload_get(ks, &ref, "graphs", JOB, &graph));
    cr_assert(!hf_payload_is_ended(ks, &ref, "graphs", JOB, &graph));
    cr_assert(hf_cluster_owner_get(ks, &ref, &owner));
    cr_assert_str_eq(owner.id, "uid-2");
    end();
}

/* Reserves `count` IDs, and expects this range. */
static void reserves(uint64_t count, uint64_t from, uint64_t to)
{
    uint64_t first_id = 0;
    uint64_t last_id = 0;

    apply(hf_catalog_counter_reserve(EDIT, JOB, count, &first_id, &last_id));
    cr_assert(first_id == from && last_id == to,
              "%" PRIu64 "..%" PRIu64 ", not %" PRIu64 "..%" PRIu64, first_id, last_id, from, to);
}

/* Without a reservation. */
static void completes(uint64_t id)
{
    static struct hf_commit_result result;
    struct hf_commit c = {.checkpoint = {.id = id, .completed_ms = 2, .discard_on_subsume = true},
                          .num_retained = 1};

    apply(hf_catalog_commit(EDIT, JOB, &c, &result));
}

static void restores(uint64_t id)
{
    static struct hf_commit_result result;
    struct hf_commit c = {.checkpoint = {.id = id,
                                         .discard_on_subsume = true,
                                         .pointer = HF_BYTES_OF_STRING("s3://b/savepoint")},
                          .num_retained = 1};
    uint64_t next;

    apply(hf_catalog_commit(EDIT, JOB, &c, &result));
    apply(hf_catalog_counter_raise(EDIT, JOB, id + 1, &next));
    cr_assert_eq(own("jobs/" JOB "/checkpoints/"), 1);
}

/* The first owner's run is in quarantine with discard 20 and checkpoint 21. The second owner has submitted the job. */
static void second_run(void)
{
    begin();
    comes(&first, ID, HF_OWNER_FIRST);
    lead(1);
    put("graphs", JOB, 'g');
    reserves(30, 1, 30);
    completes(20);
    completes(21);
    leave();
    comes(&second, ID, HF_OWNER_QUARANTINED);
    lead(2);
    put("graphs", JOB, 'n');
}

/* The only key of the counter that versions up to 0.7.0 read and write. */
static const char *released_key(void)
{
    static char key[HF_KEY_SIZE_MAX];

    snprintf(key, sizeof key, "%s/jobs/" JOB "/counter", ref.path);
    return key;
}

static uint64_t released_counter(void)
{
    uint64_t next = 0;

    cr_assert(hf_value_get(ks, released_key(), hf_counter_fields, &next));
    return next;
}

HF_TEST(owners, a_new_run_starts_at_1_and_skips_only_what_a_quarantine_holds)
{
    second_run();
    cr_assert_eq(hf_counter_get(ks, &ref, JOB), 1);
    reserves(2, 1, 2);
    reserves(16, 3, 18);
    reserves(2, 19, 19);
    reserves(2, 22, 23);
    cr_assert_eq(own("jobs/" JOB "/next"), 0);
    end();
}

HF_TEST(owners, a_new_run_starts_after_its_savepoint)
{
    static const uint64_t cases[][2] = {{0, 1}, {7, 8}, {19, 22}, {20, 22}, {21, 22}, {25, 26}};

    for (size_t i = 0; i < HF_COUNT_OF(cases); i++) {
        second_run();
        restores(cases[i][0]);
        reserves(1, cases[i][1], cases[i][1]);
        cr_assert_eq(own("jobs/" JOB "/restored"), 1);
        end();
    }
}

HF_TEST(owners, the_trash_holds_ids_until_it_is_purged_and_a_discard_until_it_is_finished)
{
    for (int stage = 0; stage < 3; stage++) {
        static const uint64_t expected[][2] = {{19, 22}, {19, 21}, {25, 26}};
        static const uint64_t discard = 20;

        second_run();
        apply(hf_catalog_former_discard(EDIT, ID, 7));
        if (stage > 0)
            hf_catalog_trash_purge(ks, ID, &txn);
        apply(HF_OK);
        if (stage > 1)
            hf_catalog_discards_collected(ks, ref.path, JOB, &discard, 1, &txn);
        apply(HF_OK);
        reserves(25, 1, expected[stage][0]);
        reserves(1, expected[stage][1], expected[stage][1]);
        end();
    }
}

HF_TEST(owners, an_id_that_is_released_before_the_run_reaches_it_is_used)
{
    static const uint64_t discard = 20;

    second_run();
    reserves(2, 1, 2);
    reserves(25, 3, 19);
    apply(hf_catalog_former_discard(EDIT, ID, 7));
    hf_catalog_trash_purge(ks, ID, &txn);
    apply(HF_OK);
    hf_catalog_discards_collected(ks, ref.path, JOB, &discard, 1, &txn);
    apply(HF_OK);
    reserves(5, 20, 24);
    end();
}

HF_TEST(owners, a_released_daemon_continues_above_the_held_ids_and_its_reservations_count)
{
    uint64_t next = 40;

    second_run();
    reserves(2, 1, 2);
    cr_assert_eq(released_counter(), 22);
    hf_value_put(&txn, released_key(), hf_counter_fields, &next, hf_nobody);
    apply(HF_OK);
    reserves(2, 40, 41);
    cr_assert_eq(released_counter(), 42);
    cr_assert_eq(own("jobs/" JOB "/next"), 0);
    end();
}

HF_TEST(owners, a_snapshot_that_a_released_daemon_stored_without_a_counter_is_continued)
{
    second_run();
    restores(7);
    hf_txn_delete(&txn, released_key());
    apply(HF_OK);
    reserves(2, 8, 9);
    end();
}

HF_TEST(owners, an_adopted_run_keeps_its_position_and_skips_what_a_later_run_holds)
{
    second_run();
    restores(32);
    completes(34);
    refused(hf_catalog_former_adopt(EDIT, ID, NULL), HF_EXISTS, JOB);
    leave();
    comes(&third, "ffffffffffffffffffffffffffffff02", HF_OWNER_QUARANTINED);
    apply(hf_catalog_former_adopt(EDIT, ID, NULL));
    cr_assert_eq(released_counter(), 35);
    lead(3);
    reserves(5, 31, 31);
    reserves(5, 33, 33);
    reserves(5, 35, 39);
    end();
}

HF_TEST(owners, a_run_that_has_ended_holds_only_its_unfinished_discards)
{
    for (int all = 0; all < 2; all++) {
        bool removed;
        bool trash;
        uint64_t trashed;

        second_run();
        completes(33);
        completes(34);
        result_put(JOB, false);
        if (all)
            apply(hf_catalog_cluster_delete(EDIT, APP, 42, &removed, &trashed));
        else
            apply(hf_catalog_job_clean(EDIT, JOB, false, APP, 42, &removed, &trash));
        if (!all)
            apply(hf_catalog_result_clean(EDIT, "results", JOB, false));
        apply(hf_catalog_former_adopt(EDIT, ID, NULL));
        reserves(5, 31, 32);
        reserves(5, 34, 38);
        end();
    }
}

HF_TEST(owners, runs_in_the_trash_and_out_of_it_skip_each_other_s_ids)
{
    bool removed;
    bool trash;

    first_owners_cluster();
    apply(hf_catalog_job_clean(EDIT, JOB, true, APP, 42, &removed, &trash));
    put("graphs", JOB, 'n');
    reserves(30, 4, 33);
    completes(28);
    apply(hf_catalog_job_clean(EDIT, JOB, true, ID, 42, &removed, &trash));
    apply(hf_catalog_trash_restore(EDIT, APP));
    cr_assert_eq(released_counter(), 29);
    reserves(5, 26, 27);
    reserves(5, 29, 33);
    end();
}

/* The run has lost its graph and its checkpoints, but was not cleaned up. Discard 20 remains. */
static void counter_left_behind(void)
{
    uint64_t cleared;
    bool removed;

    begin();
    lead(1);
    put("graphs", JOB, 'g');
    completes(20);
    completes(259200);
    apply(hf_catalog_checkpoints_clear(EDIT, JOB, &cleared));
    apply(hf_catalog_payload_delete(EDIT, "graphs", JOB, &removed));
    leave();
    lead(2);
}

HF_TEST(owners, a_submission_does_not_continue_a_counter_without_checkpoints)
{
    for (uint64_t savepoint = 0; savepoint <= 20; savepoint += 10) {
        counter_left_behind();
        put("graphs", JOB, 'n');
        cr_assert_eq(count("/discards/", ""), 1);
        if (savepoint > 0)
            restores(savepoint);
        reserves(30, savepoint + 1, savepoint < 20 ? 19 : 50);
        end();
    }
}

HF_TEST(owners, a_failover_before_the_first_checkpoint_and_an_import_keep_the_counter)
{
    uint64_t cleared;

    begin();
    lead(1);
    reserves(4, 1, 4);
    put("graphs", JOB, 'g');
    restores(2);
    reserves(2, 5, 6);
    leave();
    lead(2);
    put("graphs", JOB, 'g');
    apply(hf_catalog_checkpoints_clear(EDIT, JOB, &cleared));
    restores(2);
    reserves(2, 7, 8);
    end();
}

HF_TEST(owners, a_restored_snapshot_may_have_the_id_of_a_discard_and_both_are_deleted)
{
    static const uint64_t id = 20;

    counter_left_behind();
    restores(id);
    completes(259201);
    for (size_t left = 2; left > 0; left--) {
        cr_assert_eq(own("jobs/" JOB "/discards/"), 1);
        cr_assert_eq(count("/discards/", ""), left - 1);
        hf_catalog_discards_collected(ks, ref.path, JOB, &id, 1, &txn);
        apply(HF_OK);
    }
    cr_assert_eq(own("jobs/" JOB "/discards/"), 0);
    end();
}

HF_TEST(owners, the_cluster_s_end_takes_nothing_that_is_set_aside)
{
    bool removed;
    uint64_t trashed;

    first_owners_cluster();
    leave();
    comes(&second, ID, HF_OWNER_QUARANTINED);
    lead(2);
    put("graphs", JOB, 'n');
    apply(hf_catalog_cluster_delete(EDIT, ID, 42, &removed, &trashed));
    cr_assert(removed);
    cr_assert_eq(own("graphs/"), 0);
    cr_assert_eq(set_aside("graphs/"), 1);
    apply(hf_catalog_former_adopt(EDIT, ID, NULL));
    cr_assert_eq(own("graphs/"), 1);
    end();
}

HF_TEST(owners, discarded_it_is_in_the_trash_until_that_is_emptied)
{
    struct hf_former_walk walk = {0};

    first_owners_cluster();
    leave();
    comes(&second, ID, HF_OWNER_QUARANTINED);
    struct hf_hash before = hash_of_all();
    refused(hf_catalog_former_discard(EDIT, JOB, 7), HF_NOT_FOUND, JOB);
    apply(hf_catalog_former_discard(EDIT, ID, 7));
    cr_assert_eq(own("former/"), 0);
    cr_assert(hf_former_walk_next(ks, ref.path, &walk));
    cr_assert_str_eq(walk.prefix, "/trash/" ID "/former");
    cr_assert(!hf_former_walk_next(ks, ref.path, &walk));
    walk = (struct hf_former_walk){0};
    cr_assert(!hf_former_walk_next(ks, "/clusters/flink/other", &walk));
    apply(hf_catalog_trash_restore(EDIT, ID));
    struct hf_hash after = hash_of_all();
    cr_assert(hf_hash_equal(&before, &after));
    apply(hf_catalog_former_discard(EDIT, ID, 7));
    cr_assert_eq(own("trashed/"), 1);
    hf_catalog_trash_purge(ks, ID, &txn);
    apply(HF_OK);
    cr_assert_eq(own("trashed/"), 0);
    cr_assert_eq(count("/trash/", ""), 0);
    cr_assert_eq(count("/deleting/", ""), 3); /* all payloads */
    cr_assert_eq(count("/discards/", ""), 1);
    end();
}

HF_TEST(owners, of_too_many_quarantines_the_oldest_goes_to_the_trash)
{
    struct hf_cluster_owner owner = {.since_ms = 1000};
    struct hf_former_info info;
    char id[33];
    char found[33] = "";
    int there = 0;

    begin();
    comes(&first, ID, HF_OWNER_FIRST);
    for (int i = 0; i <= HF_FORMERS_MAX; i++) {
        lead(1);
        put("graphs", JOB, 'g');
        leave();
        snprintf(owner.id, sizeof owner.id, "uid %d", i);
        owner.since_ms++;
        snprintf(id, sizeof id, "%032x", 1000 - i); /* in the other order */
        comes(&owner, id, HF_OWNER_QUARANTINED);
        cr_assert_str_eq(report.trashed,
                         i < HF_FORMERS_MAX ? "" : "000000000000000000000000000003e8");
    }
    while (hf_former_next(ks, &ref, found, &info))
        there++;
    cr_assert_eq(there, HF_FORMERS_MAX);
    cr_assert_eq(count("/trash/", "000000000000000000000000000003e8"), 3);
    end();
}

HF_TEST(owners, the_longest_names_have_room)
{
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];
    struct hf_cluster_owner owner = {.since_ms = 1};
    struct hf_former_walk walk = {0};

    begin();
    memset(ns, '+', 40); /* three bytes each, when encoded */
    ns[40] = '\0';
    memset(name, 'n', HF_NAME_MAX);
    name[HF_NAME_MAX] = '\0';
    memset(owner.id, 'o', HF_OWNER_ID_MAX);
    memset(owner.name, 'o', HF_OWNER_NAME_MAX);
    while (strlen(ns) < HF_NAME_MAX) {
        size_t size = strlen(ns);
        ns[size] = '+';
        ns[size + 1] = '\0';
        if (!hf_cluster_ref_init(&ref, ns, name)) {
            ns[size] = '\0';
            break;
        }
    }
    cr_assert(hf_cluster_ref_init(&ref, ns, name));
    cr_assert_gt(strlen(ref.path), HF_PATH_MAX - 4);
    comes(&owner, ID, HF_OWNER_FIRST);
    lead(1);
    put("graphs", JOB, 'g');
    commit(JOB, 1);
    leave();
    comes(&second, ID, HF_OWNER_QUARANTINED);
    cr_assert(hf_former_walk_next(ks, ref.path, &walk));
    cr_assert_eq(set_aside("jobs/" JOB "/checkpoints/"), 1);
    apply(hf_catalog_former_adopt(EDIT, ID, NULL));
    cr_assert_eq(hf_counter_get(ks, &ref, JOB), 10);
    cr_assert_eq(own("jobs/" JOB "/checkpoints/"), 1);
    end();
}

static void deploy(const char *id)
{
    struct hf_deployment_info deployment = {.job = JOB};

    snprintf(deployment.id, sizeof deployment.id, "%s", id);
    apply(hf_catalog_deployment_declare(EDIT, &deployment, HF_MARKER_UNUSED, ID, 500, &report));
}

HF_TEST(owners, a_redeployed_job_leaves_nothing_of_its_old_graph)
{
    begin();
    lead(1);
    deploy("one");
    put("graphs", JOB, 'a');
    commit(JOB, 1);
    leave();
    lead(2);
    deploy("two");
    cr_assert_eq(report.change, HF_OWNER_QUARANTINED);
    cr_assert_eq(count(HF_DELETING_PREFIX, ""), 0);
    put("graphs", JOB, 'b');
    cr_assert_eq(count(HF_DELETING_PREFIX, "payload/a"), 1);
    cr_assert_eq(count(ref.path, "/former/"), 0);
    cr_assert_eq(count(ref.path, "/jobs/" JOB "/checkpoints/"), 1);
    end();
}

HF_TEST(owners, a_declared_deployment_does_not_keep_an_empty_cluster)
{
    begin();
    lead(1);
    deploy("one");
    leave();
    cr_assert(hf_cluster_is_empty(ks, &ref));
    end();
}

HF_TEST(owners, job_ids_of_one_application_differ_by_one_index)
{
    cr_assert(hf_job_ids_are_related("00000000000000050000000000000000",
                                     "0000000000000003fffffffffffffffe"));
    cr_assert_not(hf_job_ids_are_related(ENDED, APP));
    cr_assert_not(hf_job_ids_are_related("11111111111111111111111111111111",
                                         "22222222222222222222222222222222"));
}
