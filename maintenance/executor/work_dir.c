/* The folder `.holdfast` on disk: its lock, its audit, and the paths in it.
 *
 * The daemon carries out plans that it finds here. So for a guarded store every step
 * makes sure that no other user can write there: the folder has to belong to the
 * process's own user and to be writable by no one else, and files are opened through
 * backends/common/safe_folder.h, which does not follow other users' links. */
#include "maintenance/executor/work_dir.h"

#include "backends/common/new_entry.h"
#include "maintenance/storage/files_folder.h"
#include "backends/common/safe_folder.h"
#include "base/date.h"
#include "base/mutant.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/files_by_uri.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum { COMMON = 0666 | HF_NEW_COMMON };
enum { LINE_MAX_SIZE = 64 * 1024 }; /* a path of the longest, every byte escaped */

/* Bytes of the path before its last slash. */
static size_t parent_size(const char *folder)
{
    const char *slash = strrchr(folder, '/');

    return slash == NULL ? 0 : (size_t)(slash - folder);
}

void hf_gc_store_init(struct hf_gc_store *store, const char *job_folder)
{
    store->guarded = false;
    store->is_new = false;
    store->lock = -1;
    store->target_lock = NULL;
    store->audit = NULL;
    snprintf(store->job_folder, sizeof store->job_folder, "%s", job_folder);
    hf_gc_store_attach(store, hf_files_folder(), job_folder);
    memcpy(store->folder, store->home, sizeof store->folder);
}

void hf_gc_store_attach(struct hf_gc_store *store, struct hf_gc_files *files,
                        const char *job_folder)
{
    store->files = files;
    snprintf(store->home, sizeof store->home, "%.*s/.holdfast", (int)parent_size(job_folder),
             job_folder);
}

bool hf_gc_store_is_remote(const struct hf_gc_store *store)
{
    return store->files != hf_files_folder();
}

/* The number that this file system gives to the process's user, found out by creating a
 * file. NFS and user namespaces may map users, so geteuid() need not be the owner of
 * what the process creates. */
static enum hf_status own_number(int folder, const char *path, uid_t *out, struct hf_error *err)
{
    struct stat st;
    char id[HF_GC_ID_SIZE];
    char name[HF_GC_ID_SIZE + 16];

    hf_gc_store_id(id);
    snprintf(name, sizeof name, "owner.%s.tmp", id);
    hf_auto_fd int fd =
        openat(folder, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return hf_safe_errno(err, path);
    enum hf_status status = fstat(fd, &st) == 0 ? HF_OK : hf_safe_errno(err, path);
    unlinkat(folder, name, 0);
    *out = st.st_uid;
    return status;
}

/* Makes sure that only this user can write to a folder. HF_FORBIDDEN: it belongs to
 * another user. Write permission of group and others is taken away. */
static enum hf_status make_own(const char *path, struct hf_error *err)
{
    struct stat st;
    uid_t own = geteuid();
    hf_auto_fd int folder = -1;

    enum hf_status status = hf_safe_folder(path, &folder, err);
    if (status != HF_OK)
        return status;
    if (fstat(folder, &st) != 0)
        status = hf_safe_errno(err, path);
    else if (st.st_uid != own)
        status = own_number(folder, path, &own, err);
    if (status == HF_OK && st.st_uid != own)
        status =
            hf_error_set(err, HF_FORBIDDEN,
                         "%s belongs to user %u, who could control what holdfastd deletes; remove "
                         "that directory, or change its owner to user %u with `chown -R`",
                         path, (unsigned)st.st_uid, (unsigned)own);
    /* A descriptor opened with O_PATH cannot be used with fchmod. */
    if (status == HF_OK && (st.st_mode & 022) != 0 &&
        fchmodat(folder, ".", st.st_mode & 0755, 0) != 0)
        status = hf_safe_errno(err, path);
    return status;
}

static bool opens_parent(const struct hf_gc_store *store, struct hf_safe_place *place,
                         struct stat *parent)
{
    return hf_safe_place(store->folder, place, NULL) == HF_OK && fstat(place->folder, parent) == 0;
}

/* Root gives a new `.holdfast` to another user, so a daemon that runs as root accepts an owner who
 * could replace that directory anyway. */
static bool root_accepts(const struct hf_gc_store *store)
{
    hf_auto_fd struct hf_safe_place place = {.folder = -1};
    struct stat parent;
    struct stat st;

    return geteuid() == 0 && opens_parent(store, &place, &parent) &&
           fstatat(place.folder, place.name, &st, AT_SYMLINK_NOFOLLOW) == 0 && st.st_uid != 0 &&
           (st.st_uid == parent.st_uid ||
            ((parent.st_mode & S_ISVTX) == 0 && (parent.st_mode & 022) != 0));
}

/* Where the sticky bit protects `.holdfast`, the daemon creates it for itself. */
static void reserve(const struct hf_gc_store *store)
{
    hf_auto_fd struct hf_safe_place place = {.folder = -1};
    struct stat parent;

    if (opens_parent(store, &place, &parent) && (parent.st_mode & S_ISVTX) != 0)
        (void)mkdirat(place.folder, place.name, 0755);
}

/* Makes .holdfast/plans. The slash at the end has the last folder made too. */
static enum hf_status open_folder(struct hf_gc_store *store, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX + 16];

    snprintf(path, sizeof path, "%s/plans/", store->folder);
    if (store->guarded)
        reserve(store);
    enum hf_status status = hf_files_folder_make(path, err);
    if (status != HF_OK || !store->guarded || root_accepts(store))
        return status;
    status = make_own(store->folder, err);
    return status == HF_OK ? make_own(path, err) : status;
}

enum hf_status hf_gc_store_file(const char *path, int flags, const char *mode, FILE **out,
                                struct hf_error *err)
{
    int fd;

    enum hf_status status = hf_safe_open(path, flags, COMMON, &fd, err);
    if (status != HF_OK)
        return status;
    *out = fdopen(fd, mode);
    if (*out != NULL)
        return HF_OK;
    close(fd);
    return hf_error_set(err, HF_NO_MEMORY, "out of memory while accessing %s", path);
}

static enum hf_status lock_take(int fd, const char *path, struct hf_error *err)
{
    struct stat st;
    bool is_locked = flock(fd, LOCK_EX | LOCK_NB) == 0;

    if (!is_locked && errno != EWOULDBLOCK)
        return hf_safe_errno(err, path);
    /* hf_gc_store_abandon of another process may have removed the file since it was opened. */
    if (!is_locked || (fstat(fd, &st) == 0 && st.st_nlink == 0))
        return hf_error_set(
            err, HF_CONFLICT,
            "another Holdfast process holds the lock on %.*s; retry when it has finished",
            (int)parent_size(path), path);
    return HF_OK;
}

/* Nothing is created behind a link that safe_folder.h does not follow. A process that may not write
 * beside the target continues with its own lock. */
static enum hf_status lock_link_target(struct hf_gc_store *store, struct hf_error *err)
{
    char target[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    hf_auto_fd int followed = -1;
    struct stat own;
    struct stat other;

    if (!hf_location_link_target(store->job_folder, target) ||
        HF_MUTANT(lock_ignores_link_target) ||
        hf_safe_folder(store->job_folder, &followed, NULL) != HF_OK ||
        hf_gc_path(path, NULL, "%.*s/.holdfast/lock", (int)parent_size(target), target) != HF_OK ||
        hf_files_folder_make(path, NULL) != HF_OK ||
        hf_gc_store_file(path, O_RDWR | O_CREAT, "r+", &store->target_lock, NULL) != HF_OK)
        return HF_OK;
    if (fstat(store->lock, &own) == 0 && fstat(fileno(store->target_lock), &other) == 0 &&
        own.st_dev == other.st_dev && own.st_ino == other.st_ino)
        return HF_OK; /* the link and its target are neighbours */
    return lock_take(fileno(store->target_lock), path, err);
}

/* Adds the remedy if this user may not write to an existing `.holdfast`. */
static enum hf_status explain(const char *folder, enum hf_status status, struct hf_error *err)
{
    struct stat st;

    if (err == NULL || status != HF_UNAVAILABLE || strstr(err->text, strerror(EACCES)) == NULL ||
        lstat(folder, &st) != 0 || st.st_uid == geteuid())
        return status;
    const struct hf_error cause = *err;
    return hf_error_set(
        err, status,
        "%.300s. `.holdfast` belongs to user %u: run the command as that user or as "
        "root, or change its owner with `chown -R`",
        cause.text, (unsigned)st.st_uid);
}

/* The new file keeps the mode, because an undo adds names that the old file was closed for. A user who
 * may not rename the log appends to it. */
static enum hf_status audit_open(struct hf_gc_store *store, struct hf_error *err)
{
    hf_auto_fd int directory = open(store->folder, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    char path[HF_GC_FILES_PATH_MAX + 16];
    struct stat old;
    const bool is_rotated = directory >= 0 &&
                            fstatat(directory, "audit", &old, AT_SYMLINK_NOFOLLOW) == 0 &&
                            S_ISREG(old.st_mode) && old.st_size > HF_GC_AUDIT_MAX &&
                            renameat(directory, "audit", directory, "audit.1") == 0;

    snprintf(path, sizeof path, "%s/audit", store->folder);
    const enum hf_status status =
        hf_gc_store_file(path, O_WRONLY | O_CREAT | O_APPEND, "a", &store->audit, err);
    if (status == HF_OK && is_rotated)
        (void)fchmod(fileno(store->audit), old.st_mode & 0777);
    return status;
}

enum hf_status hf_gc_store_open(struct hf_gc_store *store, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX + 16];
    struct stat st;

    store->is_new = lstat(store->folder, &st) != 0;
    enum hf_status status = open_folder(store, err);
    snprintf(path, sizeof path, "%s/lock", store->folder);
    if (status == HF_OK)
        status = hf_safe_open(path, O_RDWR | O_CREAT, COMMON, &store->lock, err);
    if (status != HF_OK)
        return explain(store->folder, status, err);
    status = lock_take(store->lock, path, err);
    if (status == HF_OK)
        status = lock_link_target(store, err);
    return status == HF_OK ? audit_open(store, err) : status;
}

void hf_gc_store_abandon(struct hf_gc_store *store)
{
    hf_auto_fd int directory = open(store->folder, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    struct stat audit;

    if (store->is_new && directory >= 0 && store->audit != NULL &&
        fstat(fileno(store->audit), &audit) == 0 && audit.st_size == 0 &&
        unlinkat(directory, "plans", AT_REMOVEDIR) == 0 && unlinkat(directory, "audit", 0) == 0 &&
        unlinkat(directory, "lock", 0) == 0) {
        hf_gc_store_close(store); /* NFS keeps an open file under another name */
        (void)!rmdir(store->folder);
    }
}

void hf_gc_store_close(struct hf_gc_store *store)
{
    if (store->audit != NULL)
        fclose(store->audit);
    if (store->lock >= 0)
        close(store->lock);
    if (store->target_lock != NULL)
        fclose(store->target_lock);
    store->target_lock = NULL;
    store->audit = NULL;
    store->lock = -1;
}

enum hf_status hf_gc_lock_take(struct hf_gc_lock *lock, const char *folder, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX + 8];
    struct stat st;
    int fd = -1;

    *lock = (struct hf_gc_lock){.fd = -1, .is_new = lstat(folder, &st) != 0};
    snprintf(path, sizeof path, "%s/lock", folder);
    enum hf_status status = hf_files_folder_make(path, err);
    if (status == HF_OK)
        status = hf_safe_open(path, O_RDWR | O_CREAT, COMMON, &fd, err);
    if (status != HF_OK)
        return explain(folder, status, err);
    status = lock_take(fd, path, err);
    if (status == HF_OK)
        lock->fd = fd;
    else
        close(fd);
    return status;
}

void hf_gc_lock_release(struct hf_gc_lock *lock, const char *folder)
{
    hf_auto_fd int directory =
        lock->is_new ? open(folder, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;
    bool is_removed = directory >= 0 && unlinkat(directory, "lock", 0) == 0;

    close(lock->fd);
    lock->fd = -1;
    if (is_removed)
        (void)!rmdir(folder);
}

enum hf_status hf_gc_store_audit(struct hf_gc_store *store, json_t *fields, struct hf_error *err)
{
    char when[HF_GC_TIME_SIZE];
    const char *user = getenv("USER");

    if (store->audit == NULL && store->folder[0] == '\0') {
        json_decref(fields);
        return HF_OK;
    }
    hf_date_text(hf_clock_wall_ms(), HF_DATE_RFC3339, when, sizeof when);
    json_t *object =
        json_pack("{s:s, s:s?, s:i}", "time", when, "user", user, "uid", (int)getuid());
    bool written = object != NULL && fields != NULL && json_object_update(object, fields) == 0 &&
                   json_dumpf(object, store->audit, JSON_COMPACT) == 0 &&
                   fputc('\n', store->audit) != EOF && fflush(store->audit) == 0;
    json_decref(object);
    json_decref(fields);
    return written ? HF_OK
                   : hf_error_set(err, HF_UNAVAILABLE, "cannot write %s/audit: %s", store->folder,
                                  strerror(errno));
}

void hf_gc_store_id(char out[HF_GC_ID_SIZE])
{
    char when[24];
    char more[9];

    hf_date_text(hf_clock_wall_ms(), "%Y%m%dT%H%M%SZ", when, sizeof when);
    hf_random_hex(more, 4);
    /* Runs of the same second need different IDs. Seven digits leave room for the number that a
     * batch of archives appends. */
    snprintf(out, HF_GC_ID_SIZE, "%s-%.7s", when, more);
}

bool hf_gc_store_id_is_valid(const char *id)
{
    size_t size = strlen(id);

    return size > 0 && size < HF_GC_ID_SIZE &&
           strspn(id, "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-") == size;
}

enum hf_status hf_gc_store_path(const struct hf_gc_store *store, const char *kind, const char *name,
                                const char *file, char *out, struct hf_error *err)
{
    return hf_gc_path(out, err, "%s/%s%s%s%s%s", store->folder, kind, name[0] != '\0' ? "/" : "",
                      name, file[0] != '\0' ? "/" : "", file);
}

enum hf_status hf_gc_store_trash(const char *root, bool inside, const char *id, const char *path,
                                 char *out, struct hf_error *err)
{
    size_t size = inside ? strlen(root) : parent_size(root);

    return hf_gc_path(out, err, "%.*s/.holdfast/trash/%s%s%s%s", (int)size, root, id, root + size,
                      path[0] != '\0' ? "/" : "", path);
}

enum hf_status hf_gc_store_touch(const char *path, struct hf_error *err)
{
    hf_auto_fd int fd = -1;

    enum hf_status status = hf_files_folder_make(path, err);
    if (status == HF_OK)
        status = hf_safe_open(path, O_WRONLY | O_CREAT, COMMON, &fd, err);
    return status == HF_OK ? hf_files_folder_sync(path, err) : status;
}

enum hf_status hf_gc_store_sync(FILE *file, const char *path, struct hf_error *err)
{
    if (fflush(file) != 0 || ferror(file) || fsync(fileno(file)) != 0)
        return hf_safe_errno(err, path);
    return hf_files_folder_sync(path, err);
}

enum hf_status hf_gc_store_lines(struct hf_gc_files *files, const char *path,
                                 enum hf_status (*line)(void *arg, struct hf_bytes text), void *arg,
                                 bool *out_exists, struct hf_error *err)
{
    struct hf_gc_stream *stream;
    uint8_t text[LINE_MAX_SIZE];
    size_t size = 0;
    size_t got = 1;

    enum hf_status status = files->ops->open(files, path, &stream, err);
    *out_exists = status != HF_NOT_FOUND;
    if (status != HF_OK)
        return *out_exists ? status : HF_OK;
    while (status == HF_OK && got > 0) {
        status = files->ops->read(stream, text + size, sizeof text - size, &got, err);
        size += status == HF_OK ? got : 0;
        size_t at = 0;
        while (status == HF_OK && at < size) {
            const uint8_t *end = memchr(text + at, '\n', size - at);
            if (end == NULL && got > 0 && size - at < sizeof text)
                break; /* the line continues */
            size_t length = end != NULL ? (size_t)(end - text) - at : size - at;
            status = line(arg, (struct hf_bytes){text + at, length});
            at += length + (end != NULL);
        }
        size -= at;
        memmove(text, text + at, size);
    }
    files->ops->close(stream);
    return status;
}

enum hf_status hf_gc_store_json(struct hf_gc_files *files, const char *path, json_t **out,
                                struct hf_error *err)
{
    hf_auto_buf struct hf_buf text = HF_BUF(LINE_MAX_SIZE);
    enum hf_status status = hf_files_read(files, path, &text, err);

    *out = status == HF_OK && text.size > 0
               ? json_loadb((const char *)text.data, text.size, 0, NULL)
               : NULL;
    return status == HF_TOO_LARGE ? HF_OK : status;
}
