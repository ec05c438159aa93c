/* Goes through the files that a `_metadata` names and looks for each. A relative path
 * is below the checkpoint's folder; inline state is no file; a part of a merged file
 * needs that file up to the end of the part. */
#include "maintenance/storage/checkpoint_files.h"

#include "maintenance/storage/file_source.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct walk {
    const char *folder;
    hf_checkpoint_file visit;
    void *arg;
    struct hf_error *err;
    /* What the visitor answered. Kept apart, because err then has the visitor's text. */
    enum hf_status status;
};

static enum hf_status walk_handle(void *arg, const struct hf_metadata_handle *handle)
{
    struct walk *w = arg;
    char uri[HF_GC_FILES_PATH_MAX];
    bool relative = handle->kind == HF_METADATA_RELATIVE;
    uint64_t size = handle->size;

    if (handle->kind == HF_METADATA_INLINE)
        return HF_OK;
    int n = snprintf(uri, sizeof uri, "%s%s%.*s", relative ? w->folder : "", relative ? "/" : "",
                     (int)handle->path.size, (const char *)handle->path.data);
    if (n < 0 || (size_t)n >= sizeof uri ||
        (handle->kind == HF_METADATA_SEGMENT &&
         __builtin_add_overflow(handle->offset, handle->size, &size)))
        w->status = hf_error_set(
            w->err, HF_INVALID,
            "not checked: a file's size or path is too large (limit HF_GC_FILES_PATH_MAX)");
    else
        w->status = w->visit(w->arg, uri, size, w->err);
    return w->status;
}

static enum hf_status walk_files(const struct hf_metadata_source *source, const char *folder,
                                 hf_checkpoint_file visit, void *arg, struct hf_error *err)
{
    struct hf_error own;
    struct walk w = {folder, visit, arg, err != NULL ? err : &own, HF_OK};
    const struct hf_metadata_visitor visitor = {.arg = &w, .handle = walk_handle};
    struct hf_error why;

    enum hf_status status = hf_metadata_read(source, &visitor, &why);
    if (w.status != HF_OK)
        return w.status; /* err is the visitor's */
    if (status == HF_TOO_LARGE)
        return hf_error_set(err, status, "%.1000s/_metadata was not checked: %s", folder, why.text);
    return status == HF_OK ? HF_OK
                           : hf_error_set(err, status, "%.1000s/_metadata: %s", folder, why.text);
}

enum hf_status hf_checkpoint_files(struct hf_bytes metadata, const char *folder,
                                   hf_checkpoint_file visit, void *arg, struct hf_error *err)
{
    const struct hf_metadata_source source = hf_metadata_source_of(&metadata);

    return walk_files(&source, folder, visit, arg, err);
}

/* HF_NOT_FOUND: the file is gone. HF_CORRUPT: it is cut off. */
static enum hf_status look_for(void *arg, const char *uri, uint64_t size, struct hf_error *err)
{
    struct hf_gc_entry entry;
    enum hf_status status = hf_files_by_uri_look(arg, uri, &entry, err);

    if (status == HF_NOT_FOUND)
        return hf_error_set(err, HF_NOT_FOUND, "%.1000s is missing", uri);
    if (status == HF_OK && entry.size < size)
        return hf_error_set(err, HF_CORRUPT, "%.1000s has %" PRIu64 " bytes, expected %" PRIu64,
                            uri, entry.size, size);
    return status;
}

enum hf_status hf_checkpoint_is_whole(struct hf_files_by_uri *places, const char *folder,
                                      struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    struct hf_file_source file;
    struct hf_error why = {0};

    enum hf_status status = hf_gc_path(uri, err, "%s/_metadata", folder);
    if (status == HF_OK)
        status = hf_files_by_uri_look(places, uri, &entry, err);
    if (status == HF_NOT_FOUND)
        return hf_error_set(err, HF_NOT_FOUND, "%.1000s is missing", uri);
    if (status == HF_OK)
        status = hf_file_source_open(&file, places, uri, entry.size, err);
    if (status != HF_OK)
        return status;
    status = walk_files(&file.source, folder, look_for, places, err);
    hf_file_source_close(&file);
    /* HF_INVALID and HF_FOREIGN stay as they are where the file is not certainly damaged:
     * its storage may not be set up here, or a newer Flink may have written it. */
    if (status == HF_INVALID &&
        hf_file_source_open(&file, places, uri, entry.size, &why) == HF_OK) {
        if (hf_metadata_is_damaged(&file.source, &why))
            status = hf_error_set(err, HF_CORRUPT, "%.1000s is corrupt: %s", uri, why.text);
        hf_file_source_close(&file);
    }
    return status;
}
