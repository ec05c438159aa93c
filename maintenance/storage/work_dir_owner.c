#include "maintenance/storage/work_dir_owner.h"

#include <dirent.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <unistd.h>

enum { GROUPS_MAX = 256, ENTRIES_MAX = 1000 };

bool hf_user_is_in_group(const struct passwd *user, gid_t group)
{
    gid_t groups[GROUPS_MAX];
    int count = GROUPS_MAX;

    if (getgrouplist(user->pw_name, user->pw_gid, groups, &count) < 0)
        return false;
    for (int i = 0; i < count; i++) {
        if (groups[i] == group)
            return true;
    }
    return false;
}

/* The user of the packaged service, if it is in this group. */
static bool find_daemon_user(gid_t group, uid_t *out)
{
    struct passwd entry;
    struct passwd *found = NULL;
    char text[4096];

    if (getpwnam_r("holdfast", &entry, text, sizeof text, &found) != 0 || found == NULL ||
        !hf_user_is_in_group(&entry, group))
        return false;
    *out = entry.pw_uid;
    return true;
}

/* Whether the subdirectories that are not root's all belong to one user. */
static bool find_only_user(int directory, struct stat *out)
{
    const int fd = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *list = fd >= 0 ? fdopendir(fd) : NULL;
    const struct dirent *entry;
    bool is_only = true;
    struct stat st;

    if (list == NULL && fd >= 0)
        close(fd);
    if (list == NULL)
        return false;
    out->st_uid = 0;
    for (int i = 0; is_only && i < ENTRIES_MAX && (entry = readdir(list)) != NULL; i++) {
        if (entry->d_name[0] == '.' || fstatat(fd, entry->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0 ||
            !S_ISDIR(st.st_mode) || st.st_uid == 0)
            continue;
        is_only = out->st_uid == 0 || out->st_uid == st.st_uid;
        *out = st;
    }
    closedir(list);
    return is_only && out->st_uid != 0;
}

static bool choose_owner(int directory, struct hf_new_access *out)
{
    struct stat parent;
    struct stat job;

    if (fstat(directory, &parent) != 0 || (parent.st_mode & 022) == 0)
        return false;
    const bool is_sticky = (parent.st_mode & S_ISVTX) != 0;
    *out = (struct hf_new_access){0, parent.st_gid, parent.st_mode & 03777};
    if (!is_sticky && (parent.st_mode & 020) != 0 && find_daemon_user(parent.st_gid, &out->uid))
        return true;
    /* A volume usually belongs to root, and Flink writes to it through its group or as anyone. */
    if (parent.st_uid != 0 || !find_only_user(directory, &job))
        return false;
    out->uid = job.st_uid;
    return true;
}

bool hf_work_dir_owner(int directory, struct hf_new_access *out)
{
    return geteuid() == 0 && choose_owner(directory, out);
}

bool hf_work_dir_may_create(const char *directory)
{
    struct hf_new_access access;
    struct stat parent;

    if (geteuid() == 0)
        return true;
    const int fd = open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return false;
    const bool is_owner = choose_owner(fd, &access)
                              ? access.uid == geteuid()
                              : fstat(fd, &parent) == 0 && parent.st_uid == geteuid();
    close(fd);
    return is_owner;
}
