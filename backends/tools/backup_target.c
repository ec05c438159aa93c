#include "backends/tools/backup_target.h"

#include "backends/common/new_entry.h"
#include "backends/common/safe_folder.h"
#include "base/date.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* Of a file in a folder: the time in it makes the order of names that of age. */
#define NAME_BEFORE "holdfast-"
#define NAME_AFTER ".backup"
#define PART ".part"

static enum hf_status file_failed(struct hf_error *err, const char *path, const char *what)
{
    int error = errno;

    return hf_error_set(err, error == ENOSPC || error == EDQUOT ? HF_FULL : HF_UNAVAILABLE,
                        "%s %.300s: %s", what, path, strerror(error));
}

static enum hf_status no_directory(const char *path, struct hf_error *err)
{
    return hf_error_set(err, HF_NOT_FOUND, "the directory '%.300s' does not exist; create it first",
                        path);
}

static bool is_pipe(const struct hf_backup_target *t)
{
    return strcmp(t->path, "-") == 0;
}

static enum hf_status target_name(struct hf_backup_target *t, const char *given,
                                  struct hf_error *err)
{
    struct stat st;
    char name[64] = "";
    size_t size = strlen(given);
    uint64_t now_ms = (uint64_t)time(NULL) * 1000;

    t->in_folder = stat(given, &st) == 0 && S_ISDIR(st.st_mode);
    if (!t->in_folder && (size == 0 || given[size - 1] == '/'))
        return no_directory(given, err);
    if (t->in_folder)
        hf_date_text(now_ms, NAME_BEFORE "%Y%m%dT%H%M%SZ" NAME_AFTER, name, sizeof name);
    int n = snprintf(t->path, sizeof t->path, "%s%s%s", given,
                     t->in_folder && given[size - 1] != '/' ? "/" : "", name);
    if (n >= (int)sizeof t->path)
        return hf_error_set(err, HF_INVALID, "the path is too long");
    snprintf(t->part, sizeof t->part, "%s" PART, t->path);
    snprintf(t->folder, sizeof t->folder, "%s", t->path);
    char *slash = strrchr(t->folder, '/');
    if (slash == NULL)
        snprintf(t->folder, sizeof t->folder, ".");
    else
        slash[slash == t->folder] = '\0';
    return HF_OK;
}

static enum hf_status there_already(const struct hf_backup_target *t, struct hf_error *err)
{
    return hf_error_set(err, HF_EXISTS,
                        "%.300s already exists; choose another name or use --overwrite", t->path);
}

/* A run holds a lock on its scratch file. The kernel releases it however the run ends, so what a
 * killed one has left is not locked. */
static bool part_is_in_use(int folder, const char *name)
{
    hf_auto_fd int fd = openat(folder, name, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

    return fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

/* Whether the scratch file is still the one that this run writes. Another run takes it away where
 * the file system has no locks, or when both begin at the same moment. */
static bool part_is_own(const struct hf_backup_target *t)
{
    struct stat own;
    struct stat there;

    return fstat(t->fd, &own) == 0 && lstat(t->part, &there) == 0 && own.st_dev == there.st_dev &&
           own.st_ino == there.st_ino;
}

static enum hf_status part_refused(const struct hf_backup_target *t, struct hf_error *err)
{
    return hf_error_set(
        err, HF_CONFLICT,
        "another backup is being written to %.300s; wait until it finishes or choose another name",
        t->path);
}

/* Makes the scratch file, in the place of one that a killed run has left. */
static enum hf_status part_make(struct hf_backup_target *t, struct hf_error *err)
{
    if (unlink(t->part) != 0 && errno != ENOENT)
        return file_failed(err, t->part, "cannot delete");
    t->fd = open(t->part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (t->fd < 0)
        return errno == EEXIST ? part_refused(t, err) : file_failed(err, t->part, "cannot write");
    hf_new_entry_give(t->fd, t->part);
    int locked = flock(t->fd, LOCK_EX);
    (void)locked; /* without locks part_is_own has to do */
    return HF_OK;
}

enum hf_status hf_backup_target_check(struct hf_backup_target *t, const char *given,
                                      bool overwrites, struct hf_error *err)
{
    struct stat st;

    *t = (struct hf_backup_target){.overwrites = overwrites, .fd = STDOUT_FILENO};
    if (strcmp(given, "-") == 0) {
        snprintf(t->path, sizeof t->path, "-");
        return HF_OK;
    }
    enum hf_status status = target_name(t, given, err);
    if (status != HF_OK)
        return status;
    if (!overwrites && lstat(t->path, &st) == 0)
        return there_already(t, err);
    if (access(t->folder, W_OK | X_OK) != 0)
        return errno == ENOENT ? no_directory(t->folder, err)
                               : file_failed(err, t->part, "cannot write");
    return part_is_in_use(AT_FDCWD, t->part) ? part_refused(t, err) : HF_OK;
}

enum hf_status hf_backup_target_open(struct hf_backup_target *t, const char *given, bool overwrites,
                                     struct hf_error *err)
{
    enum hf_status status = hf_backup_target_check(t, given, overwrites, err);

    return status != HF_OK || is_pipe(t) ? status : part_make(t, err);
}

enum hf_status hf_backup_target_begin(struct hf_backup_target *t, struct hf_error *err)
{
    if (t->reader.offset > 0 && is_pipe(t))
        return hf_error_set(
            err, HF_INVALID,
            "the backup was interrupted and cannot be restarted on a pipe; run the command again");
    if (t->reader.offset > 0 && (ftruncate(t->fd, 0) != 0 || lseek(t->fd, 0, SEEK_SET) != 0))
        return file_failed(err, t->part, "cannot write");
    hf_backup_reader_release(&t->reader);
    return hf_backup_reader_init(&t->reader, NULL)
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory while writing the backup");
}

enum hf_status hf_backup_target_write(struct hf_backup_target *t, struct hf_bytes bytes,
                                      struct hf_error *err)
{
    enum hf_status status = hf_backup_read(&t->reader, bytes, err);

    while (status == HF_OK && bytes.size > 0) {
        ssize_t n = write(t->fd, bytes.data, bytes.size);
        if (n < 0 && errno != EINTR)
            return file_failed(err, is_pipe(t) ? "standard output" : t->part, "cannot write");
        size_t taken = n > 0 ? (size_t)n : 0;
        bytes = (struct hf_bytes){bytes.data + taken, bytes.size - taken};
    }
    return status;
}

/* link() refuses a name that is taken, in one step with giving it. Some file systems have no links;
 * there the look before has to do. */
static int name_give(const struct hf_backup_target *t)
{
    if (t->overwrites)
        return rename(t->part, t->path);
    if (link(t->part, t->path) == 0)
        return unlink(t->part);
    if (errno == EEXIST || access(t->path, F_OK) == 0) {
        errno = EEXIST;
        return -1;
    }
    return rename(t->part, t->path);
}

static enum hf_status folder_flush(const char *path, struct hf_error *err)
{
    hf_auto_fd int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd < 0 || fsync(fd) != 0 ? file_failed(err, path, "cannot flush") : HF_OK;
}

/* The lock goes with the descriptor. So that is closed last: a scratch file without a lock may be
 * removed by others. */
enum hf_status hf_backup_target_close(struct hf_backup_target *t, enum hf_status status,
                                      struct hf_error *err)
{
    if (status == HF_OK)
        status = hf_backup_read_end(&t->reader, err);
    hf_backup_reader_release(&t->reader);
    if (is_pipe(t))
        return status;
    if (status == HF_OK && fsync(t->fd) != 0)
        status = file_failed(err, t->part, "cannot flush");
    bool is_own = part_is_own(t);
    if (status == HF_OK && !is_own)
        status = hf_error_set(
            err, HF_CONFLICT,
            "%.300s was removed or replaced before the backup was complete; run the command again",
            t->part);
    if (status == HF_OK && name_give(t) != 0)
        status =
            errno == EEXIST ? there_already(t, err) : file_failed(err, t->path, "cannot create");
    if (status != HF_OK && is_own)
        unlink(t->part);
    close(t->fd);
    return status == HF_OK ? folder_flush(t->folder, err) : status;
}

/* ---------------------------------------------------------------------------- old ones */

enum kind { OTHER, WHOLE, CUT };

static enum kind kind_of(const char *name)
{
    if (strncmp(name, NAME_BEFORE, strlen(NAME_BEFORE)) != 0)
        return OTHER;
    name += strlen(NAME_BEFORE);
    name += strspn(name, "0123456789TZ");
    return strcmp(name, NAME_AFTER) == 0 ? WHOLE : strcmp(name, NAME_AFTER PART) == 0 ? CUT : OTHER;
}

/* Replaces `name` with the next older backup other than `own`, or with "" if there is none. */
static void next_older(DIR *folder, const char *own, char name[NAME_MAX + 1])
{
    char best[NAME_MAX + 1] = "";
    struct dirent *entry;

    rewinddir(folder);
    while ((entry = readdir(folder)) != NULL) {
        const char *other = entry->d_name;
        if (kind_of(other) == WHOLE && strcmp(other, own) != 0 && strcmp(other, name) < 0 &&
            strcmp(other, best) > 0)
            snprintf(best, sizeof best, "%s", other);
    }
    memcpy(name, best, sizeof best);
}

enum hf_status hf_backup_target_expired(const struct hf_backup_target *t, unsigned long keep,
                                        hf_backup_visit_fn visit, void *arg, struct hf_error *err)
{
    const char *own = strrchr(t->path, '/') + 1;
    char oldest_kept[NAME_MAX + 1] = NAME_BEFORE "~"; /* sorts after every backup */
    char path[PATH_MAX + NAME_MAX + 2];
    enum hf_status status = HF_OK;
    struct dirent *entry;
    DIR *folder = opendir(t->folder);

    if (folder == NULL)
        return file_failed(err, t->folder, "cannot list");
    for (unsigned long kept = 1; kept < keep && oldest_kept[0] != '\0'; kept++)
        next_older(folder, own, oldest_kept);
    rewinddir(folder);
    while (status == HF_OK && (entry = readdir(folder)) != NULL) {
        const char *name = entry->d_name;
        enum kind kind = kind_of(name);
        snprintf(path, sizeof path, "%s/%s", t->folder, name);
        if ((kind == WHOLE && strcmp(name, own) != 0 && strcmp(name, oldest_kept) < 0) ||
            (kind == CUT && !part_is_in_use(dirfd(folder), name)))
            status = visit(arg, path, err);
    }
    closedir(folder);
    return status;
}

static enum hf_status delete_file(void *arg, const char *path, struct hf_error *err)
{
    (void)arg;
    return unlink(path) == 0 ? HF_OK : file_failed(err, path, "cannot delete");
}

enum hf_status hf_backup_target_tidy(const struct hf_backup_target *t, unsigned long keep,
                                     struct hf_error *err)
{
    return hf_backup_target_expired(t, keep, delete_file, NULL, err);
}
