#include "maintenance/executor/retirement_note.h"

#include "backends/common/json_buf.h"
#include "base/date.h"
#include "base/mutant.h"
#include "base/text.h"
#include "gc/formats/ha_files.h"
#include "loop/clock.h"
#include "maintenance/roots/locations.h"

#include <string.h>

/* The default of trash.keep. If the note or the daemon is too old to show whether the deletion has expired, a purge must name the
 * run, and the run must have this age. */
enum { DEFAULT_KEEP_MS = 7 * 24 * 3600 * 1000 };

json_t *hf_retirement_note_get(const struct hf_gc_store *store, const char *id)
{
    return strstr(id, HF_RETIREMENT_SUFFIX) != NULL
               ? hf_gc_plan_get_mark(store, id, HF_RETIREMENT_MARK)
               : NULL;
}

/* ---------------------------------------------------------------------------- copies of the store */

struct jar_listing {
    struct hf_store_ids stores;
    const char *ended_store;
    /* By the name of a job's directory: the store of a foreign record, or "" if the directory has a JAR. */
    json_t *jobs;
};

static enum hf_status on_blob(void *arg, const struct hf_gc_entry *entry)
{
    const struct jar_listing *l = arg;
    const struct hf_bytes name = HF_BYTES_OF_STRING(hf_location_name(entry->path));
    const enum hf_submission_record record = hf_submission_record_of(name, &l->stores);
    const size_t size = strcspn(entry->path, "/");
    char store[HF_STORE_ID_DIGITS + 1] = "";

    if (entry->kind != HF_GC_FILE || record == HF_OWN_RECORD)
        return HF_OK;
    if (record == HF_FOREIGN_RECORD) {
        hf_submission_record_store(name, store);
        if (strcmp(store, l->ended_store) == 0 ||
            json_object_getn(l->jobs, entry->path, size) != NULL)
            return HF_OK;
    }
    return json_object_setn_new_nocheck(l->jobs, entry->path, size, json_string(store)) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

static enum hf_status stop_at_file(void *arg, const struct hf_gc_entry *entry)
{
    (void)arg;
    return entry->kind == HF_GC_FILE ? HF_EXISTS : HF_OK;
}

static enum hf_status list(struct hf_files_by_uri *storages, const char *uri, hf_gc_visit visit,
                           void *arg, struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;
    const enum hf_status status = hf_files_by_uri_find_to_list(storages, uri, &files, path, err);

    return status == HF_OK ? files->ops->list(files, path, true, visit, arg, err) : status;
}

static bool has_object(struct hf_files_by_uri *storages, const char *cluster, const char *directory)
{
    char uri[HF_GC_FILES_PATH_MAX];

    return hf_gc_path(uri, NULL, "%s/checkpoints_%s", cluster,
                      directory + strcspn(directory, "_") + (strchr(directory, '_') != NULL)) ==
               HF_OK &&
           list(storages, uri, stop_at_file, NULL, &(struct hf_error){0}) == HF_EXISTS;
}

/* A store that was restored from a backup has the cluster's jobs too, and so their submission records. A job that was deployed again
 * since the deletion has new JARs or checkpoint objects. Writes the ID of such a store that was not read, or "". */
static void find_copy(const struct hf_retirement_check *check, const char *cluster,
                      char out[HF_STORE_ID_DIGITS + 1])
{
    struct hf_gc_purge *purge = check->purge;
    json_auto_t *jobs = json_object();
    struct jar_listing l = {hf_services_stores(&check->roots.services),
                            hf_text_or(purge->ended_store, ""), jobs};
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_error why = {0};
    const char *directory;
    json_t *store;

    out[0] = '\0';
    if (cluster[0] == '\0' || HF_MUTANT(purge_ignores_copies_of_retirement) ||
        !hf_ha_blob_directory(cluster, "", uri, sizeof uri))
        return;
    const enum hf_status status = list(purge->sources.storages, uri, on_blob, &l, &why);
    if (status != HF_OK && status != HF_NOT_FOUND && purge->not_checked[0] == '\0')
        snprintf(purge->not_checked, sizeof purge->not_checked,
                 "whether a copy of the daemon's store has the deleted cluster: %.400s", why.text);
    json_object_foreach(jobs, directory, store)
    {
        if (out[0] == '\0' && json_string_length(store) > 0 &&
            !has_object(purge->sources.storages, cluster, directory))
            snprintf(out, HF_STORE_ID_DIGITS + 1, "%s", json_string_value(store));
    }
}

/* ---------------------------------------------------------------------------- the check */

static bool is_store_read(const struct hf_roots *roots, const char *id)
{
    const struct hf_store_ids stores = hf_services_stores(&roots->services);

    return id[0] != '\0' && (strcmp(stores.at[0], id) == 0 || strcmp(stores.at[1], id) == 0);
}

/* For a deletion that no source lists. Writes why a store may still have it, or returns false. */
static bool may_be_held(const struct hf_retirement_check *check, const struct hf_gc_history *run,
                        const json_t *note, char why[HF_ERROR_TEXT_MAX])
{
    const char *store = hf_json_text(note, "store");
    const bool is_read = is_store_read(&check->roots, store);
    const bool has_ended = !is_read && check->purge->ended_store != NULL &&
                           strcmp(store, check->purge->ended_store) == 0;
    /* The plan was last written after the deletion. */
    const uint64_t until_ms = run->marks.changed_ms + DEFAULT_KEEP_MS;
    char copy[HF_STORE_ID_DIGITS + 1];
    char until[32];

    check->purge->has_ended_store |= has_ended;
    const bool is_unknown = store[0] == '\0' || (is_read && check->roots.lacks_retirements);
    if (is_unknown && hf_clock_wall_ms() < until_ms) {
        snprintf(why, HF_ERROR_TEXT_MAX,
                 "may be undone until %s. Repeat the command after that time",
                 hf_date_text(until_ms, "%Y-%m-%dT%H:%M:%SZ", until, sizeof until));
        return true;
    }
    if (is_unknown && check->purge->id == NULL && !HF_MUTANT(purge_assumes_default_keep)) {
        snprintf(why, HF_ERROR_TEXT_MAX,
                 "may still be undone: its note or its daemon cannot show the expiry. If `holdfast "
                 "undo list` on that daemon no longer shows it as 'cluster with files', run "
                 "`holdfast gc purge %s --folder DIR`",
                 run->id);
        return true;
    }
    if (store[0] != '\0' && !is_read && !has_ended && !HF_MUTANT(purge_ignores_unread_retirement)) {
        snprintf(
            why, HF_ERROR_TEXT_MAX,
            "the metadata store %.32s may still be able to undo. Name the daemon of that store. If "
            "the store is lost or out of use, run `holdfast gc purge` with --ended-store %.32s",
            store, store);
        return true;
    }
    find_copy(check, hf_json_text(note, "ha_directory"), copy);
    snprintf(why, HF_ERROR_TEXT_MAX, HF_OTHER_STORE_ADVICE, copy, "DIR", copy);
    return copy[0] != '\0';
}

static enum hf_status load_roots(struct hf_retirement_check *check, struct hf_error *err)
{
    const struct hf_roots_loader *loader = check->purge->sources.roots;

    if (check->has_roots || loader == NULL)
        return HF_OK;
    hf_roots_release(&check->roots);
    const enum hf_status status = loader->load(loader->arg, &check->roots, err);
    const struct hf_error *incomplete = &check->roots.incomplete;
    if (status == HF_OK && incomplete->status != HF_OK)
        return hf_error_set(err, incomplete->status, "%s", incomplete->text);
    check->has_roots = status == HF_OK;
    return status;
}

enum hf_status hf_retirement_check_run(struct hf_retirement_check *check,
                                       const struct hf_gc_store *store,
                                       const struct hf_gc_history *run, struct hf_error *err)
{
    json_auto_t *notes = json_array();
    char why[HF_ERROR_TEXT_MAX];

    if (strstr(run->id, HF_RETIREMENT_SUFFIX) == NULL || run->marks.undone)
        return HF_OK;
    enum hf_status status = hf_gc_plan_get_marks(store, run->id, HF_RETIREMENT_MARK, notes, err);
    const json_t *note = json_array_get(notes, 0);
    if (status == HF_OK && note != NULL)
        status = load_roots(check, err);
    if (status != HF_OK || note == NULL)
        return status;
    const bool is_listed = hf_roots_has_retirement(&check->roots, run->id) &&
                           !HF_MUTANT(purge_ignores_listed_retirement);
    if (!is_listed && !may_be_held(check, run, note, why))
        return HF_OK;
    struct hf_gc_held *held = is_listed ? &check->purge->needed : &check->purge->unknown;
    if (held->count++ > 0)
        return HF_EXISTS;
    snprintf(held->id, sizeof held->id, "%s", run->id);
    if (is_listed)
        snprintf(held->why, sizeof held->why,
                 "is part of the deletion of a cluster, which `holdfast undo %.32s` can restore "
                 "until trash.keep has passed. Repeat the command after that time",
                 hf_json_text(note, "trash"));
    else
        snprintf(held->why, sizeof held->why, "is part of the deletion of a cluster, which %s",
                 why);
    return HF_EXISTS;
}

void hf_retirement_check_release(struct hf_retirement_check *check)
{
    hf_roots_release(&check->roots);
}
