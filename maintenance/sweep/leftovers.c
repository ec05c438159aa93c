#include "maintenance/sweep/leftovers.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "base/text.h"
#include "gc/formats/ha_files.h"
#include "gc/formats/submission_record.h"
#include "gc/paths.h"
#include "maintenance/roots/locations.h"
#include "maintenance/roots/submission_content.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/file_source.h"
#include "maintenance/storage/files_by_uri.h"
#include "backends/common/json_buf.h"

#include <string.h>

/* Paths relative to the directory. */
struct handles {
    char **at;
    size_t count;
};

struct scan {
    struct hf_storage_dir *dir;
    struct hf_gc_files *files;
    const char *root;
    struct handles referenced;
    struct handles stray;
    struct handles stray_graphs;
    struct handles own_records;
    struct handles ended_records;
    /* {hf_job_file.cluster: time of the cluster's oldest spare JAR or checkpoint object} */
    json_t *spare;
};

struct judgement {
    const struct hf_storage_dir *dir;
    hf_gc_judged judged;
    void *arg;
};

/* The plans and the trash are inside the directory. */
static bool is_own(const struct hf_gc_entry *entry)
{
    return strncmp(entry->path, ".holdfast", 9) == 0 &&
           (entry->path[9] == '\0' || entry->path[9] == '/');
}

static struct hf_gc_file file_of(const struct hf_gc_entry *entry)
{
    return (struct hf_gc_file){HF_BYTES_OF_STRING(entry->path), entry->modified_ms,
                               entry->kind == HF_GC_DIRECTORY};
}

static enum hf_status handles_add(struct handles *handles, const char *path)
{
    char **at = hf_grow(handles->at, handles->count, sizeof *at);

    if (at == NULL)
        return HF_NO_MEMORY;
    handles->at = at;
    at[handles->count] = hf_strdup(path);
    return at[handles->count++] != NULL ? HF_OK : HF_NO_MEMORY;
}

static void handles_release(struct handles *handles)
{
    for (size_t i = 0; i < handles->count; i++)
        hf_free(handles->at[i]);
    hf_free(handles->at);
}

static enum hf_status on_shown(void *arg, const struct hf_gc_entry *entry)
{
    struct scan *s = arg;
    struct hf_gc_file file = file_of(entry);
    struct hf_job_file of;

    if (is_own(entry))
        return HF_OK;
    if (entry->kind == HF_GC_FILE && hf_storage_dir_is_spare(s->dir, &file) &&
        hf_storage_dir_job_file(entry->path, &of) &&
        (json_object_get(s->spare, of.cluster) == NULL ||
         entry->modified_ms < (uint64_t)hf_json_int(s->spare, of.cluster)) &&
        json_object_set_new_nocheck(s->spare, of.cluster,
                                    json_integer((json_int_t)entry->modified_ms)) != 0)
        return HF_NO_MEMORY;
    enum hf_status status = hf_storage_dir_show_time(s->dir, &file);
    const enum hf_submission_record record = hf_storage_dir_compared_record(s->dir, &file);
    if (status == HF_OK && record != HF_NO_RECORD)
        status =
            handles_add(record == HF_OWN_RECORD ? &s->own_records : &s->ended_records, entry->path);
    if (status != HF_OK)
        return status;
    if (entry->kind == HF_GC_FILE && hf_storage_dir_is_unproven_handle(s->dir, &file) &&
        !HF_MUTANT(leftovers_trust_imported_handles))
        return handles_add(&s->referenced, entry->path);
    status = hf_storage_dir_show(s->dir, &file);
    if (status != HF_OK || entry->kind != HF_GC_FILE ||
        !hf_storage_dir_is_stray_handle(s->dir, &file))
        return status;
    if (hf_storage_dir_is_old_graph(s->dir, &file))
        status = handles_add(&s->stray_graphs, entry->path);
    return status == HF_OK ? handles_add(&s->stray, entry->path) : status;
}

/* A file that may not be read counts as imported. */
static enum hf_status read_origin(const struct scan *s, const char *name, bool *out_is_imported,
                                  struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    char digest[HF_DIGEST_SIZE];

    enum hf_status status = hf_gc_path(path, err, "%s/%s", s->root, name);
    if (status == HF_OK)
        status = hf_files_digest(s->files, path, digest, err);
    *out_is_imported =
        status == HF_FORBIDDEN || (status == HF_OK && hf_storage_dir_is_imported(path, digest));
    return status == HF_FORBIDDEN ? HF_OK : status;
}

static enum hf_status check_referenced(void *arg, size_t index, struct hf_error *err)
{
    struct scan *s = arg;
    const struct hf_gc_file file = {HF_BYTES_OF_STRING(s->referenced.at[index]), 0, false};
    bool is_imported;

    if (!hf_storage_dir_is_unproven_handle(s->dir, &file))
        return HF_OK;
    enum hf_status status = read_origin(s, s->referenced.at[index], &is_imported, err);
    if (status == HF_OK && !is_imported)
        status = hf_storage_dir_show(s->dir, &file);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

static enum hf_status check_stray(void *arg, size_t index, struct hf_error *err)
{
    struct scan *s = arg;
    const struct hf_gc_file file = {HF_BYTES_OF_STRING(s->stray.at[index]), 0, false};
    bool is_imported;

    if (!hf_storage_dir_is_covered(s->dir, &file))
        return HF_OK;
    enum hf_status status = read_origin(s, s->stray.at[index], &is_imported, err);
    if (status == HF_OK && is_imported)
        status = hf_storage_dir_import(s->dir, &file);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

static enum hf_status skip_blob(void *arg, const struct hf_blob_key *key, struct hf_error *err)
{
    (void)arg;
    (void)key;
    (void)err;
    return HF_OK;
}

/* No job can be recovered from a corrupt graph, which a crash during the write leaves. */
static enum hf_status check_stray_graph(void *arg, size_t index, struct hf_error *err)
{
    struct scan *s = arg;
    const struct hf_gc_file file = {HF_BYTES_OF_STRING(s->stray_graphs.at[index]), 0, false};
    struct hf_graph_file graph = {.blob = skip_blob};
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_file_source source;
    struct hf_error why = {0};

    if (!hf_storage_dir_is_covered(s->dir, &file))
        return HF_OK;
    enum hf_status status = hf_gc_path(path, &why, "%s/%s", s->root, s->stray_graphs.at[index]);
    if (status == HF_OK)
        status = hf_file_source_open_at(&source, s->files, path, 0, &why);
    if (status == HF_OK) {
        status = hf_graph_file_read(&source.source, &graph, &why);
        hf_file_source_close(&source);
        if (status != HF_OK && status != HF_NO_MEMORY && !source.failed)
            return HF_OK;
    }
    if (status == HF_OK)
        return hf_storage_dir_other_job(s->dir, &file);
    return status == HF_NOT_FOUND ? HF_OK : hf_error_set(err, status, "%s", why.text);
}

struct record_reading {
    const struct scan *scan;
    const struct handles *records;
};

static enum hf_status read_record(void *arg, size_t index, struct hf_error *err)
{
    const struct record_reading *r = arg;
    const struct hf_gc_file file = {HF_BYTES_OF_STRING(r->records->at[index]), 0, false};
    hf_auto_buf struct hf_buf content = HF_BUF(HF_SUBMISSION_RECORD_MAX);
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;

    (void)err;
    const bool is_read =
        hf_gc_path_in(path, &ignored, r->scan->root, r->records->at[index]) == HF_OK &&
        hf_files_read(r->scan->files, path, &content, &ignored) == HF_OK &&
        hf_submission_record_parse(hf_buf_bytes(&content), path, sizeof path);
    return hf_storage_dir_restore_path(r->scan->dir, &file, is_read ? path : NULL);
}

static enum hf_status on_encoded(void *arg, const struct hf_gc_entry *entry)
{
    const struct scan *s = arg;
    const struct hf_gc_file file = file_of(entry);

    return !is_own(entry) && strstr(entry->path, "/" HF_SUBMISSION_RECORD_PREFIX) != NULL
               ? hf_storage_dir_show(s->dir, &file)
               : HF_OK;
}

/* The submission records are beside the JARs, below the percent-encoded path. */
static enum hf_status scan_encoded(struct scan *s, struct hf_error *err)
{
    char encoded[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};

    if (!hf_ha_encoded_storage(s->root, encoded, sizeof encoded))
        return HF_OK;
    const enum hf_status status = s->files->ops->list(s->files, encoded, true, on_encoded, s, &why);
    return status == HF_OK || status == HF_NOT_FOUND ? HF_OK
                                                     : hf_error_set(err, status, "%s", why.text);
}

static enum hf_status read_fallback(struct hf_storage_dir *dir, struct hf_leftover_fallbacks *f,
                                    const char *cluster, uint64_t oldest_ms)
{
    const struct hf_storage_dir_settings *settings = hf_storage_dir_settings_of(dir);
    const bool is_declared =
        settings->sole ||
        (settings->ended != NULL && strcmp(hf_location_name(settings->ended), cluster) == 0);
    struct hf_fallback_finding found;

    hf_fallbacks_find(f->known, &(struct hf_fallback_query){f->uri, cluster, "", oldest_ms},
                      &found);
    if (found.store[0] != '\0')
        return hf_storage_dir_fallback(dir, cluster, found.store, found.uri);
    char *cause = found.keeps && !is_declared ? f->keeping : f->not_checked;
    if (cause[0] == '\0')
        hf_text_copy(cause, HF_ERROR_TEXT_MAX, found.unread);
    return found.keeps ? hf_storage_dir_unread_fallback(dir, cluster) : HF_OK;
}

static enum hf_status read_fallbacks(const struct scan *s, struct hf_leftover_fallbacks *f)
{
    enum hf_status status = HF_OK;
    const char *cluster;
    json_t *value;

    json_object_foreach(s->spare, cluster, value)
    {
        if (status == HF_OK && !HF_MUTANT(leftovers_ignore_fallbacks))
            status = read_fallback(s->dir, f, cluster, (uint64_t)json_integer_value(value));
    }
    return status;
}

enum hf_status hf_leftovers_scan(struct hf_storage_dir *dir, struct hf_gc_files *files,
                                 const char *root, struct hf_leftover_fallbacks *fallbacks,
                                 struct hf_error *err)
{
    json_auto_t *spare = json_object();
    struct scan s = {.dir = dir, .files = files, .root = root, .spare = spare};

    enum hf_status status = files->ops->list(files, root, true, on_shown, &s, err);
    if (status == HF_OK)
        status = scan_encoded(&s, err);
    if (status == HF_OK && fallbacks->known != NULL)
        status = read_fallbacks(&s, fallbacks);
    if (status == HF_OK)
        status = hf_concurrent_each(s.referenced.count, check_referenced, &s, err);
    for (size_t i = 0; status == HF_OK && i < s.referenced.count; i++) {
        const struct hf_gc_file file = {HF_BYTES_OF_STRING(s.referenced.at[i]), 0, false};
        if (hf_storage_dir_is_unproven_handle(dir, &file))
            status = hf_storage_dir_import(dir, &file);
    }
    if (status == HF_OK)
        status = hf_concurrent_each(s.stray.count, check_stray, &s, err);
    if (status == HF_OK)
        status = hf_concurrent_each(s.stray_graphs.count, check_stray_graph, &s, err);
    if (status == HF_OK)
        status = hf_concurrent_each(s.own_records.count, read_record,
                                    &(struct record_reading){&s, &s.own_records}, err);
    if (status == HF_OK)
        status = hf_concurrent_each(s.ended_records.count, read_record,
                                    &(struct record_reading){&s, &s.ended_records}, err);
    handles_release(&s.own_records);
    handles_release(&s.ended_records);
    handles_release(&s.stray_graphs);
    handles_release(&s.referenced);
    handles_release(&s.stray);
    return status;
}

static enum hf_status on_leftover(void *arg, const struct hf_gc_entry *entry)
{
    const struct judgement *j = arg;
    struct hf_gc_file file = file_of(entry);

    if (is_own(entry))
        return HF_OK;
    return j->judged(
        j->arg, 0, entry,
        entry->kind == HF_GC_OTHER ? HF_GC_FOREIGN : hf_storage_dir_judge(j->dir, &file));
}

enum hf_status hf_leftovers_judge(const struct hf_storage_dir *dir, struct hf_gc_files *files,
                                  const char *root, hf_gc_judged judged, void *arg,
                                  struct hf_error *err)
{
    struct judgement j = {dir, judged, arg};

    return files->ops->list(files, root, true, on_leftover, &j, err);
}
