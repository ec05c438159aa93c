/* Carries out a plan in three passes over its lines: files, then `_metadata`, then
 * empty folders. While the `_metadata` of a checkpoint is there, the next sweep can
 * still tell which files belong to it, so it goes last; a run that is killed leaves
 * nothing that cannot be found again.
 *
 * On a mounted folder, each file is compared with the plan before it goes: one that was
 * written again since has another size or time, and stays. Objects in a bucket go
 * without that look. Flink never writes one twice, and asking for each would cost more
 * than deleting it. */
#include "maintenance/sweep/apply.h"

#include "backends/common/json_buf.h"
#include "maintenance/sweep/batch.h"

#include <string.h>
#include <time.h>

enum pass { PASS_FILES, PASS_METADATA, PASS_FOLDERS, PASS_COUNT };

struct applying {
    const struct hf_gc_apply *apply;
    const struct hf_gc_sweep *sweep;
    struct hf_gc_store *store;
    struct hf_gc_done *done;
    struct hf_error *err;
    enum pass pass;
    struct timespec begin;
    uint64_t paced;
    struct hf_gc_batch *batch;
    /* Folder of the file that went last, to be removed once the next file lies elsewhere;
     * "": it stays. */
    char parent[HF_GC_FILES_PATH_MAX];
};

/* The caller leaves out a file for which the answer is HF_INVALID. ".." would be
 * refused when the plan is carried out; a name that is not UTF-8 has no form in JSON. */
enum hf_status hf_gc_plan_line(FILE *file, size_t root, const struct hf_gc_entry *entry,
                               enum hf_gc_reason reason)
{
    if (strstr(entry->path, "..") != NULL)
        return HF_INVALID;
    json_auto_t *line = json_pack(
        "{s:I, s:s, s:s, s:I, s:I, s:s}", "root", (json_int_t)root, "path", entry->path, "kind",
        entry->kind == HF_GC_FILE ? "file" : "folder", "size", (json_int_t)entry->size,
        "modified_ms", (json_int_t)entry->modified_ms, "reason", hf_gc_reason_name(reason));

    if (line == NULL)
        return HF_INVALID;
    bool written = json_dumpf(line, file, JSON_COMPACT) == 0 && fputc('\n', file) != EOF;
    return written ? HF_OK : HF_FULL;
}

static enum pass pass_of(const char *path, const char *kind)
{
    const char *slash = strrchr(path, '/');

    if (strcmp(kind, "folder") == 0)
        return PASS_FOLDERS;
    return strcmp(slash != NULL ? slash + 1 : path, "_metadata") == 0 ? PASS_METADATA : PASS_FILES;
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
    struct hf_error ignored;

    if (a->parent[0] != '\0' &&
        a->sweep->files->ops->remove_folder(a->sweep->files, a->parent, &ignored) == HF_OK)
        a->done->folders++;
    a->parent[0] = '\0';
}

/* Removes the folder of the last deleted file once the next file lies elsewhere: only
 * checkpoint folders, or any folder of an ended job. In a running job's other folders
 * TaskManagers may be about to write. */
static void remove_parent(struct applying *a, const struct hf_gc_batched *item)
{
    char folder[HF_GC_FILES_PATH_MAX];
    const char *path = item->from + item->below;
    const char *slash = strrchr(path, '/');
    uint64_t id;

    if (slash == NULL || a->sweep->files->ops->flat)
        return;
    struct hf_bytes parent = {(const uint8_t *)path, (size_t)(slash - path)};
    if (!hf_gc_chk_parse(parent, &id) && a->sweep->settings.state != HF_GC_ENDED)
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
    if (status == HF_TOO_LARGE) {
        a->done->large++;
        return HF_OK;
    }
    if (status != HF_OK)
        return status;
    a->done->files++;
    a->done->bytes += item->size;
    status = hf_gc_store_audit(
        a->store,
        json_pack("{s:s, s:s, s:s, s:I, s:s}", "action", a->apply->trash ? "trash" : "delete",
                  "plan", a->apply->id, "path", item->from, "size", (json_int_t)item->size,
                  "reason", item->reason),
        err);
    remove_parent(a, item);
    return status;
}

/* Puts a file into the batch, with its place in the trash if there is to be one. */
static enum hf_status go(struct applying *a, size_t root, const char *path, char *full,
                         const json_t *line)
{
    const struct hf_gc_apply *apply = a->apply;
    char trash[HF_GC_FILES_PATH_MAX];
    struct hf_gc_batched item = {
        .from = full,
        .below = strlen(full) - strlen(path),
        .size = (uint64_t)hf_json_int(line, "size"),
    };
    enum hf_status status = HF_OK;

    snprintf(item.reason, sizeof item.reason, "%s", hf_json_text(line, "reason"));
    if (apply->trash) {
        item.to = trash;
        status = hf_gc_store_trash(a->sweep->roots[root], apply->planning->leftovers != NULL,
                                   apply->id, path, trash, a->err);
    }
    pace(a);
    return status == HF_OK ? hf_gc_batch_add(a->batch, &item, a->err) : status;
}

/* One line of the plan; most lines belong to another pass. The plan is a file on disk,
 * so its paths are checked before they are used. */
static enum hf_status on_apply(void *arg, const json_t *line)
{
    struct applying *a = arg;
    const char *path = json_string_value(json_object_get(line, "path"));
    const char *kind = hf_json_text(line, "kind");
    size_t root = (size_t)hf_json_int(line, "root");
    char full[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry now;

    if (path == NULL) /* the first line, about the plan itself */
        return HF_OK;
    if (root >= a->sweep->root_count || strstr(path, "..") != NULL)
        return hf_error_set(a->err, HF_CORRUPT,
                            "the plan names '%s', which is not a file of the job", path);
    if (pass_of(path, kind) != a->pass)
        return HF_OK;
    if (a->apply->go_on != NULL && !a->apply->go_on(a->apply->arg, a->done))
        return hf_error_set(a->err, HF_CANCELED, "asked to stop");
    enum hf_status status =
        hf_gc_path(full, a->err, "%s%s%s", a->sweep->roots[root], path[0] != '\0' ? "/" : "", path);
    if (status != HF_OK)
        return status;
    struct hf_gc_files *files = a->sweep->files;
    if (a->pass == PASS_FOLDERS) {
        status = files->ops->remove_folder(files, full, a->err);
        a->done->folders += status == HF_OK;
        return status == HF_CONFLICT ? HF_OK : status;
    }
    /* Flink writes no object twice, and asking for each would cost more than deleting it. */
    if (hf_gc_batch_is_many(a->batch))
        return go(a, root, path, full, line);
    status = files->ops->stat(files, full, &now, a->err);
    if (status == HF_NOT_FOUND)
        return HF_OK; /* deleted meanwhile, for example by Flink */
    if (status != HF_OK)
        return status;
    if (now.kind != HF_GC_FILE || now.size != (uint64_t)hf_json_int(line, "size") ||
        now.modified_ms != (uint64_t)hf_json_int(line, "modified_ms")) {
        a->done->changed++;
        return HF_OK;
    }
    return go(a, root, path, full, line);
}

/* Tries to remove the folders of an ended job. Those with something in them stay, since
 * only empty ones can be removed. */
static void remove_job(struct applying *a)
{
    static const char *const below[] = {"/shared", "/taskowned", "/dstl", ""};
    struct hf_error ignored;

    for (size_t i = 0; i < a->sweep->root_count; i++) {
        for (size_t k = 0; k < HF_COUNT_OF(below); k++) {
            char folder[HF_GC_FILES_PATH_MAX + 16];
            snprintf(folder, sizeof folder, "%s%s", a->sweep->roots[i], below[k]);
            if (a->sweep->files->ops->remove_folder(a->sweep->files, folder, &ignored) != HF_OK)
                continue; /* not empty, or not permitted: it stays */
        }
    }
}

enum hf_status hf_gc_apply(const struct hf_gc_apply *apply, struct hf_gc_done *done,
                           struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_target *target = apply->planning->target;
    struct applying a = {
        .apply = apply,
        .sweep = &target->sweep,
        .store = &target->store,
        .done = done,
        .err = err,
    };

    memset(done, 0, sizeof *done);
    /* A call takes no more files than one second may have. */
    a.batch = hf_gc_batch_new(a.sweep->files, apply->trash, true, apply->rate, on_gone, &a);
    if (a.batch == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "no memory");
    clock_gettime(CLOCK_MONOTONIC, &a.begin);
    enum hf_status status = hf_gc_store_path(a.store, "plans", apply->id, "plan", path, err);
    for (a.pass = PASS_FILES; status == HF_OK && a.pass < PASS_COUNT; a.pass++) {
        status = hf_gc_store_read(path, on_apply, &a, err);
        if (status == HF_OK)
            status = hf_gc_batch_flush(a.batch, err);
        remove_last_parent(&a);
    }
    hf_gc_batch_free(a.batch);
    if (status != HF_OK)
        return status;
    if (a.sweep->settings.state == HF_GC_ENDED)
        remove_job(&a);
    status = hf_gc_store_path(a.store, "plans", apply->id, "done", path, err);
    return status == HF_OK ? hf_gc_store_touch(path, err) : status;
}
