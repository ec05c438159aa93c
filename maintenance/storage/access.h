/* maintenance/storage/access.h: owners and modes on the storages that have them: mounted file systems
 * and HDFS.
 *
 * A move creates its missing directories as copies of the source's. The trash therefore records the
 * owner, group and mode of each directory, and an undo restores them. No file describes them, so a
 * user who can write to `.holdfast` cannot make root create a directory for another owner. */
#ifndef HF_MAINTENANCE_STORAGE_ACCESS_H
#define HF_MAINTENANCE_STORAGE_ACCESS_H

#include "base/file_access.h"
#include "gc/files.h"

/* Setting the owner requires a superuser, and a refusal is no failure. The group then gets the
 * owner's permissions. */
struct hf_access_ops {
    /* HF_NOT_FOUND. */
    enum hf_status (*get)(struct hf_gc_files *files, const char *path, struct hf_file_access *out,
                          struct hf_error *err);
    /* Creates one directory in an existing one. `like` NULL: it inherits from that directory. HF_OK
     * also if it exists. */
    enum hf_status (*make_directory)(struct hf_gc_files *files, const char *path,
                                     const struct hf_file_access *like, struct hf_error *err);
    /* As `create` of gc/files.h. */
    enum hf_status (*create)(struct hf_gc_files *files, const char *path, struct hf_bytes body,
                             const struct hf_file_access *like, struct hf_error *err);
    /* Removes these permissions from a file of this user. HF_NOT_FOUND. */
    enum hf_status (*revoke)(struct hf_gc_files *files, const char *path, unsigned bits,
                             struct hf_error *err);
};

/* Whether all users of the storage create entries in this directory: a `.holdfast`, or a directory
 * right below one, or any directory of the fallback records. In a directory with the sticky bit, it gets that directory's mode. */
bool hf_access_is_common(const char *path);

/* On a storage without owners, out->owner is "". */
HF_MUST_USE enum hf_status hf_access_get(struct hf_gc_files *files, const char *path,
                                         struct hf_file_access *out, struct hf_error *err);
/* `create` of any storage, for a file that replaces one with this access. */
HF_MUST_USE enum hf_status hf_access_create(struct hf_gc_files *files, const char *path,
                                            struct hf_bytes body, const struct hf_file_access *like,
                                            struct hf_error *err);

/* Creates the missing directories above `to`. As far as both paths end with the same names, they are
 * copies of the directories above `from`, which may be NULL. If `from` is a directory, it is copied
 * too, without its content. HF_NOT_FOUND: `from` does not exist, and nothing was created. */
HF_MUST_USE enum hf_status hf_access_copy_directories(struct hf_gc_files *files, const char *from,
                                                      const char *to, struct hf_error *err);

#endif
