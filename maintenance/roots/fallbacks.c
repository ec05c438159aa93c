#include "maintenance/roots/fallbacks.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "base/text.h"
#include "base/uri.h"
#include "gc/formats/ha_files.h"
#include "maintenance/roots/fallback_place.h"
#include "maintenance/roots/hidden_clusters.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/denial.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/mounts.h"
#include "loop/clock.h"

#include <stdio.h>
#include <string.h>

enum role {
    /* Has the restore path of a job that has its own checkpoints, or has ended. */
    FORMER_START,
    /* Flink may not have created it. */
    CONFIGURED,
    /* Has, or had, the snapshot that a job would start from. */
    HAS_STATE,
};

static json_t *member_of(json_t **object, const char *key)
{
    if (*object == NULL)
        *object = json_object();
    return hf_json_member(*object, key);
}

/* ---------------------------------------------------------------------------- the directories */

/* `until_ms` is when the cluster ceased to use the directory, or 0. Only a former one may be unknown (""). `storage_dir`
 * is the one that the cluster had then, or "" for its current one. */
static void add_place(struct hf_fallbacks *f, const char *id, const char *ns, const char *job,
                      const char *uri, enum role role, json_int_t until_ms, const char *storage_dir)
{
    char directory[HF_GC_FILES_PATH_MAX] = "";
    char key[2 * HF_GC_FILES_PATH_MAX];

    if (uri[0] == '\0' ? until_ms == 0 : !hf_location_spell(HF_BYTES_OF_STRING(uri), directory))
        return;
    snprintf(key, sizeof key, "%d/%lld/%.255s/%.32s/%s", role, until_ms, ns, job, directory);
    f->is_incomplete |=
        json_object_set_new_nocheck(
            member_of(&f->places, id), key,
            json_pack("{s:o, s:i, s:s, s:s, s:I, s:s}", "directory", json_string_nocheck(directory),
                      "role", role, "namespace", ns, "job", job, "until", until_ms, "storage_dir",
                      storage_dir)) != 0;
}

static void add_snapshot(struct hf_fallbacks *f, const char *id, const char *ns, const char *job,
                         const char *snapshot, enum role role, json_int_t until_ms)
{
    char directory[HF_GC_FILES_PATH_MAX];

    hf_fallback_parent(snapshot, directory);
    if (directory[0] != '\0')
        add_place(f, id, ns, job, directory, role, until_ms, "");
}

static void add_former_directories(struct hf_fallbacks *f, const char *id, const char *ns,
                                   const json_t *cluster_or_run)
{
    const json_t *each;
    size_t i;

    json_array_foreach(json_object_get(cluster_or_run, "former_checkpoint_dirs"), i, each)
    {
        if (!HF_MUTANT(fallbacks_skip_former_directories))
            add_place(
                f, id, ns, "", hf_json_text(each, "uri"), CONFIGURED, hf_json_int(each, "until"),
                hf_json_text(each, "uri")[0] != '\0' ? hf_json_text(each, "storage_dir") : "");
    }
}

static void add_start(struct hf_fallbacks *f, const char *id, const char *job, json_int_t ms)
{
    json_t *starts = member_of(&f->starts, id);

    if (json_object_get(starts, job) == NULL || ms < hf_json_int(starts, job))
        f->is_incomplete |= json_object_set_new(starts, job, json_integer(ms)) != 0;
}

void hf_fallbacks_add_cluster(struct hf_fallbacks *f, const json_t *cluster)
{
    const char *id = hf_json_text(cluster, "cluster");
    const char *ns = hf_json_text(cluster, "namespace");

    f->is_incomplete |=
        json_object_set_new(member_of(&f->storage_dirs, id), ns,
                            json_string_nocheck(hf_json_text(cluster, "storage_dir"))) != 0;
    add_place(f, id, ns, "", hf_json_text(cluster, "checkpoint_dir"), CONFIGURED, 0, "");
    add_former_directories(f, id, ns, cluster);
}

/* A job can have its own checkpoint directory, and its run outlives the cluster's registration. */
void hf_fallbacks_add_run(struct hf_fallbacks *f, const json_t *run)
{
    const char *id = hf_json_text(run, "cluster");
    const char *ns = hf_json_text(run, "namespace");
    const char *job = hf_json_text(run, "job_id");
    const char *last = hf_json_text(json_object_get(run, "last_checkpoint"), "path");
    const json_int_t ended_ms = hf_json_int(run, "ended_at");

    if (strcmp(hf_json_text(run, "ha"), "holdfast") != 0)
        return;
    add_former_directories(f, id, ns, run);
    add_start(f, id, job, hf_json_int(run, "started_at"));
    add_snapshot(f, id, ns, job, last, HAS_STATE, ended_ms);
    add_snapshot(f, id, ns, job, hf_json_text(run, "restored_from"),
                 last[0] == '\0' ? HAS_STATE : FORMER_START, ended_ms);
}

void hf_fallbacks_add_roots(struct hf_fallbacks *f, const struct hf_roots *roots)
{
    char cluster[HF_GC_FILES_PATH_MAX];

    for (const struct hf_root *root = roots->at; root < roots->at + roots->count; root++) {
        if (root->object[0] == '\0' || !hf_cluster_is_alias(root->cluster) ||
            !hf_location_spell(HF_BYTES_OF_STRING(root->object), cluster))
            continue;
        hf_location_parent(cluster, cluster);
        hf_location_parent(cluster, cluster);
        add_snapshot(f, hf_location_name(cluster), "", "", root->uri, HAS_STATE, 0);
    }
}

/* ---------------------------------------------------------------------------- the records */

struct listing {
    const struct hf_store_ids *stores;
    json_t *records;
};

static enum hf_status on_record(void *arg, const struct hf_gc_entry *entry)
{
    const struct listing *l = arg;
    const struct hf_bytes name = HF_BYTES_OF_STRING(hf_location_name(entry->path));
    char store[HF_STORE_ID_DIGITS + 1];
    char job[HF_GC_JOB_SIZE + 1];

    if (entry->kind != HF_GC_FILE || hf_submission_record_of(name, l->stores) != HF_FOREIGN_RECORD)
        return HF_OK;
    snprintf(job, sizeof job, "%s", strncmp(entry->path, "job_", 4) == 0 ? entry->path + 4 : "");
    hf_submission_record_store(name, store);
    return json_object_set_new_nocheck(l->records, job, json_string(store)) == 0 ? HF_OK
                                                                                 : HF_NO_MEMORY;
}

/* HF_NOT_FOUND: the directory that would contain `records` is local, and missing or empty. */
static enum hf_status list_records(struct hf_fallbacks *f, const char *records, const char *uri,
                                   json_t *found, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    char storage[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    const bool is_remote = hf_uri_is_remote(uri) && hf_uri_storage(uri, storage, sizeof storage);

    if (is_remote && hf_json_text(f->failures, storage)[0] != '\0')
        return hf_error_set(err, HF_UNAVAILABLE, "%s", hf_json_text(f->failures, storage));
    enum hf_status status = hf_files_by_uri_find(f->storages, uri, &files, path, err);
    if (status != HF_OK)
        return HF_INVALID;
    status =
        files->ops->list(files, path, true, on_record, &(struct listing){&f->stores, found}, err);
    if (status == HF_NOT_FOUND)
        return files == hf_files_folder() && hf_files_folder_path(records, path) != NULL &&
                       hf_mount_of_directory(path) < HF_MOUNT_IN_USE
                   ? hf_error_set(err, status,
                                  "it is missing or empty, so it may not be mounted here")
                   : HF_OK;
    if (status != HF_OK && is_remote && !hf_storage_is_denial(err)) {
        if (f->failures == NULL)
            f->failures = json_object();
        json_object_set_new_nocheck(f->failures, storage, json_string_nocheck(err->text));
    }
    return status;
}

/* Writes the URI of the HF_FALLBACK_RECORDS in `directory`. NULL: no memory, or the path is too long. */
static const json_t *listing_of(struct hf_fallbacks *f, const char *directory, const char *cluster,
                                char records[HF_GC_FILES_PATH_MAX])
{
    char blobs[HF_GC_FILES_PATH_MAX];
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};

    /* Only the cluster ID is percent-encoded. */
    if (hf_gc_path(records, NULL, "%.*s/" HF_FALLBACK_RECORDS, (int)hf_path_size(directory, 0),
                   directory) != HF_OK ||
        !hf_ha_blob_directory("/x", cluster, blobs, sizeof blobs) ||
        hf_gc_path(uri, NULL, "%s%s", records, blobs + strlen("/x")) != HF_OK)
        return NULL;
    json_t *listing = member_of(&f->listings, uri);
    if (listing == NULL || json_object_size(listing) > 0)
        return listing;
    json_t *found = hf_json_member(listing, "records");
    const enum hf_status status =
        found != NULL ? list_records(f, records, uri, found, &why) : HF_NO_MEMORY;
    if (status != HF_OK)
        f->is_incomplete |=
            json_object_update_new(
                listing,
                json_pack("{s:o, s:b}", "cause",
                          json_string_nocheck(hf_text_or(why.text, hf_status_text(status))),
                          "is_missing", status == HF_NOT_FOUND)) != 0;
    return listing;
}

static bool is_same(const struct hf_fallbacks *f, const char *registered, const char *storage_dir)
{
    return registered[0] != '\0' &&
           hf_files_by_uri_is_below(f->storages, registered, storage_dir) &&
           hf_files_by_uri_is_below(f->storages, storage_dir, registered);
}

/* A cluster can have registered the storageDir under another name, such as that of its own mount. It is therefore a mere
 * namesake only if another cluster with its ID has registered this name. */
static bool is_of_namesake(const struct hf_fallbacks *f, json_t *storage_dirs, const json_t *place,
                           const char *storage_dir)
{
    const char *own = hf_text_or(hf_json_text(place, "storage_dir"),
                                 hf_json_text(storage_dirs, hf_json_text(place, "namespace")));
    const char *ns;
    json_t *other;

    if (json_object_size(storage_dirs) < 2 || own[0] == '\0' || is_same(f, own, storage_dir))
        return false;
    json_object_foreach(storage_dirs, ns, other)
    {
        if (is_same(f, json_string_value(other), storage_dir))
            return true;
    }
    return false;
}

/* An undo in a bucket renews the times of files, so a directory that precedes them is still read. */
static bool precedes(const struct hf_fallbacks *f, const json_t *place,
                     const struct hf_fallback_query *q)
{
    const uint64_t until_ms = (uint64_t)hf_json_int(place, "until");
    const uint64_t since_ms =
        q->job[0] != '\0' ? (uint64_t)hf_json_int(json_object_get(f->starts, q->cluster), q->job)
                          : q->oldest_ms;

    return until_ms != 0 && until_ms + HF_CLOCK_SKEW_MS < since_ms;
}

static void take_place(struct hf_fallbacks *f, const json_t *place,
                       const struct hf_fallback_query *q, struct hf_fallback_finding *out)
{
    const char *directory = hf_json_text(place, "directory");
    const char *job = q->job;
    const json_int_t role = hf_json_int(place, "role");
    char uri[HF_GC_FILES_PATH_MAX];

    if (directory[0] == '\0') {
        if (!out->keeps && !precedes(f, place, q)) {
            out->keeps = true;
            snprintf(
                out->unread, sizeof out->unread,
                "a checkpoint directory of cluster %.100s that the daemon does not show: it is too "
                "old, or you need a token for all namespaces that have used this cluster ID",
                q->cluster);
        }
        return;
    }
    const json_t *listing = listing_of(f, directory, q->cluster, uri);
    json_t *records = json_object_get(listing, "records");
    const char *store =
        json_string_value(job[0] != '\0' ? json_object_get(records, job)
                                         : json_object_iter_value(json_object_iter(records)));
    const char *cause = listing != NULL ? hf_json_text(listing, "cause") : "it cannot be listed";

    if (store != NULL && out->store[0] == '\0') {
        hf_text_copy(out->store, sizeof out->store, store);
        hf_text_copy(out->uri, sizeof out->uri, uri);
    }
    if (cause[0] == '\0' || out->keeps || precedes(f, place, q) ||
        HF_MUTANT(fallbacks_skip_unread_directories))
        return;
    out->keeps = role == HAS_STATE ||
                 (role == CONFIGURED && !(json_is_true(json_object_get(listing, "is_missing")) &&
                                          hf_mount_seems_unused(directory, q->storage_dir)));
    if (out->keeps || out->unread[0] == '\0')
        snprintf(out->unread, sizeof out->unread, "%.150s: %.200s", directory, cause);
}

void hf_fallbacks_find(struct hf_fallbacks *f, const struct hf_fallback_query *q,
                       struct hf_fallback_finding *out)
{
    json_t *storage_dirs = json_object_get(f->storage_dirs, q->cluster);
    const char *key;
    json_t *place;

    *out = (struct hf_fallback_finding){.keeps = false};
    json_object_foreach(json_object_get(f->places, q->cluster), key, place)
    {
        const char *of = hf_json_text(place, "job");
        if ((q->job[0] == '\0' || of[0] == '\0' || strcmp(of, q->job) == 0) &&
            !is_of_namesake(f, storage_dirs, place, q->storage_dir))
            take_place(f, place, q, out);
    }
    if (f->is_incomplete) {
        out->keeps = true;
        snprintf(out->unread, sizeof out->unread, "out of memory");
    }
}

void hf_fallbacks_release(struct hf_fallbacks *f)
{
    json_decref(f->places);
    json_decref(f->starts);
    json_decref(f->storage_dirs);
    json_decref(f->listings);
    json_decref(f->failures);
}
