#include "maintenance/executor/file_sets.h"

#include "base/memory.h"
#include "base/uri.h"
#include "maintenance/executor/empty_directories.h"
#include "maintenance/executor/mirror_files.h"
#include "maintenance/executor/plan_file.h"
#include "maintenance/storage/files_folder.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

enum { DEPTH_MAX = 8 };

struct hf_file_set *hf_file_sets_add(struct hf_file_sets *sets, const char *kind, const char *job,
                                     const char *uri, const char *home)
{
    struct hf_file_set **at = hf_grow((void *)sets->at, sets->count, sizeof *at);
    struct hf_file_set *set = at != NULL ? hf_calloc(1, sizeof *set) : NULL;

    sets->at = at != NULL ? at : sets->at;
    if (set != NULL) {
        *set = (struct hf_file_set){.kind = kind, .uri = hf_strdup(uri), .home = hf_strdup(home)};
        snprintf(set->job, sizeof set->job, "%s", job);
        sets->at[sets->count++] = set;
    }
    sets->is_incomplete |= set == NULL || set->uri == NULL || set->home == NULL;
    return sets->is_incomplete ? NULL : set;
}

/* The trash of files behind a link would not be in the set's home. */
static bool is_behind_link(const struct hf_file_set *set)
{
    char home[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];

    return hf_files_folder_path(set->home, home) != NULL &&
           hf_files_folder_path(set->uri, path) != NULL &&
           (!hf_path_is_below(path, home) ||
            strcmp(path + hf_path_size(home, 0), set->uri + hf_path_size(set->home, 0)) != 0);
}

void hf_file_set_add(struct hf_file_sets *sets, struct hf_file_set *set,
                     const struct hf_gc_entry *entry)
{
    char uri[HF_GC_FILES_PATH_MAX];

    if (set->count == 0 && is_behind_link(set)) {
        hf_error_set(&set->why, HF_CONFLICT, "the directory is behind a symbolic link");
        return;
    }
    if (!hf_gc_plan_can_hold(entry->path) ||
        hf_gc_path_in(uri, NULL, set->uri, entry->path) != HF_OK) {
        hf_error_set(&set->why, HF_CONFLICT, "a path is too long, is not UTF-8 or contains '..'");
        return;
    }
    struct hf_executor_file *files = hf_grow(set->files, set->count, sizeof *files);
    char *copy = files != NULL ? hf_strdup(uri) : NULL;
    set->files = files != NULL ? files : set->files;
    sets->is_incomplete |= copy == NULL;
    if (copy == NULL)
        return;
    set->files[set->count++] = (struct hf_executor_file){.uri = copy,
                                                         .directory = set->home,
                                                         .size = entry->size,
                                                         .modified_ms = entry->modified_ms};
    set->bytes += entry->size;
}

static void files_release(struct hf_file_set *set)
{
    while (set->count > 0)
        hf_free((void *)(uintptr_t)set->files[--set->count].uri);
    hf_free(set->files);
    set->files = NULL;
    set->bytes = 0;
}

void hf_file_set_keep(struct hf_file_set *set, enum hf_status status, const char *format, ...)
{
    char text[HF_ERROR_TEXT_MAX];
    va_list arguments;

    files_release(set);
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (set->why.status == HF_OK)
        hf_error_set(&set->why, status, "%s", text);
}

void hf_file_sets_release(struct hf_file_sets *sets)
{
    for (size_t i = 0; i < sets->count; i++) {
        files_release(sets->at[i]);
        hf_free(sets->at[i]->uri);
        hf_free(sets->at[i]->home);
        hf_free(sets->at[i]);
    }
    hf_free((void *)sets->at);
    *sets = (struct hf_file_sets){0};
}

/* ---------------------------------------------------------------------------- the last check */

static json_t *uris_of(const struct hf_file_set *set)
{
    json_t *uris = json_object();

    for (size_t i = 0; set != NULL && i < set->count; i++)
        json_object_set_new_nocheck(uris, set->files[i].uri, json_true());
    return uris;
}

static const struct hf_file_set *find(const struct hf_file_sets *sets, const char *uri)
{
    for (size_t i = 0; i < sets->count; i++) {
        if (strcmp(sets->at[i]->uri, uri) == 0)
            return sets->at[i];
    }
    return NULL;
}

enum hf_status hf_file_sets_limit(struct hf_file_sets *now, const struct hf_file_sets *confirmed,
                                  struct hf_error *err)
{
    enum hf_status status = HF_OK;

    for (size_t i = 0; i < now->count; i++) {
        struct hf_file_set *set = now->at[i];
        const struct hf_file_set *before = find(confirmed, set->uri);
        json_auto_t *planned = uris_of(before);
        for (size_t k = 0; k < set->count; k++) {
            if (json_object_get(planned, set->files[k].uri) == NULL)
                hf_file_set_keep(set, HF_CONFLICT, "it has changed since the plan was made");
        }
        if (status == HF_OK && before != NULL && set->count < before->count &&
            set->why.status != HF_OK)
            status = hf_error_set(err, HF_CONFLICT, "files of the plan were kept in %.200s: %.300s",
                                  set->uri, set->why.text);
    }
    return status;
}

/* ---------------------------------------------------------------------------- the trash */

/* A record without its _metadata would show that a job has claimed the restore point. */
static bool is_first(const char *uri)
{
    const char *suffix = strrchr(uri, '.');

    return hf_gc_is_metadata(uri) || (suffix != NULL && strcmp(suffix, HF_MIRROR_RECORD) == 0);
}

static enum hf_status trash_files(const struct hf_executor_run *run,
                                  const struct hf_file_sets *sets, bool takes_first,
                                  struct hf_executor_result *sum, struct hf_error *err)
{
    struct hf_executor_result done;
    size_t count = 0;

    for (size_t i = 0; i < sets->count; i++)
        count += sets->at[i]->count;
    hf_auto_free struct hf_executor_file *files = hf_calloc(count + 1, sizeof *files);
    if (files == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    count = 0;
    for (size_t i = 0; i < sets->count; i++) {
        for (size_t k = 0; k < sets->at[i]->count; k++) {
            if (is_first(sets->at[i]->files[k].uri) == takes_first)
                files[count++] = sets->at[i]->files[k];
        }
    }
    enum hf_status status = hf_executor_trash(run, files, count, &done, err);
    sum->files += done.files;
    sum->bytes += done.bytes;
    if (status == HF_OK && done.kept > 0)
        return hf_error_set(err, HF_CONFLICT, "%" PRIu64 " file(s) of the plan were kept: %.400s",
                            done.kept, done.kept_why);
    /* Flink deletes a claimed checkpoint, and still uses its shared files. */
    for (size_t i = 0; status == HF_OK && !run->is_mirror && i < count; i++) {
        if (files[i].outcome == HF_EXECUTOR_ABSENT && hf_gc_is_metadata(files[i].uri))
            return hf_error_set(err, HF_CONFLICT,
                                "%.300s has disappeared, so a job may have claimed it. The "
                                "remaining files were kept; check them with `holdfast gc plan`",
                                files[i].uri);
    }
    return status;
}

static enum hf_status on_entry(void *names, const struct hf_gc_entry *entry)
{
    if (entry->kind == HF_GC_DIRECTORY && hf_gc_plan_can_hold(entry->path))
        json_array_append_new(names, json_string_nocheck(entry->path));
    return HF_OK;
}

/* A directory that remains is harmless, so failures are ignored. */
static void remove_directories(struct hf_empty_directories *empty, const char *home, const char *id,
                               const char *path, unsigned depth)
{
    json_auto_t *names = json_array();
    char other[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;

    if (depth < DEPTH_MAX)
        (void)empty->files->ops->list(empty->files, path, false, on_entry, names, &ignored);
    for (size_t i = 0; i < json_array_size(names); i++) {
        if (hf_gc_path_in(other, NULL, path, json_string_value(json_array_get(names, i))) == HF_OK)
            remove_directories(empty, home, id, other, depth + 1);
    }
    if (hf_gc_store_trash(home, true, id, path + strlen(home) + 1, other, &ignored) == HF_OK)
        (void)!hf_empty_directories_add(empty, path, other, true, &ignored);
}

static void remove_set(const struct hf_executor_run *run, const struct hf_file_set *set)
{
    struct hf_empty_directories empty = {0};
    char path[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;
    const size_t below = strlen(set->uri) - hf_path_size(set->home, 0);

    if (hf_files_by_uri_find(run->sources.storages, set->uri, &empty.files, path, &ignored) !=
            HF_OK ||
        strlen(path) < below)
        return;
    snprintf(home, sizeof home, "%.*s", (int)(strlen(path) - below), path);
    remove_directories(&empty, home, run->id, path, 0);
    (void)!hf_empty_directories_flush(&empty, &ignored);
}

enum hf_status hf_file_sets_trash(const struct hf_executor_run *run,
                                  const struct hf_file_sets *sets, struct hf_executor_result *sum,
                                  struct hf_error *err)
{
    enum hf_status status = trash_files(run, sets, true, sum, err);

    if (status == HF_OK)
        status = trash_files(run, sets, false, sum, err);
    for (size_t i = 0; status == HF_OK && i < sets->count; i++) {
        if (sets->at[i]->count > 0)
            remove_set(run, sets->at[i]);
    }
    return status;
}
