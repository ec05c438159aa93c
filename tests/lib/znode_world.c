/* Encodes requests and reads answers by itself, field by field from ZooKeeper's description of
 * them, so that a mistake of znode/proto.c shows. */
#include "tests/lib/znode_world.h"

#include "tests/lib/hf_test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WORDS_MAX = 8, WORD_MAX = 2048 };

struct words {
    char word[WORDS_MAX][WORD_MAX];
    int count;
};

static const struct {
    const char *name;
    int32_t type;
} ops[] = {
    {"create", 1},   {"delete", 2},  {"exists", 3},   {"get", 4},          {"set", 5},
    {"acl", 6},      {"set-acl", 7}, {"children", 8}, {"sync", 9},         {"children2", 12},
    {"check", 13},   {"multi", 14},  {"create2", 15}, {"reconfig", 16},    {"container", 19},
    {"ttl", 21},     {"reads", 22},  {"sasl", 102},   {"ephemerals", 103}, {"count", 104},
    {"whoami", 107},
};

static const struct {
    int32_t code;
    const char *name;
} errors[] = {
    {-2, "not-tried"},     {-5, "marshalling"},         {-6, "unimplemented"},
    {-7, "timeout"},       {-8, "bad-arguments"},       {-101, "no-node"},
    {-102, "no-auth"},     {-103, "bad-version"},       {-108, "no-children-for-ephemerals"},
    {-110, "node-exists"}, {-111, "not-empty"},         {-112, "session-expired"},
    {-114, "invalid-acl"}, {-123, "reconfig-disabled"}, {-125, "quota-exceeded"},
};

static struct words split(const char *text)
{
    struct words words = {.count = 0};

    while (*text != '\0') {
        size_t size = strcspn(text, " ");
        cr_assert(words.count < WORDS_MAX && size < WORD_MAX, "%s", text);
        memcpy(words.word[words.count], text, size);
        words.word[words.count++][size] = '\0';
        text += size;
        text += strspn(text, " ");
    }
    return words;
}

static uint32_t number_of(const char *text)
{
    return (uint32_t)strtol(text, NULL, 10);
}

static int32_t type_of(const char *name)
{
    for (size_t i = 0; i < sizeof ops / sizeof ops[0]; i++) {
        if (strcmp(ops[i].name, name) == 0)
            return ops[i].type;
    }
    cr_assert(false, "no request '%s'", name);
    return 0;
}

static void put_text(struct hf_buf *out, const char *text)
{
    if (strcmp(text, "-") == 0)
        hf_buf_append_u32(out, UINT32_MAX);
    else
        hf_buf_append_sized(out, HF_BYTES_OF_STRING(strcmp(text, ".") == 0 ? "" : text));
}

/* SCHEME:ID:PERMISSIONS, and more behind commas; "none": an empty list. */
static void put_acl(struct hf_buf *out, const char *text)
{
    uint32_t count = strcmp(text, "none") != 0;

    for (const char *at = text; *at != '\0'; at++)
        count += *at == ',';
    hf_buf_append_u32(out, count);
    while (count-- > 0) {
        const char *end = text + strcspn(text, ",");
        const char *colon = text + strcspn(text, ":");
        const char *last = end;
        while (*last != ':')
            last--;
        hf_buf_append_u32(out, number_of(last + 1));
        hf_buf_append_sized(out, (struct hf_bytes){(const uint8_t *)text, (size_t)(colon - text)});
        hf_buf_append_sized(
            out, (struct hf_bytes){(const uint8_t *)colon + 1, (size_t)(last - colon - 1)});
        text = end + 1;
    }
}

/* The word that begins so, without that. */
static const char *option(const struct words *words, const char *name, const char *otherwise)
{
    for (int i = 0; i < words->count; i++) {
        if (strncmp(words->word[i], name, strlen(name)) == 0)
            return words->word[i] + strlen(name);
    }
    return otherwise;
}

static uint32_t flags_of(const struct words *words, int32_t type)
{
    const char *mode = words->count > 3 ? words->word[3] : "";

    if (strncmp(mode, "flags=", 6) == 0)
        return number_of(mode + 6);
    if (type == 19)
        return 4;
    return (uint32_t)(strcmp(mode, "e") == 0 || strcmp(mode, "es") == 0) |
           (uint32_t)(strcmp(mode, "s") == 0 || strcmp(mode, "es") == 0) << 1;
}

static void put_body(struct hf_buf *out, int32_t type, const struct words *words)
{
    const char *version = option(words, "v=", "-1");
    const char *acl = option(words, "acl=", "world:anyone:31");

    if (type == 107)
        return;
    put_text(out, words->count > 1 ? words->word[1] : ".");
    if (type == 1 || type == 15 || type == 19 || type == 21) {
        put_text(out, words->count > 2 ? words->word[2] : ".");
        put_acl(out, acl);
        hf_buf_append_u32(out, flags_of(words, type));
        if (type == 21)
            hf_buf_append_u64(out, 1000);
    } else if (type == 5) {
        put_text(out, words->word[2]);
        hf_buf_append_u32(out, number_of(version));
    } else if (type == 7) {
        put_acl(out, acl);
        hf_buf_append_u32(out, number_of(version));
    } else if (type == 2 || type == 13) {
        hf_buf_append_u32(out, number_of(version));
    } else if (type == 3 || type == 4 || type == 8 || type == 12) {
        hf_buf_append_u8(out, words->count > 2 && strcmp(words->word[2], "w") == 0);
    }
}

static void put_part_header(struct hf_buf *out, int32_t type, bool done)
{
    hf_buf_append_u32(out, (uint32_t)type);
    hf_buf_append_u8(out, done);
    hf_buf_append_u32(out, UINT32_MAX);
}

void hf_znode_world_encode(const char *words, int32_t xid, struct hf_buf *out)
{
    char copy[WORD_MAX * 4];
    size_t first = strcspn(words, " ");
    char name[32] = "";

    cr_assert(first < sizeof name && strlen(words) < sizeof copy);
    memcpy(name, words, first);
    int32_t type = type_of(name);
    hf_buf_append_u32(out, (uint32_t)xid);
    hf_buf_append_u32(out, (uint32_t)type);
    if (type != 14 && type != 22) {
        struct words all = split(words);
        put_body(out, type, &all);
        return;
    }
    snprintf(copy, sizeof copy, "%s", words + first + strspn(words + first, " "));
    char *rest = NULL;
    for (char *part = strtok_r(copy, ";", &rest); part != NULL; part = strtok_r(NULL, ";", &rest)) {
        struct words one = split(part + strspn(part, " "));
        int32_t part_type = type_of(one.word[0]);
        put_part_header(out, part_type, false);
        put_body(out, part_type, &one);
    }
    put_part_header(out, -1, true);
}

/* Answers, in words. */

static void say(struct hf_znode_world *world, const char *text)
{
    if (world->text.size > 0)
        hf_buf_append_string(&world->text, " ");
    hf_buf_append_string(&world->text, text);
}

static void say_error(struct hf_znode_world *world, int32_t code)
{
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        if (errors[i].code == code) {
            say(world, errors[i].name);
            return;
        }
    }
    cr_assert(false, "error %d", code);
}

static void say_text(struct hf_znode_world *world, struct hf_reader *body)
{
    uint32_t size = hf_reader_u32(body);

    if (size == UINT32_MAX) {
        say(world, "-");
        return;
    }
    struct hf_bytes bytes = hf_reader_take(body, size);
    say(world, size == 0 ? "." : "");
    hf_buf_append(&world->text, bytes.data, bytes.size);
}

static void say_texts(struct hf_znode_world *world, struct hf_reader *body)
{
    uint32_t count = hf_reader_u32(body);

    say(world, "[");
    while (count-- > 0)
        say_text(world, body);
    say(world, "]");
}

static void say_stat(struct hf_znode_world *world, struct hf_reader *body)
{
    char text[256];
    uint64_t czxid = hf_reader_u64(body);
    uint64_t mzxid = hf_reader_u64(body);
    uint64_t ctime = hf_reader_u64(body);
    uint64_t mtime = hf_reader_u64(body);
    int32_t version = (int32_t)hf_reader_u32(body);
    int32_t cversion = (int32_t)hf_reader_u32(body);
    int32_t aversion = (int32_t)hf_reader_u32(body);
    uint64_t owner = hf_reader_u64(body);
    int32_t size = (int32_t)hf_reader_u32(body);
    int32_t children = (int32_t)hf_reader_u32(body);
    uint64_t pzxid = hf_reader_u64(body);

    cr_assert(ctime <= mtime);
    snprintf(text, sizeof text, "z=%llu,%llu,%llu v=%d c=%d a=%d e=%llx d=%d n=%d",
             (unsigned long long)czxid, (unsigned long long)mzxid, (unsigned long long)pzxid,
             version, cversion, aversion, (unsigned long long)owner, size, children);
    say(world, text);
}

static void say_acl(struct hf_znode_world *world, struct hf_reader *body)
{
    char number[32];
    uint32_t count = hf_reader_u32(body);

    while (count-- > 0) {
        uint32_t permissions = hf_reader_u32(body);
        say_text(world, body);
        hf_buf_append_string(&world->text, ":");
        struct hf_bytes id = hf_reader_sized(body);
        hf_buf_append(&world->text, id.data, id.size);
        snprintf(number, sizeof number, ":%u", permissions);
        hf_buf_append_string(&world->text, number);
    }
}

static void say_body(struct hf_znode_world *world, int32_t type, struct hf_reader *body)
{
    if (type == 107) {
        for (uint32_t count = hf_reader_u32(body); count > 0; count--) {
            say_text(world, body);
            say_text(world, body);
        }
    } else if (type == 104) {
        char number[32];
        snprintf(number, sizeof number, "%u", hf_reader_u32(body));
        say(world, number);
    } else if (type == 8 || type == 12 || type == 103) {
        say_texts(world, body);
    } else if (type == 6) {
        say_acl(world, body);
    } else if (type == 1 || type == 4 || type == 9 || type == 15 || type == 19) {
        say_text(world, body);
    }
    if (type == 3 || type == 4 || type == 5 || type == 6 || type == 7 || type == 12 || type == 15 ||
        type == 19)
        say_stat(world, body);
}

static void say_parts(struct hf_znode_world *world, struct hf_reader *body)
{
    for (;;) {
        int32_t type = (int32_t)hf_reader_u32(body);
        bool done = hf_reader_u8(body) != 0;
        int32_t error = (int32_t)hf_reader_u32(body);
        cr_assert(!body->failed);
        if (done)
            return;
        if (world->text.size > 0)
            hf_buf_append_string(&world->text, ";");
        if (type != -1) {
            size_t before = world->text.size;
            say_body(world, type, body);
            if (world->text.size == before)
                say(world, "done");
            continue;
        }
        cr_assert_eq(error, (int32_t)hf_reader_u32(body));
        if (error == 0)
            say(world, "undone");
        else
            say_error(world, error);
    }
}

static void say_answer(struct hf_znode_world *world, struct hf_bytes frame, int32_t type)
{
    struct hf_reader body;

    hf_buf_clear(&world->text);
    hf_reader_init(&body, frame);
    cr_assert_eq(hf_reader_u32(&body), frame.size - 4);
    cr_assert_eq(hf_reader_u32(&body), 77);
    cr_assert_eq(hf_reader_u64(&body), world->revision);
    int32_t error = (int32_t)hf_reader_u32(&body);
    if (error != 0)
        say_error(world, error);
    else if (type == 14 || type == 22)
        say_parts(world, &body);
    else
        say_body(world, type, &body);
    cr_assert(!body.failed && hf_reader_left(&body) == 0, "%zu bytes are left behind '%.*s'",
              hf_reader_left(&body), (int)world->text.size, (const char *)world->text.data);
}

void hf_znode_world_confirm(struct hf_znode_world *world)
{
    size_t at;

    if (world->write.txn.op_count == 0)
        return;
    cr_assert_eq(hf_txn_check(&world->write.txn, world->ks), HF_OK);
    cr_assert_eq(
        hf_txn_apply(hf_buf_bytes(&world->write.txn.ops), &world->ks, ++world->revision, &at),
        HF_OK);
}

static const char *said(struct hf_znode_world *world)
{
    hf_buf_append_u8(&world->text, 0);
    cr_assert_eq(world->text.failed, HF_OK);
    return (const char *)world->text.data;
}

const char *hf_znode_world_ask(struct hf_znode_world *world, const char *words)
{
    struct hf_znode_caller caller = {.session = world->session,
                                     .auth = &world->auth,
                                     .login = world->login,
                                     .now_ms = ++world->now_ms,
                                     .quotas = &world->quotas};
    struct hf_znode_request request;
    struct hf_buf frame;
    struct hf_buf answer;

    hf_buf_init(&frame, 1024 * 1024);
    hf_buf_init(&answer, 1024 * 1024);
    hf_znode_world_encode(words, 77, &frame);
    cr_assert(hf_znode_decode(hf_buf_bytes(&frame), &request));
    if (request.kind == HF_ZNODE_KIND_READ || request.kind == HF_ZNODE_KIND_SYNC) {
        world->watch = hf_znode_read(world->ks, &request, &caller, world->revision, &answer);
        cr_assert_eq(answer.failed, HF_OK);
        say_answer(world, hf_buf_bytes(&answer), request.type);
    } else {
        cr_assert_eq(hf_znode_prepare(&world->write, world->ks, &request, &caller), HF_OK);
        hf_znode_world_confirm(world);
        say_answer(world, hf_znode_write_done(&world->write, world->revision), request.type);
    }
    hf_buf_release(&frame);
    hf_buf_release(&answer);
    return said(world);
}

const char *hf_znode_world_events(struct hf_znode_world *world)
{
    static const char *const names[] = {"", "created", "deleted", "changed", "children"};
    struct hf_reader events;
    struct hf_znode_event event;

    hf_buf_clear(&world->text);
    hf_reader_init(&events, hf_buf_bytes(&world->write.events));
    while (hf_znode_event_next(&events, &event)) {
        if (world->text.size > 0)
            hf_buf_append_string(&world->text, ",");
        say(world, names[event.type]);
        say(world, "");
        hf_buf_append(&world->text, event.path.data, event.path.size);
        if (event.acl.size > 0)
            hf_buf_append_string(&world->text, "*");
    }
    return said(world);
}

void hf_znode_world_session(struct hf_znode_world *world, uint64_t session)
{
    struct hf_znode_session stored = {.id = session,
                                      .password = "0123456789abcde",
                                      .timeout_ms = 30000,
                                      .opened_ms = world->now_ms};
    struct hf_txn txn;
    size_t at;

    hf_txn_init(&txn);
    hf_znode_session_put(&txn, &stored);
    cr_assert_eq(hf_txn_apply(hf_buf_bytes(&txn.ops), &world->ks, ++world->revision, &at), HF_OK);
    hf_txn_release(&txn);
    world->session = session;
}

void hf_znode_world_open(struct hf_znode_world *world)
{
    *world = (struct hf_znode_world){.now_ms = 1000};
    hf_buf_init(&world->text, 1024 * 1024);
    hf_znode_write_init(&world->write);
    cr_assert(hf_znode_auth_init(&world->auth, "127.0.0.1"));
    cr_assert_eq(hf_znode_prepare_root(&world->write, world->ks), HF_OK);
    hf_znode_world_confirm(world);
    hf_znode_world_session(world, 1);
}

void hf_znode_world_close(struct hf_znode_world *world)
{
    hf_keyspace_unref(world->ks);
    hf_buf_release(&world->text);
    hf_znode_write_release(&world->write);
    hf_znode_auth_release(&world->auth);
}
