/* The file system for garbage collection. Users of Flink may write to these folders while this
 * process, often with more rights than theirs, removes files there. So no path is handed to the
 * kernel as a whole: every folder is opened segment by segment without following links
 * (safe_folder.h), and each call works on an entry of that open folder. A link that is put in the
 * way leads to an error, never elsewhere.
 *
 * A create writes a file without a name (O_TMPFILE), flushes it, links it to its name if that is
 * free, and flushes the folder. Where the file system knows no such files (NFS), a temporary name
 * takes their place. */
#include "maintenance/storage/files_folder.h"

#include "backends/common/new_entry.h"
#include "backends/common/safe_folder.h"
#include "base/bytes.h"
#include "base/memory.h"
#include "base/uri.h"
#include "gc/paths.h"
#include "loop/background.h"
#include "loop/clock.h"
#include "maintenance/storage/access.h"
#include "maintenance/storage/activity.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/destructive.h"
#include "maintenance/storage/work_dir_owner.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    DEPTH_MAX = 32, /* folders within each other */
    /* A long file is flushed in parts, so that no single call looks like a hung mount. */
    FLUSH_BYTES = 256 * 1024 * 1024,
    SHARED = 0666, /* as far as the umask goes */
};

struct hf_gc_stream {
    int fd;
};

/* State of one listing. All levels share one path: each appends the name of its entry and cuts it
 * off again. */
struct walk {
    char path[HF_GC_FILES_PATH_MAX]; /* of the folder at hand */
    size_t root;                     /* size of the part that is not told to the visitor */
    bool deep;
    hf_gc_visit visit;
    void *arg;
    struct hf_error *err;
};

static enum hf_status place_open(const char *path, struct hf_safe_place *out, struct hf_error *err)
{
    enum hf_status status = hf_safe_place(path, out, err);

    return status == HF_OK ? hf_confinement_check_open(path, out->folder, out->name, err) : status;
}

static void entry_of(const struct stat *st, struct hf_gc_entry *entry)
{
    entry->kind = S_ISREG(st->st_mode)   ? HF_GC_FILE
                  : S_ISDIR(st->st_mode) ? HF_GC_DIRECTORY
                                         : HF_GC_OTHER;
    entry->size = S_ISREG(st->st_mode) ? (uint64_t)st->st_size : 0;
    entry->modified_ms =
        (uint64_t)st->st_mtim.tv_sec * 1000 + (uint64_t)st->st_mtim.tv_nsec / 1000000;
    entry->is_archived = false;
}

/* The path below the listed folder; "" for the folder itself. */
static const char *walk_path(const struct walk *walk)
{
    const char *path = walk->path + walk->root;

    return *path == '/' ? path + 1 : path;
}

static enum hf_status walk_visit(struct walk *walk, const struct stat *st)
{
    struct hf_gc_entry entry;

    entry_of(st, &entry);
    entry.path = walk_path(walk);
    hf_activity_add(HF_ACTIVITY_LISTED, 1);
    return walk->visit(walk->arg, &entry);
}

static enum hf_status walk_folder(struct walk *walk, int folder, int depth);

/* Visits the entry at walk->path, whose last segment is `name`, or enters it in a deep listing. An entry that
 * was deleted meanwhile is skipped, except for a chk-N, which shows that a job has replaced a checkpoint. */
static enum hf_status walk_entry(struct walk *walk, int folder, const char *name, int depth)
{
    struct stat st;
    uint64_t id;

    if (fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
        if (errno != ENOENT)
            return hf_safe_errno(walk->err, walk->path);
        if (walk->deep || !hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id))
            return HF_OK;
        st = (struct stat){.st_mode = S_IFDIR};
    }
    if (!walk->deep || !S_ISDIR(st.st_mode))
        return walk_visit(walk, &st);
    int below = openat(folder, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (below < 0)
        return errno == ENOENT ? HF_OK : hf_safe_errno(walk->err, walk->path);
    return walk_folder(walk, below, depth + 1);
}

/* Goes through the open folder at walk->path, and closes it. A deep listing tells of an empty
 * folder, so that its caller can remove it. */
static enum hf_status walk_folder(struct walk *walk, int folder, int depth)
{
    size_t size = strlen(walk->path);
    enum hf_status status = HF_OK;
    struct stat st;
    bool empty = true;
    DIR *list = depth <= DEPTH_MAX ? fdopendir(folder) : NULL;

    if (list == NULL) {
        status = depth > DEPTH_MAX
                     ? hf_error_set(
                           walk->err, HF_TOO_LARGE,
                           "%s was not checked: more than %d nested directories (limit DEPTH_MAX)",
                           walk->path, DEPTH_MAX)
                     : hf_safe_errno(walk->err, walk->path);
        close(folder);
        return status;
    }
    while (status == HF_OK) {
        errno = 0;
        const struct dirent *next = readdir(list);
        if (next == NULL) {
            if (errno != 0)
                status = hf_safe_errno(walk->err, walk->path);
            break;
        }
        if (strcmp(next->d_name, ".") == 0 || strcmp(next->d_name, "..") == 0)
            continue;
        empty = false;
        int n = snprintf(walk->path + size, sizeof walk->path - size, "/%s", next->d_name);
        if (n < 0 || (size_t)n >= sizeof walk->path - size)
            status = hf_error_set(walk->err, HF_TOO_LARGE,
                                  "a directory was not checked: a path in it is too long (limit "
                                  "HF_GC_FILES_PATH_MAX)");
        else
            status = walk_entry(walk, folder, next->d_name, depth);
        walk->path[size] = '\0';
    }
    if (status == HF_OK && empty && walk->deep && fstat(folder, &st) == 0)
        status = walk_visit(walk, &st);
    closedir(list);
    return status;
}

/* Opens the folder for reading. hf_safe_folder gives a handle that serves as a starting point only.
 */
static enum hf_status folder_handle(const char *path, int *out_fd, struct hf_error *err)
{
    hf_auto_fd int handle = -1;

    enum hf_status status = hf_safe_folder(path, &handle, err);
    if (status != HF_OK)
        return status;
    *out_fd = openat(handle, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return *out_fd >= 0 ? HF_OK : hf_safe_errno(err, path);
}

static enum hf_status folder_list(struct hf_gc_files *files, const char *folder, bool deep,
                                  hf_gc_visit visit, void *arg, struct hf_error *err)
{
    hf_auto_free struct walk *walk = hf_calloc(1, sizeof *walk);
    int handle = -1;

    (void)files;
    if (walk == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while listing a directory");
    walk->deep = deep;
    walk->visit = visit;
    walk->arg = arg;
    walk->err = err;
    int n = snprintf(walk->path, sizeof walk->path, "%s", folder);
    enum hf_status status =
        n < 0 || (size_t)n >= sizeof walk->path
            ? hf_error_set(err, HF_INVALID, "%.200s…: the path is too long", folder)
            : folder_handle(folder, &handle, err);
    if (status != HF_OK)
        return status;
    walk->root = (size_t)n;
    return walk_folder(walk, handle, 0);
}

static enum hf_status path_stat(const char *path, struct stat *out, struct hf_error *err)
{
    hf_auto_fd struct hf_safe_place place = {.folder = -1};

    enum hf_status status = place_open(path, &place, err);
    if (status == HF_OK && fstatat(place.folder, place.name, out, AT_SYMLINK_NOFOLLOW) != 0)
        status = hf_safe_errno(err, path);
    return status;
}

static enum hf_status folder_stat(struct hf_gc_files *files, const char *path,
                                  struct hf_gc_entry *entry, struct hf_error *err)
{
    struct stat st = {0};

    (void)files;
    enum hf_status status = path_stat(path, &st, err);
    if (status != HF_OK)
        return status;
    entry_of(&st, entry);
    entry->path = path;
    return HF_OK;
}

static bool folder_resolve(struct hf_gc_files *files, const char *path, char *out)
{
    struct stat st;

    _Static_assert(HF_GC_FILES_PATH_MAX >= PATH_MAX, "realpath writes up to PATH_MAX bytes");
    (void)files;
    return realpath(path, out) != NULL && stat(out, &st) == 0 && S_ISDIR(st.st_mode);
}

/* This function and the next follow every link, because their results can only keep files. */
static bool folder_may_have_links(struct hf_gc_files *files, const char *folder)
{
    DIR *directory = opendir(folder);
    const struct dirent *entry;

    (void)files;
    if (directory == NULL)
        return errno != ENOENT && errno != ENOTDIR;
    do {
        errno = 0;
        entry = readdir(directory);
    } while (entry != NULL && entry->d_type != DT_LNK && entry->d_type != DT_UNKNOWN);
    bool may_have = entry != NULL || errno != 0;
    closedir(directory);
    return may_have;
}

static bool folder_read_link(struct hf_gc_files *files, const char *path, char *out)
{
    char text[PATH_MAX];
    ssize_t size = readlink(path, text, sizeof text - 1);

    (void)files;
    if (size <= 0)
        return false;
    if (realpath(path, out) == NULL)
        snprintf(out, HF_GC_FILES_PATH_MAX, "%.*s", (int)size, text);
    return out[0] == '/' && hf_confinement_check_link(path, out, NULL) == HF_OK;
}

/* O_NONBLOCK: a named pipe in the place of the file would block the process for ever. */
static enum hf_status folder_open(struct hf_gc_files *files, const char *path,
                                  struct hf_gc_stream **out_stream, struct hf_error *err)
{
    hf_auto_fd struct hf_safe_place place = {.folder = -1};

    (void)files;
    enum hf_status status = place_open(path, &place, err);
    if (status != HF_OK)
        return status;
    struct hf_gc_stream *stream = hf_calloc(1, sizeof *stream);
    if (stream == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while accessing %s", path);
    stream->fd = openat(place.folder, place.name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (stream->fd < 0)
        status = hf_safe_errno(err, path);
    if (status == HF_OK)
        *out_stream = stream;
    else
        hf_free(stream);
    return status;
}

static enum hf_status folder_open_range(struct hf_gc_files *files, const char *path,
                                        uint64_t offset, uint64_t size,
                                        struct hf_gc_stream **out_stream, struct hf_error *err)
{
    enum hf_status status = folder_open(files, path, out_stream, err);

    (void)size;
    if (status != HF_OK || lseek((*out_stream)->fd, (off_t)offset, SEEK_SET) >= 0)
        return status;
    status = hf_safe_errno(err, path);
    close((*out_stream)->fd);
    hf_free(*out_stream);
    return status;
}

static enum hf_status folder_read(struct hf_gc_stream *stream, void *out, size_t size,
                                  size_t *out_size, struct hf_error *err)
{
    ssize_t n;

    hf_background_give_way();
    do
        n = read(stream->fd, out, size);
    while (n < 0 && errno == EINTR);
    if (n < 0)
        return hf_safe_errno(err, "read");
    *out_size = (size_t)n;
    hf_activity_add(HF_ACTIVITY_BYTES_READ, *out_size);
    return HF_OK;
}

static void folder_close(struct hf_gc_stream *stream)
{
    close(stream->fd);
    hf_free(stream);
}

/* Everything in `.holdfast` is for all users of the storage, whatever the umask of its creator is. */
static mode_t mode_for(const char *path, mode_t mode)
{
    return strstr(path, "/.holdfast") != NULL ? mode | HF_NEW_INHERITS | HF_NEW_COMMON : mode;
}

/* `mode` is that of the directory's files. `like` overrides it unless it is NULL. HF_OK also if the
 * directory exists. */
static enum hf_status make_one(const char *path, mode_t mode, const struct hf_new_access *like,
                               struct hf_error *err)
{
    hf_auto_fd struct hf_safe_place place = {.folder = -1};
    struct hf_new_access owner;
    struct stat parent;

    enum hf_status status = place_open(path, &place, err);
    if (status != HF_OK)
        return status;
    if (strcmp(place.name, ".holdfast") == 0 && faccessat(place.folder, place.name, F_OK, 0) != 0 &&
        hf_work_dir_owner(place.folder, &owner))
        like = &owner;
    if (like == NULL && (mode & 077) != 0 && hf_access_is_common(path) &&
        fstat(place.folder, &parent) == 0 && (parent.st_mode & S_ISVTX) != 0) {
        owner = (struct hf_new_access){geteuid() == 0 ? parent.st_uid : geteuid(), parent.st_gid,
                                       parent.st_mode & 03777};
        like = &owner;
    }
    const int result = like != NULL
                           ? hf_new_directory_as(place.folder, place.name, like)
                           : hf_new_directory(place.folder, place.name, mode_for(path, mode));
    return result == 0 || errno == EEXIST ? HF_OK : hf_safe_errno(err, path);
}

/* All folders above the last segment of path, from the top. */
static enum hf_status make_all(const char *path, mode_t mode, struct hf_error *err)
{
    char folder[HF_GC_FILES_PATH_MAX];
    enum hf_status status = HF_OK;

    for (const char *slash = strchr(path + 1, '/'); status == HF_OK && slash != NULL;
         slash = strchr(slash + 1, '/')) {
        size_t size = (size_t)(slash - path);
        if (size >= sizeof folder)
            return hf_error_set(err, HF_INVALID, "%.200s…: the path is too long", path);
        memcpy(folder, path, size);
        folder[size] = '\0';
        status = make_one(folder, mode, NULL, err);
    }
    return status;
}

enum hf_status hf_files_folder_make(const char *path, struct hf_error *err)
{
    return make_all(path, SHARED, err);
}

static enum hf_status write_synced(int fd, const char *path, const struct hf_gc_content *content,
                                   struct hf_error *err)
{
    struct hf_bytes piece = {0};
    uint64_t unflushed = 0;
    enum hf_status status;

    do {
        status = content->next(content->arg, &piece, err);
        hf_background_give_way();
        if (status == HF_OK)
            status = hf_safe_write(fd, path, piece, err);
        if (status == HF_OK && (unflushed += piece.size) >= FLUSH_BYTES) {
            status = fdatasync(fd) == 0 ? HF_OK : hf_safe_errno(err, path);
            unflushed = 0;
        }
        hf_activity_add(HF_ACTIVITY_BYTES_WRITTEN, piece.size);
    } while (status == HF_OK && piece.size > 0);
    return status != HF_OK || fsync(fd) == 0 ? status : hf_safe_errno(err, path);
}

enum hf_status hf_files_folder_sync(const char *path, struct hf_error *err)
{
    hf_auto_fd struct hf_safe_place place = {.folder = -1};

    enum hf_status status = place_open(path, &place, err);
    if (status != HF_OK)
        return status;
    hf_auto_fd int fd = openat(place.folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 && fsync(fd) == 0 ? HF_OK : hf_safe_errno(err, path);
}

/* How a new file gets its permissions: from its directory, or else from the file that it replaces. */
struct creation {
    mode_t mode;
    const struct hf_new_access *like;
};

static int file_create(int directory, const char *name, int flags, struct creation how)
{
    const int fd = hf_new_file(directory, name, flags, how.mode);

    if (fd >= 0 && how.like != NULL)
        hf_new_file_set(fd, how.like);
    return fd;
}

/* Writes under a temporary name, which stays when the process is killed meanwhile. It is random:
 * processes on two hosts that share the folder may have one id. */
static enum hf_status create_named(const struct hf_safe_place *place, const char *path,
                                   const struct hf_gc_content *content, struct creation how,
                                   struct hf_error *err)
{
    char temporary[NAME_MAX + 1];
    char unique[17];

    hf_random_hex(unique, 8);
    int n = snprintf(temporary, sizeof temporary, "%s.%s.tmp", place->name, unique);

    if (n < 0 || (size_t)n >= sizeof temporary)
        return hf_error_set(err, HF_INVALID, "%.200s…: the name is too long", path);
    int fd = file_create(place->folder, temporary, O_WRONLY | O_CREAT | O_EXCL, how);
    if (fd < 0)
        return hf_safe_errno(err, path);
    enum hf_status status = write_synced(fd, path, content, err);
    close(fd);
    if (status == HF_OK && linkat(place->folder, temporary, place->folder, place->name, 0) != 0)
        status = hf_safe_errno(err, path);
    unlinkat(place->folder, temporary, 0);
    return status;
}

/* Reads back a file that could not get its name. */
struct written {
    int fd;
    off_t at;
    uint8_t piece[16 * 1024];
};

static enum hf_status written_next(void *arg, struct hf_bytes *out, struct hf_error *err)
{
    struct written *w = arg;
    ssize_t n = pread(w->fd, w->piece, sizeof w->piece, w->at);

    if (n < 0)
        return hf_safe_errno(err, "read");
    w->at += n;
    *out = (struct hf_bytes){w->piece, (size_t)n};
    return HF_OK;
}

/* Creates the file in the open folder of `place`, unless its name is taken. Without /proc a file
 * that has no name cannot get one, and the temporary name is tried. */
static enum hf_status create_in(const struct hf_safe_place *place, const char *path,
                                const struct hf_gc_content *content, struct creation how,
                                struct hf_error *err)
{
    char unnamed[64];
    int fd = file_create(place->folder, ".", O_TMPFILE | O_RDWR, how);
    const struct hf_gc_content again = {written_next, &(struct written){.fd = fd}};

    if (fd < 0)
        return create_named(place, path, content, how, err);
    snprintf(unnamed, sizeof unnamed, "/proc/self/fd/%d", fd);
    enum hf_status status = write_synced(fd, path, content, err);
    if (status == HF_OK &&
        linkat(AT_FDCWD, unnamed, place->folder, place->name, AT_SYMLINK_FOLLOW) != 0)
        status = errno == EEXIST ? hf_safe_errno(err, path)
                                 : create_named(place, path, &again, how, err); /* no /proc */
    close(fd);
    return status;
}

static enum hf_status create_at(const char *path, const struct hf_gc_content *content,
                                struct creation how, struct hf_error *err)
{
    hf_auto_fd struct hf_safe_place place = {.folder = -1};

    enum hf_status status = make_all(path, how.mode, err);
    how.mode = mode_for(path, how.mode);
    if (status == HF_OK)
        status = place_open(path, &place, err);
    if (status == HF_OK)
        status = create_in(&place, path, content, how, err);
    return status == HF_OK ? hf_files_folder_sync(path, err) : status;
}

static enum hf_status bytes_next(void *arg, struct hf_bytes *out, struct hf_error *err)
{
    struct hf_bytes *left = arg;

    (void)err;
    *out = *left;
    left->size = 0;
    return HF_OK;
}

struct hf_gc_content hf_files_content_of(struct hf_bytes *left)
{
    return (struct hf_gc_content){bytes_next, left};
}

enum hf_status hf_files_folder_create(const char *path, struct hf_bytes body, mode_t mode,
                                      struct hf_error *err)
{
    const struct hf_gc_content content = hf_files_content_of(&body);

    return create_at(path, &content, (struct creation){mode, NULL}, err);
}

enum hf_status hf_files_folder_check_create(const char *path, struct hf_error *err)
{
    char directory[HF_GC_FILES_PATH_MAX];
    hf_auto_fd int fd = -1;
    struct stat st;

    enum hf_status status = hf_gc_path(directory, err, "%s%s", path[0] == '/' ? "" : "./", path);
    if (status != HF_OK)
        return status;
    size_t levels = 0;
    do {
        char *slash = strrchr(directory, '/');
        slash[slash == directory] = '\0';
        levels++;
    } while (lstat(directory, &st) != 0 && errno == ENOENT && strchr(directory, '/') != NULL);
    status = hf_safe_folder(directory, &fd, err);
    /* The flush of a new file opens its directory for reading. */
    const int needed = W_OK | X_OK | (levels == 1 ? R_OK : 0);
    return status != HF_OK || faccessat(fd, ".", needed, 0) == 0 ? status
                                                                 : hf_safe_errno(err, directory);
}

enum hf_status hf_files_folder_check_overwrite(const char *path, struct hf_error *err)
{
    char directory[HF_GC_FILES_PATH_MAX];
    const uid_t user = geteuid();
    struct stat parent;
    struct stat file;

    enum hf_status status = hf_files_folder_check_create(path, err);
    if (status == HF_OK)
        status = hf_gc_path(directory, err, "%s%s", path[0] == '/' ? "" : "./", path);
    if (status != HF_OK)
        return status;
    strrchr(directory, '/')[1] = '\0';
    if (user == 0 || stat(directory, &parent) != 0 || lstat(path, &file) != 0 ||
        (parent.st_mode & S_ISVTX) == 0 || user == parent.st_uid || user == file.st_uid)
        return HF_OK;
    errno = EPERM;
    return hf_safe_errno(err, path);
}

static enum hf_status folder_create_from(struct hf_gc_files *files, const char *path,
                                         const struct hf_gc_content *content, struct hf_error *err)
{
    (void)files;
    return create_at(path, content, (struct creation){SHARED, NULL}, err);
}

enum hf_status hf_files_create_inheriting(struct hf_gc_files *files, const char *path,
                                          const struct hf_gc_content *content, struct hf_error *err)
{
    return files == hf_files_folder()
               ? create_at(path, content, (struct creation){SHARED | HF_NEW_INHERITS, NULL}, err)
               : files->ops->create_from(files, path, content, err);
}

enum hf_status hf_files_make_inheriting(struct hf_gc_files *files, const char *path,
                                        struct hf_error *err)
{
    return files == hf_files_folder() ? make_all(path, SHARED | HF_NEW_INHERITS, err) : HF_OK;
}

static enum hf_status folder_create(struct hf_gc_files *files, const char *path,
                                    struct hf_bytes body, struct hf_error *err)
{
    (void)files;
    return hf_files_folder_create(path, body, SHARED, err);
}

static enum hf_status folder_access(struct hf_gc_files *files, const char *path,
                                    struct hf_file_access *out, struct hf_error *err)
{
    struct stat st = {0};

    (void)files;
    enum hf_status status = path_stat(path, &st, err);
    if (status != HF_OK)
        return status;
    if (hf_new_directory_is_unfinished(&st))
        return hf_error_set(err, HF_NOT_FOUND, "%s was not created completely", path);
    snprintf(out->owner, sizeof out->owner, "%lu", (unsigned long)st.st_uid);
    snprintf(out->group, sizeof out->group, "%lu", (unsigned long)st.st_gid);
    out->is_directory = S_ISDIR(st.st_mode);
    out->mode = st.st_mode & (out->is_directory ? 03777 : 0777);
    return HF_OK;
}

/* Returns `out`, or NULL if there is no access or it does not have numeric IDs. */
static const struct hf_new_access *numbers_of(const struct hf_file_access *like,
                                              struct hf_new_access *out)
{
    char *owner_end;
    char *group_end;

    if (like == NULL)
        return NULL;
    *out = (struct hf_new_access){(uid_t)strtoul(like->owner, &owner_end, 10),
                                  (gid_t)strtoul(like->group, &group_end, 10), like->mode};
    return owner_end != like->owner && *owner_end == '\0' && group_end != like->group &&
                   *group_end == '\0'
               ? out
               : NULL;
}

static enum hf_status folder_make_directory(struct hf_gc_files *files, const char *path,
                                            const struct hf_file_access *like, struct hf_error *err)
{
    struct hf_new_access numbers;

    (void)files;
    return make_one(path, SHARED, numbers_of(like, &numbers), err);
}

static enum hf_status folder_create_as(struct hf_gc_files *files, const char *path,
                                       struct hf_bytes body, const struct hf_file_access *like,
                                       struct hf_error *err)
{
    const struct hf_gc_content content = hf_files_content_of(&body);
    struct hf_new_access numbers;

    (void)files;
    return create_at(path, &content, (struct creation){SHARED, numbers_of(like, &numbers)}, err);
}

/* Some file systems have fixed permissions, so a refusal is no failure. */
static enum hf_status folder_revoke(struct hf_gc_files *files, const char *path, unsigned bits,
                                    struct hf_error *err)
{
    hf_auto_fd int fd = -1;
    struct stat st;

    (void)files;
    enum hf_status status = hf_safe_open(path, O_RDONLY, 0, &fd, err);
    if (status == HF_OK && fstat(fd, &st) == 0)
        (void)fchmod(fd, st.st_mode & 0777 & ~bits);
    return status;
}

/* Moves the entry into a folder that exists. RENAME_NOREPLACE refuses a name that is taken, in one
 * step. */
static enum hf_status move_to(const struct hf_safe_place *place, const char *from, const char *to,
                              struct hf_error *err)
{
    hf_auto_fd struct hf_safe_place there = {.folder = -1};
    struct stat st;

    enum hf_status status = place_open(to, &there, err);
    if (status != HF_OK)
        return status;
    if (fstat(there.folder, &st) == 0 && hf_new_directory_is_unfinished(&st))
        return hf_error_set(err, HF_NOT_FOUND, "the directory of %s was not created completely",
                            to);
    if (renameat2(place->folder, place->name, there.folder, there.name, RENAME_NOREPLACE) == 0)
        return HF_OK;
    return errno == EXDEV
               ? hf_error_set(err, HF_INVALID, "%s and %s are on different file systems", from, to)
               : hf_safe_errno(err, errno == EEXIST ? to : from);
}

static enum hf_status folder_move(struct hf_gc_files *files, const char *from, const char *to,
                                  struct hf_error *err)
{
    hf_auto_fd struct hf_safe_place place = {.folder = -1};

    enum hf_status status = place_open(from, &place, err);
    if (status != HF_OK)
        return status;
    status = move_to(&place, from, to, err);
    if (status != HF_NOT_FOUND)
        return status;
    status = hf_access_copy_directories(files, from, to, err);
    return status == HF_OK ? move_to(&place, from, to, err) : status;
}

/* Removes a file, or with AT_REMOVEDIR an empty folder. Absent is HF_OK, the folder above it
 * included. */
static enum hf_status remove_entry(const char *path, int flags, struct hf_error *err)
{
    hf_auto_fd struct hf_safe_place place = {.folder = -1};

    enum hf_status status = place_open(path, &place, err);
    if (status != HF_OK)
        return status == HF_NOT_FOUND ? HF_OK : status;
    if (unlinkat(place.folder, place.name, flags) != 0 && errno != ENOENT)
        return hf_safe_errno(err, path);
    return HF_OK;
}

static enum hf_status folder_remove(struct hf_gc_files *files, const char *path,
                                    struct hf_error *err)
{
    (void)files;
    return remove_entry(path, 0, err);
}

static enum hf_status folder_remove_folder(struct hf_gc_files *files, const char *path,
                                           struct hf_error *err)
{
    (void)files;
    enum hf_status status = remove_entry(path, AT_REMOVEDIR, err);
    return status == HF_EXISTS ? hf_error_set(err, HF_CONFLICT, "%s is not empty", path) : status;
}

static enum hf_status folder_overwrite(struct hf_gc_files *files, const struct hf_gc_move *move,
                                       struct hf_error *err)
{
    hf_auto_fd struct hf_safe_place from = {.folder = -1};
    hf_auto_fd struct hf_safe_place to = {.folder = -1};

    (void)files;
    enum hf_status status = place_open(move->from, &from, err);
    if (status == HF_OK)
        status = place_open(move->to, &to, err);
    if (status != HF_OK)
        return status;
    if (renameat(from.folder, from.name, to.folder, to.name) != 0)
        return hf_safe_errno(err, move->to);
    return hf_files_folder_sync(move->to, err);
}

static const struct hf_destructive_ops folder_destructive_ops = {
    .move = folder_move,
    .overwrite = folder_overwrite,
    .remove = folder_remove,
    .remove_folder = folder_remove_folder,
};

static const struct hf_access_ops folder_access_ops = {
    .get = folder_access,
    .make_directory = folder_make_directory,
    .create = folder_create_as,
    .revoke = folder_revoke,
};

static const struct hf_gc_files_ops folder_ops = {
    .list = folder_list,
    .stat = folder_stat,
    .resolve = folder_resolve,
    .may_have_links = folder_may_have_links,
    .read_link = folder_read_link,
    .open = folder_open,
    .open_range = folder_open_range,
    .read = folder_read,
    .close = folder_close,
    .create = folder_create,
    .create_from = folder_create_from,
    .destructive = &folder_destructive_ops,
    .access = &folder_access_ops,
};

struct hf_gc_files *hf_files_folder(void)
{
    static struct hf_gc_files files = {&folder_ops};

    return &files;
}

/* Set once at the start of a program, before any thread. */
static bool follows_links;

void hf_files_folder_follow_links(void)
{
    follows_links = true;
}

/* Replaces the folder above the last name of `path` by its path without links. One that does not
 * exist stays as it is: the call that uses the path reports it. */
static void path_resolve(char *path)
{
    char *slash = strrchr(path, '/');
    char name[HF_GC_FILES_PATH_MAX];
    char real[PATH_MAX];

    snprintf(name, sizeof name, "%s", slash);
    *slash = '\0';
    bool is_there = slash != path && realpath(path, real) != NULL;
    *slash = '/';
    if (is_there && strlen(real) + strlen(name) < HF_GC_FILES_PATH_MAX && real[1] != '\0')
        snprintf(path, HF_GC_FILES_PATH_MAX, "%s%s", real, name);
}

const char *hf_files_folder_path(const char *uri, char *out)
{
    const char *path = hf_uri_local_path(uri);
    size_t size = path != NULL ? hf_path_size(path, 1) : 0;

    if (path == NULL || size >= HF_GC_FILES_PATH_MAX)
        return NULL;
    memcpy(out, path, size);
    out[size] = '\0';
    if (follows_links)
        path_resolve(out);
    return out;
}
