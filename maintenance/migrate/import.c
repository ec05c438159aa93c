/* Plans the files of an import, and writes them.
 *
 * hf_import_open makes the plan from the archive alone. Each payload becomes an entry
 * in `files` with its place, size and digest at the target, computed by doing the
 * rewriting once. The names of new HA files come from their digests, where Flink would
 * use random digits, so that a second import finds the files of the first.
 *
 * Checkpoints travel in one of three ways:
 *
 * - To Holdfast: by their external pointers.
 * - To Flink's own HA, if the archive has Flink's serialized copies: all checkpoints,
 *   each copy with its paths rewritten.
 * - To Flink's own HA without copies (from Holdfast): the job's plan is changed so that
 *   it begins from the newest checkpoint and owns it.
 *
 * Before a file is written, its URI is recorded in the archive's folder imported/, so
 * that an undo removes only what an import has made. */
#include "maintenance/migrate/import.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "maintenance/migrate/checkpoint_files.h"
#include "maintenance/migrate/import_record.h"
#include "gc/sweep/plan.h"
#include "gc/formats/rewrite.h"
#include "gc/orphans/verdict.h"
#include "maintenance/orphans/manifest.h"
#include "maintenance/executor/file_list.h"

#include <stdio.h>
#include <string.h>

static enum hf_status no_memory(struct hf_error *err)
{
    return hf_error_set(err, HF_NO_MEMORY, "no memory for an import");
}

/* A file's entry in the archive, by its index. */
static const json_t *archived(const struct hf_import *m, json_int_t file)
{
    return json_array_get(json_object_get(m->archive.manifest, "files"), (size_t)file);
}

/* Adds a warning to the plan, for the user to read before agreeing. */
static void warn(struct hf_import *m, const char *text)
{
    json_array_append_new(json_object_get(m->plan, "warnings"), json_string(text));
}

/* ------------------------------------------------------------------------------- bytes */

/* Replaces the paths in `out`, which has the input and then the output. restore: instead makes
 * the job graph or execution plan in it begin from this checkpoint. */
static enum hf_status rewrite(const struct hf_import *m, const char *how, const char *restore,
                              struct hf_buf *out, struct hf_error *err)
{
    struct hf_buf next;
    enum hf_status status;

    hf_buf_init(&next, out->limit);
    if (restore != NULL)
        status = hf_rewrite_restore(hf_buf_bytes(out), restore, &next, err);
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
    const json_t *ref = archived(m, hf_json_int(file, "file"));
    const char *how = hf_json_text(file, "how");
    const char *pointer = json_string_value(json_object_get(file, "restore"));
    enum hf_status status = hf_archive_file(&m->archive, ref, out, err);

    if (status == HF_OK && m->moves.count > 0 && strcmp(how, "copy") != 0)
        status = rewrite(m, how, NULL, out, err);
    if (status == HF_OK && pointer != NULL)
        status = rewrite(m, how, pointer, out, err);
    if (status != HF_OK)
        return hf_error_wrap(err, status, "%.1000s", hf_json_text(ref, "uri"));
    return HF_OK;
}

/* -------------------------------------------------------------------------------- plan */

/* The place of a URI at the target, by the rules of --rewrite. False: it is too long. */
static bool moved(const struct hf_import *m, const char *uri, char out[HF_GC_FILES_PATH_MAX])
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

/* Whether a folder of the path is one that Flink makes: "<job id>", or "savepoint-<6
 * digits of the job id>-<random>". */
static bool is_in_flinks_folder(const char *uri)
{
    static const char savepoint[] = "savepoint-";

    for (const char *at = strchr(uri, '/'); at != NULL; at = strchr(at + 1, '/')) {
        size_t size = strcspn(at + 1, "/");
        if (at[1 + size] == '/' &&
            (hf_gc_job_is_valid((struct hf_bytes){(const uint8_t *)at + 1, size}) ||
             strncmp(at + 1, savepoint, sizeof savepoint - 1) == 0))
            return true;
    }
    return false;
}

/* Whether a file goes below the target's storage folder. If the user has named that
 * folder, all of it counts; if it comes from the archive, only the folder for user jars
 * does. */
static bool is_in_storage(const struct hf_import *m, const char *uri)
{
    char folder[HF_GC_FILES_PATH_MAX];
    bool was_named = json_object_get(m->plan, "storage") == NULL;

    if (m->storage == NULL ||
        snprintf(folder, sizeof folder, "%s%s%s%s", m->storage, was_named ? "" : "/",
                 was_named ? "" : m->cluster_id, was_named ? "" : "/blob") >= (int)sizeof folder)
        return false;
    return hf_files_by_uri_is_below(m->places, folder, uri);
}

/* The archive says where its state files go, and it may have been written by anybody.
 * Unless the user has seen the places, only folders that Flink makes for jobs and
 * savepoints, or that the user has named, are written to. */
static enum hf_status check_place(const struct hf_import *m, const json_t *file,
                                  struct hf_error *err)
{
    const char *uri = hf_json_text(file, "uri");
    const json_t *ref = archived(m, hf_json_int(file, "file"));

    if (m->agreed || strcmp(hf_json_text(file, "how"), "copy") != 0 ||
        strcmp(uri, hf_json_text(ref, "uri")) != 0 || is_in_flinks_folder(uri) ||
        is_in_storage(m, uri))
        return HF_OK;
    return hf_error_set(
        err, HF_INVALID,
        "the archive has a file for %.300s, which is not a folder of a job: name the "
        "folder with --rewrite OLD=NEW, or leave out --yes to be asked",
        uri);
}

/* Adds a file to the plan. how: "copy", "metadata" or "java", the way in which its
 * paths are rewritten. uri NULL: the file goes below the target's storage, named by
 * `prefix` and HF_IMPORTED_NAME_DIGITS of its digest. restore: the checkpoint that a job's plan is
 * to begin from, or NULL. */
static enum hf_status plan_file(struct hf_import *m, json_int_t from, const char *how,
                                const char *uri, const char *prefix, const char *restore,
                                json_int_t *out_index, struct hf_error *err)
{
    json_t *files = json_object_get(m->plan, "files");
    json_t *file = json_pack("{s:I, s:s, s:s?}", "file", from, "how", how, "restore", restore);
    char digest[HF_DIGEST_SIZE];
    char made[HF_GC_FILES_PATH_MAX] = "";
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);

    if (file == NULL)
        return no_memory(err);
    enum hf_status status = hf_import_bytes(m, file, &bytes, err);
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
                                   const char *restore, json_t *out, struct hf_error *err)
{
    json_int_t index;

    if (!json_is_integer(from))
        return json_object_set_new(out, "plan", json_null()) == 0 ? HF_OK : no_memory(err);
    enum hf_status status = plan_file(m, json_integer_value(from), "java", is_ours(m) ? "" : NULL,
                                      prefix, restore, &index, err);
    if (status == HF_OK && json_object_set_new(out, "plan", json_integer(index)) != 0)
        status = no_memory(err);
    return status;
}

/* Plans one checkpoint: its pointer, its _metadata if paths change or state files move
 * along, and its serialized copy if the target needs one. */
static enum hf_status plan_checkpoint(struct hf_import *m, const json_t *from, bool with_copy,
                                      json_t *list, struct hf_error *err)
{
    json_t *checkpoint = json_copy((json_t *)(uintptr_t)from);
    const char *pointer = json_string_value(json_object_get(from, "pointer"));
    const json_t *metadata = json_object_get(from, "metadata");
    char uri[HF_GC_FILES_PATH_MAX];
    json_int_t index;
    enum hf_status status = HF_OK;

    if (checkpoint == NULL || json_array_append_new(list, checkpoint) != 0)
        return no_memory(err);
    json_object_set_new(checkpoint, "entry", json_null());
    if (pointer != NULL && !moved(m, pointer, uri))
        return hf_error_set(err, HF_TOO_LARGE, "%.300s…: the path is too long", pointer);
    if (pointer != NULL)
        json_object_set_new(checkpoint, "pointer", json_string(uri));
    bool moves = pointer != NULL && strcmp(pointer, uri) != 0;
    bool has_state = json_array_size(json_object_get(m->archive.manifest, "state")) > 0;
    if (m->moves.count > 0 && pointer != NULL && moves && !json_is_integer(metadata))
        return hf_error_set(err, HF_CONFLICT,
                            "%.1000s: its _metadata is not in the archive, so its paths cannot be "
                            "rewritten: export where its storage can be read",
                            pointer);
    if (json_is_integer(metadata) && (moves || has_state)) {
        size_t size = strlen(uri);
        snprintf(uri + size, sizeof uri - size, "/_metadata");
        status =
            plan_file(m, json_integer_value(metadata), "metadata", uri, NULL, NULL, &index, err);
    }
    if (status == HF_OK && with_copy) {
        status = plan_file(m, hf_json_int(from, "copy"), "java", NULL, "completedCheckpoint", NULL,
                           &index, err);
        if (status == HF_OK && json_object_set_new(checkpoint, "entry", json_integer(index)) != 0)
            status = no_memory(err);
    }
    return status;
}

/* Finds the checkpoint that a job will begin from, where there are no copies that
 * Flink's own HA could read. HF_CONFLICT: that cannot be expressed; the message says
 * what to do instead. */
static enum hf_status plan_restore(struct hf_import *m, const json_t *job, const json_t *newest,
                                   char out[HF_GC_FILES_PATH_MAX], struct hf_error *err)
{
    const char *pointer = json_string_value(json_object_get(newest, "pointer"));

    if (pointer == NULL)
        return hf_error_set(err, HF_CONFLICT,
                            "job %s: its newest checkpoint is in no folder, so only Holdfast can "
                            "hold it",
                            hf_json_text(job, "id"));
    if (!json_is_integer(json_object_get(job, "plan")))
        return hf_error_set(
            err, HF_CONFLICT,
            "job %s has checkpoints and no plan, which Flink's own HA would need to "
            "begin from them: start it there with execution.savepoint.path, Flink 2: "
            "execution.state-recovery.path: %.1000s",
            hf_json_text(job, "id"), pointer);
    if (!moved(m, pointer, out))
        return hf_error_set(err, HF_TOO_LARGE, "%.300s…: the path is too long", pointer);
    return HF_OK;
}

/* Plans a job. Copies are used only if every checkpoint has one: a job with some of its
 * checkpoints would begin from an old one. */
static enum hf_status plan_job(struct hf_import *m, const json_t *from, struct hf_error *err)
{
    const json_t *checkpoints = json_object_get(from, "checkpoints");
    const json_t *newest = json_array_get(checkpoints, json_array_size(checkpoints) - 1);
    json_t *job = json_pack("{s:O, s:O, s:O, s:n, s:n, s:[]}", "id", json_object_get(from, "id"),
                            "name", json_object_get(from, "name"), "counter",
                            json_object_get(from, "counter"), "plan", "restore", "checkpoints");
    const json_t *checkpoint;
    char restore[HF_GC_FILES_PATH_MAX] = "";
    bool copies = !is_ours(m);
    size_t i;
    enum hf_status status = HF_OK;

    if (job == NULL || json_array_append_new(json_object_get(m->plan, "jobs"), job) != 0)
        return no_memory(err);
    json_array_foreach(checkpoints, i, checkpoint)
    {
        copies = copies && json_is_integer(json_object_get(checkpoint, "copy"));
    }
    if (newest != NULL && !copies && !is_ours(m)) {
        status = plan_restore(m, from, newest, restore, err);
        if (status == HF_OK)
            json_object_set_new(job, "restore", json_string(restore));
    }
    json_array_foreach(checkpoints, i, checkpoint)
    {
        if (status == HF_OK)
            status =
                plan_checkpoint(m, checkpoint, copies, json_object_get(job, "checkpoints"), err);
    }
    if (status == HF_OK)
        status = plan_payload(m, json_object_get(from, "plan"),
                              m->is_flink_1 ? "submittedJobGraph" : "submittedExecutionPlan",
                              restore[0] != '\0' ? restore : NULL, job, err);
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
                                "job %s has its id from the cluster-id '%s', as the job of an "
                                "application has: import it under that cluster-id",
                                derived, source);
    }
    return HF_OK;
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
        if (status == HF_OK && !moved(m, hf_json_text(archived(m, file), "uri"), uri))
            status = hf_error_set(err, HF_TOO_LARGE, "a path is too long");
        if (status == HF_OK)
            status = plan_file(m, file, "copy", uri, NULL, NULL, &index, err);
    }
    json_array_foreach(json_object_get(m->archive.manifest, "blobs"), i, item)
    {
        if (status != HF_OK)
            break;
        if (m->storage == NULL) {
            warn(m,
                 "user jars are in the archive, and it is not known where to put them: say "
                 "--storage-dir");
            break;
        }
        if (snprintf(uri, sizeof uri, "%s/%s/blob/%s", m->storage, m->cluster_id,
                     hf_json_text(item, "name")) >= (int)sizeof uri)
            status = hf_error_set(err, HF_TOO_LARGE, "a path is too long");
        if (status == HF_OK)
            status = plan_file(m, hf_json_int(item, "file"), "copy", uri, NULL, NULL, &index, err);
    }
    return status;
}

static enum hf_status plan_application(struct hf_import *m, const json_t *from,
                                       struct hf_error *err)
{
    json_t *application = json_pack("{s:O}", "id", json_object_get(from, "id"));

    if (json_array_append_new(json_object_get(m->plan, "applications"), application) != 0)
        return no_memory(err);
    return plan_payload(m, json_object_get(from, "plan"), "submittedApplication", NULL, application,
                        err);
}

/* Flink's own HA keeps results as files of the result store, which are not written
 * here. */
static enum hf_status plan_results(struct hf_import *m, struct hf_error *err)
{
    json_t *results = json_object_get(m->archive.manifest, "results");

    if (json_array_size(results) > 0 && !is_ours(m))
        warn(m,
             "results of jobs that have ended are not written to Flink's result store: such a "
             "job has no plan, and is not started again");
    return json_object_set(m->plan, "results", results) == 0 ? HF_OK : no_memory(err);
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
        if (!moved(m, source, uri) ||
            json_object_set_new(m->plan, "storage", json_string(uri)) != 0)
            return no_memory(err);
        m->storage = hf_json_text(m->plan, "storage");
    }
    if (m->storage == NULL && !is_ours(m))
        return hf_error_set(err, HF_INVALID,
                            "say --storage-dir: high-availability.storageDir of the target");
    return HF_OK;
}

/* Plans the import of m->archive. */
static enum hf_status plan_archive(struct hf_import *m, struct hf_error *err)
{
    m->plan = json_pack("{s:[], s:[], s:[], s:[], s:[]}", "files", "jobs", "applications",
                        "results", "warnings");
    if (m->plan == NULL)
        return no_memory(err);
    if (m->cluster_id[0] == '/')
        m->cluster_id++;
    m->is_flink_1 = strcmp(hf_json_text(m->archive.manifest, "flink"), "1") == 0;
    enum hf_status status = plan_storage(m, err);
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

enum hf_status hf_import_note(const struct hf_import *m, const char *path, json_t *head,
                              struct hf_error *err)
{
    const json_t *from = m->archive.manifest;
    struct hf_archive note;
    json_t *more =
        json_pack("{s:i, s:s, s:s, s:O}", "version", HF_ARCHIVE_IMPORT, "flink",
                  hf_json_text(from, "flink"), "archive", m->archive.path, "plan", m->plan);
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
}

/* ------------------------------------------------------------------------------- files */

/* The target's place for a file may hold one already. AS_IN_ARCHIVE: the file before its paths were
 * rewritten, as it is after its folder was copied by hand. */
enum there { ABSENT, SAME, AS_IN_ARCHIVE, OTHER };

static enum hf_status look_at(struct hf_import *m, const json_t *file, enum there *out,
                              struct hf_error *err)
{
    const json_t *ref = archived(m, hf_json_int(file, "file"));
    char digest[HF_DIGEST_SIZE];
    enum hf_status status = hf_files_by_uri_digest(m->places, hf_json_text(file, "uri"),
                                                   HF_ARCHIVE_FILE_BYTES_MAX, digest, err);

    *out = status == HF_NOT_FOUND                              ? ABSENT
           : strcmp(digest, hf_json_text(file, "sha256")) == 0 ? SAME
           : strcmp(digest, hf_json_text(ref, "sha256")) == 0  ? AS_IN_ARCHIVE
                                                               : OTHER;
    return status == HF_NOT_FOUND ? HF_OK : status;
}

/* HF_CONFLICT: another file is there. A _metadata that was copied with its folder may
 * be replaced by the one with rewritten paths; any other file that is there stays. */
static enum hf_status check_file(struct hf_import *m, const json_t *file, enum there *out,
                                 struct hf_error *err)
{
    enum hf_status status = look_at(m, file, out, err);

    if (status == HF_OK && (*out == OTHER || (*out == AS_IN_ARCHIVE &&
                                              strcmp(hf_json_text(file, "how"), "metadata") != 0)))
        return hf_error_set(err, HF_CONFLICT, "%.1000s: another file is there",
                            hf_json_text(file, "uri"));
    return status;
}

/* Payloads for Holdfast have no place of their own. */
static bool is_file(const json_t *file)
{
    return hf_json_text(file, "uri")[0] != '\0';
}

enum hf_status hf_import_check_files(struct hf_import *m, struct hf_error *err)
{
    json_t *file;
    enum there there = ABSENT;
    size_t i;
    enum hf_status status = hf_import_record_mark(m, err);

    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        if (status != HF_OK || !is_file(file))
            continue;
        status = check_place(m, file, err);
        if (status == HF_OK)
            status = check_file(m, file, &there, err);
        if (status == HF_OK)
            *(there == SAME ? &m->there : &m->created) += 1;
        if (status == HF_OK && there == ABSENT)
            json_object_set_new(file, "made", json_true());
    }
    return status;
}

/* Writes one file, unless it is there already. */
static enum hf_status write_file(struct hf_import *m, const json_t *file, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    enum there there;
    enum hf_status status = check_file(m, file, &there, err);

    if (status != HF_OK || there == SAME) {
        m->there += status == HF_OK;
        return status;
    }
    status = hf_files_by_uri_find(m->places, hf_json_text(file, "uri"), &files, path, err);
    if (status == HF_OK && there == ABSENT)
        status = hf_import_record_file(m, hf_json_text(file, "uri"), err);
    if (status == HF_OK)
        status = hf_import_bytes(m, file, &bytes, err);
    if (status == HF_OK && there == AS_IN_ARCHIVE)
        status = hf_executor_replace(
            &(struct hf_executor_run){.id = m->archive.id, .sources = {.storages = m->places}},
            &(struct hf_executor_file){
                .uri = hf_json_text(file, "uri"),
                .digest = hf_json_text(archived(m, hf_json_int(file, "file")), "sha256")},
            hf_buf_bytes(&bytes), err);
    else if (status == HF_OK)
        status = files->ops->create(files, path, hf_buf_bytes(&bytes), err);
    m->created += status == HF_OK;
    return status;
}

/* Whether each checkpoint is where its pointer says, with every file. Looked at before
 * any pointer is written, since a JobManager would fail on a broken one. */
static enum hf_status look_for_state(struct hf_import *m, struct hf_error *err)
{
    const json_t *job;
    const json_t *checkpoint;
    char text[512];
    size_t i;
    size_t j;

    json_array_foreach(json_object_get(m->plan, "jobs"), i, job)
    {
        json_array_foreach(json_object_get(job, "checkpoints"), j, checkpoint)
        {
            const char *pointer = hf_json_text(checkpoint, "pointer");
            if (strchr(pointer, ':') == NULL)
                continue;
            enum hf_status status = hf_checkpoint_is_whole(m->places, pointer, err);
            if (status == HF_NOT_FOUND || status == HF_CORRUPT)
                return hf_error_wrap(err, HF_CONFLICT, "checkpoint %.200s is not whole", pointer);
            if (status != HF_OK) {
                snprintf(text, sizeof text, "%.200s was not looked at: %.250s", pointer, err->text);
                warn(m, text);
            }
        }
    }
    return HF_OK;
}

enum hf_status hf_import_write_files(struct hf_import *m, struct hf_error *err)
{
    const json_t *file;
    size_t i;
    enum hf_status status = HF_OK;

    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        if (status == HF_OK && is_file(file))
            status = write_file(m, file, err);
    }
    return status == HF_OK ? look_for_state(m, err) : status;
}

/* The other import that needs a file; NULL: none is known. */
static const char *needed_by(const struct hf_import *m, const char *uri)
{
    const char *who = json_string_value(json_object_get(m->files.needed, uri));
    const char *folder;
    json_t *value;

    json_object_foreach(m->files.needed_below, folder, value)
    {
        if (who == NULL && hf_files_by_uri_is_below(m->places, folder, uri))
            who = json_string_value(value);
    }
    return who;
}

/* Removes a file if it is still as the import made it, and no other one needs it. */
static enum hf_status remove_file(struct hf_import *m, const json_t *file, bool look_only,
                                  struct hf_error *err)
{
    const char *uri = hf_json_text(file, "uri");
    const char *who = needed_by(m, uri);
    enum there there;
    enum hf_status status = look_at(m, file, &there, err);

    if (status != HF_OK || there != SAME)
        return status;
    if (who != NULL) {
        if (m->left++ == 0)
            snprintf(m->left_to, sizeof m->left_to, "%s", who);
        return HF_OK;
    }
    const struct hf_executor_run run = {.id = m->archive.id,
                                        .reason = "import undone",
                                        .sources = {.storages = m->places},
                                        .dry_run = look_only,
                                        .is_archived = true};
    struct hf_executor_file made = {.uri = uri, .digest = hf_json_text(file, "sha256")};
    struct hf_executor_result result;
    status = hf_executor_trash(&run, &made, 1, &result, err);
    m->created += result.files;
    return status;
}

enum hf_status hf_import_remove_files(struct hf_import *m, bool look_only, struct hf_error *err)
{
    json_t *files = json_object_get(m->plan, "files");
    enum hf_status status = hf_import_record_mark(m, err);

    m->left = 0;
    for (size_t i = json_array_size(files); status == HF_OK && i-- > 0;) {
        const json_t *file = json_array_get(files, i);
        if (is_file(file) &&
            (json_is_true(json_object_get(file, "made")) ||
             json_object_get(m->files.inherited, hf_json_text(file, "uri")) != NULL))
            status = remove_file(m, file, look_only, err);
    }
    return status;
}
