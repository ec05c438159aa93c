/* The bytes of a backup, format 1, for ever: the constant was made from docs/internals/storage-format.md, not
 * by our encoder, and must never be changed. And what of an old state comes back.
 */
#include "base/memory.h"
#include "store/backup.h"
#include "store/backup_state.h"
#include "store/catalog_parts.h"
#include "tests/lib/hf_test.h"

#include <string.h>

static const char stored_backup[] =
    "48464241434b5550000000010000019aa3baab0200000003312e3000000026736e61702f30303030"
    "3030303030303030303030332d303030303030303030303030303030300000000573746174650000"
    "00000000000f7061796c6f61642f61622f6162636400000003677261000000027068000000000000"
    "00000000000000000001b3fd9d0733e46b8a899e26ea3a913a4df9620664c9653b3e324a69bca8bb"
    "f496";

enum { SIZE = (sizeof stored_backup - 1) / 2 };

static void stored(uint8_t out[SIZE])
{
    cr_assert(hf_hex_decode(stored_backup, 2 * SIZE, out, SIZE));
}

/* What a reader was told: "name:" for a name, the bytes of pieces, ";" for an end. */
struct story {
    struct hf_buf text;
};

static enum hf_status name_cb(void *arg, const char *name, struct hf_error *err)
{
    (void)err;
    hf_buf_append_format(&((struct story *)arg)->text, "%s:", name);
    return HF_OK;
}

static enum hf_status piece_cb(void *arg, struct hf_bytes piece, struct hf_error *err)
{
    (void)err;
    hf_buf_append(&((struct story *)arg)->text, piece.data, piece.size);
    return HF_OK;
}

static enum hf_status end_cb(void *arg, struct hf_error *err)
{
    (void)err;
    hf_buf_append_string(&((struct story *)arg)->text, ";");
    return HF_OK;
}

/* Reads the bytes in pieces of this size. */
static enum hf_status read_all(struct hf_bytes bytes, size_t piece, struct story *story,
                               struct hf_backup_reader *reader, struct hf_error *err)
{
    const struct hf_backup_visitor visitor = {story, name_cb, piece_cb, end_cb};
    enum hf_status status = HF_OK;

    hf_buf_init(&story->text, 4096);
    cr_assert(hf_backup_reader_init(reader, &visitor));
    for (size_t at = 0; at < bytes.size && status == HF_OK; at += piece) {
        size_t n = bytes.size - at < piece ? bytes.size - at : piece;
        status = hf_backup_read(reader, (struct hf_bytes){bytes.data + at, n}, err);
    }
    if (status == HF_OK)
        status = hf_backup_read_end(reader, err);
    hf_backup_reader_release(reader);
    return status;
}

HF_TEST(backup, the_stored_bytes_are_read_in_pieces_of_any_size)
{
    static const char told[] =
        "snap/0000000000000003-0000000000000000:state;payload/ab/abcd:graph;";
    struct hf_backup_reader reader;
    struct hf_error err = {0};
    uint8_t bytes[SIZE];
    struct story story;

    stored(bytes);
    for (size_t piece = 1; piece <= SIZE; piece++) {
        cr_assert_eq(read_all((struct hf_bytes){bytes, SIZE}, piece, &story, &reader, &err), HF_OK,
                     "pieces of %zu: %s", piece, err.text);
        cr_assert(hf_bytes_equal(hf_buf_bytes(&story.text), HF_BYTES_OF_STRING(told)));
        cr_assert_str_eq(reader.by, "1.0");
        cr_assert_eq(reader.taken_ms, 0x19aa3baab02);
        cr_assert_eq(reader.lost, 1);
        hf_buf_release(&story.text);
    }
}

HF_TEST(backup, they_are_written_again_byte_for_byte)
{
    struct hf_backup_writer writer;
    uint8_t bytes[SIZE];
    struct hf_buf out;

    stored(bytes);
    hf_buf_init(&out, 4096);
    cr_assert(hf_backup_writer_init(&writer));
    hf_backup_write_head(&writer, 0x19aa3baab02, "1.0", &out);
    hf_backup_write_name(&writer, "snap/0000000000000003-0000000000000000", &out);
    hf_backup_write_piece(&writer, HF_BYTES_OF_STRING("state"), &out);
    hf_backup_write_piece(&writer, (struct hf_bytes){0}, &out);
    hf_backup_write_name(&writer, "payload/ab/abcd", &out);
    hf_backup_write_piece(&writer, HF_BYTES_OF_STRING("gra"), &out);
    hf_backup_write_piece(&writer, HF_BYTES_OF_STRING("ph"), &out);
    hf_backup_write_piece(&writer, (struct hf_bytes){0}, &out);
    hf_backup_write_end(&writer, 1, &out);
    cr_assert(hf_bytes_equal(hf_buf_bytes(&out), (struct hf_bytes){bytes, SIZE}));
    hf_backup_writer_release(&writer);
    hf_buf_release(&out);
}

HF_TEST(backup, each_changed_byte_each_cut_and_more_bytes_are_refused)
{
    struct hf_backup_reader reader;
    struct hf_error err = {0};
    uint8_t bytes[SIZE + 1] = {0};
    struct story story;

    stored(bytes);
    for (size_t i = 0; i < SIZE; i++) {
        for (int bit = 0; bit < 8; bit++) {
            bytes[i] ^= (uint8_t)(1 << bit);
            enum hf_status status =
                read_all((struct hf_bytes){bytes, SIZE}, SIZE, &story, &reader, &err);
            cr_assert(status == HF_CORRUPT || status == HF_FOREIGN, "byte %zu, bit %d", i, bit);
            cr_assert_eq(err.status, status);
            bytes[i] ^= (uint8_t)(1 << bit);
            hf_buf_release(&story.text);
        }
        enum hf_status status = read_all((struct hf_bytes){bytes, i}, SIZE, &story, &reader, &err);
        cr_assert_eq(status, i == 0 ? HF_FOREIGN : HF_CORRUPT, "cut after %zu bytes", i);
        hf_buf_release(&story.text);
    }
    cr_assert_eq(read_all((struct hf_bytes){bytes, SIZE + 1}, SIZE, &story, &reader, &err),
                 HF_CORRUPT);
    hf_buf_release(&story.text);
}

/* ---------------------------------------------------------------------------- an old state */

#define C "/clusters/default/c"
#define JOB "11111111111111111111111111111111"
#define NEW "22222222222222222222222222222222"
#define ID "33333333333333333333333333333333"

static void put(struct hf_keyspace *ks, const char *key, struct hf_bytes value, uint8_t owner)
{
    struct hf_session_id who = {{owner}};

    cr_assert(hf_keyspace_put(ks, HF_BYTES_OF_STRING(key), value, who, ks->count + 1));
}

static struct hf_keyspace old_state(void)
{
    static const uint8_t counter[] = {1, 0, 0, 0, 0, 0, 0, 0, 7};
    struct hf_bytes seven = {counter, sizeof counter};
    struct hf_bytes some = HF_BYTES_OF_STRING("x");
    struct hf_keyspace ks = {0};

    put(&ks, "/sessions/" ID, some, 3);
    put(&ks, "/clusters/jobs/graphs", some, 0);
    put(&ks, C, some, 0);
    put(&ks, C "/leader", some, 3);
    put(&ks, C "/leaders/counter", some, 0);
    put(&ks, C "/graphs/" JOB, some, 0);
    put(&ks, C "/graphs/" NEW, some, 0);
    put(&ks, C "/jobs/" JOB "/checkpoints/0000000000000000006", some, 0);
    put(&ks, C "/jobs/" JOB "/counter", seven, 0);
    put(&ks, C "/former/" ID "/jobs/" JOB "/counter", seven, 0);
    put(&ks, "/trash/" ID, some, 0);
    put(&ks, "/trash/" ID "/graph", some, 0);
    put(&ks, "/trash/" ID "/job/counter", seven, 0);
    put(&ks, "/observed/jobs/a/counter", seven, 0);
    put(&ks, "/zk/n//flink", some, 0);
    put(&ks, "/zk/c/", some, 0);
    return ks;
}

static uint64_t counter_at(struct hf_keyspace ks, const char *key)
{
    struct hf_entry entry;
    uint64_t next;

    cr_assert(hf_keyspace_get(ks, HF_BYTES_OF_STRING(key), &entry), "%s", key);
    cr_assert(hf_value_read(entry.value, hf_counter_fields, &next));
    return next;
}

HF_TEST(backup, a_restored_store_goes_on_later_than_all_before_it)
{
    struct hf_restored_from first = hf_restored_from(3, 42, 1800000000123);
    struct hf_restored_from second = hf_restored_from(3, 42, 1800000002123);
    struct hf_restored_from wrong_clock = hf_restored_from(first.epoch, first.revision, 5);

    cr_assert_eq(first.epoch, 1800000000);
    cr_assert_eq(first.revision, 1800000000123);
    cr_assert_gt(second.epoch, first.epoch);
    cr_assert_gt(second.revision, first.revision);
    cr_assert_eq(wrong_clock.epoch, first.epoch + 1000000);
    cr_assert_eq(wrong_clock.revision, first.revision + 1000000000);
}

HF_TEST(backup, sessions_and_leaders_do_not_come_back_and_ids_of_checkpoints_go_on_later)
{
    const uint64_t later = 1800000000;
    struct hf_restored_from from = hf_restored_from(1, 1, later * 1000);
    struct hf_keyspace old = old_state();
    struct hf_keyspace ks;
    struct hf_entry entry;

    cr_assert(hf_restored_state(old, &from, &ks));
    cr_assert_eq(ks.count, old.count - 3 + 1);
    cr_assert(!hf_keyspace_get(ks, HF_BYTES_OF_STRING("/sessions/" ID), &entry));
    cr_assert(!hf_keyspace_get(ks, HF_BYTES_OF_STRING(C "/leader"), &entry));
    cr_assert(!hf_keyspace_get(ks, HF_BYTES_OF_STRING(C "/leaders/counter"), &entry));
    cr_assert_eq(counter_at(ks, C "/jobs/" JOB "/counter"), later);
    cr_assert_eq(counter_at(ks, C "/former/" ID "/jobs/" JOB "/counter"), later);
    cr_assert_eq(counter_at(ks, "/trash/" ID "/job/counter"), later);
    cr_assert_eq(counter_at(ks, "/observed/jobs/a/counter"), 7);
    cr_assert_eq(counter_at(ks, C "/jobs/" NEW "/counter"), later,
                 "a job that had no checkpoint yet may have had some after the backup");
    hf_keyspace_unref(ks);
    hf_keyspace_unref(old);
}

HF_TEST(backup, the_counter_of_a_job_with_checkpoint_objects_is_not_raised)
{
    const struct hf_checkpoint_info info = {
        .id = 6, .properties = HF_BYTES_OF_STRING("{\"object\":\"s3://ha/c/checkpoint-6\"}")};
    struct hf_restored_from from = hf_restored_from(1, 1, 1800000000000);
    struct hf_keyspace old = old_state();
    struct hf_keyspace ks;
    hf_auto_buf struct hf_buf value = {0};

    hf_value_encode(&value, hf_checkpoint_fields, &info);
    put(&old, C "/jobs/" JOB "/checkpoints/0000000000000000006", hf_buf_bytes(&value), 0);
    cr_assert(hf_restored_state(old, &from, &ks));
    cr_assert_eq(counter_at(ks, C "/jobs/" JOB "/counter"), 7);
    cr_assert_eq(counter_at(ks, "/trash/" ID "/job/counter"), 1800000000);
    hf_keyspace_unref(ks);
    hf_keyspace_unref(old);
}

static void apply(struct hf_keyspace *ks, struct hf_txn *txn)
{
    size_t at;

    cr_assert_eq(hf_txn_status(txn), HF_OK);
    cr_assert_eq(hf_txn_apply(hf_buf_bytes(&txn->ops), ks, ks->count + 1, &at), HF_OK);
    hf_txn_release(txn);
    hf_txn_init(txn);
}

/* As the catalog writes it: of all that a JobManager's session brought, its cluster alone stays. */
HF_TEST(backup, a_leader_does_not_come_back_and_neither_do_its_addresses)
{
    static const uint8_t uuid[16] = {9};
    const struct hf_session_info session = {.holder = "jm-1", .ttl_ms = 1000};
    const struct hf_cluster_info cluster = {.flink_version = "2.0"};
    struct hf_address_info address = {.address = "http://jm-1:8081"};
    struct hf_restored_from from = hf_restored_from(1, 1, 0);
    struct hf_cluster_ref ref = {C};
    struct hf_fence fence = {.session = {{3}}};
    struct hf_keyspace old = {0};
    struct hf_keyspace ks;
    struct hf_leader_info leader;
    struct hf_error err;
    struct hf_txn txn;

    hf_txn_init(&txn);
    cr_assert_eq(hf_catalog_session_open((struct hf_edit){old, &ref, NULL, &txn, &err},
                                         fence.session, &session, &cluster),
                 HF_OK);
    apply(&old, &txn);
    hf_catalog_grant(old, C, fence.session, uuid, 7, &txn);
    apply(&old, &txn);
    cr_assert(hf_leader_get(old, C, &leader));
    fence.revision = leader.fence;
    memcpy(address.leader_session, leader.leader_session, sizeof address.leader_session);
    cr_assert_eq(hf_catalog_publish((struct hf_edit){old, &ref, &fence, &txn, &err}, "rest_server",
                                    &address),
                 HF_OK);
    apply(&old, &txn);
    cr_assert_eq(old.count, 4);
    cr_assert(hf_restored_state(old, &from, &ks));
    cr_assert_eq(ks.count, 1);
    hf_txn_release(&txn);
    hf_keyspace_unref(ks);
    hf_keyspace_unref(old);
}

HF_TEST(backup, a_state_is_counted)
{
    struct hf_keyspace ks = old_state();
    struct hf_backup_counts counts;

    hf_backup_count(ks, &counts);
    cr_assert_eq(counts.clusters, 2);
    cr_assert_eq(counts.jobs, 2);
    cr_assert_eq(counts.checkpoints, 1);
    cr_assert_eq(counts.trash, 1);
    cr_assert_eq(counts.nodes, 1);
    cr_assert_eq(counts.sessions, 1);
    hf_keyspace_unref(ks);
}

HF_TEST(backup, a_state_for_which_there_is_no_memory_leaves_nothing)
{
    struct hf_restored_from from = hf_restored_from(1, 1, 0);
    struct hf_keyspace old = old_state();
    struct hf_keyspace ks;
    bool is_restored = false;

    for (long n = 0; !is_restored; n++) {
        cr_assert_lt(n, 1000);
        hf_test_fail_allocation(n);
        is_restored = hf_restored_state(old, &from, &ks);
        hf_test_fail_allocation(-1);
    }
    hf_keyspace_unref(ks);
    hf_keyspace_unref(old);
}
