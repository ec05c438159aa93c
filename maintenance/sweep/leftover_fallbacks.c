#include "maintenance/sweep/leftover_fallbacks.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "maintenance/roots/fallback_place.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/denial.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/mounts.h"

#include <stdio.h>
#include <string.h>

/* ---------------------------------------------------------------------------- the directories */

/* What a directory is to a cluster, in rising order of the need to read it. */
enum role { RESTORED_FROM, CONFIGURED, HAS_CHECKPOINTS };

struct gathering {
    const struct hf_fallback_sources *sources;
    /* Sets of cluster IDs: those that have registered the storageDir, and those that have a directory in it. */
    json_t *registered;
    json_t *present;
    /* {cluster ID: {namespace: true}} of the clusters with a registered ID and another storageDir. */
    json_t *namesakes;
    /* {directory: {cluster ID: enum role}} */
    json_t *directories;
};

bool hf_leftovers_is_registered(const struct hf_gc_target *target, const json_t *cluster)
{
    const char *storage = hf_json_text(cluster, "storage_dir");
    char place[HF_GC_FILES_PATH_MAX];

    return storage[0] != '\0' && hf_gc_target_path(target, storage, place) != NULL &&
           strcmp(place, target->roots[0]) == 0;
}

static enum hf_status set_add(json_t *set, const char *key)
{
    return json_object_set_new_nocheck(set, key, json_true()) == 0 ? HF_OK : HF_NO_MEMORY;
}

/* Flink percent-encodes the cluster ID in the path of the JARs. */
static enum hf_status on_cluster_directory(void *present, const struct hf_gc_entry *entry)
{
    char plain[HF_GC_FILES_PATH_MAX];

    hf_text_copy(plain, sizeof plain, entry->path);
    hf_percent_decode(plain, "/");
    return set_add(present, entry->path) == HF_OK ? set_add(present, plain) : HF_NO_MEMORY;
}

static enum hf_status add_directory(struct gathering *g, const char *uri, const char *id,
                                    enum role role)
{
    char directory[HF_GC_FILES_PATH_MAX];

    if (uri[0] == '\0' || json_object_get(g->present, id) == NULL ||
        !hf_location_spell(HF_BYTES_OF_STRING(uri), directory))
        return HF_OK;
    json_t *clusters = hf_json_member(g->directories, directory);
    return hf_json_int(clusters, id) > role ||
                   json_object_set_new_nocheck(clusters, id, json_integer(role)) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

static enum hf_status add_snapshot(struct gathering *g, const char *snapshot, const char *id,
                                   enum role role)
{
    char directory[HF_GC_FILES_PATH_MAX];

    hf_fallback_parent(snapshot, directory);
    return add_directory(g, directory, id, role);
}

/* A cluster can have registered the storageDir under another name, such as that of its own mount. */
static enum hf_status add_cluster(struct gathering *g, const json_t *cluster)
{
    const char *id = hf_json_text(cluster, "cluster");

    if (json_object_get(g->registered, id) != NULL &&
        hf_json_text(cluster, "storage_dir")[0] != '\0' &&
        !hf_leftovers_is_registered(g->sources->target, cluster))
        return set_add(hf_json_member(g->namesakes, id), hf_json_text(cluster, "namespace"));
    return add_directory(g, hf_json_text(cluster, "checkpoint_dir"), id, CONFIGURED);
}

/* A job can have its own checkpoint directory, and its run outlives the cluster's registration. */
static enum hf_status add_run(struct gathering *g, const json_t *run)
{
    const char *id = hf_json_text(run, "cluster");
    const char *last = hf_json_text(json_object_get(run, "last_checkpoint"), "path");

    if (strcmp(hf_json_text(run, "ha"), "holdfast") != 0 ||
        json_object_get(json_object_get(g->namesakes, id), hf_json_text(run, "namespace")) != NULL)
        return HF_OK;
    const enum hf_status status =
        add_snapshot(g, hf_json_text(run, "restored_from"), id, RESTORED_FROM);
    return status == HF_OK ? add_snapshot(g, last, id, HAS_CHECKPOINTS) : status;
}

/* Only the roots show a cluster that the token does not cover. */
static enum hf_status add_root(struct gathering *g, const struct hf_root *root)
{
    char cluster[HF_GC_FILES_PATH_MAX];

    if (root->object[0] == '\0' || !hf_location_spell(HF_BYTES_OF_STRING(root->object), cluster))
        return HF_OK;
    hf_location_parent(cluster, cluster);
    hf_location_parent(cluster, cluster);
    return json_object_get(g->registered, hf_location_name(cluster)) == NULL
               ? add_snapshot(g, root->uri, hf_location_name(cluster), HAS_CHECKPOINTS)
               : HF_OK;
}

static enum hf_status gather(struct gathering *g, struct hf_error *err)
{
    const struct hf_fallback_sources *s = g->sources;
    struct hf_gc_files *files = s->target->sweep.files;
    const json_t *each;
    size_t i;

    enum hf_status status =
        files->ops->list(files, s->target->roots[0], false, on_cluster_directory, g->present, err);
    if (status == HF_OK && s->ended != NULL)
        status = set_add(g->present, s->ended);
    json_array_foreach(s->clusters, i, each)
    {
        if (status == HF_OK && hf_leftovers_is_registered(s->target, each))
            status = set_add(g->registered, hf_json_text(each, "cluster"));
    }
    json_array_foreach(s->clusters, i, each)
    {
        if (status == HF_OK)
            status = add_cluster(g, each);
    }
    json_array_foreach(s->runs, i, each)
    {
        if (status == HF_OK)
            status = add_run(g, each);
    }
    for (i = 0; status == HF_OK && i < s->roots->count; i++)
        status = add_root(g, &s->roots->at[i]);
    return status;
}

/* ---------------------------------------------------------------------------- the records */

struct reading {
    struct hf_storage_dir *dir;
    struct hf_files_by_uri *storages;
    const char *storage_dir;
    const char *own_storage;
    /* {storage: cause} of those that have failed, and are not asked again. */
    json_t *failures;
    json_t *clusters;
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

/* HF_INVALID: the directory cannot be reached from here. HF_NOT_FOUND: it is local, and missing or empty. */
static enum hf_status list_records(struct reading *r, const char *directory, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    if (hf_gc_path(r->uri, err, "%.*s/" HF_FALLBACK_RECORDS, (int)hf_path_size(directory, 0),
                   directory) != HF_OK ||
        hf_files_by_uri_find(r->storages, r->uri, &files, path, err) != HF_OK)
        return HF_INVALID;
    err->status = files->ops->list(files, path, true, on_record, r, err);
    if (err->status != HF_NOT_FOUND)
        return err->status != HF_OK && hf_storage_is_denial(err) ? HF_INVALID : err->status;
    return files == hf_files_folder() && hf_mount_of_directory(path) < HF_MOUNT_IN_USE
               ? hf_error_set(err, HF_NOT_FOUND,
                              "it is missing or empty, so it may not be mounted here")
               : HF_OK;
}

static enum hf_status read_directory(struct reading *r, const char *directory, struct hf_error *err)
{
    char room[HF_GC_FILES_PATH_MAX];
    const char *storage = storage_of(directory, room);
    const char *failure = json_string_value(json_object_get(r->failures, storage));
    struct hf_error why = {0};
    const char *id;
    json_t *value;

    enum hf_status status = failure != NULL ? hf_error_set(&why, HF_INVALID, "%s", failure)
                                            : list_records(r, directory, &why);
    if (status == HF_OK || r->failed != HF_OK)
        return r->failed;
    const bool has_failed = status != HF_INVALID && status != HF_NOT_FOUND;
    const bool seems_unused =
        status == HF_NOT_FOUND && hf_mount_seems_unused(directory, r->storage_dir);
    if (has_failed && strcmp(storage, r->own_storage) == 0)
        return hf_error_set(err, HF_UNAVAILABLE, "cannot read the submission records: %.450s",
                            why.text);
    if (has_failed)
        json_object_set_new_nocheck(r->failures, storage, json_string_nocheck(why.text));
    hf_error_wrap(&why, status, "%.200s", directory);
    json_object_foreach(r->clusters, id, value)
    {
        if (r->failed == HF_OK && !HF_MUTANT(leftovers_skip_unread_fallbacks))
            r->failed = hf_storage_dir_unread_fallback(
                r->dir, id, why.text,
                json_integer_value(value) > (seems_unused ? CONFIGURED : RESTORED_FROM));
    }
    return r->failed;
}

enum hf_status hf_leftover_fallbacks_read(struct hf_storage_dir *dir,
                                          const struct hf_fallback_sources *sources,
                                          struct hf_files_by_uri *storages, struct hf_error *err)
{
    json_auto_t *registered = json_object();
    json_auto_t *present = json_object();
    json_auto_t *namesakes = json_object();
    json_auto_t *directories = json_object();
    json_auto_t *failures = json_object();
    struct gathering g = {sources, registered, present, namesakes, directories};
    char own[HF_GC_FILES_PATH_MAX];
    struct reading r = {.dir = dir,
                        .storage_dir = sources->target->uri,
                        .storages = storages,
                        .own_storage = storage_of(sources->uri, own),
                        .failures = failures};
    const char *directory;

    enum hf_status status = gather(&g, err);
    json_object_foreach(directories, directory, r.clusters)
    {
        if (status == HF_OK && !HF_MUTANT(leftovers_ignore_fallbacks))
            status = read_directory(&r, directory, err);
    }
    return status;
}
