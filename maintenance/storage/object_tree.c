/* Lists all files below a directory with concurrent requests.
 *
 * The pages of one prefix are sequential, and a request for each directory would waste most of
 * every page. So a long listing in a bucket is divided by the names of its subdirectories: those
 * with a common prefix form a range, and a range that has many pages left is divided by the next
 * character. This takes about one request for 1,000 objects, and one more for each range.
 *
 * A file system lists one directory at a time, so each directory is a task. */
#include "base/memory.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/object_files.h"

#include <stdio.h>
#include <string.h>

enum {
    /* Pages of a directory that are listed before its subdirectories are looked up. */
    DIRECTORY_PAGES = 4,
    /* A range is divided if it seems to have more pages left. */
    RANGE_PAGES = 8,
    /* Subdirectories of one directory that are in memory at a time. */
    DIRECTORIES_MAX = 20 * 1000,
    NAME_SIZE = HF_BLOB_PATH_MAX + 2,
};

struct tree {
    struct hf_object_files *of;
    size_t prefix_size;
    hf_gc_visit visit;
    void *arg;
    struct hf_concurrent_lock visiting;
    enum hf_status stopped; /* by the visitor */
};

/* Consecutive subdirectories of one directory. The names are whole keys that end with '/'. */
struct range {
    struct tree *tree;
    char *const *names;
    size_t count;
    size_t parent_size;
    const char *after; /* names up to this one have been visited */
};

struct level {
    struct tree *tree;
    const char *prefix;
    const char *after;
    char **names;
    size_t count;
    struct hf_error *err;
};

static enum hf_status directory_list(struct tree *t, const char *prefix, const char *after,
                                     struct hf_error *err);
static enum hf_status range_list(struct range range, struct hf_error *err);

static enum hf_status tree_visit(struct tree *t, const char *name, struct hf_gc_entry entry)
{
    entry.path = name + t->prefix_size;
    hf_concurrent_lock(&t->visiting);
    if (t->stopped == HF_OK)
        t->stopped = t->visit(t->arg, &entry);
    hf_concurrent_unlock(&t->visiting);
    return t->stopped;
}

static bool is_behind(const char *name, const char *directory)
{
    return strncmp(name, directory, strlen(directory)) > 0;
}

/* Visits the next page of `prefix`, and advances `after`. With a range, only its files count.
 * `call` keeps the cursor while *out_more is set. */
static enum hf_status page_list(struct tree *t, struct hf_object_request *call, const char *prefix,
                                const struct range *range, char after[NAME_SIZE], bool *out_more,
                                struct hf_error *err)
{
    const struct hf_blob_req *page = &call->req;

    enum hf_status status =
        hf_object_files_page(t->of, call, prefix, strcmp(after, prefix) >= 0 ? after : "", err);
    for (size_t i = 0; status == HF_OK && i < page->entry_count; i++) {
        const struct hf_blob_entry *entry = &page->entries[i];
        if (range == NULL || (strchr(entry->name + range->parent_size, '/') != NULL &&
                              strcmp(entry->name, range->names[0]) > 0 &&
                              !is_behind(entry->name, range->names[range->count - 1])))
            status = tree_visit(t, entry->name,
                                (struct hf_gc_entry){NULL, HF_GC_FILE, entry->size,
                                                     entry->modified_ms, entry->is_archived});
    }
    *out_more = status == HF_OK && page->more && page->entry_count > 0;
    if (*out_more)
        snprintf(after, NAME_SIZE, "%s", page->entries[page->entry_count - 1].name);
    else
        hf_blob_req_release(&call->req);
    return status;
}

/* ---------------------------------------------------------------------------- ranges */

static enum hf_status range_task(void *arg, size_t index, struct hf_error *err)
{
    return range_list(((const struct range *)arg)[index], err);
}

static enum hf_status range_divide(const struct range *range, struct hf_error *err)
{
    size_t common = hf_object_files_common_size(range->names[0], range->names[range->count - 1]);
    bool is_flat = range->tree->of->files.ops->flat;
    hf_auto_free struct range *parts = NULL;
    size_t count = 0;

    for (size_t i = 0; i < range->count; i++) {
        if (i > 0 && is_flat &&
            hf_object_files_common_size(range->names[i - 1], range->names[i]) > common) {
            parts[count - 1].count++;
            continue;
        }
        struct range *grown = hf_grow(parts, count, sizeof *parts);
        if (grown == NULL)
            return hf_error_set(err, HF_NO_MEMORY, "out of memory while listing directories");
        parts = grown;
        parts[count++] =
            (struct range){range->tree, range->names + i, 1, range->parent_size, range->after};
    }
    return hf_concurrent_each(count, range_task, parts, err);
}

/* Drops the directories that have been listed, and returns their number. */
static size_t range_advance(struct range *range)
{
    size_t done = 0;

    while (done < range->count && is_behind(range->after, range->names[done]))
        done++;
    range->names += done;
    range->count -= done;
    return done;
}

static enum hf_status range_list(struct range range, struct hf_error *err)
{
    char prefix[NAME_SIZE];
    char after[NAME_SIZE];
    struct hf_object_request call = {0};
    bool more = true;

    range_advance(&range);
    if (range.count <= 1)
        return range.count == 0 ? HF_OK
                                : directory_list(range.tree, range.names[0], range.after, err);
    if (!range.tree->of->files.ops->flat)
        return range_divide(&range, err);
    snprintf(prefix, sizeof prefix, "%.*s",
             (int)hf_object_files_common_size(range.names[0], range.names[range.count - 1]),
             range.names[0]);
    snprintf(after, sizeof after, "%s", range.after);
    range.after = after;
    for (;;) {
        enum hf_status status = page_list(range.tree, &call, prefix, &range, after, &more, err);
        if (!more)
            return status;
        size_t done = range_advance(&range);
        if (range.count <= 1 || range.count > done * RANGE_PAGES)
            break;
    }
    hf_blob_req_release(&call.req);
    return range.count <= 1 ? range_list(range, err) : range_divide(&range, err);
}

/* ---------------------------------------------------------------------------- directories */

/* Lists the collected subdirectories unless `status` is a failure, and forgets them. */
static enum hf_status level_flush(struct level *l, enum hf_status status)
{
    if (status == HF_OK && l->count > 0)
        status = range_list(
            (struct range){l->tree, l->names, l->count, strlen(l->prefix), l->after}, l->err);
    while (l->count > 0)
        hf_free(l->names[--l->count]);
    hf_free((void *)l->names);
    l->names = NULL;
    return status;
}

static enum hf_status level_visit(void *arg, const struct hf_gc_entry *entry)
{
    struct level *l = arg;
    char name[NAME_SIZE];

    snprintf(name, sizeof name, "%s%s%s", l->prefix, entry->path,
             entry->kind == HF_GC_DIRECTORY ? "/" : "");
    if (entry->kind != HF_GC_DIRECTORY)
        return strcmp(name, l->after) > 0 ? tree_visit(l->tree, name, *entry) : HF_OK;
    char *copy = hf_strdup(name);
    char **names = copy != NULL ? hf_grow((void *)l->names, l->count, sizeof *names) : NULL;
    if (names == NULL) {
        hf_free(copy);
        return hf_error_set(l->err, HF_NO_MEMORY, "out of memory while listing directories");
    }
    l->names = names;
    l->names[l->count++] = copy;
    return l->count == DIRECTORIES_MAX ? level_flush(l, HF_OK) : HF_OK;
}

static enum hf_status directory_list(struct tree *t, const char *prefix, const char *after,
                                     struct hf_error *err)
{
    char last[NAME_SIZE];
    char start[NAME_SIZE] = "";
    struct hf_object_request call = {0};
    struct level level = {.tree = t, .prefix = prefix, .after = last, .err = err};

    if (t->stopped != HF_OK)
        return t->stopped;
    snprintf(last, sizeof last, "%s", after);
    for (size_t pages = 1; t->of->files.ops->flat && start[0] == '\0'; pages++) {
        bool more;
        enum hf_status status = page_list(t, &call, prefix, NULL, last, &more, err);
        if (!more)
            return status;
        const char *slash = strchr(last + strlen(prefix), '/');
        if (pages >= DIRECTORY_PAGES && slash != NULL)
            snprintf(start, sizeof start, "%.*s", (int)(slash - last), last);
    }
    hf_blob_req_release(&call.req);
    return level_flush(&level,
                       hf_object_files_list_level(t->of, prefix, start, level_visit, &level, err));
}

enum hf_status hf_object_files_list_tree(struct hf_object_files *of, const char *prefix,
                                         hf_gc_visit visit, void *arg, struct hf_error *err)
{
    struct tree tree = {.of = of, .prefix_size = strlen(prefix), .visit = visit, .arg = arg};

    return directory_list(&tree, prefix, "", err);
}
