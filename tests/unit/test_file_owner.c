/* The error for a store that this user may not use: it names the owner and the remedy. */
#include "tests/lib/hf_test.h"

#include "backends/folder/file_owner.h"

#include <stdio.h>
#include <string.h>

static const char *refused(const char *path)
{
    static struct hf_error err;

    hf_file_owner_refused("/srv/store", path, &err);
    cr_assert_eq(err.status, HF_UNAVAILABLE);
    return err.text;
}

HF_TEST(file_owner, the_nearest_folder_that_can_be_looked_at_is_named)
{
    const char *folder = hf_test_folder();
    char path[256];

    snprintf(path, sizeof path, "%s/gone/below", folder);
    cr_assert_not_null(strstr(refused(path), folder), "%s", refused(path));
    cr_assert_null(strstr(refused(path), "gone"), "%s", refused(path));
    cr_assert_not_null(strstr(refused("/gone/below"), "'/'"), "%s", refused("/gone/below"));
    hf_test_folder_remove(folder);
}

HF_TEST(file_owner, of_a_path_without_any_such_folder_no_owner_is_told)
{
    cr_assert_null(strstr(refused("gone"), "belongs to"), "%s", refused("gone"));
    cr_assert_not_null(strstr(refused("gone"), "execute permission on its parent"), "%s",
                       refused("gone"));
}
