#include "maintenance/executor/original_times.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "maintenance/executor/local_place.h"
#include "maintenance/executor/plan_file.h"
#include "maintenance/storage/denial.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/files_object.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

/* Only an undo of an older version outdates the cached plans of a directory. */
enum { CACHE_MS = 10 * 60 * 1000 };

static char state_directory[HF_GC_FILES_PATH_MAX];

void hf_original_times_use_state_dir(const char *path)
{
    snprintf(state_directory, sizeof state_directory, "%s", path);
}

void hf_original_times_release(struct hf_original_times *times)
{
    hf_restored_times_release(&times->notes);
}

/* ---------------------------------------------------------------------------- undone runs */

struct reading {
    struct hf_gc_store store;
    /* {until_ms, path of a `_metadata` or JAR: [{size, written_ms, undone_ms, trash}]}, and `unread`:
     * {undone_ms, cause} of the latest plan that could not be read. */
    json_t *restored;
    const char *id;
    struct hf_gc_plan_head head;
    struct hf_gc_plan_state marks;
};

static enum hf_status add_run_id(void *ids, const struct hf_gc_entry *entry)
{
    return json_object_setn_new_nocheck(ids, entry->path, strcspn(entry->path, "/"), json_true()) ==
                   0
               ? HF_OK
               : HF_NO_MEMORY;
}

static enum hf_status add_restored(void *arg, const struct hf_gc_plan_entry *entry)
{
    const struct reading *r = arg;
    const char *root = r->head.roots[0];
    char path[HF_GC_FILES_PATH_MAX];
    char trash[HF_GC_FILES_PATH_MAX];

    if (!entry->is_file || entry->root > 0 || entry->modified_ms == 0 ||
        !(hf_gc_is_metadata(entry->path) || strstr(entry->path, "blob/job_") != NULL) ||
        hf_gc_path_in(path, NULL, root, entry->path) != HF_OK ||
        hf_gc_store_trash(root, r->head.inside, r->id, entry->path, trash, NULL) != HF_OK)
        return HF_OK;
    if (json_object_get(r->restored, path) == NULL)
        json_object_set_new_nocheck(r->restored, path, json_array());
    json_t *undo = json_pack("{s:I, s:I, s:I, s:o}", "size", (json_int_t)entry->size, "written_ms",
                             (json_int_t)entry->modified_ms, "undone_ms",
                             (json_int_t)r->marks.undone_ms, "trash", json_string_nocheck(trash));
    return json_array_append_new(json_object_get(r->restored, path), undo) == 0 ? HF_OK
                                                                                : HF_NO_MEMORY;
}

/* The time of a local mark is that of another clock, and changes if the state directory is copied. So it
 * counts only if the undo has left nothing on the storage, or nothing that this user may see. */
static enum hf_status find_stored_mark(const struct reading *r, bool *out_is_found,
                                       struct hf_error *err)
{
    struct hf_gc_files *files = r->store.files;
    char mark[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry found;
    struct hf_error why = {0};

    enum hf_status status = hf_gc_path(mark, &why, "%s/plans/%s/undone", r->store.home, r->id);
    if (status == HF_OK && !r->marks.restoring)
        status = files->ops->stat(files, mark, &found, &why);
    *out_is_found = status == HF_OK;
    return status == HF_OK || status == HF_NOT_FOUND || hf_storage_is_denial(&why)
               ? HF_OK
               : hf_error_set(err, status, "%s", why.text);
}

/* A version that writes the mark `restoring` also leaves notes, so its plan is not required. */
static enum hf_status read_run(struct reading *r, bool is_local, struct hf_error *err)
{
    struct hf_error why = {HF_NO_MEMORY, "out of memory"};

    enum hf_status status = hf_gc_plan_state(&r->store, r->id, is_local, &r->marks, &why);
    if (status == HF_OK && r->marks.undone && is_local) {
        bool is_stored;
        status = find_stored_mark(r, &is_stored, err);
        if (status != HF_OK || is_stored)
            return status;
    }
    if (status == HF_OK && r->marks.undone)
        status = hf_gc_plan_read(&r->store, r->id, &r->head, add_restored, r, &why);
    if (status == HF_OK || status == HF_NOT_FOUND || status == HF_CORRUPT)
        return HF_OK;
    if (!r->marks.undone)
        return hf_storage_is_denial(&why) ? HF_OK : hf_error_set(err, status, "%s", why.text);
    if (r->marks.restoring || (uint64_t)hf_json_int(json_object_get(r->restored, "unread"),
                                                    "undone_ms") > r->marks.undone_ms)
        return HF_OK;
    json_t *unread = json_pack("{s:I, s:o}", "undone_ms", (json_int_t)r->marks.undone_ms, "cause",
                               json_string_nocheck(why.text));
    return json_object_set_new(r->restored, "unread", unread) == 0
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

/* A team that is confined to a prefix may not list the directories above it. */
static enum hf_status read_runs(struct reading *r, const char *home, bool is_local,
                                struct hf_error *err)
{
    struct hf_gc_files *files = is_local ? hf_files_folder() : r->store.files;
    struct hf_error why = {HF_NO_MEMORY, "out of memory"};
    json_auto_t *ids = json_object();
    char plans[HF_GC_FILES_PATH_MAX];
    json_t *unused;

    enum hf_status status = hf_gc_path_in(plans, &why, home, "plans");
    if (status == HF_OK)
        status = is_local
                     ? files->ops->list(files, plans, false, add_run_id, ids, &why)
                     : files->ops->list_within(files, plans, "", "undone", add_run_id, ids, &why);
    if (status != HF_OK)
        return status == HF_NOT_FOUND || hf_storage_is_denial(&why)
                   ? HF_OK
                   : hf_error_set(err, status, "%s", why.text);
    json_object_foreach(ids, r->id, unused)
    {
        if (status == HF_OK && hf_gc_store_id_is_valid(r->id))
            status = read_run(r, is_local, err);
    }
    return status;
}

/* Appends what the runs of one `.holdfast` have recorded about the `_metadata`. */
static enum hf_status take_undos(struct hf_original_times *times, struct reading *r, bool is_local,
                                 const char *metadata, json_t *undos, struct hf_error *err)
{
    json_auto_t *cache = hf_files_object_cache(times->notes.files);
    const char *home = is_local ? r->store.folder : r->store.home;
    char key[HF_GC_FILES_PATH_MAX + 32];

    snprintf(key, sizeof key, "%s undos %s", is_local ? "local" : "remote", home);
    if ((uint64_t)hf_json_int(json_object_get(cache, key), "until_ms") <= hf_clock_now_ms()) {
        json_auto_t *restored =
            json_pack("{s:I}", "until_ms", (json_int_t)hf_clock_now_ms() + CACHE_MS);
        r->restored = restored;
        const enum hf_status status = read_runs(r, home, is_local, err);
        if (status != HF_OK)
            return status;
        if (json_object_set_nocheck(cache, key, restored) != 0)
            return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    }
    const json_t *known = json_object_get(cache, key);
    json_t *own = json_object_get(known, metadata);
    json_t *unread = json_object_get(known, "unread");
    return (own == NULL || json_array_extend(undos, own) == 0) &&
                   (unread == NULL || json_array_append(undos, unread) == 0)
               ? HF_OK
               : hf_error_set(err, HF_NO_MEMORY, "out of memory");
}

/* Sets the `.holdfast` beside a directory. Returns whether the state directory has its local part. */
static bool place_store(struct hf_gc_store *store, struct hf_gc_files *files, const char *directory)
{
    char uri[HF_GC_FILES_PATH_MAX];
    char place[HF_GC_FILES_PATH_MAX];
    const bool has_place =
        hf_gc_path(uri, NULL, "%s%s", hf_files_object_uri(files), directory + 1) == HF_OK &&
        hf_gc_target_place(uri, state_directory, place, NULL) == HF_OK;

    if (has_place)
        hf_gc_store_init(store, place);
    hf_gc_store_attach(store, files, directory);
    return has_place && access(store->folder, R_OK | X_OK) == 0;
}

/* A run for any directory above the job may have deleted the checkpoint. */
static enum hf_status find_undos(struct hf_original_times *times, const char *metadata,
                                 json_t *undos, struct hf_error *err)
{
    hf_auto_free struct reading *r = hf_calloc(1, sizeof *r);
    char directory[HF_GC_FILES_PATH_MAX];
    enum hf_status status = HF_OK;
    uint64_t id;

    if (r == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    snprintf(directory, sizeof directory, "%s", metadata);
    *strrchr(directory, '/') = '\0';
    hf_concurrent_lock(&times->reading);
    for (char *slash; status == HF_OK && (slash = strrchr(directory, '/')) != NULL;) {
        const bool has_local = place_store(&r->store, times->notes.files, directory);
        *slash = '\0';
        if (hf_gc_chk_parse(HF_BYTES_OF_STRING(slash + 1), &id))
            continue;
        if (has_local)
            status = take_undos(times, r, true, metadata, undos, err);
        r->store.folder[0] = '\0';
        if (status == HF_OK &&
            (times->may_have_plans == NULL || times->may_have_plans(times->arg, directory)))
            status = take_undos(times, r, false, metadata, undos, err);
    }
    hf_concurrent_unlock(&times->reading);
    return status;
}

/* ---------------------------------------------------------------------------- times */

/* An older undo set its mark even if a later checkpoint with the same name was in the way. The deleted
 * checkpoint then stays in the trash. After a purge, only the size distinguishes them. */
static enum hf_status apply_undo(struct hf_original_times *times, const char *metadata,
                                 const json_t *undo, uint64_t *ms, struct hf_error *err)
{
    const uint64_t written_ms = (uint64_t)hf_json_int(undo, "written_ms");
    struct hf_gc_files *files = times->notes.files;
    struct hf_error why = {0};
    struct hf_gc_entry found;

    if (*ms <= written_ms || *ms > (uint64_t)hf_json_int(undo, "undone_ms"))
        return HF_OK;
    if (json_object_get(undo, "cause") != NULL) {
        hf_error_set(&times->notes.denied, HF_UNAVAILABLE,
                     HF_ORDER_IS_UNKNOWN ". Make its plan readable: %.350s",
                     hf_json_text(undo, "cause"));
        return HF_OK;
    }
    enum hf_status status = files->ops->stat(files, metadata, &found, &why);
    if (status == HF_OK && found.size != (uint64_t)hf_json_int(undo, "size"))
        return HF_OK;
    if (status == HF_OK || status == HF_NOT_FOUND)
        status = files->ops->stat(files, hf_json_text(undo, "trash"), &found, &why);
    if (status == HF_OK)
        return HF_OK;
    if (status != HF_NOT_FOUND && !hf_storage_is_denial(&why))
        return hf_error_set(err, status, "%s", why.text);
    *ms = written_ms;
    return HF_OK;
}

enum hf_status hf_original_times_get(struct hf_original_times *times, const char *checkpoint,
                                     uint64_t *ms, struct hf_error *err)
{
    struct hf_gc_files *files = times->notes.files;
    char metadata[HF_GC_FILES_PATH_MAX];

    if (!files->ops->flat || checkpoint[0] != '/')
        return HF_OK;
    json_auto_t *undos = json_array();
    enum hf_status status = hf_gc_path_in(metadata, err, checkpoint, "_metadata");
    if (status == HF_OK && !times->skips_plans && !HF_MUTANT(retention_trusts_restored_times))
        status = find_undos(times, metadata, undos, err);
    /* A run may have deleted a checkpoint that an earlier undo had restored. */
    for (uint64_t before = 0; status == HF_OK && before != *ms;) {
        if (!times->has_no_notes)
            status = hf_restored_times_get(&times->notes, checkpoint, ms, err);
        before = *ms;
        for (size_t i = 0; status == HF_OK && i < json_array_size(undos); i++)
            status = apply_undo(times, metadata, json_array_get(undos, i), ms, err);
    }
    return status;
}

enum hf_status hf_original_time_of_jar(struct hf_gc_files *files, const char *jar, uint64_t *ms,
                                       struct hf_error *err)
{
    struct hf_original_times times = {.notes.files = files};
    json_auto_t *undos = json_array();
    enum hf_status status = files->ops->flat ? find_undos(&times, jar, undos, err) : HF_OK;

    for (uint64_t before = 0; status == HF_OK && before != *ms;) {
        before = *ms;
        for (size_t i = 0; status == HF_OK && i < json_array_size(undos); i++)
            status = apply_undo(&times, jar, json_array_get(undos, i), ms, err);
    }
    hf_original_times_release(&times);
    return status;
}

enum hf_status hf_original_times_apply(struct hf_original_times times, const char *job,
                                       struct hf_gc_checkpoints *checkpoints, struct hf_error *err)
{
    const struct hf_error *denied = &times.notes.denied;
    char path[HF_GC_FILES_PATH_MAX];
    enum hf_status status = HF_OK;

    for (size_t i = 0; status == HF_OK && checkpoints->count > 1 && i < checkpoints->count; i++) {
        status = hf_gc_path(path, err, "%s/chk-%" PRIu64, job, checkpoints->list[i].id);
        if (status == HF_OK)
            status = hf_original_times_get(&times, path, &checkpoints->list[i].modified_ms, err);
    }
    hf_original_times_release(&times);
    return status == HF_OK && denied->status != HF_OK
               ? hf_error_set(err, denied->status, "%s", denied->text)
               : status;
}
