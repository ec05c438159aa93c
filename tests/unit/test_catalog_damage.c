/* The catalog with values that are damaged, and without memory: nothing is misread, and no call does
 * half of its work. */
#include "tests/lib/catalog_world.h"

#include "store/catalog_parts.h"

#include "daemon/gc/collect_facts.h"

/* Whether the value of a key can be read, by the function for keys of its kind. */
static bool value_is_read(const struct hf_entry *entry, const char *key)
{
    static union {
        struct hf_cluster_info cluster;
        struct hf_session_info session;
        struct hf_leader_info leader;
        struct hf_address_info address;
        struct hf_payload_info payload;
        struct hf_checkpoint_info checkpoint;
        struct hf_result_info result;
        struct hf_trash_info trash;
    } out;
    struct hf_session_id owner;

    if (strncmp(key, "/sessions/", 10) == 0)
        return hf_session_get(ks, sid, &out.session) &&
               hf_session_decode(entry, &owner, &out.session);
    if (strstr(key, "/leaders/") != NULL)
        return hf_address_decode(entry->value, &out.address);
    if (strstr(key, "/leader") != NULL)
        return hf_leader_get(ks, ref.path, &out.leader);
    if (strstr(key, "/counter") != NULL)
        return hf_value_read(entry->value, hf_counter_fields, &(uint64_t){0});
    if (strstr(key, "/checkpoints/") != NULL)
        return hf_checkpoint_decode(entry->value, &out.checkpoint);
    if (strstr(key, "/results/") != NULL)
        return hf_result_get(ks, &ref, "results", JOB, &out.result);
    if (strstr(key, "/graphs/") != NULL)
        return hf_payload_get(ks, &ref, "graphs", JOB, &out.payload);
    if (strncmp(key, "/trash/", 7) == 0)
        return hf_trash_decode(entry->value, &out.trash);
    cr_assert_str_eq(key, ref.path);
    return hf_cluster_get(ks, &ref, &out.cluster);
}

/* Every kind of value. */
static void fill(void)
{
    struct hf_address_info address = {.address = "akka://a"};

    begin();
    snprintf(address.leader_session, sizeof address.leader_session, "%s", leader.leader_session);
    commit_id(1);
    clean_job();
    char below[64];
    snprintf(below, sizeof below, "/trash/%s/", TRASH);
    hf_txn_delete_prefix(&txn, below);
    apply(HF_OK);
    apply(hf_catalog_publish(EDIT, "rest", &address));
    apply(graph_put(HF_IF_ABSENT, 0, 'a'));
    commit_id(1);
    result_put("{}");
}

HF_TEST(catalog_damage, a_value_that_is_cut_off_or_too_long_or_of_another_version_is_not_read)
{
    struct hf_keyspace_iter iter;
    struct hf_entry entry;
    char key[HF_KEY_SIZE_MAX + 1];
    unsigned kinds = 0;

    fill();
    struct hf_keyspace whole = hf_keyspace_ref(ks);
    hf_keyspace_seek(&iter, whole, HF_BYTES_OF_STRING(""));
    while (hf_keyspace_next(&iter, &entry)) {
        uint8_t bytes[HF_PATH_MAX + 1];
        size_t size = entry.value.size;
        snprintf(key, sizeof key, "%.*s", (int)entry.key.size, (const char *)entry.key.data);
        cr_assert(value_is_read(&entry, key), "%s", key);
        kinds++;
        cr_assert_lt(size, sizeof bytes);
        memcpy(bytes, entry.value.data, size);
        bytes[size] = 0;
        for (size_t damaged = 0; damaged < 2 * size + 1; damaged++) {
            size_t left = damaged <= size ? damaged : size; /* cut off; */
            bytes[0] = damaged <= size ? 1 : 2;             /* another version */
            if (damaged == size)
                left = size + 1; /* one more */
            put_raw(key, (struct hf_bytes){bytes, left});
            struct hf_entry now;
            cr_assert(hf_keyspace_get(ks, HF_BYTES_OF_STRING(key), &now));
            cr_assert_not(value_is_read(&now, key), "%s: %zu of %zu bytes", key, left, size);
        }
        bytes[0] = 1;
        put_raw(key, (struct hf_bytes){bytes, size});
    }
    cr_assert_eq(kinds, 9);
    hf_keyspace_unref(whole);
    /* A text longer than its place, and a state that there is not. */
    struct hf_buf value;
    hf_buf_init(&value, 10000);
    hf_buf_append_u8(&value, 1);
    static uint8_t text[4096];
    memset(text, 'x', sizeof text);
    hf_buf_append_sized(&value, (struct hf_bytes){text, sizeof text});
    hf_buf_append_sized(&value, HF_BYTES_OF_STRING("akka"));
    struct hf_address_info address;
    cr_assert_not(hf_address_decode(hf_buf_bytes(&value), &address));
    hf_buf_release(&value);
    for (uint8_t state = 0; state <= 4; state++) {
        struct hf_result_info info;
        uint8_t bytes[10] = {1, state};
        struct hf_entry now = {.value = {bytes, sizeof bytes}};
        cr_assert_eq(hf_result_decode(&now, &info), state >= 1 && state <= 3);
    }
    end();
}

HF_TEST(catalog_damage, damaged_checkpoints_are_refused_where_they_are_needed)
{
    char key[HF_PATH_MAX + 128];

    begin();
    commit_id(1);
    snprintf(key, sizeof key, "%s/jobs/%s/checkpoints/%019d", ref.path, JOB, 1);
    put_raw(key, HF_BYTES_OF_STRING("damaged"));
    struct hf_commit c = checkpoint(1);
    refused(commit(&c), HF_EXISTS);
    c = checkpoint(2);
    refused(commit(&c), HF_CORRUPT);
    refused(hf_catalog_checkpoint_quarantine(EDIT, JOB, 1, "why"), HF_NOT_FOUND);
    apply(hf_catalog_checkpoint_delete(EDIT, JOB, 1, &removed));
    cr_assert_not(removed);
    snprintf(key, sizeof key, "%s/jobs/%s/discards/%019d", ref.path, JOB, 2);
    put_raw(key, HF_BYTES_OF_STRING("damaged"));
    refused(commit(&c), HF_EXISTS);
    snprintf(key, sizeof key, "/trash/%s", TRASH);
    put_raw(key, HF_BYTES_OF_STRING("damaged"));
    refused(hf_catalog_trash_restore(EDIT, TRASH), HF_NOT_FOUND);
    snprintf(key, sizeof key, "/trash/%s/graph", TRASH);
    put_raw(key, HF_BYTES_OF_STRING("damaged"));
    hf_catalog_trash_purge(ks, TRASH, &txn);
    apply(HF_OK);
    end();
    /* A job comes back without a graph that is damaged. */
    begin();
    commit_id(1);
    clean_job();
    put_raw(key, HF_BYTES_OF_STRING("damaged"));
    apply(hf_catalog_trash_restore(EDIT, TRASH));
    struct hf_payload_info graph;
    cr_assert_not(hf_payload_get(ks, &ref, "graphs", JOB, &graph));
    end();
}

/* Each call that fills a transaction, by number. */
static enum hf_status call(int number)
{
    struct hf_address_info address = {.address = "akka://new"};
    struct hf_payload_info info = payload('n');
    struct hf_commit c = checkpoint(9);
    struct hf_session_id second = {{2}};
    uint64_t count;
    uint64_t to;

    snprintf(address.leader_session, sizeof address.leader_session, "%s", leader.leader_session);
    switch (number) {
    case 0:
        return hf_catalog_session_open(EDIT, second, &session, &cluster);
    case 1:
        return hf_catalog_publish(EDIT, "rest", &address);
    case 2:
        return hf_catalog_payload_put(EDIT, "graphs", JOB, HF_IF_ANY, 0, &info);
    case 3:
        return hf_catalog_payload_quarantine(EDIT, "graphs", JOB, "why");
    case 4:
        return commit(&c);
    case 5:
        return hf_catalog_checkpoint_quarantine(EDIT, JOB, 1, "why");
    case 6:
        return hf_catalog_counter_reserve(EDIT, JOB, 3, &count, &to);
    case 7:
        return hf_catalog_result_clean(EDIT, "results", JOB, true);
    case 8:
        return hf_catalog_job_clean(EDIT, JOB, false, TRASH, 1, &removed, &trashed);
    case 9:
        return hf_catalog_cluster_delete(EDIT, TRASH, 42, &removed, &trashed_jobs);
    case 10:
        return hf_catalog_withdraw(EDIT, "rest", &removed);
    default:
        return hf_catalog_checkpoint_delete(EDIT, JOB, 1, &removed);
    }
}

HF_TEST(catalog_damage, no_call_does_half_of_its_work_without_memory)
{
    fill();
    for (int number = 0; number < 12; number++) {
        bool failed = true;
        for (long k = 0; failed; k++) {
            hf_test_fail_allocation(k);
            enum hf_status status = call(number);
            failed = hf_test_allocations_restore() != 0;
            cr_assert_eq(status, failed ? HF_NO_MEMORY : HF_OK, "call %d, allocation %ld: %s",
                         number, k, hf_status_name(status));
            hf_txn_release(&txn);
            hf_txn_init(&txn);
        }
    }
    end();
}

/* ------------------------------------------------------------------------- garbage collection */

#define BORROWER "00000000000000000000000000000abc"

static void commit_at(const char *job, uint64_t id, const char *pointer)
{
    struct hf_commit c = checkpoint(id);

    c.checkpoint.pointer = HF_BYTES_OF_STRING(pointer);
    apply(hf_catalog_commit(EDIT, job, &c, &result));
}

/* A sweep of JOB. */
static enum hf_status sweep_status(void)
{
    static struct hf_config config;
    struct hf_collect_task *task = hf_collect_task_new();

    cr_assert_not_null(task);
    hf_config_init(&config);
    task->what = HF_COLLECT_SWEEP;
    task->config = &config;
    snprintf(task->cluster, sizeof task->cluster, "%s", ref.path);
    snprintf(task->id, sizeof task->id, "%s", JOB);
    cr_assert(hf_collect_task_fill(task, ks, 1000));
    enum hf_status status = task->status;
    err = task->err;
    hf_collect_task_free(task);
    return status;
}

HF_TEST(catalog_damage, nothing_goes_while_it_is_not_known_where_a_borrower_has_its_checkpoints)
{
    begin();
    commit_at(JOB, 1, "s3://b/old/" JOB "/chk-1");
    commit_at(BORROWER, 1, "s3://b/old/" JOB "/chk-1");
    commit_at(BORROWER, 2, "s3://b/new/" BORROWER "/chk-2");
    cr_assert_eq(sweep_status(), HF_OK);
    put_raw("/borrowed/" JOB "/" BORROWER, HF_BYTES_OF_STRING("\2 of a later version"));
    cr_assert_eq(sweep_status(), HF_CORRUPT);
    cr_assert_not_null(strstr(err.text, BORROWER), "%s", err.text);
    /* The borrower's next checkpoint mends it. */
    commit_at(BORROWER, 3, "s3://b/new/" BORROWER "/chk-3");
    cr_assert_eq(sweep_status(), HF_OK);
    end();
}
