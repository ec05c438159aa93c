/* How much goes into one request to ZooKeeper: a server closes the connection on more. And what a
 * client hears while it is opened. */
#include "tests/lib/hf_test.h"

#include "backends/zookeeper/zookeeper_client.h"
#include "base/memory.h"

#include <netdb.h>
#include <semaphore.h>
#include <signal.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    MANY = 100 * 1000,
    AROUND = 8 + 9, /* the header of a request, and what ends its operations */
};

static const char anyone[] = "\0\0\0\x1fworld\0anyone";

static struct hf_zk_op *many(enum hf_zk_op_kind kind, const char *path)
{
    struct hf_zk_op *ops = hf_calloc(MANY, sizeof *ops);

    cr_assert_not_null(ops);
    for (size_t i = 0; i < MANY; i++)
        ops[i] = (struct hf_zk_op){
            .kind = kind,
            .path = path,
            .access = {(const uint8_t *)anyone, sizeof anyone},
        };
    return ops;
}

HF_TEST(zookeeper_ops, are_counted_as_they_are_sent)
{
    struct hf_zk_op *removals = many(HF_ZK_OP_REMOVE, "/node");
    struct hf_zk_op *creates = many(HF_ZK_OP_CREATE, "/node");
    const size_t room = HF_ZK_MULTI_BYTES_MAX - AROUND;

    /* Kind, whether done, error; path; version. */
    cr_assert_eq(hf_zk_ops_fit(removals, MANY), room / (4 + 1 + 4 + 4 + 5 + 4));
    /* The same with data, a list of one access (rights, scheme, name), and flags in place of the version. */
    size_t access = 4 + 4 + 4 + strlen("world") + 4 + strlen("anyone");
    cr_assert_eq(hf_zk_ops_fit(creates, MANY), room / (4 + 1 + 4 + 4 + 5 + 4 + access + 4));
    cr_assert_eq(hf_zk_ops_fit(creates, 7), 7);
    cr_assert_eq(hf_zk_ops_fit(creates, 0), 0);
    hf_free(removals);
    hf_free(creates);
}

HF_TEST(zookeeper_ops, one_may_be_too_large)
{
    struct hf_zk_op *ops = many(HF_ZK_OP_CREATE, "/node");

    ops[1].data.size = HF_ZK_MULTI_BYTES_MAX;
    cr_assert_eq(hf_zk_ops_fit(ops, 3), 1);
    cr_assert_eq(hf_zk_ops_fit(ops + 1, 2), 0);
    cr_assert_eq(hf_zk_ops_step(ops + 1, 2), 0);
    hf_free(ops);
}

/* Two entries with their locks, again and again, and a size that makes requests end at each place. */
static void assert_pairs_stay(const char *const paths[4])
{
    struct hf_zk_op *ops = many(HF_ZK_OP_CREATE, "");
    bool would_part = false;

    for (size_t i = 0; i < MANY; i++)
        ops[i].path = paths[i % 4];
    for (ops[0].data.size = 0; ops[0].data.size < 200; ops[0].data.size++) {
        size_t fit = hf_zk_ops_fit(ops, MANY);
        size_t step = hf_zk_ops_step(ops, MANY);
        would_part = would_part || fit % 2 != 0;
        cr_assert_eq(step, fit - fit % 2);
    }
    cr_assert(would_part);
    hf_free(ops);
}

HF_TEST(zookeeper_ops, steps_do_not_part_an_entry_from_its_lock)
{
    assert_pairs_stay((const char *const[]){"/a/1", "/a/1/locks", "/a/2", "/a/2/locks"});
    assert_pairs_stay((const char *const[]){"/a/1/locks", "/a/1", "/a/2/locks", "/a/2"});
}

static sem_t heard;
static bool is_heard;

static void hear(int number)
{
    (void)number;
    sem_post(&heard);
}

/* Found by the ZooKeeper library before libc's own. Somebody presses Ctrl-C while it hangs. */
__attribute__((visibility("default"))) int resolve(const char *name, const char *service,
                                                   const struct addrinfo *hints,
                                                   struct addrinfo **out) __asm__("getaddrinfo");

int resolve(const char *name, const char *service, const struct addrinfo *hints,
            struct addrinfo **out)
{
    struct timespec end;

    (void)name;
    (void)service;
    (void)hints;
    *out = NULL;
    clock_gettime(CLOCK_REALTIME, &end);
    end.tv_sec += 5;
    kill(getpid(), SIGINT);
    is_heard = sem_timedwait(&heard, &end) == 0;
    return EAI_FAIL;
}

HF_TEST(zookeeper_client, hears_signals_while_names_are_looked_up)
{
    const struct hf_zk_login login = {.hosts = "nowhere.invalid:2181", .timeout_ms = 1000};
    struct hf_zk_client *client;
    struct hf_error err;

    sem_init(&heard, 0, 0);
    signal(SIGINT, hear);
    cr_assert_eq(hf_zk_client_open(&client, &login, 1000, &err), HF_UNAVAILABLE);
    cr_assert(is_heard, "the signal had to wait for the name");
}
