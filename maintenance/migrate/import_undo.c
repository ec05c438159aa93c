/* Reverts the files of an import through the executor: it restores each replaced _metadata, and
 * moves each created file to the trash. The import's HA files are moved first, so that any HA file that
 * still points to a copied checkpoint is of another import. The source points to a checkpoint whose
 * directory was not copied, so there only a reference to a file counts. */
#include "maintenance/migrate/import.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "maintenance/migrate/import_listing.h"
#include "maintenance/migrate/import_record.h"
#include "maintenance/migrate/import_results.h"
#include "maintenance/roots/checkpoint_object.h"
#include "maintenance/roots/locations.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct undo {
    struct hf_import *import;
    /* NULL in a check, because the imported HA metadata still references every file. */
    const struct hf_roots_loader *sources;
    struct hf_roots_loader loader;
    struct hf_executor_run run;
    /* The search for the HA files of other imports; NULL until a file requires it. */
    struct hf_stored_roots *stored;
    bool has_listings;
    /* Such a file points to a checkpoint whose directory the import has copied. */
    bool is_referenced;
    /* The other checkpoints that HA files point to, and the references of their _metadata. */
    struct hf_roots unmoved;
    json_t *unmoved_homes;
    struct hf_references *references;
};

/* In the order of the undo. The source's _metadata references the copies until it is restored. */
enum part { HA_FILES, SOURCE_METADATA, COPIES, PART_COUNT };

/* ------------------------------------------------------------------------------ the roots */

struct successors {
    struct undo *undo;
    struct hf_roots *roots;
    json_t *listed;
    const json_t *job;
    char directory[HF_GC_FILES_PATH_MAX];
};

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    struct successors *s = arg;
    char uri[HF_GC_FILES_PATH_MAX];
    uint64_t number =
        strncmp(entry->path, "chk-", 4) == 0 ? strtoull(entry->path + 4, NULL, 10) : 0;

    if (number == 0 || number < (uint64_t)hf_json_int(s->job, "counter"))
        return HF_OK;
    enum hf_status status = hf_gc_path(uri, NULL, "%s/%s", s->directory, entry->path);
    if (status == HF_OK)
        hf_roots_add(s->roots, &(struct hf_root){.kind = HF_ROOT_CHECKPOINT,
                                                 .state = HF_ROOT_DECLARED,
                                                 .uri = uri,
                                                 .source = "storage",
                                                 .cluster = s->undo->import->cluster_id,
                                                 .job = hf_json_text(s->job, "id"),
                                                 .checkpoint = number});
    return status;
}

/* A job that ran and was cancelled leaves a retained checkpoint that no HA store references. */
static enum hf_status add_successors(void *arg, const json_t *job, const char *checkpoint,
                                     struct hf_error *err)
{
    struct successors *s = arg;
    const char *slash = strrchr(checkpoint, '/');
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    s->job = job;
    snprintf(s->directory, sizeof s->directory, "%.*s",
             slash != NULL ? (int)(slash - checkpoint) : 0, checkpoint);
    if (json_object_get(s->listed, s->directory) == job)
        return HF_OK;
    json_object_set(s->listed, s->directory, (json_t *)(uintptr_t)job);
    enum hf_status status =
        hf_files_by_uri_find(s->undo->import->places, s->directory, &files, path, err);
    /* The undo deletes nothing on a storage that is not set up here. */
    if (status == HF_INVALID)
        return HF_OK;
    if (status == HF_OK)
        status = files->ops->list(files, path, false, on_entry, s, err);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

static enum hf_status load_roots(void *arg, struct hf_roots *out, struct hf_error *err)
{
    struct undo *u = arg;
    json_auto_t *listed = json_object();
    struct successors s = {.undo = u, .roots = out, .listed = listed};
    enum hf_status status =
        u->sources != NULL ? u->sources->load(u->sources->arg, out, err) : HF_OK;

    if (status != HF_OK || HF_MUTANT(migrate_undo_ignores_successors))
        return status;
    return hf_import_each_checkpoint(u->import->plan, add_successors, &s, err);
}

/* ------------------------------------------------------------------------------ the files */

/* Whether another import needs the file, which then becomes that import's to undo. */
static bool is_left(struct hf_import *m, const char *uri)
{
    const char *who = json_string_value(json_object_get(m->files.needed, uri));
    const char *folder;
    json_t *value;

    json_object_foreach(m->files.needed_below, folder, value)
    {
        if (who == NULL && hf_files_by_uri_is_below(m->places, folder, uri))
            who = json_string_value(value);
    }
    if (who != NULL && m->left++ == m->left_unchecked)
        snprintf(m->left_to, sizeof m->left_to, "%s", who);
    return who != NULL;
}

static enum hf_status look_at_metadata(struct hf_files_by_uri *places, const char *checkpoint)
{
    char metadata[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    const enum hf_status status = hf_gc_path_in(metadata, NULL, checkpoint, "_metadata");

    return status == HF_OK ? hf_files_by_uri_look(places, metadata, &entry, NULL) : status;
}

/* The source's pointer has the same job and number. Its directory may have been moved here, or an
 * interrupted import may not have copied it yet. A possible match therefore counts only if the
 * checkpoint exists under the pointer's name, and is not missing here. */
static bool is_same_checkpoint(struct hf_files_by_uri *places, const char *checkpoint,
                               const char *uri)
{
    struct hf_location here = {0};
    struct hf_location other = {0};

    const enum hf_location_match match =
        hf_location_init(&here, checkpoint) && hf_location_init(&other, uri)
            ? hf_location_compare(places, &here, &other, "_metadata")
            : HF_LOCATION_SAME;
    hf_location_release(&here);
    hf_location_release(&other);
    return match == HF_LOCATION_SAME ||
           (match == HF_LOCATION_PERHAPS && look_at_metadata(places, uri) == HF_OK &&
            look_at_metadata(places, checkpoint) != HF_NOT_FOUND);
}

static const char *cluster_pointing_to(const struct undo *u, const char *checkpoint)
{
    const char *uri;
    json_t *cluster;

    json_object_foreach(hf_stored_roots_pointers(u->stored), uri, cluster)
    {
        if (strcmp(hf_location_name(uri), hf_location_name(checkpoint)) == 0 &&
            is_same_checkpoint(u->import->places, checkpoint, uri))
            return json_string_value(cluster);
    }
    return NULL;
}

static enum hf_import_change change_of(const struct hf_import *m, const json_t *file)
{
    const enum hf_import_change change = hf_import_record_get(file);

    return change != HF_IMPORT_FOUND ? change
                                     : hf_import_record_get(json_object_get(
                                           m->files.inherited, hf_json_text(file, "uri")));
}

static bool is_copied(const struct hf_import *m, const char *checkpoint)
{
    const enum hf_import_change change = change_of(m, hf_import_planned_metadata(m, checkpoint));

    return change == HF_IMPORT_MADE || change == HF_IMPORT_REPLACED;
}

static enum hf_status add_unmoved(struct undo *u, const json_t *job, const char *directory,
                                  const char *cluster, struct hf_error *err)
{
    char home[HF_GC_FILES_PATH_MAX];

    hf_import_state_directory(directory, home);
    hf_roots_add(&u->unmoved, &(struct hf_root){.kind = HF_ROOT_CHECKPOINT,
                                                .state = HF_ROOT_DECLARED,
                                                .uri = directory,
                                                .source = "storage",
                                                .cluster = cluster,
                                                .job = hf_json_text(job, "id")});
    return json_object_set_new_nocheck(u->unmoved_homes, home, json_true()) == 0
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

static enum hf_status find_pointer(void *arg, const json_t *job, const char *checkpoint,
                                   struct hf_error *err)
{
    struct undo *u = arg;
    struct hf_import *m = u->import;
    char directory[HF_GC_FILES_PATH_MAX];
    char parent[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;

    if (u->is_referenced ||
        hf_files_by_uri_look(m->places, checkpoint, &entry, NULL) == HF_INVALID ||
        !hf_location_spell(HF_BYTES_OF_STRING(checkpoint), directory))
        return HF_OK;
    hf_location_parent(directory, parent);
    const enum hf_status status = hf_stored_roots_search(u->stored, parent, HF_STORED_JOB, err);
    const char *cluster = cluster_pointing_to(u, directory);
    const char *unreached = hf_stored_roots_unreached(u->stored, parent);
    if (status == HF_OK && cluster != NULL && !is_copied(m, checkpoint)) {
        if (unreached == NULL)
            return add_unmoved(u, job, directory, cluster, err);
        cluster = NULL;
    }
    u->is_referenced = status == HF_OK && (cluster != NULL || unreached != NULL);
    if (u->is_referenced && m->left == 0 && cluster == NULL)
        snprintf(m->left_to, sizeof m->left_to, "not checked: %.450s", unreached);
    else if (u->is_referenced && m->left == 0)
        snprintf(m->left_to, sizeof m->left_to, "HA files of cluster %.100s point to %.300s",
                 cluster, checkpoint);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

/* An import with another high-availability.storageDir has its listing there, and an older version has
 * none. It has the same cluster and job IDs, so no source may explain its files. */
static enum hf_status search_ha_files(struct undo *u, struct hf_error *err)
{
    if (u->stored != NULL || u->run.dry_run)
        return HF_OK;
    u->stored = hf_stored_roots_new(&(struct hf_stored_options){.storages = u->import->places});
    u->unmoved_homes = json_object();
    if (u->stored == NULL || u->unmoved_homes == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while undoing the import");
    hf_stored_roots_explain(u->stored, &(struct hf_roots){0});
    enum hf_status status = hf_import_each_checkpoint(u->import->plan, find_pointer, u, err);
    if (status == HF_OK && json_object_size(u->unmoved_homes) > 0)
        status = hf_references_read(&u->unmoved,
                                    &(struct hf_references_options){.storages = u->import->places},
                                    &u->references, err);
    return status == HF_OK
               ? HF_OK
               : hf_error_wrap(err, status, "cannot check whether another import needs the files");
}

/* Ignores the scheme and the host, because one storage can have several names. */
static bool is_in(const char *uri, const char *directory)
{
    const char *path = hf_uri_parse(uri).path;
    const char *outer = hf_uri_parse(directory).path;

    return strcmp(path, outer) == 0 || hf_path_is_below(path, outer);
}

/* The search does not record the references of an HA file into the directory of its own job. */
static const char *unmoved_home_of(const struct undo *u, const char *uri)
{
    char parent[HF_GC_FILES_PATH_MAX];
    struct hf_location here = {0};
    const char *result = NULL;
    const char *home;
    json_t *unused;

    hf_location_parent(uri, parent);
    const bool is_known = hf_location_init(&here, parent);
    json_object_foreach(u->unmoved_homes, home, unused)
    {
        struct hf_location other = {0};
        if (result == NULL &&
            (!is_known || !hf_location_init(&other, home) || is_in(here.spelled, other.spelled) ||
             is_in(here.resolved, other.resolved)))
            result = home;
        hf_location_release(&other);
    }
    hf_location_release(&here);
    return result;
}

/* Whether HA files that point to a checkpoint in its original directory may need this file. */
static bool is_left_for_unmoved(const struct undo *u, const char *uri)
{
    struct hf_import *m = u->import;
    char path[HF_GC_FILES_PATH_MAX];
    char text[sizeof m->left_to];
    struct hf_gc_files *files;

    if (u->references == NULL || hf_files_by_uri_find(m->places, uri, &files, path, NULL) != HF_OK)
        return false;
    struct hf_need need = hf_stored_roots_find(u->stored, uri, path, NULL);
    if (need.kind == HF_NOT_NEEDED)
        need = hf_references_find(u->references, uri);
    const char *unread = hf_stored_roots_unread(u->stored);
    const char *home = unmoved_home_of(u, uri);
    if (need.kind != HF_NOT_NEEDED)
        hf_need_text(&need, text, sizeof text);
    else if (unread != NULL)
        snprintf(text, sizeof text, "%s", unread);
    else if (home != NULL)
        snprintf(text, sizeof text,
                 "they are in %.300s, and HA files of the source or of another import point to a "
                 "checkpoint there",
                 home);
    else
        return false;
    if (need.kind == HF_NEEDED && m->left == m->left_unchecked)
        memcpy(m->left_to, text, sizeof text);
    if (need.kind != HF_NEEDED && m->left_unchecked++ == 0)
        snprintf(m->left_unchecked_why, sizeof m->left_unchecked_why, "%s", text);
    m->left++;
    return true;
}

static enum hf_status still_needed(const struct hf_executor_result *result, struct hf_error *err)
{
    return hf_error_set(err, HF_CONFLICT, "imported files cannot be reverted: %.900s",
                        result->kept_why);
}

/* The old content of a copy references the old directory, so a checkpoint that is in use at the new
 * one keeps the new content. The source's own file is always restored. */
static enum hf_status revert(const struct undo *u, const json_t *file, struct hf_error *err)
{
    struct hf_import *m = u->import;
    struct hf_executor_file current = {.uri = hf_json_text(file, "uri"),
                                       .digest = hf_json_text(file, "sha256")};
    struct hf_executor_result result = {0};
    struct hf_executor_run run = u->run;
    char id[HF_GC_ID_SIZE];
    char digest[HF_DIGEST_SIZE];

    enum hf_status status =
        hf_files_by_uri_digest(m->places, current.uri, HF_ARCHIVE_FILE_BYTES_MAX, digest, err);
    if (status == HF_NOT_FOUND)
        return hf_error_set(err, HF_CONFLICT,
                            "%.1000s cannot be restored because it no longer exists", current.uri);
    bool is_rewritten = status == HF_OK && strcmp(digest, current.digest) == 0;
    run.dry_run = true;
    if (is_rewritten && hf_import_record_get(file) == HF_IMPORT_REPLACED)
        status = hf_executor_trash(&run, &current, 1, &result, err);
    if (status != HF_OK)
        return status;
    if (current.outcome == HF_EXECUTOR_NEEDED)
        return still_needed(&result, err);
    run = hf_import_replace_run(m, file, id);
    run.dry_run = u->run.dry_run;
    status = hf_executor_revert(&run, &current, err);
    if (status == HF_NOT_FOUND && !is_rewritten)
        return HF_OK; /* the import was interrupted before it replaced the file */
    m->created += status == HF_OK && is_rewritten;
    return status == HF_OK
               ? HF_OK
               : hf_error_wrap(err, status == HF_NOT_FOUND ? HF_CONFLICT : status,
                               "the previous content of %.1000s cannot be restored", current.uri);
}

/* The trash for a user jar, a checkpoint object or a result is in high-availability.storageDir, outside
 * the cluster's directories. NULL: the file is none of these. */
static json_t *storage_of(const struct hf_import *m, const char *uri)
{
    static const char *const directories[] = {"blob/", "checkpoints_"};
    const char *result = hf_import_result_path(m, uri);

    if (result != NULL && result != uri)
        return json_stringn(uri, (size_t)(result - uri));
    for (size_t i = 0; i < HF_COUNT_OF(directories); i++) {
        json_auto_t *infix = json_sprintf("/%s/%s", m->cluster_id, directories[i]);
        const char *at = infix != NULL ? strstr(uri, json_string_value(infix)) : NULL;
        if (at != NULL && at != uri)
            return json_stringn(uri, (size_t)(at - uri));
    }
    return NULL;
}

/* Daemons up to 0.7.0 move the checkpoints of an ended job to their trash, where the checkpoints
 * still need their objects. */
static bool is_object_of_ended_job(const struct hf_import *m, const char *uri)
{
    const json_t *job;
    const json_t *checkpoint;
    size_t i;
    size_t k;

    json_array_foreach(json_object_get(m->plan, "jobs"), i, job)
    {
        json_array_foreach(json_object_get(job, "checkpoints"), k, checkpoint)
        {
            if (strcmp(hf_checkpoint_object(checkpoint), uri) == 0)
                return hf_export_has_ended(m->plan, job, false);
        }
    }
    return false;
}

/* Since the last check, another import may have found the files, or the undo of a cleanup may have
 * restored HA metadata that points to them. Both reuse a file that exists. */
static enum hf_status check_again(const struct undo *u, struct hf_executor_file *files,
                                  size_t count, struct hf_error *err)
{
    struct hf_import *m = u->import;
    enum hf_status status = hf_import_listings_take(m, err);
    bool is_needed = false;
    uint64_t restored;

    for (size_t i = 0; i < count && !is_needed; i++)
        is_needed = files[i].outcome == HF_EXECUTOR_DONE && is_left(m, files[i].uri);
    if (status == HF_OK)
        status = is_needed
                     ? hf_error_set(err, HF_CONFLICT,
                                    "another import has begun to use the files, so they are kept")
                     : hf_executor_recheck(&u->run, files, count, err);
    if (status == HF_OK)
        return HF_OK;
    const enum hf_status returned = hf_executor_restore(&u->run, files, count, &restored, err);
    return returned != HF_OK
               ? hf_error_wrap(err, returned, "a job may need the files of run %s", u->run.id)
               : status;
}

static enum hf_status trash(const struct undo *u, struct hf_executor_file *files, size_t count,
                            struct hf_error *err)
{
    struct hf_executor_result result = {0};
    enum hf_status status =
        count > 0 ? hf_executor_trash(&u->run, files, count, &result, err) : HF_OK;
    uint64_t changed = 0;
    uint64_t objects = 0;

    if (status == HF_OK && result.files > 0 && !u->run.dry_run &&
        !HF_MUTANT(migrate_undo_looks_once))
        status = check_again(u, files, count, err);
    for (size_t i = 0; i < count; i++) {
        u->import->created += files[i].outcome == HF_EXECUTOR_DONE;
        changed += files[i].outcome == HF_EXECUTOR_CHANGED;
        objects += files[i].outcome == HF_EXECUTOR_NEEDED &&
                   is_object_of_ended_job(u->import, files[i].uri);
    }
    if (status == HF_OK && result.kept > changed + objects)
        return still_needed(&result, err);
    if (objects > 0 && !u->run.dry_run)
        hf_import_warn(u->import,
                       "%" PRIu64
                       " checkpoint object(s) of ended jobs are kept for the daemon's trash; "
                       "`holdfast gc run --ha-folder` deletes them later",
                       objects);
    u->import->changed += changed;
    return status;
}

static enum part part_of(const struct hf_import *m, const char *uri, enum hf_import_change change)
{
    return hf_import_is_ha_file(m, uri)          ? HA_FILES
           : change == HF_IMPORT_REPLACED_SHARED ? SOURCE_METADATA
                                                 : COPIES;
}

static enum hf_status undo_part(struct undo *u, enum part part, struct hf_error *err)
{
    struct hf_import *m = u->import;
    const json_t *planned = json_object_get(m->plan, "files");
    hf_auto_free struct hf_executor_file *files =
        hf_calloc(json_array_size(planned) + 1, sizeof *files);
    json_auto_t *directories = json_array();
    enum hf_status status = HF_OK;
    const json_t *file;
    size_t count = 0;
    size_t i;

    if (files == NULL || directories == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while undoing the import");
    json_array_foreach(planned, i, file)
    {
        const char *uri = hf_json_text(file, "uri");
        const enum hf_import_change change = change_of(m, file);
        if (status != HF_OK || !hf_import_is_file(file) || change == HF_IMPORT_FOUND ||
            part_of(m, uri, change) != part)
            continue;
        status = u->has_listings ? HF_OK : hf_import_listings_take(m, err);
        u->has_listings = true;
        if (status != HF_OK)
            break;
        if (is_left(m, uri)) {
            m->has_left_shared = m->has_left_shared || change == HF_IMPORT_REPLACED_SHARED;
            continue;
        }
        if (part == COPIES) {
            status = search_ha_files(u, err);
            m->left += u->is_referenced;
            if (status != HF_OK || u->is_referenced || is_left_for_unmoved(u, uri))
                continue;
        }
        if (change != HF_IMPORT_MADE) {
            json_auto_t *replaced = json_deep_copy(file);
            hf_import_record_set(replaced, change);
            status = HF_MUTANT(migrate_undo_keeps_rewrite) ? HF_OK : revert(u, replaced, err);
            continue;
        }
        json_auto_t *directory = storage_of(m, uri);
        if (directory != NULL && json_array_append(directories, directory) != 0)
            status = hf_error_set(err, HF_NO_MEMORY, "out of memory while undoing the import");
        files[count++] = (struct hf_executor_file){.uri = uri,
                                                   .directory = json_string_value(directory),
                                                   .digest = hf_json_text(file, "sha256")};
    }
    return status == HF_OK ? trash(u, files, count, err) : status;
}

enum hf_status hf_import_undo_files(struct hf_import *m, const struct hf_roots_loader *sources,
                                    struct hf_error *err)
{
    char id[HF_GC_ID_SIZE];
    struct undo u = {.import = m,
                     .sources = sources,
                     .loader = {load_roots, &u},
                     .run = {.id = id,
                             .reason = "import-undo",
                             .sources = {.roots = &u.loader, .storages = m->places, .cache = NULL},
                             .dry_run = sources == NULL}};
    enum hf_status status = hf_import_record_mark(m, err);

    m->left = m->left_unchecked = m->changed = 0;
    for (enum part part = HA_FILES; status == HF_OK && part < PART_COUNT; part++) {
        hf_gc_store_id(id);
        status = undo_part(&u, part, err);
    }
    hf_references_free(u.references);
    json_decref(u.unmoved_homes);
    hf_roots_release(&u.unmoved);
    hf_stored_roots_free(u.stored);
    return status;
}
