/* A relay and the next leading replica, when the one before said only a part of what it had to. */
#include "tests/lib/hf_test.h"

#include "znode/relay.h"

#include <string.h>

static struct hf_znode_relay *relay;
static struct hf_buf out;

static void answered(int32_t xid, uint64_t zxid, const char *data)
{
    struct hf_buf frame;

    hf_buf_init(&frame, 1024);
    size_t begun = hf_znode_answer_begin(&frame, xid, zxid, HF_ZNODE_OK);
    if (data != NULL)
        hf_znode_append_text(&frame, HF_BYTES_OF_STRING(data));
    hf_znode_answer_end(&frame, begun);
    cr_assert(
        hf_znode_relay_answer(relay, (struct hf_bytes){frame.data + 4, frame.size - 4}, &out));
    hf_buf_release(&frame);
}

static void greeted(void)
{
    static const uint8_t password[HF_ZNODE_PASSWORD_SIZE] = {1};
    struct hf_buf frame;

    hf_buf_init(&frame, 1024);
    hf_znode_encode_connected(&frame, 7, 10000, password, true);
    cr_assert(
        hf_znode_relay_answer(relay, (struct hf_bytes){frame.data + 4, frame.size - 4}, &out));
    hf_buf_release(&frame);
}

static void asks(int32_t xid, int32_t type, const char *path)
{
    struct hf_buf frame;

    hf_buf_init(&frame, 1024);
    hf_buf_append_u32(&frame, (uint32_t)xid);
    hf_buf_append_u32(&frame, (uint32_t)type);
    hf_buf_append_sized(&frame, HF_BYTES_OF_STRING(path));
    hf_buf_append_u8(&frame, 1); /* with a watch */
    cr_assert(hf_znode_relay_request(relay, hf_buf_bytes(&frame), &out));
    hf_buf_release(&frame);
}

/* How many lists of watches are said to the next leader, all with the changes since `zxid`. */
static unsigned lists_since(uint64_t zxid)
{
    struct hf_reader frames;
    unsigned count = 0;

    hf_buf_clear(&out);
    cr_assert(hf_znode_relay_begin(relay, 0, &out));
    hf_reader_init(&frames, hf_buf_bytes(&out));
    hf_reader_sized(&frames); /* hello */
    while (hf_reader_left(&frames) > 0) {
        struct hf_reader frame;
        hf_reader_init(&frame, hf_reader_sized(&frames));
        hf_reader_u32(&frame);
        cr_assert_eq(hf_reader_u32(&frame), (uint32_t)HF_ZNODE_OP_SET_WATCHES);
        cr_assert_eq(hf_reader_u64(&frame), zxid);
        count++;
    }
    return count;
}

HF_TEST(znode_relay, what_changed_since_is_asked_for_until_all_lists_of_watches_are_answered)
{
    static const uint8_t hello[45] = {[27] = 16}; /* the size of its password */

    hf_buf_init(&out, 4096);
    relay = hf_znode_relay_new(1);
    cr_assert(hf_znode_relay_request(relay, (struct hf_bytes){hello, sizeof hello}, NULL));
    cr_assert(hf_znode_relay_begin(relay, 0, &out));
    greeted();
    asks(1, HF_ZNODE_OP_GET_DATA, "/a");
    answered(1, 5, "x");
    asks(2, HF_ZNODE_OP_GET_CHILDREN, "/b");
    answered(2, 5, NULL);
    cr_assert_eq(lists_since(5), 2);
    greeted();
    answered(HF_ZNODE_XID_RELAY, 9,
             NULL); /* the events of the second list are lost with that replica */
    cr_assert_eq(lists_since(5), 2);
    greeted();
    answered(HF_ZNODE_XID_RELAY, 9, NULL);
    answered(HF_ZNODE_XID_RELAY, 9, NULL);
    cr_assert_eq(lists_since(9), 2);
    hf_buf_clear(&out);
    cr_assert_not(hf_znode_relay_begin(relay, 6666, &out), "the client has gone");
    cr_assert_eq(out.size, 0);
    hf_znode_relay_free(relay);
    hf_buf_release(&out);
}

HF_TEST(znode_relay, a_late_response_does_not_end_a_timeout)
{
    static const uint8_t hello[44] = {[27] = HF_ZNODE_PASSWORD_SIZE};

    hf_buf_init(&out, 4096);
    relay = hf_znode_relay_new(1);
    cr_assert(hf_znode_relay_request(relay, (struct hf_bytes){hello, sizeof hello}, NULL));
    cr_assert(hf_znode_relay_begin(relay, 0, &out));
    greeted();
    asks(1, HF_ZNODE_OP_GET_DATA, "/a");
    answered(1, 5, "x");
    hf_znode_relay_note_silence(relay, 6666);
    cr_assert_not(hf_znode_relay_begin(relay, 0, &out));
    hf_znode_relay_free(relay);
    hf_buf_release(&out);
}
