/* backends/common/new_entry.h: the owner and the permissions of every file and directory that
 * Holdfast creates on a mounted file system.
 *
 * Flink, the daemon and an administrator are often different users, and none may lock out another:
 *
 *   - Root gives a new entry to the owner of its directory.
 *   - In a directory of another user, or one that others can write to, a new entry also gets the
 *     directory's group and permissions, whatever the umask is. A file gets only read permissions.
 *   - A private entry, whose mode has no bits for the group and others, gets no permissions. Neither
 *     does an entry in a directory with the sticky bit, such as /tmp.
 *
 * A refused chown or chmod is no failure: NFS can map root to another user, and some file systems
 * have fixed permissions. All functions return -1 and set errno on failure. */
#ifndef HF_BACKENDS_COMMON_NEW_ENTRY_H
#define HF_BACKENDS_COMMON_NEW_ENTRY_H

#include <stdbool.h>
#include <sys/stat.h>

/* In a mode: the entry gets the permissions of its directory even if only this user can write there. */
enum { HF_NEW_INHERITS = 1 << 16 };
/* In a mode: the sticky bit does not prevent that, but others cannot write to a new directory. */
enum { HF_NEW_COMMON = 1 << 17 };

struct hf_new_access {
    uid_t uid;
    gid_t gid;
    mode_t mode;
};

/* As openat() with O_CREAT or O_TMPFILE. An existing file keeps its owner and mode. Without O_EXCL,
 * later processes are expected to write to the file, so it also inherits write permissions. */
int hf_new_file(int directory, const char *name, int flags, mode_t mode);
/* As mkdirat(). `mode` is that of the files in it: a user who may read them may enter. */
int hf_new_directory(int directory, const char *name, mode_t mode);

/* These set the access of an entry that replaces another. Only root can set the owner; for other users
 * the group gets the owner's permissions instead. */
void hf_new_file_set(int fd, const struct hf_new_access *access);
int hf_new_directory_as(int directory, const char *name, const struct hf_new_access *access);

/* Whether root was killed while it created this directory. Creating it again completes it. */
bool hf_new_directory_is_unfinished(const struct stat *st);

/* Applies the rules to a private entry that has just been created by its path. `fd` is its
 * descriptor, or -1 for a directory. */
void hf_new_entry_give(int fd, const char *path);

#endif
