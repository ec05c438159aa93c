/* tests/lib/catalog_world.h: a keyspace with a cluster that has a leader, and short ways to call the
 * catalog on it. A test program includes it once, hence no source file. */
#ifndef HF_TESTS_LIB_CATALOG_WORLD_H
#define HF_TESTS_LIB_CATALOG_WORLD_H

#include "tests/lib/hf_test.h"

#include "store/borrowed_files.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define JOB "0123456789abcdef0123456789abcdef"
#define OTHER_JOB "00000000000000000000000000000001"
#define TRASH "ffffffffffffffffffffffffffffffff"

static struct hf_keyspace ks;
static uint64_t revision;
static struct hf_cluster_ref ref;
static struct hf_session_id sid = {{1, 2, 3}};
static struct hf_fence fence;
static struct hf_fence old_fence;
static struct hf_leader_info leader;
static struct hf_txn txn;
static struct hf_error err;

/* What the catalog's functions are called with. */
#define EDIT_BY(leadership) ((struct hf_edit){ks, &ref, leadership, &txn, &err})
#define EDIT EDIT_BY(&fence)

/* Submits what a call has filled in, and makes room for the next. */
static inline void apply(enum hf_status status)
{
    size_t at;

    cr_assert_eq(status, HF_OK, "%s", err.text);
    cr_assert_eq(hf_txn_status(&txn), HF_OK);
    cr_assert_eq(hf_txn_check(&txn, ks), HF_OK);
    if (txn.op_count > 0)
        cr_assert_eq(hf_txn_apply(hf_buf_bytes(&txn.ops), &ks, ++revision, &at), HF_OK);
    hf_txn_release(&txn);
    hf_txn_init(&txn);
}

static inline void refused(enum hf_status status, enum hf_status expected)
{
    cr_assert_eq(status, expected, "%s, not %s: %s", hf_status_name(status),
                 hf_status_name(expected), err.text);
    cr_assert_str_not_empty(err.text);
    hf_txn_release(&txn);
    hf_txn_init(&txn);
}

/* Checks that a call succeeds without a write: its entry is there already. */
static inline void nothing_to_do(enum hf_status status)
{
    cr_assert_eq(status, HF_OK, "%s", err.text);
    cr_assert_eq(txn.op_count, 0);
    apply(status);
}

static inline void put_raw(const char *key, struct hf_bytes value)
{
    cr_assert(hf_keyspace_put(&ks, HF_BYTES_OF_STRING(key), value, sid, ++revision));
}

static const struct hf_session_info session = {.holder = "jm-1", .ttl_ms = 10000, .opened_ms = 5};
static const struct hf_cluster_info cluster = {.flink_version = "2.0",
                                               .storage_dir = "s3://a",
                                               .checkpoint_dir = "s3://b"};

/* A cluster with a leader. */
static inline void begin(void)
{
    static const uint8_t uuid[16] = {9};

    ks = (struct hf_keyspace){0};
    revision = 0;
    hf_txn_init(&txn);
    cr_assert(!hf_cluster_ref_init(&ref, "flink", "a b/c"));
    cr_assert(hf_cluster_ref_init(&ref, "flink", "a b"));
    apply(hf_catalog_session_open(EDIT, sid, &session, &cluster));
    hf_catalog_grant(ks, ref.path, sid, uuid, 7, &txn);
    apply(HF_OK);
    cr_assert(hf_leader_get(ks, ref.path, &leader));
    fence = (struct hf_fence){sid, leader.fence};
    old_fence = (struct hf_fence){sid, leader.fence - 1};
}

static inline void end(void)
{
    hf_txn_release(&txn);
    hf_keyspace_unref(ks);
    ks = (struct hf_keyspace){0};
}

static inline struct hf_payload_info payload(char digit)
{
    struct hf_payload_info info = {.size = 10};

    memset(info.digest.bytes, digit, sizeof info.digest.bytes);
    snprintf(info.blob, sizeof info.blob, "payload/%c", digit);
    return info;
}

static inline enum hf_status graph_put(enum hf_payload_if condition, uint64_t at, char digit)
{
    struct hf_payload_info info = payload(digit);

    return hf_catalog_payload_put(EDIT, "graphs", JOB, condition, at, &info);
}

static struct hf_commit_result result;

static inline struct hf_commit checkpoint(uint64_t id)
{
    return (struct hf_commit){.checkpoint = {.id = id,
                                             .started_ms = 1,
                                             .completed_ms = 2,
                                             .size = 3,
                                             .discard_on_subsume = true,
                                             .pointer = HF_BYTES_OF_STRING("s3://chk"),
                                             .properties = HF_BYTES_OF_STRING("{}"),
                                             .inline_ = HF_BYTES_OF_STRING("bytes")},
                              .num_retained = 2,
                              .reserve = 1};
}

static inline enum hf_status commit(const struct hf_commit *c)
{
    return hf_catalog_commit(EDIT, JOB, c, &result);
}

static inline void commit_id(uint64_t id)
{
    struct hf_commit c = checkpoint(id);

    apply(commit(&c));
}

static inline void result_put(const char *json)
{
    apply(hf_catalog_result_put(EDIT, "results", JOB, HF_BYTES_OF_STRING(json)));
}

/* Registered as any bytes could be once. */
static inline void register_old(const char *path)
{
    struct hf_cluster_ref old;
    struct hf_session_id other = {{4, (uint8_t)revision}};

    snprintf(old.path, sizeof old.path, "%s", path);
    apply(hf_catalog_session_open((struct hf_edit){ks, &old, NULL, &txn, &err}, other, &session,
                                  &cluster));
}

static bool removed;
static bool trashed;
static uint64_t trashed_jobs;

static inline void clean_job(void)
{
    apply(hf_catalog_job_clean(EDIT, JOB, false, TRASH, 42, &removed, &trashed));
}

static inline size_t count_at(const char *path)
{
    struct hf_walk walk;
    size_t count = 0;

    hf_walk_init(&walk, ks, path, "");
    while (hf_walk_step(&walk))
        count++;
    return count;
}

#endif
