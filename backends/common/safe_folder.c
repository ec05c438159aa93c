/* Opens a folder by its path without trusting the links on it.
 *
 *    1. openat2 with RESOLVE_NO_SYMLINKS: the kernel opens the path if no part of it is a link.
 *    2. If there is one, or the kernel or a sandbox does not know the call, the path is walked
 *       name by name, each opened within the folder before it. A link is followed if root or
 *       this process's user owns it.
 *
 * Each step works on an open handle, so a part that is exchanged meanwhile changes nothing that
 * was already checked. */
#include "backends/common/safe_folder.h"

#include "backends/common/new_entry.h"

#include <errno.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* 40 links: the limit of Linux. REST_SIZE leaves room for a link's text before the rest of the
 * path. */
enum { LINKS_MAX = 40, REST_SIZE = 3 * PATH_MAX, FOLDER_FLAGS = O_PATH | O_DIRECTORY | O_CLOEXEC };

/* Turns errno into a status. An error without a case of its own is HF_UNAVAILABLE, since it may
 * pass with time. */
enum hf_status hf_safe_errno(struct hf_error *err, const char *path)
{
    int code = errno;
    enum hf_status status = HF_UNAVAILABLE;

    if (code == ENOENT || code == ENOTDIR)
        status = HF_NOT_FOUND;
    else if (code == EEXIST || code == ENOTEMPTY)
        status = HF_EXISTS;
    else if (code == ENOMEM)
        status = HF_NO_MEMORY;
    else if (code == ENOSPC || code == EDQUOT)
        status = HF_FULL;
    return hf_error_set(err, status, "%s: %s", path, strerror(code));
}

/* -1 with errno: ELOOP means that there is a link on the way; ENOSYS, EPERM or EINVAL that the
 * kernel or a sandbox does not know openat2. */
static int open_without_links(const char *path)
{
    struct open_how how = {.flags = FOLDER_FLAGS, .resolve = RESOLVE_NO_SYMLINKS};

    return (int)syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof how);
}

/* The state of a walk: the folder that was reached, and the names that are left. */
struct way {
    const char *path; /* whole, for messages */
    int folder;
    unsigned links; /* followed so far */
    char rest[REST_SIZE];
};

/* Goes on from `folder`, and closes the one before it. */
static enum hf_status way_go_on(struct way *way, int folder, struct hf_error *err)
{
    if (folder < 0)
        return hf_safe_errno(err, way->path);
    if (way->folder >= 0)
        close(way->folder);
    way->folder = folder;
    return HF_OK;
}

/* Follows a link: its text takes the place of its name in the path. Links of other users are
 * refused: a person who may run jobs could point a deletion at any folder of this process. */
static enum hf_status way_follow(struct way *way, int link, uid_t owner, const char *after,
                                 struct hf_error *err)
{
    char target[PATH_MAX];
    char rest[REST_SIZE];

    if (owner != 0 && owner != geteuid())
        return hf_error_set(err, HF_FORBIDDEN,
                            "%s: a symbolic link in the path belongs to user %u, but only links "
                            "owned by root or user %u are followed: specify the target directory",
                            way->path, (unsigned)owner, (unsigned)geteuid());
    ssize_t size = readlinkat(link, "", target, sizeof target - 1);
    if (size < 0 || ++way->links > LINKS_MAX) {
        errno = size < 0 ? errno : ELOOP;
        return hf_safe_errno(err, way->path);
    }
    target[size] = '\0';
    int n = snprintf(rest, sizeof rest, "%s/%s", target, after);
    if (n < 0 || (size_t)n >= sizeof rest)
        return hf_error_set(err, HF_INVALID, "%s: the path is too long", way->path);
    memcpy(way->rest, rest, (size_t)n + 1);
    return rest[0] == '/' ? way_go_on(way, open("/", FOLDER_FLAGS), err) : HF_OK;
}

/* The file, which is not closed at the end of the caller any more. */
static int taken(int *fd)
{
    int file = *fd;

    *fd = -1;
    return file;
}

/* Opens the next name of the path, or follows it if it is a link. */
static enum hf_status way_step(struct way *way, struct hf_error *err)
{
    char name[NAME_MAX + 1];
    struct stat st;
    const char *at = way->rest + strspn(way->rest, "/");
    size_t size = strcspn(at, "/");
    const char *after = at + size;

    if (size >= sizeof name) {
        errno = ENAMETOOLONG;
        return hf_safe_errno(err, way->path);
    }
    memcpy(name, at, size);
    name[size] = '\0';
    hf_auto_fd int next = openat(way->folder, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (next < 0 || fstat(next, &st) != 0)
        return hf_safe_errno(err, way->path);
    if (S_ISLNK(st.st_mode))
        return way_follow(way, next, st.st_uid, after, err);
    memmove(way->rest, after, strlen(after) + 1);
    if (!S_ISDIR(st.st_mode)) {
        errno = ENOTDIR;
        return hf_safe_errno(err, way->path);
    }
    return way_go_on(way, taken(&next), err);
}

/* Walks the path name by name, from where the kernel would begin. */
static enum hf_status go_by_names(const char *path, int *out_fd, struct hf_error *err)
{
    struct way way = {.path = path, .folder = -1};
    int n = snprintf(way.rest, sizeof way.rest, "%s", path);

    if (n < 0 || (size_t)n >= sizeof way.rest)
        return hf_error_set(err, HF_INVALID, "%.200s…: the path is too long", path);
    enum hf_status status = way_go_on(&way, open(path[0] == '/' ? "/" : ".", FOLDER_FLAGS), err);
    while (status == HF_OK && way.rest[strspn(way.rest, "/")] != '\0')
        status = way_step(&way, err);
    if (status != HF_OK && way.folder >= 0)
        close(way.folder);
    if (status == HF_OK)
        *out_fd = way.folder;
    return status;
}

enum hf_status hf_safe_folder(const char *path, int *out_fd, struct hf_error *err)
{
    int fd = open_without_links(path);

    if (fd >= 0) {
        *out_fd = fd;
        return HF_OK;
    }
    if (errno != ELOOP && errno != ENOSYS && errno != EPERM && errno != EINVAL)
        return hf_safe_errno(err, path);
    return go_by_names(path, out_fd, err);
}

enum hf_status hf_safe_place(const char *path, struct hf_safe_place *out, struct hf_error *err)
{
    char folder[REST_SIZE];
    const char *slash = strrchr(path, '/');

    if (slash == NULL) {
        out->name = path;
        return hf_safe_folder(".", &out->folder, err);
    }
    if (slash - path >= (ptrdiff_t)sizeof folder)
        return hf_error_set(err, HF_INVALID, "%.200s…: the path is too long", path);
    snprintf(folder, sizeof folder, "%.*s", (int)(slash - path), path);
    out->name = slash[1] != '\0' ? slash + 1 : ".";
    return hf_safe_folder(folder[0] != '\0' ? folder : "/", &out->folder, err);
}

/* O_NONBLOCK keeps a named pipe from stopping this process. A file with a second name may be
 * another user's, linked here to have it changed or read. */
enum hf_status hf_safe_open(const char *path, int flags, mode_t mode, int *out_fd,
                            struct hf_error *err)
{
    hf_auto_fd struct hf_safe_place place = {.folder = -1};
    struct stat st;

    enum hf_status status = hf_safe_place(path, &place, err);
    if (status != HF_OK)
        return status;
    flags |= O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
    int fd = (flags & O_CREAT) != 0
                 ? hf_new_file(place.folder, place.name, flags, mode | HF_NEW_INHERITS)
                 : openat(place.folder, place.name, flags);
    if (fd < 0)
        return hf_safe_errno(err, path);
    if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_nlink > 1) {
        close(fd);
        return hf_error_set(
            err, HF_FORBIDDEN,
            "%s is not a regular file or has multiple hard links, so it is left unchanged", path);
    }
    *out_fd = fd;
    return HF_OK;
}

enum hf_status hf_safe_write(int fd, const char *path, struct hf_bytes bytes, struct hf_error *err)
{
    for (size_t at = 0; at < bytes.size;) {
        ssize_t n = write(fd, bytes.data + at, bytes.size - at);
        if (n < 0 && errno != EINTR)
            return hf_safe_errno(err, path);
        at += n > 0 ? (size_t)n : 0;
    }
    return HF_OK;
}
