/* Room on a full disk. It must not stop the daemon from writing what frees space: so a file of some
 * MiB, the ballast, is kept in tmp/ and removed when a write that may use it finds no room; all
 * other writes are refused until twice as much is free. */
#include "backends/common/new_entry.h"
#include "backends/folder/blob_folder.h"
#include "base/log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/statvfs.h>
#include <unistd.h>

static void ballast_path(const struct hf_folder *folder, char *out)
{
    hf_folder_path(folder, "tmp/ballast", out);
}

bool hf_folder_space_release(struct hf_folder_call *call)
{
    struct hf_folder *folder = call->folder;
    char path[HF_FOLDER_PATH_MAX];

    if (folder->ballast_bytes == 0)
        return false;
    ballast_path(folder, path);
    pthread_mutex_lock(&folder->lock);
    atomic_store(&folder->ballast_is_out, true);
    bool was_there = unlink(path) == 0;
    if (was_there)
        atomic_fetch_add(&folder->ballast_releases, 1);
    uint64_t releases = atomic_load(&folder->ballast_releases);
    pthread_mutex_unlock(&folder->lock);
    if (was_there)
        hf_log_warn("blob.ballast_released", "folder=%s bytes=%" PRIu64,
                    hf_log_quote(folder->path).text, folder->ballast_bytes);
    bool made_room = releases != call->ballast_releases;
    call->ballast_releases = releases;
    return made_room;
}

/* posix_fallocate reserves real blocks; a sparse file would hold no room back. */
static bool ballast_fill(const struct hf_folder *folder, const char *path)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        return false;
    hf_new_entry_give(fd, path);
    int error = posix_fallocate(fd, 0, (off_t)folder->ballast_bytes);
    if (error == 0 && ftruncate(fd, (off_t)folder->ballast_bytes) != 0)
        error = errno;
    close(fd);
    if (error != 0)
        unlink(path);
    return error == 0;
}

void hf_folder_space_make(struct hf_folder *folder, bool at_start)
{
    char path[HF_FOLDER_PATH_MAX];
    struct statvfs fs;

    ballast_path(folder, path);
    if (folder->ballast_bytes == 0) {
        unlink(path); /* left by a start that had a ballast */
        return;
    }
    if (!at_start && (statvfs(folder->path, &fs) != 0 ||
                      (uint64_t)fs.f_bavail * fs.f_frsize / 2 < folder->ballast_bytes))
        return;
    pthread_mutex_lock(&folder->lock);
    if (at_start || atomic_load(&folder->ballast_is_out))
        atomic_store(&folder->ballast_is_out, !ballast_fill(folder, path));
    pthread_mutex_unlock(&folder->lock);
}

enum hf_status hf_folder_space_check(struct hf_folder_call *call)
{
    struct hf_folder *folder = call->folder;

    if (!atomic_load(&folder->ballast_is_out))
        return HF_OK;
    hf_folder_space_make(folder, false);
    if (call->uses_reserve || !atomic_load(&folder->ballast_is_out))
        return HF_OK;
    return hf_error_set(&call->req->error, HF_FULL,
                        "the disk of '%s' is full; writes resume when %" PRIu64 " MiB are free",
                        folder->path, 2 * folder->ballast_bytes / (1024 * 1024));
}
