/* Finds the files that a _metadata places in the wrong directory (gc/formats/misplaced_files.h) where
 * the plugin looks for them: in the job's other snapshots, and then in its restore path. Each
 * directory is listed once. */
#include "backends/common/json_buf.h"
#include "base/uri.h"
#include "maintenance/verify/check.h"

#include <stdio.h>
#include <string.h>

struct search {
    struct hf_state_files *files;
    char directory[HF_GC_FILES_PATH_MAX];
    size_t found;
    /* Why a directory that may have the remaining files was not searched. */
    struct hf_error unsearched;
};

enum hf_status hf_misplaced_defer(struct hf_state_files *files,
                                  const struct hf_metadata_handle *handle)
{
    json_t *file =
        json_pack("{s:I, s:o}", "size", (json_int_t)handle->size, "local_name",
                  json_stringn_nocheck(
                      handle->local_name.size > 0 ? (const char *)handle->local_name.data : "",
                      handle->local_name.size));

    return json_object_setn_new_nocheck(files->misplaced, (const char *)handle->path.data,
                                        handle->path.size, file) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

static enum hf_status file_add(struct hf_state_files *files, const char *directory,
                               const char *name, const json_t *deferred)
{
    char uri[HF_GC_FILES_PATH_MAX];
    const struct hf_state_file file = {
        .uri = uri,
        .size = (uint64_t)hf_json_int(deferred, "size"),
        .local_name = HF_BYTES_OF_STRING(hf_json_text(deferred, "local_name"))};

    enum hf_status status = hf_gc_path_in(uri, NULL, directory, name);
    return status == HF_OK ? hf_state_files_add(files, &file, HF_STATE_CHANGELOG, NULL) : status;
}

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    struct search *s = arg;
    json_t *deferred = json_object_get(s->files->misplaced, entry->path);

    if (deferred == NULL || json_object_get(deferred, "directory") != NULL)
        return HF_OK;
    s->found++;
    return json_object_set_new(deferred, "directory", json_string_nocheck(s->directory)) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

/* A restore path may name the _metadata. */
static void search_in(struct search *s, const char *snapshot)
{
    const struct hf_verifier *verifier = s->files->check->verifier;
    char translated[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *storage;
    struct hf_error why = {0};

    if (s->found == json_object_size(s->files->misplaced) || strchr(snapshot, '/') == NULL)
        return;
    snapshot = hf_check_translate(verifier, snapshot, translated);
    snprintf(s->directory, sizeof s->directory, "%.*s", (int)hf_path_size(snapshot, 1), snapshot);
    char *name = strrchr(s->directory, '/');
    if (name != NULL && strcmp(name, "/_metadata") == 0)
        *name = '\0';
    enum hf_status status =
        hf_files_by_uri_find_to_list(verifier->places, s->directory, &storage, path, &why);
    if (status == HF_OK)
        status = storage->ops->list(storage, path, false, on_entry, s, &why);
    /* Only the verifier's own lookup tells a deleted directory from one that is not mounted. */
    if (status == HF_NOT_FOUND && hf_gc_path_in(path, &why, s->directory, "_metadata") == HF_OK) {
        struct hf_located at;
        status = hf_check_stat(verifier, path, &at, &why);
    }
    if (status != HF_OK && status != HF_NOT_FOUND)
        hf_error_set(&s->unsearched, status, "it may be in %.200s: %.200s", s->directory, why.text);
}

static enum hf_status ignore_blob(void *arg, const struct hf_blob_key *key, struct hf_error *err)
{
    (void)arg;
    (void)key;
    (void)err;
    return HF_OK;
}

static void search_restore_path(struct search *s, struct hf_bytes bytes)
{
    const struct hf_metadata_source source = hf_metadata_source_of(&bytes);
    struct hf_graph_file graph = {.blob = ignore_blob};
    struct hf_error ignored;

    if (s->found == json_object_size(s->files->misplaced))
        return;
    if (bytes.size > 0 && hf_graph_file_read(&source, &graph, &ignored) == HF_OK &&
        !graph.is_restore_path_unknown)
        search_in(s, graph.restore_path);
    else
        hf_error_set(&s->unsearched, HF_UNAVAILABLE,
                     "it may be in the restore path of the job graph, which was not read");
}

void hf_misplaced_find(struct hf_state_files *files, const struct hf_job_recovery *job)
{
    struct hf_check *c = files->check;
    struct search s = {.files = files};
    char uri[HF_GC_FILES_PATH_MAX];
    const char *name;
    json_t *each;
    size_t i;

    search_in(&s, c->out->directory);
    const size_t in_place = s.found;
    json_array_foreach(job->snapshots, i, each) search_in(&s, json_string_value(each));
    search_restore_path(&s, job->graph);
    if (s.found > in_place)
        hf_check_note(
            c,
            "_metadata has wrong paths for %zu file(s) (FLINK-39964). The plugin corrects "
            "them, but the checkpoint cannot be used as a restore path",
            s.found - in_place);
    if (files->object_failure != NULL)
        s.unsearched = *files->object_failure;
    json_object_foreach(files->misplaced, name, each)
    {
        const char *directory = json_string_value(json_object_get(each, "directory"));
        if (directory == NULL && s.unsearched.status != HF_OK) {
            hf_gc_path_in(uri, NULL, c->out->directory, name);
            hf_check_failure(c, uri, HF_UNAVAILABLE, &s.unsearched);
        } else if (file_add(files, directory != NULL ? directory : c->out->directory, name, each) !=
                   HF_OK) {
            hf_check_problem(c, HF_NOT_CHECKED, name,
                             "was not checked: out of memory, or its path is too long");
        }
    }
}
