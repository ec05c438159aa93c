#include "maintenance/inventory/missing_files.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/text.h"
#include "maintenance/copy/copy.h"
#include "maintenance/copy/source_guard.h"
#include "maintenance/executor/local_place.h"
#include "maintenance/executor/put_back.h"
#include "maintenance/inventory/trash.h"
#include "maintenance/mirror/plan.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/checkpoint_files.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/mounts.h"
#include "maintenance/sweep/target.h"
#include "maintenance/verify/verifier.h"

#include <string.h>

struct planning {
    struct hf_storage_index *index;
    struct hf_files_by_uri *places;
    const json_t *candidate;
    char directory[HF_GC_FILES_PATH_MAX];
    /* {URI: true} of the files with a problem. NULL: the verifier has not listed all of them. */
    json_t *suspects;
    /* {URI: size} of the files that may be missing, and their URIs as an array. */
    json_t *sizes;
    json_t *uris;
    /* {hf_mirror_source_key: {from, size}} */
    json_t *copies;
    json_t *files;
};

/* ---------------------------------------------------------------------------- the checkpoint */

/* *out_entry is set if the file is in the trash. */
static enum hf_status read_metadata(const struct planning *p, struct hf_buf *out,
                                    json_t **out_entry, struct hf_error *err)
{
    const char *run = hf_json_text(p->candidate, "trash");
    char uri[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_path_in(uri, err, p->directory, "_metadata");
    if (status == HF_OK && run[0] != '\0')
        status = hf_trash_find(p->index, p->places, uri, 1, run, out_entry, err);
    if (status != HF_OK)
        return status;
    json_object_set(*out_entry, "written_ms", json_object_get(p->candidate, "written_ms"));
    return hf_files_by_uri_read(p->places, hf_text_or(hf_json_text(*out_entry, "from"), uri), out,
                                err);
}

/* HF_NOT_FOUND: a file exists and is corrupt. Such a file is never replaced. */
static enum hf_status find_suspects(struct planning *p, struct hf_bytes metadata)
{
    const json_int_t id = hf_json_int(p->candidate, "id");
    struct hf_verifier *verifier = hf_verifier_new(p->places);
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_verification v;
    const json_t *problem;
    size_t i;

    hf_verify_metadata_bytes(verifier, p->directory, metadata, &v);
    bool is_curable = v.has_checkpoint_id && (id == 0 || (uint64_t)id == v.checkpoint_id);
    p->suspects = v.problem_count <= HF_VERIFY_PROBLEMS_MAX ? json_object() : NULL;
    json_array_foreach(v.problems, i, problem)
    {
        const char *path = hf_json_text(problem, "path");
        const bool is_certain =
            strcmp(hf_json_text(problem, "verdict"), hf_restorability_name(HF_NOT_RESTORABLE)) == 0;
        is_curable = is_curable && path[0] != '\0' &&
                     (!is_certain || strncmp(hf_json_text(problem, "problem"), HF_VERIFY_MISSING,
                                             strlen(HF_VERIFY_MISSING)) == 0);
        if (hf_location_spell(HF_BYTES_OF_STRING(path), uri))
            json_object_set_new(p->suspects, uri, json_true());
    }
    hf_verification_release(&v);
    hf_verifier_free(verifier);
    return is_curable ? HF_OK : HF_NOT_FOUND;
}

static enum hf_status on_file(void *arg, const char *file, uint64_t size, struct hf_error *err)
{
    const struct planning *p = arg;
    char uri[HF_GC_FILES_PATH_MAX];

    if (!hf_location_spell(HF_BYTES_OF_STRING(file), uri) || !hf_text_is_utf8(uri))
        return hf_error_set(err, HF_NOT_FOUND, "a path is too long or is not UTF-8");
    if (p->suspects != NULL && json_object_get(p->suspects, uri) == NULL)
        return HF_OK;
    if ((json_object_get(p->sizes, uri) == NULL &&
         json_array_append_new(p->uris, json_string(uri)) != 0) ||
        ((json_int_t)size >= hf_json_int(p->sizes, uri) &&
         json_object_set_new(p->sizes, uri, json_integer((json_int_t)size)) != 0))
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    return HF_OK;
}

/* ---------------------------------------------------------------------------- the sources */

/* A range of a merged file that does not begin at its start cannot become that file again. */
static enum hf_status add_copies(const struct planning *p, const char *uri, struct hf_error *err)
{
    struct hf_mirror_series series;

    enum hf_status status = hf_mirror_series_read(&series, p->places, uri, err);
    for (size_t i = 0; status == HF_OK && i < series.file_count; i++) {
        const struct hf_mirror_file *file = &series.files[i];
        const char *key = hf_mirror_whole_copy_key(file->name);
        if (key != NULL && !file->is_directory && !file->is_archived &&
            (json_int_t)file->size >= hf_json_int(json_object_get(p->copies, key), "size"))
            json_object_set_new(
                p->copies, key,
                json_pack("{s:o, s:I}", "from", json_sprintf("%s/%s", uri, file->name), "size",
                          (json_int_t)file->size));
    }
    hf_mirror_series_release(&series);
    return status;
}

/* A file is not written below a mount point that is not mounted, nor where Flink writes no state. */
static enum hf_status find_copy(const struct planning *p, const char *uri, json_t **out)
{
    char key[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;
    json_t *copy = hf_mirror_source_key(uri, key) ? json_object_get(p->copies, key) : NULL;

    if (copy == NULL || hf_json_int(copy, "size") < hf_json_int(p->sizes, uri) ||
        (uri[0] == '/' && hf_mount_of_file(uri) < HF_MOUNT_IN_USE) ||
        hf_source_guard_check(uri, p->directory, &ignored) != HF_OK)
        return HF_NOT_FOUND;
    *out = json_pack("{s:s, s:s}", "path", uri, "source", "mirror");
    json_object_update(*out, copy);
    return HF_OK;
}

static enum hf_status locate(void *arg, size_t index, struct hf_error *err)
{
    const struct planning *p = arg;
    const char *uri = json_string_value(json_array_get(p->uris, index));
    const uint64_t size = (uint64_t)hf_json_int(p->sizes, uri);
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry;
    json_t *found = NULL;

    enum hf_status status = hf_files_by_uri_find(p->places, uri, &files, path, err);
    if (status == HF_OK)
        status = files->ops->stat(files, path, &entry, err);
    if (status != HF_NOT_FOUND)
        return status == HF_OK && entry.kind == HF_GC_FILE && entry.size < size ? HF_NOT_FOUND
                                                                                : status;
    status = hf_trash_find(p->index, p->places, uri, size, hf_json_text(p->candidate, "trash"),
                           &found, err);
    if (status == HF_NOT_FOUND)
        status = find_copy(p, uri, &found);
    if (status == HF_OK && json_array_append_new(p->files, found) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    return status;
}

/* A source that cannot be read matters only if no other one has the file. */
static enum hf_status locate_all(struct planning *p, const json_t *series, struct hf_error *err)
{
    char parent[HF_GC_FILES_PATH_MAX];
    struct hf_error unread = {0};
    struct hf_error why = {0};

    for (size_t i = 0; i < json_array_size(p->uris); i++) {
        hf_location_parent(json_string_value(json_array_get(p->uris, i)), parent);
        if (hf_trash_read(p->index, p->places, parent, &why) != HF_OK)
            unread = why;
    }
    for (size_t i = 0; json_array_size(p->uris) > 0 && i < json_array_size(series); i++) {
        if (add_copies(p, json_string_value(json_array_get(series, i)), &why) != HF_OK)
            hf_error_set(&unread, HF_UNAVAILABLE, "%s", why.text);
    }
    enum hf_status status = hf_concurrent_each(json_array_size(p->uris), locate, p, err);
    return status == HF_NOT_FOUND && unread.status != HF_OK
               ? hf_error_set(err, unread.status, "%s", unread.text)
               : status;
}

static json_t *plan_of(json_t *candidate, json_t *files)
{
    json_int_t bytes = 0;
    json_int_t from_trash = 0;
    const json_t *file;
    size_t i;

    json_array_foreach(files, i, file)
    {
        bytes += hf_json_int(file, "size");
        from_trash += json_object_get(file, "run") != NULL;
    }
    return json_pack("{s:O, s:O, s:I, s:I, s:I}", "checkpoint", candidate, "files", files, "bytes",
                     bytes, "from_trash", from_trash, "from_mirror",
                     (json_int_t)json_array_size(files) - from_trash);
}

enum hf_status hf_missing_files_plan(struct hf_storage_index *index, struct hf_files_by_uri *places,
                                     json_t *candidate, const json_t *series, json_t **out,
                                     struct hf_error *err)
{
    hf_auto_buf struct hf_buf metadata = HF_BUF(HF_COPY_METADATA_MAX);
    json_auto_t *sizes = json_object();
    json_auto_t *uris = json_array();
    json_auto_t *copies = json_object();
    json_auto_t *files = json_array();
    json_auto_t *trashed_metadata = NULL;
    struct planning p = {.index = index,
                         .places = places,
                         .candidate = candidate,
                         .sizes = sizes,
                         .uris = uris,
                         .copies = copies,
                         .files = files};
    const char *path = hf_json_text(candidate, "path");

    if (path[0] == '\0' || hf_mirror_series_part(path) != NULL ||
        !hf_location_spell(HF_BYTES_OF_STRING(path), p.directory) ||
        read_metadata(&p, &metadata, &trashed_metadata, err) != HF_OK)
        return HF_NOT_FOUND;
    enum hf_status status = find_suspects(&p, hf_buf_bytes(&metadata));
    if (status == HF_OK &&
        hf_checkpoint_files(hf_buf_bytes(&metadata), p.directory, on_file, &p, err) != HF_OK)
        status = HF_NOT_FOUND;
    json_decref(p.suspects);
    if (status == HF_OK)
        status = locate_all(&p, series, err);
    if (status != HF_OK)
        return status;
    json_array_append(files, trashed_metadata);
    *out = json_array_size(files) > 0 ? plan_of(candidate, files) : NULL;
    return *out != NULL ? HF_OK : HF_NOT_FOUND;
}

/* ---------------------------------------------------------------------------- putting back */

static bool goes_on(void *arg, uint64_t bytes)
{
    (void)arg;
    (void)bytes;
    return true;
}

static enum hf_status copy_into(const char *directory, const json_t *entries,
                                struct hf_files_by_uri *places, struct hf_files_by_uri *mirrors,
                                struct hf_error *err)
{
    const size_t count = json_array_size(entries);
    hf_auto_free struct hf_copy_file *files = hf_calloc(count, sizeof *files);
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *storage;
    struct hf_copy_transfer transfer = {.source = mirrors,
                                        .target = places,
                                        .from = directory,
                                        .to = directory,
                                        .path = path,
                                        .files = files,
                                        .count = count,
                                        .inherits_permissions = true,
                                        .go_on = goes_on};

    enum hf_status status = files != NULL
                                ? hf_files_by_uri_find(places, directory, &storage, path, err)
                                : hf_error_set(err, HF_NO_MEMORY, "out of memory");
    for (size_t i = 0; status == HF_OK && i < count; i++) {
        const json_t *entry = json_array_get(entries, i);
        files[i] =
            (struct hf_copy_file){.source = hf_strdup(hf_json_text(entry, "from")),
                                  .name = hf_strdup(hf_location_name(hf_json_text(entry, "path"))),
                                  .size = (uint64_t)hf_json_int(entry, "size")};
        if (files[i].source == NULL || files[i].name == NULL)
            status = hf_error_set(err, HF_NO_MEMORY, "out of memory");
    }
    if (status == HF_OK)
        status = hf_copy_transfer(&transfer, err);
    for (size_t i = 0; files != NULL && i < count; i++) {
        hf_free(files[i].source);
        hf_free(files[i].name);
    }
    return status;
}

/* The lock and the audit log are those of the run that filled the trash, and of its undo. */
static enum hf_status set_place(json_t *entry, const char *state_dir, struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];
    char place[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_path(uri, err, "%s/.holdfast", hf_json_text(entry, "directory"));
    if (status == HF_OK)
        status = hf_gc_target_place(uri, state_dir, place, err);
    if (status == HF_OK && json_object_set_new(entry, "place", json_string_nocheck(place)) != 0)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    return status;
}

enum hf_status hf_missing_files_put_back(const json_t *plan, struct hf_files_by_uri *places,
                                         struct hf_files_by_uri *mirrors, const char *state_dir,
                                         struct hf_error *err)
{
    json_auto_t *by_directory = json_object();
    json_auto_t *trashed = json_array();
    char parent[HF_GC_FILES_PATH_MAX];
    const char *directory;
    json_t *each;
    size_t i;

    json_array_foreach(json_object_get(plan, "files"), i, each)
    {
        const bool is_trashed = json_object_get(each, "run") != NULL;
        enum hf_status status = is_trashed ? set_place(each, state_dir, err) : HF_OK;
        if (status != HF_OK)
            return status;
        hf_location_parent(hf_json_text(each, "path"), parent);
        if (!is_trashed && json_object_get(by_directory, parent) == NULL)
            json_object_set_new(by_directory, parent, json_array());
        json_array_append(is_trashed ? trashed : json_object_get(by_directory, parent), each);
    }
    json_object_foreach(by_directory, directory, each)
    {
        enum hf_status status = copy_into(directory, each, places, mirrors, err);
        if (status != HF_OK)
            return status;
    }
    return hf_executor_put_back(places, trashed, err);
}
