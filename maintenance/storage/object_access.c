/* access.h on a remote file system. A file there is readable by default, so only directories inherit.
 * They get the group of their parent from the server. */
#include "maintenance/storage/access.h"
#include "maintenance/storage/object_files.h"

#include <stdio.h>
#include <string.h>

/* The server creates a directory for the caller, and sets its owner in a second request. Until then it
 * has the mode UNFINISHED and counts as missing, so the command that follows a kill completes it. */
enum { STICKY = 01000, DEFAULT_MODE = 0755, UNFINISHED = STICKY | 0500 };

static enum hf_status call(struct hf_gc_files *files, enum hf_access_call what, const char *path,
                           struct hf_file_access *access, struct hf_error *err)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    struct hf_object_request request = {0};
    char name[HF_BLOB_PATH_MAX + 1] = "";

    if (strcmp(path, "/") != 0 && !hf_object_files_name(of, path, name))
        return hf_object_files_refuse(path, err);
    of->backend->access(of->blob, hf_object_request_begin(of, &request), what, name, access,
                        hf_object_request_cb);
    enum hf_status status = hf_object_request_wait(of, &request, err);
    hf_blob_req_release(&request.req);
    return status;
}

enum hf_status hf_object_access_get(struct hf_gc_files *files, const char *path,
                                    struct hf_file_access *out, struct hf_error *err)
{
    enum hf_status status = call(files, HF_ACCESS_GET, path, out, err);

    return status == HF_OK && out->is_directory && out->mode == UNFINISHED
               ? hf_error_set(err, HF_NOT_FOUND, "%s was not created completely", path)
               : status;
}

enum hf_status hf_object_access_revoke(struct hf_gc_files *files, const char *path, unsigned bits,
                                       struct hf_error *err)
{
    struct hf_file_access access = {0};

    enum hf_status status = call(files, HF_ACCESS_GET, path, &access, err);
    access.mode &= ~bits;
    if (status == HF_OK)
        status = call(files, HF_ACCESS_SET_MODE, path, &access, err);
    return status == HF_FORBIDDEN ? HF_OK : status;
}

/* HF_OK also if the server refuses. *out_is_set: the entry has this owner and group now. */
static enum hf_status owner_set(struct hf_gc_files *files, const char *path,
                                struct hf_file_access *wanted, bool *out_is_set,
                                struct hf_error *err)
{
    enum hf_status status = call(files, HF_ACCESS_SET_OWNER, path, wanted, err);

    *out_is_set = status == HF_OK;
    return status == HF_FORBIDDEN ? HF_OK : status;
}

/* is_copy: the entry replaces one of that owner. */
static enum hf_status access_set(struct hf_gc_files *files, const char *path,
                                 struct hf_file_access wanted, bool is_copy, struct hf_error *err)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    struct hf_file_access now = {0};

    enum hf_status status = call(files, HF_ACCESS_GET, path, &now, err);
    if (status != HF_OK)
        return status;
    bool has_owner = strcmp(now.owner, wanted.owner) == 0;
    bool has_group = strcmp(now.group, wanted.group) == 0;
    if (!has_owner && !of->is_no_superuser) {
        status = owner_set(files, path, &wanted, &has_owner, err);
        of->is_no_superuser = status == HF_OK && !has_owner;
        has_group |= has_owner;
    }
    wanted.owner[0] = '\0';
    if (status == HF_OK && !has_group)
        status = owner_set(files, path, &wanted, &has_group, err);
    if (is_copy && !has_owner)
        wanted.mode |= has_group ? (wanted.mode & 0700) >> 3 : now.is_directory ? 0 : now.mode;
    if (status == HF_OK && now.mode != wanted.mode)
        status = call(files, HF_ACCESS_SET_MODE, path, &wanted, err);
    return status == HF_FORBIDDEN ? HF_OK : status;
}

enum hf_status hf_object_access_set(struct hf_gc_files *files, const char *path,
                                    const struct hf_file_access *like, struct hf_error *err)
{
    return access_set(files, path, *like, true, err);
}

enum hf_status hf_object_access_make_directory(struct hf_gc_files *files, const char *path,
                                               const struct hf_file_access *like,
                                               struct hf_error *err)
{
    const struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    char parent[HF_BLOB_PATH_MAX + 2];
    struct hf_file_access wanted = {0};
    enum hf_status status = HF_OK;
    bool passes_on = true;

    if (like != NULL) {
        wanted = *like;
        wanted.mode |= 0700;
    } else {
        const char *slash = strrchr(path, '/');
        snprintf(parent, sizeof parent, "%.*s", slash > path ? (int)(slash - path) : 1, path);
        status = call(files, HF_ACCESS_GET, parent, &wanted, err);
        passes_on = (wanted.mode & STICKY) == 0 || hf_access_is_common(path);
        wanted.mode = passes_on ? wanted.mode | DEFAULT_MODE : DEFAULT_MODE;
    }
    struct hf_file_access first = wanted;
    if (passes_on && !of->is_no_superuser)
        first.mode = UNFINISHED;
    if (status == HF_OK)
        status = call(files, HF_ACCESS_MAKE_DIRECTORY, path, &first, err);
    return status == HF_OK && passes_on ? access_set(files, path, wanted, like != NULL, err)
                                        : status;
}
