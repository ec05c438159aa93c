/* index->trash_runs has {directory: [{id, root}] or the text of a failure}, newest first. A run without a
 * root may have any file below the directory. The checkpoints come from the plans, because a bucket gives
 * a file in the trash a new time. */
#include "maintenance/inventory/trash.h"

#include "backends/common/json_buf.h"
#include "base/text.h"
#include "base/uri.h"
#include "maintenance/executor/plan_file.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/confinement.h"
#include "maintenance/storage/denial.h"

#include <string.h>

/* Shortens a result of hf_location_spell to its parent. False: it is the root of a bucket, or right below
 * the root of a mounted file system, which has no runs. */
static bool go_up(char *uri)
{
    const char *path = hf_uri_is_remote(uri) ? hf_uri_parse(uri).path : uri;
    char *slash = strrchr(uri, '/');

    if (slash == NULL || slash == uri || slash < path)
        return false;
    *slash = '\0';
    return true;
}

/* ---------------------------------------------------------------------------- the runs */

struct reading {
    struct hf_storage_index *index;
    const char *directory;
    struct hf_gc_store store;
    /* The size of the directory's path on its storage. */
    size_t path_size;
    json_t *runs;
};

struct plan {
    const struct reading *reading;
    const char *id;
    struct hf_gc_plan_head head;
};

static enum hf_status on_run(void *arg, const struct hf_gc_entry *entry)
{
    json_t *runs = arg;
    size_t at = 0;

    if (entry->kind == HF_GC_FILE || !hf_gc_store_id_is_valid(entry->path))
        return HF_OK;
    while (at < json_array_size(runs) &&
           strcmp(hf_json_text(json_array_get(runs, at), "id"), entry->path) > 0)
        at++;
    return json_array_insert_new(runs, at, json_pack("{s:s}", "id", entry->path)) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

/* The part of the plan's first root that follows the directory. */
static const char *root_of(const struct plan *p)
{
    return p->head.roots[0] + strnlen(p->head.roots[0], p->reading->path_size);
}

static enum hf_status on_entry(void *arg, const struct hf_gc_plan_entry *entry)
{
    const struct plan *p = arg;
    const struct reading *r = p->reading;
    char original[HF_GC_FILES_PATH_MAX];
    char trashed[HF_GC_FILES_PATH_MAX];
    uint64_t id = 0;

    if (entry->root > 0 || !entry->is_file || !hf_gc_is_metadata(entry->path) ||
        hf_gc_path(original, NULL, "%s%s/%s", r->directory, root_of(p), entry->path) != HF_OK ||
        hf_gc_path(trashed, NULL, "%s/.holdfast/trash/%s%s/%s", r->directory, p->id, root_of(p),
                   entry->path) != HF_OK)
        return HF_OK;
    *strrchr(original, '/') = '\0';
    const bool is_checkpoint = hf_gc_chk_parse(HF_BYTES_OF_STRING(hf_location_name(original)), &id);
    hf_storage_index_set(
        &r->index->trashed, trashed,
        json_pack("{s:s, s:I, s:I, s:I, s:b, s:s}", "path", original, "id", (json_int_t)id,
                  "completed_ms", (json_int_t)entry->modified_ms, "written_ms",
                  (json_int_t)entry->modified_ms, "savepoint", !is_checkpoint, "trash", p->id));
    return HF_OK;
}

/* The trash of a changelog directory has no plan beside it, and a truncated plan was never applied. */
static enum hf_status read_plan(void *arg, size_t index, struct hf_error *err)
{
    const struct reading *r = arg;
    json_t *run = json_array_get(r->runs, index);
    struct plan p = {.reading = r, .id = hf_json_text(run, "id")};

    enum hf_status status = hf_gc_plan_read(&r->store, p.id, &p.head, on_entry, &p, err);
    if (status == HF_OK && p.head.root_count == 1)
        json_object_set_new(run, "root", json_sprintf("%s%s/", r->directory, root_of(&p)));
    return status == HF_NOT_FOUND || status == HF_CORRUPT ? HF_OK : status;
}

static enum hf_status read_runs(struct hf_storage_index *index, struct hf_files_by_uri *places,
                                const char *directory, json_t *runs, struct hf_error *err)
{
    struct reading r = {.index = index, .directory = directory, .store.lock = -1, .runs = runs};
    char path[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_path(path, err, "%s/.holdfast", directory);
    if (status == HF_OK)
        status = hf_files_by_uri_find(places, path, &r.store.files, r.store.home, err);
    if (status == HF_OK)
        status = hf_gc_path(path, err, "%s/trash", r.store.home);
    if (status == HF_OK)
        status = r.store.files->ops->list(r.store.files, path, false, on_run, runs, err);
    if (status != HF_OK)
        return status == HF_NOT_FOUND ? HF_OK : status;
    r.path_size = strlen(r.store.home) - strlen("/.holdfast");
    return hf_concurrent_each(json_array_size(runs), read_plan, &r, err);
}

enum hf_status hf_trash_read(struct hf_storage_index *index, struct hf_files_by_uri *places,
                             const char *directory, struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];
    unsigned level = 0;

    if (!hf_location_spell(HF_BYTES_OF_STRING(directory), uri))
        return HF_OK;
    uri[hf_path_size(uri, 1)] = '\0';
    const bool is_above_allowed = hf_confinement_check(uri, NULL) == HF_OK;
    do {
        if (json_object_get(index->trash_runs, uri) == NULL) {
            json_auto_t *runs = json_array();
            struct hf_error why = {0};
            /* A run above a team's directories can have its files. Only the plans are read. */
            const struct hf_confinement *confinement = hf_confinement_get();
            if (is_above_allowed && hf_confinement_check(uri, NULL) != HF_OK)
                hf_confinement_set(NULL);
            why.status = read_runs(index, places, uri, runs, &why);
            hf_confinement_set(confinement);
            const bool is_empty =
                why.status == HF_OK ||
                (level > 1 && (hf_storage_is_denial(&why) || why.status == HF_INVALID));
            hf_storage_index_set(&index->trash_runs, uri,
                                 is_empty ? json_incref(runs) : json_string(why.text));
        }
        const char *failure = json_string_value(json_object_get(index->trash_runs, uri));
        if (failure != NULL)
            return hf_error_set(err, HF_UNAVAILABLE, "the trash in %.200s was not searched: %.260s",
                                uri, failure);
        level++;
    } while (go_up(uri));
    return HF_OK;
}

/* ---------------------------------------------------------------------------- one file */

static enum hf_status find_in_run(struct hf_files_by_uri *places, const char *directory,
                                  const json_t *run, const char *uri, uint64_t size, json_t **out,
                                  struct hf_error *err)
{
    const char *root = hf_json_text(run, "root");
    char from[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    struct hf_gc_entry entry;

    if (strncmp(uri, root, strlen(root)) != 0 ||
        hf_gc_path(from, NULL, "%s/.holdfast/trash/%s%s", directory, hf_json_text(run, "id"),
                   uri + strlen(directory)) != HF_OK)
        return HF_NOT_FOUND;
    enum hf_status status = hf_files_by_uri_find(places, from, &files, path, err);
    if (status == HF_OK)
        status = files->ops->stat(files, path, &entry, err);
    if (status != HF_OK)
        return status;
    if (entry.kind != HF_GC_FILE || entry.size < size || entry.is_archived)
        return HF_NOT_FOUND;
    *out = json_pack("{s:s, s:s, s:I, s:s, s:s, s:s}", "path", uri, "from", from, "size",
                     (json_int_t)entry.size, "source", "trash", "run", hf_json_text(run, "id"),
                     "directory", directory);
    return *out != NULL ? HF_OK : HF_NOT_FOUND;
}

enum hf_status hf_trash_find(const struct hf_storage_index *index, struct hf_files_by_uri *places,
                             const char *uri, uint64_t size, const char *preferred, json_t **out,
                             struct hf_error *err)
{
    char directory[HF_GC_FILES_PATH_MAX];
    enum hf_status status = HF_NOT_FOUND;

    for (int pass = 0; pass < 2 && status == HF_NOT_FOUND; pass++) {
        snprintf(directory, sizeof directory, "%s", uri);
        while (status == HF_NOT_FOUND && go_up(directory)) {
            const json_t *runs = json_object_get(index->trash_runs, directory);
            for (size_t i = 0; status == HF_NOT_FOUND && i < json_array_size(runs); i++) {
                const json_t *run = json_array_get(runs, i);
                if ((strcmp(hf_json_text(run, "id"), preferred) == 0) == (pass == 0))
                    status = find_in_run(places, directory, run, uri, size, out, err);
            }
        }
    }
    return status;
}
