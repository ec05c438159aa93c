#include "maintenance/storage/mounts.h"

#include "gc/paths.h"
#include "maintenance/storage/files_folder.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static enum hf_status stop_at_entry(void *arg, const struct hf_gc_entry *entry)
{
    (void)arg;
    (void)entry;
    return HF_EXISTS;
}

static bool is_mount_point(const char *directory)
{
    char parent[HF_GC_FILES_PATH_MAX];
    struct stat own;
    struct stat above;

    return hf_gc_path(parent, NULL, "%s/..", directory) == HF_OK && stat(directory, &own) == 0 &&
           stat(parent, &above) == 0 && own.st_dev != above.st_dev;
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
    return is_mount_point(configured) ? HF_MOUNT_EMPTY : HF_MOUNT_UNKNOWN;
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
