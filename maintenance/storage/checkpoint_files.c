/* Goes through the files that a `_metadata` names. A relative path
 * is below the checkpoint's folder; inline state is no file; a part of a merged file
 * needs that file up to the end of the part. */
#include "maintenance/storage/checkpoint_files.h"

#include <stdio.h>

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

enum hf_status hf_checkpoint_files(struct hf_bytes metadata, const char *folder,
                                   hf_checkpoint_file visit, void *arg, struct hf_error *err)
{
    const struct hf_metadata_source source = hf_metadata_source_of(&metadata);

    return hf_checkpoint_files_read(&source, folder, visit, arg, err);
}

enum hf_status hf_checkpoint_files_read(const struct hf_metadata_source *source, const char *folder,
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
