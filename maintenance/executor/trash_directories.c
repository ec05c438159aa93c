/* A deep listing of HDFS omits empty directories, so the trash is listed level by level. */
#include "maintenance/executor/trash_directories.h"

#include "base/memory.h"
#include "maintenance/storage/access.h"
#include "maintenance/storage/destructive.h"

#include <string.h>

enum { DEPTH_MAX = 40 };

struct directory {
    struct hf_gc_files *files;
    unsigned actions;
    unsigned depth;
    char trash[HF_GC_FILES_PATH_MAX];
    char original[HF_GC_FILES_PATH_MAX];
    json_t *below; /* names */
    bool has_file;
};

static enum hf_status on_entry(void *arg, const struct hf_gc_entry *entry)
{
    struct directory *d = arg;

    d->has_file |= entry->kind != HF_GC_DIRECTORY;
    return entry->kind != HF_GC_DIRECTORY ||
                   json_array_append_new(d->below, json_string_nocheck(entry->path)) == 0
               ? HF_OK
               : HF_NO_MEMORY;
}

static enum hf_status visit(struct directory *d, struct hf_error *err);

static enum hf_status visit_below(void *arg, size_t index, struct hf_error *err)
{
    const struct directory *parent = arg;
    const char *name = json_string_value(json_array_get(parent->below, index));
    hf_auto_free struct directory *d = hf_calloc(1, sizeof *d);

    if (d == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    d->files = parent->files;
    d->actions = parent->actions;
    d->depth = parent->depth + 1;
    enum hf_status status = hf_gc_path(d->trash, err, "%s/%s", parent->trash, name);
    if (status == HF_OK)
        status = hf_gc_path(d->original, err, "%s/%s", parent->original, name);
    return status == HF_OK ? visit(d, err) : status;
}

static enum hf_status visit(struct directory *d, struct hf_error *err)
{
    struct hf_gc_files *files = d->files;
    json_auto_t *below = json_array();

    d->below = below;
    d->has_file = false;
    enum hf_status status = files->ops->list(files, d->trash, false, on_entry, d, err);
    if (status == HF_NOT_FOUND) /* on HDFS, also an empty directory */
        status = HF_OK;
    if (status == HF_OK && (d->actions & HF_TRASH_DIRECTORIES_RESTORE) != 0)
        status = hf_access_copy_directories(files, d->trash, d->original, err);
    if (status == HF_OK && d->depth < DEPTH_MAX)
        status = hf_gc_files_each(files, json_array_size(below), visit_below, d, err);
    if (status == HF_OK && !d->has_file && (d->actions & HF_TRASH_DIRECTORIES_REMOVE) != 0)
        (void)files->ops->destructive->remove_folder(files, d->trash, NULL);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

enum hf_status hf_trash_directories(const struct hf_gc_store *store, const char *id,
                                    const struct hf_gc_plan_head *head, unsigned actions,
                                    struct hf_error *err)
{
    struct directory d = {.files = store->files, .actions = actions};
    enum hf_status status = HF_OK;

    if (!head->trash || store->files->ops->access == NULL)
        return HF_OK;
    /* The daemon acts only on the trash of the directory that contains the plan (decision 18). */
    const size_t count = store->guarded ? 1 : head->root_count;
    for (size_t i = 0; status == HF_OK && i < count; i++) {
        if (i > 0 && head->roots[i][0] == '\0')
            continue;
        memcpy(d.original, head->roots[i], sizeof d.original);
        status = hf_gc_store_trash(d.original, head->inside, id, "", d.trash, err);
        if (status == HF_OK)
            status = visit(&d, err);
        if (status != HF_OK || head->inside || (actions & HF_TRASH_DIRECTORIES_REMOVE) == 0)
            continue;
        *strrchr(d.trash, '/') = '\0';
        (void)store->files->ops->destructive->remove_folder(store->files, d.trash, NULL);
    }
    return status;
}
