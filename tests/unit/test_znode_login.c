/* What the access file opens to ZooKeeper's clients: who they are, and which nodes they may touch. */
#include "tests/lib/hf_test.h"
#include "tests/lib/znode_world.h"

#include <string.h>

static const char *orders_clusters = "orders";

/* Tokens are the names with "-token". `fits` takes the clusters for one name, or for all that begin with it. */
static struct hf_znode_rights find(void *arg, const char *user, const struct hf_hash *token)
{
    const struct {
        const char *user;
        const char *token;
        struct hf_znode_rights rights;
    } lines[] = {
        {"orders", "orders-token", {orders_clusters, true, NULL}},
        {"looks", "looks-token", {"orders", false, NULL}},
        {"nested", "nested-token", {"team/eu/orders", true, NULL}},
        {"all", "all-token", {"*", true, NULL}},
        {"reader", "reader:token", {"*", false, NULL}},
    };

    (void)arg;
    for (size_t i = 0; i < HF_COUNT_OF(lines); i++) {
        struct hf_hash hash = hf_hash_of(HF_BYTES_OF_STRING(lines[i].token));
        if (strcmp(lines[i].user, user) == 0 && hf_hash_equal(&hash, token))
            return lines[i].rights;
    }
    return (struct hf_znode_rights){0};
}

static bool fits(const char *clusters, const char *cluster)
{
    return strcmp(clusters, cluster) == 0;
}

static bool is_parent(const char *clusters, const char *path)
{
    return strncmp(clusters, path, strlen(path)) == 0 && clusters[strlen(path)] == '/';
}

static struct hf_znode_rights find_principal(void *arg, const char *principal)
{
    (void)arg;
    return strcmp(principal, "orders/host@R") == 0
               ? (struct hf_znode_rights){orders_clusters, true, NULL}
               : (struct hf_znode_rights){0};
}

static struct hf_znode_users users = {.root = "/flink",
                                      .find = find,
                                      .find_principal = find_principal,
                                      .fits = fits,
                                      .is_parent = is_parent};

static bool prove(struct hf_znode_login *login, const char *proof)
{
    *login = (struct hf_znode_login){.users = &users};
    return hf_znode_login_prove(login, HF_BYTES_OF_STRING(proof));
}

HF_TEST(znode_login, name_and_token_are_those_of_one_line)
{
    static const char *const wrong[] = {"",
                                        "orders",
                                        "orders:",
                                        ":orders-token",
                                        "orders:orders-toke",
                                        "orders:orders-token ",
                                        "all:orders-token",
                                        "nobody:orders-token"};
    struct hf_znode_login login;
    char longest[HF_ZNODE_USER_MAX + 10];

    cr_assert(prove(&login, "orders:orders-token"));
    cr_assert(prove(&login, "reader:reader:token"), "the token may have a colon");
    for (size_t i = 0; i < HF_COUNT_OF(wrong); i++)
        cr_assert_not(prove(&login, wrong[i]), "%s", wrong[i]);
    memset(longest, 'x', sizeof longest);
    longest[sizeof longest - 2] = ':';
    longest[sizeof longest - 1] = '\0';
    cr_assert_not(prove(&login, longest));
    login = (struct hf_znode_login){.users = NULL};
    cr_assert(hf_znode_login_prove(&login, HF_BYTES_OF_STRING("who:ever")),
              "without a file all are let in");
}

/* r: read, m: make and delete, s: set. */
static void assert_rights(struct hf_znode_login *login, const char *who, const char *path,
                          const char *expected)
{
    char rights[4] = "---";

    for (int use = HF_ZNODE_USE_READ; use <= HF_ZNODE_USE_SET; use++) {
        if (hf_znode_login_permits(login, HF_BYTES_OF_STRING(path), (enum hf_znode_use)use))
            rights[use] = "rms"[use];
    }
    cr_assert_str_eq(rights, expected, "%s at '%s' has %s instead of %s", who, path, rights,
                     expected);
}

HF_TEST(znode_login, each_node_is_open_to_whom_the_file_says)
{
    static const struct {
        const char *path;
        const char *orders;
        const char *looks;
    } nodes[] = {
        {"/flink/orders", "rms", "r--"},
        {"/flink/orders/leader/latch/x-latch-0000000001", "rms", "r--"},
        {"/flink/orders2", "---", "---"},
        {"/flink/order", "---", "---"},
        {"/flink/billing/jobs", "---", "---"},
        {"/flink/billing/orders", "---", "---"},
        {"/flink//orders", "---", "---"},
        {"/flink/", "---", "---"},
        {"/flink", "rm-", "r--"},
        {"/", "rm-", "r--"},
        {"", "rm-", "r--"},
        {"/fli", "---", "---"},
        {"/flinks/orders", "---", "---"},
        {"/orders", "---", "---"},
        {"flink/orders", "---", "---"},
        {"/zookeeper", "r--", "r--"},
        {"/zookeeper/config", "r--", "r--"},
        {"/zookeepers", "---", "---"},
    };
    struct hf_znode_login nobody = {.users = &users};
    struct hf_znode_login orders, looks, all, reader;

    cr_assert(prove(&orders, "orders:orders-token"));
    cr_assert(prove(&looks, "looks:looks-token"));
    cr_assert(prove(&all, "all:all-token"));
    cr_assert(prove(&reader, "reader:reader:token"));
    for (size_t i = 0; i < HF_COUNT_OF(nodes); i++) {
        assert_rights(&orders, "orders", nodes[i].path, nodes[i].orders);
        assert_rights(&looks, "looks", nodes[i].path, nodes[i].looks);
        assert_rights(&all, "all", nodes[i].path, "rms");
        assert_rights(&reader, "reader", nodes[i].path, "r--");
        assert_rights(&nobody, "nobody", nodes[i].path, "---");
        assert_rights(NULL, "whoever comes without door.credentials", nodes[i].path, "rms");
    }
}

HF_TEST(znode_login, a_cluster_id_can_have_several_segments)
{
    static const char *const nodes[][2] = {
        {"/flink/team/eu/orders", "rms"},  {"/flink/team/eu/orders/jobs/1", "rms"},
        {"/flink/team/eu", "rm-"},         {"/flink/team", "rm-"},
        {"/flink/team/eu/orders2", "---"}, {"/flink/team/eu/billing/jobs", "---"},
        {"/flink/team/orders", "---"},     {"/flink/team//eu/orders", "---"},
        {"/flink/team/", "---"},           {"/flink/tea", "---"},
    };
    struct hf_znode_login login;

    cr_assert(prove(&login, "nested:nested-token"));
    for (size_t i = 0; i < HF_COUNT_OF(nodes); i++)
        assert_rights(&login, "nested", nodes[i][0], nodes[i][1]);
}

HF_TEST(znode_login, the_root_can_be_another_one)
{
    struct hf_znode_users deep = {
        .root = "/team/flink", .find = find, .fits = fits, .is_parent = is_parent};
    struct hf_znode_users none = {.root = "/", .find = find, .fits = fits, .is_parent = is_parent};
    struct hf_znode_login login = {.users = &deep};

    cr_assert(hf_znode_login_prove(&login, HF_BYTES_OF_STRING("orders:orders-token")));
    assert_rights(&login, "orders", "/team/flink/orders/jobs", "rms");
    assert_rights(&login, "orders", "/team/flink", "rm-");
    assert_rights(&login, "orders", "/team", "rm-");
    assert_rights(&login, "orders", "/team/orders", "---");
    assert_rights(&login, "orders", "/flink/orders", "---");
    login = (struct hf_znode_login){.users = &none};
    cr_assert(hf_znode_login_prove(&login, HF_BYTES_OF_STRING("orders:orders-token")));
    assert_rights(&login, "orders", "/orders/jobs", "rms");
    assert_rights(&login, "orders", "/billing", "---");
    assert_rights(&login, "orders", "/", "rm-");
    assert_rights(&login, "orders", "/zookeeper", "r--");
}

HF_TEST(znode_login, a_changed_file_counts_at_once)
{
    struct hf_znode_login login;

    cr_assert(prove(&login, "orders:orders-token"));
    assert_rights(&login, "orders", "/flink/orders", "rms");
    orders_clusters = "billing";
    users.version++;
    assert_rights(&login, "orders", "/flink/orders", "---");
    assert_rights(&login, "orders", "/flink/billing", "rms");
    orders_clusters = NULL;
    users.version++;
    assert_rights(&login, "orders", "/flink", "---");
}

HF_TEST(znode_login, a_principal_has_the_rights_of_its_line)
{
    struct hf_znode_login login = {.users = &users};
    char longest[HF_ZNODE_USER_MAX + 2];

    orders_clusters = "orders";
    cr_assert_not(hf_znode_login_principal(&login, HF_BYTES_OF_STRING("billing/host@R")));
    assert_rights(&login, "billing", "/flink/orders", "---");
    cr_assert(hf_znode_login_principal(&login, HF_BYTES_OF_STRING("orders/host@R")));
    assert_rights(&login, "orders", "/flink/orders", "rms");
    cr_assert_not(hf_znode_login_principal(&login, HF_BYTES_OF_STRING("billing/host@R")));
    assert_rights(&login, "who is nobody besides", "/flink/orders", "rms");
    cr_assert(hf_znode_login_prove(&login, HF_BYTES_OF_STRING("looks:looks-token")));
    assert_rights(&login, "looks", "/flink/orders", "r--");
    memset(longest, 'x', sizeof longest - 1);
    longest[sizeof longest - 1] = '\0';
    cr_assert_not(hf_znode_login_principal(&login, HF_BYTES_OF_STRING(longest)));
    login = (struct hf_znode_login){.users = NULL};
    cr_assert(hf_znode_login_principal(&login, HF_BYTES_OF_STRING("who@ever")));
}

#define ASK(words, expected) cr_assert_str_eq(hf_znode_world_ask(&world, (words)), (expected))

/* Whatever is wrong besides: who may not touch a node learns nothing of it. */
HF_TEST(znode_login, requests_are_refused_before_they_look_at_the_node)
{
    static struct hf_znode_world world;
    struct hf_znode_login orders, nobody = {.users = &users};

    cr_assert(prove(&orders, "orders:orders-token"));
    hf_znode_world_open(&world);
    ASK("create /flink .", "/flink");
    ASK("create /flink/billing x", "/flink/billing");
    world.login = &orders;
    ASK("get /flink/billing", "no-auth");
    ASK("get /flink/billing/none", "no-auth");
    ASK("exists /flink/billing w", "no-auth");
    cr_assert_eq(world.watch, HF_ZNODE_WATCH_NONE);
    ASK("children /flink/billing", "no-auth");
    ASK("acl /flink/billing", "no-auth");
    ASK("count /flink/billing", "no-auth");
    ASK("create /flink/billing x", "no-auth");
    ASK("create /flink/billing/a/b x", "no-auth");
    ASK("set /flink/billing x v=7", "no-auth");
    ASK("delete /flink/billing v=7", "no-auth");
    ASK("create /flink/orders x", "/flink/orders");
    ASK("get /flink/orders", "x z=5,5,5 v=0 c=0 a=0 e=0 d=1 n=0");
    ASK("create /flink/order x s", "no-auth");
    ASK("create /flink x s", "no-auth");
    ASK("delete /flink", "not-empty");
    world.login = &nobody;
    ASK("get /flink/orders", "no-auth");
    ASK("get /", "no-auth");
    ASK("create /flink/orders/a x", "no-auth");
    hf_znode_world_close(&world);
}

HF_TEST(znode_login, nobody_closes_the_root_to_others)
{
    static struct hf_znode_world world;
    struct hf_znode_login orders;

    cr_assert(prove(&orders, "orders:orders-token"));
    hf_znode_world_open(&world);
    world.login = &orders;
    ASK("create /flink . e", "no-auth");
    ASK("container /flink . acl=ip:127.0.0.1:31", "/flink z=3,3,3 v=0 c=0 a=0 e=0 d=0 n=0");
    ASK("acl /flink", "world:anyone:31 z=3,3,3 v=0 c=0 a=0 e=0 d=0 n=0");
    ASK("create /flink/orders . acl=ip:127.0.0.1:31", "/flink/orders");
    ASK("acl /flink/orders", "ip:127.0.0.1:31 z=4,4,4 v=0 c=0 a=0 e=0 d=0 n=0");
    ASK("set-acl /flink acl=ip:127.0.0.1:31", "no-auth");
    hf_znode_world_close(&world);
}
