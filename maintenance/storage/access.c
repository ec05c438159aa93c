#include "maintenance/storage/access.h"

#include "base/memory.h"
#include "base/mutant.h"
#include "gc/formats/submission_record.h"
#include "maintenance/storage/lockouts.h"

#include <stdio.h>
#include <string.h>

enum hf_status hf_access_get(struct hf_gc_files *files, const char *path,
                             struct hf_file_access *out, struct hf_error *err)
{
    *out = (struct hf_file_access){0};
    return files->ops->access != NULL ? files->ops->access->get(files, path, out, err) : HF_OK;
}

enum hf_status hf_access_create(struct hf_gc_files *files, const char *path, struct hf_bytes body,
                                const struct hf_file_access *like, struct hf_error *err)
{
    if (files->ops->access == NULL || like->owner[0] == '\0')
        return files->ops->create(files, path, body, err);
    enum hf_status status = files->ops->access->create(files, path, body, like, err);
    return status == HF_OK ? hf_lockouts_check(files, path, like, err) : status;
}

bool hf_access_is_common(const char *path)
{
    const char *below = strstr(path, "/.holdfast");

    if (below == NULL)
        return false;
    if (strstr(below, "/" HF_FALLBACK_RECORDS) != NULL)
        return true;
    below += strlen("/.holdfast");
    return below[0] == '\0' || (below[0] == '/' && strchr(below + 1, '/') == NULL);
}

struct copying {
    struct hf_gc_files *files;
    const char *from;
    const char *to;
    /* The directories of the user `mover` get the owner and the group of `rightful`. "": none. */
    char mover[HF_FILE_ACCESS_NAME_SIZE];
    struct hf_file_access rightful;
    char path[HF_GC_FILES_PATH_MAX];
    struct hf_error *err;
};

static size_t parent_size(const char *path, size_t size)
{
    const char *slash = memrchr(path, '/', size);

    return slash != NULL ? (size_t)(slash - path) : 0;
}

static const char *prefix(struct copying *c, const char *path, size_t size)
{
    snprintf(c->path, sizeof c->path, "%.*s", (int)size, size > 0 ? path : "");
    return size > 0 ? c->path : "/";
}

static enum hf_status get(struct copying *c, const char *path, size_t size,
                          struct hf_file_access *out)
{
    return hf_access_get(c->files, prefix(c, path, size), out, c->err);
}

/* The directories in the trash belong to the user of the run if that user could not set their owner,
 * or used version 0.7.0 or earlier. A moved file has kept its owner, and shows the right one. An empty
 * directory that had the owner of its parent gets the owner of its new parent. */
static enum hf_status find_rightful(struct copying *c, const struct hf_file_access *entry)
{
    struct hf_file_access parent;
    struct hf_file_access top;

    enum hf_status status = get(c, c->from, parent_size(c->from, strlen(c->from)), &parent);
    if (status != HF_OK || entry->is_directory != (strcmp(parent.owner, entry->owner) == 0))
        return status;
    c->rightful = *entry;
    if (entry->is_directory)
        status = get(c, c->to, parent_size(c->to, strlen(c->to)), &c->rightful);
    if (status != HF_OK || strcmp(c->rightful.owner, parent.owner) == 0)
        return status == HF_NOT_FOUND ? HF_OK : status;
    /* The superuser, who owns "/", can have put a file into any directory. */
    status = get(c, "", 0, &top);
    if (status == HF_OK && strcmp(c->rightful.owner, top.owner) != 0)
        memcpy(c->mover, parent.owner, sizeof c->mover);
    return status == HF_NOT_FOUND ? HF_OK : status;
}

/* The mover's umask may have removed permissions, so those of the new parent are added. */
static enum hf_status give_back(struct copying *c, size_t to_parent, struct hf_file_access *like)
{
    struct hf_file_access parent;
    enum hf_status status = get(c, c->to, to_parent, &parent);

    memcpy(like->owner, c->rightful.owner, sizeof like->owner);
    memcpy(like->group, c->rightful.group, sizeof like->group);
    if (status == HF_OK && parent.is_directory && (parent.mode & 01000) == 0)
        like->mode |= parent.mode;
    return status;
}

/* Creates the missing directory of `to_size` bytes. `from_size` is 0 if it has no original. */
static enum hf_status make(struct copying *c, size_t from_size, size_t to_size)
{
    const size_t from_parent = from_size > 0 ? parent_size(c->from, from_size) : 0;
    const size_t to_parent = parent_size(c->to, to_size);
    const bool is_copy =
        from_size - from_parent == to_size - to_parent &&
        memcmp(c->from + from_parent, c->to + to_parent, to_size - to_parent) == 0 &&
        !HF_MUTANT(move_forgets_directories);
    struct hf_file_access like = {0};

    enum hf_status status = to_parent > 0 ? get(c, c->to, to_parent, &like) : HF_OK;
    if (status == HF_NOT_FOUND)
        status = make(c, is_copy ? from_parent : 0, to_parent);
    like.is_directory = false;
    if (status == HF_OK && is_copy)
        status = get(c, c->from, from_size, &like);
    if (status == HF_OK && like.is_directory && strcmp(like.owner, c->mover) == 0)
        status = give_back(c, to_parent, &like);
    if (status == HF_OK && like.is_directory)
        status = hf_lockouts_expect(c->files, prefix(c, c->to, to_size), &like, c->err);
    if (status == HF_OK)
        status = c->files->ops->access->make_directory(c->files, prefix(c, c->to, to_size),
                                                       like.is_directory ? &like : NULL, c->err);
    return status == HF_OK && like.is_directory
               ? hf_lockouts_check(c->files, prefix(c, c->to, to_size), &like, c->err)
               : status;
}

enum hf_status hf_access_copy_directories(struct hf_gc_files *files, const char *from,
                                          const char *to, struct hf_error *err)
{
    struct hf_file_access entry = {0};
    struct hf_file_access existing;

    if (files->ops->access == NULL)
        return HF_OK;
    hf_auto_free struct copying *c = hf_calloc(1, sizeof *c);
    if (c == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while accessing %s", to);
    *c = (struct copying){.files = files, .from = from != NULL ? from : "", .to = to, .err = err};
    size_t from_size = strlen(c->from);
    size_t to_size = strlen(to);
    enum hf_status status = from != NULL ? get(c, from, from_size, &entry) : HF_OK;
    if (!entry.is_directory) {
        from_size = parent_size(c->from, from_size);
        to_size = parent_size(to, to_size);
    }
    if (status != HF_OK || to_size == 0 ||
        (status = get(c, to, to_size, &existing)) != HF_NOT_FOUND)
        return status;
    status = strstr(c->from, "/.holdfast/trash/") != NULL ? find_rightful(c, &entry) : HF_OK;
    return status == HF_OK ? make(c, from_size, to_size) : status;
}
