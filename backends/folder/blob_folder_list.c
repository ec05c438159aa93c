/* Lists of objects in the order of their full names, a page at a time. */
#include "backends/folder/blob_folder.h"
#include "backends/common/blob_list_window.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum { FILE_NAME_MAX = 255 };

struct list {
    struct hf_folder_call *call;
    const char *prefix;
    const char *after;
};

/* What the store itself keeps in the folder is no object. */
static bool list_wants(const struct list *list, const char *name)
{
    size_t size = strlen(name);

    return strcmp(name, "tmp/") != 0 && strcmp(name, "lock") != 0 && size <= HF_BLOB_NAME_MAX &&
           (name[size - 1] == '/' || hf_blob_name_is_valid(name)) &&
           hf_blob_is_listed(name, list->prefix, list->after);
}

/* Some file systems leave the type out of readdir: then the entry is looked at. */
static bool entry_is_folder(DIR *dir, const struct dirent *entry)
{
    struct stat st;

    if (entry->d_type != DT_UNKNOWN)
        return entry->d_type == DT_DIR;
    return fstatat(dirfd(dir), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(st.st_mode);
}

/* Gathers the entries of a folder that the list wants and that come after `last`. */
static enum hf_status window_fill(struct list *list, const char *folder, const char *last,
                                  struct hf_blob_list_window *window)
{
    char path[HF_FOLDER_PATH_MAX];
    struct dirent *entry;
    enum hf_status status = HF_OK;

    hf_folder_path(list->call->folder, folder, path);
    DIR *dir = opendir(path);
    if (dir == NULL)
        return errno == ENOENT || errno == ENOTDIR
                   ? HF_OK
                   : hf_folder_fail(list->call, HF_UNAVAILABLE, "list", path, errno);
    while (status == HF_OK && (errno = 0, entry = readdir(dir)) != NULL) {
        char name[HF_BLOB_NAME_MAX + FILE_NAME_MAX + 3];
        /* ".nfs…" is a removed file that NFS keeps while a process has it open. */
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
            strncmp(entry->d_name, ".nfs", 4) == 0)
            continue;
        snprintf(name, sizeof name, "%s%s%s", folder, entry->d_name,
                 entry_is_folder(dir, entry) ? "/" : "");
        if (list_wants(list, name) && strcmp(name, last) > 0 &&
            !hf_blob_list_window_add(window, name, 0, 0))
            status =
                hf_error_set(&list->call->req->error, HF_NO_MEMORY, "no memory to list '%s'", path);
        errno = 0;
    }
    if (status == HF_OK && errno != 0)
        status = hf_folder_fail(list->call, HF_UNAVAILABLE, "list", path, errno);
    closedir(dir);
    return status;
}

static enum hf_status list_add(struct list *list, const char *name)
{
    struct hf_blob_req *req = list->call->req;
    char path[HF_FOLDER_PATH_MAX];
    struct stat st;

    if (req->entry_count == HF_BLOB_LIST_PAGE_MAX) {
        req->more = true;
        return HF_OK;
    }
    hf_folder_path(list->call->folder, name, path);
    if (stat(path, &st) != 0)
        return errno == ENOENT ? HF_OK /* removed meanwhile */
                               : hf_folder_fail(list->call, HF_UNAVAILABLE, "stat", path, errno);
    return hf_blob_req_add(
               req, name, (uint64_t)st.st_size,
               (uint64_t)st.st_mtim.tv_sec * 1000 + (uint64_t)st.st_mtim.tv_nsec / 1000000)
               ? HF_OK
               : hf_error_set(&req->error, HF_NO_MEMORY, "no memory for a list");
}

/* Adds the objects below the folder ("" or ending in '/') in the order of their full names, which
 * needs a walk into each folder at its place. A folder with more entries than a window has is read
 * again from the last name on, until the page is full. */
static enum hf_status list_folder(struct list *list, const char *folder)
{
    const bool *is_full = &list->call->req->more;
    char last[HF_BLOB_NAME_MAX + 1] = "";
    enum hf_status status = HF_OK;
    bool again = true;

    while (status == HF_OK && again && !*is_full) {
        struct hf_blob_list_window window = {0};
        status = window_fill(list, folder, last, &window);
        for (size_t i = 0; status == HF_OK && i < window.count && !*is_full; i++) {
            const char *name = window.entries[i].name;
            status = name[strlen(name) - 1] == '/' ? list_folder(list, name) : list_add(list, name);
        }
        again = window.is_cut;
        if (window.count > 0)
            snprintf(last, sizeof last, "%s", window.entries[window.count - 1].name);
        hf_blob_list_window_release(&window);
    }
    return status;
}

/* Begins at the deepest folder that the prefix names in full: "log/00" lists log/. */
enum hf_status hf_folder_list(struct hf_folder_call *call, const char *prefix, const char *after)
{
    struct list list = {.call = call, .prefix = prefix, .after = after};
    char folder[HF_BLOB_NAME_MAX + 1];

    snprintf(folder, sizeof folder, "%s", prefix);
    char *slash = strrchr(folder, '/');
    folder[slash == NULL ? 0 : slash - folder + 1] = '\0';
    return list_folder(&list, folder);
}
