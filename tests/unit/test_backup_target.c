/* A backup's file: what bears its name is one whole backup, whoever else writes there. */
#include "tests/lib/hf_test.h"

#include "backends/tools/backup_target.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const char *scratch;
static struct hf_error err;

static const char *in(const char *name)
{
    static char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/%s", scratch, name);
    return path;
}

/* Writes a backup with one object, of these bytes. */
static void write_all(struct hf_backup_target *target, const char *object)
{
    struct hf_backup_writer writer;
    struct hf_buf out;

    hf_buf_init(&out, 4096);
    cr_assert(hf_backup_writer_init(&writer));
    hf_backup_write_head(&writer, 1, "1.0", &out);
    hf_backup_write_name(&writer, "payload/ab/abcd", &out);
    hf_backup_write_piece(&writer, HF_BYTES_OF_STRING(object), &out);
    hf_backup_write_piece(&writer, (struct hf_bytes){0}, &out);
    hf_backup_write_end(&writer, 0, &out);
    hf_backup_writer_release(&writer);
    cr_assert_eq(hf_backup_target_begin(target, &err), HF_OK, "%s", err.text);
    cr_assert_eq(hf_backup_target_write(target, hf_buf_bytes(&out), &err), HF_OK, "%s", err.text);
    hf_buf_release(&out);
}

/* Whether the file is there and has the object's bytes. */
static bool holds(const char *name, const char *object)
{
    char bytes[4096];
    FILE *file = fopen(in(name), "re");
    size_t size = file != NULL ? fread(bytes, 1, sizeof bytes, file) : 0;

    if (file != NULL)
        fclose(file);
    return memmem(bytes, size, object, strlen(object)) != NULL;
}

HF_TEST(backup_target, a_second_backup_to_the_same_file_is_refused_and_harms_nothing)
{
    struct hf_backup_target first;
    struct hf_backup_target second;

    scratch = hf_test_folder();
    cr_assert_eq(hf_backup_target_open(&first, in("file"), true, &err), HF_OK, "%s", err.text);
    cr_assert_eq(hf_backup_target_open(&second, in("file"), true, &err), HF_CONFLICT);
    cr_assert_not_null(strstr(err.text, "choose another name"), "%s", err.text);
    write_all(&first, "the first");
    cr_assert_eq(hf_backup_target_close(&first, HF_OK, &err), HF_OK, "%s", err.text);
    cr_assert(holds("file", "the first"));
    cr_assert_eq(hf_backup_target_open(&second, in("file"), true, &err), HF_OK, "%s", err.text);
    write_all(&second, "the second");
    cr_assert_eq(hf_backup_target_close(&second, HF_OK, &err), HF_OK, "%s", err.text);
    cr_assert(holds("file", "the second"));
    hf_test_folder_remove(scratch);
}

HF_TEST(backup_target, what_a_killed_run_has_left_is_replaced)
{
    struct hf_backup_target target;

    scratch = hf_test_folder();
    close(open(in("file.part"), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    cr_assert_eq(hf_backup_target_open(&target, in("file"), false, &err), HF_OK, "%s", err.text);
    write_all(&target, "whole");
    cr_assert_eq(hf_backup_target_close(&target, HF_OK, &err), HF_OK, "%s", err.text);
    cr_assert(holds("file", "whole"));
    cr_assert_neq(access(in("file.part"), F_OK), 0);
    hf_test_folder_remove(scratch);
}

HF_TEST(backup_target, another_file_in_the_place_of_the_scratch_file_never_gets_the_name)
{
    struct hf_backup_target target;

    scratch = hf_test_folder();
    cr_assert_eq(hf_backup_target_open(&target, in("file"), true, &err), HF_OK, "%s", err.text);
    write_all(&target, "whole");
    cr_assert_eq(unlink(in("file.part")), 0);
    close(open(in("file.part"), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    cr_assert_eq(hf_backup_target_close(&target, HF_OK, &err), HF_CONFLICT);
    cr_assert_neq(access(in("file"), F_OK), 0);
    cr_assert_eq(access(in("file.part"), F_OK), 0, "it is not this run's to remove");
    hf_test_folder_remove(scratch);
}

HF_TEST(backup_target, tidying_a_folder_leaves_a_backup_that_is_being_written)
{
    struct hf_backup_target slow;
    struct hf_backup_target quick;

    scratch = hf_test_folder();
    close(open(in("holdfast-20260106T000000Z.backup.part"), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    cr_assert_eq(hf_backup_target_open(&slow, in("holdfast-20260107T000000Z.backup"), false, &err),
                 HF_OK, "%s", err.text);
    cr_assert_eq(hf_backup_target_open(&quick, scratch, false, &err), HF_OK, "%s", err.text);
    write_all(&quick, "quick");
    cr_assert_eq(hf_backup_target_close(&quick, HF_OK, &err), HF_OK, "%s", err.text);
    cr_assert_eq(hf_backup_target_tidy(&quick, 1, &err), HF_OK, "%s", err.text);
    cr_assert_neq(access(in("holdfast-20260106T000000Z.backup.part"), F_OK), 0);
    write_all(&slow, "slow");
    cr_assert_eq(hf_backup_target_close(&slow, HF_OK, &err), HF_OK, "%s", err.text);
    cr_assert_eq(access(slow.path, F_OK), 0);
    hf_test_folder_remove(scratch);
}
