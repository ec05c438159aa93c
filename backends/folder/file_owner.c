#include "backends/folder/file_owner.h"

#include <errno.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* "root", or "1234" for a user without a name: chown takes both. */
static const char *name_of(uid_t uid, char *out, size_t size)
{
    struct passwd entry;
    struct passwd *found = NULL;
    char text[4096];

    if (getpwuid_r(uid, &entry, text, sizeof text, &found) == 0 && found != NULL)
        snprintf(out, size, "%s", found->pw_name);
    else
        snprintf(out, size, "%lu", (unsigned long)uid);
    return out;
}

/* Cuts the path down to the part nearest to its end that can be looked at: what lies in a folder
 * that keeps us out cannot. False: there is none. */
static bool path_look(char *path, struct stat *st)
{
    while (stat(path, st) != 0) {
        char *slash = strrchr(path, '/');
        if (slash == NULL || strcmp(path, "/") == 0)
            return false;
        slash[slash == path] = '\0';
    }
    return true;
}

void hf_file_owner_refused(const char *store, const char *path, struct hf_error *err)
{
    char at[PATH_MAX];
    char owner[64];
    char own[64];
    struct stat st;

    snprintf(at, sizeof at, "%s", path);
    name_of(geteuid(), own, sizeof own);
    if (!path_look(at, &st))
        hf_error_set(
            err, HF_UNAVAILABLE,
            "no permission for '%s': give user %s execute permission on its parent directory", path,
            own);
    else if (st.st_uid == geteuid())
        hf_error_set(err, HF_UNAVAILABLE, "no permission for '%s': chmod -R u+rwX '%s'", at, store);
    else
        hf_error_set(err, HF_UNAVAILABLE,
                     "no permission for '%s', which belongs to %s; holdfastd may have been run as "
                     "that user. Restore the store's owner: chown -R %s '%s'",
                     at, name_of(st.st_uid, owner, sizeof owner), own, store);
}
