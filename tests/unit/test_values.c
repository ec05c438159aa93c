/* The keys and values of the catalog in storage format 1, for ever. As in test_format.c the constants
 * were made from docs/internals/storage-format.md, not by our encoder, and must never be changed. */
#include "base/memory.h"
#include "maintenance/executor/plan_file.h"
#include "maintenance/storage/files_folder.h"
#include "store/catalog.h"
#include "store/catalog_deletion.h"
#include "store/events.h"
#include "store/observed.h"
#include "store/tombstones.h"
#include "store/verify_failures.h"
#include "tests/lib/hf_test.h"
#include "tests/lib/znode_world.h"
#include "znode/storage_format.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char stored_cluster[] =
    "0100000005322e332e300000000e73333a2f2f6275636b65742f68610000001073333a2f2f6275636b65"
    "742f636b70740000019aa3baab02";
static const char stored_session[] =
    "01000000142f636c7573746572732f64656661756c742f6331000000096a6d2d313a3631323300000000"
    "00003a980000019aa3baab02";
static const char stored_leader[] =
    "010000002430313233343536372d383961622d346364652d386630312d32333435363738396162636400"
    "0000096a6d2d313a363132330000019aa3baab02";
static const char stored_address[] =
    "010000002430313233343536372d383961622d346364652d386630312d32333435363738396162636400"
    "00003170656b6b6f2e7463703a2f2f666c696e6b406a6d2d313a363132332f757365722f7270632f6469"
    "73706174636865725f30";
static const char stored_payload[] =
    "01000000117061796c6f61642f61622f6162636465660000000000009858606162636465666768696a6b"
    "6c6d6e6f707172737475767778797a7b7c7d7e7f0000001169742063616e6e6f742062652072656164";
static const char stored_checkpoint[] =
    "0100000000000000100000019aa3baa6f00000019aa3baab0200000000000709b2050000001973333a2f"
    "2f6275636b65742f636b70742f6a2f63686b2d3136000000147b2274797065223a2253415645504f494e"
    "54227d0000000200ff000000046c6f7374";
static const char stored_counter[] = "010000000000000011";
static const char stored_result[] =
    "0102000000147b227374617465223a2246494e4953484544227d00000003776879";
static const char stored_trash[] =
    "01000000142f636c7573746572732f64656661756c742f63310000002030313233343536373839616263"
    "646566303132333435363738396162636465660000019aa3baab02";

static const char stored_audit[] =
    "010000019aa3baab02000000036f70730000000831302e302e302e3700000004504f53540000000d2f76312f"
    "737465702d646f776e";

static const char stored_owner[] =
    "01000000057569642d31000000124465706c6f796d656e7420666c696e6b2f610000019aa3baab02";
static const char stored_former[] =
    "01000000057569642d31000000124465706c6f796d656e7420666c696e6b2f610000019aa3baab0200000005"
    "7569642d32000000000000019aa3baab02";
static const char stored_deployment[] =
    "0100000020303132333435363738396162636465663031323334353637383961626364656600000003"
    "6f6e6500000000000000070000000001";
/* With empty texts, and the flags 2 and 4. */
static const char stored_marked_deployment[] = "01000000000000000000000000000000070000000006";
/* Of the whole cluster, with the ID TRASH, a registration of 2 bytes, an owner of 1 and no deployment. */
static const char stored_deletion[] =
    "01000000203030303130323033303430353036303730383039306130623063306430653066"
    "0000000000000002abcd00000001ef00000000";
static const char stored_application_deletion[] =
    "01000000203030303130323033303430353036303730383039306130623063306430653066"
    "0000002c6170706c69636174696f6e2f"
    "3030303130323033303430353036303730383039306130623063306430653066"
    "00000002abcd00000001ef00000000";

static const char stored_lost[] =
    "0102000000019aa3baab020000019aa3baa972000000000000000000000000000000000000000000000000"
    "000000046a6d2d30000000056372617368";
static const char stored_elected[] =
    "0101000000019aa3baab020000019aa3baa9720000019aa3baab0200000000000000000000000000000000"
    "000000046a6d2d3100000000";
static const char stored_resumed[] =
    "0103020000019aa3baab020000000000000000000000000000000000000000000000100000000000000001"
    "0000002030313233343536373839616263646566303132333435363738396162636465660000000973333a"
    "2f2f622f7370";

#define JOB "0123456789abcdef0123456789abcdef"
#define TRASH "000102030405060708090a0b0c0d0e0f"
#define SID "505152535455565758595a5b5c5d5e5f"
#define CLUSTER "/clusters/default/c1"
#define UUID "01234567-89ab-4cde-8f01-23456789abcd"
#define NOW_MS 1763683511042u

static const uint8_t uuid[16] = {0x01, 0x23, 0x45, 0x67, 0x89, 0xab, 0x4c, 0xde,
                                 0x8f, 0x01, 0x23, 0x45, 0x67, 0x89, 0xab, 0xcd};
static const struct hf_session_id sid = {{0x50, 0x51, 0x52, 0x53, 0x54, 0x55, 0x56, 0x57, 0x58,
                                          0x59, 0x5a, 0x5b, 0x5c, 0x5d, 0x5e, 0x5f}};

static struct hf_keyspace ks;
static uint64_t revision;
static struct hf_cluster_ref ref;

/* The caller frees. Exactly as large as the value, so that a read past its end is seen by ASan. */
static struct hf_bytes stored(const char *hex)
{
    size_t size = strlen(hex) / 2;
    uint8_t *bytes = hf_malloc(size);

    cr_assert(bytes != NULL && hf_hex_decode(hex, 2 * size, bytes, size));
    return (struct hf_bytes){bytes, size};
}

static void put_owned(const char *key, const char *hex, struct hf_session_id owner)
{
    struct hf_bytes value = stored(hex);

    cr_assert(hf_keyspace_put(&ks, HF_BYTES_OF_STRING(key), value, owner, ++revision));
    hf_free((void *)(uintptr_t)value.data);
}

static void put(const char *key, const char *hex)
{
    put_owned(key, hex, sid);
}

static bool text_equal(struct hf_bytes bytes, const char *text)
{
    return hf_bytes_equal(bytes, HF_BYTES_OF_STRING(text));
}

static void begin(void)
{
    ks = (struct hf_keyspace){0};
    revision = 0;
    cr_assert(hf_cluster_ref_init(&ref, "default", "c1"));
    cr_assert_str_eq(ref.path, CLUSTER);
}

HF_TEST(values, those_of_version_1_decode)
{
    struct hf_cluster_info cluster;
    struct hf_session_info session;
    struct hf_leader_info leader;
    struct hf_address_info address;
    struct hf_payload_info payload;
    struct hf_checkpoint_info checkpoint;
    struct hf_result_info result;
    struct hf_trash_info trash;
    struct hf_cluster_owner owner;
    struct hf_former_info former;
    struct hf_entry entry;
    char name[33] = "";

    begin();
    put(CLUSTER "/owner", stored_owner);
    cr_assert(hf_cluster_owner_get(ks, &ref, &owner));
    cr_assert_str_eq(owner.id, "uid-1");
    cr_assert_str_eq(owner.name, "Deployment flink/a");
    cr_assert_eq(owner.since_ms, NOW_MS);
    put(CLUSTER "/former/" TRASH, stored_former);
    cr_assert(hf_former_next(ks, &ref, name, &former));
    cr_assert_str_eq(name, TRASH);
    cr_assert_str_eq(former.owner.name, "Deployment flink/a");
    cr_assert_str_eq(former.next.id, "uid-2");
    cr_assert_eq(former.next.since_ms, NOW_MS);
    struct hf_deployment_info deployment;
    put(CLUSTER "/deployment", stored_deployment);
    cr_assert(hf_deployment_get(ks, &ref, &deployment));
    cr_assert_str_eq(deployment.job, JOB);
    cr_assert_str_eq(deployment.id, "one");
    cr_assert_eq(deployment.fence, 7);
    cr_assert_str_eq(deployment.quarantine, "");
    cr_assert(deployment.flags.has_adopted && !deployment.flags.has_marker);
    put(CLUSTER "/deployment", stored_marked_deployment);
    cr_assert(hf_deployment_get(ks, &ref, &deployment));
    cr_assert(!deployment.flags.has_adopted && deployment.flags.has_marker &&
              deployment.flags.is_trashed);

    put(CLUSTER, stored_cluster);
    cr_assert(hf_cluster_get(ks, &ref, &cluster));
    cr_assert_str_eq(cluster.flink_version, "2.3.0");
    cr_assert_str_eq(cluster.storage_dir, "s3://bucket/ha");
    cr_assert_str_eq(cluster.checkpoint_dir, "s3://bucket/ckpt");
    cr_assert_eq(cluster.registered_ms, NOW_MS);

    put("/sessions/" SID, stored_session);
    cr_assert(hf_session_get(ks, sid, &session));
    cr_assert_str_eq(session.cluster, CLUSTER);
    cr_assert_str_eq(session.holder, "jm-1:6123");
    cr_assert(session.ttl_ms == 15000 && session.opened_ms == NOW_MS);

    put(CLUSTER "/leader", stored_leader);
    cr_assert(hf_leader_get(ks, CLUSTER, &leader));
    cr_assert_str_eq(leader.leader_session, UUID);
    cr_assert_str_eq(leader.holder, "jm-1:6123");
    cr_assert(leader.granted_ms == NOW_MS && leader.fence == revision);
    cr_assert_eq(memcmp(leader.session.bytes, sid.bytes, sizeof sid.bytes), 0);

    put(CLUSTER "/leaders/dispatcher", stored_address);
    cr_assert(hf_keyspace_get(ks, HF_BYTES_OF_STRING(CLUSTER "/leaders/dispatcher"), &entry));
    cr_assert(hf_address_decode(entry.value, &address));
    cr_assert_str_eq(address.leader_session, UUID);
    cr_assert_str_eq(address.address, "pekko.tcp://flink@jm-1:6123/user/rpc/dispatcher_0");

    put(CLUSTER "/graphs/" JOB, stored_payload);
    cr_assert(hf_payload_get(ks, &ref, "graphs", JOB, &payload));
    cr_assert_str_eq(payload.blob, "payload/ab/abcdef");
    cr_assert_eq(payload.size, 39000);
    cr_assert(payload.digest.bytes[0] == 0x60 && payload.digest.bytes[31] == 0x7f);
    cr_assert_str_eq(payload.quarantined, "it cannot be read");

    put(CLUSTER "/jobs/" JOB "/checkpoints/0000000000000000016", stored_checkpoint);
    cr_assert(hf_keyspace_get(
        ks, HF_BYTES_OF_STRING(CLUSTER "/jobs/" JOB "/checkpoints/0000000000000000016"), &entry));
    cr_assert(hf_checkpoint_decode(entry.value, &checkpoint));
    cr_assert(checkpoint.id == 16 && checkpoint.started_ms == 1763683510000u &&
              checkpoint.completed_ms == NOW_MS && checkpoint.size == 461234);
    cr_assert(checkpoint.discard_on_subsume && !checkpoint.is_savepoint &&
              checkpoint.is_synchronous);
    cr_assert(text_equal(checkpoint.pointer, "s3://bucket/ckpt/j/chk-16"));
    cr_assert(text_equal(checkpoint.properties, "{\"type\":\"SAVEPOINT\"}"));
    cr_assert(hf_bytes_equal(checkpoint.inline_, (struct hf_bytes){(const uint8_t *)"\0\xff", 2}));
    cr_assert(text_equal(checkpoint.quarantined, "lost"));

    put(CLUSTER "/jobs/" JOB "/counter", stored_counter);
    cr_assert_eq(hf_counter_get(ks, &ref, JOB), 17);
    put(CLUSTER "/jobs/" JOB "/counter", "010000000000000020");
    put(CLUSTER "/jobs/" JOB "/next",
        "01"
        "0000000000000012"
        "000000000000001f"
        "0000000000000020");
    cr_assert_eq(hf_counter_get(ks, &ref, JOB), 18);

    put(CLUSTER "/results/" JOB, stored_result);
    cr_assert(hf_result_get(ks, &ref, "results", JOB, &result));
    cr_assert_eq(result.state, HF_RESULT_CLEAN);
    cr_assert(text_equal(result.json, "{\"state\":\"FINISHED\"}"));
    cr_assert(text_equal(result.quarantined, "why"));

    struct hf_bytes value = stored(stored_trash);
    cr_assert(hf_trash_decode(value, &trash));
    cr_assert_str_eq(trash.cluster, CLUSTER);
    cr_assert_str_eq(trash.job, JOB);
    cr_assert_eq(trash.deleted_ms, NOW_MS);

    struct hf_audit_info audit;
    uint64_t id;
    put("/audit/0000000000000000042", stored_audit);
    cr_assert(hf_keyspace_get(ks, HF_BYTES_OF_STRING("/audit/0000000000000000042"), &entry));
    cr_assert(hf_audit_decode(&entry, &id, &audit));
    cr_assert(id == 42 && audit.at_ms == NOW_MS);
    cr_assert_str_eq(audit.who, "ops");
    cr_assert_str_eq(audit.address, "10.0.0.7");
    cr_assert_str_eq(audit.method, "POST");
    cr_assert_str_eq(audit.path, "/v1/step-down");
    hf_free((void *)(uintptr_t)value.data);
    hf_keyspace_unref(ks);
}

HF_TEST(values, each_flag_of_a_checkpoint_has_its_own_bit)
{
    struct hf_checkpoint_info info;
    struct hf_bytes value = stored(stored_checkpoint);
    uint8_t *flags = (uint8_t *)(uintptr_t)value.data + 33;

    for (unsigned bits = 0; bits < 8; bits++) {
        *flags = (uint8_t)bits;
        cr_assert(hf_checkpoint_decode(value, &info));
        cr_assert_eq(info.discard_on_subsume, (bits & 1) != 0);
        cr_assert_eq(info.is_savepoint, (bits & 2) != 0);
        cr_assert_eq(info.is_synchronous, (bits & 4) != 0);
    }
    hf_free((void *)(uintptr_t)value.data);
}

/* -------------------------------------------------------------------------- and is written */

static struct hf_txn txn;
static struct hf_error err;

static struct hf_fence fence;

/* What the catalog's functions are called with. */
#define EDIT ((struct hf_edit){ks, &ref, &fence, &txn, &err})

static void apply(enum hf_status status)
{
    size_t at;

    cr_assert_eq(status, HF_OK, "%s", err.text);
    cr_assert_eq(hf_txn_check(&txn, ks), HF_OK);
    cr_assert_eq(hf_txn_apply(hf_buf_bytes(&txn.ops), &ks, ++revision, &at), HF_OK);
    hf_txn_release(&txn);
    hf_txn_init(&txn);
}

/* Exactly this lies there. */
static void check(const char *key, const char *hex)
{
    struct hf_entry entry;
    struct hf_bytes want = stored(hex);

    cr_assert(hf_keyspace_get(ks, HF_BYTES_OF_STRING(key), &entry), "%s is not there", key);
    cr_assert(hf_bytes_equal(entry.value, want), "%s has other bytes", key);
    hf_free((void *)(uintptr_t)want.data);
}

static uint64_t count_below(const char *prefix)
{
    struct hf_walk walk;
    uint64_t count = 0;

    hf_walk_init(&walk, ks, prefix, "");
    while (hf_walk_step(&walk))
        count++;
    return count;
}

HF_TEST(values, events_are_written_in_version_1)
{
    struct hf_leader_change change = {NOW_MS, "jm-0", "crash", NOW_MS - 400, "jm-1"};
    struct hf_event resumed = {.source = HF_SOURCE_SAVEPOINT,
                               .time_ms = NOW_MS,
                               .checkpoint = 16,
                               .skipped = 1,
                               .subject = HF_BYTES_OF_STRING(JOB),
                               .detail = HF_BYTES_OF_STRING("s3://b/sp")};

    begin();
    hf_txn_init(&txn);
    hf_events_leader_changed(ks, CLUSTER, &change, &txn);
    apply(HF_OK);
    hf_events_job_started(ks, CLUSTER, resumed, 0, &txn);
    apply(HF_OK);
    hf_events_standby_ended(CLUSTER, NOW_MS, &txn);
    apply(HF_OK);
    check("/events/default/c1/standby",
          "0102000000019aa3baab02000000000000000000000000000000000000000000000000"
          "00000000000000000000000000000000");
    hf_events_deployed(CLUSTER, NOW_MS, &txn);
    apply(HF_OK);
    check("/events/default/c1/deployment",
          "0102000000019aa3baab02000000000000000000000000000000000000000000000000"
          "00000000000000000000000000000000");
    check("/events/default/c1/leader/0000000000000000001", stored_lost);
    check("/events/default/c1/leader/0000000000000000002", stored_elected);
    check("/events/default/c1/job/0000000000000000001", stored_resumed);
    hf_keyspace_unref(ks);
}

HF_TEST(values, what_is_written_today_is_version_1_byte_for_byte)
{
    struct hf_session_info session = {.holder = "jm-1:6123", .ttl_ms = 15000, .opened_ms = NOW_MS};
    struct hf_cluster_info cluster = {.flink_version = "2.3.0",
                                      .storage_dir = "s3://bucket/ha",
                                      .checkpoint_dir = "s3://bucket/ckpt",
                                      .registered_ms = NOW_MS};
    struct hf_address_info address = {
        .leader_session = UUID, .address = "pekko.tcp://flink@jm-1:6123/user/rpc/dispatcher_0"};
    struct hf_payload_info payload = {.blob = "payload/ab/abcdef", .size = 39000};
    struct hf_commit commit = {.checkpoint = {.id = 16,
                                              .started_ms = 1763683510000u,
                                              .completed_ms = NOW_MS,
                                              .size = 461234,
                                              .discard_on_subsume = true,
                                              .is_synchronous = true},
                               .num_retained = 1};
    struct hf_commit_result committed;
    struct hf_leader_info leader;
    uint64_t from, to;
    bool removed, trashed;

    begin();
    hf_txn_init(&txn);
    apply(hf_catalog_session_open(EDIT, sid, &session, &cluster));
    check(CLUSTER, stored_cluster);
    check("/sessions/" SID, stored_session);
    hf_catalog_grant(ks, CLUSTER, sid, uuid, NOW_MS, &txn);
    apply(HF_OK);
    check(CLUSTER "/leader", stored_leader);
    cr_assert(hf_leader_get(ks, CLUSTER, &leader));
    fence = (struct hf_fence){sid, leader.fence};
    apply(hf_catalog_publish(EDIT, "dispatcher", &address));
    check(CLUSTER "/leaders/dispatcher", stored_address);

    for (int i = 0; i < HF_HASH_SIZE; i++)
        payload.digest.bytes[i] = (uint8_t)(0x60 + i);
    apply(hf_catalog_payload_put(EDIT, "graphs", JOB, HF_IF_ABSENT, 0, &payload));
    apply(hf_catalog_payload_quarantine(EDIT, "graphs", JOB, "it cannot be read"));
    check(CLUSTER "/graphs/" JOB, stored_payload);

    commit.checkpoint.pointer = HF_BYTES_OF_STRING("s3://bucket/ckpt/j/chk-16");
    commit.checkpoint.properties = HF_BYTES_OF_STRING("{\"type\":\"SAVEPOINT\"}");
    commit.checkpoint.inline_ = (struct hf_bytes){(const uint8_t *)"\0\xff", 2};
    apply(hf_catalog_commit(EDIT, JOB, &commit, &committed));
    apply(hf_catalog_checkpoint_quarantine(EDIT, JOB, 16, "lost"));
    check(CLUSTER "/jobs/" JOB "/checkpoints/0000000000000000016", stored_checkpoint);
    check(CLUSTER "/jobs/" JOB "/counter", stored_counter);
    apply(hf_catalog_checkpoint_delete(EDIT, JOB, 16, &removed));
    check(CLUSTER "/jobs/" JOB "/discards/0000000000000000016", stored_checkpoint);

    /* No end is recorded: into the trash, with everything. */
    apply(hf_catalog_counter_reserve(EDIT, "00000000000000000000000000000001", 1, &from, &to));
    apply(hf_catalog_job_clean(EDIT, JOB, false, TRASH, NOW_MS, &removed, &trashed));
    cr_assert(trashed);
    check("/trash/" TRASH, stored_trash);
    check("/trash/" TRASH "/graph", stored_payload);
    check("/trash/" TRASH "/job/counter", stored_counter);
    check("/trash/" TRASH "/job/discards/0000000000000000016", stored_checkpoint);
    cr_assert_eq(count_below(CLUSTER "/jobs/" JOB "/"), 0);
    hf_catalog_trash_purge(ks, TRASH, &txn);
    apply(HF_OK);
    check("/deleting/payload/ab/abcdef", "31");
    cr_assert_eq(count_below("/trash/"), 0);

    struct hf_audit_info audit = {.at_ms = NOW_MS,
                                  .who = "ops",
                                  .address = "10.0.0.7",
                                  .method = "POST",
                                  .path = "/v1/step-down"};
    hf_catalog_audit(ks, &audit, &txn);
    apply(HF_OK);
    check("/audit/0000000000000000001", stored_audit);

    hf_observed_absent_put(&ref, NOW_MS, &txn);
    apply(HF_OK);
    check("/observed/absent/default/c1", "010000019aa3baab02");

    apply(hf_catalog_result_put(EDIT, "results", JOB,
                                HF_BYTES_OF_STRING("{\"state\":\"FINISHED\"}")));
    apply(hf_catalog_result_clean(EDIT, "results", JOB, true));
    apply(hf_catalog_result_quarantine(EDIT, "results", JOB, "why"));
    check(CLUSTER "/results/" JOB, stored_result);
    /* A tombstone is the state alone. */
    apply(hf_catalog_result_clean(EDIT, "results", JOB, false));
    check(CLUSTER "/results/" JOB, "01030000000000000000");

    struct hf_cluster_owner owner = {
        .id = "uid-1", .name = "Deployment flink/a", .since_ms = NOW_MS};
    struct hf_owner_report report;
    apply(hf_catalog_owner_comes(EDIT, &owner, false, &sid, TRASH, &report));
    check(CLUSTER "/owner", stored_owner);
    hf_catalog_session_end(ks, sid, &txn);
    apply(HF_OK);
    owner = (struct hf_cluster_owner){.id = "uid-2", .since_ms = NOW_MS};
    apply(hf_catalog_owner_comes(EDIT, &owner, false, &sid, TRASH, &report));
    check(CLUSTER "/former/" TRASH, stored_former);
    check(CLUSTER "/former/" TRASH "/results/" JOB, "01030000000000000000");
    apply(hf_catalog_former_discard(EDIT, TRASH, NOW_MS));
    check("/trash/" TRASH "/former", stored_former);
    check(CLUSTER "/trashed/" TRASH, "31");
    check("/trash/" TRASH "/former/results/" JOB, "01030000000000000000");
    hf_txn_release(&txn);
    hf_keyspace_unref(ks);
}

HF_TEST(values, a_deleted_application_has_a_prefix_in_the_marker)
{
    char target[HF_DELETION_TARGET_SIZE];

    begin();
    hf_txn_init(&txn);
    put(CLUSTER "/trashed/" TRASH, stored_application_deletion);
    cr_assert(hf_deletion_get(ks, CLUSTER, TRASH, target));
    cr_assert_str_eq(hf_deletion_application(target), TRASH);
    hf_txn_release(&txn);
    hf_keyspace_unref(ks);
}

HF_TEST(values, a_deletion_is_a_discarded_quarantine_with_a_marker)
{
    char id[33];
    bool quarantined;

    begin();
    hf_txn_init(&txn);
    put(CLUSTER "/trashed/" TRASH, stored_deletion);
    apply(hf_catalog_deletion_undo(EDIT, TRASH, 0, &quarantined));
    check(CLUSTER, "abcd");
    check(CLUSTER "/owner", "ef");

    /* Older versions purge the cluster and its quarantine in one transaction. */
    put(CLUSTER "/jobs/" JOB "/counter", stored_counter);
    put(CLUSTER "/former/" SID, stored_former);
    put(CLUSTER "/former/" SID "/jobs/" JOB "/counter", "010000000000000002");
    cr_assert_eq(hf_deletion_plan(EDIT, "", id), HF_OK);
    apply(hf_catalog_delete(EDIT, "", id, NOW_MS));
    check("/trash/" SID "/former/jobs/" JOB "/counter", stored_counter);
    check("/trash/" SID "/former/jobs/" JOB "/next",
          "01"
          "0000000000000002"
          "0000000000000002"
          "0000000000000011");
    hf_catalog_trash_purge(ks, SID, &txn);
    hf_catalog_trash_purge(ks, id, &txn);
    apply(HF_OK);
    cr_assert_eq(count_below("/trash/"), 0);
    cr_assert_eq(count_below(CLUSTER "/"), 0);
    hf_txn_release(&txn);
    hf_keyspace_unref(ks);
}

/* -------------------------------------------------------------------------- nodes of ZooKeeper's clients */

static const char stored_node[] = "01000000019aa3baab020000019aa3baab0278";
static const char stored_container[] = "01030000019aa3baab020000019aa3baab02";
static const char stored_counts[] = "010000000200000001";
static const char stored_acl[] = "0100000001000000010000001f000000026970000000093132372e302e302e31";
static const char stored_mark[] = "01";
static const char stored_zk_session[] =
    "013031323334353637383961626364650000000000000075300000019aa3baab02";
static const char stored_proven[] = "010000000000000007626f624052";

static const char stored_tree_plan[] =
    "{\"plan\":\"a\",\"created\":\"2026-12-26T12:00:00Z\",\"roots\":[\"/flink\"],\"trash\":true,"
    "\"inside\":true,\"tree\":true}\n";
static const char stored_expired_line[] =
    "{\"root\":0,\"path\":\"x/_metadata\",\"kind\":\"file\",\"size\":1,\"modified_ms\":2,"
    "\"reason\":\"EXPIRED\"}\n";

HF_TEST(values, the_plan_of_a_retention_keeps_its_key_and_its_reason)
{
    const struct hf_gc_entry entry = {
        .path = "x/_metadata", .kind = HF_GC_FILE, .size = 1, .modified_ms = 2};
    static struct hf_gc_store store;
    static struct hf_gc_plan_head head;
    char line[256] = "";
    char top[] = "/tmp/holdfast-plan-XXXXXX";
    char path[HF_GC_FILES_PATH_MAX];

    FILE *file = fmemopen(line, sizeof line, "w");
    cr_assert_eq(hf_gc_plan_line(file, 0, &entry, HF_GC_EXPIRED), HF_OK);
    fclose(file);
    cr_assert_str_eq(line, stored_expired_line);

    cr_assert_not_null(mkdtemp(top));
    snprintf(path, sizeof path, "%s/x", top);
    hf_gc_store_init(&store, path);
    hf_gc_store_attach(&store, hf_files_folder(), path);
    cr_assert_eq(hf_gc_plan_append(&store, "a", HF_BYTES_OF_STRING(stored_tree_plan), &err), HF_OK);
    cr_assert_eq(hf_gc_plan_read(&store, "a", &head, NULL, NULL, &err), HF_OK);
    cr_assert(head.is_tree && head.inside && head.trash);
    cr_assert_str_eq(head.roots[0], top);
    snprintf(path, sizeof path, "%s/.holdfast/plans/a/plan", top);
    while (strlen(path) >= strlen(top) && remove(path) == 0)
        *strrchr(path, '/') = '\0';
}

HF_TEST(values, the_jobs_that_are_not_restorable_are_version_1)
{
    struct hf_bytes value = stored(
        "01000000142f636c7573746572732f64656661756c742f6331000000203031323334353637383961"
        "6263646566303132333435363738396162636465660000019aa3baab020000000d2f61206973206d"
        "697373696e67");
    hf_auto_buf struct hf_buf written = HF_BUF(1024);
    struct hf_verify_failure failure;
    struct hf_reader reader;

    hf_reader_init(&reader, value);
    cr_assert(hf_verify_failure_next(&reader, &failure));
    cr_assert_str_eq(failure.cluster, "/clusters/default/c1");
    cr_assert_str_eq(failure.job, "0123456789abcdef0123456789abcdef");
    cr_assert_str_eq(failure.reason, "/a is missing");
    cr_assert_eq(failure.checked_ms, NOW_MS);
    hf_verify_failure_append(&written, &failure);
    cr_assert(hf_bytes_equal(hf_buf_bytes(&written), value));
    cr_assert(!hf_verify_failure_next(&reader, &failure));
    for (size_t size = 0; size < value.size; size++) {
        hf_reader_init(&reader, (struct hf_bytes){value.data, size});
        cr_assert(!hf_verify_failure_next(&reader, &failure));
    }
    hf_free((void *)(uintptr_t)value.data);
}

HF_TEST(values, nodes_of_zookeepers_clients_are_version_1)
{
    struct hf_znode_world world;
    struct hf_znode_session session;
    size_t at;

    hf_znode_world_open(&world);
    world.now_ms = NOW_MS;
    hf_znode_world_session(&world, 0x5051525354555657);
    /* The clock of this world goes on with each request. */
    const char *const requests[] = {"container /a -", "create /a/gone x", "create /a/b x e",
                                    "delete /a/gone", "set-acl /a/b acl=ip:127.0.0.1:31"};
    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
        world.now_ms = NOW_MS - 1;
        hf_znode_world_ask(&world, requests[i]);
    }
    hf_txn_init(&txn);
    hf_znode_proven_put(&txn, 0x5051525354555657, 7, HF_BYTES_OF_STRING("bob@R"));
    cr_assert_eq(hf_txn_apply(hf_buf_bytes(&txn.ops), &world.ks, ++world.revision, &at), HF_OK);
    hf_txn_release(&txn);
    ks = world.ks;
    check("/zk/n//a", stored_container);
    check("/zk/n/a//b", stored_node);
    check("/zk/c/a", stored_counts);
    check("/zk/a/a/b", stored_acl);
    check("/zk/e/5051525354555657/a/b", stored_mark);
    check("/zk/s/5051525354555657", stored_zk_session);
    check("/zk/p/5051525354555657", stored_proven);

    hf_keyspace_unref(ks);
    begin();
    put("/zk/n//", stored_node);
    put_owned("/zk/n//a", stored_container, (struct hf_session_id){{0}});
    put("/zk/n/a//b", stored_node);
    put("/zk/c/a", stored_counts);
    put("/zk/a/a/b", stored_acl);
    put("/zk/s/5051525354555657", stored_zk_session);
    put("/zk/p/5051525354555657", stored_proven);
    world.ks = ks;
    world.revision = revision;
    cr_assert_str_eq(hf_znode_world_ask(&world, "children2 /a"),
                     "[ b ] z=2,2,4 v=0 c=3 a=0 e=0 d=0 n=1");
    cr_assert_str_eq(hf_znode_world_ask(&world, "get /a/b"),
                     "x z=3,3,3 v=0 c=0 a=1 e=5051525354555657 d=1 n=0");
    cr_assert(hf_bytes_equal(hf_znode_proven_get(ks, 0x5051525354555657, 7),
                             HF_BYTES_OF_STRING("bob@R")));
    cr_assert_eq(hf_znode_proven_get(ks, 0x5051525354555657, 8).size, 0);
    cr_assert(hf_znode_session_next(ks, 0, &session));
    cr_assert(session.id == 0x5051525354555657 && session.timeout_ms == 30000 &&
              session.opened_ms == NOW_MS && session.address.size == 0);
    cr_assert_eq(memcmp(session.password, "0123456789abcde", 16), 0);
    cr_assert(!hf_znode_session_next(ks, session.id, &session));
    hf_znode_world_close(&world);
}

static const char stored_expiry[] = "0100000000000000070000019aa3baab02";
static const char stored_tombstone[] = "01030000000000000000";

static uint32_t tombstones_expired(uint64_t up_to)
{
    struct hf_tombstone_walk walk = {0};
    struct hf_txn expiry;

    hf_txn_init(&expiry);
    while (hf_tombstones_expire(ks, &walk, up_to, 1, &expiry))
        continue;
    uint32_t count = expiry.op_count;
    hf_txn_release(&expiry);
    return count;
}

HF_TEST(values, a_tombstone_expires_only_when_it_ends_nothing)
{
    static const char *const needing[] = {"/clusters/default/c1/graphs/" JOB,
                                          "/clusters/default/c1/applications/" JOB,
                                          "/clusters/default/c1/jobs/" JOB "/counter",
                                          "/discards/default/c1/" JOB "/0000000000000000001",
                                          "/borrowed/" JOB "/" TRASH,
                                          "/clusters/default/c1/former/" TRASH "/graphs/" JOB};
    struct hf_expiry_mark mark;

    begin();
    put("/expiry", stored_expiry);
    cr_assert(hf_expiry_mark_get(ks, &mark) && mark.revision == 7 && mark.ms == NOW_MS);
    put("/clusters/default/c1", stored_cluster);
    put("/clusters/default/c1/former/" TRASH, stored_former);
    put("/clusters/default/c1/results/" TRASH, stored_result);
    uint64_t before = revision;
    put("/clusters/default/c1/results/" JOB, stored_tombstone);
    put("/clusters/default/c1/application-results/" JOB, stored_tombstone);
    cr_assert_eq(tombstones_expired(before), 0);
    for (size_t i = 0; i < HF_COUNT_OF(needing); i++) {
        cr_assert_eq(tombstones_expired(UINT64_MAX), 2);
        put(needing[i], stored_counter);
        cr_assert_eq(tombstones_expired(UINT64_MAX), 0, "%s", needing[i]);
        cr_assert(hf_keyspace_delete(&ks, HF_BYTES_OF_STRING(needing[i])));
    }
    hf_keyspace_unref(ks);
}
