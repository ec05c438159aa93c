/* Finds one file where Flink will open it. */
#include "base/uri.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/mounts.h"
#include "maintenance/verify/check.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum hf_status hf_verifier_set_mount(struct hf_verifier *verifier, const char *job_directory,
                                     struct hf_error *err)
{
    size_t size = hf_path_size(job_directory, 0);
    const char *slash = memrchr(job_directory, '/', size);

    if (slash == NULL ||
        !hf_gc_job_is_valid((struct hf_bytes){(const uint8_t *)slash + 1,
                                              size - (size_t)(slash + 1 - job_directory)}))
        return hf_error_set(err, HF_INVALID,
                            "'%.300s' is not a job's directory: its name must be the job ID",
                            job_directory);
    return verifier != NULL ? hf_gc_path(verifier->mount, err, "%.*s", (int)size, job_directory)
                            : HF_OK;
}

const char *hf_check_translate(const struct hf_verifier *verifier, const char *uri,
                               char out[HF_GC_FILES_PATH_MAX])
{
    const char *mount = verifier->mount;
    const char *job = mount[0] != '\0' ? hf_path_job_segment(uri) : NULL;

    return job != NULL && memcmp(job, strrchr(mount, '/') + 1, HF_GC_JOB_SIZE) == 0 &&
                   hf_gc_path(out, NULL, "%s%s", mount, job + HF_GC_JOB_SIZE) == HF_OK
               ? out
               : uri;
}

/* Names the first directory of the path that does not exist. */
static enum hf_status explain_absence(const char *path, struct hf_error *why)
{
    char directory[HF_GC_FILES_PATH_MAX];
    size_t size = strlen(path);
    size_t absent;
    struct stat st;

    if (hf_mount_of_file(path) != HF_MOUNT_UNKNOWN)
        return hf_error_set(why, HF_NOT_FOUND, "%.300s is missing", path);
    memcpy(directory, path, size + 1);
    do {
        absent = size;
        size = (size_t)(strrchr(directory, '/') - directory);
        directory[size] = '\0';
    } while (size > 0 && stat(directory, &st) != 0);
    return hf_error_set(why, size > 0 ? HF_GONE : HF_INVALID,
                        "%.*s does not exist: it is not mounted here, or it was deleted",
                        (int)absent, path);
}

static enum hf_status stat_at(struct hf_located *at, struct hf_error *why)
{
    const struct hf_gc_files_ops *ops = at->files->ops;
    char target[HF_GC_FILES_PATH_MAX];

    enum hf_status status = ops->stat(at->files, at->path, &at->entry, why);
    if (status == HF_OK && at->entry.kind == HF_GC_OTHER && ops->read_link != NULL &&
        ops->read_link(at->files, at->path, target)) {
        memcpy(at->path, target, strlen(target) + 1);
        status = ops->stat(at->files, at->path, &at->entry, why);
    }
    if (status == HF_NOT_FOUND && at->files == hf_files_folder())
        return explain_absence(at->path, why);
    if (status == HF_OK && at->entry.kind != HF_GC_FILE)
        return hf_error_set(why, HF_CORRUPT, "%.300s is not a file", at->path);
    /* From a driver, these statuses describe its response and not the file. */
    return status == HF_CORRUPT || status == HF_GONE ? HF_UNAVAILABLE : status;
}

enum hf_status hf_check_stat(const struct hf_verifier *verifier, const char *uri,
                             struct hf_located *at, struct hf_error *why)
{
    if (verifier->places->config == NULL && verifier->places->count == 0 &&
        verifier->places->detour == NULL && hf_uri_is_remote(uri))
        return hf_error_set(
            why, HF_INVALID,
            "its storage is not configured; use --flink-conf FILE or --config FILE");
    if (hf_files_by_uri_find(verifier->places, uri, &at->files, at->path, why) != HF_OK)
        return HF_INVALID;
    return stat_at(at, why);
}

enum hf_status hf_check_open(const struct hf_located *at, struct hf_file_source *file,
                             struct hf_error *why)
{
    enum hf_status status = hf_file_source_open_at(file, at->files, at->path, at->entry.size, why);

    return status == HF_OK || status == HF_NOT_FOUND ? status : HF_UNAVAILABLE;
}

void hf_verify_file(struct hf_verifier *verifier, const char *uri, uint64_t size,
                    struct hf_verification *out)
{
    struct hf_check c;
    struct hf_located at;
    struct hf_error why = {0};

    if (!hf_check_begin(&c, verifier, out))
        return;
    enum hf_status status = hf_check_stat(verifier, uri, &at, &why);
    hf_check_failure(&c, uri, status, &why);
    if (status == HF_OK && at.entry.size < size)
        hf_check_problem(&c, HF_NOT_RESTORABLE, uri, "is truncated");
}
