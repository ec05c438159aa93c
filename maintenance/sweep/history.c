/* Works on plans that have been made: lists them, moves their files back from the
 * trash, or deletes them there. Undo and purge are the same walk over the lines of a
 * plan; `purge` makes the difference. Both may be repeated after a crash, since a file
 * that is not in the trash is passed over. */
#include "maintenance/sweep/history.h"

#include "maintenance/storage/files_folder.h"
#include "backends/common/json_buf.h"
#include "base/text.h"
#include "maintenance/sweep/batch.h"

#include <stdlib.h>
#include <string.h>

/* Sums up a plan. Its first line has the roots, all others are files and folders. */
static enum hf_status on_head(void *arg, const json_t *line)
{
    struct hf_gc_history *head = arg;
    const json_t *roots = json_object_get(line, "roots");
    const json_t *root;
    size_t i;

    if (roots == NULL) {
        if (strcmp(hf_json_text(line, "kind"), "file") == 0) {
            head->files++;
            head->bytes += (uint64_t)hf_json_int(line, "size");
        }
        return HF_OK;
    }
    json_array_foreach(roots, i, root)
    {
        const char *text = json_string_value(root);
        if (head->root_count == HF_GC_ROOTS_MAX || text == NULL ||
            hf_files_folder_path(text, head->roots[head->root_count]) == NULL)
            return HF_CORRUPT;
        head->root_count++;
    }
    snprintf(head->created, sizeof head->created, "%s",
             hf_text_or(hf_json_text(line, "created"), "-"));
    head->trash = json_is_true(json_object_get(line, "trash"));
    head->inside = json_is_true(json_object_get(line, "inside"));
    return HF_OK;
}

/* Ends the reading behind the first line. HF_CANCELED: that was all to be read. */
static enum hf_status on_first(void *arg, const json_t *line)
{
    enum hf_status status = on_head(arg, line);

    return status == HF_OK ? HF_CANCELED : status;
}

struct undoing {
    struct hf_gc_store *store;
    const struct hf_gc_history *head;
    const char *id;
    struct hf_error *err;
    uint64_t back;
    uint64_t bytes;
    /* Files that stay in the trash, because another file has their place. */
    uint64_t taken;
    /* Delete the files for good, instead of moving them back. */
    bool purge;
    enum hf_gc_history_mode mode;
    bool is_cut; /* the plan is not whole */
    struct hf_gc_batch *batch;
};

/* What became of one file. */
static enum hf_status on_moved(void *arg, const struct hf_gc_batched *item, enum hf_status status,
                               struct hf_error *err)
{
    struct undoing *u = arg;

    if (status == HF_NOT_FOUND)
        return HF_OK; /* was never moved, or is back already */
    if (status == HF_EXISTS) {
        u->taken++;
        return HF_OK;
    }
    u->back += status == HF_OK;
    if (status != HF_OK || u->purge)
        return status;
    return hf_gc_store_audit(
        u->store, json_pack("{s:s, s:s, s:s}", "action", "undo", "plan", u->id, "path", item->to),
        err);
}

/* Whether a path is in the trash of this store. A guarded store is the daemon's: a plan
 * that names files elsewhere was not written by it. The trash of a bucket is in the
 * bucket. */
static bool is_in_store(const struct hf_gc_store *store, const char *trash)
{
    return store->files != hf_files_folder() ||
           strncmp(trash, store->folder, strlen(store->folder)) == 0;
}

static void count_file(struct undoing *u, const struct hf_gc_batched *item)
{
    struct hf_gc_files *files = u->store->files;
    bool checks = u->mode == HF_GC_COUNT || strcmp(u->head->state, "done") != 0;
    struct hf_gc_entry entry;
    struct hf_error ignored;

    if (checks && files->ops->stat(files, item->from, &entry, &ignored) != HF_OK)
        return;
    if (checks && item->to != NULL &&
        files->ops->stat(files, item->to, &entry, &ignored) == HF_OK) {
        u->taken++;
        return;
    }
    u->back++;
    u->bytes += item->size;
}

/* One line of the plan: moves the file back, or purges it. */
static enum hf_status on_undo(void *arg, const json_t *line)
{
    struct undoing *u = arg;
    struct hf_gc_files *files = u->store->files;
    const char *path = json_string_value(json_object_get(line, "path"));
    size_t root = (size_t)hf_json_int(line, "root");
    char from[HF_GC_FILES_PATH_MAX];
    char to[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;

    if (path == NULL || !u->head->trash || strcmp(hf_json_text(line, "kind"), "file") != 0)
        return HF_OK;
    if (root >= u->head->root_count || strstr(path, "..") != NULL)
        return hf_error_set(u->err, HF_CORRUPT,
                            "the plan names '%s', which is not a file of the job", path);
    enum hf_status status =
        hf_gc_store_trash(u->head->roots[root], u->head->inside, u->id, path, from, u->err);
    if (status != HF_OK)
        return status;
    if (u->store->guarded && !is_in_store(u->store, from))
        return hf_error_set(u->err, HF_CORRUPT,
                            "the plan names '%s', which is not in the trash of %s", from,
                            u->store->folder);
    status = hf_gc_path(to, u->err, "%s/%s", u->head->roots[root], path);
    if (status != HF_OK)
        return status;
    const struct hf_gc_batched item = {
        .from = from,
        .to = u->purge ? NULL : to,
        .size = (uint64_t)hf_json_int(line, "size"),
    };
    if (u->mode != HF_GC_PERFORM) {
        count_file(u, &item);
        return HF_OK;
    }
    /* Where files go one by one, look first, so that only existing ones are counted. A call
     * for many passes over missing files at no cost. */
    if (u->purge && !hf_gc_batch_is_many(u->batch) &&
        files->ops->stat(files, from, &entry, u->err) != HF_OK)
        return HF_OK;
    return hf_gc_batch_add(u->batch, &item, u->err);
}

/* Whether a plan has this file or mark. */
static bool is_there(const struct hf_gc_store *store, const char *id, const char *file)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    struct hf_error ignored;

    return hf_gc_store_path(store, "plans", id, file, path, &ignored) == HF_OK &&
           hf_files_folder()->ops->stat(hf_files_folder(), path, &entry, &ignored) == HF_OK;
}

static enum hf_status read_plan(struct hf_gc_store *store, const char *id,
                                enum hf_gc_history_depth depth, struct hf_gc_history *out,
                                struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];

    memset(out, 0, sizeof *out);
    snprintf(out->id, sizeof out->id, "%s", id);
    enum hf_status status = hf_gc_store_path(store, "plans", id, "plan", path, err);
    if (status == HF_OK)
        status = hf_gc_store_read(path, depth == HF_GC_HEADS ? on_first : on_head, out, err);
    if (depth == HF_GC_HEADS && status == HF_CANCELED)
        status = HF_OK;
    if (status == HF_CORRUPT && err->text[0] == '\0')
        hf_error_set(err, status, "%s: its first line is damaged", path);
    out->state = is_there(store, id, "purged")   ? "purged"
                 : is_there(store, id, "undone") ? "undone"
                 : is_there(store, id, "done")   ? "done"
                                                 : "interrupted";
    return status;
}

/* Goes through a plan and leaves `mark` ("undone", "purged") when all of it is done. */
static enum hf_status walk_plan(struct hf_gc_store *store, const char *id, struct undoing *u,
                                const char *mark)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_history head;

    u->store = store;
    u->head = &head;
    u->id = id;
    u->batch = hf_gc_batch_new(store->files, !u->purge, false, 0, on_moved, u);
    if (u->batch == NULL)
        return hf_error_set(u->err, HF_NO_MEMORY, "no memory");
    /* All of it is read before the first file is touched: a plan that was cut says nothing. */
    enum hf_status status = read_plan(store, id, HF_GC_SUMS, &head, u->err);
    u->is_cut = status == HF_CORRUPT || status == HF_NOT_FOUND;
    if (status == HF_OK)
        status = hf_gc_store_path(store, "plans", id, "plan", path, u->err);
    if (status == HF_OK)
        status = hf_gc_store_read(path, on_undo, u, u->err);
    if (status == HF_OK)
        status = hf_gc_batch_flush(u->batch, u->err);
    hf_gc_batch_free(u->batch);
    if (status == HF_OK)
        status = hf_gc_store_path(store, "plans", id, mark, path, u->err);
    return status == HF_OK && u->mode == HF_GC_PERFORM ? hf_gc_store_touch(path, u->err) : status;
}

enum hf_status hf_gc_history_read(struct hf_gc_store *store, const char *id,
                                  enum hf_gc_history_depth depth, struct hf_gc_history *out,
                                  struct hf_error *err)
{
    if (hf_gc_store_id_is_valid(id) && is_there(store, id, "plan"))
        return read_plan(store, id, depth, out, err);
    hf_error_set(err, HF_NOT_FOUND, "there is no plan %.40s in %s", id, store->folder);
    return HF_NOT_FOUND;
}

/* Compares only the directory's name, because the storage may be mounted at another path now. */
bool hf_gc_history_is_of(const struct hf_gc_history *plan, const char *job)
{
    const char *slash = plan->root_count > 0 && !plan->inside ? strrchr(plan->roots[0], '/') : NULL;

    return job == NULL || (slash != NULL && strcmp(slash + 1, job) == 0);
}

enum hf_status hf_gc_history_check(struct hf_gc_store *store, const char *id, struct hf_error *err)
{
    struct hf_gc_history plan;
    enum hf_status status = hf_gc_history_read(store, id, HF_GC_SUMS, &plan, err);

    if (status == HF_NOT_FOUND)
        return status;
    if (is_there(store, id, "purged"))
        return hf_error_set(err, HF_CONFLICT,
                            "the trash of %s was emptied, by `gc purge` or after trash.keep: "
                            "nothing can come back, unless the storage itself keeps backups or "
                            "older versions",
                            id);
    if (status == HF_OK && !plan.trash && plan.files > 0)
        return hf_error_set(
            err, HF_CONFLICT,
            "%s deleted its files for good, without a trash (--delete): nothing can come back, "
            "unless the storage itself keeps backups or older versions",
            id);
    return status;
}

enum hf_status hf_gc_history_undo(struct hf_gc_store *store, const char *id,
                                  enum hf_gc_history_mode mode, struct hf_gc_undone *out,
                                  struct hf_error *err)
{
    struct undoing u = {.err = err, .mode = mode};

    enum hf_status status = walk_plan(store, id, &u, "undone");
    *out = (struct hf_gc_undone){.files = u.back, .bytes = u.bytes, .taken = u.taken};
    return status;
}

struct every {
    struct hf_gc_store *store;
    struct hf_error *err;
    enum hf_gc_history_depth depth;
    hf_gc_history_visit visit;
    void *arg;
    struct hf_gc_purge *purge;
};

static enum hf_status each_plan(struct every *every, hf_gc_visit visit)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files = hf_files_folder();

    enum hf_status status = hf_gc_store_path(every->store, "plans", "", "", path, every->err);
    if (status == HF_OK)
        status = files->ops->list(files, path, false, visit, every, every->err);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

static enum hf_status on_plan(void *arg, const struct hf_gc_entry *entry)
{
    struct every *every = arg;

    if (entry->kind != HF_GC_DIRECTORY || !hf_gc_store_id_is_valid(entry->path))
        return HF_OK;
    /* A plan that is damaged or half written is left out, and does not hide the others. */
    struct hf_gc_history plan;
    return read_plan(every->store, entry->path, every->depth, &plan, every->err) == HF_OK
               ? every->visit(every->arg, &plan)
               : HF_OK;
}

enum hf_status hf_gc_history_list(struct hf_gc_store *store, enum hf_gc_history_depth depth,
                                  hf_gc_history_visit visit, void *arg, struct hf_error *err)
{
    struct every every = {.store = store, .err = err, .depth = depth, .visit = visit, .arg = arg};

    return each_plan(&every, on_plan);
}

static bool is_selected(const struct every *every, const char *id)
{
    const struct hf_gc_purge *purge = every->purge;
    struct hf_gc_history plan;
    struct hf_error ignored = {0};

    if (purge->id != NULL && strcmp(id, purge->id) != 0)
        return false;
    return purge->job == NULL ||
           (read_plan(every->store, id, HF_GC_HEADS, &plan, &ignored) == HF_OK &&
            hf_gc_history_is_of(&plan, purge->job));
}

/* Purges a plan if it is old enough, is selected, and was not purged before. */
static enum hf_status on_purge(void *arg, const struct hf_gc_entry *entry)
{
    struct every *every = arg;
    struct hf_gc_purge *purge = every->purge;
    struct undoing u = {.err = every->err, .purge = true, .mode = purge->mode};
    const char *suffix = purge->suffix != NULL ? purge->suffix : "";
    size_t size = strlen(entry->path);

    if (entry->kind != HF_GC_DIRECTORY || !hf_gc_store_id_is_valid(entry->path) ||
        is_there(every->store, entry->path, "purged") || entry->modified_ms > purge->now_ms ||
        purge->now_ms - entry->modified_ms < purge->older_ms || size < strlen(suffix) ||
        strcmp(entry->path + size - strlen(suffix), suffix) != 0 ||
        !is_selected(every, entry->path))
        return HF_OK;
    enum hf_status status = walk_plan(every->store, entry->path, &u, "purged");
    /* Of a run that was killed before it had moved a file. Others come after it. */
    if (u.is_cut)
        return HF_OK;
    purge->plans += status == HF_OK;
    purge->files += u.back;
    purge->bytes += u.bytes;
    return status;
}

enum hf_status hf_gc_history_purge(struct hf_gc_store *store, struct hf_gc_purge *purge,
                                   struct hf_error *err)
{
    struct every every = {.store = store, .err = err, .purge = purge};

    enum hf_status status = each_plan(&every, on_purge);
    if (status != HF_OK || purge->plans == 0 || purge->mode != HF_GC_PERFORM)
        return status;
    return hf_gc_store_audit(store,
                             json_pack("{s:s, s:I, s:I}", "action", "purge", "plans",
                                       (json_int_t)purge->plans, "files", (json_int_t)purge->files),
                             err);
}
