#include "maintenance/executor/empty_directories.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "maintenance/storage/access.h"
#include "maintenance/storage/destructive.h"

#include <stdlib.h>
#include <string.h>

enum { WAITING_MAX = 1000 };

struct hf_empty_directory {
    char *path;
    char *trash; /* NULL: none */
    size_t depth;
    bool is_optional;
};

struct level {
    struct hf_empty_directories *all;
    const struct hf_empty_directory *first;
};

static enum hf_status directory_remove(void *arg, size_t index, struct hf_error *err)
{
    const struct level *level = arg;
    const struct hf_empty_directory *directory = &level->first[index];
    struct hf_gc_files *files = level->all->files;

    if (index > 0 && strcmp(directory[-1].path, directory->path) == 0)
        return HF_OK;
    enum hf_status status =
        directory->trash != NULL && !HF_MUTANT(trash_lacks_empty_directories)
            ? hf_access_copy_directories(files, directory->path, directory->trash, err)
            : HF_OK;
    if (status == HF_OK || status == HF_NOT_FOUND)
        status = files->ops->destructive->remove_folder(files, directory->path, err);
    level->all->removed += status == HF_OK;
    return status == HF_CONFLICT || directory->is_optional ? HF_OK : status;
}

static int deepest_first(const void *a, const void *b)
{
    const struct hf_empty_directory *one = a;
    const struct hf_empty_directory *other = b;

    if (one->depth != other->depth)
        return one->depth > other->depth ? -1 : 1;
    return strcmp(one->path, other->path);
}

enum hf_status hf_empty_directories_flush(struct hf_empty_directories *d, struct hf_error *err)
{
    struct hf_error why = {0};
    enum hf_status status = HF_OK;

    if (d->count > 0)
        qsort(d->waiting, d->count, sizeof *d->waiting, deepest_first);
    for (size_t first = 0, end = 0; status == HF_OK && first < d->count; first = end) {
        while (end < d->count && d->waiting[end].depth == d->waiting[first].depth)
            end++;
        status = hf_gc_files_each(d->files, end - first, directory_remove,
                                  &(struct level){d, d->waiting + first}, &why);
    }
    while (d->count > 0) {
        hf_free(d->waiting[--d->count].path);
        hf_free(d->waiting[d->count].trash);
    }
    hf_free(d->waiting);
    d->waiting = NULL;
    return status == HF_OK ? HF_OK : hf_error_set(err, status, "%s", why.text);
}

enum hf_status hf_empty_directories_add(struct hf_empty_directories *d, const char *path,
                                        const char *trash, bool is_optional, struct hf_error *err)
{
    struct hf_empty_directory directory = {.path = hf_strdup(path),
                                           .trash = trash != NULL ? hf_strdup(trash) : NULL,
                                           .is_optional = is_optional};
    struct hf_empty_directory *waiting =
        directory.path != NULL && (directory.trash != NULL || trash == NULL)
            ? hf_grow(d->waiting, d->count, sizeof *waiting)
            : NULL;

    if (waiting == NULL) {
        hf_free(directory.path);
        hf_free(directory.trash);
        return hf_error_set(err, HF_NO_MEMORY, "out of memory");
    }
    for (const char *c = path; *c != '\0'; c++)
        directory.depth += *c == '/';
    d->waiting = waiting;
    d->waiting[d->count++] = directory;
    return d->files->ops->each == NULL || d->count == WAITING_MAX
               ? hf_empty_directories_flush(d, err)
               : HF_OK;
}
