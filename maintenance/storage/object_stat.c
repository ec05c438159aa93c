/* The size and time of remote files. They come from listings, because the drivers have no other
 * call for them, and because one page describes up to 1,000 files. */
#include "base/memory.h"
#include "maintenance/storage/concurrent.h"
#include "maintenance/storage/object_digests.h"
#include "maintenance/storage/object_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* In a listing with the name as its prefix, the name itself comes first. */
enum hf_status hf_object_files_stat(struct hf_gc_files *files, const char *path,
                                    struct hf_gc_entry *entry, struct hf_error *err)
{
    struct hf_object_files *of = HF_CONTAINER_OF(files, struct hf_object_files, files);
    char name[HF_BLOB_PATH_MAX + 1];
    struct hf_object_request call = {0};

    if (!hf_object_files_name(of, path, name))
        return hf_object_files_refuse(path, err);
    enum hf_status status = hf_object_files_page(of, &call, name, "", err);
    if (status == HF_OK && call.req.entry_count > 0 &&
        strcmp(call.req.entries[0].name, name) == 0) {
        *entry =
            (struct hf_gc_entry){path, HF_GC_FILE, call.req.entries[0].size,
                                 call.req.entries[0].modified_ms, call.req.entries[0].is_archived};
    } else if (status == HF_OK) {
        /* A directory exists when an object is below it. */
        char prefix[HF_BLOB_PATH_MAX + 2];
        snprintf(prefix, sizeof prefix, "%s/", name);
        if (call.req.entry_count > 0) {
            hf_blob_req_release(&call.req);
            status = hf_object_files_page(of, &call, prefix, "", err);
        }
        *entry = (struct hf_gc_entry){path, HF_GC_DIRECTORY, 0, 0, false};
        if (status == HF_OK && call.req.entry_count == 0)
            status = hf_error_set(err, HF_NOT_FOUND, "%s%s does not exist", of->bucket, name);
    }
    hf_blob_req_release(&call.req);
    return status;
}

/* ---------------------------------------------------------------------------- many files */

/* Consecutive files of the sorted list. */
struct span {
    struct hf_object_files *of;
    struct hf_gc_stat **items;
    size_t count;
    /* Of a span that is divided: how many files each part has. */
    size_t part;
    /* The caller's arrays. */
    const struct hf_gc_stat *all;
    uint64_t *md5s;
};

static const char *name_of(const struct hf_gc_stat *item)
{
    return item->path + strspn(item->path, "/");
}

static size_t directory_size(const char *name)
{
    const char *slash = strrchr(name, '/');

    return slash != NULL ? (size_t)(slash + 1 - name) : 0;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(name_of(*(struct hf_gc_stat *const *)a), name_of(*(struct hf_gc_stat *const *)b));
}

static int by_directory(const struct hf_gc_stat *a, const struct hf_gc_stat *b)
{
    return hf_bytes_compare(
        (struct hf_bytes){(const uint8_t *)name_of(a), directory_size(name_of(a))},
        (struct hf_bytes){(const uint8_t *)name_of(b), directory_size(name_of(b))});
}

static int by_directory_and_name(const void *a, const void *b)
{
    int order = by_directory(*(struct hf_gc_stat *const *)a, *(struct hf_gc_stat *const *)b);

    return order != 0 ? order : by_name(a, b);
}

/* Returns how many files, from the first on, the page decides. */
static size_t span_match(const struct span *span, const struct hf_blob_req *page)
{
    size_t at = 0;

    for (size_t i = 0; i < span->count; i++) {
        struct hf_gc_stat *item = span->items[i];
        while (at < page->entry_count && strcmp(page->entries[at].name, name_of(item)) < 0)
            at++;
        if (at == page->entry_count && page->more && at > 0)
            return i;
        item->status = HF_NOT_FOUND;
        if (at == page->entry_count || strcmp(page->entries[at].name, name_of(item)) != 0)
            continue;
        if (span->md5s != NULL)
            span->md5s[item - span->all] = page->entries[at].md5;
        hf_gc_stat_set(item, &(struct hf_gc_entry){.size = page->entries[at].size,
                                                   .modified_ms = page->entries[at].modified_ms,
                                                   .is_archived = page->entries[at].is_archived});
    }
    return span->count;
}

/* A name shortly before `name`: its last character is lowered, or dropped if it is not a digit or
 * an ASCII letter. */
static void name_before(const char *name, char out[HF_BLOB_PATH_MAX + 1])
{
    size_t last = strlen(name) - 1;

    snprintf(out, HF_BLOB_PATH_MAX + 1, "%s", name);
    if (name[last] > '0' && name[last] <= 'z') {
        out[last]--;
        return;
    }
    while (last > 0 && ((uint8_t)name[last] & 0xc0) == 0x80)
        last--;
    out[last] = '\0';
}

/* What the listing of a span has read. */
struct yield {
    size_t entries;
    size_t decided;
};

/* Lists the common prefix of the files, and drops those that it decides from the span.
 *
 * If the server can start at the first file, one page is read, or several that the server has cut
 * short. Otherwise the listing follows the cursor for as long as that is cheaper than a request for
 * each file. */
static enum hf_status span_list(struct span *span, struct yield *yield, struct hf_error *err)
{
    const char *name = name_of(span->items[0]);
    bool seeks = !span->of->backend->lists_from_start;
    struct hf_object_request call = {0};
    const struct hf_blob_req *page = &call.req;
    char prefix[HF_BLOB_PATH_MAX + 1];
    char after[HF_BLOB_PATH_MAX + 1];
    enum hf_status status;

    snprintf(prefix, sizeof prefix, "%.*s",
             (int)hf_object_files_common_size(name, name_of(span->items[span->count - 1])), name);
    name_before(name, after);
    if (!seeks || strcmp(after, prefix) < 0)
        after[0] = '\0';
    while ((status = hf_object_files_page(span->of, &call, prefix, after, err)) == HF_OK) {
        size_t decided = span_match(span, page);
        span->items += decided;
        span->count -= decided;
        yield->decided += decided;
        yield->entries += page->entry_count;
        if (span->count == 0 ||
            (seeks ? decided == 0 || yield->entries >= HF_BLOB_LIST_PAGE_MAX / 2 : decided < 2))
            break;
        snprintf(after, sizeof after, "%s", page->entries[page->entry_count - 1].name);
    }
    hf_blob_req_release(&call.req);
    return status;
}

static enum hf_status span_stat(struct span span, struct hf_error *err);

static struct span span_part(const struct span *whole, size_t first, size_t count)
{
    return (struct span){whole->of, whole->items + first, count, 0, whole->all, whole->md5s};
}

static enum hf_status part_task(void *arg, size_t index, struct hf_error *err)
{
    const struct span *whole = arg;
    size_t first = index * whole->part;
    size_t left = whole->count - first;

    return span_stat(span_part(whole, first, left < whole->part ? left : whole->part), err);
}

/* Whether two neighbours have a longer common prefix than the whole span. */
static bool is_same_branch(const struct span *span, size_t second)
{
    return hf_object_files_common_size(name_of(span->items[second - 1]),
                                       name_of(span->items[second])) >
           hf_object_files_common_size(name_of(span->items[0]),
                                       name_of(span->items[span->count - 1]));
}

/* The task of a branch's first file looks up all of its files. */
static enum hf_status branch_task(void *arg, size_t index, struct hf_error *err)
{
    const struct span *whole = arg;
    struct span span = span_part(whole, index, 1);

    if (index > 0 && is_same_branch(whole, index))
        return HF_OK;
    while (index + span.count < whole->count && is_same_branch(whole, index + span.count))
        span.count++;
    return span_stat(span, err);
}

/* The files that a listing does not reach are divided into parts that should take one page each, or
 * by their next character if only the prefix selects where a listing starts. A single file takes
 * exactly one listing. */
static enum hf_status span_stat(struct span span, struct hf_error *err)
{
    struct yield yield = {0};

    enum hf_status status = span_list(&span, &yield, err);
    if (status != HF_OK || span.count == 0)
        return status;
    if (span.count == 1 && yield.decided == 0)
        return hf_error_set(err, HF_UNAVAILABLE, "%s%s: the server's listing ignores the prefix",
                            span.of->bucket, name_of(span.items[0]));
    if (span.of->backend->lists_from_start)
        return hf_concurrent_each(span.count, branch_task, &span, err);
    /* Other objects are not spread evenly among the files, so such parts need some slack. */
    size_t slack = yield.decided < yield.entries ? yield.decided / 8 : 0;
    span.part = yield.decided > 1 ? yield.decided - slack : 1;
    return hf_concurrent_each((span.count + span.part - 1) / span.part, part_task, &span, err);
}

static int by_file_name(const void *name, const void *item)
{
    const char *other = name_of(*(struct hf_gc_stat *const *)item);

    return strcmp(name, other + directory_size(other));
}

static enum hf_status directory_visit(void *arg, const struct hf_gc_entry *entry)
{
    const struct span *span = arg;
    size_t i = hf_search(entry->path, (const void *)span->items, span->count, sizeof *span->items,
                         by_file_name);

    for (; i < span->count && by_file_name(entry->path, (const void *)&span->items[i]) == 0; i++)
        hf_gc_stat_set(span->items[i], entry);
    return HF_OK;
}

/* The task of a directory's first file lists the directory for all of its files. */
static enum hf_status directory_task(void *arg, size_t index, struct hf_error *err)
{
    const struct span *whole = arg;
    struct span span = span_part(whole, index, 1);
    const char *name = name_of(span.items[0]);
    char prefix[HF_BLOB_PATH_MAX + 1];

    if (index > 0 && by_directory(whole->items[index - 1], span.items[0]) == 0)
        return HF_OK;
    while (index + span.count < whole->count &&
           by_directory(span.items[0], span.items[span.count]) == 0)
        span.count++;
    snprintf(prefix, sizeof prefix, "%.*s", (int)directory_size(name), name);
    enum hf_status status =
        hf_object_files_list_level(span.of, prefix, "", directory_visit, &span, err);
    for (size_t i = 0; status == HF_OK && i < span.count; i++) {
        if (span.items[i]->status != HF_OK)
            span.items[i]->status = HF_NOT_FOUND;
    }
    return status;
}

enum hf_status hf_object_files_stat_digests(struct hf_gc_files *files, struct hf_gc_stat *items,
                                            size_t count, uint64_t *md5s, struct hf_error *err)
{
    hf_auto_free struct hf_gc_stat **sorted = hf_calloc(count, sizeof *sorted);
    struct span span = {
        HF_CONTAINER_OF(files, struct hf_object_files, files), sorted, 0, 0, items, md5s};
    char name[HF_BLOB_PATH_MAX + 1];

    for (size_t i = 0; i < count; i++)
        items[i] = (struct hf_gc_stat){.path = items[i].path, .status = HF_UNAVAILABLE};
    if (sorted == NULL)
        return hf_error_set(err, HF_NO_MEMORY, "out of memory while processing a batch of files");
    for (size_t i = 0; i < count; i++) {
        if (hf_object_files_name(span.of, items[i].path, name))
            sorted[span.count++] = &items[i];
        else
            items[i].status = hf_object_files_refuse(items[i].path, NULL);
    }
    if (span.count == 0)
        return HF_OK;
    qsort((void *)sorted, span.count, sizeof *sorted,
          files->ops->flat ? by_name : by_directory_and_name);
    return files->ops->flat ? span_stat(span, err)
                            : hf_concurrent_each(span.count, directory_task, &span, err);
}

enum hf_status hf_object_files_stat_many(struct hf_gc_files *files, struct hf_gc_stat *items,
                                         size_t count, struct hf_error *err)
{
    return hf_object_files_stat_digests(files, items, count, NULL, err);
}
