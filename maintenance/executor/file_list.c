/* The files are grouped by directory. Each directory gets its own plan under the run's ID. */
#include "maintenance/executor/file_list.h"

#include "backends/common/json_buf.h"
#include "base/date.h"
#include "base/memory.h"
#include "base/mutant.h"
#include "base/uri.h"
#include "maintenance/executor/batch.h"
#include "maintenance/executor/history.h"
#include "maintenance/executor/pins.h"
#include "maintenance/storage/access.h"
#include "maintenance/storage/destructive.h"
#include "maintenance/storage/files_folder.h"

#include <string.h>

enum { CONTENT_MAX = 1024 * 1024 * 1024 }; /* of a plan, or of a file that is replaced */

struct location {
    struct hf_gc_files *files;
    char path[HF_GC_FILES_PATH_MAX];
    /* The length of the prefix of `path` that is the directory of `.holdfast`. */
    size_t base;
};

static size_t default_base(const char *path)
{
    size_t size = strlen(path);

    if (hf_gc_path_job(HF_BYTES_OF_STRING(path), &size) && size > 1)
        return size - 1;
    size = (size_t)(strrchr(path, '/') - path);
    const char *slash = memrchr(path, '/', size);
    return slash != NULL && slash != path ? (size_t)(slash - path) : size;
}

static enum hf_status locate(const struct hf_executor_run *run, const struct hf_executor_file *file,
                             struct location *out, struct hf_error *err)
{
    struct hf_files_by_uri *storages = run->sources.storages;
    char directory[HF_GC_FILES_PATH_MAX];
    struct hf_gc_files *files;

    enum hf_status status = hf_files_by_uri_find(storages, file->uri, &out->files, out->path, err);
    if (status != HF_OK)
        return status;
    out->base = default_base(out->path);
    if (!hf_gc_store_id_is_valid(run->id) || strstr(out->path + out->base, "..") != NULL)
        return hf_error_set(err, HF_INVALID, "run %.40s cannot change %.300s: invalid name",
                            run->id, file->uri);
    if (file->directory == NULL)
        return HF_OK;
    status = hf_files_by_uri_find_to_list(storages, file->directory, &files, directory, err);
    if (status != HF_OK)
        return status;
    size_t size = hf_path_size(directory, 0);
    if (files == out->files && strncmp(out->path, directory, size) == 0 && out->path[size] == '/')
        out->base = size;
    return HF_OK; /* otherwise a symbolic link leads out of the directory */
}

static void store_init(struct hf_gc_store *store, const struct location *at)
{
    hf_gc_store_init(store, at->path);
    store->files = at->files;
    snprintf(store->home, sizeof store->home, "%.*s/.holdfast", (int)at->base, at->path);
    snprintf(store->folder, sizeof store->folder, "%s",
             hf_gc_store_is_remote(store) ? "" : store->home);
}

static enum hf_status store_open(const struct hf_executor_run *run, struct hf_gc_store *store,
                                 struct hf_error *err)
{
    if (store->folder[0] != '\0')
        return hf_gc_store_open(store, err);
    store->audit = run->audit != NULL ? run->audit->audit : NULL;
    return HF_OK;
}

static void store_close(struct hf_gc_store *store)
{
    if (store->folder[0] == '\0')
        store->audit = NULL; /* borrowed */
    hf_gc_store_close(store);
}

/* *out is HF_EXECUTOR_PENDING if the file is the expected one. */
static enum hf_status compare(const struct hf_executor_file *file, const struct location *at,
                              struct hf_gc_entry *entry, enum hf_executor_outcome *out,
                              struct hf_error *err)
{
    char digest[HF_DIGEST_SIZE] = "";
    enum hf_status status = at->files->ops->stat(at->files, at->path, entry, err);

    if (status == HF_OK && entry->kind == HF_GC_FILE && file->digest != NULL)
        status = hf_files_digest(at->files, at->path, digest, err);
    *out = status == HF_NOT_FOUND ? HF_EXECUTOR_ABSENT : HF_EXECUTOR_PENDING;
    if (status != HF_OK)
        return status == HF_NOT_FOUND ? HF_OK : status;
    bool is_same = file->digest != NULL
                       ? strcmp(digest, file->digest) == 0
                       : entry->size == file->size && entry->modified_ms == file->modified_ms;
    if (entry->kind != HF_GC_FILE || (!is_same && !HF_MUTANT(executor_ignores_changes)))
        *out = HF_EXECUTOR_CHANGED;
    return HF_OK;
}

/* ---------------------------------------------------------------------------- groups */

/* The files of one directory. */
struct group {
    struct hf_gc_store store;
    char directory[HF_GC_FILES_PATH_MAX];
    size_t *members; /* indexes */
    size_t count;
};

typedef enum hf_status (*group_visit)(void *arg, struct group *group);

static enum hf_status each_group(const struct hf_executor_run *run,
                                 const struct hf_executor_file *files, size_t count,
                                 group_visit visit, void *arg, struct hf_error *err)
{
    hf_auto_free bool *is_taken = hf_calloc(count + 1, sizeof *is_taken);
    hf_auto_free size_t *members = hf_calloc(count + 1, sizeof *members);
    struct group group = {.members = members};
    struct location at;

    if (is_taken == NULL || members == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    for (size_t first = 0; first < count; first++) {
        group.count = 0;
        for (size_t i = first; !is_taken[first] && i < count; i++) {
            enum hf_status status = is_taken[i] ? HF_EXISTS : locate(run, &files[i], &at, err);
            if (status == HF_EXISTS)
                continue;
            if (status != HF_OK)
                return status;
            if (group.count == 0) {
                store_init(&group.store, &at);
                snprintf(group.directory, sizeof group.directory, "%.*s", (int)at.base, at.path);
            }
            if (at.files == group.store.files && at.base == strlen(group.directory) &&
                strncmp(at.path, group.directory, at.base) == 0)
                members[group.count++] = i;
        }
        if (group.count == 0)
            continue;
        for (size_t i = 0; i < group.count; i++)
            is_taken[members[i]] = true;
        enum hf_status status = visit(arg, &group);
        store_close(&group.store);
        if (status != HF_OK)
            return status;
    }
    return HF_OK;
}

/* ---------------------------------------------------------------------------- trash */

struct trashing {
    const struct hf_executor_run *run;
    struct hf_executor_file *files;
    /* What each file was like when it was compared. */
    struct hf_gc_entry *entries;
    struct group *group;
    struct hf_executor_result *result;
    struct hf_error *err;
};

static void keep(struct trashing *t, struct hf_executor_file *file,
                 enum hf_executor_outcome outcome, const char *why)
{
    file->outcome = outcome;
    if (t->result->kept++ == 0)
        snprintf(t->result->kept_why, sizeof t->result->kept_why, "%.250s: %s", file->uri, why);
}

static void count_done(struct trashing *t, size_t index)
{
    t->files[index].outcome = HF_EXECUTOR_DONE;
    t->result->files++;
    t->result->bytes += t->entries[index].size;
}

static enum hf_status compare_member(void *arg, size_t member, struct hf_error *err)
{
    struct trashing *t = arg;
    size_t i = t->group->members[member];
    struct location at;

    enum hf_status status = locate(t->run, &t->files[i], &at, err);
    if (status == HF_OK)
        status = compare(&t->files[i], &at, &t->entries[i], &t->files[i].outcome, err);
    t->entries[i].path = NULL;
    return status;
}

static enum hf_status compare_group(struct trashing *t, size_t *out_pending)
{
    const struct group *group = t->group;
    enum hf_status status =
        hf_gc_files_each(group->store.files, group->count, compare_member, t, t->err);

    *out_pending = 0;
    for (size_t k = 0; k < group->count; k++) {
        struct hf_executor_file *file = &t->files[group->members[k]];
        if (file->outcome == HF_EXECUTOR_CHANGED)
            keep(t, file, HF_EXECUTOR_CHANGED, "it has changed");
        *out_pending += file->outcome == HF_EXECUTOR_PENDING;
    }
    return status;
}

static enum hf_status on_planned(void *arg, const struct hf_gc_plan_entry *entry)
{
    return json_object_set_new(arg, entry->path, json_true()) == 0 ? HF_OK : HF_NO_MEMORY;
}

static bool add_line(struct hf_buf *lines, json_t *line)
{
    bool is_added =
        line != NULL && hf_json_append(lines, line, JSON_COMPACT) && hf_buf_append_u8(lines, '\n');

    json_decref(line);
    return is_added;
}

static json_t *head_of(const struct hf_executor_run *run, const struct group *group)
{
    char created[HF_GC_TIME_SIZE];

    hf_date_text(hf_clock_wall_ms(), HF_DATE_RFC3339, created, sizeof created);
    return json_pack("{s:s, s:s, s:[s], s:b, s:b}", "plan", run->id, "created", created, "roots",
                     group->directory[0] != '\0' ? group->directory : "/", "trash", true, "inside",
                     true);
}

/* Adds the pending files that an earlier attempt has not recorded. */
static enum hf_status write_plan(struct trashing *t)
{
    const struct hf_executor_run *run = t->run;
    const struct group *group = t->group;
    hf_auto_buf struct hf_buf lines = HF_BUF(CONTENT_MAX);
    json_auto_t *planned = json_object();
    struct hf_gc_plan_state state;
    struct hf_gc_plan_head head;
    struct location at;
    bool is_written = true;

    enum hf_status status = hf_gc_plan_state(&group->store, run->id, false, &state, t->err);
    if (status != HF_OK)
        return status;
    if (state.undone || state.purging || state.purged)
        return hf_error_set(t->err, HF_CONFLICT, "run %s was already %s in %.300s", run->id,
                            state.undone ? "undone" : "purged", group->directory);
    if (state.is_local || state.is_remote)
        status = hf_gc_plan_read(&group->store, run->id, &head, on_planned, planned, t->err);
    else
        is_written = add_line(&lines, head_of(run, group));
    for (size_t k = 0; status == HF_OK && is_written && k < group->count; k++) {
        size_t i = group->members[k];
        status = locate(run, &t->files[i], &at, t->err);
        if (status != HF_OK || t->files[i].outcome != HF_EXECUTOR_PENDING ||
            json_object_get(planned, at.path + at.base + 1) != NULL)
            continue;
        json_object_set_new(planned, at.path + at.base + 1, json_true());
        is_written = add_line(
            &lines,
            json_pack("{s:i, s:s, s:s, s:I, s:I, s:s}", "root", 0, "path", at.path + at.base + 1,
                      "kind", "file", "size", (json_int_t)t->entries[i].size, "modified_ms",
                      (json_int_t)t->entries[i].modified_ms, "reason", run->reason));
    }
    if (!is_written)
        return hf_error_set(t->err, HF_INVALID,
                            "cannot write plan %s: a name is not UTF-8, or out of memory", run->id);
    return status == HF_OK && lines.size > 0
               ? hf_gc_plan_append(&group->store, run->id, hf_buf_bytes(&lines), t->err)
               : status;
}

static enum hf_status on_trashed(void *arg, const struct hf_gc_batched *item, enum hf_status status,
                                 struct hf_error *err)
{
    struct trashing *t = arg;
    struct hf_executor_file *file = &t->files[item->tag];

    if (status == HF_NOT_FOUND)
        file->outcome = HF_EXECUTOR_ABSENT;
    if (status == HF_TOO_LARGE)
        keep(t, file, HF_EXECUTOR_TOO_LARGE, "it is too large to copy to the trash");
    if (status != HF_OK)
        return file->outcome != HF_EXECUTOR_PENDING ? HF_OK : status;
    count_done(t, item->tag);
    return hf_gc_batched_audit(&t->group->store, t->run->id, item, err);
}

static enum hf_status trash_file(struct trashing *t, struct hf_recheck *recheck,
                                 struct hf_gc_batch *batch, size_t index)
{
    char trash[HF_GC_FILES_PATH_MAX];
    char why[HF_ERROR_TEXT_MAX];
    struct location at;
    struct hf_need need;

    enum hf_status status = locate(t->run, &t->files[index], &at, t->err);
    if (status == HF_OK)
        status = hf_recheck_file(recheck, at.path, &need, t->err);
    if (status != HF_OK)
        return status;
    if (need.kind != HF_NOT_NEEDED) {
        keep(t, &t->files[index], HF_EXECUTOR_NEEDED, hf_need_text(&need, why, sizeof why));
        return HF_OK;
    }
    if (t->run->dry_run) {
        count_done(t, index);
        return HF_OK;
    }
    struct hf_gc_batched item = {.from = at.path,
                                 .to = t->run->is_archived ? NULL : trash,
                                 .tag = index,
                                 .size = t->entries[index].size};
    snprintf(item.reason, sizeof item.reason, "%s", t->run->reason);
    status = hf_gc_store_trash(t->group->directory, true, t->run->id, at.path + at.base + 1, trash,
                               t->err);
    return status == HF_OK ? hf_gc_batch_add(batch, &item, t->err) : status;
}

/* `directory` points to the group's directory, and must outlive the recheck. */
static struct hf_recheck recheck_of(const struct trashing *t, const char *const *directory)
{
    return (struct hf_recheck){.sources = t->run->sources,
                               .store = &t->group->store,
                               .id = t->run->id,
                               .uri = t->files[t->group->members[0]].uri,
                               .directories = directory,
                               .directory_count = 1,
                               .affects_pins = true,
                               .covers_many_jobs = !t->run->is_mirror,
                               .has_no_misplaced_files = t->run->is_mirror,
                               .searches_storage = t->run->is_mirror,
                               .dry_run = t->run->dry_run};
}

static enum hf_status trash_pending(struct trashing *t)
{
    const struct group *group = t->group;
    const char *directory = group->directory;
    struct hf_recheck recheck = recheck_of(t, &directory);
    struct hf_gc_batch *batch =
        hf_gc_batch_new(group->store.files, !t->run->is_archived, false, 0, on_trashed, t);
    enum hf_status status = HF_OK;

    if (batch == NULL)
        return hf_error_set(t->err, HF_NO_MEMORY, "out of memory");
    for (int pass = 0; status == HF_OK && pass < 2; pass++) {
        for (size_t k = 0; status == HF_OK && k < group->count; k++) {
            const struct hf_executor_file *file = &t->files[group->members[k]];
            if (file->outcome == HF_EXECUTOR_PENDING && hf_gc_is_metadata(file->uri) == (pass == 1))
                status = trash_file(t, &recheck, batch, group->members[k]);
        }
        if (status == HF_OK)
            status = hf_gc_batch_flush(batch, t->err);
    }
    hf_gc_batch_free(batch);
    hf_recheck_release(&recheck);
    return status;
}

static bool has_directory(const struct hf_gc_store *store)
{
    struct hf_gc_entry entry;

    return store->folder[0] != '\0' &&
           store->files->ops->stat(store->files, store->folder, &entry, NULL) != HF_NOT_FOUND;
}

/* NULL: the group has no `_metadata`. */
static const char *metadata_mark(const struct trashing *t)
{
    const char *mark = NULL;

    for (size_t k = 0; k < t->group->count; k++) {
        const struct hf_executor_file *file = &t->files[t->group->members[k]];
        if (!hf_gc_is_metadata(file->uri))
            continue;
        if (file->outcome != HF_EXECUTOR_DONE)
            return "metadata-skipped";
        mark = "metadata-done";
    }
    return mark;
}

static enum hf_status trash_group(void *arg, struct group *group)
{
    struct trashing *t = arg;
    bool has_plan = !t->run->dry_run && !t->run->is_archived;
    bool is_remote = hf_gc_store_is_remote(&group->store);
    size_t pending;

    t->group = group;
    enum hf_status status = compare_group(t, &pending);
    if (status != HF_OK || pending == 0)
        return status;
    if (t->run->is_archived && !has_directory(&group->store))
        group->store.folder[0] = '\0'; /* there is no lock to take, and no pin */
    if (!t->run->dry_run)
        status = store_open(t->run, &group->store, t->err);
    if (status == HF_OK && has_plan)
        status = write_plan(t);
    if (status == HF_OK)
        status = trash_pending(t);
    if (status != HF_OK || !has_plan)
        return status;
    const struct hf_gc_plan_state copies = {.is_local = !is_remote, .is_remote = is_remote};
    const char *mark = metadata_mark(t);
    if (mark != NULL)
        status = hf_gc_plan_set_mark(&group->store, t->run->id, &copies, mark, "", t->err);
    return status == HF_OK
               ? hf_gc_plan_set_mark(&group->store, t->run->id, &copies, "done", "", t->err)
               : status;
}

enum hf_status hf_executor_trash(const struct hf_executor_run *run, struct hf_executor_file *files,
                                 size_t count, struct hf_executor_result *out, struct hf_error *err)
{
    hf_auto_free struct hf_gc_entry *entries = hf_calloc(count + 1, sizeof *entries);
    struct trashing t = {run, files, entries, NULL, out, err};

    memset(out, 0, sizeof *out);
    for (size_t i = 0; i < count; i++)
        files[i].outcome = HF_EXECUTOR_PENDING;
    if (entries == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    return each_group(run, files, count, trash_group, &t, err);
}

static enum hf_status recheck_group(void *arg, struct group *group)
{
    struct trashing *t = arg;
    const char *directory = group->directory;
    char why[HF_ERROR_TEXT_MAX];
    enum hf_status status = HF_OK;
    struct location at;

    t->group = group;
    struct hf_recheck recheck = recheck_of(t, &directory);
    for (size_t k = 0; status == HF_OK && k < group->count; k++) {
        const struct hf_executor_file *file = &t->files[group->members[k]];
        struct hf_need need = {.kind = HF_NOT_NEEDED};
        if (file->outcome != HF_EXECUTOR_DONE)
            continue;
        status = locate(t->run, file, &at, t->err);
        if (status == HF_OK)
            status = hf_recheck_file(&recheck, at.path, &need, t->err);
        if (status == HF_OK && need.kind != HF_NOT_NEEDED)
            status = hf_error_set(t->err, HF_CONFLICT, "%.250s is needed again: %s", file->uri,
                                  hf_need_text(&need, why, sizeof why));
    }
    hf_recheck_release(&recheck);
    return status;
}

enum hf_status hf_executor_recheck(const struct hf_executor_run *run,
                                   struct hf_executor_file *files, size_t count,
                                   struct hf_error *err)
{
    struct hf_executor_run reading = *run;
    struct trashing t = {.run = &reading, .files = files, .err = err};

    reading.dry_run = true;
    return each_group(&reading, files, count, recheck_group, &t, err);
}

enum hf_status hf_executor_begin(const struct hf_executor_run *run, const char *directory,
                                 const char *name, const char *content, struct hf_error *err)
{
    hf_auto_buf struct hf_buf lines = HF_BUF(CONTENT_MAX);
    char uri[HF_GC_FILES_PATH_MAX];
    struct group group = {.count = 0};
    struct location at;

    enum hf_status status = hf_gc_path_in(uri, err, directory, "x");
    if (status == HF_OK)
        status = locate(run, &(struct hf_executor_file){.uri = uri}, &at, err);
    if (status != HF_OK)
        return status;
    at.base = strlen(at.path) - strlen("/x");
    store_init(&group.store, &at);
    snprintf(group.directory, sizeof group.directory, "%.*s", (int)at.base, at.path);
    const bool is_remote = hf_gc_store_is_remote(&group.store);
    const struct hf_gc_plan_state copies = {.is_local = !is_remote, .is_remote = is_remote};
    json_t *head = head_of(run, &group);
    json_object_set_new(head, "tree", json_true());
    status = add_line(&lines, head) ? store_open(run, &group.store, err)
                                    : hf_error_set(err, HF_NO_MEMORY, "out of memory");
    if (status == HF_OK)
        status = hf_gc_plan_append(&group.store, run->id, hf_buf_bytes(&lines), err);
    if (status == HF_OK && content != NULL)
        status = hf_gc_plan_set_mark(&group.store, run->id, &copies, name, content, err);
    store_close(&group.store);
    return status;
}

struct restoring {
    const struct hf_executor_run *run;
    uint64_t files;
    struct hf_error *err;
};

static enum hf_status restore_group(void *arg, struct group *group)
{
    struct restoring *r = arg;
    struct hf_gc_undone undone = {0};

    enum hf_status status = hf_gc_history_check(&group->store, r->run->id, r->err);
    if (status == HF_NOT_FOUND)
        return HF_OK;
    if (status == HF_OK && !r->run->dry_run)
        status = store_open(r->run, &group->store, r->err);
    if (status == HF_OK)
        status = hf_gc_history_undo(&group->store, r->run->sources.storages, r->run->id,
                                    r->run->dry_run ? HF_GC_COUNT : HF_GC_PERFORM, &undone, r->err);
    r->files += undone.files;
    return status == HF_OK ? hf_gc_undone_check(&undone, r->err) : status;
}

enum hf_status hf_executor_restore(const struct hf_executor_run *run,
                                   const struct hf_executor_file *files, size_t count,
                                   uint64_t *out_restored, struct hf_error *err)
{
    struct restoring restoring = {run, 0, err};
    enum hf_status status = each_group(run, files, count, restore_group, &restoring, err);

    *out_restored = restoring.files;
    return status;
}

/* ---------------------------------------------------------------------------- replace */

struct replacing {
    const struct hf_executor_run *run;
    struct location at;
    char saved[HF_GC_FILES_PATH_MAX];
    struct hf_error *err;
};

static enum hf_status replacing_init(struct replacing *r, const struct hf_executor_file *file)
{
    enum hf_status status = locate(r->run, file, &r->at, r->err);

    return status == HF_OK
               ? hf_gc_path(r->saved, r->err, "%.*s/.holdfast/replaced/%s%s", (int)r->at.base,
                            r->at.path, r->run->id, r->at.path + r->at.base)
               : status;
}

/* Reads the file. Unless it already has `content`, it must be the expected file. */
static enum hf_status read_expected(struct replacing *r, const struct hf_executor_file *file,
                                    struct hf_bytes content, struct hf_buf *current)
{
    enum hf_executor_outcome outcome;
    struct hf_gc_entry entry;

    enum hf_status status = hf_files_read(r->at.files, r->at.path, current, r->err);
    if (status != HF_OK || hf_bytes_equal(hf_buf_bytes(current), content))
        return status;
    status = compare(file, &r->at, &entry, &outcome, r->err);
    if (status == HF_OK && outcome != HF_EXECUTOR_PENDING)
        return hf_error_set(r->err, HF_CONFLICT, "%.300s has changed, so it was not replaced",
                            file->uri);
    return status;
}

/* save: the content to save first; NULL: none. */
static enum hf_status overwrite(struct replacing *r, const char *action, const struct hf_buf *save,
                                struct hf_bytes content)
{
    struct hf_gc_files *files = r->at.files;
    char staged[HF_GC_FILES_PATH_MAX + 8];
    struct hf_file_access access;
    struct hf_gc_store store;

    snprintf(staged, sizeof staged, "%s.new", r->saved);
    store_init(&store, &r->at);
    enum hf_status status = store_open(r->run, &store, r->err);
    if (status == HF_OK)
        status = hf_access_get(files, r->at.path, &access, r->err);
    /* The copy of an earlier attempt is written again, because a purge counts from its time. */
    if (status == HF_OK && save != NULL)
        status = files->ops->destructive->remove(files, r->saved, r->err);
    if (status == HF_OK && save != NULL)
        status = hf_access_create(files, r->saved, hf_buf_bytes(save), &access, r->err);
    if (status == HF_OK)
        status = hf_pin_survive_rewrite(files, r->at.path, r->err);
    if (status == HF_OK)
        status = files->ops->destructive->remove(
            files, HF_MUTANT(replace_removes_first) ? r->at.path : staged, r->err);
    if (status == HF_OK)
        status = hf_access_create(files, staged, content, &access, r->err);
    if (status == HF_OK)
        status = files->ops->destructive->overwrite(
            files, &(struct hf_gc_move){staged, r->at.path, content.size, 0}, r->err);
    if (status == HF_OK)
        status = hf_gc_store_audit(
            &store,
            json_pack("{s:s, s:s, s:s}", "action", action, "plan", r->run->id, "path", r->at.path),
            r->err);
    store_close(&store);
    return status;
}

enum hf_status hf_executor_replace(const struct hf_executor_run *run,
                                   const struct hf_executor_file *file, struct hf_bytes content,
                                   struct hf_error *err)
{
    struct replacing r = {.run = run, .err = err};
    hf_auto_buf struct hf_buf current = HF_BUF(CONTENT_MAX);

    enum hf_status status = replacing_init(&r, file);
    if (status == HF_OK)
        status = read_expected(&r, file, content, &current);
    if (status != HF_OK || run->dry_run || hf_bytes_equal(hf_buf_bytes(&current), content))
        return status;
    return overwrite(&r, "replace", &current, content);
}

enum hf_status hf_executor_check_replace(const struct hf_executor_run *run,
                                         const struct hf_executor_file *file, struct hf_error *err)
{
    struct replacing r = {.run = run, .err = err};

    enum hf_status status = replacing_init(&r, file);
    if (status != HF_OK || r.at.files != hf_files_folder())
        return status;
    status = hf_files_folder_check_create(r.saved, err);
    return status == HF_OK ? hf_files_folder_check_overwrite(r.at.path, err) : status;
}

enum hf_status hf_executor_revert(const struct hf_executor_run *run,
                                  const struct hf_executor_file *file, struct hf_error *err)
{
    struct replacing r = {.run = run, .err = err};
    hf_auto_buf struct hf_buf saved = HF_BUF(CONTENT_MAX);
    hf_auto_buf struct hf_buf current = HF_BUF(CONTENT_MAX);

    enum hf_status status = replacing_init(&r, file);
    if (status == HF_OK)
        status = hf_files_read(r.at.files, r.saved, &saved, err);
    if (status == HF_OK)
        status = read_expected(&r, file, hf_buf_bytes(&saved), &current);
    if (status != HF_OK || run->dry_run ||
        hf_bytes_equal(hf_buf_bytes(&current), hf_buf_bytes(&saved)))
        return status;
    return overwrite(&r, "revert", NULL, hf_buf_bytes(&saved));
}
