/* Each referenced directory is listed once. Single files are checked only in a directory that has a
 * link, because a request for each of millions of files would be too slow on NFS. */
#include "gc/sweep/linked_files.h"

#include "base/mutant.h"
#include "base/uri.h"
#include "gc/paths.h"
#include "gc/sweep/plan.h"

#include <string.h>

struct reading {
    struct hf_gc_files *files;
    const char *directory;
    const struct hf_metadata_visitor *next;
    struct hf_gc_refs with_links;
    struct hf_gc_refs without_links;
};

/* `path` is absolute, and is unchanged afterwards. */
static bool may_be_link(struct reading *r, char *path)
{
    char *slash = strrchr(path, '/');
    const struct hf_bytes parent = {(const uint8_t *)path, (size_t)(slash - path)};

    if (hf_gc_refs_has(&r->without_links, parent))
        return false;
    if (slash == path || hf_gc_refs_has(&r->with_links, parent))
        return true;
    *slash = '\0';
    bool has_links = r->files->ops->may_have_links(r->files, path);
    *slash = '/';
    return hf_gc_refs_add(has_links ? &r->with_links : &r->without_links, parent) != HF_OK ||
           has_links;
}

static enum hf_status on_handle(void *arg, const struct hf_metadata_handle *handle)
{
    struct reading *r = arg;
    bool is_relative = handle->kind == HF_METADATA_RELATIVE;
    char uri[HF_GC_FILES_PATH_MAX];
    char target[HF_GC_FILES_PATH_MAX];

    enum hf_status status = r->next->handle(r->next->arg, handle);
    if (status != HF_OK || handle->kind == HF_METADATA_INLINE ||
        hf_gc_path(uri, NULL, "%s%s%.*s", is_relative ? r->directory : "", is_relative ? "/" : "",
                   (int)handle->path.size, (const char *)handle->path.data) != HF_OK)
        return status;
    const char *path = hf_uri_local_path(uri);
    if (path == NULL || !may_be_link(r, uri + (path - uri)) ||
        !r->files->ops->read_link(r->files, path, target))
        return HF_OK;
    struct hf_metadata_handle linked = *handle;
    linked.kind = is_relative ? HF_METADATA_FILE : handle->kind;
    linked.path = HF_BYTES_OF_STRING(target);
    return r->next->handle(r->next->arg, &linked);
}

static enum hf_status on_folder(void *arg, struct hf_bytes uri, bool shared)
{
    const struct reading *r = arg;

    return r->next->folder(r->next->arg, uri, shared);
}

enum hf_status hf_gc_metadata_read_linked(struct hf_gc_files *files, const char *directory,
                                          const struct hf_metadata_source *source,
                                          const struct hf_metadata_visitor *visitor,
                                          struct hf_error *err)
{
    struct reading r = {.files = files, .directory = directory, .next = visitor};
    const struct hf_metadata_visitor own = {.arg = &r, .handle = on_handle, .folder = on_folder};

    if (files == NULL || files->ops->read_link == NULL || HF_MUTANT(references_ignore_file_links))
        return hf_metadata_read(source, visitor, err);
    hf_gc_refs_init(&r.with_links, HF_GC_REFS_MAX);
    hf_gc_refs_init(&r.without_links, HF_GC_REFS_MAX);
    enum hf_status status = hf_metadata_read(source, &own, err);
    hf_gc_refs_release(&r.with_links);
    hf_gc_refs_release(&r.without_links);
    return status;
}
