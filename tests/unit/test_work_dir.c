/* The folder with plans and archives, beside the jobs' checkpoints. */
#include "tests/lib/hf_test.h"

#include "maintenance/executor/work_dir.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

HF_TEST(work_dir, a_killed_process_of_the_same_id_is_not_in_the_way)
{
    if (geteuid() != 0)
        cr_skip_test("changing the owner of a directory requires root");
    const char *scratch = hf_test_folder();
    struct hf_gc_store store;
    struct hf_error err = {0};
    char path[512];

    snprintf(path, sizeof path, "%s/job", scratch);
    hf_gc_store_init(&store, path);
    store.guarded = true;
    cr_assert_eq(mkdir(store.folder, 0755), 0);
    /* Only a folder of another user makes the store find out its own user's number. */
    cr_assert_eq(chown(store.folder, 1234, 1234), 0);
    snprintf(path, sizeof path, "%s/owner.%ld.tmp", store.folder, (long)getpid());
    FILE *left = fopen(path, "we");
    cr_assert_not_null(left);
    fclose(left);
    cr_expect_eq(hf_gc_store_open(&store, &err), HF_FORBIDDEN, "%s", err.text);
    cr_expect_not_null(strstr(err.text, "belongs to user 1234"), "%s", err.text);
    hf_gc_store_close(&store);
    hf_test_folder_remove(scratch);
}
