/* ZooKeeper's tree after a restore: what its sessions held is gone as after their end, and checkpoints
 * are numbered on. */
#include "tests/lib/hf_test.h"
#include "tests/lib/znode_world.h"
#include "znode/restore.h"

#include <string.h>

#define JOB "/o/jobs/0123456789abcdef0123456789abcdef"

static struct hf_znode_world world;

#define ASK(words, expected) cr_assert_str_eq(hf_znode_world_ask(&world, (words)), (expected))

static void restore(uint64_t checkpoint)
{
    const struct hf_restored_from from = {.epoch = 1, .revision = 100, .checkpoint = checkpoint};
    struct hf_keyspace ks;

    cr_assert(hf_znode_restored(&world.ks, &from));
    cr_assert(hf_restored_state(world.ks, &from, &ks));
    hf_keyspace_unref(world.ks);
    world.ks = ks;
    world.revision = from.revision;
}

HF_TEST(znode_restore, sessions_are_gone_with_all_that_they_held)
{
    hf_znode_world_open(&world);
    ASK("create /a .", "/a");
    uint64_t count = world.ks.count;
    hf_znode_world_session(&world, 7);
    ASK("create /a/latch x e acl=world:anyone:1", "/a/latch");
    ASK("create /a/second x e", "/a/second");
    ASK("create /a/stays x", "/a/stays");
    restore(1);
    ASK("children2 /a", "[ stays ] z=3,3,100 v=0 c=5 a=0 e=0 d=0 n=1");
    ASK("create /a/late x e", "session-expired");
    cr_assert_eq(world.ks.count, count - 1 + 2,
                 "less session 1, more /a/stays and the counts of /a");
    hf_znode_world_session(&world, 7);
    ASK("create2 /a/latch x e", "/a/latch z=102,102,102 v=0 c=0 a=0 e=7 d=1 n=0");
    ASK("acl /a/latch", "world:anyone:31 z=102,102,102 v=0 c=0 a=0 e=7 d=1 n=0");
    ASK("children /a", "[ latch stays ]");
    hf_znode_world_close(&world);
}

/* "aaaa" is 1633771873 for Flink, and "bbbb" 1650614882. */
HF_TEST(znode_restore, checkpoints_are_numbered_on_from_the_time_of_the_restore)
{
    hf_znode_world_open(&world);
    ASK("create /o .", "/o");
    ASK("create /o/jobs .", "/o/jobs");
    ASK("create " JOB " .", JOB);
    ASK("create " JOB "/checkpoint_id_counter aaaa", JOB "/checkpoint_id_counter");
    ASK("create " JOB "/other aaaa", JOB "/other");
    restore((uint64_t)INT32_MAX + 1);
    ASK("get " JOB "/checkpoint_id_counter", "aaaa z=6,6,6 v=0 c=0 a=0 e=0 d=4 n=0");
    restore(1650614882);
    ASK("get " JOB "/checkpoint_id_counter", "bbbb z=6,100,6 v=1 c=0 a=0 e=0 d=4 n=0");
    ASK("get " JOB "/other", "aaaa z=7,7,7 v=0 c=0 a=0 e=0 d=4 n=0");
    hf_znode_world_close(&world);
}

HF_TEST(znode_restore, without_memory_it_says_so)
{
    const struct hf_restored_from from = {.epoch = 1, .revision = 100, .checkpoint = 1650614882};
    bool is_restored = false;

    hf_znode_world_open(&world);
    ASK("create /checkpoint-counter .", "/checkpoint-counter");
    ASK("create /checkpoint-counter/0123456789abcdef0123456789abcdef aaaa",
        "/checkpoint-counter/0123456789abcdef0123456789abcdef");
    ASK("create /latch x e", "/latch");
    for (long n = 0; !is_restored; n++) {
        struct hf_keyspace ks = hf_keyspace_ref(world.ks);
        cr_assert_lt(n, 1000);
        hf_test_fail_allocation(n);
        is_restored = hf_znode_restored(&ks, &from);
        hf_test_fail_allocation(-1);
        hf_keyspace_unref(ks);
    }
    hf_znode_world_close(&world);
}
