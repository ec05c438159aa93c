#include "maintenance/executor/missed_claims.h"

#include "backends/common/json_buf.h"

#include <string.h>

struct checking {
    struct hf_gc_files *files;
    const struct hf_gc_history *run;
    /* The path of a vanished `_metadata`, by its owner. */
    json_t *vanished;
    struct hf_gc_held *held;
    struct hf_error *err;
};

/* Writes the file's path, and returns its owner there: the name of a savepoint, or else the job's ID, which the
 * path of a changelog has too. Empty: it has none. */
static struct hf_bytes locate(const struct checking *c, const struct hf_gc_plan_entry *entry,
                              char path[HF_GC_FILES_PATH_MAX])
{
    const char *root = c->run->head.roots[entry->root];

    if (!entry->is_file || (entry->root > 0 && root[0] == '\0') ||
        hf_gc_path_in(path, NULL, root, entry->path) != HF_OK)
        return (struct hf_bytes){0};
    const char *end = strrchr(path, '/');
    const char *parent = memrchr(path, '/', (size_t)(end - path));
    size_t at = strlen(path);
    if (parent != NULL && strncmp(parent, "/savepoint-", 11) == 0)
        return (struct hf_bytes){(const uint8_t *)parent, (size_t)(end - parent)};
    const bool has_job = hf_gc_path_job(HF_BYTES_OF_STRING(path), &at);
    return (struct hf_bytes){(const uint8_t *)path + at, has_job ? HF_GC_JOB_SIZE : 0};
}

static enum hf_status find_in_trash(const struct checking *c, const struct hf_gc_plan_entry *entry)
{
    const struct hf_gc_plan_head *head = &c->run->head;
    char trash[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry found;

    const enum hf_status status = hf_gc_store_trash(head->roots[entry->root], head->inside,
                                                    c->run->id, entry->path, trash, c->err);
    return status == HF_OK ? c->files->ops->stat(c->files, trash, &found, c->err) : status;
}

static enum hf_status add_if_vanished(void *arg, const struct hf_gc_plan_entry *entry)
{
    const struct checking *c = arg;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry found;
    const struct hf_bytes owner = locate(c, entry, path);

    if (!hf_gc_is_metadata(entry->path) || entry->modified_ms == 0 || owner.size == 0)
        return HF_OK;
    enum hf_status status = find_in_trash(c, entry);
    if (status == HF_NOT_FOUND)
        status = c->files->ops->stat(c->files, path, &found, c->err);
    if (status != HF_NOT_FOUND)
        return status;
    return json_object_setn_new_nocheck(c->vanished, (const char *)owner.data, owner.size,
                                        json_string_nocheck(path)) == 0
               ? HF_OK
               : hf_error_set(c->err, HF_NO_MEMORY, "out of memory");
}

static enum hf_status stop_at_claimable(void *arg, const struct hf_gc_plan_entry *entry)
{
    const struct checking *c = arg;
    struct hf_gc_held *held = c->held;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry found;
    const struct hf_bytes owner = locate(c, entry, path);

    if (owner.size == 0 || strncmp((const char *)owner.data + owner.size, "/chk-", 5) == 0)
        return HF_OK;
    const json_t *metadata = json_object_getn(c->vanished, (const char *)owner.data, owner.size);
    enum hf_status status = metadata != NULL ? find_in_trash(c, entry) : HF_NOT_FOUND;
    if (status != HF_OK)
        return status == HF_NOT_FOUND ? HF_OK : status;
    status = c->files->ops->stat(c->files, path, &found, c->err);
    if (status != HF_NOT_FOUND)
        return status;
    if (held->count++ == 0) {
        snprintf(held->id, sizeof held->id, "%s", c->run->id);
        snprintf(held->path, sizeof held->path, "%.*s", (int)sizeof held->path - 1, path);
        snprintf(held->why, sizeof held->why,
                 "another job may have claimed it: %.400s was gone before the run reached it. Undo "
                 "the run, and repeat the cleanup",
                 json_string_value(metadata));
    }
    return HF_EXISTS;
}

/* Outside a retention, the daemon removes only recorded discards. If it is interrupted, Flink or its next run
 * removes their `_metadata`. */
static bool has_only_discards(const struct hf_gc_history *run)
{
    return !run->head.is_tree && strstr(run->id, "-auto") != NULL;
}

enum hf_status hf_missed_claims_check(const struct hf_gc_store *store,
                                      const struct hf_gc_history *run, struct hf_gc_held *held,
                                      struct hf_error *err)
{
    struct hf_gc_plan_head head;

    if (!run->has_metadata || run->marks.metadata_done || run->marks.metadata_skipped ||
        has_only_discards(run))
        return HF_OK;
    json_auto_t *done = hf_gc_plan_get_mark(store, run->id, "done");
    if ((uint64_t)hf_json_int(done, "files") == run->files)
        return HF_OK;
    json_auto_t *vanished = json_object();
    struct checking c = {store->files, run, vanished, held, err};
    const enum hf_status status = hf_gc_plan_read(store, run->id, &head, add_if_vanished, &c, err);
    return status == HF_OK && json_object_size(vanished) > 0
               ? hf_gc_plan_read(store, run->id, &head, stop_at_claimable, &c, err)
               : status;
}
