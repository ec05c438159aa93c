/* The start of a folder store: its folder is made or looked at, locked, and freed of what dead
 * processes left. */
#include "backends/folder/blob_folder.h"

#include "backends/common/new_entry.h"
#include "backends/common/safe_folder.h"
#include "base/log.h"
#include "base/memory.h"
#include "loop/clock.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum { ALIVE_TRIES = 20 }; /* of making tmp/<token>, which a starting process may remove */

static void alive_path(const struct hf_folder *folder, char *out)
{
    char name[64];

    snprintf(name, sizeof name, "tmp/%s", folder->token);
    hf_folder_path(folder, name, out);
}

static enum hf_status folder_refused(const char *path, int error, struct hf_error *err)
{
    if (error == EROFS)
        return hf_error_set(
            err, HF_UNAVAILABLE,
            "store: '%s' is on a read-only file system; mount it read-write, or use another path",
            path);
    return hf_error_set(err, HF_UNAVAILABLE,
                        "store: no permission to write in '%s' (%s); change its owner to the user "
                        "that runs holdfastd (uid %ld)",
                        path, strerror(error), (long)geteuid());
}

/* Checks a directory that cannot be created, for the reason in `error`. */
static enum hf_status existing_check(const char *path, int error, struct hf_error *err)
{
    struct stat st;

    if (stat(path, &st) != 0)
        return hf_error_set(
            err, HF_UNAVAILABLE,
            "store: cannot create the directory '%s': %s; create it, or use another path", path,
            strerror(error));
    if (!S_ISDIR(st.st_mode))
        return hf_error_set(err, HF_INVALID, "store: '%s' is not a directory; use another path",
                            path);
    if (access(path, R_OK | W_OK | X_OK) != 0)
        return folder_refused(path, errno, err);
    return HF_OK;
}

/* Makes the last segment of the path only. When a folder above is missing, a disk may not be
 * mounted, so the start ends with a text that says what to do. */
static enum hf_status folder_prepare(struct hf_folder *folder, struct hf_error *err)
{
    const char *path = folder->path;
    char parent[HF_FOLDER_PATH_MAX];

    if (mkdir(path, 0700) == 0) {
        hf_new_entry_give(-1, path);
        hf_folder_parent(path, parent);
        int fd = hf_folder_open(parent[0] != '\0' ? parent : "/");
        if (fd < 0 || hf_folder_flush(folder, fd, parent) != 0)
            return hf_error_set(err, HF_UNAVAILABLE, "store: cannot flush '%s': %s", parent,
                                strerror(errno));
        return HF_OK;
    }
    return existing_check(path, errno, err);
}

/* The holder has written its process id into the file, for this text. */
static enum hf_status lock_refused(const struct hf_folder *folder, int fd, bool shared,
                                   struct hf_error *err)
{
    char text[64] = "";
    ssize_t n = read(fd, text, sizeof text - 1);

    text[n > 0 ? n : 0] = '\0';
    text[strspn(text, "0123456789")] = '\0';
    if (shared)
        return hf_error_set(err, HF_EXISTS,
                            "store: '%s' is in use by a standalone holdfastd (election: "
                            "standalone, process %s); stop that process, or use another path",
                            folder->path, text[0] != '\0' ? text : "unknown");
    return hf_error_set(err, HF_EXISTS,
                        "store: '%s' is in use by another holdfastd (process %s); stop that "
                        "process, or use another path",
                        folder->path, text[0] != '\0' ? text : "unknown");
}

/* Two daemons that do not know of each other would both write the log. The kernel releases the lock
 * when the process ends, however it ends, so a crash leaves nothing to clean up. */
static enum hf_status lock_take(struct hf_folder *folder, bool shared, struct hf_error *err)
{
    char path[HF_FOLDER_PATH_MAX];
    char text[64];

    hf_folder_path(folder, "lock", path);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 && errno == ENOSPC) /* no inode or block left for a first start */
        return hf_error_set(err, HF_FULL, "store: the disk of '%s' is full; free some space",
                            folder->path);
    if (fd < 0)
        return folder_refused(path, errno, err);
    hf_new_entry_give(fd, path);
    if (flock(fd, (shared ? LOCK_SH : LOCK_EX) | LOCK_NB) != 0) {
        int error = errno;
        enum hf_status status =
            error == EWOULDBLOCK
                ? lock_refused(folder, fd, shared, err)
                : hf_error_set(err, HF_UNAVAILABLE,
                               "store: cannot lock '%s': %s; the file system must support flock",
                               path, strerror(error));
        close(fd);
        return status;
    }
    folder->lock_fd = fd;
    int n = shared ? 0 : snprintf(text, sizeof text, "%ld\n", (long)getpid());
    if (ftruncate(fd, 0) != 0 || write(fd, text, (size_t)n) != n) {
        /* The text is for people only; a full disk must not keep the daemon from starting. */
    }
    return HF_OK;
}

/* Makes and locks tmp/<token>, which shows other replicas that the files tmp/<token>-<n> are in
 * use. A replica that starts at the same time may see the file before it is locked, take it for a
 * dead process's, and remove it: then another token is tried. */
static enum hf_status alive_take(struct hf_folder *folder, struct hf_error *err)
{
    char path[HF_FOLDER_PATH_MAX];
    struct stat st;
    int error = EAGAIN;

    for (int tries = 0; tries < ALIVE_TRIES; tries++) {
        hf_random_hex(folder->token, 16);
        alive_path(folder, path);
        int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0)
            return hf_error_set(err, hf_folder_is_full(errno) ? HF_FULL : HF_UNAVAILABLE,
                                "store: cannot create the file '%s': %s", path, strerror(errno));
        hf_new_entry_give(fd, path);
        if (flock(fd, LOCK_EX | LOCK_NB) == 0 && fstat(fd, &st) == 0 && st.st_nlink == 1) {
            folder->alive_fd = fd;
            return HF_OK;
        }
        error = errno;
        unlink(path);
        close(fd);
    }
    return hf_error_set(err, HF_UNAVAILABLE,
                        "store: cannot lock '%s': %s; the file system must support flock", path,
                        strerror(error));
}

/* Whether the process that made the temporary file `name` lives: it holds the lock on the file that
 * is called like the first 32 characters. */
static bool temp_is_in_use(int tmp_fd, const char *name)
{
    char token[33];

    snprintf(token, sizeof token, "%s", name);
    hf_auto_fd int fd = openat(tmp_fd, token, O_RDWR | O_CLOEXEC);
    return fd < 0 ? errno != ENOENT : flock(fd, LOCK_SH | LOCK_NB) != 0;
}

/* Removes what dead processes left in tmp/. A daemon that stands alone holds the lock of the
 * folder, so everything there is a dead one's; among replicas the lock on tmp/<token> decides.
 * Those lock files go last: without them, their owner's other files would look dead too. */
static enum hf_status temp_prepare(struct hf_folder *folder, bool shared, struct hf_error *err)
{
    char path[HF_FOLDER_PATH_MAX];
    struct dirent *entry;

    hf_folder_path(folder, "tmp", path);
    if (mkdir(path, 0700) == 0)
        hf_new_entry_give(-1, path);
    else if (errno != EEXIST)
        return hf_error_set(err, hf_folder_is_full(errno) ? HF_FULL : HF_UNAVAILABLE,
                            "store: cannot create the directory '%s': %s", path, strerror(errno));
    DIR *dir = opendir(path);
    if (dir == NULL)
        return folder_refused(path, errno, err);
    while ((entry = readdir(dir)) != NULL) {
        const char *name = entry->d_name;
        bool has_token = strspn(name, "0123456789abcdef") == 32 && strlen(name) > 32;
        if (strspn(name, "0123456789abcdef") == 32 && strlen(name) == 32)
            continue; /* a lock: goes after its files, below */
        bool ours = has_token || (name[0] >= '0' && name[0] <= '9');
        if (ours && !(shared && has_token && temp_is_in_use(dirfd(dir), name)))
            unlinkat(dirfd(dir), name, 0);
    }
    rewinddir(dir);
    while ((entry = readdir(dir)) != NULL) {
        const char *name = entry->d_name;
        if (strspn(name, "0123456789abcdef") == 32 && strlen(name) == 32 &&
            !(shared && temp_is_in_use(dirfd(dir), name)))
            unlinkat(dirfd(dir), name, 0);
    }
    closedir(dir);
    return shared ? alive_take(folder, err) : HF_OK;
}

static enum hf_status folder_init(struct hf_folder *folder, const char *path, struct hf_error *err)
{
    size_t size = hf_path_size(path, 1);

    folder->lock_fd = -1;
    folder->alive_fd = -1;
    pthread_mutex_init(&folder->lock, NULL);
    if (path[0] != '/')
        return hf_error_set(err, HF_INVALID,
                            "store: '%s' is not an absolute path; use file:///path", path);
    if (size >= sizeof folder->path)
        return hf_error_set(err, HF_INVALID, "store: the path is longer than %zu bytes",
                            sizeof folder->path - 1);
    memcpy(folder->path, path, size);
    return HF_OK;
}

/* The order matters: nothing in tmp/ may be touched before the lock of the folder is held. */
enum hf_status hf_folder_claim(struct hf_folder *folder, const char *path, bool shared,
                               struct hf_error *err)
{
    enum hf_status status = folder_init(folder, path, err);
    if (status == HF_OK)
        status = folder_prepare(folder, err);
    if (status == HF_OK)
        status = lock_take(folder, shared, err);
    if (status == HF_OK)
        status = temp_prepare(folder, shared, err);
    if (status != HF_OK)
        return status;
    hf_folder_spares_begin(folder, shared);
    hf_folder_space_make(folder, true);
    if (atomic_load(&folder->ballast_is_out))
        hf_log_warn("blob.no_ballast", "folder=%s bytes=%" PRIu64 " effect=%s",
                    hf_log_quote(folder->path).text, folder->ballast_bytes,
                    "\"only writes that free space are accepted until the reserved space can be "
                    "allocated\"");
    return HF_OK;
}

enum hf_status hf_folder_inspect(struct hf_folder *folder, const char *path, bool shared,
                                 struct hf_error *err)
{
    char other[HF_FOLDER_PATH_MAX];

    enum hf_status status = folder_init(folder, path, err);
    if (status != HF_OK)
        return status;
    hf_folder_parent(folder->path, other);
    if (access(folder->path, F_OK) != 0 && errno == ENOENT &&
        access(other[0] != '\0' ? other : "/", W_OK | X_OK) == 0)
        return HF_OK;
    status = existing_check(folder->path, errno, err);
    if (status != HF_OK || shared)
        return status;
    hf_folder_path(folder, "lock", other);
    hf_auto_fd int fd = open(other, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return lock_refused(folder, fd, false, err);
    return HF_OK;
}

void hf_folder_release(struct hf_folder *folder)
{
    char path[HF_FOLDER_PATH_MAX];

    hf_folder_spares_clear(folder);
    for (unsigned i = 0; i < HF_FOLDER_KNOWN_MAX; i++)
        hf_free(folder->known[i]);
    if (folder->alive_fd >= 0) {
        alive_path(folder, path);
        unlink(path);
        close(folder->alive_fd);
    }
    if (folder->lock_fd >= 0)
        close(folder->lock_fd);
    pthread_mutex_destroy(&folder->lock);
}
