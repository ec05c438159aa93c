/* Listings of remote storage, page by page. object_tree.c lists whole trees. */
#include "maintenance/storage/activity.h"
#include "maintenance/storage/object_files.h"

#include <stdio.h>
#include <string.h>

struct listing {
    struct hf_object_files *of;
    struct hf_object_request call;
    size_t folder_size; /* of the prefix: the folder with its '/' */
    const char *prefix;
    char after[HF_BLOB_PATH_MAX + 8];
    hf_gc_visit visit;
    void *arg;
    /* Requests a page, passes an entry to the visitor, and sets where the next page begins. To
     * skip names, `go_on` releases the page with its cursor. */
    enum hf_status (*request)(struct listing *l, struct hf_error *err);
    enum hf_status (*take)(struct listing *l, const struct hf_blob_entry *blob);
    enum hf_status (*go_on)(struct listing *l, struct hf_error *err);
    /* The last directory that was visited. */
    char folder[HF_BLOB_PATH_MAX + 1];
    /* Of `list_within`: may be NULL. */
    const char *name;
};

static enum hf_status page_wait(struct hf_object_files *of, struct hf_object_request *call,
                                struct hf_error *err)
{
    enum hf_status status = hf_object_request_wait(of, call, err);

    hf_activity_add(HF_ACTIVITY_LISTED, call->req.entry_count);
    return status;
}

enum hf_status hf_object_files_page(struct hf_object_files *of, struct hf_object_request *call,
                                    const char *prefix, const char *after, struct hf_error *err)
{
    const struct hf_blob_req *page = &call->req;

    if (page->cursor != NULL)
        hf_blob_list_next(of->blob, hf_object_request_begin(of, call), hf_object_request_cb);
    else
        hf_blob_list(of->blob, hf_object_request_begin(of, call), prefix, after,
                     hf_object_request_cb);
    enum hf_status status = page_wait(of, call, err);
    if (status == HF_OK && page->more && page->entry_count > 0 &&
        strcmp(page->entries[page->entry_count - 1].name, after) <= 0)
        return hf_error_set(err, HF_UNAVAILABLE,
                            "%s%s: the server's listing does not advance past '%s'", of->bucket,
                            prefix, after);
    return status;
}

size_t hf_object_files_common_size(const char *a, const char *b)
{
    size_t size = 0;

    while (a[size] != '\0' && a[size] == b[size])
        size++;
    while (size > 0 && ((uint8_t)a[size] & 0xc0) == 0x80)
        size--;
    return size;
}

/* Writes "folder/prefix". */
static enum hf_status prefix_make(const char *folder, const char *prefix,
                                  char out[HF_BLOB_PATH_MAX + 2], struct hf_error *err)
{
    folder += strspn(folder, "/");
    int n =
        snprintf(out, HF_BLOB_PATH_MAX + 2, "%s%s%s", folder, *folder != '\0' ? "/" : "", prefix);
    if (n < 0 || n > HF_BLOB_PATH_MAX + 1)
        return hf_error_set(err, HF_INVALID, "%.200s…: the path is too long", folder);
    return HF_OK;
}

static enum hf_status list_all(struct listing *l, struct hf_error *err)
{
    const struct hf_blob_req *page = &l->call.req;
    enum hf_status status;
    bool more;

    do {
        status = l->request(l, err);
        for (size_t i = 0; status == HF_OK && i < page->entry_count; i++)
            status = l->take(l, &page->entries[i]);
        more = status == HF_OK && page->more && page->entry_count > 0;
        if (more)
            status = l->go_on(l, err);
    } while (status == HF_OK && more);
    hf_blob_req_release(&l->call.req);
    return status;
}

/* ---------------------------------------------------------------------------- one level */

/* A server that does not know folders answers with all objects below, which is right too. */
static enum hf_status level_request(struct listing *l, struct hf_error *err)
{
    const struct hf_backend *backend = l->of->backend;

    if (l->call.req.cursor != NULL)
        hf_blob_list_next(l->of->blob, hf_object_request_begin(l->of, &l->call),
                          hf_object_request_cb);
    else
        (l->of->files.ops->flat ? backend->bucket->list_folder : backend->list_folder)(
            l->of->blob, hf_object_request_begin(l->of, &l->call), l->prefix, l->after,
            hf_object_request_cb);
    return page_wait(l->of, &l->call, err);
}

/* In a non-recursive listing, a name with a '/' represents its directory. The names in a directory
 * are consecutive, so each directory is reported once. */
static enum hf_status level_take(struct listing *l, const struct hf_blob_entry *blob)
{
    const char *below = blob->name + l->folder_size;
    const char *slash = strchr(below, '/');
    struct hf_gc_entry entry = {below, HF_GC_FILE, blob->size, blob->modified_ms,
                                blob->is_archived};

    if (slash == NULL)
        return l->visit(l->arg, &entry);
    size_t size = (size_t)(slash - below);
    if (strlen(l->folder) == size && memcmp(l->folder, below, size) == 0)
        return HF_OK;
    snprintf(l->folder, sizeof l->folder, "%.*s", (int)size, below);
    entry = (struct hf_gc_entry){l->folder, HF_GC_DIRECTORY, 0, 0, false};
    return l->visit(l->arg, &entry);
}

/* A shallow list passes over the rest of a folder, which may hold a million objects. Objects and
 * folders are each in order, so the last of both decides. */
static enum hf_status level_go_on(struct listing *l, struct hf_error *err)
{
    char before[sizeof l->after];
    char behind[sizeof l->after];
    bool is_deep = false;

    memcpy(before, l->after, sizeof before);
    l->after[0] = '\0';
    for (size_t i = 0; i < l->call.req.entry_count; i++) {
        const char *name = l->call.req.entries[i].name;
        const char *slash = strchr(name + l->folder_size, '/');
        is_deep |= slash != NULL && slash[1] != '\0';
        if (slash != NULL) /* U+10FFFF sorts behind all other characters */
            snprintf(behind, sizeof behind, "%.*s/\U0010FFFF", (int)(slash - name), name);
        else
            snprintf(behind, sizeof behind, "%s", name);
        if (strcmp(behind, l->after) > 0)
            memcpy(l->after, behind, sizeof l->after);
    }
    if (is_deep)
        hf_blob_req_release(&l->call.req);
    if (strcmp(l->after, before) <= 0)
        return hf_error_set(err, HF_UNAVAILABLE,
                            "%s%s: the server's listing does not advance past '%s'", l->of->bucket,
                            l->prefix, before);
    return HF_OK;
}

/* A file system continues after the last entry, in an order of its own. */
static enum hf_status directory_go_on(struct listing *l, struct hf_error *err)
{
    const char *last = l->call.req.entries[l->call.req.entry_count - 1].name;

    if (strcmp(last, l->after) == 0)
        return hf_error_set(err, HF_UNAVAILABLE,
                            "%s%s: the server's listing does not advance past '%s'", l->of->bucket,
                            l->prefix, last);
    snprintf(l->after, sizeof l->after, "%s", last);
    return HF_OK;
}

enum hf_status hf_object_files_list_level(struct hf_object_files *of, const char *prefix,
                                          const char *after, hf_gc_visit visit, void *arg,
                                          struct hf_error *err)
{
    struct listing l = {.of = of,
                        .prefix = prefix,
                        .folder_size = strlen(prefix),
                        .visit = visit,
                        .arg = arg,
                        .request = level_request,
                        .take = level_take,
                        .go_on = of->files.ops->flat ? level_go_on : directory_go_on};

    snprintf(l.after, sizeof l.after, "%s", after);
    return list_all(&l, err);
}

struct watched {
    hf_gc_visit visit;
    void *arg;
    bool found;
};

static enum hf_status watched_visit(void *arg, const struct hf_gc_entry *entry)
{
    struct watched *w = arg;

    w->found = true;
    return w->visit(w->arg, entry);
}

enum hf_status hf_object_files_list(struct hf_gc_files *files, const char *folder, bool deep,
                                    hf_gc_visit visit, void *arg, struct hf_error *err)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    struct watched w = {visit, arg, false};
    char prefix[HF_BLOB_PATH_MAX + 2];

    enum hf_status status = prefix_make(folder, "", prefix, err);
    if (status == HF_OK)
        status = deep ? hf_object_files_list_tree(of, prefix, watched_visit, &w, err)
                      : hf_object_files_list_level(of, prefix, "", watched_visit, &w, err);
    if (status == HF_OK && !w.found)
        return hf_error_set(err, HF_NOT_FOUND, "no objects exist under %s%s", of->bucket, prefix);
    return status;
}

/* ---------------------------------------------------------------------------- within folders */

static enum hf_status within_request(struct listing *l, struct hf_error *err)
{
    return hf_object_files_page(l->of, &l->call, l->prefix, l->after, err);
}

static enum hf_status within_take(struct listing *l, const struct hf_blob_entry *blob)
{
    const char *below = blob->name + l->folder_size;
    const char *slash = strchr(below, '/');
    struct hf_gc_entry entry = {below, HF_GC_FILE, blob->size, blob->modified_ms,
                                blob->is_archived};

    if (slash == NULL || (l->name != NULL && strcmp(slash + 1, l->name) != 0))
        return HF_OK;
    return l->visit(l->arg, &entry);
}

/* The next page begins behind the folder once the name that is looked for has come, or cannot come
 * any more; else right before that name. */
static enum hf_status within_go_on(struct listing *l, struct hf_error *err)
{
    const char *last = l->call.req.entries[l->call.req.entry_count - 1].name;
    const char *slash = strchr(last + l->folder_size, '/');
    int folder = slash != NULL ? (int)(slash - last) : 0;

    (void)err;
    if (l->name == NULL || slash == NULL || l->of->backend->lists_from_start) {
        snprintf(l->after, sizeof l->after, "%s", last);
        return HF_OK;
    }
    if (strcmp(slash + 1, l->name) >= 0) /* U+10FFFF sorts behind all other characters */
        snprintf(l->after, sizeof l->after, "%.*s/\U0010FFFF", folder, last);
    else /* the name without its last letter comes right before it */
        snprintf(l->after, sizeof l->after, "%.*s/%.*s", folder, last, (int)strlen(l->name) - 1,
                 l->name);
    hf_blob_req_release(&l->call.req);
    return HF_OK;
}

enum hf_status hf_object_files_list_within(struct hf_gc_files *files, const char *folder,
                                           const char *prefix, const char *name, hf_gc_visit visit,
                                           void *arg, struct hf_error *err)
{
    char whole[HF_BLOB_PATH_MAX + 2];
    struct listing l = {.of = HF_CONTAINER_OF(files, struct hf_object_files, files),
                        .visit = visit,
                        .arg = arg,
                        .prefix = whole,
                        .request = within_request,
                        .take = within_take,
                        .go_on = within_go_on,
                        .name = name};

    enum hf_status status = prefix_make(folder, prefix, whole, err);
    if (status != HF_OK)
        return status;
    l.folder_size = strlen(whole) - strlen(prefix);
    return list_all(&l, err);
}
