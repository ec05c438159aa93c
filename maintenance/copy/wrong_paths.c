#include "maintenance/copy/wrong_paths.h"

#include "base/memory.h"
#include "base/text.h"
#include "gc/formats/ha_files.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/file_source.h"

#include <inttypes.h>
#include <string.h>

enum { KEY_SIZE = HF_GC_FILES_PATH_MAX + 24 };

/* The files that a checkpoint shares with others and references by relative paths. */
struct suspects {
    uint64_t checkpoint_id;
    /* {"<size> <name>": true} of those that have not been found. */
    json_t *wanted;
    /* {"<size> <name>": URI} */
    json_t *found;
};

static void suspects_release(struct suspects *s)
{
    json_decref(s->wanted);
    json_decref(s->found);
}

static const char *key_of(uint64_t size, struct hf_bytes name, char out[KEY_SIZE])
{
    snprintf(out, KEY_SIZE, "%" PRIu64 " %.*s", size, (int)name.size, (const char *)name.data);
    return out;
}

static const char *name_in(const char *key)
{
    return strchr(key, ' ') + 1;
}

static enum hf_status no_memory(struct hf_error *err)
{
    return hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

/* ---------------------------------------------------------------------------- _metadata */

static bool is_suspect(const struct hf_metadata_handle *handle)
{
    return handle->kind == HF_METADATA_RELATIVE && handle->role == HF_METADATA_SHARED &&
           memchr(handle->path.data, '/', handle->path.size) == NULL;
}

static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    const struct suspects *s = arg;
    char key[KEY_SIZE];

    return !is_suspect(handle) ||
                   json_object_set_new_nocheck(s->wanted, key_of(handle->size, handle->path, key),
                                               json_true()) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

/* A savepoint reuses no file. */
static enum hf_status suspects_read(struct suspects *s, const struct hf_outline *outline,
                                    struct hf_error *err)
{
    const struct hf_metadata_visitor visitor = {.arg = s, .handle = on_handle};
    const bool is_savepoint = outline->properties.known && outline->properties.savepoint;

    *s = (struct suspects){outline->head.checkpoint_id, json_object(), json_object()};
    return s->wanted != NULL && s->found != NULL &&
                   (is_savepoint || hf_outline_visit(outline, &visitor) == HF_OK)
               ? HF_OK
               : no_memory(err);
}

static bool make_absolute(const void *arg, const struct hf_metadata_handle *handle,
                          uint64_t *offset, struct hf_buf *out)
{
    const struct suspects *s = arg;
    char key[KEY_SIZE];
    const json_t *uri = is_suspect(handle)
                            ? json_object_get(s->found, key_of(handle->size, handle->path, key))
                            : NULL;

    *offset = handle->offset;
    if (uri != NULL)
        hf_buf_append_string(out, json_string_value(uri));
    return uri != NULL;
}

static enum hf_status suspects_replace(const struct suspects *s, struct hf_outline *outline,
                                       size_t *out_count, struct hf_error *err)
{
    *out_count = json_object_size(s->found);
    return *out_count > 0
               ? hf_outline_relocate(outline, &(struct hf_relocation){NULL, s, make_absolute}, err)
               : HF_OK;
}

/* An unreadable _metadata has an empty outline. Release it in any case. */
static enum hf_status outline_of(struct hf_bytes metadata, struct hf_outline *out,
                                 struct hf_error *err)
{
    const struct hf_metadata_source source = hf_metadata_source_of(&metadata);
    struct hf_error ignored;
    enum hf_status status = hf_outline_read(out, &source, &ignored);

    if (status != HF_OK)
        hf_outline_release(out);
    return status == HF_NO_MEMORY ? no_memory(err) : HF_OK;
}

static enum hf_status metadata_replace(const struct hf_outline *outline, struct hf_buf *metadata,
                                       struct hf_error *err)
{
    struct hf_buf corrected = HF_BUF(metadata->limit);
    enum hf_status status = hf_outline_write(outline, hf_buf_bytes(metadata), &corrected, err);

    hf_buf_release(status == HF_OK ? metadata : &corrected);
    if (status == HF_OK)
        *metadata = corrected;
    return status;
}

/* ---------------------------------------------------------------------------- one object */

struct object {
    const json_t *wanted;
    /* As suspects.found. The pointer and the job ID are known only after the files. */
    json_t *files;
    struct hf_completed_file completed;
};

static enum hf_status on_state_file(void *arg, const struct hf_state_file *file,
                                    struct hf_error *err)
{
    const struct object *o = arg;
    const char *slash = strrchr(file->uri, '/');
    char key[KEY_SIZE];

    if (slash == NULL || file->is_segment ||
        json_object_get(o->wanted, key_of(file->size, HF_BYTES_OF_STRING(slash + 1), key)) == NULL)
        return HF_OK;
    return json_object_set_new_nocheck(o->files, key, json_string_nocheck(file->uri)) == 0
               ? HF_OK
               : no_memory(err);
}

/* Release o->files in any case. */
static enum hf_status object_read(struct object *o, const struct suspects *s,
                                  const struct hf_metadata_source *source, struct hf_error *err)
{
    *o = (struct object){s->wanted, json_object(), {.file = on_state_file, .arg = o}};
    return hf_completed_file_read(source, &o->completed, err);
}

static bool is_in(const char *uri, const char *directory)
{
    char parent[HF_GC_FILES_PATH_MAX];
    char spelled[HF_GC_FILES_PATH_MAX];

    if (!hf_location_spell(HF_BYTES_OF_STRING(uri), parent) ||
        !hf_location_spell(HF_BYTES_OF_STRING(directory), spelled))
        return false;
    hf_location_parent(parent, parent);
    return strcmp(parent, spelled) == 0;
}

/* Takes the files that the object has outside `directory`. */
static enum hf_status object_take(const struct object *o, const char *directory, struct suspects *s,
                                  struct hf_error *err)
{
    const char *key;
    json_t *uri;

    json_object_foreach(o->files, key, uri)
    {
        if (is_in(json_string_value(uri), directory))
            continue;
        if (json_object_set_nocheck(s->found, key, uri) != 0)
            return no_memory(err);
        json_object_del(s->wanted, key);
    }
    return HF_OK;
}

enum hf_status hf_wrong_paths_correct(struct hf_bytes object, struct hf_buf *metadata,
                                      size_t *out_count, struct hf_error *err)
{
    const struct hf_metadata_source source = hf_metadata_source_of(&object);
    struct object o = {0};
    struct suspects s = {0};
    struct hf_outline outline;

    enum hf_status status = outline_of(hf_buf_bytes(metadata), &outline, err);
    if (status == HF_OK)
        status = suspects_read(&s, &outline, err);
    if (status == HF_OK && json_object_size(s.wanted) > 0)
        status = object_read(&o, &s, &source, err);
    if (status == HF_OK)
        status = object_take(&o, o.completed.directory, &s, err);
    if (status == HF_OK)
        status = suspects_replace(&s, &outline, out_count, err);
    if (status == HF_OK && *out_count > 0)
        status = metadata_replace(&outline, metadata, err);
    hf_outline_release(&outline);
    json_decref(o.files);
    suspects_release(&s);
    return status;
}

/* ---------------------------------------------------------------------------- the search */

struct search {
    struct hf_files_by_uri *places;
    const char *directory;
    /* The parent of `directory`, and its name if that is a job ID; otherwise "". */
    char home[HF_GC_FILES_PATH_MAX];
    const char *job;
    struct suspects suspects;
    /* Why a source or an object could not be read. */
    struct hf_error unread;
};

static enum hf_status found_in(struct suspects *s, const char *key, const char *directory,
                               struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_path_in(uri, err, directory, name_in(key));
    if (status == HF_OK &&
        json_object_set_new_nocheck(s->found, key, json_string_nocheck(uri)) != 0)
        return no_memory(err);
    return status;
}

/* Only the files that are not in the snapshot's directory remain wanted. */
static enum hf_status search_directory(struct search *s, const char *snapshot, struct hf_error *err)
{
    json_auto_t *paths = json_object();
    hf_auto_free struct hf_gc_stat *items =
        hf_calloc(json_object_size(s->suspects.wanted), sizeof *items);
    char directory[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    size_t count = 0;
    const char *key;
    json_t *value;

    if (items == NULL)
        return no_memory(err);
    enum hf_status status =
        hf_files_by_uri_find_to_list(s->places, snapshot, &files, directory, err);
    json_object_foreach(s->suspects.wanted, key, value)
    {
        char path[HF_GC_FILES_PATH_MAX];
        if (status != HF_OK ||
            (status = hf_gc_path_in(path, err, directory, name_in(key))) != HF_OK)
            return status;
        if (json_object_set_new_nocheck(paths, key, json_string_nocheck(path)) != 0)
            return no_memory(err);
        items[count++].path = json_string_value(json_object_get(paths, key));
    }
    status = hf_gc_files_stat_many(files, items, count, err);
    const struct hf_gc_stat *item = items;
    json_object_foreach(paths, key, value)
    {
        bool is_own = snapshot == s->directory;
        if (status == HF_OK && !is_own && item->status == HF_OK)
            status = found_in(&s->suspects, key, snapshot, err);
        if (is_own ? item->status != HF_NOT_FOUND || item->is_other : item->status == HF_OK)
            json_object_del(s->suspects.wanted, key);
        item++;
    }
    return status;
}

static bool is_searching(const struct search *s)
{
    return json_object_size(s->suspects.wanted) > 0;
}

/* A running job may have deleted the object. Only a lack of memory is a failure. */
static enum hf_status search_object(struct search *s, const char *uri, struct hf_error *err)
{
    struct hf_file_source file;
    struct hf_error why = {0};
    struct object o = {0};

    enum hf_status status = hf_file_source_open(&file, s->places, uri, 0, &why);
    if (status == HF_OK) {
        status = object_read(&o, &s->suspects, &file.source, &why);
        hf_file_source_close(&file);
    }
    if (status == HF_OK)
        status = object_take(&o, s->directory, &s->suspects, &why);
    json_decref(o.files);
    if (status != HF_OK && status != HF_NOT_FOUND && status != HF_CORRUPT)
        hf_error_set(&s->unread, status, "cannot read %.150s: %s", uri, why.text);
    return status == HF_NO_MEMORY ? no_memory(err) : HF_OK;
}

/* Without create-subdir, the directory does not show the job. Flink's own HA does not show a
 * checkpoint's directory either, so the ID selects its files. */
static bool may_be_of_job(const struct search *s, const struct hf_root *root)
{
    if (s->job[0] != '\0')
        return strcmp(root->job, s->job) == 0;
    return root->checkpoint == s->suspects.checkpoint_id ||
           (root->kind == HF_ROOT_CHECKPOINT && is_in(root->uri, s->home));
}

/* Jobs of other teams can have the same ID, and their paths must not appear in a message. */
static bool is_allowed(const char *uri)
{
    return hf_confinement_check(uri, NULL) == HF_OK;
}

static enum hf_status search_roots(struct search *s, const struct hf_roots_loader *loader,
                                   struct hf_error *err)
{
    struct hf_roots roots = {0};
    struct hf_error why = {0};
    enum hf_status status = loader->load(loader->arg, &roots, &why);

    if (status != HF_OK)
        hf_error_set(&s->unread, status, "%s", why.text);
    else if (roots.incomplete.status != HF_OK)
        s->unread = roots.incomplete;
    else if (roots.objects == HF_OBJECTS_OMITTED)
        hf_error_set(&s->unread, HF_UNAVAILABLE,
                     "this daemon does not list checkpoint objects; upgrade it, or copy from "
                     "CLUSTER JOB ID");
    status = HF_OK;
    for (int is_exact = 1; is_exact >= 0; is_exact--) {
        for (size_t i = 0; status == HF_OK && is_searching(s) && i < roots.count; i++) {
            const struct hf_root *root = &roots.at[i];
            const char *uri = root->kind == HF_ROOT_HANDLE ? root->uri : root->object;
            if (uri[0] != '\0' && hf_root_has_checkpoint(root) && may_be_of_job(s, root) &&
                (root->checkpoint == s->suspects.checkpoint_id) == is_exact && is_allowed(uri))
                status = search_object(s, uri, err);
        }
    }
    /* Without an object, the plugin looks in the job's other snapshots, such as the claimed one. */
    for (size_t i = 0; status == HF_OK && is_searching(s) && i < roots.count; i++) {
        const struct hf_root *root = &roots.at[i];
        if (root->kind == HF_ROOT_CHECKPOINT && root->uri[0] != '\0' && may_be_of_job(s, root) &&
            is_allowed(root->uri) && search_directory(s, root->uri, &why) != HF_OK)
            hf_error_set(&s->unread, HF_UNAVAILABLE, "cannot read %.150s: %s", root->uri, why.text);
    }
    hf_roots_release(&roots);
    return status;
}

static enum hf_status not_found(const struct search *s, struct hf_error *err)
{
    const char *name = name_in(json_object_iter_key(json_object_iter(s->suspects.wanted)));
    const size_t count = json_object_size(s->suspects.wanted);

    if (s->unread.status != HF_OK)
        return hf_error_set(err, HF_UNAVAILABLE,
                            "%zu file(s), such as %.40s, are not in the checkpoint's directory "
                            "(FLINK-39964), and the HA metadata with their paths was not read: %s",
                            count, name, s->unread.text);
    return hf_error_set(
        err, HF_CORRUPT,
        "%zu file(s), such as %.40s, are missing from the checkpoint's directory. Flink writes "
        "wrong paths for files that it reuses from a claimed savepoint or an earlier checkpoint "
        "(FLINK-39964). If the job still has HA metadata, name its HA service with --from; "
        "otherwise copy these files into the directory",
        count, name);
}

enum hf_status hf_wrong_paths_search_outline(struct hf_files_by_uri *places, const char *directory,
                                             const struct hf_object_sources *sources,
                                             struct hf_outline *outline, size_t *out_count,
                                             struct hf_error *err)
{
    struct search s = {.places = places, .directory = directory, .job = ""};

    if (hf_location_spell(HF_BYTES_OF_STRING(directory), s.home)) {
        hf_location_parent(s.home, s.home);
        if (hf_gc_job_is_valid(HF_BYTES_OF_STRING(hf_location_name(s.home))))
            s.job = hf_location_name(s.home);
    }
    enum hf_status status = suspects_read(&s.suspects, outline, err);
    if (status == HF_OK && is_searching(&s))
        status = search_directory(&s, directory, err);
    if (status == HF_OK && is_searching(&s) && hf_text_or(sources->object, NULL) != NULL)
        status = search_object(&s, sources->object, err);
    if (status == HF_OK && is_searching(&s) && sources->roots != NULL)
        status = search_roots(&s, sources->roots, err);
    if (status == HF_OK)
        status = is_searching(&s) ? not_found(&s, err)
                                  : suspects_replace(&s.suspects, outline, out_count, err);
    suspects_release(&s.suspects);
    return status;
}

enum hf_status hf_wrong_paths_search(struct hf_files_by_uri *places, const char *directory,
                                     const struct hf_object_sources *sources,
                                     struct hf_buf *metadata, size_t *out_count,
                                     struct hf_error *err)
{
    struct hf_outline outline;

    enum hf_status status = outline_of(hf_buf_bytes(metadata), &outline, err);
    if (status == HF_OK)
        status =
            hf_wrong_paths_search_outline(places, directory, sources, &outline, out_count, err);
    if (status == HF_OK && *out_count > 0)
        status = metadata_replace(&outline, metadata, err);
    hf_outline_release(&outline);
    return status;
}
