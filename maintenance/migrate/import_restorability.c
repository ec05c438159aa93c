/* Verifies the jobs of an import at the target, before any pointer is written. */
#include "gc/formats/ha_files.h"
#include "maintenance/migrate/import.h"

#include "backends/common/json_buf.h"
#include "maintenance/migrate/archived_checkpoint.h"
#include "maintenance/migrate/job_fault.h"

#include <inttypes.h>
#include <string.h>

/* Whether only the serialized checkpoint may show the files. */
static bool needs_entry(const json_t *checkpoint)
{
    return json_is_integer(json_object_get(checkpoint, "entry")) &&
           (!json_is_integer(json_object_get(checkpoint, "metadata")) ||
            (json_is_true(json_object_get(checkpoint, "wrong_paths")) &&
             !json_is_true(json_object_get(checkpoint, "corrected"))));
}

/* Without its _metadata in the archive, the directory of a checkpoint is never rewritten. */
static bool may_be_rewritten(const struct hf_import *m, const json_t *item)
{
    const json_t *checkpoints = json_object_get(item, "checkpoints");
    const json_t *newest = json_array_get(checkpoints, json_array_size(checkpoints) - 1);

    return m->moves.count > 0 && (json_is_integer(json_object_get(newest, "metadata")) ||
                                  json_object_get(item, "restore_path") != NULL);
}

static void note_fault(struct hf_import *m, struct hf_verifier *verifier, const json_t *item,
                       const struct hf_job_recovery *job, const struct hf_verification *v)
{
    const size_t jar_count = json_array_size(json_object_get(m->archive.manifest, "blobs"));

    if (v->verdict == HF_NOT_RESTORABLE || may_be_rewritten(m, item))
        hf_job_fault_add(&m->fault, job->job, v->verdict, v->reason.text);
    else if (v->verdict == HF_NOT_CHECKED)
        hf_job_fault_check_graph(&m->fault, verifier, job, m->storage != NULL && jar_count > 0);
}

/* Before the import, the target has no serialized checkpoints, so _metadata is read instead. */
static void verify_job(struct hf_import *m, struct hf_verifier *verifier, const json_t *item,
                       bool is_written)
{
    const json_t *graph_file = hf_import_planned(m, item, "plan");
    hf_auto_buf struct hf_buf graph = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    struct hf_job_recovery job = {.job = hf_json_text(item, "id"), .older_handles = json_array()};
    char blobs[HF_GC_FILES_PATH_MAX];
    struct hf_verification v;
    struct hf_error why = {0};
    const json_t *checkpoint;
    uint64_t unwritten_count = 0;
    size_t i;

    if (graph_file != NULL && hf_import_bytes(m, graph_file, &graph, &why) != HF_OK)
        hf_error_set(&job.obstacle, HF_UNAVAILABLE, "the job graph was not checked: %s", why.text);
    else if (graph_file != NULL && graph.size == 0)
        hf_error_set(&job.obstacle, HF_CORRUPT, "the job graph is empty");
    else
        job.graph = hf_buf_bytes(&graph);
    if (m->storage != NULL && hf_ha_blob_directory(m->storage, m->cluster_id, blobs, sizeof blobs))
        job.blob_dir = blobs;
    json_array_foreach(json_object_get(item, "checkpoints"), i, checkpoint)
    {
        if (job.handle_uri != NULL)
            json_array_append_new(job.older_handles, json_string(job.handle_uri));
        const json_t *entry = is_written ? hf_import_planned(m, checkpoint, "entry") : NULL;
        job.handle_uri = json_string_value(json_object_get(entry, "uri"));
        job.checkpoint = hf_archived_directory(checkpoint);
        unwritten_count = needs_entry(checkpoint);
        job.checkpoint_id = (uint64_t)hf_json_int(checkpoint, "id");
        job.is_checkpoint_zero = job.checkpoint_id == 0;
    }
    if (graph_file != NULL || json_array_size(json_object_get(item, "checkpoints")) > 0) {
        struct hf_job_recovery unwritten = {.job = job.job};
        unwritten_count += m->unwritten;
        hf_error_set(&unwritten.obstacle, HF_UNAVAILABLE,
                     "the import first has to write %" PRIu64 " file(s)", unwritten_count);
        const bool is_complete = is_written || unwritten_count == 0;
        hf_verify_job(verifier, is_complete ? &job : &unwritten, &v);
        if (is_complete)
            note_fault(m, verifier, item, &job, &v);
        hf_verification_append(&v, job.job, m->verdicts);
        hf_verification_release(&v);
    }
    hf_job_recovery_release(&job);
}

static void verify_application(struct hf_import *m, struct hf_verifier *verifier,
                               const json_t *item)
{
    const json_t *file = hf_import_planned(m, item, "plan");
    const size_t jar_count = json_array_size(json_object_get(m->archive.manifest, "blobs"));
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);
    struct hf_job_recovery application = {.job = hf_json_text(item, "id"), .is_application = true};
    char blobs[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};

    if (file == NULL)
        return;
    if (hf_import_bytes(m, file, &bytes, &why) != HF_OK) {
        if (m->fault.status == HF_OK)
            hf_error_set(&m->fault, HF_UNAVAILABLE, "application %s was not checked: %s",
                         application.job, why.text);
        return;
    }
    application.graph = hf_buf_bytes(&bytes);
    if (m->storage != NULL && hf_ha_blob_directory(m->storage, m->cluster_id, blobs, sizeof blobs))
        application.blob_dir = blobs;
    hf_job_fault_check_graph(&m->fault, verifier, &application,
                             m->storage != NULL && jar_count > 0);
}

static void verify_jobs(struct hf_import *m, struct hf_verifier *verifier, bool is_written)
{
    const json_t *item;
    size_t i;

    json_array_foreach(json_object_get(m->plan, "jobs"), i, item)
    {
        if (!hf_export_has_ended(m->plan, item, false))
            verify_job(m, verifier, item, is_written);
    }
    json_array_foreach(json_object_get(m->plan, "applications"), i, item)
    {
        if (is_written || m->unwritten == 0)
            verify_application(m, verifier, item);
    }
}

void hf_import_verify_plan(struct hf_import *m)
{
    struct hf_verifier *verifier = hf_verifier_new(m->places);

    json_decref(m->verdicts);
    m->verdicts = json_array();
    verify_jobs(m, verifier, false);
    hf_verifier_free(verifier);
}

/* Takes over the verification. */
static enum hf_status judge(struct hf_import *m, const char *name, struct hf_verification *v,
                            struct hf_error *err)
{
    hf_verification_release(v);
    if (v->verdict == HF_NOT_RESTORABLE)
        return hf_error_set(err, HF_CONFLICT, "checkpoint %.200s is not restorable: %s", name,
                            v->reason.text);
    if (v->verdict == HF_NOT_CHECKED)
        hf_import_warn(m, "not checked: the files of checkpoint %s: %s", name, v->reason.text);
    return HF_OK;
}

/* Flink recovers from the serialized checkpoint. The _metadata must be restorable too, unless it
 * has wrong paths or was already missing at the export. */
static enum hf_status check_checkpoint(struct hf_import *m, struct hf_verifier *verifier,
                                       const json_t *job, const json_t *checkpoint,
                                       struct hf_error *err)
{
    const char *directory = hf_archived_directory(checkpoint);
    const struct hf_job_recovery serialized = {
        .job = hf_json_text(job, "id"),
        .handle_uri = hf_json_text(hf_import_planned(m, checkpoint, "entry"), "uri")};
    const bool has_entry = serialized.handle_uri[0] != '\0';
    struct hf_verification v = {.verdict = HF_RESTORABLE};

    if (directory[0] != '\0' && (!has_entry || !needs_entry(checkpoint)))
        hf_verify_checkpoint(verifier, directory, &v);
    if (has_entry && v.verdict == HF_RESTORABLE) {
        hf_verification_release(&v);
        hf_verify_job(verifier, &serialized, &v);
    }
    return judge(m, directory[0] != '\0' ? directory : serialized.handle_uri, &v, err);
}

static enum hf_status check_job(struct hf_import *m, struct hf_verifier *verifier,
                                const json_t *job, struct hf_error *err)
{
    const char *restore_path = hf_json_text(job, "restore_path");
    const json_t *checkpoint;
    size_t i;
    enum hf_status status = HF_OK;

    if (restore_path[0] != '\0') {
        struct hf_verification v;
        hf_verify_checkpoint(verifier, restore_path, &v);
        status = judge(m, restore_path, &v, err);
    }
    json_array_foreach(json_object_get(job, "checkpoints"), i, checkpoint)
    {
        if (status == HF_OK)
            status = check_checkpoint(m, verifier, job, checkpoint, err);
    }
    return status;
}

enum hf_status hf_import_verify_target(struct hf_import *m, struct hf_error *err)
{
    struct hf_verifier *verifier = hf_verifier_new(m->places);
    const json_t *job;
    size_t i;
    enum hf_status status = HF_OK;

    json_decref(m->verdicts);
    m->verdicts = json_array();
    json_array_foreach(json_object_get(m->plan, "jobs"), i, job)
    {
        if (status == HF_OK && !hf_export_has_ended(m->plan, job, false))
            status = check_job(m, verifier, job, err);
    }
    if (status == HF_OK)
        verify_jobs(m, verifier, true);
    hf_verifier_free(verifier);
    return status;
}

/* --------------------------------------------------------------------------- a dry run */

/* The verifier takes an absent directory for a missing mount, but the import creates the one of a
 * _metadata that it writes. */
static void find_missing_file(const struct hf_import *m, const char *directory,
                              struct hf_verification *v)
{
    char home[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry;
    const json_t *problem;
    size_t i;

    hf_import_state_directory(directory, home);
    json_array_foreach(v->problems, i, problem)
    {
        const char *uri = hf_json_text(problem, "path");
        if (v->verdict == HF_NOT_CHECKED && hf_files_by_uri_is_below(m->places, home, uri) &&
            hf_files_by_uri_find(m->places, uri, &files, path, NULL) == HF_OK &&
            files->ops->stat(files, path, &entry, &(struct hf_error){0}) == HF_NOT_FOUND) {
            v->verdict = HF_NOT_RESTORABLE;
            hf_error_set(&v->reason, HF_CORRUPT, "%.400s " HF_VERIFY_MISSING, uri);
        }
    }
}

/* Verifies `directory` as if it had the _metadata `file`. False: that cannot be made, and `out` is
 * not initialized. */
static bool predict_metadata(const struct hf_import *m, struct hf_verifier *verifier,
                             const char *directory, const json_t *file, struct hf_verification *out)
{
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_ARCHIVE_FILE_BYTES_MAX);

    if (file == NULL || hf_import_bytes(m, file, &bytes, &(struct hf_error){0}) != HF_OK)
        return false;
    hf_verify_metadata_bytes(verifier, directory, hf_buf_bytes(&bytes), out);
    return true;
}

static void predict_directory(const struct hf_import *m, struct hf_verifier *verifier,
                              const char *directory, struct hf_verification *out)
{
    if (predict_metadata(m, verifier, directory, hf_import_planned_metadata(m, directory), out))
        find_missing_file(m, directory, out);
    else
        hf_verify_checkpoint(verifier, directory, out);
}

struct entry_files {
    const struct hf_import *import;
    struct hf_verifier *verifier;
    struct hf_verification *worst;
};

static enum hf_status predict_file(void *arg, const struct hf_state_file *file,
                                   struct hf_error *err)
{
    const struct entry_files *e = arg;
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_verification v;

    /* A storage that does not respond would delay each further file. */
    if (e->worst->verdict != HF_RESTORABLE)
        return HF_OK;
    if (!hf_import_moved(e->import, file->uri, uri))
        return hf_error_set(err, HF_TOO_LARGE, "a path is too long");
    hf_verify_file(e->verifier, uri, file->offset + file->size, &v);
    hf_verification_release(e->worst);
    *e->worst = v;
    return HF_OK;
}

/* The verifier reads a serialized checkpoint only from a storage. The archive's _metadata has the same
 * files, and the rules apply to them even if the import leaves that _metadata as it is. */
static void predict_entry(struct hf_import *m, struct hf_verifier *verifier,
                          const json_t *checkpoint, struct hf_verification *out)
{
    const char *directory = hf_archived_directory(checkpoint);
    json_t *metadata = json_object_get(checkpoint, "metadata");
    json_auto_t *file =
        directory[0] != '\0' && json_is_integer(metadata)
            ? json_pack("{s:O, s:s, s:O*}", "file", metadata, "how", "metadata", "copy",
                        json_is_true(json_object_get(checkpoint, "wrong_paths"))
                            ? json_object_get(checkpoint, "copy")
                            : NULL)
            : NULL;
    struct hf_completed_file completed = {.file = NULL};
    struct hf_error why = {0};

    *out = (struct hf_verification){.verdict = HF_RESTORABLE};
    enum hf_status status = hf_archived_copy_read(&m->archive, checkpoint, &completed, &why);
    if (status == HF_OK && !completed.has_states) {
        if (directory[0] != '\0')
            predict_directory(m, verifier, directory, out);
        return;
    }
    if (status == HF_OK && predict_metadata(m, verifier, directory, file, out))
        return;
    completed = (struct hf_completed_file){.file = predict_file,
                                           .arg = &(struct entry_files){m, verifier, out}};
    if (status == HF_OK)
        status = hf_archived_copy_read(&m->archive, checkpoint, &completed, &why);
    if (status != HF_OK || (out->verdict == HF_RESTORABLE && m->moves.count > 0))
        hf_import_warn(
            m,
            "not checked: the files at the rewritten paths of checkpoint %" JSON_INTEGER_FORMAT
            ": %s",
            hf_json_int(checkpoint, "id"),
            status != HF_OK
                ? why.text
                : "they exist, but only the import can verify them without a _metadata");
}

/* Follows check_checkpoint. */
static void predict_checkpoint(struct hf_import *m, struct hf_verifier *verifier,
                               const json_t *checkpoint, struct hf_verification *out)
{
    const char *directory = hf_archived_directory(checkpoint);
    const bool has_entry = hf_import_is_file(hf_import_planned(m, checkpoint, "entry"));

    *out = (struct hf_verification){.verdict = HF_RESTORABLE};
    if (directory[0] != '\0' && (!has_entry || !needs_entry(checkpoint)))
        predict_directory(m, verifier, directory, out);
    if (has_entry && out->verdict == HF_RESTORABLE &&
        (m->moves.count > 0 || needs_entry(checkpoint))) {
        hf_verification_release(out);
        predict_entry(m, verifier, checkpoint, out);
    }
}

/* `v` is of the snapshot that the job starts from. Without a rule, the job keeps the source's verdict: a
 * corrupt _metadata stops the import, but Flink can still recover from the serialized checkpoint. */
static void correct_verdict(struct hf_import *m, const json_t *job, const struct hf_verification *v)
{
    json_t *entry;
    size_t i;

    if (v->verdict == HF_RESTORABLE || m->moves.count == 0 ||
        (v->verdict == HF_NOT_CHECKED && !may_be_rewritten(m, job)))
        return;
    hf_job_fault_add(&m->fault, hf_json_text(job, "id"), v->verdict, v->reason.text);
    json_array_foreach(m->verdicts, i, entry)
    {
        if (json_equal(json_object_get(entry, "id"), json_object_get(job, "id")) &&
            strcmp(hf_json_text(entry, "verdict"), hf_restorability_name(HF_NOT_RESTORABLE)) != 0)
            hf_verification_to_json(v, entry);
    }
}

/* Follows check_job, but continues after a fault so that each job has its verdict. */
static void predict_job(struct hf_import *m, struct hf_verifier *verifier, const json_t *job,
                        struct hf_error *first)
{
    const char *restore_path = hf_json_text(job, "restore_path");
    const json_t *checkpoints = json_object_get(job, "checkpoints");
    const size_t count = json_array_size(checkpoints);

    for (size_t i = 0; i < count || (i == 0 && restore_path[0] != '\0'); i++) {
        const json_t *checkpoint = json_array_get(checkpoints, i);
        const char *name = checkpoint != NULL ? hf_archived_directory(checkpoint) : restore_path;
        struct hf_verification v;
        struct hf_error why = {0};
        if (checkpoint != NULL)
            predict_checkpoint(m, verifier, checkpoint, &v);
        else
            predict_directory(m, verifier, restore_path, &v);
        if (i + 1 >= count)
            correct_verdict(m, job, &v);
        if (name[0] == '\0')
            name = hf_json_text(hf_import_planned(m, checkpoint, "entry"), "uri");
        if (judge(m, name, &v, &why) != HF_OK && first->status == HF_OK)
            *first = why;
    }
}

enum hf_status hf_import_predict_target(struct hf_import *m, struct hf_error *err)
{
    struct hf_error first = {0};
    const json_t *job;
    size_t i;

    if (m->unwritten > 0 && json_array_size(json_object_get(m->archive.manifest, "state")) > 0)
        return HF_OK;
    struct hf_verifier *verifier = hf_verifier_new(m->places);
    json_array_foreach(json_object_get(m->plan, "jobs"), i, job)
    {
        if (!hf_export_has_ended(m->plan, job, false))
            predict_job(m, verifier, job, &first);
    }
    hf_verifier_free(verifier);
    return first.status == HF_OK ? HF_OK : hf_error_set(err, first.status, "%s", first.text);
}
