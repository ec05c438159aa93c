#include "cli/ha/import_source.h"

#include "cli/common/client.h"
#include "cli/common/output.h"
#include "maintenance/migrate/archived_checkpoint.h"
#include "maintenance/migrate/job_start.h"
#include "maintenance/storage/files_folder.h"

#include <string.h>

enum hf_status hf_import_source_open(struct hf_cli *cli, const struct hf_ha_address *address,
                                     struct hf_import_source *source, struct hf_error *err)
{
    source->cli = cli;
    source->address = *address;
    enum hf_status status = hf_ha_place_open(cli, &source->address, &source->place, err);
    if (status == HF_OK)
        hf_import_home_of(cli, &source->place, &source->home);
    return status;
}

void hf_import_source_close(struct hf_import_source *source)
{
    hf_export_release(&source->export);
    hf_ha_place_close(&source->place);
}

enum hf_status hf_import_source_export(struct hf_import_source *source, struct hf_error *err)
{
    char id[HF_GC_ID_SIZE];

    hf_gc_store_id(id);
    enum hf_status status = hf_gc_store_path(&source->place.sources->orphans.store, "exports", id,
                                             "", source->archive, err);
    if (status == HF_OK)
        status = hf_export_make(source->cli, &source->place, source->archive, &source->export, err);
    if (status != HF_OK || !source->cli->opt.dry_run)
        return status;
    status = hf_files_folder_check_create(source->archive, err);
    return status == HF_OK ? HF_OK
                           : hf_error_wrap(err, status, "the import needs a writable --state-dir");
}

static enum hf_status on_state_file(void *arg, const struct hf_state_file *file,
                                    struct hf_error *err)
{
    const uint64_t end = file->offset + file->size;
    const json_int_t size = (json_int_t)end;

    if (size >= hf_json_int(arg, file->uri) &&
        json_object_set_new(arg, file->uri, json_integer(size)) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory during the import");
    return HF_OK;
}

/* Sets *out to {URI: size} of the files of the job's newest checkpoint, unless its _metadata shows
 * them. */
static enum hf_status describe_files(const struct hf_import *m, const json_t *job, json_t **out,
                                     struct hf_error *err)
{
    const json_t *planned = hf_json_find_id(json_object_get(m->plan, "jobs"), job);
    const json_t *checkpoints = json_object_get(planned, "checkpoints");
    const json_t *newest = json_array_get(checkpoints, json_array_size(checkpoints) - 1);

    if (!hf_archived_has_copy(newest) || (json_is_integer(json_object_get(newest, "metadata")) &&
                                          !json_is_true(json_object_get(newest, "wrong_paths"))))
        return HF_OK;
    json_auto_t *files = json_object();
    struct hf_completed_file completed = {.file = on_state_file, .arg = files};
    enum hf_status status = hf_archived_copy_read(&m->archive, newest, &completed, err);
    *out = completed.has_states ? json_incref(files) : NULL;
    return status;
}

enum hf_status hf_import_source_describe(const struct hf_import_source *source,
                                         const struct hf_import *m, json_t **out,
                                         struct hf_error *err)
{
    json_auto_t *checkpoints = json_array();
    char moved[HF_GC_FILES_PATH_MAX];
    struct hf_job_start start;
    const json_t *job;
    size_t i;

    json_array_foreach(json_object_get(m->archive.manifest, "jobs"), i, job)
    {
        json_auto_t *files = NULL;
        enum hf_status status = hf_job_start_read(&m->archive, job, &start, err);
        if (status == HF_OK)
            status = describe_files(m, job, &files, err);
        if (status != HF_OK)
            return status;
        bool is_moved =
            !hf_import_moved(m, start.directory, moved) || strcmp(moved, start.directory) != 0;
        bool was_read = json_array_size(json_object_get(job, "checkpoints")) > 0 ||
                        json_object_get(job, "restore_metadata") != NULL;
        if (strchr(start.directory, '/') != NULL && (was_read || is_moved) &&
            !hf_export_has_ended(m->archive.manifest, job, false))
            json_array_append_new(
                checkpoints,
                json_pack("{s:s, s:s, s:b, s:O*}", "job", hf_cli_text(job, "id", ""), "directory",
                          start.directory, "moved", is_moved, "files", files));
    }
    *out = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s*, s:O}", "backend", source->home.backend,
                     "store", source->home.store, "cluster", source->home.cluster, "namespace",
                     source->place.sources->orphans.settings.namespace_, "cluster_id",
                     source->place.cluster, "context", source->address.service.context,
                     "checkpoints", checkpoints);
    return *out != NULL ? HF_OK
                        : hf_error_set(err, HF_NO_MEMORY, "out of memory during the import");
}

/* ------------------------------------------------------------------------------ removing */

/* Whether every pointer that is there now was exported. A JobManager that ran since has added
 * some. */
static enum hf_status check_exported(const struct hf_evidence *evidence, const char *archive,
                                     struct hf_error *err)
{
    json_auto_t *manifest = hf_archive_manifest(archive);
    json_auto_t *known = json_object();
    enum hf_status status = HF_OK;
    const json_t *file;
    size_t i;

    json_array_foreach(json_object_get(manifest, "files"), i, file)
    {
        json_object_set_new(known, hf_cli_text(file, "uri", ""), json_true());
    }
    for (i = 0; status == HF_OK && i < evidence->count_pointer; i++) {
        if (json_object_get(known, evidence->rows_pointer[i].path) == NULL)
            status = hf_error_set(err, HF_CONFLICT,
                                  "the cluster has run at the source since the export: %s is new",
                                  evidence->rows_pointer[i].key);
    }
    return status;
}

/* One server may have several names. Then the source is what was just written, or found there. */
static enum hf_status check_other(const struct hf_evidence *source,
                                  const struct hf_evidence *target, struct hf_error *err)
{
    for (size_t i = 0; target != NULL && i < source->count_object; i++) {
        const struct hf_ev_object *one = &source->rows_object[i];
        for (size_t j = 0; j < target->count_object; j++) {
            const struct hf_ev_object *other = &target->rows_object[j];
            if (one->uid[0] != '\0' && strcmp(one->uid, other->uid) == 0 &&
                strcmp(one->name, other->name) == 0 && one->created_ms == other->created_ms)
                return hf_error_set(err, HF_CONFLICT, "--from and --to are the same location: %s",
                                    one->name);
        }
    }
    return HF_OK;
}

/* The reason in the archive of the deleted HA metadata names the import's note. */
static enum hf_status remove_objects(struct hf_import_source *source, const char *note,
                                     const char *archive, const struct hf_evidence *target,
                                     const char *moved_to, struct hf_error *err)
{
    const struct hf_evidence *evidence = NULL;
    struct hf_orphans_done done;
    char reason[1024];
    enum hf_status status = hf_ha_place_look(source->cli, &source->place, &evidence, err);

    if (status != HF_OK)
        return status;
    if (evidence == NULL)
        return hf_error_set(err, HF_NOT_FOUND, "it no longer exists");
    status = check_exported(evidence, archive, err);
    if (status == HF_OK)
        status = check_other(evidence, target, err);
    if (status == HF_OK)
        status = hf_import_note_mark(note, "moving", err);
    if (status != HF_OK)
        return status;
    snprintf(reason, sizeof reason, "its state was moved to %.900s by import %.32s", moved_to,
             strrchr(note, '/') + 1);
    return hf_orphans_remove_moved(&source->place.sources->orphans, evidence, reason, &done, err);
}

/* Finds the archive that remove_objects has made for this note, unless it was undone. */
static bool find_removal(const struct hf_import_source *source, const char *note,
                         char out[HF_GC_FILES_PATH_MAX])
{
    const struct hf_gc_store *store = &source->place.sources->orphans.store;
    DIR *dir = source->place.kind != HF_HA_HOLDFAST ? hf_archives_open(store, "archives") : NULL;
    json_t *manifest;
    bool is_found = false;
    bool undone;

    while (dir != NULL && !is_found &&
           (manifest = hf_archives_next(store, "archives", dir, out, &undone)) != NULL) {
        const char *id = hf_import_id_of_source(manifest);
        is_found = !undone && id != NULL && strcmp(id, strrchr(note, '/') + 1) == 0;
        json_decref(manifest);
    }
    if (dir != NULL)
        closedir(dir);
    return is_found;
}

/* Plans the import of the export into the daemon that it came from. Release m in any case. */
static enum hf_status plan_return(struct hf_import_source *source, const char *archive,
                                  struct hf_import *m, struct hf_error *err)
{
    *m = (struct hf_import){.places = &source->place.sources->orphans.places,
                            .target = HF_HA_HOLDFAST,
                            .is_return = true,
                            .namespace_ = source->place.sources->settings.namespace_,
                            .cluster_id = source->place.cluster};
    return hf_import_open(m, archive, err);
}

static enum hf_status remove_from_daemon(struct hf_import_source *source, const char *note,
                                         const char *archive, struct hf_error *err)
{
    struct hf_import m;
    enum hf_status status = plan_return(source, archive, &m, err);

    if (status == HF_OK)
        status = hf_import_note_mark(note, "moving", err);
    if (status == HF_OK)
        status =
            hf_cli_daemon_remove(source->cli, source->place.path, &m, HF_REMOVE_SOURCE, false, err);
    hf_import_release(&m);
    return status;
}

enum hf_status hf_import_source_remove(struct hf_import_source *source, const char *note,
                                       const char *archive, const struct hf_evidence *target,
                                       const char *moved_to, struct hf_error *err)
{
    enum hf_status status = source->place.kind == HF_HA_HOLDFAST
                                ? remove_from_daemon(source, note, archive, err)
                                : remove_objects(source, note, archive, target, moved_to, err);

    return status == HF_OK ? hf_import_note_mark(note, "moved", err) : status;
}

bool hf_import_source_is_partial(const struct hf_import_source *source, const char *note)
{
    char removal[HF_GC_FILES_PATH_MAX];

    return find_removal(source, note, removal) && !hf_import_note_has(removal, "cleaned") &&
           !hf_import_note_has(removal, "undoing");
}

enum hf_status hf_import_source_finish(struct hf_import_source *source, const char *note,
                                       struct hf_error *err)
{
    struct hf_orphans *orphans = &source->place.sources->orphans;
    const char *namespace_ =
        source->place.kind == HF_HA_KUBERNETES ? orphans->settings.namespace_ : NULL;
    const struct hf_evidence *evidence;
    struct hf_orphans_done done;
    enum hf_status status = HF_OK;

    if (hf_import_source_is_partial(source, note)) {
        status = hf_ha_place_look(source->cli, &source->place, &evidence, err);
        if (status == HF_OK)
            status = hf_orphans_resume(orphans, namespace_, source->place.cluster, &done, err);
    }
    return status == HF_OK ? hf_import_note_mark(note, "moved", err) : status;
}

/* ----------------------------------------------------------------------------- restoring */

static enum hf_status restore_objects(struct hf_import_source *source, const char *note,
                                      bool look_only, struct hf_error *err)
{
    struct hf_orphans *orphans = &source->place.sources->orphans;
    char removal[HF_GC_FILES_PATH_MAX];
    struct hf_orphans_done done;

    if (find_removal(source, note, removal)) {
        orphans->settings.look_only = look_only;
        return hf_orphans_undo(orphans, strrchr(removal, '/') + 1, &done, err);
    }
    /* Nothing was deleted, or the archive was undone by its own ID. */
    enum hf_status status = hf_orphans_observe(orphans, err);
    const char *namespace_ =
        source->place.kind == HF_HA_KUBERNETES ? orphans->settings.namespace_ : "";
    if (status == HF_OK &&
        hf_observation_find(&orphans->found, namespace_, source->place.cluster) == NULL)
        return hf_error_set(
            err, HF_CONFLICT,
            "its HA metadata is neither at the source nor in an archive in --state-dir");
    return status;
}

/* An unfinished move may not have deleted the cluster, and its jobs may have run there since. The
 * mark "moved" is set before a restore, so that a partial restore is not mistaken for that. */
static enum hf_status restore_to_daemon(struct hf_import_source *source,
                                        const struct hf_archive *note, bool look_only,
                                        struct hf_error *err)
{
    json_auto_t *cluster = NULL;
    struct hf_import m;

    if (!hf_import_note_has(note->path, "moved")) {
        enum hf_status status = hf_cli_get(source->cli, source->place.path, &cluster, err);
        if (status != HF_NOT_FOUND && (status != HF_OK || hf_json_int(cluster, "graphs") > 0))
            return status;
    }
    enum hf_status status =
        plan_return(source, hf_cli_text(note->manifest, "archive", ""), &m, err);
    if (status == HF_OK)
        status = hf_cli_daemon_import_check(source->cli, source->place.path, &m, err);
    if (status == HF_OK && !look_only)
        status = hf_import_note_mark(note->path, "moved", err);
    if (status == HF_OK && !look_only)
        status = hf_import_return_objects(&m, err);
    if (status == HF_OK && !look_only)
        status = hf_cli_daemon_import(source->cli, source->place.path, &m, err);
    hf_import_release(&m);
    return status;
}

enum hf_status hf_import_source_restore(struct hf_import_source *source,
                                        const struct hf_archive *note, bool look_only,
                                        struct hf_error *err)
{
    const json_t *described = json_object_get(note->manifest, "source");
    enum hf_status status = HF_OK;

    if (!hf_import_note_is_of(described, &source->home))
        status =
            hf_error_set(err, HF_CONFLICT, "the options select %.300s instead", source->home.store);
    if (status == HF_OK)
        status = source->place.kind == HF_HA_HOLDFAST
                     ? restore_to_daemon(source, note, look_only, err)
                     : restore_objects(source, note->path, look_only, err);
    if (status != HF_OK)
        return hf_error_wrap(
            err, status,
            "the import was not undone, because its source, %.200s in %.200s, cannot be restored",
            hf_cli_text(described, "cluster", "?"), hf_cli_text(described, "store", "?"));
    return look_only ? HF_OK : hf_import_note_mark(note->path, "returned", err);
}
