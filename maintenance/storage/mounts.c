#include "maintenance/storage/mounts.h"

#include "base/uri.h"
#include "maintenance/storage/files_folder.h"

#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static enum hf_status stop_at_entry(void *arg, const struct hf_gc_entry *entry)
{
    (void)arg;
    (void)entry;
    return HF_EXISTS;
}

/* A bind mount can have the device of its parent. */
bool hf_is_mount_point(const char *directory)
{
    char parent[HF_GC_FILES_PATH_MAX];
    struct statx own;
    struct statx above;

    return hf_gc_path(parent, NULL, "%s/..", directory) == HF_OK &&
           statx(AT_FDCWD, directory, 0, STATX_TYPE, &own) == 0 &&
           statx(AT_FDCWD, parent, 0, STATX_TYPE, &above) == 0 &&
           ((own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 ||
            own.stx_dev_major != above.stx_dev_major || own.stx_dev_minor != above.stx_dev_minor);
}

/* False: `path` is the root directory. */
static bool go_up(char *path)
{
    char *slash = strrchr(path, '/');

    if (slash == NULL || path[1] == '\0')
        return false;
    slash[slash == path] = '\0';
    return true;
}

/* Resolves the longest part of a path that exists. */
static bool resolve_existing(const char *path, char out[HF_GC_FILES_PATH_MAX])
{
    char part[HF_GC_FILES_PATH_MAX];
    char real[PATH_MAX];

    snprintf(part, sizeof part, "%s", path);
    while (realpath(part, real) == NULL) {
        if (!go_up(part))
            return false;
    }
    return hf_gc_path(out, NULL, "%s", real) == HF_OK;
}

bool hf_mount_point_of(const char *path, char out[HF_GC_FILES_PATH_MAX])
{
    if (!resolve_existing(path, out))
        return false;
    while (!hf_is_mount_point(out) && go_up(out))
        continue;
    return true;
}

/* The table of a container or a chroot can name mounts that it never has, but those have content. */
static bool is_absent_mount(const char *directory)
{
    struct hf_gc_files *files = hf_files_folder();
    char real[HF_GC_FILES_PATH_MAX];

    return !hf_is_mount_point(directory) &&
           (!files->ops->resolve(files, directory, real) ||
            files->ops->list(files, real, false, stop_at_entry, NULL, NULL) != HF_EXISTS);
}

static bool is_within(const char *path, const char *directory)
{
    const size_t size = hf_path_size(directory, 0);

    return size > 0 && strncmp(path, directory, size) == 0 &&
           (path[size] == '/' || path[size] == '\0');
}

/* A mount point that is a link is followed without entering its target, which may be a hung mount. */
static bool is_on(const char *path, const char *real, const char *mount_point)
{
    char target[HF_GC_FILES_PATH_MAX] = "";

    return is_within(path, mount_point) || is_within(real, mount_point) ||
           (readlink(mount_point, target, sizeof target - 1) > 0 && is_within(real, target));
}

enum hf_status hf_mount_require(const char *path, struct hf_error *err)
{
    char real[HF_GC_FILES_PATH_MAX];
    char line[2 * PATH_MAX];
    enum hf_status status = HF_OK;
    struct mntent entry;
    FILE *table = resolve_existing(path, real) ? setmntent("/etc/fstab", "re") : NULL;

    while (table != NULL && status == HF_OK &&
           getmntent_r(table, &entry, line, sizeof line) != NULL) {
        if (is_on(path, real, entry.mnt_dir) && is_absent_mount(entry.mnt_dir))
            status = hf_error_set(err, HF_UNAVAILABLE,
                                  "%.200s is below %.150s, which /etc/fstab lists but which is not "
                                  "mounted; mount it",
                                  path, entry.mnt_dir);
    }
    if (table != NULL)
        endmntent(table);
    return status;
}

enum hf_mount hf_mount_of_directory(const char *directory)
{
    struct hf_gc_files *files = hf_files_folder();
    const char *name = strrchr(directory, '/');
    char parent[HF_GC_FILES_PATH_MAX];
    char configured[HF_GC_FILES_PATH_MAX];
    struct stat st;

    if (stat(directory, &st) == 0)
        return HF_MOUNT_PRESENT;
    /* A link that leads nowhere may lead to a missing mount. The root directory is never empty. */
    if (lstat(directory, &st) == 0 || name == NULL || name == directory ||
        hf_gc_path(parent, NULL, "%.*s", (int)(name - directory), directory) != HF_OK ||
        !files->ops->resolve(files, parent, configured))
        return HF_MOUNT_UNKNOWN;
    if (files->ops->list(files, configured, false, stop_at_entry, NULL, NULL) == HF_EXISTS)
        return HF_MOUNT_IN_USE;
    return hf_is_mount_point(configured) ? HF_MOUNT_EMPTY : HF_MOUNT_UNKNOWN;
}

bool hf_mount_seems_unused(const char *directory, const char *storage_dir)
{
    const char *path = hf_uri_local_path(directory);
    const char *other = hf_uri_local_path(storage_dir);
    char mount[HF_GC_FILES_PATH_MAX];
    char own[HF_GC_FILES_PATH_MAX];

    return path != NULL && other != NULL &&
           hf_mount_require(path, &(struct hf_error){0}) == HF_OK &&
           hf_mount_point_of(path, mount) && hf_mount_point_of(other, own) &&
           strcmp(mount, own) == 0;
}

const char *hf_path_job_segment(const char *path)
{
    const char *found = NULL;

    for (const char *slash = strchr(path, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        if (strspn(slash + 1, "0123456789abcdef") == HF_GC_JOB_SIZE &&
            slash[HF_GC_JOB_SIZE + 1] == '/')
            found = slash + 1;
    }
    return found;
}

/* The length of the directory that Flink has created in the configured one:
 *
 *   CONFIGURED/<job>/shared/file
 *   CONFIGURED/<cluster-id>/blob/job_<job>/blob_p-…
 *   CONFIGURED/<cluster-id>/checkpoints_<job>/checkpoint-…
 *   CONFIGURED/<cluster-id, or savepoint-…, chk-N or shared>/file */
static size_t home_size(const char *path)
{
    const char *job = hf_path_job_segment(path);
    const char *end = strrchr(path, '/');

    if (end == NULL)
        return 0;
    int levels = strncmp(end, "/blob_p-", 8) == 0        ? 2
                 : strncmp(end, "/checkpoint-", 12) == 0 ? 1
                                                         : 0;
    if (job != NULL && levels == 0)
        return (size_t)(job - path) + HF_GC_JOB_SIZE;
    while (levels > 0 && end > path)
        levels -= *--end == '/';
    return (size_t)(end - path);
}

enum hf_mount hf_mount_of_file(const char *path)
{
    char home[HF_GC_FILES_PATH_MAX];

    snprintf(home, sizeof home, "%.*s", (int)home_size(path), path);
    return hf_mount_of_directory(home);
}
