/* Carries out a plan in three passes: files, then `_metadata` files, then empty directories. While
 * the `_metadata` of a checkpoint exists, the next sweep can still find the checkpoint's files, so a
 * run can be killed at any point. A retention finds the files without it, and takes the `_metadata`
 * files first, so that a kill leaves no checkpoint that looks complete.
 *
 * On a mounted file system, each file is compared with the plan before it is deleted. On remote
 * storage only `_metadata` files are compared: Flink reuses no other name, and a request for each
 * object would cost more than its deletion. The CLI's permanent deletions only check that objects exist. */
#include "maintenance/executor/apply.h"

#include "backends/common/json_buf.h"
#include "base/mutant.h"
#include "maintenance/executor/batch.h"
#include "maintenance/executor/empty_directories.h"
#include "maintenance/executor/plan_file.h"
#include "maintenance/executor/plan_readers.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

enum pass { PASS_FILES, PASS_METADATA, PASS_FOLDERS, PASS_COUNT };

struct applying {
    const struct hf_gc_apply *apply;
    struct hf_gc_files *files;
    struct hf_gc_plan_head head;
    struct hf_recheck recheck;
    struct hf_gc_done *done;
    struct hf_error *err;
    enum pass pass;
    struct timespec begin;
    uint64_t paced;
    /* The `_metadata` files that the plan has seen, and that the run has not removed: their number
     * by hf_gc_plan_job_key. */
    json_t *metadata_left;
    /* The plan has a `_metadata` with a time. */
    bool has_listed_metadata;
    struct hf_gc_batch *batch;
    struct hf_empty_directories directories;
    /* The directory of the last deleted file, to be removed when the next file is elsewhere.
     * "": it is kept. */
    char parent[HF_GC_FILES_PATH_MAX];
};

static enum pass pass_of(const struct hf_gc_plan_entry *entry)
{
    if (!entry->is_file)
        return PASS_FOLDERS;
    return hf_gc_is_metadata(entry->path) ? PASS_METADATA : PASS_FILES;
}

static enum hf_status count_metadata(struct applying *a, const char *path, int change)
{
    char key[HF_GC_JOB_KEY_SIZE];
    const json_int_t left = hf_json_int(a->metadata_left, hf_gc_plan_job_key(path, key)) + change;
    const int failed = left == 0 ? json_object_del(a->metadata_left, key)
                                 : json_object_set_new(a->metadata_left, key, json_integer(left));

    return failed == 0 ? HF_OK : hf_error_set(a->err, HF_NO_MEMORY, "out of memory");
}

static void pace(struct applying *a)
{
    if (a->apply->rate == 0)
        return;
    a->paced++;
    uint64_t due_ns = a->paced * 1000000000ull / a->apply->rate;
    struct timespec until = a->begin;
    until.tv_sec += (time_t)(due_ns / 1000000000ull);
    until.tv_nsec += (long)(due_ns % 1000000000ull);
    if (until.tv_nsec >= 1000000000L) {
        until.tv_sec++;
        until.tv_nsec -= 1000000000L;
    }
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
}

/* Tries to remove the folder; one that is not empty stays, and the failure means
 * nothing. */
static void remove_last_parent(struct applying *a)
{
    /* The move of its file has copied it to the trash. */
    if (a->parent[0] != '\0')
        (void)!hf_empty_directories_add(&a->directories, a->parent, NULL, true, NULL);
    a->parent[0] = '\0';
}

/* Removes the folder of the last deleted file once the next file lies elsewhere: only
 * checkpoint folders, or any folder of an ended job. In a running job's other folders
 * TaskManagers may be about to write. */
static void remove_parent(struct applying *a, const struct hf_gc_batched *item)
{
    char folder[HF_GC_FILES_PATH_MAX];
    const char *path = item->from + item->tag;
    const char *slash = strrchr(path, '/');
    uint64_t id;

    if (slash == NULL)
        return;
    struct hf_bytes parent = {(const uint8_t *)path, (size_t)(slash - path)};
    if (!hf_gc_chk_parse(parent, &id) && !a->head.job_has_ended)
        return;
    snprintf(folder, sizeof folder, "%.*s", (int)(slash - item->from), item->from);
    if (strcmp(folder, a->parent) == 0)
        return;
    remove_last_parent(a);
    memcpy(a->parent, folder, sizeof a->parent);
}

/* What became of one file, with its line in the audit. A file that was gone already,
 * for example deleted by Flink, is not counted. */
static enum hf_status on_gone(void *arg, const struct hf_gc_batched *item, enum hf_status status,
                              struct hf_error *err)
{
    struct applying *a = arg;

    if (status == HF_NOT_FOUND)
        return HF_OK; /* deleted meanwhile, for example by Flink */
    if (status == HF_TOO_LARGE || item->has_changed) {
        a->done->large += !item->has_changed;
        a->done->changed += item->has_changed;
        return HF_OK;
    }
    if (status != HF_OK)
        return status;
    if (a->pass == PASS_METADATA && item->modified_ms != 0)
        (void)count_metadata(a, item->from + item->tag, -1);
    a->done->files++;
    a->done->bytes += item->size;
    status = hf_gc_batched_audit(a->apply->store, a->apply->id, item, err);
    remove_parent(a, item);
    return status;
}

/* A needed file that no longer exists, or was written again, is not reported as needed. */
static enum hf_status keep_needed(struct applying *a, const struct hf_gc_batched *item,
                                  const struct hf_need *need)
{
    struct hf_gc_entry now = {.size = item->size, .modified_ms = item->modified_ms};

    if (item->check != HF_GC_CHECK_NOTHING) {
        enum hf_status status = a->files->ops->stat(a->files, item->from, &now, a->err);
        if (status != HF_OK)
            return status == HF_NOT_FOUND ? HF_OK : status;
    }
    if (now.kind != HF_GC_FILE || now.size != item->size || now.modified_ms != item->modified_ms)
        a->done->changed++;
    else if (a->done->needed++ == 0)
        hf_need_text(need, a->done->needed_why, sizeof a->done->needed_why);
    return HF_OK;
}

static enum hf_status delete_file(struct applying *a, const struct hf_gc_plan_entry *entry,
                                  char *path)
{
    char trash[HF_GC_FILES_PATH_MAX];
    struct hf_gc_batched item = {.from = path,
                                 .to = a->head.trash ? trash : NULL,
                                 .tag = strlen(path) - strlen(entry->path),
                                 .size = entry->size,
                                 .modified_ms = entry->modified_ms};
    struct hf_need need;

    if (!hf_gc_batch_is_many(a->batch) || (a->pass == PASS_METADATA && entry->modified_ms != 0))
        item.check = HF_GC_CHECK_UNCHANGED;
    pace(a);
    enum hf_status status = hf_recheck_file(&a->recheck, path, &need, a->err);
    if (status != HF_OK)
        return status;
    if (need.kind != HF_NOT_NEEDED)
        return keep_needed(a, &item, &need);
    /* A bucket confirms the deletion of a missing object, which would count as freed. */
    if (item.check == HF_GC_CHECK_NOTHING && !a->head.trash && a->files->ops->flat)
        item.check = HF_GC_CHECK_EXISTS;
    snprintf(item.reason, sizeof item.reason, "%s", entry->reason);
    if (a->head.trash)
        status = hf_gc_store_trash(a->head.roots[entry->root], a->head.inside, a->apply->id,
                                   entry->path, trash, a->err);
    return status == HF_OK ? hf_gc_batch_add(a->batch, &item, a->err) : status;
}

/* `below` is "" for the root itself. */
static enum hf_status remove_directory(struct applying *a, size_t root, const char *below,
                                       bool is_optional)
{
    char path[HF_GC_FILES_PATH_MAX];
    char trash[HF_GC_FILES_PATH_MAX];

    enum hf_status status =
        hf_gc_path(path, a->err, "%s%s%s", a->head.roots[root], below[0] != '\0' ? "/" : "", below);
    if (status == HF_OK)
        status = hf_gc_store_trash(a->head.roots[root], a->head.inside, a->apply->id, below, trash,
                                   a->err);
    if (status != HF_OK)
        return status;
    return hf_empty_directories_add(&a->directories, path, a->head.trash ? trash : NULL,
                                    is_optional, a->err);
}

static enum hf_status on_entry(void *arg, const struct hf_gc_plan_entry *entry)
{
    struct applying *a = arg;
    char path[HF_GC_FILES_PATH_MAX];

    if (pass_of(entry) != a->pass)
        return HF_OK;
    if (a->apply->go_on != NULL && !a->apply->go_on(a->apply->arg, a->done))
        return hf_error_set(a->err, HF_CANCELED, "cancelled on request");
    if (!entry->is_file)
        return remove_directory(a, entry->root, entry->path, false);
    enum hf_status status = hf_gc_path(path, a->err, "%s%s%s", a->head.roots[entry->root],
                                       entry->path[0] != '\0' ? "/" : "", entry->path);
    return status == HF_OK ? delete_file(a, entry, path) : status;
}

/* Tries to remove the folders of an ended job. Those with something in them stay, since
 * only empty ones can be removed. */
static void remove_job(struct applying *a)
{
    static const char *const below[] = {"shared", "taskowned", "dstl", ""};

    for (size_t i = 0; i < a->head.root_count; i++) {
        for (size_t k = 0; k < HF_COUNT_OF(below); k++)
            (void)!remove_directory(a, i, below[k], true);
    }
    (void)!hf_empty_directories_flush(&a->directories, NULL);
}

/* A plan never has files of a complete checkpoint without that checkpoint's `_metadata`. */
static enum hf_status find_metadata(void *arg, const struct hf_gc_plan_entry *entry)
{
    struct applying *a = arg;

    a->recheck.affects_pins |= pass_of(entry) == PASS_METADATA;
    if (pass_of(entry) != PASS_METADATA || entry->modified_ms == 0)
        return HF_OK;
    a->has_listed_metadata = true;
    return count_metadata(a, entry->path, 1);
}

static enum hf_status set_mark(const struct applying *a, const char *mark, const char *content)
{
    const struct hf_gc_store *store = a->apply->store;
    const struct hf_gc_plan_state copies = {
        .is_local = true, .is_remote = a->head.trash && hf_gc_store_is_remote(store)};

    return hf_gc_plan_set_mark(store, a->apply->id, &copies, mark, content, a->err);
}

/* Later runs must distinguish a removed checkpoint from a claimed one (maintenance/sweep/claims.h). */
static enum hf_status record_metadata_pass(struct applying *a)
{
    if (json_object_size(a->metadata_left) > 0) {
        /* The files of such a checkpoint may have been claimed, so they are checked again. */
        a->done->has_skipped_checkpoint = true;
        hf_recheck_release(&a->recheck);
        hf_auto_buf struct hf_buf jobs = HF_BUF(SIZE_MAX / 2);
        const bool has_jobs =
            hf_json_append(&jobs, a->metadata_left, JSON_COMPACT) && hf_buf_append_u8(&jobs, 0);
        return set_mark(a, "metadata-skipped", has_jobs ? (const char *)jobs.data : "");
    }
    return a->has_listed_metadata ? set_mark(a, "metadata-done", "") : HF_OK;
}

static enum hf_status run_passes(struct applying *a)
{
    static const enum pass orders[2][PASS_COUNT] = {{PASS_FILES, PASS_METADATA, PASS_FOLDERS},
                                                    {PASS_METADATA, PASS_FILES, PASS_FOLDERS}};
    const enum pass *order = orders[a->head.is_tree && !HF_MUTANT(retention_takes_metadata_last)];
    const struct hf_gc_apply *apply = a->apply;
    enum hf_status status = HF_OK;

    /* A request has no more files than the rate allows in one second. */
    a->batch = hf_gc_batch_new(a->files, a->head.trash, true, apply->rate, on_gone, a);
    if (a->batch == NULL)
        return hf_error_set(a->err, HF_NO_MEMORY, "out of memory");
    clock_gettime(CLOCK_MONOTONIC, &a->begin);
    for (size_t i = 0; status == HF_OK && i < PASS_COUNT; i++) {
        a->pass = order[i];
        status = hf_gc_plan_read(apply->store, apply->id, &a->head, on_entry, a, a->err);
        if (status == HF_OK)
            status = hf_gc_batch_flush(a->batch, a->err);
        if (status == HF_OK && a->pass == PASS_METADATA)
            status = record_metadata_pass(a);
        remove_last_parent(a);
        enum hf_status removed =
            hf_empty_directories_flush(&a->directories, status == HF_OK ? a->err : NULL);
        status = status == HF_OK ? removed : status;
    }
    a->done->folders = a->directories.removed;
    hf_gc_batch_free(a->batch);
    return status;
}

enum hf_status hf_gc_apply(const struct hf_gc_apply *apply, struct hf_gc_done *done,
                           struct hf_error *err)
{
    struct hf_gc_store *store = apply->store;
    const char *directories[HF_GC_ROOTS_MAX];
    json_auto_t *metadata_left = json_object();
    struct applying a = {
        .metadata_left = metadata_left,
        .apply = apply,
        .files = store->files,
        .directories = {.files = store->files},
        .recheck = {.sources = apply->sources,
                    .store = store,
                    .id = apply->id,
                    .uri = apply->uri,
                    .directories = directories},
        .done = done,
        .err = err,
    };
    char count[64];

    memset(done, 0, sizeof *done);
    enum hf_status status = hf_gc_plan_read(store, apply->id, &a.head, find_metadata, &a, err);
    if (status == HF_OK && a.head.trash)
        status = hf_gc_plan_publish(store, apply->id, err);
    if (status == HF_OK)
        status = hf_plan_readers_limit(store, apply->id, err);
    if (status != HF_OK)
        return status;
    for (size_t i = 0; i < a.head.root_count; i++)
        directories[a.recheck.directory_count++] = a.head.roots[i];
    a.recheck.job = a.head.inside ? NULL : strrchr(a.head.roots[0], '/') + 1;
    status = run_passes(&a);
    hf_recheck_release(&a.recheck);
    if (status != HF_OK)
        return status;
    if (a.head.job_has_ended)
        remove_job(&a);
    snprintf(count, sizeof count, "{\"files\":%" PRIu64 ",\"bytes\":%" PRIu64 "}\n", done->files,
             done->bytes);
    return set_mark(&a, "done", count);
}

enum hf_status hf_gc_remove_empty_directory(struct hf_gc_files *files, const char *path,
                                            struct hf_error *err)
{
    struct hf_gc_entry entry;
    enum hf_status status = files->ops->stat(files, path, &entry, err);

    /* HDFS has one call that removes files and directories. */
    if (status == HF_OK && entry.kind != HF_GC_DIRECTORY)
        return hf_error_set(err, HF_CONFLICT, "%s is not a directory", path);
    return status == HF_OK || status == HF_NOT_FOUND
               ? files->ops->destructive->remove_folder(files, path, err)
               : status;
}
