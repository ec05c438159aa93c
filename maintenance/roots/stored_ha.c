/* Reads the HA files that no source explains (ha_paths.h), and keeps what they reference. */
#include "maintenance/roots/ha_paths.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/formats/ha_files.h"
#include "maintenance/roots/ha_pointers.h"
#include "maintenance/roots/root_reader.h"
#include "maintenance/roots/submission_content.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/denial.h"
#include "maintenance/storage/file_source.h"

#include <stdio.h>
#include <string.h>

static enum hf_status skip_blob(void *arg, const struct hf_blob_key *key, struct hf_error *err)
{
    (void)arg;
    (void)key;
    (void)err;
    return HF_OK;
}

/* The deepest directory that contains all state files of a checkpoint. */
struct common_directory {
    bool has_file;
    char uri[HF_GC_FILES_PATH_MAX];
};

static enum hf_status narrow(void *arg, const struct hf_state_file *file, struct hf_error *err)
{
    struct common_directory *common = arg;
    size_t size = 0;

    (void)err;
    if (!common->has_file)
        snprintf(common->uri, sizeof common->uri, "%s", file->uri);
    common->has_file = true;
    while (common->uri[size] != '\0' && common->uri[size] == file->uri[size])
        size++;
    while (size > 0 && common->uri[size - 1] != '/')
        size--;
    common->uri[size] = '\0';
    return HF_OK;
}

static bool is_outside_home(const struct common_directory *common, const char *pointer)
{
    char spelled[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX];

    if (!common->has_file)
        return false;
    if (pointer[0] == '\0' || !hf_location_spell(HF_BYTES_OF_STRING(pointer), spelled))
        return true;
    hf_root_home(spelled, home);
    return !hf_location_spell(HF_BYTES_OF_STRING(common->uri), spelled) ||
           (strcmp(spelled, home) != 0 && !hf_path_is_below(spelled, home));
}

static enum hf_status read_record(struct hf_stored_roots *stored, const char *uri,
                                  struct hf_graph_file *out, struct hf_error *err)
{
    struct hf_buf content = HF_BUF(HF_SUBMISSION_RECORD_MAX);
    enum hf_status status = hf_files_by_uri_read(stored->options.storages, uri, &content, err);

    if (status == HF_TOO_LARGE ||
        (status == HF_OK && !hf_submission_record_parse(hf_buf_bytes(&content), out->restore_path,
                                                        sizeof out->restore_path)))
        status = HF_CORRUPT;
    hf_buf_release(&content);
    return status;
}

static enum hf_status read_serialized(struct hf_stored_roots *stored, const char *uri,
                                      struct hf_graph_file *graph,
                                      struct hf_completed_file *completed, struct hf_error *err)
{
    struct hf_file_source file;
    enum hf_status status = hf_file_source_open(&file, stored->options.storages, uri, 0, err);

    if (status != HF_OK)
        return status;
    status = graph != NULL ? hf_graph_file_read(&file.source, graph, err)
                           : hf_completed_file_read(&file.source, completed, err);
    hf_file_source_close(&file);
    return status == HF_OK || file.failed ? status : HF_CORRUPT;
}

/* Adds the job's ID and `borrows`, and writes the checkpoint or restore path. The cache has all three,
 * because these files have random names and never change. */
static enum hf_status read_pointer(struct hf_stored_roots *stored, const char *uri,
                                   struct hf_ha_path *ha, char out[HF_GC_FILES_PATH_MAX],
                                   struct hf_error *err)
{
    struct common_directory common = {.has_file = false};
    struct hf_completed_file completed = {.file = narrow, .arg = &common};
    struct hf_graph_file graph = {.blob = skip_blob};
    struct hf_gc_ref key = hf_gc_ref_of(HF_BYTES_OF_STRING(uri));
    char texts[sizeof ha->job + HF_GC_FILES_PATH_MAX] = "";
    struct hf_bytes cached;
    uint64_t borrows;

    if (!hf_reference_cache_get(stored->options.cache, key, &borrows, &cached)) {
        const enum hf_status status =
            ha->record != HF_NO_RECORD
                ? read_record(stored, uri, &graph, err)
                : read_serialized(stored, uri, ha->kind == HF_HA_PATH_JOB_GRAPH ? &graph : NULL,
                                  &completed, err);
        if (status != HF_OK)
            return status;
        memcpy(texts, ha->kind == HF_HA_PATH_JOB_GRAPH ? graph.job : completed.job, sizeof ha->job);
        const char *pointer =
            ha->kind == HF_HA_PATH_JOB_GRAPH ? graph.restore_path : completed.directory;
        memcpy(texts + sizeof ha->job, pointer, strlen(pointer) + 1);
        cached = (struct hf_bytes){(const uint8_t *)texts, sizeof ha->job + strlen(pointer) + 1};
        borrows = is_outside_home(&common, pointer);
        hf_reference_cache_put(stored->options.cache, key, borrows, cached);
    }
    ha->borrows = borrows != 0;
    if (ha->job[0] == '\0')
        memcpy(ha->job, cached.data, sizeof ha->job);
    memcpy(out, cached.data + sizeof ha->job, cached.size - sizeof ha->job);
    return HF_OK;
}

/* The other store may be lost, so its record must not stop the routine cleanup of a job that runs on a named source. */
static bool is_rival(const struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    return ha->record == HF_FOREIGN_RECORD && hf_ha_path_is_of_running_job(stored, ha);
}

static enum hf_status keep_job(struct hf_stored_roots *stored, const char *job,
                               const struct hf_ha_path *ha)
{
    char shown[4 * HF_HA_NAME_SIZE];
    json_auto_t *name = json_string(hf_text_show(ha->cluster, shown, sizeof shown));

    if (is_rival(stored, ha) && strcmp(job, ha->job) == 0)
        return json_object_set(stored->rivals, job, name) == 0 ? HF_OK : HF_NO_MEMORY;
    if ((ha->record == HF_FOREIGN_RECORD && !is_rival(stored, ha) &&
         json_object_set(stored->recorded, ha->job, name) != 0) ||
        (ha->kind == HF_HA_PATH_OBJECTS &&
         json_object_set(stored->with_objects, ha->job, json_true()) != 0))
        return HF_NO_MEMORY;
    return job[0] == '\0' || (json_object_set(stored->unexplained, job, name) == 0 &&
                              (ha->kind == HF_HA_PATH_OBJECTS ||
                               json_object_set(stored->unexplained_by_flink, job, name) == 0))
               ? HF_OK
               : HF_NO_MEMORY;
}

/* False: no memory. */
static bool note_store(struct hf_stored_roots *stored, const struct hf_ha_path *ha)
{
    char shown[4 * HF_HA_NAME_SIZE];
    char store[HF_STORE_ID_DIGITS + 1];
    char fallback[HF_GC_FILES_PATH_MAX] = "";

    hf_submission_record_store(HF_BYTES_OF_STRING(ha->name), store);
    hf_bytes_text(ha->fallback, fallback, sizeof fallback);
    return json_object_set_new_nocheck(stored->other_stores,
                                       hf_text_show(ha->cluster, shown, sizeof shown),
                                       json_pack("{s:s, s:o}", "store", store, "fallback",
                                                 json_string_nocheck(fallback))) == 0;
}

/* A survey keeps the whole directory of a job. Any other checkpoint is kept by its path. */
static enum hf_status keep_snapshot(struct hf_stored_roots *stored, const char *directory,
                                    const char *cluster)
{
    const struct hf_root root = {.state = HF_ROOT_DECLARED,
                                 .uri = directory,
                                 .source = HF_SOURCE_STORAGE,
                                 .cluster = cluster,
                                 .job = ""};
    struct hf_references *index = hf_stored_index(stored);

    if (index == NULL)
        return HF_NO_MEMORY;
    hf_reference_index_add_tree(index, &root, directory);
    return HF_OK;
}

struct keeping {
    struct hf_stored_roots *stored;
    struct hf_root root;
    /* The checkpoint's directory, and that of its job. Both are "" if it has none. */
    const char *directory;
    char home[HF_GC_FILES_PATH_MAX];
};

/* The files in the checkpoint's directory are kept with that directory. */
static enum hf_status keep_file(void *arg, const struct hf_state_file *file, struct hf_error *err)
{
    const struct keeping *k = arg;
    char uri[HF_GC_FILES_PATH_MAX];

    if (!hf_location_spell(HF_BYTES_OF_STRING(file->uri), uri))
        return hf_error_set(err, HF_TOO_LARGE, "a path in it is too long");
    const bool is_own = k->home[0] != '\0' && hf_path_is_below(uri, k->home);
    if (k->root.kind == HF_ROOT_HANDLE ? is_own && !hf_path_is_below(uri, k->directory) : !is_own)
        hf_reference_index_add_file(hf_stored_index(k->stored), &k->root, uri);
    return HF_OK;
}

enum kept_files { BORROWED_FILES, OWN_FILES };

/* The checkpoint's `_metadata` may be missing or outside the search, but the HA file lists the same state
 * files. That is rarely needed, so a second read costs less than holding the paths of the first. */
static void keep_files(struct hf_stored_roots *stored, const char *uri, const char *directory,
                       enum kept_files which)
{
    const struct hf_ha_path ha = hf_ha_path_of(stored, uri);
    struct keeping k = {.stored = stored,
                        .root = {.kind = which == OWN_FILES ? HF_ROOT_HANDLE : HF_ROOT_CHECKPOINT,
                                 .uri = which == OWN_FILES ? uri : hf_text_or(directory, uri),
                                 .source = HF_SOURCE_STORAGE,
                                 .cluster = ha.cluster,
                                 .job = ""},
                        .directory = directory};
    struct hf_completed_file completed = {.file = keep_file, .arg = &k};
    struct hf_file_source file;
    struct hf_error why = {0};

    if (directory[0] != '\0')
        hf_root_home(directory, k.home);
    enum hf_status status = hf_file_source_open(&file, stored->options.storages, uri, 0, &why);
    if (status == HF_OK) {
        status = hf_completed_file_read(&file.source, &completed, &why);
        hf_file_source_close(&file);
    }
    why.status = status;
    if (status != HF_OK && status != HF_NOT_FOUND)
        hf_stored_note_failure(stored, uri, &why);
}

/* False: no memory. */
static bool note_retainer(struct hf_stored_roots *stored, const char *uri, const char *directory,
                          const char *owner)
{
    if (stored->options.scope_count > 0) {
        if (hf_reference_index_covers(hf_stored_index(stored), directory))
            keep_files(stored, uri, directory, OWN_FILES);
        return true;
    }
    if (strlen(uri) >= HF_GC_FILES_PATH_MAX) /* no storage can open it */
        return true;
    if (json_object_get(stored->retainers, owner) == NULL)
        json_object_set_new_nocheck(stored->retainers, owner, json_object());
    return json_object_set_new_nocheck(json_object_get(stored->retainers, owner), uri,
                                       json_string_nocheck(directory)) == 0;
}

/* The first file whose checkpoint is not among `kept`. NULL: none. */
static void *next_retainer(json_t *files, const struct hf_gc_checkpoints *kept)
{
    void *at = json_object_iter(files);
    uint64_t id;

    for (; at != NULL; at = json_object_iter_next(files, at)) {
        const char *name = hf_location_name(json_string_value(json_object_iter_value(at)));
        if (!hf_gc_chk_parse(HF_BYTES_OF_STRING(name), &id) ||
            hf_gc_checkpoints_find(kept, id) == NULL)
            break;
    }
    return at;
}

/* The review of another directory with this job ID may run during a read, so a file stays listed until its
 * references are in the index. */
void hf_stored_roots_read_retainers(struct hf_stored_roots *stored, const char *job,
                                    const struct hf_gc_checkpoints *kept)
{
    json_auto_t *files = json_incref(json_object_get(stored->retainers, job));
    char uri[HF_GC_FILES_PATH_MAX];
    void *at;

    while ((at = next_retainer(files, kept)) != NULL) {
        json_auto_t *directory = json_incref(json_object_iter_value(at));
        snprintf(uri, sizeof uri, "%s", json_object_iter_key(at));
        const struct hf_confinement *confinement = hf_confinement_set(NULL);
        keep_files(stored, uri, json_string_value(directory), OWN_FILES);
        hf_confinement_set(confinement);
        json_object_del(files, uri);
    }
}

static bool note_pointer(struct hf_stored_roots *stored, const struct hf_ha_path *ha,
                         const char *directory, const char *owner)
{
    json_auto_t *cluster = json_string_nocheck(ha->cluster);

    if (json_object_set_nocheck(stored->pointed, directory, cluster) != 0)
        return false;
    if ((ha->kind == HF_HA_PATH_JOB_GRAPH || (owner[0] != '\0' && strcmp(ha->job, owner) != 0)) &&
        json_object_set_nocheck(stored->borrowed, directory, cluster) != 0)
        return false;
    if (ha->kind != HF_HA_PATH_JOB_GRAPH)
        return json_object_set_nocheck(stored->retained, hf_uri_parse(directory).path, cluster) ==
               0;
    if (owner[0] == '\0')
        return true;
    if (json_object_get(stored->restored, owner) == NULL)
        json_object_set_new_nocheck(stored->restored, owner, json_object());
    return json_object_set_new_nocheck(json_object_get(stored->restored, owner), directory,
                                       json_true()) == 0;
}

static bool is_in_configured_root(const struct hf_stored_roots *stored, const char *uri)
{
    const char *root;
    json_t *is_configured;

    json_object_foreach(stored->known, root, is_configured)
    {
        if (json_is_true(is_configured) && hf_path_is_below(uri, root))
            return true;
    }
    return false;
}

/* Only the content shows which job such a file belongs to. */
static void note_unattributed(struct hf_stored_roots *stored, const struct hf_ha_path *ha,
                              const char *uri, const struct hf_error *why)
{
    struct hf_error cause = {0};
    struct hf_gc_entry entry;

    if (HF_MUTANT(stored_skips_unread_ha_files))
        return;
    if (why->status == HF_CORRUPT)
        hf_error_set(
            &cause, HF_UNAVAILABLE,
            "the HA file %.250s is corrupt, and may belong to any job. Name the HA service "
            "of cluster %.60s, or delete its files with `holdfast gc run --ha-folder DIR "
            "--ended-cluster %.60s` and an HA source",
            uri, ha->cluster, ha->cluster);
    else
        hf_error_set(&cause, HF_UNAVAILABLE,
                     "%.300s. This HA file may belong to any job. Allow reading it. If its jobs "
                     "never use these checkpoints, use credentials that may not list its directory",
                     why->text);
    if (stored->unread.status == HF_OK)
        stored->unread = cause;
    if (why->status == HF_CORRUPT && stored->options.on_unread != NULL) {
        const bool has_time =
            hf_files_by_uri_look(stored->options.storages, uri, &entry, NULL) == HF_OK;
        stored->options.on_unread(stored->options.arg, has_time ? entry.modified_ms : 0, &cause);
    }
}

/* `pointer` is NULL for an unknown restore path. False: no memory. */
static bool note_start(struct hf_stored_roots *stored, const struct hf_ha_path *ha, const char *uri,
                       const char *pointer)
{
    const enum hf_stored_start_file kind = ha->kind == HF_HA_PATH_JARS ? HF_STORED_JAR
                                           : pointer == NULL           ? HF_STORED_UNKNOWN
                                           : ha->kind == HF_HA_PATH_JOB_GRAPH
                                               ? HF_STORED_GRAPH
                                               : HF_STORED_CHECKPOINT;
    char key[HF_GC_JOB_SIZE + HF_GC_FILES_PATH_MAX];

    /* An unreadable checkpoint does not show the restore path. */
    if (kind == HF_STORED_CHECKPOINT && pointer[0] == '\0')
        return true;
    snprintf(key, sizeof key, "%s%.*s", ha->job, (int)ha->directory.size,
             (const char *)ha->directory.data);
    return hf_stored_starts_note(stored, ha->job[0] != '\0' ? key : uri, ha->cluster, kind, uri,
                                 pointer);
}

/* The pointer for note_start. Flink lists the restored snapshot as a checkpoint too. An unknown chk-N may be that snapshot, or
 * the job's own with create-subdir: false, so it shows neither that the job waits nor that it has started. */
static const char *start_of(const struct hf_ha_path *ha, const char *snapshot, bool is_linked)
{
    if (is_linked)
        return NULL;
    if (!hf_ha_pointer_is_unknown(snapshot))
        return snapshot;
    if (ha->kind == HF_HA_PATH_JOB_GRAPH || !hf_root_is_checkpoint_name(hf_location_name(snapshot)))
        return NULL;
    return hf_ha_pointer_is_plain(snapshot) ? snapshot : "";
}

static enum hf_status read_file(struct hf_stored_roots *stored, const char *uri,
                                struct hf_ha_path ha, bool is_required)
{
    char pointer[HF_GC_FILES_PATH_MAX] = "";
    char directory[HF_GC_FILES_PATH_MAX] = "";
    char owner[HF_GC_JOB_SIZE + 1] = "";
    struct hf_error why = {0};

    if (!hf_ha_path_date(stored, uri, &ha))
        return HF_NO_MEMORY;
    if (!hf_ha_path_is_unexplained(stored, &ha))
        return HF_OK;
    if (ha.record == HF_FOREIGN_RECORD && !note_store(stored, &ha))
        return HF_NO_MEMORY;
    /* No cleanup removes the JARs of a listed job, so they must not keep it for ever. */
    if (ha.kind == HF_HA_PATH_JARS && hf_ha_path_is_of_listed_job(stored, &ha))
        return note_start(stored, &ha, uri, "") ? HF_OK : HF_NO_MEMORY;
    why.status = ha.kind != HF_HA_PATH_JARS ? read_pointer(stored, uri, &ha, pointer, &why) : HF_OK;
    const bool has_failed =
        why.status != HF_OK && why.status != HF_NOT_FOUND && why.status != HF_CORRUPT;
    if (has_failed && ha.job[0] == '\0' &&
        (is_required || !hf_storage_is_denial(&why) || is_in_configured_root(stored, uri)))
        hf_stored_note_unread(stored, uri, &why);
    else if (has_failed)
        hf_stored_note_hidden_ha(stored, uri, &why);
    /* An unreadable record does not show the restore path, and neither does a JAR. */
    if (ha.record != HF_NO_RECORD && why.status != HF_OK && why.status != HF_NOT_FOUND)
        return note_start(stored, &ha, uri, NULL) ? keep_job(stored, ha.job, &ha) : HF_NO_MEMORY;
    /* A source that lists the cluster does not point to this file, so a crash has left it. */
    if (ha.job[0] == '\0' && (has_failed || why.status == HF_CORRUPT) &&
        !hf_ha_path_is_of_listed_cluster(stored, &ha))
        note_unattributed(stored, &ha, uri, &why);
    const bool is_linked = hf_ha_pointer_snapshot(&ha, pointer, directory);
    size_t at = strlen(directory);
    if (hf_gc_path_job(HF_BYTES_OF_STRING(directory), &at))
        memcpy(owner, directory + at, HF_GC_JOB_SIZE);
    if (ha.job[0] == '\0' && ha.kind == HF_HA_PATH_COMPLETED_CHECKPOINT)
        memcpy(ha.job, owner, sizeof owner);
    if (!hf_ha_path_is_unexplained(stored, &ha) ||
        (ha.record != HF_NO_RECORD && why.status == HF_NOT_FOUND))
        return HF_OK;
    if (ha.borrows)
        keep_files(stored, uri, directory, BORROWED_FILES);
    enum hf_status status = note_start(stored, &ha, uri, start_of(&ha, directory, is_linked))
                                ? keep_job(stored, ha.job, &ha)
                                : HF_NO_MEMORY;
    if (status != HF_OK || directory[0] == '\0')
        return status;
    if (!note_pointer(stored, &ha, directory, owner) ||
        (ha.kind != HF_HA_PATH_JOB_GRAPH && owner[0] != '\0' &&
         !note_retainer(stored, uri, directory, owner)))
        return HF_NO_MEMORY;
    return owner[0] != '\0' && stored->options.scope_count == 0 &&
                   !(is_rival(stored, &ha) && strcmp(owner, ha.job) == 0)
               ? keep_job(stored, owner, &ha)
               : keep_snapshot(stored, directory, ha.cluster);
}

bool hf_stored_roots_holds_ha_file(const struct hf_stored_roots *stored, const char *path)
{
    const struct hf_ha_path ha = hf_ha_path_of(stored, path);
    char shown[4 * HF_HA_NAME_SIZE];

    return (ha.kind == HF_HA_PATH_JARS || ha.kind == HF_HA_PATH_OBJECTS) &&
           json_object_get(stored->other_stores, hf_text_show(ha.cluster, shown, sizeof shown)) !=
               NULL &&
           json_object_get(stored->recorded, ha.job) != NULL &&
           json_object_get(stored->with_objects, ha.job) == NULL &&
           !HF_MUTANT(record_holds_no_trashed_jar);
}

struct objects {
    char directory[HF_GC_FILES_PATH_MAX];
    json_t *uris;
};

static enum hf_status on_object(void *arg, const struct hf_gc_entry *entry)
{
    struct objects *objects = arg;
    char uri[HF_GC_FILES_PATH_MAX];

    return entry->kind != HF_GC_FILE ||
                   hf_gc_path_in(uri, NULL, objects->directory, entry->path) != HF_OK ||
                   json_array_append_new(objects->uris, json_string_nocheck(uri)) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

/* The search has left out the checkpoint objects that a source with the same cluster ID seemed to explain. */
static enum hf_status read_foreign_objects(struct hf_stored_roots *stored, const char *cluster,
                                           const char *job, bool is_required)
{
    json_auto_t *uris = json_array();
    struct objects objects = {.uris = uris};
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_error why = {0};
    enum hf_status status = HF_OK;

    snprintf(objects.directory, sizeof objects.directory, "%.4000s/checkpoints_%s", cluster, job);
    why.status = hf_files_by_uri_find_to_list(stored->options.storages, objects.directory, &files,
                                              path, &why);
    if (why.status == HF_OK)
        why.status = files->ops->list(files, path, false, on_object, &objects, &why);
    if (why.status != HF_OK && why.status != HF_NOT_FOUND)
        hf_stored_note_hidden_ha(stored, objects.directory, &why);
    for (size_t i = 0; status == HF_OK && i < json_array_size(uris); i++) {
        const char *uri = json_string_value(json_array_get(uris, i));
        struct hf_ha_path ha = hf_ha_path_of(stored, uri);
        ha.is_foreign = true;
        if (ha.kind == HF_HA_PATH_OBJECTS)
            status = read_file(stored, uri, ha, is_required);
    }
    return status;
}

struct reading {
    struct hf_stored_roots *stored;
    const char **uris;
    bool are_required;
};

static enum hf_status read_task(void *arg, size_t index, struct hf_error *err)
{
    const struct reading *r = arg;
    const struct hf_ha_path ha = hf_ha_path_of(r->stored, r->uris[index]);
    enum hf_status status = read_file(r->stored, r->uris[index], ha, r->are_required);
    char cluster[HF_GC_FILES_PATH_MAX];

    if (status == HF_OK && ha.record == HF_FOREIGN_RECORD && ha.fallback.size == 0 &&
        hf_ha_path_is_unexplained(r->stored, &ha) &&
        hf_bytes_text(ha.directory, cluster, sizeof cluster)) {
        if (hf_ha_path_is_of_known_cluster(r->stored, &ha))
            status = read_foreign_objects(r->stored, cluster, ha.job, r->are_required);
        /* Flink percent-encodes only the path of the JARs. */
        hf_percent_decode(cluster, "/");
        if (status == HF_OK && strlen(cluster) != ha.directory.size)
            status = read_foreign_objects(r->stored, cluster, ha.job, r->are_required);
    }
    return status == HF_OK ? HF_OK : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

enum hf_status hf_stored_roots_read_ha(struct hf_stored_roots *stored, struct hf_bytes uris,
                                       bool are_required, struct hf_error *err)
{
    size_t count = 0;

    for (size_t at = 0; at < uris.size; at++)
        count += uris.data[at] == '\0';
    hf_auto_free const char **all = hf_calloc(count + 1, sizeof *all);
    if (all == NULL || hf_stored_index(stored) == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    for (size_t i = 0, at = 0; i < count; at += strlen(all[i++]) + 1)
        all[i] = (const char *)uris.data + at;
    return hf_concurrent_each(count, read_task, &(struct reading){stored, all, are_required}, err);
}
