#include "backends/common/new_entry.h"

#include "loop/thread.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Root creates a directory with this mode, and changes only a directory that has it. The owner of
 * the parent therefore gains nothing by renaming another directory to the new name. */
enum { UNFINISHED = S_ISVTX | 0500 };

/* What a new entry gets from its directory. `mode` is in addition to what the umask allows. */
static struct hf_new_access inherited(int directory, mode_t mode)
{
    struct hf_new_access access = {geteuid(), (gid_t)-1, 0};
    struct stat st;

    if (fstat(directory, &st) != 0)
        return access;
    const bool is_shared = st.st_uid != access.uid || (st.st_mode & 022) != 0;
    if ((mode & 077) != 0 && ((st.st_mode & S_ISVTX) == 0 || (mode & HF_NEW_COMMON) != 0) &&
        (is_shared || (mode & HF_NEW_INHERITS) != 0))
        access = (struct hf_new_access){access.uid, st.st_gid, st.st_mode & 03777};
    if (access.uid == 0 && st.st_uid != 0)
        access = (struct hf_new_access){st.st_uid, st.st_gid, access.mode};
    return access;
}

/* Updates `st` with what was permitted. */
static void owner_set(int fd, const struct hf_new_access *access, struct stat *st)
{
    if (geteuid() == 0 && st->st_uid != access->uid && fchown(fd, access->uid, (gid_t)-1) == 0)
        st->st_uid = access->uid;
    if (access->gid != (gid_t)-1 && st->st_gid != access->gid &&
        fchown(fd, (uid_t)-1, access->gid) == 0)
        st->st_gid = access->gid;
}

/* The systemd unit forbids setting the set-group-ID bit. */
static void mode_set(int fd, const struct stat *st, mode_t mode)
{
    if ((st->st_mode & 07777) != mode && fchmod(fd, mode) != 0 &&
        (st->st_mode & 0777) != (mode & 0777))
        (void)fchmod(fd, mode & 0777);
}

static void access_add(int fd, const struct hf_new_access *access, mode_t bits)
{
    struct stat st;

    if (fstat(fd, &st) != 0)
        return;
    owner_set(fd, access, &st);
    mode_set(fd, &st, (st.st_mode & 07777) | (access->mode & bits));
}

void hf_new_file_set(int fd, const struct hf_new_access *access)
{
    mode_t mode = access->mode;
    struct stat st;

    if (fstat(fd, &st) != 0)
        return;
    owner_set(fd, access, &st);
    if (st.st_uid != access->uid)
        mode |= st.st_gid == access->gid ? (mode & 0700) >> 3 : st.st_mode & 0777;
    mode_set(fd, &st, mode);
}

int hf_new_file(int directory, const char *name, int flags, mode_t mode)
{
    const bool is_reopened = (flags & (O_CREAT | O_EXCL)) == O_CREAT;
    int fd = -1;

    flags |= O_CLOEXEC;
    /* Another process can create or remove the file between the two calls. */
    for (int tries = 0; fd < 0; tries++) {
        if (is_reopened &&
            ((fd = openat(directory, name, flags & ~O_CREAT)) >= 0 || errno != ENOENT))
            return fd;
        fd = openat(directory, name, is_reopened ? flags | O_EXCL : flags, mode & 0777);
        if (fd < 0 && (!is_reopened || errno != EEXIST || tries == 8))
            return -1;
    }
    const struct hf_new_access access = inherited(directory, mode);
    access_add(fd, &access, is_reopened ? 0666 : 0444);
    return fd;
}

/* ---------------------------------------------------------------------------- directories */

struct making {
    int directory;
    const char *name;
    mode_t mode;
    mode_t granted;
    bool is_tried;
    int error;
};

static void make_with_own_umask(void *arg)
{
    struct making *m = arg;

    m->is_tried = unshare(CLONE_FS) == 0;
    if (!m->is_tried)
        return;
    umask(umask(0777) & ~m->granted);
    m->error = mkdirat(m->directory, m->name, m->mode) == 0 ? 0 : errno;
}

/* A later chmod can lose the set-group-ID bit, which passes on the group: Linux clears it for a user
 * outside that group. Such a directory is therefore created by a thread with its own umask.
 * Containers often forbid that, and get the chmod. */
static int make(int directory, const char *name, mode_t mode, mode_t granted)
{
    struct making m = {directory, name, mode, granted & 0777, false, 0};
    struct hf_thread thread;

    if ((granted & S_ISGID) != 0 && hf_thread_start(&thread, make_with_own_umask, &m))
        hf_thread_join(&thread);
    if (!m.is_tried)
        return mkdirat(directory, name, mode);
    errno = m.error;
    return m.error == 0 ? 0 : -1;
}

static int directory_open(int directory, const char *name)
{
    return openat(directory, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

bool hf_new_directory_is_unfinished(const struct stat *st)
{
    return S_ISDIR(st->st_mode) && (st->st_mode & (S_ISVTX | 0777)) == UNFINISHED && geteuid() == 0;
}

static bool is_taken(int directory, const char *name)
{
    struct stat st;
    const bool exists = fstatat(directory, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
                        !hf_new_directory_is_unfinished(&st);

    errno = exists ? EEXIST : 0;
    return exists;
}

int hf_new_directory_as(int directory, const char *name, const struct hf_new_access *access)
{
    const bool is_root = geteuid() == 0;
    struct hf_new_access wanted = *access;
    struct stat st;

    wanted.mode |= 0700;
    if (is_taken(directory, name) ||
        (is_root ? mkdirat(directory, name, UNFINISHED) != 0 && errno != EEXIST
                 : make(directory, name, wanted.mode & 0777, wanted.mode) != 0))
        return -1;
    const int fd = directory_open(directory, name);
    if (fd < 0)
        return 0;
    /* Some file systems drop the sticky bit. */
    if (!is_root || (fstat(fd, &st) == 0 && (st.st_mode & 0777) == (UNFINISHED & 0777)))
        hf_new_file_set(fd, &wanted);
    close(fd);
    return 0;
}

int hf_new_directory(int directory, const char *name, mode_t mode)
{
    const mode_t plain = (mode & 0777) | (mode & 0444) >> 2;

    if (is_taken(directory, name))
        return -1;
    struct hf_new_access access = inherited(directory, mode);
    if ((access.mode & S_ISVTX) != 0)
        access.mode &= S_ISGID | 0755;
    if (geteuid() == 0 && (access.uid != 0 || access.mode != 0)) {
        access.mode = access.mode != 0 ? access.mode : plain & 0755;
        return hf_new_directory_as(directory, name, &access);
    }
    if (make(directory, name, plain, access.mode) != 0)
        return -1;
    const int fd = access.mode != 0 ? directory_open(directory, name) : -1;
    if (fd >= 0) {
        access_add(fd, &access, 0777);
        close(fd);
    }
    return 0;
}

/* ---------------------------------------------------------------------------- by path */

/* The entry is opened again without following a link, so that root gives away no other file. */
void hf_new_entry_give(int fd, const char *path)
{
    char parent[PATH_MAX];
    const char *slash = strrchr(path, '/');
    struct stat own;
    struct stat st;

    if (geteuid() != 0)
        return;
    snprintf(parent, sizeof parent, "%.*s.", slash != NULL ? (int)(slash + 1 - path) : 0, path);
    if (stat(parent, &st) != 0 || st.st_uid == 0)
        return;
    const int entry = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (entry < 0)
        return;
    struct stat named;
    if (fstat(entry, &named) == 0 && (fd < 0 ? S_ISDIR(named.st_mode)
                                             : fstat(fd, &own) == 0 && own.st_dev == named.st_dev &&
                                                   own.st_ino == named.st_ino && own.st_nlink == 1))
        (void)!fchownat(entry, "", st.st_uid, st.st_gid, AT_EMPTY_PATH);
    close(entry);
}
