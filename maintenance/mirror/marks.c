#include "maintenance/mirror/marks.h"

#include "base/uri.h"
#include "gc/paths.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/mounts.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MARK ".holdfast-mirror"

/* False: the mirror is not a directory. */
static bool mark_path(const char *to, const char *name, char out[HF_GC_FILES_PATH_MAX])
{
    const char *top = hf_uri_local_path(to);
    const bool is_top = strcmp(name, HF_MIRROR_TOP) == 0;

    return top != NULL && hf_gc_path(out, NULL, "%.*s/%s%s" MARK, (int)hf_path_size(top, 0), top,
                                     is_top ? "" : name, is_top ? "" : "/") == HF_OK;
}

static bool is_separate(const char *top, const char *name)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct stat st;

    return hf_gc_path_in(path, NULL, top, name) == HF_OK && lstat(path, &st) == 0 &&
           (S_ISLNK(st.st_mode) || hf_is_mount_point(path));
}

bool hf_mirror_mark(const char *to, const char *name)
{
    struct hf_bytes empty = {0};
    const struct hf_gc_content content = hf_files_content_of(&empty);
    struct hf_gc_files *files = hf_files_folder();
    char path[HF_GC_FILES_PATH_MAX];
    char real[HF_GC_FILES_PATH_MAX];

    if (!mark_path(to, name, path) ||
        (strcmp(name, HF_MIRROR_TOP) != 0 && !is_separate(hf_uri_local_path(to), name)))
        return false;
    *strrchr(path, '/') = '\0';
    if (!files->ops->resolve(files, path, real) || hf_gc_path_in(path, NULL, real, MARK) != HF_OK)
        return false;
    const enum hf_status status = hf_files_create_inheriting(files, path, &content, NULL);
    return status == HF_OK || status == HF_EXISTS;
}

enum hf_status hf_mirror_require_mark(const char *to, const char *name, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];

    if (!mark_path(to, name, path) || access(path, F_OK) == 0 || errno != ENOENT)
        return HF_OK;
    return hf_error_set(err, HF_UNAVAILABLE,
                        "%.300s is missing. Mount the file system of the mirror; or, to start a "
                        "new mirror there, create that file",
                        path);
}

enum hf_status hf_mirror_require_content(const char *to, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];

    if (!mark_path(to, HF_MIRROR_TOP, path) || hf_mount_of_directory(path) >= HF_MOUNT_IN_USE)
        return HF_OK;
    return hf_error_set(err, HF_UNAVAILABLE,
                        "the restore points in %.300s have disappeared. Mount the file system of "
                        "the mirror; or, to start a new mirror there, restart the command",
                        to);
}
