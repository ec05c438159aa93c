/* Makes the plan of an import from the archive and the options alone. Each payload becomes an entry
 * of `files`, with its URI, size and digest at the target. New HA files are named after their
 * digests, where Flink uses random digits, so that a repeated import finds the files of the first.
 *
 * Flink's serialized copy of each checkpoint is imported with its paths rewritten. It becomes the
 * checkpoint object in Holdfast, and the completedCheckpoint file in Flink's own HA. Entries of
 * earlier plugins have no copy. Holdfast takes them as they are. For Flink's own HA, the newest
 * checkpoint then becomes the restore path of the job graph. */
#include "maintenance/migrate/import.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "gc/formats/ha_files.h"
#include "maintenance/migrate/archived_checkpoint.h"
#include "maintenance/migrate/flink_version.h"
#include "maintenance/migrate/import_commit.h"
#include "maintenance/migrate/import_record.h"
#include "maintenance/migrate/import_results.h"
#include "maintenance/migrate/job_start.h"
#include "gc/formats/rewrite.h"
#include "gc/orphans/verdict.h"
#include "gc/sweep/storage_dir.h"
#include "maintenance/orphans/manifest.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static enum hf_status no_memory(struct hf_error *err)
{
    return hf_error_set(err, HF_NO_MEMORY, "out of memory during the import");
}

const json_t *hf_import_archived(const struct hf_import *m, json_int_t file)
{
    return json_array_get(json_object_get(m->archive.manifest, "files"), (size_t)file);
}

json_t *hf_import_planned(const struct hf_import *m, const json_t *item, const char *key)
{
    const json_t *index = json_object_get(item, key);

    return json_is_integer(index) ? json_array_get(json_object_get(m->plan, "files"),
                                                   (size_t)json_integer_value(index))
                                  : NULL;
}

const json_t *hf_import_planned_metadata(const struct hf_import *m, const char *directory)
{
    char uri[HF_GC_FILES_PATH_MAX];
    const json_t *file;
    size_t i;

    if (hf_gc_path(uri, NULL, "%s/_metadata", directory) != HF_OK)
        return NULL;
    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        if (strcmp(hf_json_text(file, "uri"), uri) == 0)
            return file;
    }
    return NULL;
}

void hf_import_state_directory(const char *snapshot, char out[HF_GC_FILES_PATH_MAX])
{
    snprintf(out, HF_GC_FILES_PATH_MAX, "%s", snapshot);
    char *slash = strrchr(out, '/');
    if (slash != NULL && strncmp(slash, "/chk-", 5) == 0)
        *slash = '\0';
}

void hf_import_warn(struct hf_import *m, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    json_array_append_new(json_object_get(m->plan, "warnings"), json_vsprintf(format, arguments));
    va_end(arguments);
}

/* ------------------------------------------------------------------------------- bytes */

/* Replaces the paths in `out`, which has the input and then the output. restore: instead makes
 * the job graph or execution plan in it start from the "restore" of this file of the plan. */
static enum hf_status rewrite(const struct hf_import *m, const char *how, const json_t *restore,
                              struct hf_buf *out, struct hf_error *err)
{
    struct hf_buf next;
    enum hf_status status;

    hf_buf_init(&next, out->limit);
    if (restore != NULL)
        status = hf_rewrite_restore(hf_buf_bytes(out), hf_json_text(restore, "restore"),
                                    json_is_true(json_object_get(restore, "claims")), &next, err);
    else if (strcmp(how, "metadata") == 0)
        status = hf_rewrite_metadata(hf_buf_bytes(out), &m->moves, &next, err);
    else
        status = hf_rewrite_java(hf_buf_bytes(out), &m->moves, &next, err);
    hf_buf_release(status == HF_OK ? out : &next);
    if (status == HF_OK)
        *out = next;
    return status;
}

enum hf_status hf_import_bytes(const struct hf_import *m, const json_t *file, struct hf_buf *out,
                               struct hf_error *err)
{
    const json_t *ref = hf_import_archived(m, hf_json_int(file, "file"));
    const char *how = hf_json_text(file, "how");
    const char *pointer = json_string_value(json_object_get(file, "restore"));
    size_t corrected;
    enum hf_status status = hf_archive_file(&m->archive, ref, out, err);

    if (status == HF_OK && hf_archived_has_copy(file))
        status = hf_archived_metadata_correct(&m->archive, file, out, &corrected, err);
    if (status == HF_OK && m->moves.count > 0 && strcmp(how, "copy") != 0)
        status = rewrite(m, how, NULL, out, err);
    if (status == HF_OK && pointer != NULL)
        status = rewrite(m, how, file, out, err);
    if (status != HF_OK)
        return hf_error_wrap(err, status, "%.1000s", hf_json_text(ref, "uri"));
    return HF_OK;
}

/* -------------------------------------------------------------------------------- plan */

bool hf_import_moved(const struct hf_import *m, const char *uri, char out[HF_GC_FILES_PATH_MAX])
{
    hf_auto_buf struct hf_buf to = HF_BUF(HF_GC_FILES_PATH_MAX - 1);
    bool fits = true;

    if (hf_moves_apply(&m->moves, HF_BYTES_OF_STRING(uri), &to))
        fits = to.failed == HF_OK && snprintf(out, HF_GC_FILES_PATH_MAX, "%.*s", (int)to.size,
                                              (const char *)to.data) >= 0;
    else
        fits = snprintf(out, HF_GC_FILES_PATH_MAX, "%s", uri) < HF_GC_FILES_PATH_MAX;
    return fits;
}

/* Adds a file to the plan. how: "copy", "metadata" or "java", the way in which its
 * paths are rewritten. uri NULL: the file goes below the target's storage, named by
 * `prefix` and HF_IMPORTED_NAME_DIGITS of its digest. more: further members of the file for
 * hf_import_bytes, or NULL. */
static enum hf_status plan_file(struct hf_import *m, json_int_t from, const char *how,
                                const char *uri, const char *prefix, json_t *more,
                                json_int_t *out_index, struct hf_error *err)
{
    json_t *files = json_object_get(m->plan, "files");
    json_t *file = json_pack("{s:I, s:s, s:n}", "file", from, "how", how, "restore");
    char digest[HF_DIGEST_SIZE];
    char made[HF_GC_FILES_PATH_MAX] = "";
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);

    enum hf_status status = file != NULL && (more == NULL || json_object_update(file, more) == 0)
                                ? hf_import_bytes(m, file, &bytes, err)
                                : no_memory(err);
    hf_digest_of(hf_buf_bytes(&bytes), digest);
    if (status == HF_OK && uri == NULL)
        status = hf_gc_path(made, err, "%s/%s/%s%.*s", m->storage, m->cluster_id, prefix,
                            HF_IMPORTED_NAME_DIGITS, digest);
    if (status == HF_OK &&
        (json_object_set_new(file, "uri", json_string(uri != NULL ? uri : made)) != 0 ||
         json_object_set_new(file, "size", json_integer((json_int_t)bytes.size)) != 0 ||
         json_object_set_new(file, "sha256", json_string(digest)) != 0))
        status = no_memory(err);
    if (status != HF_OK) {
        json_decref(file);
        return status;
    }
    *out_index = (json_int_t)json_array_size(files);
    return json_array_append_new(files, file) == 0 ? HF_OK : no_memory(err);
}

/* Holdfast keeps payloads itself; Flink's own HA needs a file for each. */
static bool is_ours(const struct hf_import *m)
{
    return m->target == HF_HA_HOLDFAST;
}

/* Plans the payload of a job or an application. For Holdfast it is no file, and its URI
 * is "". */
static enum hf_status plan_payload(struct hf_import *m, const json_t *from, const char *prefix,
                                   const struct hf_job_start *restore, json_t *out,
                                   struct hf_error *err)
{
    json_int_t index;

    if (!json_is_integer(from))
        return json_object_set_new(out, "plan", json_null()) == 0 ? HF_OK : no_memory(err);
    json_auto_t *more = restore != NULL ? json_pack("{s:s, s:b}", "restore", restore->directory,
                                                    "claims", restore->is_claimed)
                                        : json_object();
    if (more == NULL)
        return no_memory(err);
    enum hf_status status = plan_file(m, json_integer_value(from), "java", is_ours(m) ? "" : NULL,
                                      prefix, more, &index, err);
    if (status == HF_OK && json_object_set_new(out, "plan", json_integer(index)) != 0)
        status = no_memory(err);
    return status;
}

/* Plans the _metadata of the checkpoint in `directory`, if its paths change or the archive has its
 * files. `checkpoint` is NULL for a restore path. `out` receives the directory at the target. */
static enum hf_status plan_metadata(struct hf_import *m, const char *directory,
                                    const json_t *metadata, json_t *checkpoint,
                                    char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];
    json_auto_t *more = NULL;
    json_int_t index;

    if (!hf_import_moved(m, directory, out) || hf_gc_path(uri, err, "%s/_metadata", out) != HF_OK)
        return hf_error_set(err, HF_TOO_LARGE, "%.300s…: the path is too long", directory);
    if (!json_is_integer(metadata) ||
        (strcmp(directory, out) == 0 &&
         json_array_size(json_object_get(m->archive.manifest, "state")) == 0))
        return HF_OK;
    if (json_is_true(json_object_get(checkpoint, "wrong_paths")) &&
        ((more = json_pack("{s:O}", "copy", json_object_get(checkpoint, "copy"))) == NULL ||
         json_object_set_new(checkpoint, "corrected", json_true()) != 0))
        return no_memory(err);
    return plan_file(m, json_integer_value(metadata), "metadata", uri, NULL, more, &index, err);
}

/* Plans the pointer and the _metadata of a checkpoint that has a directory. */
static enum hf_status plan_directory(struct hf_import *m, json_t *checkpoint, struct hf_error *err)
{
    const char *pointer = hf_archived_directory(checkpoint);
    const json_t *metadata = json_object_get(checkpoint, "metadata");
    char uri[HF_GC_FILES_PATH_MAX];
    bool has_wrong_paths = false;
    enum hf_status status =
        hf_archived_has_copy(checkpoint)
            ? hf_archived_has_wrong_paths(&m->archive, checkpoint, &has_wrong_paths, err)
            : HF_OK;

    if (has_wrong_paths && json_object_set_new(checkpoint, "wrong_paths", json_true()) != 0)
        return no_memory(err);
    if (status == HF_OK)
        status = plan_metadata(m, pointer, metadata, checkpoint, uri, err);
    if (status != HF_OK)
        return status;
    if (strcmp(pointer, uri) != 0 && !json_is_integer(metadata))
        return hf_error_set(
            err, HF_CONFLICT,
            "%.1000s: its _metadata is not in the archive, so its paths cannot be rewritten; "
            "repeat the export on a host that can read its storage",
            pointer);
    return json_object_set_new(checkpoint, "pointer", json_string(uri)) == 0 ? HF_OK
                                                                             : no_memory(err);
}

/* Plans one checkpoint of `job`, with_copy including its serialized copy. */
static enum hf_status plan_checkpoint(struct hf_import *m, const json_t *from, bool with_copy,
                                      json_t *job, struct hf_error *err)
{
    json_t *checkpoint = json_copy((json_t *)(uintptr_t)from);
    json_int_t index;

    if (json_array_append_new(json_object_get(job, "checkpoints"), checkpoint) != 0)
        return no_memory(err);
    json_object_set_new(checkpoint, "entry", json_null());
    enum hf_status status =
        hf_archived_directory(from)[0] != '\0' ? plan_directory(m, checkpoint, err) : HF_OK;
    if (status == HF_OK && with_copy) {
        status = plan_file(m, hf_json_int(from, "copy"), "java", is_ours(m) ? "" : NULL,
                           "completedCheckpoint", NULL, &index, err);
        if (status == HF_OK && json_object_set_new(checkpoint, "entry", json_integer(index)) != 0)
            status = no_memory(err);
    }
    if (status == HF_OK && is_ours(m))
        status = hf_import_commit_plan(m, hf_json_text(job, "id"), checkpoint,
                                       hf_import_planned(m, checkpoint, "entry"), err);
    return status;
}

/* The paths of a checkpoint cannot be rewritten without its _metadata. */
static bool cannot_be_moved(const struct hf_import *m, const json_t *checkpoint)
{
    const char *directory = hf_archived_directory(checkpoint);
    char uri[HF_GC_FILES_PATH_MAX];

    return !json_is_integer(json_object_get(checkpoint, "metadata")) &&
           hf_import_moved(m, directory, uri) && strcmp(directory, uri) != 0;
}

/* Flink's own HA has an entry only for a checkpoint with a copy. */
static enum hf_status plan_checkpoints(struct hf_import *m, const json_t *checkpoints,
                                       bool sets_restore_path, json_t *job, struct hf_error *err)
{
    const bool writes_copies = !sets_restore_path && (m->storage != NULL || m->is_return);
    const json_t *from;
    size_t i;
    enum hf_status status = HF_OK;

    json_array_foreach(checkpoints, i, from)
    {
        if (!is_ours(m) && !sets_restore_path && !hf_archived_has_copy(from))
            hf_import_warn(m,
                           "the older checkpoint %" JSON_INTEGER_FORMAT
                           " of job %s has no checkpoint object, so it is no longer referenced, "
                           "and Flink does not delete it",
                           hf_json_int(from, "id"), hf_json_text(job, "id"));
        else if (hf_export_has_ended(m->archive.manifest, job, false) && cannot_be_moved(m, from))
            hf_import_warn(m,
                           "checkpoint %" JSON_INTEGER_FORMAT
                           " of the ended job %s is omitted, because its _metadata is not in the "
                           "archive",
                           hf_json_int(from, "id"), hf_json_text(job, "id"));
        else if (status == HF_OK)
            status =
                plan_checkpoint(m, from, writes_copies && hf_archived_has_copy(from), job, err);
    }
    return status;
}

/* Makes the newest checkpoint the restore path, for a target that would need serialized copies.
 * start->directory becomes the directory at the target. */
static enum hf_status plan_restore(struct hf_import *m, const json_t *from, json_t *job,
                                   struct hf_job_start *start, struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];

    if (start->directory[0] == '\0')
        return hf_error_set(
            err, HF_CONFLICT,
            "job %s: its newest checkpoint has neither a directory nor a checkpoint object; let "
            "the job complete a checkpoint with the current plugin",
            hf_json_text(from, "id"));
    if (!json_is_integer(json_object_get(from, "plan")))
        return hf_error_set(
            err, HF_CONFLICT,
            "job %s has checkpoints but no job graph, which Flink's own HA needs to restore "
            "them; start the job there with execution.savepoint.path (Flink 2: "
            "execution.state-recovery.path) set to %.1000s",
            hf_json_text(from, "id"), start->directory);
    if (!hf_import_moved(m, start->directory, uri))
        return hf_error_set(err, HF_TOO_LARGE, "%.300s…: the path is too long", start->directory);
    memcpy(start->directory, uri, sizeof uri);
    json_object_set_new(job, "restore", json_string(uri));
    json_object_set_new(job, "claims", json_boolean(start->is_claimed));
    return HF_OK;
}

/* The restore path of a job without checkpoints is moved like a checkpoint. A path that the export
 * could not read, and that does not move, is left as it is. */
static enum hf_status plan_restore_path(struct hf_import *m, const json_t *from, json_t *job,
                                        const char *directory, struct hf_error *err)
{
    const json_t *metadata = json_object_get(from, "restore_metadata");
    char uri[HF_GC_FILES_PATH_MAX];
    enum hf_status status = plan_metadata(m, directory, metadata, NULL, uri, err);

    if (status != HF_OK)
        return status;
    if (json_object_get(m->plan, "unread_paths") == NULL)
        json_object_set_new(m->plan, "unread_paths", json_object());
    const int result = json_is_integer(metadata) || strcmp(uri, directory) != 0
                           ? json_object_set_new(job, "restore_path", json_string(uri))
                           : json_object_set_new(json_object_get(m->plan, "unread_paths"),
                                                 hf_json_text(job, "id"), json_string_nocheck(uri));
    return result == 0 ? HF_OK : no_memory(err);
}

static enum hf_status refuse_legacy(struct hf_error *err)
{
    return hf_error_set(err, HF_CONFLICT,
                        "this is HA metadata of Flink 1.12 to 1.14, whose layout an import cannot "
                        "write; start each job at the target from its newest checkpoint instead");
}

/* The job graph of an ended job or application is never imported, because only its result keeps
 * Flink from running it. */
static bool has_ended(struct hf_import *m, const json_t *from, bool is_application)
{
    if (!hf_export_has_ended(m->archive.manifest, from, is_application))
        return false;
    const char *file =
        hf_json_text(hf_export_result_of(m->archive.manifest, from, is_application), "read_from");
    hf_import_warn(m, "%s %s has ended, and is not recovered at the target%s%s",
                   is_application ? "application" : "job", hf_json_text(from, "id"),
                   file[0] != '\0' ? "; its result is " : "", file);
    return true;
}

/* Plans a job. Flink's own HA gets copies only if the newest checkpoint has one, because the job would
 * otherwise resume from an older one. Holdfast receives the checkpoints of an ended job with its
 * result, so that the next JobManager can finish the job's cleanup. */
static enum hf_status plan_job(struct hf_import *m, const json_t *from, struct hf_error *err)
{
    bool is_ended = has_ended(m, from, false);

    if (is_ended && !is_ours(m))
        return HF_OK;
    const json_t *checkpoints = json_object_get(from, "checkpoints");
    json_t *job = json_pack("{s:O, s:O, s:O, s:n, s:n, s:[]}", "id", json_object_get(from, "id"),
                            "name", json_object_get(from, "name"), "counter",
                            json_object_get(from, "counter"), "plan", "restore", "checkpoints");
    const json_t *newest = json_array_get(checkpoints, json_array_size(checkpoints) - 1);
    const bool sets_restore_path = !is_ours(m) && newest != NULL && !hf_archived_has_copy(newest);
    struct hf_job_start start;

    if (job == NULL || json_array_append_new(json_object_get(m->plan, "jobs"), job) != 0)
        return no_memory(err);
    enum hf_status status = hf_job_start_read(&m->archive, from, &start, err);
    /* The manifests of earlier versions do not record the legacy layout. */
    if (status == HF_OK && start.predates_claim_mode)
        status = refuse_legacy(err);
    if (status == HF_OK && sets_restore_path)
        status = plan_restore(m, from, job, &start, err);
    else if (status == HF_OK && !is_ended && json_array_size(checkpoints) == 0 &&
             start.directory[0] != '\0')
        status = plan_restore_path(m, from, job, start.directory, err);
    if (status == HF_OK)
        status = plan_checkpoints(m, checkpoints, sets_restore_path, job, err);
    if (status == HF_OK && !is_ended)
        status = plan_payload(m, json_object_get(from, "plan"),
                              m->is_flink_1 ? "submittedJobGraph" : "submittedExecutionPlan",
                              sets_restore_path ? &start : NULL, job, err);
    return status;
}

/* Flink derives the id of an application's job from the cluster-id. Under another
 * cluster-id the imported job would run beside the application's own, so that is
 * refused. */
static enum hf_status plan_ids(const struct hf_import *m, struct hf_error *err)
{
    const char *source = hf_json_text(m->archive.manifest, "cluster_id");
    char derived[33];
    const json_t *job;
    size_t i;

    if (strcmp(source, m->cluster_id) == 0 || !hf_verdict_derived_job(source, derived))
        return HF_OK;
    json_array_foreach(json_object_get(m->archive.manifest, "jobs"), i, job)
    {
        if (strcmp(hf_json_text(job, "id"), derived) == 0)
            return hf_error_set(err, HF_CONFLICT,
                                "the ID of job %s is derived from the cluster-id '%s', as in "
                                "application mode; import it with that cluster-id",
                                derived, source);
    }
    return HF_OK;
}

bool hf_import_blob_uri(const struct hf_import *m, const char *storage, const char *name,
                        char out[HF_GC_FILES_PATH_MAX])
{
    char blobs[HF_GC_FILES_PATH_MAX];

    return hf_ha_blob_directory(storage, m->cluster_id, blobs, sizeof blobs) &&
           hf_gc_path_in(out, NULL, blobs, name) == HF_OK;
}

/* User jars need a storage folder at the target. Without one they are left out with a
 * warning, since the state files do not depend on them. */
static enum hf_status plan_state(struct hf_import *m, struct hf_error *err)
{
    const json_t *item;
    char uri[HF_GC_FILES_PATH_MAX];
    json_int_t index;
    size_t i;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(m->archive.manifest, "state"), i, item)
    {
        json_int_t file = json_integer_value(item);
        if (status == HF_OK &&
            !hf_import_moved(m, hf_json_text(hf_import_archived(m, file), "uri"), uri))
            status = hf_error_set(err, HF_TOO_LARGE, "a path is too long");
        if (status == HF_OK)
            status = plan_file(m, file, "copy", uri, NULL, NULL, &index, err);
    }
    json_array_foreach(json_object_get(m->archive.manifest, "blobs"), i, item)
    {
        if (status != HF_OK)
            break;
        if (m->storage == NULL) {
            hf_import_warn(m,
                           "the archive contains user JARs, but their destination is unknown; use "
                           "--storage-dir");
            break;
        }
        if (!hf_import_blob_uri(m, m->storage, hf_json_text(item, "name"), uri))
            status = hf_error_set(err, HF_TOO_LARGE, "a path is too long");
        if (status == HF_OK)
            status = plan_file(m, hf_json_int(item, "file"), "copy", uri, NULL, NULL, &index, err);
    }
    return status;
}

static enum hf_status plan_application(struct hf_import *m, const json_t *from,
                                       struct hf_error *err)
{
    if (has_ended(m, from, true))
        return HF_OK;
    json_t *application = json_pack("{s:O}", "id", json_object_get(from, "id"));

    if (json_array_append_new(json_object_get(m->plan, "applications"), application) != 0)
        return no_memory(err);
    return plan_payload(m, json_object_get(from, "plan"), "submittedApplication", NULL, application,
                        err);
}

static enum hf_status plan_results(struct hf_import *m, struct hf_error *err)
{
    json_t *results = json_object_get(m->archive.manifest, "results");

    if (json_object_set(m->plan, "results", results) != 0)
        return no_memory(err);
    return is_ours(m) ? HF_OK : hf_import_results_plan(m, err);
}

static enum hf_status plan_each(struct hf_import *m, const char *list,
                                enum hf_status (*plan)(struct hf_import *m, const json_t *from,
                                                       struct hf_error *err),
                                struct hf_error *err)
{
    const json_t *from;
    size_t i;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(m->archive.manifest, list), i, from)
    {
        if (status == HF_OK)
            status = plan(m, from, err);
    }
    return status;
}

/* The storage folder: as given, else the source's, moved by the rules. */
static enum hf_status plan_storage(struct hf_import *m, struct hf_error *err)
{
    const char *source = hf_json_text(m->archive.manifest, "storage");
    char uri[HF_GC_FILES_PATH_MAX];

    if (m->storage == NULL && source[0] != '\0') {
        if (!hf_import_moved(m, source, uri) ||
            json_object_set_new(m->plan, "storage", json_string(uri)) != 0)
            return no_memory(err);
        m->storage = hf_json_text(m->plan, "storage");
    }
    if (m->storage == NULL && !is_ours(m))
        return hf_error_set(
            err, HF_INVALID,
            "the target's high-availability.storageDir is unknown; use --storage-dir");
    return HF_OK;
}

/* Holdfast stores the job graphs of all versions alike, so only Flink's own HA needs the version. */
static enum hf_status plan_version(struct hf_import *m, struct hf_error *err)
{
    const json_t *from = m->archive.manifest;
    const char *version = hf_json_text(from, "flink_version");
    const char *major = m->flink != NULL ? m->flink : hf_json_text(from, "flink");

    if (hf_flink_version_is_legacy(version) && !HF_MUTANT(migrate_writes_legacy))
        return refuse_legacy(err);
    m->is_flink_1 = strcmp(major, "1") == 0;
    if (!m->is_flink_1 && strcmp(major, "2") != 0) {
        m->flink_version = "";
        return is_ours(m)
                   ? HF_OK
                   : hf_error_set(err, HF_INVALID,
                                  "the cluster's Flink version is unknown, and Flink 1 and 2 "
                                  "use different keys; use --flink 1 or --flink 2");
    }
    if (m->flink == NULL && !m->is_flink_1 && json_object_get(from, "flink_version") == NULL &&
        strcmp(hf_json_text(from, "backend"), "holdfast") == 0)
        hf_import_warn(
            m,
            "not checked: the Flink version. The Holdfast version that wrote this archive "
            "recorded an unknown version as 2; for Flink 1.x, undo the import and use --flink 1");
    m->flink_version = strcmp(hf_flink_version_major(version), major) == 0 ? version
                       : m->is_flink_1                                     ? "1.x"
                                                                           : "2.x";
    return HF_OK;
}

/* Plans the import of m->archive. */
static enum hf_status plan_archive(struct hf_import *m, struct hf_error *err)
{
    m->plan = json_pack("{s:[], s:[], s:[], s:[], s:[]}", "files", "jobs", "applications",
                        "results", "warnings");
    if (m->plan == NULL)
        return no_memory(err);
    m->moves.applied = m->applied_moves;
    if (m->cluster_id[0] == '/')
        m->cluster_id++;
    json_array_extend(json_object_get(m->plan, "warnings"),
                      json_object_get(m->archive.manifest, "not_checked"));
    enum hf_status status = plan_version(m, err);
    if (status == HF_OK)
        status = plan_storage(m, err);
    if (status == HF_OK)
        status = plan_ids(m, err);
    if (status == HF_OK)
        status = plan_state(m, err);
    if (status == HF_OK)
        status = plan_each(m, "jobs", plan_job, err);
    if (status == HF_OK)
        status = plan_each(m, "applications", plan_application, err);
    return status == HF_OK ? plan_results(m, err) : status;
}

enum hf_status hf_import_open(struct hf_import *m, const char *archive, struct hf_error *err)
{
    enum hf_status status = hf_archive_open(&m->archive, archive, HF_ARCHIVE_EXPORT, err);

    return status == HF_OK ? plan_archive(m, err) : status;
}

enum hf_status hf_import_open_dry(struct hf_import *m, struct hf_archive *archive,
                                  struct hf_error *err)
{
    m->archive = *archive;
    *archive = (struct hf_archive){0};
    enum hf_status status = hf_manifest_check(m->archive.manifest, HF_ARCHIVE_EXPORT, err);
    return status == HF_OK ? plan_archive(m, err) : status;
}

/* A path of the source: a checkpoint's, if there is one. "": the source has no path. */
static const char *example_path(const json_t *manifest)
{
    const json_t *job;
    size_t i;

    json_array_foreach(json_object_get(manifest, "jobs"), i, job)
    {
        const char *pointer =
            hf_json_text(json_array_get(json_object_get(job, "checkpoints"), 0), "pointer");
        if (strchr(pointer, '/') != NULL)
            return pointer;
    }
    return hf_json_text(manifest, "storage");
}

enum hf_status hf_import_check_moves(const struct hf_import *m, struct hf_error *err)
{
    const char *example = example_path(m->archive.manifest);

    for (size_t i = 0; i < m->moves.count; i++) {
        const struct hf_bytes from = m->moves.rules[i].from;
        if (!m->applied_moves[i])
            return hf_error_set(err, HF_INVALID,
                                "--rewrite: the rule for '%.*s' applies to no path; correct or "
                                "remove it%s%.400s",
                                (int)from.size, (const char *)from.data,
                                example[0] != '\0' ? ". The source spells its paths like " : "",
                                example);
    }
    return HF_OK;
}

enum hf_status hf_import_note(const struct hf_import *m, const char *path, json_t *head,
                              struct hf_error *err)
{
    struct hf_archive note;
    char record[HF_GC_FILES_PATH_MAX];

    if (hf_import_record_path(m, record, err) != HF_OK)
        record[0] = '\0';
    json_t *more =
        json_pack("{s:i, s:i, s:s, s:s, s:s, s:s*, s:O}", "version", HF_ARCHIVE_IMPORT, "format",
                  HF_IMPORT_NOTE_FORMAT, "flink", m->is_flink_1 ? "1" : "2", "archive",
                  m->archive.path, "record", record, "storage_dir", m->storage, "plan", m->plan);
    enum hf_status status = hf_archive_begin_at(&note, path, err);

    snprintf(note.id, sizeof note.id, "%s", strrchr(path, '/') + 1);
    if (status == HF_OK && json_object_update(more, head) != 0)
        status = no_memory(err);
    if (status == HF_OK)
        status = hf_archive_seal(&note, json_incref(more), err);
    json_decref(more);
    json_decref(head);
    if (status != HF_OK)
        hf_archive_forget(&note);
    else
        hf_archive_release(&note);
    return status;
}

enum hf_status hf_import_open_note(struct hf_import *m, const char *path, struct hf_error *err)
{
    enum hf_status status = hf_archive_open(&m->archive, path, HF_ARCHIVE_IMPORT, err);

    m->plan = json_incref(json_object_get(m->archive.manifest, "plan"));
    m->is_flink_1 = strcmp(hf_json_text(m->archive.manifest, "flink"), "1") == 0;
    return status;
}

void hf_import_release(struct hf_import *m)
{
    hf_archive_release(&m->archive);
    json_decref(m->plan);
    m->plan = NULL;
    json_decref(m->verdicts);
    m->verdicts = NULL;
}

enum hf_status hf_import_each_checkpoint(const json_t *plan, hf_import_visit visit, void *arg,
                                         struct hf_error *err)
{
    const json_t *job;
    const json_t *checkpoint;
    size_t i;
    size_t j;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(plan, "jobs"), i, job)
    {
        const char *directory = hf_json_text(job, "restore_path");
        if (status == HF_OK && directory[0] != '\0')
            status = visit(arg, job, directory, err);
        json_array_foreach(json_object_get(job, "checkpoints"), j, checkpoint)
        {
            directory = hf_archived_directory(checkpoint);
            if (status == HF_OK && directory[0] != '\0')
                status = visit(arg, job, directory, err);
        }
    }
    return status;
}

enum hf_status hf_import_each_pointer(const json_t *plan, hf_import_visit visit, void *arg,
                                      struct hf_error *err)
{
    enum hf_status status = hf_import_each_checkpoint(plan, visit, arg, err);
    const json_t *job;
    size_t i;

    json_array_foreach(json_object_get(plan, "jobs"), i, job)
    {
        const char *directory =
            hf_json_text(json_object_get(plan, "unread_paths"), hf_json_text(job, "id"));
        if (status == HF_OK && directory[0] != '\0')
            status = visit(arg, job, directory, err);
    }
    return status;
}
