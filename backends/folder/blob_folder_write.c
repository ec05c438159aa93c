/* Files on their way to becoming objects: written below tmp/, then given their names. */
#include "backends/common/new_entry.h"
#include "backends/folder/blob_file.h"
#include "backends/folder/blob_folder.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

int hf_folder_temp_open(struct hf_folder *folder, char *out_path)
{
    char name[64];
    int fd;

    /* A name is taken when a file of an earlier process could not be removed at the start. */
    do {
        snprintf(name, sizeof name, "tmp/%s%s%" PRIu64, folder->token,
                 folder->token[0] != '\0' ? "-" : "", atomic_fetch_add(&folder->last_temp, 1));
        hf_folder_path(folder, name, out_path);
        fd = hf_file_calls.open(out_path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    } while (fd < 0 && (errno == EEXIST || errno == EINTR));
    if (fd >= 0)
        hf_new_entry_give(fd, out_path);
    return fd;
}

int hf_folder_write(struct hf_folder_call *call, int fd, struct hf_bytes body)
{
    while (body.size > 0) {
        ssize_t n = hf_file_calls.write(fd, body.data, body.size);
        int error = n < 0 ? errno : EIO;
        if (n < 0 && (error == EINTR || (hf_folder_is_full(error) && call->uses_reserve &&
                                         hf_folder_space_release(call))))
            continue;
        if (n <= 0) {
            errno = error;
            return -1;
        }
        body = (struct hf_bytes){body.data + n, body.size - (size_t)n};
    }
    return 0;
}

static int link_checked(const char *temp, const char *path)
{
    struct stat st;

    if (hf_file_calls.link(temp, path) == 0)
        return 0;
    int error = errno;
    /* NFS may report an error for a link that it has made, when the answer was lost and the request
     * sent again. A second link to the temporary file shows that it was made. */
    if (stat(temp, &st) == 0 && st.st_nlink == 2)
        return 0;
    errno = error;
    return -1;
}

enum hf_status hf_folder_fail_write(struct hf_folder_call *call, const char *what, const char *path,
                                    int error)
{
    if (hf_folder_is_full(error))
        hf_folder_spares_clear(call->folder);
    return hf_folder_fail(call, hf_folder_is_full(error) ? HF_FULL : HF_UNAVAILABLE, what, path,
                          error);
}

enum hf_status hf_folder_publish(struct hf_folder_call *call, const char *temp, const char *name)
{
    struct hf_folder *folder = call->folder;
    char path[HF_FOLDER_PATH_MAX];
    char parent[HF_FOLDER_PATH_MAX];

    hf_folder_path(folder, name, path);
    hf_folder_parent(path, parent);
    /* Opened before the link, so that a lack of descriptors is a clean failure and not a name
     * without its flush. */
    int fd = hf_folder_open_made(folder, parent);
    if (fd < 0) {
        int error = errno;
        hf_file_calls.unlink(temp);
        return hf_folder_fail_write(call, "create or open the directory", parent, error);
    }
    int linked = link_checked(temp, path);
    int error = errno;
    hf_file_calls.unlink(temp);
    if (linked != 0) {
        close(fd);
        if (error == EEXIST)
            return hf_error_set(&call->req->error, HF_EXISTS, "'%s' exists", path);
        return hf_folder_fail_write(call, "link", path, error);
    }
    if (hf_folder_flush(folder, fd, parent) != 0)
        return hf_folder_fail(call, HF_UNKNOWN, "flush the directory", parent, errno);
    return HF_OK;
}
