/* What znode/ makes of requests: nodes, versions, counts, sessions and events, in words. */
#include "tests/lib/hf_test.h"
#include "tests/lib/znode_world.h"

#include <stdio.h>
#include <string.h>

static struct hf_znode_world world;

#define ASK(words, expected) cr_assert_str_eq(hf_znode_world_ask(&world, (words)), (expected))
#define EVENTS(expected) cr_assert_str_eq(hf_znode_world_events(&world), (expected))

HF_TEST(znode_tree, a_node_is_made_read_changed_and_deleted)
{
    hf_znode_world_open(&world);
    ASK("create /a x", "/a");
    EVENTS("created /a, children /");
    ASK("get /a", "x z=3,3,3 v=0 c=0 a=0 e=0 d=1 n=0");
    ASK("exists /a", "z=3,3,3 v=0 c=0 a=0 e=0 d=1 n=0");
    ASK("set /a yy", "z=3,4,3 v=1 c=0 a=0 e=0 d=2 n=0");
    EVENTS("changed /a");
    ASK("set /a yy v=0", "bad-version");
    EVENTS("");
    ASK("set /a - v=1", "z=3,5,3 v=2 c=0 a=0 e=0 d=0 n=0");
    ASK("get /a", "- z=3,5,3 v=2 c=0 a=0 e=0 d=0 n=0");
    ASK("delete /a v=1", "bad-version");
    ASK("delete /a v=2", "");
    EVENTS("deleted /a, children /");
    ASK("get /a", "no-node");
    ASK("exists /a", "no-node");
    ASK("set /a x", "no-node");
    ASK("delete /a", "no-node");
    ASK("create2 /a .", "/a z=7,7,7 v=0 c=0 a=0 e=0 d=0 n=0");
    hf_znode_world_close(&world);
}

/* The server counts creates; the client sees a number that grows with deletes too. */
HF_TEST(znode_tree, children_are_counted)
{
    hf_znode_world_open(&world);
    ASK("create /a x", "/a");
    ASK("create /a/one x", "/a/one");
    ASK("create /a/two x", "/a/two");
    ASK("create /a/two/deep x", "/a/two/deep");
    ASK("create /ab x", "/ab");
    ASK("children2 /a", "[ one two ] z=3,3,5 v=0 c=2 a=0 e=0 d=1 n=2");
    ASK("delete /a/two", "not-empty");
    ASK("delete /a/one", "");
    ASK("children2 /a", "[ two ] z=3,3,8 v=0 c=3 a=0 e=0 d=1 n=1");
    ASK("children /a/two", "[ deep ]");
    ASK("count /a", "2");
    ASK("children /", "[ a ab zookeeper ]");
    ASK("count /", "7");
    ASK("count .", "8");
    ASK("children /a/one", "no-node");
    ASK("delete /a/two/deep", "");
    ASK("delete /a/two", "");
    ASK("children2 /a", "[ ] z=3,3,10 v=0 c=4 a=0 e=0 d=1 n=0");
    ASK("delete /a", "");
    ASK("create2 /a x", "/a z=12,12,12 v=0 c=0 a=0 e=0 d=1 n=0");
    hf_znode_world_close(&world);
}

HF_TEST(znode_tree, a_sequential_name_ends_in_the_number_of_creates_before)
{
    hf_znode_world_open(&world);
    ASK("create /q .", "/q");
    ASK("create /q/n- . s", "/q/n-0000000000");
    ASK("create /q/other .", "/q/other");
    ASK("create /q/n- . s", "/q/n-0000000002");
    ASK("delete /q/n-0000000002", "");
    ASK("create /q/n- . es", "/q/n-0000000003");
    ASK("create /q/ . s", "/q/0000000004");
    ASK("create / . s", "/0000000001");
    hf_znode_world_close(&world);
}

HF_TEST(znode_tree, fixed_nodes_are_there_from_the_start)
{
    hf_znode_world_open(&world);
    ASK("exists /", "z=1,1,1 v=0 c=-1 a=0 e=0 d=0 n=1");
    ASK("children2 /zookeeper", "[ config quota ] z=1,1,1 v=0 c=-2 a=0 e=0 d=0 n=2");
    ASK("get /zookeeper/config", ". z=1,1,1 v=0 c=0 a=-1 e=0 d=0 n=0");
    ASK("set /zookeeper/config x", "no-auth");
    ASK("set / x", "z=1,3,1 v=1 c=-1 a=0 e=0 d=1 n=1");
    ASK("delete /zookeeper/quota", "bad-arguments");
    ASK("delete /", "bad-arguments");
    ASK("create / .", "node-exists");
    cr_assert_eq(hf_znode_prepare_root(&world.write, world.ks), HF_OK);
    cr_assert_eq(world.write.txn.op_count, 0);
    hf_znode_world_close(&world);
}

HF_TEST(znode_tree, ephemeral_nodes_go_with_their_session)
{
    hf_znode_world_open(&world);
    ASK("create /a .", "/a");
    hf_znode_world_session(&world, 7);
    ASK("create2 /a/e x e", "/a/e z=5,5,5 v=0 c=0 a=0 e=7 d=1 n=0");
    ASK("create /a/e/child . ", "no-children-for-ephemerals");
    ASK("set /a/e yy", "z=5,6,5 v=1 c=0 a=0 e=7 d=2 n=0");
    ASK("create /a/f x e", "/a/f");
    ASK("create /z x e", "/z");
    ASK("create /a/stays x", "/a/stays");
    ASK("create /a/gone x e", "/a/gone");
    ASK("delete /a/gone", "");
    ASK("ephemerals", "[ /a/e /a/f /z ]");
    ASK("ephemerals /a", "[ /a/e /a/f ]");
    cr_assert_eq(hf_znode_prepare_end(&world.write, world.ks, 7, 3), HF_OK);
    cr_assert(world.write.makes_room);
    EVENTS("deleted /a/e, children /a, deleted /a/f, children /a, deleted /z, children /");
    hf_znode_world_confirm(&world);
    ASK("create /a/late x e", "session-expired");
    world.session = 1;
    ASK("children2 /a", "[ stays ] z=3,3,12 v=0 c=7 a=0 e=0 d=0 n=1");
    ASK("ephemerals", "[ ]");
    cr_assert_eq(hf_znode_prepare_end(&world.write, world.ks, 7, 3), HF_OK);
    cr_assert_eq(world.write.txn.op_count, 0);
    hf_znode_world_close(&world);
}

HF_TEST(znode_tree, containers_are_found_when_they_have_lost_their_last_child)
{
    struct hf_buf path;

    hf_znode_world_open(&world);
    hf_buf_init(&path, HF_KEY_SIZE_MAX);
    ASK("container /c .", "/c z=3,3,3 v=0 c=0 a=0 e=0 d=0 n=0");
    ASK("container /d .", "/d z=4,4,4 v=0 c=0 a=0 e=0 d=0 n=0");
    ASK("create /plain .", "/plain");
    cr_assert(!hf_znode_idle_container(world.ks, &path, &(unsigned){100}),
              "one that never had a child stays");
    hf_buf_clear(&path);
    ASK("create /c/x .", "/c/x");
    ASK("create /d/x .", "/d/x");
    ASK("create /plain/x .", "/plain/x");
    ASK("delete /plain/x", "");
    ASK("delete /c/x", "");
    ASK("delete /d/x", "");
    unsigned steps = 1;
    cr_assert(!hf_znode_idle_container(world.ks, &path, &steps), "it pauses at the root");
    cr_assert_eq(steps, 0);
    cr_assert(hf_znode_idle_container(world.ks, &path, &(unsigned){100}));
    cr_assert(hf_bytes_equal(hf_buf_bytes(&path), HF_BYTES_OF_STRING("/c")));
    cr_assert_eq(hf_znode_prepare_container(&world.write, world.ks, hf_buf_bytes(&path)), HF_OK);
    EVENTS("deleted /c, children /");
    hf_znode_world_confirm(&world);
    cr_assert(hf_znode_idle_container(world.ks, &path, &(unsigned){100}));
    cr_assert(hf_bytes_equal(hf_buf_bytes(&path), HF_BYTES_OF_STRING("/d")));
    ASK("create /d/y .", "/d/y");
    cr_assert_eq(hf_znode_prepare_container(&world.write, world.ks, hf_buf_bytes(&path)), HF_OK);
    cr_assert_eq(world.write.txn.op_count, 0, "it has a child again");
    cr_assert(!hf_znode_idle_container(world.ks, &path, &(unsigned){100}));
    ASK("children /", "[ d plain zookeeper ]");
    hf_buf_release(&path);
    hf_znode_world_close(&world);
}

HF_TEST(znode_tree, a_multi_is_done_part_by_part_or_not_at_all)
{
    hf_znode_world_open(&world);
    ASK("multi create /a x; create /a/b yy; set /a z v=0; check /a/b v=0; delete /a/b",
        "/a; /a/b; z=3,3,3 v=1 c=1 a=0 e=0 d=1 n=1; done; done");
    EVENTS(
        "created /a, children /, created /a/b, children /a, changed /a, deleted /a/b, "
        "children /a");
    ASK("exists /a", "z=3,3,3 v=1 c=2 a=0 e=0 d=1 n=0");
    /* Each Stat is of its moment. */
    ASK("multi create2 /a/c .; create2 /a/c/d .; container /a/e .",
        "/a/c z=4,4,4 v=0 c=0 a=0 e=0 d=0 n=0; /a/c/d z=4,4,4 v=0 c=0 a=0 e=0 d=0 n=0; "
        "/a/e z=4,4,4 v=0 c=0 a=0 e=0 d=0 n=0");
    ASK("multi create /a/f .; delete /a/c; create /a/g .", "undone; not-empty; not-tried");
    EVENTS("");
    ASK("children /a", "[ c e ]");
    ASK("multi check /a v=0", "bad-version");
    ASK("multi create /a/s- . s; create /a/s- . s", "/a/s-0000000003; /a/s-0000000004");
    ASK("multi delete /a/e; create /a/e x", "done; /a/e");
    ASK("exists /a/e", "z=6,6,6 v=0 c=0 a=0 e=0 d=1 n=0");
    ASK("multi", "");
    ASK("multi get /a", "marshalling");
    ASK("multi create /b .; get /a", "marshalling");
    ASK("reads get /a; get /none; children /a",
        "z z=3,3,6 v=1 c=8 a=0 e=0 d=1 n=4; no-node; "
        "[ c e s-0000000003 s-0000000004 ]");
    ASK("reads create /b .", "marshalling");
    hf_znode_world_close(&world);
}

HF_TEST(znode_tree, requests_that_are_wrong_in_two_ways_get_zookeepers_answer)
{
    hf_znode_world_open(&world);
    ASK("create /a . e", "/a");
    ASK("create /a/b . acl=none", "invalid-acl");
    ASK("create /none/b . acl=none", "invalid-acl");
    ASK("create /none/.. .", "no-node");
    ASK("create /a/.. .", "bad-arguments");
    ASK("create a .", "bad-arguments");
    ASK("create /b . flags=7", "bad-arguments");
    ASK("create /b . flags=5", "unimplemented");
    ASK("ttl /b . flags=5", "unimplemented");
    ASK("create - .", "marshalling");
    ASK("set /a/ .", "bad-arguments");
    ASK("set /b . v=3", "no-node");
    ASK("delete /none/b", "no-node");
    ASK("get /a/", "no-node");
    ASK("check /a v=0", "unimplemented");
    ASK("reconfig", "reconfig-disabled");
    hf_znode_world_close(&world);
}

HF_TEST(znode_tree, names_are_what_zookeeper_allows)
{
    static const char *const good[] = {"/a",   "/...", "/.a",       "/a.",
                                       "/a..", "/..a", "/\xc3\xa9", "/\xef\xbf\xaf"};
    static const char *const bad[] = {"/a/",
                                      "//a",
                                      "/a//b",
                                      "/.",
                                      "/..",
                                      "/a/./b",
                                      "/a/../b",
                                      "/a/..",
                                      "/\x01",
                                      "/\x1f",
                                      "/\x7f",
                                      "/\xc2\x80",
                                      "/\xc2\x9f",
                                      "/\xee\x80\x80",
                                      "/\xef\xa3\xbf",
                                      "/\xef\xbf\xb0",
                                      "/\xf0\x9f\x98\x80",
                                      "/\xff",
                                      "/\xc3"};
    char words[HF_KEY_SIZE_MAX + 32];

    hf_znode_world_open(&world);
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        snprintf(words, sizeof words, "create %s .", good[i]);
        ASK(words, good[i]);
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        snprintf(words, sizeof words, "set %s .", bad[i]);
        cr_assert_str_eq(hf_znode_world_ask(&world, words), "bad-arguments", "%s", bad[i]);
    }
    /* One byte more than fits. */
    snprintf(words, sizeof words, "create /%0*d .", HF_ZNODE_PATH_MAX - 1, 0);
    cr_assert_eq(strlen(hf_znode_world_ask(&world, words)), HF_ZNODE_PATH_MAX);
    snprintf(words, sizeof words, "create /%0*d .", HF_ZNODE_PATH_MAX, 0);
    ASK(words, "bad-arguments");
    snprintf(words, sizeof words, "create /%0*d . s", HF_ZNODE_PATH_MAX - 10, 0);
    ASK(words, "bad-arguments");
    snprintf(words, sizeof words, "get /%0*d", HF_KEY_SIZE_MAX - 10, 0);
    ASK(words, "no-node");
    hf_znode_world_close(&world);
}

HF_TEST(znode_tree, a_read_says_which_watch_it_sets)
{
    hf_znode_world_open(&world);
    ASK("create /a .", "/a");
    hf_znode_world_ask(&world, "get /a w");
    cr_assert_eq(world.watch, HF_ZNODE_WATCH_DATA);
    hf_znode_world_ask(&world, "get /a");
    cr_assert_eq(world.watch, HF_ZNODE_WATCH_NONE);
    hf_znode_world_ask(&world, "get /none w");
    cr_assert_eq(world.watch, HF_ZNODE_WATCH_NONE);
    hf_znode_world_ask(&world, "exists /none w");
    cr_assert_eq(world.watch, HF_ZNODE_WATCH_DATA);
    hf_znode_world_ask(&world, "children /a w");
    cr_assert_eq(world.watch, HF_ZNODE_WATCH_CHILD);
    hf_znode_world_ask(&world, "children2 /a w");
    cr_assert_eq(world.watch, HF_ZNODE_WATCH_CHILD);
    hf_znode_world_ask(&world, "children2 /none w");
    cr_assert_eq(world.watch, HF_ZNODE_WATCH_NONE);
    ASK("sync /a", "/a");
    hf_znode_world_close(&world);
}

/* A session's end is one transaction, so it may own only as many nodes as fit. */
HF_TEST(znode_tree, a_session_never_owns_more_than_its_end_can_delete)
{
    char words[HF_KEY_SIZE_MAX];
    const char *answer = "";
    int made = 0;

    hf_znode_world_open(&world);
    snprintf(words, sizeof words, "create /%0200d .", 0);
    hf_znode_world_ask(&world, words);
    snprintf(words, sizeof words, "create /%0200d/%0500d . es acl=ip:127.0.0.1:31", 0, 0);
    while (made < 20000 && (answer = hf_znode_world_ask(&world, words))[0] == '/')
        made++;
    cr_assert_str_eq(answer, "quota-exceeded");
    cr_assert_gt(made, 1500);
    cr_assert_eq(hf_znode_prepare_end(&world.write, world.ks, 1, 3), HF_OK);
    hf_znode_world_confirm(&world);
    world.session = 2;
    snprintf(words, sizeof words, "children /%0200d", 0);
    ASK(words, "[ ]");
    hf_znode_world_close(&world);
}

HF_TEST(znode_tree, a_full_state_takes_nothing_more_and_lets_everything_go)
{
    hf_znode_world_open(&world);
    ASK("create /a some-data", "/a");
    ASK("create /b .", "/b");
    world.quotas.all.state = world.ks.bytes;
    ASK("create /c .", "timeout");
    ASK("set /a more-data!", "timeout");
    ASK("multi create /c .; create /d .", "timeout");
    EVENTS("");
    ASK("set /a same-size", "z=3,5,3 v=1 c=0 a=0 e=0 d=9 n=0");
    ASK("multi delete /b; create /c .", "done; /c");
    ASK("delete /a", "");
    world.quotas.all.state = 2 * (world.ks.bytes + world.ks.count * HF_ENTRY_OVERHEAD);
    ASK("create /d .", "/d");
    hf_znode_world_close(&world);
}

/* Whatever allocation fails: the caller is told, or the result is the same as with memory. */
static void prepare_without_memory(const char *words)
{
    struct hf_znode_caller caller = {.session = 1, .auth = &world.auth, .now_ms = 5};
    struct hf_znode_request request;
    struct hf_znode_write whole;
    struct hf_znode_write write;
    struct hf_buf frame;
    bool failed = true;

    hf_buf_init(&frame, 4096);
    hf_znode_world_encode(words, 1, &frame);
    cr_assert(hf_znode_decode(hf_buf_bytes(&frame), &request));
    hf_znode_write_init(&whole);
    cr_assert_eq(hf_znode_prepare(&whole, world.ks, &request, &caller), HF_OK);
    struct hf_bytes expected = hf_znode_write_done(&whole, 9);
    for (long k = 0; failed; k++) {
        hf_znode_write_init(&write);
        hf_test_fail_allocation(k);
        enum hf_status status = hf_znode_prepare(&write, world.ks, &request, &caller);
        failed = hf_test_allocations_restore() != 0;
        cr_assert(status == HF_OK || (failed && status == HF_NO_MEMORY), "%s", words);
        if (status == HF_OK) {
            cr_assert(hf_bytes_equal(hf_znode_write_done(&write, 9), expected), "%s, %ld", words,
                      k);
            cr_assert(hf_bytes_equal(hf_buf_bytes(&write.txn.ops), hf_buf_bytes(&whole.txn.ops)));
            cr_assert(hf_bytes_equal(hf_buf_bytes(&write.events), hf_buf_bytes(&whole.events)));
        }
        hf_znode_write_release(&write);
    }
    hf_znode_write_release(&whole);
    hf_buf_release(&frame);
}

HF_TEST(znode_tree, without_memory_nothing_is_half_done)
{
    hf_znode_world_open(&world);
    ASK("create /a .", "/a");
    ASK("create /a/b .", "/a/b");
    prepare_without_memory("create2 /a/x data es acl=ip:127.0.0.1:31");
    prepare_without_memory("set /a longer-data");
    prepare_without_memory("delete /a/b");
    prepare_without_memory("delete /a");
    prepare_without_memory("set-acl /a acl=ip:127.0.0.1:31");
    prepare_without_memory("multi create /a/x .; set /a y; delete /a/b");
    prepare_without_memory("multi create /a/x .; set /a y; delete /a/b; create /none/x .");
    hf_znode_world_close(&world);
}
