/* Goes through the files that a `_metadata` names and looks for each. A relative path
 * is below the checkpoint's folder; inline state is no file; a part of a merged file
 * needs that file up to the end of the part. */
#include "maintenance/migrate/checkpoint_files.h"

#include "gc/formats/metadata.h"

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
        w->status = hf_error_set(w->err, HF_INVALID, "a file's path or size is too large");
    else
        w->status = w->visit(w->arg, uri, size, w->err);
    return w->status;
}

enum hf_status hf_checkpoint_files(struct hf_bytes metadata, const char *folder,
                                   hf_checkpoint_file visit, void *arg, struct hf_error *err)
{
    struct hf_error own;
    struct walk w = {folder, visit, arg, err != NULL ? err : &own, HF_OK};
    const struct hf_metadata_source source = hf_metadata_source_of(&metadata);
    const struct hf_metadata_visitor visitor = {.arg = &w, .handle = walk_handle};
    struct hf_error why;

    enum hf_status status = hf_metadata_read(&source, &visitor, &why);
    if (w.status != HF_OK)
        return w.status; /* err is the visitor's */
    return status == HF_OK ? HF_OK
                           : hf_error_set(err, status, "%.1000s/_metadata: %s", folder, why.text);
}

/* HF_NOT_FOUND: the file is gone. HF_CORRUPT: it is cut off. */
static enum hf_status look_for(void *arg, const char *uri, uint64_t size, struct hf_error *err)
{
    struct hf_gc_entry entry;
    enum hf_status status = hf_files_by_uri_look(arg, uri, &entry, err);

    if (status == HF_NOT_FOUND)
        return hf_error_set(err, HF_NOT_FOUND, "%.1000s is gone", uri);
    if (status == HF_OK && entry.size < size)
        return hf_error_set(err, HF_CORRUPT,
                            "%.1000s has %" PRIu64 " bytes and should have %" PRIu64, uri,
                            entry.size, size);
    return status;
}

enum hf_status hf_checkpoint_is_whole(struct hf_files_by_uri *places, const char *folder,
                                      struct hf_error *err)
{
    char uri[HF_GC_FILES_PATH_MAX];
    struct hf_gc_entry entry;
    hf_auto_buf struct hf_buf bytes = HF_BUF(HF_CHECKPOINT_METADATA_BYTES_MAX);

    enum hf_status status = hf_gc_path(uri, err, "%s/_metadata", folder);
    if (status == HF_OK)
        status = hf_files_by_uri_look(places, uri, &entry, err);
    if (status == HF_NOT_FOUND)
        return hf_error_set(err, HF_NOT_FOUND, "%.1000s is gone", uri);
    if (status == HF_OK)
        status = hf_files_by_uri_read(places, uri, &bytes, err);
    /* A storage that ends an answer too early would look like a file that is cut short. */
    if (status == HF_OK && bytes.size != entry.size)
        status = hf_error_set(err, HF_UNAVAILABLE, "%.1000s changed while it was read", uri);
    if (status == HF_OK) {
        struct hf_error why = {0};
        status = hf_checkpoint_files(hf_buf_bytes(&bytes), folder, look_for, places, err);
        /* HF_INVALID and HF_FOREIGN stay as they are where the file is not certainly damaged:
         * its storage may not be set up here, or a newer Flink may have written it. */
        if (status == HF_INVALID && hf_metadata_is_damaged(hf_buf_bytes(&bytes), &why))
            status = hf_error_set(err, HF_CORRUPT, "%.1000s is damaged: %s", uri, why.text);
    }
    return status;
}
