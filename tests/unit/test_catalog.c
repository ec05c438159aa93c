/* Calls of the catalog: the entries that each reads and writes, and its refusals. The good ways of
 * most calls are in tests/rpc, on a real daemon; damaged values and no memory in
 * test_catalog_damage.c. */
#include "tests/lib/catalog_world.h"

HF_TEST(catalog, clusters_from_before_names_were_text_are_still_found)
{
    static const struct {
        const char *path, *asked, *shown;
    } old[] = {{"/clusters/flink/%FF%FE", "\xff\xfe", "%FF%FE"},
               {"/clusters/flink/x%C2%9By", "x\xc2\x9by", "x%C2%9By"},
               {"/clusters/flink/x%E2%80%AE", "x\xe2\x80\xae", "x%E2%80%AE"},
               {"/clusters/flink/x%C2%AD", "x\xc2\xad", "x%C2%AD"}};
    struct hf_cluster_ref found;
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];

    begin();
    for (size_t i = 0; i < HF_COUNT_OF(old); i++) {
        cr_expect_not(hf_cluster_ref_find(&found, ks, "flink", old[i].asked), "nobody has it yet");
        register_old(old[i].path);
        cr_assert(hf_cluster_ref_find(&found, ks, "flink", old[i].asked));
        cr_expect_str_eq(found.path, old[i].path);
        cr_assert(hf_cluster_ref_names(found.path, ns, name, sizeof ns));
        cr_expect_str_eq(name, old[i].shown);
        cr_assert(hf_cluster_ref_find(&found, ks, "flink", old[i].shown));
        cr_expect_str_eq(found.path, old[i].path);
    }
    /* %20 is what a blank is stored as, and not how it is shown. */
    cr_assert(hf_cluster_ref_find(&found, ks, "flink", "a%20b"));
    cr_expect_str_eq(found.path, "/clusters/flink/a%2520b");
    /* Whose name is meant is the one that has it. */
    register_old("/clusters/flink/%25FF%25FE");
    cr_assert(hf_cluster_ref_find(&found, ks, "flink", "%FF%FE"));
    cr_expect_str_eq(found.path, "/clusters/flink/%25FF%25FE");
    end();
}

HF_TEST(catalog, names_are_encoded_and_come_back)
{
    static const char *const bad[] = {"",      ".",     "..",        "a/b",       "a\nb",
                                      "a\x7f", "a\xff", "a\xe8\xae", "a\xc2\x9b", "a\xe2\x80\xae"};
    char long_name[HF_NAME_MAX + 2];
    char small[8];
    char ns[HF_NAME_MAX + 1];
    char name[HF_NAME_MAX + 1];
    struct hf_cluster_ref r;

    memset(long_name, 'x', sizeof long_name);
    long_name[sizeof long_name - 1] = '\0';
    cr_assert_not(hf_cluster_ref_init(&r, "ns", long_name));
    for (size_t i = 0; i < HF_COUNT_OF(bad); i++) {
        cr_assert_not(hf_cluster_ref_init(&r, "ns", bad[i]), "'%s'", bad[i]);
        cr_assert_not(hf_cluster_ref_init(&r, bad[i], "name"), "'%s'", bad[i]);
    }
    cr_assert_not(hf_name_encode("longer", small, 6));
    cr_assert(hf_name_encode("a%B", small, sizeof small));
    cr_assert_str_eq(small, "a%25B");
    cr_assert(hf_cluster_ref_init(&r, "Zz09-_.~", "\xc3\xa4 {@[`!:"));
    cr_assert_str_eq(r.path, "/clusters/Zz09-_.~/%C3%A4%20%7B%40%5B%60%21%3A");
    cr_assert(hf_cluster_ref_names(r.path, ns, name, sizeof ns));
    cr_assert_str_eq(ns, "Zz09-_.~");
    cr_assert_str_eq(name, "\xc3\xa4 {@[`!:");
    cr_assert(hf_cluster_ref_names("/clusters/a/b/leader", ns, name, sizeof ns));
    cr_assert_str_eq(name, "b");
    cr_assert_not(hf_cluster_ref_names("/clusters/only", ns, name, sizeof ns));
    cr_assert_not(hf_cluster_ref_names("/sessions/aaaa/bbbb", ns, name, sizeof ns));
    cr_assert_not(hf_cluster_ref_names("/", ns, name, sizeof ns));
    cr_assert_not(hf_cluster_ref_names("/clusters//b", ns, name, sizeof ns));
    cr_assert_not(hf_cluster_ref_names("/clusters/a/", ns, name, sizeof ns));
    cr_assert_not(hf_cluster_ref_names("/clusters/a/%2", ns, name, sizeof ns));
    cr_assert_not(hf_cluster_ref_names("/clusters/a/%zz", ns, name, sizeof ns));
    cr_assert_not(hf_cluster_ref_names("/clusters/abc/b", ns, name, 3));
    cr_assert(hf_job_id_is_valid(JOB));
    cr_assert_not(hf_job_id_is_valid("0123"));
    cr_assert_not(hf_job_id_is_valid("0123456789ABCDEF0123456789abcdef"));
}

HF_TEST(catalog, a_session_is_opened_once_and_keeps_what_the_cluster_knows)
{
    struct hf_session_info other = session;
    struct hf_session_info known;
    struct hf_cluster_info info;
    struct hf_session_id second = {{2}};

    begin();
    nothing_to_do(hf_catalog_session_open(EDIT, sid, &session, &cluster));
    other.ttl_ms++;
    refused(hf_catalog_session_open(EDIT, sid, &other, &cluster), HF_EXISTS);
    other = session;
    snprintf(other.holder, sizeof other.holder, "somebody else");
    refused(hf_catalog_session_open(EDIT, sid, &other, &cluster), HF_EXISTS);
    struct hf_cluster_ref elsewhere;
    cr_assert(hf_cluster_ref_init(&elsewhere, "flink", "elsewhere"));
    refused(hf_catalog_session_open((struct hf_edit){ks, &elsewhere, NULL, &txn, &err}, sid,
                                    &session, &cluster),
            HF_EXISTS);
    /* What the next one does not say stays. */
    struct hf_cluster_info silent = {.registered_ms = 99};
    apply(hf_catalog_session_open(EDIT, second, &session, &silent));
    cr_assert(hf_cluster_get(ks, &ref, &info));
    cr_assert_str_eq(info.flink_version, "2.0");
    cr_assert_str_eq(info.storage_dir, "s3://a");
    cr_assert_eq(info.registered_ms, 0);
    /* Each of the three is taken over when it changes. */
    for (int i = 0; i < 3; i++) {
        struct hf_cluster_info next = {0};
        struct hf_session_id third = {{(uint8_t)(10 + i)}};
        snprintf(i == 0   ? next.flink_version
                 : i == 1 ? next.storage_dir
                          : next.checkpoint_dir,
                 8, "new%d", i);
        apply(hf_catalog_session_open(EDIT, third, &session, &next));
    }
    cr_assert(hf_cluster_get(ks, &ref, &info));
    cr_assert_str_eq(info.flink_version, "new0");
    cr_assert_str_eq(info.storage_dir, "new1");
    cr_assert_str_eq(info.checkpoint_dir, "new2");
    /* The end of one that does not lead leaves the leader; that of the leader does not. */
    hf_catalog_session_end(ks, second, &txn);
    apply(HF_OK);
    cr_assert(hf_leader_get(ks, ref.path, &leader));
    hf_catalog_session_end(ks, sid, &txn);
    apply(HF_OK);
    cr_assert_not(hf_leader_get(ks, ref.path, &leader));
    cr_assert_not(hf_session_get(ks, sid, &known));
    hf_catalog_session_end(ks, sid, &txn);
    nothing_to_do(HF_OK);
    struct hf_session_id last = {{10}};
    hf_catalog_session_end(ks, last, &txn); /* of a cluster without a leader */
    apply(HF_OK);
    end();
}

HF_TEST(catalog, addresses_are_published_by_the_leader_of_the_grant)
{
    struct hf_address_info address = {.address = "akka://a"};
    struct hf_address_info other;

    begin();
    snprintf(address.leader_session, sizeof address.leader_session, "%s", leader.leader_session);
    refused(hf_catalog_publish(EDIT, "a/b", &address), HF_INVALID);
    refused(hf_catalog_publish(EDIT_BY(&old_fence), "rest", &address), HF_FENCED);
    cr_assert_str_eq(
        err.text,
        "the session and fencing token do not match the cluster's current leadership; a newer "
        "leader has taken over, or this leadership has ended. Nothing was written");
    other = address;
    other.leader_session[0] ^= 1;
    refused(hf_catalog_publish(EDIT, "rest", &other), HF_FENCED);
    apply(hf_catalog_publish(EDIT, "rest", &address));
    nothing_to_do(hf_catalog_publish(EDIT, "rest", &address));
    snprintf(address.address, sizeof address.address, "akka://b");
    apply(hf_catalog_publish(EDIT, "rest", &address));
    /* What is left of a leader before, or damaged, is written over. */
    char key[HF_PATH_MAX + 32];
    snprintf(key, sizeof key, "%s/leaders/rest", ref.path);
    put_raw(key, HF_BYTES_OF_STRING("damaged"));
    apply(hf_catalog_publish(EDIT, "rest", &address));
    struct hf_buf value;
    hf_buf_init(&value, 100);
    hf_buf_append_u8(&value, 1);
    hf_buf_append_sized(&value, HF_BYTES_OF_STRING("of another"));
    hf_buf_append_sized(&value, HF_BYTES_OF_STRING("akka://b"));
    put_raw(key, hf_buf_bytes(&value));
    hf_buf_release(&value);
    apply(hf_catalog_publish(EDIT, "rest", &address));
    refused(hf_catalog_withdraw(EDIT, "", &removed), HF_INVALID);
    refused(hf_catalog_withdraw(EDIT_BY(&old_fence), "rest", &removed), HF_FENCED);
    apply(hf_catalog_withdraw(EDIT, "rest", &removed));
    cr_assert(removed);
    apply(hf_catalog_withdraw(EDIT, "rest", &removed));
    cr_assert_not(removed);
    /* A grant whose value is damaged grants nothing. */
    snprintf(key, sizeof key, "%s/leader", ref.path);
    put_raw(key, HF_BYTES_OF_STRING("damaged"));
    struct hf_fence damaged = {sid, revision};
    refused(hf_catalog_publish(EDIT_BY(&damaged), "rest", &address), HF_FENCED);
    end();
}

HF_TEST(catalog, names_of_a_component_that_fit_no_key_are_refused)
{
    const struct hf_address_info address = {.address = "akka://a"};
    struct hf_cluster_ref long_ref;
    char name[HF_NAME_MAX + 1];

    begin();
    memset(name, '%', HF_NAME_MAX); /* each takes three bytes of a key */
    name[HF_NAME_MAX] = '\0';
    cr_assert(hf_cluster_ref_init(&long_ref, name, "c"));
    refused(hf_catalog_publish((struct hf_edit){ks, &long_ref, &fence, &txn, &err}, name, &address),
            HF_INVALID);
    refused(
        hf_catalog_withdraw((struct hf_edit){ks, &long_ref, &fence, &txn, &err}, name, &removed),
        HF_INVALID);
    /* One that fits gets as far as the question who leads. */
    refused(
        hf_catalog_publish((struct hf_edit){ks, &long_ref, &fence, &txn, &err}, "rest", &address),
        HF_FENCED);
    end();
}

HF_TEST(catalog, payloads_are_put_under_a_condition_and_dropped_when_replaced)
{
    struct hf_payload_info there;
    struct hf_entry entry;

    begin();
    refused(hf_catalog_payload_check(EDIT_BY(&old_fence), "graphs", JOB, HF_IF_ANY), HF_FENCED);
    refused(hf_catalog_payload_check(EDIT, "graphs", JOB, HF_IF_REVISION), HF_NOT_FOUND);
    refused(graph_put(HF_IF_REVISION, 1, 'a'), HF_NOT_FOUND);
    apply(graph_put(HF_IF_ABSENT, 0, 'a'));
    nothing_to_do(graph_put(HF_IF_ABSENT, 0, 'a'));
    refused(graph_put(HF_IF_ABSENT, 0, 'b'), HF_EXISTS);
    refused(graph_put(HF_IF_REVISION, revision + 1, 'b'), HF_CONFLICT);
    apply(graph_put(HF_IF_REVISION, revision, 'b'));
    cr_assert(hf_keyspace_get(ks, HF_BYTES_OF_STRING(HF_DELETING_PREFIX "payload/a"), &entry));
    cr_assert_eq(graph_put(HF_IF_ANY, 0, 'a'), HF_OK);
    cr_assert_eq(hf_txn_check(&txn, ks), HF_CONFLICT, "a name with a tombstone is not used again");
    hf_txn_release(&txn);
    hf_txn_init(&txn);
    struct hf_payload_info longer = payload('b');
    longer.size++;
    snprintf(longer.blob, sizeof longer.blob, "payload/c");
    apply(hf_catalog_payload_put(EDIT, "graphs", JOB, HF_IF_ANY, 0, &longer));

    refused(hf_catalog_payload_quarantine(EDIT_BY(&old_fence), "graphs", JOB, "why"), HF_FENCED);
    refused(hf_catalog_payload_quarantine(EDIT, "graphs", OTHER_JOB, "why"), HF_NOT_FOUND);
    apply(hf_catalog_payload_quarantine(EDIT, "graphs", JOB, "why"));
    nothing_to_do(hf_catalog_payload_quarantine(EDIT, "graphs", JOB, "why"));
    cr_assert(hf_payload_get(ks, &ref, "graphs", JOB, &there));
    cr_assert_str_eq(there.quarantined, "why");
    cr_assert_not(hf_payload_is_ended(ks, &ref, "graphs", JOB, &there));
    /* The same bytes put again end the quarantine. */
    snprintf(longer.blob, sizeof longer.blob, "payload/d");
    apply(hf_catalog_payload_put(EDIT, "graphs", JOB, HF_IF_ANY, 0, &longer));
    cr_assert(hf_payload_get(ks, &ref, "graphs", JOB, &there));
    cr_assert_str_empty(there.quarantined);
    refused(hf_catalog_payload_delete(EDIT_BY(&old_fence), "graphs", JOB, &removed), HF_FENCED);
    apply(hf_catalog_payload_delete(EDIT, "graphs", JOB, &removed));
    cr_assert(removed);
    nothing_to_do(hf_catalog_payload_delete(EDIT, "graphs", JOB, &removed));
    cr_assert_not(removed);
    end();
}

HF_TEST(catalog, a_commit_is_the_same_when_it_is_sent_again)
{
    static const uint64_t struck[] = {1, 77};

    begin();
    struct hf_commit c = checkpoint(1);
    refused(hf_catalog_commit(EDIT_BY(&old_fence), JOB, &c, &result), HF_FENCED);
    commit_id(1);
    cr_assert_eq(result.from, 2);
    commit_id(3);
    commit_id(4);
    cr_assert_eq(result.subsumed_count, 1);
    cr_assert_eq(result.subsumed[0], 1);
    commit_id(1); /* subsumed meanwhile: done */
    c = checkpoint(4);
    c.reserve = 0;
    nothing_to_do(commit(&c));
    /* Any other content is refused, of one in the list and of one that left it. */
    for (uint64_t id = 1; id <= 4; id += 3) {
        for (int i = 0; i < 7; i++) {
            c = checkpoint(id);
            struct hf_checkpoint_info *info = &c.checkpoint;
            info->started_ms += i == 0;
            info->completed_ms += i == 1;
            info->size += i == 2;
            info->discard_on_subsume = i != 3;
            if (i == 4)
                info->pointer = HF_BYTES_OF_STRING("s3://other");
            if (i == 5)
                info->properties = HF_BYTES_OF_STRING("{\"a\":1}");
            if (i == 6)
                info->inline_ = HF_BYTES_OF_STRING("others");
            refused(commit(&c), HF_EXISTS);
        }
    }
    /* An older one that comes late takes its place in the order. */
    c = checkpoint(2);
    c.num_retained = 0;
    c.discarded = struck;
    c.discarded_count = 2;
    apply(commit(&c));
    cr_assert_eq(result.subsumed_count, 0);
    uint64_t count;
    refused(hf_catalog_discards_done(EDIT_BY(&old_fence), JOB, struck, 2, &count), HF_FENCED);
    apply(hf_catalog_discards_done(EDIT, JOB, struck, 2, &count));
    cr_assert_eq(count, 0, "it was struck off with the commit");
    /* A stop-with-savepoint. */
    c = checkpoint(6);
    c.checkpoint.is_savepoint = true;
    c.checkpoint.is_synchronous = true;
    c.checkpoint.discard_on_subsume = false;
    c.num_retained = 1;
    apply(commit(&c));
    cr_assert_eq(result.subsumed_count, 3);
    commit_id(7);
    end();
}

#define NEW_JOB "00000000000000000000000000000abc"
#define NEWEST_JOB "00000000000000000000000000000def"

static void commit_pointer(const char *job, uint64_t id, const char *pointer)
{
    struct hf_commit c = checkpoint(id);

    c.num_retained = 1;
    c.checkpoint.pointer = HF_BYTES_OF_STRING(pointer);
    apply(hf_catalog_commit(EDIT, job, &c, &result));
}

/* "<last digits of the job>=<folder>" of each. */
static const char *borrowers_of(const char *job)
{
    static char text[512];
    struct hf_borrower borrower;
    struct hf_walk walk;
    size_t at = 0;

    text[0] = '\0';
    hf_borrowers_walk(&walk, ks, job);
    while (hf_borrowers_next(&walk, &borrower))
        at += (size_t)snprintf(text + at, sizeof text - at, "%s=%.*s%s ", borrower.job + 29,
                               (int)borrower.root.size, (const char *)borrower.root.data,
                               borrower.is_unreadable ? "?" : "");
    return text;
}

HF_TEST(catalog, jobs_that_were_started_from_another_s_checkpoint_are_known_to_it)
{
    begin();
    commit_pointer(JOB, 1, "s3://b/old/" JOB "/chk-1");
    cr_assert_str_eq(borrowers_of(JOB), "");
    commit_pointer(NEW_JOB, 1, "s3://b/old/" JOB "/chk-1/");
    cr_assert_str_eq(borrowers_of(JOB), "abc= ");
    commit_pointer(NEW_JOB, 2, "s3://b/new/" NEW_JOB "/chk-2");
    commit_pointer(NEW_JOB, 3, "s3://b/new/" NEW_JOB "/chk-3");
    cr_assert_str_eq(borrowers_of(JOB), "abc=s3://b/new/" NEW_JOB " ");
    /* The next one may name files of both. */
    commit_pointer(NEWEST_JOB, 3, "s3://b/new/" NEW_JOB "/chk-3");
    commit_pointer(NEWEST_JOB, 4, "s3://b/newest/" NEWEST_JOB "/chk-4");
    cr_assert_str_eq(borrowers_of(NEW_JOB), "def=s3://b/newest/" NEWEST_JOB " ");
    cr_assert_str_eq(borrowers_of(JOB),
                     "abc=s3://b/new/" NEW_JOB " def=s3://b/newest/" NEWEST_JOB " ");
    hf_borrowed_return(JOB, NEW_JOB, &txn);
    apply(HF_OK);
    cr_assert_str_eq(borrowers_of(JOB), "def=s3://b/newest/" NEWEST_JOB " ");
    /* A pointer records a borrower only where its path is "<folder>/<job>/chk-<n>"; none of these is. */
    static const char *const others[] = {
        "",      "chk-1",     "s3://b/savepoint-1", "s3://b/x/chk-1", "s3://b/" JOB "/taskowned/x",
        "/chk-", JOB "/chk-1"};
    for (size_t i = 0; i < HF_COUNT_OF(others); i++)
        commit_pointer(NEW_JOB, 10 + i, others[i]);
    cr_assert_str_eq(borrowers_of(JOB), "def=s3://b/newest/" NEWEST_JOB " ");
    end();
}

HF_TEST(catalog, checkpoints_are_deleted_cleared_and_quarantined)
{
    uint64_t count;

    begin();
    commit_id(1);
    commit_id(2);
    refused(hf_catalog_checkpoint_delete(EDIT_BY(&old_fence), JOB, 1, &removed), HF_FENCED);
    apply(hf_catalog_checkpoint_delete(EDIT, JOB, 1, &removed));
    cr_assert(removed);
    apply(hf_catalog_checkpoint_delete(EDIT, JOB, 1, &removed));
    cr_assert_not(removed);
    refused(hf_catalog_checkpoint_quarantine(EDIT_BY(&old_fence), JOB, 2, "why"), HF_FENCED);
    refused(hf_catalog_checkpoint_quarantine(EDIT, JOB, 9, "why"), HF_NOT_FOUND);
    apply(hf_catalog_checkpoint_quarantine(EDIT, JOB, 2, "why"));
    refused(hf_catalog_checkpoints_clear(EDIT_BY(&old_fence), JOB, &count), HF_FENCED);
    apply(hf_catalog_checkpoints_clear(EDIT, JOB, &count));
    cr_assert_eq(count, 1);
    nothing_to_do(hf_catalog_checkpoints_clear(EDIT, JOB, &count));
    cr_assert_eq(count, 0);
    end();
}

HF_TEST(catalog, a_job_has_a_bounded_list_and_bounded_ids)
{
    uint64_t from;
    uint64_t to;
    uint64_t next;

    begin();
    refused(hf_catalog_counter_reserve(EDIT_BY(&old_fence), JOB, 1, &from, &to), HF_FENCED);
    refused(hf_catalog_counter_reserve(EDIT, JOB, 0, &from, &to), HF_INVALID);
    refused(hf_catalog_counter_reserve(EDIT, JOB, HF_RESERVE_MAX + 1, &from, &to), HF_INVALID);
    apply(hf_catalog_counter_reserve(EDIT, JOB, 5, &from, &to));
    cr_assert(from == 1 && to == 5);
    refused(hf_catalog_counter_raise(EDIT_BY(&old_fence), JOB, 9, &next), HF_FENCED);
    apply(hf_catalog_counter_raise(EDIT, JOB, 9, &next));
    cr_assert_eq(next, 9);
    nothing_to_do(hf_catalog_counter_raise(EDIT, JOB, 3, &next));
    cr_assert_eq(next, 9);
    refused(hf_catalog_counter_raise(EDIT, JOB, INT64_MAX, &next), HF_LIMIT);
    apply(hf_catalog_counter_raise(EDIT, JOB, (uint64_t)INT64_MAX - 1, &next));
    refused(hf_catalog_counter_reserve(EDIT, JOB, 1, &from, &to), HF_LIMIT);
    struct hf_commit c = checkpoint(1);
    refused(commit(&c), HF_LIMIT);
    for (uint64_t id = 1; id < HF_CHECKPOINTS_MAX; id++) {
        c = checkpoint(id);
        c.num_retained = 0;
        c.reserve = 0;
        apply(commit(&c));
    }
    c = checkpoint(HF_CHECKPOINTS_MAX);
    c.reserve = 0;
    apply(commit(&c));
    cr_assert_eq(result.subsumed_count, HF_CHECKPOINTS_MAX - 2);
    end();
}

HF_TEST(catalog, a_list_that_is_full_takes_no_more)
{
    begin();
    struct hf_commit c = checkpoint(0);
    c.num_retained = 0;
    c.reserve = 0;
    for (uint64_t id = 2; id < HF_CHECKPOINTS_MAX + 2; id++) {
        c.checkpoint.id = id;
        apply(commit(&c));
    }
    c.checkpoint.id = HF_CHECKPOINTS_MAX + 2;
    refused(commit(&c), HF_LIMIT);
    c.checkpoint.id = 1;
    refused(commit(&c), HF_LIMIT);
    end();
}

HF_TEST(catalog, results_go_from_dirty_to_clean_or_to_a_tombstone)
{
    static char large[768 * 1024 + 1];
    struct hf_result_info there;

    begin();
    struct hf_bytes json = HF_BYTES_OF_STRING("{}");
    struct hf_bytes too_large = {(uint8_t *)large, sizeof large};
    refused(hf_catalog_result_put(EDIT_BY(&old_fence), "results", JOB, json), HF_FENCED);
    refused(hf_catalog_result_put(EDIT, "results", JOB, too_large), HF_TOO_LARGE);
    refused(hf_catalog_result_clean(EDIT_BY(&old_fence), "results", JOB, true), HF_FENCED);
    refused(hf_catalog_result_clean(EDIT, "results", JOB, true), HF_NOT_FOUND);
    refused(hf_catalog_result_quarantine(EDIT_BY(&old_fence), "results", JOB, "why"), HF_FENCED);
    refused(hf_catalog_result_quarantine(EDIT, "results", JOB, "why"), HF_NOT_FOUND);
    result_put("{}");
    nothing_to_do(hf_catalog_result_put(EDIT, "results", JOB, json));
    refused(hf_catalog_result_put(EDIT, "results", JOB, HF_BYTES_OF_STRING("[]")), HF_EXISTS);
    apply(hf_catalog_result_quarantine(EDIT, "results", JOB, "why"));
    nothing_to_do(hf_catalog_result_quarantine(EDIT, "results", JOB, "why"));
    apply(hf_catalog_result_clean(EDIT, "results", JOB, true));
    nothing_to_do(hf_catalog_result_clean(EDIT, "results", JOB, true));
    cr_assert(hf_result_get(ks, &ref, "results", JOB, &there));
    cr_assert_eq(there.state, HF_RESULT_CLEAN);
    cr_assert(hf_bytes_equal(there.json, json));
    refused(hf_catalog_result_put(EDIT, "results", JOB, json), HF_EXISTS);
    apply(hf_catalog_result_clean(EDIT, "results", JOB, false));
    refused(hf_catalog_result_quarantine(EDIT, "results", JOB, "why"), HF_NOT_FOUND);
    nothing_to_do(hf_catalog_result_clean(EDIT, "results", JOB, true));
    result_put("{}"); /* the id is used again */
    end();
}

HF_TEST(catalog, a_payload_has_ended_with_its_result)
{
    struct hf_payload_info graph;
    struct hf_payload_info application = payload('p');

    begin();
    apply(graph_put(HF_IF_ABSENT, 0, 'a'));
    cr_assert(hf_payload_get(ks, &ref, "graphs", JOB, &graph));
    result_put("{}");
    cr_assert(hf_payload_is_ended(ks, &ref, "graphs", JOB, &graph));
    apply(hf_catalog_result_clean(EDIT, "results", JOB, false));
    cr_assert(hf_payload_is_ended(ks, &ref, "graphs", JOB, &graph), "it is older than the end");
    graph.create_revision = revision + 1;
    cr_assert_not(hf_payload_is_ended(ks, &ref, "graphs", JOB, &graph), "it was put after it");
    cr_assert_not(hf_payload_is_ended(ks, &ref, "applications", JOB, &application));
    apply(hf_catalog_result_put(EDIT, "application-results", JOB, HF_BYTES_OF_STRING("{}")));
    cr_assert(hf_payload_is_ended(ks, &ref, "applications", JOB, &application));
    end();
}

HF_TEST(catalog, a_quarantined_checkpoint_does_not_count_as_retained)
{
    begin();
    commit_id(1);
    commit_id(2);
    apply(hf_catalog_checkpoint_quarantine(EDIT, JOB, 2, "its _metadata is missing"));
    commit_id(3);
    cr_assert_eq(result.subsumed_count, 0, "1 and 3 are the two usable checkpoints");
    commit_id(4);
    cr_assert_eq(result.subsumed_count, 2);
    cr_assert(result.subsumed[0] == 1 && result.subsumed[1] == 2);
    end();
}

HF_TEST(catalog, a_job_without_a_recorded_end_goes_to_the_trash_and_back)
{
    begin();
    refused(hf_catalog_job_clean(EDIT_BY(&old_fence), JOB, false, TRASH, 42, &removed, &trashed),
            HF_FENCED);
    clean_job();
    cr_assert(!removed && !trashed);
    refused(hf_catalog_trash_restore(EDIT, TRASH), HF_NOT_FOUND);
    for (int with_graph = 0; with_graph < 2; with_graph++) {
        for (int newer = 0; newer < 2; newer++) {
            if (with_graph)
                apply(graph_put(HF_IF_ANY, 0, (char)('a' + newer)));
            commit_id(1);
            clean_job();
            cr_assert(removed && trashed);
            cr_assert_eq(hf_counter_get(ks, &ref, JOB), 1);
            /* Data that came since, a graph or a checkpoint, is in the way. */
            if (newer)
                commit_id(5);
            else
                apply(graph_put(HF_IF_ANY, 0, 'z'));
            refused(hf_catalog_trash_restore(EDIT, TRASH), HF_EXISTS);
            if (newer) {
                uint64_t count;
                apply(hf_catalog_checkpoints_clear(EDIT, JOB, &count));
                char rest[HF_PATH_MAX + 96];
                snprintf(rest, sizeof rest, "%s/jobs/%s/", ref.path, JOB);
                hf_txn_delete_prefix(&txn, rest);
                apply(HF_OK);
            } else {
                apply(hf_catalog_payload_delete(EDIT, "graphs", JOB, &removed));
                hf_txn_delete(&txn, HF_DELETING_PREFIX "payload/z");
                apply(HF_OK);
            }
            apply(hf_catalog_trash_restore(EDIT, TRASH));
            cr_assert_eq(hf_counter_get(ks, &ref, JOB), 3);
            /* Away for good: its end is recorded. */
            result_put("{}");
            clean_job();
            cr_assert(removed && !trashed);
            apply(hf_catalog_result_clean(EDIT, "results", JOB, false));
            char key[HF_PATH_MAX + 64];
            snprintf(key, sizeof key, "%s/results/%s", ref.path, JOB);
            hf_txn_delete(&txn, key);
            apply(HF_OK);
        }
    }
    end();
}

static size_t count_in_job(const char *what)
{
    char path[HF_PATH_MAX + 64];

    snprintf(path, sizeof path, "%s/jobs/%s/%s/", ref.path, JOB, what);
    return count_at(path);
}

static size_t count_handed(void)
{
    char path[HF_KEY_SIZE_MAX];

    hf_handed_path(ref.path, JOB, path);
    return count_at(path);
}

/* Each of 400 KiB: ten are more than a transaction holds. */
static void commit_large(uint64_t count)
{
    static uint8_t bytes[400 * 1024];
    struct hf_commit c = checkpoint(0);

    c.checkpoint.inline_ = (struct hf_bytes){bytes, sizeof bytes};
    c.num_retained = 0;
    c.reserve = 0;
    for (uint64_t id = 1; id <= count; id++) {
        c.checkpoint.id = id;
        apply(commit(&c));
    }
}

HF_TEST(catalog, a_job_of_many_large_inline_checkpoints_goes_to_the_trash_and_back)
{
    begin();
    commit_large(20);
    clean_job();
    cr_assert(removed && trashed);
    cr_assert_eq(count_in_job("checkpoints"), 0);
    cr_assert_eq(count_at("/trash/" TRASH "/job/checkpoints/"), 20);
    apply(hf_catalog_trash_restore(EDIT, TRASH));
    cr_assert_eq(count_in_job("checkpoints"), 20);
    cr_assert_eq(count_at("/trash/"), 0);
    end();
}

HF_TEST(catalog, many_large_inline_checkpoints_are_subsumed_in_one_commit)
{
    begin();
    commit_large(20);
    commit_id(21);
    cr_assert_eq(result.subsumed_count, 19);
    cr_assert_eq(count_in_job("checkpoints"), 2);
    cr_assert_eq(count_in_job("discards"), 19);
    end();
}

static void discards_put(const char *path, size_t count)
{
    char key[HF_KEY_SIZE_MAX + 32];

    for (size_t i = 0; i < count; i++) {
        snprintf(key, sizeof key, "%s%019zu", path, i);
        put_raw(key, HF_BYTES_OF_STRING("x"));
    }
}

HF_TEST(catalog, discards_that_are_too_many_are_handed_over_oldest_first)
{
    char path[HF_PATH_MAX + 64];
    struct hf_entry entry;

    begin();
    snprintf(path, sizeof path, "%s/jobs/%s/discards/", ref.path, JOB);
    discards_put(path, HF_DISCARDS_MAX - 1);
    for (uint64_t id = 100001; id <= 100003; id++)
        commit_id(id);
    cr_assert_eq(count_in_job("discards"), HF_DISCARDS_MAX);
    cr_assert_eq(count_handed(), 0);
    commit_id(100004);
    cr_assert_eq(count_in_job("discards"), HF_DISCARDS_MAX + 1 - HF_HANDED_BLOCK);
    cr_assert_eq(count_handed(), HF_HANDED_BLOCK);
    /* The newest of those, and the first that stayed. */
    char handed[HF_KEY_SIZE_MAX];
    hf_handed_path(ref.path, JOB, handed);
    snprintf(path, sizeof path, "%.700s%019d", handed, HF_HANDED_BLOCK - 1);
    cr_assert(hf_keyspace_get(ks, HF_BYTES_OF_STRING(path), &entry));
    /* Whoever finishes them strikes them off in either place. */
    static const uint64_t ids[] = {0, HF_HANDED_BLOCK, 77777};
    hf_catalog_discards_collected(ks, ref.path, JOB, ids, 3, &txn);
    cr_assert_eq(txn.op_count, 2);
    apply(HF_OK);
    cr_assert_eq(count_handed(), HF_HANDED_BLOCK - 1);
    cr_assert_eq(count_in_job("discards"), HF_DISCARDS_MAX - HF_HANDED_BLOCK);
    end();
}

HF_TEST(catalog, a_commit_is_refused_when_nobody_deletes_anything)
{
    char path[HF_PATH_MAX + 64];
    char handed[HF_KEY_SIZE_MAX];

    begin();
    snprintf(path, sizeof path, "%s/jobs/%s/discards/", ref.path, JOB);
    discards_put(path, HF_DISCARDS_MAX);
    hf_handed_path(ref.path, JOB, handed);
    discards_put(handed, HF_HANDED_MAX);
    commit_id(100001);
    commit_id(100002);
    struct hf_commit c = checkpoint(100003);
    refused(commit(&c), HF_LIMIT);
    refused(hf_catalog_checkpoint_delete(EDIT, JOB, 100001, &removed), HF_LIMIT);
    c.num_retained = 0; /* deletes nothing */
    apply(commit(&c));
    end();
}

HF_TEST(catalog, discards_outlive_the_end_of_their_job_and_of_their_cluster)
{
    begin();
    for (uint64_t id = 1; id <= 4; id++)
        commit_id(id);
    result_put("{}");
    clean_job();
    cr_assert(removed && !trashed);
    cr_assert_eq(count_in_job("discards"), 0);
    cr_assert_eq(count_handed(), 2);
    apply(graph_put(HF_IF_ABSENT, 0, 'a'));
    for (uint64_t id = 5; id <= 7; id++)
        commit_id(id);
    apply(hf_catalog_cluster_delete(EDIT, TRASH, 42, &removed, &trashed_jobs));
    cr_assert_eq(count_in_job("discards"), 0);
    cr_assert_eq(count_handed(), 3);
    end();
}

static uint64_t first_reserved(const char *job)
{
    uint64_t from;
    uint64_t to;

    cr_assert_eq(hf_catalog_counter_reserve(EDIT, job, 1, &from, &to), HF_OK);
    hf_txn_release(&txn); /* only asked */
    hf_txn_init(&txn);
    return from;
}

HF_TEST(catalog, the_next_run_of_a_job_skips_the_ids_that_are_still_held)
{
    begin();
    for (uint64_t id = 1; id <= 4; id++)
        commit_id(id);
    clean_job();
    cr_assert(removed && trashed);
    cr_assert_eq(first_reserved(OTHER_JOB), 1);
    cr_assert_eq(first_reserved(JOB), 5, "an ID that was only reserved is not held");
    hf_catalog_trash_purge(ks, TRASH, &txn);
    apply(HF_OK);
    cr_assert_eq(first_reserved(JOB), 3, "the files of 2 are still to be deleted");
    commit_id(3);
    cr_assert_eq(first_reserved(JOB), 5);
    end();
}

/* No sweep finds their files: they look like those of a checkpoint that a person kept. */
HF_TEST(catalog, discards_outlive_the_trash)
{
    begin();
    for (uint64_t id = 1; id <= 4; id++)
        commit_id(id);
    clean_job();
    cr_assert(removed && trashed);
    cr_assert_eq(count_handed(), 0, "it can come back with them");
    hf_catalog_trash_purge(ks, TRASH, &txn);
    apply(HF_OK);
    cr_assert_eq(count_at("/trash/"), 0);
    cr_assert_eq(count_handed(), 2);
    end();
}

HF_TEST(catalog, purged_trash_and_deleted_clusters_leave_their_payloads_to_be_deleted)
{
    struct hf_entry entry;

    begin();
    apply(graph_put(HF_IF_ABSENT, 0, 'a'));
    clean_job();
    hf_catalog_trash_purge(ks, TRASH, &txn);
    apply(HF_OK);
    cr_assert(hf_keyspace_get(ks, HF_BYTES_OF_STRING(HF_DELETING_PREFIX "payload/a"), &entry));
    commit_id(1);
    clean_job();
    hf_catalog_trash_purge(ks, TRASH, &txn); /* without a graph */
    apply(HF_OK);
    apply(graph_put(HF_IF_ABSENT, 0, 'b'));
    /* One whose object is not known, and one that is damaged, do not stop it. */
    struct hf_payload_info nameless = payload('c');
    nameless.blob[0] = '\0';
    apply(hf_catalog_payload_put(EDIT, "graphs", OTHER_JOB, HF_IF_ABSENT, 0, &nameless));
    char key[HF_PATH_MAX + 64];
    snprintf(key, sizeof key, "%s/graphs/damaged", ref.path);
    put_raw(key, HF_BYTES_OF_STRING("damaged"));
    refused(hf_catalog_cluster_delete(EDIT_BY(&old_fence), TRASH, 42, &removed, &trashed_jobs),
            HF_FENCED);
    apply(hf_catalog_cluster_delete(EDIT, TRASH, 42, &removed, &trashed_jobs));
    cr_assert(removed);
    cr_assert(hf_keyspace_get(ks, HF_BYTES_OF_STRING(HF_DELETING_PREFIX "payload/b"), &entry));
    apply(hf_catalog_cluster_delete(EDIT, TRASH, 42, &removed, &trashed_jobs));
    cr_assert_not(removed);
    end();
}

HF_TEST(catalog, a_tombstone_does_not_end_the_next_run_of_its_job)
{
    begin();
    result_put("{}");
    apply(hf_catalog_result_clean(EDIT, "results", JOB, false));
    commit_id(1); /* an application's job has the same id at each run */
    clean_job();
    cr_assert(removed && trashed);
    apply(hf_catalog_trash_restore(EDIT, TRASH));
    cr_assert_eq(count_in_job("checkpoints"), 1);
    end();
}

HF_TEST(catalog, what_was_to_be_kept_outlives_the_end_of_its_cluster)
{
    struct hf_payload_info graph;

    begin();
    apply(graph_put(HF_IF_ABSENT, 0, 'a'));
    apply(hf_catalog_payload_quarantine(EDIT, "graphs", JOB, "set aside"));
    commit_id(1);
    result_put("{}"); /* Flink gave it up */
    apply(hf_catalog_job_clean(EDIT, JOB, true, TRASH, 42, &removed, &trashed));
    cr_assert(trashed);
    apply(hf_catalog_trash_restore(EDIT, TRASH));
    apply(hf_catalog_cluster_delete(EDIT, TRASH, 42, &removed, &trashed_jobs));
    cr_assert_eq(trashed_jobs, 1);
    cr_assert_not(hf_payload_get(ks, &ref, "graphs", JOB, &graph));
    char id[] = TRASH;
    memcpy(id + 24, "00000000", 8);
    apply(hf_catalog_trash_restore(EDIT, id));
    cr_assert(hf_payload_get(ks, &ref, "graphs", JOB, &graph));
    cr_assert_eq(count_in_job("checkpoints"), 1);
    /* The plan alone is gone: its checkpoints stay. */
    apply(hf_catalog_payload_delete(EDIT, "graphs", JOB, &removed));
    apply(hf_catalog_cluster_delete(EDIT, TRASH, 42, &removed, &trashed_jobs));
    cr_assert_eq(trashed_jobs, 1);
    end();
}

HF_TEST(catalog, a_purged_cluster_leaves_nothing_in_the_trash)
{
    for (int has_graph = 0; has_graph < 2; has_graph++) {
        begin();
        if (has_graph) {
            apply(graph_put(HF_IF_ABSENT, 0, 'a'));
            apply(hf_catalog_payload_quarantine(EDIT, "graphs", JOB, "set aside"));
        }
        commit_id(1);
        apply(hf_catalog_cluster_delete(EDIT, NULL, 42, &removed, &trashed_jobs));
        cr_assert(removed);
        cr_assert_eq(trashed_jobs, 0);
        cr_assert_eq(count_in_job("checkpoints"), 0);
        cr_assert_eq(count_at("/trash/"), 0);
        end();
    }
}

HF_TEST(catalog, the_audit_trail_keeps_the_newest_without_a_gap)
{
    struct hf_audit_info info = {.at_ms = 1, .who = "ops", .method = "POST", .path = "/v1/x"};
    struct hf_entry entry;
    uint64_t id = 0;

    begin();
    for (unsigned i = 1; i <= HF_AUDIT_MAX + 25; i++) {
        info.at_ms = i;
        hf_catalog_audit(ks, &info, &txn);
        apply(HF_OK);
        if (i == 1 || i == HF_AUDIT_MAX)
            cr_assert_eq(count_at("/audit/"), i);
    }
    cr_assert_eq(count_at("/audit/"), HF_AUDIT_MAX);
    cr_assert(!hf_keyspace_get(ks, HF_BYTES_OF_STRING("/audit/0000000000000000025"), &entry));
    cr_assert(hf_keyspace_get(ks, HF_BYTES_OF_STRING("/audit/0000000000000000026"), &entry));
    cr_assert(hf_keyspace_get(ks, HF_BYTES_OF_STRING("/audit/0000000000000010025"), &entry));
    cr_assert(hf_audit_decode(&entry, &id, &info));
    cr_assert(id == HF_AUDIT_MAX + 25 && info.at_ms == id);
    cr_assert_eq(entry.mod_revision, revision);
    end();
}
