#include "maintenance/migrate/import_listing.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "maintenance/executor/listings.h"
#include "maintenance/migrate/import_results.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/work_dir_owner.h"

#include <string.h>
#include <unistd.h>

enum { ID_DIGITS = 24 };

/* The part of the URI that follows high-availability.storageDir, or NULL if the file is none of the
 * cluster's there. Each host and user may spell the part before it differently. */
static const char *cluster_path(const struct hf_import *m, const char *uri)
{
    static const char *const names[] = {"submitted", "completedCheckpoint", "checkpoints_",
                                        "blob/"};
    const size_t size = strlen(m->cluster_id);
    const char *found = hf_import_result_path(m, uri);

    for (const char *at = strchr(uri, '/'); at != NULL; at = strchr(at + 1, '/')) {
        if (strncmp(at + 1, m->cluster_id, size) != 0 || at[size + 1] != '/')
            continue;
        for (size_t i = 0; i < HF_COUNT_OF(names); i++) {
            if (strncmp(at + size + 2, names[i], strlen(names[i])) == 0)
                found = at;
        }
    }
    return found;
}

bool hf_import_is_ha_file(const struct hf_import *m, const char *uri)
{
    return cluster_path(m, uri) != NULL;
}

/* Earlier notes do not record the directory. */
bool hf_import_find_storage(const struct hf_import *m, char out[HF_GC_FILES_PATH_MAX])
{
    const char *known =
        m->storage != NULL ? m->storage : hf_json_text(m->archive.manifest, "storage_dir");
    const json_t *file;
    size_t i;

    if (known[0] != '\0')
        return hf_gc_path(out, NULL, "%s", known) == HF_OK;
    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        const char *uri = hf_json_text(file, "uri");
        const char *path = cluster_path(m, uri);
        if (path != NULL)
            return hf_gc_path(out, NULL, "%.*s", (int)(path - uri), uri) == HF_OK;
    }
    return false;
}

/* ---------------------------------------------------------------------------- writing */

static void add_parent(json_t *directories, const char *uri)
{
    const char *slash = strrchr(uri, '/');

    if (slash != NULL)
        json_object_setn_new(directories, uri, (size_t)(slash - uri), json_true());
}

static enum hf_status add_checkpoint(void *directories, const json_t *job, const char *checkpoint,
                                     struct hf_error *err)
{
    (void)job;
    (void)err;
    add_parent(directories, checkpoint);
    return HF_OK;
}

/* The ID follows from the content, so a repeated import finds its listing. NULL: no memory. */
static json_t *listing_of(const struct hf_import *m)
{
    json_auto_t *listing =
        json_pack("{s:s, s:s, s:s, s:{}, s:{}}", "backend", m->home->backend, "store",
                  m->home->store, "cluster", m->home->cluster, "files", "directories");
    json_t *directories = json_object_get(listing, "directories");
    char digest[HF_DIGEST_SIZE];
    const json_t *file;
    size_t i;

    json_array_foreach(json_object_get(m->plan, "files"), i, file)
    {
        const char *uri = hf_json_text(file, "uri");
        const char *path = cluster_path(m, uri);
        if (path != NULL)
            json_object_set_new(json_object_get(listing, "files"), path + 1, json_true());
        else
            add_parent(directories, uri);
    }
    (void)!hf_import_each_pointer(m->plan, add_checkpoint, directories, NULL);
    hf_auto_free char *text = json_dumps(listing, JSON_COMPACT | JSON_SORT_KEYS);
    if (text == NULL)
        return NULL;
    hf_digest_of(HF_BYTES_OF_STRING(text), digest);
    return json_object_set_new(listing, "id", json_stringn(digest, ID_DIGITS)) == 0
               ? json_incref(listing)
               : NULL;
}

/* The daemon cannot use a mounted `.holdfast` of another user, and needs one above the checkpoints. */
static bool would_lock_out_daemon(const struct hf_import *m, const char *storage,
                                  const json_t *listing)
{
    char path[HF_GC_FILES_PATH_MAX];
    char home[HF_GC_FILES_PATH_MAX];
    const char *directory;
    json_t *unused;

    if (hf_files_folder_path(storage, path) == NULL || hf_work_dir_may_create(path) ||
        (hf_gc_path_in(home, NULL, path, ".holdfast") == HF_OK && access(home, F_OK) == 0))
        return false;
    json_object_foreach(json_object_get(listing, "directories"), directory, unused)
    {
        if (hf_files_by_uri_is_below(m->places, storage, directory))
            return true;
    }
    return false;
}

/* An import that has no file in the directory does not require access to it. */
void hf_import_listing_add(struct hf_import *m)
{
    char storage[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};

    if (m->home == NULL || !hf_import_find_storage(m, storage) ||
        HF_MUTANT(import_leaves_no_listing))
        return;
    json_auto_t *listing = listing_of(m);
    enum hf_status status =
        listing == NULL ? hf_error_set(&why, HF_NO_MEMORY, "out of memory")
        : would_lock_out_daemon(m, storage, listing)
            ? hf_error_set(&why, HF_FORBIDDEN, "it contains checkpoints, and has no .holdfast yet")
            : hf_listing_add(m->places, storage, HF_LISTING_IMPORT, listing, &why);
    if (status != HF_OK &&
        (listing == NULL || json_object_size(json_object_get(listing, "files")) > 0))
        hf_import_warn(m,
                       "this import is not recorded in %.300s: %s. To undo another import of this "
                       "cluster from another --state-dir, name this target with --kubernetes, "
                       "--zookeeper or --endpoint",
                       storage, why.text);
}

/* ---------------------------------------------------------------------------- the undo */

/* The undo deletes nothing on a storage that is not set up here. */
static enum hf_status read_all(const struct hf_import *m, char storage[HF_GC_FILES_PATH_MAX],
                               json_t *listings, struct hf_error *err)
{
    const enum hf_status status =
        m->home != NULL && hf_import_find_storage(m, storage)
            ? hf_listings_read(m->places, storage, HF_LISTING_IMPORT, listings, err)
            : HF_OK;

    return status == HF_INVALID ? HF_OK : status;
}

void hf_import_listing_remove(struct hf_import *m)
{
    char storage[HF_GC_FILES_PATH_MAX];
    json_auto_t *listings = json_object();
    struct hf_error why = {0};
    const char *id;
    json_t *listing;
    enum hf_status status = read_all(m, storage, listings, &why);

    json_object_foreach(listings, id, listing)
    {
        if (status == HF_OK && hf_import_note_is_of(listing, m->home))
            status = hf_listing_remove(m->places, storage, HF_LISTING_IMPORT, id, &why);
    }
    if (status != HF_OK)
        hf_import_warn(m, "the import may still be recorded in %.300s/.holdfast/imports: %s",
                       storage, why.text);
}

/* A note in the state directory has precedence, because it has the ID for an undo. */
static bool need(json_t *needs, const char *uri, json_t *who)
{
    return json_object_get(needs, uri) != NULL || json_object_set(needs, uri, who) == 0;
}

static bool take_listing(struct hf_import *m, const char *storage, const json_t *listing)
{
    json_auto_t *who = json_sprintf(
        "to %s in %s, recorded in %s/.holdfast/imports/%s", hf_json_text(listing, "cluster"),
        hf_json_text(listing, "store"), storage, hf_json_text(listing, "id"));
    bool is_taken = true;
    const char *directory;
    json_t *item;
    size_t i;

    json_array_foreach(json_object_get(m->plan, "files"), i, item)
    {
        const char *uri = hf_json_text(item, "uri");
        const char *path = cluster_path(m, uri);
        if (path != NULL && json_object_get(json_object_get(listing, "files"), path + 1) != NULL)
            is_taken = is_taken && need(m->files.needed, uri, who);
    }
    json_object_foreach(json_object_get(listing, "directories"), directory, item)
    {
        is_taken = is_taken && need(m->files.needed_below, directory, who);
    }
    return is_taken;
}

enum hf_status hf_import_listings_take(struct hf_import *m, struct hf_error *err)
{
    char storage[HF_GC_FILES_PATH_MAX];
    json_auto_t *listings = json_object();
    const char *id;
    json_t *listing;
    enum hf_status status = read_all(m, storage, listings, err);

    if (status != HF_OK)
        return hf_error_wrap(err, status, "cannot check whether another import needs the files");
    json_object_foreach(listings, id, listing)
    {
        if (!hf_import_note_is_of(listing, m->home) && !take_listing(m, storage, listing))
            return hf_error_set(err, HF_NO_MEMORY, "out of memory while undoing the import");
    }
    return HF_OK;
}
