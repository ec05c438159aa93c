/* The pure parts of door/: frames and the list of servers. */
#include "door/frames.h"
#include "door/proxy/upstream.h"
#include "tests/lib/hf_test.h"
#include "znode/proto.h"

#include <stdio.h>
#include <string.h>

/* Takes one stream in pieces of `step` bytes and writes down what is found. */
static void sizes_of(const uint8_t *stream, size_t size, size_t step, char *out, size_t out_size)
{
    struct hf_frames frames = {0};
    size_t at = 0;
    size_t taken;

    out[0] = '\0';
    while (at < size) {
        size_t piece = size - at < step ? size - at : step;
        enum hf_frames_found found =
            hf_frames_take(&frames, (struct hf_bytes){stream + at, piece}, &taken);
        cr_assert(taken > 0 || found != HF_FRAMES_PART);
        at += taken;
        size_t used = strlen(out);
        if (found == HF_FRAMES_BAD) {
            snprintf(out + used, out_size - used, "bad");
            return;
        }
        if (found == HF_FRAMES_WHOLE)
            snprintf(out + used, out_size - used, "%u/%u ", frames.size,
                     frames.size > 0 ? frames.head[0] : 0);
    }
}

HF_TEST(frames, are_found_in_a_stream_however_it_is_cut)
{
    static const uint8_t stream[] = {0, 0, 0, 2, 7, 8, 0,    0, 0, 0, 0,
                                     0, 0, 3, 9, 9, 9, 0x80, 0, 0, 0};
    char found[64];

    for (size_t step = 1; step <= sizeof stream; step++) {
        sizes_of(stream, sizeof stream, step, found, sizeof found);
        cr_assert_str_eq(found, "2/7 0/0 3/9 bad");
    }
}

/* One whole frame. */
static struct hf_frames frame_of(const void *bytes, size_t size)
{
    struct hf_frames frame = {0};
    size_t taken;

    cr_assert_eq(hf_frames_take(&frame, (struct hf_bytes){bytes, size}, &taken), HF_FRAMES_WHOLE);
    cr_assert_eq(taken, size);
    return frame;
}

HF_TEST(frames, a_servers_first_one_tells_session_and_time_out)
{
    static const char answer[] =
        "\0\0\0\x25\0\0\0\0\0\0\x9c\x40\0\1\2\3\4\5\6\7\0\0\0\x10"
        "0123456789abcdef\1";
    struct hf_connect_answer out;
    struct hf_frames frame = frame_of(answer, 4 + 0x25);

    cr_assert(hf_frame_connect_answer(&frame, &out));
    cr_assert_eq(out.timeout_ms, 40000);
    cr_assert_eq(out.session, 0x0001020304050607);
    cr_assert(out.is_read_only);
    frame.head[19] = 0x40; /* a password that is longer than the frame */
    cr_assert_not(hf_frame_connect_answer(&frame, &out));
    frame.head[19] = 0x10;
    frame.size = HF_FRAME_CONNECT_MAX + 1;
    cr_assert_not(hf_frame_connect_answer(&frame, &out));
}

HF_TEST(frames, the_doors_own_requests_are_what_a_server_expects)
{
    uint8_t made[HF_FRAME_MADE_MAX];

    struct hf_frames close = frame_of(made, hf_frame_make_close(made));
    cr_assert(hf_frame_is_close(&close));
    cr_assert_eq(hf_frame_make_question(made), 4 + 8 + 4 + strlen("/zookeeper/holdfast") + 4);
    struct hf_frames question = frame_of(made, 4 + 8 + 4 + strlen("/zookeeper/holdfast") + 4);
    cr_assert_not(hf_frame_is_close(&question));
    cr_assert_arr_eq(question.head + 4, "\0\0\0\2\0\0\0\x13/zookeeper/holdfast\xff\xff\xff\xff",
                     31);
}

HF_TEST(frames, a_read_of_the_ensembles_addresses_becomes_one_of_nothing)
{
    static const char config[] = "\0\0\0\x1e\0\0\0\5\0\0\0\4\0\0\0\x11/zookeeper/config\1";
    static const char nothing[] = "\0\0\0\x17\0\0\0\5\0\0\0\4\0\0\0\x0a/zookeeper\1";
    static const char other[] = "\0\0\0\x1e\0\0\0\5\0\0\0\4\0\0\0\x11/zookeeper/Config\1";
    uint8_t made[HF_FRAME_MADE_MAX];

    struct hf_frames frame = frame_of(config, sizeof config - 1);
    cr_assert(hf_frame_reads_config(&frame));
    cr_assert_eq(hf_frame_make_no_config(&frame, made), sizeof nothing - 1);
    cr_assert_arr_eq(made, nothing, sizeof nothing - 1);
    frame = frame_of(other, sizeof other - 1);
    cr_assert_not(hf_frame_reads_config(&frame));
}

HF_TEST(frames, own_answers_are_known_by_their_number)
{
    static const char moved[] = "\0\0\0\x10\x7f\xff\xff\xf0\0\0\0\0\0\0\0\1\xff\xff\xff\x8a";
    int32_t error = 0;

    struct hf_frames frame = frame_of(moved, sizeof moved - 1);
    cr_assert(hf_frame_is_own_answer(&frame, &error));
    cr_assert_eq(error, HF_ZNODE_SESSION_MOVED);
    frame.head[0] = 0;
    cr_assert_not(hf_frame_is_own_answer(&frame, &error));
}

#define ADDRESS "pekko.tcp://flink@jm-1:6123/user/rpc/dispatcher_0"
/* Java object streams: the magic number, a short or a long block, and the address by writeUTF. */
#define SHORT_BLOCK "\xac\xed\0\5\x77\x33\0\x31" ADDRESS
#define LONG_BLOCK "\xac\xed\0\5\x7a\0\0\0\x33\0\x31" ADDRESS
#define DATA(literal) ((struct hf_bytes){(const uint8_t *)(literal), sizeof(literal) - 1})

enum { SESSION = 7, STAT_BEFORE_OWNER = 44, STAT_AFTER_OWNER = 16 };

/* The response to getData. It is valid until the next call. */
static struct hf_bytes node_response(int32_t error, struct hf_bytes data, uint64_t owner)
{
    static const uint8_t zeros[STAT_BEFORE_OWNER];
    static uint8_t bytes[HF_FRAME_HEAD_MAX];
    hf_auto_buf struct hf_buf frame = HF_BUF(sizeof bytes);

    hf_buf_append_u32(&frame, 5); /* xid */
    hf_buf_append_u64(&frame, 9); /* zxid */
    hf_buf_append_u32(&frame, (uint32_t)error);
    hf_buf_append_sized(&frame, data);
    hf_buf_append(&frame, zeros, STAT_BEFORE_OWNER);
    hf_buf_append_u64(&frame, owner);
    cr_assert(hf_buf_append(&frame, zeros, STAT_AFTER_OWNER));
    memcpy(bytes, frame.data, frame.size);
    return (struct hf_bytes){bytes, frame.size};
}

static bool has_address(struct hf_bytes response, uint64_t session)
{
    char address[sizeof ADDRESS];

    if (!hf_frame_own_address(response, session, address, sizeof address))
        return false;
    cr_assert_str_eq(address, ADDRESS);
    return true;
}

HF_TEST(frames, a_leader_address_is_read_from_an_ephemeral_node_of_the_same_session)
{
    cr_assert(has_address(node_response(0, DATA(SHORT_BLOCK), SESSION), SESSION));
    cr_assert(has_address(node_response(0, DATA(LONG_BLOCK), SESSION), SESSION));
    /* Flink appends the leader's session id. */
    cr_assert(has_address(node_response(0, DATA(SHORT_BLOCK "sr\0\x0ejava.util.UUID"), SESSION),
                          SESSION));
}

HF_TEST(frames, a_persistent_node_or_that_of_another_session_has_no_own_address)
{
    cr_assert_not(has_address(node_response(0, DATA(SHORT_BLOCK), SESSION + 1), SESSION));
    cr_assert_not(has_address(node_response(0, DATA(SHORT_BLOCK), 0), SESSION));
    cr_assert_not(has_address(node_response(0, DATA(SHORT_BLOCK), 0), 0));
}

HF_TEST(frames, other_data_and_other_responses_have_no_own_address)
{
    const struct hf_bytes others[] = {
        DATA(""),
        DATA(ADDRESS),
        DATA("\xac\xed\0\6\x77\x33\0\x31" ADDRESS),     /* another stream version */
        DATA("\xac\xed\0\5\x73\x33\0\x31" ADDRESS),     /* an object instead of a block */
        DATA("\xac\xed\0\5\x77\x33\0\x32" ADDRESS),     /* a length beyond the data */
        DATA("\xac\xed\0\5\x77\x34\0\x32" ADDRESS "0"), /* too long for the caller's buffer */
        DATA("\xac\xed\0\5\x77\5\0\3a\0b"),
    };

    for (size_t i = 0; i < HF_COUNT_OF(others); i++)
        cr_assert_not(has_address(node_response(0, others[i], SESSION), SESSION), "case %zu", i);
    cr_assert_not(
        has_address(node_response(HF_ZNODE_SESSION_MOVED, DATA(SHORT_BLOCK), SESSION), SESSION));
    struct hf_bytes whole = node_response(0, DATA(SHORT_BLOCK), SESSION);
    for (size_t size = 0; size <= whole.size + 1; size++)
        cr_assert_eq(has_address((struct hf_bytes){whole.data, size}, SESSION), size == whole.size);
}

HF_TEST(frames, commands_and_tls_are_told_from_sizes)
{
    cr_assert(hf_frame_is_word(0x72756f6b));     /* ruok */
    cr_assert_not(hf_frame_is_word(0x47455420)); /* GET */
    cr_assert_not(hf_frame_is_word(45));
    cr_assert(hf_frame_is_tls(0x16030102));
    cr_assert_not(hf_frame_is_tls(45));
}

HF_TEST(servers, are_taken_as_flink_has_them)
{
    struct hf_upstream servers;
    struct hf_error err;

    cr_assert_eq(hf_upstream_parse("zk1:2182, zk2 ,[::1]:2183,::1,10.0.0.9", &servers, &err),
                 HF_OK);
    cr_assert_eq(servers.count, 5);
    static const char *const expected[][2] = {
        {"zk1", "2182"}, {"zk2", "2181"}, {"::1", "2183"}, {"::1", "2181"}, {"10.0.0.9", "2181"}};
    for (unsigned i = 0; i < servers.count; i++) {
        cr_assert_str_eq(servers.at[i].host, expected[i][0]);
        cr_assert_str_eq(servers.at[i].port, expected[i][1]);
    }
}

HF_TEST(servers, that_cannot_be_are_refused)
{
    static const char *const bad[] = {"",      ",",     "zk1,", "zk1:0",         "zk1:65536",
                                      "zk1:x", ":2181", "[]:1", "zk1:2181/flink"};
    char host[400];
    struct hf_upstream servers;
    struct hf_error err;

    for (size_t i = 0; i < HF_COUNT_OF(bad); i++)
        cr_assert_eq(hf_upstream_parse(bad[i], &servers, &err), HF_INVALID, "%s", bad[i]);
    memset(host, 'z', sizeof host - 1);
    host[sizeof host - 1] = '\0';
    cr_assert_eq(hf_upstream_parse(host, &servers, &err), HF_INVALID);
}
