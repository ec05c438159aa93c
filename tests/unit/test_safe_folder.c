/* Folders through links: whose are followed, and how far. */
#include "tests/lib/hf_test.h"

#include "backends/common/safe_folder.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *scratch;
static struct hf_error err;

static const char *in(const char *name)
{
    static char paths[4][PATH_MAX];
    static unsigned next;
    char *path = paths[next++ % 4];

    snprintf(path, PATH_MAX, "%s/%s", scratch, name);
    return path;
}

static void begin(void)
{
    scratch = hf_test_folder();
    cr_assert_eq(mkdir(in("real"), 0755), 0);
    cr_assert_eq(mkdir(in("real/below"), 0755), 0);
}

/* Whether the folder at `path` is the one at `expected`. */
static enum hf_status leads_to(const char *path, const char *expected)
{
    struct stat there;
    struct stat wanted;
    int fd;

    enum hf_status status = hf_safe_folder(path, &fd, &err);
    if (status != HF_OK)
        return status;
    cr_assert_eq(fstat(fd, &there), 0);
    cr_assert_eq(stat(expected, &wanted), 0);
    cr_assert_eq(there.st_ino, wanted.st_ino, "%s", path);
    close(fd);
    return HF_OK;
}

HF_TEST(safe_folder, own_links_are_followed_whatever_they_say)
{
    begin();
    cr_assert_eq(symlink("real", in("near")), 0);
    cr_assert_eq(symlink(in("near"), in("far")), 0);
    cr_assert_eq(symlink("../real/./below/..", in("real/up")), 0);
    cr_assert_eq(leads_to(in("real//below/"), in("real/below")), HF_OK);
    cr_assert_eq(leads_to(in("near/below"), in("real/below")), HF_OK);
    cr_assert_eq(leads_to(in("far/below"), in("real/below")), HF_OK);
    cr_assert_eq(leads_to(in("far/up/up/below"), in("real/below")), HF_OK);
    cr_assert_eq(leads_to("/", "/"), HF_OK);
    cr_assert_eq(leads_to(in("near/gone"), ""), HF_NOT_FOUND);
    hf_test_folder_remove(scratch);
}

HF_TEST(safe_folder, a_relative_path_begins_in_the_current_folder_with_links_and_without)
{
    struct hf_safe_place place;

    begin();
    cr_assert_eq(symlink("real", in("near")), 0);
    cr_assert_eq(chdir(scratch), 0);
    cr_assert_eq(leads_to("real/below", in("real/below")), HF_OK);
    cr_assert_eq(leads_to("near/below", in("real/below")), HF_OK, "%s", err.text);
    cr_assert_eq(hf_safe_place("near", &place, &err), HF_OK, "%s", err.text);
    cr_assert_str_eq(place.name, "near");
    cr_assert_eq(faccessat(place.folder, "real/below", F_OK, 0), 0);
    close(place.folder);
    hf_test_folder_remove(scratch);
}

HF_TEST(safe_folder, a_circle_of_links_ends)
{
    begin();
    cr_assert_eq(symlink("b", in("a")), 0);
    cr_assert_eq(symlink("a", in("b")), 0);
    cr_assert_eq(leads_to(in("a/x"), ""), HF_UNAVAILABLE);
    hf_test_folder_remove(scratch);
}

HF_TEST(safe_folder, a_link_of_somebody_else_is_not_followed)
{
    begin();
    cr_assert_eq(symlink("real", in("theirs")), 0);
    if (lchown(in("theirs"), 65534, 65534) == 0) { /* only root can give one away */
        cr_assert_eq(leads_to(in("theirs/below"), ""), HF_FORBIDDEN);
        cr_assert_not_null(strstr(err.text, "65534"), "%s", err.text);
    }
    cr_assert_eq(leads_to(in("real/below"), in("real/below")), HF_OK);
    hf_test_folder_remove(scratch);
}

HF_TEST(safe_folder, a_file_with_a_second_name_is_not_opened)
{
    int fd;

    begin();
    cr_assert_eq(hf_safe_open(in("real/file"), O_WRONLY | O_CREAT, 0600, &fd, &err), HF_OK);
    close(fd);
    cr_assert_eq(hf_safe_open(in("real/file"), O_RDONLY, 0, &fd, &err), HF_OK);
    close(fd);
    cr_assert_eq(link(in("real/file"), in("second")), 0);
    cr_assert_eq(hf_safe_open(in("second"), O_WRONLY, 0, &fd, &err), HF_FORBIDDEN);
    cr_assert_eq(symlink("second", in("link")), 0);
    cr_assert_neq(hf_safe_open(in("link"), O_WRONLY, 0, &fd, &err), HF_OK);
    cr_assert_eq(hf_safe_open(in("real/below"), O_RDONLY, 0, &fd, &err), HF_FORBIDDEN);
    hf_test_folder_remove(scratch);
}
