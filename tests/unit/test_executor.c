/* maintenance/executor/file_list.h on a mounted file system. */
#include "tests/lib/hf_test.h"

#include "maintenance/executor/file_list.h"
#include "maintenance/executor/pins.h"
#include "maintenance/storage/files_folder.h"

#include <string.h>
#include <unistd.h>

#define JOB "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"

static const char *scratch;
static struct hf_files_by_uri storages;
static struct hf_error err;

struct sample {
    char path[512];
    char digest[HF_DIGEST_SIZE];
};

static struct hf_executor_file write_file(struct sample *sample, const char *name,
                                          const char *content)
{
    snprintf(sample->path, sizeof sample->path, "%s/%s", scratch, name);
    unlink(sample->path);
    cr_assert_eq(hf_files_folder_create(sample->path, HF_BYTES_OF_STRING(content), 0644, &err),
                 HF_OK, "%s", err.text);
    hf_digest_of(HF_BYTES_OF_STRING(content), sample->digest);
    return (struct hf_executor_file){.uri = sample->path, .digest = sample->digest};
}

static bool has_content(const char *path, const char *content)
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(1024);

    return hf_files_read(hf_files_folder(), path, &bytes, &err) == HF_OK &&
           hf_bytes_equal(hf_buf_bytes(&bytes), HF_BYTES_OF_STRING(content));
}

/* `arg` is the needed file; NULL: the source cannot be read. */
static enum hf_status load(void *arg, struct hf_roots *out, struct hf_error *error)
{
    (void)error;
    if (arg == NULL)
        hf_roots_fail(out, HF_UNAVAILABLE, "the source is down");
    else
        hf_roots_add(out, &(struct hf_root){.kind = HF_ROOT_FILES, .uri = arg});
    return HF_OK;
}

HF_TEST(executor, trashes_only_expected_files_that_are_not_needed_and_restores_them)
{
    struct sample s[4];
    struct hf_executor_result result;
    uint64_t restored;

    scratch = hf_test_folder();
    struct hf_executor_file files[] = {
        write_file(&s[0], "cp/" JOB "/shared/a", "a"), write_file(&s[1], "ha/orders/b", "b"),
        write_file(&s[2], "ha/orders/needed", "c"), write_file(&s[3], "ha/orders/changed", "d")};
    files[3].digest = s[0].digest;
    const struct hf_roots_loader roots = {load, s[2].path};
    const struct hf_executor_run run = {
        .id = "run-1", .reason = "test", .sources = {.roots = &roots, .storages = &storages}};

    cr_assert_eq(hf_executor_trash(&run, files, 1, &result, &err), HF_OK, "%s", err.text);
    cr_assert_eq(hf_executor_trash(&run, files, 4, &result, &err), HF_OK, "%s", err.text);
    cr_expect_eq(files[0].outcome, HF_EXECUTOR_ABSENT);
    cr_expect_eq(files[1].outcome, HF_EXECUTOR_DONE);
    cr_expect_eq(files[2].outcome, HF_EXECUTOR_NEEDED);
    cr_expect_eq(files[3].outcome, HF_EXECUTOR_CHANGED);
    cr_expect(result.files == 1 && result.kept == 2);
    cr_expect(access(s[0].path, F_OK) != 0 && access(s[1].path, F_OK) != 0);
    cr_expect(has_content(s[2].path, "c") && has_content(s[3].path, "d"));

    cr_assert_eq(hf_executor_restore(&run, files, 4, &restored, &err), HF_OK, "%s", err.text);
    cr_expect_eq(restored, 2);
    cr_expect(has_content(s[0].path, "a") && has_content(s[1].path, "b"));
    cr_expect_eq(hf_executor_trash(&run, files, 1, &result, &err), HF_CONFLICT);
    hf_test_folder_remove(scratch);
}

HF_TEST(executor, deletes_nothing_in_a_dry_run_or_with_incomplete_roots)
{
    const struct hf_roots_loader roots = {load, NULL};
    struct hf_executor_run run = {
        .id = "run-1", .reason = "test", .sources = {.storages = &storages}, .dry_run = true};
    struct hf_executor_result result;
    struct sample s;
    char work_dir[512];

    scratch = hf_test_folder();
    struct hf_executor_file file = write_file(&s, "ha/orders/a", "a");
    cr_assert_eq(hf_executor_trash(&run, &file, 1, &result, &err), HF_OK, "%s", err.text);
    snprintf(work_dir, sizeof work_dir, "%s/ha/.holdfast", scratch);
    cr_expect(result.files == 1 && access(work_dir, F_OK) != 0);
    run.dry_run = false;
    run.sources.roots = &roots;
    cr_expect_eq(hf_executor_trash(&run, &file, 1, &result, &err), HF_UNAVAILABLE);
    cr_expect(has_content(s.path, "a"));
    hf_test_folder_remove(scratch);
}

HF_TEST(executor, replaces_and_reverts_a_file_and_keeps_its_pin)
{
    const struct hf_executor_run run = {.id = "run-1", .sources = {.storages = &storages}};
    char digest[HF_DIGEST_SIZE];
    char job[512];
    struct hf_gc_store store;
    enum hf_pin_state pin;
    struct sample s;

    scratch = hf_test_folder();
    struct hf_executor_file file = write_file(&s, JOB "/chk-1/_metadata", "old");
    const struct hf_executor_file replaced = {.uri = s.path, .digest = digest};
    hf_digest_of(HF_BYTES_OF_STRING("newer"), digest);
    snprintf(job, sizeof job, "%s/" JOB, scratch);
    hf_gc_store_init(&store, job);
    cr_assert_eq(hf_gc_store_open(&store, &err), HF_OK, "%s", err.text);
    cr_assert_eq(hf_pin_set(&store, job, 1, &err), HF_OK, "%s", err.text);
    hf_gc_store_close(&store);

    cr_expect_eq(hf_executor_revert(&run, &replaced, &err), HF_NOT_FOUND);
    for (int attempt = 0; attempt < 2; attempt++)
        cr_assert_eq(hf_executor_replace(&run, &file, HF_BYTES_OF_STRING("newer"), &err), HF_OK,
                     "%s", err.text);
    cr_expect(has_content(s.path, "newer"));
    cr_assert_eq(hf_pin_state(hf_files_folder(), job, 1, &pin, &err), HF_OK);
    cr_expect_eq(pin, HF_PIN_HOLDS);
    cr_expect_eq(hf_executor_replace(&run, &file, HF_BYTES_OF_STRING("other"), &err), HF_CONFLICT);
    for (int attempt = 0; attempt < 2; attempt++)
        cr_assert_eq(hf_executor_revert(&run, &replaced, &err), HF_OK, "%s", err.text);
    cr_expect(has_content(s.path, "old"));

    write_file(&s, JOB "/chk-1/_metadata", "later work");
    cr_expect_eq(hf_executor_revert(&run, &replaced, &err), HF_CONFLICT);
    cr_expect(has_content(s.path, "later work"));
    hf_test_folder_remove(scratch);
}

/* With 16 random bits, about 30 of these IDs would repeat. */
Test(executor, run_ids_of_one_second_differ)
{
    static char ids[2000][HF_GC_ID_SIZE];
    char member[2 * HF_GC_ID_SIZE];
    size_t repeated = 0;

    for (size_t i = 0; i < HF_COUNT_OF(ids); i++) {
        hf_gc_store_id(ids[i]);
        for (size_t k = 0; k < i; k++)
            repeated += strcmp(ids[i], ids[k]) == 0;
    }
    cr_assert_leq(repeated, 3);
    snprintf(member, sizeof member, "%s-000001", ids[0]);
    cr_assert(hf_gc_store_id_is_valid(member));
}
