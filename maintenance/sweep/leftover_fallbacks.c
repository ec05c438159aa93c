#include "maintenance/sweep/leftover_fallbacks.h"

#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "maintenance/storage/denial.h"

#include <stdio.h>
#include <string.h>

struct reading {
    struct hf_storage_dir *dir;
    const json_t *clusters;
    char uri[HF_GC_FILES_PATH_MAX];
    enum hf_status failed;
};

static enum hf_status on_record(void *arg, const struct hf_gc_entry *entry)
{
    struct reading *r = arg;
    const struct hf_gc_file file = {HF_BYTES_OF_STRING(entry->path), entry->modified_ms, false};
    char cluster[HF_GC_FILES_PATH_MAX];

    snprintf(cluster, sizeof cluster, "%.*s", (int)strcspn(entry->path, "/"), entry->path);
    const bool is_plain = json_object_get(r->clusters, cluster) != NULL;
    hf_percent_decode(cluster, "/");
    if (entry->kind == HF_GC_FILE && (is_plain || json_object_get(r->clusters, cluster) != NULL))
        r->failed = hf_storage_dir_fallback(r->dir, &file, r->uri);
    return r->failed;
}

static const char *storage_of(const char *uri, char out[HF_GC_FILES_PATH_MAX])
{
    return hf_uri_storage(uri, out, HF_GC_FILES_PATH_MAX) ? out : "/";
}

/* HF_OK also if the directory is missing, denied, or on a storage that is not configured. */
static enum hf_status read_directory(struct reading *r, struct hf_files_by_uri *storages,
                                     const char *directory, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    if (hf_gc_path(r->uri, NULL, "%.*s/" HF_FALLBACK_RECORDS, (int)hf_path_size(directory, 0),
                   directory) != HF_OK ||
        hf_files_by_uri_find(storages, r->uri, &files, path, err) != HF_OK)
        return HF_OK;
    err->status = files->ops->list(files, path, true, on_record, r, err);
    return err->status == HF_NOT_FOUND || hf_storage_is_denial(err) ? HF_OK : err->status;
}

enum hf_status hf_leftover_fallbacks_read(struct hf_storage_dir *dir, const char *uri,
                                          json_t *clusters, struct hf_files_by_uri *storages,
                                          struct hf_error *not_checked, struct hf_error *err)
{
    json_auto_t *failed = json_object();
    struct reading r = {.dir = dir};
    char storage[HF_GC_FILES_PATH_MAX];
    char own[HF_GC_FILES_PATH_MAX];
    const char *directory;
    json_t *ids;

    json_object_foreach(clusters, directory, ids)
    {
        const char *name = storage_of(directory, storage);
        struct hf_error why = {0};
        r.clusters = ids;
        if (json_object_get(failed, name) != NULL || HF_MUTANT(leftovers_ignore_fallbacks) ||
            read_directory(&r, storages, directory, &why) == HF_OK)
            continue;
        if (r.failed != HF_OK)
            return r.failed;
        if (strcmp(name, storage_of(uri, own)) == 0)
            return hf_error_set(err, HF_UNAVAILABLE, "cannot read the submission records: %.450s",
                                why.text);
        json_object_set_new_nocheck(failed, name, json_true());
        *not_checked = why;
    }
    return HF_OK;
}
