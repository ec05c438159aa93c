/* backends/folder/file_owner.h: whose files a folder store is made of.
 *
 * A daemon or a copy that root starts once by hand, in the folder of the service's user, must not
 * leave files there that the service cannot read. So root gives all it makes to the folder's owner.
 */
#ifndef HF_BACKENDS_FOLDER_FILE_OWNER_H
#define HF_BACKENDS_FOLDER_FILE_OWNER_H

#include "base/error.h"

#include <sys/types.h>

/* Zeroed: files stay as they are made. */
struct hf_file_owner {
    bool is_other; /* we are root, and the folder belongs to another user */
    uid_t uid;
    gid_t gid;
};

/* Looks whose the folder is, which has to exist. Zeroes `owner` unless this process is root's and
 * the folder is not. */
void hf_file_owner_take(struct hf_file_owner *owner, const char *folder);
/* Hands over a file or folder that was just made: by its descriptor, or by its path with fd -1. A
 * failure counts for nothing: NFS may not let root do this, and maps root to another user there. */
void hf_file_owner_give(const struct hf_file_owner *owner, int fd, const char *path);

/* For EACCES: says whose the path is, or the folder above it that keeps us out, and how to give the
 * store to the present user. The status in err is HF_UNAVAILABLE. */
void hf_file_owner_refused(const char *store, const char *path, struct hf_error *err);

#endif
