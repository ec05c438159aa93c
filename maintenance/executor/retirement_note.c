#include "maintenance/executor/retirement_note.h"

#include "backends/common/json_buf.h"
#include "base/date.h"
#include "base/mutant.h"
#include "loop/clock.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/files_object.h"
#include "maintenance/storage/mounts.h"

#include <string.h>

enum { DEFAULT_KEEP_MS = 7 * 24 * 3600 * 1000 };

json_t *hf_retirement_note_get(const struct hf_gc_store *store, const char *id)
{
    return strstr(id, HF_RETIREMENT_SUFFIX) != NULL
               ? hf_gc_plan_get_mark(store, id, HF_RETIREMENT_MARK)
               : NULL;
}

uint64_t hf_retirement_note_keep_ms(const json_t *note)
{
    return hf_json_int(note, "keep_ms") > 0 ? (uint64_t)hf_json_int(note, "keep_ms")
                                            : DEFAULT_KEEP_MS;
}

static enum hf_status stop_at_record(void *store, const struct hf_gc_entry *entry)
{
    return hf_submission_record_of(HF_BYTES_OF_STRING(hf_location_name(entry->path)), store) ==
                   HF_OWN_RECORD
               ? HF_EXISTS
               : HF_OK;
}

/* A daemon whose trash.keep was raised after the deletion writes the submission records of the cluster's jobs again.
 * HF_EXISTS: the store has a record. */
static enum hf_status find_record(struct hf_files_by_uri *storages, const json_t *note,
                                  struct hf_error *err)
{
    const char *uri = hf_json_text(note, "records");
    struct hf_store_ids store = {.at = {""}};
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    if (uri[0] == '\0' || HF_MUTANT(purge_ignores_records_of_retirement))
        return HF_OK;
    snprintf(store.at[0], sizeof store.at[0], "%s", hf_json_text(note, "store"));
    enum hf_status status = hf_files_by_uri_find_to_list(storages, uri, &files, path, err);
    if (status != HF_OK)
        return status;
    status = files->ops->list(files, path, true, stop_at_record, &store, err);
    if (status != HF_NOT_FOUND)
        return status;
    hf_location_parent(path, path);
    return files == hf_files_folder() && hf_mount_of_directory(path) == HF_MOUNT_UNKNOWN
               ? hf_error_set(err, HF_UNAVAILABLE, "%.200s is not mounted here", uri)
               : HF_OK;
}

static bool is_store_read(const struct hf_roots *roots, const char *id)
{
    const struct hf_store_ids stores = hf_services_stores(&roots->services);

    return id[0] != '\0' && (strcmp(stores.at[0], id) == 0 || strcmp(stores.at[1], id) == 0);
}

/* For a deletion that no source lists. Writes why its store may still have it, or returns false. */
static bool may_be_in_trash(const struct hf_retirement_check *check,
                            const struct hf_gc_history *run, const json_t *note,
                            char why[HF_ERROR_TEXT_MAX])
{
    /* The plan was last written after the deletion, so this is not before the entry's expiry. */
    const uint64_t until_ms = run->marks.changed_ms + hf_retirement_note_keep_ms(note);
    const bool is_read = is_store_read(&check->roots, hf_json_text(note, "store"));
    struct hf_error cause = {0};
    char until[32];

    if (is_read && !check->roots.lacks_retirements)
        return false;
    if (hf_clock_wall_ms() < until_ms && !HF_MUTANT(purge_ignores_unread_retirement)) {
        snprintf(why, HF_ERROR_TEXT_MAX, "may be undone until %s. %s",
                 hf_date_text(until_ms, "%Y-%m-%dT%H:%M:%SZ", until, sizeof until),
                 is_read || hf_json_text(note, "store")[0] == '\0'
                     ? "Repeat the command after that time"
                     : "Repeat the command after that time, or name the daemon of the deletion");
        return true;
    }
    const enum hf_status status =
        is_read ? HF_OK : find_record(check->purge->sources.storages, note, &cause);
    snprintf(why, HF_ERROR_TEXT_MAX, "may still be undone: %.300s. Name the daemon of the deletion",
             status == HF_EXISTS ? "its store has a submission record of the cluster" : cause.text);
    return status != HF_OK;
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

    if (strstr(run->id, HF_RETIREMENT_SUFFIX) == NULL || run->marks.undone || run->files == 0)
        return HF_OK;
    enum hf_status status = hf_gc_plan_get_marks(store, run->id, HF_RETIREMENT_MARK, notes, err);
    const json_t *note = json_array_get(notes, 0);
    if (status == HF_OK && note != NULL)
        status = load_roots(check, err);
    if (status != HF_OK || note == NULL)
        return status;
    const bool is_listed = hf_roots_has_retirement(&check->roots, run->id) &&
                           !HF_MUTANT(purge_ignores_listed_retirement);
    if (!is_listed && !may_be_in_trash(check, run, note, why))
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
        snprintf(held->why, sizeof held->why,
                 "is part of the deletion of a cluster, which %.400s. If that daemon's store "
                 "is lost or out of use, delete %.100s%.300s/plans/%s/" HF_RETIREMENT_MARK,
                 why, hf_files_object_uri(store->files), store->home, run->id);
    return HF_EXISTS;
}

void hf_retirement_check_release(struct hf_retirement_check *check)
{
    hf_roots_release(&check->roots);
}
