/* Undo and purge walk the entries of a plan. Both can be repeated after a crash, because they skip
 * files that are not in the trash. */
#include "maintenance/executor/history.h"

#include "backends/common/json_buf.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "loop/clock.h"
#include "maintenance/executor/batch.h"
#include "maintenance/executor/missed_claims.h"
#include "maintenance/executor/nested_directories.h"
#include "maintenance/executor/purge_fallbacks.h"
#include "maintenance/executor/removals.h"
#include "maintenance/executor/retirement_note.h"
#include "maintenance/executor/trash_directories.h"
#include "maintenance/roots/locations.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/denial.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/files_object.h"
#include "maintenance/storage/lockouts.h"
#include "maintenance/storage/mounts.h"
#include "maintenance/verify/verifier.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

/* Files that are looked up together. */
enum { LOOKUPS_MAX = 10 * 1000 };

static enum hf_status add_to_sums(void *arg, const struct hf_gc_plan_entry *entry)
{
    struct hf_gc_history *run = arg;

    run->has_metadata |= entry->is_file && hf_gc_is_metadata(entry->path);
    run->files += entry->is_file;
    run->bytes += entry->is_file ? entry->size : 0;
    return HF_OK;
}

enum hf_status hf_gc_history_read(struct hf_gc_store *store, const char *id,
                                  enum hf_gc_history_depth depth, struct hf_gc_history *out,
                                  struct hf_error *err)
{
    const struct hf_gc_plan_state *marks = &out->marks;

    memset(out, 0, sizeof *out);
    snprintf(out->id, sizeof out->id, "%s", id);
    if (!hf_gc_store_id_is_valid(id))
        return hf_gc_plan_missing(store, id, err);
    enum hf_status status = hf_gc_plan_state(store, id, false, &out->marks, err);
    out->state = marks->purged    ? "purged"
                 : marks->purging ? "purging"
                 : marks->undone  ? "undone"
                 : marks->done    ? "done"
                                  : "interrupted";
    return status == HF_OK ? hf_gc_plan_read(store, id, &out->head,
                                             depth == HF_GC_SUMS ? add_to_sums : NULL, out, err)
                           : status;
}

void hf_gc_history_each_store(struct hf_gc_files *files, const char *path,
                              void (*visit)(void *arg, const char *directory,
                                            struct hf_gc_store *store),
                              void *arg)
{
    hf_auto_free struct hf_gc_store *store = hf_calloc(1, sizeof *store);
    char directory[HF_GC_FILES_PATH_MAX];

    if (store == NULL || hf_gc_path(directory, NULL, "%s", path) != HF_OK)
        return;
    for (char *slash; (slash = strrchr(directory, '/')) != NULL;) {
        if (files->ops->resolve != NULL)
            hf_gc_store_init(store, directory);
        hf_gc_store_attach(store, files, directory);
        *slash = '\0';
        visit(arg, directory, store);
    }
}

bool hf_gc_history_is_of(const struct hf_gc_history *plan, const char *job)
{
    const char *slash = !plan->head.inside ? strrchr(plan->head.roots[0], '/') : NULL;

    return job == NULL || (slash != NULL && strcmp(slash + 1, job) == 0);
}

/* A plan that is truncated was never carried out, and must not hide the other plans. */
static bool is_unusable(enum hf_status status)
{
    return status == HF_CORRUPT || status == HF_NOT_FOUND;
}

/* ---------------------------------------------------------------------------- the walk */

struct walk {
    struct hf_gc_store *store;
    struct hf_files_by_uri *others; /* of an undo; may be NULL */
    struct hf_gc_history run;
    enum hf_gc_history_mode mode;
    bool is_purge;
    /* An undo restores `_metadata` files in a second pass, so that no incomplete checkpoint appears. */
    bool is_second_pass;
    struct hf_gc_batch *batch;
    /* Files whose place is yet to be looked up. */
    struct hf_gc_batched *unlocated;
    size_t unlocated_count;
    /* `_metadata` files of an undo that are yet to be checked. */
    char **restored;
    size_t restored_count;
    struct hf_gc_undone result;
    /* Files that are neither in the trash nor at their original path. */
    uint64_t absent;
    /* Files in a directory that cannot be located from here. */
    uint64_t unreachable;
    struct hf_error *err;
};

/* A failure other than HF_NOT_FOUND is kept in *status. */
static bool exists(struct walk *w, const char *path, struct hf_gc_entry *entry,
                   enum hf_status *status)
{
    struct hf_gc_files *files = w->store->files;
    enum hf_status found =
        *status == HF_OK ? files->ops->stat(files, path, entry, w->err) : *status;

    *status = found == HF_NOT_FOUND ? HF_OK : found;
    return found == HF_OK;
}

static bool is_there(const struct hf_gc_stat *file)
{
    return file->status == HF_OK || file->is_other;
}

/* A file that is not in the trash was never moved, has been restored, or is lost. */
static void count_located(struct walk *w, const struct hf_gc_batched *item,
                          const struct hf_gc_stat *trashed, const struct hf_gc_stat *original)
{
    if (!is_there(trashed)) {
        w->absent += item->to != NULL && (!is_there(original) || original->size != item->size);
    } else if (item->to != NULL && (is_there(original) || w->mode == HF_GC_PERFORM)) {
        w->result.taken++;
    } else {
        w->result.files++;
        w->result.bytes += item->size;
    }
}

/* Looks the collected files up in the trash and at their original paths, unless `status` is a
 * failure, and forgets them. */
static enum hf_status locate_flush(struct walk *w, enum hf_status status)
{
    size_t count = w->unlocated_count;
    hf_auto_free struct hf_gc_stat *found = hf_calloc(2 * count, sizeof *found);

    if (status == HF_OK && found == NULL)
        status = hf_error_set(w->err, HF_NO_MEMORY, "out of memory");
    for (size_t i = 0; status == HF_OK && i < count; i++) {
        found[i].path = w->unlocated[i].from;
        found[count + i].path = w->unlocated[i].to;
    }
    if (status == HF_OK)
        status = hf_gc_files_stat_many(w->store->files, found, count, w->err);
    if (status == HF_OK && !w->is_purge)
        status = hf_gc_files_stat_many(w->store->files, found + count, count, w->err);
    for (size_t i = 0; i < count; i++) {
        if (status == HF_OK)
            count_located(w, &w->unlocated[i], &found[i], &found[count + i]);
        hf_free(w->unlocated[i].from);
        hf_free(w->unlocated[i].to);
    }
    hf_free(w->unlocated);
    w->unlocated = NULL;
    w->unlocated_count = 0;
    return status;
}

static enum hf_status locate(struct walk *w, const struct hf_gc_batched *item)
{
    struct hf_gc_batched *all = hf_grow(w->unlocated, w->unlocated_count, sizeof *all);

    if (all == NULL)
        return hf_error_set(w->err, HF_NO_MEMORY, "out of memory");
    w->unlocated = all;
    struct hf_gc_batched *copy = &all[w->unlocated_count++];
    *copy = (struct hf_gc_batched){.from = hf_strdup(item->from),
                                   .to = item->to != NULL ? hf_strdup(item->to) : NULL,
                                   .size = item->size};
    if (copy->from == NULL || (copy->to == NULL && item->to != NULL))
        return hf_error_set(w->err, HF_NO_MEMORY, "out of memory");
    return w->unlocated_count >= LOOKUPS_MAX ? locate_flush(w, HF_OK) : HF_OK;
}

static enum hf_status on_result(void *arg, const struct hf_gc_batched *item, enum hf_status status,
                                struct hf_error *err)
{
    struct walk *w = arg;

    if (status == HF_NOT_FOUND && w->is_purge)
        return HF_OK;
    /* HDFS reports an existing target before a missing source. */
    if (status == HF_NOT_FOUND || status == HF_EXISTS) {
        status = locate(w, item);
        if (status != HF_OK)
            *err = *w->err;
        return status;
    }
    if (status != HF_OK)
        return status;
    w->result.files++;
    w->result.bytes += item->size;
    if (w->is_purge)
        return HF_OK;
    return hf_gc_store_audit(
        w->store,
        json_pack("{s:s, s:s, s:s}", "action", "undo", "plan", w->run.id, "path", item->to), err);
}

static enum hf_status on_entry(void *arg, const struct hf_gc_plan_entry *entry)
{
    struct walk *w = arg;
    const char *root = w->run.head.roots[entry->root];
    char from[HF_GC_FILES_PATH_MAX];
    char to[HF_GC_FILES_PATH_MAX];

    if (!entry->is_file || (!w->is_purge && hf_gc_is_metadata(entry->path) != w->is_second_pass))
        return HF_OK;
    /* The daemon acts only on the trash of the directory that contains the plan (decision 18). */
    if (w->store->guarded && entry->root > 0)
        return hf_error_set(w->err, HF_CORRUPT,
                            "the plan lists '%s', which is not in the trash of %s", entry->path,
                            w->store->home);
    if (entry->root > 0 && root[0] == '\0') {
        w->unreachable++;
        return HF_OK;
    }
    enum hf_status status =
        hf_gc_store_trash(root, w->run.head.inside, w->run.id, entry->path, from, w->err);
    if (status == HF_OK)
        status = hf_gc_path(to, w->err, "%s/%s", root, entry->path);
    if (status != HF_OK)
        return status;
    /* Removing a missing file succeeds, so a purge checks first what it frees. */
    const struct hf_gc_batched item = {
        .from = from,
        .to = w->is_purge ? NULL : to,
        .size = entry->size,
        .written_ms = w->is_second_pass ? entry->modified_ms : 0,
        .check = w->is_purge ? HF_GC_CHECK_EXISTS : HF_GC_CHECK_NOTHING};
    return w->mode == HF_GC_PERFORM ? hf_gc_batch_add(w->batch, &item, w->err) : locate(w, &item);
}

static enum hf_status walk_pass(struct walk *w)
{
    if (!w->run.head.trash)
        return HF_OK;
    w->batch = hf_gc_batch_new(w->store->files, !w->is_purge, false, 0, on_result, w);
    if (w->batch == NULL)
        return hf_error_set(w->err, HF_NO_MEMORY, "out of memory");
    enum hf_status status = hf_gc_plan_read(w->store, w->run.id, &w->run.head, on_entry, w, w->err);
    if (status == HF_OK)
        status = hf_gc_batch_flush(w->batch, w->err);
    hf_gc_batch_free(w->batch);
    return locate_flush(w, status);
}

static enum hf_status set_mark(const struct walk *w, const char *mark)
{
    return w->mode == HF_GC_PERFORM
               ? hf_gc_plan_set_mark(w->store, w->run.id, &w->run.marks, mark, "", w->err)
               : HF_OK;
}

/* The local copy of a plan is found by its URI, which can also exist on another server. The server is
 * that of the run if it has the plan, the recorded address, or a file in the run's trash.
 * HF_FOREIGN: it has none of them. */
static enum hf_status check_server(struct hf_gc_store *store, const struct hf_gc_history *run,
                                   struct hf_error *err)
{
    const struct hf_gc_plan_state *marks = &run->marks;

    if (!hf_gc_store_is_remote(store) || marks->is_remote || !run->head.trash || run->files == 0 ||
        HF_MUTANT(history_ignores_server))
        return HF_OK;
    json_auto_t *mark = hf_gc_plan_get_mark(store, run->id, "server");
    const char *recorded = hf_json_text(mark, "server");
    const char *server = hf_files_object_server(store->files);
    /* Older versions record no address, and their trash may be empty for a good reason. */
    if (recorded[0] != '\0' ? strcmp(recorded, server) == 0
                            : !marks->done || marks->undone || marks->purging)
        return HF_OK;
    struct walk trash = {
        .store = store, .run = *run, .mode = HF_GC_COUNT, .is_purge = true, .err = err};
    enum hf_status status = walk_pass(&trash);
    if (status != HF_OK || trash.result.files > 0)
        return status;
    return hf_error_set(err, HF_FOREIGN,
                        "%.120s has neither the plan nor the trash of run %s, which used %.120s. "
                        "The run was left unchanged; specify its --flink-conf or --config",
                        server, run->id,
                        recorded[0] != '\0' ? recorded : "another server or has lost its trash");
}

/* A changelog directory can be on another file system, with its own trash. Without its files, the undo
 * would restore checkpoints that look complete. */
static enum hf_status check_mounts(const struct hf_gc_store *store, const struct hf_gc_history *run,
                                   struct hf_error *err)
{
    for (size_t i = 1; !hf_gc_store_is_remote(store) && i < run->head.root_count; i++) {
        const char *root = run->head.roots[i];
        if (root[0] != '\0' && !store->guarded && hf_mount_of_directory(root) < HF_MOUNT_IN_USE)
            return hf_error_set(err, HF_UNAVAILABLE,
                                "nothing was restored: %.300s is not mounted here. Mount it, or if "
                                "it is lost, create that directory to restore the other files",
                                root);
    }
    return HF_OK;
}

/* ---------------------------------------------------------------------------- listing */

static bool has_trash(const struct hf_gc_history *run)
{
    return run->head.trash && !run->marks.undone && !run->marks.purged;
}

/* A planned file may have vanished before the run reached it, or may have been put back since.
 * False: a part of the trash cannot be read from here. */
static bool take_trash_sums(struct hf_gc_store *store, struct hf_gc_history *run)
{
    struct hf_error why = {0};
    struct walk w = {
        .store = store, .run = *run, .mode = HF_GC_COUNT, .is_purge = true, .err = &why};

    if (check_mounts(store, run, &why) != HF_OK || walk_pass(&w) != HF_OK || w.unreachable > 0 ||
        (w.result.files == 0 && check_server(store, run, &why) != HF_OK))
        return false;
    run->files = w.result.files;
    run->bytes = w.result.bytes;
    return true;
}

/* Older versions record no bytes, so their plan is the only source of two figures that agree. */
static void take_recorded_sums(const struct hf_gc_store *store, struct hf_gc_history *run)
{
    json_auto_t *done = run->marks.done ? hf_gc_plan_get_mark(store, run->id, "done") : NULL;

    if (!json_is_integer(json_object_get(done, "bytes")))
        return;
    run->files = (uint64_t)hf_json_int(done, "files");
    run->bytes = (uint64_t)hf_json_int(done, "bytes");
}

struct listing {
    struct hf_gc_store *store;
    enum hf_gc_history_depth depth;
    const struct hf_gc_history_filter *measured; /* NULL: all plans, as they are */
    hf_gc_history_visit visit;
    void *arg;
    struct hf_concurrent_lock visiting;
    enum hf_status stopped; /* by the visitor */
    struct hf_error denied; /* the first plan that is closed to this user */
};

static enum hf_status list_one(void *arg, const char *id, struct hf_error *err)
{
    struct listing *l = arg;
    struct hf_gc_history run;
    struct hf_error why = {0};
    const struct hf_gc_history_filter *filter = l->measured;

    if (filter != NULL && filter->id != NULL && strcmp(id, filter->id) != 0)
        return HF_OK;
    enum hf_status status = hf_gc_history_read(l->store, id, l->depth, &run, &why);
    if (status != HF_OK && l->store->files->ops->access != NULL && hf_storage_is_denial(&why)) {
        if (l->denied.status == HF_OK)
            l->denied = why;
        return HF_OK;
    }
    if (status != HF_OK)
        return is_unusable(status) || !hf_gc_store_is_remote(l->store)
                   ? HF_OK
                   : hf_error_set(err, status, "%s", why.text);
    if (filter != NULL &&
        (!hf_gc_history_is_of(&run, filter->job) || (filter->has_trash && !has_trash(&run))))
        return HF_OK;
    if (filter != NULL && !(has_trash(&run) && take_trash_sums(l->store, &run)))
        take_recorded_sums(l->store, &run);
    hf_concurrent_lock(&l->visiting);
    if (l->stopped == HF_OK)
        l->stopped = l->visit(l->arg, &run);
    hf_concurrent_unlock(&l->visiting);
    return l->stopped;
}

enum hf_status hf_gc_history_list(struct hf_gc_store *store, enum hf_gc_history_depth depth,
                                  hf_gc_history_visit visit, void *arg, struct hf_error *err)
{
    struct listing listing = {.store = store, .depth = depth, .visit = visit, .arg = arg};

    enum hf_status status = hf_gc_plan_each(store, UINT64_MAX, list_one, &listing, err);
    return status == HF_OK && depth == HF_GC_ALL_HEADS && listing.denied.status != HF_OK
               ? hf_error_set(err, listing.denied.status, "%s", listing.denied.text)
               : status;
}

enum hf_status hf_gc_history_measure(struct hf_gc_store *store,
                                     const struct hf_gc_history_filter *filter,
                                     hf_gc_history_visit visit, void *arg, struct hf_error *err)
{
    struct listing listing = {
        .store = store, .depth = HF_GC_SUMS, .measured = filter, .visit = visit, .arg = arg};

    return hf_gc_plan_each(store, UINT64_MAX, list_one, &listing, err);
}

/* ---------------------------------------------------------------------------- undo */

static enum hf_status read_for_undo(struct hf_gc_store *store, const char *id,
                                    struct hf_gc_history *run, struct hf_error *err)
{
    enum hf_status status = hf_gc_history_read(store, id, HF_GC_SUMS, run, err);

    /* A purge also marks a run that was undone or has no files. The walk then finds the files at their paths. */
    if ((run->marks.purged || run->marks.purging) && (status != HF_OK || run->files > 0) &&
        (!run->marks.undone || HF_MUTANT(purge_blocks_undone_run)))
        return hf_error_set(err, HF_CONFLICT,
                            "the trash of %s was %semptied, by `gc purge` or after trash.keep: "
                            "its files can be restored only from backups or object versions of "
                            "the storage",
                            id, run->marks.purged ? "" : "partly ");
    if (status == HF_OK && !run->head.trash && run->files > 0)
        return hf_error_set(err, HF_CONFLICT,
                            "%s deleted its files permanently (--delete): they can be restored "
                            "only from backups or object versions of the storage",
                            id);
    if (status == HF_OK)
        status = check_mounts(store, run, err);
    if (status == HF_OK)
        status = check_server(store, run, err);
    return status == HF_FOREIGN ? (err->status = HF_CONFLICT) : status;
}

enum hf_status hf_gc_history_check(struct hf_gc_store *store, const char *id, struct hf_error *err)
{
    struct hf_gc_history run;

    return read_for_undo(store, id, &run, err);
}

struct tally {
    const char *id;
    uint64_t moved;
    uint64_t restored;
};

static enum hf_status tally_line(void *arg, struct hf_bytes text)
{
    struct tally *tally = arg;

    if (memmem(text.data, text.size, tally->id, strlen(tally->id)) == NULL)
        return HF_OK;
    json_auto_t *line = json_loadb((const char *)text.data, text.size, 0, NULL);
    if (strcmp(hf_json_text(line, "plan"), tally->id) == 0) {
        tally->moved += strcmp(hf_json_text(line, "action"), "trash") == 0;
        tally->restored += strcmp(hf_json_text(line, "action"), "undo") == 0;
    }
    return HF_OK;
}

/* An absent file is not lost if Flink had deleted it before the run reached it. The mark `done` has
 * the number of files that were really moved. Otherwise the audit log has it. Without either, every
 * absent file counts as lost. */
static enum hf_status count_lost(struct walk *w)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct tally tally = {.id = w->run.id};
    bool has_audit = false;
    enum hf_status status = HF_OK;

    w->result.lost = w->absent + w->unreachable;
    if (w->result.lost == 0)
        return HF_OK;
    for (int is_old = 0; status == HF_OK && w->store->folder[0] != '\0' && is_old < 2; is_old++) {
        status = hf_gc_store_path(w->store, is_old ? "audit.1" : "audit", "", "", path, w->err);
        if (status == HF_OK && access(path, R_OK) == 0)
            status =
                hf_gc_store_lines(hf_files_folder(), path, tally_line, &tally, &has_audit, w->err);
    }
    json_auto_t *done = hf_gc_plan_get_mark(w->store, w->run.id, "done");
    if (json_is_integer(json_object_get(done, "files")))
        tally.moved = (uint64_t)hf_json_int(done, "files");
    else if (tally.moved == 0)
        return status;
    uint64_t found =
        tally.restored + w->result.taken + (w->mode != HF_GC_PERFORM ? w->result.files : 0);
    uint64_t missing = tally.moved > found ? tally.moved - found : 0;
    if (missing < w->result.lost)
        w->result.lost = missing;
    return status;
}

static enum hf_status verify_one(void *arg, size_t index, struct hf_error *err)
{
    struct walk *w = arg;
    char path[HF_GC_FILES_PATH_MAX];

    if (w->result.verdicts.text[HF_UNDO_MISSING][0] != '\0')
        return HF_OK;
    enum hf_status status = hf_gc_path_in(path, err, w->run.head.roots[0], w->restored[index]);
    return status == HF_OK
               ? hf_undo_verdict_add(w->store, w->others, path, &w->result.verdicts, err)
               : status;
}

/* Checks the collected checkpoints unless `status` is a failure, and forgets them. */
static enum hf_status verify_flush(struct walk *w, enum hf_status status)
{
    if (status == HF_OK)
        status = hf_concurrent_each_limited(w->restored_count, HF_VERIFY_CONCURRENT_MAX, verify_one,
                                            w, w->err);
    while (w->restored_count > 0)
        hf_free(w->restored[--w->restored_count]);
    hf_free((void *)w->restored);
    w->restored = NULL;
    return status;
}

static enum hf_status verify_entry(void *arg, const struct hf_gc_plan_entry *entry)
{
    struct walk *w = arg;

    if (!entry->is_file || entry->root > 0 || !hf_gc_is_metadata(entry->path))
        return HF_OK;
    char *path = hf_strdup(entry->path);
    char **all = path != NULL ? hf_grow((void *)w->restored, w->restored_count, sizeof *all) : NULL;
    if (all == NULL) {
        hf_free(path);
        return hf_error_set(w->err, HF_NO_MEMORY, "out of memory");
    }
    w->restored = all;
    all[w->restored_count++] = path;
    return w->restored_count == LOOKUPS_MAX ? verify_flush(w, HF_OK) : HF_OK;
}

#define OWNER_MARK "owner."

static enum hf_status owner_note(void *arg, const char *name, const char *text,
                                 struct hf_error *err)
{
    const struct walk *w = arg;
    char mark[96];

    snprintf(mark, sizeof mark, OWNER_MARK "%s", name);
    return hf_gc_plan_set_mark(w->store, w->run.id, &w->run.marks, mark, text, err);
}

/* Reports the owners that an earlier attempt has left wrong. */
static enum hf_status check_owners(const struct walk *w, const char *top)
{
    json_auto_t *notes = json_array();

    if (w->store->files->ops->access == NULL)
        return HF_OK;
    enum hf_status status = hf_gc_plan_get_marks(w->store, w->run.id, OWNER_MARK, notes, w->err);
    for (size_t i = 0; status == HF_OK && i < json_array_size(notes); i++)
        status = hf_lockouts_check_note(w->store->files, top, json_array_get(notes, i), w->err);
    return status;
}

enum hf_status hf_gc_history_undo(struct hf_gc_store *store, struct hf_files_by_uri *others,
                                  const char *id, enum hf_gc_history_mode mode,
                                  struct hf_gc_undone *out, struct hf_error *err)
{
    struct walk w = {.store = store, .others = others, .mode = mode, .err = err};
    struct hf_nested_directories nested = {0};
    char top[HF_GC_FILES_PATH_MAX];
    const struct hf_lockout_notes notes = {top, owner_note, &w};

    snprintf(top, sizeof top, "%.*s", (int)(strrchr(store->home, '/') - store->home), store->home);
    /* The whole plan is validated before the first file is moved. */
    enum hf_status status = read_for_undo(store, id, &w.run, err);
    if (status == HF_OK && mode == HF_GC_PERFORM && w.run.head.is_tree)
        status = hf_nested_directories_lock(&nested, store, id, err);
    if (status == HF_OK && mode == HF_GC_PERFORM)
        status = check_owners(&w, top);
    if (status == HF_OK && mode == HF_GC_PERFORM && w.run.has_metadata)
        status = hf_gc_plan_mark_restoring(store, id, err);
    hf_lockouts_set_notes(&notes);
    if (status == HF_OK)
        status = walk_pass(&w);
    w.is_second_pass = true;
    if (status == HF_OK && !HF_MUTANT(undo_skips_metadata))
        status = walk_pass(&w);
    /* Older versions set the mark even if files stayed in the trash, so the trash decides. */
    w.result.was_undone = w.run.marks.undone && w.result.files + w.result.taken == 0;
    if (status == HF_OK && w.result.was_undone)
        w.result.lost = w.absent;
    else if (status == HF_OK && !HF_MUTANT(undo_ignores_lost_files))
        status = count_lost(&w);
    if (status == HF_OK && mode == HF_GC_PERFORM && !w.result.was_undone)
        status = hf_trash_directories(
            store, id, &w.run.head,
            HF_TRASH_DIRECTORIES_RESTORE |
                (w.result.taken + w.result.lost == 0 ? HF_TRASH_DIRECTORIES_REMOVE : 0u),
            err);
    hf_lockouts_set_notes(NULL);
    if (status == HF_OK && mode == HF_GC_PERFORM && !HF_MUTANT(undo_ignores_shared_files))
        status = verify_flush(&w, hf_gc_plan_read(store, id, &w.run.head, verify_entry, &w, err));
    if (status == HF_OK && w.result.taken + w.result.lost == 0)
        status = set_mark(&w, "undone");
    hf_nested_directories_release(&nested);
    *out = w.result;
    return status;
}

enum hf_status hf_gc_undone_check(const struct hf_gc_undone *undone, struct hf_error *err)
{
    if (undone->taken > 0)
        return hf_error_set(
            err, HF_EXISTS,
            "%" PRIu64
            " file(s) remain in the trash because other files exist at their original paths",
            undone->taken);
    if (undone->lost > 0 && undone->was_undone)
        return hf_error_set(err, HF_CONFLICT,
                            "the run was already undone, and %" PRIu64
                            " of its files no longer exist. If a later run moved them to the "
                            "trash, undo that run",
                            undone->lost);
    if (undone->lost > 0)
        return hf_error_set(err, HF_CONFLICT,
                            "%" PRIu64
                            " file(s) cannot be restored because they are missing from "
                            "the trash. Check that all directories of the job are mounted, or "
                            "restore the files from a backup",
                            undone->lost);
    if (undone->verdicts.text[HF_UNDO_MISSING][0] != '\0')
        return hf_error_set(err, HF_CONFLICT,
                            "%s. If a later run moved that file to the trash, undo that run too; "
                            "`holdfast gc status DIR` lists the runs",
                            undone->verdicts.text[HF_UNDO_MISSING]);
    if (undone->verdicts.text[HF_UNDO_CORRUPT][0] != '\0')
        return hf_error_set(err, HF_CORRUPT, "%s. Restore that file from a backup or a mirror",
                            undone->verdicts.text[HF_UNDO_CORRUPT]);
    if (undone->verdicts.text[HF_UNDO_NOT_MOUNTED][0] != '\0')
        return hf_error_set(err, HF_UNAVAILABLE,
                            "%s. Mount it, or undo its deletion, and repeat this undo",
                            undone->verdicts.text[HF_UNDO_NOT_MOUNTED]);
    if (undone->verdicts.text[HF_UNDO_NOT_CHECKED][0] != '\0')
        return hf_error_set(err, HF_UNAVAILABLE,
                            "not checked: %s. Correct that, and repeat this undo",
                            undone->verdicts.text[HF_UNDO_NOT_CHECKED]);
    return HF_OK;
}

/* ---------------------------------------------------------------------------- purge */

struct purging {
    struct hf_gc_store *store;
    struct hf_gc_purge *purge;
    /* Covers the directory that contains the store, so that all plans share one load of the roots. */
    struct hf_recheck shared;
    bool is_shared_too_large;
    struct hf_retirement_check retirements;
    struct hf_removals removals;
    /* Plans are purged concurrently, but only one at a time can use the three members above. */
    struct hf_concurrent_lock checking;
    struct hf_error *err;
};

struct need_check {
    struct purging *purging;
    struct walk *walk;
    /* Covers the directories of the plan. */
    struct hf_recheck own;
    bool has_waiting;
    struct hf_stored_waiting waiting, unknown_start;
    /* The time of the oldest snapshot in the run, once `has_waiting` is set. */
    uint64_t oldest_ms;
    /* The first shared file whose checkpoint may be awaited in another run. Any other cause is reported before it. */
    struct hf_gc_held awaited;
};

static bool has_unknown_start(const struct hf_recheck *recheck, const char *path,
                              struct hf_stored_waiting *out)
{
    char uri[HF_GC_FILES_PATH_MAX];

    return recheck->stored != NULL &&
           hf_stored_roots_unknown_start(
               recheck->stored, hf_stored_uri(recheck->uri, path, uri) ? uri : recheck->uri, out);
}

/* A retention with --unclaimed, or of version 0.8.0, moves a snapshot to the trash although a job may be waiting to start from it.
 * Only the unlisted jobs from before that run count, so that leftovers cannot keep its trash for ever. A listed job counts for any run. */
static const struct hf_stored_waiting *awaiting_job(struct need_check *c,
                                                    const struct hf_recheck *recheck,
                                                    const struct hf_gc_plan_entry *entry,
                                                    const char *path)
{
    const struct hf_gc_history *run = &c->walk->run;

    if (!hf_gc_is_metadata(entry->path))
        return NULL;
    if (has_unknown_start(recheck, path, &c->unknown_start))
        return &c->unknown_start;
    if (c->purging->purge->is_unclaimed)
        return NULL;
    if (!c->has_waiting)
        c->waiting = hf_recheck_waiting(recheck, run->head.is_tree ? run->marks.changed_ms : 0);
    if (!c->has_waiting || entry->modified_ms < c->oldest_ms)
        c->oldest_ms = entry->modified_ms;
    c->has_waiting = true;
    return c->waiting.submitted_ms != 0 && entry->modified_ms <= c->waiting.submitted_ms
               ? &c->waiting
               : NULL;
}

static bool is_awaited(struct purging *p, const struct hf_recheck *recheck, const char *path,
                       uint64_t modified_ms, struct hf_stored_waiting *out)
{
    static const char *const parts[] = {"/shared/", "/taskowned/", "/dstl/"};
    char directory[HF_GC_FILES_PATH_MAX];
    const char *end = NULL;

    for (size_t i = 0; i < HF_COUNT_OF(parts); i++) {
        for (const char *at = path; (at = strstr(at, parts[i])) != NULL; at++)
            end = end == NULL || at > end ? at : end;
    }
    if (end == NULL || recheck->stored == NULL || HF_MUTANT(purge_ignores_files_of_awaited_trash))
        return false;
    snprintf(directory, sizeof directory, "%.*s", (int)(end - path), path);
    *out = hf_stored_roots_awaiting_undo(recheck->stored, hf_location_name(directory));
    if (out->submitted_ms != 0 && modified_ms <= out->submitted_ms && !p->purge->is_unclaimed)
        return true;
    if (!has_unknown_start(recheck, directory, out))
        return false;
    /* Such a workload can exist for ever, so it keeps only the files that a removed checkpoint may have used. */
    (void)hf_removals_find(&p->removals, p->store->files, p->store, directory);
    const uint64_t checkpoint_ms =
        hf_removals_checkpoint_ms(&p->removals, p->store->files, directory);
    return checkpoint_ms != 0 && modified_ms <= checkpoint_ms + HF_CLOCK_SKEW_MS;
}

static void hold(const struct need_check *c, const char *path, struct hf_gc_held *held)
{
    snprintf(held->id, sizeof held->id, "%s", c->walk->run.id);
    snprintf(held->path, sizeof held->path, "%.*s", (int)sizeof held->path - 1, path);
}

static void explain_waiting(const struct hf_stored_waiting *waiting, struct hf_gc_held *held)
{
    if (waiting->is_of_workload)
        snprintf(held->why, sizeof held->why, "%s", waiting->text);
    else
        snprintf(
            held->why, sizeof held->why,
            "%.400s, or run `holdfast gc purge` with --unclaimed if no such job uses this snapshot",
            waiting->text);
}

/* Only the run's own check omits the jobs that had ended before the run. */
static enum hf_status note_awaited(struct need_check *c, const struct hf_recheck *recheck,
                                   const struct hf_gc_plan_entry *entry, const char *path,
                                   const char *trash)
{
    struct hf_stored_waiting waiting;
    struct hf_gc_entry found;
    struct hf_need need;

    if (c->awaited.count > 0 ||
        !is_awaited(c->purging, recheck, path, entry->modified_ms, &waiting))
        return HF_OK;
    enum hf_status status = hf_recheck_file(&c->own, path, &need, c->walk->err);
    if (status != HF_OK || !is_awaited(c->purging, &c->own, path, entry->modified_ms, &waiting) ||
        exists(c->walk, path, &found, &status) || !exists(c->walk, trash, &found, &status))
        return status;
    c->awaited.count = 1;
    hold(c, path, &c->awaited);
    explain_waiting(&waiting, &c->awaited);
    return HF_OK;
}

/* HF_EXISTS: a root needs the file or may need it, and only the trash has it. The run may have read
 * fewer sources than the purge. */
static enum hf_status check_not_needed(void *arg, const struct hf_gc_plan_entry *entry)
{
    struct need_check *c = arg;
    struct purging *p = c->purging;
    const struct hf_gc_plan_head *head = &c->walk->run.head;
    const char *root = head->roots[entry->root];
    char path[HF_GC_FILES_PATH_MAX];
    char trash[HF_GC_FILES_PATH_MAX];
    char recorded[HF_ERROR_TEXT_MAX] = "";
    struct hf_need need = {.kind = HF_NOT_NEEDED};
    struct hf_gc_entry found;

    if (!entry->is_file || (entry->root > 0 && root[0] == '\0'))
        return HF_OK;
    bool is_shared = entry->root == 0 && !p->is_shared_too_large;
    enum hf_status status = hf_gc_path(path, c->walk->err, "%s/%s", root, entry->path);
    if (status == HF_OK)
        status = hf_recheck_file(is_shared ? &p->shared : &c->own, path, &need, c->walk->err);
    if (status == HF_TOO_LARGE && is_shared) {
        p->is_shared_too_large = true;
        status = hf_recheck_file(&c->own, path, &need, c->walk->err);
    }
    if (status == HF_OK && need.root != NULL && need.root->ended_ms != 0)
        status = hf_recheck_file(&c->own, path, &need, c->walk->err);
    struct hf_recheck *recheck = is_shared && !p->is_shared_too_large ? &p->shared : &c->own;
    const struct hf_stored_waiting *waiting = status == HF_OK && need.kind == HF_NOT_NEEDED
                                                  ? awaiting_job(c, recheck, entry, path)
                                                  : NULL;
    if (status == HF_OK && need.root == NULL)
        status = hf_purge_check_fallbacks(p->purge, c->walk->run.id, path, recorded, c->walk->err);
    if (status == HF_OK)
        status = hf_gc_store_trash(root, head->inside, c->walk->run.id, entry->path, trash,
                                   c->walk->err);
    if (status != HF_OK ||
        (need.kind == HF_NEED_UNKNOWN && HF_MUTANT(purge_ignores_unreadable_roots)))
        return status;
    if (need.root == NULL && waiting == NULL && recorded[0] == '\0')
        return note_awaited(c, recheck, entry, path, trash);
    if (exists(c->walk, path, &found, &status) || !exists(c->walk, trash, &found, &status))
        return status;
    struct hf_gc_held *held = need.kind == HF_NEEDED ? &p->purge->needed : &p->purge->unknown;
    if (held->count++ == 0) {
        hold(c, path, held);
        const size_t used = strlen(hf_need_text(&need, held->why, sizeof held->why));
        if (recorded[0] != '\0')
            snprintf(held->why, sizeof held->why, "%s", recorded);
        else if (waiting != NULL)
            explain_waiting(waiting, held);
        else if (need.kind == HF_NEEDED && strcmp(need.root->source, HF_SOURCE_STORAGE) == 0 &&
                 need.root->cluster[0] != '\0')
            snprintf(held->why + used, sizeof held->why - used,
                     ". Name that cluster's HA service, or delete its HA files first. %s",
                     hf_recheck_advice(recheck, need.root->cluster, (char[HF_ERROR_TEXT_MAX]){0}));
    }
    return HF_EXISTS;
}

static enum hf_status check_trash_not_needed(struct purging *p, struct walk *w)
{
    const char *directories[HF_GC_ROOTS_MAX];
    struct need_check check = {
        .purging = p,
        .walk = w,
        .own = {.sources = p->purge->sources,
                .store = p->store,
                .uri = p->purge->uri,
                .directories = directories,
                .is_for_trash = true,
                .trashed_ms = w->run.marks.changed_ms,
                .covers_many_jobs = w->run.head.inside},
    };

    if (!w->run.head.trash || w->run.marks.purging || HF_MUTANT(purge_ignores_roots))
        return HF_OK;
    for (size_t i = 0; i < w->run.head.root_count; i++) {
        if (i == 0 || w->run.head.roots[i][0] != '\0')
            directories[check.own.directory_count++] = w->run.head.roots[i];
    }
    hf_concurrent_lock(&p->checking);
    enum hf_status status = hf_retirement_check_run(&p->retirements, p->store, &w->run, w->err);
    if (status == HF_OK)
        status =
            hf_gc_plan_read(p->store, w->run.id, &w->run.head, check_not_needed, &check, w->err);
    if (status == HF_OK && check.awaited.count > 0) {
        if (p->purge->unknown.count++ == 0)
            p->purge->unknown = check.awaited;
        status = HF_EXISTS;
    }
    if (status == HF_OK && p->purge->not_checked[0] == '\0')
        snprintf(p->purge->not_checked, sizeof p->purge->not_checked, "%s",
                 hf_recheck_not_checked(p->is_shared_too_large ? &check.own : &p->shared));
    if (status == HF_OK && check.has_waiting)
        hf_stored_note_lapse(&check.waiting, check.oldest_ms, p->purge->not_checked);
    hf_concurrent_unlock(&p->checking);
    hf_recheck_release(&check.own);
    return status == HF_OK ? hf_missed_claims_check(p->store, &w->run, &p->purge->unknown, w->err)
                           : status;
}

/* An interrupted purge is always completed, although its mark has made the plan look new. */
static bool is_due(const struct hf_gc_purge *purge, const struct hf_gc_plan_state *marks)
{
    return !marks->purged &&
           (marks->purging || (marks->changed_ms <= purge->now_ms &&
                               purge->now_ms - marks->changed_ms >= purge->older_ms));
}

static bool has_suffix(const char *text, const char *suffix)
{
    size_t size = strlen(text);

    return size >= strlen(suffix) && strcmp(text + size - strlen(suffix), suffix) == 0;
}

static bool selects_id(const struct hf_gc_purge *purge, const char *id)
{
    return (purge->id == NULL || strcmp(id, purge->id) == 0) &&
           (purge->suffix == NULL || has_suffix(id, purge->suffix));
}

bool hf_gc_purge_selects(const struct hf_gc_purge *purge, const struct hf_gc_history *run)
{
    return selects_id(purge, run->id) && hf_gc_history_is_of(run, purge->job) &&
           is_due(purge, &run->marks);
}

static enum hf_status skip_foreign(struct hf_gc_purge *purge, struct hf_error *err)
{
    err->status = HF_CONFLICT;
    if (purge->id != NULL)
        return HF_CONFLICT;
    if (purge->elsewhere.status == HF_OK)
        purge->elsewhere = *err;
    return HF_OK;
}

/* In a directory with the sticky bit, each user's runs are closed to the others. */
static bool is_of_other_user(const struct hf_gc_store *store, const char *id)
{
    char plans[HF_GC_FILES_PATH_MAX];
    char plan[HF_GC_FILES_PATH_MAX];

    return !hf_gc_store_is_remote(store) &&
           hf_gc_store_path(store, "plans", "", "", plans, NULL) == HF_OK &&
           hf_gc_store_path(store, "plans", id, "", plan, NULL) == HF_OK &&
           access(plans, W_OK) == 0 && access(plan, W_OK) != 0;
}

static enum hf_status skip_other_user(struct hf_gc_purge *purge, const char *id,
                                      struct hf_error *err)
{
    hf_error_set(err, HF_CONFLICT,
                 "run %s belongs to another user, and was not purged; purge it as that user or as "
                 "root",
                 id);
    return skip_foreign(purge, err);
}

static enum hf_status purge_one(void *arg, const char *id, struct hf_error *err)
{
    struct purging *p = arg;
    struct hf_gc_purge *purge = p->purge;
    struct walk w = {.store = p->store, .mode = purge->mode, .is_purge = true, .err = err};
    struct hf_gc_plan_state local;

    if (HF_MUTANT(purge_ignores_dry_run))
        w.mode = HF_GC_PERFORM;
    if (!selects_id(purge, id))
        return HF_OK;
    enum hf_status status = hf_gc_plan_state(p->store, id, true, &local, err);
    if (status != HF_OK || (local.is_local && !is_due(purge, &local)))
        return status;
    status = hf_gc_history_read(p->store, id, HF_GC_SUMS, &w.run, err);
    if (status != HF_OK && p->store->files->ops->access != NULL && hf_storage_is_denial(err))
        return w.run.marks.undone || !is_due(purge, &w.run.marks) ? HF_OK
                                                                  : skip_other_user(purge, id, err);
    if (status != HF_OK || !hf_gc_history_is_of(&w.run, purge->job))
        return is_unusable(status) ? HF_OK : status;
    if (is_of_other_user(p->store, id))
        return w.run.marks.undone ? HF_OK : skip_other_user(purge, id, err);
    bool is_purged = w.run.marks.purged;
    if (is_due(purge, &w.run.marks)) {
        status = check_server(p->store, &w.run, err);
        if (status == HF_FOREIGN)
            return skip_foreign(purge, err);
        if (status == HF_OK)
            status = check_trash_not_needed(p, &w);
        if (status != HF_OK)
            return status == HF_EXISTS ? HF_OK : status;
        status = HF_MUTANT(purge_marks_last) ? HF_OK : set_mark(&w, "purging");
        if (status == HF_OK)
            status = walk_pass(&w);
        if (status == HF_OK && w.mode == HF_GC_PERFORM)
            (void)!hf_trash_directories(p->store, id, &w.run.head, HF_TRASH_DIRECTORIES_REMOVE,
                                        &(struct hf_error){0});
        is_purged = status == HF_OK;
        purge->plans += is_purged;
        purge->files += w.result.files;
        purge->bytes += w.result.bytes;
    }
    if (is_purged)
        status = set_mark(&w, "purged");
    /* Every sweep of the daemon lists the remote plans, so its own plans must not accumulate. */
    if (status == HF_OK && is_purged && purge->suffix != NULL && purge->mode == HF_GC_PERFORM)
        status = hf_gc_plan_unpublish(p->store, id, err);
    return status;
}

/* Removes a file of `replaced`, and the directories that become empty. */
static enum hf_status remove_replaced(const struct purging *p, const char *name)
{
    struct hf_gc_files *files = p->store->files;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error ignored;

    enum hf_status status = hf_gc_path(path, p->err, "%s/replaced/%s", p->store->home, name);
    if (status == HF_OK)
        status = files->ops->destructive->remove(files, path, p->err);
    for (bool is_removed = status == HF_OK && !files->ops->flat; is_removed;) {
        *strrchr(path, '/') = '\0';
        is_removed = strlen(path) > strlen(p->store->home) &&
                     files->ops->destructive->remove_folder(files, path, &ignored) == HF_OK;
    }
    return status;
}

struct replaced {
    const struct hf_gc_purge *purge;
    uint64_t until_ms;
    struct hf_buf names; /* each with a NUL */
    uint64_t bytes;
};

/* The path of an entry is "<id>/<job>/…". */
static enum hf_status on_replaced(void *arg, const struct hf_gc_entry *entry)
{
    struct replaced *r = arg;
    const char *job = r->purge->job;
    const char *slash = strchr(entry->path, '/');

    if (entry->kind != HF_GC_FILE || slash == NULL || entry->modified_ms == 0 ||
        (entry->modified_ms > r->until_ms && !HF_MUTANT(purge_takes_young_replaced)) ||
        (job != NULL && !hf_path_is_below(slash + 1, job)))
        return HF_OK;
    hf_buf_append(&r->names, entry->path, strlen(entry->path) + 1);
    r->bytes += entry->size;
    return r->names.failed;
}

static enum hf_status purge_replaced(const struct purging *p, uint64_t until_ms)
{
    struct hf_gc_files *files = p->store->files;
    struct replaced r = {.purge = p->purge, .until_ms = until_ms, .names = HF_BUF(SIZE_MAX / 2)};
    bool performs = p->purge->mode == HF_GC_PERFORM;
    char path[HF_GC_FILES_PATH_MAX];

    enum hf_status status = hf_gc_path(path, p->err, "%s/replaced", p->store->home);
    if (status == HF_OK)
        status = files->ops->list(files, path, true, on_replaced, &r, p->err);
    for (size_t at = 0; status == HF_OK && at < r.names.size;) {
        const char *name = (const char *)r.names.data + at;
        status = performs ? remove_replaced(p, name) : HF_OK;
        p->purge->files += status == HF_OK;
        at += strlen(name) + 1;
    }
    p->purge->bytes += status == HF_OK ? r.bytes : 0;
    hf_buf_release(&r.names);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

enum hf_status hf_gc_history_purge(struct hf_gc_store *store, struct hf_gc_purge *purge,
                                   struct hf_error *err)
{
    char parent[HF_GC_FILES_PATH_MAX];
    const char *const directories[] = {parent};
    struct purging purging = {
        .store = store,
        .purge = purge,
        .shared = {.sources = purge->sources,
                   .store = store,
                   .uri = purge->uri,
                   .directories = directories,
                   .directory_count = 1,
                   .is_for_trash = true,
                   .covers_many_jobs = true},
        .retirements = {.purge = purge},
        .err = err,
    };
    uint64_t until_ms = purge->now_ms > purge->older_ms ? purge->now_ms - purge->older_ms : 0;
    const char *slash = strrchr(store->home, '/');

    snprintf(parent, sizeof parent, "%.*s", slash != NULL ? (int)(slash - store->home) : 0,
             store->home);
    enum hf_status status = hf_gc_plan_each(store, until_ms, purge_one, &purging, err);
    hf_recheck_release(&purging.shared);
    hf_removals_release(&purging.removals);
    hf_retirement_check_release(&purging.retirements);
    if (status == HF_OK && purge->id == NULL && purge->suffix == NULL)
        status = purge_replaced(&purging, until_ms);
    if (status != HF_OK || purge->plans + purge->files == 0 || purge->mode != HF_GC_PERFORM)
        return status;
    return hf_gc_store_audit(store,
                             json_pack("{s:s, s:I, s:I}", "action", "purge", "plans",
                                       (json_int_t)purge->plans, "files", (json_int_t)purge->files),
                             err);
}
