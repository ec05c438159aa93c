#include "maintenance/executor/plan_readers.h"

#include "base/memory.h"
#include "maintenance/storage/access.h"

#include <string.h>
#include <sys/stat.h>

struct limiting {
    const struct hf_gc_store *store;
    struct hf_gc_plan_head head;
    struct hf_file_access plan;
    json_t *seen;    /* directories */
    unsigned closed; /* the read permissions to remove */
    struct hf_error *err;
};

/* A user who can list and enter a directory learns nothing new. */
static enum hf_status directory_check(struct limiting *l, const char *path)
{
    struct hf_file_access access;

    if (json_object_get(l->seen, path) != NULL)
        return HF_OK;
    json_object_set_new_nocheck(l->seen, path, json_true());
    enum hf_status status = hf_access_get(l->store->files, path, &access, l->err);
    if (status != HF_OK || !access.is_directory)
        return status == HF_NOT_FOUND ? HF_OK : status;
    const unsigned of_group = strcmp(access.group, l->plan.group) == 0 ? 050 : 005;
    l->closed |= (access.mode & 005) != 005 ? S_IROTH : 0;
    l->closed |= (access.mode & of_group) != of_group ? S_IRGRP : 0;
    return HF_OK;
}

/* The last level, such as chk-N, has only random names, and would cost a request for each checkpoint. */
static enum hf_status on_entry(void *arg, const struct hf_gc_plan_entry *entry)
{
    struct limiting *l = arg;
    const char *root = l->head.roots[entry->root];
    char path[HF_GC_FILES_PATH_MAX];

    if (root[0] == '\0')
        return HF_OK;
    enum hf_status status = directory_check(l, root);
    for (const char *slash = strchr(entry->path, '/');
         status == HF_OK && slash != NULL && strchr(slash + 1, '/') != NULL;
         slash = strchr(slash + 1, '/')) {
        status = hf_gc_path(path, l->err, "%s/%.*s", root, (int)(slash - entry->path), entry->path);
        if (status == HF_OK)
            status = directory_check(l, path);
    }
    return status;
}

enum hf_status hf_plan_readers_limit(const struct hf_gc_store *store, const char *id,
                                     struct hf_error *err)
{
    struct hf_gc_files *files = store->files;
    json_auto_t *seen = json_object();
    struct limiting l = {.store = store, .seen = seen, .err = err};
    char path[HF_GC_FILES_PATH_MAX];
    struct stat audit;

    if (files->ops->access == NULL)
        return HF_OK;
    enum hf_status status = hf_gc_plan_part_path(store, id, 0, path, err);
    if (status == HF_OK)
        status = hf_access_get(files, path, &l.plan, err);
    if (status == HF_OK)
        status = hf_gc_plan_read(store, id, &l.head, on_entry, &l, err);
    for (unsigned part = 0; status == HF_OK && l.closed != 0; part++) {
        status = hf_gc_plan_part_path(store, id, part, path, err);
        if (status == HF_OK)
            status = files->ops->access->revoke(files, path, l.closed, err);
    }
    if (l.closed != 0 && store->audit != NULL && fstat(fileno(store->audit), &audit) == 0)
        (void)fchmod(fileno(store->audit), audit.st_mode & 0777 & ~l.closed);
    return status == HF_NOT_FOUND ? HF_OK : status;
}
