/* How authorization, garbage collection and the settings read the spellings of a URI. These results
 * decide which files a cluster may use and which files are kept. The callers differ on purpose:
 *
 *                         authority   "//" in a local path   "." and ".."   file://x/y
 *   access rules          any case    one slash              refused        /x/y
 *   garbage collection    exact       kept                   kept           /x/y
 *   `store`               exact       kept                   kept           refused
 */
#include "backends/tools/doctor_checks.h"
#include "daemon/gc/collect_task.h"
#include "maintenance/executor/local_place.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/files_object.h"
#include "maintenance/sweep/target.h"
#include "rpc/folders.h"
#include "tests/lib/hf_test.h"

#include <string.h>

static struct hf_config config;
static struct hf_error err;
static char path[HF_GC_FILES_PATH_MAX];

static bool allows(const char *rule, const char *uri)
{
    struct hf_folders folders = {0};

    cr_assert_null(hf_folders_add(&folders, "*", rule), "%s", rule);
    bool is_allowed = hf_folders_allow(&folders, "ns", "c", uri);
    hf_folders_release(&folders);
    return is_allowed;
}

HF_TEST(uri_callers, access_rules)
{
    static const struct {
        const char *rule;
        const char *uri;
        bool is_allowed;
    } cases[] = {
        {"s3://b/x", "s3a://b/x", true},
        {"s3n://b/x/", "s3p://b/x//", true},
        {"s3://b/x", "S3A://B/x/y", true},
        {"s3://b/x", "s3://b/X", false},
        {"s3://b/x", "s3://b/xy", false},
        {"s3://b/x", "s3://b//x", false},
        {"s3://b/x", "s3x://b/x", false},
        {"s3://b/x", "oss://b/x", false},
        {"s3://b/x", "s3:/b/x", false},
        {"s3://b/x", "s3://b/%78", false},
        {"s3://b/x", "s3://b/x/../y", false},
        {"s3://b/x", "s3://b/x/./y", false},
        {"s3://b/x", "s3://b/x/..y", true},
        {"s3://b", "s3://b2/x", false},
        {"s3://", "s3a://any/x", true},
        {"s3://{namespace}/x", "s3://NS/x", true},
        {"swift://b/x", "SWIFT://B/x/y", true},
        {"hdfs://nn/x", "hdfs://nn:8020/x", false},
        {"hdfs:///x", "hdfs:///x/y", true},
        {"hdfs:///x", "hdfs:/x/y", true},
        {"hdfs:///x", "hdfs://x/y", false},
        {"hdfs:/x", "hdfs:/x//y", true},
        {"/a/b", "file:/a/b", true},
        {"file:///a/b", "//a//b///c", true},
        {"/a/b", "FILE:///a/b", true},
        {"/a/b", "file://a/b", true},
        {"/a/b", "file://A/b", false},
        {"/a/b", "file:a/b", false},
        {"/a/b", "hdfs://nn/a/b", false},
        {"/", "file:/any", true},
        {"/", "s3://b/x", false},
        {"/", "relative", false},
        {"/", "", false},
    };

    for (size_t i = 0; i < HF_COUNT_OF(cases); i++)
        cr_expect_eq(allows(cases[i].rule, cases[i].uri), cases[i].is_allowed, "%s: %s",
                     cases[i].rule, cases[i].uri);
}

HF_TEST(uri_callers, a_separator_within_a_path_does_not_make_the_path_a_scheme)
{
    cr_expect(!allows("/data/a", "/DATA/A/x://y"));
    cr_expect(allows("/Data/a", "/Data/a/x://y"));
    cr_expect_eq(hf_gc_target_place("/data/x://y", "/state", path, &err), HF_OK);
    cr_expect_str_eq(path, "/data/x://y");
}

HF_TEST(uri_callers, local_paths_of_garbage_collection)
{
    static const char *const cases[][2] = {
        {"/a/b/", "/a/b"},   {"file:/a", "/a"},  {"file:///a", "/a"},    {"file://a/b", "/a/b"},
        {"//a//b", "/a//b"}, {"file:///", "/"},  {"/a/../b", "/a/../b"}, {"file:a", NULL},
        {"a/b", NULL},       {"s3://b/x", NULL}, {"hdfs:/a/b", NULL},    {"", NULL},
    };

    for (size_t i = 0; i < HF_COUNT_OF(cases); i++) {
        const char *found = hf_files_folder_path(cases[i][0], path);
        cr_expect_str_eq(found != NULL ? found : "none", cases[i][1] != NULL ? cases[i][1] : "none",
                         "%s", cases[i][0]);
    }
}

/* Released versions have written plans and run histories to these directories. */
HF_TEST(uri_callers, plans_stay_in_their_directories)
{
    static const char *const cases[][2] = {
        {"s3://B/x//y/", "/state/s3/B/x//y"},
        {"s3a://b/x", "/state/s3/b/x"},
        {"s3n://b/x", "/state/s3/b/x"},
        {"s3p://b/x", "/state/s3/b/x"},
        {"oss://b/x", "/state/os/b/x"},
        {"hdfs://nn:8020/x", "/state/hd/nn:8020/x"},
        {"file:///a/x/", "/a/x"},
    };

    for (size_t i = 0; i < HF_COUNT_OF(cases); i++) {
        cr_assert_eq(hf_gc_target_place(cases[i][0], "/state", path, &err), HF_OK, "%s", err.text);
        cr_expect_str_eq(path, cases[i][1]);
    }
}

/* Opening sends no request. */
static struct hf_gc_target *target_at(const char *uri)
{
    struct hf_gc_target *target = hf_gc_target_new();

    hf_config_init(&config);
    cr_assert_eq(hf_config_set(&config, "s3.credentials", "anonymous", &err), HF_OK);
    cr_assert_eq(hf_config_set(&config, "s3.endpoint", "http://127.0.0.1:1", &err), HF_OK);
    cr_assert_eq(hf_gc_target_root(target, uri, &config, "/state", &err), HF_OK, "%s", err.text);
    return target;
}

HF_TEST(uri_callers, directories_in_a_bucket)
{
    static const char *const elsewhere[] = {"s3://Bkt/ck/job", "oss://bkt/ck/job",
                                            "s3x://bkt/ck/job", "file:/mnt/ck/job"};
    struct hf_gc_target *target = target_at("s3a://bkt/ck/job");

    cr_expect_str_eq(hf_gc_target_path(target, "s3://bkt/ck/job/", path), target->roots[0]);
    cr_expect_str_eq(hf_gc_target_path(target, "s3p://bkt/ck/job", path), target->roots[0]);
    for (size_t i = 0; i < HF_COUNT_OF(elsewhere); i++)
        cr_expect_null(hf_gc_target_path(target, elsewhere[i], path), "%s", elsewhere[i]);
    cr_expect_null(hf_gc_target_path(target, "s3://bkt/", path), "the root of a bucket");
    cr_expect_null(hf_gc_target_path(target, "s3:///ck/job", path));
    hf_gc_target_free(target);
}

HF_TEST(uri_callers, the_kind_of_the_backend_decides_whether_there_are_directories)
{
    struct hf_gc_target *bucket = target_at("s3://bkt/ck/job");
    struct hf_gc_files *files;

    cr_expect(bucket->sweep.files->ops->flat);
    hf_gc_target_free(bucket);
    cr_assert_eq(hf_config_set(&config, "hdfs.namenodes", "http://127.0.0.1:1", &err), HF_OK);
    cr_assert_eq(hf_files_object_open(&files, "hdfs://nn:8020/ck/", &config, path, &err), HF_OK,
                 "%s", err.text);
    cr_expect(!files->ops->flat);
    cr_expect_str_eq(path, "/ck");
    hf_files_object_close(files);
    cr_expect_eq(hf_files_object_open(&files, "memory://b/ck", &config, path, &err), HF_INVALID);
    cr_expect_eq(hf_files_object_open(&files, "file://b/ck", &config, path, &err), HF_INVALID);
}

HF_TEST(uri_callers, the_case_of_a_scheme_does_not_matter)
{
    struct hf_gc_target *target = target_at("s3://bkt/ck/job");

    cr_expect_str_eq(hf_gc_target_path(target, "S3A://bkt/ck/job", path), target->roots[0]);
    cr_expect_not_null(hf_files_folder_path("FILE:///a", path));
    cr_expect(allows("/a", "FILE:/a"));
    hf_gc_target_free(target);
}

static bool is_one_storage(const char *a, const char *b)
{
    char left[HF_COLLECT_STORAGE_SIZE];
    char right[HF_COLLECT_STORAGE_SIZE];

    hf_collect_storage(a, left);
    hf_collect_storage(b, right);
    return strcmp(left, right) == 0;
}

HF_TEST(uri_callers, storages_of_the_collector)
{
    cr_expect(is_one_storage("s3://b/x", "s3a://b/y"));
    cr_expect(is_one_storage("/x", "file:///y"));
    cr_expect(!is_one_storage("s3://b/x", "s3://B/x"));
    cr_expect(!is_one_storage("s3://b/x", "oss://b/x"));
}

HF_TEST(uri_callers, schemes_that_begin_alike_are_different_storages)
{
    cr_expect(!is_one_storage("s3://b/x", "s3x://b/x"));
    cr_expect_eq(hf_gc_target_place("s3x://b/x", "/state", path, &err), HF_OK);
    cr_expect_str_eq(path, "/state/s3x/b/x");
}

HF_TEST(uri_callers, the_store_setting)
{
    static const char *const cases[][3] = {
        {"S3A://Bucket//x/", "s3://Bucket//x/", "none"},
        {"s3p:/b", "s3:/b", "none"},
        {"GS://B/x", "gs://B/x", "none"},
        {"Memory", "memory:", "none"},
        {"FILE:///A//b", "file:///A//b", "/A//b"},
        {"file:/a", "file:/a", "/a"},
        {"file://a/b", "file://a/b", "a/b"}, /* which is refused as a relative path */
        {"/A:b", "/A:b", "/A:b"},
    };

    hf_config_init(&config);
    for (size_t i = 0; i < HF_COUNT_OF(cases); i++) {
        cr_assert_eq(hf_config_set(&config, "store", cases[i][0], &err), HF_OK);
        cr_expect_str_eq(config.store, cases[i][1]);
        const char *folder = hf_trial_folder(&config);
        cr_expect_str_eq(folder != NULL ? folder : "none", cases[i][2]);
    }
}
