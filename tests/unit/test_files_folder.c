/* Files in a folder that other hosts have mounted as well. */
#include "tests/lib/hf_test.h"

#include "maintenance/storage/files_folder.h"
#include "base/bytes.h"

#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

static void write_text(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");

    cr_assert_not_null(file);
    fputs(text, file);
    cr_assert_eq(fclose(file), 0);
}

static bool holds(const char *path, const char *text)
{
    char bytes[64] = "";
    FILE *file = fopen(path, "re");

    if (file == NULL)
        return false;
    size_t size = fread(bytes, 1, sizeof bytes - 1, file);
    fclose(file);
    return size == strlen(text) && memcmp(bytes, text, size) == 0;
}

/* Without /proc a file cannot be written without a name first, as on NFS. Only root can take it
 * away, for this test's process alone. */
static bool proc_hide(void)
{
    return unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
           mount("none", "/proc", "tmpfs", 0, NULL) == 0;
}

HF_TEST(files_folder, a_process_of_the_same_id_on_another_host_keeps_its_temporary_file)
{
    const char *folder = hf_test_folder();
    char path[PATH_MAX];
    char other[PATH_MAX + 32];
    struct hf_error err = {0};

    snprintf(path, sizeof path, "%s/name", folder);
    snprintf(other, sizeof other, "%s.%ld.tmp", path, (long)getpid());
    write_text(other, "of another host");
    bool is_hidden = proc_hide();
    enum hf_status status =
        hf_files_folder_create(path, HF_BYTES_OF_STRING("own"), HF_FILES_PRIVATE, &err);
    if (is_hidden)
        cr_assert_eq(umount("/proc"), 0);
    cr_assert_eq(status, HF_OK, "%s", err.text);
    cr_assert(holds(path, "own"));
    cr_assert(holds(other, "of another host"));
    hf_test_folder_remove(folder);
}
