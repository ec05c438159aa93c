/* maintenance/storage/files_folder.h: gc/files.h on a mounted file system, where other users may
 * write as well. No symbolic link is ever followed, in any segment of a path
 * (backends/common/safe_folder.h): a user could else lead a removal to the files of another job. */
#ifndef HF_MAINTENANCE_STORAGE_FILES_FOLDER_H
#define HF_MAINTENANCE_STORAGE_FILES_FOLDER_H

#include "gc/files.h"

#include <sys/types.h>

/* The instance for all folders. It has no state, is not to be freed, and serves any number of
 * threads at a time. */
struct hf_gc_files *hf_files_folder(void);

/* The path of "/path", "file:/path" or "file:///path", without slashes at its end. NULL for other
 * schemes, relative paths and those that are too long. `out` holds HF_GC_FILES_PATH_MAX bytes and
 * is what is returned. */
const char *hf_files_folder_path(const char *uri, char *out);

/* For a program that a person runs on a folder of their choice, which may lie behind links: from
 * now on hf_files_folder_path resolves the links above the last segment when it takes a URI. To be
 * called once, before any thread starts. Not in the daemon: there the users of Flink name the
 * folders. */
void hf_files_folder_follow_links(void);

/* Bytes in memory as the content of a file, for any storage. *left must stay where it is. */
struct hf_gc_content hf_files_content_of(struct hf_bytes *left);

/* Rights of files that Holdfast keeps for itself: job graphs may hold passwords. */
enum { HF_FILES_PRIVATE = 0600 };
/* The port's `create` with the caller's mode, for the file and for the missing directories
 * (backends/common/new_entry.h). HF_EXISTS: the name is taken, and that file is as it was. */
HF_MUST_USE enum hf_status hf_files_folder_create(const char *path, struct hf_bytes body,
                                                  mode_t mode, struct hf_error *err);

/* Predicts whether the directories and their permissions allow that, and changes nothing. */
HF_MUST_USE enum hf_status hf_files_folder_check_create(const char *path, struct hf_error *err);

/* The same for a rename over an existing file. */
HF_MUST_USE enum hf_status hf_files_folder_check_overwrite(const char *path, struct hf_error *err);

/* `create_from` of any storage, with HF_NEW_INHERITS on a mounted file system. */
HF_MUST_USE enum hf_status hf_files_create_inheriting(struct hf_gc_files *files, const char *path,
                                                      const struct hf_gc_content *content,
                                                      struct hf_error *err);
/* Creates the missing directories above `path` in the same way. Other storages need none. */
HF_MUST_USE enum hf_status hf_files_make_inheriting(struct hf_gc_files *files, const char *path,
                                                    struct hf_error *err);

/* Makes all folders above the last segment of path, as `mkdir -p` does. They are not flushed: call
 * hf_files_folder_sync where a crash must not take them back. */
HF_MUST_USE enum hf_status hf_files_folder_make(const char *path, struct hf_error *err);

/* Flushes the folder that path lies in: after HF_OK a crash does not take back that path was made,
 * renamed or removed. */
HF_MUST_USE enum hf_status hf_files_folder_sync(const char *path, struct hf_error *err);

#endif
