#include "maintenance/sweep/leftovers.h"

#include "base/memory.h"
#include "gc/paths.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/files_by_uri.h"

#include <string.h>

struct scan {
    struct hf_storage_dir *dir;
    struct hf_gc_files *files;
    const char *root;
    /* The unreferenced handle files, relative to `root`. */
    char **handles;
    size_t count;
};

struct judgement {
    const struct hf_storage_dir *dir;
    hf_gc_judged judged;
    void *arg;
};

/* The plans and the trash are inside the directory. */
static bool is_own(const struct hf_gc_entry *entry)
{
    return strncmp(entry->path, ".holdfast", 9) == 0 &&
           (entry->path[9] == '\0' || entry->path[9] == '/');
}

static struct hf_gc_file file_of(const struct hf_gc_entry *entry)
{
    return (struct hf_gc_file){HF_BYTES_OF_STRING(entry->path), entry->modified_ms,
                               entry->kind == HF_GC_DIRECTORY};
}

static enum hf_status add_handle(struct scan *s, const char *path)
{
    char **handles = hf_grow(s->handles, s->count, sizeof *handles);

    if (handles == NULL)
        return HF_NO_MEMORY;
    s->handles = handles;
    handles[s->count] = hf_strdup(path);
    return handles[s->count++] != NULL ? HF_OK : HF_NO_MEMORY;
}

static enum hf_status on_shown(void *arg, const struct hf_gc_entry *entry)
{
    struct scan *s = arg;
    struct hf_gc_file file = file_of(entry);

    if (is_own(entry))
        return HF_OK;
    enum hf_status status = hf_storage_dir_show(s->dir, &file);
    if (status == HF_OK && entry->kind == HF_GC_FILE &&
        hf_storage_dir_is_stray_handle(s->dir, &file))
        status = add_handle(s, entry->path);
    return status;
}

static enum hf_status check_handle(void *arg, size_t index, struct hf_error *err)
{
    struct scan *s = arg;
    const struct hf_gc_file file = {HF_BYTES_OF_STRING(s->handles[index]), 0, false};
    char path[HF_GC_FILES_PATH_MAX];
    char digest[HF_DIGEST_SIZE];

    if (!hf_storage_dir_is_covered(s->dir, &file))
        return HF_OK;
    enum hf_status status = hf_gc_path(path, err, "%s/%s", s->root, s->handles[index]);
    if (status == HF_OK)
        status = hf_files_digest(s->files, path, digest, err);
    if (status == HF_FORBIDDEN || (status == HF_OK && hf_storage_dir_is_imported(path, digest)))
        status = hf_storage_dir_import(s->dir, &file);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

enum hf_status hf_leftovers_scan(struct hf_storage_dir *dir, struct hf_gc_files *files,
                                 const char *root, struct hf_error *err)
{
    struct scan s = {.dir = dir, .files = files, .root = root};

    enum hf_status status = files->ops->list(files, root, true, on_shown, &s, err);
    if (status == HF_OK)
        status = hf_concurrent_each(s.count, check_handle, &s, err);
    for (size_t i = 0; i < s.count; i++)
        hf_free(s.handles[i]);
    hf_free(s.handles);
    return status;
}

static enum hf_status on_leftover(void *arg, const struct hf_gc_entry *entry)
{
    const struct judgement *j = arg;
    struct hf_gc_file file = file_of(entry);

    if (is_own(entry))
        return HF_OK;
    return j->judged(
        j->arg, 0, entry,
        entry->kind == HF_GC_OTHER ? HF_GC_FOREIGN : hf_storage_dir_judge(j->dir, &file));
}

enum hf_status hf_leftovers_judge(const struct hf_storage_dir *dir, struct hf_gc_files *files,
                                  const char *root, hf_gc_judged judged, void *arg,
                                  struct hf_error *err)
{
    struct judgement j = {dir, judged, arg};

    return files->ops->list(files, root, true, on_leftover, &j, err);
}
