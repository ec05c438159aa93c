/* Folders, made so that a loss of power cannot take them away from the objects in them, and
 * flushed. */
#include "backends/folder/blob_folder.h"

#include "backends/common/new_entry.h"
#include "backends/folder/blob_file.h"
#include "base/log.h"
#include "base/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <sys/stat.h>

/* open(2) takes variable arguments, so its address does not fit into the table. */
static int plain_open(const char *path, int flags, mode_t mode)
{
    return open(path, flags, mode);
}

struct hf_file_calls hf_file_calls = {
    .open = plain_open,
    .write = write,
    .pread = pread,
    .fsync = fsync,
    .fdatasync = fdatasync,
    .link = link,
    .unlink = unlink,
    .mkdir = mkdir,
    .syncfs = syncfs,
};

void hf_folder_path(const struct hf_folder *folder, const char *name, char *out)
{
    snprintf(out, HF_FOLDER_PATH_MAX, "%s/%s", folder->path, name);
}

enum hf_status hf_folder_fail(struct hf_folder_call *call, enum hf_status status, const char *what,
                              const char *path, int error)
{
    call->req->denied = error == EACCES;
    if (call->req->denied) {
        hf_file_owner_refused(call->folder->path, path, &call->req->error);
        return status;
    }
    return hf_error_set(&call->req->error, status, "%s '%s': %s", what, path, strerror(error));
}

bool hf_folder_is_full(int error)
{
    return error == ENOSPC || error == EDQUOT;
}

int hf_folder_open(const char *path)
{
    return hf_file_calls.open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
}

/* Logged once, since every later call fails in the same way. */
void hf_folder_poison(struct hf_folder *folder, const char *path, int error)
{
    if (!atomic_exchange(&folder->poisoned, true))
        hf_log_error("blob.poisoned", "folder=%s error=%s remedy=\"restart the daemon\"",
                     hf_log_quote(path).text, hf_log_quote(strerror(error)).text);
}

int hf_folder_flush(struct hf_folder *folder, int fd, const char *path)
{
    int result;

    do
        result = hf_file_calls.fsync(fd);
    while (result != 0 && errno == EINTR);
    int error = errno;
    close(fd);
    if (result != 0)
        hf_folder_poison(folder, path, error);
    errno = error;
    return result;
}

void hf_folder_parent(const char *path, char *out)
{
    snprintf(out, HF_FOLDER_PATH_MAX, "%s", path);
    char *slash = strrchr(out, '/');
    hf_assert(slash != NULL);
    *slash = '\0';
}

/* Makes the folder and those above it, each durable in its parent; 0, or -1 with errno. A folder
 * that exists is flushed as well: the process or thread that made it may have stopped before its
 * flush. The caller holds the lock. */
static int folder_make(struct hf_folder *folder, const char *path)
{
    char parent[HF_FOLDER_PATH_MAX];

    for (unsigned i = 0; i < HF_FOLDER_KNOWN_MAX; i++) {
        if (folder->known[i] != NULL && strcmp(folder->known[i], path) == 0)
            return 0;
    }
    if (strlen(path) <= strlen(folder->path))
        return 0;
    hf_folder_parent(path, parent);
    if (folder_make(folder, parent) != 0)
        return -1;
    if (hf_file_calls.mkdir(path, 0700) == 0)
        hf_new_entry_give(-1, path);
    else if (errno != EEXIST)
        return -1;
    int fd = hf_folder_open(parent);
    if (fd < 0 || hf_folder_flush(folder, fd, parent) != 0)
        return -1;
    char *copy = hf_strdup(path);
    if (copy != NULL) {
        unsigned slot = folder->known_next++ % HF_FOLDER_KNOWN_MAX;
        hf_free(folder->known[slot]);
        folder->known[slot] = copy;
    }
    return 0;
}

int hf_folder_open_made(struct hf_folder *folder, const char *path)
{
    pthread_mutex_lock(&folder->lock);
    int result = folder_make(folder, path);
    int error = errno;
    pthread_mutex_unlock(&folder->lock);
    errno = error;
    return result != 0 ? -1 : hf_folder_open(path);
}
