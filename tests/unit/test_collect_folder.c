#include "daemon/gc/collect_folder.h"

#include "tests/lib/hf_test.h"

HF_TEST(collect_folder, the_same_folder_is_one_however_it_ends)
{
    cr_assert_eq(hf_collect_folder("s3://b/ckpt/"), hf_collect_folder("s3://b/ckpt"));
    cr_assert_neq(hf_collect_folder("s3://b/ckpt"), hf_collect_folder("s3://b/other"));
    cr_assert_neq(hf_collect_folder("file:///ckpt"), 0);
    cr_assert_eq(hf_collect_folder(""), 0);
}

HF_TEST(collect_folder, a_job_of_a_bucket_takes_a_request_more_for_each_thousand_files)
{
    uint64_t least = hf_collect_requests("s3://b/ckpt", 0);

    cr_assert_gt(least, 0);
    cr_assert_eq(hf_collect_requests("s3://b/ckpt", 999), least);
    cr_assert_eq(hf_collect_requests("s3://b/ckpt", 10000), least + 10);
    cr_assert_eq(hf_collect_requests("file:///ckpt", 10000), 0, "a disk asks for no money");
    cr_assert_eq(hf_collect_requests("", 0), 0);
}
