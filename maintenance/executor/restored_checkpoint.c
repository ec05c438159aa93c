#include "maintenance/executor/restored_checkpoint.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "gc/formats/metadata.h"
#include "gc/sweep/checkpoints.h"
#include "maintenance/storage/files_folder.h"
#include "maintenance/storage/files_object.h"

#include <string.h>

enum { REFERENCES_MAX = 1000 }; /* that are looked up together */

struct reference {
    char *uri;
    char *path; /* on the store's storage; NULL: elsewhere */
    bool is_exclusive;
};

struct check {
    const struct hf_gc_store *store;
    const char *metadata;
    bool lacks_moved_file;
    char *out;
    size_t size;
    /* Adjacent segments of a merged file repeat its URI. */
    char previous[HF_GC_FILES_PATH_MAX];
    struct reference *references;
    size_t count;
    /* A failure of the storage, as opposed to a corrupt `_metadata`. */
    enum hf_status failure;
    struct hf_error *err;
};

static bool is_missing(struct check *c, const char *path)
{
    struct hf_gc_entry entry;
    enum hf_status status = c->store->files->ops->stat(c->store->files, path, &entry, c->err);

    if (status != HF_OK && status != HF_NOT_FOUND)
        c->failure = status;
    return status == HF_NOT_FOUND;
}

static bool path_of(const struct hf_gc_store *store, const char *uri, char *out)
{
    return hf_gc_store_is_remote(store) ? hf_files_object_path(store->files, uri, out)
                                        : hf_files_folder_path(uri, out) != NULL;
}

/* The storage may be mounted at another path than Flink's, so the file is also looked for in the job
 * directory of that name next to the checkpoint's own. */
static bool is_lost(struct check *c, const char *uri)
{
    const struct hf_gc_store *store = c->store;
    size_t own = strlen(c->metadata);
    int base = hf_gc_path_job(HF_BYTES_OF_STRING(c->metadata), &own) && own > 0
                   ? (int)own - 1
                   : (int)(strrchr(store->home, '/') - store->home);
    char path[HF_GC_FILES_PATH_MAX];
    size_t job = strlen(uri);
    bool is_checked = false;

    if (hf_gc_path_job(HF_BYTES_OF_STRING(uri), &job) &&
        hf_gc_path(path, NULL, "%.*s/%s", base, c->metadata, uri + job) == HF_OK) {
        if (!is_missing(c, path))
            return false;
        is_checked = strncmp(path, c->metadata, (size_t)base + 1 + HF_GC_JOB_SIZE) == 0;
    }
    return path_of(store, uri, path) ? is_missing(c, path) : is_checked;
}

static enum hf_status on_run(void *arg, const struct hf_gc_entry *entry)
{
    return json_array_append_new(arg, json_string_nocheck(entry->path)) == 0 ? HF_OK : HF_NO_MEMORY;
}

/* A run can move a _metadata and leave its files to a later run. */
static bool is_in_trash(struct check *c, const char *uri)
{
    struct hf_gc_files *files = c->store->files;
    json_auto_t *runs = json_array();
    char trash[HF_GC_FILES_PATH_MAX];
    char path[HF_GC_FILES_PATH_MAX];
    size_t job = strlen(uri);

    if (!hf_gc_path_job(HF_BYTES_OF_STRING(uri), &job) || HF_MUTANT(undo_ignores_later_runs) ||
        hf_gc_path_in(trash, NULL, c->store->home, "trash") != HF_OK)
        return false;
    enum hf_status status = files->ops->list(files, trash, false, on_run, runs, c->err);
    if (status != HF_OK && status != HF_NOT_FOUND)
        c->failure = status;
    for (size_t i = 0; c->failure == HF_OK && i < json_array_size(runs); i++) {
        if (hf_gc_path(path, NULL, "%s/%s/%s", trash, json_string_value(json_array_get(runs, i)),
                       uri + job) == HF_OK &&
            !is_missing(c, path))
            return true;
    }
    return false;
}

/* HF_CANCELED: no undo can complete the checkpoint. */
static enum hf_status reference_check(struct check *c, const struct reference *reference)
{
    bool shows_incomplete = reference->is_exclusive && !c->lacks_moved_file;

    if ((c->out[0] != '\0' && !shows_incomplete) || !is_lost(c, reference->uri))
        return c->failure;
    bool is_incomplete = shows_incomplete && !is_in_trash(c, reference->uri);
    snprintf(c->out, c->size, "%.150s was restored, but it references the missing file %.170s",
             c->metadata, reference->uri);
    return c->failure == HF_OK && is_incomplete ? HF_CANCELED : c->failure;
}

/* Checks the collected references unless `status` is a failure, and forgets them. Only files that
 * are not found at their own paths are requested singly. */
static enum hf_status references_flush(struct check *c, enum hf_status status)
{
    hf_auto_free struct hf_gc_stat *found = hf_calloc(c->count, sizeof *found);
    size_t count = 0;

    for (size_t i = 0; found != NULL && i < c->count; i++) {
        if (c->references[i].path != NULL)
            found[count++].path = c->references[i].path;
    }
    if (status == HF_OK)
        status = c->failure = found != NULL
                                  ? hf_gc_files_stat_many(c->store->files, found, count, c->err)
                                  : hf_error_set(c->err, HF_NO_MEMORY, "out of memory");
    for (size_t i = 0, at = 0; i < c->count; i++) {
        struct reference *reference = &c->references[i];
        if (status == HF_OK && (reference->path == NULL || found[at++].status != HF_OK))
            status = reference_check(c, reference);
        hf_free(reference->uri);
        hf_free(reference->path);
    }
    hf_free(c->references);
    c->references = NULL;
    c->count = 0;
    return status;
}

static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    struct check *c = arg;
    char *uri = c->previous;
    char path[HF_GC_FILES_PATH_MAX];

    if (handle->kind == HF_METADATA_INLINE || handle->kind == HF_METADATA_RELATIVE ||
        hf_bytes_equal(handle->path, HF_BYTES_OF_STRING(uri)))
        return HF_OK;
    snprintf(uri, sizeof c->previous, "%.*s", (int)handle->path.size, handle->path.data);
    char *copy = hf_strdup(uri);
    struct reference *all = copy != NULL ? hf_grow(c->references, c->count, sizeof *all) : NULL;
    if (all == NULL) {
        hf_free(copy);
        return hf_error_set(c->err, HF_NO_MEMORY, "out of memory");
    }
    c->references = all;
    all[c->count++] = (struct reference){
        .uri = copy,
        .path = hf_gc_store_is_remote(c->store) && path_of(c->store, uri, path) ? hf_strdup(path)
                                                                                : NULL,
        .is_exclusive = handle->role == HF_METADATA_EXCLUSIVE && handle->kind == HF_METADATA_FILE};
    return c->count == REFERENCES_MAX ? references_flush(c, HF_OK) : HF_OK;
}

enum hf_status hf_restored_checkpoint_check(const struct hf_gc_store *store, const char *root,
                                            const char *metadata, bool lacks_moved_file, char *out,
                                            size_t size, bool *out_is_incomplete,
                                            struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];
    struct check c = {.store = store,
                      .metadata = path,
                      .lacks_moved_file = lacks_moved_file,
                      .out = out,
                      .size = size,
                      .err = err};
    const struct hf_metadata_visitor visitor = {.arg = &c, .handle = on_handle};
    struct hf_gc_source file;

    out[0] = '\0';
    *out_is_incomplete = false;
    enum hf_status status = hf_gc_path(path, err, "%s/%s", root, metadata);
    if (status == HF_OK)
        status = hf_gc_source_open(&file, store->files, path, err);
    if (status != HF_OK)
        return status == HF_NOT_FOUND ? HF_OK : status;
    status = references_flush(&c, hf_metadata_read(&file.source, &visitor, err));
    hf_gc_source_close(&file);
    if (c.failure != HF_OK ||
        (status != HF_INVALID && status != HF_FOREIGN && status != HF_CANCELED))
        return status;
    *out_is_incomplete = status == HF_CANCELED;
    if (!*out_is_incomplete)
        out[0] = '\0';
    return HF_OK;
}
