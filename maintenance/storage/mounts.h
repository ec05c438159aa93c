/* maintenance/storage/mounts.h: the one rule that distinguishes a deleted file from a file system that
 * is not mounted here. See docs/concepts/restorability.md.
 *
 * Flink creates a directory for each job, cluster and savepoint in a configured directory. The storage
 * is here if that directory exists, or if the configured one has other entries. */
#ifndef HF_MAINTENANCE_STORAGE_MOUNTS_H
#define HF_MAINTENANCE_STORAGE_MOUNTS_H

#include "gc/paths.h"

/* In rising order of certainty. */
enum hf_mount {
    /* Nothing shows that the storage is here. */
    HF_MOUNT_UNKNOWN,
    /* The configured directory is an empty mount. A Flink on this host would not find the file, but
     * Flink may have another volume at that path, so this justifies no deletion. */
    HF_MOUNT_EMPTY,
    /* The configured directory has other entries. */
    HF_MOUNT_IN_USE,
    /* The directory itself exists, which also rules out a missing volume of this one job. */
    HF_MOUNT_PRESENT,
};

/* `directory` is the absolute local path of a job's, a cluster's or a savepoint's directory. */
enum hf_mount hf_mount_of_directory(const char *directory);
/* The same for the directory that a missing file belongs to. */
enum hf_mount hf_mount_of_file(const char *path);

/* For a configured checkpoint directory that is missing or empty, and in which no checkpoint is known. Flink creates none for
 * a job without checkpoints. On the file system of the storageDir, that is a likelier cause than a missing mount. Both are URIs. */
bool hf_mount_seems_unused(const char *directory, const char *storage_dir);

bool hf_is_mount_point(const char *directory);
/* Writes the mount point of the file system on which an absolute local path is, or would be created. */
bool hf_mount_point_of(const char *path, char out[HF_GC_FILES_PATH_MAX]);
/* Before a write. HF_UNAVAILABLE: /etc/fstab has a mount point above the path, which is empty and not
 * mounted. */
HF_MUST_USE enum hf_status hf_mount_require(const char *path, struct hf_error *err);

/* The last segment of a path that is a job ID and has a slash behind it, or NULL. */
const char *hf_path_job_segment(const char *path);

#endif
