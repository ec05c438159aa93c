#include "maintenance/executor/plan_readers.h"

#include "base/memory.h"
#include "maintenance/storage/access.h"
#include "maintenance/storage/files_folder.h"

#include <string.h>
#include <sys/stat.h>

/* A user who can list and enter a directory learns nothing new. */
static enum hf_status directory_check(struct hf_plan_readers *l, const char *path,
                                      struct hf_error *err)
{
    struct hf_file_access access;

    if (json_object_get(l->seen, path) != NULL)
        return HF_OK;
    json_object_set_new_nocheck(l->seen, path, json_true());
    enum hf_status status = hf_access_get(l->files, path, &access, err);
    if (status != HF_OK || !access.is_directory)
        return status == HF_NOT_FOUND ? HF_OK : status;
    const unsigned of_group = strcmp(access.group, l->plan.group) == 0 ? 050 : 005;
    l->closed |= (access.mode & 005) != 005 ? S_IROTH : 0;
    l->closed |= (access.mode & of_group) != of_group ? S_IRGRP : 0;
    return HF_OK;
}

/* The last level, such as chk-N, has only random names, and would cost a request for each checkpoint. */
static enum hf_status line_check(struct hf_plan_readers *l, const char *root, const char *below,
                                 struct hf_error *err)
{
    char path[HF_GC_FILES_PATH_MAX];

    if (root[0] == '\0')
        return HF_OK;
    enum hf_status status = directory_check(l, root, err);
    for (const char *slash = strchr(below, '/');
         status == HF_OK && slash != NULL && strchr(slash + 1, '/') != NULL;
         slash = strchr(slash + 1, '/')) {
        status = hf_gc_path(path, err, "%s/%.*s", root, (int)(slash - below), below);
        if (status == HF_OK)
            status = directory_check(l, path, err);
    }
    return status;
}

/* The plan of a run on remote storage is in the user's own state directory until the run starts. */
void hf_plan_readers_check(struct hf_plan_readers *readers, FILE *plan, const char *root,
                           const char *path)
{
    const unsigned before = readers->closed;
    struct hf_error ignored;
    struct stat st;

    if (readers->files != hf_files_folder())
        return;
    if (readers->seen == NULL) {
        readers->seen = json_object();
        if (fstat(fileno(plan), &st) == 0)
            snprintf(readers->plan.group, sizeof readers->plan.group, "%u", (unsigned)st.st_gid);
    }
    if (line_check(readers, root, path, &ignored) != HF_OK)
        readers->closed = S_IRGRP | S_IROTH;
    if (readers->closed != before && fstat(fileno(plan), &st) == 0)
        (void)fchmod(fileno(plan), st.st_mode & 0777 & ~readers->closed);
}

void hf_plan_readers_release(struct hf_plan_readers *readers)
{
    json_decref(readers->seen);
    readers->seen = NULL;
}

struct limiting {
    struct hf_plan_readers readers;
    struct hf_gc_plan_head head;
    struct hf_error *err;
};

static enum hf_status on_entry(void *arg, const struct hf_gc_plan_entry *entry)
{
    struct limiting *l = arg;

    return line_check(&l->readers, l->head.roots[entry->root], entry->path, l->err);
}

enum hf_status hf_plan_readers_limit(const struct hf_gc_store *store, const char *id,
                                     struct hf_error *err)
{
    struct hf_gc_files *files = store->files;
    json_auto_t *seen = json_object();
    struct limiting l = {.readers = {.files = files, .seen = seen}, .err = err};
    char path[HF_GC_FILES_PATH_MAX];
    struct stat audit;

    if (files->ops->access == NULL)
        return HF_OK;
    enum hf_status status = hf_gc_plan_part_path(store, id, 0, path, err);
    if (status == HF_OK)
        status = hf_access_get(files, path, &l.readers.plan, err);
    if (status == HF_OK)
        status = hf_gc_plan_read(store, id, &l.head, on_entry, &l, err);
    for (unsigned part = 0; status == HF_OK && l.readers.closed != 0; part++) {
        status = hf_gc_plan_part_path(store, id, part, path, err);
        if (status == HF_OK)
            status = files->ops->access->revoke(files, path, l.readers.closed, err);
    }
    if (l.readers.closed != 0 && store->audit != NULL && fstat(fileno(store->audit), &audit) == 0)
        (void)fchmod(fileno(store->audit), audit.st_mode & 0777 & ~l.readers.closed);
    return status == HF_NOT_FOUND ? HF_OK : status;
}
