#include "daemon/records/fallback.h"

#include "base/uri.h"
#include "gc/formats/ha_files.h"
#include "gc/formats/submission_record.h"
#include "maintenance/roots/fallback_place.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/mounts.h"

#include <stdio.h>
#include <string.h>

/* The path comes from a user's job. A snapshot there also shows that its file system is mounted. */
static enum hf_status check_snapshot(const struct hf_record_job *job, const char *home,
                                     bool is_snapshot, struct hf_error *err)
{
    char directory[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry;

    enum hf_status status = hf_files_by_uri_find(job->storages, home, &files, directory, err);
    if (status != HF_OK || (files->ops->flat && !is_snapshot))
        return status;
    status = hf_gc_path(path, err, "%s%s", directory, is_snapshot ? "/_metadata" : "");
    if (status == HF_OK)
        status = files->ops->stat(files, path, &entry, err);
    return status == HF_NOT_FOUND
               ? hf_error_set(err, status, "%.200s does not exist, or is not mounted here", path)
               : status;
}

/* "/<cluster ID>/blob/job_<job ID>" */
static const char *end_of(const char *directory)
{
    const char *at = strchr(directory, '\0');

    for (int slashes = 0; at > directory && slashes < 3;)
        slashes += *--at == '/';
    return at;
}

/* A restore path can be a symbolic link. Cleanups search around its target, and may not see the link. */
static const char *resolve(const char *snapshot, char out[HF_GC_FILES_PATH_MAX])
{
    struct hf_location location;
    bool is_snapshot;

    if (snapshot == NULL || !hf_fallback_home(snapshot, out, &is_snapshot) || !is_snapshot ||
        out[0] != '/' || hf_confinement_check(out, &(struct hf_error){0}) != HF_OK ||
        !hf_location_init(&location, out))
        return snapshot;
    const bool is_link = strcmp(location.resolved, out) != 0 &&
                         hf_gc_path(out, NULL, "%s", location.resolved) == HF_OK;
    hf_location_release(&location);
    return is_link ? out : snapshot;
}

/* Flink creates a job's directory after the submission. The daemon must not create the directory above it. */
static enum hf_status check_parent(const struct hf_record_job *job, const char *home,
                                   struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry;
    const enum hf_status status = hf_files_by_uri_find(job->storages, home, &files, path, err);

    if (status != HF_OK || files->ops->flat)
        return status;
    if (files == hf_files_folder() && hf_mount_of_directory(path) < HF_MOUNT_IN_USE)
        return hf_error_set(err, HF_UNAVAILABLE, "%.200s may not be mounted here", path);
    hf_location_parent(path, path);
    return files->ops->stat(files, path, &entry, err);
}

/* Writes the job's directory in the fallback beside `home`. */
static enum hf_status directory_beside(const struct hf_record_job *job, const char *home,
                                       char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    char parent[HF_GC_FILES_PATH_MAX];

    hf_location_parent(home, parent);
    return hf_gc_path(out, err, "%.*s/" HF_FALLBACK_RECORDS "%s", (int)hf_path_size(parent, 0),
                      parent, end_of(job->directory));
}

static struct hf_record_job job_in(const struct hf_record_job *job, const char *directory)
{
    struct hf_record_job there = *job;

    there.directory = directory;
    there.creation = HF_RECORD_ALWAYS;
    return there;
}

static enum hf_status write_beside(const struct hf_record_job *job, const char *snapshot,
                                   char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    const struct hf_record_job there = job_in(job, out);
    struct hf_record_outcome outcome;
    char home[HF_GC_FILES_PATH_MAX];
    bool is_snapshot;

    if (!hf_fallback_home(snapshot, home, &is_snapshot))
        return hf_error_set(err, HF_INVALID, "%.200s is not an absolute path", snapshot);
    enum hf_status status = directory_beside(job, home, out, err);
    /* An undo can bring back a snapshot from the trash, so an existing record needs none. */
    if (status == HF_OK && !hf_record_files_exist(&there) &&
        (status = check_snapshot(job, home, is_snapshot, err)) == HF_OK)
        status = hf_record_files_write(&there, &outcome, err);
    if (home[0] == '/' && hf_confinement_check(home, &(struct hf_error){0}) == HF_OK &&
        hf_is_mount_point(home))
        return hf_error_set(err, HF_UNAVAILABLE,
                            "%.120s is a mount point, which hides the directory around it. Start "
                            "the job from a path on the whole volume",
                            home);
    return status;
}

/* Clusters in two namespaces can have the same cluster ID, job ID and restore path. Returns `out`. */
static const char *tag_of(const char *cluster, char out[HF_RECORD_TAG_SIZE])
{
    char digest[HF_DIGEST_SIZE];

    hf_digest_of(HF_BYTES_OF_STRING(cluster), digest);
    snprintf(out, HF_RECORD_TAG_SIZE, "-%.16s", digest);
    return out;
}

static enum hf_status write_beside_snapshots(const struct hf_record_job *job,
                                             const char *checkpoint, struct hf_fallback *out,
                                             struct hf_error *err)
{
    const char *restore_path = job->restore_path;
    char own[HF_GC_FILES_PATH_MAX];
    char restored[HF_GC_FILES_PATH_MAX];

    if (checkpoint[0] == '\0' && restore_path == NULL)
        return hf_error_set(err, HF_INVALID, "the job's restore path is unknown");
    if (checkpoint[0] == '\0')
        return restore_path[0] != '\0' ? write_beside(job, restore_path, out->at[1], err) : HF_OK;
    hf_fallback_parent(checkpoint, own);
    hf_fallback_parent(restore_path != NULL ? restore_path : "", restored);
    /* The job recovers from its checkpoint, so its restore path may be gone or read-only by now. */
    if (restored[0] != '\0' && strcmp(own, restored) != 0)
        (void)write_beside(job, restore_path, out->at[1], &(struct hf_error){0});
    return write_beside(job, checkpoint, out->at[0], err);
}

/* A search from the job's snapshot may reach its checkpoint directory, and the cleanup of its storageDir reads it. */
static void write_beside_expected_home(const struct hf_record_job *job, const char *expected_home,
                                       char out[HF_GC_FILES_PATH_MAX])
{
    const struct hf_record_job there = job_in(job, out);
    struct hf_record_outcome outcome;
    char home[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;

    if (expected_home[0] != '\0' && hf_location_spell(HF_BYTES_OF_STRING(expected_home), home) &&
        check_parent(job, home, &ignored) == HF_OK &&
        directory_beside(job, home, out, &ignored) == HF_OK)
        (void)!hf_record_files_write(&there, &outcome, &ignored);
}

enum hf_status hf_fallback_write(const struct hf_record_job *job, const char *cluster,
                                 const char *checkpoint, const char *expected_home,
                                 bool has_ha_files, struct hf_fallback *out, struct hf_error *err)
{
    char targets[2][HF_GC_FILES_PATH_MAX];
    char tag[HF_RECORD_TAG_SIZE];
    struct hf_record_job resolved = *job;

    resolved.restore_path = resolve(job->restore_path, targets[0]);
    resolved.tag = tag_of(cluster, tag);
    const char *newest = resolve(checkpoint, targets[1]);
    /* Flink lists the restored snapshot as a checkpoint before the job has slots. */
    *out = (struct hf_fallback){.is_linked = resolved.restore_path != job->restore_path &&
                                             (checkpoint[0] == '\0' || newest != checkpoint)};
    const enum hf_status status = write_beside_snapshots(&resolved, newest, out, err);
    if (status != HF_OK || has_ha_files)
        write_beside_expected_home(&resolved, expected_home, out->at[2]);
    return status;
}

enum hf_status hf_fallback_remove(const struct hf_record_job *job, const char *cluster,
                                  const struct hf_fallback *fallback,
                                  const struct hf_store_gaps *gaps, struct hf_error *err)
{
    struct hf_record_job there = *job;
    enum hf_status status = HF_OK;
    char tag[HF_RECORD_TAG_SIZE];

    there.tag = tag_of(cluster, tag);
    for (size_t i = 0; i < HF_COUNT_OF(fallback->at); i++) {
        there.directory = fallback->at[i];
        if (there.directory[0] != '\0' && hf_record_files_remove(&there, gaps, err) != HF_OK)
            status = err->status;
    }
    return status;
}
