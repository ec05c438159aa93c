/* backends/common/safe_folder.h: opens folders and files where other users may write.
 *
 * A user who runs jobs can put symbolic links into the folders of checkpoints, and so aim a
 * deletion at other files. Therefore a link is followed only if it belongs to root or to this
 * process's own user, and work in a folder is done through its handle, so that no part of the
 * path can be exchanged between a check and a deletion. */
#ifndef HF_BACKENDS_COMMON_SAFE_FOLDER_H
#define HF_BACKENDS_COMMON_SAFE_FOLDER_H

#include "base/bytes.h"
#include "base/error.h"

#include <fcntl.h>
#include <unistd.h>

/* Closes a local descriptor when it goes out of scope, or the folder of a local struct
 * hf_safe_place. It must be initialised where it is declared, with -1 for none:
 *   hf_auto_fd int fd = -1;
 *   hf_auto_fd struct hf_safe_place place = {.folder = -1}; */
static inline void hf_auto_fd_(void *fd)
{
    if (*(int *)fd >= 0)
        close(*(int *)fd);
}
#define hf_auto_fd __attribute__((cleanup(hf_auto_fd_)))

/* Opens a folder as a handle for openat() and the like (O_PATH); the caller closes it. A path that
 * does not begin with '/' begins in the current folder. HF_NOT_FOUND: it does not exist, or is no
 * folder. HF_FORBIDDEN: a link on the way belongs to another user. */
HF_MUST_USE enum hf_status hf_safe_folder(const char *path, int *out_fd, struct hf_error *err);

/* The folder that an entry is in, and its name there. The entry itself need not exist, and is
 * not followed if it is a link. The caller closes `folder`; `name` points into the path, and is "."
 * for one that ends with '/'.
 *
 * Work on the entry with the calls that take both (openat, unlinkat, renameat), and with the flags
 * that follow no link. The statuses are those of hf_safe_folder, and HF_INVALID for a path without
 * a '/', or a very long one. */
struct hf_safe_place {
    int folder; /* first, for hf_auto_fd */
    const char *name;
};
HF_MUST_USE enum hf_status hf_safe_place(const char *path, struct hf_safe_place *out,
                                         struct hf_error *err);

/* Opens a regular file; flags and mode as for open(). A new file inherits from its directory
 * (new_entry.h). The caller closes it. HF_FORBIDDEN: it is
 * no regular file, or has a second name (a hard link), which may be another user's. O_TRUNC would
 * empty the file before that is known: truncate it afterwards. */
HF_MUST_USE enum hf_status hf_safe_open(const char *path, int flags, mode_t mode, int *out_fd,
                                        struct hf_error *err);

/* Writes all of the bytes. */
HF_MUST_USE enum hf_status hf_safe_write(int fd, const char *path, struct hf_bytes bytes,
                                         struct hf_error *err);

/* Turns errno into a status and a message with the path: HF_NOT_FOUND, HF_EXISTS (also a folder
 * that is not empty), HF_FULL, HF_NO_MEMORY, else HF_UNAVAILABLE. */
enum hf_status hf_safe_errno(struct hf_error *err, const char *path);

#endif
