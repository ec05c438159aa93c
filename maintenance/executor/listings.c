#include "maintenance/executor/listings.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "maintenance/executor/work_dir.h"
#include "maintenance/storage/destructive.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/mounts.h"

#include <string.h>

enum { LISTING_BYTES_MAX = 64 * 1024 * 1024 };

struct directory {
    enum hf_listing_kind kind;
    struct hf_gc_files *files;
    char path[HF_GC_FILES_PATH_MAX];
    json_t *ids;
    json_t *listings;
};

static enum hf_status directory_find(struct hf_files_by_uri *storages, const char *root,
                                     struct directory *out, struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_path_in(
        uri, err, root, out->kind == HF_LISTING_UNDO ? ".holdfast/undo" : ".holdfast/imports");
    return status == HF_OK ? hf_files_by_uri_find(storages, uri, &out->files, out->path, err)
                           : status;
}

/* Other hosts would not see a file that is written below an absent mount. */
static enum hf_status listing_find(struct hf_files_by_uri *storages, const char *root,
                                   const char *id, struct directory *d, char *out_path,
                                   struct hf_error *err)
{
    enum hf_status status = directory_find(storages, root, d, err);

    if (status != HF_OK)
        return status;
    memcpy(out_path, d->path, sizeof d->path);
    *strrchr(out_path, '/') = '\0';
    if (d->files == hf_files_folder() && hf_mount_of_directory(out_path) < HF_MOUNT_IN_USE)
        return hf_error_set(err, HF_UNAVAILABLE, "%.300s is empty or not mounted here", root);
    return hf_gc_path(out_path, err, "%s/%s", d->path, id);
}

enum hf_status hf_listing_add(struct hf_files_by_uri *storages, const char *root,
                              enum hf_listing_kind kind, const json_t *listing,
                              struct hf_error *err)
{
    hf_auto_free char *text = json_dumps(listing, JSON_COMPACT);
    char path[HF_GC_FILES_PATH_MAX];
    struct directory d = {.kind = kind};

    if (text == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    enum hf_status status =
        listing_find(storages, root, hf_json_text(listing, "id"), &d, path, err);
    if (status == HF_OK)
        status = d.files->ops->create(d.files, path, HF_BYTES_OF_STRING(text), err);
    return status == HF_EXISTS ? HF_OK : status;
}

enum hf_status hf_listing_remove(struct hf_files_by_uri *storages, const char *root,
                                 enum hf_listing_kind kind, const char *id, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct directory d = {.kind = kind};

    enum hf_status status = listing_find(storages, root, id, &d, path, err);
    return status == HF_OK ? d.files->ops->destructive->remove(d.files, path, err) : status;
}

static enum hf_status on_entry(void *ids, const struct hf_gc_entry *entry)
{
    if (entry->kind != HF_GC_FILE || !hf_gc_store_id_is_valid(entry->path))
        return HF_OK;
    return json_array_append_new(ids, json_string(entry->path)) == 0 ? HF_OK : HF_NO_MEMORY;
}

static enum hf_status listing_read(void *arg, size_t index, struct hf_error *err)
{
    const struct directory *d = arg;
    const char *id = json_string_value(json_array_get(d->ids, index));
    char path[HF_GC_FILES_PATH_MAX];
    hf_auto_buf struct hf_buf text = HF_BUF(LISTING_BYTES_MAX);

    enum hf_status status = hf_gc_path(path, err, "%s/%s", d->path, id);
    if (status == HF_OK)
        status = hf_files_read(d->files, path, &text, err);
    if (status != HF_OK && status != HF_TOO_LARGE)
        return status == HF_NOT_FOUND ? HF_OK : status;
    json_auto_t *listing = status == HF_OK && text.size > 0
                               ? json_loadb((const char *)text.data, text.size, 0, NULL)
                               : NULL;
    if (strcmp(hf_json_text(listing, "id"), id) == 0 &&
        json_object_set(d->listings, id, listing) == 0)
        return HF_OK;
    return d->kind == HF_LISTING_UNDO
               ? HF_OK
               : hf_error_set(
                     err, HF_CORRUPT,
                     "%.300s is corrupt. Delete it, and name the target of each other import "
                     "with --kubernetes, --zookeeper or --endpoint",
                     path);
}

enum hf_status hf_listings_read(struct hf_files_by_uri *storages, const char *root,
                                enum hf_listing_kind kind, json_t *listings, struct hf_error *err)
{
    json_auto_t *ids = json_array();
    struct directory d = {.kind = kind, .ids = ids, .listings = listings};

    enum hf_status status = directory_find(storages, root, &d, err);
    if (status == HF_OK)
        status = d.files->ops->list(d.files, d.path, false, on_entry, ids, err);
    if (status == HF_OK)
        status = hf_gc_files_each(d.files, json_array_size(ids), listing_read, &d, err);
    return status == HF_NOT_FOUND ? HF_OK : status;
}
