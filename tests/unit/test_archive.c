/* Archives of what is to be removed: all of one is on the disk before it counts as complete, at the cost of one flush for each
 * file. */
#include "tests/lib/hf_test.h"

#include "base/memory.h"
#include "maintenance/orphans/archive.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { OBJECTS = 50 };

static ino_t flushed[8 * OBJECTS];
static size_t flushes;
static char folder[200];

/* Takes the place of the C library's, and remembers what was flushed. */
int fsync(int fd)
{
    struct stat st;

    cr_assert_eq(fstat(fd, &st), 0);
    cr_assert_lt(flushes, HF_COUNT_OF(flushed));
    flushed[flushes++] = st.st_ino;
    return (int)syscall(SYS_fsync, fd);
}

static bool is_flushed(const char *name)
{
    char path[256];
    struct stat st;

    snprintf(path, sizeof path, "%s/%s", folder, name);
    cr_assert_eq(stat(path, &st), 0, "%s", path);
    for (size_t i = 0; i < flushes; i++) {
        if (flushed[i] == st.st_ino)
            return true;
    }
    return false;
}

HF_TEST(archive, is_on_the_disk_when_it_is_complete)
{
    const char *scratch = hf_test_folder();
    struct hf_archive archive;
    struct hf_error err;
    char name[32];

    snprintf(folder, sizeof folder, "%s/it", scratch);
    cr_assert_eq(hf_archive_begin_at(&archive, folder, &err), HF_OK, "%s", err.text);
    for (int i = 0; i < OBJECTS; i++) {
        json_t *object = json_pack("{s:i}", "number", i);
        cr_assert_eq(hf_archive_add_object(&archive, json_object(), object, &err), HF_OK);
        json_decref(object);
        cr_assert_eq(hf_archive_add_bytes(&archive, "file:/a", HF_BYTES_OF_STRING("a"), 1, &err),
                     HF_OK);
    }
    cr_assert_eq(hf_archive_seal(&archive, json_object(), &err), HF_OK, "%s", err.text);
    for (int i = 1; i <= OBJECTS; i++) {
        snprintf(name, sizeof name, "objects/%04d.json", i);
        cr_expect(is_flushed(name), "%s", name);
        snprintf(name, sizeof name, "files/%04d", i);
        cr_expect(is_flushed(name), "%s", name);
    }
    cr_expect(is_flushed("objects") && is_flushed("files") && is_flushed("manifest.json") &&
              is_flushed("") && is_flushed(".."));
    cr_expect_lt(flushes, 2 * OBJECTS + 20, "%zu flushes", flushes);
    hf_archive_release(&archive);
    hf_test_folder_remove(scratch);
}

HF_TEST(archive, of_two_exports_to_one_path_the_second_is_refused)
{
    const char *scratch = hf_test_folder();
    struct hf_archive first;
    struct hf_archive second;
    struct hf_error err;

    snprintf(folder, sizeof folder, "%s/it", scratch);
    cr_assert_eq(hf_archive_begin_at(&first, folder, &err), HF_OK, "%s", err.text);
    cr_assert_eq(hf_archive_add_bytes(&first, "file:/a", HF_BYTES_OF_STRING("a"), 1, &err), HF_OK);
    cr_expect_eq(hf_archive_begin_at(&second, folder, &err), HF_CONFLICT, "%s", err.text);
    hf_archive_forget(&second);
    cr_assert_eq(hf_archive_seal(&first, json_pack("{s:i}", "version", HF_ARCHIVE_EXPORT), &err),
                 HF_OK, "%s", err.text);
    hf_archive_release(&first);
    cr_assert_eq(hf_archive_open(&first, folder, HF_ARCHIVE_EXPORT, &err), HF_OK, "%s", err.text);
    hf_archive_release(&first);
    hf_test_folder_remove(scratch);
}

HF_TEST(archive, what_a_killed_export_has_left_is_replaced)
{
    const char *scratch = hf_test_folder();
    struct hf_archive archive;
    struct hf_error err;

    snprintf(folder, sizeof folder, "%s/it", scratch);
    cr_assert_eq(hf_archive_begin_at(&archive, folder, &err), HF_OK, "%s", err.text);
    cr_assert_eq(hf_archive_add_bytes(&archive, "file:/a", HF_BYTES_OF_STRING("a"), 1, &err),
                 HF_OK);
    hf_archive_release(&archive); /* keeps the files and lets go of the lock, as a kill does */
    cr_assert_eq(hf_archive_begin_at(&archive, folder, &err), HF_OK, "%s", err.text);
    cr_assert_eq(hf_archive_add_bytes(&archive, "file:/b", HF_BYTES_OF_STRING("b"), 1, &err),
                 HF_OK);
    cr_assert_eq(hf_archive_seal(&archive, json_pack("{s:i}", "version", HF_ARCHIVE_EXPORT), &err),
                 HF_OK, "%s", err.text);
    hf_archive_release(&archive);
    cr_assert_eq(hf_archive_open(&archive, folder, HF_ARCHIVE_EXPORT, &err), HF_OK, "%s", err.text);
    hf_archive_release(&archive);
    hf_test_folder_remove(scratch);
}

HF_TEST(archive, without_memory_for_its_manifest_it_is_not_complete)
{
    const char *scratch = hf_test_folder();
    struct hf_archive archive;
    struct hf_error err;
    int failed = 1;

    json_set_alloc_funcs(hf_malloc, hf_free);
    for (long k = 0; failed; k++) {
        flushes = 0;
        snprintf(folder, sizeof folder, "%s/%ld", scratch, k);
        cr_assert_eq(hf_archive_begin_at(&archive, folder, &err), HF_OK, "%s", err.text);
        cr_assert_eq(hf_archive_add_bytes(&archive, "file:/a", HF_BYTES_OF_STRING("a"), 1, &err),
                     HF_OK);
        json_t *head = json_pack("{s:i}", "version", HF_ARCHIVE_EXPORT);
        hf_test_fail_allocation(k);
        enum hf_status status = hf_archive_seal(&archive, head, &err);
        failed = hf_test_allocations_restore();
        if (status != HF_OK) {
            hf_archive_forget(&archive);
            continue;
        }
        hf_archive_release(&archive);
        cr_expect_eq(hf_archive_open(&archive, folder, HF_ARCHIVE_EXPORT, &err), HF_OK,
                     "allocation %ld: %s", k, err.text);
        hf_archive_release(&archive);
    }
    hf_test_folder_remove(scratch);
}

HF_TEST(archive, an_object_for_which_there_is_no_memory_leaves_nothing_behind)
{
    const char *scratch = hf_test_folder();
    struct hf_archive archive;
    struct hf_error err;
    int failed = 1;

    json_set_alloc_funcs(hf_malloc, hf_free);
    for (long k = 0; failed; k++) {
        flushes = 0;
        snprintf(folder, sizeof folder, "%s/%ld", scratch, k);
        cr_assert_eq(hf_archive_begin_at(&archive, folder, &err), HF_OK, "%s", err.text);
        json_t *ref = json_pack("{s:s}", "kind", "znode");
        json_t *ours = json_incref(ref);
        json_t *object = json_pack("{s:s}", "data", "00");
        hf_test_fail_allocation(k);
        enum hf_status status = hf_archive_add_object(&archive, ref, object, &err);
        failed = hf_test_allocations_restore();
        cr_expect(failed || status == HF_OK, "%s", err.text);
        hf_archive_forget(&archive);
        cr_expect_eq(ours->refcount, 1, "allocation %ld", k);
        json_decref(ours);
        json_decref(object);
    }
    hf_test_folder_remove(scratch);
}
